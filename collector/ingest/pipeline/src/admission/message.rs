//! Words what a sender is told about a request that was accepted.

use crate::limits::MESSAGE_BYTES_MAX;
use codecs::otlp::records::{Rejection, Validation, ValidationNotes};
use model::Telemetry;
use std::collections::BTreeMap;
use std::fmt::Write;

/// Warnings for the sender that come from the JSON parser.
pub(super) fn json_remarks(replaced_texts: u32, warnings: Vec<String>) -> Vec<String> {
    let halves = "strings with an unpaired surrogate (replaced by U+FFFD)";
    let replaced = (replaced_texts > 0).then(|| format!("{halves}: {replaced_texts}"));
    replaced.into_iter().chain(warnings).collect()
}

/// Says why records were rejected and what else is odd; empty when there is nothing to say.
pub(super) fn message_for_sender(signal: Telemetry, validation: &Validation, more_remarks: &[String]) -> String {
    let mut message = rejection_text(signal, validation);
    for remark in remarks(&validation.notes).iter().chain(more_remarks) {
        if !message.is_empty() {
            message.push_str("; ");
        }
        message.push_str(remark);
    }
    let end = (0..=message.len().min(MESSAGE_BYTES_MAX)).rev().find(|at| message.is_char_boundary(*at));
    message.truncate(end.unwrap_or(0));
    message
}

/// Warnings for the sender about records that are accepted anyway.
fn remarks(notes: &ValidationNotes) -> Vec<String> {
    let counted = [
        (notes.replaced_texts, "strings with invalid UTF-8 (stored with escapes such as %FF)"),
        (notes.string_indexes, "string indexes outside of profiles (ignored)"),
        (
            notes.unknown_severities,
            "severity numbers outside 0 to 24 (replaced by the severity text or the nearest number)",
        ),
        (
            notes.invalid_trace_ids,
            "trace ids that are not 16 bytes or 32 hexadecimal digits (records stored without them)",
        ),
        (
            notes.invalid_span_ids,
            "span ids that are not 8 bytes or 16 hexadecimal digits (records stored without them)",
        ),
    ];
    counted.iter().filter(|(count, _)| *count > 0).map(|(count, what)| format!("{what}: {count}")).collect()
}

/// One sentence per reason, with the first few ordinals to help find the records.
fn rejection_text(signal: Telemetry, validation: &Validation) -> String {
    const ORDINALS_SHOWN: usize = 5;
    let mut by_reason: BTreeMap<&'static str, (Rejection, Vec<u32>, u64)> = BTreeMap::new();
    for rejection in &validation.rejected {
        let (_, ordinals, count) =
            by_reason.entry(rejection.reason.name()).or_insert_with(|| (*rejection, Vec::new(), 0));
        *count += 1;
        if ordinals.len() < ORDINALS_SHOWN {
            ordinals.push(rejection.ordinal);
        }
    }
    let mut text = String::new();
    for (index, (first, ordinals, count)) in by_reason.values().enumerate() {
        let separator = if index > 0 { "; " } else { "" };
        let positions: Vec<String> = ordinals.iter().map(u32::to_string).collect();
        let more = if *count > ordinals.len() as u64 { ", ..." } else { "" };
        let written = write!(
            text,
            "{separator}{count} of {} {} rejected: {} (record {}{more})",
            validation.received,
            signal.records(),
            first.reason.message(),
            positions.join(", ")
        );
        written.expect("writing to a String does not fail");
    }
    text
}
