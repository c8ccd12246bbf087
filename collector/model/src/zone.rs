//! Time zones, and steps of time that begin where a person's day or week does.
//!
//! This is the only file that knows the database of time zones, which is built into the program: what a zone means does not
//! depend on the machine.

use crate::signal::Signal;
use basics::Timestamp;
use chrono::{DateTime, NaiveDateTime, Offset, TimeDelta, TimeZone, Utc};
use std::fmt;
use std::time::Duration;

/// A time zone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum Zone {
    /// Universal time.
    #[default]
    Utc,
    /// This many seconds ahead of universal time.
    Fixed(i32),
    /// A zone of the IANA database, with its changes over the years.
    Named(chrono_tz::Tz),
}

/// The context for parsing a query: the base of relative and local times, and the signal whose fields it names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Present {
    /// The current time.
    pub now: Timestamp,
    /// Where days begin, and what a time without a zone means.
    pub zone: Zone,
    /// The signal that is queried, which determines what field names mean.
    pub signal: Signal,
}

impl From<Timestamp> for Present {
    fn from(now: Timestamp) -> Present {
        Present { now, zone: Zone::Utc, signal: Signal::Logs }
    }
}

const SECONDS_PER_MINUTE: i32 = 60;
const SECONDS_PER_HOUR: i32 = 3_600;
/// No zone was ever further from universal time than sixteen hours.
const OFFSET_HOURS_MAX: i32 = 18;
const NANOS_PER_SECOND: i64 = 1_000_000_000;
const DAY: Duration = Duration::from_secs(86_400);
/// 1970-01-01 was a Thursday; the Monday before is this day, counted from there.
const FIRST_MONDAY: i64 = -3;
/// Clocks that are put forward at midnight skip no more than this.
const GAP_STEPS: i32 = 24 * 4;

impl Zone {
    /// Reads `UTC`, `Z`, an offset (`+09:00`, `-0530`, `+9`) or a name of the IANA database (`Asia/Seoul`).
    pub fn parse(text: &str) -> Option<Zone> {
        match text {
            "UTC" | "utc" | "Z" | "z" | "GMT" => Some(Zone::Utc),
            _ => offset(text).map(Zone::Fixed).or_else(|| text.parse().ok().map(Zone::Named)),
        }
    }

    /// How far its clocks are ahead of universal time at a moment, in nanoseconds.
    pub fn nanos_ahead(self, time: Timestamp) -> i64 {
        let seconds = match self {
            Zone::Utc => 0,
            Zone::Fixed(seconds) => seconds,
            Zone::Named(zone) => zone.offset_from_utc_datetime(&universal(time)).fix().local_minus_utc(),
        };
        i64::from(seconds) * NANOS_PER_SECOND
    }

    /// The moment at which its clocks show the wall time `shown`. A repeated time resolves to its first occurrence, a
    /// skipped one to the end of the gap.
    pub fn moment(self, shown: Timestamp) -> Timestamp {
        match self {
            Zone::Utc => shown,
            Zone::Fixed(seconds) => {
                Timestamp(shown.0.saturating_sub(i64::from(seconds).saturating_mul(NANOS_PER_SECOND)))
            }
            Zone::Named(zone) => {
                let shown_then = universal(shown);
                let quarters = (0..GAP_STEPS).map(|step| shown_then + TimeDelta::minutes(i64::from(step) * 15));
                let found = quarters.filter_map(|local| zone.from_local_datetime(&local).earliest()).next();
                let found = found.and_then(|found| found.with_timezone(&Utc).timestamp_nanos_opt());
                found.map_or(shown, Timestamp)
            }
        }
    }

    /// The beginning of the day that a moment is in.
    pub fn midnight(self, time: Timestamp) -> Timestamp {
        TimeStep { width: DAY, zone: self }.start(time)
    }

    /// The day that a moment is in, counted from 1970-01-01.
    fn day(self, time: Timestamp) -> i64 {
        let shown = i128::from(time.0) + i128::from(self.nanos_ahead(time));
        let day = shown.div_euclid(i128::from(NANOS_PER_SECOND) * 86_400);
        i64::try_from(day).unwrap_or_default()
    }

    fn start_of_day(self, day: i64) -> Timestamp {
        let shown = i128::from(day) * 86_400 * i128::from(NANOS_PER_SECOND);
        match i64::try_from(shown) {
            Ok(shown) => self.moment(Timestamp(shown)),
            Err(_) if day < 0 => Timestamp::MIN,
            Err(_) => Timestamp::MAX,
        }
    }
}

impl fmt::Display for Zone {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Zone::Utc => out.write_str("UTC"),
            Zone::Named(zone) => out.write_str(zone.name()),
            Zone::Fixed(seconds) => {
                let sign = if *seconds < 0 { '-' } else { '+' };
                let minutes = seconds.unsigned_abs() / 60;
                write!(out, "{sign}{:02}:{:02}", minutes / 60, minutes % 60)
            }
        }
    }
}

/// Steps of one width. Those of whole days begin at midnight of the zone, those of whole weeks on a Monday. All others are
/// counted from 1970 in universal time, and from midnight in every other zone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimeStep {
    /// How long a step is. Days are as long as their zone has them.
    pub width: Duration,
    /// The zone in which days begin.
    pub zone: Zone,
}

impl TimeStep {
    /// Steps of universal time.
    pub fn utc(width: Duration) -> TimeStep {
        TimeStep { width, zone: Zone::Utc }
    }

    /// The first moment of the step that a moment is in, or the first representable one.
    pub fn start(self, time: Timestamp) -> Timestamp {
        if let Some(days) = self.days() {
            let first = if days % 7 == 0 { FIRST_MONDAY } else { 0 };
            let day = self.zone.day(time);
            return self.zone.start_of_day(first + (day - first).div_euclid(days) * days);
        }
        let width = i128::try_from(self.width.as_nanos()).unwrap_or(i128::MAX).max(1);
        let origin = if self.is_even() { 0 } else { i128::from(self.zone.midnight(time).0) };
        let start = origin + (i128::from(time.0) - origin).div_euclid(width).saturating_mul(width);
        Timestamp(i64::try_from(start).unwrap_or(i64::MIN))
    }

    /// The first moment of the step after the one that begins at `start`.
    pub fn next(self, start: Timestamp) -> Timestamp {
        if let Some(days) = self.days() {
            return self.zone.start_of_day(self.zone.day(start) + days);
        }
        let behind = start.saturating_add(self.width);
        if self.is_even() { behind } else { behind.min(self.zone.start_of_day(self.zone.day(start) + 1)) }
    }

    /// True where every step is as long as the others and begins at a multiple of its width since 1970.
    pub fn is_even(self) -> bool {
        self.zone == Zone::Utc && self.days().is_none_or(|days| days % 7 != 0)
    }

    fn days(self) -> Option<i64> {
        let seconds = self.width.as_secs();
        let is_whole = seconds > 0 && self.width.subsec_nanos() == 0 && seconds.is_multiple_of(DAY.as_secs());
        if is_whole { i64::try_from(seconds / DAY.as_secs()).ok() } else { None }
    }
}

fn universal(time: Timestamp) -> NaiveDateTime {
    DateTime::from_timestamp_nanos(time.0).naive_utc()
}

/// Seconds ahead of universal time. A `+` may have become a space in a URL.
fn offset(text: &str) -> Option<i32> {
    let (sign, digits) = match text.split_at_checked(1)? {
        ("+" | " ", digits) => (1, digits),
        ("-", digits) => (-1, digits),
        _ => return None,
    };
    let (hours, minutes) = match digits.split_once(':') {
        Some(parts) => parts,
        None if digits.len() == 4 => digits.split_at_checked(2)?,
        None => (digits, "0"),
    };
    let hours = parse_digits(hours)?;
    let minutes = parse_digits(minutes)?;
    let is_offset = hours <= OFFSET_HOURS_MAX && minutes < 60;
    is_offset.then_some(sign * (hours * SECONDS_PER_HOUR + minutes * SECONDS_PER_MINUTE))
}

/// Reads hours or minutes of one or two digits, without a sign.
fn parse_digits(text: &str) -> Option<i32> {
    let is_number = matches!(text.len(), 1 | 2) && text.bytes().all(|byte| byte.is_ascii_digit());
    if is_number { text.parse().ok() } else { None }
}

#[cfg(test)]
mod tests;
