use crate::tests::{Fleet, TENANT, push_attribute};
use model::{DecodedRecords, Stream, Value};
use std::time::Duration;

/// A request with one span, from `SERVICE[.NAMESPACE] ROLE KIND ID PARENT NAME [failed] [key=value]…`.
fn request(fleet: &Fleet, text: &str) -> DecodedRecords {
    let words: Vec<&str> = text.split(' ').collect();
    let (service, namespace) = words[0].split_once('.').unwrap_or((words[0], ""));
    let resource = [("service.name", service), ("k8s.namespace.name", namespace), ("outrigger.proxy", words[1])];
    let resource = resource.into_iter().map(|(key, value)| (key.into(), Value::Str(value.into()))).collect();
    let mut batch =
        DecodedRecords { streams: vec![Stream { resource, ..Stream::default() }], ..DecodedRecords::default() };
    batch.stream.push(0);
    batch.body.push(&words[5].replace('+', " "));
    batch.time_unix_nano.push(fleet.now.get().0.cast_unsigned());
    batch.spans.duration.push(1_000_000);
    batch.spans.kind.push(if words[2] == "server" { 2 } else { 3 });
    batch.spans.status.push(if words.contains(&"failed") { 2 } else { 0 });
    batch.trace_id.push([9; 16]);
    batch.span_id.push([words[3].parse().unwrap(); 8]);
    batch.spans.parent_span_id.push([words[4].parse().unwrap(); 8]);
    for (key, value) in words.iter().filter_map(|word| word.split_once('=')) {
        push_attribute(&mut batch.attributes, key, value);
    }
    batch.attributes.ends.push(u32::try_from(batch.attributes.key.len()).unwrap());
    batch
}

/// The counters of requests, edges and proxies must not depend on the order in which the spans arrive.
#[track_caller]
fn check(spans: &[&str], want: &[&str]) {
    let mut orders: Vec<Vec<&str>> = Vec::new();
    for first in 0..spans.len() {
        let mut order = spans.to_vec();
        order.rotate_left(first);
        orders.push(order.iter().step_by(2).chain(order.iter().skip(1).step_by(2)).copied().collect());
        orders.push(order.iter().rev().copied().collect());
        orders.push(order);
    }
    for order in orders {
        let fleet = Fleet::new();
        order.iter().for_each(|span| fleet.metrics.count_spans(TENANT, fleet.now.get(), &request(&fleet, span)));
        fleet.pass(Duration::from_secs(20));
        fleet.metrics.tend(fleet.now.get());
        let scraped = fleet.scrape();
        let counters = scraped.lines().filter(|line| line.starts_with("traces_") && line.contains("_total{"));
        let mut got: Vec<String> =
            counters.filter(|line| !line.contains("CLIENT") && !line.ends_with(" 0")).map(short).collect();
        got.sort();
        assert_eq!(got, want, "{order:#?}");
    }
}

/// The last word of a counter's name, the values of its labels, and its value.
fn short(line: &str) -> String {
    let name = line.split("_total").next().unwrap().rsplit('_').next().unwrap();
    let values =
        line.split('"').skip(1).step_by(2).filter(|value| !matches!(*value, "SPAN_KIND_SERVER" | "STATUS_CODE_UNSET"));
    [name].into_iter().chain(values).chain(line.rsplit(' ').next()).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_call_through_two_sidecars_is_one_edge_and_one_request() {
    let spans = [
        "web app server 1 0 page",
        "web app client 2 1 GET server.address=cart",
        "web.shop outbound client 3 2 cart:80/* upstream_cluster=cart",
        "cart.shop inbound server 4 3 cart:80/*",
        "cart app server 5 4 basket",
    ];
    check(&spans, &["calls cart basket 1", "calls web page 1", "request web cart 1"]);
}

#[test]
fn a_repeated_call_counts_once_and_a_service_without_an_sdk_has_requests() {
    let want = [
        "calls edge ingress 1",
        "calls stock in 1",
        "calls stock in STATUS_CODE_ERROR 1",
        "request edge stock 1",
        "retries edge 1",
    ];
    let with_attempts = [
        "edge gateway server 1 0 ingress upstream_cluster=stock",
        "edge gateway client 2 1 router+stock failed",
        "stock inbound server 3 2 in failed",
        "stock inbound client 6 3 router+local failed",
        "edge gateway client 4 1 router+stock retry.count=1",
        "stock inbound server 5 4 in",
    ];
    check(&with_attempts, &want);
    check(
        &["edge gateway client 1 0 ingress", "stock inbound server 3 1 in failed", "stock inbound server 5 1 in"],
        &want,
    );
}

#[test]
fn calls_of_a_service_without_an_sdk_do_not_answer_its_request() {
    let spans = [
        "web inbound server 1 0 in",
        "web outbound server 2 1 / direction=outbound",
        "web outbound client 3 2 / direction=outbound",
        "cart inbound server 4 3 in",
        "web outbound client 5 1 egress upstream_cluster=outbound|443||pay.example.com",
    ];
    check(
        &spans,
        &["calls cart in 1", "calls web in 1", "request web cart 1", "request web virtual_node pay.example.com 1"],
    );
}

#[test]
fn a_refused_call_leads_to_the_service_that_it_was_meant_for() {
    let spans = [
        "stock app server 9 0 other",
        "web app client 1 0 GET failed server.address=10.0.0.7",
        "web outbound server 2 1 egress failed response_flags=UO upstream_cluster=outbound|80||stock.shop.svc.cluster.local",
        "web outbound client 3 2 router+stock response_flags=UO",
    ];
    check(
        &spans,
        &["calls stock other 1", "failed web stock 1", "refusals circuit_breaker web 1", "request web stock 1"],
    );
}

#[test]
fn services_of_one_name_in_two_namespaces_have_series_of_their_own() {
    let fleet = Fleet::new();
    for span in [
        "cart.shop app server 1 0 a",
        "cart.admin app server 2 0 a",
        "cart.shop app client 3 0 a",
        "cart.admin app server 4 3 a",
    ] {
        fleet.metrics.count_spans(TENANT, fleet.now.get(), &request(&fleet, span));
    }
    let mut got: Vec<String> = fleet.samples("traces_spanmetrics_calls_total").iter().map(|line| short(line)).collect();
    got.sort();
    // The first span came while there was only one service of that name.
    assert_eq!(got, ["calls admin cart.admin a 2", "calls shop cart a 1", "calls shop cart.shop SPAN_KIND_CLIENT a 1"]);
    assert_eq!(short(&fleet.samples("traces_service_graph_request_total")[0]), "request cart.shop cart.admin 1");
}

#[test]
fn spans_are_counted_again_after_their_series_were_deleted_during_a_scrape() {
    let fleet = Fleet::new();
    let (now, span) = (fleet.now.get(), request(&fleet, "web app server 1 0 page"));
    (0..2).for_each(|_| fleet.metrics.count_spans(TENANT, now, &span));
    let scrape = fleet.metrics.scrape(TENANT, crate::Format::Text, None, now);
    let all = model::SeriesSelection { matchers: Vec::new(), first_ms: i64::MIN, last_ms: i64::MAX };
    fleet.metrics.forget(TENANT, &all, now);
    drop(scrape);
    fleet.metrics.count_spans(TENANT, now, &span);
    let scraped = fleet.scrape();
    let calls = scraped.lines().filter(|line| line.starts_with("traces_spanmetrics_calls_total{"));
    assert_eq!(calls.map(short).collect::<Vec<_>>(), ["calls web page 1"]);
}
