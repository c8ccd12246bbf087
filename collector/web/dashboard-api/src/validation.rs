//! Validates a dashboard and its panels, whether they come as YAML or as JSON.

use crate::dashboard::{Dashboard, Keyword, Panel, PanelKind, PanelLanguage};
use crate::limits::{
    COLUMNS_MAX, DASHBOARD_BYTES_MAX, HEIGHTS, NAME_CHARS_MAX, OVERLAYS_MAX, PANELS_MAX, QUERY_BYTES_MAX, WIDTHS,
};
use basics::Timestamp;
use model::{Filter, Pipe, Present, Signal, StatGroup};
use service::ApiError;
use std::ops::RangeInclusive;
use wording::Wording;

/// A key with an invalid value.
#[derive(Debug)]
pub(crate) struct Violation {
    pub(crate) key: &'static str,
    pub(crate) message: Wording,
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
            found.add("since", wording::dashboard::invalid_since());
        }
        if self.panels.len() > PANELS_MAX {
            found.add("panels", wording::dashboard::too_many_panels(PANELS_MAX));
        }
        found.0
    }

    /// Checks the size of a dashboard that is otherwise valid.
    pub(crate) fn check_size(&self) -> Result<(), Violation> {
        if self.encode().len() <= DASHBOARD_BYTES_MAX {
            return Ok(());
        }
        let message = wording::dashboard::too_large(DASHBOARD_BYTES_MAX);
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
            found.add("kind", wording::dashboard::invalid_kind(self.language.word(), allowed.join(", ")));
        }
        if let Err(message) = self.check_query() {
            found.add("query", message);
        }
        found.check_applicable_keys(self);
        if !self.legend.is_empty() {
            found.check_line("legend", &self.legend);
        }
        if self.overlays.len() > OVERLAYS_MAX {
            found.add("overlays", wording::dashboard::too_many_overlays(OVERLAYS_MAX));
        }
        for (number, overlay) in (1..=OVERLAYS_MAX).zip(&self.overlays) {
            if let Err(message) = check_length(&overlay.query).and_then(|()| check_promql(&overlay.query)) {
                found.add("overlays", wording::dashboard::in_overlay(number, message));
            }
            if !overlay.legend.is_empty() {
                found.check_line("legend", &overlay.legend);
            }
        }
        if self.columns.len() > COLUMNS_MAX {
            found.add("columns", wording::dashboard::too_many_columns(COLUMNS_MAX));
        }
        for column in self.columns.iter().take(COLUMNS_MAX) {
            found.check_line("columns", column);
        }
        found.0
    }

    fn check_query(&self) -> Result<(), Wording> {
        check_length(&self.query)?;
        let Some(signal) = self.language.signal() else { return check_promql(&self.query) };
        let (_, pipes) = parse_search(&self.query, signal)?;
        match self.kind {
            PanelKind::Chart if !pipes.iter().any(has_time_buckets) => Err(wording::dashboard::chart_without_buckets()),
            PanelKind::Table if pipes.is_empty() => Err(wording::dashboard::table_without_pipe()),
            PanelKind::Chart | PanelKind::Table => Ok(()),
            PanelKind::Heatmap | PanelKind::Volume | PanelKind::Records | PanelKind::Patterns | PanelKind::Traces => {
                if pipes.is_empty() {
                    Ok(())
                } else {
                    Err(wording::dashboard::pipes_not_allowed())
                }
            }
        }
    }
}

impl Violations {
    fn add(&mut self, key: &'static str, message: Wording) {
        self.0.push(Violation { key, message });
    }

    fn check_line(&mut self, key: &'static str, text: &str) {
        let is_plain = !text.is_empty() && text == text.trim() && !text.contains(char::is_control);
        if !is_plain || text.chars().count() > NAME_CHARS_MAX {
            self.add(key, wording::dashboard::invalid_line(key, NAME_CHARS_MAX));
        }
    }

    fn check_range(&mut self, key: &'static str, value: u8, allowed: RangeInclusive<u8>) {
        if !allowed.contains(&value) {
            self.add(key, wording::dashboard::invalid_number(key, allowed.start(), allowed.end()));
        }
    }

    /// Reports the keys that would have no effect on a panel.
    fn check_applicable_keys(&mut self, panel: &Panel) {
        let is_promql = panel.language == PanelLanguage::Promql;
        let has_series = is_promql && panel.kind != PanelKind::Heatmap;
        let has_columns = !is_promql && matches!(panel.kind, PanelKind::Records | PanelKind::Chart);
        if panel.unit.is_some() && !is_promql {
            self.add("unit", wording::dashboard::only_for_promql("unit"));
        }
        if !panel.legend.is_empty() && !has_series {
            self.add("legend", wording::dashboard::only_for_series("legend"));
        }
        if !panel.overlays.is_empty() && !has_series {
            self.add("overlays", wording::dashboard::only_for_series("overlays"));
        }
        if panel.order.is_some() && panel.kind != PanelKind::Traces {
            self.add("order", wording::dashboard::only_for_traces("order"));
        }
        if !panel.columns.is_empty() && !has_columns {
            self.add("columns", wording::dashboard::only_for_records("columns"));
        }
    }
}

/// Parses a panel's search. Relative times in it are counted from an arbitrary day.
pub(crate) fn parse_search(query: &str, signal: Signal) -> Result<(Filter, Vec<Pipe>), Wording> {
    let present = Present { signal, ..Present::from(Timestamp::from_seconds(1_800_000_000)) };
    search_lang::parse_pipeline(query, present).map_err(|error| error.message)
}

fn check_promql(query: &str) -> Result<(), Wording> {
    let parsed = promql::Query::parse(query).map_err(wording::dashboard::invalid_promql)?;
    if parsed.has_one_value_per_series() {
        return Ok(());
    }
    Err(wording::dashboard::range_vector())
}

fn check_length(query: &str) -> Result<(), Wording> {
    if query.len() > QUERY_BYTES_MAX {
        return Err(wording::dashboard::query_too_long(QUERY_BYTES_MAX));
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
