//! Finds the processes of a service in its spans or log records, counts their requests, and reads their addresses.
//!
//! A request is what the list of services counts as one. A sidecar is no process of the service.
//!
//! Start at [`find_processes`].

use crate::limits::{ADDRESSES_MAX, ENTRY_CHARGE_BYTES};
use crate::process::{IDENTITY_KEYS, Identity, Process};
use basics::Timestamp;
use executor::scanning::{Accumulator, HeldMemory, Matches, ParallelAccumulator, Scan, Stop, Window};
use executor::{Cell, CutShort, PipelineRequest, PipelineRows, QueryError, QueryGuard};
use insights::Requests;
use insights::query_text::for_service;
use model::{AttributeScope, Field, Present, ProxyRole, Signal, Stream, TimeRange, Zone};
use record_store::traffic::{Classifier, Detail, Names};
use record_store::{Counts, Snapshot, SpanCounts, TimeSlots};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// The processes that have records.
#[derive(Debug, Default)]
pub(crate) struct Sightings {
    /// The oldest first.
    pub(crate) processes: Vec<Process>,
    pub(crate) scanned: u64,
    pub(crate) cut_short: Option<CutShort>,
}

/// An address at which a process has received requests. It may be that of a load balancer.
#[derive(Debug)]
pub(crate) struct Address {
    /// The label `instance` of the process.
    pub(crate) process: String,
    pub(crate) host: String,
    pub(crate) port: String,
}

/// The records of one stream.
struct Tally {
    stream: Arc<Stream>,
    first: i64,
    last: i64,
    requests: Requests,
}

/// Counts records by their stream.
struct Counter {
    classifier: Classifier,
    /// By the address of the stream.
    tallies: HashMap<usize, Tally>,
}

pub(crate) fn find_processes(
    snapshot: &Snapshot,
    service: &str,
    range: TimeRange,
    guard: &QueryGuard,
) -> Result<Sightings, QueryError> {
    let mut scan = Scan::new(snapshot, &insights::service_filter(service), Window::from_range(range), guard)?;
    let mut fields = vec![Field::Service];
    for key in IDENTITY_KEYS.into_iter().chain([model::PROXY_ROLE_KEY]) {
        fields.push(Field::Scoped(AttributeScope::Resource, key.into()));
    }
    let wanted = if snapshot.signal() == Signal::Spans { SpanCounts::Classes } else { SpanCounts::Plain };
    let mut of_database = Counter::new();
    let mut scanned = 0;
    if let Ok((counts, _memory)) = scan.take_counts((&fields, &TimeSlots::ONE, wanted), guard) {
        of_database.add_counted(&counts);
        scanned = counts.records();
    }
    let result = scan.read_all(guard, || Ok(Counter::new()))?;

    let mut by_identity: BTreeMap<Identity, Process> = BTreeMap::new();
    for tally in result.outputs.iter().chain([&of_database]).flat_map(|counter| counter.tallies.values()) {
        let is_sidecar = matches!(tally.stream.proxy(), Some(ProxyRole::Inbound | ProxyRole::Outbound));
        if is_sidecar || tally.stream.is_of_events() {
            continue;
        }
        let first_ms = Timestamp(tally.first).as_millis();
        let last_ms = Timestamp(tally.last).as_millis();
        let process = by_identity.entry(Identity::from_stream(&tally.stream)).or_insert_with_key(|identity| Process {
            identity: identity.clone(),
            first_ms,
            last_ms,
            has_records: true,
            ..Process::default()
        });
        process.first_ms = process.first_ms.min(first_ms);
        process.last_ms = process.last_ms.max(last_ms);
        process.requests.and(&tally.requests);
    }
    let mut processes: Vec<Process> = by_identity.into_values().collect();
    processes.sort_by_key(|process| process.first_ms);
    Ok(Sightings { processes, scanned: scanned + result.scanned, cut_short: result.cut_short })
}

/// Reads the addresses that the server spans of a service name.
pub(crate) fn find_addresses(
    spans: &Snapshot,
    service: &str,
    range: TimeRange,
    guard: &QueryGuard,
) -> Result<Vec<Address>, QueryError> {
    let text = format!(
        "{} kind=server server.port:* | stats count() by service.instance.id, k8s.pod.name, host.name, process.pid, \
         server.address, server.port",
        for_service(service)
    );
    let present = Present { now: range.end, zone: Zone::Utc, signal: Signal::Spans };
    // Only a name that is too long for a query fails here, and its instances do without their ports.
    let Ok((filter, pipes)) = search_lang::parse_pipeline(&text, present) else { return Ok(Vec::new()) };
    let request = PipelineRequest { filter, pipes, range, rows_max: ADDRESSES_MAX, now: range.end };
    let result = executor::pipeline(spans, &request, guard)?;
    let PipelineRows::Table { rows, .. } = &result.rows else { return Ok(Vec::new()) };
    let mut addresses = Vec::new();
    for row in rows {
        let [id, pod, host_name, pid, host, port] = std::array::from_fn(|column| cell_text(row.get(column)));
        let process = Identity { id, pod, host: host_name, pid, ..Identity::default() }.instance_label();
        addresses.push(Address { process, host, port });
    }
    Ok(addresses)
}

fn cell_text(cell: Option<&Cell>) -> String {
    let mut text = String::new();
    if let Some(Cell::Value(value)) = cell {
        value.plain_text(&mut text);
    }
    text
}

impl Counter {
    fn new() -> Counter {
        let classifier = Classifier::new(Detail { names: Names::None, has_attributes: false });
        Counter { classifier, tallies: HashMap::new() }
    }

    /// Adds what a database has counted.
    fn add_counted(&mut self, counts: &Counts) {
        for (columns, row, group) in counts.groups() {
            let stream = &columns.batch().streams()[columns.batch().stream_indexes()[row] as usize];
            let class = self.classifier.class_of_stored(&group.class, "").map(|class| &self.classifier.classes[class]);
            for slot in &group.slots {
                note(&mut self.tallies, stream, slot.times.start.0);
                let tally = note(&mut self.tallies, stream, slot.times.end.0 - 1);
                if let Some(class) = class.filter(|class| class.is_request()) {
                    for (nanos, count) in &slot.durations {
                        tally.requests.add_repeated(*nanos, *count, class.weight, class.is_error);
                    }
                }
            }
        }
    }
}

/// Notes that a stream has a record at a time.
fn note<'t>(tallies: &'t mut HashMap<usize, Tally>, stream: &Arc<Stream>, time: i64) -> &'t mut Tally {
    let tally = tallies.entry(Arc::as_ptr(stream).addr()).or_insert_with(|| Tally {
        stream: stream.clone(),
        first: time,
        last: time,
        requests: Requests::default(),
    });
    tally.first = tally.first.min(time);
    tally.last = tally.last.max(time);
    tally
}

impl ParallelAccumulator for Counter {
    type Output = Counter;

    fn finish(self) -> Counter {
        self
    }
}

impl Accumulator for Counter {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        guard.spend(matches.count() * 64)?;
        let Counter { classifier, tallies } = self;
        let columns = matches.columns();
        let streams = columns.streams();
        let stream_indexes = columns.stream_indexes()?;
        let known = tallies.len();
        let mut bytes = 0;
        if let Some(spans) = columns.read(|columns| classifier.read_columns(columns))? {
            for (row, class) in classifier.classify(&spans, matches.rows()) {
                let class = &classifier.classes[class];
                let tally = note(tallies, &streams[stream_indexes[row] as usize], spans.times[row]);
                if class.is_request() {
                    bytes += tally.requests.add_weighted(spans.durations[row], class.weight, class.is_error);
                }
            }
        } else {
            let times = columns.times()?;
            for row in matches.rows() {
                note(tallies, &streams[stream_indexes[row] as usize], times[row]);
            }
        }
        held.take(bytes + (tallies.len() - known) as u64 * ENTRY_CHARGE_BYTES)
    }
}
