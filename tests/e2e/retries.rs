//! Senders that send again what they have no response to, while the collector is killed again and again.
//!
//! A sender that has to reconnect also resends its last request, although it was answered. To the collector that looks like a response lost
//! with the process, which a kill alone causes only occasionally.

use crate::endings::{kept_whole, stopped_cleanly};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::Duration;
use testkit::http_client::HttpConnection;
use testkit::log_load::LogLoad;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually, reserve_address};
use tests::environment::rounds;
use tests::senders::{Outcome, SentRequest, start_time};

const SENDERS: u64 = 4;
const RECORDS: u64 = 10;
const PAUSE: Duration = Duration::from_millis(2);

#[test]
fn what_is_sent_again_after_a_kill_is_stored_once() {
    check_kills(2);
}

fn check_kills(kill_count: usize) {
    let dir = tempfile::tempdir().unwrap();
    let target = reserve_address().unwrap();
    let plan = ProcessPlan::in_dir(dir.path()).with_segments("1MiB").with_small_heads();
    let plan = ProcessPlan { otlp_http: Some(target), ..plan };
    let is_over = AtomicBool::new(false);
    let repeated = AtomicU64::new(0);
    let answered: Vec<AtomicU64> = (0..SENDERS).map(|_| AtomicU64::new(0)).collect();
    let (mut process, history) = thread::scope(|scope| {
        let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        let is_over = &is_over;
        let repeated = &repeated;
        let run = |(number, answered)| move || Sender::new(target, number).run(is_over, answered, repeated);
        let senders: Vec<_> = (0..).zip(&answered).map(|sender| scope.spawn(run(sender))).collect();
        for round in 0..kill_count {
            wait_for_responses(&answered);
            thread::sleep(Duration::from_millis(300 + 150 * (round as u64 % 4)));
            process.kill().unwrap();
            process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        }
        wait_for_responses(&answered);
        is_over.store(true, Ordering::Relaxed);
        let history: Vec<_> = senders.into_iter().flat_map(|sender| sender.join().unwrap()).collect();
        (process, history)
    });
    let repeated = repeated.into_inner();
    println!("{} requests, {repeated} of them sent again after they were answered", history.len());
    assert!(repeated >= SENDERS * kill_count as u64 / 2, "{repeated} retries prove nothing");
    kept_whole(&mut process, &history);
    stopped_cleanly(process);
}

/// Waits until the running process has answered each sender. The first response may still be from the process before it.
#[track_caller]
fn wait_for_responses(answered: &[AtomicU64]) {
    for count in answered {
        let wanted = count.load(Ordering::Relaxed) + 2;
        eventually("a sender is answered", || count.load(Ordering::Relaxed) >= wanted);
    }
}

struct Sender {
    target: SocketAddr,
    load: LogLoad,
    connection: Option<HttpConnection>,
    /// The last request that was answered.
    last: Option<Vec<u8>>,
}

impl Sender {
    fn new(target: SocketAddr, number: u64) -> Sender {
        let load = LogLoad::new(&format!("again-s{number}"), number, start_time());
        Sender { target, load, connection: None, last: None }
    }

    /// Sends until it is over; returns what was sent, all of which was answered with yes.
    fn run(mut self, is_over: &AtomicBool, answered: &AtomicU64, repeated: &AtomicU64) -> Vec<SentRequest> {
        let mut sent = Vec::new();
        while !is_over.load(Ordering::Relaxed) {
            let request = self.load.request(RECORDS);
            while !self.send(&request.body, repeated) {
                thread::sleep(PAUSE);
            }
            sent.push(SentRequest {
                source: self.load.source().to_owned(),
                first_record: request.first_record,
                record_count: request.record_count,
                outcome: Outcome::Acknowledged,
            });
            self.last = Some(request.body);
            answered.fetch_add(1, Ordering::Relaxed);
            thread::sleep(PAUSE);
        }
        sent
    }

    /// True when the request was answered with yes.
    fn send(&mut self, body: &[u8], repeated: &AtomicU64) -> bool {
        let open = self.connection.take().filter(HttpConnection::is_open);
        let connection = match open {
            Some(open) => Some(open),
            None => self.connect_again(repeated),
        };
        let Some(mut connection) = connection else { return false };
        let is_taken = is_taken(&mut connection, body);
        self.connection = is_taken.then_some(connection);
        is_taken
    }

    fn connect_again(&mut self, repeated: &AtomicU64) -> Option<HttpConnection> {
        let mut connection = HttpConnection::connect(self.target, DEADLINE).ok()?;
        if let Some(last) = &self.last {
            if !is_taken(&mut connection, last) {
                return None;
            }
            repeated.fetch_add(1, Ordering::Relaxed);
        }
        Some(connection)
    }
}

fn is_taken(connection: &mut HttpConnection, body: &[u8]) -> bool {
    let headers = [("content-type", "application/x-protobuf")];
    connection.request("POST", "/v1/logs", &headers, body).is_ok_and(|response| response.status == 200)
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn what_is_sent_again_after_many_kills_is_stored_once() {
        check_kills(rounds(6, 100));
    }
}
