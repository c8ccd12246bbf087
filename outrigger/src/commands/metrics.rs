//! `outrigger metrics`: draws a PromQL query as a chart in a terminal, or lists the metrics.
//!
//! It uses the same API as Grafana. Histograms are drawn by their percentiles, which a second query requests.

mod builder;
mod chart;
mod histograms;

use crate::client::api::decode;
use crate::client::connection::{Connection, ConnectionArgs};
use crate::client::queries::{get, list};
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::response::{JsonArgs, note_cut_short, print};
use crate::output::table::Table;
use crate::terminal::text::escaped;
use crate::terminal::{note, terminal_columns};
use api_types::names::Names;
use chart::Line;
use serde_json::Value;
use std::io::{self, IsTerminal};

/// The end of each warning about data that a result lacks. Prometheus' API has no field for that.
const LACKS_DATA: &str = "may be missing";

/// Query metrics in PromQL: 'rate(http_requests_total[5m])'. Without a query, list all metrics.
#[derive(Debug, clap::Args)]
pub(crate) struct MetricsArgs {
    /// The PromQL query, such as 'sum by (job) (rate(http_requests_total[5m]))'; omit it to list all metrics
    query: Option<String>,
    /// With the name of a metric in place of a query: keep the series with this label value, as LABEL=VALUE or
    /// LABEL!=VALUE; can be repeated
    #[arg(long = "where", value_name = "CONDITION", requires = "query", value_parser = builder::matcher)]
    matchers: Vec<String>,
    /// With the name of a metric in place of a query: draw one line for each value of this label; can be repeated
    #[arg(long, value_name = "LABEL", requires = "query", value_delimiter = ',')]
    by: Vec<String>,
    #[command(flatten)]
    times: TimesArgs,
    /// Interval between data points, such as 30s [default: automatic]
    #[arg(long)]
    step: Option<String>,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The width when the output is not a terminal.
const WIDTH_DEFAULT: usize = 100;
/// Most series that are drawn and listed; more would be unreadable.
const SERIES_MAX: usize = 20;

/// `outrigger metrics`
pub(crate) async fn run(args: MetricsArgs) -> Result<(), Failure> {
    let connection = args.connection.resolve();
    let Some(query) = &args.query else { return names(&connection, args.output.json).await };
    let is_built = !args.matchers.is_empty() || !args.by.is_empty();
    let built = if is_built { Some(builder::query(&connection, query, &args.matchers, &args.by).await?) } else { None };
    if let Some(built) = &built {
        note(&format!("the query is {}", escaped(built)));
    }
    let query = built.as_ref().unwrap_or(query);
    let mut parameters = vec![("query", query.clone())];
    parameters.extend(args.times.moments());
    parameters.extend(args.step.map(|step| ("step", step)));
    let mut response = get(&connection, "/api/v1/query_range", &parameters, query).await?;
    // A classic histogram has no series under its own name.
    if list(&response["data"], "result").is_empty()
        && let Some(percentiles) = builder::percentiles(&connection, query).await?
    {
        note(&format!("the query is {percentiles}"));
        parameters[0].1 = percentiles;
        response = get(&connection, "/api/v1/query_range", &parameters, &parameters[0].1).await?;
    }
    let columns = if io::stdout().is_terminal() { terminal_columns() } else { WIDTH_DEFAULT };
    let has_histograms = list(&response["data"], "result").iter().any(histograms::is_one);
    let mut percentiles = Value::Null;
    if has_histograms && !args.output.json {
        parameters[0].1 = histograms::percentiles_query(query);
        percentiles = get(&connection, "/api/v1/query_range", &parameters, &parameters[0].1).await?;
    }
    print(&response, args.output.json, |response| {
        drawn(response, columns) + &histograms::drawn(response, &percentiles, columns)
    })?;
    let notes: Vec<&Value> = ["warnings", "infos"].into_iter().flat_map(|key| list(&response, key)).collect();
    for warning in &notes {
        let text = escaped(warning.as_str().unwrap_or_default());
        if text.ends_with(LACKS_DATA) {
            note_cut_short(&text);
        } else {
            note(&text);
        }
    }
    match list(&response["data"], "result").len() {
        0 if !notes.is_empty() => note("the result is empty"),
        0 => note(&mistyped(&connection, query).await.unwrap_or_else(no_series)),
        count if count > SERIES_MAX && has_histograms => {
            note(&format!("showing {SERIES_MAX} of {count} series; use 'sum({})' to combine them", escaped(query)));
        }
        count if count > SERIES_MAX => note(&format!(
            "showing {SERIES_MAX} of {count} series; use 'topk(10, {})' for the ten highest",
            escaped(query)
        )),
        _ => {}
    }
    Ok(())
}

fn no_series() -> String {
    let list = FollowUp::new("metrics");
    format!(
        "no series matches in this time range; list all metrics with `{list}`, and note that rate() needs two samples in its window"
    )
}

/// Suggests a metric if the first one that the query names does not exist.
async fn mistyped(connection: &Connection, query: &str) -> Option<String> {
    let typed = first_metric(query)?;
    let suffix = ["_bucket", "_sum", "_count"].into_iter().find(|suffix| typed.ends_with(suffix)).unwrap_or_default();
    let family = typed.strip_suffix(suffix)?;
    let parameters = [("q", family.to_owned()), ("kind", "metric".to_owned())];
    let Names { names: hits, cut_short, .. } =
        get(connection, "/api/v1/names", &parameters, family).await.and_then(decode).ok()?;
    if cut_short.is_some() || hits.iter().any(|hit| hit.name == typed) {
        return None;
    }
    let nearest = hits.first()?;
    let has_suffixes = matches!(nearest.metric_type.as_deref(), Some("histogram" | "summary"));
    let meant = format!("{}{}", nearest.name, if has_suffixes { suffix } else { "" });
    (meant != typed).then(|| format!("no series matches `{typed}`; did you mean `{}`?", escaped(&meant)))
}

/// The name before the first matchers or range, or at the end of a query that has neither.
fn first_metric(query: &str) -> Option<&str> {
    let before = query.split(['{', '[']).next()?.trim_end();
    let name = before.rsplit(|letter: char| !letter.is_ascii_alphanumeric() && !"_:".contains(letter)).next()?;
    name.starts_with(|first: char| !first.is_ascii_digit()).then_some(name)
}

/// Lists all metrics with their types and help texts.
async fn names(connection: &Connection, as_json: bool) -> Result<(), Failure> {
    let response = get(connection, "/api/v1/metadata", &[], "").await?;
    print(&response, as_json, |response: &Value| {
        let metrics = response["data"].as_object().into_iter().flatten();
        let rows = metrics.map(|(name, metadata)| {
            let text = |key: &str| metadata[0][key].as_str().unwrap_or_default();
            [text("type"), name.as_str(), text("help")]
        });
        Table::new(rows).to_string()
    })?;
    if response["data"].as_object().is_none_or(serde_json::Map::is_empty) {
        note("no metrics received yet; see docs/metrics.md for how to send them");
    }
    Ok(())
}

/// The chart of the series that have floats, and a line for each with its figures.
fn drawn(response: &Value, columns: usize) -> String {
    let floats = list(&response["data"], "result").iter().filter(|series| series["values"].is_array());
    let floats: Vec<&Value> = floats.collect();
    let shared = shared_labels(&floats);
    let lines: Vec<Line> = floats.iter().take(SERIES_MAX).map(|series| series_line(series, &shared)).collect();
    if lines.is_empty() { String::new() } else { chart::drawn(&lines, columns) + &shared_line(&shared) }
}

/// The labels except the name, each as `name="value"`.
fn series_labels(series: &Value) -> Vec<String> {
    let labels = series["metric"].as_object().into_iter().flatten().filter(|(name, _)| *name != "__name__");
    labels.map(|(name, value)| format!("{}=\"{}\"", escaped(name), printable(value))).collect()
}

/// Makes a JSON string safe to print; other values become empty.
fn printable(value: &Value) -> String {
    escaped(value.as_str().unwrap_or_default())
}

/// The labels that several series all have. They are printed once, so that a row has room for those that differ.
fn shared_labels(all: &[&Value]) -> Vec<String> {
    let [first, _, ..] = all else { return Vec::new() };
    let mut shared = series_labels(first);
    for labels in all.iter().map(|series| series_labels(series)) {
        shared.retain(|label| labels.contains(label));
    }
    shared
}

fn shared_line(shared: &[String]) -> String {
    if shared.is_empty() { String::new() } else { format!("common labels: {}\n", shared.join(", ")) }
}

fn series_line(series: &Value, shared: &[String]) -> Line {
    let mut named = series_labels(series);
    named.retain(|label| !shared.contains(label));
    let metric = escaped(series["metric"]["__name__"].as_str().unwrap_or_default());
    let name =
        if named.is_empty() && !metric.is_empty() { metric } else { format!("{metric}{{{}}}", named.join(", ")) };
    let samples = list(series, "values").iter().filter_map(|sample| {
        let value = sample[1].as_str()?.parse::<f64>().ok().filter(|value| value.is_finite())?;
        Some((sample[0].as_f64()?, value))
    });
    Line { name, samples: samples.collect() }
}

#[cfg(test)]
mod tests;
