//! Traces, log lines and metrics that a test describes second by second.

use super::*;
use crate::sources::Watch;
use basics::{MemoryBudget, Timestamp};
use executor::{SearchRequest, search};
use metric_store::{MetricStore, MetricStoreSettings};
use model::{LabelSet, Present, TimeRange};
use query_testkit::cluster::{Cluster, Recorder};
use record_store::Snapshot;
use request::FindingsRequest;
use result::FindingsResult;
use sources::FindingsSources;
use std::collections::BTreeSet;
use testkit::faulty_disk::FaultyDisk;

pub(super) const SECOND: i64 = 1_000 * MILLISECOND;
/// The second at which the faults of most scenes begin, and at which those scenes end.
pub(super) const BEGINS: i64 = 30 * 60;
pub(super) const ENDS: i64 = 33 * 60;

/// A tenant's data, which ends at [`NOW`].
pub(super) struct Scene {
    pub(super) logs: Snapshot,
    pub(super) spans: Snapshot,
    pub(super) metrics: MetricStore,
    seconds: i64,
}

/// A span with its id, its parent's id, and its start and duration in milliseconds.
pub(super) fn timed(kind: SpanKind, service: &str, name: &str, id: u8, parent: u8, start: i64, took: i64) -> Record {
    with_kind(kind, span(service, name, (1, id, parent), start * MILLISECOND, took * MILLISECOND))
}

/// A request that nothing has called.
pub(super) fn request(service: &str, name: &str, took: i64) -> Record {
    timed(SpanKind::Server, service, name, 1, 0, 0, took)
}

/// A call within span 1, and the span that answers it. `took` has their durations.
pub(super) fn exchange(caller: &str, callee: &str, id: u8, start: i64, took: (i64, i64)) -> [Record; 2] {
    let call = timed(SpanKind::Client, caller, "HTTP GET", id, 1, start, took.0);
    [with(call, "server.address", callee), timed(SpanKind::Server, callee, "GET /", id + 1, id, start, took.1)]
}

/// A query within span 1.
pub(super) fn query(service: &str, id: u8, times: (i64, i64)) -> Record {
    let (start, took) = times;
    with(timed(SpanKind::Client, service, "SELECT", id, 1, start, took), "db.system.name", "mysql")
}

/// A log record of a span.
pub(super) fn line(service: &str, span_id: u8, severity: u8, text: &str) -> Record {
    Record { severity: Severity(severity), span: None, ..span(service, text, (1, span_id, 0), MILLISECOND, 0) }
}

/// Moves records to another trace of the same second.
pub(super) fn in_trace(trace: u8, records: impl IntoIterator<Item = Record>) -> impl Iterator<Item = Record> {
    records.into_iter().map(move |record| Record { trace_id: model::TraceId::new([trace; 16]), ..record })
}

pub(super) fn failed_if(fails: bool, record: Record) -> Record {
    if fails { failed(record) } else { record }
}

impl Scene {
    /// `each` makes the records of a second, with times that begin at 0.
    pub(super) fn new(seconds: i64, mut each: impl FnMut(i64) -> Vec<Record>) -> Scene {
        let mut all = Vec::new();
        for second in 0..seconds {
            all.extend(each(second).into_iter().map(|mut record| {
                let mut id = record.trace_id.map_or([0; 16], |id| *id.bytes());
                id[9..].copy_from_slice(&second.to_be_bytes()[1..]);
                record.position.time.0 += NOW.0 - (seconds - second) * SECOND;
                Record { trace_id: model::TraceId::new(id), ..record }
            }));
        }
        let (spans, lines): (Vec<Record>, Vec<Record>) = all.into_iter().partition(|record| record.span.is_some());
        Scene::stored(query_testkit::build_snapshot(&lines), stored(&spans), seconds)
    }

    pub(super) fn stored(logs: Snapshot, spans: Snapshot, seconds: i64) -> Scene {
        let disk = Arc::new(FaultyDisk::new(1));
        let budget = MemoryBudget::new(1 << 30);
        let metrics = MetricStore::open(disk, "/metrics".as_ref(), MetricStoreSettings::default(), &budget).unwrap();
        Scene { logs, spans, metrics, seconds }
    }

    /// Adds a series with a sample every 15 seconds.
    pub(super) fn with_series(self, name: &str, labels: &[(&str, &str)], value_at: impl Fn(i64) -> f64) -> Scene {
        let pairs = [("__name__", name)].into_iter().chain(labels.iter().copied());
        let labels = LabelSet::new(pairs.map(|(name, value)| (name.into(), value.into())).collect());
        self.metrics.write(TENANT, |sink| {
            let series = sink.series(&labels).unwrap();
            for second in (0..self.seconds).step_by(15) {
                assert!(sink.append(series, self.time(second).0 / MILLISECOND, value_at(second)));
            }
        });
        self
    }

    /// Adds the series of a cluster.
    pub(super) fn with_cluster(self, recorder: Recorder, state_at: &dyn Fn(i64) -> Cluster) -> Scene {
        self.metrics.write(TENANT, |sink| {
            for (labels, samples) in recorder.record(self.time(0).as_millis(), self.seconds, state_at) {
                let series = sink.series(&labels).unwrap();
                for sample in samples.iter() {
                    assert!(sink.append_sample(series, sample));
                }
            }
        });
        self
    }

    pub(super) fn time(&self, second: i64) -> Timestamp {
        Timestamp(NOW.0 - (self.seconds - second) * SECOND)
    }

    /// The findings of the 15 minutes before a second.
    pub(super) fn detect_at(&self, second: i64, tracked: &[TrackedIncident], watch: Option<Watch>) -> FindingsResult {
        self.detect_up_to(10, second, tracked, watch)
    }

    /// Like [`Scene::detect_at`], with this limit in the request.
    pub(super) fn detect_up_to(
        &self,
        limit: usize,
        second: i64,
        tracked: &[TrackedIncident],
        watch: Option<Watch>,
    ) -> FindingsResult {
        let metrics = self.metrics.snapshot(TENANT);
        let sources = FindingsSources {
            metrics: Some(&metrics),
            tracked,
            watch,
            ..FindingsSources::new(&self.logs, &self.spans)
        };
        let range = TimeRange { start: self.time(second - 15 * 60), end: self.time(second) };
        let result = findings(sources, &FindingsRequest { range, limit }, &unlimited_guard()).unwrap();
        assert_eq!(result.cut_short, None);
        result
    }

    /// The findings at the end, whose numbers must be those of their searches.
    #[track_caller]
    pub(super) fn detect(&self) -> FindingsResult {
        let result = self.detect_at(self.seconds, &[], None);
        self.check_numbers(&result);
        result
    }

    /// The headlines of each incident at the end.
    #[track_caller]
    pub(super) fn headlines(&self) -> Vec<Vec<String>> {
        let result = self.detect();
        result
            .incidents
            .iter()
            .map(|incident| result.findings(incident).iter().map(Finding::headline).collect())
            .collect()
    }

    /// Checks that there is one finding, and its headline.
    #[track_caller]
    pub(super) fn check(&self, headline: &str) {
        assert_eq!(self.headlines(), [[headline]]);
    }

    #[track_caller]
    pub(super) fn check_calm(&self) {
        assert_eq!(self.headlines(), Vec::<Vec<String>>::new());
    }

    #[track_caller]
    pub(super) fn check_numbers(&self, result: &FindingsResult) {
        for finding in result.incidents.iter().flat_map(|incident| result.findings(incident)) {
            check_translation(&finding);
        }
        for fault in &result.faults {
            for (stats, range) in [(fault.during, fault.counted), (fault.before, fault.baseline)] {
                let all = matches(&self.spans, &fault.all_query, range);
                let counts = (all.len() as u64, matches(&self.spans, &fault.query, range).len() as u64);
                assert_eq!((stats.stats.requests, stats.affected), counts, "{fault:#?}");
                let mut durations: Vec<i64> = all.iter().map(|record| record.span.unwrap().duration_nanos).collect();
                durations.sort_unstable();
                for (percent, nanos) in [(50, stats.stats.p50_nanos), (95, stats.stats.p95_nanos)] {
                    let exact = durations.get((durations.len() * percent).div_ceil(100).saturating_sub(1));
                    // Percentiles come from a sketch.
                    let is_near = exact
                        .zip(nanos)
                        .is_none_or(|(exact, nanos)| exact.abs_diff(nanos) <= exact.unsigned_abs() / 50);
                    assert!(is_near, "p{percent} is {exact:?}: {fault:#?}");
                }
            }
            if let Some(sent) = fault.detail(DetailKind::Sent) {
                assert_eq!(sent.value.to_string(), matches(&self.spans, &sent.query, fault.counted).len().to_string());
            }
        }
        for pattern in &result.patterns {
            let snapshot = FindingsSources::new(&self.logs, &self.spans).snapshot_of(pattern.source);
            let counts =
                [pattern.counted, pattern.baseline].map(|range| matches(snapshot, &pattern.query, range).len() as u64);
            assert_eq!([pattern.records, pattern.before], counts, "{pattern:#?}");
        }
    }
}

/// The Korean headline of every finding of every test must have the figures of the English one.
#[track_caller]
fn check_translation(finding: &Finding) {
    let figures = |text: &str| -> BTreeSet<String> {
        text.split(|letter: char| !letter.is_ascii_digit())
            .filter(|digits| !digits.is_empty())
            .map(str::to_owned)
            .collect()
    };
    let english = finding.headline();
    let korean = finding.wording().text(wording::Language::Korean).to_owned();
    // English spells out "once", "a minute" and "two minutes".
    let mut added = &figures(&korean) - &figures(&english);
    added.retain(|figure| figure != "1" && figure != "2");
    assert!(figures(&english).is_subset(&figures(&korean)) && added.is_empty(), "{english}\n{korean}");
    assert!(korean.contains(|letter| ('가'..='힣').contains(&letter)), "{korean}");
}

/// The records that a search finds.
pub(super) fn matches(snapshot: &Snapshot, query: &str, range: TimeRange) -> Vec<Record> {
    let filter = search_lang::parse(query, Present { signal: snapshot.signal(), ..Present::from(NOW) }).unwrap();
    let request = SearchRequest { filter, range, limit: 100_000, before: None, after_sequence: None };
    let mut records = search(snapshot, &request, &unlimited_guard()).unwrap().records;
    records.retain(|record| range.contains(record.position.time));
    records
}
