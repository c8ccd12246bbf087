//! Remembers the last requests that lost points at a limit of series, before the replay reaches them.
//!
//! A crash costs senders the responses to their last requests, and they retry while the log is replayed. Such a retry is
//! acknowledged at once and discarded later, which is right only if its original was stored whole.

use super::StoreWriter;
use super::unpack::decompress_request;
use crate::entry::{IngestEntry, SeriesNote, entry_kind};
use crate::limits::LAST_VERDICTS_BYTES;
use crate::retries::{KnownRequest, RequestKey};
use crate::series_verdict::SeriesVerdict;
use model::Telemetry;
use std::collections::BTreeMap;
use std::convert::Infallible;
use wal::Position;

impl StoreWriter {
    /// Reads the end of the log for verdicts, so that a retry during the replay is told of its dropped points. Call it before
    /// requests are admitted.
    pub fn remember_last_verdicts(&self) {
        let mut verdicts: BTreeMap<u64, SeriesVerdict> = BTreeMap::new();
        self.each_metrics_entry(self.log.wal.first_within(LAST_VERDICTS_BYTES), &mut |_, header, _| {
            if let Some(SeriesNote::Verdict(verdict)) = header.series {
                verdicts.insert(verdict.position, verdict);
            }
        });
        let Some(first) = verdicts.keys().next().copied() else { return };
        self.each_metrics_entry(Position(first), &mut |position, header, request| {
            let Some(verdict) = verdicts.get(&position) else { return };
            if header.has_untimed {
                return;
            }
            // Nothing else uses memory yet, and the request is dropped at once.
            let Ok(Ok(plain)) = decompress_request::<Infallible>(&header, request, &mut |_| Ok(())) else { return };
            let mut known = KnownRequest::from_entry(&header, position);
            verdict.amend(&mut known.receipt);
            self.log.retries.remember(RequestKey::from_entry(&header, Telemetry::Metrics, &plain), known);
        });
    }

    /// Passes on the position, header and request of each entry of metrics. It ends at an error, which the replay reports.
    fn each_metrics_entry(&self, from: Position, each: &mut dyn FnMut(u64, IngestEntry, &[u8])) {
        let mut reader = self.log.wal.reader(from);
        while let Ok(Some(entry)) = reader.next() {
            if entry.kind == entry_kind(Telemetry::Metrics)
                && let Ok((header, request)) = IngestEntry::decode(&entry.body)
            {
                each(entry.position.0, header, request);
            }
        }
    }
}
