//! Finds where the records of a batch have a field of their bodies, or their message.
//!
//! Skeletons tell that for all of their lines at once.

use super::Batch;
use super::field_location::{FieldColumn, FieldLocation};
use super::shredded::{Renderer, ShreddedLines};
use crate::formats::attributes::AttributeColumn;
use crate::formats::shred::BodyKind;
use arrow_buffer::BooleanBuffer;
use model::{LineSyntax, Value, ValueKind, message_in_body};
use std::cell::RefCell;
use std::sync::Arc;

/// Where the values of `body.PATH` are. A record has its value in one of these places at most:
/// [`BodyField::columns`], [`BodyField::json_columns`] or [`BodyField::unparsed`].
#[derive(Debug)]
pub struct BodyField<'a> {
    batch: &'a Batch,
    storage: FieldStorage<'a>,
    renderer: RefCell<Option<(Renderer<'a>, Vec<u8>)>>,
}

#[derive(Debug)]
enum FieldStorage<'a> {
    /// Every line must be parsed.
    Text,
    Shredded(ShreddedLines<'a>, Arc<FieldLocation>),
}

/// Where a record that [needs parsing](BodyField::needs_parsing) has its value, if it has one.
#[derive(Debug, Clone, Copy)]
pub enum BodySource<'t> {
    /// In its body, which is stored as text.
    Body,
    /// In this JSON or logfmt line, which has the same value at the path as the body.
    Line(&'t str),
    /// The value is this JSON.
    Json(&'t str),
}

impl Batch {
    /// The bytes that [`Batch::body_field`] has yet to search. A query reports them to its guard first.
    pub fn body_field_work(&self, path: &str) -> usize {
        match self.shredding_work() {
            0 => self.field_columns().map_or(0, |lines| lines.locating_work(path)),
            work => work,
        }
    }

    /// Locates a field of the bodies. Its values are not read yet.
    pub fn body_field(&self, path: &str) -> BodyField<'_> {
        let storage = match self.field_columns() {
            Some(lines) => FieldStorage::Shredded(lines, lines.locate(path)),
            None => FieldStorage::Text,
        };
        BodyField { batch: self, storage, renderer: RefCell::default() }
    }
}

impl<'a> BodyField<'a> {
    /// The batch.
    pub fn batch(&self) -> &'a Batch {
        self.batch
    }

    /// Its columns of strings, numbers and bools among those of [`Batch::field_columns`].
    pub fn columns(&self) -> &[FieldColumn] {
        if let FieldStorage::Shredded(_, location) = &self.storage { &location.scalars } else { &[] }
    }

    /// Its columns of [`BodyKind::Json`].
    pub fn json_columns(&self) -> &[FieldColumn] {
        if let FieldStorage::Shredded(_, location) = &self.storage { &location.json } else { &[] }
    }

    /// The records that may have a value in none of the other places; `None` if there are none.
    pub fn unparsed(&self) -> Option<BooleanBuffer> {
        let records = self.batch.len();
        match &self.storage {
            FieldStorage::Text => Some(BooleanBuffer::new_set(records)),
            FieldStorage::Shredded(_, location) => location.unparsed.clone(),
        }
    }

    /// True when a record is [unparsed](BodyField::unparsed), or has its value in a column of JSON.
    pub fn needs_parsing(&self, row: usize) -> bool {
        match &self.storage {
            FieldStorage::Text => true,
            FieldStorage::Shredded(_, location) => {
                location.unparsed.as_ref().is_some_and(|rows| rows.value(row)) || self.json(row).is_some()
            }
        }
    }

    /// The value of a record that needs no parsing.
    pub fn scalar(&self, row: usize) -> Option<Value> {
        match &self.storage {
            FieldStorage::Text => None,
            FieldStorage::Shredded(lines, location) => Some(column_with(*lines, &location.scalars, row)?.value(row)),
        }
    }

    /// True when a record's value is known to be JSON's `null`.
    pub fn is_null(&self, row: usize) -> bool {
        self.json(row) == Some("null")
    }

    /// Loads all columns of shredded lines that its values may come from.
    pub fn load(&self) {
        let FieldStorage::Shredded(lines, location) = &self.storage else { return };
        for column in location.scalars.iter().chain(&location.json) {
            lines.values(column.number);
        }
        if location.unparsed.is_some() && self.batch.shredded().is_some() {
            for column in (0..lines.keys().len()).filter(|column| location.related >> column & 1 == 1) {
                lines.written(column);
            }
            lines.all_kept();
        }
    }

    /// Passes the source of a record that needs parsing to `read`. May load more columns.
    pub fn with_source<T>(&self, row: usize, read: impl FnOnce(BodySource<'_>) -> T) -> T {
        if let Some(json) = self.json(row) {
            return read(BodySource::Json(json));
        }
        let FieldStorage::Shredded(lines, location) = &self.storage else { return read(BodySource::Body) };
        if self.batch.shredded().is_none() || !lines.is_shredded(row) {
            return read(BodySource::Body);
        }
        let mut renderer = self.renderer.borrow_mut();
        let (renderer, line) = renderer.get_or_insert_with(|| (Renderer::new(*lines), Vec::new()));
        line.clear();
        // Unrelated values are left blank, so their columns are never loaded.
        renderer.put(row, line, |column| location.related >> column & 1 == 1);
        read(BodySource::Line(as_text(line)))
    }

    fn json(&self, row: usize) -> Option<&'a str> {
        match &self.storage {
            FieldStorage::Text => None,
            FieldStorage::Shredded(lines, location) => {
                let AttributeColumn::Str(texts) = column_with(*lines, &location.json, row)? else { return None };
                Some(texts.value(row))
            }
        }
    }
}

/// Reads the one of a field's columns that has a value for a record.
fn column_with<'a>(lines: ShreddedLines<'a>, columns: &[FieldColumn], row: usize) -> Option<AttributeColumn<'a>> {
    let covering = columns.iter().filter(|column| column.covers(row));
    covering.map(|column| lines.values(column.number)).find(|values| values.is_present(row))
}

fn as_text(line: &[u8]) -> &str {
    str::from_utf8(line).expect("a line is made of whole strings")
}

impl<'a> ShreddedLines<'a> {
    /// The columns that hold messages ([`message_in_body`]), each with the records whose message it has.
    pub fn message_columns(self) -> &'a [(usize, BooleanBuffer)] {
        self.shreds.messages.get_or_init(|| {
            let mut columns = Vec::new();
            // First, each skeleton names the column that would hold the message of its lines.
            let by_row = self.by_skeleton([None; 2], |format| {
                let column = self.message_column(format);
                columns.extend(column.filter(|column| !columns.contains(column)));
                column
            });
            // That choice assumes a plain sentence. An empty string, a template or a wrapped line can change the
            // message, so records with such a string are left to the ordinary parser.
            columns
                .into_iter()
                .filter_map(|column| {
                    let AttributeColumn::Str(strings) = self.values(column) else { return None };
                    let are_plain: Vec<bool> =
                        strings.texts().iter().map(|text| text.is_some_and(is_sentence)).collect();
                    let rows = BooleanBuffer::collect_bool(by_row.len(), |row| {
                        by_row[row] == Some(column) && strings.is_valid(row) && are_plain[strings.code(row)]
                    });
                    Some((column, rows))
                })
                .collect()
        })
    }

    /// The message of a record, if one of [`ShreddedLines::message_columns`] has it.
    pub fn message(self, row: usize) -> Option<&'a str> {
        let (column, _) = self.message_columns().iter().find(|(_, rows)| rows.value(row))?;
        let AttributeColumn::Str(strings) = self.values(*column) else { return None };
        Some(strings.value(row))
    }

    /// Loads the bodies of the records whose message is in no column. Returns whether one of them is empty.
    pub fn load_other_messages(self) -> bool {
        *self.shreds.has_empty_body.get_or_init(|| {
            let all = BooleanBuffer::new_set(self.batch.len());
            let others = self.message_columns().iter().fold(all, |others, (_, rows)| &others ^ rows);
            // `any` would stop at the first empty body, and leave the later ones unloaded.
            others.set_indices().filter(|row| self.line(*row).is_empty()).count() > 0
        })
    }

    /// The column whose string is the message of a skeleton's lines, provided that the string is a sentence.
    fn message_column(self, format: &str) -> Option<usize> {
        // The ordinary parser runs on a line whose values are marks, and the mark that it returns names the column. So
        // the rules for finding a message exist only once.
        let mark = self.mark(&message_in_body(ValueKind::Str, &self.marked_line(format, None)?)?)?;
        (self.keys()[mark.column].kind == BodyKind::Str).then_some(mark.column)
    }
}

/// True for a string that is taken as the message as it is: it is no template, and no line within a wrapper.
fn is_sentence(text: &str) -> bool {
    !text.is_empty()
        && !text.contains('{')
        && !text.ends_with(['\n', '\r'])
        && LineSyntax::new(text.as_bytes()) == LineSyntax::Plain
}
