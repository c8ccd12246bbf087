//! Exceptions of the JVM, with any wrappers and generated frames (issue 72).

use super::*;
use executor::SearchRequest;
use model::{AddedAttribute, Present, Record, Value};
use query_testkit::fleet::new_spans;
use query_testkit::{NOW, TENANT, new_logs, text, unlimited_guard};
use record_store::RecordStore;
use std::sync::Arc;
use testkit::faulty_disk::Chance;
use testkit::spans::span;

const WRAPPERS: [&str; 3] =
    ["jakarta.servlet.ServletException", "java.lang.IllegalStateException", "shop.OrderException"];
/// One of them is a wrapper too.
const ROOT_CAUSES: [&str; 3] = ["java.net.SocketTimeoutException", WRAPPERS[1], "feign.FeignException$NotFound"];
/// In these frames, `#` stands for any number.
const THROWERS: [&str; 3] = [
    "shop.Cart.pay(Cart.java:#)",
    "shop.Cart.lambda$list$#(Cart.java:#)",
    "egovframework.example.SampleDAO.find(SampleDAO.java:#)",
];
const PASSED_OVER: [&str; 9] = [
    "shop.Member$HibernateProxy$Sz#.getName(Unknown Source)",
    "shop.Cart$$EnhancerBySpringCGLIB$$#.pay(<generated>)",
    "shop.Cart$ByteBuddy$a#.pay(Unknown Source)",
    "shop.Cart$$Lambda$#/0x000#.apply(Unknown Source)",
    "shop.Cart.access$#(Cart.java:1)",
    "shop.Member_Accessor_x#.setProperty(Unknown Source)",
    "jdk.proxy2/jdk.proxy2.$Proxy#.find(Unknown Source)",
    "org.egovframe.rte.psl.dataaccess.EgovAbstractMapper.selectOne(EgovAbstractMapper.java:#)",
    "egovframework.rte.psl.dataaccess.EgovAbstractDAO.select(EgovAbstractDAO.java:#)",
];

/// What a service has sent.
#[derive(Default)]
struct Reports {
    logs: Vec<Record>,
    spans: Vec<Record>,
}

impl Reports {
    /// Adds a request with the stack traces of its log record and of its span.
    fn add(&mut self, logged: &str, recorded: &str) {
        let trace = u8::try_from(self.spans.len() + 1).unwrap();
        let mut request = span("shop", "GET /", (trace, 1, 0), NOW.0 - 1_000, 5);
        self.logs.push(Record { span: None, attributes: exception_attributes(logged), ..request.clone() });
        let event = Value::Map(vec![("attributes".into(), Value::Map(exception_attributes(recorded)))]);
        request.attributes.push((AddedAttribute::Events.key().into(), Value::Array(vec![event])));
        let fields = request.span.as_mut().unwrap();
        fields.added = fields.added.with(AddedAttribute::Events);
        self.spans.push(request);
    }

    /// Returns the groups, after checking that their searches find what they count.
    fn groups(&self, packages: &[&str]) -> Vec<ExceptionGroup> {
        let packages: Arc<[Box<str>]> = packages.iter().copied().map(Box::from).collect();
        let store = RecordStore::new(Signal::Logs).with_application_packages(packages.clone());
        store.append(vec![new_logs(1, &self.logs, None)]);
        let logs = store.snapshot(TENANT);
        let store = RecordStore::new(Signal::Spans).with_application_packages(packages);
        store.append(new_spans(1, &self.spans));
        let spans = store.snapshot(TENANT);
        let request =
            ExceptionsRequest { range: TimeRange { start: Timestamp(NOW.0 - 2_000), end: NOW }, service: None };
        let groups = exceptions([&logs, &spans], &request, &unlimited_guard()).unwrap().groups;
        for group in &groups {
            for (snapshot, query) in [(&logs, &group.logs_query), (&spans, &group.spans_query)] {
                let Some(query) = query else { continue };
                assert_eq!(count_matches(snapshot, query), group.occurrences.len(), "{query}");
            }
        }
        groups
    }

    fn titles(&self, packages: &[&str]) -> Vec<String> {
        let mut titles = Vec::from_iter(self.groups(packages).iter().map(ExceptionGroup::title));
        titles.sort();
        titles
    }
}

/// The agent sends the canonical name of a nested class.
fn exception_attributes(stack: &str) -> model::Attributes {
    let kind = stack.split(':').next().unwrap().replace('$', ".");
    vec![(KEYS[0].into(), text(&kind)), (KEYS[2].into(), text(stack))]
}

fn count_matches(snapshot: &Snapshot, query: &str) -> usize {
    let filter = search_lang::parse(query, Present { signal: snapshot.signal(), ..Present::from(NOW) }).unwrap();
    let request = SearchRequest { filter, range: TimeRange::ALL, limit: 1_000, before: None, after_sequence: None };
    executor::search(snapshot, &request, &unlimited_guard()).unwrap().records.len()
}

/// Prints a root cause below up to three wrappers, which a framework or an aspect of the application has made.
fn draw_stack(chance: &mut Chance, kind: &str, thrower: &str) -> String {
    let mut callers = format!("\tat {thrower}\n\tat shop.Web.get(Web.java:3)\n");
    let mut stack = String::new();
    for _ in 0..chance.index(4) {
        let wrapper = WRAPPERS[chance.index(WRAPPERS.len())];
        let package = ["shop", "org.springframework"][chance.index(2)];
        stack += &format!("{wrapper}: failed\n\tat {package}.Errors.wrap(Errors.java:5)\n{callers}");
        if chance.once_in(4) {
            stack +=
                "\tSuppressed: a.Close\n\t\tat shop.File.close(File.java:3)\n\t\t... 1 more\n\tCaused by: a.Other\n";
        }
        stack += "Caused by: ";
        callers = ["\t... 2 more\n", "\t... 2 common frames omitted\n"][chance.index(2)].to_owned();
    }
    stack += &format!("{kind}: the reason\n");
    for _ in 0..=chance.index(3) {
        stack += &format!("\tat {}\n", PASSED_OVER[chance.index(PASSED_OVER.len())]);
    }
    (stack + &callers).replace('#', &chance.index(100).to_string())
}

#[test]
fn a_root_cause_is_one_group_and_one_count_whatever_wraps_it_or_passes_it_on() {
    for seed in 0..12 {
        let chance = &mut Chance::new(seed);
        let mut reports = Reports::default();
        let mut counts: HashMap<_, usize> = HashMap::new();
        for _ in 0..=chance.index(25) {
            let kind = ROOT_CAUSES[chance.index(ROOT_CAUSES.len())];
            let thrower = THROWERS[chance.index(THROWERS.len())];
            reports.add(&draw_stack(chance, kind, thrower), &draw_stack(chance, kind, thrower));
            *counts.entry((short_type(kind), thrower.split(['#', '(']).next().unwrap())).or_default() += 1;
        }
        let groups = reports.groups(if chance.once_in(2) { &["shop", "egovframework.example"] } else { &[] });
        assert_eq!(groups.len(), counts.len(), "seed {seed}: {groups:#?}");
        for group in &groups {
            let (function, ..) = group.frame.as_ref().unwrap().location();
            assert_eq!(group.occurrences.len(), counts[&(short_type(&group.kind), function)], "seed {seed}");
            assert!(group.logs_query.is_some() && group.spans_query.is_some(), "seed {seed}");
        }
    }
}

#[test]
fn named_packages_keep_an_unknown_library_from_merging_groups() {
    let mut reports = Reports::default();
    for method in ["list", "pay"] {
        let stack = format!("a.Full: x\n\tat shopkit.Dao.run(Dao.java:1)\n\tat shop.Cart.{method}(Cart.java:2)");
        reports.add(&stack, &stack);
    }
    assert_eq!(reports.titles(&[]), ["Full in shopkit.Dao.run (Dao.java)"]);
    assert_eq!(reports.titles(&["billing"]), reports.titles(&[]));
    assert_eq!(reports.titles(&["shop"]), ["Full in shop.Cart.list (Cart.java)", "Full in shop.Cart.pay (Cart.java)"]);
}

#[test]
fn a_root_cause_from_the_thread_of_a_library_belongs_to_the_caller_that_waited() {
    for (library, packages) in [("io.netty", &[][..]), ("net.unknown", &["shop"])] {
        let cause = format!("a.Refused: x\n\tat {library}.Loop.run(Loop.java:1)");
        let mut reports = Reports::default();
        reports.add(&cause, &format!("a.Wrapper: y\n\tat shop.Cart.pay(Cart.java:2)\nCaused by: {cause}"));
        assert_eq!(reports.titles(packages), ["Refused in shop.Cart.pay (Cart.java)"]);
    }
}

/// Stores records in a part with row groups of 200.
fn seal(signal: Signal, records: Vec<record_store::NewRecords>) -> Snapshot {
    let settings = record_store::PartSettings { group_records: 200, ..record_store::PartSettings::SEALED };
    let disk = Arc::new(testkit::faulty_disk::FaultyDisk::new(1));
    let store = RecordStore::open_with(signal, disk, "/data".as_ref(), settings).unwrap();
    store.append(records);
    store.seal_all().unwrap();
    store.snapshot(TENANT)
}

/// Requests of which one in `rarity` fails. Some log records have only a type, or only a stack trace.
fn draw_requests(chance: &mut Chance, rarity: usize) -> Reports {
    let mut all = Reports::default();
    for number in 0..1_200 {
        let mut request = Reports::default();
        let kind = ROOT_CAUSES[chance.index(ROOT_CAUSES.len())];
        let thrower = THROWERS[chance.index(THROWERS.len())];
        request.add(&draw_stack(chance, kind, thrower), &draw_stack(chance, kind, thrower));
        let mut log = request.logs.remove(0);
        let mut request_span = request.spans.remove(0);
        if !chance.once_in(rarity) {
            log.attributes.clear();
        } else if chance.once_in(2) {
            log.attributes.remove(chance.index(2));
        }
        // This row group has stack traces both in the list and, if they have one, in their column.
        if number == 500 {
            log.attributes = vec![(KEYS[2].into(), Value::Bytes([1].into())), (KEYS[2].into(), text("a.Rare: x"))];
        }
        if !chance.once_in(rarity) {
            request_span = span("shop", "GET /", (1, 1, 0), 0, 5);
        }
        log.position.time = Timestamp(NOW.0 - 2 * number - 1);
        request_span.position.time = Timestamp(NOW.0 - 2 * number - 2);
        for record in [&mut log, &mut request_span] {
            record.trace_id = TraceId::new(u128::from(chance.number()).to_be_bytes());
        }
        all.logs.push(log);
        all.spans.push(request_span);
    }
    all
}

#[test]
fn repeated_texts_are_grouped_by_service_and_keep_the_newest_example() {
    let stack = "a.Full: x\n\tat shop.Cart.pay(Cart.java:2)";
    let mut logs = Vec::new();
    for number in 0..60 {
        let request = span(["cart", "stock", "stock"][number % 3], "GET /", (1, 1, 0), NOW.0, 5);
        let mut log = Record { span: None, attributes: exception_attributes(stack), ..request };
        log.position.time = Timestamp(NOW.0 - 60 + i64::try_from(number).unwrap());
        // Only an old record has a trace, so it is the best example of its service.
        log.trace_id = TraceId::new([u8::from(number == 3); 16]);
        logs.push(log);
    }
    let request = ExceptionsRequest { range: TimeRange { start: Timestamp(NOW.0 - 60), end: NOW }, service: None };
    let snapshots = [&query_testkit::build_sealed_snapshot(&logs), &RecordStore::new(Signal::Spans).snapshot(TENANT)];
    let groups = exceptions(snapshots, &request, &unlimited_guard()).unwrap().groups;
    let found = groups.iter().map(|group| (&*group.service, group.occurrences.len(), NOW.0 - group.example.time.0));
    assert_eq!(Vec::from_iter(found), [("stock", 40, 1), ("cart", 20, 57)]);
}

#[test]
fn stored_exceptions_equal_those_of_the_head_and_only_their_records_are_read() {
    // Attributes get a column, or stay in the list, or are too frequent to be picked.
    for (seed, rarity) in (0..).zip([2, 20, 20, 20, 150, 150]) {
        let Reports { logs, spans } = draw_requests(&mut Chance::new(seed), rarity);
        let range = TimeRange { start: Timestamp(NOW.0 - 2_000), end: NOW };
        let request = ExceptionsRequest { range, service: None };
        let in_head = [&query_testkit::build_snapshot(&logs), &query_testkit::fleet::in_memory(&spans)];
        let want = exceptions(in_head, &request, &unlimited_guard()).unwrap();
        let stored = [&seal(Signal::Logs, vec![new_logs(1, &logs, None)]), &seal(Signal::Spans, new_spans(1, &spans))];
        let found = exceptions(stored, &request, &unlimited_guard()).unwrap();
        assert!(!want.groups.is_empty());
        assert_eq!(found.groups, want.groups, "seed {seed}");
        assert!(rarity == 2 || found.scanned * 3 < want.scanned, "seed {seed}: {}", found.scanned);
    }
}
