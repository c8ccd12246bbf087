//! `outrigger statements`: lists database statements by their total time, or shows one with its callers.

use crate::client::api::{LIMIT_MAX, decode};
use crate::client::connection::ConnectionArgs;
use crate::client::queries::get;
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::response::{JsonArgs, print};
use crate::output::table::Table;
use crate::output::values::{SHOWN_ID_LENGTH, duration};
use crate::terminal::text::escaped;
use crate::terminal::{columns, note};
use api_types::statements::{Statement, Statements};

/// The options of `outrigger statements`.
#[derive(Debug, clap::Args)]
pub(crate) struct StatementsArgs {
    /// Show the statement with this id, with its callers
    id: Option<String>,
    /// Show only the statements that this service ran
    #[arg(long)]
    service: Option<String>,
    /// Show only the statements at this database, such as postgresql/shop
    #[arg(long)]
    database: Option<String>,
    #[command(flatten)]
    times: TimesArgs,
    /// Maximum number of statements, up to 500
    #[arg(short = 'n', long, default_value_t = 20)]
    limit: usize,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger statements`
pub(crate) async fn run(args: StatementsArgs) -> Result<(), Failure> {
    let mut parameters = args.times.parameters();
    parameters.push(("limit", args.id.as_ref().map_or(args.limit, |_| LIMIT_MAX).to_string()));
    parameters.extend(args.service.map(|service| ("service", service)));
    parameters.extend(args.database.map(|database| ("database", database)));
    let json = get(&args.connection.resolve(), "/api/v1/statements", &parameters, "").await?;
    let Statements { statements, total, is_sampled, .. } = decode(&json)?;
    if let Some(id) = &args.id {
        let list = FollowUp::new("statements").in_same_range();
        let message = format!("no statement with the id {id:?} in this time range; list them with `{list}`");
        let statement =
            statements.iter().find(|statement| statement.id.starts_with(id)).ok_or_else(|| Failure::usage(message))?;
        if args.output.json {
            return print(&serde_json::json!(statement), true, |_| String::new());
        }
        return print(&json, false, |_| details(statement, if is_sampled { "sampled requests" } else { "requests" }));
    }
    print(&json, args.output.json, |_| table(&statements))?;
    if statements.is_empty() {
        note("no database statements in this time range; spans need the attribute db.query.text or db.statement");
    } else if total > statements.len() {
        note(&format!("showing {} of {total} statements; raise --limit to see more", statements.len()));
    }
    Ok(())
}

fn table(statements: &[Statement]) -> String {
    if statements.is_empty() {
        return String::new();
    }
    let rows = statements.iter().map(|statement| {
        let most = statement
            .callers
            .iter()
            .map(|caller| caller.calls_p50)
            .max()
            .map_or_else(|| "-".to_owned(), |calls| calls.to_string());
        [
            statement.id.chars().take(SHOWN_ID_LENGTH).collect(),
            duration(i64::try_from(statement.total_nano).ok()),
            statement.calls.to_string(),
            duration(statement.p95_nano),
            statement.errors.to_string(),
            if statement.is_n_plus_one { format!("N+1 {most}") } else { most },
            statement.database.to_string(),
            statement.text.to_string(),
        ]
    });
    let header = ["id", "total", "calls", "p95", "errors", "per request", "database", "statement"];
    Table::new(rows).header(header).align_right(1..6).fit(columns()).to_string()
}

fn details(statement: &Statement, requests: &str) -> String {
    let total = duration(i64::try_from(statement.total_nano).ok());
    let p95 = duration(statement.p95_nano);
    let services: Vec<&str> = statement.services.iter().map(|caller| &*caller.service).collect();
    let facts = [
        ("database", statement.database.to_string()),
        ("services", services.join(", ")),
        ("calls", format!("{} ({} failed)", statement.calls, statement.errors)),
        ("time", format!("{total} in total, p50 {}, p95 {p95}", duration(statement.p50_nano))),
    ];
    let mut text = format!(
        "{}\n{}\n",
        escaped(&statement.text),
        Table::new(facts.iter().map(|(name, value)| [*name, value])).indent(2)
    );
    let callers = statement.callers.iter().map(|caller| {
        let count = caller.requests.to_string();
        let p50 = caller.calls_p50.to_string();
        let p90 = caller.calls_p90.to_string();
        let mark = if caller.is_n_plus_one { "N+1" } else { "" };
        [caller.service.to_string(), caller.operation.to_string(), count, p50, p90, mark.to_owned()]
    });
    if !statement.callers.is_empty() {
        let header = ["service", "operation", requests, "calls at p50", "at p90", ""];
        text += &format!("{}\n", Table::new(callers).header(header).align_right(2..5));
    }
    if statement.has_more_callers {
        text += "more operations run it; to see those of one service, use --service\n";
    }
    text.extend(statement.trace_id.iter().map(|id| format!("{}\n", FollowUp::new("trace").argument(id))));
    format!("{text}{}\n", FollowUp::new("traces").in_same_range().argument(&statement.q))
}
