//! Parts are freed, shrunk and merged singly, and damage is named and passed over.

use super::harness::{HandClock, Queue, SECOND, message, name, settings, tenant};
use crate::compaction::CompactionInput;
use crate::{Action, DeadReason, EngineSettings, NewMessage, Overflow, TopicSettings, When};
use std::path::PathBuf;
use std::time::Duration;
use testkit::faulty_disk::{Fault, FaultyDisk};

fn parts(disk: &FaultyDisk) -> Vec<PathBuf> {
    disk.paths().into_iter().filter(|path| path.extension().is_some_and(|ending| ending == "part")).collect()
}

fn large(id: &str) -> NewMessage {
    NewMessage { payload: vec![b'x'; 1_000].into(), ..message(id) }
}

fn without_retention(queue: &Queue) {
    let settings = TopicSettings { retention: Duration::ZERO, ..TopicSettings::default() };
    queue.wait(|done| queue.engine.set_topic(&tenant(), &name("orders"), settings, done)).unwrap();
}

#[test]
fn one_old_dead_letter_holds_up_nothing_but_itself() {
    let disk = FaultyDisk::new(1);
    let queue = Queue::open(&disk, settings()).unwrap();
    without_retention(&queue);
    let messages: Vec<NewMessage> = (0..100).map(|number| large(&number.to_string())).collect();
    queue.publish("orders", &messages).unwrap();
    queue.engine.checkpoint().unwrap();
    let before: usize = parts(&disk).iter().map(|path| disk.bytes(path).len()).sum();
    for delivery in queue.pull("billing", 100) {
        let is_bad = delivery.message.id() == "50";
        let reject = Action::Reject { error: "bad".into(), reason: DeadReason::Rejected };
        queue.settle("billing", delivery.receipt, if is_bad { reject } else { Action::Ack });
    }
    queue.clock.pass(SECOND);
    queue.engine.checkpoint().unwrap();
    let after: usize = parts(&disk).iter().map(|path| disk.bytes(path).len()).sum();
    assert!(after * 20 < before, "{after} of {before} bytes are left");
    assert_eq!(queue.dead_ids("billing"), ["50"]);
    let all = crate::DeadLetterSelection::All;
    queue.wait(|done| queue.with("billing", |of| queue.engine.delete_dead(of, &all, done))).unwrap();
    queue.engine.checkpoint().unwrap();
    assert!(parts(&disk).is_empty());
}

#[test]
fn what_nobody_subscribes_to_stays_and_settled_messages_stay_to_be_replayed() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    queue.clock.pass(30 * 86_400 * SECOND);
    queue.engine.checkpoint().unwrap();
    let delivery = queue.pull("billing", 1).remove(0);
    queue.settle("billing", delivery.receipt, Action::Ack);
    queue.publish_ids(&["b"]);
    let delivery = queue.pull("billing", 1).remove(0);
    queue.settle("billing", delivery.receipt, Action::Ack);
    queue.engine.checkpoint().unwrap();
    assert_eq!(queue.kept_ids(), ["b"]);
    queue.clock.pass(3600 * SECOND);
    queue.engine.checkpoint().unwrap();
    assert!(queue.kept_ids().is_empty());
}

#[test]
fn settled_messages_stay_while_the_clock_of_retention_is_held_back() {
    let queue = Queue::new();
    let held = std::sync::Arc::new(HandClock::default());
    queue.engine.end_retention_by(held.clone());
    queue.publish_ids(&["a"]);
    let delivery = queue.pull("billing", 1).remove(0);
    queue.settle("billing", delivery.receipt, Action::Ack);
    queue.clock.pass(365 * 86_400 * SECOND);
    queue.engine.checkpoint().unwrap();
    assert_eq!(queue.kept_ids(), ["a"]);
    held.pass(3600 * SECOND);
    queue.engine.checkpoint().unwrap();
    assert!(queue.kept_ids().is_empty());
}

#[test]
fn small_parts_become_one() {
    let disk = FaultyDisk::new(1);
    let queue = Queue::open(&disk, settings()).unwrap();
    for number in 0..20 {
        queue.publish_ids(&[&number.to_string()]);
        queue.engine.checkpoint().unwrap();
    }
    assert!(parts(&disk).len() < 10, "{:?}", parts(&disk));
    let wanted: Vec<String> = (0..20).map(|number| number.to_string()).collect();
    let mut found = Vec::new();
    while found.len() < 20 {
        found.extend(queue.pull_ids("billing", 100));
    }
    assert_eq!(found, wanted);
    queue.wait(|done| queue.engine.delete_topic(&tenant(), &name("orders"), done)).unwrap();
    queue.engine.checkpoint().unwrap();
    assert!(parts(&disk).is_empty(), "a deleted topic leaves no file");
}

#[test]
fn a_damaged_group_costs_its_messages_alone_and_is_counted_and_kept() {
    let disk = FaultyDisk::new(1);
    let queue = Queue::open(&disk, settings()).unwrap();
    without_retention(&queue);
    queue.publish_ids(&["a", "b"]);
    queue.engine.checkpoint().unwrap();
    let damaged = parts(&disk).remove(0);
    disk.flip(&damaged, 100, 3);
    queue.publish_ids(&["c"]);
    assert_eq!(queue.pull_ids("billing", 10), ["c"]);
    assert_eq!(queue.engine.topic(&tenant(), &name("orders")).unwrap().counts.damaged, 2);
    queue.engine.checkpoint().unwrap();
    let kept = PathBuf::from("queue/damaged").join(damaged.file_name().unwrap());
    assert!(disk.paths().contains(&kept), "{:?}", disk.paths());
}

fn message_with_same_key(id: &str) -> NewMessage {
    NewMessage { ordering_key: Some("key".to_owned()), ..large(id) }
}

#[test]
fn a_damaged_message_does_not_hold_up_those_behind_it_with_its_key() {
    let disk = FaultyDisk::new(1);
    let queue = Queue::open(&disk, settings()).unwrap();
    queue.publish("orders", &[message_with_same_key("a")]).unwrap();
    assert_eq!(queue.pull_ids("billing", 10), ["a"]);
    queue.engine.checkpoint().unwrap();
    queue.publish("orders", &[message_with_same_key("b")]).unwrap();
    assert!(queue.pull("billing", 10).is_empty(), "it waits for a");
    disk.flip(&parts(&disk)[0], 100, 3);
    queue.clock.pass(31 * SECOND);
    assert_eq!(queue.pull_ids("billing", 10), ["b"]);
}

#[test]
fn a_dropped_message_does_not_hold_up_those_behind_it_with_its_key() {
    let queue = Queue::new();
    let settings = TopicSettings { bytes_max: Some(2_500), overflow: Overflow::DropOldest, ..TopicSettings::default() };
    queue.wait(|done| queue.engine.set_topic(&tenant(), &name("orders"), settings, done)).unwrap();
    queue.publish("orders", &[message_with_same_key("a")]).unwrap();
    assert_eq!(queue.pull_ids("billing", 10), ["a"]);
    queue.engine.checkpoint().unwrap();
    queue.publish("orders", &[message_with_same_key("b")]).unwrap();
    assert!(queue.pull("billing", 10).is_empty(), "it waits for a");
    queue.publish("orders", &[large("c")]).unwrap();
    queue.ready.lock().unwrap().clear();
    queue.engine.checkpoint().unwrap();
    assert!(!queue.ready.lock().unwrap().is_empty(), "whoever waits is told");
    assert_eq!(queue.pull_ids("billing", 10), ["b", "c"]);
}

#[test]
fn a_part_that_is_missing_at_the_start_is_named() {
    let disk = FaultyDisk::new(1);
    let queue = Queue::open(&disk, settings()).unwrap();
    queue.publish_ids(&["a"]);
    queue.engine.checkpoint().unwrap();
    queue.publish_ids(&["b"]);
    drop(queue);
    let missing = parts(&disk).remove(0);
    disk.take_away(&missing);
    let queue = Queue::open(&disk, settings()).unwrap();
    assert_eq!(queue.report.damaged_parts, [missing.file_name().unwrap().to_str().unwrap()]);
    assert_eq!(queue.pull_ids("billing", 10), ["b"]);
}

#[test]
fn a_start_without_its_state_file_is_refused() {
    let disk = FaultyDisk::new(1);
    let queue = Queue::open(&disk, settings()).unwrap();
    for _ in 0..3 {
        queue.publish("orders", &(0..100).map(|number| large(&number.to_string())).collect::<Vec<_>>()).unwrap();
        queue.engine.checkpoint().unwrap();
    }
    drop(queue);
    let state = disk.bytes(&PathBuf::from("/queue/state"));
    for (offset, bit) in [(3, 1), (20, 0), (61, 5), (70, 2), (state.len() as u64 - 1, 7)] {
        disk.put(&PathBuf::from("/queue/state"), &state);
        disk.flip(&PathBuf::from("/queue/state"), offset, bit);
        let refused = Queue::open(&disk, settings()).err().expect("damaged").to_string();
        assert!(refused.contains("/queue/state is damaged"), "{refused}");
    }
    disk.take_away(&PathBuf::from("/queue/state"));
    let refused = Queue::open(&disk, settings()).err().expect("missing").to_string();
    assert!(refused.contains("it is missing"), "{refused}");
}

#[test]
fn a_full_topic_takes_messages_again_soon_after_others_were_settled() {
    let queue = Queue::new();
    let settings = TopicSettings { bytes_max: Some(2_500), ..TopicSettings::default() };
    queue.wait(|done| queue.engine.set_topic(&tenant(), &name("orders"), settings, done)).unwrap();
    for round in 0..4 {
        queue.publish("orders", &[large("a"), large("b")]).unwrap();
        if round % 2 == 1 {
            // The result is the same when read from parts.
            queue.engine.checkpoint().unwrap();
        }
        assert!(queue.publish("orders", &[large("c")]).is_err());
        queue.clock.pass(2 * SECOND);
        assert!(!queue.engine.maintain().unwrap(), "round {round}: nothing is settled, and a checkpoint frees nothing");
        for delivery in queue.pull("billing", 10) {
            queue.settle("billing", delivery.receipt, Action::Ack);
        }
        assert!(queue.publish("orders", &[large("c"), large("d")]).is_err());
        queue.clock.pass(2 * SECOND);
        assert!(queue.engine.maintain().unwrap(), "round {round}");
    }
}

#[test]
fn settled_messages_go_when_their_retention_ends_also_when_nothing_is_written() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    let delivery = queue.pull("billing", 1).remove(0);
    queue.settle("billing", delivery.receipt, Action::Ack);
    queue.engine.checkpoint().unwrap();
    assert_eq!(queue.kept_ids(), ["a"], "it can be replayed");
    queue.clock.pass(30 * 86_400 * SECOND);
    assert!(queue.engine.maintain().unwrap());
    assert!(queue.kept_ids().is_empty());
    queue.clock.pass(30 * 86_400 * SECOND);
    assert!(!queue.engine.maintain().unwrap(), "there is nothing left to do");
}

#[test]
fn a_place_that_cannot_be_read_holds_up_no_checkpoint_and_counts_as_damaged_after_a_while() {
    let disk = FaultyDisk::new(1);
    let queue = Queue::open(&disk, settings()).unwrap();
    for id in ["a", "b", "c", "d", "e", "f", "g", "h"] {
        queue.publish_ids(&[id]);
        queue.engine.checkpoint().unwrap();
    }
    disk.spoil(&parts(&disk)[0], 100, 10);
    queue.publish_ids(&["i"]);
    queue.engine.checkpoint().unwrap();
    assert!(queue.try_pull("billing", 10).is_err(), "it may be readable again soon");
    queue.clock.pass(61 * SECOND);
    assert_eq!(queue.pull_ids("billing", 1), ["b"]);
    assert_eq!(queue.engine.topic(&tenant(), &name("orders")).unwrap().counts.damaged, 1);
}

#[test]
fn a_checkpoint_that_fails_leaves_no_file_behind() {
    let disk = FaultyDisk::new(1);
    let queue = Queue::open(&disk, settings()).unwrap();
    queue.publish_ids(&["a"]);
    drop(queue);
    let mut failed = 0;
    for call in 0..40 {
        let disk = disk.copy();
        let queue = Queue::open(&disk, settings()).unwrap();
        disk.fail_at(disk.call_count() + call, Fault::Eio);
        failed += usize::from(queue.engine.checkpoint().is_err());
        disk.fail_no_more();
        queue.engine.checkpoint().unwrap();
        assert_eq!(parts(&disk).len(), 1, "a failure at call {call}");
        assert_eq!(queue.pull_ids("billing", 10), ["a"]);
    }
    assert!(failed > 5, "{failed}");
}

#[test]
fn a_disk_that_fails_is_not_used_for_a_checkpoint_without_a_pause() {
    let disk = FaultyDisk::new(1);
    // Every message is too much for the memory, so that a checkpoint is always due.
    let queue = Queue::open(&disk, EngineSettings { recent_bytes_max: 4, ..settings() }).unwrap();
    queue.publish_ids(&["a"]);
    disk.fail_from(disk.call_count(), Fault::Eio);
    assert!(queue.engine.maintain().is_err());
    assert!(!queue.engine.maintain().unwrap());
    queue.clock.pass(SECOND);
    assert!(queue.engine.maintain().is_err());
    queue.clock.pass(SECOND);
    assert!(!queue.engine.maintain().unwrap(), "the pause doubles");
}

#[test]
fn idempotency_keys_are_forgotten_after_their_time_also_in_an_idle_topic() {
    let queue = Queue::new();
    let once = |id: &str| NewMessage { is_id_idempotent: true, ..message(id) };
    queue.publish("orders", &[once("a"), once("b")]).unwrap();
    let count = || -> usize {
        let state = queue.engine.shared.lock();
        state.topics.values().map(|topic| topic.ids.some_from(0, usize::MAX).0.count()).sum()
    };
    assert_eq!(count(), 2);
    let encoded = |bytes_max| crate::snapshot::body(&queue.engine.shared, bytes_max).len() as u64;
    let whole = encoded(u64::MAX);
    assert!((whole / 4..whole - 90).contains(&encoded(whole - 1)), "the keys are left out");
    queue.clock.pass(601 * SECOND);
    queue.engine.maintain().unwrap();
    assert_eq!(count(), 0);
}

#[test]
fn expired_messages_make_room_in_a_full_topic_without_a_pull() {
    // In memory or in a part; all of them, or among messages that do not expire.
    for (is_in_part, expiring_count) in [(false, 10), (false, 2), (true, 10), (true, 2)] {
        let queue = Queue::new();
        let settings = TopicSettings { bytes_max: Some(11_500), ..TopicSettings::default() };
        queue.wait(|done| queue.engine.set_topic(&tenant(), &name("orders"), settings, done)).unwrap();
        queue.subscribe("idle");
        let expires_at = |number: u64| (number < expiring_count).then_some(When::In(SECOND));
        let messages = (0..10).map(|number| NewMessage { expires_at: expires_at(number), ..large("a") });
        queue.publish("orders", &messages.collect::<Vec<_>>()).unwrap();
        if is_in_part {
            queue.engine.checkpoint().unwrap();
        }
        assert!(queue.publish("orders", &[large("b")]).is_err());
        queue.clock.pass(2 * SECOND);
        queue.engine.maintain().unwrap();
        queue.publish("orders", &[large("b")]).unwrap();
        let idle = queue.with("idle", |of| queue.engine.subscription(of)).unwrap();
        assert_eq!((idle.counts.expired, idle.depth), (expiring_count, 11 - expiring_count));
        assert_eq!(queue.pull("idle", 20).len() as u64, idle.depth);
    }
}

#[test]
fn a_checkpoint_leaves_messages_alone_that_came_after_its_mark() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    assert_eq!(queue.pull_ids("billing", 1), ["a"]);
    let state = queue.engine.shared.lock();
    let topic = &state.topics[&1];
    let subscriptions = state.subscriptions.values().collect();
    let now = queue.engine.shared.now();
    let (jobs, messages) =
        CompactionInput { topic, subscriptions, now, replay_time: now.wall, sealed_to: 0, is_short_of_space: false }
            .decide();
    assert!(jobs.is_empty() && messages.is_empty());
}

#[test]
fn expired_messages_make_room_among_delayed_ones() {
    let queue = Queue::new();
    let settings = TopicSettings { bytes_max: Some(11_500), ..TopicSettings::default() };
    queue.wait(|done| queue.engine.set_topic(&tenant(), &name("orders"), settings, done)).unwrap();
    queue.publish("orders", &vec![NewMessage { not_before: Some(When::In(3_600 * SECOND)), ..large("a") }; 7]).unwrap();
    assert!(queue.pull("billing", 10).is_empty());
    queue.publish("orders", &vec![NewMessage { expires_at: Some(When::In(SECOND)), ..large("b") }; 3]).unwrap();
    queue.engine.checkpoint().unwrap();
    assert!(queue.publish("orders", &[large("c")]).is_err());
    queue.clock.pass(2 * SECOND);
    queue.engine.maintain().unwrap();
    queue.publish("orders", &[large("c")]).unwrap();
}

#[test]
fn a_full_topic_drops_no_live_message_while_expired_ones_take_the_space() {
    for is_in_part in [false, true] {
        let queue = Queue::new();
        let settings =
            TopicSettings { bytes_max: Some(7_000), overflow: Overflow::DropOldest, ..TopicSettings::default() };
        queue.wait(|done| queue.engine.set_topic(&tenant(), &name("orders"), settings, done)).unwrap();
        queue.publish("orders", &[large("old")]).unwrap();
        queue.engine.checkpoint().unwrap();
        queue.publish("orders", &vec![NewMessage { expires_at: Some(When::In(SECOND)), ..large("x") }; 5]).unwrap();
        if is_in_part {
            queue.engine.checkpoint().unwrap();
        }
        queue.clock.pass(2 * SECOND);
        queue.publish("orders", &[large("new"), large("newer")]).unwrap();
        queue.engine.checkpoint().unwrap();
        assert_eq!([0; 3].map(|_| queue.pull_ids("billing", 1)).concat(), ["old", "new", "newer"]);
    }
}
