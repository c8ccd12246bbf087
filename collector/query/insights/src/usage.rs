//! Estimates the stored bytes of each service and pattern from an even sample.
//!
//! Records are compressed together, so none has a size of its own. Each gets a cost instead: a text that many records share costs
//! each of them little, and a unique one about half its length. The real size of the parts is then divided by these costs.

use crate::limits::{USAGE_RECORDS, USAGE_SHAPE_BYTES_MAX};
use crate::query_text::{equals, for_service, for_texts, shape_texts};
use executor::scanning::group_shapes;
use executor::{CutShort, QueryError, QueryGuard, SampleRequest};
use model::{Filter, Level, Record, Signal, TimeRange, UNNAMED_SERVICE};
use record_store::Snapshot;
use std::collections::{BTreeMap, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};
use text_index::{PLACEHOLDER, Splitter};

/// The cost in bytes of a record's time and sequence, of an id of a trace or span, and of choosing among known texts.
const RECORD_COST: f64 = 5.0;
const ID_COST: f64 = 8.0;
const CHOICE_COST: f64 = 0.25;
/// The memory of a sampled record, and of each of its texts, besides its shape.
const RECORD_BYTES: usize = 256;
const PIECE_BYTES: usize = 64;

/// The groups of one signal.
#[derive(Debug)]
pub struct Usage {
    /// Each service, and each of its patterns.
    pub groups: Vec<UsageGroup>,
    /// Why the sample is incomplete.
    pub cut_short: Option<CutShort>,
}

/// The records of a service, or of one of its patterns.
#[derive(Debug)]
pub struct UsageGroup {
    /// The name of the service.
    pub service: String,
    /// A pattern of messages with `<_>` for values, or the name of spans. `None` for all records of the service.
    pub pattern: Option<String>,
    /// The search that finds them.
    pub query: String,
    /// An estimate of their number.
    pub records: u64,
    /// An estimate of their stored bytes.
    pub bytes: u64,
    /// More than half of them are warnings or errors.
    pub is_mostly_problems: bool,
}

/// The sampled records of one service and shape.
#[derive(Default)]
struct Tally {
    records: u32,
    problems: u32,
    cost: f64,
    /// The hash and the length of each of their texts.
    pieces: Vec<(u64, usize)>,
}

/// What a sampled record and a unit of cost stand for.
#[derive(Clone, Copy)]
struct Scale {
    records: f64,
    bytes: f64,
}

/// Estimates what the matching records take.
///
/// # Errors
/// When the filter is too large, or the query is cancelled.
pub fn usage(snapshot: &Snapshot, filter: &Filter, range: TimeRange, guard: &QueryGuard) -> Result<Usage, QueryError> {
    let mut services: BTreeMap<String, BTreeMap<String, Tally>> = BTreeMap::new();
    let mut splitter = Splitter::new();
    let mut memory = Vec::new();
    let request = SampleRequest { filter, range, records_max: USAGE_RECORDS };
    let sample = executor::sample(snapshot, request, guard, &mut |record, guard| {
        let service = record.stream.service().unwrap_or(UNNAMED_SERVICE);
        let shape = shape(record, &mut splitter);
        let pieces = pieces(record, &mut splitter);
        memory.push(guard.reserve((RECORD_BYTES + service.len() + shape.len() + pieces.len() * PIECE_BYTES) as u64)?);
        services.entry(service.to_owned()).or_default().entry(shape).or_default().add(record, pieces);
        Ok(())
    })?;
    let mut tallies: Vec<&mut Tally> = services.values_mut().flat_map(BTreeMap::values_mut).collect();
    price_pieces(&mut tallies);
    let sampled = f64::from(tallies.iter().map(|tally| tally.records).sum::<u32>().max(1));
    let cost: f64 = tallies.iter().map(|tally| tally.cost).sum();
    let records = sample.matched as f64 / sampled;
    // The parts say nothing about the size of a selection, or of records that are mostly elsewhere.
    let stored = if *filter == Filter::All { stored_bytes_per_record(snapshot, sample.matched) } else { None };
    let scale = Scale { records, bytes: stored.map_or(records, |bytes| bytes * sample.matched as f64 / cost) };
    let groups =
        services.iter().flat_map(|(service, shapes)| groups_of(snapshot.signal(), service, shapes, scale, guard));
    Ok(Usage { groups: groups.collect(), cut_short: sample.cut_short })
}

impl Tally {
    fn add(&mut self, record: &Record, pieces: Vec<(u64, usize)>) {
        self.records += 1;
        self.problems += u32::from(record.severity >= Level::Warn.lowest());
        self.cost +=
            RECORD_COST + ID_COST * f64::from(u8::from(record.trace_id.is_some()) + u8::from(record.span_id.is_some()));
        self.pieces.extend(pieces);
    }
}

impl Scale {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "estimates of counts")]
    fn group(self, service: &str, tallies: &[&Tally]) -> UsageGroup {
        let records: u32 = tallies.iter().map(|tally| tally.records).sum();
        UsageGroup {
            service: service.to_owned(),
            pattern: None,
            query: for_service(service),
            records: (f64::from(records) * self.records).round() as u64,
            bytes: (tallies.iter().map(|tally| tally.cost).sum::<f64>() * self.bytes).round() as u64,
            is_mostly_problems: 2 * tallies.iter().map(|tally| tally.problems).sum::<u32>() > records,
        }
    }
}

fn groups_of(
    signal: Signal,
    service: &str,
    shapes: &BTreeMap<String, Tally>,
    scale: Scale,
    guard: &QueryGuard,
) -> Vec<UsageGroup> {
    let tallies: Vec<&Tally> = shapes.values().collect();
    let texts: Vec<&str> = shapes.keys().map(String::as_str).collect();
    let patterns: Vec<(String, Vec<usize>)> = match signal {
        Signal::Logs => group_shapes(&texts, guard).into_iter().map(|joined| (joined.pattern, joined.shapes)).collect(),
        Signal::Spans => shapes.keys().enumerate().map(|(index, name)| (name.clone(), vec![index])).collect(),
    };
    let mut groups = vec![scale.group(service, &tallies)];
    for (pattern, members) in patterns {
        let condition = match signal {
            Signal::Logs => for_texts("message", &shape_texts(&pattern)),
            Signal::Spans => equals("name", &pattern),
        };
        let mut group = scale.group(service, &members.iter().map(|index| tallies[*index]).collect::<Vec<_>>());
        group.query.extend([" ", &condition]);
        group.pattern = Some(pattern.replace(PLACEHOLDER, "<_>"));
        groups.push(group);
    }
    groups
}

/// The name of a span, or the shape of the first line of a message.
fn shape(record: &Record, splitter: &mut Splitter) -> String {
    let message = record.message();
    if record.span.is_some() {
        return message.into_owned();
    }
    let line = message.lines().next().unwrap_or("");
    let line = &line[..line.floor_char_boundary(USAGE_SHAPE_BYTES_MAX)];
    splitter.split(line).map_or(line, |split| split.shape).to_owned()
}

/// The hash and the length of the shapes and the variables of all texts of a record.
fn pieces(record: &Record, splitter: &mut Splitter) -> Vec<(u64, usize)> {
    let mut pieces = Vec::new();
    let mut text = String::new();
    for value in record.attributes.iter().map(|(_, value)| value).chain([&record.body]) {
        text.clear();
        value.plain_text(&mut text);
        match splitter.split(&text) {
            Some(split) => pieces.extend(split.variables().chain([split.shape]).map(piece)),
            None => pieces.push(piece(&text)),
        }
    }
    pieces
}

fn piece(text: &str) -> (u64, usize) {
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    (hasher.finish(), text.len())
}

/// Divides the cost of each text among the records that have it.
fn price_pieces(tallies: &mut [&mut Tally]) {
    let mut counts: HashMap<u64, u32> = HashMap::new();
    for (hash, _) in tallies.iter().flat_map(|tally| &tally.pieces) {
        *counts.entry(*hash).or_default() += 1;
    }
    for tally in tallies {
        for (hash, length) in &tally.pieces {
            tally.cost += CHOICE_COST + *length as f64 / 2.0 / f64::from(counts[hash]);
        }
    }
}

/// The average size of a record in the parts, if they hold at least half of `record_count`.
fn stored_bytes_per_record(snapshot: &Snapshot, record_count: u64) -> Option<f64> {
    let parts = snapshot.parts().iter().map(|part| part.entry());
    let records: u64 = parts.clone().map(|entry| entry.records).sum();
    (2 * records > record_count).then(|| parts.map(|entry| entry.file_bytes()).sum::<u64>() as f64 / records as f64)
}
