//! Copies, shared ids, wrong clocks and long jobs, in memory and in parts.

use super::*;
use model::SpanKind::{self, Client, Consumer, Internal, Producer, Server};
use model::Stream;
use testkit::spans::with_kind;

const MILLI: i64 = 1_000_000;
const HOUR: i64 = 3_600_000;

/// A span of trace 1 that is named after its service. Times are milliseconds.
fn at(service: &str, kind: SpanKind, id: u8, parent: u8, start: i64, millis: i64) -> Record {
    with_kind(kind, span(service, service, (1, id, parent), (HOUR + start) * MILLI, millis * MILLI))
}

/// The trace, and its line in a list, with each span in a request of its own. They are the same in parts.
#[track_caller]
fn read(spans: &[Record]) -> (TraceResult, TraceSummary) {
    let requests: Vec<Vec<Record>> = spans.iter().map(|span| vec![span.clone()]).collect();
    let [recent, sealed] = [false, true].map(|is_sealed| {
        let snapshot = stored(&requests, is_sealed);
        let listed =
            traces(&snapshot, &request("", TracesOrder::Newest, 1), &unlimited_guard()).unwrap().traces.remove(0);
        let whole = trace(&snapshot, listed.trace_id, 100, &unlimited_guard()).unwrap();
        let of_whole = TraceSummary::new(listed.trace_id, &whole.records).unwrap();
        assert_eq!(TraceSummary { matched: of_whole.spans, ..of_whole }, listed);
        assert_eq!(whole.clock_skews, listed.clock_skews);
        (whole, listed)
    });
    assert_eq!((&recent.0.records, &recent.1), (&sealed.0.records, &sealed.1));
    sealed
}

/// Each span as its name behind those of its ancestors.
#[track_caller]
fn paths(spans: &[Record]) -> Vec<String> {
    let records = read(spans).0.records;
    let by_id: HashMap<_, _> = records.iter().map(|record| (record.span_id, record)).collect();
    assert_eq!(by_id.len(), records.len(), "each span has an id of its own");
    records
        .iter()
        .map(|record| {
            let up =
                std::iter::successors(Some(record), |span: &&Record| by_id.get(&span.span?.parent_span_id).copied());
            let mut names: Vec<String> = up.take(9).map(|span| span.message().into_owned()).collect();
            names.reverse();
            names.join(">")
        })
        .collect()
}

fn named(name: &str, record: Record) -> Record {
    Record { body: Value::Str(name.into()), ..record }
}

#[test]
fn a_span_that_was_stored_twice_is_shown_and_counted_once() {
    let root = at("shop", Server, 1, 0, 0, 9);
    let child = at("pay", Server, 2, 1, 1, 5);
    let (whole, listed) =
        read(&[root.clone(), failed(child.clone()), failed(child.clone()), root.clone(), root.clone()]);
    assert_eq!((whole.records.len(), listed.spans, listed.errors), (2, 2, 1));
    assert!(listed.services.iter().all(|share| share.spans == 1));
    // The last copy counts.
    assert_eq!(read(&[root.clone(), child.clone(), failed(child.clone())]).1.errors, 1);
    // Spans without an id are never copies.
    let nameless = at("pay", Internal, 0, 1, 1, 5);
    assert_eq!(read(&[root.clone(), nameless.clone(), nameless]).1.spans, 3);
    // Copies do not make a trace too long.
    let twice = build_snapshot(&[vec![root.clone(), child.clone()], vec![root, child]]);
    let whole = trace(&twice, listed.trace_id, 2, &unlimited_guard()).unwrap();
    assert_eq!((whole.records.len(), whole.has_more), (2, false));
}

#[test]
fn a_server_that_shares_the_id_of_its_client_becomes_its_child() {
    let root = at("shop", Server, 1, 0, 0, 90);
    let call = named("call", at("shop", Client, 2, 1, 1, 80));
    let result = at("pay", Server, 2, 1, 2, 30);
    let query = named("query", at("pay", Client, 3, 2, 3, 5));
    let spans = [root.clone(), call.clone(), result.clone(), query.clone(), result.clone()];
    assert_eq!(paths(&spans), ["shop", "shop>call", "shop>call>pay", "shop>call>pay>query"]);

    // A retry by a proxy reaches the server twice, and the client has a child of its own.
    let again = named("again", at("pay", Server, 2, 1, 40, 30));
    let lookup = named("dns", at("shop", Internal, 5, 2, 4, 1));
    let second = named("query", at("pay", Client, 4, 2, 41, 5));
    let found = paths(&[root, call, result, query, lookup, again, second]);
    assert_eq!(found[3..], ["shop>call>pay>query", "shop>call>dns", "shop>call>again", "shop>call>again>query"]);

    // The shared id is the root's, and the server's clock is behind.
    let spans = [at("pay", Server, 1, 0, -4_980, 160), at("app", Client, 1, 0, 0, 200)];
    assert_eq!(paths(&spans), ["app>pay", "app"]);
    let (whole, listed) = read(&spans);
    assert_eq!((&*listed.root.unwrap().name, listed.end.0 - listed.start.0), ("app", 200 * MILLI));
    let mut logs = spans.map(|span| Record { span: None, ..span });
    whole.adopt_logs(&mut logs);
    assert_eq!(logs.map(|log| log.span_id), [whole.records[0].span_id, whole.records[1].span_id]);
}

#[track_caller]
fn check_clocks(spans: &[Record], wanted: &[&str], millis: i64) {
    let (mut whole, listed) = read(spans);
    assert_eq!(listed.clock_skews.iter().map(ToString::to_string).collect::<Vec<_>>(), wanted);
    assert_eq!(listed.end.0 - listed.start.0, millis * MILLI);
    assert!(spans.iter().all(|sent| whole.records.iter().any(|span| span.position.time == sent.position.time)));
    whole.correct_clocks();
    assert_eq!(whole.records.iter().map(|span| span.position.time).min(), Some(listed.start));
}

#[test]
fn a_wrong_clock_is_named_and_does_not_lengthen_its_trace() {
    let request = |stock: i64, bank: i64| {
        [
            at("shop", Server, 1, 0, 0, 200),
            at("shop", Client, 2, 1, 10, 180),
            at("stock", Server, 3, 2, 20 + stock, 160),
            at("stock", Client, 4, 3, 30 + stock, 100),
            at("bank", Server, 5, 4, 31 + bank, 98),
        ]
    };
    check_clocks(&request(0, 0), &[], 200);
    check_clocks(&request(-5_000, 0), &["the clock of stock is 5 s behind"], 200);
    check_clocks(&request(90_000, 0), &["the clock of stock is 1.5 min ahead"], 200);
    check_clocks(&request(0, -300), &["the clock of bank is 300 ms behind"], 200);
    check_clocks(
        &request(-5_000, -5_000),
        &["the clock of bank is 5 s behind", "the clock of stock is 5 s behind"],
        200,
    );
    // The caller has no span for its call.
    let direct = [at("shop", Server, 1, 0, 0, 200), at("stock", Server, 2, 1, -4_980, 160)];
    check_clocks(&direct, &["the clock of stock is 5 s behind"], 200);
}

#[test]
fn one_instance_of_a_service_may_have_a_wrong_clock() {
    let on = |host: &str, record: Record| {
        let mut stream = Stream::clone(&record.stream);
        stream.resource.push(("host.name".into(), Value::Str(host.into())));
        Record { stream: Arc::new(stream), ..record }
    };
    let spans = [
        at("shop", Client, 1, 0, 0, 200),
        on("a", at("stock", Server, 2, 1, 10, 180)),
        on("a", at("stock", Client, 3, 2, 20, 100)),
        on("b", at("stock", Server, 4, 3, 2_025, 90)),
    ];
    check_clocks(&spans, &["the clock of stock is 2 s ahead"], 200);
}

#[test]
fn late_work_that_nothing_waited_for_is_no_wrong_clock() {
    let root = at("shop", Server, 1, 0, 0, 200);
    let check = |call: Record, child: Record, millis| check_clocks(&[root.clone(), call, child], &[], millis);
    let send = at("shop", Producer, 2, 1, 10, 20);
    let call = at("shop", Client, 2, 1, 10, 20);
    check(send.clone(), at("mail", Consumer, 3, 2, 5_000, 10), 5_010);
    // The consumer was already waiting.
    check(send, at("mail", Consumer, 3, 2, -3_000, 3_100), 3_200);
    // Fire and forget, and a call that timed out in the server's backlog.
    check(call.clone(), at("mail", Server, 3, 2, 500, 3_000), 3_500);
    check(call.clone(), at("mail", Internal, 3, 2, 5_000, 10), 5_010);
    check(failed(call.clone()), at("mail", Server, 3, 2, 5_000, 10), 5_010);
    // Another call shows that the clock is right.
    let late = at("mail", Server, 3, 2, 5_000, 10);
    let other = at("shop", Client, 4, 1, 50, 20);
    check_clocks(&[root.clone(), call, late, other, at("mail", Server, 5, 4, 55, 10)], &[], 5_010);
}

#[test]
fn a_span_is_in_each_range_that_it_overlaps() {
    let minutes = |count: i64| count * 60_000 * MILLI;
    let job = |trace, start, length| failed(span("cron", "job", (trace, 1, 0), minutes(start), minutes(length)));
    let ticks = |from: i64| (from..from + 45).map(|at| span("shop", "tick", (9, 1, 0), minutes(at), MILLI)).collect();
    // The first job began on the day before, the second lasts for weeks, and the third ends as the range begins.
    let jobs = vec![job(1, 1_400, 119), job(2, 10, 30_000), job(3, 1_400, 105), job(4, 1_520, 5)];
    let requests = [ticks(1_300), [ticks(1_380), jobs].concat(), ticks(1_440)];
    let range = TimeRange { start: Timestamp(minutes(1_505)), end: Timestamp(minutes(1_520)) };
    for is_sealed in [false, true] {
        let snapshot = stored(&requests, is_sealed);
        let found = |query, order, range| {
            traces(&snapshot, &TracesRequest { range, ..request(query, order, 10) }, &unlimited_guard()).unwrap()
        };
        assert_eq!(ids(&found("", TracesOrder::Newest, range)), [1, 2]);
        assert_eq!(ids(&found("status:error", TracesOrder::Slowest, range)), [2, 1]);
        assert_eq!(ids(&found("time>=1970-01-01T12:00:00Z", TracesOrder::Newest, range)), [1]);
        assert_eq!(ids(&found("", TracesOrder::Newest, TimeRange { end: range.start, ..range })), [0; 0]);
        let input = crate::SearchRequest { filter: Filter::All, range, limit: 10, before: None, after_sequence: None };
        let spans = crate::search(&snapshot, &input, &unlimited_guard()).unwrap();
        // Only the two row groups with these jobs are opened, of 17.
        assert_eq!((spans.records.len(), spans.scanned, spans.work.groups_opened), (2, 2, 2 * u64::from(is_sealed)));
    }
}

proptest::proptest! {
    #![proptest_config(testkit::random_cases::cases(64))]

    /// Few ids and times, so that spans collide and name each other in circles.
    #[test]
    fn any_spans_get_ids_of_their_own_and_the_same_summary_in_a_list(
        sent in proptest::collection::vec((0..3usize, 0..6u32, 1..4u8, 0..4u8, 0..4i64, 0..4usize), 1..12),
    ) {
        let build_span = |(service, kind, id, parent, start, length): (usize, u32, u8, u8, i64, usize)| {
            let mut record = at(["a", "b", "c"][service], SpanKind::from_number(kind), id, parent, start * 900, 0);
            record.span.as_mut().unwrap().duration_nanos = [i64::MIN, 0, 700 * MILLI, i64::MAX][length];
            record
        };
        let snapshot = build_snapshot(&[sent.into_iter().map(build_span).collect()]);
        let listed = traces(&snapshot, &request("", TracesOrder::Newest, 1), &unlimited_guard()).unwrap().traces.remove(0);
        let whole = trace(&snapshot, listed.trace_id, 100, &unlimited_guard()).unwrap();
        let ids: std::collections::HashSet<_> = whole.records.iter().map(|record| record.span_id).collect();
        let of_whole = TraceSummary::new(listed.trace_id, &whole.records).unwrap();
        proptest::prop_assert_eq!((ids.len(), ids.len() as u64), (whole.records.len(), listed.spans));
        proptest::prop_assert_eq!((of_whole.start, of_whole.end, whole.clock_skews), (listed.start, listed.end, listed.clock_skews));
    }
}
