//! Any text, asked of a store: what is found is what the naive reference finds.
#![no_main]

use std::cell::OnceCell;
use std::sync::Arc;
use testkit::decoded_records::to_log_batch;
use testkit::faulty_disk::FaultyDisk;
use testkit::naive;

thread_local! {
    static DATASET: OnceCell<executor::fuzz::Dataset> = const { OnceCell::new() };
}

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    DATASET.with(|dataset| {
        dataset.get_or_init(|| executor::fuzz::Dataset::new(Arc::new(FaultyDisk::new(0)), &to_log_batch)).ask(&naive::matches, input);
    });
});
