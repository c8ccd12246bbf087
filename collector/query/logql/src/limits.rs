//! Limits of a query. Beyond any of them the query is refused, unless another outcome is stated.

/// Longest query in bytes, as in the search language.
pub const TEXT_BYTES_MAX: usize = 16 * 1024;
/// Deepest nesting of parentheses in a log query. Parsing and evaluating a condition recurse this deep.
pub const DEPTH_MAX: usize = 32;
/// Most stages of a log query, and most items in the list of one stage.
pub const ITEMS_MAX: usize = 64;
/// Most range aggregations in a query: each is a scan.
pub const RANGES_MAX: usize = 16;
/// Most regular expressions in all log queries of one text.
pub const REGEXES_MAX: usize = 2 * model::limits::REGEXES_MAX;
/// Most memory of those together. They are compiled before the caller can reserve it.
pub(crate) const REGEXES_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The program of most regular expressions fits into this. A larger one is charged at the highest size allowed.
pub(crate) const REGEX_USUAL_BYTES: usize = 32 * 1024;
/// The assumed size of a regular expression's cache while it reads texts.
pub(crate) const REGEX_CACHE_BYTES: usize = 256 * 1024;
const _: () = assert!(REGEXES_MAX * (REGEX_CACHE_BYTES + 2 * REGEX_USUAL_BYTES) < REGEXES_BYTES_MAX);
/// Most attribute keys that may share the name of one label.
pub const KEYS_PER_LABEL_MAX: usize = 64;
/// The labels and lines that stages make for one entry. Beyond it nothing is added, and the entry gets `__error__`.
pub const MADE_BYTES_MAX: usize = 1024 * 1024;
/// A template makes at most twice the bytes of its record and this many more, with the same outcome beyond. So a query
/// cannot turn a short line into a long text for the stages that follow.
pub(crate) const TEMPLATE_MORE_BYTES_MAX: usize = 8 * 1024;
/// Characters of the reason why a template failed. The rest is cut off.
pub(crate) const ERROR_DETAILS_CHARS_MAX: usize = 180;
/// The memory of a label beside its name and value.
pub(crate) const LABEL_BYTES: usize = 96;
/// Regular expressions that a template keeps compiled. At the limit all are dropped.
pub(crate) const TEMPLATE_REGEXES_MAX: usize = 8;
/// The program of each. A larger one makes the template fail.
pub(crate) const TEMPLATE_REGEX_BYTES_MAX: usize = 128 * 1024;
/// The memory of a line filter that is a plain text, for each of its bytes and for 256 more.
pub(crate) const LITERAL_BYTES_PER_BYTE: usize = 128;
/// A database does not look for a label that the parsers of a query may find in more places. Its lines are fetched instead.
pub(crate) const LABEL_SOURCES_MAX: usize = 4;
