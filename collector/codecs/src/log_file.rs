//! The bytes of a log file, translated into OTLP log records.
//!
//! Each line is judged on its own, so a file may mix formats. A wrapper of a container runtime, of journald or of syslog is
//! opened first. Then the lines of a stack trace are joined.
//!
//! Always true:
//! - every line that is not blank ends up in a record, and at most a few of [`LINE_BYTES_MAX`] are held;
//! - a line without a time has that of the line before it, unless it was written later. Then it has the time of reading;
//! - all records of the bytes before [`LogFile::written_offset`] are in a request.
//!
//! Start at [`LogFile::push`].

mod entry;
mod journal;
mod multiline;
mod origin;

pub use origin::Origin;

use crate::limits::{LINE_AHEAD_MAX, LINE_BYTES_MAX, LINE_LOOK_AHEAD_BYTES};
use crate::protobuf::text;
use crate::translation::RequestBuilder;
use basics::Timestamp;
use entry::{Entry, Wrapper};
use log_parser::{LineReader, crash};
use model::{Level, LineSyntax, Zone, json};
use multiline::Trace;
use std::borrow::Cow;

/// A file that is being read.
#[derive(Debug)]
pub struct LogFile {
    origin: Origin,
    zone: Zone,
    /// When the file was last written. It gives the year to dates without one.
    modified: Option<Timestamp>,
    /// The start of a line whose end has not been read, and its offset in the file.
    unfinished: (Vec<u8>, u64),
    /// For standard output and for standard error, which a container's log interleaves.
    lanes: [Lane; 2],
    fallback: Fallback,
    timed_lines: u64,
    reader: LineReader,
    counts: Counts,
}

/// The time of a record that has none of its own.
#[derive(Debug, Clone, Copy)]
enum Fallback {
    /// Nothing was read yet.
    Unknown,
    /// No line has a time, so the record gets that of its request.
    None,
    /// The time of the last line that had one. Before that line, it is the time of the first such line.
    Neighbour(Timestamp),
    /// The time at which the latest bytes were read.
    Reading(Timestamp),
}

/// What was read of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Counts {
    /// Lines, including blank ones.
    pub lines: u64,
    /// Records that got the current time, because neither their line nor its neighbours had one.
    pub untimed: u64,
    /// Entries of the journal whose message `journalctl` has left out.
    pub omitted_messages: u64,
    /// Lines with bytes that are not UTF-8, which were replaced.
    pub undecodable: u64,
    /// The oldest and the newest time of a record.
    pub times: Option<(Timestamp, Timestamp)>,
}

impl Counts {
    /// Adds what was read later.
    pub fn add(&mut self, more: Counts) {
        self.lines += more.lines;
        self.untimed += more.untimed;
        self.undecodable += more.undecodable;
        self.omitted_messages += more.omitted_messages;
        self.times =
            self.times.into_iter().chain(more.times).reduce(|left, right| (left.0.min(right.0), left.1.max(right.1)));
    }
}

/// Each has the offset of its first line.
#[derive(Debug, Default)]
struct Lane {
    /// The pieces so far of a line that a container runtime has split.
    pieces: Option<(Entry, u64)>,
    /// The record that further lines may continue.
    pending: Option<(Entry, u64, Trace)>,
    /// The few lines after it that are part of its exception's message only if a frame follows them.
    uncertain: Vec<(Entry, u64)>,
    /// It has had a line since the last call of [`LogFile::flush_quiet`].
    is_busy: bool,
}

impl LogFile {
    /// Begins at `offset`, which is the start of a line. `zone` is that of times that name none.
    pub fn new(origin: Origin, zone: Zone, modified: Option<Timestamp>, offset: u64) -> LogFile {
        LogFile {
            origin,
            zone,
            modified,
            unfinished: (Vec::new(), offset),
            lanes: Default::default(),
            fallback: Fallback::Unknown,
            timed_lines: 0,
            reader: LineReader::default(),
            counts: Counts::default(),
        }
    }

    /// Says that the next bytes were written later than those before them, and are read at `now`.
    ///
    /// The earlier lines then say nothing about the time of the next ones: a crash may follow hours of silence.
    pub fn note_later_write(&mut self, now: Timestamp) {
        self.fallback = Fallback::Reading(now);
    }

    /// How many records so far began with a time of their own.
    pub fn timed_lines(&self) -> u64 {
        self.timed_lines
    }

    /// True when the bytes so far end in the middle of a line.
    pub fn is_within_line(&self) -> bool {
        !self.unfinished.0.is_empty()
    }

    /// Reads the next bytes. The last record is held back, since the next line may continue it.
    pub fn push(&mut self, bytes: &[u8], out: &mut RequestBuilder) {
        if matches!(self.fallback, Fallback::Unknown) && !bytes.is_empty() {
            self.fallback = self.first_time(bytes, out.now()).map_or(Fallback::None, Fallback::Neighbour);
        }
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.unfinished.0.extend_from_slice(piece);
            while self.unfinished.0.len() > LINE_BYTES_MAX {
                let end = (LINE_BYTES_MAX - 3..=LINE_BYTES_MAX)
                    .rfind(|at| self.unfinished.0.get(*at).is_some_and(|byte| byte & 0xc0 != 0x80));
                self.end_line(end.unwrap_or(LINE_BYTES_MAX), out);
            }
            if piece.ends_with(b"\n") {
                self.end_line(self.unfinished.0.len(), out);
                self.counts.lines += 1;
            }
        }
    }

    /// Writes the records that were held back, because the writer has paused. Half a line stays.
    pub fn flush(&mut self, out: &mut RequestBuilder) {
        let first = usize::from(
            self.lanes.each_ref().map(|lane| lane.pending.as_ref().map(|(_, offset, _)| *offset)).is_sorted(),
        );
        self.write_pending(1 - first, out);
        self.write_pending(first, out);
    }

    /// Writes the record of a container's stream that has had no line since the last call, although the other stream may have.
    pub fn flush_quiet(&mut self, out: &mut RequestBuilder) {
        for lane in 0..self.lanes.len() {
            if self.lanes.get_mut(lane).is_some_and(|lane| !std::mem::take(&mut lane.is_busy)) {
                self.write_pending(lane, out);
            }
        }
    }

    /// Writes all that is left at the end of the file.
    pub fn finish(&mut self, out: &mut RequestBuilder) {
        if !self.unfinished.0.is_empty() {
            self.push(b"\n", out);
            self.unfinished.1 -= 1;
        }
        let unended: Vec<_> = self.lanes.iter_mut().filter_map(|lane| lane.pieces.take()).collect();
        for (entry, offset) in unended {
            self.add(entry, offset, out);
        }
        self.flush(out);
    }

    /// The offset from which the file must be read again to get all records that were not written yet.
    pub fn written_offset(&self) -> u64 {
        let pieces = self.lanes.iter().filter_map(|lane| lane.pieces.as_ref().map(|(_, offset)| *offset));
        let pending = self.lanes.iter().filter_map(|lane| lane.pending.as_ref().map(|(_, offset, _)| *offset));
        pieces.chain(pending).min().unwrap_or(self.unfinished.1)
    }

    /// What was read since the last call.
    pub fn take_counts(&mut self) -> Counts {
        std::mem::take(&mut self.counts)
    }

    /// The time of the first whole line that has one. A banner before it was written just as long ago.
    fn first_time(&mut self, bytes: &[u8], now: Timestamp) -> Option<Timestamp> {
        let start = text::lossy(bytes.get(..LINE_LOOK_AHEAD_BYTES).unwrap_or(bytes));
        let (lines, _unfinished) = start.rsplit_once('\n')?;
        let written = self.modified.unwrap_or(now);
        lines.lines().find_map(|line| {
            let entry = Entry::from_line(line, self.zone, written);
            entry.time.or_else(|| plausible(self.reader.time(&entry.text, self.zone, written), now))
        })
    }

    /// Takes the first `length` bytes of the unfinished line for a line.
    fn end_line(&mut self, length: usize, out: &mut RequestBuilder) {
        let bytes = self.unfinished.0.get(..length).unwrap_or_default();
        let offset = self.unfinished.1;
        let line = text::lossy(bytes);
        self.counts.undecodable += u64::from(matches!(line, Cow::Owned(_)));
        // A file that was truncated under its writer begins with zeros.
        let line = line.trim_end_matches(['\n', '\r']).trim_start_matches(['\0', '\u{feff}']);
        let mut entry = Entry::from_line(line, self.zone, self.modified.unwrap_or(out.now()));
        self.unfinished.0.drain(..length);
        self.unfinished.1 += length as u64;
        self.counts.omitted_messages += u64::from(matches!(entry.wrapper, Wrapper::Journal { is_omitted: true, .. }));

        let Some(lane) = self.lanes.get_mut(entry.lane()) else { return };
        lane.is_busy = true;
        let mut first_offset = offset;
        if let Some((earlier, offset)) = lane.pieces.take() {
            entry = Entry { text: earlier.text + &entry.text, time: earlier.time, ..entry };
            first_offset = offset;
        }
        if matches!(entry.wrapper, Wrapper::Container { is_partial: true, .. }) && entry.text.len() < LINE_BYTES_MAX / 2
        {
            lane.pieces = Some((entry, first_offset));
        } else {
            self.add(entry, first_offset, out);
        }
    }

    /// Appends a line to the pending record, or begins the next record with it.
    fn add(&mut self, mut entry: Entry, offset: u64, out: &mut RequestBuilder) {
        let own_time = self.reader.time(&entry.text, self.zone, self.modified.unwrap_or(out.now()));
        let is_whole = LineSyntax::new(entry.text.as_bytes()) == LineSyntax::Json
            && !entry.text.starts_with([' ', '\t'])
            && json::members(&entry.text, &mut |_, _| ()).is_some();
        let lane = entry.lane();
        if let Some(Lane { pending: Some((pending, _, trace)), uncertain, .. }) = self.lanes.get_mut(lane)
            && !is_whole
            && own_time.is_none()
            && pending.has_writer_of(&entry)
            && uncertain.iter().fold(pending.text.len(), |sum, (line, _)| sum + line.text.len() + 1) + entry.text.len()
                < LINE_BYTES_MAX
            && trace.is_continued_by(&entry.text, &mut || reports_problem(pending, self.reader.severity(&pending.text)))
        {
            let is_printed = matches!(trace, Trace::Printed { .. });
            if crash::is_frame(&entry.text) || (!is_printed && uncertain.is_empty()) {
                for (line, _) in uncertain.drain(..) {
                    pending.text.extend(["\n", &line.text]);
                }
                pending.text.extend(["\n", &entry.text]);
                return *trace = trace.after(&entry.text);
            }
            if is_printed {
                *trace = trace.after(&entry.text);
                return uncertain.push((entry, offset));
            }
        }
        if self.add_maybe_duplicate(lane, out) {
            return self.add(entry, offset, out);
        }
        if entry.text.trim().is_empty() {
            return;
        }
        self.write_pending(lane, out);
        match (entry.time.or(plausible(own_time, out.now())), self.fallback) {
            (Some(time), _) => {
                entry.time = Some(time);
                self.fallback = Fallback::Neighbour(time);
                self.timed_lines += 1;
            }
            (None, Fallback::Neighbour(time)) => entry.time = Some(time),
            (None, Fallback::Reading(time)) => entry.read_at = Some(time),
            (None, Fallback::Unknown | Fallback::None) => {}
        }
        let trace = Trace::from_first(&entry.text, own_time.is_some());
        if let Some(lane) = self.lanes.get_mut(lane) {
            lane.pending = Some((entry, offset, trace));
        }
        if is_whole {
            self.write_pending(lane, out);
        }
    }

    /// Adds the doubtful lines as ordinary ones, because no frame has followed them. False without any.
    fn add_maybe_duplicate(&mut self, lane: usize, out: &mut RequestBuilder) -> bool {
        let lane = self.lanes.get_mut(lane).filter(|lane| !lane.uncertain.is_empty());
        let Some(Lane { pending: Some((.., trace)), uncertain, .. }) = lane else { return false };
        *trace = Trace::Frames;
        for (entry, offset) in std::mem::take(uncertain) {
            self.add(entry, offset, out);
        }
        true
    }

    fn write_pending(&mut self, lane: usize, out: &mut RequestBuilder) {
        while self.add_maybe_duplicate(lane, out) {}
        let Some((mut entry, ..)) = self.lanes.get_mut(lane).and_then(|lane| lane.pending.take()) else { return };
        // An object that is printed over several lines has its time only as a whole.
        if entry.text.starts_with("{\n") {
            entry.time = plausible(self.reader.time(&entry.text, self.zone, out.now()), out.now()).or(entry.time);
        }
        let untimed = u64::from(entry.time.is_none());
        let times = entry.time.map(|time| (time, time));
        self.counts.add(Counts { untimed, times, ..Counts::default() });
        entry.time = entry.time.or(entry.read_at);
        entry.write(&self.origin, out);
    }
}

/// Whether an entry is a warning or worse, by its priority or the severity found in its text.
fn reports_problem(entry: &Entry, text_severity: Option<u8>) -> bool {
    let priority = Level::parse(entry.priority).map(|level| level.lowest().0);
    match text_severity.max(priority) {
        Some(severity) => severity >= Level::Warn.lowest().0,
        None => entry.text.contains("Error"),
    }
}

/// A date in the future is something that the line talks about, such as an expiry.
fn plausible(time: Option<Timestamp>, now: Timestamp) -> Option<Timestamp> {
    time.filter(|time| *time <= now.saturating_add(LINE_AHEAD_MAX))
}

#[cfg(test)]
mod tests;
