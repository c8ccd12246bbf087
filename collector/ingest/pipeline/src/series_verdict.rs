//! Which points of a request were dropped at a limit of series. `series_limit.rs` explains when that is decided.

use crate::limits::MESSAGE_BYTES_MAX;
use crate::request::Receipt;
use codecs::remote_write::WrittenCounts;

/// The points of one request that were dropped at a limit of series.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SeriesVerdict {
    /// The position of the request's entry.
    pub position: u64,
    /// The ordinals of the points, ascending.
    pub ordinals: Vec<u32>,
    /// Of remote write: the native histograms among them, and the exemplars that were dropped with them.
    pub unwritten: WrittenCounts,
}

impl SeriesVerdict {
    pub(crate) fn count(&self) -> u32 {
        u32::try_from(self.ordinals.len()).unwrap_or(u32::MAX)
    }

    /// Adds the dropped points to the response.
    pub(crate) fn amend(&self, receipt: &mut Receipt) {
        receipt.rejected = receipt.rejected.saturating_add(self.count());
        receipt.written.histograms = receipt.written.histograms.saturating_sub(self.unwritten.histograms);
        receipt.written.exemplars = receipt.written.exemplars.saturating_sub(self.unwritten.exemplars);
        let mut message = format!(
            "{} of {} points dropped: the series limit is reached and their series are new; send fewer series, or \
             raise collector.metrics.series and memory.budget{}{}",
            self.count(),
            receipt.received,
            if receipt.message.is_empty() { "" } else { "; " },
            receipt.message
        );
        message.truncate(message.floor_char_boundary(MESSAGE_BYTES_MAX));
        receipt.message = message;
    }
}
