//! The catalogue of measurements: what is measured, and which metrics of which sender it is read from.
//!
//! Pages, findings, the CLI and MCP know only measurements, so a further metric is one row in [`rows`].
//!
//! Always true:
//! - a chart and a finding about one measurement read the same rows, with the same query;
//! - the rows of one measurement follow each other, the preferred one first.
//!
//! Start at [`Measurement::sources`] and [`Source::query`].

mod measurement;
mod presence;
mod rows;
mod sender;
mod source;

pub use measurement::Measurement;
pub use presence::find_present;
pub use rows::Area;
pub use sender::{Role, Sender, Vocabulary};
pub use source::{Detail, Form, Source, Subject};

#[cfg(test)]
mod tests;
