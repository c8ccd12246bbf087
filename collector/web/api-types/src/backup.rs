//! A backup on the collector's own disk.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Backup {
    /// Its path, relative to the data directory.
    pub directory: String,
    pub parts: u64,
    /// Records in its parts, including deleted ones that are still on disk.
    pub records: u64,
    /// The size of the parts' files.
    pub bytes: u64,
}
