//! Resolves `@`, offsets and subqueries to the times that they read.

use super::Evaluator;
use crate::PromqlError;
use crate::frame::Frame;
use crate::limits::STEPS_MAX;
use crate::plan::{At, Moment, Subquery};
use crate::rows::Grid;

impl Evaluator<'_> {
    /// The windows of a selector at the steps of `grid`.
    pub(crate) fn frame(&self, moment: Moment, range_ms: i64, grid: Grid) -> Frame {
        Frame::new(self.pinned(moment), moment, range_ms, grid)
    }

    /// The time that `@` names.
    pub(crate) fn pinned(&self, moment: Moment) -> Option<i64> {
        moment.at.map(|at| match at {
            At::Start => self.whole.first_ms,
            At::End => self.end_ms,
            At::Time(time) => time,
        })
    }

    /// The steps of a subquery: multiples of its step, after the beginning of the first range, up to the end of the last.
    pub(crate) fn subquery_grid(&self, subquery: &Subquery, grid: Grid) -> Result<Option<Grid>, PromqlError> {
        let (first, last) = match self.pinned(subquery.moment) {
            Some(time) => (time, time),
            None => (grid.first_ms, grid.last_ms()),
        };
        let step_ms = subquery.step_ms.unwrap_or(self.engine.settings.subquery_step_ms);
        let begin = first - subquery.moment.offset_ms - subquery.range_ms;
        // The division cuts towards zero, so that times before 1970 may need no step more.
        let aligned = begin / step_ms * step_ms;
        let first_ms = if aligned <= begin { aligned + step_ms } else { aligned };
        let last_ms = last - subquery.moment.offset_ms;
        if first_ms > last_ms {
            return Ok(None);
        }
        let steps = (last_ms - first_ms) / step_ms + 1;
        let count = usize::try_from(steps).ok().filter(|&count| count <= STEPS_MAX);
        let count = count.ok_or_else(|| {
            PromqlError::Stopped(format!(
                "a subquery has {steps} steps, which exceeds the limit of {STEPS_MAX}: use a longer step"
            ))
        })?;
        Ok(Some(Grid { first_ms, step_ms, count }))
    }
}
