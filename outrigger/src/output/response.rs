//! Prints a response as text or as JSON, and says why it is incomplete.

use crate::failure::Failure;
use crate::terminal::note;
use crate::terminal::text::{escaped, json_line};
use api_types::completeness::{Completeness, MissingCollector, SAMPLED};
use serde::Deserialize;
use serde_json::Value;
use std::io::{self, IsTerminal};

/// What a response lacks, and what helps; `None` when it is complete.
pub(crate) fn incomplete_text(completeness: &Completeness) -> Option<String> {
    let reason = completeness.reason().map(|reason| cut_short_text(reason, &completeness.missing));
    reason.or_else(|| completeness.sampled.then(|| SAMPLED.to_owned()))
}

/// Like [`incomplete_text`], for the values of `cut_short` and `missing`.
pub(crate) fn cut_short_text(reason: &str, missing: &[MissingCollector]) -> String {
    let lacks = missing.iter().map(|missing| {
        let whose = format!("collector {}", missing.collector);
        let since = missing.since.map(|since| format!(" since {since}")).unwrap_or_default();
        escaped(&format!("; data from {whose}{since} may be missing"))
    });
    let advice = match reason {
        "replaying" => "the collector is still replaying its write-ahead log after a restart; try again in a moment",
        "deadline" => "the query is too broad; narrow the time range or add filters",
        "memory" => "the query needs more memory; narrow the time range, add filters, or raise collector.query.memory",
        "missing" => "a collector is unavailable or lagging",
        "unreachable" => "some data could not be fetched from remote storage; try again",
        "revoked" => "the token is no longer authorised for this request",
        "damaged" => {
            "some data cannot be read from disk; see the collector's log for the files, then repair indexes with \
             `outrigger data rebuild-index` or restore records from a backup"
        }
        _ => "try again",
    };
    format!("the result is incomplete ({}): {advice}{}", escaped(reason), lacks.collect::<String>())
}

/// Prints a response, and a note if it is incomplete.
pub(crate) fn print(response: &Value, as_json: bool, render: impl FnOnce(&Value) -> String) -> Result<(), Failure> {
    let text = if as_json { json_line(response, io::stdout().is_terminal()) } else { render(response) };
    crate::terminal::print(&text)?;
    if let Some(text) = Completeness::deserialize(response).ok().as_ref().and_then(incomplete_text) {
        note(&text);
    }
    Ok(())
}
