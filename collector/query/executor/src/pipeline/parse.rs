//! `| parse regex /user=(?P<user>\w+)/ from msg`, `| parse json`, `| parse logfmt`: extracts fields from a text.
//!
//! A regular expression yields a string for each named group that took part in its first match. JSON yields a field for
//! each value other than an object; nested ones are named by their path, with dots. Logfmt yields a field for each key.
//! If two would have the same name, the one that a table shows for `body.name` wins. A text that does not parse yields
//! nothing.
//!
//! [`columns`] does the same for many stored records at once.

mod columns;

use super::cell::Cell;
use super::view::View;
use crate::limits::{PARSED_FIELDS_MAX, PARSED_NAME_BYTES_MAX};
use crate::skeleton_cache::SkeletonCache;
use columns::FieldSources;
use filter::{CompiledFilter, QueryError, QueryGuard, SharedVerdicts, Stop, compile_regex, json_fields, logfmt_fields};
use model::{Attributes, Field, InterruptibleRegex, ParseSyntax, Value};
use std::cell::{OnceCell, RefCell};
use std::sync::Arc;

/// A pipe that makes fields.
#[derive(Debug)]
pub(crate) struct Parse {
    from: Field,
    how: How,
    /// The expression as a filter on bodies, compiled on first use.
    prefilter: OnceCell<Option<Box<CompiledFilter>>>,
    /// What the parts' indexes say about that filter.
    verdicts: Arc<SharedVerdicts>,
    /// For each list of wanted fields, where the lines of recent skeletons have them.
    skeletons: RefCell<Vec<(Vec<Field>, SkeletonCache<FieldSources>)>>,
}

#[derive(Debug)]
enum How {
    /// An expression and its named groups by their numbers.
    Regex(InterruptibleRegex, Vec<(usize, Arc<Field>)>),
    Json,
    Logfmt,
}

impl Parse {
    pub(crate) fn new(syntax: &ParseSyntax, from: Option<&Field>) -> Result<Parse, QueryError> {
        let how = match syntax {
            ParseSyntax::Json => How::Json,
            ParseSyntax::Logfmt => How::Logfmt,
            ParseSyntax::Regex(text) => {
                let regex = compile_regex(text)?;
                let names = regex.capture_names().enumerate();
                let named = names.filter_map(|(number, name)| Some((number, named(name?)))).collect();
                How::Regex(InterruptibleRegex::new(regex), named)
            }
        };
        Ok(Parse {
            from: from.cloned().unwrap_or(Field::Body),
            how,
            prefilter: OnceCell::new(),
            verdicts: Arc::default(),
            skeletons: RefCell::default(),
        })
    }

    /// Uses the same verdicts as this pipe of the scan's other workers, so that each part's index is searched once.
    pub(crate) fn share_verdicts(&mut self, verdicts: Arc<SharedVerdicts>) {
        self.verdicts = verdicts;
    }

    /// The field that is read.
    pub(crate) fn from(&self) -> &Field {
        &self.from
    }

    /// Makes the fields of one row.
    pub(crate) fn run(&self, view: &mut View<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let value = match view.value(&self.from, guard)? {
            Cell::Value(value) => value,
            Cell::Missing | Cell::Time(_) | Cell::Duration(_) => return Ok(()),
        };
        let mut text = String::new();
        value.plain_text(&mut text);
        guard.spend(text.len())?;
        match &self.how {
            How::Regex(regex, named) => {
                let groups = regex.groups(&text, &|work| guard.spend(work))?;
                for (number, field) in named {
                    if let Some(&Some(piece)) = groups.get(*number) {
                        view.make(field.clone(), Cell::Value(Value::Str(piece.into())));
                    }
                }
            }
            How::Json => {
                let fields = match value {
                    Value::Map(_) => Some(value),
                    Value::Str(_) => json_fields(&text),
                    Value::Empty
                    | Value::Bool(_)
                    | Value::Int(_)
                    | Value::Double(_)
                    | Value::Bytes(_)
                    | Value::Array(_) => None,
                };
                if let Some(Value::Map(entries)) = fields {
                    let mut made = Vec::new();
                    flatten(entries, "", &mut made);
                    make_all(view, made);
                }
            }
            How::Logfmt => {
                let fields = if matches!(value, Value::Str(_)) { logfmt_fields(&text) } else { None };
                let fields = fields.unwrap_or_default().into_iter();
                make_all(view, fields.map(|(key, value)| (key.to_owned(), value)).collect());
            }
        }
        Ok(())
    }
}

fn named(name: &str) -> Arc<Field> {
    Arc::new(Field::Attribute(name.into()))
}

/// The first field with a name wins.
fn make_all(view: &mut View<'_>, fields: Vec<(String, Value)>) {
    let mut made: Vec<String> = Vec::new();
    for (name, value) in fields {
        if made.len() < PARSED_FIELDS_MAX && !made.contains(&name) {
            view.make(named(&name), Cell::Value(value));
            made.push(name);
        }
    }
}

/// Lists the values other than objects: the object's own first, then nested ones, the longest key first, as paths into
/// bodies are read. Objects nest as deep as a body may.
fn flatten(entries: Attributes, before: &str, out: &mut Vec<(String, Value)>) {
    let mut nested: Vec<(Box<str>, Attributes)> = Vec::new();
    let mut seen: Vec<Box<str>> = Vec::new();
    for (key, value) in entries {
        // No more could be used anyway.
        let is_full = out.len() + nested.len() >= PARSED_FIELDS_MAX * 2;
        // A repeated object may have further members.
        let is_hidden = seen.contains(&key) && !matches!(&value, Value::Map(inner) if !inner.is_empty());
        if is_full || before.len() + key.len() > PARSED_NAME_BYTES_MAX || is_hidden {
            continue;
        }
        seen.push(key.clone());
        match value {
            Value::Map(inner) if !inner.is_empty() => nested.push((key, inner)),
            Value::Empty
            | Value::Str(_)
            | Value::Bool(_)
            | Value::Int(_)
            | Value::Double(_)
            | Value::Bytes(_)
            | Value::Array(_)
            | Value::Map(_) => out.push((format!("{before}{key}"), value)),
        }
    }
    nested.sort_by_key(|(key, _)| std::cmp::Reverse(key.len()));
    for (key, inner) in nested {
        flatten(inner, &format!("{before}{key}."), out);
    }
}
