//! Collectors and shards are killed and cut off under load.

use super::{Fleet, build_plan, process_name, start_servers, three_shards};
use crate::calls::missing;
use crate::endings::{start_ready, stopped_cleanly};
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use testkit::api_client::{SearchHits, search_all};
use testkit::clickhouse::ClickHouse;
use testkit::http_client::HttpConnection;
use testkit::log_load::LogLoad;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::wire::Wire;
use testkit::{DEADLINE, eventually, reserve_address};
use tests::environment::{rounds, series_seed};
use tests::oracle::check_kept;
use tests::senders::{History, LoadPlan, Outcome, Senders, SentRequest, start_time};

/// A record that was acknowledged this long ago is in a result, or the result says that it is incomplete.
const OVERDUE: Duration = Duration::from_secs(13);
/// The senders need about a second for this many requests. In that time each writer attempts an insert.
const REQUESTS_PER_INSERT: usize = 30;

#[derive(Debug, Clone, Copy)]
enum Fault {
    KillCollector,
    KillShard,
    CutOffCollector,
    RefuseInserts,
}

/// Two collectors on three shards, and the history of their senders.
struct Deployment {
    collectors: Vec<OutriggerProcess>,
    plans: [ProcessPlan; 2],
    wires: [Wire; 2],
    cluster: ClickHouse,
    history: History,
    /// Earlier states of the history, oldest first. A complete result must have all records of the first one.
    earlier: VecDeque<(Instant, Vec<SentRequest>)>,
}

impl Deployment {
    fn inject(&mut self, fault: Fault, random: &mut fastrand::Rng) {
        let collector = random.usize(..2);
        let shard = random.usize(..3);
        match fault {
            Fault::KillCollector => {
                self.collectors.remove(collector).kill().unwrap();
                self.search(0);
                self.collectors.insert(collector, start_ready(&self.plans[collector]));
            }
            Fault::KillShard => {
                self.cluster.nodes[shard].kill();
                self.history.wait_for_more(REQUESTS_PER_INSERT);
                assert!(self.search(collector).cut_short.is_some(), "a result without shard {shard} looks complete");
                self.cluster.nodes[shard].run().unwrap();
            }
            Fault::CutOffCollector => {
                self.wires[collector].silence();
                self.history.wait_for_more(random.usize(..REQUESTS_PER_INSERT));
                self.search(1 - collector);
                self.wires[collector].restore();
            }
            // The other shards keep their rows of each attempt. A kill leaves such copies only by chance.
            Fault::RefuseInserts => {
                let copies_before = self.surplus_rows();
                let node = &self.cluster.nodes[shard];
                node.sql("ALTER TABLE outrigger.logs_local ADD CONSTRAINT fails CHECK tenant != 'default'").unwrap();
                eventually("a retry has stored rows again", || self.surplus_rows() > copies_before);
                node.sql("ALTER TABLE outrigger.logs_local DROP CONSTRAINT fails").unwrap();
                self.search(collector);
            }
        }
    }

    /// The number of rows in ClickHouse that repeat the record of another row.
    fn surplus_rows(&self) -> usize {
        let sql = "SELECT count() - uniqExact(collector, sequence) FROM outrigger.logs WHERE tenant = 'default'";
        self.cluster.nodes[0].sql(sql).unwrap().parse().unwrap()
    }

    /// Searches at a collector. No record may be doubled or altered, and a result that lacks one that is due must say so.
    fn search(&mut self, collector: usize) -> SearchHits {
        self.earlier.push_back((Instant::now(), self.history.so_far()));
        while self.earlier.get(1).is_some_and(|(time, _)| time.elapsed() > OVERDUE) {
            self.earlier.pop_front();
        }
        let found = search_all(self.collectors[collector].web, "").unwrap();
        let all = check_kept(&self.history.so_far(), &found.records);
        assert_eq!((all.doubled, all.altered), (0, 0), "{all}");
        let due = check_kept(&self.earlier[0].1, &found.records);
        assert!(due.lost == 0 || found.cut_short.is_some(), "{due}");
        found
    }

    /// Waits, under load, until each collector gives a complete result with all that is acknowledged so far.
    fn wait_for_recovery(&mut self) {
        let sent = self.history.so_far();
        for collector in 0..self.collectors.len() {
            eventually("a complete result has every record", || {
                let found = self.search(collector);
                let lost = check_kept(&sent, &found.records).lost;
                if lost == 0 && found.cut_short.is_none() { Ok(()) } else { Err((lost, found.cut_short)) }
            });
        }
        // Both collectors have shown these records, so they are due from now on.
        self.earlier = VecDeque::from([(Instant::now(), sent)]);
    }
}

/// Waits for a complete result that has every acknowledged record once.
fn all_kept(web: SocketAddr, history: &[SentRequest]) {
    eventually("every acknowledged record is found", || {
        let found = search_all(web, "").unwrap();
        let kept = check_kept(history, &found.records);
        assert_eq!((kept.doubled, kept.altered, kept.invented), (0, 0, 0), "{kept}");
        if kept.is_whole() && found.cut_short.is_none() {
            Ok(())
        } else {
            Err(format!("{kept}; {:?}", found.cut_short))
        }
    });
}

/// Each round has every kind of fault, without time to recover between them.
#[test]
#[ignore = "suite clickhouse"]
fn after_kills_and_cuts_every_acknowledged_record_is_found_once() {
    let dir = tempfile::tempdir().unwrap();
    let cluster = three_shards(dir.path());
    let wires = [0, 1].map(|node| Wire::to(cluster.nodes[node].http).unwrap());
    let plans = [0, 1].map(|number| ProcessPlan {
        otlp_http: Some(reserve_address().unwrap()),
        ..build_plan(dir.path(), &format!("collector-{number}"), wires[number].address)
    });
    let collectors = Vec::from_iter(plans.iter().map(start_ready));
    let history = History::default();
    let senders = [0, 1].map(|number| {
        let pause = Duration::from_millis(60);
        let plan = LoadPlan {
            name: format!("to-{number}"),
            senders: 1,
            records_per_request: 2,
            requests_max: u64::MAX,
            pause,
        };
        Senders::start(collectors[number].otlp_http, &plan, &history)
    });
    let earlier = VecDeque::from([(Instant::now(), Vec::new())]);
    let mut deployment = Deployment { collectors, plans, wires, cluster, history: history.clone(), earlier };
    history.wait_for_more(REQUESTS_PER_INSERT);
    deployment.wait_for_recovery();

    let mut random = fastrand::Rng::with_seed(series_seed("OUTRIGGER_SOAK_SEED", 58));
    let mut faults = [Fault::KillCollector, Fault::KillShard, Fault::CutOffCollector, Fault::RefuseInserts];
    for round in 0..rounds(2, 14) {
        random.shuffle(&mut faults);
        for fault in faults {
            // The fault meets the writers at a random step of their cycle.
            history.wait_for_more(random.usize(10..10 + REQUESTS_PER_INSERT));
            println!("round {round}: {fault:?}");
            deployment.inject(fault, &mut random);
        }
        deployment.wait_for_recovery();
    }
    for sender in senders {
        sender.stop();
    }

    for collector in &deployment.collectors {
        all_kept(collector.web, &history.so_far());
    }
    let in_view = deployment.cluster.nodes[0].sql("SELECT count() FROM outrigger.otel_logs WHERE Tenant = 'default'");
    assert_eq!(in_view.unwrap(), deployment.search(0).records.len().to_string());
    for collector in deployment.collectors {
        stopped_cleanly(collector);
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn while_clickhouse_is_down_the_log_fills_and_then_senders_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let mut clickhouse = start_servers(dir.path(), 1);
    let mut plan = build_plan(dir.path(), "collector", clickhouse.nodes[0].http);
    plan.collector_yaml += "  wal: { segment_size: 1MiB, budget: 6MiB }\n";
    let first = start_ready(&plan);
    let mut load = LogLoad::new("load", 1, start_time());
    let mut history = Vec::new();
    let mut send = |otlp: SocketAddr| {
        let request = load.request(200);
        let headers = [("content-type", "application/x-protobuf")];
        let response = HttpConnection::connect(otlp, DEADLINE)
            .unwrap()
            .request("POST", "/v1/logs", &headers, &request.body)
            .unwrap();
        let outcome = if response.status == 200 { Outcome::Acknowledged } else { Outcome::Refused(response.status) };
        history.push(SentRequest {
            source: "load".to_owned(),
            first_record: request.first_record,
            record_count: 200,
            outcome,
        });
        response
    };
    clickhouse.nodes[0].kill();

    let (accepted, refusal) =
        (0..).map(|number| (number, send(first.otlp_http))).find(|(_, response)| response.status != 200).unwrap();
    assert!(
        accepted > 30 && refusal.status == 503 && refusal.header("retry-after").is_some(),
        "after {accepted}: {refusal:?}"
    );
    eventually("the collector says why", || first.printed().contains("it waits in the write-ahead log"));
    eventually("its readiness says so", || {
        testkit::http_client::get(first.web, "/readyz", DEADLINE).unwrap().text().contains("not reaching ClickHouse")
    });
    first.kill().unwrap();
    let second = start_ready(&ProcessPlan { otlp_http: None, ..plan });
    let flaw = eventually("the replay is over", || {
        Some(search_all(second.web, "").unwrap().cut_short).filter(|flaw| flaw.as_deref() != Some("replaying"))
    });
    assert_eq!(flaw.as_deref(), Some("unreachable"));

    clickhouse.nodes[0].run().unwrap();
    // More than the log holds, so it must be trimmed.
    for _ in 0..2 * accepted {
        eventually("a request is accepted", || send(second.otlp_http).status == 200);
    }
    all_kept(second.web, &history);
    stopped_cleanly(second);
}

#[test]
#[ignore = "suite clickhouse"]
fn a_collector_whose_disk_is_lost_can_be_removed_from_the_list() {
    let fleet = Fleet::for_one_server();
    let [reader, stopped, killed] = ["reader", "stopped", "killed"].map(|name| fleet.start(name));
    let history = History::default();
    let name = "last".to_owned();
    let pause = Duration::ZERO;
    let plan = LoadPlan { name, senders: 1, records_per_request: 5, requests_max: 3, pause };
    Senders::start(stopped.otlp_http, &plan, &history).join();
    stopped_cleanly(stopped);
    let name = process_name(&killed);
    killed.kill().unwrap();

    eventually("the collector is missing", || missing(&reader) == serde_json::json!([name]));
    fleet.clickhouse.nodes[0].sql(&format!("DELETE FROM outrigger.collectors WHERE name = '{name}'")).unwrap();
    all_kept(reader.web, &history.so_far());
}
