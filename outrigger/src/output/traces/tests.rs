use super::*;
use crate::tests::fixtures::trace_summary;
use serde_json::json;

#[test]
fn a_trace_without_its_root_is_named_by_its_first_span() {
    let shown = |trace: TraceSummary<'_>| format!("{} {}", trace_service(&trace), trace_name(&trace));
    let span = json!({ "service": "pay", "name": "charge" });
    assert_eq!(shown(trace_summary(json!({ "root": span }))), "pay charge");
    assert_eq!(shown(trace_summary(json!({ "root": null, "first": span }))), "pay charge (not the root)");
}
