use super::*;
use crate::limits::BACKTEST_DEPTH_MAX;
use crate::search::tests::table;
use crate::search::{SearchRequest, Table};
use crate::unit_test::store::{NoWatch, TestStore};
use promql::notation::Item;
use promql::{Alone, PromqlError, Query, QueryOutput, Settings};
use std::sync::Mutex;

const MINUTE: i64 = 60_000;

/// Series of `load`, and records that all searches count.
struct StoredData {
    series: Mutex<TestStore>,
    records_ms: Vec<i64>,
}

impl StoredData {
    /// The values of each job are a minute apart.
    fn from_jobs(jobs: &[(&str, Vec<f64>)]) -> StoredData {
        let series = TestStore::new(MINUTE);
        for (job, values) in jobs {
            let labels = LabelSet::new(vec![("__name__".into(), "load".into()), ("job".into(), (*job).into())]);
            let items: Vec<Item> = values.iter().copied().map(Item::Value).collect();
            series.load(&labels, (0..).map(|minute| minute * MINUTE).zip(&items));
        }
        StoredData { series: Mutex::new(series), records_ms: Vec::new() }
    }
}

impl Querier for StoredData {
    fn records(&self) -> Option<&dyn crate::Records> {
        Some(self)
    }

    fn ask(&self, query: &Query, time_ms: i64) -> Result<QueryOutput, PromqlError> {
        self.series.lock().unwrap().ask(query, time_ms)
    }

    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }
}

impl Archive for StoredData {
    fn with_engine(&self, work: &mut dyn FnMut(Engine<'_>) -> Result<(), RuleError>) -> Result<(), RuleError> {
        let source = self.series.lock().unwrap().copy_of_series();
        work(Engine { source: &source, watch: &NoWatch, workers: &Alone, settings: &Settings::default() })
    }
}

impl crate::Records for StoredData {
    fn newest_sequences(&self, _: model::Signal) -> Option<crate::Sequences> {
        None
    }

    fn search(&self, _: &SearchRequest) -> Result<Table, RuleError> {
        Ok(Table::default())
    }

    fn log_metric(&self, _: &crate::LogMetric, _: Steps) -> Result<crate::LogSeries, RuleError> {
        Ok(crate::LogSeries::default())
    }

    fn slide(
        &self,
        first: &SearchRequest,
        step: Duration,
        count: u32,
        each: &mut dyn FnMut(&Table) -> bool,
    ) -> Result<(), RuleError> {
        for shift in (0..count).map(|number| step * number) {
            let times =
                self.records_ms.iter().map(|time_ms| basics::Timestamp::from_millis(*time_ms).saturating_sub(shift));
            each(&table(&format!("count\n{}", times.filter(|time| first.range.contains(*time)).count())));
        }
        Ok(())
    }
}

fn files(group: &str) -> [RuleFile; 1] {
    let file = RuleFile::parse("r.yml", &format!("groups: [{{ name: g, {group} }}]"), Duration::from_secs(60));
    assert!(file.problems.iter().all(|problem| problem.is_warning), "{:?}", file.problems);
    [file]
}

fn run(group: &str, stored: &StoredData, minutes: i64) -> RuleOutcome {
    let backtest = Backtest { files: &files(group), start_ms: 0, end_ms: minutes * MINUTE, step_min: Duration::ZERO };
    backtest.run(0, stored).next().unwrap()
}

type Life = (LabelSet, i64, Option<i64>, Option<i64>);

/// The alerts of live evaluations, which also write the recorded series.
fn live(group: &str, stored: &StoredData, minutes: i64) -> Vec<Life> {
    let [mut file] = files(group);
    let store = stored.series.lock().unwrap();
    let group = &mut file.groups[0];
    let mut lives = Vec::<Life>::new();
    for now_ms in (MINUTE..=minutes * MINUTE).step_by(60_000) {
        group.evaluate(now_ms, &*store, &mut |work| store.write(work));
        let active: Vec<_> = group.alerts().filter(|alert| alert.is_active()).collect();
        for life in lives.iter_mut().filter(|life| life.3.is_none()) {
            match active.iter().find(|alert| alert.labels == life.0) {
                Some(alert) => life.2 = alert.fired_ms,
                None => life.3 = Some(now_ms),
            }
        }
        let new = active.iter().filter(|alert| alert.active_ms == now_ms);
        lives.extend(new.map(|alert| (alert.labels.clone(), now_ms, alert.fired_ms, None)));
    }
    lives.sort();
    lives
}

#[test]
fn the_alerts_are_those_of_live_evaluations() {
    let minutes = BACKTEST_CHUNK_STEPS + 100;
    let wave = |period: i32, high: i32| {
        (0..3_000).map(|at| if at % period < high { f64::from(5 + at % 2) } else { 0.0 }).collect()
    };
    for group in [
        "rules: [{ alert: A, expr: load > 1, for: 3m }]",
        "query_offset: 2m, rules: [{ alert: A, expr: load > 1, for: 1m, keep_firing_for: 30m }]",
        "rules: [{ alert: A, expr: 'load{job=\"short\"} > 1', labels: { odd: '{{ eq $value 6.0 }}' } }]",
        "rules: [{ record: high, expr: load > 1, labels: { by: rule } }, { record: twice, expr: 2 * high }, \
         { alert: A, expr: 'twice{job!=\"short\", by=\"rule\"} > 9', for: 2m }]",
    ] {
        let stored = StoredData::from_jobs(&[("long", wave(700, 500)), ("short", wave(97, 3)), ("often", wave(31, 9))]);
        let outcome = run(group, &stored, minutes);
        let mut found: Vec<Life> = outcome
            .alerts
            .into_iter()
            .map(|past| (past.labels, past.pending_ms, past.fired_ms, past.ended_ms))
            .collect();
        found.sort();
        assert!(outcome.error.is_none() && found.len() > 30, "{group}: {:?} {}", outcome.error, found.len());
        assert_eq!(found, live(group, &stored, minutes), "{group}");
    }
}

#[test]
fn a_search_is_pending_fires_and_ends_and_may_be_recorded() {
    let stored = StoredData { records_ms: vec![10 * MINUTE, 11 * MINUTE], ..StoredData::from_jobs(&[]) };
    let rest = "for: 2m, annotations: { summary: '{{ $value }} errors' }";
    for rules in [
        format!("{{ alert: A, search: error, {rest} }}"),
        format!("{{ record: errors, search: error }}, {{ alert: A, expr: errors > 0, {rest} }}"),
    ] {
        let outcome = run(&format!("rules: [{rules}]"), &stored, 60);
        let [past] = &outcome.alerts[..] else { panic!("{outcome:?}") };
        assert_eq!(
            (past.pending_ms, past.fired_ms, past.ended_ms),
            (11 * MINUTE, Some(13 * MINUTE), Some(17 * MINUTE))
        );
        assert_eq!((&*past.summary, outcome.evaluations), ("2 errors", 60));
    }
}

#[test]
fn the_step_is_raised_only_beyond_the_limits() {
    for (group, step_seconds) in [
        ("rules: [{ alert: A, expr: load }]", 60),
        ("interval: 5s, rules: [{ alert: A, expr: load }]", 60),
        ("rules: [{ alert: A, search: '| top 3 route', window: 1h }]", 60),
        ("rules: [{ alert: A, search: error, window: 1d }]", 24 * 60),
        ("rules: [{ alert: A, search: '| patterns' }]", 29 * 60),
        ("rules: [{ alert: A, search: '| fields route | top 3 route' }]", 29 * 60),
        ("rules: [{ alert: A, search: 'time>=-1h' }]", 29 * 60),
    ] {
        assert_eq!(run(group, &StoredData::from_jobs(&[]), 30 * 1_440).step.as_secs(), step_seconds, "{group}");
    }
}

#[test]
fn a_rule_that_reads_its_own_metric_ends_and_a_failed_evaluation_is_reported() {
    let stored = StoredData::from_jobs(&[("cart", vec![1.0; 10]), ("stock", vec![1.0; 10])]);
    let rules = "rules: [{ record: load, expr: load + 1 }, { alert: A, expr: load == 2 }]";
    assert_eq!(run(rules, &stored, 5).fired, 2);
    assert_eq!(run(&format!("limit: 1, {rules}"), &stored, 5).error.unwrap(), "2 series exceed the group's limit of 1");
}

#[test]
fn recording_rules_together_are_no_deeper_than_one_query() {
    let stored = StoredData::from_jobs(&[("cart", vec![1.0; 10])]);
    let chain = |depth: usize, operators: usize| {
        let more = " or load".repeat(operators);
        let rules: String = (0..depth).map(|at| format!("{{ record: r{}, expr: r{at}{more} }}, ", at + 1)).collect();
        run(&format!("rules: [{rules}{{ alert: A, expr: r{depth} }}]"), &stored, 2)
    };
    assert_eq!(chain(BACKTEST_DEPTH_MAX, 4).fired, 1);
    assert!(chain(BACKTEST_DEPTH_MAX, 60).error.unwrap().contains("levels deep"));
}

#[test]
fn selectors_that_match_nothing_in_the_whole_range_are_named() {
    let stored = StoredData::from_jobs(&[("early", vec![1.0; 3])]);
    let group = r#"rules: [{ alert: A, expr: 'load > 1 or laod or load{job="erly", pod!~"a.*"}' }]"#;
    let outcome = run(group, &stored, BACKTEST_CHUNK_STEPS + 100);
    assert_eq!(outcome.unmatched, ["laod", r#"load{job="erly", pod!~…}"#]);
}
