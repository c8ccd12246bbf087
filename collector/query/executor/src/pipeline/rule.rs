//! A pipeline as an alerting rule needs it.
//!
//! The groups of its first `stats` become labels, which are texts. So `500` and `"500"` form one group before any `where`
//! compares their count. A group that the rule knows from earlier evaluations gets a row even without records.
//! Sampled records count by their [`weights`](super::weights).
//!
//! Start at [`rule_pipeline`].

use super::weights::with_weights;
use super::{PipelineInput, PipelineRequest, PipelineResult, run};
use crate::arrivals::ArrivalCursor;
use crate::sampling_probe::has_weights;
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
    /// True when some of the records that it is about were sampled.
    pub is_sampled: bool,
}

/// Runs the search of a rule. Limits apply as in [`super::pipeline`].
pub fn rule_pipeline(snapshot: &Snapshot, request: &RuleRequest, guard: &QueryGuard) -> Result<RuleResult, QueryError> {
    let mut groups = Vec::new();
    let (arrived, stop) = request.arrivals.conditions(snapshot, guard);
    let written = &request.pipeline;
    let is_sampled = has_weights(snapshot, &written.filter, written.range, guard);
    let weighted = if is_sampled { with_weights(written, snapshot.signal()) } else { None };
    let weight_group_count = weighted.as_ref().map_or(0, |weighted| weighted.group_count);
    let scanned = weighted.as_ref().map_or(written, |weighted| &weighted.request);
    let input = PipelineInput { snapshot, request: scanned, arrived, stop, is_weighted: weighted.is_some() };
    let pipeline = run(
        &input,
        &mut |stats, guard, held| {
            stats.apply_weights(weight_group_count, guard, held)?;
            stats.merge_by_text(guard, held)?;
            groups = stats.group_texts(request.groups_max, held)?;
            stats.add_empty_groups(&request.expected_groups, request.pipeline.rows_max.saturating_sub(1), guard, held)
        },
        guard,
    )?;
    Ok(RuleResult { pipeline, groups, is_sampled })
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
