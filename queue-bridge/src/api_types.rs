//! The responses of the HTTP API that the CLI deserializes.
//!
//! Type parameters let the server write data without copying it, and a client keep it as raw JSON.

pub use crate::backlog::{Backlog, UnsettledBody};
pub use crate::consumers::{ConsumerBody, ConsumerId, ConsumerList};
pub use crate::dead_letters::{Changed, DeadLetterBody, DeadLetters};
pub use crate::message_json::MessageFields;
pub use crate::publish::Stored;
pub use crate::pull::{Deliveries, DeliveryBody};
pub use crate::settle::{ResultBody, Results};
pub use crate::subscription_json::SubscriptionBody;
pub use crate::topics::{Messages, TopicBody, Topics};
