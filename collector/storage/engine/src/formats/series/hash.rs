//! One hash for a set of labels, wherever it is stored: in memory as texts, or in a part as the numbers of texts.

use basics::TextHash;
use model::LabelSet;

/// Hashes label sets. Seeded anew for each process, and never stored.
#[derive(Debug, Clone, Default)]
pub struct LabelHash {
    texts: TextHash,
}

impl LabelHash {
    /// The hash of a label set.
    pub fn hash(&self, labels: &LabelSet) -> u64 {
        labels.iter().fold(0, |so_far, (name, value)| LabelHash::with(so_far, self.text(name), self.text(value)))
    }

    /// The hash of a name or value.
    pub(crate) fn text(&self, text: &str) -> u64 {
        self.texts.hash(text)
    }

    /// Extends the hash of some labels by one more label.
    pub(crate) fn with(so_far: u64, name: u64, value: u64) -> u64 {
        let mixed = u128::from(so_far ^ name) * u128::from(value | 1) + u128::from(name.rotate_left(32) ^ value);
        let low = mixed & u128::from(u64::MAX);
        let high = mixed >> 64;
        u64::try_from(low ^ high).unwrap_or_default()
    }
}
