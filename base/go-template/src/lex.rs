//! Splits a template into tokens, and applies its trim markers and comments.

use super::value::Value;

const SPACES: [char; 4] = [' ', '\t', '\r', '\n'];

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Kind<'t> {
    /// Text outside of actions. The token after it is the first of an action.
    Text(&'t str),
    /// A keyword or a function.
    Word(&'t str),
    /// `.Name`, without the dot.
    Field(&'t str),
    /// `$name`, with the dollar sign.
    Variable(&'t str),
    Constant(Value),
    /// One of `}}`, `:=`, `=`, `|`, `(`, `)`, `,` and `.`.
    Sign(&'t str),
}

#[derive(Debug)]
pub(super) struct Token<'t> {
    pub(super) kind: Kind<'t>,
    /// Its bytes in the template.
    pub(super) start: usize,
    pub(super) end: usize,
}

pub(super) fn tokens(text: &str) -> Result<Vec<Token<'_>>, String> {
    let mut tokens = Vec::new();
    let mut rest = text;
    let mut push = |kind, from: &str, to: &str| {
        tokens.push(Token { kind, start: text.len() - from.len(), end: text.len() - to.len() });
    };
    while let Some((before, action)) = rest.split_once("{{") {
        let trimmed = action.strip_prefix('-').and_then(|action| action.strip_prefix(SPACES));
        push(Kind::Text(if trimmed.is_some() { before.trim_end_matches(SPACES) } else { before }), rest, action);
        rest = trimmed.unwrap_or(action);
        if let Some(comment) = rest.strip_prefix("/*") {
            let (_, after) = comment.split_once("*/").ok_or("unclosed comment")?;
            rest = after_action(after).ok_or("comment ends before closing delimiter")?;
            continue;
        }
        loop {
            if let Some(after) = after_action(rest) {
                push(Kind::Sign("}}"), rest, after);
                rest = after;
                break;
            }
            if let Some(after) = rest.strip_prefix(SPACES) {
                rest = after;
                continue;
            }
            let (kind, length) = token(rest)?;
            push(kind, rest, &rest[length..]);
            rest = &rest[length..];
        }
    }
    push(Kind::Text(rest), rest, "");
    Ok(tokens)
}

/// The text after `}}` or ` -}}`.
fn after_action(text: &str) -> Option<&str> {
    text.strip_prefix("}}").or_else(|| Some(text.strip_prefix(SPACES)?.strip_prefix("-}}")?.trim_start_matches(SPACES)))
}

/// The token that `text` begins with, and its length.
fn token(text: &str) -> Result<(Kind<'_>, usize), String> {
    let first = text.chars().next().ok_or("unclosed action: missing }}")?;
    let second = text.chars().nth(1).unwrap_or(' ');
    Ok(match first {
        ':' if second == '=' => (Kind::Sign(":="), 2),
        '$' => (Kind::Variable(&text[..word_end(text, 1)]), word_end(text, 1)),
        '.' if is_in_word(second) && !second.is_ascii_digit() => {
            (Kind::Field(&text[1..word_end(text, 1)]), word_end(text, 1))
        }
        '.' if !second.is_ascii_digit() => (Kind::Sign("."), 1),
        '=' | '|' | '(' | ')' | ',' => (Kind::Sign(&text[..1]), 1),
        '"' | '`' | '\'' => {
            let (content, after) =
                basics::go_string::parse_lossy(text).ok_or("unterminated or invalid quoted string")?;
            let mut letters = content.chars();
            let value = match (first, letters.next(), letters.next()) {
                ('\'', Some(letter), None) => Value::Int(u32::from(letter).into()),
                ('\'', ..) => return Err(format!("'{content}' is not one character; use double quotes for strings")),
                _ => Value::text(&content),
            };
            (Kind::Constant(value), text.len() - after.len())
        }
        '.' | '+' | '-' | '0'..='9' => {
            let end =
                text[1..].find(|next| !is_in_word(next) && !".+-".contains(next)).map_or(text.len(), |end| end + 1);
            let value = number(&text[..end]).ok_or_else(|| format!("bad number syntax: {:?}", &text[..end]))?;
            (Kind::Constant(value), end)
        }
        _ if is_in_word(first) => {
            let kind = match &text[..word_end(text, 0)] {
                "true" => Kind::Constant(Value::Bool(true)),
                "false" => Kind::Constant(Value::Bool(false)),
                "nil" => Kind::Constant(Value::Nil),
                word => Kind::Word(word),
            };
            (kind, word_end(text, 0))
        }
        _ => return Err(format!("unexpected {first:?} in an action")),
    })
}

/// Returns the offset after the identifier that starts at `from`.
fn word_end(text: &str, from: usize) -> usize {
    text[from..].find(|next| !is_in_word(next)).map_or(text.len(), |end| from + end)
}

/// Whether an identifier may contain this character.
fn is_in_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_'
}

/// A number literal of Go.
fn number(written: &str) -> Option<Value> {
    let text = written.replace('_', "").to_ascii_lowercase();
    if let Some(parts) = text.strip_suffix('i') {
        // The imaginary part begins at the last sign that is not in an exponent.
        let sign = parts.rmatch_indices(['+', '-']).find(|(index, _)| !parts[..*index].ends_with('e'));
        let (real, imaginary) = parts.split_at(sign.map_or(0, |(index, _)| index));
        return Some(Value::Complex(if real.is_empty() { 0.0 } else { real.parse().ok()? }, imaginary.parse().ok()?));
    }
    let (sign, magnitude) = text.split_at(usize::from(text.starts_with(['+', '-'])));
    match magnitude.split_at_checked(2) {
        Some(("0x", digits)) => {
            let Some((mantissa, exponent)) = digits.split_once('p') else { return parse_integer(sign, digits, 16) };
            // Each hexadecimal digit after the point is four bits.
            let fraction_digits =
                i32::try_from(mantissa.split_once('.').map_or(0, |(_, fraction)| fraction.len())).ok()?;
            let exponent = exponent.parse::<i32>().ok()?.checked_sub(fraction_digits.checked_mul(4)?)?;
            let Value::Int(mantissa) = parse_integer(sign, &mantissa.replace('.', ""), 16)? else { return None };
            Some(Value::Float(mantissa as f64 * 2f64.powi(exponent)))
        }
        Some(("0o", digits)) => parse_integer(sign, digits, 8),
        Some(("0b", digits)) => parse_integer(sign, digits, 2),
        _ if magnitude.contains(['.', 'e']) => {
            text.parse().ok().filter(|value: &f64| value.is_finite()).map(Value::Float)
        }
        _ => parse_integer(sign, magnitude, if magnitude.starts_with('0') { 8 } else { 10 }),
    }
}

/// Parses digits whose radix prefix has been removed.
fn parse_integer(sign: &str, digits: &str, radix: u32) -> Option<Value> {
    i64::from_str_radix(&format!("{sign}{digits}"), radix).ok().map(Value::Int)
}
