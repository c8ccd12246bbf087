//! The limits of incident files.

use std::time::Duration;

/// The most that an incident file may take once it is open: its members, and an upper estimate of their decoded data.
pub(crate) const INCIDENT_MEMORY_BYTES_MAX: u64 = 2_048 * basics::MIB;
/// The largest member of an incident file.
pub(crate) const INCIDENT_MEMBER_BYTES_MAX: usize = 16 << 20;
/// The largest summary or findings in an incident file.
pub(crate) const INCIDENT_JSON_BYTES_MAX: usize = 8 << 20;
/// A request in an incident file ends once it has this size before masking.
pub(crate) const INCIDENT_REQUEST_BYTES: usize = 1 << 20;
/// Reserved while an incident is saved: one request in its several forms, the compressor, and the masking rules.
pub(crate) const INCIDENT_WORK_BYTES: u64 = 32 * basics::MIB;
/// An incident file has metrics from this long before its range, so that rates exist at its start.
pub(crate) const INCIDENT_METRICS_LEAD: Duration = Duration::from_secs(600);
/// Traces at either end of an incident are completed with spans that start at most this far outside it.
pub(crate) const INCIDENT_EDGE: Duration = Duration::from_secs(60);
/// The most traces that are completed.
pub(crate) const INCIDENT_EDGE_TRACES_MAX: usize = 200_000;
/// The most alerts that the summary of an incident file lists.
pub(crate) const INCIDENT_ALERTS_MAX: usize = 200;
/// The most fields that can be masked in an incident file.
pub(crate) const INCIDENT_FIELDS_MAX: usize = 32;
/// The most values of those fields that are also masked in other places.
pub(crate) const INCIDENT_VALUES_MAX: usize = 5_000;
/// The lengths of such values. Shorter ones would match everywhere.
pub(crate) const INCIDENT_VALUE_BYTES: std::ops::RangeInclusive<usize> = 4..=128;
/// The memory of the secrets that presets find, which are also masked in other places: about 60,000 short ones. A file with more is
/// refused. They are held twice, within [`INCIDENT_WORK_BYTES`].
pub(crate) const INCIDENT_SECRETS_BYTES_MAX: usize = 7 << 20;
/// The shortest such secret. The summary tells of a shorter one.
pub(crate) const INCIDENT_SHORT_SECRET_BYTES_MIN: usize = 3;
/// The shortest one that is masked within other words too.
pub(crate) const INCIDENT_SECRET_BYTES_MIN: usize = 6;
/// The shortest one that has only letters. Most shorter ones are ordinary words.
pub(crate) const INCIDENT_SECRET_WORD_BYTES_MIN: usize = 8;
/// A value with fewer digits is a short number. Many measurements equal one by chance, so it is masked in fewer places.
pub(crate) const INCIDENT_LONG_NUMBER_DIGITS: usize = 6;
/// The longest description of an incident.
pub(crate) const INCIDENT_ABOUT_BYTES_MAX: usize = 1_000;
/// The longest address of its view.
pub(crate) const INCIDENT_VIEW_BYTES_MAX: usize = 4_096;
