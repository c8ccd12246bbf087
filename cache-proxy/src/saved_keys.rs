//! Saves the keys of the embedded cache at an orderly stop, and loads them at the next start. Durable keys have their own log.
//!
//! Always true:
//! - only a complete save is loaded, because the file gets its name after it is synced;
//! - the file is removed before the first client is served, so a start after a crash never finds stale keys;
//! - a start that fails leaves the file in place.
//!
//! Start at [`SavedKeys::save`] and [`SavedKeys::load`].

mod file;

use crate::cache::Cache;
use crate::durable::entry;
use crate::error::CacheProxyError;
use crate::limits::{REWRITE_BYTES, SAVE_TIMEOUT};
use crate::tenants::{Tenant, Turn};
use basics::{Disk, TenantName, ignore_error};
use cache_engine::Loading;
use file::{SaveReader, SaveWriter};
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

/// The name of the file, in the directory of the cache-proxy.
pub const SAVED_KEYS_FILE: &str = "saved-keys";
const UNFINISHED_FILE: &str = "saved-keys.new";

/// The place of the saved keys.
#[derive(Clone)]
pub(crate) struct SavedKeys {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
}

impl SavedKeys {
    pub(crate) fn new(disk: Arc<dyn Disk>, dir: &Path) -> SavedKeys {
        SavedKeys { disk, dir: dir.to_owned() }
    }

    /// Loads the keys of the last stop, if there are any. Call it before any other task can reach the engines.
    ///
    /// # Errors
    /// When the disk fails. A damaged file is logged and skipped.
    pub(crate) async fn load(&self, cache: &Cache) -> Result<(), CacheProxyError> {
        if self.disk.remove_file(&self.dir.join(UNFINISHED_FILE)).is_ok() {
            tracing::warn!("the last stop ended before the cache was saved; the unfinished save is discarded");
        }
        let mut reader = match SaveReader::open(&*self.disk, &self.dir.join(SAVED_KEYS_FILE)) {
            Ok(reader) => reader,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                tracing::error!(%error, "the saved cache keys are damaged, and are discarded; check the disk");
                return Ok(());
            }
            Err(error) => return Err(CacheProxyError::SavedKeys(error)),
        };
        if cache.backend.is_some() {
            tracing::warn!("cache.backend.url is set, so the saved keys of the embedded cache are discarded");
            return Ok(());
        }
        let mut loadings: BTreeMap<TenantName, (Arc<Tenant>, Loading)> = BTreeMap::new();
        while let Some(body) = reader.next().map_err(CacheProxyError::SavedKeys)? {
            for (name, records) in entry::decode(&body).ok_or_else(unreadable)? {
                let new = || (cache.tenants.get(&name), Loading::default());
                let (tenant, loading) = loadings.entry(name.clone()).or_insert_with(new);
                if !tenant.turn().await.engine.load(&records, loading) {
                    return Err(unreadable());
                }
            }
        }
        for (tenant, mut loading) in loadings.into_values() {
            tenant.turn().await.engine.end_load();
            if let Some(durable) = &cache.durable
                && !durable.log_loaded(&tenant, &mut loading).await
            {
                let error = io::Error::other("the log of durable keys cannot be written");
                return Err(CacheProxyError::SavedKeys(error));
            }
        }
        tracing::info!(keys = key_count(cache).await, "saved cache keys loaded");
        let evicted = cache.tenants.counters().counts.evicted;
        if evicted > 0 {
            tracing::warn!(evicted, "cache.memory is too small for the saved keys, so some were evicted");
        }
        Ok(())
    }

    /// Removes the file, whose keys are about to become stale.
    pub(crate) fn forget(&self) {
        let removed = self.disk.remove_file(&self.dir.join(SAVED_KEYS_FILE));
        if let Err(error) = removed.and_then(|()| self.disk.sync_dir(&self.dir))
            && error.kind() != io::ErrorKind::NotFound
        {
            tracing::error!(%error, "cannot remove cache/saved-keys; delete it, or a start after a crash loads stale keys");
        }
    }

    /// Saves all keys that are not durable, and logs the outcome. Call it after the listeners have stopped.
    pub(crate) async fn save(&self, cache: &Cache) {
        let begun = Instant::now();
        let saved = tokio::time::timeout(SAVE_TIMEOUT, self.write(cache)).await;
        match saved.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            Ok(0) => {}
            Ok(bytes) => tracing::info!(bytes, took_ms = basics::unsigned_millis(begun.elapsed()), "cache saved"),
            Err(error) => {
                tracing::error!(%error, "the cache could not be saved; keys that are not durable are lost");
                ignore_error(self.disk.remove_file(&self.dir.join(UNFINISHED_FILE)), "the next start removes it");
            }
        }
    }

    /// Returns the size of the file; 0 when there is nothing to save.
    async fn write(&self, cache: &Cache) -> io::Result<u64> {
        let mut writer = SaveWriter::new(self.disk.clone(), self.dir.join(UNFINISHED_FILE));
        for tenant in cache.tenants.all() {
            // A change after the copy would be acknowledged and lost.
            cache.clients.close_for(&tenant);
            let copied = tenant.aside(move |turn| copy_keys(turn, &mut writer).map(|()| writer)).await;
            writer = copied.ok_or_else(|| io::Error::other("the copy has panicked"))??;
        }
        let path = self.dir.join(SAVED_KEYS_FILE);
        let finished = cache.tenants.shared().threads.spawn(move || writer.finish(&path));
        finished.await.map_err(io::Error::other)?
    }
}

/// Copies a tenant's keys in one turn, so that they show one moment.
fn copy_keys(turn: &mut Turn<'_>, writer: &mut SaveWriter) -> io::Result<()> {
    // These are expiries of durable keys, which happen again after the start.
    turn.engine.clear_records();
    turn.engine.begin_save();
    loop {
        let is_done = turn.engine.rewrite(REWRITE_BYTES);
        let added = writer.add(&turn.tenant().name, turn.engine.records());
        turn.engine.clear_records();
        if is_done || added.is_err() {
            return added;
        }
    }
}

async fn key_count(cache: &Cache) -> usize {
    let mut count = 0;
    for tenant in cache.tenants.all() {
        count += tenant.turn().await.engine.key_count();
    }
    count
}

fn unreadable() -> CacheProxyError {
    CacheProxyError::SavedKeys(io::Error::other("a later release has written them"))
}
