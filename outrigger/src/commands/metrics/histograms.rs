//! Shows native histograms: a chart of their percentiles, and the figures of the last value of each.

use super::chart::{self, Line};
use super::{SERIES_MAX, series_line, shared_labels, shared_line};
use crate::client::queries::list;
use serde_json::Value;

pub(super) const SHARES: [&str; 3] = ["0.5", "0.95", "0.99"];
/// The labels that tell the percentiles of a series apart, and that keep its name through the function.
const SHARE_LABEL: &str = "__quantile__";
const NAME_LABEL: &str = "__metric__";
/// The labels that a function removes, or that the query for percentiles adds.
const IGNORED: [&str; 5] = ["__name__", "__type__", "__unit__", SHARE_LABEL, NAME_LABEL];

pub(super) fn is_one(series: &Value) -> bool {
    series["histograms"].is_array()
}

/// The server calculates the percentiles, so they are those of dashboards and rules. The query may end with a comment.
pub(super) fn percentiles_query(query: &str) -> String {
    let named = format!("label_join({query}\n, '{NAME_LABEL}', '', '__name__')");
    format!("histogram_quantiles({named}, '{SHARE_LABEL}', {})", SHARES.join(", "))
}

/// `percentiles` is the response to [`percentiles_query`]. Empty if `response` has no histograms.
pub(super) fn drawn(response: &Value, percentiles: &Value, columns: usize) -> String {
    let mut lines = Vec::<Line>::new();
    let mut rows = Vec::new();
    let all: Vec<&Value> = list(&response["data"], "result").iter().filter(|series| is_one(series)).collect();
    let shared = shared_labels(&all);
    for series in all.into_iter().take(SERIES_MAX) {
        let Some(last) = list(series, "histograms").last() else { continue };
        let quantile_lines = SHARES.map(|share| {
            list(&percentiles["data"], "result")
                .iter()
                .find(|other| other["metric"][SHARE_LABEL] == share && is_of(other, series))
                .map(|quantile| series_line(quantile, &[]))
        });
        // An empty histogram has no percentiles, and an older one must not stand in for it.
        let [p50, p95, p99] = quantile_lines.each_ref().map(|line| {
            let (time, value) = *line.as_ref()?.samples.last()?;
            last[0].as_f64().filter(|last| time >= *last).map(|_| value)
        });
        let number = |key: &str| last[1][key].as_str()?.parse::<f64>().ok().filter(|value| value.is_finite());
        rows.push((series_line(series, &shared).name, [number("count"), number("sum"), p50, p95, p99]));
        lines.extend(quantile_lines.into_iter().flatten());
    }
    if rows.is_empty() {
        return String::new();
    }
    let heads = ["count", "sum", "p50", "p95", "p99"];
    let curves = chart::curves(&lines, columns);
    let title = if curves.is_empty() { "" } else { "p50, p95 and p99 over time\n" };
    let table = chart::table("last value", heads, rows.into_iter(), columns);
    format!("{title}{curves}{table}{}", shared_line(&shared))
}

fn is_of(percentile: &Value, series: &Value) -> bool {
    fn labels(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
        value["metric"].as_object().into_iter().flatten().filter(|(name, _)| !IGNORED.contains(&name.as_str()))
    }
    percentile["metric"][NAME_LABEL] == series["metric"]["__name__"] && labels(percentile).eq(labels(series))
}
