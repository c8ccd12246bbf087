//! Tempo's API under `/tempo`, as far as Grafana's Explore and its links need it. Jaeger's API has some of the same
//! paths, hence the prefix. Its times are seconds, and unknown parameters are ignored.
//!
//! [`trace`] returns one trace, [`search`] finds traces, [`metrics`] makes series of spans, and [`tags`] lists the names and values of attributes.

mod metrics;
mod search;
mod tags;
mod trace;

use api_core::access::Access;
use api_core::query::QueryContext;
use api_core::state::Routes;
use axum::Json;
use basics::{ErrorClass, Timestamp};
use executor::CutShort;
use model::TimeRange;
use schemars::JsonSchema;
use search_lang::traceql::{self, TraceQuery};
use serde::Serialize;
use service::ApiError;
use service::openapi::Operation;
use std::time::Duration;

/// The range of a request that names none.
const LOOK_BACK: Duration = Duration::from_secs(24 * 3600);
/// Grafana chooses its requests by this version of Tempo.
const TEMPO_VERSION: &str = "2.8.0";

#[derive(Serialize, JsonSchema)]
#[schemars(inline)]
struct BuildInfo {
    version: &'static str,
    branch: &'static str,
    revision: &'static str,
}

/// A result is incomplete when its job is not completed.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "TempoProgress")]
#[serde(rename_all = "camelCase")]
struct Progress {
    completed_jobs: u32,
    total_jobs: u32,
}

impl Progress {
    /// A list that ends at its limit has an unfinished job, as in Tempo.
    fn cut_if(self, is_cut: bool) -> Progress {
        Progress { total_jobs: self.total_jobs + u32::from(is_cut), ..self }
    }
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/tempo/api/echo", "Tempo: tests the connection").named("tempo", "ping_tempo");
    routes.add(operation.text(200, "text/plain", "`echo`"), async |_: Access| "echo");
    let operation = Operation::get("/tempo/api/status/buildinfo", "Tempo: the version of this API")
        .named("tempo", "get_tempo_build_info");
    routes.add(operation.json::<BuildInfo>(200, "The version."), async |_: Access| {
        Json(BuildInfo { version: TEMPO_VERSION, branch: "outrigger", revision: env!("CARGO_PKG_VERSION") })
    });
    metrics::declare(routes);
    trace::declare(routes);
    search::declare(routes);
    tags::declare(routes);
}

/// Fails for a response that ended early and is empty: Grafana would say that nothing matches. Each collector whose data
/// is missing counts as an unfinished job.
fn progress(ctx: &QueryContext<'_>, found: usize, cut_short: Option<CutShort>) -> Result<Progress, ApiError> {
    let failure = if found == 0 { cut_short } else { None };
    match failure {
        None => Ok(Progress {
            completed_jobs: cut_short.is_none().into(),
            total_jobs: ctx.lacks().0.iter().fold(1, |jobs, _| jobs + 1),
        }),
        Some(reason) => {
            let message =
                format!("the result is incomplete ({}); try again, or use a shorter time range", reason.name());
            Err(ApiError::new(ErrorClass::Unavailable, message))
        }
    }
}

/// Grafana sends empty parameters, and zeros, for what is not set.
fn set(text: Option<&String>) -> Option<&str> {
    text.map(|text| text.trim()).filter(|text| !matches!(*text, "" | "0"))
}

fn parse_range(ctx: &QueryContext<'_>, start: Option<&String>, end: Option<&String>) -> Result<TimeRange, ApiError> {
    let start = parse_seconds("start", start)?;
    let end = parse_seconds("end", end)?;
    let start = start.unwrap_or_else(|| end.unwrap_or_else(|| ctx.state.clock.now()).saturating_sub(LOOK_BACK));
    let range = TimeRange { start, end: end.unwrap_or(Timestamp::MAX) };
    ctx.is_about(range);
    Ok(range)
}

/// Parses an optional parameter that is a Unix time in seconds.
fn parse_seconds(name: &'static str, text: Option<&String>) -> Result<Option<Timestamp>, ApiError> {
    let seconds = set(text).map(str::parse::<u32>).transpose();
    let seconds =
        seconds.map_err(|_| ApiError::parameter(name, format!("{name} must be a number of seconds since 1970")))?;
    Ok(seconds.map(|seconds| Timestamp::from_seconds(seconds.into())))
}

/// A count that is capped instead of refused.
fn parse_count(name: &'static str, text: Option<&String>, default: usize, limit: usize) -> Result<usize, ApiError> {
    Ok(api_core::params::number(name, set(text), 1..=usize::MAX, default)?.min(limit))
}

/// Compiles a query. Its regular expressions are charged `copies` times, until the query ends.
fn compile(ctx: &QueryContext<'_>, text: &str, copies: usize) -> Result<TraceQuery, ApiError> {
    let query = traceql::parse(text).map_err(|error| match error.class() {
        ErrorClass::Invalid => api_core::params::syntax_error(&error),
        _ => ApiError::parameter("q", error.message),
    })?;
    ctx.hold_regex_bytes(query.regex_bytes.saturating_mul(copies)).map(|()| query)
}
