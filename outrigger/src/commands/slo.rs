//! `outrigger slo list`, `add`, `remove` and `rules`: a client of the collector's API for service level objectives.

use crate::client::api::{ApiClient, decode};
use crate::client::connection::{Connection, ConnectionArgs};
use crate::client::queries::get;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::response::JsonArgs;
use crate::output::table::Table;
use crate::output::times::second;
use crate::terminal::text::escaped;
use crate::terminal::{columns, note};
use api_types::slos::{SloList, SloName, SloRules, SloState, SloStatus};
use serde_json::json;

/// Requests for the list while the server is still counting. Each one continues the count for a few seconds.
const LIST_ATTEMPTS_MAX: usize = 20;

/// The subcommands of `outrigger slo`.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum SloCommand {
    /// List SLOs with their error budgets over 30 days, the worst first
    List {
        /// Show only the SLOs of this service
        #[arg(long)]
        service: Option<String>,
        #[command(flatten)]
        output: JsonArgs,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
    /// Set an availability or latency objective for a service
    Add(AddArgs),
    /// Remove a saved SLO, and resolve its alerts
    Remove {
        /// Name of the SLO, as printed by `add` and `list`
        name: String,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
    /// Print the recording and alerting rules of SLOs as a Prometheus rule file
    Rules {
        /// Name of one SLO [default: all]
        name: Option<String>,
        #[command(flatten)]
        connection: ConnectionArgs,
    },
}

/// The SLO to save.
#[derive(Debug, clap::Args)]
pub(crate) struct AddArgs {
    /// Name of the service
    service: String,
    /// Share of requests that must be good, in percent, such as 99.9
    #[arg(value_parser = parse_percent)]
    objective: f64,
    /// Count only the requests with this span name
    #[arg(long)]
    route: Option<String>,
    /// Count a request as bad if it takes longer than this, instead of if it fails
    #[arg(long, value_name = "DURATION")]
    latency: Option<String>,
    /// Name of the SLO [default: derived from the other options]
    #[arg(long)]
    name: Option<String>,
    /// Replace a saved SLO of the same name
    #[arg(long)]
    replace: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger slo`
pub(crate) async fn run(command: SloCommand) -> Result<(), Failure> {
    match command {
        SloCommand::List { service, output, connection } => list(&connection.resolve(), service, output.json).await,
        SloCommand::Add(args) => add(args).await,
        SloCommand::Remove { name, connection } => {
            let client = ApiClient::from_connection(&connection.resolve(), "/api/v1/slos/remove")?;
            client.post(&json!({ "name": name }), "").await?;
            crate::terminal::print("removed\n")
        }
        SloCommand::Rules { name, connection } => {
            let parameters = Vec::from_iter(name.map(|name| ("name", name)));
            let SloRules { yaml } = decode(get(&connection.resolve(), "/api/v1/slos/rules", &parameters, "").await?)?;
            crate::terminal::print(&yaml)
        }
    }
}

fn parse_percent(text: &str) -> Result<f64, &'static str> {
    let percent = text.trim_end_matches('%').parse::<f64>().ok().filter(|percent| percent.is_finite());
    percent.ok_or("expected a percentage, such as 99.9")
}

async fn add(args: AddArgs) -> Result<(), Failure> {
    let connection = args.connection.resolve();
    let body = json!({
        "service": args.service, "objective": args.objective, "route": args.route, "latency": args.latency,
        "environment": connection.environment, "name": args.name, "replace": args.replace,
    });
    let SloName { name } = decode(ApiClient::from_connection(&connection, "/api/v1/slos/add")?.post(&body, "").await?)?;
    crate::terminal::print(&format!("{}\n", escaped(&name)))?;
    // The SLO is saved, so a caller that may not query just gets no hint.
    let Ok(response) = get(&connection, "/api/v1/slos", &[("service", args.service)], "").await else { return Ok(()) };
    let SloList { slos, .. } = decode(&response)?;
    if slos.iter().any(|slo| slo.name == name && slo.state == SloState::NoRequests) {
        let list = FollowUp::new("services");
        note(&format!("no request matches this SLO yet; check the service and the route against `{list}`"));
    }
    Ok(())
}

async fn list(connection: &Connection, service: Option<String>, is_json: bool) -> Result<(), Failure> {
    let parameters = Vec::from_iter(service.map(|service| ("service", service)));
    let mut attempts = 0;
    let (response, SloList { slos, problems, .. }) = loop {
        let response = get(connection, "/api/v1/slos", &parameters, "").await?;
        let list: SloList = decode(&response)?;
        attempts += 1;
        if attempts == LIST_ATTEMPTS_MAX || !list.slos.iter().any(|slo| slo.is_counting) {
            break (response, list);
        }
    };
    crate::output::response::print(&response, is_json, |_| table(&slos))?;
    if slos.is_empty() {
        let add = FollowUp::new("slo add").argument("SERVICE").argument("99.9");
        note(&format!("there are no SLOs; add one with `{add}`"));
    }
    for problem in problems {
        note(&escaped(&problem));
    }
    for slo in &slos {
        if let Some(error) = &slo.error {
            note(&escaped(&format!("{}: {error}", slo.name)));
        }
    }
    Ok(())
}

fn table(slos: &[SloStatus]) -> String {
    if slos.is_empty() {
        return String::new();
    }
    let header = ["name", "objective", "achieved", "budget left", "burn rate", "state", "period"];
    Table::new(slos.iter().map(row)).header(header).align_right(1..5).fit(columns()).to_string()
}

fn row(slo: &SloStatus) -> [String; 7] {
    let state = match slo.state {
        SloState::FastBurn => "fast burn",
        SloState::SlowBurn => "slow burn",
        SloState::Exhausted => "exhausted",
        SloState::Unknown if slo.is_counting => "counting",
        SloState::Unknown => "unknown",
        SloState::Ok => "ok",
        SloState::NoRequests => "no requests",
    };
    let [achieved, remaining, period] = match &slo.budget {
        Some(budget) => [
            // Rounded down, so that a missed objective never looks met.
            format!("{:.4}%", (budget.achieved * 1e4 + 1e-6).floor() / 1e4),
            format!("{:.1}%", budget.remaining),
            if budget.is_partial { format!("only since {}", second(budget.since)) } else { "30 days".to_owned() },
        ],
        None => ["-", "-", "-"].map(str::to_owned),
    };
    let burn_rate = slo.burn_rate.map_or("-".to_owned(), |rate| format!("{rate:.1}x"));
    [slo.name.clone(), format!("{}%", slo.objective), achieved, remaining, burn_rate, state.to_owned(), period]
}
