//! Logs of a fleet whose services each have their own fields: results equal the reference, and queries skip the row groups
//! of other services.

use super::fixture::{expected_records, search_request};
use crate::pipeline::tests::{matching, value};
use crate::{
    Cell, ExportEnd, ExportRequest, ExportRow, PipelineRequest, PipelineRows, SearchRequest, export, pipeline, search,
};
use basics::{MIB, MemoryBudget, Timestamp};
use engine::{BytesRead, MergeOutcome};
use model::{Filter, Pipe, Record, RecordPosition, Signal, Stream, TimeRange, Value};
use proptest::prelude::*;
use query_testkit::{Dataset, NOW, TENANT, exact, guard_with_grace, new_logs, record, text, unlimited_guard};
use record_store::{NewRecords, PartSettings, RecordStore};
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;
use testkit::faulty_disk::{Chance, FaultyDisk};

const SERVICES: u64 = 24;
const FIELDS_PER_SERVICE: u64 = 8;
const GROUP_RECORDS: usize = 50;
const VALUES: [&str; 14] = [
    "1",
    "2",
    "-0",
    "2.50",
    "true",
    "null",
    r#""a""#,
    r#""b c""#,
    r#""\u0061""#,
    r#""""#,
    r#"["a", 2]"#,
    r#"["b c","2"]"#,
    r#"[{"x":1}]"#,
    r#"{"x":"a"}"#,
];

/// How services write their fields.
#[derive(Debug, Clone, Copy)]
enum Syntax {
    Json,
    NestedJson,
    Logfmt,
    Attributes,
}

const SYNTAXES: [Syntax; 4] = [Syntax::Json, Syntax::NestedJson, Syntax::Logfmt, Syntax::Attributes];

struct Fleet {
    chance: Chance,
    syntax: Syntax,
    /// The first key of a record determines the second one.
    has_event_kinds: bool,
    store: RecordStore,
    records: Vec<Record>,
    position: u64,
}

impl Fleet {
    fn new(seed: u64, syntax: Syntax) -> Fleet {
        Fleet::with_row_groups(seed, syntax, GROUP_RECORDS)
    }

    fn with_row_groups(seed: u64, syntax: Syntax, group_records: usize) -> Fleet {
        let settings = PartSettings { group_records, ..PartSettings::SEALED };
        let store =
            RecordStore::open_with(Signal::Logs, Arc::new(FaultyDisk::new(1)), "/logs".as_ref(), settings).unwrap();
        Fleet { chance: Chance::new(seed), syntax, has_event_kinds: false, store, records: Vec::new(), position: 0 }
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[usize::try_from(self.chance.number() % choices.len() as u64).unwrap()]
    }

    fn key(&mut self, service: u64) -> String {
        format!("s{service}_f{}", self.chance.number() % FIELDS_PER_SERVICE)
    }

    /// A record with two fields of its service. Sometimes both have the same key.
    fn record(&mut self, sequence: u64) -> Record {
        let service = self.chance.number() % SERVICES;
        let mut fields = [(); 2].map(|()| (self.key(service), self.pick(&VALUES)));
        if self.has_event_kinds {
            fields[1].0 = format!("{}_detail", fields[0].0);
        }
        let members = fields.each_ref().map(|(key, value)| format!("\"{key}\":{value}")).join(",");
        let mut record = match self.syntax {
            Syntax::Json => record(&format!(r#"{{"msg":"done",{members}}}"#)),
            Syntax::NestedJson => record(&format!(r#"{{"msg":"done","ctx":{{{members}}}}}"#)),
            Syntax::Logfmt => record(&fields.map(|(key, value)| format!("{key}={}", value.replace(' ', ""))).join(" ")),
            Syntax::Attributes => {
                let attributes = fields.map(|(key, value)| (key.into(), model::json::build(value).unwrap()));
                Record { attributes: attributes.into(), ..record("done") }
            }
        };
        let pod = format!("s{service}-{}", self.chance.number() % 2);
        let mut resource = vec![("service.name".into(), text(&format!("s{service}"))), ("pod".into(), text(&pod))];
        // Records without an attribute inherit it.
        if service.is_multiple_of(4) {
            resource.push((format!("s{service}_f0").into(), text("a")));
            resource.push((format!("s{service}_f1").into(), model::json::build(r#"{"x":2}"#).unwrap()));
        }
        record.stream = Arc::new(Stream { resource, ..Stream::default() });
        // Neighbouring requests overlap in time, and some records have the same time.
        let seconds = self.records.len() as u64 + self.chance.number() % 20;
        record.observed = Timestamp(NOW.0 + seconds.cast_signed() * 1_000_000_000);
        record.position = RecordPosition { time: record.observed, sequence, ..record.position };
        record
    }

    fn request(&mut self, count: u64) -> NewRecords {
        self.position += 1;
        let first = self.records.len();
        for ordinal in 0..count {
            let record = self.record(self.position << 20 | ordinal);
            self.records.push(record);
        }
        new_logs(self.position, &self.records[first..], None)
    }

    /// Adds parts of `count` records each, and merges them if there are eight.
    fn add_parts(&mut self, parts: usize, count: u64) {
        for _ in 0..parts {
            let request = self.request(count);
            self.store.append(vec![request]);
            self.store.seal_all().unwrap();
        }
        let outcome = self.store.parts().merge(NOW, &|| false).unwrap();
        assert_eq!(matches!(outcome, MergeOutcome::Merged(_)), parts == 8);
    }

    fn field(&mut self, service: u64) -> String {
        let prefix = match self.syntax {
            Syntax::Json | Syntax::Logfmt => "body.",
            Syntax::NestedJson => "body.ctx.",
            Syntax::Attributes => "",
        };
        format!("{prefix}{}", self.key(service))
    }

    fn condition(&mut self, service: u64) -> String {
        let negation = self.pick(&["", "", "", "NOT "]);
        let condition = match self.chance.number() % 8 {
            0 => format!("service=s{service}"),
            1 => format!("pod=s{service}-1"),
            2 => self.pick(&["done", "body.ctx:a", "\"b c\"", "message:done"]).to_owned(),
            _ => {
                self.field(service)
                    + self.pick(&["", "", "", ".x", ".0"])
                    + self.pick(&[":*", "=a", "=2", ">1", ":b", " in (1, true)"])
            }
        };
        format!("{negation}{condition}")
    }

    fn dataset(&self) -> Dataset {
        Dataset { snapshot: self.store.snapshot(TENANT), records: self.records.clone() }
    }
}

fn parse(query: &str) -> Filter {
    search_lang::parse(query, NOW).unwrap()
}

/// Compares two pages of a search with the reference.
fn check_pages(dataset: &Dataset, query: &str, limit: usize) {
    let mut request = SearchRequest { limit, ..search_request(parse(query)) };
    for _ in 0..2 {
        let result = search(&dataset.snapshot, &request, &unlimited_guard().in_slices_of(16)).unwrap();
        let want = expected_records(dataset, &request);
        assert_eq!(exact(&result.records), exact(&&want[..limit.min(want.len())]), "{query}");
        if result.next.is_none() {
            assert!(want.len() <= limit, "{query}");
            return;
        }
        request.before = result.next;
    }
}

/// Compares the counts of a field's values with the reference.
fn check_top(dataset: &Dataset, field: &str) {
    let (filter, pipes) = search_lang::parse_pipeline(&format!("| top 1000 {field}"), NOW).unwrap();
    let [Pipe::Top { field, .. }] = &pipes[..] else { panic!("{pipes:?}") };
    let mut want: BTreeMap<String, i64> = BTreeMap::new();
    for value in dataset.records.iter().filter_map(|record| value(record, field)) {
        *want.entry(value.to_string()).or_default() += 1;
    }
    let request = PipelineRequest { filter, pipes, range: TimeRange::ALL, rows_max: 1_000, now: NOW };
    let result = pipeline(&dataset.snapshot, &request, &unlimited_guard()).unwrap();
    let PipelineRows::Table { rows, .. } = result.rows else { panic!("top makes a table") };
    let found = rows.iter().map(|row| match &row[..] {
        [Cell::Value(value), Cell::Value(Value::Int(count))] => (value.to_string(), *count),
        other => panic!("{other:?}"),
    });
    assert_eq!(found.collect::<BTreeMap<_, _>>(), want, "{:?}", request.pipes);
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(32))]

    #[test]
    fn random_queries_equal_the_reference(seed: u64, syntax in proptest::sample::select(&SYNTAXES)) {
        let mut fleet = Fleet::new(seed, syntax);
        // Parts that are sealed, merged into a stripe, and merged by copying their row groups.
        let (parts, count) = fleet.pick(&[(2, 300), (8, 20), (8, 110), (8, 200)]);
        fleet.add_parts(parts, count);
        // The first batch of the head chooses the columns of all, whatever the later ones hold.
        let first_syntax = fleet.pick(&SYNTAXES);
        for (syntax, count) in [(first_syntax, 520), (syntax, 100)] {
            fleet.syntax = syntax;
            let fresh = fleet.request(count);
            fleet.store.append(vec![fresh]);
        }
        let dataset = fleet.dataset();
        for _ in 0..12 {
            let service = fleet.chance.number() % SERVICES;
            let conditions = [fleet.condition(service), fleet.condition(service)];
            check_pages(&dataset, &conditions.join(fleet.pick(&[" ", " OR "])), fleet.pick(&[1, 7, 60]));
            check_top(&dataset, &fleet.field(service));
        }
    }
}

#[track_caller]
fn check_skipping(parts: usize, count: u64) {
    for syntax in SYNTAXES {
        let mut fleet = Fleet::new(1, syntax);
        fleet.add_parts(parts, count);
        let snapshot = fleet.store.snapshot(TENANT);
        for query in ["service=s3", "pod=s3-1", &format!("{}:*", fleet.field(3))] {
            let result = search(&snapshot, &search_request(parse(query)), &unlimited_guard()).unwrap();
            assert!(result.matched > 0, "{syntax:?}, {query}");
            assert!(
                result.work.groups >= 16 && result.work.groups_opened <= 2,
                "{syntax:?}, {query}: {:?}",
                result.work
            );
        }
    }
}

#[test]
fn a_query_for_a_service_a_pod_or_a_rare_field_skips_the_other_row_groups() {
    check_skipping(1, 800);
}

#[test]
fn a_query_for_a_rare_attribute_tests_only_the_records_that_have_or_inherit_it() {
    let mut fleet = Fleet::new(1, Syntax::Attributes);
    fleet.add_parts(1, 800);
    let dataset = fleet.dataset();
    let result = search(&dataset.snapshot, &search_request(parse("s3_f2:*")), &unlimited_guard()).unwrap();
    let with_key = dataset.records.iter().filter(|record| record.attributes.iter().any(|(key, _)| &**key == "s3_f2"));
    assert_eq!(result.scanned, with_key.count() as u64);
    for query in ["s3_f2:*", "s4_f0=a", "s4_f1.x=2", "s3_f1.x:* OR s5_f1.x:* OR s6_f1.0:*"] {
        check_pages(&dataset, query, 60);
    }
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(8))]

    #[test]
    fn queries_on_many_rare_attributes_equal_the_reference(seed: u64, parts in proptest::sample::select(&[1, 8])) {
        // The row groups have several pages of rare attributes.
        let mut fleet = Fleet::with_row_groups(seed, Syntax::Attributes, 3_000);
        fleet.add_parts(parts, 6_000 / parts as u64);
        let dataset = fleet.dataset();
        for _ in 0..4 {
            // More keys than a batch reads on their own, or few.
            let count = fleet.pick(&[1, 2, 12]);
            let service = fleet.chance.number() % SERVICES;
            let conditions: Vec<String> = (service..service + count).map(|service| fleet.condition(service % SERVICES)).collect();
            check_pages(&dataset, &conditions.join(" OR "), 60);
            check_top(&dataset, &fleet.field(service));
        }
    }
}

#[test]
fn the_index_finds_the_records_with_a_rare_attribute() {
    // Sealed, merged into a stripe, and merged by copying row groups.
    for (parts, count) in [(1, 1_600), (8, 200), (8, 800)] {
        let mut fleet = Fleet { has_event_kinds: true, ..Fleet::with_row_groups(7, Syntax::Attributes, 200) };
        fleet.add_parts(parts, count);
        let dataset = fleet.dataset();
        let groups = dataset.snapshot.parts()[0].part().groups().unwrap();
        let read_before = BytesRead::for_this_thread();
        let found: usize =
            groups.iter().map(|group| group.rows_with_attribute("s3_f2").unwrap().count_set_bits()).sum();
        assert_eq!(BytesRead::for_this_thread().since(read_before).records, 0);
        let with_key =
            dataset.records.iter().filter(|record| record.attributes.iter().any(|(key, _)| &**key == "s3_f2"));
        assert_eq!(found, with_key.count(), "{parts} parts of {count}");
    }
}

#[test]
fn a_merge_clusters_small_parts() {
    check_skipping(8, 100);
}

#[test]
fn an_export_of_clustered_records_is_in_order_and_reads_each_row_group_a_few_times() {
    let mut fleet = Fleet::new(2, Syntax::Json);
    fleet.add_parts(1, 1_150);
    let dataset = fleet.dataset();
    let mut request = ExportRequest { filter: Filter::All, range: TimeRange::ALL, before: None, columns: None };
    let mut found = Vec::new();
    let read_before = BytesRead::for_this_thread();
    for records_max in [400, usize::MAX] {
        let result = export(&dataset.snapshot, &request, &unlimited_guard(), &mut |row| match row {
            ExportRow::Record(record) if found.len() < records_max => {
                found.push(record);
                ControlFlow::Continue(())
            }
            ExportRow::Record(_) | ExportRow::Cells(_) => ControlFlow::Break(ExportEnd::Refused),
        });
        request.before = result.unwrap().next;
    }
    assert_eq!(exact(&found), exact(&matching(&dataset, &Filter::All)));
    let file_bytes = dataset.snapshot.parts()[0].entry().files[0].bytes;
    assert!(BytesRead::for_this_thread().since(read_before).records < 3 * file_bytes);
}

#[test]
fn an_export_of_clustered_records_in_many_pages_survives_its_deadlines() {
    let mut fleet = Fleet::new(4, Syntax::Json);
    fleet.add_parts(2, 300);
    let dataset = fleet.dataset();
    let mut request = ExportRequest { filter: Filter::All, range: TimeRange::ALL, before: None, columns: None };
    let mut found = Vec::new();
    let mut steps = 0;
    while steps == 0 || request.before.is_some() {
        let result = export(&dataset.snapshot, &request, &guard_with_grace(30, MIB / 4), &mut |row| {
            if let ExportRow::Record(record) = row {
                found.push(record);
            }
            ControlFlow::Continue(())
        });
        request.before = result.unwrap().next;
        steps += 1;
        assert!(steps < 100, "the export makes no progress");
    }
    assert!(steps > 1);
    assert_eq!(exact(&found), exact(&matching(&dataset, &Filter::All)));
}

#[test]
fn fresh_lines_are_shredded_once_and_their_columns_are_charged_until_the_seal() {
    let budget = MemoryBudget::new(64 * MIB);
    let mut fleet = Fleet::new(3, Syntax::Json);
    let request = NewRecords { reservation: budget.try_reserve(MIB), ..fleet.request(500) };
    fleet.store.append(vec![request]);
    let dataset = fleet.dataset();
    let unparsed_bytes = || dataset.snapshot.batches()[0].shredding_work();
    let head_bytes = budget.used_bytes();
    assert!(unparsed_bytes() > 0);
    check_pages(&dataset, "body.s1_f1:*", 10);
    assert_eq!(unparsed_bytes(), 0);
    assert!(budget.used_bytes() > head_bytes);
    drop(dataset);
    fleet.store.seal_all().unwrap();
    assert_eq!(budget.used_bytes(), 0);
}

#[test]
fn shredding_fresh_lines_leaves_a_third_of_the_budget_to_senders() {
    let budget = MemoryBudget::new(60 * MIB);
    let mut fleet = Fleet::new(3, Syntax::Json);
    let request = NewRecords { reservation: budget.try_reserve(MIB), ..fleet.request(500) };
    fleet.store.append(vec![request]);
    let _others = budget.try_reserve(budget.free_bytes() - 20 * MIB).unwrap();
    check_pages(&fleet.dataset(), "body.s1_f1:*", 10);
    assert_eq!(budget.free_bytes(), 20 * MIB);
}

#[test]
fn fresh_lines_are_parsed_by_each_query_when_the_budget_has_no_room() {
    let budget = MemoryBudget::new(4 * MIB);
    let mut fleet = Fleet::new(3, Syntax::Json);
    let request = NewRecords { reservation: budget.try_reserve(MIB), ..fleet.request(500) };
    fleet.store.append(vec![request]);
    let _others = budget.try_reserve(budget.free_bytes()).unwrap();
    let dataset = fleet.dataset();
    for query in ["body.s1_f1:*", "message:done"] {
        check_pages(&dataset, query, 10);
    }
    assert!(dataset.snapshot.batches()[0].field_columns().is_none());
}

#[test]
fn a_query_for_one_service_of_uniform_logs_tests_only_its_records() {
    let settings = PartSettings { group_records: 200, ..PartSettings::SEALED };
    let disk = Arc::new(FaultyDisk::new(1));
    let store = RecordStore::open_with(Signal::Logs, disk, "/logs".as_ref(), settings).unwrap();
    let mut fleet = Fleet::new(5, Syntax::Json);
    let mut records = Vec::new();
    for number in 0..1_000 {
        let body = text(&format!(r#"{{"msg":"done","n":{}}}"#, number % 7));
        records.push(Record { body, ..fleet.record(1 << 20 | number) });
    }
    store.append(vec![new_logs(1, &records, None)]);
    store.seal_all().unwrap();
    let dataset = Dataset { snapshot: store.snapshot(TENANT), records };
    for query in ["service=s3", "pod=s3-1", "service in (s3, s20)"] {
        let result = search(&dataset.snapshot, &search_request(parse(query)), &unlimited_guard()).unwrap();
        assert!(result.matched > 0 && result.scanned == result.matched, "{query}: {}", result.scanned);
        check_pages(&dataset, &format!("{query} body.n>2"), 7);
    }
}

#[test]
fn a_search_for_a_word_finds_it_in_the_few_long_lines() {
    let mut fleet = Fleet::new(6, Syntax::Json);
    for number in 0..1_200 {
        let mut record = fleet.record(1 << 20 | number);
        if number % 37 == 0 {
            let frames = r"\n\tat shop.Basket.add".repeat(60 + usize::try_from(number).unwrap() % 9);
            record.body = text(&format!(r#"{{"msg":"done","stack":"Timeout{}{frames}"}}"#, number % 2));
        }
        fleet.records.push(record);
    }
    fleet.store.append(vec![new_logs(1, &fleet.records, None)]);
    fleet.store.seal_all().unwrap();
    for query in ["basket", "done", "timeout1", "service=s3 basket", r#""at shop""#, "NOT basket done"] {
        check_pages(&fleet.dataset(), query, 60);
    }
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(16))]

    /// The shapes are too few for the lines, as in a large merged part.
    #[test]
    fn searches_in_lines_without_a_shape_equal_the_reference(seed: u64, count_max in 1u32..12) {
        let mut settings = PartSettings { group_records: 200, ..PartSettings::SEALED };
        settings.shapes.count_max = count_max;
        let disk = Arc::new(FaultyDisk::new(1));
        let store = RecordStore::open_with(Signal::Logs, disk, "/logs".as_ref(), settings).unwrap();
        let mut fleet = Fleet { store, ..Fleet::new(seed, Syntax::Json) };
        let borders = ["", " ", ".", "_", "1", "s", r"\n", r"\u0301", "\u{301}", "é", "가", r"\\"];
        for number in 0..400 {
            let record = fleet.record(1 << 20 | number);
            let unusual = [fleet.pick(&borders), fleet.pick(&["cart", "CART", "car"]), fleet.pick(&borders)].concat();
            let value = if number % 4 == 3 { &unusual } else { "fine" };
            let body = text(&format!(r#"{{"time":"{}","note":"{value}"}}"#, record.observed));
            fleet.records.push(Record { body, ..record });
        }
        fleet.store.append(vec![new_logs(1, &fleet.records, None)]);
        fleet.store.seal_all().unwrap();
        for query in ["cart", "car", "car*", "ncart", "note", "*z", "NOT cart", "service=s3 cart", "cart1"] {
            check_pages(&fleet.dataset(), query, 400);
        }
    }
}

#[test]
fn a_query_for_a_rare_field_tests_only_the_records_that_have_it() {
    // Sealed, and merged by copying row groups.
    for (syntax, parts, count) in [(Syntax::NestedJson, 1, 800), (Syntax::Logfmt, 1, 800), (Syntax::Json, 8, 200)] {
        let mut fleet = Fleet::new(7, syntax);
        fleet.add_parts(parts, count);
        let query = format!("{}:* {}:*", fleet.field(3), fleet.field(3));
        let result = search(&fleet.dataset().snapshot, &search_request(parse(&query)), &unlimited_guard()).unwrap();
        assert!(result.matched > 0 && result.scanned < 2 * result.matched + 2, "{query}: {}", result.scanned);
    }
}

#[test]
fn a_search_for_an_event_name_opens_only_the_row_group_that_has_it() {
    let mut fleet = Fleet::new(8, Syntax::Json);
    let mut records: Vec<Record> = (0..400).map(|number| fleet.record(1 << 20 | number)).collect();
    records[123].event_name = "mark".into();
    fleet.store.append(vec![new_logs(1, &records, None)]);
    fleet.store.seal_all().unwrap();
    let request = search_request(parse("event_name=mark"));
    let result = search(&fleet.dataset().snapshot, &request, &unlimited_guard()).unwrap();
    assert_eq!((result.matched, result.work.groups_opened), (1, 1));
}
