//! Compares two sets of records: a new version of a service with the old one, or a selection with the rest.
//!
//! All reading goes through the scan of `executor`, so its rules on deadlines, memory and damage hold here too.
//!
//! Start at [`gate()`] for the verdict on a deployment, and at [`compare()`] for what a selection has in common.

mod compare;
mod gate;
mod limits;

pub use compare::{
    CompareRequest, CompareResult, ComparedStep, ComparedTraces, Comparison, Difference, DurationsRequest,
    DurationsResult, ExampleTrace, Explanation, MainOperation, RecordSet, Relation, Sides, SlowOperation, compare,
    compare_records, duration_bound, durations, operation_filter, slow_operations,
};
pub use gate::{
    Change, ChangeKind, ComparedSides, Count, Effect, Effort, GateRequest, GateResult, Histogram, InconclusiveReason,
    Profile, Side, Sources, Step, StepRole, StepTally, Verdict, diff, gate, profile,
};

#[cfg(test)]
mod tests;
