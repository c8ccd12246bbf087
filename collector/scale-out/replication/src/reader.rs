//! Shows the sealed parts of the collectors in a bucket, for a read-only process.
//!
//! Always true:
//! - [`MissingData`] names every collector whose unsealed data a response may lack, from before the first response on;
//! - nothing is written to the bucket.
//!
//! Start at [`PartsReader::run`].

use crate::BucketParts;
use crate::format::StateName;
use crate::keys::{self, Folder};
use crate::limits::{READ_COLLECTORS_MAX, READ_INTERVAL};
use crate::published::{LogEnd, ReadError, find_end, read_log, read_side_file};
use basics::{Timestamp, error_chain};
use bucket::{Bucket, FileCache};
use engine::{Missing, MissingData, Peer, SideFiles};
use metric_store::{MetricReplica, MetricStore};
use model::{CollectorId, Telemetry};
use parking_lot::Mutex;
use pipeline::TenantDirectory;
use record_store::RecordStore;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

/// What a reader works with.
pub struct ReaderResources {
    /// The bucket.
    pub bucket: Bucket,
    /// The cache through which parts are read.
    pub cache: FileCache,
    /// The tenants of this process.
    pub tenants: Arc<TenantDirectory>,
    /// The stores of logs and spans, which get the replicas.
    pub records: [Arc<RecordStore>; 2],
    /// The store of metrics.
    pub metrics: Arc<MetricStore>,
    /// What results lack.
    pub missing: Arc<MissingData>,
}

/// Reads the manifests of the collectors in a bucket.
pub struct PartsReader {
    resources: ReaderResources,
    collectors: Mutex<Vec<ReadCollector>>,
}

/// A collector as it was last read.
#[derive(Debug, Clone)]
pub struct ReadCollector {
    /// Its name in the bucket.
    pub name: Arc<str>,
    /// When it last wrote to the bucket, and whether it had stopped then; or why it cannot be read.
    pub heard: Result<(Timestamp, bool), String>,
}

/// The stores that show one collector.
struct Replica {
    peer: Arc<Peer>,
    records: [Arc<RecordStore>; 2],
    metrics: Arc<MetricReplica>,
    /// The state that they show, and since when it may lack data.
    shown: Option<(StateName, Option<Timestamp>)>,
}

#[derive(Debug, thiserror::Error)]
enum ReaderError {
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Tenants(#[from] pipeline::TenantDirectoryError),
    #[error(transparent)]
    Records(#[from] record_store::StoreError),
    #[error(transparent)]
    Metrics(#[from] metric_store::MetricStoreError),
}

impl PartsReader {
    /// A reader that has read nothing yet. From here on, results say so.
    pub fn new(resources: ReaderResources) -> PartsReader {
        resources.missing.set(Missing { collector: None, since: None });
        PartsReader { resources, collectors: Mutex::default() }
    }

    /// The collectors, by name.
    pub fn collectors(&self) -> Vec<ReadCollector> {
        self.collectors.lock().clone()
    }

    /// Reads the bucket every few seconds, until it is dropped. Needs a runtime with several threads.
    pub async fn run(&self) {
        let (ReaderResources { bucket, missing, .. }, mut replicas) = (&self.resources, BTreeMap::new());
        loop {
            match bucket.folders(&keys::collectors()).await {
                Ok(names) => {
                    let folders =
                        Vec::from_iter(names.iter().filter_map(|name| Folder::new(name)).take(READ_COLLECTORS_MAX));
                    self.read_all(&folders, &mut replicas).await;
                    if names.len() <= READ_COLLECTORS_MAX {
                        missing.clear(None)
                    } else {
                        missing.set(Missing { collector: None, since: None })
                    }
                }
                Err(error) => {
                    tracing::debug!(error = error_chain(&error), "cannot list the collectors in the bucket");
                    missing.set(Missing { collector: None, since: None });
                }
            }
            tokio::time::sleep(READ_INTERVAL).await;
        }
    }

    async fn read_all(&self, folders: &[Folder], replicas: &mut BTreeMap<Arc<str>, Replica>) {
        let (ReaderResources { records, metrics, missing, .. }, before) = (&self.resources, self.collectors());
        let mut all = Vec::new();
        for folder in folders {
            let name = folder.name().clone();
            let Some(heard) = self.read(folder, replicas).await.map_err(|error| error_chain(&error)).transpose() else {
                continue;
            };
            if let Err(error) = &heard {
                missing.set(Missing { collector: Some(name.clone()), since: None });
                if !before.iter().any(|known| known.name == name && known.heard.is_err()) {
                    tracing::warn!(
                        collector = &*name,
                        error,
                        "cannot read a collector; query results report its data as missing"
                    );
                }
            }
            all.push(ReadCollector { name, heard });
        }
        for gone in before.iter().filter(|known| all.iter().all(|other| other.name != known.name)) {
            records.iter().for_each(|store| store.replicas().remove(&gone.name));
            metrics.replicas().remove(&gone.name);
            missing.clear(Some(&gone.name));
            replicas.remove(&gone.name);
        }
        *self.collectors.lock() = all;
    }

    /// Shows the newest state of a collector. `None` if it has published nothing.
    async fn read(
        &self,
        folder: &Folder,
        replicas: &mut BTreeMap<Arc<str>, Replica>,
    ) -> Result<Option<(Timestamp, bool)>, ReaderError> {
        let (ReaderResources { bucket, records, metrics, missing, .. }, name) = (&self.resources, folder.name());
        let Some(end) = find_end(bucket, folder).await? else { return Ok(None) };
        replicas.retain(|known, replica| known != name || replica.peer.id == end.state.collector);
        let replica = replicas.entry(name.clone()).or_insert_with(|| self.new_replica(folder, end.state.collector));
        if replica.shown.is_none_or(|(shown, _)| shown != end.last.state) {
            let first = read_log(bucket, folder, end.state.first_log).await?.filter(|_| !end.state.is_partial);
            missing.set(Missing { collector: Some(name.clone()), since: replica.shown.and_then(|(_, since)| since) });
            self.follow(folder, replica, &end).await?;
            records
                .iter()
                .zip(&replica.records)
                .for_each(|(own, other)| own.replicas().set(replica.peer.clone(), other.clone()));
            metrics.replicas().set(replica.peer.clone(), replica.metrics.clone());
            replica.shown = Some((end.last.state, first.map(|first| first.written_at)));
        }
        missing.set(Missing { collector: Some(name.clone()), since: replica.shown.and_then(|(_, since)| since) });
        let damaged = replica
            .records
            .iter()
            .flat_map(|store| store.parts().refetch_damaged())
            .chain(replica.metrics.refetch_damaged());
        for (part, reason) in damaged {
            tracing::warn!(collector = &**name, %part, reason, "a part in the bucket is damaged; fetching it again");
        }
        Ok(Some((end.last.written_at, end.last.is_last)))
    }

    fn new_replica(&self, folder: &Folder, id: CollectorId) -> Replica {
        let ReaderResources { cache, records, metrics, .. } = &self.resources;
        let parts = |signal| Arc::new(BucketParts::new(cache.clone(), folder.clone(), signal));
        Replica {
            peer: Arc::new(Peer::new(folder.name().clone(), id)),
            records: records.each_ref().map(|store| Arc::new(store.new_replica(id, parts(store.signal().into())))),
            metrics: Arc::new(metrics.new_replica(parts(Telemetry::Metrics))),
            shown: None,
        }
    }

    /// Shows the tenants, parts and deletes of a state. After an error each store has this state or its previous one.
    async fn follow(
        &self,
        folder: &Folder,
        replica: &Replica,
        LogEnd { state, .. }: &LogEnd,
    ) -> Result<(), ReaderError> {
        let mut side_files: [SideFiles; 3] = Default::default();
        for ((signal, store), files) in Telemetry::ALL.into_iter().zip(&state.stores).zip(&mut side_files) {
            let tombstones = engine::tombstone_files(&store.manifest);
            for file in
                store.side_files.iter().filter(|file| tombstones.binary_search(&PathBuf::from(&file.path)).is_ok())
            {
                let bytes = read_side_file(&self.resources.bucket, folder, signal, file).await?;
                files.0.insert(PathBuf::from(&file.path), Arc::from(&*bytes));
            }
        }
        tokio::task::block_in_place(|| {
            let tenants = state
                .tenants
                .iter()
                .map(|(name, theirs)| self.resources.tenants.ensure(name).map(|own| (own, *theirs)));
            replica.peer.set_tenants(tenants.collect::<Result<_, _>>()?);
            let manifest = |signal| (*state.store(signal).manifest).clone();
            for (store, side_files) in replica.records.iter().zip(&side_files) {
                store.follow(manifest(store.signal().into()), side_files)?;
            }
            Ok(replica.metrics.follow(manifest(Telemetry::Metrics), &side_files[2])?)
        })
    }
}
