//! The limits of Prometheus' and Loki's APIs.

use std::time::Duration;

/// Largest form for Prometheus' API: a query may have 64 KiB, and percent-encoding can triple it.
pub(crate) const FORM_BYTES_MAX: usize = 256 * 1024;
/// Parameters of a request to Prometheus' API; more are refused. An empty one takes 50 times its text.
pub(crate) const PARAMETERS_MAX: usize = 1_000;

/// Most steps of a metrics range, as in Prometheus: no screen has more columns.
pub(crate) const RANGE_STEPS_MAX: i64 = 11_000;
/// Steps of a range when the caller names none.
pub(crate) const STEPS_USUAL: i64 = 240;
/// How long after its last sample a series still has a value, unless the caller says so.
pub(crate) const LOOKBACK_MS: i64 = 300_000;

/// Steps of a range in Loki's API when the caller names none, as in Loki.
pub(crate) const LOKI_STEPS_USUAL: u64 = 250;
/// How far back Loki's labels and series go when the caller names no time.
pub(crate) const LOKI_LISTING_SINCE: Duration = Duration::from_secs(6 * 3_600);
/// Most series in the response to a LogQL query; more are refused. Without a `sum`, each line may be a series of its own.
pub(crate) const LOKI_SERIES_MAX: usize = 2_000;
/// Most labels, values, streams or fields in a list; the response warns of more.
pub(crate) const LOKI_LIST_MAX: usize = 10_000;
/// Patterns in a response of Loki's API: the most frequent.
pub(crate) const LOKI_PATTERNS_MAX: usize = 300;
/// The newest lines that are examined for their fields and their mean length.
pub(crate) const LOKI_SAMPLE_LINES: usize = 1_000;
/// Volumes are exact up to this many lines, whose texts are read in a tenth of a second. Beyond it they are estimated.
pub(crate) const LOKI_EXACT_BYTES_LINES: u64 = 200_000;
/// How long a LogQL query may take beyond its deadline to make a response of what was found in time.
pub(crate) const LOKI_WRITING_GRACE: Duration = Duration::from_secs(4);

/// Most exemplars of a response, apart from one for each series. Of more, the largest of each stretch of time are shown.
pub(crate) const EXEMPLARS_MAX: usize = 20_000;
/// The response to a delete names this many of its series.
pub(crate) const DELETE_EXAMPLES_MAX: usize = 10;
/// `clean_tombstones` waits this long. The removal continues after it has answered.
pub(crate) const REMOVAL_WAIT: Duration = Duration::from_secs(120);
/// About the points of a TraceQL series whose request names no step.
pub(crate) const TEMPO_STEPS_DEFAULT: u32 = 240;
/// Most points of a TraceQL series; a shorter step is refused.
pub(crate) const TEMPO_STEPS_MAX: u32 = 11_000;
