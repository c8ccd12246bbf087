//! Saved views on disk: each tenant's named addresses of the web UI. docs/formats/views.md describes the format.
//!
//! Always true: an address leads into the web UI and nowhere else, even if the file was tampered with. See [`TenantFile`]
//! for durability and damage.
//!
//! Start at [`ViewStore::save`].

use crate::limits::{VIEW_NAME_CHARS_MAX, VIEW_PATH_BYTES_MAX, VIEWS_BYTES_MAX, VIEWS_PER_TENANT_MAX};
use basics::{ByteReader, Disk, ErrorClass, StateFormat, StateLayout, TenantName};
use service::ApiError;
use service::tenant_file::{self, Entry, ReadError, TenantEntries, TenantFile, put_text};
use std::path::Path;
use std::sync::Arc;
use wording::Wording;

/// The path of the web UI.
const PAGE: &str = "/ui/";

/// The name of a view: up to 100 visible characters.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ViewName(Box<str>);

impl ViewName {
    pub(crate) fn parse(text: &str) -> Result<ViewName, Wording> {
        let name = text.trim();
        let is_good =
            !name.is_empty() && name.chars().count() <= VIEW_NAME_CHARS_MAX && !name.contains(char::is_control);
        if is_good { Ok(ViewName(name.into())) } else { Err(wording::view::invalid_name(VIEW_NAME_CHARS_MAX)) }
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

/// An address below `/ui/`, with its parameters. It holds no host, no dot segment and nothing that browsers rewrite, so a
/// click on it stays in the web UI.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ViewPath(Box<str>);

impl ViewPath {
    pub(crate) fn parse(text: &str) -> Result<ViewPath, Wording> {
        let (path, parameters) = text.split_once('?').unwrap_or((text, ""));
        let is_good = text.len() <= VIEW_PATH_BYTES_MAX
            && path.len() > PAGE.len()
            && path.starts_with(PAGE)
            && !path.contains("//")
            && path.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'/' | b'-' | b'_'))
            && parameters.bytes().all(is_query_byte);
        if is_good { Ok(ViewPath(text.into())) } else { Err(wording::view::invalid_path(PAGE, VIEW_PATH_BYTES_MAX)) }
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }
}

/// Whether the query string of a view may contain this byte.
fn is_query_byte(byte: u8) -> bool {
    byte.is_ascii_graphic() && !matches!(byte, b'"' | b'#' | b'<' | b'>' | b'\\' | b'`')
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct View {
    pub(crate) name: ViewName,
    pub(crate) path: ViewPath,
}

impl Entry for View {
    const FILE: &str = "views";
    const FORMAT: StateFormat =
        StateFormat { magic: *b"OTRVIEWS", version: 2, bytes_max: VIEWS_BYTES_MAX as u64, layout: StateLayout::Single };
    const IS_COUNTED: bool = true;
    const IS_SORTED: bool = true;

    fn name(&self) -> &str {
        self.name.as_str()
    }

    fn write(&self, out: &mut Vec<u8>) {
        put_text(out, self.name.as_str());
        put_text(out, self.path.as_str());
    }

    fn read(input: &mut ByteReader<'_>) -> Option<View> {
        Some(View { name: ViewName::parse(input.text()?).ok()?, path: ViewPath::parse(input.text()?).ok()? })
    }

    /// The fixed part covers the name of the tenant and the lengths.
    fn bytes(&self) -> usize {
        80 + self.name.as_str().len() + self.path.as_str().len()
    }
}

/// The saved views of a data directory.
pub struct ViewStore(Arc<TenantFile<View>>);

impl ViewStore {
    /// Reads `dir/views`. A missing file means that nothing was saved.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path) -> ViewStore {
        ViewStore(Arc::new(TenantFile::open(disk, dir)))
    }

    /// Verifies that file without changing it. Returns its name, and its number of views or its damage.
    pub fn check(disk: &dyn Disk, dir: &Path) -> (&'static str, Result<usize, ReadError>) {
        tenant_file::check::<View>(disk, dir)
    }

    /// The views, for sharing them with other collectors.
    pub fn entries(&self) -> Arc<dyn TenantEntries> {
        self.0.clone()
    }

    /// The views of a tenant, sorted by name.
    pub(crate) fn for_tenant(&self, tenant: &TenantName) -> Result<Arc<Vec<View>>, ApiError> {
        self.0.for_tenant(tenant)
    }

    /// Saves a view in the place of the one named `replaced`, or as a new one. Blocks for the disk.
    pub(crate) fn save(&self, tenant: &TenantName, view: View, replaced: Option<&ViewName>) -> Result<(), ApiError> {
        self.0.change(tenant, |views| {
            replaced.map_or(Ok(()), |name| remove(views, name))?;
            let Err(location) = views.binary_search_by(|other| other.name.cmp(&view.name)) else {
                let name = view.name.as_str();
                let message = wording::view::exists(name);
                return Err(ApiError::new(ErrorClass::Invalid, message));
            };
            if views.len() >= VIEWS_PER_TENANT_MAX {
                let message = wording::view::too_many(VIEWS_PER_TENANT_MAX);
                return Err(ApiError::new(ErrorClass::TooLarge, message));
            }
            views.insert(location, view.clone());
            Ok(())
        })
    }

    /// Deletes a view. Blocks for the disk.
    pub(crate) fn delete(&self, tenant: &TenantName, name: &ViewName) -> Result<(), ApiError> {
        self.0.change(tenant, |views| remove(views, name))
    }
}

fn remove(views: &mut Vec<View>, name: &ViewName) -> Result<(), ApiError> {
    let location = views.iter().position(|view| view.name == *name).ok_or_else(|| {
        let message = wording::view::not_found(name.as_str());
        ApiError::new(ErrorClass::NotFound, message)
    })?;
    views.remove(location);
    Ok(())
}

#[cfg(test)]
mod tests;
