//! Generates the telemetry of a shop with faults: nginx, two instances of `orders`, `stock`, a database, a cache and a queue.

use crate::cause::LEASE_EXPIRED;
use crate::tests::live::LiveTenant;
use crate::tests::scene::{SECOND, line, timed};
use crate::tests::{MILLISECOND, with_resource, with_version};
use basics::Timestamp;
use model::SpanKind::{Client, Consumer, Producer, Server};
use model::{AddedAttribute, Record, TraceId, Value};
use query_testkit::NOW;
use std::collections::BTreeMap;
use std::ops::Range;
use testkit::faulty_disk::Chance;
use testkit::spans::{failed, with};

/// The first calls `stock` and publishes a message, the second reads the cache, and the others read a table each.
pub(super) const ROUTES: [&str; 4] = ["POST /orders", "GET /products/{id}", "GET /orders/{id}", "GET /members"];
pub(super) const EXCEPTIONS: [&str; 4] =
    ["NullPointerException", "IllegalStateException", "ArithmeticException", "ClassCastException"];
const TIMEOUT_MS: i64 = 3_000;
const LEASE_MS: i64 = 10_000;
/// A leak fills the heap this many seconds before its instance hangs.
const HEAP_FULL_SECONDS: i64 = 45;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Trouble {
    Throws {
        route: usize,
        percent: usize,
        exception: usize,
        is_release: bool,
    },
    PoolExhausted,
    StockHangs,
    StockDown,
    StockThrows {
        percent: usize,
    },
    SlowStatement {
        route: usize,
    },
    CacheEmptied,
    InstanceKilled,
    HeapLeaks,
    LeasesExpire,
    ConsumerStops,
    PoisonMessage,
    /// No fault: new instances replace the old ones.
    Rollout,
    /// No fault: one instance takes all requests.
    ScaleDown,
}

#[derive(Debug, Clone)]
pub(super) struct Injection {
    pub(super) trouble: Trouble,
    pub(super) seconds: Range<i64>,
}

#[derive(Debug, Clone)]
pub(super) struct Plan {
    pub(super) requests_per_second: usize,
    /// Otherwise spans and log records do not say why they failed.
    pub(super) has_exceptions: bool,
    /// `stock` gives up a statement when its caller does. Otherwise its spans arrive when the fault ends.
    pub(super) does_stock_cancel: bool,
    /// nginx tries the other instance when one refuses the connection.
    pub(super) does_nginx_retry: bool,
    pub(super) injections: Vec<Injection>,
}

pub(super) struct Shop<'a> {
    plan: &'a Plan,
    chance: Chance,
    second: i64,
    /// The id and the start of the present trace.
    trace: u128,
    start: i64,
    /// Records by the second in which they reach the collector.
    in_transit: BTreeMap<i64, Vec<Record>>,
    backlog: u32,
    dead_letters: u32,
}

/// The time of a second of the plan. Cells do not begin with it.
pub(super) fn time(second: i64) -> Timestamp {
    Timestamp(NOW.0 + (second - 20_007) * SECOND)
}

impl Shop<'_> {
    pub(super) fn new(plan: &Plan, seed: u64) -> Shop<'_> {
        Shop {
            plan,
            chance: Chance::new(seed),
            second: 0,
            trace: 0,
            start: 0,
            in_transit: BTreeMap::new(),
            backlog: 0,
            dead_letters: 0,
        }
    }

    /// Runs up to a second, and sends what has arrived by then.
    pub(super) fn run_until(&mut self, end: i64, tenant: &mut LiveTenant) {
        while self.second < end {
            // The early part of a long calm only serves to widen the cells.
            let is_early = self.second < self.plan.injections[0].seconds.start - 600;
            for _ in 0..self.plan.requests_per_second.div_ceil(if is_early { 8 } else { 1 }) {
                self.trace += 1;
                self.start = time(self.second).0 + self.below(1_000) * MILLISECOND;
                self.request();
            }
            self.retry_poison_message();
            if !self.has(Trouble::ConsumerStops) && !self.has(Trouble::LeasesExpire) {
                self.backlog /= 2;
            }
            if self.second % 15 == 0 {
                self.report_metrics(tenant);
            }
            self.second += 1;
        }
        let later = self.in_transit.split_off(&end);
        tenant.send(std::mem::replace(&mut self.in_transit, later).into_values().flatten().collect());
    }

    fn below(&mut self, limit: u64) -> i64 {
        (self.chance.number() % limit).cast_signed()
    }

    fn active(&self) -> Vec<Injection> {
        self.plan.injections.iter().filter(|injection| injection.seconds.contains(&self.second)).cloned().collect()
    }

    fn find(&self, trouble: Trouble) -> Option<Range<i64>> {
        self.active().into_iter().find(|injection| injection.trouble == trouble).map(|injection| injection.seconds)
    }

    fn has(&self, trouble: Trouble) -> bool {
        self.find(trouble).is_some()
    }

    /// Adds a record to the present trace. Its exporter sends a batch every five seconds.
    fn emit(&mut self, mut record: Record) {
        record.position.time.0 += self.start;
        if record.trace_id.is_some() {
            record.trace_id = TraceId::new(self.trace.to_be_bytes());
        }
        let end = record.position.time.0 + record.span.map_or(0, |span| span.duration_nanos);
        let phase = i64::try_from(record.stream.service().map_or(0, str::len) % 5).unwrap();
        let arrival = ((end - time(0).0) / SECOND + 5 - phase) / 5 * 5 + phase;
        self.in_transit.entry(arrival).or_default().push(record);
    }

    /// The id of the first or the second instance of `orders`, and its version. Each start gives it a new id.
    fn instance(&self, number: usize) -> (String, String) {
        let mut starts = 0;
        let mut version = 1;
        for Injection { trouble, seconds } in &self.plan.injections {
            let has_begun = usize::from(self.second >= seconds.start);
            let has_ended = usize::from(self.second >= seconds.end);
            match trouble {
                Trouble::Throws { is_release: true, .. } => version += has_begun + has_ended,
                Trouble::Rollout => starts += if number == 0 { has_begun } else { has_ended },
                Trouble::InstanceKilled | Trouble::HeapLeaks | Trouble::ScaleDown => starts += number * has_ended,
                _ => {}
            }
        }
        (format!("orders-{number}-{starts}"), format!("1.{version}"))
    }

    fn is_hung(&self) -> bool {
        self.find(Trouble::HeapLeaks).is_some_and(|seconds| self.second >= seconds.start + HEAP_FULL_SECONDS)
    }

    fn request(&mut self) {
        let route = self.chance.index(ROUTES.len());
        let mut instance = if self.has(Trouble::ScaleDown) { 0 } else { self.chance.index(2) };
        if instance == 1 && self.is_hung() {
            self.log_upstream(
                "upstream timed out (110: Connection timed out) while reading response header from upstream",
            );
            return self.log_access(route, 504);
        }
        if instance == 1 && self.has(Trouble::InstanceKilled) {
            self.log_upstream("connect() failed (111: Connection refused) while connecting to upstream");
            if !self.plan.does_nginx_retry {
                return self.log_access(route, 502);
            }
            instance = 0;
        }
        let mut records = Vec::new();
        let error = self.handle(route, &mut records).err();
        let ends =
            records.iter().map(|record| record.position.time.0 + record.span.map_or(0, |span| span.duration_nanos));
        let took = if self.has(Trouble::PoolExhausted) {
            2_000
        } else {
            ends.max().unwrap_or(0) / MILLISECOND + 20 + self.below(20)
        };
        records.push(self.with_error(timed(Server, "orders", ROUTES[route], 1, 0, 0, took), error));
        if let Some(error) = error {
            let mut logged = line("orders", 1, 17, "Servlet.service() for servlet [dispatcherServlet] threw exception");
            logged.position.time.0 = (took - 1) * MILLISECOND;
            if self.plan.has_exceptions {
                logged = with(with(logged, "exception.type", &format!("java.{error}")), "exception.message", "no luck");
            }
            records.push(logged);
        }
        let (id, version) = self.instance(instance);
        for record in records {
            self.emit(with_resource("service.instance.id", &id, with_version(&version, record)));
        }
        self.log_access(route, if error.is_some() { 500 } else { 200 });
    }

    /// Adds the calls of a request, and returns the type of its exception.
    fn handle(&mut self, route: usize, calls: &mut Vec<Record>) -> Result<(), &'static str> {
        if self.has(Trouble::PoolExhausted) {
            return Err("SQLTransientConnectionException");
        }
        // One draw decides for all faults, so that each gets exactly its share.
        let mut draw = self.chance.index(100);
        for injection in self.active() {
            if let Trouble::Throws { route: broken, percent, exception, .. } = injection.trouble
                && broken == route
            {
                draw = draw.checked_sub(percent).ok_or(EXCEPTIONS[exception])?;
            }
        }
        if self.chance.once_in(500) {
            return Err("OptimisticLockException");
        }
        match route {
            0 => {
                self.call_stock(calls)?;
                self.publish();
            }
            1 => {
                calls.push(with(timed(Client, "orders", "GET", 2, 1, 1, 1), "db.system.name", "redis"));
                let is_cold = self.below(60) > self.second;
                if self.has(Trouble::CacheEmptied) || is_cold || self.chance.once_in(40) {
                    calls.push(statement("orders", "SELECT products", 1, 115 + self.below(10)));
                }
            }
            _ => {
                let took = if self.has(Trouble::SlowStatement { route }) { 700 } else { 2 } + self.below(4);
                calls.push(statement("orders", if route == 2 { "SELECT orders" } else { "SELECT members" }, 1, took));
            }
        }
        Ok(())
    }

    fn call_stock(&mut self, calls: &mut Vec<Record>) -> Result<(), &'static str> {
        let call = |took| {
            with(
                with(timed(Client, "orders", "POST", 2, 1, 1, took), "server.address", "10.0.0.7"),
                "server.port",
                "8080",
            )
        };
        let response = |took| timed(Server, "stock", "POST /reserve", 3, 2, 2, took);
        if self.has(Trouble::StockDown) {
            calls.push(self.with_error(call(1), Some("ConnectException")));
            return Err("ConnectException");
        }
        if let Some(seconds) = self.find(Trouble::StockHangs) {
            let error = self.plan.does_stock_cancel.then_some("CancellationException");
            let took = if error.is_some() { TIMEOUT_MS } else { ((seconds.end - self.second) * 1_000).max(TIMEOUT_MS) };
            self.emit(self.with_error(response(took + 2), error));
            self.emit(self.with_error(statement("stock", "UPDATE stock", 3, took), error));
            calls.push(self.with_error(call(TIMEOUT_MS), Some("SocketTimeoutException")));
            return Err("SocketTimeoutException");
        }
        let draw = self.chance.index(100);
        if self
            .active()
            .iter()
            .any(|injection| matches!(injection.trouble, Trouble::StockThrows { percent } if draw < percent))
        {
            self.emit(self.with_error(response(2), Some("IndexOutOfBoundsException")));
            calls.push(failed(with(call(4), "http.response.status_code", "500")));
            return Err("HttpServerErrorException");
        }
        let took = 2 + self.below(4);
        self.emit(response(took + 2));
        self.emit(statement("stock", "UPDATE stock", 3, took));
        calls.push(with(call(took + 4), "http.response.status_code", "200"));
        Ok(())
    }

    fn publish(&mut self) {
        self.emit(in_topic(timed(Producer, "outrigger", "send orders", 5, 1, 12, 1)));
        if self.has(Trouble::ConsumerStops) {
            self.backlog += 1;
        } else if self.has(Trouble::LeasesExpire) {
            self.backlog += 1;
            self.emit(with_added(
                failed(self.delivery(6, LEASE_MS)),
                AddedAttribute::StatusMessage,
                text(LEASE_EXPIRED),
            ));
        } else {
            self.consume(6, None);
        }
    }

    fn delivery(&self, id: u8, took: i64) -> Record {
        let span = in_topic(timed(Consumer, "outrigger", "process orders", id, 1, 14, took));
        let span = with(span, "messaging.destination.subscription.name", "shipping");
        with(span, "messaging.message.id", &format!("m-{}", self.trace))
    }

    fn consume(&mut self, id: u8, error: Option<&str>) {
        let mut delivery = self.delivery(id, 12);
        if error.is_some() {
            delivery = with_added(failed(delivery), AddedAttribute::StatusMessage, text("value too long"));
        }
        self.emit(delivery);
        self.emit(self.with_error(in_topic(timed(Consumer, "shipping", "process orders", id + 1, 1, 15, 9)), error));
        let insert =
            with(timed(Client, "shipping", "INSERT parcels", id + 2, id + 1, 16, 3), "db.system.name", "postgresql");
        self.emit(self.with_error(insert, error));
    }

    /// A poison message is tried every twelve seconds, and becomes a dead letter when its time is over.
    fn retry_poison_message(&mut self) {
        let Some(seconds) = self.find(Trouble::PoisonMessage) else { return };
        let left = seconds.end - 1 - self.second;
        if left % 12 == 0 {
            let trace = std::mem::replace(&mut self.trace, 1_000_000_000 + u128::from(self.dead_letters));
            self.consume(10 + 3 * u8::try_from(left / 12).unwrap(), Some("PSQLException"));
            self.trace = trace;
        }
        self.dead_letters += u32::from(left == 0);
    }

    /// Spring wraps the exceptions of requests, and not those of calls.
    fn with_error(&self, span: Record, error: Option<&str>) -> Record {
        let Some(error) = error else { return span };
        if !self.plan.has_exceptions {
            return failed(span);
        }
        let mut kind = format!("java.{error}");
        let mut stack = format!("{kind}: no luck\n\tat shop.Orders.run(Orders.java:7)");
        if span.span.is_some_and(|span| span.kind == Server) {
            kind = "jakarta.servlet.ServletException".to_owned();
            stack = format!("{kind}: failed\n\tat shop.Orders.run(Orders.java:7)\nCaused by: {stack}");
        }
        let fields = [("exception.type", &*kind), ("exception.message", "no luck"), ("exception.stacktrace", &stack)];
        let attributes = Value::Map(fields.map(|(key, value)| (key.into(), text(value))).into());
        let event = Value::Map(vec![("name".into(), text("exception")), ("attributes".into(), attributes)]);
        with_added(failed(span), AddedAttribute::Events, Value::Array(vec![event]))
    }

    fn log_access(&mut self, route: usize, status: u16) {
        let request = ROUTES[route].replace("{id}", &self.below(900).to_string());
        let logged = line(
            "nginx",
            0,
            if status == 200 { 9 } else { 17 },
            &format!("10.0.0.1 - - \"{request} HTTP/1.1\" {status} 12"),
        );
        let logged = with(with(logged, "status", &status.to_string()), "path", request.split_once(' ').unwrap().1);
        self.emit(Record { trace_id: None, ..logged });
    }

    fn log_upstream(&mut self, message: &str) {
        self.emit(Record { trace_id: None, ..line("nginx", 0, 17, message) });
    }

    fn report_metrics(&self, tenant: &LiveTenant) {
        let now = time(self.second);
        let counts = [
            ("outrigger_queue_depth_messages", self.backlog),
            ("outrigger_queue_dead_lettered_messages_total", self.dead_letters),
        ];
        for (name, value) in counts {
            tenant.add_sample(
                &[("__name__", name), ("subscription", "shipping"), ("topic", "orders")],
                now,
                value.into(),
            );
        }
        // A scraped target has its address as its name, and is dropped when its instance is replaced.
        for number in 0..2 {
            let address = format!("{}:8080", self.instance(number).0);
            tenant.add_sample(
                &[("__name__", "up"), ("job", "orders"), ("instance", &address)],
                now,
                f64::from(number == 0 || !self.is_hung()),
            );
        }
        let is_alone = self.is_hung() || self.has(Trouble::InstanceKilled) || self.has(Trouble::ScaleDown);
        for number in 0..2 - usize::from(is_alone) {
            let heap = if number == 1 && self.has(Trouble::HeapLeaks) { 0.99 } else { 0.4 };
            let waiters = if self.has(Trouble::PoolExhausted) { 6.0 } else { 0.0 };
            for (name, value) in [("jvm_memory_usage_after_gc", heap), ("hikaricp_connections_pending", waiters)] {
                tenant.add_sample(
                    &[("__name__", name), ("job", "orders"), ("instance", &self.instance(number).0)],
                    now,
                    value,
                );
            }
        }
    }
}

fn statement(service: &str, name: &str, parent: u8, took: i64) -> Record {
    with(with(timed(Client, service, name, 4, parent, 3, took), "db.system.name", "postgresql"), "db.query.text", name)
}

fn in_topic(span: Record) -> Record {
    with(with(span, "messaging.system", "outrigger"), "messaging.destination.name", "orders")
}

fn text(text: &str) -> Value {
    Value::Str(text.into())
}

fn with_added(mut span: Record, attribute: AddedAttribute, value: Value) -> Record {
    span.attributes.push((attribute.key().into(), value));
    if let Some(fields) = &mut span.span {
        fields.added = fields.added.with(attribute);
    }
    span
}
