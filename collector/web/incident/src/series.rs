//! Writes the metrics of an incident as requests of Prometheus remote write 1.0. The field numbers are those of its `types.proto`.

use crate::archive::Member;
use crate::limits::{INCIDENT_ALERTS_MAX, INCIDENT_METRICS_LEAD, INCIDENT_REQUEST_BYTES};
use crate::output::{Output, too_large};
use crate::summary::FiredAlert;
use api_core::query::QueryContext;
use basics::Timestamp;
use codecs::MessageWriter;
use codecs::remote_write::MetricType;
use model::{
    Bucket, BucketLayout, Exemplar, LabelSet, NAME_LABEL, NativeHistogram, ResetHint, Sample, SampleValue, Samples,
    SeriesError, SeriesSelection, SeriesSource, TimeRange, is_stale,
};
use service::ApiError;
use std::collections::BTreeMap;

/// A long series is written in pieces of this many samples, so that a request stays near its size.
const SAMPLES_PER_PIECE: usize = 64;
const CUSTOM_SCHEMA: i64 = -53;

fn selection(range: TimeRange) -> SeriesSelection {
    let first_ms = range.start.saturating_sub(INCIDENT_METRICS_LEAD).as_millis();
    SeriesSelection { matchers: Vec::new(), first_ms, last_ms: range.end.as_millis() }
}

fn refused(ctx: &QueryContext<'_>, error: &SeriesError) -> ApiError {
    too_large(match error {
        SeriesError::Stopped(_) if ctx.guard.check().is_err() => "deadline",
        SeriesError::Stopped(_) => "memory",
        SeriesError::Damaged(_) => "damaged",
    })
}

/// Returns the numbers of series and samples.
pub(crate) fn write(ctx: &QueryContext<'_>, range: TimeRange, out: &mut Output<'_>) -> Result<(u64, u64), ApiError> {
    let Some(tenant) = ctx.tenant else { return Ok((0, 0)) };
    let store = &ctx.state.metrics.history;
    let snapshot = store.snapshot(tenant);
    let selection = selection(range);
    let watch = ctx.guard.for_series();
    let mut found = snapshot.find(&selection, &watch).map_err(|error| refused(ctx, &error))?;
    found.retain(|series| ctx.state.shows(&series.labels));
    let mut plain = Request::new(Member::Metrics);
    let mut deltas = Request::new(Member::Deltas);
    let mut counts = (0, 0);
    let mut outcome = Ok(());
    let read = snapshot.read(&selection, &found, &watch, &mut |index, samples| {
        counts = (counts.0 + u64::from(!samples.times_ms.is_empty()), counts.1 + samples.times_ms.len() as u64);
        let (of_deltas, others): (Vec<_>, Vec<_>) = samples.iter().partition(
            |sample| matches!(sample.value, SampleValue::Histogram(histogram) if histogram.reset_hint == ResetHint::Delta),
        );
        let labels = &found[index].labels;
        if labels.get(NAME_LABEL) == "ALERTS" && labels.get("alertstate") == "firing" {
            note_alert(labels, samples, range, out);
        }
        outcome = plain.series(labels, &others, sample, out).and_then(|()| deltas.series(labels, &of_deltas, sample, out));
        outcome.as_ref().map_err(|_| SeriesError::Stopped(String::new())).copied()
    });
    outcome?;
    read.map_err(|error| refused(ctx, &error))?;
    for (labels, exemplars) in snapshot.exemplars(&selection, &watch).map_err(|error| refused(ctx, &error))? {
        if ctx.state.shows(&labels) {
            plain.series(&labels, &exemplars, exemplar, out)?;
        }
    }
    for family in ctx.state.metrics.latest.families(tenant) {
        plain.add(3, out, |metadata| {
            metadata.varint(1, (0..8).find(|kind| MetricType::from_number(*kind).name() == family.kind).unwrap_or(0));
            for (number, text) in [(2, &family.name), (4, &family.help), (5, &family.unit)] {
                metadata.bytes(number, text.as_bytes());
            }
        })?;
    }
    plain.flush(out)?;
    deltas.flush(out).map(|()| counts)
}

/// Lists the times in the range during which an alert fired. A stale marker ends one.
fn note_alert(labels: &LabelSet, samples: &Samples, range: TimeRange, out: &mut Output<'_>) {
    let shown_labels = labels.iter().filter(|(name, _)| ![NAME_LABEL, "alertstate"].contains(&&**name));
    let shown_labels =
        api_core::json::value_text(&shown_labels.map(|(name, value)| (&**name, &**value)).collect::<BTreeMap<_, _>>());
    let labels: BTreeMap<String, String> = serde_json::from_str(&out.masker.text(&shown_labels)).unwrap_or_default();
    let times = samples.times_ms.iter().map(|time_ms| Timestamp(time_ms.saturating_mul(1_000_000)));
    let points: Vec<(Timestamp, bool)> = times.zip(samples.values.iter().map(|value| is_stale(*value))).collect();
    for run in points.split_inclusive(|(_, is_end)| *is_end) {
        let (since, is_empty) = run[0];
        let (last, is_end) = run[run.len() - 1];
        if !is_empty && last >= range.start && out.alerts.len() < INCIDENT_ALERTS_MAX {
            let until = is_end.then(|| last.to_string());
            out.alerts.push(FiredAlert { labels: labels.clone(), since: since.to_string(), until });
        }
    }
}

struct Request {
    member: Member,
    bytes: Vec<u8>,
}

impl Request {
    fn new(member: Member) -> Request {
        Request { member, bytes: Vec::new() }
    }

    fn series<T>(
        &mut self,
        set: &LabelSet,
        items: &[T],
        write: fn(&mut MessageWriter<'_>, &T),
        out: &mut Output<'_>,
    ) -> Result<(), ApiError> {
        for piece in items.chunks(SAMPLES_PER_PIECE) {
            self.add(1, out, |series| {
                labels(series, set);
                for item in piece {
                    write(series, item);
                }
            })?;
        }
        Ok(())
    }

    fn add(
        &mut self,
        number: u32,
        out: &mut Output<'_>,
        write: impl FnOnce(&mut MessageWriter<'_>),
    ) -> Result<(), ApiError> {
        nested(&mut MessageWriter::new(&mut self.bytes), number, write);
        if self.bytes.len() >= INCIDENT_REQUEST_BYTES { self.flush(out) } else { Ok(()) }
    }

    fn flush(&mut self, out: &mut Output<'_>) -> Result<(), ApiError> {
        let bytes = std::mem::take(&mut self.bytes);
        if bytes.is_empty() { Ok(()) } else { out.add_request(self.member, &bytes) }
    }
}

fn nested(out: &mut MessageWriter<'_>, number: u32, write: impl FnOnce(&mut MessageWriter<'_>)) {
    let open = out.begin_about(number, 0);
    write(out);
    out.end_short(open);
}

fn labels(out: &mut MessageWriter<'_>, labels: &LabelSet) {
    for (name, value) in labels.iter() {
        nested(out, 1, |label| {
            label.bytes(1, name.as_bytes());
            label.bytes(2, value.as_bytes());
        });
    }
}

fn exemplar(out: &mut MessageWriter<'_>, exemplar: &Exemplar) {
    nested(out, 3, |out| {
        labels(out, &exemplar.labels);
        out.fixed64(2, exemplar.value.to_bits());
        out.varint(3, exemplar.time_ms.cast_unsigned());
    });
}

fn sample(out: &mut MessageWriter<'_>, sample: &Sample<'_>) {
    let time_ms = sample.time_ms.cast_unsigned();
    let start_ms = sample.start_ms.max(0).cast_unsigned();
    match sample.value {
        SampleValue::Float(value) => nested(out, 2, |out| {
            out.fixed64(1, value.to_bits());
            out.varint(2, time_ms);
            out.varint(3, start_ms);
        }),
        SampleValue::Histogram(value) => nested(out, 4, |out| {
            histogram(out, value);
            out.varint(15, time_ms);
            out.varint(17, start_ms);
        }),
    }
}

fn histogram(out: &mut MessageWriter<'_>, histogram: &NativeHistogram) {
    out.fixed64(2, histogram.count.to_bits());
    out.fixed64(3, histogram.sum.to_bits());
    match &histogram.layout {
        BucketLayout::Exponential { scale, zero_threshold } => {
            out.zigzag(4, i64::from(*scale));
            out.fixed64(5, zero_threshold.to_bits());
            out.fixed64(7, histogram.zero_count.to_bits());
        }
        BucketLayout::Custom(bounds) => {
            out.zigzag(4, CUSTOM_SCHEMA);
            doubles(out, 16, bounds.iter().copied());
        }
    }
    buckets(out, 8, 10, &histogram.negative);
    buckets(out, 11, 13, &histogram.positive);
    let hint = match histogram.reset_hint {
        ResetHint::Unknown | ResetHint::Delta => 0,
        ResetHint::Reset => 1,
        ResetHint::NotReset => 2,
        ResetHint::Gauge => 3,
    };
    out.varint(14, hint);
}

fn buckets(out: &mut MessageWriter<'_>, spans: u32, counts: u32, buckets: &[Bucket]) {
    let mut next = 0;
    for run in buckets.chunk_by(|left, right| left.index + 1 == right.index) {
        nested(out, spans, |span| {
            span.zigzag(1, i64::from(run[0].index) - next);
            span.varint(2, run.len() as u64);
        });
        next = i64::from(run[run.len() - 1].index) + 1;
    }
    doubles(out, counts, buckets.iter().map(|bucket| bucket.count));
}

fn doubles(out: &mut MessageWriter<'_>, number: u32, values: impl Iterator<Item = f64>) {
    let packed: Vec<u8> = values.flat_map(f64::to_le_bytes).collect();
    if !packed.is_empty() {
        out.bytes(number, &packed);
    }
}
