//! The delay ladder, in which delayed messages and retries wait at the broker.
//!
//! Neither broker delays single messages. So a message waits in a queue, a step, in which all messages wait equally long,
//! and no message holds up one that is due earlier. The step's owner then moves it to the step that fits the rest of its
//! delay, or to its destination. The last four seconds are waited in one go.
//!
//! Always true: the way through the steps depends only on the delay, so messages with equal delays keep their order. Only a
//! message that its destination keeps refusing is delayed again, and can then be overtaken.

use crate::envelope::Envelope;
use crate::names::DEFAULT_PREFIX;
use crate::queue::{Destination, Queue};
use basics::Timestamp;
use std::time::Duration;

/// The seconds that a message waits in each step. The longest is well within the retention of a Kafka topic.
/// Each is four times the one before, so after the longest step a message passes through each other step at most three
/// times.
const STEPS: [u64; 8] = [4, 16, 64, 256, 1_024, 4_096, 16_384, 65_536];

/// A step by its seconds; 0 is the last one, for what is left of a delay.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Step(pub(crate) u64);

impl Step {
    pub(crate) fn queue(self) -> Queue {
        Queue { name: format!("{DEFAULT_PREFIX}delay.{}s", self.0), ..Queue::default() }
    }
}

/// The queues of all steps, whether or not they have been used yet.
pub fn delay_queues() -> impl Iterator<Item = Queue> {
    [0].into_iter().chain(STEPS).map(|seconds| Step(seconds).queue())
}

/// Returns the step that a message has to wait in next, and notes in its envelope where it goes afterwards. `None` if it is
/// due, and goes to `destination` now.
pub(crate) fn next_step(envelope: &mut Envelope, destination: &Destination, now: Timestamp) -> Option<Step> {
    // The remaining delay counts from when the message should have left its last step. Counting from the current time
    // would let a late move change the route, and reorder messages with equal delays.
    let since = envelope.delayed.take().map_or(now, |(_, woke_at)| woke_at);
    envelope.deliver_at = envelope.deliver_at.filter(|due| *due > now);
    let due = envelope.deliver_at?;
    // The step must be strictly shorter than the remaining delay, so that the route ends in step 0, which waits for the
    // exact due time.
    let seconds = STEPS.into_iter().rfind(|seconds| Duration::from_secs(*seconds) < due.since(since));
    let wake_at = seconds.map_or(due, |seconds| since.saturating_add(Duration::from_secs(seconds)));
    envelope.delayed = Some((destination.clone(), wake_at));
    Some(Step(seconds.unwrap_or(0)))
}

#[cfg(test)]
mod tests;
