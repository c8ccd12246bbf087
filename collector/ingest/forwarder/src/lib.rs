//! Forwards acknowledged requests to other OTLP endpoints: a central Outrigger, a Collector, or any other OTLP server.
//!
//! Each destination reads the entries of a signal from its own position in the write-ahead log, so nothing is held in
//! memory for it, and it resumes there after a restart.
//!
//! Always true:
//! - requests are forwarded unchanged, in log order, at least once: after a crash the last ones are sent again;
//! - an unresponsive destination never causes a sender to be refused. The log is kept for a destination up to a limit;
//!   beyond it the oldest requests are skipped and counted;
//! - a request that a destination refuses permanently is saved to a file with the reason, and later requests continue.
//!   An operator can see it, and resend it once the cause is fixed.
//!
//! Start at [`Forwarder::run`].

mod api;
mod cursor;
mod destination;
mod limits;
mod refused;

pub use api::{FORWARD_PATH, ForwardApi, operations};
pub use destination::{Destination, DestinationError};

use basics::{Clock, Disk, TenantName, error_chain};
use cursor::PositionFile;
use destination::Outcome;
use limits::{ATTEMPTS_BEFORE_PROBE, PAUSE, POLL_INTERVAL, SAVE_INTERVAL, STEP_BYTES, STEP_REQUESTS};
use parking_lot::{Mutex, MutexGuard};
use pipeline::{Ingest, LogReader, ReadRequests, SentRequest, Telemetry};
use refused::{KeptMetadata, RefusedStore};
use service::{Backoff, Shutdown, timers};
use std::collections::VecDeque;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

const NOT_KEPT: &str = "the log was trimmed before they were sent, or is damaged";

/// Statistics of one signal and one destination.
#[derive(Debug, Default)]
pub struct ForwardStats {
    /// Requests that the destination accepted.
    pub sent: AtomicU64,
    /// Requests that it refused permanently, entirely or in part.
    pub refused: AtomicU64,
    /// Requests that were trimmed from the log before they were sent, or that cannot be read.
    pub skipped: AtomicU64,
    /// Refused requests that expired, by age or by the size limits, before they were resent.
    pub expired: AtomicU64,
    /// Requests that wait.
    pub lag: AtomicU64,
    /// Refused requests that are kept.
    pub kept: AtomicU64,
}

/// The shared, observable state of one signal and one destination.
pub struct ForwardRoute {
    destination: String,
    signal: Telemetry,
    stats: ForwardStats,
    kept: Mutex<Arc<[KeptMetadata]>>,
    /// Why the last attempt has to be repeated.
    waiting_for: Mutex<Option<String>>,
    is_retry_wanted: AtomicBool,
}

impl ForwardRoute {
    /// The name of the destination in the configuration.
    pub fn destination(&self) -> &str {
        &self.destination
    }

    /// The signal that is forwarded.
    pub fn signal(&self) -> Telemetry {
        self.signal
    }

    /// Its statistics.
    pub fn stats(&self) -> &ForwardStats {
        &self.stats
    }

    fn waiting_for(&self) -> MutexGuard<'_, Option<String>> {
        self.waiting_for.lock()
    }

    fn kept(&self) -> Arc<[KeptMetadata]> {
        self.kept.lock().clone()
    }
}

/// The disk and clock that a forwarder uses.
#[derive(Clone)]
pub struct ForwardResources<'a> {
    /// Where its files are kept.
    pub disk: Arc<dyn Disk>,
    /// The directory of all destinations.
    pub dir: &'a Path,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// The clock by which refused requests expire.
    pub expiry_clock: Arc<dyn Clock>,
}

/// Forwards one signal to one destination.
pub struct Forwarder {
    ingest: Arc<Ingest>,
    destination: Arc<Destination>,
    tenants: Vec<TenantName>,
    clock: Arc<dyn Clock>,
    expiry_clock: Arc<dyn Clock>,
    reader: LogReader,
    cursor: PositionFile,
    refused: RefusedStore,
    /// Refused requests that are to be sent again, by their positions.
    retried: VecDeque<u64>,
    route: Arc<ForwardRoute>,
}

/// The final outcome of a request, after all retries.
enum FinalOutcome {
    Taken,
    /// Refused permanently, with the reason.
    Refused(String),
    /// Neither: the process is stopping, or the request was trimmed from the log.
    Left,
}

impl Forwarder {
    /// Resumes where the previous run stopped; a new destination starts at the end of the log. Without `tenants`, all
    /// tenants are forwarded.
    pub fn new(
        resources: ForwardResources<'_>,
        ingest: Arc<Ingest>,
        destination: Arc<Destination>,
        tenants: Vec<TenantName>,
    ) -> Forwarder {
        let ForwardResources { disk, dir, clock, expiry_clock } = resources;
        let signal = ingest.signal();
        let name = format!("{}-{}", destination.name(), signal.name());
        let (cursor, position) = PositionFile::open(disk.clone(), &dir.join(&name), ingest.log().kept());
        let reader = LogReader::new(ingest.log().clone(), signal, position);
        let refused = RefusedStore::open(disk, dir.join(format!("{name}.refused")), signal);
        let route = Arc::new(ForwardRoute {
            destination: destination.name().to_owned(),
            signal,
            stats: ForwardStats::default(),
            kept: Mutex::new(Arc::default()),
            waiting_for: Mutex::default(),
            is_retry_wanted: AtomicBool::new(false),
        });
        let retried = VecDeque::new();
        let mut forwarder =
            Forwarder { ingest, destination, tenants, clock, expiry_clock, reader, cursor, refused, retried, route };
        forwarder.note_kept();
        // Otherwise a crash before the first request is sent would make the next start skip it.
        forwarder.save();
        forwarder
    }

    /// Its observable state.
    pub fn route(&self) -> Arc<ForwardRoute> {
        self.route.clone()
    }

    /// Sends until the collector stops.
    pub async fn run(mut self, shutdown: Shutdown) {
        let mut saved = tokio::time::Instant::now();
        while !shutdown.is_requested() {
            let requests = match tokio::task::block_in_place(|| self.reader.read(STEP_REQUESTS, STEP_BYTES)) {
                Ok(ReadRequests { requests, skipped }) => {
                    self.note_skipped(skipped, NOT_KEPT);
                    requests
                }
                Err(error) => {
                    tracing::warn!(
                        destination = self.destination.name(),
                        error = error_chain(&error),
                        "cannot read the write-ahead log for a destination"
                    );
                    wait(timers::scaled(PAUSE.1), &shutdown).await;
                    continue;
                }
            };
            let is_idle = requests.is_empty() && self.reader.lag() == 0;
            for request in requests {
                if !self.forward(request, &shutdown).await {
                    break;
                }
            }
            let has_retried = self.retry_one(&shutdown).await;
            tokio::task::block_in_place(|| self.note());
            if saved.elapsed() >= timers::scaled(SAVE_INTERVAL) {
                saved = tokio::time::Instant::now();
                tokio::task::block_in_place(|| self.save());
            }
            if is_idle && !has_retried {
                wait(POLL_INTERVAL, &shutdown).await;
            }
        }
        // After a restart the signals of trimmed entries are unknown, so they are counted now.
        let skipped = self.reader.skip_trimmed();
        self.note_skipped(skipped, NOT_KEPT);
        tokio::task::block_in_place(|| self.save());
    }

    /// Forwards the next request of the log; false if the collector stops first, or the request was trimmed from the
    /// log.
    async fn forward(&mut self, request: SentRequest, shutdown: &Shutdown) -> bool {
        let tenant = self.ingest.tenants().name_for(request.tenant);
        let is_meant = self.tenants.is_empty() || tenant.as_ref().is_some_and(|tenant| self.tenants.contains(tenant));
        if request.is_empty() {
            self.note_skipped(1, "its entry in the log cannot be read");
        } else if is_meant && !request.is_recorded() {
            match self.send(&request, shutdown).await {
                FinalOutcome::Taken => {}
                FinalOutcome::Left => return false,
                FinalOutcome::Refused(reason) => {
                    let tenant = tenant.map_or_else(String::new, |tenant| tenant.to_string());
                    if !self.keep(&request, tenant, reason, shutdown).await {
                        return false;
                    }
                }
            }
        }
        self.reader.advance(&request);
        true
    }

    /// Sends a request until it is accepted or permanently refused.
    async fn send(&self, request: &SentRequest, shutdown: &Shutdown) -> FinalOutcome {
        let signal = self.ingest.signal();
        let stats = &self.route.stats;
        let mut backoff = Backoff::new(PAUSE.0, PAUSE.1);
        let mut failures = 0;
        let mut is_probed = false;
        loop {
            let outcome = tokio::select! {
                // It is unknown whether the request arrived, so it will be sent again.
                () = shutdown.requested() => return FinalOutcome::Left,
                outcome = self.destination.send(signal, request) => outcome,
            };
            self.note_outcome(&outcome);
            let is_healthy = std::mem::take(&mut is_probed);
            let hint = match outcome {
                Outcome::Taken => {
                    stats.sent.fetch_add(1, Ordering::Relaxed);
                    return FinalOutcome::Taken;
                }
                Outcome::TakenInPart(reason) | Outcome::Refused(reason) => return FinalOutcome::Refused(reason),
                Outcome::Later(_, hint) => hint,
                // A request that crashes the destination every time must not block all later ones.
                Outcome::Failed(reason) if is_healthy => {
                    return FinalOutcome::Refused(format!(
                        "{failures} attempts failed although an empty request is accepted: {reason}"
                    ));
                }
                Outcome::Failed(_) => {
                    failures += 1;
                    if failures >= ATTEMPTS_BEFORE_PROBE {
                        is_probed = tokio::select! {
                            () = shutdown.requested() => return FinalOutcome::Left,
                            is_taken = self.destination.accepts_empty_request(signal, request.format) => is_taken,
                        };
                    }
                    // An outage may just have ended, so the request gets one more attempt.
                    if is_probed {
                        continue;
                    }
                    None
                }
            };
            self.note_lag();
            let hint = hint.map(|hint| hint.clamp(PAUSE.0, PAUSE.1));
            let pause = timers::scaled(backoff.next_pause());
            wait(hint.unwrap_or(pause), shutdown).await;
            // The wait may last for hours, so check again whether the log still holds the request.
            if shutdown.is_requested() || !(self.is_refused_before(request) || self.reader.is_kept(request.position)) {
                return FinalOutcome::Left;
            }
        }
    }

    /// Shows why requests wait, and logs when that begins.
    fn note_outcome(&self, outcome: &Outcome) {
        let reason = match outcome {
            Outcome::Later(reason, _) | Outcome::Failed(reason) => Some(reason),
            Outcome::Taken | Outcome::TakenInPart(_) | Outcome::Refused(_) => None,
        };
        let before = std::mem::replace(&mut *self.route.waiting_for(), reason.cloned());
        if before.is_none()
            && let Some(reason) = reason
        {
            let destination = self.destination.name();
            let signal = self.ingest.signal().name();
            tracing::warn!(destination, signal, reason, "requests are queued for a destination");
        }
    }

    fn is_refused_before(&self, request: &SentRequest) -> bool {
        self.refused.kept().iter().any(|kept| kept.position == request.position)
    }

    /// Saves a refused request. While the disk fails, it stays in the log; false if the collector stops meanwhile.
    async fn keep(&mut self, request: &SentRequest, tenant: String, reason: String, shutdown: &Shutdown) -> bool {
        self.route.stats.refused.fetch_add(1, Ordering::Relaxed);
        // This log record is forwarded too. One about the process's own telemetry would be refused in turn, endlessly.
        if request.tenant != basics::TenantId::SELF {
            tracing::warn!(
                destination = self.destination.name(),
                signal = self.ingest.signal().name(),
                reason = &*reason,
                "a destination refused a request permanently; it is kept, see /api/v1/forward"
            );
        }
        let kept = KeptMetadata {
            position: request.position,
            tenant,
            refused_at: self.clock.now(),
            reason,
            body_bytes: request.body.len() as u64,
        };
        loop {
            let outcome = tokio::task::block_in_place(|| self.refused.keep(request, kept.clone()));
            let Err(error) = outcome else { break };
            tracing::error!(
                destination = self.destination.name(),
                error = %error,
                "cannot save a refused request; forwarding to this destination is paused until the disk recovers"
            );
            wait(timers::scaled(PAUSE.1 / 6), shutdown).await;
            if shutdown.is_requested() {
                return false;
            }
        }
        tokio::task::block_in_place(|| {
            self.refused.expire(self.expiry_clock.now());
            self.note_kept();
        });
        true
    }

    /// Resends one of the refused requests that an operator asked for. False when there is none.
    async fn retry_one(&mut self, shutdown: &Shutdown) -> bool {
        if self.route.is_retry_wanted.swap(false, Ordering::AcqRel) {
            self.retried = self.refused.kept().iter().map(|kept| kept.position).collect();
        }
        let Some(position) = self.retried.pop_front() else { return false };
        let Some(tenant) =
            self.refused.kept().iter().find(|kept| kept.position == position).map(|kept| kept.tenant.clone())
        else {
            return true;
        };
        let request = match tokio::task::block_in_place(|| self.refused.request(position)) {
            Ok(request) => request,
            Err(error) => {
                tracing::error!(destination = self.destination.name(), position, error = %error, "cannot read a refused request");
                return true;
            }
        };
        match self.send(&request, shutdown).await {
            FinalOutcome::Taken => {
                tokio::task::block_in_place(|| self.refused.forget(position));
                self.note_kept();
            }
            FinalOutcome::Refused(reason) => {
                self.keep(&request, tenant, reason, shutdown).await;
            }
            FinalOutcome::Left => {}
        }
        true
    }

    fn note_skipped(&self, requests: u64, why: &'static str) {
        if requests == 0 {
            return;
        }
        self.route.stats.skipped.fetch_add(requests, Ordering::Relaxed);
        tracing::warn!(
            destination = self.destination.name(),
            signal = self.ingest.signal().name(),
            requests,
            why,
            "requests were skipped for a destination"
        );
    }

    fn note(&mut self) {
        self.note_lag();
        let expired = self.refused.expired();
        self.refused.expire(self.expiry_clock.now());
        if self.refused.expired() != expired {
            self.note_kept();
        }
    }

    fn note_lag(&self) {
        self.route.stats.lag.store(self.reader.lag(), Ordering::Relaxed);
    }

    fn note_kept(&self) {
        let kept: Arc<[KeptMetadata]> = self.refused.kept().iter().cloned().collect();
        self.route.stats.kept.store(kept.len() as u64, Ordering::Relaxed);
        self.route.stats.expired.store(self.refused.expired(), Ordering::Relaxed);
        *self.route.kept.lock() = kept;
    }

    fn save(&mut self) {
        if let Err(error) = self.cursor.save(self.reader.position()) {
            tracing::warn!(
                destination = self.destination.name(),
                error = %error,
                "cannot save the position of a destination; some requests will be resent after a restart"
            );
        }
        basics::ignore_error(self.reader.release(), "the next seal trims the log");
    }
}

async fn wait(time: Duration, shutdown: &Shutdown) {
    tokio::select! {
        () = shutdown.requested() => {}
        () = tokio::time::sleep(time) => {}
    }
}
