//! Writes the ingestion rule that reads the levels of a service whose lines show them in an unusual way.

use insights::query_text::for_service;
use log_parser::layout::level_pattern;
use log_parser::limits::LINE_HEADER_BYTES_MAX;
use model::Record;
use std::collections::BTreeMap;

/// The attributes that tell the writers of one service apart: those of OpenTelemetry, then the labels of Promtail and Alloy.
const WRITER_KEYS: [&str; 5] = ["k8s.container.name", "log.file.name", "log.file.path", "container", "filename"];
/// The name of a rule has at most 64 characters.
const SERVICE_CHARACTERS_MAX: usize = 48;

/// Some records of one service that have no level.
#[derive(Default)]
pub(super) struct LevelSample {
    /// The starts of their lines, by their writer.
    lines: BTreeMap<String, Vec<String>>,
    /// Some line is within the wrapper of an agent.
    is_wrapped: bool,
}

/// Selects the records of a service that have no level.
pub(super) fn query(service: &str) -> String {
    format!("{} NOT level:*", for_service(service))
}

impl LevelSample {
    pub(super) fn add(&mut self, record: &Record) {
        let mut writer = String::new();
        for value in WRITER_KEYS.into_iter().filter_map(|key| record.attribute(key)) {
            value.plain_text(&mut writer);
        }
        // The names of files change with the day, and those of pods with each start.
        writer.retain(|character| !character.is_ascii_digit());
        writer.truncate(writer.floor_char_boundary(LINE_HEADER_BYTES_MAX));
        self.is_wrapped |= record.own_message().is_some();
        let message = record.message();
        let start = &message[..message.floor_char_boundary(LINE_HEADER_BYTES_MAX)];
        self.lines.entry(writer).or_default().push(start.to_owned());
    }

    /// An entry for a list of rules in YAML; `None` if no writer has a column of levels.
    pub(super) fn rule(&self, service: &str, now: basics::Timestamp) -> Option<String> {
        let by_writer: Vec<Vec<&str>> =
            self.lines.values().map(|lines| lines.iter().map(String::as_str).collect()).collect();
        let pattern = [by_writer.concat()].iter().chain(&by_writer).find_map(|lines| level_pattern(lines, now))?;
        let characters = service.chars().take(SERVICE_CHARACTERS_MAX);
        let name: String = characters.map(|next| if next.is_alphanumeric() { next } else { '-' }).collect();
        let source = if self.is_wrapped { " from message" } else { "" };
        let query = query(service).replace('\'', "''");
        Some(format!("{{ name: levels-{name}, query: '{query}', steps: [parse: 'regex /{pattern}/{source}'] }}"))
    }
}
