//! Rollups: records aggregated by minute and by hour, so that a count reads few of the records in its range.
//!
//! Always true:
//! - a day's rollups hold exactly the records before its frontier: a minute, and a sequence for each run ([`days`]);
//! - a query reads the records themselves for all else: late ones, recent ones, and the minutes that it divides ([`coverage`]);
//! - the rows of a step count only once a state names them, and each state is complete in itself. So any number of collectors may
//!   build rollups at once, and fail at any point ([`build`]);
//! - a day is built again if rows were removed from its tables outside the collectors ([`audit`]);
//! - a row has the columns of a record for the fields that its [`Rollup`] keeps, so the same SQL filters both.
//!
//! docs/design/clickhouse-and-bucket.md#rollups has the alternatives. Start at [`CountSources::new`].

mod audit;
mod build;
pub(super) mod calls;
mod census;
mod coverage;
mod days;
mod kinds;
mod statements;
mod sweep;
pub(super) mod traces;

pub use build::{RollupBuilder, RollupError};
pub(super) use coverage::{Coverage, DayCache};
pub(super) use kinds::Rollup;
pub use sweep::RollupSweeper;

use super::plan::conjuncts;
use super::records::Pages;
use crate::condition::{all_of, filter_fields};
use crate::statement::Parameters;
use model::Field;
use record_store::{FetchWatch, RecordPredicate, TimeSlots};

/// Where the records of a selection are counted from.
pub(super) struct CountSources {
    /// The records that no rollup covers. Its parameters are also those of `rolled_up`.
    pub(super) records: Pages,
    pub(super) rolled_up: Option<RolledUp>,
}

/// The rows of a rollup that stand for selected records.
pub(super) struct RolledUp {
    pub(super) rollup: Rollup,
    pub(super) coverage: Coverage,
    /// Holds for all rows that match the filter.
    filter: String,
}

/// What a count needs from a rollup.
#[derive(Clone, Copy)]
pub(super) struct RollupRequest<'a> {
    /// The rollups that have its measures, the smallest first.
    pub(super) candidates: &'a [Rollup],
    /// The fields that tell its groups apart.
    pub(super) fields: &'a [Field],
    pub(super) slots: &'a TimeSlots,
}

impl CountSources {
    /// Uses the first rollup that has all fields of the request and of the filter, if there is one.
    pub(super) fn new(
        pages: &Pages,
        request: RollupRequest<'_>,
        evaluate: RecordPredicate<'_>,
        watch: &dyn FetchWatch,
    ) -> CountSources {
        let Some((rollup, coverage)) = choose(pages, request, watch) else {
            return CountSources { records: pages.clone(), rolled_up: None };
        };
        let (filter, mut parameters) =
            pages.translating(evaluate, watch, |translator| translator.translate_without_index(&pages.filter));
        let is_left =
            all_of([coverage.is_uncovered(&mut parameters), coverage.may_overlap(pages, &mut parameters, watch)]);
        CountSources { records: pages.and(is_left, parameters), rolled_up: Some(RolledUp { rollup, coverage, filter }) }
    }

    /// Adds a condition to both sources. `parameters` must begin with those that they have.
    pub(super) fn restrict(&mut self, condition: String, parameters: Parameters) {
        if let Some(rolled_up) = &mut self.rolled_up {
            rolled_up.filter = all_of([rolled_up.filter.clone(), condition.clone()]);
        }
        self.records = self.records.and(condition, parameters);
    }
}

impl RolledUp {
    /// The `FROM` and `WHERE` clauses for the selected rows of a rollup.
    pub(super) fn rows(&self, rollup: Rollup, parameters: &mut Parameters) -> String {
        format!("{} AND {}", self.coverage.rows(rollup, parameters), self.filter)
    }
}

fn choose(pages: &Pages, request: RollupRequest<'_>, watch: &dyn FetchWatch) -> Option<(Rollup, Coverage)> {
    let signal = pages.records.signal;
    let mut fields = filter_fields(&pages.filter);
    fields.extend(request.fields);
    let conditions = conjuncts(&pages.filter);
    let mut candidates = request.candidates.to_vec();
    candidates.retain(|rollup| {
        rollup.has_matches(signal, &conditions) && fields.iter().all(|field| rollup.keeps(field, signal, &|_| false))
    });
    if candidates.is_empty() {
        return None;
    }
    // Only the state of the days tells which attributes the records have.
    let coverage = Coverage::new(pages, request.slots, watch)?;
    let may_occur = |key: &str| coverage.may_have_attribute(key);
    candidates.retain(|rollup| fields.iter().all(|field| rollup.keeps(field, signal, &may_occur)));
    // With rollups, one server pairs all other spans. Without, each shard pairs its own.
    candidates.retain(|rollup| *rollup != Rollup::Calls || coverage.is_substantial);
    Some((*candidates.first()?, coverage))
}
