//! The topic and the subscription that the name of a queue stands for.
//!
//! | queue | topic | subscription |
//! |---|---|---|
//! | `orders`, `orders.fifo` | `orders` | `default` |
//! | `orders.billing` | `orders` | `billing` |
//! | `shop.orders.default` | `shop.orders` | `default` |
//!
//! Always true: a name means the same for sending and receiving, whatever topics exist.

use super::error::{SqsError, required};
use crate::target::TOPICS;
use queue_engine::Name;

/// The account in URLs and ARNs. The token decides the tenant.
pub(super) const ACCOUNT: &str = "000000000000";
/// The subscription of a queue whose name has no dot.
pub(super) const DEFAULT_SUBSCRIPTION: &str = "default";
/// It switches clients to their FIFO mode, and is no part of the topic's name.
const FIFO_SUFFIX: &str = ".fifo";

/// The name of a queue.
#[derive(Debug, Clone)]
pub(super) struct QueueName {
    /// As the caller wrote it.
    pub(super) text: String,
    pub(super) topic: Name,
    pub(super) subscription: Name,
    pub(super) is_fifo: bool,
}

impl QueueName {
    pub(super) fn parse(text: String) -> Result<QueueName, SqsError> {
        let name = text.strip_suffix(FIFO_SUFFIX).unwrap_or(&text);
        let (topic, subscription) = name.rsplit_once('.').unwrap_or((name, DEFAULT_SUBSCRIPTION));
        let checked = |name: &str| name.parse::<Name>().map_err(|error| SqsError::invalid(error.to_string()));
        let topic = checked(topic)?;
        let subscription = checked(subscription)?;
        let is_fifo = name.len() < text.len();
        Ok(QueueName { text, topic, subscription, is_fifo })
    }

    /// Reads the parameter `QueueUrl`, of which only the last segment counts.
    pub(super) fn from_url(url: Option<String>) -> Result<QueueName, SqsError> {
        let url = required(url, "QueueUrl")?;
        QueueName::parse(url.trim_end_matches('/').rsplit('/').next().unwrap_or_default().to_owned())
    }

    /// The shortest name for a subscription; `None` if no name leads to it.
    pub(super) fn text_for(topic: &str, subscription: &str) -> Option<String> {
        if subscription == DEFAULT_SUBSCRIPTION && !topic.contains('.') {
            return Some(topic.to_owned());
        }
        let name = format!("{topic}.{subscription}");
        (!subscription.contains('.') && !name.ends_with(FIFO_SUFFIX)).then_some(name)
    }

    /// Whether it exists as soon as its topic does. A subscription that nobody reads would keep every message of a publisher.
    pub(super) fn is_default(&self) -> bool {
        self.subscription.as_str() == DEFAULT_SUBSCRIPTION
    }

    /// Its name without the suffix of a FIFO queue.
    pub(super) fn stem(&self) -> &str {
        self.text.strip_suffix(FIFO_SUFFIX).unwrap_or(&self.text)
    }

    pub(super) fn topic_path(&self) -> String {
        format!("{TOPICS}{}", self.topic)
    }

    /// The path of its subscription in the API, followed by `rest`.
    pub(super) fn subscription_path(&self, rest: &str) -> String {
        format!("{TOPICS}{}/subscriptions/{}{rest}", self.topic, self.subscription)
    }
}
