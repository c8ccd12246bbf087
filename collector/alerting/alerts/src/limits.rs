//! The limits of silences and saved rules.

use std::time::Duration;

/// Longest silence; a longer one is refused.
pub(crate) const SILENCE_DURATION_MAX: Duration = Duration::from_secs(90 * 86_400);
/// Longest time from the start of a recurring silence to its end, and its default. It allows for "the same day next year".
pub(crate) const RECURRING_SILENCE_DURATION_MAX: Duration = Duration::from_secs(367 * 86_400);
pub(crate) const RECURRING_SILENCE_DURATION_DEFAULT: Duration = Duration::from_secs(365 * 86_400);
/// Longest wait for the start of a silence; a later start is refused.
pub(crate) const SILENCE_DELAY_MAX: Duration = Duration::from_secs(366 * 86_400);
/// Occurrences of a recurring silence that an Alertmanager has a copy of. The next one is copied when one ends.
pub(crate) const SILENCE_OCCURRENCES_COPIED: usize = 3;
/// How long a silence is remembered after its end. The end of an alert is resent for up to a day, and must stay muted.
pub(crate) const SILENCE_KEPT: Duration = Duration::from_secs(2 * 86_400);
/// Active and scheduled silences of one tenant; one more is refused.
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
/// The shortest time between two test notifications to one receiver; an earlier one is refused.
pub(crate) const TEST_NOTIFICATION_PAUSE: Duration = Duration::from_secs(10);

/// Saved rules of one tenant; one more is refused.
pub(crate) const SAVED_RULES_PER_TENANT_MAX: usize = 50;
/// The memory of all tenants' saved rules, which is some 4,000 of them; one more is refused.
pub(crate) const SAVED_RULES_BYTES_MAX: u64 = 16 << 20;
/// The name, the search, its regular expressions and the window of a saved rule. Larger ones are refused.
pub(crate) const SAVED_RULE_NAME_CHARS_MAX: usize = 100;
pub(crate) const SAVED_RULE_QUERY_BYTES_MAX: usize = 2_048;
pub(crate) const SAVED_RULE_REGEX_BYTES_MAX: usize = 8 << 20;
pub(crate) const SAVED_RULE_WINDOW_MINUTES_MAX: u16 = 60;
/// The PromQL of a saved rule with the matchers of its environment, and its regular expressions, which stay in memory.
pub(crate) const SAVED_RULE_PROMQL_BYTES_MAX: usize = 8 << 10;
pub(crate) const SAVED_RULE_PROMQL_REGEX_BYTES_MAX: isize = 8 << 20;
/// The longest time that a value must be beyond its threshold.
pub(crate) const SAVED_RULE_FOR_MINUTES_MAX: u16 = 1_440;
/// The series or groups of one saved rule that get an alert each: the worst. One more alert counts the others.
pub(crate) const SAVED_RULE_ALERTS_MAX: usize = 1_000;
/// The memory of all tenants' incidents. Beyond it changes are not saved, and alerts are still sent.
pub(crate) const INCIDENTS_BYTES_MAX: u64 = 64 << 20;
/// An ended incident cannot be deleted sooner, because the watcher must first send its end. One look can delay that by a minute.
pub(crate) const DELETE_DELAY: Duration = Duration::from_secs(2 * 60);
/// How long an incident stays in the history after it has ended: a little over a year, to compare with the last one.
pub(crate) const HISTORY_KEPT: Duration = Duration::from_secs(400 * 86_400);
/// The memory of one tenant's history, which is about a thousand incidents. Beyond it the oldest expire early.
pub(crate) const HISTORY_BYTES_PER_TENANT_MAX: usize = 4 << 20;
/// The same for all tenants. With more than eleven tenants, each keeps less.
pub(crate) const HISTORY_BYTES_MAX: u64 = 64 << 20;
/// Events in the timeline of an incident. Beyond this the oldest are dropped, except notes.
pub(crate) const HISTORY_EVENTS_MAX: usize = 200;
/// The notes of an incident, and the length of each. More is refused.
pub(crate) const INCIDENT_NOTES_MAX: usize = 100;
pub(crate) const NOTE_CHARS_MAX: usize = 2_000;
const _: () = assert!(INCIDENT_NOTES_MAX * 2 <= HISTORY_EVENTS_MAX);

/// Decisions about exceptions of one tenant. Beyond this the oldest resolved group is forgotten, and an ignored one never.
pub(crate) const TRIAGE_PER_TENANT_MAX: usize = 2_000;
/// The memory of all tenants' decisions; one more is refused.
pub(crate) const TRIAGE_BYTES_MAX: u64 = 32 << 20;
/// The versions that may still throw a resolved exception; more are refused.
pub(crate) const TRIAGE_VERSIONS_MAX: usize = 50;
/// A longer service or title of a decision is cut, and a longer version is refused.
pub(crate) const TRIAGE_TEXT_BYTES_MAX: usize = 512;

/// Saved SLOs of one tenant; one more is refused.
pub(crate) const SLOS_PER_TENANT_MAX: usize = 50;
/// The memory of all tenants' saved SLOs, which is some 900 of them; one more is refused.
pub(crate) const SLOS_BYTES_MAX: u64 = 32 << 20;
/// SLOs whose hourly counts are kept, at some 40 KiB each. The least recently used are counted again when they are needed.
pub(crate) const SLO_HISTORIES_MAX: usize = 500;
