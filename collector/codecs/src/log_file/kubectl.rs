//! The output of `kubectl logs`. With `--prefix` each line begins with `[pod/NAME/CONTAINER]`, and with `--timestamps` with a time.

use super::compose::{Prefixes, looks_logged, split_stamp};
use super::entry::{Entry, Wrapper};
use basics::Timestamp;
use log_parser::limits::LINE_NAME_BYTES_MAX;
use log_parser::{LineReader, pod_name};
use model::LineSyntax;

/// Whether the times at the start of a file's lines are kubectl's. A logger may write the same, so the first clear line decides.
#[derive(Debug, Default)]
pub(super) struct Stamps {
    verdict: Prefixes,
    /// A line had a level right after the time, so the two may be a logger's header.
    may_be_header: bool,
}

impl Stamps {
    /// Opens a line that has kubectl's time, and no other wrapper.
    pub(super) fn open(&mut self, line: &str, now: Timestamp) -> Option<Entry> {
        if self.verdict == Prefixes::Absent {
            return None;
        }
        let Some((time, text)) = split_stamp(line) else {
            if self.verdict == Prefixes::Unknown && (self.may_be_header || looks_logged(line, now)) {
                self.verdict = Prefixes::Absent;
            }
            return None;
        };
        if self.verdict == Prefixes::Unknown && self.shows_wrapper(line, text, now) {
            self.verdict = Prefixes::Present;
        }
        let is_wrapper = self.verdict == Prefixes::Present;
        is_wrapper.then(|| Entry { text: text.to_owned(), time: Some(time), ..Entry::default() })
    }

    /// Whether no logger would have written the time before this text.
    fn shows_wrapper(&mut self, line: &str, text: &str, now: Timestamp) -> bool {
        if !self.may_be_header && (looks_logged(text, now) || LineSyntax::new(text.as_bytes()) == LineSyntax::Logfmt) {
            return true;
        }
        let has_level = LineReader::default().severity(line).is_some();
        self.may_be_header |= has_level;
        // A logger gives the lines of a stack trace no time.
        !has_level && text.starts_with([' ', '\t'])
    }
}

/// Opens a line that names its pod.
pub(super) fn open_prefixed(line: &str) -> Option<Entry> {
    let (names, rest) = line.strip_prefix("[pod/")?.split_once(']')?;
    let (pod, container) = names.split_once('/')?;
    if !is_name(pod) || !is_name(container) {
        return None;
    }
    let text = rest.strip_prefix(' ').unwrap_or(rest);
    let stamp = split_stamp(text);
    Some(Entry {
        text: stamp.map_or(text, |(_, text)| text).to_owned(),
        time: stamp.map(|(time, _)| time),
        program: pod_name::workload(pod, None).map_or(container, |(_, name)| name).to_owned(),
        wrapper: Wrapper::Pod { pod_and_container: names.to_owned() },
        ..Entry::default()
    })
}

fn is_name(name: &str) -> bool {
    (1..=LINE_NAME_BYTES_MAX).contains(&name.len())
        && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || matches!(byte, b'-' | b'.'))
}
