//! The summary of log records: how many have each pattern, by service, level and time slot.
//!
//! A *row* stands for the records of one service with one severity and severity text. Rows look like records
//! ([`PatternSummary::rows`]), so the code that filters records filters them too, and only the patterns of matching
//! rows are decoded. Drawn in docs/formats/part.md.
//!
//! Always true:
//! - the rows of a piece count each of its records once, including those without a message;
//! - a pattern is the shape of a record's message, or the whole message if it has no shape;
//! - a piece whose messages differ too much has no table of patterns, and its records are read.
//!
//! Start at `count.rs` for writing, at [`PatternSummary::decode`] for reading.

mod count;

use crate::{RecordColumns, logs};
use arrow_array::{ArrayRef, StringArray, UInt8Array};
use basics::Timestamp;
use engine::{Batch, Layout, PieceSummary, TableReader};
use model::{Level, LineSyntax, Severity, TimeRange, ValueKind};
use std::borrow::Cow;
use std::ops::Range;
use std::sync::{Arc, LazyLock};
use text_index::PLACEHOLDER;

pub(crate) use count::SUMMARIES;

const SECOND: i64 = 1_000_000_000;

/// The table of patterns of one piece.
#[derive(Debug)]
pub struct PatternSummary<'a> {
    piece: &'a PieceSummary,
    slot_nanos: i64,
    /// The start of the first slot, and the number of slots.
    start: i64,
    slot_count: usize,
    first_sequence: u64,
    texts: Vec<&'a str>,
    batch: Batch,
    rows: Vec<Row<'a>>,
}

#[derive(Debug)]
struct Row<'a> {
    records: u64,
    has_exact_times: bool,
    /// Its patterns, not decoded yet.
    patterns: &'a [u8],
}

/// Where the text of a pattern is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PatternText {
    /// It is the part's shape of this number.
    Shape(u32),
    /// It is in [`PatternSummary::texts`], at this index.
    Listed(usize),
}

/// The records of one row that have one pattern.
#[derive(Debug, Clone)]
pub struct RowPattern {
    /// The row.
    pub row: usize,
    /// The pattern.
    pub text: PatternText,
    /// The time and sequence of the newest record.
    pub newest: (i64, u64),
    /// Where that record is: the row group, counted from the first of the piece, and the row in it.
    pub newest_at: (usize, usize),
    /// Its entries in [`RowPatterns::slots`], oldest first.
    pub slots: Range<usize>,
}

/// The records of a row and pattern in one time slot.
#[derive(Debug, Clone, Copy)]
pub struct SlotCount {
    /// The slot, as an index into [`PatternSummary::slots`].
    pub slot: usize,
    /// How many records.
    pub count: u64,
    /// The time of the first one. Below level warn it is only the start of the slot.
    pub first: i64,
    /// The time of the last one, with the same restriction.
    pub last: i64,
}

/// The decoded patterns of some rows.
#[derive(Debug)]
pub struct RowPatterns {
    /// How many records these rows have, including those without a message.
    pub records: u64,
    /// By row.
    pub patterns: Vec<RowPattern>,
    /// The counts of all of them.
    pub slots: Vec<SlotCount>,
}

impl<'a> PatternSummary<'a> {
    /// The number of its table in the summary of logs.
    pub const TABLE: usize = 0;
    /// Fully decoded, it takes at most this many times the bytes of its table.
    pub const BYTES_PER_TABLE_BYTE: u64 = 40;

    /// Decodes the rows of a piece's table; `None` for bytes that are not a table of this piece.
    pub fn decode(piece: &'a PieceSummary, bytes: &'a [u8]) -> Option<PatternSummary<'a>> {
        static LAYOUT: LazyLock<Layout> = LazyLock::new(logs::layout);
        let mut reader = TableReader(bytes);
        let slot_nanos = i64::from(reader.narrow().filter(|seconds| count::SLOT_SECONDS.contains(seconds))?) * SECOND;
        let TimeRange { start, end } = piece.times();
        let start = start.0.div_euclid(slot_nanos).checked_mul(slot_nanos)?;
        let slot_count = usize::try_from(end.0.checked_sub(start)?.checked_sub(1)? / slot_nanos + 1).ok();
        let slot_count = slot_count.filter(|count| *count <= count::SLOTS_MAX)?;
        let first_sequence = reader.number()?;
        let texts = (0..reader.count()?).map(|_| std::str::from_utf8(reader.text()?).ok()).collect::<Option<_>>()?;
        let mut streams = Vec::new();
        let mut severities = Vec::new();
        let mut severity_texts = Vec::new();
        let mut rows = Vec::new();
        for _ in 0..reader.count().filter(|count| (1..=count::ROWS_MAX).contains(count))? {
            streams.push(reader.narrow().filter(|stream| (*stream as usize) < piece.streams().len())?);
            let severity = u8::try_from(reader.number()?).ok()?;
            severities.push(severity);
            severity_texts.push(std::str::from_utf8(reader.text()?).ok()?);
            let records = u64::from(reader.narrow()?);
            rows.push(Row { records, has_exact_times: has_exact_times(severity), patterns: reader.text()? });
        }
        if !reader.0.is_empty() || rows.iter().map(|row| row.records).sum::<u64>() != piece.records() {
            return None;
        }
        let own_columns: Vec<(usize, ArrayRef)> = vec![
            (logs::POSITIONS.severity, Arc::new(UInt8Array::from(severities))),
            (logs::SEVERITY_TEXT, Arc::new(StringArray::from(severity_texts))),
        ];
        let batch = Batch::from_summary_rows(&LAYOUT, piece.streams().clone(), streams, own_columns);
        Some(PatternSummary { piece, slot_nanos, start, slot_count, first_sequence, texts, batch, rows })
    }

    /// The rows as a batch. Each has a stream of its service, a severity and a severity text. All other columns are
    /// empty and meaningless.
    pub fn rows(&self) -> &Batch {
        &self.batch
    }

    /// The patterns that are not shapes of the part.
    pub fn texts(&self) -> &[&'a str] {
        &self.texts
    }

    /// The times of each slot, within those of the piece.
    pub fn slots(&self) -> impl Iterator<Item = TimeRange> {
        let times = self.piece.times();
        (0..self.slot_count).map(move |slot| {
            let start = self.start(slot);
            TimeRange { start: Timestamp(start), end: Timestamp(start.saturating_add(self.slot_nanos)) }
                .intersect(times)
        })
    }

    /// Decodes the patterns of these rows; `None` for invalid bytes.
    pub fn patterns(&self, rows: impl Iterator<Item = usize> + Clone) -> Option<RowPatterns> {
        let bytes: usize = rows.clone().filter_map(|row| self.rows.get(row)).map(|row| row.patterns.len()).sum();
        // The usual sizes of a pattern and of a slot.
        let patterns = Vec::with_capacity(bytes / 16);
        let slots = Vec::with_capacity(bytes / 6);
        let mut all = RowPatterns { records: 0, patterns, slots };
        for row in rows {
            let Row { records, patterns, .. } = *self.rows.get(row)?;
            let mut reader = TableReader(patterns);
            let mut code = 0_u32;
            let first = all.slots.len();
            while !reader.0.is_empty() {
                code = code.checked_add(reader.narrow()?)?;
                let pattern = self.read_pattern(&mut reader, row, code, &mut all.slots)?;
                all.patterns.push(pattern);
            }
            if all.slots[first..].iter().map(|slot| slot.count).sum::<u64>() > records {
                return None;
            }
            all.records += records;
        }
        Some(all)
    }

    fn read_pattern(
        &self,
        reader: &mut TableReader<'_>,
        row: usize,
        code: u32,
        slots: &mut Vec<SlotCount>,
    ) -> Option<RowPattern> {
        let text = match code & 1 {
            0 => PatternText::Shape(code >> 1),
            _ => PatternText::Listed(Some((code >> 1) as usize).filter(|index| *index < self.texts.len())?),
        };
        let has_exact_times = self.rows[row].has_exact_times;
        let first_slot = slots.len();
        let mut next = 0;
        for _ in 0..reader.count()? {
            let slot = Some(next + reader.narrow()? as usize).filter(|slot| *slot < self.slot_count)?;
            let count = u64::from(reader.narrow()?);
            let mut first = self.start(slot);
            let mut last = first;
            if has_exact_times {
                first = first.checked_add_unsigned(reader.number()?)?;
                last = if count > 1 { first.checked_add_unsigned(reader.number()?)? } else { first };
            }
            slots.push(SlotCount { slot, count, first, last });
            next = slot + 1;
        }
        let last = slots[first_slot..].last()?.last;
        let time = if has_exact_times { last } else { last.checked_add_unsigned(reader.number()?)? };
        let newest = (time, self.first_sequence.checked_add(reader.number()?)?);
        let newest_at = self.piece.locate(reader.narrow()? as usize)?;
        Some(RowPattern { row, text, newest, newest_at, slots: first_slot..slots.len() })
    }

    fn start(&self, slot: usize) -> i64 {
        self.start + i64::try_from(slot).unwrap_or(0) * self.slot_nanos
    }
}

/// The message that a record's pattern is made of; `None` for a record that has neither a body nor a message.
pub fn row_message<'a>(columns: RecordColumns<'a>, row: usize) -> Option<Cow<'a, str>> {
    columns
        .own_message(row)
        .or_else(|| (columns.body_kind(row) != ValueKind::Empty).then(|| Cow::Borrowed(columns.line(row))))
}

/// True when every body of this shape is its own message, so that the shape is their pattern.
///
/// The syntax of a line shows in its first word and the character after it. A variable is made of word characters, so
/// it can stand for a key, but cannot hide a brace or an equals sign.
pub fn is_plain_shape(shape: &str) -> bool {
    let mut start = [b' '; 72];
    for (target, byte) in start.iter_mut().zip(shape.trim_ascii_start().bytes()) {
        *target = if char::from(byte) == PLACEHOLDER { b'0' } else { byte };
    }
    // An empty body may have its message in an attribute.
    !shape.is_empty() && LineSyntax::new(&start) == LineSyntax::Plain
}

/// Findings report when trouble began and ended, so those times are stored from level warn on.
fn has_exact_times(severity: u8) -> bool {
    Severity(severity).level() >= Some(Level::Warn)
}

#[cfg(test)]
mod tests;
