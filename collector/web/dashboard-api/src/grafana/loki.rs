//! Translates a search of log records into LogQL.

use super::conditions::{Test, conjuncts, containing, operator, quoted, simple_test, unsupported};
use super::measure::{Measure, Period, Translation};
use crate::dashboard::{Panel, PanelKind};
use logql::{DETECTED_LEVEL, SERVICE_NAME, UNKNOWN_LEVEL, sanitized};
use model::{Field, Filter, Pipe, RecordField, Signal, StatFunction, UNNAMED_SERVICE};
use wording::Wording;

/// Collects what the parts of a query need.
#[derive(Default)]
struct Translator {
    /// A label comes from the body, so the line must be parsed.
    reads_body: bool,
    /// A text that is searched anywhere has become a line filter.
    has_free_text: bool,
    /// A function takes the values of a label.
    unwraps: bool,
}

/// Translates a panel, or says why that is impossible.
pub(super) fn translate(panel: &Panel, filter: &Filter, pipes: &[Pipe]) -> Result<Translation, Wording> {
    let mut notes = Vec::new();
    let measure = match panel.kind {
        PanelKind::Records => None,
        PanelKind::Volume => Some(Measure::volume(Field::Level)),
        PanelKind::Chart | PanelKind::Table => Some(Measure::from_pipes(panel, pipes, Signal::Logs, &mut notes)?),
        PanelKind::Patterns | PanelKind::Heatmap | PanelKind::Traces => {
            return Err(wording::grafana::no_pattern_panel());
        }
    };
    let mut translator = Translator::default();
    let query = match &measure {
        Some(measure) => translator.metric_query(measure, filter)?,
        None => translator.log_query(filter)?,
    };
    notes.extend(translator.has_free_text.then(wording::grafana::line_only));
    notes.extend(translator.reads_body.then(wording::grafana::json_only));
    notes.extend(translator.unwraps.then(wording::grafana::numbers_only));
    let period = measure.map_or(Period::Automatic, |measure| measure.period);
    Ok(Translation { query, period, unit: "short", notes })
}

impl Translator {
    fn metric_query(&mut self, measure: &Measure, filter: &Filter) -> Result<String, Wording> {
        let labels = measure.groups.iter().map(|field| self.required_label(field)).collect::<Result<Vec<_>, _>>()?;
        let by = format!("by ({})", labels.join(", "));
        let (function, field) = match &measure.function {
            StatFunction::Count(None) => ("count_over_time(".to_owned(), None),
            StatFunction::Rate => ("rate(".to_owned(), None),
            StatFunction::Sum(field) => ("sum_over_time(".to_owned(), Some(field)),
            StatFunction::Average(field) => ("avg_over_time(".to_owned(), Some(field)),
            StatFunction::Min(field) => ("min_over_time(".to_owned(), Some(field)),
            StatFunction::Max(field) => ("max_over_time(".to_owned(), Some(field)),
            StatFunction::Quantile { share, field } => (format!("quantile_over_time({share}, "), Some(field)),
            other @ (StatFunction::Count(Some(_)) | StatFunction::CountDistinct(_)) => {
                return Err(wording::grafana::unsupported_function("LogQL", other.name()));
            }
        };
        let unwrapped = field.map(|field| self.required_label(field)).transpose()?;
        self.unwraps = unwrapped.is_some();
        let unwrap = unwrapped.map_or(String::new(), |label| format!(" | unwrap {label} | __error__=\"\""));
        let range = match measure.period {
            Period::Automatic => "$__auto".to_owned(),
            Period::Bucket(width) => format!("{}ms", width.as_millis()),
            Period::WholeRange => "$__range".to_owned(),
        };
        let values = format!("{function}{}{unwrap} [{range}])", self.log_query(filter)?);
        let is_additive = field.is_none() || matches!(measure.function, StatFunction::Sum(_));
        let grouped = if is_additive { format!("sum {by} ({values})") } else { format!("{values} {by}") };
        Ok(measure.top.map_or(grouped.clone(), |count| format!("topk({count}, {grouped})")))
    }

    /// The selector, then the line filters, and then the filters of labels. Those that read no body come before the parser,
    /// or a field of the body would stand in for a missing attribute.
    fn log_query(&mut self, filter: &Filter) -> Result<String, Wording> {
        let mut service = None;
        let mut line_filters = String::new();
        let mut label_filters = String::new();
        let mut body_filters = String::new();
        for condition in conjuncts(filter) {
            if service.is_none()
                && let Filter::Equals { field: Field::Service, value } = condition
            {
                service = Some(format!("={}", quoted(value)));
            } else if let Some(line_filter) = self.line_filter(condition) {
                line_filters.push_str(&line_filter);
            } else {
                let mut part = Translator::default();
                let test = part
                    .label_filter(condition, Polarity::Plain)
                    .ok_or_else(|| unsupported(condition, Signal::Logs))?;
                self.reads_body |= part.reads_body;
                let filters = if part.reads_body { &mut body_filters } else { &mut label_filters };
                filters.push_str(&format!(" | {test}"));
            }
        }
        let service = service.unwrap_or_else(|| "=~\".+\"".to_owned());
        let parser = if self.reads_body { " | json" } else { "" };
        Ok(format!("{{{SERVICE_NAME}{service}}}{line_filters}{label_filters}{parser}{body_filters}"))
    }

    fn line_filter(&mut self, condition: &Filter) -> Option<String> {
        match condition {
            Filter::Not(inner) => Some(format!(" !~ {}", quoted(&self.line_pattern(inner)?))),
            _ => Some(format!(" |~ {}", quoted(&self.line_pattern(condition)?))),
        }
    }

    /// A regular expression for the lines that pass a condition; `None` if it is about anything but their text.
    fn line_pattern(&mut self, condition: &Filter) -> Option<String> {
        if let Filter::Or(alternatives) = condition {
            let patterns: Option<Vec<String>> = alternatives.iter().map(|one| self.line_pattern(one)).collect();
            return patterns.filter(|patterns| !patterns.is_empty()).map(|patterns| patterns.join("|"));
        }
        let (field @ (None | Some(Field::Body)), Test::Contains(pattern)) = simple_test(condition)? else {
            return None;
        };
        self.has_free_text |= field.is_none();
        Some(pattern)
    }

    /// LogQL has no negation, so it is moved into the tests.
    fn label_filter(&mut self, condition: &Filter, polarity: Polarity) -> Option<String> {
        let is_negated = polarity == Polarity::Negated;
        match condition {
            Filter::Not(inner) => {
                self.label_filter(inner, if is_negated { Polarity::Plain } else { Polarity::Negated })
            }
            Filter::And(parts) | Filter::Or(parts) if !parts.is_empty() => {
                let word = if matches!(condition, Filter::And(_)) == is_negated { " or " } else { " and " };
                let tests: Option<Vec<String>> = parts.iter().map(|part| self.label_filter(part, polarity)).collect();
                Some(format!("({})", tests?.join(word)))
            }
            _ => {
                let (field, test) = simple_test(condition)?;
                let field = field?;
                let label = self.label(field)?;
                let (equals, matches, differs) = if is_negated { ("!=", "!~", "=") } else { ("=", "=~", "!=") };
                match test {
                    Test::Equals(value) => Some(format!("{label}{equals}{}", quoted(&value))),
                    Test::MatchesWhole(pattern) => Some(format!("{label}{matches}{}", quoted(&pattern))),
                    Test::Contains(pattern) => Some(format!("{label}{matches}{}", quoted(&containing(&pattern)))),
                    Test::Exists => Some(format!("{label}{differs}{}", quoted(missing_value(field)))),
                    // The negation would have to pass the values that are no numbers.
                    Test::Compare(..) if is_negated => None,
                    Test::Compare(comparison, value) => Some(format!("{label} {} {value}", operator(comparison))),
                }
            }
        }
    }

    fn required_label(&mut self, field: &Field) -> Result<String, Wording> {
        self.label(field).ok_or_else(|| wording::grafana::no_label(field.column_name()))
    }

    fn label(&mut self, field: &Field) -> Option<String> {
        match field {
            Field::Service => Some(SERVICE_NAME.to_owned()),
            Field::Level => Some(DETECTED_LEVEL.to_owned()),
            Field::BodyPath(path) => {
                self.reads_body = true;
                Some(sanitized(path.as_str()).into_owned())
            }
            Field::TraceId
            | Field::SpanId
            | Field::EventName
            | Field::ScopeName
            | Field::Record(RecordField::SeverityText | RecordField::SeverityNumber)
            | Field::Attribute(_)
            | Field::Scoped(..) => Some(sanitized(&field.column_name()).into_owned()),
            Field::Time | Field::Body | Field::Record(_) => None,
        }
    }
}

/// The value of a field's label in a record that lacks the field.
fn missing_value(field: &Field) -> &'static str {
    if *field == Field::Level {
        UNKNOWN_LEVEL
    } else if *field == Field::Service {
        UNNAMED_SERVICE
    } else {
        ""
    }
}

/// Whether a condition stands under a `NOT`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Polarity {
    Plain,
    Negated,
}
