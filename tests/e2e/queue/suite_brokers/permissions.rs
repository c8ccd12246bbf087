//! The queue-bridge with exactly the permissions and topics that `outrigger queue requirements` prints.

use crate::queue::deployment::{Backend, Client, Replica, neighbour, start_replicas};
use serde_json::{Value, json};
use std::fs;
use std::process::Command;
use testkit::eventually;
use testkit::kafka::{Kafka, KafkaPlan};
use testkit::outrigger_process::binary_path;
use testkit::rabbitmq::RabbitMq;

const REQUIREMENTS: [&str; 8] = [
    "queue",
    "requirements",
    "--publish",
    "orders",
    "--subscribe",
    "orders/billing=invoices",
    "--subscribe",
    "stock/billing",
];

const KAFKA_SETTINGS: &str = r#"
listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
sasl.enabled.mechanisms=PLAIN
listener.name.client.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
  user_admin="secret" user_shop="secret";
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin;User:ANONYMOUS
create.topic.policy.class.name=SizePolicy
group.initial.rebalance.delay.ms=0
"#;

#[test]
#[ignore = "suite brokers"]
fn the_printed_permissions_suffice_on_rabbitmq() {
    let dir = tempfile::tempdir().unwrap();
    let broker = RabbitMq::start(dir.path()).unwrap();
    let operator = operator(Backend::RabbitMq, format!("127.0.0.1:{}", broker.port));
    let url = format!("amqp://shop:secret@{}", operator.servers);
    let backend = json!({ "url": url, "installation": "shop", "auto_create": false });
    let script = format!("rabbitmqctl() {{ printf '%s\\n' \"$@\"; }}\n{}", run(&backend, &REQUIREMENTS));
    let arguments = String::from_utf8(Command::new("sh").args(["-c", &script]).output().unwrap().stdout).unwrap();
    broker.control(&["add_user", "shop", "secret"]).unwrap();
    broker.control(&Vec::from_iter(arguments.lines())).unwrap();
    check_least_privilege(&backend, "queue", "ACCESS_REFUSED");

    broker.control(&["set_permissions", "shop", ".*", ".*", ".*"]).unwrap();
    let _first = start_replicas(&json!({ "url": broker.url() }), 1);
    expect_refusal(&json!({ "url": url }), "set queue.backend.installation");
}

#[test]
#[ignore = "suite brokers"]
fn the_printed_permissions_and_topics_suffice_on_kafka() {
    let dir = tempfile::tempdir().unwrap();
    let mut broker = Kafka::start(dir.path(), &KafkaPlan::default()).unwrap();
    broker.nodes[0].kill();
    let settings = dir.path().join("kafka-0/server.properties");
    fs::write(&settings, fs::read_to_string(&settings).unwrap() + KAFKA_SETTINGS).unwrap();
    broker.nodes[0].run().unwrap();
    let operator = operator(Backend::Kafka, format!("admin@{}", broker.servers()));
    let kafka = json!({ "properties": { "sasl.mechanism": "PLAIN" }, "replication_factor": 1 });
    let url = |user: &str| format!("kafka://{user}:secret@{}", broker.servers());
    let backend = json!({ "url": url("shop"), "installation": "shop", "auto_create": false, "kafka": kafka });
    let script = run(&backend, &REQUIREMENTS).replace("\\\n", "");
    let (groups, topics): (Vec<_>, Vec<_>) = script.lines().partition(|line| line.contains("--group"));
    neighbour(&operator, "apply", &json!([topics.join("\n")]));
    expect_refusal(&backend, "authorization failed");
    neighbour(&operator, "apply", &json!([groups.join("\n")]));
    check_least_privilege(&backend, "group", "not authorized");

    // This one creates its own topics, within the cluster's policy.
    let replicas = start_replicas(&json!({ "url": url("admin"), "kafka": kafka }), 1);
    let refusal = Client::new(&[replicas[0].address()], "forbidden").request("PUT", "", &[], &[]).text();
    assert!(refusal.contains("ask the platform team"), "{refusal}");
}

/// Creates the topics, and returns a client for further calls of the operator.
fn operator(backend: Backend, servers: String) -> Client {
    let mut operator = Client::new(&[], "");
    operator.backend = backend;
    operator.servers = servers;
    for topic in ["orders", "stock"] {
        neighbour(&operator, "create", &json!([topic]));
    }
    operator
}

/// Runs a command of `outrigger`, and returns what it prints.
pub(super) fn run(backend: &Value, arguments: &[&str]) -> String {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("outrigger.yaml"), json!({ "queue": { "backend": backend } }).to_string()).unwrap();
    let output = Command::new(binary_path()).args(arguments).current_dir(dir.path()).output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[track_caller]
fn expect_refusal(backend: &Value, reason: &str) {
    let replica = Replica::start(backend);
    eventually("the replica says why it does not start", || {
        let text = Client::new(&[replica.address()], "orders").request("GET", "", &[], &[]).text();
        if text.contains(reason) { Ok(()) } else { Err(text) }
    });
}

fn check_least_privilege(backend: &Value, source_field: &str, refusal: &str) {
    let report = run(backend, &[&REQUIREMENTS[..], &["--check", "--publish", "stock"]].concat());
    let failures = Vec::from_iter(report.lines().filter(|line| line.contains("FAIL")));
    assert!(failures.len() == 1 && failures[0].contains("to stock") && failures[0].contains(refusal), "{report}");

    let replicas = start_replicas(backend, 1);
    let orders = Client::new(&[replicas[0].address()], "orders");
    assert_eq!(orders.request("POST", "/subscriptions/biling/pull", &[], &[]).status, 404);
    orders.subscribe(&json!({ source_field: "invoices" }));
    orders.publish(&[("outrigger-delay", "100ms")], "order");
    orders.settle(&orders.take_one(), &json!({ "action": "nack", "delay_ms": 100 }));
    orders.settle(&orders.take_one(), &json!({ "action": "reject" }));
    assert_eq!(orders.request("DELETE", "", &[], &[]).status, 503);
    assert_eq!(orders.call("POST", "/subscriptions/billing/dead-letters/redrive", &json!({ "all": true }))["count"], 1);
    orders.ack(&orders.take(1));

    let stock = Client::new(&orders.addresses, "stock");
    stock.subscribe(&json!({}));
    stock.expect_none();
    let delayed = stock.request("POST", "/messages", &[("outrigger-delay", "1h")], b"never").text();
    assert!(delayed.contains(refusal), "{delayed}");
    assert!(run(backend, &["doctor"]).contains("warn  publishing to stock"));
    assert_eq!(stock.request("DELETE", "/subscriptions/billing?forget=true", &[], &[]).status, 204);
    assert_eq!(stock.request("DELETE", "?forget=true", &[], &[]).status, 204);
    assert_eq!(stock.request("GET", "", &[], &[]).status, 404);
}
