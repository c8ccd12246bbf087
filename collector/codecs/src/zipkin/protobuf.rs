//! Reads a `zipkin.proto3.ListOfSpans`.

use super::{Endpoint, Span, Text};
use crate::CodecError;
use crate::protobuf::{Fields, Malformation};
use crate::remote_write::read_label;
use crate::translation::RequestBuilder;
use core::net::{Ipv4Addr, Ipv6Addr};
use model::SpanKind;

const SPANS: u32 = 1;
/// In the order of their numbers, from 1.
const KINDS: [SpanKind; 4] = [SpanKind::Client, SpanKind::Server, SpanKind::Producer, SpanKind::Consumer];

/// Translates a request in protobuf.
///
/// # Errors
/// When the body is not protobuf, or grows beyond the builder's limit.
pub fn from_protobuf(body: &[u8], out: &mut RequestBuilder) -> Result<(), CodecError> {
    let mut spans = Fields::new(body);
    while let Some(field) = spans.next_numbered(SPANS)? {
        match span(field.bytes()?, out) {
            Ok(span) => span.write(out)?,
            Err(CodecError::Protobuf(_)) => out.unreadable_record(),
            Err(error) => return Err(error),
        }
        out.check_size()?;
    }
    Ok(())
}

fn span<'a>(message: &'a [u8], out: &mut RequestBuilder) -> Result<Span<'a>, CodecError> {
    let mut fields = Fields::new(message);
    let mut span = Span::default();
    while let Some(field) = fields.next()? {
        match field.number {
            1 => span.trace_id = field.bytes()?.into(),
            2 => span.parent_id = field.bytes()?.into(),
            3 => span.id = field.bytes()?.into(),
            4 => span.kind = (1..).zip(KINDS).find(|(number, _)| Ok(*number) == field.varint()).map(|(_, kind)| kind),
            5 => span.name = field.bytes()?.into(),
            6 => span.timestamp = field.fixed64()?,
            7 => span.duration = field.varint()?,
            8 => span.local = endpoint(field.bytes()?)?,
            9 => span.remote = endpoint(field.bytes()?)?,
            10 => {
                let (time, value) = annotation(field.bytes()?)?;
                span.add_annotation(time, value, out)?;
            }
            11 => {
                let (key, value) = read_label(field.bytes()?)?;
                span.add_tag(key.into(), value.into(), out)?;
            }
            _ => {}
        }
    }
    Ok(span)
}

fn endpoint(message: &[u8]) -> Result<Endpoint<'_>, Malformation> {
    let mut fields = Fields::new(message);
    let mut endpoint = Endpoint::default();
    while let Some(field) = fields.next()? {
        match field.number {
            1 => endpoint.service = field.bytes()?.into(),
            2 | 3 if endpoint.address.is_empty() => endpoint.address = address(field.bytes()?).unwrap_or_default(),
            4 => endpoint.port = field.varint()?.try_into().unwrap_or(0),
            _ => {}
        }
    }
    Ok(endpoint)
}

fn address(bytes: &[u8]) -> Option<String> {
    let four = <[u8; 4]>::try_from(bytes).ok().map(|bytes| Ipv4Addr::from(bytes).to_string());
    four.or_else(|| <[u8; 16]>::try_from(bytes).ok().map(|bytes| Ipv6Addr::from(bytes).to_string()))
}

fn annotation(message: &[u8]) -> Result<(u64, Text<'_>), Malformation> {
    let mut fields = Fields::new(message);
    let mut annotation = (0, Text::default());
    while let Some(field) = fields.next()? {
        match field.number {
            1 => annotation.0 = field.fixed64()?,
            2 => annotation.1 = field.bytes()?.into(),
            _ => {}
        }
    }
    Ok(annotation)
}
