//! `GET /api/v1/logs/compare` and `/api/v1/spans/compare`: what sets a selection apart from the other matches of a query.
//! `GET /api/v1/spans/durations`: spans by time and duration, to select from.

use crate::limits::{
    DIFFERENCES_DEFAULT, DIFFERENCES_MAX, DURATION_BUCKETS_DEFAULT, DURATION_BUCKETS_MAX, SLOW_OPERATIONS_MAX,
};
use crate::records::histogram::{parse_interval, round_interval};
use crate::records::paths::{log_examples, signal_path};
use api_core::params::{FilterParams, flag, number};
use api_core::query::{QUERY_ERRORS, QueryContext, Selection, add_query};
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_core::time_param;
use api_types::compare::{
    Compared, DurationBucket, FieldCondition, FieldTotals, SelectedOperation, SelectedSpan, SideCounts, SideDurations,
    SlowSpans, SpanDurations, StepComparison, TraceComparison, TraceTotals,
};
use basics::Timestamp;
use gate::{
    CompareRequest, CompareResult, ComparedTraces, DurationsRequest, DurationsResult, Explanation, RecordSet, Relation,
    Sides, SlowOperation, duration_bound, operation_filter,
};
use model::{Amount, Comparison, Field, Filter, Literal, Present, RecordField, Signal};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::json::Time;
use service::openapi::{Example, Operation};
use std::borrow::Cow;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CompareParams {
    #[serde(flatten)]
    filter: FilterParams,
    /// The query that selects among the matches of `q`.
    selected: Option<String>,
    /// Selects only records that start at or after this time.
    selected_start: Option<String>,
    /// Selects only records that start before this time.
    selected_end: Option<String>,
    /// For spans: selects the slow spans of the operation in which they cost most time, and compares them with the
    /// other spans of that operation. Cannot be combined with another selection.
    #[schemars(with = "Option<bool>")]
    slowest: Option<String>,
    /// Maximum length of each list of fields in the response.
    #[schemars(with = "Option<usize>", range(min = 1, max = DIFFERENCES_MAX), extend("default" = DIFFERENCES_DEFAULT))]
    limit: Option<String>,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DurationsParams {
    #[serde(flatten)]
    filter: FilterParams,
    /// The width of a bucket, such as `30s`. Buckets begin at multiples of it since 1970.
    interval: Option<String>,
}

const EXAMPLE: Example = Example::new(
    "too-few",
    "/api/v1/logs/compare?selected=timeout&since=2h&limit=1",
    include_str!("../examples/compare.json"),
);

pub(crate) fn declare(routes: &mut Routes, signal: Signal) {
    let operation = Operation::get(&signal_path(signal, "compare"), "What a selection has in common")
        .named("search", &format!("compare_{}", signal.name()))
        .description(
            "Compares a selection with the other matches of `q`. Select by `selected`, by `selected_start` and `selected_end`, \
             by both, or by `slowest`. The fields that `selected` names are left out.",
        )
        .json::<Compared>(200, "The values that set the selection apart, with counts on both sides.")
        .examples(log_examples(signal, &[EXAMPLE]))
        .errors(QUERY_ERRORS);
    add_query(routes, operation, "compare", compare);
    if signal == Signal::Spans {
        let operation = Operation::get(&signal_path(signal, "durations"), "Counts of spans, by time and duration")
            .named("search", "get_span_durations")
            .json::<SpanDurations<'_>>(200, "Exact counts, in six duration buckets per power of ten.")
            .errors(QUERY_ERRORS);
        add_query(routes, operation, "durations", durations);
    }
}

fn compare(ctx: &QueryContext<'_>, params: CompareParams) -> Result<BufferedResponse, ApiError> {
    let Selection { present, filter, range, is_explained, .. } = ctx.select(&params.filter)?;
    let limit = number("limit", params.limit.as_deref(), 1..=DIFFERENCES_MAX, DIFFERENCES_DEFAULT)?;
    let snapshot = ctx.snapshot();
    let guard = ctx.guard;
    let compare = |filter, selected| {
        gate::compare(&snapshot, &CompareRequest::from_selection(&RecordSet { filter, range }, selected), guard)
    };
    let (response, slow) = match selection(ctx, &params, present)? {
        Some(selected) => (compare(filter, selected)?, DurationsResult::default()),
        None => {
            let slow = gate::slow_operations(&snapshot, &DurationsRequest { filter: filter.clone(), range }, guard)?;
            let mut response = match slow.found.first() {
                Some(first) => compare(
                    Filter::And(vec![filter, operation_filter(&first.service, Some(&first.name))]),
                    slow_in(first),
                )?,
                None => CompareResult::default(),
            };
            response.note(slow.scanned, slow.cut_short, slow.work);
            (response, slow)
        }
    };
    let records = &response.records;
    let query_of = |filter: &Filter| search_lang::render(filter, present.signal).unwrap_or_default();
    let slow_operations = slow.found.iter().take(SLOW_OPERATIONS_MAX).map(|operation| SlowSpans {
        service: operation.service.to_string(),
        name: operation.name.to_string(),
        slow_from_nano: operation.slow_from_nanos,
        slow: operation.slow,
        spans: operation.spans,
        q: query_of(&operation_filter(&operation.service, Some(&operation.name))),
        selected: query_of(&slow_in(operation)),
    });
    ctx.json(&Compared {
        matched: counts(response.matched),
        compared: counts(records.compared),
        independent: counts(records.independent),
        is_too_few: records.is_too_few,
        has_more_fields: records.has_more_fields,
        untested: conditions(&records.untested, limit),
        differences: conditions(&records.differences, limit),
        alike: conditions(&records.alike, limit),
        unique: records.unique[..limit.min(records.unique.len())].to_vec(),
        totals: FieldTotals {
            differences: records.differences.len(),
            alike: records.alike.len(),
            unique: records.unique.len(),
            untested: records.untested.len(),
            slow_operations: slow.found.len(),
        },
        main_operation: response.main_operation.as_ref().map(|main| SelectedOperation {
            service: main.service.to_string(),
            name: main.name.as_deref().map(str::to_owned),
            counts: counts(main.counts),
            q: query_of(&operation_filter(&main.service, main.name.as_deref())),
        }),
        slow_operations: slow_operations.collect(),
        has_more_operations: slow.has_more_operations,
        traces: response.traces.as_ref().map(|traces| trace_comparison(traces, limit)),
        effort: ctx.effort(response.scanned, response.cut_short, is_explained.then_some(&response.work)),
    })
}

/// The condition that selects; `None` for the slowest spans.
fn selection(ctx: &QueryContext<'_>, params: &CompareParams, present: Present) -> Result<Option<Filter>, ApiError> {
    let mut conditions = Vec::new();
    if let Some(text) = params.selected.as_deref().filter(|text| !text.trim().is_empty()) {
        conditions.push(ctx.filter(text, present).map_err(|error| error.about("selected"))?);
    }
    let start = parse_bound(present, "selected_start", params.selected_start.as_deref())?;
    let end = parse_bound(present, "selected_end", params.selected_end.as_deref())?;
    if start.zip(end).is_some_and(|(start, end)| end <= start) {
        return Err(ApiError::parameter("selected_end", wording::query::selection_ends_before_start()));
    }
    for (time, comparison) in [(start, Comparison::GreaterOrEqual), (end, Comparison::Less)] {
        conditions.extend(time.map(|time| Filter::Compare {
            field: Field::Time,
            comparison,
            literal: Literal::Time(time),
        }));
    }
    match (flag("slowest", params.slowest.as_deref())?, conditions.is_empty()) {
        (false, false) => Ok(Some(Filter::And(conditions))),
        (false, true) => Err(ApiError::parameter("selected", wording::query::nothing_selected())),
        (true, _) if present.signal == Signal::Logs => {
            Err(ApiError::parameter("slowest", wording::query::logs_have_no_duration()))
        }
        (true, false) => Err(ApiError::parameter("slowest", wording::query::slowest_with_selection())),
        (true, true) => Ok(None),
    }
}

/// Parses an optional bound of the selected time range.
fn parse_bound(present: Present, name: &'static str, text: Option<&str>) -> Result<Option<Timestamp>, ApiError> {
    let Some(text) = text else { return Ok(None) };
    let parsed = time_param::parse(text, present).ok_or_else(|| {
        ApiError::parameter(name, format!("{text:?} is not a time; allowed: -15m, RFC 3339, or a Unix time"))
    })?;
    Ok(Some(parsed))
}

fn slow_in(operation: &SlowOperation) -> Filter {
    let literal = Literal::Amount(Amount::from_nanos(operation.slow_from_nanos));
    Filter::Compare { field: Field::Record(RecordField::Duration), comparison: Comparison::GreaterOrEqual, literal }
}

fn counts(Sides { selected, others }: Sides<u64>) -> SideCounts {
    SideCounts { selected, others }
}

fn nanos(Sides { selected, others }: Sides<Option<i64>>) -> SideDurations {
    SideDurations { selected, others }
}

fn conditions(all: &[gate::Difference], limit: usize) -> Vec<FieldCondition> {
    let shown = all.iter().take(limit).map(|difference| FieldCondition {
        field: difference.field.to_string(),
        relation: match difference.relation {
            Relation::Equals => "equals",
            Relation::Pattern => "pattern",
            Relation::AtLeast => "at_least",
            Relation::Below => "below",
            Relation::Present => "present",
            Relation::Absent => "absent",
        }
        .to_owned(),
        value: difference.value.to_string(),
        counts: counts(difference.counts),
        q: difference.query.to_string(),
        not_q: difference.opposite_query.to_string(),
        explained_by: difference
            .explained_by
            .map(|explanation| match explanation {
                Explanation::Failure => "failure",
                Explanation::Operation => "operation",
            })
            .map(str::to_owned),
    });
    shown.collect()
}

fn trace_comparison(traces: &ComparedTraces, limit: usize) -> TraceComparison {
    let examples = traces.examples.iter().flatten().map(|example| SelectedSpan {
        trace_id: example.trace_id.to_string(),
        time: Time::new(example.time),
        duration_nano: example.duration_nanos,
    });
    let steps = traces.steps.iter().map(|step| StepComparison {
        kind: step.kind.name().to_owned(),
        name: step.name.to_string(),
        work: step.work.to_string(),
        depth: step.depth,
        traces: counts(step.traces),
        own_nano: nanos(step.own_nanos),
        trace_id: step.example.to_string(),
    });
    TraceComparison {
        median_nano: nanos(traces.median_nanos),
        examples: examples.collect(),
        compared: counts(traces.elsewhere.compared),
        differences: conditions(&traces.elsewhere.differences, limit),
        steps: steps.collect(),
        totals: TraceTotals { differences: traces.elsewhere.differences.len(), steps: traces.step_count },
    }
}

fn durations(ctx: &QueryContext<'_>, params: DurationsParams) -> Result<BufferedResponse, ApiError> {
    let Selection { present, filter, closed_range: range, is_explained, .. } = ctx.select(&params.filter)?;
    let interval = match params.interval.as_deref() {
        Some(text) => parse_interval(text, range, present.now, DURATION_BUCKETS_MAX)?,
        None => round_interval(range.end.since(range.start), DURATION_BUCKETS_DEFAULT),
    };
    let response = gate::durations(&ctx.snapshot(), &DurationsRequest { filter, range }, interval, ctx.guard)?;
    let used = || response.found.values().flat_map(|counts| (0..counts.len()).filter(|class| counts[*class] > 0));
    let classes = used().min().zip(used().max()).map_or(0..0, |(first, last)| first..last + 1);
    let bounds = (classes.start..=classes.end).map(|class| duration_bound(class).unwrap_or(i64::MAX));
    let buckets = response.found.iter().map(|(start, counts)| DurationBucket {
        start: Time::new(Timestamp(*start)),
        counts: Cow::Borrowed(&counts[classes.clone()]),
    });
    ctx.json(&SpanDurations {
        bounds_nano: if classes.is_empty() { Vec::new() } else { bounds.collect() },
        buckets: buckets.collect(),
        interval_ms: interval.as_secs_f64() * 1000.0,
        effort: ctx.effort(response.scanned, response.cut_short, is_explained.then_some(&response.work)),
    })
}
