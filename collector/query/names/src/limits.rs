//! Limits of the index of names and of the explanation of empty results, and what happens at them.

use std::time::Duration;

/// Conditions of a query without matches that are examined one by one; further ones are taken together.
pub(crate) const NOTHING_CONDITIONS_MAX: usize = 8;
/// Matches of one condition are counted up to this number.
pub(crate) const NOTHING_COUNT_MAX: usize = 1_000;
/// Time limit for explaining why nothing was found.
pub(crate) const NOTHING_TIME: Duration = Duration::from_secs(2);
/// Records among which near words are looked for: the newest ones.
pub(crate) const NEAR_SAMPLE_RECORDS: usize = 10_000;
/// Near words that are given for one condition.
pub(crate) const NEAR_PER_CONDITION_MAX: usize = 3;

/// Most names of a kind in one tenant's index. Beyond it the names that only the oldest data has are dropped, and
/// responses say so.
pub(crate) const fn names_max(kind: crate::NameKind) -> usize {
    use crate::NameKind::{Field, Metric, Namespace, Operation, Service, Topic, Value};
    match kind {
        Service | Topic | Namespace => 5_000,
        Field => 10_000,
        Operation | Metric | Value => 20_000,
    }
}
/// A longer text is not indexed as a name.
pub const NAME_BYTES_MAX: usize = 256;
/// The limit for the value of a field, where a long text is usually a message.
pub(crate) const VALUE_BYTES_MAX: usize = 128;
/// A longer help text of a metric is cut off.
pub(crate) const HELP_BYTES_MAX: usize = 512;
/// The memory of a name besides its texts: the name, its totals, and its places in the table and the index.
pub(crate) const NAME_ENTRY_BYTES: u64 = 256;
/// The memory of a batch or part in the catalog, besides its names.
pub(crate) const SOURCE_BYTES: u64 = 512;

/// The letters of a name or query beyond this many bytes are ignored; they would only make the automata larger.
pub(crate) const NAME_KEY_BYTES_MAX: usize = 128;
/// The same for the description of a name.
pub(crate) const DESCRIPTION_KEY_BYTES_MAX: usize = 512;
/// Further words of a query for names are ignored.
pub(crate) const NAME_QUERY_WORDS_MAX: usize = 12;
/// Sizes the first table of tantivy's writer, which grows from there.
pub(crate) const NAME_WRITER_BYTES: usize = 256 << 10;
/// A longer text of a query may have only one typing error: the automaton for two would take up to 100 ms to build.
pub(crate) const TWO_TYPOS_LETTERS_MAX: usize = 24;

/// A search starts reading no further batch or part after this time, and says that the index is incomplete.
pub(crate) const NAMES_CATCH_UP_TIME: Duration = Duration::from_millis(300);
/// Listing the history of metrics is given up after this time; the names of the last listing stay.
pub(crate) const HISTORY_TIME: Duration = Duration::from_secs(5);
/// Repeated work is followed by a pause this many times as long.
pub(crate) const PAUSE_PER_WORK: u32 = 10;
/// Longest pause between two builds of an index, and thus the longest wait for a new name.
pub(crate) const INDEX_PAUSE_MAX: Duration = Duration::from_secs(3);
/// Longest pause between two listings of the history of metrics.
pub(crate) const HISTORY_PAUSE_MAX: Duration = Duration::from_secs(60);
/// A build yields to other queries after this many names.
pub(crate) const INDEX_BUILD_STEP: usize = 256;

/// Values are counted in about this many row groups of a part.
pub(crate) const SAMPLED_GROUPS: usize = 4;
/// Bodies and nested attributes are parsed in about this many records of each slice of those row groups.
pub(crate) const SAMPLED_RECORDS_PER_SLICE: usize = 32;
/// One thread lists the fields of at most this many skeletons of a part. The sample may find those of the others.
pub(crate) const LISTED_SKELETONS_MAX: usize = 4096;
/// Most operations of a service in one batch or part, so that names with ids in them leave room for other services.
pub(crate) const SOURCE_OPERATIONS_MAX: usize = 1_000;
/// Most fields that are counted in one batch or part.
pub(crate) const SOURCE_FIELDS_MAX: usize = 5_000;
/// Most distinct values that are counted in one batch or part; later ones are not candidates.
pub(crate) const SOURCE_VALUES_MAX: usize = 50_000;
/// Most distinct values that are counted for one field.
pub(crate) const FIELD_VALUES_MAX: usize = 1_000;
/// A value is frequent when one in this many records with its field has it.
pub(crate) const FREQUENT_VALUE_ONE_IN: u64 = 200;
/// A value must be seen this often to count as repeated: the id of one request is in several records too.
pub(crate) const VALUE_REPEATS_MIN: u64 = 10;
/// A field with no more values than this keeps all of them, even if none repeats.
pub(crate) const FEW_VALUES: u64 = 8;

/// Of the parts that are only in the bucket, the index of names reads the newest up to this size, for each tenant and signal.
/// Names that occur only in older ones are not offered.
pub(crate) const NAMES_REMOTE_BYTES_MAX: u64 = 256 << 20;
/// The same limit as a number of parts.
pub(crate) const NAMES_REMOTE_PARTS_MAX: usize = 256;
/// Of the records in a database, the index of names reads this many of the newest, for each tenant and signal.
pub(crate) const NAMES_EXTERNAL_RECORDS_MAX: usize = 20_000;
/// It reads them again when the newest time has advanced by about this much.
pub(crate) const NAMES_EXTERNAL_PERIOD_NANOS: i64 = 10_000_000_000;

/// Most environments of a tenant that have an index of messages. The least recently used index is dropped.
pub(crate) const MESSAGE_INDEXES_MAX: usize = 4;
/// Most shapes and exception groups in one index. Beyond it the oldest sources are evicted, and responses say so.
pub(crate) const WORDINGS_MAX: usize = 100_000;
/// Evicted sources are not read again for this long.
pub(crate) const EVICTION_TIME: Duration = Duration::from_secs(600);
/// Only this much of a message is indexed.
pub(crate) const WORDING_BYTES_MAX: usize = 512;
/// The memory of a wording besides its texts: its entries in the catalog, and its document.
pub(crate) const WORDING_ENTRY_BYTES: u64 = 256;
/// The letters of a word beyond about this many bytes are ignored.
pub(crate) const TERM_BYTES_MAX: usize = 48;
/// A segment is merged with the new wordings unless it has this many times more,
pub(crate) const SEGMENT_GROWTH: usize = 4;
/// and more than this.
pub(crate) const SMALL_SEGMENT_WORDINGS: usize = 32;
/// Further words of a query for messages are ignored.
pub(crate) const MESSAGE_QUERY_WORDS_MAX: usize = 16;
/// A word of a query matches at most this many terms of a segment, the most similar ones.
pub(crate) const SIMILAR_TERMS_MAX: usize = 48;
/// The messages of a response are chosen from this many documents.
pub(crate) const MESSAGE_CANDIDATES_MAX: usize = 200;

/// The messages in a database are counted in slices of this length.
pub(crate) const EXTERNAL_SLICE: Duration = Duration::from_secs(6 * 3_600);
/// Only the newest slices are read: 30 days.
pub(crate) const EXTERNAL_SLICES_MAX: usize = 120;
/// After this time without a search the database is divided anew, because its new records would be too many for one source.
pub(crate) const EXTERNAL_IDLE_MAX: Duration = Duration::from_secs(6 * 3_600);
/// The same happens beyond this many sources.
pub(crate) const EXTERNAL_SOURCES_MAX: usize = 2_000;
