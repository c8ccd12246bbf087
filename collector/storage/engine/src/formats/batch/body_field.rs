//! Finds where the records of a batch have a field of their bodies, or their message.
//!
//! Skeletons tell that for all of their lines at once.

use super::Batch;
use super::shredded::{Renderer, ShreddedLines, put_blank};
use crate::formats::attributes::{AttributeColumn, Strings};
use crate::formats::shred::{BodyKind, Skeleton, may_have_path};
use arrow_buffer::BooleanBuffer;
use memchr::{memchr, memmem};
use model::{LineSyntax, ValueKind, message_in_body};
use std::cell::{OnceCell, RefCell};

/// Where the values of `body.PATH` are.
#[derive(Debug)]
pub struct BodyField<'a> {
    batch: &'a Batch,
    path: &'a str,
    /// The columns of the path that have values, except the one of [`BodyKind::Json`].
    numbers: Vec<usize>,
    json: Option<Strings<'a>>,
    /// A bit for each column that is within the path's value, or may hold it.
    related: u128,
    others: OnceCell<BooleanBuffer>,
    renderer: RefCell<Option<(Renderer<'a>, Vec<u8>)>>,
}

/// Where one of [`BodyField::others`] has its value, if it has one.
#[derive(Debug, Clone, Copy)]
pub enum BodySource<'t> {
    /// In its body, which is stored as text.
    Body,
    /// In this JSON or logfmt line, which has the same value at the path as the body.
    Line(&'t str),
    /// The value is this JSON.
    Json(&'t str),
}

const _: () = assert!(crate::limits::BODY_COLUMNS_MAX <= u128::BITS as usize);

impl Batch {
    /// Locates a field of the bodies. Its typed columns and the skeletons are not read yet.
    pub fn body_field<'a>(&'a self, path: &'a str) -> BodyField<'a> {
        let mut numbers = Vec::new();
        let mut json = None;
        let mut related = 0;
        if let Some(lines) = self.shredded() {
            for (number, key) in lines.keys().iter().enumerate() {
                // A column below the path is part of an object at the path. A column above it may hold a list that the
                // path reaches into.
                related |= u128::from(is_within(&key.path, path) || is_within(path, &key.path)) << number;
                if *key.path != *path || !lines.has_values(number) {
                    continue;
                }
                // Values of the JSON column still need parsing, so their records count among the others.
                match (key.kind == BodyKind::Json).then(|| lines.values(number)) {
                    Some(AttributeColumn::Str(texts)) => json = Some(texts),
                    _ => numbers.push(number),
                }
            }
        }
        BodyField { batch: self, path, numbers, json, related, others: OnceCell::new(), renderer: RefCell::default() }
    }
}

/// Whether one dotted path lies below another.
fn is_within(inner: &str, outer: &str) -> bool {
    inner.strip_prefix(outer).is_some_and(|rest| rest.starts_with('.'))
}

impl<'a> BodyField<'a> {
    /// The batch.
    pub fn batch(&self) -> &'a Batch {
        self.batch
    }

    /// The numbers of its typed columns among those of [`Batch::shredded`].
    pub fn column_numbers(&self) -> &[usize] {
        &self.numbers
    }

    /// Reads its typed columns. A record has a value in one of them at most.
    pub fn columns(&self) -> impl Iterator<Item = AttributeColumn<'a>> {
        self.numbers.iter().filter_map(|number| Some(self.batch.shredded()?.values(*number)))
    }

    /// The records that may have a value outside these columns. Without skeletons, that is all of them.
    pub fn others(&self) -> &BooleanBuffer {
        self.others.get_or_init(|| match self.batch.shredded() {
            None => BooleanBuffer::new_set(self.batch.len()),
            Some(lines) => self.known_others(lines).unwrap_or_else(|| {
                let others = lines.find_others(self.path, &self.numbers, self.related);
                // This cache needs no limit: a batch belongs to one query, whose length bounds the number of paths.
                lines.shreds.others.lock().push((self.path.into(), others.clone()));
                others
            }),
        })
    }

    /// True when a column says that a record's value is JSON's `null`.
    pub fn is_null(&self, row: usize) -> bool {
        self.json.is_some_and(|json| json.is_valid(row) && json.value(row) == "null")
    }

    /// The bytes of skeletons that [`BodyField::others`] has yet to search. A query reports them to its guard first.
    pub fn work(&self) -> usize {
        let lines = self.batch.shredded().filter(|lines| !self.is_covered() && self.known_others(*lines).is_none());
        lines.map_or(0, |lines| lines.skeletons().texts().value_data().len())
    }

    /// Loads what [`BodyField::with_source`] and [`ShreddedLines::line`] need for the other records.
    pub fn load_others(&self, lines: ShreddedLines<'_>) {
        if !self.is_covered() {
            let related = (0..lines.keys().len()).filter(|column| self.related >> column & 1 == 1);
            for column in related {
                lines.written(column);
            }
            lines.skeletons();
            lines.all_kept();
        }
    }

    fn is_covered(&self) -> bool {
        self.batch.group().is_some_and(|group| group.is_covered_by(&self.numbers))
    }

    fn known_others(&self, lines: ShreddedLines<'_>) -> Option<BooleanBuffer> {
        lines.shreds.others.lock().iter().find(|(path, _)| **path == *self.path).map(|(_, others)| others.clone())
    }

    /// Passes the source of one of the other records to `read`. May load more columns.
    pub fn with_source<T>(&self, row: usize, read: impl FnOnce(BodySource<'_>) -> T) -> T {
        if let Some(json) = self.json.filter(|json| json.is_valid(row)) {
            return read(BodySource::Json(json.value(row)));
        }
        let Some(lines) = self.batch.shredded().filter(|lines| lines.is_shredded(row)) else {
            return read(BodySource::Body);
        };
        let mut renderer = self.renderer.borrow_mut();
        let (renderer, line) = renderer.get_or_insert_with(|| (Renderer::new(lines), Vec::new()));
        line.clear();
        // Unrelated values are left blank, so their columns are never loaded.
        renderer.put(row, line, |column| self.related >> column & 1 == 1);
        read(BodySource::Line(as_text(line)))
    }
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

    fn find_others(self, path: &str, columns: &[usize], related: u128) -> BooleanBuffer {
        let records = self.batch.len();
        // The columns' value counts can prove that every record with fields has the path in one of them. No skeleton is
        // read then.
        if self.batch.group().is_some_and(|group| group.is_covered_by(columns)) {
            return BooleanBuffer::new_unset(records);
        }
        // A line with the field has the path's first name in a key, unless escapes or doubled braces hide it.
        let first_name = memmem::Finder::new(path.split(['.', '{', '}']).next().unwrap_or_default());
        let mut skeleton = Skeleton::default();
        // A record without fields never has the path, and a line that is stored as text always may.
        let are_others = self.by_skeleton([false, true], |format| {
            if first_name.find(format.as_bytes()).is_none() && memchr(b'\\', format.as_bytes()).is_none() {
                return false;
            }
            self.read_skeleton(format, &mut skeleton);
            let mut used = skeleton.placeholders.iter().map(|placeholder| placeholder.column);
            // A column is filled only where the path is unambiguous, so these lines have no second value.
            if used.clone().any(|column| columns.contains(&column)) {
                return false;
            }
            // The path may reach into a value of a JSON column, which the skeleton does not show. Otherwise the keys in
            // the skeleton decide.
            used.any(|column| related >> column & 1 == 1 && self.keys()[column].kind == BodyKind::Json)
                || may_have_path(&self.blank_line(&skeleton), path)
        });
        BooleanBuffer::collect_bool(records, |row| are_others[row])
    }

    fn blank_line(self, skeleton: &Skeleton) -> String {
        let mut line = Vec::new();
        skeleton.fill(&mut line, |placeholder, out| put_blank(&self.keys()[placeholder.column], out));
        String::from_utf8(line).expect("a line is made of whole strings")
    }
}

/// True for a string that is taken as the message as it is: it is no template, and no line within a wrapper.
fn is_sentence(text: &str) -> bool {
    !text.is_empty()
        && !text.contains('{')
        && !text.ends_with(['\n', '\r'])
        && LineSyntax::new(text.as_bytes()) == LineSyntax::Plain
}
