//! `outrigger check`: reports every mistake in the configuration and in rule files without starting, and runs unit
//! tests for rules.

use crate::command_line::ConfigArgs;
use crate::config;
use crate::credentials::Credentials;
use crate::failure::Failure;
use std::path::PathBuf;

/// The arguments of `outrigger check`.
#[derive(Debug, clap::Args)]
pub(crate) struct CheckArgs {
    #[command(flatten)]
    config: ConfigArgs,
    /// Rule files, or unit tests for rules in the format of promtool, to check in place of the configuration
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
}

/// Checks the configuration and the files it names, and returns the text to print.
pub(crate) fn run(args: &CheckArgs) -> Result<String, Failure> {
    if !args.files.is_empty() {
        return check_rules(&args.files);
    }
    let loaded = config::load(&args.config)?;
    let credentials = Credentials::open(&loaded.config)?;
    let mut text = format!("fine: {}\n", loaded.source);
    if let Some(tokens) = credentials.token_count() {
        text.push_str(&format!("tokens known: {tokens}\n"));
    }
    for (key, address) in loaded.config.collector.listeners() {
        let tls = if credentials.tls.is_some() { " with TLS" } else { "" };
        text.push_str(&format!("{key}: {address}{tls}\n"));
    }
    Ok(text + &check_rules(&loaded.config.collector.rules.files)?)
}

fn check_rules(files: &[PathBuf]) -> Result<String, Failure> {
    let report = collector::check_rules(files);
    let found = match report.mistakes {
        0 => return Ok(report.text),
        1 => "1 mistake or failed test".to_owned(),
        count => format!("{count} mistakes or failed tests"),
    };
    Err(Failure::invalid(format!("the rules have {found}:\n{}", report.text.trim_end())))
}
