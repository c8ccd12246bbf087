//! The deployment environments that have sent records, and the services in each.
//!
//! Start at [`Environments::new`].

use crate::query_text::equals;
use basics::Timestamp;
use executor::{HistogramRequest, QueryGuard, SearchRequest};
use model::{ENVIRONMENT_KEYS, Environment, Filter, Signal, TimeRange, TimeStep, UNNAMED_SERVICE};
use record_store::Snapshot;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Most environments that are told apart, and as many again of production. The records of further ones are found only without an
/// environment.
const ENVIRONMENTS_MAX: usize = 1_000;
/// The steps of a range in which the first record of an environment is placed.
const STEPS: u32 = 360;

/// The environments of a time.
#[derive(Debug, Default)]
pub struct Environments(pub BTreeMap<Environment, EnvironmentSenders>);

/// The senders of one environment.
#[derive(Debug, Default)]
pub struct EnvironmentSenders {
    /// The names of its services, apart from those that only proxies without an environment report.
    pub services: BTreeSet<Box<str>>,
    /// Those that send log records, and those that send spans.
    by_signal: [BTreeSet<Box<str>>; 2],
    /// Which of [`ENVIRONMENT_KEYS`] they use.
    uses_key: [bool; 2],
}

impl EnvironmentSenders {
    fn signals(&self, service: &str) -> [bool; 2] {
        self.by_signal.each_ref().map(|services| services.contains(service))
    }
}

impl Environments {
    /// Those of the parts and batches that overlap a range, so also some that have sent only shortly before or after it.
    ///
    /// The log file of a service often lacks the environment that its spans have, or the reverse. That is one deployment, so the
    /// service is not counted among those without an environment.
    pub fn new(snapshots: [&Snapshot; 2], range: TimeRange, guard: &QueryGuard) -> Environments {
        let mut all: Vec<(Box<str>, EnvironmentSenders)> = Vec::new();
        for snapshot in snapshots {
            crate::for_each_stream(&snapshot.in_environment(None), range, guard, &mut |stream| {
                if stream.is_of_events() || stream.is_of_marks() {
                    return;
                }
                let name = stream.environment();
                let service = stream.service().unwrap_or(UNNAMED_SERVICE);
                let index = all.iter().position(|(known, _)| **known == *name).unwrap_or(all.len());
                if index == all.len() && index < ENVIRONMENTS_MAX * if Environment::is_production(name) { 2 } else { 1 }
                {
                    all.push((name.into(), EnvironmentSenders::default()));
                }
                let Some((_, senders)) = all.get_mut(index) else { return };
                if let Some(key) = ENVIRONMENT_KEYS.iter().position(|key| stream.resource_text(key).is_some()) {
                    senders.uses_key[key] = true;
                }
                let services = &mut senders.by_signal[usize::from(snapshot.signal() == Signal::Spans)];
                if !services.contains(service) && (stream.proxy().is_none() || name != Environment::NONE) {
                    services.insert(service.into());
                }
            });
        }
        let services: Vec<BTreeSet<Box<str>>> = all
            .iter()
            .map(|(name, senders)| {
                let own_senders = senders.by_signal.iter().flatten();
                own_senders
                    .filter(|service| **name != *Environment::NONE || !is_same_deployment(&all, service, senders))
                    .cloned()
                    .collect()
            })
            .collect();
        for ((_, senders), services) in all.iter_mut().zip(services) {
            senders.services = services;
        }
        Environments(all.into_iter().map(|(name, senders)| (Environment(name), senders)).collect())
    }

    /// The environments in which a service runs.
    pub fn for_service<'a>(&'a self, label: &'a str) -> impl Iterator<Item = &'a Environment> {
        // A label is a name, which may have dots itself, followed by namespaces.
        let names = move || label.match_indices('.').map(move |(at, _)| &label[..at]).chain([label]);
        let matching = self.0.iter().filter(move |(_, senders)| names().any(|name| senders.services.contains(name)));
        matching.map(|(environment, _)| environment)
    }

    /// Whether some service runs in several of them, so that its figures mix them.
    ///
    /// A service that has only begun to state its environment looks the same until its earlier records leave the range.
    pub fn are_mixed(&self) -> bool {
        let mut seen = BTreeSet::new();
        self.0.values().flat_map(|senders| &senders.services).any(|service| !seen.insert(service))
    }

    /// The one to show first: production, else the senders without an environment, else the largest.
    pub fn primary(&self) -> Option<&Environment> {
        self.0
            .iter()
            .rev()
            .max_by_key(|(Environment(name), senders)| {
                (
                    Environment::is_production(name),
                    **name == *Environment::NONE && !senders.services.is_empty(),
                    senders.services.len(),
                )
            })
            .map(|(environment, _)| environment)
    }

    /// The condition for the records of an environment, in the search language.
    pub fn query(&self, environment: &Environment) -> String {
        let [current, former, either] = environment_queries(environment);
        match self.0.get(environment).map_or([true; 2], |senders| senders.uses_key) {
            [true, false] => current,
            [false, true] => former,
            [true, true] | [false, false] => either,
        }
    }
}

/// Whether a service's data without an environment comes from a deployment that names one elsewhere.
fn is_same_deployment(all: &[(Box<str>, EnvironmentSenders)], service: &str, unlabelled: &EnvironmentSenders) -> bool {
    let mut others = all
        .iter()
        .filter(|(name, senders)| **name != *Environment::NONE && senders.signals(service) != [false; 2])
        .peekable();
    others.peek().is_some()
        && others.all(|(name, senders)| {
            let [both_log, both_trace] =
                [0, 1].map(|at| senders.signals(service)[at] && unlabelled.signals(service)[at]);
            !both_trace && (!both_log || Environment::is_production(name))
        })
}

/// The conditions for an environment that is named by the current key, by the former one, and by either.
pub fn environment_queries(environment: &Environment) -> [String; 3] {
    if *environment.0 == *Environment::NONE {
        return [(); 3].map(|()| ENVIRONMENT_KEYS.map(|key| format!("NOT {key}:*")).join(" "));
    }
    let [current, former] = ENVIRONMENT_KEYS.map(|key| equals(key, &environment.0));
    let either = format!("({current} OR {former})");
    [current, former, either]
}

/// The time within a range from which the environment of some snapshots has records, or shortly before it.
pub fn known_from(snapshots: &[&Snapshot], range: TimeRange, guard: &QueryGuard) -> Timestamp {
    let of_all = snapshots.iter().map(|snapshot| oldest(snapshot)).min().unwrap_or(Timestamp::MAX);
    let rest = TimeRange { start: of_all.max(range.start).min(range.end), ..range };
    let limited = snapshots.iter().filter(|snapshot| snapshot.environment().is_some());
    limited.filter_map(|snapshot| first_match(snapshot, &Filter::All, rest, guard)).min().unwrap_or(rest.start)
}

/// The time of the first match in a range, or shortly before it. That is the start of the range if there are matches in as long a
/// time before it, or if the query fails.
pub fn first_match(snapshot: &Snapshot, filter: &Filter, range: TimeRange, guard: &QueryGuard) -> Option<Timestamp> {
    let range = TimeRange { end: range.end.min(newest(snapshot)).max(range.start), ..range };
    let length = range.end.since(range.start);
    let step = Duration::from_secs(length.as_secs() / u64::from(STEPS) + 1);
    let before = TimeRange { start: range.start.saturating_sub(length), end: range.start.saturating_add(step) };
    let request = SearchRequest { filter: filter.clone(), range: before, limit: 1, before: None, after_sequence: None };
    if !executor::search(snapshot, &request, guard).is_ok_and(|found| found.records.is_empty()) {
        return Some(range.start);
    }
    let bucket = TimeStep::utc(step);
    match executor::histogram(snapshot, &HistogramRequest { filter: request.filter, range, bucket }, guard) {
        Ok(counts) if counts.cut_short.is_none() => {
            counts.buckets.iter().find(|bucket| bucket.count > 0).map(|bucket| bucket.start.max(range.start))
        }
        Ok(_) | Err(_) => Some(range.start),
    }
}

/// The time of the oldest record, or before it.
pub fn oldest(snapshot: &Snapshot) -> Timestamp {
    snapshot.times().start
}

/// The time of the newest record, or after it.
pub fn newest(snapshot: &Snapshot) -> Timestamp {
    snapshot.times().end
}
