//! The process: command line in, exit code out (docs/reference/exit-codes.md).
//!
//! Start at [`command_line::CommandLine`] for the commands, and at [`server`] for what happens without a subcommand.
//! [`commands`] send their requests through [`client`], and render the responses with [`output`].

mod client;
mod command_line;
mod commands;
mod config;
mod failure;
mod log_query;
mod output;
mod plural;
mod server;
mod signals;
mod terminal;
mod zone;

use clap::{ArgMatches, FromArgMatches};
use command_line::{Command, CommandLine, ServiceName};
use commands::config::ConfigCommand;
use commands::data::DataCommand;
use commands::token::TokenCommand;
use failure::Failure;
use server::services::ServiceSelection;
use service::ExitCode;
use terminal::print;

/// `cargo xtask release --version` sets the variable. Only this crate reads it, so the other crates are not compiled again.
const VERSION: &str = match option_env!("OUTRIGGER_VERSION") {
    Some(version) => version,
    None => env!("CARGO_PKG_VERSION"),
};

fn main() -> std::process::ExitCode {
    service::platform::disable_huge_pages();
    service::tls::install_crypto_provider();
    let mut definition = command_line::definition();
    let matches = match definition.try_get_matches_from_mut(std::env::args_os()) {
        Ok(matches) => matches,
        Err(error) => return print_parser_message(error),
    };
    let line = match CommandLine::from_arg_matches(&matches) {
        Ok(line) => line,
        Err(error) => return print_parser_message(error),
    };
    match apply_common_options(&definition, &matches).and_then(|()| run(line)) {
        Ok(()) if output::response::was_cut_short() => std::process::ExitCode::from(failure::INCOMPLETE),
        Ok(()) => ExitCode::Fine.into(),
        Err(failure) => {
            eprintln!("outrigger: {}", failure.message);
            std::process::ExitCode::from(failure.exit_code)
        }
    }
}

/// Sets what holds for all that a client command prints: its time zone, and the options of the commands that it suggests.
fn apply_common_options(mut command: &clap::Command, mut matches: &ArgMatches) -> Result<(), Failure> {
    while let Some((name, below)) = matches.subcommand() {
        command = command.find_subcommand(name).expect("the parser has found this command");
        matches = below;
    }
    // A server has no such options, and must not fail on a variable that is meant for clients.
    if command.get_arguments().all(|argument| argument.get_id() != "tz") {
        return Ok(());
    }
    output::follow_up::remember(matches);
    zone::choose(matches.get_one("tz").copied())
}

fn run(line: CommandLine) -> Result<(), Failure> {
    match line.command {
        None => server::start::run(&line.start, ServiceSelection::ALL),
        Some(Command::Collector(args)) => {
            server::start::run(&args, ServiceSelection { collector: true, ..ServiceSelection::NONE })
        }
        Some(Command::CacheProxy(args)) => {
            server::start::run(&args, ServiceSelection { cache_proxy: true, ..ServiceSelection::NONE })
        }
        Some(Command::QueueBridge(args)) => {
            server::start::run(&args, ServiceSelection { queue_bridge: true, ..ServiceSelection::NONE })
        }
        Some(Command::Logs(args)) => in_a_runtime(commands::logs::run(args)),
        Some(Command::Query(args)) => in_a_runtime(commands::query::run(args)),
        Some(Command::Traces(args)) => in_a_runtime(commands::traces::run(args)),
        Some(Command::Trace(args)) => in_a_runtime(commands::trace::run(args)),
        Some(Command::Exceptions(args)) => in_a_runtime(commands::exceptions::run(args)),
        Some(Command::Statements(args)) => in_a_runtime(commands::statements::run(args)),
        Some(Command::Infrastructure(args)) => in_a_runtime(commands::infrastructure::run(args)),
        Some(Command::Services(args)) => in_a_runtime(commands::services::run(args)),
        Some(Command::Metrics(args)) => in_a_runtime(commands::metrics::run(args)),
        Some(Command::Find(args)) => in_a_runtime(commands::find::run(args)),
        Some(Command::Findings(args)) => in_a_runtime(commands::findings::run(args)),
        Some(Command::Compare(args)) => in_a_runtime(commands::compare::run(args)),
        Some(Command::Incident(command)) => in_a_runtime(commands::incident::run(command)),
        Some(Command::Mcp(args)) => in_a_runtime(commands::mcp::run(args)),
        Some(Command::Gate(args)) => in_a_runtime(commands::gate::run(args)),
        Some(Command::Diff(args)) => in_a_runtime(commands::diff::run(args)),
        Some(Command::Doctor(args)) => in_a_runtime(commands::doctor::run(args)),
        Some(Command::Ready(args)) => in_a_runtime(commands::ready::run(args)),
        Some(Command::Dashboards(command)) => in_a_runtime(commands::dashboards::run(command)),
        Some(Command::Alerts(args)) => in_a_runtime(commands::alerts::run(args)),
        Some(Command::Mark(args)) => in_a_runtime(commands::mark::run(args)),
        Some(Command::Silence(command)) => in_a_runtime(commands::silence::run(command)),
        Some(Command::Slo(command)) => in_a_runtime(commands::slo::run(command)),
        Some(Command::TestNotification(args)) => in_a_runtime(commands::test_notification::run(args)),
        Some(Command::Ingestion(command)) => in_a_runtime(commands::ingestion::run(command)),
        Some(Command::Send(args)) => in_a_runtime(commands::send::run(args)),
        Some(Command::Demo(args)) => in_a_runtime(commands::demo::run(args)),
        Some(Command::Queue(command)) => in_a_runtime(commands::queue::run(command)),
        Some(Command::Cache(command)) => in_a_runtime(commands::cache::run(command)),
        Some(Command::Delete(command)) => in_a_runtime(commands::delete::run(command)),
        Some(Command::Config(ConfigCommand::Default)) => print(&commands::config::default_text()),
        Some(Command::Config(ConfigCommand::Schema)) => print(&commands::config::schema_text()),
        Some(Command::Openapi { service }) => {
            let document = match service {
                ServiceName::Collector => collector::openapi_document(),
                ServiceName::CacheProxy => cache_proxy::openapi_document(),
                ServiceName::QueueBridge => queue_bridge::openapi_document(),
            };
            print(&format!("{document:#}\n"))
        }
        Some(Command::Check(args)) => in_a_runtime(commands::check::run(args)),
        Some(Command::Data(DataCommand::Check(args))) => commands::data::check(&args),
        Some(Command::Data(DataCommand::Backup(args))) => in_a_runtime(commands::data::backup(args)),
        Some(Command::Data(DataCommand::Restore(args))) => commands::data::restore(&args),
        Some(Command::Data(DataCommand::RebuildIndex(args))) => commands::data::rebuild_index(&args),
        Some(Command::Data(DataCommand::ClickhouseSchema(args))) => commands::data::clickhouse_schema(&args),
        Some(Command::Data(DataCommand::MoveToClickhouse(args))) => commands::data::move_to_clickhouse(&args),
        Some(Command::Data(DataCommand::ConfirmExpiry(args))) => in_a_runtime(commands::data::confirm_expiry(args)),
        Some(Command::Data(DataCommand::Sql(args))) => commands::data::sql(&args),
        Some(Command::Data(DataCommand::Adopt(args))) => in_a_runtime(commands::data::adopt(args)),
        Some(Command::Data(DataCommand::Fetch(args))) => in_a_runtime(commands::data::fetch(args)),
        Some(Command::Token(TokenCommand::New(args))) => commands::token::run(args),
        Some(Command::Token(TokenCommand::Init(args))) => commands::token_init::run(&args),
        Some(Command::Completions { shell }) => {
            let mut text = Vec::new();
            clap_complete::generate(shell, &mut command_line::definition(), "outrigger", &mut text);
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

#[cfg(test)]
mod tests;
