//! The limits of this crate, with the reasons for their values.

use std::time::Duration;

use basics::MIB;

/// Largest configuration or token file. The full default configuration is below 32 KiB.
pub const CONFIG_BYTES_MAX: u64 = MIB;
/// Deepest nesting of a configuration file; ours needs 8.
pub const CONFIG_DEPTH_MAX: usize = 32;
/// Most scalars, lists and mappings of a configuration file.
pub const CONFIG_NODES_MAX: usize = 50_000;
/// Most errors listed at once; the rest is counted.
pub const CONFIG_ERRORS_MAX: usize = 100;

/// Most tokens in a token file: each is compared on every request (200 ns for a thousand).
pub const TOKENS_MAX: usize = 1_000;
/// Hashes active at once per token: the one in use and the one that replaces it.
pub const TOKEN_HASHES_MAX: usize = 2;
/// Longest credential that is checked.
pub const CREDENTIAL_BYTES_MAX: usize = 512;
/// Peers whose failed logins are remembered. At the limit the oldest is forgotten.
pub const FAILING_PEERS_MAX: usize = 4_096;
/// Failed logins per peer and minute that are answered without delay.
pub const FREE_FAILURES_PER_MINUTE: u32 = 10;
/// How long the response to each further failure is delayed.
pub const FAILURE_DELAY: Duration = Duration::from_secs(1);
/// Most failures delayed at once; further ones are answered immediately, so that delays cost us no memory.
pub const DELAYED_FAILURES_MAX: usize = 256;

/// Most threads for low-priority work. Their users have lower limits of their own; beyond this one, work waits.
pub const BACKGROUND_THREADS_MAX: usize = 512;

/// HTTP/2 streams at once per connection (hyper's default is 200).
pub const STREAMS_PER_CONNECTION_MAX: u32 = 100;
/// With little memory there are fewer streams, down to 16: each holds its header block and a task, which are not
/// charged.
pub(crate) const WINDOW_BYTES_PER_STREAM: u32 = 2 * 1024;
/// Header block of a request. hyper's default for HTTP/2.
pub const HEADER_BYTES_MAX: u32 = 16 * 1024;
/// Polls of a connection that keeps waking itself, before other connections get their turn.
pub(crate) const POLLS_PER_TURN_MAX: usize = 2;
/// A write of several slices up to this length is copied into one: `send` is cheaper than `writev`, which passes the file layer.
pub(crate) const JOINED_WRITE_BYTES_MAX: usize = 512;
/// Unread bytes a peer may send on one connection, if memory allows: larger reads cost fewer wake-ups per body.
pub const CONNECTION_WINDOW_BYTES: u32 = 512 * 1024;
/// The window when memory is short. A smaller one would cost senders more round trips than the extra connections are
/// worth.
pub const CONNECTION_WINDOW_BYTES_MIN: u32 = 32 * 1024;
const _: () = assert!(
    HEADER_BYTES_MAX * 2 <= CONNECTION_WINDOW_BYTES_MIN && CONNECTION_WINDOW_BYTES_MIN <= CONNECTION_WINDOW_BYTES
);
/// Bytes buffered per HTTP/2 stream for a peer that reads slowly.
pub const SEND_BUFFER_BYTES_MAX: usize = 128 * 1024;
/// A response is sent in pieces of this size; the peer must read each within `ServerSettings::write_stalled`.
pub(crate) const PIECE_BYTES: usize = 32 * 1024;
/// Streams a peer may reset before they are served (rapid reset).
pub const RESET_STREAMS_MAX: usize = 20;
/// Streams we may have to reset because of a peer's errors.
pub const LOCAL_RESET_STREAMS_MAX: usize = 1_024;
/// Eighths of the slots of a port, or of an address, that one tenant may keep busy while a new connection needs one.
/// Beyond that the tenant's newest connection is closed.
pub(crate) const BUSY_EIGHTHS_PER_TENANT_MAX: usize = 7;
/// Most evicted connections of one kind that are not closed yet and still hold a descriptor. At the limit new
/// connections are refused.
pub(crate) const LEAVING_CONNECTIONS_MAX: usize = 16;
/// How long an evicted idle connection may take to close gracefully.
pub(crate) const EVICTION_GRACE: Duration = Duration::from_millis(50);
/// How long the peer may pause within a request before it may be evicted for a new connection at a limit.
pub(crate) const STALLED_REQUEST_GRACE: Duration = Duration::from_secs(1);
/// Descriptors reserved for our own files and outgoing connections, if there are enough. A collector with 58 parts
/// holds 50 while it ingests, merges and searches: parts are open only while they are read.
pub(crate) const OWN_FILES_MAX: usize = 4_096;
/// HTTP ports of a process: two for OTLP, one each for the web UI, the cache and the queue. (One more receives the
/// process's own telemetry, over a connection or two.)
pub(crate) const HTTP_PORTS: usize = 5;
/// The port of the web UI and API has this many times the slots of another port: a browser opens six connections for a
/// dashboard, and a Grafana in front of us makes the requests of all its viewers.
pub(crate) const PAGE_SHARES: usize = 3;
/// Most connections to each HTTP port. At the limit the one that has kept us waiting longest is evicted.
pub(crate) const CONNECTIONS_PER_PORT_MAX: usize = 1_024;
/// Most clients of the Redis protocol at once, as in Redis. At the limit one is evicted in the same way.
pub(crate) const CACHE_CLIENTS_MAX: usize = 10_000;
/// A silent connection gets its first keepalive probe after this time. A host that has taken over the peer's address resets it then.
pub(crate) const KEEPALIVE_AFTER: Duration = Duration::from_secs(15);
/// The time between further probes. Linux and macOS close the connection after eight or nine without a reply.
pub(crate) const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// Connections that wait in the kernel to be accepted.
pub const ACCEPT_BACKLOG: i32 = 1_024;
/// Pause after the process ran out of file descriptors.
pub const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// How long a connection may take to end after it was told to.
pub const CLOSE_GRACE: Duration = Duration::from_secs(1);

/// How long a request waits for memory before it is refused with a hint. Short, because its sender's whole
/// deadline is often ten seconds, and Envoy's one.
pub const MEMORY_WAIT: Duration = Duration::from_millis(250);
/// How often a waiting request checks for free memory.
pub const MEMORY_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Series per metric; further label values are counted under `other`.
pub const SERIES_PER_METRIC_MAX: usize = 256;
/// Longest label value.
pub const LABEL_BYTES_MAX: usize = 128;
/// Longest text of one field on the console; the rest is cut with a mark.
pub const CONSOLE_FIELD_BYTES_MAX: usize = 8 * 1024;
/// Repeats of one message per window that reach the console and the exporter.
pub const REPEATS_PER_WINDOW: u32 = 10;
/// The window of [`REPEATS_PER_WINDOW`].
pub const REPEAT_WINDOW: Duration = Duration::from_secs(10);
/// Most call sites whose repeats are counted separately.
pub const REPEAT_SITES_MAX: usize = 4_096;
/// Log records that wait for their export, per destination. At the limit new ones are dropped and counted.
pub const EXPORT_QUEUE_RECORDS: usize = 4_096;
/// Spans that wait for their export. At the limit new ones are dropped and counted.
pub const EXPORT_QUEUE_SPANS: usize = 4_096;
/// Log records or spans in one export.
pub const EXPORT_BATCH_MAX: usize = 512;
const _: () = assert!(EXPORT_BATCH_MAX <= EXPORT_QUEUE_RECORDS && EXPORT_BATCH_MAX <= EXPORT_QUEUE_SPANS);
/// How long the first item of a batch waits for more.
pub const EXPORT_DELAY: Duration = Duration::from_millis(500);
/// One export with its retries; then its batch is dropped and counted.
pub const EXPORT_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest answer of a telemetry endpoint that is read.
pub const EXPORT_RESPONSE_BYTES_MAX: usize = 64 * 1024;
/// Most reasons kept for not being ready.
pub const HEALTH_REASONS_MAX: usize = 64;
/// How often an event loop is checked.
pub const LOOP_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// An event loop that stalls for this long is logged.
pub const LOOP_STALL_REPORTED: Duration = Duration::from_millis(500);
/// How often reloaded files are checked for changes.
pub const RELOAD_INTERVAL: Duration = Duration::from_millis(500);
/// A file that is written in place is read when it has not changed for this long. A script may pause between two appends.
pub const FILE_SETTLING_TIME: Duration = Duration::from_secs(6);
/// The same while its writer has it open. Then the file is read, with a warning, because some writers never close.
pub const FILE_OPEN_WAIT_MAX: Duration = Duration::from_secs(600);
/// Like [`FILE_SETTLING_TIME`], for tokens and certificates. A revoked token stays valid for this long.
pub const CREDENTIALS_SETTLING_TIME: Duration = Duration::from_secs(2);
/// Like [`FILE_OPEN_WAIT_MAX`], for tokens and certificates.
pub const CREDENTIALS_OPEN_WAIT_MAX: Duration = Duration::from_secs(30);
/// Most files in watched folders whose last write is remembered. At this number all are forgotten, and only the settling time applies.
pub const WRITTEN_FILES_MAX: usize = 65_536;
/// The largest factor by which a test may shorten timers. With more, loops that poll would keep a core busy.
pub const TIMER_SPEEDUP_MAX: u32 = 100;
/// How often metrics are sent unless configured otherwise; what OpenTelemetry's SDKs do.
pub const METRICS_INTERVAL: Duration = Duration::from_secs(60);
/// Share of requests without a caller's trace that begin a trace of ours, unless configured otherwise.
pub const TRACE_SHARE: f64 = 0.1;
/// How long running requests may continue after the process is told to stop. The whole shutdown has to fit into the ten
/// seconds that container engines wait before they kill.
pub const PROCESS_DRAIN: Duration = Duration::from_secs(3);
/// Unread bytes of all connections may take at most the memory budget divided by this number.
pub const CONNECTION_SHARE_OF_BUDGET: u64 = 4;

/// Longest message of an error; its middle is cut. Errors quote what was sent, and are not charged while they wait for a reader.
pub const MESSAGE_BYTES_MAX: usize = 2 * 1024;
