//! The cursors of a search and of a live tail, as text that survives restarts and that any collector can continue from.

use crate::limits::CURSOR_COLLECTORS_MAX;
use crate::state::QueryState;
use basics::Timestamp;
use executor::ArrivalCursor;
use model::{CollectorId, RecordPosition};
use service::ApiError;

/// Reads the parameter `cursor`.
pub fn parameter(text: Option<&str>) -> Result<Option<RecordPosition>, ApiError> {
    text.map(|text| RecordPosition::parse(text).ok_or_else(invalid_cursor)).transpose()
}

/// Returns the error that explains where cursors come from.
fn invalid_cursor() -> ApiError {
    ApiError::parameter("cursor", "a cursor must be the `next` of an earlier response, or the `id` of a record")
}

/// Reads and writes places in the order of arrival: the `id` of a live tail's events, `newest_sequence` and `after`.
///
/// Alone, such a place is the sequence of a record. With one it is `COLLECTOR.SEQUENCE` for each collector and
/// `tMILLISECONDS` for the others, joined by `_`, and any collector can continue from it.
#[derive(Debug, Clone, Copy)]
pub struct CursorCodec {
    own: CollectorId,
    /// The present time, if there are several collectors.
    pub now: Option<Timestamp>,
}

impl CursorCodec {
    /// Creates the codec for the signal of `state`.
    pub fn from_state(state: &QueryState) -> CursorCodec {
        let is_shared = state.other_collectors.is_some();
        CursorCodec::new(state.store.collector(), is_shared.then(|| state.clock.now()))
    }

    /// Creates the codec of the collector `this_collector`. `now` is `None` for a collector that works alone.
    pub fn new(this_collector: CollectorId, now: Option<Timestamp>) -> CursorCodec {
        CursorCodec { own: this_collector, now }
    }

    /// `None` for the place before all records.
    pub fn write(self, cursor: &ArrivalCursor) -> Option<String> {
        if self.now.is_none() {
            return cursor.after.get(&self.own).filter(|sequence| **sequence > 0).map(u64::to_string);
        }
        let sequences = cursor.after.iter().map(|(collector, sequence)| format!("{collector}.{sequence}"));
        let since = cursor.since.map(|since| format!("t{}", since.as_millis()));
        Some(sequences.chain(since).collect::<Vec<_>>().join("_")).filter(|text| !text.is_empty())
    }

    /// Reads the parameter `name`. A plain sequence is one of this collector.
    pub fn read(self, name: &'static str, text: &str) -> Result<ArrivalCursor, ApiError> {
        if let Ok(sequence) = text.parse() {
            return Ok(ArrivalCursor { since: self.now, ..ArrivalCursor::after(self.own, sequence) });
        }
        let mut cursor = ArrivalCursor::default();
        let read = text.splitn(CURSOR_COLLECTORS_MAX, '_').try_for_each(|piece| {
            if let Some(millis) = piece.strip_prefix('t') {
                cursor.since = Some(Timestamp(millis.parse::<i64>().ok()?.checked_mul(1_000_000)?));
            } else {
                let (collector, sequence) = piece.split_once('.').filter(|(collector, _)| collector.len() == 8)?;
                cursor.after.insert(CollectorId(u32::from_str_radix(collector, 16).ok()?), sequence.parse().ok()?);
            }
            Some(())
        });
        read.map(|()| cursor).ok_or_else(|| {
            let message = format!(
                "{name} must be the sequence of a record, `newest_sequence` of a search, or the id of an event"
            );
            ApiError::parameter(name, message)
        })
    }
}
