//! The fingerprints by which a copy of a span, or of a log record with an id, is recognised.
//!
//! Only exact copies are equal: the same tenant, sender, ids, times, text, status and attributes, in any order. So leaving one out
//! loses nothing. The observed time of a log record does not count, since a translation may set it to the time of receipt.

use basics::TenantId;
use model::conventions::RECORD_ID_KEY;
use model::{AddedAttribute, AddedAttributes, DecodedRecords, Signal, Stream};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed, xxh3_128_with_seed};

/// A record that has an id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Fingerprint {
    pub(super) row: usize,
    pub(super) hash: u128,
}

impl Fingerprint {
    /// The hash of the record in a row, among the [`fingerprints`] of its batch.
    pub(crate) fn of_row(all: &[Fingerprint], row: usize) -> Option<u128> {
        all.binary_search_by_key(&row, |fingerprint| fingerprint.row).ok().map(|index| all[index].hash)
    }
}

/// The fingerprints of the records that have an id, in their order.
pub(crate) fn fingerprints(signal: Signal, tenant: TenantId, batch: &DecodedRecords) -> Vec<Fingerprint> {
    let rows = rows_with_id(signal, batch);
    if rows.is_empty() {
        return Vec::new();
    }
    let attributes = &batch.attributes;
    let streams: Vec<u64> = batch.streams.iter().map(|stream| stream_hash(tenant, stream)).collect();
    let keys: Vec<u64> = attributes.keys.iter().map(|key| xxh3_64(key.as_bytes())).collect();
    let mut form = Vec::new();
    let mut fingerprints = Vec::with_capacity(rows.len());
    for row in rows {
        form.clear();
        form.extend(batch.trace_id[row]);
        form.extend(batch.span_id[row]);
        form.extend(batch.time_unix_nano[row].to_le_bytes());
        form.extend(batch.flags[row].to_le_bytes());
        form.extend(xxh3_64(batch.body.get(row).as_bytes()).to_le_bytes());
        let mut entries = attributes.entries(row);
        match signal {
            Signal::Logs => {
                form.extend([batch.severity[row], batch.body_kind[row] as u8]);
                form.extend(xxh3_64(batch.severity_text.get(row).as_bytes()).to_le_bytes());
                form.extend(xxh3_64(batch.event_name.get(row).as_bytes()).to_le_bytes());
            }
            Signal::Spans => {
                let spans = &batch.spans;
                form.extend(spans.parent_span_id[row]);
                form.extend(spans.duration[row].to_le_bytes());
                // This mark depends on the other spans of the request. It is the last attribute.
                let added = AddedAttributes(spans.added[row]);
                entries.end -= usize::from(added.has(AddedAttribute::Uncounted));
                let mark = AddedAttributes(0).with(AddedAttribute::Uncounted);
                form.extend([spans.kind[row], spans.status[row], added.0 & !mark.0]);
            }
        }
        // A sum does not depend on the order, which changes when an agent keeps attributes in a hash map.
        let mut sum = 0_u64;
        for entry in entries {
            let key = keys[attributes.key[entry] as usize].rotate_left(attributes.kind[entry] as u32);
            let hash = xxh3_64_with_seed(attributes.text.get(entry).as_bytes(), key ^ attributes.bits[entry]);
            sum = sum.wrapping_add(hash);
        }
        form.extend(sum.to_le_bytes());
        fingerprints.push(Fingerprint { row, hash: xxh3_128_with_seed(&form, streams[batch.stream[row] as usize]) });
    }
    fingerprints
}

fn rows_with_id(signal: Signal, batch: &DecodedRecords) -> Vec<usize> {
    if signal == Signal::Spans {
        return (0..batch.len()).filter(|row| batch.span_id[*row] != [0; 8]).collect();
    }
    let attributes = &batch.attributes;
    let Some(id_key) = attributes.keys.iter().position(|key| **key == *RECORD_ID_KEY) else { return Vec::new() };
    // Masking makes different ids equal.
    let is_id = |entry: usize| {
        let text = attributes.text.get(entry);
        attributes.key[entry] as usize == id_key && !text.is_empty() && !text.contains(mask::MARKER)
    };
    (0..batch.len()).filter(|row| attributes.entries(*row).any(is_id)).collect()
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
