//! What each backend can do. Refusals quote this table, and the one in docs/reference/queue.md is generated from it.
//!
//! Start at [`BackendKind::support`].

use Support::{No, Yes};

/// The system that holds the messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BackendKind {
    /// The queue within the process.
    Embedded,
    /// RabbitMQ, with quorum queues.
    RabbitMq,
    /// Kafka, with consumer groups.
    Kafka,
}

/// A feature in which backends differ. All of them have leases, retries, delays, expiry, ordering keys, limits on messages in
/// flight, filters, webhooks, dead letters and traces.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Capability {
    /// More than one queue-bridge serves the same topics.
    Replicas,
    /// Programs without the HTTP API use the same topics.
    NativeClients,
    /// A repeated publish is one message.
    IdempotencyKeys,
    /// A subscription gets messages that were published before it existed, although its topic had other subscriptions.
    EarlierMessages,
    /// A subscription starts at a time, or moves.
    Seeking,
    /// A sequence names a place in a topic.
    SequencePositions,
    /// A topic is read without a subscription.
    Browsing,
    /// The unsettled messages of a subscription are listed.
    Peeking,
    /// All of them are dropped.
    Purging,
    /// `retention_ms`, `max_bytes` and `overflow`.
    TopicSettings,
    /// `dead_letter_retention_ms` and `dead_letter_max_bytes`.
    DeadLetterLimits,
    /// `group`.
    NamedGroups,
    /// `queue` and `binding_keys`.
    NamedQueues,
    /// A topic or subscription is removed from the API, and stays at the broker.
    Forgetting,
}

/// Whether a backend has a capability.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Support {
    /// It has; the text adds details.
    Yes(&'static str),
    /// It has not; the text names the alternative.
    No(&'static str),
}

impl Support {
    /// The details or the alternative.
    pub fn note(self) -> &'static str {
        let (Yes(note) | No(note)) = self;
        note
    }
}

impl Capability {
    /// All, in the order of the table.
    pub const ALL: [Capability; 14] = [
        Capability::Replicas,
        Capability::NativeClients,
        Capability::IdempotencyKeys,
        Capability::EarlierMessages,
        Capability::Seeking,
        Capability::SequencePositions,
        Capability::Browsing,
        Capability::Peeking,
        Capability::Purging,
        Capability::TopicSettings,
        Capability::DeadLetterLimits,
        Capability::NamedGroups,
        Capability::NamedQueues,
        Capability::Forgetting,
    ];

    /// Its name in the table and in errors.
    pub fn name(self) -> &'static str {
        match self {
            Capability::Replicas => "several replicas",
            Capability::NativeClients => "native clients",
            Capability::IdempotencyKeys => "idempotency keys",
            Capability::EarlierMessages => "earlier messages for a further subscription",
            Capability::Seeking => "seeking",
            Capability::SequencePositions => "seeking to a sequence",
            Capability::Browsing => "browsing a topic",
            Capability::Peeking => "listing waiting messages",
            Capability::Purging => "purging",
            Capability::TopicSettings => "topic settings",
            Capability::DeadLetterLimits => "dead letter limits",
            Capability::NamedGroups => "`group`",
            Capability::NamedQueues => "`queue` and `binding_keys`",
            Capability::Forgetting => "deleting with `forget`",
        }
    }
}

impl BackendKind {
    /// All, in the order of the table.
    pub const ALL: [BackendKind; 3] = [BackendKind::Embedded, BackendKind::RabbitMq, BackendKind::Kafka];

    /// Its name in the table and in errors.
    pub fn name(self) -> &'static str {
        match self {
            BackendKind::Embedded => "the embedded queue",
            BackendKind::RabbitMq => "RabbitMQ",
            BackendKind::Kafka => "Kafka",
        }
    }

    /// Tells whether it has a capability.
    pub fn supports(self, capability: Capability) -> bool {
        matches!(self.support(capability), Yes(_))
    }

    /// Whether it has a capability, with the details or the alternative.
    pub fn support(self, capability: Capability) -> Support {
        use {BackendKind::*, Capability::*};
        match (self, capability) {
            (Embedded, Replicas) => No("use a broker"),
            (Embedded, NativeClients | NamedGroups | NamedQueues) => No("use a broker"),
            (Embedded, Forgetting) => No("omit the parameter"),
            (RabbitMq | Kafka, Forgetting) | (Kafka, NamedGroups) | (RabbitMq, NamedQueues) => Yes(""),
            (RabbitMq, NamedGroups) => No("use `queue`"),
            (Kafka, NamedQueues) => No("use `group` and `filter`"),
            (Embedded, _) | (RabbitMq | Kafka, Replicas | NativeClients) | (Kafka, Seeking) => Yes(""),
            (RabbitMq | Kafka, IdempotencyKeys) => {
                Yes("at the replica that has confirmed the first publish, until it restarts")
            }
            (RabbitMq, EarlierMessages) => {
                No("only the first subscription gets them, so declare the others before you publish")
            }
            (Kafka, EarlierMessages) => Yes("within the topic's `retention.ms`"),
            (RabbitMq, Seeking | SequencePositions) => No("a queue forgets settled messages, so publish them again"),
            (Kafka, SequencePositions) => No("use a time, `earliest` or `latest`"),
            (RabbitMq | Kafka, Browsing) => No("pull from a subscription of your own"),
            (RabbitMq | Kafka, Peeking) => {
                Yes("only those that the queue-bridge has fetched for consumers of the HTTP API")
            }
            (RabbitMq, Purging) => Yes("delayed messages, retries and messages held by native consumers are kept"),
            (Kafka, Purging) => Yes("delayed messages and retries still arrive when they are due"),
            (RabbitMq, TopicSettings) => No("set a policy on the queues"),
            (Kafka, TopicSettings) => No("set `retention.ms` and `retention.bytes` at the broker"),
            (RabbitMq, DeadLetterLimits) => No("dead letters stay for 30 days, or for the `max-age` of a policy"),
            (Kafka, DeadLetterLimits) => No("dead letters stay until you redrive or delete them"),
        }
    }
}

/// The table in Markdown.
pub fn table() -> String {
    let names = BackendKind::ALL.map(BackendKind::name).join(" | ");
    let mut text = format!("| | {names} |\n|---|{}\n", "---|".repeat(BackendKind::ALL.len()));
    for capability in Capability::ALL {
        let cells = BackendKind::ALL.map(|backend| table_cell(backend.support(capability))).join(" | ");
        text.push_str(&format!("| {} | {cells} |\n", capability.name()));
    }
    text
}

/// Formats a backend's support for a capability as Markdown.
fn table_cell(support: Support) -> String {
    match support {
        Yes("") => "yes".to_owned(),
        Yes(note) => format!("yes: {note}"),
        No(note) => format!("**no**: {note}"),
    }
}

#[cfg(test)]
mod tests;
