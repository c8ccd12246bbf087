//! Parameters that several routes share, and how they are read.
//!
//! Parameters are held as text and checked by hand, so that an error names the parameter and the values it allows. Their
//! `schemars` attributes give the real type for the OpenAPI document.

use crate::limits::SINCE_DEFAULT;
use crate::time_param;
use axum::extract::Query;
use axum::extract::rejection::QueryRejection;
use axum::http::{HeaderMap, header};
use basics::{ErrorClass, Timestamp};
use model::TraceId;
use model::{Field, Filter, Present, Signal, TimeRange, Zone};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer};
use service::ApiError;
use service::openapi::parameter_names;
use std::time::Duration;

/// The parameters of a query string.
pub type Params<T> = Result<Query<T>, QueryRejection>;

/// The parameters of every record query. Routes flatten it into their own.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[schemars(description = "")]
pub struct FilterParams {
    /// The query, in the search language, up to 16 KiB. Empty matches every record.
    #[serde(default)]
    pub q: String,
    /// How far back from now, such as `15m` or `1h30m`. Cannot be combined with `start` or `end`. The default range is
    /// the last hour.
    since: Option<String>,
    /// The start of the range, inclusive: RFC 3339, `-1h`, or a Unix time in s, ms, us or ns.
    #[serde(default, deserialize_with = "text_or_number")]
    #[schemars(with = "Option<TextOrNumber>")]
    start: Option<String>,
    /// The end of the range, exclusive; open by default.
    #[serde(default, deserialize_with = "text_or_number")]
    #[schemars(with = "Option<TextOrNumber>")]
    pub(crate) end: Option<String>,
    /// The time zone for dates and times without an offset, such as `Asia/Seoul` or `+09:00`. Defaults to UTC.
    pub tz: Option<String>,
    /// Adds `explain` to the response: what was skipped and why, and what was read.
    #[serde(default, deserialize_with = "text_or_flag")]
    #[schemars(with = "Option<bool>")]
    explain: Option<String>,
}

impl FilterParams {
    /// Parses the time range; see [`parse_range`].
    pub fn range(&self, present: Present) -> Result<TimeRange, ApiError> {
        parse_range(self.since.as_deref(), self.start.as_deref(), self.end.as_deref(), present)
    }

    /// Parses `explain`.
    pub fn is_explained(&self) -> Result<bool, ApiError> {
        flag("explain", self.explain.as_deref())
    }
}

/// The time range alone, for routes without `q` or `explain`. serde cannot nest flattened structs that deny unknown fields.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[schemars(description = "")]
pub struct RangeParams {
    /// How far back from now, such as `15m` or `1h30m`. Cannot be combined with `start` or `end`. The default range is
    /// the last hour.
    since: Option<String>,
    /// The start of the range, inclusive: RFC 3339, `-1h`, or a Unix time in s, ms, us or ns.
    start: Option<String>,
    /// The end of the range, exclusive; open by default.
    pub end: Option<String>,
    /// The time zone for dates and times without an offset, such as `Asia/Seoul` or `+09:00`. Defaults to UTC.
    pub tz: Option<String>,
}

impl RangeParams {
    /// Parses the time range; see [`parse_range`].
    pub fn range(&self, present: Present) -> Result<TimeRange, ApiError> {
        parse_range(self.since.as_deref(), self.start.as_deref(), self.end.as_deref(), present)
    }
}

/// Takes the parameters, or says what is wrong with them.
pub fn given<T: JsonSchema>(params: Params<T>) -> Result<T, ApiError> {
    let Query(params) =
        params.map_err(|error| ApiError::new(ErrorClass::Invalid, error_in(&with_allowed::<T>(error.body_text()))))?;
    Ok(params)
}

/// Adds the allowed names to a complaint about an unknown field. serde omits them for structs with flattened fields.
pub fn with_allowed<T: JsonSchema>(complaint: String) -> String {
    if !complaint.contains("unknown field ") || complaint.contains("`, expected ") {
        return complaint;
    }
    format!("{complaint}, expected one of `{}`", parameter_names::<T>().join("`, `"))
}

/// The framework's complaint about a query string, in the words of the API.
fn error_in(complaint: &str) -> String {
    let complaint = complaint.strip_prefix("Failed to deserialize query string: ").unwrap_or(complaint);
    match complaint.split_once("unknown field ") {
        Some((_, found)) => {
            let found =
                found.replacen(", expected one of ", "; allowed: ", 1).replacen(", expected ", "; allowed: ", 1);
            format!("unknown parameter {found}")
        }
        None => complaint.to_owned(),
    }
}

/// Reports an error in the text of a query, with its position.
pub fn syntax_error(error: &search_lang::SearchLangError) -> ApiError {
    ApiError::new(error.class(), error.message.clone()).in_query(error.span.clone(), error.suggestion.clone())
}

/// Parses a query without pipes.
pub fn parse_filter(text: &str, present: Present) -> Result<Filter, ApiError> {
    search_lang::parse(text, present).map_err(|error| syntax_error(&error))
}

/// The range of a query: `since`, or `start` and `end`, or the last hour. Without an end it is open, so that records
/// slightly ahead of our clock are included.
pub fn parse_range(
    since: Option<&str>,
    start: Option<&str>,
    end: Option<&str>,
    present: Present,
) -> Result<TimeRange, ApiError> {
    const ALLOWED: &str =
        "allowed: 15m, 1h30m or 7d before now, a time of today such as 12:30, RFC 3339, or a Unix time";
    const SINCE_ALLOWED: &str = "allowed: numbers, each with a unit of ns us ms s m h d w y, such as 15m, 1h30m or 7d";
    if since.is_some() && (start.is_some() || end.is_some()) {
        return Err(ApiError::parameter("since", "since cannot be combined with start or end"));
    }
    let read = |name: &'static str, text: &str| {
        time_param::parse(text, present)
            .ok_or_else(|| ApiError::parameter(name, format!("{text:?} is not a time; {ALLOWED}")))
    };
    let start = match (since, start) {
        (Some(since), _) => {
            let distance = since.trim();
            let distance = distance.strip_prefix('-').unwrap_or(distance);
            search_lang::parse_time(&format!("-{distance}"), present)
                .ok_or_else(|| ApiError::parameter("since", format!("{since:?} is not a duration; {SINCE_ALLOWED}")))?
        }
        (None, Some(start)) => read("start", start)?,
        (None, None) if end.is_some() => Timestamp::MIN,
        (None, None) => present.now.saturating_sub(SINCE_DEFAULT),
    };
    let end = end.map_or(Ok(Timestamp::MAX), |text| read("end", text))?;
    if end <= start {
        return Err(ApiError::parameter("end", format!("end ({end}) must be after start ({start})")));
    }
    Ok(TimeRange { start, end })
}

/// Whether the content type is `application/json`.
pub fn is_json(headers: &HeaderMap) -> bool {
    let value = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or("");
    value.split(';').next().unwrap_or("").trim().eq_ignore_ascii_case("application/json")
}

/// Parses a whole number within bounds, or returns the default.
pub fn number(
    name: &'static str,
    text: Option<&str>,
    allowed: std::ops::RangeInclusive<usize>,
    without: usize,
) -> Result<usize, ApiError> {
    let Some(text) = text else { return Ok(without) };
    let found = text.parse().ok().filter(|number| allowed.contains(number));
    found.ok_or_else(|| {
        let from = allowed.start();
        let to = allowed.end();
        let to = if *to == usize::MAX { "upwards".to_owned() } else { format!("to {to}") };
        ApiError::parameter(name, format!("{name} must be a whole number from {from} {to}"))
    })
}

/// The context in which a query is parsed.
pub fn present(now: Timestamp, signal: Signal, zone: Option<&str>) -> Result<Present, ApiError> {
    let Some(text) = zone else { return Ok(Present { signal, ..Present::from(now) }) };
    let zone = Zone::parse(text).ok_or_else(|| {
        ApiError::parameter(
            "tz",
            format!("{text:?} is not a time zone; allowed: a name such as Asia/Seoul, +09:00, UTC"),
        )
    })?;
    Ok(Present { now, zone, signal })
}

/// Parses a boolean parameter.
pub fn flag(name: &'static str, text: Option<&str>) -> Result<bool, ApiError> {
    match text {
        None | Some("false") => Ok(false),
        Some("true") => Ok(true),
        Some(_) => Err(ApiError::parameter(name, format!("{name} must be true or false"))),
    }
}

/// The name of a field as it is written in a query.
pub fn field(name: &'static str, text: Option<&str>, signal: Signal) -> Result<Field, ApiError> {
    let text = text.ok_or_else(|| ApiError::parameter(name, format!("{name} must be a field name")))?;
    search_lang::parse_field(text, signal).map_err(|error| ApiError::parameter(name, error.to_string()))
}

/// The range with an end: an open one would make buckets up to the end of time.
pub fn closed(range: TimeRange, has_end: bool, now: Timestamp) -> TimeRange {
    let end = if has_end { range.end } else { now.saturating_add(Duration::from_nanos(1)) };
    TimeRange { start: range.start, end }
}

/// A JSON body has numbers where a query string has text.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(description = "")]
#[expect(missing_docs, reason = "comments on the variants would change the schema")]
pub enum TextOrNumber {
    Text(String),
    Number(i64),
}

/// Reads a number from a JSON body or a query string.
pub fn text_or_number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    Ok(Option::<TextOrNumber>::deserialize(deserializer)?.map(|value| match value {
        TextOrNumber::Text(text) => text,
        TextOrNumber::Number(number) => number.to_string(),
    }))
}

/// Reads a flag from a JSON body or a query string.
pub fn text_or_flag<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum TextOrFlag {
        Text(String),
        Flag(bool),
    }
    Ok(Option::<TextOrFlag>::deserialize(deserializer)?.map(|value| match value {
        TextOrFlag::Text(text) => text,
        TextOrFlag::Flag(flag) => flag.to_string(),
    }))
}

/// The id of a trace as people and programs write it. Some leave out zeros at its beginning.
pub fn parse_trace_id(text: &str) -> Result<TraceId, ApiError> {
    let digits = text.trim();
    let padded = if digits.is_empty() { String::new() } else { format!("{digits:0>32}") };
    padded.parse().map_err(|_| ApiError::new(ErrorClass::Invalid, wording::query::invalid_trace_id(text)))
}

#[cfg(test)]
mod tests;
