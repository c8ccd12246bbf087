//! Hosts, and the workloads and pods of Kubernetes: how they are doing, and what is wrong with them.
//!
//! Everything here comes from metrics, in the vocabulary of OpenTelemetry or of Prometheus. The crate `measurements`
//! knows their names.
//!
//! Always true:
//! - a fault needs no baseline, and no spans;
//! - durations are measured between real samples. A deleted object whose last sample was bad does not stay bad;
//! - an object is gone only if its sender goes on reporting others. When the sender falls silent, nothing has recovered.
//!
//! Start at [`Inspection`], which has [`Inspection::problems`] for findings and [`Inspection::inventory`] for pages.

mod charts;
mod detection;
mod inspection;
mod inventory;
mod limits;
mod object;
mod owners;
mod pods;
mod problem;
mod reader;
mod restarts;
mod services;
mod successors;
mod timeline;

pub use charts::{Chart, ChartQuery};
pub use inspection::Inspection;
pub use inventory::{Details, Disk, Host, Inventory, Target, Workload};
pub use object::{ObjectId, ObjectKind};
pub use pods::{Container, Pod, PodState, Restart, Usage};
pub use problem::{Certainty, Facts, Problem, ProblemKind};
pub use reader::Metrics;
pub use services::Services;
pub use successors::successors_pattern;

#[cfg(test)]
mod tests;
