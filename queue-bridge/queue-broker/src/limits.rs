//! Limits of the backends that use a broker, and what happens at each of them.

use basics::MIB;
use std::time::Duration;

/// Longest wait for one response or confirm of the broker. The request then fails with a retry hint.
pub const BROKER_DEADLINE: Duration = Duration::from_secs(10);
/// How long a request waits for a replica that is starting, or for a session that is opening.
/// It exceeds `BROKER_DEADLINE`, so the request can get the error of a call that timed out.
pub(crate) const OPEN_DEADLINE: Duration = Duration::from_secs(15);
/// How long a settlement waits until its retries and dead letters are confirmed. They are still sent afterwards.
/// At the deadline the client is told that the outcome is unknown.
pub(crate) const MOVE_DEADLINE: Duration = Duration::from_secs(20);
/// Pause before a failed connection or publish is tried again.
pub const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// A delayed message that its destination refuses this many times in a row returns to the delay ladder, so that it does
/// not hold up a step that all tenants share. The new delay is its age, within the next two limits.
pub(crate) const MOVE_ATTEMPTS_MAX: u8 = 3;
/// The shortest such delay. It is just over the ladder's first step, because a step takes only longer delays.
pub(crate) const REFUSED_PAUSE_MIN: Duration = Duration::from_secs(5);
/// The longest such delay, just over the ladder's fourth step. It bounds the wait after the destination has recovered.
pub(crate) const REFUSED_PAUSE_MAX: Duration = Duration::from_secs(257);
/// The shortest wait of a pull: a message takes a moment from its confirm to its subscription's owner.
pub(crate) const PULL_WAIT_MIN: Duration = Duration::from_millis(200);

/// Memory for the fetched messages of one subscription, unless it sets its own limit. At the limit no more are fetched.
pub(crate) const SESSION_BYTES_MAX: u64 = 64 * MIB;
/// A session without pulls and leases returns its messages to the broker after this time.
/// A shorter time would slow down occasional pulls, since a Kafka group takes a few seconds to form again.
pub(crate) const SESSION_IDLE: Duration = Duration::from_secs(60);
/// Topics and subscriptions of one tenant. At the limit a new one is refused.
pub(crate) const DEFINITIONS_PER_TENANT_MAX: usize = 1_000;
/// Longest name at the broker, with our prefixes: Kafka's limit. A longer one is refused.
pub(crate) const NAME_BYTES_MAX: usize = 249;

/// Longest name of an installation. A longer one is refused.
pub(crate) const INSTALLATION_BYTES_MAX: usize = 32;
/// Binding keys of a subscription. More are refused.
pub(crate) const BINDING_KEYS_MAX: usize = 64;
/// Leases in one record of the catalogue, which then has about 60 KB. More take several records.
pub(crate) const LEASES_PER_RECORD: usize = 500;
/// How long after its end a lease of an earlier session waits for its message. Then its attempts are forgotten.
pub(crate) const LEASE_KEPT_FOR: Duration = Duration::from_secs(600);
/// How long a replica claims a queue whose session has ended without leases, so that a reconnection does not move it.
pub(crate) const CLAIM_KEPT_FOR: Duration = Duration::from_secs(10);
/// How long the retries of a deleted subscription are kept, in case the broker refuses the deletion. It exceeds the deadlines of
/// all steps of a deletion together.
pub(crate) const DELETION_FINAL_AFTER: Duration = Duration::from_secs(120);
/// Sources whose losses are counted separately. The losses of further ones are counted under the source `other`.
pub(crate) const LOSS_SOURCES_MAX: usize = 1_000;
/// The shortest pause between two searches for messages that the broker has evicted from internal queues.
pub(crate) const RESCUE_INTERVAL: Duration = Duration::from_secs(2);

/// Dead letters that are read for one page. Further ones are listed once these are redriven or deleted.
pub(crate) const DEAD_LISTED_MAX: usize = 10_000;
/// Messages that a scan of dead letters or the spool handles at once.
pub const BATCH_MESSAGES: u16 = 256;

/// How often a replica announces itself.
pub(crate) const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(1);
/// A replica that is silent for this long has ended, and others take its subscriptions.
/// A longer timeout delays failover. A shorter one moves subscriptions, and ends their leases, after a brief stall.
pub(crate) const REPLICA_TIMEOUT: Duration = Duration::from_secs(6);
/// The same for a replica that also refuses connections. It spans two announcements, so one late announcement does not
/// move a subscription.
pub(crate) const UNREACHABLE_TIMEOUT: Duration = Duration::from_secs(2);
/// A replica that has not heard itself for this long is not ready.
pub(crate) const OUTAGE_AFTER: Duration = Duration::from_secs(20);
/// How long a changed definition waits for the other replicas to read it.
/// The change succeeds even if a replica has not read it by then.
pub(crate) const SPREAD_DEADLINE: Duration = Duration::from_secs(2);
/// How often the counts for metrics are read from the broker.
pub(crate) const COUNT_INTERVAL: Duration = Duration::from_secs(10);
/// Subscriptions whose counts are read at once.
pub(crate) const COUNTS_AT_ONCE: usize = 4;

const _: () = assert!(ANNOUNCE_INTERVAL.as_millis() * 2 <= UNREACHABLE_TIMEOUT.as_millis());
const _: () = assert!(BROKER_DEADLINE.as_secs() < OPEN_DEADLINE.as_secs());
