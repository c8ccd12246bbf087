//! `INFO`: server information in the format that Redis clients and dashboards read. Counts are those of the caller's
//! tenant, or of all tenants for an administrator; keys and calls of each command are always the tenant's.

use crate::cache::Cache;
use crate::tenants::Turn;
use crate::tenants::counters::Counters;
use cache_scripts::REDIS_VERSION;

/// The requested sections; without any, all except `Commandstats`.
pub(super) fn text(cache: &Cache, turn: &Turn<'_>, database: usize, is_admin: bool, wanted: &[Vec<u8>]) -> String {
    let local_counters = Counters::from_engine(&turn.engine, turn.tally);
    let counters = if is_admin { cache.tenants.counters_beside(turn.tenant(), local_counters) } else { local_counters };
    let clients = if is_admin { cache.clients.count() } else { cache.clients.for_tenant(turn.tenant()).len() };
    let sections: [(&str, &dyn Fn() -> Vec<String>); 10] = [
        ("Server", &|| server(cache)),
        ("Clients", &|| client_section(cache, &counters, clients)),
        ("Memory", &|| memory(cache, turn, &counters, policy(turn, database))),
        ("Persistence", &|| vec!["loading:0".to_owned(), "async_loading:0".to_owned()]),
        ("Stats", &|| stats(cache, turn, &counters, is_admin)),
        ("Replication", &|| replication(cache)),
        ("CPU", &|| cpu(is_admin)),
        ("Commandstats", &|| turn.statistics.lines()),
        ("Cluster", &|| vec!["cluster_enabled:0".to_owned()]),
        ("Keyspace", &|| keyspace(turn)),
    ];
    let texts = sections.iter().filter(|(name, _)| is_section_wanted(wanted, name));
    texts.map(|(name, lines)| format!("# {name}\r\n{}\r\n\r\n", lines().join("\r\n"))).collect()
}

/// Whether the reply includes a section, by its name or as part of a group.
fn is_section_wanted(wanted: &[Vec<u8>], name: &str) -> bool {
    let is_default = wanted.is_empty() || names_section(wanted, "default");
    names_section(wanted, name)
        || names_section(wanted, "all")
        || names_section(wanted, "everything")
        || (is_default && name != "Commandstats")
}

/// Whether the request names a section, ignoring ASCII case.
fn names_section(wanted: &[Vec<u8>], name: &str) -> bool {
    wanted.iter().any(|word| word.eq_ignore_ascii_case(name.as_bytes()))
}

/// The processor time of the whole process. It includes the work of all tenants, so only an administrator sees it.
fn cpu(is_admin: bool) -> Vec<String> {
    let times = if is_admin { service::telemetry::cpu_times().unwrap_or_default() } else { Default::default() };
    ["user", "sys"].iter().zip(times).map(|(name, time)| format!("used_cpu_{name}:{:.6}", time.as_secs_f64())).collect()
}

fn server(cache: &Cache) -> Vec<String> {
    let uptime = cache.clock.now().since(cache.since).as_secs();
    vec![
        format!("redis_version:{REDIS_VERSION}"),
        format!("outrigger_version:{}", env!("CARGO_PKG_VERSION")),
        "redis_mode:standalone".to_owned(),
        format!("os:{}", std::env::consts::OS),
        "arch_bits:64".to_owned(),
        format!("process_id:{}", std::process::id()),
        format!("run_id:{}", cache.run_id),
        format!("tcp_port:{}", cache.port),
        format!("uptime_in_seconds:{uptime}"),
        format!("uptime_in_days:{}", uptime / 86_400),
    ]
}

fn client_section(cache: &Cache, counters: &Counters, count: usize) -> Vec<String> {
    vec![
        format!("connected_clients:{count}"),
        format!("maxclients:{}", cache.slots.total_max()),
        format!("blocked_clients:{}", counters.waiting),
        format!("tracking_clients:{}", counters.tracking_clients),
    ]
}

/// The `maxmemory-policy` that comes nearest for a database. Job libraries warn unless it is `noeviction`.
pub(super) fn policy(turn: &Turn<'_>, database: usize) -> &'static str {
    if turn.engine.may_evict_in(database) { "allkeys-lfu" } else { "noeviction" }
}

fn memory(cache: &Cache, turn: &Turn<'_>, counters: &Counters, policy: &str) -> Vec<String> {
    let memory = &cache.tenants.shared().settings.memory;
    let bytes = counters.counts.bytes;
    vec![
        format!("used_memory:{bytes}"),
        format!("used_memory_rss:{}", service::telemetry::resident_bytes().unwrap_or(0)),
        format!("used_memory_dataset:{bytes}"),
        format!("number_of_cached_scripts:{}", turn.tenant().scripts.count()),
        format!("maxmemory:{}", memory.bytes_max()),
        format!("maxmemory_policy:{policy}"),
    ]
}

fn stats(cache: &Cache, turn: &Turn<'_>, counters: &Counters, is_admin: bool) -> Vec<String> {
    let (accepted, refused) = if is_admin { cache.clients.totals() } else { (0, 0) };
    let counts = counters.counts;
    let (readings, prefixes) = turn.engine.tracked_readings_and_prefixes();
    vec![
        format!("total_connections_received:{accepted}"),
        format!("rejected_connections:{refused}"),
        format!("total_commands_processed:{}", counters.tally.total()),
        format!("total_error_replies:{}", counters.tally.refused),
        format!("expired_keys:{}", counts.expired),
        format!("evicted_keys:{}", counts.evicted),
        format!("keyspace_hits:{}", counts.hits),
        format!("keyspace_misses:{}", counts.misses),
        format!("tracking_total_keys:{}", counters.tracked_keys),
        format!("tracking_total_items:{readings}"),
        format!("tracking_total_prefixes:{prefixes}"),
    ]
}

fn replication(cache: &Cache) -> Vec<String> {
    let lines = ["role:master", "connected_slaves:0", "master_failover_state:no-failover"];
    let mut lines: Vec<String> = lines.into_iter().map(str::to_owned).collect();
    lines.push(format!("master_replid:{}", cache.run_id));
    lines.push("master_repl_offset:0".to_owned());
    lines
}

fn keyspace(turn: &Turn<'_>) -> Vec<String> {
    let counts = turn.engine.key_counts();
    counts.iter().map(|(number, keys, timed)| format!("db{number}:keys={keys},expires={timed},avg_ttl=0")).collect()
}
