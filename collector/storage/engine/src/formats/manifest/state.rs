//! The state of a manifest at one moment, and the rules by which it changes.

use super::edit::{Edit, PartEntry, PartId, Tombstone, TombstoneId};
use super::limits::{FILES_MAX, OPEN_IDS_MAX, PARTS_MAX, REASON_BYTES_MAX, TOMBSTONES_MAX};
use basics::TenantId;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

/// The state at one moment. Never changes: a commit makes a new one, so readers may keep it without a lock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ManifestState {
    commit_number: u64,
    parts: BTreeMap<PartId, Arc<PartEntry>>,
    quarantined: BTreeMap<PartId, Arc<str>>,
    tombstones: BTreeMap<TombstoneId, Arc<Tombstone>>,
    ledger: BTreeMap<TenantId, u64>,
    sealed: u64,
    records: u64,
    next_part_id: u64,
    next_tombstone_id: u64,
    open_part_ids: BTreeSet<u64>,
}

/// Where an edit comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// The file, which builds a state from nothing. It begins with the watermarks.
    Snapshot,
    /// A commit.
    Commit,
}

/// Why an edit cannot be applied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BrokenRule {
    /// The id belongs or belonged to another part, or was abandoned.
    PartIdUsed(PartId),
    /// There is no such part.
    NoSuchPart(PartId),
    /// The part is invalid.
    BadPart {
        /// Its id.
        part: PartId,
        /// What is wrong with it.
        why: &'static str,
    },
    /// The id belongs or belonged to another tombstone, or was abandoned.
    TombstoneIdUsed(TombstoneId),
    /// There is no such tombstone.
    NoSuchTombstone(TombstoneId),
    /// The tombstone is invalid.
    BadTombstone {
        /// Its id.
        tombstone: TombstoneId,
        /// What is wrong with it.
        why: &'static str,
    },
    /// A number that must never decrease would decrease.
    Falls {
        /// Which one.
        what: &'static str,
        /// Its current value.
        from: u64,
        /// The value in the edit.
        to: u64,
    },
    /// The list of open ids is invalid.
    BadOpenIds(&'static str),
    /// The reason of a quarantine is too long.
    ReasonTooLong,
    /// A limit would be exceeded.
    TooMany {
        /// What is limited.
        what: &'static str,
        /// How many there may be.
        limit: u64,
    },
}

impl fmt::Display for BrokenRule {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BrokenRule::PartIdUsed(part) => write!(out, "part id {part} is not free"),
            BrokenRule::NoSuchPart(part) => write!(out, "there is no part {part}"),
            BrokenRule::BadPart { part, why } => write!(out, "part {part}: {why}"),
            BrokenRule::TombstoneIdUsed(id) => write!(out, "tombstone id {} is not free", id.0),
            BrokenRule::NoSuchTombstone(id) => write!(out, "there is no tombstone {}", id.0),
            BrokenRule::BadTombstone { tombstone, why } => write!(out, "tombstone {}: {why}", tombstone.0),
            BrokenRule::Falls { what, from, to } => write!(out, "{what} would decrease from {from} to {to}"),
            BrokenRule::BadOpenIds(why) => write!(out, "open part ids: {why}"),
            BrokenRule::ReasonTooLong => {
                write!(out, "the reason of a quarantine is longer than {REASON_BYTES_MAX} bytes")
            }
            BrokenRule::TooMany { what, limit } => write!(out, "the limit of {limit} {what} is reached"),
        }
    }
}

impl Default for ManifestState {
    /// Nothing is stored yet. Ids begin at 1.
    fn default() -> ManifestState {
        ManifestState {
            commit_number: 0,
            parts: BTreeMap::new(),
            quarantined: BTreeMap::new(),
            tombstones: BTreeMap::new(),
            ledger: BTreeMap::new(),
            sealed: 0,
            records: 0,
            next_part_id: 1,
            next_tombstone_id: 1,
            open_part_ids: BTreeSet::new(),
        }
    }
}

impl ManifestState {
    /// The parts by ascending id, including those in quarantine.
    pub fn parts(&self) -> impl ExactSizeIterator<Item = &Arc<PartEntry>> {
        self.parts.values()
    }

    /// A part.
    pub fn part(&self, id: PartId) -> Option<&Arc<PartEntry>> {
        self.parts.get(&id)
    }

    /// Why a part is in quarantine; `None` when it is not.
    pub fn quarantine_for(&self, id: PartId) -> Option<&str> {
        self.quarantined.get(&id).map(|reason| &**reason)
    }

    /// True for a part that exists and is not in quarantine.
    pub fn is_live(&self, id: PartId) -> bool {
        self.part(id).is_some() && self.quarantine_for(id).is_none()
    }

    /// The number of records that its tombstones hide.
    pub fn hidden_records(&self) -> u64 {
        self.tombstones().map(|tombstone| tombstone.records).sum()
    }

    /// The parts in quarantine, and why.
    pub fn quarantined(&self) -> impl ExactSizeIterator<Item = (PartId, &str)> {
        self.quarantined.iter().map(|(id, reason)| (*id, &**reason))
    }

    /// The tombstones by ascending id.
    pub fn tombstones(&self) -> impl ExactSizeIterator<Item = &Arc<Tombstone>> {
        self.tombstones.values()
    }

    /// The number of the commit that made this state. Commits count from 1, without gaps and across restarts.
    pub fn commit_number(&self) -> u64 {
        self.commit_number
    }

    /// How many records of a tenant were ever sealed, including those whose parts are gone.
    pub fn ledger_base(&self, tenant: TenantId) -> u64 {
        self.ledger.get(&tenant).copied().unwrap_or(0)
    }

    /// The bases of all tenants that have one.
    pub fn ledger_bases(&self) -> impl ExactSizeIterator<Item = (TenantId, u64)> {
        self.ledger.iter().map(|(tenant, stored)| (*tenant, *stored))
    }

    /// Everything before this position of the write-ahead log is in parts.
    pub fn sealed(&self) -> u64 {
        self.sealed
    }

    /// The first position of the write-ahead log that neither a part nor a tombstone refers to.
    pub fn reached(&self) -> u64 {
        self.tombstones().map(|tombstone| tombstone.settled_at).fold(self.sealed, u64::max)
    }

    /// True when a part with this id was committed before, or never will be.
    pub fn has_spent(&self, id: PartId) -> bool {
        id.0 < self.next_part_id && !self.open_part_ids.contains(&id.0)
    }

    /// The same state without some of its parts.
    #[must_use]
    pub fn without(&self, parts: &[PartId]) -> ManifestState {
        let mut state = self.clone();
        for id in parts {
            basics::ignore_error(state.remove_part(*id).map_err(|broken| broken.to_string()), "it has no such part");
        }
        state
    }

    /// Records of all parts.
    pub fn records(&self) -> u64 {
        self.records
    }

    /// The lowest part id that was never given out. After a start, new ids count up from here.
    pub fn next_part_id(&self) -> u64 {
        self.next_part_id
    }

    /// The lowest id that a tombstone may have.
    pub fn next_tombstone_id(&self) -> u64 {
        self.next_tombstone_id
    }

    /// The state after some edits, or the index of the first invalid edit and the reason.
    pub(crate) fn with(&self, edits: &[Edit]) -> Result<ManifestState, (usize, BrokenRule)> {
        let mut state = ManifestState { commit_number: self.commit_number.saturating_add(1), ..self.clone() };
        for (number, edit) in edits.iter().enumerate() {
            state.apply(edit, Phase::Commit).map_err(|broken| (number, broken))?;
        }
        Ok(state)
    }

    /// The empty state that a stored one is rebuilt from, in [`Phase::Snapshot`].
    pub(crate) fn empty_at(commit_number: u64) -> ManifestState {
        ManifestState { commit_number, ..ManifestState::default() }
    }

    /// Applies one edit. After an error the state must be discarded.
    pub(crate) fn apply(&mut self, edit: &Edit, phase: Phase) -> Result<(), BrokenRule> {
        match edit {
            Edit::AddPart(part) => self.add_part(part, phase),
            Edit::RemovePart(id) => self.remove_part(*id),
            Edit::Sealed(position) => rise("the sealed position", &mut self.sealed, *position),
            Edit::LedgerBase { tenant, stored } => {
                rise("the ledger's base", self.ledger.entry(*tenant).or_default(), *stored)
            }
            Edit::AddTombstone(tombstone) => self.add_tombstone(tombstone, phase),
            Edit::DropTombstone(id) => match self.tombstones.remove(id) {
                Some(_) => Ok(()),
                None => Err(BrokenRule::NoSuchTombstone(*id)),
            },
            Edit::Quarantine { part, reason } => self.quarantine(*part, reason),
            Edit::NextIds { part, tombstone, open_parts } => self.raise_ids(*part, *tombstone, open_parts),
        }
    }

    /// Forgets the ids that were given out and not used: the process that had them has ended.
    pub(crate) fn close_open_ids(&mut self) {
        self.open_part_ids.clear();
    }

    /// The edits that build this state from the empty one, in [`Phase::Snapshot`].
    pub(crate) fn snapshot(&self) -> impl Iterator<Item = Edit> {
        let ids = Edit::NextIds {
            part: self.next_part_id,
            tombstone: self.next_tombstone_id,
            open_parts: self.open_part_ids.iter().copied().collect(),
        };
        let ledger = self.ledger.iter().map(|(tenant, stored)| Edit::LedgerBase { tenant: *tenant, stored: *stored });
        let parts = self.parts.values().map(|part| Edit::AddPart((**part).clone()));
        let reasons = self.quarantined.iter();
        let reasons = reasons.map(|(part, reason)| Edit::Quarantine { part: *part, reason: reason.to_string() });
        let tombstones = self.tombstones.values().map(|tombstone| Edit::AddTombstone((**tombstone).clone()));
        [ids, Edit::Sealed(self.sealed)].into_iter().chain(ledger).chain(parts).chain(reasons).chain(tombstones)
    }

    fn add_part(&mut self, part: &PartEntry, phase: Phase) -> Result<(), BrokenRule> {
        if let Some(why) = what_is_wrong_with(part) {
            return Err(BrokenRule::BadPart { part: part.id, why });
        }
        if self.parts.len() >= PARTS_MAX {
            return Err(BrokenRule::TooMany { what: "parts", limit: PARTS_MAX as u64 });
        }
        match phase {
            Phase::Snapshot => self.expect_used(part.id)?,
            Phase::Commit => self.use_part_id(part.id)?,
        }
        let overflow = BrokenRule::BadPart { part: part.id, why: "the number of records overflows" };
        self.records = self.records.checked_add(part.records).ok_or(overflow)?;
        self.parts.insert(part.id, Arc::new(part.clone()));
        Ok(())
    }

    fn expect_used(&self, id: PartId) -> Result<(), BrokenRule> {
        let is_used = (1..self.next_part_id).contains(&id.0) && !self.open_part_ids.contains(&id.0);
        if is_used && !self.parts.contains_key(&id) { Ok(()) } else { Err(BrokenRule::PartIdUsed(id)) }
    }

    /// Seals and merges may finish out of order, so ids are not used in order.
    fn use_part_id(&mut self, id: PartId) -> Result<(), BrokenRule> {
        if id.0 < self.next_part_id {
            return if self.open_part_ids.remove(&id.0) { Ok(()) } else { Err(BrokenRule::PartIdUsed(id)) };
        }
        let Some(next) = id.0.checked_add(1) else { return Err(BrokenRule::PartIdUsed(id)) };
        let first_open = self.next_part_id.max(id.0.saturating_sub(OPEN_IDS_MAX as u64));
        self.open_part_ids.extend(first_open..id.0);
        self.next_part_id = next;
        self.close_surplus_ids();
        Ok(())
    }

    fn close_surplus_ids(&mut self) {
        while self.open_part_ids.len() > OPEN_IDS_MAX {
            self.open_part_ids.pop_first();
        }
    }

    fn remove_part(&mut self, id: PartId) -> Result<(), BrokenRule> {
        let Some(part) = self.parts.remove(&id) else { return Err(BrokenRule::NoSuchPart(id)) };
        let negative = BrokenRule::BadPart { part: id, why: "it has more records than the store" };
        self.records = self.records.checked_sub(part.records).ok_or(negative)?;
        self.quarantined.remove(&id);
        Ok(())
    }

    fn add_tombstone(&mut self, tombstone: &Tombstone, phase: Phase) -> Result<(), BrokenRule> {
        let bad = |why| BrokenRule::BadTombstone { tombstone: tombstone.id, why };
        if tombstone.time_min > tombstone.time_max {
            return Err(bad("its time range is reversed"));
        }
        if tombstone.records == 0 {
            return Err(bad("it hides nothing"));
        }
        if tombstone.sequence_min > tombstone.sequence_max {
            return Err(bad("its sequence range is reversed"));
        }
        if self.tombstones.len() >= TOMBSTONES_MAX {
            return Err(BrokenRule::TooMany { what: "tombstones", limit: TOMBSTONES_MAX as u64 });
        }
        let id = tombstone.id;
        let is_free = match phase {
            Phase::Snapshot => (1..self.next_tombstone_id).contains(&id.0) && !self.tombstones.contains_key(&id),
            Phase::Commit => id.0 >= self.next_tombstone_id && id.0 < u64::MAX,
        };
        if !is_free {
            return Err(BrokenRule::TombstoneIdUsed(id));
        }
        if phase == Phase::Commit {
            self.next_tombstone_id = id.0 + 1;
        }
        self.tombstones.insert(id, Arc::new(tombstone.clone()));
        Ok(())
    }

    fn quarantine(&mut self, part: PartId, reason: &str) -> Result<(), BrokenRule> {
        if !self.parts.contains_key(&part) {
            return Err(BrokenRule::NoSuchPart(part));
        }
        if reason.len() > REASON_BYTES_MAX {
            return Err(BrokenRule::ReasonTooLong);
        }
        self.quarantined.insert(part, reason.into());
        Ok(())
    }

    fn raise_ids(&mut self, part: u64, tombstone: u64, open: &[u64]) -> Result<(), BrokenRule> {
        if open.len() > OPEN_IDS_MAX {
            return Err(BrokenRule::BadOpenIds("there are too many"));
        }
        if !open.is_sorted_by(|left, right| left < right) {
            return Err(BrokenRule::BadOpenIds("they are not ascending"));
        }
        let before = self.next_part_id;
        if !open.iter().all(|id| (before..part).contains(id) || self.open_part_ids.contains(id)) {
            return Err(BrokenRule::BadOpenIds("one of them is not free"));
        }
        rise("the next part id", &mut self.next_part_id, part)?;
        rise("the next tombstone id", &mut self.next_tombstone_id, tombstone)?;
        self.open_part_ids.extend(open);
        self.close_surplus_ids();
        Ok(())
    }
}

fn rise(what: &'static str, number: &mut u64, to: u64) -> Result<(), BrokenRule> {
    if to < *number {
        return Err(BrokenRule::Falls { what, from: *number, to });
    }
    *number = to;
    Ok(())
}

fn what_is_wrong_with(part: &PartEntry) -> Option<&'static str> {
    let has_twins =
        (1..part.files.len()).any(|at| (0..at).any(|before| part.files[before].kind == part.files[at].kind));
    match part {
        _ if part.time_min > part.time_max => Some("its time range is reversed"),
        _ if part.sequence_min > part.sequence_max => Some("its sequence range is reversed"),
        _ if part.records == 0 => Some("it has no records"),
        _ if part.files.is_empty() => Some("it has no files"),
        _ if part.files.len() > FILES_MAX => Some("it has too many files"),
        _ if has_twins => Some("it has two files of the same kind"),
        _ => None,
    }
}
