//! The time by which stored data expires. It follows the wall clock, but not across a jump.
//!
//! Expiry cannot be undone, so it must not trust one reading of the clock. A start with the clock a year ahead looks exactly like
//! a start after a year of downtime, and both count as a jump. From then on, this clock advances only while the process runs.
//!
//! Always true:
//! - it is never ahead of the wall clock, so correcting the wall clock ends a jump;
//! - a jump survives restarts, in the file that docs/formats/expiry-clock.md describes.
//!
//! Start at [`ExpiryClock::open`].

use basics::{Clock, Disk, StateError, StateFile, StateFormat, StateLayout, Timestamp, error_chain};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The name of its file, in the directory of a service.
const EXPIRY_CLOCK_FILE: &str = "expiry-clock";
/// Mirrored, so that it can be written on a full disk.
const FORMAT: StateFormat =
    StateFormat { magic: *b"OTREXCLK", version: 1, bytes_max: 1024, layout: StateLayout::Mirrored { spare_bytes: 0 } };
/// After a kill, the saved time is at most this old.
const SAVE_INTERVAL: Duration = Duration::from_secs(300);
/// A step of the clock is trusted if it removes at most this share of the shortest retention: one day of thirty.
const TRUSTED_SHARE_OF_RETENTION: u32 = 30;
/// A restart or a reboot is never a jump.
const TRUSTED_STEP_MIN: Duration = Duration::from_secs(3_600);
const TRUSTED_STEP_MAX: Duration = Duration::from_secs(86_400);

const _: () = assert!(SAVE_INTERVAL.as_secs() * 2 < TRUSTED_STEP_MIN.as_secs());

/// A clock for expiry. Its [`Clock::now`] stays behind the wall clock after a jump.
pub struct ExpiryClock {
    wall: Arc<dyn Clock>,
    trusted_step: Duration,
    reading: Mutex<Reading>,
    file: Mutex<SavedReading>,
}

/// What the stored data tells the clock at a start.
#[derive(Debug, Clone, Copy)]
pub struct StoredData {
    /// The shortest retention of any data.
    pub shortest_retention: Duration,
    /// The time of the newest data. It stands in for the end of the last run, if that was not saved.
    pub newest: Option<Timestamp>,
}

#[derive(Debug, Clone, Copy)]
struct Reading {
    time: Timestamp,
    /// The monotonic time of this reading.
    taken_at: Duration,
    jump: Option<Jump>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Jump {
    /// The expiry time at the latest jump.
    at: Timestamp,
    /// How far the wall clock is ahead.
    ahead: Duration,
}

struct SavedReading {
    file: StateFile,
    /// When the last write was attempted, and the time of the jump that it held.
    attempt: Option<(Duration, Option<Timestamp>)>,
}

/// The JSON in the file.
#[derive(Serialize, Deserialize)]
struct ClockState {
    time_ns: i64,
    jumped_at_ns: Option<i64>,
    ahead_seconds: u64,
}

impl ExpiryClock {
    /// Continues from the time that is saved in `dir`, and writes nothing. An unreadable file counts as a missing one.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path, wall: Arc<dyn Clock>, data: StoredData) -> ExpiryClock {
        let path = dir.join(EXPIRY_CLOCK_FILE);
        let mut file = StateFile::new(disk, path.clone(), FORMAT);
        let saved = read_state(&mut file, &path).unwrap_or_else(|error| {
            tracing::warn!(error = error_chain(&error), "the time of the last run is unknown");
            None
        });
        let taken_at = wall.monotonic();
        let reading = match saved {
            Some(state) => {
                let ahead = Duration::from_secs(state.ahead_seconds);
                let jump = state.jumped_at_ns.map(|at| Jump { at: Timestamp(at), ahead });
                Reading { time: Timestamp(state.time_ns), taken_at, jump }
            }
            None => Reading { time: data.newest.unwrap_or_else(|| wall.now()), taken_at, jump: None },
        };
        let share = data.shortest_retention / TRUSTED_SHARE_OF_RETENTION;
        ExpiryClock {
            wall,
            trusted_step: share.clamp(TRUSTED_STEP_MIN, TRUSTED_STEP_MAX),
            reading: Mutex::new(reading),
            file: Mutex::new(SavedReading { file, attempt: None }),
        }
    }

    /// How far expiry is behind the wall clock; `None` unless the clock has jumped.
    pub fn behind(&self) -> Option<Duration> {
        self.read().jump.map(|jump| jump.ahead)
    }

    /// Accepts the wall clock as it is. [`ExpiryClock::maintain`] saves that.
    pub fn confirm(&self) {
        *self.reading.lock() = Reading { time: self.wall.now(), taken_at: self.wall.monotonic(), jump: None };
    }

    /// Saves the time every few minutes, and when a jump begins or ends. Blocks for the disk.
    ///
    /// A jump ends by itself once the process has run for the longest retention, because all data from before it has expired by then.
    pub fn maintain(&self, longest_retention: &dyn Fn() -> Duration) {
        let mut reading = self.read();
        if let Some(jump) = reading.jump
            && reading.time.since(jump.at) > longest_retention()
        {
            self.confirm();
            reading = self.read();
        }
        let jumped_at = reading.jump.map(|jump| jump.at);
        let is_current = match self.file.lock().attempt {
            Some((at, saved)) => saved == jumped_at && reading.taken_at < at + SAVE_INTERVAL,
            None => false,
        };
        if !is_current {
            self.save();
        }
    }

    /// Saves the time. After a failure the next start continues from an earlier time, which only delays expiry.
    pub fn save(&self) {
        let mut saved = self.file.lock();
        let reading = self.read();
        saved.attempt = Some((reading.taken_at, reading.jump.map(|jump| jump.at)));
        let state = ClockState {
            time_ns: reading.time.0,
            jumped_at_ns: reading.jump.map(|jump| jump.at.0),
            ahead_seconds: reading.jump.map_or(0, |jump| jump.ahead.as_secs()),
        };
        let json = serde_json::to_vec(&state).expect("numbers are valid JSON");
        if let Err(error) = saved.file.write(&json) {
            tracing::warn!(error = error_chain(&error), "cannot save the time of expiry; this is retried");
        }
    }

    fn read(&self) -> Reading {
        let mut reading = self.reading.lock();
        let before = *reading;
        *reading = before.advance(self.wall.now(), self.wall.monotonic(), self.trusted_step);
        let after = *reading;
        drop(reading);
        if let Some(jump) = after.jump
            && before.jump.map(|earlier| earlier.at) != Some(jump.at)
        {
            tracing::warn!(
                last_run = %jump.at,
                ahead_hours = jump.ahead.as_secs() / 3_600,
                "the clock is far beyond the last time that this process ran; stored data ages only while it runs"
            );
        }
        after
    }
}

impl Reading {
    /// The reading at a later moment. It takes the wall clock's time, unless that is more than `trusted_step` ahead.
    fn advance(self, wall: Timestamp, monotonic: Duration, trusted_step: Duration) -> Reading {
        let expected = self.time.saturating_add(monotonic.saturating_sub(self.taken_at));
        let ahead = wall.since(expected);
        if ahead <= trusted_step {
            return Reading { time: wall, taken_at: monotonic, jump: None };
        }
        let at = match self.jump {
            Some(earlier) if ahead <= earlier.ahead + trusted_step => earlier.at,
            Some(_) | None => expected,
        };
        Reading { time: expected, taken_at: monotonic, jump: Some(Jump { at, ahead }) }
    }
}

impl Clock for ExpiryClock {
    fn now(&self) -> Timestamp {
        self.read().time
    }

    fn monotonic(&self) -> Duration {
        self.wall.monotonic()
    }
}

fn read_state(file: &mut StateFile, path: &Path) -> Result<Option<ClockState>, StateError> {
    let Some(json) = file.read()? else { return Ok(None) };
    serde_json::from_slice(&json).map_err(|error| StateError::damaged(path, error.to_string()))
}

#[cfg(test)]
mod tests;
