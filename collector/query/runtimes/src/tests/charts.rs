use super::*;
use crate::Line;
use crate::grid::latest;

/// Each chart with the last values of its lines, and of its limits behind `of`.
fn charts(runtime: &Runtime) -> Vec<String> {
    let describe = |line: &Line| format!("{}{}={:.2}", line.instance, line.pool, latest(&line.values).unwrap());
    let mut all = Vec::new();
    for chart in &runtime.charts {
        let mut words = vec![chart.name.to_owned()];
        words.extend(chart.lines.iter().map(describe));
        words.extend(chart.limits.iter().map(|line| format!("of {}", describe(line))));
        all.push(words.join(" "));
    }
    all
}

fn advice(scene: &Scene) -> Vec<String> {
    let mut all = Vec::new();
    for advice in scene.inspect().advice {
        let metrics: Vec<&str> = advice.options.iter().map(|(metric, _)| *metric).collect();
        all.push(format!("{}: {}", advice.chart, metrics.join(" ")));
    }
    all
}

#[test]
fn the_java_agent_gives_the_heap_without_other_memory_and_pauses_without_concurrent_cycles() {
    let scene = Scene::new();
    let pools =
        [("heap", "Eden Space", 10.0, 20.0), ("heap", "Tenured Gen", 50.0, 100.0), ("non_heap", "Code", 70.0, 240.0)];
    for (kind, name, used, limit) in pools {
        let labels = format!("instance=a,jvm_memory_type={kind},jvm_memory_pool_name={name}");
        scene.constant("jvm_memory_used_bytes", &labels, used);
        scene.constant("jvm_memory_used_after_last_gc_bytes", &labels, used.min(40.0) * 2.0);
        scene.constant("jvm_memory_limit_bytes", &labels, limit);
    }
    for (name, share) in [("Copy", 0.02), ("MarkSweepCompact", 0.1), ("ZGC Major Cycles", 0.5)] {
        let labels = format!("instance=a,jvm_gc_name={name}");
        scene.measure("jvm_gc_duration_seconds_sum", &labels, WHOLE, |second| second * share);
        scene.measure("jvm_gc_duration_seconds_count", &labels, WHOLE, |second| second);
    }
    for state in ["runnable", "waiting"] {
        scene.constant("jvm_thread_count", &format!("instance=a,jvm_thread_state={state}"), 20.0);
    }
    for (state, count) in [("used", 6.0), ("idle", 9.0)] {
        scene.constant("db_client_connections_usage", &format!("instance=a,pool_name=/main,state={state}"), count);
    }
    scene.constant("db_client_connections_max", "instance=a,pool_name=/main", 15.0);
    scene.constant("db_client_connections_pending_requests", "instance=a,pool_name=/main", 4.0);
    let runtime = scene.inspect();
    assert_eq!(
        charts(&runtime),
        [
            "heap a=60.00 of a=120.00",
            "heap_after_gc a=0.80",
            "gc_time a=0.12",
            "gc_count a=2.00",
            "threads a=40.00",
            "pool a/main=6.00 of a/main=15.00",
            "pool_waiting a/main=4.00",
        ]
    );
    assert_eq!(runtime.language, "java");
    assert!(runtime.advice.is_empty());
}

#[test]
fn copies_of_a_series_are_not_added_up_and_a_pool_without_a_limit_adds_nothing() {
    let scene = Scene::new();
    for replica in ["0", "1"] {
        for (pool, limit) in [("G1 Eden Space", -1.0), ("G1 Old Gen", 256.0)] {
            let labels = format!("instance=a,replica={replica},area=heap,id={pool}");
            scene.constant("jvm_memory_used_bytes", &labels, 30.0);
            scene.constant("jvm_memory_max_bytes", &labels, limit);
        }
    }
    // Go without GOMEMLIMIT.
    scene.constant("go_memstats_heap_alloc_bytes", "instance=b", 5.0);
    scene.constant("go_gc_gomemlimit_bytes", "instance=b", i64::MAX as f64);
    assert_eq!(charts(&scene.inspect()), ["heap a=60.00 b=5.00 of a=256.00"]);
}

#[test]
fn a_chart_keeps_its_highest_lines_and_any_instance_can_be_charted_alone() {
    let scene = Scene::new();
    for number in 0..10 {
        scene.constant("go_memstats_heap_alloc_bytes", &format!("instance={number}"), f64::from(number));
        scene.constant("go_gc_gomemlimit_bytes", &format!("instance={number}"), 64.0);
    }
    let all = scene.inspect();
    assert_eq!(charts(&all), ["heap 2=2.00 3=3.00 4=4.00 5=5.00 6=6.00 7=7.00 8=8.00 9=9.00 of =64.00"]);
    assert_eq!(all.charts[0].omitted, 2);
    let one = scene.inspect_instance(Some("1"));
    assert_eq!(charts(&one), ["heap 1=1.00 of 1=64.00"]);
    assert_eq!(one.instances.len(), 10);
    let unknown = scene.inspect_instance(Some("11"));
    assert!(unknown.chosen.is_none() && unknown.charts.is_empty());
}

#[test]
fn the_runtime_of_an_exporter_in_the_same_pod_is_not_that_of_the_service() {
    let mut scene = Scene::new();
    scene.serve("k8s.pod.name=cart-1,telemetry.sdk.language=python", WHOLE);
    scene.constant("go_goroutines", "job=pods,pod=cart-1,instance=10.0.0.1:9121", 8.0);
    scene.measure("python_gc_collections_total", "job=pods,pod=cart-1,instance=10.0.0.1:80", WHOLE, |second| second);
    assert_eq!(charts(&scene.inspect()), ["gc_count cart-1=1.00"]);
}

#[test]
fn the_query_of_a_chart_finds_the_pods_of_the_next_rollout_and_no_neighbours() {
    let mut scene = Scene::new();
    let measure = |scene: &Scene, pod: &str| {
        scene.constant("go_goroutines", &format!("job=pods,namespace=shop,pod={pod},instance={pod}"), 8.0);
    };
    scene.serve("k8s.pod.name=cart-7d9c5b6f4-x2k8p,k8s.namespace.name=shop", WHOLE);
    measure(&scene, "cart-7d9c5b6f4-x2k8p");
    let runtime = scene.inspect();
    measure(&scene, "cart-59dc8f7bb6-qq2qq");
    measure(&scene, "cart-db-0");
    let source = scene.store.snapshot(TENANT);
    let guard = unlimited_guard();
    let reader = crate::reader::Reader { source: &source, watch: &guard.for_series(), grid: runtime.grid };
    let found = reader.evaluate(&runtime.charts[0].query).unwrap();
    let pods = std::collections::BTreeSet::from_iter(found.iter().map(|(labels, _)| labels.get("pod")));
    assert_eq!(Vec::from_iter(pods), ["cart-59dc8f7bb6-qq2qq", "cart-7d9c5b6f4-x2k8p"]);
}

#[test]
fn of_pools_without_a_limit_an_instance_shows_the_busiest() {
    let scene = Scene::new();
    for (pool, count) in [("orders", 20.0), ("reports", 0.0)] {
        scene.constant("db_client_connections_usage", &format!("instance=a,pool_name={pool},state=used"), count);
    }
    let pool =
        scene.inspect().instances[0].usage(measurements::Measurement::Pool, measurements::Measurement::PoolLimit);
    assert_eq!(pool.used, Some(20.0));
}

#[test]
fn missing_metrics_are_named_for_the_language_of_the_service() {
    let of_language = |language: &str| {
        let mut scene = Scene::new();
        scene.serve(&format!("service.instance.id=a,telemetry.sdk.language={language}"), WHOLE);
        scene
    };
    let go = of_language("go");
    go.constant("go_memory_used_bytes", "instance=a,go_memory_type=other", 1.0);
    go.constant("go_goroutine_count", "instance=a", 1.0);
    assert_eq!(
        advice(&go),
        ["gc_time: go_gc_duration_seconds_sum", "pool: db_sql_connection_open go_sql_in_use_connections"]
    );
    assert_eq!(
        advice(&of_language("python"))[..2],
        [
            "memory: process_memory_usage_bytes process_resident_memory_bytes",
            "gc_count: cpython_gc_collections_total python_gc_collections_total"
        ]
    );
    assert_eq!(
        advice(&of_language("ruby")),
        ["memory: process_memory_usage_bytes process_resident_memory_bytes", "threads: process_thread_count"]
    );
    assert_eq!(
        advice(&of_language("")),
        [
            "heap: jvm_memory_used_bytes go_memory_used_bytes v8js_memory_heap_used_bytes dotnet_gc_last_collection_heap_size_bytes"
        ]
    );
}

#[test]
fn the_queries_for_every_row_are_valid_promql() {
    use crate::queries::{sample_times, samples, values};
    let scope = r#"job="cart""#;
    for source in measurements::Area::Processes.sources() {
        for query in [values(source, scope, 60), samples(source, scope), sample_times(source, scope)] {
            assert!(promql::Query::parse(&query).is_ok(), "{query}");
        }
    }
}
