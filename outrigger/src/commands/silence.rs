//! `outrigger silence add`, `list` and `end`: an ordinary client of the collector's API for silences.

use crate::client::api::{ApiClient, decode};
use crate::client::connection::ConnectionArgs;
use crate::failure::Failure;
use api_types::silences::{AddedSilence, ShownSilence, SilenceList};
use collector::Matcher;
use serde_json::{Value, json};

/// The subcommands of `outrigger silence`.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum SilenceCommand {
    /// Silence matching alerts for a limited time
    ///
    /// Example: outrigger silence add DiskFull instance=db-1 --for 4h --reason 'new disk tomorrow'
    Add(AddArgs),
    /// List unexpired silences, including those created in Alertmanager
    List {
        /// Print one JSON object for each silence
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
    /// End a silence now
    End {
        /// ID of the silence, as printed by `add` and `list`
        id: String,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
}

/// What to silence.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("end").required(true).args(["duration", "until"]))]
pub(crate) struct AddArgs {
    /// An alert name, or label matchers that must all match: job=cart, job!=cart, 'job=~c.*', 'job!~c.*'
    #[arg(required = true)]
    matchers: Vec<String>,
    /// Duration of the silence, such as 30m, 4h or 2d
    #[arg(long = "for", value_name = "DURATION")]
    duration: Option<String>,
    /// End time of the silence, such as 2026-12-24T18:00:00Z
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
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
        SilenceCommand::Add(AddArgs { matchers, duration, until, reason, by, connection }) => {
            let matchers: Vec<Value> = matchers.iter().map(|text| parse_matcher(text)).collect();
            let by = by.or_else(|| std::env::var("USER").ok());
            let body = json!({ "matchers": matchers, "for": duration, "until": until, "reason": reason, "by": by });
            let added: AddedSilence = ApiClient::from_connection(&connection.resolve(), "/api/v1/silences/add")?
                .post(&body, "")
                .await
                .and_then(decode)?;
            eprintln!("silenced until {}; alerts that match now: {}", added.until, added.alerts);
            crate::terminal::print(&format!("{}\n", text(&added.id)))
        }
        SilenceCommand::List { json, connection } => {
            let SilenceList::<Value> { silences } =
                decode(ApiClient::from_connection(&connection.resolve(), "/api/v1/silences")?.get("").await?)?;
            if silences.is_empty() {
                eprintln!("there are no silences");
            }
            let mut text = String::new();
            for silence in &silences {
                let line = if json { format!("{silence}\n") } else { described(decode(silence)?) };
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
    let until = silence.until;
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
    format!("{id} {matchers}\n  until {until}, by {by}: {reason}\n  alerts that match: {}\n{notes}", silence.alerts)
}

/// Other people wrote these texts, so control characters do not reach the terminal.
fn text(value: &str) -> String {
    value.replace(char::is_control, " ")
}
