//! The warnings and infos about histograms and start times.

use super::Notes;
use model::{LabelSet, NAME_LABEL};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Remark {
    /// A range has floats and histograms, and so no value.
    MixedKinds,
    MixedKindsInGroup,
    /// Exponential buckets and custom bounds.
    MixedLayouts,
    /// The same, between the two sides of this operator.
    MixedLayoutsAround(&'static str),
    NotCounter,
    NotGauge,
    ResetsConflict(Operation),
    StartOverlaps,
    BoundsReconciled(Operation),
    IgnoredInRange,
    /// By this aggregation.
    IgnoredInGroup(&'static str),
    /// The kind of the left side, the operator, and the kind of the right side.
    Incompatible(&'static str, &'static str, &'static str),
    QuantileIsNan,
    QuantileIsSkewed,
    FractionExcludesNan,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Operation {
    Addition,
    Subtraction,
    Aggregation,
}

/// Takes the remarks about one series at one place of the query. Repeating one at every step costs nothing.
pub(crate) struct Remarks<'a> {
    notes: &'a Notes,
    position: usize,
    labels: Option<&'a LabelSet>,
    made: Vec<Remark>,
}

impl Notes {
    /// For remarks that name the metric of these labels, if there are any.
    pub(crate) fn remarks<'a>(&'a self, position: usize, labels: Option<&'a LabelSet>) -> Remarks<'a> {
        Remarks { notes: self, position, labels, made: Vec::new() }
    }
}

impl Remarks<'_> {
    pub(crate) fn add(&mut self, remark: Remark) {
        if self.made.contains(&remark) {
            return;
        }
        self.made.push(remark);
        let name = self.labels.map_or("", |labels| labels.get(NAME_LABEL));
        let for_name = if name.is_empty() { String::new() } else { format!(" for metric name {name:?}") };
        let nan =
            |function: &str, effect: &str| format!("input to {function} has NaN observations, {effect}{for_name}");
        match remark {
            Remark::MixedKinds => self.warn(format!("encountered a mix of histograms and floats for metric name {name:?}")),
            Remark::MixedKindsInGroup => self.warn("encountered a mix of histograms and floats for aggregation".to_owned()),
            Remark::MixedLayouts => self.warn(format!(
                "vector contains a mix of histograms with exponential and custom buckets schemas for metric name {name:?}"
            )),
            Remark::MixedLayoutsAround(operator) => {
                self.warn(format!("incompatible bucket layout encountered for binary operator {operator}"));
            }
            Remark::NotCounter => self.warn(format!("this native histogram metric is not a counter: {name:?}")),
            Remark::NotGauge => self.warn(format!("this native histogram metric is not a gauge: {name:?}")),
            Remark::ResetsConflict(operation) => {
                self.warn(format!("conflicting counter resets during histogram {}", operation.name()));
            }
            Remark::StartOverlaps => {
                self.warn(format!("sample has start time that overlaps with previous sample timestamp for metric {name:?}"));
            }
            Remark::BoundsReconciled(operation) => {
                self.inform(format!("mismatched custom buckets were reconciled during {}", operation.name()));
            }
            Remark::IgnoredInRange => self.inform(format!(
                "ignored histograms in a range containing both floats and histograms for metric name {name:?}"
            )),
            Remark::IgnoredInGroup(aggregation) => self.inform(format!("ignored histogram in {aggregation} aggregation")),
            Remark::Incompatible(left, operator, right) => self.inform(format!(
                "incompatible sample types encountered for binary operator {operator:?}: {left} {operator} {right}"
            )),
            Remark::QuantileIsNan => self.inform(nan("histogram_quantile", "result is NaN")),
            Remark::QuantileIsSkewed => self.inform(nan("histogram_quantile", "result is skewed higher")),
            Remark::FractionExcludesNan => self.inform(nan("histogram_fraction", "which are excluded from all fractions")),
        }
    }

    /// Adds an informational note at this position of the query.
    fn inform(&self, text: String) {
        self.notes.inform(self.position, text);
    }

    /// Adds a warning at this position of the query.
    fn warn(&self, text: String) {
        self.notes.warn(self.position, text);
    }
}

impl Operation {
    fn name(self) -> &'static str {
        match self {
            Operation::Addition => "addition",
            Operation::Subtraction => "subtraction",
            Operation::Aggregation => "aggregation",
        }
    }
}
