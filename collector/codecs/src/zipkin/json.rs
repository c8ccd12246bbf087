//! Reads a JSON list of spans.

use super::{ADDRESS_BYTES_MAX, Endpoint, Span, Text};
use crate::CodecError;
use crate::otlp_json::reader::JsonReader;
use crate::protobuf::text;
use crate::translation::RequestBuilder;
use model::SpanKind;

const NO_LIST: &str = "the request must be a JSON list of Zipkin spans, such as [{\"traceId\":…,\"id\":…}]";
const VERSION_1: &str = "these spans have Zipkin's format of version 1; set the reporter to JSON v2 or proto3";

/// Translates a request in JSON.
///
/// # Errors
/// When the body is not a JSON list, has the older format, or grows beyond the builder's limit.
pub fn from_json(body: &[u8], out: &mut RequestBuilder) -> Result<(), CodecError> {
    let mut reader = JsonReader::new(body);
    if reader.first_character() != Some(b'[') {
        return Err(CodecError::OtherProtocol(NO_LIST));
    }
    // The copies of strings with escapes.
    out.hold(body.len())?;
    reader.begin_array()?;
    while reader.next_item()? {
        if reader.first_character() == Some(b'{') {
            span(&mut reader, out)?.write(out)?;
        } else {
            reader.skip_value()?;
            out.unreadable_record();
            out.check_size()?;
        }
    }
    reader.end()
}

fn span<'a>(reader: &mut JsonReader<'a>, out: &mut RequestBuilder) -> Result<Span<'a>, CodecError> {
    let mut span = Span::default();
    each_member(reader, |key, reader| {
        match &*key {
            b"traceId" => span.trace_id = id(&scalar(reader)?),
            b"id" => span.id = id(&scalar(reader)?),
            b"parentId" => span.parent_id = id(&scalar(reader)?),
            b"kind" => span.kind = kind(&scalar(reader)?),
            b"name" => span.name = scalar(reader)?,
            b"timestamp" => span.timestamp = whole(&scalar(reader)?),
            b"duration" => span.duration = whole(&scalar(reader)?),
            b"localEndpoint" => span.local = endpoint(reader)?,
            b"remoteEndpoint" => span.remote = endpoint(reader)?,
            b"tags" => each_member(reader, |key, reader| span.add_tag(key, scalar(reader)?, out))?,
            b"annotations" if reader.first_character() == Some(b'[') => {
                reader.begin_array()?;
                while reader.next_item()? {
                    let (time, value) = annotation(reader)?;
                    span.add_annotation(time, value, out)?;
                }
            }
            b"binaryAnnotations" => return Err(CodecError::OtherProtocol(VERSION_1)),
            _ => reader.skip_value()?,
        }
        Ok(())
    })?;
    Ok(span)
}

fn endpoint<'a>(reader: &mut JsonReader<'a>) -> Result<Endpoint<'a>, CodecError> {
    let mut endpoint = Endpoint::default();
    each_member(reader, |key, reader| {
        let value = scalar(reader)?;
        match &*key {
            b"serviceName" => endpoint.service = value,
            b"ipv4" | b"ipv6" if endpoint.address.is_empty() && value.len() <= ADDRESS_BYTES_MAX => {
                endpoint.address = text::escaped(&value).into_owned()
            }
            b"port" => endpoint.port = whole(&value).try_into().unwrap_or(0),
            _ => {}
        }
        Ok(())
    })?;
    Ok(endpoint)
}

fn annotation<'a>(reader: &mut JsonReader<'a>) -> Result<(u64, Text<'a>), CodecError> {
    let mut annotation = (0, Text::default());
    each_member(reader, |key, reader| {
        let value = scalar(reader)?;
        match &*key {
            b"timestamp" => annotation.0 = whole(&value),
            b"value" => annotation.1 = value,
            _ => {}
        }
        Ok(())
    })?;
    Ok(annotation)
}

/// Calls `each` before the value of each member. Anything but an object is skipped.
fn each_member<'a>(
    reader: &mut JsonReader<'a>,
    mut each: impl FnMut(Text<'a>, &mut JsonReader<'a>) -> Result<(), CodecError>,
) -> Result<(), CodecError> {
    if reader.first_character() != Some(b'{') {
        return reader.skip_value();
    }
    reader.begin_object()?;
    while let Some(key) = reader.next_key()? {
        each(key, reader)?;
    }
    Ok(())
}

/// A string, nothing for `null`, or the JSON of any other value.
fn scalar<'a>(reader: &mut JsonReader<'a>) -> Result<Text<'a>, CodecError> {
    match reader.first_character() {
        Some(b'"' | b'n') => reader.string(),
        _ => reader.raw_value().map(Text::Borrowed),
    }
}

/// The whole part of a number; 0 for anything else.
fn whole(number: &[u8]) -> u64 {
    text::checked(number).and_then(|text| text.split('.').next()?.parse().ok()).unwrap_or(0)
}

/// Reads up to 32 hexadecimal digits. Some tracers leave out leading zeros.
fn id(digits: &[u8]) -> Text<'static> {
    let number = text::checked(digits).and_then(|digits| u128::from_str_radix(digits, 16).ok());
    number.unwrap_or(0).to_be_bytes().into_iter().skip_while(|byte| *byte == 0).collect()
}

fn kind(name: &[u8]) -> Option<SpanKind> {
    if name.len() > "PRODUCER".len() {
        return None;
    }
    match name.to_ascii_uppercase().as_slice() {
        b"CLIENT" => Some(SpanKind::Client),
        b"SERVER" => Some(SpanKind::Server),
        b"PRODUCER" => Some(SpanKind::Producer),
        b"CONSUMER" => Some(SpanKind::Consumer),
        _ => None,
    }
}
