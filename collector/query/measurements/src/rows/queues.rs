//! The rows for queues: the built-in one, RabbitMQ's exporter, and two exporters for Kafka.

use crate::measurement::Measurement::{self, Backlog, DeadLetters, Unsettled};
use crate::source::{Source, Subject};

/// Two minutes are long enough for two checks to see one dead letter.
const NEW_DEAD_LETTERS: &str = concat!(
    "sum by (subscription, topic) (outrigger_queue_dead_lettered_messages_total{$}",
    " - outrigger_queue_dead_lettered_messages_total{$} offset 2m)"
);
const REDELIVERIES_WITHOUT_ACK: &str = concat!(
    "round(sum by (subscription, topic) (increase(outrigger_queue_redelivered_messages_total{$}[1m])))",
    " * (sum by (subscription, topic) (increase(outrigger_queue_done_messages_total{$}[1m])) == bool 0)"
);

pub(super) static SOURCES: &[Source] = &[
    row(Backlog, "outrigger_queue_depth_messages", "subscription")
        .by("topic")
        .computed("max by (subscription, topic) (outrigger_queue_depth_messages{$})"),
    row(Backlog, "rabbitmq_queue_messages_ready", "queue")
        .by("queue")
        .computed(r#"max by (queue, vhost) (rabbitmq_queue_messages_ready{$queue!=""})"#),
    row(Backlog, "kafka_consumergroup_lag", "consumergroup")
        .by("topic")
        .computed("sum by (consumergroup, topic) (kafka_consumergroup_lag{$})"),
    row(Backlog, "kafka_consumer_group_lag_ratio", "group")
        .by("topic")
        .computed("sum by (group, topic) (kafka_consumer_group_lag_ratio{$})"),
    row(DeadLetters, "outrigger_queue_dead_lettered_messages_total", "subscription")
        .by("topic")
        .computed(NEW_DEAD_LETTERS),
    row(Unsettled, "outrigger_queue_redelivered_messages_total", "subscription")
        .by("topic")
        .computed(REDELIVERIES_WITHOUT_ACK),
];

const fn row(measurement: Measurement, metric: &'static str, consumer_label: &'static str) -> Source {
    Source::new(measurement, metric, &[]).of(Subject::Consumer(consumer_label))
}
