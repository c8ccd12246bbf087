//! What the configuration decides on every backend: declared topics, the rights of services, and portability.

use super::deployment::{Backend, Client, Cluster, Replica, payloads};
use crate::tokens::{Token, new_token, write_tokens};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::process::Command;
use testkit::outrigger_process::binary_path;
use testkit::{eventually, reserve_address};

const TOPICS: &str = "\
topics:
  declared.orders:
    subscriptions:
      billing: { max_attempts: 3, ordering: runs }
      audit:
      europe: { filter: { any: [{ prefix: { region: eu } }] }, start: latest }
  declared.mails:
";

fn start(config: &Value) -> Replica {
    Replica::start_at(reserve_address().unwrap(), config.clone())
}

#[track_caller]
fn check_status(client: &Client, request: &str, body: &str, status: u16) {
    let (method, path) = request.split_once(' ').unwrap_or((request, ""));
    let response = client.request(method, path, &[], body.as_bytes());
    assert_eq!(response.status, status, "{request} {body}: {}", response.text());
}

/// Two teams share a declared topic. With a broker, each request goes to the next of two replicas.
pub(super) fn check_declared(cluster: &Cluster) {
    let dir = tempfile::tempdir().unwrap();
    let tokens = ["shop", "billing", "operator", "stranger"].map(|name| new_token(name, "queue", &["default"]));
    write_tokens(&dir.path().join("tokens.yaml"), &tokens.each_ref());
    fs::write(dir.path().join("topics.yaml"), TOPICS).unwrap();
    let mut backend = cluster.config();
    backend["auto_create"] = json!(false);
    backend["installation"] = json!("declared");
    let services = json!([
        { "name": "shop", "publish": ["declared.*"] },
        { "name": "billing", "consume": ["declared.orders/billing"] },
        { "name": "operator", "administer": ["declared.orders"] },
        { "name": "*" },
    ]);
    let config = json!({
        "security": { "token_file": dir.path().join("tokens.yaml") },
        "queue": { "backend": backend, "topics_file": dir.path().join("topics.yaml"), "services": services },
    });
    let replicas =
        Vec::from_iter((0..if cluster.backend == Backend::Embedded { 1 } else { 2 }).map(|_| start(&config)));
    let addresses = Vec::from_iter(replicas.iter().map(Replica::address));
    let client =
        |token: &Token, topic: &str| Client { token: Some(token.secret.clone()), ..Client::new(&addresses, topic) };
    let [shop, billing, operator, stranger] = tokens.each_ref().map(|token| client(token, "declared.orders"));

    // The very first message reaches every subscription, also on RabbitMQ.
    eventually("a publish is taken", || {
        shop.request("POST", "/messages", &[("outrigger-header-region", "eu-1")], b"first").status == 201
    });
    for replica in &replicas {
        replica.wait_until_ready();
    }
    for subscription in ["audit", "europe"] {
        assert_eq!(payloads(&operator.take_from(subscription, 1)), ["first"]);
    }
    billing.settle(&billing.take_one(), &json!({ "action": "reject" }));
    assert_eq!(billing.subscribe(&json!({ "lease_ms": 5_000 }))["max_attempts"], 3);
    check_status(&operator, "POST /subscriptions/biling/pull", "", 404);
    check_status(&client(&tokens[0], "declared.ordres"), "POST /messages", "x", 404);
    check_status(&client(&tokens[0], "declared.mails"), "POST /messages", "x", 201);

    for _ in &replicas {
        for (client, request, body) in [
            (&stranger, "GET", ""),
            (&stranger, "POST /messages", "x"),
            (&shop, "POST /subscriptions/billing/pull", ""),
            (&shop, "GET /messages", ""),
            (&shop, "PUT", r#"{"retention_ms": 1}"#),
            (&shop, "DELETE", ""),
            (&billing, "POST /messages/batch", r#"{"messages": []}"#),
            (&billing, "POST /subscriptions/audit/pull", ""),
            (&billing, "POST /subscriptions/%61udit/pull", ""),
            (&billing, "GET /subscriptions/audit/dead-letters", ""),
            (&billing, "POST /subscriptions/billing/purge", ""),
            (&billing, "POST /subscriptions/billing/seek", r#"{"to": "latest"}"#),
            (&billing, "POST /subscriptions/billing/dead-letters/delete", r#"{"all": true}"#),
            (&billing, "PUT /subscriptions/billing", r#"{"dead_letter_max_bytes": 1}"#),
            (&billing, "DELETE /subscriptions/billing?dead_letters=delete", ""),
            (&operator, "PUT /subscriptions/taken", r#"{"queue": "declared.mails.mailer"}"#),
        ] {
            check_status(client, request, body, 403);
        }
        // The second round sends each request to the other replica.
        for client in [&stranger, &shop, &billing, &operator] {
            client.turn.store(1, std::sync::atomic::Ordering::Relaxed);
        }
    }
    billing.expect_counts([0, 0, 1]);

    check_status(&operator, "POST /subscriptions/audit/purge", "", 200);
    check_status(&operator, "POST /subscriptions/billing/dead-letters/delete", r#"{"all": true}"#, 200);
    check_status(&operator, "DELETE /subscriptions/europe", "", 204);
    check_status(&operator, "DELETE", "", 204);
    for action in ["subscription purged", "dead letters deleted", "subscription deleted", "topic deleted"] {
        eventually(&format!("the log has `{action}` with its caller"), || {
            let printed: String = replicas.iter().map(|replica| replica.process.printed()).collect();
            if printed.lines().any(|line| line.contains(action) && line.contains("operator")) {
                Ok(())
            } else {
                Err(printed)
            }
        });
    }
}

#[test]
fn teams_share_a_declared_topic_of_the_embedded_queue() {
    check_declared(&Cluster::start(Backend::Embedded, 0));
}

#[test]
fn the_portable_mode_refuses_what_a_broker_lacks() {
    let replica = start(&json!({ "queue": { "portable_to": ["rabbitmq", "kafka"] } }));
    let client = Client::new(&[replica.address()], "orders");
    client.publish(&[], "before");
    assert_eq!(client.take_one()["data"], "before");
    for (request, body) in [
        ("GET /messages", ""),
        ("PUT ", r#"{"retention_ms": 1}"#),
        ("PUT /subscriptions/billing", r#"{"dead_letter_max_bytes": 1}"#),
        ("POST /subscriptions/billing/seek", r#"{"to": "earliest"}"#),
        ("PUT /subscriptions/late", r#"{"start": "earliest"}"#),
        ("PUT /subscriptions/late", r#"{"start": 1}"#),
    ] {
        let (method, path) = request.split_once(' ').unwrap();
        let response = client.request(method, path, &[], body.as_bytes());
        assert!(
            response.status == 400 && response.text().contains("queue.portable_to"),
            "{request}: {}",
            response.text()
        );
    }
    assert_eq!(client.pull_with("late", &json!({})), [Value::Null; 0], "as on RabbitMQ");
    client.publish(&[], "after");
    assert_eq!(payloads(&client.take_from("late", 1)), ["after"]);
}

/// The exit code of `outrigger check`, and all that it prints.
fn run_check(dir: &Path, config: &Value) -> (Option<i32>, String) {
    fs::write(dir.join("checked.yaml"), config.to_string()).unwrap();
    let output =
        Command::new(binary_path()).args(["check", "--config", "checked.yaml"]).current_dir(dir).output().unwrap();
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn a_check_and_a_start_say_what_a_broker_would_not_get() {
    let dir = tempfile::tempdir().unwrap();
    let mut config = json!({ "data_dir": dir.path().join("data") });
    let embedded = start(&config);
    let client = Client::new(&[embedded.address()], "orders");
    client.subscribe(&json!({ "max_attempts": 3 }));
    client.call("PUT", "/subscriptions/audit", &json!({ "start": "latest" }));
    client.publish_batch((0..5).map(|number| json!({ "data": number })));
    client.settle(&client.take_one(), &json!({ "action": "reject" }));
    client.call("POST", "/subscriptions/audit/purge", &Value::Null);

    fs::write(dir.path().join("topics.yaml"), "topics: { orders: { subscriptions: { audit: } } }").unwrap();
    let nowhere = format!("amqp://{}", reserve_address().unwrap());
    config["queue"] = json!({ "backend": { "url": nowhere }, "topics_file": dir.path().join("topics.yaml") });
    let (code, printed) = run_check(dir.path(), &config);
    let warnings =
        Vec::from_iter(printed.lines().filter_map(|line| line.strip_prefix("warning: RabbitMQ does not get ")));
    let wanted = [
        "the messages of orders/billing (4 waiting, 1 dead); consume them first",
        "the subscription orders/billing with its settings; declare it in queue.topics_file",
    ];
    assert_eq!((code, &warnings[..]), (Some(0), &wanted[..]), "{printed}");
    assert!(printed.contains("RabbitMQ does not support: ") && printed.contains("seeking"), "{printed}");

    embedded.process.stop();
    let moved = start(&config);
    eventually("the start counts what stays behind", || {
        let printed = moved.process.printed();
        if printed.contains("messages=4") && printed.contains("dead_letters=1") { Ok(()) } else { Err(printed) }
    });
}

#[test]
fn a_check_and_a_start_say_what_stays_in_the_spool_without_its_broker() {
    let dir = tempfile::tempdir().unwrap();
    let config = json!({ "data_dir": dir.path().join("data") });
    let mut with_spool = config.clone();
    with_spool["queue"] =
        json!({ "backend": { "url": format!("amqp://{}", reserve_address().unwrap()), "spool": true } });
    let spooling = start(&with_spool);
    let client = Client::new(&[spooling.address()], "orders");
    eventually("the spool takes a publish", || client.request("POST", "/messages", &[], b"first").status < 300);
    spooling.process.stop();

    let (code, printed) = run_check(dir.path(), &config);
    assert!(code == Some(0) && printed.contains("(1 waiting, 0 dead); run with the spool"), "{printed}");
    let embedded = start(&config);
    eventually("the start counts what stays behind", || embedded.process.printed().contains("messages=1"));
}

#[test]
fn a_check_names_each_error_of_the_declared_topics() {
    let dir = tempfile::tempdir().unwrap();
    let config = json!({ "queue": { "backend": { "url": "amqp://127.0.0.1:1" }, "topics_file": "topics.yaml" } });
    for (topics, wanted) in [
        (
            "topics:\n  orders:\n    subscriptions:\n      billing: { max_atempts: 3 }\n",
            &["topics.yaml:4:", "max_attempts"][..],
        ),
        ("topics: { orders: { retention: 3 } }", &["unknown key"]),
        ("topics: { orders: , \"default:orders\": }", &["listed twice"]),
        ("topics: { a.b: { subscriptions: { c: } }, a: { subscriptions: { b.c: } } }", &["already has the name a.b.c"]),
        (
            "topics: { 주문: , a: { retention_ms: 3 }, b: { subscriptions: { c: { max_attempts: 0 }, d: { start: soon } } } }",
            &[
                "not a valid topic",
                "a: RabbitMQ does not support topic settings",
                "b/c: at least one",
                "b/d: a position",
            ],
        ),
    ] {
        fs::write(dir.path().join("topics.yaml"), topics).unwrap();
        let (code, printed) = run_check(dir.path(), &config);
        assert!(code == Some(78) && wanted.iter().all(|text| printed.contains(text)), "{topics}: {code:?} {printed}");
    }
}
