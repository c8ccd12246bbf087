//! Checks real answers against the schemas of an OpenAPI document, and the names of its operations.
//!
//! It knows the keywords that our generated documents use. It is stricter than JSON Schema in one point: a field of an object
//! that has `properties` must be described.

use serde_json::Value;
use std::collections::BTreeMap;

/// Lists where `value` differs from `schema`. `location` names the value in the messages.
pub fn errors(document: &Value, schema: &Value, value: &Value, location: &str) -> Vec<String> {
    let mut found = violations(document, schema, value, location);
    let parts = schema_parts(document, schema, value);
    let is_open = |part: &&Value| part.get("additionalProperties").is_some_and(|rest| *rest != false);
    if parts.iter().any(|part| part["properties"].is_object()) && !parts.iter().any(is_open) {
        let names = value.as_object().into_iter().flat_map(|fields| fields.keys());
        let unknown = names.filter(|name| parts.iter().all(|part| part["properties"].get(name).is_none()));
        found.extend(unknown.map(|name| format!("{location}.{name} is not described")));
    }
    found
}

/// Lists the operations that lack an `operationId` or a tag, and the ids that are used twice.
pub fn naming_errors(document: &Value) -> Vec<String> {
    let mut found = Vec::new();
    let mut positions_by_id = BTreeMap::new();
    for (path, methods) in document["paths"].as_object().into_iter().flatten() {
        for (method, operation) in methods.as_object().into_iter().flatten() {
            let location = format!("{method} {path}");
            if list(&operation["tags"]).is_empty() {
                found.push(format!("{location} lacks a tag"));
            }
            let Some(id) = operation["operationId"].as_str() else {
                found.push(format!("{location} lacks an operationId"));
                continue;
            };
            if let Some(other) = positions_by_id.insert(id, location.clone()) {
                found.push(format!("{id} is the id of both {other} and {location}"));
            }
        }
    }
    found
}

/// Follows a `$ref`; returns anything else as it is. Panics if the target is missing.
pub fn resolved<'d>(document: &'d Value, node: &'d Value) -> &'d Value {
    let Some(reference) = node["$ref"].as_str() else { return node };
    document.pointer(reference.trim_start_matches('#')).unwrap_or_else(|| panic!("{reference} is not in the document"))
}

/// The schema and those of its parts that apply to the value.
fn schema_parts<'d>(document: &'d Value, schema: &'d Value, value: &Value) -> Vec<&'d Value> {
    let schema = resolved(document, schema);
    let parts = ["allOf", "anyOf", "oneOf"].into_iter().flat_map(|keyword| list(&schema[keyword]));
    let fitting = parts.filter(|part| violations(document, part, value, "").is_empty());
    fitting.flat_map(|part| schema_parts(document, part, value)).chain([schema]).collect()
}

fn violations(document: &Value, schema: &Value, value: &Value, location: &str) -> Vec<String> {
    let schema = resolved(document, schema);
    let mut found: Vec<String> =
        list(&schema["allOf"]).iter().flat_map(|part| violations(document, part, value, location)).collect();
    for choices in [list(&schema["anyOf"]), list(&schema["oneOf"])] {
        let each: Vec<_> = choices.iter().map(|choice| violations(document, choice, value, location)).collect();
        if !each.is_empty() && !each.iter().any(Vec::is_empty) {
            found.push(format!("{location} fits none of its choices: {each:?}"));
        }
    }
    let is_allowed = schema.get("type").is_none_or(|types| list(types).iter().any(|name| has_type(value, name)))
        && schema.get("enum").is_none_or(|allowed| list(allowed).contains(value))
        && schema.get("const").is_none_or(|only| only == value);
    if !is_allowed {
        found.push(format!("{location} is {value}, which does not fit {schema}"));
    }
    if let Value::Object(fields) = value {
        let required = list(&schema["required"]).iter().filter_map(Value::as_str);
        found
            .extend(required.filter(|name| !fields.contains_key(*name)).map(|name| format!("{location} lacks {name}")));
        for (name, field) in fields {
            let of_field = schema["properties"].get(name).unwrap_or(&schema["additionalProperties"]);
            if of_field.is_object() {
                found.extend(errors(document, of_field, field, &format!("{location}.{name}")));
            }
        }
    }
    for (index, item) in value.as_array().into_iter().flatten().enumerate() {
        let of_item = schema["prefixItems"].get(index).unwrap_or(&schema["items"]);
        if of_item.is_object() {
            found.extend(errors(document, of_item, item, &format!("{location}[{index}]")));
        }
    }
    found
}

/// The value of a keyword that takes one item or several.
fn list(node: &Value) -> &[Value] {
    match node {
        Value::Null => &[],
        Value::Array(items) => items,
        single => std::slice::from_ref(single),
    }
}

fn has_type(value: &Value, name: &Value) -> bool {
    match name.as_str() {
        Some("object") => value.is_object(),
        Some("array") => value.is_array(),
        Some("string") => value.is_string(),
        Some("integer") => value.is_u64() || value.is_i64(),
        Some("number") => value.is_number(),
        Some("boolean") => value.is_boolean(),
        Some("null") => value.is_null(),
        _ => panic!("unknown type {name}"),
    }
}

#[cfg(test)]
mod tests;
