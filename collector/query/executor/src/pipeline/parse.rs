//! `| parse regex /user=(?P<user>\w+)/ from msg`, `| parse json`, `| parse logfmt`: extracts fields from a text.
//!
//! A regular expression yields a string for each named group that took part in its first match. JSON yields a field for
//! each value other than an object; nested ones are named by their path, with dots. Logfmt yields a field for each key.
//! If two would have the same name, the one that `body.name` would find wins. A text that does not parse yields
//! nothing.

use super::cell::{Cell, CellRef};
use super::column::{Column, span_of};
use super::view::View;
use crate::limits::{PARSED_FIELDS_MAX, PARSED_NAME_BYTES_MAX};
use filter::{
    CompiledFilter, QueryError, QueryGuard, RowBitmap, Slice, Stop, compile_regex, json_fields, logfmt_fields,
};
use model::{Attributes, Field, Filter, InterruptibleRegex, ParseSyntax, TextTarget, Value};
use record_store::RecordColumns;
use std::cell::OnceCell;
use std::sync::Arc;

/// A pipe that makes fields.
#[derive(Debug)]
pub(crate) struct Parse {
    from: Field,
    how: How,
    /// The expression as a filter on bodies, compiled on first use.
    prefilter: OnceCell<Option<CompiledFilter>>,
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
        Ok(Parse { from: from.cloned().unwrap_or(Field::Body), how, prefilter: OnceCell::new() })
    }

    /// The field that is read.
    pub(crate) fn from(&self) -> &Field {
        &self.from
    }

    /// Makes the fields of stored records; `None` for a syntax that needs single rows.
    pub(super) fn run_on_columns<'a>(
        &'a self,
        columns: RecordColumns<'a>,
        rows: &[usize],
        guard: &QueryGuard,
    ) -> Result<Option<Vec<(&'a Field, Column<'a>)>>, Stop> {
        let How::Regex(regex, named) = &self.how else { return Ok(None) };
        let empty = Column::constant(Some(CellRef::Missing), rows.len());
        let mut made: Vec<_> = named.iter().map(|(_, field)| (&**field, empty.clone())).collect();
        let candidates = self.candidates(regex, columns, rows, guard)?;
        if candidates.is_empty() {
            return Ok(Some(made));
        }
        let texts = Column::stored(columns, &self.from, &candidates.iter().map(|row| rows[*row]).collect::<Vec<_>>());
        let mut first_rows = vec![None; texts.values.len()];
        for (row, index) in candidates.into_iter().zip(&texts.indexes) {
            let first = *first_rows[*index].get_or_insert(row);
            match texts.values[*index] {
                _ if first < row => made.iter_mut().for_each(|(_, column)| column.indexes[row] = column.indexes[first]),
                Some(CellRef::Missing) => {}
                Some(CellRef::Str(text)) => {
                    guard.spend(text.len())?;
                    let groups = regex.groups(text, &|work| guard.spend(work))?;
                    for ((number, _), (_, column)) in named.iter().zip(&mut made) {
                        if let Some(&Some(piece)) = groups.get(*number) {
                            column.set(row, Some(CellRef::Str(piece)));
                        }
                    }
                }
                // Its text would have to be built.
                _ => made.iter_mut().for_each(|(_, column)| column.set(row, None)),
            }
        }
        Ok(Some(made))
    }

    /// The indexes of the rows in which the expression may match. A part's index rules out most bodies without reading them.
    fn candidates(
        &self,
        regex: &InterruptibleRegex,
        columns: RecordColumns<'_>,
        rows: &[usize],
        guard: &QueryGuard,
    ) -> Result<Vec<usize>, Stop> {
        let compile = || {
            let target = TextTarget::Field(Field::Body);
            CompiledFilter::compile(&Filter::Regex { target, regex: regex.plain().as_str().into() }).ok()
        };
        // A filter reads other bodies than strings in its own way.
        let is_indexed =
            self.from == Field::Body && columns.batch().group().is_some_and(|group| !group.has_other_messages());
        let Some(Some(filter)) = is_indexed.then(|| self.prefilter.get_or_init(compile)) else {
            return Ok((0..rows.len()).collect());
        };
        let span = span_of(rows);
        let index_of = |row: usize| rows.binary_search_by(|known| (span.start + row).cmp(known)).ok();
        let mut wanted = RowBitmap::first(span.len());
        if rows.len() < span.len() {
            wanted = wanted.retain(|row| index_of(row).is_some());
        }
        let matches = filter.matches(Slice::new(columns, span.clone()), wanted, guard)?;
        Ok(matches.rows_backwards().filter_map(index_of).collect())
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
        if is_full || before.len() + key.len() > PARSED_NAME_BYTES_MAX || seen.contains(&key) {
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
