//! A busy service with tenants and pods, in which single values go wrong, or nothing does.

use super::*;
use basics::Timestamp;
use executor::{SearchRequest, search};
use model::{Present, Signal, TimeRange};
use record_store::Snapshot;
use request::FindingsRequest;
use sources::FindingsSources;
use std::time::Duration;
use testkit::faulty_disk::Chance;

const SECOND: i64 = 1_000 * MILLISECOND;
/// The tenants, each with its share of a hundred requests.
const TENANTS: [(&str, usize); 7] =
    [("acme", 40), ("birch", 25), ("hanul", 16), ("dune", 10), ("ember", 3), ("fjord", 3), ("coral", 3)];

/// A request to `billing`, which a scenario may change.
struct Request {
    /// Since the first data.
    at: i64,
    tenant: &'static str,
    order: i64,
    pod: i64,
    version: &'static str,
    /// How long its query takes.
    took: i64,
    fails: bool,
    /// No instance serves it.
    is_lost: bool,
    /// A random number below 100.
    lot: i64,
}

/// Two requests a second in the last `minutes`. Durations have a long tail, and one request in 500 fails. Only the
/// requests name the tenant, not the query that takes the time.
fn fleet(seed: u64, minutes: i64, scenario: impl Fn(&mut Request)) -> Snapshot {
    let mut chance = Chance::new(seed);
    let mut below = |count: i64| (chance.number() % count.cast_unsigned()).cast_signed();
    let tenants: Vec<&str> = TENANTS.iter().flat_map(|(tenant, share)| vec![*tenant; *share]).collect();
    let mut all = Vec::new();
    for number in 0..minutes * 120 {
        let rarity = below(1_000);
        let tail = [1, 3, 8, 25][[100, 20, 3].partition_point(|per_mille| rarity < *per_mille)];
        let mut request = Request {
            at: number * SECOND / 2 + below(SECOND / 2),
            tenant: tenants[usize::try_from(below(100)).unwrap()],
            order: below(1_000_000),
            pod: below(10),
            version: "1",
            took: (14 + below(12)) * MILLISECOND * tail,
            fails: below(500) == 0,
            is_lost: false,
            lot: below(100),
        };
        scenario(&mut request);
        all.extend(request_spans(&request, NOW.0 - minutes * MINUTE + request.at, number + 1));
    }
    stored(&all)
}

fn request_spans(request: &Request, at: i64, trace: i64) -> Vec<Record> {
    let Request { tenant, took, fails, is_lost, .. } = *request;
    let of_billing = |record: Record| {
        let mut stream = model::Stream::clone(&record.stream);
        stream
            .resource
            .push(("k8s.pod.name".into(), Value::Str(format!("{}-{}", request.version, request.pod).into())));
        with_version(request.version, Record { stream: Arc::new(stream), ..record })
    };
    let root = with(span("gateway", "GET /invoices", (1, 1, 0), at, took + 3 * MILLISECOND), "tenant.id", tenant);
    let call = with_kind(SpanKind::Client, span("gateway", "GET", (1, 2, 1), at + 1, took + 2 * MILLISECOND));
    let result = with_kind(SpanKind::Server, span("billing", "GET /invoices", (1, 3, 2), at + 2, took + MILLISECOND));
    let result = with(with(result, "tenant.id", tenant), "order.id", &request.order.to_string());
    let result = with(result, "http.response.status_code", if fails { "500" } else { "200" });
    let query = with_kind(SpanKind::Client, span("billing", "SELECT", (1, 4, 3), at + 3, took));
    let spans = [root, with(call, "server.address", "billing"), of_billing(result)];
    let spans = spans.map(|record| if fails || is_lost { failed(record) } else { record });
    let spans = spans.into_iter().chain([of_billing(with(query, "db.system.name", "postgresql"))]);
    let trace_id = model::TraceId::new(i128::from(trace).to_be_bytes());
    spans.take(if is_lost { 2 } else { 4 }).map(|record| Record { trace_id, ..record }).collect()
}

fn faults_in(spans: &Snapshot, start: Timestamp, end: Timestamp) -> Vec<Fault> {
    let request = FindingsRequest { range: TimeRange { start, end }, limit: 10 };
    let result = findings(
        FindingsSources::new(&RecordStore::new(Signal::Logs).snapshot(TENANT), spans),
        &request,
        &unlimited_guard(),
    )
    .unwrap();
    assert_eq!(result.cut_short, None);
    result.faults
}

fn find_faults(spans: &Snapshot) -> Vec<Fault> {
    faults_in(spans, last_hour().range.start, NOW)
}

fn ids(faults: &[Fault]) -> Vec<String> {
    faults.iter().map(|fault| fault.id.clone()).collect()
}

/// The first fault, which has this id and goes on. It is found again around its own time, and a day later.
#[track_caller]
fn check_first(spans: &Snapshot, id: &str) -> Fault {
    let faults = find_faults(spans);
    let ongoing: Vec<Fault> = faults.iter().take_while(|fault| fault.until.is_none()).cloned().collect();
    assert_eq!(ids(&ongoing), [id], "{faults:#?}");
    let first = faults[0].clone();
    for end in [NOW, NOW.saturating_add(Duration::from_secs(24 * 3_600))] {
        let again = faults_in(spans, first.since.saturating_sub(Duration::from_secs(300)), end);
        let is_it = |fault: &Fault| fault.id == id && (fault.since.0 - first.since.0).abs() < MINUTE;
        assert!(again.iter().any(is_it), "until {end}: {again:#?}");
    }
    first
}

fn slow_from(minute: i64, tenants: &[&str]) -> impl Fn(&mut Request) {
    move |request| {
        if request.at >= minute * MINUTE && tenants.contains(&request.tenant) {
            request.took += 3 * SECOND;
        }
    }
}

/// A release at minute 7. From minute 10 on, half of its instances are away for 25 seconds every 9 minutes, until a minute.
fn restarts(until: i64) -> impl Fn(&mut Request) {
    move |request| {
        let age = request.at - 7 * MINUTE;
        request.version = if age < 0 { "1" } else { "2" };
        request.is_lost = request.at < until * MINUTE
            && age % (9 * MINUTE) > 3 * MINUTE
            && age % (9 * MINUTE) < 3 * MINUTE + 25 * SECOND
            && request.pod < 5;
    }
}

#[test]
fn a_blip_that_is_over_comes_after_what_goes_on() {
    let slow = slow_from(20, &["coral"]);
    let scenario = |request: &mut Request| {
        request.is_lost = (5 * MINUTE..5 * MINUTE + 11 * SECOND).contains(&request.at);
        slow(request);
    };
    assert_eq!(
        ids(&find_faults(&fleet(14, 40, scenario))),
        ["delay:billing:tenant.id=coral", "failure:billing:from:gateway"]
    );
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn no_value_is_blamed_for_what_it_always_did_or_for_chance() {
        for seed in 0..12 {
            let scenario = |request: &mut Request| {
                let is_late = request.at > 12 * MINUTE;
                match (seed % 6, request.lot) {
                    // A tenant that is always slow, or often fails, gets busier.
                    (1 | 2, 0..3) if is_late => request.tenant = "ember",
                    // A new tenant is slow from its first request.
                    (3, 0..3) if is_late => {
                        request.tenant = "new";
                        request.took = 3 * SECOND;
                    }
                    // A few requests of all tenants get slow, or fail.
                    (4, 0..3) if is_late => request.took = 3 * SECOND,
                    (5, 0..3) if is_late => request.fails = true,
                    _ => {}
                }
                match (seed % 6, request.tenant) {
                    (1, "ember") => request.took = 3 * SECOND,
                    (2, "ember") => request.fails = request.order % 3 == 0,
                    _ => {}
                }
            };
            let faults = find_faults(&fleet(seed, 24, scenario));
            assert!(faults.iter().all(|fault| fault.only.is_none()), "seed {seed}: {faults:#?}");
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_small_tenant_that_gets_slow_is_found_at_the_request_that_names_it() {
        for (seed, minutes) in [(1, 60), (2, 20), (3, 20)] {
            let spans = fleet(seed, minutes, slow_from(minutes / 2, &["coral"]));
            let fault = check_first(&spans, "delay:billing:tenant.id=coral");
            let [during, before, others] = [fault.during, fault.before, fault.only.unwrap().others]
                .map(|of| of.stats.p50_nanos.unwrap() / MILLISECOND);
            assert!(during > 2_900 && before < 30 && others < 30, "{during} {before} {others}");
            assert!((0..2 * MINUTE).contains(&(fault.since.0 - (NOW.0 - minutes / 2 * MINUTE))), "{}", fault.since);
            assert_eq!(fault.passed_on_by, ["gateway".into()]);
            let filter = search_lang::parse(&fault.query, Present { signal: Signal::Spans, ..NOW.into() }).unwrap();
            let range = TimeRange { start: fault.since, end: NOW };
            let request = SearchRequest { filter, range, limit: 1_000, before: None, after_sequence: None };
            assert_eq!(search(&spans, &request, &unlimited_guard()).unwrap().records.len() as u64, fault.during.slow);
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn bursts_are_one_fault_that_goes_on_between_them_and_names_the_release_before_the_first() {
        for (seed, minutes, bursts) in [(11, 60, 6), (12, 25, 2)] {
            let fault = check_first(&fleet(seed, minutes, restarts(60)), "failure:billing:from:gateway");
            assert_eq!((fault.episodes, fault.release.map(|release| release.version)), (bursts, Some("2".into())));
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn an_order_that_keeps_failing_is_not_blamed_on_its_tenant() {
        for (seed, minutes) in [(9, 60), (10, 20)] {
            let scenario = |request: &mut Request| {
                if request.at > minutes / 2 * MINUTE && request.lot < 7 {
                    request.tenant = "hanul";
                    request.order = 88_421;
                    request.fails = true;
                }
            };
            check_first(&fleet(seed, minutes, scenario), "failure:billing");
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn one_pod_that_fails_is_found_and_the_status_of_its_results_is_not_blamed() {
        let scenario =
            |request: &mut Request| request.fails |= request.at > 20 * MINUTE && request.pod == 7 && request.lot < 60;
        check_first(&fleet(7, 30, scenario), "failure:billing:k8s.pod.name=1-7");
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_slow_canary_is_found_by_its_version_and_has_no_past() {
        let scenario = |request: &mut Request| {
            if request.at > 20 * MINUTE && request.lot < 3 {
                request.version = "2";
                request.pod = 0;
                request.took = 2 * SECOND;
            }
        };
        let fault = check_first(&fleet(8, 30, scenario), "delay:billing:to:postgresql:service.version=2");
        assert_eq!((fault.before.stats.requests, fault.release.map(|release| release.version)), (0, Some("2".into())));
    }

    #[test]
    #[ignore = "suite properties"]
    fn two_tenants_are_two_findings_and_one_that_was_always_slow_is_none() {
        let always = slow_from(0, &["ember"]);
        let since = slow_from(30, &["coral", "fjord"]);
        let mut found = ids(&find_faults(&fleet(6, 60, |request| {
            for slow in &[&always, &since] {
                slow(request);
            }
        })));
        found.retain(|id| id.contains('='));
        found.sort();
        assert_eq!(found, ["delay:billing:tenant.id=coral", "delay:billing:tenant.id=fjord"]);
    }

    #[test]
    #[ignore = "suite properties"]
    fn what_slows_most_of_the_work_is_no_fault_of_a_value() {
        check_first(&fleet(5, 30, slow_from(20, &["acme", "dune"])), "delay:billing:to:postgresql");
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_larger_tenant_is_named_instead_of_the_whole_operation() {
        check_first(&fleet(4, 30, slow_from(20, &["hanul"])), "delay:billing:tenant.id=hanul");
    }

    #[test]
    #[ignore = "suite properties"]
    fn bursts_are_over_when_the_next_one_is_overdue() {
        let faults = find_faults(&fleet(13, 50, restarts(30)));
        let [fault] = faults.as_slice() else { panic!("{faults:#?}") };
        assert!(fault.episodes == 3 && fault.until.is_some(), "{fault:#?}");
    }
}
