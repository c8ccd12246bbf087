//! Stores the streams of an insert, once for each hour, so that a query can list those of its range.
//!
//! Each insert asks ClickHouse which of them it lacks. A writer that remembered them would not notice an emptied table.

use crate::client::{Client, Shards};
use crate::error::ClickHouseError;
use crate::limits::{CHECK_TIMEOUT, NUMBERS_PER_PARAMETER_MAX};
use crate::row_binary::RowWriter;
use crate::statement::{Parameters, Statement};
use crate::table_insert::TableInsert;
use model::Signal;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use tokio::time::{Instant, timeout_at};

const COLUMNS: &str =
    "tenant String, signal String, hour UInt32, stream UInt64, resource String, scope String, expires UInt32";

/// A row of `streams`. Times are Unix time in seconds.
pub(crate) struct StreamRow<'a> {
    pub(crate) tenant: &'a str,
    pub(crate) signal: Signal,
    pub(crate) hour: u32,
    pub(crate) stream: u64,
    pub(crate) resource: &'a str,
    pub(crate) scope: &'a str,
    /// The same for all records of its hour, unless the retention changes.
    pub(crate) expires: u32,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct StreamKey {
    tenant: String,
    hour: u32,
    stream: u64,
    expires: u32,
}

/// The streams of one signal's records.
#[derive(Debug, Default)]
pub(crate) struct StreamInsert {
    rows: Vec<u8>,
    positions: BTreeMap<StreamKey, Range<usize>>,
}

impl StreamInsert {
    pub(crate) fn add(&mut self, row: &StreamRow<'_>) {
        let key = StreamKey { tenant: row.tenant.to_owned(), hour: row.hour, stream: row.stream, expires: row.expires };
        if self.positions.contains_key(&key) {
            return;
        }
        let start = self.rows.len();
        self.rows.text(row.tenant);
        self.rows.text(row.signal.name());
        self.rows.extend(row.hour.to_le_bytes());
        self.rows.extend(row.stream.to_le_bytes());
        self.rows.text(row.resource);
        self.rows.text(row.scope);
        self.rows.extend(row.expires.to_le_bytes());
        self.positions.insert(key, start..self.rows.len());
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        2 * self.rows.capacity() + 4 * size_of::<StreamKey>() * self.positions.len()
    }

    /// Streams need no run and no commit. A repeated or leftover stream adds no record to any result.
    pub(crate) async fn send(&self, client: &Client, signal: Signal) -> Result<(), ClickHouseError> {
        let mut missing = Vec::new();
        let deadline = Instant::now() + CHECK_TIMEOUT;
        for keys in Vec::from_iter(self.positions.keys()).chunks(NUMBERS_PER_PARAMETER_MAX) {
            // The read only saves rows, so a limit on reads must not stop the writer.
            let stored = timeout_at(deadline, read_stored(client, signal, keys))
                .await
                .ok()
                .and_then(Result::ok)
                .unwrap_or_default();
            for &key in keys {
                // A row that expires too early sorts before the key.
                if !stored.range(key..).next().is_some_and(|found| key.is_same_stream(found)) {
                    missing.extend_from_slice(&self.rows[self.positions[key].clone()]);
                }
            }
        }
        TableInsert::new("streams", COLUMNS).send_copies(client, &missing).await
    }
}

impl StreamKey {
    fn is_same_stream(&self, other: &StreamKey) -> bool {
        self.tenant == other.tenant && self.hour == other.hour && self.stream == other.stream
    }
}

/// Those of some streams that every shard has, each with its latest expiry.
async fn read_stored(
    client: &Client,
    signal: Signal,
    keys: &[&StreamKey],
) -> Result<BTreeSet<StreamKey>, ClickHouseError> {
    let mut parameters = Parameters::default();
    let tenants = parameters.texts(BTreeSet::from_iter(keys.iter().map(|key| key.tenant.as_str())));
    let signal = parameters.text(signal.name());
    let hours = parameters.list("UInt32", BTreeSet::from_iter(keys.iter().map(|key| key.hour)));
    let ids = parameters.list("UInt64", keys.iter().map(|key| key.stream));
    let is_everywhere = match client.cluster() {
        Some(cluster) => {
            format!("uniqExact(_shard_num) = (SELECT max(shard_num) FROM system.clusters WHERE cluster = '{cluster}')")
        }
        None => "1".to_owned(),
    };
    let sql = format!(
        "SELECT tenant, hour, stream, max(expires) FROM {} WHERE tenant IN {tenants} AND signal = {signal} AND hour IN {hours} \
         AND stream IN {ids} GROUP BY tenant, hour, stream HAVING {is_everywhere}",
        client.table("streams")
    );
    let statement = Statement { sql, parameters };
    let found = client.look_up(&statement, Shards::All, |row| {
        Some(StreamKey { tenant: row.text()?.to_owned(), hour: row.u32()?, stream: row.u64()?, expires: row.u32()? })
    });
    Ok(found.await?.into_iter().collect())
}
