//! The list of recent requests as stored on disk.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| pipeline::fuzz::fuzz_retries(input));
