//! Compresses a request that was rewritten, at the fastest level, because its sender is waiting.

use crate::inflate::Coding;
use std::io::Write;

/// What an encoder takes besides its output.
const ENCODER_BYTES: usize = 2 * 1024 * 1024;

/// The most memory that [`deflate`] takes, its output included.
pub fn deflate_bytes(plain_bytes: usize) -> u64 {
    (output_bytes_max(plain_bytes) + ENCODER_BYTES) as u64
}

/// Snappy has the highest bound of the three codings.
fn output_bytes_max(plain_bytes: usize) -> usize {
    plain_bytes + plain_bytes / 6 + 128
}

/// Compresses a body of less than 2 GiB. `None` for the coding `identity`.
pub fn deflate(coding: Coding, plain: &[u8]) -> Option<Vec<u8>> {
    let packed = match coding {
        Coding::Identity => return None,
        Coding::Gzip => {
            let out = Vec::with_capacity(output_bytes_max(plain.len()));
            let mut encoder = flate2::write::GzEncoder::new(out, flate2::Compression::fast());
            encoder.write_all(plain).and_then(|()| encoder.finish())
        }
        Coding::Zstd => zstd::bulk::compress(plain, 1),
        Coding::Snappy => snap::raw::Encoder::new().compress_vec(plain).map_err(std::io::Error::from),
    };
    let mut packed = packed.expect("compressing into memory does not fail");
    packed.shrink_to_fit();
    Some(packed)
}
