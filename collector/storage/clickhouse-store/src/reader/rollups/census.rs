//! Counts the rows of each day in the tables that rollups depend on, without reading a column of records or rollups.
//!
//! An insert adds as much to `arrivals` as to its own table. So the difference between the two changes only when rows are removed, and
//! for a moment while an insert is under way. [`audit`](super::audit) decides what a change means.
//!
//! Start at [`RowCensus::read`].

use super::days::DAY_MINUTES;
use crate::client::{Client, Shards};
use crate::error::ClickHouseError;
use crate::limits::{EXPIRY_MARGIN, LOOKUP_BYTES_MAX, ROLLUP_TIMEOUT};
use crate::row_binary::RowReader;
use crate::statement::Statement;
use basics::Timestamp;
use model::Signal;
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

/// The rows of all tenants at about one moment, by day.
#[derive(Debug, Default)]
pub(super) struct RowCensus {
    shortfalls: HashMap<Signal, BTreeMap<u64, i64>>,
    rollup_rows: HashMap<u64, u64>,
    arrivals: HashMap<(String, Signal, u64), u64>,
    /// How far the fastest clock of a server is ahead of the collector's.
    clock_lead: Duration,
}

/// What a census says about one tenant, signal and day.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct DayCounts {
    /// The records of all tenants by `arrivals`, minus those in their table.
    pub(super) shortfall: i64,
    /// The tenant's own records by `arrivals`.
    pub(super) arrivals: u64,
    /// The rows of all tenants and signals in `rollups`.
    pub(super) rollup_rows: u64,
}

/// One shard's count for a partition, or for a tenant's day in `arrivals`.
struct ShardCount {
    /// `None` for `rollups`.
    signal: Option<Signal>,
    /// Only for `arrivals`.
    tenant: Option<String>,
    day: u64,
    count: u64,
    server_time: Timestamp,
}

impl RowCensus {
    /// Takes one statement. `now` is the collector's time.
    pub(super) async fn read(client: &Client, now: Timestamp) -> Result<RowCensus, ClickHouseError> {
        let mut selects = vec![format!(
            "SELECT toString(signal) AS name, toString(tenant) AS owner, toUInt64(intDiv(minute, {DAY_MINUTES})) AS day, \
             toUInt64(sum(records)) AS total FROM {} GROUP BY name, owner, day",
            client.local_table("arrivals")
        )];
        // The id of a partition begins with its date. ClickHouse takes these counts from the metadata of its parts. While a table has
        // rows that `DELETE FROM` has only masked, it reads that mask, which is far less than the column `time`.
        for table in [Signal::Logs.name(), Signal::Spans.name(), "rollups"] {
            selects.push(format!(
                "SELECT '{table}', '', toUInt64(YYYYMMDDToDate(toUInt32(left(_partition_id, 8)))), count() FROM {} GROUP BY _partition_id",
                client.local_table(table)
            ));
        }
        let of_shard =
            format!("SELECT *, toUnixTimestamp64Nano(now64(9)) AS clock FROM ({})", selects.join(" UNION ALL "));
        let statement = Statement::plain(format!("SELECT * FROM {}", client.on_each_shard(&of_shard)));
        let mut census = RowCensus::default();
        for count in read_slowly(client, &statement, ShardCount::read).await? {
            census.clock_lead = census.clock_lead.max(count.server_time.since(now));
            census.add(count);
        }
        Ok(census)
    }

    pub(super) fn day_counts(&self, tenant: &str, signal: Signal, day: u64) -> DayCounts {
        DayCounts {
            shortfall: self.shortfalls.get(&signal).and_then(|days| days.get(&day)).copied().unwrap_or(0),
            arrivals: self.arrivals.get(&(tenant.to_owned(), signal, day)).copied().unwrap_or(0),
            rollup_rows: self.rollup_rows.get(&day).copied().unwrap_or(0),
        }
    }

    /// The days that have more records than `arrivals` lists.
    pub(super) fn unlisted_days(&self, signal: Signal) -> Vec<u64> {
        let days = self.shortfalls.get(&signal).into_iter().flatten();
        days.filter(|(_, shortfall)| **shortfall < 0).map(|(day, _)| *day).collect()
    }

    /// No server removes a row that expires after the returned time during an audit that begins `now`.
    pub(super) fn expiry_horizon(&self, now: Timestamp) -> Timestamp {
        now.saturating_add(self.clock_lead + EXPIRY_MARGIN)
    }

    fn add(&mut self, counted: ShardCount) {
        let ShardCount { signal, tenant, day, count, .. } = counted;
        let Some(signal) = signal else {
            *self.rollup_rows.entry(day).or_default() += count;
            return;
        };
        let shortfall = self.shortfalls.entry(signal).or_default().entry(day).or_default();
        if let Some(tenant) = tenant {
            *shortfall += count.cast_signed();
            *self.arrivals.entry((tenant, signal, day)).or_default() += count;
        } else {
            *shortfall -= count.cast_signed();
        }
    }
}

impl ShardCount {
    fn read(row: &mut RowReader<'_>) -> Option<ShardCount> {
        let name = row.text()?;
        let tenant = row.text()?;
        Some(ShardCount {
            signal: Signal::ALL.into_iter().find(|signal| signal.name() == name),
            tenant: (!tenant.is_empty()).then(|| tenant.to_owned()),
            day: row.u64()?,
            count: row.u64()?,
            server_time: Timestamp(row.i64()?),
        })
    }
}

/// Like [`Client::look_up`] on all shards, for a statement that may take minutes.
pub(super) async fn read_slowly<T>(
    client: &Client,
    statement: &Statement,
    row: impl FnMut(&mut RowReader<'_>) -> Option<T>,
) -> Result<Vec<T>, ClickHouseError> {
    let read = client.select(statement, Shards::All, ROLLUP_TIMEOUT, LOOKUP_BYTES_MAX);
    let response = tokio::time::timeout(ROLLUP_TIMEOUT, read).await.map_err(|error| client.unreachable(error))??;
    if response.rest.is_some() {
        return Err(ClickHouseError::Malformed("it is too long"));
    }
    RowReader(&response.bytes).all(row).ok_or(ClickHouseError::Malformed("a row is invalid"))
}
