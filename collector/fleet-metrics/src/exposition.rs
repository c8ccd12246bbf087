//! Series as text: the format that Prometheus calls 0.0.4, and OpenMetrics 1.0, which adds exemplars.
//!
//! A scrape walks the families in the order of their names, a few series at a time, so that points can be added
//! meanwhile.

use crate::labels::{push_escaped, push_label};
use crate::limits::{SERIES_PER_STEP, STALE_AFTER};
use crate::numbers;
use crate::series::{Histogram, Series, SeriesValue};
use crate::table::{Family, FamilyKind, Table};
use basics::Timestamp;
use model::{PointExemplar, SummaryPoint};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// How series are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// `text/plain; version=0.0.4`.
    Text,
    /// `application/openmetrics-text; version=1.0.0`.
    OpenMetrics,
}

impl Format {
    /// What a scraper prefers by its header `Accept`; text when it does not ask for OpenMetrics.
    pub fn accepted(accept: &str) -> Format {
        let weight = |name: &str| {
            let wanted = accept.split(',').find(|one| one.trim_start().starts_with(name))?;
            let mut parameters = wanted.split(';').filter_map(|parameter| parameter.trim().strip_prefix("q="));
            Some(parameters.next_back().and_then(|weight| weight.trim().parse::<f32>().ok()).unwrap_or(1.0))
        };
        let open_metrics = weight("application/openmetrics-text").unwrap_or(0.0);
        if open_metrics > 0.0 && open_metrics >= weight("text/plain").unwrap_or(0.0) {
            Format::OpenMetrics
        } else {
            Format::Text
        }
    }

    /// For the header `Content-Type`.
    pub fn content_type(self) -> &'static str {
        match self {
            Format::Text => "text/plain; version=0.0.4; charset=utf-8",
            Format::OpenMetrics => "application/openmetrics-text; version=1.0.0; charset=utf-8",
        }
    }
}

/// A walk through the series of a tenant as they are now.
pub struct Scrape {
    table: Arc<Mutex<Table>>,
    format: Format,
    now: Timestamp,
    /// The time of this scraper's previous scrape. A series that started at 0 since then is shown as 0 once.
    before: Option<Timestamp>,
    /// Families still to be written, the next one last.
    families: Vec<u32>,
    /// How many series of the next family are written already.
    written: usize,
    has_header: bool,
    is_done: bool,
}

impl Scrape {
    pub(crate) fn new(table: Arc<Mutex<Table>>, format: Format, now: Timestamp, before: Option<Timestamp>) -> Scrape {
        let families = {
            let mut table = lock(&table);
            table.scrapes += 1;
            table.scraped = table.scraped.max(now);
            let mut named: Vec<(&str, u32)> =
                table.families.iter().map(|(number, family)| (&*family.name, number)).collect();
            named.sort_unstable_by(|one, other| other.cmp(one));
            named.into_iter().map(|(_, number)| number).collect()
        };
        Scrape { table, format, now, before, families, written: 0, has_header: false, is_done: false }
    }

    /// Appends some series; false when all are written.
    pub fn step(&mut self, out: &mut String) -> bool {
        if self.is_done {
            return false;
        }
        let table = self.table.clone();
        let table = lock(&table);
        let mut left = SERIES_PER_STEP;
        while left > 0 {
            let Some(number) = self.families.last() else {
                self.write_end(&table, out);
                self.is_done = true;
                return true;
            };
            let Some(family) = table.families.get(*number) else {
                self.next_family();
                continue;
            };
            let some = family.series.iter().skip(self.written).take(left);
            let count = some.len();
            for series in some.filter_map(|place| table.series.get(*place)) {
                if !self.is_shown(series) {
                    continue;
                }
                if !self.has_header {
                    self.has_header = true;
                    self.write_header(family, out);
                }
                self.write_series(&table, family, series, out);
            }
            left -= count;
            self.written += count;
            if self.written >= family.series.len() {
                self.next_family();
            }
        }
        true
    }

    fn next_family(&mut self) {
        self.families.pop();
        self.written = 0;
        self.has_header = false;
    }

    fn is_shown(&self, series: &Series) -> bool {
        let is_stale = series.is_repeated && series.seen < self.now.saturating_sub(STALE_AFTER);
        series.value != SeriesValue::Ended && !is_stale
    }

    /// The name in a family's header: OpenMetrics names a counter without its `_total`.
    fn family_name<'a>(&self, family: &'a Family) -> &'a str {
        match (self.format, family.kind) {
            (Format::OpenMetrics, FamilyKind::Counter) => family.name.trim_end_matches("_total"),
            _ => &family.name,
        }
    }

    fn write_header(&self, family: &Family, out: &mut String) {
        let name = self.family_name(family);
        if !family.help.is_empty() {
            numbers::push(out, format_args!("# HELP {name} "));
            push_escaped(out, &family.help, self.format == Format::OpenMetrics);
            out.push('\n');
        }
        numbers::push(out, format_args!("# TYPE {name} {}\n", family.kind.name()));
        if self.format == Format::OpenMetrics && !family.unit.is_empty() && name.ends_with(&*family.unit) {
            numbers::push(out, format_args!("# UNIT {name} {}\n", family.unit));
        }
    }

    fn write_series(&self, table: &Table, family: &Family, series: &Series, out: &mut String) {
        let has_begun = self.before.is_some_and(|before| series.born > before);
        let source = table.sources.get(series.source).map_or("", |source| &source.labels);
        let mut line = Line { out, name: &family.name, source, labels: &series.labels };
        match &series.value {
            SeriesValue::Ended => {}
            SeriesValue::Number(value, exemplar) => {
                let is_zero = has_begun && family.kind == FamilyKind::Counter;
                line.begin("", None);
                numbers::push_value(line.out, if is_zero { 0.0 } else { *value });
                self.end_line(exemplar.as_deref().filter(|_| !is_zero && family.kind == FamilyKind::Counter), line.out);
            }
            SeriesValue::Histogram(histogram) => self.write_histogram(histogram, has_begun, &mut line),
            SeriesValue::Summary(summary) => self.write_summary(summary, &mut line),
        }
    }

    fn write_histogram(&self, histogram: &Histogram, is_zero: bool, line: &mut Line<'_, '_>) {
        let mut sum = 0u64;
        let texts = histogram.bounds.texts.iter().map(|text| &**text).chain(["+Inf"]);
        for (bucket, (bound, count)) in (0..).zip(texts.zip(&histogram.counts)) {
            sum = sum.saturating_add(*count);
            // The last bucket counts all values: a sender's total and the sum of its buckets can differ.
            let shown = if bound == "+Inf" { sum.max(histogram.count) } else { sum };
            line.begin("_bucket", Some(("le", bound)));
            numbers::push(line.out, if is_zero { 0 } else { shown });
            let exemplar = histogram.exemplars.iter().find(|(of, _)| *of == bucket).map(|(_, exemplar)| exemplar);
            self.end_line(exemplar.filter(|_| !is_zero), line.out);
        }
        if let Some(total) = histogram.sum {
            line.begin("_sum", None);
            numbers::push_value(line.out, if is_zero { 0.0 } else { total });
            line.out.push('\n');
        }
        line.begin("_count", None);
        numbers::push(line.out, if is_zero { 0 } else { sum.max(histogram.count) });
        line.out.push('\n');
    }

    fn write_summary(&self, summary: &SummaryPoint, line: &mut Line<'_, '_>) {
        for (quantile, value) in &summary.quantiles {
            let mut text = String::new();
            numbers::push_bound(&mut text, *quantile);
            line.begin("", Some(("quantile", &text)));
            numbers::push_value(line.out, *value);
            line.out.push('\n');
        }
        line.begin("_sum", None);
        numbers::push_value(line.out, summary.sum);
        line.out.push('\n');
        line.begin("_count", None);
        numbers::push(line.out, summary.count);
        line.out.push('\n');
    }

    fn end_line(&self, exemplar: Option<&PointExemplar>, out: &mut String) {
        if let Some(exemplar) = exemplar.filter(|_| self.format == Format::OpenMetrics) {
            out.push_str(" # {trace_id=\"");
            push_hex(out, &exemplar.trace_id);
            out.push_str("\",span_id=\"");
            push_hex(out, &exemplar.span_id);
            out.push_str("\"} ");
            numbers::push_value(out, exemplar.value);
            if exemplar.time_unix_nano > 0 {
                let (seconds, nanos) =
                    (exemplar.time_unix_nano / 1_000_000_000, exemplar.time_unix_nano % 1_000_000_000);
                numbers::push(out, format_args!(" {seconds}.{:03}", nanos / 1_000_000));
            }
        }
        out.push('\n');
    }

    /// Writes the series that were not sent: information about the sources, and counts of refused points.
    fn write_end(&self, table: &Table, out: &mut String) {
        let oldest = self.now.saturating_sub(STALE_AFTER);
        let known = table.sources.iter().filter(|(_, source)| source.seen >= oldest && !source.labels.is_empty());
        let mut is_first = true;
        for (_, source) in known.filter(|(_, source)| !source.info.is_empty()) {
            if std::mem::take(&mut is_first) {
                out.push_str(match self.format {
                    Format::Text => "# HELP target_info Attributes of the resource.\n# TYPE target_info gauge\n",
                    Format::OpenMetrics => "# HELP target Attributes of the resource.\n# TYPE target info\n",
                });
            }
            numbers::push(out, format_args!("target_info{{{},{}}} 1\n", source.labels, source.info));
        }
        if let Some(culprit) = &table.culprit {
            out.push_str(
                "# HELP outrigger_series_limit_reached New series are left out; this metric has the most series, and this label the \
                 most values. Drop the label at its sender, or raise collector.metrics.series.\n\
                 # TYPE outrigger_series_limit_reached gauge\noutrigger_series_limit_reached{",
            );
            push_label(out, "metric", &culprit.metric);
            push_label(out, "label", &culprit.label);
            out.push_str("} 1\n");
        }
        if self.format == Format::OpenMetrics {
            out.push_str("# EOF\n");
        }
    }
}

impl Drop for Scrape {
    fn drop(&mut self) {
        lock(&self.table).scrapes -= 1;
    }
}

/// Writes samples of one series.
struct Line<'a, 'o> {
    out: &'o mut String,
    name: &'a str,
    source: &'a str,
    labels: &'a str,
}

impl Line<'_, '_> {
    /// Appends name and labels.
    fn begin(&mut self, suffix: &str, own: Option<(&str, &str)>) {
        let out = &mut *self.out;
        out.push_str(self.name);
        out.push_str(suffix);
        if self.source.is_empty() && self.labels.is_empty() && own.is_none() {
            out.push(' ');
            return;
        }
        out.push('{');
        out.push_str(self.source);
        if !self.source.is_empty() && !self.labels.is_empty() {
            out.push(',');
        }
        out.push_str(self.labels);
        if let Some((name, value)) = own {
            push_label(out, name, value);
        }
        out.push_str("} ");
    }
}

fn push_hex(out: &mut String, bytes: &[u8]) {
    for byte in bytes {
        for half in [byte >> 4, byte & 15] {
            out.push(char::from_digit(half.into(), 16).unwrap_or('0'));
        }
    }
}

pub(crate) fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}
