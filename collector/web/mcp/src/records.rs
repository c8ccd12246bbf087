//! The tools that read log records and spans: `search`, `fields`, `patterns` and `compare`.

use crate::arguments::{Call, within};
use crate::limits::TOOL_DATA_BYTES_MAX;
use crate::report::{Report, entries, text, without};
use crate::shorten::size;
use serde_json::{Value, json};
use service::ApiError;

pub(crate) fn search_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    let limit = call.or("limit", if call.text("q").contains('|') { "100" } else { "10" });
    let parameters = [("q", call.text("q")), ("limit", limit), ("cursor", call.text("cursor")), ("why", "true")];
    Ok(vec![call.target(&format!("{}/query", call.signal()), &parameters)])
}

pub(crate) fn search(call: &Call, answers: &[Value]) -> Report {
    let answer = &answers[0];
    let for_the_rest = if answer["rows"].is_array() {
        "narrow the filter or the time, use fewer groups, or put the rows that matter first with `| sort by`"
    } else {
        "raise the limit, narrow the filter, or summarise with `| stats`"
    };
    let mut report = Report::new(list_link(call), for_the_rest);
    let all_fields = within(call.range, json!({ "signal": call.signal() }));
    report.shortener.is_full = call.flag("full");
    if answer["rows"].is_array() {
        let rows: Value = entries(answer, "rows").iter().map(|row| cells(&mut report, row)).collect();
        // A field that no record has gives no group, or a single one without a value.
        if matches!(entries(answer, "rows"), [] | [_]) && answer["rows"][0][0].is_null() {
            report.suggest("Nothing matched, or no match has that field; the fields that exist", "fields", all_fields);
        }
        let columns = cells(&mut report, &answer["columns"]);
        report.put("columns", columns);
        report.put("rows", rows);
        return report;
    }
    let (all, mut room) = (entries(answer, "records"), TOOL_DATA_BYTES_MAX);
    let mut shown = Vec::new();
    for record in all {
        let record = report.shortener.record(record);
        match room.checked_sub(size(&record) + 1) {
            None if !shown.is_empty() => break,
            left => room = left.unwrap_or(0),
        }
        shown.push(record);
    }
    // The id of a record is the cursor after it. Pipes that reorder records have no cursor.
    let last = shown.len().checked_sub(1).map(|last| &all[last]);
    let cursor = last.filter(|_| shown.len() < all.len()).map_or(&answer["next"], |last| &last["id"]);
    if answer.get("next").is_some() && cursor.is_string() {
        report.leave_out("Older records may match too; `next` continues, and `| stats count()` counts them.");
        report.suggest("Older records", "search", call.again_with("cursor", cursor));
    } else if shown.len() < all.len() {
        report.leave_out(format!(
            "records: {} of {} are shown; `| fields` makes them shorter.",
            shown.len(),
            all.len()
        ));
    }
    if let Some(record) = all.iter().take(shown.len()).find(|record| record["trace_id"].is_string()) {
        report.suggest(
            "The request of the first record that has one",
            "trace",
            json!({ "trace_id": record["trace_id"] }),
        );
    }
    if all.is_empty() {
        report.copy(&json!({ "why_nothing_matched": answer["nothing"] }), &["why_nothing_matched"]);
        report.suggest("The fields that exist", "fields", all_fields);
    }
    report.put("records", shown);
    report
}

/// Bounds each cell alone, so that all of them stay under their columns.
fn cells(report: &mut Report, row: &Value) -> Value {
    row.as_array().into_iter().flatten().map(|cell| report.shortener.foreign(cell)).collect()
}

fn list_link(call: &Call) -> String {
    call.link(if call.signal() == "logs" { "logs" } else { "traces" }, &[("q", call.text("q"))])
}

pub(crate) fn fields_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    let (route, limit) = if call.text("field").is_empty() { ("fields", "100") } else { ("field-values", "20") };
    let parameters = [("q", call.text("q")), ("field", call.text("field")), ("limit", call.or("limit", limit))];
    Ok(vec![call.target(&format!("{}/{route}", call.signal()), &parameters)])
}

pub(crate) fn fields(call: &Call, answers: &[Value]) -> Report {
    let answer = &answers[0];
    let mut report = Report::new(list_link(call), "raise the limit, or narrow the filter");
    report.copy(answer, &["values", "matched", "records"]);
    if answer["fields"].is_array() {
        let fields = entries(answer, "fields").iter().map(|field| {
            let types: Vec<&str> = field["types"].as_object().into_iter().flatten().map(|(name, _)| &**name).collect();
            json!({ "name": field["name"], "type": types.join(" or "), "share": field["share"] })
        });
        report.copy(&json!({ "fields": fields.collect::<Value>() }), &["fields"]);
    }
    if answer["is_sample"] == true {
        report.leave_out("The fields are those of a sample; narrow the filter to find rare ones.");
    }
    report
}

pub(crate) fn patterns_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    Ok(vec![call.target("logs/patterns", &[("q", call.text("q")), ("limit", call.or("limit", "15"))])])
}

pub(crate) fn patterns(call: &Call, answers: &[Value]) -> Report {
    let answer = &answers[0];
    let mut report = Report::new(list_link(call), "raise the limit, or narrow the filter");
    let patterns = entries(answer, "patterns").iter().map(|pattern| {
        let record = &pattern["record"];
        let example = json!({
            "body": pattern["example"], "service": record["service"], "level": record["level"], "time": record["time"],
            "trace_id": record["trace_id"],
        });
        json!({ "pattern": pattern["pattern"], "count": pattern["count"], "example": example })
    });
    let data = json!({ "matched": answer["matched"], "patterns": patterns.collect::<Value>() });
    report.copy(&data, &["matched", "patterns"]);
    let mut traces = entries(answer, "patterns").iter().map(|pattern| &pattern["record"]["trace_id"]);
    if let Some(trace_id) = traces.find(|id| id.is_string()) {
        report.suggest("The request of the first example that has one", "trace", json!({ "trace_id": trace_id }));
    }
    report
}

pub(crate) fn compare_targets(call: &Call) -> Result<Vec<String>, ApiError> {
    if call.text("signal") == "logs" && call.text("selected").is_empty() {
        return Err(ApiError::parameter("selected", "log records need `selected`, such as level>=error"));
    }
    let slowest = if call.text("selected").is_empty() { "true" } else { "" };
    let parameters = [("q", call.text("q")), ("selected", call.text("selected")), ("slowest", slowest)];
    Ok(vec![call.target(&format!("{}/compare", call.or("signal", "spans")), &parameters)])
}

pub(crate) fn compare(call: &Call, answers: &[Value]) -> Report {
    let answer = &answers[0];
    let page = if call.text("signal") == "logs" { "compare-logs" } else { "compare-traces" };
    let slowest = if call.text("selected").is_empty() { "1" } else { "" };
    let link = call.link(page, &[("q", call.text("q")), ("selected", call.text("selected")), ("slowest", slowest)]);
    let mut report = Report::new(link, "the link shows all");
    let all = entries(answer, "differences");
    let own = all.iter().filter(|one| one["explained_by"].is_null());
    let own: Vec<Value> = own.map(|one| json!({ "filter": one["q"], "counts": one["counts"] })).collect();
    if own.len() < all.len() {
        let count = all.len() - own.len();
        report.leave_out(format!("{count} differences only follow from those shown; the link shows all."));
    }
    if answer["is_too_few"] == true {
        report.leave_out("There are too few records to compare; widen the time or the selection.");
    }
    if answer["has_more_fields"] == true {
        report.leave_out("Not all fields were compared; narrow the filter.");
    }
    let elsewhere: Value =
        entries(&answer["traces"], "differences").iter().map(|one| without(one, &["not_q"])).collect();
    let data = json!({ "differences": own, "differences_elsewhere_in_their_traces": elsewhere });
    report.copy(&data, &["differences", "differences_elsewhere_in_their_traces"]);
    report.copy(answer, &["matched", "compared", "slow_operations"]);
    let example = text(&answer["traces"]["examples"][0]["trace_id"]);
    if !example.is_empty() {
        report.suggest("One request of the selection", "trace", json!({ "trace_id": example }));
    }
    report
}
