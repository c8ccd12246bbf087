//! `histogram_count` and the other functions that make one number of a native histogram. They leave floats out.

use crate::evaluate::Evaluator;
use crate::evaluate::change::{Change, each, with_histograms};
use crate::histograms::shares::variance;
use crate::plan::function::Statistic;
use crate::rows::{Element, GAP};

pub(crate) fn change<'e>(evaluator: &'e Evaluator<'_>, statistic: Statistic) -> Change<'e> {
    with_histograms(evaluator, each(|_| GAP), move |histogram, _| {
        Element::Float(match statistic {
            Statistic::Count => histogram.count,
            Statistic::Sum => histogram.sum,
            Statistic::Avg => histogram.sum / histogram.count,
            Statistic::Stddev => variance(histogram).sqrt(),
            Statistic::Stdvar => variance(histogram),
        })
    })
}
