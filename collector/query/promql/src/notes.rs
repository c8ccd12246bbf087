//! Warnings and infos: what the reader of a result should know, worded as Prometheus does, since clients compare the texts.

pub(crate) mod remarks;

use crate::Location;
use crate::dates::part;
use crate::limits::NOTES_MAX;
use crate::number;
use crate::plan::function::DatePart;
use parking_lot::Mutex;

/// Gathered from all threads that work on a query.
#[derive(Debug, Default)]
pub(crate) struct Notes(Mutex<Vec<Note>>);

#[derive(Debug)]
struct Note {
    is_warning: bool,
    text: String,
    position: usize,
    /// What is known of buckets that had to be repaired.
    repaired: Option<RepairedBuckets>,
}

/// Histogram buckets whose counts were not monotonic.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RepairedBuckets {
    /// The least and the greatest bound of a bucket that was changed.
    pub(crate) bounds: (f64, f64),
    pub(crate) difference_max: f64,
    /// The first and the last time.
    pub(crate) times_ms: (i64, i64),
    pub(crate) count: usize,
}

impl RepairedBuckets {
    fn join(&mut self, other: &RepairedBuckets) {
        self.bounds = (self.bounds.0.min(other.bounds.0), self.bounds.1.max(other.bounds.1));
        self.difference_max = self.difference_max.max(other.difference_max);
        self.times_ms = (self.times_ms.0.min(other.times_ms.0), self.times_ms.1.max(other.times_ms.1));
        self.count += other.count;
    }
}

impl Notes {
    /// A reason to doubt the result.
    pub(crate) fn warn(&self, position: usize, text: impl Into<String>) {
        self.add(Note { is_warning: true, text: text.into(), position, repaired: None });
    }

    /// A hint about the query.
    pub(crate) fn inform(&self, position: usize, text: impl Into<String>) {
        self.add(Note { is_warning: false, text: text.into(), position, repaired: None });
    }

    pub(crate) fn repaired(&self, position: usize, text: impl Into<String>, repaired: RepairedBuckets) {
        self.add(Note { is_warning: false, text: text.into(), position, repaired: Some(repaired) });
    }

    fn add(&self, note: Note) {
        let mut notes = self.0.lock();
        let same = notes.iter_mut().find(|known| known.is_warning == note.is_warning && known.text == note.text);
        if let Some(known) = same {
            if let Some(known) = &mut known.repaired
                && let Some(more) = &note.repaired
            {
                known.join(more);
            }
            return;
        }
        if notes.iter().filter(|known| known.is_warning == note.is_warning).count() < NOTES_MAX {
            notes.push(note);
        }
    }

    /// Warnings, and infos, with their places in the text of the query.
    pub(crate) fn texts(self, query: &str) -> (Vec<String>, Vec<String>) {
        let mut notes = self.0.into_inner();
        // Threads find them in any order.
        notes.sort_by(|left, right| (left.position, &left.text).cmp(&(right.position, &right.text)));
        let (warnings, infos): (Vec<_>, Vec<_>) = notes.into_iter().partition(|note| note.is_warning);
        let warnings = warnings.iter().map(|note| note.written(query)).collect();
        let infos = infos.iter().map(|note| note.written(query)).collect();
        (warnings, infos)
    }
}

impl Note {
    fn written(&self, query: &str) -> String {
        let kind = if self.is_warning { "warning" } else { "info" };
        let location = Location::in_text(query, self.position);
        let Some(repaired) = &self.repaired else { return format!("PromQL {kind}: {} ({location})", self.text) };
        format!(
            "PromQL {kind}: {}, from buckets {} to {}, with a max diff of {}, over {} samples from {} to {} ({location})",
            self.text,
            number::short(repaired.bounds.0),
            number::short(repaired.bounds.1),
            number::rough(repaired.difference_max),
            repaired.count,
            date(repaired.times_ms.0),
            date(repaired.times_ms.1),
        )
    }
}

/// `2026-12-22T20:31:26Z`.
fn date(time_ms: i64) -> String {
    let seconds = time_ms.div_euclid(1_000);
    #[expect(clippy::cast_precision_loss, reason = "seconds of a date are far below 2^53")]
    let time = seconds as f64;
    format!(
        "{:04}-{:02}-{:02}T{:02}:{:02}:{:02}Z",
        part(DatePart::Year, time),
        part(DatePart::Month, time),
        part(DatePart::DayOfMonth, time),
        part(DatePart::Hour, time),
        part(DatePart::Minute, time),
        seconds.rem_euclid(60),
    )
}
