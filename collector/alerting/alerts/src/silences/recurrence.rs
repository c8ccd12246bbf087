//! The weekly schedule of a recurring silence: days, a range of the time of day, and a time zone.
//!
//! Always true:
//! - an occurrence belongs to the day on which it starts, and ends within a day on the zone's clocks;
//! - a time that a change of clocks skips means the end of the gap, and one that it repeats means the first of the two.
//!
//! Start at [`Recurrence::occurrences`].

use basics::{ByteReader, Timestamp};
use model::Zone;
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::tenant_file::put_text;
use std::ops::Range;
use wording::Wording;

const MINUTE_MS: i64 = 60_000;
const DAY_MINUTES: u16 = 24 * 60;
const DAY_MS: i64 = DAY_MINUTES as i64 * MINUTE_MS;
const DAY_NAMES: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
/// 1970-01-01 was a Thursday.
const WEEKDAY_OF_EPOCH: i64 = 3;

/// A weekly schedule.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct NewRecurrence {
    /// The days on which an occurrence starts: `mon` to `sun`, or ranges such as `mon-fri`.
    days: Vec<String>,
    /// The time of day at which an occurrence starts, such as `22:00`.
    from: String,
    /// The time of day at which it ends. If that is not after `from`, it is on the next day.
    to: String,
    /// The time zone of the days and times, such as `Asia/Seoul`.
    time_zone: String,
}

/// When a recurring silence applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Recurrence {
    /// One bit for each day of the week, with Monday in the lowest.
    days: u8,
    /// In minutes since midnight.
    from_minute: u16,
    to_minute: u16,
    zone: Zone,
}

impl NewRecurrence {
    pub(super) fn checked(&self) -> Result<Recurrence, ApiError> {
        let invalid = |message: Wording| ApiError::parameter("repeat", message);
        let days = parse_days(&self.days).ok_or_else(|| invalid(wording::alerting::no_weekday()))?;
        let invalid_time = || invalid(wording::alerting::invalid_time_of_day());
        let from_minute = parse_time_of_day(&self.from).ok_or_else(invalid_time)?;
        let to_minute = parse_time_of_day(&self.to).ok_or_else(invalid_time)?;
        if from_minute == DAY_MINUTES {
            return Err(invalid(wording::alerting::silence_starts_at_midnight()));
        }
        let zone = Zone::parse(&self.time_zone).ok_or_else(|| invalid(wording::alerting::unknown_time_zone()))?;
        Ok(Recurrence { days, from_minute, to_minute, zone })
    }
}

impl Recurrence {
    /// The days on which an occurrence starts, as `mon` to `sun`.
    pub fn days(&self) -> Vec<&'static str> {
        let chosen = DAY_NAMES.iter().enumerate().filter(|(index, _)| self.days >> index & 1 == 1);
        chosen.map(|(_, name)| &name[..3]).collect()
    }

    /// The time of day at which an occurrence starts, as `22:00`.
    pub fn start_time(&self) -> String {
        format_time_of_day(self.from_minute)
    }

    /// The time of day at which an occurrence ends.
    pub fn end_time(&self) -> String {
        format_time_of_day(self.to_minute)
    }

    /// The time zone of the days and times.
    pub fn zone(&self) -> Zone {
        self.zone
    }

    /// The occurrences that overlap a range, in order and uncut. Times are in milliseconds since 1970.
    pub(super) fn occurrences(self, within_ms: Range<i64>) -> impl Iterator<Item = Range<i64>> {
        // An occurrence of the day before may reach into the range.
        let first_day = self.wall_ms(within_ms.start).div_euclid(DAY_MS) - 1;
        // Where clocks are put back across midnight, a day starts before the previous one has ended.
        let last_day = self.wall_ms(within_ms.end).div_euclid(DAY_MS) + 1;
        (first_day..=last_day)
            .filter_map(move |day| self.occurrence_on(day))
            .filter(move |occurrence| occurrence.end > within_ms.start && occurrence.start < within_ms.end)
    }

    /// `day` is counted from 1970-01-01. A day has no occurrence if its clocks skip the whole range.
    fn occurrence_on(self, day: i64) -> Option<Range<i64>> {
        let weekday = (day + WEEKDAY_OF_EPOCH).rem_euclid(7);
        if self.days >> weekday & 1 == 0 {
            return None;
        }
        let last_day = if self.to_minute > self.from_minute { day } else { day + 1 };
        let start_ms = self.moment_ms(day * DAY_MS + i64::from(self.from_minute) * MINUTE_MS);
        let end_ms = self.moment_ms(last_day * DAY_MS + i64::from(self.to_minute) * MINUTE_MS);
        (start_ms < end_ms).then_some(start_ms..end_ms)
    }

    /// What the zone's clocks show at a moment.
    fn wall_ms(self, time_ms: i64) -> i64 {
        time_ms.saturating_add(self.zone.nanos_ahead(Timestamp::from_millis(time_ms)) / 1_000_000)
    }

    /// The first moment at which the zone's clocks show this time or a later one.
    fn moment_ms(self, wall_ms: i64) -> i64 {
        let mut moment_ms = self.zone.moment(Timestamp::from_millis(wall_ms)).as_millis();
        // `Zone::moment` leaves a gap in steps of 15 minutes, so it may overshoot the end of the gap.
        while self.wall_ms(moment_ms - MINUTE_MS) > wall_ms {
            moment_ms -= MINUTE_MS;
        }
        moment_ms
    }

    pub(super) fn write(&self, out: &mut Vec<u8>) {
        out.push(self.days);
        out.extend(self.from_minute.to_le_bytes());
        out.extend(self.to_minute.to_le_bytes());
        put_text(out, &self.zone.to_string());
    }

    pub(super) fn read(input: &mut ByteReader<'_>) -> Option<Recurrence> {
        let days = input.u8()?;
        let from_minute = input.u16()?;
        let to_minute = input.u16()?;
        let zone = Zone::parse(input.text()?)?;
        let is_valid = (1..1 << 7).contains(&days) && from_minute < DAY_MINUTES && to_minute <= DAY_MINUTES;
        is_valid.then_some(Recurrence { days, from_minute, to_minute, zone })
    }
}

/// Reads days and ranges of days. A range may wrap around the week, as `fri-mon` does.
fn parse_days(terms: &[String]) -> Option<u8> {
    let mut days = 0;
    for term in terms {
        let (first, last) = term.split_once('-').unwrap_or((term, term));
        let first = parse_day(first)?;
        let count = (parse_day(last)? + 7 - first) % 7 + 1;
        for day in first..first + count {
            days |= 1 << (day % 7);
        }
    }
    (days != 0).then_some(days)
}

/// Reads `sat` or `Saturday`. Monday is 0.
fn parse_day(text: &str) -> Option<usize> {
    let text = text.trim().to_ascii_lowercase();
    DAY_NAMES.iter().position(|name| text.len() >= 3 && name.starts_with(&text))
}

/// Reads `22:30` as minutes since midnight.
fn parse_time_of_day(text: &str) -> Option<u16> {
    let (hour_digits, minute_digits) = text.trim().split_once(':')?;
    let hours = u16::from(hour_digits.parse::<u8>().ok()?);
    let minutes = u16::from(minute_digits.parse::<u8>().ok()?);
    let total = hours * 60 + minutes;
    (minute_digits.len() == 2 && minutes < 60 && total <= DAY_MINUTES).then_some(total)
}

fn format_time_of_day(minute: u16) -> String {
    format!("{:02}:{:02}", minute / 60, minute % 60)
}

#[cfg(test)]
mod tests;
