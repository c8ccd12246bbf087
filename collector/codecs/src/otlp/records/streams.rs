//! Resources and scopes of a request, as the distinct streams of a batch.
//!
//! Senders repeat a resource in every ResourceLogs of a merged batch; streams are told apart by their bytes, so a
//! resource written in two ways makes two streams with the same content, which is harmless.
//!
//! Start at [`each_record`].

use crate::CodecError;
use crate::otlp::schema::{entity_ref, export_request, resource, resource_records, scope, scope_records};
use crate::otlp::value::read_key_value;
use crate::protobuf::{Fields, Malformed, text};
use model::{EntityRef, Stream};
use std::collections::BTreeMap;

/// The resource and scope of a record in its request.
pub(super) struct RecordOrigin<'a, 'w> {
    table: &'w mut StreamTable<'a>,
    resource: u32,
    /// The resource without a scope.
    resource_stream: &'w Stream,
    /// Until its stream has a number.
    scope: Option<Description<'a>>,
    number: u32,
}

impl RecordOrigin<'_, '_> {
    /// The number of its stream in `streams`. The stream is created by the first call.
    #[inline]
    pub(super) fn stream(&mut self, streams: &mut Vec<Stream>) -> Result<u32, CodecError> {
        if let Some(scope) = self.scope.take() {
            self.number = self.table.stream(self.resource, self.resource_stream, scope, streams)?;
        }
        Ok(self.number)
    }
}

/// Calls `take` with the bytes of each record, or metric, in the order sent.
pub(super) fn each_record<'a>(
    request: &'a [u8],
    mut take: impl FnMut(&'a [u8], &mut RecordOrigin<'a, '_>) -> Result<(), CodecError>,
) -> Result<(), CodecError> {
    let mut table = StreamTable::default();
    let mut fields = Fields::new(request);
    while let Some(field) = fields.next()? {
        if field.number == export_request::RESOURCES {
            each_of_resource(field.bytes()?, &mut table, &mut take)?;
        }
    }
    Ok(())
}

fn each_of_resource<'a>(
    message: &'a [u8],
    table: &mut StreamTable<'a>,
    take: &mut impl FnMut(&'a [u8], &mut RecordOrigin<'a, '_>) -> Result<(), CodecError>,
) -> Result<(), CodecError> {
    // The resource may come after the records that it belongs to, so it is looked for first.
    let mut description = Description::default();
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            resource_records::RESOURCE => description.pieces.push(field.bytes()?),
            resource_records::SCHEMA_URL => description.schema_url = field.bytes()?,
            _ => {}
        }
    }
    let resource_stream = read_resource(&description)?;
    let resource = table.resource(description);
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        if field.number != resource_records::SCOPES {
            continue;
        }
        let message = field.bytes()?;
        let scope = Some(scope_of(message)?);
        let mut place =
            RecordOrigin { table: &mut *table, resource, resource_stream: &resource_stream, scope, number: 0 };
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            if field.number == scope_records::RECORDS {
                take(field.bytes()?, &mut place)?;
            }
        }
    }
    Ok(())
}

fn scope_of(message: &[u8]) -> Result<Description<'_>, Malformed> {
    let mut description = Description::default();
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            scope_records::SCOPE => description.pieces.push(field.bytes()?),
            scope_records::SCHEMA_URL => description.schema_url = field.bytes()?,
            _ => {}
        }
    }
    Ok(description)
}

/// The messages that describe a resource or a scope. More than one when it was sent in pieces, which merge.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
struct Description<'a> {
    pieces: Vec<&'a [u8]>,
    schema_url: &'a [u8],
}

/// Numbers streams in order of appearance.
#[derive(Default)]
struct StreamTable<'a> {
    resources: BTreeMap<Description<'a>, u32>,
    /// By number of the resource, so that a large one is compared once for each ResourceLogs and not for each scope.
    streams: BTreeMap<(u32, Description<'a>), u32>,
}

impl<'a> StreamTable<'a> {
    /// The number of a resource.
    fn resource(&mut self, description: Description<'a>) -> u32 {
        let next = u32::try_from(self.resources.len()).expect("envelopes are limited");
        *self.resources.entry(description).or_insert(next)
    }

    /// The number of a stream in `streams`. A new stream is appended.
    ///
    /// `resource_stream` holds the resource of number `resource` and no scope.
    fn stream(
        &mut self,
        resource: u32,
        resource_stream: &Stream,
        scope: Description<'a>,
        streams: &mut Vec<Stream>,
    ) -> Result<u32, CodecError> {
        let next = u32::try_from(streams.len()).expect("envelopes are limited");
        if let Some(known) = self.streams.get(&(resource, scope.clone())) {
            return Ok(*known);
        }
        let mut stream = resource_stream.clone();
        for piece in &scope.pieces {
            merge_scope(&mut stream, piece)?;
        }
        stream.scope_schema_url = text::owned(scope.schema_url);
        streams.push(stream);
        self.streams.insert((resource, scope), next);
        Ok(next)
    }
}

/// Reads a resource into a stream without a scope.
fn read_resource(description: &Description<'_>) -> Result<Stream, Malformed> {
    let mut stream = Stream { resource_schema_url: text::owned(description.schema_url), ..Stream::default() };
    for piece in &description.pieces {
        merge_resource(&mut stream, piece)?;
    }
    Ok(stream)
}

fn merge_resource(stream: &mut Stream, message: &[u8]) -> Result<(), Malformed> {
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            resource::ATTRIBUTES => stream.resource.push(read_key_value(field.bytes()?, 1)?),
            resource::DROPPED_ATTRIBUTES_COUNT => stream.resource_dropped_attributes = field.varint_u32()?,
            resource::ENTITY_REFS => stream.entity_refs.push(read_entity_ref(field.bytes()?)?),
            _ => {}
        }
    }
    Ok(())
}

fn merge_scope(stream: &mut Stream, message: &[u8]) -> Result<(), Malformed> {
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            scope::NAME => stream.scope_name = text::owned(field.bytes()?),
            scope::VERSION => stream.scope_version = text::owned(field.bytes()?),
            scope::ATTRIBUTES => stream.scope.push(read_key_value(field.bytes()?, 1)?),
            scope::DROPPED_ATTRIBUTES_COUNT => stream.scope_dropped_attributes = field.varint_u32()?,
            _ => {}
        }
    }
    Ok(())
}

fn read_entity_ref(message: &[u8]) -> Result<EntityRef, Malformed> {
    let mut entity = EntityRef::default();
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            entity_ref::SCHEMA_URL => entity.schema_url = text::owned(field.bytes()?),
            entity_ref::TYPE => entity.entity_type = text::owned(field.bytes()?),
            entity_ref::ID_KEYS => entity.id_keys.push(text::owned(field.bytes()?)),
            entity_ref::DESCRIPTION_KEYS => entity.description_keys.push(text::owned(field.bytes()?)),
            _ => {}
        }
    }
    Ok(entity)
}
