//! `patterns`: the patterns of the native API, in a form that the line filter `|>` takes.

use super::params::{Request, invalid};
use super::selection::Reader;
use crate::limits::LOKI_PATTERNS_MAX;
use crate::prometheus::response::Success;
use api_core::limits::PATTERN_BUCKETS_MAX;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use executor::{PatternFacts, PatternsRequest};
use logql::Step;
use model::TimeStep;
use schemars::JsonSchema;
use serde::Serialize;
use service::ApiError;
use std::time::Duration;

const PLACEHOLDER: &str = "<_>";

#[derive(Serialize, JsonSchema)]
pub(super) struct LokiPattern {
    pattern: String,
    /// The start of each step that has such lines, in seconds, and their number.
    samples: Vec<(i64, u64)>,
}

pub(super) fn patterns(ctx: &QueryContext<'_>, request: &Request) -> Result<BufferedResponse, ApiError> {
    let mut reader = Reader::from_ctx(ctx);
    let now = ctx.state.clock.now();
    let range = request.range(now)?;
    let plan = reader.plan(&reader.selector(request)?, range)?;
    if plan.steps.iter().any(|step| matches!(step, Step::Filter(_))) {
        return Err(invalid(
            "patterns does not support filters on parsed labels; use /api/v1/logs/patterns, for example with \
             q=body.status>=500",
        ));
    }
    // A step that is too short is multiplied.
    let step = request.wanted_step(range)?.as_secs().max(1);
    let steps_per_bucket = range.end.since(range.start).as_secs() / step / u64::from(PATTERN_BUCKETS_MAX) + 1;
    let bucket = TimeStep::utc(Duration::from_secs(step * steps_per_bucket));
    let patterns_request = PatternsRequest { filter: plan.filter, range, count: LOKI_PATTERNS_MAX, bucket, now };
    let found = executor::patterns(&reader.snapshot, &patterns_request, reader.guard)?;
    reader.note(found.cut_short);
    reader.note_missing(range);
    if found.has_more {
        reader.warnings.push(format!("the list is cut: it shows the {LOKI_PATTERNS_MAX} most frequent patterns"));
    }
    let patterns = found.patterns.iter().map(|facts| {
        let seconds = found.bucket_starts.iter().map(|start| start.0.div_euclid(1_000_000_000));
        let samples = seconds.zip(facts.trend.iter().copied()).filter(|(_, count)| *count > 0).collect();
        LokiPattern { pattern: line_pattern(facts), samples }
    });
    ctx.json(&Success::from_data(patterns.collect::<Vec<_>>()).warning(reader.warnings))
}

/// A pattern describes a message. Where that is only a part of its line, the rest of the line is a placeholder too.
fn line_pattern(facts: &PatternFacts) -> String {
    let pattern = &facts.pattern;
    let Some(record) = facts.record.as_ref().filter(|record| record.own_message().is_some()) else {
        return pattern.to_string();
    };
    let line = logql::Entry::from_record(record).line;
    let before = if line.starts_with(&*facts.example) || pattern.starts_with(PLACEHOLDER) { "" } else { PLACEHOLDER };
    let after = if line.ends_with(&*facts.example) || pattern.ends_with(PLACEHOLDER) { "" } else { PLACEHOLDER };
    format!("{before}{pattern}{after}")
}
