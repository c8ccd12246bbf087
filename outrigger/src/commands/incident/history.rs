//! `outrigger incident list`, `ack`, `silence`, `note`, `close` and `delete`: the tracked incidents of a running collector.

use crate::client::api::{ApiClient, decode};
use crate::client::connection::ConnectionArgs;
use crate::client::queries::get;
use crate::failure::Failure;
use crate::output::response::print;
use crate::output::table::Table;
use crate::output::values::second;
use crate::terminal::text::{escaped, uncoloured};
use crate::terminal::{columns, note};
use api_types::incidents::{IncidentEvent, IncidentList, TrackedIncident};
use api_types::silences::AddedSilence;
use basics::Timestamp;
use serde_json::{Value, json};
use std::time::SystemTime;

const PATH: &str = "/api/v1/incidents";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum HistoryCommand {
    /// List the open incidents, the worst first, and the ended ones; or show one with its timeline
    List(ListArgs),
    /// Acknowledge an open incident, which stops its reminders until it gets worse
    Ack {
        #[command(flatten)]
        target: Target,
        /// Withdraw the acknowledgement
        #[arg(long)]
        undo: bool,
    },
    /// Silence the notifications of an open incident for a limited time
    Silence {
        #[command(flatten)]
        target: Target,
        /// Duration of the silence, such as 30m, 4h or 2d
        #[arg(long = "for", value_name = "DURATION")]
        duration: String,
        /// Reason for the silence, shown to other users
        #[arg(long)]
        reason: String,
    },
    /// Add a note to an incident, open or ended
    Note {
        #[command(flatten)]
        target: Target,
        /// Text of the note
        text: String,
    },
    /// Close an open incident, because its change is intended
    Close(Target),
    /// Delete an ended incident from the history, with its messages and notes
    Delete {
        /// ID of the incident, as printed by `outrigger incident list`
        id: String,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct ListArgs {
    /// Show the incident with this id, with its findings and its timeline
    id: Option<String>,
    /// Show only open or only ended incidents
    #[arg(long, value_parser = ["open", "ended"])]
    state: Option<String>,
    /// Show only the incidents that blame or affect this service
    #[arg(long)]
    service: Option<String>,
    /// Show only the incidents that have all of these words in their headlines or notes
    #[arg(long, value_name = "WORDS")]
    find: Option<String>,
    /// How far back to look, such as 6h or 30d [default: the whole history]
    #[arg(long)]
    since: Option<String>,
    /// Maximum number of incidents, up to 2000
    #[arg(short = 'n', long, default_value_t = 20)]
    limit: usize,
    /// Print the response as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// The incident to change, and who changes it.
#[derive(Debug, clap::Args)]
pub(crate) struct Target {
    /// ID of the incident, as printed by `outrigger incident list`
    id: String,
    /// Author of the change; with authentication, the credential's name is used instead [default: $USER]
    #[arg(long, value_name = "NAME")]
    by: Option<String>,
    #[command(flatten)]
    connection: ConnectionArgs,
}

impl Target {
    /// Sends a change, with its author added to `body`.
    async fn post(&self, path: &str, mut body: Value) -> Result<Value, Failure> {
        body["by"] = json!(self.by.clone().or_else(|| std::env::var("USER").ok()));
        ApiClient::from_connection(&self.connection.resolve(), path)?.post(&body, "").await
    }

    async fn change(&self, action: &str, done: &str) -> Result<(), Failure> {
        self.post(&format!("{PATH}/{action}"), json!({ "id": self.id })).await?;
        self.report(done)
    }

    fn report(&self, done: &str) -> Result<(), Failure> {
        crate::terminal::print(&format!("{done} incident {}\n", escaped(&self.id)))
    }
}

pub(super) async fn run(command: HistoryCommand) -> Result<(), Failure> {
    match command {
        HistoryCommand::List(args) => list(args).await,
        HistoryCommand::Ack { target, undo: false } => target.change("acknowledge", "acknowledged").await,
        HistoryCommand::Ack { target, undo: true } => target.change("unacknowledge", "unacknowledged").await,
        HistoryCommand::Close(target) => target.change("close", "closed").await,
        HistoryCommand::Delete { id, connection } => {
            let client = ApiClient::from_connection(&connection.resolve(), &format!("{PATH}/delete"))?;
            client.post(&json!({ "id": id }), "").await?;
            crate::terminal::print(&format!("deleted incident {}\n", escaped(&id)))
        }
        HistoryCommand::Silence { target, duration, reason } => silence(&target, &duration, &reason).await,
        HistoryCommand::Note { target, text } => {
            target.post(&format!("{PATH}/note"), json!({ "id": target.id, "text": text })).await?;
            target.report("added a note to")
        }
    }
}

async fn silence(target: &Target, duration: &str, reason: &str) -> Result<(), Failure> {
    // A silence with a misspelt id would be accepted, and mute nothing.
    let found = get(&target.connection.resolve(), PATH, &[("id", target.id.clone())], "").await?;
    if decode::<IncidentList>(&found)?.open == 0 {
        return Err(Failure::usage(
            "no open incident has this id; `outrigger incident list` shows the open ones".to_owned(),
        ));
    }
    let matchers = json!([{ "name": "alertname", "value": "Incident" }, { "name": "incident", "value": target.id }]);
    let body = json!({ "matchers": matchers, "for": duration, "reason": reason });
    let added: AddedSilence = decode(target.post("/api/v1/silences/add", body).await?)?;
    target.report("silenced")?;
    note(&format!("until {}; to end it earlier: outrigger silence end {}", second(added.until), escaped(&added.id)));
    Ok(())
}

async fn list(args: ListArgs) -> Result<(), Failure> {
    let start = args.since.map(|since| format!("-{}", since.trim_start_matches('-')));
    let filters = [
        ("id", args.id.clone()),
        ("state", args.state),
        ("service", args.service),
        ("find", args.find),
        ("start", start),
    ];
    let mut parameters = vec![("limit", args.limit.to_string())];
    parameters.extend(filters.into_iter().filter_map(|(name, value)| Some((name, value?))));
    let json = get(&args.connection.resolve(), PATH, &parameters, "").await?;
    let IncidentList { incidents, total, problems, .. } = decode(&json)?;
    for problem in &problems {
        note(&escaped(problem));
    }
    if args.id.is_some() {
        let message = "no incident has this id; `outrigger incident list` shows the ids";
        let incident = incidents.first().ok_or_else(|| Failure::usage(message.to_owned()))?;
        return print(&json, args.json, |_| details(incident));
    }
    print(&json, args.json, |_| table(&incidents))?;
    if total == 0 {
        note("no incidents; `outrigger findings` also shows minor trouble, and trouble in imported data");
    } else if total > incidents.len() {
        note(&format!("showing {} of {total} incidents; raise --limit to see more", incidents.len()));
    }
    Ok(())
}

fn table(incidents: &[TrackedIncident]) -> String {
    if incidents.is_empty() {
        return String::new();
    }
    let rows = incidents.iter().map(|incident| {
        [
            incident.id.clone(),
            state(incident),
            incident.severity.clone(),
            second(incident.since),
            duration(incident),
            title(incident),
        ]
    });
    let header = ["id", "state", "severity", "start", "duration", "headline"];
    Table::new(rows).header(header).align_right([4]).fit(columns()).to_string()
}

fn title(incident: &TrackedIncident) -> String {
    let environment = incident.environment.as_ref().map_or_else(String::new, |name| format!("[{name}] "));
    environment + &uncoloured(&incident.title)
}

fn state(incident: &TrackedIncident) -> String {
    if incident.silence.is_some() { format!("{}, silenced", incident.state) } else { incident.state.clone() }
}

/// How long an incident has lasted, to the minute.
fn duration(incident: &TrackedIncident) -> String {
    let now = Timestamp(0).saturating_add(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default());
    let end = incident.until.map_or(now, |until| until.timestamp());
    match end.since(incident.since.timestamp()).as_secs() {
        seconds @ 0..60 => format!("{seconds}s"),
        seconds @ 60..3_600 => format!("{}m", seconds / 60),
        seconds => format!("{}h{:02}m", seconds / 3_600, seconds / 60 % 60),
    }
}

fn details(incident: &TrackedIncident) -> String {
    let silence = incident.silence.as_ref();
    let mut rows = vec![
        ("state", state(incident)),
        ("severity", incident.severity.clone()),
        ("start", second(incident.since)),
        ("duration", duration(incident)),
        ("also affects", incident.affects.join(", ")),
        ("silenced until", silence.map(|silence| second(silence.until)).unwrap_or_default()),
    ];
    let faults = incident.faults.iter().filter(|fault| fault.id != incident.finding);
    rows.extend(faults.map(|fault| ("related", uncoloured(&fault.title).to_string())));
    let patterns = incident.patterns.iter().filter(|pattern| pattern.id != incident.finding);
    rows.extend(patterns.map(|pattern| ("related", format!("{}: {}", pattern.service, uncoloured(&pattern.message)))));
    rows.retain(|(_, value)| !value.is_empty());
    let facts = Table::new(rows.iter().map(|(name, value)| [*name, value])).indent(2);
    let timeline: String = incident.events.iter().map(event_lines).collect();
    format!("{}\n{facts}\n{timeline}", escaped(&title(incident)))
}

fn event_lines(event: &IncidentEvent) -> String {
    let author = if event.by.is_empty() { String::new() } else { format!(" by {}", escaped(&event.by)) };
    let head = format!("{}  {}{author}", second(event.time), escaped(&event.kind));
    if event.kind == "note" {
        let lines: String = event.text.lines().map(|line| format!("    {}\n", escaped(line))).collect();
        return format!("{head}\n{lines}");
    }
    if event.text.is_empty() { format!("{head}\n") } else { format!("{head} ({})\n", escaped(&event.text)) }
}
