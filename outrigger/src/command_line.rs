//! The command line, in one place; `--help` and the completions are generated from it.

pub(crate) mod help;
pub(crate) mod tips;

use crate::client::connection::ConnectionArgs;
use crate::commands::cache::CacheCommand;
use crate::commands::check::CheckArgs;
use crate::commands::compare::CompareArgs;
use crate::commands::config::ConfigCommand;
use crate::commands::data::DataCommand;
use crate::commands::delete::DeleteCommand;
use crate::commands::demo::DemoArgs;
use crate::commands::diff::DiffArgs;
use crate::commands::doctor::DoctorArgs;
use crate::commands::find::FindArgs;
use crate::commands::findings::FindingsArgs;
use crate::commands::gate::GateArgs;
use crate::commands::logs::LogsArgs;
use crate::commands::mark::MarkArgs;
use crate::commands::metrics::MetricsArgs;
use crate::commands::query::QueryArgs;
use crate::commands::queue::QueueCommand;
use crate::commands::services::ServicesArgs;
use crate::commands::token::TokenCommand;
use crate::commands::trace::TraceArgs;
use crate::commands::traces::TracesArgs;
use crate::server::start::StartArgs;
use clap::{CommandFactory, Parser, Subcommand};

/// Logs, traces, metrics, a cache and a message queue for your services, in one binary.
///
/// Run without a command to start the collector, the cache-proxy and the queue-bridge on localhost. No configuration is
/// required.
#[derive(Debug, Parser)]
#[command(name = "outrigger", version = crate::VERSION, args_conflicts_with_subcommands = true, max_term_width = 100)]
pub(crate) struct CommandLine {
    #[command(flatten)]
    pub(crate) start: StartArgs,
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
}

/// A subcommand.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Start only the collector, which stores and queries logs, traces and metrics
    Collector(StartArgs),
    /// Start only the cache-proxy, a Redis-compatible cache
    CacheProxy(StartArgs),
    /// Start only the queue-bridge, a message queue with an HTTP API
    QueueBridge(StartArgs),
    /// Load log files or a pipe, or follow files with -f
    Send(crate::commands::send::SendArgs),
    /// Try ingestion rules on stored records, and see what takes the most space
    #[command(subcommand)]
    Ingestion(crate::commands::ingestion::IngestionCommand),
    /// Search logs, with or without pipes, or follow them with -f
    Logs(LogsArgs),
    /// Run a log query with pipes, such as 'error | stats count() by service'
    Query(QueryArgs),
    /// Search for traces that contain a matching span
    Traces(TracesArgs),
    /// Show a trace as a waterfall, with its logs
    Trace(TraceArgs),
    /// Show request rate, errors and latency by service
    Services(ServicesArgs),
    /// List exceptions, grouped by type and by where they were thrown
    Exceptions(crate::commands::exceptions::ExceptionsArgs),
    /// List database statements by their total time, and mark N+1 queries
    Statements(crate::commands::statements::StatementsArgs),
    /// List hosts and Kubernetes workloads, the worst first, or show one
    #[command(visible_alias = "infra")]
    Infrastructure(crate::commands::infrastructure::InfrastructureArgs),
    /// Chart a PromQL query, or list all metrics
    Metrics(MetricsArgs),
    /// Find services, metrics, fields and other names, and messages by their words
    Find(FindArgs),
    /// Show detected problems, where they are and when they began
    Findings(FindingsArgs),
    /// Find what bad spans or log records have in common, to locate a cause
    Compare(CompareArgs),
    /// Wait for a deployment; exit with 0 (no worse), 1 (worse) or 2 (inconclusive)
    Gate(GateArgs),
    /// Show what changed between two versions, times or collectors, without a verdict
    Diff(DiffArgs),
    /// List, acknowledge and close incidents; save and open incident files
    #[command(subcommand)]
    Incident(crate::commands::incident::IncidentCommand),
    /// Serve the Model Context Protocol (MCP) over stdio, for editors and agents
    Mcp(crate::commands::mcp::McpArgs),
    /// Annotate all charts with an event, such as a deployment
    Mark(MarkArgs),
    /// List, apply and export dashboards
    #[command(subcommand)]
    Dashboards(crate::commands::dashboards::DashboardsCommand),
    /// List the alerts that are firing, pending or silenced
    Alerts(crate::commands::alerts::AlertsArgs),
    /// Manage alert silences
    #[command(subcommand)]
    Silence(crate::commands::silence::SilenceCommand),
    /// Manage service level objectives, and show their error budgets
    #[command(subcommand)]
    Slo(crate::commands::slo::SloCommand),
    /// Send a test notification to the alert receivers, and show their responses
    TestNotification(crate::commands::test_notification::TestNotificationArgs),
    /// Send sample telemetry from a simulated shop, with incidents to investigate
    Demo(DemoArgs),
    /// Publish, pull and manage messages in a queue-bridge
    #[command(subcommand)]
    Queue(QueueCommand),
    /// Inspect a cache-proxy
    #[command(subcommand)]
    Cache(CacheCommand),
    /// Permanently delete logs, spans or metrics
    #[command(subcommand)]
    Delete(DeleteCommand),
    /// Diagnose problems with the machine, the configuration and incoming telemetry
    Doctor(DoctorArgs),
    /// Exit with 0 if a collector, cache-proxy or queue-bridge is ready
    Ready(ConnectionArgs),
    /// Validate a configuration or rules, run rule tests, or backtest alerts
    Check(CheckArgs),
    /// Check, back up, restore and repair the data directory
    #[command(subcommand)]
    Data(DataCommand),
    /// Print the default configuration or its schema
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Print the OpenAPI document of a service
    Openapi {
        /// The service whose API to describe
        #[arg(value_enum)]
        service: ServiceName,
    },
    /// Create access tokens
    #[command(subcommand)]
    Token(TokenCommand),
    /// Generate shell completions
    Completions {
        /// The shell to generate completions for
        #[arg(value_enum)]
        shell: clap_complete::Shell,
    },
}

/// A service with an HTTP API.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub(crate) enum ServiceName {
    Collector,
    CacheProxy,
    QueueBridge,
}

/// The command line with its help.
pub(crate) fn definition() -> clap::Command {
    help::describe(CommandLine::command())
}

/// A message of the parser without the secrets among the typed `words`; `None` if it repeats none.
pub(crate) fn without_secrets(message: &str, words: &[String]) -> Option<String> {
    const SECRET_OPTIONS: [&str; 4] = ["password", "token", "secret", "key"];
    let mut redacted = message.to_owned();
    for word in words {
        let shown = match word.split_once('=') {
            Some((option, _)) if option.starts_with('-') && SECRET_OPTIONS.iter().any(|end| option.ends_with(end)) => {
                format!("{option}=…")
            }
            Some(_) | None => service::secret::shown_within(word).into_owned(),
        };
        redacted = redacted.replace(word, &shown);
    }
    (redacted != message).then_some(redacted)
}

#[cfg(test)]
mod tests;
