//! Reads a file of rules. docs/reference/ingestion-rules.md describes it.

use crate::limits::{FILE_BYTES_MAX, PATTERNS_MAX, PERCENT_MIN, RULES_MAX, STEPS_MAX};
use crate::pattern::Pattern;
use crate::rule::{Rule, Source, Step, Syntax, Target, at_character};
use crate::sampling::Sampler;
use basics::{TenantName, Timestamp};
use log_parser::level;
use log_parser::time_format::TimeFormat;
use model::{BodyPath, Field, ParseSyntax, Pipe, Signal, Value, Zone, json};
use std::mem::discriminant;
use wording::Wording;
use yaml::{Content, LocatedError, Node, YamlError};

const STEPS: [&str; 12] =
    ["parse", "time", "level", "message", "trace_id", "span_id", "set", "rename", "number", "remove", "keep", "drop"];
/// A `parse` step is what follows this in a query.
const PARSE_PIPE: &str = "* | parse ";
const NAME_CHARACTERS_MAX: usize = 64;

/// What is wrong with a file of rules, and where.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", self.wording())]
pub struct RuleError {
    /// Counted from 1.
    pub line: usize,
    /// Counted from 1, in characters.
    pub column: usize,
    /// What is wrong.
    pub message: Wording,
}

/// Is asked before each regular expression is compiled, with the memory that it will take in bytes. False ends the reading.
pub type Admit<'a> = &'a dyn Fn(usize) -> bool;

/// Compiles the rules of a file.
///
/// # Errors
/// The first error of each invalid rule.
pub fn parse_rules(text: &str, admit: Admit<'_>) -> Result<Vec<Rule>, Vec<RuleError>> {
    let nodes = rule_nodes(text).map_err(|error| vec![error.into()])?;
    let mut reader = Reader { admit, rules: Vec::new(), pattern_count: 0 };
    let errors: Vec<RuleError> = nodes.iter().filter_map(|node| reader.rule(node).err()).map(RuleError::from).collect();
    if errors.is_empty() { Ok(reader.rules) } else { Err(errors) }
}

impl RuleError {
    /// The message with its position.
    pub fn wording(&self) -> Wording {
        wording::file::at_position(self.line, self.column, self.message.clone())
    }
}

impl From<LocatedError> for RuleError {
    fn from(LocatedError { line, column, message }: LocatedError) -> RuleError {
        RuleError { line, column, message }
    }
}

struct Reader<'a> {
    admit: Admit<'a>,
    rules: Vec<Rule>,
    pattern_count: usize,
}

impl Reader<'_> {
    fn rule(&mut self, node: &Node) -> Result<(), LocatedError> {
        node.allow_keys(&["name", "query", "signal", "tenants", "steps"])?;
        let name_node = required(node, "name")?;
        let name = name_node.text()?;
        if let Some(sign) = name.chars().find(|sign| !sign.is_alphanumeric() && !matches!(sign, '-' | '_' | ' ')) {
            return Err(name_node.error(wording::ingestion::invalid_character_in_name(format!("{sign:?}"))));
        }
        if name.trim().is_empty() || name.chars().count() > NAME_CHARACTERS_MAX {
            return Err(name_node.error(wording::ingestion::invalid_name_length(NAME_CHARACTERS_MAX)));
        }
        if self.rules.iter().any(|rule| *rule.name == *name) {
            return Err(name_node.error(wording::ingestion::repeated_name(name)));
        }
        let mut tenants = Vec::new();
        for tenant in node.get("tenants").map(one_or_more).unwrap_or_default() {
            tenants.push(tenant_name(tenant)?);
        }
        let query = required(node, "query")?;
        self.admit_regexes(query, query.text()?)?;
        for signal in signals(node)? {
            let steps = self.steps(required(node, "steps")?, signal)?;
            let rule = Rule::new(name, signal, query.text()?, steps).map_err(|problem| query.error(problem))?;
            self.rules.push(Rule { tenants: tenants.clone(), ..rule });
        }
        Ok(())
    }

    fn steps(&mut self, list: &Node, signal: Signal) -> Result<Vec<Step>, LocatedError> {
        let mut steps = Vec::new();
        for node in list.list()? {
            if matches!(steps.last(), Some(Step::Drop)) {
                return Err(node.error(wording::ingestion::step_after_drop()));
            }
            let read = self.step(node, signal)?;
            if signal == Signal::Spans && read.iter().any(is_only_for_logs) {
                return Err(node.error(wording::ingestion::step_not_for_traces()));
            }
            steps.extend(read);
        }
        if !(1..=STEPS_MAX).contains(&steps.len()) {
            return Err(list.error(wording::ingestion::invalid_step_count(STEPS_MAX)));
        }
        add_implied_steps(&mut steps, signal);
        Ok(steps)
    }

    fn step(&mut self, node: &Node, signal: Signal) -> Result<Vec<Step>, LocatedError> {
        match node.text() {
            Ok("drop") => return Ok(vec![Step::Drop]),
            Ok(_) => return Err(node.error(wording::ingestion::invalid_step())),
            Err(_) => node.allow_keys(&STEPS)?,
        }
        let [(key, value)] = node.entries()? else { return Err(node.error(wording::ingestion::steps_without_dash())) };
        match key.text()? {
            "parse" => Ok(vec![self.parse_step(value)?]),
            "set" => value.entries()?.iter().map(|(name, constant)| set_step(name, constant)).collect(),
            "rename" => value.entries()?.iter().map(|(from, to)| rename_step(from, to)).collect(),
            "number" => one_or_more(value).iter().map(|name| Ok(Step::Number(field_name(name)?.into()))).collect(),
            "remove" => one_or_more(value).iter().map(remove_step).collect(),
            "keep" => Ok(vec![keep_step(value, signal)?]),
            "drop" if value.text().ok().and_then(yaml::parse_boolean) == Some(true) => Ok(vec![Step::Drop]),
            "drop" => Err(value.error(wording::ingestion::drop_with_value())),
            name => Ok(vec![take_step(name, value)?]),
        }
    }

    fn parse_step(&mut self, node: &Node) -> Result<Step, LocatedError> {
        let text = node.text()?.trim();
        let query = format!("{PARSE_PIPE}{text}");
        self.admit_regexes(node, &query)?;
        let (_, pipes) = search_lang::parse_pipeline(&query, Timestamp(0))
            .map_err(|error| node.error(at_character(error, text, PARSE_PIPE.len())))?;
        let [Pipe::Parse { syntax, from }] = &pipes[..] else {
            return Err(node.error(wording::ingestion::pipe_in_parse()));
        };
        let syntax = match syntax {
            ParseSyntax::Json => Syntax::Json,
            ParseSyntax::Logfmt => Syntax::Logfmt,
            ParseSyntax::Regex(_) if self.pattern_count == PATTERNS_MAX => {
                return Err(node.error(wording::ingestion::too_many_regexes(PATTERNS_MAX)));
            }
            ParseSyntax::Regex(regex) => {
                self.pattern_count += 1;
                Syntax::Regex(Box::new(Pattern::new(regex).map_err(|error| node.error(error.to_string()))?))
            }
        };
        Ok(Step::Parse { syntax, from: from.as_ref().map_or(Field::Body, |field| source_field(&field.column_name())) })
    }

    fn admit_regexes(&self, node: &Node, query: &str) -> Result<(), LocatedError> {
        if (self.admit)(0) && (self.admit)(search_lang::regex_bytes(query, Timestamp(0).into())) {
            return Ok(());
        }
        Err(node.error(wording::ingestion::regexes_too_costly()))
    }
}

fn rule_nodes(text: &str) -> Result<Vec<Node>, LocatedError> {
    let settings = yaml::Settings {
        expands_aliases: true,
        bytes_max: 2 * FILE_BYTES_MAX,
        values_max: FILE_BYTES_MAX,
        depth_max: 8,
    };
    let documents = yaml::documents(text, settings).map_err(|error| match error {
        YamlError::Syntax(error) => {
            LocatedError { message: wording::ingestion::with_quoting_advice(error.message), ..error }
        }
        YamlError::Expansion(error) | YamlError::TooLarge(error) => error,
    })?;
    // An editor empties a file while it saves, and a reload must not take that for the end of all rules.
    let [document] = &documents[..] else {
        let message = wording::ingestion::not_one_document();
        return Err(LocatedError { line: 1, column: 1, message });
    };
    document.root.allow_keys(&["rules"])?;
    let nodes = document.root.list_for("rules")?;
    match nodes.get(RULES_MAX) {
        Some(excess) => Err(excess.error(wording::ingestion::too_many_rules(RULES_MAX))),
        None => Ok(nodes.to_vec()),
    }
}

fn tenant_name(node: &Node) -> Result<TenantName, LocatedError> {
    let own = TenantName::self_tenant();
    if node.text()? == own.as_str() {
        return Ok(own);
    }
    node.text()?.parse::<TenantName>().map_err(|error| node.error(error.to_string()))
}

fn signals(rule: &Node) -> Result<Vec<Signal>, LocatedError> {
    let Some(node) = rule.get("signal") else { return Ok(vec![Signal::Logs]) };
    let names: Vec<&str> = one_or_more(node).iter().map(Node::text).collect::<Result<_, _>>()?;
    match names[..] {
        ["logs"] => Ok(vec![Signal::Logs]),
        ["traces" | "spans"] => Ok(vec![Signal::Spans]),
        ["logs", "traces" | "spans"] | ["traces" | "spans", "logs"] => Ok(vec![Signal::Logs, Signal::Spans]),
        _ => Err(node.error(wording::ingestion::invalid_signal())),
    }
}

/// Reads `time: ts`, or the longer `time: {from: ts, …}`. Without `from`, the field has the name of the step.
fn take_step(name: &str, node: &Node) -> Result<Step, LocatedError> {
    let mut target = Target::from_name(name);
    let from = if node.text().is_ok() {
        field_name(node)?
    } else {
        read_options(node, &mut target)?;
        node.get("from").map_or(Ok(name), field_name)?
    };
    // Lines outside a request have no ids.
    let source = if matches!(target, Target::TraceId | Target::SpanId) { Source::Optional } else { Source::Required };
    Ok(Step::Assign { source: source(source_field(from)), target })
}

fn read_options(node: &Node, target: &mut Target) -> Result<(), LocatedError> {
    match target {
        Target::Time { format, zone } => {
            node.allow_keys(&["from", "format", "zone"]).map_err(|error| LocatedError {
                message: wording::ingestion::with_comma_advice(error.message),
                ..error
            })?;
            if let Some(node) = node.get("format") {
                *format = Some(TimeFormat::new(node.text()?).map_err(|error| node.error(error.wording()))?);
            }
            if let Some(node) = node.get("zone") {
                let expected = wording::ingestion::invalid_zone();
                *zone = Some(Zone::parse(node.text()?).ok_or_else(|| node.error(expected))?);
            }
        }
        Target::Level(names) => {
            node.allow_keys(&["from", "map"])?;
            for (name, node) in node.map_for("map")? {
                names.push((
                    name.into(),
                    level::from_text(node.text()?).ok_or_else(|| node.error(wording::ingestion::invalid_level()))?,
                ));
            }
        }
        Target::Message | Target::TraceId | Target::SpanId | Target::Attribute(_) | Target::Resource(_) => {
            node.allow_keys(&["from"])?
        }
    }
    Ok(())
}

fn set_step(name: &Node, constant: &Node) -> Result<Step, LocatedError> {
    let text = constant.text()?;
    let target = target(name)?;
    if matches!(target, Target::Level(_)) && level::from_text(text).is_none() {
        return Err(constant.error(wording::ingestion::invalid_level()));
    }
    // As in YAML, a number or a boolean without quotes keeps its type. A version such as 1.10 stays a text.
    let is_plain = matches!(constant.content(), Content::Scalar { is_plain: true, .. });
    let typed = if is_plain && json::is_value(text) { json::build(text) } else { None };
    let value = typed.filter(|value| value.to_string() == text).unwrap_or_else(|| Value::Str(text.into()));
    Ok(Step::Assign { source: Source::Constant(value), target })
}

fn rename_step(from: &Node, to: &Node) -> Result<Step, LocatedError> {
    Ok(Step::Assign { source: Source::Renamed(source_field(field_name(from)?)), target: target(to)? })
}

fn remove_step(node: &Node) -> Result<Step, LocatedError> {
    match source_field(field_name(node)?) {
        Field::Attribute(key) => Ok(Step::Remove(key)),
        _ => Err(node.error(wording::ingestion::removes_part_of_line())),
    }
}

fn keep_step(node: &Node, signal: Signal) -> Result<Step, LocatedError> {
    let mut share = node;
    let mut keeps_problems = signal == Signal::Logs;
    if node.text().is_err() {
        node.allow_keys(&["share", "problems"])?;
        share = required(node, "share")?;
        match node.text_for("problems")? {
            "" => {}
            "keep" => keeps_problems = true,
            "sample" => keeps_problems = false,
            _ => return Err(required(node, "problems")?.error(wording::ingestion::invalid_problems())),
        }
    }
    let percent = share.text()?.strip_suffix('%').and_then(|number| number.trim().parse::<f64>().ok());
    match percent.filter(|percent| (PERCENT_MIN..=100.0).contains(percent)) {
        Some(percent) => Ok(Step::Keep(Sampler { rate: 100.0 / percent, keeps_problems })),
        None => Err(share.error(wording::ingestion::invalid_share(PERCENT_MIN))),
    }
}

/// A group that is named like a field of the record sets that field, unless a step says what to do with it.
fn add_implied_steps(steps: &mut Vec<Step>, signal: Signal) {
    for index in (0..steps.len()).rev() {
        let Step::Parse { syntax: Syntax::Regex(pattern), .. } = &steps[index] else { continue };
        let names = pattern.names().filter(|name| !matches!(Target::from_name(name), Target::Attribute(_)));
        let unused = names.filter(|name| !steps[index..].iter().any(|step| is_handled_by(name, step)));
        let implied = unused.map(|name| Step::Assign {
            source: Source::Optional(Field::Attribute(name.into())),
            target: Target::from_name(name),
        });
        let implied: Vec<Step> = implied.filter(|step| signal == Signal::Logs || !is_only_for_logs(step)).collect();
        steps.splice(index + 1..index + 1, implied);
    }
}

/// Whether a step uses a group, or sets the field that the group is named after.
fn is_handled_by(name: &str, step: &Step) -> bool {
    match step {
        Step::Assign { source: Source::Required(field) | Source::Optional(field) | Source::Renamed(field), target } => {
            let is_same_target = !matches!(target, Target::Resource(_))
                && discriminant(target) == discriminant(&Target::from_name(name));
            is_same_target || field.column_name() == name
        }
        Step::Remove(key) => **key == *name,
        Step::Assign { source: Source::Constant(_), .. }
        | Step::Parse { .. }
        | Step::Number(_)
        | Step::Keep(_)
        | Step::Drop => false,
    }
}

fn is_only_for_logs(step: &Step) -> bool {
    matches!(step, Step::Assign { target, .. } if !matches!(target, Target::Attribute(_) | Target::Resource(_)))
}

fn target(node: &Node) -> Result<Target, LocatedError> {
    match field_name(node)? {
        name if name.starts_with("body.") => Err(node.error(wording::ingestion::changes_part_of_line())),
        name => Ok(Target::from_name(name)),
    }
}

/// The body, a path into it, or any other field by its name.
fn source_field(name: &str) -> Field {
    match name.strip_prefix("body.").and_then(BodyPath::new) {
        Some(path) => Field::BodyPath(path),
        None if name == "body" => Field::Body,
        None => Field::Attribute(name.into()),
    }
}

fn field_name(node: &Node) -> Result<&str, LocatedError> {
    Some(node.text()?)
        .filter(|name| !name.is_empty())
        .ok_or_else(|| node.error(wording::ingestion::field_name_missing()))
}

fn one_or_more(node: &Node) -> &[Node] {
    node.list().unwrap_or(std::slice::from_ref(node))
}

fn required<'n>(node: &'n Node, key: &str) -> Result<&'n Node, LocatedError> {
    node.get(key).ok_or_else(|| node.error(wording::file::missing_key(key)))
}
