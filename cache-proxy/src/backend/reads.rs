//! How often a backend had what was read, by namespace.

use crate::config::NamespaceConfig;
use std::sync::atomic::{AtomicU64, Ordering};

/// Reads of one group of keys.
#[derive(Debug)]
pub(crate) struct GroupReads {
    /// `_all` for every key.
    pub(crate) name: String,
    prefix: Vec<u8>,
    pub(crate) hits: AtomicU64,
    pub(crate) misses: AtomicU64,
}

/// Every key, then the namespaces.
#[derive(Debug)]
pub(crate) struct Reads(Vec<GroupReads>);

impl Reads {
    pub(crate) fn new(namespaces: &[NamespaceConfig]) -> Reads {
        let namespaces = namespaces.iter().map(|namespace| new_group(&namespace.name, format!("{}:", namespace.name)));
        Reads([new_group("_all", String::new())].into_iter().chain(namespaces).collect())
    }

    /// The index of the namespace that a key belongs to; 0 for none.
    pub(crate) fn group(&self, key: &[u8]) -> u8 {
        let index = self.0.iter().skip(1).position(|group| key.starts_with(&group.prefix));
        index.and_then(|index| u8::try_from(index + 1).ok()).unwrap_or(0)
    }

    /// Counts a read by its reply.
    pub(crate) fn note(&self, group: u8, reply: &[u8]) {
        self.count(group, !reply.starts_with(b"$-1") && !reply.starts_with(b"_"));
    }

    pub(crate) fn count(&self, group: u8, is_hit: bool) {
        let count = |group: &GroupReads| {
            let count = if is_hit { &group.hits } else { &group.misses };
            count.fetch_add(1, Ordering::Relaxed);
        };
        if let Some(all) = self.0.first() {
            count(all);
        }
        if group > 0
            && let Some(namespace) = self.0.get(usize::from(group))
        {
            count(namespace);
        }
    }

    pub(crate) fn groups(&self) -> &[GroupReads] {
        &self.0
    }
}

/// Creates zeroed counters for the keys with a prefix.
fn new_group(name: &str, prefix: String) -> GroupReads {
    GroupReads {
        name: name.to_owned(),
        prefix: prefix.into_bytes(),
        hits: AtomicU64::new(0),
        misses: AtomicU64::new(0),
    }
}
