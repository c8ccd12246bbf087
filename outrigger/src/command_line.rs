//! What can be asked on the command line, in one place; `--help` and the completions are written from it.

pub(crate) mod slips;

use crate::cache_command::CacheCommand;
use crate::data_command::{BackupArgs, CheckDataArgs};
use crate::delete_command::DeleteArgs;
use crate::demo_command::DemoArgs;
use crate::doctor_command::DoctorArgs;
use crate::find_command::FindArgs;
use crate::findings_command::FindingsArgs;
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
#[command(name = "outrigger", version, args_conflicts_with_subcommands = true, max_term_width = 100)]
pub(crate) struct CommandLine {
    #[command(flatten)]
    pub(crate) start: StartArgs,
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
}

/// How to start.
#[derive(Debug, Args)]
pub(crate) struct StartArgs {
    #[command(flatten)]
    pub(crate) config: ConfigArgs,
    /// Where the data lies, whatever the configuration says
    #[arg(long, visible_alias = "data", value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,
}

/// Which configuration.
#[derive(Debug, Args)]
pub(crate) struct ConfigArgs {
    /// The configuration file; without it ./outrigger.yaml where there is one, else the defaults
    #[arg(long, short, env = "OUTRIGGER_CONFIG", value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
}

/// One thing to do.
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
    /// Ask for tables: a search with pipes behind it, such as 'error | stats count() by service'
    Query(QueryArgs),
    /// Find traces by any of their spans
    Traces(TracesArgs),
    /// Show one trace, with what was logged meanwhile
    Trace(TraceArgs),
    /// Show how the requests of each service went, and who calls whom
    Services(ServicesArgs),
    /// Ask for metrics in PromQL, and see a chart
    Metrics(MetricsArgs),
    /// Find services, operations, metrics, topics, fields and values by name
    Find(FindArgs),
    /// Show what is wrong, where, and since when
    Findings(FindingsArgs),
    /// Mark a moment on all charts, such as a deployment
    Mark(MarkArgs),
    /// Send what a small shop would, with three incidents to find
    Demo(DemoArgs),
    /// Publish, pull and look after messages of the queue-bridge
    #[command(subcommand)]
    Queue(QueueCommand),
    /// Look into a cache-proxy: stats, hot, get, tail
    #[command(subcommand)]
    Cache(CacheCommand),
    /// Delete records for good
    #[command(subcommand)]
    Delete(DeleteCommand),
    /// Look at machine, configuration and what services send, with advice where something is not as it should be
    Doctor(DoctorArgs),
    /// Look at a configuration without starting; every mistake is listed at once
    Check(ConfigArgs),
    /// Look after the data directory: check, backup, rebuild-index
    #[command(subcommand)]
    Data(DataCommand),
    /// Print what can be configured
    #[command(subcommand)]
    Config(ConfigCommand),
    /// Print the OpenAPI document of a service, as it serves it
    Openapi {
        /// Which service
        #[arg(value_enum)]
        service: ServiceName,
    },
    /// Make credentials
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
}

/// What to do about the data.
#[derive(Debug, Subcommand)]
pub(crate) enum DataCommand {
    /// Compare every checksum in the parts of logs, spans and metrics; what is damaged is named, and nothing is changed
    Check(CheckDataArgs),
    /// Make a backup of all data, or of telemetry alone while a process runs; a start on its directory restores it. With --url the process
    /// there is asked and nobody else
    Backup(BackupArgs),
    /// Make damaged indexes anew from the records, which are checked first
    RebuildIndex(CheckDataArgs),
}

/// What to print of the configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Every key with its default and its meaning, as YAML
    Default,
    /// The JSON Schema that files are held against
    Schema,
}

/// What to do about tokens.
#[derive(Debug, Subcommand)]
pub(crate) enum TokenCommand {
    /// Make a token: it goes to standard output, what belongs into the token file to standard error
    New(NewTokenArgs),
}

#[cfg(test)]
mod tests;
