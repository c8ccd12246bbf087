//! No caller blocks another: samplers query ten times a second, while one caller after another does the worst that its scope allows.
//!
//! The process has a budget of 256 MiB and a hard limit of 1,024 open files, and all callers have tokens. In the same run a telemetry
//! destination and a webhook refuse what they get, both temporarily and permanently.
//!
//! `cargo xtask test limits` runs a short form and checks only that every caller is answered, that memory is bounded and that nothing is lost.
//! With `--long` it takes 30 seconds for each attack and holds the figures to their bounds.

mod attacks;
mod crowds;
mod generated;
mod refusers;
mod witnesses;

use crate::tokens::{new_token, write_tokens};
use attacks::ATTACKS;
use refusers::Refusers;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, HttpResponse};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use tests::environment::is_soak;
use witnesses::Witnesses;

/// Series of the metric that attacks ask about.
const BIG_SERIES: usize = 10_000;

/// Where everything listens, and what each caller shows.
#[derive(Clone)]
pub(crate) struct Endpoints {
    otlp_http: SocketAddr,
    web: SocketAddr,
    cache: SocketAddr,
    cache_http: SocketAddr,
    queue: SocketAddr,
    /// May do everything, for a tenant of its own.
    witness: String,
    /// One scope each, for another tenant.
    ingest: String,
    query: String,
    cache_token: String,
    queue_token: String,
    is_over: Arc<AtomicBool>,
    /// The responses to the present attack, counted by status.
    responses: Arc<Mutex<BTreeMap<String, usize>>>,
}

impl Endpoints {
    fn count_response(&self, status: String) {
        *self.responses.lock().unwrap().entry(status).or_default() += 1;
    }

    fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Acquire)
    }
}

/// One request with a token, on a connection of its own.
fn ask(at: SocketAddr, token: &str, method: &str, path: &str, body: &[u8]) -> std::io::Result<HttpResponse> {
    ask_on(&mut HttpConnection::connect(at, DEADLINE)?, token, method, path, body)
}

fn ask_on(
    connection: &mut HttpConnection,
    token: &str,
    method: &str,
    path: &str,
    body: &[u8],
) -> std::io::Result<HttpResponse> {
    let bearer = format!("Bearer {token}");
    let form = if path.starts_with("/api/v1/query") { "application/x-www-form-urlencoded" } else { "application/json" };
    connection.request(method, path, &[("content-type", form), ("authorization", &bearer)], body)
}

/// How long things take.
struct Lengths {
    quiet: Duration,
    attack: Duration,
    /// Log records that four connections send as fast as they can.
    record_count: u64,
}

struct Stats {
    quiet_ms: u128,
    worst_ms: u128,
    peak_mib: u64,
    unanswered: Vec<String>,
}

#[test]
#[ignore = "suite limits"]
fn the_worst_that_one_caller_may_do_costs_that_caller() {
    let lengths = if is_soak() {
        Lengths { quiet: Duration::from_secs(60), attack: Duration::from_secs(30), record_count: 2_000_000 }
    } else {
        Lengths { quiet: Duration::from_secs(2), attack: Duration::from_secs(2), record_count: 100_000 }
    };
    let dir = tempfile::tempdir().unwrap();
    let refusers = Refusers::start();
    let (process, endpoints) = start(dir.path(), &refusers);
    prepare(&endpoints, &refusers);
    let senders = crowds::send_records(&endpoints, lengths.record_count);
    println!(
        "ack_wait_ms_max {}\nack_refused {} of {}",
        senders.worst_wait.as_millis(),
        senders.refusals.len(),
        senders.requests
    );
    let dashboard = crowds::open_dashboard(&endpoints);
    println!("board_refused {} of {}", dashboard.refusals.len(), dashboard.requests);
    let stats = run(&process, &endpoints, &lengths);
    let Stats { quiet_ms, worst_ms, peak_mib, unanswered } = stats;
    let lost = refusers.lost(&endpoints, dir.path());
    println!(
        "worst_wait_ms {} (quiet: {quiet_ms})\npeak_rss_mib {peak_mib}\nlost {}",
        worst_ms.saturating_sub(quiet_ms),
        lost.len()
    );
    assert!(unanswered.is_empty(), "witnesses were not served: {unanswered:#?}\n{}", process.printed());
    assert!(lost.is_empty(), "accepted, and neither there, delivered nor kept with a reason: {lost:?}");
    assert_eq!(
        (senders.refusals.first(), dashboard.refusals.first()),
        (None, None),
        "senders, and people at the board"
    );
    assert!(peak_mib <= 512, "{peak_mib} MiB were resident");
    if is_soak() {
        assert!(senders.worst_wait.as_millis() <= 500, "a sender waited for {:?}", senders.worst_wait);
        assert!(worst_ms.saturating_sub(quiet_ms) <= 500, "a witness waited for {worst_ms} ms");
    }
    assert!(process.terminate(DEADLINE).unwrap().success());
}

fn start(dir: &std::path::Path, refusers: &Refusers) -> (OutriggerProcess, Endpoints) {
    let witness = new_token("witness", "ingest,query,cache,queue,admin", &["good"]);
    let [ingest, query, cache_token, queue_token] =
        ["ingest", "query", "cache", "queue"].map(|scope| new_token(&format!("only-{scope}"), scope, &["bad"]));
    let file = dir.join("tokens.yaml");
    write_tokens(&file, &[&witness, &ingest, &query, &cache_token, &queue_token]);
    let mut plan = ProcessPlan::in_dir(dir);
    plan.more_yaml = format!(
        "memory: {{ budget: 256MiB }}\n\
         security: {{ token_file: \"{}\" }}\n\
         cache: {{ resp: {{ listen: \"127.0.0.1:0\" }}, http: {{ listen: \"127.0.0.1:0\" }} }}\n\
         queue: {{ http: {{ listen: \"127.0.0.1:0\" }}, webhooks: {{ allow_private: true }} }}\n",
        file.display()
    );
    plan.collector_yaml = format!(
        "  forward: [{{ name: moody, endpoint: \"http://{}\", signals: [logs], tenants: [good] }}]\n",
        refusers.destination
    );
    plan.wrapper = vec!["prlimit".to_owned(), "--nofile=1024:1024".to_owned()];
    let mut process = OutriggerProcess::start(&plan).unwrap();
    let web = process.web;
    process
        .wait_until("listened", DEADLINE, || {
            Ok(HttpConnection::connect(web, DEADLINE)?.request("GET", "/healthz", &[], &[])?.status == 200)
        })
        .unwrap();
    let endpoints = Endpoints {
        otlp_http: process.otlp_http,
        web,
        cache: process.cache_resp(),
        cache_http: process.cache_http(),
        queue: process.queue_http(),
        witness: witness.secret,
        ingest: ingest.secret,
        query: query.secret,
        cache_token: cache_token.secret,
        queue_token: queue_token.secret,
        is_over: Arc::default(),
        responses: Arc::default(),
    };
    (process, endpoints)
}

/// What attacks ask about.
fn prepare(endpoints: &Endpoints, refusers: &Refusers) {
    let now =
        basics::Timestamp(i64::try_from(std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap().as_nanos()).unwrap());
    for round in 0..4 {
        let time = (now.0 - (4 - round) * 15_000_000_000).to_string();
        let points: Vec<Value> = (0..BIG_SERIES)
            .map(|id| {
                json!({ "asInt": round.to_string(), "timeUnixNano": time,
                    "attributes": [{ "key": "id", "value": { "stringValue": id.to_string() } }] })
            })
            .collect();
        let body = json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": [{ "name": "big", "gauge": { "dataPoints": points } }] }] }] });
        let response =
            ask(endpoints.otlp_http, &endpoints.ingest, "POST", "/v1/metrics", body.to_string().as_bytes()).unwrap();
        assert_eq!(response.status, 200, "{}", response.text());
    }
    crowds::send_spans(endpoints);
    refusers.subscribe(endpoints);
}

fn run(process: &OutriggerProcess, endpoints: &Endpoints, lengths: &Lengths) -> Stats {
    let witnesses = Witnesses::begin(endpoints);
    thread::sleep(lengths.quiet);
    let quiet = witnesses.take();
    println!("{:<34} {}", "quiet", quiet);
    let mut worst_ms = 0;
    let mut unanswered = quiet.unanswered();
    for (name, threads, attack) in ATTACKS {
        let endpoints = Endpoints { is_over: Arc::default(), responses: Arc::default(), ..endpoints.clone() };
        let begun = Instant::now();
        thread::scope(|scope| {
            for number in 0..*threads {
                let endpoints = endpoints.clone();
                scope.spawn(move || {
                    while !endpoints.is_over() {
                        attack(&endpoints, number);
                    }
                });
            }
            thread::sleep(lengths.attack.saturating_sub(begun.elapsed()));
            endpoints.is_over.store(true, Ordering::Release);
        });
        let seen = witnesses.take();
        let responses = endpoints.responses.lock().unwrap();
        println!("{name:<34} {seen}{} MiB  {responses:?}", peak_mib(process));
        if is_soak() && name.ends_with("generated") {
            assert!(responses.contains_key("200") || responses.contains_key("+OK"), "{name}: no input was valid");
        }
        worst_ms = worst_ms.max(seen.worst_ms());
        unanswered.extend(seen.unanswered().into_iter().map(|what| format!("{name}: {what}")));
    }
    let last = witnesses.end();
    worst_ms = worst_ms.max(last.worst_ms());
    unanswered.extend(last.unanswered());
    Stats { quiet_ms: quiet.worst_ms(), worst_ms, peak_mib: peak_mib(process), unanswered }
}

/// The most that was resident so far. The id is that of the process itself: `prlimit` becomes what it starts.
fn peak_mib(process: &OutriggerProcess) -> u64 {
    let status = fs::read_to_string(format!("/proc/{}/status", process.id())).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap_or_default();
    line.split_whitespace().next().and_then(|kib| kib.parse::<u64>().ok()).unwrap() / 1_024
}
