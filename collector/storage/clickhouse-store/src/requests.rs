//! Recognises a request that its sender has repeated at another collector, because the first response was lost.
//!
//! Only a committed copy counts, so a request is never dropped for one that is not stored. Two collectors that send their copies in
//! the same second both store them.

use crate::client::{Client, Shards};
use crate::commits::{Run, read_runs};
use crate::error::ClickHouseError;
use crate::insert::compressed;
use crate::limits::REQUESTS_PER_PARAMETER_MAX;
use crate::row_binary::RowReader;
use crate::statement::{Parameters, Statement};
use basics::Timestamp;
use model::CollectorId;
use std::collections::{HashMap, HashSet};
use std::time::Duration;

/// A request with records.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StoredRequest {
    pub(crate) hash: u128,
    pub(crate) received: Timestamp,
    /// That of its first record.
    pub(crate) sequence: u64,
}

/// Notes the requests of an insert.
pub(crate) async fn store(
    client: &Client,
    run: Run,
    requests: impl Iterator<Item = StoredRequest>,
) -> Result<(), ClickHouseError> {
    let mut rows = Vec::new();
    for StoredRequest { hash, received, sequence } in requests {
        rows.extend(hash.to_le_bytes());
        rows.extend([received.0.cast_unsigned(), sequence, run.0].map(u64::to_le_bytes).as_flattened());
    }
    let columns = "hash UInt64, checksum UInt64, received Int64, sequence UInt64, run UInt64";
    let sql =
        format!("INSERT INTO {} SELECT *, now() FROM input('{columns}') FORMAT RowBinary", client.table("requests"));
    if rows.is_empty() { Ok(()) } else { client.execute(&sql, Some(compressed(&rows))).await }
}

/// The hashes of the requests that another collector received within `window`, and has committed.
pub(crate) async fn stored_elsewhere(
    client: &Client,
    own: CollectorId,
    requests: &[StoredRequest],
    window: Duration,
) -> Result<HashSet<u128>, ClickHouseError> {
    let mut copies = Vec::new();
    for requests in requests.chunks(REQUESTS_PER_PARAMETER_MAX) {
        let mut parameters = Parameters::default();
        let hashes = parameters.list("UInt64", requests.iter().map(|request| request.hash & u128::from(u64::MAX)));
        let earliest = requests.iter().map(|request| request.received).min().unwrap_or_default();
        // With a margin for the clocks.
        let since = parameters.time(earliest.saturating_sub(2 * window).0);
        let table = client.table("requests");
        let sql = format!(
            "SELECT hash, checksum, received, sequence, run FROM {table} WHERE hash IN {hashes} AND stored >= {since}"
        );
        let copy = |row: &mut RowReader<'_>| {
            let hash = u128::from_le_bytes(row.fixed()?);
            Some((StoredRequest { hash, received: Timestamp(row.i64()?), sequence: row.u64()? }, row.u64()?))
        };
        copies.extend(client.look_up(&Statement { sql, parameters }, Shards::All, copy).await?);
    }
    if copies.is_empty() {
        return Ok(HashSet::new());
    }
    let mut committed: HashMap<u64, u64> = HashMap::new();
    for (_, _, run) in read_runs(client).await?.into_iter().filter(|(_, _, run)| run.collector != own) {
        committed.entry(run.run).and_modify(|next| *next = run.next_sequence.max(*next)).or_insert(run.next_sequence);
    }
    let received: HashMap<u128, Timestamp> = requests.iter().map(|request| (request.hash, request.received)).collect();
    let is_stored = |(copy, run): &(StoredRequest, u64)| {
        let is_near = received
            .get(&copy.hash)
            .is_some_and(|time| Duration::from_nanos(time.0.abs_diff(copy.received.0)) <= window);
        is_near && committed.get(run).is_some_and(|next| copy.sequence < *next)
    };
    Ok(copies.into_iter().filter(is_stored).map(|(copy, _)| copy.hash).collect())
}
