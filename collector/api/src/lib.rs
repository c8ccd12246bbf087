//! HTTP out: the native search API, the ledger, the status page's data.
//!
//! This crate translates parameters into questions, and answers into JSON. What a question means is said in
//! `search-lang` and `model`, how it is answered in `query`. It never reaches the write-ahead log.
//!
//! Always true:
//! - a question is read, answered and written on a thread of queries, never on the event loop; it takes turns with others, and stops
//!   soon after its caller has gone;
//! - the text of an answer is charged to the memory of queries until the socket has taken it;
//! - an answer that is not whole says so in `cut_short`;
//! - a mistake is answered with its place in the text and, where one is near, a suggestion.
//!
//! Start at [`Api`]; [`operations`] lists what it answers.

mod alert_sender;
mod answer_text;
mod backup;
mod bridges;
mod csv;
mod cursor;
mod error;
mod findings;
mod fleet;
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
mod named_fields;
mod names;
mod nothing;
mod params;
mod prometheus;
mod query_pool;
mod question;
mod refused_requests;
mod render;
mod routes;
mod rule_book;
mod saved_views;
mod scheduler;
mod services;
mod shares;
mod slots;
mod time_param;
mod traces;
mod turns;
mod view_store;
mod work;

pub use alert_sender::{AlertCounts, AlertNews, AlertReceivers, AlertSender};
pub use bridges::{Bridges, BridgesOfKind, RemoteBridge};
pub use limits::ApiSettings;
pub use routes::{Api, ApiState, SignalStore, document, operations};
pub use rule_book::RuleBook;
pub use view_store::ViewStore;
