//! The three stores that hold the data of another collector in this process. The functions here take processor time or wait
//! for the disk, so they run off the event loop.

use super::limits::SPARED_SHARE_OF_INGESTION;
use super::reader::FollowError;
use super::{Follower, FollowerResources};
use crate::BucketParts;
use crate::format::{LogObject, State, StateName};
use crate::keys::Folder;
use engine::{Peer, SideFiles};
use metric_store::MetricReplica;
use model::{CollectorId, Telemetry};
use pipeline::{PeerEntry, PeerEntryError, PeerWriter};
use record_store::RecordStore;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The replica of one collector.
pub(super) struct Replica {
    pub(super) peer: Arc<Peer>,
    /// Logs and spans.
    pub(super) records: [Arc<RecordStore>; 2],
    pub(super) metrics: Arc<MetricReplica>,
    writer: PeerWriter,
}

/// A state with the side files that replicas read.
pub(super) struct LoadedState {
    pub(super) name: StateName,
    pub(super) state: State,
    /// In the order of [`State::stores`].
    pub(super) side_files: [SideFiles; 3],
}

impl Replica {
    /// An empty replica, which no response includes until it is shown.
    pub(super) fn new(follower: &Follower, folder: &Folder, id: CollectorId) -> Replica {
        let FollowerResources { cache, records: own, metrics, .. } = &follower.resources;
        let parts = |signal| Arc::new(BucketParts::new(cache.clone(), folder.clone(), signal));
        let routes = own.each_ref().map(|(ingest, store)| {
            let replica = store.new_replica(id, parts(ingest.signal()));
            replica.set_replaying(true);
            (ingest.clone(), Arc::new(replica))
        });
        let own_id = own[0].1.parts().layout().collector();
        Replica {
            peer: Arc::new(Peer::new(folder.name().clone(), id)),
            records: routes.each_ref().map(|(_, replica)| replica.clone()),
            metrics: Arc::new(metrics.new_replica(parts(Telemetry::Metrics), &follower.budget)),
            writer: PeerWriter::new(own_id, routes, id, follower.budget.clone()),
        }
    }

    /// Adds it to all later snapshots, in place of an earlier replica of this name. Fails if another collector has its id:
    /// cursors and deletes could not tell the two apart.
    pub(super) fn show(&self, follower: &Follower) -> Result<(), FollowError> {
        let (FollowerResources { own_name, records: [(_, logs), _], .. }, _one_at_a_time) =
            (&follower.resources, follower.known());
        let others = logs.replicas().all();
        let other = others.iter().find(|(peer, _)| peer.id == self.peer.id && peer.name != self.peer.name);
        let own = own_name.as_ref().filter(|_| logs.collector() == self.peer.id);
        if let Some(twin) = own.or(other.map(|(peer, _)| &peer.name)) {
            return Err(FollowError::SameId(twin.clone()));
        }
        for ((_, own), replica) in follower.resources.records.iter().zip(&self.records) {
            own.replicas().set(self.peer.clone(), replica.clone());
        }
        follower.resources.metrics.replicas().set(self.peer.clone(), self.metrics.clone());
        Ok(())
    }

    /// Takes the replica of a collector out of all later snapshots.
    pub(super) fn remove(follower: &Follower, name: &str) {
        follower.resources.records.iter().for_each(|(_, own)| own.replicas().remove(name));
        follower.resources.metrics.replicas().remove(name);
    }

    /// Shows the tenants, parts and deletes of a state. After an error each store has this state or its previous one.
    pub(super) fn follow(&mut self, follower: &Follower, loaded: &LoadedState) -> Result<(), FollowError> {
        let LoadedState { state, side_files: [of_logs, of_spans, of_metrics], .. } = loaded;
        let directory = follower.resources.records[0].0.tenants();
        let tenants = state.tenants.iter().map(|(name, theirs)| directory.ensure(name).map(|own| (own, *theirs)));
        let tenants: Vec<_> = tenants.collect::<Result<_, _>>()?;
        self.writer.set_tenants(tenants.iter().map(|(own, theirs)| (*theirs, *own)).collect());
        self.peer.set_tenants(tenants.into_iter().collect());
        let manifest = |signal| (*state.store(signal).manifest).clone();
        for (replica, side_files) in self.records.iter().zip([of_logs, of_spans]) {
            replica.follow(manifest(replica.signal().into()), side_files)?;
        }
        Ok(self.metrics.follow(manifest(Telemetry::Metrics), of_metrics)?)
    }

    /// Takes the entries and samples of a log object. Returns why something of it was skipped, if it was. After an error the
    /// same object can be applied again.
    pub(super) fn apply(&self, follower: &Follower, object: &LogObject) -> Result<Option<String>, FollowError> {
        let (ingestion, mut skipped) = (follower.resources.records[0].0.budget(), None);
        for entry in &object.entries {
            let position = entry.position;
            let is_new = |replica: &Arc<RecordStore>| {
                entry.kind == pipeline::entry_kind(replica.signal().into()) && position >= replica.appended()
            };
            if ingestion.free_bytes() < ingestion.limit_bytes() / SPARED_SHARE_OF_INGESTION
                && self.records.iter().any(is_new)
            {
                return Err(FollowError::Memory);
            }
            match self.writer.take(PeerEntry { position, kind: entry.kind, body: &entry.body }) {
                Ok(records) => {
                    follower.followed_records.fetch_add(records.into(), Ordering::Relaxed);
                }
                Err(PeerEntryError::Memory) => return Err(FollowError::Memory),
                Err(error) => skipped = Some(format!("position {position}: {error}")),
            }
        }
        Ok(self.metrics.apply(&object.samples).err().map(|error| error.to_string()).or(skipped))
    }

    /// Fetches the parts again that readers found damaged.
    pub(super) fn refetch_damaged(&self) {
        let of_records = self.records.iter().map(|replica| replica.parts().refetch_damaged());
        for (signal, damaged) in Telemetry::ALL.into_iter().zip(of_records.chain([self.metrics.refetch_damaged()])) {
            for (part, reason) in damaged {
                let (collector, signal) = (&*self.peer.name, signal.name());
                tracing::warn!(collector, signal, %part, reason, "a part of another collector is damaged; fetching it again");
            }
        }
    }
}
