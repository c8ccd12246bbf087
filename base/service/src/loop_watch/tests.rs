//! Which stalls are noticed.

use testkit::{DEADLINE, eventually_async};

use super::*;
use crate::tasks::Tasks;

const LOOK: Duration = LOOP_LOOK_INTERVAL;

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
    for look in 1..=9 {
        watch.look(LOOK * look, Duration::ZERO, [progress(2, 5), progress(u64::from(look) * 2, 0)].into_iter());
    }
    check(&registry, 0, "0");
    watch.look(LOOK * 10, Duration::ZERO, [progress(2, 905), progress(21, 0)].into_iter());
    watch.look(LOOK * 11, Duration::ZERO, [progress(4, 905), progress(21, 0)].into_iter());
    check(&registry, 1, "0.9");
}

#[test]
fn neither_rest_nor_much_work_is_a_stall() {
    let (registry, mut watch) = registry_and_watch(2);
    for look in 1..=20 {
        let busy_ms = 100 * u64::from(look);
        watch.look(LOOK * look, Duration::from_millis(3), [progress(7, 5), progress(2, busy_ms)].into_iter());
    }
    check(&registry, 0, "0");
}

#[test]
fn late_timers_are_counted_once_for_all_workers() {
    let (registry, mut watch) = registry_and_watch(2);
    watch.look(LOOK, Duration::ZERO, [progress(2, 0), progress(2, 0)].into_iter());
    watch.look(LOOK * 12, LOOK * 10, [progress(2, 0), progress(2, 0)].into_iter());
    watch.look(LOOK * 13, Duration::ZERO, [progress(4, 0), progress(4, 0)].into_iter());
    check(&registry, 1, "1");
}

/// Blocks for longer than the others take together, because it has to be seen by real workers. A busy machine
/// adds stalls of its own, so the exact count is left to the tests above.
#[test]
fn one_blocked_worker_of_several_is_noticed_and_so_is_a_loop_of_one() {
    let block = || std::thread::sleep(LOOK * 5);
    let is_counted = |line: &str| {
        line.strip_prefix("outrigger_event_loop_stall_seconds_count{loop=\"test\"} ").is_some_and(|count| count != "0")
    };
    let watched = |runtime: &tokio::runtime::Runtime| {
        let (registry, shutdown, tasks) = (Registry::new(), Shutdown::new(), Tasks::new());
        runtime.block_on(async {
            tasks.spawn("watch", watch_loop("test", registry.clone(), shutdown.clone()));
            tokio::time::sleep(LOOK * 2).await;
            tasks.spawn("blocks", async move { block() });
            eventually_async("the stall is counted", async || registry.exposition().lines().any(is_counted)).await;
            shutdown.request();
            tasks.join(DEADLINE).await;
        });
    };
    let several = tokio::runtime::Builder::new_multi_thread().worker_threads(3).enable_time().build().unwrap();
    let one = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    for runtime in [several, one] {
        watched(&runtime);
    }
}
