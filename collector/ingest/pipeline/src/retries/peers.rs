//! The recent requests of the other collectors of a bucket.
//!
//! A sender whose response was lost may repeat its request at another collector. If that one has seen the original entry, it gives
//! the original answer. Otherwise both store the request, and the later one hides its own copy when it learns of the other.
//!
//! Always true: all collectors order two copies alike, by the time of receipt and then by their ids. The first copy is
//! therefore never hidden.

use super::{KnownRequest, RecentRequests, RequestKey, Retries, RetryState};
use crate::admission::Receipt;
use crate::limits::{RETRIES_MAX, SECOND_COPIES_MAX};
use crate::telemetry_log::TelemetryLog;
use basics::{TenantId, Timestamp};
use model::{CollectorId, Telemetry};
use record_store::{DELETE_RECORDS_MAX, RecordStore, StoreError, first_sequence_of};
use std::collections::BTreeMap;

/// Another collector, and its place beside this one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PeerOrder {
    pub(crate) peer: CollectorId,
    /// Its copy counts as the first when both were received at the same time.
    pub(crate) wins_ties: bool,
}

#[derive(Default)]
pub(super) struct PeerRequests {
    recent: BTreeMap<(PeerOrder, Telemetry), RecentRequests>,
    /// The own entries that are to be hidden, each with the number of records in its request.
    second_copies: BTreeMap<SecondCopy, u32>,
}

/// An own entry whose request another collector has stored earlier.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SecondCopy {
    signal: Telemetry,
    tenant: TenantId,
    position: u64,
}

impl Retries {
    /// Remembers the request of a peer's entry. True when an earlier entry of that peer has the same request.
    pub(crate) fn remember_of_peer(&self, of: (PeerOrder, Telemetry), key: RequestKey, request: KnownRequest) -> bool {
        let mut state = self.lock();
        let RetryState { own, peers, .. } = &mut *state;
        // All peers together get the limit that the own requests have.
        let count_max = RETRIES_MAX / peers.recent.len().max(1);
        peers.recent.values_mut().for_each(|recent| recent.forget(None, count_max));
        let (recent, received_at) = (peers.recent.entry(of).or_default(), request.received_at);
        let is_repeat = recent.has_earlier(key, request.position, received_at);
        recent.remember(key, request);
        recent.forget(Some(received_at), count_max);
        if let Some(own) = own.by_logged_key(key) {
            peers.compare(key, own);
        }
        is_repeat
    }

    /// Forgets the requests of a peer whose data is no longer shown.
    pub(crate) fn forget_peer(&self, peer: PeerOrder) {
        let forgotten: Vec<_> = self.lock().peers.recent.extract_if(.., |(other, _), _| *other == peer).collect();
        // Freeing is slow, so it happens outside the lock.
        drop(forgotten);
    }
}

impl PeerRequests {
    /// The response that a peer gave to this request.
    pub(super) fn receipt(&self, key: RequestKey, now: Timestamp) -> Option<&Receipt> {
        self.recent.values().find_map(|recent| recent.receipt(key, now))
    }

    /// Notes an own request as a second copy if a peer has stored the same records before it. `key` is that of its entry.
    pub(super) fn compare(&mut self, key: RequestKey, own: &KnownRequest) {
        let signal = self.recent.iter().find_map(|((order, signal), recent)| {
            let theirs = recent.known.get(&key).filter(|theirs| theirs.is_within_reach(own.received_at))?;
            let is_first =
                theirs.received_at < own.received_at || (theirs.received_at == own.received_at && order.wins_ties);
            // With other limits or another clock, the peer may have rejected records that are stored here.
            (is_first && theirs.receipt.rejected == own.receipt.rejected).then_some(*signal)
        });
        if let Some(signal) = signal.filter(|signal| *signal != Telemetry::Metrics)
            && self.second_copies.len() < SECOND_COPIES_MAX
        {
            let copy = SecondCopy { signal, tenant: key.tenant, position: own.position };
            self.second_copies.insert(copy, own.receipt.received);
        }
    }
}

impl TelemetryLog {
    /// True when [`TelemetryLog::hide_second_copies`] has work.
    pub fn has_second_copies(&self) -> bool {
        !self.retries.lock().peers.second_copies.is_empty()
    }

    /// Hides the own copies of requests that another collector has stored earlier, in one delete for one tenant. Returns the
    /// number of requests. Waits for the disk.
    ///
    /// # Errors
    /// When the delete fails; a later call tries again.
    pub fn hide_second_copies(&self, store: &RecordStore) -> Result<u64, StoreError> {
        let all = self.retries.lock().peers.second_copies.clone();
        let mut copies = all.iter().filter(|(copy, _)| copy.signal == store.signal().into()).peekable();
        let Some(tenant) = copies.peek().map(|(copy, _)| copy.tenant) else { return Ok(0) };
        let (mut sequences, mut done, mut requests) = (Vec::new(), Vec::new(), 0);
        let hidden = store.parts().snapshot(tenant).hidden().clone();
        for (copy, records) in copies.filter(|(copy, _)| copy.tenant == tenant) {
            if sequences.len() + *records as usize > DELETE_RECORDS_MAX && !sequences.is_empty() {
                break;
            }
            // The ordinals of rejected records belong to no record, so they can be hidden too.
            let first = first_sequence_of(copy.position);
            let ordinals = (0..u64::from(*records)).take(DELETE_RECORDS_MAX);
            let before = sequences.len();
            sequences.extend(ordinals.map(|ordinal| first + ordinal).filter(|sequence| !hidden.hides(*sequence)));
            requests += u64::from(sequences.len() > before);
            done.push(copy);
        }
        store.hide(tenant, sequences, (Timestamp::MIN, Timestamp::MAX), self.clock.now())?;
        let mut state = self.retries.lock();
        for copy in done {
            state.peers.second_copies.remove(copy);
        }
        Ok(requests)
    }
}
