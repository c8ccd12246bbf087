//! Messages of level warn or above that were not there before, or were far fewer.

use super::Inquiry;
use super::bursts::{Bursts, with_recurrences};
use super::episodes::{CELLS, Cell, Episode, episodes};
use super::query_text::{of_service, of_shape};
use super::releases::Logged;
use super::shared::{SAMPLE_RECORDS, SharedValue, shared};
use basics::Timestamp;
use executor::QueryError;
use executor::scanning::{PatternCell, PatternGrouping, count_patterns};
use model::{Filter, Record, Signal, TimeRange};
use record_store::Snapshot;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use text_index::{PLACEHOLDER, Splitter};

/// What is meant by trouble.
const TROUBLE: &str = "level>=warn";
/// The records that are looked at during an episode: of its pattern, and of the others of its service. Those of a rare
/// pattern are each in another row group, which takes a millisecond to read.
const DURING_RECORDS: usize = 100;
/// A search for samples covers at most the time in which about this many records are logged, and twice that for the
/// others of a service. Otherwise a search for something rare would read all records.
const SEARCHED_RECORDS: u64 = 32_768;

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

/// The label of a service, and a shape.
type Key = (Box<str>, Arc<str>);

/// How often a pattern was seen, and when. A cell occurs more than once when several senders have one label.
#[derive(Debug, Default)]
struct Seen(Vec<PatternCell>);

/// The clearest new patterns, the earliest first.
pub(super) fn new_patterns(
    inquiry: &mut Inquiry<'_>,
    logs: &Snapshot,
    logged: &Logged,
) -> Result<Vec<NewPattern>, QueryError> {
    let Some(trouble) = inquiry.parse(TROUBLE, Signal::Logs) else { return Ok(Vec::new()) };
    let grid = inquiry.grid;
    let grouping = PatternGrouping { is_by_service: true, cell_of: &|time| grid.cell_of(time), only: None };
    let scan = count_patterns(logs, &trouble, inquiry.window(), grouping, inquiry.guard)?;
    if !inquiry.count(scan.scanned, scan.cut_short, scan.work) {
        return Ok(Vec::new());
    }
    let mut all: HashMap<Key, Seen> = HashMap::new();
    for counted in scan.outputs {
        let Some(service) = &counted.service else { continue };
        all.entry((inquiry.names.label(service), counted.shape)).or_default().0.extend(counted.cells);
    }
    // A count is compared with elapsed time.
    let weight = |(cell, is_logged): (usize, &bool)| if *is_logged { grid.weight_of(cell) } else { 0 };
    let without_records: Vec<Cell> =
        logged.cells.iter().enumerate().map(weight).map(|all| Cell { all, bad: 0 }).collect();
    let mut fresh: Vec<(i64, Episode, &Key, &Seen, Bursts)> = Vec::new();
    for (key, seen) in &all {
        if let Err(stop) = inquiry.guard.spend(seen.0.len() * CELLS) {
            inquiry.count(0, Some(stop.cut_short()?), Default::default());
            return Ok(Vec::new());
        }
        let mut cells = without_records.clone();
        seen.0.iter().for_each(|times| cells[times.cell].bad += times.count);
        let mut joined_until = 0;
        for episode in episodes(&cells, inquiry.range_from()) {
            if episode.from < joined_until {
                continue;
            }
            let (episode, bursts) = with_recurrences(episode, &cells, grid);
            joined_until = episode.until;
            let times = || seen.within(episode.from..episode.until);
            // It may have ended in the range's first cell, and yet before the range.
            if times().all(|times| times.last < inquiry.request.range.start.0) {
                continue;
            }
            let first = times().map(|times| times.first).min().unwrap_or_default();
            fresh.push((first, episode, key, seen, bursts));
        }
    }
    fresh.sort_by(|left, right| right.1.likelier.total_cmp(&left.1.likelier).then_with(|| left.2.cmp(right.2)));
    inquiry.limit(&mut fresh);
    fresh.sort_by_key(|(first, ..)| *first);
    let cell_width = grid.time_of(1).since(grid.time_of(0));
    let busy_seconds = cell_width.as_secs_f64() * logged.cells.iter().filter(|is_logged| **is_logged).count() as f64;
    let searched = Duration::try_from_secs_f64(busy_seconds * SEARCHED_RECORDS as f64 / logged.records as f64);
    let searched = searched.ok().filter(|_| logged.records > SEARCHED_RECORDS).unwrap_or(Duration::MAX);
    let logs = SampledLogs { snapshot: logs, searched };
    fresh
        .into_iter()
        .map(|(_, episode, key, seen, bursts)| described(inquiry, logs, (episode, bursts), key.clone(), seen))
        .collect()
}

/// Where samples come from.
#[derive(Clone, Copy)]
struct SampledLogs<'a> {
    snapshot: &'a Snapshot,
    /// The time in which [`SEARCHED_RECORDS`] are logged.
    searched: Duration,
}

fn described(
    inquiry: &mut Inquiry<'_>,
    logs: SampledLogs<'_>,
    (episode, bursts): (Episode, Bursts),
    (service, shape): Key,
    seen: &Seen,
) -> Result<NewPattern, QueryError> {
    let times = || seen.within(episode.from..episode.until);
    let since = Timestamp(times().map(|times| times.first).min().unwrap_or_default());
    let last = Timestamp(times().map(|times| times.last).max().unwrap_or_default());
    let during = TimeRange { start: since, end: Timestamp(last.0.saturating_add(1)) };
    let records = times().map(|times| times.count).sum();
    // A value that the newest of many records share may differ in earlier ones.
    let is_many = records > DURING_RECORDS as u64 || last.since(since) > logs.searched;
    let stretches = if is_many { stretches_of(during) } else { vec![during] };
    // The searched time ends with a record of the pattern, so that one is found however rare they are.
    let searched = |stretch: TimeRange| {
        let last = times().map(|times| Timestamp(times.last)).filter(|last| stretch.contains(*last)).max();
        let end = last.filter(|_| stretch.end.since(stretch.start) > logs.searched);
        end_of(TimeRange { end: end.map_or(stretch.end, |last| Timestamp(last.0 + 1)), ..stretch }, logs.searched)
    };
    let stretches: Vec<TimeRange> = stretches.into_iter().map(searched).collect();
    let Sample { mut those, others, query } = sample(inquiry, logs, (&service, &shape), during, &stretches)?;
    let message = alike(&shape, &those);
    let shared = shared(&those, &others, &message);
    Ok(NewPattern {
        service,
        pattern: shape.replace(PLACEHOLDER, "<_>").into(),
        message,
        record: (!those.is_empty()).then(|| those.swap_remove(0)),
        since,
        until: Some(last).filter(|_| !inquiry.goes_on(episode, (since, last), records, bursts)),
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
    logs: SampledLogs<'_>,
    (service, shape): (&str, &str),
    during: TimeRange,
    stretches: &[TimeRange],
) -> Result<Sample, QueryError> {
    let (of_service, of_shape) = (of_service(service), of_shape(shape));
    let before = TimeRange { start: inquiry.window().start, end: during.start };
    let mut fetch = |query_text: &str, range, limit, is_wanted: bool| -> Result<Vec<Record>, QueryError> {
        let filter = inquiry.parse(query_text, Signal::Logs).unwrap_or(Filter::Or(Vec::new()));
        let mut records = inquiry.newest(logs.snapshot, filter, range, limit)?.records;
        let mut splitter = Splitter::new();
        records.retain(|record| is_of_shape(&mut splitter, record, shape) == is_wanted);
        Ok(records)
    };
    let mut fetch_over_time = |query_text: &str| -> Result<Vec<Record>, QueryError> {
        let mut records = Vec::new();
        for stretch in stretches {
            records.extend(fetch(query_text, *stretch, DURING_RECORDS / stretches.len(), true)?);
        }
        Ok(records)
    };
    let mut query = format!("{of_service} {TROUBLE} {of_shape}");
    let mut those = fetch_over_time(&query)?;
    if those.is_empty() {
        // A search in a map or list does not see its text form. The query for all trouble of the service includes these
        // records.
        query = format!("{of_service} {TROUBLE}");
        those = fetch_over_time(&query)?;
    }
    let [before, during] = [before, during].map(|range| end_of(range, logs.searched.saturating_mul(2)));
    let mut others = fetch(&of_service, before, SAMPLE_RECORDS, false)?;
    others.extend(fetch(&format!("{of_service} NOT ({of_shape})"), during, DURING_RECORDS, false)?);
    Ok(Sample { those, others, query })
}

/// The last part of a range, of at most this length.
pub(super) fn end_of(range: TimeRange, length: Duration) -> TimeRange {
    TimeRange { start: range.start.max(range.end.saturating_sub(length)), ..range }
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
    let text = record.message();
    splitter.split(&text).map_or(&*text, |split| split.shape) == shape
}

/// The shape with each variable that is the same in all records.
fn alike(shape: &str, records: &[Record]) -> String {
    let mut splitter = Splitter::new();
    let mut common: Option<Vec<Option<String>>> = None;
    for record in records {
        let text = record.message();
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
    fn within(&self, cells: Range<usize>) -> impl Iterator<Item = &PatternCell> {
        self.0.iter().filter(move |times| cells.contains(&times.cell))
    }
}

#[cfg(test)]
mod tests;
