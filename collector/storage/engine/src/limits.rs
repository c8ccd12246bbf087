//! Limits of a batch, and how they fit together.

use basics::MIB;

/// Most records of one batch. Queries evaluate a batch in slices, so it may be this large without making them slow to
/// stop; beyond it, merging costs more than it saves.
pub const BATCH_RECORDS_MAX: usize = 4_096;
/// A batch of this many records is left as it is: merging saves space and time only where batches are small.
/// OpenTelemetry's SDKs send 512 at a time.
pub const BATCH_RECORDS_FULL: usize = 500;
/// A batch stops growing at this many bytes of text. Offsets in a text column have 31 bits; a batch passes this
/// limit by one record at most, and a record is far smaller than what remains.
pub const BATCH_TEXT_BYTES_MAX: u64 = 16 * MIB;
/// Most pairs of attribute key and type with a column of their own; the others share one list column.
pub const ATTRIBUTE_COLUMNS_MAX: usize = 128;
/// A key gets a column when at least one in this many records has it. A column costs 4 to 8 bytes for every record,
/// so a rarer key would cost more there than in the list.
pub const RECORDS_PER_VALUE_MAX: usize = 8;
/// Most records of a row group in a part.
pub const GROUP_RECORDS: usize = 16_384;
/// Most records of a row group that is read, from any writer. A footer is trusted only this far, since a few bytes can
/// encode that many values.
pub(crate) const GROUP_RECORDS_MAX: u32 = 1 << 20;
/// Most values of a column chunk that the Parquet library is asked to read, counting each entry of a list.
pub(crate) const CHUNK_VALUES_MAX: usize = 1 << 26;
/// A row group is ended at this many bytes of text.
pub const GROUP_TEXT_BYTES: u64 = 32 * MIB;
/// The size of the cache for footers and indexes of parts.
pub const KEPT_BYTES: u64 = 128 * MIB;
/// The cache of footers and indexes takes at most this fraction of the memory budget.
pub(crate) const KEPT_SHARE_OF_BUDGET: u64 = 16;
/// The text of a row group takes at most this fraction of the memory budget.
pub(crate) const GROUP_SHARE_OF_BUDGET: u64 = 64;
/// It also takes at most this fraction of the memory for queries, which an operator can set apart from the budget.
pub(crate) const GROUP_SHARE_OF_QUERY_MEMORY: u64 = 16;
/// Little memory for queries lowers the text of a row group no further than this. Its footer would outweigh it.
pub(crate) const QUERIED_GROUP_TEXT_BYTES_MIN: u64 = MIB / 2;
/// The shapes of a sealed part take at most this fraction of the memory budget. Further messages are stored without a shape.
pub(crate) const SHAPES_SHARE_OF_BUDGET: u64 = 64;
/// Most memory of the summarizer of one piece. A piece that needs more has no summary.
pub(crate) const SUMMARY_BYTES: u64 = 64 * MIB;
/// A summarizer takes at most this fraction of the memory budget.
pub(crate) const SUMMARY_SHARE_OF_BUDGET: u64 = 12;
/// One seal or merge reserves at most this fraction of its budget, so that requests are still admitted beside both.
pub(crate) const WORK_SHARE_OF_BUDGET: u64 = 3;
/// Its further workers take at most this part of the budget besides. Fewer workers write the part then.
pub(crate) const WORKERS_SHARE_OF_BUDGET: u64 = 6;
/// In a part, a key gets a column when at least one in this many records has it. An empty value costs next to nothing on
/// disk; what a column costs is its entry in the footer, once for each row group.
pub const PART_RECORDS_PER_VALUE_MAX: usize = 64;
/// A rarer key gets a column if its strings have this average length, and come to a byte for each record of the part.
pub(crate) const LONG_TEXT_BYTES_MIN: usize = 256;
/// They must also come to this much. Less is unpacked in microseconds, wherever it is.
pub(crate) const BULKY_ATTRIBUTE_BYTES_MIN: usize = 16 * 1024;
/// Most columns for the fields of bodies. Further values of a line stay in its skeleton.
pub(crate) const BODY_COLUMNS_MAX: usize = 128;
/// Most of these columns that a seal gives to one path each. The others are left for sharing.
pub(crate) const NAMED_COLUMNS_MAX: usize = 96;
/// A field of bodies gets its own column when at least one in this many records has it, and such fields are few.
pub(crate) const LINES_PER_VALUE_MAX: u64 = 512;
/// Up to this many fields count as few. Logs with more rare fields than this are clustered by service.
pub(crate) const FEW_FIELDS_MAX: usize = 64;
/// Among many fields, one gets its own column when at least one in this many lines with fields has it.
pub(crate) const LINES_PER_COMMON_VALUE_MAX: u64 = 12;
/// So does a field with this fraction of the bytes of all values, such as a stack trace.
pub(crate) const LARGE_FIELD_SHARE: u64 = 64;
/// The rare fields of one type are spread over this many shared columns, unless a line has more of them.
pub(crate) const SHARED_COLUMNS_PER_KIND: usize = 8;
/// Most names of rare fields, and of rare attributes, that the index lists for a row group. With more, it may have any.
pub(crate) const LISTED_NAMES_MAX: usize = 4_096;
/// Most runs of one field in the directory of a row group. A more scattered field is found by the skeletons.
pub(crate) const FIELD_RUNS_MAX: usize = 128;
/// A directory has at most one run for this many records, which keeps it below a byte for each.
pub(crate) const RECORDS_PER_FIELD_RUN_MIN: usize = 3;
/// A row group has a directory of its rare attributes if there is one for this many records. Fewer keys are quick to read.
pub(crate) const DIRECTORY_RECORDS_PER_ENTRY_MAX: usize = 4;
/// The directory locates an attribute that at most one in this many records has. A query opens no more on their own.
pub const LOCATED_ATTRIBUTE_SHARE: usize = 5;
/// The directory leaves out an attribute with a longer key, which a sender can make as long as a record.
pub(crate) const LISTED_KEY_BYTES_MAX: usize = 256;
/// A batch reads the entries of this many keys one by one, and then the whole list. Each read unpacks the keys again.
pub(crate) const KEY_READS_MAX: usize = 3;
/// A longer key is compared with each entry. A search for its bytes could match at every short key, each time at its full length.
pub(crate) const SEARCHED_KEY_BYTES_MAX: usize = 64;
/// A page of the list column has at least this many entries on average, unless it is the only one.
pub(crate) const LIST_PAGE_ENTRIES: usize = 2_048;
/// In a clustered row group, the records with a rare attribute are made adjacent if they are at least this many.
pub(crate) const CLASS_RECORDS_MIN: u32 = 4;
/// Most row groups that are clustered together. A search for the newest records opens all of them.
pub const STRIPE_GROUPS_MAX: usize = 24;
/// A merge clusters the records of a part again if it has fewer row groups than this.
pub(crate) const STRIPE_GROUPS_MIN: usize = 4;
/// A batch of the head with more text in its bodies is not shredded, because a query cannot stop meanwhile.
pub(crate) const HEAD_SHREDDED_BYTES_MAX: usize = 2 << 20;
/// The head chooses its columns for fields from about this many lines of one batch.
pub(crate) const HEAD_SAMPLED_LINES: usize = 512;
/// Most fields whose location a batch of the head remembers.
pub(crate) const HEAD_LOCATIONS_MAX: usize = 32;
/// A reader of shredded lines may hold their text this many times: in columns, with escapes resolved, rendered page by
/// page, and rendered as one column.
pub(crate) const SHREDDED_TEXT_COPIES: u64 = 4;
/// In a row group, the columns of fields have slots of at most this many times the limit of its text. With that, the
/// memory for queries holds one row group under any budget.
pub(crate) const BODY_SLOT_BYTES_PER_TEXT_BYTE: u64 = 4;
/// Lines without a shape are read on their own if at most one in this many lacks one.
pub(crate) const LINES_PER_UNSHAPED_MIN: usize = 3;
/// A field with a longer path stays in the skeletons.
pub(crate) const BODY_PATH_BYTES_MAX: usize = 256;
/// A seal chooses those columns from a sample of this many records.
pub(crate) const SAMPLED_LINES: usize = 4_096;
/// Most paths that are counted for that choice. At the limit the rarer half is forgotten.
pub(crate) const BODY_KEYS_COUNTED_MAX: usize = 4_096;
/// The outlines of lines that a writer remembers. At the limit it forgets them all.
pub(crate) const OUTLINE_BYTES_MAX: usize = 256 << 10;
/// The same for the head, whose batches mix all services.
pub(crate) const HEAD_OUTLINE_BYTES_MAX: usize = 2 << 20;
/// With more text than this, the skeletons of a row group are packed like any other strings.
pub(crate) const SKELETON_DICTIONARY_BYTES_MAX: usize = 1 << 20;
/// Most records of one delete, 8 MiB in memory. A delete that matches more is refused, and must be split into shorter
/// time ranges.
pub const HIDDEN_PER_DELETE_MAX: usize = 1 << 20;
/// Most deleted records that are not removed from their parts yet, over all tenants: 32 MiB in memory until then. At
/// the limit deletes are refused until removals have caught up.
pub const HIDDEN_RECORDS_MAX: usize = 4 << 20;
/// With more tombstones of series than this, parts are rewritten without delay: a query tests each row against each.
pub(crate) const SERIES_TOMBSTONES_WAITING: usize = 64;
/// Longest unpacked page that our own decoder reads; a longer one is left to the Parquet library. A row group has at
/// most about 32 MiB of text plus one record, and request limits keep a record below that size too.
pub const PAGE_BYTES_MAX: usize = 128 << 20;
/// Most attributes without a column, on average per record, in a row group that our own decoder reads. Senders may
/// attach a few thousand to a record, and the frequent ones have columns.
pub const ENTRIES_PER_RECORD_MAX: usize = 256;
/// Up to this many bytes of text, the shapes of a part are cached unpacked for lists of patterns, and their forms are read
/// ahead. Larger ones are read on demand.
pub(crate) const SHAPE_LIST_BYTES_MAX: usize = 1 << 20;

const _: () = assert!(HIDDEN_PER_DELETE_MAX * 2 <= HIDDEN_RECORDS_MAX);
const _: () = assert!(BATCH_RECORDS_FULL * 2 <= BATCH_RECORDS_MAX);
const _: () = assert!(BATCH_TEXT_BYTES_MAX < 1 << 30);
// A column's number is one byte, and the last one means "in the list".
const _: () = assert!(ATTRIBUTE_COLUMNS_MAX < 255);
/// A span is kept with a failed span of its trace if no more than this lies between them. Each split reads the levels of this much
/// data on both sides of its part.
pub const FAILED_TRACE_REACH: std::time::Duration = std::time::Duration::from_secs(3_600);
