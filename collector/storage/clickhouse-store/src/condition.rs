//! Translates a filter into a condition in SQL that selects all its matches, and few other records.
//!
//! Each part of a filter has two bounds: the records that may match, and those that surely do. `NOT` swaps them. A part without a
//! translation may match every record and surely matches none.
//!
//! Fields with few values, such as the level or anything about a stream, are not translated. The scan's own filter judges a probe
//! record for each value, and the SQL lists the values that pass.
//!
//! Other fields get a [verdict](crate::scalar) for each record. Beside it stands a rougher condition that can use the text index.
//!
//! Start at [`Translator::translate`].

mod derived;
mod numbers;
mod verdicts;

pub(crate) use numbers::{DURATION_NANOS_MAX, body_length};

use crate::limits::CONDITION_BYTES_MAX;
use crate::rows::{Row, build_batches};
use crate::schema::SEARCHED;
use crate::statement::Parameters;
use crate::words::RequiredWords;
use derived::DerivedToken;
use model::{
    Amount, AmountKind, AttributeScope, Comparison, Field, Filter, Literal, RecordField, Signal, Stream, TextTarget,
    ValueKind, path,
};
use record_store::RecordPredicate;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

pub(crate) const ALL: &str = "1";
pub(crate) const NONE: &str = "0";
const STR: u8 = ValueKind::Str as u8;
/// Bytes, arrays and maps have this kind or a higher one.
const NESTED: u8 = ValueKind::Bytes as u8;
/// Severities are the largest set of numbers that a field has.
const NUMBERS: u8 = 25;
/// ClickHouse may read a decimal number one bit off, and compares integers as doubles here.
const TOLERANCE: f64 = 1e-9;

/// The streams of a range by their ids.
pub(crate) type Streams = BTreeMap<u64, Arc<Stream>>;

/// A filter in SQL.
#[derive(Debug, Clone)]
pub(crate) struct Condition {
    pub(crate) sql: String,
    /// It holds for all matches, and for no other record.
    pub(crate) is_exact: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Bound {
    /// True for every match.
    Maybe,
    /// True only for matches.
    Surely,
}

/// Which values the SQL reads. More detail makes it slower, even for records that do not need it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Detail {
    /// No field gets a verdict.
    Rough,
    /// Single values in their usual places.
    Usual,
    /// Also those in lists, those with units, and those that only a walk through the whole line finds.
    Full,
}

/// Translates filters about the records of one range.
pub(crate) struct Translator<'a> {
    signal: Signal,
    /// The values of all conditions so far.
    pub(crate) parameters: Parameters,
    is_exact: bool,
    pub(crate) detail_max: Detail,
    /// That of the current attempt at a filter.
    detail: Detail,
    /// The length of the verdicts of the filter that is being translated.
    verdict_bytes: u64,
    uses_index: bool,
    evaluate: RecordPredicate<'a>,
    streams: &'a dyn StreamSource,
    stream_probes: HashMap<StreamAspect, Option<StreamProbes>>,
    derived: Vec<DerivedToken>,
}

/// The ids of the listed streams, and a probe record for each.
struct StreamProbes {
    ids: Vec<u64>,
    probes: Vec<engine::Batch>,
}

/// What a condition reads of a stream.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum StreamAspect {
    Whole,
    Resource,
    Scope,
    /// The resource, and the scope if its text has this word.
    Attribute(String),
}

/// The streams of a range.
pub(crate) trait StreamSource {
    /// One stream for each value of an aspect; `None` if they are too many, or cannot be read.
    fn list(&self, aspect: &StreamAspect) -> Option<Streams>;

    /// The condition that a record's stream equals one of the listed streams `ids` in that aspect.
    fn condition(&self, aspect: &StreamAspect, ids: &[u64], parameters: &mut Parameters) -> String;
}

impl StreamAspect {
    fn from_field(field: &Field) -> StreamAspect {
        match field {
            Field::Service | Field::Scoped(AttributeScope::Resource, _) => StreamAspect::Resource,
            Field::Attribute(key) => {
                let word: String = key.chars().take_while(char::is_ascii_alphanumeric).collect();
                StreamAspect::Attribute(word)
            }
            _ => StreamAspect::Scope,
        }
    }
}

impl Bound {
    fn unknown(self) -> String {
        if self == Bound::Maybe { ALL } else { NONE }.to_owned()
    }
}

impl<'a> Translator<'a> {
    pub(crate) fn new(
        signal: Signal,
        detail: Detail,
        parameters: Parameters,
        evaluate: RecordPredicate<'a>,
        streams: &'a dyn StreamSource,
    ) -> Translator<'a> {
        Translator {
            signal,
            parameters,
            is_exact: true,
            detail_max: detail,
            detail,
            verdict_bytes: 0,
            uses_index: true,
            evaluate,
            streams,
            stream_probes: HashMap::new(),
            derived: Vec::new(),
        }
    }

    /// Translates a filter, and adds its values to the parameters.
    pub(crate) fn translate(&mut self, filter: &Filter, bound: Bound) -> Condition {
        let before = self.parameters.clone();
        // A filter that is too large for ClickHouse gets a rougher translation, or none. That is slow but correct.
        for detail in [Detail::Full, Detail::Usual, Detail::Rough] {
            self.detail = detail.min(self.detail_max);
            self.verdict_bytes = 0;
            self.is_exact = true;
            let sql = self.bound(filter, bound);
            if self.verdict_bytes.max(sql.len() as u64) <= CONDITION_BYTES_MAX && self.parameters.fit() {
                return Condition { sql, is_exact: self.is_exact };
            }
            self.parameters = before.clone();
        }
        Condition { sql: bound.unknown(), is_exact: false }
    }

    /// The condition for the possible matches in a table without the text index.
    pub(crate) fn translate_without_index(&mut self, filter: &Filter) -> String {
        self.uses_index = false;
        let condition = self.translate(filter, Bound::Maybe);
        self.uses_index = true;
        condition.sql
    }

    /// False if no stream has an attribute with this key.
    pub(crate) fn may_be_of_streams(&mut self, key: &str) -> bool {
        self.for_streams(&Filter::Exists(Field::Attribute(key.into()))).is_none_or(|sql| sql != NONE)
    }

    fn bound(&mut self, filter: &Filter, bound: Bound) -> String {
        let field = match filter {
            Filter::All => return ALL.to_owned(),
            Filter::And(all) => return all_of(all.iter().map(|filter| self.bound(filter, bound))),
            Filter::Or(all) => return any_of(all.iter().map(|filter| self.bound(filter, bound))),
            // A record may match a negation unless it surely matches the operand, and the reverse.
            Filter::Not(inner) => {
                return not(&self.bound(inner, if bound == Bound::Maybe { Bound::Surely } else { Bound::Maybe }));
            }
            // These fields have one value, so each end can be tested alone.
            Filter::Range {
                field: field @ (Field::Time | Field::Record(RecordField::Duration | RecordField::ObservedTime)),
                ends,
            } => return all_of(ends.iter().map(|end| self.bound(&end.to_filter(field), bound))),
            leaf => filter_fields(leaf)[0],
        };
        let sql = if self.find_derived(field).is_some() { None } else { self.for_field(field, filter, bound) };
        self.is_exact &= sql.is_some() && is_translated_exactly(field);
        let is_decided = sql.is_some()
            && (is_translated_exactly(field) || (bound == Bound::Maybe && has_tight_bound(field, filter)));
        let sql = sql.unwrap_or_else(|| bound.unknown());
        // An attempt that has become too long is ended without more work.
        let uses_verdicts = self.detail != Detail::Rough && self.verdict_bytes <= CONDITION_BYTES_MAX;
        let verdict = if is_decided || !uses_verdicts { None } else { self.verdict(field, filter) };
        self.verdict_bytes += verdict.as_ref().map_or(0, |verdict| verdict.len() as u64);
        match verdict {
            None => sql,
            Some(verdict) if bound == Bound::Maybe => all_of([sql, format!("ifNull({verdict}, 1)")]),
            Some(verdict) => any_of([sql, format!("ifNull({verdict}, 0)")]),
        }
    }

    fn for_field(&mut self, field: &Field, filter: &Filter, bound: Bound) -> Option<String> {
        let is_span = self.signal == Signal::Spans;
        match field {
            Field::Service
            | Field::ScopeName
            | Field::Record(RecordField::ScopeVersion)
            | Field::Scoped(AttributeScope::Resource | AttributeScope::Instrumentation, _) => self.for_streams(filter),
            Field::Record(RecordField::Kind) if is_span => self.for_numbers(filter, "kind", 6, |row| &mut row.kind),
            Field::Record(RecordField::Status) if is_span => {
                self.for_numbers(filter, "status", 3, |row| &mut row.status)
            }
            Field::Level => self.for_level(filter, bound),
            Field::TraceId => self.for_id(filter, "trace_id", 16),
            Field::SpanId => self.for_id(filter, "span_id", 8),
            Field::Record(RecordField::ParentSpanId) if is_span => self.for_id(filter, "parent_span_id", 8),
            Field::Record(RecordField::Duration) if is_span => match filter {
                Filter::Compare {
                    comparison,
                    literal: Literal::Amount(Amount { kind: AmountKind::Duration, quantity }),
                    ..
                } => Some(self.compared("toFloat64(duration)", *comparison, *quantity, bound)),
                _ => None,
            },
            Field::Body | Field::Record(RecordField::Name) if bound == Bound::Maybe => Some(self.has_words(filter)),
            Field::Body => self.surely_has_word(filter),
            // An attribute without a scope may belong to the record or to its stream.
            Field::Attribute(key) if bound == Bound::Maybe => {
                Some(any_of([self.may_have(key, filter), self.for_streams(filter)?]))
            }
            Field::Scoped(AttributeScope::Record, key) if bound == Bound::Maybe => Some(self.may_have(key, filter)),
            Field::Attribute(key) | Field::Scoped(AttributeScope::Record, key) => self.surely_has(key, filter),
            Field::Time | Field::EventName | Field::Record(_) | Field::BodyPath(_) => None,
        }
    }

    /// The streams in which a record without attributes matches.
    fn for_streams(&mut self, filter: &Filter) -> Option<String> {
        // A stream is a pod times a logger, so a Java fleet has far more streams than either.
        self.for_aspect(&StreamAspect::Whole, filter)
            .or_else(|| self.for_aspect(&StreamAspect::from_field(filter_fields(filter)[0]), filter))
    }

    fn for_aspect(&mut self, aspect: &StreamAspect, filter: &Filter) -> Option<String> {
        let probes = self.stream_probes.entry(aspect.clone()).or_insert_with(|| {
            let streams = self.streams.list(aspect)?;
            let rows = Vec::from_iter((0..).zip(streams.keys()).map(|(number, id)| Row::probe(number, *id)));
            let probes = build_batches(self.signal, rows.iter(), &|id| streams.get(&id).cloned())?;
            Some(StreamProbes { ids: streams.into_keys().collect(), probes })
        });
        let StreamProbes { ids, probes } = probes.as_ref()?;
        let verdicts = (self.evaluate)(filter, probes).ok()?;
        let mut passed = Vec::new();
        let mut failed = Vec::new();
        for (id, verdict) in ids.iter().zip(&verdicts) {
            if *verdict {
                passed.push(*id);
            } else {
                failed.push(*id);
            }
        }
        // The list has all streams of the range, so excluding those that fail equals naming those that pass.
        match (passed.len(), failed.len()) {
            (0, _) => Some(NONE.to_owned()),
            (_, 0) => Some(ALL.to_owned()),
            _ if passed.len() <= failed.len() => Some(self.streams.condition(aspect, &passed, &mut self.parameters)),
            _ => Some(not(&self.streams.condition(aspect, &failed, &mut self.parameters))),
        }
    }

    /// The values of a column below `count` with which an otherwise empty record matches.
    fn for_numbers(
        &mut self,
        filter: &Filter,
        column: &str,
        count: u8,
        index: impl for<'r> Fn(&'r mut Row<'static>) -> &'r mut u8,
    ) -> Option<String> {
        let mut rows = Vec::with_capacity(count.into());
        for number in 0..count {
            let mut row = Row::probe(number.into(), 0);
            *index(&mut row) = number;
            rows.push(row);
        }
        let verdicts =
            (self.evaluate)(filter, &build_batches(self.signal, rows.iter(), &|_| Some(Arc::default()))?).ok()?;
        let passed = Vec::from_iter((0..count).zip(verdicts).filter_map(|(number, passes)| passes.then_some(number)));
        Some(if passed.is_empty() {
            NONE.to_owned()
        } else {
            format!("{column} IN {}", self.parameters.list("UInt8", passed))
        })
    }

    /// A level has a name, and may have the text that its sender wrote.
    fn for_level(&mut self, filter: &Filter, bound: Bound) -> Option<String> {
        let by_name = self.for_numbers(filter, "severity", NUMBERS, |row| &mut row.severity)?;
        if bound == Bound::Surely
            || self.signal == Signal::Spans
            || matches!(filter, Filter::Compare { .. } | Filter::Range { .. })
        {
            return Some(by_name);
        }
        let RequiredWords { words, pieces } = needed_by(filter);
        let has = words
            .iter()
            .chain(&pieces)
            .map(|word| format!("position(lower(severity_text), {}) > 0", self.parameters.text(word)));
        // ClickHouse neither folds Unicode nor reads escapes. So a text with a backslash, or with anything but
        // printable ASCII, always counts as a possible match.
        let by_text = any_of([all_of(has), r"match(severity_text, '[^ -\\[\\]-~]')".to_owned()]);
        Some(any_of([by_name, all_of(["notEmpty(severity_text)".to_owned(), by_text])]))
    }

    fn for_id(&mut self, filter: &Filter, column: &str, bytes: usize) -> Option<String> {
        let ids: Vec<String> = match filter {
            Filter::Exists(_) => return Some(format!("notEmpty({column})")),
            Filter::Text { term, .. } if is_hex_id(bytes, &term.text) => vec![term.text.to_ascii_lowercase()],
            _ => whole_values(filter)?.iter().map(ToString::to_string).collect(),
        };
        let ids =
            Vec::from_iter(ids.iter().filter(|id| is_possible_id(bytes, id)).filter_map(|id| hex::decode(id).ok()));
        Some(if ids.is_empty() { NONE.to_owned() } else { format!("{column} IN {}", self.parameters.ids(bytes, &ids)) })
    }

    /// The records that have the words of a condition anywhere.
    fn has_words(&mut self, filter: &Filter) -> String {
        if !self.uses_index {
            return ALL.to_owned();
        }
        let RequiredWords { words, pieces } = needed_by(filter);
        let whole = (!words.is_empty())
            .then(|| format!("hasAllTokens({SEARCHED}, {})", self.parameters.texts(words.iter().map(String::as_str))));
        let within = pieces.iter().map(|piece| format!("position({SEARCHED}, {}) > 0", self.parameters.text(piece)));
        all_of(whole.into_iter().chain(within))
    }

    /// The records with plain texts, of which one has the only word of a term.
    fn surely_has_word(&mut self, filter: &Filter) -> Option<String> {
        let Filter::Text { target: TextTarget::Anywhere, term } = filter else { return None };
        if !is_one_word(filter) {
            return None;
        }
        let word = self.parameters.text(&term.text.to_ascii_lowercase());
        let in_attributes = has_attribute(&format!("value_kind = {STR} AND hasToken(lower(value), {word})"));
        Some(format!("(empty(words) AND ((body_kind = {STR} AND hasToken(lower(body), {word})) OR {in_attributes}))"))
    }

    /// The records with an attribute of their own that may match: one with the key, or a map or list on the key's path.
    fn may_have(&mut self, key: &str, filter: &Filter) -> String {
        let value = match (filter, whole_values(filter)) {
            (_, Some(values)) => {
                // Only strings can be compared by their stored text. A number may be spelled differently, and a nested
                // value may contain the match, so those kinds are left to the scan.
                let has_number = values.iter().any(|value| Literal::number(value).is_some());
                let by_text = format!("value IN {}", self.parameters.texts(values.iter().map(|value| &**value)));
                format!(
                    "({by_text} OR value_kind {})",
                    if has_number { format!("> {STR}") } else { format!(">= {NESTED}") }
                )
            }
            (Filter::Compare { comparison, literal, .. }, _) => self.number_compared(*comparison, literal),
            (Filter::Range { ends, .. }, _) => {
                all_of(ends.iter().map(|end| self.number_compared(end.comparison, &end.literal)))
            }
            _ => ALL.to_owned(),
        };
        let key_matches = all_of([format!("key = {}", self.parameters.text(key)), value]);
        let outer = Vec::from_iter(path::halves(key).map(|(first, _)| first));
        let nested =
            (!outer.is_empty()).then(|| format!("(value_kind > {NESTED} AND key IN {})", self.parameters.texts(outer)));
        let has_attribute = has_attribute(&any_of([key_matches].into_iter().chain(nested)));
        // A value within a map is printed with other escapes than the map.
        let is_printed = matches!(filter, Filter::Text { target, .. } | Filter::Exact { target, .. } | Filter::Wildcard { target, .. }
            if matches!(target, TextTarget::Printed(_)));
        all_of([has_attribute, if is_printed { ALL.to_owned() } else { self.has_words(filter) }])
    }

    fn surely_has(&mut self, key: &str, filter: &Filter) -> Option<String> {
        let value = match filter {
            Filter::Exists(_) => "value_kind > 0".to_owned(),
            _ => format!(
                "value_kind = {STR} AND value IN {}",
                self.parameters.texts(whole_values(filter)?.iter().map(|value| &**value))
            ),
        };
        Some(has_attribute(&format!("key = {} AND {value}", self.parameters.text(key))))
    }

    /// A value that ClickHouse does not read as a number may be a list of them.
    fn number_compared(&mut self, comparison: Comparison, literal: &Literal) -> String {
        let number = match literal {
            Literal::Number(number) => *number,
            Literal::Int(whole) => *whole as f64,
            Literal::Text(_) | Literal::Amount(_) | Literal::Time(_) | Literal::Level(_) => return ALL.to_owned(),
        };
        format!("ifNull({}, 1)", self.compared("toFloat64OrNull(value)", comparison, number, Bound::Maybe))
    }

    fn compared(&mut self, value: &str, comparison: Comparison, number: f64, bound: Bound) -> String {
        // The margin widens the range for possible matches and narrows it for sure ones. Values at the boundary are
        // thus left to the scan, and strict comparisons need no operator of their own.
        let margin = (number.abs() * TOLERANCE).max(TOLERANCE) * if bound == Bound::Maybe { 1.0 } else { -1.0 };
        let (operator, limit) = match comparison {
            Comparison::Less | Comparison::LessOrEqual => ("<=", number + margin),
            Comparison::Greater | Comparison::GreaterOrEqual => (">=", number - margin),
        };
        format!("{value} {operator} {}", self.parameters.number("Float64", format_args!("{limit:e}")))
    }
}

/// Whether the rough condition leaves so few other records that a verdict would only make the statement slower to plan.
fn has_tight_bound(field: &Field, filter: &Filter) -> bool {
    let is_attribute = matches!(field, Field::Attribute(_) | Field::Scoped(..));
    is_one_word(filter) || (is_attribute && matches!(filter, Filter::Equals { .. } | Filter::Exists(_)))
}

/// Whether a filter searches all texts for one word, which the text index finds.
fn is_one_word(filter: &Filter) -> bool {
    let Filter::Text { target: TextTarget::Anywhere, term } = filter else { return false };
    let is_word = !term.text.is_empty() && term.text.bytes().all(|byte| byte.is_ascii_alphabetic());
    is_word && !term.is_open_start && !term.is_open_end
}

/// Whether a text can equal a stored id.
///
/// An id is shown in lower-case hex, and all zeros stand for no id. Any other text can equal no id.
fn is_possible_id(bytes: usize, id: &str) -> bool {
    is_hex_id(bytes, id) && id == id.to_ascii_lowercase() && id.bytes().any(|digit| digit != b'0')
}

/// Whether a text is the hexadecimal form of an id of this length.
fn is_hex_id(bytes: usize, text: &str) -> bool {
    text.len() == 2 * bytes && hex::decode(text).is_ok()
}

/// The fields that a filter reads. The body stands for a search of all texts.
pub(crate) fn filter_fields(filter: &Filter) -> Vec<&Field> {
    match filter {
        Filter::All => Vec::new(),
        Filter::And(all) | Filter::Or(all) => all.iter().flat_map(filter_fields).collect(),
        Filter::Not(inner) => filter_fields(inner),
        Filter::Text { target, .. }
        | Filter::Exact { target, .. }
        | Filter::Wildcard { target, .. }
        | Filter::Regex { target, .. } => match target {
            TextTarget::Anywhere => vec![&Field::Body],
            TextTarget::Field(field) | TextTarget::Printed(field) => vec![field],
        },
        Filter::Equals { field, .. }
        | Filter::OneOf { field, .. }
        | Filter::InIpRange { field, .. }
        | Filter::Exists(field)
        | Filter::Compare { field, .. }
        | Filter::Range { field, .. } => vec![field],
    }
}

/// A list of the attributes that may give a field with one of these keys its value, each as its key, text and kind.
pub(crate) fn attributes_for(keys: &[&str], parameters: &mut Parameters) -> String {
    let outer = keys.iter().flat_map(|key| path::halves(key).map(|(first, _)| first));
    let outer = parameters.texts(outer);
    let keys = parameters.texts(keys.iter().copied());
    // A scalar at the start of a path gives no value, so its text is left out.
    format!(
        "arrayMap(entry -> if(has({keys}, entry.1) OR entry.3 > {NESTED}, entry, (entry.1, '', toUInt8(0))), \
         arrayFilter(entry -> has({keys}, entry.1) OR has({outer}, entry.1), \
         arrayZip(CAST(mapKeys(attributes), 'Array(String)'), mapValues(attributes), attribute_kinds)))"
    )
}

/// Whether both bounds of a condition on a field are the same, if it has a translation.
fn is_translated_exactly(field: &Field) -> bool {
    matches!(
        field,
        Field::Service
            | Field::ScopeName
            | Field::TraceId
            | Field::SpanId
            | Field::Record(
                RecordField::ScopeVersion | RecordField::Kind | RecordField::Status | RecordField::ParentSpanId
            )
            | Field::Scoped(AttributeScope::Resource | AttributeScope::Instrumentation, _)
    )
}

fn needed_by(filter: &Filter) -> RequiredWords {
    match filter {
        Filter::Text { term, .. } => RequiredWords::from_term(term),
        Filter::Exact { term, .. } => RequiredWords::from_exact(term),
        Filter::Wildcard { wildcard, .. } => RequiredWords::from_pieces(&wildcard.pieces),
        Filter::Equals { value, .. } => RequiredWords::from_value(value),
        _ => RequiredWords::default(),
    }
}

/// The values of a condition on a field's whole value; `None` for other conditions, and without any value.
fn whole_values(filter: &Filter) -> Option<&[Box<str>]> {
    match filter {
        Filter::Equals { value, .. } => Some(std::slice::from_ref(value)),
        Filter::OneOf { values, .. } if !values.is_empty() => Some(values),
        _ => None,
    }
}

fn has_attribute(test: &str) -> String {
    format!(
        "arrayExists((key, value, value_kind) -> {test}, mapKeys(attributes), mapValues(attributes), attribute_kinds)"
    )
}

pub(crate) fn all_of(conditions: impl IntoIterator<Item = String>) -> String {
    joined(conditions, " AND ", [ALL, NONE])
}

pub(crate) fn any_of(conditions: impl IntoIterator<Item = String>) -> String {
    joined(conditions, " OR ", [NONE, ALL])
}

fn joined(conditions: impl IntoIterator<Item = String>, operator: &str, [neutral, deciding]: [&str; 2]) -> String {
    let conditions = Vec::from_iter(conditions.into_iter().filter(|condition| condition != neutral));
    match &conditions[..] {
        [] => neutral.to_owned(),
        [only] => only.clone(),
        all if all.iter().any(|condition| condition == deciding) => deciding.to_owned(),
        all => format!("({})", all.join(operator)),
    }
}

pub(crate) fn not(condition: &str) -> String {
    match condition {
        ALL => NONE.to_owned(),
        NONE => ALL.to_owned(),
        _ => format!("(NOT ({condition}))"),
    }
}
