//! Joins lines into a record.
//!
//! The general rule: where records begin with a time, a line without one continues the record, unless a crash begins with it.
//! Elsewhere only the lines of a stack trace are joined ([`multiline`](super::multiline)).

use super::entry::{Entry, Wrapper};
use super::multiline::{Trace, begins_crash};
use super::slow_query;
use crate::limits::{LINE_BYTES_MAX, LINE_PAUSE_MAX, UNTIMED_LINES_MAX};
use crate::translation::Piece;
use basics::Timestamp;
use log_parser::access::RequestLine;
use log_parser::layout::Layout;
use log_parser::limits::LINE_HEADER_BYTES_MAX;
use log_parser::{LineReader, crash};
use model::{Level, LineSyntax, json};
use regex::Regex;

/// The labels of the further parts of PostgreSQL's messages, in English and in Korean. Each part repeats the line's prefix.
const POSTGRESQL_PARTS: [&str; 13] = [
    "DETAIL",
    "HINT",
    "QUERY",
    "CONTEXT",
    "LOCATION",
    "STATEMENT",
    "BACKTRACE",
    "상세정보",
    "힌트",
    "쿼리",
    "내용",
    "위치",
    "구문",
];

/// A line that is no part of a record yet.
#[derive(Debug)]
pub(super) struct Line {
    pub(super) entry: Entry,
    offset: u64,
    pub(super) time_in_text: Option<Timestamp>,
    /// It is a JSON object or a row of columns, and so a record by itself.
    pub(super) is_whole: bool,
}

/// A record that further lines may continue.
#[derive(Debug)]
pub(super) struct PendingRecord {
    pub(super) entry: Entry,
    /// Where its first line begins in the file.
    pub(super) offset: u64,
    trace: Trace,
    is_timed: bool,
    /// How many more lines the general rule may add.
    untimed_lines_left: usize,
    /// The few lines after it that are part of its exception's message only if a frame follows them.
    uncertain: Vec<Line>,
}

impl Line {
    pub(super) fn new(entry: Entry, offset: u64, time_in_text: Option<Timestamp>) -> Line {
        let is_object = entry.text.starts_with('{') && json::members(&entry.text, &mut |_, _| ()).is_some();
        let is_whole = is_object || matches!(entry.wrapper, Wrapper::Columns { .. });
        Line { entry, offset, time_in_text, is_whole }
    }
}

impl PendingRecord {
    pub(super) fn new(line: Line) -> PendingRecord {
        let Line { entry, offset, time_in_text, .. } = line;
        let is_timed = time_in_text.is_some();
        let trace = Trace::from_first(&entry.text, is_timed);
        PendingRecord { entry, offset, trace, is_timed, untimed_lines_left: 0, uncertain: Vec::new() }
    }

    /// Says that its writer begins records with a time.
    pub(super) fn note_timed_writer(&mut self, layout: &Layout) {
        // Structured loggers escape their line breaks. Of all crashes, only Python's ends with its message.
        let is_plain = LineSyntax::new(self.entry.text.as_bytes()) == LineSyntax::Plain;
        if self.is_timed && is_plain && !layout.is_mostly_untimed() || self.trace == Trace::PythonFrames {
            self.untimed_lines_left = UNTIMED_LINES_MAX;
        }
    }

    /// Takes a line that continues the record, and returns any other.
    pub(super) fn offer(&mut self, line: Line, start: Option<&Regex>, reader: &mut LineReader) -> Option<Line> {
        let text = line.entry.text.as_str();
        let uncertain_bytes: usize = self.uncertain.iter().map(|line| line.entry.text.len() + 1).sum();
        let is_too_long = self.entry.text.len() + uncertain_bytes + text.len() >= LINE_BYTES_MAX;
        let is_split = self.entry.piece != Piece::WHOLE || line.entry.piece != Piece::WHOLE;
        if is_too_long || is_split || !self.entry.has_writer_of(&line.entry) {
            return Some(line);
        }
        let is_continued = if let Some(start) = start {
            !start.is_match(text)
        } else if slow_query::is_start(&self.entry.text) {
            slow_query::is_continued_by(&self.entry.text, text)
        } else if line.time_in_text.is_some() {
            is_part_of_postgresql_message(&self.entry.text, text)
        } else if slow_query::is_start(text) {
            false
        } else if !line.is_whole && self.trace.is_continued_by(text, &mut || self.reports_problem(reader)) {
            return self.continue_trace(line);
        } else if self.is_continued_by_untimed(&line, reader) {
            self.untimed_lines_left -= 1;
            true
        } else {
            false
        };
        if !is_continued {
            return Some(line);
        }
        self.append(text);
        None
    }

    /// Gives up the doubtful lines.
    pub(super) fn take_uncertain(&mut self) -> Vec<Line> {
        if !self.uncertain.is_empty() {
            self.trace = Trace::Frames;
        }
        std::mem::take(&mut self.uncertain)
    }

    fn continue_trace(&mut self, line: Line) -> Option<Line> {
        let text = line.entry.text.as_str();
        let is_printed = matches!(self.trace, Trace::Printed { .. });
        if crash::is_frame(text) || (!is_printed && self.uncertain.is_empty()) {
            for earlier in self.uncertain.drain(..) {
                self.entry.text.extend(["\n", &earlier.entry.text]);
            }
            self.append(text);
        } else if is_printed {
            self.trace = self.trace.after(text);
            self.uncertain.push(line);
        } else {
            return Some(line);
        }
        None
    }

    fn append(&mut self, text: &str) {
        self.entry.text.extend(["\n", text]);
        self.trace = self.trace.after(text);
    }

    /// The general rule.
    fn is_continued_by_untimed(&self, line: &Line, reader: &mut LineReader) -> bool {
        let text = line.entry.text.as_str();
        let pause = line.entry.time.zip(self.entry.time).map(|(later, earlier)| later.since(earlier));
        let is_data = line.is_whole && !self.is_timed;
        if self.untimed_lines_left == 0 || pause > Some(LINE_PAUSE_MAX) || is_data || begins_crash(text) {
            return false;
        }
        let header = self.header();
        if RequestLine::find(&self.entry.text).is_some() {
            return false;
        }
        let Some(severity) = reader.severity(text) else { return true };
        if line.is_whole || !self.is_timed {
            return false;
        }
        match self.severity(reader) {
            // The JVM and many libraries print `WARNING: …` past the logger. Within a milder record, no search would find it.
            Some(of_record) => severity <= of_record,
            // `java.util.logging` has the level on the second line.
            None => reader.severity(&format!("{header}\n{text}")).is_some(),
        }
    }

    /// Whether it is a warning or worse.
    fn reports_problem(&self, reader: &mut LineReader) -> bool {
        match self.severity(reader) {
            Some(severity) => severity >= Level::Warn.lowest().0,
            None => self.header().contains("Error"),
        }
    }

    /// The higher one of its priority and the level in its text.
    fn severity(&self, reader: &mut LineReader) -> Option<u8> {
        let priority = Level::parse(self.entry.priority).map(|level| level.lowest().0);
        self.entry.severity.or_else(|| reader.severity(self.header())).max(priority)
    }

    /// Enough of its start to judge it, so that a long record is not read again for each line.
    fn header(&self) -> &str {
        prefix(&self.entry.text, 16 * LINE_HEADER_BYTES_MAX)
    }
}

/// PostgreSQL writes all parts of a message at once, so no line of another process comes between them.
fn is_part_of_postgresql_message(record: &str, line: &str) -> bool {
    postgresql_label(line).is_some_and(|label| POSTGRESQL_PARTS.contains(&label)) && postgresql_label(record).is_some()
}

/// The word before the first colon that two spaces follow.
fn postgresql_label(line: &str) -> Option<&str> {
    let (before, _) = prefix(line, 2 * LINE_HEADER_BYTES_MAX).split_once(":  ")?;
    before.rsplit(|next: char| !next.is_alphabetic()).next()
}

fn prefix(text: &str, bytes_max: usize) -> &str {
    text.split_at(text.floor_char_boundary(bytes_max)).0
}
