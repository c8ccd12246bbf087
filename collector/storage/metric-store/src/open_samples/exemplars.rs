//! The unsealed exemplars of one series, thinned out as they arrive.

use engine::series::{exemplar_window, is_outranked, thin_exemplars};
use model::Exemplar;
use std::collections::BTreeMap;

/// The share of a window in the nodes of the map.
const WINDOW_BYTES: usize = 384;
/// The references to the name and value of a label, and their counts.
const LABEL_BYTES: usize = 64;

#[derive(Debug, Clone, Default)]
pub(crate) struct OpenExemplars {
    by_window: BTreeMap<i64, Vec<Exemplar>>,
    pub(crate) count: usize,
    pub(crate) heap_bytes: usize,
}

impl OpenExemplars {
    pub(crate) fn push(&mut self, exemplar: &Exemplar) {
        let kept = self.by_window.entry(exemplar_window(exemplar.time_ms)).or_insert_with(|| {
            self.heap_bytes += WINDOW_BYTES;
            Vec::new()
        });
        if is_outranked(exemplar, kept) {
            return;
        }
        let count = kept.len();
        let bytes = exemplar_bytes(kept);
        kept.push(exemplar.clone());
        thin_exemplars(kept);
        self.count = self.count + kept.len() - count;
        self.heap_bytes = self.heap_bytes + exemplar_bytes(kept) - bytes;
    }

    /// Those in a range of time, both ends included, oldest first.
    pub(crate) fn within(&self, first_ms: i64, last_ms: i64) -> impl Iterator<Item = &Exemplar> {
        let windows = self.by_window.range(exemplar_window(first_ms)..=exemplar_window(last_ms.max(first_ms)));
        windows.flat_map(|(_, kept)| kept).filter(move |exemplar| (first_ms..=last_ms).contains(&exemplar.time_ms))
    }
}

/// Their memory.
pub(crate) fn exemplar_bytes(exemplars: &[Exemplar]) -> usize {
    let labels = exemplars.iter().flat_map(|exemplar| exemplar.labels.iter());
    2 * size_of_val(exemplars) + labels.map(|(name, value)| LABEL_BYTES + name.len() + value.len()).sum::<usize>()
}
