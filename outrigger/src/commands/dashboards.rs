//! `outrigger dashboards`: an ordinary client of the collector's API for dashboards.

use crate::client::api::{ApiClient, decode, encoded};
use crate::client::connection::{Connection, ConnectionArgs};
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::response::JsonArgs;
use crate::output::table::table;
use crate::output::times::second;
use crate::terminal::print;
use crate::terminal::text::escaped;
use collector::{
    AppliedDashboard, ApplyOutcome, Dashboard, DashboardExport, DashboardList, DashboardSummary, ShownDashboard,
    read_dashboard_file,
};
use serde_json::{Value, json};
use std::path::PathBuf;

/// The subcommands of `outrigger dashboards`.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum DashboardsCommand {
    /// List the dashboards, and any errors in provisioned files
    List {
        #[command(flatten)]
        output: JsonArgs,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
    /// Show the panels of a dashboard
    Show {
        /// Name of the dashboard
        name: String,
        #[command(flatten)]
        output: JsonArgs,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
    /// Create or replace dashboards from YAML files
    Apply(ApplyArgs),
    /// Print a dashboard as YAML, or as JSON for Grafana
    Export {
        /// Name of the dashboard
        name: String,
        /// Format of the output
        #[arg(long, default_value = "yaml", value_parser = ["yaml", "grafana"])]
        format: String,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
    /// Delete a dashboard
    Delete {
        /// Name of the dashboard
        name: String,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
}

/// What to apply.
#[derive(Debug, clap::Args)]
pub(crate) struct ApplyArgs {
    /// Files with one dashboard each
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Replace a dashboard even if it has been edited in the web UI
    #[arg(long)]
    force: bool,
    /// Replace the dashboard only if it still has this revision, as printed by `show`
    #[arg(long, conflicts_with = "force")]
    revision: Option<String>,
    /// Only validate the files; needs no collector
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger dashboards`
pub(crate) async fn run(command: DashboardsCommand) -> Result<(), Failure> {
    match command {
        DashboardsCommand::List { output, connection } => {
            let response = client(&connection.resolve(), "")?.get("").await?;
            if output.json { print(&format!("{response}\n")) } else { list(decode(response)?) }
        }
        DashboardsCommand::Show { name, output, connection } => {
            let response = client(&connection.resolve(), &format!("/show?name={}", encoded(&name)))?.get("").await?;
            print(&if output.json { format!("{response}\n") } else { described(decode(response)?) })
        }
        DashboardsCommand::Apply(args) => apply(args).await,
        DashboardsCommand::Export { name, format, connection } => {
            let path = format!("/export?name={}&format={format}", encoded(&name));
            let DashboardExport { text, notes } = decode(client(&connection.resolve(), &path)?.get("").await?)?;
            for note in notes {
                let verdict = if note.is_translated { "differs" } else { "not translated" };
                eprintln!("{}: {verdict}: {}", escaped(&note.panel), escaped(&note.message));
            }
            print(&text)
        }
        DashboardsCommand::Delete { name, connection } => {
            client(&connection.resolve(), "/remove")?.post(&json!({ "name": name }), "").await?;
            print("deleted\n")
        }
    }
}

fn client(connection: &Connection, path: &str) -> Result<ApiClient, Failure> {
    ApiClient::from_connection(connection, &format!("/api/v1/dashboards{path}"))
}

fn list(DashboardList { dashboards, problems, .. }: DashboardList) -> Result<(), Failure> {
    for problem in problems {
        eprintln!("warning: {}", escaped(&problem));
    }
    if dashboards.is_empty() {
        let apply = FollowUp::new("dashboards apply").argument("FILE");
        eprintln!("there are no dashboards; pin a chart in the web UI, or run `{apply}`");
    }
    let rows = dashboards.iter().map(|dashboard| {
        let DashboardSummary { name, panels, since, environment, .. } = dashboard;
        vec![escaped(name), panels.to_string(), escaped(since), escaped(environment), escaped(&origin(dashboard))]
    });
    print(&table(&["name", "panels", "range", "environment", "source"], 1..2, rows))
}

fn origin(dashboard: &DashboardSummary) -> String {
    let time = dashboard.changed_at.map(second).unwrap_or_default();
    match (&dashboard.file, dashboard.changed_by.as_str()) {
        (Some(file), _) => format!("provisioned from {file}"),
        (None, "") => format!("saved {time}"),
        (None, author) => format!("saved {time} by {author}"),
    }
}

fn described(ShownDashboard { dashboard, revision, file }: ShownDashboard) -> String {
    let mut heading = format!("{}: last {}", dashboard.name, dashboard.since);
    if !dashboard.environment.is_empty() {
        heading.push_str(&format!(" in {}", dashboard.environment));
    }
    if let Some(file) = file {
        heading.push_str(&format!(", provisioned from {file}"));
    }
    heading.push_str(&format!(", revision {revision}"));
    let rows = dashboard.panels.iter().map(|panel| {
        let size = format!("{}x{}", panel.width, panel.height);
        vec![escaped(&panel.title), word(&json!(panel.language)), word(&json!(panel.kind)), size, escaped(&panel.query)]
    });
    format!("{}\n{}", escaped(&heading), table(&["panel", "language", "kind", "size", "query"], 0..0, rows))
}

fn word(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

/// Validates all files before it sends any.
async fn apply(ApplyArgs { files, force, revision, check, connection }: ApplyArgs) -> Result<(), Failure> {
    let mut dashboards: Vec<Dashboard> = Vec::new();
    let mut problems = Vec::new();
    for file in &files {
        match read_dashboard_file(file) {
            Ok(dashboard) if dashboards.iter().any(|other| other.name == dashboard.name) => {
                problems.push(format!("{}: an earlier file also has the name {:?}", file.display(), dashboard.name));
            }
            Ok(dashboard) => dashboards.push(dashboard),
            Err(invalid) => problems.extend(invalid.problems.into_iter().map(String::from)),
        }
    }
    if !problems.is_empty() {
        return Err(Failure::invalid(format!("the dashboards have errors:\n{}", problems.join("\n"))));
    }
    if check {
        return print(&format!("valid dashboards: {}\n", dashboards.len()));
    }
    let client = client(&connection.resolve(), "/apply")?;
    for dashboard in dashboards {
        let body = json!({ "yaml": dashboard.to_yaml(), "revision": revision, "force": force });
        let AppliedDashboard { name, outcome, .. } = decode(client.post(&body, "").await?)?;
        let done = match outcome {
            ApplyOutcome::Created => "created",
            ApplyOutcome::Replaced => "replaced",
            ApplyOutcome::Unchanged => "unchanged",
        };
        print(&format!("{}: {done}\n", escaped(&name)))?;
    }
    Ok(())
}
