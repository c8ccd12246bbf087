//! Runs rules: a thread evaluates them over the history of metrics, and a task sends the alerts.

use crate::maintenance::StopFlag;
use crate::rules_file;
use api::{AlertNews, AlertSender, RuleBook};
use basics::{Clock, MemoryBudget, TenantId};
use fleet_metrics::FleetMetrics;
use ingest::{Ingest, TenantDirectory};
use metric_store::MetricStore;
use promql::{Answer, Engine, PromqlError, Query, Settings};
use query::QueryGuard;
use rules::{Asker, Group};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, SystemTime};
use tokio::sync::mpsc;

/// How often to check whether a group is due.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How often to check whether a file has changed.
const FILES_INTERVAL: Duration = Duration::from_secs(10);
/// Longest evaluation of one rule.
const RULE_TIMEOUT: Duration = Duration::from_secs(30);
/// Rules share this part of the memory budget, which queries cannot take.
const MEMORY_SHARE_OF_BUDGET: u64 = 8;
/// Notifications waiting to be sent. Further ones are dropped and repeated a minute later.
const NEWS_MAX: usize = 64;

/// The settings for evaluating rules.
pub(crate) struct RulesSettings {
    pub(crate) files: Vec<PathBuf>,
    pub(crate) interval: Duration,
    pub(crate) tenant: basics::TenantName,
    pub(crate) alertmanagers: Vec<String>,
    pub(crate) webhooks: Vec<String>,
}

/// The thread that evaluates rules.
pub(crate) struct RulesRunner {
    settings: RulesSettings,
    fleet: Arc<FleetMetrics>,
    history: Arc<MetricStore>,
    ingest: Arc<Ingest>,
    tenants: Arc<TenantDirectory>,
    clock: Arc<dyn Clock>,
    memory: MemoryBudget,
    book: Arc<RuleBook>,
    news: mpsc::Sender<AlertNews>,
    groups: Vec<(Group, Duration)>,
    /// The modification times of the files when they were last read.
    read: Vec<Option<SystemTime>>,
    check_files_at: Duration,
}

/// The stores and services that rules use.
pub(crate) struct RulesResources {
    pub(crate) fleet: Arc<FleetMetrics>,
    pub(crate) history: Arc<MetricStore>,
    /// The admission of metrics.
    pub(crate) ingest: Arc<Ingest>,
    pub(crate) tenants: Arc<TenantDirectory>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) budget: MemoryBudget,
}

impl RulesRunner {
    /// Returns the thread's body, and the task that sends alerts.
    pub(crate) fn new(
        settings: RulesSettings,
        resources: RulesResources,
        book: Arc<RuleBook>,
    ) -> (RulesRunner, AlertSender) {
        let (news, receiver) = mpsc::channel(NEWS_MAX);
        let sender = AlertSender::new(&settings.alertmanagers, &settings.webhooks, receiver);
        let RulesResources { fleet, history, ingest, tenants, clock, budget } = resources;
        let memory = budget.share(budget.limit_bytes() / MEMORY_SHARE_OF_BUDGET);
        let runner = RulesRunner {
            settings,
            fleet,
            history,
            ingest,
            tenants,
            clock,
            memory,
            book,
            news,
            groups: Vec::new(),
            read: Vec::new(),
            check_files_at: Duration::ZERO,
        };
        (runner, sender)
    }

    pub(crate) fn run(mut self, stop: &StopFlag) {
        while !stop.wait(POLL_INTERVAL) {
            let now = self.clock.monotonic();
            if now >= self.check_files_at {
                self.check_files_at = now + FILES_INTERVAL;
                self.read_files(now);
            }
            // During the replay, missing data would raise false alerts, and pending alerts could not be restored.
            if !self.ingest.is_replaying() {
                self.evaluate(now, stop);
            }
        }
    }

    /// Reloads the files when one has changed. After an error the old rules stay in effect.
    fn read_files(&mut self, now: Duration) {
        let changed = |path: &PathBuf| std::fs::metadata(path).and_then(|facts| facts.modified()).ok();
        let read: Vec<Option<SystemTime>> = self.settings.files.iter().map(changed).collect();
        if read == self.read {
            return;
        }
        self.read = read;
        let interval = self.settings.interval;
        let groups =
            self.settings.files.iter().map(|file| rules_file::load(file, interval)).collect::<Result<Vec<_>, _>>();
        match groups {
            Ok(groups) => {
                // Alerts survive a reload, because their state is in the history.
                self.groups = groups.into_iter().flatten().map(|group| (group, now)).collect();
                let count: usize = self.groups.iter().map(|(group, _)| group.view().rules.len()).sum();
                tracing::info!(rules = count, groups = self.groups.len(), "rules read");
                self.show();
            }
            Err(mistakes) => tracing::error!("rules are not reloaded, because a file has mistakes:\n{mistakes}"),
        }
    }

    fn evaluate(&mut self, now: Duration, stop: &StopFlag) {
        // A tenant without an id has no metrics, and nothing can be written for it.
        let Some(tenant) = self.tenants.find(&self.settings.tenant) else { return };
        let (clock, memory) = (&self.clock, &self.memory);
        let asker = HistoryAsker { history: &self.history, tenant, clock, memory, is_given_up: stop.flag() };
        let mut has_run = false;
        for (group, due) in &mut self.groups {
            if now < *due || stop.is_set() {
                continue;
            }
            // Advance by whole intervals, so a late evaluation does not shift the later ones.
            while *due <= now {
                *due += group.interval;
            }
            let (fleet, history) = (&self.fleet, &self.history);
            let begun = self.clock.monotonic();
            let evaluated = group.evaluate(self.clock.now().0.div_euclid(1_000_000), &asker, &mut |work| {
                fleet.still(|| history.write(tenant, |sink| work(sink)));
            });
            group.note_duration(self.clock.monotonic().saturating_sub(begun));
            has_run = true;
            // A cancelled query does not count as a failure of its rule.
            let failed = if stop.is_set() { Vec::new() } else { evaluated.failed };
            for (rule, error) in failed {
                tracing::warn!(group = &*group.name, rule = &*rule, error = &*error, "a rule could not be evaluated");
            }
            if !evaluated.told.is_empty() {
                let news = AlertNews { alerts: evaluated.told, patience: group.patience() };
                if self.news.try_send(news).is_err() {
                    tracing::warn!("too many alerts are waiting for their receivers; they are sent again in a minute");
                }
            }
        }
        if has_run {
            self.show();
        }
    }

    fn show(&self) {
        self.book.set(self.groups.iter().map(|(group, _)| group.view()).collect());
    }
}

struct HistoryAsker<'a> {
    history: &'a MetricStore,
    tenant: TenantId,
    clock: &'a Arc<dyn Clock>,
    memory: &'a MemoryBudget,
    /// Set when the collector stops.
    is_given_up: Arc<AtomicBool>,
}

impl Asker for HistoryAsker<'_> {
    fn ask(&self, query: &Query, time_ms: i64, lookback: Option<Duration>) -> Result<Answer, PromqlError> {
        let deadline = self.clock.monotonic() + RULE_TIMEOUT;
        let guard = QueryGuard::new(self.clock.clone(), deadline, self.is_given_up.clone(), self.memory.clone());
        let limits = guard.for_series();
        let mut settings = Settings::default();
        if let Some(lookback) = lookback {
            settings.lookback_ms = i64::try_from(lookback.as_millis()).unwrap_or(i64::MAX);
        }
        let stored = self.history.snapshot(self.tenant);
        let source = metric_store::ClassicView::of(&stored);
        Engine { source: &source, watch: &limits, workers: &limits, settings: &settings }.instant(query, time_ms)
    }
}
