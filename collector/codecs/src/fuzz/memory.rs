//! Each way in from its body to its decoded records, with the reservations that the receivers and admission make.
//!
//! The caller has a counting allocator, and checks that a decoder never holds more than it has reserved last.

use super::{PEER, RECEIVED};
use crate::inflate::{Coding, InflateStep, Inflater, snappy_bytes, unsnap};
use crate::limits::{ATTRIBUTES_MAX, INFLATE_STEP_BYTES, RECORD_BYTES_MAX, RECORDS_MAX, VALUE_DEPTH_MAX};
use crate::normalize::{Normalization, normalize};
use crate::otlp::records::{RecordLimits, Validation, decode, decode_metrics, validate};
use crate::remote_write::{self, v2};
use crate::syslog::{Framer, MessageBatch, SenderZone, SenderZones};
use crate::translation::RequestBuilder;
use crate::{CodecError, elasticsearch, loki, otlp_json, zipkin};
use basics::Timestamp;
use log_parser::Bounds;
use model::{Signal, Telemetry, Zone};

/// Stands for the limit of a request.
const REQUEST_BYTES_MAX: usize = 16 << 20;
const READ_BYTES: usize = 16 * 1024;

/// Sets the reservation to this many bytes, besides those of the body.
pub type Reserve<'r> = &'r mut dyn FnMut(u64);

/// A way in.
#[derive(Debug, Clone, Copy)]
pub struct Decoder {
    /// The fuzz target whose seeds it reads.
    pub corpus: &'static str,
    run: fn(&[u8], Reserve<'_>) -> Result<(), CodecError>,
}

impl Decoder {
    /// Decodes or refuses a body.
    pub fn decode(&self, body: &[u8], reserve: Reserve<'_>) {
        basics::ignore_error((self.run)(body, reserve), "a refusal must stay within the reservation too");
    }
}

/// All decoders of this crate that read what a sender chose.
pub const DECODERS: [Decoder; 16] = [
    Decoder { corpus: "otlp_logs_protobuf", run: |body, reserve| otlp(Telemetry::Logs, body, 0, reserve) },
    Decoder { corpus: "otlp_spans_protobuf", run: |body, reserve| otlp(Telemetry::Spans, body, 0, reserve) },
    Decoder { corpus: "otlp_metrics_protobuf", run: |body, reserve| otlp(Telemetry::Metrics, body, 0, reserve) },
    Decoder { corpus: "otlp_logs_json", run: |body, reserve| json(Telemetry::Logs, body, reserve) },
    Decoder { corpus: "otlp_spans_json", run: |body, reserve| json(Telemetry::Spans, body, reserve) },
    Decoder { corpus: "otlp_metrics_json", run: |body, reserve| json(Telemetry::Metrics, body, reserve) },
    Decoder { corpus: "remote_write", run: |body, reserve| written(body, 0, reserve) },
    Decoder { corpus: "remote_write", run: written_with_symbols },
    Decoder {
        corpus: "loki",
        run: |body, reserve| translated(Telemetry::Logs, body.len(), 0, reserve, |out| loki::from_json(body, out)),
    },
    Decoder {
        corpus: "loki",
        run: |body, reserve| translated(Telemetry::Logs, body.len(), 0, reserve, |out| loki::from_protobuf(body, out)),
    },
    Decoder {
        corpus: "zipkin",
        run: |body, reserve| translated(Telemetry::Spans, body.len(), 0, reserve, |out| zipkin::from_json(body, out)),
    },
    Decoder {
        corpus: "zipkin",
        run: |body, reserve| {
            translated(Telemetry::Spans, body.len(), 0, reserve, |out| zipkin::from_protobuf(body, out))
        },
    },
    Decoder {
        corpus: "elasticsearch",
        run: |body, reserve| {
            translated(Telemetry::Logs, body.len(), 0, reserve, |out| elasticsearch::from_bulk(body, "logs", out))
        },
    },
    Decoder { corpus: "syslog", run: syslog },
    Decoder { corpus: "inflate", run: gzip },
    Decoder { corpus: "inflate", run: snappy },
];

fn limits(signal: Telemetry) -> RecordLimits {
    RecordLimits {
        signal,
        records_max: RECORDS_MAX,
        record_bytes_max: RECORD_BYTES_MAX,
        attributes_max: ATTRIBUTES_MAX,
        depth_max: VALUE_DEPTH_MAX,
        oldest: Timestamp(0),
        newest: Timestamp(i64::MAX),
    }
}

/// `held` is what earlier steps still hold.
fn otlp(signal: Telemetry, message: &[u8], held: u64, reserve: Reserve<'_>) -> Result<(), CodecError> {
    let working_bytes = Validation::working_bytes(message.len());
    reserve(held + working_bytes);
    let validation = validate(message, &limits(signal), RECEIVED)?;
    let mut job = Normalization {
        limits: &limits(signal),
        received: RECEIVED,
        bytes_max: REQUEST_BYTES_MAX,
        masked: &|_| None,
        reserve: &mut |bytes| {
            reserve(held + bytes);
            true
        },
    };
    let Ok(Some((normalized, again))) = normalize(message, &validation, &mut job) else {
        return decode_records(signal, message, &validation, held, reserve);
    };
    drop(validation);
    decode_records(signal, &normalized, &again, held + normalized.capacity() as u64, reserve)
}

fn decode_records(
    signal: Telemetry,
    message: &[u8],
    validation: &Validation,
    held: u64,
    reserve: Reserve<'_>,
) -> Result<(), CodecError> {
    reserve(held + validation.decoding_bytes);
    let rejected = ordinals(validation);
    match signal {
        Telemetry::Logs => {
            let mut batch = decode(Signal::Logs, message, &rejected)?;
            let bounds = Bounds { received: RECEIVED, oldest: Timestamp(0), head_bytes: validation.head_bytes };
            log_parser::fill(&mut batch, &bounds);
        }
        Telemetry::Spans => {
            decode(Signal::Spans, message, &rejected)?;
        }
        Telemetry::Metrics => {
            decode_metrics(message, &rejected)?;
        }
    }
    Ok(())
}

fn ordinals(validation: &Validation) -> Vec<u32> {
    validation.rejected.iter().map(|rejection| rejection.ordinal).collect()
}

fn json(signal: Telemetry, body: &[u8], reserve: Reserve<'_>) -> Result<(), CodecError> {
    let held = (otlp_json::growth_max(signal) * body.len()) as u64;
    reserve(held + otlp_json::working_bytes(body.len()));
    let mut message = Vec::new();
    otlp_json::to_protobuf(body, &limits(signal), &mut message)?;
    otlp(signal, &message, held, reserve)
}

fn written(message: &[u8], held: u64, reserve: Reserve<'_>) -> Result<(), CodecError> {
    let limits = limits(Telemetry::Metrics);
    reserve(held + Validation::working_bytes(message.len()));
    let validation = remote_write::validate(message, &limits)?;
    reserve(held + validation.decoding_bytes);
    remote_write::read(message, &ordinals(&validation), &limits, |_, _, _| ()).map(drop)
}

fn written_with_symbols(body: &[u8], reserve: Reserve<'_>) -> Result<(), CodecError> {
    let working_bytes = v2::working_bytes(body)?;
    reserve(working_bytes);
    let held = v2::expanded_bytes(body)?;
    reserve(held + working_bytes);
    let mut message = Vec::with_capacity(usize::try_from(held).unwrap_or(0));
    v2::expand(body, &mut message)?;
    written(&message, held, reserve)
}

/// Tries limits in small steps, so that a decoder is also checked at the lowest one that it accepts.
fn translated<T>(
    signal: Telemetry,
    body_bytes: usize,
    held: u64,
    reserve: Reserve<'_>,
    translate: impl Fn(&mut RequestBuilder) -> Result<T, CodecError>,
) -> Result<(), CodecError> {
    let mut bytes_max = body_bytes + 1;
    let message = loop {
        reserve(held + RequestBuilder::memory_bytes(bytes_max));
        let mut out = RequestBuilder::new(RECEIVED).limited_to(bytes_max);
        match translate(&mut out) {
            Ok(_result) => break out.finish(),
            Err(CodecError::TooMuchMemory { needed_bytes, .. }) if needed_bytes <= REQUEST_BYTES_MAX as u64 => {
                bytes_max = usize::try_from(needed_bytes).unwrap_or(0).max(bytes_max + bytes_max / 2);
            }
            Err(error) => return Err(error),
        }
    };
    otlp(signal, &message, held + message.capacity() as u64, reserve)
}

fn syslog(stream: &[u8], reserve: Reserve<'_>) -> Result<(), CodecError> {
    let framer_bytes = Framer::longest_bytes(READ_BYTES) as u64;
    reserve(framer_bytes);
    let mut framer = Framer::default();
    framer.reserve_longest(READ_BYTES);
    let mut batch = MessageBatch::default();
    for piece in stream.chunks(READ_BYTES) {
        framer.push(piece);
        while let Some(message) = framer.next_message() {
            reserve(framer_bytes + batch.memory_bytes_with(message.bytes) as u64);
            batch.push_frame(message, PEER);
        }
    }
    reserve(framer_bytes + batch.memory_bytes_with(framer.pending()) as u64);
    batch.push_frame(framer.rest(), PEER);
    drop(framer);
    // The senders of a listener have a limit of their own.
    let zones = SenderZones::new(SenderZone::Fixed(Zone::Utc));
    let held = batch.memory_bytes() as u64;
    translated(Telemetry::Logs, batch.translated_bytes(), held, reserve, |out| batch.translate(&zones, out))
}

/// The memory of zstd is not allocated through Rust, so it cannot be counted.
fn gzip(body: &[u8], reserve: Reserve<'_>) -> Result<(), CodecError> {
    reserve(Inflater::working_bytes(Coding::Gzip, 0) + INFLATE_STEP_BYTES as u64);
    let mut inflater = Inflater::new(Coding::Gzip, REQUEST_BYTES_MAX as u64);
    let mut step = Vec::with_capacity(INFLATE_STEP_BYTES);
    let mut input = body;
    while inflater.step(&mut input, &mut step)? == InflateStep::More {
        step.clear();
    }
    Ok(())
}

fn snappy(body: &[u8], reserve: Reserve<'_>) -> Result<(), CodecError> {
    reserve(snappy_bytes(body, REQUEST_BYTES_MAX as u64)? as u64);
    unsnap(body, REQUEST_BYTES_MAX as u64).map(drop)
}
