//! A destination of telemetry and a webhook. Each refuses some of what the witnesses send for now, and some for good.
//!
//! Always true: what they refuse for good is told by the content, so a message that is sent again is refused again.

use super::witnesses::{PUBLISHED, SENT, UNACKNOWLEDGED};
use super::{Endpoints, ask};
use serde_json::json;
use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};
use testkit::eventually;

/// Of this many the last is refused for good.
const REFUSED_EVERY: usize = 7;
/// Of this many requests one is refused for now.
const LATER_EVERY: usize = 50;
/// Longest wait until all that was accepted has come somewhere. After it the losses are counted.
const SETTLED: Duration = Duration::from_secs(90);

type TakenNumbers = Arc<Mutex<BTreeSet<usize>>>;

pub(super) struct Refusers {
    pub(super) destination: SocketAddr,
    webhook: SocketAddr,
    forwarded: TakenNumbers,
    pushed: TakenNumbers,
}

/// Its messages go to the webhook.
pub(super) const TOPIC: &str = "/api/v1/queue/topics/witness";

/// The payload of the message with this number.
pub(super) fn message(number: usize) -> String {
    json!({ "n": number }).to_string()
}

impl Refusers {
    pub(super) fn start() -> Refusers {
        let forwarded = TakenNumbers::default();
        let pushed = TakenNumbers::default();
        Refusers {
            // Records say "witness N", messages {"n": N}.
            destination: serve("witness ", "400 Bad Request", &forwarded),
            webhook: serve("\"n\":", "415 Unsupported Media Type", &pushed),
            forwarded,
            pushed,
        }
    }

    /// Has messages pushed to the webhook.
    pub(super) fn subscribe(&self, endpoints: &Endpoints) {
        let push = json!({ "push": { "url": format!("http://{}/", self.webhook), "timeout_ms": 2_000 }, "backoff_max_ms": 1_000 });
        let calls = [
            ("PUT", TOPIC.to_owned(), "{}".to_owned()),
            ("PUT", format!("{TOPIC}/subscriptions/hook"), push.to_string()),
        ];
        for (method, path, body) in calls {
            let response = ask(endpoints.queue, &endpoints.witness, method, &path, body.as_bytes()).unwrap();
            assert!(response.status < 300, "{path}: {}", response.text());
        }
    }

    /// What was accepted and is neither there nor kept with a reason.
    pub(super) fn lost(&self, endpoints: &Endpoints, dir: &Path) -> Vec<String> {
        let begun = Instant::now();
        eventually("the deliveries have settled", || {
            let lost = self.missing(endpoints, dir);
            (lost.is_empty() || begun.elapsed() > SETTLED).then_some(lost)
        })
    }

    fn missing(&self, endpoints: &Endpoints, dir: &Path) -> Vec<String> {
        let mut lost = Vec::new();
        let get = |at, path: &str| ask(at, &endpoints.witness, "GET", path, b"").unwrap();
        // Each record that was acknowledged is found, once.
        let all = SENT.load(Ordering::Relaxed);
        let found = get(endpoints.web, "/api/v1/logs/export?q=witness&since=1d").text();
        let found: BTreeSet<usize> =
            found.lines().filter_map(|line| number_behind("witness ", line.as_bytes())).collect();
        let unacknowledged = UNACKNOWLEDGED.lock().unwrap().clone();
        let missing = (0..all).filter(|number| !found.contains(number) && !unacknowledged.contains(number));
        lost.extend(missing.map(|number| format!("record {number} is not found")));
        // It came to the destination too, or is kept for it.
        let mut kept = BTreeSet::new();
        for file in fs::read_dir(dir.join("data/forward/moody-logs.refused")).into_iter().flatten() {
            kept.extend(number_behind("witness ", &fs::read(file.unwrap().path()).unwrap()));
        }
        let forwarded = self.forwarded.lock().unwrap().clone();
        let missing = found.iter().filter(|number| !forwarded.contains(number) && !kept.contains(number));
        lost.extend(missing.map(|number| format!("record {number} was not forwarded and is not kept")));
        // Each message arrived at the webhook, or is a dead letter.
        let pushed = self.pushed.lock().unwrap().clone();
        let dead = dead_letters(endpoints);
        let published = PUBLISHED.load(Ordering::Relaxed);
        assert!(dead.len() <= published / REFUSED_EVERY, "the subscription gave up {dead:?}");
        let missing = (0..published).filter(|number| !pushed.contains(number) && !dead.contains(number));
        lost.extend(missing.map(|number| format!("message {number} neither arrived nor is dead")));
        lost
    }
}

/// The numbers of the webhook's dead letters.
fn dead_letters(endpoints: &Endpoints) -> BTreeSet<usize> {
    let path = format!("{TOPIC}/subscriptions/hook/dead-letters");
    let mut numbers = BTreeSet::new();
    let mut from = Some(0);
    while let Some(first) = from {
        let page =
            ask(endpoints.queue, &endpoints.witness, "GET", &format!("{path}?limit=1000&from={first}"), b"").unwrap();
        let page = page.json().unwrap();
        let messages = page["dead_letters"].as_array().unwrap_or_else(|| panic!("{path}: {page}"));
        numbers.extend(messages.iter().filter_map(|message| usize::try_from(message["data"]["n"].as_u64()?).ok()));
        from = if messages.is_empty() { None } else { page["next"].as_u64() };
    }
    numbers
}

/// The number that stands behind a mark.
fn number_behind(mark: &str, bytes: &[u8]) -> Option<usize> {
    let at = bytes.windows(mark.len()).position(|window| window == mark.as_bytes())? + mark.len();
    let digits: Vec<u8> = bytes[at..]
        .iter()
        .skip_while(|byte| **byte == b' ')
        .take_while(|byte| byte.is_ascii_digit())
        .copied()
        .collect();
    String::from_utf8(digits).ok()?.parse().ok()
}

/// Answers POSTs until the test program ends.
fn serve(mark: &'static str, refusal: &'static str, taken: &TakenNumbers) -> SocketAddr {
    let socket = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = socket.local_addr().unwrap();
    let taken = taken.clone();
    let count = Arc::new(AtomicUsize::new(0));
    thread::spawn(move || {
        for stream in socket.incoming() {
            let taken = taken.clone();
            let count = count.clone();
            thread::spawn(move || {
                let stream = stream.unwrap();
                let mut reader = BufReader::new(&stream);
                while respond(&mut reader, mark, refusal, &taken, &count).is_some() {}
            });
        }
    });
    address
}

/// Answers one request; `None` when the other side has gone.
fn respond(
    reader: &mut BufReader<&TcpStream>,
    mark: &str,
    refusal: &str,
    taken: &TakenNumbers,
    count: &AtomicUsize,
) -> Option<()> {
    let mut length = 0;
    loop {
        let mut line = String::new();
        if reader.read_line(&mut line).ok()? == 0 {
            return None;
        }
        if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
            length = value.trim().parse().ok()?;
        }
        if line.trim().is_empty() {
            break;
        }
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body).ok()?;
    let number = number_behind(mark, &body);
    let status = if count.fetch_add(1, Ordering::Relaxed) % LATER_EVERY == LATER_EVERY - 1 {
        "503 Service Unavailable"
    } else if number.is_some_and(|number| number % REFUSED_EVERY == REFUSED_EVERY - 1) {
        refusal
    } else {
        taken.lock().unwrap().extend(number);
        "200 OK"
    };
    let text = format!("HTTP/1.1 {status}\r\ncontent-length: 0\r\nretry-after: 0\r\n\r\n");
    let mut stream: &TcpStream = reader.get_ref();
    stream.write_all(text.as_bytes()).ok()
}
