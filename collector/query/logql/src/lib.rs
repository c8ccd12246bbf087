//! Parses LogQL, Loki's query language, into a [`model::Filter`] and the stages that change a line or its labels.
//!
//! A log query becomes a [`Plan`]: conditions on the record as it is stored are one filter, which the indexes answer. The
//! stages from the first parser on work on an [`Entry`], which is a record as Loki shows it. A metric query becomes its
//! range aggregations, and PromQL that combines their results.
//!
//! Always true:
//! - nothing here reads a store or evaluates a filter: `executor` does both;
//! - a construct that is not supported is refused with its position, and with a way to ask in the search language;
//! - no text makes this crate panic, and the size and depth of a query are limited.
//!
//! Start at [`parse`] and [`LogQuery::plan`].

mod query;

mod error;
mod parse;
mod tokens;

mod change;
mod entry;
mod labels;
mod plan;

mod label_steps;
mod label_use;
mod range_results;

#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
pub mod limits;

pub use change::Change;
pub use entry::{Entry, LabelKind, stream_labels};
pub use error::LogqlError;
pub use label_steps::{LabelSteps, StreamLabel};
pub use label_use::{LabelUse, Unwrapped};
pub use labels::{DETECTED_LEVEL, Keys, LabelSource, SERVICE_NAME, UNKNOWN_LEVEL, sanitized};
pub use parse::{Re2, parse};
pub use plan::{Plan, Step};
pub use query::{Grouping, LogQuery, MetricQuery, ParsedQuery, Query, RangeFunction, RangeQuery, Statistic};
pub use range_results::{RangeResults, RangeSeries};

#[cfg(test)]
mod tests;
