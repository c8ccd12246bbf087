//! Transcodes the requests of all signals from JSON to protobuf.
//!
//! Invalid JSON refuses the request. Valid JSON never does: a value of the wrong type is skipped, counted and reported,
//! and everything around it is kept.

mod log_record;
mod metric;
mod span;

use super::growth_max;
use super::names;
use super::reader::{JsonReader, Number};
use crate::CodecError;
use crate::limits::{JSON_MESSAGE_BYTES_MAX, RECORDS_MAX, VALUE_DEPTH_MAX};
use crate::otlp::records::RecordLimits;
use crate::otlp::schema::{
    any_value, entity_ref, export_request, key_value, resource, resource_records, scope, scope_records, value_list,
};
use crate::protobuf::MessageWriter;
use model::Telemetry;

/// What the translation of a request has found.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct JsonNotes {
    /// Trace ids that are malformed; their records are written without them.
    pub invalid_trace_ids: u32,
    /// Span ids that are malformed; their records are written without them.
    pub invalid_span_ids: u32,
    /// For the sender: what was lost or skipped, and what was probably meant.
    pub warnings: Vec<String>,
    /// Strings in which half a surrogate pair became U+FFFD.
    pub replaced_texts: u32,
    /// It has a field that this version does not know. Only the JSON has its value.
    pub has_unknown_field: bool,
}

/// Appends the request in `json` to `out` as protobuf, at most [`growth_max`] times as long.
///
/// Of `limits`, only the number of records and the depth of values are looked at. On an error `out` holds nothing of use.
pub fn to_protobuf(json: &[u8], limits: &RecordLimits, out: &mut Vec<u8>) -> Result<JsonNotes, CodecError> {
    let limit = JSON_MESSAGE_BYTES_MAX / growth_max(limits.signal);
    if json.len() > limit {
        return Err(CodecError::BodyTooLarge { limit_bytes: limit as u64 });
    }
    let mut transcoder = Transcoder {
        signal: limits.signal,
        reader: JsonReader::new(json),
        out: MessageWriter::new(out),
        records_max: limits.records_max.min(RECORDS_MAX),
        depth_max: limits.depth_max.min(VALUE_DEPTH_MAX),
        records: 0,
        notes: JsonNotes::default(),
        lost: IssueCount::default(),
        repaired: IssueCount::default(),
        misspelt: None,
        strange: None,
    };
    transcoder.request(json.len() * growth_max(limits.signal))?;
    Ok(transcoder.into_notes())
}

struct Transcoder<'a, 'o> {
    signal: Telemetry,
    reader: JsonReader<'a>,
    out: MessageWriter<'o>,
    records_max: u32,
    depth_max: u32,
    records: u32,
    notes: JsonNotes,
    /// Values that could not be read.
    lost: IssueCount,
    /// Values that were read although they are not written as their field asks.
    repaired: IssueCount,
    /// The warning about the first unknown field that is close to a name of OTLP.
    misspelt: Option<String>,
    /// The first unknown field around the records.
    strange: Option<Vec<u8>>,
}

/// What the lists around the records are called.
struct EnvelopeNames {
    resources: &'static [u8],
    scopes: &'static [u8],
    records: &'static [u8],
}

impl EnvelopeNames {
    fn from_signal(signal: Telemetry) -> EnvelopeNames {
        match signal {
            Telemetry::Logs => {
                EnvelopeNames { resources: b"resourceLogs", scopes: b"scopeLogs", records: b"logRecords" }
            }
            Telemetry::Spans => EnvelopeNames { resources: b"resourceSpans", scopes: b"scopeSpans", records: b"spans" },
            Telemetry::Metrics => {
                EnvelopeNames { resources: b"resourceMetrics", scopes: b"scopeMetrics", records: b"metrics" }
            }
        }
    }
}

/// How often something happened, and the first field in which it did.
#[derive(Default)]
struct IssueCount {
    count: u32,
    field: Option<String>,
}

impl IssueCount {
    fn add(&mut self) {
        self.count = self.count.saturating_add(1);
    }

    /// Records `key` as that field, unless nothing happened or one is recorded already.
    fn name(&mut self, key: &[u8]) {
        if self.count > 0 && self.field.is_none() {
            self.field = Some(field_name(key));
        }
    }

    fn warning(&self, what: &str, outcome: &str) -> Option<String> {
        let field = self.field.as_deref().unwrap_or("?");
        (self.count > 0).then(|| format!("{what}: {} (first in field {field}); {outcome}", self.count))
    }
}

type Outcome = Result<(), CodecError>;

impl<'a> Transcoder<'a, '_> {
    fn into_notes(self) -> JsonNotes {
        let signal = self.signal;
        let strange = if self.records == 0 { self.strange } else { None };
        let unknown = self.misspelt.or_else(|| strange.as_deref().map(|key| names::nothing_understood(key, signal)));
        let lost = self.lost.warning("invalid values", "they were ignored, and the rest was stored");
        let repaired = self.repaired.warning("values of the wrong type", "they were stored unchanged");
        let warnings = [unknown, lost, repaired].into_iter().flatten().collect();
        JsonNotes { warnings, replaced_texts: self.reader.replaced_texts(), ..self.notes }
    }

    /// `out_bytes_max` is the most that the request can take as protobuf.
    fn request(&mut self, mut out_bytes_max: usize) -> Outcome {
        if self.reader.first_character() != Some(b'{') {
            return Err(self.reader.error(match self.signal {
                Telemetry::Logs => "expected an object: logs are sent as {\"resourceLogs\":[{\"scopeLogs\":[…]}]}",
                Telemetry::Spans => "expected an object: traces are sent as {\"resourceSpans\":[{\"scopeSpans\":[…]}]}",
                Telemetry::Metrics => {
                    "expected an object: metrics are sent as {\"resourceMetrics\":[{\"scopeMetrics\":[…]}]}"
                }
            }));
        }
        let names = EnvelopeNames::from_signal(self.signal);
        self.object(|this, key| match key {
            _ if key == names.resources => {
                // A buffer that doubles would take up to three times its length. A text that is no request needs none.
                this.out.reserve_exact(std::mem::take(&mut out_bytes_max));
                this.list(export_request::RESOURCES, Self::resource_records)
            }
            _ => this.pass_over_envelope(key),
        })?;
        self.reader.end()
    }

    fn resource_records(&mut self) -> Outcome {
        let names = EnvelopeNames::from_signal(self.signal);
        self.object(|this, key| match key {
            b"resource" => this.message(resource_records::RESOURCE, Self::resource),
            _ if key == names.scopes => this.list(resource_records::SCOPES, Self::scope_records),
            b"schemaUrl" => this.text(resource_records::SCHEMA_URL),
            _ => this.pass_over_envelope(key),
        })
    }

    fn resource(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"attributes" => this.list(resource::ATTRIBUTES, |this| this.key_value(1)),
            b"droppedAttributesCount" => this.count(resource::DROPPED_ATTRIBUTES_COUNT),
            b"entityRefs" => this.list(resource::ENTITY_REFS, Self::entity_ref),
            _ => this.pass_over(key),
        })
    }

    fn entity_ref(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"schemaUrl" => this.text(entity_ref::SCHEMA_URL),
            b"type" => this.text(entity_ref::TYPE),
            b"idKeys" => this.texts(entity_ref::ID_KEYS),
            b"descriptionKeys" => this.texts(entity_ref::DESCRIPTION_KEYS),
            _ => this.pass_over(key),
        })
    }

    fn scope_records(&mut self) -> Outcome {
        let names = EnvelopeNames::from_signal(self.signal);
        self.object(|this, key| match key {
            b"scope" => this.message(scope_records::SCOPE, Self::scope),
            _ if key == names.records => this.list(scope_records::RECORDS, Self::record),
            b"schemaUrl" => this.text(scope_records::SCHEMA_URL),
            _ => this.pass_over_envelope(key),
        })
    }

    fn scope(&mut self) -> Outcome {
        self.object(|this, key| match key {
            b"name" => this.text(scope::NAME),
            b"version" => this.text(scope::VERSION),
            b"attributes" => this.list(scope::ATTRIBUTES, |this| this.key_value(1)),
            b"droppedAttributesCount" => this.count(scope::DROPPED_ATTRIBUTES_COUNT),
            _ => this.pass_over(key),
        })
    }

    /// Translates a record of the signal.
    fn record(&mut self) -> Outcome {
        if self.records >= self.records_max {
            return Err(CodecError::TooManyRecords { limit: self.records_max });
        }
        self.records += 1;
        match self.signal {
            Telemetry::Logs => self.log_record(),
            Telemetry::Spans => self.span(),
            Telemetry::Metrics => self.metric(),
        }
    }

    fn trace_id(&mut self, number: u32) -> Outcome {
        let is_invalid = !self.id::<16>(number)?;
        self.notes.invalid_trace_ids += u32::from(is_invalid);
        Ok(())
    }

    fn span_id(&mut self, number: u32) -> Outcome {
        let is_invalid = !self.id::<8>(number)?;
        self.notes.invalid_span_ids += u32::from(is_invalid);
        Ok(())
    }

    fn key_value(&mut self, depth: u32) -> Outcome {
        self.object(|this, key| match key {
            b"key" => this.text(key_value::KEY),
            b"value" => this.value(key_value::VALUE, depth),
            b"keyStrindex" => this.string_index(key_value::KEY_STRINDEX),
            _ => this.pass_over(key),
        })
    }

    /// Translates the value of a body or an attribute. A text, number or bool without its type is accepted as such.
    fn value(&mut self, number: u32, depth: u32) -> Outcome {
        self.message(number, |this| match this.reader.first_character() {
            Some(b'"') => {
                this.repaired.add();
                this.text(any_value::STRING)
            }
            Some(b't' | b'f') => {
                this.repaired.add();
                this.bool()
            }
            Some(b'-' | b'0'..=b'9') => {
                this.repaired.add();
                this.number()
            }
            _ => this.any_value(depth),
        })
    }

    /// Translates a value that is `depth` levels deep (1 = outermost).
    ///
    /// One level more than allowed is written, empty, so that validation finds the record too deep.
    fn any_value(&mut self, depth: u32) -> Outcome {
        if depth > self.depth_max {
            return self.reader.skip_value();
        }
        let mut has_known = false;
        let mut has_strange = false;
        self.object(|this, key| {
            // In a oneof, null is not a value but the absence of one.
            if this.reader.take_null()? {
                has_known = true;
                return Ok(());
            }
            match key {
                b"stringValue" => this.text(any_value::STRING),
                b"boolValue" => this.bool(),
                b"intValue" => this.number(),
                b"doubleValue" => {
                    if let Some(number) = this.read(JsonReader::double)? {
                        this.out.fixed64(any_value::DOUBLE, number.to_bits());
                    }
                    Ok(())
                }
                b"bytesValue" => {
                    if let Some(bytes) = this.read(JsonReader::base64)? {
                        this.out.bytes(any_value::BYTES, &bytes);
                    }
                    Ok(())
                }
                b"arrayValue" => this.message(any_value::ARRAY, |this| this.array_value(depth + 1)),
                b"kvlistValue" => this.message(any_value::KVLIST, |this| this.kvlist_value(depth + 1)),
                b"stringValueStrindex" => this.string_index(any_value::STRING_STRINDEX),
                _ => {
                    has_strange = true;
                    return this.pass_over(key);
                }
            }?;
            has_known = true;
            Ok(())
        })?;
        if has_strange && !has_known {
            self.lost.add();
        }
        Ok(())
    }

    fn bool(&mut self) -> Outcome {
        if let Some(flag) = self.read(JsonReader::bool)? {
            self.out.varint(any_value::BOOL, u64::from(flag));
        }
        Ok(())
    }

    /// An integer of 64 bits, or a double when the number is not one: exporters write whole doubles like integers.
    fn number(&mut self) -> Outcome {
        match self.read(JsonReader::number)? {
            Some(Number::Int(number)) => self.out.varint(any_value::INT, number.cast_unsigned()),
            Some(Number::Double(number)) => {
                if number.fract() != 0.0 {
                    self.repaired.add();
                }
                self.out.fixed64(any_value::DOUBLE, number.to_bits());
            }
            None => {}
        }
        Ok(())
    }

    fn array_value(&mut self, depth: u32) -> Outcome {
        self.object(|this, key| match key {
            b"values" => this.list(value_list::VALUES, |this| this.any_value(depth)),
            _ => this.pass_over(key),
        })
    }

    fn kvlist_value(&mut self, depth: u32) -> Outcome {
        self.object(|this, key| match key {
            b"values" => this.list(value_list::VALUES, |this| this.key_value(depth)),
            _ => this.pass_over(key),
        })
    }

    fn time(&mut self, number: u32) -> Outcome {
        if let Some(nanos) = self.read(JsonReader::u64)? {
            self.out.fixed64(number, nanos);
        }
        Ok(())
    }

    /// A number of an enum. OTLP sends enums by number only; a name is understood all the same.
    fn enum_number(&mut self, number: u32, of_name: impl Fn(&[u8]) -> Option<i32>, expected: &'static str) -> Outcome {
        let found = self.read(|reader| {
            let index = reader.position();
            if let Ok(number) = reader.i32() {
                return Ok(number);
            }
            reader.go_back(index);
            let name = reader.string()?;
            of_name(&name).ok_or_else(|| reader.error(expected))
        })?;
        if let Some(found) = found {
            self.out.varint(number, i64::from(found).cast_unsigned());
        }
        Ok(())
    }

    fn count(&mut self, number: u32) -> Outcome {
        if let Some(count) = self.read(JsonReader::u32)? {
            self.out.varint(number, u64::from(count));
        }
        Ok(())
    }

    fn flags(&mut self, number: u32) -> Outcome {
        if let Some(flags) = self.read(JsonReader::u32)? {
            self.out.fixed32(number, flags);
        }
        Ok(())
    }

    fn string_index(&mut self, number: u32) -> Outcome {
        if let Some(index) = self.read(JsonReader::i32)? {
            self.out.varint(number, i64::from(index).cast_unsigned());
        }
        Ok(())
    }

    /// Writes an id of `BYTES` bytes, or none when it is empty or invalid; tells `false` when it is invalid.
    fn id<const BYTES: usize>(&mut self, number: u32) -> Result<bool, CodecError> {
        if !matches!(self.reader.first_character(), Some(b'"' | b'n')) {
            self.reader.skip_value()?;
            return Ok(false);
        }
        let digits = self.reader.string()?;
        let bytes = id_bytes::<BYTES>(&digits);
        // An empty one replaces an id that was given before.
        self.out.bytes(number, bytes.as_ref().map_or(&[], |bytes| bytes.as_slice()));
        Ok(bytes.is_some() || digits.is_empty())
    }

    /// Writes a text; a number or bool in its place is kept as it is written.
    fn text(&mut self, number: u32) -> Outcome {
        if matches!(self.reader.first_character(), Some(b'-' | b'0'..=b'9' | b't' | b'f')) {
            if let Some(text) = self.read(JsonReader::unquoted)? {
                self.repaired.add();
                self.out.bytes(number, text);
            }
            return Ok(());
        }
        if let Some(text) = self.read(JsonReader::string)? {
            self.out.bytes(number, &text);
        }
        Ok(())
    }

    /// Reads a scalar. One of the wrong type is dropped, and nothing else is.
    fn read<T>(
        &mut self,
        read: impl FnOnce(&mut JsonReader<'a>) -> Result<T, CodecError>,
    ) -> Result<Option<T>, CodecError> {
        let index = self.reader.position();
        match read(&mut self.reader) {
            Ok(value) => Ok(Some(value)),
            Err(_) => {
                self.reader.go_back(index);
                self.lose_value().map(|()| None)
            }
        }
    }

    /// Skips a value of the wrong type. Fails when it is not valid JSON.
    fn lose_value(&mut self) -> Outcome {
        self.reader.skip_value()?;
        self.lost.add();
        Ok(())
    }

    fn texts(&mut self, number: u32) -> Outcome {
        self.array(|this| this.text(number))
    }

    fn message(&mut self, number: u32, content: impl FnOnce(&mut Self) -> Outcome) -> Outcome {
        let open = self.out.begin(number);
        content(self)?;
        self.out.end(open);
        Ok(())
    }

    /// A list of messages; items that are not objects are dropped.
    fn list(&mut self, number: u32, mut content: impl FnMut(&mut Self) -> Outcome) -> Outcome {
        self.array(|this| match this.reader.first_character() {
            Some(b'{' | b'n') => this.message(number, &mut content),
            _ => this.lose_value(),
        })
    }

    fn array(&mut self, mut item: impl FnMut(&mut Self) -> Outcome) -> Outcome {
        if !matches!(self.reader.first_character(), Some(b'[' | b'n')) {
            return self.lose_value();
        }
        if self.reader.begin_array()? {
            while self.reader.next_item()? {
                item(self)?;
            }
        }
        Ok(())
    }

    /// Calls `field` for each key of an object; `field` takes the value. Errors and dropped values are labelled with
    /// the innermost key.
    fn object(&mut self, mut field: impl FnMut(&mut Self, &[u8]) -> Outcome) -> Outcome {
        if !matches!(self.reader.first_character(), Some(b'{' | b'n')) {
            return self.lose_value();
        }
        if self.reader.begin_object()? {
            while let Some(key) = self.reader.next_key()? {
                field(self, &key).map_err(|error| in_field(error, &key))?;
                self.lost.name(&key);
                self.repaired.name(&key);
            }
        }
        Ok(())
    }

    /// Skips a field that this version does not know.
    fn pass_over(&mut self, key: &[u8]) -> Outcome {
        self.notes.has_unknown_field = true;
        if self.misspelt.is_none() {
            self.misspelt = names::warning_about(key, self.signal);
        }
        self.reader.skip_value()
    }

    /// Like [`Transcoder::pass_over`], for fields around the records: when there is no record, they may be the reason.
    fn pass_over_envelope(&mut self, key: &[u8]) -> Outcome {
        self.strange.get_or_insert_with(|| key.to_vec());
        self.pass_over(key)
    }
}

/// Longest name of a field in an error.
const FIELD_NAME_BYTES_MAX: usize = 64;

fn in_field(error: CodecError, key: &[u8]) -> CodecError {
    match error {
        CodecError::Json { at, field, problem } if field.is_empty() => {
            CodecError::Json { at, field: field_name(key), problem }
        }
        other => other,
    }
}

fn field_name(key: &[u8]) -> String {
    String::from_utf8_lossy(key.get(..FIELD_NAME_BYTES_MAX).unwrap_or(key)).into_owned()
}

fn id_bytes<const BYTES: usize>(digits: &[u8]) -> Option<[u8; BYTES]> {
    if digits.len() != BYTES * 2 {
        return None;
    }
    let mut bytes = [0; BYTES];
    for (byte, pair) in bytes.iter_mut().zip(digits.as_chunks::<2>().0) {
        for digit in pair {
            let digit = char::from(*digit).to_digit(16).and_then(|digit| u8::try_from(digit).ok())?;
            *byte = *byte << 4 | digit;
        }
    }
    Some(bytes)
}
