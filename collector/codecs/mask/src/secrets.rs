//! Turns a secret that was found into the values that it holds, so that a caller can mask them in other texts too.
//!
//! The search errs on the long side where free text does not show the end of a value: it includes a full stop, a whole list, or the
//! rest of a line. Such a secret is therefore reported whole and in its parts.
//!
//! Start at [`report_marked`].

use crate::escapes::Escapes;
use crate::json::{TokenKind, Tokens, is_json};
use crate::limits::MASK_LEVELS_MAX;
use crate::pairs::is_quote;
use crate::slices::{head, tail};
use crate::text::KEPT;

/// What separates the items of lists, maps, queries and XML.
const SEPARATORS: &str = ",;:=|&#()[]{}<>\"'\n";
/// Words that programs print in place of a value.
const NO_VALUES: [&str; 6] = ["null", "nil", "none", "undefined", "true", "false"];

/// Whether the end of a secret is known.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    Exact,
    Guessed,
}

/// Reports the values of each secret in a marked text.
pub(crate) fn report_marked(text: &[u8], marks: &[u8], report: &mut dyn FnMut(&str)) {
    let mut start = 0;
    for run in marks.chunk_by(|current, next| current == next) {
        if !run.starts_with(&[KEPT]) {
            let is_quoted = head(text, start).last().copied().is_some_and(is_quote);
            let extent = if is_quoted { Extent::Exact } else { Extent::Guessed };
            report_secret(head(tail(text, start), run.len()), extent, 0, report);
        }
        start += run.len();
    }
}

/// Reports the values of a text that is secret as a whole.
pub(crate) fn report_text(text: &[u8], report: &mut dyn FnMut(&str)) {
    report_secret(text, Extent::Exact, 0, report);
}

fn report_secret(secret: &[u8], extent: Extent, level: u8, report: &mut dyn FnMut(&str)) {
    let Ok(text) = str::from_utf8(secret) else { return };
    if level <= MASK_LEVELS_MAX {
        if is_json(secret) {
            for token in Tokens::new(secret).filter(|token| matches!(token.kind, TokenKind::String | TokenKind::Number))
            {
                report_secret(secret.get(token.range).unwrap_or_default(), Extent::Exact, level + 1, report);
            }
            return;
        }
        if let Some(decoded) = Escapes::All.decode(secret).filter(|decoded| str::from_utf8(decoded).is_ok()) {
            return report_secret(&decoded, extent, level + 1, report);
        }
    }
    match extent {
        Extent::Exact => report(text),
        Extent::Guessed => report_parts(text, report),
    }
}

/// Reports a text, its items, its first word, and each address in it.
fn report_parts(text: &str, report: &mut dyn FnMut(&str)) {
    report_part(report, text);
    let is_xml = text.contains("</");
    let mut start = 0;
    for item in text.split(|sign| SEPARATORS.contains(sign)) {
        let before = head(text.as_bytes(), start);
        let after = tail(text.as_bytes(), start + item.len());
        let next = after.iter().take(2).find(|byte| !is_quote(**byte));
        // A key, a type as in `Some(a)`, or a tag. The first item may be a value that a remark follows, as in `a (new)`.
        let is_placed_as_name = next.is_some_and(|byte| b":=([{".contains(byte)) || (is_xml && before.ends_with(b"<"));
        let is_name = is_placed_as_name && item.contains(char::is_alphabetic);
        let is_first_value = start == 0 && (!is_name || item.contains(' '));
        if !is_name {
            report_part(report, item);
        }
        for (index, word) in item.split_whitespace().enumerate() {
            if (is_first_value && index == 0) || word.contains('@') {
                report_part(report, word);
            }
        }
        start += item.len() + 1;
    }
}

/// Reports a part of a secret, unless it is empty or a word for "no value".
fn report_part(report: &mut dyn FnMut(&str), part: &str) {
    let value = part.trim().trim_end_matches(['.', '!', '?']);
    let word = value.trim_matches(['<', '>']);
    if !value.is_empty() && !NO_VALUES.iter().any(|absent| word.eq_ignore_ascii_case(absent)) {
        report(value);
    }
}
