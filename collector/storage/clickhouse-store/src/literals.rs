//! Makes the plain literals of database statements equal in SQL, so that statements with ids in them fall into few groups.
//!
//! The collector still computes the normal form, which this must never change. So a text is left as it is unless every dialect reads it
//! alike: it has no escapes, no comments, and only plain words in quoted names.

use crate::statement::Parameters;
use model::ValueKind;

/// The attributes with the text of a statement.
pub(crate) const STATEMENT_KEYS: [&str; 2] = ["db.query.text", "db.statement"];
const IS_PLAIN: &str = r#"^(?:[^'"`\\#/$\[{-]|"\w*"|`\w*`|\$[0-9]|\s[-/]\s|[\s=(,<>]'[^'\\]*')*$"#;
const STRING: &str = "'[^']*'";
const NUMBER: &str = r"([\s=(,<>])[0-9]+(?:\.[0-9]+)?\b";
/// The collector cuts longer texts, so their lengths matter.
const TEXT_BYTES_MAX: usize = 8_000;
/// The commands of these have keys in them, and are no statements.
const CACHES: [&str; 4] = ["redis", "valkey", "memcached", "keydb"];

/// The SQL for a list of a record's attributes, each as its key, text and kind, with equal literals.
pub(crate) fn with_equal_literals(entries: &str, parameters: &mut Parameters) -> String {
    let without_strings = format!("replaceRegexpAll(one.2, {}, {})", parameters.text(STRING), parameters.text("''"));
    let replaced =
        format!("replaceRegexpAll({without_strings}, {}, {})", parameters.text(NUMBER), parameters.text(r"\10"));
    let system = "if(mapContains(attributes, 'db.system.name'), attributes['db.system.name'], attributes['db.system'])";
    format!(
        "arrayMap((one, is_cache) -> (one.1, multiIf(one.1 NOT IN {} OR one.3 != {}, one.2, is_cache, '?', \
         length(one.2) <= {TEXT_BYTES_MAX} AND match(one.2, {}), {replaced}, one.2), one.3), \
         {entries}, arrayWithConstant(length({entries}), {system} IN {}))",
        parameters.texts(STATEMENT_KEYS),
        ValueKind::Str as u8,
        parameters.text(IS_PLAIN),
        parameters.texts(CACHES),
    )
}
