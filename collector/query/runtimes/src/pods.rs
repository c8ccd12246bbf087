//! Adds what Kubernetes reports about the pods of a service. Those figures replace what a process says about itself.
//!
//! Start at [`add_pods`].

use crate::grid::Values;
use crate::process::{Identity, Process, Reading};
use crate::queries::SIDECARS;
use crate::reader::Reader;
use crate::targets::may_be;
use infrastructure::{Container, Details, Pod, PodState};
use measurements::Measurement;
use model::SeriesError;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

/// The series of containers, each with its lasting query. The key has the namespace, the pod and the container.
type ContainerSeries = HashMap<(Measurement, [String; 3]), (Arc<str>, Values)>;

/// An SDK that knows nothing of Kubernetes still has the pod's name as that of its host.
pub(crate) fn infer_pods(processes: &mut [Process], pods: &[Pod]) {
    let names: HashSet<&str> = pods.iter().map(|pod| &*pod.id.name).collect();
    for process in processes {
        if process.identity.pod.is_empty() && names.contains(process.identity.host.as_str()) {
            process.identity.pod = process.identity.host.clone();
            process.is_pod_inferred = true;
        }
    }
}

/// Adds a process for each pod, with the readings of its main container. A pod without records or metrics of its own is added
/// while it exists, or if it has restarted.
pub(crate) fn add_pods(
    processes: &mut Vec<Process>,
    details: &Details,
    reader: &Reader<'_>,
) -> Result<(), SeriesError> {
    let mut series = read_containers(details, reader)?;
    let mut by_pod: HashMap<String, Vec<usize>> = HashMap::new();
    for (index, process) in processes.iter().enumerate() {
        by_pod.entry(process.identity.pod.clone()).or_default().push(index);
    }
    for pod in &details.pods {
        let mut own = by_pod.get(&*pod.id.name).cloned().unwrap_or_default();
        own.retain(|index| may_be(&processes[*index].identity.k8s_namespace, &pod.id.namespace));
        if own.is_empty() && has_ended(pod) && pod.restart_count().unwrap_or(0) == 0 {
            continue;
        }
        for index in &own {
            processes[*index].identity.k8s_namespace = pod.id.namespace.to_string();
        }
        let named = own.iter().map(|index| processes[*index].identity.container.as_str()).find(|name| !name.is_empty());
        let container = main_container(pod, named.unwrap_or(""));
        let identity = Identity {
            k8s_namespace: pod.id.namespace.to_string(),
            pod: pod.id.name.to_string(),
            container: container.map_or_else(String::new, |container| container.name.to_string()),
            ..Identity::default()
        };
        let readings = container.map(|container| container_readings(pod, container, &mut series, reader));
        let mut readings = readings.unwrap_or_default();
        if has_ended(pod)
            && let Some(ended_ms) = own.iter().map(|index| processes[*index].last_ms).max()
        {
            for reading in readings.iter_mut().filter(|reading| !reading.query.is_empty()) {
                reader.grid.retain(&mut reading.values, |time_ms| time_ms < ended_ms + reader.grid.step_ms);
            }
        }
        let times = readings.first().map(|reading| reader.grid.points(&reading.values)).unwrap_or_default();
        let of_processes = own.first().map(|index| (processes[*index].first_ms, processes[*index].last_ms));
        let of_container = times.first().zip(times.last()).map(|(first, last)| (first.0, last.0));
        let (first_ms, last_ms) = of_processes.or(of_container).unwrap_or((reader.grid.first_ms, reader.grid.last_ms));
        processes.push(Process { identity, first_ms, last_ms, readings, ..Process::default() });
    }
    Ok(())
}

pub(crate) fn has_ended(pod: &Pod) -> bool {
    matches!(pod.state, PodState::Gone | PodState::Succeeded | PodState::Failed)
}

/// The container that the records name, or else the one with the most memory.
pub(crate) fn main_container<'p>(pod: &'p Pod, named: &str) -> Option<&'p Container> {
    let candidates = pod.containers.iter().filter(|container| !SIDECARS.contains(&&*container.name));
    let largest = candidates.max_by(|left, right| {
        let by_use = left.memory.used.unwrap_or(0.0).total_cmp(&right.memory.used.unwrap_or(0.0));
        by_use.then(left.memory.limit.unwrap_or(0.0).total_cmp(&right.memory.limit.unwrap_or(0.0)))
    });
    pod.containers.iter().find(|container| *container.name == *named).or(largest)
}

/// Evaluates the queries of the pods' own charts.
fn read_containers(details: &Details, reader: &Reader<'_>) -> Result<ContainerSeries, SeriesError> {
    let mut series = ContainerSeries::new();
    for chart_query in details.charts.iter().flat_map(|chart| &chart.queries) {
        let measurement = match chart_query.measurement {
            Measurement::ContainerMemory => Measurement::Memory,
            Measurement::ContainerMemoryLimit => Measurement::MemoryLimit,
            Measurement::ContainerCpu => Measurement::Cpu,
            _ => continue,
        };
        let [pod_label, container_label] = chart_query.legend[..] else { continue };
        let lasting: Arc<str> = chart_query.lasting_query.as_str().into();
        for (labels, values) in reader.evaluate(&chart_query.query)? {
            let names = [chart_query.namespace.as_str(), labels.get(pod_label), labels.get(container_label)];
            series.insert((measurement, names.map(str::to_owned)), (lasting.clone(), values));
        }
    }
    Ok(series)
}

fn container_readings(
    pod: &Pod,
    container: &Container,
    series: &mut ContainerSeries,
    reader: &Reader<'_>,
) -> Vec<Reading> {
    let figures = [
        (Measurement::Memory, container.memory.used),
        (Measurement::MemoryLimit, container.memory.limit),
        (Measurement::Cpu, container.cpu.used),
    ];
    let names = [&*pod.id.namespace, &*pod.id.name, &*container.name].map(str::to_owned);
    let mut readings = Vec::new();
    for (measurement, present) in figures {
        // Only the worst pods of a large service are charted. The others have just their present figure.
        let (query, mut values) = match series.remove(&(measurement, names.clone())) {
            Some(found) => found,
            None if present.is_some() => (Arc::from(""), reader.grid.times().map(|_| None).collect()),
            None => continue,
        };
        // A query repeats the last sample of a killed container for minutes, and the present figure does not.
        if let Some(last) = values.last_mut()
            && (present.is_some() || has_ended(pod))
        {
            *last = present;
        }
        readings.push(Reading { measurement, rank: 0, query, pool: String::new(), values });
    }
    readings
}
