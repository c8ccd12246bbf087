//! Writes the PromQL for a metric that is filtered and split by labels, with the function that suits its type.

use super::histograms::SHARES;
use crate::client::connection::Connection;
use crate::client::queries::get;
use crate::failure::Failure;
use serde_json::Value;

/// The window of a rate. It covers the step, so that no increase falls between two points of a long range.
const WINDOW: &str = "5m + step()";
/// Gauges with these words in their names are averaged, since their sum means nothing.
const AVERAGED: [&str; 7] = ["_ratio", "_percent", "utilization", "_celsius", "_age_", "_timestamp_", "_time_seconds"];

/// Parses a matcher of PromQL whose value need not be quoted.
pub(super) fn matcher(text: &str) -> Result<String, String> {
    let (label, rest) = text.split_at(text.find(['=', '!']).unwrap_or(text.len()));
    let (operator, value) = ["=~", "!~", "!=", "="]
        .into_iter()
        .find_map(|operator| Some((operator, rest.strip_prefix(operator)?)))
        .ok_or("expected LABEL=VALUE or LABEL!=VALUE, such as job=shop")?;
    let value = value.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(value);
    Ok(format!("{label}{operator}{}", Value::from(value)))
}

/// Looks up the type of a metric, and writes its query.
pub(super) async fn query(
    connection: &Connection,
    name: &str,
    matchers: &[String],
    by: &[String],
) -> Result<String, Failure> {
    if !is_name(name) {
        return Err(Failure::usage(
            "--where and --by need the name of a metric, as `outrigger metrics` lists it".to_owned(),
        ));
    }
    Ok(written(name, &metric_type(connection, name).await?, matchers, by))
}

/// The query for p50, p95 and p99 of all series together, if `query` is only the name of a histogram.
pub(super) async fn percentiles(connection: &Connection, query: &str) -> Result<Option<String>, Failure> {
    let is_histogram = is_name(query) && metric_type(connection, query).await? == "histogram";
    let buckets = format!("sum by (le) (rate({query}_bucket[{WINDOW}]))");
    Ok(is_histogram.then(|| format!("histogram_quantiles({buckets}, \"quantile\", {})", SHARES.join(", "))))
}

fn is_name(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_:".contains(&byte))
}

/// Empty if the type is unknown.
async fn metric_type(connection: &Connection, name: &str) -> Result<String, Failure> {
    let metadata = get(connection, "/api/v1/metadata", &[("metric", name.to_owned())], "").await?;
    Ok(metadata["data"][name][0]["type"].as_str().unwrap_or_default().to_owned())
}

fn written(name: &str, kind: &str, matchers: &[String], by: &[String]) -> String {
    let filter = if matchers.is_empty() { String::new() } else { format!("{{{}}}", matchers.join(", ")) };
    let rate =
        |suffix: &str, labels: &[String]| format!("sum{}(rate({name}{suffix}{filter}[{WINDOW}]))", by_clause(labels));
    match kind {
        "histogram" => format!("histogram_quantile(0.95, {})", rate("_bucket", &[by, &["le".to_owned()]].concat())),
        "summary" => format!("{} / {}", rate("_sum", by), rate("_count", by)),
        "counter" => rate("", by),
        _ if kind != "gauge" && ["_total", "_count", "_sum", "_bucket"].iter().any(|suffix| name.ends_with(suffix)) => {
            rate("", by)
        }
        _ if by.is_empty() => format!("{name}{filter}"),
        _ if AVERAGED.iter().any(|word| name.contains(word)) => format!("avg{}({name}{filter})", by_clause(by)),
        _ => format!("sum{}({name}{filter})", by_clause(by)),
    }
}

/// Writes the `by` clause of an aggregation, or nothing without labels.
fn by_clause(labels: &[String]) -> String {
    if labels.is_empty() { String::new() } else { format!(" by ({}) ", labels.join(", ")) }
}

#[cfg(test)]
mod tests;
