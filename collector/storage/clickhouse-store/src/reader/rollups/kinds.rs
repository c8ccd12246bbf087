//! What each rollup keeps of its records. All of this is part of the format: a rollup with other fields needs a new name.

use super::super::plan::field_columns;
use crate::literals::STATEMENT_KEYS;
use model::{AttributeScope, ENVIRONMENT_KEYS, Field, Filter, PROXY_ROLE_KEY, Signal, Stream};
use std::fmt::Write;
use xxhash_rust::xxh3::xxh3_64;

const DATABASE_KEYS: [&str; 4] = ["db.system.name", "db.system", "db.namespace", "db.name"];
/// What the searches of findings name besides an operation. All of these have few values.
const OPERATION_KEYS: [&str; 10] = [
    "messaging.system",
    "messaging.destination.name",
    "peer.service",
    "server.address",
    "net.peer.name",
    "rpc.service",
    "error.type",
    "http.response.status_code",
    "http.status_code",
    "rpc.grpc.status_code",
];

/// One way to aggregate records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::reader) enum Rollup {
    /// Counts of log records or spans, for each instance and logger.
    Streams,
    /// Counts of log records, for each service and pattern.
    Patterns,
    /// Durations of spans, for each class and name.
    Operations,
    /// Durations of the spans with a statement, for each text.
    Statements,
    /// Durations of the families that are complete within a minute.
    Calls,
    /// The members of all other families, one by one.
    OpenCalls,
    /// The keys of the spans that may get any number of children.
    Parents,
}

impl Rollup {
    pub(super) const ALL: [Rollup; 7] = [
        Rollup::Streams,
        Rollup::Patterns,
        Rollup::Operations,
        Rollup::Statements,
        Rollup::Calls,
        Rollup::OpenCalls,
        Rollup::Parents,
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            Rollup::Streams => "streams",
            Rollup::Patterns => "patterns",
            Rollup::Operations => "operations",
            Rollup::Statements => "statements",
            Rollup::Calls => "calls",
            Rollup::OpenCalls => "open calls",
            Rollup::Parents => "parents",
        }
    }

    /// Whether its minutes are also merged into hours. Lists of spans would not get shorter.
    pub(super) fn has_hours(self) -> bool {
        !matches!(self, Rollup::OpenCalls | Rollup::Parents)
    }

    /// The columns of records that tell its rows apart.
    pub(super) fn columns(self, signal: Signal) -> &'static [&'static str] {
        match self {
            Rollup::Streams if signal == Signal::Logs => &["sender", "severity", "severity_text", "event_name"],
            Rollup::Streams | Rollup::Statements => &["sender", "severity", "kind", "status", "added_attributes"],
            Rollup::Patterns => &["sender", "severity", "severity_text", "pattern"],
            Rollup::Operations => {
                &["sender", "severity", "kind", "status", "added_attributes", "class", "roles", "body", "body_kind"]
            }
            Rollup::Calls | Rollup::OpenCalls | Rollup::Parents => &[],
        }
    }

    /// The attributes of records that do.
    pub(super) fn record_keys(self) -> Vec<&'static str> {
        let uncounted = model::AddedAttribute::Uncounted.key();
        let trace_state = model::AddedAttribute::TraceState.key();
        match self {
            Rollup::Operations => [&OPERATION_KEYS[..], &DATABASE_KEYS, &[uncounted]].concat(),
            Rollup::Statements => [&STATEMENT_KEYS[..], &DATABASE_KEYS, &[uncounted, trace_state]].concat(),
            Rollup::Streams | Rollup::Patterns | Rollup::Calls | Rollup::OpenCalls | Rollup::Parents => Vec::new(),
        }
    }

    /// The attributes of streams that do; `None` if each stream has its own rows.
    pub(super) fn stream_keys(self) -> Option<Vec<&'static str>> {
        match self {
            Rollup::Streams => None,
            Rollup::Patterns | Rollup::Operations | Rollup::Statements => {
                Some([&ENVIRONMENT_KEYS[..], &[PROXY_ROLE_KEY], &self.record_keys()].concat())
            }
            Rollup::Calls | Rollup::OpenCalls | Rollup::Parents => Some(ENVIRONMENT_KEYS.into()),
        }
    }

    /// Whether it covers all records of a signal that meet these conditions.
    pub(super) fn has_matches(self, signal: Signal, conditions: &[&Filter]) -> bool {
        match self {
            Rollup::Streams => true,
            Rollup::Patterns => signal == Signal::Logs,
            Rollup::Statements => signal == Signal::Spans && conditions.iter().copied().any(needs_statement),
            Rollup::Operations | Rollup::Calls | Rollup::OpenCalls | Rollup::Parents => signal == Signal::Spans,
        }
    }

    /// Whether a field has the same value in a row and in all of its records. `may_occur` is false for an attribute that no record has.
    pub(super) fn keeps(self, field: &Field, signal: Signal, may_occur: &dyn Fn(&str) -> bool) -> bool {
        match field {
            Field::Attribute(key) => self.keeps_of_streams(key) && self.keeps_of_records(key, may_occur),
            Field::Scoped(AttributeScope::Record, key) => self.keeps_of_records(key, may_occur),
            Field::Scoped(AttributeScope::Resource | AttributeScope::Instrumentation, key) => {
                self.keeps_of_streams(key)
            }
            // The body also stands for a search of all texts.
            Field::Body => false,
            _ => match field_columns(field, signal) {
                Some(["stream"]) => self == Rollup::Streams,
                Some(columns) => columns.iter().all(|column| self.columns(signal).contains(column)),
                None => false,
            },
        }
    }

    fn keeps_of_streams(self, key: &str) -> bool {
        self.stream_keys().is_none_or(|keys| keys.contains(&key))
    }

    fn keeps_of_records(self, key: &str, may_occur: &dyn Fn(&str) -> bool) -> bool {
        // A map at the start of its path can give an attribute its value too. The state lists such keys with a dot.
        let may_be_nested = model::path::halves(key).any(|(outer, _)| may_occur(&format!("{outer}.")));
        !may_be_nested && (self.record_keys().contains(&key) || !may_occur(key))
    }
}

/// Equal for the streams that no condition on these attributes can tell apart.
pub(super) fn stream_group(stream: &Stream, keys: &[&str]) -> u64 {
    let mut text = String::new();
    for attributes in [&stream.resource, &stream.scope] {
        for (key, value) in attributes {
            if keys.iter().any(|kept| kept.starts_with(&**key)) {
                write!(text, "{key:?}{value:?}").expect("a string takes any text");
            }
        }
        text.push('\n');
    }
    xxh3_64(text.as_bytes())
}

fn needs_statement(filter: &Filter) -> bool {
    match filter {
        Filter::Or(any) => any.iter().all(needs_statement),
        Filter::Exists(Field::Scoped(AttributeScope::Record, key)) => STATEMENT_KEYS.contains(&&**key),
        _ => false,
    }
}
