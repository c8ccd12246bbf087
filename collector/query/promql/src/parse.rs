//! Parses a text into a plan: a lexer, and a Pratt parser that builds and checks each node as it reads it.
//!
//! Always true:
//! - the first error ends the parse, and has a location;
//! - a plan is well typed, and at most [`LEVELS_MAX`] deep, so the evaluator may recurse over it.
//!
//! Start at [`parse`].

mod literals;
mod tokens;

mod calls;
mod operators;
pub(crate) mod pattern;
mod selectors;
mod times;

use crate::PromqlError;
use crate::limits::{LEVELS_MAX, TEXT_BYTES_MAX};
use crate::plan::{Kind, Node};
use std::sync::Arc;
use tokens::{Kind as TokenKind, Token, at};

pub(crate) use pattern::{Patterns, compile as compile_pattern};
pub(crate) use times::Extent;

/// Keywords that are not the name of a metric.
const RESERVED: [&str; 6] = ["bool", "on", "ignoring", "group_left", "group_right", "atan2"];
const DOTTED: &str = "write a name with dots as";

pub(crate) struct ParsedQuery {
    pub(crate) plan: Node,
    /// A duration uses `step()` or `range()`. Without an [`Extent`] such a plan is checked, but cannot be evaluated.
    pub(crate) needs_extent: bool,
}

pub(crate) fn parse(
    text: &str,
    extent: Option<Extent>,
    patterns: &mut Patterns<'_>,
) -> Result<ParsedQuery, PromqlError> {
    if text.len() > TEXT_BYTES_MAX {
        let message = format!("the query is {} bytes long, which exceeds the limit of {TEXT_BYTES_MAX}", text.len());
        return Err(PromqlError::Text { position: None, message });
    }
    let (tokens, unclosed) = tokens::tokens(text)?;
    let mut parser = Parser { text, tokens, unclosed, next: 0, level: 0, extent, needs_extent: false, patterns };
    if parser.peek().kind == TokenKind::End {
        return parser.fail(0, "the query is empty");
    }
    let mut plan = parser.expression(0)?;
    if parser.peek().is(")") {
        return parser.fail(parser.peek().start, "unmatched closing parenthesis");
    }
    if parser.peek().kind != TokenKind::End {
        return parser.unexpected("an operator");
    }
    parser.check_depth(&plan, 1)?;
    plan.mark_fixed();
    Ok(ParsedQuery { plan, needs_extent: parser.needs_extent })
}

struct Parser<'q, 'w> {
    text: &'q str,
    /// The last one is the end of the text.
    tokens: Vec<Token<'q>>,
    /// The innermost bracket that is open at the end of the text.
    unclosed: Option<Token<'q>>,
    next: usize,
    /// The depth of the recursion.
    level: usize,
    extent: Option<Extent>,
    needs_extent: bool,
    patterns: &'q mut Patterns<'w>,
}

impl<'q> Parser<'q, '_> {
    /// A literal, a selector, a call or an expression in parentheses, without the modifiers after it.
    fn primary(&mut self) -> Result<Node, PromqlError> {
        let token = self.peek();
        let after = self.ahead(1);
        let kind = match token.kind {
            TokenKind::End => return self.fail(token.start, "unexpected end of query, expected an expression"),
            TokenKind::Quoted => Kind::Text(self.quoted()?),
            _ if token.is_number() => Kind::Number(self.number()?),
            _ if self.takes("(") => {
                let inner = self.expression(0)?;
                self.expect(")", "an operator or `)`")?;
                return Ok(inner);
            }
            TokenKind::Word if token.text.contains('.') => {
                return self.fail(token.start, format!("{DOTTED} `{{\"{}\"}}`", token.text));
            }
            _ if token.is("{") => Kind::Selector(self.selector()?),
            TokenKind::Word if !RESERVED.iter().any(|word| token.is(word)) => match calls::aggregation(token) {
                Some(operator) if after.is("(") || after.is("by") || after.is("without") => self.aggregate(operator)?,
                _ if after.is("(") => self.call()?,
                _ => Kind::Selector(self.selector()?),
            },
            TokenKind::Word | TokenKind::Number | TokenKind::Sign => return self.unexpected("an expression"),
        };
        Ok(Node::new(token.start, kind))
    }

    fn number(&mut self) -> Result<f64, PromqlError> {
        if !self.peek().is_number() {
            return self.unexpected("a number");
        }
        let token = self.take();
        literals::number(token.text).or_else(|message| self.fail(token.start, message))
    }

    fn quoted(&mut self) -> Result<String, PromqlError> {
        if self.peek().kind != TokenKind::Quoted {
            return self.unexpected("a quoted string");
        }
        let Token { text, start, .. } = self.take();
        let Ok((bytes, _)) = basics::go_string::parse(text) else {
            let advice = "write `\\\\` for a backslash, or use backquotes";
            return self.fail(start, format!("unknown escape sequence in {text}: {advice}"));
        };
        String::from_utf8(bytes).or_else(|_| self.fail(start, format!("{text} is not valid UTF-8")))
    }

    /// The name of a label, bare or in quotes.
    fn label(&mut self) -> Result<String, PromqlError> {
        let Token { kind, text, start } = self.peek();
        match kind {
            TokenKind::Word if text.contains('.') => {
                let usual = text.replace('.', "_");
                self.fail(start, format!("{DOTTED} `\"{text}\"`; most labels have underscores: `{usual}`"))
            }
            TokenKind::Word if !text.contains(':') => Ok(self.take().text.to_owned()),
            TokenKind::Quoted if text.len() > 2 => self.quoted(),
            _ => self.unexpected("a label name"),
        }
    }

    /// `(a, b)`: sorted, each once.
    fn labels(&mut self) -> Result<Vec<Arc<str>>, PromqlError> {
        self.expect("(", "labels in parentheses")?;
        let mut names = Vec::new();
        while !self.takes(")") {
            names.push(self.label()?.into());
            if !self.peek().is(")") {
                self.expect(",", "`,` or `)`")?;
            }
        }
        names.sort_unstable();
        names.dedup();
        Ok(names)
    }

    /// A chain of operators is read by a loop, so the plan may be deeper than the parser's recursion.
    fn check_depth(&self, node: &Node, level: usize) -> Result<(), PromqlError> {
        self.check_level(node.position, level)?;
        for child in node.children() {
            self.check_depth(child, level + 1)?;
        }
        Ok(())
    }

    fn check_level(&self, position: usize, level: usize) -> Result<(), PromqlError> {
        if level > LEVELS_MAX {
            return self.fail(position, format!("the query is nested more than {LEVELS_MAX} levels deep"));
        }
        Ok(())
    }

    fn ahead(&self, count: usize) -> Token<'q> {
        self.tokens[(self.next + count).min(self.tokens.len() - 1)]
    }

    fn peek(&self) -> Token<'q> {
        self.ahead(0)
    }

    fn take(&mut self) -> Token<'q> {
        let token = self.peek();
        self.next += 1;
        token
    }

    fn takes(&mut self, text: &str) -> bool {
        let is_there = self.peek().is(text);
        self.next += usize::from(is_there);
        is_there
    }

    /// Takes any number of signs, and returns 1 or -1.
    fn sign(&mut self) -> f64 {
        let mut sign = 1.0;
        while self.peek().is("-") || self.peek().is("+") {
            sign *= if self.take().is("-") { -1.0 } else { 1.0 };
        }
        sign
    }

    fn expect(&mut self, text: &str, wanted: &str) -> Result<(), PromqlError> {
        if self.takes(text) { Ok(()) } else { self.unexpected(wanted) }
    }

    fn unexpected<T>(&self, wanted: &str) -> Result<T, PromqlError> {
        let token = self.peek();
        match (token.kind, self.unclosed) {
            (TokenKind::End, Some(open)) => Err(tokens::unclosed(self.text, open.start)),
            (TokenKind::End, None) => self.fail(token.start, format!("unexpected end of query, expected {wanted}")),
            _ => self.fail(token.start, format!("unexpected `{}`, expected {wanted}", token.text)),
        }
    }

    fn fail<T>(&self, position: usize, message: impl Into<String>) -> Result<T, PromqlError> {
        Err(at(self.text, position, message))
    }
}

#[cfg(test)]
mod tests;
