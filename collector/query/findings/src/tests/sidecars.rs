//! Faults where services and their sidecars report the same requests.

use super::*;
use model::ProxyRefusal;
use model::ProxyRole::{Inbound, Outbound};
use testkit::spans::with_proxy_role;

/// What happens to the calls of `stock` in the last half hour.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Incident {
    Fails,
    IsSlow,
    BreakerOpens,
    IsLimited,
}

#[derive(Debug, Clone, Copy)]
struct Setup {
    stock_has_sdk: bool,
    has_attempt_spans: bool,
}

/// One request in which `web` calls `stock` through both sidecars.
fn request(at: i64, setup: Setup, incident: Option<Incident>) -> Vec<Record> {
    use SpanKind::{Client, Server};
    let took = if incident == Some(Incident::IsSlow) { 900 } else { 20 } * MILLISECOND;
    let is_failed = incident.is_some_and(|it| it != Incident::IsSlow);
    let is_served = incident != Some(Incident::IsLimited);
    let mut all = Vec::new();
    let mut add = |service: &str, name: &str, kind, is_failed: bool, change: &dyn Fn(Record) -> Record| {
        let id = u8::try_from(all.len()).unwrap() + 1;
        let record = change(with_kind(
            kind,
            span(service, name, (1, id, id - 1), at + i64::from(id), took - i64::from(id) * 10),
        ));
        all.push(if is_failed { failed(record) } else { record });
    };
    let status = if is_served { "500" } else { "429" };
    let outbound = |record| {
        let record =
            with(with_proxy_role(Outbound, record), "upstream_cluster", "outbound|80||stock.shop.svc.cluster.local");
        if is_failed { with(record, "http.status_code", status) } else { record }
    };
    add("web", "GET /", Server, is_failed, &|record| with_proxy_role(Inbound, record));
    add("web", "GET /", Server, is_failed, &|record| record);
    add("web", "GET", Client, is_failed, &|record| with(record, "server.address", "stock"));
    let kind = if setup.has_attempt_spans { Server } else { Client };
    if incident == Some(Incident::BreakerOpens) {
        add("web", "stock:80/*", kind, true, &|record| with(outbound(record), "response_flags", "UO"));
        return all;
    }
    add("web", "stock:80/*", kind, is_failed && (is_served || kind == Client), &outbound);
    if setup.has_attempt_spans {
        add("web", "router stock egress", Client, is_failed, &outbound);
    }
    let flags = if is_served { "-" } else { "RL" };
    add("stock", "GET /", Server, is_failed && is_served, &|record| {
        with(with_proxy_role(Inbound, record), "response_flags", flags)
    });
    if setup.has_attempt_spans && is_served {
        add("stock", "router local egress", Client, is_failed, &|record| {
            with(with_proxy_role(Inbound, record), "server.address", "localhost")
        });
    }
    if setup.stock_has_sdk && is_served {
        add("stock", "GET /", Server, is_failed, &|record| record);
    }
    all
}

/// The only fault, in every setup.
#[track_caller]
fn check(incident: Incident, kind: FaultKind, refusal: Option<ProxyRefusal>) {
    for (stock_has_sdk, has_attempt_spans) in [(true, false), (true, true), (false, false), (false, true)] {
        let setup = Setup { stock_has_sdk, has_attempt_spans };
        let requests = (0..600).flat_map(|number: i64| {
            let trace_id = model::TraceId::new((i128::from(number) + 1).to_be_bytes());
            let spans = request(minute(0) + number * MINUTE / 5, setup, (number >= 450).then_some(incident));
            spans.into_iter().map(move |record| Record { trace_id, ..record })
        });
        let faults = run_query(&logs(|_| None), &stored(&requests.collect::<Vec<_>>())).faults;
        let [fault] = &faults[..] else { panic!("{setup:?}: {faults:#?}") };
        let caller = fault.caller.as_ref().map(|caller| &*caller.name);
        assert_eq!(
            (&*fault.service, fault.kind, fault.refusal, &fault.called),
            ("stock", kind, refusal, &None),
            "{setup:?}"
        );
        assert_eq!((caller, &fault.passed_on_by[..]), (refusal.map(|_| "web"), &["web".into()][..]), "{setup:?}");
        let bad = if kind == FaultKind::Failure { fault.during.stats.errors } else { fault.during.slow };
        assert_eq!(bad, 150, "{setup:?}: {fault:#?}");
    }
}

#[test]
fn a_failure_is_named_once_at_its_service_with_or_without_an_sdk() {
    check(Incident::Fails, FaultKind::Failure, None);
}

#[test]
fn a_delay_is_named_once_at_its_service_with_or_without_an_sdk() {
    check(Incident::IsSlow, FaultKind::Delay, None);
}

#[test]
fn calls_that_the_sidecar_of_the_caller_refuses_are_named_with_the_reason() {
    check(Incident::BreakerOpens, FaultKind::Failure, Some(ProxyRefusal::CircuitBreaker));
}

#[test]
fn calls_that_the_sidecar_of_the_callee_refuses_are_named_with_the_reason() {
    check(Incident::IsLimited, FaultKind::Failure, Some(ProxyRefusal::RateLimit));
}
