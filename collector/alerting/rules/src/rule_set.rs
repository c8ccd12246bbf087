//! All groups of a collector, and how their alerts pass from one version of the rule files to the next.
//!
//! A restart is a reload: the saved state is read as rules that have alerts and no query, and the rules in the files
//! take over from them.
//!
//! Always true:
//! - a rule takes over the alerts of the most similar old rule of its name, even from another group or file;
//! - the alerts of a rule without a successor are resolved, and say that their rule is gone;
//! - a file that cannot be read leaves its previous rules in effect, and an error that hides rules leaves those
//!   that have active alerts.
//!
//! Start at [`RuleSet::replace`].

mod saved;

use crate::alert::{Alert, AlertState};
use crate::file::{RuleFile, UNREADABLE_GROUP};
use crate::group::{EvaluationResult, Group, GroupView, LendSink, RuleState};
use crate::querier::Querier;
use crate::rule::RuleKind;
use crate::template::External;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use wording::Language;

pub use saved::ALERT_STATE_FORMAT;

/// How often the ends of removed rules' alerts are checked for resending.
const REMOVED_INTERVAL: Duration = Duration::from_secs(60);
/// The annotations that describe the state of an alert. Others, such as a runbook, hold for its end too.
const DESCRIBING_ANNOTATIONS: [&str; 3] = ["summary", "description", "message"];
/// Which of file, group, labels and query must be equal, in the order in which successors are sought.
const SIMILARITIES: [[bool; 4]; 5] = [
    [true, true, true, true],
    [false, false, true, true],
    [false, true, true, false],
    [false, false, true, false],
    [false, false, false, false],
];

/// The groups of all rule files.
#[derive(Debug, Default)]
pub struct RuleSet {
    groups: Vec<Group>,
}

impl RuleSet {
    /// Puts the rules of these files in effect.
    pub fn replace(&mut self, files: Vec<RuleFile>, external: &External) {
        let mut old = std::mem::take(&mut self.groups);
        let mut kept = Vec::new();
        let mut incomplete = BTreeSet::new();
        for file in files {
            if file.has_hidden_rules {
                incomplete.insert(file.name.clone());
            }
            if file.is_unreadable {
                kept.extend(old.extract_if(.., |group| group.file == file.name && group.name != UNREADABLE_GROUP));
            }
            self.groups.extend(file.groups);
        }
        let mut removed = Group::new(String::new(), String::new(), REMOVED_INTERVAL, Vec::new());
        removed.is_removed = true;
        hand_over(&mut old, &mut self.groups);
        for mut group in old {
            let is_incomplete = incomplete.contains(&group.file);
            removed.rules.extend(group.rules.extract_if(.., |state: &mut RuleState| {
                !is_incomplete || !state.history.alerts.values().any(Alert::is_active)
            }));
            if !group.rules.is_empty() {
                kept.push(group);
            }
        }
        for state in &mut removed.rules {
            state.history.end_grace();
            for alert in state.history.alerts.values_mut().filter(|alert| alert.is_active()) {
                describe_removal(alert, external.language);
            }
            if let RuleKind::Alert(rule) = &mut state.rule.kind {
                rule.keep_firing = Duration::ZERO;
            }
        }
        self.groups.extend(kept);
        self.groups.push(removed);
        for group in &mut self.groups {
            group.external = external.clone();
        }
    }

    /// The groups, followed by one that ends the alerts of removed rules.
    pub fn groups(&mut self) -> &mut [Group] {
        &mut self.groups
    }

    /// The file of each group.
    pub fn files(&self) -> impl Iterator<Item = &str> {
        self.groups.iter().filter(|group| !group.is_removed).map(|group| group.file.as_str())
    }

    /// Whether there is anything to save.
    pub fn has_state(&self) -> bool {
        self.groups.iter().flat_map(|group| &group.rules).any(|state| state.history.has_state())
    }

    /// The alerts of removed rules, whose end is still being sent.
    pub fn removed_alert_count(&self) -> usize {
        self.groups.iter().filter(|group| group.is_removed).flat_map(Group::alerts).count()
    }

    /// Lets search rules without a saved state count the late records after this sequence of a collector, which arrive before their
    /// first evaluation.
    pub fn count_arrivals_after(&mut self, collector: model::CollectorId, sequence: u64) {
        for state in self.groups.iter_mut().flat_map(|group| &mut group.rules) {
            if state.rule.includes_late_records() {
                state.history.evaluated.get_or_insert_with(|| [(collector, sequence)].into());
            }
        }
    }

    /// Keeps alerts whose series are missing until this time, because data is known to be missing.
    pub fn keep_alerts_until(&mut self, time_ms: i64) {
        for group in self.groups.iter_mut().filter(|group| !group.is_removed) {
            for state in &mut group.rules {
                state.history.extend_grace(time_ms);
            }
        }
    }

    /// Evaluates the group at a place of [`RuleSet::groups`].
    pub fn evaluate(
        &mut self,
        index: usize,
        now_ms: i64,
        querier: &dyn Querier,
        sink: &mut LendSink<'_>,
    ) -> EvaluationResult {
        let (earlier, [group, ..]) = self.groups.split_at_mut(index) else { return EvaluationResult::default() };
        if group.is_removed {
            group.rules.retain(|state| !state.history.alerts.is_empty() || !state.history.written.is_empty());
            // Another rule may yield the same alerts and series; those have not ended.
            for ended in &mut group.rules {
                let others = earlier.iter().flat_map(|group| &group.rules);
                for other in others {
                    if other.rule.name() != ended.rule.name() {
                        continue;
                    }
                    let live = &other.history;
                    ended.history.alerts.retain(|labels, _| {
                        !live.alerts.get(labels).is_some_and(|alert: &Alert| alert.state == AlertState::Firing)
                    });
                    ended.history.written.retain(|labels| !live.written.contains(labels));
                }
            }
        }
        group.evaluate(now_ms, querier, sink)
    }

    /// A snapshot of the groups in the files.
    pub fn views(&self) -> Vec<GroupView> {
        self.groups.iter().filter(|group| !group.is_removed).map(Group::view).collect()
    }
}

/// Replaces the texts of an alert that ends with its rule. Its last value would read as the reason for a recovery.
fn describe_removal(alert: &mut Alert, language: Language) {
    let text = match language {
        Language::English => "The rule was deleted or renamed, so its alert has ended. The problem may go on.",
        Language::Korean => "규칙이 삭제되었거나 이름이 바뀌어 알림을 종료합니다. 문제는 계속되고 있을 수 있습니다.",
    };
    // A receiver's template may show any one of these, so each that the rule had gets the text.
    for (name, old) in &mut alert.annotations {
        if DESCRIBING_ANNOTATIONS.contains(&name.as_str()) {
            text.clone_into(old);
        }
    }
    if alert.annotations.iter().all(|(name, _)| name != "summary") {
        alert.annotations.push(("summary".to_owned(), text.to_owned()));
    }
}

/// A rule's kind and name, and its file, group, labels and query.
struct Identity(bool, String, [String; 4]);

impl Identity {
    fn all_of(groups: &[Group]) -> Vec<Identity> {
        groups.iter().flat_map(|group| group.rules.iter().map(move |state| identify(group, state))).collect()
    }

    fn key(&self, similarity: [bool; 4]) -> (bool, &str, [&str; 4]) {
        (self.0, &self.1, std::array::from_fn(|index| if similarity[index] { &*self.2[index] } else { "" }))
    }
}

/// Builds the identity by which a rule is recognised after a reload.
fn identify(group: &Group, state: &RuleState) -> Identity {
    let rule = &state.rule;
    let labels: Vec<_> = rule.labels.iter().map(|(name, template)| (name, template.text())).collect();
    let details = [group.file.clone(), group.name.clone(), format!("{labels:?}"), rule.query_text().to_owned()];
    Identity(matches!(rule.kind, RuleKind::Alert(_)), rule.name().to_owned(), details)
}

/// Moves the history of each old rule to its successor. The old rules that have none stay in their groups.
fn hand_over(old_groups: &mut [Group], new: &mut [Group]) {
    let old_identities = Identity::all_of(old_groups);
    let new_identities = Identity::all_of(new);
    let mut old: Vec<Option<(usize, RuleState)>> = Vec::new();
    for (index, group) in old_groups.iter_mut().enumerate() {
        old.extend(group.rules.drain(..).map(|state| Some((index, state))));
    }
    let mut heirs: Vec<_> = new.iter_mut().flat_map(|group| &mut group.rules).zip(&new_identities).collect();
    for similarity in SIMILARITIES {
        let mut unclaimed = BTreeMap::<_, VecDeque<_>>::new();
        for (state, identity) in old.iter_mut().zip(&old_identities).filter(|(state, _)| state.is_some()) {
            unclaimed.entry(identity.key(similarity)).or_default().push_back(state);
        }
        heirs.retain_mut(|(heir, identity)| {
            let found = unclaimed.get_mut(&identity.key(similarity)).and_then(|states| states.pop_front()?.take());
            found.map(|(_, state)| heir.inherit(state)).is_none()
        });
    }
    for (index, state) in old.into_iter().flatten() {
        old_groups[index].rules.push(state);
    }
}

#[cfg(test)]
mod tests;
