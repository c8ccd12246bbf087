//! Shreds the lines of one row group, or of a batch of the head.
//!
//! A line without any of its values is its *outline*. Few outlines serve millions of lines, so paths are worked out and
//! looked up once for each outline.

use super::directory::{DirectoryWriter, LineField};
use super::key::{BodyKey, BodyKind, KINDS, Spelling};
use super::leaves::{Leaf, LinePaths, find_leaves, has_unlisted_fields, write_outline};
use super::references::ReferencedColumns;
use super::skeleton::{Placeholder, Skeleton};
use crate::formats::attributes::entry_index;
use crate::formats::name_set::NameSet;
use crate::limits::{HEAD_OUTLINE_BYTES_MAX, LISTED_NAMES_MAX, OUTLINE_BYTES_MAX, SKELETON_DICTIONARY_BYTES_MAX};
use arrow_array::builder::{ArrayBuilder, BooleanBuilder, Float64Builder, Int32Builder, Int64Builder, StringBuilder};
use arrow_array::{Array, ArrayRef, DictionaryArray, Int32Array, StringArray};
use arrow_buffer::bit_util::set_bit;
use arrow_buffer::{BooleanBuffer, MutableBuffer, NullBuffer};
use basics::TextHash;
use model::ValueKind;
use std::collections::HashMap;
use std::fmt::Write;
use std::sync::Arc;

/// The bodies of some records.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Bodies<'a> {
    pub(crate) texts: &'a StringArray,
    /// The bytes of their [`ValueKind`].
    pub(crate) kinds: &'a [u8],
}

/// The columns of shredded bodies.
pub(crate) struct ShreddedColumns {
    /// The bodies that stay text; empty for the others.
    pub(crate) kept: ArrayRef,
    pub(crate) skeletons: ArrayRef,
    /// For each key its values, and the records that have one.
    pub(crate) columns: Vec<(ArrayRef, NullBuffer)>,
    /// The [`Spelling`] of each key's column.
    pub(crate) spellings: Vec<u8>,
    /// The paths that have a value outside of their named columns.
    pub(crate) other_paths: NameSet,
    /// The encoded [`super::FieldDirectory`] of a row group, if it has one.
    pub(crate) directory: Option<Vec<u8>>,
}

impl<'a> Bodies<'a> {
    pub(super) fn get(&self, row: usize) -> (ValueKind, &'a str) {
        (ValueKind::from_byte(self.kinds[row]).unwrap_or(ValueKind::Empty), self.texts.value(row))
    }
}

/// Moves the values of these keys into the columns of a row group.
pub(crate) fn shred(bodies: Bodies<'_>, keys: &[BodyKey], referenced: ReferencedColumns<'_>) -> ShreddedColumns {
    Shredder::new(keys.into(), Target::RowGroup).shred(bodies, Some(referenced))
}

/// Shreds lines into the columns of some keys. It remembers recent outlines from one call to the next.
#[derive(Debug)]
pub(crate) struct Shredder {
    keys: Arc<[BodyKey]>,
    outlines: Outlines,
}

/// Where shredded lines go.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Target {
    RowGroup,
    Head,
}

impl Shredder {
    pub(crate) fn for_head(keys: Arc<[BodyKey]>) -> Shredder {
        Shredder::new(keys, Target::Head)
    }

    fn new(keys: Arc<[BodyKey]>, target: Target) -> Shredder {
        Shredder { outlines: Outlines::new(&keys, target), keys }
    }

    pub(crate) fn keys(&self) -> &Arc<[BodyKey]> {
        &self.keys
    }

    /// The memory that it holds between calls.
    pub(crate) fn memory_bytes(&self) -> u64 {
        (self.outlines.known_bytes + self.outlines.outline.capacity() + self.outlines.skeleton.text.capacity()) as u64
    }

    /// Moves the values into columns. Without `referenced`, no string gets a reference.
    pub(crate) fn shred(&mut self, bodies: Bodies<'_>, referenced: Option<ReferencedColumns<'_>>) -> ShreddedColumns {
        self.outlines.begin();
        shred_lines(bodies, &self.keys, &mut self.outlines, referenced)
    }
}

fn shred_lines(
    bodies: Bodies<'_>,
    keys: &[BodyKey],
    outlines: &mut Outlines,
    mut referenced: Option<ReferencedColumns<'_>>,
) -> ShreddedColumns {
    let records = bodies.texts.len();
    let mut builders: Vec<Builder> = keys.iter().map(|key| Builder::new(key.kind)).collect();
    let mut kept = StringBuilder::with_capacity(records, 0);
    let mut codes = Int32Builder::with_capacity(records);
    let mut present: Vec<_> = keys.iter().map(|_| MutableBuffer::new_null(records)).collect();
    let mut leaves = Vec::new();
    for row in 0..records {
        let (kind, line) = bodies.get(row);
        // A null skeleton tells queries that the body has no fields, so they never parse it.
        if find_leaves(kind, line, &mut leaves).is_none() {
            kept.append_value(line);
            codes.append_null();
            continue;
        }
        let (code, columns) = outlines.plan(row, line, &leaves);
        for (leaf, column) in leaves.iter().zip(columns) {
            if let Some(column) = column {
                builders[usize::from(*column)].push(row, &line[leaf.bytes.clone()], leaf.bits, referenced.as_mut());
                set_bit(&mut present[usize::from(*column)], row);
            }
        }
        // A line with no value in any column stays text. Its skeleton is empty rather than null, because queries must
        // still parse it for fields.
        kept.append_value(if code == KEPT { line } else { "" });
        codes.append_value(code);
    }
    let codes = codes.finish();
    let mut formats = outlines.formats.finish();
    let mut kept = kept.finish();
    formats.shrink_to_fit();
    kept.shrink_to_fit();
    // Large sets of skeletons are stored as plain strings. Reading one record unpacks a whole dictionary, but only one
    // page of plain strings.
    let skeletons = if formats.value_data().len() <= SKELETON_DICTIONARY_BYTES_MAX {
        Arc::new(DictionaryArray::new(codes, Arc::new(formats)))
    } else {
        plain_skeletons(&formats, &codes)
    };
    let (values, spellings): (Vec<_>, _) = builders.into_iter().map(Builder::finish).unzip();
    let present = present.into_iter().map(|bits| NullBuffer::new(BooleanBuffer::new(bits.into(), 0, records)));
    // Where any name may occur, some lines may have fields that are not among their leaves.
    let directory = if outlines.other_paths.is_any() { None } else { outlines.directory.encode(keys, records) };
    ShreddedColumns {
        directory,
        kept: Arc::new(kept),
        skeletons,
        columns: values.into_iter().zip(present).collect(),
        spellings,
        other_paths: std::mem::replace(&mut outlines.other_paths, NameSet::EMPTY),
    }
}

/// The code of the empty skeleton, for lines that have no value in a column.
const KEPT: i32 = 0;
/// A string with this many digits is taken for an id. A mistake only costs compression.
const ID_DIGITS_MIN: usize = 2;
/// A plan holds about this much for each leaf: its column, and the hash and the number of its path.
const LEAF_BYTES: usize = 12;

/// The recent outlines, and the skeletons of the current call.
#[derive(Debug)]
struct Outlines {
    target: Target,
    /// Counts the calls.
    call: u64,
    /// The named columns of each path, by type.
    columns: HashMap<Box<str>, [Option<u8>; KINDS.len()], TextHash>,
    /// By type.
    shared: [SharedColumns; KINDS.len()],
    other_paths: NameSet,
    /// Stays empty in the head.
    directory: DirectoryWriter,
    /// Indexes into `plans`.
    known: HashMap<Vec<u8>, usize, TextHash>,
    known_bytes: usize,
    plans: Vec<Plan>,
    outline: Vec<u8>,
    skeleton: Skeleton,
    /// By code. Packing a column merges equal ones.
    formats: StringBuilder,
}

/// The shared columns of one type.
#[derive(Debug, Default)]
struct SharedColumns {
    columns: Vec<u8>,
    /// Numbers the paths in order of appearance.
    paths: HashMap<String, usize, TextHash>,
}

impl SharedColumns {
    /// The first column whose bit in `taken` is not set. So a batch of the head fills few columns.
    fn first_free(&self, taken: u128) -> Option<u8> {
        self.columns.iter().copied().find(|column| taken >> column & 1 == 0)
    }

    /// Chooses a column whose bit in `taken` is not set, for a path that has this value in its first line.
    fn choose(&mut self, path: &str, kind: BodyKind, value: &str, taken: u128) -> Option<u8> {
        match kind {
            // Ids need no dictionary, and would widen the codes of words. So they fill the columns from the last one.
            BodyKind::Str if value.bytes().filter(u8::is_ascii_digit).count() >= ID_DIGITS_MIN => {
                self.columns.iter().copied().rfind(|column| taken >> column & 1 == 0)
            }
            BodyKind::Str => self.take_turn(path, self.columns.len().div_ceil(2), taken),
            // These gain more from one dictionary or one page than from being apart.
            BodyKind::Bool | BodyKind::Double => self.first_free(taken),
            BodyKind::Int | BodyKind::Json => self.take_turn(path, self.columns.len(), taken),
        }
    }

    /// Chooses a column whose bit in `taken` is not set.
    ///
    /// Paths take turns, and each keeps its column where it can. So a column mixes few paths, which compresses better.
    /// The turns go through the first `spread` columns.
    fn take_turn(&mut self, path: &str, spread: usize, taken: u128) -> Option<u8> {
        if self.paths.len() >= LISTED_NAMES_MAX {
            self.paths.clear();
        }
        let next = self.paths.len();
        let number = *self.paths.entry(path.to_owned()).or_insert(next);
        let (before, after) = self.columns.split_at(number.checked_rem(spread.min(self.columns.len()))?);
        after.iter().chain(before).copied().find(|column| taken >> column & 1 == 0)
    }
}

/// What is done with the lines of one outline.
#[derive(Debug)]
struct Plan {
    /// By leaf.
    columns: Vec<Option<u8>>,
    /// The paths that get no named column.
    other_paths: NameSet,
    /// The same paths, for the directory.
    fields: Vec<LineField>,
    /// The last call that had such a line.
    call: u64,
    /// The code of their skeleton in that call, if they all have the same.
    code: Option<i32>,
}

impl Outlines {
    fn new(keys: &[BodyKey], target: Target) -> Outlines {
        let mut columns: HashMap<Box<str>, [Option<u8>; KINDS.len()], TextHash> = HashMap::default();
        let mut shared: [SharedColumns; KINDS.len()] = Default::default();
        for (key, number) in keys.iter().zip(0..) {
            if let Some(path) = key.path() {
                columns.entry(path.into()).or_default()[key.kind as usize] = Some(number);
            } else {
                shared[key.kind as usize].columns.push(number);
            }
        }
        Outlines {
            target,
            call: 0,
            columns,
            shared,
            other_paths: NameSet::EMPTY,
            directory: DirectoryWriter::default(),
            known: HashMap::default(),
            known_bytes: 0,
            plans: Vec::new(),
            outline: Vec::new(),
            skeleton: Skeleton::default(),
            formats: StringBuilder::new(),
        }
    }

    /// Begins a call, whose first skeleton is that of [`KEPT`].
    fn begin(&mut self) {
        self.call += 1;
        self.formats.append_value("");
    }

    /// The code of a line's skeleton, and the column of each leaf.
    fn plan(&mut self, row: usize, line: &str, leaves: &[Leaf]) -> (i32, &[Option<u8>]) {
        write_outline(line, leaves, &mut self.outline);
        let index = self.known.get(&self.outline).copied().unwrap_or_else(|| self.add_plan(line, leaves));
        let plan = &mut self.plans[index];
        self.directory.add_line(row, &plan.fields);
        if plan.call != self.call {
            plan.call = self.call;
            plan.code = plan.columns.iter().all(Option::is_none).then_some(KEPT);
            self.other_paths.add_all(&plan.other_paths);
        }
        if let Some(code) = plan.code {
            return (code, &plan.columns);
        }
        // Only values with a column become placeholders. The others stay in the skeleton as text.
        let skeleton = &mut self.skeleton;
        let mut start = 0;
        skeleton.clear();
        for (leaf, column) in leaves.iter().zip(&plan.columns).filter_map(|(leaf, column)| Some((leaf, (*column)?))) {
            skeleton.text.push_str(&line[std::mem::replace(&mut start, leaf.bytes.end)..leaf.bytes.start]);
            let offset = skeleton.text.len();
            let column = column.into();
            skeleton.placeholders.push(Placeholder { offset, column, decimals: leaf.decimals });
        }
        skeleton.text.push_str(&line[start..]);
        let code = i32::try_from(self.formats.len()).expect("a row group has fewer than 2^31 records");
        self.formats.append_value(skeleton.format());
        // The next line of this outline can reuse the skeleton only if no value stayed in it.
        plan.code = (skeleton.placeholders.len() == leaves.len()).then_some(code);
        (code, &plan.columns)
    }

    /// Adds the plan for the current outline, and returns its index.
    fn add_plan(&mut self, line: &str, leaves: &[Leaf]) -> usize {
        // Keys that contain ids give each line a new outline, so the cache is bounded. Codes that were already assigned
        // stay valid, because the skeletons are kept.
        let bytes_max = if self.target == Target::Head { HEAD_OUTLINE_BYTES_MAX } else { OUTLINE_BYTES_MAX };
        if self.known_bytes > bytes_max {
            (self.known, self.plans, self.known_bytes) = Default::default();
        }
        let plan = self.new_plan(line, leaves);
        self.known_bytes += self.outline.len() + 2 * size_of::<Plan>() + LEAF_BYTES * leaves.len();
        self.known.insert(self.outline.clone(), self.plans.len());
        self.plans.push(plan);
        self.plans.len() - 1
    }

    /// Chooses the column of each leaf, and lists the paths that get no named one.
    fn new_plan(&mut self, line: &str, leaves: &[Leaf]) -> Plan {
        let mut other_paths = if has_unlisted_fields(line, leaves) { NameSet::ANY } else { NameSet::EMPTY };
        let paths = LinePaths::new(line, leaves);
        let mut fields = Vec::new();
        for object in &paths.objects {
            other_paths.add(object);
            fields.extend(self.listed_field(object, None));
        }
        let mut columns = vec![None; leaves.len()];
        let mut taken = 0;
        for ((path, leaf), column) in paths.leaves.into_iter().zip(leaves).zip(&mut columns) {
            let Some(path) = path else { continue };
            if leaf.kind == Some(BodyKind::Json) {
                other_paths.add_container(&path.text);
            }
            let kind = if path.is_unique { leaf.kind } else { None };
            *column = kind.and_then(|kind| self.columns.get(&*path.text)?[kind as usize]);
            if column.is_none() {
                other_paths.add(&path.text);
                *column = kind.and_then(|kind| match self.target {
                    Target::RowGroup => {
                        self.shared[kind as usize].choose(&path.text, kind, &line[leaf.bytes.clone()], taken)
                    }
                    Target::Head => self.shared[kind as usize].first_free(taken),
                });
                taken |= column.map_or(0, |column| 1 << column);
                fields.extend(self.listed_field(&path.text, *column));
            }
        }
        Plan { columns, other_paths, fields, call: 0, code: None }
    }

    fn listed_field(&mut self, path: &str, column: Option<u8>) -> Option<LineField> {
        match self.target {
            Target::RowGroup => self.directory.field(path, column),
            Target::Head => None,
        }
    }
}

/// Returns the format of each record, or a null where it has no code.
fn plain_skeletons(formats: &StringArray, codes: &Int32Array) -> ArrayRef {
    let skeletons = codes.iter().map(|code| code.map(|code| formats.value(entry_index(code))));
    let bytes: usize = skeletons.clone().flatten().map(str::len).sum();
    let mut column = StringBuilder::with_capacity(codes.len(), bytes);
    column.extend(skeletons);
    Arc::new(column.finish())
}

/// Collects the values of one key.
enum Builder {
    Str(StringBuilder, Spelling),
    Json(StringBuilder),
    Bool(BooleanBuilder),
    Int(Int64Builder),
    Double(Float64Builder),
}

/// This combining mark composes with the equals sign of a logfmt pair. The words of a line can therefore differ from
/// those of a value that begins with it.
const LONG_SOLIDUS: char = '\u{338}';

impl Builder {
    fn new(kind: BodyKind) -> Builder {
        match kind {
            BodyKind::Str => Builder::Str(StringBuilder::with_capacity(0, 0), Spelling::Literal),
            BodyKind::Json => Builder::Json(StringBuilder::with_capacity(0, 0)),
            BodyKind::Bool => Builder::Bool(BooleanBuilder::with_capacity(0)),
            BodyKind::Int => Builder::Int(Int64Builder::with_capacity(0)),
            BodyKind::Double => Builder::Double(Float64Builder::with_capacity(0)),
        }
    }

    #[inline]
    fn push(&mut self, row: usize, mut text: &str, bits: u64, referenced: Option<&mut ReferencedColumns<'_>>) {
        match self {
            Builder::Str(builder, spelling) => {
                if let Some((reference, rest)) = referenced.and_then(|referenced| referenced.shorten(row, text)) {
                    builder.write_str(reference).expect("writing to memory does not fail");
                    text = rest;
                    *spelling = Spelling::Referring.max(*spelling);
                }
                // Escapes can make a value's words differ from the line's, so queries must not rule out this column by
                // the text index. The test comes after the reference is split off, whose backslash is no escape.
                if text.as_bytes().contains(&b'\\') || text.starts_with(LONG_SOLIDUS) {
                    *spelling = Spelling::Escaped;
                }
                builder.append_value(text);
            }
            Builder::Json(builder) => builder.append_value(text),
            Builder::Bool(builder) => builder.append_value(bits != 0),
            Builder::Int(builder) => builder.append_value(bits.cast_signed()),
            Builder::Double(builder) => builder.append_value(f64::from_bits(bits)),
        }
    }

    /// The values, and the number of their spelling.
    fn finish(mut self) -> (ArrayRef, u8) {
        let (builder, spelling): (&mut dyn ArrayBuilder, _) = match &mut self {
            Builder::Str(builder, spelling) => (builder, *spelling),
            Builder::Json(builder) => (builder, Spelling::Escaped),
            Builder::Bool(builder) => (builder, Spelling::Literal),
            Builder::Int(builder) => (builder, Spelling::Literal),
            Builder::Double(builder) => (builder, Spelling::Literal),
        };
        let mut column = builder.finish();
        column.shrink_to_fit();
        (column, spelling as u8)
    }
}
