//! The free disk space at which each writer stops, so that telemetry cannot take the space of the queue and the durable cache.
//!
//! Always true:
//! - a floor depends only on the file system, so separate processes that share a disk agree on it;
//! - the floors keep their order on a disk of any size, and the highest takes at most a quarter of the disk.
//!
//! Start at [`DiskFloor`].

use crate::disk::Disk;
use crate::size::MIB;
use std::io;
use std::path::Path;

/// On a smaller disk all floors shrink in proportion.
const FULL_FLOORS_FROM_BYTES: u64 = 4 * DiskFloor::NEW_TELEMETRY.0;

const _: () = assert!(DiskFloor::NEW_TELEMETRY.0 > DiskFloor::TELEMETRY_FILES.0);
const _: () = assert!(DiskFloor::TELEMETRY_FILES.0 >= 2 * DiskFloor::PUBLISHES.0);
const _: () = assert!(DiskFloor::PUBLISHES.0 > 2 * DiskFloor::LOGS.0);

/// The free bytes that a writer leaves to the writers with a lower floor.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DiskFloor(pub u64);

impl DiskFloor {
    /// New telemetry is refused, and work that can wait does: merges, and the cache of the bucket.
    pub const NEW_TELEMETRY: DiskFloor = DiskFloor(768 * MIB);
    /// No file of telemetry grows. The space down to here is for the seals and splits that free more than they take.
    pub const TELEMETRY_FILES: DiskFloor = DiskFloor(512 * MIB);
    /// The embedded queue refuses publishes.
    pub const PUBLISHES: DiskFloor = DiskFloor(256 * MIB);
    /// The logs of the queue and of the durable cache begin no file. The rest is for positions, manifests and the operator.
    pub const LOGS: DiskFloor = DiskFloor(64 * MIB);

    /// The floor on a disk of this size.
    pub fn bytes_within(self, total_bytes: u64) -> u64 {
        let scale = u128::from(total_bytes.min(FULL_FLOORS_FROM_BYTES));
        let bytes = u128::from(self.0) * scale / u128::from(FULL_FLOORS_FROM_BYTES);
        u64::try_from(bytes).unwrap_or(self.0)
    }

    /// The floor on the disk of `dir`.
    pub fn bytes_on(self, disk: &dyn Disk, dir: &Path) -> io::Result<u64> {
        Ok(self.bytes_within(disk.total_bytes(dir)?))
    }

    /// The bytes that may still be written to the disk of `dir` before the floor is reached.
    pub fn bytes_above(self, disk: &dyn Disk, dir: &Path) -> io::Result<u64> {
        Ok(disk.free_bytes(dir)?.saturating_sub(self.bytes_on(disk, dir)?))
    }

    /// Checks that writing `bytes` to the disk of `dir` stays above the floor.
    ///
    /// # Errors
    /// [`io::ErrorKind::StorageFull`] if it does not, or the error of the disk.
    pub fn check(self, disk: &dyn Disk, dir: &Path, bytes: u64) -> io::Result<()> {
        if bytes <= self.bytes_above(disk, dir)? {
            return Ok(());
        }
        Err(self.reached(disk.total_bytes(dir)?))
    }

    /// The error of a write that would go below the floor.
    pub(crate) fn reached(self, total_bytes: u64) -> io::Error {
        let floor_mib = self.bytes_within(total_bytes) / MIB;
        let message = format!("the disk is nearly full; its last {floor_mib} MiB are kept for the queue and the cache");
        io::Error::new(io::ErrorKind::StorageFull, message)
    }
}

#[cfg(test)]
mod tests;
