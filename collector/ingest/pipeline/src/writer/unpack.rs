//! Turns the body of an entry back into the message that was acknowledged, for a replay and for a reader of records.
//!
//! Each function asks its caller for memory before it allocates. The outer error is the caller's refusal; the inner one says
//! that the entry cannot be decoded.

use crate::decoding::{DecodeError, json_growth_bytes, replay_limits};
use crate::entry::{IngestEntry, SeriesNote};
use crate::limits::REQUEST_BYTES_MAX;
use crate::request::Format;
use crate::store_queue::PendingRequest;
use bytes::Bytes;
use codecs::inflate::{Coding, InflateStep, Inflater, snappy_bytes, unsnap};
use codecs::remote_write::v2;
use model::Telemetry;
use std::borrow::Cow;

/// Bodies are inflated in steps of this size.
const INFLATE_STEP_BYTES: usize = 64 * 1024;

/// Reserves this many further bytes.
type Reserve<'a, E> = &'a mut dyn FnMut(u64) -> Result<(), E>;
type UnpackResult<'a, E> = Result<Result<Cow<'a, [u8]>, DecodeError>, E>;

/// Decompresses the request of an entry. Memory is reserved as it grows, since an entry may expand a thousandfold.
pub(super) fn decompress_request<'a, E>(
    header: &IngestEntry,
    request: &'a [u8],
    reserve: Reserve<'_, E>,
) -> UnpackResult<'a, E> {
    if header.coding == Coding::Identity {
        return Ok(Ok(Cow::Borrowed(request)));
    }
    if header.coding == Coding::Snappy {
        match snappy_bytes(request, REQUEST_BYTES_MAX) {
            Ok(bytes) => reserve(bytes as u64)?,
            Err(error) => return Ok(Err(error.into())),
        }
        return Ok(unsnap(request, REQUEST_BYTES_MAX).map(Cow::Owned).map_err(DecodeError::from));
    }
    let mut plain = Vec::new();
    let mut inflater = Inflater::new(header.coding, REQUEST_BYTES_MAX);
    for piece in request.chunks(INFLATE_STEP_BYTES) {
        let mut input = piece;
        loop {
            let before = plain.capacity();
            match inflater.step(&mut input, &mut plain) {
                Ok(InflateStep::NeedsInput) => break,
                Ok(InflateStep::More) => {}
                Err(error) => return Ok(Err(error.into())),
            }
            // The caller has reserved the length of the request.
            if plain.capacity() > before && plain.len() > request.len() {
                reserve((plain.capacity() - before) as u64)?;
            }
        }
    }
    Ok(inflater.finish(&mut plain).map(|()| Cow::Owned(plain)).map_err(DecodeError::from))
}

/// The request as a protobuf message of OTLP or of remote write 1.0.
pub(super) fn unpack_message<'a, E>(
    header: &IngestEntry,
    signal: Telemetry,
    plain: Cow<'a, [u8]>,
    reserve: Reserve<'_, E>,
) -> UnpackResult<'a, E> {
    match header.format {
        Format::Protobuf | Format::RemoteWrite => Ok(Ok(plain)),
        Format::RemoteWrite2 => {
            let growth = match v2::expanded_bytes(&plain) {
                Ok(growth) => growth,
                Err(error) => return Ok(Err(error.into())),
            };
            reserve(growth)?;
            let mut message = Vec::with_capacity(usize::try_from(growth).unwrap_or(0));
            Ok(v2::expand(&plain, &mut message).map(|()| Cow::Owned(message)).map_err(DecodeError::from))
        }
        Format::Json => {
            reserve(json_growth_bytes(signal, &plain))?;
            let mut message = Vec::new();
            let read = codecs::otlp_json::to_protobuf(&plain, &replay_limits(signal), &mut message);
            Ok(read.map(|_| Cow::Owned(message)).map_err(DecodeError::from))
        }
    }
}

/// The request of an entry with its stored verdict, without memory.
pub(super) fn pending_request(
    header: &IngestEntry,
    signal: Telemetry,
    position: u64,
    message: Bytes,
) -> PendingRequest {
    PendingRequest {
        signal,
        position,
        entry_bytes: 0,
        tenant: header.tenant,
        received_at: header.received_at,
        is_remote_write: header.format.is_remote_write(),
        message,
        decoded: None,
        rejected: header.rejections.iter().map(|rejection| rejection.ordinal).collect(),
        repeated_calls: header.repeated_calls.clone(),
        gateway_notes: header.gateway_notes.clone(),
        records: header.records(),
        head_bytes: header.head_bytes,
        reservation: None,
        duplicate_check: None,
        claim: None,
        on_verdict: None,
        remote_sides: match &header.series {
            Some(SeriesNote::RemoteSides(tenant, sides)) => Some((*tenant, sides.clone())),
            Some(SeriesNote::Request { .. } | SeriesNote::Verdict(_)) | None => None,
        },
    }
}
