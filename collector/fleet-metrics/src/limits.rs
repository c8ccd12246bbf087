//! The ceilings of this crate, and what happens at each.

use basics::KIB;
use std::time::Duration;

/// Most series of a tenant unless set. Points of further ones are acknowledged and not shown, and the metric and label that
/// have most of them are named.
pub const SERIES_MAX: u32 = 200_000;

/// The series of all tenants take this part of the memory for telemetry at most, and one tenant leaves room for others. Beyond it
/// the same happens as at [`SERIES_MAX`]. Series stay for an hour, and without this ceiling would take the memory of requests.
pub const SHARE_OF_BUDGET: u64 = 3;

/// A series that its sender repeats, as most do every minute, is left out of scrapes when it has not for this long: as long as
/// Prometheus looks back itself.
pub const STALE_AFTER: Duration = Duration::from_secs(300);

/// A series is forgotten when nothing came for this long. Sums that are added up here are shown until then, because nobody
/// repeats them.
pub const FORGET_AFTER: Duration = Duration::from_secs(3_600);

/// A sum began at 0 for whoever scrapes when it first came in this short a time after its start. One that has counted for longer
/// is shown as it is, since its growth lies in the past.
pub const FRESH: Duration = Duration::from_secs(600);

/// Scrapers of a tenant whose last visit is remembered; beyond it the one that came least recently is taken for new.
pub const SCRAPERS_MAX: usize = 64;

/// Longest name and longest value of a label, in bytes; the rest is cut.
pub const LABEL_BYTES_MAX: usize = 2 * 1024;

/// Longest name and longest unit of a metric as sent, in bytes; the rest is cut. OpenTelemetry allows 255 and 63 characters.
pub const METRIC_NAME_BYTES_MAX: usize = 1024;

/// Most attributes of a resource in `target_info`; further ones are left out.
pub const RESOURCE_LABELS_MAX: usize = 128;

/// Most exemplars of a series, one for each bucket; further buckets have none.
pub const EXEMPLARS_MAX: usize = 64;

/// Resources and scopes are remembered as they were sent until their texts take so much; then they are read anew.
pub const STREAM_BYTES_MAX: usize = 16 * 1024 * 1024;

/// Bounds in memory from which those that no series has any more are looked for.
pub const BOUNDS_KEPT: usize = 64 * 1024;

/// Longest help text, in bytes; the rest is cut.
pub const HELP_BYTES_MAX: usize = 1024;

/// Most buckets that an exponential histogram is shown with; a wider one is shown with coarser buckets.
pub const EXPONENTIAL_BUCKETS_MAX: usize = 64;

/// The finest scale that an exponential histogram is shown at: two buckets for each doubling.
pub const EXPONENTIAL_SCALE_MAX: i32 = 1;

/// Series that are written to a scrape while their table is locked.
pub const SERIES_PER_STEP: usize = 1_024;

/// Calls of a tenant that wait for the span of the other side; beyond it the oldest are counted without it.
pub const WAITING_CALLS_MAX: usize = 50_000;

/// How long a call waits for the span of the other side. Exporters send their batches every few seconds.
pub const CALL_WAIT: Duration = Duration::from_secs(15);

/// What a series is charged besides its texts and buckets: its place in a table and in the index of what was sent.
pub const SERIES_CHARGE_BYTES: u64 = 320;

/// What a metric and a source are charged besides their texts.
pub const NAME_CHARGE_BYTES: u64 = 512;

/// Memory is reserved for this much more than is used, so that not every series asks for it.
pub const RESERVE_BYTES: u64 = 256 * KIB;
