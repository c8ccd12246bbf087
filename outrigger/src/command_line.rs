//! The command line, in one place; `--help` and the completions are generated from it.

pub(crate) mod tips;

use crate::cache_command::CacheCommand;
use crate::check_command::CheckArgs;
use crate::compare_command::CompareArgs;
use crate::connection::ConnectionArgs;
use crate::data_command::{AdoptArgs, BackupArgs, CheckDataArgs, FetchArgs, RestoreArgs};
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

/// Logs, traces and metrics of a fleet of services, and one address for their cache and their messages.
///
/// Without a subcommand everything is started, on loopback and without any configuration.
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
    /// The data directory; overrides the configuration
    #[arg(long, visible_alias = "data", value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,
    /// Keep the data in this bucket too, and answer for all collectors that use it: s3://BUCKET/PREFIX
    #[arg(long, value_name = "URL")]
    pub(crate) bucket: Option<String>,
    /// Only show what is in the bucket: take no telemetry, change nothing, and use the data directory as a cache
    #[arg(long)]
    pub(crate) read_only: bool,
    /// Start on data of a later patch release, such as 0.1.0 after 0.1.1
    #[arg(long, env = "OUTRIGGER_ALLOW_DOWNGRADE")]
    pub(crate) allow_downgrade: bool,
}

/// The option that selects a configuration.
#[derive(Debug, Args)]
pub(crate) struct ConfigArgs {
    /// The configuration file; by default ./outrigger.yaml if it exists, else the built-in defaults
    #[arg(long, short, env = "OUTRIGGER_CONFIG", value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
}

/// A subcommand.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Start the collector alone: telemetry in, searches out
    Collector(StartArgs),
    /// Start the cache-proxy alone: one address for the cache of every service
    CacheProxy(StartArgs),
    /// Start the queue-bridge alone: one address for the messages of every service
    QueueBridge(StartArgs),
    /// Search logs, and follow them with -f
    Logs(LogsArgs),
    /// Run a search with pipes and print a table, such as 'error | stats count() by service'
    Query(QueryArgs),
    /// Find traces by any of their spans
    Traces(TracesArgs),
    /// Show one trace with its log records
    Trace(TraceArgs),
    /// Show requests, errors and latency of each service, and who calls whom
    Services(ServicesArgs),
    /// Query metrics in PromQL and draw a chart
    Metrics(MetricsArgs),
    /// Find services, operations, metrics, topics, fields and values by name
    Find(FindArgs),
    /// Show what is wrong, where, and since when
    Findings(FindingsArgs),
    /// Show what a selection of spans or log records has in common
    Compare(CompareArgs),
    /// Judge a deployment: exits with 0 (no worse), 1 (worse) or 2 (cannot tell)
    Gate(GateArgs),
    /// Show what changed between two versions, two times, or two collectors
    Diff(DiffArgs),
    /// Save an incident as one file, or open such a file
    #[command(subcommand)]
    Incident(crate::incident_command::IncidentCommand),
    /// Let an editor or agent query a collector: the Model Context Protocol over standard input
    Mcp(crate::mcp_command::McpArgs),
    /// Mark a moment on all charts, such as a deployment
    Mark(MarkArgs),
    /// Silence alerts for a while: add, list, end
    #[command(subcommand)]
    Silence(crate::silence_command::SilenceCommand),
    /// Send the telemetry of a small demo shop, with incidents to find
    Demo(DemoArgs),
    /// Publish, pull and manage messages of the queue-bridge
    #[command(subcommand)]
    Queue(QueueCommand),
    /// Inspect a cache-proxy: stats, hot, get, tail
    #[command(subcommand)]
    Cache(CacheCommand),
    /// Delete records or series permanently
    #[command(subcommand)]
    Delete(DeleteCommand),
    /// Check the machine, the configuration and incoming telemetry, with advice for each problem
    Doctor(DoctorArgs),
    /// Exit with 0 if a collector, cache-proxy or queue-bridge accepts requests; for health checks
    Ready(ConnectionArgs),
    /// Check a configuration or rule files, run unit tests for rules, or show when alerts would have fired (--since)
    Check(CheckArgs),
    /// Maintain the data directory: check, backup, restore, rebuild-index, adopt, fetch
    #[command(subcommand)]
    Data(DataCommand),
    /// Print the configuration keys or their schema
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Print the OpenAPI document of a service, as it serves it
    Openapi {
        /// Which service
        #[arg(value_enum)]
        service: ServiceName,
    },
    /// Create credentials
    #[command(subcommand)]
    Token(TokenCommand),
    /// Print completions for a shell
    Completions {
        /// Which shell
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
    /// Delete the log records that match a query: hidden at once, off the disk within minutes
    Logs(DeleteArgs),
    /// Delete the spans that match a query, in the same way
    Spans(DeleteArgs),
    /// Delete the samples and exemplars of the series that match a selector, in the same way
    #[command(visible_alias = "series")]
    Metrics(DeleteArgs),
}

/// The subcommands of `outrigger data`.
#[derive(Debug, Subcommand)]
pub(crate) enum DataCommand {
    /// Verify every checksum in the parts of logs, spans and metrics; damage is reported, and nothing is changed
    Check(CheckDataArgs),
    /// Back up telemetry, the queue and durable keys, also while services run, into a directory or an archive
    Backup(BackupArgs),
    /// Restore an archive into a data directory, after verifying it
    Restore(RestoreArgs),
    /// Rebuild damaged indexes from the records, which are checked first
    RebuildIndex(CheckDataArgs),
    /// Take over a collector from the bucket: into an empty data directory, or with --url into a running collector
    Adopt(AdoptArgs),
    /// Download the parts that are only in the bucket, so that the data directory can run without it
    Fetch(FetchArgs),
}

/// The subcommands of `outrigger config`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Every key with its default and its meaning, as YAML
    Default,
    /// The JSON Schema that configuration files are validated against
    Schema,
}

/// The subcommands of `outrigger token`.
#[derive(Debug, Subcommand)]
pub(crate) enum TokenCommand {
    /// Create a token: it is printed to standard output, and its entry for the token file to standard error
    New(NewTokenArgs),
}

#[cfg(test)]
mod tests;
