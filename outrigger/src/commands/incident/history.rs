//! `outrigger incident list`, `ack`, `silence`, `note`, `close`, `reopen` and `delete`: the tracked incidents of a running collector.

use super::detected;
use crate::client::api::{ApiClient, decode};
use crate::client::connection::{Connection, ConnectionArgs};
use crate::client::queries::get;
use crate::client::times::{TimesArgs, since_help};
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::response::{JsonArgs, print};
use crate::output::table::Table;
use crate::output::times::second;
use crate::terminal::text::{escaped, uncoloured};
use crate::terminal::{columns, note};
use api_types::findings::Incident;
use api_types::incidents::{IncidentEvent, IncidentList, TrackedIncident};
use api_types::silences::AddedSilence;
use basics::Timestamp;
use serde_json::{Value, json};
use service::json::Time;
use std::time::{Duration, SystemTime};

const PATH: &str = "/api/v1/incidents";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum HistoryCommand {
    /// List the open incidents, the worst first, the ended ones, and those that were only detected; or show one with its timeline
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
    /// Reopen an incident that was closed without a recovery
    Reopen(Target),
    /// Delete an ended incident from the history, with its messages and notes
    Delete {
        /// ID of the incident, as printed by `outrigger incident list`
        id: String,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
}

#[derive(Debug, clap::Args)]
#[command(mut_arg("since", |since| since.help(since_help("the whole history, and the last hour for detected incidents"))))]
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
    #[command(flatten)]
    times: TimesArgs,
    /// Maximum number of incidents, up to 2000
    #[arg(short = 'n', long, default_value_t = 20)]
    limit: usize,
    #[command(flatten)]
    output: JsonArgs,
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
        match ApiClient::from_connection(&self.connection.resolve(), path)?.post(&body, "").await {
            Ok(response) => Ok(response),
            Err(failure) => Err(self.explained(failure).await),
        }
    }

    /// Says where to find the ids, or that the incident is one that the list shows, but that was never opened.
    async fn explained(&self, failure: Failure) -> Failure {
        if !failure.message.contains("incident has this id") {
            return failure;
        }
        let found = detected::find_by_id(&self.connection.resolve(), &TimesArgs::default(), &self.id).await;
        let tracked = get(&self.connection.resolve(), PATH, &[("id", self.id.clone())], "").await;
        if !matches!(found, Ok(Some(_))) || !tracked.is_ok_and(|list| list["total"] == 0) {
            let message = format!("{}. `{}` shows the ids", failure.message, FollowUp::new("incident list"));
            return Failure { message, ..failure };
        }
        Failure::usage("this incident was found by a search and never opened, so it cannot be changed".to_owned())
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
        HistoryCommand::Reopen(target) => target.change("reopen", "reopened").await,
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
        let failure = Failure::usage("no open incident has this id".to_owned());
        return Err(target.explained(failure).await);
    }
    let matchers = json!([{ "name": "alertname", "value": "Incident" }, { "name": "incident", "value": target.id }]);
    let body = json!({ "matchers": matchers, "for": duration, "reason": reason });
    let added: AddedSilence = decode(target.post("/api/v1/silences/add", body).await?)?;
    target.report("silenced")?;
    note(&format!(
        "until {}; to end it earlier: {}",
        second(added.until),
        FollowUp::new("silence end").argument(&added.id)
    ));
    Ok(())
}

async fn list(args: ListArgs) -> Result<(), Failure> {
    let connection = args.connection.resolve();
    if let Some(id) = &args.id {
        return show(id, &args.times, args.output, &connection).await;
    }
    let filters = [("state", &args.state), ("service", &args.service), ("find", &args.find)];
    let mut parameters = args.times.given_moments();
    parameters.push(("limit", args.limit.to_string()));
    parameters.extend(filters.into_iter().filter_map(|(name, value)| Some((name, value.clone()?))));
    let mut json = get(&connection, PATH, &parameters, "").await?;
    let IncidentList { incidents, total, problems, .. } = decode(&json)?;
    for problem in &problems {
        note(&escaped(problem));
    }
    let mut detected = Vec::new();
    if total == incidents.len() && args.state.as_deref() != Some("open") {
        // The history is worth showing also while the store cannot be searched.
        match detected::find(&connection, &args.times, &incidents).await {
            Ok(found) => detected.extend(found.into_iter().filter(|incident| args.selects(incident))),
            Err(failure) => note(&format!("detected incidents may be missing: {}", failure.message)),
        }
    }
    let total = total + detected.len();
    detected.truncate(args.limit.saturating_sub(incidents.len()));
    json["detected"] = json!(detected);
    print(&json, args.output.json, |_| table(&incidents, &detected))?;
    let shown = incidents.len() + detected.len();
    if total == 0 {
        note("no incidents");
    } else if total > shown {
        note(&format!("showing {shown} of {total} incidents; raise --limit to see more"));
    }
    if !detected.is_empty() {
        note(
            "`detected` and `ended` incidents were found by a search, notified no one, and cannot be changed: they are minor, new, or in imported data",
        );
    }
    Ok(())
}

impl ListArgs {
    /// Applies the filters to an incident that the collector has not filtered.
    fn selects(&self, incident: &Incident) -> bool {
        let concerns =
            |service: &str| incident.service == service || incident.affects.iter().any(|other| **other == *service);
        let text = format!("{} {} {}", incident.id, incident.title, incident.affects.join(" ")).to_lowercase();
        let words = self.find.as_deref().unwrap_or_default().to_lowercase();
        (self.state.is_none() || incident.until.is_some())
            && self.service.as_deref().is_none_or(concerns)
            && words.split_whitespace().all(|word| text.contains(word))
    }
}

/// Shows one incident. One that is not tracked is looked for in `times`.
pub(super) async fn show(
    id: &str,
    times: &TimesArgs,
    output: JsonArgs,
    connection: &Connection,
) -> Result<(), Failure> {
    let mut json = get(connection, PATH, &[("id", id.to_owned())], "").await?;
    let IncidentList { incidents, problems, .. } = decode(&json)?;
    for problem in &problems {
        note(&escaped(problem));
    }
    if let Some(incident) = incidents.first() {
        return print(&json, output.json, |_| details(incident));
    }
    let Some(incident) = detected::find_by_id(connection, times, id).await? else {
        let list = FollowUp::new("incident list").in_same_range();
        return Err(Failure::usage(format!("no incident has this id; `{list}` shows the ids")));
    };
    json["detected"] = json!([incident]);
    let mut findings = FollowUp::new("findings --all").option("start", second(incident.since));
    if let Some(until) = incident.until {
        // The end of a range is exclusive, and is printed without its fraction.
        findings = findings.option("end", second(Time::new(until.timestamp().saturating_add(Duration::from_secs(1)))));
    }
    print(&json, output.json, |_| format!("{}\n{findings}\n", table(&[], std::slice::from_ref(&incident))))
}

fn table(tracked: &[TrackedIncident], detected: &[Incident]) -> String {
    if tracked.is_empty() && detected.is_empty() {
        return String::new();
    }
    let tracked = tracked.iter().map(|incident| {
        [
            incident.id.clone(),
            state(incident),
            incident.severity.clone(),
            second(incident.since),
            duration(incident.since, incident.until),
            title(incident.environment.as_deref(), &incident.title),
        ]
    });
    let detected = detected.iter().map(|incident| {
        [
            incident.id.clone(),
            detected::state(incident).to_owned(),
            incident.severity.clone(),
            second(incident.since),
            duration(incident.since, incident.until),
            title(incident.environment.as_deref(), &incident.title),
        ]
    });
    let header = ["id", "state", "severity", "start", "duration", "headline"];
    Table::new(tracked.chain(detected)).header(header).align_right([4]).fit(columns()).to_string()
}

fn title(environment: Option<&str>, headline: &str) -> String {
    environment.map_or_else(String::new, |name| format!("[{name}] ")) + &uncoloured(headline)
}

fn state(incident: &TrackedIncident) -> String {
    if incident.silence.is_some() { format!("{}, silenced", incident.state) } else { incident.state.clone() }
}

/// How long an incident has lasted, to the minute.
fn duration(since: Time, until: Option<Time>) -> String {
    let now = Timestamp(0).saturating_add(SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default());
    let end = until.map_or(now, |until| until.timestamp());
    let seconds = end.since(since.timestamp()).as_secs();
    match (seconds + 30) / 60 {
        _ if seconds < 60 => format!("{seconds}s"),
        minutes @ 0..60 => format!("{minutes}m"),
        minutes => format!("{}h{:02}m", minutes / 60, minutes % 60),
    }
}

fn details(incident: &TrackedIncident) -> String {
    let silence = incident.silence.as_ref();
    let mut rows = vec![
        ("state", state(incident)),
        ("severity", incident.severity.clone()),
        ("start", second(incident.since)),
        ("duration", duration(incident.since, incident.until)),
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
    format!("{}\n{facts}\n{timeline}", escaped(&title(incident.environment.as_deref(), &incident.title)))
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
