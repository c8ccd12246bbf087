//! Runs recording and alerting rules, and sends their alerts.
//!
//! An alert takes this way:
//! 1. `runner` evaluates the [`rule_files`] and the `saved_rules` on schedule. The crate `rules` does the computing.
//! 2. `rule_book` holds the latest state of all rules, for the API.
//! 3. `notifier` applies the `silences`, and sends the alert to Alertmanagers, webhooks and chats.
//!
//! Start at [`RulesRunner`]. A new kind of receiver belongs in `notifier`.

mod limits;
mod notifier;
mod rule_book;
pub mod rule_files;
mod runner;
mod saved_rules;
mod search;
mod silences;
mod tenant_label;

pub use notifier::deliveries::{Delivery, ReceiverHealth};
pub use notifier::{AlertReceiver, AlertReceivers, AlertSender, Chat, ChatBody, ChatFormat};
pub use rule_book::{EvaluatedBy, RuleBook, RuleSource};
pub use runner::{Duty, DutyResources, RulesResources, RulesRunner, RulesSettings, SavedRulesRunner};
pub use saved_rules::{NewRule, SAVED_RULES_FILE, SavedRule, name_taken, signal_named};
pub use search::StoredRecords;
pub use silences::{InEffect, Matcher, Matchers, NewSilence, Silence, millis};
