//! Expires open and deferred messages, dead letters beyond their subscription's limits, and idempotency keys, with or
//! without pulls.
//!
//! Messages that no subscription has seen need no work: their expiry follows from the time ([`crate::expiries`]), and
//! [`crate::compaction`] frees their space.

use crate::QueueError;
use crate::checkpoint::Maintenance;
use crate::clocks::Now;
use crate::deferred::{Cause, Earliest};
use crate::engine::{Changes, Engine};
use crate::limits::{CHANGED_AT_ONCE, CHUNKS_EXPIRED_AT_ONCE, EXAMINED_AT_ONCE, ID_BYTES, IDS_PER_TOPIC_MAX};
use crate::pull::release_key;
use crate::shares::fair_cut;
use crate::state::QueueState;
use basics::{Clock, TenantName, Timestamp, ignore_error};
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

/// Subscriptions scanned per call. The next call resumes after them.
const EXAMINED_MAX: usize = 40 * EXAMINED_AT_ONCE;

impl Engine {
    /// The clock on which dead letters age. It ignores corrections of the wall clock, but counts the time between two runs.
    pub fn steady_clock(&self) -> Arc<dyn Clock> {
        Arc::new(self.shared.clocks.steady())
    }

    /// Lets dead letters and settled messages expire by a clock that may stay behind [`Engine::steady_clock`].
    pub fn end_retention_by(&self, clock: Arc<dyn Clock>) {
        self.shared.retention_clock.get_or_init(|| clock);
    }

    /// The longest time for which dead letters or settled messages are kept.
    pub fn longest_retention(&self) -> Duration {
        let state = self.shared.lock();
        let dead_letters = state.subscriptions.values().map(|subscription| subscription.settings.dead_kept_for);
        let replays = state.topics.values().map(|topic| topic.settings.retention);
        dead_letters.chain(replays).max().unwrap_or_default()
    }

    /// When the newest dead letter died that is beyond its retention. The last run ended before it was, or would have removed it.
    pub fn newest_overdue_death(&self) -> Option<Timestamp> {
        let now = self.shared.now().steady;
        let state = self.shared.lock();
        state.subscriptions.values().filter_map(|subscription| subscription.newest_overdue_death(now)).max()
    }

    /// The time by which retention ends, on the steady clock.
    pub(crate) fn retention_time(&self, now: Now) -> Timestamp {
        self.shared.retention_clock.get().map_or(now.steady, |clock| clock.now())
    }

    /// Scans some subscriptions for expired messages.
    pub(crate) fn end_expired(&self, maintenance: &mut Maintenance) -> Result<(), QueueError> {
        let now = self.shared.now();
        let dead_time = self.retention_time(now);
        for _ in 0..EXAMINED_MAX / EXAMINED_AT_ONCE {
            let (found, next) = {
                let state = self.shared.lock();
                let mut examined = state.subscriptions.range(maintenance.expiry_from..);
                let found = examined.by_ref().take(EXAMINED_AT_ONCE).filter(|(_, of)| has_expired(now, dead_time, of));
                let found: Vec<u32> = found.map(|(id, _)| *id).collect();
                (found, examined.next().map(|(id, _)| *id))
            };
            for subscription in found {
                while self.end_expired_for(subscription, now)? >= CHANGED_AT_ONCE {}
                for cause in Cause::ALL {
                    ignore_error(self.end_deferred(subscription, cause, now), "the next maintenance pass retries");
                }
            }
            maintenance.expiry_from = next.unwrap_or(0);
            if next.is_none() {
                break;
            }
        }
        Ok(())
    }

    /// Forgets idempotency keys that have expired.
    pub(crate) fn prune_ids(&self) {
        let topics: Vec<u32> = self.shared.lock().topics.keys().copied().collect();
        for topic in topics {
            self.prune_ids_for(topic, IDS_PER_TOPIC_MAX);
        }
    }

    /// Forgets idempotency keys early when they exceed their memory: the oldest of the tenants and topics that have the most.
    pub(crate) fn limit_ids(&self) {
        let limit = usize::try_from(self.shared.settings.table_bytes_max / ID_BYTES).unwrap_or(usize::MAX);
        let mut state = self.shared.lock();
        state.new_id_count = 0;
        if state.topics.values().map(|topic| topic.ids.count()).sum::<usize>() <= limit {
            return;
        }
        let mut by_tenant: HashMap<TenantName, Vec<(u32, usize)>> = HashMap::new();
        for (id, topic) in &state.topics {
            by_tenant.entry(topic.tenant.clone()).or_default().push((*id, topic.ids.count()));
        }
        drop(state);
        let totals = by_tenant.values().map(|topics| topics.iter().map(|(_, count)| count).sum());
        let tenant_max = fair_cut(totals.collect(), limit);
        for topics in by_tenant.into_values() {
            let topic_max = fair_cut(topics.iter().map(|(_, count)| *count).collect(), tenant_max);
            for (topic, _) in topics.into_iter().filter(|(_, count)| *count > topic_max) {
                self.prune_ids_for(topic, topic_max);
            }
        }
    }

    fn prune_ids_for(&self, topic: u32, kept_max: usize) {
        let now = self.shared.now().steady;
        loop {
            let mut state = self.shared.lock();
            let Some(topic) = state.topics.get_mut(&topic) else { return };
            if topic.ids.prune(now, kept_max, CHANGED_AT_ONCE) {
                topic.ids.shrink();
                return;
            }
        }
    }

    /// Removes the expired messages from some chunks of deferred ones; blocks on the disk.
    fn end_deferred(&self, subscription: u32, cause: Cause, now: Now) -> Result<(), QueueError> {
        let first_expired = |state: &QueueState| {
            let of = state.subscriptions.get(&subscription)?;
            Some((of.topic, of.deferred(cause).first_expired(now)?))
        };
        for _ in 0..CHUNKS_EXPIRED_AT_ONCE {
            let Some((topic, before)) = first_expired(&self.shared.lock()) else { break };
            let mut chunk = before;
            let mut expired_count = 0;
            chunk.expires = Earliest::NEVER;
            for sequence in before.sequences_from(0) {
                match self.fetch_from(topic, sequence)?.filter(|message| message.sequence() == sequence) {
                    Some(message) if !message.is_expired(now) => chunk.expires.include(message.expires_rounded()),
                    expired_or_damaged => {
                        expired_count += u64::from(expired_or_damaged.is_some());
                        chunk.remove(sequence);
                    }
                }
            }
            let mut state = self.shared.lock();
            // A pull has changed the chunk meanwhile.
            if first_expired(&state) != Some((topic, before)) {
                continue;
            }
            let mut changes = Changes::new(&mut state, subscription);
            changes.put_chunk(cause, chunk);
            if let Some(of) = changes.subscription() {
                of.counts.expired += expired_count;
            }
            changes.log(&self.shared, Box::new(|_| ()))?;
        }
        Ok(())
    }

    /// Removes a batch of expired messages; returns how many.
    fn end_expired_for(&self, subscription: u32, now: Now) -> Result<usize, QueueError> {
        let mut state = self.shared.lock();
        let mut changes = Changes::new(&mut state, subscription);
        let Some(of) = changes.subscription() else { return Ok(0) };
        let expired = of.expired(now, CHANGED_AT_ONCE);
        let dead = of.excess_dead(self.retention_time(now), CHANGED_AT_ONCE);
        let keys: BTreeSet<u64> = expired.iter().filter_map(|sequence| Some(of.get(*sequence)?.key)).collect();
        of.counts.expired += expired.len() as u64;
        let old = dead.iter().filter(|(_, is_old)| *is_old).count();
        of.counts.dead_expired.age += old as u64;
        of.counts.dead_expired.size += (dead.len() - old) as u64;
        let count = expired.len().max(dead.len());
        for at in expired.into_iter().chain(dead.into_iter().map(|(sequence, _)| sequence)) {
            changes.settle(at);
        }
        for key in keys {
            release_key(&mut changes, key);
        }
        if !changes.is_empty() {
            changes.log(&self.shared, Box::new(|_| ()))?;
            drop(state);
            // Others may have waited for their keys.
            (self.shared.on_ready)(subscription);
        }
        Ok(count)
    }
}

/// Whether a subscription has expired messages or excess dead letters.
fn has_expired(now: Now, dead_time: Timestamp, subscription: &crate::subscription::Subscription) -> bool {
    !subscription.expired(now, 1).is_empty()
        || !subscription.excess_dead(dead_time, 1).is_empty()
        || Cause::ALL.into_iter().any(|cause| subscription.deferred(cause).first_expired(now).is_some())
}
