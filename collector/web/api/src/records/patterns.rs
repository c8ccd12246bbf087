//! `GET /api/v1/logs/patterns`: the patterns of the messages that match, with counts, newest records and trends.

use crate::limits::{PATTERN_BUCKETS_DEFAULT, PATTERNS_DEFAULT, PATTERNS_MAX};
use crate::records::histogram::{parse_interval, round_interval};
use crate::records::paths::{log_examples, signal_path, singular};
use api_core::limits::PATTERN_BUCKETS_MAX;
use api_core::params::{FilterParams, number};
use api_core::query::{QUERY_ERRORS, QueryContext, Selection, add_query};
use api_core::render;
use api_core::render::AnyRecord;
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_types::patterns::{Pattern, Patterns, Shape};
use executor::{PatternFacts, PatternsRequest};
use insights::query_text::for_patterns;
use model::{Signal, TimeStep};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::json::Time;
use service::openapi::{Example, Operation};
use std::borrow::Cow;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PatternsParams {
    #[serde(flatten)]
    filter: FilterParams,
    /// Maximum number of patterns in the response.
    #[schemars(with = "Option<usize>", range(min = 1, max = PATTERNS_MAX), extend("default" = PATTERNS_DEFAULT))]
    limit: Option<String>,
    /// The width of a trend's buckets, such as `5m`; at most 500 fit in the range. By default, the range is divided
    /// into about 30 buckets of a round width.
    interval: Option<String>,
}

const EXAMPLE: Example =
    Example::new("all", "/api/v1/logs/patterns?since=2h&interval=1h", include_str!("../examples/patterns.json"));

pub(crate) fn declare(routes: &mut Routes, signal: Signal) {
    let operation = Operation::get(&signal_path(signal, "patterns"), "Patterns of the matching messages, with trends")
        .named("search", &format!("list_{}_patterns", singular(signal)))
        .description(
            "A shape is a message in which `<_>` replaces UUIDs and words with digits. A pattern joins the shapes that \
             differ only in paths, hosts, dates, units or names.",
        )
        .json::<Patterns<'_, AnyRecord<'_>>>(
            200,
            "The patterns, most frequent first. Without `end` the range ends now.",
        )
        .examples(log_examples(signal, &[EXAMPLE]))
        .errors(QUERY_ERRORS);
    add_query(routes, operation, "patterns", patterns);
}

fn patterns(ctx: &QueryContext<'_>, params: PatternsParams) -> Result<BufferedResponse, ApiError> {
    let Selection { present, filter, closed_range: range, is_explained, .. } = ctx.select(&params.filter)?;
    let count = number("limit", params.limit.as_deref(), 1..=PATTERNS_MAX, PATTERNS_DEFAULT)?;
    let width = match params.interval.as_deref() {
        Some(text) => parse_interval(text, range, present.now, PATTERN_BUCKETS_MAX)?,
        None => round_interval(range.end.since(range.start), PATTERN_BUCKETS_DEFAULT),
    };
    let bucket = TimeStep { width, zone: present.zone };
    let request = PatternsRequest { filter, range, count, bucket, now: present.now };
    let response = executor::patterns(&ctx.snapshot(), &request, ctx.guard)?;
    let mut effort = ctx.effort(response.scanned, response.cut_short, is_explained.then_some(&response.work));
    effort.cut_short.sampled = ctx.is_sampled(&request.filter, range);
    let field = if present.signal == Signal::Logs { "message" } else { "name" };
    let searches = for_patterns(field, &response);
    ctx.json(&Patterns {
        bucket_starts: response.bucket_starts.iter().copied().map(Time::new).collect(),
        has_more: response.has_more,
        interval_ms: width.as_secs_f64() * 1000.0,
        matched: response.matched,
        patterns: response.patterns.iter().zip(searches).map(|(facts, q)| pattern(facts, q)).collect(),
        effort,
    })
}

fn pattern(facts: &PatternFacts, q: String) -> Pattern<'_, AnyRecord<'_>> {
    let PatternFacts { pattern, shapes, shape_count, count, example, record, trend, .. } = facts;
    Pattern {
        count: *count,
        example: Cow::Borrowed(example),
        pattern: Cow::Borrowed(pattern),
        q,
        record: record.as_ref().map(render::record),
        shape_count: *shape_count,
        shapes: shapes.iter().map(|(shape, count)| Shape { count: *count, shape: Cow::Borrowed(shape) }).collect(),
        trend: Cow::Borrowed(trend),
    }
}
