//! Remembers which keys are durable, so that a start without the configuration still restores them.
//!
//! Always true: only a setting makes a key stop being durable. docs/formats/cache-saved-keys.md shows the JSON.

use crate::config::{CacheProxyConfig, NamespaceConfig};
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
}

/// Completes the configuration of the embedded cache with what `dir` remembers, and makes `dir` remember the result.
///
/// # Errors
/// When the file cannot be read.
pub(crate) fn complete(config: &CacheProxyConfig, disk: &dyn Disk, dir: &Path) -> Result<CacheProxyConfig, StateError> {
    let mut completed = config.clone();
    if config.backend.url.is_some() {
        return Ok(completed);
    }
    let path = dir.join(FILE);
    let remembered: Durability = match FORMAT.read(disk, &path)? {
        Some(json) => serde_json::from_slice(&json).map_err(|error| StateError::damaged(&path, error.to_string()))?,
        None => Durability::default(),
    };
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
        let Durability { databases, tenants, namespaces } = &in_effect;
        tracing::info!(
            ?databases,
            ?tenants,
            ?namespaces,
            "these cache keys are durable, as the data directory remembers"
        );
    }
    if in_effect != remembered {
        let json = serde_json::to_vec(&in_effect).expect("lists are valid JSON");
        if let Err(error) = FORMAT.write(disk, &path, &[&json]) {
            tracing::warn!(error = error_chain(&error), "cannot save which keys are durable; the next start retries");
        }
    }
    Ok(completed)
}

impl Durability {
    fn from_config(config: &CacheProxyConfig) -> Durability {
        let namespaces = config.namespaces.iter().filter(|namespace| namespace.durable);
        Durability {
            databases: config.durable_databases.clone().unwrap_or_default(),
            tenants: config.durable_tenants.clone().unwrap_or_default(),
            namespaces: namespaces.map(|namespace| namespace.name.clone()).collect(),
        }
    }
}
