//! One row group of a part, whose columns are read on demand.

use crate::formats::attributes::{IN_REST, TypedKey};
use crate::formats::batch::{Batch, typed_field};
use crate::formats::layout::{COMMON_COLUMNS, Layout};
use crate::formats::part::chunk_pages::{ChunkFormat, has_whole_headers};
use crate::formats::part::error::PartError;
use crate::formats::part::flat_column::FlatColumn;
use crate::formats::part::footer::{ChunkEntry, ChunkTable};
use crate::formats::part::group_facts::GroupFacts;
use crate::formats::part::index_file::Section;
use crate::formats::part::inventory::Inventory;
use crate::formats::part::library_column::LibraryColumn;
use crate::formats::part::list_column::{ListColumn, rows_with_text};
use crate::formats::part::open::{Contents, OpenFile, Ranges};
use crate::formats::part::records_file::PackedChunk;
use crate::formats::part::rollup::KeyLocation;
use crate::formats::part::schema::FileLayout;
use crate::formats::part::text_pages::TextPages;
use crate::formats::part::thrift::Unfamiliar;
use crate::formats::shred::{BodyKey, FieldRun, Spelling, is_usable_path};
use arrow_array::{
    Array, ArrayRef, BinaryArray, Int64Array, ListArray, StringArray, StructArray, TimestampNanosecondArray,
    UInt8Array, UInt32Array, new_null_array,
};
use arrow_buffer::{BooleanBuffer, BooleanBufferBuilder};
use arrow_schema::DataType;
use bytes::Bytes;
use model::{Stream, TimeRange, ValueKind};
use parquet::file::metadata::ParquetMetaData;
use std::ops::Range;
use std::sync::Arc;
use text_index::{CharacterSet, EscapedWords, ShapeList, ShapeMatcher, ShapeResult};

/// A row group of a part. Cheap to make and to copy; it reads nothing by itself.
#[derive(Debug, Clone)]
pub struct StoredGroup {
    contents: Arc<Contents>,
    layout: Arc<Layout>,
    number: usize,
    /// The records that are read, ascending; `None` for all.
    only: Option<Arc<[usize]>>,
    /// The file of records, opened at the first read.
    file: Arc<OpenFile>,
    /// Held only while it is open, since a query lists all row groups of its range at once.
    chunk_table: Option<Arc<ChunkTable>>,
}

/// A column chunk that was read and checked.
struct Chunk {
    start: u64,
    bytes: Bytes,
    format: ChunkFormat,
}

/// The batch's columns of times and of streams.
const TIME: usize = 0;
const STREAM: usize = 2;

impl StoredGroup {
    pub(crate) fn new(contents: Arc<Contents>, layout: Arc<Layout>, number: usize, file: Arc<OpenFile>) -> StoredGroup {
        StoredGroup { contents, layout, number, only: None, file, chunk_table: None }
    }

    /// Opens it as a batch. Columns are read on first use; the file then stays open as long as the batch exists.
    pub fn open(mut self) -> Batch {
        // A separate handle: the value that this was cloned from may live longer.
        self.file = Arc::default();
        // The first read reports an error.
        self.chunk_table = self.contents.chunk_table().ok();
        let layout = self.layout.clone();
        Batch::stored(&layout, self)
    }

    /// Opens some of its records as a batch, by their ascending numbers. Pages that hold none of them are not unpacked.
    pub fn open_only(mut self, rows: impl Into<Arc<[usize]>>) -> Batch {
        let rows = rows.into();
        debug_assert!(
            rows.is_sorted_by(|current, next| current < next)
                && rows.last().is_none_or(|last| *last < self.all_records())
        );
        self.only = Some(rows);
        self.open()
    }

    /// The numbers of the records that were opened; `None` for all.
    pub fn picked_rows(&self) -> Option<&[usize]> {
        self.only.as_deref()
    }

    /// How many records it has.
    pub fn records(&self) -> usize {
        self.only.as_ref().map_or_else(|| self.all_records(), |only| only.len())
    }

    fn all_records(&self) -> usize {
        self.contents.groups[self.number].records as usize
    }

    /// The times it holds.
    pub fn time_range(&self) -> TimeRange {
        self.contents.groups[self.number].times()
    }

    /// Covers its records from their starts to their ends.
    pub fn extent(&self) -> TimeRange {
        self.contents.groups[self.number].extent()
    }

    /// The lowest sequence, and one past the highest.
    pub fn sequence_range(&self) -> Range<u64> {
        self.contents.groups[self.number].sequences()
    }

    /// Bytes of its texts, unpacked.
    pub fn text_bytes(&self) -> u64 {
        self.contents.groups[self.number].text_bytes
    }

    /// Identifies the part: equal for all of its row groups that were listed together.
    pub fn part_key(&self) -> usize {
        Arc::as_ptr(&self.contents).addr()
    }

    /// Its number in the part, from 0.
    pub fn number(&self) -> usize {
        self.number
    }

    /// True when the row groups of its part each hold a few services, and overlap in time.
    pub fn is_clustered(&self) -> bool {
        self.contents.is_clustered
    }

    /// False when none of its streams passes the test.
    pub fn may_have_stream(&self, test: &mut dyn FnMut(&Stream) -> bool) -> bool {
        let streams = &self.contents.streams;
        self.with_inventory(|inventory| inventory.streams.iter().any(|number| test(&streams[*number as usize])))
            .unwrap_or(true)
    }

    /// For each stream of its part, whether it has records here and passes the test. `None` when all of its streams pass.
    pub fn passing_streams(&self, test: &mut dyn FnMut(&Stream) -> bool) -> Option<Vec<bool>> {
        let streams = &self.contents.streams;
        self.with_inventory(|inventory| {
            let mut passing = vec![false; streams.len()];
            let mut has_failed = false;
            for number in inventory.streams.iter().map(|number| *number as usize) {
                passing[number] = test(&streams[number]);
                has_failed |= !passing[number];
            }
            has_failed.then_some(passing)
        })?
    }

    /// False when none of its records has this attribute itself, nor a map or list that the key leads into.
    pub fn may_have_attribute(&self, key: &str) -> bool {
        self.has_typed_values(key) || self.may_have_in_list(key)
    }

    /// Like [`StoredGroup::may_have_attribute`], for only the attributes without a column.
    pub(crate) fn may_have_in_list(&self, key: &str) -> bool {
        self.with_inventory(|inventory| inventory.attributes.may_have(key)).unwrap_or(true)
    }

    /// The only records of the whole row group for which [`StoredGroup::may_have_attribute`] may hold. Where the directory does
    /// not tell, it reads the keys of the attributes without a column, and none of their values.
    ///
    /// `None` for a key with a column, and after an error, which reading the attribute will report.
    pub fn rows_with_attribute(&self, key: &str) -> Option<BooleanBuffer> {
        if self.has_typed_values(key) {
            return None;
        }
        if !self.may_have_attribute(key) {
            return Some(BooleanBuffer::new_unset(self.all_records()));
        }
        if !self.may_have_container_of(key)
            && let Ok(directory) = self.contents.attribute_directory(self.number)
            && let Some(runs) = directory.runs(key)
        {
            return Some(StoredGroup { only: None, ..self.clone() }.mark_runs(runs.iter()));
        }
        let containers = key.match_indices('.').map(|(dot, _)| &key[..dot]);
        let keys: Vec<Box<str>> = containers.chain([key]).map(Box::from).collect();
        let root = self.file_layout().for_batch_column(self.layout.attribute_layout().rest);
        // A separate handle, or a query would keep the files of all its parts open.
        let reading = StoredGroup { file: Arc::default(), ..self.clone() };
        let chunk = reading.read_chunk(self.leaves(root).ok()?.start).ok()?;
        rows_with_text(&chunk.bytes, chunk.format, self.all_records(), &keys).ok()
    }

    /// False when the key of an attribute leads into no map or list.
    fn may_have_container_of(&self, key: &str) -> bool {
        self.with_inventory(|inventory| inventory.attributes.may_have_container_of(key)).unwrap_or(key.contains('.'))
    }

    /// Reads the list column without the entries of other keys.
    ///
    /// `None` when the key may lead into a map or list, and after an error, which reading the whole column will report.
    pub(crate) fn entries_with_key(&self, key: &str) -> Option<ArrayRef> {
        let index = self.layout.attribute_layout().rest;
        if !self.may_have_in_list(key) {
            return Some(self.blank(index));
        }
        if self.may_have_container_of(key) {
            return None;
        }
        let root = self.file_layout().for_batch_column(index);
        let chunks = self.read_chunks(root).ok()?;
        let leaves = &chunk_bytes(&chunks);
        let data_type = &self.data_type(index);
        let column = ListColumn { leaves, data_type, records: self.all_records(), only: self.only.as_deref() };
        let entries = column.read_key(key).ok()?;
        self.has_sense(index, &*entries).then_some(entries)
    }

    /// True when a column of this attribute may have values.
    fn has_typed_values(&self, key: &str) -> bool {
        let mut columns = (self.file_layout().first_typed()..).zip(self.contents.typed.iter());
        columns.any(|(root, typed)| *typed.key == *key && self.value_count(root) != Some(0))
    }

    /// Like [`StoredGroup::rows_with_attribute`], and also for a key whose values are all in its columns. It decodes no value.
    pub fn rows_with_any_attribute(&self, key: &str) -> Option<BooleanBuffer> {
        if !self.has_typed_values(key) {
            return self.rows_with_attribute(key);
        }
        if self.may_have_in_list(key) {
            return None;
        }
        // A separate handle, or a query would keep the files of all its parts open.
        let reading = StoredGroup { file: Arc::default(), ..self.clone() };
        let columns = (self.file_layout().first_typed()..).zip(self.contents.typed.iter());
        let mut rows = BooleanBuffer::new_unset(self.all_records());
        for (root, _) in columns.filter(|(_, typed)| *typed.key == *key) {
            let chunk = reading.read_chunk(self.leaves(root).ok()?.start).ok()?;
            rows = &rows | &self.text_column(&chunk).present().ok()?;
        }
        Some(rows)
    }

    /// False when none of its bodies has a field at this path.
    pub fn may_have_field(&self, path: &str) -> bool {
        self.named_columns(path).next().is_some() || self.may_have_unnamed_values(path)
    }

    /// The only records that may have a field at this path; `None` if the index does not tell.
    pub fn rows_with_field(&self, path: &str) -> Option<BooleanBuffer> {
        if self.named_columns(path).next().is_some() {
            return None;
        }
        if !self.may_have_unnamed_values(path) {
            return Some(BooleanBuffer::new_unset(self.records()));
        }
        Some(self.mark_runs(self.field_runs(path)?.iter()))
    }

    /// Where a path has values outside of its named columns; `None` if the index does not tell.
    pub(crate) fn field_runs(&self, path: &str) -> Option<Vec<FieldRun>> {
        if self.may_have_list_above(path) {
            return None;
        }
        Some(self.contents.field_directory(self.number).ok()?.runs(path)?.to_vec())
    }

    /// For each opened record, whether it is in one of these ascending runs.
    pub(crate) fn mark_runs<'a>(&self, runs: impl Iterator<Item = &'a FieldRun>) -> BooleanBuffer {
        let index = |row| self.only.as_ref().map_or(row, |only| only.partition_point(|picked| *picked < row));
        let mut marks = BooleanBufferBuilder::new(self.records());
        for rows in runs.map(FieldRun::rows) {
            marks.append_n(index(rows.start) - marks.len(), false);
            marks.append_n(index(rows.end) - marks.len(), true);
        }
        marks.append_n(self.records() - marks.len(), false);
        marks.finish()
    }

    /// Passes its inventory to `read`; `None` if that is missing or damaged.
    pub(crate) fn with_inventory<T>(&self, read: impl FnOnce(&Inventory) -> T) -> Option<T> {
        self.inventory().ok()?.as_ref().as_ref().map(read)
    }

    pub(crate) fn inventory(&self) -> Result<Arc<Option<Inventory>>, PartError> {
        self.contents.inventory(self.number)
    }

    /// How many row groups its part has.
    pub(crate) fn part_group_count(&self) -> usize {
        self.contents.groups.len()
    }

    /// Where its part stores the values of an attribute key.
    pub fn key_location(&self, key: &str) -> KeyLocation {
        self.contents.key_location(key).unwrap_or(KeyLocation::Anywhere)
    }

    /// False when no record of its part has an attribute of its own whose key passes the test.
    pub fn may_have_key(&self, test: &dyn Fn(&str) -> bool) -> bool {
        let Ok(others) = self.contents.other_keys() else { return true };
        self.contents.typed.iter().any(|typed| test(&typed.key))
            || others.as_ref().as_ref().is_none_or(|others| others.iter().any(test))
    }

    /// True when all values of a key are strings in one column, so that the word set of values covers them.
    pub fn has_strings_in_column_only(&self, key: &str) -> bool {
        matches!(self.key_location(key), KeyLocation::Column(number) if self.contents.typed[number].kind == ValueKind::Str)
    }

    /// For each record the number of its message's shape; null when it has none.
    pub fn shapes(&self) -> Result<UInt32Array, PartError> {
        let root = self.contents.file_layout.shape();
        let root = root.ok_or_else(|| PartError::malformed(&self.contents.path, "its records have no shapes"))?;
        let column = self.read(root, None)?;
        let shapes = column.as_any().downcast_ref::<UInt32Array>().cloned();
        let shapes = shapes.filter(|shapes| shapes.len() == self.records());
        shapes.ok_or_else(|| PartError::malformed(&self.contents.path, "its shapes are not of their type"))
    }

    /// How many shapes the part has.
    pub fn shape_count(&self) -> Result<u32, PartError> {
        Ok(self.contents.shapes()?.count())
    }

    /// The texts of the part's shapes, by number; `None` when they are too many to be cached, or damaged.
    pub fn small_shape_list(&self) -> Option<Arc<ShapeList>> {
        self.contents.small_shape_list().ok().flatten()
    }

    /// Which of the part's shapes always contain the needle, and which may.
    pub fn find_shapes(&self, matcher: &ShapeMatcher, escaped: EscapedWords) -> Result<ShapeResult, PartError> {
        let shapes = self.contents.shapes()?;
        // If the forms cannot be read, more shapes remain candidates.
        let forms = if shapes.needs_forms(matcher, escaped) { self.contents.forms().ok() } else { None };
        let forms = forms.as_ref().and_then(|forms| forms.as_ref().as_ref());
        self.contents.stored(shapes.find(matcher, escaped, forms))
    }

    /// False when no message holds all of these words outside of its shape, variables and messages without a shape alike.
    pub fn may_hold_message_words(&self, keys: &[u64]) -> Result<bool, PartError> {
        Ok(self.contents.message_words(self.number)?.as_ref().as_ref().is_none_or(|words| words.may_hold_all(keys)))
    }

    /// False when no string among the attributes, and no id, holds all of these words.
    pub fn may_hold_value_words(&self, keys: &[u64]) -> Result<bool, PartError> {
        Ok(self.contents.value_words(self.number)?.as_ref().as_ref().is_none_or(|words| words.may_hold_all(keys)))
    }

    /// False when no string among the attributes has these letters.
    pub fn may_hold_value_letters(&self, trigrams: &[u16]) -> Result<bool, PartError> {
        let letters = self.contents.value_letters(self.number)?;
        Ok(letters.as_ref().as_ref().is_none_or(|letters| letters.may_hold_all(trigrams)))
    }

    /// False when no variable of a message with a shape has these letters.
    pub fn may_hold_letters(&self, trigrams: &[u16]) -> Result<bool, PartError> {
        Ok(self.contents.letters(self.number)?.as_ref().as_ref().is_none_or(|letters| letters.may_hold_all(trigrams)))
    }

    /// False when one of these folded characters occurs in no string of the typed column `typed`. For `None`, checks
    /// all attributes without a column of their own.
    pub(crate) fn may_hold_characters(&self, typed: Option<usize>, folded: CharacterSet) -> bool {
        let Ok(characters) = self.contents.characters(self.number) else { return true };
        characters.as_ref().as_ref().is_none_or(|characters| {
            let characters = match typed {
                Some(number) => characters.typed.get(number).copied(),
                None => Some(characters.rest),
            };
            characters.is_none_or(|characters| characters.may_fold_to(folded))
        })
    }

    /// True when some message is not a string; no words and no shape tell anything about it.
    pub fn has_other_messages(&self) -> bool {
        self.contents.groups[self.number].has_other_messages
    }

    /// True when some message that is a string has no shape.
    pub fn has_unshaped(&self) -> bool {
        self.contents.groups[self.number].has_unshaped
    }

    pub(crate) fn typed_keys(&self) -> Arc<[TypedKey]> {
        self.contents.typed.clone()
    }

    pub(crate) fn streams(&self) -> Arc<[Arc<Stream>]> {
        self.contents.streams.clone()
    }

    /// The distinct strings of a column of the batch, without reading which record has which. `None` when there is no
    /// dictionary, or after an error, which reading the column will report.
    pub(crate) fn distinct(&self, index: usize) -> Option<StringArray> {
        let root = self.file_layout().for_batch_column(index);
        self.whole_leaf(root)?;
        self.dictionary(root)
    }

    /// Like [`StoredGroup::distinct`], for a column of the file, and of all its records whether they are opened or not.
    pub(crate) fn dictionary(&self, root: usize) -> Option<StringArray> {
        let leaf = self.contents.schema.leaves.get(root)?.start;
        if !self.chunk_entry(leaf).ok()?.has_dictionary {
            return None;
        }
        self.text_column(&self.read_chunk(leaf).ok()?).distinct().ok()?
    }

    /// Reads a column of strings of the batch with its dictionary. `None` without one, or after an error, which reading
    /// the column will report.
    pub(crate) fn coded_strings(&self, index: usize) -> Option<ArrayRef> {
        let leaf = self.whole_leaf(self.file_layout().for_batch_column(index))?;
        if !self.chunk_entry(leaf).ok()?.has_dictionary {
            return None;
        }
        let data_type = &DataType::Dictionary(Box::new(DataType::Int32), Box::new(DataType::Utf8));
        FlatColumn { data_type, ..self.text_column(&self.read_chunk(leaf).ok()?) }.read(None).ok()
    }

    /// For each record whether its string in a column of the file is one of these. `None` after an error, which reading
    /// the column will report.
    pub(crate) fn equal_in(&self, root: usize, texts: &[Box<str>]) -> Option<BooleanBuffer> {
        let chunk = self.read_chunk(self.whole_leaf(root)?).ok()?;
        self.text_column(&chunk).equal_to(texts).ok()
    }

    fn text_column<'a>(&self, chunk: &'a Chunk) -> FlatColumn<'a> {
        let records = self.all_records();
        FlatColumn { chunk: &chunk.bytes, format: chunk.format, data_type: &DataType::Utf8, records, only: None }
    }

    /// The leaf of a column of the file; `None` for lists, and when only some records are read.
    fn whole_leaf(&self, root: usize) -> Option<usize> {
        let leaves = self.contents.schema.leaves.get(root)?;
        (self.only.is_none() && leaves.len() == 1).then_some(leaves.start)
    }

    fn leaves(&self, root: usize) -> Result<Range<usize>, PartError> {
        self.contents
            .schema
            .leaves
            .get(root)
            .cloned()
            .ok_or_else(|| self.malformed(&format!("it has no column {root}")))
    }

    fn chunk_entry(&self, leaf: usize) -> Result<ChunkEntry, PartError> {
        Ok(match &self.chunk_table {
            Some(table) => table.group(self.number)[leaf],
            None => self.contents.chunk_table()?.group(self.number)[leaf],
        })
    }

    fn read_chunk(&self, leaf: usize) -> Result<Chunk, PartError> {
        let entry = self.chunk_entry(leaf)?;
        let bytes = self.contents.read_chunk(&self.file, &entry)?;
        Ok(Chunk { start: entry.start, bytes, format: self.contents.schema.chunk_format(leaf, &entry) })
    }

    fn read_chunks(&self, root: usize) -> Result<Vec<Chunk>, PartError> {
        self.leaves(root)?.map(|leaf| self.read_chunk(leaf)).collect()
    }

    /// Reads a column of the batch. `distinct` is its dictionary, if that was read already.
    pub(crate) fn load(&self, index: usize, distinct: Option<&StringArray>) -> Result<ArrayRef, PartError> {
        let column = self.read(self.contents.file_layout.for_batch_column(index), distinct)?;
        let column = if index == TIME { plain_times(&column) } else { Some(column) };
        let expected = self.data_type(index);
        match column.filter(|column| is_same_type(column.data_type(), &expected) && column.len() == self.records()) {
            Some(column) if self.has_sense(index, &*column) => Ok(named_as_today(column, &expected)),
            Some(_) => Err(PartError::malformed(&self.contents.path, format!("column {index} holds invalid values"))),
            None => Err(PartError::malformed(&self.contents.path, format!("column {index} is not of type {expected}"))),
        }
    }

    /// False when a column of the right type refers to streams, attribute columns or kinds of values that do not exist.
    fn has_sense(&self, index: usize, column: &dyn Array) -> bool {
        let kind = self.layout.message().and_then(|message| message.kind).map(|kind| COMMON_COLUMNS + kind);
        if index == STREAM {
            let count = self.contents.streams.len();
            let numbers = column.as_any().downcast_ref::<UInt32Array>();
            return numbers.is_none_or(|numbers| (highest_number(numbers) as usize) < count);
        }
        if index == self.layout.attribute_layout().order {
            let count = self.contents.typed.len();
            let orders = column.as_any().downcast_ref::<BinaryArray>();
            return orders.is_none_or(|orders| {
                orders.value_data().iter().all(|number: &u8| *number == IN_REST || usize::from(*number) < count)
            });
        }
        if index == self.layout.attribute_layout().rest {
            let entries = column.as_any().downcast_ref::<ListArray>().map(|lists| lists.values().clone());
            let entries = entries.and_then(|entries| entries.as_any().downcast_ref::<StructArray>().cloned());
            return entries.is_none_or(|entries| entries.columns().iter().all(|column| are_valid_kinds(&**column)));
        }
        kind != Some(index) || are_valid_kinds(column)
    }

    /// Its metadata from the index.
    pub(crate) fn facts(&self) -> GroupFacts {
        self.contents.groups[self.number]
    }

    /// The positions of the columns in its file.
    pub(crate) fn file_layout(&self) -> FileLayout {
        self.contents.file_layout
    }

    /// One of its sections of the index, as stored.
    pub(crate) fn index_section(&self, section: Section) -> Result<Option<Vec<u8>>, PartError> {
        self.contents.index.section(section, u32::try_from(self.number).unwrap_or(u32::MAX))
    }

    /// The footer of its part in the form of the Parquet library. It is not read again while the result is held.
    pub(crate) fn metadata(&self) -> Result<Arc<ParquetMetaData>, PartError> {
        self.contents.metadata()
    }

    /// The chunks of a column of the file, packed and checked.
    pub(crate) fn chunks(&self, root: usize) -> Result<Vec<PackedChunk>, PartError> {
        self.with_metadata(root, self.read_chunks(root)?)
    }

    /// Adds to each chunk of a column what the footer says about it.
    fn with_metadata(&self, root: usize, chunks: Vec<Chunk>) -> Result<Vec<PackedChunk>, PartError> {
        let footer = self.metadata()?;
        let mut packed = Vec::new();
        for (leaf, Chunk { start, bytes, .. }) in self.leaves(root)?.zip(chunks) {
            let bytes = Ranges { file_bytes: self.contents.file.bytes, ranges: vec![(start, bytes)] };
            let metadata = footer.row_group(self.number).column(leaf).clone();
            packed.push(PackedChunk { bytes, metadata, records: self.all_records() as u64 });
        }
        Ok(packed)
    }

    /// The pages of its messages; `None` where there are no messages, or when only some records are read.
    pub(crate) fn text_pages(&self) -> Option<TextPages> {
        let text = COMMON_COLUMNS + self.layout.message()?.text;
        let leaf = self.whole_leaf(self.contents.file_layout.for_batch_column(text))?;
        let entry = self.chunk_entry(leaf).ok()?;
        Some(TextPages::new(self.contents.clone(), self.file.clone(), entry, leaf, self.records()))
    }

    /// A column of empty values.
    pub(crate) fn blank(&self, index: usize) -> ArrayRef {
        new_null_array(&self.data_type(index), self.records())
    }

    fn data_type(&self, index: usize) -> DataType {
        let fixed = self.layout.batch_fields().nth(index).map(|field| field.data_type().clone());
        fixed.unwrap_or_else(|| {
            let number = index - self.layout.attribute_layout().first_typed;
            typed_field(&self.contents.typed[number]).data_type().clone()
        })
    }

    /// Reads a column of the file.
    pub(crate) fn read(&self, root: usize, distinct: Option<&StringArray>) -> Result<ArrayRef, PartError> {
        let contents = &*self.contents;
        let chunks = self.read_chunks(root)?;
        // The library reads the forms that this program does not write, and reports damage.
        if let Ok(column) = self.read_by_hand(root, &chunks, distinct) {
            return Ok(column);
        }
        if !chunks.iter().all(|chunk| has_whole_headers(&chunk.bytes)) {
            return Err(PartError::malformed(&contents.path, "the pages of a column chunk are not contiguous"));
        }
        let leaves = self.with_metadata(root, chunks)?;
        let data_type = contents.schema.arrow.field(root).data_type();
        let column = LibraryColumn { data_type, records: self.all_records(), only: self.only.as_deref() };
        PartError::guard_parquet("unpack", &contents.path, || column.read(leaves))
    }
}

/// Returns the maximum of a column, or zero if it is empty.
///
/// A loop without an early exit is several times faster.
fn highest_number(numbers: &UInt32Array) -> u32 {
    numbers.values().iter().fold(0, |high, number| high.max(*number))
}

/// Whether every byte of a column is a kind of value. Columns of other types pass.
fn are_valid_kinds(kinds: &dyn Array) -> bool {
    let kinds = kinds.as_any().downcast_ref::<UInt8Array>();
    kinds.is_none_or(|kinds| kinds.values().iter().all(|kind| ValueKind::from_byte(*kind).is_some()))
}

/// The columns of shredded lines. They are numbered as in [`StoredGroup::body_keys`].
impl StoredGroup {
    /// The most memory that reading them takes in addition to [`StoredGroup::text_bytes`].
    ///
    /// The sizes of their chunks do not tell: resolving references also expands a dictionary.
    pub fn shredded_bytes(&self) -> u64 {
        if self.body_keys().is_empty() {
            return 0;
        }
        let known = &self.contents.used_body_columns[self.number];
        if known.get().is_none()
            && let Ok(table) = self.contents.chunk_table()
        {
            let held = StoredGroup { chunk_table: Some(table), ..self.clone() };
            known.get_or_init(|| {
                (0..self.body_keys().len()).filter(|column| held.body_value_count(*column) > 0).count()
            });
        }
        // Without the table, the first read reports an error.
        let used = known.get().copied().unwrap_or(self.body_keys().len());
        // Lines without a shape may be open a second time, on their own.
        let unshaped = if self.has_unshaped() { self.all_records() / crate::limits::LINES_PER_UNSHAPED_MIN } else { 0 };
        // The skeletons are one more column.
        let slot_bytes = (used + 1) * (self.all_records() + unshaped) * size_of::<u64>();
        (crate::limits::SHREDDED_TEXT_COPIES - 1) * self.text_bytes() + slot_bytes as u64
    }

    pub(crate) fn body_keys(&self) -> &[BodyKey] {
        &self.contents.body
    }

    pub(crate) fn shared_body_keys(&self) -> Arc<[BodyKey]> {
        self.contents.body.clone()
    }

    /// The column of the file that holds the skeletons.
    pub(crate) fn skeleton_root(&self) -> usize {
        self.file_layout().first_typed() + self.contents.typed.len()
    }

    pub(crate) fn body_root(&self, column: usize) -> usize {
        self.skeleton_root() + 1 + column
    }

    /// How many of all its records have a value in a column, by the footer; all if that does not say.
    pub(crate) fn body_value_count(&self, column: usize) -> u64 {
        self.value_count(self.body_root(column)).unwrap_or(self.all_records() as u64)
    }

    /// The named columns of a path that have values.
    fn named_columns(&self, path: &str) -> impl Iterator<Item = usize> {
        let keys = self.body_keys();
        (0..keys.len()).filter(move |column| keys[*column].path() == Some(path) && self.body_value_count(*column) > 0)
    }

    /// True when the named columns of a path have all of its values.
    pub(crate) fn has_only_named_values(&self, path: &str) -> bool {
        // Without an inventory, the footer can still show that every record with fields has a value there.
        let count: Option<u64> = self.named_columns(path).map(|column| self.value_count(self.body_root(column))).sum();
        count.is_some() && count == self.value_count(self.skeleton_root()) || !self.may_have_unnamed_values(path)
    }

    /// False when the path leads into no list.
    pub(crate) fn may_have_list_above(&self, path: &str) -> bool {
        !is_usable_path(path)
            || self.with_inventory(|inventory| inventory.fields.may_have_container_of(path)).unwrap_or(true)
    }

    fn may_have_unnamed_values(&self, path: &str) -> bool {
        !is_usable_path(path) || self.with_inventory(|inventory| inventory.fields.may_have(path)).unwrap_or(true)
    }

    /// How the strings of a column are spelled. Without the index, they may have escapes.
    pub(crate) fn spelling(&self, column: usize) -> Spelling {
        let stored = self.contents.spellings(self.number).ok().and_then(|spellings| spellings.get(column).copied());
        let known = [Spelling::Literal, Spelling::Referring].into_iter().find(|known| stored == Some(*known as u8));
        known.unwrap_or(Spelling::Escaped)
    }

    /// Reads a column of the file that must have this type.
    pub(crate) fn read_as(&self, root: usize, expected: &DataType) -> Result<ArrayRef, PartError> {
        let column = Some(self.read(root, None)?)
            .filter(|column| is_same_type(column.data_type(), expected) && column.len() == self.records());
        column.ok_or_else(|| self.malformed(&format!("column {root} is not of type {expected}")))
    }

    pub(crate) fn malformed(&self, what: &str) -> PartError {
        PartError::malformed(&self.contents.path, what)
    }

    pub(crate) fn layout(&self) -> &Layout {
        &self.layout
    }

    fn value_count(&self, root: usize) -> Option<u64> {
        let leaf = self.contents.schema.leaves.get(root)?.start;
        let nulls = self.chunk_entry(leaf).ok()?.null_count?;
        (self.all_records() as u64).checked_sub(nulls.into())
    }
}

impl StoredGroup {
    /// Decodes these chunks as a column, if they have the forms that this program writes.
    fn read_by_hand(
        &self,
        root: usize,
        chunks: &[Chunk],
        distinct: Option<&StringArray>,
    ) -> Result<ArrayRef, Unfamiliar> {
        let data_type = self.contents.schema.arrow.fields().get(root).ok_or(Unfamiliar)?.data_type();
        let records = self.all_records();
        let only = self.only.as_deref();
        match chunk_bytes(chunks).as_slice() {
            &[(chunk, format)] => FlatColumn { chunk, format, data_type, records, only }.read(distinct),
            leaves => ListColumn { leaves, data_type, records, only }.read(),
        }
    }
}

fn chunk_bytes(chunks: &[Chunk]) -> Vec<(&[u8], ChunkFormat)> {
    chunks.iter().map(|chunk| (&chunk.bytes[..], chunk.format)).collect()
}

/// Converts timestamps to plain integers.
pub(crate) fn plain_times(column: &ArrayRef) -> Option<ArrayRef> {
    let times = column.as_any().downcast_ref::<TimestampNanosecondArray>()?;
    Some(Arc::new(Int64Array::new(times.values().clone(), times.nulls().cloned())))
}

/// Renames the entries of a list from an older part, where they have another name.
fn named_as_today(column: ArrayRef, expected: &DataType) -> ArrayRef {
    match (column.as_any().downcast_ref::<ListArray>(), expected) {
        (Some(list), DataType::List(entry)) if list.data_type() != expected => {
            let (_, ends, entries, nulls) = list.clone().into_parts();
            match ListArray::try_new(entry.clone(), ends, entries, nulls) {
                Ok(list) => Arc::new(list),
                Err(_) => column,
            }
        }
        _ => column,
    }
}

/// Names and nullability inside a list do not matter; the types do.
fn is_same_type(found: &DataType, expected: &DataType) -> bool {
    match (found, expected) {
        (DataType::List(found), DataType::List(expected)) => is_same_type(found.data_type(), expected.data_type()),
        (DataType::Struct(found), DataType::Struct(expected)) => {
            found.len() == expected.len()
                && found
                    .iter()
                    .zip(expected)
                    .all(|(found, expected)| is_same_type(found.data_type(), expected.data_type()))
        }
        // Strings with a dictionary.
        (DataType::Dictionary(number, found), DataType::Utf8) => {
            **number == DataType::Int32 && **found == DataType::Utf8
        }
        (found, expected) => found == expected,
    }
}
