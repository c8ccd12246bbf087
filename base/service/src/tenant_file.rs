//! A state file with a list of entries for each tenant, which callers of the API change.
//!
//! Always true:
//! - a change is durable before it is acknowledged or visible, and the file is never half replaced;
//! - a damaged file disables its entries but not start-up: it is left unchanged, and every call says what to do;
//! - with a bucket, a change is made there ([`SharedEntries`]), and the file is a copy for a start without the bucket.
//!
//! Start at [`TenantFile::change`].

use crate::api_error::ApiError;
use basics::{ByteReader, Disk, ErrorClass, StateError, StateFormat, TenantName, error_chain};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use tokio::sync::watch;

/// The views, silences or saved rules of all tenants, as the bytes of their file.
pub trait TenantEntries: Send + Sync {
    /// The name of the file.
    fn name(&self) -> &'static str;

    /// Sends all further changes to `shared`.
    fn share(&self, shared: Arc<dyn SharedEntries>);

    /// The entries in `bytes`, and those of this collector that they lack. `None` when `bytes` are malformed.
    fn merged_into(&self, bytes: Option<&[u8]>) -> Option<Vec<u8>>;

    /// Replaces all entries. `None` when `bytes` are malformed.
    fn follow(&self, bytes: &[u8]) -> Option<()>;
}

/// Computes new bytes from the newest ones; `None` changes nothing.
pub type AlterEntries<'a> = dyn FnMut(&[u8]) -> Option<Vec<u8>> + 'a;

/// Where several collectors keep one kind of [`TenantEntries`].
pub trait SharedEntries: Send + Sync {
    /// Saves what `alter` makes of the newest bytes, and lets `local` follow. Blocks. The error is for the caller of the API.
    fn change(&self, local: &dyn TenantEntries, alter: &mut AlterEntries<'_>) -> Result<(), ApiError>;
}

/// Why a file cannot be read. The message leaves the path out, since callers of the API see it.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ReadError {
    /// The disk failed during this action.
    #[error("cannot {0} it: {1}")]
    Disk(&'static str, Arc<std::io::Error>),
    /// The file is damaged in this way.
    #[error("{0}")]
    Damaged(String),
    /// This build does not know the version of its format.
    #[error("unsupported format {0}")]
    OtherVersion(u32),
    /// The checksum is right, but an entry cannot be parsed.
    #[error("an entry is malformed")]
    MalformedEntry,
}

/// What a file holds.
pub trait Entry: Clone + Send + Sync {
    /// The name of the file in the data directory.
    const FILE: &str;
    /// Its `bytes_max` also limits the memory of all entries.
    const FORMAT: StateFormat;
    /// Whether the file begins with the number of its entries.
    const IS_COUNTED: bool = false;
    /// Whether a tenant's entries are sorted by name.
    const IS_SORTED: bool = false;

    /// Tells it from the other entries of its tenant.
    fn name(&self) -> &str;

    /// Appends the entry in its stored format.
    fn write(&self, out: &mut Vec<u8>);

    /// `None` for bytes that [`Entry::write`] does not make.
    fn read(input: &mut ByteReader<'_>) -> Option<Self>;

    /// Its memory, which is no less than its bytes in the file.
    fn bytes(&self) -> usize;
}

/// The entries of each tenant that has some. A tenant's list is replaced only when it changes.
pub type Entries<T> = BTreeMap<TenantName, Arc<Vec<T>>>;

/// The entries of all tenants, in memory and in one state file.
pub struct TenantFile<T> {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    entries: Mutex<Result<Arc<Entries<T>>, ReadError>>,
    /// Held during a write to serialize changes. Reads never wait for it.
    writing: Mutex<()>,
    shared: OnceLock<Arc<dyn SharedEntries>>,
    changed: watch::Sender<()>,
}

impl<T: Entry> TenantFile<T> {
    /// A missing file has no entries.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path) -> TenantFile<T> {
        let path = dir.join(T::FILE);
        let entries = read::<T>(&*disk, dir).map(Arc::new);
        if let Err(error) = &entries {
            tracing::error!(file = %path.display(), %error, "cannot read a file; its entries are ignored");
        }
        let shared = OnceLock::new();
        let changed = watch::Sender::new(());
        TenantFile { disk, path, entries: Mutex::new(entries), writing: Mutex::new(()), shared, changed }
    }

    /// Returns the entries of all tenants. Fails if the file is damaged.
    pub fn all(&self) -> Result<Arc<Entries<T>>, ApiError> {
        self.entries
            .lock()
            .clone()
            .map_err(|reason| ApiError::new(ErrorClass::Corrupt, wording::storage::file_unreadable(T::FILE, reason)))
    }

    /// Returns the entries of one tenant. Fails if the file is damaged.
    pub fn for_tenant(&self, tenant: &TenantName) -> Result<Arc<Vec<T>>, ApiError> {
        Ok(self.all()?.get(tenant).cloned().unwrap_or_default())
    }

    /// Changes the entries of a tenant, durably first. Blocks for the disk or the bucket. `alter` runs again when another
    /// collector has changed the entries meanwhile.
    pub fn change(
        &self,
        tenant: &TenantName,
        alter: impl Fn(&mut Vec<T>) -> Result<(), ApiError>,
    ) -> Result<(), ApiError> {
        let _writing = self.writing.lock();
        if let Some(shared) = self.shared.get() {
            let mut outcome = Ok(());
            let saved = shared.change(self, &mut |bytes| {
                let all = parse(bytes)
                    .ok_or_else(|| ApiError::new(ErrorClass::Corrupt, wording::storage::bucket_file_malformed(T::FILE)))
                    .and_then(|all| altered(all, tenant, &alter));
                all.map(|all| render(&all)).map_err(|error| outcome = Err(error)).ok()
            });
            return saved.and(outcome);
        }
        let all = altered((*self.all()?).clone(), tenant, &alter)?;
        T::FORMAT.write(&*self.disk, &self.path, &[&render(&all)]).map_err(|error| {
            tracing::warn!(error = error_chain(&error), "a change could not be saved");
            let message = "cannot write the change to disk; check the server log and try again";
            ApiError::new(ErrorClass::Unavailable, message)
        })?;
        self.set(all);
        Ok(())
    }

    /// Signals each change.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.changed.subscribe()
    }

    fn set(&self, all: Entries<T>) {
        *self.entries.lock() = Ok(Arc::new(all));
        self.changed.send_replace(());
    }
}

impl<T: Entry> TenantEntries for TenantFile<T> {
    fn name(&self) -> &'static str {
        T::FILE
    }

    fn share(&self, shared: Arc<dyn SharedEntries>) {
        self.shared.get_or_init(|| shared);
    }

    fn merged_into(&self, bytes: Option<&[u8]>) -> Option<Vec<u8>> {
        let mut all = bytes.map_or(Some(Entries::<T>::new()), parse)?;
        for (tenant, entries) in self.all().unwrap_or_default().iter() {
            let shared = Arc::make_mut(all.entry(tenant.clone()).or_default());
            for entry in entries.iter() {
                match shared.iter().find(|other| other.name() == entry.name()) {
                    None => shared.push(entry.clone()),
                    Some(other) if entry_bytes(other) == entry_bytes(entry) => {}
                    Some(_) => tracing::warn!(
                        file = T::FILE,
                        %tenant,
                        name = entry.name(),
                        "a local entry was replaced by an entry of the same name from the bucket"
                    ),
                }
            }
            if T::IS_SORTED {
                shared.sort_by(|left, right| left.name().cmp(right.name()));
            }
        }
        Some(render(&all))
    }

    fn follow(&self, bytes: &[u8]) -> Option<()> {
        if self.all().is_ok_and(|all| render(&all) == bytes) {
            return Some(());
        }
        self.set(parse(bytes)?);
        if let Err(error) = T::FORMAT.write(&*self.disk, &self.path, &[bytes]) {
            tracing::warn!(error = error_chain(&error), "cannot save the local copy of a change; the bucket has it");
        }
        Some(())
    }
}

fn entry_bytes<T: Entry>(entry: &T) -> Vec<u8> {
    let mut out = Vec::new();
    entry.write(&mut out);
    out
}

/// All entries after a change of one tenant's.
fn altered<T: Entry>(
    mut all: Entries<T>,
    tenant: &TenantName,
    alter: &dyn Fn(&mut Vec<T>) -> Result<(), ApiError>,
) -> Result<Entries<T>, ApiError> {
    let mut entries = all.remove(tenant).map(Arc::unwrap_or_clone).unwrap_or_default();
    let bytes_before = total_bytes(&entries);
    alter(&mut entries)?;
    let has_grown = total_bytes(&entries) > bytes_before;
    if !entries.is_empty() {
        all.insert(tenant.clone(), Arc::new(entries));
    }
    if has_grown && all.values().map(|entries| total_bytes(entries)).sum::<usize>() as u64 > T::FORMAT.bytes_max {
        let message = format!("the file `{}`, which all tenants share, is full; remove some entries", T::FILE);
        return Err(ApiError::new(ErrorClass::TooLarge, message));
    }
    Ok(all)
}

/// Sums the sizes that count towards the file's limit.
fn total_bytes<T: Entry>(entries: &[T]) -> usize {
    entries.iter().map(T::bytes).sum::<usize>()
}

/// Reads the file in a data directory.
pub fn read<T: Entry>(disk: &dyn Disk, dir: &Path) -> Result<Entries<T>, ReadError> {
    let bytes = T::FORMAT.read(disk, &dir.join(T::FILE)).map_err(|error| match error {
        StateError::Disk { action, source, .. } => ReadError::Disk(action, Arc::new(source)),
        StateError::Damaged { reason, .. } => ReadError::Damaged(reason),
        StateError::OtherVersion { version, .. } => ReadError::OtherVersion(version),
    })?;
    bytes.map_or(Some(Entries::new()), |bytes| parse(&bytes)).ok_or(ReadError::MalformedEntry)
}

/// Verifies the file in a data directory without changing it. Returns its name, and its number of entries or its damage.
pub fn check<T: Entry>(disk: &dyn Disk, dir: &Path) -> (&'static str, Result<usize, ReadError>) {
    (T::FILE, read::<T>(disk, dir).map(|all| all.values().map(|entries| entries.len()).sum()))
}

fn wire_count<T>(all: &Entries<T>) -> u32 {
    u32::try_from(all.values().map(|entries| entries.len()).sum::<usize>()).expect("a file has less than 4 GiB")
}

/// Encodes entries as the contents of their file.
pub fn render<T: Entry>(all: &Entries<T>) -> Vec<u8> {
    let mut out = if T::IS_COUNTED { wire_count(all).to_le_bytes().to_vec() } else { Vec::new() };
    for (tenant, entries) in all {
        for entry in entries.iter() {
            put_text(&mut out, tenant.as_str());
            entry.write(&mut out);
        }
    }
    out
}

/// Decodes what [`render`] wrote. Returns `None` for malformed bytes.
pub fn parse<T: Entry>(bytes: &[u8]) -> Option<Entries<T>> {
    let mut input = ByteReader(bytes);
    let mut all = Entries::<T>::new();
    let count = if T::IS_COUNTED { Some(input.u32()?) } else { None };
    while !input.0.is_empty() {
        Arc::make_mut(all.entry(tenant_named(input.text()?)?).or_default()).push(T::read(&mut input)?);
    }
    count.is_none_or(|count| count == wire_count(&all)).then_some(all)
}

/// Parses a name that we wrote, which may be that of the process's own tenant.
pub fn tenant_named(name: &str) -> Option<TenantName> {
    name.parse().ok().or_else(|| Some(TenantName::self_tenant()).filter(|tenant| tenant.as_str() == name))
}

/// Writes what [`ByteReader::text`] reads.
pub fn put_text(out: &mut Vec<u8>, text: &str) {
    out.extend(u16::try_from(text.len()).expect("the texts of entries are limited to a few KiB").to_le_bytes());
    out.extend(text.bytes());
}

/// Checks a text that people typed: one line of at most `chars_max` characters. Returns it without outer spaces.
pub fn one_line(parameter: &'static str, text: &str, chars_max: usize) -> Result<String, ApiError> {
    let text = text.trim();
    if text.is_empty() || text.chars().count() > chars_max || text.contains(char::is_control) {
        return Err(ApiError::parameter(parameter, wording::storage::invalid_line(parameter, chars_max)));
    }
    Ok(text.to_owned())
}
