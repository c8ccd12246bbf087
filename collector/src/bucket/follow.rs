//! Connects the follower to the stores and to the API.

use super::OpenBucket;
use super::deletes::PeerInboxes;
use crate::components::Components;
use api::{BucketCollectors, OtherCollector};
use replication::{Follower, FollowerResources};
use service::Environment;
use std::sync::Arc;

/// The follower, as the API asks it.
struct FollowedCollectors {
    own_name: Option<Arc<str>>,
    follower: Arc<Follower>,
}

/// Creates the follower of a process, which is read-only unless it has a name. Nothing is read until [`Follower::run`].
pub(crate) fn connect(
    open: &OpenBucket,
    own_name: Option<Arc<str>>,
    components: &mut Components,
    environment: &Environment,
) -> Arc<Follower> {
    let follower = Follower::new(FollowerResources {
        bucket: open.bucket.clone(),
        cache: open.cache.clone(),
        own_name: own_name.clone(),
        records: components.signals().map(|of| (of.ingest.clone(), of.store.clone())),
        metrics: components.metrics.history.clone(),
        missing: components.missing.clone(),
        memory_bytes: environment.budget.limit_bytes(),
        clock: environment.clock.clone(),
    });
    let (clock, is_read_only) = (environment.clock.clone(), own_name.is_none());
    components.api.configure(|state| {
        state.query.peers = Some(Arc::new(PeerInboxes { follower: follower.clone(), clock, is_read_only }));
        state.collectors = Some(Arc::new(FollowedCollectors { own_name, follower: follower.clone() }));
    });
    crate::metrics::show_follower(&environment.registry, follower.clone());
    follower
}

impl BucketCollectors for FollowedCollectors {
    fn own_name(&self) -> Option<Arc<str>> {
        self.own_name.clone()
    }

    fn others(&self) -> Vec<OtherCollector> {
        let others = self.follower.peers().into_iter().map(|peer| OtherCollector {
            name: peer.name,
            state: peer.state.name(),
            heard_at: peer.heard_at,
            is_missing: peer.missing.is_some(),
            problem: peer.problem,
        });
        others.collect()
    }
}
