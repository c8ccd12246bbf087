//! Completes waiting calls with *remote* spans: those that other collectors have received.
//!
//! Always true: one collector counts a call. That is the one with the caller's span. For a message, and for a caller without client
//! spans, it is the one with the callee's span. So a remote span only ever joins a side that waits here, and never waits itself.
//!
//! Start at [`Calls::lookups`], then at [`Calls::add_remote`].

use super::{Calls, Outcome, Side, SpanKey, key_of};
use crate::limits::{LOOKUP_MARGIN, LOOKUP_RANGES_MAX, LOOKUP_TIME_MAX, MESSAGE_WAIT, RETRIES_LOOKUP_AFTER};
use basics::Timestamp;
use model::TimeRange;
use std::time::Duration;

/// Spans that waiting calls need, and that other collectors may have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SpanLookup {
    /// How they relate to the keys.
    pub wanted: WantedSpans,
    /// At least one. Each is the second half of a trace id and a span id, both read as little-endian.
    pub keys: Vec<(u64, u64)>,
    /// They began in one of these ranges.
    pub starts: Vec<TimeRange>,
}

/// Which spans a lookup is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WantedSpans {
    /// The requests and the spans of proxies that name a key as their parent, and the consumers that link to one.
    Children,
    /// The server and consumer spans with a key.
    Requests,
    /// The producer spans with a key.
    Producers,
}

/// What a remote span is to the sides that wait under a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RemoteRole {
    Callee,
    Attempt,
    Consumer,
    Request,
    Producer,
}

/// A remote span in one role.
#[derive(Debug)]
pub(crate) struct RemoteSide {
    pub(crate) role: RemoteRole,
    /// Its own key for a request or a producer, and otherwise that of the span that it names.
    pub(crate) key: SpanKey,
    pub(crate) side: Side,
}

impl RemoteSide {
    fn own_key(&self) -> SpanKey {
        key_of(&self.side.span.trace_id, &self.side.span.span_id).unwrap_or(self.key)
    }
}

impl Calls {
    /// What to ask the other collectors for.
    pub(crate) fn lookups(&self, now: Timestamp) -> Vec<SpanLookup> {
        let mut all = [WantedSpans::Children, WantedSpans::Requests, WantedSpans::Producers].map(|wanted| SpanLookup {
            wanted,
            keys: Vec::new(),
            starts: Vec::new(),
        });
        let [children, requests, producers] = &mut all;
        for (since, key) in &self.waiting.order {
            children.add(*key, self.open_caller(now, key, since));
            requests.add(*key, self.orphan(key));
        }
        for (since, key) in &self.attempts.order {
            children.add(*key, self.attempts.by_key.get(key).and_then(|parent| self.open_caller(now, parent, since)));
        }
        for (key, consumers) in &self.consumers.by_key {
            producers.add(*key, consumers.first());
        }
        for lookup in &mut all {
            lookup.join_ranges();
        }
        all.into_iter().filter(|lookup| !lookup.keys.is_empty()).collect()
    }

    /// Returns the call whose children are to be looked up: an unpaired one, or a paired one that is old enough to have retries.
    fn open_caller(&self, now: Timestamp, key: &SpanKey, since: &Timestamp) -> Option<&Side> {
        let waiting = self.waiting.by_key.get(key)?;
        match &waiting.call {
            Some(call) => Some(call),
            None if now.since(*since) >= RETRIES_LOOKUP_AFTER => waiting.paired.as_deref(),
            None => None,
        }
    }

    /// Whether a side that waits here still needs a remote one.
    pub(crate) fn needs(&self, remote: &RemoteSide) -> bool {
        let key = &remote.key;
        match remote.role {
            RemoteRole::Callee => {
                self.caller(self.attempts.by_key.get(key).unwrap_or(key)).is_some()
                    && !self.remote_callees.by_key.contains_key(&remote.own_key())
            }
            RemoteRole::Attempt => self.caller(key).is_some() && !self.attempts.by_key.contains_key(&remote.own_key()),
            RemoteRole::Consumer => self.caller(key).is_some_and(Side::is_producer),
            RemoteRole::Request => self.orphan(key).is_some(),
            RemoteRole::Producer => self.consumers.by_key.contains_key(key),
        }
    }

    /// Adds a remote side, if it is still needed.
    pub(crate) fn add_remote(&mut self, remote: RemoteSide, now: Timestamp) -> Vec<Outcome> {
        if !self.needs(&remote) {
            return Vec::new();
        }
        let own_key = remote.own_key();
        let RemoteSide { role, key, side } = remote;
        match role {
            RemoteRole::Callee => {
                self.remote_callees.get_or_insert(own_key, now, || ());
                return Vec::from_iter(self.add_callee(key, side, now));
            }
            RemoteRole::Attempt => return Vec::from_iter(self.attempt(own_key, key, now)),
            RemoteRole::Producer => return self.produce(key, side, now),
            // This only ends the producer's wait. The consumer's collector counts the message.
            RemoteRole::Consumer => drop(self.consume(key, side, now)),
            RemoteRole::Request => self.note_request(key, &side.service, now),
        }
        Vec::new()
    }

    fn caller(&self, key: &SpanKey) -> Option<&Side> {
        let waiting = self.waiting.by_key.get(key)?;
        waiting.call.as_ref().or(waiting.paired.as_deref())
    }

    /// The callee whose parent has this key, if that parent is unknown.
    fn orphan(&self, key: &SpanKey) -> Option<&Side> {
        let callee = self.waiting.by_key.get(key)?.callee.as_ref()?;
        (self.caller(key).is_none() && !self.requests.by_key.contains_key(key)).then_some(callee)
    }
}

impl SpanLookup {
    /// Adds a key, if a side waits under it.
    fn add(&mut self, key: SpanKey, waiting: Option<&Side>) {
        let Some(span) = waiting.map(|side| side.span) else { return };
        let took = Duration::try_from_secs_f64(span.value).unwrap_or_default();
        let began = Timestamp::from_unsigned_nanos(span.time_unix_nano).unwrap_or(Timestamp::MAX).saturating_sub(took);
        // A consumer's span may begin long before its message is sent, and a proxy's long before its last attempt.
        let after = LOOKUP_MARGIN + took.min(MESSAGE_WAIT);
        let before = if self.wanted == WantedSpans::Producers { MESSAGE_WAIT } else { LOOKUP_MARGIN };
        self.keys.push(key);
        self.starts.push(TimeRange { start: began.saturating_sub(before), end: began.saturating_add(after) });
    }

    /// Joins the ranges that overlap, and keeps the newest.
    fn join_ranges(&mut self) {
        self.starts.sort_unstable_by_key(|range| range.start);
        self.starts.dedup_by(|next, known| {
            let overlaps = next.start <= known.end;
            known.end = if overlaps { known.end.max(next.end) } else { known.end };
            overlaps
        });
        self.starts.drain(..self.starts.len().saturating_sub(LOOKUP_RANGES_MAX));
        let mut left = LOOKUP_TIME_MAX;
        for range in self.starts.iter_mut().rev() {
            range.start = range.start.max(range.end.saturating_sub(left));
            left = left.saturating_sub(range.end.since(range.start));
        }
        self.starts.retain(|range| !range.is_empty());
    }
}
