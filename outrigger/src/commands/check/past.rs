//! `outrigger check --since`: asks a running collector when the alerts of rule files would have fired.

use super::CheckedFiles;
use crate::client::api::{ApiClient, decode};
use crate::client::connection::ConnectionArgs;
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::output::response::JsonArgs;
use crate::output::table::Table;
use crate::output::times::second;
use crate::plural::counted;
use crate::terminal::text::escaped;
use api_types::backtest::{CheckedRule, RulesCheck};
use serde_json::{Value, json};
use service::config::ConfigDuration;
use service::json::Time;
use std::time::Duration;

const SINCE_HELP: &str = "Backtest the rules over this much of a running collector's data, such as 30d, and show when each alert would \
     have fired. Nothing is sent or stored";

/// The options of a run over stored data.
#[derive(Debug, Default, clap::Args)]
#[command(group = clap::ArgGroup::new("past").args(["since", "start"]))]
#[command(mut_arg("since", |since| since.help(SINCE_HELP)))]
#[command(mut_arg("end", |end| end.requires("past")), mut_arg("json", |json| json.requires("past")))]
pub(super) struct PastArgs {
    #[command(flatten)]
    times: TimesArgs,
    /// Minimum interval between evaluations, such as 10m. A larger step is faster, but can miss short alerts
    #[arg(long, requires = "past")]
    step: Option<String>,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

impl PastArgs {
    pub(super) fn is_requested(&self) -> bool {
        self.times.has_start()
    }

    /// Prints the result of the check of the files, and then the alerts of each rule.
    pub(super) async fn run(&self, checked: &CheckedFiles) -> Result<(), Failure> {
        let files = &checked.rule_files;
        let config = checked.config.as_ref();
        if files.is_empty() {
            let message = "no rules to backtest; pass rule files, or a configuration that sets collector.rules.files";
            return Err(Failure::usage(message.to_owned()));
        }
        let connection = config.map_or_else(|| self.connection.resolve(), |config| self.connection.resolve_for(config));
        let rules = config.map(|config| &config.collector.rules);
        let interval = rules.map_or_else(|| collector::RulesConfig::default().interval.0, |rules| rules.interval.0);
        let mut live_tenant = rules.map(|rules| &rules.tenant);
        let client = ApiClient::from_connection(&connection, "/api/v1/rules/check")?;
        let files: Vec<Value> = files.iter().map(|(name, text)| json!({ "name": name, "text": text })).collect();
        let mut request = json!({
            "files": files, "step": self.step,
            "interval": format!("{}ms", interval.as_millis()),
        });
        for (key, value) in self.times.given_moments() {
            request[key] = json!(value);
        }
        self.print_text(&checked.text)?;
        let mut totals = [0; 4];
        let mut took_ms = 0.0;
        let range = loop {
            let response: RulesCheck<Value> = decode(client.post(&request, "").await?)?;
            if let Some(live) = live_tenant.take().filter(|live| response.tenant != **live) {
                crate::terminal::note(&format!(
                    "warning: this check reads the tenant `{}`, but the running rules read `{live}`; set collector.rules.tenant, \
                     or check with --tenant {live}",
                    escaped(&response.tenant)
                ));
            }
            for json in &response.rules {
                let rule: CheckedRule<'_> = decode(json)?;
                crate::terminal::print(&if self.output.json { format!("{json}\n") } else { shown(&rule) })?;
                let counts = [1, rule.evaluations, rule.fired as u64, u64::from(rule.error.is_some())];
                for (total, count) in totals.iter_mut().zip(counts) {
                    *total += count;
                }
            }
            took_ms += response.took_ms;
            // All requests are about the range of the first.
            request["first"] = json!(response.next);
            request["start"] = json!(response.range.start);
            request["end"] = json!(response.range.end);
            if response.next.is_none() {
                break response.range;
            }
        };
        let [rules, evaluations, fired, failed] = totals;
        let start = time(Some(range.start));
        let end = time(Some(range.end));
        self.print_text(&format!(
            "\nfrom {start} to {end}: alerts fired: {fired}; alerting rules: {rules}; evaluations: {evaluations} in {took_ms:.0} ms\n"
        ))?;
        if failed > 0 {
            return Err(Failure::incomplete(format!(
                "{failed} of {} could not be evaluated over the whole range",
                counted(rules, "rule")
            )));
        }
        Ok(())
    }

    /// Prints text for a human reader, which `--json` suppresses.
    fn print_text(&self, text: &str) -> Result<(), Failure> {
        if self.output.json { Ok(()) } else { crate::terminal::print(text) }
    }
}

/// To the second; a dash for none.
fn time(time: Option<Time>) -> String {
    time.map_or("-".to_owned(), second)
}

fn duration(seconds: f64) -> ConfigDuration {
    ConfigDuration(Duration::try_from_secs_f64(seconds).unwrap_or_default())
}

/// The alerts of one rule, as a table.
pub(super) fn shown(rule: &CheckedRule<'_>) -> String {
    let fired = rule.fired;
    let only_pending = rule.only_pending;
    let alerts = &rule.alerts;
    let name = escaped(&rule.name);
    let group = escaped(&rule.group);
    let mut out = format!("\n{name} (group {group}): {fired} fired, {only_pending} pending without firing\n");
    let step = duration(rule.step_seconds);
    let interval = duration(rule.interval_seconds);
    if step != interval {
        out += &format!("  note: evaluated every {step} instead of every {interval}, so short alerts may be missing\n");
    }
    for selector in rule.unmatched.iter() {
        out += &format!("  note: {} matched no series in this range\n", escaped(selector));
    }
    if let Some(error) = &rule.error {
        out += &format!("  incomplete: {}\n", escaped(error));
    }
    let rows = alerts.iter().map(|alert| {
        let labels = alert.labels.iter().filter(|(name, _)| *name != "alertname");
        let labels: Vec<_> = labels.map(|(name, value)| format!("{}=\"{}\"", escaped(name), escaped(value))).collect();
        let summary = Some(escaped(&alert.summary)).filter(|summary| !summary.is_empty());
        let summary = summary.unwrap_or_else(|| format!("value {}", escaped(&alert.value)));
        let pending = time(Some(alert.pending_at));
        let fired = time(alert.fired_at);
        let ended = time(alert.ended_at);
        [pending, fired, ended, format!("{{{}}} {summary}", labels.join(", "))]
    });
    if !alerts.is_empty() {
        out += &Table::new(rows).header(["pending", "fired", "ended", "alert"]).indent(2).to_string();
    }
    let rest = (fired + only_pending).saturating_sub(alerts.len());
    out + &if rest > 0 { format!("  and {rest} more\n") } else { String::new() }
}
