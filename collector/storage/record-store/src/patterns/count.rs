//! Counts the log records of a piece by row, pattern and time slot, and encodes the table.
//!
//! Most records come with the number of their shape, so their text is not read. Only messages that are a field of
//! their body, and bodies that the part has no shape for, are split here.

use super::{SECOND, has_exact_times, is_plain_shape, row_message};
use crate::RecordColumns;
use arrow_array::Array;
use basics::TextHash;
use engine::{Batch, Summaries, Summarizer, TableWriter};
use model::ServiceId;
use std::collections::HashMap;
use text_index::Splitter;

/// How logs are summarized. Queries read at most one piece at each end of their range.
pub(crate) const SUMMARIES: Summaries = Summaries {
    summarizer: || Box::new(PatternSummarizer(Some(PatternCounter::default()))),
    piece_groups: 8,
    record_bytes: 16,
};

/// The widths of slots, each a multiple of those before. Records are counted by the first and merged afterwards.
pub(super) const SLOT_SECONDS: [u32; 5] = [10, 30, 60, 600, 3_600];
const FINEST_NANOS: i64 = SLOT_SECONDS[0] as i64 * SECOND;
/// A part holds the records of one day.
pub(super) const SLOTS_MAX: usize = 86_400 / SLOT_SECONDS[0] as usize;
/// The finest slots are stored when an entry stands for this many records on average.
const RECORDS_PER_FINEST_ENTRY: usize = 16;
/// Otherwise the narrowest slots are stored whose entries stand for this many.
const RECORDS_PER_ENTRY_MIN: usize = 2;
/// A piece has no table when a pattern of a row stands for fewer records on average. Each takes some 12 bytes.
const RECORDS_PER_PATTERN_MIN: usize = 8;
/// Beyond any of these, counting stops and the piece has no table.
pub(super) const ROWS_MAX: usize = 4_096;
const SERVICE_ROWS_MAX: usize = 64;
const PATTERNS_MAX: usize = 16_384;
const TEXT_BYTES_MAX: usize = 4 << 20;
const SEVERITY_TEXT_BYTES_MAX: usize = 64;
/// The memory of a hash table entry without its key's bytes.
const ENTRY_BYTES: usize = 96;

/// Holds nothing once a limit is exceeded.
struct PatternSummarizer(Option<PatternCounter>);

#[derive(Default)]
struct PatternCounter {
    records: usize,
    /// The time of the oldest record.
    start: i64,
    splitter: Splitter,
    /// By shape.
    is_plain: Vec<bool>,
    /// By stream, the first stream that was seen of its service.
    services: Vec<Option<u32>>,
    /// A service without a name differs from one that calls itself unknown.
    first_streams: HashMap<(bool, ServiceId), u32>,
    rows: Vec<Row>,
    /// The rows of each service, by its first stream.
    rows_of_service: Vec<Vec<usize>>,
    texts: HashMap<Box<str>, u32, TextHash>,
    text_bytes: usize,
    patterns: Vec<Pattern>,
    by_row_and_code: HashMap<(usize, u32), usize>,
    /// Recent results of `by_row_and_code`, by the low bits of the code.
    recent: Vec<u16>,
    slot_count: usize,
}

const RECENT_COUNT: usize = 1 << 14;
const _: () = assert!(PATTERNS_MAX <= u16::MAX as usize);

struct Row {
    stream: u32,
    severity: u8,
    severity_text: Box<str>,
    records: u64,
}

/// The records of one row that have one pattern.
struct Pattern {
    row: usize,
    /// Twice the number of a shape, or one more than twice the number of a listed text.
    code: u32,
    /// The time, sequence and index in the piece of the newest record.
    newest: (i64, u64, usize),
    /// Ascending.
    slots: Vec<Slot>,
}

#[derive(Clone, Copy)]
struct Slot {
    /// Counted from 1970, in the finest width.
    number: i64,
    count: u64,
    first: i64,
    last: i64,
}

impl Summarizer for PatternSummarizer {
    fn begin(&mut self, shapes: &[&str]) {
        if let Some(counter) = &mut self.0 {
            counter.is_plain = shapes.iter().map(|shape| is_plain_shape(shape)).collect();
        }
    }

    fn add(&mut self, batch: &Batch) {
        self.0.take_if(|counter| counter.add(batch).is_none());
    }

    fn memory_bytes(&self) -> u64 {
        self.0.as_ref().map_or(0, PatternCounter::memory_bytes) as u64
    }

    fn finish(self: Box<Self>) -> Option<Vec<Vec<u8>>> {
        Some(vec![self.0?.encode()?])
    }
}

impl PatternCounter {
    /// `None` when a limit is exceeded.
    fn add(&mut self, batch: &Batch) -> Option<()> {
        let columns = RecordColumns::from_batch(batch);
        let times = batch.times();
        let sequences = batch.sequences();
        let streams = batch.stream_indexes();
        let shapes = batch.shapes()?;
        let severities = columns.severity();
        let severity_texts = columns.severity_texts()?;
        self.services.resize(batch.streams().len(), None);
        self.rows_of_service.resize(batch.streams().len(), Vec::new());
        self.recent.resize(RECENT_COUNT, 0);
        let start = batch.time_range().start.0;
        self.start = if self.records == 0 { start } else { self.start.min(start) };
        for record in 0..batch.len() {
            let service = self.service_for(batch, streams[record]);
            let row = self.row(service, severities[record], severity_texts.value(record))?;
            self.rows[row].records += 1;
            let code = if shapes.is_valid(record) && self.is_plain.get(shapes.value(record) as usize) == Some(&true) {
                shapes.value(record).checked_mul(2)?
            } else {
                match row_message(columns, record) {
                    Some(message) => self.code(&message)?,
                    None => continue,
                }
            };
            let pattern = self.pattern(row, code)?;
            let pattern = &mut self.patterns[pattern];
            pattern.newest = pattern.newest.max((times[record], sequences[record], self.records + record));
            self.slot_count += usize::from(pattern.count(times[record]));
        }
        self.records += batch.len();
        Some(())
    }

    fn service_for(&mut self, batch: &Batch, number: u32) -> u32 {
        *self.services[number as usize].get_or_insert_with(|| {
            let stream = &batch.streams()[number as usize];
            *self.first_streams.entry((stream.service().is_some(), stream.service_id())).or_insert(number)
        })
    }

    fn row(&mut self, stream: u32, severity: u8, text: &str) -> Option<usize> {
        let service_rows = &mut self.rows_of_service[stream as usize];
        for &index in service_rows.iter() {
            let row = &self.rows[index];
            if row.severity == severity && *row.severity_text == *text {
                return Some(index);
            }
        }
        if self.rows.len() >= ROWS_MAX || service_rows.len() >= SERVICE_ROWS_MAX || text.len() > SEVERITY_TEXT_BYTES_MAX
        {
            return None;
        }
        service_rows.push(self.rows.len());
        self.rows.push(Row { stream, severity, severity_text: text.into(), records: 0 });
        Some(self.rows.len() - 1)
    }

    /// The code of a message that has no shape number.
    fn code(&mut self, message: &str) -> Option<u32> {
        let text = self.splitter.split(message).map_or(message, |split| split.shape);
        if let Some(number) = self.texts.get(text) {
            return Some(number * 2 + 1);
        }
        self.text_bytes = Some(self.text_bytes + text.len()).filter(|bytes| *bytes <= TEXT_BYTES_MAX)?;
        let number = u32::try_from(self.texts.len()).ok()?;
        self.texts.insert(text.into(), number);
        Some(number * 2 + 1)
    }

    fn pattern(&mut self, row: usize, code: u32) -> Option<usize> {
        let recent = &mut self.recent[(code as usize ^ (row * 2_654_435_761)) % RECENT_COUNT];
        if self.patterns.get(usize::from(*recent)).is_some_and(|pattern| pattern.row == row && pattern.code == code) {
            return Some(usize::from(*recent));
        }
        let next = self.patterns.len();
        let index = *self.by_row_and_code.entry((row, code)).or_insert(next);
        if index == next {
            self.patterns.push(Pattern { row, code, newest: (i64::MIN, 0, 0), slots: Vec::new() });
        }
        if index >= PATTERNS_MAX {
            return None;
        }
        *recent = u16::try_from(index).ok()?;
        Some(index)
    }

    fn memory_bytes(&self) -> usize {
        let entries = self.first_streams.len() * 2 + self.rows.len() * 2 + self.texts.len() + self.patterns.len() * 2;
        let by_stream = size_of_val(self.services.as_slice()) + size_of_val(self.rows_of_service.as_slice());
        // Lists of slots grow by doubling.
        let slots = self.slot_count * size_of::<Slot>() * 2;
        entries * ENTRY_BYTES
            + by_stream
            + slots
            + self.text_bytes
            + self.is_plain.len()
            + size_of_val(self.recent.as_slice())
    }

    /// The width of the slots to store; `None` when the table would be too large to be worth it.
    fn slot_seconds(&self) -> Option<u32> {
        if self.patterns.len() * RECORDS_PER_PATTERN_MIN > self.records {
            return None;
        }
        SLOT_SECONDS.into_iter().find(|seconds| self.has_few_entries(*seconds))
    }

    /// Whether slots of this width need few enough entries for the number of records.
    fn has_few_entries(&self, seconds: u32) -> bool {
        let entries: usize = self.patterns.iter().map(|pattern| pattern.slots(seconds).count()).sum();
        let per_entry = if seconds == SLOT_SECONDS[0] { RECORDS_PER_FINEST_ENTRY } else { RECORDS_PER_ENTRY_MIN };
        entries * per_entry <= self.records
    }

    fn encode(mut self) -> Option<Vec<u8>> {
        let seconds = self.slot_seconds()?;
        let first_sequence = self.patterns.iter().map(|pattern| pattern.newest.1).min().unwrap_or(0);
        let mut table = TableWriter::default();
        table.number(u64::from(seconds));
        table.number(first_sequence);
        let mut texts: Vec<(Box<str>, u32)> = self.texts.into_iter().collect();
        texts.sort_unstable_by_key(|(_, number)| *number);
        table.number(texts.len() as u64);
        for (text, _) in &texts {
            table.text(text.as_bytes());
        }
        self.patterns.sort_unstable_by_key(|pattern| (pattern.row, pattern.code));
        let mut patterns = self.patterns.iter().peekable();
        table.number(self.rows.len() as u64);
        for (number, row) in self.rows.iter().enumerate() {
            table.number(u64::from(row.stream));
            table.number(u64::from(row.severity));
            table.text(row.severity_text.as_bytes());
            table.number(row.records);
            let encoding =
                Encoding { seconds, start: self.start, first_sequence, is_exact: has_exact_times(row.severity) };
            let mut writer = TableWriter::default();
            let mut code = 0;
            while let Some(pattern) = patterns.next_if(|pattern| pattern.row == number) {
                writer.number(u64::from(pattern.code - code));
                code = pattern.code;
                pattern.encode(&encoding, &mut writer)?;
            }
            table.text(&writer.0);
        }
        Some(table.0)
    }
}

/// How the patterns of a row are stored.
struct Encoding {
    seconds: u32,
    /// The time of the piece's oldest record.
    start: i64,
    first_sequence: u64,
    is_exact: bool,
}

impl Pattern {
    /// Counts a record. True when its slot is new.
    fn count(&mut self, time: i64) -> bool {
        let number = time.div_euclid(FINEST_NANOS);
        let found = match self.slots.last() {
            Some(last) if last.number == number => Ok(self.slots.len() - 1),
            _ => self.slots.binary_search_by_key(&number, |slot| slot.number),
        };
        match found {
            Ok(index) => {
                let slot = &mut self.slots[index];
                *slot = Slot { number, count: slot.count + 1, first: slot.first.min(time), last: slot.last.max(time) };
            }
            Err(index) => self.slots.insert(index, Slot { number, count: 1, first: time, last: time }),
        }
        found.is_err()
    }

    /// Its slots, merged into wider ones and numbered in that width.
    fn slots(&self, seconds: u32) -> impl Iterator<Item = Slot> {
        let number = move |slot: &Slot| slot.number.div_euclid(i64::from(seconds / SLOT_SECONDS[0]));
        self.slots.chunk_by(move |current, next| number(current) == number(next)).map(move |slots| Slot {
            number: number(&slots[0]),
            count: slots.iter().map(|slot| slot.count).sum(),
            first: slots[0].first,
            last: slots[slots.len() - 1].last,
        })
    }

    fn encode(&self, encoding: &Encoding, out: &mut TableWriter) -> Option<()> {
        let nanos = i64::from(encoding.seconds) * SECOND;
        let mut next = encoding.start.div_euclid(nanos);
        out.number(self.slots(encoding.seconds).count() as u64);
        for slot in self.slots(encoding.seconds) {
            out.number(u64::try_from(slot.number - next).ok()?);
            out.number(slot.count);
            if encoding.is_exact {
                out.number(slot.first.rem_euclid(nanos).cast_unsigned());
                if slot.count > 1 {
                    out.number(slot.last.abs_diff(slot.first));
                }
            }
            next = slot.number + 1;
        }
        let (time, sequence, index) = self.newest;
        if !encoding.is_exact {
            out.number(time.rem_euclid(nanos).cast_unsigned());
        }
        out.number(sequence - encoding.first_sequence);
        out.number(index as u64);
        Some(())
    }
}
