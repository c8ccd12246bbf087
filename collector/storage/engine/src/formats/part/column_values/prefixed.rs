//! A page of texts that all begin with the same prefix: `DELTA_BYTE_ARRAY` as this program writes it.
//!
//! Source: parquet-format, Encodings.md.

use crate::formats::part::packed_numbers::read_leading_deltas;
use crate::formats::part::thrift::Unfamiliar;

/// A longer prefix is stored with each text. This bounds how much larger than its page the texts can be.
pub(crate) const PREFIX_BYTES_MAX: usize = 128;
/// Prefixes and suffixes of up to this length are copied in one step.
const SHORT_BYTES: usize = 16;

/// The non-null texts of a page.
#[derive(Debug)]
pub(super) struct PrefixedTexts<'a> {
    pub(super) prefix: &'a [u8],
    count: usize,
    /// The lengths of the first suffixes.
    lengths: Vec<u64>,
    /// The length of each further one. All lengths add up to that of `bytes`.
    further: u64,
    /// All suffixes.
    pub(super) bytes: &'a [u8],
}

impl<'a> PrefixedTexts<'a> {
    /// Reads a page with `count` texts, at least one.
    pub(super) fn read(page: &'a [u8], count: usize) -> Result<PrefixedTexts<'a>, Unfamiliar> {
        let (prefix_bytes, rest) = read_prefix_length(page, count)?;
        let (mut lengths, rest) = read_leading_deltas(rest, count)?;
        let further = lengths.last().copied().unwrap_or_default();
        // The first text is whole.
        let first = lengths.first_mut().ok_or(Unfamiliar)?;
        *first = first.checked_sub(prefix_bytes as u64).ok_or(Unfamiliar)?;
        let (prefix, bytes) = rest.split_at_checked(prefix_bytes).ok_or(Unfamiliar)?;
        let (sum, any) = lengths.iter().fold((0u64, 0), |(sum, any), length| (sum.wrapping_add(*length), any | length));
        let sum = sum.saturating_add(further.saturating_mul(count.saturating_sub(lengths.len()) as u64));
        if any > u64::from(u32::MAX) || sum != bytes.len() as u64 {
            return Err(Unfamiliar);
        }
        Ok(PrefixedTexts { prefix, count, lengths, further, bytes })
    }

    /// Appends all texts, each with its prefix.
    pub(super) fn append_to(&self, out: &mut Vec<u8>) {
        if self.prefix.is_empty() {
            return out.extend_from_slice(self.bytes);
        }
        let mut padded = self.prefix.to_vec();
        padded.extend([0; SHORT_BYTES]);
        let mut at = out.len();
        let end = at + self.count * self.prefix.len() + self.bytes.len();
        out.resize(end + SHORT_BYTES, 0);
        for suffix in self.suffixes() {
            copy_padded(&mut out[at..], &padded, self.prefix.len());
            at += self.prefix.len();
            copy_padded(&mut out[at..], &self.bytes[suffix.start..], suffix.len());
            at += suffix.len();
        }
        out.truncate(end);
    }

    /// The length of all suffixes, if they have the same, as ids do.
    pub(super) fn common_length(&self) -> Option<usize> {
        if self.lengths.iter().all(|length| *length == self.further) {
            usize::try_from(self.further).ok()
        } else {
            None
        }
    }

    /// Where each suffix is in `bytes`.
    pub(super) fn suffixes(&self) -> impl Iterator<Item = std::ops::Range<usize>> {
        let mut end = 0;
        (0..self.count).map(move |index| {
            let length = self.lengths.get(index).unwrap_or(&self.further);
            let start = end;
            end += usize::try_from(*length).unwrap_or_default();
            start..end
        })
    }
}

/// Copies at least `length` bytes to the start of `out`, which must have [`SHORT_BYTES`] to spare.
#[inline]
fn copy_padded(out: &mut [u8], from: &[u8], length: usize) {
    // A copy of a fixed length needs no call. The next one overwrites what was too much.
    match from.first_chunk::<SHORT_BYTES>() {
        Some(short) if length <= SHORT_BYTES => out[..SHORT_BYTES].copy_from_slice(short),
        _ => out[..length].copy_from_slice(&from[..length]),
    }
}

/// The length of the prefix that all `count` texts share, and the rest of the page, which holds every suffix.
pub(super) fn read_prefix_length(page: &[u8], count: usize) -> Result<(usize, &[u8]), Unfamiliar> {
    let (lengths, rest) = read_leading_deltas(page, count)?;
    let [0, others @ ..] = lengths.as_slice() else { return Err(Unfamiliar) };
    let shared = others.first().copied().unwrap_or_default();
    // A loop without an early exit is several times faster.
    let are_same = others.iter().fold(0, |any, other| any | (other ^ shared)) == 0;
    let shared = usize::try_from(shared).ok().filter(|shared| are_same && *shared <= PREFIX_BYTES_MAX);
    Ok((shared.ok_or(Unfamiliar)?, rest))
}
