//! Derives a service from the name of a file or an index, for records that name none.
//!
//! Always true: only what rotation adds is removed, which is a real date, a counter in its usual place, and a known extension.
//! Any other digits or words may tell two services apart, so they stay.

use chrono::NaiveDate;
use std::ops::RangeInclusive;

/// What follows the name of a log file, in any order and number.
const EXTENSIONS: [&str; 14] =
    ["log", "logs", "txt", "out", "err", "json", "jsonl", "ndjson", "csv", "tsv", "gz", "old", "bak", "tmp"];
/// Names of files that say less than the name of their folder, as in `nginx/access.log`.
const GENERAL_NAMES: [&str; 12] = [
    "access",
    "error",
    "errors",
    "app",
    "application",
    "out",
    "output",
    "stdout",
    "stderr",
    "current",
    "server",
    "production",
];
/// Folders that say nothing.
const GENERAL_FOLDERS: [&str; 6] = ["log", "logs", "var", "tmp", "root", ""];
/// Last words that name one of a service's files, as in `shop.error.log`.
const FILE_KINDS: [&str; 7] = ["access", "error", "stdout", "stderr", "debug", "info", "warn"];
/// What log4j's daily files and glog's files have after `.log`, besides numbers.
const ROTATION_WORDS: [&str; 11] =
    ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun", "INFO", "WARNING", "ERROR", "FATAL"];
const SEPARATORS: [char; 3] = ['-', '_', '.'];
/// The years that two digits in the name of a log file can mean.
const SHORT_YEARS: RangeInclusive<u8> = 20..=39;

/// `shop` for `shop.log`, `shop-2026-12-29.log.gz` and `shop/error.log.1`. An empty path is a pipe's.
pub(crate) fn from_path(path: &str) -> &str {
    let mut names = path.rsplit('/');
    let name = without_extensions(names.next().unwrap_or(""));
    if path.is_empty() {
        return "stdin";
    }
    if !name.is_empty() && !GENERAL_NAMES.contains(&name) {
        return name;
    }
    let folder = names.take(2).find(|folder| !GENERAL_FOLDERS.contains(folder) && !folder.starts_with('.'));
    folder.unwrap_or(name)
}

/// `shop` for `shop-2026.12.29` and `shop-000017`, and `filebeat` for `filebeat-9.1.0`.
pub(crate) fn from_index(index: &str) -> &str {
    let mut name = without_date(index);
    if let Some((before, last)) = name.rsplit_once('-') {
        // Elasticsearch's rollover counts with six digits, and Beats append their version.
        let is_generation = last.len() == 6 && last.starts_with("00") && is_number(last);
        let is_version = before.ends_with("beat") && last.split('.').all(is_number);
        if is_generation || is_version {
            name = before;
        }
    }
    if name.is_empty() { index } else { name }
}

fn without_extensions(file: &str) -> &str {
    let mut name = without_short_date(without_date(without_rotation(file)));
    while let Some((before, last)) = name.rsplit_once('.') {
        // In `10.0.0.7` and `shop-1.2` the last number is no counter.
        let is_counter = last.len() <= 3 && is_number(last) && !before.ends_with(|end: char| end.is_ascii_digit());
        let is_counter_after_extension = is_number(last) && before.rsplit('.').next().is_some_and(is_extension);
        if !(is_extension(last) || FILE_KINDS.contains(&last) || is_counter || is_counter_after_extension) {
            break;
        }
        name = before;
    }
    name
}

/// Cuts a name after `.log` if a time or a counter follows, in whatever form.
fn without_rotation(file: &str) -> &str {
    for (start, extension) in file.match_indices(".log") {
        let (name, rest) = file.split_at(start + extension.len());
        let suffix = rest.strip_prefix(SEPARATORS).unwrap_or("");
        let word = suffix.split(SEPARATORS).next().unwrap_or("");
        if is_number(word) || ROTATION_WORDS.contains(&word) {
            return name;
        }
    }
    file
}

fn is_extension(word: &str) -> bool {
    EXTENSIONS.iter().any(|extension| extension.eq_ignore_ascii_case(word))
}

/// Cuts a name before a date that only numbers and extensions follow.
fn without_date(name: &str) -> &str {
    for (start, _) in name.match_indices("20") {
        let (before, date) = name.split_at(start);
        let begins_a_word = before.is_empty() || before.ends_with(SEPARATORS);
        let is_suffix = date.split(['-', '_', '.', 'T']).all(|word| is_number(word) || is_extension(word));
        if !begins_a_word || !is_suffix {
            continue;
        }
        let before = before.trim_end_matches(SEPARATORS);
        if starts_with_date(date) {
            return before;
        }
        let is_year = date.split(SEPARATORS).next().is_some_and(|year| year.len() == 4);
        if is_year && let Some(stem) = without_day_and_month(before) {
            return stem;
        }
    }
    name
}

/// Cuts a name before `26-12-31` or `31-12-26`, if only numbers and extensions follow. Six digits in a row may be an id.
fn without_short_date(name: &str) -> &str {
    for (start, _) in name.match_indices(SEPARATORS) {
        let (before, suffix) = name.split_at(start);
        let words: Vec<&str> = suffix.split(SEPARATORS).skip(1).collect();
        // In `node-10-26-12-31` the numbers are an address.
        let follows_number = before.rsplit(SEPARATORS).next().is_some_and(is_number);
        let is_suffix = words.iter().all(|word| is_number(word) || is_extension(word));
        if !follows_number && is_suffix && begins_with_short_date(&words) {
            return before;
        }
    }
    name
}

fn begins_with_short_date(words: &[&str]) -> bool {
    let numbers = match words {
        // A fourth number of two digits or more makes them an address.
        [_, _, _, fourth, ..] if is_number(fourth) && fourth.len() > 1 => return false,
        [first, second, third, ..] => [first, second, third].map(|word| parse_two_digits(word)),
        _ => return false,
    };
    let [Some(first), Some(second), Some(third)] = numbers else { return false };
    let is_year_last = SHORT_YEARS.contains(&third) && is_day_and_month(first, second);
    is_year_last || SHORT_YEARS.contains(&first) && matches!((second, third), (1..=12, 1..=31))
}

fn is_day_and_month(first: u8, second: u8) -> bool {
    matches!((first, second), (1..=12, 1..=31) | (1..=31, 1..=12))
}

/// `shop` for `shop-12-31` and `shop-31-12`.
fn without_day_and_month(text: &str) -> Option<&str> {
    let mut words = text.rsplitn(3, SEPARATORS);
    let second = parse_two_digits(words.next()?)?;
    let first = parse_two_digits(words.next()?)?;
    is_day_and_month(first, second).then(|| words.next().unwrap_or(""))
}

/// Reads a day or a month that is padded with a zero.
fn parse_two_digits(word: &str) -> Option<u8> {
    if word.len() == 2 { word.parse().ok() } else { None }
}

/// True for `20261229`, `2026-12-29`, and the month or week in `2026.12`.
fn starts_with_date(text: &str) -> bool {
    let mut words = text.split(SEPARATORS);
    let first = words.next().unwrap_or("");
    if first.len() == 4 {
        return words.next().is_some_and(|month| month.len() == 2 && matches!(month.parse(), Ok(1..=53)));
    }
    // The hour, the minute and the second may follow.
    let digits = first.split('T').next().unwrap_or("");
    let number = |from, to| digits.get(from..to)?.parse::<u16>().ok();
    let (Some(year), Some(month), Some(day)) = (number(0, 4), number(4, 6), number(6, 8)) else { return false };
    matches!(digits.len(), 8 | 10 | 12 | 14) && NaiveDate::from_ymd_opt(year.into(), month.into(), day.into()).is_some()
}

fn is_number(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests;
