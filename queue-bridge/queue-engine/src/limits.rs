//! Limits of the queue engine, and what happens at each of them.

use basics::{KIB, MIB};
use std::time::Duration;

/// Largest payload: RabbitMQ's default limit, so that anything it accepts fits here too. Larger ones are refused; large
/// objects belong in an object store, with their address in the message.
pub const PAYLOAD_BYTES_MAX: u64 = 16 * MIB;
/// Names and values of all headers of a message. AMQP frames have room for 128 KiB.
pub const HEADERS_BYTES_MAX: u64 = MIB;
/// Largest message as it is stored: payload, headers, and room for its other fields.
pub const MESSAGE_BYTES_MAX: u64 = PAYLOAD_BYTES_MAX + HEADERS_BYTES_MAX + 4 * KIB;
/// Messages per publish. The rest belongs in the next request.
pub const PUBLISH_MESSAGES_MAX: usize = 10_000;
/// Bytes of one publish: what one entry of the log takes.
pub const PUBLISH_BYTES_MAX: u64 = 64 * MIB;
/// Headers of a message.
pub const HEADERS_MAX: usize = 1_024;
/// Longest id, ordering key, content type and header name.
pub const FIELD_BYTES_MAX: usize = 1024;
/// Longest name of a topic or subscription.
pub const NAME_BYTES_MAX: usize = 128;

/// What a topic or a subscription counts against [`crate::EngineSettings::table_bytes_max`], without its filter and note. Most of it
/// is for its metrics. At the limit a new one is refused.
pub const DEFINITION_BYTES: u64 = 8 * KIB;
/// What an open message counts. At the limit the subscriptions of a tenant that is beyond its share hand out no new messages.
pub const OPEN_MESSAGE_BYTES: u64 = 256;
/// What an idempotency key counts. At the limit the tenants and topics with the most keys forget their oldest early.
pub const ID_BYTES: u64 = 160;
/// Largest size of each of these three tables, however much memory there is: every checkpoint writes them.
pub const TABLE_BYTES_MAX: u64 = 512 * MIB;
/// The last fraction of the disk space and of the memory for recent messages, reserved for tenants that hold little.
pub const SPARE_SHARE: u64 = 16;
/// Subscriptions of one topic. At the limit a new one is refused.
pub const SUBSCRIPTIONS_PER_TOPIC_MAX: usize = 100;
/// Open messages of one subscription: in flight, waiting, dead. A chunk of deferred messages counts as one, and so does
/// an ordering key that has some. At the limit the subscription hands out no new message until some are settled or deleted.
pub const OPEN_PER_SUBSCRIPTION_MAX: usize = 100_000;
/// The fraction of the limits on open messages from which delayed and blocked messages are deferred instead of opened.
pub const WAITING_SHARE: u64 = 4;
/// Chunks of deferred messages that one maintenance pass reads for a subscription, to find expired ones.
pub const CHUNKS_EXPIRED_AT_ONCE: usize = 64;
/// Open messages guaranteed to every subscription, regardless of the others.
pub const OPEN_SHARE: usize = 16;
/// Dead letters of one subscription. Beyond it the oldest expire, so that they never take all the places of open messages.
pub const DEAD_PER_SUBSCRIPTION_MAX: usize = OPEN_PER_SUBSCRIPTION_MAX / 2;
/// Dead letters that one request may name. More are refused; there are requests for all of them, and by reason.
pub const SELECTED_MAX: usize = 10_000;
/// Longest error text that is kept with a failed message; the rest is cut.
pub const ERROR_BYTES_MAX: usize = 256;
/// Open messages that one operation changes before it releases the lock.
pub const CHANGED_AT_ONCE: usize = 1_000;
/// Subscriptions that are scanned before the lock is released.
pub const EXAMINED_AT_ONCE: usize = 500;
/// Longest note that the API can store with a subscription.
pub const NOTE_BYTES_MAX: usize = 4 * 1024;

/// How long an idempotency key is remembered.
pub const IDS_WINDOW: Duration = Duration::from_secs(600);
/// Idempotency keys that are remembered of one topic. At the limit the oldest are forgotten before their time.
pub const IDS_PER_TOPIC_MAX: usize = 200_000;

/// Messages of one pull.
pub const PULL_MESSAGES_MAX: usize = 1_000;
/// Steps of one pull before it releases the lock. Each skipped message (filtered, expired, delayed) is a step, and so
/// is each header compared with a filter condition.
pub const SCAN_STEPS_MAX: usize = 4_096;
/// Due messages in a row after which new messages get every second turn.
pub const DUE_STREAK_MAX: usize = 1_024;
/// The review of a chunk of delayed messages counts as this many of them.
pub const DUE_STREAK_PER_REVIEW: usize = 64;
/// Starts of the queue whose ids are remembered. A stale receipt of an earlier start counts as one of another queue.
pub const RUNS_MAX: usize = 1_000;
/// Longest lease.
pub const LEASE_MAX: Duration = Duration::from_secs(12 * 3600);
/// Longest delay of a message.
pub const DELAY_MAX: Duration = Duration::from_secs(365 * 86_400);

/// Nesting of a filter.
pub const FILTER_DEPTH_MAX: usize = 8;
/// Conditions of a filter.
pub const FILTER_NODES_MAX: usize = 64;
/// Length of a filter as it is stored.
pub const FILTER_BYTES_MAX: usize = 8 * 1024;

/// A part is read in groups of about this length.
pub const GROUP_BYTES: u64 = 256 * KIB;
/// A part that is written is ended at this length.
pub const PART_BYTES: u64 = 64 * MIB;
/// Parts shorter than this are merged with their neighbours.
pub const SMALL_PART_BYTES: u64 = 4 * MIB;
/// When space is short, a part is rewritten once this fraction of it has expired; otherwise once half has.
pub const EXPIRED_SHARE: u64 = 16;
/// This many adjacent small parts are merged.
pub const SMALL_PARTS_MERGED: usize = 8;
/// Groups that are kept in memory after they were read.
pub const CACHE_BYTES_MAX: u64 = 32 * MIB;

/// Recent messages in memory beyond which they are moved to parts.
pub const SEAL_BYTES: u64 = 64 * MIB;
/// Log size above which the state is rewritten, so that a start has little to replay.
pub const REPLAY_BYTES: u64 = 256 * MIB;
/// The state is rewritten at this age if anything has changed, so that old files are freed.
pub const STATE_AGE_MAX: Duration = Duration::from_secs(300);
/// Pause between two attempts to free space after a refused publish.
pub const RECLAIM_PAUSE: Duration = Duration::from_secs(1);
/// Pause after a checkpoint that failed. It doubles up to [`RETRY_PAUSE_MAX`].
pub const RETRY_PAUSE_MIN: Duration = Duration::from_secs(1);
/// Longest pause after a checkpoint that failed.
pub const RETRY_PAUSE_MAX: Duration = Duration::from_secs(30);
/// A group that stays unreadable this long counts as damaged, provided the disk still accepts writes.
pub const UNREADABLE_AFTER: Duration = Duration::from_secs(60);
/// Fraction of the log's budget reserved for settles: a full queue must be able to drain.
pub const SETTLE_SHARE: u64 = 4;

/// Longest state file that is read: all open messages with their errors, and all keys.
pub const STATE_BYTES_MAX: u64 = 4 * 1024 * MIB;

const _: () = assert!(MESSAGE_BYTES_MAX <= PUBLISH_BYTES_MAX);
const _: () = assert!(PUBLISH_BYTES_MAX < wal::limits::ENTRY_BYTES_MAX);
const _: () = assert!(GROUP_BYTES * 4 <= SMALL_PART_BYTES * 4 && SMALL_PART_BYTES * 4 <= PART_BYTES);
/// The highest `max_in_flight` of a subscription. A higher one is refused.
pub const IN_FLIGHT_MAX: u16 = 20_000;
/// The lowest `max_in_flight_bytes`: a broker's session fetches this much at once. A lower one is refused.
pub const IN_FLIGHT_BYTES_MIN: u64 = MIB;
