//! Validates a dashboard and its panels, whether they come as YAML or as JSON.

use crate::dashboard::{Dashboard, Keyword, Panel, PanelKind, PanelLanguage};
use crate::limits::{
    COLUMNS_MAX, DASHBOARD_BYTES_MAX, HEIGHTS, NAME_CHARS_MAX, OVERLAYS_MAX, PANELS_MAX, QUERY_BYTES_MAX, WIDTHS,
};
use basics::Timestamp;
use model::{Filter, Pipe, Present, Signal, StatGroup};
use service::ApiError;
use std::ops::RangeInclusive;

/// A key with an invalid value.
#[derive(Debug)]
pub(crate) struct Violation {
    pub(crate) key: &'static str,
    pub(crate) message: String,
}

#[derive(Default)]
struct Violations(Vec<Violation>);

impl From<Violation> for ApiError {
    fn from(violation: Violation) -> ApiError {
        ApiError::parameter(violation.key, violation.message)
    }
}

/// Fails with the first violation, if there is one.
pub(crate) fn require_none(violations: Vec<Violation>) -> Result<(), ApiError> {
    violations.into_iter().next().map_or(Ok(()), |violation| Err(violation.into()))
}

impl Dashboard {
    /// What is wrong with its own keys.
    pub(crate) fn violations(&self) -> Vec<Violation> {
        let mut found = Violations::default();
        found.check_line("name", &self.name);
        if !self.environment.is_empty() {
            found.check_line("environment", &self.environment);
        }
        if !is_range(&self.since) {
            found.add("since", "since must be a number and one of s, m, h, d and w, such as 30m or 6h".to_owned());
        }
        if self.panels.len() > PANELS_MAX {
            found.add("panels", format!("a dashboard can have at most {PANELS_MAX} panels; start another one"));
        }
        found.0
    }

    /// Checks the size of a dashboard that is otherwise valid.
    pub(crate) fn check_size(&self) -> Result<(), Violation> {
        if self.encode().len() <= DASHBOARD_BYTES_MAX {
            return Ok(());
        }
        let message =
            format!("a dashboard can have at most {DASHBOARD_BYTES_MAX} bytes of queries and titles; split it");
        Err(Violation { key: "panels", message })
    }
}

impl Panel {
    /// What is wrong with its title and its size.
    pub(crate) fn layout_violations(&self) -> Vec<Violation> {
        let mut found = Violations::default();
        found.check_line("title", &self.title);
        found.check_range("width", self.width, WIDTHS);
        found.check_range("height", self.height, HEIGHTS);
        found.0
    }

    /// All that is wrong with it. Its queries are parsed.
    pub(crate) fn violations(&self) -> Vec<Violation> {
        let mut found = Violations(self.layout_violations());
        let kinds = self.language.kinds();
        if !kinds.contains(&self.kind) {
            let allowed: Vec<&str> = kinds.iter().map(|kind| kind.word()).collect();
            found.add(
                "kind",
                format!("the kind of a {} panel must be one of {}", self.language.word(), allowed.join(", ")),
            );
        }
        if let Err(message) = self.check_query() {
            found.add("query", message);
        }
        found.check_applicable_keys(self);
        if !self.legend.is_empty() {
            found.check_line("legend", &self.legend);
        }
        if self.overlays.len() > OVERLAYS_MAX {
            found.add("overlays", format!("a chart can have at most {OVERLAYS_MAX} overlays"));
        }
        for (number, overlay) in (1..=OVERLAYS_MAX).zip(&self.overlays) {
            if let Err(message) = check_length(&overlay.query).and_then(|()| check_promql(&overlay.query)) {
                found.add("overlays", format!("overlay {number}: {message}"));
            }
            if !overlay.legend.is_empty() {
                found.check_line("legend", &overlay.legend);
            }
        }
        if self.columns.len() > COLUMNS_MAX {
            found.add("columns", format!("a panel can have at most {COLUMNS_MAX} columns"));
        }
        for column in self.columns.iter().take(COLUMNS_MAX) {
            found.check_line("columns", column);
        }
        found.0
    }

    fn check_query(&self) -> Result<(), String> {
        check_length(&self.query)?;
        let Some(signal) = self.language.signal() else { return check_promql(&self.query) };
        let (_, pipes) = parse_search(&self.query, signal)?;
        match self.kind {
            PanelKind::Chart if !pipes.iter().any(has_time_buckets) => {
                Err("the chart of a search needs time buckets, as in `| stats count() by 1m`".to_owned())
            }
            PanelKind::Table if pipes.is_empty() => {
                Err("the table of a search needs a pipe, as in `| stats count() by service`".to_owned())
            }
            PanelKind::Chart | PanelKind::Table => Ok(()),
            PanelKind::Heatmap | PanelKind::Volume | PanelKind::Records | PanelKind::Patterns | PanelKind::Traces => {
                if pipes.is_empty() {
                    Ok(())
                } else {
                    Err("only a table or a chart can have pipes".to_owned())
                }
            }
        }
    }
}

impl Violations {
    fn add(&mut self, key: &'static str, message: String) {
        self.0.push(Violation { key, message });
    }

    fn check_line(&mut self, key: &'static str, text: &str) {
        let is_plain = !text.is_empty() && text == text.trim() && !text.contains(char::is_control);
        if !is_plain || text.chars().count() > NAME_CHARS_MAX {
            self.add(key, format!("{key} must be one line of 1 to {NAME_CHARS_MAX} characters, without outer spaces"));
        }
    }

    fn check_range(&mut self, key: &'static str, value: u8, allowed: RangeInclusive<u8>) {
        if !allowed.contains(&value) {
            self.add(key, format!("{key} must be a number from {} to {}", allowed.start(), allowed.end()));
        }
    }

    /// Reports the keys that would have no effect on a panel.
    fn check_applicable_keys(&mut self, panel: &Panel) {
        let is_promql = panel.language == PanelLanguage::Promql;
        let has_series = is_promql && panel.kind != PanelKind::Heatmap;
        let has_columns = !is_promql && matches!(panel.kind, PanelKind::Records | PanelKind::Chart);
        let keys = [
            ("unit", panel.unit.is_some() && !is_promql, "PromQL"),
            ("legend", !panel.legend.is_empty() && !has_series, "the charts and tables of PromQL"),
            ("overlays", !panel.overlays.is_empty() && !has_series, "the charts and tables of PromQL"),
            ("order", panel.order.is_some() && panel.kind != PanelKind::Traces, "traces"),
            ("columns", !panel.columns.is_empty() && !has_columns, "records, and the chart of a search"),
        ];
        for (key, is_misplaced, allowed) in keys {
            if is_misplaced {
                self.add(key, format!("{key} applies only to {allowed}"));
            }
        }
    }
}

/// Parses a panel's search. Relative times in it are counted from an arbitrary day.
pub(crate) fn parse_search(query: &str, signal: Signal) -> Result<(Filter, Vec<Pipe>), String> {
    let present = Present { signal, ..Present::from(Timestamp::from_seconds(1_800_000_000)) };
    search_lang::parse_pipeline(query, present).map_err(|error| error.message)
}

fn check_promql(query: &str) -> Result<(), String> {
    let parsed = promql::Query::parse(query).map_err(|error| format!("invalid PromQL: {error}"))?;
    if parsed.has_one_value_per_series() {
        return Ok(());
    }
    Err("the query must return a scalar or an instant vector; put a range into a function such as rate()".to_owned())
}

fn check_length(query: &str) -> Result<(), String> {
    if query.len() > QUERY_BYTES_MAX {
        return Err(format!("the query of a panel can have at most {QUERY_BYTES_MAX} bytes"));
    }
    Ok(())
}

fn has_time_buckets(pipe: &Pipe) -> bool {
    matches!(pipe, Pipe::Stats { groups, .. } if groups.iter().any(|group| matches!(group.by, StatGroup::TimeBucket(_))))
}

/// Whether a text is a relative range that both the web UI and Grafana accept.
fn is_range(text: &str) -> bool {
    let Some(number) = text.strip_suffix(['s', 'm', 'h', 'd', 'w']) else { return false };
    (1..=6).contains(&number.len()) && number.bytes().all(|byte| byte.is_ascii_digit()) && !number.starts_with('0')
}
