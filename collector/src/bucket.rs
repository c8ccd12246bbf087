//! Connects the collector to its bucket.
//!
//! An error that the store reports, such as a wrong key, ends the start. A store that is away does not: the collector
//! takes in and answers what it can, and checks the store when it is back.

pub(crate) mod adopt;
pub(crate) mod publish;

use crate::config::BucketConfig;
use crate::error::CollectorError;
use basics::error_chain;
use bucket::{Bucket, FileCache};
use service::{ProcessContext, Shutdown};
use std::time::Duration;

/// The directory of fetched files, relative to the data directory. It may be deleted at any time.
const CACHE_DIR: &str = "bucket-cache";
/// The start waits this long for the check of the store.
const PROBE_WAIT_MAX: Duration = Duration::from_secs(4);
/// A wrong endpoint looks like a store that is away.
const ENDPOINT_ADVICE: &str =
    "if the store is running, check the scheme, host and port in collector.bucket.endpoint or AWS_ENDPOINT_URL";
/// The pause between two checks of a store that is away.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);

/// The client and the cache of a configured bucket. Clones share them.
#[derive(Debug, Clone)]
pub(crate) struct OpenBucket {
    pub(crate) bucket: Bucket,
    pub(crate) cache: FileCache,
    pub(crate) config: BucketConfig,
    is_probed: bool,
}

impl OpenBucket {
    /// Opens the client and the cache, and checks the store.
    pub(crate) async fn open(config: &BucketConfig, context: &ProcessContext) -> Result<OpenBucket, CollectorError> {
        let bucket = Bucket::open(&config.settings()?, &|name| std::env::var(name).ok())?;
        let dir = context.data_dir.join(CACHE_DIR);
        let cache = FileCache::open(&dir, config.cache_size.0, bucket.clone(), context.disk.clone())?;
        let mut open = OpenBucket { bucket, cache, config: config.clone(), is_probed: false };
        let probed = tokio::time::timeout(PROBE_WAIT_MAX, open.bucket.probe()).await;
        match probed {
            Ok(Ok(())) => open.is_probed = true,
            Ok(Err(error)) if !error.class().is_retryable() => return Err(error.into()),
            Ok(Err(error)) => {
                tracing::warn!(error = error_chain(&error), advice = ENDPOINT_ADVICE, "the bucket is unreachable")
            }
            Err(_) => {
                tracing::warn!(url = %open.bucket.url(), advice = ENDPOINT_ADVICE, "the bucket is slow or unreachable")
            }
        }
        Ok(open)
    }

    /// Checks a store that was away at the start, as soon as it answers.
    pub(crate) async fn probe_later(self, shutdown: Shutdown) {
        let probe = async {
            while let Err(error) = self.bucket.probe().await {
                if !error.class().is_retryable() {
                    return tracing::error!(error = error_chain(&error), "the bucket cannot be used");
                }
                tokio::time::sleep(PROBE_INTERVAL).await;
            }
        };
        tokio::select! {
            () = probe, if !self.is_probed => {}
            () = shutdown.requested() => {}
        }
    }
}
