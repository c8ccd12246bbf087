//! Evaluates the rules and the SLOs that tenants have saved, on a thread of its own, so that the rule files never wait for them.
//!
//! Always true:
//! - tenants take turns, one search each. After its turn a tenant rests for several times as long, whether the time went
//!   into the search, into reading its changed rules or into saving its alerts;
//! - a change in the state of alerts is synced before its notification leaves, as for the rule files.

use super::leadership::HandOver;
use super::published::{self, Health, PublishedState};
use super::{AlertFile, Evaluator, Leadership, POLL_INTERVAL};
use crate::saved_rules::SavedRule;
use crate::slos::{SAVED_SLOS_FILE, SavedSlo};
use basics::{ByteReader, StateFormat, TenantName};
use rules::{ALERT_STATE_FORMAT, RuleFile, RuleSet};
use service::StopFlag;
use service::tenant_file::{put_text, tenant_named};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The file of their alerts in the data directory.
pub(super) const STATE_FILE: &str = "saved-rule-alerts";
pub(super) const STATE_FORMAT: StateFormat = StateFormat { magic: *b"OTRSALRT", ..ALERT_STATE_FORMAT };
/// Longest search. Other tenants wait for it.
pub(super) const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);
/// A tenant rests this many times as long as its turn took, so it has at most a fifth of the thread.
const REST_FACTOR: u32 = 4;
/// The shortest pause between two rounds of turns.
const PAUSE_MIN: Duration = Duration::from_millis(1);
/// Arrivals of records change the state all the time. Without a notification it is saved only this often.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);
/// A tenant's changes wait while its removed rules have more alerts than this. Their ends are resent for 15 minutes, so a tenant
/// that keeps adding and removing rules would otherwise fill the queues of the receivers.
const REMOVED_ALERTS_MAX: usize = 10_000;

/// The thread that evaluates saved rules.
pub struct SavedRulesRunner {
    evaluator: Evaluator,
    file: AlertFile,
    interval: Duration,
    tenants: BTreeMap<TenantName, TenantRules>,
    save_at: Duration,
    /// Decides whether this process evaluates the saved rules.
    pub leadership: Leadership,
}

#[derive(Default)]
struct TenantRules {
    /// What `rules` were made from; `None` while they are as the previous run left them.
    source: Option<Source>,
    /// `source`, parsed. It is kept only with a bucket, where each new state of another collector needs it.
    parsed: Option<Vec<RuleFile>>,
    rules: RuleSet,
    /// What another collector said about `rules`.
    health: Health,
    /// When each group is evaluated next.
    due: Vec<Duration>,
}

/// What a tenant has saved.
#[derive(PartialEq)]
struct Source {
    rules: Arc<Vec<SavedRule>>,
    /// The error says why the file of SLOs cannot be read.
    slos: Result<Arc<Vec<SavedSlo>>, String>,
}

/// Until when each tenant rests.
#[derive(Default)]
struct Rests(BTreeMap<TenantName, Duration>);

impl Rests {
    /// Gives a turn to each tenant that is not resting. A turn returns when its tenant has work again, if ever. Returns
    /// the pause until the next round.
    fn take_turns(
        &mut self,
        names: Vec<TenantName>,
        now: impl Fn() -> Duration,
        mut turn: impl FnMut(&TenantName) -> Option<Duration>,
    ) -> Duration {
        let mut wake_at = now() + POLL_INTERVAL;
        for name in names {
            let rests_until = self.0.entry(name.clone()).or_default();
            let begun = now();
            let mut due = Some(begun);
            if *rests_until <= begun {
                due = turn(&name);
                let ended = now();
                *rests_until = ended + ended.saturating_sub(begun) * REST_FACTOR;
            }
            wake_at = due.map_or(wake_at, |due| wake_at.min(due.max(*rests_until)));
        }
        wake_at.saturating_sub(now()).max(PAUSE_MIN)
    }
}

impl SavedRulesRunner {
    pub(super) fn new(evaluator: Evaluator, file: AlertFile, interval: Duration) -> SavedRulesRunner {
        let tenants = BTreeMap::new();
        let leadership = Leadership::default();
        SavedRulesRunner { evaluator, file, interval, tenants, save_at: Duration::ZERO, leadership }
    }

    /// Evaluates the saved rules on the calling thread, until `stop` is set.
    pub fn run(mut self, stop: &StopFlag) {
        self.tenants = self.file.restore(decode).unwrap_or_default();
        let mut rests = Rests::default();
        let mut pause = POLL_INTERVAL;
        let clock = self.evaluator.clock.clone();
        while !stop.wait(pause) {
            // While the file of saved rules is damaged, nothing is evaluated and their saved alerts stay as they are.
            let Some(all) = self.evaluator.book.saved.all() else { continue };
            let slos = self.evaluator.book.slos.file.all().map_err(|error| error.into_parts().1);
            let names: Vec<_> = all.keys().chain(slos.iter().flat_map(|slos| slos.keys())).collect();
            let has_work = !names.is_empty() || self.tenants.values().any(|tenant| tenant.rules.has_state());
            if let Some(hand_over) = self.leadership.poll((!self.evaluator.ingest.is_replaying()).then_some(has_work)) {
                self.follow(&hand_over);
            }
            for name in names {
                self.tenants.entry(name.clone()).or_default();
            }
            let names = self.tenants.keys().cloned().collect();
            pause = rests.take_turns(
                names,
                || clock.monotonic(),
                |name| {
                    let rules = all.get(name).cloned().unwrap_or_default();
                    let slos = slos.clone().map(|slos| slos.get(name).cloned().unwrap_or_default());
                    self.reload(name, Source { rules, slos });
                    self.evaluate(name, stop)
                },
            );
            if self.file.is_unsaved && clock.monotonic() >= self.save_at && !stop.is_set() {
                self.save();
            }
            if self.leadership.is_publishing_due() && !stop.is_set() {
                self.publish();
            }
        }
    }

    /// Shows and saves the state of the collector that evaluates.
    fn follow(&mut self, hand_over: &HandOver) {
        let Some(published) = PublishedState::decode(&hand_over.bytes) else { return };
        let mut states: BTreeMap<_, _> =
            published.tenants.into_iter().map(|(name, rules, health)| (name, (rules, health))).collect();
        for name in states.keys() {
            self.tenants.entry(name.clone()).or_default();
        }
        let Evaluator { book, external, clock, .. } = &self.evaluator;
        for (name, tenant) in &mut self.tenants {
            let (mut rules, health) = states.remove(name).unwrap_or_default();
            if let Some(files) = &tenant.parsed {
                rules.replace(files.clone(), external);
                tenant.due = vec![clock.monotonic(); rules.groups().len()];
                book.set_saved(name, health.views(&rules));
            }
            self.evaluator.send_ends(name, hand_over, &tenant.rules, &rules);
            self.file.is_unsaved |= rules.encode() != tenant.rules.encode();
            tenant.rules = rules;
            tenant.health = health;
        }
    }

    fn publish(&mut self) {
        let tenants: Vec<_> = self.tenants.iter().map(|(name, tenant)| (name, &tenant.rules)).collect();
        self.leadership.publish(published::encode(self.interval, &[], &tenants));
    }

    /// Puts a tenant's rules in effect if they have changed.
    fn reload(&mut self, name: &TenantName, source: Source) {
        let Evaluator { book, external, clock, .. } = &self.evaluator;
        let Some(tenant) = self.tenants.get_mut(name) else { return };
        let is_same = tenant.source.as_ref().map(|old| *old == source);
        if is_same.is_some_and(|is_same| is_same || tenant.rules.removed_alert_count() > REMOVED_ALERTS_MAX) {
            return;
        }
        let slo_file = match &source.slos {
            Ok(slos) => {
                let text = book.slo_rules(book.slos.without_hidden(name, slos).map(|saved| &saved.slo));
                RuleFile::parse(SAVED_SLOS_FILE, &text, self.interval)
            }
            // This keeps their alerts from being resolved.
            Err(reason) => RuleFile::unreadable(SAVED_SLOS_FILE, reason.clone(), self.interval),
        };
        let files = vec![SavedRule::parse_all(&source.rules, book.language(), self.interval), slo_file];
        self.file.is_unsaved |= tenant.rules.has_state();
        tenant.parsed = self.leadership.is_shared().then(|| files.clone());
        tenant.rules.replace(files, external);
        self.leadership.touch(&mut tenant.rules);
        tenant.source = Some(source);
        tenant.due = vec![clock.monotonic(); tenant.rules.groups().len()];
        book.set_saved(name, std::mem::take(&mut tenant.health).views(&tenant.rules));
    }

    /// Evaluates a tenant's most overdue rule, if one is due. Returns when its next one is due.
    fn evaluate(&mut self, name: &TenantName, stop: &StopFlag) -> Option<Duration> {
        let evaluator = &self.evaluator;
        let now = self.evaluator.clock.monotonic();
        if !evaluator.is_ready() || stop.is_set() || !self.leadership.is_evaluating() {
            return None;
        }
        // A tenant that has never sent anything has no matches.
        let tenant = self.tenants.get_mut(name)?;
        let id = evaluator.tenants.find(name)?;
        let (due, index) = tenant.due.iter().copied().zip(0..).min()?;
        if due > now {
            return Some(due);
        }
        tenant.due[index] = now + tenant.rules.groups()[index].interval;
        self.leadership.prepare(&mut tenant.rules, index);
        let (batch, is_changed) = evaluator.evaluate(&mut tenant.rules, index, name, id, stop)?;
        evaluator.book.set_saved(name, tenant.rules.views());
        let next = tenant.due.iter().copied().min();
        self.file.is_unsaved |= is_changed;
        if self.file.is_unsaved && !batch.alerts.is_empty() {
            self.save();
        }
        if !batch.alerts.is_empty() && self.leadership.is_shared() {
            self.publish();
            if !self.leadership.confirm() {
                return next;
            }
        }
        self.evaluator.send(batch);
        next
    }

    fn save(&mut self) {
        let mut out = Vec::new();
        for (name, tenant) in self.tenants.iter().filter(|(_, tenant)| tenant.rules.has_state()) {
            let state = tenant.rules.encode();
            put_text(&mut out, name.as_str());
            out.extend((state.len() as u64).to_le_bytes());
            out.extend(state);
        }
        self.file.save(&out);
        self.save_at = self.evaluator.clock.monotonic() + SAVE_INTERVAL;
    }
}

fn decode(bytes: &[u8]) -> Option<BTreeMap<TenantName, TenantRules>> {
    let mut input = ByteReader(bytes);
    let mut tenants = BTreeMap::new();
    while !input.0.is_empty() {
        let name = tenant_named(input.text()?)?;
        let length = usize::try_from(input.u64()?).ok()?;
        tenants.insert(name, TenantRules { rules: RuleSet::decode(input.take(length)?)?, ..TenantRules::default() });
    }
    Some(tenants)
}

#[cfg(test)]
mod tests;
