use super::*;
use service::SystemClock;
use std::sync::mpsc;
use testkit::{DEADLINE, eventually};

/// More than any test sends through a channel.
const MESSAGES_MAX: usize = 10_000;

fn turns(count: usize) -> Arc<Turns> {
    Arc::new(Turns::new(count, Arc::new(SystemClock::new())))
}

fn tenant() -> TenantName {
    TenantName::default_tenant()
}

/// Waits for `met` to reach `count`, and looks meanwhile whether others wait.
fn meet(met: &AtomicUsize, count: usize, helpers: &Helpers) {
    met.fetch_add(1, Ordering::SeqCst);
    eventually("the others have come", || {
        helpers.pause(helpers.0.turns.clock.monotonic());
        met.load(Ordering::SeqCst) >= count
    });
}

#[test]
fn pieces_are_done_side_by_side_while_nobody_waits_and_one_by_one_otherwise() {
    let turns = turns(3);
    let (sender, receiver) = mpsc::sync_channel(MESSAGES_MAX);
    turns.submit(&tenant(), Duration::ZERO, move |job| {
        let helpers = Helpers(job);
        assert_eq!((helpers.free(2), helpers.free(8)), (2, 3));
        let met = AtomicUsize::new(0);
        helpers.run((0..3).map(|_| -> Job<'_> { Box::new(|| meet(&met, 3, &helpers)) }).collect());
        // More pieces than threads are done all the same.
        let done = AtomicUsize::new(0);
        let count = || {
            done.fetch_add(1, Ordering::SeqCst);
        };
        helpers.run((0..9).map(|_| -> Job<'_> { Box::new(count) }).collect());
        sender.send((met.into_inner(), done.into_inner())).unwrap();
    });
    assert_eq!(receiver.recv_timeout(DEADLINE).unwrap(), (3, 9));
}

#[test]
fn helpers_give_their_turns_back_when_somebody_waits() {
    let turns = turns(2);
    let (sender, receiver) = mpsc::sync_channel(MESSAGES_MAX);
    let (begun, seen) = mpsc::sync_channel(MESSAGES_MAX);
    let answered = Arc::new(AtomicUsize::new(0));
    let is_answered = Arc::new(AtomicUsize::new(0));
    let until = answered.clone();
    turns.submit(&tenant(), Duration::ZERO, move |job| {
        let helpers = Helpers(job);
        let piece = || {
            is_answered.fetch_add(1, Ordering::SeqCst);
            if is_answered.load(Ordering::SeqCst) == 2 {
                begun.send(()).unwrap();
            }
            eventually("another query gets a turn", || {
                helpers.pause(helpers.0.turns.clock.monotonic());
                until.load(Ordering::SeqCst) > 0
            });
        };
        helpers.run(vec![Box::new(piece), Box::new(piece)]);
        sender.send(()).unwrap();
    });
    // Both turns are taken by one query.
    seen.recv_timeout(DEADLINE).unwrap();
    turns.submit(&tenant(), Duration::ZERO, move |_| {
        answered.fetch_add(1, Ordering::SeqCst);
    });
    receiver.recv_timeout(DEADLINE).unwrap();
}

#[test]
fn a_panic_gives_the_turn_back() {
    let turns = turns(1);
    turns.submit(&tenant(), Duration::ZERO, |job| {
        let piece = || panic!("this is a test");
        Helpers(job).run(vec![Box::new(piece)]);
    });
    let (sender, receiver) = mpsc::sync_channel(MESSAGES_MAX);
    turns.submit(&tenant(), Duration::ZERO, move |_| sender.send(()).unwrap());
    receiver.recv_timeout(DEADLINE).unwrap();
}
