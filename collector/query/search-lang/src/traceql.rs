//! TraceQL, Tempo's language. A comparison of a field with a constant becomes the same filter as in our own language.
//!
//! Always true:
//! - a construct that is not supported is refused by name;
//! - `&&` and `||` bind equally tightly, from left to right, as in Tempo;
//! - a query has the limits of length, depth and clauses that our own have.
//!
//! Start at [`parse`]. This file reads the operators on span sets, [`expression`] what is inside a selector, and [`metric`]
//! the functions that make series.

mod attribute;
mod comparison;
mod expression;
mod metric;
mod status;
mod token;

pub use attribute::{Attribute, INTRINSICS, Subject};
pub use status::with_sent_status;

use crate::error::SearchLangError;
use crate::limits::{CLAUSES_MAX, DEPTH_MAX, PIPE_ITEMS_MAX, TEXT_BYTES_MAX, TRACEQL_OPERATORS_MAX};
use crate::regex::Cost;
use model::{BinaryOperator, Filter, Relation, RelationKind, Spanset, TraceMetric};
use std::ops::Range;
use token::{Token, tokens};

/// A compiled query.
#[derive(Debug, Clone, PartialEq)]
pub struct TraceQuery {
    /// Which spans match.
    pub spanset: Spanset,
    /// The series that are made of them, if the query ends with a function such as `rate()`.
    pub metric: Option<TraceMetric>,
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
    let (attributes, cost) = Default::default();
    let mut parser =
        Parser { text, tokens, end: 0, depth: 0, clauses: 0, operators: 0, is_of_set: false, attributes, cost };
    let spanset = parser.pipeline()?;
    let metric = parser.metric()?;
    parser.hints()?;
    if !parser.tokens.is_empty() {
        return Err(parser.unexpected("the end of the query"));
    }
    Ok(TraceQuery { spanset, metric, attributes: parser.attributes, regex_bytes: parser.cost.bytes })
}

/// The error for a part of TraceQL that is not understood.
fn unsupported(span: Range<usize>, what: &str) -> SearchLangError {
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
    /// Where the last token that was read ends.
    end: usize,
    depth: usize,
    clauses: usize,
    operators: usize,
    /// The current expression is about a span set, so it has aggregates and no attributes.
    is_of_set: bool,
    attributes: Vec<Attribute>,
    cost: Cost,
}

type ParseResult<T> = Result<T, SearchLangError>;

/// The structural operators without `!` or `&`.
const RELATIONS: [(&str, RelationKind); 5] = [
    (">", RelationKind::Child),
    ("<", RelationKind::Parent),
    (">>", RelationKind::Descendant),
    ("<<", RelationKind::Ancestor),
    ("~", RelationKind::Sibling),
];

impl<'t> Parser<'t> {
    /// Ends before the `|` of a metrics function.
    fn pipeline(&mut self) -> ParseResult<Spanset> {
        let mut stages = Vec::new();
        loop {
            match (stages.pop(), self.stage()?) {
                (Some(Spanset::Select(first)), Some(Spanset::Select(next))) => {
                    stages.push(Spanset::Select(self.logical(first, BinaryOperator::And, next)?));
                }
                (last, next) => stages.extend(last.into_iter().chain(next)),
            }
            if self.is_before_metric() || !self.take("|") {
                break;
            }
            self.count_clause()?;
        }
        Ok(<[Spanset; 1]>::try_from(stages).map_or_else(Spanset::Pipeline, |[only]| only))
    }

    /// `None` for `select`, which changes no span set.
    fn stage(&mut self) -> ParseResult<Option<Spanset>> {
        if self.take_word("select") {
            return self.select().map(|()| None);
        }
        if self.take_word("coalesce") {
            return self.expect("(").and_then(|()| self.expect(")")).map(|()| Some(Spanset::Coalesce));
        }
        if self.take_word("by") {
            let mut all: Vec<Spanset> = self
                .labels()?
                .into_iter()
                .map(|(name, value)| Spanset::By(format!("by({name})").into(), value))
                .collect();
            return Ok(Some(if all.len() == 1 { all.remove(0) } else { Spanset::Pipeline(all) }));
        }
        let first = self.tokens.iter().rev().map(|(token, _)| token).find(|token| **token != Token::Sign("("));
        if first.is_none_or(|token| *token == Token::Sign("{")) {
            return self.spansets().map(Some);
        }
        self.test_of_set().map(|test| Some(Spanset::Test(test)))
    }

    fn select(&mut self) -> ParseResult<()> {
        self.expect("(")?;
        loop {
            let Some((Token::Word(name), span)) = self.tokens.last().cloned() else {
                return Err(self.unexpected("an attribute"));
            };
            self.advance();
            self.attribute(name, span)?;
            if !self.take(",") {
                return self.expect(")");
            }
        }
    }

    /// Hints such as `with (most_recent=true)` change nothing: the newest traces are always returned.
    fn hints(&mut self) -> ParseResult<()> {
        if !self.take_word("with") {
            return Ok(());
        }
        self.expect("(")?;
        while self.tokens.pop_if(|(token, _)| *token != Token::Sign(")")).is_some() {}
        self.expect(")")
    }

    fn spansets(&mut self) -> ParseResult<Spanset> {
        let mut left = self.related()?;
        while let Some(join) =
            self.take("&&").then_some(Spanset::And as fn(_, _) -> _).or_else(|| self.take("||").then_some(Spanset::Or))
        {
            self.count_operator()?;
            left = join(Box::new(left), Box::new(self.related()?));
        }
        Ok(left)
    }

    fn related(&mut self) -> ParseResult<Spanset> {
        let mut left = self.spanset()?;
        while let Some((Token::Sign(sign), _)) = self.tokens.last()
            && let Some((_, kind)) = RELATIONS.iter().find(|(plain, _)| *plain == sign.trim_start_matches(['!', '&']))
        {
            let relation = Relation { kind: *kind, is_negated: sign.starts_with('!'), is_union: sign.starts_with('&') };
            self.advance();
            self.count_operator()?;
            left = Spanset::Related(Box::new(left), relation, Box::new(self.spanset()?));
        }
        Ok(left)
    }

    fn spanset(&mut self) -> ParseResult<Spanset> {
        self.count_clause()?;
        if self.take("(") {
            let spanset = self.nested(Self::pipeline)?;
            return self.expect(")").map(|()| spanset);
        }
        let span = self.span();
        if !self.take("{") {
            let is_aggregate = self.tokens.last().is_some_and(|(token, _)| matches!(token, Token::Word(word) if word.starts_with(|first: char| first.is_ascii_digit())));
            return Err(if is_aggregate {
                unsupported(span, "a comparison with a pipeline in parentheses")
            } else {
                self.unexpected("`{`")
            });
        }
        if self.take("}") {
            return Ok(Spanset::matching(Filter::All));
        }
        let condition = self.condition()?;
        self.expect("}").map(|()| Spanset::Select(condition))
    }

    fn attribute(&mut self, name: &str, span: Range<usize>) -> ParseResult<Attribute> {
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

    fn nested<T>(&mut self, inner: impl FnOnce(&mut Self) -> ParseResult<T>) -> ParseResult<T> {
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

    fn count_clause(&mut self) -> ParseResult<()> {
        self.clauses += 1;
        if self.clauses > CLAUSES_MAX {
            return Err(SearchLangError::new(
                self.span(),
                format!("a query can have at most {CLAUSES_MAX} conditions"),
            ));
        }
        Ok(())
    }

    fn count_operator(&mut self) -> ParseResult<()> {
        self.operators += 1;
        if self.operators > TRACEQL_OPERATORS_MAX {
            let message =
                format!("a query can have at most {TRACEQL_OPERATORS_MAX} operators besides lists of conditions");
            return Err(SearchLangError::new(self.span(), message));
        }
        Ok(())
    }

    fn advance(&mut self) {
        self.end = self.tokens.pop().map_or(self.end, |(_, span)| span.end);
    }

    fn take(&mut self, sign: &str) -> bool {
        let is_next = matches!(self.tokens.last(), Some((Token::Sign(found), _)) if *found == sign);
        is_next.then(|| self.advance()).is_some()
    }

    fn take_word(&mut self, word: &str) -> bool {
        let is_next = matches!(self.tokens.last(), Some((Token::Word(found), _)) if *found == word);
        is_next.then(|| self.advance()).is_some()
    }

    fn expect(&mut self, sign: &str) -> ParseResult<()> {
        if self.take(sign) { Ok(()) } else { Err(self.unexpected(&format!("`{sign}`"))) }
    }

    /// The place of the next token; after the last one, the whole query.
    fn span(&self) -> Range<usize> {
        self.tokens.last().map_or(0..self.text.len(), |(_, span)| span.clone())
    }

    fn unexpected(&self, expected: &str) -> SearchLangError {
        let message = match self.tokens.last() {
            Some((_, span)) => format!("expected {expected} at `{}`", &self.text[span.clone()]),
            None => format!("unexpected end of query; expected {expected}"),
        };
        SearchLangError::new(self.span(), message)
    }
}

#[cfg(test)]
mod tests;
