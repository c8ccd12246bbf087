//! The query that shows the data of a name.

use insights::service_filter;
use model::{Field, Filter, RecordField, Signal, Telemetry};
use names::{Name, NameKind};

/// Words of PromQL, which must be quoted to be names.
const KEYWORDS: &str = "and or unless atan2 by without on ignoring group_left group_right bool offset start end inf nan sum avg \
    count min max group stddev stdvar topk bottomk count_values quantile limitk limit_ratio";

/// The histograms that are counted from spans.
const NATIVE: [&str; 3] = [
    "traces_spanmetrics_latency",
    "traces_service_graph_request_client_seconds",
    "traces_service_graph_request_server_seconds",
];

/// Returns `None` where the signal cannot have such a name.
pub(super) fn query_for(name: &Name, signal: Telemetry) -> Option<String> {
    match signal {
        Telemetry::Logs => search_for(name, Signal::Logs),
        Telemetry::Spans => search_for(name, Signal::Spans),
        Telemetry::Metrics => promql_for(name),
    }
}

fn search_for(name: &Name, signal: Signal) -> Option<String> {
    let equals = |field: Field| Filter::Equals { field, value: name.text.clone() };
    let filter = match name.kind {
        NameKind::Service => service_filter(&name.text),
        NameKind::Operation => {
            Filter::And(vec![service_filter(&name.parent), equals(Field::Record(RecordField::Name))])
        }
        NameKind::Field => return Some(format!("{}:*", name.text)),
        NameKind::Value => equals(search_lang::parse_field(&name.parent, signal).ok()?),
        NameKind::Metric | NameKind::Topic | NameKind::Namespace => return None,
    };
    search_lang::render(&filter, signal)
}

fn promql_for(name: &Name) -> Option<String> {
    let text = &*name.text;
    let is_plain = !KEYWORDS.split(' ').any(|keyword| keyword.eq_ignore_ascii_case(text))
        && !text.starts_with(|first: char| first.is_ascii_digit())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b':'));
    let series = |suffix: &str| {
        if is_plain { format!("{text}{suffix}") } else { format!("{{{}}}", quote(&format!("{text}{suffix}"))) }
    };
    // What is counted from spans has no job.
    let (labels, matchers) = match text {
        "traces_spanmetrics_calls_total" | "traces_spanmetrics_latency" => ("service", "{is_request!=\"false\"}"),
        "log_records_total" => ("service, level", ""),
        _ if text.starts_with("traces_service_graph_") => ("client, server", ""),
        _ if text.starts_with("traces_proxy_") => ("service", ""),
        _ => ("job", ""),
    };
    let rate = format!("sum by ({labels}) (rate({}{matchers}[5m]))", series(""));
    let is_native = NATIVE.contains(&text);
    Some(match (name.kind, name.metric_type) {
        (NameKind::Metric, "counter") => rate,
        (NameKind::Metric, _) if is_native => format!("histogram_quantile(0.95, {rate})"),
        // Native histograms answer to this too.
        (NameKind::Metric, "histogram") => {
            format!("histogram_quantile(0.95, sum by (job, le) (rate({}[5m])))", series("_bucket"))
        }
        // A summary may have no quantiles, but always has a count.
        (NameKind::Metric, "summary") => format!("sum by (job) (rate({}[5m]))", series("_count")),
        (NameKind::Metric, _) => series(""),
        (NameKind::Service, _) => format!("count by (__name__) ({{job={}}})", quote(text)),
        (NameKind::Field, _) => {
            let label = if is_plain { text.to_owned() } else { quote(text) };
            format!("count by ({label}) ({{{label}!=\"\"}})")
        }
        (NameKind::Operation | NameKind::Value | NameKind::Topic | NameKind::Namespace, _) => return None,
    })
}

/// Writes a PromQL string literal, with JSON's escapes.
///
/// A string of JSON is also one of PromQL.
fn quote(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

#[cfg(test)]
mod tests;
