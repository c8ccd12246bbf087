use super::*;
use infrastructure::{Container, ObjectId, ObjectKind, Pod, PodState, Restart, Usage};
use measurements::Measurement::{Heap, Memory, MemoryLimit};
use model::{ProxyRole, SpanKind};
use testkit::spans::{failed, with, with_kind, with_proxy_role};

const FIRST_ID: &str = "0f8fad5b-d9cb-469f-a165-70867728950e";
const SECOND_ID: &str = "7c9e6679-7425-40de-944b-e07fc1f90ae7";

/// The name, the state, and each restart as its second and reason.
fn summary(instance: &Instance) -> String {
    let mut words = vec![instance.name.clone(), if instance.is_running { "runs" } else { "ended" }.to_owned()];
    for restart in instance.restarts.iter().flatten() {
        words.push(format!("{}{}", restart.time.since(time(0)).as_secs(), restart.reason));
    }
    words.join(" ")
}

fn name_and_query(instance: &Instance) -> String {
    format!("{}: {}", instance.name, instance.query)
}

fn at_address(record: Record, host: &str, port: &str) -> Record {
    with(with(record, "server.address", host), "server.port", port)
}

fn pod(name: &str, state: PodState, containers: Vec<Container>) -> Pod {
    let id = ObjectId { cluster: "".into(), kind: ObjectKind::Pod, namespace: "shop".into(), name: name.into() };
    Pod { workload: id.clone(), id, node: "".into(), state, containers }
}

fn container(name: &str, used: f64, restarts: &[(i64, &str)]) -> Container {
    Container {
        name: name.into(),
        restart_count: Some(restarts.len() as u64),
        restarts: restarts.iter().map(|(at, reason)| Restart { time: time(*at), reason: (*reason).into() }).collect(),
        memory: Usage { used: Some(used), limit: Some(512.0), highest_ratio: None },
        ..Container::default()
    }
}

#[test]
fn an_instance_is_named_by_its_pod_its_host_its_port_its_process_or_a_short_id() {
    let mut scene = Scene::new();
    scene.serve("k8s.pod.name=cart-1,host.name=node-1,service.instance.id=x", WHOLE);
    scene.serve(&format!("service.instance.id={FIRST_ID}"), WHOLE);
    scene.serve("host.name=alone.example.com,process.pid=5", WHOLE);
    scene.serve("host.name=10.0.0.7", WHOLE);
    for (id, pid, port) in [("a", 1, "8081"), ("b", 2, "80"), ("c", 3, "80")] {
        let resource = format!("host.name=web,service.instance.id={id},process.pid={pid}");
        // Port 80 is that of a load balancer.
        scene.spans.push(at_address(request(&resource, 1), "shop.example", "80"));
        scene.spans.push(at_address(request(&resource, END - 1), "shop.example", port));
    }
    assert_eq!(
        scene.list(name_and_query),
        [
            &format!("0f8fad5b: service.instance.id={FIRST_ID}"),
            "10.0.0.7: host.name=10.0.0.7",
            "alone: host.name=alone.example.com",
            "cart-1: k8s.pod.name=cart-1",
            "web pid 2: host.name=web service.instance.id=b",
            "web pid 3: host.name=web service.instance.id=c",
            "web:8081: host.name=web service.instance.id=a",
        ]
    );
}

#[test]
fn ids_that_begin_alike_are_not_cut_short() {
    let mut scene = Scene::new();
    let twin = FIRST_ID.replace("950e", "0000");
    for id in [FIRST_ID, &twin] {
        scene.serve(&format!("service.instance.id={id}"), WHOLE);
    }
    assert_eq!(scene.list(|instance| instance.name.clone()), [&twin, FIRST_ID]);
}

#[test]
fn each_instance_counts_its_own_requests_and_neither_its_calls_nor_its_sidecar() {
    let mut scene = Scene::new();
    scene.serve("k8s.pod.name=a", WHOLE);
    scene.serve("k8s.pod.name=b", WHOLE);
    scene.spans.push(failed(request("k8s.pod.name=b", 5)));
    let mut call = with_kind(SpanKind::Client, failed(request("k8s.pod.name=a", 5)));
    call.span.as_mut().unwrap().parent_span_id = call.span_id;
    scene.spans.push(call);
    scene.spans.push(with_proxy_role(ProxyRole::Inbound, request("service.instance.id=envoy", 5)));
    let counts = scene.list(|Instance { name, requests, .. }| {
        format!(
            "{name} {} {} {}",
            requests.requests,
            requests.errors,
            (requests.p95_nanos.unwrap() + 500_000) / MILLISECOND
        )
    });
    assert_eq!(counts, ["b 3 1 10", "a 2 0 10"], "the one that fails comes first");
}

#[test]
fn a_service_without_spans_has_the_instances_of_its_log_records() {
    let mut scene = Scene::new();
    scene.logs.push(Record { span: None, ..request("host.name=web-1,service.version=2", END - 1) });
    let runtime = scene.inspect();
    assert_eq!(scene.list(summary), ["web-1 runs"]);
    assert_eq!(runtime.versions[0].name, "2");
    assert!(Scene::new().inspect().is_silent && !runtime.is_silent);
}

#[test]
fn a_jvm_with_an_agent_and_a_scraped_endpoint_is_one_instance() {
    let mut scene = Scene::new();
    for (id, port, heap) in [(FIRST_ID, "8081", 10.0), (SECOND_ID, "8082", 20.0)] {
        let resource = format!("host.name=web,service.instance.id={id}");
        scene.serve(&resource, WHOLE);
        scene.spans.push(at_address(request(&resource, 9), "10.0.0.1", port));
        scene.constant("jvm_memory_used_bytes", &format!("instance={id},jvm_memory_type=heap"), heap);
        scene.constant("jvm_memory_used_bytes", &format!("instance=10.0.0.1:{port},area=heap"), 99.0);
        scene.constant("process_start_time_seconds", &format!("instance=10.0.0.1:{port}"), heap);
    }
    let described = scene.list(|instance| {
        format!("{} {:?} {}", instance.name, instance.latest(Heap), instance.started.unwrap().as_millis())
    });
    assert_eq!(described, ["web:8081 Some(10.0) 10000", "web:8082 Some(20.0) 20000"]);
}

#[test]
fn a_process_that_starts_again_with_a_new_id_is_one_instance_with_a_restart() {
    for (host, name) in [("host.name=web-1,", "web-1"), ("", "b")] {
        let mut scene = Scene::new();
        for (id, seconds, bytes) in [("a", 0..=300, 500.0), ("b", 420..=END, 100.0)] {
            scene.serve(&format!("{host}service.instance.id={id}"), seconds.clone());
            scene.measure("process_memory_usage_bytes", &format!("instance={id}"), seconds, |_| bytes);
        }
        assert_eq!(scene.list(summary), [format!("{name} runs 420")]);
        let runtime = scene.inspect_instance(Some("a"));
        let instance = &runtime.instances[runtime.chosen.unwrap()];
        assert!(instance.query.ends_with("service.instance.id in (a, b)"), "{}", instance.query);
        // The line of the first process ends with it, although PromQL repeats its last sample.
        let mut memory = instance.usage(Memory, MemoryLimit).values;
        assert_eq!(memory[20..22], [Some(500.0), None]);
        memory.dedup();
        assert_eq!(memory, [Some(500.0), None, Some(100.0)]);
    }
}

#[test]
fn a_new_replica_a_new_version_or_another_host_is_no_restart() {
    let cases = [
        ("x", END, ["a runs", "b runs"]),
        ("service.version", 300, ["b runs", "a ended"]),
        ("host.name", 300, ["b runs", "a ended"]),
    ];
    for (key, first_ends, want) in cases {
        let mut scene = Scene::new();
        for (id, seconds) in [("a", 0..=first_ends), ("b", 420..=END)] {
            scene.serve(&format!("service.instance.id={id},{key}={id}"), seconds.clone());
            scene.measure("go_goroutine_count", &format!("instance={id}"), seconds, |_| 9.0);
        }
        assert_eq!(scene.list(summary), want, "{key}");
    }
}

#[test]
fn metrics_that_are_late_for_all_end_no_instance() {
    let mut scene = Scene::new();
    scene.serve("service.instance.id=a", 0..=700);
    scene.measure("go_goroutine_count", "instance=a", 0..=700, |_| 9.0);
    assert_eq!(scene.list(summary), ["a runs"]);
}

/// The value of a metric at a second.
type ValueAt<'a> = &'a dyn Fn(f64) -> f64;

#[test]
fn a_restart_shows_in_the_uptime_the_start_time_the_cpu_time_or_a_counter() {
    let start = time(0).as_millis() as f64 / 1e3;
    let cases: [(&str, ValueAt<'_>, &str); 4] = [
        ("process_uptime_seconds", &|second| if second < 300.0 { second + 5e3 } else { second - 290.0 }, "290"),
        ("process_start_time_seconds", &|second| start + if second < 300.0 { -5e3 } else { 290.0 }, "290"),
        ("jvm_cpu_time_seconds_total", &|second| if second < 300.0 { second + 50.0 } else { second - 299.0 }, "300"),
        ("container_restarts_total", &|second| if second < 300.0 { 4.0 } else { 6.0 }, "300 300"),
    ];
    for (metric, value, want) in cases {
        let scene = Scene::new();
        scene.measure(metric, "instance=a", WHOLE, value);
        assert_eq!(scene.list(summary), [format!("a runs {want}")], "{metric}");
    }
}

#[test]
fn a_pod_has_the_figures_of_its_main_container_and_keeps_what_only_its_process_reports() {
    let mut scene = Scene::new();
    scene.serve("service.instance.id=a,k8s.pod.name=cart-1", 0..=100);
    scene.serve("service.instance.id=b,k8s.pod.name=cart-1", 130..=END);
    // This SDK knows nothing of Kubernetes.
    scene.serve("service.instance.id=c,host.name=cart-2", WHOLE);
    scene.constant("process_memory_usage_bytes", "instance=b", 7.0);
    scene.constant("go_memstats_heap_alloc_bytes", "job=pods,namespace=shop,pod=cart-2,instance=10.0.0.2:80", 3.0);
    let containers = vec![container("app", 130.0, &[(120, "OOMKilled")]), container("istio-proxy", 900.0, &[(60, "")])];
    scene.pods.pods = vec![
        pod("cart-1", PodState::Ready, containers),
        pod("cart-2", PodState::Ready, Vec::new()),
        pod("cart-3", PodState::Pending, Vec::new()),
        pod("cart-4", PodState::Gone, Vec::new()),
        pod("cart-5", PodState::Gone, vec![container("app", 1.0, &[(60, "Error")])]),
    ];
    assert_eq!(scene.list(summary), ["cart-1 runs 120OOMKilled", "cart-2 runs", "cart-3 runs", "cart-5 ended 60Error"]);
    let instances = scene.inspect().instances;
    let memory = instances[0].usage(Memory, MemoryLimit);
    assert_eq!([memory.used, memory.limit, instances[1].latest(Heap)], [Some(130.0), Some(512.0), Some(3.0)]);
    assert_eq!([&instances[0].query, &instances[1].query], ["k8s.pod.name=cart-1", "host.name=cart-2"]);
}

#[test]
fn pods_of_one_name_in_two_namespaces_are_two_instances() {
    let mut scene = Scene::new();
    for (namespace, bytes) in [("a", 1.0), ("b", 2.0)] {
        scene.serve(&format!("k8s.pod.name=db-0,k8s.namespace.name={namespace}"), WHOLE);
        scene.constant("process_resident_memory_bytes", &format!("job=pods,namespace={namespace},pod=db-0"), bytes);
    }
    assert_eq!(
        scene.list(|instance| format!("{} {:?}", name_and_query(instance), instance.latest(Memory))),
        [
            "a/db-0: k8s.namespace.name=a k8s.pod.name=db-0 Some(1.0)",
            "b/db-0: k8s.namespace.name=b k8s.pod.name=db-0 Some(2.0)"
        ]
    );
}

#[test]
fn the_job_of_a_service_may_have_a_namespace_and_its_name_is_no_pattern() {
    let scene = Scene::new();
    for job in ["shop/cart", "supercart", "cart2"] {
        scene.constant("go_goroutines", &format!("job={job},instance={job}"), 1.0);
    }
    assert_eq!(scene.list(summary), ["shop/cart runs"]);
    assert_eq!(crate::reader::job_matcher("a+.b"), r#"job=~"(.+/)?a\\+\\.b|b/a\\+""#);
}
