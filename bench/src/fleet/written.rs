//! Traces as OTLP requests. Each service sends its spans in a request of its own, and so does its sidecar.
//!
//! Sidecars and the gateway have the names and attributes that Istio gives them by default.
//!
//! Start at [`requests`].

use super::traces::{FleetTraces, Hop, ROUTES, Trace, service_name, service_namespace, version_at};
use crate::workloads::protobuf::{attribute, int, put_bytes, put_fixed64, put_message, put_number, put_text, text};
use std::collections::BTreeMap;

const PATHS: [(&str, &str); ROUTES] = [
    ("GET", "/items/{id}"),
    ("GET", "/items"),
    ("POST", "/items"),
    ("PUT", "/items/{id}"),
    ("GET", "/summary"),
    ("DELETE", "/items/{id}"),
];
/// Each layer of a call begins this much later than the one around it, and ends this much earlier.
const LAYER_NANOS: i64 = 1_000;

/// The spans of one hop, from the outermost in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Layer {
    Client,
    Outbound,
    Inbound,
    Server,
    Function,
}

/// A span, before it is encoded.
pub(super) struct Span<'a> {
    layer: Layer,
    /// The request that it is about.
    hop: &'a Hop,
    /// The hop of the service that sends it.
    sender: &'a Hop,
    parent: Option<u64>,
}

/// Who exports a span: the service, whether it is its proxy, the instance and the version.
type Exporter = (usize, bool, usize, &'static str);

/// Calls `each` with every span of a trace.
pub(super) fn for_each_span(trace: &Trace, has_sidecars: bool, each: &mut dyn FnMut(&Span<'_>)) {
    use Layer::{Client, Function, Inbound, Outbound, Server};
    for hop in &trace.hops {
        let caller = hop.caller.map(|caller| &trace.hops[caller]);
        // Istio's gateway has one span for a request, a client span without a parent.
        let is_from_gateway = has_sidecars && caller.is_some_and(|caller| caller.caller.is_none());
        let layers: &[Layer] = match (caller, has_sidecars) {
            (None, true) => &[],
            (None, false) => &[Server],
            (Some(_), false) => &[Client, Server, Function],
            (Some(_), true) if is_from_gateway => &[Outbound, Inbound, Server, Function],
            (Some(_), true) => &[Client, Outbound, Inbound, Server, Function],
        };
        let mut parent = if is_from_gateway { None } else { caller.map(|caller| hop_span_id(caller, Server)) };
        for layer in layers.iter().copied().filter(|layer| *layer != Function || hop.has_function) {
            let sender = if matches!(layer, Client | Outbound) { caller.unwrap_or(hop) } else { hop };
            each(&Span { layer, hop, sender, parent });
            parent = Some(hop_span_id(hop, layer));
        }
    }
}

fn hop_span_id(hop: &Hop, layer: Layer) -> u64 {
    hop.id.wrapping_mul(2 * layer as u64 + 1).rotate_left(11 * layer as u32) | 1
}

/// The requests that bring these traces.
pub(super) fn requests(fleet: &FleetTraces, traces: impl Iterator<Item = Trace>) -> Vec<Vec<u8>> {
    let mut exported: BTreeMap<Exporter, Vec<u8>> = BTreeMap::new();
    for trace in traces {
        for_each_span(&trace, fleet.has_sidecars, &mut |span| {
            let Hop { service, instance, start, .. } = *span.sender;
            let is_proxy = matches!(span.layer, Layer::Outbound | Layer::Inbound);
            let exporter = (service, is_proxy, instance, version_at(service, start, fleet.hour));
            put_message(exported.entry(exporter).or_default(), 2, &write(&trace.id, span));
        });
    }
    let mut requests: BTreeMap<(usize, bool), Vec<u8>> = BTreeMap::new();
    for (exporter @ (service, is_proxy, ..), spans) in exported {
        let mut scope = Vec::new();
        let mut scope_spans = Vec::new();
        let mut resource_spans = Vec::new();
        put_text(&mut scope, 1, if is_proxy { "envoy" } else { "io.opentelemetry.http" });
        put_message(&mut scope_spans, 1, &scope);
        scope_spans.extend(spans);
        put_message(&mut resource_spans, 1, &resource(exporter));
        put_message(&mut resource_spans, 2, &scope_spans);
        put_message(requests.entry((service, is_proxy)).or_default(), 1, &resource_spans);
    }
    requests.into_values().collect()
}

fn pod_name(service: usize, instance: usize) -> String {
    format!("{}-7d9f6c5b8-{instance:05x}", service_name(service))
}

/// The resource of a service's instance, or of its proxy.
pub(super) fn resource(exporter: Exporter) -> Vec<u8> {
    let (service, is_proxy, instance, version) = exporter;
    let name = service_name(service);
    let namespace = service_namespace(service);
    let mut out = Vec::new();
    let mut put = |key: &str, value: &str| put_message(&mut out, 1, &attribute(key, &text(value)));
    if is_proxy {
        put("service.name", &format!("{name}.{namespace}"));
        put("telemetry.sdk.name", "envoy");
        put("telemetry.sdk.language", "cpp");
    } else {
        put("service.name", &name);
        put("service.version", version);
        put("k8s.namespace.name", namespace);
        put("k8s.pod.name", &pod_name(service, instance));
        put("telemetry.sdk.language", "java");
    }
    out
}

fn write(trace_id: &[u8; 16], span: &Span<'_>) -> Vec<u8> {
    let Span { layer, hop, sender, parent } = *span;
    let (method, route) = PATHS[hop.route];
    let host = format!("{}.{}.svc.cluster.local", service_name(hop.service), service_namespace(hop.service));
    let path = route.replace("{id}", &(hop.id % 200_000).to_string());
    let status = if hop.has_failed { 500 } else { 200 };
    let (name, kind) = match layer {
        Layer::Client => (method.to_owned(), 3),
        Layer::Outbound => (format!("{host}:8080/*"), 3),
        Layer::Inbound => (format!("{host}:8080/*"), 2),
        Layer::Server => (format!("{method} {route}"), 2),
        Layer::Function => (format!("Items.{}", method.to_lowercase()), 1),
    };
    let mut out = Vec::with_capacity(640);
    put_bytes(&mut out, 1, trace_id);
    put_bytes(&mut out, 2, &hop_span_id(hop, layer).to_be_bytes());
    if let Some(parent) = parent {
        put_bytes(&mut out, 4, &parent.to_be_bytes());
    }
    put_text(&mut out, 5, &name);
    put_number(&mut out, 6, kind);
    let inset = LAYER_NANOS * layer as i64;
    // A function ends before the first call of its service begins.
    let end = hop.start + if layer == Layer::Function { inset + hop.duration / 20 } else { hop.duration - inset };
    put_fixed64(&mut out, 7, (hop.start + inset).cast_unsigned());
    put_fixed64(&mut out, 8, end.cast_unsigned());
    let mut put = |key: &str, value: Vec<u8>| put_message(&mut out, 9, &attribute(key, &value));
    match layer {
        Layer::Client | Layer::Server => {
            put("http.request.method", text(method));
            put("server.address", text(&host));
            put("server.port", int(8080));
            put("http.response.status_code", int(status));
            put("thread.id", int(hop.id >> 58));
            if layer == Layer::Client {
                put("url.full", text(&format!("http://{host}:8080{path}")));
            } else {
                put("http.route", text(route));
                put("url.path", text(&path));
            }
        }
        Layer::Outbound | Layer::Inbound => {
            let namespace = service_namespace(sender.service);
            let pod = pod_name(sender.service, sender.instance);
            let node = if sender.service == 0 { "router" } else { "sidecar" };
            let address = format!("10.3.{}.{}", sender.service, sender.instance + 1);
            let cluster =
                if layer == Layer::Inbound { "inbound|8080||".to_owned() } else { format!("outbound|8080||{host}") };
            put("node_id", text(&format!("{node}~{address}~{pod}.{namespace}~{namespace}.svc.cluster.local")));
            put("component", text("proxy"));
            put("upstream_cluster", text(&cluster));
            put("response_flags", text("-"));
            put("istio.canonical_service", text(&service_name(sender.service)));
            put("istio.namespace", text(namespace));
            put("http.method", text(method));
            put("http.url", text(&format!("http://{host}:8080{path}")));
            put("http.status_code", text(&status.to_string()));
        }
        // Half of the services write their values into their statements.
        Layer::Function => {
            let id = if hop.service % 2 == 0 { "$1".to_owned() } else { (hop.id % 200_000).to_string() };
            put("code.function.name", text(&name));
            put("db.system.name", text("postgresql"));
            put("db.namespace", text(service_namespace(hop.service)));
            put(
                "db.query.text",
                text(&format!("SELECT id, name, price, updated_at FROM items_{} WHERE id = {id}", hop.route)),
            );
        }
    }
    if hop.has_failed && layer == Layer::Server {
        put_message(&mut out, 11, &exception(hop, end));
    }
    if hop.has_failed && layer != Layer::Function {
        let mut error = Vec::new();
        put_number(&mut error, 3, 2);
        put_message(&mut out, 15, &error);
    }
    out
}

/// The event of an exception with a stack trace of Java.
fn exception(hop: &Hop, time: i64) -> Vec<u8> {
    let kind = "java.lang.IllegalStateException";
    let message = format!("item {} is locked", hop.id % 200_000);
    let library: String = (0..30)
        .map(|line| format!("\n\tat org.apache.catalina.core.FilterChain.doFilter(FilterChain.java:{line})"))
        .collect();
    let stack = format!("{kind}: {message}\n\tat shop.Items.route{}(Items.java:41){library}", hop.route);
    let mut event = Vec::new();
    put_fixed64(&mut event, 1, time.cast_unsigned());
    put_text(&mut event, 2, "exception");
    for (key, value) in [("exception.type", kind), ("exception.message", &message), ("exception.stacktrace", &stack)] {
        put_message(&mut event, 3, &attribute(key, &text(value)));
    }
    event
}
