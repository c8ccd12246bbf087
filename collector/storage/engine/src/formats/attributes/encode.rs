//! Encodes attributes as columns in two passes: one counts keys and chooses the columns, the other fills them.

use super::typed::{Cell, typed_column};
use super::{AttributeEntries, AttributeEntry, IN_REST, TypedKey, rest_entry, rest_fields};
use crate::limits::{ATTRIBUTE_COLUMNS_MAX, RECORDS_PER_VALUE_MAX};
use arrow_array::builder::{StringBuilder, UInt8Builder, UInt64Builder};
use arrow_array::{ArrayRef, BinaryArray, ListArray, StructArray};
use arrow_buffer::OffsetBuffer;
use model::ValueKind;
use std::cmp::Reverse;
use std::sync::Arc;

/// The resulting columns.
pub(crate) struct EncodedColumns {
    pub(crate) order: ArrayRef,
    pub(crate) rest: ArrayRef,
    pub(crate) typed: Vec<(TypedKey, ArrayRef)>,
    /// Bytes that the typed columns of strings would take without dictionaries.
    pub(crate) typed_text_bytes: u64,
}

/// Puts the attributes into columns, which are chosen by frequency.
pub(crate) fn encode(entries: &AttributeEntries<'_>) -> EncodedColumns {
    fill(entries, &plan(entries))
}

/// True for the types that may get a column of their own.
pub(crate) fn is_scalar(kind: ValueKind) -> bool {
    scalar(kind).is_some()
}

fn fill(entries: &AttributeEntries<'_>, plan: &Plan) -> EncodedColumns {
    let records = entries.ends.len();
    let mut columns: Vec<Vec<Cell<'_>>> =
        plan.columns.iter().map(|planned| Vec::with_capacity(planned.count)).collect();
    let mut rest = RestBuilder::new(records, plan.rest);
    let mut order = Vec::with_capacity(entries.entries.len());
    let mut firsts = FirstOccurrences::new(entries.keys.len());
    for (row, record) in entries.records().enumerate() {
        for entry in record {
            let number = if firsts.is_first(row, entry.key) { plan.number(entry) } else { IN_REST };
            order.push(number);
            match columns.get_mut(usize::from(number)) {
                Some(column) => column.push((row, entry)),
                None => rest.push(entries.keys[entry.key as usize], entry),
            }
        }
        rest.end_record();
    }
    let order = BinaryArray::new(OffsetBuffer::from_lengths(entries.records().map(<[_]>::len)), order.into(), None);
    let typed = plan.columns.iter().zip(columns).map(|(planned, cells)| {
        let key = entries.keys[planned.key as usize].into();
        (TypedKey { key, kind: planned.kind }, typed_column(planned.kind, records, &cells))
    });
    let strings = plan.columns.iter().filter(|planned| planned.kind == ValueKind::Str);
    let typed_text_bytes = strings.map(|planned| (planned.text_bytes + (records + 1) * size_of::<i32>()) as u64).sum();
    EncodedColumns { typed: typed.collect(), typed_text_bytes, order: Arc::new(order), rest: rest.finish() }
}

struct PlannedColumn {
    key: u32,
    kind: ValueKind,
    count: usize,
    text_bytes: usize,
}

struct Plan {
    columns: Vec<PlannedColumn>,
    /// For each key and scalar type the number of its column.
    numbers: Vec<[u8; SCALARS]>,
    rest: RestSize,
}

/// What a list column will hold.
#[derive(Clone, Copy, Default)]
pub(crate) struct RestSize {
    count: usize,
    text_bytes: usize,
    key_bytes: usize,
}

impl Plan {
    fn number(&self, entry: &AttributeEntry<'_>) -> u8 {
        scalar(entry.kind).map_or(IN_REST, |scalar| self.numbers[entry.key as usize][scalar])
    }
}

pub(crate) const SCALARS: usize = 4;

/// A dense number for the types that may get a column.
pub(crate) fn scalar(kind: ValueKind) -> Option<usize> {
    match kind {
        ValueKind::Str => Some(0),
        ValueKind::Bool => Some(1),
        ValueKind::Int => Some(2),
        ValueKind::Double => Some(3),
        ValueKind::Empty | ValueKind::Bytes | ValueKind::Array | ValueKind::Map => None,
    }
}

const SCALAR_KINDS: [ValueKind; SCALARS] = [ValueKind::Str, ValueKind::Bool, ValueKind::Int, ValueKind::Double];

/// Counts values, and gives columns to the most frequent pairs of key and type.
fn plan(entries: &AttributeEntries<'_>) -> Plan {
    let mut counts = vec![[(0usize, 0usize); SCALARS]; entries.keys.len()];
    let mut plan =
        Plan { columns: Vec::new(), numbers: vec![[IN_REST; SCALARS]; entries.keys.len()], rest: RestSize::default() };
    let mut firsts = FirstOccurrences::new(entries.keys.len());
    for (row, record) in entries.records().enumerate() {
        for entry in record {
            let is_first = firsts.is_first(row, entry.key);
            match scalar(entry.kind) {
                Some(scalar) if is_first => {
                    let (count, bytes) = &mut counts[entry.key as usize][scalar];
                    *count += 1;
                    *bytes += entry.text.len();
                }
                _ => plan.add_to_rest(entries.keys[entry.key as usize], 1, entry.text.len()),
            }
        }
    }
    let count_min = entries.ends.len().div_ceil(RECORDS_PER_VALUE_MAX);
    for (key, kinds) in (0u32..).zip(&counts) {
        for (kind, (count, text_bytes)) in SCALAR_KINDS.into_iter().zip(*kinds) {
            if count >= count_min && count > 0 {
                plan.columns.push(PlannedColumn { key, kind, count, text_bytes });
            } else {
                plan.add_to_rest(entries.keys[key as usize], count, text_bytes);
            }
        }
    }
    if plan.columns.len() > ATTRIBUTE_COLUMNS_MAX {
        plan.columns.sort_by_key(|planned| (Reverse(planned.count), planned.key, planned.kind));
        for surplus in plan.columns.split_off(ATTRIBUTE_COLUMNS_MAX) {
            plan.add_to_rest(entries.keys[surplus.key as usize], surplus.count, surplus.text_bytes);
        }
    }
    for (number, planned) in (0u8..).zip(&plan.columns) {
        let scalar = scalar(planned.kind).expect("only scalars are counted");
        plan.numbers[planned.key as usize][scalar] = number;
    }
    plan
}

impl Plan {
    fn add_to_rest(&mut self, key: &str, count: usize, text_bytes: usize) {
        self.rest.count += count;
        self.rest.text_bytes += text_bytes;
        self.rest.key_bytes += key.len() * count;
    }
}

/// Tells the first attribute of a record with some key from later ones.
pub(crate) struct FirstOccurrences {
    /// For each key the last record that had it, plus one.
    last: Vec<usize>,
}

impl FirstOccurrences {
    pub(crate) fn new(keys: usize) -> FirstOccurrences {
        FirstOccurrences { last: vec![0; keys] }
    }

    #[inline]
    pub(crate) fn is_first(&mut self, row: usize, key: u32) -> bool {
        let last = &mut self.last[key as usize];
        let is_first = *last != row + 1;
        *last = row + 1;
        is_first
    }
}

/// Builds the list column.
pub(crate) struct RestBuilder {
    keys: StringBuilder,
    kinds: UInt8Builder,
    bits: UInt64Builder,
    texts: StringBuilder,
    lengths: Vec<usize>,
    length: usize,
}

impl RestBuilder {
    pub(crate) fn new(records: usize, size: RestSize) -> RestBuilder {
        RestBuilder {
            keys: StringBuilder::with_capacity(size.count, size.key_bytes),
            kinds: UInt8Builder::with_capacity(size.count),
            bits: UInt64Builder::with_capacity(size.count),
            texts: StringBuilder::with_capacity(size.count, size.text_bytes),
            lengths: Vec::with_capacity(records),
            length: 0,
        }
    }

    pub(crate) fn push(&mut self, key: &str, entry: &AttributeEntry<'_>) {
        self.keys.append_value(key);
        self.kinds.append_value(entry.kind as u8);
        self.bits.append_value(entry.bits);
        self.texts.append_value(entry.text);
        self.length += 1;
    }

    #[inline]
    pub(crate) fn end_record(&mut self) {
        self.lengths.push(std::mem::take(&mut self.length));
    }

    pub(crate) fn finish(mut self) -> ArrayRef {
        let columns: Vec<ArrayRef> = vec![
            Arc::new(self.keys.finish()),
            Arc::new(self.kinds.finish()),
            Arc::new(self.bits.finish()),
            Arc::new(self.texts.finish()),
        ];
        let entries = StructArray::new(rest_fields(), columns, None);
        Arc::new(ListArray::new(
            Arc::new(rest_entry()),
            OffsetBuffer::from_lengths(self.lengths),
            Arc::new(entries),
            None,
        ))
    }
}
