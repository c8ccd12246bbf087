//! The limits of the routes for alerting.

use std::time::Duration;

/// Largest request of a check of rules over the past: about two thousand rules.
pub(crate) const BACKTEST_BODY_BYTES_MAX: usize = 1 << 20;
/// The memory of a rule file's YAML, relative to its text.
pub(crate) const BACKTEST_BYTES_PER_BYTE: usize = 32;
/// After this time, or this many alerts, a check starts no further rule. The caller asks again for the others.
pub(crate) const BACKTEST_PAGE_TIME: Duration = Duration::from_secs(5);
pub(crate) const BACKTEST_PAGE_ALERTS: usize = 2_000;

/// Alerts of each state that `/api/v1/alerting` lists unless it is asked for more, and at most. The others are counted.
pub(crate) const ALERTS_LISTED: usize = 50;
pub(crate) const ALERTS_LISTED_MAX: usize = 5_000;
/// Curves in the chart of a search rule. Further ones are left out.
pub(crate) const SEARCH_CURVES_MAX: usize = 20;

/// After this time, a request for SLOs reads only one more piece of each. The caller asks again while some are being counted.
pub(crate) const SLO_COUNTING_TIME: Duration = Duration::from_secs(4);
/// Like [`SLO_COUNTING_TIME`], for SLOs that have been counted, and only look for late requests.
pub(crate) const SLO_REFRESHING_TIME: Duration = Duration::from_millis(500);
/// The chart of an error budget has a point for each hour. Up to this length it has finer ones instead, and at most this many.
pub(crate) const SLO_FINE_CHART_MAX: Duration = Duration::from_secs(12 * 3_600);
pub(crate) const SLO_FINE_CHART_POINTS: i64 = 144;
