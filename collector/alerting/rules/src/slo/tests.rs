mod suite_sloth;
mod traffic;

use super::*;
use crate::unit_test::store::{NoWatch, TestStore};
use promql::notation::Item;
use promql::{Alone, Engine, Settings};
use std::cell::Cell;
use traffic::*;

/// The windows of the recorded ratios, with their minutes.
const WINDOWS: [(&str, i64); 7] =
    [("5m", 5), ("30m", 30), ("1h", 60), ("2h", 120), ("6h", 360), ("1d", 1_440), ("3d", 4_320)];

fn config(latency: Option<Duration>) -> SloConfig {
    let indicator = Indicator { service: "shop".to_owned(), latency, ..Indicator::default() };
    SloConfig { name: String::new(), indicator, objective: 99.9 }
}

fn slo(latency: Option<Duration>) -> Slo {
    Slo::new(config(latency)).unwrap()
}

fn rules_for(slo: &Slo) -> crate::RuleSet {
    rule_set(&Slo::rule_file([slo], wording::Language::English))
}

/// Stores a counter that starts at 0, and rises by `increase` in each of `steps` steps.
fn load_counter(store: &TestStore, labels: &str, first_ms: i64, steps: u32, increase: f64) {
    let items: Vec<Item> = (0..=steps).map(|step| Item::Value(f64::from(step) * increase)).collect();
    load(store, &format!("{CALLS} {labels}"), first_ms, &items);
}

/// Refreshes a history with at most `queries_max` queries, and returns how many it made.
fn refresh(history: &mut RequestHistory, slo: &Slo, store: &TestStore, now_ms: i64, queries_max: u32) -> u32 {
    let source = store.copy_of_series();
    let engine = Engine { source: &source, watch: &NoWatch, workers: &Alone, settings: &Settings::default() };
    let queries = Cell::new(0);
    let has_time = || {
        queries.set(queries.get() + 1);
        queries.get() < queries_max
    };
    history.refresh(slo.indicator(), &engine, now_ms, &has_time).unwrap();
    queries.get()
}

fn budget(slo: &Slo, store: &TestStore, now_ms: i64) -> Option<ErrorBudget> {
    let mut history = RequestHistory::default();
    refresh(&mut history, slo, store, now_ms, u32::MAX);
    history.error_budget(slo)
}

#[test]
fn ratios_and_alerts_are_those_that_the_requests_imply() {
    let store = TestStore::new(MINUTE_MS);
    let traffic = Traffic::new(7, 78, 0.8);
    traffic.load_calls(&store);
    let mut rules = rules_for(&slo(None));
    let mut reasons = std::collections::BTreeSet::new();
    for hour in 19..=78 {
        let time_ms = hour * HOUR_MS + if hour == 30 { 20 * MINUTE_MS } else { 0 };
        let firing = evaluate(&mut rules, &store, time_ms);
        // `rate` starts at the first sample within its window.
        let ratio = |minutes: i64| {
            let (requests, bad) = traffic.between(time_ms - (minutes * MINUTE_MS - 1) / STEP_MS * STEP_MS, time_ms);
            bad / requests
        };
        for (window, minutes) in WINDOWS {
            let got = value(&store, &format!("slo:error_ratio:rate{window}"), time_ms);
            assert_close(got, ratio(minutes), &format!("{window} at hour {hour}"));
        }
        // An alert fires if this share of a month's budget went in the long window, and the short one shows that it goes on.
        let mut want = Vec::new();
        for (severity, share, minutes) in
            [("critical", 0.02, 60), ("critical", 0.05, 360), ("warning", 0.1, 1_440), ("warning", 0.1, 4_320)]
        {
            let threshold = 0.001 * share * 43_200.0 / minutes as f64;
            if ratio(minutes).min(ratio(minutes / 12)) > threshold {
                want.push(severity);
                reasons.insert(minutes);
            }
        }
        want.dedup();
        assert_eq!(firing, want, "hour {hour}");
    }
    assert_eq!(reasons.len(), 4, "each condition must have held at some time");
}

#[test]
fn a_budget_begins_with_the_first_minute_that_has_requests() {
    let store = TestStore::new(MINUTE_MS);
    load_counter(&store, "status_code=STATUS_CODE_UNSET", 50 * MINUTE_MS, 20, 10.0);
    let since_ms = budget(&slo(None), &store, 97 * MINUTE_MS).unwrap().since_ms;
    assert_eq!(since_ms, 50 * MINUTE_MS + STEP_MS - MINUTE_MS);
}

#[test]
fn a_service_without_failures_has_its_whole_budget_and_one_without_requests_has_none() {
    let store = TestStore::new(MINUTE_MS);
    load_counter(&store, "status_code=STATUS_CODE_UNSET", 0, 30, 10.0);
    let mut rules = rules_for(&slo(None));
    assert_eq!(evaluate(&mut rules, &store, HOUR_MS), [""; 0]);
    assert_eq!(value(&store, "slo:error_ratio:rate5m", HOUR_MS), Some(0.0));
    assert_eq!(value(&store, "slo:error_budget_remaining:ratio", HOUR_MS), Some(1.0));
    assert_eq!(budget(&slo(None), &store, HOUR_MS).unwrap().remaining(), 1.0);

    // The series of an idle service continue for an hour.
    let idle = TestStore::new(MINUTE_MS);
    load_counter(&idle, "status_code=STATUS_CODE_ERROR", 0, 30, 0.0);
    load(&idle, LATENCY, 0, &vec![histogram(&[(0, 5.0)]); 31]);
    for store in [idle, TestStore::new(MINUTE_MS)] {
        for slo in [slo(None), slo(Some(Duration::from_millis(300)))] {
            assert_eq!(evaluate(&mut rules_for(&slo), &store, HOUR_MS), [""; 0]);
            assert_eq!(value(&store, r#"{__name__=~"slo:error_(ratio|budget_rem).*"}"#, HOUR_MS), None);
            assert_eq!(budget(&slo, &store, HOUR_MS), None);
        }
    }
}

#[test]
fn a_latency_threshold_divides_its_bucket_and_is_not_rounded() {
    let store = TestStore::new(MINUTE_MS);
    load_counter(&store, "", 0, 30, 100.0);
    // Ten requests in a hundred take between 297.3 and 300.5 ms, and one takes a second.
    let totals = (0..=30).map(f64::from).map(|step| histogram(&[(-200, 89.0 * step), (-111, 10.0 * step), (0, step)]));
    load(&store, LATENCY, 0, &totals.collect::<Vec<_>>());
    for (threshold_ms, bad_percent) in [(297, 11.0), (298, 8.83), (300, 2.65), (301, 1.0), (2_000, 0.0)] {
        let slo = slo(Some(Duration::from_millis(threshold_ms)));
        evaluate(&mut rules_for(&slo), &store, HOUR_MS);
        let recorded = value(
            &store,
            &format!("slo:error_ratio:rate1h{{latency='{:?}'}}", slo.indicator().latency.unwrap()),
            HOUR_MS,
        );
        let counted = 1.0 - budget(&slo, &store, HOUR_MS).unwrap().achieved();
        for ratio in [recorded.unwrap(), counted] {
            assert!((100.0 * ratio - bad_percent).abs() < 0.01, "{threshold_ms} ms: {ratio}");
        }
    }
}

#[test]
fn the_budget_counts_each_stored_request_of_30_days_once() {
    let store = TestStore::new(MINUTE_MS);
    let day_ms = 24 * HOUR_MS;
    // Too old.
    load_counter(&store, "status_code=STATUS_CODE_ERROR", 0, 10, 1_000.0);
    // A series that ends begins again at 0.
    load_counter(&store, "status_code=STATUS_CODE_ERROR", 3 * day_ms - 7 * MINUTE_MS, 10, 2.0);
    load_counter(&store, "status_code=STATUS_CODE_ERROR", 20 * day_ms, 5, 1.0);
    load_counter(&store, "status_code=STATUS_CODE_OK", 31 * day_ms - 3 * HOUR_MS + MINUTE_MS, 75, 1_333.0);
    let budget = budget(&slo(None), &store, 31 * day_ms).unwrap();
    assert_eq!(budget.counts, Counts { requests: 100_000.0, bad: 25.0 });
    assert_eq!(budget.since_ms, 3 * day_ms - 6 * MINUTE_MS);
    assert_close(Some(budget.remaining()), 0.75, "remaining");
}

#[test]
fn a_count_continues_where_it_stopped_and_then_reads_little_but_finds_late_requests() {
    let store = TestStore::new(MINUTE_MS);
    let slo = slo(None);
    let now_ms = 100 * HOUR_MS + 30 * MINUTE_MS;
    load_counter(&store, "status_code=STATUS_CODE_OK", 0, 3_015, 1.0);
    let mut history = RequestHistory::default();
    assert_eq!(refresh(&mut history, &slo, &store, now_ms, 10), 10);
    assert!(!history.is_complete(now_ms));
    assert_eq!(refresh(&mut history, &slo, &store, now_ms, u32::MAX), 20);
    assert!(history.is_complete(now_ms));

    load_counter(&store, "status_code=STATUS_CODE_ERROR", 50 * HOUR_MS, 3, 1.0);
    assert_eq!(refresh(&mut history, &slo, &store, now_ms + 10_000, u32::MAX), 1);
    assert_eq!(history.error_budget(&slo).unwrap().counts, Counts { requests: 3_015.0, bad: 0.0 });
    refresh(&mut history, &slo, &store, now_ms + HOUR_MS, u32::MAX);
    assert_eq!(history.error_budget(&slo).unwrap().counts, Counts { requests: 3_018.0, bad: 3.0 });
}

#[test]
fn an_slo_counts_only_its_route_and_environment() {
    let store = TestStore::new(MINUTE_MS);
    load_counter(&store, "span_name=a deployment_environment_name=prod", 0, 1, 1.0);
    load_counter(&store, "span_name=b deployment_environment_name=prod", 0, 1, 10.0);
    load_counter(&store, "span_name=a", 0, 1, 100.0);
    for (route, environment, requests) in [("", "", 111.0), ("a", "", 101.0), ("", "prod", 11.0), ("a", "none", 100.0)]
    {
        let mut config = config(None);
        config.indicator.route = route.to_owned();
        config.indicator.environment = environment.to_owned();
        assert_eq!(budget(&Slo::new(config).unwrap(), &store, HOUR_MS).unwrap().counts.requests, requests);
    }
}

#[test]
fn quotes_and_templates_in_a_name_stay_text() {
    let hostile = r#"a'b"}\{{{$value}}#:결제"#;
    let mut config = config(None);
    config.name = hostile.to_owned();
    config.indicator.route = hostile.to_owned();
    let store = TestStore::new(MINUTE_MS);
    load_counter(&store, &format!("status_code=STATUS_CODE_ERROR span_name={hostile}"), 0, 30, 1.0);
    let mut rules = rules_for(&Slo::new(config).unwrap());
    assert_eq!(evaluate(&mut rules, &store, HOUR_MS), ["critical", "warning"]);
    let alert = rules.views().remove(0).rules.pop().unwrap().alerts.remove(0);
    assert_eq!([alert.labels.get("slo"), alert.labels.get("route")], [hostile; 2]);
    let summary = format!(
        "shop {hostile}: 100% of recent requests failed. At this rate, a whole error budget of the 99.9% objective lasts less than 5 days."
    );
    assert_eq!(alert.annotations, [("summary".to_owned(), summary)]);
}

#[test]
fn an_invalid_slo_is_refused_and_a_valid_one_is_named_after_its_requests() {
    for objective in [0.0, 0.999, 100.0, 99.99999, 99.12345, f64::NAN, f64::INFINITY] {
        assert_eq!(Slo::new(SloConfig { objective, ..config(None) }), Err(SloError::Objective), "{objective}");
    }
    for latency in [Duration::ZERO, Duration::from_nanos(1_500), Duration::from_secs(3_601)] {
        assert_eq!(Slo::new(config(Some(latency))), Err(SloError::Latency));
    }
    assert_eq!(Slo::new(SloConfig { name: "a\nb".to_owned(), ..config(None) }).unwrap_err().field(), "name");
    assert_eq!(Slo::new(SloConfig { objective: 99.0, ..SloConfig::default() }).unwrap_err().field(), "service");

    let mut config = SloConfig { objective: 99.9999, ..config(Some(Duration::from_millis(1_500))) };
    config.indicator.route = "GET /orders/{id}".to_owned();
    config.indicator.environment = "prod".to_owned();
    let named = Slo::new(config).unwrap();
    assert_eq!(named.name(), "shop-get-orders-id-latency-1.5s-prod");
    assert_eq!([named.objective(), named.error_budget()], [99.9999, 0.000_001]);
    assert_eq!(slo(None).name(), "shop-availability");
}

#[test]
fn an_slo_covers_its_service_in_every_namespace_and_no_service_with_a_longer_name() {
    let store = TestStore::new(MINUTE_MS);
    let senders = [
        ("service=shop", 1.0),
        ("service=shop.prod", 10.0),
        ("service=shop.api service_name=shop.api", 100.0),
        ("service=shop.api.prod service_name=shop.api", 1_000.0),
        ("service=shopping", 10_000.0),
    ];
    for (labels, requests) in senders {
        load_counter(&store, labels, 0, 1, requests);
    }
    for (service, want) in [("shop", 11.0), ("shop.prod", 10.0), ("shop.api", 1_100.0)] {
        let indicator = Indicator { service: service.to_owned(), ..Indicator::default() };
        let slo = Slo::new(SloConfig { indicator, ..config(None) }).unwrap();
        assert_eq!(budget(&slo, &store, HOUR_MS).map(|budget| budget.counts.requests), Some(want), "{service}");
    }
}
