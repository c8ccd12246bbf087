use super::*;
use model::SpanKind;
use testkit::spans::{failed, of_kind, span, with};

fn steps(records: &[Record]) -> TraceSpans {
    let mut steps = TraceSpans::default();
    records
        .iter()
        .filter_map(|record| TraceSpan::of(record, &ServiceNames::default()))
        .for_each(|step| steps.add(step));
    steps
}

/// Follows trouble where nothing is usual.
fn traced(steps: &TraceSpans, operation: &Operation, trouble: Trouble) -> Option<Origin> {
    origin(steps, operation, trouble, |_| true)
}

fn operation(service: &str, kind: SpanKind, name: &str) -> Operation {
    Operation { service: service.into(), proxy: None, kind, name: name.into() }
}

/// A gateway calls `pay`, which calls a bank twice: the first time in vain, or both times.
fn called_twice(second_fails: bool) -> TraceSpans {
    let call = |record| of_kind(SpanKind::Client, record);
    let outcome = |record| if second_fails { failed(record) } else { record };
    steps(&[
        outcome(span("gateway", "GET /", (1, 1, 0), 0, 1_000)),
        outcome(call(span("gateway", "GET", (1, 2, 1), 10, 980))),
        outcome(of_kind(SpanKind::Server, span("pay", "POST /", (1, 3, 2), 20, 960))),
        with(failed(call(span("pay", "charge", (1, 4, 3), 30, 100))), "server.address", "old.example"),
        with(outcome(call(span("pay", "charge", (1, 5, 3), 140, 800))), "server.address", "bank.example"),
    ])
}

#[test]
fn a_failure_is_followed_to_the_deepest_span_that_failed() {
    let steps = called_twice(true);
    let found = traced(&steps, &operation("gateway", SpanKind::Server, "GET /"), Trouble::Failure).unwrap();
    assert_eq!(found, Origin { step: 4, passed_on_by: vec!["gateway".into()] });
    let (peer, by) = steps[4].peer.as_ref().unwrap();
    assert_eq!((&*peer.name, by.as_slice()), ("bank.example", &[("server.address", "bank.example".into())][..]));
}

#[test]
fn who_tried_again_with_success_has_not_failed() {
    let steps = called_twice(false);
    assert_eq!(traced(&steps, &operation("gateway", SpanKind::Server, "GET /"), Trouble::Failure), None);
    let found = traced(&steps, &operation("pay", SpanKind::Client, "charge"), Trouble::Failure).unwrap();
    assert_eq!(found, Origin { step: 3, passed_on_by: Vec::new() });
}

#[test]
fn a_delay_is_followed_to_the_span_that_took_the_time_itself() {
    let steps = called_twice(false);
    let found = traced(&steps, &operation("gateway", SpanKind::Server, "GET /"), Trouble::Delay).unwrap();
    assert_eq!(found, Origin { step: 4, passed_on_by: vec!["gateway".into()] });
}

#[test]
fn spans_that_are_each_others_parents_come_to_an_end() {
    let steps = steps(&[failed(span("a", "x", (1, 1, 2), 0, 10)), failed(span("b", "y", (1, 2, 1), 0, 10))]);
    assert!(traced(&steps, &operation("a", SpanKind::Internal, "x"), Trouble::Failure).is_some());
    assert!(traced(&steps, &operation("a", SpanKind::Internal, "x"), Trouble::Delay).is_some());
}

#[test]
fn a_call_that_always_fails_is_no_reason() {
    let steps = called_twice(true);
    let gateway = operation("gateway", SpanKind::Server, "GET /");
    let found = origin(&steps, &gateway, Trouble::Failure, |operation| &*operation.name != "charge").unwrap();
    assert_eq!(found, Origin { step: 2, passed_on_by: vec!["gateway".into()] });
}

#[test]
fn a_call_that_is_refused_on_its_way_was_meant_for_somebody() {
    let call = |status| {
        let record = failed(of_kind(SpanKind::Client, span("pay", "POST", (1, 2, 1), 0, 5)));
        with(with(record, "server.address", "bank"), "http.response.status_code", status)
    };
    let meant = |steps: &TraceSpans| steps.unanswered(0).map(|(peer, _)| peer.name.clone());
    let refused = steps(&[call("503")]);
    assert_eq!((meant(&refused).as_deref(), refused[0].is_refused), (Some("bank"), true));
    assert_eq!(meant(&steps(&[call("422")])), None, "a client error");
    let served = [call("503"), failed(of_kind(SpanKind::Server, span("bank", "POST /", (1, 3, 2), 1, 3)))];
    assert_eq!(meant(&steps(&served)), None, "the bank tells more itself");
    // Envoy as a gateway, which makes no call in this case.
    let gateway = failed(of_kind(SpanKind::Server, span("gateway", "ingress", (1, 2, 1), 0, 5)));
    let gateway = steps(&[with(with(gateway, "response_flags", "UH"), "upstream_cluster", "bank")]);
    assert_eq!((meant(&gateway).as_deref(), gateway[0].is_refused), (Some("bank"), true));
}
