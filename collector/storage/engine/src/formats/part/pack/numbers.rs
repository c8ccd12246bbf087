//! Numbers as Parquet packs them: runs and groups of bits (RLE hybrid), and differences (DELTA_BINARY_PACKED). What
//! [`packed_numbers`] reads.
//!
//! Source: parquet-format, Encodings.md.
//!
//! [`packed_numbers`]: crate::formats::part::packed_numbers

use arrow_buffer::NullBuffer;
use std::ops::Range;

/// Bit-packed numbers come in groups of this size; a shorter repetition is not encoded as a run.
const GROUP: usize = 8;
/// Differences come in blocks of this size. Each block is divided into miniblocks of one width.
const BLOCK: usize = 128;
const MINIS: usize = 4;
const MINI: usize = BLOCK / MINIS;
const LONG_BLOCK: usize = 8 * BLOCK;
/// Fewer differences are not aligned: zstd's table of codes would cost more than it saves.
const ALIGNED_MIN: usize = 512;
/// Levels are written as runs where a run of values comes at most once in this many records.
const RECORDS_PER_RUN_MIN: usize = 128;

/// A number in groups of seven bits, lowest first.
pub(crate) fn put_varint(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push(low_byte(number) | 0x80);
        number >>= 7;
    }
    out.push(low_byte(number));
}

pub(crate) fn put_zigzag(out: &mut Vec<u8>, number: i64) {
    put_varint(out, ((number << 1) ^ (number >> 63)).cast_unsigned());
}

fn low_byte(number: u64) -> u8 {
    number.to_le_bytes()[0]
}

/// How many bits a number takes.
pub(crate) fn number_width(number: u64) -> u8 {
    u8::try_from(u64::BITS - number.leading_zeros()).expect("a number has 64 bits at most")
}

/// The width of `count` indexes into a dictionary of `distinct` values. Like [`put_aligned_deltas`], it keeps narrow indexes
/// from straddling bytes.
pub(super) fn index_width(distinct: usize, count: usize) -> u8 {
    let width = number_width(distinct.saturating_sub(1) as u64);
    if count < ALIGNED_MIN { width } else { aligned(width) }
}

/// Writes numbers of `width` bits, at most 31: repetitions as runs, all others bit-packed.
pub(crate) fn put_hybrid(out: &mut Vec<u8>, width: u8, numbers: &[u32]) {
    if width == 0 && !numbers.is_empty() {
        // Always a run, however short: readers seldom meet groups of zero bytes.
        return put_varint(out, (numbers.len() as u64) << 1);
    }
    let mut at = 0;
    // The start of the numbers that are waiting to be bit-packed.
    let mut loose = 0;
    while at < numbers.len() {
        let run = numbers[at..].iter().take_while(|number| **number == numbers[at]).count();
        if run >= GROUP {
            put_groups(out, width, &numbers[loose..at]);
            put_varint(out, (run as u64) << 1);
            out.extend(&numbers[at].to_le_bytes()[..usize::from(width).div_ceil(8)]);
            at += run;
            loose = at;
        } else {
            // Groups are whole, but for the last one.
            at = numbers.len().min(at + GROUP);
        }
    }
    put_groups(out, width, &numbers[loose..]);
}

fn put_groups(out: &mut Vec<u8>, width: u8, numbers: &[u32]) {
    if numbers.is_empty() {
        return;
    }
    put_varint(out, (numbers.len().div_ceil(GROUP) as u64) << 1 | 1);
    let end = out.len() + numbers.len().div_ceil(GROUP) * usize::from(width);
    match width {
        8 => out.extend(numbers.iter().map(|number| number.to_le_bytes()[0])),
        _ => put_bits(out, width, numbers.iter().map(|number| u64::from(*number))),
    }
    out.resize(end, 0);
}

/// Bit-packs numbers, the first one in the lowest bits, padded to a whole byte.
fn put_bits(out: &mut Vec<u8>, width: u8, numbers: impl Iterator<Item = u64>) {
    let mut bits = 0u128;
    let mut count = 0;
    for number in numbers {
        bits |= u128::from(number) << count;
        count += u32::from(width);
        if count >= u64::BITS {
            out.extend_from_slice(&bits.to_le_bytes()[..8]);
            bits >>= u64::BITS;
            count -= u64::BITS;
        }
    }
    out.extend_from_slice(&bits.to_le_bytes()[..count.div_ceil(8) as usize]);
}

/// Writes which of these records have a value, with a length prefix.
pub(super) fn put_levels(out: &mut Vec<u8>, nulls: Option<&NullBuffer>, rows: Range<usize>) {
    let start = out.len();
    out.extend([0; 4]);
    match nulls {
        None => {
            put_varint(out, (rows.len() as u64) << 1);
            out.push(1);
        }
        Some(nulls) if has_long_runs(nulls, rows.clone()) => {
            let mut passed = 0;
            for (first, end) in nulls.inner().slice(rows.start, rows.len()).set_slices() {
                put_level_run(out, 0, first - passed);
                put_level_run(out, 1, end - first);
                passed = end;
            }
            put_level_run(out, 0, rows.len() - passed);
        }
        Some(nulls) => {
            put_varint(out, (rows.len().div_ceil(GROUP) as u64) << 1 | 1);
            let levels = nulls.inner().slice(rows.start, rows.len()).sliced();
            out.extend_from_slice(&levels[..rows.len().div_ceil(GROUP)]);
        }
    }
    let length = u32::try_from(out.len() - start - 4).expect("a page has few records");
    out[start..start + 4].copy_from_slice(&length.to_le_bytes());
}

fn has_long_runs(nulls: &NullBuffer, rows: Range<usize>) -> bool {
    nulls.inner().slice(rows.start, rows.len()).set_slices().nth(rows.len() / RECORDS_PER_RUN_MIN).is_none()
}

fn put_level_run(out: &mut Vec<u8>, level: u8, length: usize) {
    if length > 0 {
        put_varint(out, (length as u64) << 1);
        out.push(level);
    }
}

/// Numbers by their differences.
pub(crate) fn put_deltas(out: &mut Vec<u8>, numbers: impl ExactSizeIterator<Item = u64>) {
    put_blocks::<BLOCK>(out, numbers, |width| width);
}

/// Like [`put_deltas`], but narrow differences do not straddle bytes. zstd codes bytes, so it then gives frequent
/// differences fewer bits than their width.
pub(crate) fn put_aligned_deltas(out: &mut Vec<u8>, numbers: &[u64]) {
    put_blocks::<BLOCK>(
        out,
        numbers.iter().copied(),
        if numbers.len() < ALIGNED_MIN { |width| width } else { aligned },
    );
}

/// Like [`put_aligned_deltas`], for differences of a bit or two, beside which the headers of usual blocks would count.
pub(crate) fn put_narrow_deltas(out: &mut Vec<u8>, numbers: &[u64]) {
    put_blocks::<LONG_BLOCK>(out, numbers.iter().copied(), aligned);
}

fn aligned(width: u8) -> u8 {
    if (3..8).contains(&width) { width.next_power_of_two() } else { width }
}

fn put_blocks<const LENGTH: usize>(
    out: &mut Vec<u8>,
    mut numbers: impl ExactSizeIterator<Item = u64>,
    widened: fn(u8) -> u8,
) {
    for number in [LENGTH as u64, MINIS as u64, numbers.len() as u64] {
        put_varint(out, number);
    }
    let Some(first) = numbers.next() else { return put_zigzag(out, 0) };
    put_zigzag(out, first.cast_signed());
    let mut last = first;
    let mut block = [0u64; LENGTH];
    while numbers.len() > 0 {
        let count = numbers.len().min(LENGTH);
        let mut least = i64::MAX;
        let mut most = i64::MIN;
        for (difference, number) in block.iter_mut().zip(numbers.by_ref().take(count)) {
            *difference = number.wrapping_sub(last);
            least = least.min(difference.cast_signed());
            most = most.max(difference.cast_signed());
            last = number;
        }
        put_zigzag(out, least);
        let widths = out.len();
        out.extend([0; MINIS]);
        if least == most {
            continue;
        }
        // The last miniblock is padded with what becomes zeros.
        block[count..].fill(least.cast_unsigned());
        for (number, mini) in block.chunks_exact_mut(LENGTH / MINIS).take(count.div_ceil(LENGTH / MINIS)).enumerate() {
            let mut all = 0;
            for above in &mut *mini {
                *above = above.wrapping_sub(least.cast_unsigned());
                all |= *above;
            }
            let width = widened(number_width(all));
            out[widths + number] = width;
            for some in mini.as_chunks().0 {
                PACK[usize::from(width)](some, out);
            }
        }
    }
}

type Pack = fn(&[u64; MINI], &mut Vec<u8>);

/// By width: a loop whose shifts the compiler knows takes a fraction of the time of one for all widths.
static PACK: [Pack; 65] = {
    macro_rules! of_each {
        ($($width:literal)*) => { [|_, _| (), $(pack_groups::<$width>),*] };
    }
    of_each!(
        1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31 32
        33 34 35 36 37 38 39 40 41 42 43 44 45 46 47 48 49 50 51 52 53 54 55 56 57 58 59 60 61 62 63 64
    )
};

/// Bit-packs numbers of `WIDTH` bits: eight of them take `WIDTH` bytes.
fn pack_groups<const WIDTH: usize>(numbers: &[u64; MINI], out: &mut Vec<u8>) {
    for group in numbers.as_chunks::<GROUP>().0 {
        let mut words = [0u64; GROUP];
        for (index, number) in group.iter().enumerate() {
            let word = index * WIDTH / 64;
            let bit = index * WIDTH % 64;
            words[word] |= number << bit;
            if bit + WIDTH > 64 {
                words[word + 1] |= number >> (64 - bit);
            }
        }
        let bytes = words.map(u64::to_le_bytes);
        out.extend_from_slice(&bytes.as_flattened()[..WIDTH]);
    }
}

#[cfg(test)]
mod tests;
