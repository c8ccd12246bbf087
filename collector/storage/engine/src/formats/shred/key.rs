//! The names and types of the columns for the fields of bodies.

use arrow_schema::{DataType, Field};

/// The name of the column of skeletons. The columns of fields follow it.
pub(crate) const SKELETON_COLUMN: &str = "skeleton";

/// The field and the type that a column holds.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct BodyKey {
    /// The field.
    pub name: BodyName,
    /// The type of its values.
    pub kind: BodyKind,
}

/// Which values a column holds.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum BodyName {
    /// Those of one path: the keys that lead to the value, joined by dots.
    Path(Box<str>),
    /// Those of any paths. The shared columns of one type are numbered from 0.
    Shared(usize),
}

/// The type of a field's column.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum BodyKind {
    /// A string.
    Str,
    /// `true` or `false`.
    Bool,
    /// An integer.
    Int,
    /// A number with a fraction.
    Double,
    /// Any other JSON value, as it is written.
    Json,
}

pub(super) const KINDS: [BodyKind; 5] =
    [BodyKind::Str, BodyKind::Bool, BodyKind::Int, BodyKind::Double, BodyKind::Json];

/// How the strings of a column in one row group relate to their values. The index stores the number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Spelling {
    /// Each string is its value, and the line has the value's words.
    Literal = 0,
    /// Some begin with a reference. The line still has the value's words.
    Referring = 1,
    /// Some have escapes.
    Escaped = 2,
}

impl BodyKind {
    fn name(self) -> &'static str {
        match self {
            BodyKind::Str => "str",
            BodyKind::Bool => "bool",
            BodyKind::Int => "int",
            BodyKind::Double => "double",
            BodyKind::Json => "json",
        }
    }

    pub(crate) fn data_type(self) -> DataType {
        match self {
            BodyKind::Str | BodyKind::Json => DataType::Utf8,
            BodyKind::Bool => DataType::Boolean,
            BodyKind::Int => DataType::Int64,
            BodyKind::Double => DataType::Float64,
        }
    }
}

impl BodyKey {
    /// The path of a named column; `None` for a shared one.
    pub fn path(&self) -> Option<&str> {
        match &self.name {
            BodyName::Path(path) => Some(path),
            BodyName::Shared(_) => None,
        }
    }

    /// The name of its column in a file, such as `body:int:http.status^Code`. Many readers ignore case, so capitals
    /// are marked.
    pub fn column_name(&self) -> String {
        let path = match &self.name {
            BodyName::Path(path) => path,
            BodyName::Shared(number) => return format!("shared:{}:{number}", self.kind.name()),
        };
        let mut name = format!("body:{}:", self.kind.name());
        for character in path.chars() {
            if character == '^' || character.is_uppercase() {
                name.push('^');
            }
            name.push(character);
        }
        name
    }

    /// Reverses [`BodyKey::column_name`].
    pub fn from_column(name: &str) -> Option<BodyKey> {
        let (prefix, rest) = name.split_once(':')?;
        let (kind, path) = rest.split_once(':')?;
        let kind = KINDS.into_iter().find(|known| known.name() == kind)?;
        if prefix == "shared" {
            return Some(BodyKey { name: BodyName::Shared(path.parse().ok()?), kind });
        }
        if prefix != "body" {
            return None;
        }
        let mut marked = path.chars();
        let path = std::iter::from_fn(|| marked.next().filter(|character| *character != '^').or_else(|| marked.next()));
        Some(BodyKey { name: BodyName::Path(path.collect()), kind })
    }

    pub(crate) fn field(&self) -> Field {
        Field::new(self.column_name(), self.kind.data_type(), true)
    }
}
