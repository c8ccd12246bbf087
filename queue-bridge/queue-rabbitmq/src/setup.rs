//! The commands with which RabbitMQ's administrators prepare it for an installation.

use crate::connection::Endpoints;
use queue_broker::{BrokerContext, Workload, shell_quoted};
use std::collections::BTreeSet;

/// Writes a shell script that grants the least permissions for a workload. Its comments list the exchanges and queues.
pub fn setup_commands(endpoints: &Endpoints, context: &BrokerContext, workload: &Workload) -> String {
    let prefix = context.installation.prefix();
    let sources = Vec::from_iter(workload.queues.iter().map(|queue| context.installation.source(queue)));
    let queues = BTreeSet::from_iter(sources.iter().map(String::as_str).filter(|name| !name.starts_with(prefix)));
    let mut lines = vec![format!("# The queue-bridge declares its own exchanges, queues and streams as {prefix}*")];
    let mut configured = queues.clone();
    for topic in workload.topics() {
        if context.creates_on_use {
            lines.push(format!("# Exchange {topic}: declared if it is missing"));
            configured.insert(topic);
        } else {
            lines.push(format!("# Exchange {topic}: must exist, for example as a durable topic exchange"));
        }
    }
    for source in &sources {
        lines.push(format!("# Queue {}: declared if it is missing", source.escape_debug()));
    }
    let written = &queues | &workload.published.keys().map(String::as_str).collect();
    let read = &queues | &workload.consumed_topics();
    let patterns = [configured, written, read].map(|names| shell_quoted(&pattern(prefix, &names))).join(" \\\n  ");
    let vhost = shell_quoted(&endpoints.current().0.vhost);
    let user = shell_quoted(endpoints.user());
    lines.push("# The patterns are for configure, write and read. They replace the user's permissions.".to_owned());
    lines.push(format!("rabbitmqctl set_permissions --vhost {vhost} {user} \\\n  {patterns}\n"));
    lines.join("\n")
}

/// A regular expression for the names with a prefix, and some others.
fn pattern(prefix: &str, names: &BTreeSet<&str>) -> String {
    let mut alternatives = vec![format!("{}.*", escaped(prefix))];
    alternatives.extend(names.iter().map(|name| escaped(name)));
    format!("^({})$", alternatives.join("|"))
}

fn escaped(name: &str) -> String {
    let mut text = String::new();
    for character in name.chars() {
        if r"\.+*?()|[]{}^$".contains(character) {
            text.push('\\');
        }
        text.push(character);
    }
    text
}
