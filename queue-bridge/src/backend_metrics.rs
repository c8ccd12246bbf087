//! Shows the backend's counts at `/metrics`. The backend counts anyway, so they are read on each scrape.

use crate::backends::Backends;
use crate::metrics::Metric;
use crate::waiters::Waiters;
use basics::{Clock, Timestamp};
use queue_backend::{BackendKind, Capability};
use queue_engine::{SubscriptionView, TopicView};
use service::Registry;
use service::metrics::Samples;
use std::sync::Arc;

/// Shows what the backends count.
pub(crate) fn show(registry: &Registry, backends: Backends, waiters: Arc<Waiters>, clock: Arc<dyn Clock>) {
    registry.source(move |samples| {
        let now = clock.now();
        for topic in backends.serving.snapshot() {
            show_topic(samples, &topic);
            if backends.serving.kind().supports(Capability::TopicSettings) {
                samples.count(&Metric::StoredBytes.def(), &[topic.tenant.as_str(), topic.name.as_str()], topic.bytes);
            }
            if backends.serving.kind() == BackendKind::RabbitMq {
                let labels = [topic.tenant.as_str(), topic.name.as_str()];
                samples.count(&Metric::UnroutedMessages.def(), &labels, topic.messages);
            }
            for subscription in &topic.subscriptions {
                show_subscription(samples, &topic, subscription, now);
            }
        }
        for ((source, reason), loss) in backends.broker.iter().flat_map(|broker| broker.losses().totals()) {
            let labels = [source.as_str(), reason.name()];
            let [total, last] = if reason.is_proof() {
                [Metric::LostMessages, Metric::LastLoss]
            } else {
                [Metric::UnexplainedMessages, Metric::LastUnexplained]
            };
            samples.count(&total.def(), &labels, loss.count);
            samples.count(&last.def(), &labels, loss.noticed_at.since(Timestamp(0)).as_secs());
        }
        let mut show = |metric: Metric, value| samples.count(&metric.def(), &[], value);
        show(Metric::WaitingPulls, waiters.count() as u64);
        if let Some(broker) = &backends.broker {
            show(Metric::BackendConnected, broker.is_connected().into());
            show(Metric::Replicas, broker.replica_count() as u64);
            show(Metric::DelayedMessages, broker.delayed_count());
        }
        if let Some((waiting, refused)) = backends.spool.as_ref().map(|spool| spool.waiting_and_refused()) {
            show(Metric::SpooledMessages, waiting);
            show(Metric::SpoolRefusedMessages, refused);
        }
        if let Some(log) = backends.embedded.as_ref().map(|embedded| embedded.engine().log_stats()) {
            show(Metric::WalUsedBytes, log.used_bytes);
            show(Metric::WalLimitBytes, log.limit_bytes);
            show(Metric::WalSyncs, log.syncs);
            show(Metric::WalFailures, log.failures);
        }
    });
}

fn show_topic(samples: &mut Samples, topic: &TopicView) {
    let labels = [topic.tenant.as_str(), topic.name.as_str()];
    for (metric, value) in [
        (Metric::PublishedMessages, topic.counts.published),
        (Metric::DuplicateMessages, topic.counts.duplicates),
        (Metric::RefusedPublishes, topic.counts.refused),
        (Metric::DroppedMessages, topic.counts.dropped),
        (Metric::DamagedMessages, topic.counts.damaged),
    ] {
        samples.count(&metric.def(), &labels, value);
    }
}

fn show_subscription(samples: &mut Samples, topic: &TopicView, subscription: &SubscriptionView, now: Timestamp) {
    let labels = [topic.tenant.as_str(), topic.name.as_str(), subscription.name.as_str()];
    let counts = &subscription.counts;
    for (metric, value) in [
        (Metric::Depth, subscription.depth),
        (Metric::InFlightMessages, subscription.in_flight),
        (Metric::DeadLetters, subscription.dead),
        (Metric::DeliveredMessages, counts.delivered),
        (Metric::RedeliveredMessages, counts.redelivered),
        (Metric::DoneMessages, counts.done),
        (Metric::DeadLetteredMessages, counts.dead_lettered),
        (Metric::ExpiredMessages, counts.expired),
    ] {
        samples.count(&metric.def(), &labels, value);
    }
    for (reason, value) in
        [("age", counts.dead_expired.age), ("size", counts.dead_expired.size), ("dropped", counts.dead_expired.dropped)]
    {
        let [tenant, topic, subscription] = labels;
        samples.count(&Metric::ExpiredDeadLetters.def(), &[tenant, topic, subscription, reason], value);
    }
    let age = subscription.oldest_at.map_or(0.0, |at| now.since(at).as_secs_f64());
    samples.set(&Metric::OldestAge.def(), &labels, age);
}
