//! The columns of a batch for queries: a column that cannot be read is an error.
//!
//! A row group reads each column on first use. If that fails, [`RecordColumns`] yields blanks and the batch keeps the error, which
//! suits code that reads many values and checks once. The types here make that check, so a caller never sees the blanks.
//!
//! Always true: once a column of a batch has failed, every later read of that batch fails too.
//!
//! Start at [`CheckedColumns::read`].

use super::{AddedColumn, RecordColumns, SpanView};
use arrow_array::StringArray;
use engine::StoredGroup;
use model::{AddedAttribute, CollectorId, Record, Signal, Stream};
use std::borrow::Cow;
use std::sync::Arc;

/// A column of a row group is damaged, or could not be fetched. [`engine::Batch::damage`] has the cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("cannot read a column of a part")]
pub struct UnreadableColumn;

/// The columns of one batch. Look a column up once, outside the loop over its rows.
#[derive(Debug, Clone, Copy)]
pub struct CheckedColumns<'a>(pub(super) RecordColumns<'a>);

/// The columns that only spans have.
#[derive(Debug, Clone, Copy)]
pub struct CheckedSpans<'a>(SpanView<'a>);

/// The messages of a batch, with all the columns that they come from in memory.
#[derive(Debug, Clone, Copy)]
pub struct MessageColumn<'a>(RecordColumns<'a>);

impl<'a> CheckedColumns<'a> {
    /// Returns the result of `read`, unless a column was unreadable. `read` may see blanks, so it must not change the caller's
    /// results, and what it returns must not read further columns.
    #[inline]
    pub fn read<T>(&self, read: impl FnOnce(RecordColumns<'a>) -> T) -> Result<T, UnreadableColumn> {
        let value = read(self.0);
        self.0.check()?;
        Ok(value)
    }

    /// What its records are.
    #[inline]
    pub fn signal(&self) -> Signal {
        self.0.signal
    }

    /// The collector that took its records in.
    #[inline]
    pub fn collector(&self) -> CollectorId {
        self.0.batch.collector()
    }

    /// True when the records are in the order of their positions.
    #[inline]
    pub fn is_sorted(&self) -> bool {
        self.0.batch.is_sorted()
    }

    /// The row group; `None` for a batch in memory.
    #[inline]
    pub fn group(&self) -> Option<&'a StoredGroup> {
        self.0.batch.group()
    }

    /// The distinct streams.
    #[inline]
    pub fn streams(&self) -> &'a [Arc<Stream>] {
        self.0.batch.streams()
    }

    /// What only spans have; `None` for logs.
    #[inline]
    pub fn spans(&self) -> Option<CheckedSpans<'a>> {
        self.0.spans().map(CheckedSpans)
    }

    /// Times in nanoseconds.
    #[inline]
    pub fn times(&self) -> Result<&'a [i64], UnreadableColumn> {
        self.read(|columns| columns.batch.times())
    }

    /// Sequences, which are unique within one collector.
    #[inline]
    pub fn sequences(&self) -> Result<&'a [u64], UnreadableColumn> {
        self.read(|columns| columns.batch.sequences())
    }

    /// For each record, its index in [`CheckedColumns::streams`].
    #[inline]
    pub fn stream_indexes(&self) -> Result<&'a [u32], UnreadableColumn> {
        self.read(|columns| columns.batch.stream_indexes())
    }

    /// Severity numbers; see [`RecordColumns::severity`].
    #[inline]
    pub fn severity(&self) -> Result<&'a [u8], UnreadableColumn> {
        self.read(|columns| columns.severity())
    }

    /// The bodies of log records, or the names of spans.
    #[inline]
    pub fn body(&self) -> Result<&'a StringArray, UnreadableColumn> {
        self.read(|columns| columns.body())
    }

    /// Trace ids; all zero for none.
    #[inline]
    pub fn trace_ids(&self) -> Result<&'a [[u8; 16]], UnreadableColumn> {
        self.read(|columns| columns.trace_ids().value_data().as_chunks().0)
    }

    /// Span ids; all zero for none.
    #[inline]
    pub fn span_ids(&self) -> Result<&'a [[u8; 8]], UnreadableColumn> {
        self.read(|columns| columns.span_ids().value_data().as_chunks().0)
    }

    /// A whole record.
    #[inline]
    pub fn record(&self, row: usize) -> Result<Record, UnreadableColumn> {
        self.read(|columns| columns.record(row))
    }

    /// The messages; see [`RecordColumns::message`].
    pub fn messages(&self) -> Result<MessageColumn<'a>, UnreadableColumn> {
        self.read(|columns| columns.load_messages())?;
        Ok(MessageColumn(self.0))
    }
}

impl<'a> CheckedSpans<'a> {
    /// From start to end, in nanoseconds.
    #[inline]
    pub fn durations(&self) -> Result<&'a [i64], UnreadableColumn> {
        self.read(|spans| spans.durations())
    }

    /// Numbers of [`model::SpanKind`].
    #[inline]
    pub fn kinds(&self) -> Result<&'a [u8], UnreadableColumn> {
        self.read(|spans| spans.kinds())
    }

    /// Numbers of [`model::SpanStatus`].
    #[inline]
    pub fn statuses(&self) -> Result<&'a [u8], UnreadableColumn> {
        self.read(|spans| spans.statuses())
    }

    /// The bits of the [`model::AddedAttributes`] of each span.
    #[inline]
    pub fn added_sets(&self) -> Result<&'a [u8], UnreadableColumn> {
        self.read(|spans| spans.added_sets())
    }

    /// Span ids of the parents; all zero for none.
    #[inline]
    pub fn parent_span_ids(&self) -> Result<&'a [[u8; 8]], UnreadableColumn> {
        self.read(|spans| spans.parent_span_ids().value_data().as_chunks().0)
    }

    /// The values of one of the fields that are kept as attributes.
    #[inline]
    pub fn added(&self, attribute: AddedAttribute) -> Result<AddedColumn<'a>, UnreadableColumn> {
        self.read(|spans| spans.added(attribute))
    }

    #[inline]
    fn read<T>(&self, read: impl FnOnce(SpanView<'a>) -> T) -> Result<T, UnreadableColumn> {
        let columns = RecordColumns { batch: self.0.batch, signal: Signal::Spans };
        columns.checked().read(|_| read(self.0))
    }
}

impl<'a> MessageColumn<'a> {
    /// The message of a record. It parses a structured body, so call it once for a record.
    #[inline]
    pub fn value(&self, row: usize) -> Cow<'a, str> {
        self.0.message(row)
    }

    /// The bytes that [`MessageColumn::value`] reads for a record.
    #[inline]
    pub fn work(&self, row: usize) -> usize {
        self.0.message_work(row)
    }
}
