//! The two files of a part as stored on disk: every query is answered, completely or not.
#![no_main]

use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;
use testkit::fuzz_corpus::pass_over_contained_panics;

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    pass_over_contained_panics();
    executor::fuzz::part(Arc::new(FaultyDisk::new(0)), input);
});
