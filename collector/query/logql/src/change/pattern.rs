//! Patterns such as `<ip> - <_> "<method> <path>"`, for the parser `pattern` and the line filter `|>`.

use crate::entry::Entry;

/// Literal texts with captures between them.
#[derive(Debug, Clone)]
pub(crate) struct Pattern {
    start: String,
    /// Each capture's name, and the text after it.
    captures: Vec<(String, String)>,
}

/// The name of a capture that makes no label.
const UNNAMED: &str = "_";

impl Pattern {
    pub(crate) fn new(text: &str) -> Pattern {
        let mut pieces = text.split('<');
        let mut pattern = Pattern { start: pieces.next().unwrap_or_default().to_owned(), captures: Vec::new() };
        for piece in pieces {
            match piece.split_once('>').filter(|(name, _)| is_capture_name(name)) {
                Some((name, behind)) => pattern.captures.push((name.to_owned(), behind.to_owned())),
                None => {
                    let literal = pattern.captures.last_mut().map_or(&mut pattern.start, |(_, behind)| behind);
                    literal.extend(["<", piece]);
                }
            }
        }
        pattern
    }

    /// Checks it as the argument of the parser.
    pub(crate) fn checked(self) -> Result<Pattern, String> {
        if self.captures.iter().all(|(name, _)| name == UNNAMED) {
            return Err("a pattern needs a named capture, such as <status>".to_owned());
        }
        if self.captures.iter().rev().skip(1).any(|(_, behind)| behind.is_empty()) {
            return Err("a pattern needs text between two captures".to_owned());
        }
        Ok(self)
    }

    /// The regular expression of a line filter: it matches the whole line, and no capture is empty.
    pub(crate) fn expression(&self) -> Result<String, String> {
        let mut expression = format!("(?s)^{}", regex::escape(&self.start));
        for (name, behind) in &self.captures {
            if name != UNNAMED {
                return Err(format!(
                    "a line filter cannot extract labels; write <_> instead of <{name}>, or use | pattern"
                ));
            }
            expression.extend([".+", &regex::escape(behind)]);
        }
        Ok(expression + "$")
    }

    /// The number of captures that make this label.
    pub(crate) fn capture_count(&self, label: &str) -> usize {
        self.captures.iter().filter(|(name, _)| name == label && name != UNNAMED).count()
    }

    /// A regular expression whose group `label` has what the first capture of that name extracts.
    pub(crate) fn capture_expression(&self, label: &str) -> String {
        let mut expression = format!("(?s)^{}", regex::escape(&self.start));
        for (name, behind) in &self.captures {
            let text = if behind.is_empty() { ".*" } else { ".*?" };
            let end = format!("(?:{}|$)", regex::escape(behind));
            if name == label {
                return format!("{expression}(?P<{name}>{text}){end}");
            }
            expression.extend([text, &end]);
        }
        expression
    }

    /// A capture ends where the text after it first occurs, or with the line.
    pub(super) fn extract(&self, line: &str, entry: &mut Entry<'_>) {
        let Some(mut rest) = line.strip_prefix(&*self.start) else { return };
        for (name, behind) in &self.captures {
            let value;
            (value, rest) =
                if behind.is_empty() { (rest, "") } else { rest.split_once(&**behind).unwrap_or((rest, "")) };
            if name != UNNAMED {
                entry.extract(name, value);
            }
        }
    }
}

/// Whether the text between angle brackets is an identifier.
fn is_capture_name(name: &str) -> bool {
    name.starts_with(|first: char| !first.is_ascii_digit())
        && name.chars().all(|next| next.is_ascii_alphanumeric() || next == '_')
}
