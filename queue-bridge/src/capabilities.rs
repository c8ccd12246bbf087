//! What the embedded queue and RabbitMQ each do: the table in docs/queue-bridge.md is written from here.
//!
//! A topic stands before every broker, so what a broker lacks is mostly done in the topic. What neither does is named here too.
//!
//! Start at [`table`].

/// Something that messaging systems may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Capability {
    /// A yes comes after the disk has the message.
    DurableYes,
    /// Messages leave in the order in which they came.
    Order,
    /// One message of a key at a time.
    OrderingKey,
    /// Not before a time.
    Delay,
    /// Not after a time.
    Expiry,
    /// A repeated publish is one message.
    IdempotencyKey,
    /// Only some messages of a topic.
    Filter,
    /// Leases, attempts, and pauses between them.
    Retries,
    /// What became undeliverable is kept with its reason.
    DeadLetters,
    /// Messages once more.
    Replay,
    /// Some messages before others.
    Priority,
    /// Where a message goes, by patterns of its routing key or by its headers.
    Bindings,
    /// Several messages, or none.
    Transactions,
}

/// Who does it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Manner {
    /// The backend, with what is to be known about it.
    Itself(&'static str),
    /// Outrigger, in this way.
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
        Capability::DurableYes,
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
            Capability::DurableYes => "a yes is durable",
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

    /// Who does it for this backend.
    pub fn manner(self, capability: Capability) -> Manner {
        match self {
            Backend::Embedded => embedded(capability),
            Backend::RabbitMq => rabbitmq(capability),
        }
    }
}

fn embedded(capability: Capability) -> Manner {
    match capability {
        Capability::DurableYes
        | Capability::Order
        | Capability::OrderingKey
        | Capability::Delay
        | Capability::Expiry
        | Capability::IdempotencyKey
        | Capability::Filter
        | Capability::Retries
        | Capability::DeadLetters
        | Capability::Replay => Manner::Itself(""),
        Capability::Priority => Manner::Refused("use a topic for each priority"),
        Capability::Bindings => Manner::Refused("use a subscription with a filter"),
        Capability::Transactions => Manner::Refused("each message of a batch has its own result"),
    }
}

fn rabbitmq(capability: Capability) -> Manner {
    match capability {
        Capability::DurableYes => Manner::Itself("quorum queues and confirms"),
        Capability::Order => Manner::Itself("a lost connection can double messages"),
        Capability::OrderingKey => {
            Manner::Emulated("the next message of a key leaves after the broker confirmed the last")
        }
        Capability::Delay => Manner::Emulated("the message waits in the topic"),
        Capability::Expiry => Manner::Itself("the remaining time becomes `expiration`"),
        Capability::IdempotencyKey => Manner::Emulated("the topic stores a repeated message once"),
        Capability::Filter => Manner::Emulated("set it on the subscription of the route"),
        Capability::Retries => Manner::Emulated("consume the queue into a topic"),
        Capability::DeadLetters => Manner::Emulated("unroutable messages stay with the subscription of the route"),
        Capability::Replay => Manner::Emulated("seek the subscription of the route"),
        Capability::Priority => {
            Manner::Itself("`amqp-priority` becomes the property, which classic queues with `x-max-priority` obey")
        }
        Capability::Bindings => Manner::Itself("you make them; Outrigger never does"),
        Capability::Transactions => Manner::Refused("each message is confirmed alone"),
    }
}

impl Manner {
    fn text(self) -> String {
        let (word, note) = match self {
            Manner::Itself(note) => ("itself", note),
            Manner::Emulated(note) => ("by emulation", note),
            Manner::Refused(note) => ("refused", note),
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
