//! Series for a scraper, in the two text formats of Prometheus or in its protobuf format.
//!
//! A scrape walks the families in the order of their names, a few series at a time, so that points can be added
//! meanwhile.
//!
//! Start at [`Scrape::step`].

mod protobuf;
mod text;

use crate::classic::ClassicView;
use crate::labels::{pairs, push_label, unescaped};
use crate::limits::{NATIVE_SERIES_PER_STEP, SERIES_PER_STEP, STALE_AFTER};
use crate::native::Growth;
use crate::series::{Histogram, Series, SeriesValue};
use crate::table::{Family, FamilyKind, Source, Table};
use basics::Timestamp;
use model::{ENVIRONMENT_LABELS, Environment, PointExemplar};
use parking_lot::Mutex;
use protobuf::ProtobufWriter;
use std::sync::Arc;
use text::TextWriter;

const TARGET_HELP: &str = "Attributes of the resource.";
const LIMIT_NAME: &str = "outrigger_series_limit_reached";
const LIMIT_HELP: &str = "New series are dropped; this metric has the most series, and this label the most values. \
    Drop the label at its sender, or raise collector.metrics.series.";

/// How series are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// `text/plain; version=0.0.4`.
    Text,
    /// `application/openmetrics-text; version=1.0.0`.
    OpenMetrics,
    /// Delimited `io.prometheus.client.MetricFamily`, the only one with native histograms.
    Protobuf,
}

impl Format {
    /// What a scraper prefers by its header `Accept`; text when it asks for no other format.
    pub fn accepted(accept: &str) -> Format {
        let delimited = ["proto=io.prometheus.client.MetricFamily", "encoding=delimited"];
        // Of equal weights the last wins.
        let weights = [
            (Format::Text, accept_weight(accept, "text/plain", &[])),
            (Format::OpenMetrics, accept_weight(accept, "application/openmetrics-text", &[])),
            (Format::Protobuf, accept_weight(accept, "application/vnd.google.protobuf", &delimited)),
        ];
        let wanted = weights.into_iter().filter(|(_, weight)| *weight > 0.0);
        wanted.max_by(|left, right| left.1.total_cmp(&right.1)).map_or(Format::Text, |(format, _)| format)
    }

    /// For the header `Content-Type`.
    pub fn content_type(self) -> &'static str {
        match self {
            Format::Text => "text/plain; version=0.0.4; charset=utf-8",
            Format::OpenMetrics => "application/openmetrics-text; version=1.0.0; charset=utf-8",
            Format::Protobuf => {
                "application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited"
            }
        }
    }
}

/// Returns the `q` that an `Accept` header gives a media type with these parameters, or zero.
fn accept_weight(accept: &str, name: &str, needed: &[&str]) -> f32 {
    let Some(wanted) = accept.split(',').find(|media_type| is_media_type(name, needed, media_type)) else { return 0.0 };
    let mut parameters = wanted.split(';').filter_map(|parameter| parameter.trim().strip_prefix("q="));
    parameters.next_back().and_then(|weight| weight.trim().parse::<f32>().ok()).unwrap_or(1.0)
}

/// Whether a media type has this name and all these parameters.
fn is_media_type(name: &str, needed: &[&str], media_type: &str) -> bool {
    media_type.trim_start().starts_with(name) && needed.iter().all(|needed| has_parameter(media_type, needed))
}

/// Whether a media type has exactly this `name=value`.
fn has_parameter(media_type: &str, needed: &str) -> bool {
    media_type.split(';').any(|parameter| parameter.trim() == needed)
}

/// A walk through the series of a tenant as they are now.
pub struct Scrape {
    table: Arc<Mutex<Table>>,
    format: Format,
    now: Timestamp,
    /// The time of this scraper's previous scrape. A series that started at 0 since then is shown as 0 once.
    before: Option<Timestamp>,
    /// Series that name another environment are left out.
    environment: Option<Environment>,
    /// Families still to be written, the next one last.
    families: Vec<u32>,
    /// How many series of the next family are written already.
    written: usize,
    /// The classic buckets of its native histograms, if it has any.
    classic: Option<ClassicView>,
    has_header: bool,
    is_done: bool,
}

/// Writes families in one format.
trait FamilyWriter {
    /// Begins a family. Its series may follow in later steps.
    fn header(&mut self, family: &Family);
    fn series(&mut self, family: &Family, series: &ShownSeries<'_>);
    /// Writes the family `target_info`.
    fn targets(&mut self, sources: &[&Source]);
    /// Writes the series that names the culprit at the limit of series.
    fn limit_reached(&mut self, labels: &str);
}

/// A series as this scraper sees it.
struct ShownSeries<'a> {
    /// Labels as text.
    source: &'a str,
    labels: &'a str,
    value: &'a SeriesValue,
    /// The classic buckets of a histogram of either kind.
    classic: Option<&'a Histogram>,
    since_ms: i64,
}

impl Scrape {
    pub(crate) fn new(table: Arc<Mutex<Table>>, format: Format, now: Timestamp, before: Option<Timestamp>) -> Scrape {
        let families = {
            let mut table = table.lock();
            table.scrapes += 1;
            table.scraped = table.scraped.max(now);
            let mut named: Vec<(&str, u32)> =
                table.families.iter().map(|(number, family)| (&*family.name, number)).collect();
            named.sort_unstable_by(|left, right| right.cmp(left));
            named.into_iter().map(|(_, number)| number).collect()
        };
        Scrape {
            table,
            format,
            now,
            before,
            environment: None,
            families,
            written: 0,
            classic: None,
            has_header: false,
            is_done: false,
        }
    }

    /// Leaves out the series of other environments. Like a query, it keeps those that name none.
    #[must_use]
    pub fn in_environment(mut self, environment: Option<Environment>) -> Scrape {
        self.environment = environment;
        self
    }

    /// Appends some series; false when all are written.
    pub fn step(&mut self, out: &mut Vec<u8>) -> bool {
        if self.is_done {
            return false;
        }
        if self.format == Format::Protobuf {
            let mut writer = ProtobufWriter::new(out);
            self.write_step(&mut writer);
            writer.end();
        } else {
            let mut writer = TextWriter { format: self.format, out: String::new() };
            self.write_step(&mut writer);
            out.extend_from_slice(writer.out.as_bytes());
        }
        if self.is_done && self.format == Format::OpenMetrics {
            out.extend_from_slice(b"# EOF\n");
        }
        true
    }

    fn write_step(&mut self, writer: &mut dyn FamilyWriter) {
        let table = self.table.clone();
        let table = &mut *table.lock();
        let mut left = SERIES_PER_STEP;
        while left > 0 {
            let Some(number) = self.families.last().copied() else {
                self.is_done = true;
                return self.write_end(table, writer);
            };
            if self.written == 0 {
                self.classic = self.classic_view(table, number);
            }
            let Some(family) = table.families.get(number) else {
                self.next_family();
                continue;
            };
            let cost = if self.classic.is_some() { SERIES_PER_STEP / NATIVE_SERIES_PER_STEP } else { 1 };
            let some = family.series.iter().skip(self.written).take(left.div_ceil(cost));
            let count = some.len();
            for series in some.filter_map(|index| table.series.get(*index)) {
                if !self.is_shown(series) || !self.is_in_environment(&series.labels) {
                    continue;
                }
                if !self.has_header {
                    self.has_header = true;
                    writer.header(family);
                }
                self.write_series(table, family, series, writer);
            }
            left = left.saturating_sub(count * cost);
            self.written += count;
            if self.written >= family.series.len() {
                self.next_family();
            }
        }
    }

    fn next_family(&mut self) {
        self.families.pop();
        self.written = 0;
        self.has_header = false;
    }

    fn is_shown(&self, series: &Series) -> bool {
        let is_stale = series.is_repeated && series.seen < self.now.saturating_sub(STALE_AFTER);
        let is_replayed = series.tally.as_ref().is_some_and(|tally| tally.is_replayed);
        series.value != SeriesValue::Ended && !is_stale && !is_replayed
    }

    fn is_in_environment(&self, labels: &str) -> bool {
        let Some(Environment(wanted)) = &self.environment else { return true };
        let named = ENVIRONMENT_LABELS.into_iter().find_map(|label| pairs(labels).find(|(name, _)| *name == label));
        named.is_none_or(|(_, value)| *unescaped(value) == **wanted)
    }

    /// Extends the classic range of a family to its native histograms. `None` when it shows none.
    fn classic_view(&self, table: &mut Table, family: u32) -> Option<ClassicView> {
        let family = table.families.get_mut(family).filter(|family| family.kind == FamilyKind::Histogram)?;
        let mut has_native = false;
        for series in family.series.iter().filter_map(|index| table.series.get(*index)) {
            if let SeriesValue::Native(native) = &series.value
                && self.is_shown(series)
            {
                has_native = true;
                family.classic.cover(native);
            }
        }
        has_native.then(|| family.classic.view())
    }

    fn write_series(&self, table: &Table, family: &Family, series: &Series, writer: &mut dyn FamilyWriter) {
        let is_total = matches!(family.kind, FamilyKind::Counter | FamilyKind::Histogram);
        let zero = (is_total && self.before.is_some_and(|before| series.born > before)).then(|| series.value.at_zero());
        // A scrape charges no memory, so it settles a copy.
        let shown = zero.or_else(|| match &series.value {
            SeriesValue::Native(native) if !native.pending.is_empty() => {
                let mut settled = native.clone();
                settled.settle(Growth::Allowed);
                Some(SeriesValue::Native(settled))
            }
            _ => None,
        });
        let value = shown.as_ref().unwrap_or(&series.value);
        let viewed;
        let classic = match (value, &self.classic) {
            (SeriesValue::Histogram(histogram), _) => Some(&**histogram),
            (SeriesValue::Native(native), Some(view)) => {
                viewed = view.histogram(native);
                Some(&viewed)
            }
            // It is the first of its family, and came during this scrape.
            (SeriesValue::Native(_), None) => return,
            (SeriesValue::Ended | SeriesValue::Number(..) | SeriesValue::Summary(_), _) => None,
        };
        let source = table.sources.get(series.source).map_or("", |source| &source.labels);
        writer
            .series(family, &ShownSeries { source, labels: &series.labels, value, classic, since_ms: series.since_ms });
    }

    /// Writes the series that were not sent: information about the sources, and the culprit at the limit of series.
    fn write_end(&self, table: &Table, writer: &mut dyn FamilyWriter) {
        let oldest = self.now.saturating_sub(STALE_AFTER);
        let sources = table
            .sources
            .iter()
            .map(|(_, source)| source)
            .filter(|source| source.seen >= oldest && has_labels(source) && !source.info.is_empty());
        let sources: Vec<&Source> = sources.filter(|source| self.is_in_environment(&source.info)).collect();
        if !sources.is_empty() {
            writer.targets(&sources);
        }
        if let Some(culprit) = &table.culprit {
            let mut labels = String::new();
            push_label(&mut labels, "metric", &culprit.metric);
            push_label(&mut labels, "label", &culprit.label);
            writer.limit_reached(&labels);
        }
    }
}

/// Whether anything tells a source apart from others.
fn has_labels(source: &Source) -> bool {
    !source.labels.is_empty() || !source.identity.is_empty()
}

impl Drop for Scrape {
    fn drop(&mut self) {
        self.table.lock().scrapes -= 1;
    }
}

/// The unit of a family, if its name ends with it. Prometheus refuses a scrape that declares any other.
fn declared_unit(family: &Family) -> Option<&str> {
    let name = if family.kind == FamilyKind::Counter { family.name.trim_end_matches("_total") } else { &family.name };
    (!family.unit.is_empty() && name.strip_suffix(&*family.unit)?.ends_with('_')).then_some(&family.unit)
}

/// The count up to each bound and to `+Inf`, with the exemplar of that bucket.
fn cumulative(histogram: &Histogram) -> impl Iterator<Item = (u64, Option<&PointExemplar>)> {
    histogram.counts.iter().enumerate().scan(0u64, |sum, (bucket, count)| {
        *sum = sum.saturating_add(*count);
        // The last bucket counts all values: a sender's total and the sum of its buckets can differ.
        let shown = if bucket == histogram.bounds.values.len() { histogram.count.max(*sum) } else { *sum };
        let exemplar = histogram.exemplars.iter().find(|(of, _)| *of as usize == bucket);
        Some((shown, exemplar.map(|(_, exemplar)| exemplar)))
    })
}

#[cfg(test)]
mod tests;
