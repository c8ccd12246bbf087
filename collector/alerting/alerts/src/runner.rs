//! Runs rules: a thread evaluates the rule files, another the [`saved`] rules, a third is the [`watcher`] of findings, and a task sends the alerts.
//!
//! Always true: a change in the state of alerts is synced, and shown by the API, before its notification leaves. If the disk
//! fails, the notification leaves anyway, because it may be the one about that disk.
//!
//! With a bucket, a [`Leadership`] says which collector evaluates. It publishes the state before a notification leaves. The others
//! show that state and save it, and the next one continues from it as after a restart.

mod leadership;
mod lease;
mod published;
mod recorder;
mod saved;
mod watcher;

use crate::locale::Locale;
use crate::notifier::{AlertBatch, AlertReceivers, NotificationLog, Notifier, ReceiverSettings};
use crate::registry::RuleRegistry;
use crate::rule_files::{self, WatchedFiles};
use crate::search::StoredRecords;
use crate::slos::CONFIGURED_SLOS_FILE;
use basics::{Clock, Disk, MemoryBudget, StateFile, TenantId, TenantName, error_chain};
use executor::QueryGuard;
use leadership::HandOver;
use live_series::LiveSeries;
use metric_store::MetricStore;
use pipeline::{Ingest, RecordedSamples, TenantDirectory};
use promql::{Engine, PromqlError, Query, QueryOutput, Settings};
use published::{FileText, PublishedState};
use record_store::RecordStore;
use recorder::Recorder;
use rules::{ALERT_STATE_FORMAT, External, Querier, RESEND_INTERVAL, Records, RuleFile, RuleSet, Slo};
use service::limits::RELOAD_INTERVAL;
use service::reload::Settling;
use service::{StopFlag, timers};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::mpsc;

pub use leadership::{Leadership, LeadershipResources};
pub use lease::{Lease, LeaseDocument, LeaseRenewer};
pub use saved::SavedRulesRunner;
pub use watcher::IncidentWatcher;

/// The file of alerts in the data directory.
const STATE_FILE: &str = "alerts";
/// How often to check whether a group is due.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How often the own files are compared with those of the collector that evaluates.
const COMPARISON_INTERVAL: Duration = Duration::from_secs(5);
/// How often to retry when the tenant of the rules cannot be added.
const REGISTRATION_INTERVAL: Duration = Duration::from_secs(5);
/// Longest query of a rule or of a template.
const RULE_TIMEOUT: Duration = Duration::from_secs(30);
/// Longest PromQL query of a rule that a tenant has saved. Other tenants wait for it.
const SAVED_RULE_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest search of a rule. All rules wait for it, and one that is slow is evaluated less often.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);
/// Rule files share this part of the memory budget, which queries cannot take. Saved rules have half as much.
const MEMORY_SHARE_OF_BUDGET: u64 = 8;
/// How long an alert of the quickest group stays valid at a receiver.
const TIMEOUT_MIN: Duration = Duration::from_secs(240);
/// Notifications waiting to be sent. Further ones are dropped and repeated a minute later.
const BATCHES_MAX: usize = 256;

/// The settings for evaluating rules.
pub struct RulesSettings {
    /// The rule files, or patterns that match them.
    pub files: Vec<PathBuf>,
    /// The SLOs of the configuration. Their rules are evaluated like one more file.
    pub slos: Vec<Slo>,
    /// The interval of groups that set none.
    pub interval: Duration,
    /// The tenant whose data the rule files cover.
    pub tenant: TenantName,
    /// Where alerts are sent.
    pub receivers: ReceiverSettings,
    /// The external labels and URL that alerts carry.
    pub external: External,
    /// Whether incidents are sent to the receivers.
    pub notifies_incidents: bool,
    /// How the texts that Outrigger itself writes into alerts are written.
    pub locale: Locale,
}

/// The bodies of the threads, and the task that sends alerts.
pub struct Runners {
    /// Evaluates the rule files.
    pub files: RulesRunner,
    /// Evaluates the saved rules.
    pub saved: SavedRulesRunner,
    /// Watches findings.
    pub watcher: IncidentWatcher,
    /// Sends the alerts of all three.
    pub notifier: Notifier,
}

/// Evaluates a group of any tenant, and passes its alerts on.
#[derive(Clone)]
struct Evaluator {
    recorder: Recorder,
    history: Arc<MetricStore>,
    ingest: Arc<Ingest>,
    logs: Arc<RecordStore>,
    spans: Arc<RecordStore>,
    receivers: AlertReceivers,
    tenants: Arc<TenantDirectory>,
    clock: Arc<dyn Clock>,
    memory: MemoryBudget,
    search_timeout: Duration,
    promql_timeout: Duration,
    external: External,
    locale: Locale,
    book: Arc<RuleRegistry>,
    batch: mpsc::Sender<AlertBatch>,
}

/// A file that keeps the state of alerts.
struct AlertFile {
    file: StateFile,
    /// The file is behind the state in memory.
    is_unsaved: bool,
    is_save_failing: bool,
}

/// The thread that evaluates the rule files.
pub struct RulesRunner {
    settings: RulesSettings,
    evaluator: Evaluator,
    /// Until the files are read for the first time.
    first_sequence: Option<u64>,
    rules: RuleSet,
    /// When each group is evaluated next.
    due: Vec<Duration>,
    alert_file: AlertFile,
    files: WatchedFiles,
    /// The rules in effect are not those of `files`.
    is_outdated: bool,
    check_files_at: Duration,
    register_tenant_at: Duration,
    /// When the own files are next compared with those of the collector that evaluates, and whether they differed last time.
    comparison: (Duration, bool),
    /// Decides whether this process evaluates the rule files.
    pub leadership: Leadership,
    /// The texts of the files in effect, which may be another collector's, and their rules. Empty without a bucket.
    texts: (Vec<FileText>, Vec<RuleFile>),
}

/// The stores and services that rules use.
pub struct RulesResources {
    /// Holds the state of alerts.
    pub disk: Arc<dyn Disk>,
    /// The data directory on that disk.
    pub data_dir: PathBuf,
    /// The latest value of each series.
    pub fleet: Arc<LiveSeries>,
    /// The samples that rules query and record.
    pub history: Arc<MetricStore>,
    /// The admission of metrics.
    pub ingest: Arc<Ingest>,
    /// The log records that rules search.
    pub logs: Arc<RecordStore>,
    /// The spans that rules search.
    pub spans: Arc<RecordStore>,
    /// The lowest sequence of the records that arrive in this run.
    pub first_sequence: u64,
    /// Maps the names of tenants to their numbers.
    pub tenants: Arc<TenantDirectory>,
    /// Schedules evaluations.
    pub clock: Arc<dyn Clock>,
    /// Queries reserve their memory from this.
    pub budget: MemoryBudget,
}

impl RulesSettings {
    fn has_rules(&self) -> bool {
        !self.files.is_empty() || !self.slos.is_empty()
    }

    /// The rules of the SLOs, if there are any.
    fn slo_file(&self) -> Option<FileText> {
        (!self.slos.is_empty())
            .then(|| (CONFIGURED_SLOS_FILE.to_owned(), Ok(Slo::rule_file(&self.slos, self.locale.language))))
    }
}

impl AlertFile {
    /// `None` if the file cannot be read, which is logged.
    fn restore<T>(&mut self, decode: fn(&[u8]) -> Option<T>) -> Option<T> {
        let saved = self.file.read().map_err(|error| error_chain(&error));
        let state = saved.and_then(|bytes| decode(&bytes.unwrap_or_default()).ok_or("it is malformed".to_owned()));
        if let Err(error) = &state {
            tracing::error!(error, "cannot read the saved alert state; all alerts are reset");
            self.is_unsaved = true;
        }
        state.ok()
    }

    fn save(&mut self, state: &[u8]) {
        let saved = self.file.write(state);
        if let Err(error) = &saved
            && !self.is_save_failing
        {
            tracing::error!(error = error_chain(error), "cannot save the alert state; alerts are still sent");
        }
        self.is_unsaved = saved.is_err();
        self.is_save_failing = saved.is_err();
    }
}

impl RulesRunner {
    /// Returns itself with the other runners.
    pub fn with_others(settings: RulesSettings, resources: RulesResources, book: Arc<RuleRegistry>) -> Runners {
        book.language.get_or_init(|| settings.locale.language);
        book.slos.configure(&settings.tenant, &settings.slos);
        let (batch, receiver) = mpsc::channel(BATCHES_MAX);
        let RulesSettings { receivers, external, .. } = &settings;
        let log = NotificationLog::new(resources.disk.clone(), &resources.data_dir);
        let sender = Notifier::new(receivers, log, receiver, book.silences.clone(), &resources.clock);
        sender.receivers().set_external_url(&external.url);
        if !receivers.chats.is_empty() && external.url.is_empty() {
            tracing::warn!("chat notifications will have no links; set collector.rules.external_url");
        }
        let RulesResources { disk, data_dir, fleet, history, ingest, logs, spans, tenants, clock, budget, .. } =
            resources;
        let file = |name, format| {
            let file = StateFile::new(disk.clone(), data_dir.join(name), format);
            AlertFile { file, is_unsaved: false, is_save_failing: false }
        };
        let memory_bytes = budget.limit_bytes() / MEMORY_SHARE_OF_BUDGET;
        let recorder = Recorder { ingest: ingest.clone(), fleet, history: history.clone(), in_flight: Arc::default() };
        let evaluator = Evaluator {
            recorder,
            history,
            ingest,
            logs,
            spans,
            receivers: sender.receivers(),
            tenants,
            clock,
            memory: budget.share(memory_bytes),
            search_timeout: SEARCH_TIMEOUT,
            promql_timeout: RULE_TIMEOUT,
            external: external.clone(),
            locale: settings.locale,
            book,
            batch,
        };
        let memory = budget.share(memory_bytes / 2);
        let search_timeout = saved::SEARCH_TIMEOUT;
        let of_saved = Evaluator { memory, search_timeout, promql_timeout: SAVED_RULE_TIMEOUT, ..evaluator.clone() };
        let saved = SavedRulesRunner::new(of_saved, file(saved::STATE_FILE, saved::STATE_FORMAT), settings.interval);
        let watcher = IncidentWatcher::new(
            Evaluator { memory: budget.share(memory_bytes), ..evaluator.clone() },
            settings.notifies_incidents,
        );
        let runner = RulesRunner {
            files: WatchedFiles::new(settings.files.clone()),
            settings,
            evaluator,
            first_sequence: Some(resources.first_sequence),
            rules: RuleSet::default(),
            due: Vec::new(),
            alert_file: file(STATE_FILE, ALERT_STATE_FORMAT),
            is_outdated: true,
            check_files_at: Duration::ZERO,
            register_tenant_at: Duration::ZERO,
            comparison: (Duration::ZERO, false),
            leadership: Leadership::default(),
            texts: Default::default(),
        };
        Runners { files: runner, saved, watcher, notifier: sender }
    }

    /// Evaluates the rule files on the calling thread, until `stop` is set.
    pub fn run(mut self, stop: &StopFlag) {
        self.rules = self.alert_file.restore(RuleSet::decode).unwrap_or_default();
        while !stop.wait(POLL_INTERVAL) {
            let now = self.evaluator.clock.monotonic();
            let is_ready = self.evaluator.is_ready();
            let has_work = self.settings.has_rules() || (self.rules.has_state() && !self.leadership.is_following());
            if let Some(hand_over) = self.leadership.poll(is_ready.then_some(has_work)) {
                self.follow(&hand_over);
            }
            if now >= self.check_files_at {
                self.check_files_at = now + timers::scaled(RELOAD_INTERVAL);
                let in_effect: Vec<PathBuf> = self.rules.files().map(PathBuf::from).collect();
                self.is_outdated |= self.files.reload(&in_effect, Settling::CONFIGURATION);
            }
            if !self.leadership.is_following() {
                if std::mem::take(&mut self.is_outdated) {
                    self.load_files(now);
                }
                self.register_tenant(now);
            }
            if now >= self.comparison.0 && self.leadership.is_shared() {
                self.compare_files(now);
            }
            if is_ready && self.leadership.is_evaluating() {
                self.evaluate(now, stop);
            }
            if self.leadership.is_publishing_due() && !stop.is_set() {
                self.publish();
            }
        }
    }

    /// Shows and saves the state of the collector that evaluates. The own files are put in effect when this one takes over.
    fn follow(&mut self, hand_over: &HandOver) {
        self.is_outdated = true;
        self.first_sequence = None;
        let Some(PublishedState { interval, files, mut tenants }) = PublishedState::decode(&hand_over.bytes) else {
            return;
        };
        let (tenant, mut rules, health) =
            tenants.pop().unwrap_or_else(|| (self.settings.tenant.clone(), RuleSet::default(), Default::default()));
        if files != self.texts.0 {
            let parsed = parse_all(&files, interval);
            self.texts = (files, parsed);
        }
        rules.replace(self.texts.1.clone(), &self.settings.external);
        self.evaluator.book.set(&tenant, health.views(&rules));
        self.evaluator.send_ends(&self.settings.tenant, hand_over, &self.rules, &rules);
        // After a takeover or a restart they would be shown to the own tenant.
        if tenant != self.settings.tenant {
            rules = RuleSet::default();
        }
        let state = rules.encode();
        if state != std::mem::replace(&mut self.rules, rules).encode() || self.alert_file.is_unsaved {
            self.alert_file.save(&state);
        }
    }

    /// Warns when the files in effect are not the own ones. A change does not reach all collectors at once, so they must differ
    /// twice. A collector without files never evaluates any.
    fn compare_files(&mut self, now: Duration) {
        let do_differ = self.leadership.is_held_by_another() && self.settings.has_rules() && self.do_files_differ();
        self.evaluator.book.set_files_differ(do_differ && self.comparison.1);
        self.comparison = (now + timers::scaled(COMPARISON_INTERVAL), do_differ);
    }

    /// Whether this collector's rule files differ from the rules in effect.
    fn do_files_differ(&self) -> bool {
        let mut on_disk: BTreeSet<_> = self.files.texts().into_iter().map(|(_, text)| text.ok()).collect();
        on_disk.extend(self.settings.slo_file().map(|(_, text)| text.ok()));
        let in_effect: BTreeSet<_> = self.texts.0.iter().map(|(_, text)| text.clone().ok()).collect();
        on_disk != in_effect
    }

    fn publish(&mut self) {
        let tenants = [(&self.settings.tenant, &self.rules)];
        self.leadership.publish(published::encode(self.settings.interval, &self.texts.0, &tenants));
    }

    /// Puts the own files in effect.
    fn load_files(&mut self, now: Duration) {
        let mut texts = self.files.texts();
        texts.extend(self.settings.slo_file());
        let files = parse_all(&texts, self.settings.interval);
        if self.leadership.is_shared() {
            self.texts = (texts, files.clone());
        }
        for problem in files.iter().flat_map(|file| &file.problems) {
            let at = &*problem.location;
            let message = &*problem.message;
            if problem.is_warning {
                tracing::warn!(at, problem = message, "a rule may not work as intended");
            } else {
                tracing::error!(at, problem = message, "a rule file has an error; the other rules are in effect");
            }
        }
        if self.settings.has_rules() {
            let rules: usize = files.iter().map(RuleFile::rule_count).sum();
            tracing::info!(rules, files = files.len(), "rules loaded");
        }
        self.alert_file.is_unsaved |= self.rules.has_state();
        self.rules.replace(files, &self.settings.external);
        if let Some(first) = self.first_sequence.take() {
            self.rules.count_arrivals_after(self.evaluator.logs.collector(), first.saturating_sub(1));
        }
        self.leadership.touch(&mut self.rules);
        self.due = vec![now; self.rules.groups().len()];
        self.evaluator.book.set(&self.settings.tenant, self.rules.views());
    }

    /// Rules also run for a tenant that has sent nothing: `absent` must fire, and saved alerts must end.
    fn register_tenant(&mut self, now: Duration) {
        if now < self.register_tenant_at {
            return;
        }
        self.register_tenant_at = now + timers::scaled(REGISTRATION_INTERVAL);
        let is_needed = self.settings.has_rules() || self.rules.has_state();
        if is_needed && let Err(error) = self.evaluator.tenants.ensure(&self.settings.tenant) {
            tracing::error!(
                error = error_chain(&error),
                "rules are not evaluated, because their tenant cannot be added"
            );
        }
    }

    fn evaluate(&mut self, now: Duration, stop: &StopFlag) {
        let Some(tenant) = self.evaluator.tenants.find(&self.settings.tenant) else { return };
        let mut is_view_stale = false;
        for index in 0..self.due.len() {
            if now < self.due[index] || stop.is_set() {
                continue;
            }
            // Advance by whole intervals, so a late evaluation does not shift the later ones.
            while self.due[index] <= now {
                self.due[index] += self.rules.groups()[index].interval;
            }
            self.leadership.prepare(&mut self.rules, index);
            let evaluated = self.evaluator.evaluate(&mut self.rules, index, &self.settings.tenant, tenant, stop);
            let Some((batch, is_changed)) = evaluated else { break };
            if is_changed || self.alert_file.is_unsaved {
                self.alert_file.save(&self.rules.encode());
            }
            if !batch.alerts.is_empty() && self.leadership.is_shared() {
                self.publish();
                if !self.leadership.confirm() {
                    return;
                }
            }
            // A receiver may query the API as soon as it is notified. Other groups share one update after the loop.
            is_view_stale = !is_changed;
            if is_changed {
                self.evaluator.book.set(&self.settings.tenant, self.rules.views());
            }
            self.evaluator.send(batch);
        }
        if is_view_stale {
            self.evaluator.book.set(&self.settings.tenant, self.rules.views());
        }
    }
}

fn parse_all(texts: &[FileText], interval: Duration) -> Vec<RuleFile> {
    texts.iter().map(|(path, text)| rule_files::parse(Path::new(path), text.clone(), interval)).collect()
}

impl Evaluator {
    /// False while the collector starts, when missing or old data would raise false alerts and resolve true ones.
    fn is_ready(&self) -> bool {
        !self.ingest.is_replaying() && !self.book.awaits_own_metrics.load(Ordering::Acquire)
    }

    /// Returns the alerts to send, and whether the state must be saved first; `None` when the collector is stopping.
    fn evaluate(
        &self,
        rules: &mut RuleSet,
        index: usize,
        tenant_name: &TenantName,
        tenant: TenantId,
        stop: &StopFlag,
    ) -> Option<(AlertBatch, bool)> {
        let history = &self.history;
        let clock = &self.clock;
        let memory = &self.memory;
        let is_given_up = stop.flag();
        let guard =
            |within| QueryGuard::new(clock.clone(), clock.monotonic() + within, is_given_up.clone(), memory.clone());
        let logs = &*self.logs;
        let spans = &*self.spans;
        let records = StoredRecords {
            logs,
            spans,
            tenant: Some(tenant),
            environment: None,
            guard: &|| guard(self.search_timeout),
        };
        let timeout = self.promql_timeout;
        let receivers = &self.receivers;
        let recorded = RefCell::new(RecordedSamples::default());
        let recorder = &self.recorder;
        let querier = StoreQuerier {
            history,
            tenant,
            clock,
            guard: &guard,
            timeout,
            records,
            receivers,
            recorder,
            recorded: &recorded,
        };
        let begun = clock.monotonic();
        let evaluated =
            rules.evaluate(index, clock.now().as_millis(), &querier, &mut |work| work(&mut *recorded.borrow_mut()));
        recorder.store(tenant, &recorded.take());
        // Cancelled queries are no failures, and their results are neither saved nor sent.
        if stop.is_set() {
            return None;
        }
        let group = &mut rules.groups()[index];
        group.note_duration(clock.monotonic().saturating_sub(begun));
        for (rule, error) in evaluated.failed {
            tracing::warn!(group = &*group.name, rule = &*rule, error = &*error, "a rule could not be evaluated");
        }
        for (rule, error) in evaluated.failed_templates {
            tracing::warn!(group = &*group.name, rule = &*rule, error = &*error, "a template could not be expanded");
        }
        let alerts = evaluated
            .to_send
            .into_iter()
            .map(|mut alert| {
                alert.labels = self.book.sent_labels(tenant_name, &alert.labels);
                alert
            })
            .collect();
        let external_url = self.external.url.clone();
        Some((AlertBatch { alerts, validity: group.validity(), external_url }, evaluated.is_changed))
    }

    /// Ends the alerts of `current` that the collector with the rules `other` will never end.
    fn send_ends(&self, tenant: &TenantName, hand_over: &HandOver, current: &RuleSet, other: &RuleSet) {
        let mut alerts = hand_over.ends(current, other, self.clock.now().as_millis());
        for alert in &mut alerts {
            alert.labels = self.book.sent_labels(tenant, &alert.labels);
        }
        self.send(AlertBatch { alerts, validity: TIMEOUT_MIN, external_url: self.external.url.clone() });
    }

    fn send(&self, batch: AlertBatch) {
        if !batch.alerts.is_empty() && self.batch.try_send(batch).is_err() {
            tracing::warn!("too many alerts are queued for their receivers; retrying in a minute");
        }
    }
}

struct StoreQuerier<'a> {
    history: &'a MetricStore,
    tenant: TenantId,
    clock: &'a Arc<dyn Clock>,
    /// Makes a guard that ends after a time, or when the collector stops.
    guard: &'a dyn Fn(Duration) -> QueryGuard,
    timeout: Duration,
    records: StoredRecords<'a>,
    receivers: &'a AlertReceivers,
    recorder: &'a Recorder,
    /// The samples of the group that are not stored yet. They share one sync, unless a rule reads them.
    recorded: &'a RefCell<RecordedSamples>,
}

impl Querier for StoreQuerier<'_> {
    fn monotonic(&self) -> Duration {
        self.clock.monotonic()
    }

    fn records(&self) -> Option<&dyn Records> {
        Some(&self.records)
    }

    fn is_receiver_behind(&self) -> bool {
        self.receivers.is_any_unreachable()
    }

    fn resend_interval(&self) -> Duration {
        timers::scaled(RESEND_INTERVAL)
    }

    fn ask(&self, query: &Query, time_ms: i64) -> Result<QueryOutput, PromqlError> {
        if recorder::may_read(query, &self.recorded.borrow()) {
            self.recorder.store(self.tenant, &self.recorded.take());
        }
        self.evaluate(&self.history.snapshot(self.tenant), query, time_ms)
    }

    fn ask_reachable(&self, query: &Query, time_ms: i64) -> Option<QueryOutput> {
        self.evaluate(&self.history.snapshot(self.tenant).past_damage(), query, time_ms).ok()
    }
}

impl StoreQuerier<'_> {
    fn evaluate(
        &self,
        stored: &metric_store::SeriesSnapshot,
        query: &Query,
        time_ms: i64,
    ) -> Result<QueryOutput, PromqlError> {
        let limits = (self.guard)(self.timeout).for_series();
        let settings = Settings::default();
        let source = metric_store::ClassicView::new(stored);
        Engine { source: &source, watch: &limits, workers: &limits, settings: &settings }.instant(query, time_ms)
    }
}
