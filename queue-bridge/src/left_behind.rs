//! Counts what the embedded queue or the spool holds, and the configured backend is not going to serve.

use crate::config::QueueBridgeConfig;
use basics::{Disk, OsDisk, error_chain};
use queue_backend::QueueBackend;
use queue_broker::SPOOL;
use queue_embedded::EmbeddedQueue;
use queue_engine::{TopicView, read_topics};
use service::{MaintenanceLock, SystemClock};
use std::path::Path;
use std::sync::Arc;

/// The topics in the data directory that the configured backend does not serve.
pub(crate) struct LeftBehind(pub(crate) Vec<TopicView>);

impl LeftBehind {
    /// Reads the directory of the embedded queue, which may be running. Changes nothing in it.
    ///
    /// # Errors
    /// The reason, for people.
    pub(crate) fn read(config: &QueueBridgeConfig, dir: &Path) -> Result<LeftBehind, String> {
        if !dir.join("wal").is_dir() {
            return Ok(LeftBehind(Vec::new()));
        }
        // A container may have no other writable directory.
        let scratch = tempfile::tempdir().or_else(|_| tempfile::tempdir_in(dir)).map_err(|error| error.to_string())?;
        let maintenance = MaintenanceLock::open(dir).map_err(|error| error_chain(&error))?;
        let _no_checkpoint = maintenance.hold();
        let disk: Arc<dyn Disk> = Arc::new(OsDisk);
        let topics = read_topics(&disk, Arc::new(SystemClock::new()), dir, scratch.path());
        Ok(LeftBehind::new(config, topics.map_err(|error| error_chain(&error))?))
    }

    fn new(config: &QueueBridgeConfig, mut topics: Vec<TopicView>) -> LeftBehind {
        let has_broker = config.backend.url.is_some();
        let has_spool = has_broker && config.backend.spool;
        topics.retain(|topic| if topic.name.as_str() == SPOOL { !has_spool } else { has_broker });
        LeftBehind(topics)
    }

    /// Logs what a start leaves behind. `open` is the queue in `dir`, if the start has opened it.
    pub(crate) fn report(config: &QueueBridgeConfig, dir: &Path, open: Option<&EmbeddedQueue>) {
        let open = open.map(|queue| Ok(LeftBehind::new(config, queue.snapshot())));
        let topics = match open.unwrap_or_else(|| LeftBehind::read(config, dir)) {
            Ok(LeftBehind(topics)) => topics,
            Err(error) => return tracing::warn!(error, "cannot count the messages that stay in the embedded queue"),
        };
        let messages: u64 = topics.iter().map(waiting_count).sum();
        let dead_letters: u64 = topics.iter().flat_map(|topic| &topic.subscriptions).map(|view| view.dead).sum();
        if messages + dead_letters > 0 {
            tracing::warn!(
                messages,
                dead_letters,
                "the data directory has messages that are not served with this queue.backend; `outrigger check` lists them"
            );
        }
    }
}

/// The unsettled messages of a topic's subscriptions, or all its messages if it has none.
fn waiting_count(topic: &TopicView) -> u64 {
    if topic.subscriptions.is_empty() {
        topic.messages
    } else {
        topic.subscriptions.iter().map(|view| view.depth).sum()
    }
}
