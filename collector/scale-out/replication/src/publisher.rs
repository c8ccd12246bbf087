//! Publishes what one collector takes in: the end of its write-ahead log, its parts and its manifests.
//!
//! Two threads do the work. One creates the log objects, which are the commit points. The other uploads files, offers a state
//! when all its files are there, evicts parts and deletes what no state names. A slow upload therefore never delays a log object.
//!
//! Always true:
//! - the state in force and the log objects from its `first_log` on hold everything that was ever confirmed to the [`Outbox`];
//! - a number is retried with the same bytes until its outcome is known;
//! - a run that finds its next number taken stops, and acknowledges nothing more.
//!
//! Start at `log.rs`, then `files.rs`. `claim.rs` begins a run.

mod claim;
mod clean_up;
mod error;
mod files;
mod log;
mod starts;

pub(crate) use claim::begin_run;
pub use error::PublishError;
pub(crate) use starts::{Start, Starts};
pub use starts::{has_published, note_start_without_bucket, published_name};

use crate::bucket_parts::BucketParts;
use crate::format::{State, StateName, StoreState};
use crate::keys::Folder;
use crate::limits::{PUBLISH_RETRY_PAUSE, START_CHECK_TIME_MAX, WAITERS_CHECK_INTERVAL};
use crate::published::find_end;
use basics::{Clock, Disk, MemoryBudget, error_chain};
use bucket::{Bucket, FileCache};
use engine::Lifecycle;
use metric_store::MetricStore;
use model::{CollectorId, Telemetry};
use parking_lot::{Mutex, MutexGuard};
use pipeline::{Ingest, Outbox};
use record_store::RecordStore;
use service::Shutdown;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;

/// How a collector publishes.
#[derive(Debug, Clone)]
pub struct PublisherSettings {
    /// A request is acknowledged only when it is in the bucket.
    pub senders_wait: bool,
    /// The time between log objects while data arrives.
    pub log_interval: Duration,
    /// How long an object stays after the state in force has stopped naming it.
    pub delete_after: Duration,
    /// The oldest published parts are evicted beyond this size.
    pub local_bytes_max: Option<u64>,
}

/// The data directory that is published, and its open components.
pub struct PublishedData {
    /// Its disk.
    pub disk: Arc<dyn Disk>,
    /// Its path.
    pub dir: PathBuf,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// Charged for buffers.
    pub budget: MemoryBudget,
    /// Its id.
    pub collector: CollectorId,
    /// The admission of metrics, which also leads to the log and the tenants.
    pub ingest: Arc<Ingest>,
    /// Its log records.
    pub logs: Arc<RecordStore>,
    /// Its spans.
    pub spans: Arc<RecordStore>,
    /// Its metrics.
    pub metrics: Arc<MetricStore>,
}

/// How far the bucket is behind.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PublishStatus {
    /// Why the last attempt to publish failed; `None` after a success.
    pub problem: Option<String>,
    /// The time since the bucket last had every entry.
    pub lag: Duration,
    /// The space that unpublished entries take in the write-ahead log.
    pub log_bytes: u64,
    /// The bytes of parts that wait for their upload.
    pub part_bytes: u64,
    /// Requests are refused, because their responses would wait for the bucket in vain.
    pub is_refusing: bool,
}

/// The publisher of one data directory. Clones are the same publisher.
#[derive(Clone)]
pub struct Publisher(Arc<SharedState>);

/// What the two threads share.
struct SharedState {
    bucket: Bucket,
    folder: Folder,
    settings: PublisherSettings,
    data: PublishedData,
    run: u64,
    starts: Starts,
    outbox: Outbox,
    /// Wakes the thread of the log.
    wake: Arc<Notify>,
    progress: Mutex<Progress>,
    /// The files get a last round.
    finishing: Shutdown,
    /// The last log object is due.
    files_ended: Shutdown,
    aborted: Shutdown,
}

#[derive(Default)]
struct Progress {
    /// `None` until the first log object of this run exists.
    in_force: Option<(StateName, Arc<State>)>,
    /// Stays until the state that holds it is in force.
    offer: Option<Arc<Offer>>,
    /// When the creation of the last log object began. The name was still this run's then.
    owned_at: Duration,
    /// The same for the last one that left no entry behind.
    caught_up_at: Duration,
    part_bytes: u64,
    /// By [`Work`].
    problems: [Option<String>; 2],
}

/// Manifests whose files are all in the bucket.
struct Offer {
    stores: [StoreState; 3],
    first_position: u64,
    is_partial: bool,
}

/// The job of each thread.
#[derive(Clone, Copy)]
enum Work {
    Log,
    Files,
}

impl Publisher {
    /// Connects a data directory to its folder, without a request. Call it before the log takes entries or is replayed.
    ///
    /// # Errors
    /// When the start cannot be noted in the data directory.
    pub fn new(
        bucket: Bucket,
        cache: &FileCache,
        folder: Folder,
        data: PublishedData,
        settings: PublisherSettings,
    ) -> Result<Publisher, PublishError> {
        let run = service::clock::random_u64();
        let starts = Starts::read(&*data.disk, &data.dir)?.unwrap_or_default().and(Start::new(run, &data));
        starts.write(&*data.disk, &data.dir)?;
        for (signal, store) in data.stores() {
            store.read_through(Arc::new(BucketParts::new(cache.clone(), folder.clone(), signal)));
            if let Some(bytes) = settings.local_bytes_max {
                store.limit_local_bytes(bytes);
            }
        }
        let wake = Arc::new(Notify::new());
        let waker = wake.clone();
        let log = data.ingest.log().clone();
        let outbox = Outbox::new(log, &data.budget, settings.senders_wait, Box::new(move || waker.notify_one()));
        let progress = Mutex::new(Progress { caught_up_at: data.clock.monotonic(), ..Progress::default() });
        let (finishing, files_ended, aborted) = Default::default();
        Ok(Publisher(Arc::new(SharedState {
            bucket,
            folder,
            settings,
            data,
            run,
            starts,
            outbox,
            wake,
            progress,
            finishing,
            files_ended,
            aborted,
        })))
    }

    /// Checks that the data directory may publish under its name, if the bucket answers soon. [`Publisher::run_log`] checks
    /// again, so a bucket that is away does not prevent a start.
    pub async fn check(&self) -> Result<(), PublishError> {
        match tokio::time::timeout(START_CHECK_TIME_MAX, find_end(&self.0.bucket, &self.0.folder)).await {
            Ok(Ok(end)) => claim::check(&self.0, end.as_ref()),
            Ok(Err(_)) | Err(_) => Ok(()),
        }
    }

    /// The body of the thread that creates log objects.
    ///
    /// # Errors
    /// When the data directory may not publish under its name. Requests are refused from then on.
    pub fn run_log(&self) -> Result<(), PublishError> {
        let shared = &*self.0;
        let expire_waiters = async {
            loop {
                tokio::time::sleep(WAITERS_CHECK_INTERVAL).await;
                shared.outbox.expire_waiters();
            }
        };
        let outcome = shared.bucket.wait(async {
            tokio::select! {
                biased;
                () = shared.aborted.requested() => Ok(()),
                () = expire_waiters, if shared.settings.senders_wait => Ok(()),
                outcome = log::run(shared) => outcome,
            }
        });
        shared.outbox.close();
        self.abort();
        outcome
    }

    /// The body of the thread that uploads, evicts and deletes files.
    pub fn run_files(&self) {
        let shared = &*self.0;
        shared.bucket.wait(async {
            tokio::select! {
                biased;
                () = shared.files_ended.requested() => {}
                () = files::run(shared) => {}
            }
        });
        shared.files_ended.request();
    }

    /// Publishes what is left, and ends both threads. Parts get `files_time`; the entries in them are published anyway.
    pub async fn finish(&self, files_time: Duration) {
        self.0.finishing.request();
        let ended = tokio::time::timeout(files_time, self.0.files_ended.requested()).await;
        basics::ignore_error(ended, "the next start uploads the rest");
        self.0.files_ended.request();
    }

    /// Ends both threads at once.
    pub fn abort(&self) {
        self.0.aborted.request();
        self.0.files_ended.request();
    }

    /// How far the bucket is behind.
    pub fn status(&self) -> PublishStatus {
        let SharedState { outbox, data, .. } = &*self.0;
        let log_bytes = outbox.ready_bytes();
        let is_empty = outbox.is_empty();
        let is_refusing = outbox.is_stalled();
        let progress = self.0.progress();
        let lag = if is_empty { Duration::ZERO } else { data.clock.monotonic().saturating_sub(progress.caught_up_at) };
        let problem = progress.problems.iter().flatten().next().cloned();
        PublishStatus { problem, lag, log_bytes, part_bytes: progress.part_bytes, is_refusing }
    }
}

impl PublishedData {
    /// Its stores, in the order of [`State::stores`].
    fn stores(&self) -> [(Telemetry, &dyn Lifecycle); 3] {
        [
            (Telemetry::Logs, self.logs.parts().lifecycle()),
            (Telemetry::Spans, self.spans.parts().lifecycle()),
            (Telemetry::Metrics, self.metrics.lifecycle()),
        ]
    }

    /// The number of live parts that are not on the local disk.
    fn evicted_parts(&self) -> Result<usize, PublishError> {
        let mut count = 0;
        for (_, store) in self.stores() {
            let manifest = store.manifest();
            let local = store.local_parts()?.iter().filter(|part| manifest.is_live(part.id)).count();
            count += (manifest.parts().len() - manifest.quarantined().len()).saturating_sub(local);
        }
        Ok(count)
    }
}

impl SharedState {
    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock()
    }

    fn name(&self) -> String {
        self.folder.name().to_string()
    }

    /// Repeats an attempt until it succeeds, or fails for good.
    async fn retry<T>(
        &self,
        work: Work,
        mut attempt: impl AsyncFnMut() -> Result<T, PublishError>,
    ) -> Result<T, PublishError> {
        loop {
            match attempt().await {
                Err(error) if !error.is_refusal() => self.note_failure(work, &error).await,
                outcome => {
                    self.note_success(work);
                    return outcome;
                }
            }
        }
    }

    /// Logs the first of a series of failures, and pauses.
    async fn note_failure(&self, work: Work, error: &PublishError) {
        let error = error_chain(error);
        if self.progress().problems[work as usize].replace(error.clone()).is_none() {
            let collector = &**self.folder.name();
            let error = error.as_str();
            match work {
                Work::Log => tracing::warn!(
                    collector,
                    error,
                    "cannot publish to the bucket; new data stays in the write-ahead log until that is full"
                ),
                Work::Files => {
                    tracing::warn!(collector, error, "cannot update the parts in the bucket; they stay on this disk");
                }
            }
        }
        tokio::time::sleep(PUBLISH_RETRY_PAUSE).await;
    }

    fn note_success(&self, work: Work) {
        if self.progress().problems[work as usize].take().is_some() {
            tracing::info!(collector = &**self.folder.name(), "publishing to the bucket has resumed");
        }
    }
}
