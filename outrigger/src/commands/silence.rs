//! `outrigger silence add`, `list` and `end`: an ordinary client of the collector's API for silences.

use crate::client::api::{ApiClient, decode};
use crate::client::connection::ConnectionArgs;
use crate::client::times::upcoming_timestamp;
use crate::failure::Failure;
use crate::output::response::JsonArgs;
use crate::output::times::second;
use crate::zone;
use api_types::silences::{AddedSilence, ShownSilence, SilenceList, SilencePeriod, SilenceSchedule};
use collector::Matcher;
use collector::client::Zone;
use serde_json::{Value, json};
use service::json::Time;

/// The subcommands of `outrigger silence`.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum SilenceCommand {
    /// Silence matching alerts for a limited time
    Add(AddArgs),
    /// List active and scheduled silences, including those created in Alertmanager
    List {
        #[command(flatten)]
        output: JsonArgs,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
    /// End a silence now, or cancel a scheduled or recurring one
    End {
        /// ID of the silence, as printed by `add` and `list`
        id: String,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
}

/// What to silence.
#[derive(Debug, clap::Args)]
#[command(mut_arg("tz", |tz| tz.help("Time zone of --days, --hours and of times, such as Asia/Seoul [default: this machine's] [env: OUTRIGGER_TZ]")))]
#[command(group = clap::ArgGroup::new("end").args(["duration", "until"]))]
#[command(group = clap::ArgGroup::new("when").required(true).multiple(true).args(["duration", "until", "days", "hours"]))]
pub(crate) struct AddArgs {
    /// An alert name, or label matchers that must all match: job=cart, job!=cart, 'job=~c.*', 'job!~c.*'
    #[arg(required = true)]
    matchers: Vec<String>,
    /// Start time of the silence, such as '2026-12-24 22:00' or 2026-12-24T13:00:00Z [default: now]
    #[arg(long, value_name = "TIME")]
    start: Option<String>,
    /// Duration of the silence, such as 30m, 4h or 2d; a recurring silence lasts a year by default
    #[arg(long = "for", value_name = "DURATION")]
    duration: Option<String>,
    /// End time of the silence, written like --start
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
    /// Repeat on these days of the week, such as sat,sun or mon-fri [default with --hours: every day]
    #[arg(long, value_name = "DAYS", value_delimiter = ',')]
    days: Vec<String>,
    /// Repeat during these hours, such as 22:00-06:00 [default with --days: all day]
    #[arg(long, value_name = "FROM-TO")]
    hours: Option<String>,
    /// Reason for the silence, shown to other users
    #[arg(long)]
    reason: String,
    /// Author of the silence; with authentication, the credential's name is used instead [default: $USER]
    #[arg(long, value_name = "NAME")]
    by: Option<String>,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger silence`
pub(crate) async fn run(command: SilenceCommand) -> Result<(), Failure> {
    match command {
        SilenceCommand::Add(args) => add(args).await,
        SilenceCommand::List { output, connection } => {
            let SilenceList::<Value> { silences } =
                decode(ApiClient::from_connection(&connection.resolve(), "/api/v1/silences")?.get("").await?)?;
            if silences.is_empty() {
                eprintln!("there are no silences");
            }
            let mut text = String::new();
            for silence in &silences {
                let line = if output.json { format!("{silence}\n") } else { described(decode(silence)?) };
                text.push_str(&line);
            }
            crate::terminal::print(&text)
        }
        SilenceCommand::End { id, connection } => {
            ApiClient::from_connection(&connection.resolve(), "/api/v1/silences/end")?
                .post(&json!({ "id": id }), "")
                .await?;
            crate::terminal::print("ended\n")
        }
    }
}

async fn add(args: AddArgs) -> Result<(), Failure> {
    // In the syntax of a search, it would be taken for the name of an alert and silence nothing.
    if let Some(term) = args.matchers.iter().find(|term| term.contains(':') && !term.contains(['=', '~'])) {
        let matcher = term.replacen(':', "=", 1);
        return Err(Failure::usage(format!(
            "write {matcher} to match a label, or alertname={term} for an alert of that name"
        )));
    }
    let zone = zone::chosen().unwrap_or_else(zone::local);
    let body = json!({
        "matchers": args.matchers.iter().map(|text| parse_matcher(text)).collect::<Vec<_>>(),
        "start": args.start.as_deref().map(|time| upcoming_timestamp(time, zone)).transpose()?.map(Time::new),
        "for": args.duration,
        "until": args.until.as_deref().map(|time| upcoming_timestamp(time, zone)).transpose()?.map(Time::new),
        "repeat": schedule(&args, zone)?,
        "reason": args.reason,
        "by": args.by.or_else(|| std::env::var("USER").ok()),
    });
    let client = ApiClient::from_connection(&args.connection.resolve(), "/api/v1/silences/add")?;
    let AddedSilence { id, until, period, alerts } = decode(client.post(&body, "").await?)?;
    let start = if period.is_active { String::new() } else { format!(" from {}", second(period.start)) };
    let repeats =
        if body["repeat"].is_null() { String::new() } else { format!(", repeating in {zone} until {}", second(until)) };
    eprintln!("silenced{start} until {}{repeats}; alerts that match now: {alerts}", second(period.end));
    crate::terminal::print(&format!("{}\n", text(&id)))
}

/// The field `repeat` of the request; `None` for a silence that does not recur.
fn schedule(args: &AddArgs, zone: Zone) -> Result<Option<Value>, Failure> {
    if args.days.is_empty() && args.hours.is_none() {
        return Ok(None);
    }
    let (from, to) = (args.hours.as_deref().unwrap_or("00:00-24:00").split_once('-'))
        .ok_or_else(|| Failure::usage("--hours needs a start and an end, such as 22:00-06:00".to_owned()))?;
    let days = if args.days.is_empty() { json!(["mon-sun"]) } else { json!(args.days) };
    Ok(Some(json!({ "days": days, "from": from, "to": to, "time_zone": zone.to_string() })))
}

/// The operators, each with whether it is a regular expression and whether it must match.
const OPERATORS: [(&str, bool, bool); 4] =
    [("=~", true, true), ("!~", true, false), ("!=", false, false), ("=", false, true)];

/// A text without an operator is the name of an alert. A value may be in double quotes.
fn parse_matcher(text: &str) -> Value {
    let positions = OPERATORS.iter().filter_map(|operator| Some((text.find(operator.0)?, operator)));
    let Some((index, (sign, is_regex, is_equal))) = positions.min_by_key(|(index, _)| *index) else {
        return json!({ "name": "alertname", "value": text });
    };
    let value = text[index + sign.len()..].trim();
    let value = serde_json::from_str::<String>(value).unwrap_or_else(|_| value.to_owned());
    json!({ "name": text[..index].trim(), "value": value, "isRegex": is_regex, "isEqual": is_equal })
}

fn described(silence: ShownSilence<Matcher>) -> String {
    let id = text(&silence.id);
    let times = described_times(&silence);
    let by = text(&silence.by);
    let reason = text(&silence.reason);
    let matchers: String = silence
        .matchers
        .iter()
        .map(|matcher| {
            let sign = OPERATORS
                .iter()
                .find(|(_, is_regex, is_equal)| matcher.is_regex == *is_regex && matcher.is_equal == *is_equal);
            format!(" {}{}{:?}", text(&matcher.name), sign.map_or("=", |operator| operator.0), text(&matcher.value))
        })
        .collect();
    let made_in = silence.made_in.map(|name| format!("  created in {}\n", text(&name)));
    let notes: String =
        silence.missing_in.iter().map(|name| format!("  not yet in {}\n", text(name))).chain(made_in).collect();
    format!("{id} {matchers}\n  {times}, by {by}: {reason}\n  alerts that match: {}\n{notes}", silence.alerts)
}

fn described_times(silence: &ShownSilence<Matcher>) -> String {
    let SilencePeriod { start, end, is_active } = &silence.period;
    let start = second(*start);
    let end = second(*end);
    let period = if *is_active { format!("until {end}") } else { format!("from {start} until {end}") };
    let Some(SilenceSchedule { days, from, to, time_zone }) = &silence.repeat else { return period };
    let schedule = text(&format!("{} {from}-{to} {time_zone}", days.join(",")));
    format!("every {schedule} until {}\n  {} {period}", second(silence.until), if *is_active { "now" } else { "next" })
}

/// Other people wrote these texts, so control characters do not reach the terminal.
fn text(value: &str) -> String {
    value.replace(char::is_control, " ")
}
