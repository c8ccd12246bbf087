//! Fields that a query parses out of a record, described so that a database can compute them.
//!
//! The languages have their own parsers, and those decide what a field is. A [`FieldSource`] names one of them, and what it looks for.

use crate::filter::body_path::BodyPath;

/// A field that a parser makes. A filter or a measure reads it as the attribute of this name.
#[derive(Debug, Clone, PartialEq)]
pub struct DerivedField {
    /// Its name.
    pub name: Box<str>,
    /// The first of these that has a value counts.
    pub sources: Vec<FieldSource>,
    /// It is a label of LogQL: each value is a text, and an empty one is none.
    pub is_label: bool,
}

/// Where a [`DerivedField`] may have its value.
#[derive(Debug, Clone, PartialEq)]
pub enum FieldSource {
    /// The attribute with this key.
    Attribute(Box<str>),
    /// The field of the body at this path.
    BodyPath(BodyPath),
    /// The field of this name that `parse json` makes of the body.
    Json(Box<str>),
    /// The field of this name that `parse logfmt` makes of the body.
    Logfmt(Box<str>),
    /// A named group in the first match of a regular expression.
    Capture {
        /// Where the text is, as in [`DerivedField::sources`]; `None` for the body.
        input: Option<Vec<FieldSource>>,
        /// The expression, in the syntax of Rust's `regex`.
        regex: Box<str>,
        /// The name of the group.
        group: Box<str>,
    },
    /// The label of this name that LogQL's bare `json` makes.
    JsonLabel(Box<str>),
    /// The member that LogQL's `json` finds at these keys of nested objects.
    JsonMember(Vec<Box<str>>),
    /// This text, for a line that is no JSON object.
    JsonError(&'static str),
    /// The label of this name that LogQL's bare `logfmt` makes.
    LogfmtLabel(Box<str>),
    /// The value that LogQL's `logfmt` finds for exactly this key.
    LogfmtKey(Box<str>),
}
