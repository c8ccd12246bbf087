//! Judges the values of a table: which conditions set the selection apart, and which of them is the clearest.
//!
//! - The measure is the difference between the shares of the two sides that meet a condition.
//! - A condition counts if a G-test rules out chance, with a Bonferroni correction for all conditions that were tried.
//! - A difference is explained by the operation if most of it disappears when each operation is compared with itself.
//!
//! Start at [`evaluate`].

use super::table::{Column, Table};
use super::{Comparison, Difference, Explanation, Relation, Side, Sides, count_sides};
use crate::limits::{EVIDENCE_MIN, VALUES_PER_FIELD_MAX};
use insights::query_text::for_shape;
use model::conventions::{GRPC_STATUS, HTTP_STATUS};
use model::{Amount, Field, Filter, Literal, RecordField, TextTarget};
use std::collections::{BTreeMap, HashSet};
use text_index::PLACEHOLDER;

/// The probability that two random samples of the same records show any difference is below this.
const CHANCE: f64 = 0.001;
/// Shares must differ by this much, or by [`RARE_GAP`] if one is [`RARE_RATIO`] times the other.
const GAP: f64 = 0.1;
const RARE_GAP: f64 = 0.02;
const RARE_RATIO: f64 = 5.0;
/// A field with more different numbers than this is a quantity, and is also divided at a bound.
const CODES_MAX: usize = 8;
/// Fields that only say in other words that something failed.
const SAYS_FAILED: [&str; 10] = [
    HTTP_STATUS[0],
    HTTP_STATUS[1],
    GRPC_STATUS[0],
    GRPC_STATUS[1],
    "otel.status_code",
    "otel.status_description",
    "status_message",
    "error",
    "error.type",
    "events",
];

/// What the condition that divides the sides already says.
#[derive(Debug, Default)]
pub(super) struct KnownFacts {
    fields: HashSet<Field>,
    /// In lower case.
    words: Vec<String>,
}

impl KnownFacts {
    pub(super) fn new(filter: &Filter) -> KnownFacts {
        let mut known = KnownFacts::default();
        known.add(filter);
        known
    }

    fn add(&mut self, filter: &Filter) {
        let field = match filter {
            Filter::All => return,
            Filter::And(parts) | Filter::Or(parts) => {
                for part in parts {
                    self.add(part);
                }
                return;
            }
            Filter::Not(inner) => return self.add(inner),
            Filter::Text { target: TextTarget::Anywhere, term }
            | Filter::Exact { target: TextTarget::Anywhere, term } => {
                self.words.push(term.text.to_lowercase());
                &Field::Body
            }
            Filter::Text { target, .. }
            | Filter::Exact { target, .. }
            | Filter::Wildcard { target, .. }
            | Filter::Regex { target, .. } => match target {
                TextTarget::Anywhere => &Field::Body,
                TextTarget::Field(field) | TextTarget::Printed(field) => field,
            },
            Filter::Equals { field, .. }
            | Filter::OneOf { field, .. }
            | Filter::InIpRange { field, .. }
            | Filter::Compare { field, .. }
            | Filter::Range { field, .. }
            | Filter::Exists(field) => field,
        };
        self.fields.insert(match field {
            Field::Attribute(key) if &**key == "service.name" => Field::Service,
            Field::Record(RecordField::Message) => Field::Body,
            Field::Record(RecordField::SeverityNumber | RecordField::SeverityText | RecordField::Status) => {
                Field::Level
            }
            other => other.clone(),
        });
    }

    fn has(&self, field: &Field) -> bool {
        // The level of a span is its status.
        self.fields.contains(if *field == Field::Record(RecordField::Status) { &Field::Level } else { field })
    }

    fn says(&self, value: &str) -> bool {
        !self.words.is_empty() && self.words.iter().any(|word| value.to_lowercase().contains(word))
    }

    fn implies(&self, field: &Field) -> bool {
        let describes_failure = match field {
            Field::Attribute(key) => {
                SAYS_FAILED.contains(&&**key) || key.starts_with("events.") || key.starts_with("exception.")
            }
            // Failures end early, or at a time limit.
            other => *other == Field::Record(RecordField::Duration),
        };
        describes_failure && self.fields.contains(&Field::Level)
    }
}

/// A condition, and the units that meet it.
struct Candidate {
    relation: Relation,
    value: String,
    units: Vec<usize>,
}

struct Evaluator<'a> {
    table: &'a Table,
    known: &'a KnownFacts,
    sizes: Sides<u64>,
    operation_sizes: Vec<Sides<u64>>,
    /// The least G statistic that chance does not explain.
    evidence_min: f64,
}

/// Sorts the fields of a table into those that differ, those that are alike, and those whose values hardly repeat.
pub(super) fn evaluate(table: &Table, known: &KnownFacts) -> Comparison {
    let sizes = table.sizes();
    let tried: usize = table.columns.values().map(|column| column.values.len() + column.numbers.len() + 1).sum();
    // By the Chernoff bound, G exceeds twice the logarithm of 1/p with a probability of about p at most.
    let evidence_min = 2.0 * (tried as f64 / CHANCE).ln();
    let evaluator = Evaluator { table, known, sizes, operation_sizes: table.operation_sizes(), evidence_min };
    let all: Vec<usize> = (0..table.units.len()).collect();
    let traces = super::SIDES.map(|side| evaluator.traces_among(&all, side));
    let is_too_few = traces.iter().any(|traces| *traces < EVIDENCE_MIN);
    let independent = Sides { selected: traces[0] as u64, others: traces[1] as u64 };
    let mut comparison = Comparison { compared: sizes, independent, is_too_few, ..Comparison::default() };
    comparison.has_more_fields = table.has_more_fields;
    let mut scored = Vec::new();
    let columns = table.columns.iter().filter(|(field, _)| !known.has(field));
    let columns: BTreeMap<String, _> = columns.map(|column| (evaluator.name_for(column.0), column)).collect();
    for (name, (field, column)) in columns {
        if is_too_few {
            comparison.untested.extend(evaluator.shared_by_selection(field, column));
            continue;
        }
        let found = evaluator.differences(field, column);
        if !found.is_empty() {
            scored.extend(found);
        } else if column.values.len() > CODES_MAX && column.values.len() * 2 > column.present.len() {
            comparison.unique.push(name);
        } else {
            comparison.alike.extend(evaluator.difference(field, &most_frequent(field, column)));
        }
    }
    // The sort is stable, so equal scores stay in the order of their names.
    scored.sort_by(|(left_score, left), (right_score, right)| {
        left.explained_by.cmp(&right.explained_by).then(f64::total_cmp(right_score, left_score))
    });
    comparison.untested.sort_by_key(|shared| shared.counts.others);
    comparison.differences = scored.into_iter().map(|(_, difference)| difference).collect();
    comparison
}

fn value_candidate(field: &Field, value: &str, units: &[usize]) -> Candidate {
    let relation = if *field == Field::Body { Relation::Pattern } else { Relation::Equals };
    Candidate { relation, value: value.to_owned(), units: units.to_vec() }
}

fn presence_candidate(column: &Column) -> Candidate {
    Candidate { relation: Relation::Present, value: String::new(), units: column.present.clone() }
}

fn most_frequent(field: &Field, column: &Column) -> Candidate {
    let most = column.values.iter().max_by_key(|(value, units)| (units.len(), std::cmp::Reverse(*value)));
    most.map_or_else(|| presence_candidate(column), |(value, units)| value_candidate(field, value, units))
}

impl Evaluator<'_> {
    /// The clearest condition on a field with its score, and further values that are frequent in the selection.
    fn differences(&self, field: &Field, column: &Column) -> Vec<(f64, Difference)> {
        let mut scored: Vec<(f64, Candidate)> = self
            .candidates(field, column)
            .into_iter()
            .filter_map(|candidate| Some((self.score(field, &candidate)?, candidate)))
            .collect();
        scored.sort_by(|(left_score, left), (right_score, right)| {
            right_score.total_cmp(left_score).then((left.relation, &left.value).cmp(&(right.relation, &right.value)))
        });
        let Some((best_score, best)) = scored.first() else { return Vec::new() };
        let further = scored[1..].iter().filter(|(score, candidate)| {
            self.is_frequent_value(best) && self.is_frequent_value(candidate) && score * 4.0 >= *best_score
        });
        let shown = scored[..1].iter().chain(further).take(VALUES_PER_FIELD_MAX);
        shown
            .filter_map(|(score, candidate)| {
                let explained_by = self.explanation(field, &candidate.units);
                Some((*score, Difference { explained_by, ..self.difference(field, candidate)? }))
            })
            .collect()
    }

    /// Whether the candidate is a value or pattern that is more frequent in the selection.
    fn is_frequent_value(&self, candidate: &Candidate) -> bool {
        matches!(candidate.relation, Relation::Equals | Relation::Pattern) && self.gap(&candidate.units) > 0.0
    }

    /// The value of a field that the whole selection has, if there is one.
    fn shared_by_selection(&self, field: &Field, column: &Column) -> Option<Difference> {
        let (value, units) = column.values.iter().filter(|(_, units)| self.covers_selection(units)).min()?;
        self.difference(field, &value_candidate(field, value, units))
    }

    /// Whether the units include all of a non-empty selection.
    fn covers_selection(&self, units: &[usize]) -> bool {
        self.sizes.selected > 0 && self.counts(units).selected == self.sizes.selected
    }

    fn candidates(&self, field: &Field, column: &Column) -> Vec<Candidate> {
        let values = column.values.iter().filter(|(_, units)| units.len() >= EVIDENCE_MIN);
        let (implied, values): (Vec<_>, Vec<_>) = values.partition(|(value, _)| self.known.says(value));
        if !implied.is_empty() {
            return Vec::new();
        }
        let mut found: Vec<Candidate> =
            values.into_iter().map(|(value, units)| value_candidate(field, value, units)).collect();
        if *field == Field::Body {
            return found;
        }
        let present = presence_candidate(column);
        if self.gap(&present.units) > 0.0 {
            found.push(present);
        } else {
            let absent = (0..self.table.units.len()).filter(|unit| column.present.binary_search(unit).is_err());
            found.push(Candidate { relation: Relation::Absent, value: String::new(), units: absent.collect() });
        }
        if (column.values.is_empty() || column.values.len() > CODES_MAX) && !is_label(field) {
            found.extend(self.best_bound(column));
        }
        found
    }

    /// The bound that divides the sides best. It is the roundest number between two neighbouring values.
    fn best_bound(&self, column: &Column) -> Option<Candidate> {
        let mut numbers = column.numbers.clone();
        numbers.sort_by(|left, right| left.0.total_cmp(&right.0));
        let all = count_sides(numbers.iter().map(|(_, unit)| &self.table.units[*unit]));
        let mut below = Sides::<u64>::default();
        let mut best = None::<(f64, Relation, usize)>;
        for (index, pair) in numbers.windows(2).enumerate() {
            *below.get_mut(self.table.units[pair[0].1].side) += 1;
            let above = Sides { selected: all.selected - below.selected, others: all.others - below.others };
            for (relation, counts) in [(Relation::AtLeast, above), (Relation::Below, below)] {
                let (selected, others) = self.shares(counts);
                if pair[0].0 < pair[1].0 && best.is_none_or(|(gap, ..)| selected - others > gap) {
                    best = Some((selected - others, relation, index + 1));
                }
            }
        }
        let (_, relation, split) = best?;
        let meeting = if relation == Relation::AtLeast { &numbers[split..] } else { &numbers[..split] };
        let value = roundest(numbers[split - 1].0, numbers[split].0).to_string();
        Some(Candidate { relation, value, units: meeting.iter().map(|(_, unit)| *unit).collect() })
    }

    /// How clearly a condition sets the selection apart; `None` if it hardly does, or only by chance.
    fn score(&self, field: &Field, candidate: &Candidate) -> Option<f64> {
        let counts = self.counts(&candidate.units);
        let (selected, others) = self.shares(counts);
        let gap = (selected - others).abs();
        let higher = if selected > others { Side::Selected } else { Side::Others };
        // A few new errors among many records matter; a few records of a new user do not.
        let is_news_when_rare = matches!(field, Field::Body | Field::Level | Field::Record(RecordField::Status));
        if gap < GAP && ((gap < RARE_GAP && !is_news_when_rare) || selected < others * RARE_RATIO) {
            return None;
        }
        // No query finds the traces in which no span meets a condition.
        let is_about_all_spans = matches!(candidate.relation, Relation::Absent | Relation::Below);
        if self.table.is_of_traces && (higher == Side::Others || is_about_all_spans) {
            return None;
        }
        // What sets the sides apart is having the value on one side, and lacking it on the other.
        let traces = self.traces_among(&candidate.units, higher);
        let mut independence = traces as f64 / *counts.get(higher) as f64;
        if higher == Side::Others {
            let all: Vec<usize> = (0..self.table.units.len()).collect();
            let of_selection = self.traces_among(&all, Side::Selected) as f64 / self.sizes.selected as f64;
            independence = independence.min(of_selection);
        }
        if traces < EVIDENCE_MIN || g_statistic(counts, self.sizes) * independence < self.evidence_min {
            return None;
        }
        // A value that the selection has says more than a bound, and that more than a value that it lacks.
        let weight = match (higher, candidate.relation) {
            (Side::Others, _) => 0.7,
            (Side::Selected, Relation::Equals | Relation::Pattern) => 1.0,
            (Side::Selected, Relation::AtLeast | Relation::Below) => 0.9,
            (Side::Selected, Relation::Present | Relation::Absent) => 0.8,
        };
        Some(gap * weight)
    }

    fn explanation(&self, field: &Field, units: &[usize]) -> Option<Explanation> {
        if self.known.implies(field) {
            return Some(Explanation::Failure);
        }
        if !self.table.is_of_traces && matches!(field, Field::Service | Field::Record(RecordField::Name)) {
            return None;
        }
        let mut meeting = vec![Sides::<u64>::default(); self.operation_sizes.len()];
        for unit in units.iter().map(|unit| &self.table.units[*unit]) {
            *meeting[unit.operation].get_mut(unit.side) += 1;
        }
        // The selected units that meet the condition, beyond what the others of the same operation lead one to expect.
        let comparable = meeting.iter().zip(&self.operation_sizes).filter(|(_, size)| size.others > 0);
        let excess: f64 = comparable
            .map(|(meeting, size)| {
                meeting.selected as f64 - (size.selected * meeting.others) as f64 / size.others as f64
            })
            .sum();
        let remaining = excess / self.sizes.selected as f64 / self.gap(units);
        (remaining < 0.25).then_some(Explanation::Operation)
    }

    fn difference(&self, field: &Field, candidate: &Candidate) -> Option<Difference> {
        let Candidate { relation, value, units } = candidate;
        let (value, query) = match relation {
            Relation::Equals => (
                value.clone(),
                self.render_filter(&Filter::Equals { field: field.clone(), value: value.as_str().into() })?,
            ),
            Relation::Pattern => (value.replace(PLACEHOLDER, "<_>"), for_shape(value)),
            Relation::AtLeast => self.render_bound(field, value, model::Comparison::GreaterOrEqual)?,
            Relation::Below => self.render_bound(field, value, model::Comparison::Less)?,
            Relation::Present | Relation::Absent => {
                (String::new(), self.render_filter(&Filter::Exists(field.clone()))?)
            }
        };
        let negated = if *relation == Relation::Pattern { format!("NOT ({query})") } else { format!("NOT {query}") };
        let (query, opposite_query) = if *relation == Relation::Absent { (negated, query) } else { (query, negated) };
        let field = self.name_for(field);
        let counts = self.counts(units);
        Some(Difference { field, relation: *relation, value, counts, query, opposite_query, explained_by: None })
    }

    /// Returns a numeric bound as it is shown, and the search that compares with it.
    fn render_bound(&self, field: &Field, value: &str, comparison: model::Comparison) -> Option<(String, String)> {
        let literal = match Literal::number(value)? {
            Literal::Int(nanos) if *field == Field::Record(RecordField::Duration) => {
                Literal::Amount(Amount::from_nanos(nanos))
            }
            number => number,
        };
        let shown = if let Literal::Amount(amount) = &literal { amount.to_string() } else { value.to_owned() };
        Some((shown, self.render_filter(&Filter::Compare { field: field.clone(), comparison, literal })?))
    }

    /// Writes a filter as a search of the table's signal.
    fn render_filter(&self, filter: &Filter) -> Option<String> {
        search_lang::render(filter, self.table.signal)
    }

    fn name_for(&self, field: &Field) -> String {
        search_lang::field_name(field, self.table.signal)
    }

    fn counts(&self, units: &[usize]) -> Sides<u64> {
        count_sides(units.iter().map(|unit| &self.table.units[*unit]))
    }

    fn shares(&self, counts: Sides<u64>) -> (f64, f64) {
        (counts.selected as f64 / self.sizes.selected as f64, counts.others as f64 / self.sizes.others as f64)
    }

    /// The share of the selection that these units are, less their share of the others.
    fn gap(&self, units: &[usize]) -> f64 {
        let (selected, others) = self.shares(self.counts(units));
        selected - others
    }

    /// How many traces the units of one side belong to. A record without a trace counts as one.
    fn traces_among(&self, units: &[usize], side: Side) -> usize {
        let mut seen = HashSet::new();
        let units = units.iter().map(|unit| &self.table.units[*unit]).filter(|unit| unit.side == side);
        units.filter(|unit| unit.trace_id.is_none_or(|id| seen.insert(id))).count()
    }
}

/// The likelihood ratio statistic of a table of two rows and two columns.
fn g_statistic(counts: Sides<u64>, sizes: Sides<u64>) -> f64 {
    let share = (counts.selected + counts.others) as f64 / (sizes.selected + sizes.others) as f64;
    let side =
        |count: u64, size: u64| g_term(count, size as f64 * share) + g_term(size - count, size as f64 * (1.0 - share));
    2.0 * (side(counts.selected, sizes.selected) + side(counts.others, sizes.others))
}

/// Computes one cell's term of the G statistic.
fn g_term(seen: u64, expected: f64) -> f64 {
    if seen == 0 { 0.0 } else { seen as f64 * (seen as f64 / expected).ln() }
}

/// True for a field whose numbers name something or grow with time, so that a bound on them means nothing.
fn is_label(field: &Field) -> bool {
    const LAST_WORDS: [&str; 11] =
        ["id", "pid", "uid", "port", "offset", "sequence", "seq", "timestamp", "ts", "at", "nano"];
    let name = field.column_name();
    let last = name.rsplit(['.', '_', '-']).next().unwrap_or_default();
    LAST_WORDS.contains(&last.to_lowercase().as_str()) || last.ends_with("Id") || last.ends_with("ID")
}

/// The number with the fewest digits that is above `low` and at most `high`.
fn roundest(low: f64, high: f64) -> f64 {
    (0..16)
        .find_map(|digits| {
            let text = format!("{high:.digits$e}");
            let (mantissa, exponent) = text.split_once('e')?;
            let whole = mantissa.replace('.', "").parse::<i64>().ok()?;
            let exponent = exponent.parse::<i64>().ok()?;
            let exponent = exponent - i64::try_from(digits).ok()?;
            // Formatting rounds to the nearest, which may be one step too high.
            [whole, whole - 1].into_iter().find_map(|whole| {
                format!("{whole}e{exponent}").parse::<f64>().ok().filter(|bound| low < *bound && *bound <= high)
            })
        })
        .unwrap_or(high)
}
