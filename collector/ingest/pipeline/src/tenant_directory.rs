//! The permanent mapping between tenant names and ids. The format is drawn in docs/formats/tenants.md.
//!
//! Always true:
//! - an id is durable before anything is stored under it, and is never given to another name;
//! - looking up a name or an id never waits for the disk.

use crate::limits::TENANTS_MAX;
use basics::{ByteReader, Disk, ErrorClass, StateError, StateFormat, StateLayout, TenantId, TenantName};
use parking_lot::{Mutex, MutexGuard};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The id, the length, and the longest name.
const ENTRY_BYTES_MAX: usize = 4 + 1 + 64;
const FORMAT: StateFormat = StateFormat {
    magic: *b"OTRTENAN",
    version: 2,
    bytes_max: (4 + TENANTS_MAX * ENTRY_BYTES_MAX) as u64,
    layout: StateLayout::Single,
};

/// Why the directory cannot be read or extended.
#[derive(Debug, thiserror::Error)]
pub enum TenantDirectoryError {
    /// The file is damaged.
    #[error("{0}; restore it from a backup, because it maps stored data to tenants")]
    Corrupt(StateError),
    /// No id is left.
    #[error("assign an id to tenant {name}: a data directory can have at most {TENANTS_MAX} tenants")]
    Full {
        /// The name that needed an id.
        name: TenantName,
    },
    /// A read or write failed, or the file is of another version.
    #[error(transparent)]
    Disk(StateError),
}

impl From<StateError> for TenantDirectoryError {
    fn from(error: StateError) -> TenantDirectoryError {
        match error {
            StateError::Damaged { .. } => TenantDirectoryError::Corrupt(error),
            StateError::Disk { .. } | StateError::OtherVersion { .. } => TenantDirectoryError::Disk(error),
        }
    }
}

impl TenantDirectoryError {
    /// The class of the error, which says who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            TenantDirectoryError::Corrupt { .. } => ErrorClass::Corrupt,
            TenantDirectoryError::Full { .. } => ErrorClass::Overloaded,
            TenantDirectoryError::Disk { .. } => ErrorClass::Unavailable,
        }
    }
}

/// The tenants of a data directory.
pub struct TenantDirectory {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    names: Mutex<Arc<Names>>,
    /// Held while a new id is written, so that two callers cannot give one name two ids.
    writing: Mutex<()>,
}

/// A snapshot of the names and ids.
struct Names {
    by_name: BTreeMap<TenantName, TenantId>,
    by_number: BTreeMap<TenantId, TenantName>,
}

impl Names {
    fn new(by_name: BTreeMap<TenantName, TenantId>) -> Names {
        let by_number = by_name.iter().map(|(name, id)| (*id, name.clone())).collect();
        Names { by_name, by_number }
    }
}

impl TenantDirectory {
    /// Opens `dir/tenants`; a missing file means that only the built-in tenants exist.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path) -> Result<TenantDirectory, TenantDirectoryError> {
        let path = dir.join("tenants");
        let mut names = match FORMAT.read(&*disk, &path)? {
            Some(bytes) => parse(&bytes).map_err(|reason| StateError::damaged(&path, reason))?,
            None => BTreeMap::new(),
        };
        names.insert(TenantName::default_tenant(), TenantId::DEFAULT);
        names.insert(TenantName::self_tenant(), TenantId::SELF);
        Ok(TenantDirectory { disk, path, names: Mutex::new(Arc::new(Names::new(names))), writing: Mutex::new(()) })
    }

    /// Writes `dir/tenants` with these tenants, in place of any that it had.
    pub fn restore(disk: &dyn Disk, dir: &Path, tenants: &[(TenantName, TenantId)]) -> Result<(), StateError> {
        FORMAT.write(disk, &dir.join("tenants"), &[&render(&tenants.iter().cloned().collect())])
    }

    /// All tenants, by name.
    pub fn all(&self) -> Vec<(TenantName, TenantId)> {
        let names = self.lock().clone();
        names.by_name.iter().map(|(name, id)| (name.clone(), *id)).collect()
    }

    /// The number of tenants, which never decreases.
    pub fn count(&self) -> usize {
        self.lock().by_name.len()
    }

    /// The id of a name, if it has one.
    pub fn find(&self, name: &TenantName) -> Option<TenantId> {
        self.lock().by_name.get(name).copied()
    }

    /// The name of an id, if it has one.
    pub fn name_for(&self, tenant: TenantId) -> Option<TenantName> {
        self.lock().by_number.get(&tenant).cloned()
    }

    /// The id of a name. A new name gets one, which is durable before this returns. That waits for the disk, so callers
    /// on an event loop try [`TenantDirectory::find`] first, and call this on a thread that may block.
    pub fn ensure(&self, name: &TenantName) -> Result<TenantId, TenantDirectoryError> {
        if let Some(id) = self.find(name) {
            return Ok(id);
        }
        let writing = self.writing.lock();
        let names = self.lock().clone();
        if let Some(id) = names.by_name.get(name) {
            return Ok(*id);
        }
        if names.by_name.len() >= TENANTS_MAX {
            return Err(TenantDirectoryError::Full { name: name.clone() });
        }
        let last = names.by_number.last_key_value().map_or(TenantId::SELF, |(last, _)| *last);
        let Some(next) = last.0.checked_add(1) else {
            return Err(TenantDirectoryError::Full { name: name.clone() });
        };
        let id = TenantId(next).max(TenantId::FIRST_FREE);
        let mut extended = names.by_name.clone();
        extended.insert(name.clone(), id);
        FORMAT.write(&*self.disk, &self.path, &[&render(&extended)])?;
        *self.lock() = Arc::new(Names::new(extended));
        drop(writing);
        Ok(id)
    }

    fn lock(&self) -> MutexGuard<'_, Arc<Names>> {
        self.names.lock()
    }
}

fn render(names: &BTreeMap<TenantName, TenantId>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(4 + names.len() * ENTRY_BYTES_MAX);
    let count = u32::try_from(names.len()).expect("TENANTS_MAX fits");
    bytes.extend_from_slice(&count.to_le_bytes());
    for (name, id) in names {
        bytes.extend_from_slice(&id.0.to_le_bytes());
        bytes.push(u8::try_from(name.as_str().len()).expect("a name has at most 64 bytes"));
        bytes.extend_from_slice(name.as_str().as_bytes());
    }
    bytes
}

fn parse(bytes: &[u8]) -> Result<BTreeMap<TenantName, TenantId>, &'static str> {
    const SHORT: &str = "it is truncated";
    let mut input = ByteReader(bytes);
    let count = input.u32().ok_or(SHORT)?;
    let mut names = BTreeMap::new();
    let mut numbers = BTreeSet::new();
    for _ in 0..count {
        let (id, length) = input.u32().zip(input.u8()).ok_or(SHORT)?;
        let name = input.take(usize::from(length)).ok_or(SHORT)?;
        let name = std::str::from_utf8(name).map_err(|_| "a name is not text")?;
        let name = match name {
            "_self" => TenantName::self_tenant(),
            other => other.parse().map_err(|_| "a name is not a tenant name")?,
        };
        let id = TenantId(id);
        let is_fitting = built_in(&name).map_or(id >= TenantId::FIRST_FREE, |number| id == number);
        if !is_fitting {
            return Err("a name has an invalid id");
        }
        if !numbers.insert(id) {
            return Err("an id occurs twice");
        }
        if names.insert(name, id).is_some() {
            return Err("a name occurs twice");
        }
    }
    if !input.0.is_empty() {
        return Err("unexpected bytes after the last entry");
    }
    Ok(names)
}

/// The id of a built-in tenant, which needs no entry.
fn built_in(name: &TenantName) -> Option<TenantId> {
    let both = [(TenantName::default_tenant(), TenantId::DEFAULT), (TenantName::self_tenant(), TenantId::SELF)];
    both.into_iter().find(|(known, _)| known == name).map(|(_, number)| number)
}

/// For fuzzers: reads any bytes as a tenant directory.
#[cfg(any(test, feature = "fuzz"))]
pub fn fuzz_tenant_directory(bytes: &[u8]) {
    if let Ok(names) = parse(bytes) {
        assert!(parse(&render(&names)).is_ok_and(|again| again == names), "a valid directory reads back");
    }
}

#[cfg(test)]
mod tests;
