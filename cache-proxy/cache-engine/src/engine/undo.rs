//! Runs several commands so that they can be undone together, as a script that is stopped at a limit must be.

use super::Engine;
use crate::journal::{self, Undo};

impl Engine {
    /// Starts to record how the following commands are undone. [`Engine::commit`] or [`Engine::roll_back`] must follow
    /// before messages or changes are taken. Calls are not nested.
    pub fn begin(&mut self) {
        debug_assert!(self.ctx.journal.begun_at.is_none(), "calls of begin are not nested");
        self.ctx.journal.begun_at = Some(self.ctx.journal.redo.len());
        self.ctx.set_undoable(true);
        self.ctx.save_counts();
    }

    /// The memory that was taken since [`Engine::begin`] to undo changes and to log them. It counts like that of keys.
    pub fn undo_bytes(&self) -> usize {
        self.ctx.journal.bytes()
    }

    /// Keeps the changes since [`Engine::begin`].
    pub fn commit(&mut self) {
        for (database, key) in std::mem::take(&mut self.ctx.journal.watched) {
            self.ctx.watches.spoil(database, &key);
        }
        self.ctx.set_undoable(false);
        while let Some(step) = self.ctx.journal.steps.pop() {
            match step {
                Undo::Replaced(_, Some(old)) => self.ctx.discard(old.value),
                Undo::Cleared(_, keys) => self.ctx.discard_all(*keys),
                Undo::Replaced(_, None)
                | Undo::Edited(..)
                | Undo::Timed(..)
                | Undo::Moved { .. }
                | Undo::Swapped(..) => {}
            }
        }
        self.ctx.outbox.keep_published();
        self.ctx.journal.close();
    }

    /// Undoes the changes since [`Engine::begin`], with their log records, published messages, keyspace events and counts.
    ///
    /// What a cache may do at any time stays done: evictions, invalidations of clients' copies, and the end of leases.
    pub fn roll_back(&mut self) {
        let Some(begun_at) = self.ctx.journal.begun_at else { return };
        self.ctx.set_undoable(false);
        self.ctx.journal.redo.truncate(begun_at);
        self.ctx.journal.is_muted = true;
        self.ctx.is_claiming = false;
        while let Some(step) = self.ctx.journal.steps.pop() {
            self.undo(step);
        }
        self.ctx.journal.is_muted = false;
        self.ctx.outbox.revoke_published();
        self.ctx.restore_counts();
        self.ctx.journal.close();
    }

    /// A key may be missing here because it was evicted.
    fn undo(&mut self, step: Undo) {
        let ctx = &mut self.ctx;
        match step {
            Undo::Replaced((id, key), old) => {
                let database = &mut self.databases[id.0];
                database.delete(ctx, &key);
                if let Some(old) = old {
                    database.attach(ctx, &key, old);
                    database.copy_again(ctx, &key);
                }
            }
            Undo::Edited((id, key), begin) => {
                let mut inverses = std::mem::take(&mut ctx.journal.inverses);
                self.databases[id.0].change(ctx, &key, |value| journal::undo(value, &inverses, begin));
                self.databases[id.0].copy_again(ctx, &key);
                inverses.truncate(begin);
                ctx.journal.inverses = inverses;
            }
            Undo::Timed((id, key), expires_at) => {
                if let Some(index) = self.databases[id.0].keys().find(&key) {
                    self.databases[id.0].set_time(ctx, index, expires_at);
                }
            }
            Undo::Moved { from, to } => self.move_entry((to.0, &to.1), (from.0, &from.1)),
            Undo::Cleared(id, keys) => self.databases[id.0].put_back(ctx, *keys),
            Undo::Swapped(first, second) => self.swap_databases(first, second),
        }
    }
}
