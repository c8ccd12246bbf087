use super::*;
use model::{AddedAttributes, RecordPosition, Severity, Span, Stream};
use std::sync::Arc;

const MILLI: i64 = 1_000_000;

/// A span by its number, its parent's, service, name, kind, and when it began and ended in milliseconds.
fn span(
    id: u8,
    parent: u8,
    service: &str,
    name: &str,
    kind: SpanKind,
    times: std::ops::Range<i64>,
    attributes: &[(&str, &str)],
) -> Record {
    let std::ops::Range { start, end } = times;
    let text = |text: &str| Value::Str(text.into());
    let id_of = |id: u8| SpanId::new([id; 8]);
    Record {
        position: RecordPosition {
            time: Timestamp(start * MILLI),
            sequence: id.into(),
            collector: model::CollectorId(0),
        },
        observed: Timestamp(start * MILLI),
        severity: Severity::default(),
        severity_text: "".into(),
        body: text(name),
        trace_id: None,
        span_id: id_of(id),
        flags: 0,
        event_name: "".into(),
        dropped_attributes: 0,
        attributes: attributes.iter().map(|(name, value)| ((*name).into(), text(value))).collect(),
        stream: Arc::new(Stream { resource: vec![("service.name".into(), text(service))], ..Stream::default() }),
        span: Some(Span {
            duration_nanos: (end - start) * MILLI,
            parent_span_id: id_of(parent),
            kind,
            status: if name.ends_with('!') { SpanStatus::Error } else { SpanStatus::Unset },
            added: AddedAttributes::default(),
        }),
    }
}

#[test]
fn an_order_is_followed_from_the_gateway_to_the_consumer_of_its_message() {
    use SpanKind::{Client, Consumer, Internal, Producer, Server};
    let cache = [("db.system.name", "redis"), ("db.namespace", "0")];
    let topic = [("messaging.system", "outrigger"), ("messaging.destination.name", "orders")];
    let spans = [
        span(1, 0, "edge", "POST /orders", Server, 0..100, &[]),
        span(2, 1, "edge", "to checkout", Client, 2..98, &[("server.address", "checkout")]),
        span(3, 2, "checkout", "POST /orders", Server, 4..96, &[]),
        span(4, 3, "checkout", "price", Internal, 5..40, &[]),
        span(5, 4, "checkout", "GET", Client, 6..8, &cache),
        span(6, 4, "checkout", "GET!", Client, 10..14, &cache),
        span(7, 3, "checkout", "publish", Producer, 50..60, &topic),
        span(8, 7, "outrigger", "wait in orders", Internal, 60..160, &topic),
        span(9, 7, "mailer", "process orders", Consumer, 160..200, &topic),
    ];
    let steps = journey(&spans, &[]);
    let told: Vec<String> = steps
        .iter()
        .map(|step| {
            let took = step.duration_nanos / MILLI;
            let own_millis = step.own_nanos / MILLI;
            format!(
                "{}{} {} {}x {took} {own_millis}",
                "  ".repeat(step.depth as usize),
                step.kind.name(),
                step.name,
                step.times
            )
        })
        .collect();
    assert_eq!(
        told,
        [
            "service edge 1x 100 8",
            "  service checkout 1x 92 86",
            "    cache redis/0 2x 8 6",
            "    waiting orders 1x 100 100",
            "    consumer mailer 1x 40 40",
        ]
    );
    assert_eq!(steps[2].errors, 1);
}

#[test]
fn a_span_that_is_its_own_ancestor_and_an_empty_trace_are_no_trouble() {
    assert!(journey(&[], &[]).is_empty());
    let root = span(1, 1, "a", "x", SpanKind::Server, 0..1, &[]);
    let circle = [span(2, 3, "a", "x", SpanKind::Server, 0..1, &[]), span(3, 2, "b", "y", SpanKind::Server, 0..1, &[])];
    assert_eq!(journey(&[root], &[]).len(), 1);
    assert!(journey(&circle, &[]).is_empty());
}

#[test]
fn a_sidecar_is_part_of_the_step_of_its_service() {
    use ProxyRole::{Gateway, Inbound, Outbound};
    use SpanKind::{Client, Server};
    use testkit::spans::with_proxy_role;
    let refused = [("response_flags", "UO"), ("upstream_cluster", "outbound|80||bank.shop")];
    let spans = [
        with_proxy_role(Gateway, span(1, 0, "edge", "ingress", Client, 0..100, &[])),
        with_proxy_role(Inbound, span(2, 1, "cart", "cart:80/*", Server, 2..98, &[])),
        span(3, 2, "cart", "GET /cart", Server, 5..95, &[]),
        span(4, 3, "cart", "GET", Client, 10..50, &[("server.address", "stock")]),
        with_proxy_role(Outbound, span(5, 4, "cart", "stock:80/*", Server, 11..49, &[])),
        with_proxy_role(Outbound, span(6, 5, "cart", "router stock egress!", Client, 12..20, &[])),
        with_proxy_role(Inbound, span(7, 6, "stock", "stock:80/*!", Server, 13..19, &[])),
        with_proxy_role(Outbound, span(8, 5, "cart", "router stock egress", Client, 40..48, &[])),
        with_proxy_role(Inbound, span(9, 8, "stock", "stock:80/*", Server, 41..47, &[])),
        span(10, 3, "cart", "POST!", Client, 60..64, &[("server.address", "10.0.0.7")]),
        with_proxy_role(Outbound, span(11, 10, "cart", "egress!", Server, 61..63, &refused)),
    ];
    let tell = |step: &RequestStep| {
        let RequestStep { depth, name, work, times, errors, .. } = step;
        let StepProxy { nanos, retries, refusal } = step.proxy.unwrap();
        format!("{depth} {name} {work} {times}x {errors} failed, proxy {}ms {retries} {refusal:?}", nanos / MILLI)
    };
    assert_eq!(
        journey(&spans, &[]).iter().map(tell).collect::<Vec<_>>(),
        [
            "0 edge ingress 1x 0 failed, proxy 4ms 0 None",
            "1 cart GET /cart 1x 0 failed, proxy 32ms 1 None",
            "2 stock stock:80/*! 2x 1 failed, proxy 0ms 0 None",
            "2 bank.shop POST! 1x 1 failed, proxy 0ms 0 Some(CircuitBreaker)",
        ]
    );
}

#[test]
fn services_of_one_name_in_two_namespaces_are_two_steps() {
    let of = |namespace: &str, mut record: Record| {
        Arc::make_mut(&mut record.stream).resource.push(("k8s.namespace.name".into(), Value::Str(namespace.into())));
        record
    };
    let served = |id: u8| span(id, id - 1, "cart", "GET", SpanKind::Server, id.into()..9, &[]);
    let sidecar = testkit::spans::with_proxy_role(ProxyRole::Inbound, of("admin", served(2)));
    let steps = journey(&[of("shop", served(1)), sidecar, served(3)], &[]);
    assert_eq!(steps.iter().map(|step| &*step.name).collect::<Vec<_>>(), ["cart.shop", "cart.admin"]);
}
