//! The values of a series over the steps, where some may be histograms.
//!
//! Histograms are kept beside the floats in a list of their own, which is empty if there are none. So code for floats runs
//! as it is, and asks once for each series whether there is more to do.

use super::GAP;
use crate::PromqlError;
use crate::histograms::layout_bounds;
use crate::meter::{Meter, Tally};
use model::{NativeHistogram, SampleValue};
use std::sync::Arc;

/// Empty, or one entry for each step.
pub(crate) type Histograms = Vec<Option<Arc<NativeHistogram>>>;

/// The value of one step.
pub(crate) enum Element {
    /// A number, or [`GAP`].
    Float(f64),
    Histogram(Arc<NativeHistogram>),
}

impl From<SampleValue<'_>> for Element {
    fn from(value: SampleValue<'_>) -> Element {
        match value {
            SampleValue::Float(value) => Element::Float(value),
            SampleValue::Histogram(histogram) => Element::Histogram(histogram.clone()),
        }
    }
}

impl From<NativeHistogram> for Element {
    fn from(histogram: NativeHistogram) -> Element {
        Element::Histogram(Arc::new(histogram))
    }
}

impl From<Option<NativeHistogram>> for Element {
    fn from(histogram: Option<NativeHistogram>) -> Element {
        histogram.map_or(Element::Float(GAP), Element::from)
    }
}

/// The two lists of a [`super::Row`].
pub(crate) struct Values {
    pub(crate) floats: Vec<f64>,
    pub(crate) histograms: Histograms,
}

impl From<Vec<f64>> for Values {
    fn from(floats: Vec<f64>) -> Values {
        Values { floats, histograms: Vec::new() }
    }
}

impl Values {
    /// Calculates each step in order. The histograms are charged as they are made, and until this returns; `element`
    /// reports its work to the tally.
    pub(crate) fn collect(
        meter: &Meter<'_>,
        steps: usize,
        mut element: impl FnMut(usize, &mut Tally<'_>) -> Result<Element, PromqlError>,
    ) -> Result<Values, PromqlError> {
        let mut tally = meter.tally();
        let mut values = Values::from(Vec::with_capacity(steps));
        let mut last_step = 0;
        for step in 0..steps {
            tally.worked(1)?;
            let histogram = match element(step, &mut tally)? {
                Element::Histogram(histogram) => histogram,
                Element::Float(value) => {
                    values.floats.push(value);
                    continue;
                }
            };
            if values.histograms.is_empty() {
                tally.resize(0, steps * size_of::<usize>())?;
                values.histograms.resize(steps, None);
            }
            tally.resize(0, added_bytes(values.histograms[last_step].as_ref(), &histogram))?;
            values.floats.push(f64::NAN);
            values.histograms[step] = Some(histogram);
            last_step = step;
        }
        Ok(values)
    }
}

/// The memory of a list of histograms, in samples.
pub(crate) fn size_of_histograms(histograms: &[Option<Arc<NativeHistogram>>]) -> usize {
    let mut before = None;
    let bytes = histograms.iter().flatten().map(|histogram| added_bytes(before.replace(histogram), histogram));
    histograms.len() + bytes.sum::<usize>().div_ceil(size_of::<f64>())
}

/// The memory of a histogram, without what it shares with the one before it.
fn added_bytes(before: Option<&Arc<NativeHistogram>>, histogram: &Arc<NativeHistogram>) -> usize {
    let bounds = layout_bounds(&histogram.layout);
    match before {
        Some(before) if Arc::ptr_eq(before, histogram) => 0,
        Some(before) if std::ptr::eq(layout_bounds(&before.layout), bounds) => histogram.bytes(),
        _ => histogram.bytes() + size_of_val(bounds),
    }
}
