//! The process's own telemetry: log lines, and logs, spans and metrics over OTLP.
//!
//! Everything begins as a record or span of `tracing`. The `filter` drops some; the rest goes to the `console`, and
//! through OpenTelemetry's SDK into bounded queues, one per signal and destination. A dedicated thread with its own
//! runtime drains them, so that exports neither wait for requests nor hold them up.
//!
//! | what | goes to |
//! |---|---|
//! | log records | standard error; with `self_logs` our own collector as tenant `_self`; the configured endpoint |
//! | spans of requests, in the trace of the caller | with `self_traces` our own collector, in the caller's tenant; the configured endpoint |
//! | metrics | `/metrics`; the configured endpoint |
//!
//! Always true:
//! - reporting never waits for an export; when a queue is full, the report is dropped and counted;
//! - telemetry never reports on itself: its thread, and the requests that deliver it, are silenced ([`quietly`]);
//! - no `OTEL_*` variable can change what is sent, or where.
//!
//! Start at [`init`]. A service creates a span with `tracing::info_span!` within a request, or with a [`SpanReport`].

mod config;
mod console;
mod endpoint;
mod error;
mod filter;
mod health;
mod log_export;
mod metric_export;
mod metrics;
mod outbox;
mod process;
mod quiet;
mod repeats;
pub(crate) mod request_span;
mod span_export;
mod span_report;
mod trace_context;

use parking_lot::Mutex;
use std::io::{self, IsTerminal};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant, SystemTime};

use basics::Clock;
use opentelemetry::KeyValue;
use opentelemetry::trace::TracerProvider;
use opentelemetry_appender_tracing::layer::OpenTelemetryTracingBridge;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::logs::SdkLoggerProvider;
use opentelemetry_sdk::trace::{Sampler, SdkTracerProvider, SpanData};
use tokio::sync::oneshot;
use tracing::Dispatch;
use tracing_subscriber::layer::SubscriberExt;

use crate::clock::{SystemClock, random_u64};
use crate::limits::{EXPORT_QUEUE_RECORDS, EXPORT_QUEUE_SPANS};
use crate::metrics::Registry;
use crate::secret::Secret;
use crate::tasks::Tasks;
use console::{Console, Sink};
use endpoint::Endpoint;
pub use filter::AUDIT_TARGET;
use filter::{SpansWanted, TelemetryFilter};
use health::{EXPORT_TARGET, SendHealth};
use log_export::{LogOutlets, LogReport, send_logs};
use metric_export::MetricSender;
use metrics::{Counts, SendCounts};
use outbox::{Inbox, Outbox, outbox};
pub use process::{cpu_times, resident_bytes, thread_cpu_time};
use quiet::aloud;
use repeats::Repeats;
use span_export::{SpanOutlet, send_spans, send_spans_home};

pub use config::{LogConfig, LogFormat, LogLevel, OtlpExportConfig, TelemetryConfig};
pub use error::TelemetryError;
pub use metrics::Metric;
pub use quiet::{is_quiet, quietly};
pub use span_report::{SpanKind, SpanReport};
pub use trace_context::TraceContext;

/// How often repeated records are summed up.
const SUMMARY_INTERVAL: Duration = Duration::from_secs(1);

/// The telemetry of a running process.
#[derive(Debug)]
pub struct Telemetry {
    config: TelemetryConfig,
    resource: Resource,
    started: SystemTime,
    counts: Counts,
    repeats: Arc<Repeats>,
    endpoint: Option<Endpoint>,
    /// Telemetry queued for our own collector until it has started.
    own_inboxes: Mutex<Option<OwnInboxes>>,
    own_logs: Option<Outbox<LogReport>>,
    logs: Option<Outbox<LogReport>>,
    spans: SpanOutlet,
    metrics: Mutex<Option<Arc<MetricSender>>>,
    thread: ExportThread,
}

/// The queues for our own collector.
#[derive(Debug)]
struct OwnInboxes {
    logs: Option<Inbox<LogReport>>,
    spans: Option<Inbox<SpanData>>,
}

/// The thread that exports, and its runtime.
#[derive(Debug)]
struct ExportThread {
    runtime: tokio::runtime::Handle,
    tasks: Tasks,
    stop: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

/// Starts log lines on standard error, and exports where they are configured. Call it once, before anything is logged.
///
/// # Errors
/// [`TelemetryError`]: the endpoint cannot be used, or telemetry is already running.
pub fn init(config: &TelemetryConfig) -> Result<Telemetry, TelemetryError> {
    let is_terminal = std::io::stderr().is_terminal();
    let has_colour = is_terminal && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty());
    let clock = Arc::new(SystemClock::new());
    let (telemetry, dispatch) = assemble(config, Box::new(std::io::stderr()), has_colour, clock)?;
    tracing::dispatcher::set_global_default(dispatch).map_err(|_| TelemetryError::Started)?;
    Ok(telemetry)
}

/// Does the work of [`init`], except for installing the result globally.
fn assemble(
    config: &TelemetryConfig,
    sink: Sink,
    has_colour: bool,
    clock: Arc<dyn Clock>,
) -> Result<(Telemetry, Dispatch), TelemetryError> {
    let (thread, speak) = ExportThread::start()?;
    let tasks = &thread.tasks;
    let entered = thread.runtime.enter();
    let resource = resource();
    let counts = Counts::default();
    let repeats = Arc::new(Repeats::default());

    let (own_logs, logs_home) =
        optional(config.self_logs, || outbox(EXPORT_QUEUE_RECORDS, counts.own_logs.queue_full.clone()));
    let (own_spans, spans_home) =
        optional(config.self_traces, || outbox(EXPORT_QUEUE_SPANS, counts.own_spans.queue_full.clone()));
    let endpoint = match config.otlp.endpoint.as_str() {
        "" => None,
        _ => Some(Endpoint::configured(&config.otlp)?),
    };
    let (logs, inbox) = optional(endpoint.is_some(), || outbox(EXPORT_QUEUE_RECORDS, counts.logs.queue_full.clone()));
    if let Some(endpoint) = &endpoint
        && let Some(inbox) = inbox
    {
        let health = health("logs", endpoint, &counts.logs);
        tasks.spawn("log export", send_logs(inbox, endpoint.log_exporter(&resource)?, health));
    }
    let (spans, inbox) = optional(endpoint.is_some(), || outbox(EXPORT_QUEUE_SPANS, counts.spans.queue_full.clone()));
    if let Some(endpoint) = &endpoint
        && let Some(inbox) = inbox
    {
        let health = health("spans", endpoint, &counts.spans);
        tasks.spawn("span export", send_spans(inbox, endpoint.span_exporter(&resource)?, health));
    }
    tasks.spawn("repeated records", say_what_was_held_back(Arc::clone(&repeats), Arc::clone(&clock)));

    let log_outboxes: Vec<_> = own_logs.iter().chain(&logs).cloned().collect();
    let log_bridge = (!log_outboxes.is_empty()).then(|| {
        let outlets = LogOutlets { outboxes: log_outboxes };
        OpenTelemetryTracingBridge::new(&SdkLoggerProvider::builder().with_log_processor(outlets).build())
    });
    let spans = SpanOutlet { own: own_spans, endpoint: spans };
    let span_bridge = spans.is_open().then(|| {
        let sampler = Sampler::ParentBased(Box::new(Sampler::TraceIdRatioBased(config.otlp.trace_share)));
        let provider = SdkTracerProvider::builder().with_sampler(sampler).with_span_processor(spans.clone()).build();
        let tracer = provider.tracer("outrigger");
        tracing_opentelemetry::layer()
            .with_tracer(tracer)
            .with_location(false)
            .with_threads(false)
            .with_tracked_inactivity(false)
    });
    let spans_wanted = match (&spans.own, &spans.endpoint) {
        (None, None) => SpansWanted::None,
        (Some(_), None) => SpansWanted::OfTenants,
        (_, Some(_)) => SpansWanted::All,
    };
    let filter = TelemetryFilter::new(config.log.level, spans_wanted, Arc::clone(&repeats), Arc::clone(&clock));
    let console = Console::new(config.log.format, has_colour, clock, sink);
    // The last layer runs first, and the others never see what it refuses.
    let subscriber = tracing_subscriber::registry().with(span_bridge).with(log_bridge).with(spans.clone());
    let subscriber = subscriber.with(console).with(filter);
    let dispatch = Dispatch::new(subscriber);

    drop(entered);
    basics::ignore_error(speak.send(dispatch.clone()).map_err(|_| "unheard"), "a thread that has ended says nothing");
    let telemetry = Telemetry {
        config: config.clone(),
        resource,
        started: SystemTime::now(),
        counts,
        repeats,
        endpoint,
        own_inboxes: Mutex::new(Some(OwnInboxes { logs: logs_home, spans: spans_home })),
        own_logs,
        logs,
        spans,
        metrics: Mutex::new(None),
        thread,
    };
    Ok((telemetry, dispatch))
}

impl Telemetry {
    /// Sends this process's log records and spans to its own collector, given an OTLP gRPC listener without TLS on
    /// loopback and our token for it ([`Auth::own_token`](crate::auth::Auth::own_token)). Earlier records are sent too.
    /// Does nothing if `self_logs` and `self_traces` are off.
    pub fn export_home(&self, endpoint: &str, token: &Secret<String>) {
        let held = self.own_inboxes.lock().take();
        let Some(OwnInboxes { logs, spans }) = held else { return };
        if (logs.is_some() || spans.is_some())
            && self
                .endpoint
                .as_ref()
                .is_some_and(|other: &Endpoint| other.address().trim_end_matches('/') == endpoint.trim_end_matches('/'))
        {
            tracing::warn!(
                endpoint,
                "telemetry.otlp.endpoint points to this process itself; use self_logs and self_traces instead"
            );
        }
        let _entered = self.thread.runtime.enter();
        let begun = Endpoint::local(endpoint, token).and_then(|home| {
            if let Some(inbox) = logs {
                let health = health("logs", &home, &self.counts.own_logs);
                self.thread.tasks.spawn("own log export", send_logs(inbox, home.log_exporter(&self.resource)?, health));
            }
            if let Some(inbox) = spans {
                let health = health("spans", &home, &self.counts.own_spans);
                let resource = self.resource.clone();
                self.thread.tasks.spawn("own span export", send_spans_home(inbox, home, resource, health));
            }
            Ok(())
        });
        if let Err(error) = begun {
            tracing::error!(target: EXPORT_TARGET, error = &error as &dyn std::error::Error, "this process's own logs and spans will not be stored");
        }
    }

    /// Adds the metrics of telemetry and of the process to `registry` ([`Metric`]), and exports the whole registry to
    /// the configured endpoint.
    pub fn report(&self, registry: &Registry) {
        self.counts.register(registry, Arc::clone(&self.repeats), self.started);
        let Some(endpoint) = &self.endpoint else { return };
        let health = health("metrics", endpoint, &self.counts.metrics);
        let sender = Arc::new(MetricSender::new(registry.clone(), endpoint.clone(), &self.resource, health));
        *self.metrics.lock() = Some(Arc::clone(&sender));
        let interval = self.config.otlp.metrics_interval.0;
        let _entered = self.thread.runtime.enter();
        self.thread.tasks.spawn("metric export", async move { sender.send_every(interval).await });
    }

    /// Waits until everything reported so far has been sent, or `within` has passed. Call it before the listeners stop,
    /// because our own collector is behind one of them.
    pub async fn flush(&self, within: Duration) {
        let flushed = tokio::time::timeout(within, self.queues().flush()).await;
        if flushed.is_err() {
            tracing::warn!(target: EXPORT_TARGET, "timed out flushing telemetry; continuing without it");
        }
    }

    /// Abandons further telemetry for our own collector, which has stopped, so that nothing waits for it.
    pub fn note_own_collector_stopped(&mut self) {
        self.own_logs = None;
        self.spans.own = None;
    }

    /// Sends what is left, for at most `deadline`, and ends the thread. The last step of stopping; log lines on
    /// standard error go on.
    pub fn shutdown(self, deadline: Duration) {
        let end = Instant::now() + deadline;
        let queues = self.queues();
        let metrics = self.metrics.lock().take();
        let (done, is_done) = std::sync::mpsc::sync_channel(1);
        {
            let _entered = self.thread.runtime.enter();
            self.thread.tasks.spawn("last words", async move {
                queues.flush().await;
                if let Some(metrics) = metrics {
                    metrics.send().await;
                }
                basics::ignore_error(done.try_send(()), "the deadline has passed, and the caller has stopped waiting");
            });
        }
        if is_done.recv_timeout(deadline).is_err() {
            tracing::warn!(target: EXPORT_TARGET, "timed out sending the remaining telemetry");
        }
        self.thread.stop(end);
    }

    fn queues(&self) -> Queues {
        // The queues for our own collector may not be drained yet; waiting for them would then never end.
        let is_held = self.own_inboxes.lock().is_some();
        let (own_logs, own_spans) =
            if is_held { (None, None) } else { (self.own_logs.clone(), self.spans.own.clone()) };
        Queues {
            logs: own_logs.into_iter().chain(self.logs.clone()).collect(),
            spans: own_spans.into_iter().chain(self.spans.endpoint.clone()).collect(),
        }
    }
}

/// The queues that are being drained.
struct Queues {
    logs: Vec<Outbox<LogReport>>,
    spans: Vec<Outbox<SpanData>>,
}

impl Queues {
    async fn flush(self) {
        for outbox in self.logs {
            outbox.flush().await;
        }
        for outbox in self.spans {
            outbox.flush().await;
        }
    }
}

impl ExportThread {
    /// Starts the thread. It logs through the dispatcher that is sent to it, and ends if the sender is dropped instead.
    fn start() -> Result<(ExportThread, oneshot::Sender<Dispatch>), TelemetryError> {
        let (give, given) = std::sync::mpsc::sync_channel(1);
        let (speak, dispatch) = oneshot::channel::<Dispatch>();
        let (stop, is_stopped) = oneshot::channel::<()>();
        // Made and dropped on its own thread: a runtime must not be dropped inside another, as a failing start would.
        let thread = std::thread::Builder::new()
            .name("telemetry".to_owned())
            .spawn(move || {
                let made = tokio::runtime::Builder::new_current_thread().enable_all().build();
                let given =
                    give.send(made.as_ref().map(|runtime| runtime.handle().clone()).map_err(|error| error.kind()));
                let Ok(runtime) = made else { return };
                let Ok(()) = given else { return };
                quietly(|| {
                    runtime.block_on(async {
                        let Ok(dispatch) = dispatch.await else { return };
                        let _speaks_as_the_process = tracing::dispatcher::set_default(&dispatch);
                        basics::ignore_error(is_stopped.await, "dropped without a shutdown is stopped as well");
                    });
                });
            })
            .map_err(TelemetryError::Thread)?;
        let runtime = given
            .recv()
            .map_err(|_| TelemetryError::Thread(io::ErrorKind::BrokenPipe.into()))?
            .map_err(|kind| TelemetryError::Thread(kind.into()))?;
        Ok((ExportThread { runtime, tasks: Tasks::new(), stop, thread }, speak))
    }

    /// Ends the thread, and abandons it if it does not end in time.
    fn stop(self, end: Instant) {
        basics::ignore_error(self.stop.send(()).map_err(|()| "unheard"), "the thread has ended already");
        while !self.thread.is_finished() && Instant::now() < end {
            std::thread::sleep(Duration::from_millis(1));
        }
        if self.thread.is_finished() && self.thread.join().is_err() {
            tracing::error!(thread = "telemetry", "thread panicked");
        }
    }
}

/// Both ends of a queue, if it is wanted.
fn optional<T>(is_wanted: bool, make: impl FnOnce() -> (Outbox<T>, Inbox<T>)) -> (Option<Outbox<T>>, Option<Inbox<T>>) {
    is_wanted.then(make).unzip()
}

fn health(signal: &'static str, endpoint: &Endpoint, counts: &SendCounts) -> SendHealth {
    SendHealth::new(signal, endpoint.address(), counts.sent.clone(), counts.send_failed.clone())
}

/// Describes this process. It starts empty, since the SDK's own detectors read `OTEL_RESOURCE_ATTRIBUTES`.
fn resource() -> Resource {
    let attributes = [
        KeyValue::new("service.name", "outrigger"),
        KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
        KeyValue::new("service.instance.id", format!("{:016x}", random_u64())),
        KeyValue::new("process.pid", i64::from(std::process::id())),
    ];
    Resource::builder_empty().with_attributes(attributes).build()
}

async fn say_what_was_held_back(repeats: Arc<Repeats>, clock: Arc<dyn Clock>) {
    let mut ticks = tokio::time::interval(SUMMARY_INTERVAL);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        for summary in repeats.summaries(clock.monotonic()) {
            let location = format!("{}:{}", summary.site.file, summary.site.line);
            let suppressed = summary.suppressed;
            aloud(|| tracing::warn!(suppressed, location = location.as_str(), "repeated log records were suppressed"));
        }
    }
}

#[cfg(test)]
mod tests;
