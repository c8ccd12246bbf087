//! The system clock and random numbers, both of which are passed to the lower layers.

use std::cell::RefCell;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use basics::{Clock, Timestamp};

const RANDOM_NUMBERS_AT_ONCE: usize = 128;

/// The operating system's clock.
#[derive(Debug, Clone, Copy)]
pub struct SystemClock {
    started: Instant,
}

impl SystemClock {
    /// A clock whose monotonic time starts at zero.
    pub fn new() -> SystemClock {
        SystemClock { started: Instant::now() }
    }
}

impl Default for SystemClock {
    fn default() -> Self {
        SystemClock::new()
    }
}

impl Clock for SystemClock {
    fn now(&self) -> Timestamp {
        let nanos = match SystemTime::now().duration_since(UNIX_EPOCH) {
            Ok(since) => i64::try_from(since.as_nanos()).unwrap_or(i64::MAX),
            Err(before) => i64::try_from(before.duration().as_nanos()).map_or(i64::MIN, |nanos| -nanos),
        };
        Timestamp(nanos)
    }

    fn monotonic(&self) -> Duration {
        self.started.elapsed()
    }
}

/// Fills `bytes` from the operating system's random source.
///
/// # Panics
/// When the source fails, which Linux rules out once the machine has started: no key may be made from
/// anything weaker.
pub fn fill_random(bytes: &mut [u8]) {
    getrandom::fill(bytes).expect("the operating system gives random bytes");
}

/// A random number, for example as a seed of something that is not secret.
pub fn random_u64() -> u64 {
    thread_local! {
        /// Fetched together, because a system call for each id would cost more than the rest of making it.
        static UNUSED: RefCell<Vec<[u8; 8]>> = const { RefCell::new(Vec::new()) };
    }
    UNUSED.with_borrow_mut(|unused| {
        if unused.is_empty() {
            unused.resize(RANDOM_NUMBERS_AT_ONCE, [0; 8]);
            fill_random(unused.as_flattened_mut());
        }
        u64::from_le_bytes(unused.pop().expect("it was filled above"))
    })
}

/// The name of this machine's time zone: that in the variable `TZ`, or else the system's.
pub fn local_zone_name() -> Option<String> {
    let variable = std::env::var("TZ").ok().map(|name| name.trim_start_matches(':').to_owned());
    variable.filter(|name| !name.is_empty()).or_else(|| iana_time_zone::get_timezone().ok())
}
