//! The parameters of a request, in Loki's formats.

use crate::limits::{LOKI_LISTING_SINCE, LOKI_STEPS_USUAL, RANGE_STEPS_MAX};
use crate::prometheus::Params;
use api_core::limits::SINCE_DEFAULT;
use axum::http::HeaderMap;
use basics::{ErrorClass, Timestamp};
use model::TimeRange;
use service::ApiError;
use std::time::Duration;

/// A whole number below this is seconds, and from it on nanoseconds. Grafana's health check sends it to mean 4 seconds.
const NANOS_FROM: i64 = 4_000_000_000;

/// All that a response depends on.
#[derive(Debug, Clone)]
pub(super) struct Request {
    pub(super) params: Params,
    /// The label or field in the path.
    pub(super) name: String,
    /// Structured metadata and parsed labels are listed with each line, instead of being labels of its stream.
    pub(super) is_categorized: bool,
}

pub(super) fn invalid(message: impl Into<wording::Wording>) -> ApiError {
    ApiError::new(ErrorClass::Invalid, message)
}

impl Request {
    pub(super) fn new(params: Params, name: &str, headers: &HeaderMap) -> Request {
        let flags = headers.get_all("x-loki-response-encoding-flags").iter().filter_map(|flags| flags.to_str().ok());
        let is_categorized = flags.flat_map(|flags| flags.split(',')).any(|flag| flag.trim() == "categorize-labels");
        Request { params, name: name.to_owned(), is_categorized }
    }

    pub(super) fn query(&self) -> Result<&str, ApiError> {
        let query = self.params.text("query");
        query.ok_or_else(|| invalid("the parameter query is missing; send one such as {service_name=\"cart\"}"))
    }

    pub(super) fn time(&self, name: &str) -> Result<Option<Timestamp>, ApiError> {
        let Some(text) = self.params.text(name) else { return Ok(None) };
        let allowed = "nanoseconds or seconds since 1970, or RFC 3339 such as 2026-12-24T18:00:00Z";
        parse_time(text).map(Some).ok_or_else(|| invalid(format!("{name} is not a time: {text:?}; allowed: {allowed}")))
    }

    /// `start`, `end` and `since`; the last hour without them.
    pub(super) fn range(&self, now: Timestamp) -> Result<TimeRange, ApiError> {
        self.range_or(now, SINCE_DEFAULT)
    }

    /// Like [`Request::range`], with the longer default of labels and series.
    pub(super) fn listing_range(&self, now: Timestamp) -> Result<TimeRange, ApiError> {
        self.range_or(now, LOKI_LISTING_SINCE)
    }

    fn range_or(&self, now: Timestamp, since: Duration) -> Result<TimeRange, ApiError> {
        let end = self.time("end")?.unwrap_or(now);
        let since = self.duration("since")?.unwrap_or(since);
        let start = self.time("start")?.unwrap_or_else(|| end.min(now).saturating_sub(since));
        if end < start {
            return Err(invalid(format!("end ({end}) is before start ({start})")));
        }
        Ok(TimeRange { start, end })
    }

    /// In whole milliseconds. 0 is the same as none.
    pub(super) fn duration(&self, name: &str) -> Result<Option<Duration>, ApiError> {
        if self.params.text(name).is_some_and(|text| text.trim_end_matches('s').parse() == Ok(0.0)) {
            return Ok(None);
        }
        Ok(self.params.duration(name)?.map(|millis| Duration::from_millis(millis.unsigned_abs())))
    }

    /// The step that the caller names, or one that suits the range.
    pub(super) fn wanted_step(&self, range: TimeRange) -> Result<Duration, ApiError> {
        let usual = Duration::from_secs((range.end.since(range.start).as_secs() / LOKI_STEPS_USUAL).max(1));
        Ok(self.duration("step")?.unwrap_or(usual))
    }

    /// The step of a range, which it divides into a limited number of points.
    pub(super) fn step(&self, range: TimeRange) -> Result<Duration, ApiError> {
        let span = range.end.since(range.start);
        let step = self.wanted_step(range)?;
        if span.as_nanos() / step.as_nanos() > u128::from(RANGE_STEPS_MAX.unsigned_abs()) {
            return Err(invalid(format!("a series can have at most {RANGE_STEPS_MAX} points; choose a longer step")));
        }
        Ok(step)
    }

    /// A number of results. 0 is the same as none.
    pub(super) fn count(&self, name: &str, default: usize) -> Result<usize, ApiError> {
        match self.params.text(name).map(str::parse) {
            None | Some(Ok(0)) => Ok(default),
            Some(Ok(count)) => Ok(count),
            Some(Err(_)) => Err(invalid(format!("{name} must be a whole number above 0"))),
        }
    }

    /// Whether a parameter has the second of its two values; the first is its default.
    pub(super) fn is_second(&self, name: &str, [first, second]: [&str; 2]) -> Result<bool, ApiError> {
        match self.params.text(name).unwrap_or(first) {
            text if text.eq_ignore_ascii_case(first) => Ok(false),
            text if text.eq_ignore_ascii_case(second) => Ok(true),
            _ => Err(invalid(format!("{name} must be {first} or {second}"))),
        }
    }
}

pub(crate) fn parse_time(text: &str) -> Option<Timestamp> {
    if let Ok(whole) = text.parse::<i64>() {
        let is_seconds = (-NANOS_FROM..NANOS_FROM).contains(&whole);
        return Some(if is_seconds { Timestamp::from_seconds(whole) } else { Timestamp(whole) });
    }
    // Read as digits, since a double cannot hold nanoseconds.
    let with_fraction = text.split_once('.').and_then(|(seconds, fraction)| {
        let nanos = format!("{fraction:0<9.9}").parse().ok()?;
        if !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        Some(Timestamp(0).saturating_add(Duration::new(seconds.parse().ok()?, nanos)))
    });
    with_fraction.or_else(|| Timestamp::parse_rfc3339(text))
}

#[cfg(test)]
mod tests;
