//! Incidents from their opening to their closing, as a watcher sees them.

use super::scene::*;
use super::*;
use crate::sources::Watch;

/// What a look has changed: the minute, and whether an incident opened or closed.
type Event = (i64, &'static str);

/// A request every three seconds, or none where `fails` says nothing. Another service is always heard.
fn api(minutes: i64, fails: impl Fn(i64) -> Option<bool>) -> Scene {
    Scene::new(minutes * 60, |second| {
        let api = fails(second).map(|fails| failed_if(fails, request("api", "GET /", 20)));
        if second % 3 != 0 {
            return Vec::new();
        }
        in_trace(2, [request("other", "GET /", 5)]).chain(api).collect()
    })
}

/// Looks at each of these seconds. Only the stored form of incidents lasts from one look to the next.
fn watch(scene: &Scene, seconds: impl Iterator<Item = i64>, tracked: &mut Vec<TrackedIncident>) -> Vec<Event> {
    let mut watcher = Watcher::default();
    let mut events = Vec::new();
    let open = |all: &[TrackedIncident]| all.iter().filter(|incident| incident.closed.is_none()).count();
    for second in seconds {
        let result = scene.detect_at(second, tracked, Some(Watch { is_live: true }));
        let next = watcher.advance(tracked, &result, scene.time(second));
        events.extend(
            (open(&next) != open(tracked))
                .then_some((second / 60, if open(&next) > open(tracked) { "opens" } else { "closes" })),
        );
        *tracked = next.iter().map(|incident| TrackedIncident::decode(&incident.encode()).unwrap()).collect();
    }
    events
}

#[test]
fn an_incident_opens_stays_open_for_hours_and_closes_after_its_recovery() {
    let scene = api(400, |second| Some((60 * 60..390 * 60).contains(&second) && second % 2 == 0));
    let mut tracked = Vec::new();
    assert_eq!(watch(&scene, (58 * 60..63 * 60).step_by(30), &mut tracked), [(61, "opens")]);
    let opened = tracked[0].clone();
    assert_eq!(watch(&scene, (70 * 60..390 * 60).step_by(20 * 60), &mut tracked), []);
    let result = scene.detect_at(389 * 60, &tracked, None);
    scene.check_numbers(&result);
    let [incident] = &result.incidents[..] else { panic!("{result:#?}") };
    assert_eq!((&incident.id, incident.since, incident.until), (&opened.id, scene.time(60 * 60), None));
    assert_eq!(incident.title, "api: 50% errors in GET /");
    assert_eq!(watch(&scene, (390 * 60..400 * 60).step_by(60), &mut tracked), [(392, "closes")]);
}

#[test]
fn an_outage_of_130_minutes_is_found_without_a_watcher() {
    let result = api(370, |second| Some(second >= 240 * 60 && second % 2 == 0)).detect();
    let titles: Vec<_> = result.incidents.iter().map(|incident| (&*incident.title, incident.until)).collect();
    assert_eq!(titles, [("api: 50% errors in GET /", None)]);
}

#[test]
fn missing_data_is_not_recovery() {
    let scene = api(120, |second| (second < 35 * 60).then_some(second >= BEGINS));
    let mut tracked = Vec::new();
    assert_eq!(watch(&scene, (30 * 60..33 * 60).step_by(30), &mut tracked), [(31, "opens")]);
    let id = tracked[0].id.clone();
    watch(&scene, (35 * 60..120 * 60).step_by(10 * 60), &mut tracked);
    assert!(tracked.iter().all(|incident| incident.closed.is_none()) && tracked[0].id == id, "{tracked:#?}");
}

#[test]
fn requests_that_fail_early_are_no_recovery_from_a_delay() {
    let scene = Scene::new(45 * 60, |second| {
        let took = if (BEGINS..ENDS).contains(&second) { 900 } else { 20 };
        (second % 2 == 0).then(|| failed_if(second >= ENDS, request("api", "GET /", took))).into_iter().collect()
    });
    let is_slow = |fault: &Fault| fault.kind == FaultKind::Delay && fault.until.is_none();
    assert!(scene.detect().faults.iter().any(is_slow));
    let mut tracked = Vec::new();
    watch(&scene, (31 * 60..45 * 60).step_by(60), &mut tracked);
    assert!(
        tracked.iter().flat_map(|incident| &incident.findings).filter_map(Finding::fault).any(is_slow),
        "{tracked:#?}"
    );
}

#[test]
fn an_error_that_stops_because_its_service_is_gone_has_not_recovered() {
    let scene = Scene::new(60 * 60, |second| {
        let (severity, text) = if second < BEGINS { (9, "saved") } else { (17, "disk full") };
        if second % 3 == 0 && second < 40 * 60 { vec![line("store", 1, severity, text)] } else { Vec::new() }
    });
    let events = watch(&scene, (30 * 60..60 * 60).step_by(30), &mut Vec::new());
    assert!(matches!(events[..], [(_, "opens")]), "{events:?}");
}

#[test]
fn trouble_that_comes_back_while_its_end_is_still_in_the_range_is_open_again() {
    let scene = api(48, |second| Some((30..35).contains(&(second / 60)) || second >= 41 * 60));
    let events = watch(&scene, (30 * 60..48 * 60).step_by(30), &mut Vec::new());
    assert!(matches!(events[..], [(31, "opens"), (_, "closes"), (41..=42, "opens")]), "{events:?}");
}

#[test]
fn an_incident_that_a_person_has_closed_opens_again_after_a_pause() {
    let scene = api(45, |second| Some(second >= BEGINS && !(36 * 60..36 * 60 + 145).contains(&second)));
    let mut tracked = Vec::new();
    watch(&scene, (30 * 60..33 * 60).step_by(30), &mut tracked);
    tracked[0].dismiss(scene.time(33 * 60));
    let events = watch(&scene, (34 * 60..45 * 60).step_by(30), &mut tracked);
    assert!(matches!(events[..], [(39..=40, "opens")]), "{events:?}");
}

#[test]
fn a_reopened_incident_keeps_its_start_and_closes_after_its_recovery() {
    let scene = api(50, |second| Some((BEGINS..42 * 60).contains(&second)));
    let mut dismissed = Vec::new();
    watch(&scene, (30 * 60..33 * 60).step_by(30), &mut dismissed);
    dismissed[0].dismiss(scene.time(33 * 60));
    // The second one is reopened when the fault is already over.
    for (minute, closes) in [(36, 44), (47, 47)] {
        let mut tracked = dismissed.clone();
        tracked[0].reopen(scene.time(minute * 60));
        assert_eq!(watch(&scene, (minute * 60..50 * 60).step_by(90), &mut tracked).len(), 1);
        let [incident] = &tracked[..] else { panic!("{tracked:#?}") };
        assert_eq!((incident.since(), incident.is_dismissed), (dismissed[0].since(), false));
        assert!(incident.closed >= Some(scene.time(closes * 60)), "{incident:#?}");
    }
}

#[test]
fn a_warning_becomes_critical_when_its_service_fails() {
    let scene =
        api(45, |second| Some(second >= 42 * 60))
            .with_series("process_resident_memory_bytes", &[("job", "api")], |second| {
                if second < BEGINS { 300.0 } else { 930.0 }
            })
            .with_series("container_memory_usage_limit_bytes", &[("job", "api")], |_| 1_000.0);
    let mut tracked = Vec::new();
    for (minutes, severity) in [(31..34, "warning"), (43..45, "critical")] {
        watch(&scene, minutes.map(|minute| minute * 60), &mut tracked);
        assert_eq!(tracked.iter().map(|incident| incident.severity.name()).collect::<Vec<_>>(), [severity]);
    }
}

#[test]
fn a_sender_that_delivers_in_batches_is_taken_for_silent_only_once() {
    let mut watcher = Watcher::default();
    let mut tracked = Vec::<TrackedIncident>::new();
    let mut opened = 0;
    for now in (600..1_200).step_by(20) {
        let scene = api(20, |second| (second < now / 120 * 120).then_some(false));
        let result = scene.detect_at(now, &tracked, Some(Watch { is_live: true }));
        tracked = watcher.advance(&tracked, &result, scene.time(now));
        opened += tracked.iter().filter(|incident| incident.opened == scene.time(now)).count();
    }
    assert_eq!(opened, 1);
}

#[test]
fn an_incident_that_a_person_has_closed_stays_closed() {
    let scene = api(60, |second| Some(second >= BEGINS));
    let mut tracked = Vec::new();
    watch(&scene, (30 * 60..33 * 60).step_by(30), &mut tracked);
    tracked[0].dismiss(scene.time(33 * 60));
    assert_eq!(watch(&scene, (34 * 60..60 * 60).step_by(120), &mut tracked), []);
}

/// Opens the incident of a scene, closes it by hand in minute 36, and returns what happens in these minutes.
fn after_dismissal(scene: &Scene, minutes: std::ops::Range<i64>) -> (Vec<Event>, TrackedIncident) {
    let mut tracked = Vec::new();
    watch(scene, (33 * 60..36 * 60).step_by(60), &mut tracked);
    assert_eq!(tracked.len(), 1);
    tracked[0].dismiss(scene.time(36 * 60));
    let events = watch(scene, minutes.map(|minute| minute * 60), &mut tracked);
    tracked.retain(|incident| incident.closed.is_none());
    assert_eq!(tracked.len(), 1, "{events:?}");
    (events, tracked.remove(0))
}

/// One request in `before` fails when the incident is closed by hand, and one in `after` from a later minute on.
#[track_caller]
fn check_worsening(before: i64, after: i64, minute: i64) {
    let scene = Scene::new((minute + 6) * 60, |second| {
        let interval = if second < minute * 60 { before } else { after };
        let fails = |offset: i64| second >= BEGINS && (second + offset) % interval == 0;
        let other = in_trace(2, [failed_if(fails(1), request("api", "GET /", 20))]);
        other.chain([failed_if(fails(0), request("api", "GET /", 20))]).collect()
    });
    let (events, incident) = after_dismissal(&scene, minute - 2..minute + 6);
    assert!(matches!(events[..], [(at, "opens")] if at > minute), "{events:?}");
    let headline = format!("api: {}% errors in GET /", 100 / after);
    assert_eq!((incident.findings[0].headline(), incident.severity.name()), (headline, "critical"));
}

#[test]
fn an_incident_that_a_person_has_closed_opens_again_when_it_gets_clearly_worse() {
    check_worsening(5, 1, 40);
}

#[test]
fn an_error_that_a_person_has_accepted_opens_an_incident_when_it_multiplies() {
    let scene = Scene::new(50 * 60, |second| {
        let is_logged = second >= BEGINS && (second % 10 == 0 || second >= 42 * 60);
        [line("store", 1, 9, "saved")].into_iter().chain(is_logged.then(|| line("store", 1, 17, "disk full"))).collect()
    });
    let (events, _) = after_dismissal(&scene, 38..50);
    assert!(matches!(events[..], [(43..=45, "opens")]), "{events:?}");
}

#[test]
fn an_incident_that_gets_clearly_worse_is_sent_once_more_with_its_present_figures() {
    let scene = Scene::new(900, |second| {
        vec![failed_if(second >= 700 || (second >= 500 && second % 5 == 0), request("api", "GET /", 20))]
    });
    let mut tracked = Vec::new();
    for (seconds, notices, headline) in
        [(500..701, 1, "api: 20% errors in GET /"), (725..900, 2, "api: 100% errors in GET /")]
    {
        watch(&scene, seconds.step_by(25), &mut tracked);
        let [incident] = &tracked[..] else { panic!("{tracked:#?}") };
        let cause = &incident.findings[0];
        assert_eq!(
            (incident.notices().count(), &*cause.headline(), cause.since()),
            (notices, headline, scene.time(500))
        );
    }
    scene.check_numbers(&scene.detect_at(900, &tracked, None));
}

#[test]
fn an_outage_after_a_small_fault_of_one_route_is_a_new_incident() {
    let scene = Scene::new(900, |second| {
        let fails = |route: u8| second >= 800 || (route == 3 && (400..530).contains(&second) && second % 4 == 0);
        (1..=3)
            .flat_map(|route| in_trace(route, [failed_if(fails(route), request("api", &format!("GET /{route}"), 20))]))
            .collect()
    });
    let mut tracked = Vec::new();
    watch(&scene, (420..900).step_by(40), &mut tracked);
    let causes: Vec<_> =
        tracked.iter().map(|incident| (incident.findings[0].headline(), incident.findings[0].since())).collect();
    let expected = [("api: 26% errors in GET /3", 400), ("api: 100% errors in GET /1, GET /2, GET /3", 800)];
    assert_eq!(causes, expected.map(|(headline, second)| (headline.to_owned(), scene.time(second))));
}

#[test]
fn a_peak_within_a_fault_of_hours_is_sent_again_and_its_end_is_no_recovery() {
    let scene = api(160, |second| Some((140..146).contains(&(second / 60)) || (second >= BEGINS && second % 15 == 0)));
    let mut tracked = Vec::new();
    let minutes = [32, 33, 34, 100, 139, 141, 143, 145, 150, 153, 159];
    let events = watch(&scene, minutes.into_iter().map(|minute| minute * 60), &mut tracked);
    assert!(matches!(events[..], [(_, "opens")]), "{events:?}");
    assert_eq!(tracked[0].notices().count(), 2);
}

/// Written by the version in its name, and never changed: it must open in every later one.
#[test]
fn the_sample_of_a_tracked_incident_opens() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/formats/tracked-incidents-1/incident");
    let incident = TrackedIncident::decode(&std::fs::read(path).unwrap()).unwrap();
    let headlines: Vec<String> = incident.findings.iter().map(Finding::headline).collect();
    assert_eq!(headlines, ["shop: 100% errors in calls to mysql", "shop: new error: no database"]);
    assert_eq!((incident.opened, incident.closed, incident.severity.name()), (NOW, None, "critical"));
}

/// Likewise, in the second layout.
#[test]
fn the_sample_of_an_incident_that_was_sent_again_opens() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/formats/tracked-incidents-1/incident-layout-2");
    let incident = TrackedIncident::decode(&std::fs::read(path).unwrap()).unwrap();
    let fault = incident.findings[0].fault().unwrap();
    assert_eq!(fault.headline(), "shop: ConnectException: refused — 100% errors in calls to mysql");
    assert_eq!(
        (wording::Wording::in_english(&fault.remarks()).concat(), fault.worsened),
        ("statement: SELECT 1".to_owned(), Some(NOW))
    );
    assert_eq!(Vec::from_iter(incident.notices().map(|notice| notice.service)).join(" "), "nginx shop");
}

#[test]
fn a_stored_incident_that_is_cut_off_is_refused() {
    let mut tracked = Vec::new();
    watch(&api(33, |second| Some(second >= BEGINS)), (31 * 60..33 * 60).step_by(60), &mut tracked);
    let bytes = tracked[0].encode();
    assert_eq!(TrackedIncident::decode(&bytes).as_ref(), Some(&tracked[0]));
    assert!((0..bytes.len()).all(|length| TrackedIncident::decode(&bytes[..length]).is_none()));
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn a_closed_incident_opens_again_when_it_becomes_critical_or_gets_worse_after_hours() {
        check_worsening(40, 5, 42);
        check_worsening(2, 1, 130);
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_filling_disk_that_a_person_has_accepted_opens_its_incident_again_when_it_is_full() {
        use query_testkit::cluster::{Cluster, Recorder};
        let cluster = |second: i64| {
            let mut cluster = Cluster::shop();
            if second >= 20 * 60 {
                cluster.node("node-2").disk = if second < 42 * 60 { 0.915 } else { 0.995 };
            }
            cluster
        };
        let scene = Scene::new(55 * 60, |_| Vec::new()).with_cluster(Recorder::all(5)[0], &cluster);
        let (events, incident) = after_dismissal(&scene, 38..55);
        assert!(matches!(events[..], [(42.., "opens")]), "{events:?}");
        assert_eq!(incident.severity.name(), "critical");
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_modest_rise_does_not_flap() {
        for seed in 1..=2 {
            let mut chance = testkit::faulty_disk::Chance::new(seed);
            let scene = Scene::new(60 * 60, |second| {
                vec![failed_if(
                    chance.number() % 100 < if second < BEGINS { 8 } else { 22 },
                    request("api", "GET /", 20),
                )]
            });
            let events = watch(&scene, (28 * 60..60 * 60).step_by(50), &mut Vec::new());
            assert!(matches!(events[..], [(30..=40, "opens")]), "{seed}: {events:?}");
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn trouble_that_comes_back_is_the_same_incident_and_then_needs_a_longer_calm() {
        let scene = api(70, |second| Some([30..33, 45..48].iter().any(|minutes| minutes.contains(&(second / 60)))));
        let mut tracked = Vec::new();
        let events = watch(&scene, (29 * 60..44 * 60).step_by(30), &mut tracked);
        assert!(matches!(events[..], [(31, "opens"), (35..=37, "closes")]), "{events:?}");
        let id = tracked[0].id.clone();
        let events = watch(&scene, (44 * 60..58 * 60).step_by(30), &mut tracked);
        assert!(matches!(events[..], [(45..=46, "opens"), (52, "closes")]), "{events:?}");
        let cause = &tracked[0].findings[0];
        assert_eq!((cause.since(), &*cause.headline()), (scene.time(45 * 60), "api: 100% errors in GET /"));
        assert_eq!(tracked.iter().map(|incident| (&incident.id, incident.recurrences)).collect::<Vec<_>>(), [(&id, 1)]);
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_fault_that_turns_out_to_be_that_of_one_statement_stays_one_incident() {
        let scene = Scene::new(ENDS, |second| {
            let took = if second >= BEGINS { 300 } else { 3 };
            let by_isbn = with(query("library", 2, (0, took)), "db.statement", "SELECT by isbn");
            let others = (3..8)
                .map(|id| with(query("library", id, (took + i64::from(id) * 3, 3)), "db.statement", "SELECT by id"));
            others.chain([by_isbn, request("library", "GET /", took + 30)]).collect()
        });
        let mut tracked = Vec::new();
        assert_eq!(watch(&scene, (BEGINS + 20..ENDS).step_by(20), &mut tracked), [(30, "opens")]);
        let [finding] = &tracked[0].findings[..] else { panic!("{tracked:#?}") };
        assert!(
            finding.headline().starts_with("library: calls to mysql for db.statement=SELECT by isbn slow"),
            "{finding:#?}"
        );
    }
}
