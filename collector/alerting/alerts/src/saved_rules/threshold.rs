//! What a saved rule measures, and the threshold that it compares the value with.

use model::Signal;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The data that a saved rule reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RuleSource {
    /// Its query is a search.
    Records(Signal),
    /// Its query is PromQL.
    Metrics,
}

/// The side of the threshold on which an alert fires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    Above,
    Below,
}

/// The unit of a rule's value and of its threshold.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum ThresholdUnit {
    #[default]
    Number,
    Seconds,
    Bytes,
    Ratio,
    Cores,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Threshold {
    pub(super) direction: Direction,
    /// Finite.
    pub(super) value: f64,
    pub(super) unit: ThresholdUnit,
}

impl RuleSource {
    pub(super) fn name(self) -> &'static str {
        match self {
            RuleSource::Records(signal) => signal.name(),
            RuleSource::Metrics => "metrics",
        }
    }

    pub(super) fn from_name(name: &str) -> Option<RuleSource> {
        let mut all = Signal::ALL.into_iter().map(RuleSource::Records).chain([RuleSource::Metrics]);
        all.find(|source| source.name() == name)
    }
}

impl Direction {
    /// The position in this list is stored.
    pub(super) const ALL: [Direction; 2] = [Direction::Above, Direction::Below];

    pub(super) fn operator(self) -> char {
        match self {
            Direction::Above => '>',
            Direction::Below => '<',
        }
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Direction::Above => "above",
            Direction::Below => "below",
        }
    }
}

impl ThresholdUnit {
    /// The position in this list is stored.
    pub(super) const ALL: [ThresholdUnit; 5] = [
        ThresholdUnit::Number,
        ThresholdUnit::Seconds,
        ThresholdUnit::Bytes,
        ThresholdUnit::Ratio,
        ThresholdUnit::Cores,
    ];

    /// What follows a number of this unit in a search.
    pub(super) fn search_suffix(self) -> &'static str {
        match self {
            ThresholdUnit::Number | ThresholdUnit::Ratio | ThresholdUnit::Cores => "",
            ThresholdUnit::Seconds => "s",
            ThresholdUnit::Bytes => "B",
        }
    }

    /// A template that prints an operand, such as `$value`, in this unit.
    pub(super) fn template(self, operand: &str) -> String {
        let (function, suffix) = match self {
            ThresholdUnit::Number => ("humanize", ""),
            ThresholdUnit::Seconds => ("humanizeDuration", ""),
            ThresholdUnit::Bytes => ("humanize1024", "B"),
            ThresholdUnit::Ratio => ("humanizePercentage", ""),
            ThresholdUnit::Cores => ("humanize", " cores"),
        };
        format!("{{{{ {operand} | {function} }}}}{suffix}")
    }
}
