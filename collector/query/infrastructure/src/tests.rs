//! Faults and figures of a cluster, in each vocabulary and at several intervals.

mod faults;
mod inventory;

use crate::{Certainty, Inspection, Metrics};
use basics::{MemoryBudget, Timestamp};
use metric_store::{MetricStore, MetricStoreSettings};
use model::TimeRange;
use query_testkit::cluster::{Cluster, Recorder};
use query_testkit::{NOW, TENANT, unlimited_guard};
use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;

/// The second at which faults begin.
const BEGINS: i64 = 20 * 60;

/// The stored series of a cluster.
struct Recording {
    recorder: Recorder,
    store: MetricStore,
}

fn time(second: i64) -> Timestamp {
    Timestamp::from_millis(NOW.as_millis() - 7_200_000 + second * 1_000)
}

/// Records the shop in each dialect. `change` gets the seconds since [`BEGINS`], from then on.
fn record(seed: i64, minutes: i64, change: impl Fn(&mut Cluster, i64)) -> Vec<Recording> {
    let state_at = |second: i64| {
        let mut cluster = Cluster::shop();
        if second >= BEGINS {
            change(&mut cluster, second - BEGINS);
        }
        cluster
    };
    Recorder::all(seed).into_iter().map(|recorder| Recording::new(recorder, BEGINS + minutes * 60, &state_at)).collect()
}

impl Recording {
    fn new(recorder: Recorder, seconds: i64, state_at: &dyn Fn(i64) -> Cluster) -> Recording {
        let disk = Arc::new(FaultyDisk::new(1));
        let budget = MemoryBudget::new(1 << 30);
        let store = MetricStore::open(disk, "/metrics".as_ref(), MetricStoreSettings::default(), &budget).unwrap();
        let recording = Recording { recorder, store };
        recording.add(recorder, seconds, state_at);
        recording
    }

    fn add(&self, recorder: Recorder, seconds: i64, state_at: &dyn Fn(i64) -> Cluster) {
        self.store.write(TENANT, |sink| {
            for (labels, samples) in recorder.record(time(0).as_millis(), seconds, state_at) {
                let series = sink.series(&labels).unwrap();
                for sample in samples.iter() {
                    assert!(sink.append_sample(series, sample));
                }
            }
        });
    }

    /// Inspects the 15 minutes before a second, which is counted from [`BEGINS`].
    fn inspect<T>(&self, second: i64, work: impl FnOnce(&Inspection<'_>, TimeRange) -> T) -> T {
        let source = self.store.snapshot(TENANT);
        let watch = unlimited_guard().for_series();
        let range = TimeRange { start: time(BEGINS + second - 900), end: time(BEGINS + second) };
        // A database must give the same results.
        let is_remote = self.recorder.offset_s % 2 == 0;
        work(&Inspection::new(Metrics { source: &source, watch: &watch, is_remote }, range).unwrap(), range)
    }

    /// The faults at a second, as `path: title`, with `(ended)` behind those that have.
    fn faults(&self, second: i64) -> Vec<String> {
        let mut problems = self.inspect(second, |inspection, _| inspection.problems().unwrap());
        problems.retain(|problem| problem.certainty == Certainty::Confirmed);
        let lines = problems.iter().map(|problem| {
            format!(
                "{}: {}{}",
                problem.facts.object.path(),
                problem.facts.title(),
                if problem.is_ongoing { "" } else { " (ended)" }
            )
        });
        lines.collect()
    }
}

#[track_caller]
fn check(recordings: &[Recording], second: i64, want: &[&str]) {
    for recording in recordings {
        assert_eq!(recording.faults(second), want, "at {second} s with {:?}", recording.recorder);
    }
}

/// Checks every other minute that there is no fault, not even one that has ended.
#[track_caller]
fn check_calm(recordings: &[Recording], minutes: i64) {
    for minute in (1..=minutes).step_by(2) {
        check(recordings, minute * 60, &[]);
    }
}
