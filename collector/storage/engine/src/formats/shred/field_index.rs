//! Lists where the lines of a batch of the head have each field, so that they are parsed only once.
//!
//! Such a batch is too small for skeletons: in a mixed fleet, nearly every line would have its own. So the lines stay
//! text, and the index has the offsets of their values.
//!
//! Start at [`FieldIndex::build`] and [`FieldIndex::field`].

use super::key::BodyKind;
use super::leaves::{Leaf, LinePaths, find_leaves, has_unlisted_fields, write_outline};
use super::write::Bodies;
use arrow_array::{Array, StringArray};
use basics::TextHash;
use model::Value;
use std::collections::HashMap;
use std::ops::Range;

/// A path with this ending lists the lines whose value there may be a list. No usable path has a control character.
const LIST_ENDING: &str = "\0";
/// The memory of a path without its text.
const PATH_BYTES: usize = 48;

/// A value that is borrowed from its line.
#[derive(Debug, Clone, Copy)]
pub enum Scalar<'a> {
    /// A string.
    Str(&'a str),
    /// `true` or `false`.
    Bool(bool),
    /// An integer.
    Int(i64),
    /// A number with a fraction.
    Double(f64),
}

/// The values of all paths in some lines.
#[derive(Debug)]
pub(crate) struct FieldIndex {
    lines: StringArray,
    /// The paths in order, each with its range of `entries`.
    paths: Vec<(Box<str>, Range<usize>)>,
    /// Those of one path ascend by row.
    entries: Vec<Entry>,
    /// The lines that may have any path.
    unlisted: Vec<Entry>,
    pub(crate) memory_bytes: usize,
}

/// The values of one path.
#[derive(Debug)]
pub(crate) struct IndexedField<'a> {
    lines: &'a StringArray,
    entries: &'a [Entry],
    /// The lines that may have the path although `entries` does not list them.
    possible: Vec<&'a [Entry]>,
}

/// A value of a line.
#[derive(Debug, Clone, Copy)]
struct Entry {
    row: u16,
    start: u16,
    end: u16,
    /// `None` if the line must be parsed for it. A string with escapes counts as JSON, with its quotes.
    kind: Option<BodyKind>,
}

/// Collects the entries of each path.
#[derive(Default)]
struct IndexBuilder {
    numbers: HashMap<String, usize, TextHash>,
    /// By the number of a path.
    entries: Vec<Vec<Entry>>,
    bytes: usize,
}

/// The numbers of the paths of one outline, each with its leaf if that is its only value.
type Plan = Vec<(usize, Option<usize>)>;

impl From<Scalar<'_>> for Value {
    fn from(scalar: Scalar<'_>) -> Value {
        match scalar {
            Scalar::Str(text) => Value::Str(text.into()),
            Scalar::Bool(flag) => Value::Bool(flag),
            Scalar::Int(number) => Value::Int(number),
            Scalar::Double(number) => Value::Double(number),
        }
    }
}

impl FieldIndex {
    /// Parses all lines. Returns `None` if the index would take more than `bytes_max`.
    pub(crate) fn build(bodies: Bodies<'_>, bytes_max: usize) -> Option<FieldIndex> {
        let mut builder = IndexBuilder::default();
        let mut plans: HashMap<Vec<u8>, Plan, TextHash> = HashMap::default();
        let mut unlisted = Vec::new();
        let mut leaves = Vec::new();
        let mut outline = Vec::new();
        for row in 0..u16::try_from(bodies.texts.len()).ok()? {
            let (kind, line) = bodies.get(row.into());
            if line.len() > u16::MAX.into() {
                unlisted.push(Entry::unparsed(row));
                continue;
            }
            if find_leaves(kind, line, &mut leaves).is_none() {
                continue;
            }
            if has_unlisted_fields(line, &leaves) {
                unlisted.push(Entry::unparsed(row));
                continue;
            }
            write_outline(line, &leaves, &mut outline);
            let plan = match plans.get(&outline) {
                Some(plan) => plan,
                None => plans.entry(outline.clone()).or_insert(builder.plan(line, &leaves)),
            };
            for (number, leaf) in plan {
                let entry = leaf.and_then(|leaf| Entry::from_leaf(row, line, &leaves[leaf]));
                builder.entries[*number].push(entry.unwrap_or(Entry::unparsed(row)));
            }
            builder.bytes += plan.len() * size_of::<Entry>();
            if builder.bytes > bytes_max {
                return None;
            }
        }
        Some(builder.finish(bodies.texts.clone(), unlisted))
    }

    /// Looks up a [usable](super::is_usable_path) path.
    pub(crate) fn field(&self, path: &str) -> IndexedField<'_> {
        let lists = path.match_indices('.').map(|(dot, _)| self.entries_of(&[&path[..dot], LIST_ENDING].concat()));
        let possible = lists.chain([self.unlisted.as_slice()]).filter(|entries| !entries.is_empty()).collect();
        IndexedField { lines: &self.lines, entries: self.entries_of(path), possible }
    }

    fn entries_of(&self, path: &str) -> &[Entry] {
        let found = self.paths.binary_search_by_key(&path, |(known, _)| known);
        found.map_or(&[], |index| &self.entries[self.paths[index].1.clone()])
    }
}

impl IndexBuilder {
    fn plan(&mut self, line: &str, leaves: &[Leaf]) -> Plan {
        let paths = LinePaths::new(line, leaves);
        let mut plan: Plan = paths.objects.into_iter().map(|object| (self.number(object), None)).collect();
        for (leaf, path) in paths.leaves.into_iter().enumerate() {
            let Some(path) = path else { continue };
            if leaves[leaf].kind == Some(BodyKind::Json) {
                plan.push((self.number([&path.text, LIST_ENDING].concat()), None));
            }
            plan.push((self.number(path.text), path.is_unique.then_some(leaf)));
        }
        plan
    }

    fn number(&mut self, path: String) -> usize {
        *self.numbers.entry(path).or_insert_with_key(|path| {
            self.bytes += PATH_BYTES + path.len();
            self.entries.push(Vec::new());
            self.entries.len() - 1
        })
    }

    fn finish(self, lines: StringArray, unlisted: Vec<Entry>) -> FieldIndex {
        let mut entries = Vec::with_capacity(self.entries.iter().map(Vec::len).sum());
        let mut paths = Vec::with_capacity(self.numbers.len());
        for (path, number) in self.numbers {
            let start = entries.len();
            entries.extend(&self.entries[number]);
            paths.push((path.into_boxed_str(), start..entries.len()));
        }
        paths.sort_unstable_by(|(left, _), (right, _)| left.cmp(right));
        let memory_bytes = self.bytes + unlisted.capacity() * size_of::<Entry>();
        FieldIndex { lines, paths, entries, unlisted, memory_bytes }
    }
}

impl<'a> IndexedField<'a> {
    /// The scalars among the values of these rows, by ascending row.
    #[inline]
    pub(crate) fn scalars(&self, rows: Range<usize>) -> impl Iterator<Item = (usize, Scalar<'a>)> {
        let entries = within(self.entries, rows);
        self.prefetch(entries);
        entries.iter().filter_map(|entry| Some((entry.row.into(), self.scalar(*entry)?)))
    }

    /// Those of these rows that may have another value, in no order.
    pub(crate) fn others(&self, rows: Range<usize>) -> impl Iterator<Item = usize> {
        let lists = self.possible.iter().copied().chain([self.entries]);
        let entries = lists.flat_map(move |entries| within(entries, rows.clone()));
        entries.filter(|entry| matches!(entry.kind, None | Some(BodyKind::Json))).map(|entry| entry.row.into())
    }

    /// The value of a row, if it is listed as JSON.
    pub(crate) fn json(&self, row: usize) -> Option<&'a str> {
        let entry = within(self.entries, row..row + 1).first()?;
        (entry.kind == Some(BodyKind::Json)).then(|| self.text(*entry))
    }

    /// Each value is in another cache line. This loop is short, so its cache misses overlap.
    fn prefetch(&self, entries: &[Entry]) {
        let bytes = self.lines.value_data();
        let offsets = self.lines.value_offsets();
        let mut seen = 0_u8;
        for entry in entries {
            let line_start = offsets[usize::from(entry.row)].cast_unsigned() as usize;
            seen ^= bytes.get(line_start + usize::from(entry.start)).unwrap_or(&0);
        }
        std::hint::black_box(seen);
    }

    #[inline]
    fn scalar(&self, entry: Entry) -> Option<Scalar<'a>> {
        let text = self.text(entry);
        match entry.kind? {
            BodyKind::Str => Some(Scalar::Str(text)),
            BodyKind::Bool => Some(Scalar::Bool(text == "true")),
            BodyKind::Int => text.parse().ok().map(Scalar::Int),
            BodyKind::Double => text.parse().ok().map(Scalar::Double),
            BodyKind::Json => None,
        }
    }

    #[inline]
    fn text(&self, entry: Entry) -> &'a str {
        &self.lines.value(entry.row.into())[entry.start.into()..entry.end.into()]
    }
}

impl Entry {
    fn unparsed(row: u16) -> Entry {
        Entry { row, start: 0, end: 0, kind: None }
    }

    fn from_leaf(row: u16, line: &str, leaf: &Leaf) -> Option<Entry> {
        let start = u16::try_from(leaf.bytes.start).ok()?;
        let end = u16::try_from(leaf.bytes.end).ok()?;
        if leaf.kind == Some(BodyKind::Str) && line[leaf.bytes.clone()].contains('\\') {
            return Some(Entry { row, start: start - 1, end: end + 1, kind: Some(BodyKind::Json) });
        }
        Some(Entry { row, start, end, kind: leaf.kind })
    }
}

fn within(entries: &[Entry], rows: Range<usize>) -> &[Entry] {
    let start = entries.partition_point(|entry| usize::from(entry.row) < rows.start);
    let end = entries.partition_point(|entry| usize::from(entry.row) < rows.end);
    &entries[start..end]
}
