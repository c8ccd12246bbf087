//! Recording and alerting rules, as in Prometheus: queries that are evaluated periodically, and the alerts they raise.
//!
//! Always true:
//! - rules of a group see what those before them have recorded at the same moment;
//! - a firing alert is resent until it is received, and so is its end;
//! - after a restart a pending alert continues to wait, and does not start over;
//! - nothing here reads a clock, sends anything or opens a file: time, answers and the sink for samples are passed in.
//!
//! Start at [`Group::evaluate`].

mod alert;
mod group;
mod rule;
mod template;

pub use alert::{Alert, AlertState};
pub use group::{Asker, Evaluated, Group, GroupView, RuleView};
pub use rule::{AlertRule, Rule, RuleKind};
pub use template::{Template, TemplateError};
