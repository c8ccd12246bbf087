//! `outrigger compare`: shows what a selection of spans or log records has in common.

use crate::connection::ConnectionArgs;
use crate::failure::Failure;
use crate::findings_command::quoted;
use crate::logs_command::client::decode;
use crate::logs_command::note;
use crate::logs_command::view::escaped;
use crate::query_command;
use crate::traces_command::{TimesArgs, columns, duration, get, print};
use api_types::compare::{Compared, FieldCondition, SideCounts};
use serde_json::Value;

/// Show what a selection has in common: outrigger compare traces status:error --among service=checkout
#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("selection").required(true).multiple(true)))]
pub(crate) struct CompareArgs {
    /// What to compare
    #[arg(value_enum)]
    signal: ComparedSignal,
    /// The query that selects, such as 'level:error' or 'duration>1s'
    #[arg(group = "selection")]
    selected: Option<String>,
    /// Select what began at this time or later: RFC 3339 or -10m
    #[arg(long, group = "selection", allow_hyphen_values = true, value_name = "TIME")]
    from: Option<String>,
    /// Select what began before this time
    #[arg(long, group = "selection", allow_hyphen_values = true, value_name = "TIME")]
    to: Option<String>,
    /// Select the slow spans of the operation in which they cost most time
    #[arg(long, group = "selection", conflicts_with_all = ["selected", "from", "to"])]
    slowest: bool,
    /// Compare with the other matches of this query, instead of with everything else
    #[arg(long, value_name = "QUERY")]
    among: Option<String>,
    #[command(flatten)]
    times: TimesArgs,
    /// Maximum number of values in each table
    #[arg(short = 'n', long, default_value_t = 10)]
    limit: usize,
    /// Print the answer as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum ComparedSignal {
    Logs,
    #[value(alias = "spans")]
    Traces,
}

/// `outrigger compare`
pub(crate) async fn run(args: CompareArgs) -> Result<(), Failure> {
    let (path, noun) = match args.signal {
        ComparedSignal::Logs => ("/api/v1/logs/compare", "records"),
        ComparedSignal::Traces => ("/api/v1/spans/compare", "spans"),
    };
    let given = [
        ("q", args.among.clone()),
        ("selected", args.selected.clone()),
        ("selected_start", args.from),
        ("selected_end", args.to),
        ("slowest", args.slowest.then(|| "true".to_owned())),
        ("limit", Some(args.limit.to_string())),
    ];
    let mut parameters = args.times.parameters();
    parameters.extend(given.into_iter().filter_map(|(name, value)| Some((name, value?))));
    // An error is underlined only where it is clear which query has it.
    let query = args.among.xor(args.selected).unwrap_or_default();
    let json = get(&args.connection.resolve(), path, &parameters, &query).await?;
    let response: Compared = decode(&json)?;
    print(&json, args.json, |_| report(&response, noun))?;
    if let Some(operation) = &response.main_operation {
        note(&format!("to compare like with like, use --among {}", quoted(&escaped(&operation.q))));
    }
    Ok(())
}

fn report(response: &Compared, noun: &str) -> String {
    let (matched, compared, totals) = (&response.matched, &response.compared, &response.totals);
    let mut text = String::new();
    if let Some(slow) = response.slow_operations.first() {
        let [operation, selected] = [escaped(&slow.q), escaped(&slow.selected)];
        text += &format!("{selected} among {operation}\n");
    }
    text += &format!("{} {noun} selected, {} others", matched.selected, matched.others);
    if matched != compared {
        text += &format!("; counts are of an even sample of {} and {}", compared.selected, compared.others);
    }
    text += "\n\n";
    if response.is_too_few || matched.selected == 0 {
        let SideCounts { selected, others } = response.independent;
        text += &format!(
            "too few to tell a difference from chance: {selected} against {others}, counting each trace once\n"
        );
        text += &table("all of them have", &response.untested, compared);
    } else {
        text += &match response.differences.as_slice() {
            [] => format!("no attribute of these {noun} sets them apart\n"),
            differences => table("what sets it apart", differences, compared),
        };
        text += &format!("other fields: {} alike, {} with values that hardly repeat\n", totals.alike, totals.unique);
    }
    let Some(traces) = &response.traces else { return text };
    if !traces.differences.is_empty() {
        text += &format!("\n{}", table("elsewhere in their traces", &traces.differences, &traces.compared));
    }
    let steps = traces.steps.iter().map(|step| {
        let name = format!("{} {}", step.name, step.work);
        [name, duration(step.own_nano.selected), duration(step.own_nano.others)].map(Value::from).to_vec()
    });
    let steps: Vec<Vec<Value>> = steps.collect();
    if !steps.is_empty() {
        let table = query_command::table(&["median time in", "selected", "others"], &steps, columns());
        text += &format!("\n{table}");
    }
    text
}

fn table(title: &str, differences: &[FieldCondition], compared: &SideCounts) -> String {
    if differences.is_empty() {
        return String::new();
    }
    let rows = differences.iter().map(|one| {
        let selected = format!("{} of {}", one.counts.selected, compared.selected);
        let others = format!("{} of {}", one.counts.others, compared.others);
        let remark = one.explained_by.as_ref().map(|reason| format!("comes with the {reason}"));
        [one.q.clone(), selected, others, remark.unwrap_or_default()].map(Value::from).to_vec()
    });
    query_command::table(&[title, "selected", "others", ""], &rows.collect::<Vec<_>>(), columns())
}
