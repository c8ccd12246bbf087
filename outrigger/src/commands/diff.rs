//! `outrigger diff`: shows what changed between two versions of a service, two times, or two collectors.

use crate::client::api::{ApiClient, decode};
use crate::client::connection::{Connection, ConnectionArgs};
use crate::client::queries::get;
use crate::client::times::{TimesArgs, moment};
use crate::failure::Failure;
use crate::output::report::{Format, Report};
use crate::output::response::{JsonArgs, incomplete_text, print};
use crate::terminal::text::escaped;
use api_types::completeness::MISSING;
use api_types::gate::{Diff, DiffSides, Side, SideResponse, SideStats};
use serde_json::{Value, json};
use std::path::PathBuf;

/// Show what changed in a service: outrigger diff checkout 2.14.0 --against 2.13.4
#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("old").required(true).multiple(true)))]
pub(crate) struct DiffArgs {
    /// Service name
    service: String,
    /// Version to examine [default: all versions]
    version: Option<String>,
    #[command(flatten)]
    times: TimesArgs,
    /// Baseline: a version, or the URL of another collector. Repeat the flag to give both
    #[arg(long, group = "old", value_name = "VERSION|URL")]
    against: Vec<String>,
    /// Start of the baseline's time range, if different: RFC 3339 or -25h
    #[arg(long, group = "old", allow_hyphen_values = true, value_name = "TIME", requires = "against_end")]
    against_start: Option<String>,
    /// End of the baseline's time range
    #[arg(long, allow_hyphen_values = true, value_name = "TIME", requires = "against_start")]
    against_end: Option<String>,
    /// File with the token for the other collector; the token from --token-file is never sent there
    #[arg(long, value_name = "FILE")]
    against_token_file: Option<PathBuf>,
    /// Tenant on the other collector
    #[arg(long, value_name = "NAME")]
    against_tenant: Option<String>,
    /// Attribute that holds the version [default: service.version]
    #[arg(long, value_name = "KEY")]
    field: Option<String>,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger diff`
pub(crate) async fn run(args: DiffArgs) -> Result<(), Failure> {
    let (urls, versions): (Vec<&String>, Vec<&String>) = args.against.iter().partition(|text| text.contains("://"));
    if urls.len() > 1 || versions.len() > 1 {
        return Err(Failure::usage("--against takes at most one version and one URL".to_owned()));
    }
    let new_connection = args.connection.resolve();
    let token_file = args.against_token_file.clone();
    let tenant = args.against_tenant.clone();
    let old_connection = match urls.first() {
        Some(url) => {
            Connection { url: (*url).clone(), token_file, tenant, typed_for_tls: None, ..new_connection.clone() }
        }
        None if token_file.is_none() && tenant.is_none() => new_connection.clone(),
        None => {
            return Err(Failure::usage("--against-token-file and --against-tenant require --against URL".to_owned()));
        }
    };
    let old_times = match args.against_start.clone().zip(args.against_end.clone()) {
        Some((start, end)) => vec![("start", moment(&start)), ("end", moment(&end))],
        None => args.times.parameters(),
    };
    let new = fetch_side(&args, &new_connection, args.version.as_ref(), args.times.parameters()).await?;
    let old = fetch_side(&args, &old_connection, versions.first().copied(), old_times).await?;
    let stats = json!(DiffSides { new: new.stats, old: old.stats });
    let mut json = ApiClient::from_connection(&new_connection, "/api/v1/diff")?.post(&stats, "").await?;
    let diff: Diff = decode(&json)?;
    let summary = match diff.changes.len() {
        0 => "no significant changes".to_owned(),
        1 => "1 change".to_owned(),
        count => format!("{count} changes"),
    };
    let report = Report::from_diff(
        &diff,
        format!("{}: {summary}", escaped(&args.service)),
        [(&new.side, &new_connection), (&old.side, &old_connection)],
    );
    if let Some(fields) = json.as_object_mut() {
        fields.extend([("new".to_owned(), new.json), ("old".to_owned(), old.json)]);
    }
    print(&json, args.output.json, |_| report.shown(Format::Text))
}

struct FetchedSide {
    side: Side,
    stats: SideStats,
    /// The response as `--json` prints it.
    json: Value,
}

/// Fetches the statistics of one side. An empty or incomplete side is refused, since everything would seem to have changed.
async fn fetch_side(
    args: &DiffArgs,
    connection: &Connection,
    version: Option<&String>,
    mut parameters: Vec<(&'static str, String)>,
) -> Result<FetchedSide, Failure> {
    let given = [("service", Some(&args.service)), ("version", version), ("field", args.field.as_ref())];
    parameters.extend(given.into_iter().filter_map(|(name, value)| Some((name, value?.clone()))));
    let mut json = get(connection, "/api/v1/diff/side", &parameters, "").await?;
    let SideResponse { range, observations, stats, effort } = decode(&json)?;
    let query = escaped(&stats.q);
    let cut_short = effort.cut_short.reason();
    let url = service::secret::shown(&connection.url);
    if let Some(reason) = incomplete_text(&effort.cut_short)
        && cut_short == Some(MISSING)
    {
        return Err(Failure::unavailable(format!("{url} returned partial results for {query}: {reason}")));
    }
    if cut_short.is_some() {
        return Err(Failure::unavailable(format!(
            "{url} returned partial results for {query}; try a shorter time range"
        )));
    }
    if observations == 0 {
        return Err(Failure::usage(format!(
            "{url} has no data for {query} in this time range; check the names, or widen --since"
        )));
    }
    json["figures"] = Value::Null;
    json["q"] = json!(query);
    Ok(FetchedSide { side: Side { version: version.cloned(), range, observations, q: query }, stats, json })
}
