//! Times as people write them.

use basics::Timestamp;
use basics::quantity::parse_duration;
use model::{Present, TimeStep, Zone};
use std::time::Duration;

/// A time as it was written: it covers all moments that would be written that way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Span {
    /// The first moment.
    pub(crate) start: Timestamp,
    /// The first moment after the span.
    pub(crate) end: Timestamp,
}

impl Span {
    fn new(start: Timestamp, width: Duration) -> Span {
        Span { start, end: start.saturating_add(width) }
    }

    fn day(start: Timestamp, zone: Zone) -> Span {
        Span { start, end: TimeStep { width: DAY, zone }.next(start) }
    }

    /// True for what names one nanosecond, as a distance from the present does.
    pub(crate) fn is_moment(&self) -> bool {
        self.end.since(self.start) <= MOMENT
    }
}

/// Reads a time: a moment, or a distance from the present. What names a span, such as a day, is its first moment.
///
/// Moments: RFC 3339; the same without zone (that of `present`), without seconds, or without the time of day; `today` and
/// `yesterday`; a time of today, such as `12:30`; a number of 10, 13, 16 or 19 digits counts seconds, milliseconds, microseconds or
/// nanoseconds since 1970. Distances: `now`, `-1h`, `now-1h30m`, `+5m`; without a sign they lie in the past.
/// Units are `ns us µs ms s m h d w y`. `None` for all else and beyond the nameable range.
pub fn parse_time(text: &str, present: impl Into<Present>) -> Option<Timestamp> {
    let present = present.into();
    parse_span(text, present).map(|span| span.start).or_else(|| time_of_today(text.trim(), present))
}

/// Reads `9:30` or `12:30:15`.
fn time_of_today(text: &str, present: Present) -> Option<Timestamp> {
    let (hour, _) = text.split_once(':')?;
    let padding = if hour.len() == 1 { "0" } else { "" };
    let wall_time = Timestamp(present.now.0.checked_add(present.zone.nanos_ahead(present.now))?).to_string();
    let (date, _) = wall_time.split_once('T')?;
    moment(&format!("{date}T{padding}{text}"), present.zone).map(|span| span.start)
}

/// Reads a time with all that it covers.
pub(crate) fn parse_span(text: &str, present: Present) -> Option<Span> {
    let text = text.trim();
    let Present { now, zone, .. } = present;
    match text {
        "now" => Some(Span::new(now, MOMENT)),
        "today" => Some(Span::day(zone.midnight(now), zone)),
        "yesterday" => {
            let before = zone.midnight(now).saturating_sub(MOMENT);
            Some(Span::day(zone.midnight(before), zone))
        }
        _ => since_1970(text)
            .or_else(|| relative(text, now).map(|time| Span::new(time, MOMENT)))
            .or_else(|| moment(text, zone)),
    }
}

const MOMENT: Duration = Duration::from_nanos(1);
const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);
const DAY: Duration = Duration::from_secs(86_400);

fn since_1970(text: &str) -> Option<Span> {
    if !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let nanos_each: u32 = match text.len() {
        10 => 1_000_000_000,
        13 => 1_000_000,
        16 => 1_000,
        19 => 1,
        _ => return None,
    };
    let start = text.parse::<i64>().ok()?.checked_mul(i64::from(nanos_each)).map(Timestamp)?;
    Some(Span::new(start, Duration::from_nanos(u64::from(nanos_each))))
}

fn relative(text: &str, now: Timestamp) -> Option<Timestamp> {
    let text = text.strip_prefix("now").unwrap_or(text);
    match text.strip_prefix('+') {
        Some(later) => Some(now.saturating_add(parse_duration(later).ok()?)),
        None => Some(now.saturating_sub(parse_duration(text.strip_prefix('-').unwrap_or(text)).ok()?)),
    }
}

/// RFC 3339, and without what it demands but people leave out.
fn moment(text: &str, zone: Zone) -> Option<Span> {
    let (_, time_of_day) = text.split_at_checked("2026-11-24".len())?;
    if time_of_day.is_empty() {
        return Some(Span::day(zone.moment(Timestamp::parse_rfc3339(text)?), zone));
    }
    let has_zone = time_of_day.ends_with(['Z', 'z']) || time_of_day.contains(['+', '-']);
    let (minutes, rest) = text.split_at_checked("2026-11-24T10:30".len())?;
    let has_seconds = rest.starts_with(':');
    let whole = format!("{minutes}{}{rest}{}", if has_seconds { "" } else { ":00" }, if has_zone { "" } else { "Z" });
    let time = Timestamp::parse_rfc3339(&whole)?;
    let start = if has_zone { time } else { zone.moment(time) };
    let fraction = rest.split_once('.').map_or("", |(_, fraction)| fraction);
    let digits = fraction.bytes().take_while(u8::is_ascii_digit).count().min(9);
    let width = match (has_seconds, u32::try_from(digits)) {
        (false, _) => MINUTE,
        (true, Ok(digits)) => SECOND / 10u32.pow(digits),
        (true, Err(_)) => SECOND,
    };
    Some(Span::new(start, width))
}

#[cfg(test)]
mod tests;
