//! Starts the collector, and stops it in the order data flows.
//!
//! Start: bind the ports, find the end of the log, start the threads, serve the ports. From then on requests are
//! accepted, while the entries of the previous run are replayed. Stop: readiness, listeners, admission, log, store,
//! the writers of ClickHouse, publisher.

use crate::apps::WebApp;
use crate::bucket::{OpenBucket, publish};
use crate::clickhouse::InClickHouse;
use crate::components::{self, Components, RecordComponents, Resources};
use crate::config::{BridgesConfig, CollectorConfig, LocalBridges};
use crate::error::CollectorError;
use crate::ingestion_rules::WatchedRules;
use crate::listeners::{Addresses, Bound, Handlers, Listeners};
use crate::own_metrics::OwnMetrics;
use crate::readiness::Readiness;
use crate::share::{self, Storage};
use crate::threads::Threads;
use crate::{log_watch, metrics};
use api::Bridges;
use forwarder::ForwardApi;
use replication::Folder;
use scraper::Scraper;
use service::{BoxFuture, Health, ProcessContext, RequestMetrics, Shutdown, Tasks};
use sign_in::SignIn;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use ui::Endpoints;
use wal::Recovery;

/// A collector whose ports are bound and whose threads run. Clients that connect wait until it is served.
#[must_use = "a prepared collector answers no requests until it is served"]
pub struct PreparedCollector {
    components: Components,
    threads: Threads,
    bound: Bound,
    context: ProcessContext,
    bridges: BridgesConfig,
    ingestion_rules: Option<WatchedRules>,
    dashboard_folder: Option<dashboard_api::DashboardFolder>,
    beside: LocalBridges,
    scraper: Scraper,
    sign_in: SignIn,
    bucket: Option<InBucket>,
    clickhouse: Option<InClickHouse>,
    retention_notes: Vec<String>,
}

/// What a collector has besides when it has a bucket.
struct InBucket {
    open: OpenBucket,
    folder: Folder,
}

/// A running collector. End it with [`Collector::stop`]; if it is dropped instead, its threads run until the process
/// ends.
#[must_use = "a collector that is dropped is not stopped"]
pub struct Collector {
    components: Components,
    threads: Threads,
    listeners: Listeners,
    sign_in: SignIn,
    watch: Tasks,
    watch_shutdown: Shutdown,
    health: Health,
    addresses: Addresses,
    own_endpoint: String,
    clickhouse: Option<InClickHouse>,
}

impl PreparedCollector {
    /// The addresses it will listen on, with the actual ports.
    pub fn addresses(&self) -> Addresses {
        self.bound.addresses()
    }

    /// The syslog listeners, such as `udp://127.0.0.1:5514`.
    pub fn syslog_addresses(&self) -> Vec<String> {
        self.bound.syslog_addresses()
    }

    /// The name under which it publishes to its bucket.
    pub fn name_in_bucket(&self) -> Option<&str> {
        self.bucket.as_ref().map(|bucket| &**bucket.folder.name())
    }

    /// The largest request it will accept, in bytes.
    pub fn request_bytes_max(&self) -> u64 {
        self.components.logs.ingest.request_bytes_max()
    }

    /// Days until there is no space for more parts at the current rate; `None` when old parts expire by age first, or
    /// the rate is unknown.
    pub fn storage_left_days(&self) -> Option<f64> {
        let now = self.context.clock.now();
        let stores = self.components.signals().into_iter().map(|signal| (&*signal.store, signal.retention));
        let left = record_store::days_left(stores, now).into_iter().flatten();
        left.filter_map(|left| left.days).min_by(f64::total_cmp)
    }

    /// Says which retention is remembered, and which data this start removes or holds back; one sentence each.
    pub fn retention_notes(&self) -> &[String] {
        &self.retention_notes
    }

    /// Adds the bridges of this process, which the web UI shows unless the configuration names others.
    pub fn beside(self, beside: LocalBridges) -> PreparedCollector {
        PreparedCollector { beside, ..self }
    }

    /// Starts serving requests; this cannot fail. Must be called inside a runtime.
    pub fn serve(self) -> Collector {
        let PreparedCollector {
            components,
            threads,
            bound,
            context,
            bridges,
            ingestion_rules,
            dashboard_folder,
            beside,
            scraper,
            sign_in,
            bucket,
            mut clickhouse,
            retention_notes: _,
        } = self;
        let ProcessContext { budget, health, registry, .. } = &context;
        let signals: Vec<RecordComponents> = components.signals().into_iter().cloned().collect();
        metrics::show(
            registry,
            metrics::MetricSources {
                signals,
                metrics: components.metrics.clone(),
                expiry: components.expiry.clone(),
                forwarded: components.forwarded.clone(),
                alert_receivers: components.alert_receivers.clone(),
                bucket: bucket.as_ref().map(|bucket| bucket.open.clone()),
                clock: context.clock.clone(),
            },
        );
        metrics::show_scraper(registry, scraper.targets());
        let addresses = bound.addresses();
        let own_endpoint = bound.own_endpoint();
        let Addresses { otlp_grpc, otlp_http, web } = addresses;
        let scheme = if context.tls.is_some() { "https" } else { "http" };
        // An address such as 0.0.0.0 leads nowhere from another machine.
        components
            .book
            .own_url
            .get_or_init(|| if web.ip().is_unspecified() { String::new() } else { format!("{scheme}://{web}") });
        let queue = if bridges.queues.is_empty() { beside.queue_address } else { None };
        let [caches, queues] = bridges.settings(beside);
        let web = WebApp {
            api: components.api.clone(),
            bridges: Bridges::new(caches, queues, budget.clone()),
            forward: ForwardApi::new(components.forwarded.iter().cloned()),
            targets: scraper.targets(),
            sign_in: sign_in.clone(),
            receiver: components.otlp.clone(),
            endpoints: Endpoints {
                otlp_grpc,
                otlp_http,
                web,
                queue,
                has_tls: context.tls.is_some(),
                has_credentials: context.auth.is_configured(),
            },
            health: health.clone(),
            readiness: Readiness::new(&context, components.log.clone())
                .with_publisher(components.publisher.clone())
                .with_clickhouse(clickhouse.as_ref().map(|clickhouse| clickhouse.presence.clone())),
            registry: registry.clone(),
            metrics: RequestMetrics::new(registry, "web"),
        };
        let listeners = bound.serve(Handlers { otlp: components.otlp.clone(), web }, &context);
        listeners.scrape(scraper);
        let watch = Tasks::new();
        let watch_shutdown = Shutdown::new();
        watch.spawn("log watch", log_watch::run(components.log.clone(), budget.clone(), watch_shutdown.clone()));
        if let Some(file) = ingestion_rules {
            let rules = components.metrics.ingest.active_rules().clone();
            watch.spawn("ingestion rules", file.watch(rules, watch_shutdown.clone()));
        }
        watch.spawn("saved ingestion rules", components.ingestion_rules.clone().follow(watch_shutdown.clone()));
        if let Some(folder) = dashboard_folder {
            let store = components.dashboards.clone();
            watch.spawn("dashboards", crate::provisioned_dashboards::watch(folder, store, watch_shutdown.clone()));
        }
        if let Some(InBucket { open, .. }) = &bucket {
            watch.spawn("bucket probe", open.clone().probe_later(watch_shutdown.clone()));
            if let Some(publisher) = &components.publisher {
                metrics::show_publisher(registry, publisher.clone());
            }
        }
        if let Some(clickhouse) = &mut clickhouse {
            metrics::show_clickhouse(registry, clickhouse.presence.clone(), context.clock.clone());
            clickhouse.start();
        }
        let own_metrics = OwnMetrics {
            registry: registry.clone(),
            fleet: components.metrics.fleet.clone(),
            history: components.metrics.history.clone(),
            ingest: components.metrics.ingest.clone(),
            rules: components.book.clone(),
            clock: context.clock.clone(),
            // Collectors in containers all listen on the same address.
            instance: match (&bucket, &clickhouse) {
                (Some(bucket), _) => bucket.folder.name().to_string(),
                (None, Some(clickhouse)) => clickhouse.name().to_owned(),
                (None, None) => addresses.web.to_string(),
            },
        };
        watch.spawn("own metrics", own_metrics.run(watch_shutdown.clone()));
        let health = health.clone();
        Collector {
            components,
            threads,
            listeners,
            sign_in,
            watch,
            watch_shutdown,
            health,
            addresses,
            own_endpoint,
            clickhouse,
        }
    }
}

impl Collector {
    /// Binds the ports, opens the data on disk and starts the threads. Must be called inside a runtime.
    ///
    /// # Errors
    /// When one of these steps fails; nothing is left running.
    pub fn prepare(
        config: &CollectorConfig,
        context: ProcessContext,
    ) -> BoxFuture<'_, Result<PreparedCollector, CollectorError>> {
        Box::pin(Collector::open(config, context))
    }

    async fn open(config: &CollectorConfig, context: ProcessContext) -> Result<PreparedCollector, CollectorError> {
        let scrape = config.scrape.settings().ok_or(CollectorError::NoShard)?;
        let bound = Bound::bind(config, &context)?;
        let sign_in = SignIn::open(&config.sign_in, &context)?;
        let mut index = None;
        if let Some(bucket) = &config.bucket {
            let open = OpenBucket::open(bucket, &context).await?;
            index = Some((publish::prepare(&open, &context).await?, open));
        }
        let ingestion_rules = config.ingestion_rules.as_deref().map(WatchedRules::new);
        let ProcessContext { disk, clock, budget, salt_seed, .. } = &context;
        let resources =
            Resources { disk: disk.clone(), clock: clock.clone(), budget: budget.clone(), salt_seed: *salt_seed };
        let (mut components, mut workers) =
            components::open(config.component_settings(context.data_dir.clone(), budget.limit_bytes())?, resources)?;
        // Only an interrupted restore leaves an open directory vacant. The next restore would delete what it took in.
        if replication::is_vacant(&**disk, &context.data_dir) {
            return Err(CollectorError::HalfRestored { data_dir: context.data_dir.clone() });
        }
        log_recovery(&workers.recovery);
        let clickhouse = InClickHouse::connect(config.clickhouse.as_ref(), &mut components, &context).await?;
        let bucket = index.map(|(folder, open)| InBucket { open, folder });
        match &bucket {
            Some(InBucket { open, folder }) => publish::connect(open, folder, &mut components, &context).await?,
            None => publish::start_without_bucket(&components, &context)?,
        }
        let storage = bucket
            .as_ref()
            .map(|bucket| Storage::Bucket(bucket.open.bucket.clone()))
            .or(clickhouse.as_ref().map(InClickHouse::storage));
        share::connect(storage, &components, &mut workers, &context);
        components.book.awaits_own_metrics.store(true, Ordering::Release);
        let retention_notes = components.expiry.begin();
        let threads = Threads::start(&components, workers).await?;
        Ok(PreparedCollector {
            retention_notes,
            scraper: Scraper::new(scrape, components.otlp.clone(), &context),
            components,
            threads,
            bound,
            context,
            bridges: config.bridges.clone(),
            ingestion_rules,
            dashboard_folder: config.dashboards.settings(),
            beside: LocalBridges::default(),
            sign_in,
            bucket,
            clickhouse,
        })
    }

    /// Starts everything and returns once requests are accepted. Must be called inside a runtime.
    ///
    /// # Errors
    /// As for [`Collector::prepare`].
    pub async fn start(config: &CollectorConfig, context: ProcessContext) -> Result<Collector, CollectorError> {
        Collector::prepare(config, context).await.map(PreparedCollector::serve)
    }

    /// The addresses it listens on, with the actual ports.
    pub fn addresses(&self) -> Addresses {
        self.addresses
    }

    /// Where this process sends its own telemetry to: OTLP gRPC without TLS, on this machine.
    pub fn own_endpoint(&self) -> &str {
        &self.own_endpoint
    }

    /// Waits for a fatal error and returns it. The process should then stop and be restarted.
    pub async fn failed(&mut self) -> CollectorError {
        self.threads.failed().await
    }

    /// Stops in the order data flows, and returns the names of the tasks and threads that missed the deadline. These
    /// lose no data: everything acknowledged is in the log.
    pub async fn stop(self, deadline: Duration) -> Vec<&'static str> {
        let end = Instant::now() + deadline;
        self.health.wait_for("collector", "stopping");
        // Clients get only part of the time, so the log is closed cleanly whatever they do. Open-ended streams would
        // keep the listeners from stopping.
        self.components.api.end_streams();
        let mut late = self.listeners.stop_otlp(time_left(end).mul_f32(0.6)).await;
        late.extend(self.listeners.stop_web(time_left(end).mul_f32(0.3)).await);
        late.extend(self.sign_in.stop(time_left(end).mul_f32(0.2)).await);
        self.watch_shutdown.request();
        late.extend(self.watch.join(time_left(end).mul_f32(0.1)).await);
        self.components.log.stop_admission();
        late.extend(self.threads.stop_forwarders(time_left(end).mul_f32(0.2)).await);
        late.extend(self.threads.stop_log(&self.components, time_left(end).mul_f32(0.7)).await);
        late.extend(self.threads.stop_store(&self.components, time_left(end).mul_f32(0.7)).await);
        if let Some(clickhouse) = &self.clickhouse {
            late.extend(clickhouse.stop(time_left(end).mul_f32(0.6)).await);
        }
        let share = if self.components.publisher.is_some() { 0.5 } else { 1.0 };
        late.extend(self.threads.stop_parts(time_left(end).mul_f32(share)).await);
        late.extend(self.threads.stop_publisher(&self.components, time_left(end)).await);
        late
    }
}

/// Returns the time until `end`, or zero once it has passed.
fn time_left(end: Instant) -> Duration {
    end.saturating_duration_since(Instant::now())
}

fn log_recovery(recovery: &Recovery) {
    if recovery.segments > 0 {
        let Recovery { first, next, segments, live_bytes, torn_bytes, .. } = recovery;
        let first = first.0;
        let next = next.0;
        tracing::info!(first, next, segments, live_bytes, torn_bytes, "write-ahead log opened");
    }
    for lost in &recovery.lost {
        let first = lost.first.0;
        let last = lost.last.0;
        let file = lost.path.display().to_string();
        tracing::error!(
            first,
            last,
            file = file.as_str(),
            "the write-ahead log is damaged, acknowledged entries are lost"
        );
    }
    for file in &recovery.damaged_files {
        let file = file.display().to_string();
        tracing::error!(
            file = file.as_str(),
            "a file of the write-ahead log is damaged; it is kept: do not delete it, and check the disk"
        );
    }
    if recovery.is_position_lost {
        tracing::warn!(
            "the position file of the write-ahead log was lost; entries that were already trimmed may be read again"
        );
    }
}

#[cfg(test)]
mod tests;
