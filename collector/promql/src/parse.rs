//! Parses a text into a plan.
//!
//! The grammar is that of the crate `promql-parser`. What it lacks is added around it: the locations of mistakes and of
//! expressions, regular expressions with the syntax of Prometheus, and ceilings.

mod convert;
mod mistakes;
mod pattern;
mod tokens;

use crate::limits::TEXT_BYTES_MAX;
use crate::plan::Node;
use crate::{Location, PromqlError, Settings};
use basics::contain_panic;
use std::borrow::Cow;
use tokens::{Kind, Token};

pub(crate) use pattern::{Patterns, compile as compile_pattern};

/// Reads a query.
pub(crate) fn parse(text: &str, settings: &Settings, patterns: &mut Patterns<'_>) -> Result<Node, PromqlError> {
    if text.len() > TEXT_BYTES_MAX {
        let message = format!("the query has {} bytes, and at most {TEXT_BYTES_MAX} are read", text.len());
        return Err(PromqlError::Text { place: None, message });
    }
    let tokens = tokens::tokens(text)?;
    if tokens.is_empty() {
        return Err(PromqlError::Text {
            place: Some(Location::in_text(text, 0)),
            message: "the query is empty".to_owned(),
        });
    }
    mistakes::check_texts(text, &tokens)?;
    mistakes::check_lists(text, &tokens)?;
    mistakes::check_names(text, &tokens)?;
    let parsed = contain_panic(|| promql_parser::parser::parse(&for_parser(&tokens)));
    match parsed {
        Some(Ok(tree)) => convert::convert(text, &tokens, tree, settings, patterns),
        Some(Err(message)) => Err(mistakes::explain(text, &tokens, &message)),
        None => Err(mistakes::explain(text, &tokens, "the query cannot be read")),
    }
}

/// Rewrites the query for the parser. Each regular expression, which it would compile in another syntax, is replaced by
/// the number of its token. Zero offsets, which it refuses, are removed.
fn for_parser(tokens: &[Token<'_>]) -> String {
    let mut text = String::new();
    let mut skipped = 0..0;
    for (index, token) in tokens.iter().enumerate() {
        if token.is_word("offset") {
            let signs = tokens[index + 1..].iter().take_while(|token| token.is_sign("-") || token.is_sign("+")).count();
            let is_zero = tokens.get(index + 1 + signs).is_some_and(Token::is_no_time);
            skipped = index..if is_zero { index + 2 + signs } else { index };
        }
        if skipped.contains(&index) {
            continue;
        }
        let before = index.checked_sub(1).map_or("", |before| tokens[before].text);
        let written = match before {
            "=~" if token.kind == Kind::Quoted => Cow::Owned(format!("\"{index}\"")),
            // The parser wants one matcher that refuses an empty text; this one does.
            "!~" if token.kind == Kind::Quoted => Cow::Owned(format!("\"|{index}\"")),
            _ => Cow::Borrowed(token.text),
        };
        text.push_str(&written);
        text.push(' ');
    }
    text
}

#[cfg(test)]
mod tests;
