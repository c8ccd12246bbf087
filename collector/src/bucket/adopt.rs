//! Hosts the collectors that this one has adopted, and runs the `outrigger data` commands that need the bucket.
//!
//! An adopted collector lives in `adopted/NAME` of the data directory. It has the usual components and threads, and no listener,
//! follower or rule. It seals, merges, expires, deletes and publishes as before, and all processes read it from the bucket.
//!
//! Always true: its directory holds nothing that the bucket lacks for long, so it is removed when the name is lost.
//!
//! Start at [`AdoptedCollectors::host`].

use super::{OpenBucket, deletes, publish};
use crate::components::{self, Components, Resources};
use crate::config::{BucketConfig, CollectorConfig};
use crate::error::CollectorError;
use crate::threads::Threads;
use api::{AdoptedCollector, Adopter, AdoptionOutcome};
use basics::{Disk, ErrorClass, OpenMode, error_chain, ignore_error};
use bucket::Bucket;
use parking_lot::{Mutex, MutexGuard};
use pipeline::Telemetry;
use record_store::PartId;
use replication::{Adopted, Adoption, Fetched, Folder, PublishError, PublisherSettings};
use service::{Environment, Shutdown, SystemClock, Tasks, ThreadKind};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;

/// The directory of adopted collectors, relative to the data directory.
const ADOPTED_DIR: &str = "adopted";
/// Exists in the directory of an adopted collector while its folder in the bucket is removed.
const EXPIRED_FILE: &str = "expired";
/// Most collectors that one process hosts. Each has ten threads and a write-ahead log.
const ADOPTED_MAX: usize = 32;
/// Nothing is added to the heads of an adopted collector, so they are sealed soon.
const HEAD_AGE: Duration = Duration::from_secs(1);
/// How often it is checked for remaining data.
const EXPIRY_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The pause before it is started again after a failure.
const RESTART_PAUSE: Duration = Duration::from_secs(10);
/// The time for each step of its stop.
const STOP_STEP_TIME: Duration = Duration::from_secs(2);

/// The collectors that this process hosts. Clones share them.
#[derive(Clone)]
pub(crate) struct AdoptedCollectors {
    open: OpenBucket,
    own_name: Arc<str>,
    /// That of the process, without rules and forwarding.
    config: Arc<CollectorConfig>,
    environment: Environment,
    hosted: Arc<Mutex<BTreeSet<Folder>>>,
    threads: Tasks,
    shutdown: Shutdown,
}

/// A caller's wish to adopt, and the way to answer it.
struct AdoptionRequest {
    is_forced: bool,
    answer: oneshot::Sender<Result<Adopted, PublishError>>,
}

/// Why an adopted collector has stopped without an error.
enum HostingEnd {
    Shutdown,
    Expired,
}

/// Restores the collector `name` from the bucket into an empty data directory, which must not be in use.
///
/// # Errors
/// When the collector runs or is unknown, the directory has data, or the bucket or the disk fails.
pub async fn adopt_into(
    config: &BucketConfig,
    name: &str,
    is_forced: bool,
    disk: &Arc<dyn Disk>,
    dir: &Path,
) -> Result<Adopted, CollectorError> {
    let folder = &Folder::new(name).ok_or_else(|| CollectorError::Name { name: name.to_owned() })?;
    let (bucket, clock) = (&open_client(config)?, &SystemClock::new());
    bucket.probe().await?;
    Ok(Adoption { bucket, folder, disk, dir, clock, adopter: None, retention: None, is_forced }.run().await?)
}

/// Downloads the evicted parts of a data directory that is not in use. Also returns the names of the other collectors in the
/// bucket, whose data stays there.
///
/// # Errors
/// When the bucket or the disk fails.
pub async fn fetch_evicted(
    config: &BucketConfig,
    disk: &Arc<dyn Disk>,
    dir: &Path,
) -> Result<(Fetched, Vec<String>), CollectorError> {
    let config = &BucketConfig { name: None, ..config.clone() };
    let (bucket, folder) = (open_client(config)?, publish::folder_of(config, &**disk, dir)?);
    let mut others = bucket.folders(&replication::keys::collectors()).await?;
    others.retain(|name| **name != **folder.name());
    Ok((replication::fetch(&bucket, &folder, disk, dir).await?, others))
}

/// The parts of one store of a data directory that are only in the bucket.
///
/// # Errors
/// When the store's manifest cannot be read.
pub fn evicted_parts(disk: &Arc<dyn Disk>, dir: &Path, signal: Telemetry) -> Result<BTreeSet<PartId>, CollectorError> {
    Ok(replication::evicted_parts(disk, dir, signal)?)
}

fn open_client(config: &BucketConfig) -> Result<Bucket, CollectorError> {
    Ok(Bucket::open(&config.settings()?, &|name| std::env::var(name).ok())?)
}

pub(super) fn log_adoption(folder: &Folder, adopted: &Adopted) {
    let (collector, Adopted { parts, requests, lost_since, lost_objects }) = (&**folder.name(), adopted);
    tracing::info!(collector, parts, requests, "collector restored from the bucket");
    if lost_since.is_some() || *lost_objects > 0 {
        tracing::warn!(
            collector,
            since = lost_since.map(tracing::field::display),
            lost_objects,
            "the last data that the collector acknowledged may not have reached the bucket; set \
             collector.bucket.wait to prevent this"
        );
    }
}

impl AdoptedCollectors {
    /// Starts the collectors that were adopted earlier. Must be called inside a runtime.
    pub(crate) fn start(
        open: &OpenBucket,
        own: &Folder,
        config: &CollectorConfig,
        environment: &Environment,
    ) -> AdoptedCollectors {
        let config = CollectorConfig { rules: Default::default(), forward: Vec::new(), ..config.clone() };
        let adopted = AdoptedCollectors {
            open: open.clone(),
            own_name: own.name().clone(),
            config: Arc::new(config),
            environment: environment.clone(),
            hosted: Arc::default(),
            threads: Tasks::new(),
            shutdown: Shutdown::new(),
        };
        let listed = environment.disk.list(&environment.data_dir.join(ADOPTED_DIR));
        for entry in ignore_error(listed, "usually there is no such directory").unwrap_or_default() {
            if let Some(Err((_, error))) = Folder::new(&entry.name).map(|folder| adopted.spawn(folder, None)) {
                tracing::error!(collector = entry.name, error, "an adopted collector cannot be started");
            }
        }
        adopted
    }

    /// Tells them to stop.
    pub(crate) fn request_stop(&self) {
        self.shutdown.request();
    }

    /// Waits until they have stopped.
    pub(crate) async fn join(&self, within: Duration) -> Vec<&'static str> {
        self.threads.join(within).await
    }

    /// Starts the thread that hosts a collector, after adopting it if there is a request.
    fn spawn(&self, folder: Folder, request: Option<AdoptionRequest>) -> Result<(), (ErrorClass, String)> {
        let (name, mut hosted) = (folder.name().clone(), self.hosted());
        let refusal = match () {
            () if name == self.own_name => Some(format!("{name} cannot adopt itself; use another collector")),
            () if hosted.contains(&folder) => Some(format!("this collector has already adopted {name}")),
            () if hosted.len() >= ADOPTED_MAX => Some(format!(
                "this collector has reached the limit of {ADOPTED_MAX} adopted collectors; use another one"
            )),
            () => None,
        };
        refusal.map_or(Ok(()), |refusal| Err((ErrorClass::Invalid, refusal)))?;
        let (this, hosted_folder) = (self.clone(), folder.clone());
        let spawned = self.threads.thread("adopted", ThreadKind::Worker, move || {
            tokio::runtime::Handle::current().block_on(this.run(&folder, request));
        });
        spawned.map_err(|error| (ErrorClass::Unavailable, format!("cannot start a thread: {error}")))?;
        hosted.insert(hosted_folder);
        Ok(())
    }

    async fn run(&self, folder: &Folder, request: Option<AdoptionRequest>) {
        let (disk, dir) = (&self.environment.disk, &self.dir_of(folder));
        if let Some(AdoptionRequest { is_forced, answer }) = request {
            let (bucket, clock, adopter) =
                (&self.open.bucket, &*self.environment.clock, Some(self.own_name.to_string()));
            let retention = Some(publish::retention_of(&self.config));
            let adoption = Adoption { bucket, folder, disk, dir, clock, adopter, retention, is_forced };
            let Some(outcome) = self.unless_stopped(adoption.run()).await else { return };
            let is_adopted = outcome.as_ref().map(|adopted| log_adoption(folder, adopted)).is_ok();
            if !is_adopted {
                self.forget(folder);
            }
            ignore_error(answer.send(outcome).map_err(|_| "gone"), "the log has the outcome");
            if !is_adopted {
                return;
            }
        }
        let collector = &**folder.name();
        loop {
            match self.host(folder).await {
                Ok(HostingEnd::Shutdown) => return,
                Ok(HostingEnd::Expired) => {
                    tracing::info!(
                        collector,
                        "all data of an adopted collector has expired, and it was removed from the bucket"
                    );
                    return self.forget(folder);
                }
                Err(CollectorError::Publish(error)) if error.has_lost_name() => {
                    tracing::info!(collector, "another process has taken over an adopted collector");
                    return self.forget(folder);
                }
                Err(error) => {
                    tracing::error!(
                        collector,
                        error = error_chain(&error),
                        "an adopted collector has failed; retrying"
                    );
                }
            }
            if self.unless_stopped(tokio::time::sleep(RESTART_PAUSE)).await.is_none() {
                return;
            }
        }
    }

    /// Runs an adopted collector until the process stops or its data has expired.
    async fn host(&self, folder: &Folder) -> Result<HostingEnd, CollectorError> {
        let environment = Environment { data_dir: self.dir_of(folder), ..self.environment.clone() };
        let (disk, dir, bucket) = (&environment.disk, &environment.data_dir, &self.open.bucket);
        let expired = dir.join(EXPIRED_FILE);
        if disk.open(&expired, OpenMode::Read).is_err() {
            if replication::is_vacant(&**disk, dir) {
                // The process ended during the restore, when the name was fenced already.
                let (clock, adopter) = (&*environment.clock, Some(self.own_name.to_string()));
                let adoption =
                    Adoption { bucket, folder, disk, dir, clock, adopter, retention: None, is_forced: false };
                match self.unless_stopped(adoption.run()).await {
                    Some(Err(PublishError::Alive { name } | PublishError::Unknown { name, .. })) => {
                        return Err(PublishError::Replaced { name }.into());
                    }
                    Some(outcome) => log_adoption(folder, &outcome?),
                    None => return Ok(HostingEnd::Shutdown),
                }
            }
            if let HostingEnd::Shutdown = self.run_components(folder, &environment).await? {
                return Ok(HostingEnd::Shutdown);
            }
            let marked = disk.open(&expired, OpenMode::CreateNew).and_then(|_| disk.sync_dir(dir));
            marked.map_err(|source| PublishError::Disk { path: expired, source })?;
        }
        let removed = self.unless_stopped(replication::remove_folder(bucket, folder)).await.transpose()?;
        Ok(removed.map_or(HostingEnd::Shutdown, |()| HostingEnd::Expired))
    }

    async fn run_components(&self, folder: &Folder, environment: &Environment) -> Result<HostingEnd, CollectorError> {
        let Environment { disk, clock, budget, data_dir, .. } = environment.clone();
        let mut settings = self.config.component_settings(data_dir)?;
        (settings.logs.sealing.head_age, settings.spans.sealing.head_age) = (HEAD_AGE, HEAD_AGE);
        let resources = Resources { disk, clock, budget, salt_seed: service::clock::random_u64() };
        let (mut components, workers) = components::open(settings, resources)?;
        // It has no senders, so its log objects are always complete.
        let (senders_wait, local_bytes_max, adopter) = (true, Some(0), Some(self.own_name.to_string()));
        let usual = publish::settings_of(&self.open.config, publish::retention_of(&self.config));
        let settings = PublisherSettings { senders_wait, local_bytes_max, adopter, ..usual };
        publish::connect(&self.open, folder, settings, &mut components, environment).await?;
        let mut threads = Threads::start(&components, workers).await?;
        let end = tokio::select! {
            () = deletes::apply(&self.open.bucket, folder, &components, self.shutdown.clone()) => Ok(HostingEnd::Shutdown),
            () = self.wait_until_expired(&components) => Ok(HostingEnd::Expired),
            error = threads.failed() => Err(error),
        };
        threads.stop_log(&components, STOP_STEP_TIME).await;
        threads.stop_store(&components, STOP_STEP_TIME).await;
        threads.stop_parts(STOP_STEP_TIME).await;
        threads.stop_publisher(&components, STOP_STEP_TIME).await;
        end
    }

    /// Waits until the collector has had no data for `delete_after`.
    async fn wait_until_expired(&self, components: &Components) {
        let (clock, history) = (&self.environment.clock, &components.metrics.history);
        let mut had_data_at = clock.monotonic();
        while clock.monotonic().saturating_sub(had_data_at) < self.open.config.delete_after.0 {
            tokio::time::sleep(EXPIRY_CHECK_INTERVAL).await;
            // Heads first: a seal moves data from them to the parts.
            let has_data = components.log.is_replaying()
                || history.head_stats().samples > 0
                || history.lifecycle().part_stats().parts > 0
                || components.signals().iter().any(|of| of.store.stats().records + of.store.part_stats().parts > 0);
            let state = components.publisher.as_ref().and_then(replication::Publisher::state);
            if has_data || state.is_none_or(|state| state.stores.iter().any(|store| store.manifest.parts().len() > 0)) {
                had_data_at = clock.monotonic();
            }
        }
    }

    /// Removes the directory of a collector that is not hosted any more.
    fn forget(&self, folder: &Folder) {
        let (disk, dir) = (&self.environment.disk, self.dir_of(folder));
        // Half a directory must not be taken for a collector. No name begins with a dot.
        let removed = dir.with_file_name(format!(".{}", folder.name()));
        ignore_error(disk.remove_dir_all(&removed), "usually there is none");
        let outcome = disk.rename(&dir, &removed).and_then(|()| disk.remove_dir_all(&removed));
        ignore_error(outcome, "there may be none; otherwise the next start tries again");
        self.hosted().remove(folder);
    }

    async fn unless_stopped<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            outcome = work => Some(outcome),
            () = self.shutdown.requested() => None,
        }
    }

    fn dir_of(&self, folder: &Folder) -> PathBuf {
        self.environment.data_dir.join(ADOPTED_DIR).join(&**folder.name())
    }

    fn hosted(&self) -> MutexGuard<'_, BTreeSet<Folder>> {
        self.hosted.lock()
    }
}

impl Adopter for AdoptedCollectors {
    fn adopt(&self, name: &str, is_forced: bool) -> AdoptionOutcome {
        let (answer, answered) = oneshot::channel();
        let spawned = match Folder::new(name) {
            Some(folder) => self.spawn(folder, Some(AdoptionRequest { is_forced, answer })),
            None => Err((ErrorClass::Invalid, CollectorError::Name { name: name.to_owned() }.to_string())),
        };
        Box::pin(async move {
            spawned?;
            let outcome =
                answered.await.map_err(|_| (ErrorClass::Overloaded, "the collector is stopping".to_owned()))?;
            let Adopted { parts, requests, lost_since, lost_objects } = outcome.map_err(|error| refusal(&error))?;
            Ok(AdoptedCollector { parts, requests, lost_since, lost_objects })
        })
    }
}

/// What the caller is told. Errors of the disk contain paths, so only the log has them.
fn refusal(error: &PublishError) -> (ErrorClass, String) {
    let causes = error_chain(error);
    if error.class() == ErrorClass::Invalid || matches!(error, PublishError::Bucket(_) | PublishError::Read(_)) {
        let is_callers = !matches!(error, PublishError::Bucket(_) | PublishError::Read(_));
        return (if is_callers { ErrorClass::Invalid } else { ErrorClass::Unavailable }, causes);
    }
    tracing::warn!(error = causes, "a collector could not be adopted");
    (ErrorClass::Unavailable, "the collector could not be restored; see the server log for details".to_owned())
}
