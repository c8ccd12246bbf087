//! Completes times that lack a zone or a date.
//!
//! The last line of a file was written when the file was last modified. That shows its zone, and its date. The dates of the
//! earlier lines follow from how often their clock passes midnight.

use crate::limits::{CLOCK_BACK_MAX, WRITE_DELAY_MAX};
use crate::time_format::{DAY_NANOS, ShownTime, TimeFormat};
use basics::Timestamp;
use model::Zone;
use std::time::Duration;

const DAY: Duration = Duration::from_secs(86_400);
const HOUR: Duration = Duration::from_secs(3_600);
/// Nearly all zones are a multiple of this from UTC.
const ZONE_STEP_SECONDS: i32 = 1_800;
const ZONE_STEPS_EAST_MAX: i32 = 28;

/// The zone of times that name none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DefaultZone {
    /// The user has named it.
    Given(Zone),
    /// It is the machine's, and the lines may show that their writer has another.
    Assumed(Zone),
}

#[derive(Debug)]
pub(super) struct Calendar {
    zone: DefaultZone,
    /// The time of the previous line.
    previous: Option<Timestamp>,
    /// When the next line was written, if that is known.
    written_at: Option<Timestamp>,
    ahead: Option<LinesAhead>,
}

/// The times of lines that are still to be read.
#[derive(Debug, Clone, Copy)]
struct LinesAhead {
    first: ShownTime,
    last: ShownTime,
    elapsed_nanos: i64,
    has_long_pause: bool,
}

impl Calendar {
    pub(super) fn new(zone: DefaultZone) -> Calendar {
        Calendar { zone, previous: None, written_at: None, ahead: None }
    }

    pub(super) fn is_zone_given(&self) -> bool {
        matches!(self.zone, DefaultZone::Given(_))
    }

    pub(super) fn zone(&self) -> Zone {
        let (DefaultZone::Given(zone) | DefaultZone::Assumed(zone)) = self.zone;
        zone
    }

    pub(super) fn previous(&self) -> Option<Timestamp> {
        self.previous
    }

    pub(super) fn advance(&mut self, moment: Timestamp) {
        self.previous = Some(moment);
    }

    pub(super) fn note_later_write(&mut self, now: Timestamp) {
        self.written_at = Some(now);
    }

    /// The moment of the next line. No line is later than `written`.
    pub(super) fn moment(&mut self, time: ShownTime, written: Timestamp) -> Timestamp {
        if let Some(now) = self.written_at.take() {
            self.learn_zone(time, now);
            return time.moment(self.zone(), now);
        }
        // Without a date, a line is within the day that begins a little before the previous line.
        let limit = self.previous.map(|previous| previous.saturating_add(DAY - 2 * CLOCK_BACK_MAX));
        let moment = time.moment(self.zone(), limit.map_or(written, |limit| limit.min(written)));
        if time.zone.is_none() { self.in_repeated_hour(moment) } else { moment }
    }

    /// When clocks are put back, they show each time of an hour twice. A large step back begins the second pass.
    fn in_repeated_hour(&self, first: Timestamp) -> Timestamp {
        let Some(previous) = self.previous.filter(|previous| *previous > first) else { return first };
        let second = first.saturating_add(HOUR);
        let later_offset = self.zone().nanos_ahead(second);
        let is_repeated = self.zone().nanos_ahead(first) - later_offset == DAY_NANOS / 24;
        let is_second_pass = previous.since(first) > HOUR / 2 || self.zone().nanos_ahead(previous) == later_offset;
        if is_repeated && is_second_pass { second } else { first }
    }

    pub(super) fn look_ahead(&mut self, time: ShownTime) {
        let ahead =
            self.ahead.get_or_insert(LinesAhead { first: time, last: time, elapsed_nanos: 0, has_long_pause: false });
        let next = time.latest_until(ahead.last.shown.saturating_add(DAY - CLOCK_BACK_MAX));
        ahead.elapsed_nanos = ahead.elapsed_nanos.saturating_add(next.0 - ahead.last.shown.0);
        ahead.has_long_pause |= next.since(ahead.last.shown) > CLOCK_BACK_MAX;
        ahead.last = time;
    }

    /// Whether the lines ahead have no dates, and are sparse enough that a day without any is plausible.
    pub(super) fn may_miss_a_day(&self) -> bool {
        self.ahead.is_some_and(|ahead| !ahead.first.has_date && ahead.has_long_pause)
    }

    /// The time with its zone or without it, whichever is nearer to the previous line. Without one, it has no zone.
    pub(super) fn nearer_reading(&self, time: ShownTime, written: Timestamp) -> ShownTime {
        let zoneless = ShownTime { zone: None, ..time };
        let Some(previous) = self.previous else { return zoneless };
        std::cmp::min_by_key(zoneless, time, |reading| reading.moment(self.zone(), written).0.abs_diff(previous.0))
    }

    pub(super) fn anchor(&mut self, modified: Timestamp, date: Option<Timestamp>) {
        let Some(LinesAhead { first, last, elapsed_nanos, .. }) = self.ahead.take() else { return };
        self.learn_zone(last, modified);
        if first.has_date {
            return;
        }
        let by_last_line = Timestamp(last.moment(self.zone(), modified).0.saturating_sub(elapsed_nanos));
        // A copy is modified later than its last line, and logrotate names a file after the day on which it ends.
        let by_name = date.map(|date| self.zone().moment(Timestamp(date.0 + first.shown.0.rem_euclid(DAY_NANOS))));
        self.previous = Some(by_name.map_or(by_last_line, |by_name| by_name.min(by_last_line)));
    }

    /// Settles the zone if `time` is the moment `written` in it.
    ///
    /// A file may have been copied any number of hours after its last line. So apart from UTC, only zones east of the assumed
    /// one count: in the assumed one, the line would be younger than its file.
    fn learn_zone(&mut self, time: ShownTime, written: Timestamp) {
        let (DefaultZone::Assumed(assumed), None) = (self.zone, time.zone) else { return };
        let offsets = (1..=ZONE_STEPS_EAST_MAX).map(|steps| Zone::Fixed(steps * ZONE_STEP_SECONDS));
        let eastern = offsets.filter(|zone| time.has_date && zone.nanos_ahead(written) > assumed.nanos_ahead(written));
        let mut zones = [assumed, Zone::Utc].into_iter().chain(eastern);
        let found = zones
            .find(|zone| Duration::from_nanos(time.moment(*zone, written).0.abs_diff(written.0)) <= WRITE_DELAY_MAX);
        if let Some(zone) = found {
            self.zone = DefaultZone::Given(zone);
        }
    }
}

/// The midnight of the date in a name such as `app.2026-12-31.log` or `app_20261231.log`, read as UTC.
pub fn date_in_name(name: &str) -> Option<Timestamp> {
    let formats = ["yyyy-MM-dd", "yyyy_MM_dd", "yyyy.MM.dd", "yyyyMMdd"].map(TimeFormat::partial);
    name.match_indices("20").find_map(|(at, _)| {
        let (before, text) = name.split_at(at);
        if before.ends_with(|last: char| last.is_ascii_digit()) {
            return None;
        }
        formats.iter().flatten().find_map(|format| format.read(text, Timestamp(0))).map(|(time, _)| time.shown)
    })
}
