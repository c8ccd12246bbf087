//! The commands with which Kafka's administrators prepare it for an installation.

use crate::layout::{Purpose, REPLICAS, internal_topics};
use crate::settings::KafkaSettings;
use queue_broker::{BrokerContext, Workload, shell_quoted};
use std::collections::BTreeSet;

/// Twice Kafka's default for a publisher's topic, and within the limits of hosted clusters.
const MESSAGE_BYTES: u64 = 2 * basics::MIB;

/// Writes a shell script that creates the internal topics, and grants the least permissions for a workload.
pub fn setup_commands(settings: &KafkaSettings, context: &BrokerContext, workload: &Workload) -> String {
    let installation = &context.installation;
    let connection = format!("--bootstrap-server {}", settings.properties["bootstrap.servers"]);
    let mut lines = vec![
        "# If your cluster requires sign-in, add --command-config FILE here.".to_owned(),
        format!("KAFKA={}", shell_quoted(&connection)),
        "\n# Internal topics. Their max.message.bytes must be at least 2 KiB above that of your own topics.".to_owned(),
    ];
    for (topic, purpose) in internal_topics(installation, workload) {
        lines.push(create_command(settings, &topic, purpose));
    }
    lines.push("\n# Permissions".to_owned());
    if settings.user().is_none() {
        lines.push("# Replace NAME with the principal of the queue-bridge.".to_owned());
    }
    let principal = shell_quoted(&format!("User:{}", settings.user().unwrap_or("NAME")));
    for (resource, operations) in permissions(context, workload) {
        let operations = operations.join(" --operation ");
        lines.push(format!(
            "kafka-acls.sh $KAFKA --add --allow-principal {principal} {resource} \\\n  --operation {operations}"
        ));
    }
    lines.join("\n") + "\n"
}

fn create_command(settings: &KafkaSettings, topic: &str, purpose: Purpose) -> String {
    let replicas = settings.replication_factor.map_or(REPLICAS, usize::from);
    let mut configs = Vec::from_iter(purpose.settings().iter().map(|(name, value)| format!("{name}={value}")));
    if purpose.holds_copies() {
        configs.push(format!("max.message.bytes={MESSAGE_BYTES}"));
    }
    if replicas >= REPLICAS {
        configs.push("min.insync.replicas=2".to_owned());
    }
    format!(
        "kafka-topics.sh $KAFKA --create --if-not-exists --topic {topic} --partitions 1 --replication-factor {replicas} \\\n  --config {}",
        configs.join(" --config ")
    )
}

/// The resources, as arguments of kafka-acls.sh, each with its operations.
fn permissions(context: &BrokerContext, workload: &Workload) -> Vec<(String, Vec<&'static str>)> {
    let prefix = context.installation.prefix();
    let mut internal = vec!["Read", "Write", "DescribeConfigs"];
    let mut on_groups = vec!["Read"];
    if context.creates_on_use {
        internal.extend(["Create", "Delete"]);
        on_groups.push("Delete");
    }
    let mut permissions = vec![
        (format!("--resource-pattern-type prefixed --topic {prefix}"), internal),
        (format!("--resource-pattern-type prefixed --group {prefix}"), on_groups),
    ];
    let consumed = workload.consumed_topics();
    for topic in workload.topics() {
        let mut operations = vec!["DescribeConfigs"];
        operations.extend(consumed.contains(topic).then_some("Read"));
        operations.extend(workload.published.contains_key(topic).then_some("Write"));
        operations.extend(context.creates_on_use.then_some("Create"));
        permissions.push((format!("--topic {topic}"), operations));
    }
    let groups = BTreeSet::from_iter(workload.queues.iter().map(|queue| context.installation.source(queue)));
    for group in groups.iter().filter(|group| !group.starts_with(prefix)) {
        permissions.push((format!("--group {}", shell_quoted(group)), vec!["Read"]));
    }
    permissions
}
