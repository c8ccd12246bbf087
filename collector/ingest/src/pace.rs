//! Spreads the wait for a store over its senders.
//!
//! While a head is written to disk, the next one takes what comes in. If that were let in as fast as it comes, it would be full long before
//! the disk is done, and everybody would stand still for the rest of that time. So while a head is being written, requests are let in such
//! that the next one is full just when the disk is done: many short waits instead of a long one.
//!
//! Small requests of a tenant that sends little wait for nobody ([`Pacer::exempts`]): they are not what fills the head.
//!
//! Decides only; whoever has the request waits. Start at [`Pacer::wait`].

use basics::TenantId;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// Until the first head was written, the disk is taken to write so many bytes of records a second.
const FIRST_BYTES_PER_SECOND: f64 = 32.0 * 1024.0 * 1024.0;
/// Memory that records take for each byte of their request, until some were taken.
const FIRST_GROWTH: f64 = 1.5;
/// What one measurement counts for beside all earlier ones.
const NEWEST_SHARE: f64 = 0.5;
/// A head that takes longer to write than expected is expected to take this part of that time more.
const OVERTIME_SHARE: f64 = 0.1;
/// The last part of the room in a head is given out as slowly as this part of it, so that there is always some.
const LAST_SHARE: f64 = 0.05;
/// A request is small when a head takes this many of them: 256 KiB with the default head.
const SMALL_REQUESTS_PER_HEAD: u64 = 512;
/// The exempt bytes of one tenant in a second, and of all tenants, counted in the largest small requests.
const EXEMPT_PER_TENANT: u64 = 4;
const EXEMPT_OF_ALL: u64 = 16;

/// How the store stands when a request comes.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct StoreState {
    /// A head is being written to disk.
    pub(crate) is_sealing: bool,
    /// Rises when one has been written.
    pub(crate) sealed: u64,
    /// Memory that the records take that came since.
    pub(crate) head_bytes: f64,
    /// And may take.
    pub(crate) head_bytes_max: f64,
}

/// Lets requests in one after the other.
#[derive(Debug, Default)]
pub(crate) struct Pacer {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    last: Option<StoreState>,
    /// Bytes of requests since the last head was put aside.
    taken_bytes: f64,
    /// Memory for each of them.
    growth: Option<f64>,
    /// Of the head that is being written: its bytes, and since when.
    writing: Option<(f64, Duration)>,
    /// How fast heads are written.
    bytes_per_second: Option<f64>,
    /// When the next request may go on.
    next_at: Duration,
    exempt: ExemptBytes,
}

/// Bytes that did not have to wait, within one second.
#[derive(Debug, Default)]
struct ExemptBytes {
    second: u64,
    of_all: u64,
    by_tenant: BTreeMap<TenantId, u64>,
}

impl Pacer {
    /// Tells whether a request of `bytes` may pass those that wait, and counts it if so.
    pub(crate) fn exempts(&self, (tenant, bytes): (TenantId, u64), head_bytes_max: u64, now: Duration) -> bool {
        let small = head_bytes_max / SMALL_REQUESTS_PER_HEAD;
        let exempt = &mut self.state.lock().unwrap_or_else(PoisonError::into_inner).exempt;
        if exempt.second < now.as_secs() {
            *exempt = ExemptBytes { second: now.as_secs(), ..ExemptBytes::default() };
        }
        let own = exempt.by_tenant.entry(tenant).or_default();
        if bytes > small || *own + bytes > small * EXEMPT_PER_TENANT || exempt.of_all + bytes > small * EXEMPT_OF_ALL {
            return false;
        }
        *own += bytes;
        exempt.of_all += bytes;
        true
    }

    /// How long a request of `bytes` waits before it goes on.
    pub(crate) fn wait(&self, bytes: u64, store: StoreState, now: Duration) -> Duration {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.look(store, now);
        let bytes = f64::from(u32::try_from(bytes).unwrap_or(u32::MAX));
        state.taken_bytes += bytes;
        let Some((writing_bytes, since)) = state.writing else { return Duration::ZERO };
        let whole = writing_bytes / state.bytes_per_second.unwrap_or(FIRST_BYTES_PER_SECOND);
        let left = (whole - now.saturating_sub(since).as_secs_f64()).max(whole * OVERTIME_SHARE);
        let room = (store.head_bytes_max - store.head_bytes).max(store.head_bytes_max * LAST_SHARE);
        let takes = bytes * state.growth.unwrap_or(FIRST_GROWTH) / room * left;
        let begin = state.next_at.max(now);
        state.next_at = begin + Duration::try_from_secs_f64(takes).unwrap_or_default();
        begin - now
    }
}

impl State {
    /// Learns from what has changed since the last request.
    fn look(&mut self, store: StoreState, now: Duration) {
        let last = self.last.replace(store).unwrap_or(store);
        let is_written = store.sealed != last.sealed || !store.is_sealing;
        if is_written && let Some((bytes, since)) = self.writing.take() {
            let newest = bytes / now.saturating_sub(since).as_secs_f64().max(0.001);
            self.bytes_per_second = Some(averaged(self.bytes_per_second, newest));
        }
        if store.is_sealing && self.writing.is_none() {
            self.writing = Some((last.head_bytes.max(1.0), now));
            if self.taken_bytes > 0.0 {
                self.growth = Some(averaged(self.growth, last.head_bytes / self.taken_bytes));
            }
            self.taken_bytes = 0.0;
            self.next_at = now;
        }
    }
}

fn averaged(before: Option<f64>, newest: f64) -> f64 {
    before.map_or(newest, |before| before + (newest - before) * NEWEST_SHARE)
}

#[cfg(test)]
mod tests;
