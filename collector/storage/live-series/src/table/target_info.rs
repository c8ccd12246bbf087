//! Writes the `target_info` series of each source to the history.

use super::Table;
use crate::history::{HistoryNumbers, SeriesName};
use crate::limits::STALE_AFTER;
use crate::series::SeriesValue;
use basics::Timestamp;
use model::{STALE, SeriesSink};

impl Table {
    /// Records `target_info`. A series ends in the millisecond in which its successor begins, so that a join always
    /// finds exactly one.
    pub(crate) fn record_sources(&mut self, now: Timestamp, sink: &mut dyn SeriesSink) {
        let oldest = now.saturating_sub(STALE_AFTER);
        for (_, source) in self.sources.iter_mut() {
            let replaced = std::mem::take(&mut source.replaced);
            self.bytes = self.bytes.saturating_sub(replaced.len() as u64);
            if !replaced.is_empty() && replaced != source.info {
                // Another source may continue the series of an undivided one, and its sample must not be overwritten.
                record_info(sink, &source.labels, &replaced, STALE, now.as_millis() - i64::from(source.is_undivided));
            }
            if source.seen >= oldest && !source.info.is_empty() {
                record_info(sink, &source.labels, &source.info, 1.0, now.as_millis());
                source.is_recorded = true;
            }
        }
    }
}

/// Writes one sample of `target_info` for a source.
fn record_info(sink: &mut dyn SeriesSink, source: &str, labels: &str, value: f64, time_ms: i64) {
    let named = SeriesName { family: "target_info", source, labels };
    HistoryNumbers::default().record(&named, &SeriesValue::Number(value, None), time_ms, sink);
}
