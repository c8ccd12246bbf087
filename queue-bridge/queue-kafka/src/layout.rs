//! The topics that an installation keeps for itself, and their settings.

use queue_broker::{Installation, Log, Queue, Workload, delay_queues};

/// The replicas of a new topic, if the cluster is large enough.
pub(crate) const REPLICAS: usize = 3;

/// What a topic is for, which decides its settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A publisher's topic, with the broker's defaults.
    #[cfg_attr(not(feature = "client"), expect(dead_code, reason = "only the client creates such topics"))]
    Messages,
    /// Retries and delayed messages, which are kept for 30 days.
    Waiting,
    /// Dead letters and the catalogue, which are kept until their keys are written again.
    Compacted,
    /// Announcements, which are kept for an hour.
    Announcements,
}

impl Purpose {
    /// Its settings, apart from the size of messages. The first is essential.
    pub(crate) fn settings(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Purpose::Messages => &[],
            Purpose::Waiting => {
                &[("cleanup.policy", "delete"), ("retention.ms", "2592000000"), ("retention.bytes", "-1")]
            }
            Purpose::Compacted => &[("cleanup.policy", "compact")],
            Purpose::Announcements => {
                &[("cleanup.policy", "delete"), ("retention.ms", "3600000"), ("segment.ms", "14400000")]
            }
        }
    }

    /// Whether it has to take every message that a publisher's topic took.
    pub(crate) fn holds_copies(self) -> bool {
        matches!(self, Purpose::Waiting | Purpose::Compacted)
    }
}

/// The topic that holds the messages for one queue alone: a subscription's retries, or a delay step.
pub(crate) fn waiting_topic(installation: &Installation, queue: &str) -> String {
    installation.delay_step(queue).unwrap_or_else(|| installation.internal("retry", queue))
}

pub(crate) fn dead_topic(installation: &Installation, queue: &str) -> String {
    installation.internal("dead", queue)
}

/// The internal topics of one queue.
pub(crate) fn queue_topics(installation: &Installation, queue: &Queue) -> Vec<(String, Purpose)> {
    let mut topics = vec![(waiting_topic(installation, &queue.name), Purpose::Waiting)];
    if queue.topic.is_some() {
        topics.push((dead_topic(installation, &queue.name), Purpose::Compacted));
    }
    topics
}

/// All internal topics that a workload can need.
pub(crate) fn internal_topics(installation: &Installation, workload: &Workload) -> Vec<(String, Purpose)> {
    let mut topics = vec![
        (Log::Catalogue.name(installation), Purpose::Compacted),
        (Log::Replicas.name(installation), Purpose::Announcements),
    ];
    for queue in delay_queues().chain(workload.queues.iter().cloned()) {
        topics.extend(queue_topics(installation, &queue));
    }
    topics
}
