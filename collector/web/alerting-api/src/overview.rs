//! `/api/v1/alerting`: a tenant's alerts with their rules, silences and receivers, as the Alerts page shows them.
//!
//! Always true: the counts are those of all alerts that match, however few are listed.

use crate::limits::{ALERTS_LISTED, ALERTS_LISTED_MAX, SEARCH_CURVES_MAX};
use crate::silences::shown;
use alerts::{
    AlertReceivers, Delivery, EvaluatedBy, Matcher, ReceiverHealth, RuleRegistry, SAVED_RULES_FILE, SavedRule, Silence,
    StoredRecords, signal_named,
};
use api_core::access::Access;
use api_core::limits::SINCE_DEFAULT;
use api_core::params::{Params, given, parse_range};
use api_core::query::{QueryContext, add_query};
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::alerting::{Alerting, AlertingCounts, RuleOrigin, SearchCurve, SearchCurves, ShownAlert, ShownRule};
use axum::extract::FromRef;
use axum::extract::State;
use basics::{ErrorClass, TenantName, millis};
use model::{Environment, LabelSet, TimeRange};
use rules::{Alert, AlertState, GroupView, RuleKind, RuleQuery, RuleView, Search, Template};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::Scope;
use service::json::Time;
use service::json::{Labels, labels_from_pairs};
use service::openapi::Operation;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use wording::Wording;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct AlertingParams {
    /// Only the alerts of this service: by their label `service`, `service_name` or `job`, or else by their rule's query.
    #[serde(default)]
    service: String,
    /// Only alerts and rules that have all of these words in their name, labels, annotations or query.
    #[serde(default)]
    find: String,
    /// Maximum number of alerts per state: 50 by default, at most 5,000.
    limit: Option<usize>,
    /// The id of an alert that is always listed, with its `deliveries`.
    #[serde(default)]
    open: String,
    /// Leaves out rules, silences and receivers.
    #[serde(default)]
    brief: bool,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CurveParams {
    /// The search of a rule. Omit the last `where` to include values below the threshold.
    #[serde(default)]
    q: String,
    /// `logs` by default, or `spans`.
    signal: Option<String>,
    /// The window of the rule, up to 31 days; 300 by default.
    window_seconds: Option<u32>,
    /// The labels of an alert, as a JSON object. Only that alert's series is returned.
    labels: Option<String>,
    /// RFC 3339, or `-1h`. Without a range: the last hour.
    start: Option<String>,
    /// Defaults to now.
    end: Option<String>,
}

/// What the response depends on besides its parameters.
#[derive(Debug, Clone)]
struct Viewer {
    tenant: TenantName,
    name: Option<String>,
    may_change: bool,
    is_admin: bool,
}

/// In the order of the list.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ShownState {
    Firing,
    Pending,
    Silenced,
}

/// An alert that matches.
struct AlertMatch<'a> {
    state: ShownState,
    /// With the labels that are sent.
    labels: LabelSet,
    alert: &'a Alert,
    rule: (usize, &'a RuleView),
    group: &'a GroupView,
    silence: Option<&'a Silence>,
}

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<RuleRegistry>: FromRef<S>,
    AlertReceivers: FromRef<S>,
{
    let operation = Operation::get("/api/v1/alerting", "Alerts with their rules, silences and receivers")
        .named("alerts", "get_alerting_overview")
        .query::<AlertingParams>()
        .json::<Alerting<'_, Delivery, Matcher, ReceiverHealth>>(200, "The alerts of the caller's tenant.")
        .errors(&[400, 404, 503]);
    routes.add(operation, show);
}

pub(crate) fn declare_curves(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/alerting/curves", "The values of a search rule over a time range")
        .named("alerts", "get_rule_curves")
        .description("Each value covers one window. Records are counted by their timestamp.")
        .json::<SearchCurves<'_>>(200, "One series for each group of the search.");
    add_query(routes, operation, "search curves", curves);
}

async fn show(
    State(state): State<QueryState>,
    State(book): State<Arc<RuleRegistry>>,
    State(receivers): State<AlertReceivers>,
    access: Access,
    params: Params<AlertingParams>,
) -> Result<BufferedResponse, ApiError> {
    let viewer = Viewer {
        tenant: access.tenant().clone(),
        name: access.known_name().map(str::to_owned),
        may_change: access.allows(Scope::Alerts),
        is_admin: access.allows(Scope::Admin),
    };
    state
        .run_query(&access, "alerting", (viewer, given(params)?), move |ctx, params| {
            let (viewer, params) = params;
            respond(ctx, &book, &receivers, viewer, params)
        })
        .await
}

fn respond(
    ctx: &QueryContext<'_>,
    book: &RuleRegistry,
    receivers: &AlertReceivers,
    viewer: Viewer,
    params: AlertingParams,
) -> Result<BufferedResponse, ApiError> {
    let state = &ctx.state;
    let tenant = &viewer.tenant;
    let groups = book.groups(tenant);
    let silences = book.silences.in_effect();
    let saved = book.saved.for_tenant(tenant);
    let words: Vec<String> = params.find.to_lowercase().split_whitespace().take(16).map(str::to_owned).collect();
    // A rule that was just removed is in the book until its runner has noticed.
    let is_removed = |group: &GroupView| {
        group.file == SAVED_RULES_FILE && !saved.iter().flat_map(|all| all.iter()).any(|rule| rule.name() == group.name)
    };
    let groups: Vec<_> = groups.into_iter().filter(|group| !is_removed(group)).collect();
    // Scrapers and rules set the label `environment` too, and may call production `prod`. That must not hide its alerts.
    let others: Vec<Environment> = state.environment.as_ref().map_or_else(Vec::new, |environment| {
        let range = TimeRange { start: state.clock.now().saturating_sub(SINCE_DEFAULT), end: state.clock.now() };
        let known = insights::Environments::new(state.snapshots(ctx.tenant).each_ref(), range, ctx.guard);
        known.0.into_keys().filter(|other| other != environment).collect()
    });
    let mut found = Vec::new();
    let mut rules = Vec::new();
    let all = groups.iter().flat_map(|group| group.rules.iter().map(move |view| (&**group, view)));
    for (id, (group, view)) in all.enumerate() {
        ctx.guard
            .check()
            .map_err(|_| ApiError::new(ErrorClass::Overloaded, "timed out listing alerts: there are too many"))?;
        let before = found.len();
        for alert in &view.alerts {
            let labels = book.sent_labels(tenant, &alert.labels);
            let is_open = !params.open.is_empty() && params.open == id_from_labels(&labels);
            let is_elsewhere =
                !state.shows(&labels) || others.iter().any(|other| *other.0 == *labels.get("environment"));
            if is_open
                || !is_elsewhere
                    && is_meant(
                        &params.service,
                        &words,
                        view,
                        [labels_from_pairs(labels.iter()), labels_from_pairs(alert.annotations.iter())],
                    )
            {
                let silence = silences.silencing(tenant, &labels);
                let unsilenced =
                    if alert.state == AlertState::Firing { ShownState::Firing } else { ShownState::Pending };
                let state = silence.map_or(unsilenced, |_| ShownState::Silenced);
                found.push(AlertMatch { state, labels, alert, rule: (id, view), group, silence });
            }
        }
        let rule = shown_rule(id, group, view, saved.as_deref().map_or(&[], Vec::as_slice));
        let is_listed = !params.brief && (matches!(view.rule.kind, RuleKind::Alert(_)) || view.error.is_some());
        let texts = [rule.labels.clone(), rule.annotations.clone()];
        if is_listed && (found.len() > before || is_meant(&params.service, &words, view, texts)) {
            let labels = book.sent_labels(tenant, &labels_of_rule(&rule));
            rules.push(ShownRule { silences: silences.ids_matching(tenant, &labels), ..rule });
        }
    }
    found.sort_by_key(|matched| (matched.state, matched.alert.fired_ms.unwrap_or(matched.alert.active_ms)));
    let limit = params.limit.unwrap_or(ALERTS_LISTED).min(ALERTS_LISTED_MAX);
    let mut counts = AlertingCounts::default();
    let mut alerts = Vec::new();
    for matched in &found {
        let (count, name) = match matched.state {
            ShownState::Firing => (&mut counts.firing, "firing"),
            ShownState::Pending => (&mut counts.pending, "pending"),
            ShownState::Silenced => (&mut counts.silenced, "silenced"),
        };
        *count += 1;
        let is_open = !params.open.is_empty() && params.open == id_from_labels(&matched.labels);
        if *count <= limit || is_open {
            let evaluated_by = is_open.then(|| book.evaluated_by(matched.group));
            alerts.push(ShownAlert {
                link: if is_open { matched.rule.1.rule.link(matched.alert, silences.now_ms) } else { None },
                deliveries: (evaluated_by == Some(EvaluatedBy::Own))
                    .then(|| receivers.deliveries(&matched.labels, matched.alert.fired_ms, viewer.is_admin)),
                silences: if params.brief { Vec::new() } else { silences.ids_matching(tenant, &matched.labels) },
                sent_by: evaluated_by.and_then(|collector| name_of_other(state, collector)),
                ..shown_alert(matched, name)
            });
        }
    }
    let damage = book.silences.damage().into_iter().chain(saved.as_ref().err().cloned());
    let problems: Vec<Wording> = damage.map(ApiError::into_wording).chain(book.problem_of_files(tenant)).collect();
    let mut incidents = book.incidents.for_tenant(tenant);
    incidents.retain(|incident| {
        let environments = incident.environment.as_ref().zip(ctx.state.environment.as_ref());
        incident.closed.is_none() && environments.is_none_or(|(own, wanted)| own == wanted)
    });
    ctx.json(&Alerting {
        open_incidents: incidents.len(),
        counts,
        alerts,
        rules,
        silences: if params.brief { Vec::new() } else { shown(receivers, book, &silences, tenant) },
        receivers: if params.brief { Vec::new() } else { receivers.health(viewer.is_admin) },
        problems: Wording::in_english(&problems),
        problem_wordings: problems,
        caller: viewer.name.as_deref().map(Cow::Borrowed),
        may_change: viewer.may_change,
    })
}

fn name_of_other(state: &QueryState, collector: EvaluatedBy) -> Option<String> {
    let EvaluatedBy::Other(Some(id)) = collector else { return None };
    state.other_collectors.as_ref()?.name_for(id)
}

/// The labels that all alerts of a rule have. Those with a template differ from alert to alert.
fn labels_of_rule(rule: &ShownRule<'_>) -> LabelSet {
    let fixed = rule.labels.iter().filter(|(_, value)| !value.contains("{{"));
    let pairs = fixed.map(|(name, value)| (&**name, &**value)).chain([("alertname", &*rule.name)]);
    LabelSet::new(pairs.map(|(name, value)| (name.into(), value.into())).collect())
}

fn id_from_labels(labels: &LabelSet) -> String {
    format!("{:016x}", rules::fingerprint(labels))
}

/// Whether an alert or a rule, with these labels and annotations, is of the service and has the words.
fn is_meant(service: &str, words: &[String], view: &RuleView, texts: [Labels<'_>; 2]) -> bool {
    let query = view.rule.query_text();
    let named = ["service", "service_name", "job"].into_iter().filter_map(|name| texts[0].get(name));
    // A job is `namespace/service`.
    let is_named = named.map(|name| *name == service || name.rsplit('/').next() == Some(service));
    if !service.is_empty()
        && !is_named.reduce(|left, right| left || right).unwrap_or_else(|| mentions_service(query, service))
    {
        return false;
    }
    if words.is_empty() {
        return true;
    }
    let pairs = texts.iter().flatten().map(|(name, value)| format!(" {name}={value}"));
    let text = format!("{} {query}{}", view.rule.name(), pairs.collect::<String>()).to_lowercase();
    words.iter().all(|word| text.contains(word))
}

/// Whether a query names the service, in quotes or in a `service:` term.
fn mentions_service(query: &str, service: &str) -> bool {
    query.contains(&format!("\"{service}\""))
        || query.split([' ', '(', ')']).any(|term| term.strip_prefix("service:") == Some(service))
}

fn shown_alert<'a>(found: &'a AlertMatch<'a>, state: &'static str) -> ShownAlert<'a, Delivery> {
    let AlertMatch { labels, alert, rule: (rule, view), silence, .. } = found;
    let hold = if let RuleKind::Alert(of) = &view.rule.kind { of.hold } else { Duration::ZERO };
    ShownAlert {
        id: id_from_labels(labels),
        name: Cow::Borrowed(view.rule.name()),
        rule: *rule,
        state: state.into(),
        labels: labels_from_pairs(labels.iter()),
        annotations: labels_from_pairs(alert.annotations.iter()),
        value: Some(alert.value).filter(|value| value.is_finite()),
        since: Time::from_unix_ms(alert.fired_ms.unwrap_or(alert.active_ms)),
        fires_at: alert.fired_ms.is_none().then(|| Time::from_unix_ms(alert.active_ms.saturating_add(millis(hold)))),
        silence: silence.map(|silence| Cow::Borrowed(&*silence.id)),
        silences: Vec::new(),
        link: None,
        deliveries: None,
        sent_by: None,
    }
}

fn shown_rule<'a>(id: usize, group: &'a GroupView, view: &'a RuleView, saved: &'a [SavedRule]) -> ShownRule<'a> {
    let texts =
        |all: &'a [(String, Template)]| all.iter().map(|(name, text)| (name.into(), text.text().into())).collect();
    let rule = &view.rule;
    let alert = if let RuleKind::Alert(of) = &view.rule.kind { Some(of) } else { None };
    let saved = saved.iter().find(|saved_rule| group.file == SAVED_RULES_FILE && saved_rule.name() == rule.name());
    ShownRule {
        id,
        name: Cow::Borrowed(rule.name()),
        file: Cow::Borrowed(&group.file),
        group: Cow::Borrowed(&group.name),
        query: Cow::Borrowed(rule.query_text()),
        signal: match &rule.query {
            Ok(RuleQuery::Records(search)) => search.signal.name().into(),
            Ok(RuleQuery::Logs(_)) => "logql".into(),
            Ok(RuleQuery::Metrics(_)) | Err(_) => "metrics".into(),
        },
        window_seconds: rule.search().map(|search| search.window.as_secs_f64()),
        interval_seconds: group.interval.as_secs_f64(),
        for_seconds: alert.map_or(0.0, |of| of.hold.as_secs_f64()),
        keep_firing_seconds: alert.map_or(0.0, |of| of.keep_firing.as_secs_f64()),
        labels: texts(&rule.labels),
        annotations: alert.map(|of| texts(&of.annotations)).unwrap_or_default(),
        alerts: view.alerts.len(),
        silences: Vec::new(),
        error: view.error.as_deref().map(Cow::Borrowed),
        saved: saved.map(|saved_rule| RuleOrigin {
            by: Cow::Borrowed(&saved_rule.by),
            at: Time::from_unix_ms(saved_rule.saved_ms),
        }),
    }
}

fn curves(ctx: &QueryContext<'_>, params: CurveParams) -> Result<BufferedResponse, ApiError> {
    let signal = signal_named(params.signal.as_deref().unwrap_or("logs"));
    let signal = signal.ok_or_else(|| ApiError::parameter("signal", "signal must be logs or spans"))?;
    let window = params.window_seconds.unwrap_or(300);
    if !(1..=31 * 86_400).contains(&window) {
        return Err(ApiError::parameter("window_seconds", "the window must be between 1 second and 31 days"));
    }
    let labels: Option<BTreeMap<String, String>> = (params.labels.as_deref().map(serde_json::from_str).transpose())
        .map_err(|_| ApiError::parameter("labels", "labels must be a JSON object of strings"))?;
    let present = ctx.state.about(signal).present(None)?;
    ctx.hold_regexes(&params.q, present)?;
    let search = Search::parse(&params.q, signal, Duration::from_secs(window.into()));
    let search = search.map_err(|error| ApiError::parameter("q", error.to_string()))?;
    let range = parse_range(None, params.start.as_deref(), params.end.as_deref(), present)?;
    let start_ms = range.start.min(present.now).0.max(0) / 1_000_000;
    let end_ms = range.end.min(present.now).0.max(0) / 1_000_000;
    let logs = &*ctx.state.logs.store;
    let spans = &*ctx.state.spans.store;
    let guard = parking_lot::Mutex::new(ctx.guard.later(Duration::ZERO));
    let guard = || guard.lock().later(Duration::ZERO);
    let environment = ctx.state.environment.as_ref();
    let records = StoredRecords { logs, spans, tenant: ctx.tenant, environment, guard: &guard };
    let is_wanted = |set: &LabelSet| {
        labels
            .as_ref()
            .is_none_or(|all| set.iter().all(|(name, value)| all.get(&**name).is_none_or(|it| **it == **value)))
    };
    let curves = search.curves(start_ms..end_ms, &records, &is_wanted, SEARCH_CURVES_MAX);
    let curves = curves.map_err(|error| ApiError::new(ErrorClass::Overloaded, error.to_string()))?;
    let lines = curves.lines.iter().map(|(labels, values)| SearchCurve {
        labels: labels_from_pairs(labels.iter()),
        values: Cow::Borrowed(values),
    });
    ctx.json(&SearchCurves { times: curves.times_ms.iter().map(|ms| ms / 1_000).collect(), lines: lines.collect() })
}
