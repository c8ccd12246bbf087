//! The telemetry of the shop as bodies of OTLP: spans and log records, which are many, in protobuf, and the rest in JSON.

mod events;
mod metrics;
mod records;

use super::shop::{Instance, NAMESPACE, Service};
use basics::Timestamp;
use collector::client::SHUTDOWN_KEY;
pub(super) use events::events;
pub(super) use metrics::metrics;
pub(super) use records::{records, spans};
use serde_json::{Value, json};

/// The attributes of a resource.
type Attributes = Vec<(&'static str, String)>;

const SCOPE_NAME: &str = "outrigger-demo";

/// The body of a request to `/v1/logs` with the mark that the shop closes. All requests enter at the gateway.
pub(super) fn shutdown(now: Timestamp) -> Value {
    let record = json!({
        "timeUnixNano": time(0, now),
        "eventName": "mark",
        "severityNumber": 9,
        "severityText": "INFO",
        "body": { "stringValue": "demo stopped" },
        "attributes": attributes(&[(SHUTDOWN_KEY, json!(true))]),
    });
    let resource = resource(&[("service.name", Service::Gateway.name().to_owned())]);
    json!({ "resourceLogs": [{ "resource": resource, "scopeLogs": [{ "scope": scope(), "logRecords": [record] }] }] })
}

fn scope() -> Value {
    json!({ "name": SCOPE_NAME })
}

/// What names a pod, with the Deployment that the processor `k8s_attributes` adds.
fn pod_attributes(instance: &Instance) -> Attributes {
    vec![
        ("k8s.namespace.name", NAMESPACE.to_owned()),
        ("k8s.deployment.name", instance.service.name().to_owned()),
        ("k8s.pod.name", instance.pod()),
        ("k8s.node.name", instance.node().to_owned()),
    ]
}

/// The resource of what an instance sends itself.
fn process_attributes(instance: &Instance) -> Attributes {
    let mut all = vec![
        ("service.name", instance.service.name().to_owned()),
        ("service.version", instance.version.to_string()),
        ("service.instance.id", instance.pod()),
        ("host.name", instance.node().to_owned()),
    ];
    all.extend(pod_attributes(instance));
    all
}

fn resource(pairs: &[(&'static str, String)]) -> Value {
    let values: Vec<(&'static str, Value)> = pairs.iter().map(|(key, value)| (*key, json!(value))).collect();
    json!({ "attributes": attributes(&values) })
}

/// OTLP/JSON encodes 64-bit integers as strings.
fn time(since_opened: i64, opened: Timestamp) -> String {
    opened.0.saturating_add(since_opened).to_string()
}

fn attributes(attributes: &[(&'static str, Value)]) -> Vec<Value> {
    let pairs = attributes.iter().map(|(key, value)| {
        let value = match value {
            Value::Number(number) => json!({ "intValue": number.to_string() }),
            Value::Bool(is_true) => json!({ "boolValue": is_true }),
            other => json!({ "stringValue": other }),
        };
        json!({ "key": key, "value": value })
    });
    pairs.collect()
}

#[cfg(test)]
mod tests;
