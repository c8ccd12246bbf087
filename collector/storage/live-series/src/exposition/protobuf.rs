//! Series in the protobuf format of Prometheus: messages `io.prometheus.client.MetricFamily`, each after its length.
//!
//! A native histogram has its classic buckets too; the scraper chooses. A message begins with its length, so a family
//! that takes several steps is several messages. So is one with both kinds of histograms: Prometheus 2 decides the kind
//! by the first series of a message.

use super::{FamilyWriter, LIMIT_HELP, LIMIT_NAME, ShownSeries, TARGET_HELP, cumulative, declared_unit};
use crate::labels::{pairs, unescaped};
use crate::native::Native;
use crate::numbers;
use crate::series::{Histogram, SeriesValue};
use crate::table::{Family, FamilyKind, Source};
use codecs::{MessageWriter, OpenMessage};
use model::{PointExemplar, SummaryPoint};
use std::ops::RangeInclusive;

/// The scales that Prometheus accepts. A finer histogram is lowered, and a coarser one has only its classic buckets.
const SCHEMAS: RangeInclusive<i8> = -4..=8;
/// A scraper adds up the buckets in 63 bits, and fails the whole scrape when they do not make the count.
const BUCKET_COUNT_MAX: u64 = 1 << 50;

mod family {
    pub(super) const NAME: u32 = 1;
    pub(super) const HELP: u32 = 2;
    pub(super) const TYPE: u32 = 3;
    pub(super) const METRIC: u32 = 4;
    pub(super) const UNIT: u32 = 5;
}
mod metric {
    pub(super) const LABEL: u32 = 1;
    pub(super) const GAUGE: u32 = 2;
    pub(super) const COUNTER: u32 = 3;
    pub(super) const SUMMARY: u32 = 4;
    pub(super) const HISTOGRAM: u32 = 7;
}
/// A gauge has only the value.
mod counter {
    pub(super) const VALUE: u32 = 1;
    pub(super) const EXEMPLAR: u32 = 2;
    pub(super) const CREATED: u32 = 3;
}
mod summary {
    pub(super) const COUNT: u32 = 1;
    pub(super) const SUM: u32 = 2;
    pub(super) const QUANTILE: u32 = 3;
    pub(super) const CREATED: u32 = 4;
}
mod histogram {
    pub(super) const COUNT: u32 = 1;
    pub(super) const SUM: u32 = 2;
    pub(super) const BUCKET: u32 = 3;
    pub(super) const SCHEMA: u32 = 5;
    pub(super) const ZERO_THRESHOLD: u32 = 6;
    pub(super) const ZERO_COUNT: u32 = 7;
    /// The spans, and the deltas.
    pub(super) const NEGATIVE: [u32; 2] = [9, 10];
    pub(super) const POSITIVE: [u32; 2] = [12, 13];
    pub(super) const CREATED: u32 = 15;
    pub(super) const EXEMPLARS: u32 = 16;
}

/// Writes one step of a scrape.
pub(super) struct ProtobufWriter<'a> {
    out: MessageWriter<'a>,
    /// The message that takes the next series, and whether its series are native histograms.
    open: Option<(OpenMessage, bool)>,
}

impl<'a> ProtobufWriter<'a> {
    pub(super) fn new(out: &'a mut Vec<u8>) -> ProtobufWriter<'a> {
        ProtobufWriter { out: MessageWriter::new(out), open: None }
    }

    /// Ends the open message.
    pub(super) fn end(&mut self) {
        if let Some((open, _)) = self.open.take() {
            self.out.end_short(open);
        }
    }

    fn begin(&mut self, family: &Family) -> OpenMessage {
        self.end();
        let open = self.out.begin_delimited(1_000);
        self.out.bytes(family::NAME, family.name.as_bytes());
        self.out.bytes(family::HELP, family.help.as_bytes());
        let kind = match family.kind {
            FamilyKind::Counter => 0,
            FamilyKind::Gauge => 1,
            FamilyKind::Summary => 2,
            FamilyKind::Histogram => 4,
        };
        self.out.varint(family::TYPE, kind);
        if let Some(unit) = declared_unit(family) {
            self.out.bytes(family::UNIT, unit.as_bytes());
        }
        open
    }

    /// Writes a gauge whose series, given by their labels, are all 1.
    fn ones<'l>(&mut self, name: &str, help: &str, labels: impl Iterator<Item = (&'l str, &'l str)>) {
        let family = Family::new(name.into(), FamilyKind::Gauge, "".into(), help.into());
        self.end();
        for (source, labels) in labels {
            let value = &SeriesValue::Number(1.0, None);
            self.series(&family, &ShownSeries { source, labels, value, classic: None, since_ms: 0 });
        }
    }
}

impl FamilyWriter for ProtobufWriter<'_> {
    fn header(&mut self, _: &Family) {
        self.end();
    }

    fn series(&mut self, family: &Family, series: &ShownSeries<'_>) {
        let native = match series.value {
            SeriesValue::Native(native) if native.scale() >= *SCHEMAS.start() => Some(&**native),
            _ => None,
        };
        if self.open.as_ref().is_none_or(|(_, is_native)| *is_native != native.is_some()) {
            self.open = Some((self.begin(family), native.is_some()));
        }
        nested(&mut self.out, family::METRIC, |out| {
            for (name, value) in pairs(series.source).chain(pairs(series.labels)) {
                write_label(out, metric::LABEL, name, &unescaped(value));
            }
            match series.value {
                SeriesValue::Ended => {}
                SeriesValue::Number(value, _) if family.kind != FamilyKind::Counter => {
                    nested(out, metric::GAUGE, |out| out.fixed64(counter::VALUE, value.to_bits()));
                }
                SeriesValue::Number(value, exemplar) => nested(out, metric::COUNTER, |out| {
                    out.fixed64(counter::VALUE, value.to_bits());
                    if let Some(exemplar) = exemplar {
                        write_exemplar(out, counter::EXEMPLAR, exemplar);
                    }
                    write_time(out, counter::CREATED, series.since_ms.cast_unsigned());
                }),
                SeriesValue::Histogram(_) | SeriesValue::Native(_) => nested(out, metric::HISTOGRAM, |out| {
                    let count = series.classic.map_or(0, |classic| write_classic(out, classic));
                    let count = native.map_or(count, |native| write_native(out, native));
                    out.varint(histogram::COUNT, count);
                    write_time(out, histogram::CREATED, series.since_ms.cast_unsigned());
                }),
                SeriesValue::Summary(sent) => nested(out, metric::SUMMARY, |out| {
                    write_summary(out, sent);
                    write_time(out, summary::CREATED, series.since_ms.cast_unsigned());
                }),
            }
        });
    }

    fn targets(&mut self, sources: &[&Source]) {
        self.ones("target_info", TARGET_HELP, sources.iter().map(|source| (&*source.labels, &*source.info)));
    }

    fn limit_reached(&mut self, labels: &str) {
        self.ones(LIMIT_NAME, LIMIT_HELP, [("", labels)].into_iter());
    }
}

/// Writes sum and buckets, and returns the count.
fn write_classic(out: &mut MessageWriter<'_>, classic: &Histogram) -> u64 {
    out.fixed64(histogram::SUM, classic.sum.unwrap_or(f64::NAN).to_bits());
    let mut total = 0;
    for (bound, (count, exemplar)) in classic.bounds.values.iter().chain([&f64::INFINITY]).zip(cumulative(classic)) {
        // The cumulative count, the upper bound and an exemplar.
        nested(out, histogram::BUCKET, |out| {
            out.varint(1, count);
            out.fixed64(2, bound.to_bits());
            if let Some(exemplar) = exemplar {
                write_exemplar(out, 3, exemplar);
            }
        });
        total = count;
    }
    total
}

/// Writes layout, buckets and exemplars, and returns the total of the buckets.
fn write_native(out: &mut MessageWriter<'_>, native: &Native) -> u64 {
    let mut shown = native.histogram.clone();
    shown.reduce_scale(*SCHEMAS.end());
    let mut total = whole_count(shown.zero_count);
    out.zigzag(histogram::SCHEMA, native.scale().min(*SCHEMAS.end()).into());
    out.fixed64(histogram::ZERO_THRESHOLD, shown.layout.zero_threshold().to_bits());
    out.varint(histogram::ZERO_COUNT, total);
    // Without any bucket a scraper would take the histogram for a classic one.
    if shown.bucket_count() == 0 {
        shown.positive.push(model::Bucket { index: 0, count: 0.0 });
    }
    for (buckets, [spans, deltas]) in [(&shown.negative, histogram::NEGATIVE), (&shown.positive, histogram::POSITIVE)] {
        let mut next_index = 0;
        let mut before = 0;
        for run in buckets.chunk_by(|current, next| current.index + 1 == next.index) {
            let first = i64::from(run[0].index);
            // The gap before it, and its length.
            nested(out, spans, |out| {
                out.zigzag(1, first - next_index);
                out.varint(2, run.len() as u64);
            });
            next_index = i64::from(run[run.len() - 1].index) + 1;
        }
        for count in buckets.iter().map(|bucket| whole_count(bucket.count)) {
            out.zigzag(deltas, count.cast_signed() - before);
            before = count.cast_signed();
            total = total.saturating_add(count);
        }
    }
    for kept in &native.exemplars {
        write_exemplar(out, histogram::EXEMPLARS, &kept.exemplar);
    }
    total
}

/// Converts a bucket's count to an integer within the limit.
fn whole_count(count: f64) -> u64 {
    numbers::to_count(count).min(BUCKET_COUNT_MAX)
}

fn write_summary(out: &mut MessageWriter<'_>, sent: &SummaryPoint) {
    out.varint(summary::COUNT, sent.count);
    out.fixed64(summary::SUM, sent.sum.to_bits());
    for (quantile, value) in &sent.quantiles {
        nested(out, summary::QUANTILE, |out| {
            out.fixed64(1, quantile.to_bits());
            out.fixed64(2, value.to_bits());
        });
    }
}

/// Writes labels, value and time.
fn write_exemplar(out: &mut MessageWriter<'_>, number: u32, exemplar: &PointExemplar) {
    nested(out, number, |out| {
        write_label(out, 1, "trace_id", &hex::encode(exemplar.trace_id));
        write_label(out, 1, "span_id", &hex::encode(exemplar.span_id));
        out.fixed64(2, exemplar.value.to_bits());
        write_time(out, 3, exemplar.time_unix_nano / 1_000_000);
    });
}

fn write_label(out: &mut MessageWriter<'_>, number: u32, name: &str, value: &str) {
    nested(out, number, |out| {
        out.bytes(1, name.as_bytes());
        out.bytes(2, value.as_bytes());
    });
}

/// Writes seconds and nanoseconds, unless the time is 0, which is unknown.
fn write_time(out: &mut MessageWriter<'_>, number: u32, time_ms: u64) {
    if time_ms > 0 {
        nested(out, number, |out| {
            out.varint(1, time_ms / 1_000);
            out.varint(2, time_ms % 1_000 * 1_000_000);
        });
    }
}

fn nested(out: &mut MessageWriter<'_>, number: u32, write: impl FnOnce(&mut MessageWriter<'_>)) {
    let open = out.begin_about(number, 0);
    write(out);
    out.end_short(open);
}
