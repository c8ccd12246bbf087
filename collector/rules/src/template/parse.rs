//! Parses a template into pieces.

use super::functions::ARGUMENTS;
use super::{Expression, TemplateError, TemplatePiece};

/// Deepest nesting of `if` and of parentheses.
const DEPTH_MAX: usize = 16;

pub(super) fn pieces(text: &str) -> Result<Vec<TemplatePiece>, TemplateError> {
    let mut rest = text;
    let (pieces, end) = until(&mut rest, 0)?;
    match end {
        End::Text => Ok(pieces),
        End::Else | End::Block => Err(wrong("an else or end without an if")),
    }
}

fn wrong(what: impl Into<String>) -> TemplateError {
    TemplateError(what.into())
}

/// What a list of pieces ended with.
#[derive(PartialEq)]
enum End {
    Text,
    Else,
    Block,
}

fn until(rest: &mut &str, depth: usize) -> Result<(Vec<TemplatePiece>, End), TemplateError> {
    if depth > DEPTH_MAX {
        return Err(wrong("ifs are nested too deeply"));
    }
    let mut pieces = Vec::new();
    loop {
        let Some((before, behind)) = rest.split_once("{{") else {
            push_text(&mut pieces, rest);
            *rest = "";
            return Ok((pieces, End::Text));
        };
        let (action, after) = behind.split_once("}}").ok_or_else(|| wrong("a {{ without its }}"))?;
        // A minus beside the braces takes the space there away.
        let (before, action) = match action.strip_prefix("- ") {
            Some(action) => (before.trim_end(), action),
            None => (before, action),
        };
        let (action, after) = match action.strip_suffix(" -") {
            Some(action) => (action, after.trim_start()),
            None => (action, after),
        };
        push_text(&mut pieces, before);
        *rest = after;
        let action = action.trim();
        let (word, behind) = action.split_once(char::is_whitespace).unwrap_or((action, ""));
        match word {
            "end" => return Ok((pieces, End::Block)),
            "else" if behind.is_empty() => return Ok((pieces, End::Else)),
            "if" => {
                let condition = expression(behind)?;
                let (then, end) = until(rest, depth + 1)?;
                let (otherwise, end) = if end == End::Else { until(rest, depth + 1)? } else { (Vec::new(), end) };
                if end != End::Block {
                    return Err(wrong("an if without its end"));
                }
                pieces.push(TemplatePiece::If { condition, then, otherwise });
            }
            "else" | "range" | "with" | "define" | "template" | "block" => {
                return Err(wrong(format!("{word:?} is not understood here; there are if, else and end")));
            }
            _ if action.starts_with("/*") => {}
            _ => pieces.push(TemplatePiece::Value(expression(action)?)),
        }
    }
}

fn push_text(pieces: &mut Vec<TemplatePiece>, text: &str) {
    if !text.is_empty() {
        pieces.push(TemplatePiece::Text(text.to_owned()));
    }
}

#[derive(Debug, Clone, PartialEq)]
enum Token {
    Word(String),
    Text(String),
    Number(f64),
    Open,
    Close,
    Pipe,
}

fn tokens(text: &str) -> Result<Vec<Token>, TemplateError> {
    let mut tokens = Vec::new();
    let mut letters = text.chars().peekable();
    while let Some(letter) = letters.next() {
        match letter {
            space if space.is_whitespace() => {}
            '(' => tokens.push(Token::Open),
            ')' => tokens.push(Token::Close),
            '|' => tokens.push(Token::Pipe),
            '`' => tokens.push(Token::Text(letters.by_ref().take_while(|letter| *letter != '`').collect())),
            '"' => {
                let mut text = String::new();
                loop {
                    match letters.next() {
                        Some('"') => break,
                        Some('\\') => match letters.next() {
                            Some('n') => text.push('\n'),
                            Some('t') => text.push('\t'),
                            Some(other) => text.push(other),
                            None => return Err(wrong("a quote is not closed")),
                        },
                        Some(other) => text.push(other),
                        None => return Err(wrong("a quote is not closed")),
                    }
                }
                tokens.push(Token::Text(text));
            }
            first => {
                let mut word = String::from(first);
                while let Some(next) = letters.next_if(|next| !next.is_whitespace() && !"()|\"`".contains(*next)) {
                    word.push(next);
                }
                let is_number = first.is_ascii_digit() || (first == '-' && word.len() > 1);
                tokens.push(match word.parse() {
                    Ok(number) if is_number => Token::Number(number),
                    Ok(_) | Err(_) => Token::Word(word),
                });
            }
        }
    }
    Ok(tokens)
}

fn expression(text: &str) -> Result<Expression, TemplateError> {
    let tokens = tokens(text)?;
    let mut left = &tokens[..];
    let found = pipeline(&mut left, 0)?;
    if left.is_empty() { Ok(found) } else { Err(wrong(format!("{text:?} has a parenthesis too many"))) }
}

/// Commands with pipes between them: each gets what came before it as its last argument.
fn pipeline(left: &mut &[Token], depth: usize) -> Result<Expression, TemplateError> {
    if depth > DEPTH_MAX {
        return Err(wrong("parentheses are nested too deeply"));
    }
    let mut before = None;
    loop {
        let found = command(left, before, depth)?;
        match left.first() {
            Some(Token::Pipe) => {
                *left = &left[1..];
                before = Some(found);
            }
            _ => return Ok(found),
        }
    }
}

fn command(left: &mut &[Token], before: Option<Expression>, depth: usize) -> Result<Expression, TemplateError> {
    let mut parts = Vec::new();
    let mut function = None;
    while let Some((token, rest)) = left.split_first() {
        if matches!(token, Token::Pipe | Token::Close) {
            break;
        }
        *left = rest;
        parts.push(match token {
            Token::Text(text) => Expression::Text(text.clone()),
            Token::Number(number) => Expression::Number(*number),
            Token::Open => {
                let inside = pipeline(left, depth + 1)?;
                *left = match left.split_first() {
                    Some((Token::Close, rest)) => rest,
                    _ => return Err(wrong("a parenthesis is not closed")),
                };
                inside
            }
            Token::Word(word) => match value(word) {
                Some(value) => value,
                None if parts.is_empty() && function.is_none() => {
                    function = Some(word.clone());
                    continue;
                }
                None => return Err(unknown(word)),
            },
            Token::Pipe | Token::Close => break,
        });
    }
    let Some(name) = function else {
        return match (parts.len(), before) {
            (1, None) => Ok(parts.remove(0)),
            (0, _) => Err(wrong("the braces are empty")),
            _ => Err(wrong("values are written side by side without a function before them")),
        };
    };
    parts.extend(before);
    match ARGUMENTS.iter().find(|(known, ..)| *known == name) {
        None => Err(unknown(&name)),
        Some((_, least, most)) if !(*least..=*most).contains(&parts.len()) => {
            Err(wrong(format!("{name} takes {least} to {most} values, not {}", parts.len())))
        }
        Some(_) => Ok(Expression::Call { name, arguments: parts }),
    }
}

/// A label or the value; `None` for the name of a function.
fn value(word: &str) -> Option<Expression> {
    match word {
        "$value" | ".Value" => Some(Expression::Value),
        // Always empty: these belong to servers that forward to others.
        "$externalURL" | ".ExternalURL" => Some(Expression::Text(String::new())),
        _ => {
            let label = ["$labels.", ".Labels."].iter().find_map(|front| word.strip_prefix(front));
            let external = ["$externalLabels.", ".ExternalLabels."].iter().any(|front| word.starts_with(front));
            match label {
                Some(label) => Some(Expression::Label(label.to_owned())),
                None => external.then(|| Expression::Text(String::new())),
            }
        }
    }
}

fn unknown(word: &str) -> TemplateError {
    let names: Vec<&str> = ARGUMENTS.iter().map(|(name, ..)| *name).collect();
    wrong(format!("{word:?} is not known; there are $labels.NAME, $value and the functions {}", names.join(", ")))
}
