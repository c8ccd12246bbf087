//! Runs of a key, and the limits on messages in flight.

use super::harness::{Queue, SECOND, message, settings};
use crate::limits::DUE_STREAK_MAX;
use crate::{Action, ConsumerSettings, Delivery, KeyOrdering, NewMessage};
use basics::MIB;
use std::collections::BTreeSet;
use std::time::Duration;
use testkit::faulty_disk::FaultyDisk;

fn keyed(id: usize, key: usize) -> NewMessage {
    NewMessage { ordering_key: Some(key.to_string()), ..message(&id.to_string()) }
}

fn configure(queue: &Queue, consumer: ConsumerSettings) {
    let change = |settings: &mut crate::SubscriptionSettings| {
        settings.consumer = consumer;
        settings.attempts_max = u32::MAX;
    };
    queue.with("billing", |of| queue.wait(|done| queue.engine.change_subscription(of, change, 1, done))).unwrap();
}

fn id(delivery: &Delivery) -> usize {
    delivery.message.id().parse().unwrap()
}

#[test]
fn a_run_has_the_oldest_messages_of_its_key_whatever_consumers_do() {
    const KEYS: usize = 3;
    for seed in 0..40 {
        let mut random = fastrand::Rng::with_seed(seed);
        let disk = FaultyDisk::new(seed);
        let mut queue = Queue::open(&disk, settings()).unwrap();
        configure(&queue, ConsumerSettings { ordering: KeyOrdering::Runs, ..ConsumerSettings::default() });
        let mut unsettled = BTreeSet::new();
        let mut leased: Vec<Delivery> = Vec::new();
        let mut longest_run = 0;
        for step in 0..1_000 {
            let is_draining = step >= 150;
            match random.usize(..10) {
                0..3 if !is_draining => {
                    queue.publish("orders", &[keyed(step, step % KEYS)]).unwrap();
                    unsettled.insert(step);
                }
                3 => {
                    queue.clock.pass(31 * SECOND);
                    leased.clear();
                }
                4 if step % 8 == 0 => {
                    let clock = queue.clock.clone();
                    drop(queue);
                    queue = Queue::open_at(&disk, settings(), clock).unwrap();
                }
                5..8 if !leased.is_empty() => {
                    let delivery = leased.remove(random.usize(..leased.len()));
                    let nack =
                        |seconds| Action::Nack { delay: Some(Duration::from_secs(seconds)), error: String::new() };
                    let actions = [Action::Ack, Action::Release, nack(0), nack(5)];
                    let action = if is_draining { Action::Ack } else { random.choice(actions).unwrap() };
                    if action == Action::Ack {
                        unsettled.remove(&id(&delivery));
                    }
                    queue.settle("billing", delivery.receipt, action);
                }
                _ => {
                    let pulled = queue.pull("billing", random.usize(1..8));
                    for key in 0..KEYS {
                        let run = Vec::from_iter(pulled.iter().filter(|delivery| id(delivery) % KEYS == key));
                        let oldest = unsettled.iter().copied().filter(|id| id % KEYS == key).take(run.len());
                        assert_eq!(Vec::from_iter(run.iter().copied().map(id)), Vec::from_iter(oldest), "seed {seed}");
                        assert!(run.is_empty() || leased.iter().all(|other| id(other) % KEYS != key), "seed {seed}");
                        assert!(run.len() < 2 || run.iter().all(|delivery| delivery.attempt == 1), "seed {seed}");
                        longest_run = longest_run.max(run.len());
                    }
                    leased.extend(pulled);
                }
            }
            if is_draining && unsettled.is_empty() {
                break;
            }
        }
        assert!(unsettled.is_empty() && longest_run > 1, "seed {seed}: {unsettled:?}, {longest_run}");
    }
}

#[test]
fn a_new_message_does_not_overtake_its_key_while_many_are_due() {
    let queue = Queue::new();
    let keys = DUE_STREAK_MAX + 100;
    for first in [0, keys] {
        for chunk in Vec::from_iter((0..keys).map(|key| keyed(first + key, key))).chunks(100) {
            queue.publish("orders", chunk).unwrap();
        }
    }
    let heads = [queue.pull("billing", 1_000), queue.pull("billing", 1_000)].concat();
    for delivery in &heads {
        queue.settle("billing", delivery.receipt, Action::Ack);
    }
    queue.publish("orders", &[keyed(2 * keys, keys - 1)]).unwrap();
    let next = [queue.pull("billing", 1_000), queue.pull("billing", 1_000)].concat();
    assert_eq!(Vec::from_iter(next.iter().map(id)), Vec::from_iter(keys..2 * keys));
}

#[test]
fn the_limits_in_flight_hold_until_a_lease_is_settled_or_ends() {
    let queue = Queue::new();
    configure(&queue, ConsumerSettings { in_flight_max: Some(2), ..ConsumerSettings::default() });
    queue.publish_ids(&["a", "b", "c", "d"]);
    let first = queue.pull("billing", 10);
    assert_eq!((first.len(), queue.pull("billing", 10).len()), (2, 0));
    queue.settle("billing", first[0].receipt, Action::Ack);
    assert_eq!(queue.pull_ids("billing", 10), ["c"]);
    queue.clock.pass(31 * SECOND);
    assert_eq!(queue.pull_ids("billing", 10), ["b", "c"]);

    let queue = Queue::new();
    configure(&queue, ConsumerSettings { in_flight_bytes_max: Some(MIB), ..ConsumerSettings::default() });
    for id in 0..60 {
        queue
            .publish("orders", &[NewMessage { payload: vec![0; 32 << 10].into(), ..message(&id.to_string()) }])
            .unwrap();
    }
    assert_eq!([20, 20, 20].map(|count| queue.pull("billing", count).len()), [20, 12, 0]);
}
