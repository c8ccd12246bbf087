//! Tracks one connection, and decides when it must close.
//!
//! The connection's stream, its requests and its responses note what happens in [`Watch`]; [`verdict`] examines the notes
//! once per tick. It only decides; the connection's task acts.

use parking_lot::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::time::Instant;

use super::settings::ServerSettings;
use crate::connections::{Activity, SlotNotes};

/// Never happened. Times are milliseconds since the connection was accepted, plus one.
const NEVER: u64 = 0;

/// The notes on one connection.
#[derive(Debug)]
pub(crate) struct Watch {
    accepted: Instant,
    bytes_in: AtomicU64,
    first_byte_since_rest: AtomicU64,
    write_blocked_since: AtomicU64,
    resting_since: AtomicU64,
    in_flight: AtomicU64,
    requests: AtomicU64,
    is_http2: AtomicBool,
    has_preface: AtomicBool,
    must_close: AtomicBool,
    is_own: AtomicBool,
    is_stranger: AtomicBool,
    /// Requests whose body is waited for.
    awaited_bodies: AtomicU64,
    /// Answers that the peer has yet to read: request number and start of the wait. At most one per stream.
    unsent: Mutex<Vec<(u64, u64)>>,
    /// Written under the lock of `unsent`, so that the last note is the true one.
    slot: SlotNotes,
}

/// What to do with a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// All is well.
    Stay,
    /// Take no more requests, finish what runs, then close.
    Retire(&'static str),
    /// Close at once.
    Abort(&'static str),
}

/// The notes at one moment; `None` where a state does not apply.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Notes {
    pub(crate) age: Duration,
    pub(crate) has_bytes: bool,
    pub(crate) in_flight: u64,
    pub(crate) is_http2: bool,
    pub(crate) has_preface: bool,
    pub(crate) must_close: bool,
    /// It needs a credential, and has not presented a known one.
    pub(crate) is_stranger: bool,
    /// Time since the connection's last answer was sent, or since it was accepted.
    pub(crate) resting: Duration,
    /// Time since the first byte after that.
    pub(crate) since_first_byte: Option<Duration>,
    pub(crate) write_blocked: Option<Duration>,
    pub(crate) oldest_unsent: Option<Duration>,
}

/// Decides about a connection of which `notes` are known; `age_max` is its own, jittered.
pub(crate) fn verdict(notes: &Notes, settings: &ServerSettings, age_max: Duration) -> Verdict {
    if has_elapsed(notes.write_blocked, settings.write_stalled)
        || has_elapsed(notes.oldest_unsent, settings.write_stalled)
    {
        return Verdict::Abort("stalled_write");
    }
    if !notes.has_bytes && notes.age >= settings.first_byte {
        return Verdict::Abort("silent");
    }
    if notes.is_stranger && notes.age >= settings.header {
        // A response under way, such as a file of the web UI, gets some time to end.
        let is_overdue = notes.age >= settings.header * 2;
        return if is_overdue { Verdict::Abort("stranger") } else { Verdict::Retire("stranger") };
    }
    // Bytes that the peer has not read count as work, even if we have finished their response.
    if notes.in_flight > 0 || notes.write_blocked.is_some() {
        return if notes.must_close || notes.age >= age_max { Verdict::Retire("old") } else { Verdict::Stay };
    }
    if notes.must_close {
        return Verdict::Retire("slow_body");
    }
    // Before its first request, HTTP/2 owes the preface; afterwards bytes may be pings and window updates.
    let owes_header = !(notes.is_http2 && notes.has_preface);
    if owes_header && has_elapsed(notes.since_first_byte, settings.header) {
        return Verdict::Abort("slow_header");
    }
    if notes.resting >= settings.idle {
        return Verdict::Retire("idle");
    }
    if notes.age >= age_max { Verdict::Retire("old") } else { Verdict::Stay }
}

/// Whether a timer is running and has reached its limit.
fn has_elapsed(time: Option<Duration>, limit: Duration) -> bool {
    time.is_some_and(|time| time >= limit)
}

impl Watch {
    /// Starts watching a new connection. If it needs a credential, it is a stranger until it presents one.
    pub(crate) fn new(slot: SlotNotes, is_stranger: bool) -> Watch {
        Watch {
            accepted: Instant::now(),
            bytes_in: AtomicU64::new(0),
            first_byte_since_rest: AtomicU64::new(NEVER),
            write_blocked_since: AtomicU64::new(NEVER),
            resting_since: AtomicU64::new(NEVER),
            in_flight: AtomicU64::new(0),
            requests: AtomicU64::new(0),
            is_http2: AtomicBool::new(false),
            has_preface: AtomicBool::new(false),
            must_close: AtomicBool::new(false),
            is_own: AtomicBool::new(false),
            is_stranger: AtomicBool::new(is_stranger),
            awaited_bodies: AtomicU64::new(0),
            unsent: Mutex::new(Vec::new()),
            slot,
        }
    }

    /// Milliseconds since the connection was accepted, plus one, so that 0 can mean never.
    fn moment(&self) -> u64 {
        u64::try_from(self.accepted.elapsed().as_millis()).unwrap_or(u64::MAX - 1) + 1
    }

    pub(crate) fn note_read(&self, bytes: usize) {
        self.bytes_in.fetch_add(u64::try_from(bytes).unwrap_or(u64::MAX), Ordering::Relaxed);
        if !self.is_busy() && self.first_byte_since_rest.load(Ordering::Relaxed) == NEVER {
            self.first_byte_since_rest.store(self.moment(), Ordering::Relaxed);
        }
    }

    pub(crate) fn note_http2(&self, has_whole_preface: bool) {
        self.is_http2.store(true, Ordering::Relaxed);
        self.has_preface.store(has_whole_preface, Ordering::Relaxed);
    }

    pub(crate) fn note_write_blocked(&self) {
        if self.write_blocked_since.load(Ordering::Relaxed) == NEVER {
            self.write_blocked_since.store(self.moment(), Ordering::Relaxed);
        }
    }

    pub(crate) fn note_write_progress(&self) {
        let was_blocked = self.write_blocked_since.swap(NEVER, Ordering::Relaxed) != NEVER;
        if was_blocked && self.in_flight.load(Ordering::Relaxed) == 0 {
            self.resting_since.store(self.moment(), Ordering::Relaxed);
        }
    }

    /// Notes a request and returns its number.
    pub(crate) fn note_request(&self) -> u64 {
        self.in_flight.fetch_add(1, Ordering::Relaxed);
        self.first_byte_since_rest.store(NEVER, Ordering::Relaxed);
        self.note_activity(&self.unsent());
        self.requests.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Notes that the request `number` is over, answered or not.
    pub(crate) fn note_request_over(&self, number: u64) {
        let mut unsent = self.unsent();
        unsent.retain(|(waiting, _)| *waiting != number);
        if self.in_flight.fetch_sub(1, Ordering::Relaxed) == 1 {
            self.first_byte_since_rest.store(NEVER, Ordering::Relaxed);
            self.resting_since.store(self.moment(), Ordering::Relaxed);
        }
        self.note_activity(&unsent);
    }

    /// Notes that the rest of a request's body is waited for.
    pub(crate) fn note_body_awaited(&self) {
        let unsent = self.unsent();
        self.awaited_bodies.fetch_add(1, Ordering::Relaxed);
        self.note_activity(&unsent);
    }

    /// Notes that the wait for a body is over, whatever its result.
    pub(crate) fn note_body_came(&self) {
        let unsent = self.unsent();
        self.awaited_bodies.fetch_sub(1, Ordering::Relaxed);
        self.note_activity(&unsent);
    }

    /// Updates the slot's activity. The connection is working while some request waits neither for the rest of its body
    /// nor for the peer to read the response.
    fn note_activity(&self, unsent: &[(u64, u64)]) {
        let in_flight = self.in_flight.load(Ordering::Relaxed);
        let responses = u64::try_from(unsent.len()).unwrap_or(u64::MAX);
        let held_up = responses.saturating_add(self.awaited_bodies.load(Ordering::Relaxed));
        self.slot.note(match in_flight {
            0 => Activity::Resting,
            // Otherwise requests with wrong credentials, whose responses are delayed, would hold every slot.
            _ if self.is_stranger.load(Ordering::Relaxed) => Activity::Resting,
            _ if held_up >= in_flight => Activity::Stalled,
            _ => Activity::Working,
        });
    }

    fn unsent(&self) -> parking_lot::MutexGuard<'_, Vec<(u64, u64)>> {
        self.unsent.lock()
    }

    /// Notes that the response to request `number` waits for the peer to take it.
    pub(crate) fn note_response_waits(&self, number: u64) {
        let now = self.moment();
        let mut unsent = self.unsent();
        match unsent.iter_mut().find(|(waiting, _)| *waiting == number) {
            Some((_, since)) => *since = now,
            None => unsent.push((number, now)),
        }
        self.note_activity(&unsent);
    }

    /// Notes that the peer took some of the response to request `number`. What it has not taken goes on waiting.
    pub(crate) fn note_response_taken(&self, number: u64) {
        let now = self.moment();
        let mut unsent = self.unsent();
        if let Some((_, since)) = unsent.iter_mut().find(|(waiting, _)| *waiting == number) {
            *since = now;
        }
        self.note_activity(&unsent);
    }

    /// Notes that the response to request `number` waits for us, or is out.
    pub(crate) fn note_response_moves(&self, number: u64) {
        let mut unsent = self.unsent();
        unsent.retain(|(waiting, _)| *waiting != number);
        self.note_activity(&unsent);
    }

    pub(crate) fn close_after_response(&self) {
        self.must_close.store(true, Ordering::Relaxed);
    }

    /// Notes that a request came with a known credential.
    pub(crate) fn note_logged_in(&self) {
        if self.is_stranger.swap(false, Ordering::Relaxed) {
            self.note_activity(&self.unsent());
        }
    }

    /// Notes the tenant of that credential.
    pub(crate) fn note_tenant(&self, tenant: &basics::TenantName) {
        self.slot.note_tenant(tenant);
    }

    /// Notes that this process itself is the other end.
    pub(crate) fn note_own(&self) {
        self.is_own.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_own(&self) -> bool {
        self.is_own.load(Ordering::Relaxed)
    }

    /// Requests were answered, and no byte of the next one has arrived.
    pub(crate) fn has_spoken_and_rests(&self) -> bool {
        let has_begun = self.first_byte_since_rest.load(Ordering::Relaxed) != NEVER;
        self.requests.load(Ordering::Relaxed) > 0 && !has_begun && !self.is_busy()
    }

    /// A request runs, or bytes wait for the peer.
    pub(crate) fn is_busy(&self) -> bool {
        self.in_flight.load(Ordering::Relaxed) > 0 || self.write_blocked_since.load(Ordering::Relaxed) != NEVER
    }

    pub(crate) fn notes(&self) -> Notes {
        let now = self.moment();
        let since = |moment: u64| (moment != NEVER).then(|| Duration::from_millis(now.saturating_sub(moment)));
        let age = self.accepted.elapsed();
        let oldest_unsent = {
            let unsent = self.unsent();
            unsent.iter().map(|(_, since)| *since).min()
        };
        Notes {
            age,
            has_bytes: self.bytes_in.load(Ordering::Relaxed) > 0,
            in_flight: self.in_flight.load(Ordering::Relaxed),
            is_http2: self.is_http2.load(Ordering::Relaxed),
            has_preface: self.has_preface.load(Ordering::Relaxed),
            must_close: self.must_close.load(Ordering::Relaxed),
            is_stranger: self.is_stranger.load(Ordering::Relaxed),
            resting: since(self.resting_since.load(Ordering::Relaxed)).unwrap_or(age),
            since_first_byte: since(self.first_byte_since_rest.load(Ordering::Relaxed)),
            write_blocked: since(self.write_blocked_since.load(Ordering::Relaxed)),
            oldest_unsent: oldest_unsent.and_then(since),
        }
    }
}

#[cfg(test)]
mod tests;
