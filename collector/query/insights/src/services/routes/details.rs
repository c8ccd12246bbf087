//! Reads what summaries lack about the requests of a gateway: their clients, and how their time is split.
//!
//! Pairs of a route and a client can be nearly as many as the requests, so each takes only a few numbers, and none is sorted.
//!
//! Start at [`read`].

use crate::text_attributes::TextAttributes;
use crate::traffic::Selection;
use basics::TextHash;
use executor::scanning::{
    Accumulator, ENTRY_BYTES, HeldMemory, Matches, ParallelAccumulator, Scan, ScanResult, Stop, SummaryAccumulator,
    Window,
};
use executor::{QueryError, QueryGuard};
use model::gateway::{CLIENT_KEY, GATEWAY_TIME_KEY, OUTCOME_KEY, Outcome, ROUTE_KEY, UPSTREAM_TIME_KEY};
use model::{AddedAttribute, AttributeScope, Field, Filter};
use record_store::traffic::{AdjustedCount, Weight, WeightedDurations};
use record_store::{Aggregation, GroupSummary, Measure, NumberKind, SummaryRequest, TimeSlots};
use std::collections::HashMap;

const TEXT_KEYS: [&str; 3] = [ROUTE_KEY, OUTCOME_KEY, CLIENT_KEY];
const TIME_KEYS: [&str; 2] = [GATEWAY_TIME_KEY, UPSTREAM_TIME_KEY];

/// The counts of a client on each route that it has used, ordered by the index of the route.
type CountsByRoute = Vec<(usize, ClientCounts)>;

/// What one worker has read.
#[derive(Debug, Default)]
pub(super) struct Details {
    /// For each route, the durations of [`TIME_KEYS`].
    pub(super) times: Vec<[WeightedDurations; TIME_KEYS.len()]>,
    pub(super) clients: HashMap<Box<str>, CountsByRoute, TextHash>,
}

/// Two values of an [`AdjustedCount`], in half the memory.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct ClientCounts {
    requests: u64,
    refused: u64,
}

impl ClientCounts {
    fn new(count: AdjustedCount, outcome: &str) -> ClientCounts {
        let requests = u64::try_from(count.0).unwrap_or(u64::MAX);
        let is_refused = Outcome::REFUSALS.iter().any(|refusal| refusal.name() == outcome);
        ClientCounts { requests, refused: if is_refused { requests } else { 0 } }
    }

    pub(super) fn add(&mut self, other: ClientCounts) {
        self.requests = self.requests.saturating_add(other.requests);
        self.refused = self.refused.saturating_add(other.refused);
    }

    pub(super) fn requests(self) -> u64 {
        AdjustedCount(self.requests.into()).rounded()
    }

    pub(super) fn refused(self) -> u64 {
        AdjustedCount(self.refused.into()).rounded()
    }
}

/// Reads the selected requests that have one of these routes.
pub(super) fn read(
    selection: Selection<'_>,
    routes: &[&str],
    guard: &QueryGuard,
) -> Result<ScanResult<Details>, QueryError> {
    let Selection { snapshot, filter, range } = selection;
    let mut filter = filter.clone();
    if snapshot.has_external() {
        filter = Filter::And(vec![filter, Filter::Exists(own_attribute(OUTCOME_KEY))]);
    }
    let request = SummaryRequest {
        fields: TEXT_KEYS.into_iter().chain([AddedAttribute::TraceState.key()]).map(own_attribute).collect(),
        measures: TIME_KEYS
            .map(|key| Measure { field: own_attribute(key), aggregation: Aggregation::DurationBuckets })
            .into(),
        ..SummaryRequest::default()
    };
    let indexes: HashMap<&str, usize, TextHash> = routes.iter().copied().zip(0..).collect();
    let scan = Scan::new(snapshot, &filter, Window::overlapping(range), guard)?;
    scan.read_summarized(&[request], &TimeSlots::ONE, guard, || {
        let times = vec![Default::default(); routes.len()];
        Ok(Reader { indexes: &indexes, details: Details { times, clients: HashMap::default() } })
    })
}

fn own_attribute(key: &str) -> Field {
    Field::Scoped(AttributeScope::Record, key.into())
}

impl Details {
    /// Adds what another worker has read.
    pub(super) fn merged(mut self, other: Details) -> Details {
        for (durations, others) in self.times.as_flattened_mut().iter_mut().zip(other.times.as_flattened()) {
            durations.absorb(others);
        }
        for (client, others) in other.clients {
            let by_route = self.clients.entry(client).or_default();
            for (route, counts) in others {
                add_counts(by_route, route, counts);
            }
        }
        self
    }

    /// Returns the memory that this took.
    fn count_client(&mut self, client: &str, route: usize, counts: ClientCounts) -> u64 {
        if let Some(by_route) = self.clients.get_mut(client) {
            return add_counts(by_route, route, counts);
        }
        self.clients.insert(client.into(), vec![(route, counts)]);
        2 * ENTRY_BYTES + client.len() as u64
    }
}

/// Returns the memory that this took.
fn add_counts(by_route: &mut CountsByRoute, route: usize, counts: ClientCounts) -> u64 {
    let capacity = by_route.capacity();
    match by_route.binary_search_by_key(&route, |(route, _)| *route) {
        Ok(index) => by_route[index].1.add(counts),
        Err(index) => by_route.insert(index, (route, counts)),
    }
    ((by_route.capacity() - capacity) * size_of::<(usize, ClientCounts)>()) as u64
}

struct Reader<'a> {
    /// The index of each route.
    indexes: &'a HashMap<&'a str, usize, TextHash>,
    details: Details,
}

impl ParallelAccumulator for Reader<'_> {
    type Output = Details;

    fn finish(self) -> Details {
        self.details
    }
}

impl Accumulator for Reader<'_> {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        self.add_summaries(matches, &[], held, guard)
    }
}

impl SummaryAccumulator for Reader<'_> {
    /// Without summaries, each match is a single span.
    fn add_summaries(
        &mut self,
        matches: &Matches<'_>,
        summaries: &[GroupSummary],
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        let columns = matches.columns();
        let Some(spans) = columns.spans() else { return Ok(()) };
        guard.spend(matches.count() * 64)?;
        let texts = columns.read(|columns| TextAttributes::new(columns.batch(), TEXT_KEYS))?;
        let times = columns.read(|columns| TextAttributes::new(columns.batch(), TIME_KEYS))?;
        let trace_states = spans.added(AddedAttribute::TraceState)?;
        let mut added_bytes: u64 = 0;
        for row in matches.rows() {
            let [route, outcome, client] = texts.texts(row);
            // An attempt has a route, but no outcome.
            if outcome.is_empty() {
                continue;
            }
            let Some(&route) = self.indexes.get(route) else { continue };
            let weight = trace_states.text(row).map_or(Weight::ONE, Weight::from_trace_state);
            let summary = summaries.get(row);
            let durations = &mut self.details.times[route];
            if let Some(summary) = summary {
                let measured = durations.iter_mut().zip(&summary.numbers);
                for (durations, numbers) in measured.filter(|(_, numbers)| numbers.kind != NumberKind::Missing) {
                    for (nanos, count) in numbers.integers() {
                        added_bytes += durations.for_weight(weight).add_many(nanos, count);
                    }
                }
            } else {
                for (durations, nanos) in durations.iter_mut().zip(times.integers(row)) {
                    added_bytes += nanos.map_or(0, |nanos| durations.for_weight(weight).add(nanos));
                }
            }
            if !client.is_empty() {
                let count = weight.times(summary.map_or(1, |summary| summary.records));
                added_bytes += self.details.count_client(client, route, ClientCounts::new(count, outcome));
            }
        }
        // Charged after each slice, which has too few spans to overshoot by much.
        held.take(added_bytes)
    }
}
