//! Ingestion rules: a query selects records, and steps parse, change, sample or drop them before they are stored.
//!
//! Always true:
//! - rules run in their order, and the query of each sees what the earlier ones did, just as a search would;
//! - a rule changes a record wholly or not at all. If a step fails, the record goes on as it was, and the failure is counted;
//! - a value that masking finds in one field is masked wherever a rule has copied it to or from;
//! - no step makes a record that validation would reject;
//! - the result depends only on the request, the rules and the time of receipt, so a retry is recognised by it after a restart.
//!
//! Start at [`parse_rules`] and [`apply()`].

mod active;
mod apply;
mod file;
pub mod limits;
mod pattern;
mod preview;
mod record;
mod rule;
mod sampling;
mod secrets;
mod selection;
mod steps;

pub use active::ActiveRules;
pub use apply::{ApplyError, Context, Outcome, RuleCount, apply};
pub use file::{Admit, RuleError, parse_rules};
pub use preview::{ShownFields, shown_logs, shown_records};
pub use rule::{ORIGINAL_KEY, Rule};

#[cfg(test)]
mod tests;
