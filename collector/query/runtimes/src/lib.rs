//! The instances of a service, and the state of their runtimes: heap, collections, threads and connection pools.
//!
//! Spans or log records say which processes there are, and metrics say how they are doing. The crate `measurements`
//! knows the names of those metrics.
//!
//! Always true:
//! - a process that an agent reports on and that is also scraped is one instance, if anything links the two;
//! - the line of a process ends with the process, although PromQL repeats its last sample;
//! - the names of a service's instances differ from each other.
//!
//! Start at [`inspect`].

mod charts;
mod grid;
mod inspection;
mod instance;
mod life;
mod limits;
mod naming;
mod pods;
mod process;
mod queries;
mod reader;
mod records;
mod restarts;
mod targets;

pub use charts::{Advice, Chart, Line};
pub use grid::{Grid, Values};
pub use inspection::{Request, Runtime, RuntimeError, Stores, Version, inspect};
pub use instance::{Instance, Usage};

#[cfg(test)]
mod tests;
