//! With rollups, three shards give the results of the same records in memory: after late data, failed steps, deletes and expiry,
//! and after rows were removed by hand.

use super::contract::{KEEP, cluster_client};
use super::{start_servers, three_shards};
use basics::{Clock, Timestamp};
use clickhouse_store::{ClickHouseStore, Client, Insert, RollupBuilder, RollupSweeper, Run};
use executor::{HistogramRequest, PatternsRequest};
use fastrand::Rng;
use insights::{SeriesShape, ServicesRequest, StatementsRequest};
use model::{
    CollectorId, Environment, Filter, Level, Present, Record, RecordPosition, Signal, SpanKind, SpanStatus, TimeRange,
    TimeStep,
};
use query_testkit::fleet::{Fleet, MILLISECOND, SECOND, START, in_memory};
use query_testkit::{NOW, TENANT, new_logs, record, standing_guard, text};
use record_store::{RecordStore, RetentionRule, RetentionRules, Snapshot};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;
use testkit::clickhouse::ClickHouse;
use testkit::spans::with;
use tests::environment::{rounds, series_seed};
use tokio::runtime::Runtime;

const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;
/// The records begin at 22:00, and last for four hours.
const FIRST: i64 = NOW.0 / (24 * HOUR) * (24 * HOUR) - 2 * HOUR;
const LENGTH: i64 = 4 * HOUR;
/// Beyond the servers' clocks, so that only the reader's clock expires records. Errors are kept for ever.
const RETENTION: Duration = Duration::from_secs(50 * 365 * 86_400);
const FILTERS: [&str; 8] = [
    "*",
    "service=pay",
    "level:error",
    "host.name=h1 NOT service=cart",
    "server.address=결제 OR NOT outrigger.proxy:*",
    "service.version=2",
    "tier=gold",
    "deployment.environment.name=test",
];
const STATEMENTS: [&str; 9] = [
    "SELECT a FROM t1 WHERE id = {}",
    "SELECT \"a\" FROM `t` WHERE id IN ({},7, {}.5) AND name='it is {}' LIMIT 3",
    "SELECT a FROM t2 WHERE id = $1",
    "SELECT \"column {}\" FROM t",
    "UPDATE t SET a = 'o''clock {}', b = -{}",
    "UPDATE t SET a = 'C:\\', b = '{}'",
    "SELECT a /* it's {} */ FROM t_{} WHERE b = 'x'",
    "SELECT a FROM t WHERE id = 1234567{}-aaaa-4bbb-8ccc-123456789abc",
    "SELECT q'[it's {}]', a - {} FROM dual",
];

/// What an operator does to the tables.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Damage {
    MaskRecords,
    DeleteOneRecord,
    DropPartition,
    DeleteRollupRow,
    EmptyArrivals,
    EmptyShard,
}

/// Its time in nanoseconds, and its monotonic time in seconds.
struct SetClock(AtomicI64, AtomicU64);

impl Clock for SetClock {
    fn now(&self) -> Timestamp {
        Timestamp(self.0.load(Ordering::Relaxed))
    }

    fn monotonic(&self) -> Duration {
        Duration::from_secs(self.1.load(Ordering::Relaxed))
    }
}

struct Scenario {
    cluster: ClickHouse,
    runtime: Runtime,
    client: Client,
    clock: Arc<SetClock>,
    store: ClickHouseStore,
    builders: [RollupBuilder; 2],
    signal: Signal,
    random: Rng,
    /// The run of each collector.
    runs: [Run; 2],
    position: u64,
    visible: Vec<Record>,
    _dir: tempfile::TempDir,
}

impl Scenario {
    fn start(signal: Signal, shards: usize, seed: u64) -> Scenario {
        let dir = tempfile::tempdir().unwrap();
        let cluster = if shards == 1 { start_servers(dir.path(), 1) } else { three_shards(dir.path()) };
        let runtime = Runtime::new().unwrap();
        let client = cluster_client(&cluster);
        runtime.block_on(clickhouse_store::prepare(&client)).unwrap();
        // Every version of a state then stays, for `restart_count`.
        for node in &cluster.nodes {
            let table = if shards == 1 { "rollup_days" } else { "rollup_days_local" };
            node.sql(&format!("SYSTEM STOP MERGES outrigger.{table}")).unwrap();
        }
        let clock = Arc::new(SetClock(FIRST.into(), 0.into()));
        let store = runtime.block_on(async { ClickHouseStore::new(client.clone(), clock.clone()) });
        let builders = [(); 2].map(|()| RollupBuilder::new(store.clone(), 1));
        let random = Rng::with_seed(seed);
        let runs = [Run::random(), Run::random()];
        Scenario {
            cluster,
            runtime,
            client,
            clock,
            store,
            builders,
            signal,
            random,
            runs,
            position: 0,
            visible: Vec::new(),
            _dir: dir,
        }
    }

    /// Stores records at one of two collectors, sometimes after a failed attempt.
    fn store(&mut self, mut records: Vec<Record>) {
        self.position += 1;
        let number = self.random.u8(..2);
        let collector = CollectorId(number.into());
        for (ordinal, record) in (0..).zip(&mut records) {
            record.position = RecordPosition { sequence: self.position << 20 | ordinal, collector, ..record.position };
        }
        let of_errors = RetentionRule { levels: vec![Some(Level::Error)], keep: KEEP, ..RetentionRule::default() };
        let rules = RetentionRules { rules: [of_errors].into(), ..RetentionRules::uniform(RETENTION) };
        let mut insert = Insert::new(self.signal, collector);
        insert.add_stored(&"shop".parse().unwrap(), &records, &rules.for_name(None));
        let run = &mut self.runs[usize::from(number)];
        if self.random.bool() {
            self.runtime.block_on(insert.send(&self.client, *run)).unwrap();
            *run = Run::random();
        }
        self.runtime.block_on(insert.send(&self.client, *run)).unwrap();
        self.runtime.block_on(insert.commit(*run, self.position + 1).publish(&self.client)).unwrap();
        self.visible.extend(records);
        self.visible.sort_by_key(|record| record.position.time);
    }

    fn snapshot(&self) -> Snapshot {
        // All pauses of the builders are over by then.
        self.clock.1.fetch_add(3_600, Ordering::Relaxed);
        self.runtime.block_on(self.store.refresh(&|_| Some(TENANT))).unwrap();
        let store = RecordStore::new(self.signal);
        store.continue_in(Arc::new(self.store.clone()), 0);
        store.snapshot(TENANT)
    }

    fn on_all_shards(&self, sql: &str) {
        for node in &self.cluster.nodes {
            node.sql(sql).unwrap();
        }
    }

    fn roll_up(&mut self) {
        self.snapshot();
        while self.builders[0].advance(self.signal, TENANT, &standing_guard()).unwrap() > 0 {}
    }

    fn number(&self, sql: &str) -> u64 {
        self.cluster.nodes[0].sql(sql).unwrap().parse().unwrap()
    }

    /// How often the rollups of a day were discarded.
    fn restart_count(&self) -> u64 {
        self.number("SELECT count() FROM outrigger.rollup_days WHERE empty(step_runs)")
    }

    /// The statements of one round of the first builder, which begins some seconds after the previous round.
    fn statements_of_round(&mut self, seconds: u64) -> u64 {
        let sql = "SELECT value FROM system.events WHERE event = 'InitialQuery'";
        self.clock.1.fetch_add(seconds, Ordering::Relaxed);
        self.runtime.block_on(self.store.refresh(&|_| Some(TENANT))).unwrap();
        let before = self.number(sql);
        self.builders[0].advance(self.signal, TENANT, &standing_guard()).unwrap();
        self.number(sql) - before - 1
    }

    /// Removes rows from the servers, and then the lost records from `visible`.
    fn damage(&mut self, damage: Damage) {
        let records = format!("outrigger.{}_local", self.signal.name());
        let node = self.random.choice(&self.cluster.nodes).unwrap();
        let order = format!("ORDER BY cityHash64(time, {}) LIMIT 1", self.random.u32(..));
        let statements = match damage {
            Damage::MaskRecords => vec![format!("DELETE FROM {records} WHERE sequence % 9 = {}", self.random.u8(..9))],
            Damage::DeleteOneRecord => {
                let sequence = node.sql(&format!("SELECT sequence FROM {records} {order}")).unwrap();
                vec![format!("ALTER TABLE {records} DELETE WHERE sequence = {sequence} SETTINGS mutations_sync = 1")]
            }
            // Errors have a partition of their own, since they are kept longer.
            Damage::DropPartition => {
                let partition = node.sql(&format!("SELECT _partition_id FROM {records} WHERE severity >= 17 {order}"));
                vec![format!("ALTER TABLE {records} DROP PARTITION ID '{}'", partition.unwrap())]
            }
            // No sum of records reveals the loss of such a row.
            Damage::DeleteRollupRow => {
                let key = "cityHash64(run, step, rollup_name, width, time)";
                let rows = "outrigger.rollups WHERE (width = 60 OR rollup_name IN ('calls', 'open calls', 'parents'))";
                let runs = "SELECT arrayJoin(argMax(step_runs, version)) FROM outrigger.rollup_days GROUP BY day";
                let row = node.sql(&format!("SELECT {key} FROM {rows} AND run GLOBAL IN ({runs}) {order}")).unwrap();
                vec![format!("DELETE FROM outrigger.rollups_local WHERE {key} = {row}")]
            }
            Damage::EmptyArrivals => vec!["TRUNCATE TABLE outrigger.arrivals_local".to_owned()],
            Damage::EmptyShard => {
                let tables = node.sql("SHOW TABLES FROM outrigger LIKE '%_local'").unwrap();
                tables.lines().map(|table| format!("TRUNCATE TABLE outrigger.{table}")).collect()
            }
        };
        for sql in statements {
            if matches!(damage, Damage::DeleteRollupRow | Damage::EmptyArrivals) {
                self.on_all_shards(&sql);
            } else {
                node.sql(&sql).unwrap();
            }
        }
        let stored = node.sql(&format!("SELECT sequence FROM outrigger.{}", self.signal.name())).unwrap();
        let stored = BTreeSet::from_iter(stored.lines().map(|line| line.parse::<u64>().unwrap()));
        self.visible.retain(|record| stored.contains(&record.position.sequence));
    }

    /// Writes all rows of a step, but not its state.
    fn fail_a_step(&mut self) {
        self.snapshot();
        self.on_all_shards("ALTER TABLE outrigger.rollup_days_local ADD CONSTRAINT is_full CHECK 0");
        self.builders[0].advance(self.signal, TENANT, &standing_guard()).unwrap_err();
        self.on_all_shards("ALTER TABLE outrigger.rollup_days_local DROP CONSTRAINT is_full");
    }

    fn roll_up_twice_at_once(&mut self) {
        self.snapshot();
        let signal = self.signal;
        std::thread::scope(|scope| {
            for builder in &mut self.builders {
                scope.spawn(move || builder.advance(signal, TENANT, &standing_guard()).unwrap());
            }
        });
    }

    fn delete_some(&mut self) {
        let times = TimeRange { start: Timestamp(FIRST + 3 * HOUR), end: Timestamp(FIRST + LENGTH) };
        let mut sequences: BTreeMap<CollectorId, Vec<u64>> = BTreeMap::new();
        for record in
            self.visible.extract_if(.., |record| times.contains(record.position.time) && self.random.u8(..4) == 0)
        {
            sequences.entry(record.position.collector).or_default().push(record.position.sequence);
        }
        self.snapshot().delete_external(&sequences, times).unwrap();
    }

    fn check(&mut self, stage: &str) {
        self.check_snapshot(stage, &self.snapshot(), &self.visible.clone());
    }

    /// Compares all results without a filter, and then with a random filter, environment and range.
    fn check_snapshot(&mut self, stage: &str, stored: &Snapshot, records: &[Record]) {
        let reference = if self.signal == Signal::Spans {
            in_memory(records)
        } else {
            let store = RecordStore::new(Signal::Logs);
            store.append(vec![new_logs(1, records, None)]);
            store.snapshot(TENANT)
        };
        for round in 0..rounds(2, 10) {
            let start = Timestamp(FIRST + self.random.i64(0..HOUR));
            let range = TimeRange { start, end: Timestamp(FIRST + LENGTH - self.random.i64(0..HOUR / 2)) };
            let query = if round == 0 { "*" } else { self.random.choice(FILTERS).unwrap() };
            let environment = (round > 0 && self.random.bool()).then(|| Environment("test".into()));
            let step = Duration::from_secs(self.random.choice([60, 300, 3_600]).unwrap());
            let filter = search_lang::parse(query, Present { signal: self.signal, ..Present::from(NOW) }).unwrap();
            let [want, got] = [&reference, stored]
                .map(|snapshot| results(&snapshot.in_environment(environment.as_ref()), &filter, range, step));
            let differing = want.iter().zip(&got).filter(|(want, got)| want != got);
            let shown = String::from_iter(differing.map(|(want, got)| format!("\nwant {want}\n got {got}")));
            assert!(shown.is_empty(), "{stage}: {query} in {environment:?}, {range:?} by {step:?}{shown}");
            assert_eq!(got.len(), want.len(), "{stage}: {query}");
        }
        if let Some(trace) = self.random.choice(records).and_then(|record| record.trace_id) {
            let found = executor::trace(stored, trace, 1_000, &standing_guard()).unwrap();
            assert_eq!(
                found.records.len(),
                records.iter().filter(|record| record.trace_id == Some(trace)).count(),
                "{stage}"
            );
        }
    }

    /// Goes through the life of the rollups. A record arrives in time, or one or two steps late.
    fn run(mut self, mut records: Vec<Record>) {
        let mut arrivals: [Vec<Record>; 4] = Default::default();
        for record in &mut records {
            vary_attributes(record);
            let due = usize::from(record.position.time.0 > FIRST + 140 * MINUTE);
            let delay = if self.random.u8(..5) == 0 { self.random.usize(1..3) } else { 0 };
            arrivals[due + delay].push(record.clone());
        }
        let [first, second, third, fourth] = arrivals;
        self.store(first);
        self.clock.0.store(FIRST + 125 * MINUTE, Ordering::Relaxed);
        self.roll_up();
        self.store(second);
        self.check("with recent and late records");

        self.clock.0.store(FIRST + 200 * MINUTE, Ordering::Relaxed);
        self.roll_up_twice_at_once();
        let earlier = self.snapshot();
        let earlier_records = self.visible.clone();
        self.store(third);
        self.fail_a_step();
        self.store(fourth);
        self.clock.0.store(FIRST + LENGTH + HOUR, Ordering::Relaxed);
        self.roll_up();
        self.check("after two builders and a failed step");
        self.check_snapshot("in a snapshot from before the last step", &earlier, &earlier_records);
        self.roll_up();
        assert_eq!(self.restart_count(), 0);

        self.delete_some();
        self.check("after a delete");
        self.roll_up();
        self.runtime.block_on(RollupSweeper::default().sweep(&self.client, Duration::ZERO)).unwrap();
        let oldest = Timestamp(FIRST + 70 * MINUTE + 30 * SECOND);
        self.clock.0.store(oldest.saturating_add(RETENTION).0 - SECOND, Ordering::Relaxed);
        self.visible.retain(|record| record.position.time >= oldest || record.severity.level() == Some(Level::Error));
        self.check("after a rebuild, while records expire");
        let is_expired = format!("expires <= {}", self.clock.now().0 / SECOND);
        for table in [self.signal.name(), "rollups", "arrivals"] {
            self.on_all_shards(&format!(
                "ALTER TABLE outrigger.{table}_local DELETE WHERE {is_expired} SETTINGS mutations_sync = 1"
            ));
        }
        // A new builder knows nothing about the leftovers, the deleted rows and the expired ones. Only the day of the delete was built again.
        self.builders[0] = RollupBuilder::new(self.store.clone(), 1);
        self.roll_up();
        assert_eq!(self.restart_count(), 1);

        // Counts that outlast their records can only have come from rollups.
        let range = TimeRange { start: Timestamp(FIRST + 90 * MINUTE), end: Timestamp(FIRST + LENGTH) };
        let before = count(&self.snapshot(), range);
        self.on_all_shards(&format!("TRUNCATE TABLE outrigger.{}_local", self.signal.name()));
        assert!(before > 500 && count(&self.snapshot(), range) * 100 > before * 95);
        self.roll_up();
        assert_eq!(count(&self.snapshot(), range), 0);
    }
}

/// Gives a record a host, and some records attributes that rollups keep or lack. Whole traces are in one environment.
fn vary_attributes(record: &mut Record) {
    let mut random = Rng::with_seed(record.position.time.0.cast_unsigned());
    let is_test = record.trace_id.map_or_else(|| random.bool(), |id| id.bytes()[15] % 3 == 0);
    let resource = &mut Arc::make_mut(&mut record.stream).resource;
    resource.push(("host.name".into(), text(&format!("h{}", random.u8(..3)))));
    resource.push(("service.version".into(), text(&random.u8(1..3).to_string())));
    resource.push(("deployment.environment.name".into(), text(if is_test { "test" } else { "prod" })));
    if random.u8(..9) == 0 {
        record.attributes.extend([("tier".into(), text("gold")), ("server.address".into(), text("결제"))]);
    }
}

fn count(snapshot: &Snapshot, range: TimeRange) -> u64 {
    let request = HistogramRequest { filter: Filter::All, range, bucket: TimeStep::utc(Duration::from_secs(3_600)) };
    executor::histogram(snapshot, &request, &standing_guard()).unwrap().buckets.iter().map(|bucket| bucket.count).sum()
}

/// Everything that rollups serve, in lines.
fn results(snapshot: &Snapshot, filter: &Filter, range: TimeRange, step: Duration) -> Vec<String> {
    let guard = &standing_guard();
    let bucket = TimeStep::utc(step);
    let histogram =
        executor::histogram(snapshot, &HistogramRequest { filter: filter.clone(), range, bucket }, guard).unwrap();
    let mut lines = Vec::from_iter(histogram.buckets.iter().map(|bucket| format!("{bucket:?}")));
    if snapshot.signal() == Signal::Logs {
        let request = PatternsRequest { filter: filter.clone(), range, count: 50, bucket, now: NOW };
        for pattern in executor::patterns(snapshot, &request, guard).unwrap().patterns {
            lines.push(format!("{:?}", (pattern.pattern, pattern.count, pattern.example, pattern.trend)));
        }
    } else {
        let request = ServicesRequest { filter: filter.clone(), range };
        let graph = insights::service_graph(snapshot, &request, guard).unwrap();
        lines.extend(graph.nodes.iter().map(|node| format!("{node:?}")));
        lines.extend(graph.edges.iter().map(|edge| format!("{edge:?}")));
        let operations = insights::operations(snapshot, "pay", &request, guard).unwrap();
        lines.extend(operations.groups.iter().map(|group| format!("{group:?}")));
        let series = insights::service_series(snapshot, &request, SeriesShape::every(step), guard).unwrap();
        lines.extend(series.services.iter().map(|series| format!("{series:?}")));
        let request = StatementsRequest { range, service: None, database: None, limit: 100 };
        for statement in insights::statements(snapshot, &request, guard).unwrap().statements {
            lines.push(format!("{:?}", (statement.text, statement.query, statement.stats, statement.total_nanos)));
        }
    }
    // A failed statement would be hidden by the scan that replaces it.
    assert!(!snapshot.is_external_incomplete(), "a statement has failed for {filter:?}");
    lines
}

fn seed() -> u64 {
    std::env::var("CLICKHOUSE_SEED").map_or(1, |seed| seed.parse().unwrap())
}

fn random_spans(seed: u64) -> Vec<Record> {
    let mut random = Rng::with_seed(seed);
    let mut fleet = Fleet::new(seed, 240);
    for trace in 1_000..1_400 {
        fleet.trace = trace;
        fleet.time = START + random.i64(0..3_600) * SECOND;
        let statement = random.choice(STATEMENTS).unwrap().replace("{}", &random.u8(1..4).to_string());
        let system = random.choice(["postgresql", "mysql", "redis"]).unwrap();
        let call = fleet.span(SpanKind::Client, "query", false);
        let mut call = with(with(call, "db.system.name", system), "db.query.text", &statement);
        if trace % 50 == 0 {
            call.span.as_mut().unwrap().duration_nanos = random.i64(MINUTE..2 * HOUR);
        }
        fleet.add("pay", "", "", 0, call);
    }
    for span in &mut fleet.spans {
        // The keys of families need trace ids that are random, as real ones are.
        let number = u64::from_be_bytes(*span.trace_id.unwrap().bytes().last_chunk().unwrap());
        span.trace_id = model::TraceId::new(Rng::with_seed(number).u128(..).to_be_bytes());
        // Each trace of the fleet then begins near the start of a minute, and one in three just before it.
        let second = (span.position.time.0 - START) / SECOND;
        let lead = if second % 45 == 0 { second % 7 * MILLISECOND } else { 0 };
        span.position.time.0 += FIRST - START + 3 * second * SECOND - lead;
        if span.span.unwrap().status == SpanStatus::Error {
            span.severity = Level::Error.lowest();
        }
    }
    fleet.spans
}

fn random_log_records(seed: u64) -> Vec<Record> {
    let mut random = Rng::with_seed(seed);
    let mut records = Vec::new();
    for number in 0..3_000 {
        let mut record =
            record(&format!("order {number} was {}", random.choice(["paid", "sent late", "거절됨"]).unwrap()));
        record.position.time = Timestamp(FIRST + random.i64(0..LENGTH));
        record.severity = random.choice([Level::Info, Level::Warn, Level::Error]).unwrap().lowest();
        Arc::make_mut(&mut record.stream).resource =
            vec![("service.name".into(), text(random.choice(["pay", "cart"]).unwrap()))];
        records.push(record);
    }
    records
}

#[test]
#[ignore = "suite clickhouse"]
fn rollups_of_spans_change_no_result() {
    Scenario::start(Signal::Spans, 3, seed()).run(random_spans(seed()));
}

#[test]
#[ignore = "suite clickhouse"]
fn rollups_of_log_records_change_no_result() {
    Scenario::start(Signal::Logs, 3, seed()).run(random_log_records(seed()));
}

#[test]
#[ignore = "suite clickhouse"]
fn rollups_follow_when_rows_are_removed_by_hand() {
    let seed = series_seed("CLICKHOUSE_SEED", 2);
    let signal = if seed.is_multiple_of(2) { Signal::Logs } else { Signal::Spans };
    let mut records = if signal == Signal::Logs { random_log_records(seed) } else { random_spans(seed) };
    let mut scenario = Scenario::start(signal, 3, seed);
    // One day is enough, and halves the work.
    let range = TimeRange { start: Timestamp(FIRST + 2 * HOUR), end: Timestamp(FIRST + LENGTH) };
    records.retain(|record| range.contains(record.position.time));
    let mut late = Vec::from_iter(records.extract_if(.., |_| scenario.random.u8(..10) == 0));
    scenario.store(records);
    scenario.clock.0.store(FIRST + LENGTH + HOUR, Ordering::Relaxed);
    scenario.roll_up();
    let mut damages = vec![
        Damage::MaskRecords,
        Damage::DeleteOneRecord,
        Damage::DropPartition,
        Damage::DeleteRollupRow,
        Damage::EmptyArrivals,
    ];
    scenario.random.shuffle(&mut damages);
    // The others need rows on every shard.
    damages.push(Damage::EmptyShard);
    for damage in damages {
        // The builder has either seen the day in good order, or has just started.
        if scenario.random.bool() {
            scenario.roll_up();
        } else {
            scenario.builders[0] = RollupBuilder::new(scenario.store.clone(), 1);
        }
        let restarts = scenario.restart_count();
        if damage == Damage::EmptyArrivals {
            scenario.store(std::mem::take(&mut late));
        }
        scenario.damage(damage);
        scenario.roll_up();
        assert_eq!(count(&scenario.snapshot(), range), scenario.visible.len() as u64, "{damage:?}");
        // An empty shard may have lost the states too.
        if damage != Damage::EmptyShard {
            let want = u64::from(damage != Damage::EmptyArrivals);
            assert_eq!(scenario.restart_count() - restarts, want, "{damage:?}");
        }
    }
    scenario.check("after all damages");
}

#[test]
#[ignore = "suite clickhouse"]
fn a_quiet_tenant_takes_few_statements_and_its_records_are_not_counted_again() {
    let mut scenario = Scenario::start(Signal::Logs, 1, seed());
    scenario.builders[0] = RollupBuilder::new(scenario.store.clone(), 1_000);
    let mut records = random_log_records(seed());
    let mut recent = Vec::from_iter(records.extract_if(.., |record| record.position.time.0 >= FIRST + 100 * MINUTE));
    recent.retain(|record| record.position.time.0 < FIRST + 2 * HOUR);
    scenario.store(records);
    scenario.clock.0.store(FIRST + 100 * MINUTE + 30 * SECOND, Ordering::Relaxed);
    scenario.roll_up();
    scenario.roll_up();
    // The census, the states and the pending minutes.
    assert_eq!(scenario.statements_of_round(300), 3);
    let mut statements = Vec::new();
    for record in recent.into_iter().take(10) {
        scenario.store(vec![record]);
        statements.push(scenario.statements_of_round(30));
    }
    // The next recheck also compares the rollups with `arrivals`.
    assert_eq!(statements, [0, 0, 0, 0, 2, 0, 0, 0, 0, 4]);
}

#[test]
#[ignore = "suite clickhouse"]
fn deleted_names_leave_the_rollups_on_disk() {
    let mut scenario = Scenario::start(Signal::Spans, 1, 1);
    let spans =
        [("secret", 1), ("public", 2)].map(|(name, trace)| testkit::spans::span("pay", name, (trace, 1, 0), FIRST, 5));
    scenario.store(spans.into());
    scenario.clock.0.store(FIRST + HOUR + MINUTE, Ordering::Relaxed);
    scenario.roll_up();
    let RecordPosition { collector, sequence, .. } = scenario.visible[0].position;
    let times = TimeRange { start: Timestamp(FIRST), end: Timestamp(FIRST + 1) };
    scenario.snapshot().delete_external(&[(collector, vec![sequence])].into(), times).unwrap();
    scenario.roll_up();
    let mut sweeper = RollupSweeper::default();
    for (hour, names) in [(0, "['','public','secret']"), (1, "['','public']")] {
        scenario.runtime.block_on(sweeper.sweep(&scenario.client, Duration::from_secs(hour * 3_600))).unwrap();
        let sql = "SELECT arraySort(groupUniqArray(body)) FROM outrigger.rollups";
        testkit::eventually(names, || scenario.cluster.nodes[0].sql(sql).unwrap() == names);
    }
}
