//! Ends the series of a snapshot of version 4, whose labels did not tell resources apart, when their successors begin.
//!
//! Otherwise a sum over both would count each value twice for five minutes after an upgrade.

use super::{Stream, Table};
use crate::collector_label::with_label;
use crate::history::{SeriesName, record_end};
use crate::labels::Labels;
use crate::series::{PointTimes, Sender, SeriesValue};
use model::SeriesSink;
use std::sync::Arc;

impl Table {
    /// The labels that the series of a point has in such a snapshot, if its source is from one and they are not today's.
    pub(super) fn undivided_labels(&self, stream: &Stream, of_point: &Labels) -> Option<Box<str>> {
        let source = self.sources.get(stream.source?)?;
        let may_differ = source.is_undivided && !stream.identity.identifying.is_empty();
        may_differ.then(|| stream.series_labels(of_point.clone(), &[]))
    }

    /// Ends the series with these labels, which the one at `successor` replaces with a point at `times`.
    pub(super) fn end_undivided(
        &mut self,
        successor: u32,
        labels: &str,
        times: PointTimes,
        collector: Option<&Arc<str>>,
        sink: &mut dyn SeriesSink,
    ) {
        let Some(new) = self.series.get(successor) else { return };
        let found = self.find_series(new.family, new.source, labels).filter(|slot| *slot != successor);
        let Some(old) = found.and_then(|slot| self.series.get_mut(slot)) else { return };
        let Some((family, source)) = self.families.get(old.family).zip(self.sources.get(old.source)) else { return };
        // A resource without further labels may still write it.
        if old.sender != Sender::NONE || old.tally.is_some() {
            return;
        }
        let before = old.bytes();
        let value = std::mem::replace(&mut old.value, SeriesValue::Ended);
        self.bytes = (self.bytes + old.bytes()).saturating_sub(before);

        let named = SeriesName { family: &family.name, source: &source.labels, labels };
        let time_ms = times.interval().time_ms.max(old.newest_interval().time_ms.saturating_add(1));
        let is_total = !old.is_repeated && !matches!(value, SeriesValue::Native(_));
        let collector = if is_total { collector } else { None };
        with_label(collector, sink, &mut |sink| record_end(&named, &value, time_ms, sink));
    }

    /// Ends the `target_info` that stands for all resources of a source, since one of them gets its own.
    pub(super) fn end_undivided_info(&mut self, source: u32) {
        let Some(source) = self.sources.get_mut(source) else { return };
        if source.is_undivided && source.variants.is_empty() {
            let before = source.bytes();
            source.replace_info(Box::default());
            self.bytes = (self.bytes + source.bytes()).saturating_sub(before);
        }
    }
}
