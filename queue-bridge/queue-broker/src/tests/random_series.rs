//! Random publishes, pulls and settlements, checked against a model of what consumers are promised.

use super::replica::{REQUEST, Replica, message, nack, reject, wait};
use super::simulated_broker::Publishes;
use basics::Timestamp;
use proptest::prelude::*;
use proptest::sample::Index;
use queue_engine::{Action, Delivery, NewMessage, PullRequest, SettleOutcome, SubscriptionSettings, When};
use std::time::Duration;

const ATTEMPTS_MAX: u32 = 3;
const LEASE: Duration = Duration::from_secs(5);
/// Longer than every delay, lease and pause of a series.
const DELAY_MAX: Duration = Duration::from_secs(25);

#[derive(Debug, Clone)]
enum Step {
    Publish {
        key: Option<u8>,
        delay_seconds: u64,
    },
    Pull {
        messages_max: usize,
    },
    /// Settles one of the latest deliveries, whether its lease still holds or not.
    Settle(Index, Action),
    Wait {
        seconds: u64,
    },
    SetPublishes(Publishes),
    Disconnect,
    Restart,
}

fn consumer_step() -> impl Strategy<Value = Step> {
    let seconds = || prop_oneof![Just(0_u64), 1..20_u64];
    let postpone = |seconds| Action::Postpone { delay: Duration::from_secs(seconds), error: String::new() };
    let action = prop_oneof![
        Just(Action::Ack),
        seconds().prop_map(nack),
        seconds().prop_map(postpone),
        Just(Action::Release),
        (1..20_u64).prop_map(|seconds| Action::Extend(Duration::from_secs(seconds))),
        Just(reject()),
    ];
    prop_oneof![
        2 => (0..2_u8).prop_map(|key| Step::Publish { key: Some(key), delay_seconds: 0 }),
        2 => seconds().prop_map(|delay_seconds| Step::Publish { key: None, delay_seconds }),
        4 => (1..4_usize).prop_map(|messages_max| Step::Pull { messages_max }),
        5 => (any::<Index>(), action).prop_map(|(index, action)| Step::Settle(index, action)),
        2 => (1..7_u64).prop_map(|seconds| Step::Wait { seconds }),
    ]
}

fn step_or_fault() -> impl Strategy<Value = Step> {
    let publishes =
        prop_oneof![2 => Just(Publishes::Confirmed), 1 => Just(Publishes::Refused), 1 => Just(Publishes::Unconfirmed)];
    prop_oneof![
        15 => consumer_step(),
        3 => publishes.prop_map(Step::SetPublishes),
        1 => Just(Step::Disconnect),
        1 => Just(Step::Restart),
    ]
}

/// What the publisher and the consumer know about one message. Its id is its index.
#[derive(Debug)]
struct TrackedMessage {
    key: Option<u8>,
    is_confirmed: bool,
    /// It must not be delivered before this time: the end of its delay, its lease or its pause.
    due_at: Timestamp,
    attempts: u32,
    /// The index of its last delivery, until that is settled.
    open_delivery: Option<usize>,
    is_acknowledged: bool,
    is_rejected: bool,
}

impl TrackedMessage {
    fn may_be_dead(&self) -> bool {
        self.is_rejected || self.attempts >= ATTEMPTS_MAX
    }
}

struct Series {
    replica: Replica,
    /// After a fault a message may come twice, early or out of order. It still must not be lost.
    has_had_fault: bool,
    messages: Vec<TrackedMessage>,
    deliveries: Vec<Delivery>,
    restart_count: u64,
}

impl Series {
    async fn run(steps: Vec<Step>) {
        let settings = SubscriptionSettings { attempts_max: ATTEMPTS_MAX, lease: LEASE, ..Default::default() };
        let replica = Replica::start(settings).await;
        let mut series =
            Series { replica, has_had_fault: false, messages: Vec::new(), deliveries: Vec::new(), restart_count: 0 };
        for step in steps {
            series.take(step).await;
        }
        series.drain().await;
        series.check_end().await;
    }

    async fn take(&mut self, step: Step) {
        self.has_had_fault |= matches!(step, Step::SetPublishes(_) | Step::Disconnect | Step::Restart);
        match step {
            Step::Publish { key, delay_seconds } => self.publish(key, Duration::from_secs(delay_seconds)).await,
            Step::Pull { messages_max } => self.pull(messages_max, Duration::from_millis(10)).await,
            Step::Settle(_, _) if self.deliveries.is_empty() => {}
            Step::Settle(index, action) => {
                let from_end = index.index(self.deliveries.len().min(3));
                self.settle(self.deliveries.len() - 1 - from_end, action).await;
            }
            Step::Wait { seconds } => wait(seconds).await,
            Step::SetPublishes(publishes) => self.replica.broker.set_publishes(publishes),
            Step::Disconnect => self.replica.broker.disconnect_consumers(),
            Step::Restart => {
                self.replica.stop().await;
                self.restart_count += 1;
                self.replica = self.replica.start_another(1 + self.restart_count).await;
            }
        }
    }

    async fn publish(&mut self, key: Option<u8>, delay: Duration) {
        let due_at = self.replica.now().saturating_add(delay);
        let new = NewMessage {
            ordering_key: key.map(|key| key.to_string()),
            not_before: (!delay.is_zero()).then_some(When::In(delay)),
            ..message(&self.messages.len().to_string())
        };
        let is_confirmed = self.replica.try_publish(new).await.is_ok();
        assert!(is_confirmed || self.has_had_fault);
        self.messages.push(TrackedMessage {
            key,
            is_confirmed,
            due_at,
            attempts: 0,
            open_delivery: None,
            is_acknowledged: false,
            is_rejected: false,
        });
    }

    async fn pull(&mut self, messages_max: usize, wait: Duration) {
        let deliveries = self.replica.try_pull(PullRequest { messages_max, ..REQUEST }, wait).await.unwrap();
        assert!(deliveries.len() <= messages_max);
        for delivery in deliveries {
            let id = delivery_id(&delivery);
            assert_eq!(delivery.message.payload(), id.to_string().as_bytes());
            if !self.has_had_fault {
                self.check_delivery(id, &delivery);
            }
            let tracked = &mut self.messages[id];
            // A fault can lower the count, when an older copy of the message comes again.
            tracked.attempts = tracked.attempts.max(delivery.attempt);
            tracked.due_at = delivery.lease_until;
            tracked.open_delivery = Some(self.deliveries.len());
            self.deliveries.push(delivery);
        }
    }

    fn check_delivery(&self, id: usize, delivery: &Delivery) {
        let tracked = &self.messages[id];
        assert!(!tracked.is_acknowledged && !tracked.may_be_dead(), "{id} came again: {tracked:?}");
        assert!(self.replica.now() >= tracked.due_at, "{id} came early: {tracked:?}");
        assert_eq!(delivery.attempt, tracked.attempts + 1);
        assert_eq!(delivery.is_last_attempt, delivery.attempt == ATTEMPTS_MAX);
        assert_eq!(delivery.lease_until, self.replica.now().saturating_add(LEASE));
        for earlier in self.messages[..id].iter().filter(|earlier| tracked.key.is_some() && earlier.key == tracked.key)
        {
            let is_leased = earlier.open_delivery.is_some() && earlier.due_at > self.replica.now();
            assert!(earlier.is_acknowledged || (earlier.may_be_dead() && !is_leased), "{id} overtook {earlier:?}");
        }
    }

    async fn settle(&mut self, index: usize, action: Action) {
        let delivery = &self.deliveries[index];
        let tracked = &mut self.messages[delivery_id(delivery)];
        let now = self.replica.now();
        let outcome = self.replica.try_settle(&[(delivery, action.clone())]).await;
        let is_done = outcome.as_ref().is_ok_and(|results| results == &[SettleOutcome::Done]);
        if self.has_had_fault {
            // Even a settlement that was not confirmed may take effect.
            tracked.is_acknowledged |= is_done && matches!(action, Action::Ack);
            tracked.is_rejected |= matches!(action, Action::Reject { .. });
            return;
        }
        if tracked.open_delivery != Some(index) {
            assert_eq!(outcome.unwrap(), [SettleOutcome::LeaseLost], "an old receipt was accepted: {tracked:?}");
            return;
        }
        // A receipt counts after its lease too, unless a pull has found the attempts used up.
        if !is_done {
            assert!(now >= tracked.due_at && tracked.may_be_dead(), "{outcome:?} for {tracked:?}");
            return;
        }
        tracked.open_delivery = None;
        tracked.due_at = now;
        match action {
            Action::Ack => tracked.is_acknowledged = true,
            Action::Reject { .. } => tracked.is_rejected = true,
            Action::Nack { delay, .. } => tracked.due_at = now.saturating_add(delay.unwrap()),
            Action::Release => tracked.attempts -= 1,
            Action::Postpone { delay, .. } => {
                tracked.attempts -= 1;
                tracked.due_at = now.saturating_add(delay);
            }
            Action::Extend(lease) => {
                tracked.open_delivery = Some(index);
                tracked.due_at = now.saturating_add(lease);
            }
        }
    }

    /// Ends the faults, and acknowledges messages until the broker has none.
    async fn drain(&mut self) {
        self.replica.broker.set_publishes(Publishes::Confirmed);
        // A delayed message that was refused is delayed again, by up to 257 seconds.
        let time_max = if self.has_had_fault { Duration::from_secs(600) } else { DELAY_MAX };
        let mut last_delivery_at = self.replica.now();
        while !self.replica.broker.unacknowledged_ids().is_empty() {
            let left = self.replica.broker.unacknowledged_ids();
            assert!(self.replica.now().since(last_delivery_at) < time_max, "{left:?} stay at the broker");
            let first = self.deliveries.len();
            self.pull(100, Duration::from_secs(2)).await;
            for index in first..self.deliveries.len() {
                self.settle(index, Action::Ack).await;
                last_delivery_at = self.replica.now();
            }
        }
    }

    async fn check_end(&self) {
        let dead_ids = self.replica.dead_letter_ids().await;
        for (id, tracked) in self.messages.iter().enumerate() {
            let dead_count = dead_ids.iter().filter(|dead| **dead == id.to_string()).count();
            let end_count = dead_count + usize::from(tracked.is_acknowledged);
            assert!(dead_count == 0 || tracked.may_be_dead(), "{id} is a dead letter without a reason: {tracked:?}");
            assert!(end_count >= 1 || !tracked.is_confirmed, "{id} was lost: {tracked:?}");
            assert!(end_count == 1 || self.has_had_fault, "{id} ended twice: {tracked:?}");
        }
        self.replica.stop().await;
    }
}

fn delivery_id(delivery: &Delivery) -> usize {
    delivery.message.id().parse().unwrap()
}

fn run(steps: Vec<Step>) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(Series::run(steps));
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(32))]

    #[test]
    fn each_message_comes_on_time_and_in_the_order_of_its_key_and_ends_once(
        steps in prop::collection::vec(consumer_step(), 30..80),
    ) {
        run(steps);
    }

    #[test]
    fn no_confirmed_message_is_lost_whatever_fails(steps in prop::collection::vec(step_or_fault(), 30..80)) {
        run(steps);
    }
}
