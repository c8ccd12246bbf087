//! Tells apart the totals that several collectors keep of one series.
//!
//! Each collector adds up the spans, log records and deltas that it took in. A query sums over the label, as it does over the
//! replicas of a service. Values that senders have added up themselves get no label: they are the same on any collector.

use model::{Exemplar, LabelSet, Sample, SeriesNumber, SeriesSink};
use std::sync::Arc;

const LABEL: &str = "collector";
/// A sender's own label of that name gets the prefix that Prometheus would give it.
const EXPORTED_LABEL: &str = "exported_collector";

struct LabellingSink<'a> {
    collector: &'a Arc<str>,
    sink: &'a mut dyn SeriesSink,
}

/// Calls `write` with a sink that adds the name of the collector, if there is one, to each series.
#[inline]
pub(crate) fn with_label(
    collector: Option<&Arc<str>>,
    sink: &mut dyn SeriesSink,
    write: &mut dyn FnMut(&mut dyn SeriesSink),
) {
    match collector {
        Some(collector) => write(&mut LabellingSink { collector, sink }),
        None => write(sink),
    }
}

/// The labels of a total in the history.
pub(crate) fn labelled(labels: &LabelSet, collector: &Arc<str>) -> LabelSet {
    let sent = labels.iter().map(|(name, value)| (exported_name(name), value.clone()));
    LabelSet::new(sent.chain([(LABEL.into(), collector.clone())]).collect())
}

/// Renames a sender's label that would clash with the collector's.
fn exported_name(name: &Arc<str>) -> Arc<str> {
    if **name == *LABEL { EXPORTED_LABEL.into() } else { name.clone() }
}

impl SeriesSink for LabellingSink<'_> {
    fn series(&mut self, labels: &LabelSet) -> Option<SeriesNumber> {
        self.sink.series(&labelled(labels, self.collector))
    }

    fn append_sample(&mut self, series: SeriesNumber, sample: Sample<'_>) -> bool {
        self.sink.append_sample(series, sample)
    }

    fn append_exemplar(&mut self, series: SeriesNumber, exemplar: &Exemplar) -> bool {
        self.sink.append_exemplar(series, exemplar)
    }
}
