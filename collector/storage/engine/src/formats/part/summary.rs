//! Summaries: tables that a signal computes from its records when a part is written, and that the index stores without
//! knowing what they mean.
//!
//! Consecutive row groups form a *piece*. Each piece is summarized on its own and written at once, so memory does not
//! grow with the size of the part.
//!
//! Always true:
//! - a summarizer sees each record of its piece once;
//! - a summary is derived from the records: where it is missing, damaged or was too large, records are read;
//! - every seal, merge and rebuild summarizes again, so that no trace of deleted records remains;
//! - a table is read from disk only when it is asked for, and is never cached.
//!
//! Start at [`Summarizer`] for writing, at [`Part::summaries`] for reading.

mod activity;

pub use activity::Activity;

use crate::formats::batch::Batch;
use crate::formats::part::error::PartError;
use crate::formats::part::group_facts::{self, GroupFacts};
use crate::formats::part::index_file::{IndexWriter, Section, number};
use crate::formats::part::open::{Contents, Part};
use crate::formats::part::table::{TABLE_BYTES_MAX, TableReader, TableWriter, packed, unpacked};
use crate::formats::part::write::PartSettings;
use activity::ActivityCounter;
use model::{Stream, TimeRange};
use std::ops::Range;
use std::sync::Arc;

/// Most tables of a summary, including that of [`Activity`]. A table's section is numbered `piece * TABLES_MAX + table`.
const TABLES_MAX: usize = 16;

/// Computes the summary of one piece.
pub trait Summarizer: Send {
    /// Called once before the first row group, with the texts of the part's shapes by number.
    fn begin(&mut self, _shapes: &[&str]) {}

    /// Adds all records of a row group. Its records are not sorted. Row groups of spans come in time order.
    ///
    /// Stream and shape numbers are those of the part that is being written, so a table may store them; see
    /// [`PieceSummary::streams`] and [`PieceSummary::for_shapes`]. In a merge, columns are read from disk on first use.
    fn add(&mut self, batch: &Batch);

    /// The memory that it holds. Above [`PartSettings::summary_bytes`] it is dropped, and the piece has no summary.
    fn memory_bytes(&self) -> u64;

    /// At most 15 tables of at most 64 MiB each; `None` when the piece is not summarized.
    fn finish(self: Box<Self>) -> Option<Vec<Vec<u8>>>;
}

/// How the records of a layout are summarized.
#[derive(Debug, Clone, Copy)]
pub struct Summaries {
    /// Creates the summarizer of a piece.
    pub summarizer: fn() -> Box<dyn Summarizer>,
    /// The row groups of a piece. The last piece of a part may have fewer.
    pub piece_groups: usize,
    /// The memory that a summarizer typically holds for each record. Seals and merges reserve it.
    pub record_bytes: u64,
}

/// The summary of one piece of a part. Cheap to clone. Its tables can be read as long as the snapshot that listed the
/// part is held.
#[derive(Debug, Clone)]
pub struct PieceSummary {
    contents: Arc<Contents>,
    pieces: Arc<Vec<StoredPiece>>,
    number: usize,
}

/// An entry in the list of pieces.
#[derive(Debug)]
pub(crate) struct StoredPiece {
    groups: Range<usize>,
    /// The unpacked length of each table; `None` for one that the piece lacks.
    table_bytes: [Option<u32>; TABLES_MAX],
}

/// Feeds the row groups of a new part to summarizers, and writes their tables.
pub(crate) struct SummaryWriter {
    summaries: Summaries,
    bytes_max: u64,
    zstd_level: i32,
    /// `None` before the first row group of a piece, and after the piece was given up.
    summarizer: Option<Box<dyn Summarizer>>,
    activity: ActivityCounter,
    /// The row groups of the current piece so far.
    groups: usize,
    /// The number of finished pieces, and their list.
    pieces: usize,
    list: TableWriter,
}

impl SummaryWriter {
    pub(crate) fn new(summaries: Summaries, settings: &PartSettings) -> SummaryWriter {
        SummaryWriter {
            summaries,
            bytes_max: settings.summary_bytes,
            zstd_level: settings.zstd_level,
            summarizer: None,
            activity: ActivityCounter::default(),
            groups: 0,
            pieces: 0,
            list: TableWriter::default(),
        }
    }

    /// Adds the next row group.
    pub(crate) fn add(&mut self, batch: &Batch, shapes: &[&str], index: &mut IndexWriter) -> Result<(), PartError> {
        if self.groups == 0 {
            self.summarizer.insert((self.summaries.summarizer)()).begin(shapes);
        }
        self.groups += 1;
        self.activity.add(batch);
        if let Some(summarizer) = &mut self.summarizer {
            summarizer.add(batch);
        }
        self.summarizer.take_if(|summarizer| summarizer.memory_bytes() > self.bytes_max);
        if self.groups >= self.summaries.piece_groups {
            self.end_piece(index)?;
        }
        Ok(())
    }

    /// Writes the last piece and the list of all.
    pub(crate) fn finish(mut self, index: &mut IndexWriter) -> Result<(), PartError> {
        if self.groups > 0 {
            self.end_piece(index)?;
        }
        index.add(Section::SummaryPieces, 0, &self.list.0)
    }

    fn end_piece(&mut self, index: &mut IndexWriter) -> Result<(), PartError> {
        let tables = self
            .summarizer
            .take()
            .and_then(Summarizer::finish)
            .filter(|tables| {
                tables.len() <= Activity::TABLE && tables.iter().all(|table| table.len() <= TABLE_BYTES_MAX)
            })
            .unwrap_or_default();
        let activity = std::mem::take(&mut self.activity).encode().map(|table| (Activity::TABLE, table));
        self.list.number(std::mem::take(&mut self.groups) as u64);
        self.list.number((tables.len() + activity.iter().count()) as u64);
        for (number, table) in tables.into_iter().enumerate().chain(activity) {
            self.list.number(number as u64);
            self.list.number(table.len() as u64);
            index.add(Section::SummaryTable, section_number(self.pieces, number), &packed(&table, self.zstd_level))?;
        }
        self.pieces += 1;
        Ok(())
    }
}

impl Part {
    /// The summaries of its pieces, in the order of their row groups. Reads no table.
    pub fn summaries(&self) -> Result<Vec<PieceSummary>, PartError> {
        let contents = self.contents()?;
        let pieces = contents.summary_pieces()?;
        Ok((0..pieces.len())
            .map(|number| PieceSummary { contents: contents.clone(), pieces: pieces.clone(), number })
            .collect())
    }
}

impl PieceSummary {
    /// Its row groups, by number in the part.
    pub fn groups(&self) -> Range<usize> {
        self.pieces[self.number].groups.clone()
    }

    /// The times of its records.
    pub fn times(&self) -> TimeRange {
        group_facts::ranges(self.facts()).expect("a piece has a row group").0
    }

    /// How many records it has.
    pub fn records(&self) -> u64 {
        self.facts().iter().map(|group| u64::from(group.records)).sum()
    }

    /// Identifies the part; see [`StoredGroup::part_key`](crate::StoredGroup::part_key).
    pub fn part_key(&self) -> usize {
        Arc::as_ptr(&self.contents).addr()
    }

    /// The streams of the whole part, by the numbers that the summarizer saw.
    pub fn streams(&self) -> &Arc<[Arc<Stream>]> {
        &self.contents.streams
    }

    /// Calls `each` with the texts of these shapes, whose numbers ascend and are those that the summarizer saw.
    /// Fails unless all of them exist.
    pub fn for_shapes(&self, numbers: &[u32], each: &mut dyn FnMut(u32, &str)) -> Result<(), PartError> {
        if numbers.is_empty() {
            return Ok(());
        }
        let contents = &self.contents;
        let mut found = 0;
        let mut each = |number: u32, text: &str| {
            found += 1;
            each(number, text);
        };
        match contents.small_shape_list()? {
            Some(list) => {
                let texts = numbers.iter().filter_map(|number| Some((*number, list.get(*number as usize)?)));
                for (number, text) in texts {
                    each(number, text);
                }
            }
            None => contents.stored(contents.shapes()?.for_some(numbers, &mut each))?,
        }
        let result = if found == numbers.len() {
            Ok(())
        } else {
            Err(PartError::malformed(contents.index.path(), "a summary names a shape that it does not have"))
        };
        contents.note_damage(result)
    }

    /// Finds the record that the summarizer saw at this index: its row group, counted from the first of the piece, and
    /// its row there.
    pub fn locate(&self, mut index: usize) -> Option<(usize, usize)> {
        for (number, group) in self.facts().iter().enumerate() {
            match index.checked_sub(group.records as usize) {
                Some(later) => index = later,
                None => return Some((number, index)),
            }
        }
        None
    }

    /// The unpacked length of a table; `None` when there is no such table.
    pub fn table_bytes(&self, table: usize) -> Option<u64> {
        self.pieces[self.number].table_bytes.get(table).copied().flatten().map(u64::from)
    }

    /// Reads, verifies and unpacks a table. Damage is recorded for maintenance.
    pub fn read_table(&self, table: usize) -> Result<Vec<u8>, PartError> {
        let index = &self.contents.index;
        let bytes =
            self.contents.note_damage(index.required(Section::SummaryTable, section_number(self.number, table)))?;
        let is_as_listed = self.table_bytes(table) == Some(u64::from(number(&bytes, 0)));
        let plain = if is_as_listed { unpacked(&bytes) } else { None };
        self.contents
            .note_damage(plain.ok_or_else(|| PartError::malformed(index.path(), "a summary cannot be decompressed")))
    }

    fn facts(&self) -> &[GroupFacts] {
        &self.contents.groups[self.groups()]
    }
}

/// Decodes the list of pieces; `None` unless they cover exactly `group_count` row groups.
pub(crate) fn decode_pieces(bytes: &[u8], group_count: usize) -> Option<Vec<StoredPiece>> {
    let mut reader = TableReader(bytes);
    let mut pieces = Vec::new();
    let mut first = 0;
    while !reader.0.is_empty() {
        let groups = reader.narrow().map(|groups| groups as usize);
        let end = first + groups.filter(|groups| (1..=group_count - first).contains(groups))?;
        let mut table_bytes = [None; TABLES_MAX];
        for _ in 0..reader.count()? {
            let table = table_bytes.get_mut(reader.narrow()? as usize)?;
            *table = Some(reader.narrow().filter(|bytes| *bytes as usize <= TABLE_BYTES_MAX)?);
        }
        pieces.push(StoredPiece { groups: first..end, table_bytes });
        first = end;
    }
    (first == group_count).then_some(pieces)
}

fn section_number(piece: usize, table: usize) -> u32 {
    u32::try_from(piece * TABLES_MAX + table).unwrap_or(u32::MAX)
}
