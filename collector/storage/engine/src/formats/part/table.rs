//! The encoding that rollups and summaries share: numbers in LEB128, byte strings after their length, and a zstd frame
//! around the whole.

use crate::formats::part::index_file::number;
use crate::formats::part::pack::numbers::put_varint;
use crate::formats::part::thrift::read_varint;

/// Longest table, unpacked: some ten times what a writer makes.
pub(crate) const TABLE_BYTES_MAX: usize = 64 << 20;

/// Writes consecutive numbers and byte strings.
#[derive(Debug, Default)]
pub struct TableWriter(pub Vec<u8>);

/// Reads what a [`TableWriter`] wrote, with bounds checks. Holds the bytes that are not read yet.
#[derive(Debug, Clone, Copy)]
pub struct TableReader<'a>(pub &'a [u8]);

impl TableWriter {
    /// Appends a number.
    #[inline]
    pub fn number(&mut self, number: u64) {
        put_varint(&mut self.0, number);
    }

    /// Appends bytes after their length.
    pub fn text(&mut self, bytes: &[u8]) {
        self.number(bytes.len() as u64);
        self.0.extend(bytes);
    }
}

impl<'a> TableReader<'a> {
    /// The next number.
    #[inline]
    pub fn number(&mut self) -> Option<u64> {
        if let Some((byte @ 0..0x80, rest)) = self.0.split_first() {
            self.0 = rest;
            return Some(u64::from(*byte));
        }
        let (number, rest) = read_varint(self.0).ok()?;
        self.0 = rest;
        Some(number)
    }

    /// The next number, if it fits into 32 bits.
    #[inline]
    pub fn narrow(&mut self) -> Option<u32> {
        u32::try_from(self.number()?).ok()
    }

    /// A count of items that follow, each of which takes at least a byte.
    #[inline]
    pub fn count(&mut self) -> Option<usize> {
        usize::try_from(self.number()?).ok().filter(|count| *count <= self.0.len())
    }

    /// The next `count` bytes.
    #[inline]
    pub fn bytes(&mut self, count: usize) -> Option<&'a [u8]> {
        let (bytes, rest) = self.0.split_at_checked(count)?;
        self.0 = rest;
        Some(bytes)
    }

    /// The next bytes that follow their length.
    #[inline]
    pub fn text(&mut self) -> Option<&'a [u8]> {
        let length = self.count()?;
        self.bytes(length)
    }
}

/// The unpacked length, then the compressed bytes.
pub(crate) fn packed(plain: &[u8], zstd_level: i32) -> Vec<u8> {
    let length = u32::try_from(plain.len()).expect("limits keep a table short");
    let mut out = length.to_le_bytes().to_vec();
    out.extend(zstd::bulk::compress(plain, zstd_level).expect("packing into memory does not fail"));
    out
}

/// Reverses [`packed`]; `None` for invalid bytes.
pub(crate) fn unpacked(bytes: &[u8]) -> Option<Vec<u8>> {
    let packed = bytes.get(size_of::<u32>()..)?;
    let length = usize::try_from(number(bytes, 0)).ok().filter(|length| *length <= TABLE_BYTES_MAX)?;
    zstd::bulk::decompress(packed, length).ok().filter(|plain| plain.len() == length)
}
