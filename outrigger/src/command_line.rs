//! The command line, in one place; `--help` and the completions are generated from it.

pub(crate) mod tips;

use crate::cache_command::CacheCommand;
use crate::check_command::CheckArgs;
use crate::compare_command::CompareArgs;
use crate::connection::ConnectionArgs;
use crate::data_command::{
    AdoptArgs, BackupArgs, CheckDataArgs, ClickhouseSchemaArgs, FetchArgs, RestoreArgs, SqlArgs,
};
use crate::delete_command::DeleteArgs;
use crate::demo_command::DemoArgs;
use crate::diff_command::DiffArgs;
use crate::doctor_command::DoctorArgs;
use crate::find_command::FindArgs;
use crate::findings_command::FindingsArgs;
use crate::gate_command::GateArgs;
use crate::logs_command::LogsArgs;
use crate::mark_command::MarkArgs;
use crate::metrics_command::MetricsArgs;
use crate::query_command::QueryArgs;
use crate::queue_command::QueueCommand;
use crate::token_command::NewTokenArgs;
use crate::traces_command::{ServicesArgs, TraceArgs, TracesArgs};
use clap::{Args, Parser, Subcommand};
use std::path::PathBuf;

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

/// The options of a start.
#[derive(Debug, Args)]
pub(crate) struct StartArgs {
    #[command(flatten)]
    pub(crate) config: ConfigArgs,
    /// Path to the data directory; overrides `data_dir` in the configuration
    #[arg(long, visible_alias = "data", value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,
    /// Also store data in this bucket (s3://BUCKET/PREFIX)
    #[arg(long, value_name = "URL")]
    pub(crate) bucket: Option<String>,
    /// Removed; it is parsed only so that the error can say what to use instead
    #[arg(long, hide = true)]
    pub(crate) read_only: bool,
    /// Allow starting on data written by a later patch release, such as 0.1.0 after 0.1.1
    #[arg(long, env = "OUTRIGGER_ALLOW_DOWNGRADE")]
    pub(crate) allow_downgrade: bool,
}

/// The option that selects a configuration.
#[derive(Debug, Args)]
pub(crate) struct ConfigArgs {
    /// Path to the configuration file [default: ./outrigger.yaml, if it exists]
    #[arg(long, short, env = "OUTRIGGER_CONFIG", value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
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
    Send(crate::send_command::SendArgs),
    /// Search logs, or follow them with -f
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
    Exceptions(crate::exceptions_command::ExceptionsArgs),
    /// List database statements by their total time, and mark N+1 queries
    Statements(crate::statements_command::StatementsArgs),
    /// Chart a PromQL query, or list all metrics
    Metrics(MetricsArgs),
    /// Find services, operations, metrics, topics, fields and values by name
    Find(FindArgs),
    /// Show detected problems, where they are and when they began
    Findings(FindingsArgs),
    /// Show what a selection of spans or log records has in common
    Compare(CompareArgs),
    /// Check a deployment for regressions; exit with 0 (no worse), 1 (worse) or 2 (inconclusive)
    Gate(GateArgs),
    /// Show what changed between two versions, two time ranges or two collectors
    Diff(DiffArgs),
    /// Save, open and inspect incident files
    #[command(subcommand)]
    Incident(crate::incident_command::IncidentCommand),
    /// Serve the Model Context Protocol (MCP) over stdio, so that editors and agents can query a collector
    Mcp(crate::mcp_command::McpArgs),
    /// Annotate all charts with an event, such as a deployment
    Mark(MarkArgs),
    /// Manage alert silences
    #[command(subcommand)]
    Silence(crate::silence_command::SilenceCommand),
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
    /// Check whether a collector, cache-proxy or queue-bridge is ready; exit with 0 if it is
    Ready(ConnectionArgs),
    /// Validate a configuration or rule files, run rule tests, or backtest alerts with --since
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

/// What to delete.
#[derive(Debug, Subcommand)]
pub(crate) enum DeleteCommand {
    /// Delete log records that match a query; they are hidden immediately and removed from disk within minutes
    Logs(DeleteArgs),
    /// Delete spans that match a query; they are hidden immediately and removed from disk within minutes
    Spans(DeleteArgs),
    /// Delete the samples and exemplars of series that match a selector
    #[command(visible_alias = "series")]
    Metrics(DeleteArgs),
}

/// The subcommands of `outrigger data`.
#[derive(Debug, Subcommand)]
pub(crate) enum DataCommand {
    /// Verify the checksums of all stored logs, spans and metrics, without changing anything
    Check(CheckDataArgs),
    /// Back up telemetry, the queue and durable cache keys to a directory or an archive; services can keep running
    Backup(BackupArgs),
    /// Verify a backup archive and restore it into a data directory
    Restore(RestoreArgs),
    /// Verify stored records and rebuild damaged indexes from them
    RebuildIndex(CheckDataArgs),
    /// Print SQL that creates DuckDB views of the stored logs and spans
    Sql(SqlArgs),
    /// Print SQL that creates the tables in ClickHouse
    ClickhouseSchema(ClickhouseSchemaArgs),
    /// Move the stored logs, spans and metrics of a stopped collector into ClickHouse; repeat it to resume
    MoveToClickhouse(CheckDataArgs),
    /// Restore a collector's data from the bucket into an empty data directory
    Adopt(AdoptArgs),
    /// Download the parts that exist only in the bucket, so that the data directory works without it
    Fetch(FetchArgs),
}

/// The subcommands of `outrigger config`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Print every setting with its default and description, as YAML
    Default,
    /// Print the JSON Schema of the configuration file
    Schema,
}

/// The subcommands of `outrigger token`.
#[derive(Debug, Subcommand)]
pub(crate) enum TokenCommand {
    /// Create a token; print it to standard output, and its token file entry to standard error
    New(NewTokenArgs),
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
