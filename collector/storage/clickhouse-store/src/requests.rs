//! Recognises a request that its sender has repeated at another collector, because the first response was lost.
//!
//! A writer first claims its requests, and then reads the claims of the others. So of two writers with the same request, at least one sees
//! the other, and waits for its commit. If both wait, the collector with the lower id goes first.
//!
//! Only a committed claim counts, so a request is never dropped unless a copy was stored. The claim of a dropped copy is committed too, so
//! each retry extends the time in which further ones are recognised.
//!
//! Start at [`claim`].

use crate::client::{Client, Shards};
use crate::commits::{Run, read_runs};
use crate::error::ClickHouseError;
use crate::insert::compressed;
use crate::limits::{CLAIM_POLL_INTERVAL, CLAIM_WAIT, NUMBERS_PER_PARAMETER_MAX};
use crate::row_binary::RowReader;
use crate::statement::{Parameters, Statement};
use basics::Timestamp;
use model::CollectorId;
use std::collections::{HashMap, HashSet};
use std::time::Duration;
use tokio::time::Instant;

/// A row with this sequence says that a collector waits for another. It has that collector's id in place of a run.
const WAITING: u64 = u64::MAX;

/// A request with records.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StoredRequest {
    pub(crate) hash: u128,
    pub(crate) received: Timestamp,
    /// That of its first record.
    pub(crate) sequence: u64,
}

/// How far another collector has come with its copy of a request. The highest state among the rows of a copy counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum CopyState {
    /// It may commit the copy at any moment.
    Claimed,
    /// It waits for this collector.
    Yielded,
    Committed,
}

/// Claims requests for a run. Returns the hashes of those that another collector received within `window`, and has committed.
pub(crate) async fn claim(
    client: &Client,
    (own, run): (CollectorId, Run),
    requests: &[StoredRequest],
    window: Duration,
) -> Result<HashSet<u128>, ClickHouseError> {
    store(client, run, requests.iter().copied()).await?;
    let (deadline, mut announced) = (Instant::now() + CLAIM_WAIT, HashSet::new());
    loop {
        let copies = other_copies(client, (own, run), requests, window).await?;
        let [claimed, committed] = [CopyState::Claimed, CopyState::Committed].map(|wanted| {
            copies.iter().filter(|(_, state)| **state == wanted).map(|((hash, _), _)| *hash).collect::<HashSet<_>>()
        });
        if claimed.is_subset(&committed) || Instant::now() >= deadline {
            return Ok(committed);
        }
        let new = requests.iter().filter(|one| claimed.contains(&one.hash) && announced.insert(one.hash));
        let waiting = Vec::from_iter(new.map(|one| StoredRequest { sequence: WAITING, ..*one }));
        store(client, Run(own.0.into()), waiting.into_iter()).await?;
        tokio::time::sleep(CLAIM_POLL_INTERVAL).await;
    }
}

async fn store(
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

/// The copies that other collectors received within `window`, each by its hash and the time of its arrival.
async fn other_copies(
    client: &Client,
    (own, own_run): (CollectorId, Run),
    requests: &[StoredRequest],
    window: Duration,
) -> Result<HashMap<(u128, Timestamp), CopyState>, ClickHouseError> {
    let mut copies = Vec::new();
    for requests in requests.chunks(NUMBERS_PER_PARAMETER_MAX) {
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
    let received: HashMap<u128, Timestamp> = requests.iter().map(|request| (request.hash, request.received)).collect();
    copies.retain(|(copy, run)| {
        let apart = received.get(&copy.hash).map(|time| Duration::from_nanos(time.0.abs_diff(copy.received.0)));
        *run != own_run.0 && apart.is_some_and(|apart| apart <= window)
    });
    let mut states = HashMap::new();
    if copies.is_empty() {
        return Ok(states);
    }
    let mut runs: HashMap<u64, (CollectorId, u64)> = HashMap::new();
    for (_, _, run) in read_runs(client, Shards::All).await? {
        let (_, next) = runs.entry(run.run).or_insert((run.collector, 0));
        *next = run.next_sequence.max(*next);
    }
    for (copy, run) in copies {
        let state = match runs.get(&run) {
            _ if copy.sequence == WAITING && run >= own.0.into() => CopyState::Yielded,
            Some((collector, _)) if *collector == own => continue,
            Some((_, next)) if copy.sequence < *next => CopyState::Committed,
            // It is from a failed run of this collector. A committed one may be from the original of a restored data directory.
            _ if received[&copy.hash] == copy.received => continue,
            Some(_) | None => CopyState::Claimed,
        };
        let known = states.entry((copy.hash, copy.received)).or_insert(state);
        *known = state.max(*known);
    }
    Ok(states)
}
