//! The slow query log of MySQL and MariaDB, in which a query is a block of comments and statements.
//!
//! MariaDB writes `# Time:` only when the second has changed, so a query may also begin with `# User@Host:`.

use crate::translation::Attributes;
use basics::Timestamp;
use log_parser::time::{self, Window};
use model::Zone;

const TIME: &str = "# Time: ";
const USER: &str = "# User@Host: ";

/// Whether a query begins with this line.
pub(super) fn is_start(line: &str) -> bool {
    line.starts_with(USER)
        || line.strip_prefix(TIME).is_some_and(|time| time.starts_with(|first: char| first.is_ascii_digit()))
}

/// Whether a line belongs to the query before it. The server writes a banner whenever it opens the file.
pub(super) fn is_continued_by(query: &str, line: &str) -> bool {
    if query.starts_with(TIME) && !query.contains('\n') {
        return line.starts_with(USER);
    }
    !is_start(line) && !line.ends_with("started with:")
}

/// The time of a query: MySQL's `# Time:`, which has a zone, or else that of `SET timestamp=`.
pub(super) fn time(query: &str) -> Option<Timestamp> {
    query.lines().find_map(|line| {
        if let Some(written) = line.strip_prefix(TIME) {
            return Timestamp::parse_rfc3339(written);
        }
        let (_, seconds) = line.strip_prefix("SET ")?.strip_suffix(';')?.rsplit_once("timestamp=")?;
        Timestamp::from_unsigned_nanos(time::from_text(seconds, Window::any(Zone::Utc))?)
    })
}

/// Writes the figures in the comments of a query.
pub(super) fn write_fields(query: &str, attributes: &mut Attributes<'_, '_>) {
    for comment in query.lines().map_while(|line| line.strip_prefix("# ")) {
        let words = comment.split_ascii_whitespace();
        for (label, value) in words.clone().zip(words.skip(1)) {
            let millis = value.parse::<f64>().map(|seconds| (seconds * 1e6).round() / 1e3);
            match (label, millis, value.parse()) {
                ("Query_time:", Ok(millis), _) => attributes.double("duration_ms", millis),
                ("Lock_time:", Ok(millis), _) => attributes.double("lock_ms", millis),
                ("Rows_sent:", _, Ok(rows)) => attributes.int("rows_sent", rows),
                ("Rows_examined:", _, Ok(rows)) => attributes.int("rows_examined", rows),
                ("Schema:", ..) if !value.ends_with(':') => attributes.text("db.namespace", value),
                ("User@Host:", ..) => attributes.text("db.user", value.split(['[', ']']).nth(1).unwrap_or("")),
                _ => {}
            }
        }
    }
}
