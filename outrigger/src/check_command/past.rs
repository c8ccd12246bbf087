//! `outrigger check --since`: asks a running collector when the alerts of rule files would have fired.

use super::Checked;
use crate::connection::ConnectionArgs;
use crate::failure::Failure;
use crate::logs_command::client::ApiClient;
use crate::logs_command::view::escaped;
use crate::traces_command::list;
use serde_json::{Value, json};
use service::config::ConfigDuration;
use std::time::Duration;

/// The options of a run over stored data.
#[derive(Debug, Default, clap::Args)]
pub(super) struct PastArgs {
    /// Also run the rules over this much of what a running collector has stored, for example 30d, and print when each
    /// alert would have fired. Nothing is sent or stored
    #[arg(long, conflicts_with_all = ["start", "end"], group = "past")]
    since: Option<String>,
    /// In place of --since, the start of the range: RFC 3339 or -2h
    #[arg(long, allow_hyphen_values = true, group = "past")]
    start: Option<String>,
    /// The end of that range; now by default
    #[arg(long, allow_hyphen_values = true, requires = "start")]
    end: Option<String>,
    /// Evaluate no more often than this, for example 10m: faster, but short alerts are missed
    #[arg(long, requires = "past")]
    step: Option<String>,
    /// Print what each rule would have done as a line of JSON
    #[arg(long, requires = "past")]
    json: bool,
    #[command(flatten)]
    connection: ConnectionArgs,
}

impl PastArgs {
    pub(super) fn is_asked(&self) -> bool {
        self.since.is_some() || self.start.is_some()
    }

    /// Prints the result of the check of the files, and then the alerts of each rule.
    pub(super) async fn run(&self, checked: &Checked) -> Result<(), Failure> {
        let (files, config) = (&checked.rule_files, checked.config.as_ref());
        if files.is_empty() {
            let message =
                "there are no rules to run; name their files, or a configuration that has collector.rules.files";
            return Err(Failure::usage(message.to_owned()));
        }
        let connection = config.map_or_else(|| self.connection.resolve(), |config| self.connection.resolve_for(config));
        let rules = config.map(|config| &config.collector.rules);
        let interval = rules.map_or_else(|| collector::RulesConfig::default().interval.0, |rules| rules.interval.0);
        let mut live_tenant = rules.map(|rules| &rules.tenant);
        let client = ApiClient::of(&connection, "/api/v1/rules/check")?;
        let files: Vec<Value> = files.iter().map(|(name, text)| json!({ "name": name, "text": text })).collect();
        let mut request = json!({
            "files": files, "since": self.since, "start": self.start, "end": self.end, "step": self.step,
            "interval": format!("{}ms", interval.as_millis()),
        });
        let text_only = |text: &str| if self.json { Ok(()) } else { crate::print(text) };
        text_only(&checked.text)?;
        let (mut totals, mut took_ms) = ([0; 4], 0.0);
        loop {
            let answer = client.ask(&request, "").await?;
            if let Some(live) = live_tenant.take().filter(|live| answer["tenant"] != **live) {
                crate::logs_command::note(&format!(
                    "warning: this check reads the tenant `{}`, but the running rules read `{live}`; set collector.rules.tenant, \
                     or check with --tenant {live}",
                    text(&answer["tenant"])
                ));
            }
            for rule in list(&answer, "rules") {
                crate::print(&if self.json { format!("{rule}\n") } else { shown(rule) })?;
                let own = [1, count(&rule["evaluations"]), count(&rule["fired"]), u64::from(rule["error"].is_string())];
                totals.iter_mut().zip(own).for_each(|(total, own)| *total += own);
            }
            took_ms += answer["took_ms"].as_f64().unwrap_or(0.0);
            // All requests are about the range of the first.
            (request["since"], request["first"]) = (Value::Null, answer["next"].clone());
            (request["start"], request["end"]) = (answer["range"]["start"].clone(), answer["range"]["end"].clone());
            if answer["next"].is_null() {
                break;
            }
        }
        let ([rules, evaluations, fired, failed], start, end) =
            (totals, time(&request["start"]), time(&request["end"]));
        text_only(&format!(
            "\nfrom {start} to {end} UTC: alerts fired: {fired}; alerting rules: {rules}; evaluations: {evaluations} in {took_ms:.0} ms\n"
        ))?;
        if failed > 0 {
            return Err(Failure::unavailable(format!(
                "{failed} of {rules} rules could not be run over the whole range"
            )));
        }
        Ok(())
    }
}

fn count(value: &Value) -> u64 {
    value.as_u64().unwrap_or(0)
}

fn text(value: &Value) -> String {
    escaped(value.as_str().unwrap_or_default())
}

/// To the second; a dash for none.
fn time(value: &Value) -> String {
    value.as_str().and_then(|time| time.get(..19)).map_or("-".to_owned(), |time| escaped(time).replace('T', " "))
}

fn duration(seconds: &Value) -> ConfigDuration {
    ConfigDuration(seconds.as_f64().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()).unwrap_or_default())
}

/// The alerts of one rule, as a table.
pub(super) fn shown(rule: &Value) -> String {
    let (fired, only_pending, alerts) = (count(&rule["fired"]), count(&rule["only_pending"]), list(rule, "alerts"));
    let (name, group) = (text(&rule["name"]), text(&rule["group"]));
    let mut out = format!("\n{name} (group {group}): {fired} fired, {only_pending} only pending\n");
    let (step, interval) = (duration(&rule["step_seconds"]), duration(&rule["interval_seconds"]));
    if step != interval {
        out += &format!("  note: evaluated every {step} instead of every {interval}, so short alerts may be missing\n");
    }
    for selector in list(rule, "unmatched") {
        out += &format!("  note: {} matched no series in this range\n", text(selector));
    }
    if rule["error"].is_string() {
        out += &format!("  incomplete: {}\n", text(&rule["error"]));
    }
    if !alerts.is_empty() {
        out += &format!("  {:19}  {:19}  {:19}  alert\n", "pending", "fired", "ended");
    }
    for alert in alerts {
        let labels = alert["labels"].as_object().into_iter().flatten().filter(|(name, _)| *name != "alertname");
        let labels: Vec<_> = labels.map(|(name, value)| format!("{}=\"{}\"", escaped(name), text(value))).collect();
        let summary = Some(text(&alert["summary"])).filter(|summary| !summary.is_empty());
        let summary = summary.unwrap_or_else(|| format!("value {}", text(&alert["value"])));
        let [pending, fired, ended] = ["pending_at", "fired_at", "ended_at"].map(|key| time(&alert[key]));
        out += &format!("  {pending:19}  {fired:19}  {ended:19}  {{{}}} {summary}\n", labels.join(", "));
    }
    let rest = (fired + only_pending).saturating_sub(alerts.len() as u64);
    out + &if rest > 0 { format!("  and {rest} more\n") } else { String::new() }
}
