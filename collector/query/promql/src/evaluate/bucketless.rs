//! Leaves out the buckets of histograms where only their count and sum reach the result.
//!
//! `histogram_count(sum(rate(h[5m])))` then calculates with two numbers for each sample. A reset may show in the buckets
//! alone, so it is looked for first and kept as a hint. Prometheus does the same, which is why both warn of conflicting
//! resets under `histogram_count` where they do not without it.

use crate::PromqlError;
use crate::histograms::{is_reset, work};
use crate::meter::Tally;
use crate::plan::function::{Function, OverRange, Statistic};
use crate::plan::{AggregateOperator, BinaryOperator, Kind, Node, Selector};
use crate::rows::{Histograms, Stretch};
use model::{BucketLayout, NativeHistogram, ResetHint};
use std::sync::Arc;

/// The selectors of a plan whose buckets do not matter.
pub(crate) struct Bucketless<'p>(Vec<&'p Selector>);

impl<'p> Bucketless<'p> {
    pub(crate) fn from_plan(plan: &'p Node) -> Bucketless<'p> {
        let mut found = Bucketless(Vec::new());
        found.search(plan, false);
        found
    }

    pub(crate) fn contains(&self, selector: &Selector) -> bool {
        self.0.iter().any(|known| std::ptr::eq(*known, selector))
    }

    fn search(&mut self, node: &'p Node, is_bucketless: bool) {
        match &node.kind {
            Kind::Selector(selector) if is_bucketless => self.0.push(selector),
            Kind::Range(range) if is_bucketless => self.0.push(&range.selector),
            Kind::Number(_) | Kind::Text(_) | Kind::Selector(_) | Kind::Range(_) => {}
            // A subquery drops the hints, so its resets must show in the buckets.
            Kind::Subquery(subquery) => self.search(&subquery.inner, false),
            Kind::Call(function, arguments) => {
                let is_bucketless = match function {
                    // Directly around a selector there is no calculation to save.
                    Function::Statistic(Statistic::Count | Statistic::Sum | Statistic::Avg) => {
                        !matches!(arguments[0].kind, Kind::Selector(_))
                    }
                    Function::OverRange(function) => is_bucketless && *function != OverRange::Changes,
                    _ => false,
                };
                for argument in arguments {
                    self.search(argument, is_bucketless);
                }
            }
            Kind::Aggregate(aggregate) => {
                if let Some(parameter) = &aggregate.parameter {
                    self.search(parameter, false);
                }
                self.search(&aggregate.argument, is_bucketless && aggregate.operator != AggregateOperator::CountValues);
            }
            Kind::Binary(binary) => {
                let reads_buckets = matches!(binary.operator, BinaryOperator::Comparison(_) | BinaryOperator::Trim(_));
                self.search(&binary.left, is_bucketless && !reads_buckets);
                self.search(&binary.right, is_bucketless && !reads_buckets);
            }
            Kind::Negated(inner) => self.search(inner, is_bucketless),
        }
    }
}

/// The histograms of a series with only count, sum and reset hint. The tally holds their memory.
pub(crate) fn stripped(samples: Stretch<'_>, tally: &mut Tally<'_>) -> Result<Histograms, PromqlError> {
    let no_bounds = BucketLayout::Custom(Arc::new([]));
    let mut before = None;
    tally.resize(0, samples.histograms.len() * (size_of::<usize>() + NativeHistogram::default().bytes()))?;
    let mut all = Vec::with_capacity(samples.histograms.len());
    for histogram in samples.histograms {
        tally.worked(histogram.as_deref().map_or(1, work))?;
        let histogram = histogram.as_deref();
        all.push(histogram.map(|histogram| Arc::new(strip_buckets(&no_bounds, before, histogram))));
        before = histogram.or(before);
    }
    Ok(all)
}

/// Drops a histogram's buckets, and records in its hint whether it was reset since `before`.
fn strip_buckets(
    no_bounds: &BucketLayout,
    before: Option<&NativeHistogram>,
    histogram: &NativeHistogram,
) -> NativeHistogram {
    let NativeHistogram { count, sum, .. } = *histogram;
    let reset_hint = match (before, histogram.reset_hint) {
        (Some(before), ResetHint::Unknown | ResetHint::NotReset) if is_reset(before, histogram) => ResetHint::Reset,
        (Some(_), ResetHint::Unknown) => ResetHint::NotReset,
        (_, hint) => hint,
    };
    let layout = match histogram.layout {
        BucketLayout::Exponential { .. } => BucketLayout::default(),
        BucketLayout::Custom(_) => no_bounds.clone(),
    };
    NativeHistogram { reset_hint, layout, count, sum, ..NativeHistogram::default() }
}
