//! Rewrites schemas into the forms that the generators of Java, Go, Python and TypeScript clients all read.
//!
//! A rewritten schema allows at least the values that the original allowed.

use schemars::Schema;
use serde_json::{Value, json};

/// Replaces what schemars writes by the forms that all generators of clients read.
pub(super) fn for_generators(schema: &mut Schema) {
    properties_as_objects(schema);
    with_signed_format(schema);
    as_plain_enum(schema);
    without_compound_default(schema);
    mixed_as_any(schema);
}

/// Go's generator writes a default that is null, a list or an object as code that does not compile.
fn without_compound_default(schema: &mut Schema) {
    if matches!(schema.get("default"), Some(Value::Null | Value::Array(_) | Value::Object(_))) {
        schema.remove("default");
    }
}

/// Describes as "any value" a choice between a string and another type.
///
/// Java's generator makes a class of the choice that cannot hold the string. The fields of an object among the choices move
/// into `then`, which generators do not read.
fn mixed_as_any(schema: &mut Schema) {
    let choices = choices(schema.as_value());
    if choices.len() < 2 || !choices.iter().any(|choice| choice["type"] == "string") {
        return;
    }
    let description = schema.get("anyOf").and_then(|choices| choices[0].get("description")).cloned();
    let object = choices.into_iter().find(|choice| choice["type"] == "object").cloned();
    schema.remove("anyOf");
    if let Some(object) = object {
        schema.insert("if".into(), json!({ "type": "object" }));
        schema.insert("then".into(), object);
    }
    if let Some(description) = description {
        schema.ensure_object().entry("description").or_insert(description);
    }
}

/// Lists the choices of an `anyOf` and of those within it, except `null`.
fn choices(schema: &Value) -> Vec<&Value> {
    match schema["anyOf"].as_array() {
        Some(variants) => variants.iter().flat_map(choices).collect(),
        None if schema["type"] == "null" => Vec::new(),
        None => vec![schema],
    }
}

/// OpenAPI has only the formats `int32` and `int64`. Java's generator takes any other, such as `uint64`, for 32 bits.
fn with_signed_format(schema: &mut Schema) {
    let format = match schema.get("format").and_then(Value::as_str) {
        Some("int8" | "uint8" | "int16" | "uint16") => "int32",
        Some("int" | "uint" | "uint32" | "uint64") => "int64",
        _ => return,
    };
    schema.insert("format".into(), format.into());
}

/// Joins a `oneOf` of words into one `enum`, and moves their descriptions into that of the whole.
fn as_plain_enum(schema: &mut Schema) {
    let Some(variants) = schema.get("oneOf").and_then(Value::as_array) else { return };
    let mut words: Vec<Value> = Vec::new();
    let mut lines: Vec<String> = Vec::from_iter(schema.get("description").and_then(Value::as_str).map(str::to_owned));
    for variant in variants {
        match (variant["const"].as_str(), variant["enum"].as_array()) {
            (Some(word), _) => {
                words.push(word.into());
                lines.extend(variant["description"].as_str().map(|text| format!("`{word}`: {text}")));
            }
            (None, Some(more)) if variant["type"] == "string" => words.extend_from_slice(more),
            (None, _) => return,
        }
    }
    schema.remove("oneOf");
    schema.insert("type".into(), "string".into());
    schema.insert("enum".into(), words.into());
    schema.insert("description".into(), lines.join("\n\n").into());
}

/// Writes "any value" as `{}`. OpenAPI 3.1 allows `true` as well, but openapi-python-client and redocly reject it.
///
/// A value that is always null is written likewise, since Go's generator gives it the type `nil`.
pub(super) fn as_object(schema: &mut Value) {
    if *schema == Value::Bool(true) || *schema == json!({ "type": "null" }) {
        *schema = json!({});
    }
}

fn properties_as_objects(schema: &mut Schema) {
    if let Some(properties) = schema.get_mut("properties").and_then(Value::as_object_mut) {
        for property in properties.values_mut() {
            as_object(property);
        }
    }
    if let Some(items) = schema.get_mut("items") {
        as_object(items);
    }
}
