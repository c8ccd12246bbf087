//! The content of one entry of the write-ahead log: the admission verdict and the request, as received or masked.
//!
//! The format is drawn in docs/formats/ingest-entry.md. The log's own checksum covers all of it; this file only checks
//! that the fields are consistent.

use crate::ledger::RequestSums;
use crate::request::{Format, Receipt};
use crate::series_verdict::SeriesVerdict;
use basics::{TenantId, Timestamp};
use bytes::Bytes;
use codecs::inflate::Coding;
use codecs::otlp::records::{RejectReason, Rejection};
use codecs::remote_write::WrittenCounts;
use model::Telemetry;
use std::collections::BTreeMap;

/// The kind of a log entry that holds OTLP requests of a signal. A number is never reused.
pub fn entry_kind(signal: Telemetry) -> u8 {
    match signal {
        Telemetry::Logs => 1,
        Telemetry::Spans => 2,
        Telemetry::Metrics => 3,
    }
}

/// The signal of an entry of this kind.
pub(crate) fn signal_from_kind(kind: u8) -> Option<Telemetry> {
    Telemetry::ALL.into_iter().find(|signal| entry_kind(*signal) == kind)
}

/// The version of an entry that holds the request as received.
const VERSION: u8 = 2;
/// The version of an entry that holds a masked request.
const MASKED_VERSION: u8 = 3;
/// Added to either version if notes about the spans of gateways end the header.
const NOTED_VERSIONS: u8 = 2;
/// The fields before the length of the message.
const HEADER_BYTES: usize = 32;
/// The length of the message.
const LENGTH_BYTES: usize = 4;
/// A record has no time of its own.
const FLAG_UNTIMED: u8 = 1;
/// The request may be a retry of an earlier one.
const FLAG_MAYBE_DUPLICATE: u8 = 2;
/// The counts of histograms and exemplars follow the message.
const FLAG_WRITTEN: u8 = 4;
/// The memory budget for series follows.
const FLAG_BUDGET: u8 = 8;
/// A later entry may hold a verdict on this one.
const FLAG_AWAITS_VERDICT: u8 = 16;
/// A verdict on an earlier entry follows.
const FLAG_VERDICT: u8 = 32;
/// Spans of other collectors follow.
const FLAG_REMOTE: u8 = 64;
/// The ordinals of repeated calls follow.
const FLAG_REPEATED_CALLS: u8 = 128;
/// A reason and an ordinal.
const REJECTION_BYTES: usize = 5;

/// One request in the log.
#[derive(Debug, Clone, PartialEq)]
pub struct IngestEntry {
    /// The tenant it belongs to.
    pub tenant: TenantId,
    /// The body's format.
    pub format: Format,
    /// The body's compression.
    pub coding: Coding,
    /// When it was received: the time of records that have none.
    pub received_at: Timestamp,
    /// Records in the request that the entry holds.
    pub received: u32,
    /// What the decoded records take in the head.
    pub head_bytes: u64,
    /// The records reported to the sender as rejected, by ascending ordinal.
    pub rejections: Vec<Rejection>,
    /// The message that the sender got.
    pub message: String,
    /// A record has no time of its own, so the request is never treated as a retry.
    pub has_untimed: bool,
    /// It was admitted during a replay, so it may repeat an earlier entry.
    pub may_be_duplicate: bool,
    /// What was accepted of a remote write request besides floats.
    pub written: WrittenCounts,
    /// Set when the entry holds a masked request.
    pub left_out: Option<OmittedRecords>,
    /// Only in entries of metrics.
    pub series: Option<SeriesNote>,
    /// The ordinals of the spans whose calls an earlier request has reported, ascending.
    pub repeated_calls: Vec<u32>,
    /// What was decided about the spans of gateways; see [`codecs::gateways::annotate`].
    pub gateway_notes: Bytes,
}

/// What an entry says about series.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SeriesNote {
    /// The entry holds a request.
    Request {
        /// The memory budget for telemetry when it was admitted.
        budget_bytes: u64,
        /// Its sender waited for the store writer, so a later entry may hold a verdict on it.
        awaits_verdict: bool,
    },
    /// The entry holds only a verdict on an earlier one.
    Verdict(SeriesVerdict),
    /// The entry holds only spans of other collectors, which complete calls of this tenant; see [`live_series::LiveSeries::count_remote`].
    RemoteSides(TenantId, Bytes),
}

/// The records that were received and are not in the masked request.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct OmittedRecords {
    /// Those that were reported to the sender as rejected, by reason.
    pub rejected: BTreeMap<RejectReason, u32>,
    /// Those that rules dropped.
    pub dropped: u32,
}

/// Why an entry cannot be read although its checksum is right.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EntryError {
    /// Written by another version of the program.
    #[error("the entry has unsupported version {0}")]
    TooNew(u8),
    /// A bug of the program that wrote it.
    #[error("the entry is malformed: {0}")]
    Malformed(&'static str),
}

impl IngestEntry {
    /// The records that are to be stored.
    pub(crate) fn records(&self) -> u32 {
        self.received.saturating_sub(u32::try_from(self.rejections.len()).unwrap_or(u32::MAX))
    }

    /// The response that the sender got, without the list of rejections: the entry may hold a rewritten request.
    pub(crate) fn receipt(&self) -> Receipt {
        let left_out = self.left_out.iter().flat_map(|left_out| left_out.rejected.values());
        let rejected = left_out.fold(self.received - self.records(), |sum, count| sum.saturating_add(*count));
        let dropped = self.left_out.as_ref().map_or(0, |left_out| left_out.dropped);
        let received = self.records().saturating_add(rejected).saturating_add(dropped);
        Receipt { received, rejected, message: self.message.clone(), written: self.written, ..Receipt::default() }
    }

    /// What the ledger counts of the records that are not stored.
    pub(crate) fn sums(&self) -> RequestSums {
        let mut sums: RequestSums = self.rejections.iter().map(|rejection| rejection.reason.name()).collect();
        if let Some(OmittedRecords { rejected, dropped }) = &self.left_out {
            for (reason, count) in rejected {
                *sums.rejected.entry(reason.name()).or_default() += u64::from(*count);
            }
            sums.dropped = u64::from(*dropped);
        }
        sums
    }

    /// The bytes that precede the request.
    pub fn encode_header(&self) -> Vec<u8> {
        let count = u32::try_from(self.rejections.len()).expect("rejections are counted in 32 bits");
        let message_bytes = u32::try_from(self.message.len()).expect("messages are limited");
        let length = HEADER_BYTES + LENGTH_BYTES + self.rejections.len() * REJECTION_BYTES + self.message.len();
        let has_written = self.written != WrittenCounts::default();
        let flags = flag_if(self.has_untimed, FLAG_UNTIMED)
            | flag_if(self.may_be_duplicate, FLAG_MAYBE_DUPLICATE)
            | flag_if(has_written, FLAG_WRITTEN)
            | flag_if(!self.repeated_calls.is_empty(), FLAG_REPEATED_CALLS)
            | match self.series {
                None => 0,
                Some(SeriesNote::Request { awaits_verdict, .. }) => {
                    FLAG_BUDGET | flag_if(awaits_verdict, FLAG_AWAITS_VERDICT)
                }
                Some(SeriesNote::Verdict(_)) => FLAG_VERDICT,
                Some(SeriesNote::RemoteSides(..)) => FLAG_REMOTE,
            };
        let mut bytes = Vec::with_capacity(length);
        let version = if self.left_out.is_some() { MASKED_VERSION } else { VERSION };
        let version = if self.gateway_notes.is_empty() { version } else { version + NOTED_VERSIONS };
        bytes.extend_from_slice(&[version, format_code(self.format), coding_code(self.coding), flags]);
        bytes.extend_from_slice(&self.tenant.0.to_le_bytes());
        bytes.extend_from_slice(&self.received_at.0.to_le_bytes());
        bytes.extend_from_slice(&self.received.to_le_bytes());
        bytes.extend_from_slice(&count.to_le_bytes());
        bytes.extend_from_slice(&self.head_bytes.to_le_bytes());
        bytes.extend_from_slice(&message_bytes.to_le_bytes());
        for rejection in &self.rejections {
            bytes.push(reason_code(rejection.reason));
            bytes.extend_from_slice(&rejection.ordinal.to_le_bytes());
        }
        bytes.extend_from_slice(self.message.as_bytes());
        if has_written {
            bytes.extend([self.written.histograms, self.written.exemplars].map(u32::to_le_bytes).as_flattened());
        }
        if let Some(OmittedRecords { rejected, dropped }) = &self.left_out {
            bytes.extend_from_slice(&dropped.to_le_bytes());
            bytes.push(u8::try_from(rejected.len()).expect("there are few reasons"));
            for (reason, count) in rejected {
                bytes.push(reason_code(*reason));
                bytes.extend_from_slice(&count.to_le_bytes());
            }
        }
        match &self.series {
            None => {}
            Some(SeriesNote::Request { budget_bytes, .. }) => bytes.extend(budget_bytes.to_le_bytes()),
            Some(SeriesNote::Verdict(verdict)) => {
                bytes.extend(verdict.position.to_le_bytes());
                let counts = [verdict.unwritten.histograms, verdict.unwritten.exemplars, verdict.count()];
                bytes.extend(counts.iter().chain(&verdict.ordinals).flat_map(|number| number.to_le_bytes()));
            }
            Some(SeriesNote::RemoteSides(tenant, sides)) => {
                let length = u32::try_from(sides.len()).expect("they are of one portion of a response");
                bytes.extend([tenant.0, length].map(u32::to_le_bytes).as_flattened());
                bytes.extend_from_slice(sides);
            }
        }
        if !self.repeated_calls.is_empty() {
            let count = u32::try_from(self.repeated_calls.len()).expect("they are among the records");
            bytes.extend([count].iter().chain(&self.repeated_calls).flat_map(|number| number.to_le_bytes()));
        }
        if !self.gateway_notes.is_empty() {
            let length = u32::try_from(self.gateway_notes.len()).expect("each record has one short note at most");
            bytes.extend(length.to_le_bytes());
            bytes.extend_from_slice(&self.gateway_notes);
        }
        bytes
    }

    /// Decodes an entry; returns it and its request.
    pub fn decode(entry: &[u8]) -> Result<(IngestEntry, &[u8]), EntryError> {
        let cut_short = EntryError::Malformed("truncated");
        let (header, rest) = entry.split_first_chunk::<HEADER_BYTES>().ok_or(cut_short.clone())?;
        let mut header = EntryCursor(header);
        let version = header.byte();
        if !(VERSION..=MASKED_VERSION + NOTED_VERSIONS).contains(&version) {
            return Err(EntryError::TooNew(version));
        }
        let has_notes = version > MASKED_VERSION;
        let version = if has_notes { version - NOTED_VERSIONS } else { version };
        let format = format_from_code(header.byte()).ok_or(EntryError::Malformed("unknown format"))?;
        let coding = coding_from_code(header.byte()).ok_or(EntryError::Malformed("unknown coding"))?;
        let flags = header.byte();
        let tenant = TenantId(u32::from_le_bytes(header.take()));
        let received_at = Timestamp(i64::from_le_bytes(header.take()));
        let received = u32::from_le_bytes(header.take());
        let count = u32::from_le_bytes(header.take());
        let head_bytes = u64::from_le_bytes(header.take());
        if count > received {
            return Err(EntryError::Malformed("more rejections than records"));
        }
        let (length, rest) = rest.split_first_chunk::<LENGTH_BYTES>().ok_or(cut_short.clone())?;
        let message_bytes = usize::try_from(u32::from_le_bytes(*length)).unwrap_or(usize::MAX);
        let rejections_bytes = usize::try_from(count).ok().and_then(|count| count.checked_mul(REJECTION_BYTES));
        let (rejections, rest) =
            rejections_bytes.and_then(|length| rest.split_at_checked(length)).ok_or(cut_short.clone())?;
        let (message, mut request) = rest.split_at_checked(message_bytes).ok_or(cut_short)?;
        let message = std::str::from_utf8(message).map_err(|_| EntryError::Malformed("the message is not text"))?;
        let rejections = decode_rejections(rejections)?;
        let written =
            (flags & FLAG_WRITTEN != 0).then(|| decode_written(&mut request)).transpose()?.unwrap_or_default();
        let left_out = (version == MASKED_VERSION).then(|| decode_left_out(&mut request)).transpose()?;
        let series = decode_series(flags, &mut request)?;
        let repeated_calls = if flags & FLAG_REPEATED_CALLS == 0 { Vec::new() } else { decode_ordinals(&mut request)? };
        let gateway_notes = if has_notes { decode_bytes(&mut request)? } else { Bytes::new() };
        if rejections.last().is_some_and(|last| last.ordinal >= received) {
            return Err(EntryError::Malformed("a rejection beyond the records"));
        }
        let entry = IngestEntry {
            tenant,
            format,
            coding,
            received_at,
            received,
            head_bytes,
            rejections,
            message: message.to_owned(),
            has_untimed: flags & FLAG_UNTIMED != 0,
            may_be_duplicate: flags & FLAG_MAYBE_DUPLICATE != 0,
            written,
            left_out,
            series,
            repeated_calls,
            gateway_notes,
        };
        Ok((entry, request))
    }
}

/// Returns the bit of a flag, or zero if it is not set.
fn flag_if(is_set: bool, flag: u8) -> u8 {
    if is_set { flag } else { 0 }
}

fn decode_rejections(bytes: &[u8]) -> Result<Vec<Rejection>, EntryError> {
    let mut rejections: Vec<Rejection> = Vec::with_capacity(bytes.len() / REJECTION_BYTES);
    for chunk in bytes.as_chunks::<REJECTION_BYTES>().0 {
        let mut chunk = EntryCursor(chunk);
        let reason = reason_from_code(chunk.byte()).ok_or(EntryError::Malformed("unknown reject reason"))?;
        let ordinal = u32::from_le_bytes(chunk.take());
        if rejections.last().is_some_and(|last| last.ordinal >= ordinal) {
            return Err(EntryError::Malformed("rejections out of order"));
        }
        rejections.push(Rejection { ordinal, reason });
    }
    Ok(rejections)
}

fn decode_written(rest: &mut &[u8]) -> Result<WrittenCounts, EntryError> {
    Ok(WrittenCounts { histograms: u32::from_le_bytes(take(rest)?), exemplars: u32::from_le_bytes(take(rest)?) })
}

fn decode_series(flags: u8, rest: &mut &[u8]) -> Result<Option<SeriesNote>, EntryError> {
    if flags & FLAG_BUDGET != 0 {
        let budget_bytes = u64::from_le_bytes(take(rest)?);
        let awaits_verdict = flags & FLAG_AWAITS_VERDICT != 0;
        return Ok(Some(SeriesNote::Request { budget_bytes, awaits_verdict }));
    }
    if flags & FLAG_REMOTE != 0 {
        let tenant = TenantId(u32::from_le_bytes(take(rest)?));
        return Ok(Some(SeriesNote::RemoteSides(tenant, decode_bytes(rest)?)));
    }
    if flags & FLAG_VERDICT == 0 {
        return Ok(None);
    }
    let position = u64::from_le_bytes(take(rest)?);
    let unwritten = decode_written(rest)?;
    let ordinals = decode_ordinals(rest)?;
    Ok(Some(SeriesNote::Verdict(SeriesVerdict { position, ordinals, unwritten })))
}

/// Reads a length, and so many bytes.
fn decode_bytes(rest: &mut &[u8]) -> Result<Bytes, EntryError> {
    let length = u32::from_le_bytes(take(rest)?);
    rest.split_off(..length as usize).map(Bytes::copy_from_slice).ok_or(EntryError::Malformed("truncated"))
}

/// Reads a count, and so many ordinals.
fn decode_ordinals(rest: &mut &[u8]) -> Result<Vec<u32>, EntryError> {
    let count = u32::from_le_bytes(take(rest)?);
    (0..count).map(|_| take(rest).map(u32::from_le_bytes)).collect()
}

fn take<const COUNT: usize>(rest: &mut &[u8]) -> Result<[u8; COUNT], EntryError> {
    let (taken, after) = rest.split_first_chunk().ok_or(EntryError::Malformed("truncated"))?;
    *rest = after;
    Ok(*taken)
}

fn decode_left_out(rest: &mut &[u8]) -> Result<OmittedRecords, EntryError> {
    let cut_short = EntryError::Malformed("truncated");
    let (&[dropped @ .., reasons], after) = rest.split_first_chunk::<5>().ok_or(cut_short.clone())?;
    let (counts, after) = after.split_at_checked(usize::from(reasons) * REJECTION_BYTES).ok_or(cut_short)?;
    *rest = after;
    let rejected = counts.as_chunks::<REJECTION_BYTES>().0.iter().map(|chunk| {
        let mut chunk = EntryCursor(chunk);
        let reason = reason_from_code(chunk.byte()).ok_or(EntryError::Malformed("unknown reject reason"))?;
        Ok((reason, u32::from_le_bytes(chunk.take())))
    });
    Ok(OmittedRecords { rejected: rejected.collect::<Result<_, _>>()?, dropped: u32::from_le_bytes(dropped) })
}

/// Reads from bytes whose length was checked.
struct EntryCursor<'a>(&'a [u8]);

impl EntryCursor<'_> {
    fn take<const COUNT: usize>(&mut self) -> [u8; COUNT] {
        let (taken, rest) = self.0.split_first_chunk::<COUNT>().expect("the length was checked");
        self.0 = rest;
        *taken
    }

    fn byte(&mut self) -> u8 {
        self.take::<1>()[0]
    }
}

fn format_code(format: Format) -> u8 {
    match format {
        Format::Protobuf => 1,
        Format::Json => 2,
        Format::RemoteWrite => 3,
        Format::RemoteWrite2 => 4,
    }
}

fn format_from_code(code: u8) -> Option<Format> {
    [Format::Protobuf, Format::Json, Format::RemoteWrite, Format::RemoteWrite2]
        .into_iter()
        .find(|format| format_code(*format) == code)
}

fn coding_code(coding: Coding) -> u8 {
    match coding {
        Coding::Identity => 0,
        Coding::Gzip => 1,
        Coding::Zstd => 2,
        Coding::Snappy => 3,
    }
}

fn coding_from_code(code: u8) -> Option<Coding> {
    [Coding::Identity, Coding::Gzip, Coding::Zstd, Coding::Snappy]
        .into_iter()
        .find(|coding| coding_code(*coding) == code)
}

/// A code is never reused for another reason, because later versions read it from the log.
fn reason_code(reason: RejectReason) -> u8 {
    match reason {
        RejectReason::TooDeep => 3,
        RejectReason::RecordTooLarge => 4,
        RejectReason::TooManyAttributes => 5,
        RejectReason::TooOld => 6,
        RejectReason::ClockAhead => 7,
        RejectReason::TimeUnreadable => 8,
        RejectReason::Unreadable => 9,
        RejectReason::Nameless => 10,
        RejectReason::BadBuckets => 11,
        RejectReason::BadLabels => 12,
        RejectReason::HistogramLayout => 14,
        RejectReason::HistogramBuckets => 15,
        RejectReason::HistogramCounts => 16,
    }
}

fn reason_from_code(code: u8) -> Option<RejectReason> {
    RejectReason::ALL.into_iter().find(|reason| reason_code(*reason) == code)
}

/// For fuzzers: reads any bytes as an entry.
#[cfg(any(test, feature = "fuzz"))]
pub fn fuzz_entry(bytes: &[u8]) {
    if let Ok((entry, request)) = IngestEntry::decode(bytes) {
        let mut again = entry.encode_header();
        again.extend_from_slice(request);
        assert_eq!(IngestEntry::decode(&again), Ok((entry, request)));
    }
}

#[cfg(test)]
mod tests;
