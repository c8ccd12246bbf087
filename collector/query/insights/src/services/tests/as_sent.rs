//! Messages, sampled spans and long jobs, wherever the spans are stored.

use super::*;
use engine::MergeOutcome;
use model::SpanKind::{Client, Consumer, Producer, Server};
use model::{AddedAttribute, ProxyRole, Value};
use record_store::PartSettings;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use testkit::faulty_disk::FaultyDisk;
use testkit::spans::with_proxy_role;

const MINUTE: i64 = 60_000_000_000;

/// Checks a result with the spans in memory, in one part and in a part each, also after merges and a restart.
#[track_caller]
fn check(spans: &[Record], result: impl Fn(&Snapshot) -> Vec<String>, wanted: &[&str]) {
    assert_eq!(result(&build_snapshot(&[spans.to_vec()])), wanted, "in memory");
    for per_part in [spans.len(), 1] {
        let disk = Arc::new(FaultyDisk::new(1));
        let open =
            || RecordStore::open_with(Signal::Spans, disk.clone(), Path::new("/spans"), PartSettings::SEALED).unwrap();
        let store = open();
        for (position, spans) in (1..).zip(spans.chunks(per_part)) {
            let batch = to_span_batch(spans);
            let received = Timestamp(0);
            store.append(vec![NewRecords {
                tenant: TENANT,
                position,
                received,
                batch,
                ordinals: None,
                reservation: None,
            }]);
            store.seal_all().unwrap();
        }
        assert_eq!(result(&store.snapshot(TENANT)), wanted, "{per_part} in a part");
        while matches!(store.parts().merge(Timestamp(9_000 * MINUTE), &|| false).unwrap(), MergeOutcome::Merged(_)) {}
        drop(store);
        assert_eq!(result(&open().snapshot(TENANT)), wanted, "{per_part} in a part, merged");
    }
}

/// Edges as `from > to requests/errors`, then dependencies as `from : to calls`.
fn calls(snapshot: &Snapshot) -> Vec<String> {
    let graph = service_graph(snapshot, &everything(), &unlimited_guard()).unwrap();
    let dependencies = graph.dependencies.iter().map(|pair| format!("{} : {} {}", pair.from, pair.to, pair.calls));
    graph
        .edges
        .iter()
        .map(|edge| format!("{} > {} {}/{}", edge.from, edge.to, edge.stats.requests, edge.stats.errors))
        .chain(dependencies)
        .collect()
}

fn added(mut record: Record, attribute: AddedAttribute, value: Value) -> Record {
    record.attributes.push((attribute.key().into(), value));
    if let Some(span) = &mut record.span {
        span.added = span.added.with(attribute);
    }
    record
}

/// Links to span 1 of each of these traces.
fn linked(record: Record, traces: &[u8]) -> Record {
    let id = |key: &str, byte: u8, count| (key.into(), Value::Str(format!("{byte:02x}").repeat(count).into()));
    let link = |trace: &u8| Value::Map(vec![id("trace_id", *trace, 16), id("span_id", 1, 8)]);
    added(record, AddedAttribute::Links, Value::Array(traces.iter().map(link).collect()))
}

fn sampled(record: Record, state: &str) -> Record {
    added(record, AddedAttribute::TraceState, Value::Str(state.into()))
}

fn send(service: &str, trace: u8) -> Record {
    with_kind(Producer, span(service, "send", (trace, 1, 0), 10, 5))
}

fn take(service: &str, ids: (u8, u8, u8)) -> Record {
    with_kind(Consumer, span(service, "take", ids, 20, 5))
}

fn kafka(record: Record) -> Record {
    with(record, "messaging.system", "kafka")
}

#[test]
fn a_message_is_the_same_call_by_parent_and_by_link() {
    for (ids, links) in
        [((1, 2, 1), &[][..]), ((2, 2, 0), &[1]), ((1, 2, 1), &[1, 1]), ((2, 2, 7), &[1]), ((1, 2, 1), &[8])]
    {
        let consumer = |record| if links.is_empty() { record } else { linked(record, links) };
        let order = send("order", 1);
        let bill = take("bill", ids);
        check(&[order.clone(), consumer(bill.clone())], calls, &["order > bill 1/0", "order : bill 1"]);
        let through_queue = ["kafka > bill 1/0", "order > kafka 1/0", "order : bill 1"];
        check(&[kafka(order.clone()), consumer(kafka(bill.clone()))], calls, &through_queue);
        check(&[kafka(order.clone()), consumer(bill.clone())], calls, &through_queue);
        check(&[order, consumer(kafka(bill))], calls, &through_queue);
    }
}

#[test]
fn a_batch_consumer_is_called_by_each_of_its_producers() {
    let spans = |named: fn(Record) -> Record| {
        let consumers =
            [linked(named(failed(take("bill", (4, 1, 0)))), &[1, 2, 3]), linked(named(take("mail", (5, 1, 0))), &[1])];
        [&[send("order", 1), send("order", 2), send("shop", 3)].map(named)[..], &consumers].concat()
    };
    let dependencies = ["order : bill 2", "order : mail 1", "shop : bill 1"];
    let direct = ["order > bill 2/2", "order > mail 1/0", "shop > bill 1/1"];
    check(&spans(|record| record), calls, &[direct, dependencies].concat());
    let queued = ["kafka > bill 3/3", "kafka > mail 1/0", "order > kafka 2/0", "shop > kafka 1/0"];
    check(&spans(kafka), calls, &[&queued[..], &dependencies].concat());
}

fn in_queue(record: Record, system: &str, queue: &str) -> Record {
    with(with(record, "messaging.system", system), "messaging.destination.name", queue)
}

/// The spans of the queue-bridge for a message whose publisher has span 1.
fn bridged(trace: u8, topic: &str) -> [Record; 2] {
    let sent = with_kind(Producer, span("outrigger", "send", (trace, 3, 2), 11, 2));
    [sent, take("outrigger", (trace, 4, 1))].map(|record| in_queue(record, "outrigger", topic))
}

/// A publish over the HTTP API, and the span of its consumer.
fn posted(trace: u8, publisher: &str, topic: &str, consumer: &str) -> Vec<Record> {
    let request = with(with_kind(Client, span(publisher, "POST", (trace, 1, 0), 10, 5)), "server.address", "queue");
    let served = with_kind(Server, span("outrigger", "POST", (trace, 2, 1), 11, 3));
    [&[request, served, take(consumer, (trace, 5, 1))][..], &bridged(trace, topic)].concat()
}

#[test]
fn a_message_of_the_queue_bridge_leads_from_its_publisher_through_its_topic_to_its_consumer() {
    let wanted = ["order > outrigger/orders 2/0", "outrigger/orders > bill 2/0", "order : bill 2"];
    check(&[posted(1, "order", "orders", "bill"), posted(2, "order", "orders", "bill")].concat(), calls, &wanted);

    let nodes = |snapshot: &Snapshot| {
        let graph = service_graph(snapshot, &everything(), &unlimited_guard()).unwrap();
        graph.nodes.iter().map(|node| node.name.to_string()).collect()
    };
    check(&posted(1, "order", "orders", "bill"), nodes, &["bill", "order", "outrigger/orders"]);

    let through_sqs = |trace| {
        let sent = in_queue(send("order", trace), "aws_sqs", "orders.fifo");
        let taken = in_queue(take("bill", (trace, 5, 1)), "aws.sqs", "orders.billing.fifo");
        [[sent, taken], bridged(trace, "orders")].concat()
    };
    check(&[through_sqs(1), through_sqs(2)].concat(), calls, &wanted);

    // The instrumentation of botocore makes a client span, and its request has no span at the bridge.
    let through_botocore = |trace| {
        let sent =
            in_queue(with_kind(Client, span("order", "SQS.SendMessage", (trace, 1, 0), 10, 5)), "aws.sqs", "orders");
        let stored =
            in_queue(with_kind(Producer, span("outrigger", "send", (trace, 3, 1), 11, 2)), "outrigger", "orders");
        let [_, delivered] = bridged(trace, "orders");
        [sent, stored, delivered, take("bill", (trace, 5, 1))]
    };
    check(&[through_botocore(1), through_botocore(2)].concat(), calls, &wanted);

    // The spans below one request arrive in any order.
    let mut reversed = posted(2, "shop", "orders", "bill");
    reversed.reverse();
    let shared = [posted(1, "order", "orders", "bill"), reversed].concat();
    let edges = ["order > outrigger/orders 1/0", "outrigger/orders > bill 2/0", "shop > outrigger/orders 1/0"];
    check(&shared, calls, &[&edges[..], &["order : bill 1", "shop : bill 1"]].concat());

    let mut pushed = posted(1, "order", "orders", "bill");
    pushed[2] = with_kind(Server, span("bill", "POST", (1, 5, 4), 21, 3));
    check(&pushed, calls, &["order > outrigger/orders 1/0", "outrigger/orders > bill 1/0"]);
}

#[test]
fn a_consumer_that_could_belong_to_several_topics_is_attributed_to_none() {
    let mut spans = [posted(1, "order", "orders", "bill"), posted(2, "order", "mails", "mail")].concat();
    spans[2] = in_queue(spans[2].clone(), "aws_sqs", "orders.billing");
    let edges = ["order > mail 1/0", "order > outrigger/mails 1/0", "order > outrigger/orders 1/0"];
    let rest = ["outrigger/orders > bill 1/0", "order : bill 1", "order : mail 1"];
    check(&spans, calls, &[edges, rest].concat());
}

#[test]
fn a_queue_of_sqs_that_the_bridge_does_not_have_keeps_its_name() {
    let spans = [&[in_queue(send("order", 1), "aws_sqs", "refunds")][..], &bridged(2, "orders")].concat();
    check(&spans, calls, &["order > aws_sqs/refunds 1/0", "outrigger > outrigger/orders 1/0"]);
}

#[test]
fn other_links_are_no_calls() {
    check(&[span("shop", "GET /", (1, 1, 0), 1, 9), linked(take("bill", (2, 1, 0)), &[1])], calls, &[]);
    check(&[send("order", 1), linked(span("bill", "GET /", (2, 1, 0), 1, 9), &[1])], calls, &[]);
    check(&[send("order", 1), linked(take("order", (2, 1, 0)), &[1])], calls, &[]);
}

/// Requests, errors and the decade of the median of each service, then of the operations of `pay`, then its buckets.
fn stats(snapshot: &Snapshot, range: TimeRange) -> Vec<String> {
    let request = ServicesRequest { filter: Filter::All, range };
    let guard = unlimited_guard();
    let groups = [services(snapshot, &request, &guard), operations(snapshot, "pay", &request, &guard)];
    let groups = groups.into_iter().flat_map(|result| result.unwrap().groups).map(|group| {
        let Stats { requests, errors, p50_nanos, .. } = group.stats;
        let name = group.operation.map_or(group.service, |operation| operation.name);
        format!("{name} {requests}/{errors} {}", p50_nanos.unwrap_or(0).ilog10())
    });
    let series = service_series(snapshot, &request, crate::SeriesShape::every(Duration::from_secs(3_600)), &guard)
        .unwrap()
        .services;
    groups
        .chain(series.into_values().flatten().map(|bucket| format!("{}/{}", bucket.requests, bucket.errors)))
        .collect()
}

#[test]
fn a_sampled_span_counts_for_as_many_as_its_threshold_says() {
    let all = |snapshot: &Snapshot| stats(snapshot, TimeRange::ALL);
    let request = |trace, nanos| span("pay", "GET", (trace, 1, 0), 10, nanos);
    let quarter: Vec<Record> = (1..=10).map(|trace| sampled(request(trace, 5_000), "ot=th:c")).collect();
    check(&quarter, all, &["pay 40/0 3", "GET 40/0 3", "40/0"]);
    // Three in four are kept.
    let most: Vec<Record> = (1..=6).map(|trace| sampled(request(trace, 5_000), "a=b,ot=rv:1;th:4")).collect();
    check(&most, all, &["pay 8/0 3", "GET 8/0 3", "8/0"]);
    // All slow failures are kept, and they do not move the median. An attribute of that name is no trace state.
    let slow = |trace| failed(with(request(trace, 5_000_000), "trace_state", "ot=th:f"));
    let mixed = [slow(1), sampled(slow(2), "ot=th:zz"), sampled(request(3, 5_000), "ot=th:f")];
    check(&mixed, all, &["pay 18/2 3", "GET 18/2 3", "18/2"]);
    let call = |id| with_kind(Client, span("shop", "call", (1, id, 9), 10, 50));
    let spans = [call(1), with_kind(Server, span("pay", "GET", (1, 2, 1), 11, 5)), with(call(3), "db.system", "mysql")];
    check(&spans.map(|span| sampled(span, "ot=th:c")), calls, &["shop > mysql 4/0", "shop > pay 4/0", "shop : pay 4"]);
}

#[test]
fn a_long_job_counts_in_each_range_that_it_overlaps() {
    let spans =
        [failed(span("pay", "job", (1, 1, 0), MINUTE, 120 * MINUTE)), span("pay", "GET", (2, 1, 0), 2 * MINUTE, 5)];
    let from = |start: i64| {
        let range = TimeRange { start: Timestamp(start * MINUTE), end: Timestamp((start + 15) * MINUTE) };
        move |snapshot: &Snapshot| stats(snapshot, range)
    };
    check(&spans, from(107), &["pay 1/1 12", "job 1/1 12"]);
    check(&spans, from(30), &["pay 1/1 12", "job 1/1 12"]);
    check(&spans, from(121), &[]);
}

#[test]
fn a_404_that_a_proxy_passes_on_fails_only_if_its_server_says_so() {
    let call = |service, status| {
        with(failed(with_kind(Client, span(service, "GET", (1, 1, 9), 10, 50))), "http.response.status_code", status)
    };
    let result = with_kind(Server, span("pay", "GET", (1, 2, 1), 11, 5));
    let first = |snapshot: &Snapshot| calls(snapshot)[..1].to_vec();
    check(&[call("traefik", "404"), result.clone()], first, &["traefik > pay 1/0"]);
    check(&[with_proxy_role(ProxyRole::Gateway, call("edge", "404")), result.clone()], first, &["edge > pay 1/0"]);
    check(&[call("traefik", "404"), failed(result.clone())], first, &["traefik > pay 1/1"]);
    check(&[call("traefik", "503"), result.clone()], first, &["traefik > pay 1/1"]);
    check(&[call("shop", "404"), result], first, &["shop > pay 1/1"]);
}

#[test]
fn a_request_is_slow_by_what_is_usual_for_its_own_operation() {
    // For two minutes both operations are as usual. In the third, five requests for the cart take as long as every report does.
    let spans: Vec<Record> = (0..240)
        .map(|index| {
            let minute = i64::from(index / 80);
            let is_report = index % 2 == 1 && index < 160;
            let millis = if is_report || index >= 235 { 900 } else { 20 };
            span(
                "shop",
                if is_report { "report" } else { "cart" },
                (index + 1, 1, 0),
                minute * MINUTE + 1,
                millis * 1_000_000,
            )
        })
        .collect();
    let shape = crate::SeriesShape { width: Duration::from_secs(60), service: Some("shop") };
    let result = service_series(&build_snapshot(&[spans]), &everything(), shape, &unlimited_guard()).unwrap();
    let slow = |buckets: &[crate::ServiceBucket]| buckets.iter().map(|bucket| bucket.slow).collect::<Vec<_>>();
    assert_eq!(slow(&result.services["shop"]), [0, 0, 5]);
    assert_eq!((slow(&result.operations["cart"]), slow(&result.operations["report"])), (vec![0, 0, 5], vec![0, 0]));
}

#[test]
fn the_samples_of_the_cache_proxy_show_a_cache_only_if_its_clients_do_not() {
    let command = |service, ids| with(with_kind(Client, span(service, "get", ids, 10, 5)), "db.system.name", "redis");
    let sample = sampled(with(command("outrigger", (1, 1, 0)), "db.namespace", "product"), "ot=th:c");
    check(std::slice::from_ref(&sample), calls, &["outrigger > redis/product 4/0"]);
    check(&[sample, command("shop", (2, 2, 1))], calls, &["shop > redis 1/0"]);
}
