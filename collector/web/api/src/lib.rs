//! The HTTP query API: the native search API, the ledger, and the status page's data.
//!
//! This crate translates parameters into queries, and results into JSON. `search-lang` and `model` define what a query
//! means, and `executor` executes it. This crate never accesses the write-ahead log.
//!
//! Always true:
//! - a query is parsed, executed and serialized on a query thread, never on the event loop; it takes turns with others,
//!   and stops soon after its caller disconnects;
//! - the text of an answer is charged to the query memory until it is written to the socket;
//! - an incomplete answer says so in `cut_short`, and names the collectors whose data it lacks;
//! - a mistake is reported with its position in the text and, if there is a close match, a suggestion.
//!
//! Start at [`Api`]; [`operations`] lists what it answers.

mod adopt;
mod advice;
mod alert_sender;
mod alerting;
mod answer_text;
mod backup;
mod bridges;
mod collectors;
mod compare;
mod csv;
mod cursor;
mod error;
mod findings;
mod fleet;
mod gate;
mod incident;
mod ingest_page;
mod jaeger;
mod journey;
mod json;
mod limits;
mod logs_context;
mod logs_delete;
mod logs_export;
mod logs_field_values;
mod logs_fields;
mod logs_histogram;
mod logs_patterns;
mod logs_query;
mod logs_search;
mod logs_tail;
mod loki;
mod mcp;
mod missing;
mod named_fields;
mod names;
mod nothing;
mod otlp_json;
mod params;
mod peers;
mod prometheus;
mod query_pool;
mod question;
mod refused_requests;
mod render;
mod routes;
mod rule_book;
mod rule_search;
mod saved_rules;
mod saved_views;
mod scheduler;
mod services;
mod shares;
mod silences;
mod slots;
mod tempo;
mod tenant_file;
mod time_param;
mod traces;
mod turns;
mod view_store;
mod work;

pub use adopt::{AdoptedCollector, Adopter, AdoptionOutcome};
pub use alert_sender::{AlertCounts, AlertNews, AlertReceivers, AlertSender, Chat, ChatBody, ChatFormat};
pub use bridges::{Bridges, BridgesOfKind, RemoteBridge};
pub use collectors::{BucketCollectors, OtherCollector};
pub use incident::{IncidentData, IncidentError, IncidentFile, IncidentSummary, read_incident};
pub use limits::ApiSettings;
pub use peers::{PeerDelete, PeerDeleteResult, Peers};
pub use routes::{Api, ApiState, SignalStore, document, operations};
pub use rule_book::{EvaluatedBy, RuleBook, RuleSource};
pub use rule_search::StoredRecords;
pub use saved_rules::{SAVED_RULES_FILE, SavedRule, SavedRules};
pub use silences::Silences;
pub use tenant_file::{AlterEntries, SharedEntries, TenantEntries, put_text, tenant_named};
pub use view_store::ViewStore;
