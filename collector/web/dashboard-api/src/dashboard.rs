//! A dashboard and its panels, as the API and the YAML show them.

use crate::limits::{HEIGHTS, NAME_CHARS_MAX, PANELS_MAX, WIDTHS};
use model::Signal;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(crate) const SINCE_DEFAULT: &str = "1h";
pub(crate) const WIDTH_DEFAULT: u8 = 6;
pub(crate) const HEIGHT_DEFAULT: u8 = 1;

/// A named page of charts and tables, which share one time range and one environment.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Dashboard {
    /// Unique within the tenant.
    #[schemars(length(min = 1, max = NAME_CHARS_MAX))]
    pub name: String,
    /// The time range that it opens with, such as `6h`.
    pub since: String,
    /// The environment that it opens with. If empty, the reader's selection stays.
    pub environment: String,
    /// From left to right, and then from top to bottom.
    #[schemars(length(max = PANELS_MAX))]
    pub panels: Vec<Panel>,
}

/// One chart or table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Panel {
    /// Its heading.
    #[schemars(length(min = 1, max = NAME_CHARS_MAX))]
    pub title: String,
    /// The language of its query.
    pub language: PanelLanguage,
    /// How the result is shown.
    pub kind: PanelKind,
    /// Without a time range or an environment.
    pub query: String,
    /// In twelfths of the page.
    #[serde(default = "default_width")]
    #[schemars(range(min = *WIDTHS.start(), max = *WIDTHS.end()))]
    pub width: u8,
    /// In rows.
    #[serde(default = "default_height")]
    #[schemars(range(min = *HEIGHTS.start(), max = *HEIGHTS.end()))]
    pub height: u8,
    /// The unit of PromQL values. Without it, the name of the metric decides.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<PanelUnit>,
    /// Precedes the name of each PromQL series.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub legend: String,
    /// Further PromQL queries on the same chart.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub overlays: Vec<Overlay>,
    /// The order of `traces`; newest by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order: Option<TraceOrder>,
    /// The fields that `records` shows beside the message, or the column that the `chart` of a search draws.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub columns: Vec<String>,
}

/// A further PromQL query on a chart.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "PanelOverlay")]
pub struct Overlay {
    /// In PromQL.
    pub query: String,
    /// Precedes the name of each of its series.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub legend: String,
    /// For a limit that the other series may reach.
    #[serde(default, rename = "dashed")]
    pub is_dashed: bool,
}

/// A closed set of words. The position of a value in [`Keyword::ALL`] is stored, so new values go last.
pub(crate) trait Keyword: Copy + PartialEq + 'static {
    const ALL: &[(Self, &'static str)];

    fn position(self) -> usize {
        Self::ALL.iter().position(|(value, _)| *value == self).expect("the list has every value")
    }

    fn word(self) -> &'static str {
        Self::ALL[self.position()].1
    }
}

/// PromQL, or a search of log records or of spans.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the type's comment explains the values")]
pub enum PanelLanguage {
    Promql,
    Logs,
    Spans,
}

/// Curves, a heatmap of a histogram or of span durations, matches over time, a table, log records, their patterns, or
/// traces.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the type's comment explains the values")]
pub enum PanelKind {
    Chart,
    Heatmap,
    Volume,
    Table,
    Records,
    Patterns,
    Traces,
}

/// The unit of a panel's values. A ratio runs from 0 to 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the names of units explain themselves")]
pub enum PanelUnit {
    Bytes,
    BytesPerSecond,
    Seconds,
    Milliseconds,
    Ratio,
    PerSecond,
    Cores,
    Count,
}

/// Which traces come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "PanelTraceOrder")]
#[expect(missing_docs, reason = "the names explain themselves")]
pub enum TraceOrder {
    Newest,
    Slowest,
}

impl Keyword for PanelLanguage {
    const ALL: &[(Self, &'static str)] = &[(Self::Promql, "promql"), (Self::Logs, "logs"), (Self::Spans, "spans")];
}

impl Keyword for PanelKind {
    const ALL: &[(Self, &'static str)] = &[
        (Self::Chart, "chart"),
        (Self::Heatmap, "heatmap"),
        (Self::Volume, "volume"),
        (Self::Table, "table"),
        (Self::Records, "records"),
        (Self::Patterns, "patterns"),
        (Self::Traces, "traces"),
    ];
}

impl Keyword for PanelUnit {
    const ALL: &[(Self, &'static str)] = &[
        (Self::Bytes, "bytes"),
        (Self::BytesPerSecond, "bytes_per_second"),
        (Self::Seconds, "seconds"),
        (Self::Milliseconds, "milliseconds"),
        (Self::Ratio, "ratio"),
        (Self::PerSecond, "per_second"),
        (Self::Cores, "cores"),
        (Self::Count, "count"),
    ];
}

impl Keyword for TraceOrder {
    const ALL: &[(Self, &'static str)] = &[(Self::Newest, "newest"), (Self::Slowest, "slowest")];
}

impl Dashboard {
    /// Creates a dashboard without panels.
    pub(crate) fn new(name: &str) -> Dashboard {
        let since = SINCE_DEFAULT.to_owned();
        Dashboard { name: name.to_owned(), since, environment: String::new(), panels: Vec::new() }
    }
}

impl PanelLanguage {
    /// The records that a search reads; `None` for PromQL.
    pub(crate) fn signal(self) -> Option<Signal> {
        match self {
            PanelLanguage::Promql => None,
            PanelLanguage::Logs => Some(Signal::Logs),
            PanelLanguage::Spans => Some(Signal::Spans),
        }
    }

    /// The ways in which its results can be shown.
    pub(crate) fn kinds(self) -> &'static [PanelKind] {
        use PanelKind::{Chart, Heatmap, Patterns, Records, Table, Traces, Volume};
        match self {
            PanelLanguage::Promql => &[Chart, Table, Heatmap],
            PanelLanguage::Logs => &[Volume, Records, Patterns, Chart, Table],
            PanelLanguage::Spans => &[Volume, Traces, Heatmap, Chart, Table],
        }
    }
}

fn default_width() -> u8 {
    WIDTH_DEFAULT
}

fn default_height() -> u8 {
    HEIGHT_DEFAULT
}
