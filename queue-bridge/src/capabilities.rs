//! The capabilities of the embedded queue and of RabbitMQ. The table in docs/reference/queue.md is generated from this.
//!
//! Every broker sits behind a topic, so the topic emulates most of what a broker lacks. Unsupported features are listed
//! too.
//!
//! Start at [`table`].

/// A feature of messaging systems.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Capability {
    /// A publish is acknowledged only after the message is on disk.
    DurableAck,
    /// Messages are delivered in the order of their arrival.
    Order,
    /// One message per key is in flight at a time.
    OrderingKey,
    /// Delivery starts at a given time.
    Delay,
    /// Delivery ends at a given time.
    Expiry,
    /// A repeated publish is one message.
    IdempotencyKey,
    /// A subscription receives only some messages of a topic.
    Filter,
    /// Leases, attempts, and pauses between them.
    Retries,
    /// Undeliverable messages are kept with their reason.
    DeadLetters,
    /// Settled messages can be delivered again.
    Replay,
    /// Some messages are delivered before others.
    Priority,
    /// Routing by routing-key patterns or by headers.
    Bindings,
    /// Several messages are published atomically.
    Transactions,
}

/// How a capability is provided.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Manner {
    /// By the backend; the text adds details.
    Native(&'static str),
    /// By Outrigger; the text says how.
    Emulated(&'static str),
    /// Not supported; the text names the alternative.
    Refused(&'static str),
}

/// Where messages are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Backend {
    /// The queue within the process.
    Embedded,
    /// A broker behind a topic.
    RabbitMq,
}

impl Capability {
    /// All, in the order of the table.
    pub const ALL: [Capability; 13] = [
        Capability::DurableAck,
        Capability::Order,
        Capability::OrderingKey,
        Capability::Delay,
        Capability::Expiry,
        Capability::IdempotencyKey,
        Capability::Filter,
        Capability::Retries,
        Capability::DeadLetters,
        Capability::Replay,
        Capability::Priority,
        Capability::Bindings,
        Capability::Transactions,
    ];

    /// Its name in the table.
    pub fn name(self) -> &'static str {
        match self {
            Capability::DurableAck => "an acknowledged publish is durable",
            Capability::Order => "order",
            Capability::OrderingKey => "one message of a key at a time",
            Capability::Delay => "delay",
            Capability::Expiry => "expiry",
            Capability::IdempotencyKey => "idempotency key",
            Capability::Filter => "filter",
            Capability::Retries => "leases and retries",
            Capability::DeadLetters => "dead letters",
            Capability::Replay => "replay",
            Capability::Priority => "priority",
            Capability::Bindings => "exchanges and bindings",
            Capability::Transactions => "transactions",
        }
    }
}

impl Backend {
    /// All, in the order of the table.
    pub const ALL: [Backend; 2] = [Backend::Embedded, Backend::RabbitMq];

    /// Its name in the table.
    pub fn name(self) -> &'static str {
        match self {
            Backend::Embedded => "embedded queue",
            Backend::RabbitMq => "RabbitMQ",
        }
    }

    /// How a capability is provided for this backend.
    pub fn manner(self, capability: Capability) -> Manner {
        match self {
            Backend::Embedded => embedded(capability),
            Backend::RabbitMq => rabbitmq(capability),
        }
    }
}

fn embedded(capability: Capability) -> Manner {
    match capability {
        Capability::DurableAck
        | Capability::Order
        | Capability::OrderingKey
        | Capability::Delay
        | Capability::Expiry
        | Capability::IdempotencyKey
        | Capability::Filter
        | Capability::Retries
        | Capability::DeadLetters
        | Capability::Replay => Manner::Native(""),
        Capability::Priority => Manner::Refused("use a topic for each priority"),
        Capability::Bindings => Manner::Refused("use a subscription with a filter"),
        Capability::Transactions => Manner::Refused("each message of a batch has its own result"),
    }
}

fn rabbitmq(capability: Capability) -> Manner {
    match capability {
        Capability::DurableAck => Manner::Native("quorum queues and confirms"),
        Capability::Order => Manner::Native("a lost connection can duplicate messages"),
        Capability::OrderingKey => {
            Manner::Emulated("one message of a key is forwarded at a time, and the key travels as a header")
        }
        Capability::Delay => Manner::Emulated("the message waits in the topic"),
        Capability::Expiry => Manner::Native("the remaining time becomes `expiration`"),
        Capability::IdempotencyKey => Manner::Emulated("the topic stores a repeated message once"),
        Capability::Filter => Manner::Emulated("set it on the subscription of the route"),
        Capability::Retries => Manner::Emulated("consume the queue into a topic"),
        Capability::DeadLetters => Manner::Emulated("unroutable messages stay with the subscription of the route"),
        Capability::Replay => Manner::Emulated("seek the subscription of the route"),
        Capability::Priority => {
            Manner::Native("`amqp-priority` becomes the property, which classic queues with `x-max-priority` obey")
        }
        Capability::Bindings => Manner::Native("you make them; Outrigger never does"),
        Capability::Transactions => Manner::Refused("each message is confirmed alone"),
    }
}

impl Manner {
    fn text(self) -> String {
        let (word, note) = match self {
            Manner::Native(note) => ("native", note),
            Manner::Emulated(note) => ("emulated", note),
            Manner::Refused(note) => ("not supported", note),
        };
        if note.is_empty() { word.to_owned() } else { format!("{word}: {note}") }
    }
}

/// The table in Markdown.
pub fn table() -> String {
    let names = Backend::ALL.map(Backend::name).join(" | ");
    let mut text = format!("| | {names} |\n|---|{}\n", "---|".repeat(Backend::ALL.len()));
    for capability in Capability::ALL {
        let cells = Backend::ALL.map(|backend| backend.manner(capability).text()).join(" | ");
        text.push_str(&format!("| {} | {cells} |\n", capability.name()));
    }
    text
}

#[cfg(test)]
mod tests;
