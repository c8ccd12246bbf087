//! A queue-bridge as a process of its own, spoken to over HTTP.

use super::{OUTSTANDING, PAYLOAD_BYTES, ROUND, Speed};
use crate::harness::load::in_parallel;
use crate::harness::process::with_cpu;
use crate::harness::server::{Readiness, Server, service_command};
use std::io;
use std::path::Path;
use std::time::Instant;
use testkit::http_client::HttpConnection;
use testkit::{DEADLINE, reserve_address};

/// Starts a queue-bridge with its files in `dir`. `more` are lines below `queue:`, indented by two.
pub(crate) fn start(dir: &Path, more: &str) -> io::Result<Server> {
    let address = reserve_address()?;
    let config = format!("queue:\n  http: {{ listen: \"{address}\" }}\n{more}");
    Server::start(&mut service_command("queue-bridge", &config, dir)?, dir, address, Readiness::Path("/readyz"))
}

/// Publishes for a round over all connections, with one message in each request.
pub(super) fn publishes(bridge: &Server) -> io::Result<Speed> {
    let begun = Instant::now();
    let (counts, cpu) = with_cpu(bridge.id(), || {
        in_parallel(0..OUTSTANDING, |_| publish_for_a_round(HttpConnection::connect(bridge.address, DEADLINE)?, begun))
    })?;
    Ok(Speed::new(counts.iter().sum(), begun, cpu))
}

fn publish_for_a_round(mut connection: HttpConnection, begun: Instant) -> io::Result<u64> {
    let body = [b'x'; PAYLOAD_BYTES];
    let headers = [("content-type", "text/plain")];
    let mut count = 0;
    while begun.elapsed() < ROUND {
        let response = connection.request("POST", "/api/v1/queue/topics/orders/messages", &headers, &body)?;
        if response.status != 201 {
            return Err(io::Error::other(format!(
                "the queue-bridge answered {}: {}",
                response.status,
                response.text()
            )));
        }
        count += 1;
    }
    Ok(count)
}
