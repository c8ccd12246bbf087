//! Resources and scopes of a request, as the distinct streams of a batch.
//!
//! Senders repeat a resource in every ResourceLogs of a merged batch; streams are told apart by their bytes, so a
//! resource written in two ways makes two streams with the same content, which is harmless.
//!
//! Start at [`each_record`].

use crate::CodecError;
use crate::otlp::schema::{entity_ref, export_request, resource, resource_records, scope, scope_records};
use crate::otlp::value::read_key_value;
use crate::protobuf::{Fields, Malformation, text};
use model::{EntityRef, Stream};
use std::collections::BTreeMap;

/// The resource and scope of a record in its request.
pub(super) struct RecordOrigin<'a, 'w> {
    table: &'w mut StreamTable<'a>,
    resource: &'w mut Resource<'a>,
    /// Until its stream has a number.
    scope: Option<Description<'a>>,
    number: u32,
}

/// The resource of a ResourceLogs.
struct Resource<'a> {
    description: Description<'a>,
    /// Its number, and a stream of it without a scope. It is read for its first accepted record, since validation charges nothing
    /// for a resource without any.
    read: Option<(u32, Stream)>,
}

impl RecordOrigin<'_, '_> {
    /// The number of its stream in `streams`. The stream is created by the first call.
    #[inline]
    pub(super) fn stream(&mut self, streams: &mut Vec<Stream>) -> Result<u32, CodecError> {
        if let Some(scope) = self.scope.take() {
            self.number = self.table.stream(self.resource, scope, streams)?;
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
    let description = Description::new(message, resource_records::RESOURCE, resource_records::SCHEMA_URL)?;
    let mut resource = Resource { description, read: None };
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        if field.number != resource_records::SCOPES {
            continue;
        }
        let message = field.bytes()?;
        let scope = Some(Description::new(message, scope_records::SCOPE, scope_records::SCHEMA_URL)?);
        let mut index = RecordOrigin { table: &mut *table, resource: &mut resource, scope, number: 0 };
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            if field.number == scope_records::RECORDS {
                take(field.bytes()?, &mut index)?;
            }
        }
    }
    Ok(())
}

/// The messages that describe a resource or a scope.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Description<'a> {
    pieces: Pieces<'a>,
    schema_url: &'a [u8],
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Pieces<'a> {
    None,
    One(&'a [u8]),
    /// It was sent in pieces, which merge. They are the fields `number` of `outer`.
    Several {
        outer: &'a [u8],
        number: u32,
    },
}

impl<'a> Description<'a> {
    /// Finds the fields with these numbers in a ResourceLogs or a ScopeLogs.
    fn new(outer: &'a [u8], number: u32, schema_url_number: u32) -> Result<Description<'a>, Malformation> {
        let mut description = Description { pieces: Pieces::None, schema_url: &[] };
        let mut fields = Fields::new(outer);
        while let Some(field) = fields.next()? {
            if field.number == schema_url_number {
                description.schema_url = field.bytes()?;
            } else if field.number == number {
                description.pieces = match description.pieces {
                    Pieces::None => Pieces::One(field.bytes()?),
                    Pieces::One(_) | Pieces::Several { .. } => Pieces::Several { outer, number },
                };
            }
        }
        Ok(description)
    }

    fn merge_into(&self, stream: &mut Stream, merge: Merge) -> Result<(), Malformation> {
        match self.pieces {
            Pieces::None => Ok(()),
            Pieces::One(piece) => merge(stream, piece),
            Pieces::Several { outer, number } => {
                let mut fields = Fields::new(outer);
                while let Some(field) = fields.next_numbered(number)? {
                    merge(stream, field.bytes()?)?;
                }
                Ok(())
            }
        }
    }
}

type Merge = fn(&mut Stream, &[u8]) -> Result<(), Malformation>;

/// Numbers streams in order of appearance.
#[derive(Default)]
struct StreamTable<'a> {
    resources: BTreeMap<Description<'a>, u32>,
    /// By number of the resource, so that a large one is compared once for each ResourceLogs and not for each scope.
    streams: BTreeMap<(u32, Description<'a>), u32>,
}

impl<'a> StreamTable<'a> {
    /// The number of a stream in `streams`. A new stream is appended.
    fn stream(
        &mut self,
        resource: &mut Resource<'a>,
        scope: Description<'a>,
        streams: &mut Vec<Stream>,
    ) -> Result<u32, CodecError> {
        let (resource_number, resource_stream) = match &mut resource.read {
            Some(read) => read,
            None => resource.read.insert(self.read_resource(resource.description)?),
        };
        if let Some(known) = self.streams.get(&(*resource_number, scope)) {
            return Ok(*known);
        }
        let mut stream = resource_stream.clone();
        scope.merge_into(&mut stream, merge_scope)?;
        stream.scope_schema_url = text::owned(scope.schema_url);
        let next = u32::try_from(streams.len()).expect("envelopes are limited");
        streams.push(stream);
        self.streams.insert((*resource_number, scope), next);
        Ok(next)
    }

    /// The number of a resource, and a stream of it without a scope.
    fn read_resource(&mut self, description: Description<'a>) -> Result<(u32, Stream), Malformation> {
        let mut stream = Stream { resource_schema_url: text::owned(description.schema_url), ..Stream::default() };
        description.merge_into(&mut stream, merge_resource)?;
        let next = u32::try_from(self.resources.len()).expect("envelopes are limited");
        Ok((*self.resources.entry(description).or_insert(next), stream))
    }
}

fn merge_resource(stream: &mut Stream, message: &[u8]) -> Result<(), Malformation> {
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

fn merge_scope(stream: &mut Stream, message: &[u8]) -> Result<(), Malformation> {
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

fn read_entity_ref(message: &[u8]) -> Result<EntityRef, Malformation> {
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
