use crate::limits::{ATTRIBUTES_MAX, RECORDS_MAX};
use crate::otlp::records::{RecordLimits, decode, validate};
use crate::otlp_json::to_protobuf;
use basics::Timestamp;
use model::{DecodedRecords, PROXY_REFUSAL_KEY, Signal, Telemetry};
use testkit::allocation::measure;

/// From `key=value key=value`; `+` stands for a space.
fn attributes(text: &str) -> String {
    text.split_whitespace()
        .map(|pair| {
            let (key, value) = pair.split_once('=').unwrap();
            format!(r#"{{"key":"{key}","value":{{"stringValue":"{}"}}}}"#, value.replace('+', " "))
        })
        .collect::<Vec<_>>()
        .join(",")
}

/// From `KIND ID PARENT NAME attributes`.
fn span(text: &str) -> String {
    let mut pieces = text.splitn(5, ' ');
    let mut next = || pieces.next().unwrap_or_default();
    let kind = if next() == "server" { 2 } else { 3 };
    let id = next();
    let parent = next();
    let name = next().replace('+', " ");
    let attributes = attributes(next());
    format!(
        r#"{{"traceId":"{:032}","spanId":"{id:0>16}","parentSpanId":"{parent:0>16}","name":"{name}","kind":{kind},
        "traceState":"a=b","attributes":[{attributes}]}}"#,
        7
    )
}

fn request(signal: Signal, resource: &str, records: &[String]) -> String {
    let (kind, list) = if signal == Signal::Spans { ("Spans", "spans") } else { ("Logs", "logRecords") };
    let resource = attributes(resource);
    let records = records.join(",");
    format!(
        r#"{{"resource{kind}":[{{"resource":{{"attributes":[{resource}]}},"scope{kind}":[{{"{list}":[{records}]}}]}}]}}"#
    )
}

/// Decodes a request within the memory that its validation has estimated.
fn decoded(signal: Signal, json: &str) -> DecodedRecords {
    let limits = RecordLimits {
        signal: if signal == Signal::Spans { Telemetry::Spans } else { Telemetry::Logs },
        records_max: RECORDS_MAX,
        record_bytes_max: 1 << 20,
        attributes_max: ATTRIBUTES_MAX,
        depth_max: 8,
        oldest: Timestamp(0),
        newest: Timestamp::MAX,
    };
    let mut message = Vec::new();
    to_protobuf(json.as_bytes(), &limits, &mut message).unwrap();
    let validation = validate(&message, &limits, Timestamp(1)).unwrap();
    let (batch, taken) = measure(|| decode(signal, &message, &[]).unwrap());
    assert!(taken.held_bytes <= validation.head_bytes, "holds {} of {} bytes", taken.held_bytes, validation.head_bytes);
    batch
}

/// Each record as `service[.namespace] role [refusal] [failed]`.
fn shown(batch: &DecodedRecords) -> Vec<String> {
    let rows = &batch.attributes;
    let show = |(row, stream): (usize, &u32)| {
        let stream = batch.streams.get(*stream as usize).unwrap();
        let id = stream.service_id();
        let key_of = |entry: usize| &**rows.keys.get(*rows.key.get(entry).unwrap() as usize).unwrap();
        let refusal = rows.entries(row).find(|entry| key_of(*entry) == PROXY_REFUSAL_KEY);
        if !batch.spans.added.is_empty() {
            let last = rows.entries(row).map(key_of).rfind(|key| *key != model::AddedAttribute::Failure.key());
            assert_eq!(last, Some("trace_state"), "fields of the span come last");
        }
        let words = [
            format!("{}/{}", id.name, id.k8s_namespace).trim_end_matches('/').to_owned(),
            stream.proxy().map_or("app", |role| role.name()).to_owned(),
            refusal.map_or("", |entry| rows.text.get(entry)).to_owned(),
            if batch.spans.status.get(row) == Some(&2) { "failed" } else { "" }.to_owned(),
        ];
        words.into_iter().filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
    };
    let used: std::collections::BTreeSet<&u32> = batch.stream.iter().collect();
    assert_eq!(used.len(), batch.streams.len(), "every stream has records");
    batch.stream.iter().enumerate().map(show).collect()
}

/// Pairs of a span and what it is taken for.
#[track_caller]
fn check(resource: &str, spans: &[(&str, &str)]) {
    let records: Vec<String> = spans.iter().map(|(text, _)| span(text)).collect();
    let batch = decoded(Signal::Spans, &request(Signal::Spans, resource, &records));
    assert_eq!(shown(&batch), spans.iter().map(|(_, want)| *want).collect::<Vec<_>>(), "{resource}");
    for (key, value) in resource.split_whitespace().filter_map(|pair| pair.split_once('=')) {
        assert!(batch.streams.iter().all(|stream| stream.resource_text(key) == Some(value)), "{key} stays as sent");
    }
}

#[track_caller]
fn check_log(resource: &str, body: &str, want: &str) {
    let record = format!(r#"{{"body":{{"stringValue":"{body}"}}}}"#);
    assert_eq!(shown(&decoded(Signal::Logs, &request(Signal::Logs, resource, &[record]))), [want]);
}

#[test]
fn a_sidecar_of_istio_belongs_to_its_service() {
    let tags = "component=proxy node_id=sidecar~10.0.0.7~cart-7d9c5b6f4-x2k8p.shop~shop.svc.cluster.local";
    let outbound = "upstream_cluster=outbound|80||stock.shop.svc.cluster.local";
    check(
        "service.name=cart.shop",
        &[
            (&format!("client 3 2 router+x+egress component=proxy {outbound}"), "cart/shop outbound"),
            (&format!("server 2 1 stock:80/* {tags} {outbound}"), "cart/shop outbound"),
            (&format!("server 1 0 cart:80/* {tags} upstream_cluster=inbound|80||"), "cart/shop inbound"),
            (&format!("client 4 1 egress+x {tags} response_flags=NR"), "cart/shop outbound no_route"),
        ],
    );
    for name in ["service.name=cart", "service.name=istio-proxy.shop", "service.name=unknown_service:envoy", ""] {
        check(name, &[(&format!("server 1 0 x {tags}"), "cart/shop inbound")]);
    }
    let canonical = "server 1 0 x response_flags=- istio.canonical_service=cart istio.namespace=shop";
    check("service.name=cart-v2.shop", &[(canonical, "cart/shop inbound")]);
}

#[test]
fn a_name_and_a_component_are_enough() {
    let spans =
        [("server 1 0 x component=proxy", "cart/shop inbound"), ("client 2 1 x component=proxy", "cart/shop outbound")];
    check("service.name=cart.shop", &spans);
    check("service.name=cart.shop telemetry.sdk.name=envoy", &[("server 1 0 x", "cart/shop inbound")]);
}

#[test]
fn the_tags_of_istio_are_enough() {
    for tags in
        ["istio.canonical_service=web istio.namespace=shop", "istio.canonical_service=web", "istio.namespace=shop"]
    {
        let request = format!("server 1 0 x {tags}");
        let call = format!("client 2 1 x {tags}");
        check("service.name=web.shop", &[(&request, "web/shop inbound"), (&call, "web/shop outbound")]);
        check("service.name=web telemetry.sdk.language=java", &[(&request, "web app")]);
    }
}

#[test]
fn a_name_may_have_dots_before_its_namespace() {
    check("service.name=web.v2.shop", &[("server 1 0 x component=proxy", "web.v2/shop inbound")]);
    for name in ["web.example.com", "com.example.web", "web.shop.svc.cluster.local", "10.0.0.7"] {
        check(&format!("service.name={name}"), &[("server 1 0 x component=proxy", &format!("{name} inbound"))]);
    }
}

#[test]
fn only_the_placeholder_of_an_sdk_counts_as_no_name() {
    let span = "server 1 0 x component=proxy";
    check("service.name=unknown_service_x k8s.deployment.name=cart", &[(span, "unknown_service_x inbound")]);
    check("service.name=unknown_service k8s.deployment.name=cart", &[(span, "cart inbound")]);
}

#[test]
fn a_name_that_ends_in_proxy_needs_another_sign_of_envoy() {
    let bare = "server 1 0 x component=proxy";
    for name in ["db-proxy", "db_proxy", "db.proxy"] {
        check(&format!("service.name={name}"), &[(bare, &format!("{name} app"))]);
    }
    check("k8s.deployment.name=db-proxy", &[(bare, "db-proxy app")]);
    check("service.name=edge-proxy", &[(bare, "edge-proxy gateway")]);
    for rest in ["sidecar", "envoy-proxy", "proxy telemetry.sdk.name=envoy", "proxy outrigger.proxy=sidecar"] {
        check(&format!("service.name=db-{rest}"), &[(bare, "db inbound")]);
    }
    for sign in ["ingress", "x response_flags=-", "x node_id=one"] {
        check("service.name=db-proxy", &[(&format!("server 1 0 {sign} component=proxy"), "db inbound")]);
    }
}

#[test]
fn a_service_that_is_no_proxy_keeps_its_name() {
    check("service.name=cart.shop", &[("server 1 0 x component=http http.status_code=500", "cart.shop app failed")]);
    check("service.name=auth.proxy telemetry.sdk.language=go", &[("server 1 0 x component=proxy", "auth.proxy app")]);
    check("service.name=auth-proxy", &[("server 1 0 x direction=inbound node_id=7", "auth-proxy app")]);
    check("service.name=cart linkerd.io/workload-ns=shop", &[("server 1 0 x", "cart app")]);
    check("service.name=cart", &[("server 1 0 ingress component=proxy", "cart inbound"), ("server 2 1 x", "cart app")]);
}

#[test]
fn a_gateway_is_a_service_of_its_own() {
    let router = "client 1 0 x component=proxy node_id=router~10.0.0.2~web-5f6d7-x2k8p.edge~edge.svc.cluster.local";
    check("service.name=web.edge", &[(router, "web/edge gateway")]);
    let bare = "client 1 0 x component=proxy";
    check("service.name=istio-ingressgateway.istio-system", &[(bare, "istio-ingressgateway/istio-system gateway")]);
    let routed = "server 1 0 ingress component=proxy upstream_cluster=httproute/shop/cart/rule/0";
    check("service.name=eg.default", &[(routed, "eg/default gateway")]);
    let lost = "server 1 0 ingress component=proxy node_id=envoy-default-eg-e41e7b31-5d9c-x2k8p response_flags=NR";
    check("service.name=eg.default", &[(lost, "eg/default gateway no_route")]);
    let plain = "server 1 0 ingress component=proxy upstream_cluster=frontend";
    for name in ["edge", "frontend-proxy", "api-gateway", "front-envoy", "door"] {
        check(&format!("service.name={name}"), &[(plain, &format!("{name} gateway"))]);
    }
    for cluster in ["door_http", "backend", "local_service"] {
        let span = format!("server 1 0 ingress component=proxy upstream_cluster={cluster}");
        check("service.name=door", &[(&span, "door inbound")]);
        check("service.name=door outrigger.proxy=gateway", &[(&span, "door gateway")]);
    }
    check("service.name=door outrigger.proxy=sidecar", &[(plain, "door inbound")]);
}

#[test]
fn a_plain_envoy_belongs_to_the_service_in_its_name_or_its_pod() {
    for resource in [
        "service.name=cart",
        "service.name=cart-sidecar",
        "service.name=cart-envoy-proxy",
        "service.name=envoy-cart",
        "service.name=envoy k8s.deployment.name=cart",
        "service.name=unknown_service:envoy k8s.pod.name=cart-7d9c5b6f4-x2k8p",
        "service.name=anything outrigger.service=cart",
    ] {
        check(
            resource,
            &[
                ("client 2 1 router+web+egress component=proxy upstream_cluster=web", "cart inbound"),
                ("server 1 0 ingress component=proxy upstream_cluster=web", "cart inbound"),
                ("client 4 3 router+stock+egress component=proxy upstream_cluster=stock", "cart outbound"),
                ("server 3 9 egress+stock component=proxy upstream_cluster=stock", "cart outbound"),
            ],
        );
    }
    let undirected = "server 1 0 ingress component=proxy upstream_cluster=stock http.url=http://stock/7";
    check("service.name=cart-sidecar", &[(undirected, "cart outbound")]);
    let local = "server 1 0 ingress component=proxy upstream_cluster=local_service";
    check("service.name=frontend-proxy", &[(local, "frontend inbound")]);
}

#[test]
fn a_refusal_of_envoy_is_noted_once_and_at_the_proxy_that_made_it() {
    let denied = "component=proxy http.status_code=403 response_size=19";
    check(
        "service.name=cart.shop",
        &[
            ("client 2 1 router+x+egress component=proxy response_flags=UO", "cart/shop outbound"),
            (
                "server 1 0 egress component=proxy response_flags=UO http.status_code=503",
                "cart/shop outbound circuit_breaker failed",
            ),
            ("server 3 0 x component=proxy response_flags=RL http.status_code=429", "cart/shop inbound rate_limit"),
            (&format!("server 4 0 x {denied}"), "cart/shop inbound unauthorised"),
            (&format!("client 5 0 x {denied}"), "cart/shop outbound"),
            (&format!("server 6 0 egress {denied}"), "cart/shop outbound"),
            (
                "client 7 0 x component=proxy response_code_details=rbac_access_denied[a]",
                "cart/shop outbound unauthorised",
            ),
            ("server 8 0 x component=proxy http.status_code=403 response_size=0", "cart/shop inbound"),
            ("server 9 0 x component=proxy grpc.message=RBAC:+access+denied", "cart/shop inbound unauthorised"),
        ],
    );
}

#[test]
fn a_sidecar_of_linkerd_belongs_to_its_workload() {
    for labels in [
        "linkerd.io/proxy-deployment=cart app.kubernetes.io/instance=release linkerd.io/workload-ns=shop",
        "k8s.deployment.name=cart k8s.namespace.name=shop",
        "host.name=cart-7d9c5b6f4-x2k8p k8s.container.name=linkerd-proxy linkerd.io/workload-ns=shop",
        "host.name=cart-0 linkerd.io/workload-ns=shop",
    ] {
        check(
            &format!("service.name=linkerd-proxy {labels}"),
            &[
                ("client 2 1 / direction=inbound http.status_code=503", "cart/shop inbound failed"),
                ("server 1 0 / direction=inbound http.status_code=503", "cart/shop inbound failed"),
                ("server 3 0 / direction=inbound http.response.status_code=403", "cart/shop inbound unauthorised"),
                ("server 4 0 / direction=outbound http.status_code=503", "cart/shop outbound circuit_breaker failed"),
            ],
        );
    }
    check("service.name=cart-linkerd-proxy", &[("server 1 0 / direction=inbound", "cart inbound")]);
    check("service.name=cart linkerd.io/workload-ns=shop", &[("server 1 0 / direction=inbound", "cart/shop inbound")]);
}

#[test]
fn an_access_log_belongs_to_the_service_of_its_proxy() {
    let istio =
        "log_name=otel_envoy_accesslog cluster_name=cart.shop node_name=sidecar~10.0.0.7~cart-x2k8p.shop~shop.svc";
    check_log(istio, "GET / 200 inbound|80|| 127.0.0.1", "cart/shop inbound");
    check_log(istio, "GET / 200 outbound|80||stock.shop.svc 127.0.0.1", "cart/shop outbound");
    check_log(
        "log_name=access cluster_name=default/eg node_name=envoy-default-eg-x2k8p",
        "GET /",
        "eg/default gateway",
    );
    check_log("log_name=access cluster_name=cart-sidecar node_name=one", "GET /", "cart inbound");
    let container = "k8s.container.name=istio-proxy k8s.namespace.name=shop";
    check_log(
        &format!("{container} service.name=istio-proxy k8s.deployment.name=cart"),
        "outbound|80||x",
        "cart/shop outbound",
    );
    check_log(&format!("{container} k8s.deployment.name=web-istio"), "outbound|80||x", "web-istio/shop gateway");
    check_log("k8s.container.name=cart k8s.deployment.name=cart", "outbound|80||x", "cart app");
    check_log("log_name=syslog service.name=cart.shop", "GET / inbound|80||", "cart.shop app");
}

#[test]
fn copies_of_a_large_resource_and_long_names_stay_within_the_estimate() {
    let resource = format!("service.name={}.shop filler={}", "a".repeat(20_000), "x".repeat(50_000));
    let spans = ["server 1 0 x component=proxy", "client 2 0 x component=proxy response_flags=UH", "client 3 0 x"];
    let batch = decoded(Signal::Spans, &request(Signal::Spans, &resource, &spans.map(span)));
    assert_eq!(batch.streams.len(), 3);
}

mod suite_limits {
    use super::*;
    use std::time::Instant;

    #[test]
    #[ignore = "suite limits"]
    fn the_work_for_a_span_does_not_grow_with_its_parent_or_its_stream() {
        let seconds = |resource: &str, parent: &str| {
            let attempts = (2..5_002).map(|id| span(&format!("client {id} 1 router+x component=proxy")));
            let spans: Vec<String> =
                attempts.chain([span(&format!("server 1 0 x component=proxy {parent}"))]).collect();
            let json = request(Signal::Spans, resource, &spans);
            let start = Instant::now();
            let batch = decoded(Signal::Spans, &json);
            assert!(batch.streams.iter().all(|stream| stream.proxy().is_some()));
            start.elapsed().as_secs_f64()
        };
        let sidecar = "service.name=cart-sidecar";
        let long = "0".repeat(450_000);
        let usual = seconds(sidecar, "");
        for (resource, parent) in [
            (sidecar, format!("http.status_code={long}")),
            (sidecar, format!("http.url=http://{long}")),
            (sidecar, "response_size=1234567890123456789 ".repeat(1_000)),
            (&format!("service.name={long}-sidecar"), format!("upstream_cluster={long} http.url=http://{long}")),
            (sidecar, format!("node_id=sidecar~{long}")),
            (&format!("service.name={long}-linkerd-proxy"), format!("http.status_code={long}")),
        ] {
            let took = seconds(resource, &parent);
            assert!(took < 10.0 * usual + 1.0, "{took} s, usually {usual} s: {resource:.40} {parent:.40}");
        }
    }
}
