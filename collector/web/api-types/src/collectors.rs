//! The collectors whose data a process shows.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Collectors {
    /// This process only reads the sealed parts in a bucket, and is not in the list.
    pub is_read_only: bool,
    /// Those that store in the same ClickHouse or, for a read-only process, in the bucket. Otherwise empty.
    pub collectors: Vec<Collector>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Collector {
    pub name: String,
    pub is_self: bool,
    /// `stopped`: shut down cleanly. `behind`: its data is overdue, or cannot be read.
    #[schemars(extend("enum" = ["live", "stopped", "behind"]))]
    pub state: String,
    /// Why it is behind, if that is known. Requires the admin scope.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
    /// The shared storage has what it acknowledged until this time, by its own clock. Null if that is unknown, or it has stopped.
    pub stored_until: Option<Time>,
}
