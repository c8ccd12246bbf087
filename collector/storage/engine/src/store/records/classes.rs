//! Finds out how long the records of a part are kept, when rules give them different retentions.

use crate::layout::Layout;
use crate::part::{Part, PartError, keeps_of};
use crate::retention::{PartExpiry, RetentionClass, TenantRetention};
use basics::{ErrorClass, Timestamp, error_chain, ignore_error};

/// Reads the part's rollup, whose times are only bounds. `None` when it has not counted all records.
pub(super) fn estimate(layout: &Layout, part: &Part, retention: &TenantRetention<'_>) -> Option<PartExpiry> {
    let rollup = ignore_error(part.rollup(None), "the records are read instead")?;
    let rollup = rollup.as_ref().as_ref()?;
    let keeps = keeps_of(layout, rollup.batch(), retention);
    let mut expiry = PartExpiry::default();
    for piece in rollup.pieces() {
        for slot in piece.slots.as_ref()? {
            let (time_min, time_max) = (slot.times.start, Timestamp(slot.times.end.0.saturating_sub(1)));
            for (row, records) in &slot.counts {
                expiry.add(
                    *keeps.get(*row as usize)?,
                    RetentionClass { records: u64::from(*records), time_min, time_max },
                );
            }
        }
    }
    Some(expiry)
}

/// Reads the time, stream and severity of each record.
pub(super) fn read(
    layout: &Layout,
    part: &Part,
    retention: &TenantRetention<'_>,
) -> Result<PartExpiry, (ErrorClass, String)> {
    let describe = |error: &PartError| (error.class(), error_chain(error));
    let mut expiry = PartExpiry::default();
    for group in part.groups().map_err(|error| describe(&error))? {
        let batch = group.open();
        for (time, keep) in batch.times().iter().zip(keeps_of(layout, &batch, retention)) {
            expiry.add(keep, RetentionClass { records: 1, time_min: Timestamp(*time), time_max: Timestamp(*time) });
        }
        if let Some(damage) = batch.damage() {
            return Err(describe(damage));
        }
    }
    Ok(expiry)
}
