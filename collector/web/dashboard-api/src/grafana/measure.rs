//! Reduces the pipes of a search to the one aggregate that a query of LogQL or TraceQL can have.

use super::conditions::language_name;
use crate::dashboard::{Panel, PanelKind};
use model::{Field, Pipe, Signal, StatFunction, StatGroup};
use std::time::Duration;
use wording::Wording;

/// A search in the language of a data source.
pub(super) struct Translation {
    pub(super) query: String,
    pub(super) period: Period,
    /// The name of the unit in Grafana.
    pub(super) unit: &'static str,
    /// How its result may differ.
    pub(super) notes: Vec<Wording>,
}

/// The time that one value is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Period {
    /// Grafana chooses the step.
    Automatic,
    Bucket(Duration),
    WholeRange,
}

/// One function over groups of records.
pub(super) struct Measure {
    pub(super) function: StatFunction,
    pub(super) groups: Vec<Field>,
    pub(super) period: Period,
    /// Only so many groups are kept, those with the highest values.
    pub(super) top: Option<u64>,
}

impl Measure {
    /// Counts records by one field, in steps that Grafana chooses.
    pub(super) fn volume(by: Field) -> Measure {
        Measure { function: StatFunction::Count(None), groups: vec![by], period: Period::Automatic, top: None }
    }

    /// The measure of a chart or a table, or the reason why it has none. Adds to `notes` what is left out.
    pub(super) fn from_pipes(
        panel: &Panel,
        pipes: &[Pipe],
        signal: Signal,
        notes: &mut Vec<Wording>,
    ) -> Result<Measure, Wording> {
        let (columns, groups, rest) = match pipes {
            [Pipe::Top { count, field }] => {
                return Ok(Measure {
                    period: Period::WholeRange,
                    top: Some(u64::from(*count)),
                    ..Measure::volume(field.clone())
                });
            }
            [Pipe::Stats { columns, groups }, rest @ ..] => (columns, groups, rest),
            _ => return Err(unsupported_pipes(signal)),
        };
        let drawn = columns.iter().find(|column| panel.columns.first() == Some(&column.column().column_name()));
        let column = drawn.or(columns.first()).ok_or_else(|| unsupported_pipes(signal))?;
        if columns.len() > 1 && (panel.kind == PanelKind::Table || drawn.is_none()) {
            notes.push(wording::grafana::one_function_only(column.function.name()));
        }
        let mut measure =
            Measure { function: column.function.clone(), groups: Vec::new(), period: Period::WholeRange, top: None };
        for group in groups {
            match &group.by {
                StatGroup::Field(field) => measure.groups.push(field.clone()),
                StatGroup::TimeBucket(step) => measure.period = Period::Bucket(step.width),
            }
        }
        match rest {
            [] | [Pipe::Sort(_)] => {}
            [Pipe::Sort(keys), Pipe::Limit(count)]
                if measure.period == Period::WholeRange
                    && keys.first().is_some_and(|key| key.is_descending && key.field == column.column()) =>
            {
                measure.top = Some(*count);
            }
            _ => return Err(unsupported_pipes(signal)),
        }
        Ok(measure)
    }
}

/// The reason why the pipes of a search are not translated.
fn unsupported_pipes(signal: Signal) -> Wording {
    let language = language_name(signal);
    wording::grafana::unsupported_pipes(language)
}
