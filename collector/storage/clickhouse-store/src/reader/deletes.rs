//! Deletes records and samples in two steps: a committed list hides them from all reads, and ClickHouse then rewrites its parts.
//!
//! The list needs only an insert, so a delete is atomic and works on any cluster. The rewrite needs the right to alter tables, and in a
//! cluster ClickHouse Keeper. Without those, the rows stay on disk until they expire, and the log has the SQL that removes them.
//!
//! Not done here: rollups are ignored from the commit on, and then rebuilt and swept (`rollups.rs`).

use super::{ClickHouseStore, View};
use crate::client::{Client, Shards};
use crate::commits::{Commit, CommittedRun, Run, Subject};
use crate::error::ClickHouseError;
use crate::limits::{DELETED_ID_BYTES, DELETES_MAX};
use crate::row_binary::RowWriter;
use crate::sample_insert::series_id;
use crate::statement::{Parameters, Statement};
use crate::table_insert::TableInsert;
use basics::{TenantId, error_chain};
use engine::ExternalDeleteError;
use model::{CollectorId, LabelSet, Telemetry, TimeRange};
use std::collections::HashSet;
use std::ops::Range;

/// The list is the same on all replicas. The statement returns when it is queued.
const REWRITE_SETTINGS: &str = "allow_nondeterministic_mutations=1&mutations_sync=0&distributed_ddl_task_timeout=0";

/// A committed delete of series.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct CommittedDelete {
    /// The tenant of the series.
    pub tenant: TenantId,
    /// The times of the deleted samples.
    pub range_ms: Range<i64>,
    /// It hides the samples that were written before about this time.
    pub written_before_ms: i64,
    run: u64,
}

impl ClickHouseStore {
    /// The deletes of series among the commits that were last read.
    pub fn series_deletes(&self) -> Vec<CommittedDelete> {
        let committed = self.0.committed.read();
        let mut deletes = Vec::new();
        for ((tenant, subject), (_, runs)) in &committed.runs {
            if *subject != Subject::Deleted(Telemetry::Metrics) {
                continue;
            }
            deletes.extend(runs.iter().map(|run| CommittedDelete {
                tenant: *tenant,
                range_ms: run.times.start.0..run.times.end.0,
                written_before_ms: run.next_sequence.cast_signed(),
                run: run.run,
            }));
        }
        deletes
    }

    /// Fetches the list of a delete, and returns a test of whether a series is in it.
    pub async fn deleted_series(
        &self,
        delete: &CommittedDelete,
    ) -> Result<impl Fn(&LabelSet) -> bool, ClickHouseError> {
        let client = &self.0.client;
        let mut parameters = Parameters::default();
        // Every shard has a copy of the list, and one copy is enough.
        let table = client.table("deleted");
        let run = parameters.number("UInt64", delete.run);
        let statement = Statement { sql: format!("SELECT id FROM {table} WHERE run = {run} AND copy = 0"), parameters };
        let ids: HashSet<u64> = client.look_up(&statement, Shards::All, |row| row.u64()).await?.into_iter().collect();
        Ok(move |labels: &LabelSet| ids.contains(&series_id(labels)))
    }
}

impl View {
    /// The condition that leaves out the deleted rows of a range; `None` if it has none.
    pub(super) fn undeleted(&self, range: TimeRange, parameters: &mut Parameters) -> Option<String> {
        let deletes = Vec::from_iter(self.deletes.iter().filter(|delete| !delete.times.intersect(range).is_empty()));
        deletes.first()?;
        // Only committed deletes are named, so a list whose insert failed half way hides nothing. Each shard tests its
        // rows against its own copy of the list.
        let runs = parameters.list("UInt64", deletes.iter().map(|delete| delete.run));
        let listed = format!("FROM {} WHERE run IN {runs}", self.client().local_table("deleted"));
        if self.signal != Telemetry::Metrics {
            return Some(format!("(collector, sequence) NOT IN (SELECT collector, id {listed})"));
        }
        // A delete of series hides only the samples in its range that were written before it. The series may go on, and
        // samples that arrive later are visible even if their times are within the range.
        let starts = parameters.list("Int64", deletes.iter().map(|delete| delete.times.start.0));
        let ends = parameters.list("Int64", deletes.iter().map(|delete| delete.times.end.0));
        let bounds = parameters.list("UInt64", deletes.iter().map(|delete| delete.next_sequence));
        Some(format!(
            "NOT arrayExists((one, since, until, bound) -> time >= since AND time < until AND sequence < bound \
             AND (one, series) IN (SELECT run, id {listed}), {runs}, {starts}, {ends}, {bounds})"
        ))
    }

    /// Deletes records by their collectors and sequences, or series by their ids. Of those, only the samples within `times` and below
    /// `next_sequence` are deleted.
    pub(super) fn delete(
        &self,
        ids: impl Iterator<Item = (CollectorId, u64)>,
        times: TimeRange,
        next_sequence: u64,
    ) -> Result<(), ExternalDeleteError> {
        // The list and its commit must outlive every row that they hide, or that row would reappear. Without any run
        // there is nothing to hide.
        let Some(expires) = self.runs.iter().map(|run| run.expires).max() else { return Ok(()) };
        if self.deletes.len() >= DELETES_MAX {
            return Err(ExternalDeleteError::TooManyDeletes { limit: DELETES_MAX });
        }
        let Run(run) = Run::random();
        let mut rows = Vec::new();
        let mut commit = Commit::default();
        // A read may have to hold the lists of all deletes in memory. So the limit applies to their sum, and is checked
        // before anything is written. A list that is too long would make the tenant's searches fail.
        let mut listed = self.listed_ids().map_err(unwritten)?;
        for (collector, id) in ids {
            listed += 1;
            rows.text(&self.tenant);
            rows.text(self.signal.name());
            rows.extend(run.to_le_bytes());
            rows.extend(collector.0.to_le_bytes());
            rows.extend(id.to_le_bytes());
            rows.extend(expires.to_le_bytes());
        }
        if rows.is_empty() {
            return Ok(());
        }
        let listed_max = self.client().query_memory_bytes() / DELETED_ID_BYTES;
        if listed > listed_max {
            return Err(ExternalDeleteError::TooManyIds { limit: listed_max });
        }
        let delete = CommittedRun { collector: CollectorId(0), run, next_sequence, times, longest: 0, expires };
        commit.push(&self.tenant, Subject::Deleted(self.signal), delete);
        // The commit follows the list, so the delete takes effect as a whole or not at all.
        let hidden = self.wait(async {
            let columns = "tenant String, signal String, run UInt64, collector UInt32, id UInt64, expires UInt32";
            TableInsert::new("deleted", columns).send_copies(self.client(), &rows).await?;
            commit.publish(self.client()).await
        });
        hidden.map_err(unwritten)?;
        // The data is hidden from here on, so the delete succeeds even if ClickHouse refuses to remove the rows.
        self.rewrite(delete);
        Ok(())
    }

    fn listed_ids(&self) -> Result<u64, ClickHouseError> {
        let table = self.client().table("deleted");
        let mut parameters = Parameters::default();
        let runs = parameters.long_list(self.deletes.iter().map(|delete| delete.run));
        let statement =
            Statement { sql: format!("SELECT count() FROM {table} WHERE run IN {runs} AND copy = 0"), parameters };
        Ok(self.wait(self.client().look_up(&statement, Shards::All, |row| row.u64()))?.into_iter().sum())
    }

    fn rewrite(&self, CommittedRun { run, next_sequence, times, .. }: CommittedRun) {
        let listed = format!("FROM {} WHERE run = {run}", self.client().local_table("deleted"));
        let (table, condition) = match self.signal {
            Telemetry::Logs | Telemetry::Spans => (
                self.signal.name(),
                format!("(tenant, collector, sequence) IN (SELECT tenant, collector, id {listed})"),
            ),
            Telemetry::Metrics => {
                let within =
                    format!("time >= {} AND time < {} AND sequence < {next_sequence}", times.start.0, times.end.0);
                ("samples", format!("{within} AND (tenant, series) IN (SELECT tenant, id {listed})"))
            }
        };
        self.wait(remove_rows(self.client(), table, &condition));
    }
}

/// Asks ClickHouse to remove hidden rows from disk. If it refuses, the log has the SQL.
pub(super) async fn remove_rows(client: &Client, table: &str, condition: &str) {
    let table = client.local_table(table);
    let location = client.cluster().map_or_else(String::new, |cluster| format!(" ON CLUSTER `{cluster}`"));
    let sql = format!("ALTER TABLE {table}{location} DELETE WHERE {condition}");
    if let Err(error) = client.execute_with(REWRITE_SETTINGS, &sql, None).await {
        tracing::warn!(
            error = error_chain(&error),
            sql = format!("ALTER TABLE {table} DELETE WHERE {condition}"),
            "deleted data is hidden, but stays on the disks of ClickHouse until it expires; to remove it now, run this SQL on each server"
        );
    }
}

fn unwritten(error: ClickHouseError) -> ExternalDeleteError {
    tracing::warn!(error = error_chain(&error), "a delete could not be written to ClickHouse");
    ExternalDeleteError::Unwritten
}
