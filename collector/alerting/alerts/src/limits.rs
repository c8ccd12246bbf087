//! The limits of silences and saved rules.

use std::time::Duration;

/// Longest silence; a longer one is refused.
pub(crate) const SILENCE_DURATION_MAX: Duration = Duration::from_secs(90 * 86_400);
/// How long a silence is remembered after its end. The end of an alert is resent for up to a day, and must stay muted.
pub(crate) const SILENCE_KEPT: Duration = Duration::from_secs(2 * 86_400);
/// Active silences of one tenant; one more is refused.
pub(crate) const SILENCES_ACTIVE_MAX: usize = 200;
/// Silences of one tenant including those that have ended, and their memory; one more is refused. An Alertmanager keeps
/// ended silences for days, so a tenant that could add and end them without limit would fill it for all.
pub(crate) const SILENCES_KEPT_MAX: usize = 1_000;
pub(crate) const SILENCE_BYTES_PER_TENANT_MAX: usize = 8 << 20;
/// The memory of all tenants' silences; one more is refused.
pub(crate) const SILENCES_BYTES_MAX: u64 = 256 << 20;
/// The matchers of one silence, their names and values together, and their regular expressions. More are refused.
pub(crate) const SILENCE_MATCHERS_MAX: usize = 64;
pub(crate) const SILENCE_TEXT_BYTES_MAX: usize = 16 << 10;
pub(crate) const SILENCE_REGEXES_MAX: usize = 4;
/// The memory of a matcher's regular expression. A larger one is refused.
pub(crate) const SILENCE_REGEX_BYTES: usize = 64 << 10;
pub(crate) const SILENCE_REASON_CHARS_MAX: usize = 500;
/// Longest name that a caller without credentials gives as the author of a silence.
pub(crate) const AUTHOR_CHARS_MAX: usize = 100;
/// Silences that were made in one Alertmanager. Those that end first are left out.
pub(crate) const FOREIGN_SILENCES_MAX: usize = 2_000;
/// An Alertmanager's list of silences. A longer one is an error, and no silences are copied to it.
pub(crate) const FOREIGN_SILENCES_BYTES_MAX: usize = 32 << 20;

/// Saved rules of one tenant; one more is refused.
pub(crate) const SAVED_RULES_PER_TENANT_MAX: usize = 50;
/// The memory of all tenants' saved rules, which is some 4,000 of them; one more is refused.
pub(crate) const SAVED_RULES_BYTES_MAX: u64 = 16 << 20;
/// The name, the search, its regular expressions and the window of a saved rule. Larger ones are refused.
pub(crate) const SAVED_RULE_NAME_CHARS_MAX: usize = 100;
pub(crate) const SAVED_RULE_QUERY_BYTES_MAX: usize = 2_048;
pub(crate) const SAVED_RULE_REGEX_BYTES_MAX: usize = 8 << 20;
pub(crate) const SAVED_RULE_WINDOW_MINUTES_MAX: u16 = 60;
/// The memory of all tenants' incidents. Beyond it changes are not saved, and alerts are still sent.
pub(crate) const INCIDENTS_BYTES_MAX: u64 = 64 << 20;
