//! Names a trace by its root, or by its first span if the root is missing.

use super::values::text;
use api_types::traces::TraceSummary;

pub(crate) fn trace_service(trace: &TraceSummary<'_>) -> String {
    text(trace.first.as_ref().or(trace.root.as_ref()).map_or("", |span| &span.service))
}

pub(crate) fn trace_name(trace: &TraceSummary<'_>) -> String {
    match &trace.first {
        Some(first) => format!("{} (not the root)", text(&first.name)),
        None => text(trace.root.as_ref().map_or("", |root| &root.name)),
    }
}

#[cfg(test)]
mod tests;
