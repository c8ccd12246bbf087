//! Starts everything, waits for the wish to stop, and stops it in the order data flows.

use crate::command_line::StartArgs;
use crate::config::{self, Loaded, OutriggerConfig};
use crate::credentials::Credentials;
use crate::failure::Failure;
use crate::houses::{Chosen, Houses, PreparedHouses};
use crate::start_text::{CollectorFacts, StartFacts, program_name};
use basics::{ErrorClass, MemoryBudget, OsDisk};
use service::clock::random_u64;
use service::descriptors::{ConnectionPlan, raise_open_files_limit};
use service::telemetry::Telemetry;
use service::{
    Connections, ExitCode, Health, Registry, Server, Shutdown, Surroundings, SystemClock, Tasks, machine, telemetry,
};
use std::io::Write;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::signal::unix::{Signal, SignalKind, signal};

/// Below this many open files there are fewer connections than the process could serve.
const OPEN_FILES_WANTED: u64 = 4_096;
/// How long stopping may take, telemetry included: a container engine kills after ten seconds.
const STOP_DEADLINE: Duration = Duration::from_secs(8);
/// Of it, for telemetry before the listeners stop, and at the very end.
const FLUSH_DEADLINE: Duration = Duration::from_millis(500);
/// The houses that report to the collector may take this long; the collector has the rest.
const BRIDGES_DEADLINE: Duration = Duration::from_secs(3);
/// How long what is left of searches may hold up the end.
const RUNTIME_DEADLINE: Duration = Duration::from_millis(200);

/// Runs until the process is told to stop.
pub(crate) fn run(args: &StartArgs, chosen: Chosen) -> Result<(), Failure> {
    let mut loaded = config::load(&args.config)?;
    if let Some(data_dir) = &args.data_dir {
        loaded.config.data_dir.clone_from(data_dir);
    }
    let credentials = Credentials::open(&loaded.config)?;
    if credentials.has_secrets() {
        forbid_core_dumps();
    }
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().thread_name("outrigger").build();
    let runtime = runtime.map_err(|error| Failure::unavailable(format!("cannot start threads: {error}")))?;
    let outcome = runtime.block_on(live(&loaded, chosen, credentials));
    runtime.shutdown_timeout(RUNTIME_DEADLINE);
    outcome
}

/// From the first log record to the last.
async fn live(loaded: &Loaded, chosen: Chosen, credentials: Credentials) -> Result<(), Failure> {
    let mut about_us = loaded.config.telemetry.clone();
    if !chosen.collector {
        (about_us.self_logs, about_us.self_traces) = (false, false);
    }
    let mut telemetry = telemetry::init(&about_us).map_err(|error| Failure::of(error.class(), &error))?;
    service::tasks::install_panic_hook(|| ());
    let outcome = serve(loaded, chosen, credentials, &telemetry).await;
    telemetry.note_own_collector_stopped();
    telemetry.shutdown(FLUSH_DEADLINE);
    outcome
}

async fn serve(
    loaded: &Loaded,
    chosen: Chosen,
    credentials: Credentials,
    telemetry: &Telemetry,
) -> Result<(), Failure> {
    let config = &loaded.config;
    // Heard from here on, so that a stop during a long start is a stop and no kill.
    let mut signals = Signals::listen()?;
    let (budget, registry) = (MemoryBudget::new(memory_budget_bytes(config)), Registry::new());
    let plan = connection_plan(config);
    let surroundings = Surroundings {
        disk: Arc::new(OsDisk),
        clock: Arc::new(SystemClock::new()),
        server: Server::within(&budget, &plan, &registry),
        cache_clients: Connections::new(plan.cache_clients, plan.cache_clients),
        budget,
        salt_seed: random_u64(),
        data_dir: config.data_dir.clone(),
        auth: credentials.auth.clone(),
        guard: credentials.guard.clone(),
        tls: credentials.tls.clone(),
        health: Health::new(),
        registry: registry.clone(),
    };
    let prepared = PreparedHouses::prepare(chosen, config, &surroundings).await?;
    // Told first, so that whoever gets an answer finds the text printed.
    tell_start(&facts(loaded, &credentials, &prepared));
    let mut houses = prepared.serve();
    telemetry.report(&registry);
    if let Some(collector) = &houses.collector {
        telemetry.export_home(collector.own_endpoint(), credentials.auth.own_token());
    }

    let (tasks, shutdown) = (Tasks::new(), Shutdown::new());
    tasks.spawn("watch of the event loop", service::watch_loop("main", registry.clone(), shutdown.clone()));
    tasks.spawn(
        "return of freed memory",
        crate::allocator::purge_above(surroundings.budget.limit_bytes(), shutdown.clone()),
    );
    tasks.spawn("watch of credentials", credentials.watch(shutdown.clone()));
    let failure = tokio::select! {
        name = signals.next() => {
            tracing::info!(signal = name, "stopping");
            None
        }
        failure = houses.failed() => {
            tracing::error!(error = failure.message.as_str(), "stopping, because a service cannot go on");
            Some(failure)
        }
    };
    tasks.spawn("second signal", end_at_once(signals, shutdown.clone()));
    stop(houses, telemetry).await;
    shutdown.request();
    tasks.join(RUNTIME_DEADLINE).await;
    failure.map_or(Ok(()), Err)
}

/// Stops who reports to the collector, sends what they said, then stops the collector.
async fn stop(mut houses: Houses, telemetry: &Telemetry) {
    let end = Instant::now() + STOP_DEADLINE - FLUSH_DEADLINE;
    let mut late = houses.stop_bridges(BRIDGES_DEADLINE).await;
    telemetry.flush(FLUSH_DEADLINE).await;
    late.extend(houses.stop_collector(end.saturating_duration_since(Instant::now())).await);
    if late.is_empty() {
        tracing::info!("stopped");
    } else {
        let late = late.join(", ");
        tracing::warn!(
            late = late.as_str(),
            "stopped without waiting longer; what was acknowledged is in the write-ahead log"
        );
    }
}

/// As many connections as there are descriptors for.
fn connection_plan(config: &OutriggerConfig) -> ConnectionPlan {
    let open_files_max = raise_open_files_limit();
    // Before a backend a client may need a connection there of its own.
    let per_cache_client = if config.cache.backend.url.is_some() { 2 } else { 1 };
    let plan = ConnectionPlan::within(open_files_max, per_cache_client);
    let ConnectionPlan { per_port, page, cache_clients } = plan;
    if open_files_max < OPEN_FILES_WANTED {
        tracing::warn!(
            open_files_max,
            connections_per_port = per_port,
            connections_of_page = page,
            cache_clients,
            "few files may be open, so there are few connections; LimitNOFILE or `ulimit -Hn` raise the hard limit"
        );
    }
    plan
}

fn memory_budget_bytes(config: &OutriggerConfig) -> u64 {
    config.memory.budget.bytes(machine::memory_bytes())
}

/// The wishes to stop.
struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    fn listen() -> Result<Signals, Failure> {
        let listen = |kind| {
            let cannot = |error| Failure::of(ErrorClass::Unavailable, &error);
            signal(kind).map_err(cannot)
        };
        Ok(Signals { terminate: listen(SignalKind::terminate())?, interrupt: listen(SignalKind::interrupt())? })
    }

    async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
        }
    }
}

/// Whoever asks a second time does not want to wait. What was acknowledged is in the log either way.
async fn end_at_once(mut signals: Signals, shutdown: Shutdown) {
    tokio::select! {
        name = signals.next() => {
            tracing::warn!(signal = name, "second signal, ending at once");
            std::process::exit(ExitCode::Fine.number());
        }
        () = shutdown.requested() => {}
    }
}

/// Memory of this process holds keys; none of it is to be written to a file by a crash.
fn forbid_core_dumps() {
    use rustix::process::{DumpableBehavior, set_dumpable_behavior};
    let forbidden = set_dumpable_behavior(DumpableBehavior::NotDumpable);
    basics::carry_on(forbidden, "where it cannot be forbidden, the machine decides about core dumps");
}

fn facts(loaded: &Loaded, credentials: &Credentials, prepared: &PreparedHouses) -> StartFacts {
    let config = &loaded.config;
    let collector = prepared.collector.as_ref().map(|collector| CollectorFacts {
        addresses: collector.addresses(),
        room_left_days: collector.room_left_days(),
        wal_budget_bytes: config.collector.wal.budget.0,
        request_bytes_max: collector.request_bytes_max(),
        keeps_own_logs: config.telemetry.self_logs,
    });
    let keys_bytes_max = config.cache.keys_bytes_max(memory_budget_bytes(config));
    StartFacts {
        collector,
        embedded_cache: config.cache.backend.url.is_none().then_some((keys_bytes_max, config.cache.when_full)),
        cache_proxy: prepared.cache_proxy.as_ref().map(cache_proxy::Prepared::addresses),
        queue_bridge: prepared.queue_bridge.as_ref().map(queue_bridge::Prepared::addresses),
        data_dir: readable(&config.data_dir),
        configuration: loaded.source.to_string(),
        memory_budget_bytes: memory_budget_bytes(config),
        memory_budget_written: config.memory.budget.to_string(),
        has_tls: credentials.tls.is_some(),
        wants_certificates: credentials.tls.as_ref().is_some_and(|tls| tls.asks_for_certificates()),
        has_tokens: credentials.token_count().is_some(),
        program: program_name(std::env::args().next().as_deref()),
    }
}

/// The whole path, so that it is found from anywhere.
fn readable(dir: &Path) -> String {
    let whole = dir.canonicalize().unwrap_or_else(|_| dir.to_owned());
    service::escape::escaped(&whole.display().to_string()).into_owned()
}

/// Text for a person on standard output, and a record for whoever collects records.
fn tell_start(facts: &StartFacts) {
    let mut stdout = std::io::stdout().lock();
    let written = stdout.write_all(facts.text().as_bytes()).and_then(|()| stdout.flush());
    basics::carry_on(written, "nobody reads standard output; the process runs all the same");
    let collector = facts.collector.as_ref().map(|collector| collector.addresses);
    tracing::info!(
        version = env!("CARGO_PKG_VERSION"),
        otlp_grpc = collector.map(|addresses| tracing::field::display(addresses.otlp_grpc)),
        otlp_http = collector.map(|addresses| tracing::field::display(addresses.otlp_http)),
        web = collector.map(|addresses| tracing::field::display(addresses.web)),
        cache = facts.cache_proxy.map(|addresses| tracing::field::display(addresses.resp)),
        cache_http = facts.cache_proxy.map(|addresses| tracing::field::display(addresses.http)),
        queue = facts.queue_bridge.map(|addresses| tracing::field::display(addresses.http)),
        data_dir = facts.data_dir.as_str(),
        memory_budget_bytes = facts.memory_budget_bytes,
        "started"
    );
}

#[cfg(test)]
mod tests;
