//! Files of OTLP requests in JSON, as the file exporter of the OpenTelemetry Collector writes them.
//!
//! Always true: a record is sent with the bytes that it has in the file. A request is parsed only to find its signal, to count its
//! records, and to divide it if it is large.

mod divide;

use super::batch::{Batcher, Request};
use super::unpack::unpack_text;
use serde_json::value::RawValue;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

/// The first key of a file is within this many bytes, however it is indented.
const START_BYTES: u64 = 256;
/// A request is read whole before it is divided, so a longer one is refused.
const REQUEST_MIB_MAX: usize = 256;

/// What differs between logs, spans and metrics.
#[derive(Debug)]
pub(super) struct Signal {
    pub(super) path: &'static str,
    /// The field of the response that counts rejected records.
    pub(super) rejected_key: &'static str,
    /// The lists that lead from a request to its records. `*` stands for the type of a metric.
    keys: &'static [&'static str],
}

const SIGNALS: [Signal; 3] = [
    Signal { path: "/v1/logs", rejected_key: "rejectedLogRecords", keys: &["resourceLogs", "scopeLogs", "logRecords"] },
    Signal { path: "/v1/traces", rejected_key: "rejectedSpans", keys: &["resourceSpans", "scopeSpans", "spans"] },
    Signal {
        path: "/v1/metrics",
        rejected_key: "rejectedDataPoints",
        keys: &["resourceMetrics", "scopeMetrics", "metrics", "*", "dataPoints"],
    },
];

/// Whether a regular file begins with a request.
pub(super) fn has_requests(path: &Path) -> bool {
    if !path.is_file() {
        return false;
    }
    let mut start = Vec::new();
    let opened = File::open(path).and_then(unpack_text);
    if opened.and_then(|text| text.content.take(START_BYTES).read_to_end(&mut start)).is_err() {
        return false;
    }
    start.retain(|byte| !byte.is_ascii_whitespace());
    SIGNALS.iter().any(|signal| start.starts_with(format!("{{\"{}\":[", signal.keys[0]).as_bytes()))
}

/// Hands over each request of a file, until its end or the stop.
///
/// # Errors
/// When the file cannot be read, or has anything but requests. Those before the error are sent.
pub(super) fn read(path: &Path, out: &mut Batcher) -> io::Result<()> {
    let text = unpack_text(out.progress.wrap_read(File::open(path)?))?.content;
    let request_bytes = Cell::new(0);
    let text = LimitedRequests { text, request_bytes: &request_bytes };
    let requests = serde_json::Deserializer::from_reader(BufReader::new(text)).into_iter::<Box<RawValue>>();
    for (index, written) in requests.enumerate() {
        if out.is_stopped() {
            break;
        }
        let written = written?;
        request_bytes.set(0);
        let request = members(&written);
        let Some(signal) = SIGNALS.iter().find(|signal| request.contains_key(signal.keys[0])) else {
            return Err(io::Error::other(format!("its JSON value number {} is no OTLP request", index + 1)));
        };
        divide::each_part(&written, signal.keys, &mut |part| {
            let records = serde_json::from_str(part).map_or(0, |part| count_in_object(part, signal.keys));
            out.hand_over_request(Request::compressed(part.as_bytes(), records, Some(signal)));
        });
    }
    Ok(())
}

/// Fails once a single request of a file is longer than [`REQUEST_MIB_MAX`].
struct LimitedRequests<'c, R> {
    text: R,
    /// What was read since the last request ended.
    request_bytes: &'c Cell<usize>,
}

impl<R: Read> Read for LimitedRequests<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.request_bytes.get() > REQUEST_MIB_MAX << 20 {
            let message =
                format!("one of its OTLP requests is larger than {REQUEST_MIB_MAX} MiB; export smaller batches");
            return Err(io::Error::other(message));
        }
        let length = self.text.read(buffer)?;
        self.request_bytes.set(self.request_bytes.get() + length);
        Ok(length)
    }
}

/// Parses only the levels above the records, so their own depth does not matter.
fn count_records(value: &RawValue, keys: &[&str]) -> usize {
    match serde_json::from_str::<Vec<&RawValue>>(value.get()) {
        Ok(items) => items.into_iter().map(|item| count_in_object(item, keys)).sum(),
        Err(_) => count_in_object(value, keys),
    }
}

fn count_in_object(value: &RawValue, keys: &[&str]) -> usize {
    match keys {
        [] => usize::from(value.get().starts_with('{')),
        ["*", rest @ ..] => members(value).values().map(|member| count_records(member, rest)).sum(),
        [key, rest @ ..] => members(value).get(*key).map_or(0, |member| count_records(member, rest)),
    }
}

/// The unparsed members of an object. Other values have none.
fn members(value: &RawValue) -> BTreeMap<String, &RawValue> {
    serde_json::from_str(value.get()).unwrap_or_default()
}

#[cfg(test)]
mod tests;
