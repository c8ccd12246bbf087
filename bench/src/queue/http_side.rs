//! A queue-bridge as a process of its own, spoken to over HTTP.

use super::{OUTSTANDING, PAYLOAD_BYTES, ROUND, Speed};
use crate::process::process_cpu;
use std::fs::{self, File};
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::binary_path;
use testkit::{DEADLINE, reserve_address};

/// Longest wait until it is ready.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Ends with the measurement.
pub(crate) struct HttpSide {
    process: Child,
    pub(crate) address: SocketAddr,
}

impl Drop for HttpSide {
    fn drop(&mut self) {
        basics::ignore_error(self.process.kill(), "it has ended already");
        basics::ignore_error(self.process.wait(), "it has been waited for already");
    }
}

impl HttpSide {
    /// Starts one with its files in `dir`. `more` are lines below `queue:`, indented by two.
    pub(crate) fn start(dir: &Path, more: &str) -> io::Result<HttpSide> {
        HttpSide::start_binary(&binary_path(), dir, more)
    }

    /// Like [`HttpSide::start`], with another build.
    pub(crate) fn start_binary(binary: &Path, dir: &Path, more: &str) -> io::Result<HttpSide> {
        fs::create_dir_all(dir)?;
        let address = reserve_address()?;
        let config = dir.join("outrigger.yaml");
        let data = dir.join("data");
        let text = format!("data_dir: {}\nqueue:\n  http: {{ listen: \"{address}\" }}\n{more}", data.display());
        fs::write(&config, text)?;
        let log = File::create(dir.join("log"))?;
        let mut command = Command::new(binary);
        command.args(["queue-bridge", "--config"]).arg(&config).stdin(Stdio::null());
        let process = command.stdout(log.try_clone()?).stderr(log).spawn()?;
        let side = HttpSide { process, address };
        let begun = Instant::now();
        while !get(address, "/readyz", DEADLINE).is_ok_and(|response| response.status == 200) {
            if begun.elapsed() > TIMEOUT {
                let printed = fs::read_to_string(dir.join("log"))?;
                return Err(io::Error::other(format!("the queue-bridge does not become ready:\n{printed}")));
            }
            thread::sleep(Duration::from_millis(20));
        }
        Ok(side)
    }

    pub(crate) fn process_id(&self) -> u32 {
        self.process.id()
    }

    /// Publishes for a round, and measures what it costs.
    pub(super) fn publishes(&self) -> io::Result<Speed> {
        let begun = Instant::now();
        let cpu = process_cpu(self.process.id())?;
        let count = self.publish_for_a_round(begun)?;
        Ok(Speed::new(count, begun, process_cpu(self.process.id())?.saturating_sub(cpu)))
    }

    /// Publishes over all connections, one message in each request, and tells how many there were.
    fn publish_for_a_round(&self, begun: Instant) -> io::Result<u64> {
        let connections = (0..OUTSTANDING)
            .map(|_| HttpConnection::connect(self.address, DEADLINE))
            .collect::<io::Result<Vec<_>>>()?;
        thread::scope(|scope| {
            let publishers: Vec<_> = connections
                .into_iter()
                .map(|connection| scope.spawn(move || publish_for_a_round(connection, begun)))
                .collect();
            let counts = publishers
                .into_iter()
                .map(|publisher| publisher.join().map_err(|_| io::Error::other("a publisher panicked"))?);
            counts.sum::<io::Result<u64>>()
        })
    }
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
