//! Writes records in two steps: an insert that no query sees, and a commit that makes it visible.
//!
//! Every row has the id of a *run*, and a commit says up to which sequence the rows of a run count. A writer starts a new run
//! whenever it does not know whether an insert has arrived. So no row counts twice, whichever shards got it and whenever they do.
//! docs/decisions/0054-commits-in-clickhouse.md has the alternatives.
//!
//! Start at [`Insert::add`].

use crate::client::Client;
use crate::error::ClickHouseError;
use crate::limits::{INSERT_BYTES, INSERT_TENANTS_MAX, KNOWN_STREAMS_MAX};
use crate::row_binary::RowWriter;
use crate::rows::{self, RowContext};
use crate::schema::{WRITTEN, read_columns};
use basics::{TenantName, TextHash, Timestamp};
use bytes::Bytes;
use engine::retention::TenantRetention;
use engine::stream_text;
use model::{CollectorId, Severity, Signal};
use record_store::{ResolvedRecords, first_sequence_of};
use std::collections::{BTreeMap, HashSet};
use std::time::Duration;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

pub(crate) const HOUR_SECONDS: u32 = 3_600;
/// A stream and a commit are kept this much longer than their records, for queries that are running.
const GRACE: Duration = Duration::from_secs(2 * HOUR_SECONDS as u64);

/// The id of a writer's inserts between two failures. It must never have been used before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Run(pub u64);

/// The streams that a writer has stored, each with its tenant and an hour.
#[derive(Debug, Default)]
pub struct KnownStreams(HashSet<(TenantName, u64, u32), TextHash>);

/// The records of some requests, encoded.
#[derive(Debug)]
pub struct Insert {
    signal: Signal,
    collector: CollectorId,
    records: Vec<u8>,
    streams: Vec<u8>,
    tenants: BTreeMap<TenantName, Extent>,
}

/// What the records of one tenant cover.
#[derive(Debug, Clone, Copy)]
struct Extent {
    first_time: i64,
    last_time: i64,
    longest: i64,
    expires: u32,
}

/// Makes an insert visible. It can be saved, and published any number of times.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Commit(pub Vec<u8>);

impl Insert {
    /// An insert without records.
    pub fn new(signal: Signal, collector: CollectorId) -> Insert {
        Insert { signal, collector, records: Vec::new(), streams: Vec::new(), tenants: BTreeMap::new() }
    }

    /// Adds the records of a request. Their streams count as stored from here on, so the insert must be sent until it succeeds.
    pub fn add(
        &mut self,
        tenant: &TenantName,
        resolved: &ResolvedRecords,
        retention: &TenantRetention<'_>,
        known: &mut KnownStreams,
    ) {
        if known.0.len() >= KNOWN_STREAMS_MAX {
            known.0.clear();
        }
        let (records, longest) = (&resolved.records, retention.longest().saturating_add(GRACE));
        let streams = Vec::from_iter(records.streams.iter().map(|stream| {
            let texts = stream_text::write(stream);
            let id = xxh3_64_with_seed(texts.scope.as_bytes(), xxh3_64(texts.resource.as_bytes()));
            (id, stream.service().unwrap_or(model::UNNAMED_SERVICE), retention.of_stream(stream), texts)
        }));
        let (mut last, mut extent) = (None, self.tenants.get(tenant).copied());
        for row in 0..records.len() {
            let (time, (stream, service, keep, texts)) = (resolved.time[row], &streams[records.stream[row] as usize]);
            let after = |keep: Duration| seconds_of(Timestamp(time).saturating_add(keep));
            let hour = hour_of(Timestamp(time));
            if last.replace((*stream, hour)) != Some((*stream, hour)) && known.0.insert((tenant.clone(), *stream, hour))
            {
                self.streams.text(tenant.as_str());
                self.streams.text(self.signal.name());
                self.streams.extend(hour.to_le_bytes());
                self.streams.extend(stream.to_le_bytes());
                self.streams.text(&texts.resource);
                self.streams.text(&texts.scope);
                self.streams.extend(after(longest).to_le_bytes());
            }
            let Insert { signal, collector, .. } = *self;
            let expires = after(keep.of_severity(Severity(resolved.severity[row])));
            let ctx = RowContext { signal, tenant: tenant.as_str(), collector, service, stream: *stream, expires };
            rows::write(&mut self.records, ctx, resolved, row);
            let all = extent.get_or_insert(Extent { first_time: time, last_time: time, longest: 0, expires: 0 });
            (all.first_time, all.last_time) = (all.first_time.min(time), all.last_time.max(time));
            all.longest = all.longest.max(records.spans.duration.get(row).copied().unwrap_or(0));
            all.expires = all.expires.max(after(longest));
        }
        self.tenants.extend(extent.map(|extent| (tenant.clone(), extent)));
    }

    /// Whether it has no records.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Whether it should be sent without further requests.
    pub fn is_full(&self) -> bool {
        self.records.len() as u64 >= INSERT_BYTES || self.tenants.len() >= INSERT_TENANTS_MAX
    }

    /// The memory that it needs until it is sent.
    pub fn memory_bytes(&self) -> u64 {
        (self.records.capacity() + self.streams.capacity() + self.records.len() / 2) as u64
    }

    /// Sends the records. After an error, any of them may be stored or arrive later, so the next attempt needs another run.
    pub async fn send(&self, client: &Client, run: Run) -> Result<(), ClickHouseError> {
        if !self.streams.is_empty() {
            let columns = "tenant String, signal String, hour UInt32, stream UInt64, resource String, scope String, expires UInt32";
            insert_copies(client, "streams", (columns, ""), &self.streams).await?;
        }
        let columns = WRITTEN.into_iter().chain(read_columns(self.signal));
        let columns = Vec::from_iter(columns.map(|(name, kind, _)| format!("{name} {}", kind.replace('\'', "\\'"))));
        let (table, columns) = (client.table(self.signal.name()), columns.join(", "));
        let sql = format!("INSERT INTO {table} SELECT *, toUInt64({}) FROM input('{columns}') FORMAT RowBinary", run.0);
        client.execute(&sql, Some(tokio::task::block_in_place(|| compressed(&self.records)))).await
    }

    /// The commit for the run in which [`Insert::send`] has succeeded. `position` follows its last request in the write-ahead log.
    pub fn commit(&self, run: Run, position: u64) -> Commit {
        let mut rows = Vec::new();
        for (tenant, extent) in &self.tenants {
            rows.text(tenant.as_str());
            rows.text(self.signal.name());
            rows.extend(self.collector.0.to_le_bytes());
            rows.extend([run.0, first_sequence_of(position)].map(u64::to_le_bytes).as_flattened());
            rows.extend([extent.first_time, extent.last_time, extent.longest].map(i64::to_le_bytes).as_flattened());
            rows.extend(extent.expires.to_le_bytes());
        }
        Commit(rows)
    }
}

impl Commit {
    /// Makes its records visible to all collectors.
    pub async fn publish(&self, client: &Client) -> Result<(), ClickHouseError> {
        let columns = "tenant String, signal String, collector UInt32, run UInt64, next_sequence UInt64, first_time Int64, \
            last_time Int64, longest Int64, expires UInt32";
        if self.0.is_empty() { Ok(()) } else { insert_copies(client, "commits", (columns, ""), &self.0).await }
    }
}

/// Inserts rows with these columns into a small table on every shard. `more` selects the columns that follow them.
pub(crate) async fn insert_copies(
    client: &Client,
    table: &str,
    (columns, more): (&str, &str),
    rows: &[u8],
) -> Result<(), ClickHouseError> {
    let (table, copies) = (client.table(table), client.table("copies"));
    let copy = format!("arrayJoin(assumeNotNull((SELECT groupArray(copy) FROM {copies})))");
    let sql = format!("INSERT INTO {table} SELECT *, {more}{copy} FROM input('{columns}') FORMAT RowBinary");
    client.execute(&sql, Some(compressed(rows))).await
}

fn compressed(rows: &[u8]) -> Bytes {
    zstd::bulk::compress(rows, 1).expect("compression into memory does not fail").into()
}

/// Unix time in seconds, as far as ClickHouse's `DateTime` reaches.
pub(crate) fn seconds_of(time: Timestamp) -> u32 {
    u32::try_from(time.0.max(0) / 1_000_000_000).unwrap_or(u32::MAX)
}

/// The start of a time's hour, as Unix time in seconds.
pub(crate) fn hour_of(time: Timestamp) -> u32 {
    seconds_of(time) / HOUR_SECONDS * HOUR_SECONDS
}
