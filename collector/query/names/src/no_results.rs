//! Explains why nothing was found: which condition matches nothing, what is similar to it, and when there were matches.
//!
//! The conditions are those that must all hold. Each is counted alone in the requested range, up to a limit; if each
//! matches something alone, the query is counted without each in turn. Alternatives to a word without matches come from
//! the newest records of the range: words and values that differ in a few letters or begin the same way, and names of
//! fields.
//!
//! All reading uses the ordinary scan, with its own time limit; what was not reached is missing, and the result says
//! so.

mod rewritten;

use crate::limits::{
    NEAR_PER_CONDITION_MAX, NEAR_SAMPLE_RECORDS, NOTHING_CONDITIONS_MAX, NOTHING_COUNT_MAX, NOTHING_TIME,
};
use basics::Timestamp;
use executor::scanning::{Accumulator, ENTRY_BYTES, HeldMemory, Matches, Newest, Scan, Stop, Window, collect_matches};
use executor::{CutShort, FieldsRequest, MatchingResult, QueryError, QueryGuard, fields};
use model::{Field, Filter, Record, RecordPosition, Term, TextTarget, TimeRange, Value};
use record_store::Snapshot;
use std::collections::HashMap;
use std::time::Duration;
use text_index::{CharacterKind, character_kind};

/// A query that found nothing.
#[derive(Debug, Clone, PartialEq)]
pub struct NoResultsRequest {
    /// What should have matched.
    pub filter: Filter,
    /// The range that was searched.
    pub range: TimeRange,
}

/// Why nothing was found, as far as it was looked into.
#[derive(Debug, Default)]
pub struct NoResultsReport {
    /// The conditions that all have to hold, each alone in the range.
    pub conditions: Vec<CountedFilter>,
    /// When each of several conditions matches something alone: the query without each of them.
    pub without: Vec<CountedFilter>,
    /// Alternatives to conditions that match nothing.
    pub near: Vec<Near>,
    /// The newest match before the range.
    pub last_before: Option<Timestamp>,
    /// The oldest match after the range.
    pub first_after: Option<Timestamp>,
    /// Why some of it is missing.
    pub cut_short: Option<CutShort>,
}

/// A filter and how many records match it.
#[derive(Debug, Clone, PartialEq)]
pub struct CountedFilter {
    /// The filter.
    pub filter: Filter,
    /// How many match.
    pub records: u64,
    /// True when there may be more: counting stops at a limit.
    pub is_more: bool,
}

/// An existing value close to one that matched nothing.
#[derive(Debug, Clone, PartialEq)]
pub struct Near {
    /// Which of the conditions.
    pub condition: usize,
    /// What the condition searches for: a word, a value or the name of a field.
    pub asked: Box<str>,
    /// The existing alternative.
    pub found: Box<str>,
    /// The whole filter with the alternative substituted.
    pub filter: Filter,
}

/// Explains a query that found nothing.
///
/// A deadline or a memory limit cuts the result short; cancellation ends it with [`QueryError::Cancelled`].
pub fn nothing(
    snapshot: &Snapshot,
    request: &NoResultsRequest,
    guard: &QueryGuard,
) -> Result<NoResultsReport, QueryError> {
    let guard = &guard.sooner(NOTHING_TIME);
    let mut result = NoResultsReport::default();
    let mut reader = SnapshotReader { snapshot, guard, flaw: None };
    let stopped = match diagnose(&mut reader, request, &mut result) {
        Ok(()) => None,
        Err(Interruption::Stopped(stop)) => Some(stop.cut_short()?),
        Err(Interruption::Failed(error)) => return Err(error),
    };
    result.cut_short = CutShort::first(snapshot.is_replaying(), reader.flaw, stopped);
    Ok(result)
}

/// Why the result was not completed.
enum Interruption {
    Stopped(Stop),
    Failed(QueryError),
}

impl From<QueryError> for Interruption {
    fn from(error: QueryError) -> Interruption {
        Interruption::Failed(error)
    }
}

/// Runs the scans of one result, and remembers whether any of them met damage.
struct SnapshotReader<'a> {
    snapshot: &'a Snapshot,
    guard: &'a QueryGuard,
    flaw: Option<CutShort>,
}

fn diagnose(
    reader: &mut SnapshotReader<'_>,
    request: &NoResultsRequest,
    result: &mut NoResultsReport,
) -> Result<(), Interruption> {
    let parts = conditions(&request.filter);
    for part in &parts {
        let counted = reader.count(part, request.range)?;
        result.conditions.push(counted);
    }
    let are_all_met = result.conditions.iter().all(|counted| counted.records > 0);
    if are_all_met && parts.len() > 1 {
        for index in 0..parts.len() {
            let counted = reader.count(&with(&parts, index, None), request.range)?;
            result.without.push(counted);
        }
    }
    let before = TimeRange { start: Timestamp::MIN, end: request.range.start };
    result.last_before = reader.newest(&request.filter, before)?;
    result.first_after = reader.oldest_from(&request.filter, request.range.end)?;
    if are_all_met {
        return Ok(());
    }
    near(reader, request, &parts, result)?;
    // A hint that finds nothing either would send people the wrong way.
    for near in std::mem::take(&mut result.near) {
        let is_listed = result.near.iter().any(|listed| listed.filter == near.filter);
        if !is_listed && reader.newest(&near.filter, request.range)?.is_some() {
            result.near.push(near);
        }
    }
    Ok(())
}

/// The conditions that must all hold, as far as they are obvious.
fn conditions(filter: &Filter) -> Vec<Filter> {
    let mut parts = Vec::new();
    flatten(filter, &mut parts);
    if parts.len() > NOTHING_CONDITIONS_MAX {
        let rest = parts.split_off(NOTHING_CONDITIONS_MAX - 1);
        parts.push(Filter::And(rest));
    }
    parts
}

fn flatten(filter: &Filter, parts: &mut Vec<Filter>) {
    match filter {
        Filter::And(inner) => {
            for part in inner {
                flatten(part, parts);
            }
        }
        Filter::All => {}
        other => parts.push(other.clone()),
    }
}

/// The filter with the condition at `index` replaced or removed.
fn with(parts: &[Filter], index: usize, instead: Option<Filter>) -> Filter {
    let mut parts = parts.to_vec();
    match instead {
        Some(filter) => parts[index] = filter,
        None => {
            parts.remove(index);
        }
    }
    match parts.len() {
        0 => Filter::All,
        1 => parts.remove(0),
        _ => Filter::And(parts),
    }
}

/// The first span that is read after the range, and the factor by which it grows.
const FIRST_SPAN: Duration = Duration::from_secs(60);
const GROWTH: u32 = 16;

impl SnapshotReader<'_> {
    fn count(&mut self, filter: &Filter, range: TimeRange) -> Result<CountedFilter, Interruption> {
        let found = self.matching(filter, range, Some(NOTHING_COUNT_MAX))?;
        Ok(CountedFilter { filter: filter.clone(), records: found.matched, is_more: found.has_more })
    }

    /// The time of the newest match in a range.
    fn newest(&mut self, filter: &Filter, range: TimeRange) -> Result<Option<Timestamp>, Interruption> {
        let scan = Scan::new(self.snapshot, filter, Window::from_range(range), self.guard)?;
        let mut newest = Newest::new(1);
        let progress = scan.newest_first(&mut newest, self.guard);
        self.check(&scan, progress.stop)?;
        Ok(newest.floor().map(|position| position.time))
    }

    /// The oldest match from a moment on. The span that is read grows from there, so that a near one is found soon.
    fn oldest_from(&mut self, filter: &Filter, start: Timestamp) -> Result<Option<Timestamp>, Interruption> {
        let end = self.snapshot.times().end;
        let mut range = TimeRange { start, end: start.saturating_add(FIRST_SPAN) };
        let mut span = FIRST_SPAN;
        while range.start < end {
            if let Some((oldest, _)) = self.matching(filter, range, None)?.times {
                return Ok(Some(oldest));
            }
            span = span.saturating_mul(GROWTH);
            range = TimeRange { start: range.end, end: range.end.saturating_add(span) };
        }
        Ok(None)
    }

    fn sample<'a>(
        &mut self,
        range: TimeRange,
        searched: &'a [(usize, SearchTerm)],
    ) -> Result<Sample<'a>, Interruption> {
        let mut sample = Sample { searched, words: vec![HashMap::new(); searched.len()], records: 0 };
        if !searched.is_empty() {
            let scan = Scan::unfiltered(self.snapshot, range, self.guard);
            let progress = scan.newest_first(&mut sample, self.guard);
            self.check(&scan, progress.stop)?;
        }
        Ok(sample)
    }

    fn matching(
        &mut self,
        filter: &Filter,
        range: TimeRange,
        records_max: Option<usize>,
    ) -> Result<MatchingResult, Interruption> {
        let scan = Scan::new(self.snapshot, filter, Window::from_range(range), self.guard)?;
        let (result, stop) = collect_matches(&scan, records_max, self.guard)?;
        self.check(&scan, stop)?;
        Ok(result)
    }

    fn check(&mut self, scan: &Scan, stop: Option<Stop>) -> Result<(), Interruption> {
        self.flaw = self.flaw.or(scan.flaw());
        stop.map_or(Ok(()), |stop| Err(Interruption::Stopped(stop)))
    }
}

/// What a condition searches for, if it can have alternatives.
#[derive(Debug, Clone, PartialEq)]
struct SearchTerm {
    target: TextTarget,
    text: Box<str>,
    /// The condition matches the whole value, not one word.
    is_whole: bool,
}

fn searched(filter: &Filter) -> Option<SearchTerm> {
    match filter {
        Filter::Text { target, term } | Filter::Exact { target, term } => {
            Some(SearchTerm { target: target.clone(), text: term.text.clone(), is_whole: false })
        }
        Filter::Equals { field, value } => {
            Some(SearchTerm { target: TextTarget::Field(field.clone()), text: value.clone(), is_whole: true })
        }
        _ => None,
    }
}

/// The field that a condition is about.
pub fn filter_field(filter: &Filter) -> Option<&Field> {
    match filter {
        Filter::Text { target: TextTarget::Field(field), .. }
        | Filter::Exact { target: TextTarget::Field(field), .. }
        | Filter::Wildcard { target: TextTarget::Field(field), .. }
        | Filter::Regex { target: TextTarget::Field(field), .. }
        | Filter::Equals { field, .. }
        | Filter::OneOf { field, .. }
        | Filter::InIpRange { field, .. }
        | Filter::Exists(field)
        | Filter::Compare { field, .. }
        | Filter::Range { field, .. } => Some(field),
        _ => None,
    }
}

/// Applies the condition to another field.
fn about(filter: &Filter, other: &Field) -> Filter {
    let mut filter = filter.clone();
    match &mut filter {
        Filter::Text { target: TextTarget::Field(field), .. }
        | Filter::Exact { target: TextTarget::Field(field), .. }
        | Filter::Wildcard { target: TextTarget::Field(field), .. }
        | Filter::Regex { target: TextTarget::Field(field), .. }
        | Filter::Equals { field, .. }
        | Filter::OneOf { field, .. }
        | Filter::InIpRange { field, .. }
        | Filter::Exists(field)
        | Filter::Compare { field, .. }
        | Filter::Range { field, .. } => *field = other.clone(),
        _ => {}
    }
    filter
}

fn near(
    reader: &mut SnapshotReader<'_>,
    request: &NoResultsRequest,
    parts: &[Filter],
    result: &mut NoResultsReport,
) -> Result<(), Interruption> {
    let unmet: Vec<usize> = (0..parts.len()).filter(|index| result.conditions[*index].records == 0).collect();
    for index in &unmet {
        result.near.extend(rewritten::all(parts, *index));
    }
    let of_values: Vec<(usize, SearchTerm)> =
        unmet.iter().filter_map(|index| Some((*index, searched(&parts[*index])?))).collect();
    let sample = reader.sample(request.range, &of_values)?;
    for ((index, searched), words) in of_values.iter().zip(&sample.words) {
        for (wanted, found) in nearest_words(searched, words) {
            let text: Box<str> =
                if searched.is_whole { found.clone() } else { replaced(&searched.text, &wanted, &found).into() };
            let filter = with(parts, *index, Some(saying(&parts[*index], &text)));
            result.near.push(Near { condition: *index, asked: wanted, found, filter });
        }
    }
    let names = FieldsRequest { filter: Filter::All, range: request.range, records_max: NEAR_SAMPLE_RECORDS / 10 };
    let names = fields(reader.snapshot, &names, reader.guard)?;
    reader.flaw =
        reader.flaw.or(names.cut_short.filter(|reason| matches!(reason, CutShort::Damaged | CutShort::Unreachable)));
    if let Some(reason @ (CutShort::Deadline | CutShort::Memory)) = names.cut_short {
        return Err(Interruption::Stopped(Stop::CutShort(reason)));
    }
    for index in unmet {
        let Some(field @ (Field::Attribute(_) | Field::BodyPath(_))) = filter_field(&parts[index]) else { continue };
        let is_known = names.fields.iter().any(|facts| facts.field == *field);
        if is_known {
            continue;
        }
        let column_name = field.column_name();
        let mut close: Vec<(usize, u64, &Field)> = names
            .fields
            .iter()
            .filter_map(|facts| {
                Some((distance_of_near(&last_name(&column_name), &last_name(&facts.field.column_name()))?, facts))
            })
            .map(|(distance, facts)| (distance, u64::MAX - facts.records, &facts.field))
            .collect();
        close.sort_by_cached_key(|(distance, rarity, field)| (*distance, *rarity, field.column_name()));
        for (_, _, other) in close.into_iter().take(NEAR_PER_CONDITION_MAX) {
            result.near.push(Near {
                condition: index,
                asked: column_name.as_str().into(),
                found: other.column_name().into(),
                filter: with(parts, index, Some(about(&parts[index], other))),
            });
        }
    }
    Ok(())
}

/// A field is often written without the names before it: `user` for `request.user`, or for `body.user`.
fn last_name(name: &str) -> String {
    text_index::fold(name.rsplit('.').next().unwrap_or(name)).into_owned()
}

/// Replaces the text of the condition.
fn saying(filter: &Filter, text: &str) -> Filter {
    let mut filter = filter.clone();
    match &mut filter {
        Filter::Text { term: Term { text: old, .. }, .. }
        | Filter::Exact { term: Term { text: old, .. }, .. }
        | Filter::Equals { value: old, .. } => *old = text.into(),
        _ => {}
    }
    filter
}

/// Replaces one word of a text.
fn replaced(text: &str, word: &str, other: &str) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some(start) = rest.find(is_in_word) {
        let (before, behind) = rest.split_at(start);
        let end = behind.find(|next: char| !is_in_word(next)).unwrap_or(behind.len());
        out.push_str(before);
        out.push_str(if text_index::fold(&behind[..end]) == word { other } else { &behind[..end] });
        rest = &behind[end..];
    }
    out.push_str(rest);
    out
}

/// Whether the text index treats the character as part of a word.
fn is_in_word(next: char) -> bool {
    character_kind(next) != CharacterKind::Separator
}

/// The words in the newest records, for each condition that searches for a text.
struct Sample<'a> {
    searched: &'a [(usize, SearchTerm)],
    /// Folded words, or whole values, and how often they were seen.
    words: Vec<HashMap<Box<str>, u64>>,
    records: usize,
}

impl Accumulator for Sample<'_> {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        // The row groups of a stripe each have other services, so the sample is spread over all of them.
        let is_clustered = matches.columns().group().is_some_and(engine::StoredGroup::is_clustered);
        let step = if is_clustered { engine::limits::STRIPE_GROUPS_MAX } else { 1 };
        for row in matches.rows_backwards().step_by(step).take(NEAR_SAMPLE_RECORDS - self.records) {
            let record = matches.columns().record(row)?;
            for ((_, searched), words) in self.searched.iter().zip(&mut self.words) {
                held.take(note_words(&record, searched, words, guard)?)?;
            }
            self.records += 1;
        }
        Ok(())
    }

    fn wants_more(&mut self, _frontier: Option<RecordPosition>, _guard: &QueryGuard) -> Result<bool, Stop> {
        Ok(self.records < NEAR_SAMPLE_RECORDS)
    }
}

/// Counts the words of the texts that a condition looks at. Says how many bytes that took.
fn note_words(
    record: &Record,
    searched: &SearchTerm,
    words: &mut HashMap<Box<str>, u64>,
    guard: &QueryGuard,
) -> Result<u64, Stop> {
    let mut texts = Vec::new();
    match &searched.target {
        TextTarget::Anywhere => {
            collect_strings(&record.body, &mut texts);
            for (_, value) in &record.attributes {
                collect_strings(value, &mut texts);
            }
        }
        TextTarget::Field(field) | TextTarget::Printed(field) => {
            if let Some(value) = executor::scanning::first_value(record, field, guard)? {
                collect_strings(&value, &mut texts);
            }
        }
    }
    let mut bytes = 0;
    for text in texts {
        guard.spend(text.len())?;
        if searched.is_whole {
            bytes += count_word(words, &text);
        } else {
            for word in text_index::words(&text_index::fold(&text)) {
                bytes += count_word(words, word);
            }
        }
    }
    Ok(bytes)
}

/// Counts one occurrence, and returns the bytes by which the map grew.
fn count_word(words: &mut HashMap<Box<str>, u64>, word: &str) -> u64 {
    if let Some(count) = words.get_mut(word) {
        *count += 1;
        return 0;
    }
    words.insert(word.into(), 1);
    ENTRY_BYTES + word.len() as u64
}

fn collect_strings(value: &Value, out: &mut Vec<String>) {
    match value {
        Value::Str(text) => out.push(text.to_string()),
        Value::Array(values) => {
            for value in values {
                collect_strings(value, out);
            }
        }
        Value::Map(entries) => {
            for (_, value) in entries {
                collect_strings(value, out);
            }
        }
        Value::Empty | Value::Bool(_) | Value::Int(_) | Value::Double(_) | Value::Bytes(_) => {}
    }
}

/// Pairs of a requested word and an existing one, the nearest first.
fn nearest_words(searched: &SearchTerm, words: &HashMap<Box<str>, u64>) -> Vec<(Box<str>, Box<str>)> {
    let wanted: Vec<Box<str>> = if searched.is_whole {
        vec![searched.text.clone()]
    } else {
        text_index::words(&text_index::fold(&searched.text)).map(Into::into).collect()
    };
    let mut found = Vec::new();
    for wanted in wanted.iter().filter(|wanted| !words.contains_key(&***wanted)) {
        let folded = text_index::fold(wanted);
        let mut close: Vec<(usize, u64, &Box<str>)> = words
            .iter()
            .filter_map(|(word, count)| {
                Some((distance_of_near(&folded, &text_index::fold(word))?, u64::MAX - count, word))
            })
            .collect();
        close.sort_unstable();
        let close = close.into_iter().take(NEAR_PER_CONDITION_MAX);
        found.extend(close.map(|(_, _, word)| (wanted.clone(), word.clone())));
    }
    found.truncate(NEAR_PER_CONDITION_MAX);
    found
}

/// Longer words are not compared letter by letter.
const LETTERS_MAX: usize = 64;
/// Words of at least this length may differ in two letters, shorter ones in one.
const LONG_WORD: usize = 5;
/// A prefix needs at least this many letters.
const BEGINNING: usize = 3;

/// How far two words are from each other, when they are near: few letters differ, or one begins with the other.
fn distance_of_near(left: &str, right: &str) -> Option<usize> {
    if left == right {
        return Some(0);
    }
    let left = (left.chars().count(), left);
    let right = (right.chars().count(), right);
    let (shorter_letters, shorter) = left.min(right);
    let (longer_letters, longer) = left.max(right);
    let extra_letters = longer_letters - shorter_letters;
    let most = if longer_letters >= LONG_WORD { 2 } else { 1 };
    if extra_letters <= most && longer_letters <= LETTERS_MAX {
        // Swapping two neighbours counts as one edit.
        let distance = strsim::osa_distance(shorter, longer);
        if distance <= most && distance < shorter_letters {
            return Some(distance);
        }
    }
    // A prefix ranks after every typing error.
    let is_prefix = shorter_letters >= BEGINNING && longer.starts_with(shorter);
    is_prefix.then_some(2 + extra_letters)
}

#[cfg(test)]
mod tests;
