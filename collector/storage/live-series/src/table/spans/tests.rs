use super::SpanReader;
use crate::calls::{Service, key_of};
use crate::limits::FORGET_AFTER;
use crate::tests::{Fleet, TENANT, counter, point, push_attribute};
use crate::{LiveSeriesSettings, SpanLookup, WantedSpans};
use basics::Timestamp;
use model::{
    AddedAttribute, AddedAttributes, DecodedRecords, PointValue, ServiceId, SpanKind, Stream, Temporality, Value,
};
use std::collections::BTreeMap;
use std::time::Duration;

/// A request with one span, from `SERVICE[.NAMESPACE] ROLE KIND ID PARENT NAME [failed] [key=value]… [th:HEX] [links:ID,…] [duplicate]`.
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
    batch.spans.kind.push(SpanKind::ALL.iter().find(|kind| kind.name() == words[2]).unwrap().number());
    batch.spans.status.push(if words.contains(&"failed") { 2 } else { 0 });
    batch.trace_id.push([9; 16]);
    batch.span_id.push([words[3].parse().unwrap(); 8]);
    batch.spans.parent_span_id.push([words[4].parse().unwrap(); 8]);
    for (key, value) in words.iter().filter_map(|word| word.split_once('=')) {
        push_attribute(&mut batch.attributes, key, value);
    }
    let mut added = AddedAttributes::default();
    if let Some(threshold) = words.iter().find_map(|word| word.strip_prefix("th:")) {
        push_attribute(&mut batch.attributes, "trace_state", &format!("ot=th:{threshold}"));
        added = added.with(AddedAttribute::TraceState);
    }
    if let Some(ids) = words.iter().find_map(|word| word.strip_prefix("links:")) {
        let link =
            |id: &str| format!(r#"{{"trace_id":"{}","span_id":"{}"}}"#, "09".repeat(16), format!("0{id}").repeat(8));
        push_attribute(
            &mut batch.attributes,
            "links",
            &format!("[{}]", ids.split(',').map(link).collect::<Vec<_>>().join(",")),
        );
        added = added.with(AddedAttribute::Links);
    }
    if words.contains(&"duplicate") {
        push_attribute(&mut batch.attributes, AddedAttribute::Uncounted.key(), model::DUPLICATE_CALL);
        added = added.with(AddedAttribute::Uncounted);
    }
    batch.spans.added.push(added.0);
    batch.attributes.ends.push(u32::try_from(batch.attributes.key.len()).unwrap());
    batch
}

/// The counters of requests, edges and proxies must not depend on the order in which the spans arrive, or on their collectors.
#[track_caller]
fn check(spans: &[&str], want: &[&str]) {
    check_counters("traces_", spans, want);
    check_spread("traces_", spans, want);
}

#[track_caller]
fn check_edges(spans: &[&str], want: &[&str]) {
    check_counters("traces_service_graph_", spans, want);
    check_spread("traces_service_graph_", spans, want);
}

#[track_caller]
fn check_counters(prefix: &str, spans: &[&str], want: &[&str]) {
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
        for span in &order {
            fleet.count(&request(&fleet, span));
        }
        assert_eq!(totals(prefix, &[fleet]), want, "{order:#?}");
    }
}

/// Tries every way to spread the spans over two collectors, and one collector for each.
#[track_caller]
fn check_spread(prefix: &str, spans: &[&str], want: &[&str]) {
    let splits = (0..1 << (spans.len() - 1)).map(|bits| Vec::from_iter((0..spans.len()).map(|at| bits >> at & 1)));
    for owners in splits.chain([Vec::from_iter(0..spans.len())]) {
        let fleets = Vec::from_iter(spans.iter().map(|_| Fleet::new()));
        let stored = Vec::from_iter(owners.iter().zip(spans).map(|(owner, span)| (*owner, request(&fleets[0], span))));
        for (owner, span) in &stored {
            fleets[*owner].count(span);
        }
        for (number, fleet) in fleets.iter().enumerate().cycle().take(7 * fleets.len()) {
            fleet.pass(Duration::from_secs(2));
            for lookup in fleet.metrics.span_lookups(TENANT, fleet.now.get()) {
                let found = stored.iter().filter(|(owner, span)| *owner != number && is_found_by(&lookup, span));
                for sides in found.filter_map(|(_, span)| fleet.metrics.needed_sides(TENANT, span)) {
                    fleet
                        .metrics
                        .count_remote(fleet.arrival(), &sides, &mut |write| write(&mut *fleet.history.borrow_mut()));
                }
            }
        }
        assert_eq!(totals(prefix, &fleets), want, "at the collectors {owners:?}: {spans:#?}");
    }
}

fn is_found_by(lookup: &SpanLookup, span: &DecodedRecords) -> bool {
    let kind = SpanKind::from_number(span.spans.kind[0].into());
    let [span_key, parent] = [span.span_id[0], span.spans.parent_span_id[0]].map(|id| key_of(&span.trace_id[0], &id));
    let service = Service::new(ServiceId::default(), "".into(), None, 0);
    let keys = match lookup.wanted {
        WantedSpans::Children => SpanReader::new(span, &[service.into()]).links(0).into_iter().chain(parent).collect(),
        WantedSpans::Requests if kind.is_request() => Vec::from_iter(span_key),
        WantedSpans::Producers if kind == SpanKind::Producer => Vec::from_iter(span_key),
        WantedSpans::Requests | WantedSpans::Producers => Vec::new(),
    };
    let start = Timestamp(span.time_unix_nano[0].cast_signed());
    keys.iter().any(|key| lookup.keys.contains(key)) && lookup.starts.iter().any(|range| range.contains(start))
}

/// The sums of the counters, once no call waits any more.
fn totals(prefix: &str, fleets: &[Fleet]) -> Vec<String> {
    let mut sums: BTreeMap<String, u32> = BTreeMap::new();
    for fleet in fleets {
        fleet.pass(Duration::from_secs(20));
        fleet.record();
        for line in fleet.samples(prefix).iter().filter(|line| line.contains("_total{") && !line.contains("CLIENT")) {
            let (series, count) = line.rsplit_once(' ').unwrap();
            *sums.entry(series.to_owned()).or_default() += count.parse::<u32>().unwrap();
        }
    }
    let mut lines =
        Vec::from_iter(sums.iter().filter(|(_, sum)| **sum > 0).map(|(series, sum)| short(&format!("{series} {sum}"))));
    lines.sort();
    lines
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
fn a_service_without_client_spans_calls_the_child_of_its_request() {
    check_edges(
        &["edge app server 1 0 in", "web app server 2 1 page failed"],
        &["failed edge web 1", "request edge web 1"],
    );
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
    // A collector that has never had a span of `stock` would name the address.
    check_counters(
        "traces_",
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
        fleet.count(&request(&fleet, span));
    }
    let mut got: Vec<String> = fleet.samples("traces_spanmetrics_calls_total").iter().map(|line| short(line)).collect();
    got.sort();
    // The first span came while there was only one service of that name.
    assert_eq!(
        got,
        ["calls admin cart.admin a 2", "calls false shop cart.shop SPAN_KIND_CLIENT a 1", "calls shop cart a 1"]
    );
    assert_eq!(short(&fleet.samples("traces_service_graph_request_total")[0]), "request cart.shop cart.admin 1");
}

#[test]
fn spans_are_counted_again_after_their_series_were_deleted_during_a_scrape() {
    let fleet = Fleet::new();
    let now = fleet.now.get();
    let span = |id: u8| request(&fleet, &format!("web app server {id} 0 page"));
    for id in 1..3 {
        fleet.count(&span(id));
    }
    let scrape = fleet.metrics.scrape(TENANT, crate::Format::Text, None, now);
    let all = model::SeriesSelection { matchers: Vec::new(), first_ms: i64::MIN, last_ms: i64::MAX };
    fleet.metrics.forget(TENANT, &all, now);
    drop(scrape);
    fleet.count(&span(3));
    let scraped = fleet.scrape();
    let calls = scraped.lines().filter(|line| line.starts_with("traces_spanmetrics_calls_total{"));
    assert_eq!(calls.map(short).collect::<Vec<_>>(), ["calls web page 1"]);
}

#[test]
fn a_consumer_is_called_by_the_producer_that_is_its_parent_or_that_it_links_to() {
    let queue = "messaging.system=kafka messaging.destination.name=orders";
    for attributes in ["", queue] {
        for names_producer in ["1 pay", "0 pay links:1", "1 pay links:1,1", "7 pay links:1"] {
            let spans = [
                format!("order app producer 1 9 send {attributes}"),
                format!("billing app consumer 2 {names_producer} {attributes}"),
            ];
            check_edges(&spans.each_ref().map(String::as_str), &["request order messaging_system billing 1"]);
        }
    }
}

#[test]
fn each_message_of_a_batch_and_each_consumer_of_a_message_is_a_call() {
    let spans = [
        "order app producer 1 9 send",
        "order app producer 2 9 send",
        "stock app producer 3 9 send",
        "billing app consumer 4 0 pay links:1,2,3",
        "mail app consumer 5 1 tell",
        "audit app consumer 6 1 note",
        // A link to a span that is no producer's is no call.
        "web app client 7 9 GET",
        "audit app consumer 8 0 note links:7",
    ];
    let want = [
        "order messaging_system audit 1",
        "order messaging_system billing 2",
        "order messaging_system mail 1",
        "stock messaging_system billing 1",
    ];
    check_edges(&spans, &want.map(|edge| format!("request {edge}")).each_ref().map(String::as_str));
}

#[test]
fn a_queue_or_database_stands_in_for_the_side_that_sends_no_spans() {
    let spans = [
        "order app producer 1 9 send messaging.system=kafka messaging.destination.name=out",
        "order app consumer 2 0 take messaging.system=kafka messaging.destination.name=in links:7,8",
        "order app client 3 2 SELECT db.system=postgresql",
    ];
    let want = [
        "request kafka/in messaging_system order 1",
        "request order database postgresql 1",
        "request order messaging_system kafka/out 1",
    ];
    check_edges(&spans, &want);
}

#[test]
fn a_message_that_waited_for_minutes_still_leads_to_its_consumer() {
    let fleet = Fleet::new();
    fleet.count(&request(&fleet, "order app producer 1 9 send"));
    fleet.pass(Duration::from_secs(300));
    fleet.record();
    fleet.count(&request(&fleet, "billing app consumer 2 0 pay links:1"));
    assert_eq!(counters(&fleet, "traces_service_graph_request_total"), ["request order messaging_system billing 1"]);
}

fn counters(fleet: &Fleet, name: &str) -> Vec<String> {
    let mut lines: Vec<String> = fleet.samples(name).iter().map(|line| short(line)).collect();
    lines.sort();
    lines
}

fn sum(fleet: &Fleet, name: &str, having: &str) -> u32 {
    let lines = fleet.samples(name).into_iter().filter(|line| line.contains(having));
    lines.map(|line| line.rsplit(' ').next().unwrap().parse::<u32>().unwrap()).sum()
}

/// Sends a span with an id of its own.
fn send(fleet: &Fleet, number: u64, text: &str) {
    let mut batch = request(fleet, text);
    batch.span_id[0] = (number + 1).to_le_bytes();
    fleet.count(&batch);
}

const CALLS: &str = "traces_spanmetrics_calls_total";

#[test]
fn a_span_that_is_sent_again_within_ten_minutes_counts_once() {
    let fleet = Fleet::new();
    let spans = ["web app client 1 9 GET", "cart app server 2 1 basket"].map(|span| request(&fleet, span));
    // Other spans keep the generations turning.
    for minute in 0..30 {
        if (8..=17).contains(&minute) {
            for span in &spans {
                fleet.count(span);
            }
        }
        send(&fleet, 100 + minute, "other app server 1 0 page");
        fleet.pass(Duration::from_secs(61));
        fleet.record();
    }
    let history = fleet.history.borrow();
    for (name, label) in [(CALLS, ("service", "cart")), ("traces_service_graph_request_total", ("client", "web"))] {
        assert_eq!(history.get(name, label).last().unwrap().1.to_string(), "1");
    }
}

#[test]
fn spans_that_share_an_id_but_not_their_kind_start_or_trace_all_count() {
    let fleet = Fleet::new();
    let mut of_other_trace = request(&fleet, "web app server 1 0 page");
    of_other_trace.trace_id[0][0] = 1;
    fleet.count(&of_other_trace);
    for span in
        ["web app server 1 0 page", "web app client 1 0 page", "web app server 0 0 page", "web app server 0 0 page"]
    {
        fleet.count(&request(&fleet, span));
    }
    fleet.pass(Duration::from_nanos(1));
    fleet.count(&request(&fleet, "web app server 1 0 page"));
    assert_eq!(sum(&fleet, CALLS, ""), 6);
}

#[test]
fn fingerprints_take_bounded_memory_and_return_it() {
    let fleet = Fleet::new();
    let mut repeats = super::Repeats::default();
    let mut batch = request(&fleet, "web app server 1 0 page");
    for number in 1..100_000u64 {
        batch.span_id[0] = number.to_le_bytes();
        let available_bytes = 1_000_000 - repeats.bytes();
        assert_eq!([(); 2].map(|()| repeats.note(&batch, 7, available_bytes, fleet.now.get())[0]), [true, false]);
        assert!(repeats.bytes() <= 250_000);
    }
    fleet.pass(Duration::from_secs(601));
    repeats.expire(fleet.now.get());
    assert_eq!(repeats.bytes(), 0);
}

#[test]
fn a_sampled_span_counts_for_as_many_as_its_threshold_says() {
    for (threshold, spans, want) in [("c", 10, 40), ("4", 300, 400), ("0", 5, 5), ("zz", 5, 5)] {
        let fleet = Fleet::new();
        for id in 0..spans {
            send(&fleet, id, &format!("web app client 1 0 get failed db.system=redis th:{threshold}"));
        }
        fleet.pass(Duration::from_secs(20));
        fleet.record();
        for name in [CALLS, "traces_spanmetrics_latency_count", "traces_service_graph_request_failed_total"] {
            assert_eq!(sum(&fleet, name, ""), want, "{name} at {threshold}");
        }
    }
}

#[test]
fn fractional_weights_of_many_small_series_are_not_rounded_one_way() {
    let fleet = Fleet::new();
    for id in 0..900 {
        send(&fleet, id, &format!("web app server 1 0 page{id} th:4"));
    }
    assert!((1_150..1_250).contains(&sum(&fleet, CALLS, "")), "{}", sum(&fleet, CALLS, ""));
}

/// Floods a tenant that may have 2,000 series with 3,000 spans. Returns the fleet, and the label and example that it names.
#[track_caller]
fn check_flood(span_of: impl Fn(u64) -> String) -> (Fleet, Vec<String>) {
    let fleet = Fleet::with(LiveSeriesSettings { series_max: 2_000, ..LiveSeriesSettings::default() });
    for id in 0..3_000 {
        send(&fleet, id, &span_of(id));
    }
    fleet.pass(Duration::from_secs(20));
    fleet.record();
    assert_eq!(sum(&fleet, CALLS, ""), 3_000);
    let points = (0..900).map(|id| point(0, PointValue::Int(1)).with("shop", &id.to_string())).collect();
    fleet.send(&[counter("orders", Temporality::Delta)], points);
    assert_eq!((sum(&fleet, "orders_total", ""), fleet.metrics.stats().over_limit), (900, 0));
    let overflows = fleet.metrics.overflows(TENANT);
    let counted = ["traces_service_graph_request_total", CALLS].map(|name| u64::from(sum(&fleet, name, "(other)")));
    assert_eq!(fleet.metrics.stats().overflowed, counted[0] + counted[1]);
    let updates = [(); 2].map(|()| fleet.metrics.find_overflows(fleet.now.get()).len());
    assert_eq!(updates, [overflows.len(), 0]);
    let named = overflows
        .iter()
        .map(|overflow| format!("{} {} {} {}", overflow.service, overflow.label, overflow.count, overflow.example));
    let named = named.collect();
    (fleet, named)
}

#[test]
fn ids_in_span_names_crowd_out_nothing_and_free_their_share_when_they_end() {
    let (fleet, named) = check_flood(|id| format!("users app server 1 0 GET+/user/{id}"));
    assert_eq!(named, ["users span_name 2920 GET /user/80"]);
    assert_eq!(sum(&fleet, CALLS, r#"span_name="(other)""#), 2_920);
    for id in 0..50 {
        send(&fleet, 5_000 + id, &format!("cart app server 1 0 route{id}"));
    }
    send(&fleet, 6_000, "users app server 1 0 GET+/user/7");
    assert_eq!((sum(&fleet, CALLS, "route"), sum(&fleet, CALLS, r#"/user/7""#)), (50, 2));

    fleet.pass(FORGET_AFTER + Duration::from_secs(1));
    fleet.metrics.tend(fleet.now.get());
    fleet.metrics.find_overflows(fleet.now.get());
    assert_eq!(fleet.metrics.stats().memory_bytes, 0);
    send(&fleet, 0, "users app server 1 0 GET+/user/{id}");
    assert_eq!((sum(&fleet, CALLS, "{id}"), fleet.metrics.overflows(TENANT)), (1, Vec::new()));
}

#[test]
fn ids_in_callees_count_as_one_other_callee() {
    let (fleet, named) = check_flood(|id| format!("hooks app client 1 0 POST server.address=host{id}"));
    assert_eq!(named, ["hooks server 2960 host40"]);
    assert_eq!(sum(&fleet, "traces_service_graph_request_total", r#"client="hooks""#), 3_000);
}

#[test]
fn ids_in_service_names_count_as_one_other_service() {
    let (fleet, named) = check_flood(|id| format!("job{id} app server 1 0 run"));
    assert_eq!(sum(&fleet, CALLS, r#"service="(other)""#), 2_500);
    assert_eq!(named[0], "(other) service 2500 job500");
}

#[test]
fn shares_and_waiting_calls_survive_a_restart() {
    let (before, _) = check_flood(|id| format!("users app server 1 0 GET+/user/{id}"));
    for span in ["web app client 1 9 GET", "order app producer 3 9 send", "web app client 5 9 get db.system=redis"] {
        before.count(&request(&before, span));
    }
    let after = Fleet::with(LiveSeriesSettings { series_max: 2_000, ..LiveSeriesSettings::default() });
    after.metrics.restore(&before.snapshot().1).unwrap();
    after.now.set(before.now.get());
    for span in ["cart app server 2 1 basket", "mail app consumer 4 0 tell links:3", "users app server 6 0 GET+/user/x"]
    {
        after.count(&request(&after, span));
    }
    assert_eq!(after.metrics.overflows(TENANT).len(), 1);
    after.pass(Duration::from_secs(20));
    after.record();
    for server in ["cart", "mail", "redis"] {
        let totals = after.history.borrow().get("traces_service_graph_request_total", ("server", server));
        assert_eq!(totals.last().unwrap().1.to_string(), "1", "{server}");
    }
}

#[test]
fn model_calls_lead_to_their_provider_and_their_tokens_count_once_by_their_weight() {
    let spans = [
        "shop - client 1 9 chat gen_ai.system=openai gen_ai.request.model=m gen_ai.usage.input_tokens=10 duplicate",
        "shop - client 2 1 chat gen_ai.system=openai gen_ai.request.model=m gen_ai.usage.input_tokens=10 th:c",
        "shop - client 3 9 chat llm.system=openai llm.model_name=m llm.token_count.completion=7 server.address=a.test",
        "llm - server 4 8 chat gen_ai.system=openai gen_ai.request.model=m gen_ai.usage.input_tokens=10",
    ];
    check_counters("traces_model_", &spans, &["tokens m openai shop input 40", "tokens m openai shop output 7"]);
    check_edges(&spans, &["request shop virtual_node openai 5"]);
}
