//! How one writer lays out its lines: the format and zone of their time, and the position of their level.
//!
//! One line cannot say whether `03/01/27` is in January, or whether `E` is a level. The first lines together can.
//!
//! Always true:
//! - what was learned from the first [`LAYOUT_LINES`] is kept. Later lines can only add a format;
//! - a time that is clear by itself ([`header_time`]) is read under any layout, since programs share files.
//!
//! Start at [`Layout::observe`] and [`Layout::time`]. [`level_pattern`] applies the same to the stored lines of an agent.

mod calendar;
mod doubt;
mod formats;
mod level_field;
mod level_pattern;

use crate::header_time;
use crate::limits::{
    LAYOUT_FORMATS_MAX, LAYOUT_LINES, LINE_AGE_MAX, LINE_HEADER_BYTES_MAX, UNTIMED_LINES_PER_TIME_MAX,
};
use crate::plain::{self, has_colours, push_without_colours};
use crate::time_format::{ShownTime, TimeFormat};
use basics::Timestamp;
use calendar::Calendar;
pub use calendar::{DefaultZone, date_in_name};
pub use doubt::Doubt;
use formats::TimeField;
pub use level_field::may_state_problem;
use level_field::{LevelField, Surroundings};
pub use level_pattern::level_pattern;
use model::Zone;
use std::borrow::Cow;
use std::ops::Range;

/// What is known about the plain lines of one writer.
#[derive(Debug)]
pub struct Layout {
    /// The headers of the first lines that are not indented. It is emptied once they are enough.
    sample: Vec<String>,
    observed_lines: usize,
    /// The number of observed lines when the layout was last derived.
    fitted_lines: usize,
    /// Each way in which the time of an observed line can be read.
    candidates: Vec<TimeField>,
    /// The formats in use, the most frequent first.
    times: Vec<TimeField>,
    is_format_given: bool,
    level: Option<LevelField>,
    /// At least half of the lines with a time have a level.
    has_levels: bool,
    is_mostly_untimed: bool,
    /// At least half of the times name no zone.
    is_mostly_zoneless: bool,
    calendar: Calendar,
    /// The guesses that were made so far, one of each kind.
    doubts: Vec<Doubt>,
}

impl Layout {
    /// A layout that has seen no line. With a `format`, no other one is learned.
    pub fn new(zone: DefaultZone, format: Option<TimeFormat>) -> Layout {
        Layout {
            sample: Vec::new(),
            observed_lines: 0,
            fitted_lines: 0,
            candidates: Vec::new(),
            is_format_given: format.is_some(),
            times: format.map(TimeField::given).into_iter().collect(),
            level: None,
            has_levels: false,
            is_mostly_untimed: false,
            is_mostly_zoneless: false,
            calendar: Calendar::new(zone),
            doubts: Vec::new(),
        }
    }

    /// Learns from a line, unless enough were seen. `written` is when the file was last written.
    pub fn observe(&mut self, line: &str, written: Timestamp) {
        if self.has_enough_lines() || is_indented(line) {
            return;
        }
        let header = header(line);
        for candidate in formats::candidates(&header, written) {
            if !self.candidates.contains(&candidate) {
                self.candidates.push(candidate);
            }
        }
        self.sample.push(header.into_owned());
        self.observed_lines += 1;
    }

    /// The time of the next line, if it has one. `written` is when the file was last written.
    pub fn time(&mut self, line: &str, written: Timestamp) -> Option<Timestamp> {
        let shown = self.shown_time(line, written)?;
        let previous = self.calendar.previous();
        let moment = self.calendar.moment(shown, written);
        // In a log with levels, a line with an old date and no level is data, such as a row of a table within a message.
        let is_old = previous.is_some_and(|previous| moment < previous.saturating_sub(LINE_AGE_MAX));
        if is_old && self.has_levels && self.level_in_field(line, written).is_none() && !plain::has_level(line) {
            return None;
        }
        // A date in the future is something that the line talks about, and says nothing about the next line.
        // Nor may an earlier one set back the day of lines that have none.
        let is_step_back = shown.has_date && previous > Some(moment) && self.lacks_dates(written);
        if moment <= written.saturating_add(LINE_AGE_MAX) && !is_step_back {
            self.calendar.advance(moment);
        }
        Some(moment)
    }

    /// The severity number at the learned position, if the lines do not show their level in one of the usual ways.
    pub fn severity(&self, line: &str, written: Timestamp) -> Option<u8> {
        if self.level?.is_usual { None } else { self.level_in_field(line, written) }
    }

    /// Notes the time of a line that is still to be read. Call it for the last lines, or for all if [`Layout::lacks_dates`].
    pub fn look_ahead(&mut self, line: &str, written: Timestamp) {
        let Some(shown) = self.shown_time(line, written) else { return };
        // Among times of day, a whole date may be data within a message, and would seem to pass midnight.
        if !(shown.has_date && self.lacks_dates(written)) {
            self.calendar.look_ahead(shown);
        }
    }

    /// Derives the zone and the first date, given that the last line ahead was written at `modified`. `date` is the midnight of
    /// a date in the file's name, read as UTC.
    pub fn anchor(&mut self, modified: Timestamp, date: Option<Timestamp>) {
        if date.is_none() && self.calendar.may_miss_a_day() {
            self.note_doubt(Doubt::Days);
        }
        self.calendar.anchor(modified, date);
    }

    /// Says that the next line was written at about `now`.
    pub fn note_later_write(&mut self, now: Timestamp) {
        self.calendar.note_later_write(now);
    }

    /// Whether some lines have only a time of day.
    pub fn lacks_dates(&mut self, written: Timestamp) -> bool {
        self.fit_if_due(written);
        self.times.iter().any(|field| !field.format.has_date())
    }

    /// Whether so few lines have a time that the others cannot be their continuations.
    pub fn is_mostly_untimed(&self) -> bool {
        self.is_mostly_untimed
    }

    /// The zone of times that name none.
    pub fn zone(&self) -> Zone {
        self.calendar.zone()
    }

    /// The learned formats of times, as Java's patterns.
    pub fn time_formats(&self) -> Vec<String> {
        self.times.iter().map(|field| field.format.to_string()).collect()
    }

    /// The guesses that it has made. The list only grows.
    pub fn doubts(&self) -> &[Doubt] {
        &self.doubts
    }

    fn note_doubt(&mut self, doubt: Doubt) {
        if self.doubts.iter().all(|known| std::mem::discriminant(known) != std::mem::discriminant(&doubt)) {
            self.doubts.push(doubt);
        }
    }

    fn has_enough_lines(&self) -> bool {
        self.observed_lines >= LAYOUT_LINES
    }

    fn shown_time(&mut self, line: &str, written: Timestamp) -> Option<ShownTime> {
        if is_indented(line) {
            return None;
        }
        self.fit_if_due(written);
        let header = header(line);
        if let Some((time, around)) = self.find_time(&header, written) {
            let begins_message =
                self.is_mostly_zoneless && ends_with_loose_offset(&header, around) && !plain::has_level(&header);
            return Some(if begins_message { self.calendar.nearer_reading(time, written) } else { time });
        }
        // Another program may begin to write to the file at any line, as applications do in Tomcat's `catalina.out`.
        let may_begin_with_time = header.trim_start_matches('[').starts_with(|first: char| first.is_ascii_digit());
        if !may_begin_with_time || self.is_format_given || self.times.len() >= LAYOUT_FORMATS_MAX {
            return None;
        }
        let recent = self.calendar.previous().unwrap_or(written);
        let mut candidates = formats::candidates(&header, recent);
        candidates.retain(|field| field.is_evident(&header, recent));
        let field = formats::best(&candidates, &[&header], recent)?;
        self.times.push(field.clone());
        field.read(&header, written).map(|(time, _)| time)
    }

    fn find_time<'t>(&self, header: &'t str, written: Timestamp) -> Option<(ShownTime, Surroundings<'t>)> {
        let (time, bytes) = self.times.iter().find_map(|field| field.read(header, written)).or_else(|| {
            let found = header_time::find(header, written)?;
            Some((ShownTime { shown: found.shown, has_date: true, zone: found.zone }, found.bytes.0..found.bytes.1))
        })?;
        Some((time, Surroundings { before: header.get(..bytes.start)?, after: header.get(bytes.end..)? }))
    }

    fn level_in_field(&self, line: &str, written: Timestamp) -> Option<u8> {
        self.level?.read(self.surroundings(&header(line), written)?)
    }

    /// The text around the time of a line that begins a record.
    fn surroundings<'t>(&self, header: &'t str, written: Timestamp) -> Option<Surroundings<'t>> {
        match self.find_time(header, written) {
            Some((_, surroundings)) => Some(surroundings),
            None => self.is_mostly_untimed.then_some(Surroundings { before: header, after: "" }),
        }
    }

    /// Derives the layout again once the sample has grown by a quarter, so that lines that come one by one cost little.
    fn fit_if_due(&mut self, written: Timestamp) {
        let is_complete = self.has_enough_lines();
        let has_grown = self.observed_lines > self.fitted_lines + self.fitted_lines / 4;
        if self.sample.is_empty() || !(is_complete || has_grown) {
            return;
        }
        self.fitted_lines = self.observed_lines;
        if !self.is_format_given {
            self.times = formats::choose(&self.candidates, &self.sample, written);
        }
        let times: Vec<_> = self.sample.iter().filter_map(|header| Some(self.find_time(header, written)?.0)).collect();
        self.is_mostly_untimed = self.sample.len() > times.len() * UNTIMED_LINES_PER_TIME_MAX;
        let zoneless_count = times.iter().filter(|time| time.zone.is_none()).count();
        self.is_mostly_zoneless = zoneless_count > 0 && 2 * zoneless_count >= times.len();
        let headers = self.sample.iter().map(String::as_str);
        let records: Vec<_> =
            headers.filter_map(|header| Some((header, self.surroundings(header, written)?))).collect();
        self.level = LevelField::learn(&records);
        let with_level = records.iter().filter(|(header, _)| plain::has_level(header)).count();
        self.has_levels = self.level.is_some() || 2 * with_level >= records.len().max(1);
        for doubt in doubt::find(self, written) {
            self.note_doubt(doubt);
        }
        if is_complete {
            self.sample = Vec::new();
            self.candidates = Vec::new();
        }
    }
}

/// Reads texts that are one time each, in any format that a layout can learn.
#[derive(Debug, Default)]
pub struct TimeGuesser {
    /// How the previous text was read. Trying all formats takes a hundred times as long as trying that one.
    previous: Guess,
    doubt: Option<Doubt>,
}

#[derive(Debug, Default)]
enum Guess {
    #[default]
    None,
    /// The time was clear by itself.
    Clear,
    Field(TimeField),
}

impl TimeGuesser {
    /// Reads a time. `now` decides between the orders of day and month.
    pub fn read(&mut self, text: &str, now: Timestamp) -> Option<ShownTime> {
        self.find(text, now).map(|(time, _)| time)
    }

    /// Like [`TimeGuesser::read`], and also returns the bytes that the time takes in the text.
    pub fn find(&mut self, text: &str, now: Timestamp) -> Option<(ShownTime, Range<usize>)> {
        if let Some(time) = self.read_like_previous(text, now) {
            return Some(time);
        }
        let candidates = formats::candidates(text, now);
        let best = formats::best(&candidates, &[text], now);
        if self.doubt.is_none() {
            self.doubt = best.and_then(|chosen| doubt::date_order(chosen, &candidates, &[text], now));
        }
        self.previous = best.cloned().map_or(Guess::Clear, Guess::Field);
        self.read_like_previous(text, now)
    }

    /// The first guess that it has made.
    pub fn doubt(&self) -> Option<&Doubt> {
        self.doubt.as_ref()
    }

    fn read_like_previous(&self, text: &str, now: Timestamp) -> Option<(ShownTime, Range<usize>)> {
        match &self.previous {
            Guess::None => None,
            Guess::Clear => {
                let found = header_time::find(text, now)?;
                Some((ShownTime { shown: found.shown, has_date: true, zone: found.zone }, found.bytes.0..found.bytes.1))
            }
            Guess::Field(field) => field.read(text, now),
        }
    }
}

/// True when a time ends with a number between spaces, which may begin the message: `12:46:42 -1000 won refunded`.
fn ends_with_loose_offset(header: &str, around: Surroundings<'_>) -> bool {
    let (through_time, after) = header.split_at(header.len() - around.after.len());
    let before_digits = through_time.trim_end_matches(|digit: char| digit.is_ascii_digit());
    (before_digits.ends_with(" -") || before_digits.ends_with(" +")) && after.starts_with(' ')
}

fn is_indented(line: &str) -> bool {
    line.is_empty() || line.starts_with([' ', '\t'])
}

/// The start of a line, without colours.
fn header(line: &str) -> Cow<'_, str> {
    if !has_colours(line) {
        return Cow::Borrowed(line.split_at(line.floor_char_boundary(LINE_HEADER_BYTES_MAX)).0);
    }
    let mut plain = String::new();
    push_without_colours(line, &mut plain);
    plain.truncate(plain.floor_char_boundary(LINE_HEADER_BYTES_MAX));
    Cow::Owned(plain)
}
