//! `outrigger doctor`: checks this machine, the configuration and the incoming telemetry, and gives advice for each
//! problem.
//!
//! Nothing is changed, except that a small file is written beside the data and removed again.

mod alerts;
pub(crate) mod broker;
mod machine;
mod retention;
mod scrape;
mod sign_in;
mod storage;
mod telemetry;

use crate::client::connection::{Connection, ConnectionArgs};
use crate::client::queries::get;
use crate::client::times::duration_since;
use crate::config::{self, ConfigArgs};
use crate::failure::Failure;
use crate::output::response::{JsonArgs, print};
use serde_json::json;
use std::fmt::Write;

/// Check the machine, the configuration and telemetry; each finding comes with advice.
#[derive(Debug, clap::Args)]
pub(crate) struct DoctorArgs {
    #[command(flatten)]
    config: ConfigArgs,
    /// How far back to check incoming telemetry, such as 15m or 6h, or a start such as 12:00
    #[arg(long, value_name = "TIME", default_value = "1h", allow_hyphen_values = true, help_heading = crate::zone::HEADING)]
    since: String,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The result of one check.
#[derive(Debug, Clone, PartialEq, serde::Serialize)]
struct Finding {
    health: Health,
    what: String,
    /// What to do; empty when all is well.
    advice: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "lowercase")]
enum Health {
    Ok,
    /// Works, but could be better.
    Warn,
    Fail,
}

impl Finding {
    fn ok(what: impl Into<String>) -> Finding {
        Finding { health: Health::Ok, what: what.into(), advice: String::new() }
    }

    fn warn(what: impl Into<String>, advice: impl Into<String>) -> Finding {
        Finding { health: Health::Warn, what: what.into(), advice: advice.into() }
    }

    fn fail(what: impl Into<String>, advice: impl Into<String>) -> Finding {
        Finding { health: Health::Fail, what: what.into(), advice: advice.into() }
    }
}

/// `outrigger doctor`
pub(crate) async fn run(args: DoctorArgs) -> Result<(), Failure> {
    let loaded = config::load(&args.config)?;
    let since = duration_since(&args.since)?;
    let output = args.output;
    let connection = args.connection.resolve_for(&loaded.config);
    let mut worst = section("machine", &machine::check(&loaded.config), output)?;
    worst |= section("addresses", &machine::addresses(&loaded.config, is_running_here(&connection).await), output)?;
    if let Ok(Some(requirements)) = queue_bridge::requirements::Requirements::new(&loaded.config.queue) {
        worst |= broker::report(requirements, None, output).await?;
    }
    let sign_in = sign_in::check(&loaded.config).await;
    if !sign_in.is_empty() {
        worst |= section("sign-in", &sign_in, output)?;
    }
    let found = telemetry::check(&connection, &since).await;
    worst |= section(&format!("telemetry in the last {since}"), &found, output)?;
    let targets = scrape::check(&connection).await;
    if !targets.is_empty() {
        worst |= section("scraping", &targets, output)?;
    }
    let alerts = alerts::check(&loaded.config, &connection).await;
    if !alerts.is_empty() {
        worst |= section("rules and alerts", &alerts, output)?;
    }
    if let Some((title, finding)) = storage::check(&connection).await {
        worst |= section(title, &[finding], output)?;
    }
    let retention = retention::check(&connection).await;
    if !retention.is_empty() {
        section("retention", &retention, output)?;
    }
    if worst { Err(Failure::unavailable("some checks failed; see above".to_owned())) } else { Ok(()) }
}

/// Tells whether a collector responds on this machine.
async fn is_running_here(connection: &Connection) -> bool {
    connection.is_loopback() && get(connection, "/readyz", &[], "").await.is_ok()
}

/// Prints what was found; true when something does not work.
fn section(name: &str, findings: &[Finding], output: JsonArgs) -> Result<bool, Failure> {
    print(&json!({ "section": name, "checks": findings }), output.json, |_| shown(name, findings))?;
    Ok(findings.iter().any(|finding| finding.health == Health::Fail))
}

fn shown(name: &str, findings: &[Finding]) -> String {
    let mut text = format!("{name}\n");
    for Finding { health, what, advice } in findings {
        let sign = match health {
            Health::Ok => "ok  ",
            Health::Warn => "warn",
            Health::Fail => "FAIL",
        };
        writeln!(text, "  {sign}  {what}").expect("writing to a String does not fail");
        if !advice.is_empty() {
            writeln!(text, "        {advice}").expect("writing to a String does not fail");
        }
    }
    text.push('\n');
    text
}

#[cfg(test)]
mod tests;
