//! Asks one query at a time, measures from its sending to the last byte of its response, and checks the response.
//!
//! Start at [`STATS`], the list of measurements.

use super::known::{ExpectedResults, NEWEST, Needle};
use super::queries::{QueryCase, QueryCases};
use crate::day::{QueryClient, Timings, same};
use crate::stats::p50;
use basics::Timestamp;
use model::TimeRange;
use serde_json::Value;
use std::collections::HashSet;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use testkit::http_client::percent_encoded;

/// Values of a field that are asked for.
const TOP: usize = 10;
/// Nanoseconds of a minute.
const MINUTE: i64 = 60_000_000_000;

/// A figure over queries.
pub(super) struct Statistic {
    pub(super) name: &'static str,
    pub(super) ask: fn(&Workload<'_>, &mut RangeClient) -> io::Result<Timings>,
}

/// All of them, in the order in which they run.
pub(super) const STATS: [Statistic; 6] = [
    Statistic { name: "q_last100_ms", ask: newest_of_words },
    Statistic { name: "q_needle_ms", ask: needles },
    Statistic { name: "q_histogram_ms", ask: words_by_minute },
    Statistic { name: "q_top_ms", ask: top_users },
    Statistic { name: "q_substring_ms", ask: substrings },
    Statistic { name: "q_regex_ms", ask: regexes },
];

/// The queries and their expected results.
pub(super) struct Workload<'a> {
    pub(super) cases: &'a QueryCases,
    pub(super) known: &'a ExpectedResults,
    pub(super) range: TimeRange,
}

fn newest_of_words(workload: &Workload<'_>, client: &mut RangeClient) -> io::Result<Timings> {
    let mut responses = Timings::default();
    for (query, word) in workload.cases.words.iter().zip(&workload.known.words) {
        let (delay, times) = client.search(&query.query, NEWEST)?;
        same(&query.query, &times, &word.newest())?;
        responses.push(delay, times.len() as u64);
    }
    Ok(responses)
}

/// The median time of a search for a word through Loki's API, over that through our own. Each runs first in turn.
pub(super) fn loki_over_own(workload: &Workload<'_>, client: &mut RangeClient) -> io::Result<f64> {
    let mut latencies = Vec::new();
    let mut loki = Vec::new();
    for (number, query) in workload.cases.words.iter().enumerate() {
        for is_loki in [number % 2 == 0, number % 2 == 1] {
            if is_loki {
                loki.push(client.loki_search(&query.query, NEWEST)?);
            } else {
                latencies.push(client.search(&query.query, NEWEST)?.0);
            }
        }
    }
    Ok(p50(&loki).as_secs_f64() / p50(&latencies).as_secs_f64())
}

fn needles(workload: &Workload<'_>, client: &mut RangeClient) -> io::Result<Timings> {
    let mut responses = Timings::default();
    for needle in &workload.known.needles {
        responses.push(client.needle(needle)?, needle.times.len() as u64);
    }
    Ok(responses)
}

fn words_by_minute(workload: &Workload<'_>, client: &mut RangeClient) -> io::Result<Timings> {
    let mut responses = Timings::default();
    for (query, word) in workload.cases.words.iter().zip(&workload.known.words) {
        let (delay, page) = client.histogram(&query.query, "1m")?;
        let found = counts_by_minute(&page, workload.range.start, word.minutes.len())?;
        same(&query.query, &found, &word.minutes)?;
        responses.push(delay, found.iter().sum());
    }
    Ok(responses)
}

/// Each query begins a minute later than the one before, so that no two are the same.
fn top_users(workload: &Workload<'_>, client: &mut RangeClient) -> io::Result<Timings> {
    let mut responses = Timings::default();
    for minute in 0..workload.cases.words.len() {
        let start = workload.range.start.saturating_add(Duration::from_secs(60 * minute as u64));
        let (delay, page) = client.top(TimeRange { start, ..workload.range })?;
        let counts = workload.known.users.since_minute(minute);
        check_top(&page, &counts)?;
        responses.push(delay, counts.iter().map(|count| u64::from(*count)).sum());
    }
    Ok(responses)
}

/// The users are those with the highest counts, highest first; who stands first of equal ones is free.
fn check_top(page: &Value, counts: &[u32]) -> io::Result<()> {
    let mut highest = counts.to_vec();
    highest.sort_unstable_by(|left, right| right.cmp(left));
    highest.truncate(TOP);
    let rows = page["rows"].as_array().map(Vec::as_slice).unwrap_or_default();
    same(
        "top counts",
        &rows.iter().map(|row| row[1].as_u64()).collect(),
        &highest.iter().map(|count| Some(u64::from(*count))).collect::<Vec<_>>(),
    )?;
    let mut seen = HashSet::new();
    for row in rows {
        let user = row[0].as_str().and_then(|name| name.strip_prefix("user-")?.parse::<usize>().ok());
        let known = user.and_then(|user| counts.get(user)).map(|count| u64::from(*count));
        same(&format!("count of {}", row[0]), &row[1].as_u64(), &known)?;
        if !seen.insert(user) {
            return Err(io::Error::other(format!("{} appears twice among the top", row[0])));
        }
    }
    Ok(())
}

fn substrings(workload: &Workload<'_>, client: &mut RangeClient) -> io::Result<Timings> {
    counts(client, &workload.cases.substrings, &workload.known.substrings)
}

fn regexes(workload: &Workload<'_>, client: &mut RangeClient) -> io::Result<Timings> {
    counts(client, &workload.cases.regexes, &workload.known.regexes)
}

fn counts(client: &mut RangeClient, queries: &[QueryCase], known: &[u64]) -> io::Result<Timings> {
    let mut responses = Timings::default();
    for (query, known) in queries.iter().zip(known) {
        let (delay, page) = client.histogram(&query.query, "1h")?;
        same(&query.query, &page["matched"].as_u64(), &Some(*known))?;
        responses.push(delay, *known);
    }
    Ok(responses)
}

/// Counts of a histogram by the minute of the day.
fn counts_by_minute(page: &Value, start: Timestamp, minutes: usize) -> io::Result<Vec<u64>> {
    let mut counts = vec![0; minutes];
    for bucket in page["buckets"].as_array().into_iter().flatten() {
        let begin = bucket["start"].as_str().and_then(Timestamp::parse_rfc3339);
        let minute = begin.map(|begin| (begin.0 - start.0).div_euclid(MINUTE));
        let index = minute.and_then(|minute| usize::try_from(minute).ok()).and_then(|minute| counts.get_mut(minute));
        let (Some(location), Some(count)) = (index, bucket["count"].as_u64()) else {
            return Err(io::Error::other(format!("this bucket is not one of the day: {bucket}")));
        };
        *location += count;
    }
    Ok(counts)
}

/// A connection for queries about one time range.
pub(crate) struct RangeClient {
    client: QueryClient,
    range: TimeRange,
}

impl RangeClient {
    pub(crate) fn connect(web: SocketAddr, range: TimeRange) -> io::Result<RangeClient> {
        Ok(RangeClient { client: QueryClient::connect(web)?, range })
    }

    /// Asks for a rare id, and fails when not exactly its records are found.
    pub(crate) fn needle(&mut self, needle: &Needle) -> io::Result<Duration> {
        let (delay, times) = self.search(&needle.query, NEWEST)?;
        same(&needle.query, &times, &needle.times)?;
        Ok(delay)
    }

    /// Searches, and gives the times of what was found.
    pub(crate) fn search(&mut self, query: &str, limit: usize) -> io::Result<(Duration, Vec<i64>)> {
        let (delay, page) = self.ask("search", self.range, query, &format!("limit={limit}"))?;
        let mut times = Vec::new();
        for record in page["records"].as_array().into_iter().flatten() {
            let time = record["time_unix_nano"].as_str().and_then(|nanos| nanos.parse().ok());
            times.push(time.ok_or_else(|| io::Error::other(format!("a record has no time: {record}")))?);
        }
        Ok((delay, times))
    }

    /// Searches as Grafana does, and fails unless `limit` lines come that all have the word.
    fn loki_search(&mut self, word: &str, limit: usize) -> io::Result<Duration> {
        let query = format!("{{service_name=~\".+\"}} |= `{word}`");
        let TimeRange { start, end } = self.range;
        let parameters = format!("start={}&end={}&limit={limit}&query={}", start.0, end.0, percent_encoded(&query));
        let headers = [("x-loki-response-encoding-flags", "categorize-labels")];
        let (delay, page) =
            self.client.ask_with(&query, &format!("/loki/api/v1/query_range?{parameters}"), &headers)?;
        let streams = page["data"]["result"].as_array().into_iter().flatten();
        let lines = streams.flat_map(|stream| stream["values"].as_array().into_iter().flatten());
        let found = lines.filter(|line| line[1].as_str().is_some_and(|line| line.contains(word))).count();
        same(&query, &found, &limit).map(|()| delay)
    }

    /// Asks for a histogram.
    pub(super) fn histogram(&mut self, query: &str, interval: &str) -> io::Result<(Duration, Value)> {
        self.ask("histogram", self.range, query, &format!("interval={interval}"))
    }

    /// Asks for the most frequent users.
    fn top(&mut self, range: TimeRange) -> io::Result<(Duration, Value)> {
        self.ask("query", range, &format!("| top {TOP} by user.id"), &format!("limit={TOP}"))
    }

    fn ask(&mut self, page: &str, range: TimeRange, query: &str, more: &str) -> io::Result<(Duration, Value)> {
        let text = |time: Timestamp| percent_encoded(&time.to_string());
        let start = text(range.start);
        let end = text(range.end);
        let q = percent_encoded(query);
        let target = format!("/api/v1/logs/{page}?start={start}&end={end}&{more}&q={q}");
        self.client.ask(query, &target)
    }
}

#[cfg(test)]
mod tests;
