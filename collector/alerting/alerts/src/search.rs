//! Runs the searches of rules with the executor. It implements [`rules::Records`].
//!
//! Always true: a response that is cut short is an error, and is never passed on. Data of another collector that has
//! not arrived is no error: alerts must go on while a machine is down.

use basics::{MemoryBudget, TenantId, Timestamp, error_chain};
use executor::{ArrivalCursor, Cell, CutShort, PipelineRequest, PipelineRows, QueryGuard, RangeRequest, RuleRequest};
use executor::{Sequences, SlidingRequest, Windows};
use logql::RangeResults;
use model::{Amount, AmountKind, Environment, Filter, Signal, Value};
use promql::{Engine, Settings, Steps};
use record_store::{RecordStore, Snapshot};
use rules::{Arrivals, LogMetric, LogSeries, Records, RuleError, SearchRequest, Table, TableCell};
use rules::{SEARCH_GROUPS_MAX, SEARCH_LABEL_BYTES_MAX, SEARCH_ROWS_MAX};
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
    /// Limits a preview to one environment. Live rules see all.
    pub environment: Option<&'a Environment>,
    /// Makes the guard of each search.
    pub guard: &'a (dyn Fn() -> QueryGuard + Sync),
}

impl StoredRecords<'_> {
    /// Lends stores without records, with which the query engine only checks a search.
    pub fn with_empty<T>(work: impl FnOnce(&StoredRecords<'_>) -> T) -> T {
        let logs = RecordStore::new(Signal::Logs);
        let spans = RecordStore::new(Signal::Spans);
        let clock = Arc::new(service::SystemClock::new());
        let guard = || QueryGuard::new(clock.clone(), Duration::MAX, Arc::default(), MemoryBudget::new(u64::MAX / 2));
        work(&StoredRecords { logs: &logs, spans: &spans, tenant: None, environment: None, guard: &guard })
    }

    fn snapshot(&self, signal: Signal) -> Snapshot {
        let store = match signal {
            Signal::Logs => self.logs,
            Signal::Spans => self.spans,
        };
        store.snapshot_for(self.tenant).in_environment(self.environment)
    }
}

impl Records for StoredRecords<'_> {
    fn newest_sequences(&self, signal: Signal) -> Option<Sequences> {
        ArrivalCursor::at_end(&self.snapshot(signal), None).map(|cursor| cursor.after)
    }

    fn search(&self, request: &SearchRequest) -> Result<Table, RuleError> {
        let guard = (self.guard)();
        let snapshot = self.snapshot(request.signal);
        let _regexes = guard.reserve(request.regex_bytes as u64).map_err(|_| incomplete(CutShort::Memory))?;
        let request = RuleRequest {
            pipeline: to_pipeline_request(request),
            arrivals: to_executor_arrivals(&request.arrivals),
            expected_groups: request.expected_groups.clone(),
            groups_max: if request.group_retention.is_zero() { 0 } else { SEARCH_GROUPS_MAX },
        };
        let result = executor::rule_pipeline(&snapshot, &request, &guard)
            .map_err(|error| RuleError::Store(error_chain(&error)))?;
        let response = result.pipeline;
        if let Some(reason) = response.cut_short {
            return Err(incomplete(reason));
        }
        // `context` reads only around the newest matches.
        let table = table_from_rows(&response.rows);
        if response.has_more && table.rows.len() <= SEARCH_ROWS_MAX {
            return Err(RuleError::Limit("the search has too many matches for `context`; remove that pipe".to_owned()));
        }
        Ok(Table {
            groups: result.groups,
            is_approximate: response.is_approximate,
            is_sampled: result.is_sampled,
            ..table
        })
    }

    fn slide(
        &self,
        first: &SearchRequest,
        step: Duration,
        count: u32,
        each: &mut dyn FnMut(&Table) -> bool,
    ) -> Result<(), RuleError> {
        let guard = (self.guard)();
        let arrivals = to_executor_arrivals(&first.arrivals);
        let group_retention = first.group_retention;
        let request = SlidingRequest { first: to_pipeline_request(first), step, count, arrivals, group_retention };
        let _regexes = guard.reserve(first.regex_bytes as u64).map_err(|_| incomplete(CutShort::Memory))?;
        let ended =
            executor::sliding(&self.snapshot(first.signal), &request, &guard, &mut |rows| each(&table_from_rows(rows)));
        ended.map_err(|error| RuleError::Store(error_chain(&error)))?.map(incomplete).map_or(Ok(()), Err)
    }

    fn log_metric(&self, metric: &LogMetric, steps: Steps) -> Result<LogSeries, RuleError> {
        let guard = (self.guard)();
        let snapshot = self.snapshot(Signal::Logs);
        let _regexes = guard.reserve(metric.regex_bytes as u64).map_err(|_| incomplete(CutShort::Memory))?;
        let Steps { first_ms, last_ms, step_ms } = steps;
        let windows = Windows {
            first_end: Timestamp::from_millis(first_ms),
            step: Duration::from_millis(step_ms.unsigned_abs()),
            count: u32::try_from((last_ms - first_ms) / step_ms + 1).unwrap_or(u32::MAX),
            length: Duration::ZERO,
        };
        let mut counts = Vec::new();
        let mut is_sampled = false;
        for range in &metric.query.ranges {
            let request = RangeRequest::new(range, windows);
            let counted = if is_range_sampled(&snapshot, request, &guard) {
                is_sampled = true;
                executor::count_weighted_range(&snapshot, request, &guard)
            } else {
                executor::count_range(&snapshot, request, &guard)
            };
            let counted = counted.map_err(|error| RuleError::Store(error_chain(&error)))?;
            if let Some(reason) = counted.cut_short {
                return Err(incomplete(reason));
            }
            counts.push(counted);
        }
        let source = RangeResults { ranges: counts.iter().map(|count| &count.series[..]).collect(), first_ms, step_ms };
        let watch = guard.for_series();
        let settings = Settings { lookback_ms: 1, ..Settings::default() };
        let engine = Engine { source: &source, watch: &watch, workers: &watch, settings: &settings };
        let is_approximate = counts.iter().any(|count| count.is_approximate);
        match engine.range(&metric.promql, steps)?.value {
            promql::Value::Matrix(series) => Ok(LogSeries { series, is_approximate, is_sampled }),
            promql::Value::Scalar { .. } | promql::Value::Text { .. } | promql::Value::Vector(_) => {
                unreachable!("a range query gives a matrix")
            }
        }
    }
}

/// Whether some of the lines that a range aggregation is about were sampled.
fn is_range_sampled(snapshot: &Snapshot, request: RangeRequest<'_>, guard: &QueryGuard) -> bool {
    let range = request.windows.range();
    let keys = executor::label_keys(snapshot, request.logs.stored_labels(), range, guard);
    let filter = keys.map_or(Filter::All, |keys| request.logs.plan(&keys).filter);
    executor::is_sampled(snapshot, &filter, range, guard)
}

fn to_executor_arrivals(arrivals: &Arrivals) -> executor::Arrivals {
    match arrivals {
        Arrivals::All => executor::Arrivals::All,
        // The range of the request leaves out the punctual ones.
        Arrivals::Late { after, before } => executor::Arrivals::After(arrival_cursor(after, *before)),
        Arrivals::Punctual { after, before } => {
            executor::Arrivals::WithoutLate(arrival_cursor(after, *before), *before)
        }
    }
}

/// Builds the cursor for records that arrived after these sequences.
fn arrival_cursor(after: &Sequences, since: Timestamp) -> ArrivalCursor {
    ArrivalCursor { after: after.clone(), since: Some(since) }
}

fn to_pipeline_request(request: &SearchRequest) -> PipelineRequest {
    let SearchRequest { filter, pipes, range, .. } = request.clone();
    PipelineRequest { filter, pipes, range, rows_max: SEARCH_ROWS_MAX + 1, now: range.end }
}

fn incomplete(reason: CutShort) -> RuleError {
    let advice = match reason {
        CutShort::Replaying => "the write-ahead log is still being replayed after a restart",
        CutShort::Damaged => "a part is damaged; see the collector's log",
        CutShort::Unreachable => "some data could not be fetched from remote storage",
        CutShort::Memory => "it exceeded the memory limit; group by fields with fewer values",
        CutShort::Deadline => "it timed out; narrow the search or shorten its window",
    };
    RuleError::Store(format!("the search result is incomplete ({}): {advice}", reason.name()))
}

fn table_from_rows(rows: &PipelineRows) -> Table {
    match rows {
        PipelineRows::Table { columns, rows } if !rows.is_empty() => {
            let rows = rows.iter().map(|row| row.iter().map(to_table_cell).collect()).collect();
            Table { columns: columns.clone(), rows, ..Table::default() }
        }
        PipelineRows::Table { .. } | PipelineRows::Records(_) => Table::default(),
    }
}

fn to_table_cell(cell: &Cell) -> TableCell {
    let (mut text, number) = match cell {
        Cell::Missing => (String::new(), None),
        Cell::Time(time @ Timestamp(nanos)) => (time.to_string(), Some(nanos_to_seconds(*nanos as f64))),
        Cell::Duration(nanos) => (Amount::from_nanos(*nanos).to_string(), Some(nanos_to_seconds(*nanos as f64))),
        Cell::Value(value) => {
            let mut text = String::new();
            value.plain_text(&mut text);
            let number = match value {
                Value::Int(number) => Some(*number as f64),
                Value::Double(number) => Some(*number),
                Value::Str(text) => Amount::parse(text).map(|Amount { kind, quantity }| match kind {
                    AmountKind::Duration => nanos_to_seconds(quantity),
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

/// Converts to seconds, the unit of times in rules.
fn nanos_to_seconds(nanos: f64) -> f64 {
    nanos / 1e9
}
