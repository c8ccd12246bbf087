//! The lists and the details are the same in each vocabulary.

use super::*;
use crate::{Inventory, ObjectKind, PodState, Services, Target};
use measurements::Measurement;
use model::{ServiceNames, Stream, Value};
use promql::{Alone, Engine, Query, Settings};
use query_testkit::cluster::{OLD, Pod};

fn services(resources: &[&[(&str, &str)]]) -> Services {
    let mut services = Services::default();
    for resource in resources {
        let resource = resource.iter().map(|(key, value)| ((*key).into(), Value::Str((*value).into()))).collect();
        services.add(&Stream { resource, ..Stream::default() }, &ServiceNames::default());
    }
    services
}

fn troubled(seed: i64) -> Vec<Recording> {
    record(seed, 10, |cluster, second| {
        *cluster.pod("cart") =
            Pod { restarts: (second / 60).min(2), ended: "Error", memory: 0.98, ..cluster.pod("cart").clone() };
        cluster.node("node-2").disk = 0.955;
        cluster.node("node-3").is_ready = second < 400;
        if second >= 120 {
            *cluster.pod("pay") = Pod::replica("pay", OLD, 5, "node-1");
        }
    })
}

fn lines(inventory: &Inventory) -> Vec<String> {
    let percent = |share: Option<f64>| share.map_or("-".to_owned(), |share| format!("{:.0}", share * 100.0));
    let mut lines = Vec::new();
    for host in inventory.hosts.iter().filter(|host| host.is_ready == Some(true)) {
        let shares =
            [host.cpu, host.memory, host.disks.first().map(|disk| disk.bytes.min(0.95))].map(percent).join(" ");
        lines.push(format!("{} {shares}, {} pods {:?}", host.id.name, host.pod_count, host.services));
    }
    for workload in inventory.workloads.iter().filter(|workload| *workload.id.name != *"search") {
        let id = &workload.id;
        let counts = [workload.ready, workload.desired, workload.restart_count()].map(Option::unwrap);
        let shares = [workload.cpu().highest_ratio, workload.memory().highest_ratio].map(percent).join(" ");
        lines.push(format!("{} {} {counts:?} {} {shares}", id.kind.name(), id.name, workload.restart_reason()));
    }
    lines
}

/// Whether each host of the page is silent, at a second.
fn silences(recording: &Recording, second: i64) -> Vec<bool> {
    let source = recording.store.snapshot(TENANT);
    let watch = unlimited_guard().for_series();
    let range = TimeRange { start: time(BEGINS + second - 900), end: time(BEGINS + second) };
    let metrics = Metrics { source: &source, watch: &watch, is_remote: false };
    let (inspection, _) = Inspection::latest(metrics, range, None).unwrap();
    let inventory = inspection.inventory(range, &services(&[])).unwrap();
    inventory.hosts.iter().map(|host| host.is_silent).collect()
}

#[test]
fn a_machine_that_stops_reporting_is_listed_first_and_a_deleted_node_is_gone() {
    for recorder in Recorder::all(32) {
        let machines = Recording::new(recorder, BEGINS + 600, &|second| {
            let mut cluster = Cluster { is_reported: false, ..Cluster::shop() };
            cluster.node("node-3").is_ready = second < BEGINS;
            cluster
        });
        assert_eq!(silences(&machines, 590), [true, false, false], "{recorder:?}");
    }
    for recording in record(33, 23, |cluster, _| {
        cluster.nodes.retain(|node| node.name != "node-3");
        cluster.pods.retain(|pod| pod.node != "node-3");
    }) {
        for minute in [9, 15, 19, 20, 21, 22] {
            assert_eq!(silences(&recording, minute * 60), [false, false], "{minute} {:?}", recording.recorder);
        }
    }
}

#[test]
fn hosts_and_workloads_are_listed_worst_first_and_a_sidecar_does_not_hide_a_full_container() {
    let services = services(&[
        &[("service.name", "cart-api"), ("host.name", "cart-69896f56cb-xxxxb")],
        &[("service.name", "db"), ("k8s.namespace.name", "staging"), ("k8s.pod.name", "db-0")],
        &[("service.name", "cron"), ("host.name", "node-1")],
    ]);
    for recording in troubled(20) {
        let inventory = recording.inspect(590, |inspection, range| inspection.inventory(range, &services).unwrap());
        let want = [
            r#"node-2 20 50 95, 3 pods {"cart-api"}"#,
            r#"node-1 20 50 30, 3 pods {"cart-api", "cron"}"#,
            "DaemonSet agent [2, 3, 0]  25 50",
            "Deployment pay [1, 2, 0]  25 50",
            "Deployment cart [2, 2, 2] Error 25 98",
            "StatefulSet db [1, 1, 0]  25 50",
        ];
        assert_eq!(lines(&inventory), want, "{:?}", recording.recorder);
        assert_eq!((&*inventory.hosts[0].id.name, inventory.hosts[0].is_ready), ("node-3", Some(false)));
        assert_eq!(inventory.missing, []);
    }
}

#[test]
fn a_workload_has_its_deleted_pods_and_those_of_a_lost_node_are_not_ready() {
    for recording in troubled(21) {
        let target =
            Target::Workload { cluster: "", namespace: "shop", kind: Some(ObjectKind::Deployment), name: "pay" };
        let details = recording
            .inspect(590, |inspection, range| inspection.details(target, range, &Services::default()).unwrap());
        let states: Vec<(&str, PodState)> = details.pods.iter().map(|pod| (&*pod.node, pod.state)).collect();
        assert_eq!(states, [("node-3", PodState::NodeLost), ("node-1", PodState::Ready), ("node-1", PodState::Gone)]);
    }
}

#[test]
fn each_query_of_a_chart_finds_the_series_of_its_object_only() {
    let host = Target::Host { cluster: "", name: "node-2" };
    let pod = Target::Pod { cluster: "", namespace: "", name: "db-0" };
    let charts = [
        (host, "cpu:1 memory:1 disk:1"),
        (pod, "cpu:2 cpu:2 memory:2 memory:2 restarts:2 volume:1"),
        (Target::Service("cart"), "replicas:1 replicas:1 cpu:4 cpu:4 memory:4 memory:4 restarts:4"),
    ];
    for recording in troubled(22) {
        let source = recording.store.snapshot(TENANT);
        let watch = unlimited_guard().for_series();
        let engine = Engine { source: &source, watch: &watch, workers: &Alone, settings: &Settings::default() };
        for (target, want) in charts {
            let details = recording
                .inspect(590, |inspection, range| inspection.details(target, range, &Services::default()).unwrap());
            let mut counts = Vec::new();
            for chart in &details.charts {
                for query in &chart.queries {
                    let output =
                        engine.instant(&Query::parse(&query.query).unwrap(), time(BEGINS + 590).as_millis()).unwrap();
                    let promql::Value::Vector(points) = output.value else { panic!("{query:?}") };
                    let lasting = Query::parse(&query.lasting_query).unwrap();
                    let lasting = engine.instant(&lasting, time(BEGINS + 590).as_millis()).unwrap();
                    assert!(
                        matches!(lasting.value, promql::Value::Vector(all) if all.len() == points.len()),
                        "{query:?}"
                    );
                    let names_pods = details.pods.iter().any(|pod| query.lasting_query.contains(&*pod.id.name));
                    assert!(!names_pods || matches!(target, Target::Pod { .. }), "{query:?}");
                    counts.push(format!("{}:{}", chart.name, points.len()));
                }
            }
            assert_eq!(counts.join(" "), want, "{:#?}", details.charts);
        }
    }
}

#[test]
fn the_last_state_is_shown_when_the_senders_have_fallen_silent_or_the_host_is_gone() {
    let removed = record(24, 20, |cluster, second| cluster.nodes.retain(|node| second < 120 || node.name != "node-3"));
    for recording in removed {
        let source = recording.store.snapshot(TENANT);
        let watch = unlimited_guard().for_series();
        let metrics = Metrics { source: &source, watch: &watch, is_remote: false };
        for (end, host, want) in [(1_200, None, None), (1_200, Some("node-3"), Some(120)), (2_400, None, Some(1_200))] {
            let range = TimeRange { start: time(0), end: time(BEGINS + end) };
            let (inspection, as_of) = Inspection::latest(metrics, range, host).unwrap();
            let minutes_early = as_of.zip(want).map(|(as_of, want)| time(BEGINS + want).since(as_of).as_secs() / 61);
            assert_eq!((as_of.is_some(), minutes_early), (want.is_some(), want.map(|_| 0)), "{:?}", recording.recorder);
            let hosts = inspection.inventory(range, &Services::default()).unwrap().hosts;
            assert_eq!(hosts.len(), 2 + usize::from(host.is_some()));
        }
    }
}

#[test]
fn an_empty_column_names_its_measurement() {
    for recorder in Recorder::all(23) {
        let recording = Recording::new(recorder, BEGINS, &|_| Cluster { is_reported: false, ..Cluster::shop() });
        let inventory =
            recording.inspect(0, |inspection, range| inspection.inventory(range, &Services::default()).unwrap());
        let want = [
            Measurement::ReadyPods,
            Measurement::Restarts,
            Measurement::ContainerCpuLimit,
            Measurement::ContainerMemoryLimit,
        ];
        assert_eq!(inventory.missing, want);
        // The pods are known from their usage alone.
        assert_eq!((inventory.hosts.len(), inventory.workloads.len()), (3, 5), "{inventory:#?}");
    }
}

#[test]
fn a_workload_is_not_the_service_of_another_cluster() {
    let services =
        services(&[&[("service.name", "cart"), ("k8s.cluster.name", "prod"), ("k8s.namespace.name", "shop")]]);
    for (cluster, want) in [("prod", "cart"), ("", "cart"), ("staging", "cart.shop")] {
        let workload = crate::ObjectId {
            cluster: cluster.into(),
            namespace: "shop".into(),
            name: "cart".into(),
            kind: ObjectKind::Deployment,
        };
        assert_eq!(*services.name_of(&workload, std::iter::empty()), *want);
    }
}
