//! The scripts that a tenant has sent, by digest.
//!
//! Always true: a script that came by `SCRIPT LOAD` stays until `SCRIPT FLUSH`, because clients send `EVALSHA` in pipelines and
//! transactions, where they cannot recover from `NOSCRIPT`. Those that came by `EVAL` are evicted.

use crate::error::ScriptError;
use crate::limits::{EVALUATED_MAX, STORED_BYTES_MAX};
use crate::script::{Digest, Script};
use basics::{MemoryBudget, Reservation};
use lru::LruCache;
use std::collections::BTreeMap;
use std::sync::Arc;

/// What a script takes beside its bytecode.
const ENTRY_BYTES: usize = 256;

struct StoredScript {
    script: Arc<Script>,
    _memory: Reservation,
}

pub(crate) struct Store {
    budget: MemoryBudget,
    loaded: BTreeMap<Digest, StoredScript>,
    evaluated: LruCache<Digest, StoredScript>,
}

impl Store {
    pub(crate) fn new(budget: &MemoryBudget) -> Store {
        let budget = budget.share(STORED_BYTES_MAX.min(budget.limit_bytes() / 8));
        Store { budget, loaded: BTreeMap::new(), evaluated: LruCache::unbounded() }
    }

    pub(crate) fn len(&self) -> usize {
        self.loaded.len() + self.evaluated.len()
    }

    pub(crate) fn find(&mut self, digest: &Digest) -> Option<Arc<Script>> {
        let stored = self.loaded.get(digest).or_else(|| self.evaluated.get(digest))?;
        Some(Arc::clone(&stored.script))
    }

    /// Keeps a script until the next flush.
    pub(crate) fn load(&mut self, script: &Arc<Script>) -> Result<(), ScriptError> {
        if !self.loaded.contains_key(&script.digest) {
            let stored = self.evaluated.pop(&script.digest).or_else(|| self.free_capacity(script));
            self.loaded.insert(script.digest, stored.ok_or(ScriptError::StoreFull)?);
        }
        Ok(())
    }

    /// Keeps a new script while there is room. It runs either way.
    pub(crate) fn remember(&mut self, script: &Arc<Script>) {
        if self.evaluated.len() >= EVALUATED_MAX {
            self.evict();
        }
        if let Some(stored) = self.free_capacity(script) {
            self.evaluated.put(script.digest, stored);
        }
    }

    pub(crate) fn flush(&mut self) {
        self.loaded.clear();
        self.evaluated.clear();
    }

    fn free_capacity(&mut self, script: &Arc<Script>) -> Option<StoredScript> {
        loop {
            match self.budget.try_reserve((script.bytecode.capacity() + ENTRY_BYTES) as u64) {
                Some(memory) => {
                    return Some(StoredScript { script: Arc::clone(script), _memory: memory });
                }
                None => self.evict()?,
            };
        }
    }

    fn evict(&mut self) -> Option<StoredScript> {
        self.evaluated.pop_lru().map(|(_, stored)| stored)
    }
}
