#![allow(clippy::unwrap_used)]

use super::*;
use queue_engine::{Filter, NewMessage};

const REQUEST: PullRequest = PullRequest { messages_max: 100, bytes_max: u64::MAX, lease: None };

fn at(seconds: u64) -> Now {
    let steady = Duration::from_secs(seconds);
    Now { wall: Timestamp::from_seconds(1_800_000_000).saturating_add(steady), steady }
}

/// A window with a message for each key, with the tags 1, 2, … and the ids "1", "2", ….
fn window_with_keys(keys: &[Option<&str>]) -> Window {
    let queue = Queue { name: "orders.billing".to_owned(), topic: Some("orders".to_owned()), ..Queue::default() };
    let mut window = Window::new(7, queue, SubscriptionSettings { attempts_max: 2, ..SubscriptionSettings::default() });
    for (key, tag) in keys.iter().zip(1..) {
        add(&mut window, tag, *key, Envelope::default());
    }
    window
}

fn add(window: &mut Window, tag: u64, key: Option<&str>, envelope: Envelope) {
    add_with_payload(window, tag, key, envelope, 0);
}

fn add_with_payload(window: &mut Window, tag: u64, key: Option<&str>, envelope: Envelope, payload_bytes: u64) {
    let message = NewMessage {
        id: tag.to_string(),
        is_id_idempotent: false,
        ordering_key: key.map(str::to_owned),
        content_type: String::new(),
        headers: Vec::new(),
        payload: vec![0; usize::try_from(payload_bytes).unwrap()].into(),
        not_before: None,
        expires_at: None,
    };
    window.add(tag, Message::from_broker(message, tag, at(0).wall), envelope, at(0));
}

#[track_caller]
fn pull(window: &mut Window, seconds: u64, wanted: &[&str]) -> Vec<Receipt> {
    let deliveries = window.pull(REQUEST, at(seconds));
    assert_eq!(Vec::from_iter(deliveries.iter().map(|delivery| delivery.message.id())), wanted);
    deliveries.iter().map(|delivery| delivery.receipt).collect()
}

fn nack(seconds: u64) -> Action {
    Action::Nack { delay: Some(Duration::from_secs(seconds)), error: "failed".to_owned() }
}

#[test]
fn a_retry_is_acknowledged_only_after_its_copy_is_confirmed() {
    let mut window = window_with_keys(&[None]);
    let receipt = pull(&mut window, 0, &["1"])[0];
    assert_eq!(window.settle(receipt, nack(60), at(1)), Some(1));
    let republish = window.take_republishes(at(1)).remove(0);
    assert_eq!(republish.destination, Destination::Queue("orders.billing".to_owned()));
    assert_eq!((republish.envelope.attempts, republish.envelope.deliver_at), (1, Some(at(61).wall)));
    window.moved(1, false, at(1));
    assert!(window.take_acks().is_empty() && window.take_republishes(at(1)).is_empty());
    pull(&mut window, 100, &[]);
    assert_eq!(window.take_republishes(at(100)).len(), 1);
    window.moved(1, true, at(100));
    assert_eq!((window.take_acks(), window.len(), window.bytes()), (vec![1], 0, 0));
}

#[test]
fn a_key_is_held_through_its_pause_and_until_its_dead_letter_is_confirmed() {
    let mut window = window_with_keys(&[Some("a"), Some("a"), Some("b")]);
    let receipts = pull(&mut window, 0, &["1", "3"]);
    window.settle(receipts[0], nack(5), at(0));
    assert!(window.take_republishes(at(9)).is_empty() && !window.is_untouched());
    pull(&mut window, 4, &[]);
    let last = pull(&mut window, 5, &["1"])[0];
    window.settle(last, nack(5), at(5));
    assert_eq!(window.take_republishes(at(5))[0].envelope.dead, Some((DeadReason::AttemptsUsed, at(5).wall)));
    pull(&mut window, 6, &[]);
    window.moved(1, true, at(6));
    pull(&mut window, 6, &["2"]);
}

#[test]
fn a_receipt_counts_until_its_message_is_delivered_again_and_only_in_its_session() {
    let mut window = window_with_keys(&[None, None]);
    let receipts = pull(&mut window, 0, &["1", "2"]);
    assert_eq!(window.settle(Receipt::from_session(8, 1, 1), Action::Ack, at(1)), None);
    window.expire(at(31));
    assert_eq!(window.settle(receipts[0], Action::Ack, at(31)), Some(1));
    pull(&mut window, 31, &["2"]);
    assert_eq!(window.settle(receipts[1], Action::Ack, at(31)), None);
    assert_eq!(window.take_acks(), [1]);
}

#[test]
fn expired_and_filtered_messages_are_acknowledged_and_free_their_key() {
    let mut window = window_with_keys(&[]);
    window.settings.filter = Some(Filter::Not(Box::new(Filter::Exact("id".to_owned(), "2".to_owned()))));
    let expiring = Envelope { expires_at: Some(at(10).wall), ..Envelope::default() };
    for (tag, envelope) in [(1, expiring.clone()), (2, Envelope::default()), (3, expiring), (4, Envelope::default())] {
        add(&mut window, tag, Some("a"), envelope);
    }
    window.expire(at(10));
    assert_eq!((window.take_acks(), window.counts.expired), (vec![2, 1, 3], 2));
    pull(&mut window, 10, &["4"]);
}

#[test]
fn a_native_publisher_cannot_send_a_message_to_another_queue_by_its_headers() {
    let mut window = window_with_keys(&[]);
    let delayed = Some((Destination::Queue("_bank.orders.billing".to_owned()), at(0).wall));
    add(&mut window, 1, None, Envelope { delayed, deliver_at: Some(at(60).wall), ..Envelope::default() });
    assert_eq!(window.take_republishes(at(0))[0].destination, Destination::Queue("orders.billing".to_owned()));
}

#[test]
fn a_delayed_message_that_its_topic_keeps_refusing_is_delayed_again_for_longer_as_it_ages() {
    for (age_seconds, step) in [(0, 4), (20, 16), (100, 64), (86_400, 256)] {
        let mut window = Window::new(7, crate::delays::Step(0).queue(), SubscriptionSettings::default());
        let delayed = Some((Destination::Topic("orders".to_owned()), at(0).wall));
        add(&mut window, 1, None, Envelope { delayed, deliver_at: Some(at(0).wall), ..Envelope::default() });
        let steps = [0, 1, 2, 3].map(|attempt| {
            let now = at(age_seconds + attempt);
            let Republish { mut envelope, destination, .. } = window.take_republishes(now).remove(0);
            window.moved(1, false, now);
            crate::delays::next_step(&mut envelope, &destination, now.wall).map(|step| step.0)
        });
        assert_eq!(steps, [None, None, None, Some(step)], "at an age of {age_seconds} s");
    }
}

#[test]
fn a_delayed_message_is_delivered_right_after_an_outage_of_any_length() {
    for outage_seconds in 1..20 {
        let mut window = Window::new(7, crate::delays::Step(0).queue(), SubscriptionSettings::default());
        let delayed = Some((Destination::Topic("orders".to_owned()), at(0).wall));
        add(&mut window, 1, None, Envelope { delayed, deliver_at: Some(at(0).wall), ..Envelope::default() });
        for second in 0..outage_seconds {
            while !window.take_republishes(at(second)).is_empty() {
                window.moved(1, false, at(second));
            }
        }
        let Republish { mut envelope, destination, .. } = window.take_republishes(at(outage_seconds)).remove(0);
        let step = crate::delays::next_step(&mut envelope, &destination, at(outage_seconds).wall);
        assert_eq!(step, None, "after {outage_seconds} s");
    }
}

#[test]
fn a_message_is_delivered_until_the_moment_of_its_expiry_and_never_later() {
    let mut window = window_with_keys(&[]);
    for (tag, seconds) in [(1, 0), (2, 10), (3, 11)] {
        add(&mut window, tag, None, Envelope { expires_at: Some(at(seconds).wall), ..Envelope::default() });
    }
    assert_eq!(window.take_acks(), [1]);
    window.expire(at(9));
    assert!(window.take_acks().is_empty());
    let deliveries = window.pull(REQUEST, at(10));
    assert_eq!(deliveries.len(), 1);
    assert_eq!(deliveries[0].expires_in, Some(Duration::from_secs(1)));
    assert_eq!((window.take_acks(), window.counts.expired), (vec![2], 2));
}

#[test]
fn a_message_does_not_expire_while_it_is_leased_or_becoming_a_dead_letter() {
    let mut window = window_with_keys(&[]);
    add(&mut window, 1, None, Envelope { expires_at: Some(at(10).wall), ..Envelope::default() });
    let receipt = pull(&mut window, 0, &["1"])[0];
    window.expire(at(20));
    let reject = Action::Reject { error: String::new(), reason: DeadReason::Rejected };
    assert_eq!(window.settle(receipt, reject, at(20)), Some(1));
    window.expire(at(20));
    assert_eq!(window.take_republishes(at(20)).len(), 1);
    window.expire(at(20));
    assert!(window.take_acks().is_empty());
}

#[test]
fn a_delay_step_keeps_an_expired_message_for_its_subscription_to_count() {
    let mut window = Window::new(7, crate::delays::Step(4).queue(), SubscriptionSettings::default());
    let delayed = Some((Destination::Topic("orders".to_owned()), at(4).wall));
    add(&mut window, 1, None, Envelope { delayed, expires_at: Some(at(0).wall), ..Envelope::default() });
    add(&mut window, 2, None, Envelope::default());
    assert_eq!(window.take_acks(), [2], "a message without a destination cannot be moved");
    assert!(window.take_republishes(at(3)).is_empty());
    assert_eq!(window.take_republishes(at(4)).len(), 1);
}

#[test]
fn a_retry_is_not_dropped_by_a_filter_that_was_added_since() {
    let mut window = window_with_keys(&[None]);
    let receipt = pull(&mut window, 0, &["1"])[0];
    window.settle(receipt, nack(0), at(0));
    let envelope = window.take_republishes(at(0)).remove(0).envelope;
    window.settings.filter = Some(Filter::Exact("id".to_owned(), "other".to_owned()));
    add(&mut window, 2, None, envelope);
    pull(&mut window, 0, &["2"]);
}

#[test]
fn a_message_that_no_consumer_could_pull_becomes_a_dead_letter() {
    let mut window = window_with_keys(&[None]);
    let empty_bytes = window.bytes() - HELD_BYTES;
    let mut largest = MESSAGE_BYTES_MAX - empty_bytes;
    // The stored length of a longer payload may take more bytes.
    add_with_payload(&mut window, 2, None, Envelope::default(), largest);
    largest -= window.held[&2].message.stored_len() as u64 - MESSAGE_BYTES_MAX;

    let mut window = window_with_keys(&[]);
    add_with_payload(&mut window, 1, None, Envelope::default(), largest + 1);
    add_with_payload(&mut window, 2, None, Envelope::default(), largest);
    pull(&mut window, 0, &["2"]);
    let republish = window.take_republishes(at(0)).remove(0);
    assert_eq!((republish.tag, republish.destination), (1, Destination::DeadLetters("orders.billing".to_owned())));
}

#[test]
fn a_pull_ends_with_the_message_that_reaches_its_byte_limit() {
    for (bytes_max, count) in [(0, 1), (1_000, 1), (1_500, 2), (2_500, 3)] {
        let mut window = window_with_keys(&[]);
        for tag in 1..=4 {
            add_with_payload(&mut window, tag, None, Envelope::default(), 1_000);
        }
        assert_eq!(window.pull(PullRequest { bytes_max, ..REQUEST }, at(0)).len(), count, "{bytes_max} bytes");
    }
}

#[test]
fn deliveries_and_settlements_are_counted() {
    let mut window = window_with_keys(&[None, None]);
    add(&mut window, 3, None, Envelope { attempts: 1, ..Envelope::default() });
    let receipts = pull(&mut window, 0, &["1", "2", "3"]);
    assert_eq!((window.counts.delivered, window.counts.redelivered), (3, 1));
    assert_eq!((window.leased_count(at(29)), window.leased_count(at(30))), (3, 0));
    window.settle(receipts[0], Action::Ack, at(0));
    window.settle(receipts[1], Action::Release, at(0));
    window.settle(receipts[2], nack(0), at(0));
    pull(&mut window, 0, &["2"]);
    window.take_republishes(at(0));
    window.moved(3, true, at(0));
    let SubscriptionCounts { delivered, redelivered, done, dead_lettered, .. } = window.counts;
    assert_eq!([delivered, redelivered, done, dead_lettered], [4, 2, 1, 1]);
}

#[test]
fn a_blocked_message_that_expires_leaves_the_others_of_its_key_in_order() {
    let mut window = window_with_keys(&[Some("a")]);
    add(&mut window, 2, Some("a"), Envelope { expires_at: Some(at(10).wall), ..Envelope::default() });
    add(&mut window, 3, Some("a"), Envelope::default());
    let receipt = pull(&mut window, 0, &["1"])[0];
    window.expire(at(10));
    assert_eq!((window.take_acks(), window.len()), (vec![2], 2));
    pull(&mut window, 10, &[]);
    window.settle(receipt, Action::Ack, at(10));
    pull(&mut window, 10, &["3"]);
}

#[test]
fn a_peek_shows_the_first_messages_with_their_leases_and_takes_none() {
    let mut window = window_with_keys(&[]);
    for tag in 1..=4 {
        add_with_payload(&mut window, tag, None, Envelope::default(), 1_000);
    }
    window.pull(PullRequest { messages_max: 1, ..REQUEST }, at(0));
    let shown = window.peek(PageSize { messages: 3, bytes: 1_500 }, at(1));
    let shown: Vec<_> = shown.iter().map(|entry| (entry.message.id(), entry.is_leased, entry.attempts)).collect();
    assert_eq!(shown, [("1", true, 1), ("2", false, 0)]);
    pull(&mut window, 1, &["2", "3", "4"]);
}

#[test]
fn a_run_holds_its_key_until_all_its_leases_end_and_a_failed_message_goes_alone() {
    let mut window = window_with_keys(&[Some("a"), Some("b"), Some("a"), Some("a")]);
    window.settings.consumer.ordering = KeyOrdering::Runs;
    let receipts = pull(&mut window, 0, &["1", "3", "4", "2"]);
    add(&mut window, 5, Some("a"), Envelope::default());
    window.settle(receipts[0], Action::Ack, at(1));
    window.settle(receipts[1], nack(0), at(1));
    pull(&mut window, 2, &[]);
    window.settle(receipts[2], Action::Release, at(2));
    let again = pull(&mut window, 3, &["3"]);
    window.settle(again[0], Action::Ack, at(3));
    pull(&mut window, 4, &["4", "5"]);
}

#[test]
fn a_message_whose_renewal_fails_is_delivered_and_one_with_a_key_is_not_renewed() {
    let mut window = window_with_keys(&[None, Some("a")]);
    window.renew(1, at(0));
    window.renew(2, at(0));
    pull(&mut window, 0, &["2"]);
    assert_eq!(window.take_republishes(at(0)).len(), 1);
    window.moved(1, false, at(0));
    pull(&mut window, 0, &["1"]);
}

#[test]
fn a_redriven_message_holds_its_key_in_the_next_session_before_it_arrives() {
    let redriven = || Envelope { is_requeued: true, sequence: 1, ..Envelope::default() };
    let later = || Envelope { sequence: 2, ..Envelope::default() };
    let mut first = window_with_keys(&[]);
    add(&mut first, 2, Some("k"), later());
    add(&mut first, 3, Some("k"), redriven());
    pull(&mut first, 0, &["3"]);

    let mut next = window_with_keys(&[]);
    next.inherited = InheritedLeases::new(first.leases(at(0)));
    add(&mut next, 2, Some("k"), later());
    pull(&mut next, 1, &[]);
    add(&mut next, 3, Some("k"), redriven());
    pull(&mut next, 2, &[]);
    assert_eq!(next.pull(REQUEST, at(60)).len(), 1);
}
