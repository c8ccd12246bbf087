//! Unit tests for rules, in the file format of `promtool test rules`.
//!
//! Each test loads its series, evaluates all groups at every `evaluation_interval` from its start, and compares the
//! firing alerts and the results of queries with what it expects.
//!
//! Start at [`TestFile::parse`] and [`TestFile::run`].

pub(crate) mod store;

use crate::alert::AlertState;
use crate::error::RuleError;
use crate::file::{Problem, RuleFile};
use crate::group::Group;
use crate::limits::{TEST_EVALUATIONS_MAX, TEST_SAMPLES_MAX};
use crate::notation::{documents, read_duration};
use crate::querier::{Querier, points_of};
use crate::template::External;
use basics::{Timestamp, millis};
use model::{LabelSet, NAME_LABEL, NativeHistogram, ResetHint};
use promql::Query;
use promql::notation::{self, Item};
use store::TestStore;
use yaml::{LocatedError, Node};

const FILE_KEYS: &[&str] = &["rule_files", "evaluation_interval", "group_eval_order", "fuzzy_compare", "tests"];
#[rustfmt::skip]
const TEST_KEYS: &[&str] = &[
    "name", "interval", "start_timestamp", "input_series", "alert_rule_test", "promql_expr_test", "external_labels",
    "external_url",
];
const DEFAULT_INTERVAL_MS: i64 = 60_000;

/// A file of tests.
#[derive(Debug)]
pub struct TestFile {
    name: String,
    root: Node,
}

/// The outcome of a file of tests.
#[derive(Debug, Default)]
pub struct TestReport {
    /// Entries of `alert_rule_test` and `promql_expr_test` that hold.
    pub passed: usize,
    /// Those that do not, and errors in the file.
    pub failures: Vec<Problem>,
}

/// One entry of `tests` while it runs.
struct Run<'a> {
    test: &'a Node,
    store: TestStore,
    start_ms: i64,
    step_ms: i64,
    is_fuzzy: bool,
    outcomes: Vec<Result<(), LocatedError>>,
}

impl TestFile {
    /// Reads a text; `None` if it is not a file of tests.
    pub fn parse(name: &str, text: &str) -> Option<TestFile> {
        let root = documents(text).ok()?.into_iter().next()?;
        (root.get("tests").is_some() || root.get("rule_files").is_some())
            .then(|| TestFile { name: name.to_owned(), root })
    }

    /// The paths and patterns of the rule files, relative to this file.
    pub fn rule_files(&self) -> Vec<&str> {
        self.root.list_for("rule_files").unwrap_or_default().iter().filter_map(|path| path.text().ok()).collect()
    }

    /// Runs all tests over the rules of these files.
    pub fn run(&self, files: &[RuleFile]) -> TestReport {
        let mut report = TestReport::default();
        for outcome in self.outcomes(files).unwrap_or_else(|error| vec![Err(error)]) {
            match outcome {
                Ok(()) => report.passed += 1,
                Err(error) => report.failures.push(Problem::new(&self.name, error)),
            }
        }
        report
    }

    fn outcomes(&self, files: &[RuleFile]) -> Result<Vec<Result<(), LocatedError>>, LocatedError> {
        self.root.allow_keys(FILE_KEYS)?;
        self.root.list_for("rule_files")?;
        let order = self.root.list_for("group_eval_order")?.iter().map(Node::text).collect::<Result<Vec<_>, _>>()?;
        let mut groups: Vec<Group> = files.iter().flat_map(|file| file.groups.iter().cloned()).collect();
        groups.sort_by_key(|group| order.iter().position(|name| *name == group.name).unwrap_or(0));
        let step_ms = interval_ms(&self.root, "evaluation_interval", DEFAULT_INTERVAL_MS)?;
        let is_fuzzy = yaml::parse_boolean(self.root.text_for("fuzzy_compare")?) == Some(true);
        let mut outcomes = Vec::new();
        for (number, test) in (1..).zip(self.root.list_for("tests")?) {
            let store = TestStore::new(step_ms);
            let mut run = Run { test, store, start_ms: 0, step_ms, is_fuzzy, outcomes: Vec::new() };
            let ended = run.run(groups.clone());
            let name = test.get("name").and_then(|name| name.text().ok());
            let name = name.map_or(format!("test {number}"), |name| format!("test {name:?}"));
            let named =
                |error: LocatedError| LocatedError { message: format!("{name}: {}", error.message).into(), ..error };
            outcomes.extend(run.outcomes.into_iter().chain(ended.err().map(Err)).map(|outcome| outcome.map_err(named)));
        }
        Ok(outcomes)
    }
}

impl Run<'_> {
    fn run(&mut self, mut groups: Vec<Group>) -> Result<(), LocatedError> {
        let test = self.test;
        test.allow_keys(TEST_KEYS)?;
        if let Some(start) = test.get("start_timestamp") {
            let text = start.text()?;
            let time = text.parse().ok().map(Timestamp::from_seconds).or_else(|| Timestamp::parse_rfc3339(text));
            self.start_ms = time.ok_or_else(|| start.error("expected seconds since 1970, or RFC 3339"))?.0 / 1_000_000;
        }
        self.load()?;
        let external = External {
            labels: read_labels(test, "external_labels")?,
            url: test.text_for("external_url")?.to_owned(),
            ..External::default()
        };
        for group in &mut groups {
            group.external = external.clone();
        }
        let alerts = timed(test, "alert_rule_test")?;
        let queries = timed(test, "promql_expr_test")?;
        let last_step = alerts.iter().chain(&queries).map(|(after_ms, _)| after_ms / self.step_ms).max().unwrap_or(0);
        if last_step > TEST_EVALUATIONS_MAX {
            return Err(test.error(format!("it needs more than {TEST_EVALUATIONS_MAX} evaluations")));
        }
        for step in 0..=last_step {
            for group in &mut groups {
                let now_ms = self.start_ms + step * self.step_ms;
                let evaluated = group.evaluate(now_ms, &self.store, &mut |work| self.store.write(work));
                if let Some((rule, error)) = evaluated.failed.first() {
                    return Err(test.error(format!("the rule {rule:?} fails at {} s: {error}", now_ms / 1_000)));
                }
            }
            let due = alerts.iter().filter(|(after_ms, _)| after_ms / self.step_ms == step);
            self.outcomes.extend(due.map(|(_, case)| check_alerts(case, &groups)));
        }
        for (after_ms, case) in queries {
            self.outcomes.push(self.check_query(case, self.start_ms + after_ms));
        }
        Ok(())
    }

    fn load(&mut self) -> Result<(), LocatedError> {
        let interval_ms = interval_ms(self.test, "interval", self.step_ms)?;
        let mut count = 0;
        for series in self.test.list_for("input_series")? {
            series.allow_keys(&["series", "values"])?;
            let labels = read_series(series, "series")?;
            let items = read_items(series, "values")?;
            count += items.iter().map(sample_weight).sum::<usize>();
            let span_ms = i64::try_from(items.len()).ok().and_then(|length| length.checked_mul(interval_ms));
            if count > TEST_SAMPLES_MAX || span_ms.is_none_or(|span_ms| span_ms > i64::MAX / 4) {
                return Err(series.error(format!("the input is too long; at most {TEST_SAMPLES_MAX} samples fit")));
            }
            self.store.load(&labels, (0..).map(|step| self.start_ms + step * interval_ms).zip(&items));
        }
        Ok(())
    }

    fn check_query(&self, case: &Node, time_ms: i64) -> Result<(), LocatedError> {
        case.allow_keys(&["expr", "eval_time", "exp_samples"])?;
        let text = case.text_for("expr")?;
        let subject = format!("`{}` at {}", text.trim(), case.get("eval_time").map_or(Ok("0"), Node::text)?);
        let result = Query::parse(text).and_then(|query| self.store.ask(&query, time_ms));
        let points = result.map_err(RuleError::from).and_then(points_of);
        let points = points.map_err(|error| case.error(format!("{subject}: {error}")))?;
        let mut expected = Vec::new();
        for sample in case.list_for("exp_samples")? {
            sample.allow_keys(&["labels", "value", "histogram"])?;
            let labels = read_series(sample, "labels")?;
            let value = match &read_items(sample, "histogram")?[..] {
                [Item::Histogram(histogram, _)] => shown_histogram(histogram),
                [] => {
                    let value = sample_number(sample)?;
                    let found = points.iter().find(|point| point.labels == labels).map(|point| point.value);
                    shown_number(
                        found
                            .filter(|found: &f64| {
                                self.is_fuzzy && (value.next_down()..=value.next_up()).contains(found)
                            })
                            .unwrap_or(value),
                    )
                }
                _ => return Err(sample.error("histogram: expected one histogram, such as {{count:1 sum:2}}")),
            };
            expected.push(format!("{} {value}", shown(&labels)));
        }
        let found = points.iter().map(|point| {
            let value = point.histogram.as_deref().map_or_else(|| shown_number(point.value), shown_histogram);
            format!("{} {value}", shown(&point.labels))
        });
        compare(expected, found.collect()).map_err(|difference| case.error(format!("{subject}:{difference}")))
    }
}

/// Counts an input sample as one, plus its buckets.
fn sample_weight(item: &Item) -> usize {
    if let Item::Histogram(histogram, _) = item { 1 + histogram.bucket_count() } else { 1 }
}

fn check_alerts(case: &Node, groups: &[Group]) -> Result<(), LocatedError> {
    case.allow_keys(&["eval_time", "alertname", "exp_alerts"])?;
    let name = case.get("alertname").ok_or_else(|| case.error("`alertname` is missing"))?.text()?;
    let mut expected = Vec::new();
    for alert in case.list_for("exp_alerts")? {
        alert.allow_keys(&["exp_labels", "exp_annotations"])?;
        let mut labels: Vec<_> = read_labels(alert, "exp_labels")?.iter().cloned().collect();
        labels.push(("alertname".into(), name.into()));
        expected.push(format_alert(&LabelSet::new(labels), &read_labels(alert, "exp_annotations")?));
    }
    let alerts = || groups.iter().flat_map(Group::alerts).filter(|alert| alert.labels.get("alertname") == name);
    let found = alerts().filter(|alert| alert.state == AlertState::Firing).map(|alert| {
        let annotations = alert.annotations.iter().map(|(name, text)| (name.as_str().into(), text.as_str().into()));
        format_alert(&alert.labels, &LabelSet::new(annotations.collect()))
    });
    let Err(mut difference) = compare(expected, found.collect()) else { return Ok(()) };
    for alert in alerts().filter(|alert| alert.state == AlertState::Pending) {
        difference.push_str(&format!("\n    pending:    {}", shown(&alert.labels)));
    }
    if !groups.iter().flat_map(|group| &group.rules).any(|state| state.rule.name() == name) {
        difference.push_str("\n    no rule in `rule_files` has this name");
    }
    Err(case.error(format!("alert {name:?} at {}:{difference}", case.get("eval_time").map_or(Ok("0"), Node::text)?)))
}

/// Formats an alert so that expected and actual ones compare as text.
fn format_alert(labels: &LabelSet, annotations: &LabelSet) -> String {
    format!("{} annotations {}", shown(labels), shown(annotations))
}

/// Lists the lines that only one side has.
fn compare(mut expected: Vec<String>, found: Vec<String>) -> Result<(), String> {
    let mut unexpected = String::new();
    for line in found {
        match expected.iter().position(|wanted| *wanted == line) {
            Some(index) => {
                expected.remove(index);
            }
            None => unexpected.push_str(&format!("\n    unexpected: {line}")),
        }
    }
    let difference = expected.iter().map(|line| format!("\n    missing:    {line}")).collect::<String>() + &unexpected;
    if difference.is_empty() { Ok(()) } else { Err(difference) }
}

fn shown(labels: &LabelSet) -> String {
    let others =
        labels.iter().filter(|(name, _)| **name != *NAME_LABEL).map(|(name, value)| format!("{name}={value:?}"));
    format!("{}{{{}}}", labels.get(NAME_LABEL), others.collect::<Vec<_>>().join(", "))
}

fn shown_number(value: f64) -> String {
    // The sum turns -0 into 0.
    (value + 0.0).to_string()
}

fn shown_histogram(histogram: &NativeHistogram) -> String {
    let mut histogram = NativeHistogram { reset_hint: ResetHint::Unknown, ..histogram.clone() };
    histogram.positive.retain(|bucket| bucket.count != 0.0);
    histogram.negative.retain(|bucket| bucket.count != 0.0);
    format!("{histogram:?}")
}

fn interval_ms(node: &Node, key: &str, default_ms: i64) -> Result<i64, LocatedError> {
    Ok(Some(millis(read_duration(node, key)?)).filter(|interval| *interval > 0).unwrap_or(default_ms))
}

/// The cases under a key, each with its `eval_time` in milliseconds.
fn timed<'a>(test: &'a Node, key: &str) -> Result<Vec<(i64, &'a Node)>, LocatedError> {
    test.list_for(key)?.iter().map(|case| Ok((millis(read_duration(case, "eval_time")?), case))).collect()
}

fn read_labels(node: &Node, key: &str) -> Result<LabelSet, LocatedError> {
    let pairs = node.map_for(key)?.into_iter().map(|(name, value)| Ok((name.into(), value.text()?.into())));
    pairs.collect::<Result<_, LocatedError>>().map(LabelSet::new)
}

fn read_series(node: &Node, key: &str) -> Result<LabelSet, LocatedError> {
    let text = node.text_for(key)?.trim();
    let labels = notation::labels(text).filter(|(_, rest)| rest.is_empty()).map(|(labels, _)| labels);
    labels.ok_or_else(|| node.error(format!("{key}: {text:?} is not a series such as up{{job=\"cart\"}}")))
}

fn read_items(node: &Node, key: &str) -> Result<Vec<Item>, LocatedError> {
    notation::items(node.text_for(key)?)
        .map_err(|error| node.error(format!("{key}: {error}; write 1, 1x5, 1+2x5, _, _x5, stale or {{{{count:1}}}}")))
}

fn sample_number(sample: &Node) -> Result<f64, LocatedError> {
    let Some(value) = sample.get("value") else { return Ok(0.0) };
    // YAML writes `.inf` and `.nan`.
    let text = value.text()?.to_ascii_lowercase().replace(".inf", "inf").replace(".nan", "nan").replace('_', "");
    text.parse().map_err(|_| value.error("value: expected a number"))
}

#[cfg(test)]
mod tests;
