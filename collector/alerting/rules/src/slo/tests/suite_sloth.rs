//! Compares our rules with those that Sloth generates for the same SLOs. tests/real-input/sloth/prepare.sh writes them.

use super::traffic::*;
use super::{WINDOWS, rules_for, slo};
use crate::Slo;
use crate::unit_test::store::TestStore;
use promql::notation::Item;
use std::path::PathBuf;
use std::time::Duration;

const HOURS: i64 = 78;
/// The longest interval of our groups.
const INTERVAL_MS: i64 = 4 * MINUTE_MS;

fn rules_of_sloth(name: &str) -> String {
    let default = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../../target/real-input");
    let folder = std::env::var_os("OUTRIGGER_REAL_INPUT").map_or(default, PathBuf::from);
    std::fs::read_to_string(folder.join("sloth").join(name)).expect("run tests/real-input/sloth/prepare.sh first")
}

/// Returns the share of the budget that was used: by our rule, by Sloth's, and by counting the requests.
fn compare(slo: &Slo, file_of_sloth: &str, traffic: &Traffic, store: &TestStore) -> [f64; 3] {
    let mut ours = rules_for(slo);
    let mut theirs = rule_set(&rules_of_sloth(file_of_sloth));
    let mut changes: Vec<(i64, Vec<String>)> = vec![(0, Vec::new())];
    let end_ms = HOURS * HOUR_MS;
    for time_ms in (1..=end_ms / INTERVAL_MS).map(|step| step * INTERVAL_MS) {
        let minute = time_ms / MINUTE_MS;
        let firing = evaluate(&mut ours, store, time_ms);
        assert_eq!(firing, evaluate(&mut theirs, store, time_ms), "alerts at minute {minute}");
        for (window, _) in WINDOWS {
            let want = value(store, &format!("slo:sli_error:ratio_rate{window}"), time_ms).unwrap();
            let got = value(store, &format!("slo:error_ratio:rate{window}"), time_ms);
            assert_close(got, want, &format!("{window} at minute {minute}"));
        }
        if changes.last().is_some_and(|(_, before)| *before != firing) {
            changes.push((minute, firing));
        }
    }
    println!("{file_of_sloth}: alerts by minute: {changes:?}");
    assert!(changes.len() >= 7, "both alerts must fire and end several times: {changes:?}");
    let used = |metric| 1.0 - value(store, metric, end_ms).unwrap();
    let (requests, bad) = traffic.between(0, end_ms);
    let counted = bad / requests / slo.error_budget();
    let shares = [used("slo:error_budget_remaining:ratio"), used("slo:period_error_budget_remaining:ratio"), counted];
    println!("{file_of_sloth}: budget used by our rule, by Sloth's, and by counting: {shares:?}");
    shares
}

#[test]
#[ignore = "suite sloth"]
fn availability_ratios_and_alerts_equal_those_of_sloth_and_the_budget_is_weighted() {
    let store = TestStore::new(MINUTE_MS);
    let traffic = Traffic::new(1, HOURS, 0.8);
    traffic.load_calls(&store);
    let [ours, theirs, counted] = compare(&slo(None), "availability.yml", &traffic, &store);
    assert!((ours / counted - 1.0).abs() < 0.01);
    // Sloth takes the mean of the ratios, and these faults fall into the busy hours.
    assert!(theirs / counted < 0.9);
}

#[test]
#[ignore = "suite sloth"]
fn latency_ratios_and_alerts_equal_those_of_sloth_and_so_does_the_budget_of_steady_traffic() {
    let store = TestStore::new(MINUTE_MS);
    let traffic = Traffic::new(2, HOURS, 0.0);
    traffic.load_latencies(&store);
    traffic.load(&store, CALLS, |good, bad| Item::Value(good + bad));
    // Sloth reads the same requests from a classic histogram, as its users do.
    traffic.load(&store, "__name__=request_seconds_bucket le=0.25", |good, _| Item::Value(good));
    traffic.load(&store, "__name__=request_seconds_count", |good, bad| Item::Value(good + bad));
    let [ours, theirs, counted] = compare(&slo(Some(Duration::from_millis(250))), "latency.yml", &traffic, &store);
    assert!((ours / counted - 1.0).abs() < 0.01);
    assert!((ours / theirs - 1.0).abs() < 0.001);
}
