//! Kinds of senders, and how often their entries are delayed by a whole wait.

use super::*;

/// Syncs a batch, then waits in vain if the writer would. Returns whether it did.
fn is_delayed(gathering: &mut GatherPolicy, outstanding: usize, pending: [usize; 2]) -> bool {
    gathering.note_sync(outstanding);
    let runs_out = gathering.wanted().is_some_and(|wanted| pending[1] < wanted);
    if runs_out {
        gathering.note_timeout(pending);
    }
    runs_out
}

#[test]
fn a_client_that_awaits_a_whole_group_of_requests_is_rarely_delayed() {
    let mut gathering = GatherPolicy::default();
    // Of each sixteen requests, two miss the first sync.
    let delayed =
        (0..1_000).filter(|_| is_delayed(&mut gathering, 16, [2, 2]) | is_delayed(&mut gathering, 2, [0, 14])).count();
    assert!(delayed < 70, "{delayed}");
}

#[test]
fn a_single_sender_is_delayed_only_a_few_times_after_a_burst() {
    let mut gathering = GatherPolicy::default();
    gathering.note_sync(10_000);
    let delayed = (0..1_000).filter(|_| is_delayed(&mut gathering, 1, [0, 1])).count();
    assert!(delayed <= FUTILE_WAITS_IN_A_ROW_MAX, "{delayed}");
}

#[test]
fn many_senders_are_waited_for_although_they_are_slow_or_sometimes_stall() {
    let mut gathering = GatherPolicy::default();
    for sync in 0..1_000 {
        let pending = if sync % 100 < 2 { [5, 5] } else { [5, 30] };
        assert!(is_delayed(&mut gathering, 64, pending), "sync {sync}");
    }
}
