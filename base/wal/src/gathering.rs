//! Decides whether the writer waits for more entries before a sync.
//!
//! Senders that each wait for their response split into groups that take turns, and each group needs a sync of its own. A short wait
//! joins the groups. It is futile when the missing senders wait for the pending entries, like a client that sends sixteen
//! requests and then awaits them all. Futile waits are therefore rationed.
//!
//! Decides only; the writer waits. Start at [`GatherPolicy::wanted`].

use crate::limits::{FUTILE_WAITS_IN_A_ROW_MAX, GATHER_SENDERS_MIN, SYNCS_PER_FUTILE_WAIT};

/// What the writer has learned about its senders.
#[derive(Debug, Default)]
pub(crate) struct GatherPolicy {
    /// Estimates the concurrent senders. It falls gradually, because requests arrive in bursts.
    senders: usize,
    /// The syncs that must still pass to make up for futile waits.
    owed_syncs: usize,
}

impl GatherPolicy {
    /// The number of pending entries to wait for; `None` when the next sync should begin at once.
    ///
    /// The last eighth of the senders is not waited for, because some do not return at once.
    pub(crate) fn wanted(&self) -> Option<usize> {
        let may_wait = self.owed_syncs <= (FUTILE_WAITS_IN_A_ROW_MAX - 1) * SYNCS_PER_FUTILE_WAIT;
        (may_wait && self.senders >= GATHER_SENDERS_MIN).then_some(self.senders - self.senders / 8)
    }

    /// Notes a sync. `outstanding` counts its entries and those that waited behind it.
    pub(crate) fn note_sync(&mut self, outstanding: usize) {
        self.senders = outstanding.max(self.senders * 3 / 4);
        self.owed_syncs = self.owed_syncs.saturating_sub(1);
    }

    /// Notes a wait that ran out, with the pending entries at its start and at its end.
    pub(crate) fn note_timeout(&mut self, [before, after]: [usize; 2]) {
        let has_delayed_entries = after > 0;
        if has_delayed_entries && after < before + GATHER_SENDERS_MIN / 2 {
            self.owed_syncs += SYNCS_PER_FUTILE_WAIT;
        }
    }
}

#[cfg(test)]
mod tests;
