//! Deletes across collectors. Only its owner changes a store, so a delete is an object in the owner's inbox.
//!
//! Every process reads every inbox from the `inbox_next` of the owner's state on, and hides the records and samples of those
//! requests. The owner also applies them, in order, and then publishes a state with a higher `inbox_next`.
//!
//! Always true:
//! - the numbers of an inbox have no gaps from `inbox_next` on;
//! - a process stops hiding a request only after the store that it reads has the tombstone;
//! - a delete of series whose search keeps failing is applied by the hashes that it carries, so later requests do not wait for it;
//! - applying a request again changes nothing, so a crash before the next state is harmless.
//!
//! Start at [`Inboxes::send`] and [`Inboxes::apply`].

use crate::format::{DELETE_BYTES_MAX, DeleteRequest, Deleted, FormatError};
use crate::keys::Folder;
use crate::published::{ReadError, find_end};
use basics::{ErrorClass, TenantId, TenantName, Timestamp, error_chain, ignore_error};
use bucket::{Bucket, BucketError, Created};
use engine::{DeletedSeries, Peer};
use futures_util::future::{BoxFuture, join_all};
use metric_store::MetricReplica;
use model::CollectorId;
use parking_lot::{Mutex, MutexGuard};
use pipeline::TenantDirectory;
use record_store::{RecordStore, first_sequence_of};
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::Notify;

/// Each inbox is asked for its next object this often, and a request that cannot be applied is tried again.
const INBOX_INTERVAL: Duration = Duration::from_secs(1);
/// A delete waits this long for the owners, and then names them in its response.
const INBOX_WAIT: Duration = Duration::from_secs(8);
/// After this many attempts an owner no longer waits for the records of a request to reach its store.
const INBOX_APPLY_ATTEMPTS: u64 = 60;
/// After this many failed searches an owner deletes only the series that the sender of the request has found.
const INBOX_SEARCH_ATTEMPTS: u64 = 5;
/// Most requests that wait for one owner. Further deletes of its data are refused.
const INBOX_REQUESTS_MAX: usize = 1_024;
/// The same limit for the records of those requests; the last one may exceed it.
const INBOX_RECORDS_MAX: usize = engine::limits::HIDDEN_RECORDS_MAX;

/// Deletes samples of the own collector: those of a tenant that match a selector and lie in a range of milliseconds. With
/// hashes, it deletes the samples of those series without a search.
pub type DeleteSeries = dyn Fn(TenantName, Vec<String>, (i64, i64), Option<Vec<u128>>) -> BoxFuture<'static, Result<(), (ErrorClass, String)>>
    + Send
    + Sync;

/// Why a delete did not reach its owner.
#[derive(Debug, thiserror::Error)]
pub enum InboxError {
    /// The bucket failed.
    #[error(transparent)]
    Bucket(#[from] BucketError),
    /// The owner's state or inbox cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The owner has left the bucket.
    #[error("collector {0} is no longer in the bucket")]
    Gone(Arc<str>),
    /// The owner has not applied many earlier deletes.
    #[error("too many deletes are pending for collector {0}; start it, or adopt it")]
    Full(Arc<str>),
}

/// The inboxes of all collectors, as far as this process has read them.
pub struct Inboxes {
    bucket: Bucket,
    tenants: Arc<TenantDirectory>,
    known: Mutex<BTreeMap<Arc<str>, Inbox>>,
    changed: Notify,
}

/// The requests that the stores of one collector do not reflect yet.
struct Inbox {
    folder: Folder,
    owner: CollectorId,
    /// `None` when the stores number their tenants as this process does.
    peer: Option<Arc<Peer>>,
    stores: [Weak<RecordStore>; 2],
    /// Only that of a replica: an owner applies a delete of series at once.
    metrics: Weak<MetricReplica>,
    /// The number of the first request.
    first: u64,
    /// By number. `None` stands for a damaged one.
    requests: BTreeMap<u64, Option<Arc<DeleteRequest>>>,
    is_failing: bool,
}

impl InboxError {
    /// The class of the error, which says who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            InboxError::Bucket(_) | InboxError::Read(_) | InboxError::Gone(_) => ErrorClass::Unavailable,
            InboxError::Full(_) => ErrorClass::Overloaded,
        }
    }
}

impl Inboxes {
    /// Knows no inbox yet.
    pub fn new(bucket: Bucket, tenants: Arc<TenantDirectory>) -> Inboxes {
        Inboxes { bucket, tenants, known: Mutex::default(), changed: Notify::new() }
    }

    /// Notes that the stores of a collector, for logs and for spans, have the tombstones of all requests before `inbox_next`.
    /// Its inbox is read from there on, as long as the stores exist. `replica` is `None` for a collector of this process.
    pub fn follow(
        &self,
        folder: &Folder,
        replica: Option<(&Arc<Peer>, &Arc<MetricReplica>)>,
        stores: &[Arc<RecordStore>; 2],
        inbox_next: u64,
    ) {
        let (peer, metrics) = (replica.map(|(peer, _)| peer), replica.map(|(_, metrics)| Arc::downgrade(metrics)));
        let (owner, first) = (stores[0].collector(), inbox_next.max(1));
        self.change(|known| {
            let earlier =
                known.remove(folder.name()).filter(|earlier| earlier.owner == owner && earlier.first <= first);
            let requests = earlier.map(|mut earlier| earlier.requests.split_off(&first)).unwrap_or_default();
            let (folder, peer, stores) = (folder.clone(), peer.cloned(), stores.each_ref().map(Arc::downgrade));
            let metrics = metrics.unwrap_or_default();
            let inbox = Inbox { folder, owner, peer, stores, metrics, first, requests, is_failing: false };
            inbox.hide(&self.tenants);
            known.insert(inbox.folder.name().clone(), inbox);
        });
    }

    /// Reads the new requests of a collector that is followed, and hides their records.
    pub async fn read(&self, folder: &Folder) -> Result<(), ReadError> {
        while let Some(number) = self.with(folder.name(), |inbox| (!inbox.is_full()).then(|| inbox.next())).flatten() {
            let request = match self.read_request(folder, number).await {
                // The damage may have happened on the way.
                Err(error) if is_damage(&error) => self.read_request(folder, number).await,
                read => read,
            };
            match request {
                Ok(None) => break,
                Ok(Some(request)) => self.note(folder, number, Some(request)),
                Err(error) if is_damage(&error) => {
                    tracing::error!(error = error_chain(&error), "a delete request was skipped; send it again");
                    self.note(folder, number, None);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Reads all inboxes again and again. Never ends.
    pub async fn watch(&self) {
        loop {
            self.known().retain(|_, inbox| inbox.stores[0].strong_count() > 0);
            let folders: Vec<Folder> = self.known().values().map(|inbox| inbox.folder.clone()).collect();
            let read = async |folder: &Folder| {
                let failure = self.read(folder).await.err();
                let was_failing =
                    self.with(folder.name(), |inbox| std::mem::replace(&mut inbox.is_failing, failure.is_some()));
                if let Some(error) = failure.filter(|_| was_failing == Some(false)) {
                    tracing::warn!(
                        collector = &**folder.name(),
                        error = error_chain(&error),
                        "cannot read new delete requests"
                    );
                }
            };
            join_all(folders.iter().map(read)).await;
            tokio::time::sleep(INBOX_INTERVAL).await;
        }
    }

    /// Creates a request in the inbox of its owner, and hides its records in this process. Returns its number.
    pub async fn send(&self, name: &Arc<str>, request: DeleteRequest) -> Result<u64, InboxError> {
        let gone = || InboxError::Gone(name.clone());
        let folder = self.with(name, |inbox| inbox.folder.clone()).ok_or_else(gone)?;
        // The replica may be far behind, and the owner never reads a number that it has passed.
        let floor = find_end(&self.bucket, &folder).await?.ok_or_else(gone)?.state.inbox_next;
        let (bytes, mut number) = (request.encode(), floor);
        for _ in 0..INBOX_REQUESTS_MAX {
            self.read(&folder).await?;
            let next = self.with(name, |inbox| (!inbox.is_full()).then(|| inbox.next())).ok_or_else(gone)?;
            let Some(next) = next else { break };
            number = number.max(next);
            if self.bucket.create(&folder.inbox(number), bytes.clone()).await? == Created::Yes {
                self.note(&folder, number, Some(request));
                return Ok(number);
            }
            number += 1;
        }
        Err(InboxError::Full(name.clone()))
    }

    /// True once the owner has published a state with the effect of a request.
    pub fn is_applied(&self, name: &str, number: u64) -> bool {
        self.with(name, |inbox| inbox.first > number).unwrap_or(false)
    }

    /// Waits until these requests are applied, but only for a few seconds.
    pub async fn wait_until_applied(&self, requests: &[(Arc<str>, u64)]) {
        let are_applied = || requests.iter().all(|(name, number)| self.is_applied(name, *number)).then_some(());
        ignore_error(tokio::time::timeout(INBOX_WAIT, self.until(are_applied)).await, "the answer names the owners");
    }

    /// Applies the requests for a collector of this process, from `inbox_next` on, and reports each new `inbox_next`. Never
    /// ends. [`Inboxes::watch`] must run too.
    pub async fn apply(
        &self,
        folder: &Folder,
        stores: &[Arc<RecordStore>; 2],
        mut inbox_next: u64,
        delete_series: &DeleteSeries,
        applied: &(dyn Fn(u64) + Sync),
    ) {
        loop {
            self.follow(folder, None, stores, inbox_next);
            let first = || self.with(folder.name(), |inbox| inbox.requests.get(&inbox.first).cloned()).flatten();
            if let Some(request) = self.until(first).await.filter(|request| request.owner == stores[0].collector()) {
                self.apply_request(&request, stores, delete_series).await;
            }
            inbox_next = inbox_next.max(1) + 1;
            applied(inbox_next);
        }
    }

    /// Tries until the request is applied, or is known never to be.
    async fn apply_request(
        &self,
        request: &DeleteRequest,
        stores: &[Arc<RecordStore>; 2],
        delete_series: &DeleteSeries,
    ) {
        for attempt in 0_u64.. {
            let result = match &request.deleted {
                Deleted::Records { .. } => {
                    tokio::task::block_in_place(|| self.hide_own(request, stores, attempt >= INBOX_APPLY_ATTEMPTS))
                }
                Deleted::Series { selectors, range_ms, hashes } => {
                    let (tenant, range_ms) = (&request.tenant, until_requested(*range_ms, request));
                    let delete = |hashes| delete_series(tenant.clone(), selectors.clone(), range_ms, hashes);
                    match delete(None).await {
                        Err((class, error)) if is_final(class) || attempt + 1 >= INBOX_SEARCH_ATTEMPTS => delete(Some(
                            hashes.clone(),
                        ))
                        .await
                        .inspect(|()| {
                            tracing::warn!(
                                tenant = tenant.as_str(),
                                error,
                                "the search for a delete request failed, so only the series known to the requesting \
                                 collector were deleted; repeat the delete with narrower selectors if others remain"
                            );
                        }),
                        searched => searched,
                    }
                }
            };
            let (Err((class, error)), tenant) = (result, request.tenant.as_str()) else { return };
            if is_final(class) {
                return tracing::error!(tenant, error, "a delete request from another collector was not applied");
            }
            if attempt % INBOX_APPLY_ATTEMPTS == INBOX_APPLY_ATTEMPTS - 1 {
                tracing::warn!(tenant, error, "a delete request from another collector is delayed");
            }
            tokio::time::sleep(INBOX_INTERVAL).await;
        }
    }

    fn hide_own(
        &self,
        request: &DeleteRequest,
        stores: &[Arc<RecordStore>; 2],
        is_overdue: bool,
    ) -> Result<(), (ErrorClass, String)> {
        let Deleted::Records { signal, sequences, times } = &request.deleted else { return Ok(()) };
        let store = stores.iter().find(|store| store.signal() == *signal);
        let Some((store, tenant)) = store.zip(self.tenants.find(&request.tenant)) else { return Ok(()) };
        // A follower may see a request before the owner's store does. A sequence that is never given out must not be hidden:
        // a later record would get it.
        let (is_replaying, end) = (store.is_replaying(), first_sequence_of(store.appended()));
        if is_replaying || (!is_overdue && sequences.iter().any(|sequence| *sequence >= end)) {
            return Err((ErrorClass::Overloaded, "its records are not in the store yet".to_owned()));
        }
        let hidden = store.parts().snapshot(tenant).hidden().clone();
        let sequences =
            sequences.iter().copied().filter(|sequence| *sequence < end && !hidden.hides(*sequence)).collect();
        let hidden = store.hide(tenant, sequences, *times, request.requested_at);
        let records = hidden.map_err(|error| (ErrorClass::Unavailable, error_chain(&error)))?;
        let (tenant, signal) = (request.tenant.as_str(), signal.name());
        tracing::warn!(target: service::telemetry::AUDIT_TARGET, tenant, signal, records, "records deleted for another collector");
        Ok(())
    }

    async fn read_request(&self, folder: &Folder, number: u64) -> Result<Option<DeleteRequest>, ReadError> {
        let key = folder.inbox(number);
        let bytes = self.bucket.get(&key, DELETE_BYTES_MAX).await?;
        bytes.map(|bytes| DeleteRequest::decode(&bytes)).transpose().map_err(|source| ReadError::Format { key, source })
    }

    fn note(&self, folder: &Folder, number: u64, request: Option<DeleteRequest>) {
        self.change(|known| {
            if let Some(inbox) = known.get_mut(folder.name()).filter(|inbox| number >= inbox.first) {
                inbox.requests.insert(number, request.map(Arc::new));
                inbox.hide(&self.tenants);
            }
        });
    }

    async fn until<T>(&self, look: impl Fn() -> Option<T>) -> T {
        loop {
            let changed = self.changed.notified();
            if let Some(found) = look() {
                return found;
            }
            changed.await;
        }
    }

    fn with<T>(&self, name: &str, work: impl FnOnce(&mut Inbox) -> T) -> Option<T> {
        self.known().get_mut(name).map(work)
    }

    fn change(&self, change: impl FnOnce(&mut BTreeMap<Arc<str>, Inbox>)) {
        change(&mut self.known());
        self.changed.notify_waiters();
    }

    fn known(&self) -> MutexGuard<'_, BTreeMap<Arc<str>, Inbox>> {
        self.known.lock()
    }
}

/// True when another attempt would fail too. A damaged part fails a search only until it is in quarantine.
fn is_final(class: ErrorClass) -> bool {
    !class.is_retryable() && !matches!(class, ErrorClass::Corrupt | ErrorClass::Internal)
}

/// An owner may apply a delete much later, and keeps the samples from after it was asked for.
fn until_requested((first_ms, last_ms): (i64, i64), request: &DeleteRequest) -> (i64, i64) {
    (first_ms, last_ms.min(request.requested_at.0.div_euclid(1_000_000)))
}

/// A request of a newer program is not damaged, and must not be skipped.
fn is_damage(error: &ReadError) -> bool {
    matches!(
        error,
        ReadError::Format { source: FormatError::Damaged(_), .. } | ReadError::Bucket(BucketError::TooLarge { .. })
    )
}

impl Inbox {
    /// The first number that has not been read.
    fn next(&self) -> u64 {
        (self.first..).find(|number| !self.requests.contains_key(number)).unwrap_or(self.first)
    }

    fn is_full(&self) -> bool {
        let weight = |request: &Arc<DeleteRequest>| match &request.deleted {
            Deleted::Records { sequences, .. } => sequences.len(),
            Deleted::Series { selectors, hashes, .. } => {
                2 * hashes.len() + selectors.iter().map(|selector| 4 + selector.len() / 8).sum::<usize>()
            }
        };
        self.requests.len() >= INBOX_REQUESTS_MAX
            || self.requests.values().flatten().map(weight).sum::<usize>() >= INBOX_RECORDS_MAX
    }

    /// Makes its stores hide the records and samples of exactly its requests.
    fn hide(&self, tenants: &TenantDirectory) {
        let requests = || {
            self.requests.values().flatten().filter(|request| request.owner == self.owner).filter_map(|request| {
                let own = tenants.find(&request.tenant)?;
                Some((self.peer.as_ref().map_or(Some(own), |peer| peer.tenant(own))?, request))
            })
        };
        if let Some(metrics) = self.metrics.upgrade() {
            metrics.hide_requested(requests().filter_map(|(tenant, request)| {
                let Deleted::Series { range_ms, hashes, .. } = &request.deleted else { return None };
                let (first_ms, last_ms) = until_requested(*range_ms, request);
                let [time_min, time_max] = [first_ms, last_ms].map(|ms| Timestamp(ms.saturating_mul(1_000_000)));
                let deleted =
                    DeletedSeries { tenant, series: hashes.clone(), time_min, time_max, now: request.requested_at };
                (first_ms <= last_ms).then_some(deleted)
            }));
        }
        for store in self.stores.iter().filter_map(Weak::upgrade) {
            let mut requested: HashMap<TenantId, Vec<u64>> = HashMap::new();
            for (tenant, request) in requests() {
                if let Deleted::Records { signal, sequences, .. } = &request.deleted
                    && *signal == store.signal()
                {
                    requested.entry(tenant).or_default().extend(sequences);
                }
            }
            store.hide_requested(requested);
        }
    }
}

#[cfg(test)]
mod tests;
