//! `outrigger exceptions`: lists the groups of exceptions, shows one with its stack trace, or resolves or ignores it.

use crate::client::api::{ApiClient, LIMIT_MAX, decode};
use crate::client::connection::ConnectionArgs;
use crate::client::queries::get;
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::response::{JsonArgs, print};
use crate::output::table::Table;
use crate::output::times::second;
use crate::output::values::SHOWN_ID_LENGTH;
use crate::terminal::text::escaped;
use crate::terminal::{columns, note};
use api_types::exceptions::{ExceptionDecision, ExceptionGroup, Exceptions};
use serde_json::json;

const PATH: &str = "/api/v1/exceptions";

/// The options of `outrigger exceptions`.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("decision").args(["resolve", "ignore", "reopen"]).requires("id"))]
pub(crate) struct ExceptionsArgs {
    /// Show the group with this id, with an example and its stack trace
    id: Option<String>,
    /// Show only the exceptions of this service
    #[arg(long)]
    service: Option<String>,
    /// Show only the groups that have all of these words in their type, message or stack trace
    #[arg(long, value_name = "WORDS", conflicts_with = "id")]
    find: Option<String>,
    /// Show only the groups in this state
    #[arg(long, default_value = "unresolved", value_parser = ["unresolved", "returned", "resolved", "ignored", "all"])]
    state: String,
    /// Mark the group as resolved: its next occurrence opens an incident
    #[arg(long)]
    resolve: bool,
    /// With --resolve: the fix is not deployed yet, so the versions that have thrown it may still do so
    #[arg(long, requires = "resolve")]
    next_version: bool,
    /// Ignore the group: hide it from the list, and make no finding of it
    #[arg(long)]
    ignore: bool,
    /// With --ignore: for how long, such as 7d [default: for ever]
    #[arg(long = "for", value_name = "DURATION", requires = "ignore")]
    duration: Option<String>,
    /// Undo --resolve or --ignore
    #[arg(long)]
    reopen: bool,
    #[command(flatten)]
    times: TimesArgs,
    /// Maximum number of groups, up to 500
    #[arg(short = 'n', long, default_value_t = 20)]
    limit: usize,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger exceptions`
pub(crate) async fn run(args: ExceptionsArgs) -> Result<(), Failure> {
    let mut parameters = args.times.parameters();
    parameters.extend(args.service.clone().map(|service| ("service", service)));
    match &args.id {
        Some(id) => run_for_group(&args, id, parameters).await,
        None => list(&args, parameters).await,
    }
}

async fn list(args: &ExceptionsArgs, mut parameters: Vec<(&str, String)>) -> Result<(), Failure> {
    parameters.push(("limit", args.limit.to_string()));
    parameters.extend(args.find.clone().map(|words| ("find", words)));
    if args.state != "all" {
        parameters.push(("state", args.state.clone()));
    }
    let json = get(&args.connection.resolve(), PATH, &parameters, "").await?;
    let Exceptions { groups, total, counts, absent, problem, .. } = decode(&json)?;
    print(&json, args.output.json, |_| table(&groups, &absent))?;
    if let Some(problem) = problem {
        note(&escaped(&problem));
    }
    let hidden = if args.state == "unresolved" { counts.resolved + counts.ignored } else { 0 };
    if total > groups.len() {
        note(&format!("showing {} of {total} groups; raise --limit to see more", groups.len()));
    } else if hidden > 0 {
        note(&format!("{hidden} resolved or ignored; --state all shows them"));
    } else if groups.is_empty() && absent.is_empty() {
        note("no exceptions in this time range");
    }
    Ok(())
}

/// Shows or changes the group whose id begins with `id`.
async fn run_for_group(args: &ExceptionsArgs, id: &str, mut parameters: Vec<(&str, String)>) -> Result<(), Failure> {
    if args.reopen {
        return reopen(args, id, &parameters).await;
    }
    parameters.push(("limit", LIMIT_MAX.to_string()));
    parameters.push(("find", id.to_owned()));
    let json = get(&args.connection.resolve(), PATH, &parameters, "").await?;
    let Exceptions { groups, .. } = decode(&json)?;
    let group = only_match(groups.iter().filter(|group| group.id.starts_with(id)).collect(), id)?;
    let by = std::env::var("USER").ok();
    let mut body = json!({ "id": group.id, "service": group.service, "title": group.title, "by": by });
    if args.next_version {
        if group.versions.is_empty() {
            return Err(Failure::usage(
                "the service sends no service.version; resolve without --next-version".to_owned(),
            ));
        }
        body["old_versions"] = json!(group.versions);
    }
    if let Some(duration) = &args.duration {
        body["for"] = json!(duration);
    }
    let (action, done) = match (args.resolve, args.ignore) {
        (true, _) => ("resolve", "resolved"),
        (_, true) => ("ignore", "ignored"),
        (false, false) if args.output.json => return print(&json!(group), true, |_| String::new()),
        (false, false) => return print(&json, false, |_| details(group)),
    };
    ApiClient::from_connection(&args.connection.resolve(), &format!("{PATH}/{action}"))?.post(&body, "").await?;
    crate::terminal::print(&format!("{done} {}\n", escaped(&group.title)))
}

/// Withdraws the decision about a group, which need not have occurred in the range.
async fn reopen(args: &ExceptionsArgs, id: &str, parameters: &[(&str, String)]) -> Result<(), Failure> {
    let connection = args.connection.resolve();
    let mut decisions = Vec::new();
    for state in ["returned", "resolved", "ignored"] {
        let parameters = [parameters, &[("state", state.to_owned()), ("limit", LIMIT_MAX.to_string())]].concat();
        let Exceptions { groups, absent, .. } = decode(get(&connection, PATH, &parameters, "").await?)?;
        decisions.extend(groups.into_iter().filter_map(|group| group.decision).chain(absent));
    }
    decisions.retain(|decision| decision.id.starts_with(id));
    if decisions.is_empty() {
        return Err(Failure::usage(format!("no resolved or ignored exception has the id {id:?}")));
    }
    let decision = only_match(decisions, id)?;
    ApiClient::from_connection(&connection, &format!("{PATH}/reopen"))?.post(&json!({ "id": decision.id }), "").await?;
    crate::terminal::print(&format!("reopened {}\n", escaped(&decision.title)))
}

fn only_match<T>(mut matches: Vec<T>, id: &str) -> Result<T, Failure> {
    if matches.len() > 1 {
        return Err(Failure::usage(format!("several exceptions have an id that begins with {id:?}; give more digits")));
    }
    let list = FollowUp::new("exceptions").in_same_range();
    let message = format!("no exception with the id {id:?} in this time range; list them with `{list}`");
    matches.pop().ok_or_else(|| Failure::usage(message))
}

fn table(groups: &[ExceptionGroup], absent: &[ExceptionDecision]) -> String {
    if groups.is_empty() && absent.is_empty() {
        return String::new();
    }
    let short = |id: &str| id.chars().take(SHOWN_ID_LENGTH).collect();
    let mut rows = Vec::new();
    for group in groups {
        let title = match &group.decision {
            Some(decision) => format!("{}: {}", decision.state, group.title),
            None if group.is_new => format!("new: {}", group.title),
            None => group.title.clone(),
        };
        rows.push([
            short(&group.id),
            group.count.to_string(),
            second(group.last_seen),
            group.service.to_string(),
            title,
        ]);
    }
    for decision in absent {
        let title = format!("{}: {}", decision.state, decision.title);
        rows.push([short(&decision.id), "0".to_owned(), "-".to_owned(), decision.service.clone(), title]);
    }
    Table::new(rows)
        .header(["id", "count", "last seen", "service", "exception"])
        .align_right([1])
        .fit(columns())
        .to_string()
}

fn describe(decision: &ExceptionDecision) -> String {
    let mut text = match decision.state.as_str() {
        "returned" => "returned after it was resolved".to_owned(),
        state => state.to_owned(),
    };
    text += &format!(" at {}", second(decision.time));
    if !decision.by.is_empty() {
        text += &format!(" by {}", decision.by);
    }
    if !decision.old_versions.is_empty() {
        text += &format!(", except in {}", decision.old_versions.join(", "));
    }
    if let Some(until) = decision.until {
        text += &format!(", until {}", second(until));
    }
    text
}

fn details(group: &ExceptionGroup) -> String {
    let example = &group.example;
    let mut rows = vec![
        ("service", group.service.to_string()),
        ("state", group.decision.as_ref().map(describe).unwrap_or_default()),
        ("count", group.count.to_string()),
        ("first seen", second(group.first_seen) + if group.is_new { " (new)" } else { "" }),
        ("last seen", second(group.last_seen)),
        ("versions", group.versions.join(", ")),
        ("message", example.message.to_string()),
    ];
    rows.retain(|(_, value)| !value.is_empty());
    let mut text = format!(
        "{}\n{}\n",
        escaped(&group.title),
        Table::new(rows.iter().map(|(name, value)| [*name, value])).indent(2)
    );
    for (number, line) in example.stack_trace.lines().enumerate() {
        let is_thrown_here = group.frame.as_ref().is_some_and(|frame| frame.stack_line == number);
        text += &format!("{} {}\n", if is_thrown_here { '>' } else { ' ' }, escaped(&line.replace('\t', "    ")));
    }
    let searches = [("logs", &group.q_logs), ("traces", &group.q_spans)];
    let searches = searches
        .into_iter()
        .filter_map(|(name, query)| Some(FollowUp::new(name).in_same_range().argument(query.as_ref()?)));
    let commands = example.trace_id.iter().map(|id| FollowUp::new("trace").argument(id)).chain(searches);
    commands.fold(text + "\n", |text, command| format!("{text}{command}\n"))
}
