//! Go's string literals, which PromQL, LogQL, TraceQL and templates share.
//!
//! Double and single quotes allow escapes, and backquotes do not. An escape such as `\xff` may produce invalid UTF-8.

/// Why a text does not begin with a string literal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum GoStringError {
    /// A quote is missing.
    #[error("unterminated string")]
    Unclosed,
    /// An escape is unknown or incomplete.
    #[error("this string has an invalid escape; write a backslash as \\\\, or use backquotes")]
    InvalidEscape,
}

/// Parses the literal that `text` begins with. Returns its bytes, and the text after it.
pub fn parse(text: &str) -> Result<(Vec<u8>, &str), GoStringError> {
    let quote = text.chars().next().filter(|quote| matches!(quote, '"' | '\'' | '`')).ok_or(GoStringError::Unclosed)?;
    let mut bytes = Vec::new();
    let mut rest = &text[1..];
    loop {
        let end = rest.find(|next| next == quote || (next == '\\' && quote != '`')).ok_or(GoStringError::Unclosed)?;
        bytes.extend(rest[..end].bytes());
        if let Some(after) = rest[end..].strip_prefix(quote) {
            return Ok((bytes, after));
        }
        rest = push_escape(&rest[end + 1..], &mut bytes).ok_or(GoStringError::InvalidEscape)?;
    }
}

/// Like [`parse`], but replaces invalid UTF-8.
pub fn parse_lossy(text: &str) -> Option<(String, &str)> {
    let (bytes, after) = parse(text).ok()?;
    Some((String::from_utf8_lossy(&bytes).into_owned(), after))
}

/// Appends the value of one escape, and returns the text after it. `escape` begins after the backslash.
pub fn push_escape<'t>(escape: &'t str, bytes: &mut Vec<u8>) -> Option<&'t str> {
    let letter = escape.chars().next()?;
    let (digits, radix) = match letter {
        'x' => (1..3, 16),
        'u' => (1..5, 16),
        'U' => (1..9, 16),
        '0'..='7' => (0..3, 8),
        _ => {
            bytes.push(b"\x07\x08\x0c\n\r\t\x0b\\'\""["abfnrtv\\'\"".find(letter)?]);
            return Some(&escape[1..]);
        }
    };
    let after = escape.get(digits.end..)?;
    let code = escape.get(digits)?.chars().try_fold(0, |code, digit| Some(code * radix + digit.to_digit(radix)?))?;
    match letter {
        'u' | 'U' => bytes.extend(char::from_u32(code)?.encode_utf8(&mut [0; 4]).bytes()),
        _ => bytes.push(u8::try_from(code).ok()?),
    }
    Some(after)
}

#[cfg(test)]
mod tests;
