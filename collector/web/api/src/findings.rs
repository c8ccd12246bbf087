//! `GET /api/v1/findings`: what is wrong, where, and since when, without a query.

use crate::limits::FINDINGS_DEFAULT;
use alerts::RuleRegistry;
use api_core::access::Access;
use api_core::json::to_range;
use api_core::limits::FINDINGS_MAX;
use api_core::params::{Params, RangeParams, closed, flag, given, number};
use api_core::query::QueryContext;
use api_core::render;
use api_core::render::{AnyRecord, LogRecord};
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::findings::{
    Callee, Fault, FaultCaller, FaultDetail, FaultStats, FaultValue, FaultWording, Findings, Incident, NewPattern,
    Release, SharedAttribute,
};
use api_types::services::NodeKindName;
use axum::extract::FromRef;
use axum::extract::State;
use basics::TenantName;
use findings::{
    FindingsCache, FindingsRequest, FindingsSources, PatternSource, RecentFindings, SharedValue, TrackedIncident,
    Triage,
};
use incident::IncidentFile;
use model::{Signal, TimeRange};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::json::Time;
use service::openapi::{Example, Operation};
use std::sync::Arc;
use std::time::Duration;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct FindingsParams {
    #[serde(flatten)]
    time: RangeParams,
    /// Maximum number of findings of each kind; the most significant are kept.
    #[schemars(with = "Option<usize>", range(min = 1, max = FINDINGS_MAX), extend("default" = FINDINGS_DEFAULT))]
    limit: Option<String>,
    /// Adds `explain` to the response: what was skipped and why, and what was read.
    #[schemars(with = "Option<bool>")]
    explain: Option<String>,
}

/// A request waits this long for a similar one, and then runs beside it.
const SIMILAR_WAIT_MAX: Duration = Duration::from_secs(30);
const EXAMPLE: Example = Example::new("nothing", "/api/v1/findings?since=1h", include_str!("examples/findings.json"));

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Option<Arc<IncidentFile>>: FromRef<S>,
    Arc<RuleRegistry>: FromRef<S>,
{
    let operation = Operation::get("/api/v1/findings", "Problems detected in a time range")
        .named("analysis", "list_findings")
        .description(
            "The range is compared with an equally long period before it, of at least an hour. Each finding has \
             counts and a query `q` for its records. An incident that was opened stays until its recovery is seen. \
             `faults` come from spans and metrics, `patterns` from log records, `releases` from both.",
        )
        .json::<Findings<LogRecord<'_>>>(200, "The findings, the most harmful first.")
        .examples(&[EXAMPLE]);
    routes.add(operation.query::<FindingsParams>().errors(&[400, 503]), by_get);
}

async fn by_get(
    State(state): State<QueryState>,
    State(file): State<Option<Arc<IncidentFile>>>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    params: Params<FindingsParams>,
) -> Result<BufferedResponse, ApiError> {
    let params = given(params)?;
    let _lock = match sharing_key(&state, &access, &params) {
        Some(key) => state.findings_locks.lock(key, SIMILAR_WAIT_MAX).await,
        None => None,
    };
    let cache = Some(book.findings_cache.clone());
    let known = KnownFindings { cache, ..KnownFindings::new(file, &book, access.tenant()) };
    state.run_query(&access, "findings", params, move |ctx, params| find(ctx, &known, params)).await
}

/// Equal for the requests that may share a result. `None` on the embedded store, where they share their reads.
fn sharing_key(state: &QueryState, access: &Access, params: &FindingsParams) -> Option<String> {
    state.other_collectors.as_ref()?;
    if params.explain.is_some() || !state.missing.within(TimeRange::ALL).is_empty() {
        return None;
    }
    let present = state.present(params.time.tz.as_deref()).ok()?;
    let range = closed(params.time.range(present).ok()?, params.time.end.is_some(), present.now);
    let minutes = (range.end.since(range.start).as_secs() + 30) / 60;
    let minutes_ago = present.now.since(range.end).as_secs() / 60;
    Some(format!("{} {:?} {minutes} {minutes_ago} {:?}", access.tenant(), access.environment(), params.limit))
}

/// The findings that were made earlier.
pub(crate) struct KnownFindings {
    /// If an incident file is open, only its findings count.
    file: Option<Arc<IncidentFile>>,
    tracked: Vec<TrackedIncident>,
    triage: Vec<Triage>,
    /// With it, the result may be a few seconds old, and on ClickHouse a minute.
    cache: Option<Arc<FindingsCache>>,
}

impl KnownFindings {
    /// What is known about a tenant, without a cache.
    pub(crate) fn new(file: Option<Arc<IncidentFile>>, book: &RuleRegistry, tenant: &TenantName) -> KnownFindings {
        let tracked = book.incidents.for_tenant(tenant);
        let triage = book.exceptions.for_tenant(tenant).unwrap_or_default();
        KnownFindings { file, tracked, triage, cache: None }
    }
}

fn find(ctx: &QueryContext<'_>, known: &KnownFindings, params: FindingsParams) -> Result<BufferedResponse, ApiError> {
    let state = &ctx.state;
    let present = state.present(params.time.tz.as_deref())?;
    let range = closed(params.time.range(present)?, params.time.end.is_some(), present.now);
    let limit = number("limit", params.limit.as_deref(), 1..=FINDINGS_MAX, FINDINGS_DEFAULT)?;
    let is_explained = flag("explain", params.explain.as_deref())?;
    respond(ctx, known, range, limit, is_explained)
}

/// Returns the findings of a range: those of the open file, or else those of the stores.
pub(crate) fn respond(
    ctx: &QueryContext<'_>,
    known: &KnownFindings,
    range: TimeRange,
    limit: usize,
    is_explained: bool,
) -> Result<BufferedResponse, ApiError> {
    let state = &ctx.state;
    if let Some(file) = &known.file {
        return ctx.json(&file.findings_in(range, limit));
    }
    ctx.is_about(range);
    let request = FindingsRequest { range, limit };
    let [logs, spans] = state.snapshots(ctx.tenant);
    let metrics = ctx.tenant.map(|tenant| state.metrics.history.snapshot(tenant));
    let metrics = metrics.as_ref().map(|metrics| metrics as &dyn model::SeriesSource);
    // An explanation is about all that a search has to read. A result must not outlast the notice that it lacks a collector.
    let cache = if is_explained || !state.missing.within(range).is_empty() {
        None
    } else {
        known.cache.as_ref().zip(ctx.tenant)
    };
    let cache = cache.map(|(cache, tenant)| cache.for_tenant(tenant, state.clock.now()));
    let sources = FindingsSources::new(&logs, &spans);
    let sources = FindingsSources { metrics, cache, tracked: &known.tracked, triage: &known.triage, ..sources };
    let recent = findings::recent_findings(sources, &request, ctx.guard)?;
    let RecentFindings { range, result: ref response, .. } = *recent;
    ctx.json(&Findings {
        range: to_range(range),
        compared_with: to_range(TimeRange { start: response.compared_from, end: range.start }),
        incidents: response.incidents.iter().map(|candidate| incident(candidate, &known.tracked)).collect(),
        faults: response.faults.iter().map(fault).collect(),
        patterns: response.patterns.iter().map(pattern).collect(),
        releases: response.releases.iter().map(release).collect(),
        has_more: response.has_more,
        effort: ctx.effort(response.scanned, response.cut_short, is_explained.then_some(&response.work)),
    })
}

fn incident(incident: &findings::Incident, tracked: &[TrackedIncident]) -> Incident {
    Incident {
        id: incident.id.clone(),
        service: incident.service.to_string(),
        environment: incident.environment.as_ref().map(|environment| environment.0.clone()),
        severity: incident.severity.name().to_owned(),
        title: incident.title.clone(),
        finding: incident.finding.clone(),
        since: Time::new(incident.since),
        until: incident.until.map(Time::new),
        affects: incident.affects.clone(),
        is_open: tracked.iter().any(|known| known.id == incident.id && known.closed.is_none()),
        is_dismissed: tracked.iter().any(|candidate| candidate.id == incident.id && candidate.is_dismissed)
            && incident.until.is_some(),
    }
}

pub(crate) fn fault(fault: &findings::Fault) -> Fault {
    Fault {
        id: fault.id.clone(),
        incident: fault.incident.clone(),
        title: fault.headline(),
        wording: Some(FaultWording { headline: fault.wording(), work: fault.work(usize::MAX) }),
        kind: fault.kind.name().to_owned(),
        service: fault.service.to_string(),
        calls: fault
            .called
            .as_ref()
            .map(|called| Callee { name: called.name.to_string(), kind: NodeKindName(called.kind.name().into()) }),
        caller: fault.caller.as_ref().map(|caller| FaultCaller {
            name: caller.name.to_string(),
            refused: caller.is_refused,
            unanswered: fault.is_unanswered(),
        }),
        refusal: fault.refusal.map(model::ProxyRefusal::name).map(str::to_owned),
        only: fault.only.as_ref().map(|only| FaultValue {
            field: only.field.to_string(),
            value: only.value.to_string(),
            others: stats(&only.others),
        }),
        operations: fault.operations.to_vec(),
        since: Time::new(fault.since),
        until: fault.until.map(Time::new),
        episodes: fault.episodes,
        during: stats(&fault.during),
        counted: Some(to_range(fault.counted)),
        before: stats(&fault.before),
        baseline: Some(to_range(fault.baseline)),
        is_sampled_unevenly: fault.is_sampled_unevenly,
        slow_from_nano: fault.slow_nanos,
        passed_on_by: fault.passed_on_by.to_vec(),
        release: fault.release.as_ref().map(release),
        shared: fault.shared.iter().map(shared).collect(),
        detail: fault.detail.as_ref().map(|detail| FaultDetail {
            kind: detail.kind.name().to_owned(),
            names: detail.names.clone(),
            value: detail.value,
            before: detail.before,
            q: detail.query.clone(),
        }),
        error: fault.error.clone(),
        statement: fault.statement.clone(),
        infrastructure: fault.infrastructure.as_ref().map(crate::infrastructure::render::facts),
        q: fault.query.clone(),
        q_all: fault.all_query.clone(),
    }
}

fn stats(stats: &findings::FaultStats) -> FaultStats {
    FaultStats {
        spans: stats.stats.requests,
        affected: stats.affected,
        errors: stats.stats.errors,
        slow: stats.slow,
        p50_nano: stats.stats.p50_nanos,
        p95_nano: stats.stats.p95_nanos,
    }
}

pub(crate) fn pattern(pattern: &findings::NewPattern) -> NewPattern<AnyRecord<'_>> {
    let signal = if pattern.source == PatternSource::ReturnedInSpans { Signal::Spans } else { Signal::Logs };
    NewPattern {
        id: pattern.id.clone(),
        incident: pattern.incident.clone(),
        service: pattern.service.to_string(),
        pattern: pattern.pattern.to_string(),
        message: pattern.message.to_string(),
        wording: Some(pattern.wording()),
        since: Time::new(pattern.since),
        until: pattern.until.map(Time::new),
        records: pattern.records,
        counted: Some(to_range(pattern.counted)),
        before: pattern.before,
        baseline: Some(to_range(pattern.baseline)),
        shared: pattern.shared.iter().map(shared).collect(),
        is_warning: Some(!pattern.is_error),
        returned_in: pattern.source.is_returned().then(|| signal.name().to_owned()),
        record: pattern.record.as_ref().map(render::record),
        q: pattern.query.to_string(),
    }
}

fn shared(shared: &SharedValue) -> SharedAttribute {
    SharedAttribute {
        field: shared.field.to_string(),
        value: shared.value.to_string(),
        records: shared.records,
        of: shared.of,
    }
}

fn release(release: &findings::Release) -> Release {
    Release {
        service: release.service.to_string(),
        version: release.version.to_string(),
        time: Time::new(release.time),
        q: release.query.to_string(),
    }
}

#[cfg(test)]
mod tests;
