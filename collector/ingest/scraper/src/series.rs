//! The series of one target: turns its pages into samples, and knows which series have ended.
//!
//! A series is parsed and relabelled once. From then on it is recognised by the hash of its text, which is usually that of the
//! entry after the previous one.
//!
//! Start at [`SeriesCache::read`].

use crate::Labels;
use crate::config::JobSettings;
use crate::limits::{AHEAD_MAX, BEHIND_MAX};
use crate::relabel::relabel;
use basics::Reservation;
use codecs::exposition::{self, Line, Page, Syntax};
use codecs::remote_write::write::{SampleExemplar, push_labels, push_metadata};
use codecs::remote_write::{MetricType, WrittenMetadata};
use model::{NAME_LABEL, STALE};
use std::collections::HashMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// What a series takes besides its labels: its entry, its places in two tables, and its sample.
const SERIES_CHARGE_BYTES: usize = size_of::<Series>() + 2 * 32 + size_of::<Sample>();
const NO_MEMORY: &str = "the series of the page do not fit into the memory budget";

/// The series of the last page.
pub(crate) struct SeriesCache {
    seed: u64,
    /// Counts the pages.
    round: u32,
    series: Vec<Series>,
    by_text: HashMap<u64, usize>,
    /// Several texts can mean one series. The first one's entry has its state.
    by_labels: HashMap<u64, usize>,
    reservation: Reservation,
}

struct Series {
    text_hash: u64,
    /// As remote write has them; empty if a rule drops the series.
    labels: Box<[u8]>,
    /// The entry that has its state, which is usually this one.
    owner: usize,
    /// The last round in which its text was on the page, and in which it got a sample.
    seen: u32,
    sampled: u32,
    /// The newest timestamp that a page gave it, and the hash of its last exemplar.
    own_time_ms: i64,
    exemplar_hash: u64,
    /// It must be marked stale when it ends. A series with its own timestamps is not.
    is_live: bool,
}

#[derive(Debug, Clone)]
pub(crate) struct Sample {
    /// For [`SeriesCache::labels`].
    pub(crate) series: usize,
    pub(crate) time_ms: i64,
    pub(crate) value: f64,
    pub(crate) exemplar: Option<Box<SampleExemplar>>,
    has_own_time: bool,
}

/// What a page held.
#[derive(Debug, Default)]
pub(crate) struct Scraped {
    pub(crate) samples: Vec<Sample>,
    /// As a request of remote write.
    pub(crate) metadata: Vec<u8>,
    /// The samples of the page, those that relabelling has kept, and the new series among them.
    pub(crate) scraped: usize,
    pub(crate) kept: usize,
    pub(crate) added: usize,
    /// Samples that are left out, because their own time is too far from the scrape's.
    pub(crate) out_of_bounds: usize,
}

impl SeriesCache {
    /// `reservation` grows with the cache.
    pub(crate) fn new(seed: u64, reservation: Reservation) -> SeriesCache {
        SeriesCache {
            seed,
            round: 0,
            series: Vec::new(),
            by_text: HashMap::new(),
            by_labels: HashMap::new(),
            reservation,
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.series.is_empty()
    }

    /// The labels of a sample's series, until the next call of [`SeriesCache::forget_ended`].
    pub(crate) fn labels(&self, series: usize) -> &[u8] {
        &self.series[series].labels
    }

    /// True when the current page has a series with these labels.
    pub(crate) fn is_sampled(&self, labels: &[u8]) -> bool {
        self.by_labels.get(&self.hash(labels)).is_some_and(|index| self.series[*index].sampled == self.round)
    }

    /// Reads a page that was scraped at `time_ms`. After an error no series has a sample. [`SeriesCache::end_round`] must follow.
    pub(crate) fn read(
        &mut self,
        (body, syntax): (&[u8], Syntax),
        time_ms: i64,
        (job, target): (&JobSettings, &Labels),
        out: &mut Scraped,
    ) -> Result<(), String> {
        self.round += 1;
        out.samples.reserve(self.series.len());
        let mut page = Page::new(body, syntax);
        let read = self.read_lines(&mut page, time_ms, (job, target), out);
        let read =
            read.map_err(|problem| format!("line {}: {problem}", page.line_number())).and_then(|()| match out.kept {
                kept if kept > job.limits.samples => {
                    Err(format!("the page has {kept} samples, more than sample_limit"))
                }
                _ => Ok(()),
            });
        if read.is_err() {
            self.skip_round();
            (out.samples, out.metadata) = Default::default();
        }
        read
    }

    /// Begins a round without a page.
    pub(crate) fn skip_round(&mut self) {
        self.round += 1;
    }

    /// Appends a stale marker for each series that has ended.
    pub(crate) fn end_round(&mut self, time_ms: i64, samples: &mut Vec<Sample>) {
        for sample in samples.iter() {
            let series = &mut self.series[sample.series];
            series.is_live = !sample.has_own_time;
            series.own_time_ms = if sample.has_own_time { sample.time_ms } else { 0 };
        }
        for (index, series) in self.series.iter_mut().enumerate() {
            if series.sampled != self.round && std::mem::take(&mut series.is_live) {
                samples.push(Sample { series: index, time_ms, value: STALE, exemplar: None, has_own_time: false });
            }
        }
    }

    /// Frees the series that were not on the last page.
    pub(crate) fn forget_ended(&mut self) {
        let round = self.round;
        let is_current = |series: &Series| series.seen == round || series.sampled == round;
        if self.series.iter().all(is_current) {
            return;
        }
        self.series.retain(is_current);
        self.series.shrink_to_fit();
        (self.by_text, self.by_labels) = Default::default();
        // An owner comes before the other entries of its series, and stays as long as one of them does.
        (0..self.series.len()).for_each(|index| self.register(index));
        let label_bytes: usize = self.series.iter().map(|series| series.labels.len()).sum();
        self.reservation.shrink_to((label_bytes + self.series.len() * SERIES_CHARGE_BYTES) as u64);
    }

    fn read_lines(
        &mut self,
        page: &mut Page<'_>,
        time_ms: i64,
        rules: (&JobSettings, &Labels),
        out: &mut Scraped,
    ) -> Result<(), String> {
        let [behind_ms, ahead_ms] =
            [BEHIND_MAX, AHEAD_MAX].map(|span| i64::try_from(span.as_millis()).unwrap_or(i64::MAX));
        let (mut next, mut family) = (0, Family::default());
        while let Some(line) = page.next_line().map_err(|error| error.to_string())? {
            let sample = match line {
                Line::Sample(sample) => sample,
                Line::Metadata { keyword, name, text } => {
                    family.note((keyword, name, text), &mut out.metadata);
                    continue;
                }
            };
            let hash = self.hash(sample.series);
            let expected = self.series.get(next).filter(|series| series.text_hash == hash).map(|_| next);
            let index = match expected.or_else(|| self.by_text.get(&hash).copied()) {
                Some(index) => index,
                None => self.add(hash, sample.series, rules, &mut out.added)?,
            };
            next = index + 1;
            out.scraped += 1;
            self.series[index].seen = self.round;
            let owner = self.series[index].owner;
            let exemplar_hash = if sample.exemplar.is_empty() { 0 } else { self.hash(sample.exemplar) };
            let series = &mut self.series[owner];
            out.kept += usize::from(!series.labels.is_empty());
            // Of a series that is on the page twice, the first value counts.
            if series.labels.is_empty() || std::mem::replace(&mut series.sampled, self.round) == self.round {
                continue;
            }
            let own_time_ms = sample.time_ms.filter(|_| rules.0.honors_timestamps);
            if own_time_ms.is_some_and(|own| !(time_ms - behind_ms..=time_ms + ahead_ms).contains(&own)) {
                out.out_of_bounds += 1;
            } else if own_time_ms.is_none_or(|own| own > series.own_time_ms) {
                let time_ms = own_time_ms.unwrap_or(time_ms);
                let is_new = std::mem::replace(&mut series.exemplar_hash, exemplar_hash) != exemplar_hash;
                let exemplar = is_new.then(|| exposition::exemplar(sample.exemplar)).flatten().map(|(labels, read)| {
                    Box::new(SampleExemplar { labels, value: read.value, time_ms: read.time_ms.unwrap_or(time_ms) })
                });
                out.samples.push(Sample {
                    series: owner,
                    time_ms,
                    value: sample.value,
                    exemplar,
                    has_own_time: own_time_ms.is_some(),
                });
            }
        }
        family.write(&mut out.metadata);
        Ok(())
    }

    fn add(
        &mut self,
        text_hash: u64,
        text: &[u8],
        (job, target): (&JobSettings, &Labels),
        added: &mut usize,
    ) -> Result<usize, String> {
        let exposed = exposition::labels(text).map_err(|error| error.to_string())?;
        let mut labels = Vec::new();
        if let Some(kept) = relabel(with_target(exposed, target, job.honors_labels), &job.metric_rules) {
            check_labels(&kept, job)?;
            push_labels(kept.iter().map(|(name, value)| (&**name, &**value)), &mut labels);
        }
        if !self.reservation.try_grow_to(self.reservation.bytes() + (labels.len() + SERIES_CHARGE_BYTES) as u64) {
            return Err(NO_MEMORY.to_owned());
        }
        let (index, labels) = (self.series.len(), Box::from(labels.as_slice()));
        self.series.push(Series {
            text_hash,
            labels,
            owner: index,
            seen: 0,
            sampled: 0,
            own_time_ms: 0,
            exemplar_hash: 0,
            is_live: false,
        });
        self.register(index);
        *added += usize::from(self.series[index].owner == index && !self.series[index].labels.is_empty());
        Ok(index)
    }

    fn register(&mut self, index: usize) {
        let hash = self.hash(&self.series[index].labels);
        let series = &mut self.series[index];
        self.by_text.insert(series.text_hash, index);
        series.owner = if series.labels.is_empty() { index } else { *self.by_labels.entry(hash).or_insert(index) };
    }

    #[inline]
    fn hash(&self, bytes: &[u8]) -> u64 {
        xxh3_64_with_seed(bytes, self.seed)
    }
}

/// The metadata of the family that is being read.
#[derive(Default)]
struct Family<'p> {
    name: &'p [u8],
    kind: MetricType,
    help: &'p [u8],
    unit: &'p [u8],
}

impl<'p> Family<'p> {
    fn note(&mut self, (keyword, name, text): (&[u8], &'p [u8], &'p [u8]), request: &mut Vec<u8>) {
        if name != self.name {
            std::mem::replace(self, Family { name, ..Family::default() }).write(request);
        }
        match keyword {
            b"TYPE" => self.kind = MetricType::from_name(text),
            b"HELP" => self.help = text,
            _ => self.unit = text,
        }
    }

    fn write(&self, request: &mut Vec<u8>) {
        let [name, help, unit] = [self.name, self.help, self.unit].map(String::from_utf8_lossy);
        let help = if help.contains('\\') { exposition::unescaped(&help).into() } else { help };
        if !name.is_empty() {
            push_metadata(&WrittenMetadata { name: &name, kind: self.kind, help: &help, unit: &unit }, request);
        }
    }
}

/// Adds the labels of the target. Unless the page's labels are honoured, those in the way get the prefix `exported_`.
fn with_target(exposed: Vec<(String, String)>, target: &Labels, honors_labels: bool) -> Labels {
    let mut labels: Labels = exposed.into_iter().filter(|(_, value)| honors_labels || !value.is_empty()).collect();
    let mut displaced = Vec::new();
    for (name, value) in target {
        if honors_labels {
            labels.entry(name.clone()).or_insert_with(|| value.clone());
        } else {
            displaced.extend(labels.insert(name.clone(), value.clone()).map(|own| (name.clone(), own)));
        }
    }
    displaced.sort_by_key(|(name, _)| name.len());
    for (mut name, value) in displaced {
        while labels.contains_key(&name) {
            name.insert_str(0, "exported_");
        }
        labels.insert(name, value);
    }
    labels
}

fn check_labels(labels: &Labels, job: &JobSettings) -> Result<(), String> {
    let limits = &job.limits;
    let checks = [
        (!labels.contains_key(NAME_LABEL), "relabelling has removed the name of the metric"),
        (labels.len() > limits.labels, "the series has more labels than label_limit"),
        (
            labels.keys().any(|name| name.len() > limits.name_bytes),
            "a label's name is longer than label_name_length_limit",
        ),
        (
            labels.values().any(|value| value.len() > limits.value_bytes),
            "a label's value is longer than label_value_length_limit",
        ),
    ];
    checks.into_iter().find(|(is_broken, _)| *is_broken).map_or(Ok(()), |(_, problem)| Err(problem.to_owned()))
}

#[cfg(test)]
mod tests;
