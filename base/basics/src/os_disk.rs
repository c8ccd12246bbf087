//! The operating system's file system, by positioned reads and writes.

use crate::disk::{Disk, DiskEntry, DiskFile, OpenMode};
use crate::disk_floor::DiskFloor;
use rustix::fs::StatVfs;
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, IoSlice};
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt};
use std::path::Path;

/// The real disk. Files are 0600 and directories 0700: what is in them is other people's data.
#[derive(Debug, Clone, Copy, Default)]
pub struct OsDisk;

/// Slices that one write call takes (IOV_MAX is 1,024 on Linux).
const SLICES_PER_WRITE_MAX: usize = 1024;

impl Disk for OsDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn DiskFile>> {
        let mut options = OpenOptions::new();
        options.read(true);
        match mode {
            OpenMode::Read => &mut options,
            OpenMode::ReadWrite => options.write(true),
            OpenMode::CreateNew | OpenMode::CreateTelemetry => options.write(true).create_new(true).mode(0o600),
        };
        let floor = (mode == OpenMode::CreateTelemetry).then_some(DiskFloor::TELEMETRY_FILES);
        Ok(Box::new(OsFile { file: options.open(path)?, floor }))
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(path)
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<DiskEntry>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(dir)? {
            let entry = entry?;
            // A file that vanishes between the listing and this call is left out.
            let meta = match entry.metadata() {
                Ok(meta) => meta,
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                Err(error) => return Err(error),
            };
            let Ok(name) = entry.file_name().into_string() else { continue };
            let bytes = if meta.is_dir() { 0 } else { meta.len() };
            entries.push(DiskEntry { name, is_dir: meta.is_dir(), bytes });
        }
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(entries)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn hard_link(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::hard_link(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        fs::remove_dir_all(path)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        File::open(dir)?.sync_all()
    }

    fn free_bytes(&self, dir: &Path) -> io::Result<u64> {
        Ok(free_bytes(&rustix::fs::statvfs(dir)?))
    }

    fn total_bytes(&self, dir: &Path) -> io::Result<u64> {
        Ok(total_bytes(&rustix::fs::statvfs(dir)?))
    }
}

fn free_bytes(stat: &StatVfs) -> u64 {
    stat.f_bavail.saturating_mul(stat.f_frsize)
}

fn total_bytes(stat: &StatVfs) -> u64 {
    stat.f_blocks.saturating_mul(stat.f_frsize)
}

struct OsFile {
    file: File,
    /// The free space that writes to this file must leave.
    floor: Option<DiskFloor>,
}

impl OsFile {
    fn check_floor(&self, slices: &[IoSlice<'_>]) -> io::Result<()> {
        let Some(floor) = self.floor else { return Ok(()) };
        let stat = rustix::fs::fstatvfs(&self.file)?;
        let total_bytes = total_bytes(&stat);
        let bytes: u64 = slices.iter().map(|slice| slice.len() as u64).sum();
        if free_bytes(&stat).saturating_sub(bytes) < floor.bytes_within(total_bytes) {
            return Err(floor.reached(total_bytes));
        }
        Ok(())
    }
}

impl DiskFile for OsFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        self.file.read_at(buffer, offset)
    }

    fn write_at(&self, slices: &[IoSlice<'_>], offset: u64) -> io::Result<usize> {
        self.check_floor(slices)?;
        match slices {
            [] => Ok(0),
            [piece] => self.file.write_at(piece, offset),
            many => {
                let first = &many[..many.len().min(SLICES_PER_WRITE_MAX)];
                Ok(rustix::io::pwritev(&self.file, first, offset)?)
            }
        }
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn set_len(&self, bytes: u64) -> io::Result<()> {
        self.file.set_len(bytes)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn sync_all(&self) -> io::Result<()> {
        self.file.sync_all()
    }
}

#[cfg(test)]
mod tests;
