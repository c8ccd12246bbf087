//! Senders that behave like exporters behind a load balancer: they repeat a request, at one collector after the other, until
//! it is acknowledged.
//!
//! Start at [`Senders::start_exporters`].

use super::{History, Load, LoadPlan, Outcome, Senders, start_time};
use crate::sample_load::SampleLoad;
use crate::span_load::SpanLoad;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};
use testkit::http_client::HttpConnection;
use testkit::log_load::LogLoad;

/// The balancer closes a connection after this many requests.
const REQUESTS_PER_CONNECTION: u64 = 5;
/// The pause before a request is repeated.
const RETRY_PAUSE: Duration = Duration::from_millis(20);
/// An exporter gives a request up after this time, and ends.
const RETRY_TIME_MAX: Duration = Duration::from_secs(90);
/// The statuses after which OTLP repeats a request.
const RETRYABLE: [u16; 4] = [429, 502, 503, 504];

/// Opens a connection. Consecutive numbers must lead to different collectors.
pub type Balancer = Arc<dyn Fn(usize) -> io::Result<HttpConnection> + Send + Sync>;

/// What exporters send.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExportedData {
    /// Log records.
    Logs,
    /// Spans.
    Spans,
    /// Samples.
    Samples,
}

impl ExportedData {
    /// All of them.
    pub const ALL: [ExportedData; 3] = [ExportedData::Logs, ExportedData::Spans, ExportedData::Samples];
}

impl Senders {
    /// Starts exporters, each at another collector.
    pub fn start_exporters(balancer: &Balancer, what: ExportedData, plan: &LoadPlan, history: &History) -> Senders {
        let balancer = balancer.clone();
        Senders::spawn(plan, history, move |number, source, plan, history, stopping| {
            let load = match what {
                ExportedData::Logs => Load::Logs(LogLoad::new(source, number as u64, start_time())),
                ExportedData::Spans => Load::Spans(SpanLoad::new(source, start_time())),
                ExportedData::Samples => Load::Samples(SampleLoad::new(source, start_time())),
            };
            export_all((&balancer, number), load, plan, history, stopping);
        })
    }
}

fn export_all(route: (&Balancer, usize), mut load: Load, plan: &LoadPlan, history: &History, stopping: &AtomicBool) {
    let (balancer, mut turn) = route;
    let mut connection = None;
    for number in (1..=plan.requests_max).take_while(|_| !stopping.load(Ordering::Relaxed)) {
        let (index, body) = load.begin(plan, history);
        let begun = Instant::now();
        loop {
            if connection.is_none() {
                connection = balancer(turn).ok();
                turn += 1;
            }
            let outcome = connection.as_mut().map_or(Outcome::Unknown, |open| load.send(open, &body));
            let is_final = match outcome {
                Outcome::Acknowledged => true,
                Outcome::Refused(status) => !RETRYABLE.contains(&status),
                Outcome::Unknown => false,
            };
            connection.take_if(|open| !is_final || !open.is_open() || number % REQUESTS_PER_CONNECTION == 0);
            if is_final {
                history.end(index, outcome);
                break;
            } else if begun.elapsed() > RETRY_TIME_MAX {
                return;
            }
            history.repeats.fetch_add(1, Ordering::Relaxed);
            thread::sleep(RETRY_PAUSE);
        }
        thread::sleep(plan.pause);
    }
}
