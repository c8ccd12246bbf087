//! Takes a collector over from the bucket: fences its name, and builds a data directory that continues where it ended.
//!
//! The directory gets the id, the tenants, the manifests and the side files of the state in force, and a write-ahead log with the
//! published entries at their positions. All parts are evicted; [`fetch`] downloads them.
//!
//! Always true:
//! - the name is fenced before anything is read for the directory, so nothing is published behind it;
//! - the log ends behind every position that a reader of the bucket may have seen;
//! - a directory whose restore was interrupted counts as empty.
//!
//! Start at [`Adoption::run`].

mod fetch;
mod log;

pub use fetch::{FetchStats, evicted_parts, fetch};

use crate::format::{LogObject, State, StateName};
use crate::keys::{self, Folder};
use crate::limits::{FENCE_ATTEMPTS_MAX, HEARTBEAT_INTERVAL, SILENT_AFTER, WATCH_INTERVAL};
use crate::published::{LogEnd, ReadError, find_end, read_log, read_side_file, read_state};
use crate::publisher::{PublishError, Start, Starts, begin_run};
use basics::{Clock, Disk, OpenMode, Timestamp};
use bucket::{Bucket, CreateOutcome};
use engine::StoreError;
use engine::manifest::Manifest;
use model::Telemetry;
use pipeline::{TenantDirectory, WAL_DIR};
use std::io::{self, IoSlice};
use std::path::Path;
use std::sync::Arc;

/// Exists while a restore writes to the directory.
const UNFINISHED_FILE: &str = "restoring";

/// The adoption of one collector into one directory.
pub struct Adoption<'a> {
    /// The bucket.
    pub bucket: &'a Bucket,
    /// The folder of the collector.
    pub folder: &'a Folder,
    /// The disk of the directory.
    pub disk: &'a Arc<dyn Disk>,
    /// The directory, which must not be in use.
    pub dir: &'a Path,
    /// The clock.
    pub clock: &'a dyn Clock,
    /// Adopts it even while it runs, and without what is not in the bucket or cannot be read there.
    pub is_forced: bool,
}

/// What an adoption found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AdoptionResult {
    /// Its parts.
    pub parts: u64,
    /// The requests that were not sealed.
    pub requests: u64,
    /// What it acknowledged from this time on may be lost; `None` when nothing is.
    pub lost_since: Option<Timestamp>,
    /// Log objects that could not be read.
    pub lost_objects: u64,
}

/// True when `dir` holds no collector, so that one can be restored into it.
pub fn is_vacant(disk: &dyn Disk, dir: &Path) -> bool {
    disk.open(&dir.join(UNFINISHED_FILE), OpenMode::Read).is_ok()
        || data_dirs()
            .all(|name: &str| disk.list(&dir.join(name)).is_err_and(|error| error.kind() == io::ErrorKind::NotFound))
}

impl Adoption<'_> {
    /// Fences the collector and restores it. It blocks for the disk, and may watch the collector for a quarter of a minute.
    ///
    /// # Errors
    /// [`PublishError::Unknown`] when the bucket has no such collector. After any error the adoption can be repeated.
    pub async fn run(&self) -> Result<AdoptionResult, PublishError> {
        let Adoption { bucket, folder, .. } = self;
        let name = self.folder.name().to_string();
        if !is_vacant(&**self.disk, self.dir) {
            return Err(PublishError::NotEmpty { dir: self.dir.to_owned() });
        }
        let Some(end) = find_end(bucket, folder).await? else {
            let known = bucket.folders(&keys::collectors()).await?.join(", ");
            return Err(PublishError::Unknown {
                name,
                known: if known.is_empty() { "none".to_owned() } else { known },
            });
        };
        if !self.is_forced && self.is_alive(&end).await? {
            return Err(PublishError::Alive { name });
        }
        if end.state.is_partial && !self.is_forced {
            return Err(PublishError::Partial { name });
        }
        if !self.is_forced {
            // Before the fence, which makes the collector's own disk unusable for this name.
            log::check(self, &end).await?;
        }
        let (end, lost_since) = self.fence(end).await?;
        let parts = end.state.stores.iter().map(|store| store.manifest.parts().len() as u64).sum();
        let (requests, lost_objects) = self.restore(&end).await?;
        Ok(AdoptionResult { parts, requests, lost_since, lost_objects })
    }

    /// Watches for a further log object. The time in the last one only shortens that, and never below a heartbeat, because the
    /// clocks may differ by any amount.
    async fn is_alive(&self, end: &LogEnd) -> Result<bool, ReadError> {
        if end.last.is_last {
            return Ok(false);
        }
        let age = self.clock.now().since(end.last.written_at);
        let until = self.clock.monotonic() + SILENT_AFTER.saturating_sub(age).max(HEARTBEAT_INTERVAL * 6 / 5);
        while self.clock.monotonic() < until {
            if read_log(self.bucket, self.folder, end.number + 1).await?.is_some() {
                return Ok(true);
            }
            tokio::time::sleep(WATCH_INTERVAL).await;
        }
        Ok(false)
    }

    /// Creates the next log object. Returns the new end, and since when data may be lost.
    async fn fence(&self, mut end: LogEnd) -> Result<(LogEnd, Option<Timestamp>), PublishError> {
        let Adoption { bucket, folder, .. } = self;
        let run = service::clock::random_u64();
        for _ in 0..if self.is_forced { FENCE_ATTEMPTS_MAX } else { 1 } {
            let LogEnd { number, last, state } = end.clone();
            let lost_since = (!last.is_complete).then_some(last.written_at);
            let written_at = self.clock.now();
            let name = StateName { number: number + 1, run };
            let object = LogObject { run, written_at, state: name, is_complete: true, is_last: true, ..last };
            let first = begin_run(object, State { is_partial: false, ..state });
            let CreateOutcome::Taken(other) = first.create(bucket, folder).await? else {
                return Ok((first.end, lost_since));
            };
            let key = folder.log(name.number);
            let other = LogObject::decode(&other).map_err(|source| ReadError::Format { key, source })?;
            if other.state != end.last.state {
                end.state = read_state(bucket, folder, other.state).await?;
            }
            end.number = name.number;
            end.last = other;
        }
        Err(PublishError::Alive { name: folder.name().to_string() })
    }

    /// Returns the number of requests in the new log, and of log objects that were lost.
    async fn restore(&self, end: &LogEnd) -> Result<(u64, u64), PublishError> {
        let disk = &**self.disk;
        let dir = self.dir;
        let state = &end.state;
        let unfinished = dir.join(UNFINISHED_FILE);
        write_file(disk, &unfinished, &[])?;
        basics::sync_ancestors(disk, dir)?;
        for name in data_dirs() {
            let earlier = dir.join(name);
            if disk.list(&earlier).is_ok() {
                disk.remove_dir_all(&earlier).map_err(PublishError::disk(&earlier))?;
            }
        }
        for signal in Telemetry::ALL {
            let store = state.store(signal);
            let store_dir = dir.join(signal.name());
            disk.create_dir_all(&store_dir).map_err(PublishError::disk(&store_dir))?;
            for file in &store.side_files {
                let content = read_side_file(self.bucket, self.folder, signal, file).await?;
                write_file(disk, &store_dir.join(&file.path), &content)?;
            }
            Manifest::write_copy(disk, &store_dir, &store.manifest).map_err(StoreError::from)?;
        }
        let counts = log::restore(self, end).await?;
        TenantDirectory::restore(disk, dir, &state.tenants)?;
        Starts(vec![Start { run: end.last.run, next: 0, commits: 0 }]).write_as(self.folder.name(), disk, dir)?;
        pipeline::write_collector_id(disk, dir, state.collector)?;
        disk.remove_file(&unfinished).and_then(|()| disk.sync_dir(dir)).map_err(PublishError::disk(&unfinished))?;
        Ok(counts)
    }
}

/// The directories of a collector's data.
fn data_dirs() -> impl Iterator<Item = &'static str> {
    Telemetry::ALL.into_iter().map(Telemetry::name).chain([WAL_DIR])
}

/// Writes a file durably, unless it exists.
fn write_file(disk: &dyn Disk, path: &Path, content: &[u8]) -> Result<(), PublishError> {
    let dir = path.parent().unwrap_or(path);
    let written = disk.create_dir_all(dir).and_then(|()| match disk.open(path, OpenMode::CreateNew) {
        Ok(file) => file.write_all_at(&mut [IoSlice::new(content)], 0).and_then(|()| file.sync_all()),
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        Err(error) => Err(error),
    });
    written.and_then(|()| disk.sync_dir(dir)).map_err(PublishError::disk(path))
}
