//! Reads numbers and texts from stored bytes, and writes them. Little-endian; what is not there is `None`, never a panic.

pub(crate) use basics::ByteReader as Reader;

/// A length as it is stored. What is written was held against its ceiling before.
pub(crate) fn length_u32(length: usize) -> u32 {
    u32::try_from(length).expect("lengths are checked against their ceilings before anything is written")
}

/// A text behind its length in 16 bits.
pub(crate) fn put_text(out: &mut Vec<u8>, text: &str) {
    let length = u16::try_from(text.len()).expect("texts are checked against their ceilings before they are written");
    out.extend_from_slice(&length.to_le_bytes());
    out.extend_from_slice(text.as_bytes());
}
