//! Parts whose files are not on the local disk, because they were evicted to the bucket.
//!
//! A part looks for each file on the local disk first, and then asks [`RemoteParts`]. Nothing above this file knows where a
//! part lies.
//!
//! Start at [`RemoteParts`].

use super::{PartKind, Store, StoreDir};
use crate::formats::manifest::{ManifestState, PartEntry, PartId};
use crate::formats::part::PartError;
use crate::formats::part_format::PartFormat;
use basics::{Disk, DiskEntry, DiskFile, OpenMode};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

/// One file of a part, as the manifest describes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RemoteFile {
    /// Its part.
    pub part: PartId,
    /// Its name in the directory of the part.
    pub name: &'static str,
    /// Its length.
    pub bytes: u64,
    /// The checksum that the manifest has for it.
    pub crc: u32,
    /// An index is read in many small pieces, so it should be fetched whole.
    pub is_index: bool,
}

/// Where the files of a store's parts are when they are not on the local disk.
pub trait RemoteParts: Send + Sync + 'static {
    /// Opens a file for reading. This and the reads may wait for the network, up to a deadline.
    fn open(&self, file: &RemoteFile) -> io::Result<Box<dyn DiskFile>>;

    /// Starts to fetch what a first query needs of these files, and returns at once.
    fn prefetch(&self, files: &[RemoteFile]);
}

/// The [`RemoteParts`] of a store, once it has some.
pub(super) type RemoteSlot = Arc<OnceLock<Arc<dyn RemoteParts>>>;

/// The disk as one part sees it.
pub(super) struct PartDisk {
    local: Arc<dyn Disk>,
    remote: RemoteSlot,
    dir: PathBuf,
    files: [RemoteFile; 2],
}

impl PartFormat {
    /// The data file and the index file of a part.
    pub fn remote_files(self, entry: &PartEntry) -> [RemoteFile; 2] {
        let files = self.files(entry);
        [(self.data_file.1, files.records, false), (self.index_file.1, files.index, true)].map(
            |(name, facts, is_index)| RemoteFile {
                part: entry.id,
                name,
                bytes: facts.bytes,
                crc: facts.tail_crc32c,
                is_index,
            },
        )
    }
}

impl<K: PartKind> Store<K> {
    /// Reads the files that are missing on the local disk from `remote`. Only the first call counts.
    pub fn read_through(&self, remote: Arc<dyn RemoteParts>) {
        if let Some(dir) = self.dir() {
            dir.remote.get_or_init(|| remote);
        }
    }
}

impl StoreDir {
    /// Fails if a part needs a newer program, because this one might misread it.
    pub(super) fn check_versions(&self, state: &ManifestState, format: PartFormat) -> Result<(), PartError> {
        match state.parts().find(|entry| entry.min_reader > format.reader_version) {
            Some(entry) => {
                let found = entry.min_reader;
                let known = format.reader_version;
                Err(PartError::Version { path: self.part_dir(entry.id), found, known })
            }
            None => Ok(()),
        }
    }
}

impl PartDisk {
    pub(super) fn new(store_dir: &StoreDir, entry: &PartEntry, format: PartFormat) -> PartDisk {
        let local = store_dir.disk.clone();
        let remote = store_dir.remote.clone();
        PartDisk { local, remote, dir: store_dir.part_dir(entry.id), files: format.remote_files(entry) }
    }

    /// True when the files are to be fetched, because the local disk lacks them.
    pub(super) fn is_remote(&self) -> bool {
        self.remote.get().is_some() && self.local.open(&self.dir.join(self.files[0].name), OpenMode::Read).is_err()
    }

    /// Starts to fetch the files, unless the local disk has them.
    pub(super) fn prefetch(&self) {
        if let Some(remote) = self.remote.get()
            && self.is_remote()
        {
            remote.prefetch(&self.files);
        }
    }
}

impl Disk for PartDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn DiskFile>> {
        let local = self.local.open(path, mode);
        let is_missing = local.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::NotFound);
        let Some(remote) = self.remote.get() else { return local };
        if !is_missing || mode != OpenMode::Read {
            return local;
        }
        let Some(file) = self.files.iter().find(|file| path == self.dir.join(file.name)) else { return local };
        // A reader needs both files, so the other one is fetched meanwhile.
        remote.prefetch(&self.files);
        remote.open(file)
    }

    fn create_dir_all(&self, path: &Path) -> io::Result<()> {
        self.local.create_dir_all(path)
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<DiskEntry>> {
        self.local.list(dir)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.local.rename(from, to)
    }

    fn hard_link(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.local.hard_link(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.local.remove_file(path)
    }

    fn remove_dir_all(&self, path: &Path) -> io::Result<()> {
        self.local.remove_dir_all(path)
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        self.local.sync_dir(dir)
    }

    fn free_bytes(&self, dir: &Path) -> io::Result<u64> {
        self.local.free_bytes(dir)
    }

    fn total_bytes(&self, dir: &Path) -> io::Result<u64> {
        self.local.total_bytes(dir)
    }
}
