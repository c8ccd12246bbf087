//! The test scripts of Prometheus give the same results from three shards as from the embedded store.
//!
//! The suite `promql` checks the results themselves. Here each state of a script's series is a tenant in both stores.
//! All series are stored. A soak runs all evaluations, and the short form every eighth.

use super::Fleet;
use super::contract::{KEEP, cluster_client, open_store};
use basics::{GIB, MemoryBudget, OsDisk, TenantId, TenantName, Timestamp};
use clickhouse_store::{KnownSeries, Run, SampleInsert};
use fastrand::Rng;
use metric_store::{MetricStore, StoredSamples};
use model::{
    BucketLayout, CollectorId, LabelSet, NativeHistogram, QueryWatch, ResetHint, STALE, Sample, SampleValue,
    SeriesError, SeriesSource,
};
use promql::notation::{self, Item};
use promql::{Alone, Engine, Query, Settings, Steps};
use std::path::Path;
use std::sync::Arc;
use tests::environment::{rounds, series_seed};
use tokio::runtime::Runtime;

/// The series that are loaded, each with its interval, and the lines `eval ...` that follow.
#[derive(Clone, Default)]
struct Case {
    series: Vec<(LabelSet, i64, Vec<Item>)>,
    evaluations: Vec<String>,
}

/// Never ends a query.
struct Patient;

impl QueryWatch for Patient {
    fn worked(&self, _: usize) -> Result<(), SeriesError> {
        Ok(())
    }

    fn holds(&self, _: isize) -> Result<(), SeriesError> {
        Ok(())
    }
}

fn milliseconds(text: &str) -> i64 {
    let positive = |text: &str| notation::duration_ms(text).unwrap_or_else(|| 1_000 * text.parse::<i64>().unwrap());
    text.strip_prefix('-').map_or_else(|| positive(text), |text| -positive(text))
}

fn parse_cases(script: &str) -> Vec<Case> {
    let mut all = vec![Case::default()];
    let mut interval = None;
    for line in script.lines().map(str::trim) {
        let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
        if word == "clear" {
            all.push(Case::default());
        } else if ["load", "load_with_nhcb"].contains(&word) {
            all.push(Case { series: all.last().unwrap().series.clone(), evaluations: Vec::new() });
            interval = Some(milliseconds(rest.trim()));
        } else if word == "eval" {
            all.last_mut().unwrap().evaluations.push(rest.to_owned());
        } else if line.is_empty() || line.starts_with('#') {
            interval = None;
        } else if let Some(interval) = interval
            && !line.contains("@st ")
        {
            let (labels, items) = notation::labels(line).unwrap();
            all.last_mut().unwrap().series.push((labels, interval, notation::items(items).unwrap()));
        }
    }
    all.retain(|case| !case.evaluations.is_empty());
    all
}

fn write(store: &MetricStore, tenant: TenantId, case: &Case) {
    store.write(tenant, |sink| {
        for (labels, interval, items) in &case.series {
            let series = sink.series(labels).unwrap();
            for (step, item) in (0..).zip(items) {
                let value = match item {
                    Item::Gap => continue,
                    Item::Value(value) => SampleValue::Float(*value),
                    Item::Histogram(histogram, _) => SampleValue::Histogram(histogram),
                };
                assert!(sink.append_sample(series, Sample { time_ms: step * interval, start_ms: 0, value }));
            }
        }
    });
}

/// Evaluates `instant at 5m QUERY` or `range from 0 to 5m step 1m QUERY`.
fn evaluate(source: &dyn SeriesSource, line: &str) -> String {
    let is_instant = line.starts_with("instant");
    let engine = Engine { source, watch: &Patient, workers: &Alone, settings: &Settings::default() };
    let words = Vec::from_iter(line.splitn(if is_instant { 4 } else { 8 }, char::is_whitespace));
    let time = |word: usize| milliseconds(words[word]);
    let result = Query::parse(words.last().unwrap()).and_then(|query| {
        if is_instant {
            engine.instant(&query, time(2))
        } else {
            engine.range(&query, Steps { first_ms: time(2), last_ms: time(4), step_ms: time(6) })
        }
    });
    format!("{:?}", result.map(|output| (output.value, output.warnings, output.infos)))
}

/// The same series in the embedded store and on three shards.
struct Stores {
    embedded: MetricStore,
    reader: MetricStore,
    _runtime: Runtime,
    _fleet: Fleet,
}

impl Stores {
    /// `fill` is called twice, and must write the same samples.
    fn start(fill: &dyn Fn(&MetricStore)) -> Stores {
        let fleet = Fleet::for_three_shards();
        let runtime = Runtime::new().unwrap();
        let [embedded, writer, reader] = ["embedded", "writer", "reader"].map(|name| {
            MetricStore::open(
                Arc::new(OsDisk),
                &fleet.dir.path().join(name),
                Default::default(),
                &MemoryBudget::new(GIB),
            )
            .unwrap()
        });
        let client = cluster_client(&fleet.clickhouse);
        let shards = runtime.block_on(async { open_store(&client) });
        writer.continue_in(Arc::new(shards.clone()), CollectorId(1), StoredSamples::default());
        reader.continue_in(Arc::new(shards.clone()), CollectorId(2), StoredSamples::default());
        fill(&embedded);
        fill(&writer);
        let batch = writer.take_batch(Timestamp(0)).unwrap();
        let mut insert = SampleInsert::new(CollectorId(1), batch.sequence);
        let mut known = KnownSeries::default();
        batch.read(0, &mut |tenant, labels, samples| {
            insert.add(&format!("t{}", tenant.0).parse().unwrap(), KEEP, labels, samples, &mut known);
            true
        });
        runtime.block_on(async {
            insert.send(&client, Run(1)).await.unwrap();
            insert.commit(Run(1)).publish(&client).await.unwrap();
            shards.refresh(&|name: &TenantName| name.as_str()[1..].parse().ok().map(TenantId)).await.unwrap();
        });
        Stores { embedded, reader, _runtime: runtime, _fleet: fleet }
    }
}

/// Six hours of counters with irregular intervals, resets, gaps and stale markers. Some have histograms, or corrections for late data.
fn write_irregular(store: &MetricStore, seed: u64) {
    let mut random = Rng::with_seed(seed);
    let late_delta = Arc::new(Sample::delta_correction(7.0));
    let layout = BucketLayout::Custom(Arc::default());
    let late = Arc::new(NativeHistogram { layout, ..Sample::delta_correction(7.0) });
    let histogram = Arc::new(NativeHistogram { reset_hint: ResetHint::Unknown, ..NativeHistogram::clone(&late) });
    store.write(TenantId(0), |sink| {
        for number in 0..10 {
            let series = sink.series(&notation::labels(&format!(r#"jobs_total{{n="{number}"}}"#)).unwrap().0).unwrap();
            let mut time_ms = 0;
            let mut total = 0.0;
            while time_ms < 6 * 3_600_000 {
                time_ms += if random.u8(..100) == 0 { 900_000 } else { 5_000 * random.i64(1..=6) };
                total = if random.u8(..200) == 0 { 0.0 } else { total + f64::from(random.u8(..9)) };
                let (start_ms, value) = match (random.u8(..50), number) {
                    (0, _) => (0, SampleValue::Float(STALE)),
                    (1, 1 | 2) => (0, SampleValue::Histogram(&histogram)),
                    (1, 3) => (Sample::CORRECTION_START_MS, SampleValue::Histogram(&late_delta)),
                    // These are read last, because all series after them are read whole.
                    (1, 8 | 9) => (Sample::CORRECTION_START_MS, SampleValue::Histogram(&late)),
                    _ => (0, SampleValue::Float(total)),
                };
                assert!(sink.append_sample(series, Sample { time_ms, start_ms, value }));
            }
        }
    });
}

#[test]
#[ignore = "suite clickhouse"]
fn long_steps_give_the_results_of_the_embedded_store() {
    const QUERIES: [&str; 9] = [
        "jobs_total",
        "jobs_total offset 95s",
        "timestamp(jobs_total)",
        "rate(jobs_total[2m])",
        "predict_linear(jobs_total[2m], 60)",
        "sum(increase(jobs_total[90s] offset -1m))",
        "count_over_time(jobs_total[45s])",
        "max_over_time(jobs_total[20m:7m])",
        "jobs_total - jobs_total offset 10m",
    ];
    let seed = series_seed("CLICKHOUSE_SEED", 1);
    let stores = Stores::start(&|store| write_irregular(store, seed));
    let mut random = Rng::with_seed(seed);
    for query in QUERIES.repeat(rounds(3, 40)) {
        // Most steps end exactly on the time of some samples.
        let start_ms = 5_000 * random.i64(1..500) + random.choice([0, 0, 1, 4_999]).unwrap();
        let step_seconds = random.choice([60, 120, 175, 300, 305, 1_800]).unwrap();
        let line = format!("range from {start_ms}ms to 6h step {step_seconds}s {query}");
        let [want, got] = [&stores.embedded, &stores.reader].map(|store| evaluate(&store.snapshot(TenantId(0)), &line));
        assert!(want.contains("labels"), "{line}: {want}");
        assert!(want == got, "{line}: {got:.300} instead of {want:.300}");
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn the_scripts_of_prometheus_give_the_results_of_the_embedded_store() {
    let folder = std::env::var_os("OUTRIGGER_PROMQL_SCRIPTS").expect("`cargo xtask test clickhouse` names the scripts");
    let mut paths = Vec::from_iter(Path::new(&folder).read_dir().unwrap().map(|entry| entry.unwrap().path()));
    paths.retain(|path| path.extension().is_some_and(|ending| ending == "test"));
    paths.sort();
    let cases = Vec::from_iter(paths.iter().flat_map(|path| parse_cases(&std::fs::read_to_string(path).unwrap())));
    let stores = Stores::start(&|store| {
        for (number, case) in (0..).zip(&cases) {
            write(store, TenantId(number), case);
        }
    });

    let mut differences = Vec::new();
    let mut with_series = 0;
    let stride = rounds(8, 1);
    let mut evaluation_count = 0;
    for (tenant, case) in (0..).map(TenantId).zip(&cases) {
        let [expected, other] = [&stores.embedded, &stores.reader].map(|store| store.snapshot(tenant));
        for line in &case.evaluations {
            evaluation_count += 1;
            if evaluation_count % stride != 0 {
                continue;
            }
            let [want, got] = [&expected, &other].map(|snapshot| evaluate(snapshot, line));
            with_series += usize::from(got.contains("labels"));
            differences.extend((want != got).then(|| format!("{line}: {got:.300} instead of {want:.300}")));
        }
    }
    assert!(differences.is_empty(), "{} differ:\n{}", differences.len(), differences.join("\n"));
    assert!(with_series > 1_000 / stride, "only {with_series} evaluations have series");
}
