//! The collectors that share a bucket.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Collectors {
    /// False without `collector.bucket`; the list is then empty.
    pub has_bucket: bool,
    /// This process only reads the bucket, and is not in the list.
    pub is_read_only: bool,
    /// This collector first, then the others by name.
    pub collectors: Vec<Collector>,
}

/// With the admin scope, the totals cover all tenants; otherwise only the caller's logs and spans.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Collector {
    pub name: String,
    pub is_self: bool,
    /// `stopped`: shut down cleanly. `silent`: stopped writing without a clean shutdown. `behind`: this process has not caught
    /// up with it, or cannot read the bucket. `incomplete`: some of its earlier data is missing from the bucket, or unreadable.
    #[schemars(extend("enum" = ["live", "stopped", "silent", "behind", "incomplete"]))]
    pub state: String,
    /// Query results are missing some of its data.
    pub is_missing: bool,
    /// Why it is behind or incomplete. Requires the admin scope.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
    /// When it last wrote to the bucket, by its own clock. Null for this collector, and when nothing of it was read.
    pub last_heard: Option<Time>,
    pub parts: u64,
    /// The total size of its parts.
    pub bytes: u64,
    /// Log records and spans, including those that are not in parts yet.
    pub records: u64,
    /// The signals (`logs`, `spans`, `metrics`) for which it has data in the caller's tenant.
    pub signals: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Adoption {
    pub parts: u64,
    /// Requests that were not in parts yet.
    pub requests: u64,
    /// Data that the collector acknowledged from this time on may be lost. Null if nothing was lost.
    pub lost_since: Option<Time>,
    /// Log objects that could not be read. Only with `force`.
    pub lost_objects: u64,
}
