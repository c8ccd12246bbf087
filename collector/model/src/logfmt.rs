//! Finds a key in a logfmt line, or all of them.

use memchr::memchr;
use std::borrow::Cow;

/// The value of a key.
#[derive(Debug, PartialEq)]
pub enum Word<'t> {
    /// No value.
    Bare,
    /// A quoted value, unescaped.
    Quoted(Cow<'t, str>),
    /// A value without quotes.
    Plain(&'t str),
}

/// The key's value; `None` if the key is missing or the text is not a logfmt line. Prose is rejected at its first word
/// that can be neither a key nor a pair, or at its end.
pub fn find<'t>(text: &'t str, wanted: &str) -> Option<Word<'t>> {
    let mut found = None;
    walk(text, &mut |key, value| {
        if found.is_none() && key == wanted {
            found = Some(value);
        }
    })?;
    found.map(Written::read)
}

/// Passes each key of a logfmt line and its value to `show`, in order; `None` if the text turns out not to be logfmt.
pub fn walk<'t>(text: &'t str, show: &mut dyn FnMut(&'t str, Written<'t>)) -> Option<()> {
    let line = text.trim();
    // Every logfmt line has a pair, and a text that looks like JSON is not logfmt.
    memchr(b'=', line.as_bytes()).filter(|_| !line.starts_with('{'))?;
    let mut rest = line;
    let (mut pairs, mut bare_keys) = (0usize, 0usize);
    while !rest.is_empty() {
        rest = after_colours(rest);
        let (key, behind) = rest.split_at(key_length(rest)?);
        let behind = after_colours(behind);
        let (value, behind) = match behind.strip_prefix('=') {
            None => (Written::Nothing, behind),
            Some(value) => match value.strip_prefix('"') {
                Some(quoted) => {
                    let length = quoted_length(quoted)?;
                    (Written::Quoted(&quoted[..length]), &quoted[length + 1..])
                }
                None => {
                    // A line break ends the value, and is refused below.
                    let length = value.bytes().position(|byte| matches!(byte, b' ' | b'\t' | b'\n' | b'\r'));
                    let (value, behind) = value.split_at(length.unwrap_or(value.len()));
                    (Written::Plain(value), behind)
                }
            },
        };
        if let Written::Nothing = value {
            bare_keys += 1;
        } else {
            pairs += 1;
        }
        show(key, value);
        rest = behind.trim_start_matches([' ', '\t']);
        if rest.len() == behind.len() && !rest.is_empty() {
            return None;
        }
    }
    (pairs > bare_keys).then_some(())
}

/// The value of a key, as written.
#[derive(Debug, Clone, Copy)]
pub enum Written<'t> {
    /// No value.
    Nothing,
    /// The text between the quotes, with its escapes.
    Quoted(&'t str),
    /// A value without quotes.
    Plain(&'t str),
}

impl<'t> Written<'t> {
    /// Resolves its escapes.
    pub fn read(self) -> Word<'t> {
        match self {
            Written::Nothing => Word::Bare,
            Written::Plain(value) => Word::Plain(value),
            Written::Quoted(value) => Word::Quoted(unescaped(value)),
        }
    }
}

/// Skips the sequences with which a console logger colours its keys.
#[inline]
fn after_colours(mut text: &str) -> &str {
    while let Some(parameters) = text.strip_prefix("\x1b[")
        && let Some(rest) =
            parameters.trim_start_matches(|next: char| next.is_ascii_digit() || next == ';').strip_prefix('m')
    {
        text = rest;
    }
    text
}

fn key_length(text: &str) -> Option<usize> {
    let ends = |next: char| next.is_whitespace() || next.is_control() || matches!(next, '=' | '"');
    let length = text.find(ends).unwrap_or(text.len());
    (length > 0).then_some(length)
}

/// The length up to the closing quote. A line cannot contain a line break.
fn quoted_length(text: &str) -> Option<usize> {
    let mut is_escaped = false;
    for (place, byte) in text.bytes().enumerate() {
        match byte {
            b'\n' | b'\r' => return None,
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => return Some(place),
            _ => {}
        }
    }
    None
}

fn unescaped(written: &str) -> Cow<'_, str> {
    if !written.contains('\\') {
        return Cow::Borrowed(written);
    }
    let mut out = String::with_capacity(written.len());
    push_unescaped(written, &mut out);
    Cow::Owned(out)
}

/// Appends a quoted value with its escapes resolved. The text never grows.
pub fn push_unescaped(written: &str, out: &mut String) {
    let mut characters = written.chars();
    while let Some(character) = characters.next() {
        let meant = if character == '\\' { characters.next() } else { Some(character) };
        out.extend(match (character, meant) {
            ('\\', Some('n')) => Some('\n'),
            ('\\', Some('r')) => Some('\r'),
            ('\\', Some('t')) => Some('\t'),
            (_, meant) => meant,
        });
    }
}
