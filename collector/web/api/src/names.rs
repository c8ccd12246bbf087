//! `GET /api/v1/names`: finds anything that has a name, by its beginning and in spite of typing errors, and messages by roughly
//! what they say.
//!
//! Always true:
//! - a tenant's index holds that tenant's names only, and topics and cache namespaces are shown only to credentials
//!   with the scope `queue` or `cache`;
//! - searches of one tenant wait for each other on the event loop, so no query thread waits for the index;
//! - a bridge that is down or slow never fails a search, and delays only the one that finds it so.
//!
//! Start at [`find`].

mod bridge_listings;
mod indexes;
mod messages;
mod queries;

pub use indexes::NameIndexes;

use crate::bridges::Bridges;
use api_core::access::Access;
use api_core::json;
use api_core::params::{Params, given, number};
use api_core::response::{BufferedResponse, ResponseWriter};
use api_core::state::{QueryState, Routes};
use api_types::names::{NameHit, NameHitKind, NameQuery, Names, NamesCutShort};
use axum::extract::FromRef;
use axum::extract::State;
use axum::http::Extensions;
use basics::{ErrorClass, TenantName};
use executor::{CutShort, QueryGuard};
use model::{Telemetry, TimeRange};
use names::{
    FoundName, MessagesRequest, MessagesResult, MetricSources, NAME_BYTES_MAX, NameKind, NameSources, NamesError,
    NamesRequest, NamesResult, TenantNames,
};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::Scope;
use service::openapi::Operation;
use std::sync::Arc;

const NAMES_DEFAULT: usize = 20;
const NAMES_MAX: usize = 500;
const MESSAGES_MAX: usize = 20;
/// The kind of log patterns and exception groups, which are listed apart from names.
const MESSAGE_KIND: &str = "message";

/// The parameters of a search for names.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NamesParams {
    /// The text to complete, up to 256 bytes. Without it the most frequent names are listed.
    #[serde(default)]
    q: String,
    /// Only these kinds, separated by commas: `service`, `operation`, `metric`, `topic`, `namespace`, `field`, `value`,
    /// `message`.
    kind: Option<String>,
    /// Only names that occur in this signal: `logs`, `spans` or `metrics`.
    signal: Option<String>,
    /// Only the values of this field, the operations of this service, or the names of this bridge.
    parent: Option<String>,
    /// Maximum number of names, from 1 to 500; 20 by default. It also limits messages, of which there are at most 20.
    limit: Option<String>,
}

/// The parameters after checking.
struct FindRequest {
    names: NamesRequest,
    /// `None` when no messages are wanted.
    messages: Option<MessagesRequest>,
}

/// Each kind with its name in parameters, and the scope that it needs.
const KINDS: [(NameKind, &str, Scope); 7] = [
    (NameKind::Service, "service", Scope::Query),
    (NameKind::Operation, "operation", Scope::Query),
    (NameKind::Metric, "metric", Scope::Query),
    (NameKind::Topic, "topic", Scope::Queue),
    (NameKind::Namespace, "namespace", Scope::Cache),
    (NameKind::Field, "field", Scope::Query),
    (NameKind::Value, "value", Scope::Query),
];

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<NameIndexes>: FromRef<S>,
{
    let operation =
        Operation::get("/api/v1/names", "Finds names by prefix and messages by their words, tolerating typos")
            .named("search", "find_names")
            .description("Topics need the scope `queue` as well, and cache namespaces the scope `cache`.")
            .query::<NamesParams>()
            .json::<Names>(200, "The names and messages that match, best first.")
            .errors(&[400, 503]);
    routes.add(operation, find);
}

/// Answers the request. `extensions` hold the [`Bridges`] and the credential that is shown to them.
pub(crate) async fn find(
    State(state): State<QueryState>,
    State(indexes): State<Arc<NameIndexes>>,
    access: Access,
    extensions: Extensions,
    params: Params<NamesParams>,
) -> Result<BufferedResponse, ApiError> {
    access.require(Scope::Query)?;
    let started = state.clock.monotonic();
    let request = parse(given(params)?, &access)?;
    let tenant = access.tenant().clone();
    // A token and a certificate can have the same name, and a token can lose the scope admin.
    let proof = extensions.get::<service::Caller>().map(|caller| caller.proof);
    let credential = format!("{proof:?} {} {}", access.allows(Scope::Admin), access.name());
    let entry = indexes.for_tenant(&tenant, started);
    let missing_bridges = match extensions.get::<Bridges>() {
        Some(bridges) if request.names.signal.is_none() => {
            entry.listings.refresh(bridges, &request.names.kinds, &credential, &extensions, &indexes.background).await
        }
        Some(_) | None => Vec::new(),
    };
    state.prepare_query().await;
    let mut job_spec = state.pool.job_spec(access.tenant());
    let slot = tokio::time::timeout(job_spec.within, entry.index.clone().lock_owned()).await;
    let mut slot = slot.map_err(|_| ApiError::new(ErrorClass::Overloaded, "the name index is busy; try again"))?;
    job_spec.within = job_spec.within.saturating_sub(state.clock.monotonic().saturating_sub(started));
    let pool = state.pool.clone();
    pool.run(job_spec, move |guard: &QueryGuard| {
        // After a panic the slot is empty, and the index is rebuilt from the data.
        let mut index = slot.take().unwrap_or_else(|| TenantNames::new(indexes.memory(&tenant)));
        entry.listings.apply_to(&mut index, &credential);
        let is_lacking = !state.lacks(TimeRange::ALL).is_empty();
        let found = search(&mut index, &state, &tenant, &request, guard);
        *slot = Some(index);
        drop(slot);
        let took_ms = json::milliseconds(state.clock.monotonic().saturating_sub(started));
        let (names, messages) = found.map_err(|error| ApiError::new(error.class(), error.to_string()))?;
        let mut response = render_names(&names, messages, request.names.signal, missing_bridges, took_ms);
        response.cut_short = response.cut_short.or(is_lacking.then_some(NamesCutShort::Missing));
        ResponseWriter::new(state.pool.text_memory(&tenant), guard).json(&response)
    })
    .await
}

fn parse(params: NamesParams, access: &Access) -> Result<FindRequest, ApiError> {
    if params.q.len() > NAME_BYTES_MAX {
        return Err(ApiError::parameter("q", format!("q must be at most {NAME_BYTES_MAX} bytes")));
    }
    let kinds = match &params.kind {
        Some(text) => text
            .split(',')
            .take(KINDS.len() * 2)
            .filter(|text| text.trim() != MESSAGE_KIND)
            .map(|text| {
                let (kind, _, scope) =
                    KINDS.into_iter().find(|(_, name, _)| *name == text.trim()).ok_or_else(|| {
                        let allowed = KINDS.map(|(_, name, _)| name).join(", ");
                        ApiError::parameter(
                            "kind",
                            format!("unknown kind {text:?}; allowed: {allowed}, {MESSAGE_KIND}"),
                        )
                    })?;
                access.require(scope).map(|()| kind)
            })
            .collect::<Result<_, _>>()?,
        None => KINDS.into_iter().filter(|(.., scope)| access.allows(*scope)).map(|(kind, ..)| kind).collect(),
    };
    let signal = params
        .signal
        .as_deref()
        .map(|text| {
            let signal = Telemetry::ALL.into_iter().find(|signal| signal.name() == text);
            signal.ok_or_else(|| ApiError::parameter("signal", "signal must be logs, spans or metrics"))
        })
        .transpose()?;
    let limit = number("limit", params.limit.as_deref(), 1..=NAMES_MAX, NAMES_DEFAULT)?;
    let has_messages = match &params.kind {
        Some(kinds) => kinds.split(',').any(|kind| kind.trim() == MESSAGE_KIND),
        None => signal.is_none() && params.parent.is_none(),
    };
    let environment = access.environment().cloned();
    let messages = MessagesRequest { text: params.q.clone(), environment, limit: limit.min(MESSAGES_MAX) };
    let names = NamesRequest { text: params.q, kinds, signal, parent: params.parent, limit };
    Ok(FindRequest { names, messages: has_messages.then_some(messages) })
}

fn search(
    index: &mut TenantNames,
    state: &QueryState,
    tenant: &TenantName,
    request: &FindRequest,
    guard: &QueryGuard,
) -> Result<(NamesResult, MessagesResult), NamesError> {
    let clock = &*state.clock;
    let tenant = state.ingest.tenants().find(tenant);
    let records = [&state.logs, &state.spans].map(|signal| signal.store.snapshot_for(tenant));
    let without_metrics = NameSources { records: &records, metrics: None, clock };
    let names = match tenant {
        _ if request.names.kinds.is_empty() => NamesResult::default(),
        Some(tenant) => {
            let newest = &state.metrics.latest;
            let history = &state.metrics.history;
            let metrics = MetricSources { families: &|| newest.families(tenant), series: &|| history.snapshot(tenant) };
            index.search(&NameSources { records: &records, metrics: Some(metrics), clock }, &request.names, guard)?
        }
        None => index.search(&without_metrics, &request.names, guard)?,
    };
    let messages = match &request.messages {
        Some(messages) => index.search_messages(&without_metrics, messages, guard)?,
        None => MessagesResult::default(),
    };
    Ok((names, messages))
}

fn render_names(
    found: &NamesResult,
    found_messages: MessagesResult,
    signal: Option<Telemetry>,
    missing_bridges: Vec<String>,
    took_ms: f64,
) -> Names {
    let of_data = found.cut_short.or(found_messages.cut_short).map(|reason| match reason {
        CutShort::Replaying => NamesCutShort::Replaying,
        CutShort::Damaged => NamesCutShort::Damaged,
        CutShort::Unreachable => NamesCutShort::Unreachable,
        CutShort::Memory => NamesCutShort::Memory,
        CutShort::Deadline => NamesCutShort::Indexing,
    });
    let of_bridges = (!missing_bridges.is_empty()).then_some(NamesCutShort::Bridge);
    let is_truncated = found.is_truncated || found_messages.is_truncated;
    let cut_short = of_data.or(of_bridges).or(is_truncated.then_some(NamesCutShort::Limit));
    let names = found.names.iter().map(|found| render_hit(found, signal)).collect();
    let has_more_messages = found_messages.has_more;
    let messages = found_messages.messages.into_iter().map(messages::render_message).collect();
    Names { names, has_more: found.has_more, messages, has_more_messages, cut_short, missing_bridges, took_ms }
}

fn render_hit(found: &FoundName, only: Option<Telemetry>) -> NameHit {
    let name = &*found.name;
    let kind = match name.kind {
        NameKind::Service => NameHitKind::Service,
        NameKind::Operation => NameHitKind::Operation,
        NameKind::Metric => NameHitKind::Metric,
        NameKind::Topic => NameHitKind::Topic,
        NameKind::Namespace => NameHitKind::Namespace,
        NameKind::Field => NameHitKind::Field,
        NameKind::Value => NameHitKind::Value,
    };
    let signals = found.signals.iter().filter(|signal| only.is_none_or(|only| only == **signal));
    NameHit {
        kind,
        name: name.text.to_string(),
        parent: non_empty(&name.parent),
        metric_type: non_empty(name.metric_type),
        help: non_empty(&name.help),
        records: found.records,
        has_typo: found.has_typo,
        queries: signals
            .filter_map(|signal: &Telemetry| {
                Some(NameQuery { signal: signal.name().to_owned(), q: queries::query_for(name, *signal)? })
            })
            .collect(),
    }
}

/// Copies a text unless it is empty.
fn non_empty(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}
