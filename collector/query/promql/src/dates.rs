//! Parts of a date, in UTC, of a time in seconds.

use crate::plan::function::DatePart;
use chrono::{DateTime, Datelike, Timelike};

/// The Gregorian calendar repeats every 400 years, weekdays included.
const CYCLE_SECONDS: i64 = 146_097 * 86_400;

/// Returns one part of a Unix time. Fractions of a second are ignored.
pub(crate) fn part(part: DatePart, seconds: f64) -> f64 {
    if seconds.is_nan() {
        return f64::NAN;
    }
    #[expect(clippy::cast_possible_truncation, reason = "the cast drops the fraction, and saturates")]
    let seconds = seconds as i64;
    // PromQL's times exceed chrono's range, so the date is computed within the first cycle after 1970.
    let time = DateTime::from_timestamp(seconds.rem_euclid(CYCLE_SECONDS), 0).expect("it is before the year 2370");
    match part {
        DatePart::Minute => time.minute().into(),
        DatePart::Hour => time.hour().into(),
        DatePart::DayOfWeek => time.weekday().num_days_from_sunday().into(),
        DatePart::DayOfMonth => time.day().into(),
        DatePart::DayOfYear => time.ordinal().into(),
        DatePart::DaysInMonth => time.num_days_in_month().into(),
        DatePart::Month => time.month().into(),
        DatePart::Year => (i64::from(time.year()) + 400 * seconds.div_euclid(CYCLE_SECONDS)) as f64,
    }
}

#[cfg(test)]
mod tests;
