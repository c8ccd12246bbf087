//! The notation of rule files and their tests: YAML with aliases and merge keys, and Prometheus' durations.

use crate::limits::{DEPTH_MAX, YAML_BYTES_MAX};
use std::time::Duration;
use yaml::{LocatedError, Node, Settings, YamlError};

/// Reads all documents of a text.
pub(crate) fn documents(text: &str) -> Result<Vec<Node>, LocatedError> {
    let settings =
        Settings { expands_aliases: true, bytes_max: YAML_BYTES_MAX, values_max: usize::MAX, depth_max: DEPTH_MAX };
    match yaml::documents(text, settings) {
        Ok(documents) => Ok(documents.into_iter().map(|document| document.root).collect()),
        Err(YamlError::Syntax(error)) => {
            Err(LocatedError { message: format!("{}{}", error.message, quoting_tip(text, error.line)).into(), ..error })
        }
        Err(YamlError::Expansion(error)) => Err(error),
        Err(YamlError::TooLarge(error)) => {
            let message =
                format!("with its aliases expanded, the file exceeds {YAML_BYTES_MAX} bytes or {DEPTH_MAX} levels");
            Err(LocatedError { message: message.into(), ..error })
        }
    }
}

/// The duration under a key; zero if it is missing.
pub(crate) fn read_duration(parent: &Node, key: &str) -> Result<Duration, LocatedError> {
    let Some(node) = parent.get(key) else { return Ok(Duration::ZERO) };
    let text = node.text()?;
    let millis = promql::notation::duration_ms(text)
        .ok_or_else(|| node.error(format!("{key}: {text:?} is not a duration such as 30s, 1h30m, 1w or 0")))?;
    Ok(Duration::from_millis(millis.unsigned_abs()))
}

/// The usual cause of a syntax error in rules is a selector or a template at the start of a value.
fn quoting_tip(text: &str, line: usize) -> &'static str {
    let value = text.lines().nth(line.saturating_sub(1)).and_then(|line| line.split_once(": "));
    if value.is_some_and(|(_, value)| value.trim_start().starts_with('{')) {
        "; quote a string that begins with {"
    } else {
        ""
    }
}
