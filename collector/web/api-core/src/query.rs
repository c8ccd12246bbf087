//! Runs a query: checks the caller's scope, submits it to the pool, and gives the handler its context.
//!
//! The event loop only splits parameters. Parsing the query, executing it and writing the response happen on a query
//! thread, whose time is limited and shared.
//!
//! Start at [`add_query`] and [`QueryState::run_query`].

use crate::access::Access;
use crate::json;
use crate::limits::TRACE_SPANS_MAX;
use crate::missing::DataGaps;
use crate::params::{FilterParams, closed, given, parse_filter};
use crate::response::{BufferedResponse, ResponseWriter};
use crate::sampling;
use crate::state::{QueryState, Routes};
use crate::stats::build_explanation;
use api_types::stats::Effort;
use axum::body::{Body, Bytes};
use axum::extract::{Query, State};
use axum::http::Uri;
use basics::{ErrorClass, MemoryBudget, TenantId, Timestamp};
use executor::{CutShort, QueryGuard, SeriesGuard, TraceResult};
use model::{Filter, Present, QueryWatch, TimeRange, TraceId};
use record_store::Snapshot;
use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;
use service::ApiError;
use service::openapi::Operation;
use service::server::collect;
use service::{BodyLimits, Scope, paid};
use std::cell::RefCell;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

/// The error statuses of a route that takes a query: invalid, too long, overloaded.
pub const QUERY_ERRORS: &[u16] = &[400, 413, 503];

/// The context of a running query.
pub struct QueryContext<'g> {
    /// The state for the signal being queried.
    pub state: QueryState,
    /// `None` for a tenant that never sent anything.
    pub tenant: Option<TenantId>,
    /// Ends the query at its deadline or memory limit.
    pub guard: &'g QueryGuard,
    /// Holds the memory of its regular expressions.
    regexes: SeriesGuard,
    received: Duration,
    text_memory: MemoryBudget,
    /// What was missing before any snapshot was taken.
    lacks: RefCell<DataGaps>,
}

/// A query with its parameters. It is not generic, so the query pool is compiled once instead of once per route.
struct PendingQuery {
    /// Equal for queries that have the same response.
    key: String,
    work: Box<Work>,
}

type Work = dyn Fn(&QueryContext<'_>) -> Result<BufferedResponse, ApiError> + Send;
type ReadUri = dyn Fn(&Uri) -> Result<PendingQuery, ApiError> + Send + Sync;

/// The shared parameters of a query, checked.
pub struct Selection {
    /// The time, zone and signal with which the query was parsed.
    pub present: Present,
    /// The parsed query.
    pub filter: Filter,
    /// Open-ended unless the caller gave an end.
    pub range: TimeRange,
    /// Ends now unless the caller gave an end; for buckets and rates.
    pub closed_range: TimeRange,
    /// Whether the caller asked for `explain`.
    pub is_explained: bool,
}

/// Routes a query whose input is its query string, and documents `P` as its parameters. `name` must be unique, as for
/// [`QueryState::run_query`].
pub fn add_query<P: DeserializeOwned + JsonSchema + Clone + Debug + Send + 'static>(
    routes: &mut Routes,
    operation: Operation,
    name: &'static str,
    work: fn(&QueryContext<'_>, P) -> Result<BufferedResponse, ApiError>,
) {
    let read = move |uri: &Uri| Ok(PendingQuery::new(name, given::<P>(Query::try_from_uri(uri))?, work));
    add_handler(routes, operation.query::<P>().errors(&[400, 503]), Arc::new(read));
}

/// Is not generic, so axum's machinery is compiled once for all these routes.
fn add_handler(routes: &mut Routes, operation: Operation, read: Arc<ReadUri>) {
    routes.add(operation, move |State(state): State<QueryState>, access: Access, uri: Uri| async move {
        state.execute(&access, read(&uri)?).await
    });
}

impl PendingQuery {
    fn new<P: Clone + Debug + Send + 'static>(
        route: &'static str,
        params: P,
        work: impl Fn(&QueryContext<'_>, P) -> Result<BufferedResponse, ApiError> + Send + 'static,
    ) -> PendingQuery {
        PendingQuery { key: format!("{route} {params:?}"), work: Box::new(move |ctx| work(ctx, params.clone())) }
    }
}

impl QueryState {
    /// What a response about a range may lack. Call this before taking the snapshot, which then has at least the rest.
    pub fn lacks(&self, range: TimeRange) -> DataGaps {
        DataGaps(self.missing.within(range))
    }

    /// Reads the body of a request, and charges it to the caller's tenant as it comes.
    pub async fn read_body(&self, access: &Access, body: Body, bytes_max: usize) -> Result<Bytes, ApiError> {
        let limits = BodyLimits { budget: self.pool.text_memory(access.tenant()), bytes_max: bytes_max as u64 };
        let read = collect(body, None, &limits).await;
        let (bytes, memory) = read.map_err(|error| ApiError::new(error.class(), error.to_string()))?;
        Ok(paid(bytes, memory))
    }

    /// Answers a query about the caller's tenant. `route` and `params` say all that the response depends on, since equal queries that
    /// wait are answered together.
    pub fn run_query<P: Clone + Debug + Send + 'static>(
        &self,
        access: &Access,
        route: &'static str,
        params: P,
        work: impl Fn(&QueryContext<'_>, P) -> Result<BufferedResponse, ApiError> + Send + 'static,
    ) -> impl Future<Output = Result<BufferedResponse, ApiError>> {
        self.execute(access, PendingQuery::new(route, params, work))
    }

    async fn execute(
        &self,
        access: &Access,
        PendingQuery { key, work }: PendingQuery,
    ) -> Result<BufferedResponse, ApiError> {
        access.require(Scope::Query)?;
        let key = format!("{} {:?} {key}", self.store.signal().name(), access.environment());
        let state = self.limited_to(access.environment());
        let tenant = access.tenant().clone();
        let received = state.clock.monotonic();
        self.prepare_query().await;
        self.pool
            .run_shared(access.tenant(), key, move |guard: &QueryGuard| {
                let text_memory = state.pool.text_memory(&tenant);
                let tenant = state.ingest.tenants().find(&tenant);
                let regexes = guard.for_series();
                let lacks = RefCell::new(state.lacks(TimeRange::ALL));
                work(&QueryContext { state: state.clone(), tenant, guard, regexes, received, text_memory, lacks })
            })
            .await
    }
}

/// Reserves `bytes` for compiled regular expressions until `holder` is dropped.
pub fn hold_regexes(holder: &SeriesGuard, bytes: usize) -> Result<(), ApiError> {
    let message = "not enough query memory for the regular expressions; try again, or use fewer or smaller ones";
    holder
        .holds(isize::try_from(bytes).unwrap_or(isize::MAX))
        .map_err(|_| ApiError::new(ErrorClass::Overloaded, message))
}

impl<'g> QueryContext<'g> {
    /// Checks the parameters that all queries about records share.
    pub fn select(&self, params: &FilterParams) -> Result<Selection, ApiError> {
        let present = self.state.present(params.tz.as_deref())?;
        let filter = self.filter(&params.q, present)?;
        let range = params.range(present)?;
        self.is_about(range);
        let closed_range = closed(range, params.end.is_some(), present.now);
        Ok(Selection { present, filter, range, closed_range, is_explained: params.is_explained()? })
    }

    /// Limits [`QueryContext::lacks`] to what matters for a range.
    pub fn is_about(&self, range: TimeRange) {
        self.lacks.borrow_mut().keep_within(range);
    }

    /// Like [`QueryContext::is_about`], for all times up to one, inclusive.
    pub fn is_about_times_until(&self, last: Timestamp) {
        self.is_about(TimeRange { start: Timestamp::MIN, end: last.saturating_add(Duration::from_nanos(1)) });
    }

    /// The data of other collectors that the response may lack.
    pub fn lacks(&self) -> DataGaps {
        self.lacks.borrow().clone()
    }

    /// Whether ingestion rules have sampled any of the records that a search is about.
    pub fn is_sampled(&self, filter: &Filter, range: TimeRange) -> bool {
        self.has_sampled(&self.snapshot(), filter, range)
    }

    /// Like [`QueryContext::is_sampled`], for the records of any signal.
    pub fn has_sampled(&self, snapshot: &Snapshot, filter: &Filter, range: TimeRange) -> bool {
        sampling::may_have_sampled(&self.state, self.tenant, snapshot, self.guard)
            && executor::is_sampled(snapshot, filter, range, self.guard)
    }

    /// Reads the spans of a trace in all environments, with a warning if another collector may have more.
    pub fn trace(&self, snapshot: &Snapshot, id: TraceId) -> Result<TraceResult, ApiError> {
        let mut trace = executor::trace(&snapshot.in_environment(None), id, TRACE_SPANS_MAX, self.guard)?;
        trace.warning = self.lacks().near(&trace.records).text();
        Ok(trace)
    }

    /// Returns the fields that end a response; `explained` is the work, if the caller asked for it.
    pub fn effort(&self, scanned: u64, cut_short: Option<CutShort>, explained: Option<&executor::Work>) -> Effort {
        let cut_short = self.lacks().with(cut_short);
        let explain = explained.map(|work| build_explanation(work, self.guard.fetches()));
        Effort { cut_short, explain, scanned, took_ms: self.took_ms() }
    }

    /// Parses a filter, and reserves the memory of its regular expressions.
    pub fn filter(&self, text: &str, present: Present) -> Result<Filter, ApiError> {
        let filter = parse_filter(text, present)?;
        self.hold_regexes(text, present).map(|()| filter)
    }

    /// Reserves the memory of a query's regular expressions until the query ends.
    pub fn hold_regexes(&self, text: &str, present: Present) -> Result<(), ApiError> {
        hold_regexes(&self.regexes, search_lang::regex_bytes(text, present))
    }

    /// Like [`QueryContext::hold_regexes`], for a query in another language.
    pub fn hold_regex_bytes(&self, bytes: usize) -> Result<(), ApiError> {
        hold_regexes(&self.regexes, bytes)
    }

    /// The caller's records, in the environment of the request.
    pub fn snapshot(&self) -> Snapshot {
        self.state.store.snapshot_for(self.tenant).in_environment(self.state.environment.as_ref())
    }

    /// The time since the query was received.
    pub fn took(&self) -> Duration {
        self.state.clock.monotonic().saturating_sub(self.received)
    }

    /// Like [`QueryContext::took`], in milliseconds.
    pub fn took_ms(&self) -> f64 {
        json::milliseconds(self.took())
    }

    /// An empty text for the response.
    pub fn text(&self) -> ResponseWriter<'g> {
        ResponseWriter::new(self.text_memory.clone(), self.guard)
    }

    /// A value as the response.
    pub fn json(&self, value: &impl Serialize) -> Result<BufferedResponse, ApiError> {
        self.text().json(value)
    }
}
