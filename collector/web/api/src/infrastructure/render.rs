//! Converts hosts, workloads and pods into their responses.

use api_types::infrastructure::{
    Container, Disk, Host, InfrastructureChart, InfrastructureQuery, Measurement, MeasurementSource, Pod, Problem,
    ProblemFacts, ResourceUsage, Restart, Workload,
};
use infrastructure::{Facts, Services, Usage};
use service::json::Time;
use std::sync::Arc;

pub(super) fn host(host: &infrastructure::Host) -> Host {
    Host {
        name: host.id.name.to_string(),
        cluster: host.id.cluster.to_string(),
        is_ready: host.is_ready,
        is_silent: host.is_silent,
        cpu_ratio: host.cpu,
        memory_ratio: host.memory,
        disk: host.disks.first().map(disk),
        pod_count: host.pod_count,
        services: texts(&host.services),
        problems: host.problems.iter().map(problem).collect(),
    }
}

pub(super) fn disk(disk: &infrastructure::Disk) -> Disk {
    Disk { name: disk.name.to_string(), used_ratio: disk.bytes, inodes_ratio: disk.inodes }
}

pub(super) fn workload(workload: &infrastructure::Workload) -> Workload {
    Workload {
        name: workload.id.name.to_string(),
        namespace: workload.id.namespace.to_string(),
        cluster: workload.id.cluster.to_string(),
        kind: workload.id.kind.name().to_owned(),
        service: workload.service.as_deref().map(str::to_owned),
        ready: workload.ready,
        desired: workload.desired,
        pod_count: workload.pods.len(),
        restarts: workload.restart_count(),
        restart_reason: workload.restart_reason().to_owned(),
        cpu: usage(workload.cpu()),
        memory: usage(workload.memory()),
        problems: workload.problems.iter().map(problem).collect(),
    }
}

pub(super) fn pod(pod: &infrastructure::Pod, services: &Services) -> Pod {
    let service = services.of_workload(&pod.workload, [&*pod.id.name].into_iter());
    Pod {
        name: pod.id.name.to_string(),
        namespace: pod.id.namespace.to_string(),
        cluster: pod.id.cluster.to_string(),
        workload: pod.workload.name.to_string(),
        workload_kind: pod.workload.kind.name().to_owned(),
        service: service.as_deref().map(str::to_owned),
        node: pod.node.to_string(),
        state: pod.state.name().to_owned(),
        waiting_reason: pod.waiting_reason().to_owned(),
        restarts: pod.restart_count(),
        restart_reason: pod.last_restart().map(|restart| restart.reason.to_string()).unwrap_or_default(),
        cpu: usage(pod.cpu()),
        memory: usage(pod.memory()),
        containers: pod.containers.iter().map(container).collect(),
    }
}

fn container(container: &infrastructure::Container) -> Container {
    let restarts = container.restarts.iter();
    Container {
        name: container.name.to_string(),
        is_ready: container.is_ready,
        waiting_reason: container.waiting_reason.to_string(),
        restarts: restarts
            .map(|restart| Restart { time: Time::new(restart.time), reason: restart.reason.to_string() })
            .collect(),
        cpu: usage(container.cpu),
        memory: usage(container.memory),
    }
}

fn usage(usage: Usage) -> ResourceUsage {
    ResourceUsage { used: usage.used, limit: usage.limit, highest_ratio: usage.highest_ratio }
}

fn problem(problem: &infrastructure::Problem) -> Problem {
    let wording = problem.facts.title();
    Problem {
        kind: problem.facts.kind.name().to_owned(),
        severity: if problem.facts.is_critical() { "critical" } else { "warning" }.to_owned(),
        title: wording.to_string(),
        wording,
        since: Time::new(problem.since),
        facts: facts(&problem.facts),
    }
}

pub(crate) fn facts(facts: &Facts) -> ProblemFacts {
    ProblemFacts {
        object_kind: facts.object.kind.name().to_owned(),
        object_name: facts.object.name.to_string(),
        namespace: facts.object.namespace.to_string(),
        cluster: facts.object.cluster.to_string(),
        part: facts.part.to_string(),
        reason: facts.reason.to_string(),
        value: facts.value,
        target: facts.target,
        pods: texts(&facts.pods),
        nodes: texts(&facts.nodes),
    }
}

pub(super) fn chart(chart: &infrastructure::Chart) -> InfrastructureChart {
    let queries = chart.queries.iter().map(|query| InfrastructureQuery {
        measurement: query.measurement.name().to_owned(),
        q: query.query.clone(),
        q_lasting: query.lasting_query.clone(),
        legend: query.legend.iter().map(|label| (*label).to_owned()).collect(),
    });
    InfrastructureChart { name: chart.name.to_owned(), unit: chart.unit.to_owned(), queries: queries.collect() }
}

pub(super) fn measurement(measurement: measurements::Measurement) -> Measurement {
    let sources = measurement.sources().map(|source| MeasurementSource {
        vocabulary: source.sender().vocabulary.name().to_owned(),
        sender: source.sender().name.to_owned(),
        metric: source.metric.to_owned(),
        option: source.option.to_owned(),
        q: source.query(&[]),
    });
    Measurement {
        name: measurement.name().to_owned(),
        description: measurement.description().to_owned(),
        sources: sources.collect(),
    }
}

fn texts<'a>(names: impl IntoIterator<Item = &'a Arc<str>>) -> Vec<String> {
    names.into_iter().map(|name| name.to_string()).collect()
}
