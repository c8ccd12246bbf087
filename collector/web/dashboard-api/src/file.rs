//! A dashboard as a YAML file.
//!
//! Always true: reading reports all errors at once, each with its line and column, and what is written reads back equal.
//!
//! Start at [`Dashboard::from_yaml`].

use crate::dashboard::{Dashboard, HEIGHT_DEFAULT, Keyword, Overlay, Panel, SINCE_DEFAULT, WIDTH_DEFAULT};
use crate::limits::{FILE_BYTES_MAX, PANELS_MAX, PROBLEMS_MAX};
use crate::validation::Violation;
use wording::Wording;
use yaml::{LocatedError, Node, Settings, YamlError};

const SETTINGS: Settings =
    Settings { expands_aliases: true, bytes_max: FILE_BYTES_MAX, values_max: 10_000, depth_max: 16 };
const DASHBOARD_KEYS: [&str; 4] = ["name", "since", "environment", "panels"];
const PANEL_KEYS: [&str; 11] =
    ["title", "language", "kind", "query", "width", "height", "unit", "legend", "overlays", "order", "columns"];
const OVERLAY_KEYS: [&str; 3] = ["query", "legend", "dashed"];

/// The errors of a dashboard's file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", Wording::in_english(problems).join("\n"))]
pub struct InvalidDashboard {
    /// Each has the form `FILE:LINE:COLUMN: message`, or `FILE: message`.
    pub problems: Vec<Wording>,
}

/// Collects the errors of one file.
#[derive(Default)]
struct Reader {
    errors: Vec<LocatedError>,
}

impl Dashboard {
    /// Reads and validates a dashboard. `file` names the text in errors.
    pub fn from_yaml(file: &str, text: &str) -> Result<Dashboard, InvalidDashboard> {
        let mut reader = Reader::default();
        let dashboard = reader.keep(root(text)).map(|root| reader.dashboard(&root));
        let mut errors = reader.errors;
        if let Some(dashboard) = dashboard
            && errors.is_empty()
        {
            return Ok(dashboard);
        }
        errors.sort_by_key(|error| (error.line, error.column));
        let mut problems: Vec<Wording> = (errors.iter().take(PROBLEMS_MAX))
            .map(|LocatedError { line, column, message }| {
                wording::file::in_file(format!("{file}:{line}:{column}"), message.clone())
            })
            .collect();
        if errors.len() > PROBLEMS_MAX {
            problems.push(wording::file::in_file(file, wording::file::more_errors(errors.len() - PROBLEMS_MAX)));
        }
        Err(InvalidDashboard { problems })
    }

    /// Writes it as a file. Keys that have their default are left out.
    pub fn to_yaml(&self) -> String {
        let mut lines = vec![format!("name: {}", scalar(&self.name)), format!("since: {}", self.since)];
        if !self.environment.is_empty() {
            lines.push(format!("environment: {}", scalar(&self.environment)));
        }
        lines.push(if self.panels.is_empty() { "panels: []" } else { "panels:" }.to_owned());
        for panel in &self.panels {
            lines.push(format!("  - title: {}", scalar(&panel.title)));
            lines.extend(panel_lines(panel).iter().map(|line| format!("    {line}")));
        }
        lines.join("\n") + "\n"
    }
}

fn root(text: &str) -> Result<Node, LocatedError> {
    let documents = yaml::documents(text, SETTINGS).map_err(|error| match error {
        YamlError::Syntax(error) | YamlError::Expansion(error) | YamlError::TooLarge(error) => error,
    })?;
    let (line, message) = match documents.as_slice() {
        [only] => return only.root.entries().map(|_| only.root.clone()),
        [] => (1, wording::dashboard::file_empty()),
        [_, second, ..] => (second.line, wording::dashboard::several_in_file()),
    };
    Err(LocatedError { line, column: 1, message })
}

impl Reader {
    /// Notes an error, so that reading can continue.
    fn keep<T>(&mut self, result: Result<T, LocatedError>) -> Option<T> {
        result.map_err(|error| self.errors.push(error)).ok()
    }

    fn dashboard(&mut self, node: &Node) -> Dashboard {
        self.check_keys(node, &DASHBOARD_KEYS);
        let name = self.text(node, "name");
        let since = if node.get("since").is_some() { self.text(node, "since") } else { SINCE_DEFAULT.to_owned() };
        let environment = self.text(node, "environment");
        let nodes = self.keep(node.list_for("panels")).unwrap_or_default();
        // One more than the limit is enough to report it.
        let panels = nodes.iter().take(PANELS_MAX + 1).filter_map(|panel| self.panel(panel)).collect();
        let dashboard = Dashboard { name, since, environment, panels };
        self.locate(node, dashboard.violations());
        if self.errors.is_empty() {
            self.locate(node, Vec::from_iter(dashboard.check_size().err()));
        }
        dashboard
    }

    fn panel(&mut self, node: &Node) -> Option<Panel> {
        self.keep(node.entries())?;
        self.check_keys(node, &PANEL_KEYS);
        let title = self.text(node, "title");
        let language = self.required_keyword(node, "language");
        let kind = self.required_keyword(node, "kind");
        let query = self.text(node, "query").trim().to_owned();
        let width = self.size(node, "width", WIDTH_DEFAULT);
        let height = self.size(node, "height", HEIGHT_DEFAULT);
        let unit = self.keyword(node, "unit");
        let legend = self.text(node, "legend");
        let order = self.keyword(node, "order");
        let overlays = self.keep(node.list_for("overlays")).unwrap_or_default();
        let overlays = overlays.iter().filter_map(|overlay| self.overlay(overlay)).collect();
        let columns = self.keep(node.list_for("columns")).unwrap_or_default();
        let columns = columns.iter().filter_map(|column| self.keep(column.text())).map(str::to_owned).collect();
        let panel = Panel {
            title,
            language: language?,
            kind: kind?,
            query,
            width,
            height,
            unit,
            legend,
            overlays,
            order,
            columns,
        };
        self.locate(node, panel.violations());
        Some(panel)
    }

    fn overlay(&mut self, node: &Node) -> Option<Overlay> {
        self.keep(node.entries())?;
        self.check_keys(node, &OVERLAY_KEYS);
        let query = self.text(node, "query").trim().to_owned();
        let legend = self.text(node, "legend");
        let dashed = self.text(node, "dashed");
        let is_dashed = yaml::parse_boolean(&dashed);
        if is_dashed.is_none() && !dashed.is_empty() {
            self.locate(node, vec![Violation { key: "dashed", message: wording::dashboard::invalid_dashed() }]);
        }
        Some(Overlay { query, legend, is_dashed: is_dashed == Some(true) })
    }

    /// Reports every key of a mapping that is unknown or repeated.
    fn check_keys(&mut self, node: &Node, allowed: &[&str]) {
        let mut seen = Vec::new();
        for (key, _) in node.entries().unwrap_or_default() {
            let Some(name) = self.keep(key.text()) else { continue };
            if !allowed.contains(&name) {
                let shown = yaml::shown_key(name);
                self.errors.push(key.error(wording::file::unknown_key(shown, allowed.join(", "))));
            } else if seen.contains(&name) {
                self.errors.push(key.error(wording::file::repeated_key(name)));
            } else {
                seen.push(name);
            }
        }
    }

    fn text(&mut self, node: &Node, key: &str) -> String {
        self.keep(node.text_for(key)).unwrap_or_default().to_owned()
    }

    /// A text that is no number becomes 0, which the validation reports with the allowed range.
    fn size(&mut self, node: &Node, key: &str, default: u8) -> u8 {
        if node.get(key).is_none() {
            return default;
        }
        self.text(node, key).parse().unwrap_or(0)
    }

    fn keyword<T: Keyword>(&mut self, node: &Node, key: &str) -> Option<T> {
        node.get(key)?;
        self.required_keyword(node, key)
    }

    fn required_keyword<T: Keyword>(&mut self, node: &Node, key: &str) -> Option<T> {
        let text = self.keep(node.text_for(key))?;
        // Commands and rules take either word.
        let text = if key == "language" && text == "traces" { "spans" } else { text };
        let found = T::ALL.iter().find(|(_, word)| *word == text).map(|(value, _)| *value);
        if found.is_none() {
            let allowed: Vec<&str> = T::ALL.iter().map(|(_, word)| *word).collect();
            let message = wording::dashboard::invalid_keyword(key, allowed.join(", "));
            self.errors.push(node.get(key).unwrap_or(node).error(message));
        }
        found
    }

    /// Places violations at the values of their keys. A value that could not be read keeps its first error.
    fn locate(&mut self, node: &Node, violations: Vec<Violation>) {
        let earlier = self.errors.len();
        for Violation { key, message } in violations {
            let error = node.get(key).unwrap_or(node).error(message);
            let is_reported =
                self.errors[..earlier].iter().any(|other| (other.line, other.column) == (error.line, error.column));
            if !is_reported || node.get(key).is_none() {
                self.errors.push(error);
            }
        }
    }
}

/// The keys of a panel after its title.
fn panel_lines(panel: &Panel) -> Vec<String> {
    let mut lines = vec![
        format!("language: {}", panel.language.word()),
        format!("kind: {}", panel.kind.word()),
        format!("query: {}", scalar(&panel.query)),
    ];
    if panel.width != WIDTH_DEFAULT {
        lines.push(format!("width: {}", panel.width));
    }
    if panel.height != HEIGHT_DEFAULT {
        lines.push(format!("height: {}", panel.height));
    }
    lines.extend(panel.unit.map(|unit| format!("unit: {}", unit.word())));
    if !panel.legend.is_empty() {
        lines.push(format!("legend: {}", scalar(&panel.legend)));
    }
    lines.extend(panel.order.map(|order| format!("order: {}", order.word())));
    if !panel.columns.is_empty() {
        lines.push("columns:".to_owned());
        lines.extend(panel.columns.iter().map(|column| format!("  - {}", scalar(column))));
    }
    if !panel.overlays.is_empty() {
        lines.push("overlays:".to_owned());
    }
    for overlay in &panel.overlays {
        lines.push(format!("  - query: {}", scalar(&overlay.query)));
        if !overlay.legend.is_empty() {
            lines.push(format!("    legend: {}", scalar(&overlay.legend)));
        }
        if overlay.is_dashed {
            lines.push("    dashed: true".to_owned());
        }
    }
    lines
}

/// Writes a text with the least quoting that every YAML reader takes as that string.
fn scalar(text: &str) -> String {
    if text.contains(needs_escape) {
        let escaped: String = text.chars().map(escape).collect();
        return format!("\"{escaped}\"");
    }
    let is_keyword =
        ["null", "true", "false", "yes", "no", "on", "off", "y", "n"].contains(&text.to_lowercase().as_str());
    let has_indicator = text.contains(": ") || text.contains(" #") || text.ends_with([':', ' ']);
    if text.starts_with(char::is_alphabetic) && !is_keyword && !has_indicator {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', "''"))
}

/// Whether a character is a line break, or is not allowed in a YAML file.
fn needs_escape(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}

fn escape(character: char) -> String {
    match character {
        '"' | '\\' => format!("\\{character}"),
        '\n' => "\\n".to_owned(),
        _ if needs_escape(character) => format!("\\u{:04x}", u32::from(character)),
        _ => character.to_string(),
    }
}

#[cfg(test)]
pub(crate) mod tests;
