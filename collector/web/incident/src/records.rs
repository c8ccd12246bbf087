//! Writes the log records and spans of an incident as OTLP requests.

use crate::archive::Member;
use crate::limits::{INCIDENT_EDGE, INCIDENT_EDGE_TRACES_MAX, INCIDENT_REQUEST_BYTES};
use crate::masking::Masker;
use crate::output::{Output, too_large};
use crate::read;
use api_core::otlp_json;
use api_core::query::QueryContext;
use basics::{ErrorClass, Timestamp};
use executor::{ExportEnd, ExportRequest, ExportRow};
use model::{Filter, Record, Signal, Stream, TimeRange};
use service::ApiError;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::ControlFlow;
use std::sync::Arc;

/// Returns the number of records.
pub(crate) fn write(
    ctx: &QueryContext<'_>,
    signal: Signal,
    range: TimeRange,
    out: &mut Output<'_>,
) -> Result<u64, ApiError> {
    let mut request = Request::default();
    let mut count = 0;
    each_of_incident(ctx, signal, range, &mut |record| {
        // Records of one time stay in one request if they can, which keeps their order.
        let is_same_time = request.last_time == Some(record.position.time);
        if request.bytes >= INCIDENT_REQUEST_BYTES * (1 + usize::from(is_same_time)) {
            std::mem::take(&mut request).write(signal, out)?;
        }
        request.push(&record, &out.masker);
        count += 1;
        Ok(())
    })?;
    request.write(signal, out).map(|()| count)
}

type Take<'a> = &'a mut dyn FnMut(Record) -> Result<(), ApiError>;

/// Passes on the records of the range, and then the spans just outside it that belong to its traces.
fn each_of_incident(ctx: &QueryContext<'_>, signal: Signal, range: TimeRange, take: Take<'_>) -> Result<(), ApiError> {
    let TimeRange { start, end } = range;
    let middle = TimeRange { start: start.saturating_add(INCIDENT_EDGE), end: end.saturating_sub(INCIDENT_EDGE) };
    let mut at_edges = HashSet::new();
    each(ctx, signal, range, &mut |record| {
        if signal == Signal::Spans
            && !middle.contains(record.position.time)
            && at_edges.len() < INCIDENT_EDGE_TRACES_MAX
        {
            at_edges.extend(record.trace_id);
        }
        take(record)
    })?;
    let after = TimeRange { start: end, end: end.saturating_add(INCIDENT_EDGE) };
    let before = TimeRange { start: start.saturating_sub(INCIDENT_EDGE), end: start };
    if !at_edges.is_empty() {
        for edge in [after, before] {
            each(ctx, signal, edge, &mut |record| {
                if record.trace_id.is_some_and(|id| at_edges.contains(&id)) { take(record) } else { Ok(()) }
            })?;
        }
    }
    Ok(())
}

fn each(ctx: &QueryContext<'_>, signal: Signal, range: TimeRange, take: Take<'_>) -> Result<(), ApiError> {
    let snapshot =
        ctx.state.about(signal).store.snapshot_for(ctx.tenant).in_environment(ctx.state.environment.as_ref());
    let request = ExportRequest { filter: Filter::All, range, before: None, columns: None };
    let mut outcome = Ok(());
    let response = executor::export(&snapshot, &request, ctx.guard, &mut |row| {
        if let ExportRow::Record(record) = row {
            outcome = take(record);
        }
        if outcome.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(ExportEnd::Refused) }
    })?;
    outcome?;
    response.cut_short.map_or(Ok(()), |reason| Err(too_large(reason.name())))
}

/// The records of one request in OTLP's JSON, newest first.
#[derive(Default)]
struct Request {
    /// The JSON of each stream, by its address. Holding the stream keeps the address from being reused.
    streams: HashMap<*const Stream, (Arc<Stream>, Arc<str>)>,
    records: BTreeMap<Arc<str>, Vec<String>>,
    bytes: usize,
    last_time: Option<Timestamp>,
}

impl Request {
    fn push(&mut self, record: &Record, masker: &Masker) {
        let (_, stream) = self.streams.entry(Arc::as_ptr(&record.stream)).or_insert_with(|| {
            let text = otlp_json::stream_opening(record);
            self.bytes += text.len();
            (record.stream.clone(), text.into())
        });
        let mut stored = otlp_json::stored_record(record);
        masker.spell_numbers(&mut stored);
        let text = stored.to_string();
        self.bytes += text.len();
        self.last_time = Some(record.position.time);
        self.records.entry(stream.clone()).or_default().push(text);
    }

    fn write(self, signal: Signal, out: &mut Output<'_>) -> Result<(), ApiError> {
        if self.records.is_empty() {
            return Ok(());
        }
        let (member, key) = match signal {
            Signal::Logs => (Member::Logs, "resourceLogs"),
            Signal::Spans => (Member::Spans, "resourceSpans"),
        };
        let streams = self.records.into_iter().map(|(stream, mut records)| {
            records.reverse();
            format!("{stream}{}]}}]}}", records.join(","))
        });
        let json = format!("{{\"{key}\":[{}]}}", streams.collect::<Vec<_>>().join(","));
        let mut request = Vec::new();
        codecs::otlp_json::to_protobuf(json.as_bytes(), &read::limits(member), &mut request)
            .map_err(|error| ApiError::new(ErrorClass::Internal, format!("the incident cannot be saved: {error}")))?;
        out.add_request(member, &request)
    }
}
