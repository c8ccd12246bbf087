//! Callers that do nothing unusual, ten times a second, and note how long they wait.

use super::refusers::{TOPIC, message};
use super::{Endpoints, ask_on};
use serde_json::json;
use std::fmt;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use testkit::http_client::HttpConnection;

const RHYTHM: Duration = Duration::from_millis(100);
/// Who waits longer than this was not served.
const WAIT_MAX: Duration = Duration::from_secs(10);

const NAMES: [&str; 5] = ["otlp", "health", "search", "cache", "queue"];

#[derive(Debug, Default, Clone)]
struct Waits {
    worst: Duration,
    failures: Vec<String>,
}

/// What all of them saw in some time.
pub(super) struct Observations([Waits; NAMES.len()]);

pub(super) struct Witnesses {
    waits: Arc<[Mutex<Waits>; NAMES.len()]>,
    is_over: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

/// Records that the witness of OTLP has sent, of all tests of this process.
pub(super) static SENT: AtomicUsize = AtomicUsize::new(0);

/// The numbers of those that were not acknowledged. They count as failures of the witness, not as lost.
pub(super) static UNACKNOWLEDGED: Mutex<Vec<usize>> = Mutex::new(Vec::new());

/// Messages that the witness of the queue has published.
pub(super) static PUBLISHED: AtomicUsize = AtomicUsize::new(0);

impl Witnesses {
    pub(super) fn begin(endpoints: &Endpoints) -> Witnesses {
        let waits: Arc<[Mutex<Waits>; NAMES.len()]> = Arc::default();
        let is_over = Arc::new(AtomicBool::new(false));
        let threads = (0..NAMES.len()).map(|number| {
            let endpoints = endpoints.clone();
            let waits = waits.clone();
            let is_over = is_over.clone();
            thread::spawn(move || {
                while !is_over.load(Ordering::Acquire) {
                    let begun = Instant::now();
                    let outcome = call(number, &endpoints);
                    let took = begun.elapsed();
                    let mut waits = waits[number].lock().unwrap();
                    waits.worst = waits.worst.max(took);
                    if let Err(error) = outcome {
                        waits.failures.push(format!("{} after {} ms: {error}", NAMES[number], took.as_millis()));
                    }
                    drop(waits);
                    thread::sleep(RHYTHM.saturating_sub(took));
                }
            })
        });
        let threads = threads.collect();
        Witnesses { waits, is_over, threads }
    }

    /// What was seen since the last call. Who waits at this moment is noted when it has its response.
    pub(super) fn take(&self) -> Observations {
        Observations(std::array::from_fn(|number| std::mem::take(&mut *self.waits[number].lock().unwrap())))
    }

    /// Waits for the calls that are under way, and returns what they saw.
    pub(super) fn end(mut self) -> Observations {
        self.is_over.store(true, Ordering::Release);
        for thread in self.threads.drain(..) {
            thread.join().unwrap();
        }
        self.take()
    }
}

impl Observations {
    pub(super) fn worst_ms(&self) -> u128 {
        self.0.iter().map(|waits| waits.worst.as_millis()).max().unwrap_or_default()
    }

    pub(super) fn unanswered(&self) -> Vec<String> {
        self.0.iter().flat_map(|waits| waits.failures.iter().take(3).cloned()).collect()
    }
}

impl fmt::Display for Observations {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, waits) in NAMES.iter().zip(&self.0) {
            write!(out, "{name} {:>5} ms", waits.worst.as_millis())?;
            match waits.failures.len() {
                0 => write!(out, "  ")?,
                failures => write!(out, " ({failures} failed)  ")?,
            }
        }
        Ok(())
    }
}

/// One call on a connection of its own, as a new client makes it.
fn call(number: usize, endpoints: &Endpoints) -> io::Result<()> {
    let http = |at, method, path: &str, body: &str| {
        let response = reconnecting(|| {
            ask_on(&mut HttpConnection::connect(at, WAIT_MAX)?, &endpoints.witness, method, path, body.as_bytes())
        })?;
        match response.status {
            200..=299 => Ok(()),
            status => Err(io::Error::other(format!("{status} {}", response.text()))),
        }
    };
    match number {
        0 => {
            let sent = SENT.fetch_add(1, Ordering::Relaxed);
            let record = json!({ "body": { "stringValue": format!("witness {sent}") } });
            let body = json!({ "resourceLogs": [{ "scopeLogs": [{ "logRecords": [record] }] }] });
            http(endpoints.otlp_http, "POST", "/v1/logs", &body.to_string())
                .inspect_err(|_| UNACKNOWLEDGED.lock().unwrap().push(sent))
        }
        1 => http(endpoints.web, "GET", "/healthz", ""),
        2 => http(endpoints.web, "GET", "/api/v1/logs/search?q=witness&limit=5", ""),
        3 => reconnecting(|| cache(endpoints)),
        _ => http(
            endpoints.queue,
            "POST",
            &format!("{TOPIC}/messages"),
            &message(PUBLISHED.fetch_add(1, Ordering::Relaxed)),
        ),
    }
}

/// Connects again, twice at most, when a connection is closed without a response; that time counts as waiting. Witnesses and
/// attackers have one address, so a witness that has not sent its first byte yet cannot be told from a flood of silent connections.
fn reconnecting<T>(call: impl Fn() -> io::Result<T>) -> io::Result<T> {
    use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
    for _ in 0..2 {
        match call() {
            Err(error) if matches!(error.kind(), BrokenPipe | ConnectionReset | UnexpectedEof) => thread::sleep(RHYTHM),
            outcome => return outcome,
        }
    }
    call()
}

fn cache(endpoints: &Endpoints) -> io::Result<()> {
    let mut stream = TcpStream::connect_timeout(&endpoints.cache, WAIT_MAX)?;
    stream.set_read_timeout(Some(WAIT_MAX))?;
    let token = &endpoints.witness;
    write!(stream, "*2\r\n$4\r\nAUTH\r\n${}\r\n{token}\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n", token.len())?;
    let mut response = Vec::new();
    let want = b"+OK\r\n$-1\r\n";
    while response.len() < want.len() {
        let mut bytes = [0; 64];
        match stream.read(&mut bytes)? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            count => response.extend_from_slice(&bytes[..count]),
        }
    }
    if response == want { Ok(()) } else { Err(io::Error::other(String::from_utf8_lossy(&response).into_owned())) }
}
