//! What publishers and consumers notice.

use super::harness::{Queue, SECOND, delivery_ids, message, name, settings, tenant};
use crate::{
    Action, DeadLetterSelection, DeadReason, Filter, HeaderValue, NewMessage, Overflow, QueueError, SettleOutcome,
    SubscriptionSettings, TopicPosition, TopicSettings, When,
};
use basics::{Clock, Timestamp};
use std::sync::Arc;
use std::time::Duration;
use testkit::faulty_disk::FaultyDisk;

fn nack(error: &str) -> Action {
    Action::Nack { delay: None, error: error.to_owned() }
}

fn keyed(id: &str, key: &str) -> NewMessage {
    NewMessage { ordering_key: Some(key.to_owned()), ..message(id) }
}

#[test]
fn a_message_is_pulled_as_it_was_published_and_gone_once_it_is_settled() {
    let queue = Queue::new();
    let mut sent = message("a");
    sent.headers.push(("x-count".to_owned(), HeaderValue::Amqp { tag: b'I', bytes: vec![0, 0, 0, 7] }));
    queue.publish("orders", std::slice::from_ref(&sent)).unwrap();
    let [delivery] = &queue.pull("billing", 10)[..] else { panic!("one message") };
    let got = &delivery.message;
    assert_eq!((got.id(), got.content_type(), got.payload()), ("a", "text/plain", sent.payload.clone()));
    assert_eq!(got.headers(), sent.headers);
    assert_eq!((delivery.attempt, got.published_at()), (1, queue.clock.now()));
    assert!(queue.pull("billing", 10).is_empty(), "it is in flight");
    assert_eq!(queue.settle("billing", delivery.receipt, Action::Ack), SettleOutcome::Done);
    queue.clock.pass(3600 * SECOND);
    assert!(queue.pull("billing", 10).is_empty());
}

#[test]
fn each_subscription_gets_every_message_and_consumers_of_one_share_them() {
    let queue = Queue::new();
    queue.publish_ids(&["a", "b", "c"]);
    assert_eq!(queue.pull_ids("billing", 2), ["a", "b"]);
    assert_eq!(queue.pull_ids("billing", 2), ["c"]);
    assert_eq!(queue.pull_ids("shipping", 10), ["a", "b", "c"]);
}

#[test]
fn a_lease_that_ends_gives_the_message_to_the_next_consumer_and_the_old_receipt_changes_nothing() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    let first = queue.pull("billing", 1).remove(0);
    queue.clock.pass(29 * SECOND);
    assert!(queue.pull("billing", 1).is_empty());
    queue.clock.pass(2 * SECOND);
    let second = queue.pull("billing", 1).remove(0);
    assert_eq!(second.attempt, 2);
    assert_eq!(queue.settle("billing", first.receipt, Action::Ack), SettleOutcome::LeaseLost);
    assert_eq!(queue.settle("billing", second.receipt, Action::Extend(60 * SECOND)), SettleOutcome::Done);
    queue.clock.pass(45 * SECOND);
    assert!(queue.pull("billing", 1).is_empty(), "it was extended");
    assert_eq!(queue.settle("billing", second.receipt, Action::Ack), SettleOutcome::Done);
    assert_eq!(queue.settle("billing", second.receipt, Action::Ack), SettleOutcome::LeaseLost);
}

#[test]
fn messages_of_a_consumer_that_is_gone_are_not_in_flight() {
    let queue = Queue::new();
    queue.publish_ids(&["a", "b", "c"]);
    let count = || {
        let view = queue.engine.topic(&tenant(), &name("orders")).unwrap();
        (view.subscriptions[0].depth, view.subscriptions[0].in_flight)
    };
    assert_eq!(queue.pull("billing", 2).len(), 2);
    queue.clock.pass(20 * SECOND);
    assert_eq!(queue.pull("billing", 1).len(), 1);
    assert_eq!(count(), (3, 3));
    queue.clock.pass(11 * SECOND);
    assert_eq!(count(), (3, 1), "the first two leases have ended");
    queue.clock.pass(20 * SECOND);
    assert_eq!(count(), (3, 0));
    assert_eq!(queue.pull("billing", 3).len(), 3);
    assert_eq!(count(), (3, 3));
}

#[test]
fn a_late_consumer_may_settle_as_long_as_nobody_else_was_handed_the_message() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    let late = queue.pull("billing", 1).remove(0);
    queue.clock.pass(300 * SECOND);
    assert_eq!(queue.settle("billing", late.receipt, Action::Ack), SettleOutcome::Done);
}

#[test]
fn a_failed_message_comes_back_later_each_time_and_is_a_dead_letter_after_its_last_attempt() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    let settings = SubscriptionSettings { attempts_max: 3, ..SubscriptionSettings::default() };
    queue.wait(|done| queue.with("billing", |of| queue.engine.set_subscription(of, settings, 1, done))).unwrap();
    for (attempt, pause) in [(1, 1), (2, 2)] {
        let delivery = queue.pull("billing", 1).remove(0);
        assert_eq!(delivery.attempt, attempt);
        queue.settle("billing", delivery.receipt, nack("no stock"));
        queue.clock.pass(Duration::from_millis(700 * pause));
        assert!(queue.pull("billing", 1).is_empty(), "the pause of {pause} s is not over");
        queue.clock.pass(Duration::from_millis(300 * pause));
    }
    let last = queue.pull("billing", 1).remove(0);
    queue.settle("billing", last.receipt, nack("still no stock"));
    queue.clock.pass(3600 * SECOND);
    assert!(queue.pull("billing", 1).is_empty());
    let letters = queue.dead_letters("billing", 0).unwrap();
    let [letter] = &letters[..] else { panic!("one dead letter") };
    assert_eq!(
        (letter.reason, letter.attempts, letter.error.as_str()),
        (DeadReason::AttemptsUsed, 3, "still no stock")
    );
    assert_eq!(letter.message.id(), "a");
}

#[test]
fn a_consumer_that_dies_with_each_attempt_makes_a_dead_letter_too() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    for attempt in 1..=10 {
        assert_eq!(queue.pull("billing", 1)[0].attempt, attempt);
        queue.clock.pass(31 * SECOND);
    }
    assert!(queue.pull("billing", 1).is_empty());
    assert_eq!(queue.dead_ids("billing"), ["a"]);
}

#[test]
fn a_released_message_comes_back_at_once_and_has_not_used_an_attempt() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    for _ in 0..20 {
        let delivery = queue.pull("billing", 1).remove(0);
        assert_eq!(delivery.attempt, 1);
        queue.settle("billing", delivery.receipt, Action::Release);
        assert_eq!(queue.settle("billing", delivery.receipt, Action::Ack), SettleOutcome::LeaseLost);
    }
}

#[test]
fn dead_letters_are_sent_back_or_deleted_one_by_one_or_all_together() {
    let queue = Queue::new();
    queue.publish_ids(&["a", "b", "c", "d"]);
    for delivery in queue.pull("billing", 4) {
        let reject = Action::Reject { error: "bad address".to_owned(), reason: DeadReason::Rejected };
        queue.settle("billing", delivery.receipt, reject);
    }
    assert_eq!(queue.dead_ids("billing"), ["a", "b", "c", "d"]);
    let redrive = |selection: DeadLetterSelection| {
        queue.wait(|done| queue.with("billing", |of| queue.engine.redrive(of, &selection, done))).unwrap()
    };
    let delete = |selection: DeadLetterSelection| {
        queue.wait(|done| queue.with("billing", |of| queue.engine.delete_dead(of, &selection, done))).unwrap()
    };
    assert_eq!(redrive(DeadLetterSelection::Sequences(vec![2, 99])).count, 1);
    assert_eq!(delivery_ids(&queue.pull("billing", 4)), ["b"]);
    assert_eq!(delete(DeadLetterSelection::Sequences(vec![1])), 1);
    assert_eq!(redrive(DeadLetterSelection::Reason(DeadReason::AttemptsUsed)).count, 0);
    assert_eq!(redrive(DeadLetterSelection::All).count, 2);
    let again = queue.pull("billing", 4);
    assert_eq!((delivery_ids(&again), again[0].attempt), (vec!["c".to_owned(), "d".to_owned()], 1));
    assert!(queue.dead_ids("billing").is_empty());
}

#[test]
fn messages_with_one_key_are_in_flight_one_after_the_other_and_hold_up_no_other_key() {
    let queue = Queue::new();
    let messages = [keyed("a1", "a"), keyed("a2", "a"), keyed("b1", "b"), keyed("a3", "a"), message("free")];
    queue.publish("orders", &messages).unwrap();
    let first = queue.pull("billing", 10);
    assert_eq!(delivery_ids(&first), ["a1", "b1", "free"]);
    queue.settle("billing", first[0].receipt, nack("later"));
    assert!(queue.pull("billing", 10).is_empty(), "a failed message holds its key");
    queue.clock.pass(2 * SECOND);
    let again = queue.pull("billing", 10);
    assert_eq!(delivery_ids(&again), ["a1"]);
    queue.settle("billing", again[0].receipt, Action::Ack);
    let second = queue.pull("billing", 10);
    assert_eq!(delivery_ids(&second), ["a2"]);
    let reject = Action::Reject { error: String::new(), reason: DeadReason::Rejected };
    queue.settle("billing", second[0].receipt, reject);
    assert_eq!(queue.pull_ids("billing", 10), ["a3"], "a dead letter does not hold its key");
}

fn reject() -> Action {
    Action::Reject { error: String::new(), reason: DeadReason::Rejected }
}

#[test]
fn dead_letters_with_one_key_are_sent_back_in_their_order_and_before_what_came_later() {
    let queue = Queue::new();
    queue.publish("orders", &["a1", "a2", "a3", "a4"].map(|id| keyed(id, "a"))).unwrap();
    for wanted in ["a1", "a2"] {
        let delivery = queue.pull("billing", 1).remove(0);
        assert_eq!(delivery.message.id(), wanted);
        queue.settle("billing", delivery.receipt, reject());
    }
    let third = queue.pull("billing", 10).remove(0);
    assert_eq!(third.message.id(), "a3");
    queue.wait(|done| queue.with("billing", |of| queue.engine.redrive(of, &DeadLetterSelection::All, done))).unwrap();
    assert!(queue.pull("billing", 10).is_empty(), "a3 is in flight");
    queue.settle("billing", third.receipt, Action::Ack);
    for wanted in ["a1", "a2", "a4"] {
        let pulled = queue.pull("billing", 10);
        assert_eq!(delivery_ids(&pulled), [wanted]);
        queue.settle("billing", pulled[0].receipt, Action::Ack);
    }
}

#[test]
fn a_request_names_a_bounded_number_of_dead_letters() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    queue.subscribe("billing");
    let which = DeadLetterSelection::Sequences(vec![1; 10_001]);
    let refused = queue.wait(|done| queue.with("billing", |of| queue.engine.redrive(of, &which, done)));
    assert!(matches!(refused, Err(QueueError::Invalid(_))), "{refused:?}");
}

#[test]
fn a_receipt_from_before_a_seek_changes_nothing_also_after_a_restart() {
    let disk = FaultyDisk::new(3);
    let queue = Queue::open(&disk, settings()).unwrap();
    queue.publish_ids(&["a"]);
    let old = queue.pull("billing", 1).remove(0).receipt;
    queue.wait(|done| queue.with("billing", |of| queue.engine.seek(of, 1, done))).unwrap();
    let new = queue.pull("billing", 1).remove(0).receipt;
    assert_eq!(queue.settle("billing", old, Action::Ack), SettleOutcome::LeaseLost);
    queue.engine.checkpoint().unwrap();
    drop(queue);
    let queue = Queue::open(&disk, settings()).unwrap();
    assert_eq!(queue.settle("billing", old, Action::Ack), SettleOutcome::LeaseLost);
    assert_eq!(queue.settle("billing", new.to_string().parse().unwrap(), Action::Ack), SettleOutcome::Done);
}

#[test]
fn a_delayed_message_waits_for_its_time_and_holds_up_nothing() {
    let queue = Queue::new();
    queue
        .publish(
            "orders",
            &[NewMessage { not_before: Some(When::In(60 * SECOND)), ..message("later") }, message("now")],
        )
        .unwrap();
    assert_eq!(queue.pull_ids("billing", 10), ["now"]);
    queue.clock.pass(59 * SECOND);
    queue.publish_ids(&["meanwhile"]);
    // The lease of `now` has ended.
    assert_eq!(queue.pull_ids("billing", 10), ["now", "meanwhile"]);
    queue.clock.pass(SECOND);
    assert_eq!(queue.pull_ids("billing", 10), ["later"]);
}

#[test]
fn an_expired_message_is_never_handed_out_and_is_counted() {
    let queue = Queue::new();
    let expiring = |id| NewMessage { expires_at: Some(When::In(60 * SECOND)), ..message(id) };
    queue.publish("orders", &[expiring("tried"), expiring("untried")]).unwrap();
    assert_eq!(queue.pull_ids("billing", 1), ["tried"]);
    queue.clock.pass(60 * SECOND);
    assert!(queue.pull("billing", 10).is_empty());
    let view = queue.engine.topic(&tenant(), &name("orders")).unwrap();
    assert_eq!((view.subscriptions[0].counts.expired, view.subscriptions[0].depth), (2, 0));
}

#[test]
fn new_messages_keep_their_order_among_refused_ones_and_duplicates() {
    let queue = Queue::new();
    let keyed = |id: &str| NewMessage { is_id_idempotent: true, ..message(id) };
    let reused = NewMessage { payload: "changed".into(), ..keyed("a") };
    let batch = [message(""), keyed("a"), keyed("a"), message("longer"), reused, message(""), keyed("b"), keyed("b")];
    let (sender, receiver) = std::sync::mpsc::sync_channel(1);
    queue.engine.publish(&tenant(), &name("orders"), &batch, Box::new(move |all| sender.send(all).unwrap())).unwrap();
    let verdicts = receiver.recv().unwrap().unwrap().into_iter();
    let found: Vec<_> = verdicts.map(|verdict| verdict.ok().map(|new| (new.sequence, new.is_duplicate))).collect();
    let new = |sequence| Some((sequence, false));
    let again = |sequence| Some((sequence, true));
    assert_eq!(found, [None, new(1), again(1), new(2), None, None, new(3), again(3)]);
    assert_eq!(queue.kept_ids(), ["a", "longer", "b"]);
}

#[test]
fn a_repeated_publish_with_the_same_key_is_one_message() {
    let queue = Queue::new();
    let once = NewMessage { is_id_idempotent: true, ..message("order-1") };
    let first = queue.publish("orders", std::slice::from_ref(&once)).unwrap()[0];
    queue.clock.pass(599 * SECOND);
    let both = queue.publish("orders", &[once.clone(), message("other")]).unwrap();
    assert!(!first.is_duplicate && both[0].is_duplicate && !both[1].is_duplicate);
    assert_eq!((both[0].sequence, both[1].sequence), (first.sequence, first.sequence + 1));
    let other_body = NewMessage { payload: "changed".into(), ..once.clone() };
    assert!(matches!(queue.publish("orders", &[other_body]), Err(QueueError::IdReused)));
    let twice = NewMessage { id: "order-2".to_owned(), ..once.clone() };
    let twice = queue.publish("orders", &[twice.clone(), twice]).unwrap();
    assert_eq!((twice[0].sequence, twice[1].is_duplicate), (twice[1].sequence, true));
    let from = |source: &str| ("ce-source".to_owned(), HeaderValue::Text(source.to_owned()));
    let of_shop = NewMessage { headers: vec![from("/shop")], ..once.clone() };
    assert!(!queue.publish("orders", &[of_shop]).unwrap()[0].is_duplicate, "each source has ids of its own");
    assert_eq!(queue.pull_ids("billing", 10), ["order-1", "other", "order-2", "order-1"]);
    queue.clock.pass(2 * SECOND);
    assert!(!queue.publish("orders", &[once]).unwrap()[0].is_duplicate, "the window of ten minutes is over");
}

#[test]
fn a_subscription_sees_only_what_its_filter_admits() {
    let queue = Queue::new();
    let of_type = |id: &str, kind: &str| {
        let headers = vec![("CE-Type".to_owned(), HeaderValue::Text(kind.to_owned()))];
        NewMessage { headers, ..message(id) }
    };
    queue.publish("orders", &[of_type("1", "order.paid"), of_type("2", "order.sent"), message("3")]).unwrap();
    let text = |text: &str| text.to_owned();
    for (number, (filter, wanted)) in [
        (Filter::Exact(text("type"), text("order.paid")), vec!["1"]),
        (Filter::Prefix(text("type"), text("order.")), vec!["1", "2"]),
        (Filter::Not(Box::new(Filter::Suffix(text("type"), text("paid")))), vec!["2", "3"]),
        (
            Filter::Any(vec![Filter::Exact(text("id"), text("3")), Filter::Exact(text("type"), text("order.sent"))]),
            vec!["2", "3"],
        ),
        (
            Filter::All(vec![Filter::Prefix(text("type"), text("order.")), Filter::Exact(text("id"), text("2"))]),
            vec!["2"],
        ),
    ]
    .into_iter()
    .enumerate()
    {
        let subscription = format!("filtered-{number}");
        let settings = SubscriptionSettings { filter: Some(filter.clone()), ..SubscriptionSettings::default() };
        queue
            .wait(|done| queue.with(&subscription, |of| queue.engine.set_subscription(of, settings, 1, done)))
            .unwrap();
        assert_eq!(queue.pull_ids(&subscription, 10), wanted, "{filter:?}");
    }
}

#[test]
fn a_subscription_can_be_moved_to_a_time_a_sequence_or_an_end() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    queue.clock.pass(10 * SECOND);
    let middle = queue.clock.now();
    queue.publish_ids(&["b", "c"]);
    assert_eq!(queue.pull("billing", 10).len(), 3);
    let check = |position: TopicPosition, wanted: &[&str]| {
        let next = queue.engine.sequence(&tenant(), &name("orders"), position).unwrap();
        queue.wait(|done| queue.with("billing", |of| queue.engine.seek(of, next, done))).unwrap();
        assert_eq!(queue.pull_ids("billing", 10), wanted, "{position:?}");
    };
    for _ in 0..2 {
        check(TopicPosition::Time(middle), &["b", "c"]);
        check(TopicPosition::Time(Timestamp(middle.0 + 1)), &[]);
        check(TopicPosition::Earliest, &["a", "b", "c"]);
        check(TopicPosition::Sequence(3), &["c"]);
        check(TopicPosition::Latest, &[]);
        // The result is the same when read from parts.
        queue.engine.checkpoint().unwrap();
    }
}

#[test]
fn a_waiting_consumer_is_notified_of_new_messages() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    let number = queue.subscribe("billing").0;
    queue.publish_ids(&["b", "c"]);
    assert_eq!(*queue.ready.lock().unwrap(), [number]);
    let delivery = queue.pull("billing", 1).remove(0);
    queue.settle("billing", delivery.receipt, Action::Release);
    assert_eq!(queue.ready.lock().unwrap().last(), Some(&number));
}

#[test]
fn tenants_are_apart() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    let other = "bank".parse().unwrap();
    assert!(matches!(queue.engine.topic(&other, &name("orders")), Err(QueueError::NoTopic(_))));
    assert!(queue.engine.topics(Some(&other)).is_empty());
    assert_eq!(queue.engine.topics(None).len(), 1);
}

#[test]
fn a_full_topic_refuses_publishes_or_drops_its_oldest_messages_as_it_is_set_to() {
    let queue = Queue::new();
    let limited = |overflow| TopicSettings { bytes_max: Some(2_000), overflow, ..TopicSettings::default() };
    let set = |overflow| queue.wait(|done| queue.engine.set_topic(&tenant(), &name("orders"), limited(overflow), done));
    set(Overflow::Refuse).unwrap();
    let large = |id: &str| NewMessage { payload: vec![b'x'; 900].into(), ..message(id) };
    queue.publish("orders", &[large("a"), large("b")]).unwrap();
    queue.subscribe("billing");
    assert!(matches!(queue.publish("orders", &[large("c")]), Err(QueueError::Full { .. })));
    assert_eq!(queue.pull("billing", 1).len(), 1, "consumers go on");
    queue.engine.checkpoint().unwrap();
    set(Overflow::DropOldest).unwrap();
    queue.publish("orders", &[large("c")]).unwrap();
    queue.engine.checkpoint().unwrap();
    queue.clock.pass(31 * SECOND);
    assert_eq!(queue.pull_ids("billing", 10), ["c"]);
    assert_eq!(queue.engine.topic(&tenant(), &name("orders")).unwrap().counts.dropped, 2);
}

#[test]
fn what_is_too_large_or_too_much_is_refused_with_the_limit() {
    let queue = Queue::new();
    let huge = NewMessage { payload: vec![0; 17 << 20].into(), ..message("huge") };
    let refused = queue.publish("orders", &[huge]).expect_err("too large").to_string();
    assert!(refused.contains("16MiB"), "{refused}");
    let many = vec![message("a"); 10_001];
    assert!(matches!(queue.publish("orders", &many), Err(QueueError::Invalid(_))));
    let long_id = message(&"x".repeat(2_000));
    assert!(matches!(queue.publish("orders", &[long_id]), Err(QueueError::Invalid(_))));
    assert!("no/slash".parse::<crate::Name>().is_err() && "".parse::<crate::Name>().is_err());
}

#[test]
fn leases_and_pauses_take_their_time_when_the_wall_clock_jumps() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    assert_eq!(queue.pull("billing", 1).len(), 1);
    for jump in [7_200, -14_400] {
        queue.clock.jump(jump);
        queue.clock.pass(10 * SECOND);
        assert!(queue.pull("billing", 1).is_empty(), "the lease goes on after a jump of {jump} s");
    }
    queue.clock.pass(11 * SECOND);
    assert_eq!(queue.pull("billing", 1)[0].attempt, 2);
}

#[test]
fn everything_is_there_again_after_a_restart() {
    let disk = FaultyDisk::new(3);
    let clock = Arc::default();
    let open = || Queue::open_at(&disk, settings(), Arc::clone(&clock)).unwrap();
    let queue = open();
    let once = NewMessage { is_id_idempotent: true, ..message("once") };
    queue.publish_ids(&["acked", "leased", "dead", "failed"]);
    queue.publish("orders", std::slice::from_ref(&once)).unwrap();
    let pulled = queue.pull("billing", 4);
    queue.settle("billing", pulled[0].receipt, Action::Ack);
    queue.settle("billing", pulled[2].receipt, Action::Reject { error: "bad".into(), reason: DeadReason::Rejected });
    queue.settle("billing", pulled[3].receipt, nack("broken"));
    drop(queue);
    for round in 0..3 {
        let queue = open();
        assert_eq!(queue.dead_ids("billing"), ["dead"], "round {round}");
        assert!(queue.publish("orders", std::slice::from_ref(&once)).unwrap()[0].is_duplicate, "round {round}");
        let view = queue.engine.topic(&tenant(), &name("orders")).unwrap();
        let billing = &view.subscriptions[0];
        assert_eq!((view.messages, billing.depth, billing.in_flight, billing.dead), (5, 3, 1, 1), "round {round}");
        queue.engine.checkpoint().unwrap();
    }
    let queue = open();
    assert_eq!(
        queue.settle("billing", pulled[1].receipt, Action::Ack),
        SettleOutcome::Done,
        "a lease outlives a restart"
    );
    clock.pass(2 * SECOND);
    let rest = queue.pull("billing", 10);
    assert_eq!((delivery_ids(&rest), rest[0].attempt), (vec!["failed".to_owned(), "once".to_owned()], 2));
}

#[test]
fn a_consumer_that_begins_anew_gets_what_it_had_first_and_in_order_and_it_costs_no_attempt() {
    let queue = Queue::new();
    queue.publish_ids(&["a", "b", "c"]);
    let first = queue.pull("billing", 2);
    assert_eq!(queue.wait(|done| queue.with("billing", |of| queue.engine.take_back(of, done))).unwrap(), 2);
    assert_eq!(queue.settle("billing", first[0].receipt, Action::Ack), SettleOutcome::LeaseLost);
    let again = queue.pull("billing", 10);
    assert_eq!(delivery_ids(&again), ["a", "b", "c"]);
    assert!(again.iter().all(|delivery| delivery.attempt == 1));
    assert_eq!(
        queue.wait(|done| queue.with("shipping", |of| queue.engine.take_back(of, done))).map_err(|_| "none"),
        Err("none")
    );
}

#[test]
fn delays_and_times_to_live_take_their_time_when_the_wall_clock_jumps_and_moments_are_those_of_the_wall_clock() {
    let queue = Queue::new();
    let christmas = queue.clock.now().saturating_add(3_600 * SECOND);
    let delayed = |id, when| NewMessage { not_before: Some(when), ..message(id) };
    let expiring = |id, when| NewMessage { expires_at: Some(when), ..message(id) };
    queue.subscribe("billing");
    queue
        .publish(
            "orders",
            &[
                delayed("in 20 s", When::In(20 * SECOND)),
                delayed("at christmas", When::At(christmas)),
                expiring("for 20 s", When::In(20 * SECOND)),
                expiring("until christmas", When::At(christmas)),
            ],
        )
        .unwrap();
    queue.clock.jump(7_200);
    assert_eq!(queue.pull_ids("billing", 10), ["at christmas", "for 20 s"]);
    queue.clock.jump(-14_400);
    queue.clock.pass(20 * SECOND);
    assert_eq!(queue.pull_ids("billing", 10), ["in 20 s"]);
}

#[test]
fn a_lease_takes_its_time_across_a_restart_although_the_wall_clock_jumped_before() {
    for jump in [7_200, -7_200] {
        let disk = FaultyDisk::new(3);
        let clock = Arc::default();
        let queue = Queue::open_at(&disk, settings(), Arc::clone(&clock)).unwrap();
        queue.publish_ids(&["a"]);
        assert_eq!(queue.pull_ids("billing", 1), ["a"]);
        clock.jump(jump);
        queue.engine.maintain().unwrap();
        drop(queue);
        let queue = Queue::open_at(&disk, settings(), Arc::clone(&clock)).unwrap();
        clock.pass(29 * SECOND);
        assert!(queue.pull("billing", 1).is_empty(), "the lease goes on after a jump of {jump} s");
        clock.pass(SECOND);
        assert_eq!(queue.pull_ids("billing", 1), ["a"], "the lease has ended after a jump of {jump} s");
    }
}

#[test]
fn the_oldest_message_has_its_own_time_within_a_part_and_is_shown_without_a_lease() {
    let queue = Queue::new();
    queue.subscribe("slow");
    queue.publish_ids(&["a"]);
    queue.clock.pass(200 * SECOND);
    let later = queue.clock.now();
    queue.publish_ids(&["b", "c"]);
    queue.engine.checkpoint().unwrap();
    queue.settle("slow", queue.pull("slow", 1)[0].receipt, Action::Ack);
    assert_eq!(queue.engine.topics(None)[0].subscriptions[0].oldest_at, Some(later));
    let peeked =
        queue.with("slow", |of| queue.engine.peek(of, crate::PageSize { messages: 5, bytes: 1 << 20 })).unwrap();
    assert_eq!(
        peeked.iter().map(|entry| (entry.message.sequence(), entry.is_leased)).collect::<Vec<_>>(),
        [(2, false), (3, false)]
    );
    assert_eq!(queue.pull_ids("slow", 5), ["b", "c"]);
}

#[test]
fn messages_expire_by_time_and_not_by_a_pull() {
    let queue = Queue::new();
    queue.subscribe("idle");
    let expiring = |id: &str, seconds| NewMessage { expires_at: Some(When::In(seconds * SECOND)), ..message(id) };
    queue.publish("orders", &[expiring("a", 1), expiring("b", 1), expiring("c", 100), message("d")]).unwrap();
    let view = || queue.engine.topic(&tenant(), &name("orders")).unwrap().subscriptions.remove(0);
    assert_eq!((view().depth, view().counts.expired), (4, 0));
    let begun = queue.clock.now();
    for round in 0..2 {
        queue.clock.pass(10 * SECOND);
        assert_eq!((view().depth, view().counts.expired), (2, 2), "round {round}");
        // The result is the same when read from parts.
        queue.engine.checkpoint().unwrap();
    }
    assert_eq!(view().oldest_at, Some(begun));
    assert_eq!(queue.pull_ids("idle", 1), ["c"]);
    assert_eq!((view().depth, view().counts.expired), (2, 2), "nothing is counted twice");
    queue.clock.pass(100 * SECOND);
    queue.engine.maintain().unwrap();
    assert_eq!((view().depth, view().counts.expired), (1, 3), "its consumer is gone, and its time is over");
    assert_eq!(queue.pull_ids("idle", 10), ["d"]);
}

#[test]
fn what_has_expired_in_an_idle_subscription_frees_its_disk_space_and_stays_counted() {
    let queue = Queue::new();
    queue.subscribe("idle");
    let expiring = NewMessage { expires_at: Some(When::In(SECOND)), ..message("a") };
    queue.publish("orders", &[expiring.clone(), expiring]).unwrap();
    queue.engine.checkpoint().unwrap();
    queue.clock.pass(400 * SECOND);
    assert!(queue.engine.maintain().unwrap(), "there is something to free");
    let view = queue.engine.topic(&tenant(), &name("orders")).unwrap();
    assert_eq!((view.messages, view.bytes, view.subscriptions[0].counts.expired), (0, 0, 2));
}

/// Takes a message and rejects it.
fn make_dead(queue: &Queue) {
    for delivery in queue.pull("billing", 100) {
        queue.settle("billing", delivery.receipt, reject());
    }
}

#[test]
fn a_dead_letter_that_is_sent_back_arrives_although_its_time_to_live_is_over() {
    let queue = Queue::new();
    queue
        .publish("orders", &[NewMessage { expires_at: Some(When::In(2 * SECOND)), ..message("a") }, message("b")])
        .unwrap();
    make_dead(&queue);
    queue.clock.pass(10 * SECOND);
    queue.engine.maintain().unwrap();
    assert_eq!(queue.dead_ids("billing"), ["a", "b"]);
    let redriven = queue
        .wait(|done| queue.with("billing", |of| queue.engine.redrive(of, &DeadLetterSelection::All, done)))
        .unwrap();
    assert_eq!((redriven.count, redriven.without_ttl), (2, 1));
    queue.engine.maintain().unwrap();
    queue.engine.checkpoint().unwrap();
    let pulled = queue.pull("billing", 10);
    assert_eq!((delivery_ids(&pulled), pulled[0].expires_in), (vec!["a".to_owned(), "b".to_owned()], None));
}

#[test]
fn dead_letters_have_limits_in_age_and_bytes_beyond_which_the_oldest_expire_and_are_counted() {
    let queue = Queue::new();
    let settings =
        SubscriptionSettings { dead_kept_for: 3_600 * SECOND, dead_bytes_max: 250, ..SubscriptionSettings::default() };
    queue.wait(|done| queue.with("billing", |of| queue.engine.set_subscription(of, settings, 1, done))).unwrap();
    for id in ["a", "b", "c", "d"] {
        queue.publish_ids(&[id]);
        make_dead(&queue);
        queue.clock.pass(SECOND);
    }
    queue.engine.maintain().unwrap();
    let left = queue.dead_ids("billing");
    assert!(left.len() < 4 && left.last().unwrap() == "d", "{left:?}");
    queue.clock.pass(3_600 * SECOND);
    queue.engine.maintain().unwrap();
    assert!(queue.dead_ids("billing").is_empty());
    let counts = queue.engine.topic(&tenant(), &name("orders")).unwrap().subscriptions[0].counts;
    assert_eq!(counts.dead_expired.size + counts.dead_expired.age, 4);
    assert_eq!(counts.dead_expired.age, left.len() as u64);
}

#[test]
fn thousands_of_dead_letters_are_sent_back_in_their_order() {
    let queue = Queue::new();
    let messages: Vec<NewMessage> = (0..2_500).map(|number| keyed(&number.to_string(), "key")).collect();
    queue.publish("orders", &messages).unwrap();
    for _ in 0..2_500 {
        make_dead(&queue);
    }
    let redriven = queue
        .wait(|done| queue.with("billing", |of| queue.engine.redrive(of, &DeadLetterSelection::All, done)))
        .unwrap();
    assert_eq!(redriven.count, 2_500);
    for number in 0..5 {
        let delivery = queue.pull("billing", 10).remove(0);
        assert_eq!(delivery.message.id(), number.to_string());
        queue.settle("billing", delivery.receipt, Action::Ack);
    }
}

#[test]
fn whatever_rabbitmq_takes_by_default_fits() {
    let queue = Queue::new();
    let header = |number: usize| (format!("h{number}"), HeaderValue::Text("x".repeat(100)));
    let large =
        NewMessage { payload: vec![0; 16 << 20].into(), headers: (0..1_000).map(header).collect(), ..message("a") };
    queue.publish("orders", &[large]).unwrap();
    assert_eq!(queue.pull("billing", 1)[0].message.payload().len(), 16 << 20);
}

#[test]
fn messages_that_are_taken_back_at_different_times_keep_their_order() {
    let queue = Queue::new();
    queue.publish_ids(&["a", "b", "c", "d"]);
    let take_back = || queue.wait(|done| queue.with("billing", |of| queue.engine.take_back(of, done))).unwrap();
    assert_eq!(queue.pull("billing", 4).len(), 4);
    take_back();
    queue.clock.pass(SECOND);
    let first = queue.pull("billing", 2);
    let again = Action::Nack { delay: Some(Duration::ZERO), error: "broken".to_owned() };
    queue.settle("billing", first[0].receipt, again);
    take_back();
    assert_eq!(queue.pull_ids("billing", 4), ["a", "b", "c", "d"]);
}
