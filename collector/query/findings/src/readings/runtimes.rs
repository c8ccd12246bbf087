//! The metrics of language runtimes and connection pools, by the names of OpenTelemetry, Micrometer and Prometheus' clients.
//!
//! In the queries, `$` stands for further matchers. For each instance the first query of a kind that has it counts.
//! docs/reference/findings.md has the same table.

use crate::fault::FaultKind;

/// The young spaces of a JVM are full or empty at any moment, so only the others show a leak.
const OLD_SPACE: &str = r#"jvm_memory_type="heap", jvm_memory_pool_name!~"(?i).*(eden|survivor|young|nursery).*""#;

/// Returns each kind of reading with its queries.
pub(super) fn queries() -> [(FaultKind, Vec<String>); 5] {
    [
        (FaultKind::Heap, heap_shares()),
        (FaultKind::Gc, collection_shares()),
        (FaultKind::Pool, pool_waiters()),
        (FaultKind::Threads, thread_counts()),
        (FaultKind::Workers, busy_shares()),
    ]
}

/// The share of its limit that a heap keeps after a collection.
fn heap_shares() -> Vec<String> {
    vec![
        format!("jvm_memory_used_after_last_gc_bytes{{{OLD_SPACE}$}} / jvm_memory_limit_bytes{{{OLD_SPACE}$}}"),
        selector("jvm_memory_usage_after_gc|jvm_memory_usage_after_gc_percent"),
        ratio("jvm_gc_live_data_size_bytes", "jvm_gc_max_data_size_bytes"),
        ratio("go_gc_heap_live_bytes", "go_gc_gomemlimit_bytes"),
        // OpenTelemetry has no live heap for Go. The lowest use of a minute comes nearest.
        format!(
            "sum without (go_memory_type) (min_over_time({}[1m])) / {}",
            selector("go_memory_used_bytes"),
            selector("go_memory_limit_bytes")
        ),
    ]
}

/// The share of the time in which garbage collection stops the program. Concurrent cycles do not.
fn collection_shares() -> Vec<String> {
    let pauses = r#"jvm_gc_duration_seconds_sum{jvm_gc_name!~".* Cycles"$}"#;
    vec![
        summed_rate(pauses),
        summed_rate(&selector("jvm_gc_pause_seconds_sum")),
        summed_rate(&selector("jvm_gc_pause_milliseconds_sum")) + " / 1000",
        summed_rate(&selector("v8js_gc_duration_seconds_sum")),
        summed_rate(&selector("nodejs_gc_duration_seconds_sum")),
        summed_rate(&selector("go_gc_duration_seconds_sum")),
    ]
}

/// The requests that wait for a connection. Go reports their time instead, whose rate is their mean number.
fn pool_waiters() -> Vec<String> {
    vec![
        selector("db_client_connection_pending_requests|db_client_connections_pending_requests"),
        selector("hikaricp_connections_pending|r2dbc_pool_pending_connections"),
        summed_rate(&selector("go_sql_wait_duration_seconds_total")),
        summed_rate(&selector("db_sql_connection_wait_duration_milliseconds_total")) + " / 1000",
    ]
}

fn thread_counts() -> Vec<String> {
    vec![
        format!("sum without (jvm_thread_daemon, jvm_thread_state) ({})", selector("jvm_thread_count")),
        selector("jvm_threads_live_threads|jvm_threads_live|go_goroutine_count|go_goroutines|process_thread_count"),
    ]
}

/// The share of the request threads that are busy, or of the time in which an event loop is.
fn busy_shares() -> Vec<String> {
    vec![
        ratio("tomcat_threads_busy_threads", "tomcat_threads_config_max_threads"),
        ratio("tomcat_threads_busy", "tomcat_threads_config_max"),
        ratio("jetty_threads_busy", "jetty_threads_config_max"),
        selector("nodejs_eventloop_utilization_ratio|nodejs_eventloop_utilization"),
    ]
}

/// Selects metrics by their names, which `|` separates.
fn selector(names: &str) -> String {
    let operator = if names.contains('|') { "=~" } else { "=" };
    format!(r#"{{__name__{operator}"{names}"$}}"#)
}

/// A limit of -1 stands for none, as with virtual threads.
fn ratio(used: &str, limit: &str) -> String {
    format!("{} / ({} > 0)", selector(used), selector(limit))
}

/// The second rate is for counters that come only once a minute.
fn summed_rate(counter: &str) -> String {
    format!("sum by ({}) (rate({counter}[1m]) or irate({counter}[150s]))", super::INSTANCE.join(", "))
}
