//! The limits of an inspection. Times are in milliseconds, as in all series.

pub(crate) const SECOND_MS: i64 = 1_000;
pub(crate) const MINUTE_MS: i64 = 60 * SECOND_MS;

/// How long PromQL repeats a sample.
pub(crate) const LOOKBACK_MS: i64 = 5 * MINUTE_MS;
/// Most steps of a chart.
pub(crate) const STEPS_MAX: i64 = 120;
/// Most lines of a chart, besides its limits: the highest. The web UI has as many colours.
pub(crate) const LINES_MAX: usize = 8;
/// Most pods or processes whose metrics are looked up by their names: the newest.
pub(crate) const NAMED_TARGETS_MAX: usize = 200;
/// Most processes that the search for an instance's records names: the newest.
pub(crate) const NAMED_PROCESSES_MAX: usize = 20;
/// Most pairs of a process and an address that are read. Further processes are named without their ports.
pub(crate) const ADDRESSES_MAX: usize = 10_000;
/// Most restarts that are taken from one step of a counter.
pub(crate) const STEP_RESTARTS_MAX: usize = 100;
/// The memory of a process or a series, besides its durations or values.
pub(crate) const ENTRY_CHARGE_BYTES: u64 = 1_024;
/// The window of a rate in a panel or an alert. That of a chart grows with its range, which would hide a short storm.
pub(crate) const LASTING_WINDOW_S: i64 = 120;
