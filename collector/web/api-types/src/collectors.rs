//! The collectors whose data a process shows.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "CollectorList")]
pub struct Collectors {
    /// Those that store in the same ClickHouse. Otherwise empty.
    pub collectors: Vec<Collector>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Collector {
    pub name: String,
    pub is_self: bool,
    /// `stopped`: shut down cleanly. `behind`: its data is overdue.
    #[schemars(extend("enum" = ["live", "stopped", "behind"]))]
    pub state: String,
    /// The shared storage has what it acknowledged until this time, by its own clock. Null if that is unknown, or it has stopped.
    pub stored_until: Option<Time>,
}
