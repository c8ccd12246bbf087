//! Runs [`LabelSteps`] on the columns of shredded lines.
//!
//! Each label of a slice becomes a column of keys, which are equal only for equal texts. A filter or a grouping
//! is evaluated on texts only for keys that it has not seen recently.
//!
//! Start at [`LabelColumns::select`].

use super::TextRow;
use super::label_sources::{GroupSources, SKELETONS_MAX, STREAMS_MAX, SourceFinder};
use crate::limits::ENTRY_BYTES;
use crate::scan::{HeldMemory, Matches};
use crate::skeleton_cache;
use arrow_array::Array;
use arrow_buffer::BooleanBuffer;
use engine::{AttributeColumn, BodyKind, Mark};
use filter::limits::SLICE_RECORDS;
use filter::{QueryError, QueryGuard, RowBitmap, RowFilter, Stop};
use logql::{LabelSteps, StreamLabel};
use model::Severity;
use record_store::RecordColumns;
use std::collections::HashMap;
use std::sync::Arc;

/// How many results a [`Recent`] keeps.
const RECENT_SLOTS: usize = 2_048;
/// The cost of one label of one record.
const WORK_PER_LABEL: usize = 16;

/// Stands for the text of a label within one generation of [`LabelColumns`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Key {
    /// Zero, [`FIXED`], or a column and its decimals.
    source: u32,
    /// The number of a stream's labels, the code of a string, or the bits of a scalar.
    bits: u64,
}

const EMPTY: Key = Key { source: 0, bits: 0 };
/// The key of a value that only the parser can read.
const UNKNOWN: Key = Key { source: 0, bits: 1 };
/// The source of a stream's labels.
const FIXED: u32 = 1;

/// One worker's state for the label steps of a plan.
#[derive(Debug)]
pub(super) struct LabelColumns {
    pub(super) steps: LabelSteps,
    filters: Vec<(RowFilter, Recent<bool>)>,
    series: Recent<usize>,
    finder: SourceFinder,
    /// The number of the open row group, and its sources.
    group: (u64, Option<GroupSources>),
    streams: StreamLabels,
    /// Counts the switches between row groups. Keys are comparable only between two switches, because a scan may
    /// return to a row group, and its streams are then numbered anew.
    generation: u64,
    /// By label, then by record of the slice.
    keys: Vec<Vec<Key>>,
    /// By label.
    texts: Vec<Vec<u8>>,
    charged_bytes: u64,
}

/// The labels of the streams and severities of a row group or of the head, numbered as they are met.
#[derive(Debug, Default)]
struct StreamLabels {
    /// By the address of a stream, which the snapshot keeps alive.
    numbers: HashMap<(usize, u8), usize, basics::TextHash>,
    labels: Vec<Vec<StreamLabel>>,
    bytes: u64,
}

/// The matches of a slice that the filters did not reject.
#[derive(Debug, Default)]
pub(super) struct SelectedMatches<'a> {
    /// Those that passed, ascending.
    pub(super) passed: Vec<usize>,
    /// Those that need an entry.
    pub(super) undecided: Vec<usize>,
    first_row: usize,
    /// By column.
    values: Vec<Option<AttributeColumn<'a>>>,
}

impl LabelColumns {
    pub(super) fn new(steps: LabelSteps) -> Result<LabelColumns, QueryError> {
        let filters = steps.filters.iter().map(|(filter, _)| Ok((RowFilter::compile(filter)?, Recent::default())));
        Ok(LabelColumns {
            filters: filters.collect::<Result<_, QueryError>>()?,
            series: Recent::default(),
            finder: SourceFinder::new(&steps),
            group: (u64::MAX, None),
            streams: StreamLabels::default(),
            generation: 0,
            keys: vec![Vec::new(); steps.labels.len()],
            texts: vec![Vec::new(); steps.labels.len()],
            charged_bytes: 0,
            steps,
        })
    }

    /// Applies the filters. Fails if a column that they need is unreadable.
    pub(super) fn select<'a>(
        &mut self,
        matches: &Matches<'a>,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<SelectedMatches<'a>, Stop> {
        let columns = matches.slice.columns();
        let batch = columns.batch();
        guard.spend(batch.shredding_work())?;
        let Some((lines, number)) = batch.field_columns().zip(batch.opened_number()) else {
            return Ok(SelectedMatches::all(matches));
        };
        if self.group.0 != number {
            if batch.group().is_some() || self.streams.labels.len() > STREAMS_MAX {
                self.streams = StreamLabels::default();
            }
            self.generation += 1;
            self.charge(lines.skeletons().texts().len(), held)?;
            self.group = (number, self.finder.find(&self.steps, batch, guard)?);
        }
        let Some(sources) = &self.group.1 else { return Ok(SelectedMatches::all(matches)) };
        let mut selected = SelectedMatches::new(matches, sources, lines.keys().len());
        let mut is_filled = vec![false; self.texts.len()];
        // A label is read only for the records that passed the filters before its first use.
        for step in 0..=self.filters.len() {
            for (label, is_filled) in is_filled.iter_mut().enumerate() {
                let is_used = self.steps.filters.get(step).is_none_or(|(_, labels)| labels.contains(&label));
                if is_used && !selected.passed.is_empty() && !std::mem::replace(is_filled, true) {
                    guard.spend(selected.passed.len() * WORK_PER_LABEL)?;
                    self.fill_keys(label, columns, &mut selected);
                }
            }
            self.apply_filter(step, &mut selected, guard)?;
        }
        self.charge(lines.skeletons().texts().len(), held)?;
        columns.check()?;
        Ok(selected)
    }

    /// The unwrapped value of each record that passed.
    #[expect(clippy::cast_precision_loss, reason = "parsing its digits rounds alike")]
    pub(super) fn samples(&mut self, selected: &SelectedMatches<'_>) -> Vec<Option<f64>> {
        let Some(label) = self.steps.unwrapped() else { return vec![None; selected.passed.len()] };
        let keys = &self.keys[label];
        let is_number = self.steps.unwraps_number();
        selected
            .passed
            .iter()
            .map(|&row| {
                let key = keys[row - selected.first_row];
                if is_number {
                    match key.mark().and_then(|mark| selected.values[mark.column].as_ref()) {
                        Some(AttributeColumn::Int(_)) => return Some(key.bits.cast_signed() as f64),
                        Some(AttributeColumn::Double(_)) => return Some(f64::from_bits(key.bits)),
                        Some(AttributeColumn::Str(texts)) => return self.steps.sample(texts.value(row)),
                        Some(AttributeColumn::Bool(_)) | None => {}
                    }
                }
                selected.put_texts(row, &self.keys, &[label], &self.streams, &mut self.texts);
                self.steps.sample(as_text(&self.texts[label]))
            })
            .collect()
    }

    /// The series of each record that passed. `number` gets the names and values of the grouped labels.
    pub(super) fn series(
        &mut self,
        selected: &SelectedMatches<'_>,
        mut number: impl FnMut(&mut dyn Iterator<Item = (&str, &str)>) -> Result<usize, Stop>,
    ) -> Result<Vec<usize>, Stop> {
        let labels = self.steps.grouped.as_deref().unwrap_or_default();
        self.series.map(self.generation, selected, &self.keys, labels, &mut |row| {
            selected.put_texts(row, &self.keys, labels, &self.streams, &mut self.texts);
            number(&mut labels.iter().map(|label| (&*self.steps.labels[*label], as_text(&self.texts[*label]))))
        })
    }

    fn apply_filter(
        &mut self,
        step: usize,
        selected: &mut SelectedMatches<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let Some(((filter, recent), (_, labels))) = self.filters.get_mut(step).zip(self.steps.filters.get(step)) else {
            return Ok(());
        };
        guard.spend(selected.passed.len() * WORK_PER_LABEL)?;
        let passes = recent.map(self.generation, selected, &self.keys, labels, &mut |row| {
            selected.put_texts(row, &self.keys, labels, &self.streams, &mut self.texts);
            let index_of = |name: &str| labels.iter().find(|label| *self.steps.labels[**label] == *name);
            let label = |name: &str| index_of(name).map_or("", |label| as_text(&self.texts[*label]));
            filter.matches(&TextRow { line: "", label: &label }, guard)
        })?;
        let mut passes = passes.into_iter();
        selected.passed.retain(|_| passes.next() == Some(true));
        Ok(())
    }

    /// Finds the keys of a label for the records that passed so far. Those without one become undecided.
    fn fill_keys<'a>(&mut self, label: usize, columns: RecordColumns<'a>, selected: &mut SelectedMatches<'a>) {
        let Some((sources, lines)) = self.group.1.as_ref().zip(columns.batch().field_columns()) else { return };
        let keys = &mut self.keys[label];
        let first = selected.first_row;
        let skeletons = lines.skeletons();
        keys.resize(SLICE_RECORDS, EMPTY);
        let distinct = &sources.distinct[label];
        let mut may_lack = !self.steps.reads_only_fields();
        for mark in distinct {
            let has_mark = |row: &usize| sources.marks_at(skeletons, *row).is_some_and(|marks| marks[label] == *mark);
            let some: Option<Vec<usize>> =
                (distinct.len() > 1).then(|| selected.passed.iter().copied().filter(has_mark).collect());
            let mut column = KeyColumn { keys, first, rows: some.as_ref().unwrap_or(&selected.passed) };
            let Some(mark) = *mark else {
                column.fill(|_| EMPTY);
                continue;
            };
            let values = *selected.values[mark.column].insert(lines.values(mark.column));
            may_lack |= !column.read(mark, lines.keys()[mark.column].kind, values);
        }
        if !self.finder.are_parsed[label] {
            let streams = columns.batch().stream_indexes();
            let severities = columns.severity();
            let mut last = (None, 0);
            for &row in &selected.passed {
                let row_key = (streams[row], severities[row]);
                if last.0 != Some(row_key) {
                    let stream = &columns.batch().streams()[streams[row] as usize];
                    let labels = || self.steps.for_stream(stream, Severity(severities[row]).level());
                    last = (Some(row_key), self.streams.number((Arc::as_ptr(stream).addr(), severities[row]), labels));
                }
                if let StreamLabel::Fixed(text) = &self.streams.labels[last.1][label] {
                    keys[row - first] =
                        if text.is_empty() { EMPTY } else { Key { source: FIXED, bits: last.1 as u64 } };
                }
            }
        }
        if may_lack {
            let lacks = |key: Key| key == UNKNOWN || !self.steps.reads_only_fields() && key == EMPTY;
            selected.undecided.extend(selected.passed.extract_if(.., |row| lacks(keys[*row - first])));
        }
    }

    /// Charges the most memory that it has needed so far.
    fn charge(&mut self, skeleton_count: usize, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let recent_keys =
            self.steps.filters.iter().map(|(_, labels)| labels.len() + 1).sum::<usize>() + self.texts.len() + 4;
        let keys = (RECENT_SLOTS * recent_keys + SLICE_RECORDS * (self.texts.len() + 2)) * size_of::<Key>();
        let marks = skeleton_count.min(SKELETONS_MAX) * skeleton_cache::ENTRY_BYTES;
        let addresses = 4 * STREAMS_MAX * size_of::<usize>();
        let needed = (keys + marks + addresses) as u64 + self.streams.bytes;
        held.take(needed.saturating_sub(self.charged_bytes))?;
        self.charged_bytes = self.charged_bytes.max(needed);
        Ok(())
    }
}

/// The keys of one label in some records of a slice.
struct KeyColumn<'k> {
    keys: &'k mut [Key],
    first: usize,
    rows: &'k [usize],
}

impl KeyColumn<'_> {
    #[inline]
    fn fill(&mut self, key: impl Fn(usize) -> Key) {
        for row in self.rows {
            self.keys[row - self.first] = key(*row);
        }
    }

    /// Takes the keys from a column. False when some may be [`UNKNOWN`].
    fn read(&mut self, mark: Mark, kind: BodyKind, values: AttributeColumn<'_>) -> bool {
        let source = u32::from_le_bytes([mark.column.to_le_bytes()[0], mark.decimals, 1, 0]);
        let key = |bits| Key { source, bits };
        match values {
            // Only damage leaves a mark without a value, and the record's entry reports it.
            _ if values.nulls().is_some_and(|nulls| self.rows.iter().any(|row| nulls.is_null(*row))) => {
                self.fill(|_| UNKNOWN);
                return false;
            }
            AttributeColumn::Str(texts) if kind == BodyKind::Json => {
                self.fill(|row| if texts.value(row) == "null" { EMPTY } else { UNKNOWN })
            }
            AttributeColumn::Str(texts) => {
                let ends = texts.texts().value_offsets();
                self.fill(|row| {
                    let code = texts.code(row);
                    if ends[code] == ends[code + 1] { EMPTY } else { key(code as u64) }
                });
            }
            AttributeColumn::Bool(flags) => self.fill(|row| key(flags.value(row).into())),
            AttributeColumn::Int(numbers) => self.fill(|row| key(numbers.values()[row].cast_unsigned())),
            AttributeColumn::Double(numbers) => self.fill(|row| key(numbers.values()[row].to_bits())),
        }
        kind != BodyKind::Json
    }
}

impl Key {
    fn mark(self) -> Option<Mark> {
        let [column, decimals, ..] = self.source.to_le_bytes();
        (self.source > FIXED).then_some(Mark { column: column.into(), decimals })
    }
}

impl StreamLabels {
    fn number(&mut self, of: (usize, u8), labels: impl FnOnce() -> Vec<StreamLabel>) -> usize {
        *self.numbers.entry(of).or_insert_with(|| {
            let labels = labels();
            self.bytes += labels.iter().map(|label| ENTRY_BYTES + label.text().len() as u64).sum::<u64>() + ENTRY_BYTES;
            self.labels.push(labels);
            self.labels.len() - 1
        })
    }
}

impl<'a> SelectedMatches<'a> {
    /// Leaves all matches to their entries.
    pub(super) fn all(matches: &Matches<'_>) -> SelectedMatches<'a> {
        SelectedMatches { undecided: matches.rows().collect(), ..SelectedMatches::default() }
    }

    /// Starts with the matches that `sources` has not ruled out. Those that need an entry are undecided.
    fn new(matches: &Matches<'_>, sources: &GroupSources, column_count: usize) -> SelectedMatches<'a> {
        let all = matches.slice.rows();
        let mask_of =
            |rows: &Option<BooleanBuffer>| rows.as_ref().map(|rows| matches.slice.mask(rows).and(matches.mask));
        let undecided = mask_of(&sources.undecided).unwrap_or(RowBitmap::EMPTY);
        let passed = list_rows(&all, mask_of(&sources.possible).unwrap_or(matches.mask).and_not(undecided));
        SelectedMatches {
            passed,
            undecided: list_rows(&all, undecided),
            first_row: all.start,
            values: vec![None; column_count],
        }
    }

    /// Sets the texts of some labels to those of a record.
    fn put_texts(
        &self,
        row: usize,
        keys: &[Vec<Key>],
        labels: &[usize],
        streams: &StreamLabels,
        texts: &mut [Vec<u8>],
    ) {
        for &label in labels {
            let key = keys[label][row - self.first_row];
            let text = &mut texts[label];
            text.clear();
            if let Some((mark, values)) = key.mark().and_then(|mark| Some((mark, self.values[mark.column]?))) {
                mark.put(&values, row, text);
            } else if let (FIXED, Ok(number)) = (key.source, usize::try_from(key.bits)) {
                text.extend(streams.labels[number][label].text().bytes());
            }
        }
    }
}

/// Lists the row numbers that a mask selects from `all`.
fn list_rows(all: &std::ops::Range<usize>, mask: RowBitmap) -> Vec<usize> {
    if mask.count() == all.len() { all.clone().collect() } else { mask.rows().map(|row| all.start + row).collect() }
}

fn as_text(bytes: &[u8]) -> &str {
    str::from_utf8(bytes).expect("a label is a whole string or a number")
}

/// Recent results by the keys of some labels. A collision only costs another evaluation.
#[derive(Debug, Default)]
struct Recent<T> {
    /// Each with its generation.
    results: Vec<(u64, T)>,
    keys: Vec<Key>,
}

impl<T: Copy + Default> Recent<T> {
    /// The result for each record that passed. `evaluate` gets the row of a record whose keys are not recent.
    fn map(
        &mut self,
        generation: u64,
        selected: &SelectedMatches<'_>,
        keys: &[Vec<Key>],
        labels: &[usize],
        evaluate: &mut dyn FnMut(usize) -> Result<T, Stop>,
    ) -> Result<Vec<T>, Stop> {
        // The loops over few labels are unrolled.
        match &Vec::from_iter(labels.iter().map(|label| &keys[*label][..]))[..] {
            &[only] => self.map_columns(generation, selected, &[only], evaluate),
            &[first, second] => self.map_columns(generation, selected, &[first, second], evaluate),
            columns => self.map_columns(generation, selected, columns, evaluate),
        }
    }

    #[inline(always)]
    fn map_columns(
        &mut self,
        generation: u64,
        selected: &SelectedMatches<'_>,
        columns: &[&[Key]],
        evaluate: &mut dyn FnMut(usize) -> Result<T, Stop>,
    ) -> Result<Vec<T>, Stop> {
        self.results.resize(RECENT_SLOTS, (u64::MAX, T::default()));
        self.keys.resize(RECENT_SLOTS * columns.len(), EMPTY);
        let mut results = vec![T::default(); selected.passed.len()];
        for (result, row) in results.iter_mut().zip(&selected.passed) {
            let row_labels = || columns.iter().map(|keys| keys[row - selected.first_row]);
            let slot =
                usize::try_from(row_labels().fold(0, mix_key) >> (u64::BITS - RECENT_SLOTS.ilog2())).unwrap_or(0);
            let known = &mut self.keys[slot * columns.len()..][..columns.len()];
            if self.results[slot].0 != generation || row_labels().zip(&*known).any(|(key, known)| key != *known) {
                self.results[slot] = (generation, evaluate(*row)?);
                for (known, key) in known.iter_mut().zip(row_labels()) {
                    *known = key;
                }
            }
            *result = self.results[slot].1;
        }
        Ok(results)
    }
}

/// Folds a key into a multiplicative hash.
fn mix_key(hash: u64, key: Key) -> u64 {
    (hash.rotate_left(26) ^ key.bits ^ u64::from(key.source) << 32).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}
