//! Members with scores, in the order of their scores.
//!
//! The order is kept in blocks of bounded length: a search is two binary searches, a rank is a sum over blocks, and what an
//! insertion moves fits into the nearest cache. An entry of the order is a score and the place of its member, 16 bytes.
//!
//! Always true: `order` holds each place of `members` once, by score and then by the bytes of the member.

use crate::changes::read_outcome;
use crate::defragment::{Defragmenter, RemainingIndexes};
use crate::recorder::{RecordedCollection, Recorder};
use crate::table::Table;
use std::cmp::Ordering;

/// A block that grows beyond this is halved.
const BLOCK_ENTRIES_MAX: usize = 512;

#[derive(Debug, Clone, Copy)]
struct RankedMember {
    score: f64,
    position: u32,
}

#[derive(Debug)]
pub(crate) struct SortedSet {
    members: Table<f64>,
    order: Vec<Vec<RankedMember>>,
}

/// A place in the order: the block, and the entry in it.
#[derive(Debug, Clone, Copy)]
struct Spot {
    block: usize,
    entry: usize,
}

impl SortedSet {
    pub(crate) fn new(seed: u64) -> SortedSet {
        SortedSet { members: Table::new(seed), order: Vec::new() }
    }

    pub(crate) fn len(&self) -> usize {
        self.members.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.members.bytes() + self.len() * size_of::<RankedMember>() * 3 / 2
    }

    pub(crate) fn members(&self) -> &Table<f64> {
        &self.members
    }

    /// The order follows from the members, so only their changes are recorded.
    pub(crate) fn members_recorder(&mut self) -> &mut Recorder {
        &mut self.members.recorder
    }

    /// See [`Table::relocate`]. The order has no more blocks than the table has places, so one walk covers both.
    pub(crate) fn relocate(&mut self, remaining: &mut RemainingIndexes, defragmenter: &mut Defragmenter) -> bool {
        self.members.relocate(remaining, defragmenter, |defragmenter, index, _| {
            if let Some(block) = self.order.get_mut(index) {
                defragmenter.visit(block);
            }
            if index == 0 {
                defragmenter.visit(&mut self.order);
            }
            true
        })
    }

    pub(crate) fn score(&self, member: &[u8]) -> Option<f64> {
        self.members.get(member).copied()
    }

    fn member(&self, ranked: &RankedMember) -> &[u8] {
        self.members.at(ranked.position).map(|(member, _)| member).unwrap_or_default()
    }

    /// The first position for which `is_before` is false.
    fn spot(&self, mut is_before: impl FnMut(f64, &[u8]) -> bool) -> Spot {
        let mut holds = |ranked: &RankedMember| is_before(ranked.score, self.member(ranked));
        let block = self.order.partition_point(|block| block.last().is_some_and(&mut holds));
        let entry = self.order.get(block).map_or(0, |block| block.partition_point(&mut holds));
        Spot { block, entry }
    }

    fn spot_for(&self, score: f64, member: &[u8]) -> Spot {
        self.spot(|other, name| compare(other, name, score, member) == Ordering::Less)
    }

    /// How many members `is_before` holds for; they are the first ones.
    pub(crate) fn count_before(&self, is_before: impl FnMut(f64, &[u8]) -> bool) -> usize {
        let spot = self.spot(is_before);
        self.order.iter().take(spot.block).map(Vec::len).sum::<usize>() + spot.entry
    }

    /// How many members come before this one.
    pub(crate) fn rank(&self, member: &[u8]) -> Option<usize> {
        let score = self.score(member)?;
        Some(self.count_before(|other, name| compare(other, name, score, member) == Ordering::Less))
    }

    /// Sets the score of a member and returns the previous score.
    pub(crate) fn insert(&mut self, member: &[u8], score: f64) -> Option<f64> {
        let Some(position) = self.members.find(member) else {
            let position = self.members.insert_new(member, score);
            self.add_ranked(RankedMember { score, position }, member);
            return None;
        };
        let old = self.members.at(position).map(|(_, score)| *score)?;
        if old != score {
            self.remove_ranked(old, member);
            self.members.replace_at(position, score);
            self.add_ranked(RankedMember { score, position }, member);
        }
        Some(old)
    }

    fn add_ranked(&mut self, ranked: RankedMember, member: &[u8]) {
        // The new member is in the table already, and equal to itself: it stops the search like any later one.
        let mut spot = self.spot_for(ranked.score, member);
        if spot.block == self.order.len() {
            match self.order.last() {
                None => self.order.push(Vec::new()),
                Some(last) => spot = Spot { block: self.order.len() - 1, entry: last.len() },
            }
        }
        let Some(block) = self.order.get_mut(spot.block) else { return };
        block.insert(spot.entry, ranked);
        if block.len() > BLOCK_ENTRIES_MAX {
            // Members that come in order leave full blocks behind.
            let half = if spot.entry + 1 == block.len() { block.len() - 1 } else { block.len() / 2 };
            let later = block.split_off(half);
            self.order.insert(spot.block + 1, later);
        }
    }

    fn remove_ranked(&mut self, score: f64, member: &[u8]) {
        let spot = self.spot_for(score, member);
        let Some(block) = self.order.get_mut(spot.block) else { return };
        if spot.entry < block.len() {
            block.remove(spot.entry);
        }
        if block.is_empty() {
            self.order.remove(spot.block);
        }
    }

    pub(crate) fn remove(&mut self, member: &[u8]) -> Option<f64> {
        let score = self.score(member)?;
        self.remove_ranked(score, member);
        self.members.remove(member);
        self.pack();
        Some(score)
    }

    fn pack(&mut self) {
        let Some(moved) = self.members.pack() else { return };
        for ranked in self.order.iter_mut().flatten() {
            ranked.position = moved.get(ranked.position as usize).copied().unwrap_or(ranked.position);
        }
    }

    /// Removes the members with ranks from `begin` to before `end`, and returns them.
    pub(crate) fn remove_ranks(&mut self, begin: usize, end: usize) -> Vec<(Box<[u8]>, f64)> {
        let names: Vec<Box<[u8]>> = self.range(begin, end).map(|(member, _)| member.into()).collect();
        let removed = names.into_iter().filter_map(|name| self.remove(&name).map(|score| (name, score)));
        removed.collect()
    }

    /// The members in their order.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = (&[u8], f64)> {
        self.order.iter().flatten().map(|ranked| (self.member(ranked), ranked.score))
    }

    /// The members with ranks from `begin` to before `end`, in their order.
    pub(crate) fn range(&self, begin: usize, end: usize) -> impl Iterator<Item = (&[u8], f64)> {
        let mut skipped = begin;
        let mut block = 0;
        while let Some(len) = self.order.get(block).map(Vec::len).filter(|len| *len <= skipped) {
            skipped -= len;
            block += 1;
        }
        let blocks = self.order.get(block..).unwrap_or_default();
        let entries = blocks.iter().flatten().skip(skipped).take(end.saturating_sub(begin));
        entries.map(|ranked| (self.member(ranked), ranked.score))
    }
}

/// The order of members: by score, then by their bytes. Minus zero is zero.
fn compare(score: f64, member: &[u8], other_score: f64, other: &[u8]) -> Ordering {
    score.partial_cmp(&other_score).unwrap_or(Ordering::Equal).then_with(|| member.cmp(other))
}

impl RecordedCollection for SortedSet {
    fn recorder(&mut self) -> &mut Recorder {
        self.members_recorder()
    }

    fn apply(&mut self, changes: &mut &[u8]) -> Option<()> {
        match read_outcome(changes)? {
            (member, Some(score)) => self.insert(member, score),
            (member, None) => self.remove(member),
        };
        Some(())
    }

    fn begin_copy(&mut self) -> Self {
        SortedSet::new(0)
    }

    fn copy_piece(&mut self, cursor: u128, bytes_max: usize, out: &mut Vec<u8>) -> Option<u128> {
        self.members().write_piece(cursor, bytes_max, out)
    }
}

#[cfg(test)]
mod tests;
