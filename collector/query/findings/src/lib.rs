//! Finds what is wrong, where, and since when, without further input.
//!
//! Only counted facts are reported. The range is compared with an equally long time before it, and at least an hour; a
//! problem that has no calm time to be compared with is not a finding. If time or memory ran out before everything was counted,
//! there are no findings of that kind, and the result says why.
//!
//! The courses of all [`operations`] and a [`sample`] of whole traces are read first. From them come:
//! - [`faults`]: work that fails or is slow, at its origin and by its [`cause`], also where that began [`earlier`];
//! - [`refusals`]: jumps in client errors;
//! - [`stops`], [`instances`], [`waits`] and [`steps`]: work that has stopped, waits in a queue, or has become rare or frequent.
//!
//! [`readings`] and the faults of the [`platform`] come from metrics, [`messages`] from logs, and [`new_exceptions`] and [`releases`] from both logs and spans. The
//! [`tracked`] findings are added, and all are joined into [`incidents`] and counted over their own [`periods`]. All this is
//! done [`by_environment`]. The [`triage`] of exceptions adds those that have returned, and removes those that are ignored.
//!
//! Start at [`findings`] and [`detection`]. [`episodes`] explains how an episode is told from chance, and [`cache`] why a
//! search reads little that an earlier one has read.

mod bursts;
mod by_environment;
mod cache;
mod candidates;
mod cause;
mod context;
mod decision;
mod described;
mod detection;
mod draft;
mod earlier;
mod episodes;
mod evidence;
mod fault;
mod faults;
mod finding;
mod gateways;
mod headline;
mod incidents;
mod instances;
mod life;
mod measured;
mod messages;
mod new_exceptions;
mod observations;
mod operations;
mod origin;
mod periods;
mod platform;
mod readings;
mod recent;
mod refusals;
mod related;
mod releases;
mod request;
mod result;
mod sample;
mod shared;
mod sources;
mod steps;
mod stops;
mod stretches;
mod subscriptions;
mod time_spent;
mod tracked;
mod tracked_incident;
mod triage;
mod values;
mod waits;
mod worsening;

pub use by_environment::findings;
pub use cache::{FindingsCache, TenantCache};
pub use decision::{Decision, Triage, TriageState};
pub use fault::{CallTarget, Caller, Detail, DetailKind, Fault, FaultKind, FaultStats, Only};
pub use finding::{Finding, NewPattern, PatternSource, Severity};
pub use headline::Novelty;
pub use incidents::Incident;
pub use life::{OPEN_INCIDENTS_MAX, Watcher};
pub use recent::{RecentFindings, recent_findings};
pub use releases::Release;
pub use request::FindingsRequest;
pub use result::FindingsResult;
pub use shared::SharedValue;
pub use sources::{FindingsSources, Watch};
pub use tracked_incident::{Notice, TrackedIncident};

#[cfg(test)]
mod tests;
