//! Ceilings of the API.

use std::time::Duration;

/// Records in one answer when the caller names no limit.
pub(crate) const LIMIT_DEFAULT: usize = 100;
/// Most records in one answer; more are reached with the cursor.
pub(crate) const LIMIT_MAX: usize = 5_000;
/// Rows in the answer of a query with pipes when the caller names no limit.
pub(crate) const ROWS_DEFAULT: usize = 1_000;
/// Most rows in the answer of a query with pipes: as many as `top` gives.
pub(crate) const ROWS_MAX: usize = 10_000;
/// How far back a search goes when the caller names no time.
pub(crate) const SINCE_DEFAULT: Duration = Duration::from_secs(3_600);
/// Most buckets of a histogram.
pub(crate) const BUCKETS_MAX: u32 = 10_000;
/// Buckets of a histogram when the caller names none.
pub(crate) const BUCKETS_DEFAULT: u32 = 60;
/// Largest request body of a search; the query text itself is limited by the language.
pub(crate) const BODY_BYTES_MAX: usize = 64 * 1024;
/// Largest form for Prometheus' API: a query may have 64 KiB, and percent-encoding can triple it.
pub(crate) const FORM_BYTES_MAX: usize = 256 * 1024;
/// Parameters of a request to Prometheus' API; more are refused. An empty one takes 50 times its text.
pub(crate) const PARAMETERS_MAX: usize = 1_000;
/// Longest message of an error; its middle is cut. Errors quote what was sent, and are not charged while they wait for a reader.
pub(crate) const MESSAGE_BYTES_MAX: usize = 2 * 1024;
/// The text of an answer is written, charged and sent in chunks of this size.
pub(crate) const CHUNK_BYTES: usize = 64 * 1024;
/// Quarters of the query memory that searches may hold; the rest is for the texts of their answers.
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
pub(crate) const QUESTIONS_BEGUN_MAX: usize = 256;
// Backups and changes of views take threads too.
const _: () = assert!(QUESTIONS_BEGUN_MAX * 2 <= service::limits::BACKGROUND_THREADS_MAX);
/// An equal question is answered together with one that has waited at most this long, so most of its timeout is left.
pub(crate) const JOIN_WITHIN: Duration = Duration::from_secs(1);

/// Most steps of a metrics range, as in Prometheus: no screen has more columns.
pub(crate) const RANGE_STEPS_MAX: i64 = 11_000;
/// Steps of a range when the caller names none.
pub(crate) const STEPS_USUAL: i64 = 240;
/// How long after its last sample a series still has a value, unless the caller says so.
pub(crate) const LOOKBACK_MS: i64 = 300_000;

/// Largest request of a check of rules over the past: about two thousand rules.
pub(crate) const BACKTEST_BODY_BYTES_MAX: usize = 1 << 20;
/// The memory of a rule file's YAML, relative to its text.
pub(crate) const BACKTEST_BYTES_PER_BYTE: usize = 32;
/// After this time, or this many alerts, a check starts no further rule. The caller asks again for the others.
pub(crate) const BACKTEST_PAGE_TIME: Duration = Duration::from_secs(5);
pub(crate) const BACKTEST_PAGE_ALERTS: usize = 2_000;

/// Steps of a range in Loki's API when the caller names none, as in Loki.
pub(crate) const LOKI_STEPS_USUAL: u64 = 250;
/// How far back Loki's labels and series go when the caller names no time.
pub(crate) const LOKI_LISTING_SINCE: Duration = Duration::from_secs(6 * 3_600);
/// Most series in the answer to a LogQL query; more are refused. Without a `sum`, each line may be a series of its own.
pub(crate) const LOKI_SERIES_MAX: usize = 2_000;
/// Most labels, values, streams or fields in a list; the answer warns of more.
pub(crate) const LOKI_LIST_MAX: usize = 10_000;
/// Patterns in an answer of Loki's API: the most frequent.
pub(crate) const LOKI_PATTERNS_MAX: usize = 300;
/// The newest lines that are examined for their fields and their mean length.
pub(crate) const LOKI_SAMPLE_LINES: usize = 1_000;
/// Volumes are exact up to this many lines, whose texts are read in a tenth of a second. Beyond it they are estimated.
pub(crate) const LOKI_EXACT_BYTES_LINES: u64 = 200_000;
/// How long a LogQL query may take beyond its deadline to make an answer of what was found in time.
pub(crate) const LOKI_WRITING_GRACE: Duration = Duration::from_secs(4);

/// How long a scrape may take; scrapers wait for ten seconds unless told otherwise.
pub(crate) const SCRAPE_TIMEOUT: Duration = Duration::from_secs(30);

/// The most that an incident file may take once it is open: its members, and an upper estimate of their decoded data.
pub(crate) const INCIDENT_MEMORY_BYTES_MAX: u64 = 2_048 * basics::MIB;
/// The largest member of an incident file.
pub(crate) const INCIDENT_MEMBER_BYTES_MAX: usize = 16 << 20;
/// The largest summary or findings in an incident file.
pub(crate) const INCIDENT_JSON_BYTES_MAX: usize = 8 << 20;
/// A request in an incident file ends once it has this size before masking.
pub(crate) const INCIDENT_REQUEST_BYTES: usize = 1 << 20;
/// Reserved while an incident is saved: one request in its several forms, the compressor, and the masking rules.
pub(crate) const INCIDENT_WORK_BYTES: u64 = 32 * basics::MIB;
/// An incident file has metrics from this long before its range, so that rates exist at its start.
pub(crate) const INCIDENT_METRICS_LEAD: Duration = Duration::from_secs(600);
/// Traces at either end of an incident are completed with spans that start at most this far outside it.
pub(crate) const INCIDENT_EDGE: Duration = Duration::from_secs(60);
/// The most traces that are completed.
pub(crate) const INCIDENT_EDGE_TRACES_MAX: usize = 200_000;
/// The most alerts that the summary of an incident file lists.
pub(crate) const INCIDENT_ALERTS_MAX: usize = 200;
/// The most fields that can be masked in an incident file.
pub(crate) const INCIDENT_FIELDS_MAX: usize = 32;
/// The most values of those fields that are also masked in other places.
pub(crate) const INCIDENT_VALUES_MAX: usize = 5_000;
/// The lengths of such values. Shorter ones would match everywhere.
pub(crate) const INCIDENT_VALUE_BYTES: std::ops::RangeInclusive<usize> = 4..=128;
/// Such a value with fewer digits is a short number. Many measurements equal one by chance, so it is masked in fewer places.
pub(crate) const INCIDENT_LONG_NUMBER_DIGITS: usize = 6;
/// The longest description of an incident.
pub(crate) const INCIDENT_ABOUT_BYTES_MAX: usize = 1_000;
/// The longest address of its view.
pub(crate) const INCIDENT_VIEW_BYTES_MAX: usize = 4_096;

/// Default number of fields in one answer.
pub(crate) const FIELDS_DEFAULT: usize = 500;
/// Maximum number of fields in one answer.
pub(crate) const FIELDS_MAX: usize = 10_000;
/// Default number of records sampled for fields, which takes a few tenths of a second.
pub(crate) const FIELDS_SAMPLE_DEFAULT: usize = 20_000;
/// Maximum number of records sampled for fields.
pub(crate) const FIELDS_SAMPLE_MAX: usize = 1_000_000;
/// Values of a field when the caller names no limit.
pub(crate) const VALUES_DEFAULT: usize = 10;
/// Default number of patterns in one answer. Each has a record and a trend.
pub(crate) const PATTERNS_DEFAULT: usize = 20;
/// Maximum number of patterns in one answer.
pub(crate) const PATTERNS_MAX: usize = 500;
/// Buckets of a trend when the caller names none.
pub(crate) const PATTERN_BUCKETS_DEFAULT: u32 = 30;
/// Most buckets of a trend.
pub(crate) const PATTERN_BUCKETS_MAX: u32 = 500;
/// Default number of context records on each side.
pub(crate) const CONTEXT_DEFAULT: usize = 10;
/// Maximum number of context records on each side.
pub(crate) const CONTEXT_MAX: usize = 1_000;

/// Default number of traces in one answer.
pub(crate) const TRACES_DEFAULT: usize = 20;
/// Maximum number of traces in one answer.
pub(crate) const TRACES_MAX: usize = 1_000;
/// Most spans of a trace in one answer; of a longer one the oldest are missing, and the answer says so.
pub(crate) const TRACE_SPANS_MAX: usize = 50_000;
/// Traces that are followed from one to another, in each direction.
pub(crate) const LINKED_TRACES_MAX: usize = 5;
/// Most log records that are shown with a trace.
pub(crate) const TRACE_LOGS_MAX: usize = 5_000;

/// Default number of findings of each kind in one answer.
pub(crate) const FINDINGS_DEFAULT: usize = 10;
/// Maximum number of findings of each kind in one answer.
pub(crate) const FINDINGS_MAX: usize = 50;

/// Fields of a query that are checked when nothing was found; at most the number of conditions that are counted.
pub(crate) const UNKNOWN_FIELDS_MAX: usize = 8;

/// Concurrent tail clients; one more is refused with a hint.
pub(crate) const TAIL_CLIENTS_MAX: usize = 64;
/// Tail clients per tenant, so that no tenant takes all slots.
pub(crate) const TAIL_CLIENTS_PER_TENANT_MAX: usize = 32;
const _: () = assert!(TAIL_CLIENTS_PER_TENANT_MAX < TAIL_CLIENTS_MAX);
/// How often each tail client polls for new records.
pub(crate) const TAIL_INTERVAL: Duration = Duration::from_millis(200);
/// Longest time for one poll. Records not scanned by then are skipped, and the client is told.
pub(crate) const TAIL_ROUND_MAX: Duration = Duration::from_secs(5);
/// After this much silence a comment is sent, to keep proxies and clients connected.
pub(crate) const TAIL_QUIET_MAX: Duration = Duration::from_secs(10);
/// Most records that one poll returns.
pub(crate) const TAIL_RECORDS: usize = 500;
/// When more records than this wait for a client, the older ones are left out, and the client is told how many.
pub(crate) const TAIL_BACKLOG_RECORDS: usize = 10_000;
/// A chunk of a stream ends after the record that reaches this size.
pub(crate) const TAIL_CHUNK_BYTES: usize = 256 * 1024;

/// Exports that are being read; one more is refused with a hint. Each may hold the text of two steps.
pub(crate) const EXPORTS_MAX: usize = 64;
/// Exports per tenant, so that no tenant takes all slots.
pub(crate) const EXPORTS_PER_TENANT_MAX: usize = 16;
const _: () = assert!(EXPORTS_PER_TENANT_MAX < EXPORTS_MAX);
/// An export is made in steps. The first has this much text, so that it starts at once, and each next one twice as much as the one before.
pub(crate) const EXPORT_FIRST_STEP_BYTES: usize = CHUNK_BYTES;
/// Longest text of a step, unless memory is short: each step rereads its row groups, and a slow reader keeps one
/// waiting.
pub(crate) const EXPORT_STEP_BYTES_MAX: usize = 2 * 1024 * 1024;
/// How long an export waits for memory before it is cut short.
pub(crate) const EXPORT_PATIENCE: Duration = Duration::from_secs(10);
/// Pause between two attempts to get that memory.
pub(crate) const EXPORT_PAUSE: Duration = Duration::from_millis(50);

/// Changes of views, silences and saved rules that wait for the disk, each on a thread; one more is refused with a hint. One tenant has half.
pub(crate) const VIEW_CHANGES_MAX: usize = 64;
/// Longest name of a saved view, in characters: it must fit on one line of a list.
pub(crate) const VIEW_NAME_CHARS_MAX: usize = 100;
/// Longest address of a saved view. Browsers and proxies take addresses of 8 KiB.
pub(crate) const VIEW_PATH_BYTES_MAX: usize = 8 * 1024;
/// Views of one tenant; one more is refused. A longer list would be unusable.
pub(crate) const VIEWS_PER_TENANT_MAX: usize = 200;
/// The file of all saved views, which is held in memory and written whole with every change.
pub(crate) const VIEWS_BYTES_MAX: usize = 16 * 1024 * 1024;
const _: () = assert!(VIEWS_PER_TENANT_MAX * (VIEW_PATH_BYTES_MAX + 512) < VIEWS_BYTES_MAX / 4);
const _: () = assert!(VIEW_PATH_BYTES_MAX + 512 < BODY_BYTES_MAX);

/// What an operator may set about queries.
#[derive(Debug, Clone)]
pub struct ApiSettings {
    /// Longest run time of one query.
    pub query_timeout: Duration,
    /// Most memory of all queries together, in bytes.
    pub query_memory_bytes: u64,
    /// Queries that run at the same time.
    pub query_threads: usize,
}

impl Default for ApiSettings {
    fn default() -> Self {
        ApiSettings { query_timeout: Duration::from_secs(30), query_memory_bytes: 256 * basics::MIB, query_threads: 2 }
    }
}

/// Most exemplars of an answer, apart from one for each series. Of more, the largest of each stretch of time are shown.
pub(crate) const EXEMPLARS_MAX: usize = 20_000;
/// The answer to a delete names this many of its series.
pub(crate) const DELETE_EXAMPLES_MAX: usize = 10;
/// `clean_tombstones` waits this long. The removal continues after it has answered.
pub(crate) const REMOVAL_WAIT: Duration = Duration::from_secs(120);

/// Services that the advice names for one problem.
pub(crate) const ADVICE_SERVICES_MAX: usize = 20;

/// A service with fewer records than this gets no advice about what all of them lack.
pub(crate) const ADVICE_RECORDS_LEAST: u64 = 20;

/// A search that found nothing looks for advice this long, and then goes without.
pub(crate) const ADVICE_TIME: Duration = Duration::from_secs(1);

/// Alerts of each state that `/api/v1/alerting` lists unless it is asked for more, and at most. The others are counted.
pub(crate) const ALERTS_LISTED: usize = 50;
pub(crate) const ALERTS_LISTED_MAX: usize = 5_000;
/// Curves in the chart of a search rule. Further ones are left out.
pub(crate) const SEARCH_CURVES_MAX: usize = 20;

/// Longest silence; a longer one is refused.
pub(crate) const SILENCE_DURATION_MAX: Duration = Duration::from_secs(90 * 86_400);
/// How long a silence is remembered after its end. The end of an alert is resent for up to a day, and must stay muted.
pub(crate) const SILENCE_KEPT: Duration = Duration::from_secs(2 * 86_400);
/// Active silences of one tenant; one more is refused.
pub(crate) const SILENCES_ACTIVE_MAX: usize = 200;
/// Silences of one tenant including those that have ended, and their memory; one more is refused. An Alertmanager keeps
/// ended silences for days, so a tenant that could add and end them without limit would fill it for all.
pub(crate) const SILENCES_KEPT_MAX: usize = 1_000;
pub(crate) const SILENCE_BYTES_PER_TENANT_MAX: usize = 8 << 20;
/// The memory of all tenants' silences; one more is refused.
pub(crate) const SILENCES_BYTES_MAX: u64 = 256 << 20;
/// The matchers of one silence, their names and values together, and their regular expressions. More are refused.
pub(crate) const SILENCE_MATCHERS_MAX: usize = 64;
pub(crate) const SILENCE_TEXT_BYTES_MAX: usize = 16 << 10;
pub(crate) const SILENCE_REGEXES_MAX: usize = 4;
/// The memory of a matcher's regular expression. A larger one is refused.
pub(crate) const SILENCE_REGEX_BYTES: usize = 64 << 10;
pub(crate) const SILENCE_REASON_CHARS_MAX: usize = 500;
/// Longest name that a caller without credentials gives as the author of a silence.
pub(crate) const AUTHOR_CHARS_MAX: usize = 100;
/// Silences that were made in one Alertmanager. Those that end first are left out.
pub(crate) const FOREIGN_SILENCES_MAX: usize = 2_000;
/// An Alertmanager's list of silences. A longer one is an error, and no silences are copied to it.
pub(crate) const FOREIGN_SILENCES_BYTES_MAX: usize = 32 << 20;

/// Saved rules of one tenant; one more is refused.
pub(crate) const SAVED_RULES_PER_TENANT_MAX: usize = 50;
/// The memory of all tenants' saved rules, which is some 4,000 of them; one more is refused.
pub(crate) const SAVED_RULES_BYTES_MAX: u64 = 16 << 20;
/// The name, the search, its regular expressions and the window of a saved rule. Larger ones are refused.
pub(crate) const SAVED_RULE_NAME_CHARS_MAX: usize = 100;
pub(crate) const SAVED_RULE_QUERY_BYTES_MAX: usize = 2_048;
pub(crate) const SAVED_RULE_REGEX_BYTES_MAX: usize = 8 << 20;
pub(crate) const SAVED_RULE_WINDOW_MINUTES_MAX: u16 = 60;

/// Fields in each list of a comparison, unless the caller says otherwise, and at most.
pub(crate) const DIFFERENCES_DEFAULT: usize = 50;
pub(crate) const DIFFERENCES_MAX: usize = 500;
/// Operations with slow spans that a comparison names.
pub(crate) const SLOW_OPERATIONS_MAX: usize = 6;
/// Buckets of time in which durations are counted, unless the caller says otherwise, and at most.
pub(crate) const DURATION_BUCKETS_DEFAULT: u32 = 120;
pub(crate) const DURATION_BUCKETS_MAX: u32 = 1_000;

/// Most changes in the answer of a gate or a diff: the worst. The answer says that there are more.
pub(crate) const GATE_CHANGES_MAX: usize = 50;
/// The figures of two sides that are sent for a diff; a longer body is refused.
pub(crate) const DIFF_BODY_BYTES_MAX: usize = 8 << 20;
/// Most steps of one such side; more are refused.
pub(crate) const DIFF_STEPS_MAX: usize = 5_000;

/// The data in the answer of an MCP tool: about 4,000 tokens. Lists are cut to fit, and the answer says so.
pub(crate) const TOOL_DATA_BYTES_MAX: usize = 12_000;
/// One text from telemetry in it; the middle of a longer one is cut out.
pub(crate) const TOOL_TEXT_BYTES_MAX: usize = 600;
/// The attributes, or the body, of one record in it.
pub(crate) const TOOL_ENTRY_BYTES_MAX: usize = 2_000;
/// The entries of a list within one entry.
pub(crate) const TOOL_LIST_ENTRIES_MAX: usize = 20;
/// A link, or the arguments of a suggested call; longer ones are left out.
pub(crate) const TOOL_HINT_BYTES_MAX: usize = 4_000;
/// Faults for which `findings` suggests calls.
pub(crate) const TOOL_FINDINGS_SUGGESTED: usize = 5;
/// The largest answer of a route that a tool shortens; a larger one is refused.
pub(crate) const TOOL_INPUT_BYTES_MAX: usize = 32 << 20;
/// Parsed JSON takes about this many times the memory of its text.
pub(crate) const TOOL_PARSED_TIMES: usize = 8;
/// Most collectors in the cursor of a live tail; a longer one is refused.
pub(crate) const CURSOR_COLLECTORS_MAX: usize = 1_024;
/// A delete waits this long before it searches, so that it finds what other collectors have just acknowledged.
pub(crate) const PEER_ARRIVAL_WAIT: Duration = Duration::from_secs(1);
