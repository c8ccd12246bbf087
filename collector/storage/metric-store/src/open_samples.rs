//! The unsealed samples of one series, packed as they arrive: about 2 bytes for a float instead of 16.
//!
//! A sample is a tag byte, then its time, start time and value. The time is written only when its distance from the previous one
//! changes, and the start time only when it changes. A float is written as a difference of integers when both values are short
//! decimals, and otherwise with all its bits. Samples may arrive in any order; unpacking sorts them.

mod exemplars;
mod histograms;

pub(crate) use exemplars::exemplar_bytes;

use engine::series::{
    EXPONENT_MAX, HISTOGRAM_COUNTS, RowKinds, SLICE_COUNTS, SeriesColumns, push_arrival, put_in_order, scaled, unscaled,
};
use exemplars::OpenExemplars;
use histograms::{put_histogram, put_length, take_histogram, take_length};
use model::{Exemplar, NativeHistogram, Sample, SampleValue, Samples};
use std::sync::Arc;

/// The samples, and what the next one is compared with.
#[derive(Debug, Clone)]
pub(crate) struct OpenSamples {
    bytes: Vec<u8>,
    /// Consecutive values that were not decimals. Such a series is not tested for decimals again and again.
    misses: u8,
    exponent: u8,
    /// The last sample is a float, whose bits are `last_bits`.
    ends_with_float: bool,
    /// The distance of the last two times; 0 if it does not fit.
    step_ms: i32,
    scaled: i64,
    last_bits: u64,
    last_ms: i64,
    /// The times of the oldest and newest sample. The first is the greater while there are only exemplars.
    pub(crate) times_ms: (i64, i64),
    extension: Option<Box<Extension>>,
}

/// What a series of floats without start times does not need.
#[derive(Debug, Clone, Default)]
struct Extension {
    last_start_ms: i64,
    /// The times of the oldest and newest histogram.
    histogram_times_ms: Option<(i64, i64)>,
    /// The custom bounds that packed histograms refer to.
    bounds: Vec<Arc<[f64]>>,
    bounds_bytes: usize,
    exemplars: OpenExemplars,
}

/// A sample whose histogram is still packed.
struct PackedSample<'a> {
    time_ms: i64,
    start_ms: i64,
    value: f64,
    /// Empty for a float.
    histogram: &'a [u8],
}

/// The time is written, as the difference between two steps.
const HAS_TIME: u8 = 0x80;
/// The start time is written, as the difference from the previous one.
const HAS_START: u8 = 0x40;
/// The forms of a value. Omitted, because it equals the previous one.
const SAME: u8 = 0;
/// As a difference to the one before, both with the same exponent.
const DELTA: u8 = 1;
/// An exponent, then the whole number.
const SCALED: u8 = 2;
/// All bits.
const BITS: u8 = 3;
/// A length, then a packed histogram.
const HISTOGRAM: u8 = 4;
/// The buffer grows by this much. Doubling would leave a quarter of it empty on average.
const GROWTH_BYTES: usize = 32;
/// After this many values that are not decimals, the next ones are not tested.
const MISSES_MAX: u8 = 4;

impl OpenSamples {
    pub(crate) fn new() -> OpenSamples {
        OpenSamples {
            bytes: Vec::new(),
            misses: 0,
            exponent: 0,
            ends_with_float: false,
            step_ms: 0,
            scaled: 0,
            last_bits: 0,
            last_ms: 0,
            times_ms: (i64::MAX, i64::MIN),
            extension: None,
        }
    }

    /// Its memory on the heap.
    pub(crate) fn heap_bytes(&self) -> usize {
        let Some(extension) = &self.extension else { return self.bytes.capacity() };
        self.bytes.capacity() + size_of::<Extension>() + extension.bounds_bytes + extension.exemplars.heap_bytes
    }

    /// The most memory that [`OpenSamples::unpack`] takes to sort histograms, beside the samples that it returns.
    pub(crate) fn sorting_bytes(&self) -> usize {
        self.extension.as_ref().map_or(0, |_| self.packed().count() * 2 * size_of::<PackedSample<'_>>())
    }

    /// The columns that a part needs for it.
    pub(crate) fn columns(&self) -> SeriesColumns {
        if self.extension.is_some() { SeriesColumns::Extended } else { SeriesColumns::Basic }
    }

    /// Whether it may hold something of these kinds in a range of time.
    pub(crate) fn meets(&self, kinds: RowKinds, range: (i64, i64)) -> bool {
        let times_ms = if kinds == RowKinds::HISTOGRAMS {
            self.extension.as_ref().and_then(|extension| extension.histogram_times_ms)
        } else {
            Some(self.times_ms)
        };
        let overlaps = |(least_ms, most_ms): (i64, i64)| least_ms.max(range.0) <= most_ms.min(range.1);
        (kinds.meets(RowKinds::SAMPLES) && times_ms.is_some_and(overlaps))
            || (kinds.meets(RowKinds::EXEMPLARS) && self.exemplars(range).next().is_some())
    }

    /// The exemplars in a range of time, both ends included, oldest first.
    pub(crate) fn exemplars(&self, range: (i64, i64)) -> impl Iterator<Item = &Exemplar> {
        self.extension.iter().flat_map(move |extension| extension.exemplars.within(range.0, range.1))
    }

    /// Adds an exemplar. Returns whether there is one more than before.
    pub(crate) fn push_exemplar(&mut self, exemplar: &Exemplar) -> bool {
        let exemplars = &mut self.extension.get_or_insert_default().exemplars;
        let before = exemplars.count;
        exemplars.push(exemplar);
        exemplars.count > before
    }

    /// Adds a sample. False when it is the float that came last, which is not stored again.
    #[inline]
    pub(crate) fn push(&mut self, Sample { time_ms, start_ms, value }: Sample<'_>) -> bool {
        let last_start_ms = self.extension.as_ref().map_or(0, |extension| extension.last_start_ms);
        let is_same = matches!(value, SampleValue::Float(value) if value.to_bits() == self.last_bits);
        if self.last_ms == time_ms && is_same && self.ends_with_float && start_ms == last_start_ms {
            return false;
        }
        if self.bytes.capacity() - self.bytes.len() < SAMPLE_BYTES_MAX {
            self.bytes.reserve_exact(GROWTH_BYTES);
        }
        let head = self.bytes.len();
        self.bytes.push(0);
        let step_ms = time_ms.wrapping_sub(self.last_ms);
        if step_ms != i64::from(self.step_ms) {
            put_zigzag(&mut self.bytes, step_ms.wrapping_sub(self.step_ms.into()));
            self.bytes[head] = HAS_TIME;
        }
        self.last_ms = time_ms;
        self.step_ms = i32::try_from(step_ms).unwrap_or(0);
        self.times_ms = (self.times_ms.0.min(time_ms), self.times_ms.1.max(time_ms));
        if start_ms != last_start_ms {
            self.bytes.reserve_exact(GROWTH_BYTES);
            put_zigzag(&mut self.bytes, start_ms.wrapping_sub(last_start_ms));
            self.bytes[head] |= HAS_START;
            self.extension.get_or_insert_default().last_start_ms = start_ms;
        }
        self.ends_with_float = matches!(value, SampleValue::Float(_));
        self.bytes[head] |= match value {
            SampleValue::Float(value) => {
                let form = self.put_value(value);
                self.last_bits = value.to_bits();
                form
            }
            SampleValue::Histogram(histogram) => self.put_histogram(time_ms, histogram),
        };
        true
    }

    fn put_histogram(&mut self, time_ms: i64, histogram: &NativeHistogram) -> u8 {
        let extension = self.extension.get_or_insert_default();
        let (least_ms, most_ms) = extension.histogram_times_ms.unwrap_or((time_ms, time_ms));
        extension.histogram_times_ms = Some((least_ms.min(time_ms), most_ms.max(time_ms)));
        let mut packed = Vec::with_capacity(2 * (GROWTH_BYTES + histogram.bucket_count()));
        let known = extension.bounds.len();
        put_histogram(&mut packed, histogram, &mut extension.bounds);
        extension.bounds_bytes += extension.bounds.get(known).map_or(0, |bounds| GROWTH_BYTES + size_of_val(&**bounds));
        // With room for the length, and for the time of the next sample.
        let needed = packed.len() + 2 * GROWTH_BYTES;
        if self.bytes.capacity() - self.bytes.len() < needed {
            self.bytes.reserve_exact(needed.max(self.bytes.len() / 4));
        }
        put_length(&mut self.bytes, packed.len());
        self.bytes.extend(packed);
        HISTOGRAM
    }

    fn put_value(&mut self, value: f64) -> u8 {
        if value.to_bits() == self.last_bits {
            return SAME;
        }
        if self.misses < MISSES_MAX {
            if let Some(number) = scaled(value, self.exponent) {
                put_zigzag(&mut self.bytes, number.wrapping_sub(self.scaled));
                self.scaled = number;
                self.misses = 0;
                return DELTA;
            }
            // Lower exponents are not tried: the next values usually resemble the previous ones.
            let longer =
                (self.exponent + 1..=EXPONENT_MAX).find_map(|exponent| Some((exponent, scaled(value, exponent)?)));
            if let Some((exponent, number)) = longer {
                self.bytes.push(exponent);
                put_zigzag(&mut self.bytes, number);
                self.exponent = exponent;
                self.scaled = number;
                self.misses = 0;
                return SCALED;
            }
            self.misses += u8::from(value.is_finite());
        }
        self.bytes.extend_from_slice(&value.to_bits().to_le_bytes());
        BITS
    }

    /// The samples in order of arrival.
    fn packed(&self) -> PackedSamples<'_> {
        PackedSamples { rest: &self.bytes, ..PackedSamples::default() }
    }

    /// For reading one range of time after another, in ascending order.
    pub(crate) fn ranges(&self) -> SampleRanges<'_> {
        SampleRanges { open: self, unread: self.packed(), lateness_ms: i64::MAX }
    }

    /// The times of all samples, in order of arrival.
    pub(crate) fn each_time(&self) -> impl Iterator<Item = i64> {
        self.packed().map(|sample| sample.time_ms)
    }

    /// Calls `each` with the samples in a range, both ends included: sorted by time, one for each time, and in slices of
    /// bounded memory. `slice` is the buffer.
    pub(crate) fn unpack<E>(
        &self,
        first_ms: i64,
        last_ms: i64,
        slice: &mut Samples,
        each: &mut dyn FnMut(&Samples) -> Result<(), E>,
    ) -> Result<(), E> {
        self.ranges().unpack(first_ms, last_ms, slice, each)
    }
}

/// Unpacks ranges of time in ascending order. A series that was imported has many days, and each day is a part of its own.
pub(crate) struct SampleRanges<'a> {
    open: &'a OpenSamples,
    /// All samples before these are older than the last range.
    unread: PackedSamples<'a>,
    /// No sample is older than one that arrived before it by more than this.
    lateness_ms: i64,
}

impl SampleRanges<'_> {
    /// Reads all times once, so that each range then reads only as far as it must.
    pub(crate) fn measure_lateness(&mut self) {
        let mut newest_ms = i64::MIN;
        self.lateness_ms = 0;
        for time_ms in self.open.each_time() {
            newest_ms = newest_ms.max(time_ms);
            self.lateness_ms = self.lateness_ms.max(newest_ms.saturating_sub(time_ms));
        }
    }

    /// Like [`OpenSamples::unpack`].
    pub(crate) fn unpack<E>(
        &mut self,
        first_ms: i64,
        last_ms: i64,
        slice: &mut Samples,
        each: &mut dyn FnMut(&Samples) -> Result<(), E>,
    ) -> Result<(), E> {
        slice.clear();
        let mut ahead = self.unread.clone();
        while ahead.next().is_some_and(|sample| sample.time_ms < first_ms) {
            self.unread = ahead.clone();
        }
        let is_wanted = |sample: &PackedSample<'_>| (first_ms..=last_ms).contains(&sample.time_ms);
        let end_ms = if self.lateness_ms == i64::MAX { i64::MAX } else { last_ms.saturating_add(self.lateness_ms) };
        let candidates = self.unread.clone().take_while(|sample| sample.time_ms <= end_ms);
        let Some(extension) = &self.open.extension else {
            for sample in candidates {
                if is_wanted(&sample) {
                    slice.times_ms.push(sample.time_ms);
                    slice.values.push(sample.value);
                }
            }
            put_in_order(slice);
            return each(slice);
        };
        let mut wanted: Vec<PackedSample<'_>> = candidates.filter(is_wanted).collect();
        let mut counts: usize = 0;
        wanted.sort_by_key(|sample| sample.time_ms);
        for PackedSample { time_ms, start_ms, value, histogram } in wanted {
            if counts >= SLICE_COUNTS && slice.times_ms.last() != Some(&time_ms) {
                each(slice)?;
                slice.clear();
                counts = 0;
            }
            let histogram = (!histogram.is_empty()).then(|| Arc::new(take_histogram(histogram, &extension.bounds)));
            counts += histogram.as_ref().map_or(0, |histogram| HISTOGRAM_COUNTS + histogram.bucket_count());
            let value = histogram.as_ref().map_or(SampleValue::Float(value), SampleValue::Histogram);
            push_arrival(slice, Sample { time_ms, start_ms, value });
        }
        each(slice)
    }
}

/// The bytes that are still to be read, and what their next sample is compared with.
#[derive(Clone, Default)]
struct PackedSamples<'a> {
    rest: &'a [u8],
    time_ms: i64,
    step_ms: i64,
    start_ms: i64,
    value: f64,
    exponent: u8,
    number: i64,
}

impl<'a> Iterator for PackedSamples<'a> {
    type Item = PackedSample<'a>;

    // As a call for each sample it takes a quarter of a query over floats.
    #[inline(always)]
    fn next(&mut self) -> Option<PackedSample<'a>> {
        let rest = &mut self.rest;
        let head = *rest.split_off_first()?;
        if head & HAS_TIME != 0 {
            self.step_ms = self.step_ms.wrapping_add(take_zigzag(rest));
        }
        self.time_ms = self.time_ms.wrapping_add(self.step_ms);
        self.step_ms = i32::try_from(self.step_ms).unwrap_or(0).into();
        if head & HAS_START != 0 {
            self.start_ms = self.start_ms.wrapping_add(take_zigzag(rest));
        }
        let mut histogram: &[u8] = &[];
        match head & !(HAS_TIME | HAS_START) {
            SAME => {}
            DELTA => {
                self.number = self.number.wrapping_add(take_zigzag(rest));
                self.value = unscaled(self.number, self.exponent);
            }
            SCALED => {
                self.exponent = take_byte(rest);
                self.number = take_zigzag(rest);
                self.value = unscaled(self.number, self.exponent);
            }
            BITS => self.value = take_double(rest),
            _ => {
                let length = take_length(rest);
                (histogram, *rest) = rest.split_at(length);
            }
        }
        Some(PackedSample { time_ms: self.time_ms, start_ms: self.start_ms, value: self.value, histogram })
    }
}

/// A tag, an exponent, and two varints of 64 bits.
const SAMPLE_BYTES_MAX: usize = 22;

fn put_zigzag(out: &mut Vec<u8>, number: i64) {
    let mut number = ((number << 1) ^ (number >> 63)).cast_unsigned();
    while number >= 0x80 {
        out.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    out.push(number.to_le_bytes()[0]);
}

fn take_byte(rest: &mut &[u8]) -> u8 {
    let (byte, behind) = rest.split_first().expect("a sample was packed whole");
    *rest = behind;
    *byte
}

fn take_double(rest: &mut &[u8]) -> f64 {
    let (bytes, behind) = rest.split_first_chunk().expect("a value was written with all of its bits");
    *rest = behind;
    f64::from_le_bytes(*bytes)
}

#[inline]
fn take_zigzag(rest: &mut &[u8]) -> i64 {
    let mut number = 0u64;
    let mut shift = 0;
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
