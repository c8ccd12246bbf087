//! Regular expressions as Prometheus reads them, rewritten for the crate `regex`.
//!
//! Prometheus has the syntax of RE2: `\d`, `\w`, `\s` and `\b` know ASCII only, `&&`, `--`, `~~` and `[` are plain characters inside a
//! class, `\Q..\E` quotes, `\07` is octal, and a brace that counts nothing stands for itself. Repeating a repetition is an error.
//! The dot matches a line's end too, and the whole text has to match.

use crate::limits::{GROUPS_MAX, PATTERN_BYTES_MAX, PATTERN_BYTES_PER_BYTE, PATTERN_BYTES_USUAL, PATTERNS_BYTES_MAX};
use model::limits::REGEX_COST_MAX;
use model::{QueryWatch, RegexSyntaxError, SeriesError, regex_cost};
use regex::{Regex, RegexBuilder};
use std::borrow::Cow;
use std::collections::HashMap;
use std::iter::Peekable;
use std::str::Chars;

/// Most repetitions that RE2 allows, `a{1000}`.
const REPEATS_MAX: u32 = 1_000;

/// Compiles an expression of at most `bytes_max`; the error is a message for the user.
pub(crate) fn compile(pattern: &str, bytes_max: usize) -> Result<Regex, String> {
    build(pattern, &rewrite(pattern, Groups::Capture)?, bytes_max)
}

fn build(pattern: &str, rewritten: &str, bytes_max: usize) -> Result<Regex, String> {
    // Its cache has the same limit.
    let built =
        RegexBuilder::new(rewritten).size_limit(bytes_max).dfa_size_limit(bytes_max.min(PATTERN_BYTES_MAX)).build();
    let regex = built.map_err(|error| match error {
        regex::Error::CompiledTooBig(_) => {
            format!(
                "regular expression `{}` is too large: use fewer repetitions or a smaller character class",
                shortened(pattern)
            )
        }
        _ => format!("invalid regular expression `{}`", shortened(pattern)),
    })?;
    if regex.captures_len() > GROUPS_MAX + 1 {
        return Err(format!("regular expression `{}` has more than {GROUPS_MAX} groups", shortened(pattern)));
    }
    Ok(regex)
}

fn shortened(pattern: &str) -> Cow<'_, str> {
    match pattern.char_indices().nth(200) {
        Some((end, _)) => format!("{}…", &pattern[..end]).into(),
        None => pattern.into(),
    }
}

/// The expressions of a query's selectors: equal ones are compiled once, and all together have a limit.
pub(crate) struct Patterns<'w> {
    /// Each with the size that it was compiled within.
    known: HashMap<String, (Regex, usize)>,
    /// What they may still take, in bytes.
    left: usize,
    watch: &'w dyn QueryWatch,
}

/// An expression needs its program, and a cache for each of two threads.
const COPIES: usize = 3;

impl<'w> Patterns<'w> {
    pub(crate) fn new(watch: &'w dyn QueryWatch) -> Patterns<'w> {
        Patterns { known: HashMap::new(), left: PATTERNS_BYTES_MAX, watch }
    }

    /// Compiles an expression. Its memory stays charged as long as the watch lives.
    pub(crate) fn compile(&mut self, pattern: &str) -> Result<Regex, PatternError> {
        if let Some((known, bytes)) = self.known.get(pattern) {
            // A clone shares the program and has a cache of its own.
            self.watch.holds(isize::try_from(*bytes).unwrap_or(isize::MAX))?;
            return Ok(known.clone());
        }
        let rewritten = rewrite(pattern, Groups::Ignore)?;
        let for_text = pattern.len() * PATTERN_BYTES_PER_BYTE;
        let mut bytes_max = PATTERN_BYTES_USUAL.max(for_text);
        let hard_limit = PATTERN_BYTES_MAX + for_text;
        loop {
            self.watch.worked(0)?;
            if bytes_max > self.left {
                let limit = PATTERNS_BYTES_MAX;
                return Err(format!("the regular expressions in the query exceed {limit} bytes in total").into());
            }
            let held = isize::try_from(bytes_max * COPIES).unwrap_or(isize::MAX);
            self.watch.holds(held)?;
            match build(pattern, &rewritten, bytes_max) {
                Ok(regex) => {
                    self.left -= bytes_max;
                    self.known.insert(pattern.to_owned(), (regex.clone(), bytes_max));
                    return Ok(regex);
                }
                Err(problem) if bytes_max >= hard_limit => return Err(problem.into()),
                // The next attempt finds the error again and reports it.
                Err(_) => self.watch.holds(-held)?,
            }
            bytes_max = (bytes_max * 8).min(hard_limit);
        }
    }
}

/// Why there is no expression.
pub(crate) enum PatternError {
    /// It is invalid or too large.
    Text(String),
    /// A limit ended the query.
    Stopped(SeriesError),
}

impl From<String> for PatternError {
    fn from(problem: String) -> PatternError {
        PatternError::Text(problem)
    }
}

impl From<SeriesError> for PatternError {
    fn from(error: SeriesError) -> PatternError {
        PatternError::Stopped(error)
    }
}

/// The text that an expression stands for, when it has no operator.
pub(crate) fn literal(pattern: &str) -> Option<&str> {
    let is_plain = !pattern.contains(|next: char| r"\.+*?()|[]{}^$".contains(next));
    is_plain.then_some(pattern)
}

/// Rewrites an expression of RE2 for the crate `regex`, without anchoring it.
pub fn from_re2(pattern: &str) -> Result<String, RegexSyntaxError> {
    unanchored(pattern, Groups::Capture)
}

fn unanchored(pattern: &str, groups: Groups) -> Result<String, RegexSyntaxError> {
    let mut writer = Writer { rest: pattern.chars().peekable(), out: String::with_capacity(pattern.len() + 8), groups };
    let written = writer.rewrite();
    written.map_err(|problem| RegexSyntaxError { problem, pattern: shortened(pattern).into_owned() })?;
    Ok(writer.out)
}

fn rewrite(pattern: &str, groups: Groups) -> Result<String, String> {
    let inner = unanchored(pattern, groups).map_err(|error| error.to_string())?;
    let rewritten = format!("^(?s:{inner})$");
    if regex_cost(&rewritten) > REGEX_COST_MAX {
        return Err(format!("regular expression `{}` has too many large character classes", shortened(pattern)));
    }
    Ok(rewritten)
}

/// What an escape stands for.
enum EscapeMeaning {
    Character(char),
    /// The inside of a class.
    Class(&'static str),
    /// The inside of a class whose opposite is meant.
    NotClass(&'static str),
    /// Understood alike on both sides: `\pL`, `\A`, `\z`.
    Same(String),
}

/// Whether unnamed groups capture. A selector does not need that.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Groups {
    Capture,
    Ignore,
}

struct Writer<'p> {
    groups: Groups,
    rest: Peekable<Chars<'p>>,
    out: String,
}

impl Writer<'_> {
    fn rewrite(&mut self) -> Result<(), String> {
        let mut depth = 0usize;
        let mut was_repeated = false;
        while let Some(next) = self.rest.next() {
            let repeats = match next {
                '*' | '+' | '?' => Some(next.to_string()),
                '{' => self.count()?,
                _ => None,
            };
            if let Some(repeats) = repeats {
                if was_repeated {
                    return Err(format!("invalid nested repetition `{repeats}`"));
                }
                self.out.push_str(&repeats);
                if self.rest.next_if_eq(&'?').is_some() {
                    self.out.push('?');
                }
                was_repeated = true;
                continue;
            }
            was_repeated = false;
            match next {
                '\\' => self.escape()?,
                '[' => self.class()?,
                '{' => self.out.push_str(r"\{"),
                '(' => depth += usize::from(self.opens_group()?),
                ')' => {
                    depth = depth.checked_sub(1).ok_or("unmatched `)`")?;
                    self.out.push(')');
                }
                _ => self.out.push(next),
            }
        }
        if depth > 0 { Err("unclosed `(`".to_owned()) } else { Ok(()) }
    }

    /// `{2}`, `{2,}` or `{2,3}` after its brace; anything else is a brace that stands for itself.
    fn count(&mut self) -> Result<Option<String>, String> {
        let ahead: String = self.rest.clone().take_while(|&next| next != '}').take(24).collect();
        let is_closed = self.rest.clone().nth(ahead.chars().count()) == Some('}');
        let (least, most) = ahead.split_once(',').map_or((ahead.as_str(), ""), |(least, most)| (least, most));
        if !is_closed || least.is_empty() || !is_digits(least) || !is_digits(most) {
            return Ok(None);
        }
        if is_too_many(least) || is_too_many(most) {
            return Err(format!("`{{{ahead}}}` repeats more than {REPEATS_MAX} times"));
        }
        self.rest.by_ref().take(ahead.chars().count() + 1).for_each(drop);
        Ok(Some(format!("{{{ahead}}}")))
    }

    /// Reads what follows `(`: a name, flags, or nothing. `(?i)` sets flags and opens no group.
    fn opens_group(&mut self) -> Result<bool, String> {
        self.out.push('(');
        if self.rest.next_if_eq(&'?').is_none() {
            if self.groups == Groups::Ignore {
                self.out.push_str("?:");
            }
            return Ok(true);
        }
        self.out.push('?');
        if matches!(self.rest.peek(), Some('P' | '<')) {
            return Ok(true);
        }
        for flag in self.rest.by_ref() {
            if !matches!(flag, 'i' | 'm' | 's' | 'U' | '-' | ':' | ')') {
                return Err(format!("unknown flag `(?{flag}`"));
            }
            self.out.push(flag);
            if matches!(flag, ':' | ')') {
                return Ok(flag == ':');
            }
        }
        Err("unclosed `(`".to_owned())
    }

    fn escape(&mut self) -> Result<(), String> {
        match self.rest.peek() {
            Some('Q') => {
                self.rest.next();
                self.quotation();
                return Ok(());
            }
            Some('b') => self.out.push_str(r"(?-u:\b)"),
            Some('B') => self.out.push_str(r"\B"),
            _ => {
                match self.escaped()? {
                    EscapeMeaning::Character(character) => self.character(character),
                    EscapeMeaning::Class(inside) => self.out.push_str(&format!("[{inside}]")),
                    EscapeMeaning::NotClass(inside) => self.out.push_str(&format!("[^{inside}]")),
                    EscapeMeaning::Same(text) => self.out.push_str(&text),
                }
                return Ok(());
            }
        }
        self.rest.next();
        Ok(())
    }

    /// Everything up to `\E` stands for itself.
    fn quotation(&mut self) {
        while let Some(next) = self.rest.next() {
            if next == '\\' && self.rest.next_if_eq(&'E').is_some() {
                return;
            }
            self.character(next);
        }
    }

    fn character(&mut self, character: char) {
        self.out.push_str(&regex_syntax::escape(character.encode_utf8(&mut [0; 4])));
    }

    fn escaped(&mut self) -> Result<EscapeMeaning, String> {
        let next = self.rest.next().ok_or("trailing `\\`")?;
        Ok(match next {
            'd' => EscapeMeaning::Class("0-9"),
            'D' => EscapeMeaning::NotClass("0-9"),
            'w' => EscapeMeaning::Class("0-9A-Za-z_"),
            'W' => EscapeMeaning::NotClass("0-9A-Za-z_"),
            's' => EscapeMeaning::Class(r"\t\n\x0C\r "),
            'S' => EscapeMeaning::NotClass(r"\t\n\x0C\r "),
            'A' | 'z' => EscapeMeaning::Same(format!("\\{next}")),
            'p' | 'P' => EscapeMeaning::Same(self.property(next)),
            'a' => EscapeMeaning::Character('\x07'),
            'f' => EscapeMeaning::Character('\x0C'),
            't' => EscapeMeaning::Character('\t'),
            'n' => EscapeMeaning::Character('\n'),
            'r' => EscapeMeaning::Character('\r'),
            'v' => EscapeMeaning::Character('\x0B'),
            'x' => EscapeMeaning::Character(self.hexadecimal().ok_or("invalid `\\x` escape")?),
            '0'..='7' => EscapeMeaning::Character(
                self.octal(next).ok_or_else(|| format!("unsupported backreference `\\{next}`"))?,
            ),
            _ if next.is_ascii() && !next.is_ascii_alphanumeric() => EscapeMeaning::Character(next),
            _ => return Err(format!("unknown escape `\\{next}`")),
        })
    }

    fn property(&mut self, letter: char) -> String {
        let mut text = format!("\\{letter}");
        for next in self.rest.by_ref() {
            text.push(next);
            if next == '}' || text.chars().nth(2) != Some('{') {
                break;
            }
        }
        text
    }

    /// `\x7f` or `\x{1F600}`.
    fn hexadecimal(&mut self) -> Option<char> {
        let digits: String = if self.rest.next_if_eq(&'{').is_some() {
            self.rest.by_ref().take_while(|&next| next != '}').collect()
        } else {
            self.rest.by_ref().take(2).collect()
        };
        char::from_u32(u32::from_str_radix(&digits, 16).ok()?)
    }

    /// `\07` or `\101`; `\1` alone would refer to a group, which RE2 does not have.
    fn octal(&mut self, first: char) -> Option<char> {
        let mut value = first.to_digit(8)?;
        let mut digits = 1;
        while digits < 3 {
            let Some(digit) = self.rest.peek().and_then(|next| next.to_digit(8)) else { break };
            self.rest.next();
            value = value * 8 + digit;
            digits += 1;
        }
        if first != '0' && digits == 1 { None } else { char::from_u32(value) }
    }

    fn class(&mut self) -> Result<(), String> {
        const UNCLOSED: &str = "unclosed `[`";
        self.out.push('[');
        if self.rest.next_if_eq(&'^').is_some() {
            self.out.push('^');
        }
        let mut is_first = true;
        loop {
            let next = self.rest.next().ok_or(UNCLOSED)?;
            if next == ']' && !is_first {
                self.out.push(']');
                return Ok(());
            }
            is_first = false;
            if next == '[' && self.rest.peek() == Some(&':') {
                self.named_class();
                continue;
            }
            let Some(first) = self.class_character(next)? else { continue };
            let mut ahead = self.rest.clone();
            let is_range = ahead.next() == Some('-') && !matches!(ahead.next(), Some(']') | None);
            self.character(first);
            if is_range {
                self.rest.next();
                let end = self.rest.next().ok_or(UNCLOSED)?;
                let last = self.class_character(end)?.filter(|last| *last >= first);
                self.out.push('-');
                self.character(last.ok_or("invalid character range in `[]`")?);
            }
        }
    }

    /// `[:alpha:]`, or a bracket and a colon that stand for themselves.
    fn named_class(&mut self) {
        let name: String = self.rest.clone().take_while(|&next| next != ']').take(12).collect();
        if name.len() > 2 && name.ends_with(':') {
            self.rest.by_ref().take(name.chars().count() + 1).for_each(drop);
            self.out.push_str(&format!("[{name}]"));
        } else {
            self.out.push_str(r"\[");
        }
    }

    /// A character of a class; nothing when it was a class of its own, which is written then.
    fn class_character(&mut self, next: char) -> Result<Option<char>, String> {
        if next != '\\' {
            return Ok(Some(next));
        }
        match self.escaped()? {
            EscapeMeaning::Character(character) => return Ok(Some(character)),
            EscapeMeaning::Class(inside) => self.out.push_str(inside),
            EscapeMeaning::NotClass(inside) => self.out.push_str(&format!("[^{inside}]")),
            EscapeMeaning::Same(text) => self.out.push_str(&text),
        }
        Ok(None)
    }
}

/// Whether a bound of a repetition exceeds the limit.
fn is_too_many(text: &str) -> bool {
    !text.is_empty() && text.parse::<u32>().map_or(true, |count| count > REPEATS_MAX)
}

/// Whether the text is empty or has only ASCII digits.
fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests;
