//! The program ends, or a call fails, at every call to the disk in turn. Everything that was acknowledged still holds afterwards.

use super::harness::{HandClock, Queue, SECOND, delivery_ids, message, name, settings, tenant};
use crate::{Action, DeadLetterSelection, DeadReason, NewMessage, QueueError, SettleOutcome, TopicSettings};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use testkit::eventually;
use testkit::faulty_disk::{Fault, FaultyDisk, UnsyncedFate};

/// What callers were told.
#[derive(Debug, Default)]
struct Acknowledgements {
    /// Acknowledged.
    published: BTreeSet<String>,
    /// Tried, whatever the response.
    attempted: BTreeSet<String>,
    /// Settled as done, or deleted as a dead letter, and acknowledged.
    settled: BTreeSet<String>,
    /// Attempts to settle or delete, whatever the response.
    settling: BTreeSet<String>,
    dead: BTreeSet<String>,
}

impl Acknowledgements {
    fn publish(&mut self, queue: &Queue, ids: &[&str]) {
        self.attempted.extend(ids.iter().map(|id| (*id).to_owned()));
        let messages: Vec<NewMessage> =
            ids.iter().map(|id| NewMessage { payload: vec![b'x'; 3_000].into(), ..message(id) }).collect();
        if queue.publish("orders", &messages).is_ok() {
            self.published.extend(ids.iter().map(|id| (*id).to_owned()));
        }
    }

    fn consume(&mut self, queue: &Queue, count: usize, action: &Action) {
        for delivery in queue.try_pull("billing", count).unwrap_or_default() {
            let id = delivery.message.id().to_owned();
            assert!(!self.settled.contains(&id), "{id} came back although it was settled");
            let is_last = matches!(action, Action::Ack);
            if is_last {
                self.settling.insert(id.clone());
            }
            let outcome = queue.try_settle("billing", delivery.receipt, action.clone());
            if let Ok(SettleOutcome::Done) = &outcome
                && is_last
            {
                self.settled.insert(id.clone());
            }
            if let Ok(SettleOutcome::Done) = &outcome
                && let Action::Reject { .. } = action
            {
                self.dead.insert(id);
            }
        }
    }

    fn delete_dead(&mut self, queue: &Queue, sequence: u64) {
        let letters = queue.dead_letters("billing", sequence);
        let Some(letter) = letters.ok().and_then(|letters| letters.into_iter().next()) else { return };
        let id = letter.message.id().to_owned();
        self.settling.insert(id.clone());
        self.dead.remove(&id);
        let which = DeadLetterSelection::Sequences(vec![letter.message.sequence()]);
        if queue.wait(|done| queue.with("billing", |of| queue.engine.delete_dead(of, &which, done))).is_ok() {
            self.settled.insert(id);
        }
    }

    /// Holds what is there after a restart against what callers were told.
    #[track_caller]
    fn check(&self, queue: &Queue, told: &str) {
        queue.clock.pass(3600 * SECOND);
        queue.publish_ids(&["afterwards"]);
        let mut found = Vec::new();
        loop {
            let deliveries = queue.pull("billing", 100);
            if deliveries.is_empty() {
                break;
            }
            found.extend(delivery_ids(&deliveries));
        }
        let dead = queue.dead_ids("billing");
        assert!(self.dead.iter().all(|id| dead.contains(id)), "{told}: dead letters {dead:?}, {self:#?}");
        found.extend(dead);
        let unique: BTreeSet<String> = found.iter().cloned().collect();
        assert_eq!(unique.len(), found.len(), "{told}: a message is there twice: {found:?}");
        let missing: Vec<&String> =
            self.published.iter().filter(|id| !unique.contains(*id) && !self.settling.contains(*id)).collect();
        assert!(missing.is_empty(), "{told}: {missing:?} were acknowledged and are lost");
        let back: Vec<&String> = unique.intersection(&self.settled).collect();
        assert!(back.is_empty(), "{told}: {back:?} were settled and are back");
        let sent = |id: &String| self.attempted.contains(id) || id == "afterwards";
        assert!(unique.iter().all(sent), "{told}: messages that nobody sent: {unique:?}");
        assert!(unique.contains("afterwards"), "{told}: new messages do not arrive");
    }
}

fn set_retention(queue: &Queue, retention: Duration) -> Result<(), QueueError> {
    let settings = TopicSettings { retention, ..TopicSettings::default() };
    queue.wait(|done| queue.engine.set_topic(&tenant(), &name("orders"), settings, done))
}

/// Ends faults that last, once the log has failed of them, and waits until it takes entries again.
fn end_outage(disk: &FaultyDisk, queue: &Queue) {
    if disk.is_stopped() || disk.faults().len() < 2 {
        return;
    }
    disk.fail_no_more();
    eventually("the log takes entries again", || queue.publish("elsewhere", &[message("probe")]));
}

/// A life of the queue with everything in it: publishes, every way to settle, checkpoints that seal, free, shrink and merge.
/// Errors are for the acknowledged to remember.
fn live(disk: &FaultyDisk, acknowledged: &mut Acknowledgements) {
    let clock = Arc::new(HandClock::default());
    let Ok(queue) = Queue::open_at(disk, settings(), clock) else { return };
    basics::ignore_error(set_retention(&queue, Duration::ZERO), "the acknowledged judges by messages");
    let reject = Action::Reject { error: "bad".to_owned(), reason: DeadReason::Rejected };
    let retry = Action::Nack { delay: None, error: "later".to_owned() };
    // Between two steps an outage ends that has cost a few calls.
    let checkpoint = || {
        basics::ignore_error(queue.engine.checkpoint(), "the next one tries again");
        end_outage(disk, &queue);
    };
    acknowledged.publish(&queue, &["a", "b", "c", "d", "e", "f"]);
    acknowledged.consume(&queue, 1, &reject);
    end_outage(disk, &queue);
    acknowledged.consume(&queue, 2, &Action::Ack);
    checkpoint();
    acknowledged.publish(&queue, &["g", "h"]);
    acknowledged.consume(&queue, 1, &retry);
    end_outage(disk, &queue);
    acknowledged.consume(&queue, 2, &Action::Ack);
    queue.clock.pass(5 * SECOND);
    checkpoint();
    acknowledged.publish(&queue, &["i"]);
    acknowledged.consume(&queue, 1, &reject);
    acknowledged.delete_dead(&queue, 0);
    for id in ["j", "k", "l", "m", "n", "o", "p", "q"] {
        acknowledged.publish(&queue, &[id]);
        checkpoint();
    }
    acknowledged.consume(&queue, 3, &Action::Ack);
    checkpoint();
}

#[test]
fn a_run_without_faults_does_all_that_the_others_are_about() {
    let disk = FaultyDisk::new(5);
    let mut acknowledged = Acknowledgements::default();
    live(&disk, &mut acknowledged);
    assert_eq!(
        (acknowledged.published.len(), acknowledged.settled.len(), acknowledged.dead.len()),
        (17, 8, 1),
        "{acknowledged:#?}"
    );
    acknowledged.check(&Queue::open(&disk, settings()).unwrap(), "no fault");
}

fn at_every_call(fault: Fault, unsynced: Option<UnsyncedFate>) {
    from_every_call(&|disk, call| disk.fail_at(call, fault), &format!("{fault:?}"), unsynced);
}

/// Runs a life with a fault that begins at every call in turn.
fn from_every_call(break_at: &dyn Fn(&FaultyDisk, usize), fault: &str, unsynced: Option<UnsyncedFate>) {
    let count = {
        let disk = FaultyDisk::new(5);
        live(&disk, &mut Acknowledgements::default());
        disk.call_count()
    };
    assert!(count > 200, "{count} calls");
    for call in testkit::random_cases::sampled(0..count) {
        let disk = FaultyDisk::new(5 + call as u64);
        let mut acknowledged = Acknowledgements::default();
        break_at(&disk, call);
        live(&disk, &mut acknowledged);
        let told = format!("{fault} at call {call} ({:?}), then {unsynced:?}", disk.calls().get(call));
        disk.fail_no_more();
        match unsynced {
            Some(unsynced) => disk.cut_power(unsynced),
            None => disk.start_again(),
        }
        match Queue::open(&disk, settings()) {
            Ok(queue) => acknowledged.check(&queue, &told),
            Err(error) => panic!("{told}: does not open: {}", basics::error_chain(&error)),
        }
    }
}

#[test]
fn a_program_that_ends_at_any_call_loses_nothing() {
    at_every_call(Fault::StopBefore, None);
    at_every_call(Fault::StopAfter, None);
}

#[test]
fn what_a_failed_write_held_back_is_logged_before_what_builds_on_it() {
    let disk = FaultyDisk::new(5);
    let queue = Queue::open(&disk, settings()).unwrap();
    queue.subscribe("billing");
    queue.publish_ids(&["a", "b"]);
    disk.fail_from(disk.call_count(), Fault::Eio);
    assert!(queue.try_pull("billing", 1).is_err(), "`a` is leased, and the log does not know");
    end_outage(&disk, &queue);
    let delivery = queue.pull("billing", 1).remove(0);
    assert_eq!(delivery.message.id(), "b");
    queue.settle("billing", delivery.receipt, Action::Ack);
    drop(queue);
    disk.cut_power(UnsyncedFate::Lost);
    let queue = Queue::open(&disk, settings()).unwrap();
    queue.clock.pass(3600 * SECOND);
    assert_eq!(queue.pull_ids("billing", 10), ["a"]);
}

#[test]
fn what_is_published_during_a_checkpoint_is_there_after_a_crash() {
    let disk = FaultyDisk::new(5);
    let queue = Queue::open(&disk, settings()).unwrap();
    let responses = Mutex::new(BTreeSet::new());
    let mut crashes = Vec::new();
    std::thread::scope(|scope| {
        let publishers = [0, 1].map(|publisher| {
            let queue = &queue;
            let responses = &responses;
            scope.spawn(move || {
                for number in 0..400 {
                    let id = format!("{publisher}-{number}");
                    queue.publish_ids(&[&id]);
                    responses.lock().unwrap().insert(id);
                }
            })
        });
        while publishers.iter().any(|publisher| !publisher.is_finished()) {
            queue.engine.checkpoint().unwrap();
            let responses = responses.lock().unwrap().clone();
            // Before the first one there is no topic.
            if !responses.is_empty() {
                crashes.push((disk.copy(), responses));
            }
        }
    });
    assert!(crashes.len() > 3, "{} checkpoints", crashes.len());
    for (disk, responses) in crashes {
        disk.cut_power(UnsyncedFate::Lost);
        let queue = Queue::open(&disk, settings()).unwrap();
        let kept: BTreeSet<String> = queue.kept_ids().into_iter().collect();
        let lost: Vec<&String> = responses.difference(&kept).collect();
        assert!(lost.is_empty(), "{lost:?} of {} messages", responses.len());
    }
}

#[test]
fn a_full_disk_refuses_publishes_and_goes_on_when_there_is_room() {
    let disk = FaultyDisk::new(5);
    let queue = Queue::open(&disk, settings()).unwrap();
    queue.publish_ids(&["a"]);
    let from = disk.call_count();
    disk.fail_from(from, Fault::Enospc);
    let large = NewMessage { payload: vec![b'x'; 100_000].into(), ..message("b") };
    assert!(queue.publish("orders", std::slice::from_ref(&large)).is_err());
    disk.fail_no_more();
    eventually("the publish is taken", || queue.publish("orders", std::slice::from_ref(&large)));
    assert_eq!(queue.pull_ids("billing", 10), ["a", "b"]);
}

#[test]
fn a_pull_that_the_log_refuses_costs_no_attempt() {
    let disk = FaultyDisk::new(5);
    let queue = Queue::open(&disk, settings()).unwrap();
    queue.publish_ids(&["a"]);
    queue.subscribe("billing");
    disk.fail_from(disk.call_count(), Fault::Eio);
    assert!(queue.publish("elsewhere", &[message("b")]).is_err());
    for _ in 0..20 {
        assert!(queue.try_pull("billing", 1).is_err());
        queue.clock.pass(31 * SECOND);
    }
    let view = queue.engine.topic(&tenant(), &name("orders")).unwrap();
    assert_eq!((view.subscriptions[0].counts.delivered, view.subscriptions[0].in_flight), (0, 0));
    end_outage(&disk, &queue);
    assert_eq!(queue.pull("billing", 1)[0].attempt, 1);
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn a_power_cut_at_any_call_loses_nothing() {
        for unsynced in [UnsyncedFate::Lost, UnsyncedFate::Kept, UnsyncedFate::ByLot] {
            at_every_call(Fault::StopBefore, Some(unsynced));
            at_every_call(Fault::StopAfter, Some(unsynced));
        }
    }

    #[test]
    #[ignore = "suite proofs"]
    fn a_call_that_fails_once_loses_nothing_also_when_the_power_goes_afterwards() {
        for fault in
            [Fault::Eio, Fault::Enospc, Fault::ShortWrite, Fault::TornWrite, Fault::FlippedRead, Fault::LostSync]
        {
            at_every_call(fault, Some(UnsyncedFate::Lost));
        }
    }

    #[test]
    #[ignore = "suite proofs"]
    fn an_outage_of_the_disk_at_any_moment_loses_nothing_that_was_acknowledged_before_or_after() {
        for fault in [Fault::Eio, Fault::Enospc] {
            let begin = |disk: &FaultyDisk, call| disk.fail_from(call, fault);
            from_every_call(&begin, &format!("lasting {fault:?}"), Some(UnsyncedFate::Lost));
        }
    }

    #[test]
    #[ignore = "suite proofs"]
    fn a_crash_while_changes_are_logged_again_loses_no_open_message() {
        let disk = FaultyDisk::new(5);
        let queue = Queue::open(&disk, settings()).unwrap();
        // Enough to fill more than one batch of the log.
        let messages: Vec<NewMessage> = (0..7_500).map(|number| message(&number.to_string())).collect();
        queue.publish("orders", &messages).unwrap();
        queue.publish("orders", &messages).unwrap();
        for _ in 0..15 {
            let reject = Action::Reject { error: "x".repeat(256), reason: DeadReason::Rejected };
            let rejected =
                queue.pull("billing", 1_000).iter().map(|delivery| (delivery.receipt, reject.clone())).collect();
            queue.wait(|done| queue.with("billing", |of| queue.engine.settle(of, rejected, done))).unwrap();
        }
        queue.publish_ids(&["last"]);
        drop(queue);
        for call in 0..20 {
            let disk = disk.copy();
            let queue = Queue::open(&disk, settings()).unwrap();
            disk.fail_from(disk.call_count(), Fault::Eio);
            assert!(queue.try_pull("billing", 1).is_err());
            disk.fail_no_more();
            disk.fail_at(disk.call_count() + call, Fault::StopAfter);
            eventually("the disk stops or the log recovers", || {
                disk.is_stopped() || queue.publish("elsewhere", &[message("probe")]).is_ok()
            });
            drop(queue);
            disk.fail_no_more();
            disk.cut_power(UnsyncedFate::Lost);
            let queue = Queue::open(&disk, settings()).unwrap();
            let view = queue.engine.topic(&tenant(), &name("orders")).unwrap();
            assert_eq!(view.subscriptions[0].dead, 15_000, "a crash {call} calls after the outage");
        }
    }
}
