//! Decodes a request for its store. Admission and a replay both do that here, so that they get the same records.

use crate::limits::{ATTRIBUTES_MAX, DEPTH_MAX, RECORD_BYTES_MAX, RECORDS_MAX};
use crate::record_copies::{Fingerprint, fingerprints};
use crate::store_queue::PendingRequest;
use basics::Timestamp;
use codecs::gateways::annotate;
use codecs::otlp::records::{RecordLimits, decode_and_read, decode_metrics};
use codecs::span_marks::{OrphanedCalls, RecentCalls, ReportedCalls, mark_duplicates};
use log_parser::Bounds;
use model::{DecodedMetrics, DecodedRecords, Signal, Telemetry};
use parking_lot::Mutex;

/// A request as its store takes it. Remote write has no such form: its series are written as they are read.
#[derive(Debug)]
pub(crate) enum Decoded {
    Records(Box<IdentifiedRecords>),
    Metrics(Box<DecodedMetrics>),
}

/// Log records or spans, with the fingerprints of those that have an id.
#[derive(Debug, PartialEq)]
pub(crate) struct IdentifiedRecords {
    pub(crate) batch: DecodedRecords,
    pub(crate) fingerprints: Vec<Fingerprint>,
}

/// Why an acknowledged request cannot be stored.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DecodeError {
    #[error(transparent)]
    Wire(#[from] codecs::CodecError),
    #[error("{found} records were decoded, but {acknowledged} were acknowledged")]
    Count { found: usize, acknowledged: u32 },
}

impl PendingRequest {
    /// Its log records or spans: those that admission has decoded, or else those of its message. `oldest` is the earliest time
    /// that its tenant's retention keeps.
    pub(crate) fn take_records(&mut self, signal: Signal, oldest: Timestamp) -> Result<IdentifiedRecords, DecodeError> {
        if let Some(Decoded::Records(records)) = self.decoded.take() {
            return Ok(*records);
        }
        let bounds = Bounds { received: self.received_at, oldest, head_bytes: self.head_bytes };
        let mut batch = decode_and_read(signal, &self.message, &self.rejected, &bounds)?;
        self.check_count(batch.len())?;
        if !self.repeated_calls.is_empty() {
            let kept = kept_ordinals(self.records, &self.rejected);
            let rows: Vec<usize> =
                self.repeated_calls.iter().filter_map(|call| kept.binary_search(call).ok()).collect();
            mark_duplicates(&mut batch, &rows);
        }
        // A copy of a span must have the same fingerprint, whatever is known about its gateway by then.
        let mut records = self.identify(signal, batch);
        if !self.gateway_notes.is_empty() {
            annotate(&mut records.batch, &self.gateway_notes);
        }
        Ok(records)
    }

    /// Like [`PendingRequest::take_records`], for the points of OTLP.
    pub(crate) fn take_metrics(&mut self) -> Result<DecodedMetrics, DecodeError> {
        if let Some(Decoded::Metrics(metrics)) = self.decoded.take() {
            return Ok(*metrics);
        }
        let batch = decode_metrics(&self.message, &self.rejected)?;
        self.check_count(batch.len())?;
        Ok(batch)
    }

    /// Decodes its message for the store writer, unless a stage of admission has `records` already.
    pub(crate) fn decode(&mut self, records: Option<DecodedRecords>, oldest: Timestamp) -> Result<(), DecodeError> {
        let signal = match self.signal {
            Telemetry::Logs => Signal::Logs,
            Telemetry::Spans => Signal::Spans,
            Telemetry::Metrics if self.is_remote_write => return Ok(()),
            Telemetry::Metrics => {
                self.decoded = Some(Decoded::Metrics(Box::new(self.take_metrics()?)));
                return Ok(());
            }
        };
        let records = match records {
            Some(batch) => self.identify(signal, batch),
            None => self.take_records(signal, oldest)?,
        };
        self.decoded = Some(Decoded::Records(Box::new(records)));
        Ok(())
    }

    /// Marks the decoded spans whose calls an earlier request has reported, and notes their ordinals for a replay.
    pub(crate) fn pair_calls(&mut self, recent: &Mutex<RecentCalls>) -> Option<OrphanedCalls> {
        let Some(Decoded::Records(records)) = &mut self.decoded else { return None };
        let reported = ReportedCalls::read(self.tenant, &records.batch);
        let (rows, orphans) = recent.lock().pair(reported, self.received_at);
        if !rows.is_empty() {
            mark_duplicates(&mut records.batch, &rows);
            let kept = kept_ordinals(self.records, &self.rejected);
            self.repeated_calls = rows.iter().map(|row| kept[*row]).collect();
        }
        Some(orphans)
    }

    fn identify(&self, signal: Signal, batch: DecodedRecords) -> IdentifiedRecords {
        IdentifiedRecords { fingerprints: fingerprints(signal, self.tenant, &batch), batch }
    }

    fn check_count(&self, found: usize) -> Result<(), DecodeError> {
        let acknowledged = self.records;
        if found == acknowledged as usize { Ok(()) } else { Err(DecodeError::Count { found, acknowledged }) }
    }
}

/// Only structural limits: which records are accepted was decided when they were acknowledged.
pub(crate) fn replay_limits(signal: Telemetry) -> RecordLimits {
    RecordLimits {
        signal,
        records_max: RECORDS_MAX,
        record_bytes_max: RECORD_BYTES_MAX,
        attributes_max: ATTRIBUTES_MAX,
        depth_max: DEPTH_MAX,
        oldest: Timestamp::MIN,
        newest: Timestamp::MAX,
    }
}

/// The ordinals of the records that were not rejected.
pub(crate) fn kept_ordinals(kept_count: u32, rejected: &[u32]) -> Vec<u32> {
    let mut rejected = rejected.iter().copied().peekable();
    let mut kept = Vec::with_capacity(usize::try_from(kept_count).unwrap_or(0));
    let mut ordinal = 0u32;
    while kept.len() < kept_count as usize {
        if rejected.next_if_eq(&ordinal).is_none() {
            kept.push(ordinal);
        }
        ordinal += 1;
    }
    kept
}

/// An upper bound for the protobuf form of a JSON body; the translation enforces the same limit.
pub(crate) fn json_growth_bytes(signal: Telemetry, json: &[u8]) -> u64 {
    (codecs::otlp_json::growth_max(signal) * json.len()) as u64
}
