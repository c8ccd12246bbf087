//! Collects records into batches for the uploader.

use super::otlp_file::Signal;
use super::positions::PositionChange;
use basics::{Clock, Timestamp};
use bytes::Bytes;
use collector::client::{Coding, Counts, LearnedTimes, RequestBuilder, deflate, shown_logs};
use indicatif::ProgressBar;
use service::{Shutdown, SystemClock};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;

/// A batch is handed over once it has this size, which bounds the memory of the batches that await upload.
const BATCH_BYTES: usize = 512 * 1024;
/// A smaller batch is handed over at this age, so that the lines of a quiet input are not kept waiting.
const BATCH_AGE: Duration = Duration::from_millis(250);

/// An OTLP request.
pub(super) struct Request {
    /// Compressed with zstd.
    pub(super) body: Bytes,
    pub(super) records: usize,
    /// The signal of a request in JSON that a file had. Translated lines are logs in protobuf.
    pub(super) json_signal: Option<&'static Signal>,
}

/// A request, and what is true once it is acknowledged.
pub(super) struct Batch {
    /// `None` if there are no records.
    pub(super) request: Option<Request>,
    /// Those of followed files that have moved.
    pub(super) positions: Vec<PositionChange>,
    pub(super) counts: Counts,
    /// Why inputs could not be read.
    pub(super) errors: Vec<String>,
    /// The inputs that have ended, by their names.
    pub(super) ended: Vec<(String, LearnedTimes)>,
}

/// Collects records, and hands them to the uploader.
pub(super) struct Batcher {
    pub(super) records: RequestBuilder,
    pub(super) counts: Counts,
    pub(super) errors: Vec<String>,
    /// The inputs that have ended, by their names.
    pub(super) ended: Vec<(String, LearnedTimes)>,
    pub(super) progress: ProgressBar,
    begun: Instant,
    tx: mpsc::Sender<Batch>,
    stop: Shutdown,
}

impl Request {
    /// `None` without records.
    pub(super) fn compressed(body: &[u8], records: usize, json_signal: Option<&'static Signal>) -> Option<Request> {
        if records == 0 {
            return None;
        }
        Some(Request { body: deflate(Coding::Zstd, body)?.into(), records, json_signal })
    }

    /// The times of the records that were made from lines, ascending.
    pub(super) fn times(&self) -> Vec<Timestamp> {
        let request = zstd::decode_all(&*self.body).expect("the batch was compressed here");
        let (records, _) = shown_logs(&[], &request, Arc::new(SystemClock::new())).unwrap_or_default();
        let fields = records.iter().filter_map(|fields| fields.iter().find(|(name, _)| name == "time"));
        let mut times: Vec<Timestamp> = fields.filter_map(|(_, time)| Timestamp::parse_rfc3339(time)).collect();
        times.sort_unstable();
        times
    }
}

impl Batcher {
    pub(super) fn new(tx: mpsc::Sender<Batch>, stop: Shutdown, progress: ProgressBar) -> Batcher {
        Batcher {
            records: builder(),
            counts: Counts::default(),
            errors: Vec::new(),
            ended: Vec::new(),
            progress,
            begun: Instant::now(),
            tx,
            stop,
        }
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.stop.is_requested() || self.tx.is_closed()
    }

    pub(super) fn warn(&self, text: &str) {
        self.progress.suspend(|| eprintln!("warning: {}", service::escape::escaped(text)));
    }

    pub(super) fn is_due(&self) -> bool {
        self.records.bytes() >= BATCH_BYTES || self.begun.elapsed() >= BATCH_AGE
    }

    /// Waits until the uploader takes the batch.
    pub(super) fn hand_over(&mut self, positions: Vec<PositionChange>) {
        let records = std::mem::replace(&mut self.records, builder());
        let count = records.record_count();
        self.send(Request::compressed(&records.finish(), count, None), positions);
        // Lines without a time get the time at which their batch began.
        self.records = builder();
        self.begun = Instant::now();
    }

    /// Like [`Batcher::hand_over`], for a request that is complete already.
    pub(super) fn hand_over_request(&mut self, request: Request) {
        self.send(Some(request), Vec::new());
    }

    fn send(&mut self, request: Option<Request>, positions: Vec<PositionChange>) {
        let batch = Batch {
            request,
            positions,
            counts: std::mem::take(&mut self.counts),
            errors: std::mem::take(&mut self.errors),
            ended: std::mem::take(&mut self.ended),
        };
        basics::ignore_error(self.tx.blocking_send(batch), "the uploader has failed, and says why");
    }
}

fn builder() -> RequestBuilder {
    RequestBuilder::from_stream(SystemClock::new().now())
}
