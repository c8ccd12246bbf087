//! Where the records of a shredded batch have the labels that `| json` or `| logfmt` would give them.
//!
//! The real parsers decide, once for each skeleton ([`engine::Mark`]). Whatever is in doubt is left to a record's entry.

use crate::skeleton_cache::{ENTRY_BYTES, SkeletonCache};
use arrow_array::Array;
use arrow_buffer::BooleanBuffer;
use basics::TextHash;
use engine::{Batch, BodyKind, Mark, ShreddedLines};
use filter::{QueryGuard, Stop};
use logql::{LabelSteps, StreamLabel};
use model::{Field, Filter, Level};
use std::collections::{BTreeSet, HashSet};
use std::rc::Rc;
use std::sync::Arc;

/// In a row group with more skeletons, each line is parsed. Parsing a skeleton costs as much as parsing a few lines.
pub(super) const SKELETONS_MAX: usize = 4_096;
/// Most streams that a worker remembers from one batch of the head to the next.
pub(super) const STREAMS_MAX: usize = 1_024;

/// For each label its column in the lines of a skeleton, if they have the label. `None` when they need entries.
pub(super) type Marks = Option<Rc<[Option<Mark>]>>;

/// The sources of the labels in one row group.
#[derive(Debug)]
pub(super) struct GroupSources {
    /// By the code of a skeleton.
    marks: Vec<Marks>,
    /// For lines without fields.
    plain: Marks,
    /// By label, the distinct marks of the lines that need no entry.
    pub(super) distinct: Vec<Vec<Option<Mark>>>,
    /// The records that need an entry, for their line or for an attribute that affects a label; `None` for none.
    pub(super) undecided: Option<BooleanBuffer>,
    /// The only records that may pass the filters, where the index or a quick search can tell.
    pub(super) possible: Option<BooleanBuffer>,
}

/// Finds the sources of one row group after another.
#[derive(Debug, Default)]
pub(super) struct SourceFinder {
    required: Option<RequiredValue>,
    known: SkeletonCache<Marks>,
    /// The addresses of the streams that `are_parsed` holds for. The snapshot keeps them alive.
    streams: HashSet<usize, TextHash>,
    /// The address of the list of streams of the last batch.
    stream_list: usize,
    /// By label: no stream or level affects it.
    pub(super) are_parsed: Vec<bool>,
}

/// A value that a label must have.
#[derive(Debug)]
struct RequiredValue {
    label: usize,
    value: Box<str>,
    word_keys: Vec<u64>,
}

impl SourceFinder {
    pub(super) fn new(steps: &LabelSteps) -> SourceFinder {
        let required = steps.filters.iter().find_map(|(filter, labels)| {
            let (name, value) = required_value(filter)?;
            let label = labels.iter().copied().find(|label| *steps.labels[*label] == *name)?;
            Some(RequiredValue { label, value: value.into(), word_keys: filter::variable_keys(value) })
        });
        SourceFinder { required: if steps.reads_only_fields() { required } else { None }, ..SourceFinder::default() }
    }

    /// `None` when all records of the batch need entries.
    pub(super) fn find(
        &mut self,
        steps: &LabelSteps,
        batch: &Batch,
        guard: &QueryGuard,
    ) -> Result<Option<GroupSources>, Stop> {
        let lines = batch.field_columns().filter(|lines| lines.skeletons().texts().len() <= SKELETONS_MAX);
        let Some(lines) = lines else { return Ok(None) };
        self.add_streams(steps, batch, guard)?;
        self.known.begin(lines);
        let mut marks: Vec<Marks> = Vec::with_capacity(lines.skeletons().texts().len());
        for format in lines.skeletons().texts().iter().map(Option::unwrap_or_default) {
            marks.push(self.known.get(format, guard, || compute_marks(steps, lines, format, guard))?);
        }
        let skeletons = lines.skeletons();
        let plain: Marks = steps.ignores_plain_lines().then(|| vec![None; steps.labels.len()].into());
        let used = || marks.iter().chain(skeletons.nulls().map(|_| &plain));
        let distinct = (0..steps.labels.len()).map(|label| {
            let distinct: BTreeSet<_> = used().flatten().map(|marks| marks[label]).collect();
            distinct.into_iter().collect()
        });
        let distinct = distinct.collect();
        let lacks_marks = used().any(Option::is_none);
        let mut sources =
            GroupSources { marks, plain, distinct, undecided: with_attribute(steps, batch, guard)?, possible: None };
        if lacks_marks {
            let unmarked = BooleanBuffer::collect_bool(batch.len(), |row| sources.marks_at(skeletons, row).is_none());
            sources.undecided = Some(sources.undecided.iter().fold(unmarked, |all, rows| &all | rows));
        }
        sources.possible = self.possible(&sources, lines, batch.len());
        Ok(Some(sources))
    }

    /// Finds out which labels the streams of a batch affect.
    fn add_streams(&mut self, steps: &LabelSteps, batch: &Batch, guard: &QueryGuard) -> Result<(), Stop> {
        let list = batch.streams().as_ptr().addr();
        if self.stream_list == list {
            return Ok(());
        }
        // The batches of the head have most of their streams in common, and parts have none.
        if batch.group().is_some() || self.streams.is_empty() || self.streams.len() > STREAMS_MAX {
            self.streams = HashSet::default();
            self.are_parsed = vec![true; steps.labels.len()];
        }
        for stream in batch.streams() {
            if batch.group().is_none() && !self.streams.insert(Arc::as_ptr(stream).addr()) {
                continue;
            }
            guard.spend(ENTRY_BYTES)?;
            for level in [None, Some(Level::Info)] {
                for (is_parsed, label) in self.are_parsed.iter_mut().zip(steps.for_stream(stream, level)) {
                    *is_parsed &= label == StreamLabel::Parsed;
                }
            }
        }
        self.stream_list = list;
        Ok(())
    }

    fn possible(&self, sources: &GroupSources, lines: ShreddedLines<'_>, records: usize) -> Option<BooleanBuffer> {
        let RequiredValue { label, value, word_keys } =
            self.required.as_ref().filter(|required| self.are_parsed[required.label])?;
        let mut possible = sources.undecided.clone().unwrap_or_else(|| BooleanBuffer::new_unset(records));
        for &Mark { column, .. } in sources.distinct[*label].iter().flatten() {
            if lines.keys()[column].kind != BodyKind::Str {
                return None;
            }
            if lines.may_hold_words(column, word_keys) {
                possible = &possible | &lines.equal_to(column, std::slice::from_ref(value))?;
            }
        }
        Some(possible)
    }
}

impl GroupSources {
    /// The marks of a record's line.
    #[inline]
    pub(super) fn marks_at(&self, skeletons: engine::Strings<'_>, row: usize) -> Option<&[Option<Mark>]> {
        if skeletons.is_valid(row) { &self.marks[skeletons.code(row)] } else { &self.plain }.as_deref()
    }
}

fn compute_marks(
    steps: &LabelSteps,
    lines: ShreddedLines<'_>,
    format: &str,
    guard: &QueryGuard,
) -> Result<Marks, Stop> {
    let parse = |blank: Option<usize>| {
        guard.spend(format.len())?;
        let line = lines.marked_line(format, blank).filter(|line| !line.is_empty());
        line.map_or(Ok(None), |line| steps.parse(&line, &|work| guard.spend(work)))
    };
    let Some(texts) = parse(None)? else { return Ok(None) };
    let marks: Rc<[Option<Mark>]> = texts.iter().map(|text| lines.mark(text)).collect();
    for (label, mark) in marks.iter().enumerate() {
        let has_no_other_source = match mark {
            // Where the value is empty, another field could give the label.
            Some(mark) => parse(Some(mark.column))?.is_some_and(|texts| texts[label].is_empty()),
            None => texts[label].is_empty(),
        };
        if !has_no_other_source {
            return Ok(None);
        }
    }
    Ok(Some(marks))
}

/// `None` when no record has an attribute that affects a label.
fn with_attribute(steps: &LabelSteps, batch: &Batch, guard: &QueryGuard) -> Result<Option<BooleanBuffer>, Stop> {
    if batch.group().is_some_and(|group| !group.may_have_key(&|key| steps.reads_attribute(key))) {
        return Ok(None);
    }
    let keys = batch.typed_column_keys().enumerate().filter(|(_, key)| steps.reads_attribute(key));
    let typed: Vec<_> = keys.map(|(number, _)| batch.typed_column(number)).collect();
    let rest = batch.rest();
    guard.spend(batch.len() + rest.len() * super::keys::WORK_PER_KEY)?;
    Ok(Some(BooleanBuffer::collect_bool(batch.len(), |row| {
        typed.iter().any(|column| column.is_present(row))
            || rest.entries(row).any(|entry| steps.reads_attribute(rest.key(entry)))
    })))
}

/// A label, and the value that it has in every entry that passes a filter.
fn required_value(filter: &Filter) -> Option<(&str, &str)> {
    match filter {
        Filter::And(parts) => parts.iter().find_map(required_value),
        Filter::Or(parts) if parts.len() == 1 => required_value(&parts[0]),
        Filter::Equals { field: Field::Attribute(name), value } => Some((name, value)),
        _ => None,
    }
}
