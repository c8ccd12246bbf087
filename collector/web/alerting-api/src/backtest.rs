//! `POST /api/v1/rules/check`: when the alerts of rule files would have fired, judged by what is stored.
//!
//! Nothing is sent or stored. A request has the time of one query, so it answers for as many rules as fit into a part
//! of that time, and says at which rule the next request continues.

use crate::limits::{BACKTEST_BODY_BYTES_MAX, BACKTEST_BYTES_PER_BYTE, BACKTEST_PAGE_ALERTS, BACKTEST_PAGE_TIME};
use alerts::StoredRecords;
use api_core::access::Access;
use api_core::json::to_range;
use api_core::params::{is_json, parse_range};
use api_core::query::{QUERY_ERRORS, QueryContext};
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::backtest::{CheckedAlert, CheckedRule, RulesCheck};
use axum::extract::{Request, State};
use basics::ErrorClass;
use grafana_apis::with_series;
use model::{QueryWatch, SeriesOfEnvironment, TimeRange};
use parking_lot::Mutex;
use promql::{Engine, PromqlError, Query, Settings};
use rules::{Archive, Backtest, PastAlert, Querier, Records, RuleError, RuleFile, RuleOutcome};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::Scope;
use service::json::Time;
use service::json::labels_from_pairs;
use service::openapi::Operation;
use std::borrow::Cow;
use std::time::Duration;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RulesCheckParams {
    /// Rule files, up to 1 MiB together.
    #[serde(default)]
    files: Vec<RuleFileText>,
    /// How far back from now, such as `30d`. Cannot be combined with `start` or `end`. The default range is the last
    /// hour.
    since: Option<String>,
    /// The start of the range: RFC 3339, or `-1h`.
    start: Option<String>,
    /// The end of the range; now by default.
    end: Option<String>,
    /// The evaluation interval of groups without their own; `1m` by default.
    interval: Option<String>,
    /// The shortest time between two evaluations, for a faster and coarser result.
    step: Option<String>,
    /// The `next` of the previous response. Send its range too.
    #[serde(default)]
    first: usize,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RuleFileText {
    name: String,
    text: String,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::post("/api/v1/rules/check", "Backtests alerting rules against stored data")
        .named("alerts", "backtest_rules")
        .description("Shows when the alerts would have fired. Nothing is sent or stored.")
        .body::<RulesCheckParams>()
        .json::<RulesCheck<CheckedRule<'_>>>(200, "The alerts of some or all alerting rules.")
        .errors(QUERY_ERRORS);
    routes.add(operation, check);
}

async fn check(
    State(state): State<QueryState>,
    access: Access,
    request: Request,
) -> Result<BufferedResponse, ApiError> {
    access.require(Scope::Query)?;
    if !is_json(request.headers()) {
        return Err(ApiError::new(ErrorClass::Invalid, "the content type must be application/json"));
    }
    let body = state.read_body(&access, request.into_body(), BACKTEST_BODY_BYTES_MAX).await?;
    let params = serde_json::from_slice(&body)
        .map_err(|error| ApiError::new(ErrorClass::Invalid, format!("invalid rule check request: {error}")))?;
    let tenant = access.tenant().clone();
    state
        .run_query(&access, "rules check", params, move |ctx: &QueryContext<'_>, params| {
            respond(ctx, params, tenant.as_str())
        })
        .await
}

fn respond(ctx: &QueryContext<'_>, params: RulesCheckParams, tenant: &str) -> Result<BufferedResponse, ApiError> {
    if ctx.state.ingest.is_replaying() {
        let message = "the write-ahead log is still being replayed after a restart; try again shortly";
        return Err(ApiError::new(ErrorClass::Overloaded, message));
    }
    let present = ctx.state.present(None)?;
    let range = parse_range(params.since.as_deref(), params.start.as_deref(), params.end.as_deref(), present)?;
    let range = range.intersect(TimeRange { start: basics::Timestamp(0), end: present.now });
    let start_ms = range.start.as_millis();
    let end_ms = range.end.as_millis();
    if end_ms <= start_ms {
        return Err(ApiError::parameter("start", "the range must begin in the past, and end after it begins"));
    }
    let interval = duration("interval", params.interval.as_deref())?.unwrap_or(Duration::from_secs(60));
    let step_min = duration("step", params.step.as_deref())?.unwrap_or_default();
    let memory = ctx.guard.for_series();
    let hold = |bytes: usize| {
        memory
            .holds(isize::try_from(bytes).unwrap_or(isize::MAX))
            .map_err(|_| ApiError::new(ErrorClass::Overloaded, "not enough query memory; check fewer rules"))
    };
    let mut files = Vec::new();
    for file in &params.files {
        hold(file.text.len() * BACKTEST_BYTES_PER_BYTE)?;
        files.push(RuleFile::parse_under(&file.name, &file.text, interval, &memory));
        // A file that was refused for its memory or time has no error, and its rules must not be left out silently.
        hold(0)?;
        memory.worked(0).map_err(|_| {
            ApiError::new(ErrorClass::Overloaded, "timed out reading the rule files; check fewer rules")
        })?;
    }

    let state = &ctx.state;
    let guard = Mutex::new(ctx.guard.later(Duration::ZERO));
    let guard = || guard.lock().later(Duration::ZERO);
    let logs = &*state.logs.store;
    let spans = &*state.spans.store;
    let environment = state.environment.as_ref();
    let records = StoredRecords { logs, spans, tenant: ctx.tenant, environment, guard: &guard };
    let stored = StoredData { state, records };
    let backtest = Backtest { files: &files, start_ms, end_ms, step_min };
    let mut outcomes = Vec::new();
    let mut alerts = 0;
    for outcome in backtest.run(params.first, &stored) {
        // A rule that ran out of the time that others had left gets the next request for itself.
        if outcome.error.is_some() && !outcomes.is_empty() && ctx.guard.check().is_err() {
            break;
        }
        hold(outcome.alerts_bytes)?;
        alerts += outcome.alerts.len();
        outcomes.push(outcome);
        if ctx.took() > BACKTEST_PAGE_TIME || alerts > BACKTEST_PAGE_ALERTS {
            break;
        }
    }
    ctx.json(&RulesCheck {
        problems: files.iter().flat_map(|file| &file.problems).map(ToString::to_string).collect(),
        range: to_range(range),
        tenant: tenant.to_owned(),
        rules: outcomes.iter().map(shown).collect(),
        next: Some(params.first + outcomes.len()).filter(|next| *next < backtest.rule_count()),
        took_ms: ctx.took_ms(),
    })
}

fn duration(name: &'static str, text: Option<&str>) -> Result<Option<Duration>, ApiError> {
    text.map(|text| {
        let millis = basics::quantity::parse_duration_ms::<i64>(text)
            .ok()
            .filter(|millis| (1..=366 * 86_400_000).contains(millis));
        let millis =
            millis.ok_or_else(|| ApiError::parameter(name, "expected a duration such as 30s or 5m, up to one year"));
        millis.map(|millis| Duration::from_millis(millis.unsigned_abs()))
    })
    .transpose()
}

fn shown(outcome: &RuleOutcome) -> CheckedRule<'_> {
    fn alert(past: &PastAlert) -> CheckedAlert<'_> {
        let mut value = String::new();
        grafana_apis::push_value(&mut value, past.value);
        CheckedAlert {
            labels: labels_from_pairs(past.labels.iter()),
            pending_at: Time::from_unix_ms(past.pending_ms),
            fired_at: past.fired_ms.map(Time::from_unix_ms),
            ended_at: past.ended_ms.map(Time::from_unix_ms),
            value,
            summary: Cow::Borrowed(&past.summary),
        }
    }
    CheckedRule {
        file: Cow::Borrowed(&outcome.file),
        group: Cow::Borrowed(&outcome.group),
        name: Cow::Borrowed(&outcome.name),
        interval_seconds: outcome.interval.as_secs_f64(),
        step_seconds: outcome.step.as_secs_f64(),
        evaluations: outcome.evaluations,
        fired: outcome.fired,
        only_pending: outcome.only_pending,
        alerts: outcome.alerts.iter().map(alert).collect(),
        unmatched: Cow::Borrowed(&outcome.unmatched),
        error: outcome.error.as_deref().map(Cow::Borrowed),
    }
}

/// The data of the caller's tenant, in the environment of the request.
struct StoredData<'a> {
    state: &'a QueryState,
    records: StoredRecords<'a>,
}

impl StoredData<'_> {
    /// Like live rules, it knows metrics only by their stored names.
    fn lend<T>(&self, work: impl FnOnce(Engine<'_>) -> T) -> Result<T, String> {
        let limits = (self.records.guard)().for_series();
        let settings = Settings::default();
        let done = with_series(self.state, self.records.tenant, |named| {
            let environment = self.records.environment;
            let source = SeriesOfEnvironment { source: &named.series, environment, has_unlabelled: true };
            Ok(work(Engine { source: &source, watch: &limits, workers: &limits, settings: &settings }))
        });
        done.map_err(|error| ApiError::from(error).into_parts().1)
    }
}

impl Querier for StoredData<'_> {
    fn ask(&self, query: &Query, time_ms: i64) -> Result<promql::QueryOutput, PromqlError> {
        self.lend(|engine| engine.instant(query, time_ms)).map_err(PromqlError::Stopped)?
    }

    fn monotonic(&self) -> Duration {
        self.state.clock.monotonic()
    }

    fn check_limits(&self) -> Result<(), RuleError> {
        (self.records.guard)().for_series().worked(0).map_err(RuleError::from)
    }

    fn records(&self) -> Option<&dyn Records> {
        Some(&self.records)
    }
}

impl Archive for StoredData<'_> {
    fn with_engine(&self, work: &mut dyn FnMut(Engine<'_>) -> Result<(), RuleError>) -> Result<(), RuleError> {
        self.lend(work).map_err(RuleError::Store)?
    }
}
