//! Limits of a query, and what happens at them.

use std::time::Duration;

/// Memory for found records is reserved ahead, for this many at a time.
pub(crate) const FOUND_PER_RESERVATION: usize = 256;

/// Memory for sequences is reserved ahead, for this many at a time.
pub(crate) const SEQUENCES_PER_RESERVATION: usize = 1_024;

/// How often the bytes of a result's records are charged: the result is held as records, then as JSON and as text.
pub(crate) const RESPONSE_COPIES: u64 = 3;
/// Allowance for a record beyond its texts: numeric attributes, their keys, the record itself. Reserved before it is
/// built; the actual size is charged afterwards.
pub(crate) const RECORD_ALLOWANCE_BYTES: u64 = 16 * 1_024;

/// Memory of a row group's record while it is read, without its texts: numbers, ids and text offsets.
pub(crate) const GROUP_RECORD_BYTES: u64 = 256;
/// Extra memory for reading some records of a row group: an unpacked page of each column.
pub(crate) const PICKED_BYTES: u64 = 1 << 20;
/// What remains of that while another row group is read: the columns themselves, without their values.
pub(crate) const PICKED_IDLE_BYTES: u64 = 64 << 10;
/// The texts of a picked record are estimated at this many times the average, since records differ in length.
pub(crate) const PICKED_SHARE: u64 = 4;
/// Most clustered row groups whose picked records are held at once: those of a few overlapping stripes.
pub(crate) const PICKED_GROUPS_MAX: usize = 4 * engine::limits::STRIPE_GROUPS_MAX;
/// An export picks at most this many records at once from clustered row groups.
pub(crate) const EXPORT_PAGE_RECORDS_MAX: usize = 8_192;
/// The cost of consulting a row group's index, in the units of [`filter::QueryGuard::spend`].
pub(crate) const WORK_PER_GROUP: usize = 4 * 1_024;

/// A pipeline reserves memory in steps of this size, or exactly what it needs when less is left.
pub(crate) const HELD_STEP_BYTES: u64 = 16 * 1_024;
/// Rows that are copied into columns are passed on once their values take this much. It is not charged.
pub(crate) const ROW_BUFFER_BYTES: u64 = 256 * 1_024;
/// Memory of a hash table entry without its key's bytes: its slot, twice since tables grow by doubling, and allocator
/// overhead.
pub const ENTRY_BYTES: u64 = 96;
/// A search for the oldest lines reads the first 32,768th of its range, then the first 4,096th, and so on. Reading each
/// share again adds a seventh to the work.
pub(crate) const FORWARD_SHARES: [u32; 6] = [32_768, 4_096, 512, 64, 8, 1];
/// When exact figures do not fit the memory, a group with more numbers than this gets a sketch for its quantile.
pub(crate) const EXACT_NUMBERS_MAX: usize = 512;
/// Likewise for a group with more distinct values than this. They then take about as much memory as the sketch.
pub(crate) const EXACT_DISTINCT_MAX: usize = 1_500;
/// When the values of `top` do not fit, each worker counts at most this many at a time, which fit the L2 cache.
pub(crate) const FREQUENT_VALUES_MAX: usize = 14_000;
/// They also take at most this fraction of the free memory.
pub(crate) const FREQUENT_SHARE_OF_MEMORY: u64 = 16;
/// This many values more than the wanted ones are then counted again, exactly.
pub(crate) const SPARE_CANDIDATES: usize = 1_000;
/// Patterns returned when the pipe names no number.
pub(crate) const PATTERNS_DEFAULT: usize = 100;
/// With up to this many buckets, the trends of all patterns are counted in one pass. With more, they would take too
/// much memory, and a second pass counts only the patterns that are shown.
pub(crate) const TREND_BUCKETS_AT_ONCE: usize = 128;
/// Most records whose context is read at once: the newest ones.
pub(crate) const CONTEXT_HITS_MAX: usize = 100;
/// How long a pipeline, or a list of traces, may take beyond its deadline to make a result of what was found in time.
pub(crate) const PIPES_GRACE: Duration = Duration::from_secs(2);
/// Most spans of a listed trace that a worker keeps, to find copies and wrong clocks. A longer trace is listed as stored.
pub(crate) const OUTLINES_MAX: usize = 131_072;
/// Most filters on spans in one condition on traces; more are refused. Each has a bit in a `u64`.
pub(crate) const SPANSETS_MAX: usize = 64;
/// Most traces that are checked against such a condition at once. Fewer are if memory is short.
pub(crate) const CANDIDATES_MAX: usize = 200_000;
/// Up to this many traces are looked up in the indexes. For more, the trace id of every span around them is read.
pub(crate) const INDEXED_CANDIDATES_MAX: usize = 160;
/// A database is asked for the spans of this many traces at once. Their ids must fit into one parameter of a statement.
pub(crate) const FETCHED_CANDIDATES_MAX: usize = 1_500;
/// Most series of a metric over spans; with more it is cut short.
pub const TRACE_SERIES_MAX: usize = 2_000;
/// Most matching spans of a trace that can be returned with its summary, and most span sets.
pub const SPANSET_SPANS_MAX: usize = 100;
/// While a query opens a part that is only in the bucket, this many of the next ones are being fetched.
pub(crate) const PREFETCHED_PARTS: usize = 8;
/// A search first opens this many of the newest parts that are only in the bucket, and then each time four times as many.
pub(crate) const FIRST_REMOTE_PARTS: usize = 4;
/// Most shapes of a joined pattern that are listed with it: the most frequent.
pub(crate) const PATTERN_SHAPES_MAX: usize = 20;

/// The most records of the first pages that a scan fetches from a database; the last number is that of all further pages.
pub(crate) const PAGE_RECORDS: [usize; 3] = [512, 4_096, 16_384];
/// A search for few records first fetches this many more than it wants.
pub(crate) const PAGE_MARGIN_RECORDS: usize = 16;
/// A page ends early at a share of the free memory, within these bounds in bytes.
pub(crate) const PAGE_SHARE_OF_MEMORY: u64 = 16;
pub(crate) const PAGE_BYTES: std::ops::RangeInclusive<u64> = 128 << 10..=8 << 20;
/// While a page is read, it is in memory as the response, as rows, and twice as columns.
pub(crate) const PAGE_MEMORY_PER_BYTE: u64 = 4;
/// Most pages that a scan keeps in memory. It fetches an earlier one again if it needs that.
pub(crate) const FETCHED_PAGES_MAX: usize = 4;
/// The most bytes that a database may return for one group of counts, or for the families of spans. Beyond it, the records are fetched instead.
pub(crate) const COUNTS_BYTES_MAX: u64 = 64 << 20;
/// Such a response and its decoded form take about this many times its size.
pub(crate) const COUNTS_MEMORY_PER_BYTE: u64 = 4;
/// A row group is opened for only some streams or fields if they have at most one in this many of its records. Picking a record takes
/// about this many times as long as decoding one among all.
pub(crate) const NARROWED_SHARE: usize = 5;
const _: () = assert!(NARROWED_SHARE >= engine::limits::LOCATED_ATTRIBUTE_SHARE);
/// If at most one in this many records has the fields that a filter needs, their streams are not consulted.
pub(crate) const VERY_FEW_SHARE: usize = 12;
/// A sample ends when its records come from this many row groups. Reading a record from another one takes milliseconds.
pub(crate) const SAMPLED_GROUPS_MAX: usize = 1_000;
/// How long a query looks for a sampled record, to say that its result is from a sample.
pub(crate) const SAMPLING_PROBE_MAX: std::time::Duration = std::time::Duration::from_secs(1);
/// With more `parse` pipes, records are fetched from a database. Each may read what the others have made, so their SQL can double with each.
pub(crate) const SUMMARIZED_PARSERS_MAX: usize = 3;
/// Sampling rates whose lines a rule in LogQL counts apart, with a scan for each. Of more, neighbours share their mean weight.
pub(crate) const SAMPLING_RATES_MAX: usize = 16;
