//! Collectors and shards are killed and cut off under load.

use super::{Fleet, name_of, plan_of, three_shards};
use crate::calls::missing;
use crate::endings::{start_ready, stopped_cleanly};
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::thread::sleep;
use std::time::{Duration, Instant};
use testkit::api_client::search_all;
use testkit::clickhouse::ClickHouse;
use testkit::http_client::HttpConnection;
use testkit::log_load::LogLoad;
use testkit::outrigger_process::ProcessPlan;
use testkit::wire::Wire;
use testkit::{DEADLINE, eventually, reserve_address};
use tests::oracle::check_kept;
use tests::senders::{History, LoadPlan, Outcome, Senders, SentRequest, start_time};

const FAULTS: usize = 40;
/// A record that was acknowledged this long ago is in a result, or the result says that it is incomplete.
const OVERDUE: Duration = Duration::from_secs(13);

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

#[test]
fn after_forty_kills_and_cuts_every_acknowledged_record_is_found_once() {
    let dir = tempfile::tempdir().unwrap();
    let mut cluster = three_shards(dir.path());
    let wires = [0, 1].map(|node| Wire::to(cluster.nodes[node].http).unwrap());
    let plans = [0, 1].map(|number| ProcessPlan {
        otlp_http: Some(reserve_address().unwrap()),
        ..plan_of(dir.path(), &format!("collector-{number}"), wires[number].address)
    });
    let (mut collectors, history) = (Vec::from_iter(plans.iter().map(start_ready)), History::default());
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
    let (mut random, mut earlier) = (fastrand::Rng::with_seed(58), VecDeque::from([(Instant::now(), Vec::new())]));
    let mut complete_results = 0;
    let mut search = |web: SocketAddr| {
        earlier.push_back((Instant::now(), history.so_far()));
        while earlier.get(1).is_some_and(|(time, _)| time.elapsed() > OVERDUE) {
            earlier.pop_front();
        }
        let found = search_all(web, "").unwrap();
        let [due, all] = [&earlier[0].1, &history.so_far()].map(|sent| check_kept(sent, &found.records));
        assert!(all.doubled == 0 && (due.lost == 0 || found.cut_short.is_some()), "{due}\n{all}");
        complete_results += usize::from(found.cut_short.is_none());
    };
    for fault in 0..FAULTS {
        sleep(Duration::from_millis(random.u64(300..1_500)));
        let which = random.usize(..6);
        match fault % 3 {
            0 => {
                collectors.remove(which % 2).kill().unwrap();
                search(collectors[0].web);
                collectors.insert(which % 2, start_ready(&plans[which % 2]));
            }
            1 => {
                cluster.nodes[which % 3].kill();
                sleep(Duration::from_millis(800));
                search(collectors[which % 2].web);
            }
            _ => {
                wires[which % 2].cut();
                search(collectors[1 - which % 2].web);
                wires[which % 2].restore();
            }
        }
        cluster.nodes.iter_mut().for_each(|node| node.run().unwrap());
    }
    senders.into_iter().for_each(Senders::stop);

    collectors.iter().for_each(|collector| all_kept(collector.web, &history.so_far()));
    let count = |table: &str| {
        cluster.nodes[0]
            .sql(&format!("SELECT count() FROM outrigger.{table} = 'default'"))
            .unwrap()
            .parse::<usize>()
            .unwrap()
    };
    let (rows, visible) = (count("logs WHERE tenant"), count("otel_logs WHERE Tenant"));
    assert_eq!(visible, search_all(collectors[0].web, "").unwrap().records.len());
    assert!(
        rows > visible && complete_results > 0,
        "the faults were too mild or too harsh: {rows} rows, {complete_results} complete results"
    );
    collectors.into_iter().for_each(stopped_cleanly);
}

#[test]
fn while_clickhouse_is_down_the_log_fills_and_then_senders_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    let mut clickhouse = ClickHouse::start(dir.path(), 1).unwrap();
    let mut plan = plan_of(dir.path(), "collector", clickhouse.nodes[0].http);
    plan.collector_yaml += "  wal: { segment_size: 1MiB, budget: 6MiB }\n";
    let (first, mut load, mut history) = (start_ready(&plan), LogLoad::new("load", 1, start_time()), Vec::new());
    let mut send = |otlp: SocketAddr| {
        let (request, headers) = (load.request(200), [("content-type", "application/x-protobuf")]);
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
        (0..).map(|number| (number, send(first.otlp_http))).find(|(_, one)| one.status != 200).unwrap();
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
    (0..2 * accepted).for_each(|_| eventually("a request is accepted", || send(second.otlp_http).status == 200));
    all_kept(second.web, &history);
    stopped_cleanly(second);
}

#[test]
fn a_collector_whose_disk_is_lost_can_be_removed_from_the_list() {
    let fleet = Fleet::of_one_server();
    let [reader, stopped, killed] = ["reader", "stopped", "killed"].map(|name| fleet.start(name));
    let (history, name, pause) = (History::default(), "last".to_owned(), Duration::ZERO);
    let plan = LoadPlan { name, senders: 1, records_per_request: 5, requests_max: 3, pause };
    Senders::start(stopped.otlp_http, &plan, &history).join();
    stopped_cleanly(stopped);
    let name = name_of(&killed);
    killed.kill().unwrap();

    eventually("the collector is missing", || missing(&reader) == serde_json::json!([name]));
    fleet.clickhouse.nodes[0].sql(&format!("DELETE FROM outrigger.collectors WHERE name = '{name}'")).unwrap();
    all_kept(reader.web, &history.so_far());
}
