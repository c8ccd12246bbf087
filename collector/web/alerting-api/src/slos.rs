//! `/api/v1/slos`: lists, adds and removes the SLOs of the caller's tenant, and exports their rules.

mod status;

use alerts::{RuleRegistry, SavedSlo, TenantSlos, slo_not_found};
use api_core::access::Access;
use api_core::params::{Params, given};
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::slos::{SloBurnDown, SloList, SloName, SloRules};
use axum::Json;
use axum::extract::{FromRef, Request, State};
use basics::TenantName;
use rules::{Indicator, Slo, SloConfig, SloError};
use schemars::JsonSchema;
use serde::Deserialize;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use service::{ApiError, Scope};
use std::sync::Arc;
use wording::Wording;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ListParams {
    /// Only the SLOs of this service.
    service: Option<String>,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct BurnDownParams {
    /// The name of the SLO.
    name: String,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RulesParams {
    /// Only the rules of the SLO with this name.
    name: Option<String>,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewSlo {
    service: String,
    /// The share of good requests over 30 days, in percent, such as 99.9.
    objective: f64,
    /// Counts only the requests with this span name, such as `POST /orders`.
    route: Option<String>,
    /// With a threshold such as `300ms`, a request is bad if it takes longer. Without one, it is bad if it fails.
    latency: Option<String>,
    /// Counts only the requests in this deployment environment.
    environment: Option<String>,
    /// Derived from the other fields by default.
    name: Option<String>,
    /// Replaces a saved SLO of the same name.
    #[serde(default)]
    replace: bool,
    /// The name of a saved SLO that this one takes the place of, even under another name.
    instead_of: Option<String>,
}

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<RuleRegistry>: FromRef<S>,
{
    let operation = Operation::get("/api/v1/slos", "The SLOs of the caller's tenant, with their error budgets")
        .named("alerts", "list_slos")
        .description("A request for one environment leaves out the SLOs of other environments.")
        .query::<ListParams>()
        .json::<SloList>(200, "The SLOs, the worst first.")
        .errors(&[400, 404, 503]);
    routes.add(operation, list);

    let operation = Operation::get("/api/v1/slos/budget", "The error budget of an SLO over time")
        .named("alerts", "get_slo_budget")
        .query::<BurnDownParams>()
        .json::<SloBurnDown>(200, "How the budget of the last 30 days was spent.")
        .errors(&[400, 404, 500, 503]);
    routes.add(operation, burn_down);

    let operation = Operation::get("/api/v1/slos/rules", "The rules of the SLOs, as a rule file")
        .named("alerts", "get_slo_rules")
        .query::<RulesParams>()
        .json::<SloRules>(200, "The rules that are evaluated for the SLOs.")
        .errors(&[400, 404, 500, 503]);
    routes.add(operation, export);

    let operation = Operation::post("/api/v1/slos/add", "Saves an SLO")
        .named("alerts", "save_slo")
        .description("The SLO is durable before the response is sent, and its rules are evaluated from then on.")
        .body::<NewSlo>()
        .json::<SloName>(200, "The SLO is saved.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Alerts), add);

    let operation = Operation::post("/api/v1/slos/remove", "Removes a saved SLO")
        .named("alerts", "remove_slo")
        .body::<SloName>()
        .json::<SloName>(200, "The SLO is removed, and its alerts are resolved.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Alerts), remove);
}

async fn list(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    params: Params<ListParams>,
) -> Result<BufferedResponse, ApiError> {
    let input = (access.tenant().clone(), access.allows(Scope::Alerts), given(params)?);
    let work = move |ctx: &QueryContext<'_>, input: (TenantName, bool, ListParams)| {
        let (tenant, may_change, params) = input;
        let (slos, problem_wordings) = status::list(ctx, &book, &tenant, params.service.as_deref());
        ctx.json(&SloList { slos, problems: Wording::in_english(&problem_wordings), problem_wordings, may_change })
    };
    state.run_query(&access, "slos", input, work).await
}

async fn burn_down(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    params: Params<BurnDownParams>,
) -> Result<BufferedResponse, ApiError> {
    let work = move |ctx: &QueryContext<'_>, input: (TenantName, BurnDownParams)| {
        let (tenant, params) = input;
        let slo = find(book.slos.for_tenant(&tenant), &params.name)?;
        ctx.json(&status::burn_down(ctx, &book, &tenant, &slo)?)
    };
    state.run_query(&access, "slo budget", (access.tenant().clone(), given(params)?), work).await
}

async fn export(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    params: Params<RulesParams>,
) -> Result<BufferedResponse, ApiError> {
    let work = move |ctx: &QueryContext<'_>, input: (TenantName, RulesParams)| {
        let (tenant, params) = input;
        ctx.json(&SloRules { yaml: rule_file(&book, &tenant, params.name.as_deref())? })
    };
    state.run_query(&access, "slo rules", (access.tenant().clone(), given(params)?), work).await
}

/// The rules of the named SLO, or of all.
fn rule_file(book: &RuleRegistry, tenant: &TenantName, name: Option<&str>) -> Result<String, ApiError> {
    let slos = book.slos.for_tenant(tenant);
    if let Some(name) = name {
        return Ok(book.slo_rules([&find(slos, name)?]));
    }
    let saved = slos.saved?;
    Ok(book.slo_rules(slos.configured.iter().chain(saved.iter().map(|saved| &saved.slo))))
}

fn find(slos: TenantSlos, name: &str) -> Result<Slo, ApiError> {
    if let Some(slo) = slos.configured.into_iter().find(|slo| slo.name() == name) {
        return Ok(slo);
    }
    slos.saved?.into_iter().map(|saved| saved.slo).find(|slo| slo.name() == name).ok_or_else(|| slo_not_found(name))
}

async fn add(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
) -> Result<Json<SloName>, ApiError> {
    let new: NewSlo = state.read_change(&access, Scope::Alerts, request, "an SLO").await?;
    let may_replace = new.replace;
    let instead_of = new.instead_of.clone();
    let slo = new.checked().map_err(|error| ApiError::parameter(error.field(), error.wording()))?;
    let name = slo.name().to_owned();
    let objective = slo.objective();
    let by = access.known_name().unwrap_or_default().to_owned();
    let saved = SavedSlo { slo, by, saved_ms: state.clock.now().as_millis() };
    state
        .change_on_disk(&access, move |tenant| match instead_of {
            Some(old_name) => book.slos.replace(tenant, &old_name, &saved),
            None => book.slos.add(tenant, &saved, may_replace),
        })
        .await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), name, objective, "SLO saved");
    Ok(Json(SloName { name }))
}

async fn remove(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
) -> Result<Json<SloName>, ApiError> {
    let SloName { name } = state.read_change(&access, Scope::Alerts, request, "an SLO name").await?;
    let name = state.change_on_disk(&access, move |tenant| book.slos.remove(tenant, &name).map(|()| name)).await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), name, "SLO removed");
    Ok(Json(SloName { name }))
}

impl NewSlo {
    fn checked(self) -> Result<Slo, SloError> {
        let latency = self.latency.as_deref().map(basics::quantity::parse_duration).transpose();
        let indicator = Indicator {
            service: self.service,
            route: self.route.unwrap_or_default(),
            environment: self.environment.unwrap_or_default(),
            latency: latency.map_err(|_| SloError::Latency)?,
        };
        Slo::new(SloConfig { name: self.name.unwrap_or_default(), indicator, objective: self.objective })
    }
}
