use super::*;
use chrono::{DateTime, Datelike, Timelike};
use proptest::prelude::*;

const START: i64 = 1_800_000_000;
const HOUR: i64 = 3_600;

/// A listener in a zone, and a sender in the same or another one. Offsets and times are in seconds.
struct Link {
    zones: SenderZones,
    sender_offset: i64,
}

impl Link {
    fn new(listener_offset: i64, sender_offset: i64) -> Link {
        let usual = Zone::Fixed(i32::try_from(listener_offset).unwrap());
        Link { zones: SenderZones::new(SenderZone::Detected(usual)), sender_offset }
    }

    /// Delivers the messages of these moments in one batch, and returns the moments that they are given.
    fn deliver(&self, written: &[i64], now: i64) -> Vec<i64> {
        let now = Timestamp::from_seconds(now);
        let lines: Vec<String> = written.iter().map(|time| line(time + self.sender_offset)).collect();
        let messages: Vec<_> = lines.iter().map(|line| ([10, 0, 0, 9].into(), Message::parse(line, now))).collect();
        self.zones.times(&messages, now).iter().map(|time| time.unwrap().0 / 1_000_000_000).collect()
    }

    /// Delivers a message every `step` seconds of the last `length`, in batches that follow each other at once.
    #[track_caller]
    fn check_backlog(&self, length: i64, step: usize, batch_size: usize, now: i64) {
        let written: Vec<i64> = (now - length..=now).step_by(step).collect();
        for batch in written.chunks(batch_size) {
            assert_eq!(self.deliver(batch, now), batch);
        }
    }
}

fn line(shown: i64) -> String {
    let time = DateTime::from_timestamp(shown, 0).unwrap();
    format!("<14>Jan {:2} {:02}:{:02}:{:02} web-1 cart: paid", time.day(), time.hour(), time.minute(), time.second())
}

proptest! {
    #[test]
    fn a_backlog_in_the_listeners_zone_keeps_its_times(
        offset in proptest::sample::select(&[0, 9 * HOUR, -5 * HOUR][..]),
        half_hours in 1..6_i64,
        step in 7..120_usize,
        batch_size in 1..800_usize,
    ) {
        Link::new(offset, offset).check_backlog(half_hours * HOUR / 2, step, batch_size, START);
    }

    #[test]
    fn the_backlog_of_a_known_sender_keeps_its_times_in_any_zone(
        listener_offset in proptest::sample::select(&[0, 9 * HOUR][..]),
        half_hours in -16..24_i64,
        length in 1..8 * HOUR,
        batch_size in 20..800_usize,
    ) {
        let link = Link::new(listener_offset, half_hours * HOUR / 2);
        link.deliver(&[START], START);
        prop_assert_eq!(link.deliver(&[START + 20], START + 20), [START + 20]);
        link.check_backlog(length, 61, batch_size, START + 20 + length);
    }
}

#[test]
fn a_long_backlog_of_a_new_sender_keeps_its_times() {
    Link::new(9 * HOUR, 9 * HOUR).check_backlog(8 * HOUR, 10, 500, START);
    Link::new(0, 9 * HOUR).check_backlog(2 * HOUR, 10, 1_000, START);
    Link::new(9 * HOUR, 0).check_backlog(2 * HOUR, 10, 1_000, START);
}

#[test]
fn the_first_message_from_the_east_or_from_far_west_has_its_time() {
    for (listener, sender) in [(0, 9 * HOUR), (0, HOUR), (9 * HOUR, 0), (HOUR, 0), (0, -5 * HOUR)] {
        assert_eq!(Link::new(listener, sender).deliver(&[START], START), [START], "{listener} {sender}");
    }
}

#[test]
fn a_sender_whose_clocks_are_put_back_is_followed() {
    let link = Link::new(0, -4 * HOUR);
    link.deliver(&[START], START);
    let link = Link { sender_offset: -5 * HOUR, ..link };
    link.deliver(&[START + 5], START + 5);
    assert_eq!(link.deliver(&[START + 15], START + 15), [START + 15]);
}

#[test]
fn the_senders_that_are_remembered_are_limited() {
    let zones = SenderZones::new(SenderZone::Detected(Zone::Utc));
    for key in 0..2 * SYSLOG_SENDERS_MAX as u64 {
        zones.remember(key, Sender { seen_at: Some(Timestamp(key.cast_signed())), ..Sender::default() });
    }
    let senders = zones.senders.lock().unwrap();
    assert!(senders.len() <= SYSLOG_SENDERS_MAX && !senders.contains_key(&0));
}

#[test]
fn a_backlog_that_begins_like_a_far_zone_is_not_put_into_the_future() {
    for hours in 3..9 {
        let link = Link::new(0, 0);
        link.deliver(&[START - hours * HOUR], START);
        let rest: Vec<i64> = (START - hours * HOUR + 600..=START).step_by(600).collect();
        assert_eq!(link.deliver(&rest, START), rest);
        assert_eq!(link.deliver(&[START + 1], START + 1), [START + 1]);
    }
}
