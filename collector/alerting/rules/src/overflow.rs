//! Bounds the alerts of a rule without hiding any trouble: the worst series get an alert each, and one more alert counts the others.
//!
//! Start at [`AlertLimit::apply`].

use model::LabelSet;
use promql::Point;

/// The label of the alert that counts the series without an alert of their own. Its value is `true`.
pub const OVERFLOW: &str = "outrigger_overflow";

/// How many series of a rule get an alert each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AlertLimit {
    /// The number of series.
    pub count: usize,
    /// The rule fires below a threshold, so the lowest values are kept.
    pub is_lower_worse: bool,
}

impl AlertLimit {
    /// Replaces all but the worst points by one, whose value is their number.
    pub(crate) fn apply(self, points: &mut Vec<Point>, time_ms: i64) {
        if points.len() <= self.count {
            return;
        }
        // Labels decide ties, so that the same series are kept at each evaluation.
        points.sort_by(|left, right| {
            let ascending = left.value.total_cmp(&right.value);
            let worst_first = if self.is_lower_worse { ascending } else { ascending.reverse() };
            worst_first.then_with(|| left.labels.cmp(&right.labels))
        });
        let value = (points.len() - self.count) as f64;
        points.truncate(self.count);
        let labels = LabelSet::new(vec![(OVERFLOW.into(), "true".into())]);
        points.push(Point { labels, time_ms, value, histogram: None });
    }
}

/// The summary of the point that [`AlertLimit::apply`] adds; `None` for any other point.
pub(crate) fn summary(point: &Point) -> Option<String> {
    point.labels.value(OVERFLOW)?;
    Some(format!("At least {} more series meet this rule's condition; only the worst have an alert each", point.value))
}
