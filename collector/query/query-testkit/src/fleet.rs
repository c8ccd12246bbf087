//! Generates the spans of a fleet with every mix of SDKs and proxies, and counts its requests and calls.

use crate::{NOW, TENANT, text};
use basics::Timestamp;
use model::{Record, Signal, SpanId, SpanKind, Stream, TraceId};
use record_store::{NewRecords, PartSettings, RecordStore, Snapshot};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use testkit::faulty_disk::{Chance, FaultyDisk};
use testkit::spans::{failed, span, to_span_batch, with, with_kind};

/// A second in nanoseconds.
pub const SECOND: i64 = 1_000_000_000;
/// A millisecond in nanoseconds.
pub const MILLISECOND: i64 = 1_000_000;
/// The time of the first trace, an hour before [`NOW`].
pub const START: i64 = NOW.0 - 3_600 * SECOND;

/// A service: its label, its name and namespace, and whether it has an SDK and a sidecar.
#[derive(Debug, Clone, Copy)]
struct Service {
    label: &'static str,
    name: &'static str,
    namespace: &'static str,
    has_sdk: bool,
    has_sidecar: bool,
}

const SERVICES: [Service; 5] = [
    Service { label: "cart.shop", name: "cart", namespace: "shop", has_sdk: true, has_sidecar: true },
    Service { label: "cart.admin", name: "cart", namespace: "admin", has_sdk: false, has_sidecar: true },
    Service { label: "pay", name: "pay", namespace: "shop", has_sdk: true, has_sidecar: false },
    Service { label: "stock", name: "stock", namespace: "shop", has_sdk: false, has_sidecar: true },
    Service { label: "users", name: "users", namespace: "shop", has_sdk: true, has_sidecar: true },
];

/// Requests, errors and refusals of each node (`"pay"`) and edge (`"pay > stock"`).
pub type Counts = BTreeMap<String, [u64; 3]>;

/// The generator, and what it has generated.
pub struct Fleet {
    chance: Chance,
    /// All spans so far.
    pub spans: Vec<Record>,
    /// The counts that a query over all spans must return.
    pub counts: Counts,
    /// The trace of the next span.
    pub trace: u64,
    /// The start of the latest span, in nanoseconds.
    pub time: i64,
    /// From this time on the database of `users` is slow.
    slow_from: i64,
}

impl Fleet {
    /// Generates this many traces, spread over an hour.
    pub fn new(seed: u64, traces: u64) -> Fleet {
        let chance = Chance::new(seed);
        let slow_from = START + 2_400 * SECOND;
        let mut fleet = Fleet { chance, spans: Vec::new(), counts: Counts::new(), trace: 0, time: 0, slow_from };
        for trace in 0..traces {
            fleet.trace = trace + 1;
            fleet.time = START + (trace * 3_600 / traces).cast_signed() * SECOND;
            fleet.request();
        }
        fleet
    }

    fn one_in(&mut self, cases: u64) -> bool {
        self.chance.number().is_multiple_of(cases)
    }

    fn count(&mut self, what: String, is_error: bool, is_refused: bool) {
        let [requests, errors, refused] = self.counts.entry(what).or_default();
        *requests += 1;
        *errors += u64::from(is_error);
        *refused += u64::from(is_refused);
    }

    /// Adds a span, and returns its id.
    pub fn add(&mut self, name: &str, namespace: &str, role: &str, parent: u64, record: Record) -> u64 {
        // The SDK of a service with a unique name need not state its namespace.
        let namespace = if role.is_empty() && name != "cart" { "" } else { namespace };
        let resource = [("service.name", name), ("k8s.namespace.name", namespace), ("outrigger.proxy", role)];
        let resource = resource.into_iter().filter(|(_, value)| !value.is_empty());
        let resource = resource.map(|(key, value)| (key.into(), text(value))).collect();
        let id = self.spans.len() as u64 + 1;
        let mut record = Record { stream: Arc::new(Stream { resource, ..Stream::default() }), ..record };
        record.trace_id = TraceId::new(u128::from(self.trace).to_be_bytes());
        record.span_id = SpanId::new(id.to_be_bytes());
        record.span.as_mut().unwrap().parent_span_id = SpanId::new(parent.to_be_bytes());
        self.spans.push(record);
        id
    }

    /// Makes a span of random duration that starts a millisecond after the previous one.
    pub fn span(&mut self, kind: SpanKind, name: &str, is_error: bool) -> Record {
        self.time += MILLISECOND;
        let nanos = MILLISECOND + (self.chance.number() % 9_000_000).cast_signed();
        let record = with_kind(kind, span("", name, (1, 1, 0), self.time, nanos));
        if is_error { failed(record) } else { record }
    }

    fn request(&mut self) {
        // Some requests bring the id of a span that is never sent.
        let parent = if self.one_in(3) { u64::MAX } else { 0 };
        let callee = usize::try_from(self.chance.number() % 3).unwrap();
        let is_error = self.one_in(20);
        let record = self.span(SpanKind::Client, "route", is_error);
        let call = self.add("gateway", "edge", "gateway", parent, record);
        self.count("gateway".into(), is_error, false);
        self.count(format!("gateway > {}", SERVICES[callee].label), is_error, false);
        self.serve(callee, call, is_error);
    }

    fn serve(&mut self, number: usize, mut parent: u64, is_error: bool) {
        let service = SERVICES[number];
        self.count(service.label.into(), is_error, false);
        for (role, is_there) in [("inbound", service.has_sidecar), ("", service.has_sdk)] {
            if is_there {
                let record = self.span(SpanKind::Server, "GET /", is_error);
                parent = self.add(service.name, service.namespace, role, parent, record);
            }
        }
        if service.label == "users" {
            let mut query = with(self.span(SpanKind::Client, "SELECT", false), "db.system", "postgresql");
            query.span.as_mut().unwrap().duration_nanos *= if self.time >= self.slow_from { 200 } else { 1 };
            self.add(service.name, service.namespace, "", parent, query);
            self.count("users > postgresql".into(), false, false);
            return self.count("postgresql".into(), false, false);
        }
        if service.label == "pay" && self.one_in(2) {
            let record = with(self.span(SpanKind::Producer, "send", false), "messaging.system", "kafka");
            let message = self.add(service.name, service.namespace, "", parent, record);
            let record = self.span(SpanKind::Consumer, "take", false);
            self.add("mail", "", "", message, record);
            for what in &["pay > kafka", "kafka", "kafka > mail", "mail"] {
                self.count((*what).into(), false, false);
            }
        }
        let callee = number + 1 + usize::try_from(self.chance.number()).unwrap() % (SERVICES.len() - number - 1);
        self.call(service, callee, parent);
    }

    fn call(&mut self, caller: Service, number: usize, mut parent: u64) {
        let callee = SERVICES[number];
        let host = format!("{}.{}.svc.cluster.local", callee.name, callee.namespace);
        let is_refused = caller.has_sidecar && self.one_in(10);
        let is_error = is_refused || self.one_in(20);
        if caller.has_sdk {
            let url = format!("http://{host}/items/{}", self.trace);
            let record = with(self.span(SpanKind::Client, "GET", is_error), "url.full", &url);
            parent = self.add(caller.name, caller.namespace, "", parent, record);
        }
        if caller.has_sidecar {
            let record =
                with(self.span(SpanKind::Client, "out", is_error), "upstream_cluster", &format!("outbound|80||{host}"));
            parent = self.add(
                caller.name,
                caller.namespace,
                "outbound",
                parent,
                with(record, "response_flags", if is_refused { "UO" } else { "-" }),
            );
        }
        self.count(format!("{} > {}", caller.label, callee.label), is_error, is_refused);
        if is_refused {
            self.counts.get_mut(caller.label).unwrap()[2] += 1;
            return;
        }
        if caller.has_sidecar && self.one_in(10) {
            // An attempt that the sidecar repeats.
            self.serve(number, parent, true);
        }
        self.serve(number, parent, is_error);
    }
}

/// The spans as one request at this position of the write-ahead log.
pub fn new_spans(position: u64, spans: &[Record]) -> Vec<NewRecords> {
    let batch = to_span_batch(spans);
    let received = Timestamp(0);
    vec![NewRecords { tenant: TENANT, position, received, batch, ordinals: None, reservation: None }]
}

/// A store that has all spans in its head.
pub fn in_memory(spans: &[Record]) -> Snapshot {
    let store = RecordStore::new(Signal::Spans);
    store.append(new_spans(1, spans));
    store.snapshot(TENANT)
}

/// Opens the store of spans on a disk.
pub fn open(disk: &FaultyDisk) -> RecordStore {
    let settings = PartSettings { group_records: 16, ..PartSettings::SEALED };
    RecordStore::open_with(Signal::Spans, Arc::new(disk.clone()), Path::new("/data/spans"), settings).unwrap()
}

/// Stores the spans in parts, and the last ones in memory. With a lag, each sender's spans come that much later.
pub fn in_parts(disk: &FaultyDisk, spans: &[Record], per_part: usize, lag_seconds: i64) -> RecordStore {
    let lag = |span: &Record| (span.stream.resource.len() + span.stream.service().unwrap().len()) as u64 % 3;
    let mut spans = spans.to_vec();
    spans.sort_by_key(|span| span.position.time.0 + lag(span).cast_signed() * lag_seconds * SECOND);
    let store = open(disk);
    for (position, spans) in (1..).zip(spans.chunks(per_part)) {
        store.seal_all().unwrap();
        store.append(new_spans(position, spans));
    }
    store
}
