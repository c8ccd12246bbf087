//! Makes samples for a collector to keep, as OTLP's JSON.
//!
//! A source is one series of the gauge [`METRIC`]. Its sample number n has the value n, and is n milliseconds after its start.
//!
//! Start at [`SampleLoad::request`]; [`as_records`] prepares a response for the oracle.

use basics::Timestamp;
use serde_json::{Value, json};
use testkit::log_load::{IngestRequest, check_block};

/// The name of the gauge. Its label `source` tells the sources apart.
pub const METRIC: &str = "load_sample";

/// A numbered source of samples.
#[derive(Debug, Clone)]
pub struct SampleLoad {
    source: String,
    next_sample: u64,
    start_ms: u64,
}

impl SampleLoad {
    /// Makes a source.
    pub fn new(source: &str, start: Timestamp) -> SampleLoad {
        let start_ms = u64::try_from(start.0 / 1_000_000).unwrap_or(0);
        SampleLoad { source: source.to_owned(), next_sample: 0, start_ms }
    }

    /// Name of the source.
    pub fn source(&self) -> &str {
        &self.source
    }

    /// Makes the next request, of `record_count` samples.
    pub fn request(&mut self, record_count: u64) -> IngestRequest {
        let first_record = self.next_sample;
        self.next_sample += record_count;
        let labels = [("source", self.source.clone()), ("start_ms", self.start_ms.to_string())];
        let labels = labels.map(|(key, value)| json!({ "key": key, "value": { "stringValue": value } }));
        let points: Vec<Value> = (first_record..self.next_sample)
            .map(|number| {
                let time = format!("{}000000", self.start_ms + number);
                json!({ "attributes": labels, "asInt": number, "timeUnixNano": time })
            })
            .collect();
        let metrics = json!([{ "name": METRIC, "gauge": { "dataPoints": points } }]);
        let body = json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": metrics }] }] });
        IngestRequest { body: body.to_string().into_bytes(), first_record, record_count }
    }
}

/// Turns the response to a query such as `load_sample[1d]` into records for [`check_kept`](crate::oracle::check_kept). The time of
/// a sample identifies it, and its value is the text.
pub fn as_records(response: &Value) -> Vec<Value> {
    let mut records = Vec::new();
    for series in response["data"]["result"].as_array().into_iter().flatten() {
        let label = |name: &str| series["metric"][name].as_str().unwrap_or_default();
        let start_ms: f64 = label("start_ms").parse().unwrap_or_default();
        for sample in series["values"].as_array().into_iter().flatten() {
            let number = ((sample[0].as_f64().unwrap_or_default() * 1e3).round() - start_ms).to_string();
            let id = format!("{}-{number}", label("source"));
            let attributes = json!({ "load.id": id, "load.check": check_block(&id, &number) });
            records.push(json!({ "attributes": attributes, "body": sample[1] }));
        }
    }
    records
}
