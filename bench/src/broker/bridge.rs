//! The side that goes through a queue-bridge, over HTTP.

use super::{BATCH, CLIENTS, Side, payload, side_by_side};
use crate::queue::http_side::HttpSide;
use parking_lot::Mutex;
use serde::Deserialize;
use serde::de::IgnoredAny;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, HttpResponse};

const TOPIC: &str = "/api/v1/queue/topics/orders";
const SUBSCRIPTION: &str = "/subscriptions/billing";

pub(super) struct Bridge {
    process: HttpSide,
    idle: Mutex<Vec<HttpConnection>>,
}

#[derive(Deserialize)]
struct Results<R> {
    results: Vec<R>,
}

/// A refused message has no sequence, and fails to parse.
#[derive(Deserialize)]
struct StoredMessage {
    #[serde(rename = "sequence")]
    _sequence: IgnoredAny,
}

#[derive(Deserialize)]
struct SettleResult<'r> {
    result: &'r str,
}

#[derive(Deserialize)]
struct PullResponse<'r> {
    #[serde(borrow)]
    messages: Vec<LeasedMessage<'r>>,
}

#[derive(Deserialize)]
struct LeasedMessage<'r> {
    receipt: &'r str,
}

impl Bridge {
    /// Starts a queue-bridge on the broker at `url`, and creates the subscription.
    pub(super) fn start(dir: &Path, url: &str) -> io::Result<Bridge> {
        let process = HttpSide::start(dir, &format!("  backend: {{ url: \"{url}\" }}\n"))?;
        let bridge = Bridge { process, idle: Mutex::default() };
        bridge.request("PUT", SUBSCRIPTION, "{}")?;
        Ok(bridge)
    }

    pub(super) fn process_id(&self) -> u32 {
        self.process.process_id()
    }

    /// The messages that the subscription reports as waiting.
    pub(super) fn depth(&self) -> io::Result<u64> {
        let subscription = self.request("GET", SUBSCRIPTION, "")?.json()?;
        subscription["depth"].as_u64().ok_or_else(|| io::Error::other(format!("no depth in {subscription}")))
    }

    fn request(&self, method: &str, path: &str, body: &str) -> io::Result<HttpResponse> {
        let idle = self.idle.lock().pop().filter(HttpConnection::is_open);
        let mut connection = idle.map_or_else(|| HttpConnection::connect(self.process.address, DEADLINE), Ok)?;
        let headers = [("content-type", "application/json")];
        let response = connection.request(method, &format!("{TOPIC}{path}"), &headers, body.as_bytes())?;
        self.idle.lock().push(connection);
        if response.status >= 300 {
            return Err(io::Error::other(format!("{method} {path} got {}: {}", response.status, response.text())));
        }
        Ok(response)
    }

    /// Pulls and settles once, and returns how many messages there were.
    fn consume_some(&self, count_max: usize) -> io::Result<usize> {
        let pull = format!(r#"{{"max_messages":{count_max},"wait_ms":1000}}"#);
        let response = self.request("POST", &format!("{SUBSCRIPTION}/pull"), &pull)?;
        let PullResponse { messages } = serde_json::from_slice(&response.body)?;
        if messages.is_empty() {
            return Ok(0);
        }
        let ack = |message: &LeasedMessage<'_>| format!(r#"{{"receipt":"{}","action":"ack"}}"#, message.receipt);
        let acks = format!("[{}]", Vec::from_iter(messages.iter().map(ack)).join(","));
        let response = self.request("POST", &format!("{SUBSCRIPTION}/settle"), &acks)?;
        let Results::<SettleResult<'_>> { results } = serde_json::from_slice(&response.body)?;
        match results.iter().find(|settled| settled.result != "done") {
            Some(failed) => Err(io::Error::other(format!("an acknowledgement got {}", failed.result))),
            None => Ok(messages.len()),
        }
    }
}

impl Side for Bridge {
    fn publish(&self, count: usize, batch: usize) -> io::Result<()> {
        if batch == 1 {
            return (0..count).try_for_each(|_| self.request("POST", "/messages", &payload()).map(drop));
        }
        let body = format!(r#"{{"messages":[{}]}}"#, vec![format!(r#"{{"data":{}}}"#, payload()); batch].join(","));
        for _ in 0..count / batch {
            let response = self.request("POST", "/messages/batch", &body)?;
            serde_json::from_slice::<Results<StoredMessage>>(&response.body)?;
        }
        Ok(())
    }

    fn consume(&self, count: usize) -> io::Result<()> {
        let unclaimed = AtomicUsize::new(count);
        side_by_side(|| {
            // A consumer asks only for messages that no other one will, so that none waits at the end.
            let claim = |left: usize| (left > 0).then(|| left.saturating_sub(BATCH / CLIENTS));
            while let Ok(left) = unclaimed.fetch_update(Ordering::Relaxed, Ordering::Relaxed, claim) {
                let mut claimed = left.min(BATCH / CLIENTS);
                while claimed > 0 {
                    claimed -= self.consume_some(claimed)?;
                }
            }
            Ok(())
        })
    }
}
