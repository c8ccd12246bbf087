//! Loki's push request, in JSON or protobuf, translated into OTLP.
//!
//! A stream's labels become the attributes of its resource, and structured metadata those of a record. LogQL therefore shows
//! both as they were sent. An entry with an unreadable time gets the time of receipt.
//!
//! Source: "Ingest logs" in Loki's HTTP API reference, and `pkg/push/push.proto`.

mod labels;

use crate::CodecError;
use crate::inflate::{snappy_bytes, unsnap};
use crate::otlp_json::reader::JsonReader;
use crate::protobuf::{Fields, Malformation, text};
use crate::translation::{Attributes, LogRecord, RequestBuilder};
use basics::Timestamp;
use labels::Labels;
use log_parser::time;
use log_parser::time::Window;
use model::Zone;

const STREAMS: u32 = 1;
mod stream {
    pub(super) const LABELS: u32 = 1;
    pub(super) const ENTRIES: u32 = 2;
}
mod entry {
    pub(super) const TIMESTAMP: u32 = 1;
    pub(super) const LINE: u32 = 2;
    pub(super) const METADATA: u32 = 3;
}

const NO_STREAMS: &str = "the request has no \"streams\"; a push looks like \
    {\"streams\":[{\"stream\":{\"app\":\"shop\"},\"values\":[[\"NANOSECONDS\",\"line\"]]}]}";

/// Translates a request in JSON, also in the older form with `labels` and `entries`.
///
/// # Errors
/// When the body is not JSON, has no streams, or grows beyond the builder's limit.
pub fn from_json(body: &[u8], out: &mut RequestBuilder) -> Result<(), CodecError> {
    // The copies of strings with escapes.
    out.hold(body.len())?;
    let mut reader = JsonReader::new(body);
    let mut has_streams = false;
    let mut push = JsonPush { out, buffers: Default::default() };
    if reader.begin_object()? {
        while let Some(key) = reader.next_key()? {
            has_streams |= *key == *b"streams";
            match &*key {
                b"streams" => each_item(&mut reader, |reader| push.stream(reader))?,
                _ => reader.skip_value()?,
            }
        }
    }
    reader.end()?;
    if has_streams { Ok(()) } else { Err(CodecError::OtherProtocol(NO_STREAMS)) }
}

/// Translates a request in protobuf that had a content coding such as gzip. Loki expects Snappy within that coding, and some
/// clients leave it out.
///
/// # Errors
/// As [`from_protobuf`].
pub fn from_encoded_protobuf(body: &[u8], out: &mut RequestBuilder) -> Result<(), CodecError> {
    let Ok(bytes) = snappy_bytes(body, u64::MAX) else { return from_protobuf(body, out) };
    out.hold(bytes)?;
    match unsnap(body, u64::MAX) {
        Ok(plain) => from_protobuf(&plain, out),
        Err(_) => from_protobuf(body, out),
    }
}

/// Translates a request in protobuf, after its decompression.
///
/// # Errors
/// When the body is not protobuf, or grows beyond the builder's limit.
pub fn from_protobuf(body: &[u8], out: &mut RequestBuilder) -> Result<(), CodecError> {
    let mut streams = Fields::new(body);
    while let Some(stream) = streams.next_numbered(STREAMS)? {
        let stream = stream.bytes()?;
        let written = Fields::new(stream).next_numbered(stream::LABELS)?.map(|field| field.bytes()).transpose()?;
        let labels = Labels::parse(written.unwrap_or_default(), out)?;
        labels.begin_stream(out);
        let level = labels.level();
        let mut entries = Fields::new(stream);
        while let Some(entry) = entries.next_numbered(stream::ENTRIES)? {
            let entry = entry.bytes()?;
            match protobuf_entry(entry) {
                Ok(record) if !labels.are_too_many() => {
                    out.log(LogRecord { severity_text: level, ..record }, |out| protobuf_metadata(entry, out))
                }
                Ok(_) | Err(_) => out.unreadable_record(),
            }
            out.check_size()?;
        }
    }
    Ok(())
}

struct JsonPush<'o> {
    out: &'o mut RequestBuilder,
    /// For a line, and for any other text.
    buffers: (Vec<u8>, Vec<u8>),
}

impl JsonPush<'_> {
    fn stream(&mut self, reader: &mut JsonReader<'_>) -> Result<(), CodecError> {
        let mut stream = None;
        let mut early_values = Vec::new();
        if !reader.begin_object()? {
            return Ok(());
        }
        while let Some(key) = reader.next_key()? {
            match (&*key, &stream) {
                (b"stream" | b"labels", _) => stream = Some(self.labels(reader).map(|labels| self.begun(&labels))?),
                (b"values" | b"entries", Some(level)) => self.entries(reader, level.as_deref())?,
                (b"values" | b"entries", None) => {
                    self.out.reserve_scratch(3 * (early_values.len() + 1) * size_of::<&[u8]>())?;
                    early_values.push(reader.raw_value()?);
                }
                _ => reader.skip_value()?,
            }
        }
        let level = stream.unwrap_or_else(|| self.begun(&Labels::default()));
        for values in early_values {
            self.entries(&mut JsonReader::new(values), level.as_deref())?;
        }
        Ok(())
    }

    fn labels(&mut self, reader: &mut JsonReader<'_>) -> Result<Labels, CodecError> {
        if reader.first_character() != Some(b'{') {
            return Labels::parse(reader.text(&mut self.buffers.1)?, self.out);
        }
        let mut labels = Labels::default();
        each_pair(reader, &mut self.buffers.1, |name, value| {
            labels.reserve(name.len() + value.len(), self.out)?;
            labels.push(&text::escaped(name), &text::escaped(value));
            Ok(())
        })?;
        Ok(labels)
    }

    /// Begins a stream, and returns its level; `None` if its entries are to be rejected.
    fn begun(&mut self, labels: &Labels) -> Option<String> {
        labels.begin_stream(self.out);
        (!labels.are_too_many()).then(|| labels.level().to_owned())
    }

    fn entries(&mut self, reader: &mut JsonReader<'_>, level: Option<&str>) -> Result<(), CodecError> {
        each_item(reader, |reader| {
            match level {
                Some(level) => self.entry(reader, level)?,
                None => reader.skip_value().map(|()| self.out.unreadable_record())?,
            }
            self.out.check_size()
        })
    }

    /// Reads `[time, line, metadata]` or `{"ts": time, "line": line}`. Anything else is kept as a line.
    fn entry(&mut self, reader: &mut JsonReader<'_>, level: &str) -> Result<(), CodecError> {
        let (line, other) = &mut self.buffers;
        let mut record = LogRecord { severity_text: level, ..LogRecord::default() };
        if reader.first_character() != Some(b'[') {
            let written = reader.text(other)?;
            self.out.reserve_scratch(2 * written.len())?;
            let older = older_entry(written, line);
            (record.time, record.body) = older.unwrap_or((None, written));
            self.out.log(record, |_| ());
            return Ok(());
        }
        reader.begin_array()?;
        if !reader.next_item()? {
            return Ok(());
        }
        let first = reader.text(other)?;
        if !reader.next_item()? {
            self.out.log(LogRecord { body: first, ..record }, |_| ());
            return Ok(());
        }
        record.time = parse_timestamp(first);
        record.body = reader.text(line)?;
        let mut result = Ok(());
        self.out.log(record, |attributes| result = json_metadata(reader, other, attributes));
        result
    }
}

fn older_entry<'b>(object: &'b [u8], line: &'b mut Vec<u8>) -> Option<(Option<Timestamp>, &'b [u8])> {
    let mut reader = JsonReader::new(object);
    let mut time = None;
    let mut written = None;
    reader.begin_object().ok().filter(|is_object| *is_object)?;
    while let Some(key) = reader.next_key().ok()? {
        match &*key {
            b"ts" | b"timestamp" => time = parse_timestamp(reader.text(line).ok()?),
            b"line" => written = reader.raw_value().ok(),
            _ => reader.skip_value().ok()?,
        }
    }
    Some((time, JsonReader::new(written?).text(line).ok()?))
}

/// Reads the rest of an entry's list.
fn json_metadata(
    reader: &mut JsonReader<'_>,
    buffer: &mut Vec<u8>,
    out: &mut Attributes<'_, '_>,
) -> Result<(), CodecError> {
    while reader.next_item()? {
        match reader.first_character() {
            Some(b'{') => each_pair(reader, buffer, |name, value| {
                out.bytes(name, value);
                Ok(())
            })?,
            _ => reader.skip_value()?,
        }
    }
    Ok(())
}

fn each_item<'a>(
    reader: &mut JsonReader<'a>,
    mut each: impl FnMut(&mut JsonReader<'a>) -> Result<(), CodecError>,
) -> Result<(), CodecError> {
    if reader.begin_array()? {
        while reader.next_item()? {
            each(reader)?;
        }
    }
    Ok(())
}

/// Passes on the members of an object, except those that are `null`. A value that is no string is passed as its JSON.
fn each_pair(
    reader: &mut JsonReader<'_>,
    buffer: &mut Vec<u8>,
    mut each: impl FnMut(&[u8], &[u8]) -> Result<(), CodecError>,
) -> Result<(), CodecError> {
    reader.begin_object()?;
    while let Some(name) = reader.next_key()? {
        if !reader.take_null()? {
            each(&name, reader.text(buffer)?)?;
        }
    }
    Ok(())
}

/// Reads nanoseconds. Some clients send another unit, or RFC 3339.
fn parse_timestamp(written: &[u8]) -> Option<Timestamp> {
    let written = text::checked(written)?;
    let nanos = if written.len() == 19 { written.parse().ok() } else { None };
    nanos.or_else(|| time::from_text(written, Window::any(Zone::Utc))).and_then(Timestamp::from_unsigned_nanos)
}

fn protobuf_entry(entry: &[u8]) -> Result<LogRecord<'_>, Malformation> {
    let mut fields = Fields::new(entry);
    let mut record = LogRecord::default();
    while let Some(field) = fields.next()? {
        match field.number {
            entry::TIMESTAMP => record.time = field.bytes().ok().and_then(protobuf_time),
            entry::LINE => record.body = field.bytes()?,
            _ => {}
        }
    }
    Ok(record)
}

/// Reads a `google.protobuf.Timestamp`.
fn protobuf_time(message: &[u8]) -> Option<Timestamp> {
    let mut fields = Fields::new(message);
    let mut parts = [0; 2];
    while let Some(field) = fields.next().ok()? {
        *parts.get_mut(field.number as usize - 1)? = field.varint().ok()?.cast_signed();
    }
    let [seconds, nanos] = parts;
    seconds.checked_mul(1_000_000_000)?.checked_add(nanos).map(Timestamp)
}

fn protobuf_metadata(entry: &[u8], out: &mut Attributes<'_, '_>) {
    let mut fields = Fields::new(entry);
    while let Ok(Some(field)) = fields.next_numbered(entry::METADATA) {
        if let Ok((name, value)) = field.bytes().and_then(crate::remote_write::read_label) {
            out.bytes(name, value);
        }
    }
}

#[cfg(test)]
mod tests;
