//! Carries leases from one session to the next: in memory within a replica, and through the catalogue when it stops.
//!
//! Always true: a replica claims a queue for as long as only it knows the queue's leases.

use super::BrokerBackend;
use crate::catalogue::Change;
use crate::leases::Lease;
use crate::limits::{CLAIM_KEPT_FOR, LEASES_PER_RECORD};
use crate::queue::Queue;
use crate::session::Session;
use basics::{Timestamp, ignore_error};
use futures_util::future::join_all;
use std::time::Duration;

/// A queue between two sessions.
#[derive(Clone)]
pub(super) struct SuspendedClaim {
    /// The next session keeps this time, so that a replica that was cut off does not take the queue from its successor.
    pub(super) since: Timestamp,
    ended_at: Timestamp,
    generation: u32,
    leases: Vec<Lease>,
}

impl BrokerBackend {
    /// Keeps the claim and the leases of a session that is closed.
    pub(super) fn suspend(&self, session: &Session) {
        let Queue { name, generation, .. } = session.queue();
        let Some(since) = self.sessions.lock().get(name).map(|claim| claim.since) else { return };
        let leases = session.read(|window, now| window.leases(now));
        let claim = SuspendedClaim { since, ended_at: self.context.clock.now(), generation: *generation, leases };
        self.suspended.lock().insert(name.clone(), claim);
    }

    /// Gives up the claims that another replica has replaced, or that protect no lease any more.
    pub(super) fn expire_suspended(&self) {
        let now = self.context.clock.now();
        self.suspended.lock().retain(|_, claim| {
            now.since(claim.ended_at) < CLAIM_KEPT_FOR || claim.leases.iter().any(|lease| !lease.is_obsolete(now))
        });
        let names = Vec::from_iter(self.suspended.lock().keys().cloned());
        for name in names {
            if !self.owns(&name) {
                self.suspended.lock().remove(&name);
            }
        }
    }

    /// Tells whether leases wait for the next session of a queue.
    pub(super) fn has_leases(&self, queue: &str) -> bool {
        let is_suspended = self.suspended.lock().get(queue).is_some_and(|claim| !claim.leases.is_empty());
        is_suspended || self.catalogue.read().handovers.contains_key(queue)
    }

    /// Takes the leases that wait for the next session of a queue. Dropping them ends them.
    pub(super) fn take_leases(&self, queue: &Queue) -> Vec<Lease> {
        let mut leases = Vec::new();
        if let Some(claim) = self.suspended.lock().remove(&queue.name)
            && claim.generation == queue.generation
        {
            leases = claim.leases;
        }
        let Some(handover) = self.catalogue.write().handovers.remove(&queue.name) else { return leases };
        if let Some(this) = self.this.upgrade() {
            let key = format!("handover/{}/taken", queue.name);
            let change = Change::HandoverTaken { name: queue.name.clone(), id: handover.id };
            self.spawn("writer of the queue's catalogue", async move {
                ignore_error(this.write(&key, change).await, "a later owner at worst waits until the leases end");
            });
        }
        if handover.generation == queue.generation {
            leases.extend(handover.leases);
        }
        leases
    }

    /// Waits until no session is renewing messages. Closing it before would bring them closer to a delivery limit.
    pub(super) async fn finish_renewals(&self) {
        for session in self.all_sessions() {
            loop {
                let moved = session.moved.notified();
                if session.closing.is_requested() || !session.read(|window, _| window.is_renewing()) {
                    break;
                }
                moved.await;
            }
        }
    }

    /// Writes the leases of all sessions, which must be closed, to the catalogue.
    pub(super) async fn hand_over_leases(&self, within: Duration) {
        for session in self.all_sessions() {
            self.suspend(&session);
        }
        let claims = self.suspended.lock().clone();
        let mut writes = Vec::new();
        for (name, claim) in &claims {
            for (index, leases) in claim.leases.chunks(LEASES_PER_RECORD).enumerate() {
                let change = Change::Handover {
                    name: name.clone(),
                    generation: claim.generation,
                    id: self.address.id,
                    leases: leases.to_vec(),
                };
                writes.push(async move { self.write(&format!("handover/{name}/{index}"), change).await });
            }
        }
        let outcomes = tokio::time::timeout(within, join_all(writes)).await;
        if !outcomes.is_ok_and(|outcomes| outcomes.iter().all(Result::is_ok)) {
            tracing::warn!("not all leases were handed over in time, so their messages may be delivered again");
        }
    }
}
