//! Paths, names and examples of the routes that log records and spans both have.

use model::Signal;
use service::openapi::Example;

/// Returns the path of a route that logs and spans both have.
pub(crate) fn signal_path(signal: Signal, route: &str) -> String {
    format!("/api/v1/{}/{route}", signal.name())
}

/// Returns the word for a signal in an operation id such as `list_log_fields`.
pub(crate) fn singular(signal: Signal) -> &'static str {
    match signal {
        Signal::Logs => "log",
        Signal::Spans => "span",
    }
}

/// Returns the examples for logs and none for spans, since their targets are paths of logs.
pub(crate) fn log_examples(signal: Signal, examples: &[Example]) -> &[Example] {
    if signal == Signal::Logs { examples } else { &[] }
}
