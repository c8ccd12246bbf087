//! Traces as OTLP requests: ten attributes a span, and an event where something broke.
//!
//! The spans of a trace arrive in several requests, since each agent sends those of the services beside it.
//!
//! Start at [`requests`].

use super::services::{SERVICES, Service};
use super::traces::{Fate, Span, Trace, Work};
use crate::fleet::protobuf::{
    attribute, double, int, put_bytes, put_fixed32, put_fixed64, put_message, put_number, put_text, text,
};
use crate::fleet::random::Random;

/// Agents; each sends the spans of every fourth service.
const AGENTS: usize = 4;
/// Instances of each service.
const INSTANCES: usize = 5;
/// Users, some far more often than others.
const USERS: usize = 1_000_000;
/// Attributes of a span.
pub(super) const ATTRIBUTES: usize = 10;
const BROWSERS: [&str; 4] = [
    "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/142.0 Safari/537.36",
    "Mozilla/5.0 (iPhone; CPU iPhone OS 19_1 like Mac OS X) AppleWebKit/605.1.15 Version/19.1 Mobile Safari/604.1",
    "Mozilla/5.0 (X11; Linux x86_64; rv:145.0) Gecko/20100101 Firefox/145.0",
    "shop-app/7.12 (Android 16)",
];
const FAILURES: [(&str, &str); 4] = [
    ("TimeoutError", "no answer within 2000 ms"),
    ("ConnectionRefused", "connection refused by 10.3.0.17:5432"),
    ("IllegalState", "the order was confirmed already"),
    ("OutOfStock", "the last piece has been reserved by somebody else"),
];

/// The requests that bring these traces.
pub(super) fn requests(traces: &[Trace]) -> Vec<Vec<u8>> {
    // Scopes of spans by service and instance.
    let mut scopes = vec![Vec::new(); SERVICES.len() * INSTANCES];
    for trace in traces {
        let mut random = Random::new(u64::from(trace.id[3]) << 32 | trace.spans[0].id);
        let user = random.skewed(USERS);
        let instance = random.pick(INSTANCES);
        for span in &trace.spans {
            let parent = span.parent.map(|parent| trace.spans[parent].id);
            let written = write(&trace.id, span, parent, user);
            put_message(&mut scopes[span.service * INSTANCES + (instance + span.service) % INSTANCES], 2, &written);
        }
    }
    let mut requests = vec![Vec::new(); AGENTS];
    for (index, spans) in scopes.iter().enumerate().filter(|(_, spans)| !spans.is_empty()) {
        let number = index / INSTANCES;
        let service = &SERVICES[index / INSTANCES];
        let mut scope = Vec::new();
        put_text(&mut scope, 1, &format!("io.opentelemetry.{}", service.language));
        put_text(&mut scope, 2, "2.21.0");
        let mut scope_spans = Vec::with_capacity(spans.len() + 64);
        put_message(&mut scope_spans, 1, &scope);
        scope_spans.extend_from_slice(spans);
        let mut resource_spans = Vec::with_capacity(spans.len() + 512);
        put_message(&mut resource_spans, 1, &resource(service, index % INSTANCES));
        put_message(&mut resource_spans, 2, &scope_spans);
        put_message(&mut requests[number % AGENTS], 1, &resource_spans);
    }
    requests.retain(|request| !request.is_empty());
    requests
}

fn resource(service: &Service, instance: usize) -> Vec<u8> {
    let mut out = Vec::new();
    let pod = format!("{}-7d9f6c5b8-{instance:05x}", service.name);
    for (key, value) in [
        ("service.name", service.name),
        ("service.namespace", service.namespace),
        ("service.version", "3.14.1"),
        ("service.instance.id", &pod),
        ("k8s.pod.name", &pod),
        ("host.name", &format!("node-{:02}", (instance * 7 + service.name.len()) % 20)),
        ("deployment.environment.name", "production"),
        ("telemetry.sdk.language", service.language),
    ] {
        put_message(&mut out, 1, &attribute(key, &text(value)));
    }
    out
}

/// The name of a span.
fn name(span: &Span) -> String {
    let service = &SERVICES[span.service];
    match span.work {
        Work::Serve(route) => format!("{} {}", service.routes[route].0, service.routes[route].1),
        Work::Call { service, route } => SERVICES[service].routes[route].0.to_owned(),
        Work::Query(query) => format!("{} {}", service.store.queries[query].0, service.store.queries[query].1),
        Work::Compute(function) => service.functions[function].to_owned(),
    }
}

fn write(trace_id: &[u8; 16], span: &Span, parent: Option<u64>, user: usize) -> Vec<u8> {
    let mut random = Random::new(span.id);
    let mut out = Vec::with_capacity(640);
    put_bytes(&mut out, 1, trace_id);
    put_bytes(&mut out, 2, &span.id.to_be_bytes());
    if let Some(parent) = parent {
        put_bytes(&mut out, 4, &parent.to_be_bytes());
    }
    put_text(&mut out, 5, &name(span));
    let kind = match span.work {
        Work::Compute(_) => 1,
        Work::Serve(_) => 2,
        Work::Call { .. } | Work::Query(_) => 3,
    };
    put_number(&mut out, 6, kind);
    put_fixed64(&mut out, 7, u64::try_from(span.start).unwrap_or(0));
    put_fixed64(&mut out, 8, u64::try_from(span.start + span.duration).unwrap_or(0));
    let mut attributes = Attributes { out: &mut out, count: 0 };
    match span.work {
        Work::Serve(route) => serve(&mut attributes, span, route, user, &mut random),
        Work::Call { service, route } => call(&mut attributes, span, service, route, &mut random),
        Work::Query(query) => ask(&mut attributes, span, query, &mut random),
        Work::Compute(function) => compute(&mut attributes, span, function, user, &mut random),
    }
    assert_eq!(attributes.count, ATTRIBUTES, "attributes of {span:?}");
    let failure = FAILURES[random.pick(FAILURES.len())];
    if span.fate == Fate::Broke {
        let (kind, message) = failure;
        put_message(&mut out, 11, &exception(span, kind, message));
    }
    if span.fate != Fate::Fine {
        let mut status = Vec::new();
        if span.fate == Fate::Broke {
            put_text(&mut status, 2, failure.1);
        }
        put_number(&mut status, 3, 2);
        put_message(&mut out, 15, &status);
    }
    // Sampled, and whether the parent is elsewhere is known.
    put_fixed32(&mut out, 16, 0x101);
    out
}

fn exception(span: &Span, kind: &str, message: &str) -> Vec<u8> {
    let service = &SERVICES[span.service];
    let mut event = Vec::new();
    put_fixed64(&mut event, 1, u64::try_from(span.start + span.duration).unwrap_or(0));
    put_text(&mut event, 2, "exception");
    put_message(&mut event, 3, &attribute("exception.type", &text(kind)));
    put_message(&mut event, 3, &attribute("exception.message", &text(message)));
    let frames: String = service.functions.iter().map(|function| format!("\n    at {function} (line 117)")).collect();
    put_message(&mut event, 3, &attribute("exception.stacktrace", &text(&format!("{kind}: {message}{frames}"))));
    event
}

struct Attributes<'a> {
    out: &'a mut Vec<u8>,
    count: usize,
}

impl Attributes<'_> {
    fn put(&mut self, key: &str, value: &[u8]) {
        put_message(self.out, 9, &attribute(key, value));
        self.count += 1;
    }
}

fn span_status(span: &Span, method: &str) -> u64 {
    match (span.fate, method) {
        (Fate::Fine, "POST") => 201,
        (Fate::Fine, _) => 200,
        (Fate::Broke, _) => 500,
        (Fate::Suffered, _) => 502,
    }
}

fn serve(attributes: &mut Attributes<'_>, span: &Span, route: usize, user: usize, random: &mut Random) {
    let service = &SERVICES[span.service];
    let (method, route) = service.routes[route];
    let browser = BROWSERS[user % BROWSERS.len()];
    attributes.put("http.request.method", &text(method));
    attributes.put("http.route", &text(route));
    attributes.put("url.path", &text(&route.replace("{id}", &random.pick(200_000).to_string())));
    attributes.put("url.scheme", &text("https"));
    attributes.put("server.address", &text(service.name));
    attributes.put("client.address", &text(&format!("10.{}.{}.{}", random.pick(4), user % 256, random.pick(32))));
    attributes.put("user_agent.original", &text(if span.parent.is_none() { browser } else { "okhttp/5.3.0" }));
    attributes.put("http.response.status_code", &int(span_status(span, method)));
    attributes.put("user.id", &text(&format!("user-{user:06}")));
    attributes.put("thread.id", &int(random.pick(64) as u64));
}

fn call(attributes: &mut Attributes<'_>, span: &Span, service: usize, route: usize, random: &mut Random) {
    let callee = SERVICES[service].name;
    let (method, route) = SERVICES[service].routes[route];
    let path = route.replace("{id}", &random.pick(200_000).to_string());
    attributes.put("http.request.method", &text(method));
    attributes.put("url.full", &text(&format!("http://{callee}:8080{path}")));
    attributes.put("server.address", &text(callee));
    attributes.put("server.port", &int(8080));
    attributes.put("network.peer.address", &text(&format!("10.3.0.{}", random.pick(INSTANCES) + service * 8)));
    attributes.put("network.protocol.version", &text("1.1"));
    attributes.put("http.response.status_code", &int(span_status(span, method)));
    attributes.put("http.request.resend_count", &int(u64::from(random.pick(100) == 0)));
    attributes.put("http.response.body.size", &int(random.skewed(60_000) as u64));
    attributes.put("thread.id", &int(random.pick(64) as u64));
}

fn ask(attributes: &mut Attributes<'_>, span: &Span, query: usize, random: &mut Random) {
    let store = &SERVICES[span.service].store;
    let (operation, collection, query) = store.queries[query];
    attributes.put("db.system.name", &text(store.system));
    attributes.put("db.namespace", &text(store.namespace));
    attributes.put("db.operation.name", &text(operation));
    attributes.put("db.collection.name", &text(collection));
    attributes.put("db.query.text", &text(query));
    attributes.put("db.response.returned_rows", &int(random.skewed(50) as u64));
    attributes.put("server.address", &text(store.host));
    attributes.put("server.port", &int(store.port));
    attributes.put("db.client.connection.pool.name", &text(SERVICES[span.service].name));
    attributes.put("thread.id", &int(random.pick(64) as u64));
}

fn compute(attributes: &mut Attributes<'_>, span: &Span, function: usize, user: usize, random: &mut Random) {
    let service = &SERVICES[span.service];
    attributes.put("code.function.name", &text(service.functions[function]));
    attributes.put("code.file.path", &text(&format!("src/{}/{function}", service.name)));
    attributes.put("code.line.number", &int(40 + 17 * function as u64));
    attributes.put("user.id", &text(&format!("user-{user:06}")));
    attributes.put("items.count", &int(random.skewed(40) as u64));
    attributes.put("items.total", &double(random.skewed(50_000) as f64 / 100.0));
    attributes.put("cache.hit", &text(["true", "false"][random.pick(2)]));
    attributes.put("feature.variant", &text(["control", "a", "b"][user % 3]));
    attributes.put("worker.queue", &text(["fast", "slow"][random.pick(2)]));
    attributes.put("thread.id", &int(random.pick(64) as u64));
}
