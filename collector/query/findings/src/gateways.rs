//! Relates what a gateway logs to the services behind it.
//!
//! Its records have no trace and may name no service, so only their kind, their paths and their time relate them to an incident.

use crate::finding::PatternSource;
use crate::operations::{Operation, TimeSeriesSet};
use crate::shared::value_text;
use model::Record;
use model::conventions::gateways::OF_ACCESS_LOGS;
use std::collections::BTreeSet;

/// The statuses with which a proxy says that it got no response, or that the client gave up waiting for one.
const NO_RESPONSE: [&str; 4] = ["499", "502", "503", "504"];
/// How nginx, Envoy, HAProxy and Apache speak of a server that they cannot use.
const UPSTREAM_WORDS: [&str; 8] = [
    "to upstream",
    "from upstream",
    "upstream: \"",
    "upstream connect error",
    "no healthy upstream",
    " is DOWN",
    "no server available",
    "to backend",
];

/// Tells whether these records of one pattern are a gateway's. Where it knows their format, it also returns a short message.
pub(crate) fn describe(records: &[Record]) -> Option<(PatternSource, Option<String>)> {
    let newest = records.first()?;
    let is_status = |status: &str| status.parse().is_ok_and(|code: u16| (400..600).contains(&code));
    if !field(newest, OF_ACCESS_LOGS.status).is_some_and(|status| is_status(&status))
        || field(newest, OF_ACCESS_LOGS.path).is_none()
    {
        let message = newest.message();
        return UPSTREAM_WORDS
            .iter()
            .any(|words| message.contains(words))
            .then(|| (PatternSource::Upstream, nginx_error(&message)));
    }
    let statuses: BTreeSet<Box<str>> =
        records.iter().filter_map(|record| field(record, OF_ACCESS_LOGS.status)).collect();
    let is_unanswered = statuses.iter().any(|status| NO_RESPONSE.contains(&&**status));
    let paths: Vec<Box<str>> = records.iter().filter_map(|record| field(record, OF_ACCESS_LOGS.path)).collect();
    let message = format!("status {} for {}", Vec::from_iter(statuses).join(", "), common_path(&paths));
    Some((if is_unanswered { PatternSource::Upstream } else { PatternSource::Access }, Some(message)))
}

/// The only other service that has a route with the same template of paths.
pub(crate) fn service_of_route(time_series: &TimeSeriesSet, logged: &Operation) -> Option<Box<str>> {
    let is_alike = |name: &str| {
        let path = name.split_once(' ').map_or(name, |(_, path)| path);
        path.starts_with('/') && segments(path).eq(segments(&logged.name))
    };
    let requests = time_series.all.keys().filter(|other| other.is_request() && other.service != logged.service);
    let mut services = requests.filter(|other| is_alike(&other.name)).map(|other| &other.service);
    let first = services.next()?;
    services.all(|other| other == first).then(|| first.clone())
}

/// The segments of a template, with `None` for a variable: `{id}`, `:id`, `<int:id>` or `*`.
fn segments(template: &str) -> impl Iterator<Item = Option<&str>> {
    let all = template.split('/').filter(|segment| !segment.is_empty());
    all.map(|segment| (!segment.starts_with(['{', ':', '<', '*'])).then_some(segment))
}

/// The words of a line of nginx's error log: those between the number of the connection and the details of the request.
fn nginx_error(line: &str) -> Option<String> {
    let (before_details, _) = line.split_once(", client: ")?;
    let (_, from_connection) = before_details.split_once(": *")?;
    from_connection.split_once(' ').map(|(_, words)| words.to_owned())
}

/// Returns the first of these fields among the attributes, or in a JSON line.
fn field(record: &Record, keys: &[&str]) -> Option<Box<str>> {
    if let Some(value) = keys.iter().find_map(|key| record.attribute(key)) {
        return value_text(value);
    }
    let model::Value::Str(body) = &record.body else { return None };
    let model::Value::Map(fields) = model::json::whole(body)? else { return None };
    fields.iter().find(|(key, _)| keys.contains(&&**key)).and_then(|(_, value)| value_text(value))
}

/// The leading segments that all paths share, with `…` for the rest.
fn common_path(paths: &[Box<str>]) -> String {
    let Some(first) = paths.first() else { return "…".to_owned() };
    if paths.iter().all(|path| path == first) {
        return first.to_string();
    }
    let mut prefixes = first.rmatch_indices('/').map(|(at, _)| &first[..=at]);
    format!("{}…", prefixes.find(|prefix| paths.iter().all(|path| path.starts_with(prefix))).unwrap_or(""))
}
