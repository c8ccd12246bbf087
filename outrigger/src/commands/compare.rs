//! `outrigger compare`: shows what a selection of spans or log records has in common.

use crate::client::api::decode;
use crate::client::connection::ConnectionArgs;
use crate::client::queries::get;
use crate::client::times::{TimesArgs, moment};
use crate::failure::Failure;
use crate::output::follow_up::shell_word;
use crate::output::response::{JsonArgs, note_cut_short, print};
use crate::output::table::Table;
use crate::output::values::duration;
use crate::terminal::text::escaped;
use crate::terminal::{columns, note};
use api_types::compare::{Compared, FieldCondition, SideCounts};

/// Show what a selection has in common: outrigger compare traces status:error --among service=checkout
#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("selection").required(true).multiple(true)))]
pub(crate) struct CompareArgs {
    /// Signal to compare
    #[arg(value_enum)]
    signal: ComparedSignal,
    /// Query that defines the selection, such as 'level:error' or 'duration>1s'
    #[arg(group = "selection")]
    selected: Option<String>,
    /// Select records at or after this time: RFC 3339 or -10m
    #[arg(long, group = "selection", allow_hyphen_values = true, value_name = "TIME")]
    from: Option<String>,
    /// Select records before this time
    #[arg(long, group = "selection", allow_hyphen_values = true, value_name = "TIME")]
    to: Option<String>,
    /// Select the slow spans of the operation that loses the most time to them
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
    #[command(flatten)]
    output: JsonArgs,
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
        ("selected_start", args.from.as_deref().map(moment)),
        ("selected_end", args.to.as_deref().map(moment)),
        ("slowest", args.slowest.then(|| "true".to_owned())),
        ("limit", Some(args.limit.to_string())),
    ];
    let mut parameters = args.times.parameters();
    parameters.extend(given.into_iter().filter_map(|(name, value)| Some((name, value?))));
    // An error is underlined only where it is clear which query has it.
    let query = args.among.xor(args.selected).unwrap_or_default();
    let json = get(&args.connection.resolve(), path, &parameters, &query).await?;
    let response: Compared = decode(&json)?;
    print(&json, args.output.json, |_| report(&response, noun))?;
    if response.has_more_operations {
        note_cut_short(
            "a service has too many operations to examine all for slow spans; narrow the search with --among",
        );
    }
    if let Some(operation) = &response.main_operation {
        note(&format!(
            "the selection is mostly one operation or service; to compare within it, use --among {}",
            shell_word(&operation.q)
        ));
    }
    Ok(())
}

fn report(response: &Compared, noun: &str) -> String {
    let matched = &response.matched;
    let compared = &response.compared;
    let totals = &response.totals;
    let mut text = String::new();
    if let Some(slow) = response.slow_operations.first() {
        let [operation, selected] = [escaped(&slow.q), escaped(&slow.selected)];
        text += &format!("{selected} among {operation}\n");
    }
    text += &format!("{noun}: {} selected, {} in the rest", matched.selected, matched.others);
    if matched != compared {
        text += &format!("; counts are from a sample of {} and {}", compared.selected, compared.others);
    }
    text += "\n\n";
    if response.is_too_few || matched.selected == 0 {
        let SideCounts { selected, others } = response.independent;
        text += &format!(
            "not enough data to compare: {selected} selected, {others} in the rest, counting each trace once\n"
        );
        text += &table("shared attribute", &response.untested, compared);
    } else {
        text += &match response.differences.as_slice() {
            [] => format!("no attribute distinguishes these {noun} from the rest\n"),
            differences => table("attribute", differences, compared),
        };
        text += &format!("other attributes: {} similar, {} high-cardinality\n", totals.alike, totals.unique);
    }
    let Some(traces) = &response.traces else { return text };
    if !traces.differences.is_empty() {
        text += &format!("\n{}", table("other spans in these traces", &traces.differences, &traces.compared));
    }
    let steps = traces.steps.iter().map(|step| {
        let name = format!("{} {}", step.name, step.work);
        [name, duration(step.own_nano.selected), duration(step.own_nano.others)]
    });
    let steps: Vec<_> = steps.collect();
    if !steps.is_empty() {
        let table = Table::new(steps).header(["median self time", "selection", "rest"]).fit(columns());
        text += &format!("\n{table}");
    }
    if traces.totals.steps > traces.steps.len() {
        text += &format!("the {} longest of {} steps are shown\n", traces.steps.len(), traces.totals.steps);
    }
    text
}

fn table(title: &str, differences: &[FieldCondition], compared: &SideCounts) -> String {
    if differences.is_empty() {
        return String::new();
    }
    let rows = differences.iter().map(|difference| {
        let selected = format!("{} of {}", difference.counts.selected, compared.selected);
        let others = format!("{} of {}", difference.counts.others, compared.others);
        let remark = difference.explained_by.as_ref().map(|reason| format!("explained by the {reason}"));
        [difference.q.clone(), selected, others, remark.unwrap_or_default()]
    });
    Table::new(rows).header([title, "selection", "rest", ""]).fit(columns()).to_string()
}
