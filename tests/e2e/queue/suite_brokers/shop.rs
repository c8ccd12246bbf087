//! `examples/shop` runs unchanged on Redis with either broker, and the web UI's API shows its queue.

use crate::cache::backend::RedisServer;
use crate::queue::deployment::{Backend, Cluster};
use crate::suite_sdks::shop::{Shop, finished_order, has_steps};
use serde_json::json;
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually, reserve_address};

#[test]
#[ignore = "suite brokers"]
fn the_shop_runs_on_rabbitmq() {
    check(&Cluster::start(Backend::RabbitMq, 1));
}

#[test]
#[ignore = "suite brokers"]
fn the_shop_runs_on_kafka() {
    check(&Cluster::start(Backend::Kafka, 1));
}

fn check(cluster: &Cluster) {
    let dir = tempfile::tempdir().unwrap();
    let any_port = json!({ "listen": "127.0.0.1:0" });
    let redis = reserve_address().unwrap();
    let _server = RedisServer::with(redis, &[]);
    let cache = json!({ "http": any_port, "resp": any_port, "backend": { "url": format!("redis://{redis}") } });
    let queue = json!({ "http": any_port, "backend": cluster.config() });
    let plan =
        ProcessPlan { more_yaml: format!("cache: {cache}\nqueue: {queue}\n"), ..ProcessPlan::in_dir(dir.path()) };
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let shop = Shop::open(&process, dir.path());
    let trace_id = eventually("an order has led to its mail", || finished_order(&process));
    eventually("its trace has the queue", || has_steps(&process, &trace_id, "kind", &["queue"]));

    let graph = "/api/v1/services/graph?since=5m";
    eventually("the graph leads from the publisher through the topic to the consumer", || {
        let graph = get(process.web, graph, DEADLINE).unwrap().json().unwrap();
        let has_edge = |from: &str, to: &str| {
            graph["edges"].as_array().unwrap().iter().any(|edge| edge["from"] == from && edge["to"] == to)
        };
        let is_right = has_edge("checkout", "outrigger/mails")
            && has_edge("outrigger/mails", "mailer")
            && !has_edge("checkout", "mailer")
            && !has_edge("outrigger", "outrigger/mails");
        if is_right { Ok(()) } else { Err(graph.to_string()) }
    });

    let order = json!({ "article": "cup", "to": "nobody@example.com" }).to_string();
    let dead_letters = "/api/v1/queues/local/topics/mails/subscriptions/mailer/dead-letters";
    eventually("a mail that cannot be sent is a dead letter", || {
        shop.post("/orders", &order);
        get(process.web, dead_letters, DEADLINE).unwrap().json().unwrap()["dead_letters"][0].is_object()
    });
    let topics = get(process.web, "/api/v1/queues/local/topics", DEADLINE).unwrap().json().unwrap();
    assert!(topics["topics"][0]["subscriptions"][0]["dead_letters"].as_u64() > Some(0), "{topics}");
    let mut connection = HttpConnection::connect(process.web, DEADLINE).unwrap();
    let headers = [("content-type", "application/json")];
    let redriven =
        connection.request("POST", &format!("{dead_letters}/redrive"), &headers, br#"{"all": true}"#).unwrap();
    assert!(redriven.json().unwrap()["count"].as_u64() > Some(0), "{}", redriven.text());
    drop(shop);
    assert!(process.terminate(DEADLINE).unwrap().success());
}
