//! The recorded samples of a log object, applied to a replica and read back.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| metric_store::fuzz_changes(input));
