//! `outrigger exceptions`: lists the groups of exceptions, or shows one with its stack trace.

use crate::client::api::{LIMIT_MAX, decode};
use crate::client::connection::ConnectionArgs;
use crate::client::queries::get;
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::output::response::print;
use crate::output::table::Table;
use crate::output::values::{SHOWN_ID_LENGTH, quoted, second};
use crate::terminal::text::escaped;
use crate::terminal::{columns, note};
use api_types::exceptions::{ExceptionGroup, Exceptions};

/// The options of `outrigger exceptions`.
#[derive(Debug, clap::Args)]
pub(crate) struct ExceptionsArgs {
    /// Show the group with this id, with an example and its stack trace
    id: Option<String>,
    /// Show only the exceptions of this service
    #[arg(long)]
    service: Option<String>,
    #[command(flatten)]
    times: TimesArgs,
    /// Maximum number of groups, up to 500
    #[arg(short = 'n', long, default_value_t = 20)]
    limit: usize,
    /// Print the response as JSON
    #[arg(long, conflicts_with = "id")]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger exceptions`
pub(crate) async fn run(args: ExceptionsArgs) -> Result<(), Failure> {
    let mut parameters = args.times.parameters();
    parameters.push(("limit", args.id.as_ref().map_or(args.limit, |_| LIMIT_MAX).to_string()));
    parameters.extend(args.service.map(|service| ("service", service)));
    let json = get(&args.connection.resolve(), "/api/v1/exceptions", &parameters, "").await?;
    let Exceptions { groups, total, .. } = decode(&json)?;
    if let Some(id) = &args.id {
        let message =
            format!("no exception with the id {id:?} in this time range; list them with `outrigger exceptions`");
        let group = groups.iter().find(|group| group.id.starts_with(id)).ok_or_else(|| Failure::usage(message))?;
        return print(&json, false, |_| details(group));
    }
    print(&json, args.json, |_| table(&groups))?;
    if groups.is_empty() {
        note("no exceptions in this time range");
    } else if total > groups.len() {
        note(&format!("showing {} of {total} groups; raise --limit to see more", groups.len()));
    }
    Ok(())
}

fn table(groups: &[ExceptionGroup]) -> String {
    if groups.is_empty() {
        return String::new();
    }
    let rows = groups.iter().map(|group| {
        let title = format!("{}{}", if group.is_new { "new: " } else { "" }, group.title);
        let id = group.id.chars().take(SHOWN_ID_LENGTH).collect();
        [id, group.count.to_string(), second(group.last_seen), group.service.to_string(), title]
    });
    Table::new(rows)
        .header(["id", "count", "last seen", "service", "exception"])
        .align_right([1])
        .fit(columns())
        .to_string()
}

fn details(group: &ExceptionGroup) -> String {
    let example = &group.example;
    let mut rows = vec![
        ("service", group.service.to_string()),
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
    let searches =
        searches.into_iter().filter_map(|(name, query)| Some(format!("{name} {}", quoted(&escaped(query.as_ref()?)))));
    let commands = example.trace_id.iter().map(|id| format!("trace {}", escaped(id))).chain(searches);
    commands.fold(text + "\n", |text, command| format!("{text}outrigger {command}\n"))
}
