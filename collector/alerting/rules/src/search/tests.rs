use super::*;
use crate::{Alert, External, Querier, RuleFile, RuleSet};
use promql::{PromqlError, Query, QueryOutput};
use std::cell::{Cell, RefCell};

const MINUTE: i64 = 60_000;

/// A table from lines with cells between commas. The first line has the columns.
pub(crate) fn table(text: &str) -> Table {
    let cell = |text: &str| TableCell { text: text.to_owned(), number: text.parse().ok() };
    let mut lines = text.lines().map(|line| line.split(','));
    let columns = lines.next().into_iter().flatten().map(Into::into).collect();
    Table { columns, rows: lines.map(|cells| cells.map(cell).collect()).collect(), ..Table::default() }
}

/// Counts its records, unless it has another answer.
#[derive(Default)]
struct Store {
    /// The times of the records, in the order of their arrival.
    times_ms: RefCell<Vec<i64>>,
    result: RefCell<Option<Result<Table, String>>>,
    /// A lower count has no row, as after a `where`.
    least: Cell<usize>,
    requests: RefCell<Vec<SearchRequest>>,
    takes: Cell<Duration>,
    clock: Cell<Duration>,
    searches: Cell<usize>,
    is_receiver_behind: Cell<bool>,
    fails_to_slide: Cell<bool>,
}

const OWN: model::CollectorId = model::CollectorId(7);

impl Records for Store {
    fn newest_sequences(&self, signal: Signal) -> Option<Sequences> {
        Some([(OWN, if signal == Signal::Logs { self.times_ms.borrow().len() as u64 } else { 0 })].into())
    }

    fn search(&self, request: &SearchRequest) -> Result<Table, RuleError> {
        if let Arrivals::All = request.arrivals {
            self.searches.set(self.searches.get() + 1);
            self.clock.set(self.clock.get() + self.takes.get());
            self.requests.borrow_mut().push(request.clone());
        }
        let times = self.times_ms.borrow();
        let times = (1..).zip(times.iter().map(|time_ms| Timestamp::from_millis(*time_ms)));
        let has_arrived = |sequence, time| match &request.arrivals {
            Arrivals::All => true,
            Arrivals::Late { after, before } => sequence > after[&OWN] && time < *before,
            Arrivals::Punctual { after, before } => sequence <= after[&OWN] || time >= *before,
        };
        let counted = times.filter(|(sequence, time)| request.range.contains(*time) && has_arrived(*sequence, *time));
        let counted = counted.map(|(_, time)| time);
        if let Arrivals::Late { .. } = request.arrivals {
            let minutes: BTreeSet<i64> = counted.map(|time| time.0 / 1_000_000 / MINUTE * MINUTE).collect();
            let rows: String = minutes.iter().rev().map(|ms| format!("\n{}", Timestamp::from_millis(*ms))).collect();
            return Ok(table(&format!("time{rows}")));
        }
        let count = counted.count();
        let least = self.least.get();
        self.result
            .borrow()
            .clone()
            .unwrap_or_else(|| Ok(if count < least { Table::default() } else { table(&format!("count\n{count}")) }))
            .map_err(RuleError::Store)
    }

    fn slide(
        &self,
        first: &SearchRequest,
        step: Duration,
        count: u32,
        each: &mut dyn FnMut(&Table) -> bool,
    ) -> Result<(), RuleError> {
        if self.fails_to_slide.get() {
            return Err(RuleError::Store("no memory".to_owned()));
        }
        for shift in (0..count).map(|number| step * number) {
            let [start, end] = [first.range.start, first.range.end].map(|time| time.saturating_add(shift));
            each(&self.search(&SearchRequest { range: TimeRange { start, end }, ..first.clone() })?);
        }
        Ok(())
    }

    fn log_metric(&self, _: &LogMetric, _: Steps) -> Result<LogSeries, RuleError> {
        panic!("these rules are searches")
    }
}

impl Querier for Store {
    fn ask(&self, _: &Query, _: i64) -> Result<QueryOutput, PromqlError> {
        panic!("these rules are searches")
    }

    fn monotonic(&self) -> Duration {
        self.clock.get()
    }

    fn records(&self) -> Option<&dyn Records> {
        Some(self)
    }

    fn is_receiver_behind(&self) -> bool {
        self.is_receiver_behind.get()
    }
}

fn file(rule: &str) -> RuleFile {
    RuleFile::parse("r.yml", &format!("groups: [{{ name: g, rules: [{{ {rule} }}] }}]"), Duration::from_secs(60))
}

#[derive(Default)]
struct Collector {
    rule: String,
    rules: RuleSet,
    store: Store,
    saved: Vec<u8>,
}

impl Collector {
    fn with(rule: &str) -> Collector {
        let mut collector = Collector { rule: format!("alert: Errors, {rule}"), ..Collector::default() };
        collector.restart();
        collector
    }

    fn restart(&mut self) {
        self.rules = RuleSet::decode(&self.saved).unwrap();
        self.rules.replace(vec![file(&self.rule)], &External::default());
    }

    fn told(&mut self, minute: i64) -> Vec<Alert> {
        let evaluated = self.rules.evaluate(0, minute * MINUTE, &self.store, &mut |_| ());
        if evaluated.is_changed {
            self.saved = self.rules.encode();
        }
        evaluated.to_send
    }

    /// The value of the active alert at each of these minutes; 0 for none.
    fn values(&mut self, minutes: std::ops::RangeInclusive<i64>) -> Vec<f64> {
        minutes
            .map(|minute| {
                self.told(minute);
                self.rules.views()[0].rules[0].alerts.first().map_or(0.0, |alert| alert.value)
            })
            .collect()
    }

    fn arrives(&self, time_ms: i64) {
        self.store.times_ms.borrow_mut().push(time_ms);
    }
}

#[test]
fn each_row_is_an_alert_with_its_groups_as_labels_and_its_first_figure_as_value() {
    let summary = r#"'{{ $labels.order_type }}/{{ index $labels "order.type" }}: {{ $value }}'"#;
    let search = "'level>=error service:cart time>=-1h | stats count() as n, max(took) by order.type | where n > 10'";
    let mut collector = Collector::with(&format!("search: {search}, annotations: {{ summary: {summary} }}"));
    let result = table("order.type,n,max(took)\ngift,12,3\n404,11,3\n404,20,3\nnone,0,3");
    collector.store.result.replace(Some(Ok(result)));
    let told = collector.told(100);
    let summaries: Vec<&str> = told.iter().map(|alert| &*alert.annotations[0].1).collect();
    assert_eq!(summaries, ["404/404: 31", "gift/gift: 12"]);
    assert_eq!(format!("{:?}", told[1].labels), r#"{"alertname": "Errors", "order_type": "gift"}"#);
    let link = told[1].url("https://o.example");
    let page = format!("https://o.example/ui/alerts?open={:016x}&rule=Errors", told[1].fingerprint());
    assert!(link.starts_with(&format!("{page}&in=logs&q=level%3E%3Derror+service%3Acart+order")), "{link}");
    assert!(link.ends_with("+order.type%3Dgift&start=1970-01-01T01:35:00Z&end=1970-01-01T01:45:00Z"), "{link}");
}

#[test]
fn a_count_of_zero_fires_only_if_a_where_asks_for_it() {
    for (search, result, values) in [
        ("'| stats min(stock) as low, count()'", "low,count()\n0,4", vec![0.0]),
        ("'| stats avg(took)'", "avg(took)\n ", vec![]),
        ("'| stats rate() as r | fields r as speed'", "speed\n0", vec![]),
        ("'| stats count() as n | where n < 5'", "n\n0", vec![0.0]),
        ("'| stats count() as n | where n=0 OR n > 100'", "n\n0", vec![0.0]),
        ("'| stats count() as n, count(ok) as good | where good <= 2'", "n,good\n0,0", vec![0.0]),
        ("'| stats count() by route | stats count() as routes | where routes < 3'", "routes\n0", vec![0.0]),
        ("'| stats count(error) as bad, count() as n | where n > 100'", "bad,n\n0,101", vec![]),
        ("'| top 3 route'", "route,count\n/a,7", vec![7.0]),
        ("'| stats count() by route | fields route'", "route\n/a", vec![1.0]),
    ] {
        let mut collector = Collector::with(&format!("search: {search}"));
        collector.store.result.replace(Some(Ok(table(result))));
        assert_eq!(collector.told(1).iter().map(|alert| alert.value).collect::<Vec<_>>(), values, "{search}");
    }
}

#[test]
fn a_record_counts_for_one_window_whether_it_is_on_time_or_late() {
    for time_ms in [100 * MINUTE + 1, 20 * MINUTE] {
        let mut collector = Collector::with("search: error, window: 3m");
        assert_eq!(collector.values(99..=100), [0.0; 2]);
        collector.arrives(time_ms);
        assert_eq!(collector.values(101..=105), [1.0, 1.0, 1.0, 0.0, 0.0]);
    }
}

#[test]
fn a_new_rule_does_not_take_old_records_for_late_ones() {
    let mut collector = Collector::with("search: error");
    collector.arrives(MINUTE);
    assert_eq!(collector.values(100..=101), [0.0; 2]);
}

#[test]
fn a_late_record_fires_once_across_restarts_and_its_link_shows_it() {
    let mut collector = Collector::with("search: error, window: 2m");
    collector.told(100);
    collector.arrives(20 * MINUTE);
    collector.restart();
    let link = collector.told(160).remove(0).link.unwrap();
    assert!(link.contains("&start=1970-01-01T00:19:00Z&"), "{link}");
    assert_eq!(collector.values(161..=163), [1.0, 0.0, 0.0]);
    collector.restart();
    assert_eq!(collector.values(164..=165), [0.0; 2]);
}

#[test]
fn what_arrives_while_a_rule_is_invalid_is_not_late() {
    let mut collector = Collector::with("search: error");
    collector.told(1);
    collector.rules.replace(vec![file("alert: Errors, search: '('")], &External::default());
    collector.told(2);
    collector.arrives(3 * MINUTE);
    collector.restart();
    assert_eq!(collector.values(100..=100), [0.0]);
}

/// A rule for more than 10 records a minute, which has run once at minute 100.
fn over_ten(more: &str) -> Collector {
    let mut collector = Collector::with(&format!("search: error, window: 1m, {more}"));
    collector.store.least.set(11);
    collector.told(100);
    collector
}

#[test]
fn a_backlog_counts_in_the_windows_of_its_own_time() {
    let mut collector = over_ten("");
    for minute in 30..90 {
        collector.arrives(minute * MINUTE);
    }
    assert_eq!(collector.values(101..=102), [0.0; 2]);
    for second in 0..15 {
        collector.arrives(40 * MINUTE + second * 1_000);
    }
    assert_eq!(collector.values(103..=104), [16.0, 0.0]);
    // That minute has fired.
    collector.arrives(40 * MINUTE);
    assert_eq!(collector.values(105..=105), [0.0]);
}

#[test]
fn late_records_complete_a_window_that_was_evaluated_without_them() {
    let mut collector = over_ten("");
    for second in 0..6 {
        collector.arrives(100 * MINUTE + second * 1_000);
    }
    assert_eq!(collector.values(101..=101), [0.0]);
    for second in 54..60 {
        collector.arrives(100 * MINUTE + second * 1_000);
    }
    assert_eq!(collector.values(102..=103), [12.0, 0.0]);
}

#[test]
fn for_is_measured_in_the_time_of_late_records() {
    for (minutes, states) in [(3, vec![]), (4, vec!["firing"])] {
        let mut collector = over_ten("for: 3m");
        for number in 0..minutes * 12 {
            collector.arrives(40 * MINUTE + number * 5_000);
        }
        assert_eq!(collector.told(101).iter().map(|alert| alert.state.name()).collect::<Vec<_>>(), states);
    }
}

#[test]
fn for_counts_from_the_time_of_late_records_that_are_still_in_the_window() {
    let mut collector = Collector::with("search: error, window: 10m, for: 8m");
    collector.told(100);
    collector.arrives(95 * MINUTE - 1);
    let is_told = [101, 102, 103].map(|minute| !collector.told(minute).is_empty());
    assert_eq!(is_told, [false, false, true]);
}

#[test]
fn late_records_are_tried_again_after_a_failure() {
    let mut collector = over_ten("");
    for second in 0..15 {
        collector.arrives(40 * MINUTE + second * 1_000);
    }
    collector.store.fails_to_slide.set(true);
    assert_eq!(collector.values(101..=101), [0.0]);
    collector.store.fails_to_slide.set(false);
    assert_eq!(collector.values(102..=103), [15.0, 0.0]);
}

#[test]
fn the_alert_of_a_sender_that_stays_behind_lasts_as_long_as_its_errors() {
    let mut collector = over_ten("for: 1m");
    let values = (101..=106).flat_map(|minute| {
        if minute < 106 {
            for number in 0..12 {
                collector.arrives((minute - 20) * MINUTE + number * 5_000);
            }
        }
        collector.values(minute..=minute)
    });
    assert_eq!(values.collect::<Vec<_>>(), [0.0, 12.0, 12.0, 12.0, 12.0, 0.0]);
}

#[test]
fn a_group_is_expected_until_its_retention_is_over() {
    let search = "search: '| stats count() as n by service | where n < 5'";
    let mut collector = Collector::with(&format!("{search}, window: 1m, group_retention: 3m"));
    let response = |groups: &[&str]| {
        Some(Ok(Table { groups: groups.iter().map(|name| vec![(*name).into()]).collect(), ..Table::default() }))
    };
    collector.store.result.replace(response(&["cart"]));
    collector.told(100);
    collector.store.result.replace(response(&[]));
    collector.values(101..=104);
    let requests = collector.store.requests.borrow();
    // The first request looks back for the groups of earlier runs.
    assert_eq!(requests[0].range.start, Timestamp::from_millis(96 * MINUTE));
    assert_eq!(requests.iter().map(|request| request.expected_groups.len()).collect::<Vec<_>>(), [0, 1, 1, 1, 1, 0]);
}

#[test]
fn silent_groups_are_kept_only_where_a_zero_matters() {
    for (kind, search, is_kept) in [
        ("alert", "| stats count() as n by a | where n < 5", true),
        ("alert", "| stats rate() as r by a | fields a, r as speed | where speed=0 a=x", true),
        ("alert", "| stats count() as n by a | where n > 5", false),
        ("alert", "| stats count() as n by a | where NOT n=0", false),
        ("alert", "| stats count() as n, avg(t) as t by a | where n > 5 OR t < 1", false),
        ("alert", "| stats count() by a | where a=x", false),
        ("alert", "| stats count() by a | stats count() as n | where n < 3", false),
        ("record", "| stats count() by a", true),
        ("record", "| stats avg(t) by a", false),
        ("record", "| top 3 a", false),
    ] {
        let file = file(&format!("{kind}: A, search: '{search}'"));
        assert_eq!(!file.groups[0].rules[0].rule.search().unwrap().group_retention.is_zero(), is_kept, "{search}");
    }
}

#[test]
fn a_search_that_fails_or_has_too_many_rows_resolves_nothing() {
    let mut collector = Collector::with("search: error");
    collector.arrives(0);
    assert_eq!(collector.values(1..=1), [1.0]);
    for (result, error) in [(Err("cut short".to_owned()), "cut"), (Ok(table(&"1\n".repeat(10_002))), "10000 rows")] {
        collector.store.result.replace(Some(result));
        assert_eq!(collector.values(20..=21), [1.0; 2]);
        assert!(collector.rules.views()[0].rules[0].error.as_ref().unwrap().contains(error));
    }
}

#[test]
fn a_slow_search_leaves_most_of_the_time_to_other_rules() {
    for result in [Err("deadline".to_owned()), Ok(table("count\n1"))] {
        let mut collector = Collector::with("search: error");
        collector.store.result.replace(Some(result.clone()));
        collector.store.takes.set(Duration::from_secs(10));
        for round in 0..70 {
            collector.told(round);
            collector.store.clock.set(collector.store.clock.get() + Duration::from_secs(1));
        }
        let rule = collector.rules.views().remove(0).rules.remove(0);
        assert_eq!((collector.store.searches.get(), rule.alerts.len()), (2, usize::from(result.is_ok())));
        assert_eq!(rule.error, result.err());
    }
}

#[test]
fn a_slow_search_counts_one_window_and_misses_none() {
    for (window, expected) in [(1, 1.0), (3, 3.0)] {
        let mut collector = Collector::with(&format!("search: error, window: {window}m"));
        collector.store.takes.set(Duration::from_secs(9));
        let values = (1..=12).flat_map(|minute: u32| {
            collector.store.clock.set(Duration::from_secs(60) * minute);
            collector.arrives(i64::from(minute) * MINUTE - 1);
            collector.values(minute.into()..=minute.into())
        });
        assert_eq!(values.collect::<Vec<_>>()[4..], [expected; 8]);
        assert_eq!(collector.store.searches.get(), if window == 1 { 12 } else { 6 });
    }
}

#[test]
fn a_rule_that_changes_its_signal_does_not_take_old_records_for_late_ones() {
    let mut collector = Collector::with("search: error, signal: spans");
    collector.told(1);
    collector.arrives(2 * MINUTE);
    collector.rules.replace(vec![file("alert: Errors, search: error")], &External::default());
    assert_eq!(collector.values(100..=100), [0.0]);
}

#[test]
fn the_ends_of_ever_new_groups_are_all_sent_and_do_not_pile_up() {
    let mut collector = Collector::with("search: '| stats count() as n by user'");
    collector.store.is_receiver_behind.set(true);
    for minute in 1..=6 {
        let rows: String = (0..4_000).map(|user| format!("\n{minute}-{user},1")).collect();
        collector.store.result.replace(Some(Ok(table(&format!("user,n{rows}")))));
        let ended_now = crate::AlertState::Resolved { at_ms: minute * MINUTE };
        let ends = collector.told(minute).iter().filter(|alert| alert.state == ended_now).count();
        assert_eq!(ends, if minute == 1 { 0 } else { 4_000 });
    }
    assert_eq!(collector.rules.groups()[0].alerts().filter(|alert| !alert.is_active()).count(), 12_000);
}

#[test]
fn the_end_of_an_alert_is_saved_until_the_receivers_are_back() {
    for (is_behind, expected) in [(true, vec!["inactive"]), (false, vec![])] {
        let mut collector = Collector::with("search: error");
        collector.store.is_receiver_behind.set(is_behind);
        collector.arrives(0);
        collector.values(1..=30);
        assert_eq!(collector.told(31), []);
        collector.restart();
        assert_eq!(collector.told(32).iter().map(|alert| alert.state.name()).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn errors_in_a_search_rule_say_what_to_do() {
    for (rule, expected) in [
        ("search: 'level:eror'", "did you mean"),
        ("search: x, expr: up", "`expr` or `search`, but not both"),
        ("expr: up, window: 1m", "only valid with `search`"),
        ("expr: 'up[5m]'", "not a range"),
        ("search: x, signal: metrics", "expected logs or spans"),
        ("search: x, window: 0", "more than 0"),
        ("search: '| stats count() by 1m'", "set `window`"),
        ("search: '| stats count() by a.b, a_b'", "rename it with `as`"),
        ("search: x, group_retention: 1y", "at most 31d"),
    ] {
        let problems: Vec<String> =
            file(&format!("alert: A, {rule}")).problems.iter().map(ToString::to_string).collect();
        assert!(problems.len() == 1 && problems[0].contains(expected), "{rule}: {problems:?}");
    }
}

/// Written by the version in its name, and never changed: it must open in every later one.
#[test]
fn the_sample_of_the_saved_state_opens() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/formats/alerts-3/state");
    let mut collector =
        Collector::with("search: error, for: 1m, labels: { team: cart }, annotations: { summary: late }");
    collector.arrives(102 * MINUTE);
    collector.saved = std::fs::read(path).unwrap();
    collector.restart();
    let restored = collector.told(103).remove(0);
    assert_eq!((restored.active_ms, restored.fired_ms, restored.value), (101 * MINUTE, Some(102 * MINUTE), 1.0));
    assert_eq!((restored.labels.get("team"), restored.earliest_ms), ("cart", 20 * MINUTE));
}

#[test]
fn an_alert_says_that_its_value_is_approximate_as_long_as_it_is() {
    let mut collector = Collector::with("search: '| stats p99(took) as slow'");
    for (minute, is_approximate) in [(1, false), (2, true), (3, false)] {
        collector.store.result.replace(Some(Ok(Table { is_approximate, ..table("slow\n7") })));
        collector.told(minute);
        let annotations = &collector.rules.views()[0].rules[0].alerts[0].annotations;
        assert_eq!(annotations.iter().any(|(name, _)| name == "approximate"), is_approximate);
    }
}
