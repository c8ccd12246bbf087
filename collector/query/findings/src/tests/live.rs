//! A watcher over stores that grow, with a clock that moves. Spans arrive only after they have ended, as real ones do.

use super::*;
use crate::sources::Watch;
use basics::{Clock, MemoryBudget};
use executor::QueryGuard;
use metric_store::{MetricStore, MetricStoreSettings};
use model::{DecodedRecords, LabelSet};
use testkit::faulty_disk::FaultyDisk;

/// Why receivers hear of an incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Opened,
    SentAgain,
    Closed,
}

/// An incident as it was when receivers heard of it.
#[derive(Debug)]
pub(super) struct Notification {
    pub(super) time: Timestamp,
    pub(super) change: Change,
    pub(super) incident: TrackedIncident,
}

pub(super) struct LiveTenant {
    pub(super) logs: RecordStore,
    pub(super) spans: RecordStore,
    metrics: MetricStore,
    pub(super) cache: Option<FindingsCache>,
    position: u64,
    watcher: Watcher,
    tracked: Vec<TrackedIncident>,
    pub(super) notifications: Vec<Notification>,
}

struct FixedClock(Timestamp);

impl Clock for FixedClock {
    fn now(&self) -> Timestamp {
        self.0
    }

    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }
}

impl LiveTenant {
    pub(super) fn new() -> LiveTenant {
        let disk = Arc::new(FaultyDisk::new(1));
        let budget = MemoryBudget::new(1 << 30);
        let open = |signal, path: &str| {
            RecordStore::open_with(signal, disk.clone(), path.as_ref(), engine::PartSettings::SEALED).unwrap()
        };
        LiveTenant {
            logs: open(Signal::Logs, "/logs"),
            spans: open(Signal::Spans, "/spans"),
            metrics: MetricStore::open(disk, "/metrics".as_ref(), MetricStoreSettings::default(), &budget).unwrap(),
            cache: Some(FindingsCache::new(MemoryBudget::new(64 << 20))),
            position: 0,
            watcher: Watcher::default(),
            tracked: Vec::new(),
            notifications: Vec::new(),
        }
    }

    pub(super) fn append(&mut self, signal: Signal, batch: DecodedRecords) {
        self.position += 1;
        let store = if signal == Signal::Logs { &self.logs } else { &self.spans };
        store.append(vec![NewRecords {
            tenant: TENANT,
            position: self.position,
            received: NOW,
            batch,
            ordinals: None,
            reservation: None,
        }]);
    }

    pub(super) fn send(&mut self, records: Vec<Record>) {
        let (spans, lines): (Vec<Record>, Vec<Record>) = records.into_iter().partition(|record| record.span.is_some());
        if !spans.is_empty() {
            self.append(Signal::Spans, to_span_batch(&spans));
        }
        if !lines.is_empty() {
            self.append(Signal::Logs, new_logs(0, &lines, None).batch);
        }
    }

    pub(super) fn seal(&self) {
        for store in [&self.logs, &self.spans] {
            if store.freeze() {
                store.seal().unwrap();
            }
        }
    }

    pub(super) fn add_sample(&self, labels: &[(&str, &str)], time: Timestamp, value: f64) {
        let labels = LabelSet::new(labels.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect());
        self.metrics.write(TENANT, |sink| {
            let series = sink.series(&labels).unwrap();
            sink.append(series, time.as_millis(), value);
        });
    }

    /// The findings of a time before `now`.
    pub(super) fn detect(&self, now: Timestamp, length: Duration, watch: Option<Watch>) -> FindingsResult {
        let result = self.run(now, length, watch, findings).unwrap();
        assert_eq!(result.cut_short, None);
        result
    }

    /// The same as a page gets them.
    pub(super) fn ask(&self, now: Timestamp, length: Duration) -> Arc<RecentFindings> {
        self.run(now, length, None, recent_findings).unwrap()
    }

    fn run<T>(
        &self,
        now: Timestamp,
        length: Duration,
        watch: Option<Watch>,
        search: fn(FindingsSources<'_>, &FindingsRequest, &QueryGuard) -> T,
    ) -> T {
        let logs = self.logs.snapshot(TENANT);
        let spans = self.spans.snapshot(TENANT);
        let metrics = self.metrics.snapshot(TENANT);
        let sources = FindingsSources {
            metrics: Some(&metrics),
            tracked: &self.tracked,
            watch,
            cache: self.cache.as_ref().map(|cache| cache.for_tenant(TENANT, now)),
            ..FindingsSources::new(&logs, &spans)
        };
        let guard = QueryGuard::new(
            Arc::new(FixedClock(now)),
            Duration::from_secs(1),
            Arc::default(),
            MemoryBudget::new(1 << 32),
        );
        let request = FindingsRequest { range: TimeRange { start: now.saturating_sub(length), end: now }, limit: 300 };
        search(sources, &request, &guard)
    }

    /// Runs one check of the watcher. Only the stored form of incidents lasts from one to the next.
    pub(super) fn check(&mut self, now: Timestamp) -> FindingsResult {
        let result = self.detect(now, Duration::from_secs(15 * 60), Some(Watch { is_live: true }));
        let next = self.watcher.advance(&self.tracked, &result, now);
        for incident in &next {
            let open = self.tracked.iter().find(|known| known.id == incident.id && known.closed.is_none());
            let change = match (open, incident.closed) {
                (None, None) => Change::Opened,
                (Some(_), Some(_)) => Change::Closed,
                (Some(open), None) if open.opened != incident.opened => Change::Opened,
                (Some(open), None) if open.earlier_notices != incident.earlier_notices => Change::SentAgain,
                (Some(_), None) | (None, Some(_)) => continue,
            };
            self.notifications.push(Notification { time: now, change, incident: incident.clone() });
        }
        self.tracked = next.iter().map(|incident| TrackedIncident::decode(&incident.encode()).unwrap()).collect();
        result
    }

    /// All notifications as text, with times in seconds from `origin`.
    pub(super) fn transcript(&self, origin: Timestamp) -> String {
        let second = |time: Timestamp| time.since(origin).as_secs();
        let mut text = String::new();
        for Notification { time, change, incident } in &self.notifications {
            text += &format!("{} {change:?} {} {}\n", second(*time), incident.id, incident.severity.name());
            for finding in &incident.findings {
                text += &format!(
                    "     {}..{:?} {:.150}\n",
                    second(finding.since()),
                    finding.until().map(second),
                    finding.headline()
                );
            }
        }
        text
    }
}
