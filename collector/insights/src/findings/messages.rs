//! Messages of level warn or above that were not there before, or were far fewer.

use super::Inquiry;
use super::episodes::{CELLS, Cell, Episode, Grid, episodes};
use super::question::{of_service, of_shape};
use super::shared::{SAMPLE_RECORDS, SharedValue, shared};
use basics::Timestamp;
use model::{Filter, Record, Signal, TimeRange, ValueKind};
use query::engine::{Accumulator, ENTRY_BYTES, Held, Matches, ParallelAccumulator, Stop, UNNAMED_SERVICE, scan_all};
use query::{QueryError, QueryGuard};
use signals::{RecordColumns, Snapshot};
use std::collections::{BTreeMap, HashMap};
use text_index::{PLACEHOLDER, Splitter};

/// What is meant by trouble.
const TROUBLE: &str = "level>=warn";

/// A pattern that is new.
#[derive(Debug)]
pub struct NewPattern {
    /// The service that logs it.
    pub service: Box<str>,
    /// The shape, with `<_>` for what varies in it.
    pub pattern: Box<str>,
    /// The shape with the values that all of its records share, and `…` for the rest.
    pub message: String,
    /// Its newest record.
    pub record: Option<Record>,
    /// When its first record was.
    pub since: Timestamp,
    /// When its last one was; `None` while it continues.
    pub until: Option<Timestamp>,
    /// How many there were since then.
    pub records: u64,
    /// How many there were earlier, in the time that is looked at.
    pub before: u64,
    /// What they have in common, unlike others of the service.
    pub shared: Vec<SharedValue>,
    /// The query for its records.
    pub query: String,
}

/// Service and shape.
type Key = (Box<str>, Box<str>);

/// How often a pattern was seen, and when.
#[derive(Debug, Clone, Default)]
struct Seen {
    cells: BTreeMap<usize, Times>,
}

/// Of one cell.
#[derive(Debug, Clone, Copy)]
struct Times {
    count: u64,
    first: i64,
    last: i64,
}

/// The clearest new patterns, the earliest first.
pub(super) fn new_patterns(
    inquiry: &mut Inquiry<'_>,
    logs: &Snapshot,
    logged: &[bool; CELLS],
) -> Result<Vec<NewPattern>, QueryError> {
    let Some(trouble) = inquiry.parse(TROUBLE, Signal::Logs) else { return Ok(Vec::new()) };
    let grid = inquiry.grid;
    let scan = scan_all(logs, &trouble, inquiry.window(), inquiry.guard, || Ok(Messages::new(grid)))?;
    if !inquiry.count(scan.scanned, scan.cut_short, scan.work) {
        return Ok(Vec::new());
    }
    let mut all: HashMap<Key, Seen> = HashMap::new();
    for (key, seen) in scan.outputs.into_iter().flatten() {
        all.entry(key).or_default().absorb(&seen);
    }
    let mut fresh: Vec<(i64, Episode, Key, Seen)> = Vec::new();
    for (key, seen) in all {
        let weight = |(cell, is_logged): (usize, &bool)| if *is_logged { grid.weight_of(cell) } else { 0 };
        let weights = logged.iter().enumerate().map(weight);
        let cells: Vec<Cell> = weights.enumerate().map(|(cell, weight)| seen.cell(cell, weight)).collect();
        for episode in episodes(&cells, inquiry.range_from()) {
            let times = || seen.within(episode.from..episode.until);
            // It may have ended in the range's first cell, and yet before the range.
            if times().all(|times| times.last < inquiry.request.range.start.0) {
                continue;
            }
            let first = times().map(|times| times.first).min().unwrap_or_default();
            fresh.push((first, episode, key.clone(), seen.clone()));
        }
    }
    fresh.sort_by(|left, right| right.1.likelier.total_cmp(&left.1.likelier).then_with(|| left.2.cmp(&right.2)));
    inquiry.limit(&mut fresh);
    fresh.sort_by_key(|(first, ..)| *first);
    fresh.into_iter().map(|(_, episode, key, seen)| described(inquiry, logs, episode, key, &seen)).collect()
}

fn described(
    inquiry: &mut Inquiry<'_>,
    logs: &Snapshot,
    episode: Episode,
    (service, shape): Key,
    seen: &Seen,
) -> Result<NewPattern, QueryError> {
    let times = || seen.within(episode.from..episode.until);
    let since = Timestamp(times().map(|times| times.first).min().unwrap_or_default());
    let last = Timestamp(times().map(|times| times.last).max().unwrap_or_default());
    let during = TimeRange { start: since, end: Timestamp(last.0.saturating_add(1)) };
    let records = times().map(|times| times.count).sum();
    let Sample { mut those, others, query } = sample(inquiry, logs, (&service, &shape), during, records)?;
    let message = alike(&shape, &those);
    let shared = shared(&those, &others, &message);
    Ok(NewPattern {
        service,
        pattern: shape.replace(PLACEHOLDER, "<_>").into(),
        message,
        record: (!those.is_empty()).then(|| those.swap_remove(0)),
        since,
        until: Some(last).filter(|_| !inquiry.goes_on(episode, (since, last), records)),
        records,
        before: seen.within(0..episode.from).map(|times| times.count).sum(),
        shared,
        query,
    })
}

/// Records of a pattern and others of its service, the newest first.
struct Sample {
    those: Vec<Record>,
    others: Vec<Record>,
    /// The query for the pattern's records.
    query: String,
}

fn sample(
    inquiry: &mut Inquiry<'_>,
    logs: &Snapshot,
    (service, shape): (&str, &str),
    during: TimeRange,
    expected: u64,
) -> Result<Sample, QueryError> {
    let (of_service, of_shape) = (of_service(service), of_shape(shape));
    let before = TimeRange { start: inquiry.window().start, end: during.start };
    let mut ask = |question: &str, range, limit, is_wanted: bool| -> Result<Vec<Record>, QueryError> {
        let filter = inquiry.parse(question, Signal::Logs).unwrap_or(Filter::Or(Vec::new()));
        let mut records = inquiry.newest(logs, filter, range, limit)?.records;
        let mut splitter = Splitter::new();
        records.retain(|record| is_of_shape(&mut splitter, record, shape) == is_wanted);
        Ok(records)
    };
    // A value that the newest of many records share may differ in earlier ones.
    let stretches = if expected > SAMPLE_RECORDS as u64 { stretches_of(during) } else { vec![during] };
    let mut ask_over_time = |question: &str| -> Result<Vec<Record>, QueryError> {
        let mut records = Vec::new();
        for stretch in &stretches {
            records.extend(ask(question, *stretch, SAMPLE_RECORDS / stretches.len(), true)?);
        }
        Ok(records)
    };
    let mut query = format!("{of_service} {TROUBLE} {of_shape}");
    let mut those = ask_over_time(&query)?;
    if those.is_empty() {
        // A search in a map or list does not see its text form. The query for all trouble of the service includes these
        // records.
        query = format!("{of_service} {TROUBLE}");
        those = ask_over_time(&query)?;
    }
    let mut others = ask(&of_service, before, SAMPLE_RECORDS, false)?;
    others.extend(ask(&format!("{of_service} NOT ({of_shape})"), during, SAMPLE_RECORDS, false)?);
    Ok(Sample { those, others, query })
}

/// Parts of a range, the newest first.
fn stretches_of(range: TimeRange) -> Vec<TimeRange> {
    const PARTS: i64 = 5;
    let length = range.end.0.saturating_sub(range.start.0) / PARTS;
    let start_of = |part: i64| if part == PARTS { range.end.0 } else { range.start.0 + part * length };
    (0..PARTS)
        .rev()
        .map(|part| TimeRange { start: Timestamp(start_of(part)), end: Timestamp(start_of(part + 1)) })
        .collect()
}

fn is_of_shape(splitter: &mut Splitter, record: &Record, shape: &str) -> bool {
    let mut text = String::new();
    record.body.plain_text(&mut text);
    splitter.split(&text).map_or(text.as_str(), |split| split.shape) == shape
}

/// The shape with each variable that is the same in all records.
fn alike(shape: &str, records: &[Record]) -> String {
    let mut splitter = Splitter::new();
    let mut common: Option<Vec<Option<String>>> = None;
    for record in records {
        let mut text = String::new();
        record.body.plain_text(&mut text);
        let Some(split) = splitter.split(&text).filter(|split| split.shape == shape) else { continue };
        match &mut common {
            None => common = Some(split.variables().map(|variable| Some(variable.to_owned())).collect()),
            Some(common) => common.iter_mut().zip(split.variables()).for_each(|(own, variable)| {
                own.take_if(|own| own != variable);
            }),
        }
    }
    let mut variables = common.unwrap_or_default().into_iter();
    let mut message = String::with_capacity(shape.len());
    for (number, piece) in shape.split(PLACEHOLDER).enumerate() {
        if number > 0 {
            message.push_str(variables.next().flatten().as_deref().unwrap_or("…"));
        }
        message.push_str(piece);
    }
    message
}

impl Seen {
    fn add(&mut self, cell: usize, more: Times) {
        let known = self.cells.entry(cell).or_insert(Times { count: 0, ..more });
        known.count += more.count;
        known.first = known.first.min(more.first);
        known.last = known.last.max(more.last);
    }

    fn absorb(&mut self, other: &Seen) {
        other.cells.iter().for_each(|(cell, times)| self.add(*cell, *times));
    }

    /// Its count is compared with elapsed time.
    fn cell(&self, cell: usize, weight: u64) -> Cell {
        Cell { all: weight, bad: self.cells.get(&cell).map_or(0, |times| times.count) }
    }

    fn within(&self, cells: std::ops::Range<usize>) -> impl Iterator<Item = &Times> {
        self.cells.range(cells).map(|(_, times)| times)
    }
}

/// What one worker has seen.
struct Messages {
    grid: Grid,
    splitter: Splitter,
    /// Indexes by part, shape number and service, so that few texts are split.
    by_number: HashMap<(usize, u32, Box<str>), usize>,
    places: HashMap<Key, usize>,
    seen: Vec<Seen>,
}

impl Messages {
    fn new(grid: Grid) -> Messages {
        let (by_number, places) = (HashMap::new(), HashMap::new());
        Messages { grid, splitter: Splitter::new(), by_number, places, seen: Vec::new() }
    }

    fn place_of(&mut self, service: &str, text: &str, held: &mut Held<'_>) -> Result<usize, Stop> {
        let shape = self.splitter.split(text).map_or(text, |split| split.shape);
        let key = (service.into(), shape.into());
        if let Some(place) = self.places.get(&key) {
            return Ok(*place);
        }
        held.take(2 * ENTRY_BYTES + (service.len() + shape.len()) as u64)?;
        self.places.insert(key, self.seen.len());
        self.seen.push(Seen::default());
        Ok(self.seen.len() - 1)
    }
}

impl ParallelAccumulator for Messages {
    type Output = Vec<(Key, Seen)>;

    fn finish(mut self) -> Self::Output {
        self.places.into_iter().map(|(key, place)| (key, std::mem::take(&mut self.seen[place]))).collect()
    }
}

impl Accumulator for Messages {
    fn touch(&self, columns: RecordColumns<'_>) {
        let batch = columns.batch();
        batch.times();
        batch.stream_indexes();
        batch.shapes();
        columns.body_kinds();
        columns.body();
    }

    fn add(&mut self, matches: &Matches<'_>, held: &mut Held<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let batch = columns.batch();
        let numbers = batch.group().zip(batch.shapes());
        for row in matches.rows() {
            guard.spend(16)?;
            let time = batch.times()[row];
            let Some(cell) = self.grid.cell_of(time).filter(|_| columns.body_kind(row) != ValueKind::Empty) else {
                continue;
            };
            let service = batch.streams()[batch.stream_indexes()[row] as usize].service().unwrap_or(UNNAMED_SERVICE);
            let number = numbers
                .filter(|(_, shapes)| arrow_array::Array::is_valid(shapes, row))
                .map(|(group, shapes)| (group.part_key(), shapes.value(row), Box::from(service)));
            let place = match number.as_ref().and_then(|number| self.by_number.get(number)) {
                Some(place) => *place,
                None => {
                    let text = columns.body().value(row);
                    guard.spend(text.len())?;
                    let place = self.place_of(service, text, held)?;
                    if let Some(number) = number {
                        held.take(ENTRY_BYTES + service.len() as u64)?;
                        self.by_number.insert(number, place);
                    }
                    place
                }
            };
            let seen = &mut self.seen[place];
            if !seen.cells.contains_key(&cell) {
                held.take(2 * size_of::<(usize, Times)>() as u64)?;
            }
            seen.add(cell, Times { count: 1, first: time, last: time });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
