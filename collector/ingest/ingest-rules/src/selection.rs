//! Decides which rules select which records of a decoded request.
//!
//! Queries run on columns, with the code of a search. A query must see the changes of earlier rules, which the columns lack. So a
//! pass ends before the first rule whose result such a change could alter, and the next pass decodes the changed request.

use crate::limits::PASS_RULES_MAX;
use crate::rule::{ORIGINAL_KEY, Rule, Source, Step, Syntax, Target};
use engine::Batch;
use filter::limits::SLICE_RECORDS;
use filter::{CompiledFilter, QueryGuard, RowBitmap, Slice, Stop};
use model::{Field, Filter, SAMPLE_RATE_KEY};
use record_store::RecordColumns;
use std::sync::Arc;

/// The result of one pass.
pub(crate) struct Selection {
    /// How many of the rules it has decided.
    pub(crate) rule_count: usize,
    /// For each record of the request, a bit for each rule that selects it.
    pub(crate) rules_of_records: Vec<u64>,
}

/// Decides the first rules, and at least one.
pub(crate) fn select(rules: &[Arc<Rule>], batches: &[Batch], guard: &QueryGuard) -> Result<Selection, Stop> {
    let mut rules_of_records = vec![0; batches.iter().map(Batch::len).sum()];
    // The rules that have selected any record.
    let mut used = 0u64;
    for (index, rule) in rules.iter().take(PASS_RULES_MAX).enumerate() {
        let conditions = if let Filter::And(parts) = &rule.filter { parts } else { std::slice::from_ref(&rule.filter) };
        let mut stable = Vec::new();
        let mut interfering = 0;
        for condition in conditions {
            let earlier = (0..index).filter(|earlier| used & (1 << earlier) != 0);
            let altering = earlier
                .filter(|earlier| may_alter(&rules[*earlier], condition))
                .fold(0, |bits, earlier| bits | (1 << earlier));
            interfering |= altering;
            if altering == 0 {
                stable.push(condition.clone());
            }
        }
        if interfering != 0 {
            let mut is_uncertain = false;
            each_match(&Filter::And(stable), batches, guard, |record| {
                is_uncertain |= rules_of_records[record] & interfering != 0
            })?;
            if is_uncertain {
                return Ok(Selection { rule_count: index, rules_of_records });
            }
        }
        each_match(&rule.filter, batches, guard, |record| {
            rules_of_records[record] |= 1 << index;
            used |= 1 << index;
        })?;
    }
    Ok(Selection { rule_count: rules.len().min(PASS_RULES_MAX), rules_of_records })
}

/// The index of a record among those that were decoded.
pub(crate) fn record_index(sequence: u64) -> usize {
    usize::try_from(sequence).expect("it counts the records of a request")
}

fn each_match(filter: &Filter, batches: &[Batch], guard: &QueryGuard, mut each: impl FnMut(usize)) -> Result<(), Stop> {
    let compiled = CompiledFilter::compile(filter).expect("it was compiled when its rule was read");
    for batch in batches {
        for start in (0..batch.len()).step_by(SLICE_RECORDS) {
            let rows = start..batch.len().min(start + SLICE_RECORDS);
            let sequences = &batch.sequences()[rows.clone()];
            let all = RowBitmap::first(rows.len());
            for row in compiled.matches(Slice::new(RecordColumns::from_batch(batch), rows), all, guard)?.rows() {
                each(record_index(sequences[row]));
            }
        }
    }
    Ok(())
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
