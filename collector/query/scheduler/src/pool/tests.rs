#![expect(clippy::disallowed_methods, reason = "callers are tasks that each test joins or aborts")]

use super::*;
use service::SystemClock;
use std::sync::Barrier;
use std::time::Instant;
use testkit::{DEADLINE, NEVER, eventually_async};
use tokio::task::JoinSet;

/// The nice value of the calling thread.
#[cfg(target_os = "linux")]
fn nice() -> i32 {
    let stat = std::fs::read_to_string("/proc/thread-self/stat").unwrap();
    // Behind the name, which may hold anything: state, then 15 numbers.
    stat.rsplit_once(')').unwrap().1.split_whitespace().nth(16).unwrap().parse().unwrap()
}

fn pool(query_threads: usize) -> Arc<QueryPool<Vec<String>>> {
    let settings = QuerySettings { query_threads, query_timeout: NEVER, ..QuerySettings::default() };
    Arc::new(QueryPool::new(Arc::new(SystemClock::new()), &MemoryBudget::new(1 << 30), settings))
}

fn tenant(name: &str) -> TenantName {
    name.parse().unwrap()
}

/// Works for so long, and looks often whether others wait.
fn work(guard: &QueryGuard, length: Duration) {
    let mut left = length;
    while !left.is_zero() && guard.may_continue() {
        let begun = Instant::now();
        while begun.elapsed() < Duration::from_micros(500) {
            std::hint::spin_loop();
        }
        left = left.saturating_sub(begun.elapsed());
    }
}

/// A blocking thread of the runtime takes over the place of a worker that blocks: one that had run a query would put all
/// that is served from there behind.
#[test]
#[cfg(target_os = "linux")]
fn a_query_stands_back_and_no_worker_does() {
    let before = nice();
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let pool = pool(2);
    let tenant = tenant("a");
    runtime.block_on(async {
        for _ in 0..8 {
            assert_eq!(pool.run(pool.job_spec(&tenant), |_| Ok::<i32, ApiError>(nice())).await.unwrap(), before.max(5));
            let mut tasks = JoinSet::new();
            tasks.spawn(async { tokio::task::block_in_place(|| std::thread::sleep(Duration::from_millis(1))) });
            tasks.spawn(async move { assert_eq!(nice(), before) });
            tasks.join_all().await;
        }
    });
}

#[tokio::test]
async fn a_short_query_is_answered_beside_long_ones_of_its_tenant_and_of_others() {
    let pool = pool(2);
    let mut long = JoinSet::new();
    for number in 0..20 {
        let pool = pool.clone();
        long.spawn(async move {
            let tenant = tenant(if number % 2 == 0 { "greedy" } else { "other" });
            pool.run(pool.job_spec(&tenant), |guard| {
                work(guard, NEVER);
                Ok::<_, ApiError>(())
            })
            .await
        });
    }
    tokio::time::sleep(Duration::from_millis(50)).await;
    for name in ["greedy", "modest"] {
        let tenant = tenant(name);
        let short = pool.run(pool.job_spec(&tenant), |guard| {
            work(guard, Duration::from_millis(5));
            Ok::<_, ApiError>(())
        });
        tokio::time::timeout(DEADLINE, short).await.expect(name).unwrap();
        assert!(long.try_join_next().is_none(), "the long ones still run");
    }
    // Their callers go, and with them all that they asked.
    long.shutdown().await;
    eventually_async("their memory is free", async || {
        pool.memory.whole.used_bytes() == 0 && pool.text_memory.whole.used_bytes() == 0
    })
    .await;
}

#[tokio::test]
async fn equal_queries_that_wait_are_answered_once_and_later_ones_anew() {
    let pool = pool(1);
    let begun = Arc::new(Barrier::new(2));
    let ends = Arc::new(Barrier::new(2));
    let ask = |name: &'static str, job: &'static str, results: Arc<AtomicUsize>| {
        let pool = pool.clone();
        async move {
            let tenant = tenant(name);
            pool.run_shared(&tenant, job.to_owned(), move |_: &QueryGuard| {
                let text = results.fetch_add(1, Ordering::SeqCst).to_string();
                Ok(vec![text.to_string()])
            })
            .await
            .unwrap()
            .concat()
        }
    };
    let first = begun.clone();
    let second = ends.clone();
    let busy = tokio::spawn({
        let pool = pool.clone();
        async move {
            pool.run(pool.job_spec(&tenant("a")), move |_: &QueryGuard| {
                first.wait();
                second.wait();
                Ok::<_, ApiError>(())
            })
            .await
        }
    });
    tokio::task::spawn_blocking(move || begun.wait()).await.unwrap();
    let results = Arc::new(AtomicUsize::new(0));
    let mut waiting = JoinSet::new();
    for _ in 0..20 {
        waiting.spawn(ask("a", "up", results.clone()));
    }
    let gone = tokio::spawn(ask("a", "gone", results.clone()));
    waiting.spawn(ask("a", "down", results.clone()));
    waiting.spawn(ask("b", "up", results.clone()));
    tokio::time::sleep(Duration::from_millis(20)).await;
    gone.abort();
    assert!(gone.await.is_err());
    ends.wait();
    busy.await.unwrap().unwrap();
    let mut texts = waiting.join_all().await;
    texts.sort();
    texts.dedup();
    assert_eq!(texts, ["0", "1", "2"], "one for each query of each tenant, and none for the caller who has gone");
    assert_eq!(ask("a", "up", results.clone()).await, "3");
}

#[tokio::test]
async fn one_that_goes_takes_no_result_from_the_others() {
    let pool = pool(1);
    let tenant = tenant("a");
    let ends = Arc::new(Barrier::new(2));
    let second = ends.clone();
    let busy = pool.run(pool.job_spec(&tenant), move |_| {
        second.wait();
        Ok::<_, ApiError>(())
    });
    tokio::pin!(busy);
    assert!(tokio::time::timeout(Duration::from_millis(5), &mut busy).await.is_err());
    let ask = || {
        let pool = pool.clone();
        let tenant = tenant.clone();
        tokio::spawn(async move {
            pool.run_shared(&tenant, "up".to_owned(), |_: &QueryGuard| {
                Err(ApiError::new(ErrorClass::NotFound, "nothing"))
            })
            .await
        })
    };
    let first = ask();
    let other = ask();
    tokio::time::sleep(Duration::from_millis(5)).await;
    first.abort();
    assert!(first.await.is_err());
    ends.wait();
    busy.await.unwrap();
    assert_eq!(other.await.unwrap().unwrap_err().class(), ErrorClass::NotFound);
}

#[tokio::test]
async fn those_who_wait_are_limited_by_the_memory_that_they_take() {
    let settings = QuerySettings { query_threads: 1, query_memory_bytes: 1 << 20, ..QuerySettings::default() };
    let pool = Arc::new(QueryPool::<()>::new(Arc::new(SystemClock::new()), &MemoryBudget::new(1 << 20), settings));
    let greedy = tenant("greedy");
    let modest = tenant("modest");
    let ends = Arc::new(Barrier::new(2));
    let second = ends.clone();
    let busy = move |_: &StartedQuery| {
        second.wait();
    };
    pool.enter(pool.job_spec(&greedy), 0, &Arc::default(), Box::new(busy)).unwrap();
    let mut waiting = 0;
    for _ in 0..200 {
        if pool.enter(pool.job_spec(&greedy), 0, &Arc::default(), Box::new(|_| ())).is_ok() {
            waiting += 1;
        }
    }
    assert!((100..200).contains(&waiting), "{waiting}");
    pool.run(pool.job_spec(&modest), |_| Ok::<_, ApiError>(())).await.unwrap();
    ends.wait();
}

#[tokio::test]
async fn a_query_that_lacks_memory_only_beside_others_starts_over_behind_them() {
    let pool = pool(1);
    let tenant = tenant("a");
    let refusals = Arc::new(AtomicUsize::new(0));
    let ask = |name: &str, mebibytes: isize| {
        let refusals = refusals.clone();
        pool.run_shared(&tenant, name.to_owned(), move |guard| {
            let limits = guard.for_series();
            if model::QueryWatch::holds(&limits, mebibytes << 20).is_err() {
                refusals.fetch_add(1, Ordering::SeqCst);
                return Err(ApiError::new(ErrorClass::Overloaded, "memory"));
            }
            while refusals.load(Ordering::SeqCst) == 0 && guard.may_continue() {}
            Ok(Vec::new())
        })
    };
    let (first, second) = tokio::join!(ask("first", 100), ask("second", 100));
    assert!(first.is_ok() && second.is_ok(), "{first:?} {second:?}");
    let before = refusals.load(Ordering::SeqCst);
    assert!(ask("too large alone", 200).await.is_err());
    assert_eq!(refusals.load(Ordering::SeqCst), before + 1);
}

#[tokio::test]
async fn a_query_that_lacks_memory_waits_for_it_although_a_turn_is_free() {
    let pool = pool(2);
    let tenant = tenant("a");
    let memory = pool.memory.for_tenant(&tenant);
    let held = memory.try_reserve(memory.free_bytes()).unwrap();
    let small = pool.run_shared(&tenant, "small".to_owned(), |guard| {
        model::QueryWatch::holds(&guard.for_series(), 1).map_err(|_| no_turn())?;
        Ok(Vec::new())
    });
    let release = async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        drop(held);
    };
    tokio::join!(small, release).0.unwrap();
}

#[tokio::test]
async fn work_ends_when_its_last_caller_has_gone() {
    let pool = pool(1);
    let tenant = tenant("a");
    let (tx, mut rx) = tokio::sync::mpsc::channel(1);
    let pending = pool.run_shared(&tenant, "endless".to_owned(), move |guard| {
        tx.try_send(()).unwrap();
        work(guard, NEVER);
        Err(no_turn())
    });
    tokio::select! {
        _ = pending => panic!("it is endless"),
        _begun = rx.recv() => {}
    }
    assert_eq!(tokio::time::timeout(DEADLINE, rx.recv()).await, Ok(None));
}
