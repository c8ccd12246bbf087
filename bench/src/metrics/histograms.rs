//! The same latencies as native histograms and as classic buckets: their bytes on disk, and the error of percentiles.
//!
//! Each series has log-normal latencies with a median of its own, at 1 to 50 requests a second, and is sent every 15 s.

use super::series::STEP_MS;
use super::sides::{Side, Sides};
use super::{TIMEOUT, send, wait_idle};
use crate::process::FilesOf;
use codecs::MessageWriter;
use model::{coarser_index, exponential_bound, exponential_index};
use std::collections::{BTreeMap, BTreeSet};
use std::f64::consts::TAU;
use std::io;
use std::path::Path;
use testkit::http_client::{self, HttpConnection, percent_encoded};

/// Buckets grow by 2.2 %.
const SCALE: i8 = 5;
/// Two buckets for each doubling, which is about what people configure by hand.
const COARSE_SCALE: i8 = 1;
const REQUESTS_PER_SECOND: [usize; 5] = [1, 2, 5, 15, 50];
const SERIES: usize = 20;
const STEPS: usize = 720;
const PERCENTS: [usize; 3] = [50, 95, 99];

/// What was measured.
pub(super) struct HistogramStats {
    /// For each sample of a native histogram.
    pub(super) native_bytes: f64,
    /// The same with one classic series for each of its buckets.
    pub(super) classic_bytes: f64,
    /// The same with two classic series for each doubling.
    pub(super) coarse_bytes: f64,
    /// For p50, p95 and p99, the largest error among the series, in percent.
    pub(super) errors: [f64; 3],
}

/// The latencies of one series, by interval.
type Latencies = Vec<Vec<f64>>;

pub(super) fn measure(dir: &Path, end_ms: i64) -> io::Result<HistogramStats> {
    let all: Vec<Latencies> = (0..SERIES).map(latencies).collect();
    let (sides, native_bytes) = store(&dir.join("native"), &all, None, end_ms)?;
    let mut errors = [0.0; 3];
    for (number, latencies) in all.iter().enumerate() {
        let mut sorted = latencies.concat();
        sorted.sort_by(f64::total_cmp);
        for (percent, error) in PERCENTS.into_iter().zip(&mut errors) {
            let query = percent_encoded(&format!("histogram_quantile(0.{percent}, latency{{route='/{number}'}})"));
            let target = format!("/api/v1/query?query={query}&time={}", end_ms / 1_000);
            let response = http_client::get(sides.address(Side::Outrigger), &target, TIMEOUT)?;
            let found = response.json()?["data"]["result"][0]["value"][1].as_str().and_then(|text| text.parse().ok());
            let found: f64 = found.ok_or_else(|| io::Error::other(format!("no percentile in {}", response.text())))?;
            *error = f64::max(*error, (found / sorted[sorted.len() * percent / 100] - 1.0).abs() * 100.0);
        }
    }
    drop(sides);
    let (_, classic_bytes) = store(&dir.join("classic"), &all, Some(SCALE), end_ms)?;
    let (_, coarse_bytes) = store(&dir.join("coarse"), &all, Some(COARSE_SCALE), end_ms)?;
    Ok(HistogramStats { native_bytes, classic_bytes, coarse_bytes, errors })
}

fn latencies(number: usize) -> Latencies {
    let mut state = 0x9e37_79b9_7f4a_7c15_u64.wrapping_mul(number as u64 + 1);
    let mut uniform = move || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        ((state >> 11) + 1) as f64 / (1u64 << 53) as f64
    };
    let median = 0.01 * (number + 1) as f64;
    let usual = 15 * REQUESTS_PER_SECOND[number % REQUESTS_PER_SECOND.len()];
    (0..STEPS)
        .map(|_| {
            // Each of many possible requests is rare, so their number varies as that of independent arrivals does.
            let count = (0..16 * usual).filter(|_| uniform() < 1.0 / 16.0).count();
            (0..count)
                .map(|_| median * (0.6 * (-2.0 * uniform().ln()).sqrt() * (TAU * uniform()).cos()).exp())
                .collect()
        })
        .collect()
}

/// Sends all latencies to a new process: as classic buckets of a scale, or as native histograms. Returns the process, and
/// its bytes for each series and time.
fn store(dir: &Path, all: &[Latencies], classic_scale: Option<i8>, end_ms: i64) -> io::Result<(Sides, f64)> {
    let mut sides = Sides::start(dir)?;
    sides.only(Side::Outrigger)?;
    let mut connection = HttpConnection::connect(sides.address(Side::Outrigger), TIMEOUT)?;
    let index_of = |seconds: &f64| {
        coarser_index(exponential_index(*seconds, SCALE), SCALE.abs_diff(classic_scale.unwrap_or(SCALE)))
    };
    // The classic series of one histogram share their bounds, or they could not be summed.
    let indexes: BTreeSet<i32> = all.iter().flatten().flatten().map(index_of).collect();
    let total = |number| Total { route: format!("/{number}"), time_ms: 0, counts: BTreeMap::new(), sum: 0.0 };
    let mut totals: Vec<Total> = (0..SERIES).map(total).collect();
    for step in 0..STEPS {
        let mut body = Vec::new();
        for (total, latencies) in totals.iter_mut().zip(all) {
            for seconds in &latencies[step] {
                *total.counts.entry(index_of(seconds)).or_default() += 1;
            }
            total.sum += latencies[step].iter().sum::<f64>();
            total.time_ms = end_ms.cast_unsigned() - (STEPS - 1 - step) as u64 * STEP_MS.cast_unsigned();
            match classic_scale {
                Some(scale) => total.put_classic(&mut MessageWriter::new(&mut body), &indexes, scale),
                None => total.put_native(&mut MessageWriter::new(&mut body)),
            }
        }
        send(&mut connection, Side::Outrigger, &snap::raw::Encoder::new().compress_vec(&body)?)?;
    }
    sides.merge(Side::Outrigger)?;
    wait_idle(sides.process(Side::Outrigger))?;
    let bytes = FilesOf::dir(&sides.data(Side::Outrigger).join("parts"))?.bytes() as f64 / (SERIES * STEPS) as f64;
    Ok((sides, bytes))
}

/// The latencies of one series up to a time.
struct Total {
    route: String,
    time_ms: u64,
    counts: BTreeMap<i32, u64>,
    sum: f64,
}

impl Total {
    fn put_native(&self, out: &mut MessageWriter<'_>) {
        self.put_series(out, "latency", None, |out| {
            nested(out, 4, |out| {
                out.varint(1, self.counts.values().sum());
                out.fixed64(3, self.sum.to_bits());
                out.zigzag(4, SCALE.into());
                out.varint(15, self.time_ms);
                let Some(first) = self.counts.keys().next() else { return };
                let Some(last) = self.counts.keys().last() else { return };
                nested(out, 11, |out| {
                    out.zigzag(1, (*first).into());
                    out.varint(2, u64::from(last.abs_diff(*first)) + 1);
                });
                let count_of = |index| self.counts.get(&index).map_or(0, |count| count.cast_signed());
                for index in *first..=*last {
                    out.zigzag(12, count_of(index) - count_of(index - 1));
                }
            });
        });
    }

    fn put_classic(&self, out: &mut MessageWriter<'_>, indexes: &BTreeSet<i32>, scale: i8) {
        let mut put = |name, bound: Option<&str>, value: f64| {
            self.put_series(out, name, bound, |out| {
                nested(out, 2, |out| {
                    out.fixed64(1, value.to_bits());
                    out.varint(2, self.time_ms);
                });
            });
        };
        let mut count = 0;
        for index in indexes {
            count += self.counts.get(index).unwrap_or(&0);
            put("latency_bucket", Some(&format!("{:.6}", exponential_bound(*index, scale))), count as f64);
        }
        put("latency_bucket", Some("+Inf"), count as f64);
        put("latency_count", None, count as f64);
        put("latency_sum", None, self.sum);
    }

    fn put_series(
        &self,
        out: &mut MessageWriter<'_>,
        name: &str,
        bound: Option<&str>,
        samples: impl FnOnce(&mut MessageWriter<'_>),
    ) {
        let labels = [("__name__", Some(name)), ("job", Some("shop")), ("le", bound), ("route", Some(&self.route))];
        nested(out, 1, |out| {
            for (name, value) in labels.into_iter().filter_map(|(name, value)| Some((name, value?))) {
                nested(out, 1, |out| {
                    out.bytes(1, name.as_bytes());
                    out.bytes(2, value.as_bytes());
                });
            }
            samples(out);
        });
    }
}

fn nested(out: &mut MessageWriter<'_>, number: u32, write: impl FnOnce(&mut MessageWriter<'_>)) {
    let open = out.begin_about(number, 0);
    write(out);
    out.end_short(open);
}
