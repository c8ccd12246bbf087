//! Hundreds of faults at once: each opens its incident, and those that are open already take no room from a new one.

use super::scene::*;
use super::*;
use crate::sources::Watch;
use std::collections::BTreeSet;

/// Looks twice from this second on, as the watcher of a collector does, and returns the suspects of the open incidents.
fn watch(scene: &Scene, second: i64, tracked: &mut Vec<TrackedIncident>) -> BTreeSet<String> {
    watch_with_limit(scene, second, usize::MAX, tracked)
}

fn watch_with_limit(scene: &Scene, second: i64, limit: usize, tracked: &mut Vec<TrackedIncident>) -> BTreeSet<String> {
    let mut watcher = Watcher::default();
    for second in [second, second + 15] {
        let result = scene.detect_up_to(limit, second, tracked, Some(Watch { is_live: true }));
        *tracked = watcher.advance(tracked, &result, scene.time(second));
    }
    let open = tracked.iter().filter(|incident| incident.closed.is_none());
    open.map(|incident| incident.service.to_string()).collect()
}

/// Services with a request every ten seconds, which `alter` changes from minute 10 on; those of `late` from minute 13 on.
fn fleet(count: u16, alter: impl Fn(u16, Record) -> Option<Record>) -> Scene {
    Scene::new(16 * 60, |second| {
        let mut all: Vec<Record> = in_trace(2, [request("calm", "GET /", 5)]).collect();
        for number in (0..=count).filter(|number| (second + i64::from(*number)) % 10 == 0) {
            let (name, begins) = if number == count { ("late".to_owned(), 13) } else { (format!("api-{number}"), 10) };
            let mut id = [3; 16];
            id[..2].copy_from_slice(&number.to_be_bytes());
            let span_id = model::SpanId::new((u64::from(number) + 1).to_le_bytes());
            let record = Record { trace_id: model::TraceId::new(id), span_id, ..request(&name, "GET /", 20) };
            all.extend(if second < begins * 60 { Some(record) } else { alter(number, record) });
        }
        all
    })
}

/// Each service of a [`fleet`] opens an incident, and so does the late one.
#[track_caller]
fn check_fleet(count: u16, alter: impl Fn(u16, Record) -> Option<Record>) {
    let scene = fleet(count, alter);
    let mut tracked = Vec::new();
    assert_eq!(watch(&scene, 12 * 60 + 30, &mut tracked).len(), usize::from(count));
    let open = watch(&scene, 15 * 60 + 30, &mut tracked);
    assert_eq!((open.len(), open.contains("late")), (usize::from(count) + 1, true));
}

/// StatefulSets in `dev` that restart every minute from minute 10 on, and `payment` in `production` from minute 35 on.
fn crash_loops(count: usize) -> Scene {
    let mut scene = Scene::new(45 * 60, |_| Vec::new());
    let in_dev = (0..count).map(|number| ("dev", format!("app{number}"), 10));
    for (namespace, name, begins) in in_dev.chain([("production", "payment".to_owned(), 35)]) {
        let pod = format!("{name}-0");
        let of_set = [("namespace", namespace), ("statefulset", &name)];
        let of_container = [("namespace", namespace), ("pod", &pod), ("container", "app")];
        scene = scene.with_series("kube_statefulset_replicas", &of_set, |_| 1.0).with_series(
            "kube_pod_container_status_restarts_total",
            &of_container,
            |second| (second / 60 - begins).max(0) as f64,
        );
    }
    scene
}

#[test]
fn crash_loops_in_dev_do_not_hide_one_in_production() {
    let scene = crash_loops(300);
    let mut tracked = Vec::new();
    assert_eq!(watch(&scene, 30 * 60, &mut tracked).len(), 300);
    let open = watch(&scene, 42 * 60, &mut tracked);
    assert_eq!((open.len(), open.contains("payment")), (301, true));
    let shown = scene.detect();
    assert_eq!((&*shown.incidents[0].service, shown.incidents.len(), shown.has_more), ("payment", 10, true));
}

#[test]
fn a_reduced_check_examines_new_faults_before_tracked_ones() {
    let scene = fleet(30, |_, record| Some(failed(record)));
    let mut tracked = Vec::new();
    assert_eq!(watch(&scene, 12 * 60 + 30, &mut tracked).len(), 30);
    let open = watch_with_limit(&scene, 15 * 60 + 30, 5, &mut tracked);
    assert_eq!((open.len(), open.contains("late")), (31, true));
}

#[test]
fn every_service_that_refuses_its_requests_opens_an_incident() {
    check_fleet(20, |_, record| Some(with(record, "http.response.status_code", "403")));
}

#[test]
fn every_scrape_target_that_is_down_opens_an_incident() {
    let mut scene = Scene::new(ENDS, |_| Vec::new());
    for number in 0..120 {
        let labels = [("job", &*format!("job-{number}")), ("instance", &format!("host-{number}:80"))];
        scene = scene.with_series("up", &labels, |second| if second < BEGINS { 1.0 } else { 0.0 });
    }
    assert_eq!(watch(&scene, ENDS - 15, &mut Vec::new()).len(), 120);
}

#[test]
fn the_incident_that_has_closed_last_is_not_forgotten_before_its_end_is_sent() {
    let scene = crash_loops(0);
    let mut tracked = Vec::new();
    watch(&scene, 42 * 60, &mut tracked);
    let mut older = tracked[0].clone();
    older.dismiss(scene.time(43 * 60));
    tracked[0].dismiss(scene.time(44 * 60));
    tracked.extend((0..2_000).map(|number| TrackedIncident { id: number.to_string(), ..older.clone() }));
    let next = Watcher::default().advance(&tracked, &FindingsResult::default(), scene.time(44 * 60));
    assert!(next.contains(&tracked[0]));
}

#[test]
fn a_result_says_when_its_metrics_did_not_fit_the_memory() {
    let scene = crash_loops(300);
    let metrics = scene.metrics.snapshot(TENANT);
    let sources = FindingsSources { metrics: Some(&metrics), ..FindingsSources::new(&scene.logs, &scene.spans) };
    assert!(!findings(sources, &last_hour(), &unlimited_guard()).unwrap().lacks_metrics);
    let result = findings(sources, &last_hour(), &build_guard(1_000_000_000, 200_000)).unwrap();
    assert!(result.lacks_metrics && result.incidents.is_empty(), "{result:#?}");
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn each_of_500_failing_services_opens_an_incident_with_its_own_exception() {
        let scene = fleet(500, |number, record| Some(with(failed(record), "error.type", &format!("Error{number}"))));
        let mut tracked = Vec::new();
        assert_eq!(watch(&scene, 12 * 60 + 30, &mut tracked).len(), 500);
        let open = watch(&scene, 15 * 60 + 30, &mut tracked);
        assert_eq!((open.len(), open.contains("late")), (501, true));
        for incident in &tracked {
            let headline = incident.findings[0].headline();
            assert!(headline.contains("Error"), "{headline}");
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn every_service_that_logs_a_new_error_opens_an_incident() {
        let error = |record: Record| {
            let body = Value::Str("the disk is full".into());
            Record { span: None, severity: Severity(17), body, ..record }
        };
        let scene = fleet(400, |_, record| Some(error(record)));
        let mut tracked = Vec::new();
        watch(&scene, 12 * 60 + 30, &mut tracked);
        let findings = tracked.iter().flat_map(|incident| &incident.findings);
        let logging = findings.filter(|finding| finding.fault().is_none()).map(Finding::service);
        assert_eq!(BTreeSet::from_iter(logging).len(), 400);
    }
}
