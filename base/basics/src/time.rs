//! Times: nanoseconds since 1970 in UTC, provided by a [`Clock`].

use chrono::{DateTime, NaiveDate, SecondsFormat};
use std::fmt;
use std::time::Duration;

/// A moment: nanoseconds since 1970-01-01T00:00:00Z, leap seconds not counted. Covers 1677 to 2262.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Timestamp(pub i64);

const NANOS_PER_SECOND: i64 = 1_000_000_000;
const SECONDS_PER_DAY: i64 = 86_400;

impl Timestamp {
    /// The earliest moment that can be named.
    pub const MIN: Timestamp = Timestamp(i64::MIN);
    /// The latest moment that can be named.
    pub const MAX: Timestamp = Timestamp(i64::MAX);

    /// Builds from whole seconds since 1970; too far away becomes the nearest nameable moment.
    pub fn from_seconds(seconds: i64) -> Timestamp {
        Timestamp(seconds.saturating_mul(NANOS_PER_SECOND))
    }

    /// Builds from milliseconds since 1970; too far away becomes the nearest nameable moment.
    pub fn from_millis(millis: i64) -> Timestamp {
        Timestamp(millis.saturating_mul(1_000_000))
    }

    /// Builds from the unsigned nanoseconds of OTLP; `None` beyond the year 2262.
    pub fn from_unsigned_nanos(nanos: u64) -> Option<Timestamp> {
        i64::try_from(nanos).ok().map(Timestamp)
    }

    /// Whole milliseconds since 1970, rounded down.
    #[inline]
    pub fn as_millis(self) -> i64 {
        self.0.div_euclid(1_000_000)
    }

    /// The moment `later` after this one, or the last nameable one.
    pub fn saturating_add(self, later: Duration) -> Timestamp {
        let nanos = u64::try_from(later.as_nanos()).unwrap_or(u64::MAX);
        Timestamp(self.0.saturating_add_unsigned(nanos))
    }

    /// The moment `earlier` before this one, or the first nameable one.
    pub fn saturating_sub(self, earlier: Duration) -> Timestamp {
        let nanos = u64::try_from(earlier.as_nanos()).unwrap_or(u64::MAX);
        Timestamp(self.0.saturating_sub_unsigned(nanos))
    }

    /// Time from `earlier` to this moment; zero when `earlier` is later.
    pub fn since(self, earlier: Timestamp) -> Duration {
        let nanos = i128::from(self.0) - i128::from(earlier.0);
        Duration::from_nanos(u64::try_from(nanos.max(0)).unwrap_or(u64::MAX))
    }

    /// Reads RFC 3339 (`2026-11-24T10:30:00.5+01:00`), a date alone (midnight UTC), or either with a space for the `T`.
    ///
    /// Returns `None` for anything else, for impossible dates and beyond the nameable range.
    pub fn parse_rfc3339(text: &str) -> Option<Timestamp> {
        parse_rfc3339(text.as_bytes())
    }
}

/// RFC 3339 in UTC with as many fraction digits as are needed in threes: none, milli, micro or nano.
impl fmt::Display for Timestamp {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&DateTime::from_timestamp_nanos(self.0).to_rfc3339_opts(SecondsFormat::AutoSi, true))
    }
}

/// The whole milliseconds of a duration, for arithmetic with [`Timestamp::as_millis`]. Saturates.
#[inline]
pub fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

/// Like [`millis`], for unsigned fields of responses and logs.
#[inline]
pub fn unsigned_millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Where time comes from: the system's clock, or one that a test moves by hand.
pub trait Clock: Send + Sync + 'static {
    /// The wall time. May jump in both directions.
    fn now(&self) -> Timestamp;
    /// Time since an arbitrary start. Never goes back; the one to measure durations with.
    fn monotonic(&self) -> Duration;
}

/// chrono's parser refuses a date without a time, which queries and log lines have.
fn parse_rfc3339(text: &[u8]) -> Option<Timestamp> {
    let year = digits(text.get(0..4)?)?;
    let month = digits(after(text, 4, b"-")?.get(0..2)?)?;
    let day = digits(after(text, 7, b"-")?.get(0..2)?)?;
    let date = NaiveDate::from_ymd_opt(year.try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?)?;
    let days = i64::from(date.to_epoch_days());
    if text.len() == 10 {
        return days.checked_mul(SECONDS_PER_DAY)?.checked_mul(NANOS_PER_SECOND).map(Timestamp);
    }
    let time = after(text, 10, b"Tt ")?;
    let hour = digits(time.get(0..2)?)?;
    let minute = digits(after(time, 2, b":")?.get(0..2)?)?;
    let second = digits(after(time, 5, b":")?.get(0..2)?)?;
    if hour > 23 || minute > 59 || second > 60 {
        return None;
    }
    let (nanos, zone) = fraction(time.get(8..)?)?;
    let offset_seconds = zone_offset(zone)?;
    let seconds =
        days.checked_mul(SECONDS_PER_DAY)?.checked_add(hour * 3600 + minute * 60 + second - offset_seconds)?;
    // In 128 bits, because -1 second and 999 million nanoseconds may be nameable where -1 second is not.
    let total = i128::from(seconds) * i128::from(NANOS_PER_SECOND) + i128::from(nanos);
    i64::try_from(total).ok().map(Timestamp)
}

/// The text after the separator at `at`, if one of `separators` is there.
fn after<'a>(text: &'a [u8], at: usize, separators: &[u8]) -> Option<&'a [u8]> {
    let separator = text.get(at)?;
    if separators.contains(separator) { text.get(at + 1..) } else { None }
}

fn digits(text: &[u8]) -> Option<i64> {
    let mut number = 0i64;
    for byte in text {
        if !byte.is_ascii_digit() {
            return None;
        }
        number = number * 10 + i64::from(byte - b'0');
    }
    Some(number)
}

/// Nanoseconds of an optional `.123`, and the text after it. Digits past the ninth are cut.
fn fraction(text: &[u8]) -> Option<(i64, &[u8])> {
    let Some(rest) = text.strip_prefix(b".") else { return Some((0, text)) };
    let length = rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
    if length == 0 {
        return None;
    }
    let kept = length.min(9);
    let scale = 10i64.pow(9 - u32::try_from(kept).ok()?);
    Some((digits(rest.get(..kept)?)? * scale, rest.get(length..)?))
}

/// Seconds east of Greenwich of `Z` or `+01:00`.
fn zone_offset(zone: &[u8]) -> Option<i64> {
    match zone {
        b"Z" | b"z" => Some(0),
        [sign @ (b'+' | b'-'), rest @ ..] if rest.len() == 5 => {
            let hours = digits(rest.get(0..2)?)?;
            let minutes = digits(after(rest, 2, b":")?)?;
            if hours > 23 || minutes > 59 {
                return None;
            }
            let seconds = hours * 3600 + minutes * 60;
            Some(if *sign == b'-' { -seconds } else { seconds })
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests;
