//! Rule files in the format of Prometheus and Loki, and Kubernetes manifests of the kind `PrometheusRule`.
//!
//! Reading never fails. A rule with an error becomes an [`InvalidRule`], and so does an error in a group or in the
//! file, under the name of that group or file. That is how the API lists all of them.
//!
//! Start at [`RuleFile::parse`].

mod language;

use crate::group::{Group, RuleState};
use crate::limits::{PARSED_BYTES_PER_BYTE, QUOTED_NAME_CHARS_MAX, WINDOW_MAX, YAML_BYTES_MAX};
use crate::log_metric::LogMetric;
use crate::notation::{documents, read_duration};
use crate::overflow::AlertLimit;
use crate::rule::{AlertRule, InvalidRule, Rule, RuleKind, RuleQuery};
use crate::search::{Records, Search};
use crate::template::Template;
use crate::unit_test::store::NoWatch;
use model::{QueryWatch, Signal};
use promql::Query;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;
use yaml::{LocatedError, Node};

/// The group that lists the errors of a file as a whole.
pub(crate) const UNREADABLE_GROUP: &str = "(file)";
/// Shorter intervals are raised to this.
const INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The window of a search that sets none.
const WINDOW_DEFAULT: Duration = Duration::from_secs(300);
/// How long a group without records counts 0, unless the rule says otherwise.
const GROUP_RETENTION_DEFAULT: Duration = Duration::from_secs(86_400);

/// The content of a rule file.
#[derive(Debug, Clone)]
pub struct RuleFile {
    /// Its path.
    pub name: String,
    /// Its errors and warnings.
    pub problems: Vec<Problem>,
    pub(crate) groups: Vec<Group>,
    /// None of its rules are known.
    pub(crate) is_unreadable: bool,
    /// An error hides the name of a rule, or all rules of a group.
    pub(crate) has_hidden_rules: bool,
}

/// An error or a warning.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// `FILE:LINE:COLUMN`, or only the file.
    pub location: String,
    /// The rule or group, and what is wrong.
    pub message: String,
    /// The rule is evaluated, but probably not as it was meant.
    pub is_warning: bool,
}

/// What the rules of a group are read with.
struct GroupContext<'a> {
    labels: BTreeMap<&'a str, &'a Node>,
    interval: Duration,
    watch: &'a dyn QueryWatch,
}

impl Problem {
    pub(crate) fn new(file: &str, LocatedError { line, column, message }: LocatedError) -> Problem {
        Problem { location: format!("{file}:{line}:{column}"), message: message.into(), is_warning: false }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}: {}{}", self.location, if self.is_warning { "warning: " } else { "" }, self.message)
    }
}

impl RuleFile {
    /// Reads a text. `interval` is for groups that set none.
    pub fn parse(name: &str, text: &str, interval: Duration) -> RuleFile {
        RuleFile::parse_under(name, text, interval, &NoWatch)
    }

    /// Like [`RuleFile::parse`], for a text from any caller. A file or rule whose time or memory `watch` refuses is
    /// invalid.
    pub fn parse_under(name: &str, text: &str, interval: Duration, watch: &dyn QueryWatch) -> RuleFile {
        let groups = documents(text).and_then(|documents| {
            let mut groups = Vec::new();
            for document in &documents {
                collect_groups(document, &mut groups)?;
            }
            // Texts become syntax trees, and each value may become a problem that repeats the name of the file.
            let bytes = expanded_bytes(&groups)?.saturating_mul(PARSED_BYTES_PER_BYTE + name.len() / 4);
            let held = watch.holds(isize::try_from(bytes).unwrap_or(isize::MAX));
            held.map(|()| groups).map_err(|error| LocatedError {
                line: 1,
                column: 1,
                message: error.to_string().into(),
            })
        });
        let groups = match groups {
            Ok(groups) => groups,
            Err(cause) => return RuleFile::with_problem(name, Problem::new(name, cause), interval),
        };
        let mut file = RuleFile {
            name: name.to_owned(),
            problems: Vec::new(),
            groups: Vec::new(),
            is_unreadable: false,
            has_hidden_rules: false,
        };
        for siblings in &groups {
            let mut names = std::collections::BTreeSet::new();
            for node in siblings {
                let is_repeated = !names.insert(node.text_for("name").unwrap_or_default());
                let repeated = is_repeated.then(|| node.error("another group in this file has the same name"));
                file.add_group(node, interval, repeated, watch);
            }
        }
        file
    }

    /// Stands for a file whose text is not available.
    pub fn unreadable(name: &str, reason: String, interval: Duration) -> RuleFile {
        RuleFile::with_problem(
            name,
            Problem { location: name.to_owned(), message: reason, is_warning: false },
            interval,
        )
    }

    /// Lets the query engine check the searches, and makes those that it refuses invalid. `records` should be empty.
    #[must_use]
    pub fn with_searches_checked(mut self, records: &dyn Records) -> RuleFile {
        for state in self.groups.iter_mut().flat_map(|group| &mut group.rules) {
            let Some(search) = state.rule.search() else { continue };
            let Err(error) = search.request(0).and_then(|request| records.search(&request)) else { continue };
            let (line, column) = search.position;
            let message = format!("rule {:?}: search: {error}", state.rule.name());
            let problem = Problem::new(&self.name, LocatedError { line, column, message: message.into() });
            *state = RuleState::new(invalid(state.rule.kind.clone(), search.text(), &problem));
            self.problems.push(problem);
        }
        self
    }

    /// Limits the alerts of each rule in the group with this name.
    pub fn limit_alerts(&mut self, group: &str, limit: AlertLimit) {
        for named in self.groups.iter_mut().filter(|named| named.name == group) {
            named.alert_limit = Some(limit);
        }
    }

    /// The number of its valid rules.
    pub fn rule_count(&self) -> usize {
        self.groups.iter().flat_map(|group| &group.rules).filter(|state| state.rule.query.is_ok()).count()
    }

    fn with_problem(name: &str, problem: Problem, interval: Duration) -> RuleFile {
        let rule = invalid(RuleKind::Record(name.to_owned()), "", &problem);
        let groups = vec![Group::new(UNREADABLE_GROUP.to_owned(), name.to_owned(), interval, vec![rule])];
        RuleFile {
            name: name.to_owned(),
            problems: vec![problem],
            groups,
            is_unreadable: true,
            has_hidden_rules: false,
        }
    }

    fn note(&mut self, subject: &str, error: LocatedError) -> &mut Problem {
        let message = format!("{subject:.QUOTED_NAME_CHARS_MAX$}: {}", error.message);
        self.problems.push(Problem::new(&self.name, LocatedError { message: message.into(), ..error }));
        self.problems.last_mut().expect("it was pushed in the line above")
    }

    /// An invalid setting of a group is reported and has its default.
    fn add_group(
        &mut self,
        node: &Node,
        default_interval: Duration,
        repeated: Option<LocatedError>,
        watch: &dyn QueryWatch,
    ) {
        fn or_default<T: Default>(result: Result<T, LocatedError>, errors: &mut Vec<LocatedError>) -> T {
            result.map_err(|error| errors.push(error)).unwrap_or_default()
        }
        let mut errors = Vec::from_iter(repeated);
        // Thanos adds the last key, and the schema of PrometheusRule has it.
        let keys = ["name", "interval", "query_offset", "limit", "labels", "rules", "partial_response_strategy"];
        or_default(node.allow_keys(&keys), &mut errors);
        let name = node.text_for("name").unwrap_or_default();
        if name.is_empty() {
            errors.push(node.error("a group needs a name"));
        }
        let interval =
            Some(or_default(read_duration(node, "interval"), &mut errors)).filter(|interval| !interval.is_zero());
        let offset = or_default(read_duration(node, "query_offset"), &mut errors);
        let limit = node.get("limit").map_or(Ok(0), |limit| {
            limit.text()?.parse().map_err(|_| limit.error("limit: expected a number of series, or 0 for no limit"))
        });
        let limit = or_default(limit, &mut errors);
        let labels = or_default(node.map_for("labels"), &mut errors);
        let nodes = or_default(node.list_for("rules"), &mut errors);
        self.has_hidden_rules |= nodes.is_empty() && !errors.is_empty();
        let subject = format!("group {name:?}");
        let mut rules: Vec<Rule> = (errors.into_iter())
            .map(|error| invalid(RuleKind::Record(name.to_owned()), "", self.note(&subject, error)))
            .collect();
        let interval = interval.unwrap_or(default_interval).max(INTERVAL_MIN);
        let shared = GroupContext { labels, interval, watch };
        rules.extend(nodes.iter().map(|node| self.rule(node, &shared)));
        let mut group = Group::new(name.to_owned(), self.name.clone(), interval, rules);
        group.offset = offset;
        group.limit = limit;
        self.groups.push(group);
    }

    fn rule(&mut self, node: &Node, shared: &GroupContext<'_>) -> Rule {
        let text = |key| node.text_for(key).unwrap_or_default();
        let (subject, kind) = match (text("alert"), text("record")) {
            ("", "") => {
                self.has_hidden_rules = true;
                ("a rule without a name".to_owned(), RuleKind::Record(String::new()))
            }
            ("", name) => (format!("rule {name:?}"), RuleKind::Record(name.to_owned())),
            (name, _) => {
                let hold = Duration::ZERO;
                let keep_firing = Duration::ZERO;
                let alert = AlertRule { name: name.to_owned(), hold, keep_firing, annotations: Vec::new() };
                (format!("alert {name:?}"), RuleKind::Alert(alert))
            }
        };
        let rule = match valid_rule(node, kind.clone(), shared) {
            Ok(rule) => rule,
            Err(error) => return invalid(kind, text("expr").max(text("search")), self.note(&subject, error)),
        };
        if matches!(&rule.query, Ok(RuleQuery::Metrics(query)) if query.has_range_without_name()) {
            let message = "a range selector without a metric name reads all metrics with these labels; to count log \
                records, use only the functions of LogQL";
            self.note(&subject, node.get("expr").unwrap_or(node).error(message)).is_warning = true;
        }
        if matches!(&rule.query, Ok(RuleQuery::Logs(query)) if query.is_ambiguous()) {
            let message = r#"this is also valid PromQL, but it reads logs; add __name__=~".+" to the selector to read metrics, or |= "" after it to confirm"#;
            self.note(&subject, node.get("expr").unwrap_or(node).error(message)).is_warning = true;
        }
        let RuleKind::Alert(alert) = &rule.kind else { return rule };
        for (name, _) in rule.labels.iter().filter(|(_, template)| template.prints_value()) {
            let result = if alert.hold.is_zero() {
                "resolves and fires again"
            } else {
                "restarts its `for` period and may never fire"
            };
            let message = format!(
                "the label {name:?} contains $value, so the alert {result} whenever the value changes; move it to the annotations"
            );
            let label = node.get("labels").and_then(|labels| labels.get(name)).unwrap_or(node);
            self.note(&subject, label.error(message)).is_warning = true;
        }
        rule
    }
}

fn invalid(kind: RuleKind, query: &str, problem: &Problem) -> Rule {
    Rule { query: Err(InvalidRule { query: query.to_owned(), reason: problem.to_string() }), labels: Vec::new(), kind }
}

/// Adds the list of groups of a rule file, or of each `PrometheusRule` in a manifest. Other objects have none.
fn collect_groups(document: &Node, lists: &mut Vec<Vec<Node>>) -> Result<(), LocatedError> {
    match document.text_for("kind")? {
        "" => {
            // Other keys may hold anchors, but without `groups` they are more likely a misspelling.
            if document.get("groups").is_none() {
                document.allow_keys(&["groups"])?;
            }
            lists.push(document.list_for("groups")?.to_vec());
        }
        _ if document.get("groups").is_some() => lists.push(document.list_for("groups")?.to_vec()),
        "PrometheusRule" => {
            if let Some(spec) = document.get("spec") {
                collect_groups(spec, lists)?;
            }
        }
        "List" | "PrometheusRuleList" => {
            for item in document.list_for("items")? {
                collect_groups(item, lists)?;
            }
        }
        _ => {}
    }
    Ok(())
}

/// The size of groups with their aliases expanded, and with a copy of a group's name and labels in each of its rules.
fn expanded_bytes(lists: &[Vec<Node>]) -> Result<usize, LocatedError> {
    let mut bytes = 0;
    for group in lists.iter().flatten() {
        let shared: usize = ["name", "labels"].iter().filter_map(|key| group.get(key)).map(Node::weight).sum();
        bytes += shared * group.list_for("rules").map_or(0, <[Node]>::len);
        if bytes > YAML_BYTES_MAX {
            let message = format!(
                "the file exceeds {YAML_BYTES_MAX} bytes once each group's name and labels are copied to its rules"
            );
            return Err(group.error(message));
        }
    }
    Ok(bytes + lists.iter().flatten().map(Node::weight).sum::<usize>())
}

fn valid_rule(node: &Node, mut kind: RuleKind, shared: &GroupContext<'_>) -> Result<Rule, LocatedError> {
    shared.watch.worked(0).map_err(|error| node.error(error.to_string()))?;
    #[rustfmt::skip]
    node.allow_keys(&["alert", "record", "expr", "for", "keep_firing_for", "labels", "annotations", "search", "signal", "window", "group_retention"])?;
    if node.text_for("alert")?.is_empty() == node.text_for("record")?.is_empty() {
        return Err(node.error("a rule needs either `alert` or `record`"));
    }
    let query = match (node.get("expr"), node.get("search")) {
        (Some(expr), None) => parse_expr(node, expr, shared.watch)?,
        (None, Some(search)) => RuleQuery::Records(parse_search(node, search, &kind, shared.interval)?),
        (None, None) => return Err(node.error("a rule needs a query in `expr`, or a `search`")),
        (Some(_), Some(search)) => return Err(search.error("a rule can have `expr` or `search`, but not both")),
    };
    let hold = read_duration(node, "for")?;
    let keep_firing = read_duration(node, "keep_firing_for")?;
    let mut labels = shared.labels.clone();
    let annotations = node.map_for("annotations")?;
    labels.extend(node.map_for("labels")?);
    if let Some((name, label)) = labels.iter().find(|(name, _)| matches!(**name, "" | model::NAME_LABEL)) {
        return Err(label.error(format!("labels: a rule cannot set the label {name:?}")));
    }
    let labels = match &mut kind {
        RuleKind::Alert(alert) => {
            alert.hold = hold;
            alert.keep_firing = keep_firing;
            alert.annotations = templates("annotations", &annotations)?;
            templates("labels", &labels)?
        }
        RuleKind::Record(name) if name.contains(['{', '}']) => {
            return Err(node.error("`record` must be a metric name; put labels under `labels`"));
        }
        RuleKind::Record(_) if !hold.is_zero() || !keep_firing.is_zero() || !annotations.is_empty() => {
            return Err(node.error("`for`, `keep_firing_for` and `annotations` are only valid in alerting rules"));
        }
        RuleKind::Record(_) => labels
            .iter()
            .map(|(name, node)| Ok(((*name).to_owned(), Template::literal(node.text()?))))
            .collect::<Result<_, LocatedError>>()?,
    };
    Ok(Rule { query: Ok(query), labels, kind })
}

fn parse_expr(rule: &Node, expr: &Node, watch: &dyn QueryWatch) -> Result<RuleQuery, LocatedError> {
    if let Some(key) = ["window", "signal", "group_retention"].into_iter().find_map(|key| rule.get(key)) {
        return Err(key.error("`window`, `signal` and `group_retention` are only valid with `search`"));
    }
    let text = expr.text()?;
    match LogMetric::parse(text, watch) {
        Ok(Some(metric)) => return Ok(RuleQuery::Logs(metric)),
        Err(error) if language::has_log_stages(text) => return Err(expr.error(format!("expr: LogQL: {error}"))),
        Ok(None) | Err(_) => {}
    }
    let query = Query::parse_under(text, watch);
    let query = query.map_err(|error| expr.error(format!("expr: {error}{}", language::hint_for_expr(text))))?;
    if !query.has_one_value_per_series() {
        return Err(
            expr.error("expr: the query must return a scalar or an instant vector, not a range vector or a string")
        );
    }
    Ok(RuleQuery::Metrics(query))
}

fn parse_search(rule: &Node, text: &Node, kind: &RuleKind, interval: Duration) -> Result<Search, LocatedError> {
    let at = |key| rule.get(key).unwrap_or(rule);
    let signal = match rule.text_for("signal")? {
        "" | "logs" => Signal::Logs,
        "spans" | "traces" => Signal::Spans,
        other => return Err(at("signal").error(format!("signal: unknown signal {other:?}: expected logs or spans"))),
    };
    let window = rule.get("window").map_or(Ok(WINDOW_DEFAULT), |_| read_duration(rule, "window"))?;
    if window.is_zero() || window > WINDOW_MAX {
        return Err(at("window").error("window: expected more than 0 and at most 31d"));
    }
    if language::is_logql(text.text()?) {
        return Err(text.error("search: this looks like LogQL or PromQL, which belong in `expr`"));
    }
    // A shorter window would leave gaps between the evaluations.
    let search = Search::parse(text.text()?, signal, window.max(interval));
    let mut search = search.map_err(|error| text.error(format!("search: {error}")))?;
    let LocatedError { line, column, .. } = text.error("");
    search.position = (line, column);
    let retention = rule.get("group_retention").map(|_| read_duration(rule, "group_retention")).transpose()?;
    if retention.is_some_and(|retention| retention > WINDOW_MAX) {
        return Err(at("group_retention").error("group_retention: expected at most 31d"));
    }
    let needs_silent_groups = match kind {
        RuleKind::Alert(_) => search.alerts_on_silent_groups(),
        RuleKind::Record(_) => search.records_silent_groups(),
    };
    if needs_silent_groups {
        search.group_retention = retention.unwrap_or(GROUP_RETENTION_DEFAULT);
    }
    Ok(search)
}

fn templates(key: &str, texts: &BTreeMap<&str, &Node>) -> Result<Vec<(String, Template)>, LocatedError> {
    texts
        .iter()
        .map(|(name, node)| match Template::parse(node.text()?) {
            Ok(template) => Ok(((*name).to_owned(), template)),
            Err(error) => Err(node.error(format!("{key}.{name}: {error}"))),
        })
        .collect()
}

#[cfg(test)]
mod tests;
