//! Load in two forms: as fast as answers come (closed loop), and at given times whatever happens (open loop).
//!
//! In the open loop a response's time counts from the moment its request was due, not from when a sender got round to
//! it, so that a stall is paid for by all requests that it delays.
//!
//! Start at [`closed_loop`] and [`open_loop`].

use bytes::Bytes;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};
use testkit::http_client::HttpConnection;
use testkit::log_load::LogLoad;

use crate::bare_loop::BareLoop;
use testkit::DEADLINE;

/// Requests that are made once and sent in turn, so that making them costs no time of the measurement.
const DISTINCT_BODIES: u64 = 32;
/// Key of field 15 of a request, eight bytes long.
const UNKNOWN_FIELD: u8 = 15 << 3 | 1;
/// Pause before an open loop's first request, for the senders to be ready.
const HEAD_START: Duration = Duration::from_millis(50);
/// Connections that one request may use.
const RECONNECTS_MAX: u32 = 10;

/// Requests ready to be sent.
pub struct Bodies {
    bodies: Vec<Bytes>,
    /// Counts all sendings, of every loop and round.
    numbers: AtomicU64,
}

impl Bodies {
    /// Makes requests of `records` records each, dated to a moment ago.
    pub fn make(records: u64, start: basics::Timestamp) -> Bodies {
        let mut load = LogLoad::new("bench", 1, start);
        Bodies::new((0..DISTINCT_BODIES).map(|_| Bytes::from(load.request(records).body)).collect())
    }

    /// These requests, of which there is at least one.
    pub fn new(bodies: Vec<Bytes>) -> Bodies {
        assert!(!bodies.is_empty(), "a load without requests");
        Bodies { bodies, numbers: AtomicU64::new(0) }
    }

    /// The request for the `index`th sending. Each is another one, or a collector would take it for a retry: a number
    /// stands behind it, in a field that OTLP does not have.
    pub fn get(&self, index: usize) -> Bytes {
        let body = &self.bodies[index % self.bodies.len()];
        let mut numbered = Vec::with_capacity(body.len() + 1 + size_of::<u64>());
        numbered.extend_from_slice(body);
        numbered.push(UNKNOWN_FIELD);
        numbered.extend_from_slice(&self.numbers.fetch_add(1, Ordering::Relaxed).to_le_bytes());
        numbered.into()
    }

    /// Bytes of an average request.
    pub fn mean_bytes(&self) -> u64 {
        let sum: usize = self.bodies.iter().map(Bytes::len).sum();
        (sum / self.bodies.len()) as u64
    }
}

/// Somewhere to send to: a collector or the bare loop. Each sender has its own.
pub trait Target: Send {
    /// Sends one request and waits until it is durable.
    fn send(&mut self, body: &Bytes) -> io::Result<()>;
}

/// A collector, over one connection.
pub struct OverHttp {
    connection: HttpConnection,
    address: SocketAddr,
    path: &'static str,
}

impl OverHttp {
    /// Connects to the OTLP/HTTP port, for logs.
    pub fn connect(address: SocketAddr) -> io::Result<OverHttp> {
        OverHttp::to(address, "/v1/logs")
    }

    /// Connects for requests to `path`.
    pub fn to(address: SocketAddr, path: &'static str) -> io::Result<OverHttp> {
        Ok(OverHttp { connection: HttpConnection::connect(address, DEADLINE)?, address, path })
    }

    /// Like [`Target::send`], but repeats a request that is refused for now, or whose connection the collector has closed.
    pub fn send_until_taken(&mut self, body: &Bytes) -> io::Result<()> {
        use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
        for _ in 0..RECONNECTS_MAX {
            match crate::day::send(&mut self.connection, self.path, body) {
                Err(error) if matches!(error.kind(), BrokenPipe | ConnectionReset | UnexpectedEof) => {
                    eprintln!("bench: connecting to {} again: {error}", self.address);
                    *self = OverHttp::to(self.address, self.path)?;
                }
                outcome => return outcome.map(drop),
            }
        }
        Err(io::Error::other(format!("{} closes every connection", self.address)))
    }
}

/// A sender that repeats a refused request.
pub struct Patient(pub OverHttp);

impl Target for Patient {
    fn send(&mut self, body: &Bytes) -> io::Result<()> {
        self.0.send_until_taken(body)
    }
}

impl Target for OverHttp {
    fn send(&mut self, body: &Bytes) -> io::Result<()> {
        let headers = [("content-type", "application/x-protobuf")];
        let response = self.connection.request("POST", self.path, &headers, body)?;
        if response.status == 200 && response.body.is_empty() {
            return Ok(());
        }
        Err(io::Error::other(format!("the collector answered {}: {}", response.status, response.text())))
    }
}

/// The bare loop.
impl Target for &BareLoop {
    fn send(&mut self, body: &Bytes) -> io::Result<()> {
        self.append_and_wait(body.clone())
    }
}

/// Sends `count` requests over all targets as fast as answers come, and says how long that took.
pub fn closed_loop<T: Target>(targets: Vec<T>, bodies: &Bodies, count: usize) -> io::Result<Duration> {
    let next = AtomicUsize::new(0);
    let begun = Instant::now();
    thread::scope(|scope| {
        let senders: Vec<_> = targets
            .into_iter()
            .map(|mut target| {
                let next = &next;
                scope.spawn(move || -> io::Result<()> {
                    loop {
                        let index = next.fetch_add(1, Ordering::Relaxed);
                        if index >= count {
                            return Ok(());
                        }
                        target.send(&bodies.get(index))?;
                    }
                })
            })
            .collect();
        senders.into_iter().try_for_each(|sender| sender.join().expect("a sender does not panic"))
    })?;
    Ok(begun.elapsed())
}

/// Sends `count` requests, one every `interval`, and returns how long after it was due each was answered.
pub fn open_loop<T: Target>(
    targets: &mut [T],
    bodies: &Bodies,
    count: usize,
    interval: Duration,
) -> io::Result<Vec<Duration>> {
    let next = AtomicUsize::new(0);
    let begun = Instant::now() + HEAD_START;
    thread::scope(|scope| {
        let senders: Vec<_> = targets
            .iter_mut()
            .map(|target| {
                let next = &next;
                scope.spawn(move || -> io::Result<Vec<Duration>> {
                    let mut delays = Vec::new();
                    loop {
                        let index = next.fetch_add(1, Ordering::Relaxed);
                        if index >= count {
                            return Ok(delays);
                        }
                        let due = begun + interval.mul_f64(index as f64);
                        thread::sleep(due.saturating_duration_since(Instant::now()));
                        target.send(&bodies.get(index))?;
                        delays.push(due.elapsed());
                    }
                })
            })
            .collect();
        let mut delays = Vec::with_capacity(count);
        for sender in senders {
            delays.extend(sender.join().expect("a sender does not panic")?);
        }
        Ok(delays)
    })
}
