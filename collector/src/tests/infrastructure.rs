//! Kubernetes events get one form from every agent, and OTLP metrics of pods reach the routes of the infrastructure.

use super::harness::{Harness, JSON, encoded, post};
use super::prometheus::now_ms;
use basics::Timestamp;
use serde_json::{Value, json};

const POD: &str = "cart-69896f56cb-bg95w";

/// JSON as an OTLP value.
fn any_value(value: &Value) -> Value {
    match value {
        Value::Null => json!({}),
        Value::Bool(flag) => json!({ "boolValue": flag }),
        Value::Number(number) => json!({ "intValue": number }),
        Value::String(text) => json!({ "stringValue": text }),
        Value::Array(items) => json!({ "arrayValue": { "values": Vec::from_iter(items.iter().map(any_value)) } }),
        Value::Object(_) => json!({ "kvlistValue": { "values": attributes(value) } }),
    }
}

fn attributes(object: &Value) -> Vec<Value> {
    object.as_object().unwrap().iter().map(|(key, value)| json!({ "key": key, "value": any_value(value) })).collect()
}

/// One log record with only an observed time.
fn record(resource: &Value, body: &Value, own: &Value) -> Value {
    let observed = format!("{}000000", now_ms());
    let record = json!({ "observedTimeUnixNano": observed, "body": any_value(body), "attributes": attributes(own) });
    json!({ "resource": { "attributes": attributes(resource) }, "scopeLogs": [{ "logRecords": [record] }] })
}

async fn send(collector: &Harness, path: &str, body: Value) {
    let response = collector.otlp(post(path, &[("content-type", JSON)], body.to_string())).await;
    assert_eq!((response.status.as_u16(), response.json()), (200, json!({})));
    collector.wait_until_stored().await;
}

async fn search(collector: &Harness, query: &str) -> Vec<Value> {
    let (status, response) = collector.get(&format!("/api/v1/logs/search?q={}", encoded(query))).await;
    assert_eq!(status, 200, "{query}: {response}");
    response["records"].as_array().unwrap().clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_event_belongs_to_its_pod_and_its_service_whichever_agent_and_api_it_comes_from() {
    let collector = Harness::start();
    let time = Timestamp::from_seconds(now_ms() / 1_000 - 600).to_string();
    let object = json!({ "kind": "Pod", "name": POD, "namespace": "shop" });
    let core = json!({
        "kind": "Event", "involvedObject": object, "type": "Warning", "reason": "BackOff", "message": "Back-off restarting",
        "count": 7, "lastTimestamp": time, "eventTime": null, "source": { "host": "node-1" },
    });
    let newer = json!({
        "kind": "Event", "regarding": object, "type": "Warning", "reason": "BackOff", "note": "Back-off restarting",
        "eventTime": "2020-01-01T00:00:00.000000Z", "series": { "count": 7, "lastObservedTime": time },
        "deprecatedSource": { "host": "node-1" },
    });
    let watched = json!({ "k8s.resource.name": "events" });
    let mut flat = core.clone();
    flat["service.name"] = "kubernetes-events".into();
    let message = json!("Back-off restarting");
    let requests = [
        record(&json!({ "k8s.namespace.name": "shop" }), &json!({ "type": "ADDED", "object": core }), &watched),
        record(
            &json!({ "service.name": "kubernetes-events" }),
            &json!({ "type": "MODIFIED", "object": newer }),
            &watched,
        ),
        // A pull, by an agent that has stamped its own pod on the resource.
        record(&json!({ "k8s.pod.name": "agent-0", "k8s.namespace.name": "monitoring" }), &newer, &watched),
        // Fluent Bit, with and without `logs_body_key`.
        record(&json!({}), &message, &flat),
        record(&json!({}), &core, &json!({})),
    ];
    for request in &requests {
        send(&collector, "/v1/logs", json!({ "resourceLogs": [request] })).await;
    }
    let query = format!(
        "service=cart k8s.pod.name={POD} k8s.namespace.name=shop k8s.node.name=node-1 k8s.event.reason=BackOff"
    );
    let found = search(&collector, &format!("{query} k8s.event.count=7 level=warn")).await;
    assert_eq!(found.len(), requests.len(), "{:#?}", search(&collector, "*").await);
    for event in &found {
        assert_eq!((&event["body"], &event["time"]), (&message, &found[0]["time"]));
        assert!(event["time"].as_str().unwrap().starts_with(time.trim_end_matches('Z')), "{event}");
    }
    assert_eq!(search(&collector, "log.record.original:lastObservedTime").await.len(), 2);

    // The receiver `k8s_events` names the object in the resource, and its namespace in the record.
    let of = |kind: &str, name: &str| {
        let resource = json!({ "k8s.object.kind": kind, "k8s.object.name": name, "k8s.node.name": "" });
        record(&resource, &json!(kind), &json!({ "k8s.event.reason": "Other", "k8s.namespace.name": "shop" }))
    };
    let others =
        [of("Pod", POD), of("ReplicaSet", "cart-69896f56cb"), of("Job", "backup-29980001"), of("Node", "node-3")];
    // Neither an event that expires nor a line that merely mentions one is an event.
    let expired = record(&json!({}), &json!({ "type": "DELETED", "object": core }), &watched);
    let mention = record(&json!({}), &json!({ "message": "reconciled", "involvedObject": object }), &json!({}));
    let all = Vec::from_iter(others.into_iter().chain([expired, mention]));
    send(&collector, "/v1/logs", json!({ "resourceLogs": all })).await;
    for (query, count) in [
        ("k8s.event.reason=Other service=cart", 2),
        ("k8s.event.reason=Other k8s.pod.name:*", 1),
        ("service=backup", 1),
        ("service=kubernetes-events k8s.node.name=node-3", 1),
        ("NOT k8s.object.kind:*", 2),
    ] {
        assert_eq!(search(&collector, query).await.len(), count, "{query}");
    }
    let (_, advice) = collector.get("/api/v1/ingest/advice").await;
    assert!(!advice.to_string().contains("cart"), "{advice}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pod_that_the_cluster_receiver_reports_reaches_its_service_with_its_events_and_logs() {
    let collector = Harness::start();
    let pod =
        json!({ "k8s.namespace.name": "shop", "k8s.pod.name": POD, "k8s.node.name": "node-1", "k8s.pod.uid": "u" });
    let mut container = pod.clone();
    container["k8s.container.name"] = "app".into();
    container["k8s.container.status.last_terminated_reason"] = "OOMKilled".into();
    let gauge = |resource: &Value, name: &str, values: [i64; 3]| {
        let times = [260_000, 230_000, 200_000].map(|age_ms| format!("{}000000", now_ms() - age_ms));
        let points = Vec::from_iter(
            values.iter().zip(times).map(|(value, time)| json!({ "asInt": value, "timeUnixNano": time })),
        );
        let metric = json!({ "name": name, "gauge": { "dataPoints": points } });
        json!({ "resource": { "attributes": attributes(resource) }, "scopeMetrics": [{ "metrics": [metric] }] })
    };
    let resources = [gauge(&pod, "k8s.pod.phase", [2; 3]), gauge(&container, "k8s.container.restarts", [0, 0, 1])];
    send(&collector, "/v1/metrics", json!({ "resourceMetrics": resources })).await;
    // The reason is in `target_info`, which is recorded now, minutes after the samples.
    let metrics = &collector.components.metrics;
    metrics.fleet.record_own(metrics.ingest.now(), |tenant, write| metrics.history.write(tenant, |sink| write(sink)));
    let line = record(&json!({ "service.name": "cart-api", "host.name": POD }), &json!("started"), &json!({}));
    let object = json!({ "kind": "Pod", "name": POD, "namespace": "shop" });
    let event =
        record(&json!({}), &json!({ "kind": "Event", "involvedObject": object, "message": "Pulled" }), &json!({}));
    send(&collector, "/v1/logs", json!({ "resourceLogs": [line, event] })).await;

    let (_, list) = collector.get("/api/v1/infrastructure?q=CART-api").await;
    let workload = &list["workloads"][0];
    let shown = ["name", "service", "restarts", "restart_reason", "pod_count"].map(|field| workload[field].clone());
    assert_eq!(json!(shown), json!(["cart", "cart-api", 1, "OOMKilled", 1]), "{list}");
    assert_eq!(workload["problems"][0]["kind"], "out_of_memory", "{list}");
    assert_eq!(list["unmeasured"][0]["sources"][0]["sender"], "host_metrics");
    for target in ["service=cart-api", "workload=cart&namespace=shop", &format!("pod={POD}")] {
        let (_, details) = collector.get(&format!("/api/v1/infrastructure/details?{target}")).await;
        assert_eq!(details["pods"][0]["containers"][0]["restarts"][0]["reason"], "OOMKilled", "{details}");
        for (field, body) in [("q_events", "Pulled"), ("q_logs", "started")] {
            let found = search(&collector, details[field].as_str().unwrap()).await;
            assert_eq!(
                Vec::from_iter(found.iter().map(|record| &record["body"])),
                [body],
                "{target} {}",
                details[field]
            );
        }
    }
    let (_, findings) = collector.get("/api/v1/findings").await;
    assert_eq!(findings["incidents"][0]["title"], format!("cart-api: out of memory: app in {POD} restarted once"));
    for (target, want) in
        [("host=node-9", 404), ("pod=a&host=b", 400), ("workload=cart&kind=Fleet", 400), ("service=none", 200)]
    {
        let (status, response) = collector.get(&format!("/api/v1/infrastructure/details?{target}")).await;
        assert_eq!(status, want, "{target}: {response}");
    }

    let twin = json!({ "k8s.namespace.name": "staging", "k8s.pod.name": POD });
    send(&collector, "/v1/metrics", json!({ "resourceMetrics": [gauge(&twin, "k8s.pod.phase", [2; 3])] })).await;
    for target in ["workload=cart", &format!("pod={POD}")] {
        let (status, response) = collector.get(&format!("/api/v1/infrastructure/details?{target}")).await;
        assert!(status == 400 && response.to_string().contains("name one of shop, staging"), "{response}");
        let (_, details) = collector.get(&format!("/api/v1/infrastructure/details?{target}&namespace=staging")).await;
        assert_eq!(details["pod_count"], 1, "{details}");
    }
}
