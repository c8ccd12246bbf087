//! Saved views on disk: each tenant's named addresses of the page. docs/formats/views.md describes the format.
//!
//! Always true:
//! - a view is durable before it is acknowledged, and earlier views are never half replaced;
//! - an address leads into the page and nowhere else, even if the file was tampered with;
//! - a damaged file disables saved views but not start-up: it is left unchanged, and every call says what to do.
//!
//! Start at [`ViewStore::save`].

use crate::limits::{VIEW_NAME_CHARS_MAX, VIEW_PATH_BYTES_MAX, VIEWS_BYTES_MAX, VIEWS_PER_TENANT_MAX};
use basics::{ByteReader, Disk, ErrorClass, StateError, StateFormat, StateLayout, TenantName, error_chain};
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

const FORMAT: StateFormat =
    StateFormat { magic: *b"OTRVIEWS", version: 2, bytes_max: VIEWS_BYTES_MAX as u64, layout: StateLayout::Single };
/// Where the page lives.
const PAGE: &str = "/ui/";

/// The name of a view: up to 100 visible characters.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ViewName(Box<str>);

impl ViewName {
    pub(crate) fn parse(text: &str) -> Result<ViewName, ViewError> {
        let name = text.trim();
        let is_good =
            !name.is_empty() && name.chars().count() <= VIEW_NAME_CHARS_MAX && !name.contains(char::is_control);
        if is_good { Ok(ViewName(name.into())) } else { Err(ViewError::Name) }
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

/// An address below `/ui/`, with its parameters. It holds no host, no dot segment and nothing that browsers rewrite, so a
/// click on it stays in the page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ViewPath(Box<str>);

impl ViewPath {
    pub(crate) fn parse(text: &str) -> Result<ViewPath, ViewError> {
        let (path, parameters) = text.split_once('?').unwrap_or((text, ""));
        let is_path = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'/' | b'-' | b'_');
        let is_parameter =
            |byte: u8| byte.is_ascii_graphic() && !matches!(byte, b'"' | b'#' | b'<' | b'>' | b'\\' | b'`');
        let is_good = text.len() <= VIEW_PATH_BYTES_MAX
            && path.len() > PAGE.len()
            && path.starts_with(PAGE)
            && !path.contains("//")
            && path.bytes().all(is_path)
            && parameters.bytes().all(is_parameter);
        if is_good { Ok(ViewPath(text.into())) } else { Err(ViewError::Path) }
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

/// The views of one tenant by name.
pub(crate) type Views = BTreeMap<ViewName, ViewPath>;
type AllViews = BTreeMap<TenantName, Views>;

/// Why a view cannot be saved, deleted or shown.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum ViewError {
    #[error("a name has 1 to {VIEW_NAME_CHARS_MAX} characters and no control characters")]
    Name,
    #[error(
        "a view is an address of the page: it begins with {PAGE}, as in /ui/logs?q=level:error&since=1h, and has at most \
         {VIEW_PATH_BYTES_MAX} bytes of ASCII, everything else percent-encoded"
    )]
    Path,
    #[error("there is a view named {0:?} already; choose another name, or replace that view")]
    NameTaken(String),
    #[error("there is no view named {0:?}; it may have been renamed or deleted")]
    NotFound(String),
    #[error("{VIEWS_PER_TENANT_MAX} views are saved, the most a tenant can have; delete one first")]
    TooMany,
    #[error("the saved views of all tenants have reached their limit of {VIEWS_BYTES_MAX} bytes; delete some first")]
    Full,
    /// The file from a previous run cannot be read.
    #[error(
        "the saved views cannot be read: {0}. Restore the file `views` in the data directory from a backup, or remove it, \
         and start the collector again"
    )]
    Unreadable(String),
    #[error("cannot {action} the file of saved views")]
    Disk { action: &'static str, source: Arc<io::Error> },
}

impl ViewError {
    pub(crate) fn class(&self) -> ErrorClass {
        match self {
            ViewError::Name | ViewError::Path | ViewError::NameTaken(_) => ErrorClass::Invalid,
            ViewError::NotFound(_) => ErrorClass::NotFound,
            ViewError::TooMany | ViewError::Full => ErrorClass::TooLarge,
            ViewError::Unreadable(_) => ErrorClass::Corrupt,
            ViewError::Disk { .. } => ErrorClass::Unavailable,
        }
    }
}

/// Leaves the path out, since callers of the API see these errors.
impl From<StateError> for ViewError {
    fn from(error: StateError) -> ViewError {
        match error {
            StateError::Disk { action, source, .. } => ViewError::Disk { action, source: Arc::new(source) },
            StateError::Damaged { reason, .. } => ViewError::Unreadable(reason),
            StateError::OtherVersion { version, .. } => {
                ViewError::Unreadable(format!("this program does not read format {version}"))
            }
        }
    }
}

/// The saved views of a data directory.
pub struct ViewStore {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    views: Mutex<Result<Arc<AllViews>, ViewError>>,
    /// Held during a write to serialize changes. Reads never wait for it.
    writing: Mutex<()>,
}

impl ViewStore {
    /// Reads `dir/views`. A missing file means that nothing was saved.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path) -> ViewStore {
        let path = dir.join("views");
        let views = read_file(&*disk, &path);
        if let Err(error) = &views {
            let causes = error_chain(error);
            tracing::error!(file = %path.display(), error = causes.as_str(), "saved views are not available");
        }
        ViewStore { disk, path, views: Mutex::new(views.map(Arc::new)), writing: Mutex::new(()) }
    }

    /// The views of a tenant.
    pub(crate) fn of(&self, tenant: &TenantName) -> Result<Views, ViewError> {
        Ok(self.all()?.get(tenant).cloned().unwrap_or_default())
    }

    /// Saves a view in the place of the one named `replaced`, or as a new one. Blocks for the disk.
    pub(crate) fn save(
        &self,
        tenant: &TenantName,
        (name, path): (ViewName, ViewPath),
        replaced: Option<&ViewName>,
    ) -> Result<Views, ViewError> {
        self.change(tenant, |views| {
            if let Some(replaced) = replaced {
                views.remove(replaced).ok_or_else(|| ViewError::NotFound(replaced.as_str().to_owned()))?;
            }
            if views.contains_key(&name) {
                return Err(ViewError::NameTaken(name.as_str().to_owned()));
            }
            if views.len() >= VIEWS_PER_TENANT_MAX {
                return Err(ViewError::TooMany);
            }
            views.insert(name, path);
            Ok(())
        })
    }

    /// Deletes a view. Blocks for the disk.
    pub(crate) fn delete(&self, tenant: &TenantName, name: &ViewName) -> Result<Views, ViewError> {
        self.change(tenant, |views| match views.remove(name) {
            Some(_) => Ok(()),
            None => Err(ViewError::NotFound(name.as_str().to_owned())),
        })
    }

    /// Changes the views of a tenant, on disk first.
    fn change(
        &self,
        tenant: &TenantName,
        alter: impl FnOnce(&mut Views) -> Result<(), ViewError>,
    ) -> Result<Views, ViewError> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let mut all = (*self.all()?).clone();
        let views = all.entry(tenant.clone()).or_default();
        alter(views)?;
        let changed = views.clone();
        if changed.is_empty() {
            all.remove(tenant);
        }
        let bytes = render(&all);
        if bytes.len() > VIEWS_BYTES_MAX {
            return Err(ViewError::Full);
        }
        FORMAT.write(&*self.disk, &self.path, &[&bytes])?;
        *self.lock() = Ok(Arc::new(all));
        Ok(changed)
    }

    fn all(&self) -> Result<Arc<AllViews>, ViewError> {
        self.lock().clone()
    }

    fn lock(&self) -> MutexGuard<'_, Result<Arc<AllViews>, ViewError>> {
        self.views.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn read_file(disk: &dyn Disk, path: &Path) -> Result<AllViews, ViewError> {
    FORMAT.read(disk, path)?.map_or(Ok(AllViews::new()), |bytes| parse(&bytes))
}

fn render(all: &AllViews) -> Vec<u8> {
    let mut bytes = Vec::new();
    let count = all.values().map(BTreeMap::len).sum::<usize>();
    bytes.extend_from_slice(&u32::try_from(count).expect("all views fit into VIEWS_BYTES_MAX").to_le_bytes());
    for (tenant, views) in all {
        for (name, path) in views {
            for text in [tenant.as_str(), name.as_str(), path.as_str()] {
                let length = u16::try_from(text.len()).expect("names and paths have at most VIEW_PATH_BYTES_MAX bytes");
                bytes.extend_from_slice(&length.to_le_bytes());
                bytes.extend_from_slice(text.as_bytes());
            }
        }
    }
    bytes
}

fn parse(bytes: &[u8]) -> Result<AllViews, ViewError> {
    let damaged = |what: &str| ViewError::Unreadable(what.to_owned());
    let mut input = ByteReader(bytes);
    let count = input.u32().ok_or_else(|| damaged("the file is cut short"))?;
    let mut all = AllViews::new();
    for _ in 0..count {
        let mut next = || input.text().ok_or_else(|| damaged("an entry is truncated or not UTF-8"));
        let (tenant, name, path) = (next()?, next()?, next()?);
        let tenant = match tenant {
            "_self" => TenantName::self_tenant(),
            other => other.parse().map_err(|_| damaged("an entry names no tenant"))?,
        };
        let (name, path) = (ViewName::parse(name), ViewPath::parse(path));
        let (Ok(name), Ok(path)) = (name, path) else { return Err(damaged("an entry holds no view")) };
        if all.entry(tenant).or_default().insert(name, path).is_some() {
            return Err(damaged("a name occurs twice"));
        }
    }
    if input.0.is_empty() { Ok(all) } else { Err(damaged("bytes follow the last entry")) }
}

#[cfg(test)]
mod tests;
