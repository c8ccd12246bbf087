//! The metrics of the mixed fleet, as remote write requests. Pods change daily, and so do all series.
//!
//! A value depends only on its series and time, so any hour can be made on its own.
//!
//! Start at [`FleetSeries::requests`].

use crate::workloads::mixed_fleet::{MixedFleet, PODS, Pod};
use crate::workloads::protobuf::{put_fixed64, put_nested, put_number, put_text};
use crate::workloads::random::Random;
use basics::Timestamp;
use std::collections::BTreeMap;

pub(super) const SAMPLES_PER_HOUR: u32 = 4;
const INTERVAL_MS: u64 = 3_600_000 / SAMPLES_PER_HOUR as u64;
const DAY_MS: u64 = 86_400_000;
const REQUEST_SERIES: usize = 2_000;
const BUCKET_BOUNDS: [&str; 8] = ["0.01", "0.025", "0.05", "0.1", "0.25", "0.5", "1", "+Inf"];

pub(super) struct FleetSeries {
    series: Vec<Series>,
}

struct Series {
    service: usize,
    pod_index: usize,
    /// Its encoded labels, without the pod.
    labels: Vec<u8>,
    kind: Kind,
    seed: u64,
}

#[derive(Clone, Copy)]
enum Kind {
    Constant,
    /// Grows by about `factor` times a rate that the series' seed draws.
    Counter {
        factor: u64,
    },
    Gauge,
}

/// The series of one pod.
struct PodSeries<'a> {
    job: &'a str,
    service: usize,
    pod_index: usize,
    series: Vec<Series>,
}

impl FleetSeries {
    /// A twentieth of the series count requests, and as many are buckets of their durations.
    pub(super) fn new(fleet: &MixedFleet, count: usize, random: &mut Random) -> FleetSeries {
        let per_pod = count.div_ceil(fleet.service_count() * PODS);
        let per_name = 4 + random.pick(12);
        let mut series = Vec::new();
        for number in 0..fleet.service_count() * PODS {
            let service = number / PODS;
            let mut pod =
                PodSeries { job: fleet.service_name(service), service, pod_index: number % PODS, series: Vec::new() };
            for route in 0..per_pod.div_ceil(40) {
                let handler = format!("/api/v1/things/{route}");
                for (code, factor) in [("200", 20), ("500", 1)] {
                    let labels = [("code", code), ("handler", &handler)];
                    pod.add("http_requests_total", &labels, Kind::Counter { factor }, random.next());
                }
                if route % 4 == 0 {
                    let seed = random.next();
                    for (factor, bound) in (1..).zip(BUCKET_BOUNDS) {
                        let labels = [("handler", handler.as_str()), ("le", bound)];
                        pod.add("http_request_duration_seconds_bucket", &labels, Kind::Counter { factor }, seed);
                    }
                }
            }
            pod.add("app_memory_bytes", &[], Kind::Gauge, random.next());
            for other in 0..per_pod.saturating_sub(pod.series.len()) {
                let metric = other / per_name;
                let kind = [Kind::Constant, Kind::Counter { factor: 1 }, Kind::Gauge][metric % 3];
                let item = format!("item-{}", other % per_name);
                pod.add(&format!("app_metric_{metric}"), &[("item", &item)], kind, random.next());
            }
            series.extend(pod.series);
        }
        FleetSeries { series }
    }

    pub(super) fn count(&self) -> usize {
        self.series.len()
    }

    /// The compressed requests with all samples of the hour that begins at `start`, which is a full hour.
    pub(super) fn requests(&self, fleet: &MixedFleet, start: Timestamp) -> impl Iterator<Item = Vec<u8>> {
        // Samples are off the steps of queries, as scrapes are.
        let first_ms = start.as_millis().cast_unsigned() + 7_000;
        self.series.chunks(REQUEST_SERIES).map(move |chunk| {
            let mut pod_names = BTreeMap::new();
            let mut body = Vec::new();
            for series in chunk {
                let pod = Pod::new(series.service, start, series.pod_index);
                let pod_name = pod_names.entry(pod).or_insert_with(|| fleet.pod_name(pod));
                put_nested(&mut body, 1, |out| series.encode(out, pod_name, first_ms));
            }
            snap::raw::Encoder::new().compress_vec(&body).expect("a body is far below 4 GiB")
        })
    }
}

impl PodSeries<'_> {
    fn add(&mut self, name: &str, own_labels: &[(&str, &str)], kind: Kind, seed: u64) {
        let mut pairs = vec![("__name__", name), ("cluster", "eu-1"), ("job", self.job), ("namespace", "shop")];
        pairs.extend(own_labels);
        pairs.sort_unstable();
        let mut labels = Vec::new();
        for (name, value) in pairs {
            put_label(&mut labels, name, value);
        }
        self.series.push(Series { service: self.service, pod_index: self.pod_index, labels, kind, seed });
    }
}

impl Series {
    fn encode(&self, out: &mut Vec<u8>, pod_name: &str, first_ms: u64) {
        out.extend_from_slice(&self.labels);
        put_label(out, "pod", pod_name);
        for number in 0..u64::from(SAMPLES_PER_HOUR) {
            let time_ms = first_ms + number * INTERVAL_MS;
            put_nested(out, 2, |sample| {
                put_fixed64(sample, 1, self.value(time_ms).to_bits());
                put_number(sample, 2, time_ms);
            });
        }
    }

    fn value(&self, time_ms: u64) -> f64 {
        let level = 20 + self.seed % 200;
        let noise = Random::new(self.seed ^ time_ms).next() % level;
        match self.kind {
            Kind::Constant => level as f64,
            Kind::Counter { factor } => (factor * (time_ms % DAY_MS / INTERVAL_MS * level + noise)) as f64,
            Kind::Gauge => (level * 100 + noise) as f64 / 100.0,
        }
    }
}

fn put_label(out: &mut Vec<u8>, name: &str, value: &str) {
    put_nested(out, 1, |label| {
        put_text(label, 1, name);
        put_text(label, 2, value);
    });
}
