//! Reads all that collectors tell each other in one statement: commits, heartbeats, and what is new in documents and descriptions.
//!
//! A collector sends this statement every few seconds, and reads a document or the descriptions only when it shows a change.

use crate::client::{Client, Shards};
use crate::commits::{Copies, Heartbeat, TenantRun, read_run, runs_sql};
use crate::document::{DocumentVersions, ON_FIRST_SHARD, read_version, versions_sql};
use crate::error::ClickHouseError;
use crate::row_binary::RowReader;
use crate::statement::Statement;
use std::time::Duration;
use tokio::time::Instant;

/// The state of the small tables on the shards that are reachable.
#[derive(Debug)]
pub struct SmallTables {
    /// The latest one of each collector.
    pub heartbeats: Vec<Heartbeat>,
    /// `None` if there are no documents, or if their shard is down.
    pub versions: Option<DocumentVersions>,
    /// Changes when a description of a metric is published.
    pub descriptions_checksum: u64,
    pub(crate) runs: Vec<TenantRun>,
    /// When the read began, by the monotonic clock of the store.
    pub(crate) read_at: Duration,
}

impl SmallTables {
    pub(crate) async fn read(client: &Client, read_at: Duration) -> Result<SmallTables, ClickHouseError> {
        let began = Instant::now();
        // Every shard gets each new description, so one of them can tell that there is a change.
        let descriptions = client.local_table("descriptions");
        let sql = format!(
            "SELECT {}, {}, {}, {} {ON_FIRST_SHARD}",
            as_list(&Heartbeat::latest_sql(client)),
            as_list(&versions_sql(client)),
            as_list(&format!("SELECT sum(cityHash64(tenant, name, seen)) FROM {descriptions}")),
            as_list(&runs_sql(client, Copies::Of(Shards::Reachable))),
        );
        let statement = Statement::plain(sql);
        let mut rows =
            client.look_up(&statement, Shards::Reachable, |row| SmallTables::decode(row, began, read_at)).await?;
        rows.pop().ok_or(ClickHouseError::Malformed("it has no row"))
    }

    /// `began` and `read_at` are the same moment, by the clocks of the runtime and of the store.
    fn decode(row: &mut RowReader<'_>, began: Instant, read_at: Duration) -> Option<SmallTables> {
        let heartbeats = row.list(Heartbeat::read)?;
        let versions = row.list(read_version)?;
        let descriptions_checksum = row.list(RowReader::u64)?.pop().unwrap_or(0);
        let runs = row.list(read_run)?;
        let versions = if versions.is_empty() { None } else { Some(DocumentVersions::new(versions, began)) };
        Some(SmallTables { heartbeats, versions, descriptions_checksum, runs, read_at })
    }
}

/// The SQL for one value that lists the rows of a statement.
fn as_list(sql: &str) -> String {
    format!("(SELECT groupArray(tuple(*)) FROM ({sql}))")
}
