//! `/api/v1/ingest/rules/saved`: lists, saves, replaces and removes the ingestion rules of the caller's tenant.
//!
//! A rule can drop data for good, so each change needs the scope `admin` and leaves an audit record.

pub(crate) mod store;

use crate::limits::SAVED_RULE_SET_BYTES_MAX;
use api_core::access::Access;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::ingestion_rules::{SavedIngestionRules, SavedRuleSet};
use axum::Json;
use axum::extract::{FromRef, Request, State};
use basics::TenantName;
use schemars::JsonSchema;
use serde::Deserialize;
use service::json::Time;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use service::{ApiError, Scope};
use std::sync::Arc;
use store::{IngestionRuleStore, RuleSet};

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewRuleSet {
    /// The text of a file of ingestion rules. `tenants` may name only the caller's tenant.
    #[schemars(length(max = SAVED_RULE_SET_BYTES_MAX))]
    rules: String,
    /// The id of the saved rules whose place these take.
    replaces: Option<String>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RuleSetId {
    id: String,
}

/// Declares the routes of saved rules.
pub fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<IngestionRuleStore>: FromRef<S>,
{
    let operation = Operation::get("/api/v1/ingest/rules/saved", "The saved ingestion rules of the caller's tenant")
        .named("ingestion", "list_saved_ingestion_rules")
        .json::<SavedIngestionRules>(200, "The rules, in their order.")
        .errors(&[500, 503]);
    routes.add(operation, list);

    let operation = Operation::post("/api/v1/ingest/rules/saved/add", "Saves or replaces ingestion rules")
        .named("ingestion", "save_ingestion_rules")
        .description("They are durable and in effect before the response is sent, in all environments of the tenant.")
        .body::<NewRuleSet>()
        .json::<SavedRuleSet>(200, "The rules as they were saved.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Admin), save);

    let operation = Operation::post("/api/v1/ingest/rules/saved/remove", "Removes saved ingestion rules")
        .named("ingestion", "remove_saved_ingestion_rules")
        .body::<RuleSetId>()
        .json::<SavedRuleSet>(200, "The rules that were removed.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Admin), remove);
}

async fn list(
    State(state): State<QueryState>,
    State(store): State<Arc<IngestionRuleStore>>,
    access: Access,
) -> Result<BufferedResponse, ApiError> {
    let may_change = access.allows(Scope::Admin) && *access.tenant() != TenantName::self_tenant();
    let input = (access.tenant().clone(), may_change);
    let respond = move |ctx: &QueryContext<'_>, input: (TenantName, bool)| {
        let (tenant, may_change) = input;
        let saved = store.for_tenant(&tenant)?.iter().cloned().map(render).collect();
        ctx.json(&SavedIngestionRules { tenant: tenant.to_string(), may_change, saved })
    };
    state.run_query(&access, "saved ingestion rules", input, respond).await
}

async fn save(
    State(state): State<QueryState>,
    State(store): State<Arc<IngestionRuleStore>>,
    access: Access,
    request: Request,
) -> Result<Json<SavedRuleSet>, ApiError> {
    let NewRuleSet { rules, replaces } = state.read_change(&access, Scope::Admin, request, "a set of rules").await?;
    let by = access.known_name().unwrap_or_default().to_owned();
    let caller = access.name().to_owned();
    let now = state.clock.now();
    // The audit record is written by the change itself, which continues if the caller disconnects.
    let saved = state.change_on_disk(&access, move |tenant| {
        let set = RuleSet::new(rules, tenant, by, now)?;
        store.save(tenant, &set, replaces.as_deref())?;
        let RuleSet { id, rules, .. } = &set;
        tracing::info!(target: AUDIT_TARGET, %tenant, caller, id, replaces, rules, "ingestion rules saved");
        Ok(set)
    });
    Ok(Json(render(saved.await?)))
}

async fn remove(
    State(state): State<QueryState>,
    State(store): State<Arc<IngestionRuleStore>>,
    access: Access,
    request: Request,
) -> Result<Json<SavedRuleSet>, ApiError> {
    let RuleSetId { id } = state.read_change(&access, Scope::Admin, request, "the id of a set of rules").await?;
    let caller = access.name().to_owned();
    let removed = state.change_on_disk(&access, move |tenant| {
        let set = store.remove(tenant, &id)?;
        let names = set.names.join(", ");
        tracing::info!(target: AUDIT_TARGET, %tenant, caller, id, names, "ingestion rules removed");
        Ok(set)
    });
    Ok(Json(render(removed.await?)))
}

fn render(set: RuleSet) -> SavedRuleSet {
    let RuleSet { id, names, rules, by, saved_ms, .. } = set;
    SavedRuleSet { id, names, rules, by, saved_at: Time::from_unix_ms(saved_ms) }
}
