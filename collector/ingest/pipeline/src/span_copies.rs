//! Recognises spans that were already stored from another request, as when an OpenTelemetry Collector retries in new batches.
//!
//! Only exact copies count: the same tenant, sender, ids, times, name, status and attributes, in any order. So leaving one out loses
//! nothing. The table has a fixed size, and forgets the oldest span of a bucket first. A forgotten span is stored again.

use crate::limits::{SPAN_COPIES_BYTES_MAX, SPAN_COPIES_SHARE_OF_BUDGET, SPAN_COPIES_WINDOW};
use basics::{TenantId, Timestamp};
use model::{DecodedRecords, Stream};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed, xxh3_128_with_seed};

/// A bucket fills one cache line: five fingerprints, newest first, and their times in the other three words.
const WAYS: usize = 5;
type Bucket = [u64; 8];

/// The spans that were stored recently.
#[derive(Debug)]
pub(crate) struct SpanCopies {
    buckets: Vec<Bucket>,
}

impl SpanCopies {
    /// An empty table. Its pages take no memory until they are used.
    pub(crate) fn new(budget_bytes: u64) -> SpanCopies {
        let bytes = (budget_bytes / SPAN_COPIES_SHARE_OF_BUDGET).min(SPAN_COPIES_BYTES_MAX);
        SpanCopies { buckets: vec![[0; 8]; (usize::try_from(bytes).unwrap_or(0) / size_of::<Bucket>()).max(1)] }
    }

    /// Remembers the spans of a request, and returns the rows of those that came within [`SPAN_COPIES_WINDOW`] before.
    pub(crate) fn note(&mut self, tenant: TenantId, batch: &DecodedRecords, received: Timestamp) -> Vec<usize> {
        let second = u32::try_from(received.0 / 1_000_000_000).unwrap_or(0);
        // Hashing all spans first lets the processor overlap the cache misses of the look-ups.
        let fingerprints = fingerprints(tenant, batch);
        (0..batch.len())
            .filter(|row| batch.span_id[*row] != [0; 8] && self.is_known(fingerprints[*row], second))
            .collect()
    }

    #[expect(clippy::cast_possible_truncation, reason = "the halves of a hash, and of a word")]
    fn is_known(&mut self, fingerprint: u128, second: u32) -> bool {
        let index = (((fingerprint >> 64) * self.buckets.len() as u128) >> 64) as usize;
        let (known, times) = self.buckets[index].split_at_mut(WAYS);
        let mut seconds: [u32; WAYS + 1] = std::array::from_fn(|way| (times[way / 2] >> (way % 2 * 32)) as u32);
        let is_recent = |way: usize| u64::from(second.abs_diff(seconds[way])) <= SPAN_COPIES_WINDOW.as_secs();
        if (0..WAYS).any(|way| known[way] == fingerprint as u64 && is_recent(way)) {
            return true;
        }
        known.rotate_right(1);
        seconds.rotate_right(1);
        known[0] = fingerprint as u64;
        seconds[0] = second;
        for (word, two) in times.iter_mut().zip(seconds.chunks(2)) {
            *word = u64::from(two[1]) << 32 | u64::from(two[0]);
        }
        false
    }
}

fn fingerprints(tenant: TenantId, batch: &DecodedRecords) -> Vec<u128> {
    let spans = &batch.spans;
    let attributes = &batch.attributes;
    let streams: Vec<u64> = batch.streams.iter().map(|stream| stream_hash(tenant, stream)).collect();
    let keys: Vec<u64> = attributes.keys.iter().map(|key| xxh3_64(key.as_bytes())).collect();
    let mut form = Vec::new();
    let mut fingerprints = Vec::with_capacity(batch.len());
    for row in 0..batch.len() {
        form.clear();
        form.extend(batch.trace_id[row]);
        form.extend(batch.span_id[row]);
        form.extend(spans.parent_span_id[row]);
        form.extend(batch.time_unix_nano[row].to_le_bytes());
        form.extend(spans.duration[row].to_le_bytes());
        form.extend(batch.flags[row].to_le_bytes());
        form.extend([spans.kind[row], spans.status[row], spans.added[row]]);
        form.extend_from_slice(batch.body.get(row).as_bytes());
        // A sum does not depend on the order, which changes when an agent keeps attributes in a hash map.
        let mut sum = 0_u64;
        for entry in attributes.entries(row) {
            let key = keys[attributes.key[entry] as usize].rotate_left(attributes.kind[entry] as u32);
            let hash = xxh3_64_with_seed(attributes.text.get(entry).as_bytes(), key ^ attributes.bits[entry]);
            sum = sum.wrapping_add(hash);
        }
        form.extend(sum.to_le_bytes());
        fingerprints.push(xxh3_128_with_seed(&form, streams[batch.stream[row] as usize]));
    }
    fingerprints
}

fn stream_hash(tenant: TenantId, stream: &Stream) -> u64 {
    let mut form = format!("{tenant}\0{}\0{}\0{}", stream.scope_name, stream.scope_version, stream.resource.len());
    for attributes in [&stream.resource, &stream.scope] {
        let mut sorted = Vec::from_iter(attributes);
        sorted.sort_by_key(|(key, _)| key);
        for (key, value) in sorted {
            form.extend(["\0", key, "\0"]);
            value.write_text_form(&mut form);
        }
    }
    xxh3_64(form.as_bytes())
}

#[cfg(test)]
mod tests;
