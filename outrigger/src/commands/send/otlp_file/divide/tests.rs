use super::super::SIGNALS;
use super::*;
use serde_json::{Value, json};

#[test]
fn each_point_of_a_large_request_keeps_its_metric_scope_and_resource() {
    let points: Vec<Value> = (0..3_000).map(|index| json!({ "asInt": index, "note": "x".repeat(1_000) })).collect();
    let request = |points: &Value| {
        let metric = json!({ "name": "orders", "sum": { "dataPoints": points, "isMonotonic": true } });
        let scope = json!({ "metrics": [metric], "scope": { "name": "shop" } });
        json!({ "resourceMetrics": [{ "scopeMetrics": [scope], "schemaUrl": "after" }] })
    };
    let written = serde_json::value::to_raw_value(&request(&json!(points))).unwrap();
    let mut found = Vec::new();
    each_part(&written, SIGNALS[2].keys, &mut |part| {
        assert!(part.len() < PART_BYTES + 1_000);
        let part: Value = serde_json::from_str(part).unwrap();
        let of_part = &part["resourceMetrics"][0]["scopeMetrics"][0]["metrics"][0]["sum"]["dataPoints"];
        assert!(part == request(of_part));
        found.extend(of_part.as_array().unwrap().clone());
    });
    assert!(found == points);
}
