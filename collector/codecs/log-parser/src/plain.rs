//! The level of a line of plain text, where it stands in the header that a logger writes before the message.
//!
//! A header consists of numbers (dates, times, process ids), time zones, groups in brackets, separators and, after a
//! time, pairs such as `trace_id=…`. The first word that is none of these must be the level, or the line has none. A word within a sentence is therefore never taken.

use crate::header_time::leading_digits;
use crate::level;
use crate::limits::{LINE_HEADER_BYTES_MAX, LINE_HEADER_WORDS_MAX};
use crate::names::Meaning;
use memchr::memmem::Finder;
use std::sync::LazyLock;

static SEVERITY_LABEL: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new(", Severity: "));

/// Passes the fields of a line to `show`.
pub(crate) fn read(line: &str, show: &mut dyn FnMut(Meaning, &str)) {
    if let Some(name) = klog_level(line.as_bytes()).or_else(|| redis_level(line)).or_else(|| jeus_level(line)) {
        return show(Meaning::Level, name);
    }
    let mut has_shown = false;
    read_header(line, &mut |meaning, text| {
        has_shown = true;
        show(meaning, text);
    });
    if !has_shown && let Some(name) = level_on_second_line(line).or_else(|| database_level(line)) {
        show(Meaning::Level, name);
    }
}

/// Whether a line states a level.
pub(crate) fn has_level(line: &str) -> bool {
    let mut is_found = false;
    read(line, &mut |meaning, _| is_found |= meaning == Meaning::Level);
    is_found
}

fn read_header(line: &str, show: &mut dyn FnMut(Meaning, &str)) {
    let mut rest = line;
    let mut previous = "";
    let mut has_clock = false;
    for index in 0..LINE_HEADER_WORDS_MAX {
        let is_after_tab = rest.starts_with('\t');
        // An indented line continues another one.
        rest = if index == 0 { rest } else { rest.trim_start_matches([' ', '\t']) };
        let Some((word, after)) = next_word(rest) else { return };
        if let Some(group) = word.strip_prefix('[').and_then(|word| word.strip_suffix(']')) {
            if let Some(name) = level_in_group(group) {
                let later = if is_upper_case(name) && name.is_ascii() { None } else { level_after_thread(after) };
                return show(Meaning::Level, later.unwrap_or(name));
            }
            has_clock |= is_uptime(group);
        } else if word.starts_with(|first: char| first.is_ascii_digit()) {
            // zerolog's console omits the seconds.
            has_clock |= matches!(word.as_bytes(), [.., b':', _, _, b'A' | b'P', b'M']);
            has_clock |= index == 0 && is_unix_time(word);
        } else if let Some((key, value)) = word.split_once('=')
            && has_clock
        {
            if matches!(key, "level" | "lvl") && is_level(value) {
                return show(Meaning::Level, value);
            }
        } else if !is_separator(word) {
            let is_after_group = has_clock && previous.ends_with(']');
            let label = word.split(':').next().unwrap_or(word);
            // Monolog writes its channel before the level: `app.ERROR:`.
            let has_channel = is_after_group && word.ends_with(':');
            let of_channel = label.rsplit('.').next().filter(|name| has_channel && is_upper_case(name));
            let name = of_channel.unwrap_or(label);
            let is_upper_case = is_upper_case(name);
            let is_labelled = name.len() < word.len() && (is_upper_case || LABELS.contains(&name));
            // Korean has no upper case, and 오류 also begins sentences.
            let is_marked = name.is_ascii() || after.trim_start().starts_with(['[', '|', '-']);
            let is_set_apart = is_upper_case && is_marked || is_after_tab && after.starts_with('\t');
            let is_before_date = index == 0 && is_upper_case && starts_with_date(after.trim_start());
            if (is_labelled && (index == 0 || has_clock) || is_set_apart && has_clock || is_before_date)
                && is_level(name)
                && !is_trace_request(name, after)
            {
                return show(Meaning::Level, name);
            }
            // Python's loggers stand after a dash.
            let is_name = previous == "-" && (after.starts_with(" - ") || after.starts_with(" ["));
            // PostgreSQL may write `user@database` after its process id.
            let is_user = is_after_group && word.contains('@');
            if !(is_name || is_user || is_zone(word, after) && has_time_of_day(previous)) {
                return;
            }
        }
        has_clock |= has_time_of_day(word);
        rest = after;
        previous = word;
    }
}

/// True for `TRACE /orders 405` and `TRACE /orders HTTP/1.1`, in which the word is the method of a request.
fn is_trace_request(word: &str, after: &str) -> bool {
    if word != "TRACE" {
        return false;
    }
    let mut words = after.split_ascii_whitespace();
    let is_target = words.next().is_some_and(|target| target.starts_with(['/', '*']));
    is_target && words.next().is_none_or(|next| next.starts_with("HTTP/") || level::status(next).is_some())
}

/// True when the header may have the escape sequences of a terminal.
pub(crate) fn has_colours(line: &str) -> bool {
    line.as_bytes().get(..LINE_HEADER_BYTES_MAX).unwrap_or(line.as_bytes()).contains(&0x1b)
}

/// Appends as much of a line as can be its header, without the sequences that set colours.
pub(crate) fn push_without_colours(line: &str, out: &mut String) {
    let (header, _) = line.split_at(line.floor_char_boundary(LINE_HEADER_WORDS_MAX * LINE_HEADER_BYTES_MAX));
    let mut pieces = header.split('\x1b');
    out.extend(pieces.next());
    for piece in pieces {
        let parameters = piece.strip_prefix('[').unwrap_or(piece);
        let end = parameters.trim_start_matches(|next: char| next.is_ascii_digit() || next == ';');
        out.push_str(end.strip_prefix(['m', 'K']).unwrap_or(piece));
    }
}

/// Levels that are not in upper case, but count before a colon: those of winston, .NET, Node.js and Go's runtime.
const LABELS: [&str; 10] = ["error", "Error", "warn", "warning", "info", "fail", "crit", "dbug", "fatal", "panic"];

/// The first word or group in brackets, and the text after it.
fn next_word(text: &str) -> Option<(&str, &str)> {
    let mut bytes = text.bytes().take(LINE_HEADER_BYTES_MAX);
    let length = if text.starts_with('[') {
        bytes.position(|byte| byte == b']')? + 1
    } else {
        bytes.position(|byte| byte.is_ascii_whitespace()).unwrap_or(text.len().min(LINE_HEADER_BYTES_MAX))
    };
    if length > 0 { text.split_at_checked(length) } else { None }
}

/// True for punctuation, and for the `E,` that Ruby's logger begins with.
fn is_separator(word: &str) -> bool {
    matches!(word.as_bytes(), [b'A'..=b'Z', b',']) || word.bytes().all(|byte| matches!(byte, b'-' | b'|' | b':'))
}

fn is_upper_case(name: &str) -> bool {
    !name.bytes().any(|byte| byte.is_ascii_lowercase())
}

/// True for what may follow a time: `+09:00`, `PM`, or a name such as `UTC` before a group or separator.
fn is_zone(word: &str, after: &str) -> bool {
    match word.as_bytes() {
        [b'+' | b'-', b'0'..=b'9', b'0'..=b'9', ..] | b"AM" | b"PM" | b"UTC" | b"GMT" => true,
        name => {
            matches!(name.len(), 3 | 4)
                && name.iter().all(u8::is_ascii_uppercase)
                && (after.starts_with(" [") || after.starts_with(" |"))
        }
    }
}

/// True for the seconds since the start that Linkerd's proxy writes: `  12.345678s`.
fn is_uptime(group: &str) -> bool {
    let seconds = group.strip_suffix('s').and_then(|seconds| seconds.trim_start().split_once('.'));
    seconds.is_some_and(|(whole, fraction)| whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit()))
}

pub(crate) fn has_time_of_day(text: &str) -> bool {
    text.as_bytes().windows(5).any(|five| matches!(five, [b'0'..=b'9', b':', b'0'..=b'5', b'0'..=b'9', b':']))
}

fn starts_with_date(text: &str) -> bool {
    matches!(text.trim_start_matches('[').as_bytes(), [b'2', b'0'..=b'9', _, _, b'-' | b'/', b'0' | b'1', ..])
}

/// Most lines begin with a date, so the first ten digits are checked before the number is read.
fn is_unix_time(word: &str) -> bool {
    word.as_bytes().get(..10).is_some_and(|start| start.iter().all(u8::is_ascii_digit))
        && crate::time::from_number(word).is_some()
}

/// True for the name of a level, except those that more often name a thread or a component.
fn is_level(name: &str) -> bool {
    name.starts_with(char::is_alphabetic)
        && !["http", "success", "exception"].iter().any(|other| other.eq_ignore_ascii_case(name))
        && (name == "LOG" || !name.eq_ignore_ascii_case("log"))
        && level::from_text(name).is_some()
}

/// The level in `[error]`, `[WARN ]` or Apache's `[core:error]`, or after a time: Serilog's `[10:30:00 ERR]`, env_logger's
/// `[10:30:00Z ERROR shop]` and Celery's `[10:30:00,123: ERROR/MainProcess]`.
fn level_in_group(group: &str) -> Option<&str> {
    let group = group.trim();
    if !has_time_of_day(group) {
        return group.rsplit(':').next().filter(|name| is_level(name));
    }
    let names = group.split(' ').filter(|word| word.starts_with(|first: char| first.is_ascii_uppercase()));
    let mut names = names.filter_map(|word| word.split('/').next());
    names
        .find(|name| is_upper_case(name) && is_level(name))
        .or_else(|| group.rsplit(' ').next().filter(|name| is_level(name)))
}

/// The upper-case level that follows a group, maybe after further groups. In `[alert] INFO` the group is a thread.
fn level_after_thread(mut rest: &str) -> Option<&str> {
    for _ in 0..LINE_HEADER_WORDS_MAX {
        let (word, after) = next_word(rest.trim_start_matches(' '))?;
        let group = word.strip_prefix('[').and_then(|word| word.strip_suffix(']'));
        let name = group.map_or(word, str::trim);
        if is_upper_case(name) && name.is_ascii() && is_level(name) {
            return Some(name);
        }
        rest = group.and(Some(after))?;
    }
    None
}

/// The level of `E1225 10:30:00.123456`.
fn klog_level(line: &[u8]) -> Option<&'static str> {
    let [letter, b'0' | b'1', b'0'..=b'9', b'0'..=b'3', b'0'..=b'9', b' ', _, _, b':', _, _, b':', ..] = line else {
        return None;
    };
    ["INFO", "WARNING", "ERROR", "FATAL"].into_iter().find(|name| name.as_bytes().first() == Some(letter))
}

/// The level of `7:M 25 Dec 2026 10:30:00.123 # text`, as Redis and Valkey mark it.
fn redis_level(line: &str) -> Option<&'static str> {
    let role = line.trim_start_matches(|digit: char| digit.is_ascii_digit()).strip_prefix(':')?;
    if role.starts_with("signal-handler (") {
        return Some("warning");
    }
    let mut words = role.strip_prefix(['M', 'S', 'C', 'X'])?.strip_prefix(' ')?.split(' ');
    words.by_ref().take(4).find(|word| has_time_of_day(word))?;
    match words.next()? {
        "#" => Some("warning"),
        "*" => Some("notice"),
        "-" | "." => Some("debug"),
        _ => None,
    }
}

/// The level of `[2026.12.25 10:30:00][0] [server1-3]`. JEUS numbers the levels of `java.util.logging`.
fn jeus_level(line: &str) -> Option<&'static str> {
    let [b'[', _, _, _, _, b'.', _, _, b'.', ..] = line.as_bytes() else { return None };
    let (_, rest) = next_word(line)?;
    let [b'[', number @ b'0'..=b'6', b']', b' ', b'[', ..] = rest.as_bytes() else { return None };
    ["SEVERE", "WARNING", "INFO", "FINE", "FINE", "FINER", "FINEST"].get(usize::from(number - b'0')).copied()
}

/// The level of a record whose first line has only its time and its source, as `java.util.logging` writes by default.
fn level_on_second_line(text: &str) -> Option<&str> {
    let (header, _) = text.split_at(text.floor_char_boundary(2 * LINE_HEADER_BYTES_MAX));
    let (first, second) = header.split_once('\n')?;
    let (name, _) = second.split_once(": ")?;
    (is_upper_case(name) && is_level(name) && has_time_of_day(first)).then_some(name)
}

/// The level of Oracle's `ORA-00600: …` on one of the first two lines, and of SQL Server's `Error: 18456, Severity: 14`.
fn database_level(text: &str) -> Option<&'static str> {
    let (header, _) = text.split_at(text.floor_char_boundary(LINE_HEADER_BYTES_MAX));
    let mut lines = header.lines().take(2);
    if lines.any(|line| matches!(line.as_bytes(), [b'O', b'R', b'A', b'-', b'0'..=b'9', _, _, _, _, b':', ..])) {
        return Some("error");
    }
    let (before, after) = header.split_at(SEVERITY_LABEL.find(header.as_bytes())?);
    if !before.trim_end_matches(|digit: char| digit.is_ascii_digit()).ends_with(" Error: ") {
        return None;
    }
    match leading_digits(after.get(SEVERITY_LABEL.needle().len()..)?).parse::<u8>().ok()? {
        0..=10 => Some("info"),
        11..=19 => Some("error"),
        _ => Some("fatal"),
    }
}
