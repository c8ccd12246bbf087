//! `/api/v1/rules/saved`: exports, adds and removes the saved rules of the caller's tenant.

use super::{SAVED_RULES_FILE, SavedRule, name_taken, signal_named};
use crate::answer_text::Answer;
use crate::error::ApiError;
use crate::limits::{
    SAVED_RULE_NAME_CHARS_MAX, SAVED_RULE_QUERY_BYTES_MAX, SAVED_RULE_REGEX_BYTES_MAX, SAVED_RULE_WINDOW_MINUTES_MAX,
};
use crate::params::{Params, given, parse_filter, present};
use crate::question::Question;
use crate::routes::{Access, ApiState, Routes};
use crate::rule_search::StoredRecords;
use crate::tenant_file::one_line;
use axum::Json;
use axum::extract::{Request, State};
use basics::{TenantName, Timestamp};
use model::LabelSet;
use rules::RuleFile;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::Scope;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use std::time::Duration;

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct NewRule {
    /// The name of its alert.
    #[schemars(length(min = 1, max = SAVED_RULE_NAME_CHARS_MAX))]
    name: String,
    #[schemars(extend("enum" = ["logs", "spans"]))]
    signal: String,
    /// A search without pipes.
    q: String,
    /// It fires while more records than this match within the window.
    above: u32,
    #[schemars(range(min = 1, max = SAVED_RULE_WINDOW_MINUTES_MAX))]
    window_minutes: u16,
    /// The label `service` of its alert.
    #[serde(default)]
    service: String,
}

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
    /// Its service.
    #[serde(default)]
    service: String,
}

#[derive(Serialize, JsonSchema)]
struct SavedRuleFile {
    /// All saved rules as a rule file.
    yaml: String,
    /// The receivers that would get the alert of a rule with this name and service.
    receivers: Vec<String>,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/rules/saved", "The saved rules of the caller's tenant, as a rule file")
        .query::<PlannedRule>()
        .json::<SavedRuleFile>(200, "The rules, and where a new one would be sent.")
        .errors(&[400, 404, 500, 503]);
    routes.add(operation, export);

    let operation = Operation::post("/api/v1/rules/saved/add", "Saves a search as an alerting rule")
        .description("It is durable before the answer is sent, and is evaluated from then on.")
        .body::<NewRule>()
        .json::<RuleName>(200, "It is saved.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Alerts), add);

    let operation = Operation::post("/api/v1/rules/saved/remove", "Removes a saved rule")
        .body::<RuleName>()
        .json::<RuleName>(200, "It is removed, and its alert is resolved.")
        .errors(&[400, 404, 413, 500, 503]);
    routes.add(operation.needs(Scope::Alerts), remove);
}

async fn export(
    State(state): State<ApiState>,
    access: Access,
    params: Params<PlannedRule>,
) -> Result<Answer, ApiError> {
    let work = |question: &Question<'_>, (tenant, planned): (TenantName, PlannedRule)| {
        let book = question.state.rule_book()?;
        let labels = [("alertname", planned.name), ("service", planned.service)];
        let labels = LabelSet::new(labels.map(|(name, value)| (name.into(), value.trim().into())).into());
        let receivers = question.state.alert_receivers.names_taking(&book.sent_labels(&tenant, &labels));
        question.json(&SavedRuleFile { yaml: SavedRule::file_of(&book.saved.of(&tenant)?), receivers })
    };
    state.ask(&access, "saved rules", (access.tenant().clone(), given(params)?), work).await
}

async fn add(State(state): State<ApiState>, access: Access, request: Request) -> Result<Json<RuleName>, ApiError> {
    let new: NewRule = state.read_change((&access, Scope::Alerts), request, "a rule").await?;
    let (book, by, now) = (state.rule_book()?, access.known_name().unwrap_or_default().to_owned(), state.clock.now());
    let save = move |tenant: &TenantName| {
        let rule = new.checked(by, now)?;
        let name = rule.name.clone();
        if book.file_groups(tenant).iter().flat_map(|group| &group.rules).any(|other| other.rule.name() == name) {
            return Err(name_taken(&name));
        }
        book.saved.add(tenant, rule).map(|()| name)
    };
    let name = state.change_on_disk(&access, save).await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), name, "rule saved");
    Ok(Json(RuleName { name }))
}

async fn remove(State(state): State<ApiState>, access: Access, request: Request) -> Result<Json<RuleName>, ApiError> {
    let RuleName { name } = state.read_change((&access, Scope::Alerts), request, "the name of a rule").await?;
    let book = state.rule_book()?;
    let name = state.change_on_disk(&access, move |tenant| book.saved.remove(tenant, &name).map(|()| name)).await?;
    tracing::info!(target: AUDIT_TARGET, tenant = %access.tenant(), caller = access.name(), name, "saved rule removed");
    Ok(Json(RuleName { name }))
}

impl NewRule {
    pub(super) fn checked(self, by: String, now: Timestamp) -> Result<SavedRule, ApiError> {
        let NewRule { name, signal, q, above, window_minutes, service } = self;
        let name = one_line("name", &name, SAVED_RULE_NAME_CHARS_MAX)?;
        let service =
            if service.is_empty() { service } else { one_line("service", &service, SAVED_RULE_NAME_CHARS_MAX)? };
        // A label is a template.
        if service.contains("{{") {
            return Err(ApiError::parameter("service", "the name of a service must not contain {{"));
        }
        let signal = signal_named(&signal).ok_or_else(|| ApiError::parameter("signal", "it is logs or spans"))?;
        if !(1..=SAVED_RULE_WINDOW_MINUTES_MAX).contains(&window_minutes) {
            let message = format!("the window of a saved rule is 1 to {SAVED_RULE_WINDOW_MINUTES_MAX} minutes");
            return Err(ApiError::parameter("window_minutes", message));
        }
        let (q, present) = (if q.trim().is_empty() { "*" } else { q.trim() }, present(now, signal, None)?);
        if q.len() > SAVED_RULE_QUERY_BYTES_MAX || search_lang::regex_bytes(q, present) > SAVED_RULE_REGEX_BYTES_MAX {
            return Err(ApiError::parameter(
                "q",
                "this search is too large for a saved rule; shorten it, or use a rule file",
            ));
        }
        parse_filter(q, present)?;
        let saved_ms = now.0.div_euclid(1_000_000);
        let rule = SavedRule { name, signal, q: q.to_owned(), above, window_minutes, service, by, saved_ms };
        // The two pipes must be all that there are, and must not have become part of the caller's text.
        if !search_lang::parse_pipeline(&rule.search(), present).is_ok_and(|(_, pipes)| pipes.len() == 2) {
            return Err(ApiError::parameter("q", "a saved rule takes a search without pipes"));
        }
        let file = RuleFile::parse(SAVED_RULES_FILE, &SavedRule::file_of(std::slice::from_ref(&rule)), Duration::ZERO);
        let file = StoredRecords::with_empty(|none| file.with_searches_checked(none));
        match file.problems.into_iter().next() {
            Some(problem) => Err(ApiError::parameter("q", problem.message)),
            None => Ok(rule),
        }
    }
}
