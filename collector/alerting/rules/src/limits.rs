//! The limits of rules. A template that reaches one yields an error text, and its alert is still sent.

use std::time::Duration;

/// Longest result of a template or of a function in it. An annotation usually has some hundred bytes.
pub(crate) const TEXT_BYTES_MAX: usize = 64 << 10;
/// Bytes of texts and query results that one expansion may create or pass to functions, in total.
pub(crate) const EXPANSION_BYTES_MAX: usize = 16 << 20;
/// Calls of `query` in one expansion.
pub(crate) const EXPANSION_QUERIES_MAX: usize = 100;
/// Characters of the reason why a template failed. The rest is cut off, because a reason may quote a long value.
pub(crate) const REASON_CHARS_MAX: usize = 400;
/// Nesting of YAML.
pub(crate) const DEPTH_MAX: usize = 64;
/// Bytes of all expanded texts in one evaluation of a rule.
pub(crate) const RULE_TEXT_BYTES_MAX: usize = 32 << 20;
/// After this time in one evaluation of a rule, its templates may no longer query, compile patterns or loop for long.
pub(crate) const RULE_TEXT_TIME_MAX: Duration = Duration::from_secs(10);
/// Compiled patterns that are kept during one evaluation of a rule. At the limit all are dropped.
pub(crate) const REGEXES_MAX: usize = 16;

/// The size of a YAML file with its aliases expanded; each value counts its text and 16 bytes. A larger one is refused.
pub(crate) const YAML_BYTES_MAX: usize = 16 << 20;
/// The memory of a rule that was read, relative to its text.
pub(crate) const PARSED_BYTES_PER_BYTE: usize = 64;
/// The saved state of all alerts. A larger one is not saved, which is logged.
pub(crate) const STATE_BYTES_MAX: u64 = 64 << 20;
/// Resolved alerts that a rule keeps for resending, besides those of one evaluation. The oldest are forgotten.
pub(crate) const ENDED_ALERTS_MAX: usize = 10_000;
/// How long missing data of one collector keeps alerts from ending. Its series stay in the results of PromQL for 5 minutes of
/// that; the rest is for its senders to move, or for its return.
pub(crate) const MISSING_HOLD_MAX: Duration = Duration::from_secs(15 * 60);
/// Characters of a rule's name in each text about an error of it. The rest is cut off.
pub(crate) const QUOTED_NAME_CHARS_MAX: usize = 200;
/// Input samples of one unit test. A test with more fails.
pub(crate) const TEST_SAMPLES_MAX: usize = 10_000_000;
/// Evaluations of the rules in one unit test. A test that needs more fails.
pub(crate) const TEST_EVALUATIONS_MAX: i64 = 1_000_000;

/// Rows in the result of a search rule. With more, a recording rule fails, and an alerting rule keeps the worst and says so in an alert.
pub const SEARCH_ROWS_MAX: usize = 10_000;
/// Bytes of a label that a search yields. The rest is cut off, and rows that become equal are merged.
pub const SEARCH_LABEL_BYTES_MAX: usize = 1_024;
/// A link is not narrowed to a group with a longer value, because no chat would take it.
pub(crate) const LINK_VALUE_BYTES_MAX: usize = 200;
/// Longest window of a search rule.
pub(crate) const WINDOW_MAX: Duration = Duration::from_secs(31 * 86_400);
/// Groups that a search rule remembers, so that they count 0 when they fall silent. Further ones have no row then.
pub const SEARCH_GROUPS_MAX: usize = SEARCH_ROWS_MAX / 2;
/// Separate periods with late records that one evaluation scans. Older ones are scanned as one period.
pub(crate) const LATE_PERIODS_MAX: usize = 16;
/// A record is late if it is older than the last evaluation by more than this fraction of the window.
pub(crate) const LATE_SHARE_OF_WINDOW: u32 = 10;
/// Evaluations in a row that try the same late records.
pub(crate) const LATE_ATTEMPTS_MAX: u8 = 3;
/// Runs of past windows that raise an alert, in one period. With more, the late records are not evaluated.
pub(crate) const LATE_STREAKS_MAX: usize = 10 * SEARCH_ROWS_MAX;
/// No further window with late records is evaluated after this time. The rule then reports an error.
pub(crate) const LATE_TIME_MAX: Duration = Duration::from_secs(10);
/// A search that took more than this time is not evaluated again for [`REST_FACTOR`] times as long as it took, or until
/// records would leave its window unseen.
pub(crate) const SLOW_SEARCH: Duration = Duration::from_secs(1);
pub(crate) const REST_FACTOR: u32 = 6;

/// Evaluations of one rule in a backtest: 30 days at one a minute fit. For more, the step is raised.
pub(crate) const BACKTEST_STEPS_MAX: i64 = 50_000;
/// The same for a search that needs a query of its own for each evaluation.
pub(crate) const BACKTEST_QUERIES_MAX: i64 = 1_500;
/// Steps in the window of a search, whose counts are added up for each evaluation. For more, the step is raised.
pub(crate) const BACKTEST_WINDOW_STEPS_MAX: i64 = 60;
/// Evaluations whose results are in memory together.
pub(crate) const BACKTEST_CHUNK_STEPS: i64 = 2_880;
/// Recording rules that build on each other. With more, the rule fails.
pub(crate) const BACKTEST_DEPTH_MAX: usize = 16;
/// The stack between a selector and the query of its recording rule, in levels of a query's tree.
pub(crate) const BACKTEST_RECORDING_LEVELS: usize = 8;
/// Listed alerts of one rule that fired, and as many that were only pending. Further ones are counted.
pub(crate) const BACKTEST_ALERTS_MAX: usize = 500;
/// The memory of the listed alerts of one rule. Further ones are counted.
pub(crate) const BACKTEST_ALERTS_BYTES_MAX: usize = 8 << 20;
/// Characters of a listed alert's summary. The rest is cut off.
pub(crate) const BACKTEST_SUMMARY_CHARS_MAX: usize = 300;
/// Selectors without a match that are listed for one rule.
pub(crate) const BACKTEST_UNMATCHED_MAX: usize = 5;

/// Evaluations of a search for its chart.
pub(crate) const CURVE_POINTS: i64 = 240;
/// The same for a search that needs a query of its own for each evaluation.
pub(crate) const CURVE_QUERIES: i64 = 30;

/// The name of an SLO, and its service, route and environment. Longer ones are refused.
pub(crate) const SLO_NAME_CHARS_MAX: usize = 120;
pub(crate) const SLO_TEXT_CHARS_MAX: usize = 256;
/// The highest latency threshold of an SLO.
pub(crate) const SLO_LATENCY_MAX: Duration = Duration::from_secs(3_600);
