//! A queue on a disk in memory, with one topic and one subscription that most tests use.

use crate::{
    Action, Delivery, Engine, EngineContext, EngineSettings, HeaderValue, Name, NewMessage, OpenReport, PublishOutcome,
    PullBatch, PullRequest, QueueError, Receipt, SettleOutcome, SubscriptionNumber, SubscriptionRef, WhenDurable,
};
use basics::{Clock, Disk, GIB, MIB, MemoryBudget, TenantName, Timestamp};
use bytes::Bytes;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;
use testkit::faulty_disk::FaultyDisk;

/// A clock that stands still until it is moved.
#[derive(Debug, Default)]
pub(super) struct HandClock {
    steady: AtomicI64,
    /// What the wall clock is ahead of the steady one.
    ahead: AtomicI64,
}

impl HandClock {
    pub(super) fn pass(&self, time: Duration) {
        self.steady.fetch_add(i64::try_from(time.as_nanos()).unwrap(), Ordering::Relaxed);
    }

    pub(super) fn jump(&self, seconds: i64) {
        self.ahead.fetch_add(seconds * 1_000_000_000, Ordering::Relaxed);
    }
}

impl Clock for HandClock {
    fn now(&self) -> Timestamp {
        let begin = 1_800_000_000 * 1_000_000_000;
        Timestamp(begin + self.steady.load(Ordering::Relaxed) + self.ahead.load(Ordering::Relaxed))
    }

    fn monotonic(&self) -> Duration {
        Duration::from_nanos(self.steady.load(Ordering::Relaxed).unsigned_abs())
    }
}

/// A running queue. Dropped, it ends as a process does that is told to stop.
pub(super) struct Queue {
    pub(super) engine: Engine,
    pub(super) clock: Arc<HandClock>,
    pub(super) report: OpenReport,
    /// The subscriptions that were said to have messages.
    pub(super) ready: Arc<Mutex<Vec<u32>>>,
    writer: Option<JoinHandle<()>>,
}

/// Starts of all queues, so that each has an id of its own.
static RUN_COUNT: AtomicU64 = AtomicU64::new(0);

pub(super) const SECOND: Duration = Duration::from_secs(1);

pub(super) fn settings() -> EngineSettings {
    let mut settings = EngineSettings::new("/queue");
    settings.wal.segment_bytes = 64 * 1024;
    settings.wal.budget_bytes = 64 * MIB;
    settings.wal.reserve_bytes = 0;
    settings.wal.probe_interval = Duration::from_millis(1);
    settings
}

pub(super) fn tenant() -> TenantName {
    TenantName::default_tenant()
}

pub(super) fn name(text: &str) -> Name {
    text.parse().unwrap()
}

pub(super) fn message(id: &str) -> NewMessage {
    NewMessage {
        id: id.to_owned(),
        is_id_idempotent: false,
        ordering_key: None,
        content_type: "text/plain".to_owned(),
        headers: vec![("ce-type".to_owned(), HeaderValue::Text("order".to_owned()))],
        payload: Bytes::from(format!("payload of {id}")),
        not_before: None,
        expires_at: None,
    }
}

/// What tells that an operation is durable, and where it is heard.
pub(super) fn durable() -> (WhenDurable, Receiver<Result<(), QueueError>>) {
    let (sender, receiver) = sync_channel(1);
    (Box::new(move |outcome| sender.send(outcome).unwrap()), receiver)
}

impl Queue {
    pub(super) fn new() -> Queue {
        Queue::open(&FaultyDisk::new(1), settings()).unwrap()
    }

    pub(super) fn open(disk: &FaultyDisk, settings: EngineSettings) -> Result<Queue, QueueError> {
        Queue::open_at(disk, settings, Arc::default())
    }

    pub(super) fn open_at(
        disk: &FaultyDisk,
        settings: EngineSettings,
        clock: Arc<HandClock>,
    ) -> Result<Queue, QueueError> {
        let ready = Arc::new(Mutex::new(Vec::new()));
        let heard = ready.clone();
        let context = EngineContext {
            disk: Arc::new(disk.clone()) as Arc<dyn Disk>,
            clock: clock.clone(),
            budget: MemoryBudget::new(GIB),
            salt_seed: 7,
            run_id: RUN_COUNT.fetch_add(1, Ordering::Relaxed) + 1,
            on_ready: Box::new(move |subscription| heard.lock().unwrap().push(subscription)),
        };
        let opened = crate::open(settings, context)?;
        let wal_writer = opened.wal_writer;
        let writer = std::thread::spawn(move || wal_writer.run());
        Ok(Queue { engine: opened.engine, clock, report: opened.report, ready, writer: Some(writer) })
    }

    pub(super) fn publish(&self, topic: &str, messages: &[NewMessage]) -> Result<Vec<PublishOutcome>, QueueError> {
        let (sender, receiver) = sync_channel(1);
        let done = Box::new(move |outcome| sender.send(outcome).unwrap());
        self.engine.publish(&tenant(), &name(topic), messages, done)?;
        receiver.recv().unwrap()?.into_iter().collect()
    }

    /// Publishes messages with these ids.
    pub(super) fn publish_ids(&self, ids: &[&str]) {
        let messages: Vec<NewMessage> = ids.iter().map(|id| message(id)).collect();
        self.publish("orders", &messages).unwrap();
    }

    pub(super) fn subscribe(&self, subscription: &str) -> SubscriptionNumber {
        self.with(subscription, |of| self.engine.subscribe(of)).unwrap()
    }

    /// Does something to a subscription of `orders`.
    pub(super) fn with<T>(&self, subscription: &str, work: impl FnOnce(SubscriptionRef<'_>) -> T) -> T {
        let tenant = tenant();
        let topic = name("orders");
        let subscription = name(subscription);
        work(SubscriptionRef { tenant: &tenant, topic: &topic, subscription: &subscription })
    }

    pub(super) fn try_pull(&self, subscription: &str, messages_max: usize) -> Result<Vec<Delivery>, QueueError> {
        let number = self.with(subscription, |of| self.engine.subscribe(of))?;
        loop {
            let (done, receiver) = durable();
            let request = PullRequest { messages_max, bytes_max: MIB, lease: Some(30 * SECOND) };
            match self.engine.pull(number, request, done)? {
                PullBatch::Messages(deliveries) => {
                    receiver.recv().unwrap()?;
                    return Ok(deliveries);
                }
                PullBatch::Nothing { .. } => return Ok(Vec::new()),
                PullBatch::Unread(group) => self.engine.read(&group)?,
                PullBatch::Again => {}
            }
        }
    }

    pub(super) fn pull(&self, subscription: &str, messages_max: usize) -> Vec<Delivery> {
        self.try_pull(subscription, messages_max).unwrap()
    }

    /// The ids of what a pull gives.
    pub(super) fn pull_ids(&self, subscription: &str, messages_max: usize) -> Vec<String> {
        delivery_ids(&self.pull(subscription, messages_max))
    }

    pub(super) fn try_settle(
        &self,
        subscription: &str,
        receipt: Receipt,
        action: Action,
    ) -> Result<SettleOutcome, QueueError> {
        let (done, receiver) = durable();
        let settled = self.with(subscription, |of| self.engine.settle(of, vec![(receipt, action)], done))?;
        receiver.recv().unwrap()?;
        Ok(settled[0])
    }

    pub(super) fn settle(&self, subscription: &str, receipt: Receipt, action: Action) -> SettleOutcome {
        self.try_settle(subscription, receipt, action).unwrap()
    }

    /// Waits until an operation is durable.
    pub(super) fn wait<T>(
        &self,
        operation: impl FnOnce(WhenDurable) -> Result<T, QueueError>,
    ) -> Result<T, QueueError> {
        let (done, receiver) = durable();
        let result = operation(done)?;
        receiver.recv().unwrap()?;
        Ok(result)
    }

    /// The ids of all messages that are kept.
    pub(super) fn kept_ids(&self) -> Vec<String> {
        let most = crate::PageSize { messages: 10_000, bytes: GIB };
        let page = self.engine.browse(&tenant(), &name("orders"), 0, most).unwrap();
        page.messages.iter().map(|message| message.id().to_owned()).collect()
    }

    pub(super) fn dead_letters(&self, subscription: &str, from: u64) -> Result<Vec<crate::DeadLetter>, QueueError> {
        let most = crate::PageSize { messages: 1_000, bytes: GIB };
        self.with(subscription, |of| self.engine.dead_letters(of, from, most)).map(|(letters, _)| letters)
    }

    pub(super) fn dead_ids(&self, subscription: &str) -> Vec<String> {
        let letters = self.dead_letters(subscription, 0).unwrap();
        letters.iter().map(|letter| letter.message.id().to_owned()).collect()
    }
}

impl Drop for Queue {
    fn drop(&mut self) {
        self.engine.close();
        self.writer.take().unwrap().join().unwrap();
    }
}

pub(super) fn delivery_ids(deliveries: &[Delivery]) -> Vec<String> {
    deliveries.iter().map(|delivery| delivery.message.id().to_owned()).collect()
}
