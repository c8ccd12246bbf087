//! What the queue-bridge consumes at a broker, and where it publishes.

use basics::Timestamp;
use queue_engine::NewMessage;

/// What a subscription consumes, or one step of the delay ladder.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Queue {
    /// Its name in the catalogue. [`crate::Installation::source`] gives its name at the broker.
    pub name: String,
    /// The topic that feeds it. A delay step has none, and no dead letters.
    pub topic: Option<String>,
    /// Whether it gets the messages that its topic received while it had no subscription.
    pub takes_backlog: bool,
    /// How many queues of the same name were deleted before it, not counting those that stayed at the broker.
    pub generation: u32,
    /// The group or queue that the subscription has named.
    pub source: Option<String>,
    /// The keys with which it is bound to its topic, if the subscription has named some.
    pub binding_keys: Vec<String>,
    /// Whether the queue-bridge has declared it at a broker that may delete unused queues. It is then always consumed.
    pub is_managed: bool,
    /// When its subscription was created.
    pub created_at: Timestamp,
}

/// Where a message is published, by the name in the catalogue.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Destination {
    /// Every subscription of a topic.
    Topic(String),
    /// One queue.
    Queue(String),
    /// The dead letters of a queue.
    DeadLetters(String),
}

impl Destination {
    /// The name of its topic or queue.
    pub(crate) fn name(&self) -> &str {
        let (Destination::Topic(name) | Destination::Queue(name) | Destination::DeadLetters(name)) = self;
        name
    }
}

/// A message as the broker delivers it, with our headers still among the others.
#[derive(Debug)]
pub struct ReceivedMessage {
    /// What it is acknowledged by. Tags grow in the order of delivery.
    pub tag: u64,
    /// The message; its id is empty if it has none.
    pub message: NewMessage,
    /// When it was published, if the broker knows.
    pub published_at: Option<Timestamp>,
    /// Whether it has returned to its queue so often that a delivery limit might remove it next time.
    pub needs_renewal: bool,
}
