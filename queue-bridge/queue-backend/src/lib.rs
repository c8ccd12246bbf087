//! The seam between the queue-bridge's API and the system that holds the messages: the embedded queue, RabbitMQ or Kafka.
//!
//! Messages, settings and receipts are the types of `queue-engine` on every backend.
//!
//! Always true:
//! - a backend reports a publish as stored only once it is durable there;
//! - what a backend cannot do fails with [`BackendError::Unsupported`], and is listed in [`capabilities`].
//!
//! Start at [`QueueBackend`].

mod backend;
pub mod capabilities;
mod error;
pub mod limits;
mod message_id;
mod pulling;
pub mod trace_headers;
pub mod traces;

pub use backend::{Owner, PullOutcome, QueueBackend, ReplicaAddress, SubscriptionChange, TopicChange, Verdicts};
pub use capabilities::{BackendKind, Capability};
pub use error::BackendError;
pub use message_id::new_id;
pub use pulling::Pull;
