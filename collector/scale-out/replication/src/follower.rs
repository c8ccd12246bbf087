//! Keeps a replica of every other collector in the bucket, and keeps [`MissingData`] true.
//!
//! One task lists the collectors, and one task for each of them reads its log (`reader`) into its stores (`replica`).
//!
//! Always true:
//! - a collector whose data a response may lack is named in [`MissingData`], from before the first response on;
//! - following pauses before it takes memory that ingestion needs;
//! - nothing is written to the bucket.
//!
//! Start at [`Follower::run`]; `progress` decides what is missing.

mod limits;
mod progress;
mod reader;
mod replica;

pub use progress::{PeerState, PeerStatus};

use crate::inbox::Inboxes;
use crate::keys::{self, Folder};
use basics::{Clock, MemoryBudget, Timestamp, error_chain};
use bucket::{Bucket, FileCache};
use engine::{Missing, MissingData};
use limits::{LIST_AGE_MAX, LIST_INTERVAL, PEERS_MAX, REPLICAS_SHARE_OF_BUDGET, RETRY_INTERVAL, WATCH_INTERVAL};
use metric_store::MetricStore;
use parking_lot::{Mutex, MutexGuard};
use pipeline::Ingest;
use progress::Progress;
use reader::PeerReader;
use record_store::RecordStore;
use service::{Shutdown, Tasks};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::Semaphore;

/// What a follower works with.
pub struct FollowerResources {
    /// The bucket.
    pub bucket: Bucket,
    /// The cache through which replicas read their parts.
    pub cache: FileCache,
    /// The name of this collector; `None` in a read-only process.
    pub own_name: Option<Arc<str>>,
    /// The admission and the store of logs, and those of spans. The stores get the replicas.
    pub records: [(Arc<Ingest>, Arc<RecordStore>); 2],
    /// The store of metrics.
    pub metrics: Arc<MetricStore>,
    /// What answers lack.
    pub missing: Arc<MissingData>,
    /// The memory budget of the process.
    pub memory_bytes: u64,
    /// The clock.
    pub clock: Arc<dyn Clock>,
}

/// Follows the other collectors of a bucket.
pub struct Follower {
    resources: FollowerResources,
    /// Charged for the heads of all replicas.
    budget: MemoryBudget,
    /// Leaves half of the processors to ingestion, however many collectors there are.
    decoders: Semaphore,
    known: Mutex<KnownPeers>,
    inboxes: Arc<Inboxes>,
    followed_records: AtomicU64,
    failures: AtomicU64,
    second_copies: AtomicU64,
}

/// What a follower has done since the start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FollowerStats {
    /// Records that it has decoded into replicas.
    pub records: u64,
    /// Attempts that failed, and objects or entries that it skipped.
    pub failures: u64,
    /// Own requests that it has hidden, because another collector had stored them first.
    pub second_copies: u64,
    /// Memory that the heads of replicas hold.
    pub memory_bytes: u64,
}

#[derive(Default)]
struct KnownPeers {
    /// The collectors that have a reader.
    peers: BTreeMap<Arc<str>, Progress>,
    /// The names in the last list.
    listed: BTreeSet<Arc<str>>,
    /// When the last list that was followed in full began, by the monotonic clock and by the wall clock.
    listed_at: Option<(Duration, Timestamp)>,
}

impl Follower {
    /// A follower that has read nothing yet. From here on, answers say so.
    pub fn new(resources: FollowerResources) -> Arc<Follower> {
        let [(ingest, _), _] = &resources.records;
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        let follower = Follower {
            budget: ingest.budget().share(resources.memory_bytes / REPLICAS_SHARE_OF_BUDGET),
            decoders: Semaphore::new(processors.div_ceil(2)),
            inboxes: Arc::new(Inboxes::new(resources.bucket.clone(), ingest.tenants().clone())),
            resources,
            known: Mutex::default(),
            followed_records: AtomicU64::new(0),
            failures: AtomicU64::new(0),
            second_copies: AtomicU64::new(0),
        };
        follower.change(|_| {});
        Arc::new(follower)
    }

    /// Starts its tasks, which end at `shutdown`. Needs a runtime with several threads.
    pub fn run(self: &Arc<Follower>, tasks: &Tasks, shutdown: &Shutdown) {
        let (follower, readers, stop) = (self.clone(), tasks.clone(), shutdown.clone());
        tasks.spawn("collector list", until(shutdown.clone(), async move { follower.list(&readers, &stop).await }));
        tasks.spawn("collector watch", until(shutdown.clone(), self.clone().watch()));
        let inboxes = self.inboxes.clone();
        tasks.spawn("inboxes", until(shutdown.clone(), async move { inboxes.watch().await }));
        tasks.spawn("second copies", until(shutdown.clone(), self.clone().hide_second_copies()));
    }

    /// The other collectors, by name.
    pub fn peers(&self) -> Vec<PeerStatus> {
        let now = self.resources.clock.monotonic();
        let known = self.known();
        let present = known.peers.iter().filter(|(_, progress)| !progress.is_absent);
        present.map(|(name, progress)| progress.status(name, now)).collect()
    }

    /// The deletes that wait for their owners.
    pub fn inboxes(&self) -> &Arc<Inboxes> {
        &self.inboxes
    }

    /// Its counters.
    pub fn stats(&self) -> FollowerStats {
        let [records, failures, second_copies] =
            [&self.followed_records, &self.failures, &self.second_copies].map(|count| count.load(Ordering::Relaxed));
        FollowerStats { records, failures, second_copies, memory_bytes: self.budget.used_bytes() }
    }

    /// Starts a reader for each collector that has none.
    async fn list(self: &Arc<Follower>, tasks: &Tasks, shutdown: &Shutdown) {
        let FollowerResources { bucket, own_name, clock, .. } = &self.resources;
        let mut is_failing = false;
        loop {
            let began = (clock.monotonic(), clock.now());
            let names = match bucket.folders(&keys::collectors()).await {
                Ok(names) => names,
                Err(error) => {
                    self.failures.fetch_add(1, Ordering::Relaxed);
                    if !std::mem::replace(&mut is_failing, true) {
                        tracing::warn!(error = %error_chain(&error), "cannot list the collectors in the bucket");
                    }
                    tokio::time::sleep(RETRY_INTERVAL).await;
                    continue;
                }
            };
            is_failing = false;
            let mut folders: Vec<Folder> = names.iter().filter_map(|name| Folder::new(name)).collect();
            folders.retain(|folder| Some(folder.name()) != own_name.as_ref());
            let is_whole = folders.len() <= PEERS_MAX;
            if !is_whole {
                tracing::warn!(
                    collectors = folders.len(),
                    limit = PEERS_MAX,
                    "too many collectors in the bucket; some are not followed"
                );
            }
            self.change(|known| {
                known.listed = folders.iter().map(|folder| folder.name().clone()).collect();
                folders.retain(|folder| !known.peers.contains_key(folder.name()));
                folders.truncate(PEERS_MAX.saturating_sub(known.peers.len()));
                let found = Progress { found_at: began.0, ..Progress::default() };
                known.peers.extend(folders.iter().map(|folder| (folder.name().clone(), found.clone())));
                known.listed_at = is_whole.then_some(began);
            });
            for folder in folders {
                tasks.spawn("follower", until(shutdown.clone(), PeerReader::new(self.clone(), folder).run()));
            }
            tokio::time::sleep(LIST_INTERVAL).await;
        }
    }

    /// A reader that waits for the bucket reports nothing, so time alone must be able to make a collector missing.
    async fn watch(self: Arc<Follower>) {
        loop {
            tokio::time::sleep(WATCH_INTERVAL).await;
            self.change(|_| {});
        }
    }

    async fn hide_second_copies(self: Arc<Follower>) {
        loop {
            tokio::time::sleep(WATCH_INTERVAL).await;
            for (ingest, store) in &self.resources.records {
                if !ingest.log().has_second_copies() {
                    break;
                }
                match tokio::task::block_in_place(|| ingest.log().hide_second_copies(store)) {
                    Ok(requests) => {
                        self.second_copies.fetch_add(requests, Ordering::Relaxed);
                    }
                    Err(error) => {
                        let error = error_chain(&error);
                        tracing::warn!(
                            error,
                            "requests that another collector also stored are temporarily shown twice"
                        );
                        tokio::time::sleep(RETRY_INTERVAL).await;
                    }
                }
            }
        }
    }

    /// Changes what is known, and brings [`MissingData`] up to date.
    fn change(&self, change: impl FnOnce(&mut KnownPeers)) {
        let FollowerResources { missing, clock, .. } = &self.resources;
        let mut known = self.known();
        change(&mut known);
        let now = clock.monotonic();
        known.peers.iter().for_each(|(name, progress)| self.report(name, progress, now));
        // Last, so that the collectors of a first list are named before this is cleared.
        match known.listed_at {
            Some((listed_at, _)) if now.saturating_sub(listed_at) < LIST_AGE_MAX => missing.clear(None),
            listed_at => missing.set(Missing { collector: None, since: listed_at.map(|(_, time)| time) }),
        }
    }

    /// Like [`Follower::change`], for the progress of one reader.
    fn note(&self, name: &Arc<str>, progress: &Progress) {
        let mut known = self.known();
        self.report(name, progress, self.resources.clock.monotonic());
        known.peers.insert(name.clone(), progress.clone());
    }

    fn report(&self, name: &Arc<str>, progress: &Progress, now: Duration) {
        match progress.status(name, now).missing.filter(|_| !progress.is_absent) {
            Some(lack) => self.resources.missing.set(lack),
            None => self.resources.missing.clear(Some(name)),
        }
    }

    fn known(&self) -> MutexGuard<'_, KnownPeers> {
        self.known.lock()
    }
}

async fn until(shutdown: Shutdown, work: impl Future<Output = ()>) {
    tokio::select! {
        () = shutdown.requested() => {}
        () = work => {}
    }
}

#[cfg(test)]
mod tests;
