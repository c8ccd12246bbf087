//! The limits and deadlines of the client and the cache.

use basics::{KIB, MIB};
use std::time::Duration;

/// The longest key that S3 accepts, less room for the prefix.
pub const KEY_BYTES_MAX: usize = 512;
/// The largest object that is read into memory whole. A larger one is an error.
pub const OBJECT_BYTES_MAX: u64 = 512 * MIB;
/// The largest answer that is not an object: a page of a list, an error, credentials.
pub(crate) const RESPONSE_BYTES_MAX: u64 = 8 * MIB;
/// The most names in one list. A longer list is an error.
pub const LIST_NAMES_MAX: usize = 2_000_000;
/// The most pages of one list, which ends a list that a store continues for ever.
pub(crate) const LIST_PAGES_MAX: usize = 20_000;
/// This much of a store's error message is repeated.
pub(crate) const MESSAGE_CHARS_MAX: usize = 200;

/// The time to connect, with the name lookup and TLS.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// The longest silence of the store during a read.
pub(crate) const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// The same for a write. Some stores take five seconds to decide between two creates.
pub(crate) const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// A transfer gets one more second for this many bytes.
pub(crate) const BYTES_PER_SECOND_MIN: u64 = 128 * KIB;
/// Attempts of one request. Then its last error is returned.
pub(crate) const ATTEMPTS_MAX: u32 = 5;
/// No further attempt begins this long after the first.
pub(crate) const RETRY_WITHIN: Duration = Duration::from_secs(8);
/// The longest pause after the first attempt; it doubles with each further one.
pub(crate) const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// Idle connections that are kept.
pub(crate) const IDLE_CONNECTIONS_MAX: usize = 48;
/// A body above this size is hashed on another thread than the one that serves the connections.
pub(crate) const HASH_IN_PLACE_BYTES_MAX: usize = 256 << 10;
/// Credentials from a file are read again after this time, because tools rotate them.
pub(crate) const CREDENTIALS_FILE_AGE_MAX: Duration = Duration::from_secs(60);

/// A larger file is uploaded in pieces of this size.
pub(crate) const UPLOAD_PIECE_BYTES: u64 = 8 * MIB;
/// The most pieces that S3 accepts. A file that would need more gets larger pieces.
pub(crate) const UPLOAD_PIECES_MAX: u64 = 10_000;
/// Pieces of files that are in memory and on their way, over all uploads. Further ones wait; other requests do not.
pub(crate) const UPLOADS_AT_ONCE: usize = 3;
/// Deletes in flight for one call.
pub(crate) const DELETES_AT_ONCE: usize = 16;

/// The unit in which the cache fetches and evicts. Its transfer takes about as long as the wait for its first byte.
pub const BLOCK_BYTES: u64 = MIB;
/// A file up to this size is fetched whole at its first use.
pub(crate) const SMALL_FILE_BYTES_MAX: u64 = 4 * BLOCK_BYTES;
/// This share of the end of a larger file is fetched at its first use. It holds the footer, which is usually far shorter.
/// A longer footer takes one more call.
pub(crate) const TAIL_SHARE: u64 = 64;
/// The most blocks that are read ahead on each side of a missing one.
pub(crate) const READ_AHEAD_BLOCKS_MAX: u64 = 8;
/// Blocks in flight that a reader waits for. Further ones wait.
pub(crate) const FETCHES_AT_ONCE: usize = 16;
/// Blocks in flight that no reader waits for yet.
pub(crate) const PREFETCHES_AT_ONCE: usize = 16;
/// Blocks that are in flight or queued. Beyond this nothing is read ahead.
pub(crate) const PENDING_BLOCKS_MAX: usize = 512;
/// Blocks that the disk has no room for are kept in this much memory. The oldest are evicted.
pub(crate) const MEMORY_BYTES_MAX: u64 = 32 * MIB;
/// The cache leaves this much of its disk free above the floor for new telemetry: the write-ahead log needs the space more.
pub(crate) const DISK_MARGIN_BYTES: u64 = 256 * MIB;
/// The longest wait of a reader for one block. Then the read fails, and the fetch continues.
pub(crate) const BLOCK_WAIT_MAX: Duration = Duration::from_secs(30);
/// While the bucket is away, a reader waits this long for it, once in four such intervals. The others fail at once.
pub(crate) const UNREACHABLE_RETRY_INTERVAL: Duration = Duration::from_millis(500);

const _: () = assert!((2 * READ_AHEAD_BLOCKS_MAX + 1) * BLOCK_BYTES <= MEMORY_BYTES_MAX);
const _: () = assert!(FETCHES_AT_ONCE + PREFETCHES_AT_ONCE + UPLOADS_AT_ONCE <= IDLE_CONNECTIONS_MAX);
