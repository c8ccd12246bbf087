//! Finds the value of a key in free text. A value whose end is missing reaches to the end of the text.
//!
//! Start at [`Pair::value`].

use crate::pairs::{Pair, ends_with_word, is_key_byte, is_quote};
use crate::slices::{head, run_end, run_start, tail};
use memchr::memmem;
use model::find_closing_quote;
use std::ops::Range;

/// Words that precede the credentials in a header.
pub(crate) const SCHEMES: [&str; 7] = ["bearer", "basic", "token", "negotiate", "ntlm", "apikey", "digest"];

/// The value of a pair, without its quotes.
pub(crate) struct PairValue {
    pub(crate) range: Range<usize>,
    /// It is a number, object or array of JSON, so its replacement needs quotes.
    pub(crate) needs_quotes: bool,
}

/// How far the value of `key: ` at the start of a line reaches.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum HeaderExtent {
    Line,
    /// As far as in the middle of a line.
    Word,
}

impl Pair {
    pub(crate) fn value(&self, text: &[u8]) -> PairValue {
        self.value_within(text, HeaderExtent::Line)
    }

    pub(crate) fn value_within(&self, text: &[u8], extent: HeaderExtent) -> PairValue {
        let is_colon = text.get(self.separator) == Some(&b':');
        let is_json = is_colon && head(text, self.separator).trim_ascii_end().ends_with(b"\"");
        let operator =
            ["=>", ":=", "== ", "=== "].iter().find(|it| tail(text, self.separator).starts_with(it.as_bytes()));
        let after = self.separator + operator.map_or(1, |operator| operator.len());
        let mut start = run_end(text, after, is_blank);
        let next = run_end(text, start, |byte| byte.is_ascii_whitespace());
        let is_item = text.get(self.separator) == Some(&b',');
        if is_json || is_item || operator.is_some() || text.get(next).copied().is_some_and(is_quote) {
            start = next;
        } else if let Some(range) = indented_block(text, start) {
            return PairValue { range, needs_quotes: false };
        }
        if let Some(mut range) = self.quoted(text, start) {
            // Some loggers do not escape the quotes of parameters.
            range.end = range.end.max(self.parameters_end(text, range.start, 2).unwrap_or(0));
            return PairValue { range, needs_quotes: false };
        }
        let line_start = run_start(text, self.key.start, |byte| b" \t<>".contains(&byte));
        let is_header = is_colon
            && extent == HeaderExtent::Line
            && start > after
            && matches!(head(text, line_start).last(), None | Some(b'\n'))
            && !text.get(self.key.clone()).unwrap_or_default().contains(&b'[');
        let nested = self.parameters_end(text, start, 1).unwrap_or_else(|| wrapper_end(text, start));
        let end = match tail(text, nested) {
            // The reading without escapes finds this value.
            [b'\\', b'"' | b'\'', ..] => nested,
            _ if is_header => run_end(text, nested, |byte| !is_line_end(byte)),
            _ if is_json => run_end(text, nested, |byte| !byte.is_ascii_whitespace() && !b",}]".contains(&byte)),
            rest if nested > start && ends_object(rest) => nested,
            // In logfmt, `password= user=kim` has an empty value.
            _ if start > after && !is_colon && self.separator == self.key.end && begins_pair(text, start) => nested,
            _ => self.bare_end(text, nested),
        };
        PairValue { range: start..end, needs_quotes: is_json }
    }

    /// The end of its value, if that is an object or a list as in `{…}`, `[…]` or `User(…)`, or a block of YAML.
    pub(crate) fn object_end(&self, text: &[u8]) -> Option<usize> {
        if let Some(end) = self.yaml_block_end(text) {
            return Some(end);
        }
        let start = run_end(text, self.separator + 1, |byte| byte.is_ascii_whitespace() || byte == b'>');
        let open = run_end(text, start, is_key_byte);
        let open = open + usize::from(tail(text, open).starts_with(b" {"));
        let brackets = [*b"{}", *b"[]", *b"()"].into_iter().find(|[first, _]| text.get(open) == Some(first))?;
        Some(bracket_end(text, open, brackets))
    }

    /// The end of the lines that belong to a `key:` at the end of its line. The items of a list need not be indented.
    fn yaml_block_end(&self, text: &[u8]) -> Option<usize> {
        let line_end = run_end(text, self.separator + 1, is_blank);
        if text.get(self.separator) != Some(&b':') || !text.get(line_end).copied().is_some_and(is_line_end) {
            return None;
        }
        let line_start = run_start(text, self.key.start, |byte| !is_line_end(byte));
        let column = run_end(text, line_start, |byte| is_blank(byte) || byte == b'-') - line_start;
        let mut end = line_end;
        loop {
            let content = run_end(text, end, |byte| byte.is_ascii_whitespace());
            let indent = content - run_start(text, content, is_blank);
            let is_item = indent == column && tail(text, content).starts_with(b"- ");
            if content == text.len() || (indent <= column && !is_item) {
                return (end > line_end).then_some(end);
            }
            end = run_end(text, content, |byte| !is_line_end(byte));
        }
    }

    /// The content of the string at `start`, which may have a prefix as in `u'a'` or `string(1) "a"`.
    fn quoted(&self, text: &[u8], start: usize) -> Option<Range<usize>> {
        let open = match tail(text, start).strip_prefix(b"string(") {
            Some(_) => run_end(text, start + "string(".len(), |byte| byte.is_ascii_digit() || b") ".contains(&byte)),
            None => start + tail(text, start).iter().take(2).take_while(|byte| b"bBuUrRfFLN@".contains(byte)).count(),
        };
        let quote = text.get(open).copied().filter(|byte| is_quote(*byte))?;
        // CSV doubles every quote, and Python has strings in three.
        let width = if tail(text, self.key.end).starts_with(&[quote; 2]) { 2 } else { 3 };
        let quotes = [quote; 3];
        let quotes = head(&quotes, width);
        if let Some(content) = tail(text, open).strip_prefix(quotes) {
            return Some(open + width..open + width + memmem::find(content, quotes).unwrap_or(content.len()));
        }
        let mut from = open + 1;
        loop {
            let end = find_closing_quote(text, from, quote).unwrap_or(text.len());
            match tail(text, end + 1) {
                // SQL and YAML escape a quote by doubling it.
                [same, next, ..] if *same == quote && !next.is_ascii_whitespace() && !b",}]".contains(next) => {
                    from = end + 2;
                }
                _ => return Some(open + 1..end),
            }
        }
    }

    /// The end of credentials such as `Digest a="b", c=d` with at least `count_min` parameters.
    fn parameters_end(&self, text: &[u8], start: usize, count_min: usize) -> Option<usize> {
        let scheme_end = run_end(text, start, is_key_byte);
        if text.get(scheme_end) != Some(&b' ') || !self.is_scheme(text, start..scheme_end) {
            return None;
        }
        let mut at = scheme_end + 1;
        let mut end = scheme_end;
        let mut count = 0;
        while begins_pair(text, at) {
            let value = run_end(text, at, |byte| byte != b'=') + 1;
            end = match text.get(value) {
                Some(b'"') => find_closing_quote(text, value + 1, b'"').map_or(text.len(), |quote| quote + 1),
                _ => run_end(text, value, |byte| !byte.is_ascii_whitespace() && !b",\"'".contains(&byte)),
            };
            count += 1;
            if text.get(end) != Some(&b',') {
                break;
            }
            at = run_end(text, end + 1, |byte| byte.is_ascii_whitespace());
        }
        (count >= count_min).then_some(end)
    }

    /// Vendors have their own schemes, so in `Authorization` every capitalised word counts as one.
    fn is_scheme(&self, text: &[u8], word: Range<usize>) -> bool {
        let word = text.get(word).unwrap_or_default();
        SCHEMES.iter().any(|scheme| word.eq_ignore_ascii_case(scheme.as_bytes()))
            || (ends_with_word(head(text, self.key.end), "authorization")
                && word.first().is_some_and(u8::is_ascii_uppercase)
                && word.iter().all(|byte| is_key_byte(*byte)))
    }

    /// The end of a value without quotes: a space, or the separator before the next pair.
    fn bare_end(&self, text: &[u8], start: usize) -> usize {
        let is_in_query = matches!(head(text, self.key.start).last(), Some(b'?' | b'&'));
        // Cookies are pairs themselves.
        let mut has_pairs = false;
        let mut end = start;
        while let Some(byte) = text.get(end) {
            let is_end = match byte {
                b' ' if has_pairs => !head(text, end).ends_with(b";"),
                b' ' => !self.is_scheme(text, start..end),
                b'&' => is_in_query || begins_pair(text, end + 1),
                b',' => begins_pair(text, end + 1) || begins_member(text, end + 1),
                b';' => !has_pairs && begins_pair(text, end + 1),
                b'"' => matches!(text.get(end + 1), Some(b',' | b'}' | b']')),
                // The end of a line in printed bytes.
                b'\\' => tail(text, end).starts_with(br"\r\n"),
                _ => byte.is_ascii_whitespace(),
            };
            if is_end {
                break;
            }
            has_pairs |= *byte == b'=';
            end += 1;
        }
        run_start(text, end, |byte| b",;)]}\"' ".contains(&byte)).max(start)
    }
}

/// The content of the part of a multipart form whose name ends at `name_end`.
pub(crate) fn form_part(text: &[u8], name_end: usize) -> Option<Range<usize>> {
    let rest = tail(text, name_end);
    let content = rest.strip_prefix(b"\"\r\n\r\n").or_else(|| rest.strip_prefix(b"\"\n\n"))?;
    let start = text.len() - content.len();
    let content = head(content, memmem::find(content, b"\n--").unwrap_or(content.len()));
    Some(start..start + content.trim_ascii_end().len())
}

/// True if only closing brackets precede the next separator, as after the list in `<QueryDict: {'a': ['b']}>`.
fn ends_object(rest: &[u8]) -> bool {
    let end = run_end(rest, 0, |byte| b")]}>".contains(&byte));
    rest.get(end).is_none_or(|next| *next == b',' || next.is_ascii_whitespace())
}

fn is_blank(byte: u8) -> bool {
    byte == b' ' || byte == b'\t'
}

fn is_line_end(byte: u8) -> bool {
    byte == b'\n' || byte == b'\r'
}

/// True when `key=value` begins here. The padding of base64 is no separator.
pub(crate) fn begins_pair(text: &[u8], start: usize) -> bool {
    let end = run_end(text, start, |byte| is_key_byte(byte) || b"[]%".contains(&byte));
    end > start && matches!(tail(text, end), [b'=', next, ..] if *next != b'=' && !next.is_ascii_whitespace())
}

/// The following lines that are indented further, when this line ends at `start` or with the `|` or `>` of YAML.
fn indented_block(text: &[u8], start: usize) -> Option<Range<usize>> {
    let line_end = run_end(text, start, |byte| b"|>+-\\".contains(&byte));
    text.get(line_end).filter(|byte| is_line_end(**byte))?;
    let line_start = run_start(text, start, |byte| !is_line_end(byte));
    let indent = run_end(text, line_start, is_blank) - line_start;
    let mut end = line_end;
    loop {
        let content = run_end(text, end, |byte| byte.is_ascii_whitespace());
        if content == text.len() || content - run_start(text, content, is_blank) <= indent {
            break;
        }
        end = run_end(text, content, |byte| !is_line_end(byte));
    }
    let first = if line_end > start { start } else { run_end(text, start, |byte| byte.is_ascii_whitespace()) };
    (end > line_end).then_some(first..end)
}

/// The end of brackets and the names before them, as in `[a]`, `Some(a)`, `Key { a }` or `[]string{a}`; `start` without any.
fn wrapper_end(text: &[u8], start: usize) -> usize {
    let mut end = start;
    loop {
        let name_end = run_end(text, end, |byte| is_key_byte(byte) || b":<>".contains(&byte));
        let is_struct = text.get(end).is_some_and(u8::is_ascii_uppercase) && tail(text, name_end).starts_with(b" {");
        let open = name_end + usize::from(is_struct);
        end = match text.get(open) {
            Some(b'(') => bracket_end(text, open, *b"()"),
            Some(b'[') => bracket_end(text, open, *b"[]"),
            Some(b'{') => bracket_end(text, open, *b"{}"),
            _ => return end,
        };
    }
}

/// The end of the brackets that open at `start`.
fn bracket_end(text: &[u8], start: usize, [open, close]: [u8; 2]) -> usize {
    let mut at = start;
    let mut depth = 0_usize;
    while let Some(&byte) = text.get(at) {
        match byte {
            _ if byte == open => depth += 1,
            _ if byte == close && depth == 1 => return at + 1,
            _ if byte == close => depth -= 1,
            b'\\' => at += 1,
            // An apostrophe follows a word, and a quote at most a prefix such as `b`.
            b'\'' if at - run_start(text, at, |byte| byte.is_ascii_alphanumeric()) > 1 => {}
            b'"' | b'\'' => at = find_closing_quote(text, at + 1, byte).unwrap_or(text.len()),
            _ => {}
        }
        at += 1;
    }
    text.len()
}

/// True when the next member of a printed object begins here: `'key':`, or `key: ` with its space.
pub(crate) fn begins_member(text: &[u8], start: usize) -> bool {
    let is_quoted = text.get(start).copied().is_some_and(is_quote);
    let key = start + usize::from(is_quoted);
    let end = run_end(text, key, is_key_byte);
    match tail(text, end) {
        [quote, b':', ..] if is_quoted => end > key && is_quote(*quote),
        [b':', b' ', ..] => end > key,
        _ => false,
    }
}
