//! The time in the header of a plain line, in the forms that loggers, web servers and syslog write.
//!
//! The time of day is found first, and the date is read from the words before it. A date after a word of prose belongs to
//! the message, and is not the line's time.
//!
//! Start at [`find`].

use crate::level;
use crate::limits::LINE_HEADER_BYTES_MAX;
use crate::plain::{has_colours, push_without_colours};
use crate::time::{parse_month, scaled_fraction};
use basics::Timestamp;
use chrono::{DateTime, Datelike, NaiveDate};
use model::Zone;
use std::time::Duration;

/// A date without a year is at most this far ahead. Zones are a day apart, and clocks may be wrong.
const AHEAD_MAX: Duration = Duration::from_secs(2 * 86_400);
const WEEKDAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
/// The abbreviations that only one zone has, with their hours east of UTC. `CST`, `IST` and `BST` have several.
const ABBREVIATIONS: [(&[&str], i32); 15] = [
    // The Philippines use it too, but far less often.
    (&["PST"], -8),
    (&["PDT", "MST"], -7),
    (&["MDT"], -6),
    (&["EST"], -5),
    (&["EDT"], -4),
    (&["CET", "WEST"], 1),
    (&["CEST", "EET"], 2),
    (&["EEST", "MSK"], 3),
    (&["WIB", "ICT"], 7),
    (&["HKT", "AWST", "SGT", "WITA"], 8),
    (&["KST", "JST"], 9),
    (&["AEST"], 10),
    (&["AEDT"], 11),
    (&["NZST"], 12),
    (&["NZDT"], 13),
];
/// What separates the parts of a date, or precedes it.
const DATE_BORDERS: [char; 13] = ['-', '/', '.', ' ', ',', ':', '[', ']', '\t', '"', '<', '>', '|'];
/// The client, the identity and the user of an access log, after the name of a virtual host.
const WORDS_BEFORE_MAX: usize = 4;

/// A time as a line shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HeaderTime {
    /// The date and time of day, read as UTC.
    pub shown: Timestamp,
    /// `None` when the line names no zone, or an ambiguous abbreviation.
    pub zone: Option<Zone>,
    /// The offsets of its first byte, and of the byte after its last.
    pub bytes: (usize, usize),
}

impl HeaderTime {
    /// The moment, given the zone of times that name none.
    pub fn in_zone(self, zone: Zone) -> Timestamp {
        self.zone.unwrap_or(zone).moment(self.shown)
    }
}

/// Finds the time of a line. `now` gives the year to a date without one.
pub fn find(line: &str, now: Timestamp) -> Option<HeaderTime> {
    if has_colours(line) {
        let mut plain = String::new();
        push_without_colours(line, &mut plain);
        return in_header(&plain, now);
    }
    in_header(line, now)
}

fn in_header(line: &str, now: Timestamp) -> Option<HeaderTime> {
    let header = line.as_bytes().get(..LINE_HEADER_BYTES_MAX).unwrap_or(line.as_bytes());
    memchr::memchr_iter(b':', header)
        .filter(|at| *at > 0 && is_clock(header, *at))
        .find_map(|colon| around(line, colon, now))
}

/// Whether the colon at `at` is the first one of a time of day.
///
/// Any `:00:00` may be the end of `2026:10:00:00`, or part of an IPv6 address.
fn is_clock(header: &[u8], at: usize) -> bool {
    matches!(
        header.get(at - 1..),
        Some([b'0'..=b'9', b':', b'0'..=b'5', b'0'..=b'9', b':', b'0'..=b'6', b'0'..=b'9', ..])
    )
}

/// Reads the time whose hour ends at `colon`.
fn around(line: &str, colon: usize, now: Timestamp) -> Option<HeaderTime> {
    let (before, after) = line.split_at_checked(colon)?;
    let date_end = before.trim_end_matches(|digit: char| digit.is_ascii_digit());
    let hour: u32 = before.get(date_end.len()..).filter(|hour| hour.len() <= 2)?.parse().ok()?;
    let minute = after.get(1..3)?.parse().ok()?;
    let second = after.get(4..6)?.parse::<u32>().ok()?;
    let mut rest = after.get(6..)?;
    let millis = rest.strip_prefix(':').map(leading_digits).filter(|digits| digits.len() == 3);
    let fraction = rest.strip_prefix(['.', ',']).map(leading_digits).or(millis).unwrap_or("");
    rest = rest.get(fraction.len() + usize::from(!fraction.is_empty())..)?;
    let half = if hour <= 12 { half_of_day(rest) } else { None };
    let hour = half.map_or(hour, |(_, hours)| hour % 12 + hours);
    rest = half.map_or(rest, |(rest, _)| rest);
    let (zone, mut rest) = zone_in(rest).map_or((None, rest), |(zone, rest)| (Some(zone), rest));

    let (start, year, month, day) = date_in(date_end.strip_suffix('T').unwrap_or(date_end), half.is_some(), now)?;
    is_header(line.get(..start)?, rest).then_some(())?;
    let zone = zone.or_else(|| zone_before(line.get(..start)?));
    // Apache and `date` write the year last, after a weekday.
    let has_weekday = WEEKDAYS.iter().any(|name| line.get(..start).is_some_and(|text| text.trim_end().ends_with(name)));
    let last_year = rest.strip_prefix(' ').map(leading_digits).filter(|digits| has_weekday && digits.len() == 4);
    rest = rest.get(last_year.map_or(0, |digits| digits.len() + 1)..)?;
    let nanos = u32::try_from(scaled_fraction(fraction, 9)?).ok()?;
    let in_year = |year| {
        let time = NaiveDate::from_ymd_opt(year, month, day)?.and_hms_nano_opt(hour, minute, second.min(59), nanos)?;
        time.and_utc().timestamp_nanos_opt().map(Timestamp)
    };
    let shown = match year.or_else(|| last_year?.parse().ok()) {
        Some(year) => in_year(year)?,
        None => latest_year(now, in_year)?,
    };
    Some(HeaderTime { shown, zone, bytes: (start, line.len() - rest.len()) })
}

/// The zone in monit's `[KST Jan  9 10:00:00]`, given the text before the date.
fn zone_before(text: &str) -> Option<Zone> {
    let name = text.strip_prefix('[')?.trim_end();
    if name == "UTC" {
        return Some(Zone::Utc);
    }
    let (_, hours) = ABBREVIATIONS.iter().find(|(names, _)| names.contains(&name))?;
    Some(Zone::Fixed(hours * 3_600))
}

/// The latest of the times that `in_year` makes of a date without a year, unless it is still to come.
pub(crate) fn latest_year(now: Timestamp, in_year: impl Fn(i32) -> Option<Timestamp>) -> Option<Timestamp> {
    let latest = now.saturating_add(AHEAD_MAX);
    let year = DateTime::from_timestamp_nanos(latest.0).year();
    // 29 February may be four years back.
    (year - 4..=year).rev().filter_map(in_year).find(|time| *time <= latest)
}

/// Reads ` AM` or ` pm`, but not ` AMQP`. Returns the text after it, and the hours that it adds.
pub(crate) fn half_of_day(text: &str) -> Option<(&str, u32)> {
    // Java and Node.js write a narrow no-break space.
    let text = text.strip_prefix([' ', '\u{202f}'])?;
    let (name, rest) = text.split_at_checked(if text.starts_with('오') { "오전".len() } else { 2 })?;
    if rest.starts_with(char::is_alphanumeric) {
        return None;
    }
    match name {
        "AM" | "am" | "오전" => Some((rest, 0)),
        "PM" | "pm" | "오후" => Some((rest, 12)),
        _ => None,
    }
}

/// The month and the day in `03/01/2026`. The month comes first, unless that gives no date, or a future one in place of today's.
fn month_and_day(year: i32, first: u32, second: u32, now: Timestamp) -> (u32, u32) {
    let today = DateTime::from_timestamp_nanos(now.0).date_naive();
    let days_ahead = |month, day| NaiveDate::from_ymd_opt(year, month, day).map(|date| (date - today).num_days());
    let is_today = matches!((days_ahead(first, second), days_ahead(second, first)), (Some(2..), Some(-1..=1)));
    if first > 12 || is_today { (second, first) } else { (first, second) }
}

/// Reads the date that a text ends with: its offset, year, month and day. A date of numbers with the year last is ambiguous, and
/// counts only before a time with AM or PM.
fn date_in(text: &str, has_half_of_day: bool, now: Timestamp) -> Option<(usize, Option<i32>, u32, u32)> {
    let mut words = text.rsplit(DATE_BORDERS).filter(|word| !word.is_empty());
    let last = words.next()?;
    let second = words.next().unwrap_or("");
    let third = words.next().unwrap_or("");
    let offset = |word: &str| word.as_ptr().addr() - text.as_ptr().addr();
    // klog writes `E1229`.
    if offset(last) == 0
        && last.len() == 5
        && let Some(digits) = last.strip_prefix(['I', 'W', 'E', 'F'])
    {
        return Some((0, None, parse_two_digits(digits.get(..2)?)?, parse_two_digits(digits.get(2..)?)?));
    }
    if let Some((year, month, day)) = parse_full_date([third, second, last], has_half_of_day, now) {
        return Some((offset(third), Some(year), month, day));
    }
    let month = parse_month_name(second)?;
    let day = parse_two_digits(last)?;
    Some((offset(second), None, month, day))
}

/// Reads year, month and day from three words in any of the usual orders.
fn parse_full_date(words: [&str; 3], has_half_of_day: bool, now: Timestamp) -> Option<(i32, u32, u32)> {
    let [first, second, last] = words;
    if let Some(year) = parse_year(first) {
        let month = parse_two_digits(second).or_else(|| parse_month_name(second))?;
        return Some((year, month, parse_two_digits(last)?));
    }
    let year = parse_year(last)?;
    if let Some(month) = parse_month_name(second) {
        return Some((year, month, parse_two_digits(first)?));
    }
    if let Some(month) = parse_month_name(first) {
        return Some((year, month, parse_two_digits(second)?));
    }
    if !has_half_of_day {
        return None;
    }
    let (month, day) = month_and_day(year, parse_two_digits(first)?, parse_two_digits(second)?, now);
    Some((year, month, day))
}

/// Reads a day or a month, with or without a leading zero.
fn parse_two_digits(word: &str) -> Option<u32> {
    if word.len() <= 2 { word.parse().ok() } else { None }
}

/// Reads a year of four digits.
fn parse_year(word: &str) -> Option<i32> {
    if word.len() == 4 { word.parse().ok() } else { None }
}

/// Returns the number of a month such as `Jan`.
fn parse_month_name(word: &str) -> Option<u32> {
    parse_month(word.as_bytes()).map(u32::from)
}

/// Reads `Z`, `+09:00`, ` +0900`, ` UTC`, ` GMT+9` or ` Asia/Seoul`, and returns the text after it.
pub(crate) fn zone_in(text: &str) -> Option<(Zone, &str)> {
    if let Some(rest) = text.strip_prefix('Z') {
        return Some((Zone::Utc, rest));
    }
    if let Some(rest) = text.strip_prefix(" UTC").or_else(|| text.strip_prefix(" GMT")) {
        let Some(digits) = rest.strip_prefix(['+', '-']) else { return Some((Zone::Utc, rest)) };
        let after = digits.trim_start_matches(|next: char| next.is_ascii_digit() || next == ':');
        let offset = rest.get(..rest.len() - after.len())?.trim_end_matches(':');
        // PostgreSQL's prefix `%t-%p` has a process id here.
        let is_process_id = text.starts_with(" UTC-") && offset.len() > 3 && !offset.contains(':');
        return match Zone::parse(offset) {
            Some(zone) if !is_process_id => Some((zone, rest.get(offset.len()..)?)),
            Some(_) | None => Some((Zone::Utc, rest)),
        };
    }
    let text = text.strip_prefix(' ').unwrap_or(text);
    let name = text.split([' ', ']', ':', '>', ',', '|']).next().unwrap_or("");
    if let Some((_, hours)) = ABBREVIATIONS.iter().find(|(names, _)| names.contains(&name)) {
        return Some((Zone::Fixed(hours * 3_600), text.get(name.len()..)?));
    }
    // PHP writes names such as `Asia/Seoul`.
    if name.starts_with(|first: char| first.is_ascii_uppercase())
        && name.contains('/')
        && let Some(zone) = Zone::parse(name)
    {
        return Some((zone, text.get(name.len()..)?));
    }
    let length = match text.as_bytes() {
        [b'+' | b'-', b'0'..=b'1', b'0'..=b'9', b':', b'0'..=b'5', b'0'..=b'9', ..] => 6,
        [b'+' | b'-', b'0'..=b'1', b'0'..=b'9', b'0'..=b'5', b'0'..=b'9', ..] => 5,
        // PostgreSQL's form for a zone without an abbreviation.
        [b'+' | b'-', b'0'..=b'1', b'0'..=b'9', b' ', ..] => 3,
        _ => return None,
    };
    let (offset, rest) = text.split_at_checked(length)?;
    // Any other number with a sign begins the message.
    let has_minutes_of_a_zone = length == 3 || ["00", "30", "45"].iter().any(|minutes| offset.ends_with(minutes));
    if !has_minutes_of_a_zone || rest.starts_with(|next: char| next.is_ascii_digit()) {
        return None;
    }
    Some((Zone::parse(offset)?, rest))
}

/// True for a text that may stand before the time of a line, which `after` follows.
pub(crate) fn is_header(before: &str, after: &str) -> bool {
    let mut words = before.trim_end_matches('[').split_ascii_whitespace();
    !before.starts_with([' ', '\t'])
        && words.clone().count() <= WORDS_BEFORE_MAX
        && (before.ends_with(" [") && before.contains(" - ") || !words.any(|word| is_prose(before, after, word)))
}

/// Whether a word before a time belongs to a sentence rather than a header.
fn is_prose(before: &str, after: &str, word: &str) -> bool {
    let name = word.trim_end_matches([':', ',']);
    // Korean has no case.
    name.chars().all(|letter| letter.is_alphabetic() || matches!(letter, '_' | '\''))
        && name.bytes().any(|byte| byte.is_ascii_lowercase() || !byte.is_ascii())
        && !WEEKDAYS.contains(&name)
        && level::from_text(name).is_none()
        && !(name.contains('_') && names_the_writer(before, after))
}

/// Whether the text around a time suggests that a program's name precedes it.
///
/// `order_db` names a container or a program, unlike `created_at`, if a bar or the line's level follows.
fn names_the_writer(before: &str, after: &str) -> bool {
    let next = after.split_ascii_whitespace().next().unwrap_or("");
    before.contains('|') || level::from_text(next.trim_matches(['[', ']', ':'])).is_some()
}

pub(crate) fn leading_digits(text: &str) -> &str {
    text.split(|next: char| !next.is_ascii_digit()).next().unwrap_or("")
}
