//! Searches over three shards find exactly what the naive reference finds, in its order.

use super::examples::search_examples;
use super::fixture::{NOW, TENANT, exact, new_logs, record, request_of, unlimited_guard};
use super::three_shards;
use basics::{MemoryBudget, TenantId, TenantName, Timestamp};
use clickhouse_store::{ClickHouseStore, Client, ClientSettings, Insert, KnownStreams, Run};
use executor::{CutShort, QueryGuard, SearchRequest, search};
use model::{CollectorId, Filter, Record, RecordPosition, Signal, Value};
use proptest::collection::vec;
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use record_store::{RecordStore, RetentionRules, Snapshot};
use service::SystemClock;
use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;
use testkit::clickhouse::ClickHouse;
use testkit::{generate, naive, random_cases};
use tokio::runtime::Runtime;

/// The generated records are of 1970.
const KEEP: Duration = Duration::from_secs(130 * 365 * 86_400);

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
        let (url, database, user) = (cluster.nodes[0].url(), "outrigger".to_owned(), "default".to_owned());
        let settings =
            ClientSettings { url, database, user, password_file: None, ca_file: None, query_memory_bytes: 1 << 30 };
        let (runtime, client) = (Runtime::new().unwrap(), Client::new(settings).unwrap());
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
        let (mut insert, rules) = (Insert::new(Signal::Logs, CollectorId(collector)), RetentionRules::uniform(KEEP));
        let (resolved, _) = new_logs(self.position, &records, None).resolve(Signal::Logs);
        insert.add(&tenant.parse().unwrap(), &resolved, &rules.of_name(None), &mut KnownStreams::default());
        // The first attempt belongs to the run of the previous commit, as after a lost response.
        self.runtime.block_on(async {
            insert.send(&self.client, Run(self.position)).await.unwrap();
            insert.send(&self.client, Run(self.position + 1)).await.unwrap();
            insert.commit(Run(self.position + 1), self.position + 1).publish(&self.client).await.unwrap();
        });
        self.records.extend(records.into_iter().filter(|_| tenant == "shop"));
        self.records.sort_by_key(|record| Reverse(record.position));
    }

    fn snapshot(&self) -> Snapshot {
        let id_of = |name: &TenantName| Some(if name.as_str() == "shop" { TENANT } else { TenantId(99) });
        let external = self.runtime.block_on(async {
            let store = ClickHouseStore::new(self.client.clone(), Arc::new(SystemClock::new()));
            store.refresh(&id_of).await.map(|()| store)
        });
        let store = RecordStore::new(Signal::Logs);
        store.continue_in(Arc::new(external.unwrap()), 0);
        store.snapshot(TENANT)
    }

    /// Returns how many records match, and how many were fetched.
    #[track_caller]
    fn check(&self, snapshot: &Snapshot, filter: &Filter) -> (usize, u64) {
        let result = search(snapshot, &request_of(filter.clone()), &unlimited_guard()).unwrap();
        let want = Vec::from_iter(self.records.iter().filter(|record| naive::matches(filter, record)));
        assert_eq!(result.cut_short, None, "{filter:?}");
        let lacking = want.iter().find(|record| result.records.iter().all(|found| found.position != record.position));
        assert!(lacking.is_none(), "{filter:?} lacks {lacking:?}");
        assert_eq!(exact(&result.records), exact(&want), "{filter:?}");
        (want.len(), result.scanned)
    }
}

#[test]
fn every_example_of_the_search_reference_holds() {
    let (mut shards, examples) = (Shards::start(), search_examples());
    shards.store(
        "shop",
        1,
        examples.iter().flat_map(|(_, records)| records).map(|(record, _)| record.clone()).collect(),
    );
    let snapshot = shards.snapshot();
    examples.iter().for_each(|(filter, _)| _ = shards.check(&snapshot, filter));
}

#[test]
fn random_filters_find_what_the_reference_finds() {
    let (mut shards, config) = (Shards::start(), random_cases::cases(1_000));
    let (cases, mut runner) = (config.cases, TestRunner::new(config));
    for (tenant, collector) in [("shop", 1), ("other", 1), ("shop", 2), ("shop", 3), ("shop", 1)] {
        shards.store(tenant, collector, vec(generate::log_record(), 75).new_tree(&mut runner).unwrap().current());
    }
    let (snapshot, filters, mut narrowed) = (shards.snapshot(), generate::filter(), 0);
    for _ in 0..cases {
        let (matched, fetched) = shards.check(&snapshot, &filters.new_tree(&mut runner).unwrap().current());
        narrowed += u32::from(matched > 0 && fetched < shards.records.len() as u64);
    }
    assert!(narrowed > cases / 20, "only {narrowed} filters had matches and left records in ClickHouse");
}

#[test]
fn common_filters_fetch_only_their_matches_and_pages_have_no_gaps() {
    let mut shards = Shards::start();
    let of_number = |number: i64| {
        let mut record = record(&format!(
            "order {number} {}",
            ["paid", "refused", "결제 실패"][usize::try_from(number % 3).unwrap()]
        ));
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
    };
    (0..3).for_each(|collector| {
        shards.store("shop", collector, (i64::from(collector)..6_000).step_by(3).map(of_number).collect())
    });
    let snapshot = shards.snapshot();
    let trace = format!("trace_id={:032x}", 77);
    for query in [
        "refused",
        "4711",
        "결제",
        "*efus*",
        "level:error",
        "service=s3",
        "NOT service=s3",
        "code>=499",
        "user=u5",
        "NOT user=u5",
        &trace,
    ] {
        let (matched, fetched) = shards.check(&snapshot, &search_lang::parse(query, NOW).unwrap());
        assert!(
            matched > 0 && fetched == matched as u64,
            "{query} has {matched} matches, and fetched {fetched} records"
        );
    }
    let (mut request, mut paged) = (SearchRequest { limit: 700, ..request_of(Filter::All) }, Vec::new());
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

    shards.cluster.nodes[2].kill();
    let partial = search(&shards.snapshot(), &request_of(Filter::All), &unlimited_guard()).unwrap();
    assert_eq!(partial.cut_short, Some(CutShort::Unreachable));
    assert!((3_000..5_000).contains(&partial.records.len()), "{} records of two shards", partial.records.len());
}
