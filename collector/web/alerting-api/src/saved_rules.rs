//! `/api/v1/rules/saved`: exports, adds, changes and removes the saved rules of the caller's tenant.

use alerts::{AlertReceivers, NewRule, RuleRegistry, SavedRule, name_taken};
use api_core::access::Access;
use api_core::params::{Params, given};
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use axum::Json;
use axum::extract::FromRef;
use axum::extract::{Request, State};
use basics::TenantName;
use model::LabelSet;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::ApiError;
use service::Scope;
use service::json::Time;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use std::sync::Arc;

#[derive(Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RuleName {
    name: String,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PlannedRule {
    /// The name of a rule that is about to be saved, for `receivers`.
    #[serde(default)]
    name: String,
    /// The service of that rule.
    #[serde(default)]
    service: String,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RuleChange {
    /// The name that the rule has.
    name: String,
    /// Changes the rule only if it still has this `saved_at`. Otherwise the error has the code `conflict`.
    saved_at: Option<Time>,
    /// The whole new rule.
    rule: NewRule,
}

#[derive(Serialize, JsonSchema)]
struct SavedRuleDefinition {
    rule: NewRule,
    saved_at: Time,
}

#[derive(Serialize, JsonSchema)]
struct SavedRuleFile {
    /// All saved rules, as `/api/v1/rules/saved/change` takes them.
    rules: Vec<SavedRuleDefinition>,
    /// All saved rules as a rule file.
    yaml: String,
    /// The receivers that would get the alert of a rule with this name and service.
    receivers: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
struct RulePreview {
    /// The `expr` or the `search` that would be evaluated.
    query: String,
    /// The template of the alert's summary.
    summary: String,
    /// The rule as a rule file, which `/api/v1/rules/check` can backtest.
    yaml: String,
}

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<RuleRegistry>: FromRef<S>,
    AlertReceivers: FromRef<S>,
{
    let operation = Operation::get("/api/v1/rules/saved", "The saved rules of the caller's tenant, as a rule file")
        .named("alerts", "get_saved_rules")
        .query::<PlannedRule>()
        .json::<SavedRuleFile>(200, "The rules, and the receivers that a new rule would notify.")
        .errors(&[400, 404, 500, 503]);
    routes.add(operation, export);

    let operation = Operation::post("/api/v1/rules/saved/add", "Saves a query with a threshold as an alerting rule")
        .named("alerts", "save_rule")
        .description("The rule is durable before the response is sent, and is evaluated from then on.")
        .body::<NewRule>()
        .json::<RuleName>(200, "The rule is saved.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Alerts), add);

    let operation = Operation::post("/api/v1/rules/saved/change", "Changes a saved rule")
        .named("alerts", "change_saved_rule")
        .description(
            "Its alerts keep firing if they meet the new condition. Another name or other labels make new alerts.",
        )
        .body::<RuleChange>()
        .json::<RuleName>(200, "The rule is changed.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Alerts), change);

    let operation = Operation::post("/api/v1/rules/saved/preview", "Validates a rule without saving it")
        .named("alerts", "preview_saved_rule")
        .body::<NewRule>()
        .json::<RulePreview>(200, "The rule as it would be saved.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation, preview);

    let operation = Operation::post("/api/v1/rules/saved/remove", "Removes a saved rule")
        .named("alerts", "remove_saved_rule")
        .body::<RuleName>()
        .json::<RuleName>(200, "The rule is removed. Its alerts end, and say why.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Alerts), remove);
}

async fn export(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    State(receivers): State<AlertReceivers>,
    access: Access,
    params: Params<PlannedRule>,
) -> Result<BufferedResponse, ApiError> {
    state
        .run_query(
            &access,
            "saved rules",
            (access.tenant().clone(), given(params)?),
            move |ctx: &QueryContext<'_>, (tenant, planned): (TenantName, PlannedRule)| {
                let labels = [("alertname", planned.name), ("service", planned.service)];
                let labels = LabelSet::new(labels.map(|(name, value)| (name.into(), value.trim().into())).into());
                let receivers = receivers.names_taking(&book.sent_labels(&tenant, &labels));
                let saved = book.saved.for_tenant(&tenant)?;
                let rules = saved.iter().map(definition).collect();
                ctx.json(&SavedRuleFile { rules, yaml: SavedRule::file(&saved, book.language()), receivers })
            },
        )
        .await
}

fn definition(rule: &SavedRule) -> SavedRuleDefinition {
    SavedRuleDefinition { rule: rule.into(), saved_at: Time::from_unix_ms(rule.saved_ms) }
}

fn check_not_in_files(book: &RuleRegistry, tenant: &TenantName, name: &str) -> Result<(), ApiError> {
    if book.file_groups(tenant).iter().flat_map(|group| &group.rules).any(|other| other.rule.name() == name) {
        return Err(name_taken(name));
    }
    Ok(())
}

async fn add(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
) -> Result<Json<RuleName>, ApiError> {
    let new: NewRule = state.read_change(&access, Scope::Alerts, request, "a rule").await?;
    let by = access.known_name().unwrap_or_default().to_owned();
    let now = state.clock.now();
    let name = state
        .change_on_disk(&access, move |tenant: &TenantName| {
            let rule = new.checked(by, now)?;
            let name = rule.name().to_owned();
            check_not_in_files(&book, tenant, &name)?;
            book.saved.add(tenant, rule).map(|()| name)
        })
        .await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), name, "rule saved");
    Ok(Json(RuleName { name }))
}

async fn change(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
) -> Result<Json<RuleName>, ApiError> {
    let RuleChange { name: old_name, saved_at, rule } =
        state.read_change(&access, Scope::Alerts, request, "a change of a rule").await?;
    let by = access.known_name().unwrap_or_default().to_owned();
    let now = state.clock.now();
    let was = old_name.clone();
    let name = state
        .change_on_disk(&access, move |tenant: &TenantName| {
            let rule = rule.checked(by, now)?;
            if rule.name() != old_name {
                check_not_in_files(&book, tenant, rule.name())?;
            }
            book.saved.replace(tenant, &old_name, saved_at.map(|time| time.timestamp().as_millis()), &rule)?;
            Ok(rule.name().to_owned())
        })
        .await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), name, was, "saved rule changed");
    Ok(Json(RuleName { name }))
}

async fn preview(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
) -> Result<BufferedResponse, ApiError> {
    let new: NewRule = state.read_change(&access, Scope::Query, request, "a rule").await?;
    let language = book.language();
    state
        .run_query(&access, "saved rule preview", new, move |ctx: &QueryContext<'_>, new: NewRule| {
            let rule = new.checked(String::new(), ctx.state.clock.now())?;
            let summary = rule.summary(language);
            ctx.json(&RulePreview { query: rule.query(), summary, yaml: SavedRule::file(&[rule], language) })
        })
        .await
}

async fn remove(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    access: Access,
    request: Request,
) -> Result<Json<RuleName>, ApiError> {
    let RuleName { name } = state.read_change(&access, Scope::Alerts, request, "a rule name").await?;
    let name = state.change_on_disk(&access, move |tenant| book.saved.remove(tenant, &name).map(|()| name)).await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), name, "saved rule removed");
    Ok(Json(RuleName { name }))
}
