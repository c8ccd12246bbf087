//! A fleet with every mix of SDKs and proxies. Its results are those that its generator counted, however its spans are
//! spread over memory, parts and pieces.

use crate::{SeriesShape, ServicesRequest, operations, service_graph, service_series, services};
use basics::Timestamp;
use engine::MergeOutcome;
use model::{Filter, ProxyRefusal, Record, Signal, SpanKind, TimeRange};
use proptest::prelude::*;
use query_testkit::fleet::{Counts, Fleet, MILLISECOND, SECOND, START, in_memory, in_parts, new_spans, open};
use query_testkit::{NOW, TENANT, build_guard, unlimited_guard};
use record_store::{PartSettings, RecordStore, Snapshot};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use testkit::faulty_disk::FaultyDisk;
use testkit::spans::{span, with, with_kind};

fn all_of(range: TimeRange) -> ServicesRequest {
    ServicesRequest { filter: Filter::All, range }
}

fn read_counts(snapshot: &Snapshot, range: TimeRange, memory_bytes: u64) -> Counts {
    let graph = service_graph(snapshot, &all_of(range), &build_guard(u64::from(u32::MAX), memory_bytes)).unwrap();
    assert_eq!(graph.cut_short, None);
    let nodes = graph.nodes.iter().map(|node| (node.name.to_string(), &node.stats, &node.proxy));
    let edges = graph.edges.iter().map(|edge| (format!("{} > {}", edge.from, edge.to), &edge.stats, &edge.proxy));
    let counted = nodes.chain(edges).map(|(what, stats, proxy)| {
        let refused = proxy.iter().flat_map(|proxy| &proxy.refused).map(|(_, count)| count).sum();
        (what, [stats.requests, stats.errors, refused])
    });
    counted.collect()
}

/// Every figure of services, their operations and their series, as text.
fn describe_stats(snapshot: &Snapshot, range: TimeRange) -> String {
    let request = all_of(range);
    let guard = unlimited_guard();
    let groups = services(snapshot, &request, &guard).unwrap().groups;
    let groups: Vec<_> = groups.iter().map(|group| (&group.service, group.stats, group.spans, group.last)).collect();
    let of = |service| operations(snapshot, service, &request, &guard).unwrap().groups;
    let series = [60, 45]
        .map(|seconds| service_series(snapshot, &request, SeriesShape::every(Duration::from_secs(seconds)), &guard));
    format!("{:#?}", (groups, ["cart", "cart.admin", "users"].map(of), series.map(|series| series.unwrap().services)))
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(12))]

    #[test]
    fn counts_are_exact_wherever_the_spans_are_stored(
        seed: u64,
        per_part in 100..900usize,
        lag_seconds in prop_oneof![Just(0), 1..60i64, Just(4_000)],
        (from, until) in (0..1_800i64, 1_800..3_700i64),
    ) {
        let fleet = Fleet::new(seed, 200);
        let read = in_memory(&fleet.spans);
        let store = in_parts(&FaultyDisk::new(1), &fleet.spans, per_part, lag_seconds);
        let range = TimeRange { start: Timestamp(START + from * SECOND + 5 * MILLISECOND), end: Timestamp(START + until * SECOND) };
        prop_assert_eq!(&read_counts(&read, TimeRange::ALL, 64 << 20), &fleet.counts);
        for _ in 0..2 {
            let stored = store.snapshot(TENANT);
            prop_assert_eq!(&read_counts(&stored, TimeRange::ALL, 64 << 20), &fleet.counts);
            prop_assert_eq!(read_counts(&stored, range, 64 << 20), read_counts(&read, range, 64 << 20));
            prop_assert_eq!(describe_stats(&stored, range), describe_stats(&read, range));
            let later = Timestamp(NOW.0 + 200_000 * SECOND);
            while matches!(store.parts().merge(later, &|| false).unwrap(), MergeOutcome::Merged(_)) {}
        }
    }
}

#[test]
fn no_stored_span_is_read_for_a_range_that_holds_whole_parts() {
    let fleet = Fleet::new(1, 300);
    let store = in_parts(&FaultyDisk::new(1), &fleet.spans, 700, 20);
    store.seal_all().unwrap();
    let snapshot = store.snapshot(TENANT);
    let request = all_of(TimeRange::ALL);
    let guard = unlimited_guard();
    let graph = service_graph(&snapshot, &request, &guard).unwrap();
    assert_eq!(graph.scanned, fleet.spans.len() as u64);
    let works = [
        graph.work,
        services(&snapshot, &request, &guard).unwrap().work,
        operations(&snapshot, "cart.shop", &request, &guard).unwrap().work,
        service_series(&snapshot, &request, SeriesShape::every(Duration::from_secs(60)), &guard).unwrap().work,
    ];
    assert_eq!(works.map(|work| work.groups_opened), [0; 4]);
}

#[test]
fn a_sidecar_is_a_layer_of_its_service() {
    let fleet = Fleet::new(2, 300);
    let graph = service_graph(&in_memory(&fleet.spans), &all_of(TimeRange::ALL), &unlimited_guard()).unwrap();
    let proxy = |name: &str| graph.nodes.iter().find(|node| *node.name == *name).unwrap().proxy.as_ref();
    let only_sources = ["cart.shop", "stock", "gateway", "pay"].map(|name| proxy(name).map(|of| of.is_only_source));
    assert_eq!(only_sources, [Some(false), Some(true), Some(false), None]);
    let stock = proxy("stock").unwrap();
    let edge = graph.edges.iter().find(|edge| (&*edge.from, &*edge.to) == ("stock", "users")).unwrap();
    let on_edge = edge.proxy.as_ref().unwrap();
    assert_eq!(stock.refused, [(ProxyRefusal::CircuitBreaker, fleet.counts["stock"][2])]);
    assert_eq!(stock.requests, fleet.counts["stock"][0] + edge.stats.requests);
    assert!(stock.retries > 0 && stock.retries == on_edge.retries && on_edge.p95_nanos.is_some());
    // Each request of `users` is a call that was not refused, or a retry.
    let to_users = graph.edges.iter().filter(|edge| &*edge.to == "users");
    let attempts = to_users.map(|edge| {
        let proxy = edge.proxy.as_ref().unwrap();
        edge.stats.requests + proxy.retries - proxy.refused.iter().map(|(_, count)| count).sum::<u64>()
    });
    assert_eq!(attempts.sum::<u64>(), fleet.counts["users"][0]);
}

#[test]
fn a_call_whose_attempts_are_spans_counts_once_with_its_last_outcome() {
    let mut fleet = Fleet::new(3, 0);
    fleet.trace = 1;
    fleet.time = START;
    let record = fleet.span(SpanKind::Server, "ingress", false);
    let request = fleet.add("gateway", "", "gateway", 0, record);
    for (retries, is_error) in [("0", true), ("1", true), ("2", false)] {
        let record = with(fleet.span(SpanKind::Client, "egress", is_error), "retry.count", retries);
        let attempt = fleet.add("gateway", "", "gateway", request, record);
        let record = fleet.span(SpanKind::Server, "GET /", is_error);
        fleet.add("pay", "", "", attempt, record);
    }
    let wanted = [("gateway", [1, 0, 0]), ("gateway > pay", [1, 0, 0]), ("pay", [3, 2, 0])];
    assert_eq!(
        read_counts(&in_memory(&fleet.spans), TimeRange::ALL, 1 << 20),
        wanted.map(|(what, counts)| (what.into(), counts)).into()
    );
}

#[test]
fn names_with_ids_do_not_keep_a_part_from_being_summarized() {
    let spans: Vec<Record> =
        (0..600).map(|number| span("shop", &format!("GET /{number}"), (1, 1, 0), START + number, 5)).collect();
    let settings = PartSettings { group_records: 64, ..PartSettings::SEALED };
    let store =
        RecordStore::open_with(Signal::Spans, Arc::new(FaultyDisk::new(1)), Path::new("/spans"), settings).unwrap();
    store.append(new_spans(1, &spans));
    store.seal_all().unwrap();
    let snapshot = store.snapshot(TENANT);
    let request = all_of(TimeRange::ALL);
    let guard = unlimited_guard();
    let all = services(&snapshot, &request, &guard).unwrap();
    assert_eq!((all.groups[0].stats.requests, all.work.groups_opened), (600, 0));
    assert_eq!(operations(&snapshot, "shop", &request, &guard).unwrap().groups.len(), 600);
}

#[test]
fn sidecars_count_the_requests_of_services_whose_sdks_state_no_namespace() {
    let mut fleet = Fleet::new(6, 0);
    for (trace, namespace) in (1u64..).zip(["shop", "shop", "admin"]) {
        fleet.trace = trace;
        fleet.time = START + trace.cast_signed() * 60 * SECOND;
        let record = fleet.span(SpanKind::Server, "in", false);
        let inbound = fleet.add("pay", namespace, "inbound", 0, record);
        let record = fleet.span(SpanKind::Server, "GET /", false);
        fleet.add("pay", namespace, "", inbound, record);
    }
    let store = in_parts(&FaultyDisk::new(1), &fleet.spans, 100, 0);
    store.seal_all().unwrap();
    let requests = |until: i64| {
        let range = TimeRange { start: Timestamp(START), end: Timestamp(START + until * SECOND) };
        let counts = read_counts(&store.snapshot(TENANT), range, 1 << 20);
        counts.into_iter().map(|(what, [requests, ..])| format!("{what} {requests}")).collect::<Vec<_>>()
    };
    assert_eq!(requests(200), ["pay 3", "pay.admin 1", "pay.shop 2"]);
    // A namespace that has no span in the range does not split the name.
    assert_eq!(requests(150), ["pay 2"]);
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn a_piece_with_too_many_peers_is_read_and_the_others_are_not() {
        let call = with_kind(SpanKind::Client, span("shop", "GET", (1, 2, 1), START, 5));
        let of_host = |number: usize| with(call.clone(), "server.address", &format!("{number:0>300}"));
        let store = RecordStore::open(Signal::Spans, Arc::new(FaultyDisk::new(1)), Path::new("/spans")).unwrap();
        for (position, count) in [(1, 10_000), (2, 3)] {
            store.append(new_spans(position, &(0..count).map(of_host).collect::<Vec<_>>()));
            store.seal_all().unwrap();
        }
        let guard = build_guard(u64::from(u32::MAX), 256 << 20);
        let graph = service_graph(&store.snapshot(TENANT), &all_of(TimeRange::ALL), &guard).unwrap();
        assert_eq!((graph.edges.len(), graph.cut_short, graph.work.groups_opened), (10_000, None, 1));
    }

    #[test]
    #[ignore = "suite properties"]
    fn counts_stay_exact_when_any_byte_of_an_index_is_damaged() {
        let fleet = Fleet::new(4, 60);
        let disk = FaultyDisk::new(1);
        in_parts(&disk, &fleet.spans, 300, 20).seal_all().unwrap();
        let index = disk.paths().into_iter().find(|path| path.ends_with("index")).unwrap();
        let mut whole = 0;
        for offset in (0..disk.bytes(&index).len()).step_by(211) {
            let damaged = disk.copy();
            damaged.flip(&index, offset as u64, 3);
            let snapshot = open(&damaged).snapshot(TENANT);
            // Damage to what the spans themselves need is reported instead.
            if service_graph(&snapshot, &all_of(TimeRange::ALL), &unlimited_guard()).unwrap().cut_short.is_none() {
                assert_eq!(read_counts(&snapshot, TimeRange::ALL, 64 << 20), fleet.counts, "byte {offset}");
                whole += 1;
            }
        }
        assert!(whole > 20, "{whole}");
    }
}
