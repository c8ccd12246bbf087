//! Reads a query. Log queries are in [`stages`] and [`conditions`], metric queries in [`metrics`].

mod conditions;
mod metrics;
mod stages;

use crate::error::LogqlError;
use crate::labels::sanitized;
use crate::limits::{DEPTH_MAX, ITEMS_MAX, TEXT_BYTES_MAX};
use crate::query::{ParsedQuery, Query};
use crate::tokens::{Kind, Token, tokens};
use model::RegexSyntaxError;

/// Rewrites a regular expression of RE2 for the crate `regex`, or says what is wrong with it. PromQL has the same syntax,
/// and its crate has the one translator.
pub type Re2 = fn(&str) -> Result<String, RegexSyntaxError>;

/// Reads a log query or a metric query.
pub fn parse(text: &str, re2: Re2) -> Result<ParsedQuery, LogqlError> {
    if text.len() > TEXT_BYTES_MAX {
        return Err(LogqlError::at(
            text,
            TEXT_BYTES_MAX,
            format!("a query must be at most {TEXT_BYTES_MAX} bytes long"),
        ));
    }
    let mut parser = Parser { text, tokens: tokens(text)?, at: 0, depth: 0, re2, regexes: RegexCost::default() };
    let is_of_logs = parser.tokens.iter().find(|token| !token.is("(")).is_some_and(|token| token.is("{"));
    let query = if is_of_logs { Query::Logs(parser.log_query()?) } else { Query::Metric(parser.metric_query()?) };
    if parser.peek().kind != Kind::End {
        return Err(
            parser.expected("a line filter such as |= \"text\", a stage such as | json, or the end of the query")
        );
    }
    Ok(ParsedQuery { query, regex_bytes: parser.regexes.bytes })
}

struct Parser<'t> {
    text: &'t str,
    tokens: Vec<Token<'t>>,
    at: usize,
    depth: usize,
    re2: Re2,
    regexes: RegexCost,
}

/// The regular expressions read so far.
#[derive(Default)]
struct RegexCost {
    count: usize,
    in_log_query: usize,
    /// See [`model::regex_cost`].
    work: u64,
    bytes: usize,
}

impl<'t> Parser<'t> {
    fn peek(&self) -> &Token<'t> {
        self.ahead(0)
    }

    fn ahead(&self, count: usize) -> &Token<'t> {
        &self.tokens[(self.at + count).min(self.tokens.len() - 1)]
    }

    /// Consumes the next token if it is this symbol or keyword.
    fn take(&mut self, word: &str) -> bool {
        let is_next = self.peek().is(word);
        self.at += usize::from(is_next);
        is_next
    }

    fn expect(&mut self, word: &str) -> Result<(), LogqlError> {
        if self.take(word) { Ok(()) } else { Err(self.expected(&format!("`{word}`"))) }
    }

    /// An error at the next token.
    fn error_here(&self, message: impl Into<String>) -> LogqlError {
        LogqlError::at(self.text, self.peek().offset, message)
    }

    fn expected(&self, what: &str) -> LogqlError {
        match self.peek().written {
            "" => self.error_here(format!("unexpected end of query; expected {what}")),
            found => self.error_here(format!("unexpected `{found}`; expected {what}")),
        }
    }

    /// The name of a label. Dots may be written for underscores.
    fn label(&mut self) -> Result<Box<str>, LogqlError> {
        if self.peek().kind != Kind::Name {
            return Err(self.expected("a label name"));
        }
        let name = sanitized(self.peek().written).into();
        self.at += 1;
        Ok(name)
    }

    /// Reads a string with `read`, whose complaint is reported at the string.
    fn string<T>(&mut self, read: impl FnOnce(&mut Self, &str) -> Result<T, String>) -> Result<T, LogqlError> {
        let Kind::Text(text) = self.peek().kind.clone() else { return Err(self.expected("a quoted string")) };
        let value = read(self, &text).map_err(|message| self.error_here(message))?;
        self.at += 1;
        Ok(value)
    }

    /// Rewrites a regular expression of RE2. The error is a message for [`Parser::string`].
    fn translate_re2(&self, pattern: &str) -> Result<String, String> {
        (self.re2)(pattern).map_err(|error| error.to_string())
    }

    /// One or more items with commas between them.
    fn list<T>(&mut self, item: fn(&mut Self) -> Result<T, LogqlError>) -> Result<Vec<T>, LogqlError> {
        let mut items = vec![item(self)?];
        while self.take(",") {
            if items.len() == ITEMS_MAX {
                return Err(self.error_here(format!("a list can have at most {ITEMS_MAX} items")));
            }
            items.push(item(self)?);
        }
        Ok(items)
    }

    /// Reads what follows an opening parenthesis, and the closing one.
    fn nested<T>(&mut self, inner: fn(&mut Self) -> Result<T, LogqlError>) -> Result<T, LogqlError> {
        if self.depth == DEPTH_MAX {
            return Err(self.error_here(format!("parentheses can be nested at most {DEPTH_MAX} levels deep")));
        }
        self.depth += 1;
        let value = inner(self)?;
        self.depth -= 1;
        self.expect(")").map(|()| value)
    }
}
