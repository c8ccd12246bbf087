//! Runs the `outrigger data` commands that need the bucket.

use super::publish;
use crate::config::BucketConfig;
use crate::error::CollectorError;
use basics::Disk;
use bucket::Bucket;
use pipeline::Telemetry;
use record_store::PartId;
use replication::{Adoption, AdoptionResult, FetchStats, Folder};
use service::SystemClock;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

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
) -> Result<AdoptionResult, CollectorError> {
    let folder = &Folder::new(name).ok_or_else(|| CollectorError::Name { name: name.to_owned() })?;
    let bucket = &open_client(config)?;
    let clock = &SystemClock::new();
    bucket.probe().await?;
    Ok(Adoption { bucket, folder, disk, dir, clock, is_forced }.run().await?)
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
) -> Result<(FetchStats, Vec<String>), CollectorError> {
    let config = &BucketConfig { name: None, ..config.clone() };
    let bucket = open_client(config)?;
    let folder = publish::open_folder(config, &**disk, dir)?;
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

pub(super) fn log_adoption(folder: &Folder, adopted: &AdoptionResult) {
    let collector = &**folder.name();
    let AdoptionResult { parts, requests, lost_since, lost_objects } = adopted;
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
