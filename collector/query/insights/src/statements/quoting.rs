//! Finds the ends of the strings, quoted names and comments of a statement.
//!
//! Databases disagree on these, and so do the modes of one database: `'C:\'` is a whole string in standard SQL, and an open one in
//! MySQL. Taking the wrong end would turn the following values into words of the statement.
//!
//! Always true: a length is the right one in every dialect in which the text is valid. Otherwise it is [`Unclear`].

/// How much is known about the syntax of a statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    /// Double quotes enclose names, and only `--` begins a comment of one line.
    Standard,
    /// MySQL, SQLite, and any database that is not known. Double quotes may enclose a string.
    Other,
}

/// The values of `db.system.name` and `db.system` that have [`Dialect::Standard`].
const STANDARD_SYSTEMS: &str = "postgresql cockroachdb oracle oracle.db mssql microsoft.sql_server db2 ibm.db2 h2 h2database \
    hsqldb derby firebird firebirdsql hanadb sap.hana trino";
/// The words that a minified statement may have directly after a closing quote.
const WORDS_AFTER_QUOTE: &str = "AND OR XOR NOT IS IN LIKE ILIKE BETWEEN ESCAPE COLLATE AS AT WHEN THEN ELSE END FROM WHERE \
    GROUP HAVING ORDER LIMIT OFFSET FETCH FOR UNION EXCEPT INTERSECT ON USING JOIN LEFT RIGHT INNER FULL CROSS SET VALUES \
    RETURNING INTO ASC DESC WITH";

/// Dialects disagree on where a string or a comment ends, so any of the text after it may be a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Unclear;

impl Dialect {
    pub(super) fn from_system(system: &str) -> Dialect {
        if is_one_of(system, STANDARD_SYSTEMS) { Dialect::Standard } else { Dialect::Other }
    }
}

/// Whether a word is in a list of words with spaces between them, in any case.
pub(super) fn is_one_of(word: &str, list: &str) -> bool {
    list.split_whitespace().any(|known| known.eq_ignore_ascii_case(word))
}

pub(super) fn word_length(text: &str) -> usize {
    text.bytes().position(|byte| !is_in_word(byte)).unwrap_or(text.len())
}

/// Bytes beyond ASCII count as letters, as they do in PostgreSQL and MySQL.
pub(super) fn is_in_word(byte: u8) -> bool {
    !byte.is_ascii() || byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'$')
}

/// The length of the comment at the start; 0 without one.
pub(super) fn comment_length(text: &str, dialect: Dialect) -> Result<usize, Unclear> {
    match text.as_bytes() {
        [b'/', b'*', ..] => {
            let length = length_through(text, "*/", 2);
            let inside = &text[2..length];
            // Some databases nest comments, and MySQL runs those that begin with `!`.
            let is_unclear = inside.contains("/*") || (inside.starts_with('!') && inside.contains(['\'', '"']));
            if is_unclear { Err(Unclear) } else { Ok(length) }
        }
        [b'-', b'-', next, ..] if next.is_ascii_whitespace() => Ok(length_through(text, "\n", 2)),
        [b'-', b'-', ..] if dialect == Dialect::Standard => Ok(length_through(text, "\n", 2)),
        // These are operators in some dialects, where a string may begin in this line and end in another.
        [b'#', ..] | [b'-', b'-', ..] | [b'/', b'/', ..] if dialect == Dialect::Other => {
            let length = length_through(text, "\n", 1);
            let may_go_on = text[..length].contains(['\'', '"', '`', '$']) || text[..length].contains("/*");
            if may_go_on && length < text.len() { Err(Unclear) } else { Ok(length) }
        }
        _ => Ok(0),
    }
}

/// Returns the offset after the next `end`, or the text's length if there is none.
fn length_through(text: &str, end: &str, from: usize) -> usize {
    text[from..].find(end).map_or(text.len(), |at| from + at + end.len())
}

/// The length of the string or the name that begins with a quote. One that was cut ends with the statement.
pub(super) fn quoted_length(text: &str, dialect: Dialect) -> Result<usize, Unclear> {
    // BigQuery and Spanner have strings in three quotes.
    if dialect == Dialect::Other && (text.starts_with("'''") || text.starts_with("\"\"\"")) {
        return Err(Unclear);
    }
    let plain_end = closing_quote(text, Backslash::Plain);
    let escaped_end = closing_quote(text, Backslash::Escapes);
    let may_be_plain = may_end_at(text, plain_end);
    // Backslashes escape only in a rare mode of a standard database, and that is not assumed for a string without an end.
    let may_be_escaped = may_end_at(text, escaped_end) && (escaped_end.is_some() || dialect == Dialect::Other);
    let end = match (may_be_plain, may_be_escaped) {
        (true, false) => plain_end,
        (false, true) => escaped_end,
        (true, true) if plain_end == escaped_end => plain_end,
        (true, true) | (false, false) => return Err(Unclear),
    };
    Ok(end.unwrap_or(text.len()))
}

/// Like [`quoted_length`], where a backslash is known to escape: in JSON, and after PostgreSQL's `E`.
pub(super) fn escaped_length(text: &str) -> usize {
    closing_quote(text, Backslash::Escapes).unwrap_or(text.len())
}

/// The length of Oracle's `'[…]'` after `q`, which may have any other delimiter too.
pub(super) fn delimited_length(text: &str) -> usize {
    let Some(opening) = text[1..].chars().next() else { return text.len() };
    let closing = match opening {
        '[' => ']',
        '(' => ')',
        '{' => '}',
        '<' => '>',
        same => same,
    };
    let start = 1 + opening.len_utf8();
    let end = format!("{closing}'");
    text[start..].find(&end).map_or(text.len(), |at| start + at + end.len())
}

/// Fails for a bracket that may enclose a name with a quote in it, as in SQL Server's `[it's]`.
pub(super) fn check_bracket(text: &str) -> Result<(), Unclear> {
    let inside = text.split_once(']').map_or("", |(inside, _)| inside);
    let has_open_quote = ['\'', '"'].into_iter().any(|quote| inside.matches(quote).count() % 2 == 1);
    if has_open_quote { Err(Unclear) } else { Ok(()) }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Backslash {
    Plain,
    Escapes,
}

/// The offset after the quote that closes the one at the start. A doubled quote closes nothing.
fn closing_quote(text: &str, backslash: Backslash) -> Option<usize> {
    let bytes = text.as_bytes();
    let quote = bytes[0];
    let mut offset = 1;
    loop {
        offset += match *bytes.get(offset)? {
            b'\\' if backslash == Backslash::Escapes => 2,
            byte if byte != quote => 1,
            _ if bytes.get(offset + 1) == Some(&quote) => 2,
            _ => return Some(offset + 1),
        };
    }
}

/// False if a word would directly follow the closing quote, as in `'it\'s'` without escapes. No end is possible too, since senders
/// cut statements.
fn may_end_at(text: &str, end: Option<usize>) -> bool {
    let rest = &text[end.unwrap_or(text.len())..];
    let word = &rest[..word_length(rest)];
    if word.is_empty() || is_one_of(word, WORDS_AFTER_QUOTE) {
        return true;
    }
    // The text may have been truncated within a keyword.
    let capitals = word.to_ascii_uppercase();
    word == rest && WORDS_AFTER_QUOTE.split_whitespace().any(|known| known.starts_with(&capitals))
}
