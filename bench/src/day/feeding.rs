//! Sends a day as fast as answers come, and waits until the collector has come to rest.
//!
//! Senders make the requests that they send, so that a day of any size fits into memory; making them is no work of the
//! collector, and its processor time alone is counted.
//!
//! Start at [`feed`] and [`wait_rest`].

use super::{CONNECTIONS, Day, TIMEOUT};
use crate::process::{FilesOf, head_record_count, process_cpu};
use model::Signal;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};
use testkit::DEADLINE;
use testkit::api_client::{LedgerAccount, ledger};
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::OutriggerProcess;

/// Pause before a request that was turned away is sent again.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// A collector that has changed no file and done no work for so long is at rest.
const QUIET: Duration = Duration::from_secs(5);
/// Pause between two looks at it.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Processor time from one look to the next that is work; less is looking after itself, and answering our looks.
pub(crate) const WORK: Duration = Duration::from_millis(30);
/// How long a machine is woken before it is measured again.
const WAKING: Duration = Duration::from_secs(3);
/// In memory there may remain this share of all records: what the collector logs about itself arrives at any time.
const REST_SHARE: u64 = 1_000;

/// What sending took.
pub(crate) struct Fed {
    pub(super) took: Duration,
    pub(super) cpu_before: Duration,
    /// Processor time of the collector while it was sent to.
    pub(super) cpu: Duration,
    pub(super) requests: u64,
    /// Requests that were turned away with a hint, and sent again.
    pub(super) refused: u64,
}

/// Sends all batches in the order of their numbers, and fails when not all records can be searched afterwards.
pub(crate) fn feed<D: Day>(process: &OutriggerProcess, day: &D) -> io::Result<Fed> {
    let next = AtomicU64::new(0);
    let cpu_before = process_cpu(process.id())?;
    let begun = Instant::now();
    let sent = thread::scope(|scope| {
        let senders: Vec<_> =
            (0..CONNECTIONS).map(|_| scope.spawn(|| send_all(process.otlp_http, day, &next))).collect();
        senders
            .into_iter()
            .map(|sender| sender.join().expect("a sender does not panic"))
            .collect::<io::Result<Vec<_>>>()
    })?;
    let took = begun.elapsed();
    let account = account_at_rest(process, D::SIGNAL)?;
    if account.stored != day.records() {
        let message = format!("{} of {} records can be searched: {account:?}", account.stored, day.records());
        return Err(io::Error::other(message));
    }
    let cpu = process_cpu(process.id())?.saturating_sub(cpu_before);
    let (requests, refused) = sent.into_iter().fold((0, 0), |all, sent| (all.0 + sent.0, all.1 + sent.1));
    Ok(Fed { took, cpu_before, cpu, requests, refused })
}

/// Says how many requests were taken, and how often one was turned away.
fn send_all<D: Day>(address: SocketAddr, day: &D, next: &AtomicU64) -> io::Result<(u64, u64)> {
    let mut connection = HttpConnection::connect(address, DEADLINE)?;
    let mut requests = 0;
    let mut refused = 0;
    loop {
        let number = next.fetch_add(1, Ordering::Relaxed);
        if number >= day.batches() {
            return Ok((requests, refused));
        }
        for body in day.batch(number) {
            refused += send(&mut connection, D::PATH, &body)?;
            requests += 1;
        }
    }
}

/// Sends a request until it is taken, and says how often it was turned away.
pub(crate) fn send(connection: &mut HttpConnection, path: &str, body: &[u8]) -> io::Result<u64> {
    send_to(connection, (path, "application/x-protobuf"), body)
}

/// The path and the content type of a request.
pub(crate) type Route<'r> = (&'r str, &'r str);

/// Like [`send`], in any protocol.
pub(crate) fn send_to(connection: &mut HttpConnection, route: Route<'_>, body: &[u8]) -> io::Result<u64> {
    let (path, media) = route;
    let mut refused = 0;
    loop {
        let response = connection.request("POST", path, &[("content-type", media)], body)?;
        match response.status {
            200 | 204 if response.body.is_empty() || response.text().contains(r#""errors":false"#) => {
                return Ok(refused);
            }
            429 | 503 => {
                refused += 1;
                thread::sleep(RETRY_PAUSE);
            }
            status => return Err(io::Error::other(format!("the collector answered {status}: {}", response.text()))),
        }
    }
}

/// The account of the signal, once nothing is in flight.
fn account_at_rest(process: &OutriggerProcess, signal: Signal) -> io::Result<LedgerAccount> {
    let begun = Instant::now();
    loop {
        let accounts = ledger(process.web, None)?;
        let account =
            accounts.into_iter().find(|account| account.tenant == "default" && account.signal == signal.name());
        match account {
            Some(account) if account.in_flight == 0 => return Ok(account),
            account if begun.elapsed() > TIMEOUT => {
                return Err(io::Error::other(format!("records are still in flight: {account:?}")));
            }
            _ => thread::sleep(POLL_INTERVAL),
        }
    }
}

/// Keeps all processors busy for a moment. A virtual machine that was idle for minutes gets its processors back gradually, so a query in
/// the first second takes twice as long, on any server.
pub(crate) fn wake_machine() {
    let until = Instant::now() + WAKING;
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                while Instant::now() < until {
                    std::hint::spin_loop();
                }
            });
        }
    });
}

/// A collector at rest.
pub(super) struct Rest {
    pub(super) took: Duration,
    /// Processor time that it has used so far.
    pub(super) cpu: Duration,
    pub(super) files: FilesOf,
    /// Records that are not in parts.
    pub(super) head_records: u64,
}

/// Waits until nothing is done any more and next to all records are in parts, or until nothing is done any more and
/// `settle` has passed.
pub(super) fn wait_rest(
    process: &OutriggerProcess,
    signal: Signal,
    dir: &Path,
    settle: Duration,
    records: u64,
) -> io::Result<Rest> {
    let begun = Instant::now();
    let mut files = FilesOf::dir(dir)?;
    let mut cpu = process_cpu(process.id())?;
    let mut busy = Instant::now();
    loop {
        thread::sleep(POLL_INTERVAL);
        let files_now = FilesOf::dir(dir)?;
        let cpu_now = process_cpu(process.id())?;
        if files_now != files || cpu_now.saturating_sub(cpu) >= WORK {
            busy = Instant::now();
        }
        files = files_now;
        cpu = cpu_now;
        let head_records = head_record_count(process, signal)?;
        if busy.elapsed() >= QUIET && (head_records <= records / REST_SHARE || begun.elapsed() >= settle) {
            return Ok(Rest { took: begun.elapsed(), cpu, files, head_records });
        }
        if begun.elapsed() > settle + TIMEOUT {
            return Err(io::Error::other(format!("the collector is still at work after {:?}", begun.elapsed())));
        }
    }
}
