//! Gives instances names that people can read, and writes the search for the records of each.
//!
//! An instance has the name of its pod, or else of its host without the domain. Those that share a host add their port, or else
//! their process id. A generated id is the last resort, and is cut short where that keeps it unique.

use crate::limits::NAMED_PROCESSES_MAX;
use crate::process::Process;
use insights::query_text::{equals, one_of};
use std::collections::{BTreeSet, HashMap};

/// The characters of a generated id that are shown.
const SHORT_ID_LENGTH: usize = 8;

/// Names instances, each of which is given as its processes with the newest last. All names differ.
pub(crate) fn name_all(instances: &[&[Process]]) -> Vec<String> {
    let candidates: Vec<Vec<String>> = instances.iter().map(|processes| candidates(processes)).collect();
    let mut counts: HashMap<&str, usize> = HashMap::new();
    for name in candidates.iter().flat_map(BTreeSet::from_iter) {
        *counts.entry(name).or_default() += 1;
    }
    let mut names = Vec::new();
    for (index, own) in candidates.iter().enumerate() {
        names.push(match (own.iter().find(|name| counts[name.as_str()] == 1), own.first()) {
            (Some(unique), _) => unique.clone(),
            (None, Some(shared)) => format!("{shared} #{}", index + 1),
            (None, None) => String::new(),
        });
    }
    names
}

/// The names that an instance may have, the most readable first.
fn candidates(processes: &[Process]) -> Vec<String> {
    let Some(newest) = processes.last() else { return Vec::new() };
    let identity = &newest.identity;
    if !identity.pod.is_empty() {
        return vec![identity.pod.clone(), format!("{}/{}", identity.k8s_namespace, identity.pod)];
    }
    let host = &identity.host;
    let id = &identity.id;
    let short_id = if is_generated(id) { &id[..SHORT_ID_LENGTH] } else { id };
    let mut names = Vec::new();
    for host in [without_domain(host), host].into_iter().filter(|host| !host.is_empty()) {
        names.push(host.to_owned());
        let port = processes.iter().map(|process| &process.port).rfind(|port| !port.is_empty());
        names.extend(port.map(|port| format!("{host}:{port}")));
        if !identity.pid.is_empty() {
            names.push(format!("{host} pid {}", identity.pid));
        }
    }
    if !id.is_empty() {
        names.push(format!("{host} {short_id}").trim_start().to_owned());
        names.push(format!("{host} {id}").trim_start().to_owned());
    }
    names
}

/// The first label of a host's name. An address stays whole.
fn without_domain(host: &str) -> &str {
    let first = host.split('.').next().unwrap_or(host);
    if first.bytes().any(|byte| byte.is_ascii_alphabetic()) && !host.contains(':') { first } else { host }
}

/// Whether an id is a UUID or a hash.
fn is_generated(id: &str) -> bool {
    id.len() >= 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-')
}

/// The conditions that select the records of an instance among those of its service.
pub(crate) fn records_query(processes: &[Process]) -> String {
    let Some(newest) = processes.iter().rfind(|process| process.has_records).or(processes.last()) else {
        return String::new();
    };
    let identity = &newest.identity;
    if newest.is_pod_inferred {
        return equals("host.name", &identity.host);
    }
    if !identity.pod.is_empty() {
        return equals("k8s.pod.name", &identity.pod);
    }
    let recent = processes.iter().rev().take(NAMED_PROCESSES_MAX).map(|process| &process.identity);
    let ids: BTreeSet<&str> = recent.clone().map(|identity| identity.id.as_str()).filter(|id| !id.is_empty()).collect();
    let pids: BTreeSet<&str> = recent.map(|identity| identity.pid.as_str()).filter(|pid| !pid.is_empty()).collect();
    let mut conditions = Vec::new();
    if !identity.host.is_empty() && !is_generated(&identity.id) {
        conditions.push(equals("host.name", &identity.host));
    }
    if !ids.is_empty() {
        conditions.push(one_of("service.instance.id", ids.into_iter()));
    } else if !pids.is_empty() && !newest.readings.is_empty() {
        conditions.push(one_of("process.pid", pids.into_iter()));
    }
    conditions.join(" ")
}
