//! The bytes of recorded changes. Numbers have fixed widths, because the object that carries them is compressed.
//!
//! The bytes come from another process, so a reader checks every length and returns `None` where they do not fit.

use super::MetricDescription;
use basics::{ByteReader, TenantId};
use engine::series::{RESET_HINTS, hint_number};
use model::limits::HISTOGRAM_BUCKETS_MAX;
use model::{Bucket, BucketLayout, Exemplar, LabelSet, NativeHistogram};
use std::borrow::Cow;
use std::sync::Arc;

/// One step in the life of heads.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Frame<'a> {
    /// An empty head replaces all heads of this base or a later one.
    Begin { base: u64, follows_gap: bool },
    /// Encoded [`Change`]s of one tenant in a head.
    Samples { base: u64, tenant: TenantId, changes: &'a [u8] },
    /// Samples were not recorded, from here until a head begins.
    Gap,
    /// The head of this base is being filled from the write-ahead log, or has been.
    Replay { base: u64, is_running: bool },
    /// All descriptions of a tenant's metrics.
    Descriptions { tenant: TenantId, descriptions: Vec<MetricDescription> },
}

/// One write to a head. A slot stands for one series as long as that head lives.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Change<'a> {
    Series { slot: u32, labels: Cow<'a, LabelSet> },
    Float { slot: u32, time_ms: i64, start_ms: i64, value: f64 },
    Histogram { slot: u32, time_ms: i64, start_ms: i64, value: Cow<'a, Arc<NativeHistogram>> },
    Exemplar { slot: u32, exemplar: Cow<'a, Exemplar> },
}

const BEGIN: u8 = 1;
const SAMPLES: u8 = 2;
const GAP: u8 = 3;
const DESCRIPTIONS: u8 = 4;
const REPLAY: u8 = 5;

const SERIES: u8 = 1;
const FLOAT: u8 = 2;
const FLOAT_WITH_START: u8 = 3;
const HISTOGRAM: u8 = 4;
const EXEMPLAR: u8 = 5;

const EXPONENTIAL: u8 = 0;
const CUSTOM: u8 = 1;

impl Frame<'_> {
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        match self {
            Frame::Begin { base, follows_gap } => put(out, &[&[BEGIN], &base.to_le_bytes(), &[u8::from(*follows_gap)]]),
            Frame::Samples { base, tenant, changes } => {
                put(out, &[&[SAMPLES], &base.to_le_bytes(), &tenant.0.to_le_bytes()]);
                put_bytes(out, changes);
            }
            Frame::Gap => out.push(GAP),
            Frame::Replay { base, is_running } => put(out, &[&[REPLAY], &base.to_le_bytes(), &[u8::from(*is_running)]]),
            Frame::Descriptions { tenant, descriptions } => {
                put(out, &[&[DESCRIPTIONS], &tenant.0.to_le_bytes(), &length(descriptions.len())]);
                for MetricDescription { name, kind, unit, help } in descriptions {
                    [name, kind, unit, help].into_iter().for_each(|text| put_bytes(out, text.as_bytes()));
                }
            }
        }
    }
}

pub(crate) fn read_frame<'a>(input: &mut ByteReader<'a>) -> Option<Frame<'a>> {
    Some(match input.u8()? {
        BEGIN => Frame::Begin { base: input.u64()?, follows_gap: input.u8()? != 0 },
        SAMPLES => Frame::Samples { base: input.u64()?, tenant: TenantId(input.u32()?), changes: bytes(input)? },
        GAP => Frame::Gap,
        REPLAY => Frame::Replay { base: input.u64()?, is_running: input.u8()? != 0 },
        DESCRIPTIONS => {
            let tenant = TenantId(input.u32()?);
            let descriptions = list(input, usize::MAX, |input| {
                let mut next = || text(input).map(Box::from);
                Some(MetricDescription { name: next()?, kind: next()?, unit: next()?, help: next()? })
            })?;
            Frame::Descriptions { tenant, descriptions }
        }
        _ => return None,
    })
}

impl Change<'_> {
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        match self {
            Change::Series { slot, labels } => {
                put(out, &[&[SERIES], &slot.to_le_bytes()]);
                put_labels(out, labels);
            }
            Change::Float { slot, time_ms, start_ms: 0, value } => {
                put(out, &[&[FLOAT], &slot.to_le_bytes(), &time_ms.to_le_bytes(), &value.to_le_bytes()]);
            }
            Change::Float { slot, time_ms, start_ms, value } => {
                put(out, &[&[FLOAT_WITH_START], &slot.to_le_bytes(), &time_ms.to_le_bytes()]);
                put(out, &[&start_ms.to_le_bytes(), &value.to_le_bytes()]);
            }
            Change::Histogram { slot, time_ms, start_ms, value } => {
                put(out, &[&[HISTOGRAM], &slot.to_le_bytes(), &time_ms.to_le_bytes(), &start_ms.to_le_bytes()]);
                put_histogram(out, value);
            }
            Change::Exemplar { slot, exemplar } => {
                let Exemplar { time_ms, value, labels } = &**exemplar;
                put(out, &[&[EXEMPLAR], &slot.to_le_bytes(), &time_ms.to_le_bytes(), &value.to_le_bytes()]);
                put_labels(out, labels);
            }
        }
    }
}

pub(crate) fn read_change(input: &mut ByteReader<'_>) -> Option<Change<'static>> {
    let (kind, slot) = (input.u8()?, input.u32()?);
    Some(match kind {
        SERIES => Change::Series { slot, labels: Cow::Owned(labels(input)?) },
        FLOAT => Change::Float { slot, time_ms: input.i64()?, start_ms: 0, value: float(input)? },
        FLOAT_WITH_START => Change::Float { slot, time_ms: input.i64()?, start_ms: input.i64()?, value: float(input)? },
        HISTOGRAM => {
            let (time_ms, start_ms) = (input.i64()?, input.i64()?);
            Change::Histogram { slot, time_ms, start_ms, value: Cow::Owned(Arc::new(histogram(input)?)) }
        }
        EXEMPLAR => {
            let exemplar = Exemplar { time_ms: input.i64()?, value: float(input)?, labels: labels(input)? };
            Change::Exemplar { slot, exemplar: Cow::Owned(exemplar) }
        }
        _ => return None,
    })
}

fn put_histogram(out: &mut Vec<u8>, histogram: &NativeHistogram) {
    let NativeHistogram { reset_hint, layout, count, sum, zero_count, positive, negative } = histogram;
    put(out, &[&[hint_number(*reset_hint)], &count.to_le_bytes(), &sum.to_le_bytes(), &zero_count.to_le_bytes()]);
    match layout {
        BucketLayout::Exponential { scale, zero_threshold } => {
            put(out, &[&[EXPONENTIAL], &scale.to_le_bytes(), &zero_threshold.to_le_bytes()]);
        }
        BucketLayout::Custom(bounds) => {
            put(out, &[&[CUSTOM], &length(bounds.len())]);
            bounds.iter().for_each(|bound| out.extend(bound.to_le_bytes()));
        }
    }
    for buckets in [positive, negative] {
        out.extend(length(buckets.len()));
        buckets.iter().for_each(|bucket| put(out, &[&bucket.index.to_le_bytes(), &bucket.count.to_le_bytes()]));
    }
}

fn histogram(input: &mut ByteReader<'_>) -> Option<NativeHistogram> {
    let reset_hint = *RESET_HINTS.get(usize::from(input.u8()?))?;
    let (count, sum, zero_count) = (float(input)?, float(input)?, float(input)?);
    let layout = match input.u8()? {
        EXPONENTIAL => BucketLayout::Exponential { scale: input.u8()?.cast_signed(), zero_threshold: float(input)? },
        CUSTOM => BucketLayout::Custom(list(input, HISTOGRAM_BUCKETS_MAX, float)?.into()),
        _ => return None,
    };
    let bucket = |input: &mut ByteReader<'_>| Some(Bucket { index: input.u32()?.cast_signed(), count: float(input)? });
    let (positive, negative) =
        (list(input, HISTOGRAM_BUCKETS_MAX, bucket)?, list(input, HISTOGRAM_BUCKETS_MAX, bucket)?);
    Some(NativeHistogram { reset_hint, layout, count, sum, zero_count, positive, negative })
}

fn put_labels(out: &mut Vec<u8>, labels: &LabelSet) {
    out.extend(length(labels.len()));
    for (name, value) in labels.iter() {
        put_bytes(out, name.as_bytes());
        put_bytes(out, value.as_bytes());
    }
}

fn labels(input: &mut ByteReader<'_>) -> Option<LabelSet> {
    list(input, usize::MAX, |input| Some((text(input)?.into(), text(input)?.into()))).map(LabelSet::new)
}

#[inline]
fn put(out: &mut Vec<u8>, pieces: &[&[u8]]) {
    pieces.iter().for_each(|piece| out.extend_from_slice(piece));
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put(out, &[&length(bytes.len()), bytes]);
}

fn length(count: usize) -> [u8; 4] {
    u32::try_from(count).expect("a request is far smaller than 4 GiB").to_le_bytes()
}

fn bytes<'a>(input: &mut ByteReader<'a>) -> Option<&'a [u8]> {
    let count = input.u32()?;
    input.take(count as usize)
}

fn text<'a>(input: &mut ByteReader<'a>) -> Option<&'a str> {
    std::str::from_utf8(bytes(input)?).ok()
}

fn float(input: &mut ByteReader<'_>) -> Option<f64> {
    input.u64().map(f64::from_bits)
}

/// The list grows as its items are read, so a false count allocates nothing.
fn list<T>(input: &mut ByteReader<'_>, count_max: usize, item: fn(&mut ByteReader<'_>) -> Option<T>) -> Option<Vec<T>> {
    let count = Some(input.u32()? as usize).filter(|count| *count <= count_max)?;
    (0..count).map(|_| item(input)).collect()
}
