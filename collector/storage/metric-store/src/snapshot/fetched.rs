//! Fetches the series of a database many at a time, for a reader that asks for one after another.

use super::{SeriesSnapshot, signed};
use crate::external::{FetchedSeries, WantedRows};
use crate::open_samples::exemplar_bytes;
use model::{LabelSet, QueryWatch, SeriesError};
use std::sync::Arc;

/// The memory of a sample in its lists.
const SAMPLE_BYTES: usize = 32;
/// A series is read for the steps of its range. Its corrections need all of that range, and up to two others.
const WINDOWS_MAX: usize = 4;

/// The series that were fetched last.
#[derive(Default)]
pub(super) struct FetchCache(Vec<Window>);

/// Consecutive series of a list.
struct Window {
    list: Arc<[LabelSet]>,
    wanted: WantedRows,
    first: usize,
    series: Vec<FetchedSeries>,
    bytes: usize,
}

impl FetchCache {
    /// The series at a place of a list. If it must be fetched, those after it are too.
    pub(super) fn get(
        &mut self,
        snapshot: &SeriesSnapshot,
        list: &Arc<[LabelSet]>,
        index: usize,
        wanted: WantedRows,
        watch: &dyn QueryWatch,
    ) -> Result<&FetchedSeries, SeriesError> {
        let known = self.0.iter().position(|window| Arc::ptr_eq(&window.list, list) && window.wanted == wanted);
        let window = known.or((self.0.len() >= WINDOWS_MAX).then_some(0)).map(|number| self.0.remove(number));
        let window = match window {
            Some(window) if known.is_some() && (window.first..window.first + window.series.len()).contains(&index) => {
                window
            }
            stale => {
                watch.holds(-signed(stale.map_or(0, |window| window.bytes)))?;
                let mut series = snapshot.ask(|external| external.read(&list[index..], wanted, watch))?;
                // The read has failed. Further reads would only wait for more failures, so the remaining series stay empty.
                if series.is_empty() {
                    series.resize(list.len() - index, FetchedSeries::default());
                }
                let bytes = series.iter().map(series_bytes).sum();
                watch.holds(signed(bytes))?;
                Window { list: list.clone(), wanted, first: index, series, bytes }
            }
        };
        self.0.push(window);
        let window = self.0.last().expect("it was just added");
        Ok(&window.series[index - window.first])
    }

    /// The memory that is charged for it.
    pub(super) fn bytes(&self) -> usize {
        self.0.iter().map(|window| window.bytes).sum()
    }
}

fn series_bytes(FetchedSeries { samples, exemplars }: &FetchedSeries) -> usize {
    let histograms: usize = samples.histograms.iter().flatten().map(|histogram| histogram.bytes()).sum();
    size_of::<FetchedSeries>() + samples.times_ms.len() * SAMPLE_BYTES + histograms + exemplar_bytes(exemplars)
}
