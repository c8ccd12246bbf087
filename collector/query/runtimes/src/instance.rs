//! Joins processes into instances: those of one pod, and those that replaced each other on one host.
//!
//! Start at [`build_instances`].

use crate::grid::{Grid, Values, latest, merge_highest};
use crate::life::{Life, Place, chain};
use crate::limits::{LOOKBACK_MS, MINUTE_MS};
use crate::naming::{name_all, records_query};
use crate::pods::{has_ended, main_container};
use crate::process::{Process, best_readings};
use crate::restarts::{find_restarts, find_start};
use basics::Timestamp;
use infrastructure::{Pod, Restart};
use insights::query_text::equals;
use insights::{Requests, Stats};
use measurements::Measurement;
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

/// How far from the restart of a process the report of its container's restart may be.
const REPORT_DELAY_MS: i64 = 2 * MINUTE_MS;
/// From these shares on, an instance is listed before the healthy ones.
const FAILING_SHARE: f64 = 0.01;
const FULL_SHARE: f64 = 0.9;

/// A pod, or a process with those that it has replaced.
#[derive(Debug, Clone)]
pub struct Instance {
    /// Readable, and unique among the instances of the range. Empty if the service says nothing about where it runs.
    pub name: String,
    /// Chooses it in any range, while its name depends on the other instances.
    pub id: String,
    /// The conditions that select its records among those of the service.
    pub query: String,
    /// That of its newest process; empty if it is unknown.
    pub version: String,
    /// The first sign of it within the range.
    pub first: Timestamp,
    /// The last sign of it within the range.
    pub last: Timestamp,
    /// It had not ended at the end of the range.
    pub is_running: bool,
    /// When its newest process started.
    pub started: Option<Timestamp>,
    /// The oldest first; `None` if nothing would show them.
    pub restarts: Option<Vec<Restart>>,
    /// The requests that it has served.
    pub requests: Stats,
    /// The newest last.
    pub(crate) processes: Vec<Process>,
}

/// What an instance uses of a resource.
#[derive(Debug, Clone, PartialEq)]
pub struct Usage {
    /// Over time; empty if it is not measured.
    pub values: Values,
    /// The last of the values.
    pub used: Option<f64>,
    /// The last limit.
    pub limit: Option<f64>,
}

/// The processes of one instance.
#[derive(Default)]
struct Group {
    processes: Vec<Process>,
    /// When one of them took the place of another.
    replaced_ms: Vec<i64>,
}

/// What the processes of one instance share.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum GroupKey {
    Pod { namespace: String, name: String },
    Process { host: String, label: String },
}

impl Instance {
    /// The values of a measurement with their limit. Of several pools, it takes the fullest.
    pub fn usage(&self, measurement: Measurement, limit: Measurement) -> Usage {
        let limits = self.lines(limit);
        let pools = self.lines(measurement).into_iter().map(|(pool, values)| Usage {
            used: latest(&values),
            limit: limits.get(pool).and_then(|values| latest(values)),
            values,
        });
        let fullest = pools.max_by(|left, right| {
            // Pools without a limit have equal shares.
            let by_use = left.used.unwrap_or(0.0).total_cmp(&right.used.unwrap_or(0.0));
            left.share().total_cmp(&right.share()).then(by_use)
        });
        fullest.unwrap_or(Usage { values: Vec::new(), used: None, limit: None })
    }

    /// The last value of a measurement. Of several pools, it takes the highest.
    pub fn latest(&self, measurement: Measurement) -> Option<f64> {
        self.lines(measurement).values().filter_map(|values| latest(values)).reduce(f64::max)
    }

    /// Whether its requests fail, or its heap or its container is nearly full.
    fn is_troubled(&self) -> bool {
        let heap = self.usage(Measurement::Heap, Measurement::HeapLimit);
        let memory = self.usage(Measurement::Memory, Measurement::MemoryLimit);
        let failed_share = self.requests.errors as f64 / self.requests.requests.max(1) as f64;
        failed_share >= FAILING_SHARE || heap.share().max(memory.share()) >= FULL_SHARE
    }

    /// Whether a text is its name or its id, or the id of an earlier process of it.
    pub(crate) fn is_called(&self, text: &str) -> bool {
        self.name == text
            || self.id == text
            || self.processes.iter().any(|process| process.identity.instance_label() == text)
    }

    /// The values of a measurement, by pool. Of processes that run side by side, the highest value counts.
    pub(crate) fn lines(&self, measurement: Measurement) -> BTreeMap<&str, Values> {
        let mut lines: BTreeMap<&str, Values> = BTreeMap::new();
        for reading in best_readings(&self.processes, measurement) {
            merge_highest(lines.entry(&reading.pool).or_default(), &reading.values);
        }
        lines
    }
}

impl Usage {
    fn share(&self) -> f64 {
        self.used.zip(self.limit).map_or(0.0, |(used, limit)| used / limit)
    }
}

/// The running instances come first, and among them those that restart, fail or run out of memory.
pub(crate) fn build_instances(processes: Vec<Process>, pods: &[Pod], grid: Grid) -> Vec<Instance> {
    let is_measured = processes.iter().any(|process| !process.readings.is_empty());
    // Without metrics an instance must have been silent for long, since it may simply have had no request.
    let silence_ms = if is_measured { LOOKBACK_MS } else { LOOKBACK_MS.max((grid.last_ms - grid.first_ms) / 10) };
    let pods: HashMap<(&str, &str), &Pod> = pods.iter().map(|pod| ((&*pod.id.namespace, &*pod.id.name), pod)).collect();
    let groups = group(processes, grid);
    let names = name_all(&groups.iter().map(|group| group.processes.as_slice()).collect::<Vec<_>>());
    let mut instances = Vec::new();
    for (group, name) in groups.into_iter().zip(names) {
        let Some(identity) = group.processes.last().map(|process| &process.identity) else { continue };
        let pod = pods.get(&(identity.k8s_namespace.as_str(), identity.pod.as_str())).copied();
        instances.push(group.into_instance(name, pod, silence_ms, grid));
    }
    // An id such as `worker-1` may repeat on other hosts.
    let mut id_counts: HashMap<String, usize> = HashMap::new();
    for instance in &instances {
        *id_counts.entry(instance.id.clone()).or_default() += 1;
    }
    for instance in instances.iter_mut().filter(|instance| id_counts[&instance.id] > 1) {
        instance.id = instance.name.clone();
    }
    instances.sort_by_cached_key(|instance| {
        let restart_count = instance.restarts.as_ref().map_or(0, Vec::len);
        (!instance.is_running, Reverse(restart_count), !instance.is_troubled(), instance.name.clone())
    });
    instances
}

fn group(processes: Vec<Process>, grid: Grid) -> Vec<Group> {
    let mut keys: Vec<GroupKey> = processes.iter().map(group_key).collect();
    let mut groups: BTreeMap<GroupKey, Group> = BTreeMap::new();
    // A new version is no restart, and neither is a process elsewhere.
    let mut by_place: BTreeMap<[&str; 3], Vec<(usize, Life)>> = BTreeMap::new();
    for (index, Process { identity, life, .. }) in processes.iter().enumerate() {
        let key = [identity.place(), &identity.k8s_namespace, &identity.version];
        by_place.entry(key).or_default().extend(life.map(|life| (index, life)));
    }
    for ([place, ..], lives) in by_place {
        let place = if place.is_empty() { Place::Unknown } else { Place::Same };
        for members in chain(lives, grid.step_ms, place) {
            let heir = keys[members[members.len() - 1]].clone();
            for index in &members {
                keys[*index] = heir.clone();
            }
            let successors = members[1..].iter().map(|index| processes[*index].first_ms);
            groups.entry(heir).or_default().replaced_ms.extend(successors);
        }
    }
    for (process, key) in processes.into_iter().zip(keys) {
        let is_anonymous = process.identity.instance_label().is_empty() && process.readings.is_empty();
        if !is_anonymous {
            groups.entry(key).or_default().processes.push(process);
        }
    }
    let mut groups: Vec<Group> = groups.into_values().collect();
    for group in &mut groups {
        group.processes.sort_by_key(|process| process.first_ms);
    }
    groups
}

fn group_key(process: &Process) -> GroupKey {
    let identity = &process.identity;
    if !identity.pod.is_empty() {
        return GroupKey::Pod { namespace: identity.k8s_namespace.clone(), name: identity.pod.clone() };
    }
    // Without an id or metrics, nothing tells a restart from a second process, so a host is one instance.
    let is_only_host = identity.id.is_empty() && process.readings.is_empty();
    let label = if is_only_host { identity.host.clone() } else { identity.instance_label() };
    GroupKey::Process { host: identity.host.clone(), label }
}

impl Group {
    /// `silence_ms` is the time without records after which an instance without metrics has ended.
    fn into_instance(self, name: String, pod: Option<&Pod>, silence_ms: i64, grid: Grid) -> Instance {
        let Group { processes, replaced_ms } = self;
        let newest = processes.last().map(|process| process.identity.clone()).unwrap_or_default();
        let first_ms = processes.iter().map(|process| process.first_ms).min().unwrap_or(grid.first_ms);
        let last_ms = processes.iter().map(|process| process.last_ms).max().unwrap_or(grid.last_ms);
        let lives: Vec<Life> = processes.iter().filter_map(|process| process.life).collect();
        let is_running = match pod {
            Some(pod) => !has_ended(pod),
            None if lives.is_empty() => last_ms >= grid.last_ms - silence_ms,
            None => lives.iter().any(|life| !life.is_over),
        };

        let named = processes.iter().map(|process| process.identity.container.as_str()).find(|name| !name.is_empty());
        let container = pod.and_then(|pod| main_container(pod, named.unwrap_or("")));
        let reported = container.map_or(&[][..], |container| &container.restarts);
        let restarts = with_reasons(&find_restarts(&processes, &replaced_ms, grid), reported);
        let last_restart = restarts.last().map(|restart| restart.time);
        let started = find_start(&processes, grid).map(Timestamp::from_millis).or(last_restart);
        let is_watched = processes.iter().any(|process| !process.readings.is_empty())
            || container.is_some_and(|container| container.restart_count.is_some());

        let mut requests = Requests::default();
        for process in &processes {
            requests.and(&process.requests);
        }
        let mut query = records_query(&processes);
        // The pods of a StatefulSet have the same names in each namespace.
        if !newest.pod.is_empty() && name != newest.pod {
            query = format!("{} {query}", equals("k8s.namespace.name", &newest.k8s_namespace));
        }
        let version = processes.iter().map(|process| &process.identity.version).rfind(|version| !version.is_empty());
        Instance {
            id: if newest.pod.is_empty() { newest.instance_label() } else { name.clone() },
            name,
            query,
            version: version.cloned().unwrap_or_default(),
            first: Timestamp::from_millis(first_ms.max(grid.first_ms)),
            last: Timestamp::from_millis(last_ms),
            is_running,
            started,
            restarts: is_watched.then_some(restarts),
            requests: requests.stats(),
            processes,
        }
    }
}

/// Prefers the restarts that Kubernetes has reported, unless the process has also restarted inside its container.
fn with_reasons(own_ms: &[i64], reported: &[Restart]) -> Vec<Restart> {
    if own_ms.len() <= reported.len() {
        return reported.to_vec();
    }
    let mut restarts = Vec::new();
    for time_ms in own_ms {
        let near = reported.iter().find(|restart| (restart.time.as_millis() - time_ms).abs() < REPORT_DELAY_MS);
        let reason = near.map_or_else(|| "".into(), |restart| restart.reason.clone());
        restarts.push(Restart { time: Timestamp::from_millis(*time_ms), reason });
    }
    restarts
}
