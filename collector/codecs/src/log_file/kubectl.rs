//! The output of `kubectl logs`. With `--prefix` each line begins with `[pod/NAME/CONTAINER]`, and with `--timestamps` with a time.

use super::compose::{Prefixes, looks_logged, split_stamp};
use super::entry::{Entry, Wrapper};
use basics::Timestamp;
use log_parser::limits::LINE_NAME_BYTES_MAX;
use log_parser::{LineReader, pod_name};
use model::LineSyntax;

/// Whether the times at the start of a file's lines are kubectl's. A logger may write the same, so the first clear line decides.
#[derive(Debug, Default)]
pub(super) struct Stamps(Prefixes);

impl Stamps {
    /// Opens a line that has kubectl's time, and no other wrapper.
    pub(super) fn open(&mut self, line: &str, now: Timestamp) -> Option<Entry> {
        if self.0 == Prefixes::Absent {
            return None;
        }
        let Some((time, text)) = split_stamp(line) else {
            if self.0 == Prefixes::Unknown && looks_logged(line, now) {
                self.0 = Prefixes::Absent;
            }
            return None;
        };
        if self.0 == Prefixes::Unknown {
            self.0 = judge(line, text, now);
        }
        (self.0 == Prefixes::Present).then(|| Entry { text: text.to_owned(), time: Some(time), ..Entry::default() })
    }
}

/// What one line shows, given its text after the time.
fn judge(line: &str, text: &str, now: Timestamp) -> Prefixes {
    if looks_logged(text, now) || LineSyntax::new(text.as_bytes()) == LineSyntax::Logfmt {
        Prefixes::Present
    } else if LineReader::default().severity(line).is_some() {
        // The time and the level are one header.
        Prefixes::Absent
    } else if text.starts_with([' ', '\t']) {
        Prefixes::Present
    } else {
        Prefixes::Unknown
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
