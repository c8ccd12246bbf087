//! Says before a start what the configured backend would lose or refuse, for `outrigger check`.

use crate::backends::FOLDER;
use crate::config::QueueBridgeConfig;
use crate::declarations::Declarations;
use crate::error::QueueBridgeError;
use crate::left_behind::LeftBehind;
use queue_backend::{BackendKind, Capability};
use queue_engine::{SubscriptionRef, SubscriptionSettings, TopicSettings, TopicView};
use service::Scope;
use service::auth::Auth;
use std::path::Path;

/// Checks `queue.topics_file` and `queue.services`, and compares the embedded queue in `data_dir` with the configured backend.
/// Returns the lines to print.
///
/// # Errors
/// When a start would fail.
pub fn preflight(config: &QueueBridgeConfig, data_dir: &Path, auth: &Auth) -> Result<Vec<String>, QueueBridgeError> {
    let declarations = Declarations::load(config)?;
    let mut lines: Vec<String> = Vec::new();
    if let Some(path) = &config.topics_file {
        lines.push(format!("declared topics: {} in {}", declarations.topic_count(), path.display()));
    }
    let holders = auth.holders(Scope::Queue);
    for service in config.services.iter().filter(|service| service.name != "*" && !service.name.starts_with("user:")) {
        if !holders.iter().any(|(name, _)| **name == service.name) {
            lines.push(format!(
                "warning: queue.services lists `{}`, but no token with the scope `queue` has that name",
                service.name
            ));
        }
    }
    let backend = config.backend.kind();
    match LeftBehind::read(config, &data_dir.join(FOLDER)) {
        Err(error) => {
            lines.push(format!("warning: cannot count the messages that would stay in the embedded queue: {error}"))
        }
        Ok(LeftBehind(topics)) => {
            let losses = topics.iter().flat_map(|topic| losses(topic, &declarations));
            lines.extend(losses.map(|loss| format!("warning: {} does not get {loss}", backend.name())));
        }
    }
    let is_lacking =
        |capability: &Capability| BackendKind::Embedded.supports(*capability) && !backend.supports(*capability);
    let lacking: Vec<&str> = Capability::ALL.into_iter().filter(is_lacking).map(Capability::name).collect();
    if !lacking.is_empty() {
        lines.push(format!("unlike the embedded queue, {} does not support: {}", backend.name(), lacking.join("; ")));
    }
    Ok(lines)
}

/// What stays behind of one topic. Each text completes the sentence "RabbitMQ does not get".
fn losses(topic: &TopicView, declarations: &Declarations) -> Vec<String> {
    let name = if topic.tenant.as_str() == "default" {
        topic.name.to_string()
    } else {
        format!("{}:{}", topic.tenant, topic.name)
    };
    let is_spool = topic.name.as_str() == queue_broker::SPOOL;
    let mut losses = Vec::new();
    if topic.subscriptions.is_empty() && topic.messages > 0 {
        losses.push(format!("the messages of {name} ({} waiting); consume them first", topic.messages));
    }
    if topic.settings != TopicSettings::default() && !is_spool {
        losses.push(format!("the settings of the topic {name}; set them at the broker"));
    }
    for view in &topic.subscriptions {
        let name = format!("{name}/{}", view.name);
        if view.depth + view.dead > 0 {
            let advice =
                if is_spool { "run with the spool and its broker until it is empty" } else { "consume them first" };
            losses.push(format!("the messages of {name} ({} waiting, {} dead); {advice}", view.depth, view.dead));
        }
        let of = SubscriptionRef { tenant: &topic.tenant, topic: &topic.name, subscription: &view.name };
        if !declarations.has(of) && !is_spool {
            let what = if view.settings == SubscriptionSettings::default() { "" } else { " with its settings" };
            losses.push(format!("the subscription {name}{what}; declare it in queue.topics_file"));
        }
    }
    losses
}
