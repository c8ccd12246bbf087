//! The options that select a time range, and the times that people type.
//!
//! Always true: a time that depends on the zone is sent as RFC 3339, so it means the same to every endpoint. A distance from now
//! is sent as it was typed, and counts from the collector's clock.

use crate::failure::Failure;
use crate::zone;
use basics::quantity::parse_duration;
use basics::{Clock, Timestamp};
use collector::client::{Present, Zone, parse_time};
use service::SystemClock;

/// The range of a command that is given none.
const SINCE_DEFAULT: &str = "1h";

/// The time range.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct TimesArgs {
    /// How far back to look, such as 15m or 7d, or a start as in --start [default: 1h]
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, conflicts_with = "start", help_heading = zone::HEADING)]
    #[arg(value_parser = check_since)]
    since: Option<String>,
    /// Start of the time range (inclusive): -2h, 12:00, yesterday, a date, or RFC 3339
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, help_heading = zone::HEADING)]
    start: Option<String>,
    /// End of the time range (exclusive), written like --start
    #[arg(long, visible_alias = "until", value_name = "TIME", allow_hyphen_values = true, help_heading = zone::HEADING)]
    end: Option<String>,
}

impl TimesArgs {
    /// The range between two times.
    pub(crate) fn between(start: Timestamp, end: Timestamp) -> TimesArgs {
        TimesArgs { since: None, start: Some(start.to_string()), end: Some(end.to_string()) }
    }

    /// Whether `--since` or `--start` was given.
    pub(crate) fn has_start(&self) -> bool {
        self.since.is_some() || self.start.is_some()
    }

    /// The parameters of a query: `since`, or `start` and `end`, and `tz`. Without an option, the range is the last hour.
    pub(crate) fn parameters(&self) -> Vec<(&'static str, String)> {
        let mut parameters = self.given_parameters();
        if !self.has_start() && self.end.is_none() {
            parameters.insert(0, ("since", SINCE_DEFAULT.to_owned()));
        }
        parameters
    }

    /// Like [`TimesArgs::parameters`], for an endpoint that has its own default range.
    pub(crate) fn given_parameters(&self) -> Vec<(&'static str, String)> {
        let mut parameters = match &self.since {
            Some(since) if self.end.is_none() && is_duration(since) => vec![("since", since.clone())],
            Some(_) | None => self.given_moments(),
        };
        // The zone also applies to the dates in a query, and to its daily steps.
        parameters.extend(zone::chosen().map(|zone| ("tz", zone.to_string())));
        parameters
    }

    /// `start` and `end` as far as they were given, for an endpoint that has no `since` or no `tz`.
    pub(crate) fn given_moments(&self) -> Vec<(&'static str, String)> {
        let bounds = [("start", self.since.as_ref().or(self.start.as_ref())), ("end", self.end.as_ref())];
        bounds.into_iter().filter_map(|(name, text)| Some((name, moment(text?)))).collect()
    }

    /// Like [`TimesArgs::given_moments`], for an endpoint that needs both.
    pub(crate) fn moments(&self) -> [(&'static str, String); 2] {
        let start = self.since.as_deref().or(self.start.as_deref()).unwrap_or(SINCE_DEFAULT);
        [("start", moment(start)), ("end", moment(self.end.as_deref().unwrap_or("now")))]
    }
}

/// Describes `--since` on a command whose default is not the last hour.
pub(crate) fn since_help(default: &str) -> String {
    format!("How far back to look, such as 15m or 7d, or a start as in --start [default: {default}]")
}

/// Refuses what is neither a duration nor a time. The collector would read `30` as a second in 1970, and select all data.
fn check_since(text: &str) -> Result<String, &'static str> {
    if !is_duration(text) && timestamp(text, Zone::default()).is_err() {
        return Err("expected a duration with its unit, such as 30m or 7d, or a time, such as 12:00");
    }
    Ok(text.to_owned())
}

/// A typed time as a parameter. One that cannot be read stays, and the collector's error names its parameter.
pub(crate) fn moment(text: &str) -> String {
    if is_duration(text) {
        return format!("-{}", text.trim().trim_start_matches('-'));
    }
    let is_relative = text.trim().starts_with("now") || text.trim().starts_with('+');
    match timestamp(text, zone::chosen().unwrap_or_default()) {
        Ok(time) if !is_relative => time.to_string(),
        Ok(_) | Err(_) => text.to_owned(),
    }
}

/// Reads a typed time by this machine's clock.
pub(crate) fn timestamp(text: &str, zone: Zone) -> Result<Timestamp, Failure> {
    let present = Present { zone, ..Present::from(SystemClock::new().now()) };
    parse_time(text, present).ok_or_else(|| {
        Failure::usage(format!("{text:?} is not a time; write it as 22:00, '2026-12-24 22:00' or 2026-12-24T13:00:00Z"))
    })
}

/// Like [`timestamp`], for a time that usually lies ahead. There `2h` would be misread as two hours ago.
pub(crate) fn upcoming_timestamp(text: &str, zone: Zone) -> Result<Timestamp, Failure> {
    if parse_duration(text.trim()).is_ok() {
        return Err(Failure::usage(format!("{text:?} is not a time; write +{text} for that long from now")));
    }
    timestamp(text, zone)
}

/// How long ago a typed time was, such as `5400s`. A duration stays as it is.
pub(crate) fn duration_since(text: &str) -> Result<String, Failure> {
    if is_duration(text) {
        return Ok(text.trim().trim_start_matches('-').to_owned());
    }
    let start = timestamp(text, zone::chosen().unwrap_or_default())?;
    match SystemClock::new().now().since(start).as_secs() {
        0 => Err(Failure::usage(format!("{text:?} is not in the past; check --tz"))),
        seconds => Ok(format!("{seconds}s")),
    }
}

fn is_duration(text: &str) -> bool {
    parse_duration(text.trim().trim_start_matches('-')).is_ok()
}
