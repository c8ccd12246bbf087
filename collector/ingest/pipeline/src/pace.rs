//! Spreads the wait for a store over its senders.
//!
//! While a head is written to disk, the next one takes the incoming records. Without pacing it would fill long before
//! the write ends, and all senders would stall for the rest of that time. So during a write, requests are admitted at a
//! rate that fills the next head just as the write ends: many short waits instead of one long one.
//!
//! Senders that fill heads about as fast as they are written wait whatever memory they get, so the next head then grows only
//! to a third. A lower load gets a whole head, and does not notice a write.
//!
//! Small requests of a low-volume tenant never wait ([`Pacer::exempts`]), since they are not what fills the head.
//!
//! Decides only; the caller waits. Start at [`Pacer::wait`].

use basics::TenantId;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;

/// The assumed write rate of records, until the first head has been written.
const FIRST_BYTES_PER_SECOND: f64 = 32.0 * 1024.0 * 1024.0;
/// The assumed memory of records per byte of their request, until it has been measured.
const FIRST_GROWTH: f64 = 1.5;
/// The weight of the newest measurement in the moving average.
const NEWEST_SHARE: f64 = 0.5;
/// A write that overruns its expected time is assumed to need this share of that time more.
const OVERTIME_SHARE: f64 = 0.1;
/// The free space in a head counts as at least this share of it, so that waits stay finite.
const LAST_SHARE: f64 = 0.05;
/// The share of a head that may arrive during a write that began under overload.
const OVERLOAD_SHARE: f64 = 1.0 / 3.0;
/// Overload begins when the second half of a head arrives at this share of the speed of writes.
const OVERLOAD_SPEED: f64 = 0.8;
/// A request is small when a head takes this many of them: 176 KiB with the default head.
const SMALL_REQUESTS_PER_HEAD: u64 = 512;
/// The exempt bytes of one tenant in a second, and of all tenants, counted in the largest small requests.
const EXEMPT_PER_TENANT: u64 = 4;
const EXEMPT_OF_ALL: u64 = 16;

/// The state of the store when a request arrives.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct StoreState {
    /// A head is being written to disk.
    pub(crate) is_sealing: bool,
    /// Increases each time a head has been written.
    pub(crate) sealed: u64,
    /// The memory of the records that have arrived since.
    pub(crate) head_bytes: f64,
    /// The limit for that memory.
    pub(crate) head_bytes_max: f64,
}

/// Schedules requests one after the other.
#[derive(Debug, Default)]
pub(crate) struct Pacer {
    state: Mutex<PacerState>,
}

#[derive(Debug, Default)]
struct PacerState {
    last: Option<StoreState>,
    /// Bytes of requests since the last head was frozen.
    taken_bytes: f64,
    /// Memory used per byte of request.
    growth: Option<f64>,
    /// The size of the head that is being written, and when the write began.
    writing: Option<(f64, Duration)>,
    /// How fast heads are written.
    bytes_per_second: Option<f64>,
    /// When the active head became half full.
    half_full_at: Option<Duration>,
    /// The last write began under overload.
    is_overloaded: bool,
    /// When the next request may proceed.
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
    /// True if a request of `bytes` may bypass the waiting ones; it is then counted.
    pub(crate) fn exempts(&self, tenant: TenantId, bytes: u64, head_bytes_max: u64, now: Duration) -> bool {
        let small = head_bytes_max / SMALL_REQUESTS_PER_HEAD;
        let exempt = &mut self.state.lock().exempt;
        if exempt.second < now.as_secs() {
            *exempt = ExemptBytes { second: now.as_secs(), ..ExemptBytes::default() };
        }
        let tenant_usage = exempt.by_tenant.entry(tenant).or_default();
        if bytes > small
            || *tenant_usage + bytes > small * EXEMPT_PER_TENANT
            || exempt.of_all + bytes > small * EXEMPT_OF_ALL
        {
            return false;
        }
        *tenant_usage += bytes;
        exempt.of_all += bytes;
        true
    }

    /// How long a request of `bytes` must wait.
    pub(crate) fn wait(&self, bytes: u64, store: StoreState, now: Duration) -> Duration {
        let mut state = self.state.lock();
        state.observe(store, now);
        let bytes = f64::from(u32::try_from(bytes).unwrap_or(u32::MAX));
        state.taken_bytes += bytes;
        let Some((writing_bytes, since)) = state.writing else { return Duration::ZERO };
        let whole = writing_bytes / state.bytes_per_second.unwrap_or(FIRST_BYTES_PER_SECOND);
        let begin = state.next_at.max(now);
        let left = (whole - begin.saturating_sub(since).as_secs_f64()).max(whole * OVERTIME_SHARE);
        let allowed = store.head_bytes_max * if state.is_overloaded { OVERLOAD_SHARE } else { 1.0 };
        let space = (allowed - store.head_bytes).max(store.head_bytes_max * LAST_SHARE);
        let takes = bytes * state.growth.unwrap_or(FIRST_GROWTH) / space * left;
        state.next_at = begin + Duration::try_from_secs_f64(takes).unwrap_or_default();
        begin - now
    }
}

impl PacerState {
    /// Updates the estimates from what has changed since the last request.
    fn observe(&mut self, store: StoreState, now: Duration) {
        let last = self.last.replace(store).unwrap_or(store);
        let half_bytes = store.head_bytes_max / 2.0;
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
            let speed = OVERLOAD_SPEED * self.bytes_per_second.unwrap_or(FIRST_BYTES_PER_SECOND);
            self.is_overloaded = self
                .half_full_at
                .take()
                .is_some_and(|since| last.head_bytes - half_bytes > speed * now.saturating_sub(since).as_secs_f64());
        }
        if store.head_bytes >= half_bytes {
            self.half_full_at.get_or_insert(now);
        }
    }
}

fn averaged(before: Option<f64>, newest: f64) -> f64 {
    before.map_or(newest, |before| before + (newest - before) * NEWEST_SHARE)
}

#[cfg(test)]
mod tests;
