//! What comes in here goes on to a central Outrigger, which is killed meanwhile and comes back.

use serde_json::json;
use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually, reserve_address};

const REQUESTS: usize = 60;

fn central(dir: &Path, otlp: SocketAddr) -> OutriggerProcess {
    let plan = ProcessPlan { otlp_http: Some(otlp), ..ProcessPlan::in_dir(dir) };
    OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap()
}

fn edge(dir: &Path, otlp: SocketAddr) -> OutriggerProcess {
    let collector_yaml =
        format!("  forward: [{{ name: central, endpoint: \"http://{otlp}\", signals: [logs, metrics] }}]\n");
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir) };
    OutriggerProcess::start_accepting(&plan.with_fast_timers(), DEADLINE).unwrap()
}

pub(crate) fn send(process: &OutriggerProcess, number: usize) {
    let record = json!({ "body": { "stringValue": format!("forwarded number {number}") } });
    let body = json!({ "resourceLogs": [{ "scopeLogs": [{ "logRecords": [record] }] }] }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response =
        connection.request("POST", "/v1/logs", &[("content-type", "application/json")], body.as_bytes()).unwrap();
    assert_eq!(response.status, 200, "{}", response.text());
}

fn arrived(process: &OutriggerProcess) -> BTreeSet<String> {
    let found = get(process.web, "/api/v1/logs/search?q=forwarded&limit=1000", DEADLINE).unwrap().json().unwrap();
    let bodies = found["records"].as_array().unwrap().iter().map(|record| record["body"].as_str().unwrap().to_owned());
    bodies.collect()
}

#[test]
fn what_was_acknowledged_arrives_elsewhere_although_both_sides_are_killed() {
    let [here, there] = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    let otlp = reserve_address().unwrap();
    let mut far = Some(central(there.path(), otlp));
    let mut near = edge(here.path(), otlp);
    for number in 0..REQUESTS {
        // The first third goes to a live destination and the second to a dead one; before the last, the forwarder is killed too.
        if number == REQUESTS / 3 {
            far.take().unwrap().kill().unwrap();
        }
        if number == 2 * REQUESTS / 3 {
            near.kill().unwrap();
            near = edge(here.path(), otlp);
            far = Some(central(there.path(), otlp));
        }
        send(&near, number);
    }
    let far = far.unwrap();
    eventually(&format!("all {REQUESTS} requests have arrived"), || {
        let count = arrived(&far).len();
        if count >= REQUESTS { Ok(()) } else { Err(count) }
    });
    let metrics = get(near.web, "/metrics", DEADLINE).unwrap().text();
    assert!(
        metrics
            .contains("outrigger_forwarded_requests_total{destination=\"central\",signal=\"logs\",outcome=\"sent\"}"),
        "{metrics}"
    );
    for process in [near, far] {
        assert!(process.terminate(DEADLINE).unwrap().success());
    }
}

/// An endpoint that refuses one request for good until it is mended, and notes the others.
struct Picky {
    address: SocketAddr,
    taken: Arc<Mutex<Vec<String>>>,
    is_repaired: Arc<AtomicBool>,
    /// Statuses for the next numbered requests; the last one first.
    outage: Arc<Mutex<Vec<u16>>>,
}

impl Picky {
    fn start() -> Picky {
        let socket = TcpListener::bind("127.0.0.1:0").unwrap();
        let picky = Picky {
            address: socket.local_addr().unwrap(),
            taken: Arc::default(),
            is_repaired: Arc::default(),
            outage: Arc::default(),
        };
        let outage = picky.outage.clone();
        let taken = picky.taken.clone();
        let is_repaired = picky.is_repaired.clone();
        std::thread::spawn(move || {
            for stream in socket.incoming() {
                let mut reader = BufReader::new(stream.unwrap());
                let mut length = 0;
                loop {
                    let mut line = String::new();
                    if reader.read_line(&mut line).unwrap_or(0) < 3 {
                        break;
                    }
                    if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
                        length = value.trim().parse().unwrap();
                    }
                }
                let mut body = vec![0; length];
                reader.read_exact(&mut body).unwrap();
                let body = String::from_utf8_lossy(&body).into_owned();
                let status = if body.contains("forwarded number") { outage.lock().unwrap().pop() } else { None };
                if let Some(status) = status {
                    let response = format!("HTTP/1.1 {status} No\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
                    reader.get_mut().write_all(response.as_bytes()).unwrap();
                    continue;
                }
                let is_odd = body.contains("forwarded number 1\"")
                    || (body.contains("refused a request") && body.contains("Gone"));
                let is_refused = is_odd && !is_repaired.load(Ordering::Acquire);
                let response = if is_refused {
                    "HTTP/1.1 400 Bad Request\r\ncontent-length: 8\r\nconnection: close\r\n\r\ntoo odd!"
                } else {
                    "HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n"
                };
                reader.get_mut().write_all(response.as_bytes()).unwrap();
                if !is_refused {
                    taken.lock().unwrap().push(body);
                }
            }
        });
        picky
    }

    /// Which of the numbered requests it has taken, in order.
    fn numbers(&self) -> Vec<usize> {
        self.taken
            .lock()
            .unwrap()
            .iter()
            .filter_map(|body| {
                let rest = body.split_once("forwarded number ")?.1;
                rest.split_once('"')?.0.parse().ok()
            })
            .collect()
    }

    #[track_caller]
    fn wait_for(&self, wanted: &[usize]) {
        eventually(&format!("the destination has taken {wanted:?}"), || {
            let numbers = self.numbers();
            if numbers == wanted { Ok(()) } else { Err(numbers) }
        });
    }
}

fn forwarded(process: &OutriggerProcess) -> serde_json::Value {
    let shown = get(process.web, "/api/v1/forward", DEADLINE).unwrap().json().unwrap();
    shown["routes"].as_array().unwrap().iter().find(|route| route["signal"] == "logs").unwrap().clone()
}

#[test]
fn what_a_destination_refuses_for_good_is_kept_and_what_came_later_goes_on() {
    let dir = tempfile::tempdir().unwrap();
    let picky = Picky::start();
    let near = edge(dir.path(), picky.address);
    for number in 0..3 {
        send(&near, number);
    }
    picky.wait_for(&[0, 2]);
    // It outlives the process.
    near.kill().unwrap();
    let near = edge(dir.path(), picky.address);
    let shown = forwarded(&near);
    assert_eq!(shown["kept"], 1, "{shown}");
    assert_eq!(shown["kept_requests"][0]["reason"], "400 Bad Request too odd!");
    picky.is_repaired.store(true, Ordering::Release);
    picky.taken.lock().unwrap().clear();
    let retry = |query: &str| {
        let mut connection = HttpConnection::connect(near.web, DEADLINE).unwrap();
        connection.request("POST", &format!("/api/v1/forward/retry{query}"), &[], &[]).unwrap()
    };
    assert_eq!(retry("?destination=other").status, 400);
    assert_eq!(retry("?destination=central").json().unwrap()["retried"], 1);
    eventually("the kept request is delivered", || picky.numbers().contains(&1) && forwarded(&near)["kept"] == 0);
    assert!(near.terminate(DEADLINE).unwrap().success());
}

#[test]
fn a_damaged_position_has_requests_sent_twice_and_none_skipped() {
    let dir = tempfile::tempdir().unwrap();
    let picky = Picky::start();
    picky.is_repaired.store(true, Ordering::Release);
    let near = edge(dir.path(), picky.address);
    send(&near, 0);
    picky.wait_for(&[0]);
    assert!(near.terminate(DEADLINE).unwrap().success());
    let path = dir.path().join("data/forward/central-logs");
    let mut bytes = std::fs::read(&path).unwrap();
    for byte in &mut bytes {
        *byte ^= 1;
    }
    std::fs::write(&path, bytes).unwrap();
    let near = edge(dir.path(), picky.address);
    picky.wait_for(&[0, 0]);
    assert!(near.printed().contains("the position of a destination was lost"), "{}", near.printed());
    send(&near, 1);
    picky.wait_for(&[0, 0, 1]);
    assert!(near.terminate(DEADLINE).unwrap().success());
}

#[test]
fn the_end_of_an_outage_is_not_taken_for_a_refusal_and_the_reason_for_waiting_is_logged() {
    let dir = tempfile::tempdir().unwrap();
    let picky = Picky::start();
    // It ends just before the empty request that tells an outage from a bad request.
    *picky.outage.lock().unwrap() = vec![502; 6];
    let near = edge(dir.path(), picky.address);
    send(&near, 0);
    picky.wait_for(&[0]);
    assert_eq!(forwarded(&near)["refused"], 0);
    assert!(near.printed().contains("502 Bad Gateway"), "{}", near.printed());
    assert!(near.terminate(DEADLINE).unwrap().success());
}

#[test]
fn a_refused_record_about_a_refusal_causes_no_further_one() {
    let dir = tempfile::tempdir().unwrap();
    let picky = Picky::start();
    picky.outage.lock().unwrap().push(410);
    let near = edge(dir.path(), picky.address);
    send(&near, 0);
    eventually("both requests are kept", || forwarded(&near)["kept"].as_u64().unwrap() >= 2);
    assert_eq!(near.printed().matches("refused a request permanently").count(), 1, "{}", near.printed());
    assert!(near.terminate(DEADLINE).unwrap().success());
}
