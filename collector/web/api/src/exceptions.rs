//! `GET /api/v1/exceptions`: the exceptions of log records and spans, in groups.

mod triage;

use crate::limits::{GROUPS_DEFAULT, GROUPS_MAX, TREND_BUCKETS};
use crate::records::histogram::round_interval;
use alerts::RuleRegistry;
use api_core::access::Access;
use api_core::json::to_range;
use api_core::params::{Params, RangeParams, closed, flag, given, number};
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::exceptions::{
    ExceptionCounts, ExceptionDecision, ExceptionExample, ExceptionGroup, Exceptions, StackFrame,
};
use axum::extract::{FromRef, State};
use basics::Timestamp;
use findings::{Triage, TriageState};
use insights::{ExceptionsRequest, Frame};
use schemars::JsonSchema;
use serde::Deserialize;
use service::json::Time;
use service::openapi::Operation;
use service::{ApiError, Scope};
use std::collections::HashMap;
use std::sync::Arc;
use wording::Wording;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ExceptionsParams {
    #[serde(flatten)]
    time: RangeParams,
    /// Only those of this service.
    service: Option<Box<str>>,
    /// Only the groups that have all of these words in their type, service, versions, or their example's message and stack trace.
    find: Option<String>,
    /// Only the groups in this state; `unresolved` ones are open or have returned. By default all.
    state: Option<StateFilter>,
    /// Maximum number of groups.
    #[schemars(with = "Option<usize>", range(min = 1, max = GROUPS_MAX), extend("default" = GROUPS_DEFAULT))]
    limit: Option<String>,
    /// Adds `explain` to the response: what was skipped and why, and what was read.
    #[schemars(with = "Option<bool>")]
    explain: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
enum StateFilter {
    Unresolved,
    Returned,
    Resolved,
    Ignored,
}

impl StateFilter {
    fn takes(self, state: TriageState) -> bool {
        match self {
            StateFilter::Unresolved => matches!(state, TriageState::Open | TriageState::Returned),
            StateFilter::Returned => state == TriageState::Returned,
            StateFilter::Resolved => state == TriageState::Resolved,
            StateFilter::Ignored => state == TriageState::Ignored,
        }
    }
}

/// All that a response depends on, besides the stored data.
#[derive(Debug, Clone)]
struct Listing {
    params: ExceptionsParams,
    caller: Option<String>,
    may_change: bool,
}

/// The decisions of the caller's tenant, by the ids of their groups.
struct Decisions {
    by_group: HashMap<u64, Triage>,
    /// Why there are none.
    problem: Option<Wording>,
    now: Timestamp,
}

impl Decisions {
    fn new(all: Result<Vec<Triage>, ApiError>, now: Timestamp) -> Decisions {
        let problem = all.as_ref().err().map(|error| error.clone().into_wording());
        let by_group = all.unwrap_or_default().into_iter().map(|triage| (triage.group, triage)).collect();
        Decisions { by_group, problem, now }
    }

    fn state(&self, group: &insights::ExceptionGroup) -> TriageState {
        self.by_group.get(&group.id).map_or(TriageState::Open, |triage| triage.state(Some(group), self.now))
    }

    fn render(&self, group: &insights::ExceptionGroup) -> Option<ExceptionDecision> {
        if self.state(group) == TriageState::Open {
            return None;
        }
        Some(triage::render(self.by_group.get(&group.id)?, Some(group), self.now))
    }

    fn count(&self, groups: &[&insights::ExceptionGroup]) -> ExceptionCounts {
        let mut counts = ExceptionCounts::default();
        for group in groups {
            match self.state(group) {
                TriageState::Open => counts.open += 1,
                TriageState::Returned => counts.returned += 1,
                TriageState::Resolved => counts.resolved += 1,
                TriageState::Ignored => counts.ignored += 1,
            }
        }
        counts
    }

    /// The groups with a decision that `params` ask for, and that are not among those found.
    fn absent(&self, found: &[insights::ExceptionGroup], params: &ExceptionsParams) -> Vec<ExceptionDecision> {
        let Some(wanted) = params.state.filter(|state| *state != StateFilter::Unresolved) else { return Vec::new() };
        let mut absent: Vec<&Triage> = self.by_group.values().collect();
        absent.retain(|triage| {
            wanted.takes(triage.state(None, self.now))
                && params.service.as_deref().is_none_or(|service| service == triage.service)
                && has_words(&[&triage.service, &triage.title], params)
                && found.iter().all(|group| group.id != triage.group)
        });
        absent.sort_by_key(|triage| std::cmp::Reverse(triage.time));
        absent.into_iter().map(|triage| triage::render(triage, None, self.now)).collect()
    }
}

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<RuleRegistry>: FromRef<S>,
{
    let operation = Operation::get("/api/v1/exceptions", "Exceptions, grouped by type and by where they were thrown")
        .named("analysis", "list_exceptions")
        .description(
            "Reads `exception.type`, `exception.message` and `exception.stacktrace` of log records and span events. An equally \
             long time before the range, and at least an hour, tells which groups are new.",
        )
        .json::<Exceptions>(200, "The groups.");
    routes.add(operation.query::<ExceptionsParams>().errors(&[400, 503]), list);
    triage::declare(routes);
}

async fn list(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    params: Params<ExceptionsParams>,
) -> Result<BufferedResponse, ApiError> {
    let tenant = access.tenant().clone();
    let request = Listing {
        params: given(params)?,
        caller: access.known_name().map(str::to_owned),
        may_change: access.allows(Scope::Alerts),
    };
    state
        .run_query(&access, "exceptions", request, move |ctx, request| {
            respond(ctx, &Decisions::new(book.exceptions.for_tenant(&tenant), ctx.state.clock.now()), request)
        })
        .await
}

/// Whether the texts together have all the words of `find`, in any case.
fn has_words(texts: &[&str], params: &ExceptionsParams) -> bool {
    let Some(find) = &params.find else { return true };
    let text = texts.join("\n").to_lowercase();
    find.to_lowercase().split_whitespace().all(|word| text.contains(word))
}

fn is_sought(group: &insights::ExceptionGroup, params: &ExceptionsParams) -> bool {
    let id = triage::format_id(group.id);
    let versions = group.versions.join(" ");
    let example = &group.example;
    has_words(&[&id, &group.service, &group.kind, &versions, &example.message, &example.stack_trace], params)
}

fn respond(ctx: &QueryContext<'_>, decisions: &Decisions, listing: Listing) -> Result<BufferedResponse, ApiError> {
    let Listing { params, caller, may_change } = listing;
    let present = ctx.state.present(params.time.tz.as_deref())?;
    let range = closed(params.time.range(present)?, params.time.end.is_some(), present.now);
    let limit = number("limit", params.limit.as_deref(), 1..=GROUPS_MAX, GROUPS_DEFAULT)?;
    let is_explained = flag("explain", params.explain.as_deref())?;
    ctx.is_about(range);
    let request = ExceptionsRequest { range, service: params.service.clone() };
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
    let mut matching: Vec<_> = found.groups.iter().filter(|group| is_sought(group, &params)).collect();
    let counts = decisions.count(&matching);
    matching.retain(|group| params.state.is_none_or(|wanted| wanted.takes(decisions.state(group))));
    matching.sort_by_key(|group| decisions.state(group) != TriageState::Returned);
    let (listed, rest) = matching.split_at(limit.min(matching.len()));
    let groups = listed.iter().chain(rest.iter().filter(|group| group.is_new).take(limit)).map(|group| {
        let mut trend = vec![0; bucket_of(Timestamp(range.end.0.saturating_sub(1))) + 1];
        for (time, _) in &group.occurrences {
            trend[bucket_of(*time)] += 1;
        }
        render_group(group, trend, decisions.render(group))
    });
    ctx.json(&Exceptions {
        groups: groups.collect(),
        total: matching.len(),
        counts,
        absent: decisions.absent(&found.groups, &params),
        problem: decisions.problem.as_ref().map(ToString::to_string),
        problem_wording: decisions.problem.clone(),
        caller,
        may_change,
        trend_start: Time::new(trend_start),
        interval_ms: interval.as_secs_f64() * 1000.0,
        known_from: Time::new(found.known_from),
        range: to_range(range),
        effort,
    })
}

fn render_group(
    group: &insights::ExceptionGroup,
    trend: Vec<u64>,
    decision: Option<ExceptionDecision>,
) -> ExceptionGroup {
    let example = &group.example;
    ExceptionGroup {
        id: triage::format_id(group.id),
        decision,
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
