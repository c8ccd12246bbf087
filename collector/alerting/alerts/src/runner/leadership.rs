//! Whether this process evaluates a kind of rules. Alone it always does; with ClickHouse, a lease decides.

use super::lease::{Lease, Need, Role};
use crate::registry::{EvaluatedBy, RuleRegistry, RuleSource};
use basics::Clock;
use bytes::Bytes;
use engine::MissingData;
use model::TimeRange;
use rules::{Alert, AlertState, MissingCollectors, RuleSet};
use std::sync::Arc;
use std::time::Duration;

/// A collector takes no lease before it has read the others, or `absent` would fire. It waits for them at most this long.
const CATCH_UP_MAX: Duration = Duration::from_secs(60);
/// After ClickHouse is back, the others' data needs this long to arrive.
const CATCH_UP_MS: i64 = 10_000;
/// The state is encoded at most this often, unless a notification waits for it.
const PUBLISH_INTERVAL: Duration = Duration::from_secs(1);

/// The default has no lease.
#[derive(Default)]
pub struct Leadership(Option<LeasedRunner>);

/// What the two duties of a process share.
pub struct LeadershipResources {
    /// Is told which collector evaluates.
    pub book: Arc<RuleRegistry>,
    /// The data of other collectors that has not arrived yet.
    pub missing: Arc<MissingData>,
    /// Times the wait for that data.
    pub clock: Arc<dyn Clock>,
    /// Blocks until new snapshots have what the collectors have just stored, or for a second.
    pub refresh: Box<dyn Fn() + Send + Sync>,
    /// A collector with receivers outranks one without.
    pub rank: u8,
}

struct LeasedRunner {
    lease: Lease,
    source: RuleSource,
    resources: Arc<LeadershipResources>,
    role: Role,
    /// The state of another collector that is in effect here.
    followed: Option<Bytes>,
    /// Since when this process evaluates without ClickHouse, in milliseconds.
    cut_off_ms: Option<i64>,
    catch_up_until: Duration,
    missing: MissingCollectors,
    is_unpublished: bool,
    publish_at: Duration,
}

/// The state of another collector, which replaces that of this one.
pub(super) struct HandOver {
    pub(super) bytes: Bytes,
    cut_off_ms: Option<i64>,
}

impl Leadership {
    /// Creates a duty that evaluates the rules of `source` while it holds the lease.
    pub fn leased(lease: Lease, source: RuleSource, resources: Arc<LeadershipResources>) -> Leadership {
        resources.book.set_evaluated_by(source, EvaluatedBy::Other(None));
        let catch_up_until = resources.clock.monotonic() + CATCH_UP_MAX;
        Leadership(Some(LeasedRunner {
            lease,
            source,
            resources,
            role: Role::Follower,
            followed: None,
            cut_off_ms: None,
            catch_up_until,
            missing: MissingCollectors::default(),
            is_unpublished: false,
            publish_at: Duration::ZERO,
        }))
    }

    /// Learns the role of this process. `has_work` is `None` while it cannot evaluate yet.
    pub(super) fn poll(&mut self, has_work: Option<bool>) -> Option<HandOver> {
        let leased = self.0.as_mut()?;
        // Also while another collector evaluates, so that a takeover does not restart the wait.
        leased.note_missing();
        leased.lease.set_need(leased.need(has_work));
        let (role, state) = leased.lease.poll();
        let bytes = state.filter(|state| leased.followed.as_ref() != Some(state));
        let hand_over = bytes.map(|bytes| HandOver { bytes, cut_off_ms: leased.cut_off_ms });
        if let Some(HandOver { bytes, .. }) = &hand_over {
            leased.followed = Some(bytes.clone());
        }
        if role != leased.role {
            leased.change_role(role);
        }
        let collector =
            if role == Role::Follower { EvaluatedBy::Other(leased.lease.other_holder()) } else { EvaluatedBy::Own };
        leased.resources.book.set_evaluated_by(leased.source, collector);
        leased.followed.take_if(|_| role != Role::Follower);
        hand_over
    }

    pub(super) fn is_evaluating(&self) -> bool {
        self.0.as_ref().is_none_or(|leased| leased.role != Role::Follower)
    }

    /// Whether the rules are those of another collector.
    pub(super) fn is_following(&self) -> bool {
        self.0.as_ref().is_some_and(|leased| leased.followed.is_some())
    }

    pub(super) fn is_held_by_another(&self) -> bool {
        self.is_following() && self.0.as_ref().is_some_and(|leased| leased.lease.other_holder().is_some())
    }

    /// Notes that the rules have changed or are about to be evaluated. Without ClickHouse, a series may be missing because
    /// another collector has it, so no alert ends.
    pub(super) fn touch(&mut self, rules: &mut RuleSet) {
        let Some(leased) = &mut self.0 else { return };
        leased.is_unpublished = true;
        if leased.role == Role::CutOff {
            rules.keep_alerts_until(leased.now_ms() + CATCH_UP_MS);
        }
    }

    /// Like [`Leadership::touch`], just before the group at `index` is evaluated. Also tells it which collectors are missing.
    pub(super) fn prepare(&mut self, rules: &mut RuleSet, index: usize) {
        self.touch(rules);
        let Some(leased) = &mut self.0 else { return };
        (leased.resources.refresh)();
        leased.note_missing();
        leased.missing.prepare(&mut rules.groups()[index], leased.now_ms());
    }

    /// Whether a changed state should be published.
    pub(super) fn is_publishing_due(&self) -> bool {
        self.is_evaluating()
            && self.0.as_ref().is_some_and(|leased: &LeasedRunner| {
                leased.is_unpublished && leased.resources.clock.monotonic() >= leased.publish_at
            })
    }

    pub(super) fn is_shared(&self) -> bool {
        self.0.is_some()
    }

    pub(super) fn publish(&mut self, state: Bytes) {
        let Some(leased) = &mut self.0 else { return };
        leased.lease.publish(state);
        leased.is_unpublished = false;
        leased.publish_at = leased.resources.clock.monotonic() + PUBLISH_INTERVAL;
    }

    /// Waits until ClickHouse has the published state. False when another collector has taken over.
    pub(super) fn confirm(&mut self) -> bool {
        self.0.as_mut().is_none_or(|leased| leased.lease.confirm())
    }
}

impl LeasedRunner {
    fn now_ms(&self) -> i64 {
        self.resources.clock.now().as_millis()
    }

    fn note_missing(&mut self) {
        let all = self.resources.missing.within(TimeRange::ALL);
        let now_ms = self.now_ms();
        let named = all.iter().map(|missing| {
            let whose = format!("collector {}", missing.collector);
            (whose, missing.since.map(|since| since.as_millis()))
        });
        self.missing.update(named, now_ms);
    }

    fn need(&self, has_work: Option<bool>) -> Need {
        let LeadershipResources { clock, rank, .. } = &*self.resources;
        match (*rank, has_work) {
            (_, None) => Need::NotYet,
            (_, Some(false)) => Need::None,
            _ if clock.monotonic() < self.catch_up_until && self.is_behind() => Need::NotYet,
            (rank, Some(true)) => Need::Rank(rank),
        }
    }

    /// Whether data of some collector is missing, with no known start of the gap.
    fn is_behind(&self) -> bool {
        self.resources.missing.within(TimeRange::ALL).iter().any(|missing| missing.since.is_none())
    }

    fn change_role(&mut self, role: Role) {
        match role {
            Role::Holder => tracing::info!("this collector now evaluates rules for all collectors"),
            Role::Follower => tracing::info!("this collector no longer evaluates rules"),
            Role::CutOff => {
                tracing::warn!("evaluating rules without ClickHouse; alerts may be sent twice and will not resolve")
            }
        }
        self.cut_off_ms = (role == Role::CutOff).then(|| self.now_ms());
        self.role = role;
    }
}

impl HandOver {
    /// The ends of the alerts that only this process raised while it was cut off. The other collector would never send them.
    pub(super) fn ends(&self, current: &RuleSet, other: &RuleSet, now_ms: i64) -> Vec<Alert> {
        let Some(cut_off_ms) = self.cut_off_ms else { return Vec::new() };
        let known: std::collections::BTreeSet<_> = active_alerts(other).map(|alert| alert.labels).collect();
        let lone =
            active_alerts(current).filter(|alert| alert.fired_ms >= Some(cut_off_ms) && !known.contains(&alert.labels));
        let mut ends: Vec<Alert> = lone.collect();
        for alert in &mut ends {
            alert.state = AlertState::Resolved { at_ms: now_ms };
        }
        ends
    }
}

/// Lists the active alerts of every rule.
fn active_alerts(rules: &RuleSet) -> impl Iterator<Item = Alert> {
    rules.views().into_iter().flat_map(|group| group.rules).flat_map(|rule| rule.alerts)
}
