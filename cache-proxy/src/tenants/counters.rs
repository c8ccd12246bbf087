//! Counts of commands and keys, for one tenant or summed over several.

use cache_engine::{Counts, Engine, Namespace, NamespaceSettings};

/// Commands by outcome. They are counted while the engine is locked, so at no extra cost.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Tally {
    pub(crate) reads: u64,
    pub(crate) writes: u64,
    pub(crate) others: u64,
    pub(crate) refused: u64,
    /// The scripts among the refused commands that were killed or reached a limit.
    pub(crate) stopped_scripts: u64,
}

impl Tally {
    pub(crate) fn total(&self) -> u64 {
        self.reads + self.writes + self.others + self.refused
    }

    fn add(&mut self, other: Tally) {
        self.reads += other.reads;
        self.writes += other.writes;
        self.others += other.others;
        self.refused += other.refused;
        self.stopped_scripts += other.stopped_scripts;
    }
}

/// Key counters of one tenant, or of several.
#[derive(Debug, Clone, Default)]
pub(crate) struct Counters {
    pub(crate) tally: Tally,
    pub(crate) counts: Counts,
    pub(crate) keys: usize,
    /// Clients that wait for data.
    pub(crate) waiting: usize,
    /// Clients that are notified of changes.
    pub(crate) tracking_clients: usize,
    /// Keys whose changes a client is notified of.
    pub(crate) tracked_keys: usize,
    /// In the order of the configuration.
    pub(crate) namespaces: Vec<Namespace>,
}

impl Counters {
    /// Creates counters that are all zero.
    pub(crate) fn new(namespaces: &[NamespaceSettings]) -> Counters {
        Counters { namespaces: namespaces.iter().map(empty_namespace).collect(), ..Counters::default() }
    }

    pub(crate) fn from_engine(engine: &Engine, tally: Tally) -> Counters {
        let (tracking_clients, tracked_keys) = engine.tracking_counts();
        Counters {
            tally,
            counts: engine.counts(),
            keys: engine.key_count(),
            waiting: engine.waiting_clients(),
            tracking_clients,
            tracked_keys,
            namespaces: engine.namespaces().to_vec(),
        }
    }

    pub(crate) fn add(&mut self, other: &Counters) {
        self.tally.add(other.tally);
        self.counts.add(&other.counts);
        self.keys += other.keys;
        self.waiting += other.waiting;
        self.tracking_clients += other.tracking_clients;
        self.tracked_keys += other.tracked_keys;
        for (total, other) in self.namespaces.iter_mut().zip(&other.namespaces) {
            total.counts.add(&other.counts);
        }
    }
}

/// Creates a namespace whose counts are zero.
fn empty_namespace(settings: &NamespaceSettings) -> Namespace {
    Namespace { name: settings.name.clone(), is_durable: settings.is_durable, counts: Counts::default() }
}
