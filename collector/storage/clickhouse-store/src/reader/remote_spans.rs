//! Finds the spans of other collectors that complete the calls of this one, for the metrics of the service graph.

use super::families::{has, key};
use super::{ClickHouseStore, View};
use crate::commits::CommittedRun;
use crate::condition::{all_of, any_of};
use crate::limits::{LOOKUP_BYTES_MAX, REMOTE_SPANS_MAX};
use crate::rows::{Row, decoded_spans};
use crate::schema::read_columns;
use crate::statement::{Parameters, Statement};
use basics::{TenantId, Timestamp};
use live_series::{SpanLookup, WantedSpans};
use model::{CollectorId, DecodedRecords, Signal, SpanKind, Telemetry, TimeRange};
use record_store::FetchWatch;
use record_store::traffic::{role, span_key};
use std::sync::atomic::Ordering;

impl ClickHouseStore {
    /// Passes the spans of a lookup that collectors other than `this_collector` have committed to `take`, in portions. It blocks, but sends no
    /// statement if they have no spans of that time. A failure is logged, and ends the lookup.
    pub fn find_remote_spans(
        &self,
        tenant: TenantId,
        this_collector: CollectorId,
        lookup: &SpanLookup,
        watch: &dyn FetchWatch,
        take: &mut dyn FnMut(&DecodedRecords),
    ) {
        let view = self.view(Telemetry::Spans, tenant);
        let runs = Vec::from_iter(view.runs.iter().copied().filter(|run: &CommittedRun| {
            run.collector != this_collector && lookup.starts.iter().any(|range| !range.intersect(run.times).is_empty())
        }));
        // An incomplete view means that the commits have not been read lately, so ClickHouse is probably unreachable.
        if runs.is_empty() || view.is_incomplete.load(Ordering::Relaxed) {
            return;
        }
        let fetched = view.fetch_portions(&statement(&view, &runs, lookup), LOOKUP_BYTES_MAX, watch, |input| {
            let rows = input.whole_rows(|row| Row::read(row, Signal::Spans));
            let times = rows.iter().map(|row| Timestamp(row.time));
            let Some((start, end)) = times.clone().min().zip(times.max()) else { return Ok(0) };
            let streams =
                view.find_streams(rows.iter().map(|row| row.stream).collect(), TimeRange { start, end }, watch)?;
            let spans = decoded_spans(&rows, &|id| streams.get(&id).cloned());
            take(&spans.ok_or_else(|| view.malformed("a span has an invalid value, or no stream"))?);
            Ok(rows.len())
        });
        basics::ignore_error(fetched, "a failure is logged, and the calls stay unpaired");
    }
}

fn statement(view: &View, runs: &[CommittedRun], lookup: &SpanLookup) -> Statement {
    let mut parameters = Parameters::default();
    let committed = view.committed_by(runs, &mut parameters);
    let is_within = any_of(lookup.starts.iter().map(|range| {
        format!("(time >= {} AND time < {})", parameters.time(range.start.0), parameters.time(range.end.0))
    }));
    // These keys must equal those that `key` computes in SQL, where 64-bit arithmetic wraps too.
    let wanted = parameters.long_list(lookup.keys.iter().map(|(trace, span)| span_key(*trace, *span)));
    let own_key = key("span_id");
    let (is_candidate, keys) = match lookup.wanted {
        WantedSpans::Children => {
            (has(role::CHILD | role::LINKED), format!("arrayPushBack(links, {})", key("parent_span_id")))
        }
        WantedSpans::Requests => {
            let is_request = any_of([SpanKind::Server, SpanKind::Consumer].map(kind_condition));
            (format!("{is_request} AND NOT ({})", has(role::PROXY)), format!("[{own_key}]"))
        }
        WantedSpans::Producers => (kind_condition(SpanKind::Producer), format!("[{own_key}]")),
    };
    let is_wanted = format!("arrayExists(one -> one IN {wanted}, {keys})");
    let sql = format!(
        "SELECT {} FROM {} WHERE {} LIMIT {REMOTE_SPANS_MAX}",
        Vec::from_iter(read_columns(Signal::Spans).map(|(name, ..)| name)).join(", "),
        view.client().table(Signal::Spans.name()),
        all_of(committed.into_iter().chain([is_within, is_candidate, is_wanted])),
    );
    Statement { sql, parameters }
}

/// Builds the SQL condition for spans of one kind.
fn kind_condition(kind: SpanKind) -> String {
    format!("kind = {}", kind.number())
}
