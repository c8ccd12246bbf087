//! OTLP in JSON, translated into the same request in protobuf; what the records mean is decided there, once.
//!
//! Names are in lowerCamelCase, and unknown ones are skipped at any depth; `null` is the default; 64-bit integers as
//! numbers or strings, never by way of a double unless they do not fit; ids in hexadecimal digits of either case; bytes
//! in any base64. Of a scalar given twice the last one counts; lists given twice are joined. Broken text and anything
//! after the object refuse the request. A value of the wrong type is dropped, and the sender is told.
//!
//! Text that is not UTF-8 is passed on as it is, for the protobuf side to replace and count.
//!
//! Start at [`to_protobuf`].

mod base64;
mod names;
mod number;
pub(crate) mod reader;
mod transcoder;

pub use transcoder::{JsonNotes, to_protobuf};

use model::Telemetry;

/// The protobuf of a request is at most this many times as long as its JSON.
pub const fn growth_max(signal: Telemetry) -> usize {
    match signal {
        // The worst is a list of empty objects: three bytes for each become five.
        Telemetry::Logs | Telemetry::Spans => 2,
        // The counts of a histogram have eight bytes each, and two in JSON when they are 0.
        Telemetry::Metrics => 4,
    }
}

/// The most that [`to_protobuf`] allocates besides its output: a string without its escapes, and the bytes that it encodes.
pub fn working_bytes(json_bytes: usize) -> u64 {
    (2 * json_bytes + crate::limits::WORKING_BYTES.min(4 * json_bytes)) as u64
}

#[cfg(test)]
mod tests;
