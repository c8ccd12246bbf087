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
use crate::commits::{Copies, Run, read_runs};
use crate::error::ClickHouseError;
use crate::limits::{CLAIM_POLL_INTERVAL, CLAIM_WAIT, NUMBERS_PER_PARAMETER_MAX};
use crate::row_binary::RowReader;
use crate::statement::{Parameters, Statement};
use crate::table_insert::TableInsert;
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
    this_collector: CollectorId,
    run: Run,
    requests: &[StoredRequest],
    window: Duration,
) -> Result<HashSet<u128>, ClickHouseError> {
    // The claims must be stored before the first read. If two writers both read first, neither would see the other, and
    // both would store the request.
    store(client, run, requests.iter().copied()).await?;
    let deadline = Instant::now() + CLAIM_WAIT;
    let mut announced = HashSet::new();
    loop {
        let copies = other_copies(client, this_collector, run, requests, window).await?;
        let claimed = hashes_in_state(&copies, CopyState::Claimed);
        let committed = hashes_in_state(&copies, CopyState::Committed);
        // A request with a committed copy is dropped whatever its other claimants do, so only the remaining claims are
        // worth waiting for. A claimant that has crashed never commits. At the deadline this writer therefore keeps its
        // own copy, and risks a duplicate rather than a loss.
        if claimed.is_subset(&committed) || Instant::now() >= deadline {
            return Ok(committed);
        }
        // Announce the wait, once for each request. Otherwise two writers that see each other's claims would both wait
        // until the deadline, and then both store the request.
        let new = requests.iter().filter(|request| claimed.contains(&request.hash) && announced.insert(request.hash));
        let waiting = Vec::from_iter(new.map(|request| StoredRequest { sequence: WAITING, ..*request }));
        store(client, Run(this_collector.0.into()), waiting.into_iter()).await?;
        tokio::time::sleep(CLAIM_POLL_INTERVAL).await;
    }
}

/// Returns the hashes of the requests that have a copy in the `wanted` state.
fn hashes_in_state(copies: &HashMap<(u128, Timestamp), CopyState>, wanted: CopyState) -> HashSet<u128> {
    let mut hashes = HashSet::new();
    for ((hash, _), state) in copies {
        if *state == wanted {
            hashes.insert(*hash);
        }
    }
    hashes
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
    TableInsert::new("requests", columns).with("stored", "now()").send(client, &rows).await
}

/// The copies that other collectors received within `window`, each by its hash and the time of its arrival.
async fn other_copies(
    client: &Client,
    this_collector: CollectorId,
    own_run: Run,
    requests: &[StoredRequest],
    window: Duration,
) -> Result<HashMap<(u128, Timestamp), CopyState>, ClickHouseError> {
    // Fetch all claims with these hashes. The read needs every shard, because a missed claim means a duplicate.
    let mut copies = Vec::new();
    for requests in requests.chunks(NUMBERS_PER_PARAMETER_MAX) {
        let mut parameters = Parameters::default();
        // The table is sorted and sharded by the lower half of the hash. The upper half is in `checksum`, and is
        // compared after the fetch.
        let hashes = parameters.list("UInt64", requests.iter().map(|request| request.hash & u128::from(u64::MAX)));
        let earliest = requests.iter().map(|request| request.received).min().unwrap_or_default();
        // A copy was received at most one window earlier, and stored after that. The second window is a margin, because
        // `stored` comes from the clock of ClickHouse. The bound skips the older partitions.
        let since = parameters.time(earliest.saturating_sub(2 * window).0);
        let table = client.table("requests");
        let sql = format!(
            "SELECT hash, checksum, received, sequence, run FROM {table} WHERE hash IN {hashes} AND stored >= {since}"
        );
        copies.extend(client.look_up(&Statement { sql, parameters }, Shards::All, read_copy).await?);
    }
    // Equal bytes count as a retry only within the window. Arrival times are compared, not insert times, so a backlog
    // after an outage does not change the result.
    let received: HashMap<u128, Timestamp> = requests.iter().map(|request| (request.hash, request.received)).collect();
    copies.retain(|(copy, run)| {
        let apart = received.get(&copy.hash).map(|time| Duration::from_nanos(time.0.abs_diff(copy.received.0)));
        *run != own_run.0 && apart.is_some_and(|apart| apart <= window)
    });
    let mut states = HashMap::new();
    if copies.is_empty() {
        return Ok(states);
    }
    // Find how far each run is committed. The commits are read anew, since the wait must end as soon as the other
    // writer commits. A run has a row for each tenant, and the highest sequence among them counts.
    let mut runs: HashMap<u64, (CollectorId, u64)> = HashMap::new();
    for (_, _, run) in read_runs(client, Copies::Of(Shards::All)).await? {
        let (_, next) = runs.entry(run.run).or_insert((run.collector, 0));
        *next = run.next_sequence.max(*next);
    }
    // Classify each row. The order of the arms matters.
    for (copy, run) in copies {
        let state = match runs.get(&run) {
            // The tie-break: a waiting collector with a higher id yields to this one. This arm also takes this
            // collector's own announcements. A waiting collector with a lower id ends up as `Claimed` below.
            _ if copy.sequence == WAITING && run >= this_collector.0.into() => CopyState::Yielded,
            // The claim is from an earlier run of this collector. Retries at the same collector are recognised during
            // ingestion, not here.
            Some((collector, _)) if *collector == this_collector => continue,
            Some((_, next)) if copy.sequence < *next => CopyState::Committed,
            // A run that failed before its first commit has no known collector, but the identical arrival time shows
            // that the claim is this collector's. Waiting for it would be in vain. Committed claims are tested first: a
            // restored data directory replays requests with their original arrival times under a new id, and must drop
            // those that the original has stored.
            _ if received[&copy.hash] == copy.received => continue,
            Some(_) | None => CopyState::Claimed,
        };
        // One copy can have several rows: a claim for each attempt, and the announcement of a wait.
        let known = states.entry((copy.hash, copy.received)).or_insert(state);
        *known = state.max(*known);
    }
    Ok(states)
}

/// Reads a stored request and the run that stored it.
fn read_copy(row: &mut RowReader<'_>) -> Option<(StoredRequest, u64)> {
    let hash = u128::from_le_bytes(row.fixed()?);
    Some((StoredRequest { hash, received: Timestamp(row.i64()?), sequence: row.u64()? }, row.u64()?))
}
