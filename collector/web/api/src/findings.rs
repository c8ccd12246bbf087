//! `GET /api/v1/findings`: what is wrong, where, and since when, without a question.

use crate::limits::FINDINGS_DEFAULT;
use crate::services::NodeKindName;
use api_core::access::Access;
use api_core::json::Range;
use api_core::limits::FINDINGS_MAX;
use api_core::params::{Params, RangeParams, closed, flag, given, number};
use api_core::query::Question;
use api_core::render;
use api_core::render::{AnyRecord, LogRecord};
use api_core::response::Answer;
use api_core::state::{QueryState, Routes};
use api_core::stats::Effort;
use axum::extract::FromRef;
use axum::extract::State;
use incident::IncidentFile;
use insights::{FindingsRequest, SharedValue};
use model::TimeRange;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::ApiError;
use service::json::Time;
use service::openapi::{Example, Operation};
use std::sync::Arc;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct FindingsParams {
    #[serde(flatten)]
    time: RangeParams,
    /// Maximum findings of each kind; the clearest are kept.
    #[schemars(with = "Option<usize>", range(min = 1, max = FINDINGS_MAX), extend("default" = FINDINGS_DEFAULT))]
    limit: Option<String>,
    /// Adds `explain` to the answer: what was skipped and why, and what was read.
    #[schemars(with = "Option<bool>")]
    explain: Option<String>,
}

#[derive(Serialize, JsonSchema)]
struct Findings<'a> {
    range: Range,
    compared_with: Range,
    /// Work that fails or is slow, at the place where the problem starts.
    faults: Vec<Fault<'a>>,
    /// Messages of level warn or above that are new, or were far rarer before.
    patterns: Vec<NewPattern<'a>>,
    /// Each `service.version` that appeared in the range after another version of its service.
    releases: Vec<Release<'a>>,
    /// Some kind may have more findings than `limit`.
    has_more: bool,
    #[serde(flatten)]
    effort: Effort,
}

#[derive(Serialize, JsonSchema)]
struct Fault<'a> {
    /// Names the fault by its kind and place, so that it can be recognised in the answer for another range. Faults of one
    /// place at different times have the same id.
    id: String,
    #[schemars(extend("enum" = ["failure", "delay"]))]
    kind: &'static str,
    service: &'a str,
    /// What the service calls there, if the callee has no span that tells more.
    calls: Option<Callee<'a>>,
    /// The caller, if the fault is about calls that no span of the service answers. `operations`, `during`, `before` and `q`
    /// then refer to the caller's spans.
    caller: Option<FaultCaller<'a>>,
    /// Why a proxy refused the requests; null if none did.
    #[schemars(extend("enum" = ["circuit_breaker", "rate_limit", "unauthorised", "no_healthy_host", "no_route", null]))]
    refusal: Option<&'static str>,
    /// The one value of an attribute that is affected, if the other spans of these operations are fine. `during`, `before` and
    /// `q` then refer to the spans with that value. `before` has no spans if the value is a new version or instance.
    only: Option<FaultValue<'a>>,
    /// The names of the spans.
    operations: &'a [Box<str>],
    since: Time,
    /// When the last affected span started; null while the fault continues.
    until: Option<Time>,
    /// The number of separate bursts; 1 if the fault had no pause.
    episodes: usize,
    /// All such spans since the fault started.
    during: FaultFigures,
    /// All such spans before it, from the start of `compared_with`: the baseline.
    before: FaultFigures,
    /// The duration from which a span counts as slow; null for a fault of failures alone.
    slow_from_nano: Option<i64>,
    /// Services that failed or waited because of it, nearest first.
    passed_on_by: &'a [Box<str>],
    /// A version of the service that appeared at most 15 minutes earlier.
    release: Option<Release<'a>>,
    shared: Vec<SharedAttribute<'a>>,
    /// The query for the affected spans.
    q: &'a str,
}

#[derive(Serialize, JsonSchema)]
struct Callee<'a> {
    name: &'a str,
    kind: NodeKindName,
}

#[derive(Serialize, JsonSchema)]
struct FaultCaller<'a> {
    name: &'a str,
    /// Some calls were refused on the way, by a proxy or with 503. `refusal` has the reason, if a proxy gave one.
    refused: bool,
}

#[derive(Serialize, JsonSchema)]
struct FaultValue<'a> {
    /// The key of an attribute of the spans or their resource.
    field: &'a str,
    value: &'a str,
    /// The spans of the same operations without that value, since the fault started. Among many millions of spans, this and
    /// `before` cover only the latest part of their time.
    others: FaultFigures,
}

#[derive(Serialize, JsonSchema)]
struct FaultFigures {
    spans: u64,
    errors: u64,
    /// Spans that took at least `slow_from_nano`.
    slow: u64,
    p50_nano: Option<i64>,
    p95_nano: Option<i64>,
}

#[derive(Serialize, JsonSchema)]
struct NewPattern<'a> {
    service: &'a str,
    /// With `<_>` for the parts that can vary.
    pattern: &'a str,
    /// The pattern with the values that all its records share, and `…` for the rest.
    message: &'a str,
    since: Time,
    /// The time of its last record; null while it continues.
    until: Option<Time>,
    records: u64,
    /// Earlier records, from the start of `compared_with`.
    before: u64,
    shared: Vec<SharedAttribute<'a>>,
    /// The newest record.
    #[schemars(with = "Option<LogRecord<'a>>")]
    record: Option<AnyRecord<'a>>,
    /// The query for its records.
    q: &'a str,
}

/// An attribute value that nearly all records of a finding share, while other records of the service have another.
#[derive(Serialize, JsonSchema)]
struct SharedAttribute<'a> {
    field: &'a str,
    value: &'a str,
    /// Records that have the value.
    records: u64,
    /// Records that were sampled: the newest ones.
    of: u64,
}

#[derive(Serialize, JsonSchema)]
struct Release<'a> {
    service: &'a str,
    version: &'a str,
    /// The time of its first record or span.
    time: Time,
    /// The query for its records and spans.
    q: &'a str,
}

const EXAMPLE: Example = Example::new("nothing", "/api/v1/findings?since=1h", include_str!("examples/findings.json"));

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Option<Arc<IncidentFile>>: FromRef<S>,
{
    let operation = Operation::get("/api/v1/findings", "What is wrong, where, and since when")
        .description(
            "The range is compared with an equally long period before it, of at least an hour. Findings are counted facts, each \
             with the query `q` for its records; what was there all along is not reported. `faults` come from spans, `patterns` \
             from log records, `releases` from both.",
        )
        .json::<Findings<'_>>(200, "The findings, earliest first; ongoing faults come before the others.")
        .examples(&[EXAMPLE]);
    routes.add(operation.query::<FindingsParams>().errors(&[400, 503]), by_get);
}

async fn by_get(
    State(state): State<QueryState>,
    State(file): State<Option<Arc<IncidentFile>>>,
    access: Access,
    params: Params<FindingsParams>,
) -> Result<Answer, ApiError> {
    state
        .ask(&access, "findings", given(params)?, move |question, params| find(question, file.as_deref(), params))
        .await
}

fn find(question: &Question<'_>, file: Option<&IncidentFile>, params: FindingsParams) -> Result<Answer, ApiError> {
    let state = &question.state;
    let present = state.present(params.time.tz.as_deref())?;
    let range = closed(params.time.range(present)?, params.time.end.is_some(), present.now);
    let limit = number("limit", params.limit.as_deref(), 1..=FINDINGS_MAX, FINDINGS_DEFAULT)?;
    let is_explained = flag("explain", params.explain.as_deref())?;
    answer(question, file, range, limit, is_explained)
}

/// Returns the findings of a range: those stored in `file` if one is open, or else those of the stores.
pub(crate) fn answer(
    question: &Question<'_>,
    file: Option<&IncidentFile>,
    range: TimeRange,
    limit: usize,
    is_explained: bool,
) -> Result<Answer, ApiError> {
    let state = &question.state;
    if let Some(file) = file {
        return question.json(&file.findings_in(range, limit));
    }
    question.is_about(range);
    let request = FindingsRequest { range, limit };
    let [logs, spans] = [&state.logs, &state.spans].map(|of| of.store.snapshot_of(question.tenant));
    let answer = insights::findings(&logs, &spans, &request, question.guard)?;
    question.json(&Findings {
        range: Range::of(range),
        compared_with: Range::of(TimeRange { start: answer.compared_from, end: range.start }),
        faults: answer.faults.iter().map(fault).collect(),
        patterns: answer.patterns.iter().map(pattern).collect(),
        releases: answer.releases.iter().map(release).collect(),
        has_more: answer.has_more,
        effort: question.effort(answer.scanned, answer.cut_short, is_explained.then_some(&answer.work)),
    })
}

fn fault(fault: &insights::Fault) -> Fault<'_> {
    Fault {
        id: fault.id(),
        kind: fault.kind.name(),
        service: &fault.service,
        calls: fault.called.as_ref().map(|called| Callee { name: &called.name, kind: NodeKindName::of(called.kind) }),
        caller: fault.caller.as_ref().map(|caller| FaultCaller { name: &caller.name, refused: caller.is_refused }),
        refusal: fault.refusal.map(model::ProxyRefusal::name),
        only: fault.only.as_ref().map(|only| FaultValue {
            field: &only.field,
            value: &only.value,
            others: figures(&only.others),
        }),
        operations: &fault.operations,
        since: Time::of(fault.since),
        until: fault.until.map(Time::of),
        episodes: fault.episodes,
        during: figures(&fault.during),
        before: figures(&fault.before),
        slow_from_nano: fault.slow_nanos,
        passed_on_by: &fault.passed_on_by,
        release: fault.release.as_ref().map(release),
        shared: fault.shared.iter().map(shared).collect(),
        q: &fault.query,
    }
}

fn figures(of: &insights::FaultFigures) -> FaultFigures {
    FaultFigures {
        spans: of.figures.requests,
        errors: of.figures.errors,
        slow: of.slow,
        p50_nano: of.figures.p50_nanos,
        p95_nano: of.figures.p95_nanos,
    }
}

fn pattern(pattern: &insights::NewPattern) -> NewPattern<'_> {
    NewPattern {
        service: &pattern.service,
        pattern: &pattern.pattern,
        message: &pattern.message,
        since: Time::of(pattern.since),
        until: pattern.until.map(Time::of),
        records: pattern.records,
        before: pattern.before,
        shared: pattern.shared.iter().map(shared).collect(),
        record: pattern.record.as_ref().map(render::record),
        q: &pattern.query,
    }
}

fn shared(shared: &SharedValue) -> SharedAttribute<'_> {
    SharedAttribute { field: &shared.field, value: &shared.value, records: shared.records, of: shared.of }
}

fn release(release: &insights::Release) -> Release<'_> {
    Release { service: &release.service, version: &release.version, time: Time::of(release.time), q: &release.query }
}

#[cfg(test)]
mod tests;
