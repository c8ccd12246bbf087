//! Makes text from senders safe for a terminal, and measures it in columns.

use serde_json::Value;
use std::fmt::Write;
use unicode_width::UnicodeWidthChar;

/// A record as one line of JSON.
pub(crate) fn json_line(record: &Value, is_for_terminal: bool) -> String {
    let mut line = record.to_string();
    if is_for_terminal {
        line = escaped_for_json(&line);
    }
    line.push('\n');
    line
}

/// Strips terminal colour codes, which carry no information. Other codes stay, and are shown escaped.
pub(crate) fn uncoloured(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut pieces = text.split("\x1b[");
    out.push_str(pieces.next().unwrap_or_default());
    for piece in pieces {
        let behind = piece.trim_start_matches(|sign: char| sign.is_ascii_digit() || sign == ';' || sign == ':');
        match behind.strip_prefix('m') {
            Some(rest) => out.push_str(rest),
            None => out.extend(["\x1b[", piece]),
        }
    }
    out
}

/// Text that is safe to print: control, bidirectional and line-separating characters as `\u{..}`.
pub(crate) fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            _ if is_harmful(character) => push(&mut out, format_args!("\\u{{{:x}}}", u32::from(character))),
            _ => out.push(character),
        }
    }
    out
}

/// Like [`escaped`], with JSON's escapes. Harmful characters occur only inside strings, since JSON's syntax has none.
fn escaped_for_json(line: &str) -> String {
    let mut out = String::with_capacity(line.len());
    for character in line.chars() {
        if is_harmful(character) {
            let mut units = [0; 2];
            for unit in character.encode_utf16(&mut units) {
                push(&mut out, format_args!("\\u{unit:04x}"));
            }
        } else {
            out.push(character);
        }
    }
    out
}

/// C0, DEL, C1; bidirectional marks, embeddings, overrides and isolates; line and paragraph separators; the
/// byte-order mark and the tag characters, which hide text.
pub(crate) fn is_harmful(character: char) -> bool {
    character.is_control()
        || matches!(
            character,
            '\u{061C}'
                | '\u{200E}'
                | '\u{200F}'
                | '\u{2028}'..='\u{202E}'
                | '\u{2066}'..='\u{2069}'
                | '\u{FEFF}'
                | '\u{FFF9}'..='\u{FFFB}'
                | '\u{E0000}'..='\u{E007F}'
        )
}

/// Truncates or pads escaped text to exactly `columns`; truncation shows as `…`.
pub(crate) fn fitted(text: &str, columns: usize) -> String {
    let text = escaped(text);
    let total = width(&text);
    if total <= columns {
        return text + &" ".repeat(columns - total);
    }
    let mut out = String::new();
    let mut used = 0;
    for character in text.chars() {
        let character_columns = character.width().unwrap_or(0);
        if used + character_columns + 1 > columns {
            break;
        }
        used += character_columns;
        out.push(character);
    }
    out.push('…');
    out.push_str(&" ".repeat(columns - used - 1));
    out
}

pub(crate) fn display_width(text: &str) -> usize {
    width(text)
}

pub(crate) fn width(text: &str) -> usize {
    text.chars().map(|character| character.width().unwrap_or(0)).sum()
}

pub(crate) fn push(out: &mut String, text: std::fmt::Arguments<'_>) {
    out.write_fmt(text).expect("writing to a String does not fail");
}
