//! The side that goes through a queue-bridge, over HTTP.

use super::{BATCH, CLIENTS, Side, payload};
use crate::harness::load::in_parallel;
use crate::harness::server::Server;
use crate::queue::http_side;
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
    process: Server,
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
    messages: Vec<IgnoredAny>,
    batch_receipt: Option<&'r str>,
    #[serde(default)]
    unsettled: Vec<SettleResult<'r>>,
}

impl Bridge {
    /// Starts a queue-bridge on the broker at `url`, and creates the subscription.
    pub(super) fn start(dir: &Path, url: &str) -> io::Result<Bridge> {
        let process = http_side::start(dir, &format!("  backend: {{ url: \"{url}\", installation: bench }}\n"))?;
        let bridge = Bridge { process, idle: Mutex::default() };
        bridge.request("PUT", SUBSCRIPTION, "{}")?;
        Ok(bridge)
    }

    pub(super) fn process_id(&self) -> u32 {
        self.process.id()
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

    /// Pulls once, and returns how many messages there were. `pending` is the settlement that the next request carries.
    fn consume_some(&self, count_max: usize, pending: &mut Option<String>) -> io::Result<usize> {
        let settle = pending.take().map(|settlement| format!(r#","settle":[{settlement}]"#)).unwrap_or_default();
        let pull = format!(r#"{{"max_messages":{count_max},"wait_ms":1000{settle}}}"#);
        let response = self.request("POST", &format!("{SUBSCRIPTION}/pull"), &pull)?;
        let PullResponse { messages, batch_receipt, unsettled } = serde_json::from_slice(&response.body)?;
        check_settled(&unsettled)?;
        *pending = batch_receipt.map(ack);
        Ok(messages.len())
    }

    fn settle(&self, settlements: &str) -> io::Result<()> {
        let response = self.request("POST", &format!("{SUBSCRIPTION}/settle"), &format!("[{settlements}]"))?;
        let Results::<SettleResult<'_>> { results } = serde_json::from_slice(&response.body)?;
        check_settled(&results)
    }

    /// Lets one pull take several messages of a key.
    pub(super) fn allow_runs(&self) -> io::Result<()> {
        self.request("PUT", SUBSCRIPTION, r#"{"ordering":"runs"}"#).map(drop)
    }

    /// Publishes messages that have three ordering keys in turn.
    pub(super) fn publish_with_keys(&self, count: usize) -> io::Result<()> {
        let messages = (0..BATCH).map(|number| format!(r#"{{"ordering_key":"{}","data":{}}}"#, number % 3, payload()));
        self.publish_batches(&Vec::from_iter(messages), count / BATCH)
    }

    fn publish_batches(&self, messages: &[String], times: usize) -> io::Result<()> {
        let body = format!(r#"{{"messages":[{}]}}"#, messages.join(","));
        for _ in 0..times {
            let response = self.request("POST", "/messages/batch", &body)?;
            serde_json::from_slice::<Results<StoredMessage>>(&response.body)?;
        }
        Ok(())
    }
}

fn ack(receipt: &str) -> String {
    format!(r#"{{"receipt":"{receipt}","action":"ack"}}"#)
}

fn check_settled(results: &[SettleResult<'_>]) -> io::Result<()> {
    match results.iter().find(|settled| settled.result != "done") {
        Some(failed) => Err(io::Error::other(format!("an acknowledgement got {}", failed.result))),
        None => Ok(()),
    }
}

impl Side for Bridge {
    fn publish(&self, count: usize, batch: usize) -> io::Result<()> {
        if batch == 1 {
            return (0..count).try_for_each(|_| self.request("POST", "/messages", &payload()).map(drop));
        }
        self.publish_batches(&vec![format!(r#"{{"data":{}}}"#, payload()); batch], count / batch)
    }

    fn consume(&self, count: usize) -> io::Result<()> {
        let unclaimed = AtomicUsize::new(count);
        in_parallel(0..CLIENTS, |_| {
            // A consumer asks only for messages that no other one will, so that none waits at the end.
            let claim = |left: usize| (left > 0).then(|| left.saturating_sub(BATCH / CLIENTS));
            let mut pending = None;
            while let Ok(left) = unclaimed.try_update(Ordering::Relaxed, Ordering::Relaxed, claim) {
                let mut claimed = left.min(BATCH / CLIENTS);
                while claimed > 0 {
                    claimed -= self.consume_some(claimed, &mut pending)?;
                }
            }
            pending.map_or(Ok(()), |settlement| self.settle(&settlement))
        })?;
        Ok(())
    }
}
