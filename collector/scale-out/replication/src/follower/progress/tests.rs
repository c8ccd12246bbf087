use super::*;

const WRITTEN: Timestamp = Timestamp(1_000);

/// Read at second 0, and at the end of its log at `current_at`.
fn followed(is_complete: bool, is_last: bool, current_at: u64) -> Progress {
    let newest = Heartbeat { written_at: WRITTEN, read_at: Duration::ZERO, age: Duration::ZERO, is_complete, is_last };
    Progress { newest: Some(newest), current_at: Some(Duration::from_secs(current_at)), ..Progress::default() }
}

#[track_caller]
fn check(progress: &Progress, now: u64, state: PeerState, missing_since: Option<Option<Timestamp>>) {
    let status = progress.status(&"b".into(), Duration::from_secs(now));
    assert_eq!((status.state, status.missing.map(|missing| missing.since)), (state, missing_since));
}

#[test]
fn a_collector_is_missing_until_its_replica_has_caught_up() {
    check(&Progress::default(), 0, PeerState::Behind, Some(None));
    check(&Progress { current_at: None, ..followed(true, true, 0) }, 0, PeerState::Behind, Some(Some(WRITTEN)));
    check(&followed(false, false, 0), 1, PeerState::Live, None);
}

#[test]
fn a_silent_collector_is_missing_unless_all_it_acknowledged_is_in_the_bucket() {
    check(&followed(false, false, 14), 14, PeerState::Live, None);
    check(&followed(false, false, 15), 15, PeerState::Silent, Some(Some(WRITTEN)));
    check(&followed(false, true, 0), 0, PeerState::Silent, Some(Some(WRITTEN)));
    check(&followed(true, false, 15), 15, PeerState::Silent, None);
    check(&followed(true, true, 99), 99, PeerState::Stopped, None);
}

#[test]
fn even_a_stopped_collector_is_missing_while_the_bucket_does_not_answer() {
    check(&followed(true, true, 0), 4, PeerState::Behind, Some(Some(WRITTEN)));
    let refused = Progress { failure: Some("refused".to_owned()), ..followed(true, true, 0) };
    check(&refused, 0, PeerState::Behind, Some(Some(WRITTEN)));
}

#[test]
fn a_gap_is_dated_by_the_object_before_its_first() {
    let mut progress = followed(true, false, 0);
    progress.skip(7, "damaged".to_owned());
    progress.newest = progress.newest.map(|heartbeat| Heartbeat { written_at: Timestamp(2_000), ..heartbeat });
    progress.skip(9, "damaged".to_owned());
    check(&progress, 0, PeerState::Incomplete, Some(Some(WRITTEN)));
    check(&Progress { is_partial: true, ..progress }, 0, PeerState::Incomplete, Some(None));
}

#[test]
fn a_collector_that_replays_its_samples_is_missing_for_all_times() {
    let (name, now) = (Arc::from("b"), Duration::from_secs(100));
    let heartbeat =
        Heartbeat { written_at: Timestamp(7), read_at: now, age: Duration::ZERO, is_complete: true, is_last: false };
    let progress =
        Progress { newest: Some(heartbeat), current_at: Some(now), awaits_replay: true, ..Progress::default() };
    let status = progress.status(&name, now);
    assert_eq!(status.state, PeerState::Incomplete);
    assert_eq!(status.missing, Some(Missing { collector: Some(name), since: None }));
}
