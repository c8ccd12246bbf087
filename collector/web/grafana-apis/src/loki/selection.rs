//! Runs log queries on one snapshot, and collects the reasons why a response is incomplete.

use super::params::{Request, invalid};
use api_core::missing::DataGaps;
use api_core::query::{QueryContext, hold_regexes};
use api_core::sampling;
use basics::ErrorClass;
use executor::scanning::Stop;
use executor::{
    CountResult, CutShort, LinesRequest, QueryError, QueryGuard, RangeRequest, SearchResult, SeriesGuard, Windows,
};
use logql::{Grouping, LogQuery, Plan, Query, RangeFunction};
use model::limits::REGEXES_MAX;
use model::{QueryWatch, TimeRange};
use record_store::Snapshot;
use service::ApiError;

/// Reads a query. `memory` holds its regular expressions.
pub(super) fn parse(text: &str, memory: &SeriesGuard) -> Result<Query, ApiError> {
    let parsed = parsed(text)?;
    hold_regexes(memory, parsed.regex_bytes).map(|()| parsed.query)
}

pub(super) fn parsed(text: &str) -> Result<logql::ParsedQuery, ApiError> {
    logql::parse(text, promql::from_re2).map_err(|error| ApiError::new(error.class(), error.to_string()))
}

/// Refuses a metric query.
pub(super) fn log_query(query: Query) -> Result<LogQuery, ApiError> {
    match query {
        Query::Logs(logs) => Ok(logs),
        Query::Metric(_) => Err(invalid("this endpoint requires a selector, such as {service_name=\"cart\"}")),
    }
}

const APPROXIMATE: &str = "quantiles are approximate, within 1 %, because there were too many values to keep them all";

/// The records of the caller, for one response.
pub(super) struct Reader<'g> {
    pub(super) snapshot: Snapshot,
    pub(super) guard: &'g QueryGuard,
    /// Holds regular expressions, and what is made of the records.
    memory: SeriesGuard,
    pub(super) warnings: Vec<String>,
    lacks: DataGaps,
    /// The lines may be sampled, and no warning says so yet.
    checks_sampling: bool,
}

impl<'g> Reader<'g> {
    pub(super) fn new(snapshot: Snapshot, guard: &'g QueryGuard) -> Reader<'g> {
        Reader {
            snapshot,
            guard,
            memory: guard.for_series(),
            warnings: Vec::new(),
            lacks: DataGaps::default(),
            checks_sampling: false,
        }
    }

    pub(super) fn from_ctx(ctx: &QueryContext<'g>) -> Reader<'g> {
        let snapshot = ctx.snapshot();
        let checks_sampling = sampling::may_have_sampled(&ctx.state, ctx.tenant, &snapshot, ctx.guard);
        Reader { lacks: ctx.lacks(), checks_sampling, ..Reader::new(snapshot, ctx.guard) }
    }

    /// Reads a log query.
    pub(super) fn logs(&self, text: &str) -> Result<LogQuery, ApiError> {
        log_query(parse(text, &self.memory)?)
    }

    /// The log query in the parameter `query`; every record without it.
    pub(super) fn selector(&self, request: &Request) -> Result<LogQuery, ApiError> {
        self.logs(request.params.text("query").unwrap_or("{}"))
    }

    pub(super) fn plan(&self, logs: &LogQuery, range: TimeRange) -> Result<Plan, ApiError> {
        let keys = executor::label_keys(&self.snapshot, logs.stored_labels(), range, self.guard).map_err(stopped)?;
        if keys.has_too_many() { Err(QueryError::TooManyKeys.into()) } else { Ok(logs.plan(&keys)) }
    }

    pub(super) fn lines(&mut self, request: &LinesRequest<'_>) -> Result<SearchResult, ApiError> {
        let response = executor::lines(&self.snapshot, request, self.guard).map_err(refused)?;
        self.note_missing(request.range);
        self.note_sampling(request.plan, request.range);
        self.note(response.cut_short);
        Ok(response)
    }

    /// Computes a function over the lines of each window that are within `range`.
    pub(super) fn count(&mut self, request: RangeRequest<'_>) -> Result<CountResult, ApiError> {
        let response = executor::count_range(&self.snapshot, request, self.guard).map_err(refused)?;
        let range = request.windows.range().intersect(request.range);
        self.note_missing(range);
        if self.checks_sampling
            && let Ok(plan) = self.plan(request.logs, range)
        {
            self.note_sampling(&plan, range);
        }
        self.note(response.cut_short);
        if response.is_approximate && !self.warnings.iter().any(|warning| warning == APPROXIMATE) {
            self.warnings.push(APPROXIMATE.to_owned());
        }
        Ok(response)
    }

    fn note_sampling(&mut self, plan: &Plan, range: TimeRange) {
        if self.checks_sampling && executor::is_sampled(&self.snapshot, &plan.filter, range, self.guard) {
            self.checks_sampling = false;
            self.warnings.push(api_types::completeness::SAMPLED.to_owned());
        }
    }

    /// The series that have lines in a range, each with their number.
    pub(super) fn series(&mut self, logs: &LogQuery, by: &Grouping, range: TimeRange) -> Result<CountResult, ApiError> {
        self.count(RangeRequest {
            logs,
            grouping: by,
            function: RangeFunction::Count,
            windows: Windows::from_range(range),
            range,
        })
    }

    /// Charges memory until the response is written.
    pub(super) fn hold(&self, bytes: usize) -> Result<(), ApiError> {
        self.memory.holds(isize::try_from(bytes).unwrap_or(isize::MAX)).map_err(|_| stopped(Stop::OUT_OF_MEMORY))
    }

    /// Adds the warning for a response about a range that other collectors may have more lines of.
    pub(super) fn note_missing(&mut self, range: TimeRange) {
        let mut lacks = self.lacks.clone();
        lacks.keep_within(range);
        self.warnings.extend(lacks.text().filter(|warning| !self.warnings.contains(warning)));
    }

    /// Adds the warning for a list that has more items than are shown.
    pub(super) fn note_cut(&mut self, count: usize, limit: usize) {
        if count > limit {
            self.warnings.push(format!("the list is cut: it shows {limit} of {count} items"));
        }
    }

    /// Adds the warning for a response that was cut short.
    pub(super) fn note(&mut self, cut_short: Option<CutShort>) {
        let warning = cut_short.map(|reason| format!("the result is incomplete: {}", explained(reason)));
        self.warnings.extend(warning.filter(|warning| !self.warnings.contains(warning)));
    }
}

/// A test of a label may take several conditions and regular expressions, which only its plan shows.
fn refused(error: QueryError) -> ApiError {
    match error {
        QueryError::FilterTooLarge => invalid(format!(
            "this query has too many conditions; at most {REGEXES_MAX} may be regular expressions, or tests whether a label is empty"
        )),
        other => other.into(),
    }
}

/// The error for work that has no partial result.
pub(super) fn stopped(stop: Stop) -> ApiError {
    stop.cut_short().map_or_else(ApiError::from, |reason| ApiError::new(ErrorClass::Overloaded, explained(reason)))
}

fn explained(reason: CutShort) -> &'static str {
    match reason {
        CutShort::Replaying => "the newest records are still being replayed after a restart",
        CutShort::Damaged => "a stored part is damaged; see the collector's log",
        CutShort::Unreachable => "some data could not be fetched from remote storage in time; try again",
        CutShort::Memory => "the query exceeded collector.query.memory; request fewer lines or series",
        CutShort::Deadline => "the query exceeded collector.query.timeout; use a shorter time range",
    }
}
