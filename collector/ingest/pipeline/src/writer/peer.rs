//! Stores the entries of another collector in its replicas, as a replay of its log would.
//!
//! Always true:
//! - a replica gets the records, ids and order that its owner has;
//! - the ledger counts nothing, and no span is counted as a series: the owner has done both;
//! - every request becomes known to [`Retries`](crate::retries::Retries), so that its sender may repeat it here.
//!
//! Start at [`PeerWriter::take`].

use super::unpack::{message_of, pending_of, plain_of};
use super::{decode_records, new_records};
use crate::admission::Ingest;
use crate::entry::{EntryError, IngestEntry, signal_of};
use crate::limits::RECORDS_MAX;
use crate::retries::{KnownRequest, PeerOrder, RequestKey};
use basics::{MemoryBudget, Reservation, TenantId};
use bytes::Bytes;
use model::{CollectorId, Telemetry};
use record_store::{NewRecords, RecordStore};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Writes the replicas of one collector. Dropping it forgets that collector's requests.
pub struct PeerWriter {
    order: PeerOrder,
    /// The admission of this process, and the peer's replica, for logs and for spans.
    routes: [(Arc<Ingest>, Arc<RecordStore>); 2],
    budget: MemoryBudget,
    /// The number that this process has for each of the peer's tenants.
    tenants: BTreeMap<TenantId, TenantId>,
}

/// An entry of another collector's write-ahead log.
#[derive(Debug, Clone, Copy)]
pub struct PeerEntry<'a> {
    /// Its position in that log.
    pub position: u64,
    /// Its kind.
    pub kind: u8,
    /// Its bytes.
    pub body: &'a Bytes,
}

/// Why an entry is not in its replica.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PeerEntryError {
    /// The budget for replicas is full. The same entry can be taken later.
    #[error("not enough memory for its recent records")]
    Memory,
    /// Its header cannot be read.
    #[error(transparent)]
    Entry(#[from] EntryError),
    /// Its request cannot be decoded.
    #[error("the entry cannot be decoded: {0}")]
    Undecodable(String),
}

impl PeerWriter {
    /// `routes` pair the admission of logs and of spans with their replicas, whose heads are charged to `budget`.
    pub fn new(
        own: CollectorId,
        routes: [(Arc<Ingest>, Arc<RecordStore>); 2],
        peer: CollectorId,
        budget: MemoryBudget,
    ) -> PeerWriter {
        PeerWriter { order: PeerOrder { peer, wins_ties: peer.0 < own.0 }, routes, budget, tenants: BTreeMap::new() }
    }

    /// Replaces this process's numbers for tenants, which are listed by those of the peer.
    pub fn set_tenants(&mut self, tenants: BTreeMap<TenantId, TenantId>) {
        self.tenants = tenants;
    }

    /// Takes the next entry, and returns the number of records that it has added to a replica. An entry that the replica has
    /// already, or one of metrics, is only remembered.
    ///
    /// # Errors
    /// See [`PeerEntryError`]; the replicas are then unchanged.
    pub fn take(&self, entry: PeerEntry<'_>) -> Result<u32, PeerEntryError> {
        let position = entry.position;
        let signal = signal_of(entry.kind).ok_or(EntryError::Malformed("unknown kind"))?;
        let (mut header, request) = IngestEntry::decode(entry.body)?;
        if header.received > RECORDS_MAX {
            return Err(EntryError::Malformed("too many records").into());
        }
        let peer_tenant = header.tenant;
        header.tenant = *self.tenants.get(&peer_tenant).ok_or(EntryError::Malformed("unknown tenant"))?;
        let route = self.routes.iter().find(|(ingest, _)| ingest.signal() == signal);
        let route = route.filter(|(_, replica)| position >= replica.appended());
        let mut memory = self.budget.try_reserve(0).ok_or(PeerEntryError::Memory)?;
        let Some((ingest, replica)) = route else {
            // Only a retry of it is at stake, which is not worth a pause or a gap.
            if !header.has_untimed
                && let Ok(Ok(plain)) = plain_of(&header, request, &mut |more| grow(&mut memory, more))
            {
                self.is_repeat(&header, (signal, position), &plain);
            }
            return Ok(0);
        };
        let undecodable = |error: super::DecodeError| PeerEntryError::Undecodable(error.to_string());
        grow(&mut memory, header.head_bytes)?;
        let plain = plain_of(&header, request, &mut |more| grow(&mut memory, more))?.map_err(undecodable)?;
        if self.is_repeat(&header, (signal, position), &plain) {
            return Ok(0);
        }
        let message = match message_of(&header, signal, plain, &mut |more| grow(&mut memory, more))? {
            Ok(Cow::Borrowed(message)) => entry.body.slice_ref(message),
            Ok(Cow::Owned(message)) => message.into(),
            Err(error) => return Err(undecodable(error)),
        };
        let mut pending = pending_of(&header, (signal, position), message);
        pending.reservation = Some(memory);
        let batch = decode_records(ingest, replica.signal(), &pending).map_err(undecodable)?;
        replica.append(vec![NewRecords { tenant: peer_tenant, ..new_records(pending, batch) }]);
        Ok(header.records())
    }

    /// Remembers a request. True when it repeats an earlier entry of the peer, which has then not stored it.
    fn is_repeat(&self, header: &IngestEntry, (signal, position): (Telemetry, u64), plain: &[u8]) -> bool {
        if header.has_untimed {
            return false;
        }
        let (key, request) = (RequestKey::of_entry(header, signal, plain), KnownRequest::of_entry(header, position));
        let [(ingest, _), _] = &self.routes;
        ingest.log().retries.remember_of_peer((self.order, signal), key, request) && header.is_doubtful
    }
}

impl Drop for PeerWriter {
    fn drop(&mut self) {
        let [(ingest, _), _] = &self.routes;
        ingest.log().retries.forget_peer(self.order);
    }
}

fn grow(memory: &mut Reservation, more_bytes: u64) -> Result<(), PeerEntryError> {
    let is_grown = memory.grow_if_free_to(memory.bytes().saturating_add(more_bytes));
    if is_grown { Ok(()) } else { Err(PeerEntryError::Memory) }
}

#[cfg(test)]
mod tests;
