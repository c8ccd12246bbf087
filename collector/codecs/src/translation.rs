//! Builds the OTLP request that a request of another protocol becomes.
//!
//! From then on nothing differs from OTLP: the same code validates, masks, stores and forwards the records.
//!
//! Always true:
//! - records with equal resources share one, and keep their order;
//! - a translation rejects nothing. It keeps what it cannot read as text, or passes it on for validation to reject and count;
//! - a line that is too long for one record is split, and a record that still does not fit is truncated. Both are marked by an
//!   attribute. Only a protocol that can report the rejection of one record [keeps them whole](RequestBuilder::keep_whole);
//! - a translation with a limit never holds more than [`RequestBuilder::memory_bytes`]. Its output is checked at each write, and
//!   a decoder announces its copies before it makes them. At the limit it fails, and its caller may repeat it with a higher one.
//!
//! Start at [`RequestBuilder`].

pub(crate) mod document;
mod piece;
mod truncate;

pub use piece::Piece;
pub(crate) use piece::piece_length;

use crate::CodecError;
use crate::limits::{
    ATTRIBUTES_MAX, FLATTENED_KEY_BYTES_MAX, LINE_BYTES_MAX, RECORD_BYTES_MAX, TRANSLATED_ATTRIBUTES_MAX, WORKING_BYTES,
};
use crate::otlp::schema::{
    any_value, export_request, key_value, log_record, resource, resource_records, scope_records,
};
use crate::protobuf::{Fields, MessageWriter};
use basics::Timestamp;
use log_parser::LineReader;
use model::{Level, Severity, Value, json};
use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

pub(crate) const SERVICE_NAME: &str = "service.name";
pub(crate) const HOST_NAME: &str = "host.name";
/// The attribute that says which piece of a split line a record holds.
const SPLIT: &str = "outrigger.split";

/// The copies that are made of a line while it is unescaped and read, for each of its bytes.
pub(crate) const COPIES_OF_LINE: usize = 12;
/// The same for the texts of a resource. Each byte may become an escape, and three buffers that double hold the result.
pub(crate) const COPIES_OF_RESOURCE: usize = 64;

/// The most that the messages around the records of one resource take.
const ENVELOPE_BYTES: usize = 24;
/// The memory of a resource in the index besides its bytes: its share of a node of the tree, and its list.
const INDEXED_RESOURCE_BYTES: usize = 192;
/// The memory of a run in a list that doubles.
const INDEXED_RUN_BYTES: usize = 3 * size_of::<Run>();
/// What a full writer may still append until its record ends.
const OVERRUN_BYTES: usize = 1024;
/// The working memory that every translation has in addition. It covers the labels and lines of most small requests.
const SCRATCH_SPARE_BYTES: usize = 64 * 1024;
const NANOS_PER_SECOND: i64 = 1_000_000_000;

/// A request of logs or of spans that is being written.
#[derive(Debug)]
pub struct RequestBuilder {
    now: Timestamp,
    bytes_max: usize,
    /// A record did not fit.
    is_full: bool,
    /// The working memory that the decoder keeps until it ends, and the most that it needed for one record.
    held_bytes: usize,
    scratch_bytes: usize,
    /// The most that the copies of one record took while it was split or truncated.
    copied_bytes: usize,
    /// A record that does not fit is left for validation to reject.
    keeps_whole: bool,
    /// Which piece of its line the next log record holds.
    piece: Piece,
    /// The times that admission accepts.
    accepted_times: RangeInclusive<Timestamp>,
    repeats: Repeats,
    /// The records, each with its field number and length.
    records: Vec<u8>,
    record_count: usize,
    /// The records of each resource.
    resources: BTreeMap<Box<[u8]>, Vec<Run>>,
    /// What the resources take in the request.
    resource_bytes: usize,
    /// The memory of that index, and of the decoder's result.
    index_bytes: usize,
    /// The current resource, and where its latest records begin.
    current: (Vec<u8>, usize),
    /// The number of records before those.
    ended_count: usize,
    spare: Vec<u8>,
    reader: LineReader,
}

/// Consecutive records of one resource.
#[derive(Debug)]
struct Run {
    /// Where they are in the builder's records.
    bytes: Range<usize>,
    /// Their indexes, in the order in which records were appended.
    indexes: Range<usize>,
}

/// What it would mean if the sender sent the same log records again.
///
/// Admission takes a request with the bytes of an earlier one for its retry. A request that may be new therefore gets the time of
/// receipt as an observed time, which makes it unique.
#[derive(Debug, Clone, Copy)]
enum Repeats {
    /// No record has a time yet.
    Unknown,
    /// New records: the source never sends anything twice.
    AreNew,
    /// Either: all times so far are one whole second, in which a program may well log the same lines twice.
    MayBeNew {
        second: Timestamp,
        /// Where the observed time of the first record ends.
        observed_end: usize,
    },
    /// A retry: a time has a fraction, or the clock has moved on within the request.
    AreRetries,
}

/// The fields of a log record besides its attributes.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct LogRecord<'a> {
    pub(crate) time: Option<Timestamp>,
    /// 0 leaves the level to the text, and then to the body.
    pub(crate) severity: u8,
    pub(crate) severity_text: &'a str,
    pub(crate) body: &'a [u8],
}

/// Writes the attributes of a resource, a record or an event.
pub(crate) struct Attributes<'w, 'o> {
    out: &'w mut MessageWriter<'o>,
    number: u32,
    count: usize,
}

impl RequestBuilder {
    /// Begins a request that is received at `now`.
    pub fn new(now: Timestamp) -> RequestBuilder {
        RequestBuilder {
            now,
            bytes_max: usize::MAX,
            is_full: false,
            held_bytes: 0,
            scratch_bytes: 0,
            copied_bytes: 0,
            keeps_whole: false,
            piece: Piece::WHOLE,
            accepted_times: Timestamp::MIN..=Timestamp::MAX,
            repeats: Repeats::Unknown,
            records: Vec::new(),
            record_count: 0,
            resources: BTreeMap::new(),
            resource_bytes: 0,
            index_bytes: 0,
            current: (Vec::new(), 0),
            ended_count: 0,
            spare: Vec::new(),
            reader: LineReader::default(),
        }
    }

    /// Begins a request of lines from a file or a stream. It is never taken for the retry of another one with equal lines.
    pub fn from_stream(now: Timestamp) -> RequestBuilder {
        RequestBuilder { repeats: Repeats::AreNew, ..RequestBuilder::new(now) }
    }

    /// Limits a new request to `bytes_max`, which it allocates. A translation into it fails with [`CodecError::TooMuchMemory`]
    /// if it would write more, or need more working memory than that.
    #[must_use]
    pub fn limited_to(self, bytes_max: usize) -> RequestBuilder {
        RequestBuilder { bytes_max, records: Vec::with_capacity(bytes_max + OVERRUN_BYTES), ..self }
    }

    /// Names the times that admission accepts, for a protocol that cannot tell its sender of a rejected record.
    #[must_use]
    pub fn accepting(self, accepted_times: RangeInclusive<Timestamp>) -> RequestBuilder {
        RequestBuilder { accepted_times, ..self }
    }

    /// The most that a translation with this limit allocates, up to and including [`RequestBuilder::finish`].
    ///
    /// One half holds the records. The other is the decoder's working memory, and afterwards holds the finished request.
    pub fn memory_bytes(bytes_max: usize) -> u64 {
        (2 * bytes_max + OVERRUN_BYTES + SCRATCH_SPARE_BYTES + WORKING_BYTES.min(4 * bytes_max)) as u64
    }

    /// The number of records so far.
    pub fn record_count(&self) -> usize {
        self.record_count
    }

    /// An upper bound for the length of the request.
    pub fn bytes(&self) -> usize {
        self.records.len() + self.resource_bytes + self.current.0.len() + ENVELOPE_BYTES
    }

    /// The request in protobuf.
    pub fn finish(mut self) -> Vec<u8> {
        let request_bytes = self.bytes();
        self.end_run();
        self.reader = LineReader::default();
        self.spare = Vec::new();
        self.current.0 = Vec::new();
        let mut request = Vec::with_capacity(request_bytes);
        let mut out = MessageWriter::new(&mut request);
        for (resource, runs) in self.ordered_resources() {
            let bytes = runs.iter().map(|run| run.bytes.len()).sum();
            let outer = out.begin_about(export_request::RESOURCES, resource.len() + bytes + 4);
            out.bytes(resource_records::RESOURCE, resource);
            let scope = out.begin_about(resource_records::SCOPES, bytes);
            for run in runs {
                out.raw(self.records.get(run.bytes.clone()).unwrap_or_default());
            }
            out.end_short(scope);
            out.end_short(outer);
        }
        request
    }

    pub(crate) fn now(&self) -> Timestamp {
        self.now
    }

    /// Whether admission accepts a record with this time.
    pub(crate) fn accepts(&self, time: Timestamp) -> bool {
        self.accepted_times.contains(&time)
    }

    /// Neither splits nor truncates the following records, so that each is one record of the request.
    pub(crate) fn keep_whole(&mut self) {
        self.keeps_whole = true;
    }

    /// Says that the next log record holds a piece of a line that its decoder has split.
    pub(crate) fn next_is(&mut self, piece: Piece) {
        self.piece = piece;
    }

    /// The indexes of the appended records, in the order of the request, which groups them by resource. Call it after the last one.
    pub(crate) fn order(&mut self) -> Result<Vec<Range<usize>>, CodecError> {
        self.end_run();
        let run_count: usize = self.resources.values().map(Vec::len).sum();
        self.keep(run_count * size_of::<Range<usize>>())?;
        let mut order = Vec::with_capacity(run_count);
        for (_, runs) in self.ordered_resources() {
            order.extend(runs.iter().map(|run| run.indexes.clone()));
        }
        Ok(order)
    }

    /// Announces working memory that the decoder keeps until it ends.
    pub(crate) fn hold(&mut self, bytes: usize) -> Result<(), CodecError> {
        self.held_bytes += bytes;
        self.check_size()
    }

    /// Announces memory that the decoder returns to its caller, and that therefore exists beside the finished request.
    pub(crate) fn keep(&mut self, bytes: usize) -> Result<(), CodecError> {
        self.index_bytes += bytes;
        self.check_size()
    }

    /// Announces the working memory for the current record or resource. Buffers are reused, so the largest amount stays charged.
    pub(crate) fn reserve_scratch(&mut self, bytes: usize) -> Result<(), CodecError> {
        self.scratch_bytes = self.scratch_bytes.max(bytes);
        self.check_size()
    }

    /// Fails at the limit. A decoder calls it after each record.
    pub(crate) fn check_size(&self) -> Result<(), CodecError> {
        let working_bytes =
            (self.held_bytes + self.scratch_bytes + self.copied_bytes).saturating_sub(SCRATCH_SPARE_BYTES);
        let needed_bytes = self.bytes().max(working_bytes) + self.index_bytes + self.current.0.len();
        if self.is_full || needed_bytes > self.bytes_max {
            let limit_bytes = self.bytes_max as u64;
            let needed_bytes = (needed_bytes as u64).max(limit_bytes + 1);
            return Err(CodecError::TooMuchMemory { needed_bytes, limit_bytes });
        }
        Ok(())
    }

    /// Sets the resource of the following records.
    pub(crate) fn resource(&mut self, write: impl FnOnce(&mut Attributes<'_, '_>)) {
        self.spare.clear();
        write(&mut Attributes::new(&mut MessageWriter::new(&mut self.spare), resource::ATTRIBUTES));
        if self.spare != self.current.0 {
            self.end_run();
            std::mem::swap(&mut self.spare, &mut self.current.0);
        }
    }

    /// Appends a record of about `bytes`.
    fn record(&mut self, bytes: usize, write: impl FnOnce(&mut MessageWriter<'_>)) {
        let mut out = MessageWriter::bounded(&mut self.records, self.bytes_max);
        let open = out.begin_about(scope_records::RECORDS, bytes);
        write(&mut out);
        out.end_short(open);
        self.is_full |= out.is_full();
        self.record_count += 1;
    }

    /// Appends a record that validation rejects and counts: a field without a number.
    pub(crate) fn unreadable_record(&mut self) {
        self.record(1, |out| out.raw(&[0]));
    }

    /// Appends a span of about `bytes`, truncated if it does not fit. `write` returns the number of its attributes.
    pub(crate) fn span(&mut self, bytes: usize, write: impl FnOnce(&mut MessageWriter<'_>) -> usize) {
        let start = self.records.len();
        let mut attribute_count = 0;
        self.record(bytes, |out| attribute_count = write(out));
        if !self.fits(start, attribute_count)
            && let Some(written) = self.take_last(start)
        {
            self.record(0, |out| truncate::span(record_within(&written), out));
        }
    }

    /// Appends a log record. If it does not fit, its line is split into several records, which repeat its attributes.
    pub(crate) fn log(&mut self, record: LogRecord<'_>, attributes: impl FnOnce(&mut Attributes<'_, '_>)) {
        let record = LogRecord { time: record.time.filter(|time| time.0 > 0), ..record };
        let piece = std::mem::take(&mut self.piece);
        let is_whole_second = record.time.is_some_and(|time| time.0 % NANOS_PER_SECOND == 0);
        let is_observed = match self.repeats {
            _ if record.time.is_none() => true,
            Repeats::AreNew => true,
            Repeats::Unknown => is_whole_second,
            Repeats::MayBeNew { .. } | Repeats::AreRetries => false,
        };
        let observed = is_observed.then_some(self.now);
        let start = self.records.len();
        let mut attribute_count = 0;
        self.log_record(record, observed, |out| {
            let mut out = Attributes::new(out, log_record::ATTRIBUTES);
            out.text(SPLIT, piece.name().unwrap_or(""));
            attributes(&mut out);
            attribute_count = out.count;
        });
        if !self.fits(start, attribute_count)
            && let Some(written) = self.take_last(start)
        {
            // Each new piece gets a mark of its own.
            let mark_count = usize::from(piece != Piece::WHOLE);
            self.log_pieces(record, observed, piece, &truncate::log_attributes(record_within(&written), mark_count));
        }
        if let Some(time) = record.time {
            self.note_time(time);
        }
    }

    fn log_record(
        &mut self,
        record: LogRecord<'_>,
        observed: Option<Timestamp>,
        attributes: impl FnOnce(&mut MessageWriter<'_>),
    ) {
        self.record(record.body.len() + 24, |out| {
            if let Some(time) = record.time {
                out.fixed64(log_record::TIME_UNIX_NANO, time.0.cast_unsigned());
            }
            if record.severity != 0 {
                out.varint(log_record::SEVERITY_NUMBER, u64::from(record.severity));
            }
            if !record.severity_text.is_empty() {
                out.bytes(log_record::SEVERITY_TEXT, record.severity_text.as_bytes());
            }
            let body = out.begin_about(log_record::BODY, record.body.len() + 2);
            out.bytes(any_value::STRING, record.body);
            out.end_short(body);
            attributes(out);
            // It comes last, so that `note_time` finds it again.
            if let Some(observed) = observed {
                out.fixed64(log_record::OBSERVED_TIME_UNIX_NANO, observed.0.cast_unsigned());
            }
        });
    }

    /// Appends a marked record for each piece of a line. `given` says which piece of a still longer line that is.
    fn log_pieces(&mut self, record: LogRecord<'_>, observed: Option<Timestamp>, given: Piece, attributes: &[u8]) {
        let mut rest = record.body;
        let mut has_earlier = given.has_earlier;
        loop {
            let (body, later) = rest.split_at(piece_length(rest));
            let is_last = later.is_empty();
            let piece = Piece { has_earlier, has_later: given.has_later || !is_last };
            // `note_time` can take back only the observed time of the last record.
            let observed = if is_last || record.time.is_none() { observed } else { None };
            self.log_record(LogRecord { body, ..record }, observed, |out| {
                out.raw(attributes);
                Attributes::new(out, log_record::ATTRIBUTES).text(SPLIT, piece.name().unwrap_or(""));
            });
            if is_last || self.is_full {
                return;
            }
            rest = later;
            has_earlier = true;
        }
    }

    /// Whether the last record, which begins at `start`, stays as it is.
    fn fits(&self, start: usize, attribute_count: usize) -> bool {
        let bytes = (self.records.len() - start) as u64;
        self.keeps_whole || (bytes <= RECORD_BYTES_MAX && attribute_count <= ATTRIBUTES_MAX as usize)
    }

    /// Removes the last record, which begins at `start`, and returns it. `None` when the translation is at its limit and will fail.
    fn take_last(&mut self, start: usize) -> Option<Vec<u8>> {
        let bytes = self.records.len() - start;
        // The record, its attributes, and their truncated form in a buffer that doubles.
        self.copied_bytes = self.copied_bytes.max(2 * bytes + 3 * bytes.min(LINE_BYTES_MAX));
        self.check_size().ok()?;
        self.record_count -= 1;
        let written = self.records.get(start..)?.to_vec();
        self.records.truncate(start);
        Some(written)
    }

    /// Updates [`Repeats`] after a record with this time was written.
    fn note_time(&mut self, time: Timestamp) {
        match self.repeats {
            Repeats::Unknown if time.0 % NANOS_PER_SECOND == 0 => {
                self.repeats = Repeats::MayBeNew { second: time, observed_end: self.records.len() };
            }
            Repeats::Unknown => self.repeats = Repeats::AreRetries,
            Repeats::MayBeNew { second, observed_end } if second != time => {
                // An observed time of 0 is none.
                if let Some(observed) = self.records.get_mut(observed_end - size_of::<u64>()..observed_end) {
                    observed.fill(0);
                }
                self.repeats = Repeats::AreRetries;
            }
            Repeats::MayBeNew { .. } | Repeats::AreNew | Repeats::AreRetries => {}
        }
    }

    /// Appends a line that a file, syslog or a shipper delivered.
    ///
    /// `priority` is the name of a syslog severity. Programs that pass on the output of others give everything `info` or
    /// `notice`, so the line's own level outranks these two. The priority is then kept as an attribute.
    pub(crate) fn line(
        &mut self,
        time: Option<Timestamp>,
        priority: &str,
        text: &str,
        attributes: impl FnOnce(&mut Attributes<'_, '_>),
    ) {
        let (severity, severity_text) = match Level::parse(priority) {
            None => (0, ""),
            Some(Level::Info) => {
                self.reader.severity(text).map_or((Level::Info.lowest().0, priority), |severity| (severity, ""))
            }
            Some(level) => (level.lowest().0, priority),
        };
        let is_outranked = Level::parse(priority).is_some_and(|sent| Severity(severity).level() != Some(sent));
        self.log(LogRecord { time, severity, severity_text, body: text.as_bytes() }, |out| {
            if is_outranked {
                out.text("syslog.severity", priority);
            }
            attributes(out);
        });
    }

    /// The resources in the order of their first records.
    fn ordered_resources(&self) -> Vec<(&[u8], &[Run])> {
        let mut resources: Vec<_> = self.resources.iter().map(|(resource, runs)| (&**resource, &**runs)).collect();
        resources.sort_unstable_by_key(|(_, runs)| runs.first().map(|run| run.bytes.start));
        resources
    }

    fn end_run(&mut self) {
        let bytes = std::mem::replace(&mut self.current.1, self.records.len())..self.records.len();
        let indexes = std::mem::replace(&mut self.ended_count, self.record_count)..self.record_count;
        let run = Run { bytes, indexes };
        if run.bytes.is_empty() {
            return;
        }
        self.index_bytes += INDEXED_RUN_BYTES;
        match self.resources.get_mut(self.current.0.as_slice()) {
            Some(runs) => runs.push(run),
            None => {
                self.resource_bytes += self.current.0.len() + ENVELOPE_BYTES;
                self.index_bytes += self.current.0.len() + INDEXED_RESOURCE_BYTES;
                self.resources.insert(self.current.0.as_slice().into(), vec![run]);
            }
        }
    }
}

/// The record in a field that [`RequestBuilder::record`] has written.
fn record_within(field: &[u8]) -> &[u8] {
    let field = Fields::new(field).next().ok().flatten();
    field.and_then(|field| field.bytes().ok()).unwrap_or_default()
}

impl<'w, 'o> Attributes<'w, 'o> {
    /// Writes attributes as the field `number`.
    pub(crate) fn new(out: &'w mut MessageWriter<'o>, number: u32) -> Attributes<'w, 'o> {
        Attributes { out, number, count: 0 }
    }

    /// The number of attributes so far.
    pub(crate) fn count(&self) -> usize {
        self.count
    }

    /// Appends a string, unless it is empty.
    pub(crate) fn text(&mut self, key: &str, value: &str) {
        if !value.is_empty() {
            self.bytes(key.as_bytes(), value.as_bytes());
        }
    }

    /// Appends a string that may not be valid UTF-8.
    pub(crate) fn bytes(&mut self, key: &[u8], value: &[u8]) {
        self.pair(key, value.len() + 2, |out| out.bytes(any_value::STRING, value));
    }

    pub(crate) fn int(&mut self, key: &str, value: i64) {
        self.pair(key.as_bytes(), 2, |out| out.varint(any_value::INT, value.cast_unsigned()));
    }

    pub(crate) fn double(&mut self, key: &str, value: f64) {
        self.pair(key.as_bytes(), 9, |out| out.fixed64(any_value::DOUBLE, value.to_bits()));
    }

    /// Appends a JSON value. The members of an object become attributes of their own, with a dot between the keys.
    pub(crate) fn json(&mut self, key: &str, value: &str) {
        if self.is_closed() {
            return;
        }
        match value.as_bytes().first() {
            Some(b'"') => self.text(key, &json::unescaped(json::string(value).unwrap_or(value))),
            Some(b'{') if key.len() < FLATTENED_KEY_BYTES_MAX && self.has_capacity_for(value) => {
                json::members(value, &mut |name, member| {
                    self.json(&format!("{key}.{}", json::unescaped(name)), member)
                });
            }
            Some(b'{' | b'[') => self.text(key, value),
            Some(b'n') | None => {}
            Some(flag @ (b't' | b'f')) => {
                self.pair(key.as_bytes(), 2, |out| out.varint(any_value::BOOL, u64::from(*flag == b't')));
            }
            Some(_) => match json::number(value) {
                Value::Int(number) => self.int(key, number),
                Value::Double(number) => self.double(key, number),
                _ => self.text(key, value),
            },
        }
    }

    /// True when the members of an object would not make too many attributes.
    pub(crate) fn has_capacity_for(&self, object: &str) -> bool {
        self.count + memchr::memchr_iter(b':', object.as_bytes()).count() <= TRANSLATED_ATTRIBUTES_MAX
    }

    /// True when further attributes are useless: the request is full, or the record has too many and is truncated or rejected.
    fn is_closed(&self) -> bool {
        self.out.is_full() || (self.count > ATTRIBUTES_MAX as usize && self.number != resource::ATTRIBUTES)
    }

    fn pair(&mut self, key: &[u8], value_bytes: usize, write: impl FnOnce(&mut MessageWriter<'_>)) {
        if self.is_closed() {
            return;
        }
        self.count += 1;
        let pair = self.out.begin_about(self.number, key.len() + value_bytes + 4);
        self.out.bytes(key_value::KEY, key);
        let value = self.out.begin_about(key_value::VALUE, value_bytes);
        write(self.out);
        self.out.end_short(value);
        self.out.end_short(pair);
    }
}
