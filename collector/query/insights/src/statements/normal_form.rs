//! Replaces the values in a database statement by `?`, so that statements that differ only in them are equal.
//!
//! A SQL parser would refuse much of what arrives: cut statements, any dialect, every driver's placeholders, and MongoDB's JSON. So
//! this only tells words, values and comments apart.
//!
//! Always true: no part of a literal is left in a normal form. Where [dialects disagree](super::quoting), the normal form ends.
//!
//! Start at [`normal_form`].

use super::quoting::{
    Dialect, Unclear, check_bracket, comment_length, delimited_length, escaped_length, is_in_word, is_one_of,
    quoted_length, word_length,
};
use crate::query_text::push_literally;
use model::limits::REGEX_BYTES_MAX;
use std::ops::Range;

/// Most [`patterns`] of a statement. The middle of a longer statement is not compared.
const PATTERNS_MAX: usize = 4;
/// A value, and the space and comments between two words, as regular expressions.
const VALUE: &str = r#"(?:[A-Za-z]?(?:'(?:[^']|\\')*')+|(?:"(?:[^"]|\\")*")+|[nN]?[qQ]'.*?'|\$[A-z]*\$.*?\$[A-z]*\$|%\(\S+\)s|[-+.0-9A-Z_a-z$:%@?]+)"#;
const COMMENTS: &str = r"(?:[\s;]|\/\*.*?\*\/|(?:--|#|\/\/)[^\n]*)*";
/// Ends the normal form of a statement that goes on.
const CUT: &str = " …";

/// A statement without its values.
#[derive(Debug, Clone, Default)]
pub(super) struct NormalForm {
    /// Without comments, with single spaces, with `?` for each value, and with `(?)` for each list of values.
    pub(super) text: String,
    /// The statement has values other than placeholders, or may have them.
    pub(super) has_literals: bool,
    /// The statement has a comment between two of its words.
    pub(super) has_inner_comment: bool,
}

/// What a piece of a statement is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Token {
    Space,
    Comment,
    Literal,
    /// A placeholder, or a keyword such as `NULL`.
    Placeholder,
    /// A keyword, a name or a sign.
    Word,
}

/// What decides how a token is read.
#[derive(Debug, Clone, Copy)]
struct Context<'a> {
    /// The normal form so far, without a space at its end.
    before: &'a str,
    dialect: Dialect,
    is_json: bool,
}

pub(super) fn normal_form(statement: &str, dialect: Dialect) -> NormalForm {
    let is_json = statement.trim_start().starts_with('{');
    let mut form = NormalForm::default();
    let mut follows_comment = false;
    let mut rest = statement;
    while !rest.is_empty() {
        let out = &mut form.text;
        let ctx = Context { before: out.strip_suffix(' ').unwrap_or(out), dialect, is_json };
        let Ok((token, length)) = next_token(rest, ctx) else {
            mark_as_cut(out);
            return NormalForm { has_literals: true, ..form };
        };
        match token {
            Token::Space | Token::Comment if out.is_empty() || out.ends_with(' ') => {}
            Token::Space | Token::Comment => out.push(' '),
            Token::Literal | Token::Placeholder => out.push('?'),
            Token::Word => push_word(out, &rest[..length]),
        }
        form.has_literals |= token == Token::Literal;
        form.has_inner_comment |= follows_comment && !matches!(token, Token::Space | Token::Comment);
        follows_comment |= token == Token::Comment && !out.is_empty();
        rest = &rest[length..];
    }
    form.text.truncate(form.text.trim_end_matches([' ', ';']).len());
    form
}

/// The normal form of the beginning of a statement. It does not depend on where in a list the statement was cut.
pub(super) fn normal_form_of_start(start: &str, dialect: Dialect) -> NormalForm {
    let mut form = normal_form(start.rfind([',', ' ']).map_or(start, |end| &start[..end]), dialect);
    if !form.text.ends_with(CUT) {
        mark_as_cut(&mut form.text);
    }
    form
}

fn mark_as_cut(out: &mut String) {
    out.truncate(out.trim_end_matches(['?', ',', ' ']).len());
    if let Some((_, close)) = [('(', ')'), ('[', ']')].into_iter().find(|(open, _)| out.ends_with(*open)) {
        out.extend(['?', close]);
        join_list(out, close);
    }
    out.push_str(CUT);
}

fn push_word(out: &mut String, word: &str) {
    out.push_str(word);
    match word {
        ")" => join_list(out, ')'),
        "]" => join_list(out, ']'),
        _ => {}
    }
}

/// The token at the start of a text that is not empty, and its length.
fn next_token(text: &str, ctx: Context<'_>) -> Result<(Token, usize), Unclear> {
    let comment = comment_length(text, ctx.dialect)?;
    if comment > 0 {
        return Ok((Token::Comment, comment));
    }
    if let Some(length) = string_length(text, ctx)? {
        return Ok((Token::Literal, length));
    }
    if let Some(value) = unquoted_value(text, ctx) {
        return Ok(value);
    }
    Ok(match text.as_bytes() {
        [first, ..] if first.is_ascii_whitespace() => (Token::Space, 1),
        [b'"', ..] => {
            let length = if ctx.is_json { escaped_length(text) } else { quoted_length(text, ctx.dialect)? };
            (if is_name(&text[length..], ctx) { Token::Word } else { Token::Literal }, length)
        }
        [b'`', ..] => (Token::Word, quoted_length(text, ctx.dialect)?),
        [b'[', ..] if !ctx.is_json => check_bracket(text).map(|()| (Token::Word, 1))?,
        [b':', b':', ..] => (Token::Word, 2),
        // Any character beyond ASCII is part of a word.
        _ => (Token::Word, word_length(text).max(1)),
    })
}

/// The length of the string in single quotes or in dollar quotes at the start, with its prefix.
fn string_length(text: &str, ctx: Context<'_>) -> Result<Option<usize>, Unclear> {
    let (prefix, quoted) = text.split_at(word_length(text));
    if !ctx.is_json
        && prefix.starts_with('$')
        && !prefix[1..].starts_with(|next: char| next.is_ascii_digit())
        && let Some(end) = prefix[1..].find('$')
    {
        let tag = &prefix[..end + 2];
        return Ok(Some(text[tag.len()..].find(tag).map_or(text.len(), |end| end + 2 * tag.len())));
    }
    if !quoted.starts_with('\'') {
        return Ok(None);
    }
    // Django and others write this after each LIKE. In MySQL it would be `'\\'`.
    let is_escape_clause = ctx.follows("ESCAPE") && quoted.starts_with(r"'\'") && !quoted[3..].starts_with('\'');
    let length = match prefix {
        "" if is_escape_clause => 3,
        _ if prefix.is_empty() || is_one_of(prefix, "N X B") => quoted_length(quoted, ctx.dialect)?,
        _ if is_one_of(prefix, "E") => escaped_length(quoted),
        _ if is_one_of(prefix, "Q NQ") => delimited_length(quoted),
        _ => return Ok(None),
    };
    Ok(Some(prefix.len() + length))
}

/// The number, the placeholder or the constant at the start, and its length.
fn unquoted_value(text: &str, ctx: Context<'_>) -> Option<(Token, usize)> {
    let is_operand = ctx.before.ends_with(['=', '<', '>', '(', '[', ',', ':']);
    let word = &text[..word_length(text)];
    Some(match text.as_bytes() {
        // Each savepoint has a new name.
        _ if !word.is_empty() && ctx.follows("SAVEPOINT") => (Token::Placeholder, word.len()),
        // Oracle writes a password like a name.
        _ if !word.is_empty() && ctx.follows("IDENTIFIED BY") => {
            (Token::Literal, text.find([' ', '\t', '\r', '\n', ';', '\'', '"']).unwrap_or(text.len()))
        }
        _ if starts_with_uuid(text) => (Token::Literal, UUID_LENGTH),
        [b'0'..=b'9', ..] => (Token::Literal, number_length(text)),
        [b'-' | b'+' | b'.', b'0'..=b'9', ..] if is_operand => (Token::Literal, 1 + number_length(&text[1..])),
        [b'?', ..] | [b'$', b'0'..=b'9', ..] => {
            (Token::Placeholder, 1 + text[1..].bytes().take_while(u8::is_ascii_digit).count())
        }
        [b'%', b's', ..] => (Token::Placeholder, 2),
        [b'%', b'(', ..] => {
            let end = 2 + word_length(&text[2..]);
            text[end..].starts_with(")s").then_some((Token::Placeholder, end + 2))?
        }
        [b':' | b'@', next, ..] if !ctx.is_json && next.is_ascii_alphanumeric() && !ctx.before.ends_with('@') => {
            (Token::Placeholder, 1 + word_length(&text[1..]))
        }
        _ if is_operand && is_one_of(word, "TRUE FALSE NULL") => (Token::Placeholder, word.len()),
        _ => return None,
    })
}

/// Whether a text in double quotes is certainly a name, by what is before and after it.
fn is_name(after: &str, ctx: Context<'_>) -> bool {
    let next = after.trim_start();
    if ctx.is_json {
        return next.starts_with(':');
    }
    if ctx.dialect == Dialect::Standard {
        return !ctx.follows("SAVEPOINT") && !ctx.follows("IDENTIFIED BY");
    }
    let is_key = ctx.before.ends_with(['{', ',']) && next.starts_with(':') && !next.starts_with("::");
    let is_source = ctx.follows("FROM") && !ctx.follows("DISTINCT FROM") && is_balanced(ctx.before);
    let is_table = is_source || ["JOIN", "INTO", "UPDATE", "TABLE", "SET"].iter().any(|keyword| ctx.follows(keyword));
    is_key || is_table || ctx.before.ends_with('.') || after.starts_with('.')
}

/// Whether the text closes as many parentheses as it opens.
///
/// A value may follow FROM in `TRIM(… FROM "a")` and in `IS DISTINCT FROM "a"`.
fn is_balanced(text: &str) -> bool {
    text.matches('(').count() == text.matches(')').count()
}

impl Context<'_> {
    /// Whether the normal form ends with these whole words.
    fn follows(self, keywords: &str) -> bool {
        let before = self.before.as_bytes();
        let Some(start) = before.len().checked_sub(keywords.len()) else { return false };
        before[start..].eq_ignore_ascii_case(keywords.as_bytes())
            && !before[..start].last().copied().is_some_and(is_in_word)
    }
}

const UUID_LENGTH: usize = 36;

/// Cassandra writes a UUID without quotes.
fn starts_with_uuid(text: &str) -> bool {
    text.as_bytes().get(..UUID_LENGTH).is_some_and(|bytes| {
        bytes.iter().enumerate().all(|(index, byte): (usize, &u8)| {
            if matches!(index, 8 | 13 | 18 | 23) { *byte == b'-' } else { byte.is_ascii_hexdigit() }
        })
    })
}

/// The runs of digits that do not continue a word. A normal form without any does not depend on those of its statement.
pub(super) fn numbers_in(text: &str) -> impl Iterator<Item = Range<usize>> {
    let bytes = text.as_bytes();
    let mut end = 0;
    let runs = std::iter::from_fn(move || {
        let start = end + bytes[end..].iter().position(u8::is_ascii_digit)?;
        end = start + bytes[start..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        Some(start..end)
    });
    runs.filter(move |run| !bytes[..run.start].last().copied().is_some_and(is_in_word))
}

/// Also takes `0x1f`, `1_000` and `1.5e-3`.
fn number_length(text: &str) -> usize {
    let bytes = text.as_bytes();
    1 + (1..bytes.len()).take_while(|at| continues_number(bytes, *at)).count()
}

/// Whether the byte at `at` belongs to the number before it.
fn continues_number(bytes: &[u8], at: usize) -> bool {
    bytes[at].is_ascii_alphanumeric()
        || matches!(bytes[at], b'.' | b'_')
        || (matches!(bytes[at], b'-' | b'+') && matches!(bytes[at - 1], b'e' | b'E'))
}

/// Shortens a list of values that has just ended to `(?)`, and drops it if it repeats the one before, as rows after VALUES do.
fn join_list(out: &mut String, close: char) {
    let list = if close == ')' { "(?)" } else { "[?]" };
    let start = out[..out.len() - 1].trim_end_matches(['?', ',', ' ']);
    let Some(start) = start.strip_suffix(&list[..1]).filter(|start| out[start.len()..].contains('?')) else { return };
    match start.trim_end().strip_suffix(',').map(str::trim_end).filter(|earlier| earlier.ends_with(list)) {
        Some(earlier) => out.truncate(earlier.len()),
        None => out.replace_range(start.len().., list),
    }
}

/// Regular expressions that each statement with a normal form matches, one for each stretch that fits into an expression. They
/// also match statements with a name in the place of a value.
pub(super) fn patterns(form: &NormalForm) -> Vec<String> {
    let space = if form.has_inner_comment { COMMENTS } else { r"\s*" };
    let mut patterns = Vec::new();
    let mut pattern = format!("(?s)^{COMMENTS}");
    let mut rest = form.text.strip_suffix(CUT).unwrap_or(&form.text);
    while let Some(first) = rest.chars().next() {
        let is_list = rest.starts_with("(?)") || rest.starts_with("[?]");
        let mut piece = String::new();
        match first {
            '(' if is_list => piece = format!(r"(?:\((?:{VALUE}|[,\s])+\)[,\s]*)+"),
            '[' if is_list => piece = format!(r"(?:\[(?:{VALUE}|[,\s])+\][,\s]*)+"),
            '?' => piece.push_str(VALUE),
            ' ' => piece.push_str(space),
            _ => push_literally(&mut piece, &rest[..first.len_utf8()]),
        }
        // There must be room for the end of the last expression.
        if pattern.len() + piece.len() + COMMENTS.len() >= REGEX_BYTES_MAX {
            patterns.push(std::mem::replace(&mut pattern, "(?s)".to_owned()));
        }
        pattern.push_str(&piece);
        rest = &rest[if is_list { 3 } else { first.len_utf8() }..];
    }
    if !form.text.ends_with(CUT) {
        pattern.push_str(COMMENTS);
        pattern.push('$');
    }
    patterns.push(pattern);
    // Statements that begin alike differ most in their tables and conditions, which come last.
    let excess = patterns.len().saturating_sub(PATTERNS_MAX);
    patterns.drain(1..1 + excess);
    patterns
}

#[cfg(test)]
mod tests;
