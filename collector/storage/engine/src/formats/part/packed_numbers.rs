//! Numbers as Parquet packs them: runs and groups of bits (RLE hybrid), and differences (DELTA_BINARY_PACKED).
//!
//! Source: parquet-format, Encodings.md.

mod deltas;

pub(crate) use deltas::{DeltaReader, read_deltas, read_leading_deltas};

use crate::formats::part::thrift::{Unfamiliar, read_varint};
use arrow_buffer::{BooleanBuffer, BooleanBufferBuilder};

/// Bit-packed numbers come in groups of this size.
const GROUP: usize = 8;

/// A piece of a hybrid of runs and groups.
enum HybridPiece<'a> {
    /// One number, and how often it is repeated.
    Run(u64, usize),
    /// Bit-packed numbers, and their count.
    Bits(&'a [u8], usize),
}

/// Calls back with each piece of `count` numbers of `width` bits.
fn each_piece(
    mut bytes: &[u8],
    width: usize,
    count: usize,
    mut each: impl FnMut(HybridPiece<'_>) -> Result<(), Unfamiliar>,
) -> Result<(), Unfamiliar> {
    let mut left = count;
    while left > 0 {
        let (head, rest) = read_varint(bytes)?;
        let length = usize::try_from(head >> 1).map_err(|_| Unfamiliar)?;
        if head & 1 == 0 {
            let (number, rest) = rest.split_at_checked(width.div_ceil(8)).ok_or(Unfamiliar)?;
            let length = length.min(left);
            each(HybridPiece::Run(little_endian(number), length))?;
            bytes = rest;
            left -= length;
        } else {
            let packed = length.checked_mul(width).ok_or(Unfamiliar)?;
            let (packed, rest) = rest.split_at_checked(packed).ok_or(Unfamiliar)?;
            let length = length.checked_mul(GROUP).ok_or(Unfamiliar)?.min(left);
            each(HybridPiece::Bits(packed, length))?;
            bytes = rest;
            left -= length;
        }
    }
    Ok(())
}

fn little_endian(bytes: &[u8]) -> u64 {
    bytes.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

/// `count` levels, which are 0 or 1, and the bytes after them.
pub(crate) fn read_levels(page: &[u8], count: usize) -> Result<(BooleanBuffer, &[u8]), Unfamiliar> {
    let (length, rest) = page.split_first_chunk::<4>().ok_or(Unfamiliar)?;
    let length = usize::try_from(u32::from_le_bytes(*length)).map_err(|_| Unfamiliar)?;
    let (levels, rest) = rest.split_at_checked(length).ok_or(Unfamiliar)?;
    let mut high = BooleanBufferBuilder::new(count);
    each_piece(levels, 1, count, |piece| {
        match piece {
            HybridPiece::Run(level, length) => high.append_n(length, level & 1 == 1),
            HybridPiece::Bits(bits, length) => high.append_packed_range(0..length, bits),
        }
        Ok(())
    })?;
    Ok((high.finish(), rest))
}

/// `count` dictionary indexes: a byte with their width in bits, then the hybrid.
pub(crate) fn read_positions(bytes: &[u8], count: usize) -> Result<Vec<i32>, Unfamiliar> {
    read_through(bytes, count, i32::MAX, |index| index)
}

/// Like [`read_positions`], for only the numbers at these ascending indexes.
pub(crate) fn pick_positions(bytes: &[u8], indexes: &[usize]) -> Result<Vec<i32>, Unfamiliar> {
    let (width, bytes) = bytes.split_first().filter(|(width, _)| **width < 32).ok_or(Unfamiliar)?;
    let width = usize::from(*width);
    let mut picked = Vec::with_capacity(indexes.len());
    let mut end = 0;
    each_piece(bytes, width, indexes.last().map_or(0, |last| last + 1), |piece| {
        let (HybridPiece::Run(_, length) | HybridPiece::Bits(_, length)) = piece;
        let start = end;
        end += length;
        let rest = &indexes[picked.len()..];
        if rest.first().is_none_or(|next| *next >= end) {
            return Ok(());
        }
        let wanted = &rest[..rest.partition_point(|index| *index < end)];
        match piece {
            HybridPiece::Run(number, _) => {
                picked.resize(picked.len() + wanted.len(), i32::try_from(number).map_err(|_| Unfamiliar)?);
            }
            HybridPiece::Bits(bits, _) => {
                picked.extend(wanted.iter().map(|index| number_at(bits, width, index - start)))
            }
        }
        Ok(())
    })?;
    Ok(picked)
}

/// One of some bit-packed numbers of less than 32 bits.
#[inline]
fn number_at(bits: &[u8], width: usize, index: usize) -> i32 {
    let bit = index * width;
    let rest = &bits[bit / 8..];
    let window = rest.first_chunk().map_or_else(|| little_endian(rest), |window| u64::from_le_bytes(*window));
    low_half(window >> (bit % 8) & ((1 << width) - 1))
}

/// The dictionary values that such indexes refer to.
pub(crate) fn read_values<V: Copy + Default>(
    bytes: &[u8],
    count: usize,
    dictionary: &[V],
) -> Result<Vec<V>, Unfamiliar> {
    let limit = i32::try_from(dictionary.len()).unwrap_or(i32::MAX);
    read_through(bytes, count, limit, |index| {
        usize::try_from(index).ok().and_then(|index| dictionary.get(index)).copied().unwrap_or_default()
    })
}

/// Reads dictionary indexes and maps each to a value. All must be below `limit`; that is checked at the end, since a
/// loop with an early exit is several times slower.
fn read_through<V: Copy>(bytes: &[u8], count: usize, limit: i32, of: impl Fn(i32) -> V) -> Result<Vec<V>, Unfamiliar> {
    let (width, bytes) = bytes.split_first().ok_or(Unfamiliar)?;
    let width = usize::from(*width);
    // Indexes are not negative.
    if width >= 32 {
        return Err(Unfamiliar);
    }
    let mut values: Vec<V> = Vec::with_capacity(count);
    let mut highest = 0;
    each_piece(bytes, width, count, |piece| {
        match piece {
            HybridPiece::Run(index, length) => {
                let index = i32::try_from(index).map_err(|_| Unfamiliar)?;
                highest = highest.max(index);
                values.resize(values.len() + length, of(index));
            }
            HybridPiece::Bits(_, length) if width == 0 => values.resize(values.len() + length, of(0)),
            HybridPiece::Bits(bits, length) => {
                let mut left = length;
                let mut buffer = [0; GROUPS_AT_ONCE * GROUP];
                for bits in bits.chunks(GROUPS_AT_ONCE * width) {
                    UNPACK_SLOTS[width](bits, &mut buffer);
                    // The padding after the last number need not be a valid index.
                    let positions = &buffer[..left.min(bits.len() / width * GROUP)];
                    highest = positions.iter().fold(highest, |highest, index| highest.max(*index));
                    values.extend(positions.iter().map(|index| of(*index)));
                    left -= positions.len();
                }
            }
        }
        Ok(())
    })?;
    if values.len() == count && (count == 0 || highest < limit) { Ok(values) } else { Err(Unfamiliar) }
}

/// How many groups are unpacked between two checks of their values.
const GROUPS_AT_ONCE: usize = 32;

/// Unpacks numbers of `width` bits, at least 1 and at most 64, from whole groups; `numbers` is long enough for them.
fn unpack(packed: &[u8], width: usize, numbers: &mut [u64]) {
    debug_assert!(packed.len().is_multiple_of(width) && packed.len() / width * GROUP <= numbers.len());
    UNPACK[width](packed, numbers);
}

type Unpack<N> = fn(&[u8], &mut [N]);

/// By width: a loop whose shifts the compiler knows takes a fraction of the time of one for all widths.
static UNPACK: [Unpack<u64>; 65] = {
    macro_rules! of_each {
        ($($width:literal)*) => { [|_, _| (), $(|packed, numbers| unpack_groups::<$width, _>(packed, numbers, |n| n)),*] };
    }
    of_each!(
        1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31 32
        33 34 35 36 37 38 39 40 41 42 43 44 45 46 47 48 49 50 51 52 53 54 55 56 57 58 59 60 61 62 63 64
    )
};

/// Like `UNPACK`, for numbers of less than 32 bits, which can be compared several at a time in that type.
static UNPACK_SLOTS: [Unpack<i32>; 32] = {
    macro_rules! of_each {
        ($($width:literal)*) => { [|_, _| (), $(|packed, numbers| unpack_groups::<$width, _>(packed, numbers, low_half)),*] };
    }
    of_each!(1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31)
};

/// By width, like `UNPACK`: the wrapping sum of whole groups.
static SUM: [fn(&[u8]) -> u64; 65] = {
    macro_rules! of_each {
        ($($width:literal)*) => { [|_| 0, $(sum_groups::<$width>),*] };
    }
    of_each!(
        1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31 32
        33 34 35 36 37 38 39 40 41 42 43 44 45 46 47 48 49 50 51 52 53 54 55 56 57 58 59 60 61 62 63 64
    )
};

fn sum_groups<const WIDTH: usize>(packed: &[u8]) -> u64 {
    let mut sum = 0;
    for group in packed.as_chunks::<WIDTH>().0 {
        sum = unpacked_group(group, WIDTH).iter().fold(sum, |sum: u64, number| sum.wrapping_add(*number));
    }
    sum
}

fn low_half(number: u64) -> i32 {
    let [a, b, c, d, ..] = number.to_le_bytes();
    i32::from_le_bytes([a, b, c, d])
}

#[inline(always)]
fn unpack_groups<const WIDTH: usize, N>(packed: &[u8], numbers: &mut [N], of: impl Fn(u64) -> N) {
    for (group, numbers) in packed.as_chunks::<WIDTH>().0.iter().zip(numbers.as_chunks_mut::<GROUP>().0) {
        *numbers = unpacked_group(group, WIDTH).map(&of);
    }
}

/// Eight numbers of `width` bits, at least 1 and at most 64, from `width` bytes.
#[inline(always)]
fn unpacked_group(bytes: &[u8], width: usize) -> [u64; GROUP] {
    debug_assert_eq!(bytes.len(), width);
    let mask = u64::MAX >> (64 - width);
    let mut numbers = [0; GROUP];
    if width < 8 {
        let word = little_endian(bytes);
        for (index, number) in numbers.iter_mut().enumerate() {
            *number = word >> (index * width) & mask;
        }
    } else if width <= 56 {
        // A number is read with all bytes around it; the window of the last ones ends with the group.
        for (index, number) in numbers.iter_mut().enumerate() {
            let bit = index * width;
            let start = (bit / 8).min(width - 8);
            let window = bytes[start..].first_chunk::<8>().expect("it begins eight bytes before the end");
            *number = u64::from_le_bytes(*window) >> (bit - start * 8) & mask;
        }
    } else {
        for (index, number) in numbers.iter_mut().enumerate() {
            let bit = index * width;
            let start = (bit / 8).min(width - 16);
            let window = bytes[start..].first_chunk::<16>().expect("it begins sixteen bytes before the end");
            let window = (u128::from_le_bytes(*window) >> (bit - start * 8)).to_le_bytes();
            *number = u64::from_le_bytes(*window.first_chunk().expect("it is as long")) & mask;
        }
    }
    numbers
}

#[cfg(test)]
mod tests;
