//! The unsealed samples of one series, packed as they arrive: about 2 bytes each instead of 16.
//!
//! A sample is a tag byte, then its time and value. The time is written only when its distance from the previous one changes.
//! The value is written as a difference of integers when both values are short decimals, and otherwise with all its bits.
//! Samples may arrive in any order; unpacking sorts them.

use parts::series::{EXPONENT_MAX, scaled, unscaled};

/// The samples, and what the next one is compared with.
#[derive(Debug, Clone)]
pub(crate) struct OpenSamples {
    bytes: Vec<u8>,
    count: u32,
    /// Each time is later than the one before.
    is_rising: bool,
    /// Consecutive values that were not decimals. Such a series is not tested for decimals again and again.
    misses: u8,
    exponent: u8,
    scaled: i64,
    last_bits: u64,
    last_ms: i64,
    step_ms: i64,
    pub(crate) least_ms: i64,
    pub(crate) most_ms: i64,
}

/// The time is written, as the difference between two steps.
const HAS_TIME: u8 = 0x80;
/// The forms of a value. Omitted, because it equals the previous one.
const SAME: u8 = 0;
/// As a difference to the one before, both with the same exponent.
const DELTA: u8 = 1;
/// An exponent, then the whole number.
const SCALED: u8 = 2;
/// All bits.
const BITS: u8 = 3;
/// The buffer grows by this much. Doubling would leave a quarter of it empty on average.
const GROWTH_BYTES: usize = 32;
/// After this many values that are not decimals, the next ones are not tested.
const MISSES_MAX: u8 = 4;

impl OpenSamples {
    pub(crate) fn new(time_ms: i64, value: f64) -> OpenSamples {
        let mut samples = OpenSamples {
            bytes: Vec::new(),
            count: 0,
            is_rising: true,
            misses: 0,
            exponent: 0,
            scaled: 0,
            last_bits: 0,
            last_ms: 0,
            step_ms: 0,
            least_ms: time_ms,
            most_ms: time_ms,
        };
        samples.push(time_ms, value);
        samples
    }

    /// Its memory on the heap.
    pub(crate) fn heap_bytes(&self) -> usize {
        self.bytes.capacity()
    }

    /// True when this is the sample that came last.
    pub(crate) fn is_repeated(&self, time_ms: i64, value: f64) -> bool {
        self.last_ms == time_ms && self.last_bits == value.to_bits()
    }

    pub(crate) fn push(&mut self, time_ms: i64, value: f64) {
        if self.bytes.capacity() - self.bytes.len() < SAMPLE_BYTES_MAX {
            self.bytes.reserve_exact(GROWTH_BYTES);
        }
        let head = self.bytes.len();
        self.bytes.push(0);
        let step_ms = time_ms.wrapping_sub(self.last_ms);
        if step_ms != self.step_ms {
            put_zigzag(&mut self.bytes, step_ms.wrapping_sub(self.step_ms));
            self.bytes[head] = HAS_TIME;
        }
        self.is_rising &= self.count == 0 || time_ms > self.last_ms;
        (self.last_ms, self.step_ms) = (time_ms, step_ms);
        self.least_ms = self.least_ms.min(time_ms);
        self.most_ms = self.most_ms.max(time_ms);
        let form = self.put_value(value);
        self.bytes[head] |= form;
        self.last_bits = value.to_bits();
        self.count += 1;
    }

    fn put_value(&mut self, value: f64) -> u8 {
        if value.to_bits() == self.last_bits && self.count > 0 {
            return SAME;
        }
        if self.misses < MISSES_MAX {
            if let Some(number) = scaled(value, self.exponent) {
                put_zigzag(&mut self.bytes, number.wrapping_sub(self.scaled));
                (self.scaled, self.misses) = (number, 0);
                return DELTA;
            }
            // Lower exponents are not tried: the next values usually resemble the previous ones.
            let longer =
                (self.exponent + 1..=EXPONENT_MAX).find_map(|exponent| Some((exponent, scaled(value, exponent)?)));
            if let Some((exponent, number)) = longer {
                self.bytes.push(exponent);
                put_zigzag(&mut self.bytes, number);
                (self.exponent, self.scaled, self.misses) = (exponent, number, 0);
                return SCALED;
            }
            self.misses += u8::from(value.is_finite());
        }
        self.bytes.extend_from_slice(&value.to_bits().to_le_bytes());
        BITS
    }

    /// Appends all samples to these lists, sorted by time. Of several with one time, the last arrival wins.
    pub(crate) fn unpack(&self, times_ms: &mut Vec<i64>, values: &mut Vec<f64>) {
        let start = times_ms.len();
        let mut rest = self.bytes.as_slice();
        let (mut last_ms, mut step_ms, mut bits, mut exponent, mut number) = (0i64, 0i64, 0u64, 0u8, 0i64);
        times_ms.reserve(self.count as usize);
        values.reserve(self.count as usize);
        for _ in 0..self.count {
            let head = take_byte(&mut rest);
            if head & HAS_TIME != 0 {
                step_ms = step_ms.wrapping_add(take_zigzag(&mut rest));
            }
            last_ms = last_ms.wrapping_add(step_ms);
            match head & !HAS_TIME {
                SAME => {}
                DELTA => {
                    number = number.wrapping_add(take_zigzag(&mut rest));
                    bits = unscaled(number, exponent).to_bits();
                }
                SCALED => {
                    exponent = take_byte(&mut rest);
                    number = take_zigzag(&mut rest);
                    bits = unscaled(number, exponent).to_bits();
                }
                _ => {
                    let (all, behind) = rest.split_first_chunk().expect("a value was written with all of its bits");
                    (bits, rest) = (u64::from_le_bytes(*all), behind);
                }
            }
            times_ms.push(last_ms);
            values.push(f64::from_bits(bits));
        }
        if !self.is_rising {
            put_in_order(times_ms, values, start);
        }
    }
}

/// A tag, an exponent, and two varints of 64 bits.
const SAMPLE_BYTES_MAX: usize = 22;

/// Sorts the samples from `start` on by time, and keeps the last one of each time.
pub(crate) fn put_in_order(times_ms: &mut Vec<i64>, values: &mut Vec<f64>, start: usize) {
    let mut samples: Vec<(i64, f64)> = times_ms.drain(start..).zip(values.drain(start..)).collect();
    samples.sort_by_key(|(time_ms, _)| *time_ms);
    for (place, (time_ms, value)) in samples.iter().enumerate() {
        if samples.get(place + 1).is_none_or(|(next_ms, _)| next_ms != time_ms) {
            times_ms.push(*time_ms);
            values.push(*value);
        }
    }
}

fn put_zigzag(out: &mut Vec<u8>, number: i64) {
    let mut number = ((number << 1) ^ (number >> 63)).cast_unsigned();
    while number >= 0x80 {
        out.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    out.push(number.to_le_bytes()[0]);
}

fn take_byte(rest: &mut &[u8]) -> u8 {
    let (byte, behind) = rest.split_first().expect("as many samples were packed as are counted");
    *rest = behind;
    *byte
}

fn take_zigzag(rest: &mut &[u8]) -> i64 {
    let (mut number, mut shift) = (0u64, 0);
    loop {
        let byte = take_byte(rest);
        number |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return (number >> 1).cast_signed() ^ -(number & 1).cast_signed();
        }
        shift += 7;
    }
}

#[cfg(test)]
mod tests;
