//! `outrigger findings`: shows what is wrong, where, and since when, without needing a query.
//!
//! An incident is shown by the finding that is nearest to its cause. Each finding ends with the command that shows its records.

use crate::client::api::decode;
use crate::client::connection::ConnectionArgs;
use crate::client::queries::get;
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::proxies;
use crate::output::response::{JsonArgs, print};
use crate::output::times::second;
use crate::output::values::duration;
use crate::plural::counted;
use crate::terminal::note;
use crate::terminal::text::{escaped, uncoloured};
use api_types::findings::{Fault, FaultDetail, FaultStats, Findings, NewPattern, SharedAttribute};
use api_types::infrastructure::ProblemFacts;
use service::json::Time;
use std::time::Duration;

/// Show what is wrong: errors, slowdowns, outages, new log messages and deployments
#[derive(Debug, clap::Args)]
pub(crate) struct FindingsArgs {
    #[command(flatten)]
    times: TimesArgs,
    /// Maximum number of findings of each kind
    #[arg(short = 'n', long)]
    limit: Option<usize>,
    /// Also show the symptoms of each incident
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger findings`
pub(crate) async fn run(args: FindingsArgs) -> Result<(), Failure> {
    let mut parameters = args.times.parameters();
    parameters.extend(args.limit.map(|limit| ("limit", limit.to_string())));
    let json = get(&args.connection.resolve(), "/api/v1/findings", &parameters, "").await?;
    let response: Findings = decode(&json)?;
    print(&json, args.output.json, |_| shown(&response, args.all))?;
    let is_empty = response.faults.is_empty() && response.patterns.is_empty() && response.releases.is_empty();
    if is_empty && response.effort.cut_short.reason().is_none() {
        // The first seconds of a store are not scanned, so zero does not mean that it is empty.
        if response.effort.scanned == 0 {
            note(&format!(
                "no findings: not enough data in this time range; `{}` sends sample data",
                FollowUp::new("demo")
            ));
        } else {
            note("no findings: nothing got worse, or there is no earlier data to compare with");
        }
    }
    if response.has_more {
        note("there may be more findings; -n 50 shows up to 50 of each kind");
    }
    Ok(())
}

/// One block for each incident, or with `has_symptoms` one for each finding.
fn shown(response: &Findings, has_symptoms: bool) -> String {
    let mut text = String::new();
    let end = response.range.end;
    // The findings of an older incident file have no incidents.
    let ids = response.incidents.iter().map(|incident| (incident.id.as_str(), Some(incident))).chain([("", None)]);
    for (id, incident) in ids {
        let faults = response
            .faults
            .iter()
            .filter(|fault| fault.incident == id)
            .map(|finding| (&finding.id, fault(finding, end)));
        let patterns = response.patterns.iter().filter(|pattern| pattern.incident == id);
        let mut all: Vec<_> = faults.chain(patterns.map(|finding| (&finding.id, pattern(finding, end)))).collect();
        all.sort_by_key(|(id, _)| incident.is_some_and(|incident| incident.finding != **id));
        if incident.is_some() && !has_symptoms && all.len() > 1 {
            let symptoms = counted(all.len() - 1, "symptom");
            all.truncate(1);
            let (_, lines) = &mut all[0];
            lines.insert(lines.len() - 1, format!("  {symptoms} not shown; see --all"));
        }
        for (index, (_, mut lines)) in all.into_iter().enumerate() {
            if let Some(incident) = incident {
                if let Some(environment) = &incident.environment {
                    lines[0].insert_str(0, &format!("[{}] ", escaped(environment)));
                }
                let close = FollowUp::new("incident close").argument(id);
                let open = format!("  open until it recovers; to close it now: {close}");
                let dismissed = incident.is_dismissed.then(|| "  closed without a recovery".to_owned());
                let related = format!("  part of the incident at {}", escaped(&incident.service));
                lines.splice(
                    1..1,
                    if index > 0 { Some(related) } else { incident.is_open.then_some(open).or(dismissed) },
                );
            }
            push_paragraph(&mut text, lines);
        }
    }
    let releases = response.releases.iter().map(|release| {
        format!("{} {} was deployed at {}", escaped(&release.service), escaped(&release.version), second(release.time))
    });
    let releases: Vec<String> = releases.collect();
    if !releases.is_empty() {
        push_paragraph(&mut text, releases);
    }
    text
}

/// Appends lines, separated from earlier text by a blank line.
fn push_paragraph(text: &mut String, lines: Vec<String>) {
    if !text.is_empty() {
        text.push('\n');
    }
    for line in lines {
        text.push_str(&format!("{line}\n"));
    }
}

fn fault(fault: &Fault, end: Time) -> Vec<String> {
    let mut lines = match fault.kind.as_str() {
        "failure" | "delay" => failure_or_delay(fault),
        _ => vec![format!("{} {}", escaped(&uncoloured(&fault.title)), times(fault.since, fault.until))],
    };
    let error = if fault.kind == "failure" { fault.error.as_deref() } else { None };
    if let Some(error) = error {
        lines.insert(1, format!("  {}", escaped(&uncoloured(error))));
    }
    lines.extend(fault.detail.as_ref().filter(|detail| detail.kind != "exception" || error.is_none()).and_then(detail));
    lines.extend(fault.statement.as_ref().map(|statement| format!("  statement: {}", escaped(statement))));
    if let Some(release) = &fault.release {
        let earlier = passed(release.time, fault.since);
        lines.push(format!("  version {} was deployed {earlier} earlier", escaped(&release.version)));
    }
    if !fault.passed_on_by.is_empty() {
        let verb = if fault.until.is_some() { "affected" } else { "affects" };
        lines.push(format!("  also {verb} {}", names(&fault.passed_on_by)));
    }
    lines.extend(in_common(&fault.shared));
    let start = fault.counted.as_ref().map_or(fault.since, |counted| counted.start);
    // Another fault may have cut the counted time short.
    let counted_until =
        fault.counted.as_ref().map(|counted| counted.end.timestamp()).filter(|time| *time < end.timestamp());
    let until = counted_until.map(|time| Time::new(time.saturating_sub(Duration::from_nanos(1)))).or(fault.until);
    if let Some(until) = until.filter(|until| Some(until.timestamp()) != fault.until.map(Time::timestamp)) {
        lines.push(format!("  counted {}", times(start, Some(until))));
    } else if start.timestamp() != fault.since.timestamp() {
        lines.push(format!("  counted from {}", second(start)));
    }
    if let Some(command) = fault.infrastructure.as_ref().and_then(|facts| infrastructure_command(facts, start)) {
        lines.push(command);
        return lines;
    }
    lines.push(match fault.detail.as_ref().map(|detail| (detail.kind.as_str(), &detail.q)) {
        Some(("metric", query)) => format!("  {}", FollowUp::new("metrics").in_same_range().argument(query)),
        Some(("sent", query)) => command("traces", query, start, until, end),
        _ => command("traces", &fault.q, start, until, end),
    });
    lines
}

fn detail(FaultDetail { kind, names: listed, value, before, .. }: &FaultDetail) -> Option<String> {
    let text = match kind.as_str() {
        "exception" => format!("new exception {}", names(listed)),
        "span" => format!("the time is spent in {}", names(listed)),
        "callees" => format!("it waits longer for {}, whose own spans are as fast as before", names(listed)),
        "repeats" => format!("a sampled request makes {value} calls of {}, was {before}", names(listed)),
        "missing_spans" | "missing_lines" => {
            format!("{:.0}% of sampled requests have it, was {:.0}%", value * 100.0, before * 100.0)
        }
        "frequent" => {
            format!("{:.0}% of sampled requests run {}, was {:.0}%", value * 100.0, names(listed), before * 100.0)
        }
        "expired_leases" => "the leases expired before the consumer settled the messages".to_owned(),
        "messages" => format!("all failures are attempts at message {}", names(listed)),
        "wait" => format!("sampled messages wait {:.2} s, was {:.2} s", value / 1e9, before / 1e9),
        _ => return None,
    };
    Some(format!("  {text}"))
}

fn failure_or_delay(fault: &Fault) -> Vec<String> {
    let is_failure = fault.kind == "failure";
    let service = escaped(&fault.service);
    let caller = fault.caller.as_ref().map(|caller| escaped(&caller.name));
    let (subject, [has, was]) = match (caller, &fault.calls) {
        (Some(caller), _) => (format!("{service}: calls from {caller}"), ["have", "were"]),
        (None, Some(callee)) => (format!("{service}: calls to {}", escaped(&callee.name)), ["have", "were"]),
        (None, None) => (service, ["has", "was"]),
    };
    let is_unanswered = fault.caller.as_ref().is_some_and(|caller| caller.unanswered);
    let state = match (is_failure, fault.until) {
        (true, None) if is_unanswered => format!("{has} got no answer"),
        (true, Some(_)) if is_unanswered => "got no answer".to_owned(),
        (true, None) => format!("{has} been failing"),
        (true, Some(_)) => "failed".to_owned(),
        (false, None) => format!("{has} been slow"),
        (false, Some(_)) => format!("{was} slow"),
    };
    let during = &fault.during;
    let before = &fault.before;
    let slow = duration(fault.slow_from_nano);
    let trouble = if is_failure { "failed".to_owned() } else { format!("took {slow} or more") };
    let share = |stats: &FaultStats| {
        let affected = if is_failure { stats.errors } else { stats.slow };
        format!("{affected} of {} {trouble}", stats.spans)
    };
    let only = fault.only.as_ref();
    let value = only.map_or_else(String::new, |only| format!(" for {}", attribute(&only.field, &only.value)));
    let bursts = Some(fault.episodes).filter(|count| *count > 1);
    let bursts = bursts.map_or_else(String::new, |count| format!(", in {count} bursts"));
    let earlier =
        if before.spans == 0 { "no earlier data".to_owned() } else { format!("previously {}", share(before)) };
    let mut lines = vec![
        format!("{subject} {state}{value} {}{bursts}", times(fault.since, fault.until)),
        format!(
            "  {}: {}; {earlier}",
            if fault.operations.is_empty() { "all".to_owned() } else { names(&fault.operations) },
            share(during)
        ),
    ];
    if let Some(only) = only {
        lines.push(format!("  the rest: {}", share(&only.others)));
    }
    if let Some(refusal) = proxies::refusal(fault.refusal.as_deref()) {
        lines.push(format!("  {refusal}"));
    } else if fault.caller.as_ref().is_some_and(|caller| caller.refused) {
        lines.push("  refused by a proxy with 503: a circuit breaker is open, or no instance is available".to_owned());
    }
    if fault.slow_from_nano.is_some() {
        let earlier = before.p95_nano.map_or_else(String::new, |nanos| format!(", was {}", duration(nanos)));
        let median = before.p50_nano.map_or_else(String::new, |nanos| format!(", was {}", duration(nanos)));
        lines.push(format!("  p95 {}{earlier}; p50 {}{median}", duration(during.p95_nano), duration(during.p50_nano)));
    }
    lines
}

fn pattern(pattern: &NewPattern, end: Time) -> Vec<String> {
    let news = if pattern.returned_in.is_some() { "resolved exception is back: " } else { "" };
    let is_in_spans = pattern.returned_in.as_deref() == Some("spans");
    let verb = if is_in_spans { "recorded" } else { "logged" };
    // The occurrences of a returned exception before its resolution are not counted.
    let is_returned = pattern.returned_in.is_some();
    let before = if is_returned { String::new() } else { format!("; previously {}", how_often(pattern.before)) };
    let mut lines = vec![
        format!("{}: {news}{}", escaped(&pattern.service), escaped(&uncoloured(&pattern.message))),
        format!("  {verb} {} {}{before}", how_often(pattern.records), times(pattern.since, pattern.until)),
    ];
    lines.extend(in_common(&pattern.shared));
    lines.push(command(
        if is_in_spans { "traces" } else { "logs" },
        &pattern.q,
        pattern.counted.as_ref().map_or(pattern.since, |counted| counted.start),
        pattern.until,
        end,
    ));
    lines
}

fn in_common(shared: &[SharedAttribute]) -> Option<String> {
    let shared: Vec<String> = shared.iter().map(|entry| attribute(&entry.field, &entry.value)).collect();
    (!shared.is_empty()).then(|| format!("  common attributes: {}", shared.join(", ")))
}

fn attribute(field: &str, value: &str) -> String {
    format!("{}={}", escaped(field), escaped(value))
}

/// The command that shows the host or the workload of a finding; `None` for a claim that no known pod mounts.
fn infrastructure_command(facts: &ProblemFacts, start: Time) -> Option<String> {
    let command = FollowUp::new("infrastructure").option("start", second(start));
    let command = match facts.object_kind.as_str() {
        "Volume" => return None,
        "Host" => command.option("host", &facts.object_name),
        _ => command.option("workload", &facts.object_name).option("namespace", &facts.namespace),
    };
    Some(format!("  {command}"))
}

/// The command that shows the records of a finding.
fn command(name: &str, query: &str, start: Time, until: Option<Time>, end: Time) -> String {
    // The end of a range is exclusive.
    let end = until.map_or(end.timestamp(), |last| last.timestamp().saturating_add(Duration::from_nanos(1)));
    format!("  {}", FollowUp::new(name).option("start", start).option("end", end).argument(query))
}

fn times(since: Time, until: Option<Time>) -> String {
    match until {
        Some(until) => format!("from {} to {}", second(since), second(until)),
        None => format!("since {}", second(since)),
    }
}

fn how_often(count: u64) -> String {
    match count {
        0 => "never".to_owned(),
        1 => "once".to_owned(),
        _ => format!("{count} times"),
    }
}

fn names(values: &[Box<str>]) -> String {
    let names: Vec<String> = values.iter().map(|name| escaped(name)).collect();
    names.join(", ")
}

/// The duration between two times.
fn passed(from: Time, to: Time) -> String {
    match to.timestamp().since(from.timestamp()).as_secs() {
        seconds @ 0..120 => format!("{seconds}s"),
        seconds => format!("{}m", seconds / 60),
    }
}

#[cfg(test)]
mod tests;
