//! TLS and passwords towards the broker, tenants across replicas, and the listener for replicas.

use crate::queue::deployment::{Client, Replica, payloads};
use crate::tokens::{new_token, write_tokens};
use serde_json::{Value, json};
use std::fs;
use std::process::Command;
use testkit::http_client::get;
use testkit::kafka::{Kafka, KafkaPlan, KafkaSecurity};
use testkit::rabbitmq::RabbitMq;
use testkit::{DEADLINE, eventually, reserve_address};
use tests::certificates::Authority;

fn authority(dir: &std::path::Path) -> Authority {
    let authority = Authority::new(dir);
    authority.issue("broker", "IP:127.0.0.1");
    authority
}

#[test]
#[ignore = "suite brokers"]
fn rabbitmq_is_reached_over_tls() {
    let dir = tempfile::tempdir().unwrap();
    let authority = authority(dir.path());
    let address = reserve_address().unwrap();
    let certificate = authority.path("broker.pem");
    let key = authority.path("broker.key");
    let settings = format!(
        "listeners.ssl.default = {address}\nssl_options.certfile = {certificate}\nssl_options.keyfile = {key}\n"
    );
    fs::write(dir.path().join("rabbitmq.conf"), settings).unwrap();
    let _broker = RabbitMq::start(dir.path()).unwrap();
    let backend = |password| json!({ "url": format!("amqps://guest:{password}@{address}"), "ca_file": authority.path("authority.pem") });
    check_refused(&backend("hunter2"), "ACCESS");
    check_refused(&json!({ "url": backend("guest")["url"] }), "UnknownIssuer");
    check_tenants(&backend("guest"));
}

#[test]
#[ignore = "suite brokers"]
fn kafka_is_reached_over_tls_with_sasl() {
    let dir = tempfile::tempdir().unwrap();
    let authority = authority(dir.path());
    let key_and_certificate = dir.path().join("both.pem");
    fs::write(
        &key_and_certificate,
        ["broker.key", "broker.pem"].map(|file| fs::read(authority.path(file)).unwrap()).concat(),
    )
    .unwrap();
    let security = Some(KafkaSecurity { key_and_certificate, user: "shop".to_owned(), password: "secret".to_owned() });
    let broker = Kafka::start(dir.path(), &KafkaPlan { security, ..KafkaPlan::default() }).unwrap();
    let backend = |password| json!({ "url": format!("kafka://shop:{password}@{}", broker.servers()), "ca_file": authority.path("authority.pem") });
    check_refused(&backend("hunter2"), "Authentication failed");
    let untrusting =
        json!({ "url": backend("secret")["url"], "kafka": { "properties": { "security.protocol": "sasl_ssl" } } });
    check_refused(&untrusting, "certificate verify failed");
    check_tenants(&backend("secret"));
}

/// The replica says why it is not ready, and shows no password.
#[track_caller]
fn check_refused(backend: &Value, reason: &str) {
    let replica = Replica::start(backend);
    let readiness = eventually("the replica names the reason", || {
        let text = get(replica.address(), "/readyz", DEADLINE).unwrap().text();
        if text.contains(reason) { Ok(text) } else { Err(text) }
    });
    assert!(!(readiness + &replica.process.printed()).contains("hunter2"));
}

fn check_tenants(backend: &Value) {
    let dir = tempfile::tempdir().unwrap();
    let tokens = ["shop", "bank"].map(|tenant| new_token(tenant, "queue", &[tenant]));
    write_tokens(&dir.path().join("tokens.yaml"), &tokens.each_ref());
    let internal = [reserve_address().unwrap(), reserve_address().unwrap()];
    let replicas = internal.map(|listen| {
        let mut config =
            json!({ "security": { "token_file": dir.path().join("tokens.yaml") }, "queue": { "backend": backend } });
        config["queue"]["backend"]["replicas"] = json!({ "listen": listen.to_string(), "advertise": "localhost" });
        Replica::start_at(reserve_address().unwrap(), config)
    });
    for replica in &replicas {
        replica.wait_until_ready();
    }
    let clients = tokens.each_ref().map(|token| {
        let mut client = Client::new(&replicas.each_ref().map(Replica::address), "orders");
        client.token = Some(token.secret.clone());
        client.subscribe(&json!({}));
        client
    });
    // Headers that name another tenant's queue are the publisher's, and have no effect.
    let foreign = json!({ "outrigger-destination": "queue:_bank.orders.billing", "CC": "_bank.orders.billing" });
    clients[0].publish_batch([json!({ "data": "shop", "delay_ms": 100, "headers": foreign })].into_iter());
    clients[1].publish(&[], "bank");
    for (client, tenant) in clients.iter().zip(["shop", "bank"]) {
        let messages = client.take(1);
        assert_eq!(payloads(&messages), [tenant]);
        client.ack(&messages);
        client.expect_none();
        client.expect_none();
    }
    for (listen, header) in internal
        .iter()
        .zip(["outrigger-replica-token: 00".to_owned(), format!("authorization: Bearer {}", tokens[0].secret)])
    {
        let url = format!("https://{listen}/api/v1/queue/topics/orders/subscriptions/billing");
        let arguments =
            ["--silent", "--insecure", "--write-out", "%{http_code}", "--header", "outrigger-replica-tenant: shop"];
        let output = Command::new("curl").args(arguments).args(["--header", &header, &url]).output().unwrap();
        assert!(output.stdout.ends_with(b"401"), "{}", String::from_utf8_lossy(&output.stdout));
    }
}
