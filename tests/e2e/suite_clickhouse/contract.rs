//! Searches over three shards find exactly what the naive reference finds, in its order.

mod aggregates;
mod labels;

use super::examples::search_examples;
use super::three_shards;
use basics::{MemoryBudget, TenantId, TenantName, Timestamp};
use clickhouse_store::{ClickHouseStore, Client, ClientSettings, Insert, Run};
use executor::{CutShort, HistogramRequest, QueryGuard, SearchRequest, histogram, search};
use model::{CollectorId, Filter, Record, RecordPosition, Signal, TimeRange, TimeStep, Value};
use proptest::collection::vec;
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use query_testkit::{NOW, StoppedClock, TENANT, exact, new_logs, record, record_with, unlimited_guard};
use record_store::{RecordStore, RetentionRule, RetentionRules, Snapshot};
use service::SystemClock;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use testkit::clickhouse::ClickHouse;
use testkit::{generate, naive, random_cases};
use tests::environment::rounds;
use tokio::runtime::Runtime;

/// The generated records are of 1970.
pub(super) const KEEP: Duration = Duration::from_secs(130 * 365 * 86_400);

pub(super) fn cluster_client(cluster: &ClickHouse) -> Client {
    let url = cluster.nodes[0].url();
    let database = "outrigger".to_owned();
    let user = "default".to_owned();
    Client::new(ClientSettings { url, database, user, password_file: None, ca_file: None, query_memory_bytes: 1 << 30 })
        .unwrap()
}

/// A store whose clock stands still. Otherwise a slow refresh would mark the next results as incomplete. Needs a runtime.
pub(super) fn open_store(client: &Client) -> ClickHouseStore {
    ClickHouseStore::new(client.clone(), Arc::new(StoppedClock))
}

/// Three shards with a writer and a reader.
struct Shards {
    cluster: ClickHouse,
    runtime: Runtime,
    client: Client,
    /// The committed records of the tenant `shop`.
    records: Vec<Record>,
    position: u64,
    _dir: tempfile::TempDir,
}

impl Shards {
    fn start() -> Shards {
        let dir = tempfile::tempdir().unwrap();
        let cluster = three_shards(dir.path());
        let runtime = Runtime::new().unwrap();
        let client = cluster_client(&cluster);
        Shards { cluster, runtime, client, records: Vec::new(), position: 0, _dir: dir }
    }

    /// Stores a request twice, and commits the second attempt.
    fn store(&mut self, tenant: &str, collector: u32, mut records: Vec<Record>) {
        self.position += 1;
        for (ordinal, record) in (0..).zip(&mut records) {
            // Time 0 would mean "not given".
            let time = Timestamp(record.position.time.0.max(1));
            record.position =
                RecordPosition { time, sequence: self.position << 20 | ordinal, collector: CollectorId(collector) };
            record.observed = time;
        }
        let mut insert = Insert::new(Signal::Logs, CollectorId(collector));
        let rules = RetentionRules::uniform(KEEP);
        let (resolved, _) = new_logs(self.position, &records, None).resolve(Signal::Logs);
        let name = tenant.parse().unwrap();
        let retention = rules.for_name(None);
        // The records of every other request take the way of a move.
        match self.position % 2 {
            0 => insert.add_stored(&name, &records, &retention),
            _ => insert.add(&name, resolved, &retention),
        }
        // The first attempt belongs to the run of the previous commit, as after a lost response.
        self.runtime.block_on(async {
            insert.send(&self.client, Run(self.position)).await.unwrap();
            insert.send(&self.client, Run(self.position + 1)).await.unwrap();
            insert.commit(Run(self.position + 1), self.position + 1).publish(&self.client).await.unwrap();
        });
        if tenant == "shop" {
            self.records.extend(records);
        }
        self.records.sort_by_key(|record| Reverse(record.position));
    }

    fn snapshot(&self) -> Snapshot {
        let id_of = |name: &TenantName| Some(if name.as_str() == "shop" { TENANT } else { TenantId(99) });
        let external = self.runtime.block_on(async {
            let store = open_store(&self.client);
            store.refresh(&id_of).await.map(|()| store)
        });
        let store = RecordStore::new(Signal::Logs);
        store.continue_in(Arc::new(external.unwrap()), 0);
        store.snapshot(TENANT)
    }

    /// A statement that fails makes the collector fetch the records, so the results alone would not show it.
    fn failed_statements(&self) -> String {
        let errors = "SELECT last_error_message FROM system.errors WHERE name NOT IN ('QUERY_WAS_CANCELLED', 'NETWORK_ERROR', 'ABORTED')";
        self.cluster.nodes[0].sql(errors).unwrap()
    }

    /// Returns how many records match, and how many were fetched.
    #[track_caller]
    fn check(&self, snapshot: &Snapshot, filter: &Filter) -> (usize, u64) {
        let result = search(snapshot, &search_request(filter.clone()), &unlimited_guard()).unwrap();
        let want = Vec::from_iter(self.records.iter().filter(|record| naive::matches(filter, record)));
        assert_eq!(result.cut_short, None, "{filter:?}");
        let lacking = want.iter().find(|record| result.records.iter().all(|found| found.position != record.position));
        assert!(lacking.is_none(), "{filter:?} lacks {lacking:?}");
        assert_eq!(exact(&result.records), exact(&want), "{filter:?}");
        (want.len(), result.scanned)
    }

    /// Compares the counts by time and level, and returns how many rows were fetched for them.
    #[track_caller]
    fn check_counts(&self, snapshot: &Snapshot, filter: &Filter) -> u64 {
        let first = self.records.last().unwrap().position.time;
        let last = self.records[0].position.time;
        let bucket = TimeStep::utc(Duration::from_secs((last.0 - first.0).unsigned_abs() / 7_000_000_000 + 1));
        let range = TimeRange { start: first, end: Timestamp(last.0.saturating_add(1)) };
        let guard = unlimited_guard();
        let result = histogram(snapshot, &HistogramRequest { filter: filter.clone(), range, bucket }, &guard).unwrap();
        let mut want = BTreeMap::new();
        for record in
            self.records.iter().filter(|record| record.position.time < range.end && naive::matches(filter, record))
        {
            *want.entry((bucket.start(record.position.time), record.severity.level())).or_default() += 1;
        }
        let counts = result
            .buckets
            .iter()
            .flat_map(|bucket| bucket.levels().map(|(level, count)| ((bucket.start, level), count)));
        assert_eq!((result.cut_short, counts.filter(|(_, count)| *count > 0).collect()), (None, want), "{filter:?}");
        guard.fetches().rows
    }
}

fn search_request(filter: Filter) -> SearchRequest {
    SearchRequest { filter, range: TimeRange::ALL, limit: 10_000, before: None, after_sequence: None }
}

#[test]
#[ignore = "suite clickhouse"]
fn every_example_of_the_search_reference_holds() {
    let mut shards = Shards::start();
    let examples = search_examples();
    shards.store(
        "shop",
        1,
        examples.iter().flat_map(|(_, records)| records).map(|(record, _)| record.clone()).collect(),
    );
    let snapshot = shards.snapshot();
    for (filter, _) in &examples {
        shards.check(&snapshot, filter);
        shards.check_counts(&snapshot, filter);
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn a_scalar_hides_a_later_map_of_the_same_key_in_counts() {
    let mut shards = Shards::start();
    let map = ("code", Value::Map(vec![("x".into(), Value::Int(1))]));
    let mut records = [record_with(&[("code", Value::Int(5)), map.clone()]), record_with(&[map])];
    for record in &mut records {
        record.position.time = NOW;
    }
    shards.store("shop", 1, records.into());
    shards.check_counts(&shards.snapshot(), &search_lang::parse("code.x>0", NOW).unwrap());
}

#[test]
#[ignore = "suite clickhouse"]
fn records_are_found_after_thousands_of_failed_inserts() {
    let mut shards = Shards::start();
    shards.store("shop", 1, vec![record("paid")]);
    let more = "INSERT INTO outrigger.commits_local SELECT * REPLACE (intHash64(arrayJoin(range(9000))) AS run) FROM outrigger.commits_local";
    shards.cluster.nodes[0].sql(more).unwrap();
    shards.check(&shards.snapshot(), &Filter::All);
}

#[test]
#[ignore = "suite clickhouse"]
fn a_delete_is_refused_before_its_list_outgrows_the_memory_of_a_search() {
    let mut shards = Shards::start();
    shards.store("shop", 1, vec![record("paid")]);
    let delete = || shards.snapshot().delete_external(&[(CollectorId(9), vec![1])].into(), TimeRange::ALL);
    let on_all = |sql: &str| {
        for node in &shards.cluster.nodes {
            node.sql(sql).unwrap();
        }
    };
    delete().unwrap();
    // With these, the list is as long as a query memory of 1 GiB allows.
    on_all(
        "INSERT INTO outrigger.deleted_local SELECT * REPLACE (arrayJoin(range(2, 4194305)) AS id) FROM outrigger.deleted_local",
    );
    assert!(delete().unwrap_err().to_string().contains("raise collector.clickhouse.query_memory"));
    shards.check(&shards.snapshot(), &Filter::All);
    on_all("TRUNCATE TABLE outrigger.deleted_local");
    delete().unwrap();
}

#[test]
#[ignore = "suite clickhouse"]
fn each_insert_of_a_move_keeps_the_spans_of_failed_traces() {
    let shards = Shards::start();
    let tenant = "shop".parse().unwrap();
    let of_errors = RetentionRule { levels: vec![Some(model::Level::Error)], keep: KEEP, ..RetentionRule::default() };
    let rules = RetentionRules { rules: [of_errors].into(), ..RetentionRules::uniform(Duration::from_secs(1)) };
    let mut insert = Insert::new(Signal::Spans, CollectorId(1));
    let mut span = record("GET /");
    insert.outlasted = crate::ways_in::now();
    span.position.time = insert.outlasted.saturating_sub(Duration::from_secs(60));
    let kind = model::SpanKind::Server;
    let status = model::SpanStatus::Ok;
    span.span = Some(model::Span { duration_nanos: 1, parent_span_id: None, kind, status, added: Default::default() });
    shards.runtime.block_on(async {
        for sequence in 0..2 {
            span.position.sequence = sequence;
            insert.add_stored(&tenant, std::slice::from_ref(&span), &rules.for_name(None));
            insert.send(&shards.client, Run(1)).await.unwrap();
            insert.clear_rows();
        }
        insert.commit(Run(1), 1).publish(&shards.client).await.unwrap();
    });
    assert_eq!(shards.cluster.nodes[0].sql("SELECT count() FROM outrigger.otel_traces").unwrap(), "2");
}

#[test]
#[ignore = "suite clickhouse"]
fn random_filters_find_what_the_reference_finds() {
    let mut shards = Shards::start();
    let config = random_cases::cases(u32::try_from(rounds(150, 1_000)).unwrap());
    let cases = config.cases;
    let mut runner = TestRunner::new(config);
    for (tenant, collector) in [("shop", 1), ("other", 1), ("shop", 2), ("shop", 3), ("shop", 1)] {
        shards.store(tenant, collector, vec(generate::log_record(), 75).new_tree(&mut runner).unwrap().current());
    }
    let snapshot = shards.snapshot();
    let filters = generate::filter();
    let mut narrowed = 0;
    for _ in 0..cases {
        let filter = filters.new_tree(&mut runner).unwrap().current();
        let (matched, fetched) = shards.check(&snapshot, &filter);
        shards.check_counts(&snapshot, &filter);
        narrowed += u32::from(matched > 0 && fetched < shards.records.len() as u64);
    }
    assert!(narrowed > cases / 20, "only {narrowed} filters had matches and left records in ClickHouse");
}

/// A log record of a shop. Its fields repeat with different periods.
fn order(number: i64) -> Record {
    let outcome = ["paid", "refused", "결제 실패"][usize::try_from(number % 3).unwrap()];
    let mut record = record(&format!("order {number} {outcome}"));
    record.position.time = Timestamp(NOW.0 + number / 7);
    record.severity = model::Severity(if number % 50 == 0 { 17 } else { 9 });
    record.trace_id = model::TraceId::new(i128::from(number / 4).to_be_bytes());
    record.attributes = vec![
        ("code".into(), Value::Int(200 + number % 301)),
        ("user".into(), Value::Str(format!("u{}", number % 97).into())),
    ];
    Arc::make_mut(&mut record.stream).resource =
        vec![("service.name".into(), Value::Str(format!("s{}", number % 10).into()))];
    record
}

/// Stores 6,000 orders, spread over three collectors.
fn store_orders(shards: &mut Shards) {
    for collector in 0..3 {
        shards.store("shop", collector, (i64::from(collector)..6_000).step_by(3).map(order).collect());
    }
}

/// Filters on the orders whose matches ClickHouse counts.
const COUNTED_IN_SQL: [&str; 8] = [
    "refused",
    "level:error",
    "service=s3",
    "NOT service=s3",
    "code>=499",
    "user=u5",
    "NOT user=u5",
    "trace_id=0000000000000000000000000000004d",
];
/// Filters whose matches are fetched to be counted.
const COUNTED_HERE: [&str; 3] = ["4711", "결제", "*efus*"];

/// The number of rows that the count of each query fetches. The first query also fetches the streams.
fn rows_fetched_for_counts(shards: &Shards) -> BTreeMap<&'static str, u64> {
    let snapshot = shards.snapshot();
    let mut rows = BTreeMap::new();
    for query in COUNTED_IN_SQL {
        let filter = search_lang::parse(query, NOW).unwrap();
        rows.insert(query, shards.check_counts(&snapshot, &filter));
    }
    rows
}

#[test]
#[ignore = "suite clickhouse"]
fn a_count_fetches_no_more_rows_when_the_records_double() {
    let mut shards = Shards::start();
    store_orders(&mut shards);
    let before = rows_fetched_for_counts(&shards);
    store_orders(&mut shards);
    // A row is a stream, or a group of records that agree in the fields of the query. Copies add neither.
    assert_eq!(rows_fetched_for_counts(&shards), before);
}

#[test]
#[ignore = "suite clickhouse"]
fn common_filters_fetch_only_their_matches_and_pages_have_no_gaps() {
    let mut shards = Shards::start();
    store_orders(&mut shards);
    let snapshot = shards.snapshot();
    for query in COUNTED_IN_SQL.into_iter().chain(COUNTED_HERE) {
        let filter = search_lang::parse(query, NOW).unwrap();
        let (matched, fetched) = shards.check(&snapshot, &filter);
        let counted = shards.check_counts(&snapshot, &filter);
        assert!(counted < 250 || ["결제", "*efus*"].contains(&query), "{query} is counted from {counted} rows");
        assert!(
            matched > 0 && fetched == matched as u64,
            "{query} has {matched} matches, and fetched {fetched} records"
        );
    }
    let mut request = SearchRequest { limit: 700, ..search_request(Filter::All) };
    let mut paged = Vec::new();
    // So little memory that pages end early and are fetched again.
    let small =
        || QueryGuard::new(Arc::new(SystemClock::new()), Duration::MAX, Arc::default(), MemoryBudget::new(3 << 20));
    while paged.is_empty() || request.before.is_some() {
        let page = search(&snapshot, &request, &small()).unwrap();
        assert!(!page.records.is_empty(), "{:?}", page.cut_short);
        request.before = page.next;
        paged.extend(page.records.iter().map(|record| record.position));
    }
    assert!(paged.iter().eq(shards.records.iter().map(|record| &record.position)));

    // Without one shard, a search has exactly the records of the other two, and says that it is incomplete.
    let lost = shards.cluster.nodes[2].sql("SELECT sequence FROM outrigger.logs_local").unwrap();
    let lost: BTreeSet<u64> = lost.lines().map(|line| line.parse().unwrap()).collect();
    assert!((1_500..2_500).contains(&lost.len()), "the shard has {} of 6,000 records", lost.len());
    shards.cluster.nodes[2].kill();
    let partial = search(&shards.snapshot(), &search_request(Filter::All), &unlimited_guard()).unwrap();
    assert_eq!(partial.cut_short, Some(CutShort::Unreachable));
    paged.retain(|position| !lost.contains(&position.sequence));
    assert_eq!(partial.records.len(), paged.len());
    assert!(partial.records.iter().map(|record| record.position).eq(paged));
}
