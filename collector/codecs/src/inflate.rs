//! Decompression of request bodies, in steps and under a limit.
//!
//! A few kilobytes of gzip can hold gigabytes. So the limit is enforced on the output as it is produced; the length
//! that a body claims is not trusted. [`Inflater::step`] appends at most [`INFLATE_STEP_BYTES`], so that the caller can
//! charge its budget before it asks for more.
//!
//! Gzip bodies may have several members and zstd bodies several frames; each must be whole. Snappy, as Prometheus sends
//! it, is one block that begins with its decompressed length: once the caller has the whole block, it calls
//! [`snappy_bytes`], charges its budget, and calls [`unsnap`].

use crate::CodecError;
use crate::limits::{GZIP_MEMBERS_MAX, INFLATE_STEP_BYTES, ZSTD_WINDOW_LOG_MAX};
use flate2::{Decompress, FlushDecompress, Status};
use std::fmt;
use zstd::stream::raw::{DParameter, Decoder, Operation};

/// How a body is compressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Coding {
    /// Not at all.
    Identity,
    /// RFC 1952.
    Gzip,
    /// RFC 8878.
    Zstd,
    /// One block of snappy, without frames. No header of OTLP names it.
    Snappy,
}

impl Coding {
    /// All codings of OTLP, as `Accept-Encoding` and `grpc-accept-encoding` name them.
    pub const ALL: [Coding; 3] = [Coding::Identity, Coding::Gzip, Coding::Zstd];

    /// Reads the value of `Content-Encoding` or `grpc-encoding`, in any case; empty means none. `None` for codings that
    /// are not supported, and for lists of several.
    pub fn parse(text: &str) -> Option<Coding> {
        let name = text.trim();
        if name.is_empty() {
            return Some(Coding::Identity);
        }
        if name.eq_ignore_ascii_case("x-gzip") {
            return Some(Coding::Gzip);
        }
        Coding::ALL.into_iter().find(|coding| name.eq_ignore_ascii_case(coding.name()))
    }

    /// The name in headers.
    pub fn name(self) -> &'static str {
        match self {
            Coding::Identity => "identity",
            Coding::Gzip => "gzip",
            Coding::Zstd => "zstd",
            Coding::Snappy => "snappy",
        }
    }
}

/// What [`Inflater::step`] leaves to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InflateStep {
    /// There is more output: step again.
    More,
    /// All input is consumed and all its output was returned.
    NeedsInput,
}

/// Decompresses one body.
pub struct Inflater {
    limit_bytes: u64,
    produced_bytes: u64,
    coding: Coding,
    engine: Engine,
    /// At the end of a member or frame, where the body may end.
    is_at_end: bool,
    /// Gzip members begun.
    members: u32,
}

enum Engine {
    Identity,
    Gzip(Box<Decompress>),
    Zstd {
        decoder: Box<Decoder<'static>>,
        is_in_frame: bool,
    },
    /// The block, until all of it is there.
    Snappy(Vec<u8>),
    /// The library could not be set up; reported when the first bytes arrive.
    Broken,
}

/// What one run of an engine did.
struct Run {
    consumed: usize,
    written: usize,
    is_at_end: bool,
}

/// RFC 1951's largest window, which every gzip member may use.
const GZIP_WINDOW_BITS: u8 = 15;
/// That window, and the tables of zlib-rs.
const GZIP_STATE_BYTES: u64 = 48 * basics::KIB;
/// The tables of zstd, and the start of its window.
const ZSTD_STATE_BYTES: u64 = 160 * basics::KIB;

impl Inflater {
    /// Creates an inflater that outputs at most `limit_bytes`.
    pub fn new(coding: Coding, limit_bytes: u64) -> Inflater {
        let engine = match coding {
            Coding::Identity => Engine::Identity,
            Coding::Gzip => Engine::Gzip(Box::new(Decompress::new_gzip(GZIP_WINDOW_BITS))),
            Coding::Snappy => Engine::Snappy(Vec::new()),
            Coding::Zstd => zstd_decoder()
                .map_or(Engine::Broken, |decoder| Engine::Zstd { decoder: Box::new(decoder), is_in_frame: false }),
        };
        let is_at_end = coding == Coding::Identity;
        Inflater { limit_bytes, produced_bytes: 0, coding, engine, is_at_end, members: 1 }
    }

    /// The memory of the library once it has produced this much. The window of zstd fills with the output.
    pub fn working_bytes(coding: Coding, produced_bytes: u64) -> u64 {
        match coding {
            Coding::Identity | Coding::Snappy => 0,
            Coding::Gzip => GZIP_STATE_BYTES,
            Coding::Zstd => ZSTD_STATE_BYTES + produced_bytes.min(1 << ZSTD_WINDOW_LOG_MAX),
        }
    }

    /// Decompresses a piece of the body and appends all of its output to `out`.
    pub fn push(&mut self, chunk: &[u8], out: &mut Vec<u8>) -> Result<(), CodecError> {
        let mut input = chunk;
        while self.step(&mut input, out)? == InflateStep::More {}
        Ok(())
    }

    /// Decompresses the front of `input`, which is shortened by what was used, and appends at most
    /// [`INFLATE_STEP_BYTES`] to `out`.
    pub fn step(&mut self, input: &mut &[u8], out: &mut Vec<u8>) -> Result<InflateStep, CodecError> {
        // A finished member or frame holds nothing back, so no space has to be cleared for it.
        if input.is_empty() && self.is_at_end {
            return Ok(InflateStep::NeedsInput);
        }
        let start = out.len();
        let left = self.limit_bytes.saturating_sub(self.produced_bytes);
        // One byte more than allowed, to see whether the body exceeds the limit.
        let capacity =
            usize::try_from(left.saturating_add(1)).map_or(INFLATE_STEP_BYTES, |bytes| bytes.min(INFLATE_STEP_BYTES));
        out.resize(start + capacity, 0);
        let space = out.get_mut(start..).unwrap_or_default();
        let run = self.run(input, space);
        let written = run.as_ref().map_or(0, |run| run.written);
        out.truncate(start + written);
        let run = run?;
        *input = input.get(run.consumed..).unwrap_or_default();
        if written as u64 > left {
            out.truncate(start);
            return Err(CodecError::BodyTooLarge { limit_bytes: self.limit_bytes });
        }
        self.produced_bytes += written as u64;
        if run.consumed > 0 || run.written > 0 {
            self.is_at_end = run.is_at_end;
        }
        let is_space_left = written < capacity;
        if input.is_empty() && is_space_left {
            return Ok(InflateStep::NeedsInput);
        }
        if run.consumed == 0 && written == 0 {
            return Err(self.broken("the decoder made no progress"));
        }
        Ok(InflateStep::More)
    }

    /// Checks that the body was whole. `out` is what the body was appended to.
    pub fn finish(mut self, out: &mut Vec<u8>) -> Result<(), CodecError> {
        if let Engine::Snappy(block) = &self.engine {
            out.extend_from_slice(&unsnap(block, self.limit_bytes)?);
            return Ok(());
        }
        self.push(&[], out)?;
        if self.is_at_end { Ok(()) } else { Err(self.broken("the data is truncated")) }
    }

    fn run(&mut self, input: &[u8], space: &mut [u8]) -> Result<Run, CodecError> {
        match &mut self.engine {
            Engine::Identity => Ok(copy(input, space)),
            Engine::Gzip(decoder) => {
                // Another member follows.
                if self.is_at_end && !input.is_empty() {
                    self.members += 1;
                    if self.members > GZIP_MEMBERS_MAX {
                        return Err(self.broken("the data has too many members"));
                    }
                    decoder.reset(true);
                }
                run_gzip(decoder, input, space, self.is_at_end)
                    .ok_or_else(|| self.broken("the data is damaged or not gzip"))
            }
            Engine::Zstd { decoder, is_in_frame } => run_zstd(decoder, input, space, is_in_frame)
                .ok_or_else(|| self.broken("the data is damaged, not zstd, or needs a window over 8 MiB")),
            Engine::Snappy(block) => {
                block.extend_from_slice(input);
                Ok(Run { consumed: input.len(), written: 0, is_at_end: false })
            }
            Engine::Broken => Err(self.broken("cannot create the decoder")),
        }
    }

    fn broken(&self, problem: &'static str) -> CodecError {
        CodecError::Compression { coding: self.coding.name(), problem }
    }
}

/// The decompressed length that a block of snappy declares. [`unsnap`] enforces it.
pub fn snappy_bytes(block: &[u8], limit_bytes: u64) -> Result<usize, CodecError> {
    let bytes = snap::raw::decompress_len(block).map_err(|_| no_snappy())?;
    if bytes as u64 > limit_bytes {
        return Err(CodecError::BodyTooLarge { limit_bytes });
    }
    // Two bytes can encode sixty-four, and no block does better: a higher claim is false and would only cost memory.
    if bytes / 32 > block.len() + 1 {
        return Err(no_snappy());
    }
    Ok(bytes)
}

/// Decompresses a block of snappy.
pub fn unsnap(block: &[u8], limit_bytes: u64) -> Result<Vec<u8>, CodecError> {
    let mut plain = vec![0; snappy_bytes(block, limit_bytes)?];
    let written = snap::raw::Decoder::new().decompress(block, &mut plain).map_err(|_| no_snappy())?;
    plain.truncate(written);
    Ok(plain)
}

fn no_snappy() -> CodecError {
    CodecError::Compression { coding: Coding::Snappy.name(), problem: "the data is damaged or not a snappy block" }
}

impl fmt::Debug for Inflater {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Inflater({}, {} of {} bytes)", self.coding.name(), self.produced_bytes, self.limit_bytes)
    }
}

fn zstd_decoder() -> Option<Decoder<'static>> {
    let mut decoder = Decoder::new().ok()?;
    decoder.set_parameter(DParameter::WindowLogMax(ZSTD_WINDOW_LOG_MAX)).ok()?;
    Some(decoder)
}

fn copy(input: &[u8], space: &mut [u8]) -> Run {
    let written = input.len().min(space.len());
    if let Some(to) = space.get_mut(..written)
        && let Some(from) = input.get(..written)
    {
        to.copy_from_slice(from);
    }
    Run { consumed: written, written, is_at_end: true }
}

fn run_gzip(decoder: &mut Decompress, input: &[u8], space: &mut [u8], was_at_end: bool) -> Option<Run> {
    if input.is_empty() && was_at_end {
        return Some(Run { consumed: 0, written: 0, is_at_end: true });
    }
    let in_before = decoder.total_in();
    let out_before = decoder.total_out();
    let status = decoder.decompress(input, space, FlushDecompress::None).ok()?;
    let consumed = usize::try_from(decoder.total_in() - in_before).ok()?;
    let written = usize::try_from(decoder.total_out() - out_before).ok()?;
    Some(Run { consumed, written, is_at_end: status == Status::StreamEnd })
}

fn run_zstd(decoder: &mut Decoder<'static>, input: &[u8], space: &mut [u8], is_in_frame: &mut bool) -> Option<Run> {
    if !*is_in_frame {
        // The first byte of a frame, or of a skippable one (RFC 8878). The library also reads the formats before zstd 0.8.
        match input.first() {
            None => return Some(Run { consumed: 0, written: 0, is_at_end: true }),
            Some(0x28 | 0x50..=0x5f) => {}
            Some(_) => return None,
        }
    }
    let status = decoder.run_on_buffers(input, space).ok()?;
    *is_in_frame = status.remaining > 0;
    Some(Run { consumed: status.bytes_read, written: status.bytes_written, is_at_end: !*is_in_frame })
}

#[cfg(test)]
mod tests;
