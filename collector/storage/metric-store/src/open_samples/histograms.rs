//! Packs one histogram into bytes: one or two for each bucket instead of sixteen.
//!
//! A packed histogram does not depend on other samples, so they can be sorted before any is unpacked.

use super::{put_zigzag, take_byte, take_double, take_zigzag};
use engine::series::{RESET_HINTS, are_same_bounds, hint_number, scaled, unscaled};
use model::{Bucket, BucketLayout, NativeHistogram};
use std::sync::Arc;

/// The flags beside the number of the reset hint.
const IS_CUSTOM: u8 = 0x10;
const HAS_THRESHOLD: u8 = 0x20;
const HINT_MASK: u8 = 0x0f;

/// A count is a tag with two flags below it. Its bucket does not follow the previous one, so its index is written too.
const HAS_INDEX: i64 = 1;
/// It is no whole number, so its bits are written. Otherwise the tag holds its difference from the previous count.
const HAS_BITS: i64 = 2;
const FLAG_BITS: u32 = 2;

/// Packs a histogram. Its custom bounds are added to `bounds`, unless they are the last ones there.
pub(super) fn put_histogram(out: &mut Vec<u8>, histogram: &NativeHistogram, bounds: &mut Vec<Arc<[f64]>>) {
    let hint = hint_number(histogram.reset_hint);
    match &histogram.layout {
        BucketLayout::Custom(custom_bounds) => {
            if !bounds.last().is_some_and(|last| are_same_bounds(last, custom_bounds)) {
                bounds.push(custom_bounds.clone());
            }
            out.push(hint | IS_CUSTOM);
            put_length(out, bounds.len() - 1);
        }
        BucketLayout::Exponential { scale, zero_threshold } if zero_threshold.to_bits() == 0 => {
            out.extend([hint, scale.cast_unsigned()]);
        }
        BucketLayout::Exponential { scale, zero_threshold } => {
            out.extend([hint | HAS_THRESHOLD, scale.cast_unsigned()]);
            out.extend(zero_threshold.to_le_bytes());
        }
    }
    out.extend(histogram.sum.to_le_bytes());
    let totals = [Bucket { index: 1, count: histogram.zero_count }, Bucket { index: 2, count: histogram.count }];
    for buckets in [&totals[..], &histogram.positive, &histogram.negative] {
        put_buckets(out, buckets);
    }
}

/// The histogram at the front of `rest`.
pub(super) fn take_histogram(mut rest: &[u8], bounds: &[Arc<[f64]>]) -> NativeHistogram {
    let rest = &mut rest;
    let flags = take_byte(rest);
    let layout = if flags & IS_CUSTOM != 0 {
        BucketLayout::Custom(bounds[take_length(rest)].clone())
    } else {
        BucketLayout::Exponential {
            scale: take_byte(rest).cast_signed(),
            zero_threshold: if flags & HAS_THRESHOLD != 0 { take_double(rest) } else { 0.0 },
        }
    };
    let reset_hint = RESET_HINTS[usize::from(flags & HINT_MASK)];
    let sum = take_double(rest);
    let [totals, positive, negative] = [(); 3].map(|()| take_buckets(rest));
    NativeHistogram { reset_hint, layout, count: totals[1].count, sum, zero_count: totals[0].count, positive, negative }
}

fn put_buckets(out: &mut Vec<u8>, buckets: &[Bucket]) {
    put_length(out, buckets.len());
    let mut last_index = 0i32;
    let mut last_count = 0;
    for Bucket { index, count } in buckets {
        let step = index.wrapping_sub(std::mem::replace(&mut last_index, *index));
        let whole = scaled(*count, 0);
        let tag = whole.map_or(HAS_BITS, |whole| (whole - std::mem::replace(&mut last_count, whole)) << FLAG_BITS);
        put_zigzag(out, if step == 1 { tag } else { tag | HAS_INDEX });
        if step != 1 {
            put_zigzag(out, step.into());
        }
        if whole.is_none() {
            out.extend(count.to_le_bytes());
        }
    }
}

fn take_buckets(rest: &mut &[u8]) -> Vec<Bucket> {
    let mut index = 0i32;
    let mut whole = 0;
    let buckets = (0..take_length(rest)).map(|_| {
        let tag = take_zigzag(rest);
        let step = if tag & HAS_INDEX != 0 { take_zigzag(rest) } else { 1 };
        index = index.wrapping_add(i32::try_from(step).expect("a step was packed from 32 bits"));
        whole += tag >> FLAG_BITS;
        Bucket { index, count: if tag & HAS_BITS != 0 { take_double(rest) } else { unscaled(whole, 0) } }
    });
    buckets.collect()
}

pub(super) fn put_length(out: &mut Vec<u8>, length: usize) {
    put_zigzag(out, (length as u64).cast_signed());
}

pub(super) fn take_length(rest: &mut &[u8]) -> usize {
    usize::try_from(take_zigzag(rest)).expect("a length was packed")
}
