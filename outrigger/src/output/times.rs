//! Prints times for people: rounded, and in the zone of the command.

use crate::zone;
use basics::Timestamp;
use collector::client::Zone;
use service::json::Time;

const NANOS_PER_SECOND: i64 = 1_000_000_000;
const NANOS_PER_MILLISECOND: i64 = 1_000_000;

/// A time to the second: `2026-11-24T10:30:00Z`, or `2026-11-24T19:30:00+09:00`.
pub(crate) fn second(time: Time) -> String {
    let (wall_time, offset) = split(time.timestamp(), zone::chosen().unwrap_or_default());
    wall_time + &offset
}

/// Like [`second`], for a time in RFC 3339. Any other text stays.
pub(crate) fn second_from_text(text: &str) -> String {
    Timestamp::parse_rfc3339(text).map_or_else(|| text.to_owned(), |time| second(Time::new(time)))
}

/// A time to the millisecond, for what is listed in the order of time.
pub(crate) fn millisecond(time: Timestamp) -> String {
    let (wall_time, offset) = split(time, zone::chosen().unwrap_or_default());
    let millis = time.0.rem_euclid(NANOS_PER_SECOND) / NANOS_PER_MILLISECOND;
    format!("{wall_time}.{millis:03}{offset}")
}

/// Like [`millisecond`], for a time in RFC 3339. Any other text stays.
pub(crate) fn millisecond_from_text(text: &str) -> String {
    Timestamp::parse_rfc3339(text).map_or_else(|| text.to_owned(), millisecond)
}

/// The hour and the minute, with the zone: `19:30 Asia/Seoul`.
pub(crate) fn minute_of_day(time: Timestamp) -> String {
    let zone = zone::chosen().unwrap_or_default();
    let (wall_time, _) = split(time, zone);
    let (_, time_of_day) = wall_time.split_once('T').unwrap_or_default();
    format!("{time_of_day:.5} {zone}")
}

/// What the clocks of a zone show, to the second, and their offset.
fn split(time: Timestamp, zone: Zone) -> (String, String) {
    // RFC 3339 has no seconds in an offset.
    let seconds_ahead = zone.nanos_ahead(time) / NANOS_PER_SECOND / 60 * 60;
    let shown = Timestamp(time.0.saturating_add(seconds_ahead * NANOS_PER_SECOND));
    let offset = match i32::try_from(seconds_ahead).unwrap_or_default() {
        0 => "Z".to_owned(),
        seconds => Zone::Fixed(seconds).to_string(),
    };
    (format!("{:.19}", shown.to_string()), offset)
}

#[cfg(test)]
mod tests;
