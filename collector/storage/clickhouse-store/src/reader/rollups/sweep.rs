//! Removes the rows of rollups that no state names: those from before a delete, and those of runs that failed or lost a race.

use super::super::deletes::remove_rows;
use crate::client::{Client, Shards};
use crate::error::ClickHouseError;
use crate::limits::{LOOKUP_BYTES_MAX, ROLLUP_TIMEOUT, STEP_AGE_MAX, SWEPT_RUNS_MAX};
use crate::row_binary::RowReader;
use crate::statement::Statement;
use std::collections::BTreeSet;
use std::time::Duration;

/// A run is removed when two sweeps in a row have found it unused. No step lasts from one to the next.
#[derive(Debug, Default)]
pub struct RollupSweeper {
    due: Duration,
    unused: BTreeSet<u64>,
    /// Those whose removal was requested. If ClickHouse refuses, the log has the SQL once.
    requested: BTreeSet<u64>,
}

impl RollupSweeper {
    /// Sweeps, if that is due at the monotonic time `now`.
    pub async fn sweep(&mut self, client: &Client, now: Duration) -> Result<(), ClickHouseError> {
        if now < self.due || !client.has_rollups() {
            return Ok(());
        }
        self.due = now + 2 * STEP_AGE_MAX;
        let states = client.table("rollup_days");
        let newest = format!("SELECT tenant, signal, day, max(version) FROM {states} GROUP BY tenant, signal, day");
        let used = format!(
            "SELECT arrayJoin(step_runs) FROM {states} WHERE (tenant, signal, day, version) GLOBAL IN ({newest})"
        );
        let sql = format!(
            "SELECT run FROM (SELECT DISTINCT run FROM {}) WHERE run GLOBAL NOT IN ({used})",
            client.table("rollups")
        );
        let statement = Statement::plain(sql);
        let read = client.select(&statement, Shards::All, ROLLUP_TIMEOUT, LOOKUP_BYTES_MAX);
        let response =
            tokio::time::timeout(ROLLUP_TIMEOUT, read).await.map_err(|error| client.unreachable(error))??;
        let unused = BTreeSet::from_iter(RowReader(&response.bytes).whole_rows(RowReader::u64));
        let removable = unused.intersection(&self.unused).filter(|run| !self.requested.contains(run));
        let runs = Vec::from_iter(removable.copied().take(SWEPT_RUNS_MAX));
        if !runs.is_empty() {
            remove_rows(client, "rollups", &format!("run IN {runs:?}")).await;
        }
        self.requested.retain(|run| unused.contains(run));
        self.requested.extend(runs);
        self.unused = unused;
        Ok(())
    }
}
