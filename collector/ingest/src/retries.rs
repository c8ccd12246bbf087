//! Requests that came lately, by their bytes: who sends again because an answer was lost is answered as the first time,
//! and nothing is stored twice.
//!
//! Always true:
//! - a request is known here from the moment it is handed to the write-ahead log; until the log has answered, whoever
//!   sends the same waits for that answer;
//! - a request with a record that has no time of its own never gets here: sent twice, it means two records;
//! - what a start must know lies in the log, or in the [file](file) that is written before the log is trimmed.
//!
//! Requests are taken before the log of an earlier life is read back. Those of that time are *doubtful*: they are made
//! durable and answered, and the writer of the store, which comes to them behind the replay, asks
//! [`Retries::is_repeat`] whether they came before. The entry says that it was doubtful, so the next replay asks too.
//!
//! Start at [`Retries::begin`].

mod file;

pub(crate) use file::RetriesFile;
pub use file::fuzz_retries;

use crate::admission::Receipt;
use crate::entry::entry_kind;
use crate::error::IngestError;
use crate::limits::{RETRIES_MAX, RETRY_MESSAGE_BYTES_MAX, RETRY_WAITERS_MAX, RETRY_WINDOW};
use basics::{TenantId, Timestamp};
use model::Telemetry;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::{Mutex, MutexGuard, PoisonError};
use xxhash_rust::xxh3::xxh3_128_with_seed;

/// Requests that are forgotten at once, so that nobody waits for many: more than come in between.
const FORGOTTEN_AT_ONCE: usize = 8;

/// What is called with the answer to a request.
pub(crate) type Done = Box<dyn FnOnce(Result<Receipt, IngestError>) + Send>;

/// A request by its tenant, its signal and its bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RequestKey {
    hash: u128,
    tenant: TenantId,
}

impl RequestKey {
    /// Of the decompressed body: compressed again, the same body may have other bytes, as gzip writes the time.
    pub(crate) fn of(tenant: TenantId, signal: Telemetry, plain: &[u8]) -> RequestKey {
        RequestKey { hash: xxh3_128_with_seed(plain, entry_kind(signal).into()), tenant }
    }
}

/// An acknowledged request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Known {
    /// Of its entry in the log.
    pub(crate) position: u64,
    pub(crate) received_at: Timestamp,
    pub(crate) receipt: Receipt,
}

impl Known {
    fn is_within_reach(&self, time: Timestamp) -> bool {
        self.received_at.0.abs_diff(time.0) <= u64::try_from(RETRY_WINDOW.as_nanos()).unwrap_or(u64::MAX)
    }
}

/// Somebody who sent a request again while the log was still at it.
pub(crate) struct Waiter {
    pub(crate) done: Done,
    pub(crate) bytes: u64,
}

/// How a request stands to those that came before.
pub(crate) enum Standing {
    /// It is the first. Whether that is certain is said by `is_doubtful`.
    First { done: Done, is_doubtful: bool },
    /// It came before, and this was the answer.
    Answered { done: Done, receipt: Receipt },
    /// The first one is on its way to the disk; `done` is called with its answer.
    Waits,
    /// The same, and too many wait already.
    Crowded { done: Done },
}

#[derive(Default)]
struct State {
    /// Requests that the log is at, with those who wait for the same.
    begun: BTreeMap<RequestKey, Vec<Waiter>>,
    known: BTreeMap<RequestKey, Known>,
    /// The same by age.
    by_time: BTreeSet<(Timestamp, RequestKey)>,
    message_bytes: usize,
    /// Positions of entries that repeat another one. They are passed over by the next replay.
    repeats: BTreeSet<u64>,
    /// The log of an earlier life is still to be read.
    is_replaying: bool,
}

/// The requests of the last minutes.
#[derive(Default)]
pub(crate) struct Retries {
    state: Mutex<State>,
}

impl Retries {
    /// Looks a request up that is not read yet, so that a retry costs next to nothing.
    pub(crate) fn look_up(&self, key: RequestKey, now: Timestamp, waiter: Waiter) -> Standing {
        self.lock().stand(key, now, waiter)
    }

    /// The same for a request that is about to go to the log. When it is the first, [`Retries::end`] must follow.
    pub(crate) fn begin(&self, key: RequestKey, now: Timestamp, waiter: Waiter) -> Standing {
        let mut state = self.lock();
        let standing = state.stand(key, now, waiter);
        if matches!(standing, Standing::First { .. }) {
            state.begun.insert(key, Vec::new());
        }
        state.forget(now);
        standing
    }

    /// Ends what [`Retries::begin`] began: with what is known of the request now, or nothing when it was refused. Returns
    /// who waits.
    pub(crate) fn end(&self, key: RequestKey, known: Option<Known>) -> Vec<Waiter> {
        let mut state = self.lock();
        if let Some(known) = known {
            state.remember(key, known);
        }
        state.begun.remove(&key).unwrap_or_default()
    }

    /// Remembers a request of an earlier life.
    pub(crate) fn remember(&self, key: RequestKey, known: Known) {
        let mut state = self.lock();
        let now = known.received_at;
        state.remember(key, known);
        // By the time of the log, so that what follows in it finds what came shortly before it.
        state.forget(now);
    }

    /// Tells whether a doubtful request repeats one before it in the log, and remembers that.
    pub(crate) fn is_repeat(&self, key: RequestKey, position: u64, received_at: Timestamp) -> bool {
        let mut state = self.lock();
        let is_repeat = state.repeats.contains(&position)
            || state
                .known
                .get(&key)
                .is_some_and(|first| first.position < position && first.is_within_reach(received_at));
        if is_repeat && state.repeats.len() < RETRIES_MAX {
            state.repeats.insert(position);
        }
        is_repeat
    }

    /// Says whether there are entries of an earlier life that were not remembered yet.
    pub(crate) fn set_replaying(&self, is_replaying: bool) {
        self.lock().is_replaying = is_replaying;
    }

    /// True while entries of an earlier life are being read back.
    pub(crate) fn is_replaying(&self) -> bool {
        self.lock().is_replaying
    }

    /// What a start must know that finds no entry before `trimmed`: requests by age, and repeats behind it.
    fn kept(&self, trimmed: u64, now: Timestamp) -> (Vec<(RequestKey, Known)>, Vec<u64>) {
        const STEP: usize = 1_024;
        let mut requests = Vec::new();
        let mut last: Option<(Timestamp, RequestKey)> = None;
        loop {
            // In steps, since every sender needs the lock.
            let state = self.lock();
            let from = last.map_or(Bound::Unbounded, Bound::Excluded);
            let step: Vec<_> = state.by_time.range((from, Bound::Unbounded)).take(STEP).copied().collect();
            let known = step.iter().filter_map(|(_, key)| state.known.get(key).map(|known| (*key, known.clone())));
            requests.extend(known.filter(|(_, known)| known.position < trimmed && known.is_within_reach(now)));
            drop(state);
            match step.last() {
                Some(end) if step.len() == STEP => last = Some(*end),
                _ => break,
            }
        }
        let mut state = self.lock();
        state.repeats = state.repeats.split_off(&trimmed);
        (requests, state.repeats.iter().copied().collect())
    }

    fn restore(&self, requests: Vec<(RequestKey, Known)>, repeats: Vec<u64>) {
        let mut state = self.lock();
        requests.into_iter().for_each(|(key, known)| state.remember(key, known));
        state.repeats.extend(repeats);
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn stand(&mut self, key: RequestKey, now: Timestamp, waiter: Waiter) -> Standing {
        if let Some(waiters) = self.begun.get_mut(&key) {
            if waiters.len() >= RETRY_WAITERS_MAX {
                return Standing::Crowded { done: waiter.done };
            }
            waiters.push(waiter);
            return Standing::Waits;
        }
        match self.known.get(&key).filter(|known| known.is_within_reach(now)) {
            Some(known) => Standing::Answered { done: waiter.done, receipt: known.receipt.clone() },
            None => Standing::First { done: waiter.done, is_doubtful: self.is_replaying },
        }
    }

    /// Of two within reach of each other the first one stays, of others the later one. A request whose message has no room
    /// is not remembered.
    fn remember(&mut self, key: RequestKey, new: Known) {
        let message_bytes = new.receipt.message.len();
        if message_bytes > 0 && self.message_bytes + message_bytes > RETRY_MESSAGE_BYTES_MAX {
            return;
        }
        match self.known.entry(key) {
            Entry::Vacant(place) => {
                self.by_time.insert((new.received_at, key));
                self.message_bytes += new.receipt.message.len();
                place.insert(new);
            }
            Entry::Occupied(mut place) => {
                let old = place.get();
                let is_better = if old.is_within_reach(new.received_at) {
                    new.position < old.position
                } else {
                    new.received_at > old.received_at
                };
                if is_better {
                    self.by_time.remove(&(old.received_at, key));
                    self.by_time.insert((new.received_at, key));
                    self.message_bytes = self.message_bytes - old.receipt.message.len() + new.receipt.message.len();
                    place.insert(new);
                }
            }
        }
    }

    /// Forgets some of the oldest that are out of reach or too many.
    fn forget(&mut self, now: Timestamp) {
        for _ in 0..FORGOTTEN_AT_ONCE {
            let Some((received_at, key)) = self.by_time.first().copied() else { return };
            let is_full = self.known.len() > RETRIES_MAX;
            let is_old = received_at.saturating_add(RETRY_WINDOW) < now && !self.is_replaying;
            if !is_full && !is_old {
                return;
            }
            self.by_time.remove(&(received_at, key));
            if let Some(known) = self.known.remove(&key) {
                self.message_bytes -= known.receipt.message.len();
            }
        }
    }
}

#[cfg(test)]
mod tests;
