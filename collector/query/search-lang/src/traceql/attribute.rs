//! The names of TraceQL: intrinsics, and attributes with or without a scope.
//!
//! `.key` is looked up in the span, then in its instrumentation scope, then in its resource.

use super::token::quoted;
use model::{AttributeScope, Field, RecordField};

/// Something that a query compares or selects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Attribute {
    /// Its key in results, without a scope.
    pub key: Box<str>,
    /// What it stands for.
    pub subject: Subject,
}

/// What a name stands for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Subject {
    /// A field of a span.
    Span(Field),
    /// A field of the root of its trace.
    Root(Field),
    /// The duration of its trace.
    TraceDuration,
    /// The number of its children.
    ChildCount,
    /// `nestedSetParent`, which is negative for a root. Grafana selects roots with it.
    NestedSetParent,
}

/// The intrinsics that are offered for completion.
pub const INTRINSICS: [&str; 24] = [
    "duration",
    "event:name",
    "instrumentation:name",
    "instrumentation:version",
    "kind",
    "link:spanID",
    "link:traceID",
    "name",
    "rootName",
    "rootServiceName",
    "span:childCount",
    "span:duration",
    "span:id",
    "span:kind",
    "span:name",
    "span:parentID",
    "span:status",
    "span:statusMessage",
    "status",
    "statusMessage",
    "trace:duration",
    "trace:id",
    "trace:rootName",
    "trace:rootService",
];

/// Each scope with the beginning of its keys among our fields, and their level.
const SCOPES: [(&str, &str, Option<AttributeScope>); 6] = [
    (".", "", None),
    ("span.", "", Some(AttributeScope::Record)),
    ("resource.", "", Some(AttributeScope::Resource)),
    ("instrumentation.", "", Some(AttributeScope::Instrumentation)),
    ("event.", "events.attributes.", None),
    ("link.", "links.attributes.", None),
];

impl Attribute {
    /// Resolves a name as a query writes it.
    pub fn named(name: &str) -> Option<Attribute> {
        if let Some(subject) = intrinsic(name) {
            return Some(Attribute { key: name.trim_start_matches("span:").into(), subject });
        }
        let (scope, path, level) = SCOPES.into_iter().find(|(scope, ..)| name.starts_with(scope))?;
        let key = unquoted(&name[scope.len()..]).filter(|key| !key.is_empty())?;
        let subject = match level.filter(|level| (*level, &*key) != (AttributeScope::Resource, "service.name")) {
            Some(level) => Subject::Span(Field::Scoped(level, key.as_str().into())),
            None => Attribute::unscoped(&format!("{path}{key}")).subject,
        };
        Some(Attribute { subject, key: key.into() })
    }

    /// The attribute with exactly this key.
    pub fn unscoped(key: &str) -> Attribute {
        let field = if key == "service.name" { Field::Service } else { Field::Attribute(key.into()) };
        Attribute { key: key.into(), subject: Subject::Span(field) }
    }
}

fn intrinsic(name: &str) -> Option<Subject> {
    Some(Subject::Span(match name {
        "name" | "span:name" => Field::Record(RecordField::Name),
        "status" | "span:status" => Field::Record(RecordField::Status),
        "kind" | "span:kind" => Field::Record(RecordField::Kind),
        "duration" | "span:duration" => Field::Record(RecordField::Duration),
        "statusMessage" | "span:statusMessage" => Field::Attribute("status_message".into()),
        "span:id" => Field::SpanId,
        "span:parentID" => Field::Record(RecordField::ParentSpanId),
        "trace:id" => Field::TraceId,
        "event:name" => Field::Attribute("events.name".into()),
        "link:traceID" => Field::Attribute("links.trace_id".into()),
        "link:spanID" => Field::Attribute("links.span_id".into()),
        "instrumentation:name" => Field::ScopeName,
        "instrumentation:version" => Field::Record(RecordField::ScopeVersion),
        "rootName" | "trace:rootName" => return Some(Subject::Root(Field::Record(RecordField::Name))),
        "rootServiceName" | "trace:rootService" => return Some(Subject::Root(Field::Service)),
        "traceDuration" | "trace:duration" => return Some(Subject::TraceDuration),
        "childCount" | "span:childCount" => return Some(Subject::ChildCount),
        "nestedSetParent" => return Some(Subject::NestedSetParent),
        _ => return None,
    }))
}

fn unquoted(mut rest: &str) -> Option<String> {
    let mut key = String::new();
    while let Some(quote) = rest.find('"') {
        let (text, behind) = quoted(&rest[quote..])?;
        key = key + &rest[..quote] + &text;
        rest = behind;
    }
    Some(key + rest)
}
