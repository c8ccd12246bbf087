//! The tool `docs`: the pages of the manual, a section at a time.

use crate::arguments::Call;
use crate::report::Report;
use axum::body::Bytes;
use serde_json::Value;
use service::ApiError;

pub(crate) const TOPICS: [&str; 4] = ["search", "spans", "promql", "metrics"];

/// The page of each topic, and the section that gives an overview.
const PAGES: [(&str, &str); 4] = [
    (include_str!("../../../../docs/reference/query-language.md"), "Syntax overview"),
    (include_str!("../../../../docs/reference/traces.md"), "Span fields"),
    (include_str!("../../../../docs/reference/promql.md"), "PromQL"),
    (include_str!("../../../../docs/reference/metric-ingestion.md"), "Querying"),
];

/// Calls no route, but checks the section.
pub(crate) fn targets(call: &Call) -> Result<Vec<String>, ApiError> {
    let (sections, wanted) = sections(call);
    if sections.iter().any(|(heading, _)| heading.eq_ignore_ascii_case(wanted)) {
        return Ok(Vec::new());
    }
    Err(ApiError::parameter("section", "this topic has no such section; call without one to list them"))
}

pub(crate) fn report(call: &Call, _: &[Bytes]) -> serde_json::Result<Report> {
    let (sections, wanted) = sections(call);
    let mut report = Report::for_manual();
    let found = sections.iter().find(|(heading, _)| heading.eq_ignore_ascii_case(wanted));
    report.put("text", found.map_or("", |(_, text)| text.trim()));
    report.put("sections", sections.iter().map(|(heading, _)| *heading).collect::<Value>());
    Ok(report)
}

/// The headings and texts of the call's topic, and the heading that it wants.
fn sections(call: &Call) -> (Vec<(&'static str, String)>, &str) {
    let (page, overview) = PAGES[TOPICS.iter().position(|topic| *topic == call.text("topic")).unwrap_or(0)];
    let mut sections = Vec::<(&str, String)>::new();
    let mut is_code = false;
    for line in page.split_inclusive('\n') {
        is_code ^= line.starts_with("```");
        if line.starts_with('#') && !is_code {
            sections.push((line.trim_start_matches('#').trim(), String::new()));
        } else if let Some((_, text)) = sections.last_mut() {
            text.push_str(line);
        }
    }
    (sections, call.or("section", overview).trim())
}
