//! Faults whose cause is not where the trouble shows, and what must not be taken for a fault.

use super::scene::*;
use super::*;
use SpanKind::{Client, Internal, Server};
use testkit::faulty_disk::Chance;

#[test]
fn the_slow_queries_of_two_requests_are_two_observations() {
    let scene = Scene::new(ENDS, |second| {
        let took = if [1_200, 1_560].contains(&second) { 100 } else { 1 };
        let queries = (0..12).map(|number| query("order", 2 + number, (i64::from(number) * took, took)));
        queries.chain([request("order", "GET /", 12 * took + 2)]).collect()
    });
    scene.check_calm();
}

#[test]
fn traces_in_random_order_give_no_finding() {
    for seed in testkit::random_cases::sampled(1..=6) {
        let mut chance = Chance::new(seed);
        let scene = Scene::new(ENDS, |_| {
            let mut is_one_in = |count: u64| chance.number().is_multiple_of(count);
            // A stall makes all queries of its request slow, and a bad request logs many warnings.
            let took = if is_one_in(40) { 150 } else { 2 };
            let fails = is_one_in(50);
            let warns = is_one_in(30);
            let mut all = vec![failed_if(fails, request("shop", "GET /", 8 * took + 20))];
            all.extend((0..8).map(|number| query("shop", 10 + number, (i64::from(number) * took, took))));
            if warns == fails {
                all.extend(exchange("shop", "stock", 2, 8 * took, (10, 8)));
            }
            if warns {
                all.extend((0..20).map(|_| line("shop", 1, 13, "no such item")));
            }
            all
        });
        scene.check_calm();
    }
}

#[test]
fn the_most_harmful_incident_is_the_first() {
    let scene = Scene::new(ENDS, |second| {
        let mail = request("mail", "POST /", if second >= BEGINS - 300 { 80 } else { 2 });
        in_trace(2, [failed_if(second >= BEGINS, request("pay", "POST /", 5))]).chain([mail]).collect()
    });
    let result = scene.detect();
    let order: Vec<_> =
        result.incidents.iter().map(|incident| (&*incident.service, incident.severity.name())).collect();
    assert_eq!(order, [("pay", "critical"), ("mail", "warning")]);
}

#[test]
fn calls_with_one_name_are_told_apart_by_their_callees() {
    let scene = Scene::new(ENDS, |second| {
        let (callee, took) = match second % 15 {
            0 => ("food", (if second >= BEGINS { 2_000 } else { 6 }, 5)),
            _ if second % 25 == 1 => ("travel", (2_000, 1_999)),
            _ => ("travel", (6, 5)),
        };
        exchange("gateway", callee, 2, 0, took).into_iter().chain([request("gateway", "GET /", took.0 + 1)]).collect()
    });
    scene.check("food: calls from gateway slow (p95 2.01s, was 6.02ms)");
}

fn with_slow_calls() -> Scene {
    Scene::new(ENDS, |second| {
        let took = if second >= BEGINS { 106 } else { 6 };
        let calls = ["cart", "ads", "stock"].into_iter().zip(0u8..);
        let calls =
            calls.flat_map(|(callee, at)| exchange("front", callee, 2 + 2 * at, i64::from(at) * took, (took, 5)));
        calls.chain([request("front", "GET /", 3 * took + 1)]).collect()
    })
}

#[test]
fn a_caller_that_waits_longer_for_all_its_callees_is_the_suspect() {
    with_slow_calls().check("front: calls to ads, cart, stock slow (p95 106ms, was 6.02ms)");
}

#[test]
fn cpu_near_its_limit_is_the_cause_of_the_delay_that_begins_with_it() {
    let pod = [("pod", "front-5d8f-x2x7q"), ("container", "front")];
    let scene = with_slow_calls()
        .with_series("container_cpu_usage_seconds_total", &pod, |second: i64| {
            0.05 * second as f64 + 0.39 * (second - BEGINS).max(0) as f64
        })
        .with_series("kube_pod_container_resource_limits", &[pod[0], pod[1], ("resource", "cpu")], |_| 0.5);
    let expected = [
        "front: CPU at 88% of its limit in front-5d8f-x2x7q",
        "front: calls to ads, cart, stock slow (p95 106ms, was 6.02ms)",
    ];
    assert_eq!(scene.headlines(), [expected]);
}

#[test]
fn memory_that_fills_its_limit_is_found_and_a_full_cache_is_not() {
    let scene = |bytes: fn(i64) -> f64| {
        Scene::new(ENDS, |_| vec![request("cart", "GET /", 5)])
            .with_series("container_memory_working_set_bytes", &[("pod", "cart-0")], bytes)
            .with_series("container_spec_memory_limit_bytes", &[("pod", "cart-0")], |_| 1_000.0)
    };
    scene(|second| (300.0 + second as f64 / 2.5).min(950.0)).check("cart: memory at 95% of its limit in cart-0");
    scene(|_| 950.0).check_calm();
    scene(|_| 1e9).with_series("k8s_container_memory_limit_bytes", &[("pod", "cart-0")], |_| 1e-305).check_calm();
}

#[test]
fn a_handful_of_slow_requests_among_many_wakes_nobody() {
    let scene = Scene::new(ENDS, |second| vec![request("cart", "GET /", if second >= BEGINS { 900 } else { 10 })]);
    let mut fault = scene.detect().faults.remove(0);
    let cases =
        [(4, 671, crate::Severity::Info), (4, 40, crate::Severity::Warning), (90, 9_000, crate::Severity::Warning)];
    for (slow, all, severity) in cases {
        fault.during.affected = slow;
        fault.during.stats.requests = all;
        assert_eq!(crate::Finding::Fault(Box::new(fault.clone())).severity(), severity, "{slow} of {all}");
    }
}

#[test]
fn a_span_that_waits_for_its_sibling_is_not_the_origin() {
    let scene = Scene::new(ENDS, |second| {
        let took = if second >= BEGINS { 900 } else { 10 };
        let waiting = timed(Internal, "gateway", "filter", 4, 1, 0, took + 2);
        let all = exchange("gateway", "travel", 2, 1, (took + 1, took)).into_iter();
        all.chain([waiting, request("gateway", "GET /", took + 3)]).collect()
    });
    scene.check("travel: GET / slow (p95 902ms, was 10ms)");
}

#[test]
fn an_error_with_a_name_in_it_is_one_new_message() {
    let name =
        |second: i64| second.to_string().bytes().map(|digit| char::from(digit - b'0' + b'k')).collect::<String>();
    let scene = Scene::new(ENDS, |second| {
        if second >= BEGINS {
            vec![
                request("users", "GET /", 5),
                line("users", 1, 17, &format!("cannot load profile of {}", name(second))),
            ]
        } else {
            vec![request("users", "GET /", 5), line("users", 1, 9, "profile loaded")]
        }
    });
    scene.check("users: new error: cannot load profile of …");
    assert_eq!(scene.detect().patterns[0].records, 180);
}

#[test]
fn a_call_or_a_log_line_that_vanishes_is_found() {
    let scene = Scene::new(ENDS, |second| {
        let mut all = Vec::new();
        if second < BEGINS {
            all.extend(exchange("front", "pay", 2, 1, (6, 5)));
        }
        all.push(request("front", "POST /", 9));
        all
    });
    scene.check("front: POST / skips pay (HTTP GET)");
    let scene = Scene::new(ENDS, |second| {
        let lines = ["order received", "order saved"].map(|text| line("order", 1, 9, text));
        lines.into_iter().take(if second < BEGINS { 2 } else { 1 }).chain([request("order", "POST /", 9)]).collect()
    });
    scene.check("order: POST / stopped logging \"order saved\"");
}

#[test]
fn a_query_that_is_repeated_for_each_row_is_named() {
    let scene = Scene::new(ENDS, |second| {
        let count = if second >= BEGINS { 51 } else { 1 };
        let queries = (0..count).map(|number| query("library", 2 + number, (i64::from(number) * 5, 4)));
        queries.chain([request("library", "GET authors", 18 + 5 * i64::from(count))]).collect()
    });
    let result = scene.detect();
    let [fault] = &result.faults[..] else { panic!("{result:#?}") };
    let detail = fault.detail(DetailKind::Repeats).unwrap();
    assert_eq!(format!("{:?} {} {}", detail.names, detail.value, detail.before), r#"["mysql SELECT"] 51 1"#);
}

#[test]
fn a_slowdown_at_the_margin_of_the_gate_is_found_and_a_smaller_one_is_not() {
    let scene = |percent: i64| {
        let mut chance = Chance::new(1);
        Scene::new(ENDS, |second| {
            let took = 90 + (chance.number() % 20).cast_signed();
            vec![request("api", "GET /", if second >= BEGINS { took * percent / 100 } else { took })]
        })
    };
    let result = scene(160).detect();
    assert_eq!(
        result.faults.iter().map(|fault| (fault.kind, fault.until)).collect::<Vec<_>>(),
        [(FaultKind::Delay, None)]
    );
    scene(125).check_calm();
}

#[test]
fn a_drift_over_six_hours_is_found() {
    let scene = Scene::new(6 * 3_600, |second| {
        (second % 6 == 0).then(|| request("api", "GET /", 100 + second / 150)).into_iter().collect()
    });
    let result = scene.detect();
    assert_eq!(
        result.faults.iter().map(|fault| (fault.kind, fault.until)).collect::<Vec<_>>(),
        [(FaultKind::Delay, None)]
    );
}

#[test]
fn a_database_that_stops_is_a_new_incident_with_all_its_routes() {
    let scene = Scene::new(ENDS, |second| {
        let route = ["GET books", "GET authors", "POST loans"][usize::try_from(second % 3).unwrap()];
        let is_down = second >= BEGINS;
        let has_bug = route == "GET authors" && second >= BEGINS - 600;
        vec![
            failed_if(is_down || has_bug, request("library", route, 9)),
            failed_if(is_down, query("library", 2, (1, 2))),
        ]
    });
    let expected = [["library: 100% errors in GET authors"], ["library: 100% errors in calls to mysql"]];
    assert_eq!(scene.headlines(), expected);
}

#[test]
fn a_tenant_that_a_captured_header_names_is_found() {
    let scene = Scene::new(ENDS, |second| {
        let mut span = failed_if(second >= BEGINS && second % 7 == 3, request("pay", "POST /", 9));
        let tenant = Value::Str(format!("t{}", second % 7).into());
        span.attributes.push(("http.request.header.x-tenant-id".into(), Value::Array(vec![tenant])));
        vec![span]
    });
    scene.check("pay: 100% errors in POST / for http.request.header.x-tenant-id=t3");
}

#[test]
fn an_error_that_grows_with_the_traffic_is_not_new() {
    let scene = Scene::new(900, |second| {
        let requests =
            (1..=if second < 600 { 1 } else { 8 }).flat_map(|trace| in_trace(trace, [request("shop", "GET /", 5)]));
        let is_unlucky = second % if second < 600 { 40 } else { 5 } == 1;
        requests
            .chain([if is_unlucky { line("shop", 1, 17, "stale version") } else { line("other", 0, 9, "done") }])
            .collect()
    });
    scene.check_calm();
}

#[test]
fn requests_that_panic_before_their_span_has_its_route_are_a_share_of_that_route() {
    let scene = Scene::new(ENDS, |second| {
        let panics = second >= BEGINS && second % 4 == 0;
        vec![failed_if(panics, request("stock", if panics { "POST" } else { "POST /reserve" }, 9))]
    });
    scene.check("stock: 25% errors in POST, POST /reserve");
}

#[test]
fn a_call_that_always_fails_is_not_the_cause() {
    let scene = Scene::new(ENDS, |second| {
        let probe = with(timed(Client, "pay", "GET", 2, 1, 1, 2), "server.address", "metadata.example");
        vec![failed_if(second >= BEGINS, request("pay", "POST /", 9)), failed(probe)]
    });
    scene.check("pay: 100% errors in POST /");
}

#[test]
fn of_two_attempts_the_last_one_is_the_cause() {
    let scene = Scene::new(ENDS, |second| {
        let attempt = |id, bank| with(timed(Client, "pay", "charge", id, 1, i64::from(id), 1), "server.address", bank);
        let all = [request("pay", "POST /", 9), attempt(2, "old.example"), attempt(3, "bank.example")];
        all.map(|record| failed_if(second >= BEGINS, record)).into()
    });
    let result = scene.detect();
    assert!(result.faults.iter().all(|fault| fault.called.is_some()), "{result:#?}");
    assert!(result.faults.iter().any(|fault| fault.headline() == "pay: 100% errors in calls to bank.example"));
}

#[test]
fn spans_that_are_each_others_parents_come_to_an_end() {
    let scene = Scene::new(ENDS, |second| {
        let took = if second >= BEGINS { 900 } else { 5 };
        let pair = [timed(Server, "a", "x", 1, 2, 0, took), timed(Server, "b", "y", 2, 1, 0, took)];
        pair.map(|record| failed_if(second >= BEGINS, record)).into()
    });
    assert!(!scene.detect().faults.is_empty());
}

#[test]
fn a_stray_failure_just_before_a_fault_is_not_its_start() {
    let scene = Scene::new(3 * 3_600, |second| {
        let fails = second >= 3 * 3_600 - 183 || second % 400 == 192;
        vec![failed_if(fails, request("pay", "POST /", 9))]
    });
    scene.check("pay: 100% errors in POST /");
}

#[test]
fn a_line_that_is_logged_for_each_failure_does_not_join_two_faults() {
    let scene = Scene::new(ENDS, |second| {
        let fails = second >= BEGINS;
        let mut all = vec![failed_if(fails, request("shop", if second % 2 == 0 { "GET /" } else { "GET /cart" }, 9))];
        all.extend((second % 2 == 0).then(|| failed_if(fails, query("shop", 2, (1, 2)))));
        all.push(if fails { line("shop", 1, 17, "Internal Server Error") } else { line("shop", 1, 9, "done") });
        all
    });
    let result = scene.detect();
    let mut titles: Vec<&str> = result.incidents.iter().map(|incident| &*incident.title).collect();
    titles.sort_unstable();
    assert_eq!(titles, ["shop: 100% errors in GET /cart", "shop: 100% errors in calls to mysql"]);
    assert_ne!(result.incidents[0].id, result.incidents[1].id);
}

#[test]
fn the_usual_failures_of_a_caller_are_no_fault_while_it_passes_on_another() {
    let scene = Scene::new(ENDS, |second| {
        let is_passed_on = second >= BEGINS && second % 5 == 1;
        let calls = exchange("shop", "stock", 2, 1, (6, 5)).map(|record| failed_if(is_passed_on, record));
        calls.into_iter().chain([failed_if(is_passed_on || second % 7 == 0, request("shop", "GET /", 9))]).collect()
    });
    scene.check("stock: 20% errors in GET /");
}

#[test]
fn the_status_of_a_response_is_never_the_value_that_is_affected() {
    let scene = Scene::new(ENDS, |second| {
        let is_rejected = second % 4 == 0;
        let took = if is_rejected && second >= BEGINS { 3_000 } else { 20 };
        vec![with(
            request("shop", "POST /", took),
            "http.response.status_code",
            if is_rejected { "500" } else { "200" },
        )]
    });
    let result = scene.detect();
    assert_eq!(Vec::from_iter(result.faults.iter().map(|fault| &fault.only)), [&None]);
}
