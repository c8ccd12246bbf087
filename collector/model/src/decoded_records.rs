//! Log records or spans as they come from the wire: plain columns, one entry per record in each.

use crate::stream::Stream;
use crate::text_column::TextColumn;
use crate::value::ValueKind;

/// Decoded records in columns. All columns that their signal has hold one entry per record, in the order sent; the others are
/// empty.
///
/// The decoder leaves out rejected records; it resolves nothing else: times are as sent, 0 = not given.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct DecodedRecords {
    /// The distinct streams, in order of appearance.
    pub streams: Vec<Stream>,
    /// Index into `streams`.
    pub stream: Vec<u32>,
    /// `time_unix_nano` as sent, or the start of a span; 0 = not given.
    pub time_unix_nano: Vec<u64>,
    /// `observed_time_unix_nano` as sent; 0 = not given. Logs only.
    pub observed_time_unix_nano: Vec<u64>,
    /// Severity number, 0 to 24; a number beyond is kept as 0 and its text stays. Logs only.
    pub severity: Vec<u8>,
    /// Severity text as sent. Logs only.
    pub severity_text: TextColumn,
    /// The body: plain text of a string, else the value's text form; empty for no body. For a span, its name.
    pub body: TextColumn,
    /// The type of the body. Logs only.
    pub body_kind: Vec<ValueKind>,
    /// Trace id; all zero = none.
    pub trace_id: Vec<[u8; 16]>,
    /// Span id; all zero = none.
    pub span_id: Vec<[u8; 8]>,
    /// `flags` as sent.
    pub flags: Vec<u32>,
    /// `event_name` as sent. Logs only.
    pub event_name: TextColumn,
    /// `dropped_attributes_count` as sent.
    pub dropped_attributes: Vec<u32>,
    /// The records' own attributes.
    pub attributes: AttributeRows,
    /// What only spans have.
    pub spans: SpanColumns,
}

/// What only spans have, in columns.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SpanColumns {
    /// From start to end in nanoseconds; negative when the end was before the start, 0 when one of them was not given.
    pub duration: Vec<i64>,
    /// Parent's span id; all zero = none.
    pub parent_span_id: Vec<[u8; 8]>,
    /// Number of a [`SpanKind`](crate::SpanKind).
    pub kind: Vec<u8>,
    /// Number of a [`SpanStatus`](crate::SpanStatus).
    pub status: Vec<u8>,
    /// The byte of [`AddedAttributes`](crate::AddedAttributes).
    pub added: Vec<u8>,
}

/// Attributes of many records: `ends[r]` is where record `r`'s entries end in the other columns.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct AttributeRows {
    /// The distinct keys, in order of appearance.
    pub keys: Vec<Box<str>>,
    /// One per record: the index after its last entry.
    pub ends: Vec<u32>,
    /// One per entry: index into `keys`.
    pub key: Vec<u32>,
    /// One per entry: kind of the value.
    pub kind: Vec<ValueKind>,
    /// One per entry: the bits of an integer or double, 0 or 1 for a bool, else 0.
    pub bits: Vec<u64>,
    /// One per entry: the plain text of a string, the text form of bytes, arrays and maps, else empty.
    pub text: TextColumn,
}

impl DecodedRecords {
    /// Number of records.
    pub fn len(&self) -> usize {
        self.stream.len()
    }

    /// True without any record.
    pub fn is_empty(&self) -> bool {
        self.stream.is_empty()
    }
}

impl AttributeRows {
    /// The entries of a record, as a range of indexes into the entry columns.
    #[inline]
    pub fn entries(&self, record: usize) -> std::ops::Range<usize> {
        let start = if record == 0 { 0 } else { self.ends[record - 1] as usize };
        start..self.ends[record] as usize
    }
}
