//! The syntax tree of a template, and its parser.

use super::builtins;
use super::lex::{self, Kind, Token};
use super::runtime::Dialect;
use super::value::Value;
use crate::error::ParseError;
use crate::limits::{DEPTH_MAX, VARIABLES_MAX};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Characters of a command that an error message quotes.
const QUOTED_MAX: usize = 80;

/// A parsed template.
#[derive(Debug, Default)]
pub struct Program {
    pub(super) main: Vec<Node>,
    /// Templates from `define` and `block`.
    pub(super) named: BTreeMap<String, Vec<Node>>,
    pub(super) dialect: Dialect,
    printed_names: BTreeSet<String>,
    data_fields: BTreeSet<Arc<str>>,
    uses_whole_data: bool,
}

#[derive(Debug)]
pub(super) enum Node {
    Text(String),
    Action(Pipeline),
    If(Branch),
    With(Branch),
    Range(Branch),
    Template(String, Option<Pipeline>),
    Break,
    Continue,
}

#[derive(Debug)]
pub(super) struct Branch {
    pub(super) pipeline: Pipeline,
    pub(super) then: Vec<Node>,
    pub(super) otherwise: Vec<Node>,
}

#[derive(Debug)]
pub(super) struct Pipeline {
    /// The variables before `:=` or `=`.
    pub(super) variables: Vec<String>,
    pub(super) is_assignment: bool,
    pub(super) commands: Vec<Command>,
}

/// A value, or a function or method and its arguments.
#[derive(Debug)]
pub(super) struct Command {
    pub(super) source: String,
    pub(super) head: Operand,
    pub(super) arguments: Vec<Operand>,
}

#[derive(Debug)]
pub(super) struct Operand {
    pub(super) term: Term,
    pub(super) fields: Vec<String>,
}

#[derive(Debug)]
pub(super) enum Term {
    Dot,
    Constant(Value),
    Variable(String),
    Function(String),
    Pipeline(Pipeline),
}

/// What ends a list of nodes.
#[derive(PartialEq)]
enum Ending {
    Template,
    End,
    Else,
}

struct Parser<'t> {
    text: &'t str,
    tokens: &'t [Token<'t>],
    /// Where the token before `tokens` ends.
    end: usize,
    variables: Vec<&'t str>,
    depth: usize,
    is_in_range: bool,
    /// Whether `with` or `range` has replaced the dot.
    is_dot_replaced: bool,
    /// The variables and single fields in the current action.
    used_names: Vec<String>,
    program: Program,
}

impl Program {
    /// Parses a template. The error is the first syntax error, unknown function or undefined variable.
    pub fn parse(text: &str, dialect: Dialect) -> Result<Program, ParseError> {
        let mut parser = Parser {
            text,
            tokens: &lex::tokens(text).map_err(ParseError)?,
            end: 0,
            variables: dialect.variables.iter().map(|(name, _)| *name).chain(["$"]).collect(),
            depth: 0,
            is_in_range: false,
            is_dot_replaced: false,
            used_names: Vec::new(),
            program: Program { dialect, ..Program::default() },
        };
        match parser.list().map_err(ParseError)? {
            (main, Ending::Template) => Ok(Program { main, ..parser.program }),
            (_, Ending::End) => Err(ParseError("unexpected {{end}}".to_owned())),
            (_, Ending::Else) => Err(ParseError("unexpected {{else}}".to_owned())),
        }
    }

    /// Whether an action prints something that uses this variable (`$value`) or field (`Value`). Conditions do not count.
    pub fn prints(&self, name: &str) -> bool {
        self.printed_names.contains(name)
    }

    /// Lists the fields of the data that the template may read through `.` and `$`. `None` means that it may read any.
    pub fn data_fields(&self) -> Option<&BTreeSet<Arc<str>>> {
        (!self.uses_whole_data).then_some(&self.data_fields)
    }
}

impl<'t> Parser<'t> {
    fn peek(&self, ahead: usize) -> Option<&'t Kind<'t>> {
        self.tokens.get(ahead).map(|token| &token.kind)
    }

    fn advance(&mut self) {
        if let Some(token) = self.tokens.split_off_first() {
            self.end = token.end;
        }
    }

    fn accept(&mut self, kind: &Kind<'_>) -> bool {
        let is_next = self.peek(0) == Some(kind);
        if is_next {
            self.advance();
        }
        is_next
    }

    fn expect(&mut self, sign: &str) -> Result<(), String> {
        if self.accept(&Kind::Sign(sign)) { Ok(()) } else { Err(self.unexpected(sign)) }
    }

    fn unexpected(&self, wanted: &str) -> String {
        let found = self.tokens.first().map_or("", |token| self.text[token.start..token.end].trim());
        format!("expected {wanted}, found {found:?}")
    }

    fn nested<T>(&mut self, parse: impl FnOnce(&mut Self) -> Result<T, String>) -> Result<T, String> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(format!("blocks and parentheses are nested more than {DEPTH_MAX} deep"));
        }
        let parsed = parse(self);
        self.depth -= 1;
        parsed
    }

    fn list(&mut self) -> Result<(Vec<Node>, Ending), String> {
        let mut nodes = Vec::new();
        while let Some(kind) = self.peek(0) {
            match kind {
                Kind::Text(text) => {
                    self.advance();
                    if !text.is_empty() {
                        nodes.push(Node::Text((*text).to_owned()));
                    }
                }
                Kind::Word(word @ ("end" | "else" | "break" | "continue" | "define" | "block" | "template"))
                | Kind::Word(word @ ("if" | "with" | "range")) => {
                    self.advance();
                    match *word {
                        "end" => return self.expect("}}").map(|()| (nodes, Ending::End)),
                        "else" => return Ok((nodes, Ending::Else)),
                        _ => nodes.extend(self.nested(|parser| parser.control(word))?),
                    }
                }
                _ => {
                    self.used_names.clear();
                    let pipeline = self.pipeline("}}", 1)?;
                    if pipeline.variables.is_empty() {
                        self.program.printed_names.extend(self.used_names.drain(..));
                    }
                    nodes.push(Node::Action(pipeline));
                }
            }
        }
        Ok((nodes, Ending::Template))
    }

    fn list_to_end(&mut self, keyword: &str) -> Result<Vec<Node>, String> {
        match self.list()? {
            (nodes, Ending::End) => Ok(nodes),
            _ => Err(format!("{{{{{keyword}}}}} has no matching {{{{end}}}}")),
        }
    }

    /// The rest of an action that began with a keyword.
    fn control(&mut self, keyword: &str) -> Result<Option<Node>, String> {
        Ok(Some(match keyword {
            "if" => Node::If(self.branch(keyword)?),
            "with" => Node::With(self.branch(keyword)?),
            "range" => Node::Range(self.branch(keyword)?),
            "break" | "continue" if !self.is_in_range => {
                return Err(format!("{{{{{keyword}}}}} outside {{{{range}}}}"));
            }
            "break" => self.expect("}}").map(|()| Node::Break)?,
            "continue" => self.expect("}}").map(|()| Node::Continue)?,
            "define" if self.depth > 1 => return Err("{{define}} inside another block".to_owned()),
            _ => {
                let Some(Kind::Constant(Value::Text(name))) = self.peek(0) else {
                    return Err(self.unexpected("the name of a template in quotes"));
                };
                self.advance();
                let pipeline = match keyword {
                    "define" => self.expect("}}").map(|()| None)?,
                    "template" if self.accept(&Kind::Sign("}}")) => None,
                    _ => Some(self.pipeline("}}", 1)?),
                };
                if keyword != "template" {
                    self.definition(keyword, name)?;
                }
                return Ok((keyword != "define").then(|| Node::Template(name.to_string(), pipeline)));
            }
        }))
    }

    fn definition(&mut self, keyword: &str, name: &str) -> Result<(), String> {
        let outer = (std::mem::replace(&mut self.variables, vec!["$"]), std::mem::take(&mut self.is_in_range));
        let body = self.list_to_end(keyword)?;
        (self.variables, self.is_in_range) = outer;
        if self.program.named.get(name).is_none_or(|known| is_blank(known)) {
            self.program.named.insert(name.to_owned(), body);
        } else if !is_blank(&body) {
            return Err(format!("multiple definition of template {name:?}"));
        }
        Ok(())
    }

    fn branch(&mut self, keyword: &str) -> Result<Branch, String> {
        let scope = self.variables.len();
        let was_in_range = self.is_in_range;
        let is_range = keyword == "range";
        let pipeline = self.pipeline("}}", if is_range { 2 } else { 1 })?;
        self.is_in_range |= is_range;
        let was_dot_replaced = self.is_dot_replaced;
        self.is_dot_replaced |= keyword != "if";
        let (then, ending) = self.list()?;
        self.is_dot_replaced = was_dot_replaced;
        self.is_in_range = was_in_range;
        let otherwise = match ending {
            Ending::Template => return Err(format!("{{{{{keyword}}}}} has no matching {{{{end}}}}")),
            Ending::End => Vec::new(),
            // `else if` and `else with` share the end of the first branch.
            Ending::Else if !is_range && self.accept(&Kind::Word(keyword)) => {
                self.nested(|parser| parser.control(keyword))?.into_iter().collect()
            }
            Ending::Else => self.expect("}}").and_then(|()| self.list_to_end(keyword))?,
        };
        self.variables.truncate(scope);
        Ok(Branch { pipeline, then, otherwise })
    }

    fn pipeline(&mut self, closing: &str, variables_max: usize) -> Result<Pipeline, String> {
        let mut pipeline = Pipeline { variables: Vec::new(), is_assignment: false, commands: Vec::new() };
        while let (Some(Kind::Variable(name)), Some(Kind::Sign(sign @ (":=" | "=" | ",")))) =
            (self.peek(0), self.peek(1))
        {
            self.advance();
            self.advance();
            pipeline.variables.push((*name).to_owned());
            self.variables.push(name);
            if self.variables.len() > VARIABLES_MAX {
                return Err(format!("more than {VARIABLES_MAX} variables are in scope"));
            }
            pipeline.is_assignment = *sign == "=";
            if *sign != "," {
                break;
            }
            if pipeline.variables.len() == variables_max {
                return Err("too many variables are declared at once".to_owned());
            }
        }
        loop {
            let command = self.command()?;
            let is_value = matches!(command.head.term, Term::Constant(_) | Term::Dot) && command.head.fields.is_empty();
            if is_value && !pipeline.commands.is_empty() {
                return Err(format!("{} follows a | and is not a function", command.source));
            }
            pipeline.commands.push(command);
            if !self.accept(&Kind::Sign("|")) || self.peek(0) == Some(&Kind::Sign(closing)) {
                return self.expect(closing).map(|()| pipeline);
            }
        }
    }

    fn command(&mut self) -> Result<Command, String> {
        let start = self.tokens.first().map_or(self.end, |token| token.start);
        let head = self.operand()?;
        let mut arguments = Vec::new();
        while let Some(next) = self.tokens.first().filter(|next| !matches!(next.kind, Kind::Sign("|" | ")" | "}}"))) {
            if next.start == self.end {
                return Err(self.unexpected("a space"));
            }
            arguments.push(self.operand()?);
        }
        Ok(Command { source: self.text[start..self.end].chars().take(QUOTED_MAX).collect(), head, arguments })
    }

    fn operand(&mut self) -> Result<Operand, String> {
        let mut fields = Vec::new();
        let term = match self.peek(0) {
            Some(Kind::Sign(".")) => Term::Dot,
            Some(Kind::Field(name)) => {
                fields.push((*name).to_owned());
                Term::Dot
            }
            Some(Kind::Constant(value)) => Term::Constant(value.clone()),
            Some(Kind::Variable(name)) if self.variables.contains(name) => Term::Variable((*name).to_owned()),
            Some(Kind::Variable(name)) => return Err(format!("undefined variable {name:?}")),
            Some(Kind::Word(name))
                if builtins::NAMES.contains(name) || self.program.dialect.functions.contains(name) =>
            {
                Term::Function((*name).to_owned())
            }
            Some(Kind::Word(name)) => return Err(format!("function {name:?} not defined")),
            Some(Kind::Sign("(")) => {
                self.advance();
                Term::Pipeline(self.nested(|parser| parser.pipeline(")", 1))?)
            }
            _ => return Err(self.unexpected("a value or a function")),
        };
        if !matches!(term, Term::Pipeline(_)) {
            self.advance();
        }
        while let Some(Token { kind: Kind::Field(name), start, .. }) = self.tokens.first()
            && *start == self.end
        {
            fields.push((*name).to_owned());
            self.advance();
        }
        self.record_use(&term, &fields);
        Ok(Operand { term, fields })
    }

    fn record_use(&mut self, term: &Term, fields: &[String]) {
        let may_be_data = match term {
            Term::Dot => !self.is_dot_replaced,
            Term::Variable(name) => {
                self.used_names.push(name.clone());
                name == "$"
            }
            Term::Constant(_) | Term::Function(_) | Term::Pipeline(_) => false,
        };
        if may_be_data {
            self.program.uses_whole_data |= fields.is_empty();
            self.program.data_fields.extend(fields.first().map(|name| name.as_str().into()));
        }
        if let [name] = fields {
            self.used_names.push(name.clone());
        }
    }
}

/// Whether a template consists only of white space.
fn is_blank(nodes: &[Node]) -> bool {
    nodes.iter().all(|node| matches!(node, Node::Text(text) if text.trim().is_empty()))
}
