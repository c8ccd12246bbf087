//! Passes incoming points to a store that keeps the history of series. The samples are those that a scrape would show,
//! at the times that their senders gave. Native histograms are the exception: they are passed as they were sent.
//!
//! A late delta joins the newest total. Corrections move it from there to its own time (docs/design/metrics-and-queries.md#late-data).

use crate::bounds::Bounds;
use crate::labels::{pairs, unescaped};
use crate::limits::{EXEMPLAR_AGE_MAX, FRESH};
use crate::native::NativePoint;
use crate::numbers;
use crate::series::{Histogram, PointTimes, Series, SeriesValue};
use crate::starts::Interval;
use basics::Timestamp;
use model::{
    Exemplar, LabelSet, NAME_LABEL, PointExemplar, STALE, SampleValue, SeriesNumber, SeriesSink, SummaryPoint,
};
use std::sync::{Arc, LazyLock};
use xxhash_rust::xxh3::Xxh3;

/// The form of a series that is one native histogram, or counted here.
const NATIVE_FORM: u64 = 0;

/// The numbers that the history uses for one series; a histogram has several.
#[derive(Debug, Default)]
pub(crate) struct HistoryNumbers {
    /// Which buckets or quantiles they are.
    form: u64,
    numbers: Box<[SeriesNumber]>,
}

/// The name and labels of a series.
pub(crate) struct SeriesName<'a> {
    pub(crate) family: &'a str,
    /// Labels as text.
    pub(crate) source: &'a str,
    pub(crate) labels: &'a str,
}

impl HistoryNumbers {
    /// Memory that it takes beside itself.
    pub(crate) fn bytes(&self) -> usize {
        size_of_val(&*self.numbers)
    }

    /// Passes a value that is made of floats to the history.
    pub(crate) fn record(
        &mut self,
        named: &SeriesName<'_>,
        value: &SeriesValue,
        time_ms: i64,
        sink: &mut dyn SeriesSink,
    ) {
        let form = value_form(value);
        if *value != SeriesValue::Ended && (self.numbers.is_empty() || self.form != form) {
            let mut numbers = Vec::new();
            each_sample(value, &mut |sample| {
                // If the store refuses, a placeholder is kept, and the store is asked again next time.
                numbers.push(sink.series(&named.labels(&sample)).unwrap_or(NO_SERIES));
            });
            self.end(time_ms, sink);
            self.form = form;
            self.numbers = numbers.into();
        }
        if *value == SeriesValue::Ended {
            return self.end(time_ms, sink);
        }
        let mut numbers = self.numbers.iter_mut();
        each_sample(value, &mut |sample| {
            let Some(number) = numbers.next() else { return };
            append(number, &|| named.labels(&sample), model::Sample::float(time_ms, sample.value), sink);
        });
    }

    /// Moves a delta from the total at `total_ms`, which was just recorded, to its own interval.
    fn record_late_delta(
        &mut self,
        named: &SeriesName<'_>,
        step: &SeriesValue,
        interval: Interval,
        total_ms: i64,
        sink: &mut dyn SeriesSink,
    ) {
        let Interval { start_ms, time_ms } = interval;
        let mut numbers = self.numbers.iter_mut();
        each_sample(step, &mut |sample| {
            let Some(number) = numbers.next() else { return };
            let start = (start_ms != 0 && start_ms < time_ms).then_some((start_ms, 0.0));
            let taken_out = (sample.value != 0.0).then_some((total_ms, -sample.value));
            for (time_ms, count) in start.into_iter().chain([(time_ms, sample.value)]).chain(taken_out) {
                let correction = Arc::new(model::Sample::delta_correction(count));
                let start_ms = model::Sample::CORRECTION_START_MS;
                let value = SampleValue::Histogram(&correction);
                append(
                    number,
                    &|| named.labels(&sample),
                    model::Sample { time_ms: time_ms - 1, start_ms, value },
                    sink,
                );
            }
        });
    }

    /// Passes a point of a native histogram to the history.
    fn record_native(&mut self, named: &SeriesName<'_>, point: &NativePoint, sink: &mut dyn SeriesSink) {
        let Interval { start_ms, time_ms } = point.interval;
        self.make_whole(time_ms, sink);
        let Some(histogram) = &point.histogram else {
            return self.record_whole(named, model::Sample::float(time_ms, STALE), sink);
        };
        if let Some(time_ms) = point.empty_at_ms {
            let value = SampleValue::Histogram(&Arc::new(histogram.emptied()));
            self.record_whole(named, model::Sample { time_ms, start_ms: 0, value }, sink);
        }
        self.record_whole(named, model::Sample { time_ms, start_ms, value: SampleValue::Histogram(histogram) }, sink);
    }

    /// Passes a sample of a value that is one series in the history, under the name of its family.
    pub(crate) fn record_whole(
        &mut self,
        named: &SeriesName<'_>,
        sample: model::Sample<'_>,
        sink: &mut dyn SeriesSink,
    ) {
        self.make_whole(sample.time_ms, sink);
        append(&mut self.numbers[0], &|| named.whole_labels(), sample, sink);
    }

    /// Ends the series of any other form.
    fn make_whole(&mut self, time_ms: i64, sink: &mut dyn SeriesSink) {
        if self.numbers.is_empty() || self.form != NATIVE_FORM {
            self.end(time_ms, sink);
            self.form = NATIVE_FORM;
            self.numbers = [NO_SERIES].into();
        }
    }

    /// Passes an exemplar of the value that was just recorded. `bounds` are those of a classic histogram.
    pub(crate) fn record_exemplar(
        &self,
        exemplar: &PointExemplar,
        bounds: Option<&Bounds>,
        point_ms: i64,
        sink: &mut dyn SeriesSink,
    ) {
        let sent = Timestamp::from_unsigned_nanos(exemplar.time_unix_nano).unwrap_or(Timestamp::MAX);
        let point = Timestamp(point_ms.saturating_mul(1_000_000));
        let time = if sent.0 == 0 { point } else { sent };
        let is_plausible = (point.saturating_sub(EXEMPLAR_AGE_MAX)..point.saturating_add(FRESH)).contains(&time);
        let number = self.numbers.get(bounds.map_or(0, |bounds| bounds.bucket(exemplar.value)));
        if let Some(number) = number.filter(|number| is_plausible && **number != NO_SERIES) {
            static NAMES: LazyLock<[Arc<str>; 2]> = LazyLock::new(|| ["trace_id".into(), "span_id".into()]);
            let mut labels = Vec::with_capacity(NAMES.len());
            labels.push((NAMES[0].clone(), hex_text(&exemplar.trace_id)));
            if exemplar.span_id != [0; 8] {
                labels.push((NAMES[1].clone(), hex_text(&exemplar.span_id)));
            }
            let labels = LabelSet::new(labels);
            sink.append_exemplar(*number, &Exemplar { time_ms: time.as_millis(), value: exemplar.value, labels });
        }
    }

    /// Marks all of its series as ended.
    fn end(&self, time_ms: i64, sink: &mut dyn SeriesSink) {
        for number in self.numbers.iter().filter(|number| **number != NO_SERIES) {
            sink.append(*number, time_ms, STALE);
        }
    }
}

/// An id of at most 16 bytes in hexadecimal, in one allocation.
fn hex_text(id: &[u8]) -> Arc<str> {
    let digits = &mut [0; 32][..2 * id.len()];
    hex::encode_to_slice(id, digits).expect("each byte has two digits");
    str::from_utf8(digits).expect("digits are ASCII").into()
}

/// Ends the series of a value that was restored, whose numbers in the history are not known.
pub(crate) fn record_end(named: &SeriesName<'_>, value: &SeriesValue, time_ms: i64, sink: &mut dyn SeriesSink) {
    if matches!(value, SeriesValue::Native(_)) {
        append_stale(sink, time_ms, &named.whole_labels());
    }
    each_sample(value, &mut |sample| append_stale(sink, time_ms, &named.labels(&sample)));
}

/// Ends a series with a stale marker.
fn append_stale(sink: &mut dyn SeriesSink, time_ms: i64, labels: &LabelSet) {
    if let Some(number) = sink.series(labels) {
        sink.append(number, time_ms, STALE);
    }
}

/// Appends a sample, and asks for the number of its series again if the store does not know it.
#[inline]
fn append(
    number: &mut SeriesNumber,
    labels: &dyn Fn() -> LabelSet,
    sample: model::Sample<'_>,
    sink: &mut dyn SeriesSink,
) {
    if *number == NO_SERIES || !sink.append_sample(*number, sample) {
        *number = sink.series(&labels()).unwrap_or(NO_SERIES);
        if *number != NO_SERIES {
            sink.append_sample(*number, sample);
        }
    }
}

/// What a point has done to its series.
pub(crate) enum PointEffect {
    /// It changed the value, and may have shown when that was 0.
    Newest {
        zero_at_ms: Option<i64>,
    },
    /// It is a delta that starts after the point before has ended. The total had this value until then.
    AfterGap(SeriesValue),
    /// It is a total that is older than the value.
    Late {
        value: SeriesValue,
        zero_at_ms: Option<i64>,
    },
    /// It is this delta, which was added to the value and is older.
    LateDelta {
        step: SeriesValue,
        /// It is older than all others, and the first total had no start at which it was 0.
        is_new_beginning: bool,
    },
    Native(NativePoint),
}

/// Records the value after a point, or the value of a late point at its own time, and the point's exemplars. A total that
/// was seen to start or restart gets a sample of 0 there, so that its first increase counts. Returns false if the store
/// refused a series.
pub(crate) fn record_point(
    series: &mut Series,
    family: &str,
    source: &str,
    taken: &PointEffect,
    times: PointTimes,
    exemplars: &[PointExemplar],
    sink: &mut dyn SeriesSink,
) -> bool {
    let named = SeriesName { family, source, labels: &series.labels };
    let mut time_ms = times.interval().time_ms;
    // The current series continue, whatever buckets or quantiles a late point has.
    let mut of_late = HistoryNumbers::default();
    let (recorded, value) = match taken {
        PointEffect::Newest { zero_at_ms } => {
            time_ms = PointTimes { time: series.time, ..times }.interval().time_ms;
            if let Some(start_ms) = zero_at_ms.filter(|start_ms| *start_ms < time_ms) {
                series.recorded.record(&named, &series.value.at_zero(), start_ms, sink);
            }
            series.recorded.record(&named, &series.value, time_ms, sink);
            (&series.recorded, Some(&series.value))
        }
        PointEffect::AfterGap(before) => {
            series.recorded.record(&named, before, times.interval().start_ms, sink);
            series.recorded.record(&named, &series.value, time_ms, sink);
            (&series.recorded, Some(&series.value))
        }
        PointEffect::LateDelta { step, is_new_beginning } => {
            // Without a 0, a query would take the first stored total for what was there before all late deltas.
            if *is_new_beginning {
                series.recorded.record(&named, &series.value.at_zero(), time_ms, sink);
            }
            let total_ms = PointTimes { time: series.time, ..times }.interval().time_ms;
            series.recorded.record(&named, &series.value, total_ms, sink);
            series.recorded.record_late_delta(&named, step, times.interval(), total_ms, sink);
            (&series.recorded, Some(step))
        }
        PointEffect::Late { value: late, zero_at_ms } => {
            let recorded = if value_form(late) == series.recorded.form { &mut series.recorded } else { &mut of_late };
            if let Some(start_ms) = zero_at_ms.filter(|start_ms| *start_ms < time_ms) {
                recorded.record(&named, &late.at_zero(), start_ms, sink);
            }
            recorded.record(&named, late, time_ms, sink);
            (&*recorded, Some(late))
        }
        PointEffect::Native(point) => {
            let is_current = matches!(series.value, SeriesValue::Native(_) | SeriesValue::Ended);
            let recorded = if is_current { &mut series.recorded } else { &mut of_late };
            recorded.record_native(&named, point, sink);
            (&*recorded, None)
        }
    };
    let is_stored = !recorded.numbers.contains(&NO_SERIES);
    let bounds = match value {
        Some(SeriesValue::Histogram(histogram)) => Some(&*histogram.bounds),
        Some(SeriesValue::Number(..) | SeriesValue::Native(_)) | None => None,
        Some(SeriesValue::Summary(_)) => return is_stored,
        Some(SeriesValue::Ended) => return true,
    };
    for exemplar in exemplars {
        recorded.record_exemplar(exemplar, bounds, time_ms, sink);
    }
    is_stored
}

/// The placeholder for a series that the store refused.
const NO_SERIES: SeriesNumber = SeriesNumber(u64::MAX);

/// One line of a scrape.
struct Sample<'a> {
    suffix: &'static str,
    own_label: Option<(&'static str, &'a str)>,
    value: f64,
}

impl SeriesName<'_> {
    /// The labels of a value that is one series in the history.
    pub(crate) fn whole_labels(&self) -> LabelSet {
        self.labels(&Sample { suffix: "", own_label: None, value: 0.0 })
    }

    fn labels(&self, sample: &Sample<'_>) -> LabelSet {
        let mut labels = vec![(Arc::from(NAME_LABEL), Arc::from(format!("{}{}", self.family, sample.suffix)))];
        for (name, value) in pairs(self.source).chain(pairs(self.labels)) {
            labels.push((Arc::from(name), Arc::from(&*unescaped(value))));
        }
        labels.extend(sample.own_label.map(|(name, value)| (Arc::from(name), Arc::from(value))));
        LabelSet::new(labels)
    }
}

/// Identifies the buckets or quantiles of a value.
pub(crate) fn value_form(value: &SeriesValue) -> u64 {
    let mut hash = Xxh3::new();
    match value {
        SeriesValue::Ended => {}
        SeriesValue::Native(_) => return NATIVE_FORM,
        SeriesValue::Number(..) => hash.update(b"number"),
        SeriesValue::Histogram(histogram) => {
            hash.update(if histogram.sum.is_some() { b"with sum" } else { b"no sum" });
            for bound in &histogram.bounds.values {
                hash.update(&bound.to_bits().to_le_bytes());
            }
        }
        SeriesValue::Summary(summary) => {
            for (quantile, _) in &summary.quantiles {
                hash.update(&quantile.to_bits().to_le_bytes());
            }
        }
    }
    hash.digest()
}

fn each_sample(value: &SeriesValue, each: &mut dyn FnMut(Sample<'_>)) {
    match value {
        SeriesValue::Ended | SeriesValue::Native(_) => {}
        SeriesValue::Number(number, _) => each(Sample { suffix: "", own_label: None, value: *number }),
        SeriesValue::Histogram(histogram) => each_of_histogram(histogram, &histogram.bounds, each),
        SeriesValue::Summary(summary) => each_of_summary(summary, each),
    }
}

fn each_of_histogram(histogram: &Histogram, bounds: &Bounds, each: &mut dyn FnMut(Sample<'_>)) {
    let mut sum = 0u64;
    let texts = bounds.texts.iter().map(|text| &**text).chain(["+Inf"]);
    for (bound, count) in texts.zip(&histogram.counts) {
        sum = sum.saturating_add(*count);
        let shown = if bound == "+Inf" { sum.max(histogram.count) } else { sum };
        each(Sample { suffix: "_bucket", own_label: Some(("le", bound)), value: numbers::from_count(shown) });
    }
    if let Some(total) = histogram.sum {
        each(Sample { suffix: "_sum", own_label: None, value: total });
    }
    each(Sample { suffix: "_count", own_label: None, value: numbers::from_count(sum.max(histogram.count)) });
}

fn each_of_summary(summary: &SummaryPoint, each: &mut dyn FnMut(Sample<'_>)) {
    let mut text = String::new();
    for (quantile, value) in &summary.quantiles {
        text.clear();
        numbers::push_bound(&mut text, *quantile);
        each(Sample { suffix: "", own_label: Some(("quantile", &text)), value: *value });
    }
    each(Sample { suffix: "_sum", own_label: None, value: summary.sum });
    each(Sample { suffix: "_count", own_label: None, value: numbers::from_count(summary.count) });
}

#[cfg(test)]
mod tests;
