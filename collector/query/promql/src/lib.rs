//! Parses PromQL, and evaluates it over any [`model::SeriesSource`].
//!
//! The parser builds the plan directly, and checks types and limits as it reads. A plan is evaluated one series at a
//! time over all steps, so that a query holds its result and one series of samples for each thread, not all that it
//! reads.
//!
//! Always true:
//! - nothing here starts a thread, reads a clock or opens a file: [`WorkerThreads`] lends threads,
//!   [`model::QueryWatch`] ends a query;
//! - a result does not depend on how many threads worked on it;
//! - no query text makes this crate panic or hold more than the watch allows.
//!
//! Start at [`Query::parse`] and [`Engine`].

mod engine;
mod error;
mod output;
mod query;

mod parse;
mod plan;

mod aggregate;
mod evaluate;
mod functions;
mod ranges;

mod dates;
mod frame;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod histograms;
mod limits;
mod meter;
mod moments;
pub mod notation;
mod notes;
mod number;
mod operators;
mod quantile;
mod rows;
mod sum;

pub use engine::{Engine, Steps};
pub use error::{Location, PromqlError};
pub use histograms::{included_bounds, resampled};
pub use limits::LEVELS_MAX;
pub use model::{Alone, WorkerThreads};
pub use output::{Point, QueryOutput, Series, Value};
pub use parse::pattern::from_re2;
pub use query::{Query, Settings, matchers};

#[cfg(test)]
mod tests;
