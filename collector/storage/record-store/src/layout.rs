//! Joins the columns of each signal with the summary that its parts store.

use crate::{logs, patterns, spans, traffic};
use engine::Layout;
use model::Signal;

/// The layout of a signal's batches and parts.
pub(crate) fn layout(signal: Signal) -> Layout {
    match signal {
        Signal::Logs => logs::layout().summarized(patterns::SUMMARIES),
        Signal::Spans => spans::layout().summarized(traffic::SUMMARIES),
    }
}
