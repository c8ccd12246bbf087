//! Reads the kinds of values that all parts of a job have.

use crate::limits::INTERVAL_MIN;
use basics::quantity;
use service::secret::shown_refused;
use std::time::Duration;
use yaml::{LocatedError, Node};

/// Reads an interval or a timeout.
pub(crate) fn parse_duration(text: &str) -> Result<Duration, String> {
    let duration = quantity::parse_strict_duration(text).ok().filter(|duration| *duration >= INTERVAL_MIN);
    duration.ok_or_else(|| {
        format!("{:?} is not a duration of at least {INTERVAL_MIN:?}, such as 15s or 1m", shown_refused(text))
    })
}

/// Reads an optional boolean.
pub(super) fn flag(node: &Node, key: &str, default: bool) -> Result<bool, LocatedError> {
    let Some(value) = node.get(key) else { return Ok(default) };
    match value.text()?.to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" => Ok(true),
        "false" | "no" | "off" => Ok(false),
        _ => Err(value.error("expected true or false")),
    }
}

/// Reads a list of scalars.
pub(super) fn texts(nodes: &[Node]) -> Result<Vec<String>, LocatedError> {
    nodes.iter().map(|node| node.text().map(str::to_owned)).collect()
}
