//! Which stalls are noticed.

use testkit::{DEADLINE, eventually_async};

use super::*;
use crate::tasks::Tasks;

const CHECK: Duration = LOOP_CHECK_INTERVAL;

fn registry_and_watch(workers: usize) -> (Registry, LoopWatch) {
    let registry = Registry::new();
    let stalls = registry.histogram(&Metric::EventLoopStallSeconds.def(), &["test"]);
    (registry, LoopWatch::new("test", stalls, workers))
}

#[track_caller]
fn check(registry: &Registry, count: u64, seconds: &str) {
    let page = registry.exposition();
    let name = "outrigger_event_loop_stall_seconds";
    for want in [format!("{name}_count{{loop=\"test\"}} {count}\n"), format!("{name}_sum{{loop=\"test\"}} {seconds}\n")]
    {
        assert!(page.contains(&want), "{want} in {page}");
    }
}

fn progress(pauses: u64, busy_ms: u64) -> Progress {
    Progress { pauses, busy: Duration::from_millis(busy_ms) }
}

#[test]
fn a_worker_that_stands_is_counted_once_when_it_goes_on() {
    let (registry, mut watch) = registry_and_watch(2);
    for check in 1..=9 {
        watch.check(CHECK * check, Duration::ZERO, [progress(2, 5), progress(u64::from(check) * 2, 0)].into_iter());
    }
    check(&registry, 0, "0");
    watch.check(CHECK * 10, Duration::ZERO, [progress(2, 905), progress(21, 0)].into_iter());
    watch.check(CHECK * 11, Duration::ZERO, [progress(4, 905), progress(21, 0)].into_iter());
    check(&registry, 1, "0.9");
}

#[test]
fn neither_rest_nor_much_work_is_a_stall() {
    let (registry, mut watch) = registry_and_watch(2);
    for check in 1..=20 {
        let busy_ms = 100 * u64::from(check);
        watch.check(CHECK * check, Duration::from_millis(3), [progress(7, 5), progress(2, busy_ms)].into_iter());
    }
    check(&registry, 0, "0");
}

#[test]
fn late_timers_are_counted_once_for_all_workers() {
    let (registry, mut watch) = registry_and_watch(2);
    watch.check(CHECK, Duration::ZERO, [progress(2, 0), progress(2, 0)].into_iter());
    watch.check(CHECK * 12, CHECK * 10, [progress(2, 0), progress(2, 0)].into_iter());
    watch.check(CHECK * 13, Duration::ZERO, [progress(4, 0), progress(4, 0)].into_iter());
    check(&registry, 1, "1");
}

/// Blocks one worker of a real runtime, and returns the stalls that were counted: with several workers, and with one.
fn stalls_of_a_blocked_worker() -> [u64; 2] {
    let count = |registry: &Registry| {
        let name = "outrigger_event_loop_stall_seconds_count{loop=\"test\"} ";
        registry.exposition().lines().find_map(|line| line.strip_prefix(name)?.parse().ok()).unwrap_or(0)
    };
    let several = tokio::runtime::Builder::new_multi_thread().worker_threads(3).enable_time().build().unwrap();
    let single_threaded = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    [several, single_threaded].map(|runtime| {
        let registry = Registry::new();
        let shutdown = Shutdown::new();
        let tasks = Tasks::new();
        runtime.block_on(async {
            tasks.spawn("watch", watch_loop("test", registry.clone(), shutdown.clone()));
            tokio::time::sleep(CHECK * 2).await;
            tasks.spawn("blocks", async move { std::thread::sleep(CHECK * 5) });
            tokio::time::sleep(CHECK * 8).await;
            eventually_async("the stall is counted", async || count(&registry) > 0).await;
            shutdown.request();
            tasks.join(DEADLINE).await;
        });
        count(&registry)
    })
}

/// A busy machine adds stalls of its own.
#[test]
fn one_blocked_worker_of_several_is_noticed_and_so_is_a_loop_of_one() {
    assert!(!stalls_of_a_blocked_worker().contains(&0));
}

mod suite_limits {
    #[test]
    #[ignore = "suite limits"]
    fn a_blocked_worker_is_counted_once() {
        assert_eq!(super::stalls_of_a_blocked_worker(), [1, 1]);
    }
}
