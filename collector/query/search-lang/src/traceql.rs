//! The selectors of TraceQL, Tempo's language, compiled to the same filters as our own language.
//!
//! Understood: `{ … }` with `&&`, `||`, `!` and parentheses; `&&` and `||` between selectors; `| select(…)` and a
//! further `| { … }`. Structural operators, aggregates, arithmetic and metrics get an error that names our own search.
//!
//! Always true: a query has the limits of length, depth and clauses that our own have.
//!
//! Start at [`parse`]. Names are resolved in `attribute.rs`, and comparisons in `comparison.rs`.

mod attribute;
mod comparison;
mod token;

pub use attribute::{Attribute, INTRINSICS, Subject};

use crate::error::SearchLangError;
use crate::limits::{CLAUSES_MAX, DEPTH_MAX, PIPE_ITEMS_MAX, TEXT_BYTES_MAX};
use crate::regex::Cost;
use comparison::{Condition, Operator, compare};
use model::{Filter, TraceFilter};
use std::ops::Range;
use token::{Token, tokens};

/// A compiled query.
#[derive(Debug, Clone, PartialEq)]
pub struct TraceQuery {
    /// Which traces match.
    pub filter: TraceFilter,
    /// The attributes that it compares or selects, each once. Answers show their values.
    pub attributes: Vec<Attribute>,
    /// An estimate of the memory that its regular expressions take while it runs.
    pub regex_bytes: usize,
}

/// Compiles a query.
pub fn parse(text: &str) -> Result<TraceQuery, SearchLangError> {
    if text.len() > TEXT_BYTES_MAX {
        return Err(SearchLangError::too_long(
            0..text.len(),
            format!("a query must be at most {TEXT_BYTES_MAX} bytes long"),
        ));
    }
    let mut tokens = tokens(text)?;
    tokens.reverse();
    let mut parser = Parser { text, tokens, depth: 0, clauses: 0, attributes: Vec::new(), cost: Cost::default() };
    let filter = parser.pipeline()?;
    parser.hints()?;
    if !parser.tokens.is_empty() {
        return Err(parser.unexpected("the end of the query"));
    }
    Ok(TraceQuery { filter, attributes: parser.attributes, regex_bytes: parser.cost.bytes })
}

/// The error for a part of TraceQL that is not understood.
pub fn unsupported(span: Range<usize>, what: &str) -> SearchLangError {
    let message = format!(
        "this server does not support {what} in TraceQL; Outrigger's own search can count, group and sort spans: \
         `outrigger traces 'status:error | stats count() by service'`, or /api/v1/spans/query"
    );
    SearchLangError::new(span, message)
}

struct Parser<'t> {
    text: &'t str,
    /// The next one is last.
    tokens: Vec<(Token<'t>, Range<usize>)>,
    depth: usize,
    clauses: usize,
    attributes: Vec<Attribute>,
    cost: Cost,
}

type Parsed<T> = Result<T, SearchLangError>;

impl<'t> Parser<'t> {
    fn pipeline(&mut self) -> Parsed<TraceFilter> {
        let mut filter = self.spansets()?;
        while self.take("|") {
            let span = self.span();
            if self.take_word("select") {
                self.select()?;
                continue;
            }
            if !matches!(self.tokens.last(), Some((Token::Sign("{"), _))) {
                return Err(self.unsupported_or("`select` or a selector"));
            }
            filter = match (filter, self.spanset()?) {
                // Kept flat, so that a long pipe makes no deep filter.
                (TraceFilter::Spans(Filter::And(mut all)), TraceFilter::Spans(next)) => {
                    all.push(next);
                    TraceFilter::Spans(Filter::And(all))
                }
                (TraceFilter::Spans(first), TraceFilter::Spans(next)) => {
                    TraceFilter::Spans(Filter::And(vec![first, next]))
                }
                _ => return Err(unsupported(span, "a selector in a pipe together with conditions on whole traces")),
            };
        }
        Ok(filter)
    }

    fn select(&mut self) -> Parsed<()> {
        self.expect("(")?;
        loop {
            let Some((Token::Word(name), span)) = self.tokens.last().cloned() else {
                return Err(self.unexpected("an attribute"));
            };
            self.tokens.pop();
            self.attribute(name, span)?;
            if !self.take(",") {
                return self.expect(")");
            }
        }
    }

    /// Hints such as `with (most_recent=true)` change nothing: the newest traces are always returned.
    fn hints(&mut self) -> Parsed<()> {
        if !self.take_word("with") {
            return Ok(());
        }
        self.expect("(")?;
        while self.tokens.pop_if(|(token, _)| *token != Token::Sign(")")).is_some() {}
        self.expect(")")
    }

    fn spansets(&mut self) -> Parsed<TraceFilter> {
        let all = |parser: &mut Self| Ok(only_or(parser.list("&&", Self::spanset)?, TraceFilter::And));
        Ok(only_or(self.list("||", all)?, TraceFilter::Or))
    }

    fn spanset(&mut self) -> Parsed<TraceFilter> {
        self.count_clause()?;
        if self.take("(") {
            let filter = self.nested(Self::pipeline)?;
            return self.expect(")").map(|()| filter);
        }
        self.expect("{")?;
        if self.take("}") {
            return Ok(TraceFilter::Spans(Filter::All));
        }
        let condition = self.conditions()?;
        self.expect("}").map(|()| condition.into_selector())
    }

    fn conditions(&mut self) -> Parsed<Condition> {
        let all = |parser: &mut Self| {
            let span = parser.span();
            Condition::all(parser.list("&&", Self::condition)?).ok_or_else(|| unsupported(span, MIXED))
        };
        Ok(Condition::any(self.list("||", all)?))
    }

    fn condition(&mut self) -> Parsed<Condition> {
        let span = self.span();
        if self.take("!") {
            return self.nested(Self::condition)?.negated().ok_or_else(|| unsupported(span, MIXED));
        }
        if self.take("(") {
            let condition = self.nested(Self::conditions)?;
            return self.expect(")").map(|()| condition);
        }
        self.count_clause()?;
        let left = self.operand()?;
        let operator = self.tokens.last().and_then(|(token, _)| Operator::of(token));
        let ((name, value), operator) = match (operator, &left.0) {
            (Some(operator), _) => {
                self.tokens.pop();
                let right = self.operand()?;
                if left.0.is_value() { ((right, left), operator.mirrored()) } else { ((left, right), operator) }
            }
            (None, Token::Word("true")) => return Ok(Condition::Span(Filter::All)),
            (None, Token::Word("false")) => return Ok(Condition::Span(Filter::Or(Vec::new()))),
            (None, _) if !self.ends_condition() => return Err(self.unexpected("a comparison")),
            (None, _) => ((left, (Token::Word("true"), span)), Operator::Equal),
        };
        let attribute = match name {
            (token @ Token::Word(word), span) if !token.is_value() => self.attribute(word, span)?,
            (_, span) => return Err(unsupported(span, "comparisons without an attribute")),
        };
        compare(&attribute.subject, operator, value, &mut self.cost)
    }

    fn ends_condition(&self) -> bool {
        matches!(self.tokens.last(), Some((Token::Sign("}" | ")" | "&&" | "||"), _)))
    }

    fn operand(&mut self) -> Parsed<(Token<'t>, Range<usize>)> {
        let operand = self.tokens.pop_if(|(token, _)| !matches!(token, Token::Sign(_)));
        operand.ok_or_else(|| self.unexpected("an attribute or a value"))
    }

    fn attribute(&mut self, name: &str, span: Range<usize>) -> Parsed<Attribute> {
        let attribute = Attribute::named(name).ok_or_else(|| {
            let what =
                format!("`{name}` (attributes begin with `.`, `span.` or `resource.`, and strings must be quoted)");
            unsupported(span.clone(), &what)
        })?;
        if !self.attributes.contains(&attribute) {
            if self.attributes.len() == PIPE_ITEMS_MAX {
                return Err(SearchLangError::new(span, format!("a query can use at most {PIPE_ITEMS_MAX} attributes")));
            }
            self.attributes.push(attribute.clone());
        }
        Ok(attribute)
    }

    /// One or more items with a sign between them.
    fn list<T>(&mut self, between: &str, mut item: impl FnMut(&mut Self) -> Parsed<T>) -> Parsed<Vec<T>> {
        let mut items = vec![item(self)?];
        while self.take(between) {
            items.push(item(self)?);
        }
        Ok(items)
    }

    fn nested<T>(&mut self, inner: fn(&mut Self) -> Parsed<T>) -> Parsed<T> {
        if self.depth == DEPTH_MAX {
            return Err(SearchLangError::new(
                self.span(),
                format!("a query can be nested at most {DEPTH_MAX} levels deep"),
            ));
        }
        self.depth += 1;
        let parsed = inner(self);
        self.depth -= 1;
        parsed
    }

    fn count_clause(&mut self) -> Parsed<()> {
        self.clauses += 1;
        if self.clauses > CLAUSES_MAX {
            return Err(SearchLangError::new(
                self.span(),
                format!("a query can have at most {CLAUSES_MAX} conditions"),
            ));
        }
        Ok(())
    }

    fn take(&mut self, sign: &str) -> bool {
        self.tokens.pop_if(|(token, _)| matches!(token, Token::Sign(found) if *found == sign)).is_some()
    }

    fn take_word(&mut self, word: &str) -> bool {
        self.tokens.pop_if(|(token, _)| *token == Token::Word(word)).is_some()
    }

    fn expect(&mut self, sign: &str) -> Parsed<()> {
        if self.take(sign) { Ok(()) } else { Err(self.unexpected(&format!("`{sign}`"))) }
    }

    /// The place of the next token; after the last one, the whole query.
    fn span(&self) -> Range<usize> {
        self.tokens.last().map_or(0..self.text.len(), |(_, span)| span.clone())
    }

    /// The error at a word that may begin an aggregate or a metric.
    fn unsupported_or(&self, expected: &str) -> SearchLangError {
        match self.tokens.last() {
            Some((Token::Word(word), span)) => unsupported(span.clone(), &format!("`{word}`")),
            _ => self.unexpected(expected),
        }
    }

    fn unexpected(&self, expected: &str) -> SearchLangError {
        let message = match self.tokens.last() {
            Some((Token::Sign(sign), span))
                if sign.contains(['<', '>', '~']) && expected != "an attribute or a value" =>
            {
                return unsupported(span.clone(), &format!("the structural operator `{sign}`"));
            }
            Some((Token::Sign("+" | "-" | "*" | "/" | "%" | "^"), span)) => {
                return unsupported(span.clone(), "arithmetic");
            }
            Some((_, span)) => format!("expected {expected} at `{}`", &self.text[span.clone()]),
            None => format!("unexpected end of query; expected {expected}"),
        };
        SearchLangError::new(self.span(), message)
    }
}

const MIXED: &str = "this mix of conditions on a span and on its whole trace";

fn only_or<T>(parts: Vec<T>, join: fn(Vec<T>) -> T) -> T {
    <[T; 1]>::try_from(parts).map_or_else(join, |[only]| only)
}

#[cfg(test)]
mod tests;
