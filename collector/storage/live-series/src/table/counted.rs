//! Series that are counted here, from spans and log records, and how their counts reach the history at their own time.
//!
//! The history gets the running total of each series every 15 seconds. A count that arrives late joins that total too, and is also
//! stored as two corrections: one adds it at its own time, and one takes it out of the step at its arrival. The store applies them.
//!
//! Always true:
//! - the total in the history continues across restarts: it is in the snapshot, and a replay adds what came after that;
//! - scrapers see a total of their own, which begins at 0 with the process and leaves out backlogs. They cannot put a count in the
//!   past, so either would be a spike to them.
//!
//! docs/design/metrics-and-queries.md#late-data has the reasons. Start at [`Table::count_in`] and [`Table::record_counted`].

mod shares;

pub use shares::{OTHER, Overflow};
pub(crate) use shares::{Shares, Tier};

use crate::history::SeriesName;
use crate::labels::push_label;
use crate::limits::{
    ALL_EXEMPLARS_EVERY, COUNTED_SERIES_BYTES, FORGET_AFTER, LATE_COUNTS_MAX, RECORD_EVERY, SHARE_BYTES_PER_KEEP_ALIVE,
};
use crate::native::{Growth, KeptExemplar, Native};
use crate::series::{Series, SeriesValue};
use crate::table::{Family, FamilyKind, Table};
use crate::tally::native_from_count;
use crate::timing::{Lags, Timing};
use basics::Timestamp;
use model::{BucketLayout, NativeHistogram, PointExemplar, ResetHint, Sample, SampleValue, SeriesSink};
use std::sync::Arc;

/// Calls its argument with the history of one tenant.
pub type WithHistory<'a> = &'a mut dyn FnMut(&mut dyn FnMut(&mut dyn SeriesSink));

/// What the counted series of a tenant have in common.
#[derive(Debug)]
pub(crate) struct CountingState {
    pub(crate) shares: Shares,
    pub(crate) lags: Lags,
    /// Empty whenever the table is not locked.
    late: Vec<LateCount>,
    /// The empty corrections since the totals were last recorded.
    keep_alives: u64,
    /// When the totals were last recorded.
    pub(crate) recorded: Timestamp,
    /// When all exemplars were.
    recorded_exemplars: Timestamp,
    /// When the last request arrived.
    pub(crate) received: Timestamp,
    /// That request is being replayed.
    is_replaying: bool,
}

impl Default for CountingState {
    fn default() -> CountingState {
        let shares = Shares::default();
        let lags = Lags::default();
        let late = Vec::new();
        let never = Timestamp::MIN;
        CountingState {
            shares,
            lags,
            late,
            keep_alives: 0,
            recorded: never,
            recorded_exemplars: never,
            received: never,
            is_replaying: false,
        }
    }
}

/// One span or call, or some log records.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Measurement {
    /// With the duration in seconds.
    pub(crate) span: PointExemplar,
    pub(crate) is_error: bool,
    /// How many it counts for.
    pub(crate) weight: u32,
    pub(crate) timing: Timing,
    pub(crate) received: Timestamp,
}

impl Measurement {
    /// One for counters alone.
    pub(crate) fn from_count(weight: u32, timing: Timing, received: Timestamp) -> Measurement {
        let span = PointExemplar { time_unix_nano: 0, value: 0.0, trace_id: [0; 16], span_id: [0; 8] };
        Measurement { span, is_error: false, weight, timing, received }
    }

    fn exemplar(&self) -> Option<KeptExemplar> {
        let kept = KeptExemplar { exemplar: self.span, is_failed: self.is_error, is_recorded: false };
        (self.span.trace_id != [0; 16]).then_some(kept)
    }
}

#[derive(Debug, Clone, Copy)]
struct LateCount {
    position: u32,
    slot_ms: i64,
    is_scraped: bool,
    measured: Measurement,
}

/// A metric that is counted here: its name, kind and help text.
pub(crate) type CountedMetric = (&'static str, FamilyKind, &'static str);

impl Table {
    /// Prepares for the counts of a request. A replay records the totals at the times at which the earlier run did.
    pub(crate) fn begin_counting(&mut self, received: Timestamp, is_replayed: bool, history: WithHistory<'_>) {
        if self.counting.recorded == Timestamp::MIN {
            self.counting.recorded = received;
        }
        self.counting.is_replaying = is_replayed;
        while is_replayed && self.counting.recorded.saturating_add(RECORD_EVERY) <= received {
            let next = self.counting.recorded.saturating_add(RECORD_EVERY);
            history(&mut |sink| self.record_counted(next, sink));
            self.counting.recorded = next.max(received.saturating_sub(FORGET_AFTER));
        }
        self.counting.received = self.counting.received.max(received);
    }

    /// Records the totals as the earlier run left them and as this one finds them, and begins those of scrapers at 0.
    pub(crate) fn end_replay(&mut self, now: Timestamp, sink: &mut dyn SeriesSink) {
        if self.counting.received > self.counting.recorded {
            self.record_counted(self.counting.received, sink);
        }
        self.record_totals(now, sink);
        self.counting.is_replaying = false;
        for (_, series) in self.series.iter_mut() {
            let before = series.bytes();
            if let Some(tally) = series.tally.as_mut().filter(|tally| tally.is_replayed) {
                tally.unscraped = tally.total(&series.value);
                tally.is_replayed = false;
                series.value = SeriesValue::Ended;
                self.bytes = (self.bytes + series.bytes()).saturating_sub(before);
            }
        }
        self.counted.sweep(|_| false);
    }

    /// Finds or creates one series of each metric, all with the same labels. `None` when their share is used up.
    pub(crate) fn counted_series<const COUNT: usize>(
        &mut self,
        metrics: [CountedMetric; COUNT],
        labels: &[(&str, &str)],
        tier: Tier,
        received: Timestamp,
    ) -> Option<[u32; COUNT]> {
        let source = self.unlabelled_source(received);
        let mut text = String::new();
        for (name, value) in labels.iter().filter(|(_, value)| !value.is_empty()) {
            push_label(&mut text, name, value);
        }
        let mut positions = [0; COUNT];
        for (number, (name, kind, help)) in metrics.into_iter().enumerate() {
            let known = self.known_series(name, source, &text);
            positions[number] = match known {
                Some(index) => {
                    let family = self.families.get(self.series.get(index)?.family)?;
                    if family.kind != kind {
                        return None;
                    }
                    index
                }
                None if number == 0
                    && !self.counting.shares.has_capacity((name, &text), tier, self.counted_capacity()) =>
                {
                    return None;
                }
                None => {
                    let unit = if name.ends_with("_seconds") { "seconds" } else { "" };
                    let family = Family::new(name.into(), kind, unit.into(), help.into());
                    let index = self.series(family, source, text.as_str().into())?;
                    self.counting.shares.note((name, &text));
                    index
                }
            };
            self.begin_series(positions[number], kind, known.is_none(), received);
        }
        Some(positions)
    }

    /// The number of series that the shares of counted ones refer to.
    fn counted_capacity(&self) -> u64 {
        u64::from(self.series_max).min(self.share_bytes / COUNTED_SERIES_BYTES)
    }

    /// Finds out anew what each service holds of the counted series.
    pub(crate) fn recount_shares(&mut self) {
        let counted = self.series.iter().filter(|(_, series)| series.tally.is_some());
        let named = counted.filter_map(|(_, series)| Some((&*self.families.get(series.family)?.name, &*series.labels)));
        self.counting.shares.recount(named);
    }

    /// Gives a series the value 0, unless it has a value.
    fn begin_series(&mut self, index: u32, kind: FamilyKind, is_new: bool, received: Timestamp) {
        let born = self.shown(received);
        let Some(series) = self.series.get_mut(index).filter(|series| series.value == SeriesValue::Ended) else {
            return;
        };
        let before = series.bytes();
        series.born = born;
        series.since_ms = born.as_millis();
        series.seen = received;
        series.is_repeated = false;
        series.value = match kind {
            FamilyKind::Histogram => SeriesValue::Native(Box::new(Native::for_spans())),
            FamilyKind::Gauge | FamilyKind::Counter | FamilyKind::Summary => SeriesValue::Number(0.0, None),
        };
        if is_new {
            series.tally = Some(Box::default());
        }
        if let Some(tally) = &mut series.tally {
            tally.is_replayed = self.counting.is_replaying;
            if tally.since_ms == 0 {
                tally.since_ms = received.as_millis() & !1;
            }
        }
        self.bytes += series.bytes() - before;
    }

    /// Adds a measurement to a counter or a histogram.
    #[inline]
    pub(crate) fn count_in(&mut self, position: u32, measured: &Measurement) {
        let growth = self.growth();
        let Some(series) = self.series.get_mut(position) else { return };
        series.seen = measured.received;
        if let Timing::Late { slot_ms, is_scraped } = measured.timing {
            self.counting.late.push(LateCount { position, slot_ms, is_scraped, measured: *measured });
            if !is_scraped {
                return;
            }
        }
        match &mut series.value {
            SeriesValue::Number(count, _) => *count += f64::from(measured.weight),
            SeriesValue::Native(native) => {
                let before = native.bytes();
                native.observe(measured.span.value, measured.weight, growth);
                if let Some(exemplar) = measured.exemplar() {
                    native.keep_exemplar(exemplar);
                }
                self.bytes = (self.bytes + native.bytes() as u64).saturating_sub(before as u64);
            }
            SeriesValue::Ended | SeriesValue::Histogram(_) | SeriesValue::Summary(_) => {}
        }
    }

    /// Whether so many late counts have gathered that they should be recorded.
    pub(crate) fn has_many_late(&self) -> bool {
        self.counting.late.len() >= LATE_COUNTS_MAX
    }

    /// Records the late counts that have gathered. The history is locked only if there are any.
    pub(crate) fn flush_late(&mut self, history: WithHistory<'_>) {
        if !self.counting.late.is_empty() {
            history(&mut |sink| self.record_late(sink));
        }
    }

    /// Records late counts as corrections at their own time.
    pub(crate) fn record_late(&mut self, sink: &mut dyn SeriesSink) {
        let late = std::mem::take(&mut self.counting.late);
        // Counts are large, so their indexes are sorted, each below the slot of its series.
        let mut order: Vec<u64> =
            late.iter().zip(0..).map(|(count, index)| u64::from(count.position) << 32 | index).collect();
        order.sort_unstable();
        let mut counts: Vec<LateCount> = Vec::new();
        for of_series in order.chunk_by(|current, next| current >> 32 == next >> 32) {
            counts.clear();
            counts.extend(of_series.iter().map(|key| late[(key & 0xffff_ffff) as usize]));
            counts.sort_unstable_by_key(|count| (count.slot_ms, count.is_scraped));
            let growth = self.growth();
            let Some(series) = self.series.get_mut(counts[0].position) else { continue };
            let Some(family) = self.families.get(series.family) else { continue };
            let before = series.bytes();
            let allowed = (self.share_bytes / SHARE_BYTES_PER_KEEP_ALIVE).saturating_sub(self.counting.keep_alives);
            self.counting.keep_alives += record_late_series(series, family, &counts, growth, allowed, sink);
            self.bytes = (self.bytes + series.bytes()).saturating_sub(before);
        }
    }

    /// Counts the calls that have waited long enough, and records the totals of all counted series.
    pub(crate) fn record_counted(&mut self, now: Timestamp, sink: &mut dyn SeriesSink) {
        self.end_waiting(now, &mut |work| work(sink));
        self.record_totals(now, sink);
    }

    fn record_totals(&mut self, now: Timestamp, sink: &mut dyn SeriesSink) {
        let growth = self.growth();
        let is_time_for_all = now.saturating_sub(ALL_EXEMPLARS_EVERY) >= self.counting.recorded_exemplars;
        if is_time_for_all {
            self.counting.recorded_exemplars = now;
        }
        // Totals have even times and corrections odd ones, so neither replaces the other. The millisecond before a total must not
        // end a slot either.
        let time_ms = now.as_millis() & !1;
        let time_ms = if time_ms % Sample::CORRECTION_SLOT_MS == 0 { time_ms + 2 } else { time_ms };
        for (_, series) in self.series.iter_mut().filter(|(_, series)| series.tally.is_some()) {
            let Some(family) = self.families.get(series.family) else { continue };
            let before = series.bytes();
            if let SeriesValue::Native(native) = &mut series.value {
                native.settle(growth);
            }
            if let Some(tally) = &mut series.tally {
                tally.unscraped.settle(growth);
            }
            record_total(series, family, time_ms, sink);
            if let SeriesValue::Native(native) = &mut series.value {
                native.exemplars.sort_unstable_by_key(|kept| std::cmp::Reverse(kept.rank()));
                let most = if is_time_for_all { usize::MAX } else { 1 };
                for kept in native.exemplars.iter_mut().filter(|kept| !kept.is_recorded).take(most) {
                    series.recorded.record_exemplar(&kept.exemplar, None, time_ms, sink);
                    kept.is_recorded = true;
                }
            }
            self.bytes = (self.bytes + series.bytes()).saturating_sub(before);
        }
        self.counting.recorded = now;
        self.counting.keep_alives = 0;
    }
}

/// `counts` are sorted by their slots. Returns the number of empty corrections that it added.
fn record_late_series(
    series: &mut Series,
    family: &Family,
    counts: &[LateCount],
    growth: Growth,
    keep_alives_max: u64,
    sink: &mut dyn SeriesSink,
) -> u64 {
    let Series { tally: Some(tally), recorded, labels, born, .. } = series else { return 0 };
    let mut keep_alives = 0;
    let named = SeriesName { family: &family.name, source: "", labels };
    for counts in counts.chunk_by(|current, next| current.slot_ms == next.slot_ms) {
        let slot_ms = counts[0].slot_ms;
        let delta = sum_counts(counts, family.kind);
        for LateCount { measured, is_scraped, .. } in counts {
            for sum in [&mut tally.moved].into_iter().chain((!is_scraped).then_some(&mut tally.unscraped)) {
                match family.kind {
                    FamilyKind::Histogram => sum.observe(measured.span.value, measured.weight, growth),
                    FamilyKind::Gauge | FamilyKind::Counter | FamilyKind::Summary => {
                        sum.histogram.count += f64::from(measured.weight);
                    }
                }
            }
        }
        let delta = correction(delta, family.kind);
        recorded.record_whole(&named, correction_at(slot_ms, &delta), sink);
        let until_ms = (keep_alives < keep_alives_max).then(|| born.as_millis());
        for time_ms in until_ms.map(|until_ms| tally.keep_alive(slot_ms, until_ms)).into_iter().flatten() {
            keep_alives += 1;
            recorded.record_whole(&named, correction_at(time_ms, &Arc::new(delta.emptied())), sink);
        }
        let exemplars = counts.iter().filter_map(|count| count.measured.exemplar());
        if let Some(best) = exemplars.max_by_key(KeptExemplar::rank)
            && family.kind == FamilyKind::Histogram
        {
            recorded.record_exemplar(&best.exemplar, None, slot_ms, sink);
        }
    }
    keep_alives
}

fn sum_counts(counts: &[LateCount], kind: FamilyKind) -> NativeHistogram {
    if kind != FamilyKind::Histogram {
        return native_from_count(counts.iter().map(|count| f64::from(count.measured.weight)).sum()).histogram;
    }
    let pending = counts.iter().map(|count| (count.measured.span.value, count.measured.weight)).collect();
    let mut sum = Native { pending, ..Native::for_spans() };
    sum.settle(Growth::Allowed);
    sum.histogram
}

fn record_total(series: &mut Series, family: &Family, time_ms: i64, sink: &mut dyn SeriesSink) {
    let Series { tally: Some(tally), recorded, labels, value, .. } = series else { return };
    if tally.since_ms == 0 {
        return;
    }
    tally.since_ms = tally.since_ms.min(time_ms - 2);
    let named = SeriesName { family: &family.name, source: "", labels };
    let since_ms = tally.since_ms;
    let total = tally.total(value).histogram;
    let zero = (!std::mem::replace(&mut tally.has_begun, true)).then(|| (since_ms, 0, total.emptied()));
    tally.moved.settle(Growth::Allowed);
    if tally.moved.histogram.count > 0.0 {
        let moved = std::mem::replace(&mut tally.moved, Native::for_spans()).histogram;
        let mut negated = moved.emptied();
        basics::ignore_error(negated.subtract(&moved), "both have one layout");
        recorded.record_whole(&named, correction_at(time_ms - 1, &correction(negated, family.kind)), sink);
    }
    for (time_ms, start_ms, total) in zero.into_iter().chain([(time_ms, since_ms, total)]) {
        if family.kind == FamilyKind::Histogram {
            let value = SampleValue::Histogram(&Arc::new(total));
            recorded.record_whole(&named, Sample { time_ms, start_ms, value }, sink);
        } else {
            recorded.record_whole(&named, Sample::float(time_ms, total.count), sink);
        }
    }
}

fn correction(counts: NativeHistogram, kind: FamilyKind) -> Arc<NativeHistogram> {
    let layout = if kind == FamilyKind::Histogram { counts.layout } else { BucketLayout::Custom(Arc::default()) };
    Arc::new(NativeHistogram { reset_hint: ResetHint::Delta, layout, ..counts })
}

fn correction_at(time_ms: i64, correction: &Arc<NativeHistogram>) -> Sample<'_> {
    Sample { time_ms, start_ms: Sample::CORRECTION_START_MS, value: SampleValue::Histogram(correction) }
}
