//! Real collectors on a bucket that can lie. This file is the harness; the tests are in `bucket/`.
//!
//! The name of a process is also its access key, so a test can cut the link of one process alone.

use crate::calls::eventually;
use std::fs;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tempfile::TempDir;
use testkit::DEADLINE;
use testkit::api_client::search_all;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::s3::{BUCKET, Lie, LyingBucket, Requests};
use tests::object_store::{PREFIX, Store};
use tests::oracle::check_kept;
use tests::senders::{History, LoadPlan, Outcome, Senders};

mod damage;
mod expiry;
mod machines;
mod operations;
mod owner;
mod released;
mod requests;

/// Records in each request of [`Fleet::send`] and [`Fleet::load`].
const RECORDS_PER_REQUEST: u64 = 10;

/// A bucket, the directories of its collectors, and what their senders were told.
struct Fleet<S = LyingBucket> {
    bucket: S,
    /// Every request of log records that was sent to any collector.
    history: History,
    dir: TempDir,
    loads: AtomicU64,
}

impl Fleet {
    fn new() -> Fleet {
        Fleet::on(LyingBucket::start())
    }

    /// Closes every connection of this machine to the bucket, until [`Fleet::repair`].
    fn cut(&self, machine: &str) {
        self.bucket.lie_to(Requests::from_client(machine), Lie::Down);
    }

    fn repair(&self, machine: &str) {
        self.bucket.stop_lying_to(machine);
    }
}

impl<S: Store> Fleet<S> {
    fn on(bucket: S) -> Fleet<S> {
        Fleet { bucket, history: History::default(), dir: tempfile::tempdir().unwrap(), loads: AtomicU64::new(0) }
    }

    /// Keys begin with `fleet/`.
    fn url(&self) -> String {
        format!("s3://{BUCKET}/{PREFIX}")
    }

    /// The plan of a process with the directory and the access key `machine`, and no bucket in its configuration.
    fn machine(&self, machine: &str) -> ProcessPlan {
        let dir = self.dir.path().join(machine);
        fs::create_dir_all(&dir).unwrap();
        let variables = self.bucket.environment(machine).into_iter().map(|(name, value)| format!("{name}={value}"));
        ProcessPlan { wrapper: ["env".to_owned()].into_iter().chain(variables).collect(), ..ProcessPlan::in_dir(&dir) }
    }

    /// The plan of a collector. `settings` are more keys of `collector.bucket`, such as `wait: true, delete_after: 1s`.
    fn plan(&self, name: &str, settings: &str) -> ProcessPlan {
        self.plan_on(name, name, settings)
    }

    /// The same on a machine of another name.
    fn plan_on(&self, machine: &str, name: &str, settings: &str) -> ProcessPlan {
        let url = self.url();
        let trust = self.bucket.ca_file().map(|file| format!("ca_file: {file:?}, ")).unwrap_or_default();
        let collector_yaml =
            format!("  bucket: {{ url: \"{url}\", name: {name}, log_interval: 50ms, {trust}{settings} }}\n");
        ProcessPlan { collector_yaml, ..self.machine(machine) }
    }

    /// Starts a collector, or starts it again on its old disk.
    #[track_caller]
    fn start(&self, name: &str, settings: &str) -> OutriggerProcess {
        start(&self.plan(name, settings))
    }

    /// Runs a command with the access key `operator`.
    fn run(&self, arguments: &[&str]) -> Output {
        let mut command = Command::new(binary_path());
        command.args(arguments).envs(self.bucket.environment("operator")).stdin(Stdio::null());
        command.envs(self.bucket.ca_file().map(|file| ("AWS_CA_BUNDLE", file)));
        command.env_remove("OUTRIGGER_TOKEN_FILE").env_remove("OUTRIGGER_CONFIG").output().unwrap()
    }

    fn data_dir(&self, machine: &str) -> PathBuf {
        self.machine(machine).data_dir
    }

    fn lose_disk(&self, machine: &str) {
        fs::remove_dir_all(self.data_dir(machine)).unwrap();
    }

    /// Starts one sender of numbered log records. It ends after `requests_max` requests, or when it is stopped.
    fn load(&self, process: &OutriggerProcess, requests_max: u64, pause: Duration) -> Senders {
        let name = format!("load{}", self.loads.fetch_add(1, Ordering::Relaxed));
        let plan = LoadPlan { name, senders: 1, records_per_request: RECORDS_PER_REQUEST, requests_max, pause };
        Senders::start(process.otlp_http, &plan, &self.history)
    }

    /// Sends requests of numbered log records, and expects a yes for each.
    #[track_caller]
    fn send(&self, process: &OutriggerProcess, requests: u64) {
        let before = self.history.so_far().len();
        let senders = self.load(process, requests, Duration::ZERO);
        eventually(process, "taken the requests", || senders.are_done());
        let sent = self.history.so_far().split_off(before);
        assert!(sent.iter().all(|sent| sent.outcome == Outcome::Acknowledged), "{sent:?}\n{}", process.printed());
    }

    /// Waits until the process shows every acknowledged record of the history. A record that is doubled, altered or
    /// invented fails at once.
    #[track_caller]
    fn shows_all(&self, process: &OutriggerProcess) {
        testkit::eventually("the process shows every acknowledged record", || {
            let found = search_all(process.web, "").unwrap_or_else(|error| panic!("{error}\n{}", process.printed()));
            let kept = check_kept(&self.history.so_far(), &found.records);
            // With `wait: true`, a request that was refused at its deadline is in the local log already.
            let is_true = kept.doubled + kept.altered + kept.invented == 0;
            let report = format!("{kept}; cut short: {:?}", found.cut_short);
            assert!(is_true, "{report}");
            (kept.lost + kept.torn_requests == 0).then_some(()).ok_or(report)
        });
    }
}

/// Starts a collector, and waits until it takes requests.
#[track_caller]
fn start(plan: &ProcessPlan) -> OutriggerProcess {
    OutriggerProcess::start_accepting(plan, DEADLINE).unwrap_or_else(|error| panic!("{error}"))
}
