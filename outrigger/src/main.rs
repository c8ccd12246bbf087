//! The process: command line in, exit code out (docs/reference/exit-codes.md).
//!
//! Start at [`command_line::CommandLine`] for the commands, and at `start` for what happens without a subcommand.

mod cache_command;
mod check_command;
mod command_line;
mod compare_command;
mod config;
mod config_command;
mod connection;
mod credentials;
mod data_command;
mod data_version;
mod delete_command;
mod demo_command;
mod diff_command;
mod doctor_command;
mod endpoint;
mod exceptions_command;
mod failure;
mod find_command;
mod findings_command;
mod gate_command;
mod incident_command;
mod logs_command;
mod mark_command;
mod mcp_command;
mod metrics_command;
mod plural;
mod query_command;
mod queue_command;
mod ready_command;
mod send_command;
mod services;
mod silence_command;
mod start;
mod start_text;
mod statements_command;
mod table;
mod token_command;
mod traces_command;

use clap::{CommandFactory, Parser};
use command_line::{Command, CommandLine, ConfigCommand, DataCommand, ServiceName, TokenCommand};
use failure::Failure;
use service::ExitCode;
use services::ServiceSelection;
use std::io::Write;

/// `cargo xtask release --version` sets the variable. Only this crate reads it, so the other crates are not compiled again.
const VERSION: &str = match option_env!("OUTRIGGER_VERSION") {
    Some(version) => version,
    None => env!("CARGO_PKG_VERSION"),
};

fn main() -> std::process::ExitCode {
    service::platform::disable_huge_pages();
    service::tls::install_crypto_provider();
    let line = match CommandLine::try_parse() {
        Ok(line) => line,
        Err(error) => return print_parser_message(error),
    };
    match run(line) {
        Ok(()) => ExitCode::Fine.into(),
        Err(failure) => {
            eprintln!("outrigger: {}", failure.message);
            std::process::ExitCode::from(failure.exit_code)
        }
    }
}

fn run(line: CommandLine) -> Result<(), Failure> {
    match line.command {
        None => start::run(&line.start, ServiceSelection::ALL),
        Some(Command::Collector(args)) => {
            start::run(&args, ServiceSelection { collector: true, ..ServiceSelection::NONE })
        }
        Some(Command::CacheProxy(args)) => {
            start::run(&args, ServiceSelection { cache_proxy: true, ..ServiceSelection::NONE })
        }
        Some(Command::QueueBridge(args)) => {
            start::run(&args, ServiceSelection { queue_bridge: true, ..ServiceSelection::NONE })
        }
        Some(Command::Logs(args)) => in_a_runtime(logs_command::run(args)),
        Some(Command::Query(args)) => in_a_runtime(query_command::run(args)),
        Some(Command::Traces(args)) => in_a_runtime(traces_command::traces(args)),
        Some(Command::Trace(args)) => in_a_runtime(traces_command::trace(args)),
        Some(Command::Exceptions(args)) => in_a_runtime(exceptions_command::run(args)),
        Some(Command::Statements(args)) => in_a_runtime(statements_command::run(args)),
        Some(Command::Services(args)) => in_a_runtime(traces_command::services(args)),
        Some(Command::Metrics(args)) => in_a_runtime(metrics_command::run(args)),
        Some(Command::Find(args)) => in_a_runtime(find_command::run(args)),
        Some(Command::Findings(args)) => in_a_runtime(findings_command::run(args)),
        Some(Command::Compare(args)) => in_a_runtime(compare_command::run(args)),
        Some(Command::Incident(command)) => in_a_runtime(incident_command::run(command)),
        Some(Command::Mcp(args)) => in_a_runtime(mcp_command::run(args)),
        Some(Command::Gate(args)) => in_a_runtime(gate_command::run(args)),
        Some(Command::Diff(args)) => in_a_runtime(diff_command::run(args)),
        Some(Command::Doctor(args)) => in_a_runtime(doctor_command::run(args)),
        Some(Command::Ready(args)) => in_a_runtime(ready_command::run(args)),
        Some(Command::Mark(args)) => in_a_runtime(mark_command::run(args)),
        Some(Command::Silence(command)) => in_a_runtime(silence_command::run(command)),
        Some(Command::Send(args)) => in_a_runtime(send_command::run(args)),
        Some(Command::Demo(args)) => in_a_runtime(demo_command::run(args)),
        Some(Command::Queue(command)) => in_a_runtime(queue_command::run(command)),
        Some(Command::Cache(command)) => in_a_runtime(cache_command::run(command)),
        Some(Command::Delete(command)) => in_a_runtime(delete_command::run(command)),
        Some(Command::Config(ConfigCommand::Default)) => print(&config_command::default_text()),
        Some(Command::Config(ConfigCommand::Schema)) => print(&config_command::schema_text()),
        Some(Command::Openapi { service }) => {
            let document = match service {
                ServiceName::Collector => collector::openapi_document(),
                ServiceName::CacheProxy => cache_proxy::openapi_document(),
                ServiceName::QueueBridge => queue_bridge::openapi_document(),
            };
            print(&format!("{document:#}\n"))
        }
        Some(Command::Check(args)) => in_a_runtime(check_command::run(args)),
        Some(Command::Data(DataCommand::Check(args))) => data_command::check(&args),
        Some(Command::Data(DataCommand::Backup(args))) => in_a_runtime(data_command::backup(args)),
        Some(Command::Data(DataCommand::Restore(args))) => data_command::restore(&args),
        Some(Command::Data(DataCommand::RebuildIndex(args))) => data_command::rebuild_index(&args),
        Some(Command::Data(DataCommand::ClickhouseSchema(args))) => data_command::clickhouse_schema(&args),
        Some(Command::Data(DataCommand::MoveToClickhouse(args))) => data_command::move_to_clickhouse(&args),
        Some(Command::Data(DataCommand::Sql(args))) => data_command::sql(&args),
        Some(Command::Data(DataCommand::Adopt(args))) => in_a_runtime(data_command::adopt(args)),
        Some(Command::Data(DataCommand::Fetch(args))) => in_a_runtime(data_command::fetch(args)),
        Some(Command::Token(TokenCommand::New(args))) => token_command::run(args),
        Some(Command::Completions { shell }) => {
            let mut text = Vec::new();
            clap_complete::generate(shell, &mut CommandLine::command(), "outrigger", &mut text);
            print(&String::from_utf8_lossy(&text))
        }
    }
}

/// Prints a message of the parser. Help and version are successes; everything else is a usage error.
fn print_parser_message(error: clap::Error) -> std::process::ExitCode {
    let words: Vec<String> = std::env::args_os().map(|word| word.to_string_lossy().into_owned()).collect();
    let error = command_line::tips::explained(error, &words);
    match command_line::without_secrets(&error.render().to_string(), &words) {
        Some(message) if error.use_stderr() => eprint!("{message}"),
        Some(_) | None => basics::ignore_error(error.print(), "the exit code says it too").unwrap_or_default(),
    }
    if error.use_stderr() { ExitCode::Usage.into() } else { ExitCode::Fine.into() }
}

/// A client does one thing at a time and needs one thread.
fn in_a_runtime(work: impl Future<Output = Result<(), Failure>>) -> Result<(), Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(|error| Failure::unavailable(format!("cannot start: {error}")))?.block_on(work)
}

/// Prints a result. A closed pipe, as with `head`, is not a failure.
fn print(text: &str) -> Result<(), Failure> {
    let mut stdout = std::io::stdout().lock();
    match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            Err(Failure::unavailable(format!("cannot write to the output: {error}")))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests;
