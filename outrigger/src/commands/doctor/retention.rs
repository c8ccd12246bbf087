//! Lists how long the running collector keeps what, and the data that it keeps for longer.

use super::Finding;
use crate::client::api::decode;
use crate::client::connection::Connection;
use crate::client::queries::get;
use crate::terminal::text::escaped;
use api_types::expiry::HeldExpiry;
use api_types::ingestion::{IngestPage, Retention};

/// One line for each rule, in the order in which they apply. None when no collector responds.
pub(super) async fn check(connection: &Connection) -> Vec<Finding> {
    let Ok(IngestPage { retention, .. }) = get(connection, "/api/v1/ingest", &[], "").await.and_then(decode) else {
        return Vec::new();
    };
    let mut findings: Vec<Finding> = ["logs", "spans", "metrics"]
        .into_iter()
        .flat_map(|signal| {
            let rules = retention.get(signal).map_or(&[][..], Vec::as_slice);
            rules.iter().map(move |rule| Finding::ok(format!("{signal}: {}", describe(rule, rules.len() == 1))))
        })
        .collect();
    // Only an administrator may see this.
    if let Ok(HeldExpiry { held }) = get(connection, "/api/v1/expiry", &[], "").await.and_then(decode) {
        findings.extend(held.iter().map(|signal| Finding::warn(escaped(&signal.message), escaped(&signal.advice))));
    }
    findings
}

fn describe(rule: &Retention, is_alone: bool) -> String {
    let lists = [("tenant", &rule.tenants), ("service", &rule.services), ("level", &rule.levels)];
    let lists = lists.into_iter().filter(|(_, values)| !values.is_empty());
    let lists = lists.map(|(name, values)| format!("{name} {}", escaped(&values.join(" or "))));
    let resource = rule.resource.iter().map(|(key, value)| format!("{} {}", escaped(key), escaped(value)));
    let conditions: Vec<String> = lists.chain(resource).collect();
    match (conditions.is_empty(), is_alone) {
        (true, true) => escaped(&rule.retention),
        (true, false) => format!("{} for all others", escaped(&rule.retention)),
        (false, _) => format!("{} for {}", escaped(&rule.retention), conditions.join(", ")),
    }
}
