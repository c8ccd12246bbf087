//! The section `collector.clickhouse`: the database that collectors share.

use basics::GIB;
use clickhouse_store::{ClientSettings, is_identifier};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use service::config::{Check, ConfigSize};
use std::path::PathBuf;

/// A ClickHouse server or cluster that stores the logs, spans and metrics of all collectors, and their shared state.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClickHouseConfig {
    /// The address of its HTTP interface, such as `http://clickhouse:8123`. In a cluster, any server or a load balancer. An empty address
    /// selects the embedded store.
    pub url: String,
    /// The database of the tables.
    #[serde(default = "default_database")]
    pub database: String,
    /// The user. It needs SELECT and INSERT on the database, and CREATE if the tables do not exist yet. The guide to ClickHouse lists all
    /// grants.
    #[serde(default = "default_user")]
    pub user: String,
    /// A file that contains the user's password.
    #[serde(default)]
    pub password_file: Option<PathBuf>,
    /// A PEM file with the CA certificates to trust for `https://`. Defaults to the system's certificates.
    #[serde(default)]
    pub ca_file: Option<PathBuf>,
    /// Maximum memory of one query on each ClickHouse server.
    #[serde(default = "default_query_memory")]
    #[schemars(extend("x-least" = "64MiB"))]
    pub query_memory: ConfigSize,
    /// A tenant's rollups are updated once queries would have to read this many of a day's log records or spans. A higher value saves
    /// statements, and makes pages slower.
    #[serde(default = "default_rollup_threshold")]
    pub rollup_threshold: u64,
}

/// Lets an environment variable decide whether ClickHouse is used.
pub(super) fn unless_empty<'de, D: Deserializer<'de>>(input: D) -> Result<Option<ClickHouseConfig>, D::Error> {
    Ok(Option::<ClickHouseConfig>::deserialize(input)?.filter(|config| !config.url.is_empty()))
}

fn default_database() -> String {
    "outrigger".to_owned()
}

fn default_user() -> String {
    "default".to_owned()
}

fn default_query_memory() -> ConfigSize {
    ConfigSize(2 * GIB)
}

fn default_rollup_threshold() -> u64 {
    20_000
}

impl ClickHouseConfig {
    pub(crate) fn settings(&self) -> ClientSettings {
        let ClickHouseConfig { url, database, user, password_file, ca_file, query_memory, .. } = self.clone();
        ClientSettings { url, database, user, password_file, ca_file, query_memory_bytes: query_memory.0 }
    }

    pub(super) fn check(&self, check: &mut Check<'_>) {
        if !super::bridges::is_address(&self.url) {
            let allowed = "http://host:port or https://host:port; the user and the password have keys of their own";
            check.refuse(&["collector.clickhouse.url"], "this is not a valid address", allowed);
        }
        if !is_identifier(&self.database) {
            let message = format!("{:?} is not a valid database name", self.database);
            check.refuse(&["collector.clickhouse.database"], message, "letters, digits, _ and -");
        }
    }
}
