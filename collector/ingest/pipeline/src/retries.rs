//! Remembers recent requests by their bytes. A sender that retries because a response was lost gets the original answer,
//! and nothing is stored twice.
//!
//! Always true:
//! - a request is known here from the moment it is submitted to the write-ahead log; until it is answered, its
//!   retries wait for that answer;
//! - a request with a record that has no time of its own never gets here: sent twice, it means two records;
//! - the hash of a request that was masked stays in memory, because a guess of its secrets could be checked against it. After a
//!   restart it is known by the hash of its masked form;
//! - everything a start needs is in the log, or in the [file](file) that is written before the log is trimmed.
//!
//! Requests are accepted before the replay has finished. These requests are *doubtful*: they are made durable and
//! answered, and the store writer, which reaches them after the replay, asks [`Retries::is_repeat`] whether they are
//! retries. The entry is marked as doubtful, so the next replay asks too.
//!
//! Start at [`Retries::begin`].

mod file;

pub(crate) use file::RetriesFile;
#[cfg(any(test, feature = "fuzz"))]
pub use file::fuzz_retries;

use crate::entry::{IngestEntry, entry_kind};
use crate::error::IngestError;
use crate::limits::{RETRIES_MAX, RETRY_MESSAGE_BYTES_MAX, RETRY_WAITERS_MAX, RETRY_WINDOW};
use crate::request::Receipt;
use basics::{TenantId, Timestamp};
use model::Telemetry;
use parking_lot::{Mutex, MutexGuard};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;
use xxhash_rust::xxh3::{Xxh3, xxh3_128_with_seed};

/// Requests forgotten per call: few enough to keep the call short, and more than arrive between calls.
const FORGOTTEN_AT_ONCE: usize = 8;

/// The callback for the response to a request.
pub(crate) type Completion = Box<dyn FnOnce(Result<Receipt, IngestError>) + Send>;

/// Identifies a request by its tenant, its signal and its bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RequestKey {
    hash: u128,
    tenant: TenantId,
}

impl RequestKey {
    /// Hashes the decompressed body. The compressed bytes of a retry may differ, because gzip includes a timestamp.
    pub(crate) fn new(tenant: TenantId, signal: Telemetry, plain: &[u8]) -> RequestKey {
        RequestKey { hash: xxh3_128_with_seed(plain, entry_kind(signal).into()), tenant }
    }

    /// Hashes a masked request. The tags of its markers are skipped, since they change with each start.
    pub(crate) fn from_masked(tenant: TenantId, signal: Telemetry, plain: &[u8]) -> RequestKey {
        let mut hasher = Xxh3::with_seed(entry_kind(signal).into());
        mask::without_tags(plain, |piece| hasher.update(piece));
        RequestKey { hash: hasher.digest128(), tenant }
    }

    /// The key of an entry's request, which is given decompressed.
    pub(crate) fn from_entry(header: &IngestEntry, signal: Telemetry, plain: &[u8]) -> RequestKey {
        match header.left_out {
            Some(_) => RequestKey::from_masked(header.tenant, signal, plain),
            None => RequestKey::new(header.tenant, signal, plain),
        }
    }

    pub(crate) fn hash(self) -> u128 {
        self.hash
    }
}

/// An acknowledged request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KnownRequest {
    /// The position of its entry in the log.
    pub(crate) position: u64,
    pub(crate) received_at: Timestamp,
    pub(crate) receipt: Receipt,
    /// For a request that this process masked: the key that is saved in place of its own.
    pub(crate) masked_key: Option<Box<RequestKey>>,
}

impl KnownRequest {
    /// The request of an entry.
    pub(crate) fn from_entry(header: &IngestEntry, position: u64) -> KnownRequest {
        KnownRequest { position, received_at: header.received_at, receipt: header.receipt(), masked_key: None }
    }

    fn is_within_reach(&self, time: Timestamp) -> bool {
        self.received_at.0.abs_diff(time.0) <= u64::try_from(RETRY_WINDOW.as_nanos()).unwrap_or(u64::MAX)
    }
}

/// A retry that arrived while the original request was still being written.
pub(crate) struct Waiter {
    pub(crate) done: Completion,
    pub(crate) bytes: u64,
}

/// Whether a request is new or a retry.
pub(crate) enum RetryStatus {
    /// It is new. If `may_be_duplicate` is set, the replay may still find an earlier copy.
    First { done: Completion, may_be_duplicate: bool },
    /// It is a retry, and this was the original answer. `position` is that of the original.
    Answered { done: Completion, receipt: Receipt, position: u64 },
    /// The original is being written; `done` will be called with its response.
    Waits,
    /// The original is being written, and too many retries are already waiting.
    Crowded { done: Completion },
}

#[derive(Default)]
struct RetryState {
    /// Requests that are being written, with the retries that wait for them.
    begun: BTreeMap<RequestKey, Vec<Waiter>>,
    own: RecentRequests,
    /// Positions of entries that repeat another one. The next replay skips them.
    repeats: BTreeSet<u64>,
    /// The entries of the previous run are not all replayed yet.
    is_replaying: bool,
}

/// The requests that one collector has acknowledged.
#[derive(Default)]
struct RecentRequests {
    known: BTreeMap<RequestKey, KnownRequest>,
    /// The same, ordered by age.
    by_time: BTreeSet<(Timestamp, RequestKey)>,
    message_bytes: usize,
}

/// The requests of the last minutes.
#[derive(Default)]
pub(crate) struct Retries {
    state: Mutex<RetryState>,
}

impl Retries {
    /// Looks up a request before it is parsed, so that a retry costs almost nothing.
    pub(crate) fn look_up(&self, key: RequestKey, now: Timestamp, waiter: Waiter) -> RetryStatus {
        self.lock().stand(key, now, waiter)
    }

    /// Like [`Retries::look_up`], for a request that is about to be appended. If it is new, [`Retries::end`] must
    /// follow.
    pub(crate) fn begin(&self, key: RequestKey, now: Timestamp, waiter: Waiter) -> RetryStatus {
        let mut state = self.lock();
        let status = state.stand(key, now, waiter);
        if matches!(status, RetryStatus::First { .. }) {
            state.begun.insert(key, Vec::new());
        }
        state.forget(now);
        status
    }

    /// Completes [`Retries::begin`] with the acknowledged request, or with `None` if it was refused or is remembered already.
    /// Returns the waiting retries.
    pub(crate) fn end(&self, key: RequestKey, known: Option<KnownRequest>) -> Vec<Waiter> {
        let mut state = self.lock();
        if let Some(known) = known {
            state.remember(key, known);
        }
        state.begun.remove(&key).unwrap_or_default()
    }

    /// Remembers an acknowledged request whose response may still change. Its retries keep waiting until [`Retries::end`].
    pub(crate) fn remember_begun(&self, key: RequestKey, known: KnownRequest) {
        self.lock().remember(key, known);
    }

    /// Replaces the response to a request that is remembered.
    pub(crate) fn amend(&self, key: RequestKey, receipt: &Receipt) {
        let local = &mut self.lock().own;
        let Some(known) = local.known.get(&key).cloned() else { return };
        local.remove(key);
        local.remember(key, KnownRequest { receipt: receipt.clone(), ..known });
    }

    /// Remembers a request of the previous run.
    pub(crate) fn remember(&self, key: RequestKey, known: KnownRequest) {
        let mut state = self.lock();
        let now = known.received_at;
        state.remember(key, known);
        // Uses the entry's time, so that later entries still find the ones shortly before them.
        state.forget(now);
    }

    /// Tells whether a doubtful request repeats one before it in the log, and remembers that.
    pub(crate) fn is_repeat(&self, key: RequestKey, position: u64, received_at: Timestamp) -> bool {
        let mut state = self.lock();
        let is_repeat = state.repeats.contains(&position) || state.own.has_earlier(key, position, received_at);
        if is_repeat && state.repeats.len() < RETRIES_MAX {
            state.repeats.insert(position);
        }
        is_repeat
    }

    /// The positions in this range whose entries repeat an earlier one, ascending.
    pub(crate) fn repeats_within(&self, positions: &std::ops::Range<u64>) -> Vec<u64> {
        self.lock().repeats.range(positions.clone()).copied().collect()
    }

    /// Sets whether entries of the previous run remain to be remembered.
    pub(crate) fn set_replaying(&self, is_replaying: bool) {
        self.lock().is_replaying = is_replaying;
    }

    /// True while the entries of the previous run are replayed.
    pub(crate) fn is_replaying(&self) -> bool {
        self.lock().is_replaying
    }

    /// The state that a start needs once the log is trimmed to `trimmed`: the requests by age, and the repeats after
    /// that position.
    fn kept(&self, trimmed: u64, now: Timestamp) -> (Vec<(RequestKey, KnownRequest)>, Vec<u64>) {
        const STEP: usize = 1_024;
        let mut requests = Vec::new();
        let mut last: Option<(Timestamp, RequestKey)> = None;
        loop {
            // In steps, since every sender needs the lock.
            let state = self.lock();
            let from = last.map_or(Bound::Unbounded, Bound::Excluded);
            let step: Vec<_> = state.own.by_time.range((from, Bound::Unbounded)).take(STEP).copied().collect();
            let known = step.iter().filter_map(|(_, key)| state.own.known.get(key).map(|known| (*key, known.clone())));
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

    fn restore(&self, requests: Vec<(RequestKey, KnownRequest)>, repeats: Vec<u64>) {
        let mut state = self.lock();
        for (key, known) in requests {
            state.remember(key, known);
        }
        state.repeats.extend(repeats);
    }

    fn lock(&self) -> MutexGuard<'_, RetryState> {
        self.state.lock()
    }
}

impl RetryState {
    fn stand(&mut self, key: RequestKey, now: Timestamp, waiter: Waiter) -> RetryStatus {
        if let Some(waiters) = self.begun.get_mut(&key) {
            if waiters.len() >= RETRY_WAITERS_MAX {
                return RetryStatus::Crowded { done: waiter.done };
            }
            waiters.push(waiter);
            return RetryStatus::Waits;
        }
        let position = self.own.known.get(&key).map_or(0, |known| known.position);
        match self.own.receipt(key, now) {
            Some(receipt) => RetryStatus::Answered { done: waiter.done, receipt: receipt.clone(), position },
            None => RetryStatus::First { done: waiter.done, may_be_duplicate: self.is_replaying },
        }
    }

    fn remember(&mut self, key: RequestKey, new: KnownRequest) {
        self.own.remember(key, new);
    }

    fn forget(&mut self, now: Timestamp) {
        self.own.forget(if self.is_replaying { None } else { Some(now) }, RETRIES_MAX);
    }
}

impl RecentRequests {
    fn receipt(&self, key: RequestKey, now: Timestamp) -> Option<&Receipt> {
        self.known.get(&key).filter(|known| known.is_within_reach(now)).map(|known| &known.receipt)
    }

    fn has_earlier(&self, key: RequestKey, position: u64, received_at: Timestamp) -> bool {
        self.known.get(&key).is_some_and(|first| first.position < position && first.is_within_reach(received_at))
    }

    /// Of two identical requests within the retry window the first is kept, otherwise the later one. A request whose
    /// message does not fit is not remembered.
    fn remember(&mut self, key: RequestKey, mut new: KnownRequest) {
        // The list can be long. A retry that needs it is validated again.
        new.receipt.rejections = Arc::default();
        let message_bytes = new.receipt.message.len();
        if message_bytes > 0 && self.message_bytes + message_bytes > RETRY_MESSAGE_BYTES_MAX {
            return;
        }
        if let Some(old) = self.known.get(&key) {
            let is_better = if old.is_within_reach(new.received_at) {
                new.position < old.position
            } else {
                new.received_at > old.received_at
            };
            if !is_better {
                return;
            }
            self.remove(key);
        }
        self.by_time.insert((new.received_at, key));
        self.message_bytes += message_bytes;
        self.known.insert(key, new);
    }

    /// Forgets a few of the oldest requests that are over the limit, or outside the retry window at `now`.
    fn forget(&mut self, now: Option<Timestamp>, count_max: usize) {
        for _ in 0..FORGOTTEN_AT_ONCE {
            let Some((received_at, key)) = self.by_time.first().copied() else { return };
            let is_old = now.is_some_and(|now| received_at.saturating_add(RETRY_WINDOW) < now);
            if self.known.len() <= count_max && !is_old {
                return;
            }
            self.remove(key);
        }
    }

    fn remove(&mut self, key: RequestKey) {
        let Some(known) = self.known.remove(&key) else { return };
        self.by_time.remove(&(known.received_at, key));
        self.message_bytes -= known.receipt.message.len();
    }
}

#[cfg(test)]
mod tests;
