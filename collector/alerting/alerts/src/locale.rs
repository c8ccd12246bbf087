//! The language and the time zone in which notifications are written.

use basics::Timestamp;
use model::Zone;
use wording::Language;

const NANOS_PER_SECOND: i64 = 1_000_000_000;

/// How the texts of notifications are written. Labels and the timestamps of the protocols never depend on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Locale {
    /// The language.
    pub language: Language,
    /// Without one, times are in UTC, and chat messages have none.
    pub zone: Option<Zone>,
}

impl Locale {
    /// Writes a time to the second: `2027-01-03T12:04:05Z`, or in a zone `2027-01-03 21:04:05 (Asia/Seoul)`.
    pub(crate) fn format_time(self, time: Timestamp) -> String {
        let time = Timestamp(time.0 - time.0.rem_euclid(NANOS_PER_SECOND));
        let Some(zone) = self.zone else { return time.to_string() };
        let local = Timestamp(time.0.saturating_add(zone.nanos_ahead(time))).to_string();
        format!("{} ({zone})", local.trim_end_matches('Z').replace('T', " "))
    }

    /// Says when something began, and when it ended if it has.
    pub(crate) fn format_period(self, since: Timestamp, until: Option<Timestamp>) -> String {
        let since = self.format_time(since);
        match (self.language, until.map(|until| self.format_time(until))) {
            (Language::English, None) => format!("since {since}"),
            (Language::English, Some(until)) => format!("from {since} to {until}"),
            (Language::Korean, None) => format!("{since}부터"),
            (Language::Korean, Some(until)) => format!("{since} ~ {until}"),
        }
    }
}
