//! Values that must stay hidden from `Debug`, `Display` and `Serialize`.
//!
//! Also redacts texts that contain secrets: [`shown`] for one value, [`shown_within`] for a message.

use std::borrow::Cow;
use std::fmt;
use std::path::Path;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer};

/// A value that prints as `(secret)` wherever it is printed.
#[derive(Clone)]
pub struct Secret<T>(T);

impl<T> Secret<T> {
    /// Hides `value`.
    pub fn new(value: T) -> Secret<T> {
        Secret(value)
    }

    /// The value itself, for the one place that needs it.
    pub fn expose(&self) -> &T {
        &self.0
    }
}

impl<T> fmt::Debug for Secret<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("(secret)")
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Secret<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        T::deserialize(from).map(Secret)
    }
}

impl<T: JsonSchema> JsonSchema for Secret<T> {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> std::borrow::Cow<'static, str> {
        T::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = T::json_schema(generator);
        schema.insert("writeOnly".to_owned(), true.into());
        schema
    }
}

impl Secret<String> {
    /// Reads a secret from a file and drops white space at its end.
    ///
    /// # Errors
    /// When the file cannot be read or is not UTF-8.
    pub fn read(path: &Path) -> std::io::Result<Secret<String>> {
        std::fs::read_to_string(path).map(|text| Secret(text.trim_end().to_owned()))
    }
}

/// Redacts an address to its scheme and host. A password comes before the `@`, and the key of a webhook is in the path
/// or query. Other texts are returned unchanged.
pub fn shown(text: &str) -> Cow<'_, str> {
    // An address with a typo in its scheme is still an address, and the message is usually about that typo.
    let slip = ["://", "//", ":/"].into_iter().find_map(|sign| Some((text.split_once(sign)?, sign)));
    let (scheme, rest) = match slip {
        Some(((scheme, rest), sign)) if !scheme.is_empty() && !scheme.contains('/') => {
            (format!("{scheme}{sign}"), rest)
        }
        _ if text.contains('@') || text.contains('?') => (String::new(), text),
        _ => return Cow::Borrowed(text),
    };
    // An unencoded password may contain any character, so the last `@` counts.
    let (user, rest) = rest.rsplit_once('@').map_or(("", rest), |(_, host)| ("…@", host));
    let (host, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    let sign = path.chars().next().filter(|_| path.len() > 1);
    if user.is_empty() && sign.is_none() {
        return Cow::Borrowed(text);
    }
    let path = sign.map(|sign| format!("{sign}…")).unwrap_or_default();
    Cow::Owned(format!("{scheme}{user}{host}{path}"))
}

/// Applies [`shown`] to every address in a message, whether it is a word or a quoted text.
pub fn shown_within(message: &str) -> Cow<'_, str> {
    if !message.contains("://") {
        return Cow::Borrowed(message);
    }
    let is_border =
        |sign: char| sign.is_whitespace() || matches!(sign, '"' | '`' | '\'' | '<' | '>' | '(' | ')' | ',' | ';');
    let pieces = message.split_inclusive(is_border).map(|piece| {
        let (word, border) = piece.split_at(piece.trim_end_matches(is_border).len());
        if word.contains("://") { format!("{}{border}", shown(word)) } else { piece.to_owned() }
    });
    Cow::Owned(pieces.collect())
}

#[cfg(test)]
mod tests;
