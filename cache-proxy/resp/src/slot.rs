//! Maps a key to one of the 16,384 slots of a cluster.

/// How many slots a cluster has.
pub const SLOTS: u16 = 16_384;

/// CRC-16/XMODEM of each byte.
static TABLE: [u16; 256] = {
    let mut table = [0u16; 256];
    let mut byte = 0u16;
    while byte < 256 {
        let mut crc = byte << 8;
        let mut bit = 0;
        while bit < 8 {
            crc = if crc & 0x8000 != 0 { (crc << 1) ^ 0x1021 } else { crc << 1 };
            bit += 1;
        }
        #[expect(clippy::indexing_slicing, reason = "the place is below 256, and the compiler computes this")]
        {
            table[byte as usize] = crc;
        }
        byte += 1;
    }
    table
};

/// The slot of a key. If the key has braces, only the text in the first pair is hashed, so that keys can share a slot.
pub fn key_slot(key: &[u8]) -> u16 {
    crc(tag(key)) % SLOTS
}

fn tag(key: &[u8]) -> &[u8] {
    let inside = memchr::memchr(b'{', key).and_then(|begin| key.get(begin + 1..));
    let tag = inside.and_then(|inside| memchr::memchr(b'}', inside).and_then(|end| inside.get(..end)));
    tag.filter(|tag| !tag.is_empty()).unwrap_or(key)
}

fn crc(bytes: &[u8]) -> u16 {
    bytes.iter().fold(0u16, |crc, byte| {
        let index = usize::from((crc >> 8) ^ u16::from(*byte));
        (crc << 8) ^ TABLE.get(index).copied().unwrap_or_default()
    })
}

#[cfg(test)]
mod tests;
