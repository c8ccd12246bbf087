//! The one way for a test to wait: poll a condition until it holds.
//!
//! The deadline only ends a test that would hang. It is far longer than any wait on a busy machine, so it asserts nothing
//! about speed. A test of speed belongs in the suite `limits`.
//!
//! Start at [`eventually`].

use std::fmt::Debug;
use std::thread;
use std::time::{Duration, Instant};

/// The longest wait for anything that a test expects to happen: a condition, a response, a message or an exit.
pub const DEADLINE: Duration = Duration::from_secs(120);
/// A timeout of the product that must not expire during a test.
pub const NEVER: Duration = Duration::from_secs(3_600);
/// The shortest pause between two polls.
const PAUSE_MIN: Duration = Duration::from_millis(2);
/// The longest pause between two polls.
const PAUSE_MAX: Duration = Duration::from_millis(200);

/// The result of one poll: a `bool`, an `Option`, or a `Result` whose last error is shown at the deadline.
pub trait PollResult {
    /// What [`eventually`] returns.
    type Value;

    /// Returns the awaited value, or a description of the current state.
    fn into_value(self) -> Result<Self::Value, String>;
}

impl PollResult for bool {
    type Value = ();

    fn into_value(self) -> Result<(), String> {
        self.then_some(()).into_value()
    }
}

impl<T> PollResult for Option<T> {
    type Value = T;

    fn into_value(self) -> Result<T, String> {
        self.ok_or_else(String::new)
    }
}

impl<T, E: Debug> PollResult for Result<T, E> {
    type Value = T;

    fn into_value(self) -> Result<T, String> {
        self.map_err(|error| format!("; last result: {error:?}"))
    }
}

/// Polls until the result is `true`, `Some` or `Ok`, and returns its value.
///
/// # Panics
/// After [`DEADLINE`], with `awaited`: a claim such as "the part is sealed".
#[track_caller]
pub fn eventually<P: PollResult>(awaited: &str, mut poll: impl FnMut() -> P) -> P::Value {
    let begun = Instant::now();
    loop {
        match poll().into_value() {
            Ok(value) => return value,
            Err(state) => thread::sleep(next_pause(begun.elapsed(), awaited, &state)),
        }
    }
}

/// Like [`eventually`], for tests on a tokio runtime, which must not block their thread.
pub async fn eventually_async<P: PollResult>(awaited: &str, mut poll: impl AsyncFnMut() -> P) -> P::Value {
    let begun = Instant::now();
    loop {
        let pause = match poll().await.into_value() {
            Ok(value) => return value,
            Err(state) => next_pause(begun.elapsed(), awaited, &state),
        };
        tokio::time::sleep(pause).await;
    }
}

/// Pauses grow with the time waited, so that polling does not compete with the work that it waits for.
#[track_caller]
fn next_pause(waited: Duration, awaited: &str, state: &str) -> Duration {
    assert!(waited <= DEADLINE, "timed out after {} s waiting until {awaited}{state}", waited.as_secs());
    (waited / 10).clamp(PAUSE_MIN, PAUSE_MAX)
}

#[cfg(test)]
mod tests;
