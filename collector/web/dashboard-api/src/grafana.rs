//! Exports a dashboard in Grafana's JSON model, for data sources that read from Outrigger as Prometheus, Loki and Tempo.
//!
//! Always true: no panel is dropped or changed silently. One that cannot be translated becomes a text in its place, and
//! one whose result may differ has a note.
//!
//! Start at [`export`].

mod conditions;
mod loki;
mod measure;
mod tempo;

use crate::dashboard::{Dashboard, Keyword, Overlay, Panel, PanelKind, PanelLanguage, PanelUnit};
use crate::responses::{DashboardExport, PanelNote};
use crate::validation::parse_search;
use measure::{Period, Translation};
use model::{Environment, Field, Filter, Pipe, Signal, StatGroup};
use serde_json::{Value, json};
use std::time::Duration;
use wording::Wording;

/// The version of the model that the dashboards in dashboards/ use too.
const SCHEMA_VERSION: u32 = 39;
/// Grafana's grid has this many columns, and one of our rows is this many of its rows.
const GRID_COLUMNS: u32 = 24;
const GRID_ROWS_PER_ROW: u32 = 8;
/// The rows of a list of records or traces, as in the web UI.
const LIST_ROWS: u32 = 50;
/// The time buckets of a chart, as in the web UI. More are widened.
const BUCKETS_MAX: u32 = 360;

/// Translates a dashboard.
pub(crate) fn export(dashboard: &Dashboard) -> DashboardExport {
    let environment = (!dashboard.environment.is_empty()).then(|| Environment(dashboard.environment.as_str().into()));
    let range = basics::quantity::parse_duration(&dashboard.since).unwrap_or_default();
    let mut notes = Vec::new();
    let mut panels = Vec::new();
    for ((id, panel), position) in (1..).zip(&dashboard.panels).zip(grid_positions(&dashboard.panels)) {
        let translated = translate(panel, environment.as_ref(), range);
        let is_translated = translated.is_ok();
        let (mut exported, messages) = translated.unwrap_or_else(|reason| (placeholder(panel, &reason), vec![reason]));
        exported["id"] = json!(id);
        exported["title"] = json!(panel.title);
        exported["gridPos"] = position;
        if is_translated && !messages.is_empty() {
            exported["description"] =
                json!(format!("Differences from Outrigger: {}.", Wording::in_english(&messages).join("; ")));
        }
        notes.extend(messages.into_iter().map(|message| PanelNote {
            panel: panel.title.clone(),
            is_translated,
            message: message.to_string(),
            wording: message,
        }));
        panels.push(exported);
    }
    let variables: Vec<Value> = (PanelLanguage::ALL.iter())
        .filter(|(language, _)| dashboard.panels.iter().any(|panel| panel.language == *language))
        .map(|(language, _)| DataSource::from_language(*language))
        .map(|source| json!({ "name": source.variable, "label": source.label, "type": "datasource", "query": source.plugin }))
        .collect();
    let model = json!({
        "title": dashboard.name,
        "uid": format!("outrigger-{:016x}", xxhash_rust::xxh3::xxh3_64(dashboard.name.as_bytes())),
        "schemaVersion": SCHEMA_VERSION,
        "tags": ["outrigger"],
        "editable": true,
        "graphTooltip": 1,
        "time": { "from": format!("now-{}", dashboard.since), "to": "now" },
        "refresh": "30s",
        "templating": { "list": variables },
        "panels": panels,
    });
    DashboardExport { text: format!("{model:#}\n"), notes }
}

/// The data source of a language, which the reader selects in a variable.
struct DataSource {
    plugin: &'static str,
    variable: &'static str,
    label: &'static str,
}

impl DataSource {
    fn from_language(language: PanelLanguage) -> DataSource {
        match language {
            PanelLanguage::Promql => DataSource { plugin: "prometheus", variable: "source", label: "Metrics" },
            PanelLanguage::Logs => DataSource { plugin: "loki", variable: "logs", label: "Logs" },
            PanelLanguage::Spans => DataSource { plugin: "tempo", variable: "traces", label: "Traces" },
        }
    }
}

/// Places panels in rows from left to right, as the web UI does.
fn grid_positions(panels: &[Panel]) -> Vec<Value> {
    let mut positions = Vec::new();
    let mut left = 0;
    let mut top = 0;
    let mut bottom = 0;
    for panel in panels {
        let width = u32::from(panel.width) * GRID_COLUMNS / 12;
        let height = u32::from(panel.height) * GRID_ROWS_PER_ROW;
        if left + width > GRID_COLUMNS {
            left = 0;
            top = bottom;
        }
        positions.push(json!({ "x": left, "y": top, "w": width, "h": height }));
        left += width;
        bottom = bottom.max(top + height);
    }
    positions
}

/// Returns Grafana's panel and the ways in which it differs, or the reason why there is none.
fn translate(
    panel: &Panel,
    environment: Option<&Environment>,
    range: Duration,
) -> Result<(Value, Vec<Wording>), Wording> {
    let (mut exported, notes) = match panel.language.signal() {
        None if panel.kind == PanelKind::Table => {
            (promql_panel(panel, environment), vec![wording::grafana::last_values_only()])
        }
        None => (promql_panel(panel, environment), Vec::new()),
        Some(signal) => search_panel(panel, signal, environment, range)?,
    };
    let source = DataSource::from_language(panel.language);
    exported["datasource"] = json!({ "type": source.plugin, "uid": format!("${{{}}}", source.variable) });
    Ok((exported, notes))
}

fn placeholder(panel: &Panel, reason: &str) -> Value {
    let query: String = panel.query.lines().map(|line| format!("    {line}\n")).collect();
    let content = format!("Open this panel in Outrigger. It could not be translated:\n\n    {reason}\n\n{query}");
    json!({ "type": "text", "options": { "mode": "markdown", "content": content } })
}

fn promql_panel(panel: &Panel, environment: Option<&Environment>) -> Value {
    let first = Overlay { query: panel.query.clone(), legend: panel.legend.clone(), is_dashed: false };
    let mut targets = Vec::new();
    let mut overrides = Vec::new();
    for (id, Overlay { query, legend, is_dashed }) in ('A'..).zip([&first].into_iter().chain(&panel.overlays)) {
        let expression = match environment {
            Some(environment) => rules::query_text::in_environment(query, environment),
            None => rules::query_text::without_comments(query),
        };
        targets.push(match panel.kind {
            PanelKind::Heatmap => {
                json!({ "refId": id, "expr": format!("sum by (le) ({expression})"), "format": "heatmap" })
            }
            PanelKind::Table => {
                json!({ "refId": id, "expr": expression, "format": "table", "instant": true, "range": false })
            }
            _ => json!({ "refId": id, "expr": expression }),
        });
        let mut properties = Vec::new();
        if !legend.is_empty() {
            properties.push(json!({ "id": "displayName", "value": format!("{legend} ${{__field.labels}}") }));
        }
        if *is_dashed {
            properties.push(json!({ "id": "custom.lineStyle", "value": { "fill": "dash", "dash": [10, 10] } }));
        }
        if panel.kind == PanelKind::Chart && !properties.is_empty() {
            overrides.push(json!({ "matcher": { "id": "byFrameRefID", "options": id }, "properties": properties }));
        }
    }
    let mut exported = visualization(panel.kind, panel.unit.map_or("short", unit_name));
    exported["fieldConfig"]["overrides"] = json!(overrides);
    exported["targets"] = json!(targets);
    exported
}

fn search_panel(
    panel: &Panel,
    signal: Signal,
    environment: Option<&Environment>,
    range: Duration,
) -> Result<(Value, Vec<Wording>), Wording> {
    let (filter, mut pipes) = parse_search(&panel.query, signal)?;
    let mut conditions = vec![filter];
    conditions.extend(environment.map(conditions::environment_filter));
    while let Some(Pipe::Where(condition)) = pipes.first() {
        conditions.push(condition.clone());
        pipes.remove(0);
    }
    // `top` skips the records that lack its field, while both languages would make a group of them.
    if let [Pipe::Top { field, .. }] = pipes.as_slice()
        && (signal == Signal::Logs || matches!(field, Field::Attribute(_) | Field::Scoped(..)))
    {
        conditions.push(Filter::Exists(field.clone()));
    }
    widen_buckets(&mut pipes, range);
    let filter = conditions::rewrite(Filter::And(conditions));
    let Translation { query, period, unit, notes } = match signal {
        Signal::Logs => loki::translate(panel, &filter, &pipes)?,
        Signal::Spans => tempo::translate(panel, &filter, &pipes)?,
    };
    let is_instant = period == Period::WholeRange;
    let query_type = if is_instant { "instant" } else { "range" };
    let mut target = match (signal, panel.kind) {
        (Signal::Logs, PanelKind::Records) => json!({ "expr": query, "queryType": "range", "maxLines": LIST_ROWS }),
        (Signal::Logs, _) => json!({ "expr": query, "queryType": query_type }),
        (Signal::Spans, PanelKind::Traces) => {
            json!({ "query": query, "queryType": "traceql", "tableType": "traces", "limit": LIST_ROWS })
        }
        (Signal::Spans, _) => json!({ "query": query, "queryType": "traceql", "metricsQueryType": query_type }),
    };
    target["refId"] = json!("A");
    if let Period::Bucket(width) = period {
        target["step"] = json!(format!("{}ms", width.as_millis()));
    }
    let mut exported = visualization(panel.kind, unit);
    exported["targets"] = json!([target]);
    Ok((exported, notes))
}

/// Multiplies the width of time buckets of which the range would have too many.
fn widen_buckets(pipes: &mut [Pipe], range: Duration) {
    let Some(Pipe::Stats { groups, .. }) = pipes.first_mut() else { return };
    for group in groups {
        if let StatGroup::TimeBucket(step) = &mut group.by {
            let factor = (range / BUCKETS_MAX).as_nanos().div_ceil(step.width.as_nanos().max(1));
            step.width = step.width.saturating_mul(u32::try_from(factor.max(1)).unwrap_or(u32::MAX));
        }
    }
}

/// Grafana's panel for a kind, without its queries.
fn visualization(kind: PanelKind, unit: &str) -> Value {
    let legend = json!({ "showLegend": true, "displayMode": "list", "placement": "bottom", "calcs": [] });
    let lines = json!({ "legend": legend, "tooltip": { "mode": "multi", "sort": "desc" } });
    let (panel_type, custom, options) = match kind {
        PanelKind::Chart => {
            ("timeseries", json!({ "drawStyle": "line", "lineWidth": 1, "showPoints": "never" }), lines)
        }
        PanelKind::Volume => {
            ("timeseries", json!({ "drawStyle": "bars", "fillOpacity": 80, "stacking": { "mode": "normal" } }), lines)
        }
        PanelKind::Heatmap => ("heatmap", json!({}), json!({ "calculate": false, "yAxis": { "unit": unit } })),
        PanelKind::Table | PanelKind::Traces | PanelKind::Patterns => {
            ("table", json!({}), json!({ "showHeader": true }))
        }
        PanelKind::Records => {
            ("logs", json!({}), json!({ "showTime": true, "enableLogDetails": true, "sortOrder": "Descending" }))
        }
    };
    let mut defaults = json!({ "custom": custom });
    // The unit of a heatmap is that of its axis, and the columns of a list bring their own.
    if matches!(kind, PanelKind::Chart | PanelKind::Volume | PanelKind::Table) {
        defaults["unit"] = json!(unit);
    }
    json!({ "type": panel_type, "fieldConfig": { "defaults": defaults, "overrides": [] }, "options": options })
}

fn unit_name(unit: PanelUnit) -> &'static str {
    match unit {
        PanelUnit::Bytes => "bytes",
        PanelUnit::BytesPerSecond => "binBps",
        PanelUnit::Seconds => "s",
        PanelUnit::Milliseconds => "ms",
        PanelUnit::Ratio => "percentunit",
        PanelUnit::PerSecond => "cps",
        PanelUnit::Cores | PanelUnit::Count => "short",
    }
}

#[cfg(test)]
mod tests;
