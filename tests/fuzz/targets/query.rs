//! Any text, asked of a store: what is found is what the naive reference finds.
#![no_main]

use std::cell::OnceCell;
use std::sync::Arc;
use testkit::decoded_records::log_batch_of;
use testkit::faulty_disk::FaultyDisk;
use testkit::naive;

thread_local! {
    static DATASET: OnceCell<executor::fuzz::Dataset> = const { OnceCell::new() };
}

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    DATASET.with(|dataset| {
        let make = || executor::fuzz::Dataset::new(Arc::new(FaultyDisk::new(0)), &log_batch_of);
        dataset.get_or_init(make).ask(&naive::matches, input);
    });
});
