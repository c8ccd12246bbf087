//! A format of times, written as for Java's `DateTimeFormatter` or for `strftime`.
//!
//! chrono's parser is not used. It accepts `7` for a year and `123` for `HHmmss`, so formats could not be told apart by trying
//! them. It also knows neither Java's patterns, which users copy from their Logback configuration, nor 오전 and 오후.
//!
//! Start at [`TimeFormat::read`].

use crate::header_time::{half_of_day, latest_year, leading_digits, zone_in};
use crate::limits::CLOCK_BACK_MAX;
use crate::time::{from_number, scaled_fraction};
use basics::Timestamp;
use chrono::{DateTime, NaiveDate};
use model::Zone;
use std::fmt;
use wording::Wording;

pub(crate) const DAY_NANOS: i64 = 86_400 * 1_000_000_000;
const MONTHS: [&str; 12] = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];

/// A compiled format.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TimeFormat {
    pattern: String,
    items: Vec<Item>,
}

/// Why a text is no format.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", self.wording())]
pub enum TimeFormatError {
    /// It has a letter or a `%` directive without a meaning.
    Unknown(String),
    /// It lacks a part that every time needs.
    Lacks(&'static str),
}

impl TimeFormatError {
    /// The message in each language.
    pub fn wording(&self) -> Wording {
        match self {
            TimeFormatError::Unknown(directive) => wording::ingestion::unknown_time_directive(directive),
            TimeFormatError::Lacks(part) => wording::ingestion::incomplete_time_format(part),
        }
    }
}

/// A time as a text shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShownTime {
    /// The date and the time of day, read as UTC. Without a date, it is the time since midnight.
    pub shown: Timestamp,
    /// Whether the text has a date.
    pub has_date: bool,
    /// `None` when the text names no zone.
    pub zone: Option<Zone>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Item {
    Number(Unit),
    MonthName,
    Weekday,
    Fraction,
    /// `%.f`, which includes its dot.
    OptionalFraction,
    HalfOfDay,
    Zone,
    /// Seconds, milliseconds, microseconds or nanoseconds since 1970.
    Epoch,
    Space,
    Literal(char),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Unit {
    Year,
    ShortYear,
    Month,
    Day,
    DayOfYear,
    Hour,
    Minute,
    Second,
}

/// What has been read of a time.
#[derive(Debug, Default)]
struct Parts {
    year: Option<u32>,
    month: Option<u32>,
    day: u32,
    day_of_year: Option<u32>,
    hour: u32,
    minute: u32,
    second: u32,
    nanos: i64,
    /// 0 before noon, and 12 after it.
    half_hours: Option<u32>,
    zone: Option<Zone>,
    epoch: Option<Timestamp>,
}

impl TimeFormat {
    /// Compiles `yyyy-MM-dd HH:mm:ss.SSS`, `%Y-%m-%d %H:%M:%S`, or `unix` for a number since 1970.
    ///
    /// # Errors
    /// When it has an unknown letter, or lacks the hour, the minute or half of a date.
    pub fn new(pattern: &str) -> Result<TimeFormat, TimeFormatError> {
        let format = TimeFormat::partial(pattern)?;
        if format.is_epoch() {
            return Ok(format);
        }
        let has_month = format.has(Unit::Month) || format.items.contains(&Item::MonthName);
        let needs_date = (has_month || format.has(Unit::Day) || format.has_year()) && !format.has(Unit::DayOfYear);
        let required = [
            ("hour", format.has(Unit::Hour)),
            ("minute", format.has(Unit::Minute)),
            ("month", has_month || !needs_date),
            ("day", format.has(Unit::Day) || !needs_date),
        ];
        match required.into_iter().find(|(_, is_present)| !is_present) {
            Some((name, _)) => Err(TimeFormatError::Lacks(name)),
            None => Ok(format),
        }
    }

    /// Compiles a format that may be only a date.
    pub(crate) fn partial(pattern: &str) -> Result<TimeFormat, TimeFormatError> {
        let mut items = match pattern {
            "unix" => vec![Item::Epoch],
            _ if pattern.contains('%') => strftime_items(pattern)?,
            _ => java_items(pattern)?,
        };
        // Beside a month, `DD` is meant as in Moment.js.
        if items.contains(&Item::Number(Unit::Month)) || items.contains(&Item::MonthName) {
            for item in items.iter_mut().filter(|item| **item == Item::Number(Unit::DayOfYear)) {
                *item = Item::Number(Unit::Day);
            }
        }
        items.dedup_by(|next, previous| *next == Item::Space && *previous == Item::Space);
        Ok(TimeFormat { pattern: pattern.to_owned(), items })
    }

    /// Reads the time that a text begins with, and returns the text after it. `now` gives the year to a date without one.
    ///
    /// A fraction, AM or PM, and a zone may follow the time even if the format does not name them.
    pub fn read<'t>(&self, text: &'t str, now: Timestamp) -> Option<(ShownTime, &'t str)> {
        let (mut parts, mut rest) = self.read_parts(text)?;
        if let Some(shown) = parts.epoch {
            return Some((ShownTime { shown, has_date: true, zone: Some(Zone::Utc) }, rest));
        }
        if self.items.last() == Some(&Item::Number(Unit::Second)) {
            rest = parts.read_optional_fraction(rest)?;
        }
        if rest.starts_with(|next: char| next.is_ascii_digit()) {
            return None;
        }
        if let Some((after, hours)) = half_of_day(rest)
            && parts.hour <= 12
        {
            parts.half_hours = Some(hours);
            rest = after;
        }
        if let Some((zone, after)) = zone_in(rest) {
            parts.zone.get_or_insert(zone);
            rest = after;
        }
        Some((parts.shown(now)?, rest))
    }

    /// The text after what the format describes, whether or not that is a valid time.
    pub(crate) fn skip<'t>(&self, text: &'t str) -> Option<&'t str> {
        self.read_parts(text).map(|(_, rest)| rest)
    }

    pub(crate) fn is_epoch(&self) -> bool {
        self.items.contains(&Item::Epoch)
    }

    pub(crate) fn has_year(&self) -> bool {
        self.has(Unit::Year) || self.has(Unit::ShortYear) || self.is_epoch()
    }

    pub(crate) fn has_date(&self) -> bool {
        self.has(Unit::Day) || self.has(Unit::DayOfYear) || self.is_epoch()
    }

    /// Whether it has a year of four digits after a day and a month in numbers, whose order one line does not show.
    pub(crate) fn is_order_ambiguous(&self) -> bool {
        self.has(Unit::Year) && self.has(Unit::Month) && self.items.first() != Some(&Item::Number(Unit::Year))
    }

    fn has(&self, unit: Unit) -> bool {
        self.items.contains(&Item::Number(unit))
    }

    fn read_parts<'t>(&self, text: &'t str) -> Option<(Parts, &'t str)> {
        let mut parts = Parts::default();
        let mut rest = text;
        let mut is_after_number = false;
        for item in &self.items {
            rest = parts.read(*item, rest, if is_after_number { 2 } else { 1 })?;
            is_after_number = matches!(item, Item::Number(_));
        }
        Some((parts, rest))
    }
}

impl fmt::Display for TimeFormat {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.pattern)
    }
}

impl ShownTime {
    /// The moment, given the zone of times that name none. A time without a date is the last such time before `now`.
    pub fn moment(self, zone: Zone, now: Timestamp) -> Timestamp {
        let zone = self.zone.unwrap_or(zone);
        if self.has_date {
            return zone.moment(self.shown);
        }
        let now_shown = Timestamp(now.0.saturating_add(zone.nanos_ahead(now)));
        zone.moment(self.latest_until(now_shown.saturating_add(CLOCK_BACK_MAX)))
    }

    /// The latest time with this time of day that is not after `limit`. Both are read as UTC.
    pub(crate) fn latest_until(self, limit: Timestamp) -> Timestamp {
        Timestamp(limit.0.saturating_sub(limit.0.saturating_sub(self.shown.0).rem_euclid(DAY_NANOS)))
    }
}

impl Parts {
    /// Reads one item, and returns the text after it. A number has at least `digits_min` digits.
    #[inline]
    fn read<'t>(&mut self, item: Item, text: &'t str, digits_min: usize) -> Option<&'t str> {
        match item {
            Item::Number(unit) => self.read_number(unit, text, digits_min),
            Item::MonthName => {
                if let Some(rest) = self.read_number(Unit::Month, text, 1) {
                    return rest.strip_prefix('월');
                }
                let name = text.get(..3)?;
                let (month, _) = (1..).zip(MONTHS).find(|(_, known)| known.eq_ignore_ascii_case(name))?;
                self.month = Some(month);
                Some(text.trim_start_matches(|next: char| next.is_ascii_alphabetic()))
            }
            Item::Weekday => Some(text.strip_prefix(char::is_alphabetic)?.trim_start_matches(char::is_alphabetic)),
            Item::Fraction => {
                let digits = Some(leading_digits(text)).filter(|digits| !digits.is_empty())?;
                self.nanos = scaled_fraction(digits, 9)?;
                text.get(digits.len()..)
            }
            Item::OptionalFraction => self.read_optional_fraction(text),
            Item::HalfOfDay => {
                let names = [("AM", 0), ("am", 0), ("오전", 0), ("PM", 12), ("pm", 12), ("오후", 12)];
                let (name, hours) = names.into_iter().find(|(name, _)| text.starts_with(name))?;
                self.half_hours = Some(hours);
                text.get(name.len()..)
            }
            Item::Zone => {
                let rest = text.trim_start_matches(|next: char| next.is_ascii_alphanumeric() || "+-:/_".contains(next));
                let name = text.get(..text.len() - rest.len()).filter(|name| !name.is_empty())?;
                // An ambiguous abbreviation, such as CST, leaves the zone to the caller.
                self.zone = zone_in(name).map(|(zone, _)| zone).or_else(|| Zone::parse(name));
                Some(rest)
            }
            Item::Epoch => {
                let rest = text.trim_start_matches(|next: char| next.is_ascii_digit() || next == '.');
                self.epoch = Some(from_number(text.get(..text.len() - rest.len())?)?);
                Some(rest)
            }
            Item::Space => Some(text.strip_prefix(char::is_whitespace)?.trim_start()),
            Item::Literal(literal) => text.strip_prefix(literal),
        }
    }

    #[inline]
    fn read_number<'t>(&mut self, unit: Unit, text: &'t str, digits_min: usize) -> Option<&'t str> {
        let widths = match unit {
            Unit::Year => 4..=4,
            Unit::ShortYear => 2..=2,
            Unit::DayOfYear => digits_min..=3,
            Unit::Month | Unit::Day | Unit::Hour | Unit::Minute | Unit::Second => digits_min..=2,
        };
        let mut number = 0;
        let mut width = 0;
        for digit in text.bytes().take(*widths.end()).take_while(u8::is_ascii_digit) {
            number = number * 10 + u32::from(digit - b'0');
            width += 1;
        }
        if !widths.contains(&width) {
            return None;
        }
        match unit {
            Unit::Year => self.year = Some(number),
            Unit::ShortYear => self.year = Some(2000 + number),
            Unit::Month => self.month = Some(number),
            Unit::Day => self.day = number,
            Unit::DayOfYear => self.day_of_year = Some(number),
            Unit::Hour => self.hour = number,
            Unit::Minute => self.minute = number,
            Unit::Second => self.second = number,
        }
        text.get(width..)
    }

    fn read_optional_fraction<'t>(&mut self, text: &'t str) -> Option<&'t str> {
        let digits = text.get(1..).map_or("", leading_digits);
        self.nanos = match (text.bytes().next(), digits.len()) {
            (Some(b'.'), 1..) | (Some(b','), 3 | 6 | 9) => scaled_fraction(digits, 9)?,
            // After a colon come milliseconds, which some programs do not pad.
            (Some(b':'), 1..=3) => digits.parse::<i64>().ok()? * 1_000_000,
            _ => return Some(text),
        };
        text.get(1 + digits.len()..)
    }

    fn shown(&self, now: Timestamp) -> Option<ShownTime> {
        let has_date = self.month.is_some() || self.day_of_year.is_some();
        let shown = match self.year {
            _ if !has_date => self.on(DateTime::UNIX_EPOCH.date_naive()),
            Some(year) => self.in_year(year.cast_signed()),
            None => latest_year(now, |year| self.in_year(year)),
        };
        Some(ShownTime { shown: shown?, has_date, zone: self.zone })
    }

    fn in_year(&self, year: i32) -> Option<Timestamp> {
        let date = match self.day_of_year {
            Some(day) => NaiveDate::from_yo_opt(year, day),
            None => NaiveDate::from_ymd_opt(year, self.month?, self.day),
        };
        self.on(date?)
    }

    fn on(&self, date: NaiveDate) -> Option<Timestamp> {
        let hour = self.half_hours.map_or(self.hour, |hours| self.hour % 12 + hours);
        let second = if self.second == 60 { 59 } else { self.second };
        let time = date.and_hms_opt(hour, self.minute, second)?;
        time.and_utc().timestamp_nanos_opt()?.checked_add(self.nanos).map(Timestamp)
    }
}

fn java_items(pattern: &str) -> Result<Vec<Item>, TimeFormatError> {
    let mut items = Vec::new();
    let mut is_quoted = false;
    let mut letters = pattern.chars().peekable();
    while let Some(letter) = letters.next() {
        if letter == '\'' {
            is_quoted = !is_quoted;
            continue;
        }
        if is_quoted || !letter.is_ascii_alphabetic() || letter == 'T' {
            items.push(literal(letter));
            continue;
        }
        let count = 1 + std::iter::from_fn(|| letters.next_if_eq(&letter)).count();
        items.push(match (letter, count) {
            ('y' | 'u' | 'Y', 2) => Item::Number(Unit::ShortYear),
            ('y' | 'u' | 'Y', _) => Item::Number(Unit::Year),
            ('M', 3..) => Item::MonthName,
            ('M', _) => Item::Number(Unit::Month),
            ('d', _) => Item::Number(Unit::Day),
            ('D', _) => Item::Number(Unit::DayOfYear),
            ('H' | 'h', _) => Item::Number(Unit::Hour),
            ('m', _) => Item::Number(Unit::Minute),
            ('s', _) => Item::Number(Unit::Second),
            ('S' | 'f', _) => Item::Fraction,
            ('E', _) => Item::Weekday,
            ('a', _) => Item::HalfOfDay,
            ('X' | 'x' | 'Z' | 'z' | 'V', _) => Item::Zone,
            _ => return Err(TimeFormatError::Unknown(letter.to_string())),
        });
    }
    Ok(items)
}

fn strftime_items(pattern: &str) -> Result<Vec<Item>, TimeFormatError> {
    let pattern = pattern.replace("%F", "%Y-%m-%d").replace("%T", "%H:%M:%S");
    let mut items = Vec::new();
    let mut letters = pattern.chars().peekable();
    while let Some(letter) = letters.next() {
        if letter != '%' {
            items.push(literal(letter));
            continue;
        }
        let flags: String = std::iter::from_fn(|| letters.next_if(|flag| "-_.:0369".contains(*flag))).collect();
        items.push(match letters.next().unwrap_or(' ') {
            'Y' => Item::Number(Unit::Year),
            'y' => Item::Number(Unit::ShortYear),
            'm' => Item::Number(Unit::Month),
            'b' | 'B' | 'h' => Item::MonthName,
            'd' | 'e' => Item::Number(Unit::Day),
            'j' => Item::Number(Unit::DayOfYear),
            'H' | 'I' | 'k' | 'l' => Item::Number(Unit::Hour),
            'M' => Item::Number(Unit::Minute),
            'S' => Item::Number(Unit::Second),
            'f' if flags.contains('.') => Item::OptionalFraction,
            'f' | 'L' | 'N' => Item::Fraction,
            'a' | 'A' => Item::Weekday,
            'p' | 'P' => Item::HalfOfDay,
            'z' | 'Z' => Item::Zone,
            's' => Item::Epoch,
            '%' => Item::Literal('%'),
            other => return Err(TimeFormatError::Unknown(format!("%{flags}{other}"))),
        });
    }
    Ok(items)
}

fn literal(letter: char) -> Item {
    if letter.is_whitespace() { Item::Space } else { Item::Literal(letter) }
}
