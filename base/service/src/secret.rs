//! Values that must stay hidden from `Debug`, `Display` and `Serialize`.
//!
//! Also redacts texts that may contain secrets: [`shown`] for an address, [`shown_value`] for any value of a configuration,
//! [`shown_file`] for the path of a secret, and [`shown_within`] for a message.

use std::borrow::Cow;
use std::fmt;
use std::path::Path;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer};

/// How each of our tokens begins.
pub(crate) const TOKEN_PREFIX: &str = "otr_";
/// A word of letters and digits that is at least this long is taken for a generated secret.
const GENERATED_BYTES_MIN: usize = 16;
/// A longer word after a number is not taken for its unit.
const UNIT_BYTES_MAX: usize = 9;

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
    let (scheme, rest) = text.split_at(scheme_bytes(text));
    if scheme.is_empty() && !text.contains(['@', '?']) && !begins_with_domain(text) {
        return Cow::Borrowed(text);
    }
    let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    // The `@` may end a password that was not encoded, or be a part of a key, so any piece may be the secret.
    if path.contains('@') {
        return Cow::Owned(format!("{scheme}…"));
    }
    let (user, host) = authority.rsplit_once('@').map_or(("", authority), |(_, host)| ("…@", host));
    // A user and a password that have lost their `@`, or the host after it.
    if !is_host_and_port(host) {
        return Cow::Owned(format!("{scheme}…"));
    }
    let path = match path.split_at_checked(1) {
        Some((sign, rest)) if !rest.is_empty() => format!("{sign}…"),
        Some(_) | None if user.is_empty() => return Cow::Borrowed(text),
        Some(_) | None => String::new(),
    };
    Cow::Owned(format!("{scheme}{user}{host}{path}"))
}

/// The length of `https://`. An address with a typo there is still an address, and the message is usually about that typo.
fn scheme_bytes(text: &str) -> usize {
    let rest = text.trim_start_matches(|sign: char| sign.is_ascii_alphanumeric() || sign == '+');
    let name_bytes = text.len() - rest.len();
    match ["://", "//", ":/"].into_iter().find(|sign| rest.starts_with(sign)) {
        Some(sign) if name_bytes > 0 => name_bytes + sign.len(),
        Some(_) | None => 0,
    }
}

/// True for an address without its scheme, such as `hooks.example/KEY`.
fn begins_with_domain(text: &str) -> bool {
    let Some((host, _)) = text.split_once('/') else { return false };
    host.contains(':') || host.rsplit_once('.').is_some_and(|(name, top)| !name.is_empty() && top.len() > 1)
}

/// True for a host with an optional port of digits, or a list of these.
pub fn is_host_and_port(text: &str) -> bool {
    text.split(',').all(|address| {
        let (host, port) = match address.rsplit_once(':') {
            Some((host, port)) if !port.ends_with(']') => (host, port),
            Some(_) | None => (address, ""),
        };
        let is_ipv6 = host.contains(':') && host.chars().all(|sign| sign.is_ascii_hexdigit() || "[]:.".contains(sign));
        let is_name = host.chars().all(|sign| sign.is_alphanumeric() || "-._".contains(sign));
        (is_ipv6 || is_name) && port.bytes().all(|byte| byte.is_ascii_digit())
    })
}

/// Redacts any value of a configuration. Besides addresses, it cuts what a typing error may have joined to the value: the next
/// line, or the value of a key that has lost its colon or its space.
pub fn shown_value(text: &str) -> Cow<'_, str> {
    if is_quantity(text) || is_host_and_port(text) && !has_generated_word(text) {
        return Cow::Borrowed(text);
    }
    // An `@` after a space or `=` ends a password with such a sign, or is inside a secret that was joined to the value.
    let (_, joined) = text.split_once(|sign: char| sign.is_whitespace() || sign == '=').unwrap_or_default();
    if joined.contains('@') {
        return Cow::Owned(format!("{}…", text.split_at(scheme_bytes(text)).0));
    }
    if let Some((first, _)) = text.split_once(char::is_whitespace) {
        return Cow::Owned(format!("{}…", shown_value(first).trim_end_matches('…')));
    }
    let address = shown(text);
    if address != text || scheme_bytes(text) > 0 {
        return address;
    }
    if has_generated_word(text) {
        return Cow::Borrowed("…");
    }
    match text.split_inclusive([':', '=']).next() {
        Some(key) if key.len() < text.len() => Cow::Owned(format!("{key}…")),
        Some(_) | None => address,
    }
}

/// True for a value that may be a password, such as `hunter2`. An address, a path, a number with its unit and a boolean are none.
pub(crate) fn may_be_password(text: &str) -> bool {
    const BYTES_MIN: usize = 4;
    // As in `h30m` and `MiB`.
    const SHORT_UNIT_BYTES_MAX: usize = 4;
    let unit = text.trim_start_matches(|sign: char| sign.is_ascii_digit());
    let is_short_quantity = unit.len() < text.len() && unit.len() <= SHORT_UNIT_BYTES_MAX;
    let is_known = ["true", "false", "localhost"].iter().any(|word| text.eq_ignore_ascii_case(word));
    let is_number = is_short_quantity || is_quantity(text) || text.parse::<f64>().is_ok();
    text.len() >= BYTES_MIN && !is_known && !is_number && !text.contains(['.', ':', '/'])
}

/// Like [`shown_value`], for a value that was refused and so may belong to another key.
pub fn shown_refused(text: &str) -> Cow<'_, str> {
    let shown = shown_value(text);
    if shown == text && may_be_password(text) { Cow::Borrowed("…") } else { shown }
}

/// True for a number and a unit, such as `10 seconds`.
fn is_quantity(text: &str) -> bool {
    let Some((number, unit)) = text.split_once(' ') else { return false };
    number.parse::<f64>().is_ok() && unit.len() <= UNIT_BYTES_MAX && unit.bytes().all(|byte| byte.is_ascii_alphabetic())
}

fn has_generated_word(text: &str) -> bool {
    let mut words = text.split(|sign: char| !sign.is_ascii_alphanumeric());
    text.contains(TOKEN_PREFIX)
        || words.any(|word| word.len() >= GENERATED_BYTES_MIN && word.contains(|sign: char| sign.is_ascii_digit()))
}

/// The path of a file that holds a secret, unless it may be the secret itself, given in place of its file.
pub fn shown_file(path: &Path) -> String {
    let text = path.display().to_string();
    let is_rooted = ["/", "./", "../", "~/"].iter().any(|start| text.starts_with(start));
    let has_extension = path.extension().is_some_and(|extension| extension.len() <= "token".len());
    let is_plain = !text.contains(['\n', '+', '=', ':', '@']) && !text.contains(TOKEN_PREFIX);
    if path.exists() || is_plain && (is_rooted || has_extension) { text } else { "…".to_owned() }
}

/// Applies [`shown`] to every address in a message, whether it is a word or a quoted text, and cuts our tokens off.
pub fn shown_within(message: &str) -> Cow<'_, str> {
    if !message.contains("://") && !message.contains(TOKEN_PREFIX) {
        return Cow::Borrowed(message);
    }
    let pieces = message.split_inclusive(is_delimiter).map(|piece| {
        let (word, border) = piece.split_at(piece.trim_end_matches(is_delimiter).len());
        let Some((before, _)) = word.split_once("://") else { return piece.to_owned() };
        // The address may follow a key, as in `url=https://…`.
        let start = before.trim_end_matches(|sign: char| sign.is_ascii_alphanumeric()).len();
        let (key, address) = word.split_at(start);
        format!("{key}{}{border}", shown(address))
    });
    Cow::Owned(without_tokens(&pieces.collect::<String>()))
}

/// Whether the character ends a word in a message.
fn is_delimiter(sign: char) -> bool {
    sign.is_whitespace() || matches!(sign, '"' | '`' | '\'' | '<' | '>' | '(' | ')' | ',' | ';')
}

/// Cuts each token in a text off after its prefix.
fn without_tokens(text: &str) -> String {
    let mut pieces = text.split(TOKEN_PREFIX);
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |out, piece| format!("{out}{TOKEN_PREFIX}...{}", piece.trim_start_matches(is_token_char)))
}

/// Accepts the URL-safe Base64 alphabet.
fn is_token_char(next: char) -> bool {
    next.is_ascii_alphanumeric() || matches!(next, '-' | '_')
}

#[cfg(test)]
mod tests;
