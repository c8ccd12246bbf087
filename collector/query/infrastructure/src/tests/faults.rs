//! Each fault is named at its threshold, and ordinary operation is none.

use super::*;
use query_testkit::cluster::{NEW, Node, OLD, Pod, Workload};

/// Crashes every minute, and stays in back-off after three restarts.
fn crash(pod: &mut Pod, reason: &'static str, second: i64) {
    pod.restarts = (second / 60 + 1).min(3);
    pod.ended = reason;
    pod.is_ready = second < 150;
    pod.waiting = if pod.is_ready { "" } else { "CrashLoopBackOff" };
}

fn remove_node(cluster: &mut Cluster, name: &str) {
    cluster.nodes.retain(|node| node.name != name);
    cluster.pods.retain(|pod| pod.node != name);
    cluster.workload("agent").desired -= 1;
}

/// Replaces the pods of `node-3` with new ones on `node-2`.
fn drain(cluster: &mut Cluster) {
    cluster.node("node-3").is_cordoned = true;
    for pod in cluster.pods.iter_mut().filter(|pod| pod.node == "node-3" && pod.owner != "agent") {
        pod.name = format!("{}-mvd24", pod.owner);
        pod.node = "node-2".into();
    }
}

#[test]
fn a_crash_loop_is_named_at_its_third_restart_and_lasts_while_the_pod_is_in_back_off() {
    let recordings = record(1, 50, |cluster, second| crash(cluster.pod("cart"), "Error", second));
    let title = "shop/cart: crash loop: app in cart-69896f56cb-xxxxb restarted 3 times (Error)";
    check(&recordings, 110, &[]);
    check(&recordings, 185, &[title]);
    // By now all restarts are older than the inspected time.
    check(&recordings, 49 * 60, &[title, "shop/cart: 1 of 2 pods ready (CrashLoopBackOff)"]);
}

#[test]
fn a_loop_that_is_older_than_the_metrics_stays_a_fault_through_its_next_restart() {
    for recorder in Recorder::all(31) {
        let recording = Recording::new(recorder, BEGINS + 400, &|second| {
            let mut cluster = Cluster::shop();
            cluster.is_reported = second >= BEGINS;
            let pod = cluster.pod("cart");
            crash(pod, "Error", 600);
            pod.restarts = if second < BEGINS + 130 { 5 } else { 6 };
            cluster
        });
        let recordings = [recording];
        check(&recordings, 125, &["shop/cart: crash loop: app in cart-69896f56cb-xxxxb restarted 5 times (Error)"]);
        check(&recordings, 220, &["shop/cart: crash loop: app in cart-69896f56cb-xxxxb restarted 6 times (Error)"]);
    }
}

#[test]
fn a_loop_counts_its_restarts_from_its_start_however_little_of_it_is_inspected() {
    let recordings = record(6, 50, |cluster, second| {
        *cluster.pod("cart") = Pod { restarts: second / 240 + 1, ended: "OOMKilled", ..cluster.pod("cart").clone() };
    });
    check(&recordings, 47 * 60, &["shop/cart: out of memory: app in cart-69896f56cb-xxxxb restarted 12 times"]);
    for recording in &recordings {
        let since = recording.inspect(47 * 60, |inspection, _| inspection.problems().unwrap()[0].since);
        assert!((time(BEGINS)..=time(BEGINS + 120)).contains(&since), "{:?}", recording.recorder);
    }
}

#[test]
fn one_kill_at_the_memory_limit_is_a_fault_for_some_minutes_and_one_crash_is_none() {
    let recordings = record(2, 10, |cluster, _| {
        *cluster.pod("cart") = Pod { restarts: 1, ended: "OOMKilled", ..cluster.pod("cart").clone() };
        *cluster.pod("pay") = Pod { restarts: 1, ended: "Error", ..cluster.pod("pay").clone() };
    });
    let title = "shop/cart: out of memory: app in cart-69896f56cb-xxxxb restarted once";
    check(&recordings, 70, &[title]);
    check(&recordings, 400, &[&format!("{title} (ended)")]);
}

#[test]
fn a_crash_loop_ends_when_its_pod_is_replaced_but_not_when_the_sender_falls_silent() {
    let title = "shop/cart: crash loop: app in cart-69896f56cb-xxxxb restarted 3 times (Error)";
    let replaced = record(3, 10, |cluster, second| match second {
        ..240 => crash(cluster.pod("cart"), "Error", second),
        _ => *cluster.pod("cart") = Pod::replica("cart", OLD, 5, "node-1"),
    });
    check(&replaced, 480, &[&format!("{title} (ended)")]);
    let silent = record(4, 15, |cluster, second| {
        crash(cluster.pod("cart"), "Error", second);
        cluster.is_reported = second < 240;
    });
    check(&silent, 840, &[title]);
}

#[test]
fn old_restarts_and_a_job_that_succeeds_at_last_are_no_faults() {
    for recorder in Recorder::all(5) {
        let recording = Recording::new(recorder, BEGINS + 900, &|second| {
            let mut cluster = Cluster::shop();
            *cluster.pod("pay") = Pod { restarts: 240, ended: "OOMKilled", ..cluster.pod("pay").clone() };
            cluster.workloads.push(Workload {
                kind: "Job",
                name: "import".into(),
                desired: 1,
                replica_sets: Vec::new(),
            });
            let mut pod = Pod::new("Job", "import", "x2k8p", "node-1");
            pod.restarts = ((second - BEGINS) / 60).clamp(0, 4);
            pod.ended = if pod.restarts > 0 { "Error" } else { "" };
            pod.is_ready = second < BEGINS + 300;
            pod.phase = if pod.is_ready { "Running" } else { "Succeeded" };
            cluster.pods.push(pod);
            cluster
        });
        check(&[recording], 800, &[]);
    }
}

#[test]
fn a_rollout_is_stuck_although_its_deployment_has_all_its_pods() {
    let stuck = |pod: Pod| {
        move |cluster: &mut Cluster, _| {
            cluster.workload("pay").replica_sets.push((NEW, 1));
            cluster.pods.push(pod.clone());
        }
    };
    let never_pulled = record(6, 8, stuck(Pod::replica("pay", NEW, 0, "node-2").pending("ImagePullBackOff")));
    check(&never_pulled, 290, &[]);
    check(&never_pulled, 400, &["shop/pay: rollout stuck at 0 of 1 new pods ready (ImagePullBackOff)"]);
    let never_ready = record(7, 13, stuck(Pod { is_ready: false, ..Pod::replica("pay", NEW, 0, "node-2") }));
    check(&never_ready, 590, &[]);
    check(&never_ready, 700, &["shop/pay: rollout stuck at 0 of 1 new pods ready"]);
}

#[test]
fn a_long_rollout_that_advances_is_no_fault_although_it_lacks_a_pod_throughout() {
    for recorder in Recorder::all(8) {
        let recording = Recording::new(recorder, BEGINS + 25 * 60, &|second| {
            let mut cluster = Cluster::shop();
            cluster.deploy("big", &["node-1"; 8]);
            // Each new pod takes three minutes to start.
            let begun = usize::try_from((second - BEGINS).div_euclid(180) + 1).unwrap_or(0);
            cluster.workload("big").replica_sets = vec![(OLD, 8 - begun.min(8)), (NEW, begun.min(8))];
            for (number, pod) in
                cluster.pods.iter_mut().filter(|pod| pod.name.starts_with("big-")).take(begun).enumerate()
            {
                *pod = Pod { is_ready: number + 1 < begun, ..Pod::replica("big", NEW, number, "node-2") };
            }
            cluster
        });
        check_calm(&[recording], 24);
    }
}

#[test]
fn a_workload_that_lacks_pods_is_a_fault_after_five_minutes() {
    let recordings = record(9, 8, |cluster, _| {
        // A quota keeps the pods of `cart` from being created.
        cluster.workload("cart").desired = 4;
        *cluster.pod("db") = Pod { node: String::new(), ..cluster.pod("db").clone().pending("") };
    });
    check(&recordings, 290, &[]);
    check(&recordings, 400, &["shop/db: 0 of 1 pods ready (Unscheduled)", "shop/cart: 2 of 4 pods ready"]);
}

#[test]
fn scaling_to_zero_and_deleting_what_was_not_ready_are_no_faults() {
    let recordings = record(10, 12, |cluster, second| {
        cluster.workload("search").desired = 0;
        cluster.workload("search").replica_sets = vec![(OLD, 0)];
        cluster.pods.retain(|pod| !pod.name.starts_with("search-"));
        // PromQL would repeat these samples for five more minutes.
        if second < 200 {
            cluster.deploy("typo", &["node-1"]);
            *cluster.pod("typo") = cluster.pod("typo").clone().pending("ImagePullBackOff");
        }
    });
    check_calm(&recordings, 11);
}

#[test]
fn a_lost_node_is_named_after_a_minute_with_the_pods_on_it() {
    let recordings = record(11, 8, |cluster, _| cluster.node("node-3").is_ready = false);
    let node = "node-3: node not ready, with 2 pods on it";
    check(&recordings, 55, &[]);
    check(&recordings, 130, &[node]);
    check(&recordings, 420, &["shop/search: 0 of 1 pods ready", node, "shop/pay: 1 of 2 pods ready"]);
}

#[test]
fn a_node_that_is_drained_and_shut_down_is_no_fault_and_neither_is_a_new_one() {
    let recordings = record(12, 16, |cluster, second| {
        drain(cluster);
        cluster.node("node-3").is_ready = second < 120;
        if second >= 720 {
            remove_node(cluster, "node-3");
        }
        cluster.nodes.push(Node { is_ready: second >= 180, ..Node::new("node-4") });
    });
    check_calm(&recordings, 15);
    for recording in &recordings {
        for second in [300, 900] {
            let retired =
                recording.inspect(second, |inspection, _| inspection.retired_nodes(&["node-2", "node-3"]).unwrap());
            assert_eq!(Vec::from_iter(retired), ["node-3".into()], "{:?}", recording.recorder);
        }
    }
}

#[test]
fn disks_and_volumes_are_full_by_their_bytes_or_their_inodes() {
    let recordings = record(13, 3, |cluster, _| {
        cluster.node("node-1").disk = 0.995;
        cluster.node("node-2").inodes = 0.935;
        cluster.node("node-2").has_disk_pressure = true;
        cluster.node("node-3").disk = 0.89;
        cluster.pod("db").volume = Some(0.925);
    });
    let want = [
        "node-1: disk /data 99% full",
        "node-2: node under pressure (DiskPressure)",
        "node-2: disk /data at 93% of its inodes",
        "shop/db: volume data-db-0 92% full",
    ];
    check(&recordings, 100, &want);
}

#[test]
fn a_disk_that_grows_steadily_is_a_fault_and_one_that_has_jumped_is_none() {
    let recordings = record(14, 22, |cluster, second| {
        cluster.node("node-1").disk = 0.55 + second as f64 / 18_000.0;
        cluster.node("node-2").disk = if second < 900 { 0.5 } else { 0.85 };
        cluster.node("node-3").disk = 0.55 + second as f64 / 180_000.0;
    });
    check(&recordings, 1_200, &["node-1: disk /data at 61%, and full in about 2 hours"]);
}

#[test]
fn a_host_is_saturated_after_ten_minutes_even_if_its_load_fluctuates() {
    let recordings = record(15, 14, |cluster, second| {
        cluster.node("node-1").cpu = if (300..360).contains(&second) { 0.85 } else { 0.975 };
        cluster.node("node-2").memory = 0.945;
        cluster.node("node-3").cpu = if second % 480 < 360 { 1.0 } else { 0.3 };
    });
    check(&recordings, 580, &[]);
    check(&recordings, 740, &["node-1: host CPU at 97%", "node-2: host memory at 94%"]);
}

#[test]
fn a_full_disk_hides_no_other_and_a_host_that_dies_of_it_has_not_recovered() {
    let recordings = record(16, 12, |cluster, second| {
        cluster.node("node-2").disk = 0.995;
        cluster.node("node-2").is_ready = second < 120;
        cluster.pod("db").volume = Some(0.925);
        cluster.node("node-3").disk = 0.995;
        if second >= 120 {
            drain(cluster);
            remove_node(cluster, "node-3");
        }
    });
    for recording in &recordings {
        let mut disks = recording.faults(700);
        disks.retain(|fault| fault.contains("disk"));
        assert_eq!(
            disks,
            ["node-2: disk /data 99% full", "node-3: disk /data 99% full (ended)"],
            "{:?}",
            recording.recorder
        );
    }
    let recordings = record(17, 2, |cluster, _| {
        cluster.pod("db").volume = Some(0.925);
        cluster.pods.push(Pod { volume: Some(0.915), ..Pod::new("StatefulSet", "db", "1", "node-1") });
    });
    check(&recordings, 100, &["shop/db: volume data-db-0 92% full", "shop/db: volume data-db-1 91% full"]);
}

#[test]
fn short_dips_do_not_hide_a_saturated_host() {
    let recordings = record(18, 14, |cluster, second| {
        cluster.node("node-1").cpu = if (180..240).contains(&(second % 420)) { 0.7 } else { 0.995 };
    });
    check(&recordings, 800, &["node-1: host CPU at 99%"]);
}

#[test]
fn an_empty_node_is_lost_unless_its_last_pod_has_just_left_and_excuses_only_its_own_daemons() {
    let record_with = |static_pod: &str, finished: i64| {
        let state_at = |second: i64| {
            let mut cluster = Cluster::shop();
            cluster.nodes.push(Node { is_ready: second < BEGINS + 600, ..Node::new("node-4") });
            cluster.pods.push(Pod { name: format!("{static_pod}-node-4"), ..Pod::new("Node", "node-4", "", "node-4") });
            let phase = if second < BEGINS + finished { "Running" } else { "Succeeded" };
            cluster.pods.push(Pod {
                phase,
                is_ready: phase == "Running",
                ..Pod::new("Job", "backup", "x2k8p", "node-4")
            });
            cluster.pod("agent").is_ready = second < BEGINS + 400;
            cluster
        };
        Vec::from_iter(Recorder::all(19).into_iter().map(|recorder| Recording::new(recorder, BEGINS + 800, &state_at)))
    };
    let daemons = "shop/agent: 2 of 3 pods ready";
    check(&record_with("kube-proxy", 0), 790, &[daemons]);
    check(&record_with("kube-proxy", -900), 790, &["node-4: node not ready", daemons]);
    check(&record_with("etcd", 0), 790, &["node-4: node not ready", daemons]);
}

#[test]
fn a_new_pod_that_has_already_restarted_counts_and_an_old_one_of_a_new_sender_does_not() {
    let killed = |pod: Pod| Pod { restarts: 1, ended: "OOMKilled", ..pod };
    let recordings = record(20, 2, |cluster, _| *cluster.pod("cart") = killed(Pod::replica("cart", OLD, 5, "node-1")));
    check(&recordings, 100, &["shop/cart: out of memory: app in cart-69896f56cb-xxxxh restarted once"]);

    let state_at = |is_reported: bool| {
        let mut cluster = Cluster { is_reported, ..Cluster::shop() };
        *cluster.pod("cart") = killed(cluster.pod("cart").clone());
        cluster
    };
    let recorders = Recorder::all(21);
    let recording = Recording::new(recorders[0], BEGINS + 400, &|second| state_at(second < BEGINS));
    recording.add(recorders[1], BEGINS + 400, &|second| state_at(second >= BEGINS));
    check(&[recording], 390, &[]);
}
