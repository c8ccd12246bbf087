//! The last stage for the records of gateways: their spans get notes, and their access logs a second request, of spans.
//!
//! That request is an entry of its own, just before that of its lines. So it is durable when they are acknowledged, and a replay
//! treats it like any other.

use super::{Ingest, PreparedRequest, take};
use crate::decoding::Decoded;
use crate::error::IngestError;
use crate::ledger::{Protocol, RefuseReason};
use crate::limits::{DERIVED_SPANS_MEMORY_FACTOR, RECALLED_PARTS_MAX};
use crate::record_copies::Fingerprint;
use crate::recorded::MARK;
use crate::request::{Format, IngestRequest};
use crate::store_queue::PendingRequest;
use basics::{Reservation, TenantId};
use bytes::Bytes;
use codecs::gateways::{Gateways, annotate, charge};
use codecs::inflate::Coding;
use model::{Stream, TimeRange};
use parking_lot::Mutex;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_128;

impl Ingest {
    /// Hands the requests in the access logs of gateways to the admission of spans. Call it once, on the admission of logs.
    pub fn derive_spans_into(&self, spans: Arc<Ingest>) {
        assert!(self.spans.set(spans).is_ok(), "logs have one admission of spans");
    }

    /// What is known about gateways. All signals share it.
    pub fn gateways(&self) -> &Gateways {
        &self.gateways
    }

    /// Gives the decoded spans of gateways their attributes, and keeps the notes for a replay.
    pub(super) fn note_gateways(&self, pending: &mut PendingRequest) -> Result<(), IngestError> {
        let Some(Decoded::Records(records)) = &mut pending.decoded else { return Ok(()) };
        let notes = self.gateways.read_spans(pending.tenant, &records.batch, pending.received_at);
        if notes.is_empty() {
            return Ok(());
        }
        let added_bytes = charge(&records.batch, &notes);
        if let Some(reservation) = &mut pending.reservation {
            let needed_bytes = reservation.bytes() + added_bytes + 2 * notes.len() as u64;
            self.grow(reservation, needed_bytes)?;
        }
        annotate(&mut records.batch, &notes);
        pending.head_bytes += added_bytes;
        pending.gateway_notes = Bytes::from(notes);
        Ok(())
    }

    /// Prepares the spans for the access logs among decoded log records; `None` without any.
    pub(super) fn derive_spans(&self, logs: &PendingRequest) -> Result<Option<Box<PreparedRequest>>, IngestError> {
        let (Some(spans), Some(Decoded::Records(records))) = (self.spans.get(), &logs.decoded) else { return Ok(None) };
        let tenant = logs.tenant;
        let stored = |range| spans.stored_streams(tenant, range);
        let Some(requests) = self.gateways.read_logs(tenant, &records.batch, logs.received_at, &stored) else {
            return Ok(None);
        };
        let bytes_max = MARK.len() + requests.bytes_max();
        let request_hash = xxh3_128(&logs.message);
        // A record with an id may come again in another batch.
        let seed = |row| Fingerprint::of_row(&records.fingerprints, row).unwrap_or(request_hash ^ row as u128);
        let write =
            |message: &mut Vec<u8>| requests.write(&seed, &spans.accepted_times(tenant, logs.received_at), message);
        match spans.prepare_derived(logs, bytes_max, &write) {
            Ok(prepared) => Ok((!prepared.is_empty).then(|| Box::new(prepared))),
            // The lines fit on their own.
            Err(error) if self.would_recur(&error, logs, bytes_max) => {
                self.ledger.refuse(tenant, spans.signal, bytes_max as u64, RefuseReason::TooLarge);
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    /// Whether the spans of an access log, whose message takes `bytes_max` at most, would lack memory at each retry too.
    fn would_recur(&self, error: &IngestError, logs: &PendingRequest, bytes_max: usize) -> bool {
        if !matches!(error, IngestError::Memory { .. }) {
            return matches!(error, IngestError::TooLargeForBudget { .. });
        }
        let held_bytes = logs.reservation.as_ref().map_or(0, Reservation::bytes);
        let is_large = held_bytes + DERIVED_SPANS_MEMORY_FACTOR * bytes_max as u64 > self.obtainable_bytes();
        let had_all_memory = held_bytes + self.budget.free_bytes() >= self.obtainable_bytes();
        is_large && had_all_memory && !self.is_replaying()
    }

    /// Prepares the request of spans that `write` appends, which takes `bytes_max` at most.
    fn prepare_derived(
        &self,
        logs: &PendingRequest,
        bytes_max: usize,
        write: &dyn Fn(&mut Vec<u8>),
    ) -> Result<PreparedRequest, IngestError> {
        let tenant = logs.tenant;
        let limit_bytes = self.budget.limit_bytes();
        let mut reservation = self.budget.try_reserve(0).ok_or(IngestError::Memory { limit_bytes })?;
        self.grow(&mut reservation, bytes_max as u64)?;
        let mut message = Vec::with_capacity(bytes_max);
        message.extend(MARK);
        write(&mut message);
        message.shrink_to_fit();
        reservation.shrink_to(message.len() as u64);
        let plain = Bytes::from(message);
        let raw = vec![plain.clone()];
        let request =
            IngestRequest { tenant, format: Format::Protobuf, coding: Coding::Identity, raw, plain, reservation };
        let mut prepared = self.prepare(request, Protocol::AccessLog, logs.received_at)?;
        prepared.sums.protocol = Some(Protocol::AccessLog);
        Ok(prepared)
    }

    /// Appends the spans of a request's access logs. The lines must be refused if they are.
    pub(super) fn append_derived(&self, spans: PreparedRequest) -> Result<(), IngestError> {
        let Some(ingest) = self.spans.get() else { return Ok(()) };
        // A refusal comes at once. A write that fails later fails for the lines too.
        let refusal = Arc::new(Mutex::new(None));
        let noted = refusal.clone();
        ingest.append(spans, None, Box::new(move |result| *noted.lock() = result.err()));
        take(&refusal).map_or(Ok(()), Err)
    }

    /// The streams of the records that this collector has stored for a time, as far as its latest parts tell.
    fn stored_streams(&self, tenant: TenantId, range: TimeRange) -> Vec<Arc<Stream>> {
        let Some(pace) = &self.pace else { return Vec::new() };
        let snapshot = pace.store.snapshot(tenant);
        let batches = snapshot.batches().iter().filter(|batch| !batch.extent().intersect(range).is_empty());
        let mut streams: Vec<Arc<Stream>> = batches.flat_map(|batch| batch.streams()).cloned().collect();
        let parts = snapshot.parts().iter().filter(|part| !part.entry().extent().intersect(range).is_empty());
        for part in parts.rev().take(RECALLED_PARTS_MAX) {
            // A query reports a part that cannot be opened.
            streams.extend_from_slice(&part.part().streams().unwrap_or_default());
        }
        streams
    }
}
