//! Series of different resources stay apart, and a restart makes no new ones.

use super::harness::{Harness, JSON, encoded, post};
use super::prometheus::{ask, now_ms};
use serde_json::{Value, json};

const UUID: &str = "8223ebcb-43fa-453d-9daa-368a8a3d94d1";

/// One point of a gauge. `resource` is written as `key=value key=value`.
fn gauge(resource: &str, name: &str, value: usize, time_ms: i64) -> Value {
    let attributes: Vec<Value> = resource
        .split_whitespace()
        .map(|pair| {
            let (key, text) = pair.split_once('=').unwrap();
            json!({ "key": key, "value": { "stringValue": text } })
        })
        .collect();
    let point = json!({ "asInt": value, "timeUnixNano": format!("{time_ms}000000") });
    let metric = json!({ "name": name, "gauge": { "dataPoints": [point] } });
    json!({ "resource": { "attributes": attributes }, "scopeMetrics": [{ "metrics": [metric] }] })
}

async fn send(collector: &Harness, resources: Vec<Value>) {
    let body = json!({ "resourceMetrics": resources }).to_string();
    let response = collector.otlp(post("/v1/metrics", &[("content-type", JSON)], body)).await;
    assert_eq!((response.status.as_u16(), response.json()), (200, json!({})));
    collector.wait_until_stored().await;
}

fn record_target_info(collector: &Harness) {
    let metrics = &collector.components.metrics;
    let now = metrics.ingest.now();
    metrics.fleet.record_own(now, |tenant, write| metrics.history.write(tenant, |sink| write(sink)));
}

/// The results of a query as the values of some labels and the value, sorted.
async fn results(collector: &Harness, query: &str, labels: &[&str]) -> Vec<String> {
    let mut lines = Vec::new();
    for series in ask(collector, query).await.as_array().unwrap() {
        let mut words: Vec<&str> = labels.iter().map(|name| series["metric"][name].as_str().unwrap_or("-")).collect();
        words.push(series["value"][1].as_str().unwrap());
        lines.push(words.join(" "));
    }
    lines.sort();
    lines
}

async fn advice(collector: &Harness) -> Vec<Value> {
    let (_, response) = collector.get("/api/v1/ingest/advice").await;
    response["advice"].as_array().unwrap().clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn whatever_tells_resources_apart_keeps_their_series_apart_in_any_order() {
    let sdk = format!("service.name=cart service.instance.id={UUID} telemetry.sdk.name=opentelemetry");
    let many: String = (0..60).map(|number| format!("acme.tag{number}=x ")).collect();
    // `#` stands for what differs.
    let resources = [
        "k8s.node.name=node-# k8s.node.uid=u#".to_owned(),
        "k8s.namespace.name=shop k8s.pod.name=cart-0 k8s.container.name=c# container.id=#".to_owned(),
        "k8s.namespace.name=shop k8s.pod.name=cart-0 k8s.volume.name=v#".to_owned(),
        "k8s.namespace.name=shop k8s.deployment.name=cart k8s.replicaset.name=cart-#".to_owned(),
        "k8s.pod.uid=u#".to_owned(),
        "service.instance.id=localhost:5432 postgresql.database.name=db#".to_owned(),
        "service.name=node service.instance.id=localhost:9100 host.name=h#".to_owned(),
        "service.name=cart host.name=h#".to_owned(),
        "service.name=cart host.name=localhost host.id=#".to_owned(),
        "service.name=cart k8s.pod.name=cart-0 k8s.namespace.name=n#".to_owned(),
        "service.name=cart telemetry.sdk.name=o service.instance.id=db-0 k8s.pod.name=db-0 k8s.namespace.name=n#"
            .to_owned(),
        "service.name=cart telemetry.sdk.name=o service.instance.id=worker-1 host.name=h#".to_owned(),
        "service.name=cart telemetry.sdk.name=o service.instance.id=0 k8s.namespace.name=n#".to_owned(),
        "service.name=cart os.type=linux instance=#".to_owned(),
        "service.namespace=n#".to_owned(),
        "process.executable.name=nginx process.pid=#".to_owned(),
        "gpu.name=T4 gpu.uuid=#".to_owned(),
        "process.name=worker-#".to_owned(),
        "le=#".to_owned(),
        "job=#".to_owned(),
        "샤드=#".to_owned(),
        format!("{sdk} acme.shard=#"),
        format!("{sdk} k8s.cluster.name=c#"),
        format!("{sdk} k8s.cluster.uid=c#"),
        format!("{many} zone=#"),
        format!("acme.path={}#", "x".repeat(3_000)),
    ];
    let time_ms = now_ms() - 1_000;
    let mut answers = Vec::new();
    for order in [[1, 2, 3], [3, 1, 2]] {
        let collector = Harness::start();
        for number in order {
            let mut request = Vec::new();
            for (case, resource) in resources.iter().enumerate() {
                let resource = resource.replace('#', &number.to_string());
                request.push(gauge(&resource, &format!("case{case}"), number, time_ms));
            }
            send(&collector, request).await;
        }
        for (case, resource) in resources.iter().enumerate() {
            assert_eq!(results(&collector, &format!("case{case}"), &[]).await, ["1", "2", "3"], "{resource}");
        }
        assert_eq!(advice(&collector).await, [Value::Null; 0]);
        let (_, response) = collector.get(&format!("/api/v1/series?match[]={}", encoded("{__name__=~'case.+'}"))).await;
        answers.push(response);
    }
    assert_eq!(answers[0], answers[1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_label_of_the_point_or_the_scope_merges_no_resources() {
    let collector = Harness::start();
    let mut request = Vec::new();
    for (value, shard, scope) in [(1, "a", "x"), (2, "b", "x"), (3, "b", "y"), (4, "own", "x")] {
        let mut resource = gauge(&format!("shard={shard}"), "lag", value, now_ms());
        resource["scopeMetrics"][0]["scope"] = json!({ "name": scope });
        resource["scopeMetrics"][0]["metrics"][0]["gauge"]["dataPoints"][0]["attributes"] =
            json!([{ "key": "shard", "value": { "stringValue": "own" } }]);
        request.push(resource);
    }
    send(&collector, request).await;
    let found = results(&collector, "lag", &["shard", "resource_shard", "otel_scope_name"]).await;
    assert_eq!(found, ["own - x 4", "own a x 1", "own b x 2", "own b y 3"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn restarts_and_upgrades_make_no_new_series_and_no_advice() {
    let collector = Harness::start();
    let sdk = "service.name=cart service.instance.id=shop.p.app telemetry.sdk.version=1.# service.version=# os.version=# \
        process.pid=# process.creation.time=# container.id=# host.name=h k8s.pod.name=p k8s.pod.uid=# \
        k8s.namespace.name=shop k8s.node.name=n k8s.deployment.name=cart cloud.provider=aws acme.startTime=#";
    let container = "k8s.pod.name=p k8s.container.name=app k8s.pod.uid=# container.id=# container.image.tag=# \
        k8s.container.status.last_terminated_reason=r# k8s.pod.start_time=# k8s.pod.label.hash=# host.name=agent-#";
    for run in [1, 1, 2, 3, 3] {
        let time_ms = now_ms() - 60_000 + 1_000 * i64::try_from(run).unwrap();
        let resources = [(sdk, "requests"), (container, "restarts")];
        let request = resources.map(|(text, name)| gauge(&text.replace('#', &run.to_string()), name, run, time_ms));
        send(&collector, request.into()).await;
    }
    let found = ask(&collector, "requests").await;
    assert_eq!(found[0]["metric"], json!({ "__name__": "requests", "instance": "shop.p.app", "job": "cart" }));
    assert_eq!(results(&collector, "requests or restarts", &["instance"]).await, ["p 3", "shop.p.app 3"]);
    assert_eq!(advice(&collector).await, [Value::Null; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_resource_has_its_target_info_and_a_join_finds_it() {
    let mut collector = Harness::start();
    let pod = "k8s.namespace.name=shop k8s.pod.name=cart-0";
    let reason = "k8s.container.status.last_terminated_reason";
    let request = |time_ms| {
        vec![
            gauge(&format!("{pod} k8s.pod.uid=u"), "phase", 2, time_ms),
            gauge(&format!("{pod} k8s.pod.uid=u k8s.container.name=app {reason}=OOMKilled"), "restarts", 3, time_ms),
            gauge(&format!("{pod} k8s.pod.uid=u k8s.container.name=proxy {reason}="), "restarts", 0, time_ms),
            // Another receiver knows less about the same container.
            gauge(&format!("{pod} k8s.container.name=app"), "memory", 9, time_ms),
            gauge("k8s.node.name=a k8s.node.uid=1", "ready", 1, time_ms),
            gauge("k8s.node.name=b k8s.node.uid=2", "ready", 0, time_ms),
            gauge("service.name=web service.instance.id=w service.version=7", "requests", 5, time_ms),
        ]
    };
    let reason = "k8s_container_status_last_terminated_reason";
    for _ in 0..2 {
        send(&collector, request(now_ms())).await;
        record_target_info(&collector);
        assert_eq!(results(&collector, "count(target_info)", &[]).await, ["6"]);
        for (metric, label, want) in [
            ("restarts", reason, &["- 0", "OOMKilled 3"][..]),
            ("memory", reason, &["OOMKilled 9"]),
            ("phase", "k8s_pod_uid", &["u 2"]),
            ("sum by (job, instance) (restarts)", "k8s_pod_uid", &["u 3"]),
            ("ready", "k8s_node_uid", &["1 1", "2 0"]),
            ("requests", "service_version", &["7 5"]),
        ] {
            for query in [
                format!("{metric} * on (job, instance) group_left ({label}) target_info"),
                format!("target_info * on (job, instance) group_right ({label}) {metric}"),
            ] {
                assert_eq!(results(&collector, &query, &[label]).await, want, "{query}");
            }
        }
        assert_eq!(results(&collector, "info(restarts)", &[reason]).await, ["- 0", "OOMKilled 3"]);
        let ambiguous = encoded("sum(ready) * on (job, instance) group_left (k8s_node_uid) target_info");
        assert_eq!(collector.get(&format!("/api/v1/query?query={ambiguous}")).await.0, 422);
        assert_eq!(advice(&collector).await, [Value::Null; 0]);
        collector.save_metrics();
        collector = Harness::open(collector.stop());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn resources_that_still_write_one_series_are_named_with_the_attribute_that_differs() {
    // At the same moment, and in turns.
    for (sent, offset_ms) in [(&["a", "b"][..], 0), (&["a", "b", "a"], 700)] {
        let collector = Harness::start();
        let mut time_ms = now_ms() - 10_000;
        for id in sent {
            time_ms += offset_ms;
            let resource = format!("service.name=cart os.type=linux container.id={id}");
            send(&collector, vec![gauge(&resource, "depth", 1, time_ms)]).await;
        }
        let found = advice(&collector).await;
        assert_eq!(found.len(), 1, "{sent:?}");
        assert_eq!(
            found[0]["message"],
            "cart: resources write the same series although they differ in the attributes in braces: depth{container_id}"
        );
        assert!(found[0]["remedy"].as_str().unwrap().contains("collector.metrics.resource_labels"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn resources_that_differ_in_a_name_of_prometheus_have_a_target_info_each() {
    for differing in ["service.name=cart instance", "service.name=cart job", "service.namespace"] {
        let collector = Harness::start();
        let resource = |number: usize| gauge(&format!("os.type=linux {differing}=v{number}"), "carts", 1, now_ms());
        send(&collector, vec![resource(1), resource(2)]).await;
        record_target_info(&collector);
        assert_eq!(results(&collector, "target_info", &["os_type"]).await, ["linux 1", "linux 1"], "{differing}");
    }
}
