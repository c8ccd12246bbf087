use super::evidence::{Contrast, Share, clear_from};
use super::*;
use model::{ProxyRole, Severity, SpanKind, TraceId};
use query_testkit::{NOW, TENANT, build_guard, new_logs, unlimited_guard};
use record_store::{NewRecords, RecordStore};
use std::sync::Arc;
use testkit::spans::{failed, span, to_span_batch, with, with_kind, with_proxy_role};

const SECOND: i64 = 1_000_000_000;
const MILLISECOND: i64 = 1_000_000;
/// The version comes at second 0, and is watched for this many seconds. The time before is as long.
const WATCHED: i64 = 600;

fn time(second: i64) -> Timestamp {
    Timestamp(NOW.0 + (second - WATCHED - 60) * SECOND)
}

/// One request from `web` to `pay`, which calls a database.
#[derive(Clone, Copy)]
struct Visit {
    second: i64,
    number: i64,
    version: &'static str,
    name: &'static str,
    fails: bool,
    own_ms: i64,
    /// How long `web` waits before `pay` takes the request.
    wait_ms: i64,
    queries: u8,
    query_ms: i64,
    /// `report` calls the same database, and waits as long.
    has_witness: bool,
    /// Whether the query of `pay` fails, and that of `report`.
    queries_fail: [bool; 2],
    is_served: bool,
    has_spans: bool,
    is_of_sidecar: bool,
    message: Option<&'static str>,
    message_severity: u8,
}

/// Two requests a second, after `change` has had its say.
fn fleet(change: impl Fn(&mut Visit)) -> [Snapshot; 2] {
    let mut spans = Vec::new();
    let mut logs = Vec::new();
    for number in -2 * WATCHED..2 * WATCHED {
        let second = number.div_euclid(2);
        let mut visit = Visit {
            second,
            number,
            version: if second < 0 { "1" } else { "2" },
            name: "GET /",
            fails: false,
            own_ms: 20,
            wait_ms: 0,
            queries: 1,
            query_ms: 5,
            has_witness: false,
            queries_fail: [false; 2],
            is_served: true,
            has_spans: true,
            is_of_sidecar: false,
            message: None,
            message_severity: 17,
        };
        change(&mut visit);
        let at = time(second).0;
        let trace_id = TraceId::new(i128::from(number + 10_000).to_be_bytes());
        let of_pay = |record: Record| {
            let mut stream = model::Stream::clone(&record.stream);
            stream.resource.push((VERSION_FIELD.into(), Value::Str(visit.version.into())));
            stream.resource.push(("service.namespace".into(), Value::Str("prod".into())));
            Record { stream: Arc::new(stream), ..record }
        };
        let query = |service, ids| {
            let call = with_kind(SpanKind::Client, span(service, "SELECT", ids, at, visit.query_ms * MILLISECOND));
            let call = with(call, "db.system.name", "postgresql");
            if visit.queries_fail[usize::from(service == "report")] { failed(call) } else { call }
        };
        let took = (visit.own_ms + i64::from(visit.queries) * visit.query_ms) * MILLISECOND;
        let ended = |record| if visit.fails || !visit.is_served { failed(record) } else { record };
        let call = with_kind(SpanKind::Client, span("web", "GET", (1, 1, 0), at, took + visit.wait_ms * MILLISECOND));
        let mut made = vec![ended(with(call, "server.address", "pay"))];
        let result = ended(with_kind(SpanKind::Server, span("pay", visit.name, (1, 2, 1), at, took)));
        if visit.is_of_sidecar {
            made.push(with_proxy_role(ProxyRole::Inbound, result));
        } else if visit.is_served {
            made.push(of_pay(result));
            made.extend((0..visit.queries).map(|index| of_pay(query("pay", (1, 10 + index, 2)))));
        }
        made.extend(visit.has_witness.then(|| query("report", (1, 3, 0))));
        if visit.has_spans {
            spans.extend(made.into_iter().map(|record| Record { trace_id, ..record }));
        }
        let (severity, text) = visit.message.map_or((9, "paid"), |text| (visit.message_severity, text));
        let record = Record { severity: Severity(severity), span: None, ..of_pay(span("pay", text, (1, 2, 0), at, 0)) };
        logs.extend((visit.is_served && !visit.is_of_sidecar).then_some(record));
    }
    let stores = [Signal::Logs, Signal::Spans].map(RecordStore::new);
    stores[0].append(vec![new_logs(1, &logs, None)]);
    let batch = to_span_batch(&spans);
    let received = Timestamp(0);
    stores[1].append(vec![NewRecords {
        tenant: TENANT,
        position: 1,
        received,
        batch,
        ordinals: None,
        reservation: None,
    }]);
    stores.map(|store| store.snapshot(TENANT))
}

fn request() -> GateRequest {
    GateRequest {
        service: "pay".into(),
        field: VERSION_FIELD.into(),
        version: Some("2".into()),
        against: None,
        since: None,
        length: Some(Duration::from_secs(600)),
        warm_up: None,
        at: NOW,
    }
}

fn run_query([logs, spans]: &[Snapshot; 2], request: &GateRequest) -> GateResult {
    gate(Sources { logs, spans, guard: &unlimited_guard() }, request).unwrap()
}

/// Checks the verdict, and that some change begins with each text.
#[track_caller]
fn check(change: impl Fn(&mut Visit), verdict: Verdict, texts: &[&str]) -> GateResult {
    let result = run_query(&fleet(change), &request());
    assert_eq!(result.verdict, verdict, "{result:#?}");
    for text in texts {
        assert!(result.changes.iter().any(|change| change.text.starts_with(text)), "{text}: {result:#?}");
    }
    assert_eq!(result.changes.is_empty(), texts.is_empty(), "{result:#?}");
    result
}

#[test]
fn failures_delays_queries_and_messages_of_a_new_version_are_reported() {
    check(|it| it.fails = it.second >= 0 && it.number % 20 == 0, Verdict::Worse, &["GET /: 5.0% errors, was 0.0%"]);
    check(|it| it.own_ms = if it.second < 0 { 20 } else { 60 }, Verdict::Worse, &["GET /: p50 is 65ms, was 25ms"]);
    let one_by_one = |it: &mut Visit| {
        it.queries = if it.second < 0 { 1 } else { 8 };
        it.query_ms = 1;
    };
    check(one_by_one, Verdict::Worse, &["GET / → postgresql SELECT: 8 calls per request at p50, was 1"]);
    let logs = |it: &mut Visit| it.message = (it.second >= 0 && it.number % 20 == 0).then_some("no rule for KRW");
    check(logs, Verdict::Worse, &["error logged 54 times, was 0: no rule for KRW"]);
}

#[test]
fn a_wait_that_only_callers_see_is_reported() {
    check(|it| it.wait_ms = if it.second < 0 { 0 } else { 2_000 }, Verdict::Worse, &["calls from web: p50 is 2."]);
}

#[test]
fn a_release_that_fixes_a_fault_passes_although_it_does_more_work() {
    let fixed = |it: &mut Visit| {
        if it.second < 0 && it.number % 5 != 0 {
            it.fails = true;
            it.own_ms = 1;
            it.queries = 0;
        }
    };
    let result = run_query(&fleet(fixed), &request());
    assert_eq!(result.verdict, Verdict::NoWorse, "{result:#?}");
}

#[test]
fn a_fix_is_not_blamed_for_a_rare_warning_that_the_failing_version_never_reached() {
    for (warns_every, verdict) in [(100, Verdict::NoWorse), (60, Verdict::NoWorse), (2, Verdict::Worse)] {
        let fixed = |visit: &mut Visit| {
            visit.fails = visit.second < 0 && visit.number % 10 != 0;
            visit.message = (!visit.fails && visit.number.rem_euclid(warns_every) == 1).then_some("card declined");
            visit.message_severity = 13;
        };
        let result = run_query(&fleet(fixed), &request());
        assert_eq!(result.verdict, verdict, "{result:#?}");
    }
}

#[test]
fn calls_that_a_crashing_version_never_sees_are_reported() {
    check(
        |it| it.is_served = !(300..330).contains(&it.second),
        Verdict::Worse,
        &["calls from web: 5.6% got no response"],
    );
}

#[test]
fn failures_that_are_spread_over_small_or_renamed_operations_are_reported() {
    let names: Vec<&'static str> = (0..100).map(|number| &*format!("GET /{number}").leak()).collect();
    let spread = |it: &mut Visit| {
        it.name = names[usize::try_from(it.number.rem_euclid(100)).unwrap()];
        it.fails = it.second >= 0 && it.number % 13 == 0;
    };
    check(spread, Verdict::Worse, &["all operations: 7."]);
    let renamed =
        |it: &mut Visit| (it.name, it.fails) = if it.second < 0 { ("a", false) } else { ("b", it.number % 5 == 0) };
    check(renamed, Verdict::Worse, &["new operations: 20.0% errors"]);
}

fn canary(visit: &mut Visit) {
    visit.version = if visit.second >= 0 && visit.number % 5 == 0 { "2" } else { "1" };
}

#[test]
fn a_canary_is_compared_with_the_old_version_at_the_same_time() {
    let trouble = |hits_all: bool| {
        move |it: &mut Visit| {
            canary(it);
            if it.second > 100 && (hits_all || it.version == "2") {
                it.query_ms = 700;
                it.fails = it.number % 3 == 0;
            }
        }
    };
    assert!(check(trouble(true), Verdict::NoWorse, &[]).compared.unwrap().is_beside);
    check(trouble(false), Verdict::Worse, &["GET /: 3"]);
}

#[test]
fn without_a_version_only_a_running_canary_is_judged() {
    let unnamed = |at| GateRequest { version: None, length: Some(Duration::from_secs(400)), at: time(at), ..request() };
    assert_eq!(run_query(&fleet(canary), &unnamed(600)).verdict, Verdict::NoWorse);
    assert_eq!(run_query(&fleet(|_| {}), &unnamed(600)).verdict, Verdict::Inconclusive(InconclusiveReason::NoCanary));
    // The verdict on an earlier canary must not be taken for that on the next one, which has sent nothing yet.
    let withdrawn = fleet(|it| if it.second < 420 { canary(it) } else { it.version = "1" });
    assert_eq!(run_query(&withdrawn, &unnamed(600)).verdict, Verdict::Inconclusive(InconclusiveReason::NoCanary));
}

#[test]
fn a_database_that_is_slow_for_others_too_is_not_blamed_on_the_version_but_its_own_work_is() {
    let slow = |has_witness, own_ms| {
        move |it: &mut Visit| {
            it.has_witness = has_witness;
            (it.query_ms, it.own_ms) = if it.second > 100 { (700, own_ms) } else { (5, 20) };
        }
    };
    let excused =
        check(slow(true, 20), Verdict::NoWorse, &["GET / → postgresql SELECT: p50 is 700ms, was 5ms; postgresql has"]);
    assert!(excused.changes.iter().all(|change| change.effect == Effect::Elsewhere));
    check(slow(false, 20), Verdict::Worse, &["GET / → postgresql SELECT"]);
    check(slow(true, 200), Verdict::Worse, &["GET / (excluding calls): p50 is 200ms"]);
}

#[test]
fn a_service_named_with_its_namespace_is_not_its_own_witness() {
    let slow = fleet(|it| it.query_ms = if it.second < 0 { 5 } else { 700 });
    assert_eq!(run_query(&slow, &GateRequest { service: "pay.prod".into(), ..request() }).verdict, Verdict::Worse);
}

#[test]
fn a_few_failures_of_another_caller_do_not_excuse_many() {
    for (one_in, verdict) in [(1, Verdict::NoWorse), (25, Verdict::Inconclusive(InconclusiveReason::Unclear))] {
        let broken = |it: &mut Visit| {
            it.has_witness = true;
            it.fails = it.second >= 0;
            it.queries_fail = [it.fails, it.fails && it.number % one_in == 0];
        };
        check(broken, verdict, &["GET /: 100.0% errors"]);
    }
}

#[test]
fn trouble_elsewhere_does_not_excuse_a_new_operation_that_fails_by_itself() {
    let broken = |it: &mut Visit| {
        it.has_witness = true;
        it.query_ms = if it.second < 0 { 5 } else { 700 };
        if it.second >= 0 && it.number % 4 == 0 {
            it.name = "POST /refunds";
            it.fails = true;
        }
    };
    check(broken, Verdict::Worse, &["new operations (excluding calls): 100.0% errors"]);
}

#[test]
fn renamed_operations_pass_unless_they_are_slower() {
    let renamed =
        |own_ms| move |it: &mut Visit| (it.name, it.own_ms) = if it.second < 0 { ("a", 20) } else { ("b", own_ms) };
    check(renamed(20), Verdict::NoWorse, &[]);
    check(renamed(1_995), Verdict::Inconclusive(InconclusiveReason::Unclear), &["new operations: p50 is 2s, was 25ms"]);
}

#[test]
fn a_version_that_stops_working_without_failing_never_passes() {
    let inconclusive_reason = Verdict::Inconclusive;
    check(|it| it.has_spans = it.second < 350, inconclusive_reason(InconclusiveReason::Silent), &[]);
    let only_probes = |it: &mut Visit| match it.number % 2 {
        0 => it.name = "GET /healthz",
        _ => it.has_spans = it.second < 0,
    };
    check(
        only_probes,
        inconclusive_reason(InconclusiveReason::Unclear),
        &["operations that served 50.0% of requests have disappeared, such as GET /"],
    );
    check(
        |it| it.has_spans = it.second < 0 || it.number % 6 == 0,
        inconclusive_reason(InconclusiveReason::Unclear),
        &["20.0 req/min"],
    );
}

#[test]
fn a_version_that_ran_before_warms_up_from_its_return() {
    let stored = fleet(|it| {
        it.version = if (-550..200).contains(&it.second) { "1" } else { "2" };
        it.own_ms = if (200..250).contains(&it.second) { 900 } else { 20 };
    });
    let again = GateRequest { since: Some(time(0)), length: Some(Duration::from_secs(360)), ..request() };
    let result = run_query(&stored, &again);
    assert_eq!((result.verdict, result.compared.unwrap().since), (Verdict::NoWorse, time(200)));
}

#[test]
fn a_service_that_only_logs_is_judged_by_its_messages() {
    check(|it| it.has_spans = false, Verdict::NoWorse, &[]);
    let logs = |it: &mut Visit| {
        it.has_spans = false;
        it.message = (it.second >= 0 && it.number % 20 == 0).then_some("lost");
    };
    check(logs, Verdict::Worse, &["error logged 54 times"]);
}

#[test]
fn a_service_that_only_its_sidecar_reports_is_judged_by_time() {
    for (fails, verdict) in [(false, Verdict::NoWorse), (true, Verdict::Worse)] {
        let stored = fleet(|it| {
            it.is_of_sidecar = true;
            it.fails = fails && it.second >= 0 && it.number % 10 == 0;
        });
        assert_eq!(run_query(&stored, &request()).verdict, Verdict::Inconclusive(InconclusiveReason::NoVersion));
        let named = GateRequest { since: Some(time(0)), ..request() };
        assert_eq!(run_query(&stored, &named).verdict, Verdict::Inconclusive(InconclusiveReason::NoVersion));
        assert_eq!(run_query(&stored, &GateRequest { version: None, ..named }).verdict, verdict);
    }
}

#[test]
fn a_diff_names_new_and_vanished_calls_and_what_got_better() {
    let [logs, spans] = &fleet(|it| (it.queries, it.own_ms) = if it.second < 0 { (0, 200) } else { (2, 20) });
    let [first, two] = ["1", "2"].map(|version| {
        let side = Side::new("pay", VERSION_FIELD, Some(version), TimeRange { start: time(-WATCHED), end: NOW });
        profile(Sources { logs, spans, guard: &unlimited_guard() }, &side).unwrap().0
    });
    let told = |new, old| {
        diff(new, old, ["new", "old"]).into_iter().map(|it| (it.effect, it.kind, it.query)).collect::<Vec<_>>()
    };
    let call = |kind, query: &str| (Effect::Neutral, kind, query.to_owned());
    let faster = (Effect::Better, ChangeKind::Duration, "old name=\"GET /\"".to_owned());
    assert_eq!(told(&two, &first), [call(ChangeKind::NewCall, "new name=SELECT"), faster]);
    assert_eq!(told(&first, &two)[1], call(ChangeKind::VanishedCall, "old name=SELECT"));
}

#[test]
fn the_weight_of_a_sampled_span_is_no_evidence() {
    let evidence = |weight: f64| {
        let count = |seen: u64| Count { seen, weight: seen as f64 * weight };
        Contrast::from_pairs([[3, 0].map(|bad| Share { bad: count(bad), all: count(100) })]).evidence
    };
    assert!((evidence(1_000.0) - evidence(1.0)).abs() < 1e-9 && evidence(1.0) < clear_from(1));
}

#[test]
fn looking_after_every_request_raises_no_more_alarms_than_promised() {
    let mut state = 1u64;
    let mut is_bad = || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33).is_multiple_of(20)
    };
    let single = Count { seen: 1, weight: 1.0 };
    let mut alarms = 0;
    for _ in 0..1_000 {
        let mut pair = [Share::default(); 2];
        let is_alarm = (0..2_000).any(|number| {
            let side = &mut pair[usize::from(number % 4 != 0)];
            side.all.add(single);
            side.bad.add(if is_bad() { single } else { Count::default() });
            Contrast::from_pairs([pair]).evidence >= clear_from(1)
        });
        alarms += usize::from(is_alarm);
    }
    assert!(alarms <= 10);
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn little_traffic_silence_an_early_look_and_an_incomplete_result_never_pass() {
        let inconclusive_reason = Verdict::Inconclusive;
        check(
            |it| it.has_spans = it.second < 0 || it.number % 30 == 0,
            inconclusive_reason(InconclusiveReason::TooLittleTraffic),
            &[],
        );
        check(
            |it| it.version = if (0..400).contains(&it.second) { "2" } else { "1" },
            inconclusive_reason(InconclusiveReason::Silent),
            &[],
        );
        let healthy = fleet(|_| {});
        let early = run_query(&healthy, &GateRequest { at: time(500), ..request() });
        assert_eq!((early.verdict, early.is_final), (inconclusive_reason(InconclusiveReason::TooEarly), false));
        assert_eq!(
            run_query(&healthy, &GateRequest { version: Some("3".into()), ..request() }).verdict,
            inconclusive_reason(InconclusiveReason::NotSeen)
        );
        let [logs, spans] = &healthy;
        let mut cut = 0;
        for guard in (0..12).flat_map(|power| [build_guard(1 << power, 1 << 30), build_guard(u64::MAX, 1_024 << power)])
        {
            let Ok(result) = gate(Sources { logs, spans, guard: &guard }, &request()) else { continue };
            cut += usize::from(result.effort.cut_short.is_some());
            assert_eq!(
                result.verdict,
                result.effort.cut_short.map_or(Verdict::NoWorse, |_| inconclusive_reason(InconclusiveReason::CutShort))
            );
        }
        assert!(cut > 5, "{cut}");
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_changed_mix_a_warm_up_a_small_difference_and_a_reworded_message_are_no_regressions() {
        let mix = |it: &mut Visit| {
            if (it.number % 10 == 0) == (it.second < 0) {
                it.name = "POST /export";
                it.own_ms = 900;
                it.queries = 12;
                it.fails = it.number % 3 == 0;
            }
        };
        check(mix, Verdict::NoWorse, &[]);
        let cold = |it: &mut Visit| {
            (it.own_ms, it.fails) = if (0..50).contains(&it.second) { (900, it.number % 2 == 0) } else { (20, false) }
        };
        check(cold, Verdict::NoWorse, &[]);
        check(|it| it.own_ms = if it.second < 0 { 100 } else { 120 }, Verdict::NoWorse, &[]);
        let reworded = |it: &mut Visit| {
            it.message = (it.number % 20 == 0).then_some(if it.second < 0 { "declined" } else { "refused" })
        };
        check(reworded, Verdict::NoWorse, &["error logged 54 times, was 0: refused"]);
    }
}
