//! Ceilings of insights, and what happens at them.

/// Conditions of a question without an answer that are looked at one by one; those beyond are taken together.
pub(crate) const NOTHING_CONDITIONS_MAX: usize = 8;
/// Matches of one of them are counted up to here.
pub(crate) const NOTHING_COUNT_MAX: usize = 1_000;
/// How long is looked for why nothing was found.
pub(crate) const NOTHING_TIME: std::time::Duration = std::time::Duration::from_secs(2);
/// Records among which near words are looked for: the newest ones.
pub(crate) const NEAR_SAMPLE_RECORDS: usize = 10_000;
/// Near words that are given for one condition.
pub(crate) const NEAR_PER_CONDITION_MAX: usize = 3;
