//! Reads the shredded lines of a row group or of a batch of the head: their columns, and the lines themselves.
//!
//! Like all columns of a row group, these are loaded on first use, and one that cannot be read looks empty and is reported by
//! [`Batch::damage`].
//!
//! Start at [`ShreddedLines`].

use super::field_location::FieldLocation;
use super::{Batch, Columns, LoadedColumns};
use crate::formats::attributes::{AttributeColumn, Strings, downcast};
use crate::formats::layout::COMMON_COLUMNS;
use crate::formats::name_set::NameSet;
use crate::formats::part::{MESSAGE_PAGE_RECORDS, StoredGroup};
use crate::formats::select::spread;
use crate::formats::shred::{
    BodyKey, BodyKind, Placeholder, ReferencedColumns, ShreddedColumns, Skeleton, Spelling, is_reference,
    is_time_reference, may_spell, put_double,
};
use crate::limits::{HEAD_LOCATIONS_MAX, LINES_PER_UNSHAPED_MIN};
use arrow_array::builder::StringBuilder;
use arrow_array::cast::AsArray;
use arrow_array::{Array, ArrayRef, StringArray, new_null_array};
use arrow_buffer::{BooleanBuffer, NullBuffer, OffsetBuffer};
use arrow_schema::DataType;
use model::json;
use parking_lot::Mutex;
use std::sync::{Arc, OnceLock};

/// What was loaded of a batch's shredded lines.
#[derive(Debug)]
pub(super) struct Shreds {
    /// The batch's column of bodies.
    pub(super) body: usize,
    keys: Arc<[BodyKey]>,
    skeletons: OnceLock<ArrayRef>,
    /// The bodies as stored, which are empty for shredded lines.
    kept: OnceLock<ArrayRef>,
    /// By key: the values as the lines have them, and with their escapes resolved.
    columns: Box<[(OnceLock<ArrayRef>, OnceLock<ArrayRef>)]>,
    pages: Box<[OnceLock<StringArray>]>,
    unshaped: OnceLock<Option<UnshapedLines>>,
    pub(super) locations: Mutex<Vec<(Box<str>, Arc<FieldLocation>)>>,
    /// This and the following are results of `body_field.rs`.
    pub(super) messages: OnceLock<Vec<(usize, BooleanBuffer)>>,
    pub(super) has_empty_body: OnceLock<bool>,
}

/// The lines of a row group whose part has skeletons, or of a shredded batch of the head.
#[derive(Debug, Clone, Copy)]
pub struct ShreddedLines<'a> {
    pub(super) batch: &'a Batch,
    pub(super) source: LineSource<'a>,
    pub(super) shreds: &'a Shreds,
}

/// The lines of a row group that have no shape, because they are long, or their part has too many shapes.
#[derive(Debug)]
pub struct UnshapedLines {
    /// Ascending.
    rows: Vec<usize>,
    batch: Box<Batch>,
}

impl UnshapedLines {
    /// Their rows in the batch that they were picked from, ascending.
    pub fn rows(&self) -> &[usize] {
        &self.rows
    }

    /// Only these lines. Its damage is not that of the batch that they were picked from.
    pub fn batch(&self) -> &Batch {
        &self.batch
    }
}

/// Where shredded lines come from.
#[derive(Debug, Clone, Copy)]
pub(super) enum LineSource<'a> {
    Stored(&'a LoadedColumns),
    /// All columns with values are loaded, and the batch has its lines too. The set has the paths that have a value
    /// outside of their named columns.
    Head(&'a NameSet),
}

/// The memory of a column of the head, and of a remembered location, besides their values.
const OVERHEAD_BYTES: usize = 192;

impl Shreds {
    /// `None` for a part without skeletons.
    pub(super) fn from_group(group: &StoredGroup) -> Option<Shreds> {
        let message = group.layout().message()?;
        if group.body_keys().is_empty() {
            return None;
        }
        Some(Shreds::new(group.shared_body_keys(), message.text, group.records().div_ceil(MESSAGE_PAGE_RECORDS)))
    }

    /// For a batch of the head, with the most memory that they will hold.
    pub(super) fn from_columns(keys: Arc<[BodyKey]>, text_column: usize, shredded: ShreddedColumns) -> (Shreds, u64) {
        let mut shreds = Shreds::new(keys, text_column, 0);
        let location_bytes = OVERHEAD_BYTES + shredded.skeletons.len().div_ceil(8);
        let mut bytes = size_of_val(&*shreds.columns) + HEAD_LOCATIONS_MAX * location_bytes;
        bytes += shredded.skeletons.get_array_memory_size();
        shreds.skeletons = shredded.skeletons.into();
        for (number, (values, present)) in shredded.columns.iter().enumerate() {
            if values.is_empty() {
                continue;
            }
            let column = spread(values, present);
            // Strings with escapes are copied when they are first read.
            let copies = if shredded.spellings[number] == Spelling::Escaped as u8 { 2 } else { 1 };
            bytes += copies * (OVERHEAD_BYTES + column.get_array_memory_size());
            shreds.columns[number].0 = column.into();
        }
        (shreds, bytes as u64)
    }

    fn new(keys: Arc<[BodyKey]>, text_column: usize, page_count: usize) -> Shreds {
        Shreds {
            body: COMMON_COLUMNS + text_column,
            skeletons: OnceLock::new(),
            kept: OnceLock::new(),
            columns: keys.iter().map(|_| Default::default()).collect(),
            keys,
            pages: vec![OnceLock::new(); page_count].into(),
            unshaped: OnceLock::new(),
            locations: Mutex::default(),
            messages: OnceLock::new(),
            has_empty_body: OnceLock::new(),
        }
    }

    pub(super) fn has_rendered(&self) -> bool {
        self.pages.iter().any(|page| page.get().is_some()) || self.unshaped.get().is_some_and(Option::is_some)
    }

    /// An upper bound: a column without escapes counts twice.
    pub(super) fn memory_bytes(&self) -> usize {
        let columns =
            self.columns.iter().flat_map(|(written, plain)| [written, plain]).chain([&self.skeletons, &self.kept]);
        let pages = self.pages.iter().filter_map(OnceLock::get).map(Array::get_array_memory_size);
        let unshaped = self
            .unshaped
            .get()
            .into_iter()
            .flatten()
            .map(|lines| usize::try_from(lines.batch.memory_bytes()).unwrap_or(0));
        columns.filter_map(OnceLock::get).map(Array::get_array_memory_size).chain(pages).chain(unshaped).sum()
    }
}

impl Batch {
    /// Its lines, if it stores them shredded; `None` for a batch of the head, and in a part without skeletons.
    #[inline]
    pub fn shredded(&self) -> Option<ShreddedLines<'_>> {
        let Columns::Stored(stored) = &self.columns else { return None };
        Some(ShreddedLines { batch: self, source: LineSource::Stored(stored), shreds: stored.shreds.as_ref()? })
    }
}

impl<'a> ShreddedLines<'a> {
    pub(super) fn from_head(batch: &'a Batch, shreds: &'a Shreds, other_paths: &'a NameSet) -> ShreddedLines<'a> {
        ShreddedLines { batch, source: LineSource::Head(other_paths), shreds }
    }

    /// `None` in the head.
    fn stored(self) -> Option<&'a LoadedColumns> {
        match self.source {
            LineSource::Stored(stored) => Some(stored),
            LineSource::Head(_) => None,
        }
    }

    /// The key of each column, by number.
    pub fn keys(self) -> &'a [BodyKey] {
        &self.shreds.keys
    }

    /// Like [`ShreddedLines::keys`]. All row groups of a part share one list, and so do most batches of a head.
    pub fn shared_keys(self) -> &'a Arc<[BodyKey]> {
        &self.shreds.keys
    }

    /// False when no record has a value in a column. Reads nothing.
    pub fn has_values(self, column: usize) -> bool {
        match self.source {
            LineSource::Stored(stored) => stored.group.body_value_count(column) > 0,
            LineSource::Head(_) => self.shreds.columns[column].0.get().is_some(),
        }
    }

    /// The values of a column. Those of [`BodyKind::Json`] are strings that hold JSON.
    pub fn values(self, column: usize) -> AttributeColumn<'a> {
        let written = self.written(column);
        let AttributeColumn::Str(strings) = written else { return written };
        if self.keys()[column].kind == BodyKind::Json {
            return written;
        }
        let unescaped = self.shreds.columns[column].1.get_or_init(|| match strings {
            Strings::Each(texts) => unescaped(texts),
            Strings::Distinct { values, .. } if !has_backslash(values) => self.written_array(column).clone(),
            // Unlike a new array, this does not check the codes again.
            Strings::Distinct { values, .. } => {
                self.written_array(column).as_any_dictionary().with_values(unescaped(values))
            }
        });
        AttributeColumn::Str(Strings::from_column(unescaped))
    }

    /// False when no string of a column has all of these words. They must be words that no shape holds. Reads only the
    /// index.
    pub fn may_hold_words(self, column: usize, keys: &[u64]) -> bool {
        let Some(LoadedColumns { group, .. }) = self.stored() else { return true };
        keys.is_empty()
            || group.has_other_messages()
            || group.spelling(column) == Spelling::Escaped
            || group.may_hold_message_words(keys).unwrap_or(true)
    }

    /// True when the strings of a column only refer to the times of their records, with at most a zone after them. They
    /// then have no two letters in a row. Reads only the column's dictionary.
    pub fn has_only_times(self, column: usize) -> bool {
        let Some(LoadedColumns { group, .. }) = self.stored() else { return false };
        group.spelling(column) == Spelling::Referring
            && group
                .dictionary(group.body_root(column))
                .is_some_and(|texts| texts.iter().flatten().all(is_time_reference))
    }

    /// Like [`crate::StringColumn::equal_to`], for a column of strings.
    pub fn equal_to(self, column: usize, texts: &[Box<str>]) -> Option<BooleanBuffer> {
        let group = &self.stored()?.group;
        let is_possible = self.shreds.columns[column].0.get().is_none() && group.spelling(column) == Spelling::Literal;
        is_possible.then(|| group.equal_in(group.body_root(column), texts))?
    }

    /// Calls `each` with the records whose number or bool in a column may be spelled with this lower-case piece.
    pub fn scalars_with(self, column: usize, piece: &str, each: &mut dyn FnMut(usize)) {
        let is_possible = match self.keys()[column].kind {
            BodyKind::Bool => "true false".contains(piece),
            BodyKind::Int => is_numeric(piece, 0),
            BodyKind::Double => is_numeric(piece, 1),
            BodyKind::Str | BodyKind::Json => false,
        };
        if is_possible {
            let values = self.written(column);
            let mut text = Vec::new();
            for row in 0..self.batch.len() {
                if values.is_present(row) && may_spell(&values, row, piece, &mut text) {
                    each(row);
                }
            }
        }
    }

    /// The bodies of some records. They are not cached.
    pub fn render(self, rows: impl ExactSizeIterator<Item = usize>) -> StringArray {
        let mut renderer = Renderer::new(self);
        let skeletons = self.skeletons();
        self.texts(rows, None, |row, out| {
            if skeletons.is_valid(row) && !skeletons.value(row).is_empty() {
                renderer.put(row, out, |_| true)
            } else {
                out.extend_from_slice(self.kept(row).as_bytes())
            }
        })
    }

    /// The lines without a shape, if they are few. The index decides a search for all others, so only the pages of these
    /// are unpacked.
    pub fn unshaped(self) -> Option<&'a UnshapedLines> {
        self.shreds.unshaped.get_or_init(|| self.read_unshaped()).as_ref()
    }

    fn read_unshaped(self) -> Option<UnshapedLines> {
        let group = &self.stored()?.group;
        let shaped = self.batch.shapes()?.nulls()?;
        if shaped.null_count() * LINES_PER_UNSHAPED_MIN > shaped.len() {
            return None;
        }
        let rows: Vec<usize> = (!shaped.inner()).set_indices().collect();
        let in_group: Vec<usize> = rows.iter().map(|row| group.picked_rows().map_or(*row, |all| all[*row])).collect();
        Some(UnshapedLines { rows, batch: Box::new(group.clone().open_only(in_group)) })
    }

    /// The body of one record. If it is shredded, its whole page is rendered and cached.
    pub fn line(self, row: usize) -> &'a str {
        if self.stored().is_some() && self.is_shredded(row) {
            self.page(row / MESSAGE_PAGE_RECORDS).value(row % MESSAGE_PAGE_RECORDS)
        } else {
            self.kept(row)
        }
    }

    /// Calls `evaluate` once for each distinct skeleton, and returns its result for each record. The result is `without` for
    /// a record that has no fields, and `kept` for one that may have fields but is stored as text.
    pub(super) fn by_skeleton<T: Copy>(self, [without, kept]: [T; 2], mut evaluate: impl FnMut(&str) -> T) -> Vec<T> {
        let skeletons = self.skeletons();
        let formats = skeletons.texts().iter().map(Option::unwrap_or_default);
        let results: Vec<T> = formats.map(|format| if format.is_empty() { kept } else { evaluate(format) }).collect();
        if let Strings::Distinct { numbers, .. } = skeletons
            && numbers.null_count() == 0
        {
            return numbers.values().iter().map(|code| results[code.cast_unsigned() as usize]).collect();
        }
        (0..self.batch.len())
            .map(|row| if skeletons.is_valid(row) { results[skeletons.code(row)] } else { without })
            .collect()
    }

    /// Reads a format string into `skeleton`, which is empty after damage.
    pub(crate) fn read_skeleton(self, format: &str, skeleton: &mut Skeleton) {
        if skeleton.read(format, self.keys().len()).is_none() {
            self.note_malformed("a skeleton is not a valid format string");
            skeleton.clear();
        }
    }

    /// The format string of each record: null without fields, and empty for a line that is stored as text.
    pub fn skeletons(self) -> Strings<'a> {
        Strings::from_column(
            self.shreds.skeletons.get_or_init(|| self.load(StoredGroup::skeleton_root, &DataType::Utf8)),
        )
    }

    pub(super) fn is_shredded(self, row: usize) -> bool {
        self.has_any(row..row + 1)
    }

    /// True when one of these records is shredded.
    pub fn has_any(self, mut rows: impl Iterator<Item = usize>) -> bool {
        let skeletons = self.skeletons();
        rows.any(|row| skeletons.is_valid(row) && !skeletons.value(row).is_empty())
    }

    /// A bit for each column that the skeleton of one of these records uses.
    pub fn columns(self, rows: impl Iterator<Item = usize>) -> u128 {
        let skeletons = self.skeletons();
        let mut skeleton = Skeleton::default();
        let mut columns = 0;
        let mut recent = [usize::MAX; RECENT_SKELETONS];
        for row in rows.filter(|row| skeletons.is_valid(*row)) {
            let code = skeletons.code(row);
            if recent[code % RECENT_SKELETONS] != code {
                recent[code % RECENT_SKELETONS] = code;
                self.read_skeleton(skeletons.value(row), &mut skeleton);
                columns = skeleton.placeholders.iter().fold(columns, |all, placeholder| all | 1 << placeholder.column);
            }
        }
        columns
    }

    /// The bodies of the records from `number` times [`MESSAGE_PAGE_RECORDS`] on.
    pub(super) fn page(self, number: usize) -> &'a StringArray {
        let start = number * MESSAGE_PAGE_RECORDS;
        let rows = start..self.batch.len().min(start + MESSAGE_PAGE_RECORDS);
        self.shreds.pages[number].get_or_init(|| match self.loaded_bodies() {
            Some(all) => all.slice(start, rows.len()),
            None => self.render(rows),
        })
    }

    /// All bodies. Columns that are loaded only for this are released afterwards, since a merge holds many row groups.
    pub(super) fn render_all(self) -> StringArray {
        let mut shreds = Shreds::new(self.shreds.keys.clone(), self.shreds.body - COMMON_COLUMNS, 0);
        shreds.skeletons = self.shreds.skeletons.clone();
        shreds.columns = self.shreds.columns.clone();
        let lines = ShreddedLines { shreds: &shreds, ..self };
        // Otherwise the batch would keep the pages of the stored bodies.
        lines.all_kept();
        lines.render(0..self.batch.len())
    }

    /// The body of a record that is not shredded.
    pub(super) fn kept(self, row: usize) -> &'a str {
        if let Some(all) = self.loaded_bodies() {
            return all.value(row);
        }
        // Reading the whole column reports an error.
        if let Some(pages) = self.stored().and_then(|stored| stored.text_pages.as_ref())
            && self.shreds.kept.get().is_none()
            && let Ok(Some((texts, first))) = pages.page_for(&(row..row + 1))
        {
            return texts.value(row - first);
        }
        self.all_kept().value(row)
    }

    /// All bodies, if the batch has them in memory.
    fn loaded_bodies(self) -> Option<&'a StringArray> {
        self.batch.has_read(self.shreds.body).then(|| self.batch.column(self.shreds.body).as_string())
    }

    pub(super) fn all_kept(self) -> Strings<'a> {
        if self.stored().is_none() {
            return Strings::from_column(self.batch.column(self.shreds.body));
        }
        let root = |group: &StoredGroup| group.file_layout().for_batch_column(self.shreds.body);
        Strings::from_column(self.shreds.kept.get_or_init(|| self.load(root, &DataType::Utf8)))
    }

    /// The values of a column as the lines have them.
    pub fn written(self, column: usize) -> AttributeColumn<'a> {
        let values = self.written_array(column);
        match self.keys()[column].kind {
            BodyKind::Str | BodyKind::Json => AttributeColumn::Str(Strings::from_column(values)),
            BodyKind::Bool => AttributeColumn::Bool(downcast(values)),
            BodyKind::Int => AttributeColumn::Int(downcast(values)),
            BodyKind::Double => AttributeColumn::Double(downcast(values)),
        }
    }

    fn written_array(self, column: usize) -> &'a ArrayRef {
        self.shreds.columns[column].0.get_or_init(|| {
            let kind = self.keys()[column].kind;
            let stored = self.load(|group| group.body_root(column), &kind.data_type());
            (kind == BodyKind::Str).then(|| self.expanded(Strings::from_column(&stored))).flatten().unwrap_or(stored)
        })
    }

    /// The strings with their references resolved; `None` if they have none.
    fn expanded(self, strings: Strings<'_>) -> Option<ArrayRef> {
        if !has_backslash(strings.texts()) || !strings.texts().iter().flatten().any(is_reference) {
            return None;
        }
        let batch = self.batch;
        let layout = self.stored()?.group.layout();
        let times = || batch.times();
        let ids = |width| layout.ids(width, |column| batch.own_column(column));
        let mut referenced = ReferencedColumns::new(&times, &ids);
        Some(Arc::new(self.texts(0..batch.len(), strings.nulls().cloned(), |row, out| {
            if strings.is_valid(row) {
                referenced.expand(row, strings.value(row), out);
            }
        })))
    }

    /// The texts that `put` writes for these records.
    fn texts(
        self,
        rows: impl ExactSizeIterator<Item = usize>,
        nulls: Option<NullBuffer>,
        mut put: impl FnMut(usize, &mut Vec<u8>),
    ) -> StringArray {
        let count = rows.len();
        let mut bytes = Vec::new();
        let mut ends = Vec::with_capacity(rows.len() + 1);
        ends.push(0);
        for row in rows {
            put(row, &mut bytes);
            let Ok(end) = i32::try_from(bytes.len()) else {
                self.note_malformed("the lines of a row group are too long");
                return StringArray::new_null(count);
            };
            ends.push(end);
        }
        bytes.shrink_to_fit();
        StringArray::new(OffsetBuffer::new(ends.into()), bytes.into(), nulls)
    }

    /// Reads a column of the file. The head lacks only columns without values.
    fn load(self, root: impl FnOnce(&StoredGroup) -> usize, data_type: &DataType) -> ArrayRef {
        let Some(stored) = self.stored() else { return new_null_array(data_type, self.batch.len()) };
        stored.group.read_as(root(&stored.group), data_type).unwrap_or_else(|error| {
            stored.note(error);
            new_null_array(data_type, self.batch.len())
        })
    }

    fn note_malformed(self, what: &str) {
        let stored = self.stored().expect("the head has made its own skeletons");
        stored.note(stored.group.malformed(what));
    }
}

/// Whether a text could be part of a number with at most `points_max` decimal points.
fn is_numeric(piece: &str, points_max: usize) -> bool {
    let mut runs = piece.strip_prefix('-').unwrap_or(piece).splitn(points_max + 1, '.');
    runs.all(|run| run.bytes().all(|byte| byte.is_ascii_digit()))
}

fn has_backslash(texts: &StringArray) -> bool {
    memchr::memchr(b'\\', texts.value_data()).is_some()
}

fn unescaped(texts: &StringArray) -> ArrayRef {
    if !has_backslash(texts) {
        return Arc::new(texts.clone());
    }
    let mut plain = StringBuilder::with_capacity(texts.len(), texts.value_data().len());
    plain.extend(texts.iter().map(|text| text.map(json::unescaped)));
    Arc::new(plain.finish())
}

/// How many skeletons a renderer keeps ready.
const RECENT_SKELETONS: usize = 256;

/// Renders shredded lines, and loads only the columns that they need.
#[derive(Debug)]
pub(super) struct Renderer<'a> {
    lines: ShreddedLines<'a>,
    skeletons: Strings<'a>,
    columns: Vec<Option<AttributeColumn<'a>>>,
    /// By the remainder of their code.
    recent: Vec<(Option<usize>, Skeleton)>,
}

impl<'a> Renderer<'a> {
    pub(super) fn new(lines: ShreddedLines<'a>) -> Renderer<'a> {
        let skeletons = lines.skeletons();
        let recent = vec![Default::default(); skeletons.texts().len().min(RECENT_SKELETONS)];
        Renderer { lines, skeletons, columns: vec![None; lines.keys().len()], recent }
    }

    /// Appends the line of a shredded record. The values of columns that are not wanted are blank.
    #[inline]
    pub(super) fn put(&mut self, row: usize, out: &mut Vec<u8>, is_wanted: impl Fn(usize) -> bool) {
        let lines = self.lines;
        let code = self.skeletons.code(row);
        let (known, skeleton) = &mut self.recent[code % RECENT_SKELETONS];
        if known.replace(code) != Some(code) {
            lines.read_skeleton(self.skeletons.value(row), skeleton);
        }
        skeleton.fill(out, |Placeholder { column, decimals, .. }, out| {
            if !is_wanted(column) {
                return put_blank(&lines.keys()[column], out);
            }
            match self.columns[column].get_or_insert_with(|| lines.written(column)) {
                values if !values.is_present(row) => lines.note_malformed("a skeleton names a value that is missing"),
                values => put_value(values, row, decimals, out),
            }
        });
    }
}

/// Appends an empty string, or `null` in place of any other type.
pub(super) fn put_blank(key: &BodyKey, out: &mut Vec<u8>) {
    if key.kind != BodyKind::Str {
        out.extend(b"null");
    }
}

#[inline(always)]
pub(super) fn put_value(values: &AttributeColumn<'_>, row: usize, decimals: u8, out: &mut Vec<u8>) {
    match values {
        AttributeColumn::Str(texts) => out.extend_from_slice(texts.value(row).as_bytes()),
        AttributeColumn::Bool(flags) => out.extend_from_slice(if flags.value(row) { b"true" } else { b"false" }),
        AttributeColumn::Int(numbers) => {
            out.extend_from_slice(itoa::Buffer::new().format(numbers.value(row)).as_bytes())
        }
        AttributeColumn::Double(numbers) => put_double(numbers.value(row), decimals, out),
    }
}
