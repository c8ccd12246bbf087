//! The instances and charts of services, from stored spans and samples.

mod charts;
mod instances;

use crate::{Instance, Request, Runtime, Stores, inspect};
use basics::{MemoryBudget, Timestamp};
use infrastructure::Details;
use metric_store::{MetricStore, MetricStoreSettings};
use model::{LabelSet, Record, Sample, Stream, TimeRange};
use query_testkit::fleet::{MILLISECOND, in_memory};
use query_testkit::{NOW, TENANT, build_snapshot, text, unlimited_guard};
use std::ops::RangeInclusive;
use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;
use testkit::spans::span;

/// The length of the inspected range, in seconds. It has a step every 15 seconds.
const END: i64 = 900;
const WHOLE: RangeInclusive<i64> = 0..=END;

/// What the service `cart` has sent.
struct Scene {
    spans: Vec<Record>,
    logs: Vec<Record>,
    store: MetricStore,
    pods: Details,
}

fn time(second: i64) -> Timestamp {
    Timestamp::from_millis(NOW.as_millis() - 3_600_000 + second * 1_000)
}

/// Splits `a=1,b=2`.
fn pairs(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.split(',').filter_map(|pair| pair.split_once('='))
}

/// A request of 10 ms from a process with these attributes.
fn request(resource: &str, second: i64) -> Record {
    let record = span("cart", "GET /", (1, 1, 0), time(second).0, 10 * MILLISECOND);
    let mut stream = Stream::clone(&record.stream);
    stream.resource.extend(pairs(resource).map(|(key, value)| (key.into(), text(value))));
    Record { stream: Arc::new(stream), ..record }
}

impl Scene {
    fn new() -> Scene {
        let disk = Arc::new(FaultyDisk::new(1));
        let budget = MemoryBudget::new(1 << 30);
        let store = MetricStore::open(disk, "/metrics".as_ref(), MetricStoreSettings::default(), &budget).unwrap();
        Scene { spans: Vec::new(), logs: Vec::new(), store, pods: Details::default() }
    }

    /// Adds a request at the first and at the last second.
    fn serve(&mut self, resource: &str, seconds: RangeInclusive<i64>) {
        self.spans.push(request(resource, *seconds.start()));
        self.spans.push(request(resource, *seconds.end() - 1));
    }

    /// Adds a sample every 30 seconds. The job is `cart`, unless the labels name another.
    fn measure(&self, metric: &str, labels: &str, seconds: RangeInclusive<i64>, value: impl Fn(f64) -> f64) {
        let job = (!labels.contains("job=")).then_some(("job", "cart"));
        let all = pairs(labels).chain(job).chain([("__name__", metric)]);
        let labels = LabelSet::new(all.map(|(name, value)| (name.into(), value.into())).collect());
        self.store.write(TENANT, |sink| {
            let series = sink.series(&labels).unwrap();
            for second in seconds.clone().step_by(30) {
                assert!(sink.append_sample(series, Sample::float(time(second).as_millis(), value(second as f64))));
            }
        });
    }

    fn constant(&self, metric: &str, labels: &str, value: f64) {
        self.measure(metric, labels, WHOLE, |_| value);
    }

    fn inspect(&self) -> Runtime {
        self.inspect_instance(None)
    }

    fn inspect_instance(&self, instance: Option<&str>) -> Runtime {
        let spans = in_memory(&self.spans);
        let logs = build_snapshot(&self.logs);
        let metrics = self.store.snapshot(TENANT);
        let range = TimeRange { start: time(0), end: time(END) };
        let request = Request { service: "cart", instance, range, pods: &self.pods };
        inspect(Stores { spans: &spans, logs: &logs, metrics: &metrics }, request, &unlimited_guard()).unwrap()
    }

    /// Describes each instance.
    fn list(&self, describe: impl Fn(&Instance) -> String) -> Vec<String> {
        self.inspect().instances.iter().map(describe).collect()
    }
}
