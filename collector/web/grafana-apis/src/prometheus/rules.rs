//! `rules` and `alerts`: their current state.

use super::error::PrometheusError;
use super::numbers::push_value;
use super::params::Params;
use super::{response, run_query};
use crate::state::GrafanaState;
use alerts::RuleRegistry;
use api_core::access::Access;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use axum::extract::State;
use basics::TenantName;
use model::LabelMatcher;
use rules::{Alert, RuleKind, RuleView, Template};
use schemars::JsonSchema;
use serde::Serialize;
use service::json::{Labels, Time, labels_from_pairs};

#[derive(Serialize, JsonSchema)]
pub(super) struct RuleGroups<'a> {
    groups: Vec<RuleGroup<'a>>,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct RuleGroup<'a> {
    /// In seconds.
    evaluation_time: f64,
    file: &'a str,
    /// In seconds.
    interval: f64,
    last_evaluation: Time,
    /// Maximum number of series per rule; 0 means no limit.
    limit: usize,
    name: &'a str,
    rules: Vec<Rule<'a>>,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Rule<'a> {
    /// Always 0.
    evaluation_time: u32,
    #[schemars(extend("enum" = ["ok", "err", "unknown"]))]
    health: &'static str,
    labels: Labels<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    last_error: Option<&'a str>,
    last_evaluation: Time,
    name: &'a str,
    /// Its `expr` or its `search`.
    query: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    search: Option<RuleSearch>,
    #[serde(flatten)]
    details: RuleDetails<'a>,
}

/// Present if the query is a search and not PromQL.
#[derive(Serialize, JsonSchema)]
struct RuleSearch {
    #[schemars(extend("enum" = ["logs", "spans"]))]
    signal: &'static str,
    /// In seconds.
    window: f64,
}

#[derive(Serialize, JsonSchema)]
#[serde(tag = "type", rename_all = "lowercase", rename_all_fields = "camelCase")]
enum RuleDetails<'a> {
    Recording,
    Alerting {
        alerts: Vec<ActiveAlert<'a>>,
        annotations: Labels<'a>,
        /// The rule's `for`, in seconds.
        duration: f64,
        /// In seconds.
        keep_firing_for: f64,
        state: &'static str,
    },
}

#[derive(Serialize, JsonSchema)]
pub(super) struct ActiveAlerts<'a> {
    alerts: Vec<ActiveAlert<'a>>,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct ActiveAlert<'a> {
    active_at: Time,
    annotations: Labels<'a>,
    labels: Labels<'a>,
    /// `pending` or `firing`.
    state: &'static str,
    value: String,
}

/// `GET /api/v1/rules`
pub(crate) async fn rules(
    State(GrafanaState { query: state, rules: book, .. }): State<GrafanaState>,
    access: Access,
    params: Params,
) -> Result<BufferedResponse, PrometheusError> {
    let tenant = access.tenant().clone();
    run_query(&state, &access, "rules", params, move |ctx: &QueryContext<'_>, params: &Params| {
        shown_rules(ctx, &book, params, &tenant)
    })
    .await
}

fn shown_rules(
    ctx: &QueryContext<'_>,
    book: &RuleRegistry,
    params: &Params,
    tenant: &TenantName,
) -> Result<BufferedResponse, PrometheusError> {
    let kind = params.text("type");
    if !matches!(kind, None | Some("alert" | "record")) {
        return Err(PrometheusError::parameter("type", "expected alert or record"));
    }
    let has_alerts = params.text("exclude_alerts") != Some("true");
    let watch = ctx.guard.for_series();
    let selectors = promql::matchers(params.selectors(), &watch)?;
    let groups = book.groups(tenant);
    let groups = groups
        .iter()
        .filter(|group| allows(params, "rule_group[]", &group.name) && allows(params, "file[]", &group.file));
    let groups = groups.map(|group| RuleGroup {
        evaluation_time: group.took.as_secs_f64(),
        file: &group.file,
        interval: group.interval.as_secs_f64(),
        last_evaluation: Time::from_unix_ms(group.evaluated_ms),
        limit: group.limit,
        name: &group.name,
        rules: group
            .rules
            .iter()
            .filter(|view| is_selected(params, kind, &selectors, view))
            .map(|rule| shown(rule, group.evaluated_ms, if has_alerts { &rule.alerts } else { &[] }))
            .collect(),
    });
    let has_all_rules = kind.is_none() && selectors.is_empty() && params.all("rule_name[]").next().is_none();
    let groups = groups.filter(|group| has_all_rules || !group.rules.is_empty());
    response::data(ctx, RuleGroups { groups: groups.collect() })
}

/// Whether a rule passes the request's filters on type, name and labels.
fn is_selected(params: &Params, kind: Option<&str>, selectors: &[Vec<LabelMatcher>], view: &RuleView) -> bool {
    let rule = &view.rule;
    let other_kind = if matches!(rule.kind, RuleKind::Record(_)) { "alert" } else { "record" };
    let label = |wanted: &str| rule.labels.iter().find(|(name, _)| name == wanted).map_or("", |(_, of)| of.text());
    let has_labels = selectors.is_empty()
        || selectors
            .iter()
            .any(|selector: &Vec<LabelMatcher>| selector.iter().all(|matcher| matcher.matches(label(&matcher.name))));
    kind != Some(other_kind) && allows(params, "rule_name[]", rule.name()) && has_labels
}

/// Whether a repeatable parameter is absent or lists the value.
fn allows(params: &Params, name: &'static str, value: &str) -> bool {
    params.all(name).next().is_none() || params.all(name).any(|candidate| candidate == value)
}

/// `GET /api/v1/alerts`
pub(crate) async fn alerts(
    State(GrafanaState { query: state, rules: book, .. }): State<GrafanaState>,
    access: Access,
    params: Params,
) -> Result<BufferedResponse, PrometheusError> {
    let tenant = access.tenant().clone();
    run_query(&state, &access, "alerts", params, move |ctx: &QueryContext<'_>, _: &Params| {
        let groups = book.groups(&tenant);
        let alerts = groups.iter().flat_map(|group| &group.rules).flat_map(|rule| &rule.alerts).map(alert);
        response::data(ctx, ActiveAlerts { alerts: alerts.collect() })
    })
    .await
}

fn shown<'a>(view: &'a RuleView, evaluated_ms: i64, alerts: &'a [Alert]) -> Rule<'a> {
    let health = match (&view.error, evaluated_ms) {
        (Some(_), _) => "err",
        (None, 0) => "unknown",
        (None, _) => "ok",
    };
    let details = match &view.rule.kind {
        RuleKind::Record(_) => RuleDetails::Recording,
        RuleKind::Alert(of) => RuleDetails::Alerting {
            alerts: alerts.iter().map(alert).collect(),
            annotations: template_texts(&of.annotations),
            duration: of.hold.as_secs_f64(),
            keep_firing_for: of.keep_firing.as_secs_f64(),
            state: view.alerts.iter().map(|alert| alert.state.name()).min().unwrap_or("inactive"),
        },
    };
    Rule {
        evaluation_time: 0,
        health,
        labels: template_texts(&view.rule.labels),
        last_error: view.error.as_deref(),
        last_evaluation: Time::from_unix_ms(evaluated_ms),
        name: view.rule.name(),
        query: view.rule.query_text(),
        search: view.rule.search().map(|of| RuleSearch { signal: of.signal.name(), window: of.window.as_secs_f64() }),
        details,
    }
}

fn template_texts(templates: &[(String, Template)]) -> Labels<'_> {
    templates.iter().map(|(name, template)| (name.into(), template.text().into())).collect()
}

fn alert(alert: &Alert) -> ActiveAlert<'_> {
    let mut value = String::new();
    push_value(&mut value, alert.value);
    ActiveAlert {
        active_at: Time::from_unix_ms(alert.active_ms),
        annotations: labels_from_pairs(alert.annotations.iter()),
        labels: labels_from_pairs(alert.labels.iter()),
        state: alert.state.name(),
        value,
    }
}
