//! Reads what the collectors have committed, and how far each of them is behind.

use crate::client::{Client, Shards};
use crate::error::ClickHouseError;
use crate::insert::insert_copies;
use crate::row_binary::{RowReader, RowWriter};
use crate::statement::{Parameters, Statement};
use basics::{TenantName, Timestamp};
use model::{CollectorId, Signal, TimeRange};
use service::tenant_file::tenant_named;

/// The visible records of one run, tenant and signal.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CommittedRun {
    pub(crate) collector: CollectorId,
    pub(crate) run: u64,
    /// Records with a lower sequence are visible.
    pub(crate) next_sequence: u64,
    /// When they began.
    pub(crate) times: TimeRange,
    /// The duration of the longest span, in nanoseconds.
    pub(crate) longest: i64,
}

/// How far a collector has come.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Heartbeat {
    /// Its id.
    pub collector: CollectorId,
    /// What people call it.
    pub name: String,
    /// All records that it has acknowledged before this time are visible. [`Timestamp::MAX`] after a clean stop.
    pub complete_until: Timestamp,
}

impl Heartbeat {
    /// Replaces the collector's previous one.
    pub async fn publish(&self, client: &Client) -> Result<(), ClickHouseError> {
        let mut row = self.collector.0.to_le_bytes().to_vec();
        row.text(&self.name);
        row.extend(self.complete_until.0.to_le_bytes());
        insert_copies(client, "collectors", ("collector UInt32, name String, complete_until Int64", "now64(3), "), &row)
            .await
    }

    /// The latest one of each collector.
    pub async fn read_all(client: &Client) -> Result<Vec<Heartbeat>, ClickHouseError> {
        let table = client.table("collectors");
        let sql = format!(
            "SELECT collector, argMax(name, seen), argMax(complete_until, seen) FROM {table} GROUP BY collector"
        );
        let heartbeat = |row: &mut RowReader<'_>| {
            Some(Heartbeat {
                collector: CollectorId(row.u32()?),
                name: row.text()?.to_owned(),
                complete_until: Timestamp(row.i64()?),
            })
        };
        client.look_up(&Statement::plain(sql), Shards::Reachable, heartbeat).await
    }
}

/// The runs of all tenants.
pub(crate) async fn read_runs(client: &Client) -> Result<Vec<(TenantName, Signal, CommittedRun)>, ClickHouseError> {
    let sql = format!(
        "SELECT tenant, signal, collector, run, max(next_sequence), min(first_time), max(last_time), max(longest) FROM {} \
         GROUP BY tenant, signal, collector, run",
        client.table("commits")
    );
    let run = |row: &mut RowReader<'_>| {
        let (tenant, signal) = (tenant_named(row.text()?)?, row.text()?);
        let (collector, run, next_sequence) = (CollectorId(row.u32()?), row.u64()?, row.u64()?);
        let times = TimeRange { start: Timestamp(row.i64()?), end: Timestamp(row.i64()?.saturating_add(1)) };
        let run = CommittedRun { collector, run, next_sequence, times, longest: row.i64()? };
        Some((tenant, Signal::ALL.into_iter().find(|known| known.name() == signal)?, run))
    };
    client.look_up(&Statement::plain(sql), Shards::Reachable, run).await
}

/// The position in a collector's write-ahead log up to which the records of a signal are visible; 0 without any.
pub async fn committed_position(
    client: &Client,
    collector: CollectorId,
    signal: Signal,
) -> Result<u64, ClickHouseError> {
    let mut parameters = Parameters::default();
    let (collector, signal) = (parameters.number("UInt32", collector.0), parameters.text(signal.name()));
    let table = client.table("commits");
    let sql = format!("SELECT max(next_sequence) FROM {table} WHERE collector = {collector} AND signal = {signal}");
    let found = client.look_up(&Statement { sql, parameters }, Shards::All, |row| row.u64()).await?;
    Ok(found.into_iter().max().map_or(0, record_store::position_of))
}
