//! Records are deleted through the API: gone from every response at once, for good, and only those.

use super::harness::{Harness, JSON, PROTOBUF, TokenHolder, caller, encoded, encoded_request, post, record};
use serde_json::{Value, json};
use service::{Caller, Scope};

const FORM: &str = "application/x-www-form-urlencoded";
const DELETE: &str = "/api/v1/logs/delete";

async fn send_as(collector: &Harness, caller: Caller, bodies: &[&str]) {
    let records = bodies.iter().map(|body| record(body)).collect();
    let request = post("/v1/logs", &[("content-type", PROTOBUF)], encoded_request(records));
    assert_eq!(collector.otlp_as(Some(caller), request).await.status, 200);
    collector.wait_until_stored().await;
}

async fn delete(collector: &Harness, body: &Value) -> Value {
    let (status, response) = collector.post_as(caller(), DELETE, JSON, body.to_string()).await;
    assert_eq!(status, 200, "{response}");
    response
}

/// How many records a query finds, by every road to a response.
async fn counts(collector: &Harness, query: &str) -> [u64; 4] {
    let query = encoded(query);
    let (_, search) = collector.get(&format!("/api/v1/logs/search?start=0&q={query}")).await;
    let (_, follow) = collector.get(&format!("/api/v1/logs/search?start=0&after=0&q={query}")).await;
    let (_, bars) = collector.get(&format!("/api/v1/logs/histogram?since=1h&q={query}")).await;
    let pipe = encoded(" | stats count() as n");
    let (_, table) = collector.get(&format!("/api/v1/logs/query?start=0&q={query}{pipe}")).await;
    let listed = |response: &Value| response["records"].as_array().unwrap().len() as u64;
    [listed(&search), listed(&follow), bars["matched"].as_u64().unwrap(), table["rows"][0][0].as_u64().unwrap()]
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_records_are_in_no_response_in_head_and_parts_and_after_a_kill() {
    let collector = Harness::start();
    send_as(&collector, caller(), &["anna logs in", "bob logs in", "anna logs out"]).await;
    assert!(collector.store().freeze());
    collector.store().seal().unwrap();
    send_as(&collector, caller(), &["anna is back", "bob is back"]).await;
    let counted = delete(&collector, &json!({ "q": "anna", "dry_run": true })).await;
    assert_eq!((&counted["matched"], &counted["deleted"]), (&json!(3), &json!(0)));
    assert_eq!(counts(&collector, "anna").await, [3; 4]);
    let deleted = delete(&collector, &json!({ "q": "anna" })).await;
    assert_eq!(
        (&deleted["deleted"], &deleted["has_more"], &deleted["cut_short"]),
        (&json!(3), &json!(false), &Value::Null)
    );
    assert!(deleted["oldest"].as_str().unwrap() <= deleted["newest"].as_str().unwrap());
    send_as(&collector, caller(), &["anna comes after the delete"]).await;
    let check = async |collector: &Harness| {
        collector.wait_until_stored().await;
        assert_eq!(counts(collector, "anna").await, [1; 4], "only what was stored before goes");
        assert_eq!(counts(collector, "bob").await, [2; 4]);
        assert_eq!(collector.account().await["stored"], 6, "what was stored stays counted");
    };
    check(&collector).await;
    let copy = Harness::open(collector.setup().copied());
    check(&copy).await;
    drop(copy);
    assert!(collector.store().freeze());
    collector.store().seal().unwrap();
    check(&collector).await;
    let collector = Harness::open(collector.stop());
    check(&collector).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tenant_deletes_only_its_own_and_only_with_scope_admin() {
    let collector = Harness::start();
    let acme = Caller { tenant: "acme".parse().unwrap(), ..caller() };
    send_as(&collector, caller(), &["anna"]).await;
    send_as(&collector, acme.clone(), &["anna"]).await;
    let reader = Caller { scopes: [Scope::Query, Scope::Ingest].into_iter().collect(), ..caller() };
    let (status, response) = collector.post_as(reader, DELETE, JSON, r#"{"q":"anna"}"#.into()).await;
    assert_eq!((status.as_u16(), response["error"]["class"].as_str()), (403, Some("forbidden")));
    let (status, response) = collector.post_as(acme, DELETE, FORM, "q=anna".into()).await;
    assert_eq!((status.as_u16(), &response["deleted"]), (200, &json!(1)));
    assert_eq!(counts(&collector, "anna").await, [1; 4], "the other tenant's record is untouched");
    let stranger = Caller { tenant: "nobody".parse().unwrap(), ..caller() };
    let (status, response) = collector.post_as(stranger, DELETE, JSON, r#"{"q":"*"}"#.into()).await;
    assert_eq!((status.as_u16(), &response["deleted"]), (200, &json!(0)), "who never sent anything has nothing");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_that_goes_while_its_request_comes_in_does_nothing_more() {
    let collector = Harness::start();
    send_as(&collector, caller(), &["anna"]).await;
    let kim = TokenHolder::new(&[Scope::Query, Scope::Ingest, Scope::Admin]);
    kim.revoke();
    // The front let it in; its body, or what it had to wait for, came later than the revocation.
    let (status, response) = collector.post_as(kim.caller.clone(), DELETE, JSON, r#"{"q":"*"}"#.into()).await;
    assert_eq!((status.as_u16(), response["error"]["class"].as_str()), (403, Some("forbidden")));
    let (status, _) = collector.post_as(kim.caller.clone(), "/api/v1/backup", JSON, String::new()).await;
    assert_eq!(status, 403);
    let request = post("/v1/logs", &[("content-type", PROTOBUF)], encoded_request(vec![record("late")]));
    assert_eq!(collector.otlp_as(Some(kim.caller.clone()), request).await.status, 403);
    assert_eq!(counts(&collector, "*").await, [1; 4]);
    assert_eq!(collector.account().await["refused"]["forbidden"]["requests"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_would_be_half_a_delete_deletes_nothing_and_says_so() {
    let collector = Harness::start();
    send_as(&collector, caller(), &["one"]).await;
    let collector = Harness::open_held(collector.stop());
    let (status, response) = collector.post_as(caller(), DELETE, JSON, r#"{"q":"*"}"#.into()).await;
    assert_eq!(status, 503);
    let message = response["error"]["message"].as_str().unwrap();
    assert!(message.starts_with("nothing was deleted") && message.contains("replayed"), "{message}");
    collector.begin_replay();
    send_as(&collector, caller(), &["two"]).await;
    for (body, want) in [("{}", "use * to delete all"), (r#"{"q":"a:"}"#, ""), (r#"{"q":"*","since":"x"}"#, "15m")] {
        let (status, response) = collector.post_as(caller(), DELETE, JSON, body.into()).await;
        assert_eq!(status, 400, "{body}");
        assert!(response["error"]["message"].as_str().unwrap().contains(want), "{response}");
    }
    assert_eq!(counts(&collector, "*").await, [2; 4]);
    let (_, response) = collector.post_as(caller(), DELETE, JSON, r#"{"q":"*","end":"-1h"}"#.into()).await;
    assert_eq!(response["deleted"], 0, "nothing is that old");
}
