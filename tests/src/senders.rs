//! Senders that keep a collector busy and remember what they were told. Only [`exporters`] send a request twice.
//!
//! Always true: a request stands in the history before its first byte leaves, so whatever a collector may hold is
//! known here; its outcome changes only when a response was read whole.
//!
//! Start at [`Senders::start`].

pub mod exporters;

use crate::sample_load::SampleLoad;
use crate::span_load::SpanLoad;
use basics::Timestamp;
use parking_lot::Mutex;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use testkit::http_client::HttpConnection;
use testkit::log_load::{IngestRequest, LogLoad};
use testkit::{DEADLINE, eventually};

/// Pause of a sender that could not connect.
const RECONNECT_PAUSE: Duration = Duration::from_millis(5);

/// What a sender was told about a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// Yes, all of it.
    Acknowledged,
    /// No, with this status.
    Refused(u16),
    /// Nothing: no response yet, or the connection broke. The collector may hold it or not.
    Unknown,
}

/// A request that left.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SentRequest {
    /// Who made its records; see [`LogLoad::record_id`].
    pub source: String,
    /// Number of its first record.
    pub first_record: u64,
    /// How many records it holds.
    pub record_count: u64,
    /// What came of it.
    pub outcome: Outcome,
}

/// All requests of all senders, in no particular order. Shared with the checker.
#[derive(Debug, Clone, Default)]
pub struct History {
    requests: Arc<Mutex<Vec<SentRequest>>>,
    repeats: Arc<AtomicUsize>,
}

impl History {
    /// The requests and outcomes as of this moment.
    pub fn so_far(&self) -> Vec<SentRequest> {
        self.requests.lock().clone()
    }

    /// How many requests were acknowledged.
    pub fn acknowledged_count(&self) -> usize {
        self.requests.lock().iter().filter(|request| request.outcome == Outcome::Acknowledged).count()
    }

    /// Waits until `count` more requests are acknowledged, so that a load proves something on a slow machine too.
    #[track_caller]
    pub fn wait_for_more(&self, count: usize) {
        let wanted = self.acknowledged_count() + count;
        eventually(&format!("{wanted} requests are acknowledged"), || self.acknowledged_count() >= wanted);
    }

    /// How often exporters have had to repeat a request.
    pub fn repeat_count(&self) -> usize {
        self.repeats.load(Ordering::Relaxed)
    }

    fn begin(&self, request: SentRequest) -> usize {
        let mut requests = self.requests.lock();
        requests.push(request);
        requests.len() - 1
    }

    fn end(&self, index: usize, outcome: Outcome) {
        if let Some(request) = self.requests.lock().get_mut(index) {
            request.outcome = outcome;
        }
    }
}

/// How a collector is kept busy.
#[derive(Debug, Clone)]
pub struct LoadPlan {
    /// Prefix of the senders' names; must differ from every other load that goes into the same history.
    pub name: String,
    /// Senders at the same time, each on its own connection.
    pub senders: usize,
    /// Records of one request.
    pub records_per_request: u64,
    /// Each sender stops by itself after this many requests.
    pub requests_max: u64,
    /// Pause between a response and the next request.
    pub pause: Duration,
}

/// Running senders. They end when told to, or when each has sent what it was to send.
#[derive(Debug)]
pub struct Senders {
    stopping: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

/// What a sender sends.
#[derive(Debug)]
enum Load {
    Logs(LogLoad),
    Spans(SpanLoad),
    Samples(SampleLoad),
}

impl Load {
    fn source(&self) -> &str {
        match self {
            Load::Logs(load) => load.source(),
            Load::Spans(load) => load.source(),
            Load::Samples(load) => load.source(),
        }
    }

    fn request(&mut self, record_count: u64) -> IngestRequest {
        match self {
            Load::Logs(load) => load.request(record_count),
            Load::Spans(load) => load.request(record_count),
            Load::Samples(load) => load.request(record_count),
        }
    }

    /// Makes the next request. Returns its place in the history, and its body.
    fn begin(&mut self, plan: &LoadPlan, history: &History) -> (usize, Vec<u8>) {
        let IngestRequest { body, first_record, record_count } = self.request(plan.records_per_request);
        let source = self.source().to_owned();
        (history.begin(SentRequest { source, first_record, record_count, outcome: Outcome::Unknown }), body)
    }

    fn send(&self, connection: &mut HttpConnection, body: &[u8]) -> Outcome {
        let (path, content_type, yes) = self.protocol();
        match connection.request("POST", path, &[("content-type", content_type)], body) {
            Ok(response) if response.status == 200 && response.body == yes => Outcome::Acknowledged,
            Ok(response) => Outcome::Refused(response.status),
            Err(_) => Outcome::Unknown,
        }
    }

    /// Where requests go, what they are, and the response that is a yes. One with more in it is a partial success, which no
    /// load of ours earns.
    fn protocol(&self) -> (&'static str, &'static str, &'static [u8]) {
        match self {
            Load::Logs(_) => ("/v1/logs", "application/x-protobuf", b""),
            Load::Spans(_) => ("/v1/traces", "application/json", b"{}"),
            Load::Samples(_) => ("/v1/metrics", "application/json", b"{}"),
        }
    }
}

impl Senders {
    /// Starts sending log records to `target`; what happens is added to `history`.
    pub fn start(target: SocketAddr, plan: &LoadPlan, history: &History) -> Senders {
        Senders::spawn(plan, history, move |number, source, plan, history, stopping| {
            send_all(target, Load::Logs(LogLoad::new(source, number as u64, start_time())), plan, history, stopping);
        })
    }

    /// Starts senders of spans; each request is a trace.
    pub fn start_spans(target: SocketAddr, plan: &LoadPlan, history: &History) -> Senders {
        Senders::spawn(plan, history, move |_, source, plan, history, stopping| {
            send_all(target, Load::Spans(SpanLoad::new(source, start_time())), plan, history, stopping);
        })
    }

    /// Runs `send` on a thread for each sender, with its number and its name.
    fn spawn(
        plan: &LoadPlan,
        history: &History,
        send: impl Fn(usize, &str, &LoadPlan, &History, &AtomicBool) + Clone + Send + 'static,
    ) -> Senders {
        let stopping = Arc::new(AtomicBool::new(false));
        let threads = (0..plan.senders)
            .map(|number| {
                let send = send.clone();
                let plan = plan.clone();
                let history = history.clone();
                let stopping = stopping.clone();
                thread::spawn(move || send(number, &format!("{}-s{number}", plan.name), &plan, &history, &stopping))
            })
            .collect();
        Senders { stopping, threads }
    }

    /// Lets each sender finish the request it is at, and waits for that.
    pub fn stop(self) {
        self.stopping.store(true, Ordering::Relaxed);
        self.join();
    }

    /// True when each has sent all it was to send.
    pub fn are_done(&self) -> bool {
        self.threads.iter().all(JoinHandle::is_finished)
    }

    /// Waits until each has sent all it was to send.
    pub fn join(mut self) {
        for thread in self.threads.drain(..) {
            thread.join().expect("a sender does not panic");
        }
    }
}

/// A test that fails leaves no sender running.
impl Drop for Senders {
    fn drop(&mut self) {
        if thread::panicking() {
            self.stopping.store(true, Ordering::Relaxed);
        }
    }
}

/// A time for records that every collector takes: a minute ago.
pub fn start_time() -> Timestamp {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp::MIN.max(Timestamp::from_seconds(0).saturating_add(now).saturating_sub(Duration::from_secs(60)))
}

fn send_all(target: SocketAddr, mut load: Load, plan: &LoadPlan, history: &History, stopping: &AtomicBool) {
    let mut connection: Option<HttpConnection> = None;
    for _ in 0..plan.requests_max {
        let open = loop {
            if stopping.load(Ordering::Relaxed) {
                return;
            }
            match connection.take().filter(HttpConnection::is_open) {
                Some(open) => break open,
                None => match HttpConnection::connect(target, DEADLINE) {
                    Ok(open) => break open,
                    Err(_) => thread::sleep(RECONNECT_PAUSE),
                },
            }
        };
        let open = connection.insert(open);
        let (index, body) = load.begin(plan, history);
        history.end(index, load.send(open, &body));
        thread::sleep(plan.pause);
    }
}
