//! What `--help` shows besides the options: the commands in groups, and examples.

use clap::builder::StyledStr;
use std::fmt::Write;

/// Every command, by what it is for.
pub(crate) const GROUPS: [(&str, &[&str]); 9] = [
    ("Run", &["collector", "cache-proxy", "queue-bridge", "demo"]),
    ("Send", &["send", "mark", "ingestion"]),
    ("Search", &["logs", "query", "traces", "trace", "metrics", "find"]),
    ("Investigate", &["findings", "incident", "services", "exceptions", "statements", "infrastructure", "compare"]),
    ("Check a release", &["gate", "diff"]),
    ("Alerts and dashboards", &["alerts", "silence", "slo", "test-notification", "dashboards"]),
    ("Cache and queue", &["cache", "queue"]),
    ("Administer", &["doctor", "ready", "check", "config", "token", "data", "delete"]),
    ("Integrate", &["mcp", "openapi", "completions"]),
];

const FIRST_STEPS: &[&str] = &["demo --once", "findings", "logs 'timeout level>=warn' --since 15m"];

/// Each example is shown by the command that it runs, and by the commands above that one.
pub(crate) const EXAMPLES: &[&str] = &[
    "collector --config outrigger.yaml",
    "cache-proxy --data-dir /var/lib/outrigger",
    "queue-bridge --config outrigger.yaml",
    "demo --once",
    "demo --incident memory-leak",
    "send app.log --service checkout",
    "send -f '/var/log/shop/*.log'",
    "mark 'checkout 1.8.2' --service checkout",
    "mark 'retired' --service legacy-cart --shutdown",
    "ingestion try rules.yaml",
    "ingestion usage --since 1d",
    "logs 'timeout level>=warn' --since 15m",
    "logs service:checkout -f",
    "logs --since 12:00 --until 12:30 --tz Asia/Seoul",
    "logs 'level:error | stats count() by service'",
    "query 'level>=warn | stats count() as n by service | sort by n desc'",
    "traces 'service:cart duration>250ms'",
    "traces '* | stats p95(duration) by service'",
    "trace 4bf92f3577b34da6a3ce929d0e0e4736",
    "metrics 'sum by (job) (rate(http_requests_total[5m]))'",
    "find invoices",
    "findings --since 6h",
    "incident list --since 7d",
    "incident ack payment-1798517135",
    "incident save --since 12:00 --until 12:30 noon.incident",
    "services checkout --since 15m",
    "exceptions --service payment",
    "statements --database postgresql/shop",
    "infrastructure --workload checkout --namespace shop",
    "compare traces status:error --among service=checkout",
    "gate checkout 2.14.0 --for 10m",
    "diff checkout 2.14.0 --against 2.13.4",
    "alerts --service checkout",
    "silence add DiskFull instance=db-1 --for 4h --reason 'new disk tomorrow'",
    "silence add service=db --days sun --hours 02:00-04:00 --tz Asia/Seoul --reason backup",
    "slo add checkout 99.9",
    "slo add checkout 99 --route 'POST /orders' --latency 300ms",
    "test-notification",
    "dashboards apply checkout.yaml",
    "dashboards export Checkout --format grafana",
    "cache stats",
    "cache keys user:",
    "queue publish orders '{\"id\": 7}'",
    "queue pull orders --subscription billing",
    "doctor",
    "ready --url http://127.0.0.1:7072",
    "check --config outrigger.yaml",
    "check rules.yaml --since 30d",
    "config default",
    "token new grafana --scope query",
    "data backup /backups/monday",
    "delete logs user_id:4711 --dry-run",
    "mcp",
    "openapi collector",
    "completions bash",
];

/// Adds the groups and the examples to the root command.
pub(super) fn describe(root: clap::Command) -> clap::Command {
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n{}\n{}\n{{options}}{{after-help}}",
        groups(&root).ansi(),
        heading(&root, "Options").ansi()
    );
    let first_steps = examples(&root, FIRST_STEPS.iter().copied());
    root.help_template(template).after_help(first_steps).mut_subcommands(|command| with_examples(command, ""))
}

/// `path` has the names of the commands above this one, each followed by a space.
fn with_examples(command: clap::Command, path: &str) -> clap::Command {
    let path = format!("{path}{} ", command.get_name());
    let own: Vec<&str> = EXAMPLES.iter().copied().filter(|line| format!("{line} ").starts_with(&path)).collect();
    if own.is_empty() {
        return command;
    }
    let text = examples(&command, own.into_iter());
    command.after_help(text).mut_subcommands(|below| with_examples(below, &path))
}

fn examples<'a>(command: &clap::Command, lines: impl Iterator<Item = &'a str>) -> StyledStr {
    let mut text = heading(command, "Examples");
    for line in lines {
        text.push_str(&format!("\n  outrigger {line}"));
    }
    text
}

fn groups(root: &clap::Command) -> StyledStr {
    let literal = root.get_styles().get_literal();
    let width = root.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let mut text = StyledStr::new();
    for (title, names) in GROUPS {
        writeln!(text, "\n{}", heading(root, title).ansi()).expect("writing to a text does not fail");
        for name in names {
            let about = root.find_subcommand(name).and_then(clap::Command::get_about).cloned().unwrap_or_default();
            writeln!(text, "  {literal}{name:width$}{literal:#}  {about}").expect("writing to a text does not fail");
        }
    }
    text
}

fn heading(command: &clap::Command, title: &str) -> StyledStr {
    let style = command.get_styles().get_header();
    StyledStr::from(format!("{style}{title}:{style:#}"))
}
