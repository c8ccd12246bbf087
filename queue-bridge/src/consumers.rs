//! Remembers who has pulled from each subscription lately.
//!
//! A consumer has no connection of its own, so it is known by its token, its address and its `User-Agent`. The owner of a
//! subscription keeps its list, in memory.

use crate::limits::{CONSUMER_KEPT, CONSUMER_TEXT_BYTES_MAX, CONSUMERS_MAX};
use basics::Timestamp;
use http::{HeaderMap, header};
use parking_lot::Mutex;
use queue_engine::{SubscriptionId, SubscriptionRef};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::{Caller, Proof};
use std::collections::HashMap;

/// The identity of a consumer.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct ConsumerId {
    /// The name of its token or certificate; empty without one.
    pub name: String,
    /// Its IP address, or that of a load balancer.
    pub address: String,
    /// Its `User-Agent`.
    pub user_agent: String,
}

impl ConsumerId {
    pub(crate) fn new(caller: &Caller, headers: &HeaderMap) -> ConsumerId {
        let agent = headers.get(header::USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default();
        ConsumerId {
            name: if caller.proof == Proof::None { String::new() } else { caller.name.to_string() },
            address: caller.peer.ip().to_string(),
            user_agent: agent[..agent.len().min(CONSUMER_TEXT_BYTES_MAX)].to_owned(),
        }
    }
}

/// The consumers of a subscription.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ConsumerList {
    /// Those that have pulled in the last hour, the latest first. Webhooks and native clients of a broker are not listed.
    pub consumers: Vec<ConsumerBody>,
}

/// One or more processes that look alike.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Consumer")]
pub struct ConsumerBody {
    /// Its identity.
    #[serde(flatten)]
    pub id: ConsumerId,
    /// The time since its last pull began or ended. A pull waits for up to 30 seconds.
    pub idle_ms: u64,
    /// The messages that it has received since it was first listed.
    pub delivered: u64,
}

/// For each subscription and consumer, the time of its last pull and its deliveries.
#[derive(Default)]
pub(crate) struct Consumers(Mutex<HashMap<(SubscriptionId, ConsumerId), Activity>>);

struct Activity {
    last_pull: Timestamp,
    delivered: u64,
}

impl Consumers {
    pub(crate) fn note(&self, key: &(SubscriptionId, ConsumerId), delivered: usize, now: Timestamp) {
        let mut all = self.0.lock();
        if let Some(activity) = all.get_mut(key) {
            activity.last_pull = now;
            activity.delivered += delivered as u64;
            return;
        }
        if all.len() >= CONSUMERS_MAX {
            // Evicting the older half at once keeps this scan rare.
            let mut times: Vec<Timestamp> = all.values().map(|activity| activity.last_pull).collect();
            let (_, median, _) = times.select_nth_unstable(CONSUMERS_MAX / 2);
            all.retain(|_, activity| activity.last_pull > *median);
        }
        all.insert(key.clone(), Activity { last_pull: now, delivered: delivered as u64 });
    }

    pub(crate) fn get(&self, subscription: SubscriptionRef<'_>, now: Timestamp) -> Vec<ConsumerBody> {
        let wanted = subscription.to_id();
        let all = self.0.lock();
        let mut consumers = Vec::new();
        for ((subscription_id, consumer_id), activity) in all.iter() {
            let idle = now.since(activity.last_pull);
            if *subscription_id == wanted && idle < CONSUMER_KEPT {
                let idle_ms = basics::unsigned_millis(idle);
                consumers.push(ConsumerBody { id: consumer_id.clone(), idle_ms, delivered: activity.delivered });
            }
        }
        consumers.sort_by_key(|consumer| consumer.idle_ms);
        consumers
    }
}
