//! Lists hosts and workloads with their figures, the worst first, and describes one of them in detail.
//!
//! Start at [`Inspection::inventory`] and [`Inspection::details`].

use crate::charts::{Chart, charts};
use crate::inspection::{Inspection, Placements, to_stretch};
use crate::limits::{CHARTED_PODS_MAX, DETAILED_PODS_MAX, LOOKBACK_MS, SILENT_LISTED_MS};
use crate::object::{Key, ObjectId, ObjectKind, node_of};
use crate::pods::{Pod, PodState, Usage};
use crate::problem::{Certainty, Problem};
use crate::reader::{ALL, Readings};
use crate::restarts::whole;
use crate::services::Services;
use crate::successors::successors_pattern;
use crate::timeline::{Stretch, Timeline};
use measurements::{Measurement, Source};
use model::{LabelSet, SeriesError, TimeRange};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

/// The measurements behind the columns of hosts, and of workloads.
const HOST_COLUMNS: [Measurement; 3] = [Measurement::HostCpu, Measurement::HostMemory, Measurement::DiskBytes];
const WORKLOAD_COLUMNS: [Measurement; 7] = [
    Measurement::ReadyPods,
    Measurement::Restarts,
    Measurement::TerminationReason,
    Measurement::ContainerCpu,
    Measurement::ContainerCpuLimit,
    Measurement::ContainerMemory,
    Measurement::ContainerMemoryLimit,
];

/// All hosts and workloads at the end of a range.
#[derive(Debug, Clone, Default)]
pub struct Inventory {
    /// The worst first.
    pub hosts: Vec<Host>,
    /// The worst first.
    pub workloads: Vec<Workload>,
    /// The measurements behind columns for which there is no metric.
    pub missing: Vec<Measurement>,
}

/// A machine or a node. Shares are from 0 to 1, and `None` if they are not measured.
#[derive(Debug, Clone, PartialEq)]
pub struct Host {
    /// Its name.
    pub id: ObjectId,
    /// `None` for a host that is no node.
    pub is_ready: Option<bool>,
    /// Its metrics have stopped within the last 15 minutes.
    pub is_silent: bool,
    /// The share of its CPU time that is in use.
    pub cpu: Option<f64>,
    /// The share of its memory that is in use.
    pub memory: Option<f64>,
    /// The fullest first.
    pub disks: Vec<Disk>,
    /// Its pods that have not finished.
    pub pod_count: usize,
    /// The services that run on it.
    pub services: BTreeSet<Arc<str>>,
    /// Its ongoing faults, the worst first.
    pub problems: Vec<Problem>,
}

/// A file system or a volume.
#[derive(Debug, Clone, PartialEq)]
pub struct Disk {
    /// Its mount point, or its claim.
    pub name: Arc<str>,
    /// The share of its bytes that is in use.
    pub bytes: f64,
    /// The same for its inodes.
    pub inodes: Option<f64>,
}

/// A controller with its pods.
#[derive(Debug, Clone, PartialEq)]
pub struct Workload {
    /// Its name.
    pub id: ObjectId,
    /// The service whose records come from its pods.
    pub service: Option<Arc<str>>,
    /// Its ready pods.
    pub ready: Option<u64>,
    /// The pods that it should have.
    pub desired: Option<u64>,
    /// Its pods that have not been deleted.
    pub pods: Vec<Pod>,
    /// Its ongoing faults, the worst first.
    pub problems: Vec<Problem>,
}

/// What details are asked for. An empty cluster or namespace, and no kind, stand for any.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the fields are names")]
pub enum Target<'a> {
    Host { cluster: &'a str, name: &'a str },
    Workload { cluster: &'a str, namespace: &'a str, kind: Option<ObjectKind>, name: &'a str },
    Pod { cluster: &'a str, namespace: &'a str, name: &'a str },
    Service(&'a str),
}

/// One host, workload or pod, or the pods of a service.
#[derive(Debug, Clone, Default)]
pub struct Details {
    /// The host, or the node of the pod.
    pub host: Option<Host>,
    /// The workload, or that of the pod or the service.
    pub workload: Option<Workload>,
    /// The worst first. Those of a host are the current ones; the others include all of the range.
    pub pods: Vec<Pod>,
    /// The file systems of a host, or the volumes of the pods; the fullest first.
    pub disks: Vec<Disk>,
    /// Those with data.
    pub charts: Vec<Chart>,
    /// The measurements behind its figures for which there is no metric.
    pub missing: Vec<Measurement>,
}

impl Host {
    /// The highest share of anything that it uses.
    fn pressure(&self) -> f64 {
        [self.cpu, self.memory, self.disks.first().map(Disk::share)].into_iter().flatten().fold(0.0, f64::max)
    }
}

impl Disk {
    /// The share of its bytes or of its inodes, whichever is higher.
    pub fn share(&self) -> f64 {
        self.bytes.max(self.inodes.unwrap_or(0.0))
    }
}

impl Workload {
    /// The restarts of its pods within the range; `None` if nothing reports them.
    pub fn restart_count(&self) -> Option<u64> {
        self.pods.iter().filter_map(Pod::restart_count).reduce(|sum, count| sum + count)
    }

    /// Why the container that restarted last had ended; empty if that is unknown.
    pub fn restart_reason(&self) -> &str {
        self.pods
            .iter()
            .filter_map(Pod::last_restart)
            .max_by_key(|restart| restart.time)
            .map_or("", |restart| &restart.reason)
    }

    /// In cores.
    pub fn cpu(&self) -> Usage {
        Usage::total(self.pods.iter().filter(|pod| pod.state.is_active()).map(Pod::cpu))
    }

    /// In bytes.
    pub fn memory(&self) -> Usage {
        Usage::total(self.pods.iter().filter(|pod| pod.state.is_active()).map(Pod::memory))
    }

    /// Sorts by faults, then by missing pods, by restarts, and by the use of limits.
    fn rank(&self) -> impl Ord + use<> {
        let lacks_pods = self.desired.zip(self.ready).is_some_and(|(desired, ready)| ready < desired);
        let ratios = [self.cpu().highest_ratio, self.memory().highest_ratio];
        let permille = whole(1_000.0 * ratios.into_iter().flatten().fold(0.0, f64::max));
        (Reverse((urgency(&self.problems), lacks_pods, self.restart_count().unwrap_or(0), permille)), self.id.clone())
    }
}

impl Inspection<'_> {
    /// Lists everything at the end of the inspected time. Restarts are counted from the start of `range`.
    ///
    /// # Errors
    /// When the watch stops it, or when stored samples cannot be read.
    pub fn inventory(&self, range: TimeRange, services: &Services) -> Result<Inventory, SeriesError> {
        let mut placements = self.placements(self.time, ALL)?;
        placements.retain(|_, placement| placement.is_current && self.is_recent(placement.time));
        let (pods, readings) = self.describe_pods(placements, to_stretch(range))?;
        let problems = self.ongoing_faults()?;
        let mut workloads = self.group(pods, &problems, services, &|_| true);
        workloads.sort_by_cached_key(Workload::rank);
        let mut hosts = self.hosts(&workloads, &problems, services);
        hosts.sort_by(|left, right| {
            let urgencies =
                [right, left].map(|host| (urgency(&host.problems), host.is_ready == Some(false), host.is_silent));
            urgencies[0]
                .cmp(&urgencies[1])
                .then(right.pressure().total_cmp(&left.pressure()))
                .then(left.id.cmp(&right.id))
        });
        let columns = HOST_COLUMNS.into_iter().chain(WORKLOAD_COLUMNS);
        let has_restarts = workloads.iter().any(|workload| workload.restart_count() > Some(0));
        let missing = self.missing(columns, readings.measured(), has_restarts);
        Ok(Inventory { hosts, workloads, missing })
    }

    /// Describes one object. Whatever is unknown stays empty.
    ///
    /// # Errors
    /// When the watch stops it, or when stored samples cannot be read.
    pub fn details(&self, target: Target<'_>, range: TimeRange, services: &Services) -> Result<Details, SeriesError> {
        let range = to_stretch(range);
        let problems = self.ongoing_faults()?;
        let (mut details, measured) = self.summarize(target, range, services, &problems)?;
        if let Target::Host { .. } = target {
            self.chart_host(&mut details)?;
            let charted: Vec<Measurement> =
                details.charts.iter().flat_map(|chart| &chart.queries).map(|query| query.measurement).collect();
            details.missing = HOST_COLUMNS.into_iter().filter(|column| !charted.contains(column)).collect();
            return Ok(details);
        }
        let has_restarts = details.pods.iter().any(|pod| pod.restart_count() > Some(0));
        details.missing = self.missing(WORKLOAD_COLUMNS.into_iter(), measured, has_restarts);
        self.chart_pods(target, range, &mut details)?;
        // The figures of a pod's node and workload are those of all their pods.
        if let (Target::Pod { .. }, Some(pod)) = (target, details.pods.first()) {
            let ObjectId { cluster, namespace, name, kind } = &pod.workload;
            let workload = Target::Workload { cluster, namespace, kind: Some(*kind), name };
            let host = Target::Host { cluster, name: &pod.node };
            details.workload = self.summarize(workload, range, services, &problems)?.0.workload;
            if !pod.node.is_empty() {
                details.host = self.summarize(host, range, services, &problems)?.0.host;
            }
        }
        Ok(details)
    }

    /// Describes the pods of a target, and its host or its worst workload. Also returns the measurements that those pods have.
    fn summarize(
        &self,
        target: Target<'_>,
        range: Stretch,
        services: &Services,
        problems: &BTreeMap<ObjectId, Vec<Problem>>,
    ) -> Result<(Details, BTreeSet<Measurement>), SeriesError> {
        let placements = self.find_pods(target, range, services)?;
        let (mut pods, readings) = self.describe_pods(placements, range)?;
        pods.sort_by_cached_key(|pod| (pod.state, Reverse(pod.restart_count()), pod.id.clone()));
        let workloads = self.group(pods.clone(), problems, services, &|workload| target.is_workload(workload));
        let mut details = Details { pods, ..Details::default() };
        if let Target::Host { cluster, name } = target {
            let mut hosts = self.hosts(&workloads, problems, services).into_iter();
            details.host = hosts.find(|host| *host.id.name == *name && fits(cluster, &host.id.cluster));
        } else {
            details.workload = workloads.into_iter().min_by_key(Workload::rank);
        }
        Ok((details, readings.measured()))
    }

    fn is_recent(&self, time: Stretch) -> bool {
        time.last_ms + LOOKBACK_MS >= self.time.last_ms
    }

    /// The last value of a series that goes on, and whose sender has not fallen silent.
    fn present_value(&self, key: &Key, timeline: &Timeline) -> Option<f64> {
        if self.is_recent(timeline.extent()) { self.reader.current_value(&key.object, timeline) } else { None }
    }

    fn present_value_of(&self, readings: &Readings, key: &Key) -> Option<f64> {
        self.present_value(key, readings.0.get(key)?)
    }

    fn ongoing_faults(&self) -> Result<BTreeMap<ObjectId, Vec<Problem>>, SeriesError> {
        let mut by_object: BTreeMap<ObjectId, Vec<Problem>> = BTreeMap::new();
        for problem in self.problems()? {
            if problem.is_ongoing && problem.certainty == Certainty::Confirmed {
                by_object.entry(problem.facts.object.clone()).or_default().push(problem);
            }
        }
        Ok(by_object)
    }

    fn find_pods(&self, target: Target<'_>, range: Stretch, services: &Services) -> Result<Placements, SeriesError> {
        let is_host = matches!(target, Target::Host { .. });
        let first_ms = if is_host { self.time.first_ms } else { range.first_ms.min(self.time.first_ms) };
        let choice = |key: &Key, source: &Source, labels: &LabelSet| {
            self.is_pod_of(target, &key.object, source, labels, services)
        };
        let mut placements = Vec::from_iter(self.placements(Stretch { first_ms, ..self.time }, &choice)?);
        for (_, placement) in &mut placements {
            placement.is_current &= self.is_recent(placement.time);
        }
        placements.retain(|(_, placement)| placement.is_current || (!is_host && placement.time.overlaps(range)));
        placements.sort_by_key(|(_, placement)| Reverse(placement.time.last_ms));
        placements.truncate(DETAILED_PODS_MAX);
        Ok(Placements::from_iter(placements))
    }

    fn is_pod_of(
        &self,
        target: Target<'_>,
        pod: &ObjectId,
        source: &Source,
        labels: &LabelSet,
        services: &Services,
    ) -> bool {
        match target {
            Target::Host { cluster, name } => fits(cluster, &pod.cluster) && *node_of(source, labels) == *name,
            Target::Pod { cluster, namespace, name } => {
                *pod.name == *name && fits(cluster, &pod.cluster) && fits(namespace, &pod.namespace)
            }
            Target::Workload { namespace, .. } => {
                fits(namespace, &pod.namespace) && target.is_workload(&self.owners.of_pod(pod, labels))
            }
            Target::Service(service) => {
                *services.name_of(&self.owners.of_pod(pod, labels), [&*pod.name].into_iter()) == *service
            }
        }
    }

    /// Sorts pods into their workloads, and adds the wanted workloads that have none.
    fn group(
        &self,
        pods: Vec<Pod>,
        problems: &BTreeMap<ObjectId, Vec<Problem>>,
        services: &Services,
        is_wanted: &dyn Fn(&ObjectId) -> bool,
    ) -> Vec<Workload> {
        let mut by_workload: BTreeMap<ObjectId, Vec<Pod>> = BTreeMap::new();
        for (key, desired) in &self.desired.0 {
            if is_wanted(&key.object) && self.present_value(key, desired).is_some() {
                by_workload.entry(key.object.clone()).or_default();
            }
        }
        for pod in pods {
            by_workload.entry(pod.workload.clone()).or_default().push(pod);
        }
        let mut workloads = Vec::with_capacity(by_workload.len());
        for (id, mut pods) in by_workload {
            let service = services.of_workload(&id, pods.iter().map(|pod| &*pod.id.name));
            pods.retain(|pod| pod.state != PodState::Gone);
            let key = Key::from(id);
            let desired = self.present_value_of(&self.desired, &key).map(whole);
            let is_measured = pods.iter().any(|pod| pod.state != PodState::Running);
            let counted = is_measured.then(|| pods.iter().filter(|pod| pod.state == PodState::Ready).count() as u64);
            let ready = self.present_value_of(&self.ready, &key).map(whole).or(counted);
            let problems = problems.get(&key.object).cloned().unwrap_or_default();
            workloads.push(Workload { id: key.object, service, ready, desired, pods, problems });
        }
        workloads
    }

    fn hosts(
        &self,
        workloads: &[Workload],
        problems: &BTreeMap<ObjectId, Vec<Problem>>,
        services: &Services,
    ) -> Vec<Host> {
        let all =
            [&self.conditions, &self.cpu, &self.memory, &self.disk_bytes].into_iter().flat_map(|readings| &readings.0);
        let mut ids: BTreeSet<&ObjectId> = all
            .filter(|(key, timeline)| self.present_value(key, timeline).is_some())
            .map(|(key, _)| &key.object)
            .collect();
        let silent = self.silent_hosts();
        ids.extend(&silent);
        let mut hosts = BTreeMap::new();
        for id in ids {
            let key = Key::from(id.clone());
            let host = Host {
                id: id.clone(),
                is_ready: self
                    .present_value_of(&self.conditions, &Key::with_detail(id, "Ready"))
                    .map(|value| value >= 1.0),
                is_silent: silent.contains(id),
                cpu: self.present_value_of(&self.cpu, &key).map(|share| share.clamp(0.0, 1.0)),
                memory: self.present_value_of(&self.memory, &key).map(|share| share.clamp(0.0, 1.0)),
                disks: self.disks(self.disk_bytes.of(id), &self.disk_inodes),
                pod_count: 0,
                services: services.on_host(&id.name).cloned().collect(),
                problems: problems.get(id).cloned().unwrap_or_default(),
            };
            hosts.insert(id, host);
        }
        for workload in workloads {
            for pod in workload.pods.iter().filter(|pod| pod.state.is_active()) {
                if let Some(host) = hosts.get_mut(&ObjectId::host(&pod.id.cluster, &pod.node)) {
                    host.pod_count += 1;
                    host.services.extend(workload.service.clone());
                }
            }
        }
        hosts.into_values().collect()
    }

    /// The hosts whose memory and disks have stopped being reported. A rate, as of their CPU, would outlast those by minutes.
    /// A node that was deleted from its cluster is gone, and not silent.
    fn silent_hosts(&self) -> BTreeSet<&ObjectId> {
        let mut silent = BTreeSet::new();
        let mut reporting = BTreeSet::new();
        for (key, timeline) in self.memory.0.iter().chain(&self.disk_bytes.0) {
            if self.present_value(key, timeline).is_some() {
                reporting.insert(&key.object);
            } else if timeline.last().last_ms + SILENT_LISTED_MS >= self.time.last_ms {
                silent.insert(&key.object);
            }
        }
        silent.retain(|host| !reporting.contains(host) && !self.is_removed_node(host));
        silent
    }

    fn disks<'r>(&self, bytes: impl Iterator<Item = (&'r Key, &'r Timeline)>, inodes: &Readings) -> Vec<Disk> {
        let mut disks = Vec::new();
        for (key, timeline) in bytes {
            let Some(share) = self.present_value(key, timeline) else { continue };
            let name = if key.object.kind == ObjectKind::Volume { &key.object.name } else { &key.detail };
            disks.push(Disk {
                name: name.clone(),
                bytes: share.clamp(0.0, 1.0),
                inodes: self.present_value_of(inodes, key),
            });
        }
        disks.sort_by(|left, right| right.share().total_cmp(&left.share()));
        disks
    }

    fn missing(
        &self,
        columns: impl Iterator<Item = Measurement>,
        mut measured: BTreeSet<Measurement>,
        has_restarts: bool,
    ) -> Vec<Measurement> {
        for (measurement, readings) in [
            (Measurement::HostCpu, &self.cpu),
            (Measurement::HostMemory, &self.memory),
            (Measurement::DiskBytes, &self.disk_bytes),
            (Measurement::ReadyPods, &self.ready),
            (Measurement::Restarts, &self.restarts),
        ] {
            if !readings.0.is_empty() {
                measured.insert(measurement);
            }
        }
        // Only a container that has restarted has a reason.
        if !has_restarts {
            measured.insert(Measurement::TerminationReason);
        }
        columns.filter(|column| !measured.contains(column)).collect()
    }

    fn chart_host(&self, details: &mut Details) -> Result<(), SeriesError> {
        let Some(host) = &details.host else { return Ok(()) };
        let only = HashSet::from([host.id.clone()]);
        let mut further = Vec::new();
        for measurement in [Measurement::HostLoad, Measurement::NetworkReceived, Measurement::NetworkSent] {
            further.push(self.reader.read_of(measurement, self.time.tail(LOOKBACK_MS), &only)?);
        }
        let all = [&self.cpu, &self.memory, &self.disk_bytes].into_iter().chain(&further);
        let timelines: Vec<&Timeline> =
            all.flat_map(|readings| readings.of(&host.id)).map(|(_, timeline)| timeline).collect();
        details.charts = charts(&timelines, None);
        details.disks = host.disks.clone();
        Ok(())
    }

    fn chart_pods(&self, target: Target<'_>, range: Stretch, details: &mut Details) -> Result<(), SeriesError> {
        let pods = &details.pods;
        let charted: HashSet<ObjectId> = pods.iter().take(CHARTED_PODS_MAX).map(|pod| pod.id.clone()).collect();
        // A pod that is gone has no samples at the end of the range.
        let has_gone_pods = pods.iter().take(CHARTED_PODS_MAX).any(|pod| pod.state == PodState::Gone);
        let first_ms = if has_gone_pods { range.first_ms.min(self.time.first_ms) } else { self.time.first_ms };
        let mut further = Vec::new();
        for measurement in [
            Measurement::ContainerCpu,
            Measurement::ContainerCpuLimit,
            Measurement::ContainerMemory,
            Measurement::ContainerMemoryLimit,
            Measurement::Restarts,
        ] {
            further.push(self.reader.read_of(measurement, Stretch { first_ms, ..self.time }, &charted)?);
        }
        let mut timelines: Vec<&Timeline> = further.iter().flat_map(|readings| readings.0.values()).collect();
        if let Some(workload) = &details.workload
            && !matches!(target, Target::Pod { .. })
        {
            timelines
                .extend([&self.ready, &self.desired].into_iter().filter_map(|readings| readings.get(&workload.id)));
        }
        let all_pods = pods.iter().map(|pod| pod.id.clone()).collect();
        let mounts = self.reader.read_of(Measurement::VolumePod, self.time, &all_pods)?;
        let claims: BTreeSet<ObjectId> =
            mounts.0.keys().map(|key| key.object.sibling(ObjectKind::Volume, &key.detail)).collect();
        let volumes = claims.iter().flat_map(|claim| self.volume_bytes.of(claim));
        details.disks = self.disks(volumes, &self.volume_inodes);
        timelines.extend(claims.iter().filter_map(|claim| self.volume_bytes.get(claim)).take(CHARTED_PODS_MAX));
        let successors = successors_pattern(pods.iter().map(|pod| (&*pod.id.name, Some(&*pod.workload.name))));
        let is_one_pod = matches!(target, Target::Pod { .. });
        details.charts = charts(&timelines, (!is_one_pod).then_some(successors.as_str()));
        Ok(())
    }
}

impl Target<'_> {
    fn is_workload(self, workload: &ObjectId) -> bool {
        let Target::Workload { cluster, namespace, kind, name } = self else { return false };
        *workload.name == *name
            && kind.is_none_or(|kind| kind == workload.kind)
            && fits(cluster, &workload.cluster)
            && fits(namespace, &workload.namespace)
    }
}

/// Whether a name is the wanted one, or any is wanted.
fn fits(wanted: &str, name: &str) -> bool {
    wanted.is_empty() || wanted == name
}

/// 2 with a critical fault, 1 with another, and 0 without any.
fn urgency(problems: &[Problem]) -> u8 {
    problems.iter().map(|problem| 1 + u8::from(problem.facts.is_critical())).max().unwrap_or(0)
}
