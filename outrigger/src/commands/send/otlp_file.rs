//! Files and pipes of OTLP requests in JSON, as the file exporter of the OpenTelemetry Collector writes them.
//!
//! Always true: a record is sent with the bytes that it has in the file. A request is parsed only to find its signal, to count its
//! records, and to divide it if it is large.

mod divide;

use super::batch::Request;
use super::unpack::{CHUNK_BYTES, unpack_text};
use serde_json::value::RawValue;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

/// The first key of a file is within this many bytes, however it is indented.
const START_BYTES: usize = 256;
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
    let opened = File::open(path).and_then(unpack_text);
    opened.and_then(|mut text| read_start(&mut text.content)).is_ok_and(|start| is_start(&start))
}

/// Reads as much as tells whether a text begins with a request, so that the first line of a pipe is not kept waiting.
pub(super) fn read_start(text: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    let mut chunk = vec![0; CHUNK_BYTES];
    while start.len() < START_BYTES && openings().any(|opening| opening.as_bytes().starts_with(&compact(&start))) {
        match text.read(&mut chunk)? {
            0 => break,
            length => start.extend_from_slice(&chunk[..length]),
        }
    }
    Ok(start)
}

/// Whether these bytes from [`read_start`] begin a request.
pub(super) fn is_start(start: &[u8]) -> bool {
    let start = compact(start);
    openings().any(|opening| start.starts_with(opening.as_bytes()))
}

/// How the requests of each signal begin, without white space.
fn openings() -> impl Iterator<Item = String> {
    SIGNALS.iter().map(|signal| format!("{{\"{}\":[", signal.keys[0]))
}

fn compact(start: &[u8]) -> Vec<u8> {
    start.iter().take(START_BYTES).copied().filter(|byte| !byte.is_ascii_whitespace()).collect()
}

/// Passes on each request of a text that has records.
///
/// # Errors
/// When the text cannot be read, or has anything but requests, or `pass` fails. The requests before the error are passed on.
pub(super) fn read(text: impl Read, pass: &dyn Fn(Request) -> io::Result<()>) -> io::Result<()> {
    let request_bytes = Cell::new(0);
    let text = LimitedRequests { text, request_bytes: &request_bytes };
    let requests = serde_json::Deserializer::from_reader(BufReader::new(text)).into_iter::<Box<RawValue>>();
    for (index, written) in requests.enumerate() {
        let written = written?;
        request_bytes.set(0);
        let request = members(&written);
        let Some(signal) = SIGNALS.iter().find(|signal| request.contains_key(signal.keys[0])) else {
            return Err(io::Error::other(format!("its JSON value number {} is no OTLP request", index + 1)));
        };
        let mut parts = Vec::new();
        divide::each_part(&written, signal.keys, &mut |part| {
            let records = serde_json::from_str(part).map_or(0, |part| count_in_object(part, signal.keys));
            parts.extend(Request::compressed(part.as_bytes(), records, Some(signal)));
        });
        for part in parts {
            pass(part)?;
        }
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
