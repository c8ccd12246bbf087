//! The newest values of metrics as stored on disk.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| live_series::fuzz::fuzz_snapshot(input));
