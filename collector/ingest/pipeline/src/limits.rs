//! Limits of admission, and how they fit together.

use basics::{GIB, KIB, MIB};
use std::time::Duration;

/// Largest request body, on the wire and after decompression (the OTLP specification's recommendation).
pub const REQUEST_BYTES_MAX: u64 = 64 * MIB;
/// A request may take at most this share of the memory budget, so that one sender cannot monopolise the process.
pub const REQUEST_SHARE_OF_BUDGET: u64 = 4;
/// A request that needs all but this part of the memory budget, and does not get it, is refused as too large. The stores and caches
/// of an idle process hold nearly as much, so its sender would retry for ever.
pub const KEPT_SHARE_OF_BUDGET: u64 = 4;
/// Of this last share of the memory budget a request may take only as much as it leaves free, so large requests leave
/// space for small ones.
pub const SPARED_SHARE_OF_BUDGET: u64 = 8;
/// A request of up to this fraction of the budget leaves nothing free, and may use the headroom.
pub const SMALL_SHARE_OF_BUDGET: u64 = 256;
/// Most records of one request. A record's ordinal must fit the lower 20 bits of its sequence.
pub const RECORDS_MAX: u32 = 262_144;
/// Largest single record; it is kept whole up to here and rejected beyond.
pub const RECORD_BYTES_MAX: u64 = MIB;
/// Most attributes of one record.
pub const ATTRIBUTES_MAX: u32 = 1_024;
/// Deepest nesting of a value.
pub const DEPTH_MAX: u32 = 64;
/// Records are kept this long unless configured otherwise; older ones are rejected on arrival.
pub const RETENTION: Duration = Duration::from_secs(30 * 86_400);
/// A record may be this far ahead of our clock.
pub const AHEAD_MAX: Duration = Duration::from_secs(86_400);
/// How long a replay waits for memory, once. The requests and searches that held it have finished by then.
pub const REPLAY_MEMORY_WAIT: Duration = Duration::from_secs(2);
/// How long a replay retries failed reads before it ends the process: longer than a transient disk error, shorter than
/// an operator waits for a start.
pub const REPLAY_READ_TIMEOUT: Duration = Duration::from_secs(5);
/// A replay may exceed the budget by this share of it.
pub const OVERDRAFT_SHARE_OF_BUDGET: u64 = 4;
/// Requests that wait for a replay hold at most this part of the memory budget; further ones are refused with a retry hint. The
/// replay needs the rest.
pub const WAITING_SHARE_OF_BUDGET: u64 = 3;
/// A generous estimate of the memory that a new series takes in one store. It decides which senders wait for the store writer.
pub const NEW_SERIES_BYTES: u64 = KIB;
/// The same for each byte of OTLP: a histogram's bucket takes 16 bytes there, and becomes a series.
pub const NEW_SERIES_BYTES_PER_OTLP_BYTE: u64 = 32;
/// Longest text that tells a sender why records were rejected.
pub const MESSAGE_BYTES_MAX: usize = 4 * 1024;
/// The writer takes requests of at most this many bytes in one go, so that a burst becomes searchable in steps.
pub const WRITER_STEP_BYTES: u64 = 2 * MIB;
/// Requests of a signal are held back while more than this of its bodies waits for the store writer. Two of its steps,
/// so that it never runs out of work.
pub const QUEUE_BYTES: u64 = 2 * WRITER_STEP_BYTES;
/// With a small memory budget the limit is this part of it, because a waiting request holds about three times its body.
pub const QUEUE_SHARE_OF_BUDGET: u64 = 24;
/// Requests are also held back during a seal while less than this part of the budget is free. Bodies are refused below an eighth.
pub const HOLD_BACK_SHARE_OF_BUDGET: u64 = 5;
/// While no more than this is on its way to the store, a request is answered only once its records are searchable. This
/// covers what a person or a script sends by hand. Batches are answered as soon as they are durable; if they waited
/// too, a sender on one connection would deliver a third less with 50 records per request, and half with 500.
pub const SEARCHABLE_FIRST_BYTES: u64 = 4 * KIB;
/// The same applies only while all signals together have at most this much waiting, a few milliseconds of work.
pub const SEARCHABLE_FIRST_QUEUE_BYTES: u64 = MIB;
/// The default burst of a quota, in seconds of its rate. Senders deliver in batches, sometimes seconds apart.
pub const QUOTA_BURST_SECONDS: u64 = 10;
/// Masking may make a request this many times as long, and never longer than [`REQUEST_BYTES_MAX`]; beyond that it is refused as
/// too large. A marker is longer than a short secret.
pub const MASK_GROWTH_MAX: u64 = 16;
/// What a masked request may grow by in any case.
pub const MASK_SPARE_BYTES: u64 = 8 * KIB;
/// With more than the default preset, longer bodies are masked off the event loop: they take over half a millisecond.
pub const MASK_INLINE_BYTES_MAX: u64 = 16 * KIB;
/// Most tenants in a data directory. Each costs an entry in memory; ids are never reused.
pub const TENANTS_MAX: usize = 65_536;

/// A store seals when its unsealed entries keep this part of the log's budget in use.
pub const SEAL_SHARE_OF_LOG: u64 = 4;
/// It also seals when they keep this many times their own size of sealed entries on disk, for [`PINNED_FOR`]. Stores with
/// similar loads thus never make each other seal early.
pub const PINNED_OVER_UNSEALED: u64 = 4;
/// Beside a flood of another signal, a quiet store seals at least this often.
pub const PINNED_FOR: Duration = Duration::from_secs(15);
/// It seals at once when those sealed entries fill more than a segment and are this many times the cost of its seal. The log then
/// reuses their files; filling new ones with zeroes would cost more than the seal.
pub const PINNED_OVER_SEAL: u64 = 16;
/// Metrics are sealed when this much of them is in the log, which a start replays within a second or two. Their samples
/// take too little memory to bound it, as the size of the head does for records.
pub const UNSEALED_METRICS_BYTES_MAX: u64 = 256 * MIB;
/// The log is kept for forwarding destinations up to this many eighths of its budget; beyond that they skip the oldest requests.
pub const READERS_EIGHTHS_OF_LOG: u64 = 3;
/// This last part of the log's budget is refused to the signal whose store prevents the trim, so that the others still get in.
pub const LAST_SHARE_OF_LOG: u64 = 8;

/// New entries are kept in memory for the bucket up to this size. Beyond it they are read from the log.
pub const OUTBOX_BYTES_MAX: u64 = 64 * MIB;
/// With a small memory budget the limit is this part of it.
pub const OUTBOX_SHARE_OF_BUDGET: u64 = 32;
/// A sender waits this long for the bucket, and is then refused with a retry hint. OTLP exporters give up after ten seconds.
pub const BUCKET_WAIT: Duration = Duration::from_secs(5);
/// Most senders that wait for the bucket; further ones are refused with a retry hint.
pub const BUCKET_WAITERS_MAX: usize = 65_536;

/// A request with the same bytes as one received within this time is a retry of it. Senders give up well before that.
pub const RETRY_WINDOW: Duration = Duration::from_secs(600);
/// Most requests remembered for recognising retries, over all tenants and signals: about 200 a second for the whole
/// window. Beyond it the oldest is forgotten, and a retry of it is stored a second time.
pub const RETRIES_MAX: usize = 131_072;
/// Most bytes of messages that are kept for retries. Beyond it requests whose response had a message are not remembered,
/// and a retry of them is stored a second time.
pub const RETRY_MESSAGE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// A start reads at most this much of the log's end, or else its last segment, for requests that lost points at a limit of series.
pub const LAST_VERDICTS_BYTES: u64 = 24 * MIB;
/// Most retries that wait for the response to a request that is still being written; further ones are refused with a
/// retry hint.
pub const RETRY_WAITERS_MAX: usize = 64;

const _: () = assert!(READERS_EIGHTHS_OF_LOG + 8 / SEAL_SHARE_OF_LOG < 8 - 8 / LAST_SHARE_OF_LOG);
const _: () = assert!(RECORDS_MAX <= 1 << 20);
const _: () = assert!(RECORD_BYTES_MAX <= REQUEST_BYTES_MAX);
const _: () = assert!(REQUEST_BYTES_MAX < GIB);

/// A signal's table of recent records with ids takes this share of the memory budget, beside it. A MiB holds 65,536 records.
pub const COPIES_SHARE_OF_BUDGET: u64 = 100;
/// It is never larger than this.
pub const COPIES_BYTES_MAX: u64 = 80 * MIB;
/// A copy that arrives later is stored again. An agent with a queue on disk retries for hours.
pub const COPIES_WINDOW: Duration = Duration::from_secs(24 * 3_600);

/// A reader for an outside store holds at most this many undecoded entries, and about this many bytes of them.
pub(crate) const RECORD_READER_STEP_ENTRIES: usize = 1_024;
pub(crate) const RECORD_READER_STEP_BYTES: usize = 4 << 20;

/// Normalizing one request takes at most this part of the memory budget. Beyond it, its records are stored as sent.
pub(crate) const NORMALIZING_SHARE_OF_BUDGET: u64 = 2;
/// The samples that rules record are admitted in requests of about this size.
pub(crate) const RECORDED_REQUEST_BYTES: usize = 256 * 1024;

/// Most parts that are opened after a start to learn which gateways send spans.
pub(crate) const RECALLED_PARTS_MAX: usize = 8;
/// The spans of access logs take at most this many times the bound on their message, while they are decoded.
pub(crate) const DERIVED_SPANS_MEMORY_FACTOR: u64 = 4;
