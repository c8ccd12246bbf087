//! The tools `metrics` and `alerts`.

use crate::arguments::{Call, address};
use crate::report::{Report, entries, text, without};
use crate::shorten::rounded;
use api_types::alerting::{Alerting, AlertingCounts, ShownAlert};
use axum::body::Bytes;
use basics::Timestamp;
use serde_json::{Map, Value, from_slice, json};
use service::ApiError;
use std::collections::HashMap;

/// A range is evaluated at about this many times, so that a short peak shows in `max`.
const STEPS: i64 = 120;
/// Every tenth of them is listed.
const STEPS_PER_VALUE: usize = 10;
/// With a longer step, most samples lie between two evaluations.
const FINE_STEP_SECONDS: i64 = 60;
const SECOND: i64 = 1_000_000_000;

/// The first time, the step and the last time of the evaluation, in seconds. It ends with the range.
fn grid(call: &Call) -> (i64, i64, i64) {
    let start = call.range.start.0 / SECOND;
    let end = call.range.end.0 / SECOND;
    let step = ((end - start + STEPS / 2) / STEPS).max(1);
    (end - (end - start) / step * step, step, end)
}

pub(crate) fn targets(call: &Call) -> Result<Vec<String>, ApiError> {
    let (start, step, end) = grid(call);
    let start = start.to_string();
    let step = step.to_string();
    let end = end.to_string();
    let parameters = [("query", call.text("query")), ("start", &start), ("end", &end), ("step", &step)];
    Ok(vec![address("/api/v1/query_range", &parameters)])
}

pub(crate) fn report(call: &Call, bodies: &[Bytes]) -> serde_json::Result<Report> {
    let link = call.link("metrics", &[("q", call.text("query"))]);
    let mut report = Report::new(link, "aggregate with `sum by`, or use `topk`");
    let response: Value = from_slice(&bodies[0])?;
    let all = entries(&response["data"], "result");
    let mut common: Map<String, Value> =
        all.first().and_then(|series| series["metric"].as_object().cloned()).unwrap_or_default();
    common.retain(|name, value| all.iter().all(|series| series["metric"][name] == *value));
    let common_names: Vec<&str> = common.keys().map(String::as_str).collect();
    let mut series: Vec<Value> = all.iter().map(|series| summary(call, series, &common_names)).collect();
    series.sort_by(|left, right| highest_value(right).total_cmp(&highest_value(left)));
    let mut ranks: HashMap<String, usize> = HashMap::new();
    let mut ranked: Vec<(usize, Value)> = Vec::with_capacity(series.len());
    for series in series {
        let name = text(&series["labels"]["__name__"]).to_owned();
        let rank = *ranks.entry(name).and_modify(|rank| *rank += 1).or_default();
        ranked.push((rank, series));
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    if all.iter().any(|series| series["histograms"].is_array()) {
        report.leave_out("Native histograms are not shown; use histogram_quantile, histogram_count or histogram_sum.");
    }
    if all.is_empty() {
        let mut words = call.text("query").split(|sign: char| !sign.is_alphanumeric() && sign != '_');
        let name = words.clone().filter(|word| word.contains('_')).max_by_key(|word| word.len()).or(words.next());
        report.suggest("No series; metrics with a similar name", "names", json!({ "q": name, "kind": "metric" }));
    }
    let (start, step, _) = grid(call);
    if step > FINE_STEP_SECONDS {
        report.leave_out(format!(
            "The query was evaluated every {step} s, so shorter peaks are missed; max_over_time(NAME[{step}s]) finds them."
        ));
    }
    let data = json!({
        "common": { "labels": common },
        "values_from": time(start),
        "values_every_s": step * i64::try_from(STEPS_PER_VALUE).unwrap_or(1),
        "series": ranked.into_iter().map(|(_, series)| series).collect::<Value>(),
    });
    report.copy(&data, &["common", "values_from", "values_every_s", "series"]);
    report.copy(&response, &["warnings", "infos"]);
    Ok(report)
}

/// Returns the peak of a summarized series, for ranking.
///
/// If the list is cut, the highest series of every metric remain.
fn highest_value(series: &Value) -> f64 {
    series["max"].as_f64().or(series["always"].as_f64()).unwrap_or(f64::MIN)
}

fn summary(call: &Call, series: &Value, common: &[&str]) -> Value {
    let (start, step, end) = grid(call);
    let points: Vec<(i64, f64)> = entries(series, "values")
        .iter()
        .filter_map(|pair| Some((pair[0].as_i64()?, text(&pair[1]).parse::<f64>().ok()?)))
        .collect();
    let mut shown = json!({ "labels": without(&series["metric"], common) });
    let Some(first) = points.first() else { return shown };
    let Some(last) = points.last() else { return shown };
    if first.0 > start {
        shown["since"] = time(first.0);
    }
    if last.0 < end {
        shown["until"] = time(last.0);
    }
    let has_gaps = points.windows(2).any(|pair| pair[1].0 - pair[0].0 > step);
    if has_gaps {
        shown["has_gaps"] = true.into();
    } else if points.iter().all(|(_, value)| value.to_bits() == first.1.to_bits()) {
        shown["always"] = rounded(first.1);
        return shown;
    }
    let numbers = || points.iter().filter(|(_, value)| !value.is_nan());
    if let Some((at, most)) = numbers().rev().max_by(|left, right| left.1.total_cmp(&right.1)) {
        shown["max"] = rounded(*most);
        shown["max_at"] = time(*at);
        shown["min"] = rounded(numbers().map(|(_, value)| *value).fold(f64::INFINITY, f64::min));
    }
    shown["last"] = rounded(last.1);
    let times = std::iter::successors(Some(start), |at| Some(at + step)).take_while(|at| *at <= end);
    shown["values"] = times.step_by(STEPS_PER_VALUE).map(|at| value_at(&points, at)).collect();
    shown
}

/// Returns the rounded value at exactly this time, or null.
fn value_at(points: &[(i64, f64)], at: i64) -> Value {
    points.iter().find(|(time, _)| *time == at).map_or(Value::Null, |(_, value)| rounded(*value))
}

fn time(seconds: i64) -> Value {
    Timestamp(seconds.saturating_mul(SECOND)).to_string().into()
}

pub(crate) fn alerts_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    Ok(vec![address("/api/v1/alerting", &[("service", call.text("service")), ("find", call.text("find"))])])
}

pub(crate) fn alerts(call: &Call, bodies: &[Bytes]) -> serde_json::Result<Report> {
    let response: Alerting<'_> = from_slice(&bodies[0])?;
    let link = call.timeless_link("alerts", &[("service", call.text("service"))]);
    let mut report = Report::new(link, "filter by service or keyword");
    let all = &response.alerts;
    let rules = &response.rules;
    let rule_of = |alert: &ShownAlert<'_>| rules.iter().find(|rule| rule.id == alert.rule);
    if let Some(rule) = all.first().and_then(rule_of) {
        let (tool, arguments) = match &*rule.signal {
            "metrics" => ("metrics", json!({ "query": rule.query })),
            signal => ("search", {
                let since = rule.window_seconds.map(|seconds| format!("{}s", seconds.ceil()));
                json!({ "signal": signal, "q": rule.query, "since": since })
            }),
        };
        report.suggest("The query of the first alert", tool, arguments);
    }
    if all.is_empty() {
        // An incident file has no rules; its alerts are in this metric only.
        report.leave_out("Resolved alerts, and alerts in an incident file, appear only in the ALERTS metric.");
        report.suggest("Alerts that fired earlier", "metrics", json!({ "query": "ALERTS{alertstate=\"firing\"}" }));
    }
    let AlertingCounts { firing, pending, silenced } = response.counts;
    if firing + pending + silenced > all.len() {
        report.leave_out("Only the oldest alerts in each state are listed; filter by service or keyword.");
    }
    let alerts = all.iter().map(|alert| {
        json!({
            "name": alert.name, "state": alert.state, "labels": alert.labels, "annotations": alert.annotations,
            "value": alert.value, "since": alert.since, "fires_at": alert.fires_at, "silence": alert.silence,
            "query": rule_of(alert).map(|rule| &rule.query),
        })
    });
    let failing = rules.iter().filter(|rule| rule.error.is_some());
    let failing: Value = failing.map(|rule| json!({ "name": rule.name, "error": rule.error })).collect();
    let data = json!({ "alerts": alerts.collect::<Value>(), "rules": rules.len(), "failing_rules": failing });
    report.copy(&data, &["alerts", "rules", "failing_rules"]);
    report.add("counts", &response.counts);
    Ok(report)
}
