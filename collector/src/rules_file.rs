//! Rule files in the Prometheus format. All errors in a file are reported at once, each with its location.

use rules::{AlertRule, Group, Rule, RuleKind, Template};
use schemars::JsonSchema;
use serde::Deserialize;
use service::config::{Check, Config, ConfigDuration};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

/// Largest file: a few thousand rules.
const FILE_BYTES_MAX: u64 = 4 << 20;

/// A file.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[derive(Default)]
struct RulesFile {
    /// The rule groups.
    groups: Vec<GroupText>,
}

/// Rules that are evaluated one after the other.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct GroupText {
    /// Unique in the file.
    #[schemars(length(min = 1))]
    name: String,
    /// The time between evaluations.
    #[serde(default)]
    #[schemars(extend("x-least" = "1s"))]
    interval: Option<ConfigDuration>,
    /// How far in the past the rules are evaluated.
    #[serde(default)]
    query_offset: Option<ConfigDuration>,
    /// Most series per rule; 0 means no limit.
    #[serde(default)]
    limit: usize,
    /// Added to the series of all rules.
    #[serde(default)]
    labels: BTreeMap<String, String>,
    /// In the order of evaluation.
    #[serde(default)]
    rules: Vec<RuleText>,
}

/// One rule.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RuleText {
    /// The metric that is written.
    #[serde(default)]
    record: Option<String>,
    /// Or the name of the alert.
    #[serde(default)]
    alert: Option<String>,
    /// The query, in PromQL.
    #[schemars(length(min = 1))]
    expr: String,
    /// How long the query must return a series before the alert fires.
    #[serde(default, rename = "for")]
    hold: Option<ConfigDuration>,
    /// How long the alert keeps firing after the query stops returning the series.
    #[serde(default)]
    keep_firing_for: Option<ConfigDuration>,
    /// Added to each series.
    #[serde(default)]
    labels: BTreeMap<String, String>,
    /// Descriptive texts, such as a summary.
    #[serde(default)]
    annotations: BTreeMap<String, String>,
}

impl Config for RulesFile {
    fn check(&self, check: &mut Check<'_>) {
        let mut names = BTreeSet::new();
        for (number, group) in self.groups.iter().enumerate() {
            let at = format!("groups[{number}]");
            if !names.insert(&group.name) {
                check.refuse(
                    &[&format!("{at}.name")],
                    format!("{:?} stands twice", group.name),
                    "a different name for each group",
                );
            }
            for (number, rule) in group.rules.iter().enumerate() {
                let at = format!("{at}.rules[{number}]");
                if let Err((key, message, allowed)) = rule_of(rule, &BTreeMap::new()) {
                    check.refuse(&[&format!("{at}.{key}"), &at], message, allowed);
                }
            }
        }
    }
}

/// Reads a file.
///
/// # Errors
/// All errors in the file, as readable text.
pub(crate) fn load(path: &Path, interval: Duration) -> Result<Vec<Group>, String> {
    let name = path.display().to_string();
    // A relative path depends on the working directory, which may not be the one the operator expects.
    let cannot = |error: std::io::Error| {
        let whole = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
        format!("cannot read {}: {error}", whole.display())
    };
    if std::fs::metadata(path).map_err(cannot)?.len() > FILE_BYTES_MAX {
        return Err(format!("{name} has more than {FILE_BYTES_MAX} bytes"));
    }
    // In rule files `${` belongs to the replacement of a regular expression, and is not an environment variable.
    let text = std::fs::read_to_string(path).map_err(cannot)?.replace("${", "$${");
    let file: RulesFile = service::config::parse(&name, &text, &|_| None).map_err(|mistakes| mistakes.to_string())?;
    let groups = file.groups.iter().map(|group| {
        // All of them were checked a moment ago.
        let rules = group.rules.iter().filter_map(|rule| rule_of(rule, &group.labels).ok()).collect();
        let interval = group.interval.as_ref().map_or(interval, |interval| interval.0);
        let mut made = Group::new(group.name.clone(), name.clone(), interval, rules);
        made.offset = group.query_offset.as_ref().map_or(Duration::ZERO, |offset| offset.0);
        made.limit = group.limit;
        made
    });
    Ok(groups.collect())
}

/// The invalid key, what is wrong with it, and what is allowed.
type RuleMistake = (String, String, &'static str);

fn rule_of(rule: &RuleText, of_group: &BTreeMap<String, String>) -> Result<Rule, RuleMistake> {
    let query = promql::Query::parse(&rule.expr)
        .map_err(|error| ("expr".to_owned(), error.to_string(), "a query in PromQL"))?;
    let texts = |key: &str, texts: &BTreeMap<String, String>| {
        let one = |(name, text): (&String, &String)| match Template::parse(text) {
            Ok(template) => Ok((name.clone(), template)),
            Err(error) => {
                Err((format!("{key}.{name}"), error.to_string(), "a text with placeholders such as {{ $labels.job }}"))
            }
        };
        texts.iter().map(one).collect::<Result<Vec<_>, RuleMistake>>()
    };
    let mut labels = texts("labels", of_group)?;
    labels.extend(texts("labels", &rule.labels)?);
    let kind = match (&rule.record, &rule.alert) {
        (Some(record), None) => {
            let is_name = |first: bool, letter: char| {
                letter.is_ascii_alphabetic() || "_:".contains(letter) || (!first && letter.is_ascii_digit())
            };
            if record.is_empty() || !record.chars().enumerate().all(|(place, letter)| is_name(place == 0, letter)) {
                return Err((
                    "record".to_owned(),
                    format!("{record:?} is not a valid metric name"),
                    "letters, digits, _ and :",
                ));
            }
            if rule.hold.is_some() || rule.keep_firing_for.is_some() || !rule.annotations.is_empty() {
                let message = "`for`, `keep_firing_for` and `annotations` belong to alerts".to_owned();
                return Err(("record".to_owned(), message, "`alert` instead of `record`, or neither of these"));
            }
            RuleKind::Record(record.clone())
        }
        (None, Some(alert)) => RuleKind::Alert(AlertRule {
            name: alert.clone(),
            hold: rule.hold.as_ref().map_or(Duration::ZERO, |hold| hold.0),
            keep_firing: rule.keep_firing_for.as_ref().map_or(Duration::ZERO, |keep| keep.0),
            annotations: texts("annotations", &rule.annotations)?,
        }),
        _ => return Err(("expr".to_owned(), "a rule records or alerts".to_owned(), "either `record` or `alert`")),
    };
    Ok(Rule { query, labels, kind })
}

#[cfg(test)]
mod tests;
