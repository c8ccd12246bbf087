mod as_sent;
mod fleet;

use super::*;
use model::{Record, Signal};
use query_testkit::{TENANT, build_guard, unlimited_guard};
use record_store::{NewRecords, RecordStore};
use testkit::spans::{failed, span, to_span_batch, with, with_kind};

fn build_snapshot(requests: &[Vec<Record>]) -> Snapshot {
    let store = RecordStore::new(Signal::Spans);
    for (position, spans) in (1..).zip(requests) {
        let batch = to_span_batch(spans);
        let received = Timestamp(0);
        store.append(vec![NewRecords { tenant: TENANT, position, received, batch, ordinals: None, reservation: None }]);
    }
    store.snapshot(TENANT)
}

/// A gateway calls `pay`, which calls a database and a cache, publishes an order that `mail` takes, and calls a bank that sends
/// no spans.
fn dataset() -> Snapshot {
    let call = |record| with_kind(SpanKind::Client, record);
    let serve = |record| with_kind(SpanKind::Server, record);
    build_snapshot(&[
        vec![span("gateway", "GET /pay", (1, 1, 0), 1, 900), call(span("gateway", "pay", (1, 2, 1), 2, 800))],
        vec![
            failed(serve(span("pay", "POST /pay", (1, 3, 2), 3, 700))),
            with(with(call(span("pay", "SELECT", (1, 4, 3), 4, 10)), "db.system", "postgresql"), "db.name", "orders"),
            with(call(span("pay", "GET", (1, 5, 3), 5, 1)), "db.system.name", "redis"),
            with(call(span("pay", "charge", (1, 6, 3), 6, 90)), "url.full", "https://bank.example/charge"),
            with(
                with_kind(SpanKind::Producer, span("pay", "publish", (1, 7, 3), 7, 2)),
                "messaging.system",
                "rabbitmq",
            ),
        ],
        vec![with_kind(SpanKind::Consumer, span("mail", "take", (1, 8, 7), 8, 30))],
    ])
}

fn everything() -> ServicesRequest {
    ServicesRequest { filter: Filter::All, range: TimeRange::ALL }
}

#[test]
fn requests_exclude_internal_spans() {
    let result = services(&dataset(), &everything(), &unlimited_guard()).unwrap();
    let shown: Vec<(&str, u64, u64, u64)> = result
        .groups
        .iter()
        .map(|group| (&*group.service, group.stats.requests, group.stats.errors, group.spans))
        .collect();
    assert_eq!(shown, [("gateway", 1, 0, 2), ("mail", 1, 0, 1), ("pay", 1, 1, 5)]);
    assert_eq!(result.groups[0].stats.p95_nanos.map(|nanos| nanos / 10), Some(90));
}

#[test]
fn operations_are_told_apart_by_name_and_kind() {
    let result = operations(&dataset(), "pay", &everything(), &unlimited_guard()).unwrap();
    let names: Vec<(&str, &str)> = result
        .groups
        .iter()
        .filter_map(|group| group.operation.as_ref())
        .map(|of| (&*of.name, of.kind.name()))
        .collect();
    assert_eq!(
        names,
        [
            ("GET", "client"),
            ("POST /pay", "server"),
            ("SELECT", "client"),
            ("charge", "client"),
            ("publish", "producer")
        ]
    );
}

#[test]
fn the_graph_knows_databases_caches_queues_and_servers_that_send_nothing() {
    let graph = service_graph(&dataset(), &everything(), &unlimited_guard()).unwrap();
    let edges: Vec<(&str, &str)> = graph.edges.iter().map(|edge| (&*edge.from, &*edge.to)).collect();
    let wanted = [
        ("gateway", "pay"),
        ("pay", "bank.example"),
        ("pay", "postgresql/orders"),
        ("pay", "rabbitmq"),
        ("pay", "redis"),
        ("rabbitmq", "mail"),
    ];
    assert_eq!(edges, wanted);
    let kind = |name: &str| graph.nodes.iter().find(|node| &*node.name == name).map(|node| node.kind);
    assert_eq!(kind("redis"), Some(NodeKind::Cache));
    assert_eq!(kind("postgresql/orders"), Some(NodeKind::Database));
    assert_eq!(kind("rabbitmq"), Some(NodeKind::Queue));
    assert_eq!(kind("bank.example"), Some(NodeKind::External));
    assert_eq!(kind("mail"), Some(NodeKind::Service));
    // The caller saw 800, though the result took 700.
    let to_pay = &graph.edges[0].stats;
    assert_eq!((to_pay.requests, to_pay.errors, to_pay.p50_nanos.map(|nanos| nanos / 10)), (1, 0, Some(80)));
}

#[test]
fn the_graph_knows_gateways_without_calls_and_consumers_that_do_not_name_the_producer() {
    let server = |record| with_kind(SpanKind::Server, record);
    let about_orders = |kind, record| {
        with(with(with_kind(kind, record), "messaging.system", "kafka"), "messaging.destination.name", "orders")
    };
    let snapshot = build_snapshot(&[
        vec![server(span("nginx", "/", (1, 1, 0), 1, 900)), server(span("shop", "GET /", (1, 2, 1), 2, 700))],
        vec![about_orders(SpanKind::Producer, span("cron", "send", (2, 1, 0), 3, 5))],
        vec![about_orders(SpanKind::Consumer, span("mail", "process", (3, 1, 0), 4, 30))],
    ]);
    let graph = service_graph(&snapshot, &everything(), &unlimited_guard()).unwrap();
    let edges: Vec<(&str, &str)> = graph.edges.iter().map(|edge| (&*edge.from, &*edge.to)).collect();
    assert_eq!(edges, [("cron", "kafka/orders"), ("kafka/orders", "mail"), ("nginx", "shop")]);
}

#[test]
fn the_graph_is_whole_where_there_is_no_memory_for_all_spans_at_once() {
    const TRACES: u64 = 3_000;
    let in_trace = |number: u64, mut record: Record| {
        let mut id = [0; 16];
        id[8..].copy_from_slice(&(number + 1).to_be_bytes());
        record.trace_id = model::TraceId::new(id);
        record
    };
    let spans = (0..TRACES).flat_map(|number| {
        let call =
            with(with_kind(SpanKind::Client, span("gateway", "pay", (1, 2, 1), 2, 800)), "server.address", "pay.svc");
        let result = with_kind(SpanKind::Server, span("pay", "POST /pay", (1, 3, 2), 3, 700));
        [span("gateway", "GET /pay", (1, 1, 0), 1, 900), call, result].map(|record| in_trace(number, record))
    });
    let snapshot = build_snapshot(&[spans.collect()]);
    let graph = service_graph(&snapshot, &everything(), &build_guard(u64::from(u32::MAX), 512 << 10)).unwrap();
    let edges: Vec<(&str, &str, u64)> =
        graph.edges.iter().map(|edge| (&*edge.from, &*edge.to, edge.stats.requests)).collect();
    assert_eq!((edges, graph.cut_short), (vec![("gateway", "pay", TRACES)], None));
    assert_eq!(graph.scanned, 3 * TRACES);
}
