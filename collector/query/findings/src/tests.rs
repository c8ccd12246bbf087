mod afternoons;
mod cache;
mod causes;
mod crowds;
mod environments;
mod exceptions;
mod fleet;
mod gateways;
mod life;
mod live;
mod numbers;
mod platform;
mod recorded;
mod runtimes;
mod sampling;
mod scene;
mod sidecars;
mod statements;
mod stops;
mod summaries;
mod tenants;

use super::*;
use basics::Timestamp;
use executor::{SearchRequest, search};
use model::{Record, RecordPosition, Severity, Signal, SpanKind, TimeRange, Value};
use query_testkit::{NOW, TENANT, build_guard, new_logs, unlimited_guard};
use record_store::{NewRecords, RecordStore, Snapshot};
use request::FindingsRequest;
use result::FindingsResult;
use sources::FindingsSources;
use std::sync::Arc;
use std::time::Duration;
use testkit::spans::{failed, span, to_span_batch, with, with_kind};

const MINUTE: i64 = 60_000_000_000;
const MILLISECOND: i64 = 1_000_000;

/// Two hours before [`NOW`], the time that a query about the last hour looks at.
fn minute(number: i64) -> i64 {
    NOW.0 - 120 * MINUTE + number * MINUTE
}

fn with_version(version: &str, record: Record) -> Record {
    with_resource("service.version", version, record)
}

fn with_resource(key: &str, value: &str, mut record: Record) -> Record {
    let mut stream = model::Stream::clone(&record.stream);
    stream.resource.push((key.into(), Value::Str(value.into())));
    record.stream = Arc::new(stream);
    record
}

/// Five times a minute a gateway calls `pay`, which calls a database. `outcome` says of a minute whether `pay` fails, and how many
/// milliseconds the database takes.
fn spans(outcome: impl Fn(i64) -> (bool, i64)) -> Snapshot {
    spans_from(0, outcome)
}

/// Like `spans`, starting at the minute `first`.
fn spans_from(first: i64, outcome: impl Fn(i64) -> (bool, i64)) -> Snapshot {
    let mut all = Vec::new();
    for number in first * 5..600 {
        let (fails, took) = outcome(number / 5);
        let at = minute(0) + number * MINUTE / 5;
        let took = took * MILLISECOND;
        let mut add = |record: Record, is_failed: bool| {
            let mut record = if is_failed { failed(record) } else { record };
            let mut id = [0; 16];
            id[8..].copy_from_slice(&(number + 1).to_be_bytes());
            record.trace_id = model::TraceId::new(id);
            all.push(record);
        };
        let version = if number / 5 < 90 { "1" } else { "2" };
        let call = |record| with_kind(SpanKind::Client, record);
        add(span("gateway", "GET /", (1, 1, 0), at, took + 9 * MILLISECOND), fails);
        add(call(span("gateway", "POST", (1, 2, 1), at + 1, took + 7 * MILLISECOND)), fails);
        let pay = with_kind(SpanKind::Server, span("pay", "POST /", (1, 3, 2), at + 2, took + 5 * MILLISECOND));
        add(with_version(version, pay), fails);
        let select = with(call(span("pay", "SELECT", (1, 4, 3), at + 3, took)), "db.system.name", "postgresql");
        add(with_version(version, select), false);
    }
    stored(&all)
}

fn stored(all: &[Record]) -> Snapshot {
    let store = RecordStore::new(Signal::Spans);
    let batch = to_span_batch(all);
    let received = Timestamp(0);
    store.append(vec![NewRecords { tenant: TENANT, position: 1, received, batch, ordinals: None, reservation: None }]);
    store.snapshot(TENANT)
}

/// A record a minute that says that all is well, and an error where `bad` says so.
fn logs(bad: impl Fn(i64) -> Option<String>) -> Snapshot {
    let store = RecordStore::new(Signal::Logs);
    let say = |number: i64, severity: u8, text: String| {
        let record =
            with_version(if number < 90 { "1" } else { "2" }, span("pay", &text, (1, 1, 0), minute(number), 0));
        let position =
            RecordPosition { time: Timestamp(minute(number)), sequence: 0, collector: model::CollectorId(0) };
        Record { position, severity: Severity(severity), span: None, ..record }
    };
    let all = (0..120i64).flat_map(|number| {
        let error = bad(number).map(|text| say(number, 17, text));
        [Some(say(number, 9, format!("order {number} placed"))), error].into_iter().flatten()
    });
    let all: Vec<Record> = all.collect();
    store.append(vec![new_logs(1, &all, None)]);
    store.snapshot(TENANT)
}

fn last_hour() -> FindingsRequest {
    FindingsRequest { range: TimeRange { start: NOW.saturating_sub(Duration::from_secs(3_600)), end: NOW }, limit: 10 }
}

fn run_query(logs: &Snapshot, spans: &Snapshot) -> FindingsResult {
    let result = findings(FindingsSources::new(logs, spans), &last_hour(), &unlimited_guard()).unwrap();
    assert_eq!(result.cut_short, None);
    result
}

#[test]
fn a_failure_is_found_where_it_began_with_what_is_usual_and_the_version_that_came() {
    let result = run_query(&logs(|_| None), &spans(|minute| (minute >= 91, 5)));
    let [fault] = result.faults.as_slice() else { panic!("{:#?}", result.faults) };
    assert_eq!((fault.kind, &*fault.service, fault.called.as_ref()), (FaultKind::Failure, "pay", None));
    assert_eq!((fault.since, fault.until), (Timestamp(minute(91) + 2), None));
    assert_eq!(fault.during.stats.errors, 145);
    assert_eq!(fault.before.stats.errors, 0);
    assert!(fault.before.stats.requests >= 450, "{:?}", fault.before);
    assert_eq!(fault.passed_on_by, ["gateway".into()]);
    assert_eq!(fault.release.as_ref().map(|release| &*release.version), Some("2"));
    assert_eq!(fault.query, r#"service=pay kind=server name="POST /" status:error"#);
    let releases: Vec<(&str, Timestamp)> =
        result.releases.iter().map(|release| (&*release.version, release.time)).collect();
    assert_eq!(releases, [("2", Timestamp(minute(90)))]);
}

#[test]
fn a_delay_is_found_at_what_takes_the_time() {
    let slow = |minute: i64| (false, if (80..90).contains(&minute) { 900 } else { 5 });
    let result = run_query(&logs(|_| None), &spans(slow));
    let [fault] = result.faults.as_slice() else { panic!("{:#?}", result.faults) };
    assert_eq!((fault.kind, &*fault.service), (FaultKind::Delay, "pay"));
    assert_eq!(fault.called.as_ref().map(|called| &*called.name), Some("postgresql"));
    assert_eq!((fault.since, fault.until), (Timestamp(minute(80) + 3), Some(Timestamp(minute(90) - MINUTE / 5 + 3))));
    assert_eq!((fault.during.slow, fault.before.slow), (50, 0));
    assert_eq!(fault.passed_on_by, ["gateway".into()]);
    assert!(fault.query.contains("duration>="), "{}", fault.query);
}

#[test]
fn a_message_that_was_not_there_before_is_found_with_what_its_records_share() {
    let bad = |number: i64| (number >= 95).then(|| format!("charge {number} failed: error 500"));
    let result = run_query(&logs(bad), &spans(|_| (false, 5)));
    assert!(result.faults.is_empty(), "{:#?}", result.faults);
    let [pattern] = result.patterns.as_slice() else { panic!("{:#?}", result.patterns) };
    assert_eq!((&*pattern.service, &*pattern.pattern), ("pay", "charge <_> failed: error <_>"));
    assert_eq!(pattern.message, "charge … failed: error 500");
    assert_eq!((pattern.since, pattern.until), (Timestamp(minute(95)), None));
    assert_eq!((pattern.records, pattern.before), (25, 0));
    let shared: Vec<(&str, &str)> =
        pattern.shared.iter().map(|attribute| (&*attribute.field, &*attribute.value)).collect();
    assert_eq!(shared, [("service.version", "2")]);
    let filter = search_lang::parse(&pattern.query, NOW).unwrap();
    let request = SearchRequest { filter, range: TimeRange::ALL, limit: 100, before: None, after_sequence: None };
    assert_eq!(search(&logs(bad), &request, &unlimited_guard()).unwrap().records.len(), 25, "{}", pattern.query);
}

#[test]
fn a_number_that_only_the_newest_records_say_is_not_said_of_all() {
    let store = RecordStore::new(Signal::Logs);
    let say = |number: i64, nanos: i64, severity: u8, text: String| {
        let record = span("pay", "", (1, 1, 0), minute(number) + nanos, 0);
        Record { severity: Severity(severity), span: None, body: Value::Str(text.into()), ..record }
    };
    // 1,000 records in 25 minutes; the last 400 name another host than those before.
    let host = |number: i64| if number < 110 { 4 } else { 7 };
    let calm = (0..120).map(|number| say(number, 0, 9, "fine".into()));
    let bad = (95..120).flat_map(|number| (1..41).map(move |nanos| (number, nanos)));
    let bad = bad.map(|(number, nanos)| say(number, nanos, 17, format!("host {} lost after 30 s", host(number))));
    store.append(vec![new_logs(1, &calm.chain(bad).collect::<Vec<Record>>(), None)]);
    let result = run_query(&store.snapshot(TENANT), &spans(|_| (false, 5)));
    let [pattern] = result.patterns.as_slice() else { panic!("{:#?}", result.patterns) };
    assert_eq!((&*pattern.message, pattern.records), ("host … lost after 30 s", 1_000));
}

#[test]
fn a_new_message_that_is_a_map_is_found_by_the_trouble_of_its_service() {
    let store = RecordStore::new(Signal::Logs);
    let say = |number: i64, severity: u8, body: Value| {
        let record = span("pay", "", (1, 1, 0), minute(number), 0);
        Record { severity: Severity(severity), span: None, body, ..record }
    };
    let failed = |number: i64| Value::Map(vec![("why".into(), Value::Str(format!("charge {number} failed").into()))]);
    let calm = (0..120).map(|number| say(number, 9, Value::Str("fine".into())));
    let all: Vec<Record> = calm.chain((95..120).map(|number| say(number, 17, failed(number)))).collect();
    store.append(vec![new_logs(1, &all, None)]);
    let result = run_query(&store.snapshot(TENANT), &spans(|_| (false, 5)));
    let [pattern] = result.patterns.as_slice() else { panic!("{:#?}", result.patterns) };
    assert_eq!(pattern.records, 25);
    assert_eq!(scene::matches(&store.snapshot(TENANT), &pattern.query, pattern.counted).len(), 25);
    assert!(pattern.record.is_some() && pattern.message.contains("charge … failed"), "{pattern:#?}");
}

/// What a query about the last hour finds at a moment.
fn run_query_at(now: i64, logs: &Snapshot, spans: &Snapshot) -> FindingsResult {
    let range = TimeRange { start: Timestamp(now - 60 * MINUTE), end: Timestamp(now + 1) };
    findings(FindingsSources::new(logs, spans), &FindingsRequest { range, limit: 10 }, &unlimited_guard()).unwrap()
}

#[test]
fn what_ended_before_the_range_is_left_out() {
    let spans = spans(|minute| ((80..90).contains(&minute), 5));
    let logs = logs(|number| (80..90).contains(&number).then(|| "disk full".to_owned()));
    let found_from = |start: i64| {
        let request = FindingsRequest { range: TimeRange { start: Timestamp(start), end: NOW }, limit: 10 };
        let result = findings(FindingsSources::new(&logs, &spans), &request, &unlimited_guard()).unwrap();
        (result.faults.len(), result.patterns.len())
    };
    assert_eq!(found_from(minute(89)), (1, 1));
    assert_eq!(found_from(minute(90) - 5_000_000_000), (0, 0));
}

/// `checkout` calls `stock` ten times a minute. From minute 90 on that fails, and from minute 92 on a circuit breaker refuses most calls.
fn with_breaker() -> Snapshot {
    let mut all = Vec::new();
    for number in 0..1_200i64 {
        let at = minute(0) + number * MINUTE / 10;
        let fails = number >= 900;
        let is_refused = number >= 920 && number % 10 != 0;
        let mut add = |record: Record| {
            let mut record = if fails { failed(record) } else { record };
            let mut id = [0; 16];
            id[8..].copy_from_slice(&(number + 1).to_be_bytes());
            record.trace_id = model::TraceId::new(id);
            all.push(record);
        };
        add(with_kind(SpanKind::Server, span("checkout", "POST /orders", (1, 1, 0), at, 9 * MILLISECOND)));
        let call = with_kind(SpanKind::Client, span("checkout", "POST", (1, 2, 1), at + 1, 7 * MILLISECOND));
        let status = if is_refused {
            "503"
        } else if fails {
            "500"
        } else {
            "200"
        };
        add(with(with(call, "server.address", "stock"), "http.response.status_code", status));
        if !is_refused {
            add(with_kind(SpanKind::Server, span("stock", "POST /stock", (1, 3, 2), at + 2, 5 * MILLISECOND)));
        }
    }
    stored(&all)
}

#[test]
fn calls_that_a_breaker_refuses_are_named_at_the_service_they_were_meant_for() {
    let result = run_query(&logs(|_| None), &with_breaker());
    let services: Vec<&str> = result.faults.iter().map(|fault| &*fault.service).collect();
    assert!(!services.is_empty() && services.iter().all(|service| *service == "stock"), "{:#?}", result.faults);
    let refused = result.faults.iter().find(|fault| fault.caller.is_some()).expect("the calls in vain are told");
    assert_eq!(refused.caller, Some(Caller { name: "checkout".into(), is_refused: true }));
    assert_eq!(refused.passed_on_by, ["checkout".into()]);
    assert_eq!(
        refused.query,
        "service=checkout kind=client name=POST server.address=stock status:error http.response.status_code=503"
    );
}

#[test]
fn a_fault_that_hits_many_operations_does_not_hide_a_smaller_one_elsewhere() {
    let mut all = Vec::new();
    for (number, operation) in (0..240i64).flat_map(|number| (0..51u8).map(move |operation| (number, operation))) {
        let (service, fails_from) = if operation < 50 { ("shop", 180) } else { ("mail", 228) };
        let record = span(service, &format!("GET /{operation}"), (1, 1, 0), minute(0) + number * MINUTE / 2, 5);
        let trace_id =
            model::TraceId::new((u128::from(operation) << 32 | u128::from((number + 1).cast_unsigned())).to_be_bytes());
        all.push(Record { trace_id, ..if number >= fails_from { failed(record) } else { record } });
    }
    let found = run_query(&logs(|_| None), &stored(&all));
    assert_eq!(found.faults.iter().map(|fault| &*fault.service).collect::<Vec<_>>(), ["shop", "mail"]);
}

#[test]
fn what_was_wrong_all_along_is_no_finding() {
    let result = run_query(&logs(|number| Some(format!("retry {number}"))), &spans(|minute| (minute % 3 == 0, 700)));
    assert!(result.faults.is_empty() && result.patterns.is_empty(), "{result:#?}");
}

#[test]
fn nothing_is_called_new_because_the_time_was_too_short_to_read_what_is_old() {
    let logs = logs(|number| (number >= 95).then(|| "disk full".to_owned()));
    let spans = spans(|minute| (minute >= 91, 5));
    for checks in 0..40 {
        let result =
            findings(FindingsSources::new(&logs, &spans), &last_hour(), &build_guard(checks, 1 << 40)).unwrap();
        assert!(result.cut_short.is_some() || result.faults.len() == 1, "{checks}: {result:#?}");
        assert!(result.faults.len() <= 1 && result.patterns.len() <= 1, "{checks}: {result:#?}");
    }
    let empty = RecordStore::new(Signal::Logs).snapshot(TENANT);
    let nothing = RecordStore::new(Signal::Spans).snapshot(TENANT);
    let result = run_query(&empty, &nothing);
    assert!(result.faults.is_empty() && result.patterns.is_empty() && result.releases.is_empty());
}

#[test]
fn a_caller_is_not_blamed_because_the_failing_service_has_exported_fewer_spans() {
    let mut all = Vec::new();
    // After 13 good requests all fail. That is just enough evidence at the gateway, and too little without the newest spans.
    for number in 1..=100_u8 {
        let at = minute(19 + i64::from(number));
        let call = with_kind(SpanKind::Client, span("gateway", "POST", (number, 1, 0), at, 9));
        let result = with_kind(SpanKind::Server, span("pay", "POST /", (number, 2, 1), at + 1, 5));
        let exported = [call, result].into_iter().take(if number > 80 { 1 } else { 2 });
        all.extend(exported.map(|record| if number > 13 { failed(record) } else { record }));
    }
    let result = run_query(&logs(|_| None), &stored(&all));
    assert_eq!(result.faults.iter().map(|fault| &*fault.service).collect::<Vec<_>>(), ["pay"; 2]);
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn a_fault_of_young_data_stays_named_from_look_to_look() {
        let logs = logs(|_| None);
        for (fails, took) in [(true, 5), (false, 900)] {
            let spans = spans_from(100, |minute| if minute < 105 { (false, 5) } else { (fails, took) });
            let checks = (0..15 * 60).step_by(7).map(|seconds| minute(105) + seconds * 1_000_000_000);
            let named: Vec<bool> = checks
                .map(|now| {
                    run_query_at(now, &logs, &spans)
                        .faults
                        .iter()
                        .any(|fault| &*fault.service == "pay" && fault.until.is_none())
                })
                .collect();
            let first = named.iter().position(|is_named| *is_named).expect("it is named some time");
            assert!(first < 26, "it is named within three minutes, and not after look {first}");
            assert!(named[first..].iter().all(|is_named| *is_named), "{named:?}");
        }
    }
}
