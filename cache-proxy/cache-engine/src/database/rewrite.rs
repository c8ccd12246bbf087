//! Copies the durable keys of a database into the log in short steps, between which commands change them. A stop copies the
//! other keys in the same way.
//!
//! Always true: when the copy has ended, each durable key is complete in the records since its start. A key that is
//! created meanwhile is logged whole anyway, and one that gets here in another way is noted by [`Database::copy_again`].

use super::Database;
use crate::context::EngineContext;
use crate::journal::record::{self, Record};
use crate::limits::COPIED_KEYS;
use crate::weight::Weigh;
use crate::{journal, saved};
use std::collections::BTreeSet;

/// Which keys a copy takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CopiedKeys {
    Durable,
    /// No command runs during this copy.
    NotDurable,
}

#[derive(Debug)]
pub(super) struct Rewrite {
    keys: CopiedKeys,
    /// Where the scan of keys continues; `None` after its end.
    cursor: Option<u64>,
    /// Keys that are yet to be copied.
    wanted: BTreeSet<Box<[u8]>>,
    /// The large value that is being copied, and where its next piece begins.
    begun: Option<(Box<[u8]>, u128)>,
}

impl Database {
    pub(crate) fn begin_rewrite(&mut self, keys: CopiedKeys) {
        self.rewrite = Some(Rewrite { keys, cursor: Some(0), wanted: BTreeSet::new(), begun: None });
    }

    pub(crate) fn end_rewrite(&mut self) {
        self.rewrite = None;
    }

    /// Notes a key that a copy may miss, because it was moved or put back.
    pub(crate) fn copy_again(&mut self, ctx: &EngineContext, key: &[u8]) {
        if let Some(rewrite) = &mut self.rewrite
            && ctx.is_durable(self.id, key)
        {
            rewrite.wanted.insert(key.into());
        }
    }

    /// Logs keys until the journal holds `end` bytes, and tells whether all are copied.
    pub(crate) fn rewrite_until(&mut self, ctx: &mut EngineContext, end: usize) -> bool {
        let Some(mut rewrite) = self.rewrite.take() else { return true };
        let mut visited = 0;
        let is_done = loop {
            if ctx.journal.redo.len() >= end || visited >= COPIED_KEYS {
                break false;
            }
            if let Some((key, cursor)) = rewrite.begun.take() {
                rewrite.begun = self.copy_piece(ctx, &key, cursor, end).map(|cursor| (key, cursor));
            } else if let Some(key) = rewrite.wanted.pop_first() {
                rewrite.begun = self.begin_copy(ctx, &key, rewrite.keys, end).then_some((key, 0));
            } else if let Some(cursor) = rewrite.cursor {
                let next = self.keys.scan(cursor, 1, &mut |key, _| {
                    if ctx.is_durable(self.id, key) == (rewrite.keys == CopiedKeys::Durable) {
                        rewrite.wanted.insert(key.into());
                    }
                });
                rewrite.cursor = Some(next).filter(|next| *next != 0);
                visited += 1;
            } else {
                break true;
            }
        };
        self.rewrite = Some(rewrite);
        is_done
    }

    /// Logs a value whole if it fits into this step, else its outline. Tells whether pieces must follow.
    fn begin_copy(&mut self, ctx: &mut EngineContext, key: &[u8], keys: CopiedKeys, end: usize) -> bool {
        let Some(entry) = self.keys.find(key).and_then(|index| self.keys.at_mut(index)) else { return false };
        let is_large = entry.weight() > end.saturating_sub(ctx.journal.redo.len());
        let Some(outline) = is_large.then(|| journal::begin_copy(&mut entry.value)).flatten() else {
            ctx.journal.log_put(self.id, key, &entry.value, entry.expires_at);
            return false;
        };
        // An outline is skipped if its key exists, and the log may have an older value from when the key was durable.
        if keys == CopiedKeys::NotDurable {
            ctx.journal.log(&Record::Delete { key: (self.id, key) });
        }
        let state = &saved::encode(&outline, entry.expires_at);
        ctx.journal.log(&Record::Outline { key: (self.id, key), elements: entry.value.size(), state });
        true
    }

    fn copy_piece(&mut self, ctx: &mut EngineContext, key: &[u8], cursor: u128, end: usize) -> Option<u128> {
        let entry = self.keys.find(key).and_then(|index| self.keys.at_mut(index))?;
        let out = &mut ctx.journal.redo;
        let elements = entry.value.size();
        let changes_at = record::begin_edit(out, (self.id, key), elements);
        let next = journal::copy_piece(&mut entry.value, cursor, end.saturating_sub(changes_at), out);
        record::end_bytes(out, changes_at);
        if next.is_none() {
            // Its count shows whether a piece was lost.
            ctx.journal.log(&Record::Edit { key: (self.id, key), elements, changes: &[] });
        }
        next
    }
}
