//! Writes queries in the search language, as a person would, so that every fact can be looked up.

mod pattern;

pub use pattern::{FoldedShape, PatternSearches, Variables, excluded_texts, for_patterns, without};

use model::UNNAMED_SERVICE;
use model::limits::REGEX_BYTES_MAX;
use text_index::PLACEHOLDER;

/// Most characters of a message in a query: enough to tell it from others.
const FIXED_CHARACTERS_MAX: usize = 160;

/// The records of a service.
pub fn for_service(service: &str) -> String {
    let named = equals("service", service);
    if service == UNNAMED_SERVICE { format!("(NOT service:* OR {named})") } else { named }
}

/// Whether [`for_service`] selects this service.
pub fn is_meant(id: &model::ServiceId, service: &str) -> bool {
    *id.name == *service || id.qualified_names().iter().any(|name| name == service)
}

/// `field=value`.
pub fn equals(field: &str, value: &str) -> String {
    format!("{field}={}", word(value))
}

/// `field:"text"`, which matches a part of the value.
pub fn phrase(field: &str, text: &str) -> String {
    format!("{field}:{}", quoted(text))
}

/// `field=value`, or `field in (…)` for several.
pub fn one_of<'a>(field: &str, values: impl ExactSizeIterator<Item = &'a str>) -> String {
    let only = values.len() == 1;
    let values: Vec<String> = values.map(word).collect();
    if only { format!("{field}={}", values.concat()) } else { format!("{field} in ({})", values.join(", ")) }
}

/// A value; in quotes unless it is a plain word.
fn word(value: &str) -> String {
    let is_plain = value.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.'))
        && value.starts_with(|first: char| first.is_ascii_alphanumeric())
        && !["AND", "OR", "NOT", "TO"].contains(&value);
    if is_plain { value.to_owned() } else { quoted(value) }
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\""))
}

/// Appends a regular expression for exactly this text, as it is written between slashes.
pub(crate) fn push_literally(regex: &mut String, text: &str) {
    for character in text.chars() {
        if r"\/.+*?()|[]{}^$".contains(character) {
            regex.push('\\');
        }
        regex.push(character);
    }
}

/// The messages of a shape: the text between its variables, piece by piece.
pub fn for_shape(shape: &str) -> String {
    for_texts("body", &shape_texts(shape))
}

/// The records whose whole field has this shape, as in `message:/^order \S* accepted$/`. `variable` is the regular expression
/// for each variable. Returns `None` if the expression would be too long.
pub fn for_whole_shape(field: &str, shape: &str, variable: &str) -> Option<String> {
    let mut regex = String::from("^");
    for character in shape.chars() {
        match character {
            PLACEHOLDER => regex.push_str(variable),
            _ if character.is_control() => regex.push_str(&format!(r"\x{:02x}", u32::from(character))),
            _ => push_literally(&mut regex, character.encode_utf8(&mut [0; 4])),
        }
    }
    regex.push('$');
    (regex.len() <= REGEX_BYTES_MAX).then(|| format!("{field}:/{regex}/"))
}

/// The records whose field has all these texts.
pub fn for_texts(field: &str, texts: &[String]) -> String {
    let phrases: Vec<String> = texts.iter().map(|text| phrase(field, text)).collect();
    if phrases.is_empty() { format!("{field}:*") } else { phrases.join(" ") }
}

/// The texts between the variables of a shape that a query names.
pub fn shape_texts(shape: &str) -> Vec<String> {
    first_texts(shape, FIXED_CHARACTERS_MAX)
}

fn first_texts(shape: &str, characters_max: usize) -> Vec<String> {
    let mut left = characters_max;
    let mut pieces = Vec::new();
    // Line breaks and colours are written in many ways; the text between them is not.
    let is_separator = |character: char| character == PLACEHOLDER || character.is_control();
    for piece in shape.split(is_separator) {
        let words: Vec<&str> = piece.split_whitespace().collect();
        let mut text = words.join(" ");
        if text.chars().count() > left {
            let kept: String = text.chars().take(left).collect();
            // A truncated word would not match.
            let cut = kept.rsplit_once(' ').or_else(|| kept.rsplit_once(|next: char| next.is_ascii_punctuation()));
            text = cut.map_or("", |(whole, _)| whole).to_owned();
            left = 0;
        }
        if text.chars().any(char::is_alphabetic) {
            left = left.saturating_sub(text.chars().count());
            pieces.push(text);
        }
        if left == 0 {
            break;
        }
    }
    pieces
}

#[cfg(test)]
mod tests;
