//! Remembers the group of texts that were parsed, since a service repeats its exceptions for days.
//!
//! Texts are known by a hash of 128 bits, because stack traces are too long to keep.

use basics::{MIB, Reservation, TextHash};
use executor::QueryGuard;
use model::ServiceId;
use std::collections::HashMap;
use xxhash_rust::xxh3::xxh3_128;

/// Most entries. A full table is emptied: the exceptions of other days differ.
const ENTRIES_MAX: usize = 14_000;
/// The memory of a full table, and of the smaller one that it was copied from.
const TABLE_BYTES: u64 = 2 * MIB;
/// Nothing is remembered with less free memory than this, which the groups may need.
const FREE_BYTES_MIN: u64 = 16 * TABLE_BYTES;

/// Stands for three texts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Digest(u128);

/// The ids of groups, by the digests of a service and of the texts that it reported.
#[derive(Default)]
pub(super) struct KnownTexts {
    groups: HashMap<[Digest; 2], u64, TextHash>,
    memory: Option<Reservation>,
}

impl Digest {
    pub(super) fn new(texts: [&str; 3]) -> Digest {
        let hashes = texts.map(|text| xxh3_128(text.as_bytes()).to_le_bytes());
        Digest(xxh3_128(hashes.as_flattened()))
    }

    pub(super) fn from_service(service: &ServiceId) -> Digest {
        Digest::new([&service.name, &service.namespace, &service.k8s_namespace])
    }
}

impl KnownTexts {
    /// The id of the group that these texts were sorted into.
    pub(super) fn group(&self, service: Digest, texts: Digest) -> Option<u64> {
        self.groups.get(&[service, texts]).copied()
    }

    /// Does nothing while memory is short.
    pub(super) fn remember(&mut self, service: Digest, texts: Digest, id: u64, guard: &QueryGuard) {
        if self.memory.is_none() && guard.free_bytes() >= FREE_BYTES_MIN {
            self.memory = guard.reserve(TABLE_BYTES).ok();
        }
        if self.memory.is_none() {
            return;
        }
        if self.groups.len() >= ENTRIES_MAX {
            self.groups.clear();
        }
        self.groups.insert([service, texts], id);
    }
}
