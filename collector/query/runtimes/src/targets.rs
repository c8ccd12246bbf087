//! Gives the series of each target to the process that they are about, and finds when each process ran.
//!
//! A process that sends by OTLP has its id as the label `instance`. A scraped one has its address there, so it is recognised by
//! its pod, by the address in its server spans, or by its host. A target that matches nothing is a process of its own.
//!
//! Start at [`assign`].

use crate::grid::{Grid, seconds_to_ms};
use crate::life::Life;
use crate::limits::LOOKBACK_MS;
use crate::process::{Identity, Process, Reading};
use crate::reader::{Measured, Target};
use crate::records::Address;
use measurements::Measurement;
use std::collections::{BTreeSet, HashMap};

/// The indexes of processes under some name, the oldest process first.
type Index = HashMap<String, Vec<usize>>;

struct Indexes {
    by_label: Index,
    by_pod: Index,
    by_address: Index,
    by_host: Index,
}

/// Whether the addresses of the processes would tell anything: to name those of one host, or to recognise scraped targets.
pub(crate) fn needs_addresses(processes: &[Process], measured: &Measured) -> bool {
    let outside_pods: Vec<&Identity> =
        processes.iter().map(|process| &process.identity).filter(|identity| identity.pod.is_empty()).collect();
    let hosts: BTreeSet<&str> = outside_pods.iter().map(|identity| identity.host.as_str()).collect();
    let labels: BTreeSet<String> = processes.iter().map(|process| process.identity.instance_label()).collect();
    let mut targets = measured.readings.keys();
    hosts.len() < outside_pods.len()
        || targets.any(|target| target.pod.is_empty() && !labels.contains(&target.instance))
}

/// Moves all readings into processes. `processes` has the oldest first.
pub(crate) fn assign(processes: &mut Vec<Process>, measured: Measured, addresses: &[Address], grid: Grid) {
    let indexes = Indexes::new(processes, addresses);
    note_ports(processes, &indexes, addresses);
    let mut strangers = Vec::new();
    for (target, readings) in measured.readings {
        let sent = measured.identities.get(&target.instance);
        let owners = indexes.owners(processes, &target, sent);
        if owners.is_empty() {
            strangers.push(from_target(target, sent, readings, grid));
        } else {
            divide(processes, &owners, &readings, grid);
        }
    }
    processes.extend(strangers);
    find_lives(processes, grid);
}

impl Indexes {
    fn new(processes: &[Process], addresses: &[Address]) -> Indexes {
        let by_label = index_by(processes, Identity::instance_label);
        let mut by_address = Index::new();
        for Address { process, host, port } in addresses {
            let owners = by_address.entry(format!("{host}:{port}")).or_default();
            owners.extend(by_label.get(process).into_iter().flatten());
            owners.sort_unstable();
        }
        let by_pod = index_by(processes, |identity| identity.place().to_owned());
        let by_host = index_by(processes, |identity| identity.host.clone());
        Indexes { by_label, by_pod, by_address, by_host }
    }

    /// The processes that a target has been, one after another. `sent` is its resource, if it has sent one.
    fn owners(&self, processes: &[Process], target: &Target, sent: Option<&Identity>) -> Vec<usize> {
        let mut owners = self.by_label.get(&target.instance).cloned().unwrap_or_default();
        owners.retain(|index| fits(&processes[*index].identity, target));
        // A process with a resource of its own is none of the others, even in their pod or on their host.
        if !owners.is_empty() || sent.is_some_and(|sent| !sent.language.is_empty()) {
            return owners;
        }
        if !target.pod.is_empty() {
            let mut owners = self.by_pod.get(&target.pod).cloned().unwrap_or_default();
            owners.retain(|index| may_be(&processes[*index].identity.k8s_namespace, &target.k8s_namespace));
            // Workers that run side by side share the pod, and so does the instance.
            if !are_successive(processes, &owners) {
                owners.truncate(1);
            }
            return owners;
        }
        let host = target.instance.rsplit_once(':').map_or(target.instance.as_str(), |(host, _)| host);
        let candidates = [self.by_address.get(&target.instance), self.by_host.get(host)];
        let found = candidates.into_iter().flatten().find(|owners| are_successive(processes, owners));
        found.cloned().unwrap_or_default()
    }
}

fn index_by(processes: &[Process], name: impl Fn(&Identity) -> String) -> Index {
    let mut index = Index::new();
    for (position, process) in processes.iter().enumerate() {
        index.entry(name(&process.identity)).or_default().push(position);
    }
    index
}

/// Ids such as `worker-1` repeat on other hosts, and the names of pods in other namespaces.
fn fits(identity: &Identity, target: &Target) -> bool {
    may_be(&identity.k8s_namespace, &target.k8s_namespace)
        && may_be(&identity.pod, &target.pod)
        && may_be(&identity.host, &target.host)
}

/// Whether two names are equal, or one is unknown.
pub(crate) fn may_be(left: &str, right: &str) -> bool {
    left.is_empty() || right.is_empty() || left == right
}

/// Whether each process began after the one before it had ended. An address that processes share is a load balancer's.
fn are_successive(processes: &[Process], indexes: &[usize]) -> bool {
    indexes.windows(2).all(|pair| processes[pair[0]].last_ms <= processes[pair[1]].first_ms)
}

/// Gives each process the lowest port that no other process had at the same time.
fn note_ports(processes: &mut [Process], indexes: &Indexes, addresses: &[Address]) {
    let mut sorted: Vec<&Address> = addresses.iter().collect();
    sorted.sort_by_key(|address| (address.port.len(), &address.port));
    for Address { process, host, port } in sorted.into_iter().rev() {
        if are_successive(processes, &indexes.by_address[&format!("{host}:{port}")]) {
            for index in indexes.by_label.get(process).into_iter().flatten() {
                processes[*index].port.clone_from(port);
            }
        }
    }
}

/// Gives each owner the values from its beginning to that of the next.
fn divide(processes: &mut [Process], owners: &[usize], readings: &[Reading], grid: Grid) {
    for (position, owner) in owners.iter().enumerate() {
        let from_ms = if position == 0 { i64::MIN } else { processes[*owner].first_ms };
        let until_ms = owners.get(position + 1).map_or(i64::MAX, |next| processes[*next].first_ms);
        for reading in readings {
            let mut part = reading.clone();
            grid.retain(&mut part.values, |time_ms| (from_ms..until_ms).contains(&time_ms));
            if part.values.iter().any(Option::is_some) {
                processes[*owner].readings.push(part);
            }
        }
    }
}

/// A process that has metrics, but no records in the range.
fn from_target(target: Target, sent: Option<&Identity>, readings: Vec<Reading>, grid: Grid) -> Process {
    let mut identity = sent.cloned().unwrap_or_default();
    identity.id = target.instance;
    if !target.pod.is_empty() {
        identity.pod = target.pod;
        identity.k8s_namespace = target.k8s_namespace;
    }
    if !target.host.is_empty() {
        identity.host = target.host;
    }
    let times: BTreeSet<i64> =
        readings.iter().flat_map(|reading| grid.points(&reading.values)).map(|(time_ms, _)| time_ms).collect();
    let first_ms = times.first().copied().unwrap_or(grid.first_ms);
    let last_ms = times.last().copied().unwrap_or(grid.last_ms);
    Process { identity, first_ms, last_ms, readings, ..Process::default() }
}

/// Finds when each process ran, and removes the values that PromQL has repeated after its end.
fn find_lives(processes: &mut [Process], grid: Grid) {
    let sample_times: Vec<Vec<i64>> = processes.iter().map(sample_times).collect();
    // While the metrics of all processes are late, none of them is taken to have ended.
    let newest_ms = sample_times.iter().filter_map(|times| times.last()).max().copied().unwrap_or(grid.last_ms);
    let now_ms = if grid.last_ms - newest_ms > LOOKBACK_MS { grid.last_ms } else { newest_ms };
    for (process, times) in processes.iter_mut().zip(sample_times) {
        let Some(life) = Life::new(&times, now_ms) else { continue };
        if process.has_records {
            process.first_ms = process.first_ms.min(life.first_ms);
            process.last_ms = process.last_ms.max(life.last_ms);
        } else {
            process.first_ms = life.first_ms;
            process.last_ms = life.last_ms;
        }
        process.life = Some(Life { first_ms: process.first_ms, last_ms: process.last_ms, is_over: life.is_over });
        if life.is_over {
            for reading in &mut process.readings {
                grid.retain(&mut reading.values, |time_ms| time_ms < life.last_ms + grid.step_ms);
            }
        }
    }
}

/// The times of the samples in the series of a process that lasted longest.
fn sample_times(process: &Process) -> Vec<i64> {
    let readings = process.readings.iter().filter(|reading| reading.measurement == Measurement::SampleTime);
    let all = readings.map(|reading| reading.values.iter().flatten().copied().map(seconds_to_ms).collect::<Vec<i64>>());
    let mut times = all.max_by_key(|times| times.last().copied()).unwrap_or_default();
    times.dedup();
    times
}
