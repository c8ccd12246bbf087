//! The queue's two clocks, and moments on them.
//!
//! The wall clock is calendar time, and jumps when it is corrected. The steady clock advances evenly; it matched the
//! wall clock when the queue was created. Durations use the steady clock: a lease, a pause between attempts, a delay, a
//! time to live. A correction of the wall clock therefore neither shortens nor extends them. Times that a publisher
//! specified, such as `deliver_at`, use the wall clock.
//!
//! Always true: after a restart the steady clock resumes where it stopped, and it never goes back.

use basics::{Clock, Timestamp};
use std::sync::Arc;
use std::time::Duration;

/// The smallest clock jump that must survive a restart. Smaller ones are gradual corrections.
const JUMP_MIN: u64 = 1_000_000_000;

/// When something about a message is to happen.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum When {
    /// After this duration, regardless of the wall clock.
    In(Duration),
    /// At this moment of the wall clock.
    At(Timestamp),
}

/// A moment on one of the clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Moment {
    Steady(Timestamp),
    Wall(Timestamp),
}

/// What both clocks show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Now {
    pub(crate) wall: Timestamp,
    pub(crate) steady: Timestamp,
}

/// The stored offset between the clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct StoredClocks {
    /// How far the steady clock is ahead of the wall clock, in nanoseconds.
    pub(crate) ahead: i64,
    /// What the steady clock showed then.
    pub(crate) steady: Timestamp,
}

/// Both clocks.
pub(crate) struct Clocks {
    clock: Arc<dyn Clock>,
    /// What the steady clock showed when the monotonic time was zero.
    origin: Timestamp,
}

/// The steady clock alone.
pub(crate) struct SteadyClock(Clocks);

impl Clock for SteadyClock {
    fn now(&self) -> Timestamp {
        self.0.now().steady
    }

    fn monotonic(&self) -> Duration {
        self.0.monotonic()
    }
}

impl Moment {
    /// Tells whether the moment has been reached.
    pub(crate) fn is_past(self, now: Now) -> bool {
        match self {
            Moment::Steady(at) => at <= now.steady,
            Moment::Wall(at) => at <= now.wall,
        }
    }

    /// The time remaining until then; zero once it is reached.
    pub(crate) fn after(self, now: Now) -> Duration {
        match self {
            Moment::Steady(at) => at.since(now.steady),
            Moment::Wall(at) => at.since(now.wall),
        }
    }
}

impl When {
    pub(crate) fn from(self, now: Now) -> Moment {
        match self {
            When::In(time) => Moment::Steady(now.steady.saturating_add(time)),
            When::At(at) => Moment::Wall(at),
        }
    }
}

impl Now {
    /// Converts a moment of the steady clock to wall-clock time.
    pub(crate) fn shown(self, steady: Timestamp) -> Timestamp {
        Timestamp(steady.0.saturating_add(self.wall.0.saturating_sub(self.steady.0)))
    }

    pub(crate) fn stored(self) -> StoredClocks {
        StoredClocks { ahead: self.steady.0.saturating_sub(self.wall.0), steady: self.steady }
    }
}

impl StoredClocks {
    /// Tells whether the wall clock has jumped since.
    pub(crate) fn differ_from(self, now: Now) -> bool {
        now.stored().ahead.abs_diff(self.ahead) >= JUMP_MIN
    }
}

impl Clocks {
    /// Resumes from the stored offset. A wall clock that was set back meanwhile does not set the steady one back.
    pub(crate) fn resume(clock: Arc<dyn Clock>, stored: StoredClocks) -> Clocks {
        let steady = Timestamp(clock.now().0.saturating_add(stored.ahead)).max(stored.steady);
        let origin = steady.saturating_sub(clock.monotonic());
        Clocks { clock, origin }
    }

    pub(crate) fn now(&self) -> Now {
        Now { wall: self.clock.now(), steady: self.origin.saturating_add(self.clock.monotonic()) }
    }

    pub(crate) fn steady(&self) -> SteadyClock {
        SteadyClock(Clocks { clock: self.clock.clone(), origin: self.origin })
    }

    /// Time since the start, for pauses that do not outlive it.
    pub(crate) fn monotonic(&self) -> Duration {
        self.clock.monotonic()
    }
}
