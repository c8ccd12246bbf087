use super::*;
use crate::lifecycle::store::tests::{DAY, Request, Step, TENANTS, all_sequences, append, expected, open, perform};
use crate::lifecycle::store::{MergeOutcome, PartKind, PartStore};
use basics::{MIB, Timestamp};
use std::cell::{Cell, RefCell};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use testkit::faulty_disk::FaultyDisk;

const SAME_DAY: Timestamp = Timestamp(100);

/// A store with `parts` parts that all cover the same time.
fn build_store(parts: usize, budget: &MemoryBudget) -> (PartStore, Vec<Request>) {
    let store = open(&Arc::new(FaultyDisk::new(1))).unwrap().charging(budget);
    let mut requests = Vec::new();
    for _ in 0..parts {
        perform(&store, &Step::Append(Request { tenant: TENANTS[0], time: 5 }), &mut requests);
        perform(&store, &Step::Seal, &mut requests);
    }
    (store, requests)
}

fn estimate_of_first(store: &PartStore, count: usize) -> u64 {
    let snapshot = store.snapshot(TENANTS[0]);
    store.kind().merge_memory_bytes(&snapshot.parts()[..count].iter().map(|part| part.entry()).collect::<Vec<_>>())
}

#[test]
fn work_takes_what_is_free_up_to_its_share_and_leaves_room_for_small_requests() {
    let budget = MemoryBudget::new(2_400);
    let head = budget.try_reserve(2_000).unwrap();
    let mut memory = WorkMemory::reserve(Some(&budget), 5_000);
    assert_eq!((budget.used_bytes(), memory.is_complete()), (2_100, false));
    drop(head);
    memory.top_up();
    assert_eq!((budget.used_bytes(), memory.is_complete()), (800, true));
    drop(memory);
    assert_eq!(budget.used_bytes(), 0);
}

#[test]
fn a_seal_is_charged_and_runs_even_when_its_own_head_fills_the_budget() {
    let releases = Arc::new(AtomicU64::new(0));
    let counter = releases.clone();
    let budget = MemoryBudget::with_release_hook(MIB, move || {
        counter.fetch_add(1, Ordering::Relaxed);
    });
    let (store, _) = build_store(1, &budget);
    assert_eq!((releases.load(Ordering::Relaxed), budget.used_bytes()), (1, 0), "it reserved and released memory");
    let _head = budget.try_reserve(MIB).unwrap();
    append(&store, 1, Request { tenant: TENANTS[0], time: 5 });
    assert!(store.freeze(2));
    assert_eq!(store.seal().unwrap().unwrap().records, 1);
}

#[test]
fn a_regular_merge_waits_for_memory_and_holds_it_while_it_runs() {
    let budget = MemoryBudget::new(MIB);
    let (store, requests) = build_store(8, &budget);
    let full = budget.try_reserve(MIB).unwrap();
    assert_eq!(store.merge(SAME_DAY, &|| false).unwrap(), MergeOutcome::Postponed);
    drop(full);
    let estimate = estimate_of_first(&store, 8);
    let outcome = store.merge(SAME_DAY, &|| {
        assert_eq!(budget.used_bytes(), estimate);
        false
    });
    assert!(matches!(outcome, Ok(MergeOutcome::Merged(report)) if report.parts == 8), "{outcome:?}");
    assert_eq!((budget.used_bytes(), all_sequences(&store)), (0, expected(&requests)));
}

#[test]
fn an_urgent_merge_starts_on_a_full_budget_and_takes_memory_as_it_is_freed() {
    let budget = MemoryBudget::new(MIB);
    let (store, _) = build_store(13, &budget);
    let full = RefCell::new(budget.try_reserve(MIB));
    let reserved = Cell::new(0);
    let outcome = store.merge(Timestamp(3 * DAY), &|| {
        drop(full.take());
        reserved.set(budget.used_bytes());
        false
    });
    assert!(matches!(outcome, Ok(MergeOutcome::Merged(_))), "{outcome:?}");
    assert!(reserved.get() > 0);
}

#[test]
fn a_merge_takes_fewer_inputs_than_would_exceed_its_share() {
    let (store, requests) = build_store(8, &MemoryBudget::new(MIB));
    let small = MemoryBudget::new(estimate_of_first(&store, 3) * WORK_SHARE_OF_BUDGET);
    let store = store.charging(&small);
    let outcome = store.merge(SAME_DAY, &|| false);
    assert!(matches!(outcome, Ok(MergeOutcome::Merged(report)) if report.parts == 3), "{outcome:?}");
    assert_eq!((store.part_stats().parts, all_sequences(&store)), (6, expected(&requests)));
}
