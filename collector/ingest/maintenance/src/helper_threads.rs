//! Lends further threads to a seal or a merge.
//!
//! The threads live for one step of the work. A pool would keep the freed pages of each thread between seals.

use engine::Workers;
use model::WorkerThreads;
use std::thread;

struct HelperThreads;

/// The workers that write a part on a machine with this many cores.
pub fn part_workers(cores: usize) -> Workers {
    Workers::new(&HelperThreads, cores)
}

impl WorkerThreads for HelperThreads {
    fn together(&self, limit: usize, work: &(dyn Fn() + Sync)) {
        // The scope repeats a helper's panic on this thread, which ends the process.
        thread::scope(|scope| {
            for _ in 1..limit {
                let helper = thread::Builder::new().name("part helper".to_owned()).spawn_scoped(scope, work);
                basics::ignore_error(helper, "the other threads do its share");
            }
            work();
        });
    }
}
