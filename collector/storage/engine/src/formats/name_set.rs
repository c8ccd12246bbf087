//! A set of dotted names that can prove that a name is absent. It keeps only their hashes.
//!
//! A *container* is a name whose value may have names of its own that are not listed, as a list has.

use crate::formats::part::{TableReader, TableWriter};
use crate::limits::LISTED_NAMES_MAX;
use xxhash_rust::xxh3::xxh3_64_with_seed;

const NAME_SEED: u64 = 0;
const CONTAINER_SEED: u64 = 1;

/// The hashes of some names, ascending. `None` stands for any name.
#[derive(Debug, Clone)]
pub(crate) struct NameSet(Option<Vec<u32>>);

impl NameSet {
    pub(crate) const EMPTY: NameSet = NameSet(Some(Vec::new()));
    pub(crate) const ANY: NameSet = NameSet(None);

    pub(crate) fn add(&mut self, name: &str) {
        self.insert(hash(name, NAME_SEED));
    }

    pub(crate) fn add_container(&mut self, name: &str) {
        self.insert(hash(name, CONTAINER_SEED));
    }

    /// Adds the names that another set lists.
    pub(crate) fn add_listed(&mut self, other: &NameSet) {
        for hash in other.0.iter().flatten() {
            self.insert(*hash);
        }
    }

    /// Adds the names of another set, which may be any.
    pub(crate) fn add_all(&mut self, other: &NameSet) {
        if other.0.is_none() {
            *self = NameSet::ANY;
        }
        self.add_listed(other);
    }

    pub(crate) fn memory_bytes(&self) -> u64 {
        self.0.as_ref().map_or(0, |hashes| hashes.capacity() * size_of::<u32>()) as u64
    }

    pub(crate) fn is_any(&self) -> bool {
        self.0.is_none()
    }

    pub(crate) fn has_more_than(&self, count: usize) -> bool {
        self.0.as_ref().is_none_or(|hashes| hashes.len() > count)
    }

    /// False when the set has neither the name nor a container above it.
    pub(crate) fn may_have(&self, name: &str) -> bool {
        self.contains(hash(name, NAME_SEED)) || self.may_have_container_of(name)
    }

    pub(crate) fn may_have_container_of(&self, name: &str) -> bool {
        name.match_indices('.').any(|(dot, _)| self.contains(hash(&name[..dot], CONTAINER_SEED)))
    }

    pub(crate) fn encode(&self, out: &mut TableWriter) {
        out.number(self.0.as_ref().map_or(0, |hashes| hashes.len() as u64 + 1));
        for hash in self.0.iter().flatten() {
            out.0.extend(hash.to_le_bytes());
        }
    }

    /// `None` for invalid bytes.
    pub(crate) fn decode(reader: &mut TableReader<'_>) -> Option<NameSet> {
        let Some(count) = (reader.narrow()? as usize).checked_sub(1) else { return Some(NameSet::ANY) };
        let (words, _) = reader.bytes(count.checked_mul(size_of::<u32>())?)?.as_chunks();
        let hashes: Vec<u32> = words.iter().copied().map(u32::from_le_bytes).collect();
        hashes.is_sorted().then_some(NameSet(Some(hashes)))
    }

    fn contains(&self, hash: u32) -> bool {
        self.0.as_ref().is_none_or(|hashes| hashes.binary_search(&hash).is_ok())
    }

    fn insert(&mut self, hash: u32) {
        let Some(hashes) = &mut self.0 else { return };
        match hashes.binary_search(&hash) {
            Ok(_) => {}
            Err(_) if hashes.len() >= LISTED_NAMES_MAX => *self = NameSet::ANY,
            Err(index) => hashes.insert(index, hash),
        }
    }
}

fn hash(name: &str, seed: u64) -> u32 {
    (xxh3_64_with_seed(name.as_bytes(), seed) >> u32::BITS) as u32
}
