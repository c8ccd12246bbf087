//! Runs recording and alerting rules, and sends their alerts.
//!
//! An alert takes this way:
//! 1. `runner` evaluates the [`rule_files`], the `saved_rules` and the `slos` on schedule. The crate `rules` does the computing.
//!    It also watches findings, and raises an alert for each of the `incidents`.
//! 2. `registry` holds the latest state of all rules, for the API.
//! 3. `notifier` applies the `silences`, and sends the alert to Alertmanagers, webhooks and chats.
//!
//! Start at [`RulesRunner`]. A new kind of receiver belongs in `notifier`.

mod incidents;
mod limits;
mod locale;
mod notifier;
mod registry;
pub mod rule_files;
mod runner;
mod saved_rules;
mod search;
mod silences;
mod slos;
mod tenant_label;
mod triage;

pub use incidents::{Author, EventKind, IncidentEvent, IncidentRecord, Incidents, incident_labels};
pub use locale::Locale;
pub use notifier::TestResult;
pub use notifier::deliveries::{Delivery, ReceiverHealth};
pub use notifier::{AlertReceiver, AlertReceivers, Chat, ChatBody, ChatFormat, Notifier, ReceiverSettings, Route};
pub use registry::{EvaluatedBy, RuleRegistry, RuleSource};
pub use runner::{
    IncidentWatcher, Leadership, LeadershipResources, Lease, LeaseDocument, LeaseRenewer, RulesResources, RulesRunner,
    RulesSettings, Runners, SavedRulesRunner,
};
pub use saved_rules::{NewRule, SAVED_RULES_FILE, SavedRule, name_taken, signal_named};
pub use search::StoredRecords;
pub use silences::{Matcher, Matchers, NewSilence, Recurrence, Silence, SilenceSnapshot};
pub use slos::{SavedSlo, TenantSlos, slo_not_found};
pub use triage::ExceptionTriage;
