//! The limits of this crate, and what happens at each.

use basics::{KIB, MIB};
use model::limits::{NODE_CHARGE_BYTES, STREAM_CHARGE_BYTES};
use std::time::Duration;

/// Most records of one request; at one more the request is refused as too large.
///
/// The ordinal of a record has to fit the lower 20 bits of its sequence.
pub const RECORDS_MAX: u32 = 262_144;
const _: () = assert!(RECORDS_MAX <= 1 << 20);

/// Largest single record in bytes of protobuf; a larger one is rejected alone.
pub const RECORD_BYTES_MAX: u64 = MIB;

/// Most attributes of one record; a record with more is rejected alone.
pub const ATTRIBUTES_MAX: u32 = 1_024;

/// Deepest nesting of arrays and key-value lists in a value; a record with a deeper one is rejected alone.
///
/// Values are read, shown and freed by recursion, so this also bounds the stack. A caller may ask for less, not more.
pub const VALUE_DEPTH_MAX: u32 = 64;

/// Deepest nesting of protobuf groups; a request with deeper ones is refused. No format of ours has groups, they are
/// only skipped, and the numbers of the open ones are kept on the stack.
pub const GROUP_DEPTH_MAX: usize = 64;

/// Most ResourceLogs and ScopeLogs of one request together; at one more the request is refused as too large.
///
/// An empty one costs the sender two bytes and us a stream. Gateways that batch whole clusters send thousands.
pub const ENVELOPES_MAX: u32 = 65_536;

/// Most memory that the records of one request may be estimated at; at more the request is refused as too large.
///
/// Four times the largest body: real requests stay under twice their length, and only those built to
/// grow when decoded (one big resource under thousands of scopes, millions of empty attributes) come near.
pub const HEAD_BYTES_MAX: u64 = 256 * MIB;

/// Deepest nesting of objects and arrays in JSON; deeper text is refused before any of it is used.
///
/// One level of a value takes three of JSON, and a record is nine levels deep in its request.
pub const JSON_DEPTH_MAX: u32 = 256;
const _: () = assert!(VALUE_DEPTH_MAX * 3 + 16 <= JSON_DEPTH_MAX);

/// Deepest nesting of JSON that is skipped unread, where it costs a byte a level; deeper text is refused.
pub const JSON_SKIPPED_DEPTH_MAX: usize = 65_536;

/// Longest number in JSON that is read; a longer one counts as unreadable. Exact arithmetic on more digits than any
/// 64-bit value needs would be unbounded work.
pub const JSON_NUMBER_BYTES_MAX: usize = 512;

/// The copy of a JSON string with escapes doubles up to this length. The rest of a longer one is measured, and allocated at once.
pub const JSON_GROWN_STRING_BYTES_MAX: usize = 8 * 1024;

/// The working memory of a decoder that does not depend on its input: short copies, and the stack of skipped JSON.
pub const WORKING_BYTES: usize = 128 * 1024;
const _: () = assert!(WORKING_BYTES >= JSON_SKIPPED_DEPTH_MAX * 3 / 2 + 4 * JSON_GROWN_STRING_BYTES_MAX);

/// What one message of protobuf made from JSON can hold: lengths are written in four bytes of seven bits.
pub const JSON_MESSAGE_BYTES_MAX: usize = (1 << 28) - 1;

/// What one step of decompression appends at most, so that the caller can charge its budget in between.
pub const INFLATE_STEP_BYTES: usize = 64 * 1024;

/// Largest window of a zstd frame, as a power of two: 8 MiB, which zstd recommends decoders to support.
///
/// Without it a frame of a few bytes may claim 128 MiB.
pub const ZSTD_WINDOW_LOG_MAX: u32 = 23;

/// Most members of one gzip body. Each costs its sender 20 bytes and us the set-up of a decoder; writers that flush
/// often make hundreds.
pub const GZIP_MEMBERS_MAX: u32 = 16_384;

/// Longest message in a response; the rest is cut at a character. Keeps every response far below the
/// 4 MiB that OTLP recommends as the limit for responses.
pub const MESSAGE_BYTES_MAX: usize = 4 * 1024;

/// Most field violations in one response; more are left out.
pub const VIOLATIONS_MAX: usize = 16;

/// Most buckets of a histogram and most quantiles of a summary. SDKs send up to 160, and some libraries for timers 276.
pub const BUCKETS_MAX: u64 = 1_024;

/// What a metric is charged besides its texts: its name, unit and kind in a batch.
pub const METRIC_CHARGE_BYTES: u64 = 128;

/// Longest name or namespace that a proxy's records are assigned to; with a longer one they keep what was sent. It is the
/// limit of names in Kubernetes.
pub const PROXY_NAME_BYTES_MAX: usize = 253;

/// Most that a request is charged for the exceptions that its lines may hold. Further exceptions stay in their lines.
pub const EXCEPTIONS_CHARGE_BYTES_MAX: u64 = 8 * MIB;

/// What each of the first [`log_parser::limits::LINE_STREAMS_MAX`] lines of a request is charged for the stream that it may add.
pub const LINE_STREAM_CHARGE_BYTES: u64 = STREAM_CHARGE_BYTES + 4 * NODE_CHARGE_BYTES;

/// What a line is charged in addition when it may have the metadata of Kubernetes.
pub const KUBERNETES_CHARGE_BYTES: u64 = 16 * NODE_CHARGE_BYTES;

/// Longest line of a file or message of syslog, and longest stack trace that is joined. The rest becomes further records.
pub const LINE_BYTES_MAX: usize = 512 * 1024;
const _: () = assert!(2 * LINE_BYTES_MAX as u64 <= RECORD_BYTES_MAX);

/// A long line is split at a separator if there is one within this distance of its limit.
pub const SPLIT_SEARCH_BYTES: usize = 4 * 1024;
/// Longest text, besides the body, of a translated record that was truncated because it did not fit.
pub const TRUNCATED_TEXT_BYTES_MAX: usize = 32 * 1024;

/// Most attributes that a translation gives a record. Further fields stay together in one attribute.
pub const TRANSLATED_ATTRIBUTES_MAX: usize = 512;
const _: () = assert!(TRANSLATED_ATTRIBUTES_MAX < ATTRIBUTES_MAX as usize);

/// Longest key that is made by joining the keys of nested objects. A deeper object is kept as its JSON.
pub const FLATTENED_KEY_BYTES_MAX: usize = 128;

/// Most labels of a Loki stream, whose entries are otherwise rejected, and of a series on a page, which otherwise fails.
pub const SENT_LABELS_MAX: usize = 512;

/// Longest name of an index, as in Elasticsearch; the rest is cut.
pub const INDEX_BYTES_MAX: usize = 255;

/// How far a syslog time without a zone may be from the clock of some zone, and still count as that zone's.
pub const SYSLOG_SKEW_MAX: Duration = Duration::from_secs(90);

/// A syslog sender whose clock has kept its distance from ours for this long is in another zone. Buffered messages catch up instead.
pub const SYSLOG_STEADY_FOR: Duration = Duration::from_secs(10);
/// By how much that distance may vary. The times have whole seconds.
pub const SYSLOG_STEADY_SKEW_MAX: Duration = Duration::from_secs(3);
/// For this long after a late message, its sender may still be sending its buffer.
pub const SYSLOG_BACKLOG_FOR: Duration = Duration::from_secs(300);
/// A new sender whose times are at least this far behind is more likely in another zone than late by exactly that much.
pub const SYSLOG_FAR_ZONE_MIN: Duration = Duration::from_secs(3 * 3600);
/// Most senders whose zones a listener remembers, at about 150 bytes each. At the limit it forgets the half that has been silent longest.
pub const SYSLOG_SENDERS_MAX: usize = 16_384;

/// A line without a time looks at most this far ahead for one, if no earlier line had any.
pub const LINE_LOOK_AHEAD_BYTES: usize = 64 * 1024;
/// A time in a file that is further ahead than this is not the line's own. The collector would reject the record for it.
pub const LINE_AHEAD_MAX: Duration = Duration::from_secs(24 * 3600);

/// Keys remembered while surveying, so that a key that every record repeats is charged once.
pub const KEYS_REMEMBERED: usize = 512;
const _: () = assert!(KEYS_REMEMBERED.is_power_of_two());

const _: () = assert!(MESSAGE_BYTES_MAX as u64 == 4 * KIB);

/// Most symbols of a request of remote write 2.0; at one more it is refused. Their table takes 8 MiB then.
pub const SYMBOLS_MAX: u32 = 2 * RECORDS_MAX;

/// The most that such a request may take once each reference is replaced by its symbol; beyond it, it is refused.
pub const EXPANDED_BYTES_MAX: u64 = HEAD_BYTES_MAX / 2;

/// Most containers of `docker compose logs` whose lines are joined apart. Further ones share one layout.
pub const LINE_WRITERS_MAX: usize = 256;
/// Most lines that continue a record only because they have no time. Further ones are records of their own.
pub const UNTIMED_LINES_MAX: usize = 1_000;
/// A line whose wrapper has a time this much later was not written together with the record before it.
pub const LINE_PAUSE_MAX: Duration = Duration::from_secs(1);

/// Longest `_id` of a document, as in Elasticsearch. A document with a longer one is stored without it.
pub const DOCUMENT_ID_BYTES_MAX: usize = 512;

/// How long a call is remembered at least, so that a span in a later request can be found to repeat it. SDKs export every five seconds.
pub const RECENT_CALLS_WINDOW: Duration = Duration::from_secs(120);
/// With more calls than this in that time, the window is shorter. Two generations take about 16 MiB then, beside the memory budget.
pub const RECENT_CALLS_MAX: usize = 20_000;
/// The most calls below one span that are remembered: the batch of an SDK. The earliest is forgotten first.
pub const RECENT_SIBLINGS_MAX: usize = 512;
/// How much of a statement is compared across requests.
pub const RECENT_STATEMENT_BYTES: usize = 128;

/// A gateway's access log counts again once it has sent no span for this long. Few of its requests may be sampled.
pub const GATEWAY_SPANS_LAPSE: Duration = Duration::from_secs(15 * 60);
/// A span and the line of one request differ in their ends by less than this.
pub const GATEWAY_CLOCK_SLACK: Duration = Duration::from_millis(20);
/// A fallback that took this long has waited for its upstream: it is the default time limit of Resilience4j.
pub const FALLBACK_WAIT_MIN: Duration = Duration::from_secs(1);
/// Most gateways that are remembered. The one that has been silent longest is forgotten first.
pub const GATEWAYS_MAX: usize = 256;
/// Most services whose latest span is remembered. At the limit, all are forgotten until their next spans.
pub const TRACED_SERVICES_MAX: usize = 50_000;
/// Most environments, clusters and namespaces of one service that are told apart. The oldest is forgotten first.
pub const PLACES_MAX: usize = 64;
/// A rate limiter lets a request through at least this often.
pub const LIMITER_GAP_MAX: Duration = Duration::from_secs(3);
/// Most named routes of a gateway, and most segments in its templates of paths. Further ones are grouped.
pub const ROUTES_MAX: usize = 2_000;
/// The same for all gateways together, at about 250 bytes each, beside the memory budget.
pub const ALL_ROUTES_MAX: usize = 50_000;
/// A gateway has room for this many of each, whatever the others have taken.
pub const ROUTES_MIN: usize = 200;
/// Most different first segments of paths after a prefix such as `/api/v1`.
pub const FIRST_SEGMENTS_MAX: u16 = 1_000;
/// Most different segments after any later one. They may be names of users or products.
pub const LATER_SEGMENTS_MAX: u16 = 24;
/// A template ends with `/**` after this many segments.
pub const TEMPLATE_SEGMENTS_MAX: usize = 6;
/// A route, an upstream, a client and a path are cut to this length.
pub const GATEWAY_TEXT_BYTES_MAX: usize = 200;
/// Most spans of gateways that wait for their request in a later export, in each of two generations.
pub const GATEWAY_ORPHANS_MAX: usize = 10_000;
