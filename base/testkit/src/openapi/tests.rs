use super::*;
use serde_json::json;

#[test]
fn each_kind_of_error_is_found_at_any_depth() {
    let item = json!({
        "type": "object",
        "required": ["n"],
        "properties": { "n": { "type": "integer" }, "kind": { "enum": ["a"] } },
    });
    let document = json!({ "item": item });
    let schema = json!({ "type": "array", "items": { "anyOf": [{ "$ref": "#/item" }, { "type": "null" }] } });
    let found = |value: Value| errors(&document, &schema, &value, "list").concat();
    assert_eq!(found(json!([{ "n": 1, "kind": "a" }, null])), "");
    for (wrong, want) in [
        (json!({}), "list is {}"),
        (json!([{}]), "list[0] lacks n"),
        (json!([{ "n": 1.5 }]), "list[0].n is 1.5"),
        (json!([{ "n": 1, "kind": "b" }]), "list[0].kind is"),
        (json!([{ "n": 1, "more": 2 }]), "list[0].more is not described"),
    ] {
        assert!(found(wrong.clone()).contains(want), "{wrong}: {}", found(wrong.clone()));
    }
}
