//! Finds the attribute keys that the labels of a query stand for.
//!
//! A part lists its keys and its streams, so no record is read. The exception is a part with too many keys to list.

use crate::scan::{Accumulator, HeldMemory, Matches, Scan, prefetching};
use engine::Batch;
use filter::{QueryGuard, Stop};
use logql::Keys;
use model::{Stream, TimeRange};
use record_store::{RecordColumns, Snapshot};
use std::sync::Arc;

/// The cost of comparing one key with the labels.
pub(super) const WORK_PER_KEY: usize = 32;

/// Returns the keys of these labels among the records of a range.
pub fn label_keys<'n>(
    snapshot: &Snapshot,
    labels: impl IntoIterator<Item = &'n str>,
    range: TimeRange,
    guard: &QueryGuard,
) -> Result<Keys, Stop> {
    let mut found = FoundKeys(Keys::from_names(labels), 0);
    if found.0.is_complete() {
        return Ok(found.0);
    }
    let is_selected = |times: TimeRange| !range.intersect(times).is_empty();
    for batch in snapshot.batches().iter().filter(|batch| is_selected(batch.time_range())) {
        found.note_streams(batch.streams(), guard)?;
        found.note_rows(batch, 0..batch.len(), guard)?;
    }
    let mut unlisted = Vec::new();
    for (part, is_in_time) in prefetching(snapshot.parts().iter().filter(|part| is_selected(part.time_range())), guard)
    {
        // The query's own scan reports a part that cannot be opened.
        let streams = if is_in_time { part.part().streams().ok() } else { None };
        found.note_streams(streams.as_deref().unwrap_or_default(), guard)?;
        if streams.is_none() || !part.part().for_each_key(&mut |key| found.0.note(key)).unwrap_or(false) {
            unlisted.push(part.clone());
        }
        guard.check()?;
    }
    // The query's own scan also reports a failure of the database, because the snapshot is then incomplete.
    found.note_streams(&snapshot.external_streams(range, guard).unwrap_or_default(), guard)?;
    for key in snapshot.external_keys(range, guard).unwrap_or_default() {
        found.0.note(&key);
    }
    Scan::unfiltered(&snapshot.restricted_to(&[], &unlisted), range, guard).newest_first(&mut found, guard).result()?;
    Ok(found.0)
}

/// The keys so far, and the address of the streams that the scan met last.
struct FoundKeys(Keys, usize);

impl FoundKeys {
    fn note_streams(&mut self, streams: &[Arc<Stream>], guard: &QueryGuard) -> Result<(), Stop> {
        for (key, _) in streams.iter().flat_map(|stream| stream.resource.iter().chain(&stream.scope)) {
            guard.spend(WORK_PER_KEY)?;
            self.0.note(key);
        }
        Ok(())
    }

    fn note_rows(&mut self, batch: &Batch, rows: impl Iterator<Item = usize>, guard: &QueryGuard) -> Result<(), Stop> {
        let rest = RecordColumns::from_batch(batch).checked().read(|columns| columns.batch().rest())?;
        for key in batch.typed_column_keys() {
            self.0.note(key);
        }
        if rest.is_empty() {
            return guard.spend(WORK_PER_KEY);
        }
        for entry in rows.flat_map(|row| rest.entries(row)) {
            guard.spend(WORK_PER_KEY)?;
            self.0.note(rest.key(entry));
        }
        Ok(())
    }
}

impl Accumulator for FoundKeys {
    fn add(&mut self, matches: &Matches<'_>, _held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let batch = matches.slice.columns().batch();
        // The part could not be fetched when its streams were asked for.
        if self.1 != batch.streams().as_ptr().addr() {
            self.1 = batch.streams().as_ptr().addr();
            self.note_streams(batch.streams(), guard)?;
        }
        self.note_rows(batch, matches.rows(), guard)
    }
}
