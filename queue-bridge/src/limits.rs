//! Limits of the API, and what happens at each of them.

use basics::{KIB, MIB};
pub(crate) use queue_backend::limits::{INLINE_BYTES_MAX, PULL_BYTES_MAX, WAIT_MAX};
use std::time::Duration;

/// Largest request body: the engine's publish limit plus the overhead of JSON and base64. A larger one is refused.
pub(crate) const BODY_BYTES_MAX: u64 = 96 * MIB;
/// Largest body of a request that settles messages.
pub(crate) const SETTLE_BYTES_MAX: u64 = 16 * MIB;
/// Largest body of any other request: settings, or the sequences of dead letters. It is parsed on the event loop.
pub(crate) const SETTINGS_BYTES_MAX: u64 = 160 * KIB;
/// Longest error message. It may quote the request, so the rest is cut.
pub(crate) const ERROR_BYTES_MAX: usize = 1024;
/// Default number of messages per pull.
pub(crate) const PULL_MESSAGES: usize = 10;
/// Pulls that may wait at once. Further ones get an empty response immediately.
pub(crate) const WAITING_PULLS_MAX: usize = 10_000;
/// Receipts of one request.
pub(crate) const RECEIPTS_MAX: usize = 10_000;
/// Messages and dead letters of one page.
pub(crate) const PAGE_MESSAGES_MAX: usize = 1_000;
/// Default number of messages per page.
pub(crate) const PAGE_MESSAGES: usize = 100;
/// Bytes of the messages of one page.
pub(crate) const PAGE_BYTES_MAX: u64 = 16 * MIB;
/// Pages that are read and written as JSON at once. Further readers wait for their turn: each holds some 16 MiB meanwhile.
pub(crate) const PAGES_AT_ONCE: usize = 4;
/// Pages that one tenant may read at once.
pub(crate) const PAGES_PER_TENANT: usize = 2;
/// Concurrent DNS lookups of webhook hosts. Further ones wait: an unresponsive DNS server blocks one thread per lookup.
pub(crate) const LOOKUPS_AT_ONCE: usize = 16;
/// Different messages that fail in a row before the webhook counts as failing. Further failures cost no attempts.
pub(crate) const OUTAGE_MESSAGES: usize = 5;
/// Different messages that fail in a row before the webhook gets only one round of requests a second.
pub(crate) const THROTTLE_MESSAGES: usize = 100;
/// Shortest and longest wait of a message that failed during an outage.
pub(crate) const OUTAGE_DELAY_MIN: Duration = Duration::from_secs(1);
pub(crate) const OUTAGE_DELAY_MAX: Duration = Duration::from_secs(300);
/// Failed messages that are remembered for one webhook. At the limit all are forgotten, and their next failure counts as
/// their first.
pub(crate) const FAILING_MESSAGES_MAX: usize = 10_000;
/// How long a request waits for a subscription whose owner does not respond to get a new one. It then fails with a retry hint.
pub(crate) const FAILOVER_DEADLINE: Duration = Duration::from_secs(12);
/// Subscriptions of a list whose owners are asked for their counts at once.
pub(crate) const OWNERS_ASKED_AT_ONCE: usize = 8;
/// Consumers that are remembered, of all subscriptions. At the limit the half that has been idle longest is forgotten.
pub(crate) const CONSUMERS_MAX: usize = 10_000;
/// A consumer is listed for this long after its last pull.
pub(crate) const CONSUMER_KEPT: Duration = Duration::from_secs(3_600);
/// A longer `User-Agent` is cut.
pub(crate) const CONSUMER_TEXT_BYTES_MAX: usize = 120;
/// Largest body of a request that sends messages in SQS's protocol. JSON's escapes can make a text six times as long.
pub(crate) const SQS_SEND_BYTES_MAX: u64 = 8 * MIB;
/// Largest message in that protocol, with its attributes, and largest batch. This limit and the following ones are those of SQS.
pub(crate) const SQS_MESSAGE_BYTES_MAX: usize = 1 << 20;
/// Entries of a batch, and messages of a response.
pub(crate) const SQS_BATCH_MAX: usize = 10;
/// Attributes of a message that is sent.
pub(crate) const SQS_ATTRIBUTES_MAX: usize = 10;
/// Queues of one list.
pub(crate) const SQS_QUEUES_MAX: u64 = 1_000;
/// The longest delay, wait and visibility timeout.
pub(crate) const SQS_DELAY_SECONDS_MAX: u64 = 900;
pub(crate) const SQS_WAIT_SECONDS_MAX: u64 = 20;
pub(crate) const SQS_VISIBILITY_SECONDS_MAX: u64 = 43_200;
/// How long a request waits for `queue.topics_file` to be applied. It then gets 503.
pub(crate) const DECLARATION_WAIT: Duration = Duration::from_secs(10);
/// The pause before an entry of that file is tried again.
pub(crate) const DECLARATION_PAUSE: Duration = Duration::from_secs(1);
/// How long a queue that Spring has missed is remembered, and how many are. Beyond that, the oldest is forgotten.
pub(crate) const SQS_MISS_AGE_MAX: Duration = Duration::from_secs(30);
pub(crate) const SQS_MISSES_MAX: usize = 1_024;
