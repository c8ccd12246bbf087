//! Files of OTLP requests in JSON, as the file exporter of the OpenTelemetry Collector writes them.
//!
//! Always true: a request is sent with the bytes that it has in the file. It is parsed only to find its signal and to count its records.

use super::batch::{Batcher, Request};
use super::unpack::unpack_text;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

/// The first key of a file is within this many bytes, however it is indented.
const START_BYTES: u64 = 256;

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
    let requests = serde_json::Deserializer::from_reader(BufReader::new(text)).into_iter::<Box<RawValue>>();
    for (index, written) in requests.enumerate() {
        if out.is_stopped() {
            break;
        }
        let written = written?;
        let request = members(&written);
        let Some(signal) = SIGNALS.iter().find(|signal| request.contains_key(signal.keys[0])) else {
            return Err(io::Error::other(format!("its JSON value number {} is no OTLP request", index + 1)));
        };
        let records = count_records(request[signal.keys[0]], &signal.keys[1..]);
        out.hand_over_request(Request::compressed(written.get().as_bytes(), records, Some(signal)));
    }
    Ok(())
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
