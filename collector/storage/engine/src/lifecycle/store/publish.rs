//! What a store offers to the thread that copies it to a bucket: its files at one moment, and the eviction of copied parts.
//!
//! A part is *evicted* when the manifest names it and the local disk lacks its files. Nothing else records that.
//!
//! Always true: the local files of a part are removed only after [`HeldPart::note_copied`].
//!
//! Start at [`Store::hold`].

use super::{LivePart, PartKind, PartReadError, RemoteFile, Store, StoreCheck, StoreDir, StoreError, dir_name};
use crate::formats::manifest::{Manifest, ManifestState, PartEntry, PartId};
use crate::formats::part_format::PartFormat;
use basics::{Disk, OpenMode};
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// A store at one moment. The files of its parts stay until it is dropped.
pub struct HeldStore {
    /// Its manifest.
    pub state: Arc<ManifestState>,
    /// The path of each side file, relative to the store's directory, and its verified content.
    pub side_files: Vec<(PathBuf, Vec<u8>)>,
    /// Its parts, without those in quarantine.
    pub parts: Vec<Box<dyn HeldPart>>,
}

/// A part of any kind that is in use.
pub trait HeldPart: Send + Sync {
    /// Its entry in the manifest.
    fn entry(&self) -> &PartEntry;
    /// Its files, each with its path on the local disk.
    fn files(&self) -> [(RemoteFile, PathBuf); 2];
    /// Reads every byte of its local files.
    fn verify(&self) -> Result<(), PartReadError>;
    /// Notes that the bucket has a sound copy. It then replaces local files that turn out to be damaged.
    fn note_copied(&self);
}

struct PartOfKind<K: PartKind>(Arc<LivePart<K::Part>>, StoreDir);

impl<K: PartKind + 'static> Store<K> {
    /// The store at this moment. Waits for a running seal.
    pub fn hold(&self) -> Result<HeldStore, StoreError> {
        // Only the lock keeps side files from being deleted.
        let durable =
            self.durable().ok_or_else(|| StoreError::disk("copy", Path::new(""))(io::ErrorKind::Unsupported.into()))?;
        let dir = &durable.dir;
        let state = durable.manifest.state().clone();
        let mut check = StoreCheck::default();
        K::check_side_files(&*dir.disk, &dir.path, &state, &mut check)?;
        if let Some(what) = check.damaged_side_files.pop() {
            return Err(StoreError::disk("copy", &dir.path)(io::Error::new(io::ErrorKind::InvalidData, what)));
        }
        let side_files = K::side_files(&state)
            .into_iter()
            .map(|path| read_whole(&*dir.disk, &dir.path.join(&path)).map(|content| (path, content)))
            .collect::<Result<_, _>>()?;
        let parts = self
            .view()
            .all_parts()
            .map(|part| Box::new(PartOfKind::<K>(Arc::clone(part), dir.clone())) as Box<dyn HeldPart>)
            .collect();
        Ok(HeldStore { state, side_files, parts })
    }
}

impl<K: PartKind> Store<K> {
    /// The parts that have a directory on the local disk.
    pub fn local_parts(&self) -> Result<Vec<Arc<PartEntry>>, StoreError> {
        let Some(dir) = self.dir() else { return Ok(Vec::new()) };
        let state = self.state();
        let parts_dir = dir.parts_dir();
        let listed = dir.disk.list(&parts_dir).map_err(StoreError::disk("list", &parts_dir))?;
        let names: BTreeSet<String> = listed.into_iter().map(|entry| entry.name).collect();
        Ok(state.parts().filter(|entry| names.contains(&dir_name(entry.id))).cloned().collect())
    }

    /// Removes the local files of those of these parts that were copied. Readers continue through [`Store::read_through`].
    pub fn evict(&self, parts: &BTreeSet<PartId>) {
        let Some(dir) = self.dir().filter(|dir| dir.remote.get().is_some()) else { return };
        let evicted: Vec<PartId> = self
            .view()
            .all_parts()
            .filter(|part| parts.contains(&part.id()) && part.is_copied.load(Ordering::Acquire))
            .map(|part| part.id())
            .collect();
        for id in evicted {
            dir.remove_part(id);
        }
    }

    /// Says that eviction keeps local parts within `bytes`, for [`Store::days_left`]. Only the first call counts.
    pub fn limit_local_bytes(&self, bytes: u64) {
        self.local_bytes_max.get_or_init(|| bytes);
    }

    /// The parts whose damaged local files have given way to their copy since the last call, each with its damage.
    pub fn take_replaced(&self) -> Vec<(PartId, String)> {
        std::mem::take(&mut self.replaced.lock())
    }

    /// Evicts a damaged part if the bucket has a copy that was not the one read. The caller holds [`super::Durable`].
    pub(super) fn replace_by_copy(&self, id: PartId, reason: &str) -> bool {
        let Some(dir) = self.dir().filter(|dir| dir.remote.get().is_some()) else { return false };
        let found = self.view().all_parts().find(|part| part.id() == id).cloned();
        let Some(part) = found.filter(|part| part.is_copied.load(Ordering::Acquire)) else { return false };
        if dir.disk.remove_dir_all(&dir.part_dir(id)).is_err() {
            return false;
        }
        // The damaged part has cached what it read, and remembers its damage.
        let fresh = LivePart::open(&self.kind, dir, Arc::new(part.entry().clone()));
        let mut view = self.view_mut();
        if let Some(parts) = view.parts.get_mut(&part.entry().tenant) {
            Arc::make_mut(parts).retain(|other| other.id() != id);
        }
        view.add(fresh);
        drop(view);
        self.replaced.lock().push((id, reason.to_owned()));
        true
    }

    /// True when eviction keeps a disk with this much free space from filling.
    pub(super) fn is_bounded_by_eviction(&self, free_bytes: u64) -> bool {
        self.local_bytes_max
            .get()
            .is_some_and(|limit| *limit <= free_bytes || *limit - free_bytes <= self.local_file_bytes())
    }

    /// Adds up the file sizes of the parts on the local disk.
    fn local_file_bytes(&self) -> u64 {
        self.local_parts().iter().flatten().map(|entry| entry.file_bytes()).sum::<u64>()
    }
}

impl<K: PartKind> HeldPart for PartOfKind<K> {
    fn entry(&self) -> &PartEntry {
        self.0.entry()
    }

    fn files(&self) -> [(RemoteFile, PathBuf); 2] {
        self.1.files(self.0.entry(), K::FORMAT)
    }

    fn verify(&self) -> Result<(), PartReadError> {
        if let Some((_, path)) = self.1.missing_files(self.0.entry(), K::FORMAT).next() {
            return Err(PartReadError::Damaged(format!("{} is missing", path.display())));
        }
        match K::verify(&self.0)? {
            Some(difference) => Err(PartReadError::Damaged(difference)),
            None => Ok(()),
        }
    }

    fn note_copied(&self) {
        self.0.is_copied.store(true, Ordering::Release);
    }
}

impl StoreDir {
    fn files(&self, entry: &PartEntry, format: PartFormat) -> [(RemoteFile, PathBuf); 2] {
        format.remote_files(entry).map(|file| (file, self.part_dir(entry.id).join(file.name)))
    }

    pub(super) fn missing_files(
        &self,
        entry: &PartEntry,
        format: PartFormat,
    ) -> impl Iterator<Item = (RemoteFile, PathBuf)> {
        let files = self.files(entry, format).into_iter();
        files.filter(move |(_, path)| {
            self.disk.open(path, OpenMode::Read).is_err_and(|error: io::Error| error.kind() == io::ErrorKind::NotFound)
        })
    }
}

/// The files that the live parts of the store in `path` lack on the local disk, each with its path there.
pub fn evicted_files(
    disk: &Arc<dyn Disk>,
    path: &Path,
    format: PartFormat,
) -> Result<Vec<(RemoteFile, PathBuf)>, StoreError> {
    let Some(state) = Manifest::read(&**disk, path)? else { return Ok(Vec::new()) };
    let dir = StoreDir::new(disk.clone(), path);
    let live = state.parts().filter(|entry| state.is_live(entry.id));
    Ok(live.flat_map(|entry| dir.missing_files(entry, format)).collect())
}

fn read_whole(disk: &dyn Disk, path: &Path) -> Result<Vec<u8>, StoreError> {
    let read = disk.open(path, OpenMode::Read).and_then(|file| {
        let mut content = vec![0; usize::try_from(file.len()?).map_err(io::Error::other)?];
        file.read_exact_at(&mut content, 0).map(|()| content)
    });
    read.map_err(StoreError::disk("read", path))
}
