//! Finds the formats of times that explain a writer's lines: any known date, then any separator, then any known time of day.

use crate::header_time::{self, is_header};
use crate::limits::{LAYOUT_FORMATS_MAX, LINE_HEADER_WORDS_MAX};
use crate::plain;
use crate::time_format::{DAY_NANOS, ShownTime, TimeFormat};
use basics::Timestamp;
use chrono::{DateTime, Datelike};
use std::cmp::Reverse;
use std::ops::Range;
use std::sync::LazyLock;

/// Dates in which `-` stands for each of [`DATE_SEPARATORS`]. Of two that fit equally well, the earlier one is chosen.
const SEPARATED_DATES: [&str; 13] = [
    "yyyy-MM-dd",
    "MM-dd-yyyy",
    "dd-MM-yyyy",
    "yy-MM-dd",
    "MM-dd-yy",
    "dd-MM-yy",
    "yyyy-MMM-dd",
    "dd-MMM-yyyy",
    "dd-MMM-yy",
    "MMM-dd-yyyy",
    "MMM-dd-yy",
    "MM-dd",
    "dd-MM",
];
const DATE_SEPARATORS: [&str; 3] = ["-", "/", "."];
const OTHER_DATES: [&str; 13] = [
    "yyyyMMdd",
    "yyMMdd",
    "MMdd",
    "ddMMMyyyy",
    "yyyy년 MMM dd일",
    "yyyy년MMMdd일",
    "yyyy. MM. dd.",
    "yy. MM. dd.",
    "MMM dd, yyyy",
    "dd MMM yyyy",
    "dd MMM yy",
    "dd MMM",
    "MMM dd",
];
const BEFORE_CLOCKS: [&str; 17] =
    [" ", "T", "-", "_", ":", "/", ".", ",", ";", "|", "@", ", ", " - ", " | ", "][", "] [", ""];
/// The first that fits counts.
const CLOCKS: [&str; 9] = [
    "HH:mm:ss",
    "a hh:mm:ss",
    "HH.mm.ss",
    "HH-mm-ss",
    "HH시 mm분 ss초",
    "a hh시 mm분 ss초",
    "HHmmssSSS",
    "HHmmss",
    "HH:mm",
];
/// The characters after which a field of a header begins.
const FIELD_OPENERS: &[u8] = b" \t[](<>{|,;\"'=^#";
/// A time after a word of prose counts only if at least so many lines, and nearly all, have it there in order.
const AFTER_PROSE_LINES_MIN: usize = 5;
/// A format counts if at least one of so many lines has it. A rarer one may be data within messages.
const LINES_PER_TIME_MAX: usize = 6;
/// Logs are younger than 2000-01-01. An older date is some other number.
const OLDEST: Timestamp = Timestamp(10_957 * DAY_NANOS);
const NEAR_NANOS: u64 = 2 * DAY_NANOS.unsigned_abs();
const YEAR_NANOS: u64 = 366 * DAY_NANOS.unsigned_abs();

static DATES: LazyLock<Vec<TimeFormat>> = LazyLock::new(|| {
    let separated = SEPARATED_DATES.iter().flat_map(|date| DATE_SEPARATORS.map(|mark| date.replace('-', mark)));
    separated.chain(OTHER_DATES.map(str::to_owned)).map(|date| compile(&date)).collect()
});
static CLOCK_FORMATS: LazyLock<[TimeFormat; CLOCKS.len()]> = LazyLock::new(|| CLOCKS.map(compile));
static WHOLE_FORMATS: LazyLock<[TimeFormat; 2]> = LazyLock::new(|| ["HH:mm:ss", "unix"].map(compile));

/// The format and the position of a line's time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct TimeField {
    pub(super) format: TimeFormat,
    prefix: Prefix,
}

/// What stands before a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Prefix {
    /// At most punctuation.
    Nothing,
    /// A level, numbers, or groups in brackets.
    Header,
    /// So many fields, with words that may be a host's name or the start of a sentence.
    Words(usize),
    /// The user has named the format.
    Anything,
}

impl TimeField {
    /// A format that the user has named, in any field of the header.
    pub(super) fn given(format: TimeFormat) -> TimeField {
        TimeField { format, prefix: Prefix::Anything }
    }

    /// The time of a line, and its bytes.
    pub(super) fn read(&self, header: &str, written: Timestamp) -> Option<(ShownTime, Range<usize>)> {
        let fields_max = match self.prefix {
            Prefix::Nothing => 1,
            Prefix::Header | Prefix::Words(_) => LINE_HEADER_WORDS_MAX,
            Prefix::Anything => usize::MAX,
        };
        field_starts(header).take(fields_max).enumerate().find_map(|(index, start)| {
            let (time, rest) = self.format.read(header.get(start..)?, written)?;
            let is_plausible =
                !time.has_date || (OLDEST.0..=written.0.saturating_add(2 * DAY_NANOS)).contains(&time.shown.0);
            let is_in_position =
                self.prefix == Prefix::Anything || Prefix::new(index, header.get(..start)?, rest) == self.prefix;
            // A part of a clear time is not a time of its own.
            let is_part = index > 0 && !self.format.has_year() && has_clear_time(header, start, written);
            (is_plausible && is_in_position && !is_part).then_some((time, start..header.len() - rest.len()))
        })
    }

    /// Whether this line alone shows that the field is its time: it has a level too, or a whole date close to `recent`.
    pub(super) fn is_evident(&self, header: &str, recent: Timestamp) -> bool {
        let Some((time, _)) = self.read(header, recent) else { return false };
        let is_recent = self.format.has_year() && time.shown.0.abs_diff(recent.0) <= NEAR_NANOS;
        plain::has_level(header) && !matches!(self.prefix, Prefix::Words(_))
            || is_recent && self.prefix == Prefix::Nothing
    }

    /// Whether enough speaks for the field. `lines` are those that no other field explains, of `line_count` in all.
    fn is_convincing(&self, lines: &[&str], line_count: usize, written: Timestamp) -> bool {
        let times = self.times(lines, written);
        let backward_steps = times.array_windows().filter(|[earlier, later]| later < earlier).count();
        let is_ordered = 4 * backward_steps <= times.len();
        if let Prefix::Words(_) = self.prefix {
            return is_ordered && times.len() >= AFTER_PROSE_LINES_MIN && 10 * times.len() >= 9 * line_count;
        }
        // The other lines may continue records. Only a bare number is likely to look like a time by chance.
        let lines_per_time =
            if self.format.is_epoch() && self.prefix != Prefix::Nothing { 2 } else { LINES_PER_TIME_MAX };
        let is_frequent = lines_per_time * times.len() >= line_count && (times.len() > 1 || line_count == 1);
        is_ordered && is_frequent || lines.iter().any(|line| self.is_evident(line, written))
    }

    fn times(&self, lines: &[&str], written: Timestamp) -> Vec<i64> {
        lines.iter().filter_map(|line| self.read(line, written)).map(|(time, _)| time.shown.0).collect()
    }
}

impl Prefix {
    fn new(field_count: usize, before: &str, after: &str) -> Prefix {
        match field_count {
            0 => Prefix::Nothing,
            _ if is_header(before, after) => Prefix::Header,
            _ => Prefix::Words(field_count),
        }
    }
}

/// The ways to read the first time of a line. There are none if that time is clear by itself.
pub(super) fn candidates(header: &str, written: Timestamp) -> Vec<TimeField> {
    for (index, start) in field_starts(header).take(LINE_HEADER_WORDS_MAX).enumerate() {
        let (before, text) = header.split_at(start);
        let is_clear = has_clear_time(header, start, written);
        let mut fields = Vec::new();
        for format in formats_at(text) {
            let Some((time, rest)) = format.read(text, written) else { continue };
            let is_id = format.is_epoch() && !is_likely_epoch(header, index, time.shown, written);
            let field = TimeField { prefix: Prefix::new(index, before, rest), format };
            if !is_id && (!is_clear || field.format.is_order_ambiguous()) && field.read(header, written).is_some() {
                fields.push(field);
            }
        }
        // `12.31.26 10:00:00` is no 31 December at 26 o'clock.
        if fields.iter().any(|field| field.format.has_year()) {
            fields.retain(|field| field.format.has_year());
        }
        if is_clear || !fields.is_empty() {
            return fields;
        }
    }
    Vec::new()
}

/// Chooses the few candidates that explain most of the lines.
pub(super) fn choose(candidates: &[TimeField], sample: &[String], written: Timestamp) -> Vec<TimeField> {
    let mut lines: Vec<&str> = sample.iter().map(String::as_str).collect();
    let mut remaining = candidates.to_vec();
    let mut chosen = Vec::new();
    while chosen.len() < LAYOUT_FORMATS_MAX {
        remaining.retain(|field| field.is_convincing(&lines, sample.len(), written));
        let Some(field) = best(&remaining, &lines, written) else { break };
        lines.retain(|line| field.read(line, written).is_none());
        chosen.push(field.clone());
    }
    chosen
}

/// The candidate that reads most lines. Among equals it is the one with the fewest days between them, and then the most recent.
pub(super) fn best<'c>(candidates: &'c [TimeField], lines: &[&str], written: Timestamp) -> Option<&'c TimeField> {
    candidates.iter().min_by_key(|field| {
        let times = field.times(lines, written);
        (Reverse(times.len()), days_between(&times), times.last().map(|time| time.abs_diff(written.0)))
    })
}

/// The best other candidate that reads the same lines as other times, unless the file's own time confirms `chosen`.
pub(super) fn rival(
    chosen: &TimeField,
    candidates: &[TimeField],
    lines: &[&str],
    written: Timestamp,
) -> Option<TimeField> {
    let times = chosen.times(lines, written);
    if times.last()?.abs_diff(written.0) <= NEAR_NANOS {
        return None;
    }
    let read_lines: Vec<&str> = lines.iter().copied().filter(|line| chosen.read(line, written).is_some()).collect();
    let mut rivals = candidates.to_vec();
    rivals.retain(|field| {
        let others = field.times(&read_lines, written);
        others.len() == times.len() && others != times && days_between(&others) <= days_between(&times)
    });
    best(&rivals, &read_lines, written).cloned()
}

fn days_between(times: &[i64]) -> i64 {
    times.array_windows().map(|[earlier, later]| (later - earlier).abs() / DAY_NANOS).sum()
}

/// The formats that have the form of the start of a text.
fn formats_at(text: &str) -> Vec<TimeFormat> {
    let mut formats: Vec<_> = WHOLE_FORMATS.iter().filter(|format| format.skip(text).is_some()).cloned().collect();
    for date in DATES.iter() {
        let Some(after_date) = date.skip(text) else { continue };
        for separator in BEFORE_CLOCKS {
            let rest = match separator {
                " " => after_date.strip_prefix([' ', '\t']).map(str::trim_start),
                _ => after_date.strip_prefix(separator),
            };
            let Some(clock) = rest.and_then(|rest| CLOCK_FORMATS.iter().find(|clock| clock.skip(rest).is_some()))
            else {
                continue;
            };
            // Without a year and without colons, ids and version numbers would pass for times. So would twelve digits in a row.
            let pattern = format!("{date}{separator}{clock}");
            if (date.has_year() || pattern.contains(":ss"))
                && (!separator.is_empty() || pattern.starts_with("yyyyMMdd"))
            {
                formats.push(compile(&pattern));
            }
        }
    }
    formats
}

/// Any ten digits are a time since 1970. They count if they are recent or have a fraction, or if they come first and the line
/// confirms them with their year.
fn is_likely_epoch(header: &str, index: usize, time: Timestamp, written: Timestamp) -> bool {
    let distance = time.0.abs_diff(written.0);
    let has_fraction = header.contains(&format!("{}.", time.0 / 1_000_000_000));
    if index > 0 {
        return has_fraction || distance <= if plain::has_level(header) { YEAR_NANOS } else { NEAR_NANOS };
    }
    let year = DateTime::from_timestamp_nanos(time.0).year();
    distance <= YEAR_NANOS || has_fraction || header.contains(&format!(" {year}"))
}

/// Whether a time that needs no layout begins at `start` or before it.
fn has_clear_time(header: &str, start: usize, written: Timestamp) -> bool {
    header_time::find(header, written).is_some_and(|found| found.bytes.0 <= start)
}

/// The offsets at which the fields of a line begin.
fn field_starts(header: &str) -> impl Iterator<Item = usize> {
    let mut is_open = true;
    let mut has_field = false;
    header.bytes().enumerate().filter_map(move |(at, byte)| {
        let is_start = (is_open || !has_field) && (byte.is_ascii_alphanumeric() || !byte.is_ascii());
        is_open = FIELD_OPENERS.contains(&byte);
        has_field |= is_start;
        is_start.then_some(at)
    })
}

fn compile(pattern: &str) -> TimeFormat {
    TimeFormat::partial(pattern).expect("the built-in patterns are valid")
}
