//! The output of `docker compose logs`, in which each line begins with its container: `web-1  | text`.

use super::entry::{Entry, Wrapper};
use basics::Timestamp;
use log_parser::limits::LINE_NAME_BYTES_MAX;
use log_parser::{header_time, level};

/// Whether a file has such prefixes. A row of a table in a message looks the same, so the first line that is clear decides.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) enum Prefixes {
    #[default]
    Unknown,
    Present,
    Absent,
}

impl Prefixes {
    /// Opens a line that has a prefix.
    pub(super) fn open(&mut self, line: &str, now: Timestamp) -> Option<Entry> {
        if *self == Prefixes::Absent {
            return None;
        }
        let Some((padded, text)) = split(line) else {
            if *self == Prefixes::Unknown && looks_logged(line, now) {
                *self = Prefixes::Absent;
            }
            return None;
        };
        let container = padded.trim_end();
        let service = service_of_replica(container);
        // A container with a name of its own has no number, but Compose pads every name.
        if service.is_some() || padded.ends_with(' ') && looks_logged(text, now) {
            *self = Prefixes::Present;
        }
        if *self != Prefixes::Present {
            return None;
        }
        let stamp = split_stamp(text);
        Some(Entry {
            text: stamp.map_or(text, |(_, text)| text).to_owned(),
            time: stamp.map(|(time, _)| time),
            program: service.unwrap_or(container).to_owned(),
            wrapper: Wrapper::Compose { container: container.to_owned() },
            ..Entry::default()
        })
    }
}

/// The time that `--timestamps` of Compose and kubectl writes before a line, and that line. It has exactly nine decimals.
pub(super) fn split_stamp(text: &str) -> Option<(Timestamp, &str)> {
    const BEFORE_ZONE: usize = "2026-12-31T10:00:00.000000000".len();
    let (first, rest) = text.split_once(' ').unwrap_or((text, ""));
    let zone = first.get(BEFORE_ZONE..)?;
    if zone != "Z" && !zone.starts_with(['+', '-']) {
        return None;
    }
    Some((Timestamp::parse_rfc3339(first)?, rest))
}

/// The name with its padding, and the text after the bar.
fn split(line: &str) -> Option<(&str, &str)> {
    let (padded, rest) = without_colour(line).split_once(" |")?;
    let name = padded.trim_end_matches(' ');
    let is_name = name.len() <= LINE_NAME_BYTES_MAX
        && name.starts_with(|first: char| first.is_ascii_alphabetic())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.'))
        && (name.bytes().any(|byte| byte.is_ascii_lowercase()) || level::from_text(name).is_none());
    // The colour ends before the space or after it, depending on the version.
    let rest = without_colour(rest);
    let text = rest.strip_prefix(' ').unwrap_or(rest);
    is_name.then_some((padded, text.strip_prefix("\x1b[0m").unwrap_or(text)))
}

/// Skips the codes that set a colour or erase the line.
fn without_colour(text: &str) -> &str {
    let mut rest = text;
    while let Some((_, after)) = rest.strip_prefix("\x1b[").and_then(|code| code.split_once(char::is_alphabetic)) {
        rest = after;
    }
    rest
}

/// `web` for `web-1` and `web_1`.
fn service_of_replica(container: &str) -> Option<&str> {
    let (service, number) = container.rsplit_once(['-', '_'])?;
    number.parse::<u8>().is_ok().then_some(service)
}

/// True for a text that begins like a record: with JSON, an address or a time.
pub(super) fn looks_logged(text: &str, now: Timestamp) -> bool {
    text.starts_with(|first: char| first == '{' || first.is_ascii_digit()) && text.contains(':')
        || header_time::find(text, now).is_some()
}
