//! Downloads the evicted parts of a data directory that is not in use.

use crate::keys::{Folder, part_format};
use crate::limits::{FETCH_PIECE_BYTES, PARTS_AT_ONCE};
use crate::publisher::{PublishError, has_published};
use basics::{Disk, OpenMode, ignore_error};
use bucket::{Bucket, BucketError, Key};
use engine::{PartId, RemoteFile};
use futures_util::{StreamExt, stream};
use model::Telemetry;
use std::collections::BTreeSet;
use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What a fetch did.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FetchStats {
    /// The files that were downloaded.
    pub files: u64,
    /// Their bytes.
    pub bytes: u64,
    /// The files that the bucket does not have.
    pub missing: Vec<String>,
}

/// The parts of one store that are only in the bucket.
pub fn evicted_parts(disk: &Arc<dyn Disk>, dir: &Path, signal: Telemetry) -> Result<BTreeSet<PartId>, PublishError> {
    let files = if has_published(&**disk, dir) { evicted_files(disk, dir, signal)? } else { Vec::new() };
    Ok(files.iter().map(|(file, _)| file.part).collect())
}

/// Downloads every file that a live part lacks. A repeated call continues an interrupted one.
pub async fn fetch(
    bucket: &Bucket,
    folder: &Folder,
    disk: &Arc<dyn Disk>,
    dir: &Path,
) -> Result<FetchStats, PublishError> {
    let mut fetched = FetchStats::default();
    for signal in Telemetry::ALL {
        let mut downloads = stream::iter(evicted_files(disk, dir, signal)?)
            .map(|(file, path)| async move {
                download(bucket, &folder.part_file(signal, &file), file.bytes, &**disk, &path)
                    .await
                    .map(|()| file.bytes)
            })
            .buffer_unordered(PARTS_AT_ONCE);
        while let Some(downloaded) = downloads.next().await {
            match downloaded {
                Ok(bytes) => {
                    fetched.files += 1;
                    fetched.bytes += bytes;
                }
                Err(PublishError::Bucket(BucketError::Missing { url })) => fetched.missing.push(url),
                Err(error) => return Err(error),
            }
        }
    }
    Ok(fetched)
}

fn evicted_files(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    signal: Telemetry,
) -> Result<Vec<(RemoteFile, PathBuf)>, PublishError> {
    Ok(engine::evicted_files(disk, &dir.join(signal.name()), part_format(signal))?)
}

/// The file gets its name only when it is whole.
async fn download(bucket: &Bucket, key: &Key, bytes: u64, disk: &dyn Disk, path: &Path) -> Result<(), PublishError> {
    let part_dir = path.parent().unwrap_or(path);
    let temporary = path.with_added_extension("new");
    disk.create_dir_all(part_dir).map_err(PublishError::disk(part_dir))?;
    ignore_error(disk.remove_file(&temporary), "usually there is none; if one stays, creating it fails below");
    let file = disk.open(&temporary, OpenMode::CreateTelemetry).map_err(PublishError::disk(&temporary))?;
    for start in (0..bytes.div_ceil(FETCH_PIECE_BYTES)).map(|number| number * FETCH_PIECE_BYTES) {
        let piece = bucket.get_range(key, start..bytes.min(start + FETCH_PIECE_BYTES)).await?;
        file.write_all_at(&mut [IoSlice::new(&piece)], start).map_err(PublishError::disk(&temporary))?;
    }
    let placed = file.sync_all().and_then(|()| disk.rename(&temporary, path)).and_then(|()| disk.sync_dir(part_dir));
    placed.map_err(PublishError::disk(path))?;
    Ok(basics::sync_ancestors(disk, part_dir)?)
}
