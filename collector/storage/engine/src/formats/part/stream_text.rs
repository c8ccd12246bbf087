//! Streams as two texts: the resource's attributes, and all else. Both are text forms of maps, so they read as JSON in any
//! program, and they read back exactly.

use model::{Attributes, EntityRef, Stream, Value};

/// A stream as the columns `resource` and `scope` hold it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct StreamTexts {
    /// The attributes of the resource.
    pub resource: String,
    /// All other fields.
    pub scope: String,
}

const NAME: &str = "name";
const VERSION: &str = "version";
const SCHEMA: &str = "schema_url";
const DROPPED: &str = "dropped_attributes";
const ATTRIBUTES: &str = "attributes";
const RESOURCE_SCHEMA: &str = "resource_schema_url";
const RESOURCE_DROPPED: &str = "resource_dropped_attributes";
const ENTITIES: &str = "entities";

/// Writes a stream. What is empty is left out.
pub fn write(stream: &Stream) -> StreamTexts {
    let mut scope = Attributes::new();
    let entities: Vec<Value> = stream.entity_refs.iter().map(entity).collect();
    let fields = [
        (NAME, optional_text(&stream.scope_name)),
        (VERSION, optional_text(&stream.scope_version)),
        (ATTRIBUTES, if stream.scope.is_empty() { None } else { Some(Value::Map(stream.scope.clone())) }),
        (DROPPED, optional_number(stream.scope_dropped_attributes)),
        (SCHEMA, optional_text(&stream.scope_schema_url)),
        (RESOURCE_DROPPED, optional_number(stream.resource_dropped_attributes)),
        (RESOURCE_SCHEMA, optional_text(&stream.resource_schema_url)),
        (ENTITIES, if stream.entity_refs.is_empty() { None } else { Some(Value::Array(entities)) }),
    ];
    scope.extend(fields.into_iter().filter_map(|(name, value)| Some((name.into(), value?))));
    StreamTexts { resource: Value::Map(stream.resource.clone()).to_string(), scope: Value::Map(scope).to_string() }
}

/// Returns a number as a value, unless it is zero.
fn optional_number(number: u32) -> Option<Value> {
    if number == 0 { None } else { Some(Value::Int(i64::from(number))) }
}

/// Returns a text as a value, unless it is empty.
fn optional_text(text: &str) -> Option<Value> {
    if text.is_empty() { None } else { Some(Value::Str(text.into())) }
}

fn entity(entity: &EntityRef) -> Value {
    Value::Array(vec![
        Value::Str(entity.schema_url.clone()),
        Value::Str(entity.entity_type.clone()),
        text_array(&entity.id_keys),
        text_array(&entity.description_keys),
    ])
}

/// Copies texts into an array value.
fn text_array(texts: &[Box<str>]) -> Value {
    Value::Array(texts.iter().map(|text| Value::Str(text.clone())).collect())
}

/// Parses a stream; `None` for texts that [`write`] cannot produce.
pub fn read(resource: &str, scope: &str) -> Option<Stream> {
    let mut stream = Stream { resource: map(Value::parse_text_form(resource)?)?, ..Stream::default() };
    for (name, value) in map(Value::parse_text_form(scope)?)? {
        match &*name {
            NAME => stream.scope_name = text(value)?,
            VERSION => stream.scope_version = text(value)?,
            SCHEMA => stream.scope_schema_url = text(value)?,
            DROPPED => stream.scope_dropped_attributes = number(&value)?,
            ATTRIBUTES => stream.scope = map(value)?,
            RESOURCE_SCHEMA => stream.resource_schema_url = text(value)?,
            RESOURCE_DROPPED => stream.resource_dropped_attributes = number(&value)?,
            ENTITIES => stream.entity_refs = list(value)?.into_iter().map(read_entity).collect::<Option<_>>()?,
            // A later version may add fields to a stream; the known ones are still valid.
            _ => {}
        }
    }
    Some(stream)
}

fn read_entity(value: Value) -> Option<EntityRef> {
    let [schema_url, entity_type, id_keys, description_keys] = <[Value; 4]>::try_from(list(value)?).ok()?;
    Some(EntityRef {
        schema_url: text(schema_url)?,
        entity_type: text(entity_type)?,
        id_keys: read_text_array(id_keys)?,
        description_keys: read_text_array(description_keys)?,
    })
}

/// Returns the elements of an array that has only strings.
fn read_text_array(value: Value) -> Option<Vec<Box<str>>> {
    list(value)?.into_iter().map(text).collect::<Option<Vec<_>>>()
}

fn map(value: Value) -> Option<Attributes> {
    match value {
        Value::Map(entries) => Some(entries),
        _ => None,
    }
}

fn list(value: Value) -> Option<Vec<Value>> {
    match value {
        Value::Array(values) => Some(values),
        _ => None,
    }
}

fn text(value: Value) -> Option<Box<str>> {
    match value {
        Value::Str(text) => Some(text),
        _ => None,
    }
}

fn number(value: &Value) -> Option<u32> {
    match value {
        Value::Int(number) => u32::try_from(*number).ok(),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
