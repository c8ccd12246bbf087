//! Runtimes, pools and instances, by the names of each kind of sender.

use super::scene::*;
use super::*;

/// The faults of these scenes begin at this second, and last three minutes.
const START: i64 = 600;
const END: i64 = 780;

/// A metric with further labels, and its value before and during the fault. For a counter these are its rates.
type Metric = (&'static str, &'static [(&'static str, &'static str)], f64, f64);

const OLD: &[(&str, &str)] = &[("jvm_memory_type", "heap"), ("jvm_memory_pool_name", "G1 Old Gen")];
const SURVIVOR: &[(&str, &str)] = &[("jvm_memory_type", "heap"), ("jvm_memory_pool_name", "Survivor Space")];

fn with_metrics(metrics: &[Metric]) -> Scene {
    let mut scene = Scene::new(END, |second| Vec::from_iter((second % 5 == 0).then(|| request("cart", "GET /", 5))));
    for (name, labels, before, during) in metrics {
        let labels = [&[("job", "shop/cart"), ("instance", "a")], *labels].concat();
        let is_counter = name.ends_with("_sum") || name.ends_with("_total");
        scene = scene.with_series(name, &labels, |second| match (is_counter, second < START) {
            (true, _) => before * second.min(START) as f64 + during * (second - START).max(0) as f64,
            (false, true) => *before,
            (false, false) => *during,
        });
    }
    scene
}

#[test]
fn a_heap_that_stays_full_after_collection_is_found() {
    let senders: [&[Metric]; 5] = [
        &[("jvm_memory_used_after_last_gc_bytes", OLD, 30.0, 97.0), ("jvm_memory_limit_bytes", OLD, 100.0, 100.0)],
        &[("jvm_memory_usage_after_gc", &[("area", "heap")], 0.3, 0.97)],
        &[("jvm_gc_live_data_size_bytes", &[], 30.0, 97.0), ("jvm_gc_max_data_size_bytes", &[], 100.0, 100.0)],
        &[("go_gc_heap_live_bytes", &[], 30.0, 97.0), ("go_gc_gomemlimit_bytes", &[], 100.0, 100.0)],
        &[
            ("go_memory_used_bytes", &[("go_memory_type", "other")], 30.0, 97.0),
            ("go_memory_limit_bytes", &[], 100.0, 100.0),
        ],
    ];
    for metrics in senders {
        with_metrics(metrics).check("cart: heap at 97% of its limit after garbage collection in a");
    }
    with_metrics(&[
        ("jvm_memory_used_after_last_gc_bytes", SURVIVOR, 30.0, 100.0),
        ("jvm_memory_limit_bytes", SURVIVOR, 100.0, 100.0),
    ])
    .check_calm();
}

#[test]
fn time_in_collection_is_found_unless_the_collection_is_concurrent() {
    let senders: [Metric; 9] = [
        ("jvm_gc_collection_seconds_sum", &[("gc", "G1 Old Generation")], 0.01, 0.6),
        ("dotnet_gc_pause_time_seconds_total", &[], 0.01, 0.6),
        ("process_runtime_dotnet_gc_duration_nanoseconds_total", &[], 1e7, 6e8),
        ("jvm_gc_duration_seconds_sum", &[("jvm_gc_name", "G1 Old Generation")], 0.01, 0.6),
        ("jvm_gc_pause_seconds_sum", &[], 0.01, 0.6),
        ("jvm_gc_pause_milliseconds_sum", &[], 10.0, 600.0),
        ("v8js_gc_duration_seconds_sum", &[], 0.01, 0.6),
        ("nodejs_gc_duration_seconds_sum", &[], 0.01, 0.6),
        ("go_gc_duration_seconds_sum", &[], 0.01, 0.6),
    ];
    for metric in senders {
        with_metrics(&[metric]).check("cart: 60% of the time spent in garbage collection in a");
    }
    with_metrics(&[("jvm_gc_duration_seconds_sum", &[("jvm_gc_name", "ZGC Major Cycles")], 0.01, 0.6)]).check_calm();
}

#[test]
fn waiters_of_a_pool_are_found_unless_it_always_has_some() {
    let senders: [Metric; 5] = [
        ("db_client_connections_pending_requests", &[], 0.0, 7.0),
        ("db_client_connection_pending_requests", &[], 0.0, 7.0),
        ("hikaricp_connections_pending", &[], 0.0, 7.0),
        ("go_sql_wait_duration_seconds_total", &[], 0.0, 7.0),
        ("db_sql_connection_wait_duration_milliseconds_total", &[], 0.0, 7_000.0),
    ];
    for metric in senders {
        with_metrics(&[metric]).check("cart: connection pool exhausted in a, with 7 waiting");
    }
    with_metrics(&[("hikaricp_connections_pending", &[], 4.0, 7.0)]).check_calm();
}

#[test]
fn threads_that_pile_up_or_are_all_busy_are_found() {
    for name in ["jvm_thread_count", "jvm_threads_live_threads", "go_goroutine_count", "process_thread_count"] {
        with_metrics(&[(name, &[], 30.0, 400.0)]).check("cart: 400 threads in a, was 30");
    }
    let busy: Metric = ("tomcat_threads_busy_threads", &[], 5.0, 200.0);
    with_metrics(&[busy, ("tomcat_threads_config_max_threads", &[], 200.0, 200.0)])
        .check("cart: request threads 100% busy in a");
    with_metrics(&[busy, ("tomcat_threads_config_max_threads", &[], -1.0, -1.0)]).check_calm();
    with_metrics(&[("nodejs_eventloop_utilization_ratio", &[], 0.2, 1.0)])
        .check("cart: request threads 100% busy in a");
}

#[test]
fn a_consumer_without_traces_that_settles_nothing_is_one_incident() {
    const BILLING: &[(&str, &str)] = &[("subscription", "billing"), ("topic", "orders")];
    let scene = with_metrics(&[
        ("outrigger_queue_done_messages_total", BILLING, 1.0, 0.0),
        ("outrigger_queue_redelivered_messages_total", BILLING, 0.0, 1.0),
        ("outrigger_queue_depth_messages", BILLING, 0.0, 90.0),
    ]);
    let expected = [
        "billing: no message from orders acknowledged, and 60 redelivered within a minute",
        "billing: 90 messages waiting in orders",
    ];
    assert_eq!(scene.headlines(), [expected]);
}

/// Each second has one request for each pod that `pods` names.
fn with_pods(pods: impl Fn(i64) -> &'static [&'static str]) -> Scene {
    Scene::new(END, |second| {
        let requests = pods(second).iter().map(|pod| with_resource("k8s.pod.name", pod, request("cart", "GET /", 5)));
        requests.zip(1..).flat_map(|(request, trace)| in_trace(trace, [request])).collect()
    })
}

#[test]
fn an_instance_whose_requests_are_lost_is_found_and_a_scale_down_or_rollout_is_not() {
    let from_start =
        |later: &'static [&'static str]| with_pods(move |second| if second < START { &["a", "b", "c"] } else { later });
    from_start(&["a", "b"]).check("cart: 1 of 3 instances stopped (c)");
    from_start(&["a", "b", "a"]).check_calm();
    from_start(&["d", "e", "f"]).check_calm();
}

/// A route whose requests run a statement of 120 ms in the share that `misses` gives, in per cent.
fn with_cache(misses: impl Fn(i64) -> i64) -> Scene {
    let mut chance = testkit::faulty_disk::Chance::new(1);
    Scene::new(END, |second| {
        if (chance.number() % 100).cast_signed() < misses(second) {
            vec![request("cart", "GET /", 160), query("cart", 2, (1, 120))]
        } else {
            vec![request("cart", "GET /", 40)]
        }
    })
}

#[test]
fn a_statement_that_becomes_frequent_is_the_cause_and_a_cache_that_warms_up_is_no_finding() {
    for usual in [0, 2, 20] {
        let headlines = with_cache(|second| if second < START { usual } else { 100 }).headlines().concat();
        assert!(
            matches!(&headlines[..], [only] if only.ends_with("mysql (SELECT) runs more often")),
            "{usual}: {headlines:?}"
        );
    }
    with_cache(|second| (100 - second / 3).max(2)).check_calm();
    with_cache(|second| if second < START { 2 } else { (100 - (second - START) * 2 / 3).max(2) }).check_calm();
}

#[test]
fn a_breaker_that_its_metrics_report_as_open_is_named() {
    const STATE: &str = "resilience4j_circuitbreaker_state";
    let closed: Metric = (STATE, &[("name", "stock"), ("state", "closed")], 1.0, 1.0);
    let unbroken: Metric = (STATE, &[("name", "stock"), ("state", "open")], 0.0, 0.0);
    let broken: Metric = (STATE, &[("name", "billing"), ("state", "open")], 0.0, 1.0);
    with_metrics(&[closed, unbroken, broken]).check("cart: circuit breaker open for billing");
    with_metrics(&[closed, unbroken]).check_calm();
}
