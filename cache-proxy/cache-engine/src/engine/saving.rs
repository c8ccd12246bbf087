//! Copies the keys that are not durable at a stop, and loads that copy at the next start.
//!
//! The copy consists of the same records as a rewrite of the log of durable keys, so it is made and read in bounded steps.

use super::{Engine, Replay};
use crate::database::CopiedKeys;
use crate::journal::DatabaseKey;
use crate::journal::record::Record;

/// The progress of loading one tenant's saved keys.
#[derive(Debug, Default)]
pub struct Loading {
    replay: Replay,
    /// The loaded keys that the configuration has made durable since they were saved, and that the log still lacks.
    unlogged: Vec<DatabaseKey>,
}

impl Engine {
    /// Starts to copy all keys that are not durable into the records. [`Engine::rewrite`] takes the steps.
    pub fn begin_save(&mut self) {
        for database in &mut self.databases {
            database.begin_rewrite(CopiedKeys::NotDurable);
        }
    }

    /// Applies records of such a copy, and evicts keys if they exceed the memory. Returns `false` if some cannot be read.
    pub fn load(&mut self, records: &[u8], loading: &mut Loading) -> bool {
        let mut rest = records;
        while let Some(record) = Record::read(&mut rest) {
            if let Record::Put { key, .. } | Record::Outline { key, .. } = record
                && self.ctx.is_durable(key.0, key.1)
            {
                loading.unlogged.push((key.0, key.1.into()));
            }
        }
        let is_whole = self.replay(records, &mut loading.replay);
        self.settle();
        is_whole
    }

    /// Adds about `bytes_max` of the loaded keys that are durable to the records, and tells whether none is left.
    pub fn log_loaded(&mut self, loading: &mut Loading, bytes_max: usize) -> bool {
        while self.ctx.journal.redo.len() < bytes_max {
            let Some((id, key)) = loading.unlogged.pop() else { return true };
            if let Some(entry) = self.databases[id.0].keys().get(&key) {
                self.ctx.journal.log_put(id, &key, &entry.value, entry.expires_at);
            }
        }
        false
    }

    /// Removes the keys that have expired since they were saved.
    pub fn end_load(&mut self) {
        let now_ms = self.ctx.now_ms;
        for database in &mut self.databases {
            let over = database.keys().iter().filter(|(_, entry)| entry.is_over(now_ms));
            for key in over.map(|(key, _)| key.into()).collect::<Vec<Box<[u8]>>>() {
                database.delete(&mut self.ctx, &key);
            }
        }
        self.ctx.has_used_durable = false;
    }
}
