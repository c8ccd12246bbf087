//! `GET /api/v1/exceptions`: the exceptions of log records and spans, in groups.

use crate::limits::{GROUPS_DEFAULT, GROUPS_MAX, TREND_BUCKETS};
use crate::records::histogram::round_interval;
use api_core::json::to_range;
use api_core::params::{RangeParams, closed, flag, number};
use api_core::query::{QueryContext, add_query};
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_types::exceptions::{ExceptionExample, ExceptionGroup, Exceptions, StackFrame};
use basics::Timestamp;
use insights::{ExceptionsRequest, Frame};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::json::Time;
use service::openapi::Operation;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ExceptionsParams {
    #[serde(flatten)]
    time: RangeParams,
    /// Only those of this service.
    service: Option<Box<str>>,
    /// Maximum number of groups.
    #[schemars(with = "Option<usize>", range(min = 1, max = GROUPS_MAX), extend("default" = GROUPS_DEFAULT))]
    limit: Option<String>,
    /// Adds `explain` to the response: what was skipped and why, and what was read.
    #[schemars(with = "Option<bool>")]
    explain: Option<String>,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/exceptions", "Exceptions, grouped by type and by where they were thrown")
        .named("analysis", "list_exceptions")
        .description(
            "Reads `exception.type`, `exception.message` and `exception.stacktrace` of log records and span events. An equally \
             long time before the range, and at least an hour, tells which groups are new.",
        )
        .json::<Exceptions>(200, "The groups.");
    add_query(routes, operation, "exceptions", list);
}

fn list(ctx: &QueryContext<'_>, params: ExceptionsParams) -> Result<BufferedResponse, ApiError> {
    let present = ctx.state.present(params.time.tz.as_deref())?;
    let range = closed(params.time.range(present)?, params.time.end.is_some(), present.now);
    let limit = number("limit", params.limit.as_deref(), 1..=GROUPS_MAX, GROUPS_DEFAULT)?;
    let is_explained = flag("explain", params.explain.as_deref())?;
    ctx.is_about(range);
    let request = ExceptionsRequest { range, service: params.service };
    let snapshots = ctx.state.snapshots(ctx.tenant);
    let found = insights::exceptions(snapshots.each_ref(), &request, ctx.guard)?;
    let mut effort = ctx.effort(found.scanned, found.cut_short, is_explained.then_some(&found.work));
    let problems = ctx.filter("level>=warn", present)?;
    effort.cut_short.sampled = snapshots.iter().any(|snapshot| ctx.has_sampled(snapshot, &problems, range));
    // The trend covers the time that has data.
    let first = range.start.max(found.known_from);
    let interval = round_interval(range.end.since(first), TREND_BUCKETS);
    let width = i64::try_from(interval.as_nanos()).unwrap_or(i64::MAX);
    let trend_start = Timestamp(first.0.saturating_sub(first.0.rem_euclid(width)));
    let bucket_of =
        |time: Timestamp| usize::try_from(time.since(trend_start).as_nanos() / interval.as_nanos()).unwrap_or(0);
    let (listed, rest) = found.groups.split_at(limit.min(found.groups.len()));
    let groups = listed.iter().chain(rest.iter().filter(|group| group.is_new).take(limit)).map(|group| {
        let mut trend = vec![0; bucket_of(Timestamp(range.end.0.saturating_sub(1))) + 1];
        for (time, _) in &group.occurrences {
            trend[bucket_of(*time)] += 1;
        }
        render_group(group, trend)
    });
    ctx.json(&Exceptions {
        groups: groups.collect(),
        total: found.groups.len(),
        trend_start: Time::new(trend_start),
        interval_ms: interval.as_secs_f64() * 1000.0,
        known_from: Time::new(found.known_from),
        range: to_range(range),
        effort,
    })
}

fn render_group(group: &insights::ExceptionGroup, trend: Vec<u64>) -> ExceptionGroup {
    let example = &group.example;
    ExceptionGroup {
        id: format!("{:016x}", group.id),
        service: group.service.clone(),
        kind: group.kind.clone(),
        title: group.title(),
        frame: group.frame.clone().map(|Frame { function, file, line, is_application, stack_line }| StackFrame {
            function,
            file,
            line,
            is_application,
            stack_line,
        }),
        count: group.occurrences.len(),
        trend,
        first_seen: Time::new(group.first),
        last_seen: Time::new(group.occurrences.last().map_or(group.first, |(time, _)| *time)),
        is_new: group.is_new,
        versions: group.versions.clone(),
        example: ExceptionExample {
            time: Time::new(example.time),
            message: example.message.clone(),
            stack_trace: example.stack_trace.clone(),
            trace_id: example.trace_id.map(|id| id.to_string()),
            span_id: example.span_id.map(|id| id.to_string()),
        },
        q_logs: group.logs_query.clone(),
        q_spans: group.spans_query.clone(),
    }
}
