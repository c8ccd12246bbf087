//! The pipes that follow a filter.
//!
//! ```text
//! pipeline = [ or ] { "|" pipe }
//! ```
//!
//! Each pipe has a file, and a line in [`Keyword`] and [`pipe`]. A pipe begins with its keyword and extends to the next
//! `|` or the end. Names in it are read like fields ([`crate::field`]); white space is allowed between all of its
//! parts.

mod context;
mod fields;
mod limit;
mod parse;
mod patterns;
mod sort;
pub(crate) mod stats;
mod top;

use crate::error::SearchLangError;
use crate::grammar::{HasPipes, Parser};
use crate::limits::PIPES_MAX;
use crate::nearest::nearest;
use crate::pipe_words;
use crate::scanner::Scanner;
use model::{Filter, Pipe, Present};

/// Reads a filter and the pipes after it.
pub(crate) fn parse_pipeline(text: &str, present: Present) -> Result<(Filter, Vec<Pipe>), SearchLangError> {
    pipeline(&mut Parser::new(text, present, HasPipes::Yes)?)
}

/// The memory of the regular expressions in a text, up to its first error.
pub(crate) fn regex_bytes(text: &str, present: Present, has_pipes: HasPipes) -> usize {
    let Ok(mut parser) = Parser::new(text, present, has_pipes) else { return 0 };
    basics::ignore_error(pipeline(&mut parser), "a query with a mistake does not run");
    parser.scanner.regex_cost.bytes
}

fn pipeline(parser: &mut Parser<'_>) -> Result<(Filter, Vec<Pipe>), SearchLangError> {
    let filter = parser.filter()?;
    let mut pipes = Vec::new();
    loop {
        parser.scanner.skip_white_space();
        if !parser.is_at_pipe() {
            break;
        }
        if pipes.len() == PIPES_MAX {
            let message = wording::pipe::too_many(PIPES_MAX);
            return Err(SearchLangError::new(parser.scanner.span_here(), message));
        }
        pipes.push(pipe(parser)?);
    }
    parser.end()?;
    Ok((filter, pipes))
}

/// The keywords of pipes, in the order in which messages list them.
const KEYWORDS: &[&str] = &["where", "stats", "top", "patterns", "fields", "sort", "limit", "context", "parse"];

/// The number of bytes from a `|` to the end of the pipe's name; `None` if no pipe begins here.
pub(crate) fn length_of_beginning(scanner: &Scanner<'_>) -> Option<usize> {
    let behind = scanner.rest().strip_prefix('|')?;
    let name = behind.trim_start();
    let keyword = KEYWORDS.iter().find(|keyword| pipe_words::begins_with_keyword(name, keyword))?;
    Some(1 + (behind.len() - name.len()) + keyword.len())
}

/// Reads a pipe; the scanner is at its `|`.
fn pipe(parser: &mut Parser<'_>) -> Result<Pipe, SearchLangError> {
    let bar = parser.scanner.span_here();
    parser.scanner.advance(1);
    parser.scanner.skip_white_space();
    let start = parser.scanner.at();
    let keyword = pipe_words::word(&mut parser.scanner);
    let pipe = match keyword {
        "where" => where_pipe(parser)?,
        "stats" => stats::stats(&mut parser.scanner, parser.present.zone)?,
        "top" => top::top(&mut parser.scanner)?,
        "patterns" => patterns::patterns(&mut parser.scanner)?,
        "fields" => fields::fields(&mut parser.scanner)?,
        "sort" => sort::sort(&mut parser.scanner)?,
        "limit" => limit::limit(&mut parser.scanner)?,
        "context" => context::context(&mut parser.scanner)?,
        "parse" => parse::parse(&mut parser.scanner)?,
        unknown => {
            let (span, message) = match unknown {
                "" => (bar, wording::pipe::name_missing(KEYWORDS.join(", "))),
                _ => (start..parser.scanner.at(), wording::pipe::unknown(KEYWORDS.join(", "))),
            };
            let error = SearchLangError::new(span, message);
            return Err(match nearest(unknown, KEYWORDS) {
                Some(keyword) => error.suggest(keyword),
                None => error,
            });
        }
    };
    parser.scanner.skip_white_space();
    if parser.scanner.is_at_end() || parser.is_at_pipe() {
        return Ok(pipe);
    }
    if keyword == "where" {
        parser.end()?;
    }
    let message = wording::pipe::trailing_text(keyword);
    Err(SearchLangError::new(pipe_words::span_of_next(&parser.scanner), message))
}

/// `| where <filter>`
fn where_pipe(parser: &mut Parser<'_>) -> Result<Pipe, SearchLangError> {
    parser.scanner.skip_white_space();
    if parser.scanner.is_at_end() || parser.is_at_pipe() {
        return Err(pipe_words::missing(&parser.scanner, wording::pipe::filter_missing()));
    }
    parser.has_columns = true;
    let filter = parser.filter();
    parser.has_columns = false;
    filter.map(Pipe::Where)
}
