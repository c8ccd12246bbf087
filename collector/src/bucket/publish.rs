//! Connects the publisher to a data directory, and finds the name under which it publishes.

use super::OpenBucket;
use crate::components::Components;
use crate::config::BucketConfig;
use crate::error::CollectorError;
use basics::Disk;
use replication::{Adoption, Folder, PublishError, PublishedData, Publisher, PublisherSettings};
use service::ProcessContext;
use std::path::Path;

/// The folder of a data directory: that of the name it has published under, else of the configured name or the host name.
pub(super) fn open_folder(config: &BucketConfig, disk: &dyn Disk, dir: &Path) -> Result<Folder, CollectorError> {
    let name = match (replication::published_name(disk, dir)?, config.name.clone()) {
        (Some(known), Some(configured)) if known != configured => {
            return Err(CollectorError::Renamed { known, configured });
        }
        (Some(name), _) | (None, Some(name)) => name,
        (None, None) => service::machine::host_name().unwrap_or_default(),
    };
    Folder::new(&name).ok_or(CollectorError::Name { name })
}

/// Finds the collector's folder. An empty data directory is restored from it if it exists: the machine was replaced.
pub(crate) async fn prepare(open: &OpenBucket, context: &ProcessContext) -> Result<Folder, CollectorError> {
    let ProcessContext { disk, clock, data_dir: dir, .. } = context;
    let folder = open_folder(&open.config, &**disk, dir)?;
    if !replication::is_vacant(&**disk, dir) {
        return Ok(folder);
    }
    let bucket = &open.bucket;
    let clock = &**clock;
    let adoption = Adoption { bucket, folder: &folder, disk, dir, clock, is_forced: false };
    match adoption.run().await {
        Ok(adopted) => super::adopt::log_adoption(&folder, &adopted),
        Err(PublishError::Unknown { .. }) => {}
        Err(PublishError::Read(source)) => return Err(CollectorError::FirstStart(Box::new(source))),
        Err(error) => return Err(error.into()),
    }
    Ok(folder)
}

/// Gives the components of `dir` their publisher, whose threads start with the others.
pub(crate) async fn connect(
    open: &OpenBucket,
    folder: &Folder,
    components: &mut Components,
    context: &ProcessContext,
) -> Result<(), CollectorError> {
    let data = published_data(components, context);
    let publisher =
        Publisher::new(open.bucket.clone(), &open.cache, folder.clone(), data, settings_from_config(&open.config))?;
    publisher.check().await?;
    components.publisher = Some(publisher);
    Ok(())
}

/// Refuses a start without a bucket if parts are only there.
pub(crate) fn start_without_bucket(components: &Components, context: &ProcessContext) -> Result<(), CollectorError> {
    Ok(replication::note_start_without_bucket(&published_data(components, context))?)
}

fn settings_from_config(config: &BucketConfig) -> PublisherSettings {
    PublisherSettings {
        senders_wait: config.wait,
        log_interval: config.log_interval.0,
        delete_after: config.delete_after.0,
        local_bytes_max: config.local_size.map(|size| size.0),
    }
}

fn published_data(components: &Components, context: &ProcessContext) -> PublishedData {
    PublishedData {
        disk: context.disk.clone(),
        dir: context.data_dir.clone(),
        clock: context.clock.clone(),
        budget: components.metrics.ingest.budget().clone(),
        collector: components.logs.store.parts().layout().collector(),
        ingest: components.metrics.ingest.clone(),
        logs: components.logs.store.clone(),
        spans: components.spans.store.clone(),
        metrics: components.metrics.history.clone(),
    }
}
