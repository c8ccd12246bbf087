//! Follows and writes the catalogue and the announcements, and decides when a replica has started.

use super::BrokerBackend;
use crate::broker::{Broker, Log, LogRecord};
use crate::catalogue::{Catalogue, Change, Record};
use crate::limits::{ANNOUNCE_INTERVAL, BROKER_DEADLINE, OPEN_DEADLINE, REPLICA_TIMEOUT, RETRY_PAUSE, SPREAD_DEADLINE};
use crate::replicas::{Announcement, queue_hash};
use crate::requirements::{Severity, Workload};
use basics::ignore_error;
use queue_backend::{BackendError, QueueBackend};
use service::clock::random_u64;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, timeout};

/// The part of the process that is not ready without the broker.
const HEALTH_PART: &str = "queue";
/// Shortest time between two announcements.
/// A burst of new sessions or definitions therefore shares one announcement.
const ANNOUNCE_PAUSE: Duration = Duration::from_millis(20);
/// Different reasons that are logged for one outage.
/// The limit keeps an error whose text varies from flooding the log.
const LOGGED_REASONS_MAX: usize = 8;

/// What a replica knows since its start.
#[derive(Debug, Clone, Default)]
pub(super) struct Startup {
    has_catalogue: bool,
    has_replicas: bool,
    /// Why the last attempt to reach the broker failed.
    error: Option<String>,
    /// The reasons that were logged during this outage.
    logged: Vec<String>,
}

impl Startup {
    fn is_done(&self) -> bool {
        self.has_catalogue && self.has_replicas
    }
}

impl BrokerBackend {
    pub(super) fn has_started(&self) -> bool {
        self.startup.borrow().is_done()
    }

    /// Waits until the catalogue and the other replicas are known, unless the broker is known to be unreachable.
    pub(super) async fn wait_until_started(&self) -> Result<(), BackendError> {
        if self.has_started() {
            return Ok(());
        }
        let mut startup = self.startup.subscribe();
        let decided =
            timeout(OPEN_DEADLINE, startup.wait_for(|now| now.is_done() || now.error.is_some())).await.is_ok();
        match self.startup.borrow().clone() {
            startup if startup.is_done() => Ok(()),
            Startup { error: Some(reason), .. } if decided => {
                Err(self.kind().unavailable(format!("{reason}; check the broker and queue.backend.url")))
            }
            Startup { .. } => Err(self.kind().unavailable("the queue-bridge is still connecting")),
        }
    }

    pub(super) fn report_health(&self) {
        let Some(health) = &self.health else { return };
        // A broker that blocks publishers also blocks announcements. The replica stays ready then, because only a ready
        // replica gets the pulls that drain the queues and end the blocking.
        if self.has_started() && (self.is_connected() || self.broker.blocks_publishers()) {
            return health.ready(HEALTH_PART);
        }
        let error = self.startup.borrow().error.clone().map(|error| format!(": {error}")).unwrap_or_default();
        health.wait_for(HEALTH_PART, format!("connecting to {}{error}", self.kind().name()));
    }

    /// Writes a change of the name `key`, and waits until this replica has read it back. The others get a moment to read it
    /// too, so that a client finds its change at any of them.
    pub(super) async fn write(&self, key: &str, change: Change) -> Result<(), BackendError> {
        // The nonce is registered before the append, because the reader may see the record before the append returns.
        let nonce = random_u64();
        let (sender, read_back) = oneshot::channel();
        {
            let mut awaited = self.awaited.lock();
            awaited.retain(|_, sender| !sender.is_closed());
            awaited.insert(nonce, sender);
        }
        self.append(key, Record { nonce, change }).await?;
        let offset = timeout(BROKER_DEADLINE, read_back).await.ok().and_then(Result::ok);
        let offset = offset.ok_or_else(|| self.kind().unavailable("the catalogue cannot be read"))?;
        let spread = async {
            loop {
                // The waiter is created before the check, so an announcement between the two is not missed.
                let heard = self.heard.notified();
                if self.replicas.lock().have_read(offset) {
                    return;
                }
                heard.await;
            }
        };
        ignore_error(timeout(SPREAD_DEADLINE, spread).await, "a slow replica reads it later");
        Ok(())
    }

    async fn append(&self, key: &str, record: Record) -> Result<(), BackendError> {
        let json = serde_json::to_vec(&record).map_err(|_| BackendError::Internal)?;
        self.broker.append(Log::Catalogue, key, &json).await
    }

    pub(super) async fn follow_catalogue(self: Arc<Self>) {
        loop {
            let Err(error) = self.read_catalogue().await;
            self.note_failure(&error).await;
        }
    }

    /// Reads the catalogue from its beginning, switches to it once it is complete, and then follows it.
    async fn read_catalogue(&self) -> Result<Infallible, BackendError> {
        let mut reader = self.broker.follow(Log::Catalogue).await?;
        // The reader cannot tell where the log ends, so a marker is appended: reading it back proves that all earlier
        // records were read. Requests use the old catalogue until then, and never see a partly replayed one.
        let mut fresh = Catalogue::default();
        let marker = random_u64();
        let marked = self.append("marker", Record { nonce: marker, change: Change::Marker }).await;
        let mut read_back = Vec::new();
        loop {
            match timeout(if marked.is_ok() { BROKER_DEADLINE } else { SPREAD_DEADLINE }, reader.next()).await {
                Ok(record) => match apply(&mut fresh, &record?) {
                    Some(nonce) if nonce == marker => break,
                    nonce => read_back.extend(nonce.filter(|nonce| self.awaited.lock().contains_key(nonce))),
                },
                // A broker that is out of memory refuses the marker, and needs consumers to recover. So a starting
                // replica takes silence for the end of the log. A running one keeps the catalogue that it has.
                Err(_) if marked.is_err() && !fresh.subscriptions.is_empty() && !self.has_started() => break,
                Err(_) => {
                    return Err(marked
                        .err()
                        .unwrap_or_else(|| self.kind().unavailable("the catalogue cannot be read")));
                }
            }
        }
        if marked.is_ok() {
            self.complete_catalogue(&mut fresh).await?;
        }
        self.require_own_catalogue(fresh.owner.as_deref()).await;
        // Switch to the new catalogue, and follow the log from here on.
        let mut offset = fresh.offset;
        *self.catalogue.write() = fresh;
        self.startup.send_modify(|startup| {
            startup.has_catalogue = true;
            startup.error = None;
        });
        loop {
            // Sessions are updated before a writer is released, so its next pull sees the change. The announcement
            // tells writers at other replicas how far this one has read.
            self.reconcile_sessions();
            self.announce.notify_one();
            for sender in read_back.drain(..).filter_map(|nonce| self.awaited.lock().remove(&nonce)) {
                ignore_error(sender.send(offset).map_err(|_| "gone"), "its writer has given up");
            }
            let record = reader.next().await?;
            offset = record.offset;
            read_back.extend(apply(&mut self.catalogue.write(), &record));
        }
    }

    /// Writes what a newly read catalogue lacks: its owner, and the definitions that the broker has lost.
    async fn complete_catalogue(&self, fresh: &mut Catalogue) -> Result<(), BackendError> {
        let mut missing = self.catalogue.read().missing_from(fresh);
        if !missing.is_empty() {
            tracing::warn!(
                count = missing.len(),
                "the broker has lost definitions of the queue; they are written again"
            );
        }
        if let Some(user) = &self.unnamed_user
            && fresh.owner.is_none()
        {
            missing.push((format!("owner/{user}"), Change::Owner { user: user.clone() }));
        }
        for (key, change) in missing {
            self.append(&key, Record { nonce: random_u64(), change: change.clone() }).await?;
            fresh.apply(change);
        }
        Ok(())
    }

    /// Stops a starting replica for good, and never returns, if the catalogue belongs to another unnamed installation.
    async fn require_own_catalogue(&self, owner: Option<&str>) {
        let Some((owner, user)) = owner.zip(self.unnamed_user.as_deref()) else { return };
        if owner == user || self.has_started() {
            return;
        }
        let reason = format!(
            "the broker already has an unnamed installation, of the user {owner:?}; set queue.backend.installation to a \
             name of your own, or to `default` to join that installation"
        );
        tracing::error!(error = reason.as_str(), "the queue-bridge does not start");
        self.stop.request();
        self.startup.send_modify(|startup| startup.error = Some(reason));
        self.report_health();
        std::future::pending().await
    }

    pub(super) async fn follow_replicas(self: Arc<Self>) {
        loop {
            let Err(error) = self.read_announcements().await;
            self.note_failure(&error).await;
        }
    }

    async fn read_announcements(&self) -> Result<Infallible, BackendError> {
        let mut reader = self.broker.follow(Log::Replicas).await?;
        let began = Instant::now();
        let mut echoed_at = began;
        self.announce.notify_one();
        loop {
            // The timeout keeps the checks below running while no announcement arrives.
            if let Ok(record) = timeout(ANNOUNCE_INTERVAL, reader.next()).await
                && let Ok(announcement) = serde_json::from_slice::<Announcement>(&record?.value)
            {
                let is_own = announcement.id == self.address.id;
                if is_own {
                    echoed_at = Instant::now();
                }
                self.replicas.lock().hear(announcement, self.context.clock.monotonic());
                self.heard.notify_waiters();
                // Hearing our own announcement proves that both writing and reading work, which ends an outage.
                if is_own
                    && self.has_started()
                    && self.startup.send_if_modified(|startup| {
                        startup.error = None;
                        !std::mem::take(&mut startup.logged).is_empty()
                    })
                {
                    tracing::info!(broker = self.kind().name(), "the queue-bridge has reached its broker");
                }
            }
            // A replica whose publishes are blocked never hears itself. It starts anyway once any running replica would
            // have been heard.
            let is_complete = self.replicas.lock().is_complete() || began.elapsed() > REPLICA_TIMEOUT;
            if is_complete
                && self.startup.send_if_modified(|startup| !std::mem::replace(&mut startup.has_replicas, true))
            {
                self.announce.notify_one();
            }
            self.report_health();
            // A reader gets no error when others delete its exchange or binding. A new reader declares them again.
            if echoed_at.elapsed() > BROKER_DEADLINE && !self.broker.blocks_publishers() {
                reader = self.broker.follow(Log::Replicas).await?;
                echoed_at = Instant::now();
            }
        }
    }

    pub(super) async fn keep_announcing(self: Arc<Self>) {
        // The reader creates the log, and wakes this task.
        self.announce.notified().await;
        loop {
            if let Err(error) = self.announce_once().await {
                self.note_failure(&error).await;
            }
            sleep(ANNOUNCE_PAUSE).await;
            // Listening time is measured by our own announcements, so frequent ones let start-up finish sooner.
            let interval = if self.has_started() { ANNOUNCE_INTERVAL } else { ANNOUNCE_INTERVAL / 10 };
            ignore_error(timeout(interval - ANNOUNCE_PAUSE, self.announce.notified()).await, "it is time anyway");
        }
    }

    pub(super) async fn announce_once(&self) -> Result<(), BackendError> {
        let mut claims = Vec::new();
        {
            // A claim moves between the two tables only while the first is locked, or is in both meanwhile.
            let sessions = self.sessions.lock();
            claims.extend(sessions.iter().map(|(queue, claim)| (queue_hash(queue), claim.since.0)));
            claims.extend(self.suspended.lock().iter().map(|(queue, claim)| (queue_hash(queue), claim.since.0)));
        }
        let catalogue_offset = self.catalogue.read().offset;
        let announcement = Announcement {
            id: self.address.id,
            authority: self.address.authority.clone(),
            certificate: self.address.certificate.clone(),
            token: self.address.token.expose().clone(),
            is_serving: self.has_started() && !self.stop.is_requested(),
            catalogue_offset,
            claims,
        };
        let json = serde_json::to_vec(&announcement).map_err(|_| BackendError::Internal)?;
        self.broker.append(Log::Replicas, &self.address.id.to_string(), &json).await
    }

    /// Logs each new reason for an outage, and pauses.
    async fn note_failure(&self, error: &BackendError) {
        let reason = error.reason();
        let mut is_first = false;
        self.startup.send_modify(|Startup { error, logged, .. }| {
            is_first = logged.len() < LOGGED_REASONS_MAX && !logged.contains(&reason);
            if is_first {
                logged.push(reason.clone());
            }
            *error = Some(reason.clone());
        });
        if is_first {
            let broker = self.kind().name();
            let error = reason.as_str();
            tracing::warn!(broker, error, "the queue-bridge cannot reach its broker, and keeps trying");
        }
        self.report_health();
        sleep(RETRY_PAUSE).await;
    }
}

/// Reads the topics and subscriptions of an installation, without writing to the broker.
///
/// # Errors
/// When the broker cannot be reached, or refuses.
pub async fn read_workload(broker: &dyn Broker) -> Result<Workload, BackendError> {
    let mut catalogue = Catalogue::default();
    if broker.has_catalogue().await? {
        let mut reader = broker.follow(Log::Catalogue).await?;
        // Without a marker, silence has to count as the end.
        while let Ok(record) = timeout(SPREAD_DEADLINE, reader.next()).await {
            apply(&mut catalogue, &record?);
        }
    }
    Ok(Workload {
        // The catalogue does not say which topics are only consumed.
        published: catalogue.topics.into_keys().map(|topic| (topic, Severity::Warning)).collect(),
        queues: catalogue.subscriptions.values().map(|subscription| subscription.queue.clone()).collect(),
    })
}

/// Applies a record, and returns its nonce. One that this version cannot read is skipped.
fn apply(catalogue: &mut Catalogue, record: &LogRecord) -> Option<u64> {
    // The offset advances for a skipped record too, because writers at other replicas wait for it.
    catalogue.offset = record.offset;
    let applied = serde_json::from_slice(&record.value).ok().and_then(|Record { nonce, change }| {
        catalogue.apply(change)?;
        Some(nonce)
    });
    if applied.is_none() {
        tracing::warn!(offset = record.offset, "a record of the queue's catalogue cannot be read, and is skipped");
    }
    applied
}
