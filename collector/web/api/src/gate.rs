//! `GET /api/v1/gate`: whether a new version of a service is worse than the one before. [`flagger`] asks the same as a webhook,
//! and [`diff`] compares any two sides.

mod diff;
mod flagger;

use crate::limits::GATE_CHANGES_MAX;
use api_core::json::to_range;
use api_core::query::{QueryContext, add_query};
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_core::time_param;
use api_types::gate::{Change, Compared, Gate, Side};
use basics::Timestamp;
use gate::{ChangeKind, Effect, GateRequest, GateResult, InconclusiveReason, Sources, Verdict};
use insights::Environments;
use insights::versions::VERSION_FIELD;
use model::{Environment, Present, Signal, TimeRange};
use names::NAME_BYTES_MAX;
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::json::Time;
use service::openapi::Operation;
use std::time::Duration;

/// The environments of a service are those that it has sent from in this time before the deployment, and since.
const ENVIRONMENTS_LOOKBACK: Duration = Duration::from_secs(3_600);

#[derive(Debug, Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct GateParams {
    /// The service; `checkout.prod` where several namespaces have that name.
    #[schemars(with = "String")]
    service: Option<String>,
    /// The deployment environment. Required if the service runs in several, unless the header names one.
    environment: Option<String>,
    /// The new version. Without it, `since` divides new from old; without both, the newest version is judged if an older one
    /// runs beside it.
    version: Option<String>,
    /// The old version; by default the one that ran last.
    against: Option<String>,
    /// The attribute that holds the version, by default `service.version`. Any other needs `since`.
    field: Option<String>,
    /// When the new version was deployed: RFC 3339, `now` or `-10m`. By default its first record of the last 24 hours.
    since: Option<String>,
    /// The length of the evaluation period, such as `10m`. Until it ends, the only possible verdict is `worse`.
    /// Defaults to all time since the deployment.
    #[serde(rename = "for")]
    length: Option<String>,
    /// The initial period to ignore. Defaults to a fifth of `for`, up to one minute.
    warm_up: Option<String>,
    /// Evaluates the gate as of this time.
    at: Option<String>,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/gate", "Whether a new version is worse than the previous one")
        .named("analysis", "check_gate")
        .description(
            "Compares failures, durations and calls for each operation, messages of level warn or above, and what \
             callers saw. Polling does not cause false alarms. The status is 200 for every verdict.",
        )
        .json::<Gate>(200, "The verdict and the changes.");
    add_query(routes, operation, "gate", |ctx, params: GateParams| respond(ctx, &evaluated(ctx, &params)?));
    flagger::declare(routes);
    diff::declare(routes);
}

/// A request and its judgement.
type GateEvaluation = (GateRequest, GateResult);

fn evaluated(ctx: &QueryContext<'_>, params: &GateParams) -> Result<GateEvaluation, ApiError> {
    let present = ctx.state.present(None)?;
    let request = GateRequest {
        service: parse_service(params.service.as_deref())?,
        field: parse_field(params.field.as_deref())?,
        version: parse_name("version", params.version.as_deref())?,
        against: parse_name("against", params.against.as_deref())?,
        since: parse_time("since", params.since.as_deref(), present)?,
        length: parse_duration("for", params.length.as_deref())?,
        warm_up: parse_duration("warm_up", params.warm_up.as_deref())?,
        at: parse_time("at", params.at.as_deref(), present)?.map_or(present.now, |at| at.min(present.now)),
    };
    if request.version.is_some() && request.version == request.against {
        return Err(ApiError::parameter("against", "a version cannot be compared with itself"));
    }
    if *request.field != *VERSION_FIELD && (request.since.is_none() || request.version.is_none()) {
        return Err(ApiError::parameter("field", "a field other than service.version requires a version and `since`"));
    }
    if request.length.is_some_and(|length| length <= request.warm_up.unwrap_or_default()) {
        return Err(ApiError::parameter("for", "`for` must be longer than the warm-up"));
    }
    let named = parse_name("environment", params.environment.as_deref())?.map(Environment);
    let [logs, spans] = ctx.state.limited_to(named.as_ref().or(ctx.state.environment.as_ref())).snapshots(ctx.tenant);
    let sources = Sources { logs: &logs, spans: &spans, guard: ctx.guard };
    let start = request.since.unwrap_or(request.at).saturating_sub(ENVIRONMENTS_LOOKBACK);
    let recent = TimeRange { start, end: request.at };
    require_one_environment(sources, &request.service, recent)?;
    let mut response = gate::gate(sources, &request)?;
    let sides = response.compared.iter().flat_map(|compared| &compared.sides);
    let start = sides.map(|(side, _)| side.range.start).fold(start, Timestamp::min);
    let sides = response.compared.iter_mut().flat_map(|compared| &mut compared.sides).map(|(side, _)| &mut side.query);
    let queries = sides.chain(response.changes.iter_mut().map(|change| &mut change.query));
    add_environment(sources, TimeRange { start, ..recent }, queries);
    let compared_end =
        response.compared.as_ref().and_then(|compared| compared.sides.iter().map(|(side, _)| side.range.end).max());
    ctx.is_about_times_until(compared_end.unwrap_or(request.at));
    if !ctx.lacks().is_empty() {
        response.verdict = Verdict::Inconclusive(InconclusiveReason::CutShort);
        response.is_final = false;
    }
    Ok((request, response))
}

/// A version may be healthy in staging and fail in production, so the gate never judges both together.
fn require_one_environment(sources: Sources<'_>, service: &str, range: TimeRange) -> Result<(), ApiError> {
    let known = Environments::new([sources.logs, sources.spans], range, sources.guard);
    let names: Vec<&str> = known.for_service(service).map(|environment| &*environment.0).collect();
    if sources.spans.environment().is_some() || names.len() < 2 {
        return Ok(());
    }
    let message = format!("{service} runs in several environments; choose one of {}", names.join(", "));
    Err(ApiError::parameter("environment", message))
}

/// Appends the condition for the environment of the sources, if they have one, so that each query finds what was counted.
fn add_environment<'q>(sources: Sources<'_>, range: TimeRange, queries: impl IntoIterator<Item = &'q mut String>) {
    let Some(environment) = sources.spans.environment() else { return };
    let condition = Environments::new([sources.logs, sources.spans], range, sources.guard).query(environment);
    for query in queries {
        query.extend([" ", &condition]);
    }
}

fn with_sources<T>(ctx: &QueryContext<'_>, work: impl FnOnce(Sources<'_>) -> T) -> T {
    let [logs, spans] = ctx.state.snapshots(ctx.tenant);
    work(Sources { logs: &logs, spans: &spans, guard: ctx.guard })
}

fn parse_name(parameter: &'static str, text: Option<&str>) -> Result<Option<Box<str>>, ApiError> {
    if text.is_some_and(|text| text.is_empty() || text.len() > NAME_BYTES_MAX) {
        return Err(ApiError::parameter(
            parameter,
            format!("{parameter} must be a name of 1 to {NAME_BYTES_MAX} bytes"),
        ));
    }
    Ok(text.map(Box::from))
}

fn parse_service(text: Option<&str>) -> Result<Box<str>, ApiError> {
    parse_name("service", text)?.ok_or_else(|| ApiError::parameter("service", "specify the service to compare"))
}

fn parse_field(text: Option<&str>) -> Result<Box<str>, ApiError> {
    let text = text.unwrap_or(VERSION_FIELD);
    api_core::params::field("field", Some(text), Signal::Spans).map(|_| text.into())
}

fn parse_time(parameter: &'static str, text: Option<&str>, present: Present) -> Result<Option<Timestamp>, ApiError> {
    let Some(text) = text else { return Ok(None) };
    let time = time_param::parse(text, present).ok_or_else(|| {
        ApiError::parameter(parameter, format!("{text:?} is not a time; allowed: RFC 3339, now, -10m"))
    })?;
    Ok(Some(time))
}

fn parse_duration(parameter: &'static str, text: Option<&str>) -> Result<Option<Duration>, ApiError> {
    let Some(text) = text else { return Ok(None) };
    if text == "0" {
        return Ok(Some(Duration::ZERO));
    }
    let millis = basics::quantity::parse_duration_ms::<u64>(text).map_err(|_| {
        ApiError::parameter(parameter, format!("{text:?} is not a duration; examples: 90s, 10m, 1h30m"))
    })?;
    Ok(Some(Duration::from_millis(millis)))
}

/// The name of a verdict, its reason, and its words.
fn verdict_labels(verdict: Verdict) -> (&'static str, Option<&'static str>, &'static str) {
    let inconclusive_reason = match verdict {
        Verdict::NoWorse => return ("no_worse", None, "is no worse"),
        Verdict::Worse => return ("worse", None, "is worse"),
        Verdict::Inconclusive(inconclusive_reason) => inconclusive_reason,
    };
    let (reason, words) = match inconclusive_reason {
        InconclusiveReason::NotSeen => ("not_seen", "has not sent any spans or logs yet"),
        InconclusiveReason::NoVersion => {
            ("no_version", "cannot be found: no record has a service.version; omit the version and set `since`")
        }
        InconclusiveReason::NoCanary => ("no_canary", "has no new version running alongside an old one"),
        InconclusiveReason::TooLittleTraffic => {
            ("too_little_traffic", "cannot be judged: one side has too little traffic")
        }
        InconclusiveReason::Silent => ("silent", "stopped sending data before the end"),
        InconclusiveReason::Unclear => ("unclear", "may be worse"),
        InconclusiveReason::TooEarly => ("too_early", "is still being watched"),
        InconclusiveReason::CutShort => ("cut_short", "cannot be judged: not all records were read"),
    };
    ("inconclusive", Some(reason), words)
}

fn summary(evaluation: &GateEvaluation) -> String {
    let (request, response) = evaluation;
    let version = response.compared.as_ref().map_or(&request.version, |compared| &compared.sides[0].0.version);
    let version = version.as_ref().map(|version| format!(" {version}")).unwrap_or_default();
    format!("{}{version} {}", request.service, verdict_labels(response.verdict).2)
}

fn respond(ctx: &QueryContext<'_>, evaluated: &GateEvaluation) -> Result<BufferedResponse, ApiError> {
    let (request, response) = evaluated;
    let (verdict, reason, _) = verdict_labels(response.verdict);
    let compared = response.compared.as_ref().map(|compared| {
        let [new, old] = compared.sides.each_ref().map(|(side, observations)| render_side(side, *observations));
        Compared { since: Time::new(compared.since), is_beside: compared.is_beside, new, old }
    });
    ctx.json(&Gate {
        verdict: verdict.to_owned(),
        reason: reason.map(str::to_owned),
        summary: ctx.lacks().after(summary(evaluated)).into(),
        is_final: response.is_final,
        at: Time::new(request.at),
        since: request.since.map(Time::new),
        compared,
        changes: render_changes(&response.changes),
        has_more: response.changes.len() > GATE_CHANGES_MAX,
        effort: ctx.effort(response.effort.scanned, response.effort.cut_short, None),
    })
}

fn render_side(side: &gate::Side, observations: u64) -> Side {
    Side {
        version: side.version.as_deref().map(str::to_owned),
        range: to_range(side.range),
        observations,
        q: side.query.to_string(),
    }
}

fn render_changes(changes: &[gate::Change]) -> Vec<Change> {
    let shown = changes.iter().take(GATE_CHANGES_MAX).map(|change| Change {
        kind: match change.kind {
            ChangeKind::Failures => "failures",
            ChangeKind::Callers => "callers",
            ChangeKind::CallsPerRequest => "calls_per_request",
            ChangeKind::Duration => "duration",
            ChangeKind::Message => "message",
            ChangeKind::NewCall => "new_call",
            ChangeKind::VanishedCall => "vanished_call",
        }
        .to_owned(),
        effect: match change.effect {
            Effect::Worse => "worse",
            Effect::Unclear => "unclear",
            Effect::Elsewhere => "elsewhere",
            Effect::Neutral => "neutral",
            Effect::Better => "better",
        }
        .to_owned(),
        operation: change.operation.as_deref().map(str::to_owned),
        peer: change.peer.as_deref().map(str::to_owned),
        new: change.new,
        old: change.old,
        text: change.text.to_string(),
        q: change.query.to_string(),
        side: if change.is_of_old_side() { "old" } else { "new" }.to_owned(),
    });
    shown.collect()
}
