//! The tools `services` and `names`.

use crate::arguments::{Call, address, encoded, within};
use crate::report::{Report, entries, text, without};
use serde_json::{Value, json};
use service::ApiError;
use std::cmp::Reverse;

pub(crate) fn targets(call: &Call) -> Result<Vec<String>, ApiError> {
    Ok(match call.text("service") {
        "" => vec![call.target("services", &[])],
        service => vec![
            call.target(&format!("services/{}/operations", encoded(service)), &[]),
            call.target("services/graph", &[]),
        ],
    })
}

pub(crate) fn report(call: &Call, answers: &[Value]) -> Report {
    let (service, answer) = (call.text("service"), &answers[0]);
    let Some(graph) = answers.get(1) else {
        let mut report = Report::new(call.link("services", &[]), "those with most errors come first; name a service");
        let services = by_errors(entries(answer, "services").iter(), &[]);
        match services.first() {
            Some(first) => {
                let arguments = within(call.range, json!({ "service": first["service"] }));
                report.suggest("The first service in detail", "services", arguments);
            }
            None => {
                report.suggest("Services that only log", "fields", within(call.range, json!({ "field": "service" })))
            }
        }
        report.copy(&json!({ "services": services }), &["services"]);
        return report;
    };
    let link = call.link(&format!("service/{}", encoded(service)), &[]);
    let mut report = Report::new(link, "those with most errors come first; `search` with `| stats` counts the others");
    let edges =
        |end: &'static str| by_errors(entries(graph, "edges").iter().filter(|edge| edge[end] == service), &[end]);
    let operations = by_errors(entries(answer, "operations").iter(), &["service"]);
    let q = search_lang::render(&insights::of_service(service), model::Signal::Spans).unwrap_or_default();
    if operations.is_empty() {
        report.suggest(
            "It sent no spans; services with a similar name",
            "names",
            json!({ "q": service, "kind": "service" }),
        );
    } else if operations.iter().any(|operation| operation["errors"] != 0) {
        let arguments = within(call.range, json!({ "q": q, "selected": "status:error" }));
        report.suggest("What its failed spans have in common", "compare", arguments);
    } else {
        report.suggest("What its slowest spans have in common", "compare", within(call.range, json!({ "q": q })));
    }
    report.suggest(
        "Its warnings and errors",
        "patterns",
        within(call.range, json!({ "q": format!("{q} level>=warn") })),
    );
    let data = json!({ "operations": operations, "callers": edges("to"), "callees": edges("from") });
    report.copy(&data, &["operations", "callers", "callees"]);
    report
}

/// Those with most errors first, then those with most requests.
fn by_errors<'a>(all: impl Iterator<Item = &'a Value>, dropped: &[&str]) -> Vec<Value> {
    let dropped = [dropped, &["spans", "rate_per_s", "last_time"]].concat();
    let mut all: Vec<Value> = all.map(|one| without(one, &dropped)).collect();
    all.sort_by_cached_key(|one| Reverse((one["errors"].as_u64(), one["requests"].as_u64())));
    all
}

pub(crate) fn names_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    let parameters = [("q", call.text("q")), ("kind", call.text("kind")), ("limit", call.or("limit", "15"))];
    Ok(vec![address("/api/v1/names", &parameters)])
}

pub(crate) fn names(call: &Call, answers: &[Value]) -> Report {
    let mut report = Report::new(call.timeless_link("", &[]), "raise the limit, or add a word or a kind");
    let all = entries(&answers[0], "names");
    if let Some(query) = all.first().and_then(|name| entries(name, "queries").first()) {
        let (tool, arguments) = match text(&query["signal"]) {
            "metrics" => ("metrics", json!({ "query": query["q"] })),
            signal => ("search", json!({ "signal": signal, "q": query["q"] })),
        };
        report.suggest("The data of the first name", tool, arguments);
    }
    let names: Value = all.iter().map(|name| without(name, &["has_typo", "records"])).collect();
    report.copy(&json!({ "names": names }), &["names"]);
    report
}
