//! The queries, each with the check of its response.

use super::known::{ExpectedResults, MINUTES, ROWS};
use super::services::SERVICES;
use super::traces::{Span, Traces};
use crate::day::{QueryClient, Timings, same};
use basics::Timestamp;
use model::TimeRange;
use serde_json::Value;
use std::io;
use std::time::Duration;
use testkit::http_client::percent_encoded;

const MINUTE: Duration = Duration::from_secs(60);

/// A figure over queries.
pub(super) struct Statistic {
    pub(super) name: &'static str,
    pub(super) ask: fn(&Workload<'_>, &mut QueryClient) -> io::Result<Timings>,
}

/// All of them, in the order in which they run.
pub(super) const STATS: [Statistic; 4] = [
    Statistic { name: "q_trace_ms", ask: traces_by_id },
    Statistic { name: "q_spans_top_ms", ask: slowest_spans },
    Statistic { name: "q_traces_ms", ask: failed_traces },
    Statistic { name: "q_services_ms", ask: calls_of_an_hour },
];

/// The queries and their expected results.
pub(super) struct Workload<'a> {
    pub(super) traces: &'a Traces,
    pub(super) known: &'a ExpectedResults,
    /// The whole day.
    pub(super) range: TimeRange,
    /// Different queries of a figure.
    pub(super) cases: usize,
}

impl Workload<'_> {
    fn minute(&self, minute: usize) -> Timestamp {
        self.range.start.saturating_add(MINUTE * u32::try_from(minute).unwrap_or(u32::MAX))
    }
}

fn target(path: &str, range: TimeRange, query: &str) -> String {
    let text = |time: Timestamp| percent_encoded(&time.to_string());
    format!("{path}?start={}&end={}&limit={ROWS}&q={}", text(range.start), text(range.end), percent_encoded(query))
}

/// Traces from all over the day, whole.
fn traces_by_id(workload: &Workload<'_>, client: &mut QueryClient) -> io::Result<Timings> {
    let mut responses = Timings::default();
    let step = workload.traces.count() / workload.cases as u64;
    for number in (0..workload.cases as u64).map(|query| query * step + step / 2) {
        let trace = workload.traces.trace(number);
        let id = hex::encode(trace.id);
        let (delay, page) = client.ask(&id, &format!("/api/v1/traces/{id}"))?;
        let mut found: Vec<&str> = list(&page["spans"]).iter().filter_map(|span| span["span_id"].as_str()).collect();
        let mut known: Vec<String> = trace.spans.iter().map(|span: &Span| hex::encode(span.id.to_be_bytes())).collect();
        found.sort_unstable();
        known.sort_unstable();
        same(&id, &found, &known.iter().map(String::as_str).collect())?;
        responses.push(delay, found.len() as u64);
    }
    Ok(responses)
}

fn slowest_spans(workload: &Workload<'_>, client: &mut QueryClient) -> io::Result<Timings> {
    let mut responses = Timings::default();
    for minute in 0..workload.cases {
        let service = minute % SERVICES.len();
        let query = format!("service:{} | sort by duration desc | limit {ROWS}", SERVICES[service].name);
        let range = TimeRange { start: workload.minute(minute), ..workload.range };
        let (delay, page) = client.ask(&query, &target("/api/v1/spans/query", range, &query))?;
        let records = list(&page["records"]).iter();
        let found: Vec<i64> = records.filter_map(|span| span["duration_nano"].as_i64()).collect();
        same(&query, &found, &workload.known.slowest(service, minute))?;
        responses.push(delay, found.len() as u64);
    }
    Ok(responses)
}

fn failed_traces(workload: &Workload<'_>, client: &mut QueryClient) -> io::Result<Timings> {
    let mut responses = Timings::default();
    for case in 0..workload.cases {
        let service = case % SERVICES.len();
        let query = format!("status:error service:{}", SERVICES[service].name);
        let range = TimeRange { end: workload.minute(MINUTES - case), ..workload.range };
        let (delay, page) = client.ask(&query, &target("/api/v1/traces/search", range, &query))?;
        let found: Vec<&str> = list(&page["traces"]).iter().filter_map(|trace| trace["trace_id"].as_str()).collect();
        let known: Vec<String> = workload.known.failed(service, range.end.0).iter().map(hex::encode).collect();
        same(&query, &found, &known.iter().map(String::as_str).collect())?;
        responses.push(delay, found.len() as u64);
    }
    Ok(responses)
}

/// The last hour of the day, and others that end some minutes earlier.
fn calls_of_an_hour(workload: &Workload<'_>, client: &mut QueryClient) -> io::Result<Timings> {
    let mut responses = Timings::default();
    for query in 0..workload.cases {
        let first = MINUTES - 60 - query;
        let range = TimeRange { start: workload.minute(first), end: workload.minute(first + 60) };
        let text = |time: Timestamp| percent_encoded(&time.to_string());
        let target = format!("/api/v1/services/graph?start={}&end={}", text(range.start), text(range.end));
        let (delay, page) = client.ask("who calls whom", &target)?;
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let count = |value: &Value| value.as_u64().unwrap_or_default();
        let edges = list(&page["edges"]).iter();
        let found = edges
            .map(|edge| (text(&edge["from"]), text(&edge["to"]), count(&edge["requests"]), count(&edge["errors"])));
        same("who calls whom", &found.collect(), &workload.known.calls(first))?;
        responses.push(delay, page["scanned"].as_u64().unwrap_or(0));
    }
    Ok(responses)
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}
