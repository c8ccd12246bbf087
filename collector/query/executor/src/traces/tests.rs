mod as_sent;

use super::*;
use basics::{Clock, MemoryBudget, Timestamp};
use engine::PartSettings;
use model::Signal;
use query_testkit::{TENANT, unlimited_guard};
use record_store::{NewRecords, RecordStore};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use testkit::faulty_disk::FaultyDisk;
use testkit::spans::{failed, span, to_span_batch};

/// Each request is a batch of its own, so that the spans of a trace are stored apart.
fn build_snapshot(requests: &[Vec<Record>]) -> Snapshot {
    stored(requests, false)
}

fn stored(requests: &[Vec<Record>], is_sealed: bool) -> Snapshot {
    let disk = Arc::new(FaultyDisk::new(1));
    let settings = PartSettings { group_records: 9, ..PartSettings::SEALED };
    let store = RecordStore::open_with(Signal::Spans, disk, std::path::Path::new("/data/spans"), settings).unwrap();
    for (position, spans) in (1..).zip(requests) {
        let batch = to_span_batch(spans);
        let received = Timestamp(0);
        store.append(vec![NewRecords { tenant: TENANT, position, received, batch, ordinals: None, reservation: None }]);
        if is_sealed {
            assert!(store.freeze());
            store.seal().unwrap();
        }
    }
    store.snapshot(TENANT)
}

fn request(query: &str, order: TracesOrder, limit: usize) -> TracesRequest {
    let present = model::Present { signal: Signal::Spans, ..model::Present::from(Timestamp(0)) };
    TracesRequest { filter: search_lang::parse(query, present).unwrap(), range: TimeRange::ALL, order, limit }
}

fn ids(result: &TracesResult) -> Vec<u8> {
    result.traces.iter().map(|trace| trace.trace_id.bytes()[0]).collect()
}

/// Three traces: 1 is the oldest and slowest, 2 failed two services down, 3 is the newest.
fn dataset() -> Snapshot {
    build_snapshot(&[
        vec![span("gateway", "GET /pay", (1, 1, 0), 100, 9_000), span("gateway", "GET /pay", (2, 1, 0), 200, 500)],
        vec![failed(span("bank", "charge", (2, 3, 2), 230, 50)), span("pay", "POST /pay", (2, 2, 1), 210, 400)],
        vec![span("gateway", "GET /", (3, 1, 0), 300, 10), span("stock", "late", (1, 2, 1), 400, 20_000)],
    ])
}

#[test]
fn a_trace_is_found_by_any_of_its_spans_and_summed_up_whole() {
    let result = traces(&dataset(), &request("status:error", TracesOrder::Newest, 10), &unlimited_guard()).unwrap();
    assert_eq!(ids(&result), [2]);
    let found = &result.traces[0];
    assert_eq!((found.spans, found.errors, found.matched), (3, 1, 1));
    assert_eq!((found.start, found.end), (Timestamp(200), Timestamp(700)));
    let root = found.root.as_ref().unwrap();
    assert_eq!((&*root.service, &*root.name), ("gateway", "GET /pay"));
    let bank = found.services.iter().find(|share| &*share.service == "bank").unwrap();
    assert_eq!((bank.spans, bank.errors), (1, 1));
}

#[test]
fn the_newest_traces_are_those_whose_match_began_last() {
    let newest = |query, limit| {
        ids(&traces(&dataset(), &request(query, TracesOrder::Newest, limit), &unlimited_guard()).unwrap())
    };
    assert_eq!(newest("", 10), [1, 3, 2], "a late span makes its trace the newest");
    assert_eq!(newest("", 2), [1, 3]);
    assert_eq!(newest("service:gateway", 10), [3, 2, 1]);
    assert_eq!(newest("service:gateway duration>400ns", 1), [2]);
}

#[test]
fn the_slowest_traces_are_exact_over_the_whole_range() {
    let slowest = |query, limit| {
        ids(&traces(&dataset(), &request(query, TracesOrder::Slowest, limit), &unlimited_guard()).unwrap())
    };
    assert_eq!(slowest("service:gateway", 2), [1, 2]);
    assert_eq!(slowest("", 3), [1, 2, 3]);
}

#[test]
fn matches_that_are_alike_in_length_and_time_do_not_pile_up() {
    let alike = (1..=200).map(|trace| span("cron", "tick", (trace, 1, 0), 100, 5)).collect();
    let result = traces(&build_snapshot(&[alike]), &request("", TracesOrder::Slowest, 3), &unlimited_guard()).unwrap();
    assert_eq!(ids(&result), [1, 2, 3]);
}

/// A clock that stands, until it is a second past the deadline from its look of this number on.
struct SuddenlyLate {
    checks: AtomicU64,
    late_from: u64,
}

const DEADLINE: Duration = Duration::from_secs(10);

impl Clock for SuddenlyLate {
    fn now(&self) -> Timestamp {
        Timestamp(0)
    }

    fn monotonic(&self) -> Duration {
        let is_late = self.checks.fetch_add(1, Ordering::Relaxed) >= self.late_from;
        if is_late { DEADLINE + Duration::from_secs(1) } else { Duration::ZERO }
    }
}

#[test]
fn traces_that_were_found_in_time_are_shown_when_it_is_up() {
    let mut is_shown_late = false;
    for late_from in 0..10 {
        let clock = Arc::new(SuddenlyLate { checks: AtomicU64::new(0), late_from });
        let guard = QueryGuard::new(clock.clone(), DEADLINE, Arc::default(), MemoryBudget::new(1 << 40));
        let result = traces(&dataset(), &request("", TracesOrder::Newest, 10), &guard).unwrap();
        let is_whole = ids(&result) == [1, 3, 2];
        assert!(is_whole || result.cut_short == Some(CutShort::Deadline), "{late_from}");
        is_shown_late |= is_whole && clock.checks.load(Ordering::Relaxed) > late_from;
    }
    assert!(is_shown_late);
}

#[test]
fn one_trace_comes_with_all_its_spans_in_order() {
    let id = TraceId::new([2; 16]).unwrap();
    let found = trace(&dataset(), id, 10, &unlimited_guard()).unwrap();
    let starts: Vec<i64> = found.records.iter().map(|record| record.position.time.0).collect();
    assert_eq!((starts, found.has_more), (vec![200, 210, 230], false));
    assert_eq!(TraceSummary::new(id, &found.records).unwrap().errors, 1);
    let cut = trace(&dataset(), id, 2, &unlimited_guard()).unwrap();
    assert_eq!((cut.records.len(), cut.has_more), (2, true));
    assert!(trace(&dataset(), TraceId::new([9; 16]).unwrap(), 2, &unlimited_guard()).unwrap().records.is_empty());
}

#[test]
fn a_trace_that_is_too_long_keeps_its_root_then_errors_then_the_longest() {
    let steps = (10..60).map(|id| span("job", "step", (1, id, 1), id.into(), 5)).collect();
    let early = vec![
        span("job", "root", (1, 1, 0), 1, 2),
        failed(span("job", "failed", (1, 2, 1), 2, 1)),
        span("job", "long", (1, 3, 1), 3, 900),
    ];
    let requests = [early, steps];
    for is_sealed in [false, true] {
        let snapshot = stored(&requests, is_sealed);
        let kept = |limit| {
            let found = trace(&snapshot, TraceId::new([1; 16]).unwrap(), limit, &unlimited_guard()).unwrap();
            (found.records.iter().map(|record| record.position.time.0).collect::<Vec<_>>(), found.has_more)
        };
        assert_eq!(kept(1), (vec![1], true));
        assert_eq!(kept(2), (vec![1, 2], true));
        assert_eq!(kept(4), (vec![1, 2, 3, 59], true));
        assert_eq!((kept(52).1, kept(53).1, kept(53).0.len()), (true, false, 53));
    }
}

#[test]
fn a_trace_without_its_root_is_named_by_its_first_span() {
    let late = vec![span("bank", "charge", (1, 3, 2), 20, 5)];
    let tied = vec![span("pay", "inner", (1, 4, 2), 10, 5), span("pay", "outer", (1, 2, 1), 10, 50)];
    let root = vec![span("gateway", "root", (1, 1, 0), 30, 5)];
    let requests = [late, tied, root];
    for is_sealed in [false, true] {
        for (count, root, first) in
            [(1, None, Some("bank charge")), (2, None, Some("pay outer")), (3, Some("gateway root"), None)]
        {
            let snapshot = stored(&requests[..count], is_sealed);
            let listed =
                traces(&snapshot, &request("", TracesOrder::Newest, 1), &unlimited_guard()).unwrap().traces.remove(0);
            let whole = trace(&snapshot, listed.trace_id, 10, &unlimited_guard()).unwrap();
            for summary in [TraceSummary::new(listed.trace_id, &whole.records).unwrap(), listed] {
                let [found_root, found_first] = [summary.root, summary.first]
                    .map(|span| span.map(|span| format!("{} {}", span.service, span.name)));
                assert_eq!((found_root.as_deref(), found_first.as_deref()), (root, first));
            }
        }
    }
}

#[test]
fn a_structural_query_sees_far_spans_however_many_candidates_it_has() {
    const HOUR: i64 = 3_600_000_000_000;
    let orders = (1..=250).map(|trace| span("shop", "order", (trace, 1, 0), 30 * HOUR + i64::from(trace), 5));
    let hours = |trace: u8| [8, 28, 30, 32, 53][usize::from(trace) % 5];
    let bills = (1..=250).map(|trace| span("bank", "bill", (trace, 2, 1), hours(trace) * HOUR, 5));
    let requests = [orders.collect(), bills.collect()];
    for is_sealed in [false, true] {
        let snapshot = stored(&requests, is_sealed);
        for (query, count) in [(r#"{name="order"} > {}"#, 250), (r#"{} !< {name="order"}"#, 0)] {
            let query = search_lang::traceql::parse(query).unwrap().spanset;
            let request = SpansetsRequest { query, range: TimeRange::ALL, limit: 300, spans_max: 1 };
            let found = spansets(&snapshot, &request, &unlimited_guard()).unwrap();
            assert_eq!((found.traces.len(), found.cut_short), (count, None));
        }
    }
}

#[test]
fn the_spans_that_a_result_is_related_to_may_be_outside_the_range() {
    const HOUR: i64 = 3_600_000_000_000;
    // Each order is billed three hours later. Only some orders are urgent, and only the even ones are billed within the range.
    let name = |trace: u8| if trace <= 6 { "urgent" } else { "order" };
    let orders = (1..=60).map(|trace| span("shop", name(trace), (trace, 1, 0), HOUR + i64::from(trace), 5));
    let bills = (1..=60).map(|trace| span("bank", "bill", (trace, 2, 1), (4 + 2 * i64::from(trace % 2)) * HOUR, 5));
    let snapshot = stored(&[orders.collect(), bills.collect()], true);
    let range = TimeRange { start: Timestamp(3 * HOUR), end: Timestamp(5 * HOUR) };
    for (text, count) in
        [(r#"{name="urgent"} > {}"#, 3), (r#"{name="order"} >> {name="bill"}"#, 27), (r#"{rootName="urgent"}"#, 3)]
    {
        for limit in [2, 10, 100] {
            let query = search_lang::traceql::parse(text).unwrap().spanset;
            let request = SpansetsRequest { query, range, limit, spans_max: 1 };
            assert_eq!(
                spansets(&snapshot, &request, &unlimited_guard()).unwrap().traces.len(),
                limit.min(count),
                "{text}"
            );
        }
        let query = search_lang::traceql::parse(&format!("{text} | count_over_time()")).unwrap();
        let windows = crate::Windows::from_range(range);
        let request = TraceMetricRequest { query: &query.spanset, metric: query.metric.as_ref().unwrap(), windows };
        let series = trace_metric(&snapshot, request, &unlimited_guard()).unwrap().series;
        assert_eq!(series[0].values, [Some(count as f64)], "{text}");
    }
}

const HOUR: i64 = 3_600_000_000_000;

/// Thirty days with one part each, and the spans of the trace 1 at these hours. The first of them is its root, if it has one.
fn month_with_trace(hours: &[i64], has_root: bool) -> Snapshot {
    let mut requests: Vec<_> = (0..30).map(|day| vec![span("cron", "tick", (2, 1, 0), day * 24 * HOUR, 5)]).collect();
    for (id, hour) in (1..).zip(hours) {
        let parent = if id == 1 && has_root { 0 } else { 99 };
        requests.push(vec![span("shop", "step", (1, id, parent), hour * HOUR, 5)]);
    }
    stored(&requests, true)
}

#[test]
fn a_trace_is_whole_at_any_age_and_length() {
    let cases: [(&[i64], bool); 5] = [
        (&[690, 691], true),
        (&[3, 4], true),
        // A workflow that waits for weeks.
        (&[3, 300, 690], true),
        // Wrong clocks.
        (&[690, 670, 650, 630], true),
        (&[690, 300, 3], false),
    ];
    for (hours, has_root) in cases {
        let snapshot = month_with_trace(hours, has_root);
        let found = trace(&snapshot, TraceId::new([1; 16]).unwrap(), 10, &unlimited_guard()).unwrap();
        assert_eq!(found.records.len(), hours.len(), "{hours:?}");
    }
}

#[test]
fn a_recent_trace_lists_only_the_newest_days() {
    let snapshot = month_with_trace(&[690, 691], true);
    let found = trace(&snapshot, TraceId::new([1; 16]).unwrap(), 10, &unlimited_guard()).unwrap();
    assert!(found.work.groups <= 5, "{:?}", found.work);
}

#[test]
fn older_spans_of_the_head_are_found_when_a_part_shows_that_the_trace_reaches_them() {
    let store = RecordStore::open_with(
        Signal::Spans,
        Arc::new(FaultyDisk::new(1)),
        "/data/spans".as_ref(),
        PartSettings::SEALED,
    )
    .unwrap();
    let step = |id, hour| span("shop", "step", (1, id, u8::from(id > 1)), hour * HOUR, 5);
    let others = (0..10_000).map(|_| span("cron", "tick", (2, 1, 0), 72 * HOUR, 5));
    let head: Vec<Record> = [step(1, 100), step(2, 70)].into_iter().chain(others).collect();
    for (position, spans) in [(1, vec![step(3, 80)]), (2, head)] {
        let batch = to_span_batch(&spans);
        store.append(vec![NewRecords {
            tenant: TENANT,
            position,
            received: Timestamp(0),
            batch,
            ordinals: None,
            reservation: None,
        }]);
        if position == 1 {
            store.seal_all().unwrap();
        }
    }
    let found = trace(&store.snapshot(TENANT), TraceId::new([1; 16]).unwrap(), 10, &unlimited_guard()).unwrap();
    assert_eq!(found.records.len(), 3);
}
