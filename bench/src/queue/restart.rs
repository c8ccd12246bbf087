//! How long a queue-bridge takes to come back with ten million messages waiting, and what memory it holds then.

use super::{PAYLOAD_BYTES, http_side};
use crate::harness::load::in_parallel;
use crate::harness::process::process_memory_mib;
use crate::harness::{OURS, Run};
use serde_json::json;
use std::io;
use std::thread;
use std::time::Instant;
use testkit::DEADLINE;
use testkit::http_client::HttpConnection;

const MESSAGES: u64 = 10_000_000;
const BATCH: u16 = 5_000;
const PUBLISHERS: u64 = 2;
/// Room for all of them, and for what is written twice on the way.
const SETTINGS: &str = "  storage: 40GiB\n";
const SUBSCRIPTION: &str = "/api/v1/queue/topics/orders/subscriptions/billing";

pub(super) fn measure(run: &mut Run) -> io::Result<()> {
    let dir = &run.dir().join("restart");
    let messages = run.size(MESSAGES);
    let bridge = http_side::start(dir, SETTINGS)?;
    let message = json!({ "data": "x".repeat(PAYLOAD_BYTES), "content_type": "text/plain" });
    let body = json!({ "messages": vec![message; usize::from(BATCH)] }).to_string();
    let address = bridge.address;
    in_parallel(0..PUBLISHERS, |_| {
        let mut connection = HttpConnection::connect(address, DEADLINE)?;
        let mut left = messages / u64::from(BATCH) / PUBLISHERS;
        while left > 0 {
            let path = "/api/v1/queue/topics/orders/messages/batch";
            let response = connection.request("POST", path, &[], body.as_bytes())?;
            match response.status {
                200 if !response.text().contains("\"error\"") => left -= 1,
                // Faster than the disk moves them on: what a publisher is told to do is to wait.
                200 | 503 => thread::sleep(std::time::Duration::from_millis(50)),
                status => return Err(io::Error::other(format!("answered {status}: {}", response.text()))),
            }
        }
        Ok(())
    })?;
    bridge.kill()?;
    let begun = Instant::now();
    let bridge = http_side::start(dir, SETTINGS)?;
    let mut connection = HttpConnection::connect(bridge.address, DEADLINE)?;
    let response = connection.request("POST", &format!("{SUBSCRIPTION}/pull"), &[], b"{}")?.json()?;
    let seconds = begun.elapsed().as_secs_f64();
    let state = testkit::http_client::get(bridge.address, SUBSCRIPTION, DEADLINE)?.json()?;
    let pulled = response["messages"].as_array().map_or(0, Vec::len);
    let depth = state["depth"].as_u64();
    if pulled == 0 || depth.is_none_or(|depth| depth < messages) {
        return Err(io::Error::other(format!("{pulled} messages pulled, {depth:?} of {messages} are there")));
    }
    let table = run.table(&format!("restart with {messages} messages"));
    table.add("time to the first pull, s", OURS, seconds);
    table.add("memory, MiB", OURS, process_memory_mib(bridge.id())?);
    Ok(())
}
