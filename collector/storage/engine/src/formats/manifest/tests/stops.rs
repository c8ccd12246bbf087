//! The process ends at every call in turn: killed, or with the power cut.

use super::flips::path;
use super::run::{End, Op, Run, Verdict, count_calls, during, run_to_fault, script};
use testkit::faulty_disk::{Fault, UnsyncedFate};
use testkit::random_cases::sampled;

/// Seeds of the lot at each call.
const LOTS: u64 = 4;

/// The power is cut before and after each call that alters the disk, with all, none and some of what was not synced
/// kept. The manifest says what was acknowledged, and goes on with the rest of the workload.
pub(super) fn power_cuts() -> Verdict<usize> {
    let script = script();
    let mut runs = 0;
    for (call, kind) in sampled(count_calls(&script)?.into_iter().enumerate().filter(|(_, kind)| kind.alters())) {
        for fault in [Fault::StopBefore, Fault::StopAfter] {
            for lot in 0..LOTS + 2 {
                let unsynced = match lot {
                    0 => UnsyncedFate::Lost,
                    1 => UnsyncedFate::Kept,
                    _ => UnsyncedFate::ByLot,
                };
                let end = End::PowerCut(unsynced);
                let what = || format!("{fault:?} of call {call} ({kind:?}), unsynced {unsynced:?}, seed {lot}");
                let check = || {
                    let (mut run, performed) = run_to_fault(lot, call, fault)?;
                    run.start_again_if_stopped(end)?;
                    // The rest tells nothing new when the lot has spoken; it is gone through twice for each call.
                    if lot < 2 {
                        run.perform_all(&script[performed..], end)?;
                    }
                    run.finish()
                };
                check().map_err(during(what))?;
                runs += 1;
            }
        }
    }
    Ok(runs)
}

/// The process is killed before and after each call that alters the disk. The next one builds on what it sees, and the
/// power is cut: what it has built on must have been made durable. On a full disk too.
pub(super) fn kills() -> Verdict<usize> {
    let script = script();
    let mut runs = 0;
    for (call, kind) in count_calls(&script)?.into_iter().enumerate().filter(|(_, kind)| kind.alters()) {
        for fault in [Fault::StopBefore, Fault::StopAfter] {
            for number in 0..4 {
                let check = || {
                    let cut = if number == 1 { UnsyncedFate::ByLot } else { UnsyncedFate::Lost };
                    let (mut run, performed) = run_to_fault(call as u64, call, fault)?;
                    // What was there before it must not need room; what is made for the first time may.
                    let is_full = number == 3 && performed > 0;
                    run.disk.set_capacity(is_full.then_some(0));
                    run.start_again_if_stopped(End::Kill)?;
                    run.disk.set_capacity(None);
                    run.end_and_start(End::PowerCut(cut))?;
                    if number > 1 {
                        run.perform_all(&script[performed..], End::Kill)?;
                    }
                    run.finish()
                };
                check().map_err(during(|| format!("killed by {fault:?} of call {call} ({kind:?}), way {number}")))?;
                runs += 1;
            }
        }
    }
    Ok(runs)
}

#[test]
fn the_workload_of_the_proofs_has_all_that_they_promise() {
    let mut run = Run::new(0);
    run.start().unwrap();
    let mut has_grown = false;
    for op in script() {
        let before = run.disk.bytes(&path()).len();
        run.perform(op).unwrap();
        has_grown |= op != Op::Restart && run.disk.bytes(&path()).len() > before;
    }
    assert!(has_grown, "a state of several pages outgrows its file");
    assert!(run.acknowledged >= 20 && run.truth.parts().len() >= 3);
    run.finish().unwrap();
}

#[test]
fn what_was_acknowledged_survives_a_power_cut_at_every_call() {
    println!("{} power cuts", power_cuts().unwrap());
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn what_was_acknowledged_survives_a_kill_at_every_call_and_a_power_cut_after_it() {
        println!("{} kills", kills().unwrap());
    }
}
