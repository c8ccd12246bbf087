//! Runs the syntax tree of a template, and counts what it uses.

use super::buffer::TextBuffer;
use super::parse::{Branch, Node, Operand, Pipeline, Program, Term};
use super::runtime::{Runtime, Settings};
use super::value::Value;
use super::{builtins, json, printf, time};
use crate::error::RunError;
use crate::limits::{DEPTH_MAX, EXPANSION_STEPS_MAX};

/// The work that is reported for one step.
const WORK_PER_STEP: usize = 64;

/// How a list of nodes ended.
#[derive(PartialEq)]
enum Flow {
    Next,
    Break,
    Continue,
}

struct Machine<'p> {
    program: &'p Program,
    runtime: &'p mut dyn Runtime,
    out: TextBuffer,
    /// Whether `out` ends inside a JSON string; `None` if it is not JSON.
    is_in_string: Option<bool>,
    variables: Vec<(&'p str, Value)>,
    /// The innermost command that failed.
    failed_at: Option<&'p str>,
    depth: usize,
    steps: usize,
    bytes: usize,
    bytes_max: usize,
}

/// Runs a template with `data` as its dot, and returns the output.
pub fn run(program: &Program, data: &Value, runtime: &mut dyn Runtime, settings: Settings) -> Result<String, RunError> {
    let predefined = program.dialect.variables.iter().filter_map(|(name, field)| Some((*name, data.field(field)?)));
    let variables = predefined.chain([("$", data.clone())]).collect();
    let out = TextBuffer::new(settings.text_bytes_max);
    let is_in_string = settings.is_json.then_some(false);
    let mut machine = Machine {
        program,
        runtime,
        out,
        is_in_string,
        variables,
        failed_at: None,
        depth: 0,
        steps: 0,
        bytes: 0,
        bytes_max: settings.total_bytes_max,
    };
    let result = machine.list(&program.main, data);
    machine.runtime.spend(machine.out.text.len())?;
    match (result, machine.failed_at) {
        (Ok(_), _) => Ok(machine.out.text),
        (Err(reason), Some(command)) => Err(RunError::Command(command.into(), reason.into())),
        (Err(reason), None) => Err(reason),
    }
}

/// Whether a text may stand in JSON without quotes: it is a number or a separator, or the template wrote it as JSON.
fn is_json_already(pipeline: &Pipeline, text: &str) -> bool {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || b"-.".contains(&byte));
    match pipeline.commands.last().map(|command| (&command.head.term, &command.head.fields[..])) {
        Some((Term::Function(name), [])) if matches!(&**name, "toJson" | "printf" | "tmpl") => true,
        Some((Term::Constant(_), _)) => true,
        Some((Term::Variable(_), [])) if matches!(text.trim(), "" | ",") => true,
        _ => is_number && text.parse::<f64>().is_ok(),
    }
}

impl<'p> Machine<'p> {
    fn step(&mut self) -> Result<(), RunError> {
        self.steps += 1;
        if self.steps > EXPANSION_STEPS_MAX {
            return Err(RunError::Limit(format!("the template takes more than {EXPANSION_STEPS_MAX} steps")));
        }
        self.runtime.spend(WORK_PER_STEP)
    }

    fn charge(&mut self, bytes: usize) -> Result<(), RunError> {
        self.bytes = self.bytes.saturating_add(bytes);
        if self.bytes > self.bytes_max {
            return Err(RunError::Limit(format!("the template processes more than {} bytes", self.bytes_max)));
        }
        self.runtime.spend(bytes)
    }

    fn nested<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T, RunError>) -> Result<T, RunError> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(RunError::Limit(format!("exceeded maximum template depth ({DEPTH_MAX})")));
        }
        let result = work(self);
        self.depth -= 1;
        result
    }

    fn list(&mut self, nodes: &'p [Node], dot: &Value) -> Result<Flow, RunError> {
        for node in nodes {
            self.step()?;
            let flow = self.node(node, dot)?;
            if flow != Flow::Next {
                return Ok(flow);
            }
        }
        Ok(Flow::Next)
    }

    fn node(&mut self, node: &'p Node, dot: &Value) -> Result<Flow, RunError> {
        match node {
            Node::Text(text) => {
                self.out.append(text)?;
                self.is_in_string = self.is_in_string.map(|is_inside| json::is_in_string_after(text, is_inside));
            }
            Node::Action(pipeline) => match self.pipeline(pipeline, dot)? {
                _ if !pipeline.variables.is_empty() => {}
                Value::Nil => self.out.append("<no value>")?,
                value if self.is_in_string == Some(true) => {
                    let text = printf::print(&[value], self.out.bytes_max)?;
                    json::push_escaped(&mut self.out, &text)?;
                }
                Value::Text(text) if self.is_in_string.is_some() && !is_json_already(pipeline, &text) => {
                    json::push_json(&mut self.out, &Value::Text(text), 0)?;
                }
                value => printf::push_value(&mut self.out, &value)?,
            },
            Node::If(branch) | Node::With(branch) | Node::Range(branch) => {
                let scope = self.variables.len();
                let flow = self.nested(|machine| {
                    let value = machine.pipeline(&branch.pipeline, dot)?;
                    match node {
                        Node::Range(_) => machine.range(branch, &value, dot),
                        _ if !value.is_true() => machine.list(&branch.otherwise, dot),
                        Node::With(_) => machine.list(&branch.then, &value),
                        _ => machine.list(&branch.then, dot),
                    }
                });
                self.variables.truncate(scope);
                return flow;
            }
            Node::Template(name, pipeline) => {
                let argument = pipeline.as_ref().map_or(Ok(Value::Nil), |pipeline| self.pipeline(pipeline, dot))?;
                self.template(name, &argument)?;
            }
            Node::Break => return Ok(Flow::Break),
            Node::Continue => return Ok(Flow::Continue),
        }
        Ok(Flow::Next)
    }

    fn range(&mut self, branch: &'p Branch, over: &Value, dot: &Value) -> Result<Flow, RunError> {
        match over {
            Value::Int(_) if branch.pipeline.variables.len() > 1 => {
                return Err(RunError::Invalid(
                    "can't use an integer to iterate over more than one variable".to_owned(),
                ));
            }
            Value::Nil | Value::Int(_) | Value::Labels(_) | Value::Map(_) | Value::List(_) => {}
            _ => return Err(RunError::Invalid(format!("range can't iterate over a {}", over.type_name()))),
        }
        if over.entry(0).is_none() {
            // As in Go, a `break` here ends this loop, and a `continue` belongs to the loop around it.
            return self.list(&branch.otherwise, dot).map(|flow| if flow == Flow::Break { Flow::Next } else { flow });
        }
        let scope = self.variables.len();
        for (key, element) in (0..).map_while(|index| over.entry(index)) {
            self.step()?;
            for (name, value) in branch.pipeline.variables.iter().rev().zip([element.clone(), key]) {
                *self.variable(name)? = value;
            }
            let flow = self.list(&branch.then, &element)?;
            self.variables.truncate(scope);
            if flow == Flow::Break {
                break;
            }
        }
        Ok(Flow::Next)
    }

    fn template(&mut self, name: &str, dot: &Value) -> Result<(), RunError> {
        let body =
            self.program.named.get(name).ok_or_else(|| RunError::Invalid(format!("template {name:?} not defined")))?;
        let outer = std::mem::replace(&mut self.variables, vec![("$", dot.clone())]);
        self.nested(|machine| machine.list(body, dot))?;
        self.variables = outer;
        Ok(())
    }

    fn variable(&mut self, name: &str) -> Result<&mut Value, RunError> {
        let found = self.variables.iter_mut().rfind(|(known, _)| *known == name);
        found.map(|(_, value)| value).ok_or_else(|| RunError::Invalid(format!("undefined variable: {name}")))
    }

    fn pipeline(&mut self, pipeline: &'p Pipeline, dot: &Value) -> Result<Value, RunError> {
        let mut piped = None;
        for command in &pipeline.commands {
            let value = match command.head.term {
                Term::Constant(Value::Nil) => Err(RunError::Invalid("nil is not a command".to_owned())),
                _ => self.operand(&command.head, &command.arguments, piped, dot),
            };
            piped = Some(value.inspect_err(|_| self.failed_at = self.failed_at.or(Some(&command.source)))?);
        }
        let value = piped.unwrap_or(Value::Nil);
        for name in &pipeline.variables {
            if pipeline.is_assignment {
                *self.variable(name)? = value.clone();
            } else {
                self.variables.push((name, value.clone()));
            }
        }
        Ok(value)
    }

    /// Evaluates an operand. A function or method gets `arguments`, and `piped` after them.
    fn operand(
        &mut self,
        operand: &'p Operand,
        arguments: &'p [Operand],
        piped: Option<Value>,
        dot: &Value,
    ) -> Result<Value, RunError> {
        self.step()?;
        let mut value = match &operand.term {
            Term::Function(name) if operand.fields.is_empty() => return self.call(name, arguments, piped, dot),
            Term::Function(name) => self.call(name, &[], None, dot)?,
            Term::Dot => dot.clone(),
            Term::Constant(value) => value.clone(),
            Term::Variable(name) => self.variable(name)?.clone(),
            Term::Pipeline(pipeline) => self.nested(|machine| machine.pipeline(pipeline, dot))?,
        };
        let mut arguments = self.arguments(arguments, piped, dot)?;
        for (index, name) in operand.fields.iter().enumerate() {
            value = match value {
                Value::Nil => Value::Nil,
                Value::Time(_) | Value::Duration(_) => {
                    let is_last = index + 1 == operand.fields.len();
                    let operands = if is_last { std::mem::take(&mut arguments) } else { vec![] };
                    let result = time::method(&value, name, &operands, self.out.bytes_max)?;
                    self.charge(result.weight())?;
                    result
                }
                _ => match self.runtime.method(&value, name) {
                    Some(list) => self.charge(value.weight()).map(|()| list)?,
                    None => self.runtime.field(&value, name).ok_or_else(|| {
                        RunError::Invalid(format!("can't evaluate field {name} in type {}", value.type_name()))
                    })?,
                },
            };
        }
        if arguments.is_empty() {
            Ok(value)
        } else {
            Err(RunError::Invalid("can't give argument to non-function".to_owned()))
        }
    }

    fn arguments(
        &mut self,
        operands: &'p [Operand],
        piped: Option<Value>,
        dot: &Value,
    ) -> Result<Vec<Value>, RunError> {
        let mut values = Vec::new();
        for operand in operands {
            values.push(self.operand(operand, &[], None, dot)?);
        }
        values.extend(piped);
        for value in &values {
            self.charge(value.weight())?;
        }
        Ok(values)
    }

    fn call(
        &mut self,
        name: &str,
        operands: &'p [Operand],
        piped: Option<Value>,
        dot: &Value,
    ) -> Result<Value, RunError> {
        if matches!(name, "and" | "or") {
            let mut last = None;
            for operand in operands {
                let value = self.operand(operand, &[], None, dot)?;
                if value.is_true() == (name == "or") {
                    return Ok(value);
                }
                last = Some(value);
            }
            return piped.or(last).ok_or_else(|| builtins::wrong_count(name, &[]));
        }
        let arguments = self.arguments(operands, piped, dot)?;
        let result = match (name, &arguments[..]) {
            ("tmpl", [template, data]) => {
                let outer = std::mem::take(&mut self.out.text);
                let is_in_string = self.is_in_string.take();
                self.template(template.as_text()?, data)?;
                self.is_in_string = is_in_string;
                Ok(Value::Text(std::mem::replace(&mut self.out.text, outer).into()))
            }
            _ if self.program.dialect.functions.contains(&name) => self.runtime.call(name, &arguments),
            _ => builtins::call(name, &arguments, self.runtime, self.out.bytes_max),
        };
        let value = result.map_err(|reason| RunError::Call(name.into(), reason.into()))?;
        self.charge(self.runtime.result_bytes(name, &value))?;
        Ok(value)
    }
}
