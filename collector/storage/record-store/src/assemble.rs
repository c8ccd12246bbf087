//! From decoded records to batches of the head.
//!
//! A request that came in order and is not large becomes a batch without copying its texts. Any other one is sorted and
//! cut, so that each batch has a narrow range of time.

use crate::rows::{Rows, pick};
use crate::streams::StreamTable;
use crate::{logs, spans};
use arrow_array::ArrayRef;
use basics::{Reservation, TenantId, Timestamp};
use engine::limits::{BATCH_RECORDS_MAX, BATCH_TEXT_BYTES_MAX};
use engine::{AttributeEntries, AttributeEntry, Batch, Layout, NewBatch};
use model::{CollectorId, DecodedRecords, Severity, Signal, SpanStatus, Stream, TextColumn};
use std::sync::Arc;

/// The records of one request, decoded.
#[derive(Debug)]
pub struct NewRecords {
    /// Their tenant.
    pub tenant: TenantId,
    /// Position of the request's entry in the write-ahead log.
    pub position: u64,
    /// When the request was received.
    pub received: Timestamp,
    /// The records that are to be stored.
    pub batch: DecodedRecords,
    /// For each record its ordinal in the request, ascending; `None` when none was left out.
    pub ordinals: Option<Vec<u32>>,
    /// Memory reserved for what these records will take.
    pub reservation: Option<Reservation>,
}

/// Decoded records with the fields that the store derives, one entry for each record.
#[derive(Debug, Default)]
pub struct ResolvedRecords {
    /// Times in nanoseconds.
    pub time: Vec<i64>,
    /// Sequences, ascending where times are equal.
    pub sequence: Vec<u64>,
    /// When they were observed, in nanoseconds. Logs only.
    pub observed: Vec<i64>,
    /// Severity numbers.
    pub severity: Vec<u8>,
    /// All other fields. Its own times and severities are not used.
    pub records: DecodedRecords,
}

impl NewRecords {
    /// Derives the times, sequences and severities. Also returns the reservation.
    pub fn resolve(self, signal: Signal) -> (ResolvedRecords, Option<Reservation>) {
        let NewRecords { position, received, batch, ordinals, reservation, .. } = self;
        let resolved = ResolvedRecords {
            time: times(&batch, received),
            sequence: sequences(position, batch.len(), ordinals.as_deref()),
            observed: observed_times(&batch, received),
            severity: match signal {
                Signal::Logs => severities(&batch),
                Signal::Spans => batch.spans.status.iter().copied().map(severity_of_status).collect(),
            },
            records: batch,
        };
        (resolved, reservation)
    }
}

impl ResolvedRecords {
    /// Builds batches of a collector that belong to no store. `streams` replace those of the records.
    pub fn into_batches(self, signal: Signal, collector: CollectorId, streams: Vec<Arc<Stream>>) -> Vec<Batch> {
        let layout = crate::layout::layout(signal).taken_in_by(collector);
        build(signal, &layout, self, streams, 0, None).into_iter().map(|(batch, _)| batch).collect()
    }
}

/// The lower bits of a sequence hold the ordinal in the request.
const ORDINAL_BITS: u32 = 20;

/// Builds the batches of a request, each with its share of the reservation.
pub(crate) fn assemble(
    signal: Signal,
    layout: &Layout,
    table: &mut StreamTable,
    new: NewRecords,
) -> Vec<(Batch, Option<Reservation>)> {
    let (mut resolved, reservation) = new.resolve(signal);
    if resolved.records.is_empty() {
        return Vec::new();
    }
    let (streams, new_stream_bytes) = intern_streams(table, std::mem::take(&mut resolved.records.streams));
    build(signal, layout, resolved, streams, new_stream_bytes, reservation)
}

fn build(
    signal: Signal,
    layout: &Layout,
    resolved: ResolvedRecords,
    streams: Vec<Arc<Stream>>,
    new_stream_bytes: u64,
    mut reservation: Option<Reservation>,
) -> Vec<(Batch, Option<Reservation>)> {
    let ResolvedRecords { time, sequence, observed, severity, records: batch } = resolved;
    let mut whole = WholeRequest { signal, time, sequence, observed, severity, streams, batch };
    if whole.is_one_batch() {
        return vec![(whole.into_batch(layout, new_stream_bytes), reservation)];
    }
    let mut rows: Vec<usize> = (0..whole.batch.len()).collect();
    // Sequences ascend with the rows, and the sort is stable.
    rows.sort_by_key(|row| whole.time[*row]);
    let cuts = whole.cut(&rows);
    let count = cuts.len();
    let mut numbers = KeyNumbers::new(whole.batch.attributes.keys.len());
    let batches = cuts.into_iter().enumerate().map(|(index, cut)| {
        // The streams are charged once, with the first batch.
        let stream_bytes = if index == 0 { new_stream_bytes } else { 0 };
        let batch = whole.gather(layout, &mut numbers, &rows[cut], stream_bytes);
        let share = if index + 1 == count {
            reservation.take()
        } else {
            reservation.as_mut().map(|whole| whole.split_off(batch.memory_bytes()))
        };
        (batch, share)
    });
    batches.collect()
}

/// Builds batches that belong to no store, so that a filter can be applied to a request. A record's sequence is its index in `records`.
pub fn build_batches(signal: Signal, records: DecodedRecords, received: Timestamp) -> Vec<Batch> {
    let new = NewRecords {
        tenant: TenantId::DEFAULT,
        position: 0,
        received,
        batch: records,
        ordinals: None,
        reservation: None,
    };
    let batches = assemble(signal, &crate::layout::layout(signal), &mut StreamTable::default(), new);
    batches.into_iter().map(|(batch, _)| batch).collect()
}

fn intern_streams(table: &mut StreamTable, streams: Vec<Stream>) -> (Vec<Arc<Stream>>, u64) {
    let mut new_bytes = 0;
    let interned = streams.into_iter().map(|stream| {
        let interned = table.intern(stream);
        new_bytes += interned.new_bytes;
        interned.stream
    });
    (interned.collect(), new_bytes)
}

/// A time as sent, or `None` when it was not given. Admission rejects what a timestamp cannot hold.
fn given(nanos: u64) -> Option<i64> {
    if nanos == 0 {
        return None;
    }
    Some(Timestamp::from_unsigned_nanos(nanos).map_or(i64::MAX, |time| time.0))
}

fn times(batch: &DecodedRecords, received: Timestamp) -> Vec<i64> {
    // Spans have no time of observation.
    let observed = batch.observed_time_unix_nano.iter().copied().chain(std::iter::repeat(0));
    let sent_times = batch.time_unix_nano.iter().zip(observed);
    sent_times.map(|(time, observed)| given(*time).or_else(|| given(observed)).unwrap_or(received.0)).collect()
}

fn observed_times(batch: &DecodedRecords, received: Timestamp) -> Vec<i64> {
    batch.observed_time_unix_nano.iter().map(|observed| given(*observed).unwrap_or(received.0)).collect()
}

/// The position in the log of the request that brought a record.
pub fn position_from_sequence(sequence: u64) -> u64 {
    sequence >> ORDINAL_BITS
}

/// The lowest sequence that a record of the request at this position can have.
pub fn first_sequence_at(position: u64) -> u64 {
    position << ORDINAL_BITS
}

fn sequences(position: u64, count: usize, ordinals: Option<&[u32]>) -> Vec<u64> {
    let first = first_sequence_at(position);
    match ordinals {
        Some(ordinals) => ordinals.iter().map(|ordinal| first | u64::from(*ordinal)).collect(),
        None => (0..count as u64).map(|ordinal| first | ordinal).collect(),
    }
}

fn severities(batch: &DecodedRecords) -> Vec<u8> {
    let numbers = batch.severity.iter().zip(batch.severity_text.iter());
    numbers.map(|(number, text)| Severity(*number).or_from_text(text).0).collect()
}

/// The severity of a span that failed, and none for all others.
fn severity_of_status(status: u8) -> u8 {
    const ERROR: u8 = 17;
    if status == SpanStatus::Error.number() { ERROR } else { 0 }
}

/// A request's records with all that is derived from them.
struct WholeRequest {
    signal: Signal,
    time: Vec<i64>,
    sequence: Vec<u64>,
    observed: Vec<i64>,
    severity: Vec<u8>,
    streams: Vec<Arc<Stream>>,
    batch: DecodedRecords,
}

impl WholeRequest {
    fn is_one_batch(&self) -> bool {
        self.batch.len() <= BATCH_RECORDS_MAX
            && self.text_bytes() <= BATCH_TEXT_BYTES_MAX
            && self.time.iter().zip(&self.sequence).is_sorted()
    }

    fn own_columns(&mut self, rows: Rows<'_>) -> Vec<ArrayRef> {
        match self.signal {
            Signal::Logs => logs::own_columns(&mut self.batch, &mut self.observed, &mut self.severity, rows),
            Signal::Spans => spans::own_columns(&mut self.batch, &mut self.severity, rows),
        }
    }

    /// The texts that records have once.
    fn own_texts(&self) -> impl Iterator<Item = &TextColumn> {
        let columns = [&self.batch.body, &self.batch.severity_text, &self.batch.event_name];
        let count = match self.signal {
            Signal::Logs => 3,
            Signal::Spans => 1,
        };
        columns.into_iter().take(count)
    }

    fn into_batch(mut self, layout: &Layout, stream_bytes: u64) -> Batch {
        let columns = self.own_columns(Rows::All);
        let WholeRequest { time, sequence, streams, batch, .. } = self;
        let mut numbers = KeyNumbers::new(batch.attributes.keys.len());
        let entries = attribute_entries(&batch.attributes, &mut numbers, 0..batch.attributes.ends.len());
        let new =
            NewBatch { time, sequence, stream: batch.stream, streams, stream_bytes, own: columns, attributes: entries };
        Batch::build(layout, new)
    }

    /// A batch of these rows, in their order.
    fn gather(&mut self, layout: &Layout, numbers: &mut KeyNumbers, rows: &[usize], stream_bytes: u64) -> Batch {
        let columns = self.own_columns(Rows::Picked(rows));
        let entries = attribute_entries(&self.batch.attributes, numbers, rows.iter().copied());
        let (stream, streams) = self.streams(rows);
        let new = NewBatch {
            time: pick(&self.time, rows),
            sequence: pick(&self.sequence, rows),
            stream,
            streams,
            stream_bytes,
            own: columns,
            attributes: entries,
        };
        Batch::build(layout, new)
    }

    /// Bytes of all texts.
    fn text_bytes(&self) -> u64 {
        let columns = self.own_texts().chain([&self.batch.attributes.text]);
        columns.map(|column| column.as_parts().0.len() as u64).sum()
    }

    /// Bytes of one record's texts.
    fn row_text_bytes(&self, row: usize) -> u64 {
        let attributes = &self.batch.attributes;
        let text_bytes: usize = self.own_texts().map(|column| column.get(row).len()).sum();
        let of_attributes: usize = attributes.entries(row).map(|entry| attributes.text.get(entry).len()).sum();
        (text_bytes + of_attributes) as u64
    }

    /// Cuts rows into ranges that each fit a batch. A batch passes the limit on text by one record at most.
    fn cut(&self, rows: &[usize]) -> Vec<std::ops::Range<usize>> {
        let mut cuts = Vec::new();
        let is_text_short = self.text_bytes() <= BATCH_TEXT_BYTES_MAX;
        let mut start = 0;
        let mut bytes = 0;
        for (index, row) in rows.iter().enumerate() {
            if index - start >= BATCH_RECORDS_MAX || bytes > BATCH_TEXT_BYTES_MAX {
                cuts.push(start..index);
                start = index;
                bytes = 0;
            }
            bytes += if is_text_short { 0 } else { self.row_text_bytes(*row) };
        }
        cuts.push(start..rows.len());
        cuts
    }

    /// The streams that these rows use, and each row's index into them.
    fn streams(&self, rows: &[usize]) -> (Vec<u32>, Vec<Arc<Stream>>) {
        let mut positions: Vec<Option<u32>> = vec![None; self.streams.len()];
        let mut streams = Vec::new();
        let indexes = rows.iter().map(|row| {
            let stream = self.batch.stream[*row] as usize;
            *positions[stream].get_or_insert_with(|| {
                streams.push(self.streams[stream].clone());
                u32::try_from(streams.len() - 1).expect("a batch has fewer streams than records")
            })
        });
        (indexes.collect(), streams)
    }
}

/// Maps the keys of a request to their numbers in the current batch. One map serves all batches of a request, because
/// a request may have a million keys and each batch only a few thousand.
struct KeyNumbers {
    /// The batch that gave the number, and the number.
    given: Vec<(u32, u32)>,
    batch: u32,
}

impl KeyNumbers {
    fn new(keys: usize) -> KeyNumbers {
        KeyNumbers { given: vec![(0, 0); keys], batch: 0 }
    }

    fn begin_batch(&mut self) {
        self.batch += 1;
    }

    #[inline]
    fn get(&mut self, key: u32, give: impl FnOnce() -> u32) -> u32 {
        let (batch, number) = &mut self.given[key as usize];
        if *batch != self.batch {
            *batch = self.batch;
            *number = give();
        }
        *number
    }
}

/// The attributes of these rows, with the keys that they use and no other.
fn attribute_entries<'a>(
    attributes: &'a model::AttributeRows,
    numbers: &mut KeyNumbers,
    rows: impl ExactSizeIterator<Item = usize> + Clone,
) -> AttributeEntries<'a> {
    numbers.begin_batch();
    let count = rows.clone().map(|row| attributes.entries(row).len()).sum();
    let mut entries = AttributeEntries::with_capacity(rows.len(), count);
    for row in rows {
        for entry in attributes.entries(row) {
            let key = attributes.key[entry];
            let number = numbers.get(key, || entries.key(&attributes.keys[key as usize]));
            entries.push(AttributeEntry {
                key: number,
                kind: attributes.kind[entry],
                bits: attributes.bits[entry],
                text: attributes.text.get(entry),
            });
        }
        entries.end_record();
    }
    entries
}

#[cfg(test)]
mod tests;
