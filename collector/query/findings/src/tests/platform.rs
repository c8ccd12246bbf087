//! Faults of hosts and of Kubernetes become the causes of incidents, as a watcher sees them.

use super::scene::*;
use super::*;
use crate::sources::Watch;
use query_testkit::cluster::{Cluster, OLD, Pod, Recorder, address};

/// The shop, which `change` alters from [`BEGINS`] on. It gets the seconds since then.
fn shop(change: impl Fn(&mut Cluster, i64)) -> impl Fn(i64) -> Cluster {
    move |second| {
        let mut cluster = Cluster::shop();
        if second >= BEGINS {
            change(&mut cluster, second - BEGINS);
        }
        cluster
    }
}

/// A request of a service in a pod.
fn served(trace: u8, service: &str, pod: &str, fails: bool) -> impl Iterator<Item = Record> {
    in_trace(trace, [with_resource("k8s.pod.name", pod, failed_if(fails, request(service, "GET /", 20)))])
}

#[test]
fn faults_that_only_share_a_node_stay_apart() {
    let cluster = shop(|cluster, second| {
        cluster.node("node-1").disk = 0.935;
        cluster.node("node-1").cpu = 0.975;
        *cluster.pod("cart") = Pod { restarts: second / 60, ended: "Error", ..cluster.pod("cart").clone() };
    });
    let bug =
        |record: Record| with(with(record, "exception.type", "NullPointerException"), "exception.message", "no user");
    for recorder in Recorder::all(4) {
        let scene = Scene::new(BEGINS + 13 * 60, |second| {
            let fails = second >= BEGINS + 420;
            served(1, "pay", "pay-69896f56cb-xxxxb", fails)
                .map(|record| if fails { bug(record) } else { record })
                .collect()
        });
        let result = scene.with_cluster(recorder, &cluster).detect();
        let mut causes: Vec<&str> = result.incidents.iter().map(|incident| &*incident.finding).collect();
        causes.sort_unstable();
        let want = ["crash_loop:shop/cart", "disk:node-1", "failure:pay", "host_cpu:node-1"];
        assert!(
            causes.len() == 4 && causes.iter().zip(want).all(|(cause, want)| cause.starts_with(want)),
            "{causes:?}"
        );
    }
}

#[test]
fn a_full_disk_is_the_cause_of_the_errors_that_a_service_on_its_host_logs_about_it() {
    let cluster = shop(|cluster, _| cluster.node("node-2").disk = 0.995);
    for recorder in Recorder::all(5) {
        let scene = Scene::new(BEGINS + 10 * 60, |second| {
            let (severity, text) =
                if second < BEGINS + 400 { (9, "saved") } else { (17, "write failed: No space left on device") };
            vec![with_resource("k8s.pod.name", "db-0", line("db", 1, severity, text))]
        });
        let want = ["node-2: disk /data 99% full", "db: new error: write failed: No space left on device"];
        assert_eq!(scene.with_cluster(recorder, &cluster).headlines(), [want]);
    }
}

#[test]
fn a_lasting_warning_does_not_take_in_a_later_error() {
    let cluster = shop(|cluster, _| {
        cluster.node("node-1").disk = 0.915;
        cluster.pod("cart").is_ready = false;
    });
    let scene = Scene::new(BEGINS + 13 * 60, |second| {
        let (severity, text) =
            if second < BEGINS + 600 { (9, "saved") } else { (17, "I/O error on POST: bad signature") };
        vec![with_resource("k8s.pod.name", "cart-69896f56cb-xxxxb", line("cart", 1, severity, text))]
    });
    let incidents = scene.with_cluster(Recorder::all(6)[0], &cluster).headlines();
    assert_eq!(Vec::from_iter(incidents.iter().map(Vec::len)), [1, 1, 1], "{incidents:?}");
}

#[test]
fn the_warnings_among_the_events_of_a_rollout_are_no_findings() {
    let scene = Scene::new(ENDS, |second| {
        let event =
            with_resource("k8s.object.kind", "Pod", line("cart", 1, 13, "Readiness probe failed: connection refused"));
        [line("cart", 1, 9, "saved")].into_iter().chain((second >= BEGINS).then_some(event)).collect()
    });
    scene.check_calm();
}

mod suite_properties {
    use super::*;

    const CART_POD: &str = "cart-69896f56cb-xxxxb";

    /// Watches these minutes after [`BEGINS`], twice a minute. Returns each opening and closing with its minute, its suspect, and
    /// the kinds of its findings.
    fn watch(scene: &Scene, minutes: i64) -> Vec<(i64, String)> {
        let mut watcher = Watcher::default();
        let mut tracked: Vec<TrackedIncident> = Vec::new();
        let mut events = Vec::new();
        for second in (BEGINS..BEGINS + minutes * 60).step_by(30) {
            let result = scene.detect_at(second, &tracked, Some(Watch { is_live: true }));
            let next = watcher.advance(&tracked, &result, scene.time(second));
            for incident in &next {
                if tracked.iter().any(|known| known.id == incident.id && known.closed == incident.closed) {
                    continue;
                }
                let kinds = incident.findings.iter().filter_map(Finding::fault).map(|fault| fault.kind.name());
                let verb = if incident.closed.is_some() { "closes" } else { "opens" };
                let text = format!("{verb} {}: {}", incident.service, kinds.collect::<Vec<_>>().join(" "));
                events.push(((second - BEGINS) / 60, text));
            }
            tracked = next.iter().map(|incident| TrackedIncident::decode(&incident.encode()).unwrap()).collect();
            assert_eq!(tracked, next);
        }
        events
    }

    /// Each wanted event has the minutes in which it may happen, and the start of its text.
    #[track_caller]
    fn check_events(events: &[(i64, String)], want: &[(std::ops::RangeInclusive<i64>, &str)], recorder: Recorder) {
        let fits =
            events.iter().zip(want).all(|(event, want)| want.0.contains(&event.0) && event.1.starts_with(want.1));
        assert!(fits && events.len() == want.len(), "{events:#?} with {recorder:?}");
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_kill_at_the_memory_limit_is_the_cause_of_its_services_failures_and_keeps_their_incident_open() {
        // The service has another name than its workload, and its requests fail only for the first minutes.
        let requests =
            |second: i64| served(1, "cart-api", CART_POD, (BEGINS..BEGINS + 150).contains(&second)).collect();
        let cluster = shop(|cluster, second| match second {
            ..720 => {
                let is_ready = second < 150;
                let waiting = if is_ready { "" } else { "CrashLoopBackOff" };
                let restarts = (second / 60 + 1).min(3);
                *cluster.pod("cart") =
                    Pod { restarts, ended: "OOMKilled", is_ready, waiting, ..cluster.pod("cart").clone() };
            }
            _ => *cluster.pod("cart") = Pod::replica("cart", OLD, 5, "node-1"),
        });
        for recorder in Recorder::all(1) {
            let scene =
                Scene::new(BEGINS + 20 * 60, |second| if second % 3 == 0 { requests(second) } else { Vec::new() });
            let scene = scene.with_cluster(recorder, &cluster);
            let want = [(0..=2, "opens cart-api"), (14..=16, "closes cart-api: out_of_memory")];
            check_events(&watch(&scene, 19), &want, recorder);
            let result = scene.detect_at(BEGINS + 200, &[], None);
            scene.check_numbers(&result);
            let headlines: Vec<String> = result.findings(&result.incidents[0]).iter().map(Finding::headline).collect();
            let cause = format!("cart-api: out of memory: app in {CART_POD} restarted 3 times");
            assert!(
                headlines.len() == 2 && headlines[0] == cause && headlines[1].contains("errors in GET /"),
                "{headlines:?}"
            );
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_lost_node_is_one_incident_with_its_workloads_and_its_targets_and_needs_no_spans() {
        let is_lost = |second: i64| (0..540).contains(&second);
        // Kubernetes notices the loss after 45 seconds.
        let cluster = shop(|cluster, second| cluster.node("node-3").is_ready = !is_lost(second) || second < 45);
        for recorder in Recorder::all(2) {
            let mut scene = Scene::new(BEGINS + 16 * 60, |_| Vec::new()).with_cluster(recorder, &cluster);
            for (job, port) in [("node-exporter", 9100), ("kubelet", 10250)] {
                for node in ["node-2", "node-3"] {
                    let instance = format!("{}:{port}", address(node));
                    let labels = [("job", job), ("node", node), ("instance", &instance)];
                    scene = scene
                        .with_series("up", &labels, |second| f64::from(node == "node-2" || !is_lost(second - BEGINS)));
                }
            }
            check_events(
                &watch(&scene, 15),
                &[(1..=2, "opens "), (11..=13, "closes node-3: node_not_ready")],
                recorder,
            );
            let result = scene.detect_at(BEGINS + 480, &[], None);
            let [incident] = &result.incidents[..] else { panic!("{:#?}", result.incidents) };
            assert_eq!(incident.title, "node-3: node not ready, with 2 pods on it");
            assert_eq!(incident.affects[..2], ["pay".into(), "search".into()]);
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn an_incident_that_outlasts_its_lost_node_names_what_is_still_wrong() {
        let cluster = shop(|cluster, second| cluster.node("node-3").is_ready = !(45..300).contains(&second));
        let labels = [("job", "node-exporter"), ("node", "node-3"), ("instance", "10.0.0.3:9100")];
        let scene = Scene::new(BEGINS + 11 * 60, |_| Vec::new()).with_cluster(Recorder::all(7)[0], &cluster);
        let scene = scene.with_series("up", &labels, |second| f64::from(second < BEGINS));
        let mut watcher = Watcher::default();
        let mut tracked: Vec<TrackedIncident> = Vec::new();
        let mut headlines = Vec::new();
        for second in (BEGINS + 180..BEGINS + 600).step_by(30) {
            let result = scene.detect_at(second, &tracked, Some(Watch { is_live: true }));
            tracked = watcher.advance(&tracked, &result, scene.time(second));
            headlines.extend(tracked.iter().filter_map(TrackedIncident::leading_finding).map(Finding::headline));
        }
        headlines.dedup();
        let want = ["node-3: node not ready, with 2 pods on it", "node-exporter: 10.0.0.3:9100 cannot be scraped"];
        assert_eq!(headlines, want);
    }

    #[test]
    #[ignore = "suite properties"]
    fn the_targets_of_a_drained_node_are_not_missed_when_it_is_shut_down() {
        let cluster = shop(|cluster, second| {
            for pod in cluster.pods.iter_mut().filter(|pod| pod.node == "node-3" && pod.owner != "agent") {
                *pod = Pod::new("ReplicaSet", &pod.owner, "mvd24", "node-2");
            }
            cluster.node("node-3").is_ready = second < 225;
        });
        for recorder in Recorder::all(3) {
            let labels = [("job", "kubelet"), ("node", "node-3"), ("instance", "10.0.0.3:10250")];
            let scene = Scene::new(BEGINS + 11 * 60, |_| Vec::new()).with_cluster(recorder, &cluster);
            let scene = scene.with_series("up", &labels, |second| f64::from(second < BEGINS + 180));
            check_events(&watch(&scene, 10), &[], recorder);
        }
    }
}
