//! One consumer of one queue, from its connection to its end: where the broker's client and the API meet.
//!
//! When a session ends, the broker delivers its messages again. The next session continues their [leases](crate::leases).

use crate::envelope::{Envelope, Sequences};
use crate::limits::{SESSION_BYTES_MAX, SESSION_IDLE};
use crate::queue::{Queue, ReceivedMessage};
use crate::window::{Now, Window};
use basics::{Clock, MemoryBudget, Reservation};
use parking_lot::Mutex;
use queue_engine::{ConsumerSettings, SubscriptionSettings};
use service::Shutdown;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};

/// What all sessions of a replica use.
#[derive(Clone)]
pub(crate) struct SessionContext {
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) sequences: Arc<Sequences>,
    pub(crate) memory: MemoryBudget,
    pub(crate) prefetch: u16,
}

impl SessionContext {
    pub(crate) fn now(&self) -> Now {
        Now { wall: self.clock.now(), steady: self.clock.monotonic() }
    }
}

/// How far a session has come.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Phase {
    Opening,
    Open,
    /// It never opened, for this reason.
    Failed(String),
    /// It has given its messages back.
    Ended,
}

/// The messages that one replica has fetched from a queue.
pub struct Session {
    queue: Queue,
    /// A change of these takes a new session.
    pub(crate) consumer: ConsumerSettings,
    context: SessionContext,
    state: Mutex<State>,
    pub(crate) phase: watch::Sender<Phase>,
    pub(crate) closing: Shutdown,
    /// Wakes one pull.
    pub(crate) ready: Arc<Notify>,
    /// Wakes the task that publishes parcels.
    pub(crate) republishes: Notify,
    /// Wakes the settlements that wait for their parcels.
    pub(crate) moved: Notify,
    acks: Notify,
}

struct State {
    window: Window,
    memory: Option<Reservation>,
    /// The window holds more than it may, or than the budget has room for.
    is_out_of_memory: bool,
    /// The last pull, on the steady clock.
    used_at: Duration,
    is_kept_while_idle: bool,
    is_used: bool,
}

impl Session {
    pub(crate) fn new(queue: Queue, settings: SubscriptionSettings, context: SessionContext) -> Session {
        let consumer = settings.consumer.clone();
        // Tags start again in each session. The random id keeps an old receipt from settling another message.
        let mut window = Window::new(service::clock::random_u64(), queue.clone(), settings);
        window.leased_max = consumer.in_flight_max.unwrap_or(context.prefetch).into();
        let memory = context.memory.fair_share().try_reserve(0);
        let used_at = context.clock.monotonic();
        Session {
            queue,
            consumer,
            context,
            state: Mutex::new(State {
                window,
                memory,
                is_out_of_memory: false,
                used_at,
                is_kept_while_idle: false,
                is_used: false,
            }),
            phase: watch::Sender::new(Phase::Opening),
            closing: Shutdown::new(),
            ready: Arc::default(),
            republishes: Notify::new(),
            moved: Notify::new(),
            acks: Notify::new(),
        }
    }

    /// The queue that it consumes.
    pub fn queue(&self) -> &Queue {
        &self.queue
    }

    /// How many unacknowledged messages it may hold.
    pub fn prefetch(&self) -> u16 {
        self.context.prefetch.max(self.consumer.in_flight_max.unwrap_or(0))
    }

    /// How many bytes of them it may hold.
    pub fn bytes_max(&self) -> u64 {
        // A subscription may take half of the budget, but a delay step only a sixteenth. Several of the nine steps can
        // be full at once, and for hours.
        let share = if self.queue.topic.is_some() { 2 } else { 16 };
        self.consumer.in_flight_bytes_max.unwrap_or(SESSION_BYTES_MAX).min(self.context.memory.limit_bytes() / share)
    }

    /// Reports that the consumer runs, so that an empty window means an empty queue.
    pub fn opened(&self) {
        self.phase.send_if_modified(|phase| {
            let was_opening = *phase == Phase::Opening;
            if was_opening {
                *phase = Phase::Open;
            }
            was_opening
        });
    }

    /// Keeps it open without pulls for as long as it holds messages, because the broker drops those that come back too often.
    pub fn keep_while_idle(&self) {
        self.state.lock().is_kept_while_idle = true;
    }

    /// Hands over messages from the broker, in order.
    pub fn deliver(&self, batch: Vec<ReceivedMessage>) {
        let now = self.context.clock.now();
        let batch: Vec<_> = batch
            .into_iter()
            .map(|received| {
                (received.tag, received.needs_renewal, Envelope::open(received, &self.context.sequences, now))
            })
            .collect();
        self.change(|window, now| {
            for (tag, needs_renewal, (message, envelope)) in batch {
                window.add(tag, message, envelope, now);
                if needs_renewal {
                    window.renew(tag, now);
                }
            }
        });
    }

    /// How many messages it holds.
    pub fn held_count(&self) -> usize {
        self.state.lock().window.len()
    }

    /// Tells whether a pull would get a message.
    pub fn has_ready(&self) -> bool {
        self.state.lock().window.has_ready()
    }

    /// Tells whether it must not be given more messages for lack of memory. It always has room for one.
    pub fn is_out_of_memory(&self) -> bool {
        self.state.lock().is_out_of_memory
    }

    /// Waits until there are tags to acknowledge. Cancel safe.
    pub async fn acks_due(&self) {
        self.acks.notified().await;
    }

    /// Takes the tags of the messages to acknowledge at the broker.
    pub fn take_acks(&self) -> Vec<u64> {
        self.state.lock().window.take_acks()
    }

    /// Waits until the consumer has to send its last acknowledgements and end. Cancel safe.
    pub async fn closed(&self) {
        self.closing.requested().await;
    }

    /// Stops leasing and settling. A consumer that fails calls it before it takes time to leave the broker.
    pub fn close(&self) {
        self.closing.request();
    }

    /// Changes the window, and wakes the tasks for which it then has work.
    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut Window, Now) -> T) -> T {
        let now = self.context.now();
        let mut state = self.state.lock();
        let republish_before = state.window.next_republish();
        let timer_before = state.window.next_timer();
        let result = change(&mut state.window, now);
        let bytes = state.window.bytes();
        // The messages are already in memory, so a failed reservation refuses nothing and only stops further fetching.
        // An empty session never counts as full, so even a message larger than the budget gets through.
        let is_reserved = state.memory.as_mut().is_some_and(|memory| {
            memory.shrink_to(bytes);
            memory.try_grow_to(bytes)
        });
        state.is_out_of_memory = bytes > 0 && (!is_reserved || bytes >= self.bytes_max());
        let window = &state.window;
        // One waiting pull is woken at a time, and its own change wakes the next if messages remain. A pull sleeps
        // until the first timer that it saw, so an earlier timer must wake it too.
        if window.has_ready() || is_earlier(window.next_timer(), timer_before) {
            self.ready.notify_one();
        }
        if is_earlier(window.next_republish(), republish_before) {
            self.republishes.notify_one();
        }
        if window.has_acks() {
            self.acks.notify_one();
        }
        result
    }

    pub(crate) fn read<T>(&self, read: impl FnOnce(&Window, Now) -> T) -> T {
        read(&self.state.lock().window, self.context.now())
    }

    /// Tells whether it has had a pull or a settlement.
    pub fn is_used(&self) -> bool {
        self.state.lock().is_used
    }

    /// Notes a settlement. Only pulls keep a session from becoming idle.
    pub(crate) fn mark_used(&self) {
        self.state.lock().is_used = true;
    }

    /// Notes a pull.
    pub(crate) fn touch(&self) {
        let mut state = self.state.lock();
        state.used_at = self.context.clock.monotonic();
        state.is_used = true;
    }

    /// Tells whether it has had no pull for long, and loses nothing by closing.
    pub(crate) fn is_idle(&self) -> bool {
        let now = self.context.clock.monotonic();
        let state = self.state.lock();
        // Closing returns the messages to the broker. A queue that another program declared may count that towards a
        // delivery limit, so its session closes only when it is empty.
        let may_return = if state.is_kept_while_idle { state.window.len() == 0 } else { state.window.is_untouched() };
        may_return && !self.queue.is_managed && now.saturating_sub(state.used_at) > SESSION_IDLE
    }

    /// Waits until it has given its messages back, or failed.
    pub(crate) async fn ended(&self) {
        let mut phase = self.phase.subscribe();
        let ended = phase.wait_for(|phase| matches!(phase, Phase::Failed(_) | Phase::Ended)).await;
        basics::ignore_error(ended, "the sender outlives this call");
    }
}

/// Whether a timer is newly set, or fires sooner than it did.
fn is_earlier(next: Option<Duration>, before: Option<Duration>) -> bool {
    next.is_some_and(|at| before.is_none_or(|was| at < was))
}
