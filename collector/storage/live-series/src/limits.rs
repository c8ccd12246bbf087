//! The limits of this crate, and what happens at each.

use basics::KIB;
use std::time::Duration;

/// The default limit of series for a tenant. Points of further series are dropped and counted, and the metric
/// and label with the most series are named.
pub const SERIES_MAX: u32 = 200_000;

/// The series of all tenants take at most this fraction of the memory for telemetry, and one tenant cannot take all of
/// it. Beyond it, new series are treated as at [`SERIES_MAX`]. Series stay for an hour, and without this limit would
/// take the memory of requests.
pub const SHARE_OF_BUDGET: u64 = 3;

/// Existing native histograms may gain buckets until the series take this fraction more, so that a flood of new series
/// does not coarsen them at once.
pub const GROWTH_SHARE: u64 = 4;

/// A series that its sender repeats, as most do every minute, is left out of scrapes after this long without a point.
/// Equal to the lookback of Prometheus.
pub const STALE_AFTER: Duration = Duration::from_secs(300);

/// A series is evicted after this long without a point. Sums that are accumulated here are shown until then, because
/// senders do not repeat them.
pub const FORGET_AFTER: Duration = Duration::from_secs(3_600);

/// Scrapers see a sum begin at 0 when its first point arrives within this time of its start. An older sum is shown as
/// it is, since its growth happened in the past.
pub const FRESH: Duration = Duration::from_secs(600);

/// Most scrapers of a tenant whose last scrape is remembered; beyond it the least recent one is treated as new.
pub const SCRAPERS_MAX: usize = 64;

/// Longest name and longest value of a label, in bytes; the rest is cut.
pub const LABEL_BYTES_MAX: usize = 2 * 1024;

/// Longest name and longest unit of a metric as sent, in bytes; the rest is cut. OpenTelemetry allows 255 and 63 characters.
pub const METRIC_NAME_BYTES_MAX: usize = 1024;

/// Most attributes of a resource in `target_info`; further ones are left out.
pub const RESOURCE_LABELS_MAX: usize = 128;

/// Most attributes of a resource that become labels by default. A digest of all stands for further ones.
pub const IDENTIFYING_LABELS_MAX: usize = 24;

/// Most variants of a resource that are remembered; a further one replaces the newest.
pub const VARIANTS_MAX: usize = 8;

/// Most attributes that are named as the difference between two resources that write one series.
pub const DIFFERING_ATTRIBUTES_MAX: usize = 3;

/// Most evicted series of a tenant that are remembered, at about 40 bytes each beside the budget. Further totals of deltas stay
/// in the table.
pub const EVICTED_MAX: usize = 1_000_000;

/// Most exemplars of a series, one for each bucket, or for each doubling of a native histogram; further ones have none.
pub const EXEMPLARS_MAX: usize = 64;

/// Resources and scopes are cached as they were sent until their texts take this much; then they are translated again.
pub const STREAM_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Unused bounds are swept only above this many bounds in memory.
pub const BOUNDS_KEPT: usize = 64 * 1024;

/// Longest help text, in bytes; the rest is cut.
pub const HELP_BYTES_MAX: usize = 1024;

/// Most buckets that the native histograms of a family are scraped with as classic ones, besides the lower edge, 0 and
/// `+Inf`. A scraper stores each as a series. A wider range gets coarser buckets.
pub const CLASSIC_BUCKETS_MAX: i32 = 64;

/// The finest scale of those buckets: 2.2 % wide, for a range of up to two doublings.
pub const CLASSIC_SCALE_MAX: i8 = 5;

/// The scale at which the durations of spans are counted: a bucket is 1.1 % wide.
pub const SPAN_SCALE: i8 = 6;

/// Most buckets of such a series, which take 16 KiB. They cover 16 doublings without a gap; at one more the scale is
/// lowered.
pub const SPAN_BUCKETS_MAX: usize = 1_024;

/// Most durations of such a series that wait to be added to its buckets together.
pub const PENDING_DURATIONS_MAX: usize = 128;

/// When the memory of series is used up, a native histogram keeps the buckets that it has room for, and at least this
/// many, by lowering its scale. Sent points still reach the history as they were sent.
pub const BUCKETS_WITHOUT_MEMORY: usize = 8;

/// A series that is counted from spans stores its best new exemplar with each sample, and the others this often.
pub const ALL_EXEMPLARS_EVERY: Duration = Duration::from_secs(60);

/// An exemplar that is this much older than its point, or [`FRESH`] newer, has a wrong time and is not stored.
pub const EXEMPLAR_AGE_MAX: Duration = Duration::from_secs(86_400);

/// Start times that differ by less may be the same moment, read from a clock twice.
pub const START_JITTER_MS: i64 = 1_000;

/// Further writers of one series that get a series of their own. The points of others are left out, and counted.
pub const WRITERS_MAX: usize = 256;

/// Jobs of a tenant that are named for having two writers. Others are told apart all the same.
pub const TWO_WRITERS_SHOWN_MAX: usize = 64;

/// Such a job is named for this long after its writers last took turns.
pub const TWO_WRITERS_SHOWN_FOR: Duration = Duration::from_secs(600);

/// Most metrics of a tenant whose metadata from remote write is kept; that of further ones is not.
pub const DESCRIBED_MAX: usize = 50_000;

/// Series that are written to a scrape while their table is locked.
pub const SERIES_PER_STEP: usize = 1_024;

/// The same for native histograms, each of which is dozens of lines.
pub const NATIVE_SERIES_PER_STEP: usize = 64;

/// Calls of a tenant that wait for the span of the other side; beyond it the oldest are counted without it.
pub const WAITING_CALLS_MAX: usize = 50_000;

/// Services with their namespaces that a tenant's series from spans tell apart; at one more, all are learnt anew.
pub const COUNTED_SERVICES_MAX: usize = 5_000;

/// How long a call waits for the span of the other side. Exporters send their batches every few seconds.
pub const CALL_WAIT: Duration = Duration::from_secs(15);

/// The other side of a call is looked for at other collectors this long before and after the side that waits.
pub const LOOKUP_MARGIN: Duration = Duration::from_secs(30);

/// Most separate ranges of time in one such lookup. Older ones are left out.
pub const LOOKUP_RANGES_MAX: usize = 32;

/// Most time that they cover together.
pub const LOOKUP_TIME_MAX: Duration = Duration::from_secs(3_600);

/// A proxy's call that has its callee is looked up again from this age on, to find its retries.
pub const RETRIES_LOOKUP_AFTER: Duration = Duration::from_secs(10);

/// What a series is charged besides its texts and buckets: its entries in a table and in the index of points as sent.
pub const SERIES_CHARGE_BYTES: u64 = 320;

/// What a metric and a source are charged besides their texts.
pub const NAME_CHARGE_BYTES: u64 = 512;

/// Memory is reserved this far ahead of use, so that not every series needs a reservation.
pub const RESERVE_BYTES: u64 = 256 * KIB;

/// How often the totals of counted series should be recorded.
pub const RECORD_EVERY: Duration = Duration::from_secs(15);

/// A span or log record up to this age counts on arrival; an older one counts at its own time. Tail sampling usually waits half of it.
pub const LIVE_AGE: Duration = Duration::from_secs(60);

/// The same for a service that is catching up: twice the delay of an SDK's batches.
pub const LIVE_AGE_WHILE_CATCHING_UP: Duration = Duration::from_secs(10);

/// A service is catching up for this long after it sent something older than [`LIVE_AGE`].
pub const CATCHING_UP_FOR: Duration = Duration::from_secs(30);

/// Data of this age is a backlog. Scrapers see none of the late data of a service that is sending one.
pub const BACKLOG_AGE: Duration = Duration::from_secs(300);

/// A service is named in the log when it has sent late data for this long, without a pause of half that time.
pub const LATE_SERVICE_AFTER: Duration = Duration::from_secs(600);

/// Late counts are passed to the history when this many have gathered, which take about a megabyte.
pub const LATE_COUNTS_MAX: usize = 8_192;

/// A series has an empty correction this often after a late count: whole slots, and less than the lookback of Prometheus.
pub const KEEP_ALIVE_MS: i64 = 16 * model::Sample::CORRECTION_SLOT_MS;

/// Between two totals, a tenant gets one empty correction for this much of the memory for series; further ones are left out. A late
/// count can cause fifteen of them in each of its series, which the reservation of its request does not cover.
pub const SHARE_BYTES_PER_KEEP_ALIVE: u64 = 512;

/// The percentage of a tenant's series that those from spans may take. Further services count as `(other)`.
pub const SPAN_SERIES_PERCENT: u64 = 50;

/// The percentage from which further names and callees count as `(other)`. The rest is kept for those series.
pub const NAMED_SPAN_SERIES_PERCENT: u64 = 40;

/// A service gets a series for a new name or callee while it holds less than this fraction of those that are still free.
pub const SERVICE_SHARE_OF_FREE: u64 = 4;

/// The percentage of a tenant's series that those from log records may take. Further services count as `(other)`.
pub const LOG_SERIES_PERCENT: u64 = 10;

/// The memory that these percentages allow for a series, where memory holds fewer series than their limit.
pub const COUNTED_SERIES_BYTES: u64 = KIB;

/// Most services of a tenant that are named for counting as `(other)`; further ones are only counted.
pub const OVERFLOWS_MAX: usize = 100;

/// A span that is sent again within this time counts once.
pub const REPEAT_WINDOW: Duration = Duration::from_secs(600);

/// Each of the two generations of fingerprints takes at most this fraction of the memory that is free for series.
pub const REPEATS_SHARE_OF_CAPACITY: u64 = 8;

/// A generation holds this many fingerprints even when no memory is free.
pub const REPEATS_MIN: usize = 1_024;

/// How long a producer's span is kept for the consumers of its message.
pub const MESSAGE_WAIT: Duration = Duration::from_secs(600);

/// The kept spans of producers take at most this fraction of the memory for series; beyond it the oldest are dropped.
pub const PRODUCERS_SHARE: u64 = 16;

/// Most links of a consumer's span that make calls; further ones make none.
pub const LINKS_MAX: usize = 1_024;
/// Addresses whose service is remembered, for each tenant. A call that fails at a further one goes to that address.
pub(crate) const ADDRESSES_MAX: usize = 256;
