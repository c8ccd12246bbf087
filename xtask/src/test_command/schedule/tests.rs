use std::sync::{Barrier, Mutex};

use super::*;
use crate::suites::{SUITES, Tier, named};

fn suite(load: Load, budget_minutes: u64) -> Suite {
    Suite { load, budget: Duration::from_mins(budget_minutes), ..*named("proxy").unwrap() }
}

fn minutes(suites: &[Suite], core_count: usize) -> u64 {
    estimate(&suites.iter().collect::<Vec<_>>(), core_count).as_secs() / 60
}

#[test]
fn the_budgets_of_all_fit_an_hour_on_two_cores() {
    // The budget of `containers` is the build of an image.
    let all = SUITES.iter().filter(|suite| suite.tier != Tier::Nightly && suite.name != "containers");
    let time = estimate(&all.collect::<Vec<_>>(), 2);
    assert!(time <= Duration::from_mins(60), "{time:?}; give a long series a short form, or share a server");
}

#[test]
fn light_suites_overlap_as_far_as_the_cores_allow() {
    let suites = [suite(Load::Machine, 10), suite(Load::OneCore, 3), suite(Load::HalfCore, 5), suite(Load::OneCore, 4)];
    assert_eq!(minutes(&suites, 0), 22);
    assert_eq!(minutes(&suites, 2), 17);
    assert_eq!(minutes(&suites, 8), 15);
}

#[test]
fn suites_that_wait_run_together_and_one_that_needs_the_machine_runs_alone() {
    let suites = [suite(Load::HalfCore, 1), suite(Load::OneCore, 1), suite(Load::Machine, 1), suite(Load::HalfCore, 1)];
    let events = Mutex::new(String::new());
    // The first two end only if both have started.
    let both_started = Barrier::new(2);
    let results = run(&suites.iter().collect::<Vec<_>>(), 2, &|index| {
        events.lock().unwrap().push('(');
        if index < 2 {
            both_started.wait();
        }
        // Leaves the scheduler time to start another suite wrongly.
        thread::sleep(Duration::from_millis(20));
        events.lock().unwrap().push(')');
        index
    });
    assert_eq!(results, [0, 1, 2, 3]);
    assert_eq!(*events.lock().unwrap(), "(())()()");
}

#[test]
fn a_candidate_that_does_not_fit_leaves_its_time_to_later_ones() {
    let [default, clickhouse, redis] = ["default", "clickhouse", "redis"].map(|name| named(name).unwrap());
    let enough_for_redis = default.budget + redis.budget + redis.installation;
    assert_eq!(fitting(&[default], &[clickhouse, redis], enough_for_redis, 2), ["redis"]);
    assert!(fitting(&[default], &[redis], enough_for_redis - Duration::from_secs(1), 2).is_empty());
    assert_eq!(fitting(&[default], &[clickhouse, redis], Duration::from_mins(60), 2), ["clickhouse", "redis"]);
}
