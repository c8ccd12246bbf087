//! Saved views, from the API to the disk and back.

use super::harness::{Harness, JSON, caller};
use serde_json::{Value, json};
use service::{Caller, Proof, Scope, Scopes};

const VIEWS: &str = "/api/v1/views";

fn tenant_caller(name: &str, scope: Scope) -> Caller {
    Caller { tenant: name.parse().unwrap(), scopes: Scopes::from_iter([scope]), proof: Proof::Token, ..caller() }
}

async fn save(collector: &Harness, view: Value) -> (u16, Value) {
    let (status, response) = collector.ask_by_post(VIEWS, &view).await;
    (status.as_u16(), response)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_view_is_saved_replaced_renamed_and_deleted_for_all_of_a_tenant() {
    let collector = Harness::start();
    let view = |name: &str, path: &str| json!({ "name": name, "path": path });
    let first = view("결제 오류", "/ui/logs?q=level%3Aerror&since=1h");
    assert_eq!(save(&collector, first.clone()).await, (200, json!({ "views": [first] })));
    let (status, response) = save(&collector, view("결제 오류", "/ui/traces")).await;
    assert_eq!(status, 400);
    assert!(response["error"]["message"].as_str().unwrap().contains("replace that view"), "{response}");

    let mut replaced = view("결제 오류", "/ui/traces");
    replaced["replaces"] = json!("결제 오류");
    assert_eq!(save(&collector, replaced).await, (200, json!({ "views": [view("결제 오류", "/ui/traces")] })));
    let mut renamed = view("payment", "/ui/traces");
    renamed["replaces"] = json!("결제 오류");
    assert_eq!(save(&collector, renamed.clone()).await.0, 200);
    assert_eq!(save(&collector, renamed).await.0, 404, "it has another name by now");

    let collector = Harness::open(collector.stop());
    assert_eq!(collector.get(VIEWS).await.1, json!({ "views": [view("payment", "/ui/traces")] }));
    let (status, other) = collector.get_as(tenant_caller("other", Scope::Query), VIEWS).await;
    assert_eq!((status.as_u16(), other), (200, json!({ "views": [] })));
    assert_eq!(collector.get_as(tenant_caller("default", Scope::Ingest), VIEWS).await.0, 403);

    assert_eq!(collector.delete(&format!("{VIEWS}?name=payment")).await, (200, json!({ "views": [] })));
    assert_eq!(collector.delete(&format!("{VIEWS}?name=payment")).await.0, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_no_view_is_refused_with_the_reason() {
    let collector = Harness::start();
    for (body, parameter, want) in [
        (json!({ "name": "x", "path": "https://example.com/ui/logs" }), json!("path"), "begins with /ui/"),
        (json!({ "name": " ", "path": "/ui/logs" }), json!("name"), "1 to 100 characters"),
        (json!({ "name": "x" }), Value::Null, "missing field `path`"),
        (json!({ "name": "x", "path": "/ui/logs", "colour": "red" }), Value::Null, "unknown field `colour`"),
    ] {
        let (status, response) = save(&collector, body).await;
        assert_eq!((status, &response["error"]["parameter"]), (400, &parameter), "{response}");
        assert!(response["error"]["message"].as_str().unwrap().contains(want), "{response}");
    }
    let as_text = collector.post_as(caller(), VIEWS, "text/plain", "{}".to_owned()).await;
    assert_eq!(as_text.0, 400, "a form of another page cannot save one");
    let long = json!({ "name": "x", "path": "x".repeat(70_000) }).to_string();
    assert_eq!(collector.post_as(caller(), VIEWS, JSON, long).await.0, 413);
}
