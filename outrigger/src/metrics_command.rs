//! `outrigger metrics`: draws a PromQL query as a chart in a terminal, or lists the metrics.
//!
//! It uses the same API as Grafana. Histograms are drawn by their percentiles, which a second query asks for.

mod chart;
mod histograms;

use crate::connection::{Connection, ConnectionArgs};
use crate::failure::Failure;
use crate::logs_command::view::escaped;
use crate::logs_command::{note, terminal_columns};
use crate::traces_command::{TimesArgs, get, list, print};
use chart::Line;
use serde_json::Value;
use std::io::{self, IsTerminal};

/// Query metrics in PromQL: 'rate(http_requests_total[5m])'. Without a query, list all metrics.
#[derive(Debug, clap::Args)]
pub(crate) struct MetricsArgs {
    /// A query in PromQL, such as 'sum by (job) (rate(http_requests_total[5m]))'
    query: Option<String>,
    #[command(flatten)]
    times: TimesArgs,
    /// The interval between values, for example 30s; by default chosen to fit the width
    #[arg(long)]
    step: Option<String>,
    /// Print the answer as JSON
    #[arg(long)]
    json: bool,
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
    let Some(query) = &args.query else { return names(&connection, args.json).await };
    let mut parameters = vec![("query", query.clone())];
    parameters.extend(args.times.moments());
    parameters.extend(args.step.map(|step| ("step", step)));
    let answer = get(&connection, "/api/v1/query_range", &parameters, query).await?;
    let columns = if io::stdout().is_terminal() { terminal_columns() } else { WIDTH_DEFAULT };
    let has_histograms = list(&answer["data"], "result").iter().any(histograms::is_one);
    let mut percentiles = Value::Null;
    if has_histograms && !args.json {
        parameters[0].1 = histograms::percentiles_query(query);
        percentiles = get(&connection, "/api/v1/query_range", &parameters, &parameters[0].1).await?;
    }
    print(&answer, args.json, |answer| drawn(answer, columns) + &histograms::drawn(answer, &percentiles, columns))?;
    for told in ["warnings", "infos"].into_iter().flat_map(|key| list(&answer, key)) {
        note(&escaped(told.as_str().unwrap_or_default()));
    }
    match list(&answer["data"], "result").len() {
        0 => note(
            "no series matches in that time; `outrigger metrics` lists all metrics, and a rate needs two samples in its window",
        ),
        count if count > SERIES_MAX && has_histograms => {
            note(&format!("{count} series match, {SERIES_MAX} are shown; 'sum({})' joins them", escaped(query)));
        }
        count if count > SERIES_MAX => note(&format!(
            "{count} series match, {SERIES_MAX} are shown; 'topk(10, {})' gives the ten highest",
            escaped(query)
        )),
        _ => {}
    }
    Ok(())
}

/// Lists all metrics with their types and help texts.
async fn names(connection: &Connection, as_json: bool) -> Result<(), Failure> {
    let answer = get(connection, "/api/v1/metadata", &[], "").await?;
    let rows = |answer: &Value| {
        let metrics = answer["data"].as_object().into_iter().flatten();
        let rows = metrics.map(|(name, said)| {
            let text = |key: &str| escaped(said[0][key].as_str().unwrap_or_default());
            format!("{:9} {}  {}\n", text("type"), escaped(name), text("help"))
        });
        rows.collect::<String>()
    };
    print(&answer, as_json, rows)?;
    if answer["data"].as_object().is_none_or(serde_json::Map::is_empty) {
        note("no metric has come in; docs/metrics.md says how services send them");
    }
    Ok(())
}

/// The chart of the series that have floats, and a line for each with its figures.
fn drawn(answer: &Value, columns: usize) -> String {
    let floats = list(&answer["data"], "result").iter().filter(|series| series["values"].is_array());
    let lines: Vec<Line> = floats.take(SERIES_MAX).map(line_of).collect();
    if lines.is_empty() { String::new() } else { chart::drawn(&lines, columns) }
}

fn line_of(series: &Value) -> Line {
    let labels = series["metric"].as_object().into_iter().flatten();
    let text = |value: &Value| escaped(value.as_str().unwrap_or_default());
    let named: Vec<String> = labels
        .clone()
        .filter(|(name, _)| *name != "__name__")
        .map(|(name, value)| format!("{}=\"{}\"", escaped(name), text(value)))
        .collect();
    let metric = text(&series["metric"]["__name__"]);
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
