//! The limits of this crate, and what happens at each.

use std::time::Duration;

/// Longest file of rules. A longer one is refused.
pub const FILE_BYTES_MAX: usize = 256 * 1024;

/// Most rules in a file. A file with more is refused.
pub const RULES_MAX: usize = 256;

/// Most steps of a rule, counting each field of `set`, `rename` and `remove`. A rule with more is refused.
pub const STEPS_MAX: usize = 128;

/// Most regular expressions of `parse` steps in a file, each of which may take megabytes. A file with more is refused.
pub const PATTERNS_MAX: usize = 128;

/// The smallest share that a rule may keep, in percent.
pub const PERCENT_MIN: f64 = 0.001;

/// How far a parsed time may be after its receipt. A later one has the wrong zone or format, and fails its rule.
pub const TIME_AHEAD_MAX: Duration = Duration::from_secs(30 * 60);

/// Longest name of a service that a rule may set. A longer one fails its rule.
pub const SERVICE_BYTES_MAX: usize = 256;

/// What the output of a request is allowed at first, besides three times its input. The allowance doubles while it is too small.
pub const OUTPUT_SPARE_BYTES: usize = 4 * 1024;

/// The memory that is reserved for each record of a request while its rules are selected, besides a bit for each rule.
pub const SELECTION_BYTES: u64 = 64;

/// The memory that `parse json` may take for each byte of a record.
pub const PARSED_BYTES_PER_BYTE: u64 = 40;

/// Most different secrets in the fields that a rule touches. With more the rule fails, and the record is masked as it was sent.
pub const SECRETS_MAX: usize = 256;
