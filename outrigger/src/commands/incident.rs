//! `outrigger incident`: saves a range of time as one file, describes such a file, and shows the web UI on it. The commands for
//! tracked incidents are in [`history`].

mod detected;
mod history;

use crate::client::api::{ApiClient, encoded};
use crate::client::connection::ConnectionArgs;
use crate::client::times::{TimesArgs, since_help};
use crate::config::OutriggerConfig;
use crate::failure::Failure;
use crate::output::response::JsonArgs;
use crate::output::table::Table;
use crate::output::times::second_from_text;
use crate::plural::counted;
use crate::server::credentials::Credentials;
use crate::server::start;
use crate::signals::Signals;
use collector::{CollectorError, IncidentSummary, OpenIncident, read_incident};
use http_body_util::BodyExt;
use service::clock::random_u64;
use service::escape::escaped;
use std::fs::{DirBuilder, File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The memory budget of an open file: room for the largest one, and for queries. Only what is needed is allocated.
const BUDGET_BYTES: u64 = 16 << 30;
const STOP_DEADLINE: Duration = Duration::from_millis(200);
/// How long a download may make no progress.
const STALL_DEADLINE: Duration = Duration::from_secs(60);

#[derive(Debug, clap::Subcommand)]
pub(crate) enum IncidentCommand {
    #[command(flatten)]
    History(Box<history::HistoryCommand>),
    /// Save the logs, traces, metrics and findings of a time range to a file, with secrets masked
    Save(Box<SaveArgs>),
    /// Serve an incident file in the web UI and the API, offline and read-only
    Open {
        /// Path to the incident file
        file: PathBuf,
        /// Port to listen on at 127.0.0.1 [default: any free port]
        #[arg(long)]
        port: Option<u16>,
    },
    /// Show an incident with its timeline, or verify an incident file and summarise it
    Show(Box<ShowArgs>),
}

#[derive(Debug, clap::Args)]
pub(crate) struct ShowArgs {
    /// ID of the incident, as printed by `outrigger incident list`, or path to an incident file
    #[arg(value_name = "ID|FILE")]
    target: PathBuf,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

#[derive(Debug, clap::Args)]
#[command(mut_arg("since", |since| since.help(since_help("an hour before the end"))))]
pub(crate) struct SaveArgs {
    /// The file to write, such as orders.incident
    file: PathBuf,
    #[command(flatten)]
    times: TimesArgs,
    /// One-line description of the incident
    #[arg(long)]
    about: Option<String>,
    /// Fields to mask besides secrets, such as user.email,client.address
    #[arg(long, value_name = "FIELD,...")]
    mask: Vec<String>,
    /// Do not mask tokens, passwords, card numbers and resident registration numbers
    #[arg(long)]
    keep_secrets: bool,
    /// Page of the web UI to open first, such as '/ui/logs?q=level:error' [default: Services]
    #[arg(long)]
    view: Option<String>,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger incident`
pub(crate) async fn run(command: IncidentCommand) -> Result<(), Failure> {
    match command {
        IncidentCommand::History(command) => history::run(*command).await,
        IncidentCommand::Save(args) => save(*args).await,
        IncidentCommand::Open { file, port } => open(&file, port.unwrap_or(0)).await,
        IncidentCommand::Show(args) => show(*args).await,
    }
}

async fn show(ShowArgs { target, output, connection }: ShowArgs) -> Result<(), Failure> {
    let id = target.to_str().filter(|text| detected::start_in_id(text).is_some());
    if let Some(id) = id
        && !target.exists()
    {
        return history::show(id, &TimesArgs::default(), output, &connection.resolve()).await;
    }
    let summary = read_summary(&target)?;
    if output.json {
        return crate::output::response::print(&serde_json::json!(summary), true, |_| String::new());
    }
    crate::terminal::print(&described(&summary, None))
}

async fn save(args: SaveArgs) -> Result<(), Failure> {
    let SaveArgs { file, times, about, mask, keep_secrets, view, connection } = args;
    if file.exists() {
        return Err(already_exists(&file));
    }
    let parameters = [
        ("about", about),
        ("view", view),
        ("mask", Some(mask.join(","))),
        ("keep_secrets", Some(keep_secrets.to_string())),
    ];
    let parameters =
        parameters.into_iter().filter_map(|(name, value)| Some((name, value?))).chain(times.given_moments());
    let parameters = parameters.map(|(name, value)| format!("{name}={}", encoded(&value)));
    let path = format!("/api/v1/incident/file?{}", parameters.collect::<Vec<_>>().join("&"));
    let mut body = ApiClient::from_connection(&connection.resolve(), &path)?.start_get("").await?.into_body();

    // The file gets its name only once it is complete and verified.
    let mut signals = Signals::listen()?;
    let partial = Temporary(file.with_added_extension(format!("{:x}.partial", random_u64())));
    let cannot_write = |error| Failure::unavailable(format!("cannot write {}: {error}", file.display()));
    let mut out = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&partial.0).map_err(cannot_write)?;
    while let Some(frame) = tokio::select! {
        frame = tokio::time::timeout(STALL_DEADLINE, body.frame()) => frame.map_err(|error| interrupted(&error))?,
        signal = signals.next() => return Err(interrupted(&signal)),
    } {
        let data = frame.map_err(|error| interrupted(&error))?.into_data().unwrap_or_default();
        out.write_all(&data).map_err(cannot_write)?;
    }
    let bytes = out.sync_all().and_then(|()| out.metadata()).map_err(cannot_write)?.len();
    let summary = read_summary(&partial.0)?;
    // Unlike a rename, a link never replaces a file that has appeared meanwhile. Some file systems have no links.
    match std::fs::hard_link(&partial.0, &file) {
        Ok(()) => {}
        Err(_) if file.symlink_metadata().is_ok() => return Err(already_exists(&file)),
        Err(_) => std::fs::rename(&partial.0, &file).map_err(cannot_write)?,
    }
    crate::terminal::print(&described(&summary, Some(("saved", &format!("{}, {bytes} bytes", file.display())))))
}

/// Refuses to overwrite a file.
fn already_exists(file: &std::path::Path) -> Failure {
    Failure::usage(format!("{} already exists; remove it, or choose another name", file.display()))
}

/// Reports a download that ended before the file was complete.
fn interrupted(cause: &dyn std::fmt::Display) -> Failure {
    Failure::unavailable(format!("the download was interrupted: {cause}"))
}

async fn open(path: &Path, port: u16) -> Result<(), Failure> {
    let mut signals = Signals::listen()?;
    let input = open_input(path)?;
    let data_dir = std::env::temp_dir().join(format!("outrigger-incident-{:x}", random_u64()));
    DirBuilder::new()
        .mode(0o700)
        .create(&data_dir)
        .map_err(|error| Failure::unavailable(format!("cannot create {}: {error}", data_dir.display())))?;
    let empty_stores = Temporary(data_dir.clone());
    let config = OutriggerConfig { data_dir, ..OutriggerConfig::default() };
    let context = start::context(&config, &Credentials::open(&config)?, BUDGET_BYTES);
    let incident = OpenIncident::load(input, port, &context).map_err(|error| match error {
        CollectorError::Incident(error) => unreadable(path, &error),
        other => Failure::new(other.class(), &other),
    })?;
    drop(empty_stores);
    let summary = &incident.file.summary;
    let address = incident.address;
    let url = format!("http://{address}{}", summary.view);
    crate::terminal::print(&format!("{}Press Ctrl-C to stop.\n", described(summary, Some(("open", &url)))))?;
    signals.next().await;
    incident.stop(STOP_DEADLINE).await;
    Ok(())
}

fn open_input(path: &Path) -> Result<File, Failure> {
    File::open(path).map_err(|error| Failure::usage(format!("cannot read {}: {error}", path.display())))
}

fn unreadable(path: &Path, error: &impl ToString) -> Failure {
    Failure::corrupt(format!("cannot read {}: {}", path.display(), escaped(&error.to_string())))
}

fn read_summary(path: &Path) -> Result<IncidentSummary, Failure> {
    read_incident(open_input(path)?, &mut |_| {}).map(|file| file.summary).map_err(|error| unreadable(path, &error))
}

fn described(summary: &IncidentSummary, last_row: Option<(&str, &String)>) -> String {
    let IncidentSummary { about, start, end, logs, spans, series, samples, alerts, masked, lacks, .. } = summary;
    let masked = masked.iter().map(|rule| match rule.kind.as_str() {
        "values" => format!("their values elsewhere ({})", rule.count),
        "field" => format!("field {} ({})", rule.name, rule.count),
        _ => format!("{} ({})", rule.name, rule.count),
    });
    let masked = masked.reduce(|all, next| format!("{all}, {next}")).unwrap_or_else(|| "nothing".to_owned());
    let content = format!(
        "{}, {}, {} of {series} series, findings",
        counted(logs, "log record"),
        counted(spans, "span"),
        counted(samples, "sample")
    );
    let time = format!("{} to {}", second_from_text(start), second_from_text(end));
    let lines = [("about", about), ("time", &time), ("content", &content), ("masked", &masked)];
    let alerts = alerts.iter().map(|alert| {
        let name = alert.labels.get("alertname").map_or("", String::as_str);
        let until = second_from_text(alert.until.as_deref().unwrap_or("the end"));
        format!("{name}, {} to {until}", second_from_text(&alert.since))
    });
    let alerts: Vec<String> = alerts.collect();
    let lines = lines.into_iter().chain(alerts.iter().map(|alert| ("alert", alert)));
    let lines = lines.chain(lacks.iter().map(|lack| ("missing", lack))).filter(|(_, text)| !text.is_empty());
    Table::new(lines.chain(last_row).map(|(name, text)| [name, text.as_str()])).to_string()
}

/// A file or directory that is removed when this is dropped.
struct Temporary(PathBuf);

impl Drop for Temporary {
    fn drop(&mut self) {
        let removed = std::fs::remove_file(&self.0).or_else(|_| std::fs::remove_dir_all(&self.0));
        basics::ignore_error(removed, "it was renamed, or holds nothing that is needed");
    }
}
