//! Copies row groups from one part into another without repacking them.
//!
//! Parts of one day mostly follow each other in time, so most row groups of a merge overlap no record of another input.
//! Their column chunks are copied. Only the columns that hold numbers local to a part are rewritten: streams, shapes,
//! skeletons, and which column holds an attribute.
//!
//! Start at [`spliced`].

use crate::formats::attributes::Strings;
use crate::formats::batch::{Batch, positions_in, renumbered, typed_field};
use crate::formats::layout::{COMMON_COLUMNS, Layout};
use crate::formats::name_set::NameSet;
use crate::formats::part::column_characters::ColumnCharacters;
use crate::formats::part::error::PartError;
use crate::formats::part::group::StoredGroup;
use crate::formats::part::group_facts::GroupFacts;
use crate::formats::part::index_file::Section;
use crate::formats::part::inventory::Inventory;
use crate::formats::part::records_file::{Column, PackedChunk};
use crate::formats::part::rollup::CountedColumns;
use crate::formats::part::stream_numbers::StreamNumbers;
use crate::formats::part::writer::PartWriter;
use crate::formats::shred::{BodyKey, Skeleton, Spelling};
use arrow_array::{ArrayRef, DictionaryArray, StringArray, UInt32Array, new_null_array};
use arrow_buffer::NullBuffer;
use std::sync::Arc;

/// A row group, ready to be written.
pub(crate) struct SplicedGroup {
    /// One for each field of the file's schema.
    pub(crate) columns: Vec<Column>,
    pub(crate) facts: GroupFacts,
    /// The sections of the index with its words, as stored.
    pub(crate) words: Vec<(Section, Vec<u8>)>,
    /// Unpacked, to be counted.
    pub(crate) counted: CountedColumns,
    /// The shapes by their new numbers, where the layout has messages.
    pub(crate) shapes: Option<ArrayRef>,
}

/// The batch's columns of times and of streams.
const TIME: usize = 0;
const STREAM: usize = 2;
/// The sections of an index that a row group keeps as they are.
const COPIED: [Section; 6] = [
    Section::MessageWordSet,
    Section::ValueWordSet,
    Section::Letters,
    Section::ValueLetters,
    Section::FieldDirectory,
    Section::AttributeDirectory,
];

/// Renumbers a row group, opened as `batch`, for the part that is being written, given that part's typed columns and
/// the new number of each shape. `None` when the row group must be repacked: a value moves between columns, a field of
/// the bodies loses its column, or a shape has no number.
pub(crate) fn spliced(
    layout: &Layout,
    group: &StoredGroup,
    batch: &Batch,
    writer: &PartWriter<'_>,
    shapes: &[Option<u32>],
    streams: &mut StreamNumbers,
) -> Result<Option<SplicedGroup>, PartError> {
    let typed = &writer.typed;
    let Some(positions) = positions_in(batch, typed) else { return Ok(None) };
    let shape_column = match layout.message() {
        None => None,
        Some(_) => match in_new_numbers(&group.shapes()?, shapes) {
            Some(column) => Some(column),
            None => return Ok(None),
        },
    };
    let Some((shredded, spellings)) = shredded_columns(group, batch, &writer.body)? else { return Ok(None) };
    let stream_column = stream_column(batch, streams);
    let order = renumbered(batch, &positions);
    if batch.damage().is_some() {
        // The caller that opened the batch reports the error.
        return Ok(None);
    }
    let file = group.file_layout();
    let mut columns: Vec<Column> = Vec::new();
    for root in 0..file.first_typed() {
        let is_order = root == file.for_batch_column(batch.attribute_layout().order);
        columns.push(if root == STREAM {
            Column::New(stream_column.clone())
        } else if Some(root) == file.shape() {
            Column::New(shape_column.clone().expect("a file has shapes where its layout has messages"))
        } else if is_order && let Some(order) = &order {
            Column::New(order.clone())
        } else {
            Column::Packed(packed(group, root)?)
        });
    }
    let mut counted = CountedColumns {
        time: batch.column_ref(TIME),
        stream: stream_column,
        own: layout.counted().map(|number| batch.column_ref(COMMON_COLUMNS + number)).collect(),
        typed: Vec::with_capacity(typed.len()),
        rest: batch.column_ref(batch.attribute_layout().rest),
    };
    for (number, key) in typed.iter().enumerate() {
        let source_index = positions.iter().position(|index| usize::from(*index) == number);
        counted.typed.push(writer.counts(number).then(|| match source_index {
            Some(source_index) => batch.column_ref(batch.attribute_layout().first_typed + source_index),
            None => new_null_array(typed_field(key).data_type(), batch.len()),
        }));
        columns.push(match source_index {
            Some(source_index) => Column::Packed(packed(group, file.first_typed() + source_index)?),
            None => Column::New(new_null_array(typed_field(key).data_type(), batch.len())),
        });
    }
    columns.extend(shredded);
    let mut words = Vec::from_iter((!spellings.is_empty()).then_some((Section::Spellings, spellings)));
    let other_paths = group.inventory()?.as_ref().as_ref().map_or(NameSet::ANY, |inventory| inventory.fields.clone());
    words.push((Section::Inventory, Inventory::new(&counted, other_paths).encode()));
    for section in COPIED {
        words.extend(group.index_section(section)?.map(|bytes| (section, bytes)));
    }
    if let Some(bytes) = group.index_section(Section::Characters)?
        && let Some(characters) = ColumnCharacters::decode(&bytes, positions.len())
    {
        words.push((Section::Characters, characters.placed(&positions, typed.len()).encode()));
    }
    Ok(Some(SplicedGroup { columns, facts: group.facts(), words, counted, shapes: shape_column }))
}

/// The skeletons and the columns of fields, and the spellings of the latter.
type ShreddedColumns = (Vec<Column>, Vec<u8>);

/// The columns of shredded lines for a part with these keys; `None` when a value would lose its column.
fn shredded_columns(
    group: &StoredGroup,
    batch: &Batch,
    keys: &[BodyKey],
) -> Result<Option<ShreddedColumns>, PartError> {
    let positions: Vec<Option<usize>> =
        group.body_keys().iter().map(|body_key| keys.iter().position(|key| key == body_key)).collect();
    if positions
        .iter()
        .enumerate()
        .any(|(source_index, index)| index.is_none() && group.body_value_count(source_index) > 0)
    {
        return Ok(None);
    }
    let mut columns = Vec::from_iter((!keys.is_empty()).then(|| Column::New(skeletons(batch, &positions))));
    let mut spellings = Vec::new();
    for (number, key) in keys.iter().enumerate() {
        let source_index = positions.iter().position(|index| *index == Some(number));
        spellings.push(source_index.map_or(Spelling::Literal, |source_index| group.spelling(source_index)) as u8);
        columns.push(match source_index {
            Some(source_index) => Column::Packed(packed(group, group.body_root(source_index))?),
            None => Column::Sparse(new_null_array(&key.kind.data_type(), 0), NullBuffer::new_null(batch.len())),
        });
    }
    Ok(Some((columns, spellings)))
}

/// The skeletons with the new numbers of their columns. Lines from a part without skeletons stay text.
fn skeletons(batch: &Batch, positions: &[Option<usize>]) -> ArrayRef {
    let Some(lines) = batch.shredded() else { return Arc::new(StringArray::from(vec![""; batch.len()])) };
    let mut skeleton = Skeleton::default();
    let renumbered = lines.skeletons().texts().iter().map(|format| {
        lines.read_skeleton(format?, &mut skeleton);
        for placeholder in &mut skeleton.placeholders {
            // Only a damaged skeleton names a column without values, and it stays invalid.
            placeholder.column = positions[placeholder.column].unwrap_or(usize::MAX);
        }
        Some(skeleton.format())
    });
    let formats = Arc::new(renumbered.collect::<StringArray>());
    match lines.skeletons() {
        Strings::Each(_) => formats,
        Strings::Distinct { numbers, .. } => Arc::new(DictionaryArray::new(numbers.clone(), formats)),
    }
}

/// The chunks of a column of the file.
fn packed(group: &StoredGroup, root: usize) -> Result<Vec<PackedChunk>, PartError> {
    group.chunks(root)
}

/// Translates shape numbers to those of another part; `None` when one has no number there.
fn in_new_numbers(numbers: &UInt32Array, shapes: &[Option<u32>]) -> Option<ArrayRef> {
    let numbers: Option<Vec<Option<u32>>> = numbers
        .iter()
        .map(|number| match number {
            None => Some(None),
            Some(number) => shapes.get(number as usize).copied().flatten().map(Some),
        })
        .collect();
    Some(Arc::new(UInt32Array::from(numbers?)))
}

/// Only the streams of these records get a number.
fn stream_column(batch: &Batch, streams: &mut StreamNumbers) -> ArrayRef {
    let mut numbers: Vec<Option<u32>> = vec![None; batch.streams().len()];
    let renumbered = batch.stream_indexes().iter().map(|source_index| {
        let index = *source_index as usize;
        *numbers[index].get_or_insert_with(|| streams.number(&batch.streams()[index]))
    });
    Arc::new(UInt32Array::from_iter_values(renumbered))
}

const _: () = assert!(STREAM < COMMON_COLUMNS);
