//! What services do for a request: one function for each piece of work, which returns when it ended.

use super::emitted::{Emitted, LogRecord, Service, Severity, Span, SpanKind};
use super::incident::{Incident, Incidents, MILLISECOND, POISON_ORDER, POISON_TENANT, SLOW_TENANT};
use super::instance::{Instance, Reading};
use super::machine::STOCK_DATABASES;
use fastrand::Rng;
use serde_json::{Value, json};

/// How work ended.
#[derive(Debug)]
struct WorkOutcome {
    at: i64,
    /// The status and reason of a failure.
    failed: Option<(u16, String)>,
}

impl WorkOutcome {
    fn well(at: i64) -> WorkOutcome {
        WorkOutcome { at, failed: None }
    }

    fn status(&self) -> u16 {
        self.failed.as_ref().map_or(200, |(status, _)| *status)
    }
}

/// Identifies a span by its index among the generated spans.
type SpanIndex = usize;

/// A call from one service to another.
struct Route {
    to: Service,
    method: &'static str,
    /// The name of the server span.
    name: &'static str,
    route: &'static str,
}

const GET_PRODUCT: Route =
    Route { to: Service::Stock, method: "GET", name: "GET /products/{sku}", route: "/products/{sku}" };
const GET_CART: Route = Route { to: Service::Cart, method: "GET", name: "GET /carts/{id}", route: "/carts/{id}" };
const CHECKOUT: Route = Route { to: Service::Checkout, method: "POST", name: "POST /orders", route: "/orders" };
const RESERVE: Route = Route { to: Service::Stock, method: "POST", name: "POST /reservations", route: "/reservations" };
const CHARGE: Route = Route { to: Service::Payment, method: "POST", name: "POST /charges", route: "/charges" };
const GET_INVOICES: Route = Route { to: Service::Checkout, method: "GET", name: "GET /invoices", route: "/invoices" };
const GET_THUMBNAIL: Route =
    Route { to: Service::Thumbs, method: "GET", name: "GET /thumbnails/{sku}", route: "/thumbnails/{sku}" };

/// A dependency that sends no spans itself.
struct Peer {
    name: &'static str,
    attributes: &'static [(&'static str, &'static str)],
}

const READ_CART: Peer = Peer {
    name: "GET cart",
    attributes: &[("db.system.name", "redis"), ("db.operation.name", "GET"), ("server.address", "cache")],
};
const READ_STOCK: Peer = Peer {
    name: "SELECT stock",
    attributes: &[
        ("db.system.name", "postgresql"),
        ("db.namespace", "stock"),
        ("db.operation.name", "SELECT"),
        ("db.query.text", "SELECT quantity FROM stock WHERE sku = $1"),
    ],
};
const WRITE_STOCK: Peer = Peer {
    name: "UPDATE stock",
    attributes: &[
        ("db.system.name", "postgresql"),
        ("db.namespace", "stock"),
        ("db.operation.name", "UPDATE"),
        ("db.query.text", "UPDATE stock SET quantity = quantity - $1 WHERE sku = $2"),
    ],
};
const WRITE_ORDER: Peer = Peer {
    name: "INSERT orders",
    attributes: &[
        ("db.system.name", "postgresql"),
        ("db.namespace", "orders"),
        ("db.operation.name", "INSERT"),
        ("db.query.text", "INSERT INTO orders (id, total) VALUES ($1, $2)"),
        ("server.address", "orders-db"),
    ],
};
const READ_INVOICES: Peer = Peer {
    name: "SELECT invoices",
    attributes: &[
        ("db.system.name", "postgresql"),
        ("db.namespace", "orders"),
        ("db.operation.name", "SELECT"),
        ("db.query.text", INVOICES_QUERY),
        ("server.address", "orders-db"),
    ],
};
const INVOICES_QUERY: &str = "SELECT * FROM invoices WHERE account_id = $1 ORDER BY issued_at DESC";
const CARDS: Peer =
    Peer { name: "POST", attributes: &[("http.request.method", "POST"), ("server.address", "cards.example")] };
const SMTP: Peer = Peer { name: "send", attributes: &[("server.address", "smtp.example")] };

/// The address of the client that exceeds its rate limit.
const CRAWLER: &str = "198.51.100.7";
/// The total number of attempts by the gateway.
const ATTEMPTS: u32 = 5;
/// The network latency between two services.
const LATENCY: i64 = 300_000;
/// The tenants, each with its share of a hundred requests.
const TENANTS: [(&str, u8); 7] =
    [("acme", 31), ("birch", 22), (POISON_TENANT, 16), ("dune", 12), ("ember", 10), ("fjord", 6), (SLOW_TENANT, 3)];

/// An order in the queue, with the context of the span that published it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Message {
    trace_id: u128,
    sent_by: u64,
    order: u64,
    tenant: Option<&'static str>,
    /// How often it was delivered before.
    deliveries: u32,
}

/// A request from outside, and all that follows from it.
pub(super) struct Request<'s> {
    rng: &'s mut Rng,
    emitted: &'s mut Emitted,
    trace_id: u128,
    /// The pod of each service that handles it.
    hosts: u8,
    client: String,
    incidents: Incidents,
    tenant: Option<&'static str>,
    /// A message that its consumer gave back to the queue.
    requeued: Option<Message>,
}

impl<'s> Request<'s> {
    pub(super) fn new(rng: &'s mut Rng, emitted: &'s mut Emitted, incidents: Incidents) -> Request<'s> {
        // An id of all zeros is invalid.
        let trace_id = rng.u128(1..);
        let hosts = rng.u8(..);
        let client = format!("203.0.113.{}", rng.u8(1..255));
        let mut shares = TENANTS.into_iter().flat_map(|(tenant, share)| std::iter::repeat_n(tenant, share.into()));
        let tenant = if incidents.has_tenants() { shares.nth(rng.usize(..100)) } else { None };
        Request { rng, emitted, trace_id, hosts, client, incidents, tenant, requeued: None }
    }

    /// Ends the request. Returns the message that could not be processed, if there was one.
    pub(super) fn requeued(self) -> Option<Message> {
        self.requeued
    }

    /// The queue delivers a message again, in the trace that published it.
    pub(super) fn redeliver(mut self, message: Message, at: i64) -> Option<Message> {
        self.trace_id = message.trace_id;
        self.tenant = message.tenant;
        self.consume(message, at);
        self.requeued
    }

    pub(super) fn list_invoices(&mut self, at: i64) {
        self.serve("GET /invoices", "/invoices", "GET /invoices", at, |request, root, at| {
            request.call(root, &GET_INVOICES, at, |request, span, at| {
                if !(request.tenant == Some(SLOW_TENANT) && request.incidents.is_on(Incident::SlowTenant, at)) {
                    return WorkOutcome::well(request.call_peer(span, &READ_INVOICES, at, 19 * MILLISECOND) + LATENCY);
                }
                let took = request.rng.i64(2_700..3_400) * MILLISECOND;
                request.record_call(span, &READ_INVOICES, at, at + took, None);
                let text = format!("slow query took {} ms: {INVOICES_QUERY}", milliseconds(took));
                request.log(span, at + took, Severity::Warn, text, vec![("server.address", json!("orders-db"))]);
                WorkOutcome::well(at + took + LATENCY)
            })
        });
    }

    pub(super) fn view_product(&mut self, at: i64) {
        let sku = self.rng.u32(1_000..6_000);
        self.serve(
            "GET /products/{sku}",
            "/products/{sku}",
            &format!("GET /products/{sku}"),
            at,
            |request, root, at| {
                let read = request.call(root, &GET_PRODUCT, at, |request, span, at| request.read_stock(span, at, sku));
                if request.incidents.has(Incident::MemoryLeak) {
                    request.fetch_thumbnail(root, read.at + LATENCY)
                } else {
                    read
                }
            },
        );
    }

    /// A crawler asks for a product. It is over its rate limit for two requests of three.
    pub(super) fn crawl(&mut self, at: i64) {
        CRAWLER.clone_into(&mut self.client);
        if self.rng.u8(..3) == 0 {
            return self.view_product(at);
        }
        let request_line = format!("GET /products/{}", self.rng.u32(1_000..6_000));
        self.serve("GET /products/{sku}", "/products/{sku}", &request_line, at, |_, _, at| WorkOutcome {
            at,
            failed: Some((429, String::new())),
        });
    }

    /// The gateway calls an instance of `thumbs`, which refuses the connection while it restarts.
    fn fetch_thumbnail(&mut self, root: SpanIndex, at: i64) -> WorkOutcome {
        let to = GET_THUMBNAIL.to;
        if Reading::at(at, to, self.host(to), self.incidents).process.is_some() {
            return self.call(root, &GET_THUMBNAIL, at, |request, _, at| {
                WorkOutcome::well(at + request.about(12 * MILLISECOND))
            });
        }
        let end = at + 2 * LATENCY;
        let why = "connect ECONNREFUSED thumbs:8080";
        let caller = self.open(Service::Gateway, SpanKind::Client, GET_THUMBNAIL.method, Some(root), at);
        self.set(caller, "http.request.method", GET_THUMBNAIL.method);
        self.set(caller, "server.address", to.name());
        self.set(caller, "error.type", "ECONNREFUSED");
        self.close(caller, end, Some(why.to_owned()));
        self.log(
            root,
            end,
            Severity::Error,
            format!("no thumbnail: {why}"),
            vec![("server.address", json!(to.name()))],
        );
        WorkOutcome { at: end, failed: Some((502, why.to_owned())) }
    }

    pub(super) fn view_cart(&mut self, at: i64) {
        let cart = self.rng.u32(10_000..99_999);
        self.serve("GET /cart", "/cart", "GET /cart", at, |request, root, at| {
            let mut at = at;
            for attempt in 1..=ATTEMPTS {
                let ended = request.call(root, &GET_CART, at, |request, span, at| request.read_cart(span, at, cart));
                let Some((status, _)) = &ended.failed else { return ended };
                let text = format!("cart answered {status}, attempt {attempt} of {ATTEMPTS}");
                request.log(root, ended.at, Severity::Warn, text, vec![("server.address", json!("cart"))]);
                if attempt == ATTEMPTS {
                    return ended;
                }
                at = ended.at + LATENCY;
            }
            WorkOutcome::well(at)
        });
    }

    pub(super) fn order(&mut self, at: i64, order: u64) {
        if self.is_poison(order) {
            // No other incident keeps this order from reaching the queue.
            self.tenant = Some(POISON_TENANT);
            self.incidents = Incidents::new(&[Incident::PoisonMessage]);
        }
        let cart = self.rng.u32(10_000..99_999);
        let items = self.rng.u32(1..5);
        let price = format!("{},{:03} KRW", self.rng.u32(9..240), self.rng.u32(1..10) * 100);
        self.serve("POST /checkout", "/checkout", "POST /checkout", at, |request, root, at| {
            request.call(root, &CHECKOUT, at, |request, span, at| {
                request.log(
                    span,
                    at,
                    Severity::Info,
                    format!("order {order} opened with {items} items, {price}"),
                    order_attributes(order),
                );
                let read =
                    request.call(span, &GET_CART, at + LATENCY, |request, span, at| request.read_cart(span, at, cart));
                let steps = [(&RESERVE, "stock"), (&CHARGE, "payment")];
                let mut ended = WorkOutcome {
                    failed: read.failed.map(|(status, _)| (502, format!("cart answered {status}"))),
                    ..read
                };
                for (route, name) in steps {
                    if ended.failed.is_some() {
                        break;
                    }
                    ended = request.call(span, route, ended.at + LATENCY, |request, span, at| match route.to {
                        Service::Stock => request.reserve(span, at, order, items),
                        _ => request.charge(span, at, order, &price),
                    });
                    ended.failed = ended.failed.map(|(status, _)| (502, format!("{name} answered {status}")));
                }
                if let Some((_, why)) = &ended.failed {
                    request.log(
                        span,
                        ended.at,
                        Severity::Error,
                        format!("order {order} not placed: {why}"),
                        order_attributes(order),
                    );
                    return ended;
                }
                let written = request.call_peer(span, &WRITE_ORDER, ended.at + LATENCY, 4 * MILLISECOND);
                let published = request.publish(span, written + LATENCY, order);
                request.log(span, published, Severity::Info, format!("order {order} placed"), order_attributes(order));
                WorkOutcome::well(published + LATENCY)
            })
        });
    }

    /// What the gateway does for every request.
    fn serve(
        &mut self,
        name: &'static str,
        route: &'static str,
        request_line: &str,
        at: i64,
        work: impl FnOnce(&mut Self, SpanIndex, i64) -> WorkOutcome,
    ) {
        let root = self.open(Service::Gateway, SpanKind::Server, name, None, at);
        let ended = work(self, root, at + LATENCY);
        let status = ended.status();
        let end = ended.at + LATENCY;
        let client = self.client.clone();
        self.set(root, "http.route", route);
        self.set(root, "outrigger.route", name);
        self.set(root, "http.response.status_code", status);
        self.set(root, "client.address", client.as_str());
        // A refusal is no failure of the gateway.
        let error = ended.failed.filter(|(status, _)| *status >= 500).map(|(_, why)| why);
        let severity = if error.is_some() { Severity::Error } else { Severity::Info };
        let text = format!("{request_line} answered {status} in {} ms to {client}", milliseconds(end - at));
        self.log(root, end, severity, text, vec![("http.route", json!(route))]);
        self.close(root, end, error);
    }

    /// One service calls another, which does the work.
    fn call(
        &mut self,
        parent: SpanIndex,
        route: &Route,
        at: i64,
        work: impl FnOnce(&mut Self, SpanIndex, i64) -> WorkOutcome,
    ) -> WorkOutcome {
        let service = self.emitted.spans[parent].service;
        let caller = self.open(service, SpanKind::Client, route.method, Some(parent), at);
        let response = self.open(route.to, SpanKind::Server, route.name, Some(caller), at + LATENCY);
        let ended = work(self, response, at + 2 * LATENCY);
        let status = ended.status();
        for span in [caller, response] {
            self.set(span, "http.request.method", route.method);
            self.set(span, "http.response.status_code", status);
        }
        self.set(caller, "server.address", route.to.name());
        self.set(response, "http.route", route.route);
        self.close(response, ended.at + LATENCY, ended.failed.as_ref().map(|(_, why)| why.clone()));
        self.close(
            caller,
            ended.at + 2 * LATENCY,
            ended.failed.as_ref().map(|(status, _)| format!("answered {status}")),
        );
        WorkOutcome { at: ended.at + 2 * LATENCY, ..ended }
    }

    /// A service calls a dependency that sends no spans. Returns the time when the call ended.
    fn call_peer(&mut self, parent: SpanIndex, peer: &Peer, at: i64, usual: i64) -> i64 {
        let end = at + self.about(usual);
        self.record_call(parent, peer, at, end, None);
        end
    }

    fn record_call(&mut self, parent: SpanIndex, peer: &Peer, at: i64, end: i64, error: Option<String>) -> SpanIndex {
        let service = self.emitted.spans[parent].service;
        let span = self.open(service, SpanKind::Client, peer.name, Some(parent), at);
        for (key, value) in peer.attributes {
            self.set(span, key, *value);
        }
        self.close(span, end, error);
        span
    }

    fn read_stock(&mut self, span: SpanIndex, at: i64, sku: u32) -> WorkOutcome {
        let end = self.query_stock(span, &READ_STOCK, at, 5 * MILLISECOND);
        if self.happens(10) {
            self.log(span, end, Severity::Warn, format!("item {sku} is sold out"), Vec::new());
        }
        WorkOutcome::well(end + LATENCY)
    }

    fn reserve(&mut self, span: SpanIndex, at: i64, order: u64, items: u32) -> WorkOutcome {
        let read = self.query_stock(span, &READ_STOCK, at, 6 * MILLISECOND);
        let written = self.query_stock(span, &WRITE_STOCK, read + LATENCY, 9 * MILLISECOND);
        let text = format!("주문 {order}: 상품 {items}개 예약됨");
        self.log(span, written, Severity::Info, text, vec![("order.id", json!(order))]);
        WorkOutcome::well(written + LATENCY)
    }

    /// Queries one of the stock databases, and logs it if that was slow.
    fn query_stock(&mut self, span: SpanIndex, peer: &Peer, at: i64, usual: i64) -> i64 {
        let database = usize::from(self.rng.bool());
        let is_slow = database == 1 && self.incidents.is_on(Incident::SlowDatabase, at);
        let took = if is_slow { self.rng.i64(900..1_400) * MILLISECOND } else { self.about(usual) };
        let call = self.record_call(span, peer, at, at + took, None);
        let server = vec![("server.address", json!(STOCK_DATABASES[database]))];
        self.set(call, "server.address", STOCK_DATABASES[database]);
        let (severity, text) = if is_slow {
            (Severity::Warn, format!("{} took {} ms, more than 500", peer.name, milliseconds(took)))
        } else {
            (Severity::Debug, format!("{} took {} ms", peer.name, milliseconds(took)))
        };
        self.log(span, at + took, severity, text, server);
        at + took
    }

    fn read_cart(&mut self, span: SpanIndex, at: i64, cart: u32) -> WorkOutcome {
        if !(self.incidents.is_on(Incident::RetryStorm, at) && self.happens(850)) {
            let end = self.call_peer(span, &READ_CART, at, MILLISECOND);
            if self.happens(30) {
                self.log(span, end, Severity::Debug, format!("cart {cart} is not in the cache"), Vec::new());
            }
            return WorkOutcome::well(end + LATENCY);
        }
        let end = at + 250 * MILLISECOND;
        let why = "no connection to the cache in 250 ms: all 64 are in use";
        self.record_call(span, &READ_CART, at, end, Some(why.to_owned()));
        let about = vec![("server.address", json!("cache")), ("exception.type", json!("PoolExhausted"))];
        self.log(span, end, Severity::Error, format!("cart {cart} not read: {why}"), about);
        WorkOutcome { at: end + LATENCY, failed: Some((503, why.to_owned())) }
    }

    fn charge(&mut self, span: SpanIndex, at: i64, order: u64, price: &str) -> WorkOutcome {
        if self.incidents.is_on(Incident::FailingRelease, at) && self.happens(900) {
            let end = at + self.about(3 * MILLISECOND);
            let why = "no rounding rule for KRW";
            let mut attributes = order_attributes(order);
            attributes.push(("exception.type", json!("UnknownCurrency")));
            attributes.push(("exception.stacktrace", json!(STACK)));
            let text = format!("charge of {price} for order {order} failed: {why}");
            self.log(span, end, Severity::Error, text, attributes);
            return WorkOutcome { at: end + LATENCY, failed: Some((500, why.to_owned())) };
        }
        let mut at = at;
        if self.happens(5) {
            let end = at + 400 * MILLISECOND;
            self.record_call(span, &CARDS, at, end, Some("no answer in 400 ms".to_owned()));
            let text = format!("cards.example gave no answer for order {order} in 400 ms, asked again");
            self.log(span, end, Severity::Warn, text, order_attributes(order));
            at = end + LATENCY;
        }
        let end = self.call_peer(span, &CARDS, at, 48 * MILLISECOND);
        if self.happens(20) {
            self.log(
                span,
                end,
                Severity::Warn,
                format!("first card of order {order} declined, second one taken"),
                order_attributes(order),
            );
        }
        self.log(span, end, Severity::Info, format!("charged {price} for order {order}"), order_attributes(order));
        WorkOutcome::well(end + LATENCY)
    }

    /// Publishes an order to the queue, from which the mail service consumes it a little later.
    fn publish(&mut self, span: SpanIndex, at: i64, order: u64) -> i64 {
        let end = at + self.about(MILLISECOND);
        let sent = self.open(Service::Checkout, SpanKind::Producer, "send orders", Some(span), at);
        let taken_at = end + self.about(15 * MILLISECOND);
        self.set_queue(sent, order);
        self.close(sent, end, None);
        let sent_by = self.emitted.spans[sent].id;
        self.consume(Message { trace_id: self.trace_id, sent_by, order, tenant: self.tenant, deliveries: 0 }, taken_at);
        end
    }

    fn consume(&mut self, message: Message, taken_at: i64) {
        let order = message.order;
        let deliveries = message.deliveries + 1;
        let taken = self.open(Service::Mail, SpanKind::Consumer, "process orders", None, taken_at);
        self.emitted.spans[taken].parent = Some(message.sent_by);
        self.set_queue(taken, order);
        if self.is_poison(order) {
            let end = taken_at + self.about(2 * MILLISECOND);
            let why = "the address has no postal code";
            let text = format!("confirmation of order {order} not sent, attempt {deliveries}: {why}");
            let about = vec![("order.id", json!(order)), ("exception.type", json!("TemplateError"))];
            self.log(taken, end, Severity::Error, text, about);
            self.close(taken, end + LATENCY, Some(why.to_owned()));
            self.requeued = Some(Message { deliveries, ..message });
            return;
        }
        let mailed = self.call_peer(taken, &SMTP, taken_at + LATENCY, 80 * MILLISECOND);
        self.log(
            taken,
            mailed,
            Severity::Info,
            format!("confirmation of order {order} sent"),
            vec![("order.id", json!(order))],
        );
        self.close(taken, mailed + LATENCY, None);
    }

    fn is_poison(&self, order: u64) -> bool {
        order == POISON_ORDER && self.incidents.has(Incident::PoisonMessage)
    }

    fn set_queue(&mut self, span: SpanIndex, order: u64) {
        self.set(span, "messaging.system", "rabbitmq");
        self.set(span, "messaging.destination.name", "orders");
        if self.incidents.has_tenants() {
            self.set(span, "order.id", order);
        }
    }

    fn host(&self, service: Service) -> u8 {
        (self.hosts >> (service as u8)) & 1
    }

    fn open(
        &mut self,
        service: Service,
        kind: SpanKind,
        name: &'static str,
        parent: Option<SpanIndex>,
        at: i64,
    ) -> SpanIndex {
        let parent = parent.map(|parent| self.emitted.spans[parent].id);
        let Instance { version, host, .. } = Instance::at(at, service, self.host(service), self.incidents);
        // A service names the tenant where it takes a request or a message.
        let tenant = if matches!(kind, SpanKind::Server | SpanKind::Consumer) { self.tenant } else { None };
        self.emitted.spans.push(Span {
            service,
            host,
            version,
            trace_id: self.trace_id,
            id: self.rng.u64(1..),
            parent,
            name,
            kind,
            start: at,
            end: at,
            attributes: tenant.map(|tenant| ("tenant.id", json!(tenant))).into_iter().collect(),
            error: None,
        });
        self.emitted.spans.len() - 1
    }

    fn set(&mut self, span: SpanIndex, key: &'static str, value: impl Into<Value>) {
        self.emitted.spans[span].attributes.push((key, value.into()));
    }

    fn close(&mut self, span: SpanIndex, end: i64, error: Option<String>) {
        let span = &mut self.emitted.spans[span];
        span.end = end;
        span.error = error;
    }

    fn log(
        &mut self,
        span: SpanIndex,
        time: i64,
        severity: Severity,
        body: String,
        attributes: Vec<(&'static str, Value)>,
    ) {
        let Span { service, host, trace_id, id: span_id, .. } = self.emitted.spans[span];
        let version = self.emitted.spans[span].version.clone();
        self.emitted.records.push(LogRecord {
            service,
            host,
            version,
            trace_id,
            span_id,
            time,
            severity,
            body,
            attributes,
        });
    }

    /// True with a probability of `times` in a thousand.
    fn happens(&mut self, times: u32) -> bool {
        self.rng.u32(0..1_000) < times
    }

    /// A random duration around `usual`: slightly less or more, and occasionally much more.
    fn about(&mut self, usual: i64) -> i64 {
        let slower = if self.happens(40) { 5 } else { 2 };
        usual * self.rng.i64(70..130) * slower / 200
    }
}

/// Returns the attributes of a record about an order.
fn order_attributes(order: u64) -> Vec<(&'static str, Value)> {
    vec![("order.id", json!(order))]
}

const STACK: &str = "UnknownCurrency: no rounding rule for KRW\n  at Money.round (payment/money.ts:41)\n  at \
                     Charge.amount (payment/charge.ts:88)\n  at chargeOrder (payment/charge.ts:141)";

fn milliseconds(nanos: i64) -> i64 {
    (nanos + MILLISECOND / 2) / MILLISECOND
}
