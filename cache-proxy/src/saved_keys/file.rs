//! The bytes of the saved keys: entries like those of the durable log, and one checksum. docs/formats/cache-saved-keys.md draws them.

use crate::durable::entry;
use crate::limits::REWRITE_BYTES;
use basics::{Disk, DiskFile, OpenMode, TenantName};
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use xxhash_rust::xxh3::Xxh3;

/// The magic, and the version as four bytes.
const HEADER: [u8; 12] = *b"ORCSAVED\x01\0\0\0";
const CHECKSUM_BYTES: u64 = 8;

/// Writes the file under a temporary name. It is created with the first entry.
pub(super) struct SaveWriter {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    file: Option<Box<dyn DiskFile>>,
    written_bytes: u64,
    checksum: Xxh3,
    entry: Vec<u8>,
}

/// Reads the entries of a file whose checksum is right.
pub(super) struct SaveReader {
    file: Box<dyn DiskFile>,
    offset: u64,
    /// Where the checksum begins.
    end: u64,
}

impl SaveWriter {
    pub(super) fn new(disk: Arc<dyn Disk>, path: PathBuf) -> SaveWriter {
        SaveWriter { disk, path, file: None, written_bytes: 0, checksum: Xxh3::new(), entry: Vec::new() }
    }

    /// Adds records of a tenant.
    pub(super) fn add(&mut self, tenant: &TenantName, records: &[u8]) -> io::Result<()> {
        if !records.is_empty() {
            entry::append(&mut self.entry, tenant, records);
        }
        if self.entry.len() >= REWRITE_BYTES { self.write_entry() } else { Ok(()) }
    }

    /// Syncs the file, and renames it to `path`. Returns its size, or 0 when nothing was added and there is no file.
    pub(super) fn finish(mut self, path: &Path) -> io::Result<u64> {
        self.write_entry()?;
        let Some(file) = self.file else { return Ok(0) };
        file.write_all_at(&mut [IoSlice::new(&self.checksum.digest().to_le_bytes())], self.written_bytes)?;
        file.sync_all()?;
        self.disk.rename(&self.path, path)?;
        self.disk.sync_dir(path.parent().unwrap_or(path))?;
        Ok(self.written_bytes + CHECKSUM_BYTES)
    }

    fn write_entry(&mut self) -> io::Result<()> {
        if self.entry.is_empty() {
            return Ok(());
        }
        let header: &[u8] = if self.file.is_none() { &HEADER } else { &[] };
        let file = match &mut self.file {
            Some(file) => file,
            missing @ None => missing.insert(self.disk.open(&self.path, OpenMode::CreateNew)?),
        };
        let length = (self.entry.len() as u64).to_le_bytes();
        let pieces = [header, &length, &self.entry];
        file.write_all_at(&mut pieces.map(IoSlice::new), self.written_bytes)?;
        for piece in pieces {
            self.checksum.update(piece);
            self.written_bytes += piece.len() as u64;
        }
        self.entry.clear();
        Ok(())
    }
}

impl SaveReader {
    /// Opens a file and verifies all of it, so that no part of a damaged one is loaded. Damage is [`io::ErrorKind::InvalidData`].
    pub(super) fn open(disk: &dyn Disk, path: &Path) -> io::Result<SaveReader> {
        let file = disk.open(path, OpenMode::Read)?;
        let file_bytes = file.len()?;
        if file_bytes < HEADER.len() as u64 + CHECKSUM_BYTES {
            return Err(damaged(format!("the file has only {file_bytes} bytes")));
        }
        let mut reader = SaveReader { file, offset: 0, end: file_bytes - CHECKSUM_BYTES };
        let mut checksum = Xxh3::new();
        while reader.offset < reader.end {
            checksum.update(&reader.take((reader.end - reader.offset).min(REWRITE_BYTES as u64))?);
        }
        let mut written = [0; 8];
        reader.file.read_exact_at(&mut written, reader.end)?;
        let written = u64::from_le_bytes(written);
        let found = checksum.digest();
        if found != written {
            return Err(damaged(format!("the file has checksum {found:016x} where {written:016x} was written")));
        }
        reader.offset = 0;
        if reader.take(HEADER.len() as u64)? != HEADER {
            return Err(io::Error::other("a later release has written them"));
        }
        Ok(reader)
    }

    /// The next entry; `None` after the last.
    pub(super) fn next(&mut self) -> io::Result<Option<Vec<u8>>> {
        if self.offset == self.end {
            return Ok(None);
        }
        let length: [u8; 8] = self.take(8)?.try_into().expect("eight bytes were read");
        self.take(u64::from_le_bytes(length)).map(Some)
    }

    fn take(&mut self, bytes: u64) -> io::Result<Vec<u8>> {
        if bytes > self.end - self.offset {
            return Err(damaged(format!("the entry at offset {} is longer than the file", self.offset)));
        }
        let mut taken = vec![0; usize::try_from(bytes).map_err(io::Error::other)?];
        self.file.read_exact_at(&mut taken, self.offset)?;
        self.offset += bytes;
        Ok(taken)
    }
}

fn damaged(reason: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason)
}
