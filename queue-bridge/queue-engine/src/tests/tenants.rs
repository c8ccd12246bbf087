//! One tenant reaches a limit, and another one goes on.

use super::harness::{Queue, SECOND, message, name, settings, tenant};
use crate::limits::{DEFINITION_BYTES, OPEN_MESSAGE_BYTES};
use crate::{
    EngineSettings, NewMessage, PublishOutcome, PullBatch, PullRequest, QueueError, SubscriptionNumber,
    SubscriptionRef, When,
};
use std::sync::mpsc::sync_channel;
use testkit::faulty_disk::FaultyDisk;

const TABLE_BYTES: u64 = 10 * DEFINITION_BYTES;

fn small(disk: &FaultyDisk) -> Queue {
    Queue::open(disk, EngineSettings { table_bytes_max: TABLE_BYTES, ..settings() }).unwrap()
}

fn publish_as_other(queue: &Queue, messages: &[NewMessage]) -> PublishOutcome {
    let (sender, receiver) = sync_channel(1);
    let done = Box::new(move |outcome| sender.send(outcome).unwrap());
    queue.engine.publish(&"other".parse().unwrap(), &name("mails"), messages, done).unwrap();
    receiver.recv().unwrap().unwrap().remove(0).unwrap()
}

fn subscribe_as_other(queue: &Queue) -> SubscriptionNumber {
    let tenant = "other".parse().unwrap();
    let mails = name("mails");
    queue.engine.subscribe(SubscriptionRef { tenant: &tenant, topic: &mails, subscription: &mails }).unwrap()
}

#[test]
fn a_tenant_with_too_many_topics_and_subscriptions_is_refused_alone() {
    let disk = FaultyDisk::new(1);
    let queue = small(&disk);
    assert_eq!((0..20).filter(|number| queue.try_pull(&format!("s{number}"), 1).is_ok()).count(), 9);
    queue.engine.checkpoint().unwrap();
    drop(queue);
    let queue = small(&disk);
    assert!(matches!(queue.publish("more", &[message("a")]), Err(QueueError::TooMany { .. })));
    subscribe_as_other(&queue);
    queue.wait(|done| queue.engine.delete_topic(&tenant(), &name("orders"), done)).unwrap();
    queue.publish("more", &[message("a")]).unwrap();
}

#[test]
fn delayed_messages_of_one_tenant_take_bounded_memory_and_hold_up_no_other() {
    let queue = small(&FaultyDisk::new(1));
    let delayed = NewMessage { not_before: Some(When::In(SECOND)), ..message("a") };
    queue.publish("orders", &vec![delayed; 1_000]).unwrap();
    assert!(queue.pull("billing", 1).is_empty());
    let entry_count = queue.engine.shared.lock().subscriptions[&1].entry_count();
    assert!(entry_count as u64 <= TABLE_BYTES / OPEN_MESSAGE_BYTES / 2, "{entry_count}");
    publish_as_other(&queue, &vec![message("b"); 100]);
    let request = PullRequest { messages_max: 100, bytes_max: u64::MAX, lease: None };
    let pulled = queue.engine.pull(subscribe_as_other(&queue), request, Box::new(|_| ())).unwrap();
    assert!(matches!(pulled, PullBatch::Messages(all) if all.len() == 100));
}

#[test]
fn a_subscription_that_holds_all_open_messages_leaves_a_share_to_its_neighbour() {
    let queue = small(&FaultyDisk::new(1));
    queue.publish("orders", &vec![message("a"); 1_000]).unwrap();
    assert_eq!([queue.pull("billing", 1_000).len(), queue.pull("mailing", 1_000).len()], [320, 40]);
}

#[test]
fn a_flood_of_idempotency_keys_evicts_only_the_oldest_of_its_own_topic() {
    let queue = small(&FaultyDisk::new(1));
    let once = |id: u32| NewMessage { is_id_idempotent: true, ..message(&id.to_string()) };
    let is_known = |topic, id| queue.publish(topic, &[once(id)]).unwrap()[0].is_duplicate;
    publish_as_other(&queue, &[once(0)]);
    assert!(!is_known("quiet", 0));
    queue.publish("orders", &(0..1_000).map(once).collect::<Vec<_>>()).unwrap();
    queue.engine.maintain().unwrap();
    assert_eq!([is_known("orders", 0), is_known("orders", 999), is_known("quiet", 0)], [false, true, true]);
    assert!(publish_as_other(&queue, &[once(0)]).is_duplicate);
}

#[test]
fn a_tenant_that_fills_the_storage_or_the_memory_leaves_room_for_another() {
    for settings in [
        EngineSettings { storage_bytes_max: 20_000, ..settings() },
        EngineSettings { recent_bytes_max: 20_000, ..settings() },
    ] {
        let queue = Queue::open(&FaultyDisk::new(1), settings).unwrap();
        while queue.publish("orders", &[message("a")]).is_ok() {}
        publish_as_other(&queue, &[message("a")]);
    }
}

#[test]
fn duplicates_do_not_stay_in_memory_with_the_new_messages_of_their_batch() {
    let queue = Queue::new();
    let large = NewMessage { is_id_idempotent: true, payload: vec![0; 10_000].into(), ..message("large") };
    queue.publish("orders", std::slice::from_ref(&large)).unwrap();
    queue.publish("orders", &[large, message("a")]).unwrap();
    // The log has dropped its copies when it confirms the next entry.
    queue.publish_ids(&["c"]);
    let kept = queue.engine.shared.lock().topics.get_mut(&1).unwrap().recent.remove(1).unwrap().bytes().clone();
    assert!(kept.try_into_mut().unwrap().capacity() < 1_000);
}
