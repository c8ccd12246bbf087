//! Starts everything, waits for a stop signal, and stops it in the order data flows.

use super::credentials::Credentials;
use super::data_version::{self, Downgrade};
use super::services::{PreparedServices, ServiceSelection, Services};
use super::start_text::{CollectorFacts, EmbeddedCacheFacts, StartFacts, program_name};
use crate::config::{self, ConfigArgs, LoadedConfig, OutriggerConfig};
use crate::failure::Failure;
use crate::signals::{Hangup, Signals};
use basics::{ErrorClass, MemoryBudget, OsDisk};
use clap::Args;
use service::clock::random_u64;
use service::descriptors::{ConnectionPlan, raise_open_files_limit};
use service::telemetry::Telemetry;
use service::{
    Connections, ExitCode, Health, ProcessContext, Registry, Server, Shutdown, SystemClock, Tasks, machine, telemetry,
    timers,
};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// With a lower limit of open files, the process serves fewer connections than it could.
const OPEN_FILES_WANTED: u64 = 4_096;
/// How long stopping may take, with telemetry but without saving the cache: a container engine kills after ten seconds.
const STOP_DEADLINE: Duration = Duration::from_secs(8);
/// The part of it for flushing telemetry, once before the listeners stop and once at the end.
const FLUSH_DEADLINE: Duration = Duration::from_millis(500);
/// The services that report to the collector may take this long; the collector has the rest.
const BRIDGES_DEADLINE: Duration = Duration::from_secs(3);
/// How long unfinished searches may delay the exit.
const RUNTIME_DEADLINE: Duration = Duration::from_millis(200);

/// Runs until the process is told to stop.
pub(crate) fn run(args: &StartArgs, chosen: ServiceSelection) -> Result<(), Failure> {
    let speedup = std::env::var_os(timers::SPEEDUP_VARIABLE);
    timers::set_speedup(speedup.as_deref()).map_err(|error| Failure::new(ErrorClass::Invalid, &error))?;
    let mut loaded = config::load(&args.config)?;
    if let Some(data_dir) = &args.data_dir {
        loaded.config.data_dir.clone_from(data_dir);
    }
    if let Some(url) = &args.bucket {
        loaded.config.collector.bucket.get_or_insert_with(|| collector::BucketConfig::new(url)).url.clone_from(url);
    }
    // Before any service opens its files.
    let downgrade = if args.allow_downgrade { Downgrade::Allowed } else { Downgrade::Refused };
    let directories = data_version::directories(&loaded.config.data_dir, chosen);
    super::unfinished::refuse_unfinished(&loaded.config.data_dir)?;
    data_version::refuse_newer(&OsDisk, &directories, crate::VERSION, downgrade)?;
    if let Some(path) = loaded.config.security.token_file_to_create() {
        super::token_file::create_file(path)?;
    }
    let credentials = Credentials::open(&loaded.config)?;
    if credentials.has_secrets()
        || loaded.config.collector.sign_in.oidc.is_some()
        || loaded.config.collector.bucket.is_some()
    {
        // The memory of this process holds keys, so a crash must not write it to a file.
        service::platform::forbid_core_dumps();
    }
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .thread_name("outrigger")
        .on_thread_park(service::note_thread_idle)
        .build();
    let runtime = runtime.map_err(|error| Failure::unavailable(format!("cannot start threads: {error}")))?;
    let outcome = runtime.block_on(live(&loaded, chosen, credentials));
    runtime.shutdown_timeout(RUNTIME_DEADLINE);
    outcome
}

/// The part of a run between its first log record and its last.
async fn live(loaded: &LoadedConfig, chosen: ServiceSelection, credentials: Credentials) -> Result<(), Failure> {
    let mut about_us = loaded.config.telemetry.clone();
    if !chosen.collector {
        about_us.self_logs = false;
        about_us.self_traces = false;
    }
    let mut telemetry = telemetry::init(&about_us).map_err(|error| Failure::new(error.class(), &error))?;
    service::tasks::install_panic_hook(|| ());
    if timers::speedup() > 1 {
        tracing::warn!(
            variable = timers::SPEEDUP_VARIABLE,
            factor = timers::speedup(),
            "timers are shortened, which is meant only for tests"
        );
    }
    let outcome = serve(loaded, chosen, credentials, &telemetry).await;
    telemetry.note_own_collector_stopped();
    telemetry.shutdown(FLUSH_DEADLINE);
    outcome
}

async fn serve(
    loaded: &LoadedConfig,
    chosen: ServiceSelection,
    credentials: Credentials,
    telemetry: &Telemetry,
) -> Result<(), Failure> {
    let config = &loaded.config;
    // Signals are handled from here on, so that one during a long start causes a clean stop rather than a kill.
    let mut signals = Signals::listen()?;
    let mut hangup = Hangup::listen()?;
    let context = context(config, &credentials, memory_budget_bytes(config));
    let registry = context.registry.clone();
    let prepared = PreparedServices::prepare(chosen, config, &context).await?;
    // Only now, so that the previous version can go on after an upgrade that failed to start.
    data_version::record(&OsDisk, &data_version::directories(&config.data_dir, chosen), crate::VERSION);
    // Printed first, so that the text is complete by the time any request is served.
    print_start(&facts(loaded, &credentials, &prepared));
    let mut services = prepared.serve();
    telemetry.report(&registry);
    if let Some(collector) = &services.collector {
        telemetry.export_home(collector.own_endpoint(), credentials.auth.own_token());
        for problem in config.collector.rules.warnings(&credentials.auth) {
            tracing::warn!(problem = &*problem, "rules may not work as intended");
        }
    }

    let tasks = Tasks::new();
    let shutdown = Shutdown::new();
    tasks.spawn("event loop watch", service::watch_loop("main", registry.clone(), shutdown.clone()));
    tasks.spawn("memory purge", allocator::purge_above(context.budget.limit_bytes(), shutdown.clone()));
    tasks.spawn("credentials watch", credentials.watch(shutdown.clone()));
    let failure = tokio::select! {
        name = signals.next() => {
            tracing::info!(signal = name, "stopping");
            None
        }
        () = hangup.next() => {
            tracing::info!(signal = "SIGHUP", "stopping");
            None
        }
        failure = services.failed() => {
            tracing::error!(error = failure.message.as_str(), "stopping, because a service has failed");
            Some(failure)
        }
    };
    tasks.spawn("second signal", end_at_once(signals, shutdown.clone()));
    stop(services, telemetry).await;
    shutdown.request();
    tasks.join(RUNTIME_DEADLINE).await;
    failure.map_or(Ok(()), Err)
}

/// What the services of a process share.
pub(crate) fn context(config: &OutriggerConfig, credentials: &Credentials, budget_bytes: u64) -> ProcessContext {
    let budget = MemoryBudget::new(budget_bytes).with_headroom();
    let registry = Registry::new();
    let plan = connection_plan(config);
    ProcessContext {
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
        registry,
    }
}

/// Stops the services that report to the collector, flushes their telemetry, then stops the collector.
async fn stop(mut services: Services, telemetry: &Telemetry) {
    let begun = Instant::now();
    let mut late = services.stop_bridges(BRIDGES_DEADLINE).await;
    // Saving a large cache takes longer than its deadline, and must not take the collector's time.
    let end = Instant::now() + STOP_DEADLINE - FLUSH_DEADLINE - begun.elapsed().min(BRIDGES_DEADLINE);
    telemetry.flush(FLUSH_DEADLINE).await;
    late.extend(services.stop_collector(end.saturating_duration_since(Instant::now())).await);
    if late.is_empty() {
        tracing::info!("stopped");
    } else {
        let late = late.join(", ");
        tracing::warn!(late = late.as_str(), "shutdown timed out; acknowledged data is safe in the write-ahead log");
    }
}

/// As many connections as there are descriptors for.
fn connection_plan(config: &OutriggerConfig) -> ConnectionPlan {
    let open_files_max = raise_open_files_limit();
    // With a backend, each client may need its own backend connection.
    let per_cache_client = if config.cache.backend.url.is_some() { 2 } else { 1 };
    let plan = ConnectionPlan::within(open_files_max, per_cache_client);
    let ConnectionPlan { per_port, page, cache_clients } = plan;
    if open_files_max < OPEN_FILES_WANTED {
        tracing::warn!(
            open_files_max,
            connections_per_port = per_port,
            connections_of_page = page,
            cache_clients,
            "the open file limit is low, which limits connections; raise it with LimitNOFILE or `ulimit -Hn`"
        );
    }
    plan
}

fn memory_budget_bytes(config: &OutriggerConfig) -> u64 {
    config.memory.budget.bytes(machine::memory_bytes())
}

/// Exits immediately on a second signal. Only cache keys that are not durable are lost by that.
async fn end_at_once(mut signals: Signals, shutdown: Shutdown) {
    tokio::select! {
        name = signals.next() => {
            tracing::warn!(signal = name, "received a second signal, exiting immediately");
            std::process::exit(ExitCode::Fine.number());
        }
        () = shutdown.requested() => {}
    }
}

fn facts(loaded: &LoadedConfig, credentials: &Credentials, prepared: &PreparedServices) -> StartFacts {
    let config = &loaded.config;
    let bucket = config.collector.bucket.as_ref();
    let collector = prepared.collector.as_ref().map(|collector| CollectorFacts {
        addresses: collector.addresses(),
        syslog: collector.syslog_addresses(),
        scrape_files: config.collector.scrape.files.iter().map(|file| file.display().to_string()).collect(),
        storage_left_days: collector.storage_left_days(),
        retention_notes: collector.retention_notes().to_vec(),
        wal_budget_bytes: config.collector.wal.budget.0,
        request_bytes_max: collector.request_bytes_max(),
        keeps_own_logs: config.telemetry.self_logs,
        oidc: config.collector.sign_in.oidc.clone(),
        bucket: bucket.zip(collector.name_in_bucket()).map(|(bucket, name)| (bucket.url.clone(), name.to_owned())),
    });
    let keys_bytes_max = config.cache.keys_bytes_max(memory_budget_bytes(config));
    StartFacts {
        collector,
        embedded_cache: config.cache.backend.url.is_none().then_some(EmbeddedCacheFacts {
            keys_bytes_max,
            when_full: prepared
                .cache_proxy
                .as_ref()
                .map_or(cache_proxy::WhenFull::Evict, cache_proxy::PreparedProxy::when_full),
            saves_on_stop: config.cache.save_on_stop,
        }),
        cache_proxy: prepared.cache_proxy.as_ref().map(cache_proxy::PreparedProxy::addresses),
        queue_bridge: prepared.queue_bridge.as_ref().map(queue_bridge::PreparedBridge::addresses),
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

/// The absolute path, which is valid from any working directory.
fn readable(dir: &Path) -> String {
    let whole = dir.canonicalize().unwrap_or_else(|_| dir.to_owned());
    service::escape::escaped(&whole.display().to_string()).into_owned()
}

/// Prints the start text to standard output, and logs a record for log collectors.
fn print_start(facts: &StartFacts) {
    let mut stdout = std::io::stdout().lock();
    let written = stdout.write_all(facts.text().as_bytes()).and_then(|()| stdout.flush());
    basics::ignore_error(written, "standard output is closed; the process runs anyway");
    let collector = facts.collector.as_ref().map(|collector| collector.addresses);
    tracing::info!(
        version = crate::VERSION,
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

/// The options of a start.
#[derive(Debug, Args)]
pub(crate) struct StartArgs {
    #[command(flatten)]
    pub(crate) config: ConfigArgs,
    /// Path to the data directory; overrides `data_dir` in the configuration
    #[arg(long, visible_alias = "data", value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,
    /// Also store data in this bucket (s3://BUCKET/PREFIX)
    #[arg(long, value_name = "URL")]
    pub(crate) bucket: Option<String>,
    /// Allow starting on data written by a later patch release, such as 0.1.0 after 0.1.1
    #[arg(long, env = "OUTRIGGER_ALLOW_DOWNGRADE")]
    pub(crate) allow_downgrade: bool,
}

#[cfg(test)]
mod tests;
