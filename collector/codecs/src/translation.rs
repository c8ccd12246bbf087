//! Builds the OTLP request that a request of another protocol becomes.
//!
//! From then on nothing differs from OTLP: the same code validates, masks, stores and forwards the records.
//!
//! Always true:
//! - records with equal resources share one, and keep their order;
//! - a translation rejects nothing. It keeps what it cannot read as text, or passes it on for validation to reject and count.
//!
//! Start at [`RequestBuilder`].

pub(crate) mod document;

use crate::CodecError;
use crate::limits::{ATTRIBUTES_MAX, FLATTENED_KEY_BYTES_MAX, TRANSLATED_ATTRIBUTES_MAX};
use crate::log_line::{LineReader, access};
use crate::otlp::schema::{
    any_value, export_request, key_value, log_record, resource, resource_records, scope_records,
};
use crate::protobuf::MessageWriter;
use basics::Timestamp;
use model::{Level, Value, json};
use std::collections::BTreeMap;
use std::ops::Range;

pub(crate) const SERVICE_NAME: &str = "service.name";
pub(crate) const HOST_NAME: &str = "host.name";

/// The most that the messages around the records of one resource take.
const ENVELOPE_BYTES: usize = 24;

/// A request of logs or of spans that is being written.
#[derive(Debug)]
pub struct RequestBuilder {
    now: Timestamp,
    bytes_max: usize,
    /// Its source never sends anything twice, so equal records are no retry.
    is_new: bool,
    /// The records, each with its field number and length.
    records: Vec<u8>,
    record_count: usize,
    /// The ranges of `records` that belong to each resource.
    resources: BTreeMap<Box<[u8]>, Vec<Range<usize>>>,
    resource_bytes: usize,
    /// The current resource, and where its latest records begin.
    current: (Vec<u8>, usize),
    spare: Vec<u8>,
    reader: LineReader,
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
    /// Begins a request that is received at `now`. A translation fails once it has written more than `bytes_max`.
    pub fn new(now: Timestamp, bytes_max: usize) -> RequestBuilder {
        RequestBuilder {
            now,
            bytes_max,
            is_new: false,
            records: Vec::new(),
            record_count: 0,
            resources: BTreeMap::new(),
            resource_bytes: 0,
            current: (Vec::new(), 0),
            spare: Vec::new(),
            reader: LineReader::default(),
        }
    }

    /// Begins a request of lines from a file or a stream. It is never taken for the retry of another one with equal lines.
    pub fn of_stream(now: Timestamp) -> RequestBuilder {
        RequestBuilder { is_new: true, ..RequestBuilder::new(now, usize::MAX) }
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
        self.end_run();
        let mut request = Vec::with_capacity(self.bytes());
        let mut out = MessageWriter::new(&mut request);
        let mut resources: Vec<_> = self.resources.iter().collect();
        resources.sort_by_key(|(_, runs)| runs.first().map(|run| run.start));
        for (resource, runs) in resources {
            let bytes = runs.iter().map(Range::len).sum();
            let outer = out.begin_about(export_request::RESOURCES, resource.len() + bytes + 4);
            out.bytes(resource_records::RESOURCE, resource);
            let scope = out.begin_about(resource_records::SCOPES, bytes);
            runs.iter().for_each(|run| out.raw(self.records.get(run.clone()).unwrap_or_default()));
            out.end_short(scope);
            out.end_short(outer);
        }
        request
    }

    pub(crate) fn now(&self) -> Timestamp {
        self.now
    }

    /// Allocates for records of about this length.
    pub(crate) fn expect_bytes(&mut self, bytes: usize) {
        self.records.reserve(bytes.min(self.bytes_max));
    }

    pub(crate) fn check_size(&self) -> Result<(), CodecError> {
        let (needed_bytes, limit_bytes) = (self.bytes() as u64, self.bytes_max as u64);
        if needed_bytes > limit_bytes { Err(CodecError::TooMuchMemory { needed_bytes, limit_bytes }) } else { Ok(()) }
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
    pub(crate) fn record(&mut self, bytes: usize, write: impl FnOnce(&mut MessageWriter<'_>)) {
        let mut out = MessageWriter::new(&mut self.records);
        let open = out.begin_about(scope_records::RECORDS, bytes);
        write(&mut out);
        out.end_short(open);
        self.record_count += 1;
    }

    /// Appends a record that validation rejects and counts: a field without a number.
    pub(crate) fn unreadable_record(&mut self) {
        self.record(1, |out| out.raw(&[0]));
    }

    /// Appends a log record.
    ///
    /// A request with the bytes of an earlier one is taken for its retry. A record of a stream, or one whose time is a whole
    /// second, may well be written twice, so it gets the time of receipt as its observed time.
    pub(crate) fn log(&mut self, record: LogRecord<'_>, attributes: impl FnOnce(&mut Attributes<'_, '_>)) {
        let is_distinct = !self.is_new && record.time.is_some_and(|time| time.0 % 1_000_000_000 != 0);
        let observed = (!is_distinct).then_some(self.now);
        self.record(record.body.len() + 24, |out| {
            let times = [(log_record::TIME_UNIX_NANO, record.time), (log_record::OBSERVED_TIME_UNIX_NANO, observed)];
            for (number, time) in times {
                time.filter(|time| time.0 > 0).into_iter().for_each(|time| out.fixed64(number, time.0.cast_unsigned()));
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
            attributes(&mut Attributes::new(out, log_record::ATTRIBUTES));
        });
    }

    /// Appends a line that a file, syslog or a shipper delivered, with the fields of an access log.
    ///
    /// `priority` is the name of a syslog severity. Programs that pass on the output of others give everything `info` or
    /// `notice`, so the line's own level outranks these two.
    pub(crate) fn line(
        &mut self,
        (time, priority, text): (Option<Timestamp>, &str, &str),
        attributes: impl FnOnce(&mut Attributes<'_, '_>),
    ) {
        let access = access::parse(text);
        let of_status = access.as_ref().map(|access| access.severity);
        let (severity, severity_text) = match Level::parse(priority) {
            None => (of_status.unwrap_or(0), ""),
            Some(Level::Info) => of_status
                .or_else(|| self.reader.severity(text))
                .map_or((Level::Info.lowest().0, priority), |own| (own, "")),
            Some(level) => (level.lowest().0, priority),
        };
        self.log(LogRecord { time, severity, severity_text, body: text.as_bytes() }, |out| {
            if let Some(access) = access {
                access.numbers.iter().for_each(|(key, value)| out.int(key, *value));
                access.texts.iter().for_each(|(key, value)| out.text(key, value));
            }
            attributes(out);
        });
    }

    fn end_run(&mut self) {
        let run = std::mem::replace(&mut self.current.1, self.records.len())..self.records.len();
        if run.is_empty() {
            return;
        }
        self.resource_bytes += size_of::<Range<usize>>();
        match self.resources.get_mut(self.current.0.as_slice()) {
            Some(runs) => runs.push(run),
            None => {
                self.resource_bytes += self.current.0.len() + ENVELOPE_BYTES;
                self.resources.insert(self.current.0.as_slice().into(), vec![run]);
            }
        }
    }
}

impl<'w, 'o> Attributes<'w, 'o> {
    /// Writes attributes as the field `number`.
    pub(crate) fn new(out: &'w mut MessageWriter<'o>, number: u32) -> Attributes<'w, 'o> {
        Attributes { out, number, count: 0 }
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

    /// Appends a JSON value. The members of an object become attributes of their own, with a dot between the keys.
    pub(crate) fn json(&mut self, key: &str, value: &str) {
        match value.as_bytes().first() {
            Some(b'"') => self.text(key, &json::unescaped(json::string(value).unwrap_or(value))),
            Some(b'{') if key.len() < FLATTENED_KEY_BYTES_MAX && self.has_room_for(value) => {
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
                Value::Double(number) => {
                    self.pair(key.as_bytes(), 9, |out| out.fixed64(any_value::DOUBLE, number.to_bits()))
                }
                _ => self.text(key, value),
            },
        }
    }

    /// True when the members of an object would not make too many attributes.
    pub(crate) fn has_room_for(&self, object: &str) -> bool {
        self.count + memchr::memchr_iter(b':', object.as_bytes()).count() <= TRANSLATED_ATTRIBUTES_MAX
    }

    fn pair(&mut self, key: &[u8], value_bytes: usize, write: impl FnOnce(&mut MessageWriter<'_>)) {
        self.count += 1;
        // Validation rejects such a record for its number of attributes.
        if self.number != resource::ATTRIBUTES && self.count > ATTRIBUTES_MAX as usize + 1 {
            return;
        }
        let pair = self.out.begin_about(self.number, key.len() + value_bytes + 4);
        self.out.bytes(key_value::KEY, key);
        let value = self.out.begin_about(key_value::VALUE, value_bytes);
        write(self.out);
        self.out.end_short(value);
        self.out.end_short(pair);
    }
}
