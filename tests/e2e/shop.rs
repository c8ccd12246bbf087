//! The shop of `examples/shop`: gateway, sidecars, three services, cache and queue. A fault is named where it is.

use crate::endings::{balanced, balanced_spans};
use serde_json::Value;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::process::Command;
use std::thread;
use std::time::Duration;
use testkit::http_client::{HttpConnection, get, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually, reserve_address};
use tests::environment::repository;
use tests::real_input::ExternalProcess;

/// Long enough to be noticed, and over before the test ends.
const FAULT_SECONDS: u64 = 45;

/// A shop that closes in an orderly way whatever becomes of the test.
pub(crate) struct Shop {
    running: Option<ExternalProcess>,
    address: SocketAddr,
}

impl Shop {
    pub(crate) fn open(process: &OutriggerProcess, dir: &std::path::Path) -> Shop {
        let address = reserve_address().unwrap();
        let mut command = Command::new(repository().join("examples/shop/start.sh"));
        command.args(["--port", &address.port().to_string(), "--orders", "5"]);
        for (option, address) in [
            ("--otlp-grpc", process.otlp_grpc),
            ("--otlp-http", process.otlp_http),
            ("--cache", process.cache_resp()),
            ("--queue", process.queue_http()),
        ] {
            command.args([option, &address.to_string()]);
        }
        Shop { running: Some(ExternalProcess::start("shop", command, address, dir)), address }
    }

    pub(crate) fn post(&self, path: &str, body: &str) -> Value {
        let mut connection = HttpConnection::connect(self.address, DEADLINE).unwrap();
        let response = connection.request("POST", path, &[("content-type", "application/json")], body.as_bytes());
        response.unwrap().json().unwrap()
    }
}

impl Drop for Shop {
    fn drop(&mut self) {
        if let Some(running) = self.running.take() {
            running.stop();
        }
    }
}

fn ask(process: &OutriggerProcess, path: &str) -> Value {
    let response = get(process.web, path, DEADLINE).unwrap();
    assert_eq!(response.status, 200, "{path}: {}", response.text());
    response.json().unwrap()
}

/// Whom alerts of this name are about at the moment.
fn alarmed(process: &OutriggerProcess, name: &str, label: &str) -> BTreeSet<String> {
    let response = ask(process, "/api/v1/alerts");
    let alerts = response["data"]["alerts"].as_array().unwrap().iter();
    let firing = alerts.filter(|alert| alert["state"] == "firing" && alert["labels"]["alertname"] == name);
    firing.map(|alert| alert["labels"][label].as_str().unwrap().to_owned()).collect()
}

/// Whether each of `values` is the `field` of a step of the trace.
pub(crate) fn has_steps(process: &OutriggerProcess, trace_id: &str, field: &str, values: &[&str]) -> bool {
    let journey = ask(process, &format!("/api/v1/traces/{trace_id}/journey"));
    let steps = journey["traces"].as_array().unwrap().iter().flat_map(|trace| trace["steps"].as_array().unwrap());
    values.iter().all(|value| steps.clone().any(|step| step[field] == *value))
}

/// The trace ID of an order that went through all four services.
pub(crate) fn finished_order(process: &OutriggerProcess) -> Option<String> {
    let query = percent_encoded("service:mailer name:\"send mail\"");
    let traces = ask(process, &format!("/api/v1/traces/search?q={query}&since=5m&limit=5"));
    let mut ids = traces["traces"].as_array().unwrap().iter().map(|trace| trace["trace_id"].as_str().unwrap());
    ids.find(|id| has_steps(process, id, "name", &["gateway", "checkout", "stock", "mailer"])).map(str::to_owned)
}

#[test]
#[ignore = "suite sdks"]
fn an_order_is_followed_to_its_mail_and_a_fault_is_named_where_it_is() {
    let dir = tempfile::tempdir().unwrap();
    let rules = repository().join("examples/shop/alerts.yml");
    let mut plan = ProcessPlan::in_dir(dir.path());
    plan.collector_yaml = format!("  rules: {{ files: [\"{}\"] }}\n", rules.display());
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let shop = Shop::open(&process, dir.path());
    let order = eventually("an order is taken", || {
        // Many orders that fail while the shop starts would raise an alert.
        thread::sleep(Duration::from_millis(500));
        let response = shop.post("/orders", r#"{"article": "cup"}"#);
        response["left"].is_number().then_some(response)
    });
    assert_eq!((&order["article"], order["price"].as_f64()), (&Value::from("cup"), Some(12.0)), "{order}");

    // A fault is told from chance by the good requests before it.
    for _ in 0..30 {
        shop.post("/orders", r#"{"article": "cup"}"#);
    }

    // From the gateway to the mail, through the cache and the queue.
    let trace_id = eventually("an order has finished", || finished_order(&process));
    // Each program exports its spans on its own schedule.
    eventually("its trace has the cache and the queue", || {
        has_steps(&process, &trace_id, "kind", &["cache", "queue"]).then_some(())
    });

    // `stock` fails, and with it all that ask it. It is named, and they are not.
    shop.post(&format!("/stock/fault?seconds={FAULT_SECONDS}"), "");
    let named = eventually("the alert fires", || {
        Some(alarmed(&process, "ServiceFails", "service")).filter(|who| !who.is_empty())
    });
    assert_eq!(named, BTreeSet::from(["stock".to_owned()]));
    let breakers =
        eventually("a breaker is open", || Some(alarmed(&process, "BreakerOpen", "job")).filter(|who| !who.is_empty()));
    assert!(breakers.contains("checkout-sidecar"), "{breakers:?}");
    let refused = percent_encoded("service:checkout \"stock answered 503\"");
    eventually("a service logs the refusal", || {
        let found = ask(&process, &format!("/api/v1/logs/search?q={refused}&since=5m&limit=1"));
        found["records"].as_array().is_some_and(|records| !records.is_empty())
    });
    let findings = ask(&process, "/api/v1/findings?since=1m");
    let failing: Vec<&Value> =
        findings["faults"].as_array().unwrap().iter().filter(|fault| fault["kind"] == "failure").collect();
    assert!(failing.iter().any(|fault| fault["service"] == "stock"), "{findings}");

    drop(shop);
    balanced_spans(&process);
    balanced(&process);
    assert!(process.terminate(DEADLINE).unwrap().success());
}
