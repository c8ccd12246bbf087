//! The series of one tenant.
//!
//! A point finds its series by a hash of its stream, metric and attributes, exactly as sent. Only a point that was
//! never seen in this form is translated into names and labels; it may then turn out to belong to an existing series.

pub(crate) mod collisions;
pub(crate) mod counted;
mod described;
mod evicted;
mod identity;
mod logs;
mod slots;
mod source;
mod spans;
mod target_info;
mod undivided;
pub(crate) mod writers;

pub(crate) use evicted::{EvictedSeries, EvictionLog};
pub(crate) use identity::LabelChoice;
pub(crate) use slots::Slots;
pub(crate) use source::Source;

use crate::bounds::BoundsTable;
use crate::classic::ClassicRange;
use crate::collector_label::with_label;
use crate::history::{HistoryNumbers, PointEffect, record_point};
use crate::labels::{Labels, cut, pairs};
use crate::limits::{
    FORGET_AFTER, HELP_BYTES_MAX, LABEL_BYTES_MAX, METRIC_NAME_BYTES_MAX, NAME_CHARGE_BYTES, SCRAPERS_MAX,
    SERIES_CHARGE_BYTES, STREAM_BYTES_MAX,
};
use crate::names::{Ending, metric_name};
use crate::native::Growth;
use crate::series::{PointTimes, Sender, Series, SeriesValue, temporality_from_kind};
use crate::starts::StartWatch;
use basics::Timestamp;
use collisions::Collisions;
use counted::CountingState;
use described::LastDescription;
use identity::{Identity, Pairs};
use model::{DecodedMetrics, MetricHead, MetricKind, PointValue, SeriesSink, Temporality};
use source::Variant;
use spans::SpanSeries;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::{BuildHasherDefault, Hasher};
use std::time::Duration;
use writers::Writers;
use xxhash_rust::xxh3::xxh3_128_with_seed;

/// All series of a tenant.
#[derive(Debug)]
pub(crate) struct Table {
    pub(crate) seed: u64,
    pub(crate) series_max: u32,
    pub(crate) families: Slots<Family>,
    /// The family that each name of a sample belongs to: a histogram has several.
    sample_names: BTreeMap<Box<str>, u32>,
    pub(crate) sources: Slots<Source>,
    /// The sources that series belong to, by their labels.
    pub(crate) source_numbers: BTreeMap<Box<str>, u32>,
    /// The sources that have an identity besides their labels, by both.
    identified_numbers: BTreeMap<(Box<str>, Box<str>), u32>,
    /// The ordinal of the newest variant of a resource.
    variant_count: u64,
    pub(crate) series: Slots<Series>,
    /// The slots of series, by the hash of a point as sent and by the hash of their labels.
    positions: HashMap<u128, u32, BuildHasherDefault<PassThroughHasher>>,
    /// Recently seen resources and scopes.
    streams: HashMap<u128, Stream, BuildHasherDefault<PassThroughHasher>>,
    /// What their texts take at most.
    stream_bytes: usize,
    pub(crate) bounds: BoundsTable,
    /// Estimate of the memory that it takes.
    pub(crate) bytes: u64,
    /// At this size it accepts no new series.
    pub(crate) bytes_max: u64,
    /// Acknowledged points are being replayed, so `series_max` does not apply until [`Table::shed`].
    pub(crate) is_replaying: bool,
    /// At this size its native histograms gain no buckets.
    pub(crate) growth_bytes_max: u64,
    /// The memory for the series of all tenants.
    pub(crate) share_bytes: u64,
    /// The metadata from remote write, by the name of its metric.
    pub(crate) described: BTreeMap<Box<str>, LastDescription>,
    pub(crate) left_out: OmittedPoints,
    pub(crate) writers: Writers,
    pub(crate) collisions: Collisions,
    pub(crate) evicted: EvictionLog,
    /// The largest metric, while new series are being refused.
    pub(crate) culprit: Option<Culprit>,
    /// Points over the limit at the last search for the culprit.
    examined: u64,
    /// The series that are counted from spans.
    pub(crate) counted: SpanSeries,
    pub(crate) counting: CountingState,
    /// The number of running scrapes. No series changes its slot while there is one.
    pub(crate) scrapes: u32,
    /// When the last scrape began.
    pub(crate) scraped: Timestamp,
    /// When each scraper came last.
    scrapers: BTreeMap<Box<str>, Timestamp>,
}

/// All series of one name.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Family {
    pub(crate) name: Box<str>,
    pub(crate) kind: FamilyKind,
    /// The word that the name ends with; empty for none.
    pub(crate) unit: Box<str>,
    pub(crate) help: Box<str>,
    pub(crate) series: Vec<u32>,
    /// The classic buckets that its native histograms were scraped with.
    pub(crate) classic: ClassicRange,
}

impl Family {
    /// A family of a sender, without series.
    pub(crate) fn new(name: Box<str>, kind: FamilyKind, unit: Box<str>, help: Box<str>) -> Family {
        Family { name, kind, unit, help, series: Vec::new(), classic: ClassicRange::default() }
    }

    /// Memory that its texts take, and the names of its samples.
    fn bytes(&self) -> u64 {
        let texts = 6 * self.name.len() + self.unit.len() + self.help.len();
        NAME_CHARGE_BYTES + texts as u64
    }
}

/// What Prometheus calls the type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FamilyKind {
    Gauge,
    Counter,
    Histogram,
    Summary,
}

impl FamilyKind {
    pub(crate) const ALL: [FamilyKind; 4] =
        [FamilyKind::Gauge, FamilyKind::Counter, FamilyKind::Histogram, FamilyKind::Summary];

    pub(crate) fn name(self) -> &'static str {
        match self {
            FamilyKind::Gauge => "gauge",
            FamilyKind::Counter => "counter",
            FamilyKind::Histogram => "histogram",
            FamilyKind::Summary => "summary",
        }
    }

    /// The suffixes that its samples add to the family's name.
    fn suffixes(self) -> &'static [&'static str] {
        match self {
            FamilyKind::Gauge | FamilyKind::Counter => &[""],
            FamilyKind::Histogram => &["", "_bucket", "_sum", "_count"],
            FamilyKind::Summary => &["", "_sum", "_count"],
        }
    }
}

/// Points that are not shown.
#[derive(Debug, Clone, Default)]
pub(crate) struct OmittedPoints {
    /// Of new series beyond the limit.
    pub(crate) over_limit: u64,
    /// Of metrics whose name another kind of metric has.
    pub(crate) conflicting: u64,
    /// The last of those names.
    pub(crate) conflict: Option<Box<str>>,
}

/// The metric with the most series.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Culprit {
    pub(crate) metric: Box<str>,
    /// Its label with most values.
    pub(crate) label: Box<str>,
    /// The number of those values.
    pub(crate) values: u64,
}

/// A resource and scope, as far as series need them.
#[derive(Debug, Clone)]
struct Stream {
    hash: u128,
    /// `None` when a limit prevented a new source.
    source: Option<u32>,
    sender: Sender,
    scope: std::sync::Arc<Pairs>,
    identity: std::sync::Arc<Identity>,
}

impl Stream {
    /// The labels of a series besides those of its source, given those of its point.
    fn series_labels(&self, mut labels: Labels, identifying: &[(Box<str>, Box<str>)]) -> Box<str> {
        for (key, value) in &*self.scope {
            labels.add(key, value.to_string());
        }
        for (key, value) in &self.identity.chosen {
            labels.add_if_absent(key, value);
        }
        for (key, value) in identifying {
            labels.add_identifying(key, value);
        }
        labels.beside_source().without(|name| matches!(name, "le" | "quantile")).into_text()
    }
}

/// A hasher that passes a precomputed hash through.
#[derive(Debug, Default)]
pub(crate) struct PassThroughHasher(u64);

impl Hasher for PassThroughHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(8) {
            self.0 ^= chunk.iter().fold(0, |word, byte| word << 8 | u64::from(*byte));
        }
    }

    fn write_u64(&mut self, hash: u64) {
        self.0 = hash;
    }

    fn write_u128(&mut self, hash: u128) {
        let [low, high] = [hash, hash >> 64].map(|half| u64::try_from(half & u128::from(u64::MAX)).unwrap_or(0));
        self.0 = low ^ high;
    }
}

impl Table {
    pub(crate) fn new(seed: u64, series_max: u32) -> Table {
        Table {
            seed,
            series_max,
            families: Slots::default(),
            sample_names: BTreeMap::new(),
            sources: Slots::default(),
            source_numbers: BTreeMap::new(),
            identified_numbers: BTreeMap::new(),
            variant_count: 0,
            series: Slots::default(),
            positions: HashMap::default(),
            streams: HashMap::default(),
            stream_bytes: 0,
            bounds: BoundsTable::default(),
            bytes: 0,
            bytes_max: u64::MAX,
            is_replaying: false,
            growth_bytes_max: u64::MAX,
            share_bytes: u64::MAX,
            described: BTreeMap::new(),
            left_out: OmittedPoints::default(),
            writers: Writers::default(),
            collisions: Collisions::default(),
            evicted: EvictionLog::default(),
            culprit: None,
            examined: 0,
            counted: SpanSeries::default(),
            counting: CountingState::default(),
            scrapes: 0,
            scraped: Timestamp::MIN,
            scrapers: BTreeMap::new(),
        }
    }

    /// Adds points. `collector` labels the sums of deltas.
    /// Returns the rows that were dropped at a limit.
    pub(crate) fn take(
        &mut self,
        batch: DecodedMetrics,
        choice: LabelChoice<'_>,
        collector: Option<&std::sync::Arc<str>>,
        received: Timestamp,
        mut sink: Option<&mut dyn SeriesSink>,
    ) -> Vec<usize> {
        let streams: Vec<Stream> = batch.streams.iter().map(|stream| self.stream(stream, choice, received)).collect();
        let heads: Vec<u128> =
            batch.metrics.iter().map(|head| self.head_hash(head, streams[head.stream as usize].hash)).collect();
        let keys: Vec<u64> = batch.attributes.keys.iter().map(|key| self.text_hash(key)).collect();
        let shown = self.shown(received);
        let mut exemplars = batch.exemplars.iter().peekable();
        let mut form = Vec::new();
        let mut own_exemplars = Vec::new();
        let mut dropped = Vec::new();
        let mut over_limit = self.left_out.over_limit;
        for (row, value) in batch.value.into_iter().enumerate() {
            let metric = batch.metric[row] as usize;
            form.clear();
            form.extend_from_slice(&heads[metric].to_le_bytes());
            let rows = &batch.attributes;
            for entry in rows.entries(row) {
                let text = rows.text.get(entry).as_bytes();
                form.extend_from_slice(&keys[rows.key[entry] as usize].to_le_bytes());
                form.extend_from_slice(&[rows.kind[entry] as u8]);
                form.extend_from_slice(&rows.bits[entry].to_le_bytes());
                form.extend_from_slice(&text.len().to_le_bytes());
                form.extend_from_slice(text);
            }
            let hash = xxh3_128_with_seed(&form, self.seed);
            let head = &batch.metrics[metric];
            let stream = &streams[head.stream as usize];
            let start = batch.start_unix_nano[row];
            let time = batch.time_unix_nano[row];
            let kind = head.kind;
            let mut times = PointTimes { start, time, received, shown };
            let mut index = self.positions.get(&hash).copied();
            if index.is_none() {
                let mut labels = Labels::default();
                labels.add_entries(rows, row);
                let undivided = self.undivided_labels(stream, &labels);
                index = self.position(head, stream, labels);
                if let Some(index) = index {
                    self.positions.insert(hash, index);
                    times = self.resume_evicted(index, kind, &value, times);
                    if let Some((labels, sink)) = undivided.zip(sink.as_deref_mut()) {
                        self.end_undivided(index, &labels, times, collector, sink);
                    }
                }
            }
            own_exemplars.clear();
            let sent = std::iter::from_fn(|| exemplars.next_if(|(point, _)| *point as usize == row));
            // An exemplar without a trace leads nowhere.
            own_exemplars.extend(sent.map(|(_, exemplar)| *exemplar).filter(|exemplar| exemplar.trace_id != [0; 16]));
            let growth = self.growth();
            let Some((index, times)) = index.and_then(|index| self.writer(index, kind, &value, times)) else {
                let has_hit_limit = self.left_out.over_limit > over_limit;
                over_limit = self.left_out.over_limit;
                if has_hit_limit {
                    dropped.push(row);
                }
                continue;
            };
            self.note_sender(index, stream.sender, times);
            let Some(series) = self.series.get_mut(index) else { continue };
            let before = series.bytes();
            // A delta that the history refuses is reported as dropped, so it must not stay in the total.
            let is_added =
                temporality_from_kind(kind) == Temporality::Delta && !matches!(value, PointValue::Exponential(_));
            let mut total_before = is_added.then(|| series.value.clone());
            let taken = match value {
                PointValue::Exponential(sent) => {
                    PointEffect::Native(series.take_native(temporality_from_kind(kind), Some(*sent), times, growth))
                }
                PointValue::Missing if matches!(series.value, SeriesValue::Native(_)) => {
                    PointEffect::Native(series.take_native(temporality_from_kind(kind), None, times, growth))
                }
                other => series.take(kind, other, times, &mut self.bounds),
            };
            if let Some(sink) = sink.as_deref_mut()
                && let Some(family) = self.families.get(series.family)
            {
                let source = self.sources.get(series.source).map_or("", |source| &source.labels);
                // The deltas of native histograms are stored as they are, and add up in a query.
                let is_total =
                    temporality_from_kind(kind) == Temporality::Delta && !matches!(taken, PointEffect::Native(_));
                with_label(if is_total { collector } else { None }, sink, &mut |sink| {
                    if !record_point(series, &family.name, source, &taken, times, &own_exemplars, sink) {
                        dropped.push(row);
                        if let Some(total) = total_before.take() {
                            series.value = total;
                        }
                    }
                });
            }
            for exemplar in &own_exemplars {
                series.keep_exemplar(*exemplar);
            }
            self.bytes = (self.bytes + series.bytes()).saturating_sub(before);
        }
        if self.positions.len() > 4 * self.series.len().max(self.series_max as usize) + 1_024 {
            self.forget_forms();
        }
        if self.stream_bytes > STREAM_BYTES_MAX {
            self.forget_streams();
        }
        dropped
    }

    /// When scrapers first see a point that arrived at `received`: it may have waited during a scrape.
    pub(crate) fn shown(&self, received: Timestamp) -> Timestamp {
        received.max(self.scraped.saturating_add(Duration::from_nanos(1)))
    }

    /// Records a scrape, and returns the time of this scraper's previous one.
    pub(crate) fn note_scrape(&mut self, scraper: &str, now: Timestamp) -> Option<Timestamp> {
        let scraper = cut(scraper, LABEL_BYTES_MAX);
        if !self.scrapers.contains_key(scraper) && self.scrapers.len() >= SCRAPERS_MAX {
            let oldest = self.scrapers.iter().min_by_key(|(_, last)| **last).map(|(name, _)| name.clone());
            oldest.and_then(|name| self.scrapers.remove(&name));
        }
        self.scrapers.insert(scraper.into(), now)
    }

    /// The series that a point of a form never seen before belongs to.
    fn position(&mut self, head: &MetricHead, stream: &Stream, labels: Labels) -> Option<u32> {
        let (kind, ending) = match head.kind {
            MetricKind::Gauge => (FamilyKind::Gauge, Ending::Ratio),
            MetricKind::UpDownCounter(_) => (FamilyKind::Gauge, Ending::Unit),
            MetricKind::Counter(_) => (FamilyKind::Counter, Ending::Total),
            MetricKind::Histogram(_) => (FamilyKind::Histogram, Ending::Unit),
            MetricKind::Summary => (FamilyKind::Summary, Ending::Unit),
        };
        let [name, unit] = [&head.name, &head.unit].map(|text| cut(text, METRIC_NAME_BYTES_MAX));
        let (name, unit) = metric_name(name, unit, ending)?;
        let Some(number) = stream.source.filter(|number| self.sources.get(*number).is_some()) else {
            self.left_out.over_limit += 1;
            return None;
        };
        let labels = stream.series_labels(labels, &stream.identity.identifying);
        let family = Family::new(name.into(), kind, unit.into(), cut(&head.description, HELP_BYTES_MAX).into());
        self.series(family, number, labels)
    }

    /// The slot of the series with these labels. Creates the series if it is new and the limits allow.
    pub(crate) fn series(&mut self, family: Family, source: u32, labels: Box<str>) -> Option<u32> {
        let known = self.sample_names.get(&family.name).copied();
        let is_other = known.is_some_and(|number| {
            self.families.get(number).is_none_or(|known| known.name != family.name || known.kind != family.kind)
        });
        if is_other || (known.is_none() && self.is_any_name_taken(&family)) {
            self.left_out.conflicting += 1;
            self.left_out.conflict = Some(family.name);
            return None;
        }
        if let Some(index) = known.and_then(|number| self.find_series(number, source, &labels)) {
            return Some(index);
        }
        if !self.has_capacity() {
            self.left_out.over_limit += 1;
            return None;
        }
        let family = match known {
            Some(number) => number,
            None => self.add_family(family),
        };
        let none = Timestamp::MIN;
        let value = SeriesValue::Ended;
        Some(self.add_series(Series {
            family,
            source,
            labels,
            sender: Sender::NONE,
            seen: none,
            time: 0,
            start: 0,
            born: none,
            since_ms: 0,
            oldest_ms: i64::MAX,
            starts: StartWatch::Unknown,
            is_repeated: true,
            tally: None,
            value,
            recorded: HistoryNumbers::default(),
        }))
    }

    pub(crate) fn find_series(&self, family: u32, source: u32, labels: &str) -> Option<u32> {
        self.positions.get(&self.labels_hash(family, source, labels)).copied()
    }

    /// Like [`Table::series`], for a family that exists.
    pub(crate) fn series_in(&mut self, family: u32, source: u32, labels: Box<str>) -> Option<u32> {
        let Family { name, kind, .. } = self.families.get(family)?;
        self.series(Family::new(name.clone(), *kind, Box::default(), Box::default()), source, labels)
    }

    /// The slot of an existing series.
    pub(crate) fn known_series(&self, name: &str, source: u32, labels: &str) -> Option<u32> {
        self.positions.get(&self.labels_hash(*self.sample_names.get(name)?, source, labels)).copied()
    }

    fn is_any_name_taken(&self, family: &Family) -> bool {
        sample_names(family).any(|name| self.sample_names.contains_key(&*name))
    }

    pub(crate) fn add_family(&mut self, family: Family) -> u32 {
        let names: Vec<Box<str>> = sample_names(&family).collect();
        self.bytes += family.bytes();
        let number = self.families.insert(family);
        for name in names {
            self.sample_names.insert(name, number);
        }
        number
    }

    /// True below the limits of series and of memory.
    pub(crate) fn has_capacity(&self) -> bool {
        self.has_capacity_beside(self.series.len())
    }

    fn has_capacity_beside(&self, count: usize) -> bool {
        (count < self.series_max as usize || self.is_replaying) && self.bytes < self.bytes_max
    }

    pub(crate) fn growth(&self) -> Growth {
        if self.bytes < self.growth_bytes_max { Growth::Allowed } else { Growth::NoMemory }
    }

    /// Adds a series that is not there yet.
    pub(crate) fn add_series(&mut self, series: Series) -> u32 {
        let hash = self.labels_hash(series.family, series.source, &series.labels);
        let family = series.family;
        self.bytes += SERIES_CHARGE_BYTES + series.bytes();
        let index = self.series.insert(series);
        if let Some(family) = self.families.get_mut(family) {
            family.series.push(index);
        }
        self.positions.insert(hash, index);
        index
    }

    /// Evicts idle series. Does nothing during a scrape.
    pub(crate) fn sweep(&mut self, now: Timestamp) {
        if self.scrapes > 0 {
            return;
        }
        let oldest = now.saturating_sub(FORGET_AFTER);
        let idle = self.series.iter().filter(|(_, series)| series.seen < oldest).map(|(index, _)| index);
        let old: Vec<u32> = idle.filter(|index| !self.writers.has_others(*index)).collect();
        for index in &old {
            self.remove_series(*index);
        }
        self.counted.repeats.expire(now);
        self.charge_recent_spans();
        self.writers.expire(now);
        self.collisions.expire(now);
        self.evicted.expire(oldest);
        self.remove_unused(old.len(), oldest);
        self.sweep_described(oldest);
    }

    fn remove_series(&mut self, index: u32) -> Option<Series> {
        let series = self.series.remove(index)?;
        self.bytes = self.bytes.saturating_sub(SERIES_CHARGE_BYTES + series.bytes());
        Some(series)
    }

    /// Removes what referred to the series that were just removed, and unused sources that were last seen before `oldest`.
    fn remove_unused(&mut self, removed_series: usize, oldest: Timestamp) {
        self.forget_streams();
        if removed_series > 0 {
            self.recount_shares();
        }
        let series = &self.series;
        self.counted.sweep(|index| series.get(index).is_some());
        self.writers.sweep(|index| series.get(index).is_some());
        if removed_series > 0 {
            self.positions.retain(|_, index| series.get(*index).is_some());
            for (_, family) in self.families.iter_mut() {
                family.series.retain(|index| series.get(*index).is_some());
            }
        }
        for number in self.families.numbers(|family| family.series.is_empty()) {
            let removed = self.families.remove(number).map_or(0, |family| family.bytes());
            self.bytes = self.bytes.saturating_sub(removed);
        }
        self.sample_names.retain(|_, number| self.families.get(*number).is_some());
        let in_use: HashSet<u32> =
            self.series.iter().flat_map(|(_, series)| [series.source, series.sender.source]).collect();
        for number in self.sources.numbers(|source| source.seen < oldest) {
            if !in_use.contains(&number) {
                let removed = self.sources.remove(number).map_or(0, |source| source.bytes());
                self.bytes = self.bytes.saturating_sub(removed);
            }
        }
        self.source_numbers.retain(|_, number| self.sources.get(*number).is_some());
        self.identified_numbers.retain(|_, number| self.sources.get(*number).is_some());
        self.bounds.sweep();
    }

    /// Finds the largest metric if series were refused since the last call. Returns it unless it was reported already.
    pub(crate) fn find_culprit(&mut self) -> Option<&Culprit> {
        let is_at_limit = self.left_out.over_limit > self.examined;
        self.examined = self.left_out.over_limit;
        // Counted series keep to their shares, and no sender could drop their labels.
        let sent = self.families.iter().map(|(_, family)| family).filter(|family| {
            family.series.iter().filter_map(|index| self.series.get(*index)).any(|series| series.tally.is_none())
        });
        let largest = sent.max_by_key(|family| family.series.len());
        let found = if is_at_limit && let Some(family) = largest {
            let mut values: BTreeMap<&str, HashSet<&str>> = BTreeMap::new();
            for series in family.series.iter().filter_map(|index| self.series.get(*index)) {
                let source = self.sources.get(series.source).map_or("", |source| &source.labels);
                for (name, value) in pairs(&series.labels).chain(pairs(source)) {
                    values.entry(name).or_default().insert(value);
                }
            }
            let most = values.into_iter().max_by_key(|(_, values)| values.len());
            let (label, values) = most.map_or(("", 0), |(label, values)| (label, values.len()));
            Some(Culprit { metric: family.name.clone(), label: label.into(), values: values as u64 })
        } else {
            None
        };
        let is_new = found.is_some() && self.culprit.is_none();
        self.culprit = found;
        if is_new { self.culprit.as_ref() } else { None }
    }

    /// Forgets the hashes of points as sent, but not those of labels: a sender that reorders its attributes each time
    /// would fill the memory with them.
    fn forget_forms(&mut self) {
        self.positions.clear();
        let hashes: Vec<(u128, u32)> = self
            .series
            .iter()
            .map(|(index, series)| (self.labels_hash(series.family, series.source, &series.labels), index))
            .collect();
        self.positions.extend(hashes);
    }

    fn forget_streams(&mut self) {
        self.streams.clear();
        self.stream_bytes = 0;
    }

    /// The resource and scope of a batch, usually cached from an earlier one.
    fn stream(&mut self, stream: &model::Stream, choice: LabelChoice<'_>, received: Timestamp) -> Stream {
        let form = source::form(stream);
        let hash = xxh3_128_with_seed(&form, self.seed);
        if let Some(known) = self.streams.get(&hash)
            && let Some(source) = self.sources.get_mut(known.sender.source)
        {
            let before = source.bytes();
            if source.note_sent(known.sender.variant, received) {
                self.bytes = (self.bytes + source.bytes()).saturating_sub(before);
                return known.clone();
            }
        }
        let identity = Identity::new(stream, choice);
        let source = match self.source_numbers.get(&identity.target) {
            Some(number) => Some(*number),
            // A source without a series is useless, so sources have the same limit as series.
            None if self.has_capacity_beside(self.source_numbers.len()) => {
                Some(self.add_source(Source::new(identity.target.clone(), Box::default(), received)))
            }
            None => None,
        };
        self.variant_count += 1;
        let variant = Variant::new(stream, choice.included, self.variant_count, received);
        let sender = source.and_then(|source| self.add_variant(source, &identity, variant, received));
        let scope = source::scope_labels(stream).into();
        let found = Stream { hash, source, sender: sender.unwrap_or(Sender::NONE), scope, identity: identity.into() };
        if sender.is_some() {
            self.stream_bytes += form.len();
            self.streams.insert(hash, found.clone());
        }
        found
    }

    /// Gives a variant to the source of its resource. `target` is the source of its series. `None` when a limit prevents a new
    /// source; the resource then has no `target_info`.
    fn add_variant(
        &mut self,
        target: u32,
        identity: &Identity,
        variant: Variant,
        received: Timestamp,
    ) -> Option<Sender> {
        let key = (identity.target.clone(), identity.own_labels());
        let number = if key.1.is_empty() {
            target
        } else if let Some(number) = self.identified_numbers.get(&key) {
            *number
        } else if self.has_capacity_beside(self.identified_numbers.len()) {
            self.end_undivided_info(target);
            self.add_source(Source::new(key.0, key.1, received))
        } else {
            return None;
        };
        let sender = Sender { source: number, variant: variant.hash };
        let source = self.sources.get_mut(number)?;
        let before = source.bytes();
        source.add_variant(variant);
        self.bytes = (self.bytes + source.bytes()).saturating_sub(before);
        Some(sender)
    }

    /// The source of series that were not sent. It has no labels, so that the scraper's own labels apply.
    pub(crate) fn unlabelled_source(&mut self, seen: Timestamp) -> u32 {
        match self.source_numbers.get("") {
            Some(number) => *number,
            None => self.add_source(Source::new(Box::default(), Box::default(), seen)),
        }
    }

    pub(crate) fn add_source(&mut self, source: Source) -> u32 {
        let labels = source.labels.clone();
        let identity = source.identity.clone();
        self.bytes += source.bytes();
        let number = self.sources.insert(source);
        if identity.is_empty() {
            self.source_numbers.insert(labels, number);
        } else {
            self.identified_numbers.insert((labels, identity), number);
        }
        number
    }

    fn head_hash(&self, head: &MetricHead, stream: u128) -> u128 {
        let mut form = stream.to_le_bytes().to_vec();
        for text in [&head.name, &head.unit] {
            form.extend_from_slice(&text.len().to_le_bytes());
            form.extend_from_slice(text.as_bytes());
        }
        let kind = match head.kind {
            MetricKind::Gauge => 0,
            MetricKind::Counter(_) => 1,
            MetricKind::UpDownCounter(_) => 2,
            MetricKind::Histogram(_) => 3,
            MetricKind::Summary => 4,
        };
        form.push(kind);
        xxh3_128_with_seed(&form, self.seed)
    }

    fn text_hash(&self, text: &str) -> u64 {
        xxhash_rust::xxh3::xxh3_64_with_seed(text.as_bytes(), self.seed)
    }

    fn labels_hash(&self, family: u32, source: u32, labels: &str) -> u128 {
        let mut form = Vec::with_capacity(labels.len() + 8);
        form.extend_from_slice(&family.to_le_bytes());
        form.extend_from_slice(&source.to_le_bytes());
        form.extend_from_slice(labels.as_bytes());
        // A different seed, so that it cannot collide with the hash of a point.
        xxh3_128_with_seed(&form, !self.seed)
    }
}

fn sample_names(family: &Family) -> impl Iterator<Item = Box<str>> {
    family.kind.suffixes().iter().map(|suffix| format!("{}{suffix}", family.name).into_boxed_str())
}
