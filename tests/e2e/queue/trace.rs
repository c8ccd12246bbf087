//! What the trace of a publisher shows of its message, in one process and without any configuration for it.

use crate::endings::stopped_cleanly;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::time::Duration;
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually};

const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";
const PUBLISHER: &str = "b7ad6b7169203331";
/// How long the message waits before anybody asks for it.
const WAIT: Duration = Duration::from_millis(300);

#[track_caller]
fn post(queue: SocketAddr, path: &str, trace_parent: &str, body: &Value) -> Value {
    let mut connection = HttpConnection::connect(queue, DEADLINE).unwrap();
    let path = format!("/api/v1/queue/topics/orders/{path}");
    let headers = [("traceparent", trace_parent), ("content-type", "application/json")];
    let response = connection.request("POST", &path, &headers, body.to_string().as_bytes()).unwrap();
    assert!(response.status < 300, "{}", response.text());
    response.json().unwrap()
}

fn start(dir: &Path) -> OutriggerProcess {
    let mut plan = ProcessPlan::in_dir(dir);
    plan.more_yaml = "queue: { http: { listen: \"127.0.0.1:0\" }, webhooks: { allow_private: true } }\n\
                      cache: { resp: { listen: \"127.0.0.1:0\" }, http: { listen: \"127.0.0.1:0\" } }\n"
        .to_owned();
    OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap()
}

/// Waits until the trace has `spans` spans, and returns it.
#[track_caller]
fn fetch_trace(process: &mut OutriggerProcess, spans: usize) -> Value {
    let web = process.web;
    let trace = || get(web, &format!("/api/v1/traces/{TRACE}"), DEADLINE)?.json();
    let waited = process.wait_until("shown the whole trace", DEADLINE, || {
        Ok(trace()?["spans"].as_array().is_some_and(|found| found.len() == spans))
    });
    waited.unwrap_or_else(|error| panic!("{error}\n{:#}", trace().unwrap()));
    trace().unwrap()
}

#[track_caller]
fn find<'t>(trace: &'t Value, name: &str) -> &'t Value {
    let found = trace["spans"].as_array().unwrap().iter().find(|span| span["name"] == name);
    found.unwrap_or_else(|| panic!("no {name} in {trace:#}"))
}

#[test]
fn a_webhook_goes_on_with_the_trace_below_the_span_of_its_push() {
    let dir = tempfile::tempdir().unwrap();
    let mut process = start(dir.path());
    let queue = process.queue_http();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/orders", listener.local_addr().unwrap());
    let webhook = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        let head = BufReader::new(&stream).lines().map(Result::unwrap).take_while(|line| !line.is_empty());
        let head: Vec<String> = head.map(|line| line.to_ascii_lowercase()).collect();
        stream.write_all(b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n").unwrap();
        head
    });
    let publisher = format!("00-{TRACE}-{PUBLISHER}-01");
    post(queue, "messages", &publisher, &json!({ "order": 2 }));
    let body = json!({ "push": { "url": url } }).to_string();
    let mut connection = HttpConnection::connect(queue, DEADLINE).unwrap();
    let path = "/api/v1/queue/topics/orders/subscriptions/billing";
    assert_eq!(connection.request("PUT", path, &[], body.as_bytes()).unwrap().status, 200);
    let head = webhook.join().unwrap();
    let header = |name: &str| head.iter().find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).unwrap();

    let trace = fetch_trace(&mut process, 4);
    let pushed = find(&trace, "push orders");
    assert_eq!(header("traceparent"), format!("00-{TRACE}-{}-01", pushed["span_id"].as_str().unwrap()));
    assert_eq!(header("ce-traceparent"), publisher, "the event says where it was made");
    assert_eq!((&pushed["kind"], &pushed["parent_span_id"]), (&json!("consumer"), &json!(PUBLISHER)));
    stopped_cleanly(process);
}

#[test]
fn the_trace_of_a_publisher_shows_how_long_its_message_waited_and_what_the_consumer_did() {
    let dir = tempfile::tempdir().unwrap();
    let mut process = start(dir.path());
    let queue = process.queue_http();
    let publisher = format!("00-{TRACE}-{PUBLISHER}-01");
    // Its caller does not keep its trace, so nothing of it is to be seen.
    post(queue, "messages", "00-1af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00", &json!({ "order": 1 }));
    post(queue, "messages", &publisher, &json!({ "order": 2 }));
    std::thread::sleep(WAIT);
    let unsampled = "00-2af7651916cd43dd8448eb211c80319c-c7ad6b7169203331-00";
    let messages = post(queue, "subscriptions/billing/pull", unsampled, &json!({}))["messages"].clone();
    assert_eq!(messages[1]["headers"]["traceparent"], publisher.as_str(), "the message keeps its place in the trace");
    let settle = |message: &Value| json!({ "receipt": message["receipt"], "action": "nack", "error": "no stock" });
    let consumer = "00-3af7651916cd43dd8448eb211c80319c-d7ad6b7169203331-01";
    post(queue, "subscriptions/billing/settle", consumer, &messages.as_array().unwrap().iter().map(settle).collect());

    let trace = fetch_trace(&mut process, 4);
    let find = |name: &str| find(&trace, name);
    let request = find("POST /api/v1/queue/topics/orders/messages");
    let sent = find("send orders");
    let waited = find("wait in orders");
    let processed = find("process orders");
    let of = |span: &Value| (span["kind"].clone(), span["parent_span_id"].clone());
    assert_eq!(of(request), (json!("server"), json!(PUBLISHER)));
    assert_eq!(of(sent), (json!("producer"), request["span_id"].clone()));
    assert_eq!(of(waited), (json!("internal"), json!(PUBLISHER)));
    assert_eq!(of(processed), (json!("consumer"), json!(PUBLISHER)));
    let nanos = |span: &Value| u128::from(span["duration_nano"].as_u64().unwrap());
    assert!((WAIT.as_nanos()..2 * DEADLINE.as_nanos()).contains(&nanos(waited)), "{waited:#}");
    assert_eq!(processed["links"][0]["trace_id"], consumer[3..35], "{processed:#}");
    assert_eq!((&processed["status"], &processed["status_message"]), (&json!("error"), &json!("no stock")));
    assert_eq!(processed["attributes"]["messaging.destination.subscription.name"], "billing");

    let web = process.web;
    // The consumer's own request is in the consumer's trace, and what was not to be kept is nowhere.
    let settled = eventually("the consumer's trace is stored", || {
        let response = get(web, &format!("/api/v1/traces/{}", &consumer[3..35]), DEADLINE).unwrap();
        (response.status == 200).then(|| response.json().unwrap())
    });
    assert_eq!(settled["spans"][0]["parent_span_id"], consumer[36..52], "{settled:#}");
    for unkept in [&unsampled[3..35], "1af7651916cd43dd8448eb211c80319c"] {
        assert_eq!(get(web, &format!("/api/v1/traces/{unkept}"), DEADLINE).unwrap().status, 404, "{unkept}");
    }
    // What carries spans makes none: nothing more comes by itself.
    let stored = || {
        let accounts = testkit::api_client::ledger(web, None).unwrap();
        accounts.iter().filter(|account| account.signal == "spans").map(|account| account.received).sum::<u64>()
    };
    let before = stored();
    std::thread::sleep(3 * WAIT + Duration::from_millis(500));
    assert_eq!((before, stored()), (5, 5));
    stopped_cleanly(process);
}
