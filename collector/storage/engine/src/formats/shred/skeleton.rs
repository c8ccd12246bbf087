//! Reads and writes skeletons: format strings such as `{{"msg":"{0}","took":{1:.2f}}}`.

use std::fmt::Write;

/// A line without the values that are in columns.
#[derive(Debug, Clone, Default)]
pub(crate) struct Skeleton {
    pub(crate) text: String,
    /// In the order of the line.
    pub(crate) placeholders: Vec<Placeholder>,
}

/// Where a value goes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Placeholder {
    /// The offset in the skeleton's text.
    pub(crate) offset: usize,
    pub(crate) column: usize,
    /// The digits of a double after the point; 0 for as few as identify it, and for other types.
    pub(crate) decimals: u8,
}

impl Skeleton {
    pub(crate) fn clear(&mut self) {
        self.text.clear();
        self.placeholders.clear();
    }

    /// Becomes the skeleton of a format string; `None` unless that is valid for this many columns.
    pub(crate) fn read(&mut self, mut format: &str, column_count: usize) -> Option<()> {
        self.clear();
        while let Some(brace) = memchr::memchr2(b'{', b'}', format.as_bytes()) {
            let is_doubled = format.as_bytes().get(brace + 1) == format.as_bytes().get(brace);
            self.text.push_str(&format[..brace + usize::from(is_doubled)]);
            if is_doubled {
                format = &format[brace + 2..];
                continue;
            }
            let (column, rest) = leading_number(format[brace..].strip_prefix('{')?)?;
            let (decimals, rest) = rest.strip_prefix(":.").map_or(Some((0, rest)), leading_number)?;
            format = if decimals > 0 { rest.strip_prefix("f}") } else { rest.strip_prefix('}') }?;
            let column = Some(usize::from(column)).filter(|column| *column < column_count)?;
            self.placeholders.push(Placeholder { offset: self.text.len(), column, decimals });
        }
        self.text.push_str(format);
        // A line uses each column once at most.
        (self.placeholders.len() <= column_count).then_some(())
    }

    /// Its format string.
    pub(crate) fn format(&self) -> String {
        let mut out = String::with_capacity(self.text.len() + 8 * self.placeholders.len());
        let mut start = 0;
        for &Placeholder { offset, column, decimals } in &self.placeholders {
            put_literal(&self.text[std::mem::replace(&mut start, offset)..offset], &mut out);
            let written = match decimals {
                0 => write!(out, "{{{column}}}"),
                _ => write!(out, "{{{column}:.{decimals}f}}"),
            };
            written.expect("writing to memory does not fail");
        }
        put_literal(&self.text[start..], &mut out);
        out
    }

    /// Appends the line in which `put` writes each value.
    #[inline]
    pub(crate) fn fill(&self, out: &mut Vec<u8>, mut put: impl FnMut(Placeholder, &mut Vec<u8>)) {
        let text = self.text.as_bytes();
        let mut start = 0;
        for placeholder in &self.placeholders {
            out.extend_from_slice(&text[std::mem::replace(&mut start, placeholder.offset)..placeholder.offset]);
            put(*placeholder, out);
        }
        out.extend_from_slice(&text[start..]);
    }
}

fn leading_number(text: &str) -> Option<(u8, &str)> {
    let (digits, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    Some((digits.parse().ok()?, rest))
}

/// Appends a text with each brace doubled.
fn put_literal(text: &str, out: &mut String) {
    let mut start = 0;
    for brace in memchr::memchr2_iter(b'{', b'}', text.as_bytes()) {
        // Each brace ends one slice and also begins the next, which writes it twice.
        out.push_str(&text[std::mem::replace(&mut start, brace)..=brace]);
    }
    out.push_str(&text[start..]);
}
