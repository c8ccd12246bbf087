//! The ceilings of rules. A template that reaches one yields an error text, and its alert is still sent.

use std::time::Duration;

/// Longest result of a template or of a function in it. An annotation usually has some hundred bytes.
pub(crate) const TEXT_BYTES_MAX: usize = 64 << 10;
/// Bytes of texts and query results that one expansion may create or pass to functions, in total.
pub(crate) const EXPANSION_BYTES_MAX: usize = 16 << 20;
/// Actions, operands and loop iterations of one expansion.
pub(crate) const EXPANSION_STEPS_MAX: usize = 200_000;
/// Calls of `query` in one expansion.
pub(crate) const EXPANSION_QUERIES_MAX: usize = 100;
/// Variables in scope, which are searched one by one. A template with more is refused.
pub(crate) const VARIABLES_MAX: usize = 1_000;
/// Characters of the reason why a template failed. The rest is cut off, because a reason may quote a long value.
pub(crate) const REASON_CHARS_MAX: usize = 400;
/// Nesting of blocks, parentheses and template calls, and of YAML.
pub(crate) const DEPTH_MAX: usize = 64;
/// Bytes of all expanded texts in one evaluation of a rule.
pub(crate) const RULE_TEXT_BYTES_MAX: usize = 32 << 20;
/// After this time in one evaluation of a rule, its templates may no longer query, compile patterns or loop for long.
pub(crate) const RULE_TEXT_TIME_MAX: Duration = Duration::from_secs(10);
/// Compiled patterns that are kept during one evaluation of a rule. At the ceiling all are dropped.
pub(crate) const REGEXES_MAX: usize = 16;

/// The size of a YAML file with its aliases expanded; each value counts its text and 16 bytes. A larger one is refused.
pub(crate) const YAML_BYTES_MAX: usize = 16 << 20;
/// The saved state of all alerts. A larger one is not saved, which is logged.
pub(crate) const STATE_BYTES_MAX: u64 = 64 << 20;
/// Input samples of one unit test. A test with more fails.
pub(crate) const TEST_SAMPLES_MAX: usize = 10_000_000;
/// Evaluations of the rules in one unit test. A test that needs more fails.
pub(crate) const TEST_EVALUATIONS_MAX: i64 = 1_000_000;
