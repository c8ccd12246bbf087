#![allow(clippy::unwrap_used)]

use super::*;

/// Fetches offsets from the commit on, and returns those to deliver.
fn fetch(progress: &mut Progress, offsets: Range<i64>) -> Vec<i64> {
    offsets.filter(|offset| progress.fetched(*offset) == FetchAction::Deliver).collect()
}

fn after_failover(progress: &Progress) -> (Progress, i64) {
    let (offset, metadata) = progress.commit().unwrap();
    assert!(metadata.len() <= 4_096);
    (Progress::resume(Some(offset), &metadata), offset)
}

#[test]
fn the_next_owner_delivers_exactly_what_is_not_settled_even_after_a_second_failover() {
    let mut progress = Progress::resume(None, "");
    fetch(&mut progress, 10..20);
    for offset in [10, 12, 13, 17, 19] {
        progress.settle(offset);
    }
    let (mut second, from) = after_failover(&progress);
    assert_eq!((from, second.waiting(0, 22)), (11, 7));
    assert_eq!(fetch(&mut second, from..13), [11]);
    let (mut third, from) = after_failover(&second);
    assert_eq!(fetch(&mut third, from..22), [11, 14, 15, 16, 18, 20, 21]);
}

#[test]
fn ranges_that_do_not_fit_are_delivered_again_and_no_open_message_is_skipped() {
    let mut progress = Progress::resume(None, "");
    fetch(&mut progress, 0..10_000);
    for offset in (0..10_000).filter(|offset| offset % 2 == 1) {
        progress.settle(offset);
    }
    let (mut next, from) = after_failover(&progress);
    let again = fetch(&mut next, from..10_000);
    assert_eq!(again.iter().filter(|offset| *offset % 2 == 0).count(), 5_000);
    assert!((5_001..9_500).contains(&again.len()), "{}", again.len());
}

#[test]
fn metadata_of_another_client_or_another_offset_skips_nothing() {
    for metadata in ["", "note", "outrigger1 4 0.5", "outrigger1 5 1.x"] {
        assert_eq!(fetch(&mut Progress::resume(Some(5), metadata), 5..8), [5, 6, 7], "{metadata}");
    }
}

#[test]
fn a_partition_that_starts_over_is_delivered_from_its_beginning() {
    let mut progress = Progress::resume(Some(50), "outrigger1 50 1.5");
    assert_eq!(fetch(&mut progress, 0..60).len(), 60);
    assert_eq!(progress.fetched(3), FetchAction::Rewound);
}

#[test]
fn a_commit_counts_only_for_the_topic_that_it_was_made_for() {
    let mut progress = Progress::resume(None, "");
    progress.identify(Some(7));
    fetch(&mut progress, 100..104);
    progress.settle(102);
    let (mut same, _) = after_failover(&progress);
    assert!(!same.identify(Some(7)));
    assert_eq!(same.unread_below(110), [100..102, 103..110]);
    let (mut recreated, _) = after_failover(&progress);
    assert!(recreated.identify(Some(8)));
    assert_eq!(recreated.next(), Some(0));
    assert_eq!(fetch(&mut recreated, 0..150).len(), 150);
}

#[test]
fn a_rebalance_repeats_no_record() {
    let mut progress = Progress::resume(None, "");
    fetch(&mut progress, 0..5);
    progress.begin_replay();
    assert_eq!(fetch(&mut progress, 0..7), [5, 6]);
    assert_eq!(progress.open_count(), 7);
}
