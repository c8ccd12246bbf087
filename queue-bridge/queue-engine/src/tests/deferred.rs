//! Far more messages wait than a subscription may have open, and the others still arrive.

use super::harness::{HandClock, Queue, SECOND, message, name, settings, tenant};
use crate::limits::{DEFINITION_BYTES, OPEN_MESSAGE_BYTES};
use crate::{Action, Delivery, EngineSettings, NewMessage, Overflow, SubscriptionView, TopicSettings, When};
use basics::Clock;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use testkit::faulty_disk::{Fault, FaultyDisk};

/// Room for 64 open messages, and for one group in the cache.
const TABLE_BYTES: u64 = 2 * DEFINITION_BYTES;
const COUNT: usize = 1_500;

fn open(disk: &FaultyDisk, clock: &Arc<HandClock>) -> Queue {
    let queue = Queue::open_at(disk, EngineSettings { table_bytes_max: TABLE_BYTES, ..settings() }, clock.clone());
    queue.unwrap()
}

/// A queue with [`COUNT`] numbered messages, of which `prepare` decides how they wait. Settled ones are not kept.
fn filled(disk: &FaultyDisk, clock: &Arc<HandClock>, prepare: impl Fn(usize, &mut NewMessage)) -> Queue {
    let queue = open(disk, clock);
    set_topic(&queue, TopicSettings { retention: Duration::ZERO, ..TopicSettings::default() });
    let numbered = |number: usize| {
        let mut message = NewMessage { payload: vec![b'x'; 600].into(), ..message(&number.to_string()) };
        prepare(number, &mut message);
        message
    };
    queue.publish("orders", &(0..COUNT).map(numbered).collect::<Vec<_>>()).unwrap();
    queue
}

fn set_topic(queue: &Queue, settings: TopicSettings) {
    queue.wait(|done| queue.engine.set_topic(&tenant(), &name("orders"), settings, done)).unwrap();
}

fn view(queue: &Queue) -> SubscriptionView {
    queue.with("billing", |of| queue.engine.subscription(of)).unwrap()
}

fn delivery_number(delivery: &Delivery) -> usize {
    delivery.message.id().parse().unwrap()
}

/// Pulls and acknowledges whatever can be had, except the messages of the key `stuck`, which stay in flight.
fn drain(queue: &Queue) -> Vec<Delivery> {
    let mut all = Vec::new();
    loop {
        let mut deliveries = queue.pull("billing", 100);
        let entry_count = queue.engine.shared.lock().subscriptions[&1].entry_count() as u64;
        assert!(entry_count <= TABLE_BYTES / OPEN_MESSAGE_BYTES + 20, "{entry_count} entries");
        if deliveries.is_empty() {
            return all;
        }
        let mut keys: Vec<&str> = deliveries.iter().filter_map(|delivery| delivery.message.ordering_key()).collect();
        keys.sort_unstable();
        assert!(keys.windows(2).all(|pair| pair[0] != pair[1]), "two messages of a key are in flight: {keys:?}");
        deliveries.retain(|delivery| delivery.message.ordering_key() != Some("stuck"));
        let acks = deliveries.iter().map(|delivery| (delivery.receipt, Action::Ack)).collect();
        queue.wait(|done| queue.with("billing", |of| queue.engine.settle(of, acks, done))).unwrap();
        all.extend(deliveries);
    }
}

/// Exactly the wanted messages arrived, each once and those of a key in order.
#[track_caller]
fn check(deliveries: &[Delivery], is_wanted: impl Fn(usize) -> bool) {
    let mut last_of_key = BTreeMap::new();
    for delivery in deliveries {
        let before = delivery.message.ordering_key().and_then(|key| last_of_key.insert(key, delivery_number(delivery)));
        assert!(before < Some(delivery_number(delivery)), "{} came after {before:?}", delivery_number(delivery));
    }
    let mut numbers: Vec<usize> = deliveries.iter().map(delivery_number).collect();
    numbers.sort_unstable();
    assert_eq!(numbers, (0..COUNT).filter(|number| is_wanted(*number)).collect::<Vec<_>>());
}

#[test]
fn delayed_messages_hold_up_no_other_and_each_arrives_at_its_time_also_after_restarts() {
    let disk = FaultyDisk::new(1);
    let clock = Arc::new(HandClock::default());
    let minutes_of = |number: usize| [3, 1, 0, 2, 1][number % 5];
    let mut queue = filled(&disk, &clock, |number, message| {
        let delay: Duration = 60 * SECOND * minutes_of(number);
        let when = if number % 2 == 0 { When::In(delay) } else { When::At(clock.now().saturating_add(delay)) };
        message.not_before = Some(when);
    });
    for minute in 0..=3 {
        check(&drain(&queue), |number| minutes_of(number) == minute);
        assert_eq!(view(&queue).depth, (0..COUNT).filter(|number| minutes_of(*number) > minute).count() as u64);
        if minute != 0 {
            queue.engine.checkpoint().unwrap();
        }
        drop(queue);
        queue = open(&disk, &clock);
        clock.pass(60 * SECOND);
    }
    assert!(queue.kept_ids().is_empty());
}

#[test]
fn messages_behind_a_stuck_key_hold_up_no_other_key_and_keep_their_order() {
    let disk = FaultyDisk::new(1);
    let clock = Arc::new(HandClock::default());
    let key_of = |number: usize| ["stuck", "a", "stuck", "b", "a", "", "c"][number % 7];
    let queue = filled(&disk, &clock, |number, message| message.ordering_key = Some(key_of(number).to_owned()));
    let first = queue.pull("billing", 1).remove(0);
    check(&drain(&queue), |number| key_of(number) != "stuck");
    queue.engine.checkpoint().unwrap();
    drop(queue);
    let queue = open(&disk, &clock);
    assert_eq!(view(&queue).depth, (0..COUNT).filter(|number| key_of(*number) == "stuck").count() as u64);
    let mut stuck = vec![first];
    loop {
        queue.settle("billing", stuck[stuck.len() - 1].receipt, Action::Ack);
        let next = queue.pull("billing", 10);
        assert!(next.len() <= 1);
        if next.is_empty() {
            break;
        }
        stuck.extend(next);
    }
    check(&stuck, |number| key_of(number) == "stuck");
    assert_eq!(queue.engine.shared.lock().subscriptions[&1].entry_count(), 0);
}

#[test]
fn delayed_messages_with_keys_that_are_due_together_keep_their_order_and_hold_up_no_other() {
    let queue = filled(&FaultyDisk::new(1), &Arc::default(), |number, message| {
        message.ordering_key = Some(["stuck", "a", "b"][number % 3].to_owned());
        message.not_before = Some(When::In(SECOND));
    });
    assert!(drain(&queue).is_empty());
    queue.engine.checkpoint().unwrap();
    queue.clock.pass(SECOND);
    check(&drain(&queue), |number| number % 3 != 0);
    queue.publish_ids(&["later"]);
    assert_eq!(queue.pull_ids("billing", 10), ["later"]);
}

#[test]
fn waiting_messages_hold_up_no_other_after_a_restart_with_less_memory() {
    let disk = FaultyDisk::new(1);
    let clock = Arc::new(HandClock::default());
    drop(filled(&disk, &clock, |number, message| match number % 2 {
        0 => message.ordering_key = Some("stuck".to_owned()),
        _ => message.not_before = Some(When::In(60 * SECOND)),
    }));
    assert_eq!(Queue::open_at(&disk, settings(), clock.clone()).unwrap().pull_ids("billing", 10), ["0"]);
    let queue = open(&disk, &clock);
    queue.publish_ids(&["now"]);
    let now = queue.pull("billing", 10).remove(0);
    queue.settle("billing", now.receipt, Action::Ack);
    clock.pass(60 * SECOND);
    check(&drain(&queue), |number| number % 2 == 1);
    assert_eq!(view(&queue).depth, COUNT as u64 / 2);
}

#[test]
fn pulls_that_the_log_refuses_lose_no_deferred_message() {
    let disk = FaultyDisk::new(1);
    let queue = filled(&disk, &Arc::default(), |_, message| message.not_before = Some(When::In(SECOND)));
    assert!(drain(&queue).is_empty());
    queue.clock.pass(SECOND);
    disk.fail_from(disk.call_count(), Fault::Eio);
    assert!(queue.publish("orders", &[message("refused")]).is_err());
    assert!(queue.try_pull("billing", 100).is_err());
    disk.fail_no_more();
    testkit::eventually("the log takes entries again", || queue.engine.checkpoint());
    queue.clock.pass(60 * SECOND);
    check(&drain(&queue), |_| true);
}

#[test]
fn deferred_messages_expire_without_a_pull_and_free_their_space() {
    let queue = filled(&FaultyDisk::new(1), &Arc::default(), |number, message| {
        message.ordering_key = Some("stuck".to_owned());
        message.not_before = (number % 2 == 1).then_some(When::In(50 * SECOND));
        message.expires_at = (number < COUNT - 1).then_some(When::In(60 * SECOND));
    });
    assert!(drain(&queue).is_empty());
    queue.engine.checkpoint().unwrap();
    queue.clock.pass(400 * SECOND);
    queue.engine.maintain().unwrap();
    assert_eq!((view(&queue).depth, view(&queue).counts.expired), (1, COUNT as u64 - 1));
    assert_eq!(queue.kept_ids(), [(COUNT - 1).to_string()]);
    assert_eq!(queue.pull_ids("billing", 10), queue.kept_ids());
}

#[test]
fn deferred_messages_are_forgotten_when_they_are_dropped_or_the_subscription_is_moved() {
    let delayed = |_, message: &mut NewMessage| message.not_before = Some(When::In(SECOND));
    let [dropping, moved] = [(); 2].map(|()| filled(&FaultyDisk::new(1), &Arc::default(), delayed));
    for queue in [&dropping, &moved] {
        assert!(drain(queue).is_empty());
        queue.engine.checkpoint().unwrap();
    }
    let overflow = Overflow::DropOldest;
    set_topic(&dropping, TopicSettings { bytes_max: Some(1_000), overflow, ..TopicSettings::default() });
    dropping.engine.checkpoint().unwrap();
    moved.wait(|done| moved.with("billing", |of| moved.engine.seek(of, COUNT as u64 + 1, done))).unwrap();
    assert_eq!([view(&dropping).depth, view(&moved).depth], [0, 0]);
}

#[test]
fn a_new_message_arrives_although_others_are_always_due() {
    let queue = Queue::new();
    queue.publish("orders", &(0..101).map(|number| message(&number.to_string())).collect::<Vec<_>>()).unwrap();
    let has_arrived = (0..15).any(|_| {
        let deliveries = queue.pull("billing", 100);
        let postpone = || Action::Postpone { delay: SECOND, error: String::new() };
        let actions = deliveries.iter().map(|delivery| (delivery.receipt, postpone())).collect();
        queue.wait(|done| queue.with("billing", |of| queue.engine.settle(of, actions, done))).unwrap();
        queue.clock.pass(SECOND);
        deliveries.iter().any(|delivery| delivery_number(delivery) == 100)
    });
    assert!(has_arrived);
}
