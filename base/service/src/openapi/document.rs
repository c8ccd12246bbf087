//! Generates the OpenAPI 3.1 document of a list of operations.
//!
//! Response types become named components and describe what is serialized. Request types are inlined and describe what is
//! accepted, so one type can serve in both directions.

use super::JSON;
use super::generators::{as_object, for_generators};
use super::operation::{Content, Example, Operation, SchemaFn};
use crate::Access;
use schemars::generate::SchemaSettings;
use schemars::transform::{RecursiveTransform, Transform};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;

/// What a document says about its API as a whole.
#[derive(Debug, Clone, Copy)]
pub struct Document {
    /// The name of the API.
    pub title: &'static str,
    /// Its introduction, in Markdown.
    pub description: &'static str,
    /// Describes the error response that all operations share.
    pub error_description: &'static str,
}

impl Document {
    /// Generates the document. `E` is the body of error responses. Panics if an example is not valid JSON.
    pub fn generate<E: JsonSchema>(&self, operations: &[Operation]) -> Value {
        self.generate_with(SchemaGenerator::subschema_for::<E>, operations)
    }

    fn generate_with(&self, error: SchemaFn, operations: &[Operation]) -> Value {
        let responses = settings().for_serialize().with_transform(RecursiveTransform(omitted_is_not_null));
        let mut generators = Generators { requests: request_generator(), responses: responses.into_generator() };
        let mut paths = json!({});
        for operation in operations {
            let method = operation.method.as_str().to_ascii_lowercase();
            paths[operation.path.replace("{*", "{")][method] = generators.operation(operation);
        }
        let error = error(&mut generators.responses);
        // Only recursive request types have definitions.
        let mut schemas = generators.requests.take_definitions(true);
        schemas.extend(generators.responses.take_definitions(true));
        let tags: BTreeSet<&str> = operations.iter().filter_map(|operation| Some(operation.name.as_ref()?.0)).collect();
        let token =
            "A token with the scope of the operation. None is needed on loopback unless credentials are configured.";
        json!({
            "openapi": "3.1.0",
            "info": { "title": self.title, "version": "1", "description": self.description },
            "tags": Vec::from_iter(tags.into_iter().map(|tag| json!({ "name": tag }))),
            "paths": paths,
            "components": {
                "schemas": schemas,
                "responses": { "Error": { "description": self.error_description, "content": { JSON: { "schema": error } } } },
                "securitySchemes": { "token": { "type": "http", "scheme": "bearer", "description": token } },
            },
        })
    }
}

/// Lists the fields of a parameter struct, flattened ones included. It generates the schema, so keep it to error paths.
pub fn parameter_names<T: JsonSchema>() -> Vec<String> {
    properties(&T::json_schema(&mut request_generator())).map(|(name, _)| name.clone()).collect()
}

struct Generators {
    requests: SchemaGenerator,
    responses: SchemaGenerator,
}

impl Generators {
    fn operation(&mut self, operation: &Operation) -> Value {
        let mut out = json!({ "summary": operation.summary, "responses": self.responses(operation) });
        if let Some((tag, id)) = &operation.name {
            out["tags"] = json!([tag]);
            out["operationId"] = json!(id);
        }
        if !operation.description.is_empty() {
            out["description"] = json!(operation.description);
        }
        if let Some(Access::Needs(scope)) = operation.access {
            out["security"] = json!([{ "token": [scope.name()] }, {}]);
        }
        let parameters = self.parameters(operation);
        if !parameters.is_empty() {
            out["parameters"] = Value::Array(parameters);
        }
        for body in &operation.bodies {
            out["requestBody"]["required"] = json!(operation.is_body_required);
            out["requestBody"]["content"][body.media_type] = media_type(body, &mut self.requests);
        }
        if let Some(example) = operation.body_example
            && let Some(body) = operation.bodies.first()
        {
            out["requestBody"]["content"][body.media_type]["example"] = parse_example(example);
        }
        out
    }

    fn parameters(&mut self, operation: &Operation) -> Vec<Value> {
        let mut out: Vec<Value> = operation
            .path_parameters()
            .map(|name| text_parameter(operation, "path", name.trim_start_matches('*')))
            .collect();
        for schema in &operation.query_structs {
            let mut schema = schema(&mut self.requests);
            RecursiveTransform(for_generators).transform(&mut schema);
            omitted_is_not_null(&mut schema);
            for (name, property) in properties(&schema) {
                let mut described = parameter("query", name, property.clone());
                described["required"] = json!(is_required(&schema, name));
                out.push(described);
            }
        }
        let others = operation.parameters.iter().filter(|parameter| parameter.location != "path");
        out.extend(others.map(|other| text_parameter(operation, other.location, other.name)));
        out
    }

    fn responses(&mut self, operation: &Operation) -> Value {
        let mut out = json!({});
        for response in &operation.responses {
            let merged = &mut out[response.status.to_string()];
            let earlier = merged["description"].as_str().unwrap_or_default();
            merged["description"] = json!(format!("{earlier} {}", response.description).trim());
            if let Some(content) = &response.content {
                merged["content"][content.media_type] = media_type(content, &mut self.responses);
            }
        }
        let refusals: &[u16] = if operation.access == Some(Access::Open) { &[] } else { &[401, 403] };
        for status in operation.errors.iter().chain(refusals) {
            let response = &mut out[status.to_string()];
            if response.is_null() {
                *response = json!({ "$ref": "#/components/responses/Error" });
            }
        }
        out
    }
}

/// Declares a string parameter, with the operation's description of it.
fn text_parameter(operation: &Operation, location: &str, name: &str) -> Value {
    let mut schema = json!({ "type": "string" });
    if let Some(found) =
        operation.parameters.iter().find(|parameter| parameter.location == location && parameter.name == name)
    {
        schema["description"] = json!(found.description);
    }
    parameter(location, name, schema)
}

fn settings() -> SchemaSettings {
    let settings = SchemaSettings::draft2020_12();
    let settings = settings.with(|settings| settings.definitions_path = "/components/schemas".into());
    settings.with_transform(RecursiveTransform(for_generators))
}

fn request_generator() -> SchemaGenerator {
    settings().for_deserialize().with(|settings| settings.inline_subschemas = true).into_generator()
}

fn parameter(location: &str, name: &str, mut schema: Value) -> Value {
    let mut out = json!({ "name": name, "in": location, "required": location == "path" });
    if let Some(description) = schema.as_object_mut().and_then(|schema| schema.remove("description")) {
        out["description"] = description;
    }
    out["schema"] = schema;
    out
}

fn media_type(content: &Content, generator: &mut SchemaGenerator) -> Value {
    let mut schema = (content.schema)(generator);
    RecursiveTransform(for_generators).transform(&mut schema);
    let mut out = json!({ "schema": schema });
    as_object(&mut out["schema"]);
    for Example { name, target, body, respond } in &content.examples {
        let value = if content.media_type == JSON { parse_example(respond) } else { json!(respond) };
        out["examples"][name] = json!({ "x-target": target, "value": value });
        if let Some(body) = body {
            out["examples"][name]["x-body"] = parse_example(body);
        }
    }
    out
}

fn parse_example(text: &str) -> Value {
    serde_json::from_str(text).expect("examples are constants, and tests generate every document")
}

fn properties(schema: &Schema) -> impl Iterator<Item = (&String, &Value)> {
    schema.get("properties").and_then(Value::as_object).into_iter().flatten()
}

fn is_required(schema: &Schema, name: &str) -> bool {
    schema
        .get("required")
        .and_then(Value::as_array)
        .is_some_and(|names| names.iter().any(|candidate| candidate == name))
}

/// Removes `null` from optional properties. schemars allows it for every `Option`, even one that is omitted when `None`.
fn omitted_is_not_null(schema: &mut Schema) {
    let optional: Vec<String> =
        properties(schema).map(|(name, _)| name.clone()).filter(|name| !is_required(schema, name)).collect();
    for name in optional {
        if let Some(Value::Object(property)) = schema.get_mut("properties").and_then(|all| all.get_mut(&name)) {
            remove_null(property);
        }
    }
}

fn remove_null(schema: &mut Map<String, Value>) {
    for (keyword, null) in [("type", json!("null")), ("enum", Value::Null), ("anyOf", json!({ "type": "null" }))] {
        let Some(Value::Array(choices)) = schema.get_mut(keyword) else { continue };
        choices.retain(|choice| *choice != null);
        match (keyword, choices.clone().as_slice()) {
            ("type", [only]) => schema[keyword] = only.clone(),
            ("anyOf", [Value::Object(only)]) => {
                schema.remove(keyword);
                for (key, value) in only {
                    schema.entry(key).or_insert_with(|| value.clone());
                }
            }
            _ => {}
        }
    }
}
