//! Sends deletes to the collectors that own the data, and applies those that others send.

use crate::components::Components;
use api_core::peers::{PeerDelete, PeerDeleteResult, Peers};
use basics::{Clock, ErrorClass, TenantName, error_chain};
use bucket::Bucket;
use engine::Peer;
use replication::format::{DeleteRequest, Deleted};
use replication::{DeleteSeries, Folder, Follower, InboxError, Inboxes, PeerState};
use service::Shutdown;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

/// How often the publisher is polled to see whether it has reached the bucket.
const PUBLISHER_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The inboxes of the other collectors, as the API uses them.
pub(super) struct PeerInboxes {
    pub(super) follower: Arc<Follower>,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) is_read_only: bool,
}

impl Peers for PeerInboxes {
    fn is_read_only(&self) -> bool {
        self.is_read_only
    }

    fn delete(
        &self,
        tenant: TenantName,
        deletes: Vec<(Arc<Peer>, PeerDelete)>,
    ) -> Pin<Box<dyn Future<Output = PeerDeleteResult> + Send + '_>> {
        Box::pin(async move {
            let (inboxes, requested_at, mut sent) = (self.follower.inboxes(), self.clock.now(), Vec::new());
            for (peer, delete) in deletes {
                let deleted = match delete {
                    PeerDelete::Records { signal, sequences, times } => Deleted::Records { signal, sequences, times },
                    PeerDelete::Series { selectors, range_ms, hashes } => {
                        Deleted::Series { selectors, range_ms, hashes }
                    }
                };
                let request = DeleteRequest { owner: peer.id, requested_at, tenant: tenant.clone(), deleted };
                let number = inboxes.send(&peer.name, request).await.map_err(|error| refusal(&peer.name, &error))?;
                sent.push((peer.name.clone(), number));
            }
            let mut running = self.follower.peers();
            running.retain(|peer| !matches!(peer.state, PeerState::Stopped | PeerState::Silent));
            let mut awaited = sent.clone();
            awaited.retain(|(name, _)| running.iter().any(|peer| peer.name == *name));
            inboxes.wait_until_applied(&awaited).await;
            sent.retain(|(name, number)| !inboxes.is_applied(name, *number));
            Ok(sent.into_iter().map(|(name, _)| name).collect())
        })
    }
}

/// What the caller is told. Errors of the bucket contain its address, so only the log has them.
fn refusal(collector: &str, error: &InboxError) -> (ErrorClass, String) {
    if matches!(error, InboxError::Gone(_) | InboxError::Full(_)) {
        return (error.class(), error.to_string());
    }
    tracing::warn!(collector, error = error_chain(error), "a delete could not be sent to its owner");
    (error.class(), format!("cannot write the delete request for collector {collector} to the bucket"))
}

/// Applies the deletes that others send to the own collector, or to an adopted one.
pub(crate) fn apply(
    bucket: &Bucket,
    folder: &Folder,
    components: &Components,
    until: Shutdown,
) -> impl Future<Output = ()> + use<> {
    // An adopted collector numbers its tenants in its own way, so the inboxes of the follower do not fit.
    let inboxes = Inboxes::new(bucket.clone(), components.logs.ingest.tenants().clone());
    let (folder, publisher, api) = (folder.clone(), components.publisher.clone(), components.api.clone());
    let stores = components.signals().map(|of| of.store.clone());
    let delete_series: Box<DeleteSeries> = Box::new(move |tenant, selectors, range_ms, hashes| {
        let api = api.clone();
        Box::pin(async move { api.delete_series_for_peer(&tenant, selectors, range_ms, hashes).await })
    });
    let work = async move {
        let Some(publisher) = publisher else { return };
        let inbox_next = loop {
            match publisher.inbox_next() {
                Some(next) => break next,
                None => tokio::time::sleep(PUBLISHER_POLL_INTERVAL).await,
            }
        };
        // Before the first poll, which then hides what was deleted while this collector was away.
        inboxes.follow(&folder, None, &stores, inbox_next);
        let applied = |next| publisher.note_inbox_applied(next);
        tokio::join!(inboxes.watch(), inboxes.apply(&folder, &stores, inbox_next, &*delete_series, &applied));
    };
    async move {
        tokio::select! {
            () = work => {}
            () = until.requested() => {}
        }
    }
}
