//! The list `queue.services` of the configuration file.

use queue_engine::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::Check;

/// What one service may do.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ServiceConfig {
    /// The name of its token, or its subject in security.client_certificates. A user of single sign-on is `user:NAME`. `*` stands
    /// for all that are not listed.
    pub name: String,
    /// The topics that it may publish to. A name may end with `*`, as in `shop.*`.
    #[serde(default)]
    pub publish: Vec<String>,
    /// The subscriptions that it may create, configure and consume, as in `orders/billing`. A topic stands for all of its own.
    #[serde(default)]
    pub consume: Vec<String>,
    /// The topics and subscriptions with which it may do everything, including deleting, purging and seeking.
    #[serde(default)]
    pub administer: Vec<String>,
}

pub(super) fn check(services: &[ServiceConfig], check: &mut Check<'_>) {
    for (index, service) in services.iter().enumerate() {
        let key = |field: &str| format!("queue.services[{index}].{field}");
        if services[..index].iter().any(|other| other.name == service.name) {
            check.refuse(&[&key("name")], format!("{:?} is listed twice", service.name), "one entry for each service");
        }
        for pattern in service.publish.iter().filter(|pattern| !is_pattern(pattern)) {
            check.refuse(&[&key("publish")], format!("{pattern:?} is not a topic"), "a name such as orders or shop.*");
        }
        for (field, patterns) in [("consume", &service.consume), ("administer", &service.administer)] {
            for pattern in patterns.iter().filter(|pattern| !pattern.splitn(2, '/').all(is_pattern)) {
                let allowed = "a name such as orders, shop.* or orders/billing";
                check.refuse(&[&key(field)], format!("{pattern:?} is not a topic or a subscription"), allowed);
            }
        }
    }
}

/// Whether it is a name, which may end with `*`.
fn is_pattern(text: &str) -> bool {
    text == "*" || text.strip_suffix('*').unwrap_or(text).parse::<Name>().is_ok()
}
