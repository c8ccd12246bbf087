//! Parts whose files are not on the local disk: those of another collector, and own ones that were evicted.
//!
//! A part looks for each file on the local disk first, and then asks [`RemoteParts`]. Nothing above this file knows where a
//! part lies.
//!
//! Start at [`RemoteParts`]; [`Store::replica`] is a store that has only such parts.

use super::{LivePart, PartFormat, PartKind, Store, StoreDir, StoreError, View};
use crate::manifest::{ManifestState, PartEntry, PartId};
use crate::part::PartError;
use basics::{Disk, DiskEntry, DiskFile, OpenMode};
use std::collections::BTreeMap;
use std::io::{self, IoSlice};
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

    /// Drops what is cached of these files, so that they are fetched again.
    fn forget(&self, _files: &[RemoteFile]) {}
}

/// The side files of a replica, by their paths relative to the store's directory: a read-only [`Disk`] in memory.
#[derive(Debug, Clone, Default)]
pub struct SideFiles(pub BTreeMap<PathBuf, Arc<[u8]>>);

/// The [`RemoteParts`] of a store, once it has some.
pub(super) type RemoteSlot = Arc<OnceLock<Arc<dyn RemoteParts>>>;

/// The disk as one part sees it.
pub(super) struct PartDisk {
    local: Arc<dyn Disk>,
    remote: RemoteSlot,
    dir: PathBuf,
    files: [RemoteFile; 2],
}

struct MemoryFile(Arc<[u8]>);

impl PartFormat {
    /// The data file and the index file of a part.
    pub fn remote_files(self, entry: &PartEntry) -> [RemoteFile; 2] {
        let files = self.files_of(entry);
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
    /// A read-only copy of another collector's store. It is empty until it follows a manifest, and never writes to a disk.
    pub fn replica(kind: K, head: K::Head, remote: Arc<dyn RemoteParts>) -> Store<K> {
        let dir = StoreDir::new(Arc::new(SideFiles::default()), Path::new(""));
        dir.remote.get_or_init(|| remote);
        Store { replica_dir: Some(dir), ..Store::without_disk(kind, head) }
    }

    /// Reads the files that are missing on the local disk from `remote`. Only the first call counts.
    pub fn read_through(&self, remote: Arc<dyn RemoteParts>) {
        if let Some(dir) = self.dir() {
            dir.remote.get_or_init(|| remote);
        }
    }

    /// Drops the cached files of a replica's parts that readers found damaged, once for each part: the damage may be on the
    /// local disk. Returns each with its reason. The caller does not follow a manifest meanwhile.
    pub fn refetch_damaged(&self) -> Vec<(PartId, String)> {
        let Some((dir, remote)) = self.replica_dir.as_ref().and_then(|dir| Some((dir, dir.remote.get()?))) else {
            return Vec::new();
        };
        let reason_of = |part: &Arc<LivePart<K::Part>>| {
            let reason = part.damage().or_else(|| K::index_damage(part.part())).filter(|_| !part.was_refetched)?;
            Some((part.clone(), reason.to_owned()))
        };
        let damaged: Vec<_> = self.view().all_parts().filter_map(reason_of).collect();
        for (old, _) in &damaged {
            remote.forget(&K::FORMAT.remote_files(old.entry()));
            let mut new = LivePart::open(&self.kind, dir, Arc::new(old.entry().clone()));
            new.was_refetched = true;
            let mut view = self.view_mut();
            let parts = Arc::make_mut(view.parts.entry(old.entry().tenant).or_default());
            if let Some(place) = parts.iter_mut().find(|part| Arc::ptr_eq(part, old)) {
                *place = Arc::new(new);
            }
        }
        damaged.into_iter().map(|(part, reason)| (part.id(), reason)).collect()
    }

    /// Shows the parts of `state` and the effect of `also` to the readers of a replica, in one step. A part that stays keeps
    /// what was read of it.
    pub(super) fn follow_with(&self, state: ManifestState, also: &dyn Fn(&mut View<K>)) -> Result<(), StoreError> {
        let dir = self.replica_dir.as_ref().expect("only a replica follows a manifest");
        dir.check_versions(&state, K::FORMAT)?;
        let mut known: BTreeMap<PartId, _> = self.view().all_parts().map(|part| (part.id(), part.clone())).collect();
        let mut parts: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for entry in state.parts().filter(|entry| state.is_live(entry.id)) {
            // An owner that was restored from an older state gives out ids again.
            let same = known.remove(&entry.id).filter(|part| part.entry() == &**entry);
            let part = same.unwrap_or_else(|| Arc::new(LivePart::open(&self.kind, dir, entry.clone())));
            parts.entry(entry.tenant).or_default().push(part);
        }
        parts.values_mut().for_each(|parts| parts.sort_by_key(|part| part.arrival()));
        let mut view = self.view_mut();
        view.parts = parts.into_iter().map(|(tenant, parts)| (tenant, Arc::new(parts))).collect();
        view.state = Arc::new(state);
        also(&mut view);
        Ok(())
    }
}

impl StoreDir {
    /// Fails if a part needs a newer program, because this one might misread it.
    pub(super) fn check_versions(&self, state: &ManifestState, format: PartFormat) -> Result<(), PartError> {
        match state.parts().find(|entry| entry.min_reader > format.reader_version) {
            Some(entry) => {
                let (found, known) = (entry.min_reader, format.reader_version);
                Err(PartError::Version { path: self.part_dir(entry.id), found, known })
            }
            None => Ok(()),
        }
    }
}

impl PartDisk {
    pub(super) fn new(store_dir: &StoreDir, entry: &PartEntry, format: PartFormat) -> PartDisk {
        let (local, remote) = (store_dir.disk.clone(), store_dir.remote.clone());
        PartDisk { local, remote, dir: store_dir.part_dir(entry.id), files: format.remote_files(entry) }
    }

    /// True when the files are to be fetched, because the local disk lacks them.
    pub(super) fn is_remote(&self) -> bool {
        self.remote.get().is_some() && self.local.open(&self.dir.join(self.files[0].name), OpenMode::Read).is_err()
    }

    /// Starts to fetch the files, unless the local disk has them.
    pub(super) fn prefetch(&self) {
        if let Some(remote) = self.remote.get().filter(|_| self.is_remote()) {
            remote.prefetch(&self.files);
        }
    }
}

impl Disk for PartDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn DiskFile>> {
        let local = self.local.open(path, mode);
        let is_missing = local.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::NotFound);
        let Some(remote) = self.remote.get().filter(|_| is_missing && mode == OpenMode::Read) else { return local };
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
}

fn read_only<T>() -> io::Result<T> {
    Err(io::ErrorKind::ReadOnlyFilesystem.into())
}

impl Disk for SideFiles {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn DiskFile>> {
        let bytes = self.0.get(path).ok_or(io::ErrorKind::NotFound)?;
        if mode == OpenMode::Read { Ok(Box::new(MemoryFile(bytes.clone()))) } else { read_only() }
    }

    fn create_dir_all(&self, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn list(&self, _: &Path) -> io::Result<Vec<DiskEntry>> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn rename(&self, _: &Path, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn hard_link(&self, _: &Path, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn remove_file(&self, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn remove_dir_all(&self, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn sync_dir(&self, _: &Path) -> io::Result<()> {
        read_only()
    }

    fn free_bytes(&self, _: &Path) -> io::Result<u64> {
        Ok(0)
    }
}

impl DiskFile for MemoryFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let mut rest = usize::try_from(offset).ok().and_then(|offset| self.0.get(offset..)).unwrap_or_default();
        io::Read::read(&mut rest, buffer)
    }

    fn write_at(&self, _: &[IoSlice<'_>], _: u64) -> io::Result<usize> {
        read_only()
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.0.len() as u64)
    }

    fn set_len(&self, _: u64) -> io::Result<()> {
        read_only()
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn sync_all(&self) -> io::Result<()> {
        Ok(())
    }
}
