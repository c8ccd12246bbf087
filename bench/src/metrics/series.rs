//! A day of series, made as it is sent.

use crate::workloads::protobuf::{put_fixed64, put_nested, put_number, put_text};
use std::f64::consts::TAU;

/// How far apart samples are.
pub(super) const STEP_MS: i64 = 15_000;
/// Values of the label `job`.
pub(super) const JOBS: usize = 20;
/// Series of one name.
const OF_A_NAME: usize = 1_000;

/// Some series, at one moment after the other.
pub(super) struct Day {
    series: Vec<Series>,
    step: u32,
    random: u64,
}

struct Series {
    /// Its labels as remote write has them.
    labels: Vec<u8>,
    kind: Kind,
    value: f64,
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Constant,
    Counter,
    /// With two decimals.
    Gauge,
    Exact,
}

impl Day {
    pub(super) fn new(count: usize) -> Day {
        let series = (0..count).map(|number| {
            let kind = match (number / OF_A_NAME) % 10 {
                0 | 1 => Kind::Constant,
                2 if number % 2 == 0 => Kind::Constant,
                2 => Kind::Exact,
                3..=6 => Kind::Counter,
                _ => Kind::Gauge,
            };
            Series { labels: labels(number), kind, value: (number % 97) as f64 }
        });
        Day { series: series.collect(), step: 0, random: 0x9e37_79b9_7f4a_7c15 }
    }

    /// The samples of all series at the next moment, as bodies of requests.
    pub(super) fn requests(&mut self, time_ms: i64, batch: usize) -> Vec<Vec<u8>> {
        self.advance();
        let requests = self.series.chunks(batch).map(|some| {
            let mut body = Vec::new();
            for series in some {
                push_series(&mut body, series, time_ms);
            }
            snap::raw::Encoder::new().compress_vec(&body).expect("a body is far below 4 GiB")
        });
        requests.collect()
    }

    /// The values of all series at the next moment.
    pub(super) fn values(&mut self) -> impl Iterator<Item = f64> {
        self.advance();
        self.series.iter().map(|series| series.value)
    }

    fn advance(&mut self) {
        self.step += 1;
        let step = f64::from(self.step);
        for series in &mut self.series {
            // xorshift64: what matters is that it is the same for all.
            self.random ^= self.random << 13;
            self.random ^= self.random >> 7;
            self.random ^= self.random << 17;
            let moved = self.random >> 40;
            series.value = match series.kind {
                Kind::Constant => series.value,
                // Most count a little, some nothing, a few much.
                Kind::Counter => series.value + if moved.is_multiple_of(4) { 0.0 } else { (moved % 40) as f64 },
                Kind::Gauge => {
                    ((50.0 + 20.0 * (step / 960.0 * TAU).sin()) * 100.0 + (moved % 300) as f64).round() / 100.0
                }
                Kind::Exact => (step + moved as f64).sqrt(),
            };
        }
    }
}

/// Ten labels, as a service in a cluster has them.
fn labels(number: usize) -> Vec<u8> {
    let name = match number / OF_A_NAME {
        3 => "bench_requests_total".to_owned(),
        other => format!("bench_metric_{other}"),
    };
    let job = number % JOBS;
    let pairs = [
        ("__name__", name),
        ("cluster", "eu-1".to_owned()),
        ("container", format!("service-{job}")),
        ("instance", format!("10.0.{}.{}:9090", number % 200, number / 200 % 250)),
        ("job", format!("service-{job}")),
        ("method", ["GET", "POST"][number % 2].to_owned()),
        ("namespace", "shop".to_owned()),
        ("pod", format!("service-{job}-{:x}", (number % OF_A_NAME) * 7_919)),
        ("route", format!("/api/v1/things/{}", number % 50)),
        ("status", ["200", "404", "500"][number % 3].to_owned()),
    ];
    let mut bytes = Vec::new();
    for (name, value) in pairs {
        put_nested(&mut bytes, 1, |label| {
            put_text(label, 1, name);
            put_text(label, 2, &value);
        });
    }
    bytes
}

fn push_series(body: &mut Vec<u8>, series: &Series, time_ms: i64) {
    put_nested(body, 1, |message| {
        message.extend_from_slice(&series.labels);
        put_nested(message, 2, |sample| {
            put_fixed64(sample, 1, series.value.to_bits());
            put_number(sample, 2, time_ms.cast_unsigned());
        });
    });
}
