//! Prints a response as text or as JSON, and says why it is incomplete.
//!
//! Always true: a command that notes that its result was cut short goes on to its end, and then exits with
//! [`INCOMPLETE`](crate::failure::INCOMPLETE). A result that has only reached its `--limit` is not cut short.

use crate::failure::Failure;
use crate::terminal::note;
use crate::terminal::text::{escaped, json_line};
use api_types::completeness::{Completeness, MissingCollector, SAMPLED};
use serde::Deserialize;
use serde_json::Value;
use std::io::{self, IsTerminal};
use std::sync::atomic::{AtomicBool, Ordering};

/// The option that selects JSON.
#[derive(Debug, Default, Clone, Copy, clap::Args)]
pub(crate) struct JsonArgs {
    /// Print JSON instead of text; records, messages and other streams have one object per line
    #[arg(long)]
    pub(crate) json: bool,
}

/// A process runs one command, so this belongs to its exit code.
static WAS_CUT_SHORT: AtomicBool = AtomicBool::new(false);

/// Tells the user what a printed result lacks, and scripts too, by the exit code.
pub(crate) fn note_cut_short(text: &str) {
    WAS_CUT_SHORT.store(true, Ordering::Relaxed);
    note(text);
}

/// True once [`note_cut_short`] was called.
pub(crate) fn was_cut_short() -> bool {
    WAS_CUT_SHORT.load(Ordering::Relaxed)
}

/// Notes what a printed result lacks, if anything. A result about sampled records has all that is stored, so it is not cut short.
pub(crate) fn note_completeness(completeness: &Completeness) {
    if let Some(reason) = completeness.reason() {
        note_cut_short(&cut_short_text(reason, &completeness.missing));
    } else if completeness.sampled {
        note(SAMPLED);
    }
}

/// What a response lacks, and what helps; `None` when it is complete.
pub(crate) fn incomplete_text(completeness: &Completeness) -> Option<String> {
    let reason = completeness.reason().map(|reason| cut_short_text(reason, &completeness.missing));
    reason.or_else(|| completeness.sampled.then(|| SAMPLED.to_owned()))
}

/// Like [`incomplete_text`], for the values of `cut_short` and `missing`.
pub(crate) fn cut_short_text(reason: &str, missing: &[MissingCollector]) -> String {
    let lacks = missing.iter().map(|missing| {
        let whose = format!("collector {}", missing.collector);
        let since = missing.since.map(|since| format!(" since {}", super::times::second(since))).unwrap_or_default();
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
    if let Ok(completeness) = Completeness::deserialize(response) {
        note_completeness(&completeness);
    }
    Ok(())
}
