//! The metrics of the shop's runtimes, as OpenTelemetry's Java agent and its instrumentations for Go and Node send them.

use super::{Kind, Metric, Samples, attributes, fraction, integer, seconds};
use crate::commands::demo::shop::{HEAP_LIMIT_BYTES, Language, POOL_CONNECTIONS, Process};
use serde_json::{Value, json};

/// Writes the samples of one process at one time.
pub(super) struct Writer<'a> {
    pub(super) samples: &'a mut Samples,
    pub(super) now: &'a str,
    pub(super) started: &'a str,
}

impl Writer<'_> {
    pub(super) fn add_runtime(&mut self, language: Language, process: &Process) {
        match language {
            Language::Java => {
                let heap = [("jvm.memory.type", json!("heap")), ("jvm.memory.pool.name", json!("Shenandoah"))];
                self.add_level(("jvm.memory.used", "By", Kind::Level), process.heap_bytes(), &heap);
                self.add_level(("jvm.memory.limit", "By", Kind::Level), HEAP_LIMIT_BYTES, &heap);
                self.add_level(("jvm.thread.count", "{thread}", Kind::Level), process.threads(), &[]);
                self.add_collections("jvm.gc.duration", process, ("jvm.gc.name", json!("Shenandoah Pauses")));
            }
            Language::Go => {
                let heap = [("go.memory.type", json!("other"))];
                self.add_level(("go.memory.used", "By", Kind::Level), process.heap_bytes(), &heap);
                self.add_level(("go.goroutine.count", "{goroutine}", Kind::Level), process.threads(), &[]);
            }
            Language::Node => {
                let heap = [("v8js.heap.space.name", json!("old_space"))];
                self.add_level(("v8js.memory.heap.used", "By", Kind::Level), process.heap_bytes(), &heap);
                self.add_collections("v8js.gc.duration", process, ("v8js.gc.type", json!("minor")));
                let busy = fraction(self.now, process.millicores as f64 / 1e3);
                self.samples.add(("nodejs.eventloop.utilization", "1", Kind::Gauge), busy);
            }
        }
        if let Some(connections) = process.connections {
            let pool = ("pool.name", json!("HikariPool-1"));
            let used = [pool.clone(), ("state", json!("used"))];
            self.add_level(("db.client.connections.usage", "{connections}", Kind::Level), connections, &used);
            let pool = [pool];
            self.add_level(("db.client.connections.max", "{connections}", Kind::Level), POOL_CONNECTIONS, &pool);
            self.add_level(("db.client.connections.pending_requests", "{requests}", Kind::Level), 0, &pool);
        }
    }

    fn add_level(&mut self, metric: Metric, number: i64, labels: &[(&'static str, Value)]) {
        let mut sample = integer(self.now, number);
        sample["attributes"] = json!(attributes(labels));
        self.samples.add(metric, sample);
    }

    /// Adds a histogram with a single bucket.
    fn add_collections(&mut self, name: &'static str, process: &Process, label: (&'static str, Value)) {
        let (count, nanos) = process.collections();
        let sample = json!({
            "startTimeUnixNano": self.started,
            "timeUnixNano": self.now,
            "count": count.to_string(),
            "sum": seconds(nanos),
            "bucketCounts": [count.to_string()],
            "attributes": attributes(&[label]),
        });
        self.samples.add((name, "s", Kind::Histogram), sample);
    }
}
