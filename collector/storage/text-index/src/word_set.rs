//! Which words a row group may hold: sorted word keys, truncated and stored by their differences.
//!
//! Keys are scaled down, in their order, to as many values as there are keys times `odds`: an absent key collides with
//! one of them in one of `odds` cases. The differences are Golomb-Rice codes, which take log2(`odds`) + 1.5 bits a key;
//! a blocked Bloom filter takes 10 bits for one in 80 and 14 for one in 400. The keys are sorted anyway to remove
//! duplicates, and are then packed in one pass. To find a value, the codes of its range are read, about [`RANGE_KEYS`]
//! keys. Laid out in docs/formats/shape-index.md.
//!
//! Tried and left out: a binary fuse filter is as small, but building it takes several random memory accesses for each
//! key, and may fail.
//!
//! Always true: a key that was added is found.

use crate::error::{StoredError, length_at, number_at};

const WHAT: &str = "word set";
const MAGIC: &[u8; 8] = b"OTRWORDS";
const VERSION: u32 = 2;
const HEADER_BYTES: usize = 24;
const START_BYTES: usize = 4;
/// Padding after the last code, so that eight bytes can be read from any code.
const END_BYTES: usize = 8;
/// Keys of a range on average. An offset into the codes takes 32 bits for each range, and half of a range is read to
/// find a key.
const RANGE_KEYS: u64 = 128;
/// Zeros of a code that are written at once.
const ZEROS_MAX: u32 = 16;

/// A set of word keys that may have false positives.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WordSet {
    /// The stored form.
    bytes: Vec<u8>,
    scale: Scale,
    /// How many ranges there are.
    ranges: usize,
}

/// How keys become values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Scale {
    keys: u32,
    odds: u32,
}

impl Scale {
    /// All values are below this number.
    fn end(self) -> u64 {
        u64::from(self.keys) * u64::from(self.odds)
    }

    fn value(self, key: u64) -> u64 {
        u64::try_from((u128::from(key) * u128::from(self.end())) >> u64::BITS).unwrap_or(u64::MAX)
    }

    fn range_values(self) -> u64 {
        RANGE_KEYS * u64::from(self.odds)
    }

    fn ranges(self) -> usize {
        usize::try_from(u64::from(self.keys).div_ceil(RANGE_KEYS)).unwrap_or(usize::MAX)
    }

    /// Bits of a difference that are stored as they are.
    fn low_bits(self) -> u32 {
        self.odds.max(1).ilog2()
    }
}

impl WordSet {
    /// The stored form of a set of keys, which are sorted and distinct. One in `odds` absent keys is a false positive.
    /// `None` when it would be larger than `bytes_max`.
    pub fn pack(keys: &[u64], odds: u16, bytes_max: usize) -> Option<Vec<u8>> {
        let scale = Scale { keys: u32::try_from(keys.len()).ok()?, odds: u32::from(odds.max(1)) };
        let low_bits = scale.low_bits();
        let range_values = scale.range_values();
        let codes_at = HEADER_BYTES + scale.ranges() * START_BYTES;
        let mut out = Vec::with_capacity(codes_at + keys.len() * (low_bits as usize + 2) / 8 + END_BYTES);
        out.extend_from_slice(MAGIC);
        out.extend_from_slice(&VERSION.to_le_bytes());
        out.extend_from_slice(&[0; 4]);
        out.extend_from_slice(&scale.keys.to_le_bytes());
        out.extend_from_slice(&scale.odds.to_le_bytes());
        out.resize(codes_at, 0);
        let mut bits = BitWriter { out, open: 0, count: 0 };
        // The value before, and where the next range begins.
        let mut last = 0;
        let mut range = 0;
        let mut range_start = 0;
        for key in keys {
            let value = scale.value(*key);
            while value >= range_start {
                bits.begin_range(range, codes_at)?;
                last = range_start;
                range += 1;
                range_start += range_values;
            }
            let difference = value - last;
            last = value;
            let mut zeros = u32::try_from(difference >> low_bits).ok()?;
            while zeros >= ZEROS_MAX {
                bits.put(0, ZEROS_MAX);
                zeros -= ZEROS_MAX;
            }
            let low = difference & ((1 << low_bits) - 1);
            bits.put((low << 1 | 1) << zeros, zeros + 1 + low_bits);
        }
        while range < scale.ranges() {
            bits.begin_range(range, codes_at)?;
            range += 1;
        }
        let mut out = bits.end();
        let sum = checksum(&out);
        out[12..16].copy_from_slice(&sum.to_le_bytes());
        (out.len() <= bytes_max).then_some(out)
    }

    /// Takes the stored form, which must be the whole of `bytes`.
    pub fn read(bytes: Vec<u8>) -> Result<WordSet, StoredError> {
        if bytes.get(..8) != Some(MAGIC) {
            return Err(StoredError::Damaged { what: WHAT, offset: 0 });
        }
        let version = number_at(WHAT, &bytes, 8)?;
        if version != VERSION {
            return Err(StoredError::Version { what: WHAT, found: version, known: VERSION });
        }
        let expected = number_at(WHAT, &bytes, 12)?;
        let scale = Scale { keys: number_at(WHAT, &bytes, 16)?, odds: number_at(WHAT, &bytes, 20)? };
        let ranges = scale.ranges();
        let least = ranges.saturating_mul(START_BYTES).saturating_add(HEADER_BYTES + END_BYTES);
        if bytes.len() < least || scale.odds == 0 || scale.odds > u32::from(u16::MAX) {
            return Err(StoredError::Damaged { what: WHAT, offset: 16 });
        }
        let found = checksum(&bytes);
        if found != expected {
            return Err(StoredError::Checksum { what: WHAT, offset: 0, expected, found });
        }
        Ok(WordSet { bytes, scale, ranges })
    }

    /// False when the key is certainly absent.
    pub fn may_hold(&self, key: u64) -> bool {
        let value = self.scale.value(key);
        let range = value / self.scale.range_values();
        let mut last = range * self.scale.range_values();
        let range = usize::try_from(range).unwrap_or(usize::MAX);
        if range >= self.ranges {
            return false;
        }
        let codes_at = HEADER_BYTES + self.ranges * START_BYTES;
        // Whatever the offsets say, nothing is read past the last code.
        let all = (self.bytes.len() - END_BYTES - codes_at) * 8;
        let end = if range + 1 < self.ranges { self.start(range + 1).min(all) } else { all };
        let codes = &self.bytes[codes_at..];
        let low_bits = self.scale.low_bits();
        let mut at = self.start(range);
        while at < end {
            let mut bits = bits_at(codes, at);
            let mut zeros = 0;
            // Eight bytes hold at least 57 bits from any bit offset on.
            while bits == 0 && at < end {
                at += 57;
                zeros += 57;
                bits = bits_at(codes, at);
            }
            if bits == 0 {
                // Less than a byte is left over after the last code.
                return false;
            }
            let own_zeros = bits.trailing_zeros();
            at += own_zeros as usize + 1;
            let low = bits_at(codes, at) & ((1 << low_bits) - 1);
            at += low_bits as usize;
            last += (zeros + u64::from(own_zeros)) << low_bits | low;
            if last >= value {
                return last == value;
            }
        }
        false
    }

    /// False when one of the keys is certainly absent.
    pub fn may_hold_all(&self, keys: &[u64]) -> bool {
        keys.iter().all(|key| self.may_hold(*key))
    }

    /// The stored form.
    pub fn stored(&self) -> &[u8] {
        &self.bytes
    }

    /// At which bit the codes of a range begin.
    fn start(&self, range: usize) -> usize {
        length_at(WHAT, &self.bytes, HEADER_BYTES + range * START_BYTES).unwrap_or(usize::MAX)
    }
}

/// The checksum of all bytes except its own.
fn checksum(bytes: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&bytes[..12]), &bytes[16..])
}

/// Makes the checksum of arbitrary bytes valid, for fuzzing.
#[cfg(any(test, feature = "fuzz"))]
pub(crate) fn repair_checksum(bytes: &mut [u8]) {
    if bytes.len() >= HEADER_BYTES {
        let sum = checksum(bytes);
        bytes[12..16].copy_from_slice(&sum.to_le_bytes());
    }
}

/// At least 57 bits from a bit offset on; zeros past the end.
fn bits_at(codes: &[u8], at: usize) -> u64 {
    let bytes = codes.get(at / 8..).and_then(|rest| rest.first_chunk::<8>());
    bytes.map_or(0, |bytes| u64::from_le_bytes(*bytes) >> (at % 8))
}

/// Appends bits, the lowest first.
struct BitWriter {
    out: Vec<u8>,
    /// Fewer than 32 bits that are not yet appended.
    open: u64,
    count: u32,
}

impl BitWriter {
    /// Up to 32 bits, none set beyond them.
    fn put(&mut self, bits: u64, count: u32) {
        self.open |= bits << self.count;
        self.count += count;
        if self.count >= 32 {
            let [a, b, c, d, ..] = self.open.to_le_bytes();
            self.out.extend_from_slice(&[a, b, c, d]);
            self.open >>= 32;
            self.count -= 32;
        }
    }

    /// Notes that the codes of a range begin; `None` when that is too far from the first code.
    fn begin_range(&mut self, range: usize, codes_at: usize) -> Option<()> {
        let start = u32::try_from((self.out.len() - codes_at) * 8 + self.count as usize).ok()?;
        let index = HEADER_BYTES + range * START_BYTES;
        self.out[index..index + START_BYTES].copy_from_slice(&start.to_le_bytes());
        Some(())
    }

    fn end(mut self) -> Vec<u8> {
        let open = self.open.to_le_bytes();
        self.out.extend_from_slice(&open[..self.count.div_ceil(8) as usize]);
        self.out.extend_from_slice(&[0; END_BYTES]);
        self.out
    }
}

#[cfg(test)]
mod tests;
