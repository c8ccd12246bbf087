//! Finds the zone of each sender whose timestamps name none.
//!
//! A time that is exactly two hours old is either current two zones to the west, or it was buffered. One message cannot tell,
//! but its sender's other messages can: the clock of another zone keeps its distance from ours, while a buffer catches up.
//!
//! Always true:
//! - a zone belongs to a sender, which is an address and a host name, and never to one message;
//! - a message of a sender without a known zone is read in the usual one;
//! - a record whose zone is a guess says so, and keeps the text of its time.
//!
//! Start at [`SenderZones::times`].

use super::Message;
use crate::limits::{
    SYSLOG_BACKLOG_FOR, SYSLOG_FAR_ZONE_MIN, SYSLOG_SENDERS_MAX, SYSLOG_SKEW_MAX, SYSLOG_STEADY_FOR,
    SYSLOG_STEADY_SKEW_MAX,
};
use basics::Timestamp;
use chrono::FixedOffset;
use core::net::IpAddr;
use log_parser::header_time::HeaderTime;
use model::Zone;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

const QUARTER_HOUR_NANOS: i64 = 15 * 60 * 1_000_000_000;

/// The zone of times that name none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SenderZone {
    /// This one.
    Fixed(Zone),
    /// The zone that a sender's clock is seen to be in, or else this one.
    Detected(Zone),
}

/// What a listener has learned about its senders.
#[derive(Debug)]
pub struct SenderZones {
    zone: SenderZone,
    /// By the hash of the address and the host name.
    senders: Mutex<BTreeMap<u64, Sender>>,
}

/// How far the clocks of a zone are ahead of UTC, in nanoseconds.
type Offset = i64;

#[derive(Debug, Clone, Copy, Default)]
struct Sender {
    /// The zones in which its messages were current, the latest first. The containers of a host may have another zone than the host.
    offsets: [Option<Offset>; 2],
    /// When it last sent a message that was current in no zone.
    late_at: Option<Timestamp>,
    /// How far its clock was ahead of ours when it first looked like another zone's, and when that was.
    candidate: Option<(i64, Timestamp)>,
    seen_at: Option<Timestamp>,
}

/// A time without a zone.
#[derive(Debug, Clone, Copy)]
struct ShownTime {
    sender: u64,
    /// The index of its message.
    index: usize,
    /// The date and time of day, read as UTC.
    shown: Timestamp,
}

impl SenderZones {
    /// Knows no sender yet.
    pub fn new(zone: SenderZone) -> SenderZones {
        SenderZones { zone, senders: Mutex::default() }
    }

    /// The time of each message that has one. All arrived at about `now`.
    pub(super) fn times(&self, messages: &[(IpAddr, Message<'_>)], now: Timestamp) -> Vec<Option<Timestamp>> {
        let (SenderZone::Fixed(usual) | SenderZone::Detected(usual)) = self.zone;
        let mut times = Vec::with_capacity(messages.len());
        let mut zoneless = Vec::with_capacity(messages.len());
        for (index, (peer, message)) in messages.iter().enumerate() {
            match (message.time, self.zone) {
                (Some(time), SenderZone::Detected(_)) if time.zone.is_none() => {
                    zoneless.push(ShownTime { sender: sender_key(*peer, message.host), index, shown: time.shown });
                    times.push(None);
                }
                (time, _) => times.push(time.map(|time| time.in_zone(usual))),
            }
        }
        zoneless.sort_unstable_by_key(|time| (time.sender, time.index));
        for burst in zoneless.chunk_by(|current, next| current.sender == next.sender) {
            let offsets = self.offsets_for(burst, usual.nanos_ahead(now), now);
            for ShownTime { index, shown, .. } in burst {
                if let Some(time) = times.get_mut(*index) {
                    *time = Some(moment(*shown, offsets, usual, now));
                }
            }
        }
        times
    }

    /// The offset in which a time was read as `moment`, if that is a guess. A time that is current in the usual zone is none.
    pub(super) fn guess(&self, sent: HeaderTime, moment: Timestamp, now: Timestamp) -> Option<FixedOffset> {
        let SenderZone::Detected(usual) = self.zone else { return None };
        let offset = sent.shown.0.saturating_sub(moment.0);
        let is_certain = offset == usual.nanos_ahead(now) && current_offset(sent.shown, now) == Some(offset);
        if sent.zone.is_some() || is_certain {
            return None;
        }
        FixedOffset::east_opt(i32::try_from(offset / 1_000_000_000).ok()?)
    }

    /// Learns from the messages of one sender, and returns the zones in which to read them.
    fn offsets_for(&self, burst: &[ShownTime], usual: Offset, now: Timestamp) -> [Option<Offset>; 2] {
        let Some(newest) = burst.last() else { return [None; 2] };
        let known = self.senders.lock().unwrap_or_else(PoisonError::into_inner).get(&newest.sender).copied();
        let mut sender = known.unwrap_or_default();
        // A batch whose translation is repeated has the same time.
        let is_first_backlog = sender.late_at.is_none_or(|late_at| late_at == now);
        sender.observe(burst, usual, now);
        self.remember(newest.sender, sender);
        if sender.offsets != [None; 2] {
            return sender.offsets;
        }
        // A buffer ends at the present. That counts for this batch if the usual zone would put it into the future, or if it
        // points to UTC, in which most containers run.
        match current_offset(newest.shown, now) {
            Some(offset) if offset > usual || (offset == 0 && is_far(usual, offset) && is_first_backlog) => {
                [Some(offset), None]
            }
            Some(_) | None => [None; 2],
        }
    }

    fn remember(&self, key: u64, sender: Sender) {
        let mut senders = self.senders.lock().unwrap_or_else(PoisonError::into_inner);
        if senders.len() >= SYSLOG_SENDERS_MAX {
            let mut seen: Vec<_> = senders.values().map(|sender| sender.seen_at).collect();
            let median = *seen.select_nth_unstable(SYSLOG_SENDERS_MAX / 2).1;
            senders.retain(|_, sender| sender.seen_at > median);
        }
        senders.insert(key, sender);
    }
}

impl Sender {
    fn observe(&mut self, burst: &[ShownTime], usual: Offset, now: Timestamp) {
        self.seen_at = Some(now);
        if is_backlog(burst, now) {
            self.late_at = Some(now);
        }
        for ShownTime { shown, .. } in burst {
            let Some(offset) = current_offset(*shown, now) else {
                self.forget_impossible_zones(*shown, usual, now);
                continue;
            };
            if self.offsets[0] == Some(offset) {
                continue;
            }
            if self.is_likely(offset, usual, now) || self.is_steady(shown.0 - now.0, now) {
                self.offsets = [Some(offset), self.offsets[0]];
            }
        }
    }

    /// The first message of a backlog can look current in a zone to the west. The later ones are then in that zone's future.
    fn forget_impossible_zones(&mut self, shown: Timestamp, usual: Offset, now: Timestamp) {
        let is_past = |offset: Offset| shown.0.saturating_sub(offset) <= now.saturating_add(SYSLOG_SKEW_MAX).0;
        if is_past(usual) && !self.offsets.into_iter().flatten().any(is_past) {
            self.offsets = [None; 2];
        }
    }

    /// True when a message that is current in this zone is enough to believe in the zone.
    fn is_likely(&self, offset: Offset, usual: Offset, now: Timestamp) -> bool {
        if self.offsets.contains(&Some(offset)) || (offset == usual && self.offsets == [None; 2]) {
            return true;
        }
        if self.late_at.is_some_and(|late_at| now.since(late_at) < SYSLOG_BACKLOG_FOR) {
            return false;
        }
        // No buffer holds messages from the future, so a zone further east is certain.
        match self.offsets[0] {
            None => offset > usual || offset == 0 || is_far(usual, offset),
            Some(known) => offset > known || offset == usual || (offset == 0 && is_far(known, offset)),
        }
    }

    /// True when the sender's clock has been `ahead` of ours for a while. Otherwise it notes that distance.
    fn is_steady(&mut self, ahead: i64, now: Timestamp) -> bool {
        if let Some((earlier, since)) = self.candidate
            && Duration::from_nanos(earlier.abs_diff(ahead)) <= SYSLOG_STEADY_SKEW_MAX
        {
            return now.since(since) >= SYSLOG_STEADY_FOR;
        }
        self.candidate = Some((ahead, now));
        false
    }
}

/// True when a message is current in no zone, or the messages fit more zones than a host has.
fn is_backlog(burst: &[ShownTime], now: Timestamp) -> bool {
    let mut seen = [None; 2];
    for time in burst {
        let offset = current_offset(time.shown, now);
        if offset.is_none() || (seen[1].is_some() && !seen.contains(&offset)) {
            return true;
        }
        if !seen.contains(&offset) {
            seen = [offset, seen[0]];
        }
    }
    false
}

/// The moment of a time in the sender's zones. A late one is read in the first zone that does not put it into the future.
fn moment(shown: Timestamp, offsets: [Option<Offset>; 2], usual: Zone, now: Timestamp) -> Timestamp {
    if let Some(offset) = current_offset(shown, now)
        && offsets.contains(&Some(offset))
    {
        return Timestamp(shown.0 - offset);
    }
    let latest = now.saturating_add(SYSLOG_SKEW_MAX);
    let past = offsets.into_iter().flatten().find(|offset| shown.0.saturating_sub(*offset) <= latest.0);
    match past.or(offsets[0]) {
        Some(offset) if offset != usual.nanos_ahead(now) => Timestamp(shown.0.saturating_sub(offset)),
        // The usual zone knows whether its clocks were changed since then.
        Some(_) | None => usual.moment(shown),
    }
}

/// The zone whose clocks show this time at the moment.
fn current_offset(shown: Timestamp, now: Timestamp) -> Option<Offset> {
    let ahead = shown.0.saturating_sub(now.0);
    let quarters = ahead.saturating_add(QUARTER_HOUR_NANOS / 2).div_euclid(QUARTER_HOUR_NANOS);
    // Zones are whole or half hours apart, except Nepal's.
    if !(-48..=56).contains(&quarters) || (quarters % 2 != 0 && quarters != 23) {
        return None;
    }
    let offset = quarters * QUARTER_HOUR_NANOS;
    (Duration::from_nanos(ahead.abs_diff(offset)) <= SYSLOG_SKEW_MAX).then_some(offset)
}

fn is_far(offset: Offset, other: Offset) -> bool {
    Duration::from_nanos(offset.abs_diff(other)) >= SYSLOG_FAR_ZONE_MIN
}

fn sender_key(peer: IpAddr, host: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    (peer, host).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests;
