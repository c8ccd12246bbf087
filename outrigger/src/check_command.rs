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
        let report = collector::check_rules(&args.files);
        if report.files == 0 {
            return Err(Failure::invalid(format!("there is no file to check:\n{}", report.text.trim_end())));
        }
        return text_of(report).map_err(|failure| with_config_tip(failure, &args.files));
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
    Ok(text + &text_of(collector::check_rules(&loaded.config.collector.rules.files))?)
}

/// Suggests `--config` to users who named a configuration file without it.
fn with_config_tip(mut failure: Failure, files: &[PathBuf]) -> Failure {
    // The mistake of a file whose first key is not that of a rule file.
    if let ([file], true) = (files, failure.message.contains("; allowed: groups\n")) {
        let tip = format!("name a configuration file with --config: outrigger check --config {}", file.display());
        failure.message.push_str(&format!("\n  tip: {tip}"));
    }
    failure
}

fn text_of(report: collector::RulesReport) -> Result<String, Failure> {
    let found = match report.mistakes {
        0 => return Ok(report.text),
        1 => "1 mistake or failed test".to_owned(),
        count => format!("{count} mistakes or failed tests"),
    };
    Err(Failure::invalid(format!("the rules have {found}:\n{}", report.text.trim_end())))
}

#[cfg(test)]
mod tests;
