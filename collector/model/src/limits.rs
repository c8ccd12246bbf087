//! Limits of the vocabulary.

/// Deepest nesting of a value that is read back from its text form. Twice what admission accepts; each level is a stack
/// frame, and a text from a damaged file must not exhaust the stack. Deeper text is refused.
pub const VALUE_DEPTH_MAX: usize = 128;

/// Longest regular expression, in bytes. A longer one is refused.
pub const REGEX_BYTES_MAX: usize = 1024;
/// Largest compiled regular expression, in bytes. `\w{50}` is refused, `\w+` takes a twentieth of it.
pub const REGEX_PROGRAM_BYTES_MAX: usize = 1024 * 1024;
/// Highest [`regex_cost`](crate::regex_cost) that is compiled: a few hundredths of a second that cannot be interrupted.
/// More is refused.
pub const REGEX_COST_MAX: u64 = 10_000_000;
/// Most steps of a search that is not interrupted: positions of the expression times bytes of the text. They take about a
/// tenth of a second. Beyond them [`InterruptibleRegex`](crate::InterruptibleRegex) reads the text in pieces.
pub const REGEX_STEPS_MAX: usize = 1 << 24;
/// Most regular expressions of a filter: each may take its program and a cache of the same size.
pub const REGEXES_MAX: usize = 16;

/// Most stars inside a wildcard: each is a pass over the texts that hold its pieces. More are refused.
pub const WILDCARD_STARS_MAX: usize = 16;

/// Most values of a list. More are refused.
pub const LIST_VALUES_MAX: usize = 4096;

/// Most names in a path into a body: each level of the body is walked once for its object and once for each around it.
pub const BODY_PATH_NAMES_MAX: usize = 16;
/// Longest body that is parsed for fields. A longer one has none.
pub const STRUCTURED_BODY_BYTES_MAX: usize = 256 * 1024;
/// Deepest nesting of a JSON body that has fields; the parser keeps one bit for each level. A deeper one has none.
pub const STRUCTURED_BODY_DEPTH_MAX: usize = 64;

/// Most buckets of a native histogram, of both signs together. One with more is stored at a lower scale; with custom
/// bounds it is rejected.
pub const HISTOGRAM_BUCKETS_MAX: usize = 4096;
/// Most bytes of the names and values of an exemplar's labels: the 128 characters of OpenMetrics. An exemplar with more
/// is dropped, and its sample is kept.
pub const EXEMPLAR_LABEL_BYTES_MAX: usize = 512;

/// What a record is charged besides its texts and attributes: its columns decoded and in the head.
pub const RECORD_CHARGE_BYTES: u64 = 160;

/// What an attribute of a record is charged besides its text: its columns decoded and in the head.
pub const ATTRIBUTE_CHARGE_BYTES: u64 = 32;

/// What a key not seen lately is charged besides its text: an entry in the batch's dictionary and its index.
pub const KEY_CHARGE_BYTES: u64 = 128;

/// What a stream (a resource with a scope) is charged besides its attributes.
pub const STREAM_CHARGE_BYTES: u64 = 512;

/// What each value, nested ones included, of a resource or scope is charged besides its text.
pub const NODE_CHARGE_BYTES: u64 = 128;

/// Most fields that `parse json` and `parse logfmt` extract from one text; later ones stay in the text.
pub const PARSED_FIELDS_MAX: usize = 256;

/// A longer first word of a line is not taken for a key of logfmt.
pub const FIRST_KEY_BYTES_MAX: usize = 64;
