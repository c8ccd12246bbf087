//! Writes records in two steps: an insert that no query sees, and a [`Commit`] that makes it visible.
//!
//! Start at [`Insert::add`].

use crate::client::Client;
use crate::commits::{Commit, CommittedRun, Run, Subject};
use crate::error::ClickHouseError;
use crate::limits::{INSERT_BYTES, INSERT_TENANTS_MAX};
use crate::requests::{self, StoredRequest};
use crate::row_binary::RowWriter;
use crate::rows::{self, RowContext};
use crate::schema::{Column, check_tables, written_columns};
use crate::stream_insert::{StreamInsert, StreamRow};
use crate::table_insert::TableInsert;
use basics::{TenantName, Timestamp};
use engine::expiry::TenantRetention;
use engine::stream_text;
use model::{CollectorId, Level, Record, Severity, Signal, Stream};
use record_store::traffic::SpanMarker;
use record_store::{RecordColumns, ResolvedRecords, first_sequence_at, row_message};
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use text_index::Splitter;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed, xxh3_128};

pub(crate) const HOUR_SECONDS: u32 = 3_600;
/// Streams, series and commits are kept this much longer than their data, for queries that are running. It must exceed
/// an hour: a stream or series is stored once an hour, with an expiry from its first row, and has to outlive all rows
/// of that hour.
pub(crate) const GRACE: Duration = Duration::from_secs(2 * HOUR_SECONDS as u64);

/// The records of some requests, encoded.
#[derive(Debug)]
pub struct Insert {
    signal: Signal,
    collector: CollectorId,
    records: Vec<u8>,
    streams: StreamInsert,
    /// What the records of each tenant cover.
    tenants: BTreeMap<TenantName, CommittedRun>,
    marker: SpanMarker,
    /// The requests whose retries can be recognised, each with its bytes in `records`.
    requests: Vec<(StoredRequest, Range<usize>)>,
    /// The bytes and the first sequence of the request that was added last.
    last: (Range<usize>, u64),
    /// The ascending sequences of records that were deleted before they were stored. They expire at once.
    pub deleted: Arc<[u64]>,
    /// A span whose retention has ended before this time is kept as long as a failed one. In a part, only the spans of failed
    /// traces outlast their retention.
    pub outlasted: Timestamp,
}

impl Insert {
    /// An insert without records.
    pub fn new(signal: Signal, collector: CollectorId) -> Insert {
        let (records, streams, tenants, marker, requests, last, deleted) = Default::default();
        Insert {
            signal,
            collector,
            records,
            streams,
            tenants,
            marker,
            requests,
            last,
            deleted,
            outlasted: Timestamp::MIN,
        }
    }

    /// Adds the records of a request.
    pub fn add(&mut self, tenant: &TenantName, resolved: ResolvedRecords, retention: &TenantRetention<'_>) {
        let records = &resolved.records;
        let longest = retention.longest().saturating_add(GRACE);
        // The id of a stream is a hash of its texts, so all collectors agree on it without coordination.
        let streams = Vec::from_iter(records.streams.iter().map(|stream| {
            let texts = stream_text::write(stream);
            let id = xxh3_64_with_seed(texts.scope.as_bytes(), xxh3_64(texts.resource.as_bytes()));
            (
                id,
                stream.service().unwrap_or(model::UNNAMED_SERVICE),
                stream_sender(stream),
                retention.for_stream(stream),
                texts,
            )
        }));
        let mut last_hours = vec![None; streams.len()];
        let mut extent = self.tenants.get(tenant).copied();
        let start = self.records.len();
        let mut ends = Vec::with_capacity(records.len());
        for row in 0..records.len() {
            let time = resolved.time[row];
            let (stream, service, sender, keep, texts) = &streams[records.stream[row] as usize];
            let hour = unix_hour(Timestamp(time));
            if last_hours[records.stream[row] as usize].replace(hour) != Some(hour) {
                self.streams.add(&StreamRow {
                    tenant: tenant.as_str(),
                    signal: self.signal,
                    hour,
                    stream: *stream,
                    resource: &texts.resource,
                    scope: &texts.scope,
                    expires: expiry_seconds(Timestamp::from_seconds(hour.into()).0, longest),
                });
            }
            let Insert { signal, collector, .. } = *self;
            let expires = match expiry_seconds(time, keep.for_severity(Severity(resolved.severity[row]))) {
                // The record was deleted in the embedded store, but is still in the write-ahead log.
                _ if self.deleted.binary_search(&resolved.sequence[row]).is_ok() => unix_seconds(Timestamp::MIN),
                // In a move, a span that has outlasted its own retention belongs to a failed trace. With its own expiry
                // it would vanish at once, and leave a gap in that trace.
                expiry if signal == Signal::Spans && expiry < unix_seconds(self.outlasted) => {
                    expiry.max(expiry_seconds(time, keep.for_severity(Level::Error.lowest())))
                }
                expiry => expiry,
            };
            let ctx = RowContext {
                signal,
                tenant: tenant.as_str(),
                collector,
                service,
                sender: *sender,
                stream: *stream,
                expires,
            };
            rows::write(&mut self.records, ctx, &resolved, row);
            ends.push(self.records.len() - start);
            // The commit must outlive every row that it makes visible, so it gets the longest retention. Its longest
            // duration tells queries how far before their range a span may have begun.
            let all = extent.get_or_insert(CommittedRun::at(time));
            all.cover(time, expiry_seconds(time, longest));
            all.longest = all.longest.max(records.spans.duration.get(row).copied().unwrap_or(0));
        }
        self.tenants.extend(extent.map(|extent| (tenant.clone(), extent)));
        let first_sequence = resolved.sequence.first().copied().unwrap_or(0);
        if !ends.is_empty() {
            self.add_marks(resolved, start, &ends);
        }
        self.last = (start..self.records.len(), first_sequence);
    }

    /// Like [`Insert::add`], for records that were read from a part.
    pub fn add_stored(&mut self, tenant: &TenantName, records: &[Record], retention: &TenantRetention<'_>) {
        self.add(tenant, rows::resolve_records(records), retention);
    }

    /// Gives the request that was added last a hash, by which [`Insert::drop_retries`] finds its copy at another collector.
    pub fn identify_request(&mut self, tenant: &TenantName, hash: u128, received: Timestamp) {
        // The table of claims has no tenant column, and equal requests of two tenants are not retries.
        let hash = hash ^ xxh3_128(tenant.as_str().as_bytes());
        let (bytes, sequence) = self.last.clone();
        if !bytes.is_empty() {
            self.requests.push((StoredRequest { hash, received, sequence }, bytes));
        }
    }

    /// Drops the requests that another collector has stored, if it received them within `window` of this one. Returns their number.
    ///
    /// Call it before each [`Insert::send`], with the same run. It waits some seconds for a collector that is storing a copy.
    pub async fn drop_retries(
        &mut self,
        client: &Client,
        run: Run,
        window: Duration,
    ) -> Result<usize, ClickHouseError> {
        let keys = Vec::from_iter(self.requests.iter().map(|(request, _)| *request));
        let stored = requests::claim(client, self.collector, run, &keys, window).await?;
        if stored.is_empty() {
            return Ok(0);
        }
        // Rebuild the rows without the dropped requests. The bytes between two ranges belong to requests without a
        // hash, and always stay. The ranges are updated, because a failed insert calls this method again. The tenants
        // stay too, so the claims are committed even if no record is left.
        let all = std::mem::take(&mut self.records);
        let mut copied = 0;
        for (request, bytes) in std::mem::take(&mut self.requests) {
            self.records.extend_from_slice(&all[std::mem::replace(&mut copied, bytes.end)..bytes.start]);
            if !stored.contains(&request.hash) {
                self.requests.push((request, self.records.len()..self.records.len() + bytes.len()));
                self.records.extend_from_slice(&all[bytes]);
            }
        }
        self.records.extend_from_slice(&all[copied..]);
        Ok(keys.len() - self.requests.len())
    }

    /// Whether it has nothing to send.
    pub fn is_empty(&self) -> bool {
        self.tenants.is_empty()
    }

    /// Whether it should be sent without further requests.
    pub fn is_full(&self) -> bool {
        self.records.len() as u64 >= INSERT_BYTES || self.tenants.len() >= INSERT_TENANTS_MAX
    }

    /// The memory that it needs until it is sent.
    pub fn memory_bytes(&self) -> u64 {
        (self.records.capacity() + self.streams.memory_bytes() + self.records.len() / 2) as u64
            + self.marker.memory_bytes()
    }

    /// Sends the records. After an error, any of them may be stored or arrive later, so the next attempt needs another run.
    pub async fn send(&self, client: &Client, run: Run) -> Result<(), ClickHouseError> {
        self.streams.send(client, self.signal).await?;
        insert_rows(client, self.signal.name(), written_columns(self.signal), Some(run), &self.records).await
    }

    /// The commit for the run in which [`Insert::send`] has succeeded. `position` follows its last request in the write-ahead log.
    pub fn commit(&self, run: Run, position: u64) -> Commit {
        let mut commit = Commit::default();
        let collector = self.collector;
        let next_sequence = first_sequence_at(position);
        for (tenant, extent) in &self.tenants {
            let run = CommittedRun { collector, run: run.0, next_sequence, ..*extent };
            commit.push(tenant.as_str(), Subject::Stored(self.signal.into()), run);
        }
        commit
    }

    /// Drops the rows that were sent. Its commit still covers them, so further ones can follow in the same run.
    pub fn clear_rows(&mut self) {
        (self.records, self.streams, self.marker, self.requests, self.last) = Default::default();
    }

    /// Appends their marks to the rows of a request, which begin at `start` and end at `ends` from there.
    fn add_marks(&mut self, mut resolved: ResolvedRecords, start: usize, ends: &[usize]) {
        let rows = self.records.split_off(start);
        let out = &mut self.records;
        // The marks are computed from batches, which reorder the records by time. Each sequence is replaced with the
        // index of its row, so that a record in a batch leads back to its encoded bytes.
        resolved.sequence = (0..ends.len() as u64).collect();
        let streams = std::mem::take(&mut resolved.records.streams).into_iter().map(Arc::new).collect();
        let mut splitter = Splitter::new();
        for batch in resolved.into_batches(self.signal, self.collector, streams) {
            let row_at = |index: usize| {
                let row = usize::try_from(batch.sequences()[index]).expect("it is the number of a row");
                &rows[row.checked_sub(1).map_or(0, |before| ends[before])..ends[row]]
            };
            if self.signal == Signal::Logs {
                for index in 0..batch.len() {
                    let hash = |text: &str| xxh3_64(splitter.split(text).map_or(text, |split| split.shape).as_bytes());
                    out.extend_from_slice(row_at(index));
                    out.extend(
                        row_message(RecordColumns::from_batch(&batch), index).as_deref().map_or(0, hash).to_le_bytes(),
                    );
                }
                continue;
            }
            self.marker.mark(&batch, &mut |index, marks| {
                out.extend_from_slice(row_at(index));
                out.bytes(marks.class);
                out.push(marks.roles);
                out.length(marks.links.len());
                out.extend(marks.links.iter().flat_map(|key| key.to_le_bytes()));
            });
        }
    }
}

/// Returns when a record expires, in seconds since 1970.
fn expiry_seconds(time: i64, keep: Duration) -> u32 {
    unix_seconds(Timestamp(time).saturating_add(keep))
}

/// Equal for the streams that no condition on their service can tell apart.
fn stream_sender(stream: &Stream) -> u64 {
    let id = stream.service_id();
    let texts = [stream.service().unwrap_or_default(), &id.name, &id.namespace, &id.k8s_namespace];
    texts.iter().fold(stream.service().is_some().into(), |hash, text| xxh3_64_with_seed(text.as_bytes(), hash))
}

/// Inserts rows with these columns into a sharded table. The run, if there is one, follows them.
pub(crate) async fn insert_rows(
    client: &Client,
    table: &str,
    columns: impl Iterator<Item = Column>,
    run: Option<Run>,
    rows: &[u8],
) -> Result<(), ClickHouseError> {
    if rows.is_empty() {
        return Ok(());
    }
    // After a start without ClickHouse, the quorum is not known yet. Without it, the rows could be committed before all
    // replicas have them.
    if client.cluster.get().is_none() {
        check_tables(client).await?;
    }
    let columns = columns.map(|(name, kind, _)| (name, kind)).collect();
    // The run is part of the statement, not of the encoded rows. A retry can thus send the same bytes in a new run.
    let computed = Vec::from_iter(run.map(|run| ("run", format!("toUInt64({})", run.0))));
    TableInsert { table, columns, computed }.send(client, rows).await
}

/// Unix time in seconds, as far as ClickHouse's `DateTime` reaches. It is never 0, which would mean no expiry.
pub(crate) fn unix_seconds(time: Timestamp) -> u32 {
    u32::try_from(time.0.max(0) / 1_000_000_000).unwrap_or(u32::MAX).max(1)
}

/// The start of a time's hour, as Unix time in seconds.
pub(crate) fn unix_hour(time: Timestamp) -> u32 {
    unix_seconds(time) / HOUR_SECONDS * HOUR_SECONDS
}
