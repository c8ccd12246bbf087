//! Advice from counts of log records and spans. Each check is a query in the search language.

use super::level_rule::{self, LevelSample};
use crate::limits::{ADVICE_RECORDS_LEAST, ADVICE_TIME, LEVEL_SAMPLE_RECORDS, LEVEL_SERVICES_MAX};
use api_core::advice::{LOG_REMEDIES, advice_for};
use api_core::limits::{ADVICE_SERVICES_MAX, ROWS_MAX, SINCE_DEFAULT};
use api_core::query::QueryContext;
use api_types::ingestion::{Advice, Problem};
use executor::{Cell, CutShort, PipelineRequest, PipelineRows, QueryGuard, SampleRequest};
use model::conventions::gateways::is_gateway_product;
use model::{Field, Filter, RecordField, Signal, TimeRange, Value};
use names::filter_field;
use service::ApiError;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// Counts by service, where the empty name stands for none.
type Counts = BTreeMap<String, u64>;

/// Runs checks over one range.
struct Checker<'a> {
    ctx: &'a QueryContext<'a>,
    guard: &'a QueryGuard,
    range: TimeRange,
    /// Conditions on the service that each check also has to meet.
    services: Vec<Filter>,
    advice: Vec<Advice>,
    cut_short: Option<CutShort>,
}

/// All advice about a range, and why some may be missing.
pub(super) fn all(ctx: &QueryContext<'_>, range: TimeRange) -> Result<(Vec<Advice>, Option<CutShort>), ApiError> {
    let mut checker = Checker::new(ctx, ctx.guard, range, Vec::new());
    checker.check_services()?;
    checker.check_levels()?;
    checker.check_trace_ids()?;
    checker.check_logs()?;
    checker.check_sampling()?;
    checker.check_routes()?;
    checker.check_statuses()?;
    checker.check_samplers()?;
    checker.check_unread_levels()?;
    Ok((checker.advice, checker.cut_short))
}

/// The advice that may explain why a search found nothing, from the last hour of its range.
pub fn for_empty_search(ctx: &QueryContext<'_>, filter: &Filter, range: TimeRange) -> Result<Vec<Advice>, ApiError> {
    let conditions = if let Filter::And(parts) = filter { &parts[..] } else { std::slice::from_ref(filter) };
    let services =
        conditions.iter().filter(|condition| filter_field(condition) == Some(&Field::Service)).cloned().collect();
    let start = range.start.max(range.end.min(ctx.state.clock.now()).saturating_sub(SINCE_DEFAULT));
    let guard = ctx.guard.sooner(ADVICE_TIME);
    let mut checker = Checker::new(ctx, &guard, TimeRange { start, ..range }, services);
    match ctx.state.store.signal() {
        Signal::Logs if filters_on(conditions, &[Field::Level]) => checker.check_levels()?,
        Signal::Logs if filters_on(conditions, &[Field::TraceId]) && !checker.services.is_empty() => {
            checker.check_trace_ids()?
        }
        Signal::Logs => {}
        Signal::Spans => {
            if !checker.services.is_empty() || *filter == Filter::All {
                checker.check_sampling()?;
            }
            if filters_on(conditions, &[Field::Record(RecordField::Name), Field::Attribute("http.route".into())]) {
                checker.check_routes()?;
            }
            let code = Field::Attribute("http.response.status_code".into());
            if filters_on(conditions, &[Field::Record(RecordField::Status), Field::Level, code]) {
                checker.check_statuses()?;
            }
        }
    }
    Ok(checker.advice)
}

/// Whether one of the conditions tests one of the fields.
fn filters_on(conditions: &[Filter], fields: &[Field]) -> bool {
    conditions.iter().filter_map(filter_field).any(|field| fields.contains(field))
}

impl<'a> Checker<'a> {
    fn new(ctx: &'a QueryContext<'a>, guard: &'a QueryGuard, range: TimeRange, services: Vec<Filter>) -> Checker<'a> {
        Checker { ctx, guard, range, services, advice: Vec::new(), cut_short: None }
    }

    fn check_services(&mut self) -> Result<(), ApiError> {
        let unnamed = self.count(Signal::Logs, "NOT service:*")?.unwrap_or_default();
        self.note(Problem::NoService, unnamed);
        Ok(())
    }

    fn check_levels(&mut self) -> Result<(), ApiError> {
        let without = self.all_without(Signal::Logs, "*", "level:*")?;
        self.note(Problem::NoLevel, without);
        let failed = self.count(Signal::Logs, "DownstreamStatus>=500 level=info")?.unwrap_or_default();
        self.note(Problem::FailuresAsInfo, failed);
        Ok(())
    }

    /// Its advice replaces that of [`Problem::NoLevel`], since it has the better remedy.
    fn check_unread_levels(&mut self) -> Result<(), ApiError> {
        let mut services = Vec::from_iter(self.count(Signal::Logs, "NOT level:*")?.unwrap_or_default());
        services.retain(|(service, count)| !service.is_empty() && *count >= ADVICE_RECORDS_LEAST);
        services.sort_by_key(|(_, count)| Reverse(*count));
        let state = self.ctx.state.about(Signal::Logs);
        let present = state.present(None)?;
        let snapshot = state.store.snapshot_for(self.ctx.tenant);
        let mut found = Vec::new();
        for (service, count) in services.iter().take(LEVEL_SERVICES_MAX) {
            let filter = search_lang::parse(&level_rule::query(service), present)
                .map_err(|error| api_core::params::syntax_error(&error))?;
            let request = SampleRequest { filter: &filter, range: self.range, records_max: LEVEL_SAMPLE_RECORDS };
            let mut sample = LevelSample::default();
            let result = executor::sample(&snapshot, request, self.guard, &mut |record, _| {
                sample.add(record);
                Ok(())
            })?;
            self.cut_short = self.cut_short.or(result.cut_short);
            if let Some(rule) = sample.rule(service, present.now) {
                self.advice.retain(|advice| advice.problem != Problem::NoLevel || advice.service != *service);
                found.push(advice_for(Problem::UnreadLevel, service, *count, &rule));
            }
            if result.cut_short.is_some() || found.len() == ADVICE_SERVICES_MAX {
                break;
            }
        }
        self.advice.extend(found);
        Ok(())
    }

    fn check_trace_ids(&mut self) -> Result<(), ApiError> {
        // The events of Kubernetes are about a service, and do not come from it.
        let mut without = self.all_without(Signal::Logs, "NOT k8s.object.kind:*", "trace_id:*")?;
        if without.is_empty() {
            return Ok(());
        }
        let Some(spans) = self.count(Signal::Spans, "*")? else { return Ok(()) };
        // The spans of these are made of their lines.
        let Some(logged) = self.count(Signal::Spans, "outrigger.gateway=access_log")? else { return Ok(()) };
        without.retain(|service, _| !logged.contains_key(service));
        let (mut traced, mut untraced): (Counts, Counts) =
            without.into_iter().partition(|(service, _)| spans.contains_key(service));
        // An SDK adds the id wherever there is one, so these records were written outside of requests.
        let Some(from_sdk) = self.count(Signal::Logs, "telemetry.sdk.name:*")? else { return Ok(()) };
        traced.retain(|service, _| !from_sdk.contains_key(service));
        self.note(Problem::NoTraceId, traced);
        let Some(mut gateways) = self.count(Signal::Logs, "status:* path:* remote_addr:*")? else { return Ok(()) };
        gateways.retain(|service, _| is_gateway_product(service) && untraced.remove(service).is_some());
        self.note(Problem::NoDuration, gateways);
        self.note(Problem::NotInstrumented, untraced);
        Ok(())
    }

    /// Applies only if other services send logs through an SDK; otherwise the logs are kept elsewhere on purpose.
    fn check_logs(&mut self) -> Result<(), ApiError> {
        if self.count(Signal::Logs, "telemetry.sdk.name:*")?.is_some_and(|from_sdk| !from_sdk.is_empty()) {
            let of_sdk = "telemetry.sdk.name=opentelemetry NOT service=outrigger";
            let silent = self.lacking((Signal::Spans, of_sdk), (Signal::Logs, "*"))?;
            if silent.is_empty() {
                return Ok(());
            }
            let languages = self.languages()?;
            for (service, count) in silent.iter().take(ADVICE_SERVICES_MAX) {
                let language = languages.get(service).copied().unwrap_or_default();
                self.advice.push(advice_for(Problem::NoLogs, service, *count, language));
            }
        }
        Ok(())
    }

    /// The language of each service's SDK, if that language has a remedy of its own.
    fn languages(&mut self) -> Result<BTreeMap<String, &'static str>, ApiError> {
        let mut languages = BTreeMap::new();
        for (language, _) in LOG_REMEDIES {
            let condition = format!("telemetry.sdk.language={language}");
            let services = self.count(Signal::Spans, &condition)?.unwrap_or_default();
            languages.extend(services.into_keys().map(|service| (service, language)));
        }
        Ok(languages)
    }

    fn check_sampling(&mut self) -> Result<(), ApiError> {
        let silent = self.lacking((Signal::Logs, "trace_id:*"), (Signal::Spans, "*"))?;
        self.note(Problem::NotSampled, silent);
        Ok(())
    }

    fn check_routes(&mut self) -> Result<(), ApiError> {
        let of_node = "kind=server telemetry.sdk.language=nodejs (http.request.method:* OR http.method:*)";
        let without = self.all_without(Signal::Spans, of_node, "http.route:*")?;
        self.note(Problem::NoRoute, without);
        Ok(())
    }

    fn check_statuses(&mut self) -> Result<(), ApiError> {
        let of_caddy = self.count(Signal::Spans, "webengine.name=Caddy")?.unwrap_or_default();
        self.note(Problem::StatusBeforeFailure, of_caddy);
        Ok(())
    }

    /// In Python only the composite sampler gives a root span a threshold.
    fn check_samplers(&mut self) -> Result<(), ApiError> {
        let roots = r#"telemetry.sdk.language=python trace_state:"ot=th" NOT parent_span_id:*"#;
        let sampled = self.count(Signal::Spans, roots)?.unwrap_or_default();
        self.note(Problem::CompositeSampler, sampled);
        Ok(())
    }

    fn note(&mut self, problem: Problem, counts: Counts) {
        let shown = counts.iter().take(ADVICE_SERVICES_MAX);
        self.advice.extend(shown.map(|(service, count)| advice_for(problem, service, *count, "")));
    }

    /// The services of which none of the records that match `all` also matches `wanted`.
    fn all_without(&mut self, signal: Signal, all: &str, wanted: &str) -> Result<Counts, ApiError> {
        self.lacking((signal, all), (signal, &format!("{all} {wanted}")))
    }

    /// The named services that have enough records of `all` to judge, and none of `others`.
    fn lacking(&mut self, all: (Signal, &str), others: (Signal, &str)) -> Result<Counts, ApiError> {
        let mut found = self.count(all.0, all.1)?.unwrap_or_default();
        found.retain(|service, count| !service.is_empty() && *count >= ADVICE_RECORDS_LEAST);
        if !found.is_empty() {
            let others = self.count(others.0, others.1)?;
            found.retain(|service, _| others.as_ref().is_some_and(|others| !others.contains_key(service)));
        }
        Ok(found)
    }

    /// `None` when the count is incomplete: advice from it could be false.
    fn count(&mut self, signal: Signal, condition: &str) -> Result<Option<Counts>, ApiError> {
        let state = self.ctx.state.about(signal);
        let present = state.present(None)?;
        let (filter, pipes) = search_lang::parse_pipeline(&format!("{condition} | stats count() by service"), present)
            .map_err(|error| api_core::params::syntax_error(&error))?;
        let filter = match &self.services[..] {
            [] => filter,
            services => Filter::And(services.iter().cloned().chain([filter]).collect()),
        };
        let request = PipelineRequest { filter, pipes, range: self.range, rows_max: ROWS_MAX, now: present.now };
        let response = executor::pipeline(&state.store.snapshot_for(self.ctx.tenant), &request, self.guard)?;
        self.cut_short = self.cut_short.or(response.cut_short);
        let PipelineRows::Table { rows, .. } = response.rows else { return Ok(None) };
        Ok((response.cut_short.is_none() && !response.has_more)
            .then(|| rows.iter().filter_map(|row| read_service_count(row)).collect()))
    }
}

/// Reads a row of a count by service. A missing service has an empty name.
fn read_service_count(row: &[Cell]) -> Option<(String, u64)> {
    match row {
        [Cell::Value(Value::Str(service)), Cell::Value(Value::Int(count))] => {
            Some((service.to_string(), count.unsigned_abs()))
        }
        [_, Cell::Value(Value::Int(count))] => Some((String::new(), count.unsigned_abs())),
        _ => None,
    }
}
