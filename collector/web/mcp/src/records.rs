//! The tools that read log records and spans: `search`, `fields`, `patterns` and `compare`.

use crate::arguments::{Call, within};
use crate::limits::TOOL_DATA_BYTES_MAX;
use crate::report::Report;
use crate::shorten::size;
use api_types::compare::Compared;
use api_types::fields::{FieldValues, Fields};
use api_types::patterns::Patterns;
use api_types::search::QueryResponse;
use axum::body::Bytes;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, from_slice, json};
use service::ApiError;

pub(crate) fn search_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    let limit = call.or("limit", if call.text("q").contains('|') { "100" } else { "10" });
    let parameters = [("q", call.text("q")), ("limit", limit), ("cursor", call.text("cursor")), ("why", "true")];
    Ok(vec![call.target(&format!("{}/query", call.signal()), &parameters)])
}

pub(crate) fn search(call: &Call, bodies: &[Bytes]) -> serde_json::Result<Report> {
    let response = parse_query_response(&bodies[0])?;
    let for_the_rest = if matches!(response, QueryResponse::Table(_)) {
        "narrow the filter or the time range, use fewer groups, or put the rows that matter first with `| sort by`"
    } else {
        "raise the limit, narrow the filter, or summarise with `| stats`"
    };
    let mut report = Report::new(list_link(call), for_the_rest);
    let all_fields = within(call.range, json!({ "signal": call.signal() }));
    report.shortener.is_full = call.flag("full");
    report.note_completeness(response.completeness());
    if let QueryResponse::Table(table) = &response {
        report.has_more = table.summary.has_more;
        if table.summary.approximate {
            report.leave_out("The result is approximate: quantiles and distinct counts are within 1% for the records read, and `top` may lack rare values.");
        }
        let rows: Value = table.rows.iter().map(|row| cells(&mut report, row)).collect();
        // A field that no record has gives no group, or a single one without a value.
        if table.rows.len() <= 1 && table.rows.iter().flatten().next().is_none_or(Value::is_null) {
            report.suggest("No matching record has that field; list the available fields", "fields", all_fields);
        }
        let columns: Value = table.columns.iter().map(|name| report.shortener.foreign(&json!(name))).collect();
        report.put("columns", columns);
        report.put("rows", rows);
        return Ok(report);
    }
    report.has_more = matches!(&response, QueryResponse::Records(records) if records.summary.has_more);
    let all = response.records();
    let mut available = TOOL_DATA_BYTES_MAX;
    let mut shown = Vec::new();
    for record in all {
        let record = report.shortener.record(record);
        match available.checked_sub(size(&record) + 1) {
            None if !shown.is_empty() => break,
            left => available = left.unwrap_or(0),
        }
        shown.push(record);
    }
    // The id of a record is the cursor after it. Pipes that reorder records have no cursor.
    let last = shown.len().checked_sub(1).map(|last| &all[last]);
    let cursor = match &response {
        QueryResponse::WithoutPipes(search) => match last {
            Some(last) if shown.len() < all.len() => last["id"].clone(),
            _ => json!(search.summary.next),
        },
        QueryResponse::Table(_) | QueryResponse::Records(_) => Value::Null,
    };
    if cursor.is_string() {
        report.leave_out("Older records may match too; `next` continues, and `| stats count()` counts them.");
        report.suggest("Older records", "search", call.again_with("cursor", &cursor));
    } else if shown.len() < all.len() {
        report.leave_out(format!(
            "records: {} of {} are shown; `| fields` makes them shorter.",
            shown.len(),
            all.len()
        ));
    }
    if let Some(record) = all.iter().take(shown.len()).find(|record| record["trace_id"].is_string()) {
        report.suggest(
            "The trace of the first record with a trace ID",
            "trace",
            json!({ "trace_id": record["trace_id"] }),
        );
    }
    if all.is_empty() {
        report.add("why_nothing_matched", response.nothing());
        if let Some(words) = response.nothing().and_then(|nothing| nothing.words.as_ref()) {
            report.suggest("Messages that say something similar", "names", json!({ "q": words, "kind": "message" }));
        }
        report.suggest("Available fields", "fields", all_fields);
    }
    report.put("records", shown);
    Ok(report)
}

/// Bounds each cell alone, so that all of them stay under their columns.
/// Chooses the variant first. For an untagged enum, serde would hold a second copy of all records.
fn parse_query_response(body: &[u8]) -> serde_json::Result<QueryResponse> {
    #[derive(Deserialize)]
    struct Variant {
        columns: Option<IgnoredAny>,
        has_more: Option<IgnoredAny>,
    }
    match from_slice(body)? {
        Variant { columns: Some(_), .. } => from_slice(body).map(QueryResponse::Table),
        Variant { has_more: Some(_), .. } => from_slice(body).map(QueryResponse::Records),
        Variant { .. } => from_slice(body).map(QueryResponse::WithoutPipes),
    }
}

fn cells(report: &mut Report, row: &[Value]) -> Value {
    row.iter().map(|cell| report.shortener.foreign(cell)).collect()
}

fn list_link(call: &Call) -> String {
    call.link(if call.signal() == "logs" { "logs" } else { "traces" }, &[("q", call.text("q"))])
}

pub(crate) fn fields_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    let (route, limit) = if call.text("field").is_empty() { ("fields", "100") } else { ("field-values", "20") };
    let parameters = [("q", call.text("q")), ("field", call.text("field")), ("limit", call.or("limit", limit))];
    Ok(vec![call.target(&format!("{}/{route}", call.signal()), &parameters)])
}

pub(crate) fn fields(call: &Call, bodies: &[Bytes]) -> serde_json::Result<Report> {
    let mut report = Report::new(list_link(call), "raise the limit, or narrow the filter");
    if !call.text("field").is_empty() {
        let response: FieldValues = from_slice(&bodies[0])?;
        report.has_more = response.has_more;
        report.note_completeness(&response.effort.cut_short);
        if response.approximate {
            report.leave_out("The values were too many to count, so rare ones may be missing.");
        }
        report.add("values", response.values);
        report.add("matched", response.matched);
        return Ok(report);
    }
    let response: Fields = from_slice(&bodies[0])?;
    report.has_more = response.has_more;
    report.note_completeness(&response.effort.cut_short);
    report.add("records", response.records);
    let fields = response.fields.iter().map(|field| {
        let types: Vec<&str> = field.types.keys().map(String::as_str).collect();
        json!({ "name": field.name, "type": types.join(" or "), "share": field.share })
    });
    report.add("fields", fields.collect::<Value>());
    if response.is_sample {
        report.leave_out("The fields come from a sample; narrow the filter to find rare ones.");
    }
    Ok(report)
}

pub(crate) fn patterns_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    Ok(vec![call.target("logs/patterns", &[("q", call.text("q")), ("limit", call.or("limit", "15"))])])
}

pub(crate) fn patterns(call: &Call, bodies: &[Bytes]) -> serde_json::Result<Report> {
    let response: Patterns<'_> = from_slice(&bodies[0])?;
    let mut report = Report::new(list_link(call), "raise the limit, or narrow the filter");
    report.has_more = response.has_more;
    report.note_completeness(&response.effort.cut_short);
    let patterns = response.patterns.iter().map(|pattern| {
        let record = pattern.record.as_ref().unwrap_or(&Value::Null);
        let example = json!({
            "body": pattern.example, "service": record["service"], "level": record["level"], "time": record["time"],
            "trace_id": record["trace_id"],
        });
        json!({ "pattern": pattern.pattern, "count": pattern.count, "example": example })
    });
    report.add("matched", response.matched);
    report.add("patterns", patterns.collect::<Value>());
    let mut traces = response.patterns.iter().filter_map(|pattern| pattern.record.as_ref()?.get("trace_id"));
    if let Some(trace_id) = traces.find(|id| id.is_string()) {
        report.suggest("The trace of the first example with a trace ID", "trace", json!({ "trace_id": trace_id }));
    }
    Ok(report)
}

pub(crate) fn compare_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    if call.text("signal") == "logs" && call.text("selected").is_empty() {
        return Err(ApiError::parameter("selected", "`selected` is required for logs, such as level>=error"));
    }
    let slowest = if call.text("selected").is_empty() { "true" } else { "" };
    let parameters = [("q", call.text("q")), ("selected", call.text("selected")), ("slowest", slowest)];
    Ok(vec![call.target(&format!("{}/compare", call.or("signal", "spans")), &parameters)])
}

pub(crate) fn compare(call: &Call, bodies: &[Bytes]) -> serde_json::Result<Report> {
    let response: Compared = from_slice(&bodies[0])?;
    let page = if call.text("signal") == "logs" { "compare-logs" } else { "compare-traces" };
    let slowest = if call.text("selected").is_empty() { "1" } else { "" };
    let link = call.link(page, &[("q", call.text("q")), ("selected", call.text("selected")), ("slowest", slowest)]);
    let mut report = Report::new(link, "open the link for the full list");
    report.note_completeness(&response.effort.cut_short);
    let all = &response.differences;
    let independent = all.iter().filter(|difference| difference.explained_by.is_none());
    let independent: Vec<Value> =
        independent.map(|difference| json!({ "filter": difference.q, "counts": difference.counts })).collect();
    if independent.len() < all.len() {
        let count = all.len() - independent.len();
        report.leave_out(format!(
            "Differences explained by those shown are omitted ({count}); open the link for the full list."
        ));
    }
    if response.is_too_few {
        report.leave_out("Not enough records to compare; widen the time range or the selection.");
    }
    if response.has_more_fields {
        report.leave_out("Not all fields were compared; narrow the filter.");
    }
    if response.has_more_operations || response.totals.slow_operations > response.slow_operations.len() {
        report.leave_out("More operations may have slow spans; narrow the filter.");
    }
    let elsewhere = response.traces.iter().flat_map(|traces| &traces.differences).map(|difference| {
        json!({
            "field": difference.field, "relation": difference.relation, "value": difference.value, "counts": difference.counts, "q": difference.q,
            "explained_by": difference.explained_by,
        })
    });
    report.add("differences", independent);
    report.add("differences_elsewhere_in_their_traces", elsewhere.collect::<Value>());
    report.add("matched", &response.matched);
    report.add("compared", &response.compared);
    report.add("slow_operations", &response.slow_operations);
    if let Some(example) = response.traces.as_ref().and_then(|traces| traces.examples.first()) {
        report.suggest("An example trace from the selection", "trace", json!({ "trace_id": example.trace_id }));
    }
    Ok(report)
}
