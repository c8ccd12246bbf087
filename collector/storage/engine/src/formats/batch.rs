//! One immutable batch of records in Arrow columns.
//!
//! The columns, in order: `time`, `sequence`, `stream`, the caller's own ones ([`Layout`]), then the attributes
//! (`order`, `rest`, and one for each frequent key and type; see `attributes.rs`).
//!
//! A batch of the head has its columns in memory and its records in order. A batch that is a row group of a part reads
//! each column on first use, and its records come in the part's order. A column that cannot be read looks as if all its
//! values were empty, and [`Batch::damage`] reports the error from then on: callers must check it before they use a
//! result.

mod attributes;
mod body_field;
mod conform;
mod field_location;
mod head_lines;
mod marks;
mod shared;
mod shredded;

pub use body_field::{BodyField, BodySource};
pub(crate) use conform::{
    ConformedAttributes, KeyCounts, RecordAttributes, conform, frequent, positions_in, renumbered,
};
pub use field_location::FieldColumn;
pub(crate) use head_lines::HeadShredder;
pub use marks::Mark;
pub use shredded::{ShreddedLines, UnshapedLines};

use crate::formats::attributes::{
    AttributeEntries, AttributeLayout, EncodedColumns, Strings, TypedKey, downcast, encode,
};
use crate::formats::layout::{COMMON_COLUMNS, Layout};
use crate::formats::overhang::Overhang;
use crate::formats::part::schema::FileLayout;
use crate::formats::part::{
    Group, KeyLocation, MESSAGE_PAGE_RECORDS, PartError, PassedPage, StoredGroup, TextPages, plain_times,
};
use arrow_array::{Array, ArrayRef, Int64Array, RecordBatch, StringArray, UInt32Array, UInt64Array, new_null_array};
use arrow_schema::{DataType, Field, FieldRef, Schema};
use basics::Timestamp;
use head_lines::HeadLines;
use model::{CollectorId, RecordPosition, Stream, TimeRange, ValueKind};
use shredded::Shreds;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

/// What a batch is built from. All columns have one entry per record, sorted by (time, sequence).
#[derive(Debug)]
pub struct NewBatch<'a> {
    /// Times in nanoseconds.
    pub time: Vec<i64>,
    /// Unique in the tenant's signal.
    pub sequence: Vec<u64>,
    /// Index into `streams`.
    pub stream: Vec<u32>,
    /// The distinct streams.
    pub streams: Vec<Arc<Stream>>,
    /// Bytes of those streams that are not charged to another batch.
    pub stream_bytes: u64,
    /// The columns of the layout.
    pub own: Vec<ArrayRef>,
    /// The attributes.
    pub attributes: AttributeEntries<'a>,
}

/// Records in columns. Never changes.
#[derive(Debug)]
pub struct Batch {
    columns: Columns,
    records: usize,
    streams: Arc<[Arc<Stream>]>,
    stream_bytes: u64,
    typed_keys: Arc<[TypedKey]>,
    attribute_layout: AttributeLayout,
    collector: CollectorId,
    times: TimeRange,
    overhang: Overhang,
    sequences: Range<u64>,
    text_bytes: u64,
}

#[derive(Debug)]
enum Columns {
    InMemory(InMemory),
    Stored(Box<LoadedColumns>),
    Written(Box<WrittenColumns>),
}

/// The columns of a batch of the head.
#[derive(Debug)]
struct InMemory {
    number: u64,
    columns: Vec<ArrayRef>,
    /// The memory of the columns, without what they share.
    bytes: usize,
    /// `None` for a batch that is not in a head of logs.
    lines: Option<Box<HeadLines>>,
}

impl InMemory {
    /// Panics when the columns do not fit the fields, or each other.
    fn new(fields: Vec<FieldRef>, columns: Vec<ArrayRef>) -> InMemory {
        let records = RecordBatch::try_new(Arc::new(Schema::new(fields)), columns);
        let (_, columns, _) = records.expect("the caller's columns are those of its layout").into_parts();
        let bytes = columns.iter().map(|column| column.get_array_memory_size()).sum();
        InMemory { number: OPENED.fetch_add(1, Ordering::Relaxed), columns, bytes, lines: None }
    }

    /// Frees the columns before `first_typed` that are empty or repeat the times.
    fn sharing(mut self, first_typed: usize) -> InMemory {
        for index in STREAM..first_typed {
            if let Some(shared) = shared::shared(&self.columns[index], &self.columns[0]) {
                self.bytes -= self.columns[index].get_buffer_memory_size();
                self.columns[index] = shared;
            }
        }
        self
    }
}

/// The columns of a row group that is being written.
#[derive(Debug)]
struct WrittenColumns {
    columns: Vec<ArrayRef>,
    shapes: Option<UInt32Array>,
}

/// The columns of a row group that were loaded so far.
#[derive(Debug)]
struct LoadedColumns {
    number: u64,
    group: StoredGroup,
    columns: Box<[OnceLock<ArrayRef>]>,
    /// The pages of messages that were loaded singly.
    text_pages: Option<TextPages>,
    shreds: Option<Shreds>,
    shapes: OnceLock<UInt32Array>,
    /// The distinct strings of each typed column, if they were loaded without the column.
    distinct: Box<[OnceLock<Option<StringArray>>]>,
    /// The layout's own columns that were loaded with their dictionaries.
    coded: Box<[OnceLock<Option<ArrayRef>>]>,
    damage: OnceLock<PartError>,
    /// The locations of the first keys that were looked up. The part's own cache of them needs a lock.
    key_locations: [OnceLock<(Box<str>, KeyLocation)>; KEY_LOCATIONS],
    /// The entries of the first keys that were read on their own.
    key_entries: [OnceLock<KeyEntries>; KEY_LOCATIONS],
}

/// The list column with the entries of only one key.
#[derive(Debug)]
struct KeyEntries {
    key: Box<str>,
    /// False when the index shows that the key has no entries, so that nothing was read.
    is_present: bool,
    /// `None` when the whole column must be read.
    column: Option<ArrayRef>,
}

/// For how many keys a batch caches the location, and the entries.
const KEY_LOCATIONS: usize = 8;

impl LoadedColumns {
    fn load(&self, index: usize, batch: &Batch) -> Result<ArrayRef, PartError> {
        if let Some(lines) = batch.shredded().filter(|lines| {
            lines.shreds.body == index && (0..lines.keys().len()).any(|column| lines.has_values(column))
        }) {
            return Ok(Arc::new(lines.render_all()));
        }
        let typed = index.checked_sub(batch.attribute_layout.first_typed);
        let distinct = typed.and_then(|number| self.distinct.get(number)?.get()?.as_ref());
        self.group.load(index, distinct)
    }

    /// Records a read error. Only the first one is reported.
    fn note(&self, error: PartError) {
        let noted = self.damage.set(error);
        debug_assert!(noted.is_ok() || self.damage.get().is_some());
    }
}

/// How many batches were built or opened so far.
static OPENED: AtomicU64 = AtomicU64::new(0);

/// Texts of neighbouring records.
#[derive(Debug, Clone, Copy)]
pub struct Texts<'a> {
    /// The texts.
    pub texts: &'a StringArray,
    /// The row, in its batch, of the first text.
    pub first: usize,
}

/// What a batch costs besides its columns: a schema, the lists of columns, itself.
const BATCH_OVERHEAD_BYTES: u64 = 512;
/// What a column costs besides its values: a field, an array, its entry in two lists.
const COLUMN_OVERHEAD_BYTES: u64 = 320;

/// The column of streams.
const STREAM: usize = 2;

impl Batch {
    /// Builds a batch. Panics when the columns do not fit each other, or without any record.
    pub fn build(layout: &Layout, new: NewBatch<'_>) -> Batch {
        let EncodedColumns { order, rest, typed, typed_text_bytes } = encode(&new.attributes);
        debug_assert!(is_sorted(&new.time, &new.sequence), "a batch is sorted by (time, sequence)");
        let sequences = sequence_range(&new.sequence);
        let times = time_range(&new.time);
        let overhang = layout.overhang(&new.time, |column| &*new.own[column]);
        let mut fields: Vec<FieldRef> = layout.batch_fields().cloned().collect();
        let mut columns: Vec<ArrayRef> = vec![
            Arc::new(Int64Array::from(new.time)),
            Arc::new(UInt64Array::from(new.sequence)),
            Arc::new(UInt32Array::from(new.stream)),
        ];
        columns.extend(new.own);
        columns.extend([order, rest]);
        let text_bytes = columns.iter().map(variable_bytes).sum::<u64>() + typed_text_bytes;
        let mut typed_keys = Vec::with_capacity(typed.len());
        for (key, column) in typed {
            fields.push(Arc::new(typed_field(&key).with_data_type(column.data_type().clone())));
            columns.push(column);
            typed_keys.push(key);
        }
        Batch {
            records: columns[0].len(),
            columns: Columns::InMemory(InMemory::new(fields, columns).sharing(layout.attribute_layout().first_typed)),
            streams: new.streams.into(),
            stream_bytes: new.stream_bytes,
            typed_keys: typed_keys.into(),
            attribute_layout: layout.attribute_layout(),
            collector: layout.collector(),
            times,
            overhang,
            sequences,
            text_bytes,
        }
    }

    /// A batch whose rows each stand for many records. It has streams, some of the layout's own columns by number, and
    /// one typed attribute. All other columns are empty.
    pub(crate) fn from_rows(
        layout: &Layout,
        streams: Arc<[Arc<Stream>]>,
        stream: Vec<u32>,
        own_columns: Vec<(usize, ArrayRef)>,
        typed: Option<(TypedKey, ArrayRef)>,
    ) -> Batch {
        let rows = stream.len();
        let mut fields: Vec<FieldRef> =
            layout.batch_fields().map(|field| Arc::new(field.as_ref().clone().with_nullable(true))).collect();
        let mut columns: Vec<ArrayRef> = Vec::with_capacity(fields.len());
        for (number, field) in fields.iter().enumerate() {
            // Empty columns of one type share one array.
            let alike = fields[..number].iter().position(|other| other.data_type() == field.data_type());
            columns.push(alike.map_or_else(|| new_null_array(field.data_type(), rows), |alike| columns[alike].clone()));
        }
        columns[STREAM] = Arc::new(UInt32Array::from(stream));
        for (number, column) in own_columns {
            columns[COMMON_COLUMNS + number] = column;
        }
        let mut typed_keys = Vec::new();
        if let Some((key, column)) = typed {
            fields.push(Arc::new(typed_field(&key).with_data_type(column.data_type().clone())));
            columns.push(column);
            typed_keys.push(key);
        }
        Batch {
            records: rows,
            columns: Columns::InMemory(InMemory::new(fields, columns)),
            streams,
            stream_bytes: 0,
            typed_keys: typed_keys.into(),
            attribute_layout: layout.attribute_layout(),
            collector: layout.collector(),
            times: TimeRange { start: Timestamp(0), end: Timestamp(1) },
            overhang: Overhang::default(),
            sequences: 0..1,
            text_bytes: 0,
        }
    }

    /// A batch whose rows each stand for many records of a summary. It has streams and some of the layout's own
    /// columns, by number. All other columns are empty.
    pub fn from_summary_rows(
        layout: &Layout,
        streams: Arc<[Arc<Stream>]>,
        stream: Vec<u32>,
        own_columns: Vec<(usize, ArrayRef)>,
    ) -> Batch {
        Batch::from_rows(layout, streams, stream, own_columns, None)
    }

    /// Wraps a row group of a part as a batch.
    pub(crate) fn stored(layout: &Layout, group: StoredGroup) -> Batch {
        let typed_keys = group.typed_keys();
        let attribute_layout = layout.attribute_layout();
        let count = attribute_layout.first_typed + typed_keys.len();
        Batch {
            records: group.records(),
            streams: group.streams(),
            stream_bytes: 0,
            typed_keys,
            attribute_layout,
            collector: layout.collector(),
            times: group.time_range(),
            overhang: group.facts().overhang,
            sequences: group.sequence_range(),
            text_bytes: group.text_bytes(),
            columns: Columns::Stored(Box::new(LoadedColumns {
                number: OPENED.fetch_add(1, Ordering::Relaxed),
                text_pages: group.text_pages(),
                shreds: Shreds::from_group(&group),
                group,
                columns: std::iter::repeat_with(OnceLock::new).take(count).collect(),
                shapes: OnceLock::new(),
                distinct: std::iter::repeat_with(OnceLock::new).take(count - attribute_layout.first_typed).collect(),
                coded: vec![OnceLock::new(); layout.own_columns()].into(),
                damage: OnceLock::new(),
                key_locations: Default::default(),
                key_entries: Default::default(),
            })),
        }
    }

    /// Wraps a row group that is being written, for a summarizer.
    pub(crate) fn written(layout: &Layout, group: &Group, typed: &[TypedKey], streams: Arc<[Arc<Stream>]>) -> Batch {
        let file = FileLayout::new(layout);
        let attribute_layout = layout.attribute_layout();
        let indexes = 0..attribute_layout.first_typed + typed.len();
        let mut columns: Vec<ArrayRef> =
            indexes.map(|index| group.columns[file.for_batch_column(index)].clone()).collect();
        columns[0] = plain_times(&columns[0]).expect("a file stores times as timestamps");
        let shapes = file.shape().map(|shape| downcast::<UInt32Array>(&*group.columns[shape]).clone());
        Batch {
            columns: Columns::Written(Box::new(WrittenColumns { columns, shapes })),
            records: group.facts.records as usize,
            streams,
            stream_bytes: 0,
            typed_keys: typed.into(),
            attribute_layout,
            collector: layout.collector(),
            times: group.facts.times(),
            overhang: group.facts.overhang,
            sequences: group.facts.sequences(),
            text_bytes: group.facts.text_bytes,
        }
    }

    /// Gives a stored row group the stream and shape numbers of the part that it is copied into, for a summarizer.
    pub(crate) fn renumber(&mut self, streams: Arc<[Arc<Stream>]>, stream: ArrayRef, shapes: Option<&ArrayRef>) {
        let Columns::Stored(stored) = &mut self.columns else { return };
        self.streams = streams;
        stored.columns[STREAM] = stream.into();
        if let Some(shapes) = shapes {
            stored.shapes = downcast::<UInt32Array>(&**shapes).clone().into();
        }
    }

    /// Number of records.
    pub fn len(&self) -> usize {
        self.records
    }

    /// Never true: a batch has a record.
    pub fn is_empty(&self) -> bool {
        self.records == 0
    }

    /// True when the records are in the order of (time, sequence).
    pub fn is_sorted(&self) -> bool {
        matches!(self.columns, Columns::InMemory(_))
    }

    /// The underlying row group, with its metadata; `None` for a batch of the head.
    pub fn group(&self) -> Option<&StoredGroup> {
        match &self.columns {
            Columns::InMemory(_) | Columns::Written(_) => None,
            Columns::Stored(stored) => Some(&stored.group),
        }
    }

    /// Where the row group stores the values of an attribute key; `None` for a batch of the head.
    pub fn key_location(&self, key: &str) -> Option<KeyLocation> {
        let Columns::Stored(stored) = &self.columns else { return None };
        for known in &stored.key_locations {
            let (cached_key, index) = known.get_or_init(|| (key.into(), stored.group.key_location(key)));
            if **cached_key == *key {
                return Some(*index);
            }
        }
        Some(stored.group.key_location(key))
    }

    /// The collector that took its records in. Sequences are unique within one collector only.
    pub fn collector(&self) -> CollectorId {
        self.collector
    }

    /// A number that is unique among all batches ever built or opened; `None` for a row group that is being written.
    pub fn opened_number(&self) -> Option<u64> {
        match &self.columns {
            Columns::InMemory(memory) => Some(memory.number),
            Columns::Written(_) => None,
            Columns::Stored(stored) => Some(stored.number),
        }
    }

    /// For each record the number of its message's shape in the part, null for none; `None` for a batch of the head.
    pub fn shapes(&self) -> Option<&UInt32Array> {
        match &self.columns {
            Columns::InMemory(_) => None,
            Columns::Written(written) => written.shapes.as_ref(),
            Columns::Stored(stored) => Some(stored.shapes.get_or_init(|| match stored.group.shapes() {
                Ok(shapes) => shapes,
                Err(error) => {
                    stored.note(error);
                    UInt32Array::new_null(self.records)
                }
            })),
        }
    }

    /// Why columns of this batch could not be read. Any result computed from the batch is then invalid.
    #[inline]
    pub fn damage(&self) -> Option<&PartError> {
        match &self.columns {
            Columns::InMemory(_) | Columns::Written(_) => None,
            Columns::Stored(stored) => stored.damage.get(),
        }
    }

    /// Times in nanoseconds; ascending when the batch is sorted.
    pub fn times(&self) -> &[i64] {
        downcast::<Int64Array>(self.column(0)).values()
    }

    /// Sequences; ascending where times are equal, when the batch is sorted.
    pub fn sequences(&self) -> &[u64] {
        downcast::<UInt64Array>(self.column(1)).values()
    }

    /// For each record the index of its stream.
    pub fn stream_indexes(&self) -> &[u32] {
        downcast::<UInt32Array>(self.column(2)).values()
    }

    /// The distinct streams.
    pub fn streams(&self) -> &[Arc<Stream>] {
        &self.streams
    }

    /// Like [`Batch::streams`], for a caller that keeps them at their address.
    pub fn shared_streams(&self) -> Arc<[Arc<Stream>]> {
        self.streams.clone()
    }

    /// How many columns of its own the layout has.
    pub fn own_columns(&self) -> usize {
        self.attribute_layout.order - COMMON_COLUMNS
    }

    /// One of the layout's own columns.
    pub fn own_column(&self, index: usize) -> &dyn Array {
        self.column(COMMON_COLUMNS + index)
    }

    /// Like [`Batch::own_column`], for strings other than the message. They keep their dictionary where that saves a copy
    /// for each record.
    pub fn own_strings(&self, index: usize) -> Strings<'_> {
        if let Columns::Stored(stored) = &self.columns
            && let Some(coded) = stored.coded[index].get_or_init(|| stored.group.coded_strings(COMMON_COLUMNS + index))
        {
            return Strings::from_column(coded);
        }
        Strings::from_column(self.own_column(index))
    }

    /// The distinct strings of such a column of a row group, without reading which record has which. `None` if unknown.
    pub fn own_distinct(&self, index: usize) -> Option<StringArray> {
        self.group()?.distinct(COMMON_COLUMNS + index)
    }

    /// The messages of a few neighbouring records. In a row group, only the pages that hold them are unpacked, and
    /// the texts of other records may be missing.
    ///
    /// Panics when the layout has no messages.
    pub fn messages(&self, message: usize, rows: Range<usize>) -> Texts<'_> {
        let index = COMMON_COLUMNS + message;
        let page = rows.start / MESSAGE_PAGE_RECORDS;
        if let Some(lines) = self.shredded().filter(|lines| lines.has_any(rows.clone())) {
            if (rows.end - 1) / MESSAGE_PAGE_RECORDS == page {
                return Texts { texts: lines.page(page), first: page * MESSAGE_PAGE_RECORDS };
            }
        } else if let Columns::Stored(stored) = &self.columns
            && stored.columns[index].get().is_none()
            && let Some(pages) = &stored.text_pages
        {
            match pages.page_for(&rows) {
                Ok(Some((texts, first))) => return Texts { texts, first },
                Ok(None) => {}
                Err(error) => stored.note(error),
            }
        }
        Texts { texts: downcast(self.column(index)), first: 0 }
    }

    /// Like [`Batch::messages`], for callers that read only a few of the rows. On `None` the caller falls back to
    /// [`Batch::messages`], which always has them.
    pub fn passed_messages(&self, message: usize, rows: Range<usize>) -> Option<PassedPage> {
        let Columns::Stored(stored) = &self.columns else { return None };
        let is_read = stored.columns[COMMON_COLUMNS + message].get().is_some();
        if self.shredded().is_some_and(|lines| lines.has_any(rows.clone())) {
            return None;
        }
        if is_read {
            return None;
        }
        // The fallback read reports the error.
        stored.text_pages.as_ref()?.passed_page(&rows).ok().flatten()
    }

    /// True when some or all messages are in memory. Those of a part are loaded on first use.
    pub fn has_read_messages(&self, message: usize) -> bool {
        match &self.columns {
            Columns::InMemory(_) | Columns::Written(_) => true,
            Columns::Stored(stored) => {
                let column = stored.columns.get(COMMON_COLUMNS + message);
                column.is_some_and(|column| column.get().is_some())
                    || stored.text_pages.as_ref().is_some_and(TextPages::has_texts)
                    || stored.shreds.as_ref().is_some_and(Shreds::has_rendered)
            }
        }
    }

    /// The position of a record in the order of results.
    pub fn position(&self, row: usize) -> RecordPosition {
        self.positions()(row)
    }

    /// Like [`Batch::position`], for many rows: the columns are looked up once.
    pub fn positions(&self) -> impl Fn(usize) -> RecordPosition + '_ {
        let times = self.times();
        let sequences = self.sequences();
        let collector = self.collector;
        move |row| RecordPosition { time: Timestamp(times[row]), sequence: sequences[row], collector }
    }

    /// The times the batch holds.
    pub fn time_range(&self) -> TimeRange {
        self.times
    }

    /// Covers its records from their starts to their ends.
    pub fn extent(&self) -> TimeRange {
        self.overhang.extend(self.times)
    }

    /// The lowest sequence, and one past the highest.
    pub fn sequence_range(&self) -> Range<u64> {
        self.sequences.clone()
    }

    /// Bytes of memory held, including the streams that are charged to this batch.
    pub fn memory_bytes(&self) -> u64 {
        let (columns, count) = match &self.columns {
            Columns::InMemory(memory) => (memory.bytes, memory.columns.len()),
            Columns::Written(written) => {
                (written.columns.iter().map(|column| column.get_array_memory_size()).sum(), written.columns.len())
            }
            Columns::Stored(stored) => {
                let coded = stored.coded.iter().filter_map(OnceLock::get).flatten();
                let by_key = stored.key_entries.iter().filter_map(|entries| entries.get()?.column.as_ref());
                let loaded = stored.columns.iter().filter_map(OnceLock::get).chain(coded).chain(by_key);
                let pages = stored.text_pages.as_ref().map_or(0, TextPages::memory_bytes)
                    + stored.shreds.as_ref().map_or(0, Shreds::memory_bytes);
                let columns: usize = loaded.map(|column| column.get_array_memory_size()).sum();
                let distinct = stored.distinct.iter().filter_map(|distinct| distinct.get()?.as_ref());
                let distinct: usize = distinct.map(Array::get_array_memory_size).sum();
                (pages + columns + distinct, stored.columns.len())
            }
        };
        let keys: usize = self.typed_keys.iter().map(|typed| typed.key.len() * 2).sum();
        let streams = self.streams.len() * size_of::<Arc<Stream>>();
        let overhead = count as u64 * COLUMN_OVERHEAD_BYTES;
        BATCH_OVERHEAD_BYTES + columns as u64 + keys as u64 + streams as u64 + overhead + self.stream_bytes
    }

    /// Bytes of values of variable length, as if no column had a dictionary.
    pub(crate) fn text_bytes(&self) -> u64 {
        self.text_bytes
    }

    pub(crate) fn stream_bytes(&self) -> u64 {
        self.stream_bytes
    }

    pub(crate) fn column(&self, index: usize) -> &dyn Array {
        match &self.columns {
            Columns::InMemory(memory) => &memory.columns[index],
            Columns::Written(written) => &written.columns[index],
            Columns::Stored(stored) => stored.columns[index].get_or_init(|| match stored.load(index, self) {
                Ok(column) => column,
                Err(error) => {
                    stored.note(error);
                    stored.group.blank(index)
                }
            }),
        }
    }

    /// The distinct strings of a typed column, without reading which record has which. `None` when the column has no
    /// dictionary, or that is unknown.
    pub(crate) fn distinct_strings(&self, number: usize) -> Option<&StringArray> {
        let index = self.attribute_layout.first_typed + number;
        if let Columns::Stored(stored) = &self.columns
            && stored.columns[index].get().is_none()
        {
            return stored.distinct[number].get_or_init(|| stored.group.distinct(index)).as_ref();
        }
        match Strings::from_column(self.column(index)) {
            Strings::Distinct { values, .. } => Some(values),
            Strings::Each(_) => None,
        }
    }

    /// True when a column is in memory.
    pub(crate) fn has_read(&self, index: usize) -> bool {
        let Columns::Stored(stored) = &self.columns else { return true };
        stored.columns[index].get().is_some()
    }

    /// A shared reference to a column.
    pub(crate) fn column_ref(&self, index: usize) -> ArrayRef {
        match &self.columns {
            Columns::InMemory(memory) => memory.columns[index].clone(),
            Columns::Written(written) => written.columns[index].clone(),
            Columns::Stored(stored) => {
                self.column(index);
                stored.columns[index].get().expect("the line above read it").clone()
            }
        }
    }

    pub(crate) fn typed_keys(&self) -> &[TypedKey] {
        &self.typed_keys
    }

    pub(crate) fn attribute_layout(&self) -> AttributeLayout {
        self.attribute_layout
    }
}

fn sequence_range(sequences: &[u64]) -> Range<u64> {
    let first = sequences.iter().min().copied().expect("a batch has a record");
    let last = sequences.iter().max().copied().expect("a batch has a record");
    first..last.saturating_add(1)
}

/// The range of sorted times.
fn time_range(times: &[i64]) -> TimeRange {
    let first = times.first();
    let last = times.last();
    let (first, last) = first.zip(last).expect("a batch has a record");
    TimeRange { start: Timestamp(*first), end: Timestamp(last.saturating_add(1)) }
}

fn is_sorted(times: &[i64], sequences: &[u64]) -> bool {
    times.iter().zip(sequences).is_sorted()
}

/// A field's name holds the type too, since one key may have several columns.
pub(crate) fn typed_field(typed: &TypedKey) -> Field {
    let (name, data_type) = match typed.kind {
        ValueKind::Bool => ("bool", DataType::Boolean),
        ValueKind::Int => ("int", DataType::Int64),
        ValueKind::Double => ("double", DataType::Float64),
        ValueKind::Str | ValueKind::Empty | ValueKind::Bytes | ValueKind::Array | ValueKind::Map => {
            ("str", DataType::Utf8)
        }
    };
    Field::new(format!("{name}:{}", typed.key), data_type, true)
}

/// Bytes of a column that a sum over many batches could carry past 31 bits.
fn variable_bytes(column: &ArrayRef) -> u64 {
    match column.data_type() {
        DataType::Utf8 | DataType::Binary | DataType::List(_) => column.get_buffer_memory_size() as u64,
        _ => 0,
    }
}

#[cfg(test)]
mod tests;
