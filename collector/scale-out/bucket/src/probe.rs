//! Checks that a store keeps the one promise that collectors rely on: only one writer can create an object.

use crate::client::{Bucket, CreateOutcome};
use crate::error::BucketError;
use crate::key::Key;
use bytes::Bytes;
use std::sync::atomic::Ordering;

const FOLDER: &str = "probes";

impl Bucket {
    /// Tries every permission that a collector needs, and lets writers compete for one object. When more than one wins,
    /// [`Bucket::create`] fails from then on.
    ///
    /// # Errors
    /// [`BucketError::IgnoresConditions`], or the first request that failed.
    pub async fn probe(&self) -> Result<(), BucketError> {
        self.folders(&Key::join(&[FOLDER])?).await?;
        let key = Key::join(&[FOLDER, &format!("{:016x}", service::clock::random_u64())])?;
        let create = |writer: &'static str| self.create(&key, Bytes::from_static(writer.as_bytes()));
        let (first, second) = tokio::join!(create("first"), create("second"));
        let outcomes = [first?, second?, create("late").await?];
        let deleted = self.delete(std::slice::from_ref(&key)).await;
        if outcomes.iter().filter(|outcome| **outcome == CreateOutcome::Yes).count() > 1 {
            self.client.is_unsafe.store(true, Ordering::Relaxed);
            return Err(BucketError::IgnoresConditions { url: self.url().to_string() });
        }
        deleted
    }
}
