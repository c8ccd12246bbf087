//! `POST /api/v1/ingest/preview`: what draft ingestion rules would make of stored records. It changes nothing.

use crate::limits::{PREVIEW_EXAMPLES_DEFAULT, PREVIEW_EXAMPLES_MAX, PREVIEW_RECORDS, PREVIEW_VALUE_BYTES_MAX};
use api_core::access::Access;
use api_core::otlp_json::{stored_record, stream_opening};
use api_core::params::{FilterParams, is_json, number, text_or_number, with_allowed};
use api_core::query::{QUERY_ERRORS, QueryContext, Selection};
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::ingestion_rules::{DroppedShare, FieldChange, RuleEffect, RuleExample, RulesPreview};
use axum::extract::{Request, State};
use basics::{ErrorClass, TenantName, Timestamp};
use executor::scanning::Stop;
use executor::{CutShort, QueryGuard, SampleRequest};
use ingest_rules::limits::FILE_BYTES_MAX;
use ingest_rules::{
    ApplyError, Context, ORIGINAL_KEY, Rule, RuleCount, RuleError, ShownFields, parse_rules, shown_records,
};
use model::{Filter, Record, SAMPLE_RATE_KEY, Signal, TraceId, Value};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::openapi::Operation;
use std::sync::Arc;
use wording::Wording;

/// The fields that an example shows even if they do not change.
const ALWAYS_SHOWN: [&str; 5] = ["time", "level", "service", "body", "name"];

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PreviewParams {
    /// The text of a file of ingestion rules.
    rules: String,
    #[serde(flatten)]
    filter: FilterParams,
    /// Maximum number of examples.
    #[serde(default, deserialize_with = "text_or_number")]
    #[schemars(with = "Option<usize>", range(min = 1, max = PREVIEW_EXAMPLES_MAX))]
    limit: Option<String>,
}

/// The rules of one signal, and what they did so far.
struct Trial {
    signal: Signal,
    rules: Vec<Arc<Rule>>,
    counts: Vec<RuleCount>,
    oldest: Timestamp,
}

/// Keeps examples so that a rare failure is shown beside many successes.
struct Examples {
    limit: usize,
    /// Each with the number of earlier ones that have its outcome, by which they are sorted.
    kept: Vec<(usize, RuleExample)>,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::post(
        "/api/v1/ingest/preview",
        "What draft ingestion rules would make of stored records",
    )
    .named("ingestion", "preview_ingestion_rules")
    .description(
        "Tries the rules on an even sample of the records that `q` and any of their queries select. Changes nothing.",
    )
    .body::<PreviewParams>()
    .json::<RulesPreview>(200, "Counts for each rule, and examples before and after.")
    .errors(QUERY_ERRORS);
    routes.add(operation, respond);
}

pub(super) fn rule_effect(name: &str, signal: &str, count: RuleCount) -> RuleEffect {
    let RuleCount { matched, dropped, failed, problem: problem_wording } = count;
    let problem = problem_wording.as_ref().map(ToString::to_string);
    RuleEffect { name: name.to_owned(), signal: signal.to_owned(), matched, dropped, failed, problem, problem_wording }
}

/// Lists the errors of a text of rules, one on each line.
pub(super) fn invalid_rules(errors: &[RuleError]) -> ApiError {
    ApiError::parameter("rules", Wording::join(errors.iter().map(RuleError::wording), "\n"))
}

async fn respond(
    State(state): State<QueryState>,
    access: Access,
    request: Request,
) -> Result<BufferedResponse, ApiError> {
    if !is_json(request.headers()) {
        return Err(ApiError::new(ErrorClass::Invalid, "the content type must be application/json"));
    }
    let body = state.read_body(&access, request.into_body(), 2 * FILE_BYTES_MAX).await?;
    let params: PreviewParams = serde_json::from_slice(&body).map_err(|error| {
        ApiError::new(ErrorClass::Invalid, with_allowed::<PreviewParams>(format!("invalid request: {error}")))
    })?;
    let tenant = access.tenant().clone();
    state.run_query(&access, "preview", params, move |ctx, params| preview(ctx, &params, &tenant)).await
}

fn preview(ctx: &QueryContext<'_>, params: &PreviewParams, tenant: &TenantName) -> Result<BufferedResponse, ApiError> {
    let Selection { present, range, .. } = ctx.select(&params.filter)?;
    let limit = number("limit", params.limit.as_deref(), 1..=PREVIEW_EXAMPLES_MAX, PREVIEW_EXAMPLES_DEFAULT)?;
    let rules = parse_rules(&params.rules, &|bytes| ctx.guard.may_continue() && ctx.hold_regex_bytes(bytes).is_ok());
    let rules = rules.map_err(|errors| invalid_rules(&errors))?;
    let rules: Vec<Arc<Rule>> = rules.into_iter().filter(|rule| rule.applies_to(tenant)).map(Arc::new).collect();
    let mut examples = Examples { limit, kept: Vec::new() };
    let mut effects = Vec::new();
    let mut shares = Vec::new();
    let mut matched = 0;
    let mut tried: u64 = 0;
    let mut cut_short = None;
    for snapshot in ctx.state.snapshots(ctx.tenant) {
        let signal = snapshot.signal();
        let rules: Vec<_> = rules.iter().filter(|rule| rule.signal == signal).cloned().collect();
        if rules.is_empty() {
            continue;
        }
        let selected = Filter::Or(rules.iter().map(|rule| rule.filter.clone()).collect());
        let filter = Filter::And(vec![ctx.filter(&params.filter.q, model::Present { signal, ..present })?, selected]);
        let retention = ctx.state.about(signal).ingest.retention().for_name(Some(tenant)).longest();
        let counts = vec![RuleCount::default(); rules.len()];
        let mut trial = Trial { signal, rules, counts, oldest: present.now.saturating_sub(retention) };
        let request = SampleRequest { filter: &filter, range, records_max: PREVIEW_RECORDS };
        let tried_before = tried;
        let mut arrived = 0.0;
        let mut dropped = 0.0;
        let sample = executor::sample(&snapshot, request, ctx.guard, &mut |record, guard| {
            let (record, rate) = as_arrived(record);
            let example = trial.run(&record, guard);
            guard.check()?;
            let example = example.map_err(|_| Stop::CutShort(CutShort::Memory))?;
            arrived += rate;
            dropped += if example.dropped_by.is_some() { rate } else { 0.0 };
            examples.offer(example);
            tried += 1;
            Ok(())
        })?;
        matched += sample.matched;
        let everything = SampleRequest { filter: &Filter::All, range, records_max: 1 };
        let stored = executor::sample(&snapshot, everything, ctx.guard, &mut |_, _| Ok(()))?;
        cut_short = cut_short.or(sample.cut_short).or(stored.cut_short);
        let scale = sample.matched as f64 / (tried - tried_before).max(1) as f64;
        let unmatched = stored.matched.saturating_sub(sample.matched);
        shares.push(DroppedShare {
            signal: signal.name().to_owned(),
            stored: unmatched + whole(arrived * scale),
            dropped: whole(dropped * scale),
        });
        effects.extend(
            trial.rules.iter().zip(trial.counts).map(|(rule, count)| rule_effect(&rule.name, signal.name(), count)),
        );
    }
    let examples = examples.kept.into_iter().map(|(_, example)| example).collect();
    ctx.json(&RulesPreview { matched, tried, rules: effects, shares, examples, cut_short: ctx.lacks().with(cut_short) })
}

impl Trial {
    /// Runs the very code of ingestion on a request of one record.
    fn run(&mut self, record: &Record, guard: &QueryGuard) -> Result<RuleExample, ApplyError> {
        let mut memory = guard.reserve(0)?;
        let mut context = Context {
            signal: self.signal,
            received: guard.now(),
            oldest: self.oldest,
            bytes_max: usize::MAX,
            // Stored records are masked already.
            masks: &[],
            guard,
            reserve: &mut |bytes| memory.try_grow_to(bytes),
        };
        let request = context.translate_json(&as_request(record))?;
        let before = shown_records(&[], &request, &mut context)?.0.pop().unwrap_or_default();
        let (mut after, counts) = shown_records(&self.rules, &request, &mut context)?;
        let fields = compare(&before, after.pop().as_ref());
        let mut example = RuleExample { dropped_by: None, problems: Vec::new(), problem_wordings: Vec::new(), fields };
        for ((rule, total), count) in self.rules.iter().zip(&mut self.counts).zip(counts) {
            total.add(&count);
            example.problem_wordings.extend(count.problem.map(|problem| wording::step::in_rule(&rule.name, problem)));
            if count.dropped > 0 {
                example.dropped_by = Some(rule.name.to_string());
            }
        }
        example.problems = Wording::in_english(&example.problem_wordings);
        Ok(example)
    }
}

impl Examples {
    fn offer(&mut self, example: RuleExample) {
        let rank = self.kept.iter().filter(|(_, other)| has_same_outcome(other, &example)).count();
        let index = self.kept.partition_point(|(other, _)| *other <= rank);
        self.kept.insert(index, (rank, example));
        self.kept.truncate(self.limit);
    }
}

fn has_same_outcome(left: &RuleExample, right: &RuleExample) -> bool {
    left.dropped_by == right.dropped_by
        && left.problems == right.problems
        && changed_names(left).eq(changed_names(right))
}

/// The fields that the rules change in a record that they keep.
fn changed_names(example: &RuleExample) -> impl Iterator<Item = &str> {
    let fields = if example.dropped_by.is_some() { &[] } else { &example.fields[..] };
    fields.iter().filter(|field| field.before != field.after).map(|field| field.name.as_str())
}

/// Returns a record as it may have arrived, and the number of records that it stands for.
///
/// If a rule has replaced its body, it gets its line back. If a rule has sampled it, it gets another trace id: its own is among
/// the few that a sample keeps, so no larger share would drop it.
fn as_arrived(record: &Record) -> (Record, f64) {
    let mut record = record.clone();
    if record.span.is_none()
        && let Some(line) = take_attribute(&mut record, ORIGINAL_KEY)
    {
        record.body = line;
    }
    let Some(Value::Double(rate)) = take_attribute(&mut record, SAMPLE_RATE_KEY) else { return (record, 1.0) };
    record.trace_id = record.trace_id.and_then(|id| TraceId::new(id.bytes().map(|byte| !byte)));
    (record, rate.max(1.0))
}

fn take_attribute(record: &mut Record, key: &str) -> Option<Value> {
    let index = record.attributes.iter().position(|(name, _)| **name == *key)?;
    Some(record.attributes.remove(index).1)
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "an estimated count is not negative")]
fn whole(estimate: f64) -> u64 {
    estimate.round() as u64
}

/// A record in OTLP's JSON.
fn as_request(record: &Record) -> String {
    let resources = if record.span.is_some() { "resourceSpans" } else { "resourceLogs" };
    format!(r#"{{"{resources}":[{}{}]}}]}}]}}"#, stream_opening(record), stored_record(record))
}

/// `after` is `None` for a dropped record.
fn compare(before: &ShownFields, after: Option<&ShownFields>) -> Vec<FieldChange> {
    let mut changes: Vec<FieldChange> = Vec::new();
    for (name, _) in after.into_iter().flatten().chain(before) {
        let [old, new] = [Some(before), after].map(|fields| fields?.iter().find(|(other, _)| other == name));
        let is_shown = ALWAYS_SHOWN.contains(&name.as_str()) || after.is_some() && old != new;
        if is_shown && changes.iter().all(|change| change.name != *name) {
            let [before, after] = [old, new].map(|field| {
                field.map(|(_, text)| text[..text.floor_char_boundary(PREVIEW_VALUE_BYTES_MAX)].to_owned())
            });
            changes.push(FieldChange { name: name.clone(), before, after });
        }
    }
    changes
}
