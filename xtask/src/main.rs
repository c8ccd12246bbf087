//! The development tasks of this repository: `cargo xtask NAME`.
//!
//! This crate is built before every task, so it depends on none of the product's crates.
//!
//! Start at [`Task`].

mod benching;
mod book;
mod builds;
mod failure;
mod figures;
mod files;
mod fuzzing;
mod inputs;
mod judging;
mod lint;
mod page;
mod passes;
mod profile;
mod ready;
mod release;
mod runner;
mod size;
mod stage;
mod suites;
mod test_command;
mod tidy;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use failure::Failure;

/// Development tasks of Outrigger
#[derive(Parser)]
#[command(bin_name = "cargo xtask")]
enum Task {
    /// Run the default tests, or named suites
    Test(test_command::Request),
    /// Install what suites need, without running them
    Ready {
        /// By default, all suites
        suites: Vec<String>,
    },
    /// Check the dependencies between crates, and the layout of the code
    Tidy,
    /// Build the documentation site in target/book, and check its links
    Book,
    /// Count the lines of product code
    Size {
        /// Another checkout to count
        checkout: Option<PathBuf>,
    },
    /// Run a benchmark; `bench --help` builds and lists them
    #[command(disable_help_flag = true)]
    Bench(ForwardedArguments),
    /// Write the figures of the READMEs and of docs/performance.md from bench/results
    Figures,
    /// Run real programs and test suites against the cache and against Redis; see `judge cache --help`
    #[command(disable_help_flag = true)]
    Judge(ForwardedArguments),
    /// Retake the screenshots of the documentation
    Pictures,
    /// Run libFuzzer on a decoder
    Fuzz(fuzzing::Request),
    /// Build the archives, packages, image and chart of a version
    Release(release::Request),
}

/// Arguments that another program parses.
#[derive(clap::Args)]
struct ForwardedArguments {
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<String>,
}

fn main() -> ExitCode {
    let result = match Task::parse() {
        Task::Test(request) => test_command::run(&request),
        Task::Ready { suites } => ready::run(&suites),
        Task::Tidy => tidy::run(),
        Task::Book => book::build(),
        Task::Size { checkout } => size::run(&checkout.unwrap_or_else(repository)),
        Task::Bench(ForwardedArguments { arguments }) => benching::bench(&arguments),
        Task::Figures => figures::write(),
        Task::Judge(ForwardedArguments { arguments }) => judging::judge(&arguments),
        Task::Pictures => page::pictures(),
        Task::Fuzz(request) => fuzzing::run(&request),
        Task::Release(request) => release::run(&request, test_command::require_every_pass),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(Failure::Reported) => ExitCode::FAILURE,
        Err(failure) => {
            eprintln!("xtask: {failure}");
            ExitCode::FAILURE
        }
    }
}

/// The folder that holds the root `Cargo.toml`: every task works there, wherever it was called.
fn repository() -> PathBuf {
    let own_folder = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
    own_folder.parent().map_or(own_folder.clone(), PathBuf::from)
}
