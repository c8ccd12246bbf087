//! Limits of the cache's listeners, and what happens at each.

use std::time::Duration;

/// How long a client may stay unauthenticated when a login is required. Then its connection is closed.
pub(crate) const LOGIN_TIMEOUT: Duration = Duration::from_secs(10);
/// Threads that serve clients over RESP. Those of one tenant take turns, so more would mostly wait for each other.
pub(crate) const WORKERS_MAX: usize = 8;
/// Connections that wait for their worker to pick them up. At the limit the next ones wait in the kernel.
pub(crate) const ARRIVALS_MAX: usize = 256;
/// What is read at once; also what an idle connection holds.
pub(crate) const READ_BYTES: usize = 16 * 1024;
/// Requests beyond this are charged to the memory budget while they arrive. Without room they are refused.
pub(crate) const UNCHARGED_BYTES: usize = 64 * 1024;
/// How long such a request may take to arrive. Then its connection is closed, which frees the memory for other clients.
pub(crate) const LONG_REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Replies are sent when they have this size, and others get their turn.
pub(crate) const REPLIES_BYTES: usize = 64 * 1024;
/// Commands that one client runs before others get their turn.
pub(crate) const COMMANDS_PER_TURN: usize = 1_000;
/// A turn on an event loop ends after this time, whatever its commands were estimated to take.
pub(crate) const TURN_TIME: Duration = Duration::from_millis(2);
/// How often that time is checked.
pub(crate) const COMMANDS_PER_CLOCK_CHECK: usize = 32;
/// Arguments of a command about the connection or the server, such as `CLIENT` or `COMMAND`, and their bytes. More are refused:
/// these commands copy and repeat their arguments without reserving memory.
pub(crate) const CONTROL_ARGUMENTS_MAX: usize = 1_024;
/// See [`CONTROL_ARGUMENTS_MAX`].
pub(crate) const CONTROL_BYTES_MAX: usize = 64 * 1024;
/// A longer request runs on another thread: copying it and evicting for it takes a millisecond or more.
pub(crate) const LONG_REQUEST_BYTES: usize = 256 * 1024;
/// The effort that a script counts for beside its commands. Its time is measured while it runs.
pub(crate) const SCRIPT_EFFORT: usize = 50;
/// How often a client that waits for its tenant's engine checks whether it should be told `BUSY`.
pub(crate) const BUSY_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Messages that wait for a client which does not read them. At the limit it is disconnected, as by Redis.
pub(crate) const MAIL_BYTES_MAX: usize = 32 * 1024 * 1024;
/// What commands between `MULTI` and `EXEC` may take. At the limit the transaction is refused.
pub(crate) const TRANSACTION_BYTES_MAX: usize = 64 * 1024 * 1024;
/// How long a client may go without reading any byte of a reply. Then it is disconnected.
pub(crate) const WRITE_STALLED: Duration = Duration::from_secs(30);
/// How often a long turn checks that its client is still there. A client that has closed only its sending side cannot be told
/// from one that has left, so it gets this long for the reads of a transaction.
pub(crate) const PEER_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How often tokens of open connections are looked up again.
pub(crate) const STANDING_INTERVAL: Duration = Duration::from_secs(2);
/// Longest name that a client gives itself.
pub(crate) const NAME_BYTES_MAX: usize = 256;
/// Largest body over HTTP. Larger values need the Redis protocol.
pub(crate) const BODY_BYTES_MAX: u64 = 16 * basics::MIB;
/// Keys of one batch over HTTP: they are read and written in one step, while others wait.
pub(crate) const BATCH_KEYS_MAX: usize = 10_000;
/// Values that one batch gets, together. With more it is refused, and nothing of it is carried out.
pub(crate) const BATCH_RESPONSE_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Longest wait for a value that another caller computes. A caller that wants to wait longer retries.
pub(crate) const LEASE_WAIT_MAX: Duration = Duration::from_secs(30);
/// How often a waiting caller polls for that value.
pub(crate) const LEASE_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// With a backend the interval doubles up to this, because many callers may wait.
pub(crate) const LEASE_BACKEND_POLL_INTERVAL_MAX: Duration = Duration::from_millis(200);
/// Longest message of an HTTP error that quotes its request. Longer ones are cut.
pub(crate) const ERROR_MESSAGE_BYTES_MAX: usize = 1_024;
/// Most hot keys that one request lists. A higher limit is refused.
pub(crate) const HOT_KEYS_LISTED_MAX: usize = 100;
/// Connections to one node for HTTP reads, and as many for HTTP writes. At the limit requests wait, up to their timeout.
pub(crate) const POOLED_CONNECTIONS_MAX: usize = 16;
/// A pooled connection that has carried a longer request or reply is closed, which frees its buffers.
pub(crate) const POOLED_BUFFER_BYTES_MAX: usize = 256 * 1024;
/// The least time between two warnings of evicted jobs and locks. Evictions in between are counted in the next one.
pub(crate) const EVICTED_WORK_INTERVAL: Duration = Duration::from_secs(60);
/// A longer key is cut in the log of the process.
pub(crate) const LOGGED_KEY_BYTES_MAX: usize = 200;
/// Files of the log of durable namespaces.
pub(crate) const DURABLE_SEGMENT_BYTES: u64 = 16 * basics::MIB;
/// Longest entry of this log. Longer changes are cut into several.
pub(crate) const DURABLE_ENTRY_BYTES: usize = 32 * 1024 * 1024;
/// Disk space that this log may take, or four times cache.memory. At the limit writes to durable keys are refused
/// until a rewrite, for which twice cache.memory is kept in reserve, has trimmed the log.
pub(crate) const DURABLE_LOG_BYTES: u64 = 4 * basics::GIB;
/// What the log may take beyond twice its last rewrite before it is rewritten again.
pub(crate) const CHECKPOINT_BYTES: u64 = 64 * basics::MIB;
const _: () = assert!(CHECKPOINT_BYTES >= DURABLE_SEGMENT_BYTES * 4 && CHECKPOINT_BYTES * 4 <= DURABLE_LOG_BYTES);
/// What one step of a rewrite copies, while the tenant's clients wait: about a millisecond.
pub(crate) const REWRITE_BYTES: usize = 512 * 1024;
/// Requests that one client may have in flight on its dedicated connection. At the limit its next ones wait in the kernel.
pub(crate) const DEDICATED_PIPELINE_MAX: usize = 10_000;
/// Replies that one client may have requested and not read, estimated from its recent ones. At the limit its next requests wait.
pub(crate) const REQUESTED_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Each byte of a pipeline raises that limit by this much. Many clients read nothing until they have written a whole pipeline,
/// and the part of it that is not sent on waits in memory.
pub(crate) const REQUESTED_BYTES_PER_SENT_BYTE: usize = 64;
/// While this much waits for a client, its dedicated connection is not read. One more read then needs no reservation.
pub(crate) const DEDICATED_UNSENT_BYTES: usize = UNCHARGED_BYTES - READ_BYTES;
/// Bytes that may be buffered in each direction between a client and a backend before reading pauses.
pub(crate) const RELAYED_BYTES: usize = 256 * 1024;
/// How long connecting to a backend may take, login included.
pub(crate) const BACKEND_CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long all requests fail immediately after a backend could not be reached.
pub(crate) const BACKEND_PAUSE: Duration = Duration::from_millis(200);
/// How long one Sentinel may take to say where the primary is. Two can be silent before connecting takes too long.
pub(crate) const SENTINEL_TIMEOUT: Duration = Duration::from_millis(300);
const _: () = assert!(SENTINEL_TIMEOUT.as_millis() * 3 < BACKEND_CONNECT_TIMEOUT.as_millis());
/// How often the Sentinels are queried for the primary. Writes to a replaced primary are lost for this long.
pub(crate) const SENTINEL_INTERVAL: Duration = Duration::from_millis(250);
/// How often a new connection checks which server has the address of a single backend. A `READONLY` error causes a check at once.
pub(crate) const ADDRESS_INTERVAL: Duration = Duration::from_secs(5);
/// The longest [`BACKEND_PAUSE`], after repeated failures.
pub(crate) const BACKEND_PAUSE_MAX: Duration = Duration::from_secs(2);
/// Longest reply to the proxy's own commands, such as the one for a cluster's slots. A longer one is invalid.
pub(crate) const CONTROL_REPLY_BYTES_MAX: usize = 16 * 1024 * 1024;
/// How often a cluster is queried for its slots even if no move was noticed.
pub(crate) const TOPOLOGY_INTERVAL: Duration = Duration::from_secs(10);
/// That interval with a near cache. Near reads reach no server, so only this query reveals that their slot has moved.
pub(crate) const NEAR_TOPOLOGY_INTERVAL: Duration = Duration::from_millis(100);
/// Retries that are allowed in each window although few requests completed.
pub(crate) const RETRIES_ALWAYS: u64 = 100;
/// For how long retries are counted.
pub(crate) const RETRY_WINDOW: Duration = Duration::from_secs(10);
/// Requests that one client may have in flight on multiplexed connections, where replies of unknown length delay others. A deeper
/// pipeline gets a dedicated connection, which is read no faster than the client reads.
pub(crate) const MULTIPLEXED_PIPELINE_MAX: usize = 16;
/// That limit in a cluster, where one connection does not reach all keys. At the limit the next requests wait in the
/// kernel.
pub(crate) const CLUSTER_PIPELINE_MAX: usize = 64;
/// Keys and bytes of a command that is split because its keys lie in several slots of a cluster. A larger one is refused.
pub(crate) const SPLIT_KEYS_MAX: usize = 50_000;
pub(crate) const SPLIT_BYTES_MAX: usize = 16 * 1024 * 1024;
/// The error of such a command names keys up to about this length, and counts the rest.
pub(crate) const SPLIT_NAMED_BYTES_MAX: usize = 32 * 1024;
/// `CLIENT TRACKING ON` requests of one client of a cluster, which are kept for its connections to new nodes.
pub(crate) const TRACKING_REQUESTS_MAX: usize = 16;
/// Reads that a new client may have in flight on multiplexed connections. Each reply allows one more, up to the limits above.
pub(crate) const FIRST_READS_MAX: u64 = 2;
/// Reads that may wait on the connection for clients that have closed their side. Further ones get an error, because the backend would
/// hold their replies in its memory.
pub(crate) const LAST_READS_MAX: usize = 256;
/// Requests that a client must send one at a time, after a deep pipeline, before it is multiplexed again.
pub(crate) const SINGLE_REQUESTS: u32 = 100;
/// Requests that may wait for a multiplexed connection. At the limit each client sends one at a time.
pub(crate) const BACKLOG_BYTES: usize = 1024 * 1024;
/// A longer request goes over a dedicated connection, so that other clients do not wait behind it.
pub(crate) const MULTIPLEXED_REQUEST_BYTES_MAX: usize = 32 * 1024;
/// Multiplexed connections whose tasks are about to start. At the limit clients get an error.
pub(crate) const CONNECTIONS_STARTING_MAX: usize = 256;
/// How often a cluster may send a request elsewhere.
pub(crate) const REDIRECTS_MAX: u8 = 5;
/// Parts of the near cache, each with a lock of its own.
pub(crate) const NEAR_SHARDS: usize = 16;
/// Replies that are kept of one key. One more makes room by dropping them.
pub(crate) const NEAR_REPLIES_MAX: usize = 16;
/// Longest reply that is kept. Longer ones are fetched each time.
pub(crate) const NEAR_VALUE_BYTES_MAX: usize = 1024 * 1024;
/// Extra wait for a value that the near cache may hold, so that the client gets the stale value instead of an error.
pub(crate) const NEAR_GRACE: Duration = Duration::from_millis(200);
/// One in this many commands of a connection gets a span.
pub(crate) const COMMANDS_PER_SPAN: u64 = 1_000;
/// A command that takes this long counts as slow, and gets its own span.
pub(crate) const SLOW_COMMAND: Duration = Duration::from_millis(100);
/// `INFO commandstats` times one in this many calls of a command that runs in constant time.
pub(crate) const CALLS_PER_TIMING: u64 = 64;
/// A command that takes this many microseconds enters its tenant's `SLOWLOG`, unless `CONFIG SET` says otherwise.
pub(crate) const SLOWLOG_MICROS: i64 = 10_000;
/// Entries in a tenant's `SLOWLOG`. The oldest is dropped for one more.
pub(crate) const SLOWLOG_ENTRIES_MAX: usize = 128;
/// Arguments of such an entry, and bytes of each. The rest is counted.
pub(crate) const SLOWLOG_ARGUMENTS_MAX: usize = 32;
pub(crate) const SLOWLOG_ARGUMENT_BYTES_MAX: usize = 128;
/// Spans in a second for commands that failed or were slow. Further ones have none.
pub(crate) const NOTABLE_SPANS_PER_SECOND: u32 = 20;
/// What is shown of a key. Longer ones are cut.
pub(crate) const SHOWN_KEY_BYTES: usize = 93;
/// Concurrent viewers of the command tail. One more is refused.
pub(crate) const TAILS_MAX: usize = 16;
/// Commands shown to one viewer per second. The others are counted.
pub(crate) const TAIL_LINES_PER_SECOND: u32 = 1_000;
/// Lines that may wait for one viewer. At the limit the next ones are counted.
pub(crate) const TAIL_LINES_WAITING: usize = 2_000;
/// Keys of a tenant that are counted in one period. With one more, the rarer half is dropped.
pub(crate) const HOT_KEYS_MAX: usize = 1_000;
/// Longer keys are not counted.
pub(crate) const HOT_KEY_BYTES_MAX: usize = 512;
/// Further keys of one request are not counted.
pub(crate) const HOT_KEYS_PER_REQUEST_MAX: usize = 256;
/// When more keys than this are counted within a second, half as many requests are picked,
pub(crate) const HOT_KEYS_SAMPLES_PER_SECOND: u32 = 512;
/// down to one in this many.
pub(crate) const HOT_KEYS_ONE_IN_MAX: u32 = 512;
/// Rates cover the current period and the one before it.
pub(crate) const HOT_KEYS_PERIOD: Duration = Duration::from_secs(30);
/// How long a client may take for the TLS handshake.
pub(crate) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the end of a TLS connection may wait for the other side.
pub(crate) const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// Defragmentation pauses this long after a step while clients wait for the engine.
pub(crate) const DEFRAGMENT_PAUSE: Duration = Duration::from_millis(1);

/// Elements of a collection that `/v1/key` shows, and the bytes of each. The rest is left out.
pub(crate) const SHOWN_ELEMENTS_MAX: usize = 50;
pub(crate) const SHOWN_ELEMENT_BYTES_MAX: usize = 1_024;
/// One request to `/v1/keys` calls `SCAN` at most this often, with this `COUNT`, and stops once it has listed this many keys and
/// prefixes. The caller continues with a cursor.
pub(crate) const SCAN_CALLS_MAX: usize = 20;
pub(crate) const SCAN_COUNT: usize = 250;
pub(crate) const LISTED_KEYS_ENOUGH: usize = 200;
/// Slow commands that are listed: the newest.
pub(crate) const SLOW_COMMANDS_LISTED_MAX: usize = 50;
/// How long a stop waits for the cache to be saved. It is meant for a disk that hangs; a supervisor usually kills sooner.
pub(crate) const SAVE_TIMEOUT: Duration = Duration::from_secs(300);

/// Different refusals of one service that are logged as new. Further ones are logged as repetitions.
pub(crate) const REFUSALS_REMEMBERED_MAX: usize = 64;
