//! Translates a search of spans into TraceQL.

use super::conditions::{Test, conjuncts, containing, operator, quoted, simple_test, unsupported};
use super::measure::{Measure, Period, Translation};
use crate::dashboard::{Panel, PanelKind, TraceOrder};
use model::{Field, Filter, Literal, Pipe, RecordField, Signal, StatFunction};
use wording::Wording;

const DURATION: Field = Field::Record(RecordField::Duration);
const STATUS: Field = Field::Record(RecordField::Status);

/// Collects what the parts of a query need.
#[derive(Default)]
struct Translator {
    reads_status: bool,
}

/// Translates a panel, or says why that is impossible.
pub(super) fn translate(panel: &Panel, filter: &Filter, pipes: &[Pipe]) -> Result<Translation, Wording> {
    let mut notes = Vec::new();
    let mut translator = Translator::default();
    let selector = translator.selector(filter)?;
    let measure = match panel.kind {
        PanelKind::Volume => Some(Measure::volume(STATUS)),
        PanelKind::Chart | PanelKind::Table => Some(Measure::from_pipes(panel, pipes, Signal::Spans, &mut notes)?),
        PanelKind::Heatmap | PanelKind::Traces | PanelKind::Records | PanelKind::Patterns => None,
    };
    let (query, unit) = match &measure {
        Some(measure) => {
            let (aggregate, unit) = translator.aggregate(measure)?;
            (format!("{selector} | {aggregate}"), unit)
        }
        None if panel.kind == PanelKind::Heatmap => (format!("{selector} | histogram_over_time(duration)"), "s"),
        None => (selector, "short"),
    };
    notes.extend(translator.reads_status.then(wording::grafana::sent_status));
    notes.extend((panel.order == Some(TraceOrder::Slowest)).then(wording::grafana::newest_traces_only));
    let period = measure.map_or(Period::Automatic, |measure| measure.period);
    Ok(Translation { query, period, unit, notes })
}

impl Translator {
    fn selector(&mut self, filter: &Filter) -> Result<String, Wording> {
        let mut tests = Vec::new();
        for condition in conjuncts(filter) {
            tests.push(self.test(condition).ok_or_else(|| unsupported(condition, Signal::Spans))?);
        }
        Ok(if tests.is_empty() { "{}".to_owned() } else { format!("{{ {} }}", tests.join(" && ")) })
    }

    /// The stages after the selector, and the unit of their values.
    fn aggregate(&mut self, measure: &Measure) -> Result<(String, &'static str), Wording> {
        let (function, field, share) = match &measure.function {
            StatFunction::Count(None) => ("count_over_time", None, None),
            StatFunction::Rate => ("rate", None, None),
            StatFunction::Sum(field) => ("sum_over_time", Some(field), None),
            StatFunction::Average(field) => ("avg_over_time", Some(field), None),
            StatFunction::Min(field) => ("min_over_time", Some(field), None),
            StatFunction::Max(field) => ("max_over_time", Some(field), None),
            StatFunction::Quantile { share, field } => ("quantile_over_time", Some(field), Some(share)),
            other @ (StatFunction::Count(Some(_)) | StatFunction::CountDistinct(_)) => {
                return Err(wording::grafana::unsupported_function("TraceQL", other.name()));
            }
        };
        let mut arguments = Vec::from_iter(field.map(|field| self.required_name(field)).transpose()?);
        arguments.extend(share.map(f64::to_string));
        let mut text = format!("{function}({})", arguments.join(", "));
        let groups = measure.groups.iter().map(|field| self.required_name(field)).collect::<Result<Vec<_>, _>>()?;
        if !groups.is_empty() {
            text.push_str(&format!(" by ({})", groups.join(", ")));
        }
        if let Some(count) = measure.top {
            text.push_str(&format!(" | topk({count})"));
        }
        Ok((text, if field == Some(&DURATION) { "s" } else { "short" }))
    }

    fn test(&mut self, condition: &Filter) -> Option<String> {
        match condition {
            Filter::Not(inner) => Some(format!("!({})", self.test(inner)?)),
            Filter::And(parts) | Filter::Or(parts) if !parts.is_empty() => {
                let tests: Option<Vec<String>> = parts.iter().map(|part| self.test(part)).collect();
                Some(format!("({})", tests?.join(if matches!(condition, Filter::And(_)) { " && " } else { " || " })))
            }
            // These fields have keywords, which no regular expression matches.
            Filter::OneOf { field: field @ Field::Record(RecordField::Kind | RecordField::Status), values } => {
                let each = values.iter().map(|value| Filter::Equals { field: field.clone(), value: value.clone() });
                self.test(&Filter::Or(each.collect()))
            }
            Filter::Exists(Field::Record(RecordField::ParentSpanId)) => Some("!(nestedSetParent < 0)".to_owned()),
            _ => {
                let (field, test) = simple_test(condition)?;
                self.field_test(field?, test)
            }
        }
    }

    fn field_test(&mut self, field: &Field, test: Test) -> Option<String> {
        let name = self.name(field)?;
        let is_attribute = matches!(field, Field::Attribute(_) | Field::Scoped(..));
        let has_keywords = matches!(field, Field::Record(RecordField::Kind | RecordField::Status));
        let is_text = !has_keywords && *field != DURATION;
        match test {
            Test::Equals(value) if has_keywords || (is_attribute && is_plain_value(&value)) => {
                Some(format!("{name} = {value}"))
            }
            Test::Equals(value) if is_text => Some(format!("{name} = {}", quoted(&value))),
            Test::MatchesWhole(pattern) if is_text => Some(format!("{name} =~ {}", quoted(&pattern))),
            Test::Contains(pattern) if is_text => Some(format!("{name} =~ {}", quoted(&containing(&pattern)))),
            Test::Exists if is_attribute => Some(format!("{name} != nil")),
            Test::Compare(comparison, value) if !has_keywords => {
                Some(format!("{name} {} {value}", operator(comparison)))
            }
            Test::Equals(_) | Test::MatchesWhole(_) | Test::Contains(_) | Test::Exists | Test::Compare(..) => None,
        }
    }

    fn required_name(&mut self, field: &Field) -> Result<String, Wording> {
        self.name(field).ok_or_else(|| wording::grafana::no_field(field.column_name()))
    }

    fn name(&mut self, field: &Field) -> Option<String> {
        self.reads_status |= *field == STATUS;
        let name = match field {
            Field::Service => "resource.service.name",
            Field::Body | Field::Record(RecordField::Name) => "name",
            Field::Record(RecordField::Duration) => "duration",
            Field::Record(RecordField::Kind) => "kind",
            Field::Record(RecordField::Status) => "status",
            Field::Record(RecordField::ParentSpanId) => "span:parentID",
            Field::Record(RecordField::ScopeVersion) => "instrumentation:version",
            Field::TraceId => "trace:id",
            Field::SpanId => "span:id",
            Field::ScopeName => "instrumentation:name",
            Field::Attribute(key) | Field::Scoped(_, key) => {
                let is_bare =
                    key.chars().all(|character| character.is_ascii_alphanumeric() || matches!(character, '.' | '_'));
                return Some(if is_bare { format!(".{key}") } else { format!(".{}", quoted(key)) });
            }
            Field::Time | Field::Level | Field::EventName | Field::BodyPath(_) | Field::Record(_) => return None,
        };
        Some(name.to_owned())
    }
}

/// Whether TraceQL writes a value without quotes.
fn is_plain_value(value: &str) -> bool {
    matches!(value, "true" | "false")
        || matches!(Literal::number(value), Some(Literal::Int(number)) if number.to_string() == value)
}
