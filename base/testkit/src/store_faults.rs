//! The crash suite that every kind of store runs: a workload fails at each of its disk calls, the power is cut, and the store
//! must recover everything that was written to it, exactly once.
//!
//! Start at [`check_every_fault`].

use crate::faulty_disk::{Call, Fault, FaultyDisk, UnsyncedFate};
use crate::random_cases::cases;

const STOPS: [Fault; 2] = [Fault::StopBefore, Fault::StopAfter];
const ERRORS: [Fault; 4] = [Fault::Eio, Fault::Enospc, Fault::ShortWrite, Fault::TornWrite];

/// A store and a workload for it.
pub trait StoreWorkload {
    /// The store as the workload left it, if it could be opened.
    type Store;
    /// What was written to the store.
    type Writes;

    /// Opens the store and runs the workload. Errors of the store are expected; a failed step may be retried.
    fn run(&self, disk: &FaultyDisk) -> (Option<Self::Store>, Self::Writes);

    /// Checks a store that is still running, after the disk has recovered.
    fn check_running(&self, store: &Self::Store, written: &Self::Writes);

    /// Opens the store after a power cut, replays what it had not sealed, and checks it.
    fn check_restart(&self, disk: &FaultyDisk, written: &Self::Writes);
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Scenario {
    fault: Fault,
    /// All later calls fail too.
    is_lasting: bool,
    unsynced: UnsyncedFate,
}

/// Names the scenario of a failed assertion.
struct Context(usize, Call, Scenario);

impl Drop for Context {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("at call {} ({:?}): {:?}", self.0, self.1, self.2);
        }
    }
}

/// Runs the workload once for each scenario at each of its disk calls, from `first_call` on.
pub fn check_every_fault(workload: &impl StoreWorkload, first_call: usize) {
    let healthy = FaultyDisk::new(1);
    drop(workload.run(&healthy));
    assert!(healthy.call_count() > first_call, "the workload uses the disk");
    for (number, call) in healthy.calls().into_iter().enumerate().skip(first_call) {
        for scenario in scenarios(number, call) {
            let _context = Context(number, call, scenario);
            let disk = FaultyDisk::new(number as u64);
            if scenario.is_lasting {
                disk.fail_from(number, scenario.fault);
            } else {
                disk.fail_at(number, scenario.fault);
            }
            let (store, written) = workload.run(&disk);
            disk.fail_no_more();
            if let Some(store) = store
                && !disk.is_stopped()
            {
                workload.check_running(&store, &written);
            }
            disk.cut_power(scenario.unsynced);
            disk.start_again();
            workload.check_restart(&disk, &written);
        }
    }
}

/// Every single fault that the call can have, each with two kinds of power cut. A soak adds all rarer scenarios; a normal run adds
/// one stop and one error, which differ from call to call.
fn scenarios(number: usize, call: Call) -> Vec<Scenario> {
    let of = |faults: &[Fault], is_lasting: bool, cuts: &[UnsyncedFate]| -> Vec<Scenario> {
        faults
            .iter()
            .flat_map(|&fault| cuts.iter().map(move |&unsynced| Scenario { fault, is_lasting, unsynced }))
            .collect()
    };
    let mut all = of(&[&STOPS[..], &ERRORS].concat(), false, &[UnsyncedFate::Lost, UnsyncedFate::ByLot]);
    all.extend(of(&[Fault::LostSync], false, &[UnsyncedFate::ByLot]));
    all.retain(|scenario| scenario.fault.befalls(call));
    let kept = of(if call.alters() { &STOPS } else { &[] }, false, &[UnsyncedFate::Kept]);
    let lasting = of(&[&ERRORS[..], &[Fault::LostSync]].concat(), true, &[UnsyncedFate::ByLot]);
    let is_soak = cases(1).cases > 1;
    for rare in [kept, lasting] {
        let chosen = rare.iter().enumerate().filter(|(index, _)| is_soak || *index == number % rare.len());
        all.extend(chosen.map(|(_, scenario)| *scenario));
    }
    all
}
