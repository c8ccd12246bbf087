//! Requests that were refused whole, as people see them who look for why nothing arrives.

use super::harness::{EXPORT, Harness, JSON, caller, grpc_frame, post};
use basics::MIB;
use bytes::Bytes;
use http::Request;
use http_body_util::Full;
use serde_json::{Value, json};
use service::{Caller, ConnectionInfo, Proof, Scope, Scopes};

const REFUSED: &str = "/api/v1/ingest/refused";

async fn lines(collector: &Harness) -> Vec<Value> {
    let (status, mut response) = collector.get(REFUSED).await;
    assert_eq!(status, 200);
    response["refused"].as_array_mut().map(std::mem::take).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn each_refused_request_is_reported_with_its_sender_its_reason_and_a_remedy() {
    let collector = Harness::with_memory(64 * MIB);
    let agent = ("user-agent", "my-exporter/1.2");
    collector.post(&[("content-type", "text/plain"), agent], "x").await;
    collector.otlp(post("/v1/logs?token=otr_secret", &[("content-type", JSON), agent], "{ hidden")).await;
    collector.otlp(post("/v1/log", &[("content-type", JSON)], "{}")).await;
    collector.post(&[("content-type", JSON)], vec![b' '; 40 << 20]).await;
    collector
        .otlp(post(EXPORT, &[("content-type", "application/grpc"), ("grpc-encoding", "br")], grpc_frame(b"", true)))
        .await;
    collector.otlp(post("/x.Y/Z", &[("content-type", "application/grpc")], "")).await;
    collector.post(&[("content-type", JSON)], "{}").await;
    collector.post(&[("content-type", "text/plain"), agent], "x").await;

    let lines = lines(&collector).await;
    let told: Vec<[&str; 3]> =
        lines.iter().map(|line| ["protocol", "path", "reason"].map(|key| line[key].as_str().unwrap())).collect();
    let want = [
        ["http", "/v1/logs", "unsupported"],
        ["grpc", "/x.Y/Z", "unknown_path"],
        ["grpc", EXPORT, "unsupported"],
        ["http", "/v1/logs", "too_large"],
        ["http", "/v1/log", "unknown_path"],
        ["http", "/v1/logs", "malformed"],
    ];
    assert_eq!(told, want, "the newest first, what is alike in one line, and nothing that was taken");
    let newest = &lines[0];
    assert_eq!(
        (&newest["requests"], &newest["agent"], &newest["address"]),
        (&json!(2), &json!("my-exporter/1.2"), &json!("127.0.0.1"))
    );
    assert!(lines.iter().all(|line| line["remedy"].as_str().is_some_and(|remedy| remedy.len() > 15)), "{lines:#?}");
    let text = format!("{lines:?}");
    assert!(!text.contains("otr_secret") && !text.contains("hidden"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sender_without_a_token_is_seen_where_senders_without_one_belong() {
    let collector = Harness::start();
    let connection = ConnectionInfo { peer: "10.0.0.7:5000".parse().unwrap(), is_tls: false, client_certificate: None };
    let request = Request::post("/v1/traces").header("content-type", JSON).extension(connection).body(()).unwrap();
    collector.refuse(&service::Refusal::NoCredential, &request.into_parts().0);
    let lines = lines(&collector).await;
    assert_eq!((&lines[0]["reason"], &lines[0]["address"]), (&json!("no_credential"), &json!("10.0.0.7")));
    assert!(lines[0]["remedy"].as_str().unwrap().contains("outrigger token new"), "{lines:?}");

    let reader = |tenant: &str| Caller {
        tenant: tenant.parse().unwrap(),
        scopes: Scopes::from_iter([Scope::Query]),
        proof: Proof::Token,
        ..caller()
    };
    let count = async |tenant| collector.get_as(reader(tenant), REFUSED).await.1["refused"].as_array().unwrap().len();
    assert_eq!((count("default").await, count("shop").await), (1, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn telemetry_that_went_to_the_port_of_the_api_is_listed() {
    let collector = Harness::start();
    let refuse = |request: http::request::Builder| {
        collector.refuse_on_web(&service::Refusal::Closed, &request.body(()).unwrap().into_parts().0);
    };
    refuse(Request::post("/tools/v1/traces").header("content-type", JSON).header("user-agent", "my-sdk"));
    refuse(Request::post(EXPORT).header("content-type", "application/grpc"));
    refuse(Request::post("/api/v1/nothing").header("content-type", JSON));
    refuse(Request::get("/tools/v1/traces"));
    let mut lines = lines(&collector).await;
    lines.sort_by_key(|line| line["protocol"].to_string());
    let told: Vec<[&str; 3]> =
        lines.iter().map(|line| ["protocol", "path", "reason"].map(|key| line[key].as_str().unwrap())).collect();
    assert_eq!(told, [["grpc", EXPORT, "wrong_port"], ["http", "/tools/v1/traces", "wrong_port"]]);
    assert_eq!(lines[1]["agent"], "my-sdk");
    assert!(lines.iter().all(|line| line["remedy"].as_str().unwrap().contains("4318")), "{lines:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_browser_that_looks_what_is_here_is_no_sender() {
    let collector = Harness::start();
    for path in ["/", "/favicon.ico"] {
        collector.otlp(Request::get(path).body(Full::new(Bytes::new())).unwrap()).await;
        collector.refuse(&service::Refusal::NoCredential, &Request::get(path).body(()).unwrap().into_parts().0);
    }
    assert_eq!(lines(&collector).await, Vec::<Value>::new());
    collector.otlp(post("/", &[("content-type", JSON)], "{}")).await;
    assert_eq!(lines(&collector).await[0]["reason"], "unknown_path", "an exporter with half an address is one");
}
