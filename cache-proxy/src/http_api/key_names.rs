//! Writes keys as text, and reads them back. A key may be any bytes, but URLs and JSON carry UTF-8.

use schemars::JsonSchema;
use serde::Deserialize;

/// How keys and prefixes are written in the request and the response. With `text`, the default, bytes that are not UTF-8 are
/// replaced. With `escaped`, `\xNN` stands for one byte, so every key can be named.
#[derive(Debug, Clone, Copy, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub(super) enum KeyNames {
    #[default]
    Text,
    Escaped,
}

impl KeyNames {
    /// Escapes invalid bytes, control characters, and a backslash only where it would be read as an escape.
    pub(super) fn write(self, key: &[u8]) -> String {
        if let KeyNames::Text = self {
            return String::from_utf8_lossy(key).into_owned();
        }
        let mut text = String::new();
        for chunk in key.utf8_chunks() {
            let valid = chunk.valid();
            for (at, character) in valid.char_indices() {
                if character.is_ascii_control() || escaped_byte(&valid.as_bytes()[at..]).is_some() {
                    text.push_str(&format!(r"\x{:02x}", u32::from(character)));
                } else {
                    text.push(character);
                }
            }
            text.extend(chunk.invalid().iter().map(|byte| format!(r"\x{byte:02x}")));
        }
        text
    }

    pub(super) fn read(self, text: &str) -> Vec<u8> {
        let mut key = Vec::with_capacity(text.len());
        let mut rest = text.as_bytes();
        while let Some(first) = rest.first() {
            let (byte, length) = match (self, escaped_byte(rest)) {
                (KeyNames::Escaped, Some(byte)) => (byte, br"\xNN".len()),
                (KeyNames::Escaped, None) | (KeyNames::Text, _) => (*first, 1),
            };
            key.push(byte);
            rest = &rest[length..];
        }
        key
    }
}

/// The byte of the escape with which a text begins.
fn escaped_byte(text: &[u8]) -> Option<u8> {
    let [b'\\', b'x', high, low, ..] = text else { return None };
    u8::try_from(char::from(*high).to_digit(16)? * 16 + char::from(*low).to_digit(16)?).ok()
}

#[cfg(test)]
mod tests;
