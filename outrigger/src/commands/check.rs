//! `outrigger check`: reports every error in the configuration and in rule files without starting, and runs unit
//! tests for rules. With `--since` it then runs the rules over stored data ([`past`]).

mod past;

use crate::config::{self, ConfigArgs, OutriggerConfig};
use crate::failure::Failure;
use crate::server::credentials::Credentials;
use past::PastArgs;
use std::path::PathBuf;

/// The arguments of `outrigger check`.
#[derive(Debug, clap::Args)]
pub(crate) struct CheckArgs {
    #[command(flatten)]
    config: ConfigArgs,
    /// Rule files or promtool-style rule tests to check instead of the configuration
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    #[command(flatten)]
    past: PastArgs,
}

/// The files of a check that found no error.
#[derive(Debug)]
struct CheckedFiles {
    /// What to print.
    text: String,
    /// The name and the text of each rule file.
    rule_files: Vec<(String, String)>,
    /// The configuration, if one was read.
    config: Option<OutriggerConfig>,
}

/// `outrigger check`
pub(crate) async fn run(args: CheckArgs) -> Result<(), Failure> {
    let checked = check(&args)?;
    if args.past.is_requested() { args.past.run(&checked).await } else { crate::terminal::print(&checked.text) }
}

/// Checks the configuration and the files it names.
fn check(args: &CheckArgs) -> Result<CheckedFiles, Failure> {
    if !args.files.is_empty() {
        let report = collector::check_rules(&args.files);
        if report.files == 0 {
            return Err(Failure::invalid(format!("no files to check:\n{}", report.text.trim_end())));
        }
        let config =
            args.past.is_requested().then(|| config::load(&args.config)).transpose()?.map(|loaded| loaded.config);
        return passed(String::new(), report, config).map_err(|failure| with_config_tip(failure, &args.files));
    }
    let mut loaded = config::load(&args.config)?;
    if loaded.config.security.token_file_to_create().is_some() {
        loaded.config.security.token_file = None;
    }
    let credentials = Credentials::open(&loaded.config)?;
    let mut text = format!("configuration is valid: {}\n", loaded.source);
    if let Some(tokens) = credentials.token_count() {
        text.push_str(&format!("tokens loaded: {tokens}\n"));
    }
    for (key, address) in loaded.config.collector.listeners() {
        let tls = if credentials.tls.is_some() { " with TLS" } else { "" };
        text.push_str(&format!("{key}: {address}{tls}\n"));
    }
    if let Some(oidc) = &loaded.config.collector.sign_in.oidc {
        text.push_str(&format!("sign-in with {}; redirect URI: {}\n", oidc.shown_name(), oidc.redirect_uri()));
    }
    if let Some(path) = &loaded.config.collector.ingestion_rules {
        collector::read_ingestion_rules(path).map_err(|error| Failure::invalid(error.to_string()))?;
        text.push_str(&format!("ingestion rules are valid: {}\n", path.display()));
    }
    if let Some(mut folder) = loaded.config.collector.dashboards.settings() {
        folder.reload(service::reload::Settling::NONE);
        let (dashboards, problems) = folder.report();
        if !problems.is_empty() {
            return Err(Failure::invalid(format!("the dashboards have errors:\n{}", problems.join("\n"))));
        }
        text.push_str(&format!("valid dashboards: {dashboards}\n"));
    }
    let OutriggerConfig { cache, queue, data_dir, .. } = &loaded.config;
    let of_queue = queue_bridge::preflight(queue, data_dir, &credentials.auth);
    let of_queue = of_queue.map_err(|error| Failure::invalid(error.to_string()))?;
    for line in cache_proxy::preflight(cache, data_dir, &credentials.auth).iter().chain(&of_queue) {
        text.push_str(&format!("{line}\n"));
    }
    let rules = &loaded.config.collector.rules;
    text.extend(rules.warnings(&credentials.auth).iter().map(|warning| format!("warning: {warning}\n")));
    let report = collector::check_rules(&rules.files);
    passed(text, report, Some(loaded.config))
}

/// Suggests `--config` to users who named a configuration file without it.
fn with_config_tip(mut failure: Failure, files: &[PathBuf]) -> Failure {
    // The error of a file whose first key is not that of a rule file.
    if let [file] = files
        && failure.message.contains("; allowed: groups\n")
    {
        let tip = if std::fs::read_to_string(file).is_ok_and(|text| text.lines().any(|line| line.starts_with("rules:")))
        {
            format!("try ingestion rules with: outrigger ingestion try {}", file.display())
        } else {
            format!("pass a configuration file with --config: outrigger check --config {}", file.display())
        };
        failure.message.push_str(&format!("\n  tip: {tip}"));
    }
    failure
}

fn passed(
    before: String,
    report: collector::RulesReport,
    config: Option<OutriggerConfig>,
) -> Result<CheckedFiles, Failure> {
    let found = match report.errors {
        0 => return Ok(CheckedFiles { text: before + &report.text, rule_files: report.texts, config }),
        1 => "1 error or failed test".to_owned(),
        count => format!("{count} errors or failed tests"),
    };
    Err(Failure::invalid(format!("the rules have {found}:\n{}", report.text.trim_end())))
}

#[cfg(test)]
mod tests;
