//! Reads and writes little-endian numbers and strings in stored bytes. Missing bytes yield `None`, never a panic.

pub(crate) use basics::ByteReader as Reader;

/// A length in its stored form. The caller has already checked it against its limit.
pub(crate) fn length_u32(length: usize) -> u32 {
    u32::try_from(length).expect("lengths are checked against their limits before anything is written")
}

/// Writes a string with a 16-bit length prefix.
pub(crate) fn put_text(out: &mut Vec<u8>, text: &str) {
    let length = u16::try_from(text.len()).expect("texts are checked against their limits before they are written");
    out.extend_from_slice(&length.to_le_bytes());
    out.extend_from_slice(text.as_bytes());
}
