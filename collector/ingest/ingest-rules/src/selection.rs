//! Decides which rules select which records of a decoded request.
//!
//! Queries run on columns, with the code of a search. A query must see the changes of earlier rules, which the columns lack. So a
//! pass ends before the first rule whose result such a change could alter, and the next pass decodes the changed request.
//!
//! A rule that names its services tests only their records, so a rule for each service costs no more than one for all.

use crate::rule::{ORIGINAL_KEY, Rule, Source, Step, Syntax, Target, conditions};
use basics::TextHash;
use engine::Batch;
use filter::limits::SLICE_RECORDS;
use filter::{CompiledFilter, QueryGuard, RowBitmap, Slice, Stop};
use model::{Field, Filter, SAMPLE_RATE_KEY};
use record_store::RecordColumns;
use std::collections::HashMap;
use std::sync::Arc;

const WORD_BITS: usize = u64::BITS as usize;

/// The result of one pass.
pub(crate) struct Selection {
    /// How many of the rules it has decided.
    pub(crate) rule_count: usize,
    /// The rules before this index have relied on [`ParsedKeys::KeepService`].
    pub(crate) trusting_count: usize,
    /// For each record of the request, a bit for each rule that selects it.
    bits: Vec<u64>,
    words_per_record: usize,
}

/// What is assumed about the attributes that `parse json` and `parse logfmt` make.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ParsedKeys {
    /// None of them gives a record another service. That nearly always holds, and the caller checks it.
    KeepService,
    MayNameService,
}

/// A record as its batch and its row.
type Row = (usize, usize);

/// The records of each service, in the order of batches and rows.
type ServiceRows<'b> = HashMap<&'b str, Vec<Row>, TextHash>;

impl Selection {
    pub(crate) fn record_count(&self) -> usize {
        self.bits.len() / self.words_per_record
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.bits.iter().all(|word| *word == 0)
    }

    /// The indexes of the rules that select a record, ascending.
    pub(crate) fn rules_of(&self, record: usize) -> impl Iterator<Item = usize> {
        set_bits(self.words(record))
    }

    fn words(&self, record: usize) -> &[u64] {
        &self.bits[record * self.words_per_record..][..self.words_per_record]
    }
}

/// Decides the first rules, and at least one.
pub(crate) fn select(
    rules: &[Arc<Rule>],
    batches: &[Batch],
    parsed_keys: ParsedKeys,
    guard: &QueryGuard,
) -> Result<Selection, Stop> {
    let words_per_record = rules.len().div_ceil(WORD_BITS);
    let record_count: usize = batches.iter().map(Batch::len).sum();
    let bits = vec![0; record_count * words_per_record];
    let mut selection = Selection { rule_count: 0, trusting_count: 0, bits, words_per_record };
    let all_rows: Vec<Row> =
        batches.iter().enumerate().flat_map(|(index, batch)| (0..batch.len()).map(move |row| (index, row))).collect();
    let mut service_rows = None;
    // The rules that have selected any record.
    let mut used = vec![0; words_per_record];
    let mut is_service_stable = true;
    for (index, rule) in rules.iter().enumerate() {
        let of_services;
        let mut on_same_records = vec![0; words_per_record];
        let (rows, conditions, earlier) = match &rule.services {
            Some(services) if is_service_stable => {
                let by_service: &ServiceRows<'_> = service_rows.get_or_insert_with(|| group_by_service(batches));
                of_services =
                    services.names.iter().filter_map(|name| by_service.get(&**name)).flatten().copied().collect();
                let rows: &Vec<Row> = &of_services;
                for row in rows {
                    for (all, word) in on_same_records.iter_mut().zip(selection.words(record_at(batches, *row))) {
                        *all |= word;
                    }
                }
                if parsed_keys == ParsedKeys::KeepService {
                    selection.trusting_count = index + 1;
                }
                (rows, &services.conditions[..], &on_same_records)
            }
            Some(_) | None => (&all_rows, conditions(&rule.filter), &used),
        };
        let mut stable = Vec::new();
        let mut interfering = vec![0; words_per_record];
        for condition in conditions {
            let mut altering = set_bits(earlier).filter(|earlier| may_alter(&rules[*earlier], condition)).peekable();
            if altering.peek().is_none() {
                stable.push(condition.clone());
            }
            for earlier in altering {
                set_bit(&mut interfering, earlier);
            }
        }
        let matched = matching_records(stable, batches, rows, guard)?;
        let is_altered = |record: &usize| selection.words(*record).iter().zip(&interfering).any(|(a, b)| a & b != 0);
        if matched.iter().any(is_altered) {
            return Ok(selection);
        }
        let has_unstable = interfering.iter().any(|word| *word != 0);
        let matched = if has_unstable { matching_records(conditions.to_vec(), batches, rows, guard)? } else { matched };
        for record in &matched {
            set_bit(&mut selection.bits[record * words_per_record..], index);
        }
        if !matched.is_empty() {
            set_bit(&mut used, index);
            is_service_stable &= keeps_service(rule, parsed_keys);
        }
        selection.rule_count = index + 1;
    }
    Ok(selection)
}

/// The index of a record among those that were decoded.
pub(crate) fn record_index(sequence: u64) -> usize {
    usize::try_from(sequence).expect("it counts the records of a request")
}

fn record_at(batches: &[Batch], at: Row) -> usize {
    let (batch, row) = at;
    record_index(batches[batch].sequences()[row])
}

fn group_by_service(batches: &[Batch]) -> ServiceRows<'_> {
    let mut by_service = ServiceRows::default();
    for (index, batch) in batches.iter().enumerate() {
        let services: Vec<Option<&str>> = batch.streams().iter().map(|stream| stream.service()).collect();
        for (row, stream) in batch.stream_indexes().iter().enumerate() {
            if let Some(service) = services[*stream as usize] {
                by_service.entry(service).or_default().push((index, row));
            }
        }
    }
    by_service
}

/// The records among `rows` that meet all conditions.
fn matching_records(
    conditions: Vec<Filter>,
    batches: &[Batch],
    rows: &[Row],
    guard: &QueryGuard,
) -> Result<Vec<usize>, Stop> {
    if conditions.is_empty() || rows.is_empty() {
        return Ok(rows.iter().map(|row| record_at(batches, *row)).collect());
    }
    let compiled = CompiledFilter::compile(&Filter::And(conditions)).expect("it was compiled when its rule was read");
    let mut records = Vec::new();
    let slice_of = |(batch, row): Row| (batch, row - row % SLICE_RECORDS);
    for in_slice in rows.chunk_by(|row, next| slice_of(*row) == slice_of(*next)) {
        let (index, start) = slice_of(in_slice[0]);
        let batch = &batches[index];
        let mut candidates = RowBitmap::EMPTY;
        for (_, row) in in_slice {
            candidates.set(row - start);
        }
        let slice = Slice::new(RecordColumns::from_batch(batch), start..batch.len().min(start + SLICE_RECORDS));
        let matched = compiled.matches(slice, candidates, guard)?;
        records.extend(matched.rows().map(|row| record_at(batches, (index, start + row))));
    }
    Ok(records)
}

fn set_bit(words: &mut [u64], position: usize) {
    words[position / WORD_BITS] |= 1 << (position % WORD_BITS);
}

/// The positions of the ones, the lowest first.
fn set_bits(words: &[u64]) -> impl Iterator<Item = usize> {
    words.iter().copied().enumerate().flat_map(|(index, mut word)| {
        std::iter::from_fn(move || {
            let position = word.trailing_zeros() as usize;
            word &= word.checked_sub(1)?;
            Some(index * WORD_BITS + position)
        })
    })
}

fn keeps_service(rule: &Rule, parsed_keys: ParsedKeys) -> bool {
    let is_trusted = |step: &Step| parsed_keys == ParsedKeys::KeepService && step.parses_keys();
    rule.steps.iter().all(|step| is_trusted(step) || !may_change(step, Some(&Field::Service)))
}

/// Whether a condition may have another result for a record after a rule has changed it.
fn may_alter(rule: &Rule, condition: &Filter) -> bool {
    !condition.reads_only(&|field| !rule.steps.iter().any(|step| may_change(step, field)))
}

/// `None` is any text of the record.
fn may_change(step: &Step, field: Option<&Field>) -> bool {
    match step {
        Step::Drop => false,
        Step::Keep(_) => [SAMPLE_RATE_KEY, model::AddedAttribute::TraceState.key()]
            .iter()
            .any(|key| depends_on_attribute(field, key)),
        Step::Number(key) | Step::Remove(key) => depends_on_attribute(field, key),
        Step::Parse { syntax: Syntax::Regex(pattern), .. } => {
            pattern.names().any(|name| depends_on_attribute(field, name))
        }
        Step::Parse { syntax: Syntax::Json | Syntax::Logfmt, .. } => {
            !matches!(field, Some(Field::Body | Field::BodyPath(_)))
        }
        Step::Assign { source: Source::Renamed(Field::Attribute(key)), .. } if depends_on_attribute(field, key) => true,
        Step::Assign { target, .. } => match target {
            Target::Attribute(key) | Target::Resource(key) => depends_on_attribute(field, key),
            Target::Time { .. } => matches!(field, Some(Field::Time)),
            Target::Level(_) => {
                matches!(field, Some(Field::Level | Field::Record(_))) || depends_on_attribute(field, "exception")
            }
            Target::TraceId | Target::SpanId => matches!(field, None | Some(Field::TraceId | Field::SpanId)),
            Target::Message => {
                matches!(field, Some(Field::Body | Field::BodyPath(_) | Field::Attribute(_)))
                    || depends_on_attribute(field, ORIGINAL_KEY)
            }
        },
    }
}

/// Whether a field may be an attribute with this key, or be derived from it.
fn depends_on_attribute(field: Option<&Field>, key: &str) -> bool {
    match field {
        Some(Field::Attribute(name) | Field::Scoped(_, name)) => {
            let is_derived = ["exception.", "k8s.", "service.", "deployment.", "outrigger."]
                .iter()
                .any(|start| name.starts_with(start));
            is_derived || name.starts_with(key) || key.starts_with(&**name)
        }
        Some(Field::Service) => {
            key == "log" || ["service", "k8s", "kubernetes", "app", "container"].iter().any(|part| key.contains(part))
        }
        Some(Field::Body | Field::BodyPath(_) | Field::EventName | Field::ScopeName) => false,
        None | Some(Field::Time | Field::Level | Field::TraceId | Field::SpanId | Field::Record(_)) => true,
    }
}
