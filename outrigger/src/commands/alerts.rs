//! `outrigger alerts`: lists the alerts that are firing, pending or silenced.

use crate::client::api::decode;
use crate::client::connection::ConnectionArgs;
use crate::client::queries::get;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::response::{JsonArgs, print};
use crate::output::table::table;
use crate::output::times::second;
use crate::plural::counted;
use crate::terminal::note;
use crate::terminal::text::escaped;
use api_types::alerting::{Alerting, AlertingCounts, ShownAlert};

/// The options of `outrigger alerts`.
#[derive(Debug, clap::Args)]
pub(crate) struct AlertsArgs {
    /// Show only the alerts of this service
    #[arg(long)]
    service: Option<String>,
    /// Show only the alerts that have all of these words in their name, labels, annotations or query
    #[arg(long, value_name = "WORDS")]
    find: Option<String>,
    /// Maximum number of alerts in each state, up to 5000
    #[arg(short = 'n', long, default_value_t = 50)]
    limit: usize,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger alerts`
pub(crate) async fn run(args: AlertsArgs) -> Result<(), Failure> {
    let mut parameters = vec![("limit", args.limit.to_string())];
    parameters.extend(args.service.map(|service| ("service", service)));
    parameters.extend(args.find.map(|words| ("find", words)));
    let json = get(&args.connection.resolve(), "/api/v1/alerting", &parameters, "").await?;
    let response: Alerting<'_> = decode(&json)?;
    let header = ["alert", "state", "since", "labels", "summary"];
    print(&json, args.output.json, |_| table(&header, 0..0, response.alerts.iter().map(cells)))?;
    for problem in &response.problems {
        note(&escaped(problem));
    }
    // A rule that fails has no alerts, which would look healthy.
    for rule in &response.rules {
        if let Some(error) = &rule.error {
            note(&escaped(&format!("the rule {} fails: {error}", rule.name)));
        }
    }
    let AlertingCounts { firing, pending, silenced } = response.counts;
    let total = firing + pending + silenced;
    if total == 0 {
        note(&format!("no alerts from {}", counted(response.rules.len(), "rule")));
    } else if total > response.alerts.len() {
        note(&format!("showing {} of {total} alerts; raise --limit to see more", response.alerts.len()));
    }
    if response.open_incidents > 0 {
        let open = counted(response.open_incidents, "open incident");
        note(&format!("{open}; see `{}`", FollowUp::new("incident list")));
    }
    Ok(())
}

fn cells(alert: &ShownAlert<'_>) -> Vec<String> {
    let labels = alert.labels.iter().filter(|(name, _)| *name != "alertname");
    let labels: Vec<String> = labels.map(|(name, value)| format!("{name}={value}")).collect();
    let summary = alert.annotations.get("summary").map(ToString::to_string).unwrap_or_default();
    vec![alert.name.to_string(), alert.state.to_string(), second(alert.since), labels.join(" "), summary]
}
