//! The bytes of a log file, translated into OTLP log records.
//!
//! A wrapper of a container runtime, of Compose, of kubectl, of journald or of syslog is opened first. The [`Layout`] of each writer is
//! learned from its first lines. Then the lines of one record are joined ([`record`]).
//!
//! Always true:
//! - every line that is neither blank nor the header of a table ends up in a record, and each writer holds at most a few of [`LINE_BYTES_MAX`];
//! - a record without a time has that of the line before it, unless it was written later. Then it has the time of reading;
//! - all records of the bytes before [`LogFile::written_offset`] are in a request.
//!
//! Start at [`LogFile::push`].

mod compose;
mod csv;
mod entry;
mod framing;
mod journal;
mod kubectl;
mod multiline;
mod origin;
mod record;
mod slow_query;
mod w3c;

pub use encoding_rs::Encoding;
pub use log_parser::layout::{DefaultZone, Doubt};
pub use log_parser::time_format::TimeFormat;
pub use origin::Origin;
pub use regex::Regex;

use crate::limits::{LINE_AHEAD_MAX, LINE_BYTES_MAX, LINE_LOOK_AHEAD_BYTES, LINE_WRITERS_MAX};
use crate::protobuf::text;
use crate::translation::{Piece, RequestBuilder, piece_length};
use basics::Timestamp;
use entry::{Entry, Wrapper};
use framing::{Cell, Framing};
use log_parser::access::RequestLine;
use log_parser::layout::Layout;
use log_parser::{LineReader, crash};
use model::{LineSyntax, Zone};
use record::{Line, PendingRecord};
use std::borrow::Cow;

/// A character has at most one byte more than this.
const CUT_BYTES_MAX: usize = 3;

/// What the user has said about a file.
#[derive(Debug, Clone)]
pub struct FileSettings {
    /// The zone of times that name none.
    pub zone: DefaultZone,
    /// The format of times, in place of a learned one.
    pub time_format: Option<TimeFormat>,
    /// Matches the first line of each record, in place of all other rules for joining lines.
    pub record_start: Option<Regex>,
    /// An encoding other than UTF-8, in which a line break is the byte 10.
    pub encoding: Option<&'static Encoding>,
}

/// A file that is being read.
#[derive(Debug)]
pub struct LogFile {
    origin: Origin,
    settings: FileSettings,
    /// When the file was last written. It gives the year to dates without one.
    modified: Option<Timestamp>,
    /// The start of a line whose end has not been read, and its offset in the file.
    unfinished: (Vec<u8>, u64),
    framing: Framing,
    /// An earlier piece of that line has become a record.
    is_within_long_line: bool,
    /// The layouts have seen the lines before this offset.
    learned_offset: u64,
    /// The first has the lines without a wrapper, and a container's standard output.
    writers: Vec<Writer>,
    prefixes: compose::Prefixes,
    stamps: kubectl::Stamps,
    columns: w3c::Columns,
    /// Set once the header of a table is read.
    table: Option<Box<csv::Table>>,
    /// Where such a header may begin.
    header_offset: u64,
    fallback: Fallback,
    timed_lines: u64,
    reader: LineReader,
    counts: Counts,
    /// The last line so far has no line break.
    has_open_line: bool,
    /// The guesses that [`LogFile::take_counts`] has returned.
    reported: Vec<Doubt>,
}

/// What was learned about the times of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LearnedTimes {
    /// The formats that one line alone does not show, as Java's patterns.
    pub formats: Vec<String>,
    /// The zone of times that name none.
    pub zone: Zone,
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
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Counts {
    /// Lines, including blank ones.
    pub lines: u64,
    /// Records that got the current time, because neither their line nor its neighbours had one.
    pub untimed: u64,
    /// Entries of the journal whose message `journalctl` has left out.
    pub omitted_messages: u64,
    /// Lines with bytes that are not UTF-8, which are escaped, or that do not fit the given encoding.
    pub undecodable: u64,
    /// The oldest and the newest time of a record.
    pub times: Option<(Timestamp, Timestamp)>,
    /// The guesses that were made, each with the path of its file. That of a pipe is empty.
    pub doubts: Vec<(String, Doubt)>,
}

impl Counts {
    /// Adds what was read later.
    pub fn add(&mut self, more: Counts) {
        self.doubts.extend(more.doubts);
        self.lines += more.lines;
        self.untimed += more.untimed;
        self.undecodable += more.undecodable;
        self.omitted_messages += more.omitted_messages;
        self.times =
            self.times.into_iter().chain(more.times).reduce(|left, right| (left.0.min(right.0), left.1.max(right.1)));
    }
}

/// One of the streams that a file interleaves: standard output, standard error, or a container of Compose or of a pod.
#[derive(Debug)]
struct Writer {
    name: String,
    layout: Layout,
    /// The pieces so far of a line that a container runtime has split, and the offset of the first.
    pieces: Option<(Entry, u64)>,
    /// Their bytes, if the runtime may have cut within a character. They are decoded as one text.
    piece_bytes: Vec<u8>,
    /// Earlier pieces of that line have become a record.
    is_within_partial_line: bool,
    /// The record that further lines may continue.
    pending: Option<PendingRecord>,
    /// One of its lines had a time in its text.
    has_times: bool,
    /// It has had a line since the last call of [`LogFile::flush_quiet`].
    is_busy: bool,
}

impl FileSettings {
    /// The settings of a file in UTF-8 of which only the zone is known.
    pub fn in_zone(zone: Zone) -> FileSettings {
        FileSettings { zone: DefaultZone::Given(zone), time_format: None, record_start: None, encoding: None }
    }

    /// The length of `bytes` without the start of a character that is cut off.
    fn whole_length(&self, bytes: &[u8]) -> usize {
        let mut lengths = (bytes.len().saturating_sub(CUT_BYTES_MAX)..=bytes.len()).rev();
        lengths.find(|length| !self.decode(bytes.get(..*length).unwrap_or_default()).1).unwrap_or(bytes.len())
    }

    /// The text of a line, and whether some of its bytes do not fit the encoding.
    fn decode<'b>(&self, bytes: &'b [u8]) -> (Cow<'b, str>, bool) {
        if let Some(encoding) = self.encoding {
            return encoding.decode_without_bom_handling(bytes);
        }
        let line = text::escaped(bytes);
        let has_replaced = matches!(line, Cow::Owned(_));
        (line, has_replaced)
    }
}

impl Writer {
    fn new(name: &str, settings: &FileSettings) -> Writer {
        let layout = Layout::new(settings.zone, settings.time_format.clone());
        Writer {
            name: name.to_owned(),
            layout,
            pieces: None,
            piece_bytes: Vec::new(),
            is_within_partial_line: false,
            pending: None,
            has_times: false,
            is_busy: false,
        }
    }
}

impl LogFile {
    /// Begins at `offset`, which is the start of a line.
    pub fn new(origin: Origin, settings: FileSettings, modified: Option<Timestamp>, offset: u64) -> LogFile {
        LogFile {
            origin,
            modified,
            unfinished: (Vec::new(), offset),
            framing: if offset == 0 { Framing::Start } else { Framing::Lines },
            is_within_long_line: false,
            learned_offset: 0,
            writers: vec![Writer::new("", &settings)],
            settings,
            prefixes: compose::Prefixes::default(),
            stamps: kubectl::Stamps::default(),
            columns: w3c::Columns::default(),
            table: None,
            header_offset: 0,
            fallback: Fallback::Unknown,
            timed_lines: 0,
            reader: LineReader::default(),
            counts: Counts::default(),
            has_open_line: false,
            reported: Vec::new(),
        }
    }

    /// Learns the layout from the first bytes of the file, wherever reading begins. `written` is when it was last written.
    pub fn learn(&mut self, head: &[u8], written: Timestamp) {
        if self.unfinished.1 > 0 {
            self.framing = Framing::from_head(head);
            let header = whole_lines(head).find(|line| !csv::is_preamble(line));
            self.read_header(header.unwrap_or_default());
        }
        self.learn_layouts(head, written);
    }

    /// Takes the first line of the file for the header of a table, if it is one.
    fn read_header(&mut self, line: &[u8]) {
        self.table = self.header_table(line).map(Box::new);
        if let Some(table) = &self.table {
            self.framing = Framing::Table { delimiter: table.delimiter, cell: Cell::Open };
        }
    }

    /// Only such a file may have a line before its header. In a pipe, that line may be a record.
    fn is_named_as_table(&self) -> bool {
        self.origin.may_be_table && !self.origin.path().is_empty() && self.settings.record_start.is_none()
    }

    fn header_table(&self, line: &[u8]) -> Option<csv::Table> {
        let may_be_table = self.origin.may_be_table && self.settings.record_start.is_none() && !self.framing.is_array();
        if !may_be_table {
            return None;
        }
        let (line, _) = self.settings.decode(line);
        let table = csv::Table::from_header(&line)?;
        // Any sentence with a comma has the form of a header, so a pipe needs the usual names.
        (!self.origin.path().is_empty() || table.is_usual_header(&line)).then_some(table)
    }

    fn learn_layouts(&mut self, head: &[u8], written: Timestamp) {
        for line in whole_lines(head.get(..LINE_LOOK_AHEAD_BYTES).unwrap_or(head)) {
            let entry = self.open(&self.settings.decode(line).0, written);
            self.observe(&entry, written);
            self.learned_offset += line.len() as u64;
        }
    }

    /// Whether some lines have only a time of day. Their dates follow from [`LogFile::look_ahead`] at all unread lines.
    pub fn lacks_dates(&mut self, written: Timestamp) -> bool {
        self.writer(0).layout.lacks_dates(written)
    }

    /// Notes the times of lines that are still to be read. The last call must have the end of the file.
    pub fn look_ahead(&mut self, lines: &[u8], written: Timestamp) {
        for line in lines.split(|byte| *byte == b'\n') {
            let (line, _) = self.settings.decode(line);
            self.writer(0).layout.look_ahead(&line, written);
        }
    }

    /// Derives the zone and the dates from what [`LogFile::look_ahead`] has seen, and from when the file was last written.
    pub fn anchor(&mut self, written: Timestamp) {
        // The name says when the file was begun.
        let date = if self.unfinished.1 == 0 { self.origin.date() } else { None };
        self.writer(0).layout.anchor(written, date);
    }

    /// What was learned so far.
    pub fn learned_times(&self) -> LearnedTimes {
        let formats = self.writers.iter().flat_map(|writer| writer.layout.time_formats()).collect();
        LearnedTimes { formats, zone: self.zone() }
    }

    /// Says that the next bytes were written later than those before them, and are read at `now`.
    ///
    /// The earlier lines then say nothing about the time of the next ones: a crash may follow hours of silence.
    pub fn note_later_write(&mut self, now: Timestamp) {
        self.fallback = Fallback::Reading(now);
        for writer in &mut self.writers {
            writer.layout.note_later_write(now);
        }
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
            if self.learned_offset == 0 {
                self.learned_offset = self.unfinished.1;
                self.learn_layouts(bytes, self.modified.unwrap_or(out.now()));
            }
            self.fallback = self.first_time(bytes, out.now()).map_or(Fallback::None, Fallback::Neighbour);
        }
        let mut rest = bytes;
        while !rest.is_empty() {
            let length = self.framing.line_length(rest);
            let piece;
            (piece, rest) = rest.split_at(length.unwrap_or(rest.len()));
            self.unfinished.0.extend_from_slice(piece);
            let terminator_bytes = usize::from(piece.ends_with(b"\n"));
            while self.unfinished.0.len() > LINE_BYTES_MAX + terminator_bytes {
                let line_piece = Piece { has_earlier: self.is_within_long_line, has_later: true };
                self.end_line(piece_length(&self.unfinished.0), line_piece, out);
            }
            if length.is_some() {
                self.end_whole_line(out);
            }
        }
        self.counts.lines += memchr::memchr_iter(b'\n', bytes).count() as u64;
        self.has_open_line = bytes.last().map_or(self.has_open_line, |last| *last != b'\n');
    }

    /// Writes the records that were held back, because the writer has paused. Half a line stays.
    pub fn flush(&mut self, out: &mut RequestBuilder) {
        let writers = self.writers.iter().enumerate();
        let mut order: Vec<_> =
            writers.filter_map(|(index, writer)| Some((writer.pending.as_ref()?.offset, index))).collect();
        order.sort_unstable();
        for (_, index) in order {
            self.write_pending(index, out);
        }
    }

    /// Writes the record of each stream that has had no line since the last call, although another stream may have.
    pub fn flush_quiet(&mut self, out: &mut RequestBuilder) {
        for index in 0..self.writers.len() {
            if !std::mem::take(&mut self.writer(index).is_busy) {
                self.write_pending(index, out);
            }
        }
    }

    /// Writes all that is left at the end of the file.
    pub fn finish(&mut self, out: &mut RequestBuilder) {
        if !self.unfinished.0.is_empty() {
            self.end_whole_line(out);
        }
        self.counts.lines += u64::from(std::mem::take(&mut self.has_open_line));
        for index in 0..self.writers.len() {
            let Some((mut entry, offset)) = self.writer(index).pieces.take() else { continue };
            entry.text += &self.decode_pieces(index, Piece::WHOLE);
            self.add(entry, offset, out);
        }
        self.flush(out);
    }

    /// The offset from which the file must be read again to get all records that were not written yet.
    pub fn written_offset(&self) -> u64 {
        let pieces = self.writers.iter().filter_map(|writer| writer.pieces.as_ref().map(|(_, offset)| *offset));
        let pending = self.writers.iter().filter_map(|writer| writer.pending.as_ref().map(|record| record.offset));
        pieces.chain(pending).min().unwrap_or(self.unfinished.1)
    }

    /// What was read since the last call.
    pub fn take_counts(&mut self) -> Counts {
        let doubts = match &self.table {
            Some(table) => table.doubts(),
            None => self.writers.iter().flat_map(|writer| writer.layout.doubts()).collect(),
        };
        for doubt in doubts {
            if !self.reported.contains(doubt) {
                self.reported.push(doubt.clone());
                self.counts.doubts.push((self.origin.path().to_owned(), doubt.clone()));
            }
        }
        std::mem::take(&mut self.counts)
    }

    fn zone(&self) -> Zone {
        self.writers.first().map_or(Zone::Utc, |writer| writer.layout.zone())
    }

    fn writer(&mut self, index: usize) -> &mut Writer {
        self.writers.get_mut(index).expect("writers are never removed")
    }

    /// The index of a line's writer, which is added if it is new.
    fn writer_index(&mut self, entry: &Entry) -> usize {
        if let Some(index) = self.writers.iter().position(|writer| writer.name == entry.writer_name()) {
            return index;
        }
        if self.writers.len() < LINE_WRITERS_MAX {
            self.writers.push(Writer::new(entry.writer_name(), &self.settings));
        }
        self.writers.len() - 1
    }

    /// Opens the wrapper of a line.
    fn open(&mut self, line: &str, written: Timestamp) -> Entry {
        // A file that was truncated under its writer begins with zeros.
        let line = line.trim_end_matches(['\n', '\r']).trim_start_matches(['\0', '\u{feff}']);
        let of_known_file = self.prefixes.open(line, written).or_else(|| self.columns.open(line));
        let zone = self.zone();
        of_known_file.unwrap_or_else(|| Entry::from_line(line, &mut self.stamps, zone, written))
    }

    fn observe(&mut self, entry: &Entry, written: Timestamp) {
        if LineSyntax::new(entry.text.as_bytes()) != LineSyntax::Json {
            let index = self.writer_index(entry);
            self.writer(index).layout.observe(&entry.text, written);
        }
    }

    /// The time in the text of a line.
    fn time_in_text(&mut self, entry: &Entry, written: Timestamp) -> Option<Timestamp> {
        let zone = self.zone();
        let index = self.writer_index(entry);
        match LineSyntax::new(entry.text.as_bytes()) {
            LineSyntax::Plain => self.writer(index).layout.time(&entry.text, written).or_else(|| {
                // An access log may have any fields before its time.
                RequestLine::find(&entry.text).and_then(|_| self.reader.time(&entry.text, zone))
            }),
            LineSyntax::Logfmt => {
                self.reader.time(&entry.text, zone).or_else(|| self.writer(index).layout.time(&entry.text, written))
            }
            LineSyntax::Json => self.reader.time(&entry.text, zone),
        }
    }

    /// The time of the first whole line that has one. A banner before it was written just as long ago.
    fn first_time(&mut self, bytes: &[u8], now: Timestamp) -> Option<Timestamp> {
        let header = whole_lines(bytes).find(|line| !csv::is_preamble(line));
        // The rows of a table have their times in columns, whatever their text mentions.
        if self.table.is_some()
            || self.unfinished.1 == 0 && header.is_some_and(|line| self.header_table(line).is_some())
        {
            return None;
        }
        let written = self.modified.unwrap_or(now);
        whole_lines(bytes.get(..LINE_LOOK_AHEAD_BYTES).unwrap_or(bytes)).find_map(|line| {
            let entry = self.open(&self.settings.decode(line).0, written);
            let time = entry.time.or_else(|| slow_query::time(&entry.text));
            time.or_else(|| plausible(self.time_in_text(&entry, written), now))
        })
    }

    fn end_whole_line(&mut self, out: &mut RequestBuilder) {
        let piece = Piece { has_earlier: self.is_within_long_line, has_later: false };
        self.end_line(self.unfinished.0.len(), piece, out);
    }

    /// Takes the first `length` bytes of the unfinished line for a line.
    fn end_line(&mut self, length: usize, piece: Piece, out: &mut RequestBuilder) {
        self.is_within_long_line = piece.has_later;
        let mut buffer = std::mem::take(&mut self.unfinished.0);
        let offset = self.unfinished.1;
        let written = self.modified.unwrap_or(out.now());
        let bytes = buffer.get(..length).unwrap_or_default();
        let (line, mut has_replaced) = self.settings.decode(bytes);
        if offset == 0 && self.is_named_as_table() && csv::is_preamble(bytes) {
            self.header_offset = length as u64;
        } else if offset == self.header_offset && piece == Piece::WHOLE {
            self.read_header(bytes);
        }
        let entry = self.open_framed(&line, offset, piece, written);
        let index = entry.as_ref().map_or(0, |entry| self.writer_index(entry));
        if let Some(Entry { wrapper: Wrapper::Container { is_cri: true, is_partial, .. }, .. }) = entry
            && (is_partial || !self.writer(index).piece_bytes.is_empty())
        {
            self.writer(index).piece_bytes.extend_from_slice(entry::cri_bytes(bytes));
            has_replaced = false;
        }
        buffer.drain(..length);
        self.unfinished = (buffer, offset + length as u64);
        self.counts.undecodable += u64::from(has_replaced);
        let Some(mut entry) = entry else { return };
        let is_partial = matches!(entry.wrapper, Wrapper::Container { is_partial: true, .. });
        if !self.writer(index).piece_bytes.is_empty() {
            entry.text = self.decode_pieces(index, Piece { has_later: is_partial, ..piece });
        }
        self.counts.omitted_messages += u64::from(matches!(entry.wrapper, Wrapper::Journal { is_omitted: true, .. }));
        if offset >= self.learned_offset {
            self.observe(&entry, written);
        }

        let writer = self.writer(index);
        writer.is_busy = true;
        let mut first_offset = offset;
        if let Some((earlier, offset)) = writer.pieces.take() {
            entry = Entry { text: earlier.text + &entry.text, time: earlier.time, ..entry };
            first_offset = offset;
        }
        if is_partial && entry.text.len() < LINE_BYTES_MAX / 2 {
            writer.pieces = Some((entry, first_offset));
        } else {
            entry.piece.has_earlier |= std::mem::replace(&mut writer.is_within_partial_line, is_partial);
            entry.piece.has_later |= is_partial;
            self.add(entry, first_offset, out);
        }
    }

    /// Opens a line, which may be an element of an array or a row of a table. `None` if it only frames the others.
    fn open_framed(&mut self, line: &str, offset: u64, piece: Piece, written: Timestamp) -> Option<Entry> {
        let zone = self.zone();
        if offset < self.header_offset {
            return None;
        }
        if let Some(table) = &mut self.table
            && piece == Piece::WHOLE
        {
            return (offset > self.header_offset).then(|| table.open(line, &self.settings, zone, written));
        }
        if self.framing.is_array() && !piece.has_earlier {
            let element = Some(framing::element(line)).filter(|element| !element.is_empty())?;
            return Some(Entry { piece, ..self.open(&element, written) });
        }
        Some(Entry { piece, ..self.open(line, written) })
    }

    /// Takes the text of a writer's pieces. If a further piece follows, the start of a character is held back.
    fn decode_pieces(&mut self, index: usize, piece: Piece) -> String {
        let mut bytes = std::mem::take(&mut self.writer(index).piece_bytes);
        let length = if piece.has_later { self.settings.whole_length(&bytes) } else { bytes.len() };
        self.writer(index).piece_bytes = bytes.split_off(length);
        let (text, has_replaced) = self.settings.decode(&bytes);
        self.counts.undecodable += u64::from(has_replaced);
        text.into_owned()
    }

    fn add(&mut self, entry: Entry, offset: u64, out: &mut RequestBuilder) {
        let time_in_text = self.time_in_text(&entry, self.modified.unwrap_or(out.now()));
        let index = self.writer_index(&entry);
        self.add_line(index, Line::new(entry, offset, time_in_text), out);
    }

    /// Appends a line to the pending record, or begins the next record with it.
    fn add_line(&mut self, index: usize, mut line: Line, out: &mut RequestBuilder) {
        if let Some(pending) = self.writers.get_mut(index).and_then(|writer| writer.pending.as_mut()) {
            match pending.offer(line, self.settings.record_start.as_ref(), &mut self.reader) {
                Some(refused) => line = refused,
                None => return,
            }
        }
        if self.add_uncertain(index, out) {
            return self.add_line(index, line, out);
        }
        if line.entry.text.trim().is_empty() {
            return;
        }
        self.write_pending(index, out);
        match (line.entry.time.or(plausible(line.time_in_text, out.now())), self.fallback) {
            (Some(time), _) => {
                line.entry.time = Some(time);
                self.fallback = Fallback::Neighbour(time);
                self.timed_lines += 1;
            }
            (None, Fallback::Neighbour(time)) => line.entry.time = Some(time),
            (None, Fallback::Reading(time)) => line.entry.read_at = Some(time),
            (None, Fallback::Unknown | Fallback::None) => {}
        }
        let written = self.modified.unwrap_or(out.now());
        let is_complete = line.is_whole && self.settings.record_start.is_none();
        let writer = self.writer(index);
        // The `Fatal` in the headline of a crash is no column of levels.
        if !line.is_whole && crash::uncaught(&line.entry.text, "").is_none() {
            line.entry.severity = writer.layout.severity(&line.entry.text, written);
        }
        writer.has_times |= line.time_in_text.is_some();
        let mut record = PendingRecord::new(line);
        if writer.has_times {
            record.note_timed_writer(&writer.layout);
        }
        writer.pending = Some(record);
        if is_complete {
            self.write_pending(index, out);
        }
    }

    /// Adds the doubtful lines as ordinary ones, because no frame has followed them. False without any.
    fn add_uncertain(&mut self, index: usize, out: &mut RequestBuilder) -> bool {
        let lines = self.writer(index).pending.as_mut().map(PendingRecord::take_uncertain).unwrap_or_default();
        let has_lines = !lines.is_empty();
        for line in lines {
            self.add_line(index, line, out);
        }
        has_lines
    }

    fn write_pending(&mut self, index: usize, out: &mut RequestBuilder) {
        while self.add_uncertain(index, out) {}
        let Some(PendingRecord { mut entry, .. }) = self.writer(index).pending.take() else { return };
        // An object that is printed over several lines has its time only as a whole, and so has a slow query.
        if entry.text.starts_with("{\n") {
            let zone = self.zone();
            entry.time = plausible(self.reader.time(&entry.text, zone), out.now()).or(entry.time);
        } else if slow_query::is_start(&entry.text)
            && let Some(time) = plausible(slow_query::time(&entry.text), out.now())
        {
            entry.time = Some(time);
            self.fallback = Fallback::Neighbour(time);
        }
        let untimed = u64::from(entry.time.is_none());
        let times = entry.time.map(|time| (time, time));
        self.counts.add(Counts { untimed, times, ..Counts::default() });
        entry.time = entry.time.or(entry.read_at);
        entry.write(&self.origin, out);
    }
}

/// The lines that have their line break.
fn whole_lines(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n"))
}

/// A date in the future is something that the line talks about, such as an expiry.
fn plausible(time: Option<Timestamp>, now: Timestamp) -> Option<Timestamp> {
    time.filter(|time| *time <= now.saturating_add(LINE_AHEAD_MAX))
}

#[cfg(test)]
mod tests;
