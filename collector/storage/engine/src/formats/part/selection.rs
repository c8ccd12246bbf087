//! Which records of its inputs a merge writes: those that are not deleted, and in a split only those that expire in one window.

use crate::expiry::{ExpiryWindow, StreamRetention, TenantRetention, expiry_time};
use crate::formats::batch::Batch;
use crate::formats::hidden::HiddenSequences;
use crate::formats::layout::Layout;
use crate::formats::part::group::StoredGroup;
use basics::Timestamp;
use model::{Severity, TimeRange};
use std::collections::HashMap;
use std::time::Duration;

/// The records that a merge writes.
#[derive(Clone, Copy)]
pub(crate) struct Selection<'a> {
    pub(crate) hidden: &'a HiddenSequences,
    pub(crate) window: Option<&'a ExpiryWindow<'a>>,
}

impl<'a> From<&'a HiddenSequences> for Selection<'a> {
    fn from(hidden: &'a HiddenSequences) -> Selection<'a> {
        Selection { hidden, window: None }
    }
}

impl Selection<'_> {
    /// True when no record of a row group is written, as its times alone show.
    pub(crate) fn skips(&self, group: &StoredGroup) -> bool {
        self.window.is_some_and(|window| !window.may_hold_any(group.time_range()))
    }

    /// For each record whether it is written; `None` when all are. Reads columns only where the ranges of the batch do not decide.
    pub(crate) fn staying(&self, layout: &Layout, batch: &Batch) -> Option<Vec<bool>> {
        let window = self.window.filter(|window| !window.holds_all(batch.time_range()));
        let mut stays = window.map(|window| {
            if window.may_hold_any(batch.time_range()) {
                let records = batch.times().iter().zip(row_retentions(layout, batch, window.retention));
                records.map(|(time, keep)| window.expiries.contains(expiry_time(Timestamp(*time), keep))).collect()
            } else {
                vec![false; batch.len()]
            }
        });
        if self.hidden.meets(batch.sequence_range()) {
            let stays = stays.get_or_insert_with(|| vec![true; batch.len()]);
            for (stays, sequence) in stays.iter_mut().zip(batch.sequences()) {
                *stays &= !self.hidden.hides(*sequence);
            }
        }
        stays.filter(|stays| stays.contains(&false))
    }
}

impl ExpiryWindow<'_> {
    fn may_hold_any(&self, times: TimeRange) -> bool {
        self.spans(times).any(|(first, last)| first < self.expiries.end && last >= self.expiries.start)
    }

    fn holds_all(&self, times: TimeRange) -> bool {
        self.spans(times).all(|(first, last)| self.expiries.contains(first) && self.expiries.contains(last))
    }

    /// When records of these times expire, for each retention that the part has.
    fn spans(&self, times: TimeRange) -> impl Iterator<Item = (Timestamp, Timestamp)> {
        let last = Timestamp(times.end.0.saturating_sub(1));
        self.part.classes().map(move |(keep, _)| (expiry_time(times.start, keep), expiry_time(last, keep)))
    }
}

/// The retention of each row of a batch or rollup. The caller checks the batch for damage afterwards.
pub(crate) fn row_retentions(layout: &Layout, batch: &Batch, retention: &TenantRetention<'_>) -> Vec<Duration> {
    if retention.is_uniform() {
        return vec![retention.default; batch.len()];
    }
    let streams = batch.streams();
    let severities = layout.severities(batch);
    let mut known: HashMap<u32, Option<StreamRetention>> = HashMap::new();
    let mut keeps = Vec::with_capacity(batch.len());
    for run in batch.stream_indexes().chunk_by(|current, next| current == next) {
        let of_stream =
            *known.entry(run[0]).or_insert_with(|| Some(retention.for_stream(streams.get(run[0] as usize)?)));
        for row in keeps.len()..keeps.len() + run.len() {
            let severity = Severity(severities.get(row).copied().unwrap_or(0));
            keeps.push(of_stream.map_or(retention.longest(), |of_stream| of_stream.for_severity(severity)));
        }
    }
    if let Some(failed) = &retention.failed {
        for (keep, id) in keeps.iter_mut().zip(layout.trace_ids(batch)) {
            *keep = failed.keep_for(id, *keep);
        }
    }
    keeps
}
