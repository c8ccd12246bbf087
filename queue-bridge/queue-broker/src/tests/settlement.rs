//! Leases and settlements at the moments when the broker fails, a session ends or a subscription changes.

use super::replica::{MEMORY_BYTES, QUEUE, REQUEST, Replica, ids, message, nack, reject, wait};
use super::simulated_broker::Publishes;
use queue_backend::{BackendError, QueueBackend};
use queue_engine::{
    Action, DeadLetterSelection, NewMessage, PullRequest, QueueError, SettleOutcome, SubscriptionSettings, When,
};
use std::time::Duration;

const HOUR: Duration = Duration::from_secs(3_600);

async fn replica_with(ids: &[&str]) -> Replica {
    let replica = Replica::start(SubscriptionSettings::default()).await;
    replica.publish(ids).await;
    replica
}

#[tokio::test(start_paused = true)]
async fn a_settlement_is_not_confirmed_before_its_dead_letter_is() {
    let replica = replica_with(&["a"]).await;
    let deliveries = replica.pull(&["a"]).await;
    replica.broker.set_publishes(Publishes::Refused);
    let outcome = replica.try_settle(&[(&deliveries[0], reject())]).await;
    assert!(matches!(outcome, Err(BackendError::Unconfirmed { .. })), "{outcome:?}");
    assert_eq!(replica.broker.unacknowledged_ids(), ["a"]);

    // The session is not idle while it has a message to move.
    wait(100).await;
    replica.broker.set_publishes(Publishes::Confirmed);
    wait(1).await;
    assert_eq!(replica.dead_letter_ids().await, ["a"]);
    assert!(replica.broker.unacknowledged_ids().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_rejection_that_the_end_of_its_session_interrupts_is_lost_and_its_message_comes_again() {
    let replica = replica_with(&["a", "b"]).await;
    let deliveries = replica.pull(&["a", "b"]).await;
    replica.broker.set_publishes(Publishes::Refused);
    let actions = [(&deliveries[0], reject()), (&deliveries[1], Action::Ack)];
    let disconnect = async {
        wait(2).await;
        replica.broker.disconnect_consumers();
    };
    let (outcome, ()) = tokio::join!(replica.try_settle(&actions), disconnect);
    assert_eq!(outcome.unwrap(), [SettleOutcome::LeaseLost, SettleOutcome::Done]);
    replica.pull(&["a"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_lease_outlasts_reconnections() {
    let replica = replica_with(&["a", "b"]).await;
    let earlier = replica.pull(&["a", "b"]).await;
    for _ in 0..2 {
        replica.broker.disconnect_consumers();
        wait(1).await;
        replica.pull(&[]).await;
    }
    assert_eq!(replica.settle(&earlier[0], Action::Ack).await, SettleOutcome::Done);
    wait(30).await;
    assert_eq!(replica.pull(&["b"]).await[0].attempt, 2);
    assert_eq!(replica.settle(&earlier[1], Action::Ack).await, SettleOutcome::LeaseLost);
    assert_eq!(replica.broker.unacknowledged_ids(), ["b"]);
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_is_stopping_leases_and_settles_nothing() {
    let replica = replica_with(&["a"]).await;
    let deliveries = replica.pull(&["a"]).await;
    replica.publish(&["b"]).await;
    wait(1).await;
    let meanwhile = async {
        let settled = replica.try_settle(&[(&deliveries[0], Action::Ack)]).await;
        let pulled = replica.try_pull(REQUEST, Duration::ZERO).await.unwrap();
        (settled, pulled.len())
    };
    let ((), outcome) = tokio::join!(biased; replica.stop(), meanwhile);
    assert!(matches!(outcome, (Err(BackendError::NotOwner), 0)), "{outcome:?}");
    replica.pull(&[]).await;
    assert_eq!(replica.broker.fetched_count(QUEUE), None);
    let next = replica.start_another(2).await;
    assert_eq!(next.settle(&deliveries[0], Action::Ack).await, SettleOutcome::Done);
    next.pull(&["b"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_session_without_pulls_returns_its_messages_unless_one_is_leased() {
    let replica = replica_with(&["a", "b"]).await;
    let request = PullRequest { messages_max: 1, lease: Some(HOUR), ..REQUEST };
    let deliveries = replica.try_pull(request, HOUR).await.unwrap();
    wait(300).await;
    assert_eq!(replica.settle(&deliveries[0], Action::Ack).await, SettleOutcome::Done);
    wait(2).await;
    assert_eq!(replica.broker.fetched_count(QUEUE), None);
    assert_eq!(replica.broker.unacknowledged_ids(), ["b"]);

    let deliveries = replica.pull(&["b"]).await;
    replica.settle(&deliveries[0], Action::Ack).await;
    for _ in 0..3 {
        wait(50).await;
        assert_eq!(replica.broker.fetched_count(QUEUE), Some(0), "a session with pulls stays open");
        replica.pull(&[]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_session_without_pulls_remembers_the_attempts_of_leases_that_ended() {
    let replica = replica_with(&["a"]).await;
    replica.pull(&["a"]).await;
    wait(300).await;
    assert_eq!(replica.pull(&["a"]).await[0].attempt, 2);
}

#[tokio::test(start_paused = true)]
async fn a_waiting_pull_gets_a_message_as_soon_as_it_is_published_or_its_lease_ends() {
    let replica = replica_with(&[]).await;
    let request = PullRequest { lease: Some(Duration::from_millis(1_100)), ..REQUEST };
    let start = replica.now();
    let publish = async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        replica.publish(&["a"]).await;
    };
    let (deliveries, ()) = tokio::join!(replica.try_pull(request, HOUR), publish);
    assert_eq!(ids(&deliveries.unwrap()), ["a"]);
    assert_eq!(replica.now().since(start), Duration::from_millis(100));
    assert_eq!(ids(&replica.try_pull(request, HOUR).await.unwrap()), ["a"]);
    assert_eq!(replica.now().since(start), Duration::from_millis(1_200));
}

#[tokio::test(start_paused = true)]
async fn a_pull_reports_why_the_consumer_cannot_start() {
    let replica = replica_with(&["a"]).await;
    replica.broker.refuse_consumers();
    let error = replica.try_pull(REQUEST, HOUR).await.unwrap_err();
    assert_eq!(error.to_string(), "RabbitMQ is unavailable: access refused");
}

#[tokio::test(start_paused = true)]
async fn a_second_replica_gets_no_message_until_the_first_has_stopped_and_its_lease_has_ended() {
    let first = replica_with(&["a"]).await;
    first.pull(&["a"]).await;
    let second = first.start_another(2).await;
    let outcome = second.backend.pull(second.subscription(), REQUEST, &second.context.budget).await;
    assert!(matches!(outcome, Err(BackendError::NotOwner)));
    first.stop().await;
    wait(1).await;
    second.pull(&[]).await;
    wait(30).await;
    second.pull(&["a"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_name_that_joins_to_the_same_queue_reads_none_of_its_messages() {
    let replica = replica_with(&[]).await;
    let owner = replica.with_names("orders.eu", "billing");
    owner.subscribe(SubscriptionSettings::default()).await;
    owner.pull(&[]).await;
    owner.publish(&["a"]).await;
    let outcome = replica.with_names("orders", "eu.billing").try_pull(REQUEST, HOUR).await;
    assert!(matches!(outcome, Err(BackendError::Queue(QueueError::NoSubscription(_)))), "{outcome:?}");
    owner.pull(&["a"]).await;
}

#[tokio::test(start_paused = true)]
async fn delayed_messages_and_retries_of_a_deleted_topic_do_not_reach_a_new_one_of_its_name() {
    let replica = replica_with(&["retried"]).await;
    let deliveries = replica.pull(&["retried"]).await;
    replica.settle(&deliveries[0], nack(20)).await;
    let not_before = Some(When::In(Duration::from_secs(20)));
    replica.try_publish(NewMessage { not_before, ..message("delayed") }).await.unwrap();

    replica.backend.delete_topic(&replica.tenant, &replica.topic).await.unwrap();
    replica.subscribe(SubscriptionSettings::default()).await;
    replica.try_publish(NewMessage { not_before, ..message("new") }).await.unwrap();
    wait(30).await;
    assert_eq!(replica.broker.unacknowledged_ids(), ["new"]);

    let deliveries = replica.pull(&["new"]).await;
    replica.settle(&deliveries[0], nack(20)).await;
    wait(30).await;
    replica.pull(&["new"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_retry_that_is_due_during_a_refused_deletion_is_kept() {
    for delay_seconds in [1, 5, 9, 20] {
        let replica = replica_with(&["retried"]).await;
        let deliveries = replica.pull(&["retried"]).await;
        replica.settle(&deliveries[0], nack(delay_seconds)).await;
        replica.broker.refuse_deletions();
        assert!(replica.backend.delete_subscription(replica.subscription()).await.is_err());
        wait(130).await;
        replica.pull(&["retried"]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_retries_of_a_deleted_subscription_leave_the_broker_without_a_loss() {
    let replica = replica_with(&["retried"]).await;
    let deliveries = replica.pull(&["retried"]).await;
    replica.settle(&deliveries[0], nack(20)).await;
    replica.backend.delete_subscription(replica.subscription()).await.unwrap();
    wait(130).await;
    assert_eq!(replica.broker.unacknowledged_ids(), [""; 0]);
    assert!(replica.backend.losses().totals().is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_retry_of_a_forgotten_subscription_is_counted_as_lost_unless_it_is_created_again_in_time() {
    let replica = replica_with(&["early", "late"]).await;
    let deliveries = replica.pull(&["early", "late"]).await;
    replica.settle(&deliveries[0], nack(20)).await;
    replica.settle(&deliveries[1], nack(400)).await;
    replica.backend.forget_subscription(replica.subscription()).await.unwrap();
    wait(300).await;
    replica.subscribe(SubscriptionSettings::default()).await;
    replica.backend.forget_subscription(replica.subscription()).await.unwrap();
    replica.subscribe(SubscriptionSettings::default()).await;
    wait(110).await;
    replica.pull(&["late"]).await;
    let losses = replica.backend.losses().totals();
    assert_eq!(losses[&(QUEUE.to_owned(), crate::LossReason::Unsubscribed)].count, 1);
}

#[tokio::test(start_paused = true)]
async fn a_delayed_message_reaches_a_topic_that_was_forgotten() {
    let replica = replica_with(&[]).await;
    let not_before = Some(When::In(Duration::from_secs(20)));
    replica.try_publish(NewMessage { not_before, ..message("delayed") }).await.unwrap();
    QueueBackend::forget_topic(&*replica.backend, &replica.tenant, &replica.topic).await.unwrap();
    let native = crate::Queue { name: "native".to_owned(), topic: Some("orders".to_owned()), ..Default::default() };
    crate::Broker::create_queue(&replica.broker, &native).await.unwrap();
    wait(30).await;
    assert_eq!(replica.broker.unacknowledged_ids(), ["delayed"]);
}

#[tokio::test(start_paused = true)]
async fn a_deletion_at_another_replica_ends_the_session() {
    let first = replica_with(&["old"]).await;
    first.pull(&["old"]).await;
    let second = first.start_another(2).await;
    second.backend.delete_subscription(second.subscription()).await.unwrap();
    wait(40).await;
    let outcome = first.try_pull(REQUEST, Duration::ZERO).await;
    assert!(matches!(outcome, Err(BackendError::Queue(QueueError::NoSubscription(_)))), "{outcome:?}");
}

#[tokio::test(start_paused = true)]
async fn new_settings_apply_to_the_messages_that_are_already_leased() {
    let replica = replica_with(&["a"]).await;
    let deliveries = replica.pull(&["a"]).await;
    replica.subscribe(SubscriptionSettings { attempts_max: 1, ..SubscriptionSettings::default() }).await;
    assert_eq!(replica.settle(&deliveries[0], nack(0)).await, SettleOutcome::Done);
    assert_eq!(replica.dead_letter_ids().await, ["a"]);
}

#[tokio::test(start_paused = true)]
async fn a_purge_also_removes_the_messages_that_were_fetched() {
    let replica = replica_with(&["a", "b"]).await;
    replica.pull(&["a", "b"]).await;
    replica.backend.purge(replica.subscription()).await.unwrap();
    wait(40).await;
    replica.pull(&[]).await;
}

#[tokio::test(start_paused = true)]
async fn a_dead_letter_stays_until_its_redriven_copy_is_confirmed() {
    let replica = replica_with(&["a"]).await;
    let deliveries = replica.pull(&["a"]).await;
    replica.settle(&deliveries[0], reject()).await;
    replica.broker.set_publishes(Publishes::Refused);
    assert!(replica.backend.redrive(replica.subscription(), DeadLetterSelection::All).await.is_err());
    assert_eq!(replica.dead_letter_ids().await, ["a"]);

    replica.broker.set_publishes(Publishes::Confirmed);
    assert_eq!(replica.backend.redrive(replica.subscription(), DeadLetterSelection::All).await.unwrap().count, 1);
    assert!(replica.dead_letter_ids().await.is_empty());
    assert_eq!(replica.pull(&["a"]).await[0].attempt, 1);
}

#[tokio::test(start_paused = true)]
async fn a_session_fetches_only_what_fits_its_memory_and_always_one_message() {
    // A session may use an eighth of the memory.
    for (payload_bytes, fetched_count) in [(MEMORY_BYTES / 32, 4), (MEMORY_BYTES, 1)] {
        let replica = replica_with(&[]).await;
        for id in ["a", "b", "c", "d", "e", "f"] {
            let payload = vec![0; usize::try_from(payload_bytes).unwrap()].into();
            replica.try_publish(NewMessage { payload, ..message(id) }).await.unwrap();
        }
        let first = replica.try_pull(REQUEST, HOUR).await.unwrap();
        assert_eq!(first.len(), fetched_count);
        replica.settle(&first[0], Action::Ack).await;
        assert_eq!(replica.try_pull(REQUEST, HOUR).await.unwrap().len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_session_holds_no_more_messages_than_its_prefetch() {
    let replica = replica_with(&["same"; 120]).await;
    assert_eq!(replica.try_pull(PullRequest { messages_max: 120, ..REQUEST }, HOUR).await.unwrap().len(), 100);
    assert_eq!(replica.broker.fetched_count(QUEUE), Some(100));
}
