//! Series as text: the format that Prometheus calls 0.0.4, and OpenMetrics 1.0, which adds exemplars.

use super::{FamilyWriter, Format, LIMIT_HELP, LIMIT_NAME, ShownSeries, TARGET_HELP, cumulative, declared_unit};
use crate::labels::{push_escaped, push_label};
use crate::numbers;
use crate::series::{Histogram, SeriesValue};
use crate::table::{Family, FamilyKind, Source};
use model::{PointExemplar, SummaryPoint};

/// Writes one step of a scrape.
pub(super) struct TextWriter {
    pub(super) format: Format,
    pub(super) out: String,
}

impl FamilyWriter for TextWriter {
    fn header(&mut self, family: &Family) {
        let is_open = self.format == Format::OpenMetrics;
        let out = &mut self.out;
        // OpenMetrics names a counter without its `_total`.
        let is_short = is_open && family.kind == FamilyKind::Counter;
        let name = if is_short { family.name.trim_end_matches("_total") } else { &family.name };
        if !family.help.is_empty() {
            numbers::push(out, format_args!("# HELP {name} "));
            push_escaped(out, &family.help, is_open);
            out.push('\n');
        }
        numbers::push(out, format_args!("# TYPE {name} {}\n", family.kind.name()));
        if let Some(unit) = declared_unit(family)
            && is_open
        {
            numbers::push(out, format_args!("# UNIT {name} {unit}\n"));
        }
    }

    fn series(&mut self, family: &Family, series: &ShownSeries<'_>) {
        let has_exemplars = self.format == Format::OpenMetrics && family.kind != FamilyKind::Gauge;
        let source = series.source;
        let labels = series.labels;
        let mut line = Line { out: &mut self.out, name: &family.name, source, labels, has_exemplars };
        match series.value {
            SeriesValue::Ended => {}
            SeriesValue::Number(value, exemplar) => {
                line.begin("", None);
                numbers::push_value(line.out, *value);
                line.end(exemplar.as_deref());
            }
            SeriesValue::Histogram(_) | SeriesValue::Native(_) => {
                if let Some(histogram) = series.classic {
                    line.histogram(histogram);
                }
            }
            SeriesValue::Summary(summary) => line.summary(summary),
        }
    }

    fn targets(&mut self, sources: &[&Source]) {
        let (name, kind) =
            if self.format == Format::OpenMetrics { ("target", "info") } else { ("target_info", "gauge") };
        numbers::push(&mut self.out, format_args!("# HELP {name} {TARGET_HELP}\n# TYPE {name} {kind}\n"));
        for source in sources {
            let comma = if source.labels.is_empty() { "" } else { "," };
            numbers::push(&mut self.out, format_args!("target_info{{{}{comma}{}}} 1\n", source.labels, source.info));
        }
    }

    fn limit_reached(&mut self, labels: &str) {
        numbers::push(&mut self.out, format_args!("# HELP {LIMIT_NAME} {LIMIT_HELP}\n# TYPE {LIMIT_NAME} gauge\n"));
        numbers::push(&mut self.out, format_args!("{LIMIT_NAME}{{{labels}}} 1\n"));
    }
}

/// Writes samples of one series.
struct Line<'a, 'o> {
    out: &'o mut String,
    name: &'a str,
    source: &'a str,
    labels: &'a str,
    has_exemplars: bool,
}

impl Line<'_, '_> {
    fn histogram(&mut self, histogram: &Histogram) {
        let mut total = 0;
        let texts = histogram.bounds.texts.iter().map(|text| &**text).chain(["+Inf"]);
        for (bound, (count, exemplar)) in texts.zip(cumulative(histogram)) {
            self.begin("_bucket", Some(("le", bound)));
            numbers::push(self.out, count);
            self.end(exemplar);
            total = count;
        }
        if let Some(sum) = histogram.sum {
            self.begin("_sum", None);
            numbers::push_value(self.out, sum);
            self.end(None);
        }
        self.begin("_count", None);
        numbers::push(self.out, total);
        self.end(None);
    }

    fn summary(&mut self, summary: &SummaryPoint) {
        for (quantile, value) in &summary.quantiles {
            let mut text = String::new();
            numbers::push_bound(&mut text, *quantile);
            self.begin("", Some(("quantile", &text)));
            numbers::push_value(self.out, *value);
            self.end(None);
        }
        self.begin("_sum", None);
        numbers::push_value(self.out, summary.sum);
        self.end(None);
        self.begin("_count", None);
        numbers::push(self.out, summary.count);
        self.end(None);
    }

    fn end(&mut self, exemplar: Option<&PointExemplar>) {
        let out = &mut *self.out;
        if let Some(exemplar) = exemplar
            && self.has_exemplars
        {
            let trace_id = hex::encode(exemplar.trace_id);
            let span_id = hex::encode(exemplar.span_id);
            numbers::push(out, format_args!(" # {{trace_id=\"{trace_id}\",span_id=\"{span_id}\"}} "));
            numbers::push_value(out, exemplar.value);
            if exemplar.time_unix_nano > 0 {
                let seconds = exemplar.time_unix_nano / 1_000_000_000;
                let nanos = exemplar.time_unix_nano % 1_000_000_000;
                numbers::push(out, format_args!(" {seconds}.{:03}", nanos / 1_000_000));
            }
        }
        out.push('\n');
    }

    /// Appends name and labels.
    fn begin(&mut self, suffix: &str, extra_label: Option<(&str, &str)>) {
        let out = &mut *self.out;
        out.push_str(self.name);
        out.push_str(suffix);
        if self.source.is_empty() && self.labels.is_empty() && extra_label.is_none() {
            out.push(' ');
            return;
        }
        out.push('{');
        out.push_str(self.source);
        if !self.source.is_empty() && !self.labels.is_empty() {
            out.push(',');
        }
        out.push_str(self.labels);
        if let Some((name, value)) = extra_label {
            push_label(out, name, value);
        }
        out.push_str("} ");
    }
}
