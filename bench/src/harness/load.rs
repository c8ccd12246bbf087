//! Sends telemetry: as fast as responses come ([`send_all`]), or at fixed times whatever happens ([`open_loop`]).
//!
//! Start at [`Sender`].

use super::waiting::{TIMEOUT, wait_until};
use model::Signal;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};
use testkit::api_client::ledger;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::OutriggerProcess;

pub(crate) const PROTOBUF: Headers = &[("content-type", "application/x-protobuf")];
pub(crate) const JSON: Headers = &[("content-type", "application/json")];
pub(crate) const OTLP_LOGS: Route = Route { path: "/v1/logs", headers: PROTOBUF };
pub(crate) const OTLP_TRACES: Route = Route { path: "/v1/traces", headers: PROTOBUF };
pub(crate) const REMOTE_WRITE: Route = Route {
    path: "/api/v1/write",
    headers: &[
        ("content-type", "application/x-protobuf"),
        ("content-encoding", "snappy"),
        ("x-prometheus-remote-write-version", "0.1.0"),
    ],
};

/// The connections of [`send_all`].
const CONNECTIONS: usize = 4;
/// The pause before a refused request is sent again.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// Connections that one request may use.
const RECONNECTS_MAX: u32 = 10;
/// Pause before an open loop's first request, for the senders to be ready.
const HEAD_START: Duration = Duration::from_millis(50);

pub(crate) type Headers = &'static [(&'static str, &'static str)];

/// Where a server takes the requests of one protocol.
#[derive(Clone, Copy)]
pub(crate) struct Route {
    pub(crate) path: &'static str,
    pub(crate) headers: Headers,
}

/// Records in batches. Any batch can be made from its number alone, so data of any size fits into memory.
pub(crate) trait Batches: Sync {
    const SIGNAL: Signal;
    const ROUTE: Route;

    /// The first moment.
    fn start(&self) -> basics::Timestamp;
    /// All records.
    fn records(&self) -> u64;
    /// How many batches there are.
    fn batches(&self) -> u64;
    /// The requests of a batch, which are sent one after the other.
    fn batch(&self, number: u64) -> Vec<Vec<u8>>;
}

/// One connection to a server that takes telemetry.
pub(crate) struct Sender {
    address: SocketAddr,
    connection: HttpConnection,
}

impl Sender {
    pub(crate) fn connect(address: SocketAddr) -> io::Result<Sender> {
        Ok(Sender { address, connection: HttpConnection::connect(address, TIMEOUT)? })
    }

    /// Sends a request until it is accepted. Like a real sender, it retries after overload and after a closed connection.
    pub(crate) fn send(&mut self, route: Route, body: &[u8]) -> io::Result<()> {
        let mut reconnects = 0;
        loop {
            // VictoriaLogs and VictoriaMetrics close connections after about two minutes.
            if !self.connection.is_open() {
                *self = Sender::connect(self.address)?;
            }
            let response = match self.connection.request("POST", route.path, route.headers, body) {
                Err(error) if is_closed(&error) && reconnects < RECONNECTS_MAX => {
                    eprintln!("bench: connecting to {} again: {error}", self.address);
                    reconnects += 1;
                    *self = Sender::connect(self.address)?;
                    continue;
                }
                outcome => outcome?,
            };
            let text = response.text();
            let is_whole_success = matches!(text.as_str(), "" | "{}") || text.contains(r#""errors":false"#);
            match response.status {
                200 | 204 if is_whole_success => return Ok(()),
                429 | 503 => thread::sleep(RETRY_PAUSE),
                status => return Err(io::Error::other(format!("{} returned {status}: {text}", route.path))),
            }
        }
    }
}

/// Runs `work` for each input on a thread of its own, and returns the results in the order of the inputs.
pub(crate) fn in_parallel<I: Send, T: Send>(
    inputs: impl IntoIterator<Item = I>,
    work: impl Fn(I) -> io::Result<T> + Sync,
) -> io::Result<Vec<T>> {
    thread::scope(|scope| {
        let threads: Vec<_> = inputs.into_iter().map(|input| scope.spawn(|| work(input))).collect();
        threads.into_iter().map(|thread| thread.join().expect("a client does not panic")).collect()
    })
}

/// Calls `send` with each number below `count`, in order and over four connections, as fast as responses come.
pub(crate) fn send_all(
    address: SocketAddr,
    count: u64,
    send: impl Fn(&mut Sender, u64) -> io::Result<()> + Sync,
) -> io::Result<()> {
    let next = AtomicU64::new(0);
    in_parallel(0..CONNECTIONS, |_| {
        let mut sender = Sender::connect(address)?;
        loop {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= count {
                return Ok(());
            }
            send(&mut sender, number)?;
        }
    })?;
    Ok(())
}

/// Sends all batches to a collector, and fails unless it then has exactly their records.
pub(crate) fn feed<B: Batches>(process: &OutriggerProcess, all: &B) -> io::Result<()> {
    send_all(process.otlp_http, all.batches(), |sender, number| {
        for body in all.batch(number) {
            sender.send(B::ROUTE, &body)?;
        }
        Ok(())
    })?;
    wait_until("the last requests to be stored", || {
        let accounts = ledger(process.web, None)?;
        match accounts.iter().find(|account| account.tenant == "default" && account.signal == B::SIGNAL.name()) {
            Some(account) if account.in_flight > 0 => Ok(false),
            Some(account) if account.stored == all.records() => Ok(true),
            account => Err(io::Error::other(format!("{} records were sent, but it has {account:?}", all.records()))),
        }
    })
}

/// Sends `count` requests, one every `interval`, each by the next free client.
///
/// Returns how long after it was due each request was answered, so that a stall counts for all the requests that it delays.
pub(crate) fn open_loop<C: Send>(
    clients: Vec<C>,
    count: u32,
    interval: Duration,
    send: impl Fn(&mut C, u32) -> io::Result<()> + Sync,
) -> io::Result<Vec<Duration>> {
    let next = AtomicU32::new(0);
    let begun = Instant::now() + HEAD_START;
    let delays = in_parallel(clients, |mut client| {
        let mut delays = Vec::new();
        loop {
            let number = next.fetch_add(1, Ordering::Relaxed);
            if number >= count {
                return Ok(delays);
            }
            let due = begun + interval * number;
            thread::sleep(due.saturating_duration_since(Instant::now()));
            send(&mut client, number)?;
            delays.push(due.elapsed());
        }
    })?;
    Ok(delays.concat())
}

fn is_closed(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::BrokenPipe | ErrorKind::ConnectionReset | ErrorKind::UnexpectedEof)
}
