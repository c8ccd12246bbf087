//! Runs [`LabelSteps`] on the columns of shredded lines.
//!
//! Each label of a slice becomes a column of keys, which are equal only for equal texts. A filter, an `unwrap` or a
//! grouping is evaluated on texts only for keys that it has not seen recently.
//!
//! Start at [`LabelColumns::select`].

use super::TextRow;
use super::label_sources::{GroupSources, KNOWN_BYTES_MAX, MARKS_BYTES, SKELETONS_MAX, SourceFinder};
use crate::limits::ENTRY_BYTES;
use crate::scan::{Held, Matches};
use arrow_array::Array;
use engine::{AttributeColumn, BodyKind, Mark};
use filter::limits::SLICE_RECORDS;
use filter::{QueryError, QueryGuard, RowFilter, Stop};
use logql::{LabelSteps, StreamLabel};
use model::Severity;
use std::collections::HashMap;

/// How many results a [`Recent`] keeps.
const RECENT_SLOTS: usize = 2_048;
/// The cost of one label of one record.
const WORK_PER_LABEL: usize = 16;

/// Stands for the text of a label within one row group.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Key {
    /// [`EMPTY`], [`FIXED`], or a column and its decimals.
    source: u32,
    /// The number of a stream's labels, the code of a string, or the bits of a scalar.
    bits: u64,
}

const EMPTY: u32 = 0;
const FIXED: u32 = 1;

/// One worker's state for the label steps of a plan.
#[derive(Debug)]
pub(super) struct LabelColumns {
    pub(super) steps: LabelSteps,
    filters: Vec<(RowFilter, Recent<bool>)>,
    samples: Recent<Option<f64>>,
    series: Recent<usize>,
    finder: SourceFinder,
    /// The number of the open row group, and its sources.
    group: (u64, Option<GroupSources>),
    streams: StreamLabels,
    /// By record of the slice, then by label.
    keys: Vec<Key>,
    /// By label.
    texts: Vec<Vec<u8>>,
    charged_bytes: u64,
}

/// The labels of the streams and severities of a row group, numbered as they are met.
#[derive(Debug, Default)]
struct StreamLabels {
    numbers: HashMap<(u32, u8), usize, basics::TextHash>,
    labels: Vec<Vec<StreamLabel>>,
    bytes: u64,
}

/// The matches of a slice that the filters did not reject.
#[derive(Debug, Default)]
pub(super) struct Selected<'a> {
    /// Those that passed, ascending.
    pub(super) passed: Vec<usize>,
    /// Those that need an entry, ascending.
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
            samples: Recent::default(),
            series: Recent::default(),
            finder: SourceFinder::new(&steps),
            group: (u64::MAX, None),
            streams: StreamLabels::default(),
            keys: Vec::new(),
            texts: vec![Vec::new(); steps.labels.len()],
            charged_bytes: 0,
            steps,
        })
    }

    /// Applies the filters. Nothing is selected from a damaged row group.
    pub(super) fn select<'a>(
        &mut self,
        matches: &Matches<'a>,
        held: &mut Held<'_>,
        guard: &QueryGuard,
    ) -> Result<Selected<'a>, Stop> {
        let batch = matches.columns().batch();
        let Some((lines, number)) = batch.shredded().zip(batch.opened_number()) else {
            return Ok(Selected::all(matches));
        };
        if self.group.0 != number {
            self.streams = StreamLabels::default();
            self.charge(lines.skeletons().texts().len(), held)?;
            self.group = (number, self.finder.find(&self.steps, batch, guard)?);
        }
        let mut selected = self.fill_keys(matches, guard)?;
        self.charge(lines.skeletons().texts().len(), held)?;
        if matches.is_damaged() {
            return Ok(Selected::default());
        }
        for ((filter, recent), (_, labels)) in self.filters.iter_mut().zip(&self.steps.filters) {
            guard.spend(selected.passed.len() * WORK_PER_LABEL)?;
            let mut passed = Vec::with_capacity(selected.passed.len());
            for &row in &selected.passed {
                let keys = selected.keys(&self.keys, self.texts.len(), row);
                let passes = recent.get(number, keys, labels, || {
                    selected.put_texts(row, keys, labels, &self.streams, &mut self.texts);
                    let index_of = |name: &str| labels.iter().find(|label| *self.steps.labels[**label] == *name);
                    let label = |name: &str| index_of(name).map_or("", |label| as_text(&self.texts[*label]));
                    filter.matches(&TextRow { line: "", label: &label }, guard)
                })?;
                passed.extend(passes.then_some(row));
            }
            selected.passed = passed;
        }
        Ok(selected)
    }

    /// The unwrapped value of a record that passed.
    #[inline]
    #[expect(clippy::cast_precision_loss, reason = "parsing its digits rounds alike")]
    pub(super) fn sample(&mut self, selected: &Selected<'_>, row: usize) -> Result<Option<f64>, Stop> {
        let Some(label) = self.steps.unwrapped() else { return Ok(None) };
        let keys = selected.keys(&self.keys, self.texts.len(), row);
        match keys[label].mark().and_then(|mark| selected.values[mark.column]).filter(|_| self.steps.unwraps_number()) {
            Some(AttributeColumn::Int(numbers)) => Ok(Some(numbers.value(row) as f64)),
            Some(AttributeColumn::Double(numbers)) => Ok(Some(numbers.value(row))),
            Some(AttributeColumn::Str(_) | AttributeColumn::Bool(_)) | None => {
                self.samples.get(self.group.0, keys, &[label], || {
                    selected.put_texts(row, keys, &[label], &self.streams, &mut self.texts);
                    Ok(self.steps.sample(as_text(&self.texts[label])))
                })
            }
        }
    }

    /// The series of a record that passed. `number` gets the names and values of the grouped labels.
    #[inline]
    pub(super) fn series(
        &mut self,
        selected: &Selected<'_>,
        row: usize,
        number: impl FnOnce(&mut dyn Iterator<Item = (&str, &str)>) -> Result<usize, Stop>,
    ) -> Result<usize, Stop> {
        let labels = self.steps.grouped.as_deref().unwrap_or_default();
        let keys = selected.keys(&self.keys, self.texts.len(), row);
        self.series.get(self.group.0, keys, labels, || {
            selected.put_texts(row, keys, labels, &self.streams, &mut self.texts);
            number(&mut labels.iter().map(|label| (&*self.steps.labels[*label], as_text(&self.texts[*label]))))
        })
    }

    /// Finds the keys of the matches. Those that have all of them count as passed.
    fn fill_keys<'a>(&mut self, matches: &Matches<'a>, guard: &QueryGuard) -> Result<Selected<'a>, Stop> {
        let (columns, rows, label_count) = (matches.columns(), matches.slice.rows(), self.texts.len());
        let Some((sources, lines)) = self.group.1.as_ref().zip(columns.batch().shredded()) else {
            return Ok(Selected::all(matches));
        };
        let mut selected = Selected { first_row: rows.start, ..Selected::default() };
        let mask =
            sources.possible.as_ref().map_or(matches.mask, |possible| matches.slice.mask(possible).and(matches.mask));
        if mask.is_empty() {
            return Ok(selected);
        }
        guard.spend(mask.count() * label_count * WORK_PER_LABEL)?;
        selected.values.resize(lines.keys().len(), None);
        sources.columns.iter().for_each(|column| selected.values[*column] = Some(lines.values(*column)));
        self.keys.resize(rows.len() * label_count, Key::default());
        let (streams, severities) = (columns.batch().stream_indexes(), columns.severity());
        let (skeletons, body_keys, may_be_empty) = (lines.skeletons(), lines.keys(), self.steps.reads_only_fields());
        let mut last = (None, 0);
        mask.for_each_row(|index| {
            let row = rows.start + index;
            let has_attribute = sources.with_attribute.as_ref().is_some_and(|rows| rows.value(row));
            let Some(marks) = sources.marks_at(skeletons, row).filter(|_| !has_attribute) else {
                return selected.undecided.push(row);
            };
            let own = (streams[row], severities[row]);
            if last.0 != Some(own) {
                let stream = &columns.batch().streams()[own.0 as usize];
                last = (Some(own), self.streams.number(own, || self.steps.of_stream(stream, Severity(own.1).level())));
            }
            let keys = &mut self.keys[index * label_count..][..label_count];
            for ((key, mark), stored) in keys.iter_mut().zip(marks).zip(&self.streams.labels[last.1]) {
                let found = match (stored, mark) {
                    (StreamLabel::Fixed(text), _) if !text.is_empty() => {
                        Some(Key { source: FIXED, bits: last.1 as u64 })
                    }
                    (StreamLabel::Parsed, Some(mark)) => {
                        Key::of(*mark, body_keys[mark.column].kind, selected.values[mark.column], row)
                    }
                    (StreamLabel::Fixed(_) | StreamLabel::Parsed, _) => Some(Key::default()),
                };
                match found.filter(|found| may_be_empty || found.source != EMPTY) {
                    Some(found) => *key = found,
                    None => return selected.undecided.push(row),
                }
            }
            selected.passed.push(row);
        });
        Ok(selected)
    }

    /// Charges the most memory that it has needed so far.
    fn charge(&mut self, skeleton_count: usize, held: &mut Held<'_>) -> Result<(), Stop> {
        let recent_keys =
            self.steps.filters.iter().map(|(_, labels)| labels.len() + 1).sum::<usize>() + self.texts.len() + 4;
        let keys = (RECENT_SLOTS * recent_keys + SLICE_RECORDS * (self.texts.len() + 2)) * size_of::<Key>();
        let needed =
            (keys + KNOWN_BYTES_MAX + skeleton_count.min(SKELETONS_MAX) * MARKS_BYTES) as u64 + self.streams.bytes;
        held.take(needed.saturating_sub(self.charged_bytes))?;
        self.charged_bytes = self.charged_bytes.max(needed);
        Ok(())
    }
}

impl Key {
    /// `None` for a value that only the parser can read.
    #[inline]
    fn of(mark: Mark, kind: BodyKind, values: Option<AttributeColumn<'_>>, row: usize) -> Option<Key> {
        let bits = match values.filter(|values| values.is_present(row))? {
            AttributeColumn::Str(texts) if kind == BodyKind::Json => {
                return (texts.value(row) == "null").then(Key::default);
            }
            AttributeColumn::Str(texts) if texts.value(row).is_empty() => return Some(Key::default()),
            AttributeColumn::Str(texts) => texts.code(row) as u64,
            AttributeColumn::Bool(flags) => flags.value(row).into(),
            AttributeColumn::Int(numbers) => numbers.value(row).cast_unsigned(),
            AttributeColumn::Double(numbers) => numbers.value(row).to_bits(),
        };
        Some(Key { source: u32::from_le_bytes([u8::try_from(mark.column).ok()?, mark.decimals, 1, 0]), bits })
    }

    fn mark(self) -> Option<Mark> {
        let [column, decimals, ..] = self.source.to_le_bytes();
        (self.source > FIXED).then_some(Mark { column: column.into(), decimals })
    }
}

impl StreamLabels {
    fn number(&mut self, of: (u32, u8), labels: impl FnOnce() -> Vec<StreamLabel>) -> usize {
        *self.numbers.entry(of).or_insert_with(|| {
            let labels = labels();
            self.bytes += labels.iter().map(|label| ENTRY_BYTES + label.text().len() as u64).sum::<u64>() + ENTRY_BYTES;
            self.labels.push(labels);
            self.labels.len() - 1
        })
    }
}

impl<'a> Selected<'a> {
    /// Leaves all matches to their entries.
    pub(super) fn all(matches: &Matches<'_>) -> Selected<'a> {
        Selected { undecided: matches.rows().collect(), ..Selected::default() }
    }

    #[inline]
    fn keys<'k>(&self, all: &'k [Key], label_count: usize, row: usize) -> &'k [Key] {
        &all[(row - self.first_row) * label_count..][..label_count]
    }

    /// Sets the texts of some labels to those of a record.
    fn put_texts(&self, row: usize, keys: &[Key], labels: &[usize], streams: &StreamLabels, texts: &mut [Vec<u8>]) {
        for &label in labels {
            let (key, text) = (keys[label], &mut texts[label]);
            text.clear();
            if let Some((mark, values)) = key.mark().and_then(|mark| Some((mark, self.values[mark.column]?))) {
                mark.put(&values, row, text);
            } else if let (FIXED, Ok(number)) = (key.source, usize::try_from(key.bits)) {
                text.extend(streams.labels[number][label].text().bytes());
            }
        }
    }
}

fn as_text(bytes: &[u8]) -> &str {
    str::from_utf8(bytes).expect("a label is a whole string or a number")
}

/// Recent results by the keys of some labels. A collision only costs another evaluation.
#[derive(Debug, Default)]
struct Recent<T> {
    /// Each with the number of its row group.
    results: Vec<Option<(u64, T)>>,
    keys: Vec<Key>,
}

impl<T: Copy> Recent<T> {
    #[inline]
    fn get(
        &mut self,
        group: u64,
        keys: &[Key],
        labels: &[usize],
        evaluate: impl FnOnce() -> Result<T, Stop>,
    ) -> Result<T, Stop> {
        if self.results.is_empty() {
            (self.results, self.keys) = (vec![None; RECENT_SLOTS], vec![Key::default(); RECENT_SLOTS * labels.len()]);
        }
        let own = || labels.iter().map(|label| keys[*label]);
        let mix = |hash: u64, key: Key| {
            (hash.rotate_left(26) ^ key.bits ^ u64::from(key.source) << 32).wrapping_mul(0x9e37_79b9_7f4a_7c15)
        };
        let slot = usize::try_from(own().fold(0, mix) >> (u64::BITS - RECENT_SLOTS.ilog2())).unwrap_or(0);
        let known = &mut self.keys[slot * labels.len()..][..labels.len()];
        match self.results[slot] {
            Some((number, result)) if number == group && own().eq(known.iter().copied()) => Ok(result),
            _ => {
                let result = evaluate()?;
                known.iter_mut().zip(own()).for_each(|(known, key)| *known = key);
                Ok(self.results[slot].insert((group, result)).1)
            }
        }
    }
}
