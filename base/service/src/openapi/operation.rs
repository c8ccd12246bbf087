//! The declaration of one operation: a method on a path.
//!
//! Types are kept as functions that generate their schemas, so declaring is cheap and start-up generates none.

use super::JSON;
use crate::{Access, Scope};
use http::Method;
use schemars::{JsonSchema, Schema, SchemaGenerator};

pub(super) type SchemaFn = fn(&mut SchemaGenerator) -> Schema;

/// What an operation takes and returns. Each `{name}` in its path is a parameter.
#[derive(Debug, Clone)]
#[must_use]
pub struct Operation {
    pub(super) method: Method,
    pub(super) path: String,
    pub(super) summary: &'static str,
    /// Its tag and its `operationId`.
    pub(super) name: Option<(&'static str, String)>,
    pub(super) description: String,
    /// `None` until the route table fills in its default.
    pub(super) access: Option<Access>,
    pub(super) query_structs: Vec<SchemaFn>,
    pub(super) parameters: Vec<TextParameter>,
    pub(super) bodies: Vec<Content>,
    pub(super) is_body_required: bool,
    pub(super) body_example: Option<&'static str>,
    pub(super) responses: Vec<DeclaredResponse>,
    pub(super) errors: Vec<u16>,
}

/// A request and its response. The document gives the request as `x-target` and `x-body`, so tests can replay it.
#[derive(Debug, Clone, Copy)]
pub struct Example {
    /// Unique within its response.
    pub name: &'static str,
    /// Path and query string.
    pub target: &'static str,
    /// The request body, as JSON.
    pub body: Option<&'static str>,
    /// The response body.
    pub respond: &'static str,
}

impl Example {
    /// Creates an example whose request has no body.
    pub const fn new(name: &'static str, target: &'static str, respond: &'static str) -> Example {
        Example { name, target, body: None, respond }
    }
}

#[derive(Debug, Clone)]
pub(super) struct TextParameter {
    pub(super) location: &'static str,
    pub(super) name: &'static str,
    pub(super) description: &'static str,
}

#[derive(Debug, Clone)]
pub(super) struct Content {
    pub(super) media_type: &'static str,
    pub(super) schema: SchemaFn,
    pub(super) examples: Vec<Example>,
}

#[derive(Debug, Clone)]
pub(super) struct DeclaredResponse {
    pub(super) status: u16,
    pub(super) description: &'static str,
    pub(super) content: Option<Content>,
}

impl Content {
    fn from_media_type<T: JsonSchema>(media_type: &'static str) -> Content {
        Content { media_type, schema: SchemaGenerator::subschema_for::<T>, examples: Vec::new() }
    }
}

impl Operation {
    /// Declares an operation with any method.
    pub fn new(method: Method, path: &str, summary: &'static str) -> Operation {
        Operation {
            method,
            path: path.to_owned(),
            summary,
            name: None,
            description: String::new(),
            access: None,
            query_structs: Vec::new(),
            parameters: Vec::new(),
            bodies: Vec::new(),
            is_body_required: false,
            body_example: None,
            responses: Vec::new(),
            errors: Vec::new(),
        }
    }

    /// Declares a `GET`, which also answers `HEAD`.
    pub fn get(path: &str, summary: &'static str) -> Operation {
        Operation::new(Method::GET, path, summary)
    }

    /// Declares a `POST`.
    pub fn post(path: &str, summary: &'static str) -> Operation {
        Operation::new(Method::POST, path, summary)
    }

    /// Declares a `PUT`.
    pub fn put(path: &str, summary: &'static str) -> Operation {
        Operation::new(Method::PUT, path, summary)
    }

    /// Declares a `DELETE`.
    pub fn delete(path: &str, summary: &'static str) -> Operation {
        Operation::new(Method::DELETE, path, summary)
    }

    /// Sets the tag and the `operationId`, from which generators name a client's class and its method.
    ///
    /// The id is in snake case, begins with a verb, and is unique in its document: `("messages", "pull_messages")`.
    pub fn named(self, tag: &'static str, id: &str) -> Operation {
        Operation { name: Some((tag, id.to_owned())), ..self }
    }

    /// Sets the text below the summary, in Markdown.
    pub fn description(self, text: &str) -> Operation {
        Operation { description: text.to_owned(), ..self }
    }

    /// Requires a scope other than the default of the route table.
    pub fn needs(self, scope: Scope) -> Operation {
        Operation { access: Some(Access::Needs(scope)), ..self }
    }

    /// Requires no credentials.
    pub fn open(self) -> Operation {
        Operation { access: Some(Access::Open), ..self }
    }

    /// Adds each field of a struct as a query parameter.
    pub fn query<T: JsonSchema>(mut self) -> Operation {
        self.query_structs.push(T::json_schema);
        self
    }

    /// Adds an optional query parameter that no struct holds.
    pub fn query_parameter(self, name: &'static str, description: &'static str) -> Operation {
        self.parameter(TextParameter { location: "query", name, description })
    }

    /// Describes a `{name}` of the path.
    pub fn path_parameter(self, name: &'static str, description: &'static str) -> Operation {
        self.parameter(TextParameter { location: "path", name, description })
    }

    /// Adds an optional request header.
    pub fn header(self, name: &'static str, description: &'static str) -> Operation {
        self.parameter(TextParameter { location: "header", name, description })
    }

    /// Requires a JSON request body.
    pub fn body<T: JsonSchema>(self) -> Operation {
        self.body_as::<T>(JSON)
    }

    /// Requires a request body, and adds a media type that it may have.
    pub fn body_as<T: JsonSchema>(mut self, media_type: &'static str) -> Operation {
        self.bodies.push(Content::from_media_type::<T>(media_type));
        Operation { is_body_required: true, ..self }
    }

    /// Allows the request body declared before to be missing.
    pub fn body_is_optional(self) -> Operation {
        Operation { is_body_required: false, ..self }
    }

    /// Sets an example, in JSON, for the first media type of the request body.
    pub fn body_example(self, json: &'static str) -> Operation {
        Operation { body_example: Some(json), ..self }
    }

    /// Adds a JSON response.
    pub fn json<T: JsonSchema>(self, status: u16, description: &'static str) -> Operation {
        self.response(DeclaredResponse { status, description, content: Some(Content::from_media_type::<T>(JSON)) })
    }

    /// Adds a response of text or bytes. Responses with the same status are merged, and their descriptions joined.
    pub fn text(self, status: u16, media_type: &'static str, description: &'static str) -> Operation {
        self.response(DeclaredResponse {
            status,
            description,
            content: Some(Content::from_media_type::<String>(media_type)),
        })
    }

    /// Adds a response without a body.
    pub fn empty(self, status: u16, description: &'static str) -> Operation {
        self.response(DeclaredResponse { status, description, content: None })
    }

    /// Adds examples to the response declared last. Panics if that has no body.
    pub fn examples(mut self, examples: &[Example]) -> Operation {
        let content = self.responses.last_mut().and_then(|response| response.content.as_mut());
        content.expect("examples follow a response with a body").examples.extend(examples);
        self
    }

    /// Adds statuses that are answered with the API's error body. A scope implies 401 and 403.
    pub fn errors(mut self, statuses: &[u16]) -> Operation {
        self.errors.extend(statuses);
        self
    }

    /// Its path, with parameters in braces.
    pub fn path(&self) -> &str {
        &self.path
    }

    pub(super) fn path_parameters(&self) -> impl Iterator<Item = &str> {
        self.path.split('/').filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}'))
    }

    /// Tells whether the path of a request fits this operation's. `{*name}` takes the rest of the path.
    pub(super) fn matches(&self, path: &str) -> bool {
        let mut segments = path.split('/');
        for declared in self.path.split('/') {
            match segments.next() {
                Some(segment) if segment == declared => {}
                Some(segment) if declared.starts_with("{*") => return !segment.is_empty() || segments.next().is_some(),
                Some(segment) if declared.starts_with('{') && !segment.is_empty() => {}
                _ => return false,
            }
        }
        segments.next().is_none()
    }

    fn parameter(mut self, parameter: TextParameter) -> Operation {
        self.parameters.push(parameter);
        self
    }

    fn response(mut self, response: DeclaredResponse) -> Operation {
        self.responses.push(response);
        self
    }
}
