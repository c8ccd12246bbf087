//! The rows for processes: their runtimes, connection pools and circuit breakers, and their containers.

use crate::measurement::Measurement::{self, *};
use crate::sender::{Role, Sender};
use crate::source::Form::{Limit, Rate, ShareOf};
use crate::source::Source;

const JAVA_AGENT: Sender = pushed("java", "-javaagent:opentelemetry-javaagent.jar");
const MICROMETER: Sender = scraped("java", "micrometer-registry-prometheus");
const MICROMETER_OTLP: Sender = pushed("java", "micrometer-registry-otlp");
const JAVA_CLIENT: Sender = scraped("java", "prometheus-metrics-instrumentation-jvm");
const GO_RUNTIME: Sender = pushed("go", "go.opentelemetry.io/contrib/instrumentation/runtime");
const GO_SQL: Sender = pushed("go", "github.com/XSAM/otelsql");
const GO_CLIENT: Sender = scraped("go", "github.com/prometheus/client_golang");
const NODE_RUNTIME: Sender = pushed("nodejs", "@opentelemetry/instrumentation-runtime-node");
const NODE_HOST: Sender = pushed("nodejs", "@opentelemetry/host-metrics");
const NODE_PG: Sender = pushed("nodejs", "@opentelemetry/instrumentation-pg");
const NODE_CLIENT: Sender = scraped("nodejs", "prom-client");
const PYTHON_SYSTEM: Sender = pushed("python", "opentelemetry-instrumentation-system-metrics");
const PYTHON_SQLALCHEMY: Sender = pushed("python", "opentelemetry-instrumentation-sqlalchemy");
const PYTHON_CLIENT: Sender = scraped("python", "prometheus-client");
const DOTNET_RUNTIME: Sender = pushed("dotnet", "OpenTelemetry.Instrumentation.Runtime");
const DOTNET_NPGSQL: Sender = pushed("dotnet", "Npgsql.OpenTelemetry");
const DOTNET_CLIENT: Sender = scraped("dotnet", "prometheus-net");
const RESILIENCE4J: Sender = scraped("java", "resilience4j-micrometer");

const JVM_POOLS: &str = "jvm_memory_pool_name";
const JVM_COLLECTORS: &str = "jvm_gc_name, jvm_gc_action, jvm_gc_cause";
/// The concurrent cycles of a collector do not stop the program.
const JVM_PAUSES: &str = r#"jvm_gc_name!~".* Cycles""#;
const MICROMETER_COLLECTORS: &str = "gc, action, cause";
const DOTNET_GENERATIONS: &str = "gc_heap_generation, dotnet_gc_heap_generation";
const CPU_STATES: &str = "cpu, state, type, cpu_mode, process_cpu_state";
/// Some senders also report the time in which a process waits.
const BUSY_STATES: &str = r#"state!~"wait|idle", cpu_mode!="iowait""#;
/// cAdvisor also reports the sandbox of a pod.
const NO_SANDBOX: &str = r#"container!="POD""#;
/// A breaker that stays broken is half open for each trial.
const BROKEN_STATES: &str = r#"state=~"open|half_open""#;
/// Each generation of ZGC may take the whole heap, and reports that as its limit.
const JVM_HEAP_LIMITS: &str = r#"jvm_memory_type="heap", jvm_memory_pool_name!="ZGC Young Generation""#;
const MICROMETER_HEAP_LIMITS: &str = r#"area="heap", id!="ZGC Young Generation""#;
/// The young spaces of a JVM are full or empty at any moment, so only the others show a leak.
const JVM_OLD_SPACE: &str = r#"jvm_memory_type="heap", jvm_memory_pool_name!~"(?i).*(eden|survivor|young|nursery).*""#;
/// OpenTelemetry has no live heap for Go. The lowest use of a minute comes nearest.
const GO_LIVE_SHARE: &str =
    "sum without (go_memory_type) (min_over_time(go_memory_used_bytes{$}[1m])) / go_memory_limit_bytes{$}";
const POOL_NAME: &str = "db_client_connection_pool_name";

pub(super) static SOURCES: &[Source] = &[
    row(Heap, "jvm_memory_used_bytes", &[JAVA_AGENT]).only(r#"jvm_memory_type="heap""#).summed(JVM_POOLS),
    row(Heap, "jvm_memory_used_bytes", &[MICROMETER, MICROMETER_OTLP, JAVA_CLIENT]).only(r#"area="heap""#).summed("id"),
    row(Heap, "go_memory_used_bytes", &[GO_RUNTIME]).only(r#"go_memory_type="other""#),
    row(Heap, "go_memstats_heap_alloc_bytes", &[GO_CLIENT]),
    row(Heap, "v8js_memory_heap_used_bytes", &[NODE_RUNTIME]).summed("v8js_heap_space_name"),
    row(Heap, "nodejs_heap_size_used_bytes", &[NODE_CLIENT]),
    row(Heap, "dotnet_gc_last_collection_heap_size_bytes", &[DOTNET_RUNTIME]).summed(DOTNET_GENERATIONS),
    row(Heap, "process_runtime_dotnet_gc_objects_size_bytes", &[DOTNET_RUNTIME]),
    row(Heap, "dotnet_total_memory_bytes", &[DOTNET_CLIENT]),
    row(HeapLimit, "jvm_memory_limit_bytes", &[JAVA_AGENT]).only(JVM_HEAP_LIMITS).summed(JVM_POOLS).form(Limit),
    row(HeapLimit, "jvm_memory_max_bytes", &[MICROMETER]).only(MICROMETER_HEAP_LIMITS).summed("id").form(Limit),
    row(HeapLimit, "go_memory_limit_bytes", &[GO_RUNTIME]).form(Limit),
    row(HeapLimit, "go_gc_gomemlimit_bytes", &[GO_CLIENT]).form(Limit),
    // With the label of a space, this metric is the present size of that space, and no limit.
    row(HeapLimit, "v8js_memory_heap_limit_bytes", &[NODE_RUNTIME]).only(r#"v8js_heap_space_name="""#).form(Limit),
    row(HeapAfterGc, "jvm_memory_used_after_last_gc_bytes", &[JAVA_AGENT])
        .only(JVM_OLD_SPACE)
        .form(ShareOf("jvm_memory_limit_bytes")),
    row(HeapAfterGc, "jvm_memory_usage_after_gc", &[MICROMETER]),
    row(HeapAfterGc, "jvm_memory_usage_after_gc_percent", &[MICROMETER]),
    row(HeapAfterGc, "jvm_gc_live_data_size_bytes", &[MICROMETER]).form(ShareOf("jvm_gc_max_data_size_bytes")),
    row(HeapAfterGc, "go_gc_heap_live_bytes", &[GO_CLIENT]).form(ShareOf("go_gc_gomemlimit_bytes")),
    row(HeapAfterGc, "go_memory_limit_bytes", &[GO_RUNTIME]).computed(GO_LIVE_SHARE),
    row(GcTime, "jvm_gc_duration_seconds_sum", &[JAVA_AGENT]).only(JVM_PAUSES).summed(JVM_COLLECTORS).counter(),
    row(GcTime, "jvm_gc_pause_seconds_sum", &[MICROMETER]).summed(MICROMETER_COLLECTORS).counter(),
    row(GcTime, "jvm_gc_pause_milliseconds_sum", &[MICROMETER_OTLP]).summed(MICROMETER_COLLECTORS).form(Rate(1e3)),
    row(GcTime, "jvm_gc_collection_seconds_sum", &[JAVA_CLIENT]).only(r#"gc!~".* Cycles""#).summed("gc").counter(),
    row(GcTime, "go_gc_duration_seconds_sum", &[GO_CLIENT]).counter(),
    row(GcTime, "v8js_gc_duration_seconds_sum", &[NODE_RUNTIME]).summed("v8js_gc_type").counter(),
    row(GcTime, "nodejs_gc_duration_seconds_sum", &[NODE_CLIENT]).summed("kind").counter(),
    row(GcTime, "dotnet_gc_pause_time_seconds_total", &[DOTNET_RUNTIME]).counter(),
    row(GcTime, "process_runtime_dotnet_gc_duration_nanoseconds_total", &[DOTNET_RUNTIME]).form(Rate(1e9)),
    row(GcCount, "jvm_gc_duration_seconds_count", &[JAVA_AGENT]).only(JVM_PAUSES).summed(JVM_COLLECTORS).counter(),
    row(GcCount, "jvm_gc_pause_seconds_count", &[MICROMETER]).summed(MICROMETER_COLLECTORS).counter(),
    row(GcCount, "jvm_gc_pause_milliseconds_count", &[MICROMETER_OTLP]).summed(MICROMETER_COLLECTORS).counter(),
    row(GcCount, "jvm_gc_collection_seconds_count", &[JAVA_CLIENT]).only(r#"gc!~".* Cycles""#).summed("gc").counter(),
    row(GcCount, "go_gc_duration_seconds_count", &[GO_CLIENT]).counter(),
    row(GcCount, "v8js_gc_duration_seconds_count", &[NODE_RUNTIME]).summed("v8js_gc_type").counter(),
    row(GcCount, "nodejs_gc_duration_seconds_count", &[NODE_CLIENT]).summed("kind").counter(),
    row(GcCount, "cpython_gc_collections_total", &[PYTHON_SYSTEM])
        .summed("generation, cpython_gc_generation")
        .counter(),
    row(GcCount, "python_gc_collections_total", &[PYTHON_CLIENT]).summed("generation").counter(),
    row(GcCount, "dotnet_gc_collections_total", &[DOTNET_RUNTIME]).summed(DOTNET_GENERATIONS).counter(),
    row(GcCount, "process_runtime_dotnet_gc_collections_count_total", &[DOTNET_RUNTIME]).summed("generation").counter(),
    row(GcCount, "dotnet_collection_count_total", &[DOTNET_CLIENT]).only(r#"generation="0""#).counter(),
    row(Threads, "jvm_thread_count", &[JAVA_AGENT]).summed("jvm_thread_daemon, jvm_thread_state"),
    row(Threads, "jvm_threads_live_threads", &[MICROMETER]),
    row(Threads, "jvm_threads_live", &[MICROMETER_OTLP]),
    row(Threads, "jvm_threads_current", &[JAVA_CLIENT]),
    row(Threads, "go_goroutine_count", &[GO_RUNTIME]),
    row(Threads, "go_goroutines", &[GO_CLIENT]),
    row(Threads, "process_thread_count", &[PYTHON_SYSTEM, Sender::ANY_SDK]),
    row(Threads, "dotnet_thread_pool_thread_count_total", &[DOTNET_RUNTIME]),
    row(Threads, "dotnet_thread_pool_thread_count", &[DOTNET_RUNTIME]),
    row(Threads, "process_runtime_dotnet_thread_pool_threads_count", &[DOTNET_RUNTIME]),
    row(Threads, "process_num_threads", &[DOTNET_CLIENT]),
    row(Workers, "tomcat_threads_busy_threads", &[MICROMETER]).form(ShareOf("tomcat_threads_config_max_threads")),
    row(Workers, "tomcat_threads_busy", &[MICROMETER_OTLP]).form(ShareOf("tomcat_threads_config_max")),
    row(Workers, "jetty_threads_busy", &[MICROMETER]).form(ShareOf("jetty_threads_config_max")),
    row(Workers, "nodejs_eventloop_utilization_ratio", &[NODE_RUNTIME]),
    row(Workers, "nodejs_eventloop_utilization", &[NODE_RUNTIME]),
    row(Pool, "db_client_connection_count", &[NODE_PG, DOTNET_NPGSQL])
        .only(r#"db_client_connection_state="used""#)
        .by(POOL_NAME),
    row(Pool, "db_client_connections_usage", &[JAVA_AGENT, PYTHON_SQLALCHEMY]).only(r#"state="used""#).by("pool_name"),
    row(Pool, "hikaricp_connections_active", &[MICROMETER]).by("pool"),
    row(Pool, "r2dbc_pool_acquired_connections", &[MICROMETER]).by("name"),
    row(Pool, "db_sql_connection_open", &[GO_SQL]).only(r#"status="inuse""#),
    row(Pool, "go_sql_in_use_connections", &[GO_CLIENT]).by("db_name"),
    row(PoolLimit, "db_client_connection_max", &[DOTNET_NPGSQL]).by(POOL_NAME).form(Limit),
    row(PoolLimit, "db_client_connections_max", &[JAVA_AGENT]).by("pool_name").form(Limit),
    row(PoolLimit, "hikaricp_connections_max", &[MICROMETER]).by("pool").form(Limit),
    row(PoolLimit, "r2dbc_pool_max_allocated_connections", &[MICROMETER]).by("name").form(Limit),
    row(PoolLimit, "db_sql_connection_max_open", &[GO_SQL]).form(Limit),
    row(PoolLimit, "go_sql_max_open_connections", &[GO_CLIENT]).by("db_name").form(Limit),
    row(PoolWaiting, "db_client_connection_pending_requests", &[NODE_PG, DOTNET_NPGSQL]).by(POOL_NAME),
    row(PoolWaiting, "db_client_connections_pending_requests", &[JAVA_AGENT]).by("pool_name"),
    row(PoolWaiting, "hikaricp_connections_pending", &[MICROMETER]).by("pool"),
    row(PoolWaiting, "r2dbc_pool_pending_connections", &[MICROMETER]).by("name"),
    // Go reports the time of the waiting requests, whose rate is their mean number.
    row(PoolWaiting, "db_sql_connection_wait_duration_milliseconds_total", &[GO_SQL]).form(Rate(1e3)),
    row(PoolWaiting, "go_sql_wait_duration_seconds_total", &[GO_CLIENT]).by("db_name").counter(),
    row(BreakerOpen, "resilience4j_circuitbreaker_state", &[RESILIENCE4J])
        .only(BROKEN_STATES)
        .summed("state")
        .by("name"),
    // A container's memory comes first, because that is what its limit counts.
    row(Memory, "container_memory_working_set_bytes", &[]).only(NO_SANDBOX),
    row(Memory, "container_memory_usage_bytes", &[]).with_cache(),
    row(Memory, "container_memory_usage_total_bytes", &[]).with_cache(),
    row(Memory, "dotnet_process_memory_working_set_bytes", &[DOTNET_RUNTIME]),
    row(Memory, "process_memory_usage_bytes", &[PYTHON_SYSTEM, Sender::ANY_SDK]),
    row(Memory, "process_memory_usage", &[NODE_HOST]),
    row(Memory, "process_resident_memory_bytes", &[NODE_CLIENT, PYTHON_CLIENT, Sender::ANY_CLIENT]),
    row(MemoryLimit, "container_spec_memory_limit_bytes", &[]).only(NO_SANDBOX).form(Limit),
    row(MemoryLimit, "container_memory_usage_limit_bytes", &[]).form(Limit),
    row(Cpu, "container_cpu_usage_seconds_total", &[]).only(NO_SANDBOX).summed("cpu").counter(),
    row(Cpu, "container_cpu_time_seconds_total", &[]).only(BUSY_STATES).summed(CPU_STATES).counter(),
    row(Cpu, "process_cpu_time_seconds_total", &[PYTHON_SYSTEM, NODE_HOST, Sender::ANY_SDK])
        .only(BUSY_STATES)
        .summed(CPU_STATES)
        .counter(),
    row(Cpu, "process_cpu_seconds_total", &[Sender::ANY_CLIENT]).counter(),
    row(Cpu, "jvm_cpu_time_seconds_total", &[JAVA_AGENT]).counter(),
    row(Cpu, "process_cpu_time_ns_total", &[MICROMETER]).form(Rate(1e9)),
    row(Cpu, "dotnet_process_cpu_time_seconds_total", &[DOTNET_RUNTIME]).only(BUSY_STATES).summed(CPU_STATES).counter(),
    row(ProcessRestarts, "container_restarts_total", &[]),
    row(Uptime, "process_uptime_seconds", &[MICROMETER, Sender::ANY_SDK]),
    row(Uptime, "container_uptime_seconds", &[]),
    row(StartTime, "process_start_time_seconds", &[MICROMETER, Sender::ANY_CLIENT]),
];

const fn pushed(language: &'static str, name: &'static str) -> Sender {
    Sender { language, ..Sender::pushed(name, Role::Process) }
}

const fn scraped(language: &'static str, name: &'static str) -> Sender {
    Sender { language, ..Sender::scraped(name, Role::Process) }
}

const fn row(measurement: Measurement, metric: &'static str, senders: &'static [Sender]) -> Source {
    Source::new(measurement, metric, senders)
}
