//! Reads the log of durable keys back into the engines, and names what damage has cost.

use super::entry::{self, Joiner, NotWhole};
use crate::error::CacheProxyError;
use crate::limits::LOGGED_KEY_BYTES_MAX;
use crate::tenants::Tenants;
use basics::TenantName;
use cache_engine::Replay;
use std::collections::BTreeMap;
use wal::{Position, Wal, WalError};

#[derive(Default)]
struct Replays {
    by_tenant: BTreeMap<TenantName, Replay>,
    is_damaged: bool,
}

impl Replays {
    /// Applies an entry; `false` if some of it cannot be read.
    fn apply(&mut self, tenants: &Tenants, body: &[u8]) -> bool {
        let Some(parts) = entry::decode(body) else { return false };
        let mut is_whole = true;
        for (name, records) in parts {
            let tenant = tenants.get(&name);
            let replay = self.by_tenant.entry(name).or_default();
            if self.is_damaged {
                replay.note_damage();
            }
            // No other task can access the engines yet.
            is_whole &= tenant.try_turn().is_some_and(|mut turn| turn.engine.replay(&records, replay));
        }
        is_whole
    }

    fn note_lost(&mut self, first: Position, last: Position) {
        tracing::error!(
            %first,
            %last,
            "entries in the log of durable cache keys are damaged; those changes are lost"
        );
        self.is_damaged = true;
        for replay in self.by_tenant.values_mut() {
            replay.note_damage();
        }
    }
}

/// Restores the keys in the log from `first` on, and tells whether it is damaged.
pub(super) fn restore(wal: &Wal, first: Position, tenants: &Tenants) -> Result<bool, CacheProxyError> {
    let mut reader = wal.replay(first);
    let mut replays = Replays::default();
    let mut joiner = Joiner::default();
    loop {
        let read = match reader.next() {
            Ok(Some(read)) => read,
            Ok(None) => break,
            Err(WalError::Lost { first, last, .. }) => {
                joiner = Joiner::default();
                replays.note_lost(first, last);
                continue;
            }
            Err(error) => return Err(error.into()),
        };
        let is_whole = match joiner.join(read.kind, read.body) {
            Err(not_whole) => not_whole == NotWhole::GoesOn,
            Ok(body) => match entry::later_version(&body) {
                Some(version) => return Err(CacheProxyError::LogVersion { version }),
                None => replays.apply(tenants, &body),
            },
        };
        if !is_whole {
            replays.note_lost(read.position, read.position);
        }
    }
    drop(reader);
    wal.end_replay()?;
    let keys: usize = replays.by_tenant.into_iter().map(|(name, replay)| end_replay(tenants, &name, replay)).sum();
    tracing::info!(keys, "durable cache keys restored");
    Ok(replays.is_damaged)
}

/// Returns how many keys the tenant has.
fn end_replay(tenants: &Tenants, name: &TenantName, replay: Replay) -> usize {
    let tenant = tenants.get(name);
    let Some(mut turn) = tenant.try_turn() else { return 0 };
    let restored = turn.engine.end_replay(replay);
    for (database, key) in restored.damaged {
        let key = key.get(..LOGGED_KEY_BYTES_MAX).unwrap_or(&key).escape_ascii();
        tracing::error!(tenant = %name, database, %key, "a durable cache key is incomplete or missing after damage to the log");
    }
    if restored.left_out > 0 {
        tracing::warn!(
            tenant = %name,
            keys = restored.left_out,
            "keys in the log are not restored, because the configuration does not make them durable; its next rewrite drops them"
        );
    }
    turn.engine.key_count()
}
