//! How rules and templates run queries, and read their results.

use crate::alert::RESEND_INTERVAL;
use crate::error::RuleError;
use crate::search::Records;
use model::LabelSet;
use promql::{Point, PromqlError, Query, QueryOutput, Value};
use std::time::Duration;

/// Answers queries.
pub trait Querier {
    /// The value of a query at a time in milliseconds.
    fn ask(&self, query: &Query, time_ms: i64) -> Result<QueryOutput, PromqlError>;

    /// Like [`Querier::ask`], over the samples that can be reached; `None` if that fails too.
    fn ask_reachable(&self, _query: &Query, _time_ms: i64) -> Option<QueryOutput> {
        None
    }

    /// A clock that never goes back, for the time limit of templates.
    fn monotonic(&self) -> Duration;

    /// Lets other queries run if it is their turn.
    ///
    /// # Errors
    /// Why templates must end before their own time limit.
    fn check_limits(&self) -> Result<(), RuleError> {
        Ok(())
    }

    /// The log records and spans. Where there are none, as in a unit test, every search has no rows.
    fn records(&self) -> Option<&dyn Records> {
        None
    }

    /// Whether some receiver is failing to accept its alerts.
    fn is_receiver_behind(&self) -> bool {
        false
    }

    /// How often a firing alert is resent. Only a test of the whole process shortens it.
    fn resend_interval(&self) -> Duration {
        RESEND_INTERVAL
    }
}

pub(crate) fn points_of(result: QueryOutput) -> Result<Vec<Point>, RuleError> {
    Ok(match result.value {
        Value::Vector(points) => points,
        Value::Scalar { time_ms, value } => {
            vec![Point { labels: LabelSet::default(), time_ms, value, histogram: None }]
        }
        Value::Text { .. } | Value::Matrix(_) => {
            return Err(RuleError::Invalid("the query must return a scalar or an instant vector".to_owned()));
        }
    })
}

/// The `$value` of a series; for a histogram, the number of its observations.
pub(crate) fn point_number(point: &Point) -> f64 {
    point.histogram.as_ref().map_or(point.value, |histogram| histogram.count)
}
