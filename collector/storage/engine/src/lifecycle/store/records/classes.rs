//! Finds out how long the records of a part are kept, when rules give them different retentions.

use super::PartStore;
use crate::expiry::{FailedTraces, PartExpiry, RetentionClass, TenantRetention};
use crate::formats::batch::Batch;
use crate::formats::layout::Layout;
use crate::formats::manifest::PartEntry;
use crate::formats::part::{Part, PartError, row_retentions};
use crate::lifecycle::store::PartReadError;
use crate::limits::FAILED_TRACE_REACH;
use basics::{ErrorClass, Timestamp, ignore_error};
use model::{Level, Severity, TimeRange};

/// Reads the part's rollup, whose times are only bounds. `None` when it has not counted all records.
pub(super) fn estimate(layout: &Layout, part: &Part, retention: &TenantRetention<'_>) -> Option<PartExpiry> {
    let rollup = ignore_error(part.rollup(None), "the records are read instead")?;
    let rollup = rollup.as_ref().as_ref()?;
    let keeps = row_retentions(layout, rollup.batch(), retention);
    let mut expiry = PartExpiry::default();
    for piece in rollup.pieces() {
        for slot in piece.slots.as_ref()? {
            let time_min = slot.times.start;
            let time_max = Timestamp(slot.times.end.0.saturating_sub(1));
            for (row, records) in &slot.counts {
                expiry.add(
                    *keeps.get(*row as usize)?,
                    RetentionClass { records: u64::from(*records), time_min, time_max },
                );
            }
        }
    }
    if layout.has_whole_traces() && retention.depends_on_level() {
        // Any span may belong to a trace that failed in another part.
        let classes: Vec<_> = expiry.classes().collect();
        for (_, class) in classes {
            expiry.add(retention.longest(), RetentionClass { records: 0, ..class });
        }
    }
    Some(expiry)
}

/// Finds the traces that failed around the time of a part. `None` when that changes no retention. Damaged parts are left out.
pub(super) fn failed_traces(
    store: &PartStore,
    entry: &PartEntry,
    retention: &TenantRetention<'_>,
) -> Result<Option<FailedTraces>, PartReadError> {
    let layout = store.layout();
    if !layout.has_whole_traces() || !retention.depends_on_level() {
        return Ok(None);
    }
    let TimeRange { start, end } = entry.extent();
    let around =
        TimeRange { start: start.saturating_sub(FAILED_TRACE_REACH), end: end.saturating_add(FAILED_TRACE_REACH) };
    let is_near = |extent: TimeRange| !extent.intersect(around).is_empty();
    let snapshot = store.snapshot(entry.tenant);
    let mut failed = FailedTraces::new();
    for batch in snapshot.batches().filter(|batch| is_near(batch.extent())) {
        add_failed_traces(&mut failed, layout, retention, batch);
    }
    for part in snapshot.parts() {
        if !is_near(part.entry().extent()) {
            continue;
        }
        match part.part().groups() {
            Err(error) => tolerate_damage(&error)?,
            Ok(groups) => {
                for group in groups.into_iter().filter(|group| is_near(group.extent())) {
                    let batch = group.open();
                    add_failed_traces(&mut failed, layout, retention, &batch);
                    batch.damage().map_or(Ok(()), tolerate_damage)?;
                }
            }
        }
    }
    Ok(Some(failed))
}

/// Passes on every error of a part except damage.
fn tolerate_damage(error: &PartError) -> Result<(), PartReadError> {
    if error.class() == ErrorClass::Corrupt { Ok(()) } else { Err(PartReadError::from(error)) }
}

/// Notes the traces that have an error in a batch, with the retention of that record.
fn add_failed_traces(failed: &mut FailedTraces, layout: &Layout, retention: &TenantRetention<'_>, batch: &Batch) {
    let mut rows = layout
        .severities(batch)
        .iter()
        .enumerate()
        .filter(|(_, severity)| Severity(**severity).level() >= Some(Level::Error))
        .peekable();
    if rows.peek().is_some() {
        let ids = layout.trace_ids(batch);
        let keeps = row_retentions(layout, batch, retention);
        for (row, _) in rows.filter(|(row, _)| ids[*row] != [0; 16]) {
            failed.add(&ids[row], keeps[row]);
        }
    }
}

/// Reads the time, stream and severity of each record.
pub(super) fn read(layout: &Layout, part: &Part, retention: &TenantRetention<'_>) -> Result<PartExpiry, PartReadError> {
    let mut expiry = PartExpiry::default();
    for group in part.groups()? {
        let batch = group.open();
        for (time, keep) in batch.times().iter().zip(row_retentions(layout, &batch, retention)) {
            expiry.add(keep, RetentionClass { records: 1, time_min: Timestamp(*time), time_max: Timestamp(*time) });
        }
        if let Some(damage) = batch.damage() {
            return Err(damage.into());
        }
    }
    Ok(expiry)
}
