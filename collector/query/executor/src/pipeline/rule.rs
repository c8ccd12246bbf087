//! A pipeline as an alerting rule needs it.
//!
//! The groups of its first `stats` become labels, which are texts. So `500` and `"500"` form one group before any `where`
//! compares their count. A group that the rule knows from earlier evaluations gets a row even without records.
//!
//! Start at [`rule_pipeline`].

use super::{PipelineRequest, PipelineResult, run};
use crate::arrivals::ArrivalCursor;
use crate::scan::ArrivalBounds;
use basics::Timestamp;
use filter::{QueryError, QueryGuard, Stop};
use record_store::Snapshot;

/// The values of a group's fields as texts. A missing value is empty.
pub type GroupTexts = Vec<Box<str>>;

/// Selects records by when they arrived.
#[derive(Debug, Clone, Default)]
pub enum Arrivals {
    /// Every record.
    #[default]
    All,
    /// The records that arrived after a cursor.
    After(ArrivalCursor),
    /// Every record, except those that arrived after a cursor and are older than a time.
    WithoutLate(ArrivalCursor, Timestamp),
}

/// The parameters of the query.
#[derive(Debug, Clone)]
pub struct RuleRequest {
    /// The search.
    pub pipeline: PipelineRequest,
    /// Which of its records count.
    pub arrivals: Arrivals,
    /// Groups that get a row even without records, as far as the rows of a result allow.
    pub expected_groups: Vec<GroupTexts>,
    /// How many of the groups with records to report.
    pub groups_max: usize,
}

/// The result of a rule's search.
#[derive(Debug)]
pub struct RuleResult {
    /// Its rows.
    pub pipeline: PipelineResult,
    /// Groups of the first `stats` that have records, whether or not later pipes kept them.
    pub groups: Vec<GroupTexts>,
}

/// Runs the search of a rule. Limits apply as in [`super::pipeline`].
pub fn rule_pipeline(snapshot: &Snapshot, request: &RuleRequest, guard: &QueryGuard) -> Result<RuleResult, QueryError> {
    let mut groups = Vec::new();
    let (arrived, stop) = request.arrivals.conditions(snapshot, guard);
    let pipeline = run(
        snapshot,
        &request.pipeline,
        arrived,
        stop,
        &mut |stats, guard, held| {
            stats.merge_by_text(guard, held)?;
            groups = stats.group_texts(request.groups_max, held)?;
            stats.add_empty_groups(&request.expected_groups, request.pipeline.rows_max.saturating_sub(1), guard, held)
        },
        guard,
    )?;
    Ok(RuleResult { pipeline, groups })
}

impl Arrivals {
    /// The conditions of a scan, and why they are incomplete.
    pub(super) fn conditions(&self, snapshot: &Snapshot, guard: &QueryGuard) -> (ArrivalBounds, Option<Stop>) {
        match self {
            Arrivals::All => Default::default(),
            Arrivals::After(cursor) => {
                let (after, stop) = cursor.bounds(snapshot, guard);
                (ArrivalBounds { after, without_late: None }, stop)
            }
            Arrivals::WithoutLate(cursor, before) => {
                let (after, stop) = cursor.bounds(snapshot, guard);
                (ArrivalBounds { without_late: Some((after, *before)), ..ArrivalBounds::default() }, stop)
            }
        }
    }
}
