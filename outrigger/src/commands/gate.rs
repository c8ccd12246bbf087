//! `outrigger gate`: waits for a new version, and ends with 0 if it is no worse, 1 if it is worse, and 2 if that cannot be told.
//!
//! Always true: nothing but a verdict of the collector ends with 0, 1 or 2. Every other failure has a code from 64 on.

use crate::client::api::decode;
use crate::client::connection::{Connection, ConnectionArgs};
use crate::client::queries::get;
use crate::client::times::moment;
use crate::failure::Failure;
use crate::output::report::{self, Format, Report};
use crate::output::response::{JsonArgs, print};
use crate::terminal::note;
use crate::terminal::text::escaped;
use api_types::gate::Gate;
use serde_json::Value;
use service::config::ConfigDuration;
use std::io::Write;
use std::path::PathBuf;
use std::time::{Duration, Instant};

const LENGTH_DEFAULT: ConfigDuration = ConfigDuration(Duration::from_secs(600));
/// The shortest and the longest pause between two looks.
const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(15));

/// Check a deployment for regressions: outrigger gate checkout 2.14.0 --for 10m. Exits with 0 (no worse), 1 (worse) or 2 (inconclusive)
#[derive(Debug, clap::Args)]
pub(crate) struct GateArgs {
    /// Service name
    service: String,
    /// The new service.version. If omitted, compares the periods before and after --since
    version: Option<String>,
    /// How long to watch the new version, from its first record [default: 10m, or until --at]
    #[arg(long = "for", value_name = "DURATION", value_parser = duration)]
    length: Option<ConfigDuration>,
    /// Baseline version [default: the previous version]
    #[arg(long, value_name = "VERSION")]
    against: Option<String>,
    /// Deployment time, for a redeployed version or a service without versions: now, -5m, 12:00 or RFC 3339
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    since: Option<String>,
    /// Evaluate as of this time, without waiting
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    at: Option<String>,
    /// Warm-up period to ignore [default: a fifth of --for, at most 1m]
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    warm_up: Option<ConfigDuration>,
    /// Attribute that holds the version, such as istio.canonical_revision
    #[arg(long, value_name = "KEY", requires = "version")]
    field: Option<String>,
    /// How long to wait for the version's first record, or for an unreachable collector
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "10m")]
    wait: ConfigDuration,
    /// Output format; github also writes the job summary
    #[arg(long, value_enum, default_value = "text", conflicts_with = "json")]
    format: Format,
    #[command(flatten)]
    output: JsonArgs,
    /// Also write the result as JUnit XML, for GitLab or Jenkins
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    #[command(flatten)]
    connection: ConnectionArgs,
}

fn duration(text: &str) -> Result<ConfigDuration, String> {
    serde_json::from_value(text.into()).map_err(|error| error.to_string())
}

/// `outrigger gate`
pub(crate) async fn run(args: GateArgs) -> Result<(), Failure> {
    let connection = args.connection.resolve();
    crate::client::queries::check_environment(&connection, &[]).await;
    let (response, json) = watch(&args, &connection).await?;
    let report = Report::from_gate(&response, &connection);
    print(&json, false, |json| if args.output.json { report::json(json) } else { report.shown(args.format) })?;
    if let Some(path) = &args.junit {
        warn_unless_written(std::fs::write(path, report.junit(&args.service)), "the JUnit file");
    }
    if let Some(path) = std::env::var_os("GITHUB_STEP_SUMMARY")
        && args.format == Format::Github
    {
        let file = std::fs::OpenOptions::new().append(true).create(true).open(path);
        warn_unless_written(file.and_then(|mut file| file.write_all(report.markdown().as_bytes())), "the job summary");
    }
    let summary = escaped(&response.summary);
    match response.verdict.as_str() {
        "no_worse" => Ok(()),
        "worse" => Err(Failure::verdict(1, summary)),
        "inconclusive" if response.effort.cut_short.reason().is_none() => Err(Failure::verdict(2, summary)),
        _ => Err(Failure::unavailable(summary)),
    }
}

/// A report that cannot be written must not hide the verdict from the job.
fn warn_unless_written(result: std::io::Result<()>, what: &str) {
    if let Err(error) = result {
        note(&format!("cannot write {what}: {error}"));
    }
}

/// Polls until the verdict is final or the wait times out.
async fn watch(args: &GateArgs, connection: &Connection) -> Result<(Gate, Value), Failure> {
    let length = args.length.or(args.at.is_none().then_some(LENGTH_DEFAULT));
    let pause = (length.unwrap_or(LENGTH_DEFAULT).0 / 20).clamp(PAUSES.0, PAUSES.1);
    let needs_time = args.version.is_none() || args.field.is_some();
    let mut since = args.since.as_deref().map(moment).or_else(|| needs_time.then(|| "now".to_owned()));
    if args.at.is_some() && needs_time && args.since.is_none() {
        return Err(Failure::usage("--at requires a version, or --since with the deployment time".to_owned()));
    }
    let mut has_responded = false;
    let mut progress = Instant::now();
    let mut last_state = String::new();
    loop {
        let given = [
            ("service", Some(args.service.clone())),
            ("version", args.version.clone()),
            ("against", args.against.clone()),
            ("field", args.field.clone()),
            ("since", since.clone()),
            ("for", format_millis(length)),
            ("warm_up", format_millis(args.warm_up)),
            ("at", args.at.as_deref().map(moment)),
        ];
        let parameters: Vec<_> = given.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        let is_late = progress.elapsed() >= args.wait.0;
        let state = match get(connection, "/api/v1/gate", &parameters, "").await {
            // A collector that has never responded is more likely a wrong address than a restart.
            Err(failure) if has_responded && !is_late && failure.is_unavailable() => failure.message,
            Err(failure) => return Err(failure),
            Ok(json) => {
                let response: Gate = decode(&json)?;
                let is_watching = response.reason.as_deref() == Some("too_early");
                if !has_responded && response.is_final && args.at.is_none() && since.is_none() {
                    note("this verdict is based on earlier data; if you are redeploying this version, add --since now");
                }
                if args.at.is_some() || response.is_final || (is_late && !is_watching) {
                    return Ok((response, json));
                }
                has_responded = true;
                // A relative time must not move with each look.
                since = response.since.map(|since| since.to_string()).or(since);
                progress = if is_watching { Instant::now() } else { progress };
                escaped(&response.summary)
            }
        };
        if state != last_state {
            note(&format!("waiting: {state}"));
            last_state = state;
        }
        tokio::time::sleep(pause).await;
    }
}

/// Formats an optional duration as a request parameter.
fn format_millis(duration: Option<ConfigDuration>) -> Option<String> {
    duration.map(|it| format!("{}ms", it.0.as_millis()))
}
