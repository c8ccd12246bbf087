//! Limits of the receivers.

use std::time::Duration;

/// How long a request waits for a store that is behind before it is refused with a retry hint. Writing a head to disk
/// takes a few seconds, and waiting here slows senders to that pace without an error.
pub(crate) const STORE_WAIT: Duration = Duration::from_secs(2);
/// How often a waiting request checks the store again.
pub(crate) const STORE_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// A body is read, inflated and charged in steps of this size.
pub(crate) const STEP_BYTES: usize = 64 * 1024;
/// Decompressed bodies grow in pieces of this size.
pub(crate) const PIECE_BYTES: usize = 1024 * 1024;
/// A body that expands beyond [`SWELLING_BYTES`], and by more than this factor, is decompressed twice: once to measure
/// it, once to keep it. Logs compress 5 to 20 times, a body of zeros 1,000 times.
pub(crate) const SWELLING_MAX: usize = 64;
/// See [`SWELLING_MAX`].
pub(crate) const SWELLING_BYTES: usize = 256 * 1024;
/// Bodies beyond this, compressed or decompressed, are inflated and translated off the event loop: they take over half a
/// millisecond.
pub(crate) const INLINE_BYTES_MAX: usize = 256 * 1024;
const _: () = assert!(INLINE_BYTES_MAX <= SWELLING_BYTES);
/// The same for admission, which also decodes the records and reads their lines.
pub(crate) const INLINE_ADMISSION_BYTES_MAX: usize = 64 * 1024;
/// A tenant may run one long decompression per worker of the event loop, and at least this many. Further ones wait.
pub(crate) const INFLATERS_PER_TENANT_MIN: usize = 2;
/// Longest request for a mark, which is parsed on the event loop. A longer one is refused.
pub(crate) const MARK_BYTES_MAX: u64 = 64 * 1024;
/// Retry hints are between these, spread so that refused senders do not return together.
pub(crate) const RETRY_SECONDS_MIN: u64 = 1;
/// See [`RETRY_SECONDS_MIN`]. SDKs give up after ten seconds in all.
pub(crate) const RETRY_SECONDS_MAX: u64 = 5;
/// Longest retry hint for a tenant that is over its quota. Senders that buffer data for a few minutes give up at once
/// when told to wait longer than that; after a hint of one minute they retry.
pub(crate) const QUOTA_RETRY_SECONDS_MAX: u64 = 60;
/// How long the first request of a new tenant waits for other new tenants, whose ids are written to disk one by one;
/// then it is refused with a retry hint.
pub(crate) const NEW_TENANT_WAIT: Duration = Duration::from_secs(2);
/// New tenants that one credential may create per hour; more are refused with a retry hint, as for a quota. A gateway
/// may introduce all its tenants on one day, and at this rate the tenant ids still last for most of a day.
pub(crate) const NEW_TENANTS_PER_HOUR_MAX: u32 = 4_096;
/// How long a request of Loki, Elasticsearch or Zipkin waits out an overload or a quota before it is refused. Half of their
/// clients never retry, and the most impatient one gives up after five seconds.
pub(crate) const SENDER_WAIT: Duration = Duration::from_secs(4);
/// The first pause between attempts to admit a waiting request. It doubles up to [`ATTEMPT_PAUSE_MAX`].
pub(crate) const ATTEMPT_PAUSE_MIN: Duration = Duration::from_millis(50);
/// See [`ATTEMPT_PAUSE_MIN`].
pub(crate) const ATTEMPT_PAUSE_MAX: Duration = Duration::from_secs(1);
/// The limit of a translation at its first attempt, in quarters of the body's length. Most requests fit.
pub(crate) const TRANSLATION_QUARTERS: usize = 5;
/// What that limit has in addition.
pub(crate) const TRANSLATION_SPARE_BYTES: usize = 16 * 1024;
/// Each further attempt has at least this many times the limit of the one before, as many short lines need it.
pub(crate) const TRANSLATION_GROWTH: usize = 3;
/// The last attempt has this part of the memory budget as its limit. Beyond it the request is refused as too large.
pub(crate) const TRANSLATION_SHARE_OF_BUDGET: u64 = 4;
/// The bodies that are still arriving at one port take at most this part of the memory budget. Further ones wait briefly, and are
/// then refused with a retry hint.
pub(crate) const ARRIVING_SHARE_OF_BUDGET: u64 = 2;
/// Most items of a bulk response that give a reason for their failure; further ones only have their status and type.
pub(crate) const BULK_REASONS_MAX: usize = 100;
/// Longest definition of an ingest pipeline, which is parsed on the event loop. A longer one is refused.
pub(crate) const INGEST_PIPELINE_BYTES_MAX: u64 = 128 * 1024;
/// Syslog messages are admitted together once their translation takes this much memory, or the first of them has this age.
pub(crate) const SYSLOG_BATCH_BYTES: usize = 640 * 1024;
/// A syslog listener has two shares of the memory budget, each of this part: one for its batches, and one for long messages that
/// are unfinished. Without memory it stops reading connections, and drops datagrams.
pub(crate) const SYSLOG_SHARE_OF_BUDGET: u64 = 16;
/// An unfinished message up to this length needs no share, so that long ones cannot hold up ordinary senders.
pub(crate) const SYSLOG_SHORT_MESSAGE_BYTES: usize = 8 * 1024;
/// A message that is still unfinished after this time is stored as far as it has arrived. Its rest becomes another record.
/// Time in which the listener does not read the connection does not count.
pub(crate) const SYSLOG_MESSAGE_TIMEOUT: Duration = Duration::from_secs(10);
/// See [`SYSLOG_BATCH_BYTES`]. A sender that pauses for this long has also ended its message.
pub(crate) const SYSLOG_LINGER: Duration = Duration::from_millis(100);
/// What a syslog connection reads at once.
pub(crate) const SYSLOG_READ_BYTES: usize = 16 * 1024;
/// The longest UDP datagram.
pub(crate) const DATAGRAM_BYTES_MAX: usize = 65_536;
/// The receive buffer that a UDP listener asks the system for. Linux grants at most `net.core.rmem_max`.
pub(crate) const UDP_BUFFER_BYTES: usize = 8 * 1024 * 1024;
/// Most batches of datagrams that wait for admission; further ones are dropped and counted.
pub(crate) const UDP_BATCHES_MAX: usize = 256;
/// Most time for a TLS handshake of syslog; then the connection is closed.
pub(crate) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// At a stop, how long a syslog connection goes on reading what its sender has already written.
pub(crate) const SYSLOG_DRAIN: Duration = Duration::from_secs(1);
