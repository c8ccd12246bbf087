//! Reads the records and the metrics of a service, and puts its instances, versions and charts together.
//!
//! Start at [`inspect`].

use crate::charts::{Advice, Chart, advise, build_charts};
use crate::grid::Grid;
use crate::instance::{Instance, build_instances};
use crate::pods::{add_pods, infer_pods};
use crate::process::Process;
use crate::reader::{Reader, job_matcher};
use crate::records::{find_addresses, find_processes};
use crate::targets::{assign, needs_addresses};
use basics::Timestamp;
use executor::{CutShort, QueryError, QueryGuard};
use infrastructure::Details;
use model::{SeriesError, SeriesSource, TimeRange};
use record_store::Snapshot;
use std::collections::{BTreeMap, BTreeSet};

/// What is inspected.
#[derive(Debug, Clone, Copy)]
pub struct Request<'a> {
    /// The name of the service.
    pub service: &'a str,
    /// The name or the id of the only instance to chart.
    pub instance: Option<&'a str>,
    /// It does not end in the future.
    pub range: TimeRange,
    /// What Kubernetes reports about the pods of the service.
    pub pods: &'a Details,
}

/// The data of a tenant.
#[derive(Clone, Copy)]
#[expect(missing_docs, reason = "the fields are the signals")]
pub struct Stores<'a> {
    pub spans: &'a Snapshot,
    pub logs: &'a Snapshot,
    pub metrics: &'a dyn SeriesSource,
}

/// The instances of a service, and how they are doing.
#[derive(Debug)]
pub struct Runtime {
    /// The running ones first, and among them those that restart, fail or run out of memory.
    pub instances: Vec<Instance>,
    /// The index of the requested instance; `None` if the range has no such instance.
    pub chosen: Option<usize>,
    /// The oldest first.
    pub versions: Vec<Version>,
    /// The namespaces that its records name.
    pub namespaces: BTreeSet<String>,
    /// As in `telemetry.sdk.language`; empty if it is unknown.
    pub language: String,
    /// The PromQL matcher for the metrics of the service.
    pub job_matcher: String,
    /// It has neither records nor metrics in the range.
    pub is_silent: bool,
    /// The times of all values.
    pub grid: Grid,
    /// Those with data.
    pub charts: Vec<Chart>,
    /// For the charts that no instance has data for.
    pub advice: Vec<Advice>,
    /// How many records were read.
    pub scanned: u64,
    /// Why some were not.
    pub cut_short: Option<CutShort>,
}

/// A version of a service, from its first record in the range to its last.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names suffice")]
pub struct Version {
    pub name: String,
    pub first: Timestamp,
    pub last: Timestamp,
    pub instance_count: usize,
}

/// Why an inspection has failed.
#[derive(Debug, thiserror::Error)]
pub enum RuntimeError {
    /// The spans or log records cannot be read.
    #[error(transparent)]
    Records(#[from] QueryError),
    /// The metrics cannot be read.
    #[error(transparent)]
    Metrics(#[from] SeriesError),
}

/// Finds the instances of a service in its spans, or in its log records if it has no spans, and reads their metrics.
///
/// # Errors
/// When the query is cancelled, when reading the metrics exceeds its limits, or when stored samples are damaged.
pub fn inspect(stores: Stores<'_>, request: Request<'_>, guard: &QueryGuard) -> Result<Runtime, RuntimeError> {
    let Request { service, range, pods, .. } = request;
    let mut sightings = find_processes(stores.spans, service, range, guard)?;
    let has_spans = !sightings.processes.is_empty();
    if !has_spans && sightings.cut_short.is_none() {
        sightings = find_processes(stores.logs, service, range, guard)?;
    }
    let mut processes = sightings.processes;
    infer_pods(&mut processes, &pods.pods);
    let mut versions = find_versions(&processes);
    let namespaces = processes.iter().filter_map(namespace).collect();

    let grid = Grid::new(range);
    let watch = guard.for_series();
    let reader = Reader { source: stores.metrics, watch: &watch, grid };
    let measured = reader.read_service(service, &processes, &pods.pods)?;
    let language_of_metrics = measured.language;
    let addresses = if has_spans && needs_addresses(&processes, &measured) {
        find_addresses(stores.spans, service, range, guard)?
    } else {
        Vec::new()
    };
    assign(&mut processes, measured, &addresses, grid);
    add_pods(&mut processes, pods, &reader)?;

    let is_silent = processes.is_empty();
    let stated = processes.iter().map(|process| process.identity.language.as_str()).rfind(|name| !name.is_empty());
    let language = stated.or(language_of_metrics).unwrap_or("").to_owned();
    let instances = build_instances(processes, &pods.pods, grid);
    for version in &mut versions {
        version.instance_count = instances.iter().filter(|instance| has_run(instance, &version.name)).count().max(1);
    }
    let chosen = request.instance.and_then(|text| instances.iter().position(|instance| instance.is_called(text)));
    let charted: Vec<&Instance> = match request.instance {
        Some(_) => chosen.iter().map(|index| &instances[*index]).collect(),
        None => instances.iter().collect(),
    };
    Ok(Runtime {
        charts: build_charts(&charted),
        advice: advise(&instances, &language),
        instances,
        chosen,
        versions,
        namespaces,
        language,
        job_matcher: job_matcher(service),
        is_silent,
        grid,
        scanned: sightings.scanned,
        cut_short: sightings.cut_short,
    })
}

fn find_versions(processes: &[Process]) -> Vec<Version> {
    let mut by_name: BTreeMap<&str, Version> = BTreeMap::new();
    for process in processes.iter().filter(|process| !process.identity.version.is_empty()) {
        let name = &process.identity.version;
        let first = Timestamp::from_millis(process.first_ms);
        let last = Timestamp::from_millis(process.last_ms);
        let version =
            by_name.entry(name).or_insert_with(|| Version { name: name.clone(), first, last, instance_count: 0 });
        version.first = version.first.min(first);
        version.last = version.last.max(last);
    }
    let mut versions: Vec<Version> = by_name.into_values().collect();
    versions.sort_by_key(|version| version.first);
    versions
}

fn has_run(instance: &Instance, version: &str) -> bool {
    instance.processes.iter().any(|process| process.identity.version == version)
}

fn namespace(process: &Process) -> Option<String> {
    [&process.identity.namespace, &process.identity.k8s_namespace].into_iter().find(|name| !name.is_empty()).cloned()
}

impl std::fmt::Debug for Stores<'_> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Stores").finish_non_exhaustive()
    }
}
