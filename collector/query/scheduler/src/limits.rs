//! The limits of queries that wait or run.

use std::time::Duration;

/// Quarters of the query memory that searches may hold; the rest is for the texts of their results.
pub(crate) const SEARCH_QUARTERS: u64 = 3;
/// Quarters of the query memory that texts waiting for slow readers may hold; the rest is for the next searches.
pub(crate) const TEXT_QUARTERS: u64 = 2;
const _: () = assert!(SEARCH_QUARTERS < 4 && TEXT_QUARTERS < 4);
/// The charge for a waiting query besides its text: its connection, parameters and queue entry. Only this limits how
/// many may wait; one more is refused with a hint.
pub(crate) const WAITING_BYTES: u64 = 4 * 1024;
/// Copies of a waiting query's text: as received, as parameters, and twice as the key that finds equal queries.
pub(crate) const WAITING_TEXT_COPIES: u64 = 4;
/// Attempts of a query while others hold the memory that it needs. After that it is cut short or refused.
pub(crate) const TRIES_MAX: u32 = 5;
/// Before its next attempt such a query looks for free memory at this interval, at most this often.
pub(crate) const MEMORY_POLL_INTERVAL: Duration = Duration::from_millis(5);
pub(crate) const MEMORY_POLLS_MAX: usize = 100;
/// Queries that have started: each holds a thread and its partial results. Others wait, and no tenant has more than
/// half.
pub(crate) const QUERIES_STARTED_MAX: usize = 256;
// Backups and changes of views take threads too.
const _: () = assert!(QUERIES_STARTED_MAX * 2 <= service::limits::BACKGROUND_THREADS_MAX);
/// An equal query is answered together with one that has waited at most this long, so most of its timeout is left.
pub(crate) const JOIN_WITHIN: Duration = Duration::from_secs(1);

/// What an operator may set about queries.
#[derive(Debug, Clone)]
pub struct QuerySettings {
    /// Longest run time of one query.
    pub query_timeout: Duration,
    /// Most memory of all queries together, in bytes.
    pub query_memory_bytes: u64,
    /// Queries that run at the same time.
    pub query_threads: usize,
}

impl Default for QuerySettings {
    fn default() -> Self {
        QuerySettings {
            query_timeout: Duration::from_secs(30),
            query_memory_bytes: 256 * basics::MIB,
            query_threads: 2,
        }
    }
}
