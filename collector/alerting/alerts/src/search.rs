//! Runs the searches of rules with the executor. It implements [`rules::Records`].
//!
//! Always true: a response that is cut short is an error, and is never passed on. Data of another collector that has
//! not arrived is no error: alerts must go on while a machine is down.

use basics::{MemoryBudget, TenantId, Timestamp, error_chain};
use executor::{ArrivalCursor, Cell, CutShort, PipelineRequest, PipelineRows, QueryGuard, Sequences, SlidingRequest};
use model::{Amount, AmountKind, Signal, Value};
use record_store::{RecordStore, Snapshot};
use rules::{Records, SEARCH_LABEL_BYTES_MAX, SEARCH_ROWS_MAX, SearchRequest, Table, TableCell};
use std::sync::Arc;
use std::time::Duration;

/// The log records and spans of one tenant.
pub struct StoredRecords<'a> {
    /// The store of log records.
    pub logs: &'a RecordStore,
    /// The store of spans.
    pub spans: &'a RecordStore,
    /// `None` for a tenant that never sent anything.
    pub tenant: Option<TenantId>,
    /// Makes the guard of each search.
    pub guard: &'a (dyn Fn() -> QueryGuard + Sync),
}

impl StoredRecords<'_> {
    /// Lends stores without records, with which the query engine only checks a search.
    pub fn with_empty<T>(work: impl FnOnce(&StoredRecords<'_>) -> T) -> T {
        let (logs, spans) = (RecordStore::new(Signal::Logs), RecordStore::new(Signal::Spans));
        let clock = Arc::new(service::SystemClock::new());
        let guard = || QueryGuard::new(clock.clone(), Duration::MAX, Arc::default(), MemoryBudget::new(u64::MAX / 2));
        work(&StoredRecords { logs: &logs, spans: &spans, tenant: None, guard: &guard })
    }

    /// See [`rules::Archive::slide`].
    pub fn slide(
        &self,
        first: &SearchRequest,
        step: Duration,
        count: u32,
        each: &mut dyn FnMut(&Table) -> bool,
    ) -> Result<(), String> {
        let (guard, request) = ((self.guard)(), SlidingRequest { first: pipeline_of(first), step, count });
        let _regexes = guard.reserve(first.regex_bytes as u64).map_err(|_| incomplete(CutShort::Memory))?;
        let ended =
            executor::sliding(&self.snapshot(first.signal), &request, &guard, &mut |rows| each(&table_of(rows)));
        ended.map_err(|error| error_chain(&error))?.map(incomplete).map_or(Ok(()), Err)
    }

    fn snapshot(&self, signal: Signal) -> Snapshot {
        let store = match signal {
            Signal::Logs => self.logs,
            Signal::Spans => self.spans,
        };
        store.snapshot_of(self.tenant)
    }
}

impl Records for StoredRecords<'_> {
    fn newest_sequences(&self, signal: Signal) -> Option<Sequences> {
        ArrivalCursor::at_end(&self.snapshot(signal), None).map(|cursor| cursor.after)
    }

    fn search(&self, request: &SearchRequest) -> Result<Table, String> {
        let (guard, snapshot) = ((self.guard)(), self.snapshot(request.signal));
        let _regexes = guard.reserve(request.regex_bytes as u64).map_err(|_| incomplete(CutShort::Memory))?;
        let late_after =
            request.late_after.clone().map(|after| ArrivalCursor { after, since: Some(request.range.start) });
        let response = executor::pipeline_with_late(&snapshot, &pipeline_of(request), late_after.as_ref(), &guard);
        let response = response.map_err(|error| error_chain(&error))?;
        if let Some(reason) = response.cut_short {
            return Err(incomplete(reason));
        }
        // `context` reads only around the newest matches.
        let table = table_of(&response.rows);
        if response.has_more && table.rows.len() <= SEARCH_ROWS_MAX {
            return Err("the search has too many matches for `context`; remove that pipe".to_owned());
        }
        Ok(table)
    }
}

fn pipeline_of(request: &SearchRequest) -> PipelineRequest {
    let SearchRequest { filter, pipes, range, .. } = request.clone();
    PipelineRequest { filter, pipes, range, rows_max: SEARCH_ROWS_MAX + 1, now: range.end }
}

fn incomplete(reason: CutShort) -> String {
    let advice = match reason {
        CutShort::Replaying => "the write-ahead log is still being replayed after a restart",
        CutShort::Damaged => "a part is damaged; see the collector's log",
        CutShort::Unreachable => "a part could not be fetched from the bucket",
        CutShort::Memory => "it exceeded the memory limit; group by fields with fewer values",
        CutShort::Deadline => "it timed out; narrow the search or shorten its window",
    };
    format!("the search result is incomplete ({}): {advice}", reason.name())
}

fn table_of(rows: &PipelineRows) -> Table {
    match rows {
        PipelineRows::Table { columns, rows } if !rows.is_empty() => {
            Table { columns: columns.clone(), rows: rows.iter().map(|row| row.iter().map(cell_of).collect()).collect() }
        }
        PipelineRows::Table { .. } | PipelineRows::Records(_) => Table::default(),
    }
}

fn cell_of(cell: &Cell) -> TableCell {
    let seconds = |nanos: f64| nanos / 1e9;
    let (mut text, number) = match cell {
        Cell::Missing => (String::new(), None),
        Cell::Time(time @ Timestamp(nanos)) => (time.to_string(), Some(seconds(*nanos as f64))),
        Cell::Duration(nanos) => (Amount::of_nanos(*nanos).to_string(), Some(seconds(*nanos as f64))),
        Cell::Value(value) => {
            let mut text = String::new();
            value.plain_text(&mut text);
            let number = match value {
                Value::Int(number) => Some(*number as f64),
                Value::Double(number) => Some(*number),
                Value::Str(text) => Amount::parse(text).map(|Amount { kind, quantity }| match kind {
                    AmountKind::Duration => seconds(quantity),
                    AmountKind::Size => quantity,
                }),
                Value::Empty | Value::Bool(_) | Value::Bytes(_) | Value::Array(_) | Value::Map(_) => None,
            };
            (text, number)
        }
    };
    if text.len() > SEARCH_LABEL_BYTES_MAX {
        text = text[..text.floor_char_boundary(SEARCH_LABEL_BYTES_MAX)].to_owned();
    }
    TableCell { text, number }
}
