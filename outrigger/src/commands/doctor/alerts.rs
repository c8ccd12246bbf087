//! Finds rules that cannot be evaluated, and receivers that do not take their alerts.

use super::Finding;
use crate::client::api::decode;
use crate::client::connection::Connection;
use crate::client::queries::{get, list};
use crate::config::OutriggerConfig;
use crate::server::credentials::Credentials;
use crate::terminal::text::escaped;
use api_types::alerting::AlertReceiverList;
use collector::AlertReceiver;
use serde_json::Value;

/// Failing rules that are listed. The others are counted.
const RULES_SHOWN_MAX: usize = 10;

/// Leaves out what the collector does not return, or the token may not read.
pub(super) async fn check(config: &OutriggerConfig, connection: &Connection) -> Vec<Finding> {
    let warnings = Credentials::open(config).map(|credentials| config.collector.rules.warnings(&credentials.auth));
    let mut found: Vec<_> = warnings.unwrap_or_default().into_iter().map(|what| Finding::warn(what, "")).collect();
    let rules = get(connection, "/api/v1/rules", &[("exclude_alerts", "true".to_owned())], "").await;
    found.extend(check_rules(&rules.unwrap_or_default()["data"]));
    let receivers = get(connection, "/api/v1/alerts/receivers", &[], "").await;
    if let Ok(AlertReceiverList { receivers }) = receivers.and_then(decode) {
        found.extend(receivers.iter().map(check_receiver));
    }
    found
}

fn text(value: &Value) -> String {
    escaped(value.as_str().unwrap_or_default())
}

fn check_rules(data: &Value) -> Vec<Finding> {
    let rules = list(data, "groups").iter().flat_map(|group| list(group, "rules"));
    let failing: Vec<&Value> = rules.clone().filter(|rule| rule["health"] == "err").collect();
    let advice = "see /api/v1/rules for all errors, and validate rule files with `outrigger check`";
    let mut found: Vec<Finding> = failing
        .iter()
        .take(RULES_SHOWN_MAX)
        .map(|rule| {
            Finding::fail(format!("rule {} is failing: {}", text(&rule["name"]), text(&rule["lastError"])), advice)
        })
        .collect();
    let more = failing.len() - found.len();
    let working = rules.count() - failing.len();
    if more > 0 {
        found.push(Finding::fail(format!("other failing rules: {more}"), advice));
    }
    if working > 0 {
        found.push(Finding::ok(format!("healthy rules: {working}")));
    }
    found
}

pub(super) fn check_receiver(receiver: &AlertReceiver) -> Finding {
    let AlertReceiver { sent, waiting, kept, .. } = *receiver;
    let name = escaped(&receiver.receiver);
    if receiver.failing {
        let reason = escaped(receiver.last_failure.as_ref().map_or("", |failure| &failure.reason));
        let advice =
            "check its address in collector.rules, and that it is running; the alerts are sent once it accepts them";
        Finding::fail(format!("{name} is not accepting alerts: {reason}; waiting: {waiting}"), advice)
    } else if kept > 0 {
        let reason = escaped(receiver.kept_alerts.first().map_or("", |alert| &alert.reason));
        let what = format!("{name} refused alerts: {reason}; kept: {kept}");
        let advice = "list them at /api/v1/alerts/receivers, and resend them with POST /api/v1/alerts/retry";
        if sent == 0 { Finding::fail(what, advice) } else { Finding::warn(what, advice) }
    } else {
        Finding::ok(format!("{name}: alerts sent: {sent}, waiting: {waiting}"))
    }
}
