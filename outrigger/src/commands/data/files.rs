//! The files of a data directory that belong in a backup, and durable copies of them.
//!
//! Start at [`list`].

use crate::server::unfinished::UNFINISHED;
use basics::{DiskFloor, MIB, OsDisk};
use cache_proxy::SAVED_KEYS_FILE;
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Component, Path, PathBuf};

/// The folders of the queue-bridge and the cache-proxy. All else in a data directory is the collector's.
pub(super) const BRIDGE_FOLDERS: [&str; 2] = ["queue", "cache"];
/// The folder for temporary copies, in the directory of each service.
pub(super) const BACKUPS: &str = "backups";
/// The last entry of an archive.
pub(super) const MANIFEST: &str = "backup-manifest";
/// Entries of a service's directory that hold none of its data.
const NOT_DATA: [&str; 6] = ["lock", "lost+found", "bucket-cache", BACKUPS, MANIFEST, UNFINISHED];
/// A restore must not undo a sign-out.
const SESSIONS: &str = "sessions";
/// Folders whose files never change, so a hard link is as good as a copy.
const UNCHANGING: [&str; 2] = ["parts", "tombstones"];

/// A folder or file of a backup.
#[derive(Debug)]
pub(super) struct Entry {
    pub(super) source: PathBuf,
    /// Its path in the backup.
    pub(super) name: PathBuf,
    /// `None` for a folder.
    pub(super) bytes: Option<u64>,
    pub(super) may_link: bool,
}

/// Lists a service's directory as `folder`, each folder before its contents. The names in `except` are left out, and so are the
/// keys that the cache saved at its stop, which would be stale after a restore.
pub(super) fn list(dir: &Path, folder: &Path, except: &[&str]) -> io::Result<Vec<Entry>> {
    let mut entries = Vec::new();
    if folder != Path::new("") {
        entries.push(Entry { source: dir.to_owned(), name: folder.to_owned(), bytes: None, may_link: false });
    }
    for name in data_names(dir)? {
        if except.contains(&name.as_str()) || name.starts_with(SESSIONS) || name.starts_with(SAVED_KEYS_FILE) {
            continue;
        }
        add(dir.join(&name), folder.join(&name), &mut entries)?;
    }
    Ok(entries)
}

fn add(source: PathBuf, name: PathBuf, entries: &mut Vec<Entry>) -> io::Result<()> {
    // A symbolic link is followed: an operator may have moved a folder to another disk.
    let metadata = fs::metadata(&source)?;
    let may_link = name.iter().any(|folder| UNCHANGING.iter().any(|unchanging| folder == *unchanging));
    if metadata.is_file() {
        entries.push(Entry { source, name, bytes: Some(metadata.len()), may_link });
    } else if metadata.is_dir() {
        entries.push(Entry { source: source.clone(), name: name.clone(), bytes: None, may_link });
        for inner in &names(&source)? {
            add(source.join(inner), name.join(inner), entries)?;
        }
    }
    Ok(())
}

/// The names in a service's directory that hold data. A YAML file there is the operator's: a configuration or tokens.
pub(super) fn data_names(dir: &Path) -> io::Result<Vec<String>> {
    Ok(names(dir)?.into_iter().filter(|name| !NOT_DATA.contains(&name.as_str()) && !is_yaml(name)).collect())
}

/// Recognizes config files by their extension.
fn is_yaml(name: &str) -> bool {
    name.ends_with(".yaml") || name.ends_with(".yml")
}

/// The names in a directory, sorted.
pub(super) fn names(dir: &Path) -> io::Result<Vec<String>> {
    let names = fs::read_dir(dir)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
    let mut names = names.collect::<io::Result<Vec<_>>>()?;
    names.sort();
    Ok(names)
}

/// Says whose data the entries hold, and how much.
pub(super) fn describe(entries: &[Entry]) -> String {
    let kinds = [("wal", "telemetry"), ("queue/wal", "the queue"), ("cache/wal", "durable keys")];
    let held = kinds.into_iter().filter(|(folder, _)| entries.iter().any(|entry| entry.name == Path::new(folder)));
    let bytes = basics::ByteSize(entries.iter().filter_map(|entry| entry.bytes).sum()).rounded();
    held.map(|(_, kind)| kind).chain([bytes.as_str()]).collect::<Vec<_>>().join(", ")
}

/// Fails if a copy on the disk of its original would take the space that is kept for the queue and the cache.
fn check_space(source: &Path, to: &Path) -> io::Result<()> {
    let original = source.metadata()?;
    // The small files of a snapshot must be copied also when a nearly full disk is backed up to another one.
    if original.len() < MIB || original.dev() != to.metadata()?.dev() {
        return Ok(());
    }
    DiskFloor::TELEMETRY_FILES.check(&OsDisk, to, original.len())
}

/// Copies entries into an existing directory, durably.
pub(super) fn copy_all(entries: &[Entry], to: &Path) -> io::Result<()> {
    for entry in entries {
        let target = to.join(&entry.name);
        if entry.bytes.is_none() {
            create_dir(&target)?;
        } else if !entry.may_link || fs::hard_link(&entry.source, &target).is_err() {
            check_space(&entry.source, to)?;
            fs::copy(&entry.source, &target)?;
            sync(&target)?;
        }
    }
    for folder in entries.iter().filter(|entry| entry.bytes.is_none()) {
        sync(&to.join(&folder.name))?;
    }
    sync(to)
}

/// Runs `write` with a marker in `dir`. The marker stays if `write` fails or is interrupted.
pub(super) fn while_unfinished(dir: &Path, write: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    File::create(dir.join(UNFINISHED))?;
    sync(dir)?;
    write()?;
    fs::remove_file(dir.join(UNFINISHED))?;
    sync(dir)
}

/// Empties a directory that the caller has locked.
pub(super) fn remove_all_but_lock(dir: &Path) -> io::Result<()> {
    let paths = names(dir)?.into_iter().filter(|name| name != "lock").map(|name| dir.join(name));
    paths.into_iter().try_for_each(|path| if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) })
}

/// Whether a path stays inside the directory that it is joined to.
pub(super) fn is_inside(path: &Path) -> bool {
    path.components().all(|component| matches!(component, Component::Normal(_))) && path.components().next().is_some()
}

pub(super) fn create_dir(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Syncs a file or a directory.
pub(super) fn sync(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}
