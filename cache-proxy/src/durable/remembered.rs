//! Remembers which keys are durable, and whether keys may be evicted, so that a start without the configuration loses none.
//!
//! Always true: only a setting makes a key stop being durable. docs/formats/cache-saved-keys.md shows the JSON.

use crate::config::{CacheProxyConfig, NamespaceConfig, WhenFull};
use crate::error::CacheProxyError;
use basics::{Disk, MIB, StateError, StateFormat, StateLayout, error_chain};
use serde::{Deserialize, Serialize};
use std::path::Path;

const FILE: &str = "durable";
const FORMAT: StateFormat =
    StateFormat { magic: *b"OTRCDURA", version: 1, bytes_max: MIB, layout: StateLayout::Single };

/// The JSON in the file.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Durability {
    databases: Vec<u8>,
    tenants: Vec<String>,
    namespaces: Vec<String>,
    when_full: Option<WhenFull>,
}

/// Completes the configuration of the embedded cache with what `dir` remembers, and makes `dir` remember the result.
///
/// # Errors
/// When the file cannot be read, or nothing says which keys of an existing log are durable.
pub(crate) fn complete(
    config: &CacheProxyConfig,
    disk: &dyn Disk,
    dir: &Path,
) -> Result<CacheProxyConfig, CacheProxyError> {
    let mut completed = config.clone();
    if config.backend.url.is_some() {
        return Ok(completed);
    }
    let path = dir.join(FILE);
    let saved = read(disk, &path).map_err(CacheProxyError::Remembered)?;
    let has_unknown_log = saved.is_none() && disk.list(&dir.join("wal")).is_ok_and(|files| !files.is_empty());
    if has_unknown_log && !is_set(config) {
        return Err(CacheProxyError::UnknownDurability);
    }
    let remembered = saved.unwrap_or_default();
    completed.when_full = config.when_full.or(remembered.when_full);
    completed.durable_databases.get_or_insert_with(|| remembered.databases.clone());
    completed.durable_tenants.get_or_insert_with(|| remembered.tenants.clone());
    for name in &remembered.namespaces {
        if !config.namespaces.iter().any(|namespace| namespace.name == *name) {
            let name = name.clone();
            completed.namespaces.push(NamespaceConfig {
                name,
                durable: true,
                near: false,
                old_values_while_down: None,
            });
        }
    }
    let in_effect = Durability::from_config(&completed);
    if in_effect != Durability::from_config(config) {
        let Durability { databases, tenants, namespaces, when_full } = &in_effect;
        tracing::info!(
            ?databases,
            ?tenants,
            ?namespaces,
            ?when_full,
            "the data directory remembers which cache keys are durable, and whether keys are evicted"
        );
    }
    if in_effect != remembered || has_unknown_log {
        let json = serde_json::to_vec(&in_effect).expect("lists are valid JSON");
        if let Err(error) = FORMAT.write(disk, &path, &[&json]) {
            tracing::warn!(error = error_chain(&error), "cannot save which keys are durable; the next start retries");
        }
    }
    Ok(completed)
}

fn read(disk: &dyn Disk, path: &Path) -> Result<Option<Durability>, StateError> {
    let Some(json) = FORMAT.read(disk, path)? else { return Ok(None) };
    serde_json::from_slice(&json).map_err(|error| StateError::damaged(path, error.to_string()))
}

fn is_set(config: &CacheProxyConfig) -> bool {
    config.durable_databases.is_some() || config.durable_tenants.is_some() || !config.namespaces.is_empty()
}

impl Durability {
    fn from_config(config: &CacheProxyConfig) -> Durability {
        let namespaces = config.namespaces.iter().filter(|namespace| namespace.durable);
        Durability {
            databases: config.durable_databases.clone().unwrap_or_default(),
            tenants: config.durable_tenants.clone().unwrap_or_default(),
            namespaces: namespaces.map(|namespace| namespace.name.clone()).collect(),
            when_full: config.when_full,
        }
    }
}
