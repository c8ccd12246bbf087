//! One service in several environments.

use super::scene::*;
use super::*;
use crate::sources::Watch;
use basics::Timestamp;
use insights::{Environments, ServicesRequest, operations, service_graph, services};
use model::{ENVIRONMENT_KEYS, Environment, Filter, Present, Signal, TimeRange};
use record_store::{PartSettings, Snapshot};
use testkit::faulty_disk::FaultyDisk;

fn in_environment(environment: &str, record: Record) -> Record {
    if environment.is_empty() { record } else { with_resource(ENVIRONMENT_KEYS[0], environment, record) }
}

fn named(name: &str) -> Environment {
    Environment(name.into())
}

/// A request a second in production and in staging, where all fail from [`BEGINS`] until `recovers`.
fn fleet(production: &'static str, seconds: i64, recovers: i64) -> Scene {
    Scene::new(seconds, |second| {
        let staging = failed_if((BEGINS..recovers).contains(&second), request("api", "GET /", 9));
        in_trace(2, [in_environment("staging", staging)])
            .chain([in_environment(production, request("api", "GET /", 9))])
            .collect()
    })
}

#[test]
fn a_fault_in_staging_is_a_finding_of_staging_alone() {
    for (production, name) in [("production", "production"), ("", Environment::NONE)] {
        let mut scene = fleet(production, ENDS, ENDS);
        scene.check("api: 100% errors in GET /");
        assert_eq!(scene.detect().incidents[0].environment, Some(named("staging")));
        let known = Environments::new([&scene.logs, &scene.spans], TimeRange::ALL, &unlimited_guard());
        assert_eq!((known.primary(), known.are_mixed()), (Some(&named(name)), true));
        scene.spans = scene.spans.in_environment(Some(&named(name)));
        scene.check_calm();
    }
}

#[test]
fn an_incident_in_staging_opens_stays_out_of_production_and_closes() {
    let mut scene = fleet("production", ENDS + 300, ENDS);
    let watch = Some(Watch { is_live: true });
    let mut watcher = Watcher::default();
    let mut tracked = Vec::new();
    let mut check = |second: i64| {
        tracked = watcher.advance(&tracked, &scene.detect_at(second, &tracked, watch), scene.time(second));
        tracked.clone()
    };
    let open = [BEGINS + 30, BEGINS + 45, ENDS].map(&mut check)[2].clone();
    assert_eq!((open.len(), open[0].closed, open[0].findings.len()), (1, None, 1));
    assert_eq!(TrackedIncident::decode(&open[0].encode()).unwrap().environment, Some(named("staging")));
    let closed = check(ENDS + 200);
    assert!(closed.len() == 1 && closed[0].id == open[0].id && closed[0].closed.is_some(), "{closed:#?}");
    scene.check_numbers(&scene.detect_at(ENDS, &open, None));
    scene.spans = scene.spans.in_environment(Some(&named("production")));
    assert_eq!(scene.detect_at(ENDS, &open, None).incidents, []);
}

#[test]
fn a_service_that_begins_to_state_its_environment_has_not_stopped() {
    for name in ["prod", "staging"] {
        Scene::new(ENDS, |second| {
            vec![in_environment(if second < BEGINS { "" } else { name }, request("api", "GET /", 9))]
        })
        .check_calm();
    }
}

#[test]
fn a_service_without_an_environment_is_missed_although_it_runs_in_staging() {
    let scene = Scene::new(ENDS, |second| {
        let requests = (second < BEGINS).then(|| request("api", "GET /", 9));
        in_trace(2, [in_environment("staging", request("api", "GET /", 9))])
            .chain(in_trace(3, [request("web", "GET /", 9)]))
            .chain(requests)
            .collect()
    });
    assert!(scene.detect().faults.iter().any(|fault| fault.kind == FaultKind::Silence), "{:#?}", scene.detect());
}

#[test]
fn a_service_whose_logs_or_spans_lack_the_environment_is_one_deployment() {
    for (of_spans, of_logs) in [("qa", ""), ("", "qa")] {
        let scene = Scene::new(60, |_| {
            vec![
                in_environment(of_spans, request("api", "GET /", 9)),
                in_environment(of_logs, line("api", 1, 9, "served")),
            ]
        });
        let known = Environments::new([&scene.logs, &scene.spans], TimeRange::ALL, &unlimited_guard());
        assert_eq!((known.are_mixed(), known.for_service("api").count()), (false, 1));
    }
}

#[test]
fn a_silence_closes_when_its_service_comes_back_in_production() {
    let scene = Scene::new(ENDS + 300, |second| {
        let requests = (!(BEGINS..ENDS).contains(&second))
            .then(|| in_environment(if second < ENDS { "" } else { "prod" }, request("api", "GET /", 9)));
        let web = |trace, name| in_trace(trace, [in_environment(name, request("web", "GET /", 9))]);
        web(2, "prod").chain(web(3, "staging")).chain(web(4, "")).chain(requests).collect()
    });
    let mut watcher = Watcher::default();
    let mut tracked = Vec::new();
    for second in [ENDS - 60, ENDS - 30, ENDS + 120] {
        let seen = scene.detect_at(second, &tracked, Some(Watch { is_live: true }));
        tracked = watcher.advance(&tracked, &seen, scene.time(second));
    }
    assert!(matches!(&tracked[..], [one] if one.closed.is_some()), "{tracked:#?}");
}

#[test]
fn an_incident_opens_although_another_environment_is_cut_short() {
    let scene = fleet("production", ENDS, ENDS);
    let watch = Some(Watch { is_live: true });
    for (finished, opened) in [("staging", 1), ("production", 0)] {
        let mut watcher = Watcher::default();
        let mut tracked = Vec::new();
        for second in [BEGINS + 30, BEGINS + 45] {
            let mut seen = scene.detect_at(second, &tracked, watch);
            assert_eq!(seen.finished, ["production", "staging"].map(named));
            seen.cut_short = Some(executor::CutShort::Deadline);
            seen.finished = vec![named(finished)];
            tracked = watcher.advance(&tracked, &seen, scene.time(second));
        }
        assert_eq!(tracked.len(), opened);
    }
}

#[test]
fn rates_count_only_the_time_in_which_their_environment_has_data() {
    let scene = Scene::new(ENDS, |second| {
        let young = (second >= BEGINS).then(|| in_environment("prod", request("api", "GET /", 9)));
        in_trace(2, [in_environment("staging", request("api", "GET /", 9))]).chain(young).collect()
    });
    let range = TimeRange { start: scene.time(60), end: scene.time(ENDS) };
    let start = |name| {
        insights::time_with_data(&scene.spans.in_environment(Some(&named(name))), range, &unlimited_guard()).start
    };
    assert_eq!(start("staging"), range.start);
    assert!((scene.time(BEGINS - 10)..=scene.time(BEGINS)).contains(&start("prod")));
}

/// The figures that pages show about some snapshots.
fn stats(logs: &Snapshot, spans: &Snapshot) -> String {
    let guard = unlimited_guard();
    let range = TimeRange { start: Timestamp(NOW.0 - 3_600 * SECOND), end: NOW };
    let request = ServicesRequest { filter: Filter::All, range };
    let groups = [services(spans, &request, &guard), operations(spans, "api", &request, &guard)]
        .map(|result| result.unwrap().groups);
    let counts = ["* | stats count() by level", "* | stats count() by route", "* | patterns"].map(|query| {
        let (filter, pipes) = search_lang::parse_pipeline(query, Present::from(NOW)).unwrap();
        format!(
            "{:?}",
            executor::pipeline(
                logs,
                &executor::PipelineRequest { filter, pipes, range, rows_max: 10, now: NOW },
                &guard
            )
            .unwrap()
            .rows
        )
    });
    format!("{groups:?} {:?} {counts:?}", service_graph(spans, &request, &guard).unwrap().edges)
}

fn sealed(records: &[Record]) -> [Snapshot; 2] {
    let (spans, lines): (Vec<Record>, Vec<Record>) = records.iter().cloned().partition(|record| record.span.is_some());
    let settings = PartSettings { group_records: 64, ..PartSettings::SEALED };
    [
        (Signal::Logs, new_logs(1, &lines, None)),
        (Signal::Spans, NewRecords { batch: to_span_batch(&spans), ..new_logs(1, &[], None) }),
    ]
    .map(|(signal, records)| {
        let store = RecordStore::open_with(signal, Arc::new(FaultyDisk::new(1)), "/data".as_ref(), settings).unwrap();
        store.append(vec![records]);
        store.seal_all().unwrap();
        store.snapshot(TENANT)
    })
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn summaries_give_each_environment_the_figures_of_its_own_records() {
        let of_number = |number: i64| {
            let records = [
                request("api", "GET /", 9 + number % 3),
                query("api", 4, (1, 2)),
                with(line("api", 1, 9, "served"), "route", "/"),
            ];
            records.into_iter().chain(exchange("api", "pay", 2, 4, (3, 2))).map(move |mut record| {
                record.position.time.0 += NOW.0 - (1 + number) * SECOND;
                record.trace_id = model::TraceId::new(u128::from(1 + number.unsigned_abs()).to_be_bytes());
                match number % 3 {
                    0 => in_environment("prod", record),
                    1 => with_resource(ENVIRONMENT_KEYS[1], "staging", failed_if(record.span.is_some(), record)),
                    _ => record,
                }
            })
        };
        let all: Vec<Record> = (0..3_000).flat_map(of_number).collect();
        let mixed = sealed(&all);
        for environment in ["prod", "staging", Environment::NONE].map(named) {
            let alone =
                sealed(&all.iter().filter(|record| environment.has(&record.stream)).cloned().collect::<Vec<_>>());
            let want = stats(&alone[0], &alone[1]);
            for [logs, spans] in
                [&mixed, &alone].map(|of| of.each_ref().map(|snapshot| snapshot.in_environment(Some(&environment))))
            {
                assert_eq!(stats(&logs, &spans), want, "{environment:?}");
            }
        }
    }
}
