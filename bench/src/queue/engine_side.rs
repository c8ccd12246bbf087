//! The engine of the queue within this process, with the threads that a queue-bridge gives it.

use super::bare_loop::Completion;
use super::{PAYLOAD_BYTES, Speed, keep_outstanding};
use crate::harness::process::process_cpu;
use basics::{Clock, GIB, MemoryBudget, OsDisk, TenantName, Timestamp};
use bytes::Bytes;
use queue_engine::{
    Action, Engine, EngineContext, EngineSettings, Name, NewMessage, PullBatch, PullRequest, QueueError,
    SubscriptionRef, WhenDurable,
};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// How often the engine looks after its files, as in a queue-bridge.
const UPKEEP_INTERVAL: Duration = Duration::from_millis(250);
/// Messages of one pull.
const PULL_MESSAGES: usize = 1_000;
/// Pause of a consumer that found nothing.
const IDLE_PAUSE: Duration = Duration::from_micros(200);

struct RealClock(Instant);

impl Clock for RealClock {
    fn now(&self) -> Timestamp {
        crate::harness::time::now()
    }

    fn monotonic(&self) -> Duration {
        self.0.elapsed()
    }
}

pub(super) struct EngineSide {
    engine: Engine,
    threads: Vec<JoinHandle<()>>,
    /// Dropping it stops the thread that maintains the files.
    stop: SyncSender<()>,
    rounds: AtomicU32,
}

impl EngineSide {
    pub(super) fn open(dir: &Path) -> io::Result<EngineSide> {
        let context = EngineContext {
            disk: Arc::new(OsDisk),
            clock: Arc::new(RealClock(Instant::now())),
            budget: MemoryBudget::new(4 * GIB),
            salt_seed: 7,
            run_id: 1,
            on_ready: Box::new(|_| ()),
        };
        let opened = queue_engine::open(EngineSettings::new(dir), context).map_err(io::Error::other)?;
        let writer = opened.wal_writer;
        let preparer = opened.segment_preparer;
        let maintainer = opened.engine.clone();
        let (stop, stopped) = sync_channel(1);
        let thread = |name: &str| thread::Builder::new().name(name.to_owned());
        let threads = vec![
            thread("queue-writer").spawn(move || writer.run())?,
            thread("queue-preparer").spawn(move || preparer.run())?,
            thread("queue-upkeep").spawn(move || maintain(&maintainer, &stopped))?,
        ];
        Ok(EngineSide { engine: opened.engine, threads, stop, rounds: AtomicU32::new(0) })
    }

    /// Publishes for a round.
    pub(super) fn publishes(&self) -> io::Result<Speed> {
        self.in_new_topic(|topic| keep_outstanding(|done| self.publish(topic, done)))
    }

    /// Publishes for a round while a consumer pulls and settles all of it.
    pub(super) fn cycles(&self) -> io::Result<Speed> {
        self.in_new_topic(|topic| {
            let begun = Instant::now();
            let cpu = process_cpu(std::process::id())?;
            let settled = thread::scope(|scope| {
                let publisher = scope.spawn(|| keep_outstanding(|done| self.publish(topic, done)));
                let settled = self.consume(topic, || publisher.is_finished())?;
                publisher.join().map_err(|_| io::Error::other("the publisher panicked"))??;
                io::Result::Ok(settled)
            })?;
            Ok(Speed::new(settled, begun, process_cpu(std::process::id())?.saturating_sub(cpu)))
        })
    }

    /// Writes what waits, and ends the threads.
    pub(super) fn close(self) -> io::Result<()> {
        drop(self.stop);
        self.engine.close();
        let ended = self.threads.into_iter().try_for_each(JoinHandle::join);
        ended.map_err(|_| io::Error::other("a thread of the queue panicked"))
    }

    /// Works in a topic that is deleted afterwards, so that each round finds the same.
    fn in_new_topic(&self, work: impl FnOnce(&Name) -> io::Result<Speed>) -> io::Result<Speed> {
        let name = format!("round-{}", self.rounds.fetch_add(1, Ordering::Relaxed));
        let topic: Name = name.parse().map_err(io::Error::other)?;
        let speed = work(&topic)?;
        durable(|done| self.engine.delete_topic(&TenantName::default_tenant(), &topic, done))?;
        Ok(speed)
    }

    fn publish(&self, topic: &Name, done: Completion) -> io::Result<()> {
        let message = NewMessage {
            id: "0193e3a1-5f2b-7c3d-8e4f-5a6b7c8d9e0f".to_owned(),
            is_id_idempotent: false,
            ordering_key: None,
            content_type: "application/json".to_owned(),
            headers: Vec::new(),
            payload: Bytes::from(vec![b'x'; PAYLOAD_BYTES]),
            not_before: None,
            expires_at: None,
        };
        let heard = move |outcome: Result<queue_engine::Verdicts, QueueError>| {
            let all = outcome.and_then(|verdicts| verdicts.into_iter().try_for_each(|verdict| verdict.map(|_| ())));
            done(all.map_err(io::Error::other));
        };
        let published = self.engine.publish(&TenantName::default_tenant(), topic, &[message], Box::new(heard));
        published.map_err(io::Error::other)
    }

    /// Pulls and settles until nothing is left and nothing more comes; tells how many there were.
    fn consume(&self, topic: &Name, is_over: impl Fn() -> bool) -> io::Result<u64> {
        let tenant = TenantName::default_tenant();
        let name: Name = "all".parse().map_err(io::Error::other)?;
        let of = SubscriptionRef { tenant: &tenant, topic, subscription: &name };
        let subscription = self.engine.subscribe(of).map_err(io::Error::other)?;
        let mut settled = 0;
        loop {
            let is_last_check = is_over();
            let request = PullRequest { messages_max: PULL_MESSAGES, bytes_max: GIB, lease: None };
            let (sender, receiver) = sync_channel(1);
            let pulled = self.engine.pull(subscription, request, told(sender)).map_err(io::Error::other)?;
            match pulled {
                PullBatch::Messages(deliveries) => {
                    receiver.recv().map_err(io::Error::other)??;
                    settled += deliveries.len() as u64;
                    let actions = deliveries.iter().map(|delivery| (delivery.receipt, Action::Ack)).collect();
                    durable(|done| self.engine.settle(of, actions, done).map(|_| ()))?;
                }
                PullBatch::Unread(group) => self.engine.read(&group).map_err(io::Error::other)?,
                PullBatch::Again => {}
                PullBatch::Nothing { .. } if is_last_check => return Ok(settled),
                PullBatch::Nothing { .. } => thread::sleep(IDLE_PAUSE),
            }
        }
    }
}

fn maintain(engine: &Engine, stopped: &Receiver<()>) {
    while stopped.recv_timeout(UPKEEP_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        if let Err(error) = engine.maintain() {
            eprintln!("a checkpoint of the queue failed and is tried again: {error}");
        }
    }
}

fn told(sender: SyncSender<io::Result<()>>) -> WhenDurable {
    Box::new(move |outcome: Result<(), QueueError>| {
        basics::ignore_error(sender.send(outcome.map_err(io::Error::other)), "the measurement has failed");
    })
}

/// Does something and waits until it is durable.
fn durable(work: impl FnOnce(WhenDurable) -> Result<(), QueueError>) -> io::Result<()> {
    let (sender, receiver) = sync_channel(1);
    work(told(sender)).map_err(io::Error::other)?;
    receiver.recv().map_err(io::Error::other)?
}
