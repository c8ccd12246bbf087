//! `outrigger ingestion`: tries draft ingestion rules, shows what the active ones did, and ranks what takes the most space.

use crate::client::api::{ApiClient, decode};
use crate::client::connection::ConnectionArgs;
use crate::client::queries::get;
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::output::response::{JsonArgs, print};
use crate::output::rule_effects::effects_text;
use crate::output::table::Table;
use crate::plural::counted;
use crate::terminal::text::escaped;
use crate::terminal::{columns, note};
use api_types::ingestion::IngestPage;
use api_types::ingestion_rules::{FieldChange, RuleExample, RulesPreview, StorageUsage, UsageRow};
use indicatif::{HumanBytes, HumanCount};
use serde_json::json;
use std::path::PathBuf;

/// A subcommand of `outrigger ingestion`.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum IngestionCommand {
    /// Show what a file of ingestion rules would make of stored records, before and after; changes nothing
    Try(TryArgs),
    /// Show how many records each active rule has matched, dropped and failed on
    Rules {
        #[command(flatten)]
        output: JsonArgs,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
    /// Rank services and patterns by the space that they take
    Usage(UsageArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct TryArgs {
    /// The file of ingestion rules
    file: PathBuf,
    /// Try the rules only on the records that this query finds
    #[arg(long, short, default_value = "", hide_default_value = true, allow_hyphen_values = true)]
    query: String,
    #[command(flatten)]
    times: TimesArgs,
    /// Maximum number of examples, up to 100
    #[arg(short = 'n', long, default_value_t = 3)]
    limit: usize,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct UsageArgs {
    #[command(flatten)]
    times: TimesArgs,
    /// Maximum number of services and of patterns, up to 100
    #[arg(short = 'n', long, default_value_t = 10)]
    limit: usize,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger ingestion`
pub(crate) async fn run(command: IngestionCommand) -> Result<(), Failure> {
    match command {
        IngestionCommand::Try(args) => try_rules(args).await,
        IngestionCommand::Rules { output, connection } => show_rules(&connection, output).await,
        IngestionCommand::Usage(args) => show_usage(args).await,
    }
}

async fn try_rules(args: TryArgs) -> Result<(), Failure> {
    collector::read_ingestion_rules(&args.file).map_err(|error| Failure::invalid(error.to_string()))?;
    let rules = std::fs::read_to_string(&args.file)
        .map_err(|error| Failure::usage(format!("cannot read {}: {error}", args.file.display())))?;
    let mut body = json!({ "rules": rules, "q": args.query, "limit": args.limit });
    for (name, value) in args.times.parameters() {
        body[name] = value.into();
    }
    let client = ApiClient::from_connection(&args.connection.resolve(), "/api/v1/ingest/preview")?;
    let json = client.post(&body, &args.query).await?;
    let preview: RulesPreview = decode(&json)?;
    print(&json, args.output.json, |_| preview_text(&preview))?;
    if preview.rules.is_empty() {
        note("the file has no rule for this tenant");
    } else if preview.matched == 0 {
        note("no query of a rule finds a stored record in this time range; check the queries, or raise --since");
    }
    Ok(())
}

fn preview_text(preview: &RulesPreview) -> String {
    let examples: String = preview.examples.iter().map(example_text).collect();
    let matched = counted(HumanCount(preview.matched), "matching record");
    format!("{examples}Tried on {} of {matched}. Nothing was changed.\n{}", preview.tried, effects_text(&preview.rules))
}

/// A record in the manner of a diff.
fn example_text(example: &RuleExample) -> String {
    let mut rows = Vec::new();
    for FieldChange { name, before, after } in &example.fields {
        let sides = if before == after { vec![(' ', before)] } else { vec![('-', before), ('+', after)] };
        rows.extend(sides.into_iter().filter_map(|(mark, value)| Some([format!("{mark} {name}"), value.clone()?])));
    }
    let dropped = example.dropped_by.iter().map(|rule| format!("dropped by {rule}"));
    let failed = example.problems.iter().map(|problem| format!("left unchanged by {problem}"));
    let notes: String = failed.chain(dropped).map(|text| format!("! {}\n", escaped(&text))).collect();
    format!("{}{notes}\n", Table::new(rows).fit(columns()))
}

async fn show_rules(connection: &ConnectionArgs, output: JsonArgs) -> Result<(), Failure> {
    let page: IngestPage = decode(&get(&connection.resolve(), "/api/v1/ingest", &[], "").await?)?;
    let mut effects = Vec::new();
    for account in page.accounts {
        for mut effect in account.rules {
            if account.tenant != "default" {
                effect.name = format!("{} ({})", effect.name, account.tenant);
            }
            effects.push(effect);
        }
    }
    if output.json {
        print(&json!({ "rules": effects, "error": page.rules_error }), true, |_| String::new())?;
    } else if effects.is_empty() {
        note(
            "no rule applies to what this collector has received; save one on the Ingestion page, or set collector.ingestion_rules",
        );
    } else {
        crate::terminal::print(&effects_text(&effects))?;
    }
    match page.rules_error {
        Some(error) => Err(Failure::invalid(format!(
            "the file cannot be loaded, and the old rules stay in effect: {}",
            escaped(&error)
        ))),
        None => Ok(()),
    }
}

async fn show_usage(args: UsageArgs) -> Result<(), Failure> {
    let mut parameters = args.times.parameters();
    parameters.push(("limit", args.limit.to_string()));
    let json = get(&args.connection.resolve(), "/api/v1/ingest/usage", &parameters, "").await?;
    let usage: StorageUsage = decode(&json)?;
    print(&json, args.output.json, |_| {
        [&usage.services, &usage.patterns].map(|rows| usage_table(rows, usage.bytes)).join("\n")
    })?;
    note(if usage.services.is_empty() {
        "no logs or spans in this time range"
    } else {
        "all figures are estimates from a sample"
    });
    Ok(())
}

fn usage_table(rows: &[UsageRow], total_bytes: u64) -> String {
    let Some(first) = rows.first() else { return String::new() };
    let names =
        ["size", "share", "records", "signal", "service"].into_iter().chain(first.pattern.as_ref().map(|_| "pattern"));
    let rows = rows.iter().map(|row| {
        let share = format!("{}%", 100 * row.bytes / total_bytes.max(1));
        let cells = [
            HumanBytes(row.bytes).to_string(),
            share,
            HumanCount(row.records).to_string(),
            row.signal.clone(),
            row.service.clone(),
        ];
        cells.into_iter().chain(row.pattern.clone())
    });
    Table::new(rows).header(names).align_right(0..3).fit(columns()).to_string()
}
