//! Rebuilds a part from its records alone, when its index is damaged or missing.
//!
//! The records are read with a temporary index, which holds only the number of records in each row group. From them a
//! second index is built that is enough for a merge. A merge of this one part then rewrites the records and the index.
//!
//! Always true: the checksum of every column chunk is verified before the records are used, so damaged data never ends
//! up in a part that looks intact.
//!
//! Start at [`rebuild`].

use crate::formats::batch::Batch;
use crate::formats::hidden::HiddenSequences;
use crate::formats::layout::Layout;
use crate::formats::part::error::PartError;
use crate::formats::part::group_facts::{self, GroupFacts};
use crate::formats::part::index_file::{IndexWriter, Section};
use crate::formats::part::merge_parts::{MergeFailure, merge_parts};
use crate::formats::part::records_file::FileFacts;
use crate::formats::part::stream_numbers::StreamNumbers;
use crate::formats::part::stream_text;
use crate::formats::part::words::WordReader;
use crate::formats::part::write::{PartFiles, PartSettings, RowAt, WrittenPart};
use crate::formats::part::{INDEX_FILE, IndexCache, Part, RECORDS_FILE, StoredGroup};
use arrow_array::{Array, StringArray, UInt32Array};
use basics::{Disk, error_chain};
use model::Stream;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use text_index::{ShapeIndex, ShapeTable};

/// The directories of a rebuild.
pub(crate) struct RebuildDirs<'a> {
    /// The directory with the records.
    pub(crate) from: &'a Path,
    /// A new directory for temporary files. The caller removes it.
    pub(crate) scratch: PathBuf,
    /// A new directory for the part.
    pub(crate) to: &'a Path,
}

/// Why there is no new part.
#[derive(Debug)]
pub(crate) enum RebuildFailure {
    /// The records are damaged, or the disk failed to read them.
    Records(PartError),
    /// The new part could not be written.
    Output(PartError),
}

/// Columns of a records file that describe the stream.
const STREAM: usize = 2;
const RESOURCE: usize = 4;
const SCOPE: usize = 5;

/// Writes and syncs a new part with the records of the file in `from`, which must match the manifest. Does not sync the
/// parent directory.
pub(crate) fn rebuild(
    disk: &Arc<dyn Disk>,
    positions: &RebuildDirs<'_>,
    records: FileFacts,
    layout: &Arc<Layout>,
    settings: &PartSettings,
) -> Result<WrittenPart, RebuildFailure> {
    let RebuildDirs { from, scratch, to } = positions;
    let index_path = scratch.join(INDEX_FILE);
    let records_path = from.join(RECORDS_FILE);
    disk.create_dir_all(scratch).map_err(PartError::disk("create", scratch)).map_err(RebuildFailure::Output)?;
    disk.hard_link(&records_path, &scratch.join(RECORDS_FILE))
        .map_err(PartError::disk("create a hard link to", &records_path))
        .map_err(RebuildFailure::Records)?;
    let open = |index| {
        let files = PartFiles { records, index };
        let cache = Arc::new(IndexCache::new(settings.kept_bytes));
        Part::open(disk.clone(), scratch.clone(), layout.clone(), files, cache)
    };
    let counts = open(FileFacts::default()).record_counts().map_err(RebuildFailure::Records)?;
    let groups: Vec<GroupFacts> =
        counts.into_iter().map(|records| GroupFacts { records, ..GroupFacts::default() }).collect();
    let mut makeshift =
        RecoveredIndex { groups, streams: StreamNumbers::default(), shapes: ShapeTable::new(settings.shapes) };
    let facts = makeshift.write(&**disk, &index_path, settings).map_err(RebuildFailure::Output)?;
    let mut found = recover_index(&open(facts), layout, settings).map_err(RebuildFailure::Records)?;
    disk.remove_file(&index_path).map_err(PartError::disk("remove", &index_path)).map_err(RebuildFailure::Output)?;
    let facts = found.write(&**disk, &index_path, settings).map_err(RebuildFailure::Output)?;
    drop(found);
    let none_hidden = HiddenSequences::default();
    // No splicing: the words of a spliced row group would come from the lost index.
    let settings = &PartSettings { splices: false, ..*settings };
    let merged = merge_parts(&**disk, to, layout, &[&open(facts)], &none_hidden, settings, &|| false);
    let written = merged.map_err(|failure| match failure {
        MergeFailure::Output(error) => RebuildFailure::Output(error),
        MergeFailure::Input { what, .. } => RebuildFailure::Records(PartError::malformed(from, what)),
        MergeFailure::Stopped => RebuildFailure::Records(PartError::malformed(from, "it was stopped")),
    })?;
    written.written.ok_or_else(|| RebuildFailure::Records(PartError::malformed(from, "it has no records")))
}

/// The contents of an index, recovered from the records.
struct RecoveredIndex {
    groups: Vec<GroupFacts>,
    streams: StreamNumbers,
    shapes: ShapeTable,
}

impl RecoveredIndex {
    /// Writes as much of an index as a merge needs.
    fn write(&mut self, disk: &dyn Disk, path: &Path, settings: &PartSettings) -> Result<FileFacts, PartError> {
        let mut index = IndexWriter::create(disk, path)?;
        index.add(Section::Groups, 0, &group_facts::encode(&self.groups))?;
        index.add(Section::Streams, 0, &self.streams.encode(settings.zstd_level))?;
        let shapes = self.shapes.sorted();
        index.add(Section::Shapes, 0, &ShapeIndex::encode(&shapes.texts, settings.zstd_level))?;
        let count = u32::try_from(shapes.texts.len()).unwrap_or(u32::MAX);
        index.add(Section::VariableForms, 0, &shapes.forms.encode(count, settings.zstd_level))?;
        index.finish()
    }
}

/// Reads all records, checked.
fn recover_index(part: &Part, layout: &Layout, settings: &PartSettings) -> Result<RecoveredIndex, PartError> {
    part.verify()?;
    let mut found = RecoveredIndex {
        groups: Vec::new(),
        streams: StreamNumbers::default(),
        shapes: ShapeTable::new(settings.shapes),
    };
    let mut reader = WordReader::default();
    let mut streams: Vec<Option<Arc<Stream>>> = Vec::new();
    for group in part.groups()? {
        let batch = Arc::new(group.clone().open());
        // Not through the batch, which knows none of these streams yet.
        let numbers = group.read(STREAM, None)?;
        let numbers = numbers.as_any().downcast_ref::<UInt32Array>();
        let numbers = numbers.ok_or_else(|| PartError::malformed(part.dir(), "its streams have no numbers"))?;
        take_streams(part, &group, numbers.values(), &mut streams)?;
        let rows: Vec<RowAt> = (0..batch.len()).map(|row| RowAt::new(0, row)).collect();
        let words = reader.read(layout, std::slice::from_ref(&batch), &rows, &mut |split| found.shapes.take(split));
        let facts = GroupFacts {
            has_other_messages: words.has_other_messages,
            has_unshaped: words.has_unshaped,
            ..group_facts(&batch, layout, [words.message_words.count, words.value_words.count])
        };
        if let Some(damage) = batch.damage() {
            return Err(PartError::malformed(part.dir(), error_chain(damage)));
        }
        found.groups.push(facts);
    }
    for stream in streams {
        let stream = stream.ok_or_else(|| PartError::malformed(part.dir(), "no record has one of its streams"))?;
        found.streams.number(&stream);
    }
    Ok(found)
}

/// Reads the streams of a row group that were not seen before, from the columns that describe them as text.
fn take_streams(
    part: &Part,
    group: &StoredGroup,
    numbers: &[u32],
    streams: &mut Vec<Option<Arc<Stream>>>,
) -> Result<(), PartError> {
    let malformed = |what: &str| PartError::malformed(part.dir(), what);
    let columns = [group.read(RESOURCE, None)?, group.read(SCOPE, None)?];
    let resources = columns[0].as_any().downcast_ref::<StringArray>();
    let scopes = columns[1].as_any().downcast_ref::<StringArray>();
    let Some((resources, scopes)) = resources.zip(scopes) else {
        return Err(malformed("its streams are not stored as text"));
    };
    if resources.len() != numbers.len() || scopes.len() != numbers.len() {
        return Err(malformed("it does not have one stream for each record"));
    }
    for (row, number) in numbers.iter().enumerate() {
        let number = *number as usize;
        if number >= streams.len() {
            // Streams are numbered in order of appearance, so each record adds at most one new number.
            if number > streams.len() + numbers.len() {
                return Err(malformed("a stream has an invalid number"));
            }
            streams.resize(number + 1, None);
        }
        if streams[number].is_none() {
            let stream = stream_text::read(resources.value(row), scopes.value(row));
            streams[number] = Some(Arc::new(stream.ok_or_else(|| malformed("the text of a stream cannot be parsed"))?));
        }
    }
    Ok(())
}

fn group_facts(batch: &Batch, layout: &Layout, [message_keys, value_keys]: [usize; 2]) -> GroupFacts {
    let times = batch.times();
    let sequences = batch.sequences();
    GroupFacts {
        records: saturating_u32(batch.len()),
        first_time: times.iter().copied().min().unwrap_or_default(),
        last_time: times.iter().copied().max().unwrap_or_default(),
        overhang: layout.overhang(times, |column| batch.own_column(column)),
        first_sequence: sequences.iter().copied().min().unwrap_or_default(),
        last_sequence: sequences.iter().copied().max().unwrap_or_default(),
        text_bytes: text_bytes(batch, layout),
        message_keys: saturating_u32(message_keys),
        value_keys: saturating_u32(value_keys),
        ..GroupFacts::default()
    }
}

/// Converts a count to the width that the index stores.
fn saturating_u32(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

/// Bytes of texts: a merge cuts row groups by it.
fn text_bytes(batch: &Batch, layout: &Layout) -> u64 {
    let own_columns =
        (0..layout.own_columns()).filter_map(|index| batch.own_column(index).as_any().downcast_ref::<StringArray>());
    let typed = batch.string_attribute_columns().map(|column| column.text_bytes(batch.len()));
    let columns = own_columns.map(|column| column.value_data().len() as u64).chain(typed);
    columns.sum::<u64>() + batch.rest().texts().value_data().len() as u64
}

#[cfg(test)]
mod tests;
